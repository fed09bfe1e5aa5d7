"""Converts ("lowers") a network to documents in the topology language.

Each YAML node keeps the position of the setting that it comes from. Later stages therefore treat broker configuration
and topology files alike.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple

from momlint.base.loading import load
from momlint.findings import Problem
from momlint.model.facts.backlogs import LinkDurability
from momlint.model.facts.choices import AddressChoice, Choice
from momlint.model.facts.clients import ClientHop
from momlint.model.facts.forwarding import FORWARDING
from momlint.model.facts.inlets import Inlet
from momlint.model.facts.links import UNWIRED, LinkSelector, Wiring
from momlint.model.facts.stores import Cluster
from momlint.model.network.broker import Broker
from momlint.model.network.choices import link_choices
from momlint.model.network.ignore_comments import suppressions_of
from momlint.model.network.locations import TOP, At
from momlint.model.network.managed_services import node_names
from momlint.model.network.model import Filter, Route
from momlint.model.network.network import Link, Network
from momlint.model.network.peers import Peers
from momlint.source import MappingNode, Node, ScalarNode, SequenceNode, Source, Tree
from momlint.source.gaps import may_hide_route
from momlint.source.node_names import NodeNames
from momlint.source.yaml_nodes import GeneratedMapping

if TYPE_CHECKING:
    from momlint.model.facts.distribution import LocatedDistribution
    from momlint.model.facts.links import LinkTraits
    from momlint.model.network.content import ContentNetwork


class Lowered(NamedTuple):
    """A network and its documents."""

    network: Network
    sources: list[Source]

    @property
    def problems(self) -> Sequence[Problem]:
        """Return the problems in the configuration files."""
        return self.network.problems

    @property
    def kinds(self) -> dict[str, str]:
        """Return the product of each configuration file, including fragments."""
        return {file: broker.kind for broker in self.network.brokers.values() for file, _ in broker.texts}

    @property
    def routed(self) -> bool:
        """Return whether the brokers are routers."""
        return self.network.routed

    @property
    def content(self) -> ContentNetwork | None:
        """Return the network's paths if its routes select messages by their content."""
        if not all(broker.family.content for broker in self.network.brokers.values()):
            return None
        from momlint.model.network.content import ContentNetwork

        return ContentNetwork(self.network)

    @property
    def names(self) -> NodeNames:
        """Return the nouns and deployed names of the nodes."""
        return node_names(self.network)

    @property
    def is_auxiliary(self) -> bool:
        """Return whether every configured broker is a router, and therefore also in a routed topology."""
        return all(broker.family.is_proxy for broker in self.network.brokers.values())

    @property
    def has_unknown_links(self) -> bool:
        """Return whether input that was not understood may add links or change their costs."""
        return any(problem.code in ("MOM101", "MOM813") or may_hide_route(problem) for problem in self.problems)

    @property
    def inlets(self) -> Mapping[tuple[str, str], Inlet]:
        """Return the topics that enter each required queue, by broker name and queue name."""
        return self.network.inlets

    @property
    def choices(self) -> dict[str, Choice]:
        """Return the choices of the links with their causes, by link id."""
        return link_choices(self.network)

    @property
    def address_choices(self) -> dict[str, tuple[AddressChoice, ...]]:
        """Return the ends that the system picks when it connects, by link id."""
        peers = self.network.peers
        links = (link for link in self.network.all_links() if link.address_choices)
        parts = (part for link in links for part in _split(link, peers, {}))
        return {f"{peers.name_of(part.owner)}.{part.route.id}": part.address_choices for part in parts}

    @property
    def selectors(self) -> dict[str, LinkSelector]:
        """Return the settings that select the topics of links from elsewhere, by link id."""
        name_of = self.network.peers.name_of
        links = self.network.all_links()
        return {f"{name_of(link.owner)}.{link.route.id}": link.route.selector for link in links if link.route.selector}

    @property
    def wirings(self) -> dict[str, Wiring]:
        """Return the facts about the links of clusters, by link id."""
        wirings = {}
        for link in self.network.all_links():
            route, wiring = link.route, link.route.wiring
            if route.source.dialling or route.target.dialling or not route.remote.can_return:
                tail, head = route.source.dialling, route.target.dialling
                wiring = wiring._replace(tail=tail, head=head, can_return=route.remote.can_return)
            if wiring is not UNWIRED:
                wirings[f"{self.network.peers.name_of(link.owner)}.{route.id}"] = wiring
        return wirings

    @property
    def client_hops(self) -> Sequence[ClientHop]:
        """Return the connections of the applications."""
        return self.network.client_hops

    @property
    def clusters(self) -> Sequence[Cluster]:
        """Return the clusters with their members and stores."""
        return self.network.clusters

    @property
    def parts(self) -> dict[str, str]:
        """Map each broker that only models an internal step to the broker that it belongs to."""
        peers = self.network.peers
        parts = {_extra_name(link, peers): link.tail for link in self.network.all_links() if _returns(link)}
        for broker in self.network.brokers.values():
            for node in broker.nodes:
                if node.part_of is not None:
                    parts[peers.name(broker.id, node.key)] = peers.name(broker.id, node.part_of)
        return parts

    @property
    def hosts(self) -> dict[str, str]:
        """Map each virtual host, account and internal step to the broker process that runs it."""
        network, peers = self.network, self.network.peers
        hosts = {
            peers.name(broker.id, node.key): peers.name_of(broker)
            for broker in network.brokers.values()
            for node in broker.nodes
            if node.key and (broker.id, node.key) not in peers.renamed
        }
        hosts.update((node.name, node.host) for nodes in network.implied.values() for node in nodes if node.host)
        returning = (link for link in network.all_links() if _returns(link))
        return hosts | {_extra_name(link, peers): hosts.get(link.tail, link.tail) for link in returning}

    @property
    def static_links(self) -> set[str]:
        """Return the ids of the links that keep a subscription on behalf of their target."""
        name_of = self.network.peers.name_of
        return {f"{name_of(link.owner)}.{link.route.id}" for link in self.network.all_links() if link.route.is_static}

    def distributions(self) -> dict[str, LocatedDistribution]:
        """Return how each router distributes messages among subscribers, by broker name."""
        peers, distributions = self.network.peers, {}
        for broker in self.network.brokers.values():
            hooks = broker.family.routing
            if hooks and peers.manifest.topics and (distribution := load(hooks.distribution)(broker)):
                distributions[peers.name_of(broker)] = distribution
        return distributions

    def link_durability(self) -> dict[str, LinkDurability]:
        """Return the durability of each link, by link id."""
        from momlint.model.network.durability import link_durability

        return link_durability(self.network)

    def link_traits(self) -> dict[str, LinkTraits]:
        """Return the traits of each link, by link id."""
        from momlint.model.network.link_traits import link_traits

        return link_traits(self.network)

    def links_affected_by(self, problems: Sequence[Problem]) -> set[str]:
        """Return the ids of the links that these problems stop, or force to another address than their first."""
        from momlint.model.network.faulty_links import FaultyLinks

        return FaultyLinks(self.network).affected_by(problems)


