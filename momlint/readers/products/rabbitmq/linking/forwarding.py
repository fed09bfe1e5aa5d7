"""Computes the topics that cross each RabbitMQ link, and the subscriptions that queue bindings imply.

`links.link` calls `Forwarding.run`, which turns the flows from `traffic` into the filters of each route.
`keys_across_types` finds the routing keys that cross a federation link between exchanges of different types.

Terms:

- A `pull` is a resolved federation link, and a `move` is a resolved shovel.
- A feed (`LinkFeed`) is the exchange or queue that a link consumes.
- An `Entry` is where a message is published: (``exchange`` or ``queue``, its name, a fixed routing key or None).
- An arrival is the entry to which a link publishes a message.
- A label is the start of the topics of an entry. The routing key follows it.
- A `spot` is the `VhostId` of a virtual host.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import product
from typing import NamedTuple

from momlint.base.phrasing import phrase
from momlint.model.facts.backlogs import UNSTATED, Durability, worst
from momlint.model.facts.choices import Choice
from momlint.model.facts.links import LinkSelector
from momlint.model.network.addresses import Address
from momlint.model.network.choices import branch
from momlint.model.network.locations import TOP, At
from momlint.model.network.model import Client, End, Filter, Node, Route
from momlint.model.network.peers import MqttBridge
from momlint.model.network.topics import Covering, Words, literal, words_of
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.rabbitmq.exchanges.routing import QUEUES, Entry, KeyFlow, binding_words, takes
from momlint.readers.products.rabbitmq.exchanges.topics import mqtt_words, passes, topic_filter
from momlint.readers.products.rabbitmq.linking.peers import (
    ResolvedFederation,
    ResolvedShovel,
    TerminusUse,
    VhostId,
    Wiring,
    other_targets,
    other_upstreams,
)
from momlint.readers.products.rabbitmq.linking.queue_uses import QueueUses, upstream_queue
from momlint.readers.products.rabbitmq.linking.traffic import Branch, LinkFeed, RabbitTraffic
from momlint.readers.products.rabbitmq.model import DECLARE_LINKS, RabbitTerminus, rabbit
from momlint.readers.products.rabbitmq.nodes.enabled_plugins import EXCHANGE_FEDERATION
from momlint.readers.products.rabbitmq.objects.declarations import DeclaredExchange, Vhost
from momlint.readers.products.rabbitmq.objects.settings import report_idle
from momlint.readers.products.rabbitmq.reading.durability import federation_durability, queue_durability
from momlint.source.gaps import gap


class Forwarding:
    """Fills in the filters of resolved federation links, shovels and MQTT bridges."""

    def __init__(self, wiring: Wiring) -> None:
        self.wiring = wiring
        self.linker = wiring.linker
        self.traffic = RabbitTraffic(wiring)
        self.labels, self.choices = self.traffic.labels, self.traffic.consumers
        self.pulls = [(pull, self.pull_feeds(pull)) for pull in wiring.pulls]
        self.shovels = [(move, self.shovel_feed(move)) for move in wiring.shovels]
        self.consumers = {
            request: self.feed_from(use.spot, use.end, binds_empty_key=True)
            for request, use in wiring.clients.items()
            if use.consumes
        }
        #: The exchanges and queues that links publish to, each with the location of one such link.
        self.arrivals: dict[VhostId, dict[Entry, tuple[BrokerBuilder, At]]] = {}

    def run(self) -> None:
        """Give the brokers their routes and subscriptions."""
        self.note_bridges()
        self.note_clients()
        self.traffic.gather(
            [(feed, pull.target) for pull, feeds in self.pulls for feed in feeds]
            + [(feed, pull.target) for pull, _, feeds in self._at_other_upstreams() for feed in feeds]
            + [(feed, target) for move, feed in self.shovels for target in self._targets(move)]
        )
        routes = {(pull.broker.id, pull.route.id): self.pull_routes(pull, feeds) for pull, feeds in self.pulls}
        returns: dict[str, list[Route]] = {}
        for move, feed in self.shovels:
            routes[move.broker.id, move.shovel.route.id], return_filters = self.link_shovel(move, feed)
            returns.setdefault(move.broker.id, []).extend(return_filters)
        self.note_queue_uses(routes)
        for broker in self.wiring.brokers:
            broker.routes = [part for route in broker.routes for part in routes.get((broker.id, route.id), ())]
            broker.routes += returns.get(broker.id, ())
        self.linker.mqtt_bridges = [
            bridge if bridge.route.outward else self.inbound_bridge(bridge) for bridge in self.linker.mqtt_bridges
        ]
        for spot, entries in self.arrivals.items():
            self.add_subscriptions(spot, entries)

    def _at_other_upstreams(self) -> Iterator[tuple[ResolvedFederation, Address, list[LinkFeed]]]:
        """Yield each federation link as it would be at a further one of its URIs, with its feeds there."""
        for pull, _ in self.pulls:
            for address, other in other_upstreams(self.wiring, pull).items():
                moved = replace(pull, source=other)
                yield moved, address, self.pull_feeds(moved)

    def alike_upstreams(self) -> set[tuple[str, Address]]:
        """Return the further URIs of federation links that give the same messages and backlog as their first."""
        firsts = {(pull.broker.id, pull.route.id): self._traits(pull, feeds) for pull, feeds in self._with_others()}
        alike: set[tuple[str, Address]] = set()
        different: set[tuple[str, Address]] = set()
        for moved, address, feeds in self._at_other_upstreams():
            is_alike = self._traits(moved, feeds) == firsts.get((moved.broker.id, moved.route.id))
            (alike if is_alike else different).add((moved.broker.id, address))
        return alike - different

    def _with_others(self) -> Iterator[tuple[ResolvedFederation, list[LinkFeed]]]:
        return ((pull, feeds) for pull, feeds in self.pulls if pull.route.remote.any_of)

    def _traits(self, pull: ResolvedFederation, feeds: Sequence[LinkFeed]) -> list[object]:
        """Return what a link gets from its upstream, without the locations in that broker's files."""
        node = rabbit(self.wiring.leaders[pull.source.broker]).node if pull.source.broker else None
        traits: list[object] = [node and node.plugins.offers(EXCHANGE_FEDERATION)]
        for feed in feeds:
            messages, backlog = self.traffic.of(feed), self._backlog_of(pull, feed)
            length = backlog.limits and backlog.limits.max_messages
            size = backlog.limits and backlog.limits.max_bytes
            amounts = [limit and limit.amount for limit in (length, size, backlog.expiry)]
            filters = [entry._replace(binding=None) for entry in messages.passes]
            traits += filters, messages.conditional, backlog.state, backlog.limits is None, amounts
        return traits

    def note_queue_uses(self, routes: Mapping[tuple[str, str], Sequence[Route]]) -> None:
        """Record the queues that each link needs. `routes` holds the routes of a link, by its broker and id."""
        uses = QueueUses(self.traffic, self.arrivals)
        for pull, feeds in self.pulls:
            uses.add_pull(pull, feeds, routes[pull.broker.id, pull.route.id])
        for move, feed in self.shovels:
            uses.add_shovel(move, feed, routes[move.broker.id, move.shovel.route.id])
        uses.add_clients()

    def note_bridges(self) -> None:
        """Record the exchanges that MQTT bridges consume from and publish to."""
        for bridge in self.linker.mqtt_bridges:
            spot = self.wiring.mqtt_vhost(bridge)
            if bridge.route.outward:
                vhost = self.wiring.vhost(spot)
                at = TOP if vhost is None else vhost.at
                self.arrive(self.wiring.leaders[bridge.target.id], at, spot, [("exchange", bridge.prefix, None)])
            else:
                self.traffic.tapped.setdefault(spot, set()).add(bridge.prefix)

    def steps(self) -> list[ForwardingStep]:
        """Return every step by which a message can cross a link."""
        links = [(pull.broker, pull.route, pull.target, feed, True) for pull, feeds in self.pulls for feed in feeds]
        links += [(move.broker, move.shovel.route, move.target, feed, False) for move, feed in self.shovels]
        return [
            ForwardingStep(
                feed.source,
                entry,
                target,
                arrival,
                on_demand=federated and feed.what == "queue",
                owner=broker.id,
                at=route.at,
            )
            for broker, route, target, feed, federated in links
            for entry, arrival in self.traffic.of(feed).steps
        ]

    def pull_feeds(self, pull: ResolvedFederation) -> list[LinkFeed]:
        """Return a feed for each exchange or queue of a federation link."""
        what, keys = pull.federation.what, keys_across_types(self.wiring, pull)
        return [LinkFeed(pull.source, what, remote, keys.get(local), (what, local)) for local, remote in pull.pairs]

    def shovel_feed(self, move: ResolvedShovel) -> LinkFeed:
        """Return a shovel's feed."""
        _, shovel, source, _ = move
        target = shovel.target
        publish_to = None if shovel.republishes else (target.what, target.name.text)
        feed = self.feed_from(source, shovel.source)
        return feed._replace(publish_to=publish_to, key=target.key.text if target.key else None)

    def feed_from(self, spot: VhostId, end: RabbitTerminus, *, binds_empty_key: bool = False) -> LinkFeed:
        """Return the feed of a consumer. Without a binding key, RabbitMQ binds a shovel with a generated name."""
        vhost = self.wiring.known_objects(spot)
        exchange = None if vhost is None else vhost.exchanges.get(end.name.text)
        key = "" if end.key is None else end.key.text
        keys: tuple[Words, ...] | None
        if end.what == "queue":
            keys = None
        elif exchange is None or exchange.assumed:
            keys = (words_of(key or "#"),)  # A binding without a key makes sense only on a fanout exchange.
        elif key or exchange.kind not in ("topic", "direct") or (binds_empty_key and end.key is not None):
            # A topic or direct exchange needs a key to match. Only a client can bind with an explicitly empty key.
            keys = (binding_words(exchange.kind, key),)
        else:
            keys = ()
        return LinkFeed(spot, end.what, end.name.text, keys, None)

    def note_clients(self) -> None:
        """Record the bindings of consuming clients, and the targets of producing ones."""
        traffic = self.traffic
        for feed in self.consumers.values():
            traffic.client_bindings.setdefault(feed.source, {}).setdefault(feed.name, []).extend(feed.keys or ())
        for request, use in self.wiring.clients.items():
            if not use.consumes:
                what, name, constant = entry = _entry_of(use.end)
                self.arrive(self.wiring.leaders[request.broker], use.end.name.at, use.spot, [entry])
                if what == "queue":
                    traffic.fed.add((use.spot, name))
                elif constant is not None:
                    traffic.constants.setdefault(use.spot, set()).add((name, constant))

    def topic_of(self, producer: TerminusUse) -> str:
        """Return the topic of a client's messages. The routing key of a message to a queue is the queue's name."""
        end = producer.end
        words = literal((end.key or end.name).text)
        return topic_filter(self.labels.of(_entry_of(end)), tuple(word or "%" for word in words or ("",)))

    def pull_routes(self, pull: ResolvedFederation, feeds: Sequence[LinkFeed]) -> list[Route]:
        """Return the routes of a federation link.

        Each federated exchange forwards its own copy, but a route forwards only one. If a message can reach several of
        the exchanges, the link therefore has several routes. Each queue with a choice also has its own route.
        """
        route = pull.route._replace(selector=_selector(pull, feeds, self.wiring.vhost(pull.source)))
        copies: list[_Copy] = []
        branches: list[Branch] = []
        for feed in feeds:
            entries, arrivals, filters, *_ = self.traffic.of(feed)
            durability = self._backlog_of(pull, feed)
            if pull.federation.what == "exchange":
                self.arrive(pull.broker, route.at, pull.target, arrivals)
            choice = self.choices.of_pull(pull, feed.name)
            # Only the messages of its own queue count against a limit.
            limits = durability.limits
            is_limited = len(feeds) > 1 and limits is not None and bool(limits.max_messages or limits.max_bytes)
            own_queue = f"{route.id}, {feed.name}" if is_limited and choice is None else None
            alike = (copy for copy in copies if (copy.choice, copy.own_queue) == (choice, own_queue))
            copy = next((copy for copy in alike if entries.isdisjoint(copy.entries)), None)
            if copy is None:
                copy = _Copy(set(), [], choice, own_queue)
                copies.append(copy)
            copy.entries.update(entries)
            copy.filters.extend(entry._replace(durability=durability) for entry in filters)
            link = self.choices.link_name(pull.broker, route)
            for condition, passed in self.traffic.branches(feed, link, route.at):
                branches.append((condition, tuple(entry._replace(durability=durability) for entry in passed)))
        if route.connection is None and (branches or any(copy.choice for copy in copies)):
            route = route._replace(connection=route.id)
        routes = [
            route._replace(
                id=f"{route.id}, copy {number}" if number > 1 else route.id,
                filters=_located(filters, route.at),
                choice=choice,
                connection=own_queue or route.connection,
            )
            for number, (_, filters, choice, own_queue) in enumerate(copies, 1)
        ]
        return routes + [branch(route, number, *part) for number, part in enumerate(branches, 1)]

    def _backlog_of(self, pull: ResolvedFederation, feed: LinkFeed) -> Durability:
        """Return whether messages wait for one feed of a federation link."""
        vhost = self.wiring.vhost(pull.source)
        if feed.what == "queue":
            return queue_durability(vhost, feed.name)
        name = upstream_queue(pull, feed)
        queue = name or f"federation: {feed.name} -> downstream"
        return federation_durability(vhost, pull.federation.upstream, queue, is_name_known=name is not None)

    def durability_of(self, spot: VhostId, end: RabbitTerminus) -> Durability:
        """Return whether messages wait for the consumer of `end`. For an exchange, the consumer's queue is unknown."""
        return queue_durability(self.wiring.vhost(spot), end.name.text) if end.what == "queue" else UNSTATED

    def link_shovel(self, move: ResolvedShovel, feed: LinkFeed) -> tuple[list[Route], list[Route]]:
        """Record a shovel's arrivals. Return the routes that leave its source, and the one that returns, if any.

        A route needs two different ends, so a shovel within one virtual host becomes a node with a route in and out.
        """
        route = self.wiring.route_of(move)
        _, arrivals, filters, *_ = self.traffic.of(feed)
        route = route._replace(filters=_located(filters, route.at))
        route = route._replace(durability=worst(route.durability, self.durability_of(move.source, move.shovel.source)))
        for target in self._targets(move):
            self.arrive(move.broker, route.at, target, self.traffic.used_arrivals(feed, target))
        returns = []
        if move.source == move.target:
            node = End(move.broker.id, f"shovel:{route.id}")
            move.broker.nodes.append(Node(node.key, route.at, part_of=route.local.key))
            return_filters = tuple(Filter(f"{self.labels.of(entry)}.#", "", "", route.at) for entry in arrivals)
            returns.append(route._replace(id=f"{route.id}.out", local=node, filters=return_filters, bridge=route.id))
            route = route._replace(remote=node._replace(addresses=route.remote.addresses))
        link = self.choices.link_name(move.broker, route)
        branches = self.traffic.branches(feed, link, route.at, is_local=move.source == move.target)
        route = route._replace(choice=self.choices.of_shovel(move), connection=route.id if branches else None)
        return [route, *(branch(route, number, *part) for number, part in enumerate(branches, 1))], returns

    def _targets(self, move: ResolvedShovel) -> list[VhostId]:
        return [move.target, *other_targets(self.wiring, move).values()]

    def arrive(self, broker: BrokerBuilder, at: At, target: VhostId, arrivals: Sequence[Entry]) -> None:
        """Record that the link at `at` publishes to these exchanges and queues."""
        known = self.arrivals.setdefault(target, {})
        for entry in arrivals:
            known.setdefault(entry, (broker, at))

    def inbound_bridge(self, bridge: MqttBridge) -> MqttBridge:
        """Return an inbound MQTT bridge with filters for the messages that reach the MQTT exchange."""
        route, spot = bridge.route, self.wiring.mqtt_vhost(bridge)
        entries = self.traffic.entries(spot, "exchange", bridge.prefix)
        # Only messages that are published to an exchange and keep their routing key can be followed.
        followed = [(entry, flows) for entry, flows in entries.items() if entry[0] == "exchange" and entry[2] is None]
        if len(followed) < len(entries):
            message = phrase("replaced-routing-key", prefix=bridge.prefix)
            bridge = bridge._replace(
                gaps=(gap(route.at.span, message, DECLARE_LINKS, file=bridge.owner.file_of(route.at)),)
            )
        if any(flow.condition for _, flows in followed for flow in flows):
            message = phrase("bridged-dead-letters", prefix=bridge.prefix)
            dead_letter_gap = gap(route.at.span, message, DECLARE_LINKS, file=bridge.owner.file_of(route.at))
            bridge = bridge._replace(gaps=(*bridge.gaps, dead_letter_gap))
        filters = self._bridge_filters(route, spot, followed)
        return bridge._replace(route=route._replace(filters=tuple(filters), syntax="amqp"))

    def _bridge_filters(
        self, route: Route, spot: VhostId, entries: Sequence[tuple[Entry, list[KeyFlow]]]
    ) -> list[Filter]:
        """Translate the MQTT filters of a bridge to the topics of each entry that reaches the MQTT exchange."""
        filters = []
        for bridge_filter in route.filters:
            strip, add = bridge_filter.strip.replace("/", "."), bridge_filter.add.replace("/", ".")
            bare_prefix = bridge_filter.strip.rstrip("/")
            patterns = [(mqtt_words(bridge_filter.pattern), strip)]
            if bridge_filter.strip and bridge_filter.pattern == f"{bare_prefix}/#":
                # `prefix/#` also matches the bare prefix, from which the bridge strips nothing.
                patterns.insert(0, (mqtt_words(bare_prefix), ""))
            for (pattern, stripped), (entry, flows) in product(patterns, entries):
                label = self.labels.of(entry)
                narrowed = [(flow, label) for flow in self.traffic.narrowed(spot, flows, pattern)]
                for passed in passes(label, narrowed, bridge_filter.at):
                    if passed.denied:
                        filters.append(passed)
                    elif bridge_filter.to:
                        filters.append(
                            bridge_filter._replace(pattern=passed.pattern, to_syntax=bridge_filter.to_syntax or "mqtt")
                        )
                    else:
                        filters.append(
                            bridge_filter._replace(pattern=passed.pattern, strip=f"{label}.{stripped}", add=add)
                        )
        return filters

    def add_subscriptions(self, spot: VhostId, entries: dict[Entry, tuple[BrokerBuilder, At]]) -> None:
        """Add a subscription for each key pattern that routes incoming messages to a queue.

        If an exchange has no bound queue, clients are assumed to bind one at run time, for all keys.
        """
        routing = self.traffic.routing(spot)
        if routing is None or spot.broker is None:
            return
        broker = self.wiring.leaders[spot.broker]
        key = rabbit(broker).keys[spot.vhost]
        to_queues = routing.flows(QUEUES)
        for entry in sorted(entries, key=lambda entry: tuple(map(str, entry))):
            owner, link_at = entries[entry]
            at = link_at if owner is broker else routing.vhost.at
            kind, name, constant = entry
            label = self.labels.of(entry)
            flows = to_queues.get((kind, name), []) if kind == "exchange" else []
            if constant is not None and flows:
                if not any(takes(flow, constant) for flow in flows):
                    continue
                flows = []
            covering = Covering()
            for flow in flows:
                if covering.add(flow.pattern):
                    broker.clients.append(Client(key, topic_filter(label, flow.pattern), flow.at or at))
            if not flows:
                exchange = routing.vhost.exchanges.get(name) if kind == "exchange" else None
                location = exchange.at if exchange is not None and exchange.declared else routing.vhost.at
                broker.clients.append(Client(key, f"{label}.#", location))


