"""Moves undelivered messages and refused connections to the line of configuration that causes them.

An undelivered message (MOM803) moves to the ACL line that blocks it, with the missing rights (MOM830), or to the
address that lacks a standby for a ``takeover`` target. Refused connections move to the setting of the broker that
refuses them all.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace
from functools import cache, partial
from typing import TYPE_CHECKING, Final

from momlint.base.faults import FaultTrait, traits_in, wrong_value_in
from momlint.base.phrasing import fields_of, phrase, phrases_in, reason_of
from momlint.checking.advice.corrections import Corrector, NearMiss, Replacement
from momlint.checking.advice.trials import UNDELIVERED
from momlint.checking.results import at_cause
from momlint.findings import Finding, Problem
from momlint.findings.verdict import Condition, Standing
from momlint.model.facts.clients import ClientCondition
from momlint.model.network.addresses import Address
from momlint.model.opened import real_location
from momlint.model.topology.takeover import Role, targets_of
from momlint.readers.inputs.opened import OpenedDeployment

if TYPE_CHECKING:
    from momlint.checking.options import Options
    from momlint.checking.results import FileResult
    from momlint.model.facts.stores import Location
    from momlint.model.network.network import Link, Network
    from momlint.model.network.rights import RefusingRule
    from momlint.model.opened import Opened
    from momlint.model.topology.resolved import Topology
    from momlint.rules.interface import FleetServices


_OF_CONNECTIONS: Final = (Condition.CONNECT, Condition.LOGIN)


def lead_to_refusing_rules(result: FileResult, opened: Opened, options: Options, services: FleetServices) -> FileResult:
    """Move the findings that one ACL line explains. Call this once they point into the user's files.

    The topology omits what an ACL refuses, so the analysis sees only that a message has no path. A line is the cause if
    the message arrives once the line allows the access. `momlint fix` never makes that edit. Without such a message, a
    line is the cause if it withholds several rights.
    """
    refusals = _rights_by_rule(result, opened)
    if not refusals:
        return result
    texts = {rule.word.file: rule.word.text.lines for rule in refusals if rule.word.file not in opened.origins}
    corrector = Corrector(opened, options, more_texts=texts)
    findings = result.findings
    for rule, refused in refusals.items():
        file, span = real_location(opened, rule.word.file, rule.word.span)
        edit = NearMiss("setting", file, (Replacement(span, rule.word.value, rule.allowing),))
        blocked = [
            index
            for index, finding in enumerate(findings)
            if finding.code == UNDELIVERED and not finding.is_at_cause and corrector.is_corrected_by(finding, edit)
        ]
        if not blocked and len(refused) == 1:
            continue
        if file in texts:
            result.sources.setdefault(file, texts[file])
        label = "blocks the required messages" if blocked else "withholds the right"
        for index in (*blocked, *refused):
            findings[index] = at_cause(_explained(findings[index], rule), (file, span), label)
    return result


def lead_to_refusing_settings(
    result: FileResult, opened: Opened, options: Options, services: FleetServices
) -> FileResult:
    """Move the findings of each shared refusal. Call this while they still point into generated texts.

    If six bridges cannot reach `listener 1883 127.0.0.1`, that line is wrong, and not the six addresses. A setting that
    admits another caller is not to blame. With only one caller, either end may be wrong, so the finding stays there.
    """
    causes: dict[tuple[str, Location], Location] = {}
    for part in opened.joined.values():
        for setting, faults in _faults_by_setting(part.network, opened).items():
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


def lead_to_missing_standbys(
    result: FileResult, opened: Opened, options: Options, services: FleetServices
) -> FileResult:
    """Move each finding that only one address explains. Its location becomes its anchor."""
    for index, finding in enumerate(result.findings):
        has_no_path = "no-path-between" in map(reason_of, phrases_in(finding.phrase))
        if finding.code != "MOM803" or finding.anchor is not None or not has_no_path:
            continue
        by_address = {}
        for loaded in opened.topologies:
            if loaded.topology is not None and loaded.index in opened.joined:
                for link, target in _stuck_links(finding, loaded.topology, opened.joined[loaded.index].network):
                    by_address[link.route.remote.addresses[-1]] = link, target
        if len(by_address) == 1:
            result.findings[index] = _at_address(finding, *by_address.popitem()[1])
    return result


def _rights_by_rule(result: FileResult, opened: Opened) -> dict[RefusingRule, list[int]]:
    """Return the positions of the missing rights among the findings, by the line that withholds them."""
    rules = {}
    by_location: dict[object, RefusingRule] = {}
    for part in opened.joined.values():
        for broker in part.network.brokers.values():
            for login in broker.logins:
                if (rule := login.refusing_rule) and login.missing:
                    location = real_location(opened, broker.file_of(login.at), login.at.span)
                    line = real_location(opened, rule.word.file, rule.word.span)
                    rules[location, login.peer] = by_location.setdefault(line, rule)
    refusals = defaultdict(list)
    for index, finding in enumerate(result.findings):
        if finding.code == "MOM830" and (rule := rules.get((finding.stable_location, str(finding.data.get("broker"))))):
            refusals[rule].append(index)
    return refusals


def _explained(finding: Finding, rule: RefusingRule) -> Finding:
    message = finding.phrase
    if finding.reason == "undelivered":
        message = phrase("undelivered", **{**fields_of(message), "why": phrase("acl-blocks-link")})
    return replace(finding, message=message, help=rule.advice)


def _faults_by_setting(network: Network, opened: Opened) -> dict[Location, list[Problem]]:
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


def _stuck_links(finding: Finding, topology: Topology, network: Network) -> Iterator[tuple[Link, str]]:
    """Yield each link that would complete the finding's route if it had a standby address.

    Such a link leads to a failed broker, and one end of the route is the failover target of that broker. Each link
    comes with the name of that target.
    """
    route = finding.data.get("source"), finding.data.get("broker")
    scenarios = (colour for colour in topology.colours if colour.name == finding.data.get("colour"))
    for failed in (broker for scenario in scenarios for broker in scenario.failed_brokers):
        name = topology.brokers[failed].id
        for link in network.all_links():
            role: Role = "subscribers" if link.route.outward else "publishers"
            for target in (topology.brokers[broker].id for broker in targets_of(topology.takeover, failed, role)):
                remote = link.head if link.route.outward else link.tail
                moved = (link.tail, target) if link.route.outward else (target, link.head)
                # The link connects to the failed broker by address, has no standby, and would be the route if it moved.
                if remote == name and moved == route and link.route.remote.addresses and not link.alternatives:
                    yield link, target


def _at_address(finding: Finding, link: Link, target: str) -> Finding:
    address = link.route.remote.addresses[-1]
    setting = link.owner.file_of(address.at), address.at.span
    return at_cause(replace(finding, wrong_value=address.host), setting, f"no standby address leads to `{target}`")