def lower(network: Network, *, in_manifest: bool) -> Lowered:
    """Build one document for each text of each broker. `in_manifest` means that a manifest declares the brokers."""
    return Lowered(network, [*(_RoutedDocuments if network.routed else _Documents)(network, in_manifest).sources()])


class _Documents:
    def __init__(self, network: Network, in_manifest: bool) -> None:
        self._network = network
        self._peers = network.peers
        self._in_manifest = in_manifest
        self._guard_per_broker = len(network.guards) > 1 and "guard" not in network.peers.manifest.routing
        self._declared: set[str] = set()
        self._choices = link_choices(network)

    def sources(self) -> Iterator[Source]:
        """Yield the documents. The first one has the ``routing`` section."""
        routing, span = self._routing(), TOP.span
        for broker in self._network.brokers.values():
            for number, (file, text) in enumerate(broker.texts):
                root: dict[str, object] = {"momlint": 1}
                if routing:
                    root["routing"], routing = routing, {}
                brokers = self._brokers(broker, number)
                links = [link for link in self._network.links[broker.id] if link.route.at.text == number]
                entries = [self._link(part) for link in links for part in _split(link, self._peers, brokers)]
                if brokers:
                    root["brokers"] = brokers
                if entries:
                    root["links"] = entries
                if broker.clients and (subscriptions := list(self._subscriptions(broker, number))):
                    root["subscriptions"] = subscriptions
                tree = Tree(document_node(root), 0, span)
                yield Source(
                    file,
                    text,
                    documents=[tree],
                    problems=[],
                    suppressions=suppressions_of(text, broker.comments),
                    unreadable=0,
                )

    def _routing(self) -> dict[str, object]:
        routing: dict[str, object] = {"protocol": "relay", "syntax": self._peers.syntax}
        if not self._guard_per_broker:
            routing["guard"] = next(iter(self._network.guards.values()))
        return {key: value for key, value in routing.items() if key not in self._peers.manifest.routing}

    def _syntax(self, broker: Broker, stated: str | None = None) -> str | None:
        """Return the topic syntax of a setting, or None if it is the topology's syntax."""
        syntax = stated or broker.family.syntax
        return None if syntax == self._peers.syntax else syntax

    def _brokers(self, broker: Broker, number: int) -> dict[str, PositionedValue]:
        """Return the ``brokers`` entries for the nodes that are declared in text `number` of a broker."""
        guard = self._network.guards[broker.family.name] if self._guard_per_broker else None
        shared = _present({"guard": guard, "prefix": self._peers.prefix(broker) or None})
        declared: dict[str, PositionedValue] = {}
        for node in broker.nodes:
            name = self._peers.name(broker.id, node.key)
            fields = shared if node.transit else {**shared, "transit": False}
            fields = {**fields, "external": True} if node.external else fields
            adds_nothing = self._in_manifest and not (node.key or fields or broker.family.routed)
            if node.at.text == number and name not in self._declared and not adds_nothing:
                self._declared.add(name)
                declared[name] = PositionedValue(fields, node.at)
        for implied in sorted(self._network.implied[broker.id], key=lambda implied: not implied.external):
            if implied.at.text == number:
                declared[implied.name] = PositionedValue(
                    _present({"external": implied.external, "guard": guard}), implied.at
                )
        return declared

    def _subscriptions(self, broker: Broker, number: int) -> Iterator[PositionedValue]:
        if self._peers.manifest.replaces_clients:
            return
        for client in broker.clients:
            if client.at.text == number:
                name = self._peers.name(broker.id, client.key)
                fields = _present({"at": name, "filter": client.pattern, "local": True, "syntax": self._syntax(broker)})
                yield PositionedValue(fields, client.at)

    def _link(self, link: Link) -> PositionedValue:
        route, owner = link.route, self._peers.name_of(link.owner)
        is_local = route.connection is not None and not route.global_connection
        id_ = f"{owner}.{route.id}"
        fields: dict[str, object] = {
            "id": id_,
            "from": link.tail,
            "to": link.head,
            "connection": f"{owner}.{route.connection}" if is_local else route.connection,
            "max_hops": route.max_hops,
            "counter": route.counter,
            "demand_hops": route.demand_hops,
            "per_subscription": route.per_subscription,
            "deduplicated": route.deduplicated,
            "unguarded": route.unguarded,
            "forgets": route.forgets,
            "syntax": self._syntax(link.owner, route.syntax),
            "echo": route.echoes,
            "alternatives": _alternatives(link) if link.alternatives or link.local_alternatives else None,
            "choice": _choice(self._choices[id_], id_) if id_ in self._choices else None,
        }
        if fields["alternatives"] and (returns := self._goes_back(link)) is not None:
            fields["returns"] = PositionedValue(returns, route.remote.returns_at or route.at)
        fields["topics"] = None if route.unfiltered else [*map(_filter, route.filters)]
        return PositionedValue(_present(fields), route.at)

    def _goes_back(self, link: Link) -> bool | None:
        """Return whether a link leaves its standbys again, or None if that is unknown."""
        route = link.route
        end = route.remote if link.alternatives else route.local
        targets = (self._peers.target(link.owner, address) for address in end.addresses)
        if end.returns is False and any(target and target.settings.may_share_state for target in targets):
            return None  # The standby may have become the active broker of one store, and its clients stay there too.
        return end.returns