class ForwardingStep(NamedTuple):
    """A message's move from one publishing target to another, over the link at `at` in the broker `owner`."""

    source: VhostId
    entry: Entry
    target: VhostId
    arrival: Entry
    on_demand: bool
    owner: str
    at: At


class _Copy(NamedTuple):
    """The content of one route of a federation link. No two of its feeds get messages from the same entry."""

    entries: set[Entry]
    filters: list[Filter]
    choice: Choice | None
    #: The name of a separate connection, if its one feed has a queue with a limited length.
    own_queue: str | None


def _selector(pull: ResolvedFederation, feeds: Sequence[LinkFeed], upstream: Vhost | None) -> LinkSelector | None:
    """Return the policy that selects what a link federates, so that a finding about a missing topic can blame it.

    Return None if something else may omit topics: a renaming upstream, mixed exchange types or permissions.
    """
    federation, policy = pull.federation, pull.federation.policy
    is_narrowed = any(feed.keys is not None for feed in feeds) or not {*federation.pairs} <= {*pull.pairs}
    if policy is None or federation.renamed or is_narrowed:
        return None
    what = federation.what
    if what == "queue" and upstream and upstream.queues.keys() <= {remote for _, remote in pull.pairs}:
        return None  # The policy selects every queue, so a binding at the upstream omits the topic.
    advice = (
        f"declare the {what} here and make the pattern match its name, or add a federation policy for it; "
        "only the matching policy with the highest priority applies"
    )
    location = pull.broker.file_of(policy.pattern_at), policy.pattern_at.span
    return LinkSelector(f"the federation policy `{policy.name}` does not select this {what}", advice, location)


