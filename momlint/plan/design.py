"""Defines `Design`, the input of every product's plan, and finds the parts that are the same for every product.

`servers_of` finds the servers and their host names:

    brokers:
      "hub-{n}": {for_each: {n: 1..3}, cluster: hub}
      "Shop 1": {hosts: [shop-1]}
      cloud: {external: true, hosts: ["mq.example.net:8883"]}

``hub`` has the servers ``hub-1`` to ``hub-3``, whose names are their hosts. ``Shop 1`` is one server with the host
``shop-1``. ``cloud`` gets no service, and links dial its address.

A `Login` uses a certificate, whose common name and file name are its name. That name depends only on its subject, so no
other change of the design renames it. Each product's plan has the grants. For a link from ``shop`` to ``hub``:

    server-hub, server-shop   the servers themselves
    link-shop-hub             carries what the plan lets that link carry
    app-hub, app-shop         the applications at one broker or cluster
    operator                  the jobs and the operator, who may do everything

`hops_of` finds the links that carry a requirement's messages, and the topic's name after each. If ``sales/1`` goes from
``shop-1`` to ``hub``, and ``sales/2`` from ``shop-2``, both have one signature and only the first is searched.

`client_settings` lists what a proof needs of the clients that an entry names only by their brokers, such as
``acks=all``. The files of a named service show its settings, so other checks judge those.

A `Refusal` is a key that no broker file can implement. For example, ``forgets: true`` stands for a program that
republishes each message. ``check`` assumes that program, but ``render`` refuses the key, unless the link is ``assumed``
or has an external end.
"""

from __future__ import annotations

import hashlib
import re
from collections import defaultdict
from collections.abc import Collection, Hashable, Iterable, Iterator, Sequence
from dataclasses import asdict
from functools import cached_property
from typing import TYPE_CHECKING, Final, Literal, NamedTuple, TypeAlias

from momlint.base.hosts import is_loopback
from momlint.base.search import reachable
from momlint.findings import Place
from momlint.findings.settings import Setting, SettingScope
from momlint.model.bridged.network import BridgedNetwork, net_of
from momlint.model.bridged.topic_class import BrokerTopic, Rewritten
from momlint.model.facts import settings as facts
from momlint.model.facts.forwarding import FORWARDING, FORWARDING_KEYS, forwarding_of
from momlint.model.facts.settings import ProductSetting
from momlint.model.network.addresses import read_address
from momlint.model.network.locations import At
from momlint.model.topology.covering import is_filter
from momlint.model.topology.load import LoadedTopology
from momlint.model.topology.resolved import Guard, Link
from momlint.prove.bridged.graph.arrivals import Followed, Follower
from momlint.prove.bridged.loops.search import Outcomes
from momlint.prove.bridged.reductions.topics import Signature
from momlint.prove.bridged.stores.routes import RouteEnds, RouteFinder

if TYPE_CHECKING:
    from momlint.model.facts.images import Image
    from momlint.model.topology.model import BrokerEntry
    from momlint.model.topology.sections.links import LinkEntry
    from momlint.model.written_files import RecordedPlan


#: When clients need a setting: in any ``replicated`` cluster, for a ``durable`` entry, or if its subscribers can meet
#: ``unread`` partitions: after a failover, in a new topic of a wildcard, or after ``partitions`` has grown.
_Occasion: TypeAlias = Literal["replicated", "durable", "unread"]
_Role: TypeAlias = Literal["producer", "consumer"]
_NEEDED: Final[dict[tuple[str, _Role, _Occasion], dict[ProductSetting, str | int]]] = {
    ("kafka", "producer", "replicated"): {facts.KAFKA_ACKS: "all"},
    ("kafka", "consumer", "unread"): {
        facts.KAFKA_OFFSET_RESET: "earliest",
        facts.KAFKA_SHARE_OFFSET_RESET: "earliest",
    },
    ("rabbitmq", "producer", "durable"): {facts.RABBITMQ_DELIVERY_MODE: 2, facts.RABBITMQ_CONFIRMS: "on"},
    ("mqtt", "producer", "durable"): {facts.MQTT_PUBLISHER_QOS: 1},
    ("mqtt", "consumer", "durable"): {
        facts.MQTT_SUBSCRIBER_QOS: 1,
        facts.MQTT_CLEAN_SESSION: "false",
        facts.MQTT_SESSION_EXPIRY: 0xFFFFFFFF,
    },
}