class _RoutedDocuments(_Documents):
    """Builds the documents of routers, whose links have a cost and no filters."""

    def _routing(self) -> dict[str, object]:
        routing: dict[str, object] = {"protocol": "shortest-path"}
        for broker in self._network.brokers.values():
            if broker.kind in FORWARDING:
                routing["product"] = broker.kind
        return {key: value for key, value in routing.items() if key not in self._peers.manifest.routing}

    def _link(self, link: Link) -> PositionedValue:
        name = f"{self._peers.name_of(link.owner)}.{link.route.id}"
        return PositionedValue({"id": name, "between": [link.tail, link.head], "cost": link.route.cost}, link.route.at)


def _returns(link: Link) -> bool:
    """Return whether a link publishes its messages again at the node that they came from."""
    return link.tail == link.head and link.route.republishes


def _extra_name(link: Link, peers: Peers) -> str:
    return f"{peers.name_of(link.owner)}/{link.route.id}"


def _split(link: Link, peers: Peers, brokers: dict[str, PositionedValue]) -> tuple[Link, ...]:
    """Lead a route that returns to its own node through an extra broker, because a link needs two ends."""
    route = link.route
    if not _returns(link):
        return (link,)
    extra = _extra_name(link, peers)
    brokers[extra] = PositionedValue({}, route.at)
    # The route's split horizon applies where the message returns, and not at the extra broker.
    back = Route(
        f"{route.id} return", route.at, outward=True, filters=(), remote=route.remote, unfiltered=True, forgets=True
    )
    back = back._replace(connection=route.connection, echoes=route.echoes)
    outbound = Link(link.owner, route._replace(echoes=True), link.tail, extra, ())
    inbound = Link(link.owner, back, extra, link.head, ())
    return _with_choices(outbound, link, at_head=False), _with_choices(inbound, link, at_head=True)


