"""Find the failures that disconnect required broker pairs, with failures encoded as SMT variables.

`survey` checks connectivity (``cut.smt2.j2``) with one colour per failed element. `first_failure` limits the number of
true failure variables (``failures.smt2.j2``). One query decides all failures of a size, and a few more find the
lexicographically first.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence, Set
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, TypeAlias

import numpy as np

from momlint.analysers.routed.overlay.elements import Elements, Split, with_failures
from momlint.analysers.routed.questions.failures import Cut, Survey
from momlint.analysers.routed.questions.question import QueryUndecided, RoutingQuery
from momlint.analysers.routed.smt.core_paths import CorePaths, core_paths
from momlint.analysers.routed.smt.encode import cuts, products
from momlint.analysers.routed.smt.scenarios import any_of
from momlint.analysers.routed.smt.script_data import CutScript, SourceNodes
from momlint.analysers.routed.smt.solve import disconnected_pairs
from momlint.analysers.solving.limits import GaveUp
from momlint.analysers.solving.session import Every, Some

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.analysers.solving.session import SolverSession


Opener: TypeAlias = "Callable[[CutScript], SolverSession]"
ScriptOpener: TypeAlias = "Callable[[FailureScript], SolverSession]"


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


@dataclass(frozen=True, slots=True)
class FailureScript:
    """The template data for ``failures.smt2.j2``.

    - `brokers`: the number of brokers, including the extra source nodes of `starts`.
    - `mortal`: (broker, the failures that take it down).
    - `arcs`: (symbol for "the tail is up and in the set", head, the link's failures).
    - `needs`: (source symbols, destination symbols). Each source must reach each destination.
    - `counters`: (element kind, its failure variables, the maximum that may be true).
    - `conditions`: (symbol, the term that it implies).
    - `core_paths`: the paths that show that the unprotected ends are not cut off.
    """

    brokers: int
    mortal: list[tuple[int, list[str]]]
    arcs: list[tuple[str, int, list[str]]]
    needs: list[tuple[list[str], list[str]]]
    counters: list[tuple[str, list[str], int]]
    starts: SourceNodes
    conditions: Sequence[tuple[str, str]] = ()
    core_paths: Sequence[CorePaths] = ()

    @property
    def budget(self) -> str:
        """Describe the numbers of elements that may fail."""
        return ", ".join(f"{most} {kind}{'s' if most > 1 else ''}" for kind, _, most in self.counters)

    @property
    def symbols(self) -> list[str]:
        """Return the failure variables."""
        return [name for _, symbols, _ in self.counters for name in symbols]

    @property
    def need_symbols(self) -> list[str]:
        """Return a solver symbol for each group of sources and destinations that must stay connected."""
        return [f"need{i}" for i in range(len(self.needs))]


def script(overlay: Overlay, elements: Elements, split: Split, connected: NDArray[np.bool_]) -> FailureScript:
    """Build the solver script that fails at most the numbers of elements in `split`.

    `connected` marks the broker pairs to check.
    """
    counters: list[tuple[str, list[str], int]] = [
        (draw.noun, [symbol(elements, element) for element in draw.pool], draw.number) for draw in split if draw.number
    ]
    link_failures, broker_failures = failure_symbols(elements, split)
    starts = SourceNodes.of(overlay, overlay.pair_source[connected])
    broker_failures += [broker_failures[broker] for _, broker in starts.second]
    # ``b3`` means that node 3 is on the source's side of the cut, and ``a3`` that it is also up.
    node_symbols = [f"a{node}" if broker_failures[node] else f"b{node}" for node in range(starts.brokers)]
    arcs = [
        (node_symbols[tail], head, link_failures[link])
        for tail, head, link in zip(
            starts.start[overlay.arc_tail].tolist(), overlay.arc_head.tolist(), overlay.arc_link.tolist(), strict=True
        )
        if tail >= 0
    ]
    return FailureScript(
        brokers=starts.brokers,
        mortal=[(node, failures) for node, failures in enumerate(broker_failures) if failures],
        arcs=arcs,
        needs=[
            ([node_symbols[source] for source in sources], [f"b{dest}" for dest in dests])
            for sources, dests in products(starts.start[overlay.pair_source[connected]], overlay.pair_dest[connected])
        ],
        counters=counters,
        starts=starts,
    )


def _without_exempt_cuts(
    plain: FailureScript,
    overlay: Overlay,
    elements: Elements,
    split: Split,
    asked: NDArray[np.bool_],
    unprotected: Set[int],
) -> FailureScript:
    """Change a `script`, so that an `asked` pair counts only while its `unprotected` ends reach the core."""
    link_failures, broker_failures = failure_symbols(elements, split)
    arcs = []
    for tail, head, link in np.column_stack((overlay.arc_tail, overlay.arc_head, overlay.arc_link)).tolist():
        arcs.append((tail, head, any_of([*link_failures[link], *broker_failures[tail], *broker_failures[head]])))
    relays = [True] * overlay.n if overlay.transit is None else overlay.transit.tolist()
    outward, inward = core_paths(arcs, relays, unprotected)
    needs = []
    for nodes, dests in products(plain.starts.start[overlay.pair_source[asked]], overlay.pair_dest[asked]):
        held = []
        for node, source in zip(nodes, plain.starts.broker[list(nodes)].tolist(), strict=True):
            held.append(f"(and {'a' if broker_failures[source] else 'b'}{node} {outward.joined(source)})")
        needs.append((held, [f"(or b{dest} (not {inward.joined(dest)}))" for dest in dests]))
    return replace(plain, needs=needs, core_paths=(outward, inward))


def failure_symbols(elements: Elements, split: Split) -> tuple[list[list[str]], list[list[str]]]:
    """Return the failure variables that take down each link, and those that take down each broker."""
    link_failures: list[list[str]] = [[] for _ in range(elements.links)]
    broker_failures: list[list[str]] = [[] for _ in range(elements.brokers)]
    for draw in split:
        for element in draw.pool:
            links, brokers = elements.kills((element,))
            for link in links:
                link_failures[link].append(symbol(elements, element))
            for broker in brokers:
                broker_failures[broker].append(symbol(elements, element))
    return link_failures, broker_failures


def symbol(elements: Elements, element: int) -> str:
    """Return an element's failure variable, such as ``link_3``, ``broker_0`` or ``group_1``."""
    return f"{elements.kind(element)}_{elements.index(element)}"


def first_failure(
    overlay: Overlay,
    elements: Elements,
    split: Split,
    connected: NDArray[np.bool_],
    open_script: ScriptOpener,
    guess: Sequence[int],
    unprotected: Set[int] = frozenset(),
) -> tuple[int, ...] | None:
    """Return the first failure of a split that disconnects a `connected` pair. No smaller failure may do so.

    A pair does not count if the failure cuts off one of its `unprotected` ends.
    """
    failure_script = script(overlay, elements, split, connected)
    if unprotected:
        failure_script = _without_exempt_cuts(failure_script, overlay, elements, split, connected, unprotected)
    return _first(elements, failure_script, open_script(failure_script), guess)


def _first(
    elements: Elements, script: FailureScript, session: SolverSession, guess: Sequence[int]
) -> tuple[int, ...] | None:
    """Return the lexicographically first disconnecting failure, minimising each element in turn by bisection."""
    element_of = {symbol(elements, element): element for element in range(len(elements))}

    declared = set(script.symbols)

    def ask(some_of: Sequence[int] = ()) -> list[int] | None:
        symbols = [name for element in some_of if (name := symbol(elements, element)) in declared]
        if some_of and not symbols:
            return None
        model = session.find(Some(symbols) if symbols else None)
        return None if model is None else sorted(element_of[script.symbols[i]] for i in model.true(script.symbols))

    guessed = [symbol(elements, element) for element in guess]
    is_possible = bool(guess) and set(guessed) <= declared and session.find(Every(guessed)) is not None
    size = sum(most for _, _, most in script.counters)
    best = [*guess] if is_possible and len(guess) == size else ask()
    if best is None:
        return None
    for place in range(len(best)):
        low = elements.of_kind(elements.kind(best[place])).start
        if place:
            low = max(low, best[place - 1] + 1)
        while low < best[place]:
            # A guess is usually right, so try to rule out all smaller elements with one call.
            middle = best[place] - 1 if best == [*guess] else (low + best[place]) // 2
            better = ask(range(low, middle + 1))
            if better is None:
                low = middle + 1
            else:
                best = better
        session.require(symbol(elements, best[place]))
    return tuple(best)
