"""Reports a required client whose link loses messages, and lists what a proof assumes about the others.

The proof assumes each condition of a client's link that the input does not show.

Here a *link* is the connection of a client to its broker, a `ClientHop`. A `ClientEnd` is that client in one role of
one entry. Each string such as ``client-failover`` names a condition in `momlint.report.assumptions`.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import replace

from momlint.base.phrasing import phrase
from momlint.findings import Affected, Draft, RelatedDraft
from momlint.findings.verdict import Condition, RequiredClient, Standing
from momlint.model.bridged.clients import ClientNames, Naming
from momlint.model.facts.clients import ClientHop
from momlint.model.facts.settings import NEEDED_OPTIONS
from momlint.model.topology.resolved import Topic, Topology
from momlint.model.topology.resolved_clients import ClientEnd
from momlint.prove.bridged.deliveries.violations import StoppedClient

#: What a cluster assumes of all publishers. The link of a client has its own options for that.
_OF_PUBLISHERS = frozenset({"acks-all", "persistent-messages"})


def required_clients(topic: Topic, topology: Topology, names: ClientNames) -> tuple[RequiredClient, ...]:
    """Return the clients of an entry, each with what the check assumes of it. Raises `TooLarge`."""
    assumed: dict[RequiredClient, dict[str, None]] = {}
    delivering = set(topic.delivering_clients)
    for end in topic.clients:
        conditions = assumed.setdefault(RequiredClient(end.name, end.role), {})
        if end in delivering:
            conditions.update(dict.fromkeys(_link_assumptions(topic, end, topology, names)))
        elif end.peers and topology.may_lose_brokers:
            conditions["client-failover"] = None
    return tuple(client._replace(assumed=tuple(conditions)) for client, conditions in assumed.items())


def settled_by_clients(topology: Topology) -> frozenset[str]:
    """Return the assumptions about publishers that can be dropped, because the input shows every publisher."""
    brokers = (topology.brokers[broker].id for topic in topology.topics for broker in topic.named_publishers)
    clients = {end.hop.node for topic in topology.topics for end in topic.clients_in("publishers")}
    if not clients:
        return frozenset()
    named = set(brokers)
    others = (cluster for cluster in topology.clusters if not named.isdisjoint(cluster.nodes))
    return _OF_PUBLISHERS.difference(*(cluster.assumes for cluster in others))


def _link_assumptions(topic: Topic, end: ClientEnd, topology: Topology, names: ClientNames) -> Iterator[str]:
    hop = end.hop
    yield from _access_assumptions(end)
    elsewhere = end.at_standbys() if topology.may_lose_brokers else end.picks()
    for standby in elsewhere:
        yield from _access_assumptions(standby)
    if end.role == "subscribers" and hop.protocol_facts.has_exchanges and not end.queue:
        yield "client-binding"
    elif names.use(topic, end).naming is Naming.NOTHING or _lacks_routing_key(topic, end):
        yield f"client-{end.direction}"
    if topic.durable:
        stated = {option.name for option in hop.options if option.direction == end.direction}
        needed = NEEDED_OPTIONS.get((hop.protocol, end.direction), ())
        yield from (f"client-{option}" for option in needed if option not in stated)
    if topology.may_lose_brokers:
        if _must_learn_members(hop, topology):
            yield "client-members"
        if _may_move_unchecked(end, topology):
            yield "client-failover"


def _lacks_routing_key(topic: Topic, end: ClientEnd) -> bool:
    """Return whether a requirement needs some keys of an exchange, and the publisher's settings show none."""
    exchanges = [name.name for name in end.hop.names if name.kind == "exchange"]
    takes_any_key = any(topic.filter == f"{exchange}.#" for exchange in exchanges)
    return end.role == "publishers" and bool(exchanges) and not (takes_any_key or end.hop.routing_keys)


def _access_assumptions(end: ClientEnd) -> Iterator[str]:
    """Yield the conditions that the input does not confirm for a client at one broker."""
    hop = end.hop
    for condition in (Condition.CONNECT, Condition.LOGIN):
        if {stated.standing for stated in hop.conditions if stated.condition is condition} != {Standing.MET}:
            yield f"client-{condition}"
    if end.role == "publishers":
        if hop.writable is None:
            yield "client-permission"
        return
    if (end.may_read if end.queue else hop.readable) is None:
        yield "client-permission"
    of_groups = {name.standing for name in hop.names if name.kind == "group"}
    if hop.protocol_facts.authorises_groups and of_groups != {Standing.MET}:
        yield "client-group"


def _must_learn_members(hop: ClientHop, topology: Topology) -> bool:
    """Return whether a declared failure may stop all the members that a client lists, while it knows others."""
    if not hop.members:
        return False
    if not any(cluster.advertises_to == hop.protocol and hop.node in cluster.nodes for cluster in topology.clusters):
        return False
    tolerate = topology.tolerate
    if tolerate is not None and (tolerate.groups or tolerate.domain_counts or tolerate.brokers >= len(hop.members)):
        return True
    return any({*hop.members}.issubset(colour.failed_members) for colour in topology.colours)


def _may_move_unchecked(end: ClientEnd, topology: Topology) -> bool:
    """Return whether a failure may move a client to a broker at which its access was not checked."""
    if end.peers:
        return not {standby.broker for standby in end.standbys}.issuperset(end.peers)
    broker = topology.brokers[end.broker]
    is_taken_over = any(topology.brokers[failed].id in (broker.id, broker.host) for failed in topology.takeover)
    return is_taken_over and not end.hop.has_fixed_addresses


def stopped_client_drafts(stopped: Collection[StoppedClient]) -> Iterator[Draft]:
    """Yield a finding for each client. If two only stop each other, only the later one gets a finding."""
    reported = set()
    for client in reversed([*stopped]):
        fault = client.fault
        if fault.rival is None or (client.topic.name, fault.rival, fault.location) not in reported:
            reported.add((client.topic.name, fault.location, fault.rival))
            yield stopped_client(client)


def stopped_client(stopped: StoppedClient) -> Draft:
    """Return MOM803 at the setting that stops a client."""
    topic, end, fault = stopped
    related = [RelatedDraft(end.place, "required here")]
    if fault.rival not in (None, fault.location):
        related.append(RelatedDraft(end.place.at_setting(fault.rival), "the other client's setting"))
    return Draft(
        "MOM803",
        end.place.at_setting(fault.location),
        phrase("required-client-stopped", key=topic.name, client=end.name, why=fault.why),
        help=fault.help,
        affected=Affected((topic.name,)),
        related=tuple(related),
        label="the required messages stop here",
        data={"topic": topic.name, "client": end.name},
    )


def with_refusal(draft: Draft, refusal: StoppedClient) -> Draft:
    """Add to a finding about an interrupted route the missing right that causes it."""
    _, end, fault = refusal
    cause = RelatedDraft(end.place.at_setting(fault.location), f"the client `{end.name}` {fault.why}")
    return replace(draft, help=fault.help, related=(cause, *draft.related))
