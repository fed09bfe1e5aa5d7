"""Decide CTL and LTL specifications by explicit-state model checking.

    decide_spec(overlay, names_of(topology), text, "ctl") -> SpecTrue | SpecFalse(trace) | SpecError | SpecUndecided

The path model follows one message (variables src, dest, loc, colour, topic and broker….state). The failover model
tracks client connections (broker….state, publisher….pub_bro…, subscriber….sub_bro…, …_topic).

A formula's variables select its model. A formula with only broker states uses the failover model if the topology
declares `takeover`. Both logics work on both models, except that the path model has no past-time operators.

Start with `decide_spec` below. `ctl` checks the path model on the overlay, and `alternatives` on all other paths.
`tolerated` checks it in the tolerated failures.
`takeover` defines the failover model, `ltl` checks LTL on it, and `properties` builds its standard properties.
"""

from __future__ import annotations

from collections.abc import Container
from typing import TYPE_CHECKING, Literal

from momlint.analysers.temporal.reading import read_spec
from momlint.analysers.temporal.result import SpecError, SpecFalse, SpecResult, SpecTrue, SpecUndecided
from momlint.analysers.temporal.vocabulary import SpecVocabulary
from momlint.base.clock import cpu_seconds

if TYPE_CHECKING:
    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.analysers.routed.overlay.moves import Moves
    from momlint.analysers.routed.uplinks.walks import WalkSearch


def decide_spec(
    overlay: Overlay,
    names: SpecVocabulary,
    text: str,
    logic: Literal["ctl", "ltl"],
    timeout: float | None = None,
    moves: Moves | None = None,
    walks: WalkSearch | None = None,
    dests: Container[int] | None = None,
) -> SpecResult:
    """Decide whether the specification `text` holds in every initial state of its model.

    `timeout` is in seconds, or None. Pass `moves` to reuse them across specifications. An invalid specification is
    returned as a `SpecError`. Without `walks`, the path model has only the overlay's paths, and no failover. Pass
    `dests` if the overlay's paths to all other destinations are known not to give the first counterexample.
    """
    from momlint.analysers.solving.limits import GaveUp

    deadline = None if timeout is None else cpu_seconds() + timeout
    read = read_spec(names, text, logic)
    if isinstance(read, SpecError):
        return read
    formula, model = read
    try:
        if model == "overlay":
            from momlint.analysers.routed.specs.alternatives import refute_alternatives
            from momlint.analysers.routed.specs.ctl import decide_walks

            is_client = None if walks is None else walks.is_client
            result = decide_walks(overlay, names, formula, deadline, moves, is_client, dests)
            if walks is None or not isinstance(result, SpecTrue):
                return result
            trace = refute_alternatives(walks, names, formula)
            return result if trace is None else SpecFalse(trace)
        if logic == "ctl":
            from momlint.analysers.routed.specs.takeover import decide_ctl

            return decide_ctl(names, formula)
        from momlint.analysers.routed.specs.ltl import decide_ltl

        return decide_ltl(names, formula, deadline)
    except GaveUp as reason:
        return SpecUndecided(str(reason))