def _entry_of(end: RabbitTerminus) -> Entry:
    """Return a producer's publishing target. A topic has no empty words, so such a key becomes part of the prefix."""
    is_constant = end.key is not None and "" in end.key.text.split(".")
    return end.what, end.name.text, end.key.text if end.key and is_constant else None


def _located(filters: Sequence[Filter], at: At) -> tuple[Filter, ...]:
    return tuple(entry._replace(at=at) for entry in filters)


def _binding_keys(wiring: Wiring, first: ResolvedFederation, exchange: str) -> set[str]:
    """Return the binding keys with which a federation link binds to its upstream exchange.

    These are the local exchange's binding keys, and those that downstream links propagate. The k-th link downstream
    propagates its keys if its `max-hops` exceeds k and it does not lead back to either end of `first`.
    """
    binding_keys: set[str] = set()
    waiting, seen = [(first.target, exchange, 1)], {(first.target, exchange)}
    for vhost_id, name, depth in waiting:
        vhost = wiring.vhost(vhost_id)
        if vhost is not None:
            binding_keys.update(binding.key.text for binding in vhost.bindings if binding.source.text == name)
        for spot, end, consumes in wiring.uses():
            if consumes and (spot, end.what, end.name.text) == (vhost_id, "exchange", name):
                binding_keys.add("" if end.key is None else end.key.text)
        for pull in wiring.pulls:
            far_enough = pull.federation.what == "exchange" and pull.federation.upstream.hops > depth
            if pull.source != vhost_id or not far_enough or pull.target in (first.source, first.target):
                continue
            for local, remote in pull.pairs:
                if remote == name and (pull.target, local) not in seen:
                    seen.add((pull.target, local))
                    waiting.append((pull.target, local, depth + 1))
    return binding_keys


