"""Applies the passes about deployments. A pass that few inputs need is imported only for those."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from momlint.checking.adjusting import DeploymentPasses, apply, topology_parts
from momlint.checking.merging import add_supplement
from momlint.checking.options import Options
from momlint.checking.pipeline import needs_corrections
from momlint.checking.results import FileResult
from momlint.deployments import claims, incomplete
from momlint.deployments.claims import add_claims
from momlint.deployments.finishing import finish_deployment
from momlint.findings import Severity
from momlint.model.opened import Opened
from momlint.readers.inputs.opened import OpenedDeployment
from momlint.rules.interface import FleetServices

_DUPLICATES: Final = "MOM804"
_COMPETING_SHOVELS: Final = "MOM818"


class ConfiguredPasses(DeploymentPasses):
    """The steps for a deployment, or for a manifest with its configuration files."""

    def add_claims(self, result: FileResult, opened: Opened, options: Options, services: FleetServices) -> FileResult:
        """Add the claims about brokers and clients, and compare each topology with its design."""
        add_claims(result, opened)
        for loaded, part in topology_parts(result, opened):
            if loaded.topology is not None and loaded.topology.topics and loaded.index in opened.joined:
                from momlint.deployments.closed_topics import add_closed_topics

                add_closed_topics(result, part, loaded, opened, options)
                if loaded.topology.syntax_facts.has_topic_logs:
                    from momlint.deployments.unapplied_resources import add_unapplied_resources

                    add_unapplied_resources(result, part, loaded, opened, options)
            if loaded.topology is not None and loaded.design is not None and not part.is_only_delivery:
                from momlint.deployments.designs.checking import compare
                from momlint.deployments.designs.context import Sides

                compare(result, part, Sides(opened, loaded, loaded.design), options)
        return result

    def account_for_gaps(
        self, result: FileResult, opened: Opened, options: Options, services: FleetServices
    ) -> FileResult:
        """Withdraw the findings that depend on a gap or a guess, and then count what the check has covered."""
        assert isinstance(opened, OpenedDeployment)
        passes = (
            incomplete.account_for_gaps,
            # This one applies only if no gap remains.
            _add_external_copies,
            # These may replace the result with that of another check.
            incomplete.account_for_conditions,
            incomplete.account_for_guess,
            incomplete.account_for_optional_fragments,
            # These need the findings of the last check, at their own locations.
            _account_for_unmatched_addresses,
            _doubt_guessed_faults,
            # No later pass replaces the result, so these counts and records stay.
            claims.count_scenarios_once,
            claims.add_census,
            claims.count_checked_queues,
            claims.count_unchecked_promises,
            claims.report_unread_services,
        )
        return apply(passes, result, opened, options, services)

    def locate(self, result: FileResult, opened: Opened, options: Options, services: FleetServices) -> FileResult:
        """Move the findings to their causes while they still point into generated texts, and then into the files."""
        assert isinstance(opened, OpenedDeployment)
        if opened.deployment is None:
            return result
        if result.findings and options.finds_corrections:
            from momlint.deployments.refusals import lead_to_missing_standbys, lead_to_refusing_settings
            from momlint.deployments.shared_causes import trace_causes

            passes = lead_to_missing_standbys, trace_causes, lead_to_refusing_settings
            result = apply(passes, result, opened, options, services)
        if result.findings and opened.values:
            from momlint.deployments.shared_causes import lead_to_values

            result = lead_to_values(result, opened, options, services)
        result = finish_deployment(result, opened, options, services)
        if result.findings:
            from momlint.deployments.switch_overs import account_for_switch_overs

            result = account_for_switch_overs(result, opened, options, services)
        return result

    def find_causes(self, result: FileResult, opened: Opened, options: Options, services: FleetServices) -> FileResult:
        """Move the undelivered messages and the missing rights that one ACL line explains."""
        if not needs_corrections(result, opened, options):
            return result
        from momlint.deployments.refusals import lead_to_refusing_rules

        return lead_to_refusing_rules(result, opened, options, services)

    def add_concealed_findings(
        self, result: FileResult, opened: Opened, check: Callable[[Opened], FileResult]
    ) -> FileResult:
        """Check a described deployment again as momlint finds it, if its topology file may conceal findings."""
        assert isinstance(opened, OpenedDeployment)
        if opened.undescribed is not None and opened.may_hide_findings:
            supplement = check(opened.undescribed())
            # If the file lists all the traffic, no subscriber gets the copies of another topic.
            topologies = [loaded.topology for loaded in opened.topologies if loaded.design and loaded.topology]
            if any(not topology.partial_topics for topology in topologies):
                # Its own check also knows which shovels are meant to compete.
                judged = _DUPLICATES, _COMPETING_SHOVELS
                supplement.findings = [finding for finding in supplement.findings if finding.code not in judged]
            add_supplement(result, supplement, result.findings)
        return result


PASSES = ConfiguredPasses()


def _add_external_copies(
    result: FileResult, opened: OpenedDeployment, options: Options, services: FleetServices
) -> FileResult:
    if result.summary.brokers < 2:
        return result
    from momlint.deployments.external_duplicates import add_external_copies

    return add_external_copies(result, opened, options, services)


def _account_for_unmatched_addresses(
    result: FileResult, opened: OpenedDeployment, options: Options, services: FleetServices
) -> FileResult:
    if sum(len(part.network.brokers) for part in opened.joined.values()) < 2:
        return result
    from momlint.deployments.unmatched_addresses import account_for_unmatched_addresses

    return account_for_unmatched_addresses(result, opened, options)


def _doubt_guessed_faults(
    result: FileResult, opened: OpenedDeployment, options: Options, services: FleetServices
) -> FileResult:
    faults = (finding for finding in result.findings if finding.severity is Severity.ERROR or finding.doubts)
    if not (opened.guesses and any(faults)):
        return result
    from momlint.deployments.guesses import doubt_guessed_faults

    return doubt_guessed_faults(result, opened, options, services)