ASSUME_LINK: Final = "if another program makes this link, add `assumed: true` to it"

Role: TypeAlias = Literal["server", "link", "application", "operator"]

#: X.509 allows no longer common name.
_LONGEST_NAME: Final = 64
_DIGEST_LENGTH: Final = 8
#: Every file system, access list and distinguished name holds these characters without quotes.
_NAME: Final = re.compile(r"[A-Za-z0-9](?:[A-Za-z0-9._-]*[A-Za-z0-9])?")

_UNCHANGED: Final = Rewritten()

_LABEL: Final = r"[A-Za-z0-9](?:[A-Za-z0-9-]{0,61}[A-Za-z0-9])?"
_HOST_NAME: Final = re.compile(rf"{_LABEL}(?:\.{_LABEL})*")
_IP_ADDRESS: Final = re.compile(r"[0-9]{1,3}(?:\.[0-9]{1,3}){3}|[0-9a-f]*:[0-9a-f:.]+")
#: A resolver reads such a last label as a part of an IP address.
_NUMBER: Final = re.compile(r"[0-9]+|0x[0-9a-f]*", re.IGNORECASE)
#: The longest host name that Linux allows.
_LONGEST_HOST: Final = 63


class Design:
    """A bridged topology with a product, and the routes that it requires. Its searches raise `TooLarge`.

    `listed` has the settings of its verdict. The plan takes from them the limits that the sums of backlogs need.
    `earlier` has what the brokers of its folder may hold, and `allows_loss` is ``--allow-loss``.
    """

    def __init__(
        self,
        loaded: LoadedTopology,
        outcomes: Outcomes,
        listed: Sequence[Setting] = (),
        earlier: RecordedPlan | None = None,
        *,
        allows_loss: bool = False,
    ) -> None:
        assert loaded.topology is not None
        self.loaded = loaded
        self.topology = loaded.topology
        self.outcomes = outcomes
        self.net = outcomes.net
        self.listed = listed
        self.earlier: RecordedPlan = earlier or {}
        self.allows_loss = allows_loss

    def after(self, earlier: RecordedPlan, *, allows_loss: bool = False) -> Design:
        """Return the same design for brokers that may run an `earlier` plan."""
        return Design(self.loaded, self.outcomes, self.listed, earlier, allows_loss=allows_loss)

    @cached_property
    def finder(self) -> RouteFinder:
        """Return the source of the ends, the stores and the failures of the requirements."""
        return RouteFinder(self.net)

    @cached_property
    def routes(self) -> list[RouteEnds]:
        """Return each requirement that has a publisher and a subscriber, with the failover targets of both."""
        return [*self.finder.ends(self.outcomes.listed.required)]

    @cached_property
    def has_max_outage(self) -> bool:
        """Return whether a requirement depends on the size of a backlog."""
        return any(topic.max_outage for topic in self.topology.topics)

    @cached_property
    def link_entries(self) -> dict[Place, LinkEntry]:
        """Return the entries of ``links`` in their long form, by their places."""
        return dict(self.loaded.link_entries())


class Refusal(NamedTuple):
    """A key of a design that no broker file can implement.

    `reason` is a clause such as "a bridge cannot give one name to all the topics of a wildcard". `advice` says what to
    write instead, such as "rename with `strip` and `add`".
    """

    place: Place
    reason: str
    advice: str = ""


def design_of(loaded: LoadedTopology, listed: Sequence[Setting] = ()) -> Design:
    """Return the design of a valid topology, outside a check. Its searches use only the graph engine."""
    assert loaded.topology is not None
    return Design(loaded, Outcomes(net_of(loaded.topology), "graph"), listed)


