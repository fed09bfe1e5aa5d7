"""Resolves the clients that ``topics`` names to brokers."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.globs import matching_names
from momlint.base.phrasing import listed, phrase
from momlint.findings import Affected, Draft, Place, RelatedDraft, Severity
from momlint.findings.verdict import ClientRole, Standing
from momlint.model.facts.clients import ClientHop
from momlint.model.topology.membership import ClusterMembership
from momlint.model.topology.requirements.clients import HopIndex, is_client
from momlint.model.topology.resolution.brokers import BrokerResolver
from momlint.model.topology.resolution.context import ResolutionContext
from momlint.model.topology.resolved import Topology
from momlint.model.topology.takeover import FailoverTargets

if TYPE_CHECKING:
    from momlint.model.topology.model import ClientEndEntry, TopicEntry
    from momlint.model.topology.resolved_clients import ClientEnd

_ROLE_OF_LIST: dict[str, ClientRole] = {
    "publishers": "publishers",
    "subscribers": "subscribers",
    "never": "never",
    "never_others": "never",
}


class ListedClients(NamedTuple):
    """The clients of an entry, and whether every one of them was resolved."""

    ends: tuple[ClientEnd, ...] = ()
    is_whole: bool = True


def client_end(
    role: ClientRole, place: Place, hop: ClientHop, numbers: Mapping[str, int], membership: ClusterMembership
) -> ClientEnd:
    """Return a client at the broker of a hop, with the brokers that it can move to. `numbers` has them by name."""
    from momlint.model.topology.resolved_clients import ClientEnd, ClientStandby

    hops: dict[int, ClientHop] = {}
    for other in (hop, *hop.standbys):
        if (number := numbers.get(other.node)) is not None:
            hops.setdefault(membership.active.get(number, number), other)
    (broker, _), *standbys = (ClientStandby(*item) for item in hops.items())
    return ClientEnd(
        role, place, broker, hop, peers=membership.peers_of(broker, hop.protocol), standbys=tuple(standbys)
    )


def add_client_takeovers(topology: Topology, membership: ClusterMembership) -> None:
    """Let the standbys of required clients, and the other servers of their cluster, take over from their brokers.

    Their routes would otherwise be exempt when that broker fails. A broker needs a declared ``takeover`` if the file
    also names it as an end, or needs a queue that only it has, because nothing shows where those would go.
    """
    if not topology.may_lose_brokers:
        return
    targets: dict[int, dict[int, None]] = {}
    for end in (end for topic in topology.topics for end in topic.delivering_clients):
        others = (*(standby.broker for standby in end.standbys), *membership.namesakes.get(end.broker, ()))
        if others and end.broker not in membership.peers:
            targets.setdefault(end.broker, {}).update(dict.fromkeys(others))
    if not targets:
        return
    interests = (*(topology.publications or ()), *(topology.subscriptions or ()))
    fixed = {
        *topology.with_hosted(topology.takeover),
        *(interest.broker for interest in interests if not interest.local),
    }
    for topic in topology.topics:
        fixed.update(topic.named_publishers, topic.named_subscribers)
        fixed.update(queue.broker for queue in topic.queues if not queue.is_floating)
    implied = {broker: FailoverTargets.shared(*others) for broker, others in targets.items() if broker not in fixed}
    topology.takeover = {**topology.takeover, **implied}


class ClientResolver:
    """Resolves clients, and records the references to unknown names. `workloads` names all that exist."""

    def __init__(
        self,
        context: ResolutionContext,
        brokers: BrokerResolver,
        hops: Sequence[ClientHop],
        membership: ClusterMembership,
        workloads: Collection[str] = (),
    ) -> None:
        self.workloads = dict.fromkeys(sorted(workloads))
        self._context = context
        self._brokers = brokers
        self._hops = hops
        self._membership = membership
        self.unknown: dict[str, list[Place]] = {}

    @cached_property
    def index(self) -> HopIndex:
        """Return the hops by client."""
        return HopIndex(self._hops)

    def of(self, entry: TopicEntry, topic: Place) -> ListedClients:
        """Return the clients of an entry. One that is listed twice under one key counts once."""
        ends: dict[tuple[object, ...], ClientEnd] = {}
        is_whole = True
        subscribers: set[str] = set()
        for key, role in _ROLE_OF_LIST.items():
            path = (*topic.path, key)
            for position, item in self._context.indexed(topic.document, path, getattr(entry, key) or ()):
                if not is_client(item):
                    continue
                place = Place(topic.document, (*path, position))
                names = self.index.names(item.client)
                if not names:
                    self._report_absent(item.client, place)
                    is_whole = False
                if key == "subscribers":
                    subscribers.update(names)
                elif key == "never_others":
                    names = [name for name in names if name not in subscribers]
                for name in names:
                    mistake = self._mistake(name, item, role, place)
                    if mistake is not None:
                        self._context.drafts.append(mistake)
                        is_whole = False
                    if mistake is None or role == "never":
                        for end in self._ends(name, item, role, place):
                            ends.setdefault((role, end.broker, end.queue, id(end.hop)), end)
        return ListedClients(tuple(ends.values()), is_whole)

    def _report_absent(self, pattern: str, place: Place) -> None:
        """Report a name without a client. If it is that of a workload, only the address is unknown."""
        if pattern in self._brokers.index or not matching_names(pattern, self.workloads):
            self.unknown.setdefault(pattern, []).append(_at_key(place, "client"))
            return
        help_ = "give it the broker's address in a variable or a mounted file, or name a broker instead of the client"
        self._context.drafts.append(Draft("MOM816", place, phrase("required-client-unread", client=pattern), help_))

    def _ends(self, name: str, item: ClientEndEntry, role: ClientRole, place: Place) -> Iterator[ClientEnd]:
        """Yield the end of a route. A forbidden client has one at every broker that it may connect to."""
        hops = self._placed(name, getattr(item, "broker", None))
        if role != "never":
            hops = hops[:1]
        for hop in hops:
            end = client_end(role, place, hop, self._brokers.index, self._membership)
            queues = self.index.queues(item, hop) if role == "subscribers" else ()
            yield replace(end, queue=queues[0]) if queues else end
            if role != "never":
                continue
            others = (self._active(node) for node in hop.other_nodes if node in self._brokers.index)
            for other in others:
                yield replace(end.moved(other), peers=self._membership.peers_of(other, hop.protocol))

    def _placed(self, name: str, broker: str | None) -> list[ClientHop]:
        return [hop for hop in self.index.placed(name, broker) if hop.node in self._brokers.index]

    def _active(self, node: str) -> int:
        broker = self._brokers.index[node]
        return self._membership.active.get(broker, broker)

    def _mistake(self, name: str, item: ClientEndEntry, role: ClientRole, place: Place) -> Draft | None:
        """Return why the broker or the queue of a client is unknown or ambiguous, or None."""
        known, stated = self._placed(name, None), getattr(item, "broker", None)
        unplaced = [hop for hop in self.index.by_name[name] if hop not in known]
        if not known and role != "never" and (draft := _unconnected(unplaced[0], place)):
            return draft
        # The client needs a hop at a known broker. For `never`, a further hop without a known broker is a mistake too,
        # unless the client is only an observer.
        if not known or (role == "never" and unplaced and not unplaced[0].is_observer):
            related = [RelatedDraft(place.at_setting(unplaced[0].location), "its address")]
            help_ = "add the address to the `hosts` of its broker, or name a broker instead of the client"
            return Draft("MOM816", place, phrase("required-client-unplaced", client=name), help_, related=related)
        if role == "never":
            return None
        hops, nodes = self._placed(name, stated), listed([*dict.fromkeys(hop.node for hop in known)])
        if not hops:
            message = phrase("client-not-at-broker", client=name, broker=stated)
            return Draft("MOM102", _at_key(place, "broker"), message, f"the client uses {nodes}")
        if len({hop.node for hop in hops}) > 1:
            message = phrase("client-at-several-brokers", client=name, brokers=nodes)
            example = f"{{client: {name}, broker: {hops[0].node}}}"
            return Draft("MOM102", place, message, f"name the broker of this requirement, as in `{example}`")
        if role == "subscribers" and len(queues := self.index.queues(item, hops[0])) > 1:
            message = phrase("client-with-several-queues", client=name, queues=listed(queues))
            example = f"{{client: {name}, queue: {queues[0]}}}"
            return Draft("MOM102", place, message, f"name the queue that must get the topic, as in `{example}`")
        return None


def _unconnected(hop: ClientHop, place: Place) -> Draft | None:
    """Return the error for a client that certainly reaches no broker, and so has no link."""
    for fault in (entry.fault for entry in hop.conditions if entry.standing is Standing.BROKEN):
        if fault is not None and fault.file is not None and fault.severity is Severity.ERROR:
            key, why = str(place.path[1]), phrase("client-is-stopped", why=fault.message)
            return Draft(
                "MOM803",
                place.at_setting((fault.file, fault.span)),
                phrase("required-client-stopped", key=key, client=hop.client, why=why),
                help=fault.help,
                affected=Affected((key,)),
                related=(RelatedDraft(place, "required here"),),
                data={"topic": key, "client": hop.client},
            )
    return None


def _at_key(place: Place, key: str) -> Place:
    return Place(place.document, (*place.path, key), "value")
