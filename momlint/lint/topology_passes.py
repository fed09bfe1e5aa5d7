"""The first passes of a check, which combine the findings of an input's topologies.

Later passes check variants of the input. They call `check_variant`, so that both results have had these passes.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, Final, TypeAlias

from momlint.analysers.interface import FleetServices
from momlint.findings.meaning import Hypothesis
from momlint.lint.checks import run_checks
from momlint.lint.options import Options
from momlint.lint.precedence import without_superseded
from momlint.lint.results import FileResult, TopologyFindings
from momlint.lint.selection import FindingFilter, apply_ignores, report_misspelt_ignores
from momlint.lint.shared_scenarios import with_cuts_joined, without_partly_empty

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology
    from momlint.readers.inputs.opened import Opened

#: A pass returns the result, which it may have changed or replaced.
Pass: TypeAlias = Callable[[FileResult, "Opened", Options, FleetServices], FileResult]


def check_variant(
    opened: Opened, options: Options, services: FleetServices, only_delivery: tuple[str, ...] | None = None
) -> FileResult:
    """Analyse an input and apply only the `TOPOLOGY_PASSES`. See `Request` for `only_delivery`."""
    result = run_checks(opened, options, services, only_delivery)
    for adjust in TOPOLOGY_PASSES:
        result = adjust(result, opened, options, services)
    return result


def account_for_refused_links(
    result: FileResult, opened: Opened, options: Options, services: FleetServices
) -> FileResult:
    """Withdraw the findings that another link could make untrue, if a reported mistake may have dropped a link."""
    for loaded, part in _parts(result, opened):
        if _may_lack_links(loaded) and not part.is_only_delivery:
            part.findings = [
                finding for finding in part.findings if Hypothesis.MORE_ROUTES not in finding.meaning.withdrawn_by
            ]
    return result


def _may_lack_links(loaded: LoadedTopology) -> bool:
    """Return whether a bridged topology may lack a written link. The routed checks test this themselves."""
    topology = loaded.topology
    if topology is None or topology.protocol != "relay" or "links" not in topology.incomplete:
        return False
    has_refused_entry = any("links" in checked.lost for checked in loaded.checked)
    return loaded.configuration is None or loaded.has_tables or has_refused_entry


def relate_to_requirements(result: FileResult, opened: Opened, options: Options, services: FleetServices) -> FileResult:
    """Relate the findings of each topology to the requirements that they affect."""
    for loaded, part in _parts(result, opened):
        topology = loaded.topology
        if topology is None or part.is_only_delivery or not part.findings:
            continue
        from momlint.lint.concerns import with_concerns

        selection = FindingFilter(options, result.suppressions)
        if topology.clusters:
            part.findings = without_superseded(part.findings, options.yields_to, selection.hides)
        part.findings = with_concerns(part.findings, part.requirements, loaded, selection)
    return result


def compare_with_design(result: FileResult, opened: Opened, options: Options, services: FleetServices) -> FileResult:
    """Compare the brokers and links of a topology file with those of its broker configuration."""
    for loaded, part in _parts(result, opened):
        if loaded.topology is not None and loaded.design is not None and not part.is_only_delivery:
            from momlint.lint.designs.checking import compare
            from momlint.lint.designs.context import Sides

            compare(result, part, Sides(opened, loaded, loaded.design), options)
    return result


def collect_findings(result: FileResult, opened: Opened, options: Options, services: FleetServices) -> FileResult:
    """Move each topology's findings into the result. Hide those that it ignores, or that outdated tables cause."""
    for loaded, part in _parts(result, opened):
        first = len(result.findings)
        result.findings += part.findings
        report_misspelt_ignores(result, loaded, options)
        apply_ignores(result, loaded)
        if loaded.topology is not None and loaded.topology.planned is not None:
            from momlint.lint.outdated_tables import with_outdated_tables

            selection = FindingFilter(options, result.suppressions)
            result.findings[first:] = with_outdated_tables(result.findings[first:], loaded, selection)
    result.by_topology.clear()
    return result


def join_scenarios(result: FileResult, opened: Opened, options: Options, services: FleetServices) -> FileResult:
    """Keep one finding for a scenario that is empty, or that cuts routes in several topologies."""
    if opened.deployment is not None and len(opened.topologies) > 1:
        result.findings = without_partly_empty(result.findings, opened.topologies)
    result.findings = with_cuts_joined(result.findings)
    return result


def _parts(result: FileResult, opened: Opened) -> Iterable[tuple[LoadedTopology, TopologyFindings]]:
    """Pair each topology with its findings. An input that waits for recovery tables has none yet."""
    return () if opened.wanted else zip(opened.topologies, result.by_topology, strict=True)


TOPOLOGY_PASSES: Final[tuple[Pass, ...]] = (
    account_for_refused_links,
    relate_to_requirements,
    compare_with_design,
    collect_findings,
    join_scenarios,
)