def client_settings(loaded: LoadedTopology, routes: Sequence[RouteEnds], assumed: Collection[str]) -> Iterator[Setting]:
    """Yield the settings of the clients of some routes. `assumed` has the conditions of the proof."""
    protocols = _protocols(loaded)
    filters: dict[tuple[str, _Role, _Occasion], set[str]] = defaultdict(set)
    for ends in routes:
        topic = ends.requirement.topic
        occasions: list[_Occasion] = ["replicated"] if "acks-all" in assumed else []
        if topic.durable:
            occasions.append("durable")
            may_grow = (topic.partitions or 1) > 1 or is_filter(ends.filter, "kafka")
            if may_grow or ends.publisher_standbys or ends.subscriber_standbys:
                occasions.append("unread")
        if not occasions:
            continue
        publishers = topic.named_publishers if topic.clients else ends.requirement.publishers
        subscribers = [end.broker for end in ends.requirement.subscribers if end.client is None]
        for occasion in occasions:
            for protocol in {protocols[broker] for broker in publishers}:
                filters[protocol, "producer", occasion].add(ends.filter)
            for protocol in {protocols[broker] for broker in subscribers}:
                filters[protocol, "consumer", occasion].add(ends.subscribed_filter)
    for key, names in filters.items():
        for setting, value in _NEEDED.get(key, {}).items():
            yield from setting.needed(SettingScope(key[1], tuple(names)), value)


def _protocols(loaded: LoadedTopology) -> list[str]:
    """Return the kind of the clients at each broker, as `_NEEDED` names it. An external one may run any product."""
    topology = loaded.topology
    assert topology is not None
    products = {topology.product, *loaded.kinds.values()}
    has_confirms = any(forwarding_of(product).has_publisher_confirms for product in products)
    of_syntax = "rabbitmq" if topology.syntax_facts.has_exchanges and has_confirms else topology.syntax
    of_clusters: dict[str, str] = {}
    for cluster in topology.clusters:
        if "persistent-messages" in cluster.assumes:
            of_clusters |= dict.fromkeys(cluster.nodes, "rabbitmq" if has_confirms else "jms")
        elif cluster.advertises_to:
            of_clusters |= dict.fromkeys(cluster.nodes, cluster.advertises_to)
    return ["" if broker.external else of_clusters.get(broker.id, of_syntax) for broker in topology.brokers]


def entry_of(design: Design, link: Link) -> LinkEntry | None:
    """Return the entry of ``links`` behind a link, in its long form."""
    return design.link_entries.get(link.place)


def foreign_keys(design: Design, link: Link, implemented: Collection[str] = ()) -> list[Refusal]:
    """Return a refusal for each key of a link that changes how it forwards, if its product lacks it.

    `implemented` has the further keys that the files of this link can implement.
    """
    entry = entry_of(design, link)
    implemented = {*implemented, *design.topology.forwarding.link_keys}
    refusals = []
    for key in FORWARDING_KEYS:
        value = None if entry is None or key in implemented else getattr(entry, key)
        if value and not (key == "syntax" and value == design.topology.syntax):
            reason = f"no file of `{design.topology.product}` can implement `{key}`"
            refusals.append(Refusal(link.place.below(key).key, reason, f"remove `{key}`; {ASSUME_LINK}"))
    return refusals


def is_left_out(design: Design, link: Link, refusals: Collection[Refusal] = ()) -> bool:
    """Return whether another party makes a link, so that the files omit it. `refusals` are those of the link."""
    entry = entry_of(design, link)
    if entry is not None and entry.assumed:
        return True
    external_ends = [design.topology.brokers[end].external for end in (link.tail, link.head)]
    return all(external_ends) or (any(external_ends) and bool(refusals))