def keys_across_types(wiring: Wiring, pull: ResolvedFederation) -> dict[str, tuple[Words, ...] | None]:
    """Return the key patterns that cross to each local exchange whose upstream has another type. None means all keys.

    The upstream exchange interprets the local binding keys according to its own type.
    """
    downstream, upstream = wiring.vhost(pull.target), wiring.vhost(pull.source)
    if pull.federation.what == "queue" or downstream is None or upstream is None:
        return {}
    patterns = {}
    for local, remote in pull.pairs:
        local_exchange, upstream_exchange = downstream.exchanges.get(local), upstream.exchanges.get(remote)
        # The types can be compared only if both are known.
        if not local_exchange or not upstream_exchange or local_exchange.assumed or upstream_exchange.assumed:
            continue
        if local_exchange.kind != upstream_exchange.kind and upstream_exchange.kind in ("topic", "direct"):
            patterns[local] = _patterns(wiring, pull, local_exchange, upstream_exchange)
    return patterns


def _patterns(
    wiring: Wiring, pull: ResolvedFederation, local_exchange: DeclaredExchange, upstream_exchange: DeclaredExchange
) -> tuple[Words, ...] | None:
    """Return the key patterns that cross between two exchanges, or None for all keys. Report it if none can cross."""
    local, remote = local_exchange.name, upstream_exchange.name
    binding_keys = _binding_keys(wiring, pull, local)
    types = phrase(
        "exchange-types", remote=remote, kind=upstream_exchange.kind, local=local, other_kind=local_exchange.kind
    )
    if not binding_keys:
        pull.broker.incomplete(
            pull.route.at, phrase("all-keys-assumed", types=types, local=local), "add the bindings to the definitions"
        )
        return None
    if not rabbit(pull.broker).definitions.partial and all(
        _takes_nothing(upstream_exchange.kind, key) for key in binding_keys
    ):
        shown = ", ".join(f"`{key}`" for key in sorted(binding_keys)[:3])
        catch_all = "#" if upstream_exchange.kind == "topic" else "<key>"
        message = phrase("no-key-crosses", types=types, remote=remote, keys=shown)
        help_ = f"also bind `{local}` with `{catch_all}`, or federate exchanges of the same type"
        report_idle(pull.broker, pull.route.at, message, help_, "nothing crosses", key=min(binding_keys))
    return tuple(binding_words(upstream_exchange.kind, key) for key in sorted(binding_keys))


def _takes_nothing(kind: str, key: str) -> bool:
    """Return whether a binding key is useless: it is empty, or it has wildcards on a direct exchange."""
    return not key or (kind == "direct" and not {"*", "#"}.isdisjoint(key.split(".")))