def _with_choices(half: Link, whole: Link, *, at_head: bool) -> Link:
    """Give one half of a split link the address choices of the end that it keeps."""
    choices = tuple(choice for choice in whole.address_choices if choice.at_head == at_head)
    others = tuple(dict.fromkeys(name for choice in choices for name in choice.brokers if name != whole.tail))
    if half.route.outward == at_head:
        return half._replace(alternatives=others, address_choices=choices)
    return half._replace(local_alternatives=others, address_choices=choices)


def _alternatives(link: Link) -> dict[str, tuple[str, ...]]:
    local, remote = (link.tail, link.head) if link.route.outward else (link.head, link.tail)
    return {end: others for end, others in ((remote, link.alternatives), (local, link.local_alternatives)) if others}


def _choice(choice: Choice, link: str) -> dict[str, object]:
    alternative = None if choice.alternative == link else choice.alternative
    return _present(
        {"group": choice.group, "alternative": alternative, "optional": choice.optional, "fallback": choice.fallback}
    )


def _filter(entry: Filter) -> PositionedValue:
    # A filter that only has a pattern needs none of the other keys.
    if not (entry.strip or entry.add or entry.denied or entry.to or entry.to_syntax) and entry.pattern:
        return PositionedValue({"filter": entry.pattern}, entry.at)
    fields = {
        "filter": entry.pattern,
        "strip": entry.strip,
        "add": entry.add,
        "deny": entry.denied,
        "to": entry.to,
        "to_syntax": entry.to_syntax,
    }
    return PositionedValue({key: value for key, value in fields.items() if value}, entry.at)


def _present(fields: dict[str, object]) -> dict[str, object]:
    """Remove the fields that are None or False, which are the defaults of the topology language."""
    return {key: value for key, value in fields.items() if value is not None and value is not False}


class PositionedValue:
    """A value whose nodes have a position of their own."""

    __slots__ = ("at", "value")

    def __init__(self, value: object, at: At) -> None:
        self.value = value
        self.at = at


def document_node(sections: dict[str, object]) -> MappingNode:
    """Create the root of a document. Values that are not `PositionedValue` are at the top of the file."""
    return GeneratedMapping(partial(_root, sections), partial(_plain, sections))


def _root(sections: dict[str, object]) -> MappingNode:
    return mapping_node({key: value_node(value, TOP) for key, value in sections.items()}, TOP)


def _plain(value: Any) -> object:
    """Convert a value to what `to_plain` would make of its nodes. Numbers and booleans become their YAML text."""
    if type(value) is PositionedValue:
        value = value.value
    if isinstance(value, dict):
        return {key: item if type(item) is str else _plain(item) for key, item in value.items()}
    if isinstance(value, (list, tuple)):
        return [*map(_plain, value)]
    if isinstance(value, int):
        return str(value).lower()
    if isinstance(value, Mapping):
        return _plain({**value})
    return None if value is None else str(value)


def text_node(text: str, at: At) -> ScalarNode:
    """Create a string node."""
    return ScalarNode(
        text, style='"', start_line=at.line, start_column=at.column, end_line=at.end_line, end_column=at.end_column
    )


def plain_node(text: str, at: At) -> ScalarNode:
    """Create an unquoted scalar node: an integer, true, false or null."""
    return ScalarNode(
        text, style="", start_line=at.line, start_column=at.column, end_line=at.end_line, end_column=at.end_column
    )


def mapping_node(entries: Mapping[str, Node], at: At) -> MappingNode:
    """Create a mapping node. Each key gets the position of its value."""
    node = MappingNode(at.line, at.column)
    for key, value in entries.items():
        name = ScalarNode(
            text=key,
            style='"',
            start_line=value.start_line,
            start_column=value.start_column,
            end_line=value.end_line,
            end_column=value.end_column,
        )
        node.children += [name, value]
    node.end_line, node.end_column = at.end_line, at.end_column
    return node


def sequence_node(items: Iterable[Node], at: At) -> SequenceNode:
    """Create a list node."""
    node = SequenceNode(at.line, at.column)
    node.children += items
    node.end_line, node.end_column = at.end_line, at.end_column
    return node


def value_node(value: object, at: At) -> Node:
    """Convert a Python value to nodes at one position, apart from its `PositionedValue` parts."""
    if isinstance(value, PositionedValue):
        return value_node(value.value, value.at)
    if isinstance(value, str):
        return text_node(value, at)
    if isinstance(value, bool):
        return plain_node("true" if value else "false", at)
    if value is None:
        return plain_node("", at)
    if isinstance(value, int):
        return plain_node(str(value), at)
    if isinstance(value, Mapping):
        return mapping_node({str(key): value_node(item, at) for key, item in value.items()}, at)
    if isinstance(value, list | tuple):
        return sequence_node((value_node(item, at) for item in value), at)
    return text_node(str(value), at)
