"""The passes of a check that try no edit. `momlint.lint.pipeline` adds those that search for causes.

Passes and trials check variants of an input with `analyse_input` or `analyse_without_search`.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Final

from momlint.analysers.interface import FleetServices
from momlint.findings.meaning import Hypothesis
from momlint.lint.checks import analyse_topologies
from momlint.lint.deployment_passes import apply, deployment_passes
from momlint.lint.options import Options
from momlint.lint.precedence import without_superseded
from momlint.lint.results import FileResult, TopologyFindings
from momlint.lint.selection import FindingFilter, apply_ignores, report_misspelt_ignores

if TYPE_CHECKING:
    from momlint.findings import Finding
    from momlint.model.opened import Opened
    from momlint.model.topology.load import LoadedTopology

_OFFER: Final = "; if the subscribers discard repeats, give their entry of `topics` the key `duplicates: allow`"


def analyse_input(
    opened: Opened, options: Options, services: FleetServices, only_delivery: tuple[str, ...] | None = None
) -> FileResult:
    """Analyse an input, and combine the findings of its topologies. See `Request` for `only_delivery`."""
    result = analyse_topologies(opened, options, services, only_delivery)
    deployment = deployment_passes(opened)
    passes = account_for_refused_links, relate_to_requirements, deployment.add_claims, collect_findings, join_scenarios
    return apply(passes, result, opened, options, services)


def locate_findings(result: FileResult, opened: Opened, options: Options, services: FleetServices) -> FileResult:
    """Account for incomplete input, and move the findings into the user's files."""
    deployment = deployment_passes(opened)
    passes = deployment.account_for_gaps, certify_bridges, deployment.locate
    return apply(passes, result, opened, options, services)


def analyse_without_search(opened: Opened, options: Options, services: FleetServices) -> FileResult:
    """Analyse and adjust a validated unit, but search for no cause."""
    result = locate_findings(analyse_input(opened, options, services), opened, options, services)
    check = partial(analyse_without_search, options=options, services=services)
    return deployment_passes(opened).add_concealed_findings(result, opened, check)


def account_for_refused_links(
    result: FileResult, opened: Opened, options: Options, services: FleetServices
) -> FileResult:
    """Withdraw the findings that another link could make untrue, if a reported mistake may have dropped a link."""
    for loaded, part in topology_parts(result, opened):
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
    for loaded, part in topology_parts(result, opened):
        topology = loaded.topology
        if topology is None or part.is_only_delivery or not part.findings:
            continue
        from momlint.lint.concerns import with_concerns
        from momlint.lint.entry_routes import with_entry_routes, with_unchecked_entries

        selection = FindingFilter(options, result.suppressions)
        if topology.clusters:
            part.findings = without_superseded(part.findings, options.yields_to, selection.hides)
        part.findings = with_concerns(part.findings, part.requirements, loaded, selection)
        part.findings = with_unchecked_entries(with_entry_routes(part.findings, topology), part.requirements)
    return result


def collect_findings(result: FileResult, opened: Opened, options: Options, services: FleetServices) -> FileResult:
    """Move each topology's findings into the result. Hide those that it ignores, or that outdated tables cause."""
    for loaded, part in topology_parts(result, opened):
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
    if not result.findings:
        return result
    from momlint.lint.shared_scenarios import with_cuts_joined, without_partly_empty

    if opened.deployment is not None and len(opened.topologies) > 1:
        result.findings = without_partly_empty(result.findings, opened.topologies)
    result.findings = with_cuts_joined(result.findings)
    return result


def certify_bridges(result: FileResult, opened: Opened, options: Options, services: FleetServices) -> FileResult:
    """Add the certificate records of bridged topologies, if the run writes a certificate for this input."""
    if options.certificate_folder is None or (opened.deployment is not None and opened.deployment.is_supplement):
        return result
    from momlint.lint import certificates

    return certificates.certify_bridges(result, opened, options, services)


def offer_allowing_duplicates(
    result: FileResult, opened: Opened, options: Options, services: FleetServices
) -> FileResult:
    """Extend the help of each duplicate that links deliver, if the input has entries of ``topics``.

    This pass must follow those that rewrite the help.
    """
    del options, services
    if any(loaded.topology is not None and loaded.topology.topics for loaded in opened.topologies):
        result.findings = [_with_offer(finding) if _counts_copies(finding) else finding for finding in result.findings]
    return result


def _counts_copies(finding: Finding) -> bool:
    """Return whether the search of the links has found a duplicate. The key does not affect those of the readers."""
    return finding.code == "MOM804" and "copies" in finding.data


def _with_offer(finding: Finding) -> Finding:
    """Return a finding whose helps end in the offer once. With ``--base``, the pass runs again after the causes."""
    cause = finding.root_cause
    if cause is not None and cause.help:
        cause = cause._replace(help=cause.help.removesuffix(_OFFER) + _OFFER)
    return replace(finding, help=finding.help.removesuffix(_OFFER) + _OFFER, root_cause=cause)


def topology_parts(result: FileResult, opened: Opened) -> Iterable[tuple[LoadedTopology, TopologyFindings]]:
    """Pair each topology with its findings. An input that waits for recovery tables has none yet."""
    return () if opened.wanted else zip(opened.topologies, result.by_topology, strict=True)