def broker_refusals(design: Design, implemented: Collection[str] = ()) -> Iterator[Refusal]:
    """Yield a refusal for each key of ``routing`` or of a written broker that changes how its product forwards."""
    topology = design.topology
    product = str(topology.product)
    if topology.syntax != FORWARDING[product].syntax:
        place = topology.section_places.get("routing.syntax", topology.place)
        yield Refusal(place, f"`{product}` has no other syntax of topics", "remove `syntax`")
    if "guard" not in implemented and (place_of_guard := _changed_guard(design)) is not None:
        yield Refusal(place_of_guard, f"no file of `{product}` can change its loop prevention", "remove `guard`")
    for server in all_servers(design):
        entry = server.entry
        if entry is None or entry.external:
            continue
        stated = {
            "guard": entry.guard is not None,
            "prefix": bool(entry.prefix),
            "transit": not entry.transit,
            "kind": entry.kind not in (None, product),
        }
        for key, is_stated in stated.items():
            if is_stated and key not in implemented:
                advice = f"remove `{key}`; if this is another product, add `external: true` and `hosts` to it"
                yield Refusal(server.place.below(key).key, f"no file of `{product}` can implement `{key}`", advice)


def failure_refusals(design: Design) -> Iterator[Refusal]:
    """Yield a refusal for each item of a group or scenario that names a server of an external cluster.

    The check of the files counts such a cluster as one broker, unless `external_clusters` takes it from the design.
    """
    topology, origins = design.topology, design.loaded.origins
    if topology.clustering.has_external_members:
        return
    cluster_of: dict[str, str] = {}
    for broker in topology.brokers:
        if broker.external:
            cluster_of.update((member.name, broker.id) for member in origins.members.get(broker.id, ()))
    for place, item in design.loaded.failure_items():
        if (cluster := cluster_of.get(item)) is not None:
            reason = f"momlint cannot check the files against the loss of `{item}`, because `{cluster}` is external"
            yield Refusal(place, reason, f"remove this item, or write `{cluster}` to let the whole cluster fail")


def _changed_guard(design: Design) -> Place | None:
    """Return the place of ``routing.guard``, if it differs from the product's own."""
    forwarding = design.topology.forwarding
    own = {**asdict(Guard()), **forwarding.guard, "hops": forwarding.default_hops}
    for checked in design.loaded.checked:
        guard = checked.model.routing.guard if checked.model and checked.model.routing else None
        if guard is not None and any(getattr(guard, key) != value for key, value in own.items()):
            return design.topology.section_places.get("routing.guard", design.topology.place)
    return None


class Login(NamedTuple):
    """The identity of a peer. `subject` is the server, link, broker or cluster that it belongs to."""

    name: str
    role: Role
    subject: str = ""


OPERATOR: Final = Login("operator", "operator")


def server_login(host: str) -> Login:
    """Return the login of a server, with which it also joins its cluster."""
    return Login(_name_of(f"server-{host}"), "server", host)


def link_login(link: str) -> Login:
    """Return the login of a link."""
    return Login(_name_of(f"link-{link}"), "link", link)


def application_login(broker: str) -> Login:
    """Return the login that the applications at a broker or a cluster share."""
    return Login(_name_of(f"app-{broker}"), "application", broker)


def is_login_name(text: str) -> bool:
    """Return whether a certificate and its file can have a name."""
    return len(text) <= _LONGEST_NAME and _NAME.fullmatch(text) is not None


def _name_of(text: str) -> str:
    """Return the text if it is a valid name. Otherwise a digest keeps the shortened texts apart."""
    if is_login_name(text):
        return text
    readable = re.sub(r"[^A-Za-z0-9]+", "-", text)[: _LONGEST_NAME - _DIGEST_LENGTH - 1].rstrip("-")
    return f"{readable}-{hashlib.sha256(text.encode(errors='replace')).hexdigest()[:_DIGEST_LENGTH]}"


class Hop(NamedTuple):
    """The crossing of an arc."""

    arc: int
    start: BrokerTopic
    end: BrokerTopic


