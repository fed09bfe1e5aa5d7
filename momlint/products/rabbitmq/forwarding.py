"""Computes the topics that cross each RabbitMQ link, and the subscriptions that queue bindings imply."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

from momlint.network.locations import TOP, At
from momlint.network.model import Client, Filter, Node
from momlint.network.peers import MqttBridge
from momlint.products.amqp_keys import Words, covered, normal, quoted, words_of
from momlint.products.builder import BrokerBuilder
from momlint.products.rabbitmq.mixed_types import crossing
from momlint.products.rabbitmq.model import DECLARE_LINKS, ShovelLink, rabbit
from momlint.products.rabbitmq.peers import Peers, Pull, VhostId
from momlint.products.rabbitmq.routing import QUEUES, Entry, binding_words, takes
from momlint.products.rabbitmq.topics import passes, topic_filter
from momlint.products.rabbitmq.traffic import Route, Traffic


class Step(NamedTuple):
    """A message's move from one publishing target to another, over the link at `at` in the broker `owner`."""

    source: VhostId
    entry: Entry
    target: VhostId
    arrival: Entry
    on_demand: bool
    owner: str
    at: At


class Forwarding:
    """Fills in the filters of resolved federation links, shovels and MQTT bridges."""

    def __init__(self, peers: Peers, bridges: Sequence[MqttBridge]) -> None:
        self.peers = peers
        self.bridges = bridges
        self.traffic = Traffic(peers)
        self.labels = self.traffic.labels
        self.pulls = [(pull, self.pull_routes(pull)) for pull in self.peers.pulls]
        self.shovels = [(one, self.shovel_route(one[1], one[2])) for one in self.peers.shovels]
        #: The exchanges and queues that links publish to, each with the location of one such link.
        self.arrivals: dict[VhostId, dict[Entry, tuple[BrokerBuilder, At]]] = {}

    def run(self) -> None:
        """Set the filters of every link, add the subscriptions, and report approximations."""
        self.note_bridges()
        self.traffic.gather(
            [(route, pull.target) for pull, routes in self.pulls for route in routes]
            + [(route, target) for (_, _, _, target), route in self.shovels]
        )
        for pull, routes in self.pulls:
            self.fill_pull(pull, routes)
        for (native, shovel, _, target), route in self.shovels:
            self.fill_shovel(native, shovel, route, target)
        for bridge in self.bridges:
            if not bridge.link.outward:
                self.fill_bridge(bridge)
        for spot, entries in self.arrivals.items():
            self.add_subscriptions(spot, entries)
        self.traffic.report_approximations()

    def note_bridges(self) -> None:
        """Record the exchanges that MQTT bridges consume from and publish to."""
        for bridge in self.bridges:
            if not bridge.link.outward:
                self.traffic.tapped.setdefault(self.peers.mqtt_vhost(bridge), set()).add(bridge.prefix)
            else:
                entry = ("exchange", bridge.prefix, None)
                vhost = self.peers.vhost(self.peers.mqtt_vhost(bridge))
                at = TOP if vhost is None else vhost.at
                self.arrivals.setdefault(self.peers.mqtt_vhost(bridge), {}).setdefault(entry, (bridge.target, at))

    def steps(self) -> list[Step]:
        """Return every way in which a message can cross a link."""
        links = [(one.native, one.one.link, one.target, route, True) for one, some in self.pulls for route in some]
        links += [(native, one.link, target, route, False) for (native, one, _, target), route in self.shovels]
        return [
            Step(route.source, entry, target, arrival, federated and route.what == "queue", native.id, link.at)
            for native, link, target, route, federated in links
            for entry, arrival in self.traffic.of(route).steps
        ]

    def pull_routes(self, pull: Pull) -> list[Route]:
        """Return a route for each exchange or queue of a federation link."""
        what, keys = pull.one.what, crossing(self.peers, pull)
        return [Route(pull.source, what, remote, keys.get(local), (what, local)) for local, remote in pull.one.pairs]

    def shovel_route(self, shovel: ShovelLink, source: VhostId) -> Route:
        """Return a shovel's route. Without a binding key, RabbitMQ binds the shovel with a generated name."""
        end, target, vhost = shovel.source, shovel.target, self.peers.known_objects(source)
        exchange = None if vhost is None else vhost.exchanges.get(end.name.text)
        key = "" if end.key is None else end.key.text
        keys: tuple[Words, ...] | None
        if end.what == "queue":
            keys = None
        elif exchange is None or exchange.assumed:
            keys = (words_of(key or "#"),)  # A binding without a key makes sense only on a fanout exchange.
        else:
            keys = (binding_words(exchange.kind, key),) if key or exchange.kind not in ("topic", "direct") else ()
        publish_to = None if shovel.republishes else (target.what, target.name.text)
        return Route(source, end.what, end.name.text, keys, publish_to, target.key.text if target.key else None)

    def fill_pull(self, pull: Pull, routes: Sequence[Route]) -> None:
        """Set the filters of a federation link.

        Each federated exchange forwards its own copy, but a link forwards only one. If a message can reach several of
        the exchanges, the link is therefore split into several.
        """
        links = [pull.one.link]
        taken: list[set[Entry]] = [set()]
        messages = [self.traffic.of(route) for route in routes]
        if pull.one.what == "exchange":
            self.arrive(pull.native, links[0].at, pull.target, [entry for one in messages for entry in one.arrivals])
        for entries, _, filters, _ in messages:
            number = 0
            while number < len(links) and not entries.isdisjoint(taken[number]):
                number += 1
            if number == len(links):
                links.append(replace(links[0], id=f"{links[0].id}, copy {number + 1}", passes=[]))
                taken.append(set())
            taken[number].update(entries)
            links[number].passes += filters
        for link in links:
            link.passes = _located(link.passes, link.at)
        place = next(n for n, one in enumerate(pull.native.links) if one is links[0])
        pull.native.links[place + 1 : place + 1] = links[1:]

    def fill_shovel(self, native: BrokerBuilder, shovel: ShovelLink, route: Route, target: VhostId) -> None:
        """Set the filters of a shovel's link.

        A link needs two different ends, so a shovel within one virtual host becomes a node with a link in and out.
        """
        link = shovel.link
        _, arrivals, filters, _ = self.traffic.of(route)
        link.passes = _located(filters, link.at)
        self.arrive(native, link.at, target, arrivals)
        if route.source == target:
            node = (native.id, f"shovel:{link.id}")
            native.brokers.append(Node(node[1], link.at))
            back = [Filter(f"{self.labels.of(one)}.#", "", "", link.at) for one in arrivals]
            native.links.append(replace(link, id=f"{link.id}.out", near=node, passes=back))
            link.other = node

    def arrive(self, native: BrokerBuilder, at: At, target: VhostId, arrivals: Sequence[Entry]) -> None:
        """Record that the link at `at` publishes to these exchanges and queues."""
        known = self.arrivals.setdefault(target, {})
        for entry in arrivals:
            known.setdefault(entry, (native, at))

    def fill_bridge(self, bridge: MqttBridge) -> None:
        """Set the filters of an inbound MQTT bridge, which receives the messages that reach the MQTT exchange."""
        link = bridge.link
        spot = self.peers.mqtt_vhost(bridge)
        entries = self.traffic.entries(spot, "exchange", bridge.prefix)
        followed = [(entry, flows) for entry, flows in entries.items() if entry[0] == "exchange" and entry[2] is None]
        if len(followed) < len(entries):
            bridge.native.incomplete(
                link.at,
                f"momlint does not check messages that reach `{bridge.prefix}` with a replaced routing key",
                DECLARE_LINKS,
            )
        given, link.passes, link.syntax = link.passes, [], "amqp"
        for one in given:
            strip, add = one.strip.replace("/", "."), one.add.replace("/", ".")
            bare = one.strip.rstrip("/")
            patterns = [(_words_of_mqtt(one.filter), strip)]
            if one.strip and one.filter == f"{bare}/#":
                # `prefix/#` also matches the bare prefix, from which the bridge strips nothing.
                patterns.insert(0, (_words_of_mqtt(bare), ""))
            for pattern, cut in patterns:
                for entry, flows in followed:
                    label = self.labels.of(entry)
                    for passed in passes(
                        label, [(flow, label) for flow in self.traffic.narrowed(spot, flows, pattern)], one.at
                    ):
                        kept = passed if passed.denied else passed._replace(strip=f"{label}.{cut}", add=add)
                        link.passes.append(kept._replace(denied=passed.denied or one.denied))

    def add_subscriptions(self, spot: VhostId, entries: dict[Entry, tuple[BrokerBuilder, At]]) -> None:
        """Add a subscription for each key pattern that routes incoming messages to a queue.

        If an exchange has no bound queue, clients are assumed to bind one at run time, for all keys.
        """
        routing = self.traffic.routing(spot)
        if routing is None or spot.file is None:
            return
        native = self.peers.by_file[spot.file]
        key = rabbit(native).keys[spot.vhost]
        to_queues = routing.flows(QUEUES)
        for entry in sorted(entries, key=lambda one: tuple(map(str, one))):
            owner, link_at = entries[entry]
            at = link_at if owner is native else routing.vhost.at
            kind, name, constant = entry
            label = self.labels.of(entry)
            flows = to_queues.get((kind, name), []) if kind == "exchange" else []
            if constant is not None and flows:
                if not any(takes(flow, constant) for flow in flows):
                    continue
                flows = []
            done: list[Words] = []
            for flow in flows:
                if not covered(flow.pattern, done):
                    done.append(flow.pattern)
                    native.subscriptions.append(Client(key, topic_filter(label, flow.pattern), flow.at or at))
            if not flows:
                exchange = routing.vhost.exchanges.get(name) if kind == "exchange" else None
                where = exchange.at if exchange is not None and exchange.declared else routing.vhost.at
                native.subscriptions.append(Client(key, f"{label}.#", where))


def _words_of_mqtt(filter_: str) -> Words:
    """Convert an MQTT filter to the binding key that the MQTT plugin uses. It matches at least one word."""
    if filter_ == "#":
        return ("*", "#")
    words = filter_.split("/")
    rest = words[-1] == "#"
    named = words[:-1] if rest else words
    found = ["*" if word == "+" else quoted(word) for word in named]
    return normal([*found, "#"] if rest else found)


def _located(filters: Sequence[Filter], at: At) -> list[Filter]:
    return [Filter(filter_, strip, add, at, denied) for filter_, strip, add, _, denied in filters]
