"""Find the single failures that disconnect required broker pairs, with ``cut.smt2.j2`` and one colour for each."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, TypeAlias

import numpy as np

from momlint.analysers.routed.overlay.elements import Elements, with_failures
from momlint.analysers.routed.questions.failures import Cut, Survey
from momlint.analysers.routed.questions.question import QueryUndecided, RoutingQuery
from momlint.analysers.routed.smt.encode import cuts
from momlint.analysers.routed.smt.script_data import CutScript
from momlint.analysers.routed.smt.solve import disconnected_pairs
from momlint.analysers.solving.limits import GaveUp

if TYPE_CHECKING:
    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.analysers.solving.session import SolverSession


Opener: TypeAlias = "Callable[[CutScript], SolverSession]"


def singles(overlay: Overlay, elements: Elements, asked: Sequence[int]) -> tuple[Overlay, RoutingQuery]:
    """Build a connectivity query with one colour for normal operation, then one for each single failure."""
    with_singles = with_failures(overlay, elements, [(), *((element,) for element in asked)])
    colours = np.arange(with_singles.colours, dtype=np.int32)
    return with_singles, RoutingQuery("connected", overlay.pair_source, overlay.pair_dest, colours)


def survey(
    overlay: Overlay,
    elements: Elements,
    asked: Sequence[int],
    open_session: Opener,
    guesses: Survey = (),
) -> Survey | QueryUndecided:
    """Return the single points of failure among the given links, brokers and groups.

    See `SmtEngine` for `guesses`.
    """
    colour_of = {element: colour for colour, element in enumerate(asked, 1)}
    likely = [(colour_of[cut.element], cut.source) for cut in guesses if cut.element in colour_of]
    with_singles, question = singles(overlay, elements, asked)
    pair_counts: dict[int, int] = {}
    first_pair: dict[int, tuple[int, int]] = {}
    try:
        for section in cuts(with_singles, question):
            for answer in disconnected_pairs(section, open_session(section), by_failure=True, guesses=likely):
                for apart in answer:
                    pair = apart.sources[0], apart.dests[0]
                    for colour in apart.colours:
                        element = asked[colour - 1]
                        pair_counts[element] = pair_counts.get(element, 0) + len(apart.sources) * len(apart.dests)
                        first_pair[element] = min(first_pair.get(element, pair), pair)
    except GaveUp as reason:
        return QueryUndecided(str(reason))
    return tuple(Cut(element, pair_counts[element], *first_pair[element]) for element in sorted(pair_counts))