def hops_of(outcomes: Outcomes, routes: Sequence[RouteEnds]) -> Iterator[tuple[RouteEnds, Sequence[Hop]]]:
    """Yield each route with the hops that lead to a subscriber or its standby. Raises `TooLarge`."""
    requirements = [ends.everywhere() for ends in routes]
    follower = Follower(outcomes.net, requirements)
    known: dict[Hashable, list[Hop]] = {}
    by_signature = _HopsBySignature(outcomes.net)
    for ends, requirement in zip(routes, requirements, strict=True):
        # The topics with one signature take the same links, so a catalogue needs few searches.
        signature = outcomes.signatures.of(ends.requirement)
        key = (signature or requirement.topic.name), ends.publisher_standbys, ends.subscriber_standbys
        if key not in known:
            is_plain = not (ends.publisher_standbys or ends.subscriber_standbys)
            hops = by_signature.hops_like(signature) if signature and is_plain else None
            if hops is None:
                hops = [
                    hop for followed in follower.follow(requirement) for hop in _hops_to_subscribers(follower, followed)
                ]
                if signature and is_plain:
                    by_signature.add(signature, hops)
            known[key] = hops
        yield ends, known[key]


class _HopsBySignature:
    """Reuses the hops of a searched requirement for others with its signature, if no link renames the topic."""

    def __init__(self, net: BridgedNetwork) -> None:
        self._net = net
        self._searched: dict[int, tuple[Signature, list[Hop]]] = {}
        self._arcs: dict[tuple[Hashable, Hashable], list[int]] = defaultdict(list)
        for number, arc in enumerate(net.arcs):
            self._arcs[arc.connection, arc.tail].append(number)

    def add(self, signature: Signature, hops: list[Hop]) -> None:
        """Record the hops of a requirement."""
        if all(topic == _UNCHANGED for _, _, (_, topic) in hops):
            self._searched.setdefault(signature.number, (signature, hops))

    def hops_like(self, signature: Signature) -> list[Hop] | None:
        """Return the recorded hops, moved to the links of `signature`, or None if it needs its own search."""
        if signature.number not in self._searched:
            return None
        example, hops = self._searched[signature.number]
        counterparts = dict(zip(example.parts, signature.parts, strict=True))
        own = []
        for hop in hops:
            arc = self._net.arcs[hop.arc]
            numbers = self._arcs.get((counterparts.get(arc.connection), counterparts.get(arc.tail)), ())
            if len(numbers) != 1:
                return None
            arc = self._net.arcs[numbers[0]]
            own.append(Hop(numbers[0], (arc.tail, _UNCHANGED), (arc.head, _UNCHANGED)))
        return own


def _hops_to_subscribers(follower: Follower, followed: Followed) -> Iterator[Hop]:
    """Yield the hops of one class of topics from which a subscriber can be reached."""
    leading_to: dict[BrokerTopic, list[Hop]] = defaultdict(list)
    for start, steps in followed.topic_class.steps.items():
        for step in steps:
            end = follower.net.arcs[step.arc].head, step.topic
            leading_to[end].append(Hop(step.arc, start, end))
    accepted = [spot for spots in followed.accepted.values() for spot in spots]
    for spot in reachable(accepted, lambda end: [hop.start for hop in leading_to[end]]):
        yield from leading_to[spot]


class Server(NamedTuple):
    """A plain broker, or one member of a cluster. `entry` is None if the file gives it no key."""

    name: str
    place: Place
    entry: BrokerEntry | None

    @property
    def is_external(self) -> bool:
        """Return whether it runs outside the written project."""
        return self.entry is not None and self.entry.external

    @property
    def version(self) -> str | None:
        """Return the release that the design states."""
        return None if self.entry is None else self.entry.version

    @property
    def host(self) -> str:
        """Return the name of its service: its own name if that is a host name, or else the first of its ``hosts``."""
        stated = self.stated_hosts()
        return self.name if is_host_name(self.name) or not stated else stated[0][0]

    def addresses(self, port: int) -> list[str]:
        """Return each ``host:port`` that a link dials. An external server may state another `port`, or more hosts."""
        if not (self.is_external and self.stated_hosts()):
            return [f"{self.host}:{port}"]
        addresses = []
        for host, stated_port in self.stated_hosts():
            bracketed = f"[{host}]" if ":" in host else host
            addresses.append(f"{bracketed}:{stated_port or port}")
        return addresses

    def stated_hosts(self) -> list[tuple[str, int | None]]:
        """Return the host and the port of each item of ``hosts``, without any login that it has."""
        items = (self.entry and self.entry.hosts) or ()
        addresses = [read_address(item, At(0, 0, 0, 0)) for item in items]
        return [(address.host, address.port) for address in addresses]


