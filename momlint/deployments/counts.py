"""The passes that count what a check has covered."""

from __future__ import annotations

from momlint.base.phrasing import phrase
from momlint.checking.options import Options
from momlint.checking.results import FileResult, add_problem
from momlint.findings import CheckedRequirement, Position, ProvedStatement, Span
from momlint.findings.census import CensusEntry, WorkloadOutcome, WorkloadRole
from momlint.findings.verdict import EngineUse, Property, add_engine_use
from momlint.model.network.broker import Broker
from momlint.model.opened import Opened, real_location
from momlint.model.topology.load import section_place
from momlint.readers.inputs.opened import OpenedDeployment
from momlint.readers.products.registry import PRODUCTS
from momlint.rules.interface import FleetServices
from momlint.source.gaps import Effect, gap


def count_scenarios_once(
    result: FileResult, opened: OpenedDeployment, options: Options, services: FleetServices
) -> FileResult:
    """Count a failure scenario once, even if several parts of the network have checked it."""
    if result.proof.scenarios and not result.summary.undecided and len(opened.network_parts) > 1:
        from momlint.checking.shared_scenarios import repeated_scenarios

        result.proof.scenarios -= repeated_scenarios(opened.network_parts)
    return result


def add_census(result: FileResult, opened: OpenedDeployment, options: Options, services: FleetServices) -> FileResult:
    """Record the state of each workload."""
    result.census = census_of(opened)
    return result


def report_unread_services(
    result: FileResult, opened: OpenedDeployment, options: Options, services: FleetServices
) -> FileResult:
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


def count_unchecked_promises(
    result: FileResult, opened: OpenedDeployment, options: Options, services: FleetServices
) -> FileResult:
    """Record what a topology file states, if no broker of its deployment was read. No analyser has seen it."""
    description = opened.description
    if description is None or result.summary.complete or any(loaded.topology for loaded in opened.topologies):
        return result
    if opened.deployment is None or opened.deployment.is_supplement:
        return result
    for number, checked in enumerate(description.checked):
        if (model := checked.model) is None:
            continue
        for key in model.topics or ():
            file, span, _ = description.locate(section_place(number, "topics").below(key).key)
            requirement = CheckedRequirement(key, file, span, unchecked="no broker of its deployment was read")
            result.proof.requirements = (*result.proof.requirements, requirement)
        stated = {
            Property.DELIVERY: model.topics or model.subscriptions or model.queues,
            Property.SPECIFICATIONS: model.specs,
            Property.DESIGN: model.design,
        }
        result.proof.skipped |= {name for name, section in stated.items() if section}
        result.proof.with_requirements += any(stated.values())
    return result


def count_checked_queues(
    result: FileResult, opened: OpenedDeployment, options: Options, services: FleetServices
) -> FileResult:
    """Claim delivery for the queues that the linking has followed from their producers to their consumers."""
    count = 0
    for part in opened.joined.values():
        checked = sum(bool(queue.producers and queue.consumers) for queue in part.network.checked_queues)
        count += checked
        if checked and result.proof.with_delivery < result.proof.bridged:
            result.proof.with_delivery += 1
    if count:
        result.proof.claims[ProvedStatement("queue reaches its consumers", "queues reach their consumers")] = count
        result.proof.checked |= {Property.DELIVERY}
        add_engine_use(result.proof.engine_uses, [Property.DELIVERY], EngineUse())
    return result


def census_of(opened: Opened) -> list[CensusEntry]:
    """Return an entry for each broker and client of an input. The resources of a managed service are no workloads."""
    if not isinstance(opened, OpenedDeployment):
        return []
    deployment = opened.deployment
    brokers = {id_: broker for part in opened.joined.values() for id_, broker in part.network.brokers.items()}
    names = {id_: name for part in opened.joined.values() for id_, name in part.network.peers.names.items()}
    entries = [_broker_entry(opened, broker, names[id_]) for id_, broker in brokers.items() if broker.kind in PRODUCTS]
    if deployment is None:
        return entries
    name = "" if deployment.is_remainder else deployment.name
    return [entry._replace(deployment=name) for entry in (*entries, *deployment.census)]


def _broker_entry(opened: OpenedDeployment, broker: Broker, name: str) -> CensusEntry:
    """Describe a broker that a reader has expanded, at its workload or else at its configuration file."""
    file, line = broker.file, 1
    if service := opened.workloads.get(broker.id):
        file, span = real_location(opened, service.container.service.file, service.container.service.span)
        name, line = service.name, span.start.line
    outcome, reason = WorkloadOutcome.CHECKED, ""
    if service and service.unmanaged:
        outcome, reason = WorkloadOutcome.PARTIAL, "these files configure it, but do not start it"
    elif not broker.is_fully_read:
        outcome, reason = WorkloadOutcome.PARTIAL, "some of its settings were not evaluated"
    elif service and not broker.ports_known and not (broker.shares_nodes or broker.family.is_client):
        outcome, reason = WorkloadOutcome.PARTIAL, "the files do not show all its ports"
    product = broker.settings.distribution or PRODUCTS[broker.kind].title
    return CensusEntry(name, WorkloadRole.BROKER, outcome, file=file, line=line, reason=reason, product=product)
