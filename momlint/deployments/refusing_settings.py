"""Moves refused connections to the setting of the broker that refuses them all.

If six bridges cannot reach `listener 1883 127.0.0.1`, that line is wrong, and not the six addresses. A setting that
admits another caller is not to blame. With only one caller, either end may be wrong, so the finding stays there.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace
from functools import cache, partial
from typing import TYPE_CHECKING, Final

from momlint.base.faults import FaultTrait, traits_in, wrong_value_in
from momlint.base.phrasing import phrases_in, reason_of
from momlint.checking.results import at_cause
from momlint.findings import Problem
from momlint.findings.verdict import Condition, Standing
from momlint.model.facts.clients import ClientCondition
from momlint.model.network.addresses import Address
from momlint.model.opened import real_location
from momlint.readers.inputs.opened import OpenedDeployment

if TYPE_CHECKING:
    from momlint.checking.options import Options
    from momlint.checking.results import FileResult
    from momlint.model.facts.stores import Location
    from momlint.model.network.network import Network
    from momlint.model.opened import Opened
    from momlint.rules.interface import FleetServices

_OF_CONNECTIONS: Final = (Condition.CONNECT, Condition.LOGIN)


def lead_to_refusing_settings(
    result: FileResult, opened: Opened, options: Options, services: FleetServices
) -> FileResult:
    """Move the findings of each shared refusal. Call this while they still point into generated texts."""
    causes: dict[tuple[str, Location], Location] = {}
    for part in opened.joined.values():
        for setting, faults in _refusals(part.network, opened).items():
            callers = {real_location(opened, fault.file or "", fault.span) for fault in faults}
            if len({(file, span.start.line) for file, span in callers}) > 1:
                causes |= {(fault.code, (fault.file or "", fault.span)): setting for fault in faults}
    for index, finding in enumerate(result.findings):
        if cause := causes.get((finding.code, finding.stable_location)):
            quoted = [other for other in finding.related if real_location(opened, other.file, other.span) == cause]
            related = tuple(other for other in finding.related if other not in quoted)
            label = quoted[0].message if quoted else "no caller uses this port"
            result.findings[index] = at_cause(replace(finding, related=related), cause, label)
    return result


def _refusals(network: Network, opened: Opened) -> dict[Location, list[Problem]]:
    """Return the faults of the callers by the real location of each setting that admits none of them."""
    answers = [(node, answer) for node, answer in _answers(network) if answer.condition in _OF_CONNECTIONS]
    admitted = [(node, answer) for node, answer in answers if answer.standing is not Standing.BROKEN]
    admitting = {(answer.condition, answer.location) for _, answer in admitted}
    reached = {node for node, answer in admitted if answer.condition is Condition.CONNECT}
    listener_of = cache(partial(_only_stated_listener, network))
    refused: dict[Location, list[Problem]] = defaultdict(list)
    for node, answer in answers:
        if (fault := answer.fault) is None:
            continue
        reasons = {*map(reason_of, phrases_in(fault.message))}
        # A setting that the fault does not quote may hold a secret.
        quoted = [(other.file, other.span) for other in fault.related]
        setting = None
        if answer.location in quoted and (answer.condition, answer.location) not in admitting:
            setting = answer.location
        elif node not in reached and "no-listener" in reasons:
            setting = listener_of(node)
        elif node not in reached and "port-not-forwarded" in reasons:
            setting = _only_port_list(network, opened, node)
        elif node not in reached and quoted and FaultTrait.CLOSED_AT_BROKER in traits_in(fault.message):
            setting = quoted[-1]
        if setting is not None:
            refused[real_location(opened, *setting)].append(fault)
    # Callers that dial different ports or hosts have each made their own mistake.
    return {
        setting: faults
        for setting, faults in refused.items()
        if len({wrong_value_in(fault.message) for fault in faults}) == 1
    }


def _answers(network: Network) -> Iterator[tuple[str, ClientCondition]]:
    """Yield the outcome of each condition of the links and clients, with the name of the broker that they call."""
    peers = network.peers
    for (caller, address), outcomes in network.outcomes.items():
        if not isinstance(address, Address):
            continue
        broker = network.brokers[caller]
        if target := peers.target(broker, address) or peers.foreign(broker, address):
            # A refused link can still have assumed outcomes for the same condition, such as for its keepalive.
            broken = {outcome.condition for outcome in outcomes if outcome.standing is Standing.BROKEN}
            for outcome in outcomes:
                if outcome.condition in broken and outcome.standing is not Standing.BROKEN:
                    continue
                answer = ClientCondition(outcome.condition, outcome.standing, outcome.reason, outcome.location)
                yield peers.name_of(target), answer._replace(fault=outcome.problem)
    for hop in network.client_hops:
        yield from ((hop.node, answer) for answer in hop.conditions)


def _only_port_list(network: Network, opened: Opened, name: str) -> Location | None:
    """Return the ``ports`` of the Kubernetes Service in front of a broker, if there is exactly one."""
    workloads = opened.workloads if isinstance(opened, OpenedDeployment) else {}
    ids = (broker.id for broker in network.brokers.values() if network.peers.name_of(broker) == name)
    lists = {location for id_ in ids if id_ in workloads for location in workloads[id_].port_lists}
    return lists.pop() if len(lists) == 1 else None


def _only_stated_listener(network: Network, name: str) -> Location | None:
    """Return the setting that states a port of a broker, if there is exactly one."""
    stated = set()
    for broker in network.brokers.values():
        if network.peers.name_of(broker) != name:
            continue
        for listener in broker.listeners:
            if (at := broker.stated_port(listener)) is not None:
                stated.add((broker.file_of(at), at.span))
    return stated.pop() if len(stated) == 1 else None