def servers_of(design: Design, broker: int) -> list[Server]:
    """Return the members of a cluster, or the one server of a plain broker."""
    resolved = design.topology.brokers[broker]
    members = design.loaded.origins.members.get(resolved.id)
    if members:
        return [Server(member.name, member.place, member.entry) for member in members]
    return [Server(resolved.id, resolved.place, design.loaded.broker_entry(resolved))]


def all_servers(design: Design) -> Iterator[Server]:
    """Yield the servers of all brokers, including the external ones."""
    for broker in range(len(design.topology.brokers)):
        yield from servers_of(design, broker)


def is_host_name(name: str) -> bool:
    """Return whether a container can have a name, and the others can dial it."""
    if len(name) > _LONGEST_HOST or not _HOST_NAME.fullmatch(name):
        return False
    return not (_NUMBER.fullmatch(name.rpartition(".")[2]) or is_loopback(name.lower()))


def without_number(host: str) -> str:
    """Return the host of a broker without members, given one of its servers. Kafka may need ``log-1`` to ``log-3``."""
    return re.sub(r"-[0-9]+$", "", host)


def servers_by_host(design: Design, hosts: Iterable[str]) -> list[dict[str, Server]]:
    """Return for each broker those of some `hosts` that run it, each with its entry in the design."""
    brokers = design.topology.brokers
    owners = {server.host: (number, server) for number in range(len(brokers)) for server in servers_of(design, number)}
    has_logs = design.topology.syntax_facts.has_topic_logs
    found: list[dict[str, Server]] = [{} for _ in brokers]
    for host in hosts:
        if owner := owners.get(host) or (has_logs and owners.get(without_number(host))):
            number, server = owner
            if host == server.host or brokers[number].id not in design.loaded.origins.members:
                found[number][host] = server
    return found


def host_refusals(design: Design) -> Iterator[Refusal]:
    """Yield a refusal for each server that needs a host name, or that has the host name of another."""
    owners: dict[str, str] = {}
    for server in all_servers(design):
        if server.is_external:
            yield from _address_refusals(server)
        elif not is_host_name(server.host):
            advice = "give it one with `hosts`, such as `hosts: [broker-1]`; use letters, digits, `-` and `.`"
            place = server.place.below("hosts") if server.stated_hosts() else server.place.key
            yield Refusal(place, f"`{server.host}` is not a host name", advice)
        elif (owner := owners.setdefault(server.host.lower(), server.name)) != server.name:
            reason = f"`{server.name}` and `{owner}` have the same host name"
            yield Refusal(server.place.key, reason, "rename one of them")


def image_refusals(design: Design, image: Image) -> Iterator[Refusal]:
    """Yield a refusal for each written server whose ``version`` is known to have no image."""
    for server in all_servers(design):
        if not server.is_external and (server.version or "").removeprefix("v") in image.missing:
            reason = f"`{image.repository}` has no image for the version `{server.version}`"
            yield Refusal(server.place.below("version"), reason, "state a later release, or remove `version`")


def _address_refusals(server: Server) -> Iterator[Refusal]:
    """Yield a refusal for each address of an external server that a container cannot dial."""
    advice = 'write its address, such as `hosts: ["broker.example.net:9000"]`'
    for host, _ in server.stated_hosts():
        if is_loopback(host):
            yield Refusal(server.place.below("hosts"), f"in a container, `{host}` is that container itself", advice)
        elif not (_HOST_NAME.fullmatch(host) or _IP_ADDRESS.fullmatch(host)):
            yield Refusal(server.place.below("hosts"), f"an address of `{server.name}` has no valid host", advice)
