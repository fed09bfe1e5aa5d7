"""The passes that count what a check has covered."""

from __future__ import annotations

from momlint.analysers.interface import FleetServices
from momlint.base.phrasing import phrase
from momlint.findings import Position, ProvedStatement, Span
from momlint.findings.census import WorkloadOutcome, WorkloadRole
from momlint.findings.verdict import Credit, Property, add_credit
from momlint.lint.options import Options
from momlint.lint.results import FileResult, add_problem
from momlint.lint.shared_scenarios import repeated_scenarios
from momlint.readers.inputs.opened import Opened
from momlint.readers.inputs.overview import census_of, deployment_count
from momlint.source.gaps import Effect, gap


def count_scenarios_once(result: FileResult, opened: Opened, options: Options, services: FleetServices) -> FileResult:
    """Count a failure scenario once, even if several parts of the network have checked it."""
    if result.proof.scenarios and not result.summary.undecided:
        result.proof.scenarios -= repeated_scenarios(opened.network_parts)
    return result


def add_census(result: FileResult, opened: Opened, options: Options, services: FleetServices) -> FileResult:
    """Record the number of deployments, and the state of each workload."""
    result.summary.deployments = deployment_count(opened)
    result.census = census_of(opened)
    return result


def report_unread_services(result: FileResult, opened: Opened, options: Options, services: FleetServices) -> FileResult:
    """Add a gap if a deployment has services and none of them was read, so that no verdict calls it proved."""
    if result.proof.services or not (result.summary.complete and result.summary.deployments):
        return result
    for entry in result.census:
        # Only a chart, an overlay or a manifest that was not read has a step. A hidden address has none.
        if entry.role is WorkloadRole.CLIENT and entry.outcome is WorkloadOutcome.UNREAD and entry.advice:
            start = Position(entry.line, 1)
            message = phrase("services-not-read", why=entry.reason)
            problem = gap(Span(start, start), message, entry.advice, file=entry.file, effect=Effect.CLIENTS)
            add_problem(result, problem, entry.file, options)
            result.proof.gaps, result.summary.complete = (*result.proof.gaps, problem), False
            break
    return result


def count_checked_queues(result: FileResult, opened: Opened, options: Options, services: FleetServices) -> FileResult:
    """Claim delivery for the queues that the linking has followed from their producers to their consumers."""
    count = 0
    for part in opened.joined.values():
        count += sum(bool(queue.producers and queue.consumers) for queue in part.network.checked_queues)
    if count:
        result.proof.claims[ProvedStatement("queue reaches its consumers", "queues reach their consumers")] = count
        result.proof.checked |= {Property.DELIVERY}
        add_credit(result.proof.credits, [Property.DELIVERY], Credit())
    return result
