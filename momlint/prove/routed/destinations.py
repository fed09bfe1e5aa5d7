"""Check the computed paths to one block of destinations, so that no process has to heal all of them.

A block heals its destinations once. It then scans them for transient loops, and checks every specification on them.
`momlint.run.workers` runs `check_destinations` for each block, and merges the reports.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from momlint.model.formulas.reading import read_spec
from momlint.model.routed.arcs import first_colours
from momlint.model.routed.blocks import DestinationBlock, LinkData, blocks
from momlint.model.routed.excerpt import LoopSummary
from momlint.model.routed.queries import DestinationQuery, DestinationReport
from momlint.model.routed.tables import moves
from momlint.prove.routed.next_hops.routing import with_routes
from momlint.prove.routed.specifications.path_model import PathChecker, destinations_read
from momlint.prove.routed.table_scans import loops_of, summary_of, sweep

if TYPE_CHECKING:
    from momlint.model.formulas.syntax import Formula
    from momlint.model.formulas.vocabulary import SpecVocabulary
    from momlint.model.topology.resolved import Spec


def path_formulas(names: SpecVocabulary, specs: Sequence[Spec]) -> list[Formula]:
    """Return the valid specifications that concern a message's path."""
    formulas = []
    for spec in specs:
        match read_spec(names, spec.text, spec.logic):
            case (formula, "overlay"):
                formulas.append(formula)
    return formulas


def destinations_of(names: SpecVocabulary, formulas: Sequence[Formula]) -> list[int]:
    """Return the destinations whose next hops some formulas read, ascending."""
    dests: set[int] = set()
    for formula in formulas:
        dests |= destinations_read(names, formula)
    return sorted(dests)


def check_destinations(query: DestinationQuery, dests: Sequence[int]) -> DestinationReport:
    """Check a run of the query's destinations. Raise `ReplayError` if a transient loop does not replay."""
    overlay = with_routes(query.overlay, dests)
    loops = LoopSummary.joined([])
    if query.loop_colours:
        declared = first_colours(overlay, query.loop_colours)
        network, results = LinkData(declared), []
        for block in blocks(declared, within=DestinationBlock(dests[0], dests[-1] + 1)):
            results.append(sweep("loops", declared, block, network))
        loops = summary_of(loops_of(declared, results), query.names.brokers.__getitem__)
    if not query.formulas:
        return DestinationReport(loops, [])
    checker = PathChecker(overlay, query.names, None, moves(overlay), is_client=[False] * overlay.n)
    return DestinationReport(loops, [checker.first_failing(formula, set(dests)) for formula in query.formulas])
