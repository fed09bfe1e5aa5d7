"""Computes which messages each RabbitMQ link takes from its source, and where it publishes them.

`forwarding` turns the result into routes. Terms:

- A feed is the exchange or queue that a link consumes.
- An entry is an exchange or queue to which a message is published at the source.
- An arrival, or target, is the entry to which the link publishes it.
- A flow is a set of routing keys.
- A branch holds the dead letters that a link gets only under a condition.
- A `spot` is the `VhostId` of a virtual host.
- A `pull` is a federation link, and a `move` is a shovel.

`Consumers` finds the links that compete for a queue, and the queues that dead-letter only some messages. A `Choice`
marks routes that share the messages of one queue, so that each message takes only one of them. A queue that nothing
consumes dead-letters every message if it has a TTL or a length limit of 0. Any other queue with a dead-letter exchange
may dead-letter a message, but need not.

A queue without limits that a link consumes dead-letters nothing, because a link rejects no message. This assumes that
publishers set no expiry. A shovel that returns rejected messages to their queue in one virtual host is not followed.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Container, Iterator, Sequence
from typing import NamedTuple, TypeAlias

from momlint.base.phrasing import phrase
from momlint.model.facts.choices import Choice, ChoiceCause
from momlint.model.network.broker import BrokerView
from momlint.model.network.choices import queue_consumer, queue_group
from momlint.model.network.locations import TOP, At
from momlint.model.network.model import Filter, Route
from momlint.model.network.topics import EVERYTHING, Words, covered, literal, words_of
from momlint.readers.products.rabbitmq.exchanges.routing import DeadLetterCondition, Entry, KeyFlow, VhostRouting
from momlint.readers.products.rabbitmq.exchanges.topics import Labels, passes, short_passes, topic_filter
from momlint.readers.products.rabbitmq.linking.peers import ResolvedFederation, ResolvedShovel, VhostId, Wiring
from momlint.readers.products.rabbitmq.model import rabbit
from momlint.readers.products.rabbitmq.objects.declarations import DeclaredBinding

#: Filters for dead letters that pass only under a choice, which has a cause for each filter.
Branch: TypeAlias = tuple[Choice, tuple[Filter, ...]]

_BIND = "if every message must arrive, also bind the destination's queue to the exchange that `{queue}` is bound to"
_KEEP = (
    "let `{queue}` last: remove its argument `x-expires`, and `expires` from any policy that applies to it; "
    "an existing queue keeps its arguments, so drain and recreate it"
)


class RabbitTraffic:
    """The routing graphs of all virtual hosts, and the messages on the feeds between them."""

    def __init__(self, wiring: Wiring) -> None:
        self.wiring = wiring
        #: The sources that one message can reach twice, with different routing keys or exchanges.
        self.forked: dict[VhostId, str] = {}
        #: The exchanges whose bindings were assumed to match every message.
        self.approximated: set[tuple[VhostId, str]] = set()
        self.labels = _labels(wiring)
        self._required_topics = frozenset(wiring.linker.peers.manifest.topics)
        self._fixed_topics = wiring.linker.peers.manifest.fixed_topics
        self._inner: dict[VhostId, set[tuple[str, str]]] = {}
        #: The bindings of each virtual host, by their destination.
        self._bindings: dict[VhostId, dict[str, list[DeclaredBinding]]] = {}
        self.consumers = Consumers(wiring)
        self.routings: dict[VhostId, VhostRouting] = {}
        #: The exchanges that links consume from.
        self.tapped: dict[VhostId, set[str]] = {}
        #: The key patterns with which clients bind to each exchange.
        self.client_bindings: dict[VhostId, dict[str, list[Words]]] = {}
        #: The (exchange, routing key) pairs to which links publish with a fixed key.
        self.constants: dict[VhostId, set[tuple[str, str]]] = {}
        #: The queues that links and declared producers publish to. The routing key is then the queue's name.
        self.fed = {(spots[name], queue.name) for queue, spots in wiring.declared_queues() for name in queue.producers}
        self._messages: dict[LinkFeed, Messages] = {}

    def gather(self, feeds: Sequence[tuple[LinkFeed, VhostId]]) -> None:
        """Record what the feeds consume from, and the fixed routing keys that reach each virtual host."""
        for feed, target in feeds:
            if feed.what == "exchange":
                self.tapped.setdefault(feed.source, set()).add(feed.name)
            if feed.publish_to and feed.publish_to[0] == "queue":
                self.fed.add((target, feed.publish_to[1]))
        # A fixed key that reaches a virtual host changes the feeds that leave it, so repeat until no key is new.
        changed = {feed.source for feed, _ in feeds}
        while changed:
            self._messages = {feed: messages for feed, messages in self._messages.items() if feed.source not in changed}
            waiting, changed = [pair for pair in feeds if pair[0].source in changed], set()
            for feed, target in waiting:
                for _, name, key in self.of(feed).arrivals:
                    if key is not None and (name, key) not in self.constants.setdefault(target, set()):
                        self.constants[target].add((name, key))
                        changed.add(target)

    def of(self, feed: LinkFeed) -> Messages:
        """Return the messages that take a feed. Links from one upstream share the result."""
        if feed not in self._messages:
            entries: set[Entry] = set()
            steps: list[tuple[Entry, Entry]] = []
            filters: list[Filter] = []
            conditional: list[tuple[Entry, KeyFlow, Entry]] = []
            for entry, flows in self.entries(feed.source, feed.what, feed.name).items():
                if any(flow.condition is None for flow in flows):
                    entries.add(entry)
                taken = [(flow, self.arrival(feed, entry, flow)) for flow in self._taken(feed, flows)]
                targets = [(flow, target) for flow, target in taken if flow.condition is None]
                conditional += ((entry, flow, target) for flow, target in _further(taken, targets))
                if len(targets) > 1 and self._forks(feed.source, targets):
                    self.forked.setdefault(feed.source, feed.name)
                own_filters, reached = self._passes(entry, targets)
                steps += [(entry, target) for target in reached]
                if self._is_inner(feed.source, entry):
                    own_filters = [passed._replace(is_inner=True) for passed in own_filters]
                filters += self._with_bindings(feed, entry, own_filters)
            arrivals = tuple(dict.fromkeys([target for _, target in steps] + [target for _, _, target in conditional]))
            self._messages[feed] = Messages(frozenset(entries), arrivals, filters, steps, conditional)
        return self._messages[feed]

    def _passes(self, entry: Entry, targets: Sequence[tuple[KeyFlow, Entry]]) -> tuple[list[Filter], list[Entry]]:
        """Return the filters for the flows of one entry, and the targets under whose labels the messages arrive.

        A design writes a fixed routing key as ``to``. Its messages then have the topic of that key, and no label of
        their own.
        """
        label, reached = self.labels.of(entry), [target for _, target in targets]
        if len({*reached}) == 1 and reached[0] != entry:
            kind, name, key = reached[0]
            ordinary = kind, name, None
            topic = self.labels.of(ordinary) if key is None else topic_filter(self.labels.of(ordinary), literal(key))
            if (kind == "queue" or key is not None) and topic in self._fixed_topics:
                unchanged = passes(label, [(flow, label) for flow, _ in targets], TOP)
                return [passed if passed.denied else passed._replace(to=topic) for passed in unchanged], [ordinary]
        renamed = [(flow, self.labels.of(target)) for flow, target in targets]
        return [*passes(label, renamed, TOP), *short_passes(label, renamed, self._required_topics, TOP)], reached

    def _with_bindings(self, feed: LinkFeed, entry: Entry, filters: list[Filter]) -> list[Filter]:
        """Add the location of its binding to each filter of an entry, for the comparison with a design."""
        spot, vhost = feed.source, self.wiring.vhost(feed.source)
        if spot.broker is None or vhost is None or not self.wiring.linker.manifest.reads_bound_queues:
            return filters
        if spot not in self._bindings:
            self._bindings[spot] = defaultdict(list)
            for binding in vhost.bindings:
                self._bindings[spot][binding.destination.text].append(binding)
        broker, label = self.wiring.leaders[spot.broker], self.labels.of(entry)
        locations = {
            topic_filter(label, words_of(binding.key.text)): (broker.file_of(binding.at), binding.at.span)
            for binding in self._bindings[spot][feed.name]
            if binding.source.text == entry[1]
        }
        return [passed._replace(binding=locations.get(passed.pattern)) for passed in filters]

    def _is_inner(self, spot: VhostId, entry: Entry) -> bool:
        """Return whether an exchange or queue is a step on the way of the messages of another exchange."""
        vhost = self.wiring.vhost(spot)
        if vhost is None:
            return False
        if spot not in self._inner:
            inner = self._inner[spot] = set()
            for binding in vhost.bindings:
                inner.add(("exchange" if binding.to_exchange else "queue", binding.destination.text))
            for exchange in vhost.exchanges.values():
                if exchange.alternate is not None:
                    inner.add(("exchange", exchange.alternate.text))
        return entry[:2] in self._inner[spot]

    def used_arrivals(self, feed: LinkFeed, target: VhostId) -> list[Entry]:
        """Return the arrivals of a feed, without the namesakes of the source's inner parts that the target lacks."""
        arrivals, vhost = self.of(feed).arrivals, self.wiring.vhost(target)
        if feed.publish_to is not None or vhost is None:
            return [*arrivals]
        declared: dict[str, Container[str]] = {"queue": vhost.queues, "exchange": vhost.exchanges}
        return [entry for entry in arrivals if entry[1] in declared[entry[0]] or not self._is_inner(feed.source, entry)]

    def branches(self, feed: LinkFeed, link: str, at: At, *, is_local: bool = False) -> list[Branch]:
        """Return the dead letters that a link may forward. A branch has one target, because a filter has one.

        `is_local` is true if the link publishes to the virtual host that it consumes from.
        """
        flows_by_branch: dict[tuple[Choice, Entry], dict[Entry, list[KeyFlow]]] = {}
        for entry, flow, target in self.of(feed).conditional:
            if is_local and self._is_retry(feed.source, flow, target):
                continue
            flows_by_branch.setdefault((self._choice(feed, flow, link), target), {}).setdefault(entry, []).append(flow)
        return [
            self._branch(feed.source, choice, flows, target, at) for (choice, target), flows in flows_by_branch.items()
        ]

    def selected(self, feed: LinkFeed, link: str, at: At) -> tuple[tuple[Filter, ...], tuple[Branch, ...]]:
        """Return the filters that select the messages of a feed without renaming them, and those for its branches."""
        filters: list[Filter] = []
        flows_by_choice: dict[Choice, dict[Entry, list[KeyFlow]]] = {}
        for entry, flows in self.entries(feed.source, feed.what, feed.name).items():
            label = self.labels.of(entry)
            taken = [(flow, entry) for flow in self._taken(feed, flows)]
            certain = [(flow, entry) for flow, _ in taken if flow.condition is None]
            filters += passes(label, [(flow, label) for flow, _ in certain], at)
            for flow, _ in _further(taken, certain):
                flows_by_choice.setdefault(self._choice(feed, flow, link), {}).setdefault(entry, []).append(flow)
        branches = (self._branch(feed.source, choice, flows, None, at) for choice, flows in flows_by_choice.items())
        return tuple(filters), tuple(branches)

    def _is_retry(self, spot: VhostId, flow: KeyFlow, target: Entry) -> bool:
        """Return whether rejected messages return to their queue. That is no loop, because the consumer ends it."""
        routing = self.routing(spot)
        assert routing is not None
        assert flow.condition is not None
        queue = routing.vhost.queues[flow.condition.queue]
        return not queue.expires and target in routing.entries(("queue", queue.name), self.constants.get(spot, ()))

    def _choice(self, feed: LinkFeed, flow: KeyFlow, link: str) -> Choice:
        assert flow.condition is not None
        sink = feed.name if feed.what == "queue" else None
        return self.consumers.of_dead_letters(feed.source, flow.condition, sink, link)

    def _branch(
        self, spot: VhostId, choice: Choice, flows: dict[Entry, list[KeyFlow]], target: Entry | None, at: At
    ) -> Branch:
        """Write the conditional flows from some entries as filters. Without a `target`, they keep their names."""
        filters, causes = [], []
        for entry, entry_flows in flows.items():
            label, renamed = self.labels.of(entry), self.labels.of(target or entry)
            queues = {
                next(passes(label, [(KeyFlow(flow.pattern), renamed)], at)): flow.condition.queue
                for flow in reversed(entry_flows)
                if flow.condition is not None
            }
            for passed in passes(label, [(flow, renamed) for flow in entry_flows], at):
                filters.append(passed)
                causes.append(self.consumers.cause(spot, queues.get(passed) or next(iter(queues.values()))))
        return choice._replace(causes=tuple(causes)), tuple(filters)

    def _taken(self, feed: LinkFeed, flows: list[KeyFlow]) -> list[KeyFlow]:
        """Return the part of `flows` that matches the binding keys of a feed."""
        if feed.keys is None:
            return flows
        return [flow for words in feed.keys for flow in self.narrowed(feed.source, flows, words)]

    def _forks(self, spot: VhostId, targets: Sequence[tuple[KeyFlow, Entry]]) -> bool:
        """Return whether dead-lettering gives one message two targets. A link's filters can express only one."""
        for flow, target in targets:
            if flow.exchange is None:
                continue
            for other, other_target in targets:
                if target == other_target:
                    continue
                is_same_target = (
                    target[:2] == other_target[:2] and other.key is None and other.pattern == literal(target[2] or "")
                )
                if not is_same_target and self.narrowed(spot, [KeyFlow(flow.pattern)], other.pattern):
                    return True
        return False

    def arrival(self, feed: LinkFeed, entry: Entry, flow: KeyFlow) -> Entry:
        """Return the target that a feed publishes a message to, given where it entered the source."""
        kind, name, _ = entry
        key = flow.key if feed.key is None else feed.key
        if key is None and kind == "queue" and (feed.source, name) in self.fed:
            key = name
        if feed.publish_to is not None:
            kind, name = feed.publish_to
        elif flow.exchange:
            kind, name = "exchange", flow.exchange
        elif flow.exchange is not None or kind == "queue":
            kind, name = "queue", key or name  # The default exchange routes by queue name.
        return kind, name, key if kind == "exchange" else None

    def routing(self, spot: VhostId) -> VhostRouting | None:
        """Return the routing graph of a virtual host, or None if nothing is known about it."""
        if spot not in self.routings and (vhost := self.wiring.known_objects(spot)):
            tapped, bindings = self.tapped.get(spot, ()), self.client_bindings.get(spot, {})
            self.routings[spot] = VhostRouting(vhost, tapped, bindings, conditions=self.consumers.conditions(spot))
        return self.routings.get(spot)

    def entries(self, spot: VhostId, what: str, name: str) -> dict[Entry, list[KeyFlow]]:
        """Return the publishing targets and routing keys from which messages reach an exchange or queue."""
        routing = self.routing(spot)
        if routing is None:
            return {(what, name, None): [KeyFlow(EVERYTHING)]}
        entries = routing.entries((what, name), self.constants.get(spot, ()))
        for kind, source, _ in entries:
            exchange = routing.vhost.exchanges.get(source) if kind == "exchange" else None
            if exchange and not exchange.routes_by_key and routing.bound(source):
                self.approximated.add((spot, source))
        return entries

    def narrowed(self, spot: VhostId, flows: list[KeyFlow], pattern: Words) -> list[KeyFlow]:
        """Restrict sets of routing keys to those that match a binding pattern."""
        routing = self.routing(spot)
        if routing is None:
            return [KeyFlow(pattern)]
        return [flow for wider_flow in flows for flow in routing.narrowed(wider_flow, pattern)]

    def report_approximations(self) -> None:
        """Report the exchanges and size limits that make the result inexact."""
        for spot, routing in self.routings.items():
            broker = self.wiring.external[spot][0] if spot.broker is None else self.wiring.leaders[spot.broker]
            if spot in self.forked:
                message = phrase("dead-letter-copies", name=self.forked[spot])
                broker.incomplete(routing.vhost.at, message, "make sure that the dead-lettered copy cannot loop")
            if routing.cut:
                message = phrase("too-many-key-patterns", vhost=spot.vhost)
                broker.incomplete(routing.vhost.at, message, "check an export that omits per-client bindings")
            for name, exchange in routing.vhost.exchanges.items():
                if (spot, name) in self.approximated:
                    message = phrase("bindings-assumed", kind=exchange.kind, name=name)
                    broker.incomplete(exchange.at, message, "check the exchange's binding arguments yourself")


class LinkFeed(NamedTuple):
    """One stream of messages over a link, from the exchange or queue `name` to a publishing target.

    `keys` are the patterns that the link binds with, or None for all keys. Without `publish_to`, each message goes to
    the exchange that it came from. `key` replaces the routing key unless it is None.
    """

    source: VhostId
    what: str
    name: str
    keys: tuple[Words, ...] | None
    publish_to: tuple[str, str] | None
    key: str | None = None


class Messages(NamedTuple):
    """The messages of a feed: where they are published, where they arrive, and their filters without locations."""

    entries: frozenset[Entry]
    arrivals: tuple[Entry, ...]
    passes: list[Filter]
    #: Each entry with the target at which its messages arrive.
    steps: list[tuple[Entry, Entry]]
    #: The flows that have a condition, each with its entry and target. Of the other fields, only `arrivals` has them.
    conditional: list[tuple[Entry, KeyFlow, Entry]]


def _further(
    flows: Sequence[tuple[KeyFlow, Entry]], certain: Sequence[tuple[KeyFlow, Entry]]
) -> list[tuple[KeyFlow, Entry]]:
    """Return the conditional flows that bring a key to their target that no `certain` flow brings."""
    further = []
    for flow, target in flows:
        if flow.condition is None:
            continue
        delivered = [
            other.pattern for other, other_target in certain if other_target == target and other.without <= flow.without
        ]
        if not covered(flow.pattern, delivered):
            further.append((flow, target))
    return further


def _labels(wiring: Wiring) -> Labels:
    """Return the labels of all exchanges and queues that a virtual host declares, or that a link or client uses."""
    vhosts = [vhost for broker in wiring.brokers for vhost in rabbit(broker).definitions.vhosts.values()]
    vhosts += [vhost for _, vhost in wiring.external.values()]
    named = [("exchange", name) for vhost in vhosts for name in vhost.exchanges]
    named += (("queue", name) for vhost in vhosts for name in vhost.queues)
    named += ((pull.federation.what, name) for pull in wiring.pulls for pair in pull.pairs for name in pair)
    named += ((end.what, end.name.text) for _, end, _ in wiring.clients.values())
    for server in map(rabbit, wiring.brokers):
        named += ((link.what, name) for link in server.federations for pair in link.pairs for name in pair)
        named += ((end.what, end.name.text) for shovel in server.shovels for end in (shovel.source, shovel.target))
    exchanges = [name for object_kind, name in named if object_kind == "exchange"]
    queues = [name for object_kind, name in named if object_kind == "queue"]
    return Labels(exchanges, queues)


class Consumers:
    """The consumers that the configuration shows for each queue. The consumers of a stream do not compete."""

    def __init__(self, wiring: Wiring) -> None:
        self._wiring = wiring
        self._conditions: dict[VhostId, dict[str, DeadLetterCondition]] = {}
        #: The number of shovels and links of other products that consume each queue.
        self._direct = Counter(self._direct_sources())
        #: The number of federation links that consume each queue.
        self._federated = Counter(
            (pull.source, queue) for pull in wiring.pulls if self._is_active(pull) for _, queue in pull.pairs
        )
        #: The queues that applications consume.
        self._applications = {
            (use.spot, use.end.name.text) for request, use in wiring.clients.items() if request.is_required_queue
        }
        self._applications.update(
            (spots[name], queue.name) for queue, spots in wiring.declared_queues() for name in queue.consumers
        )

    def _direct_sources(self) -> Iterator[tuple[VhostId, str]]:
        """Yield the queue of each shovel, and of each link of another product."""
        sources = [(move.source, move.shovel.source) for move in self._wiring.shovels]
        clients = self._wiring.clients.items()
        sources += ((use.spot, use.end) for request, use in clients if use.consumes and not request.is_required_queue)
        return ((spot, end.name.text) for spot, end in sources if end.what == "queue")

    def _is_active(self, pull: ResolvedFederation) -> bool:
        """Return whether a link federates queues, and its downstream queue may have a consumer.

        Queue federation moves messages only while the downstream queue has one.
        """
        if pull.federation.what != "queue":
            return False
        peers = self._wiring.linker.peers
        return pull.route.demand_hops is None or bool(peers.subscribed(pull.broker, pull.route.local.key))

    def _links(self, spot: VhostId, queue: str) -> int:
        """Return the number of links that compete for a queue."""
        return 0 if self._wiring.is_stream(spot, queue) else self._direct[spot, queue] + self._federated[spot, queue]

    def link_name(self, broker: BrokerView, route: Route) -> str:
        """Return the name of a link in reports."""
        return f"{self._wiring.linker.peers.name_of(broker)}.{route.id}"

    def of_shovel(self, move: ResolvedShovel) -> Choice | None:
        """Return the choice of a shovel that consumes a queue."""
        source = move.shovel.source
        name = source.name.text
        if source.what != "queue" or self._wiring.is_stream(move.source, name) or name.startswith("amq.gen-"):
            return None
        return queue_consumer(move.broker, source.name.at, self.link_name(move.broker, move.shovel.route), name)

    def of_pull(self, pull: ResolvedFederation, queue: str) -> Choice | None:
        """Return the choice of a federation link for one upstream queue, or None if nothing else takes its messages.

        The link consumes with a low priority, so the queue prefers any other consumer.
        """
        if not self._is_active(pull):
            return None
        if self._links(pull.source, queue) < 2 and queue not in self.conditions(pull.source):
            return None
        link = self.link_name(pull.broker, pull.route)
        choice = queue_consumer(pull.broker, pull.route.at, link, queue)
        if not self._direct[pull.source, queue]:
            return choice
        reason = phrase("federation-gets-surplus", link=link, queue=queue)
        return choice._replace(fallback=True, causes=(choice.causes[0]._replace(reason=reason, takes_over=True),))

    def conditions(self, spot: VhostId) -> dict[str, DeadLetterCondition]:
        """Return the queues of a virtual host that may dead-letter a message, but need not."""
        if spot in self._conditions:
            return self._conditions[spot]
        vhost = self._wiring.known_objects(spot)
        conditions = self._conditions[spot] = {}
        if vhost is None:
            return conditions
        for name, queue in vhost.queues.items():
            if queue.dead is None or queue.kind == "streams":
                continue
            limits, is_linked = queue.limits, self._links(spot, name) > 0
            dead_letters_all = limits.emptied_by is not None and limits.lifetime is None
            if is_linked:
                # A link rejects no message, but it returns those that it cannot publish.
                if queue.expires or limits.deliveries:
                    conditions[name] = DeadLetterCondition(name, optional=not dead_letters_all)
            elif not dead_letters_all or (spot, name) in self._applications:
                conditions[name] = DeadLetterCondition(name, optional=True)
        return conditions

    def of_dead_letters(self, spot: VhostId, condition: DeadLetterCondition, sink: str | None, link: str) -> Choice:
        """Return the choice under which a link gets dead letters from the queue `sink`, or from an exchange."""
        sink_is_shared = sink is not None and self._links(spot, sink) > 1
        if self._links(spot, condition.queue):
            group = queue_group(condition.queue)
        elif sink_is_shared:
            group = f"dead letters in {sink}"
        else:
            # No other link competes for these dead letters, so one route carries them all.
            group = f"dead letters for {link}"
        if sink_is_shared:
            return Choice(group, f"dead letters for {link}", optional=True, fallback=True)
        return Choice(group, "dead letters", condition.optional, fallback=True)

    def cause(self, spot: VhostId, name: str) -> ChoiceCause:
        """Return the setting that makes a queue dead-letter. `name` must be one of the queues in `conditions`."""
        wiring = self._wiring
        vhost = wiring.known_objects(spot)
        assert vhost is not None
        broker = wiring.external[spot][0] if spot.broker is None else wiring.leaders[spot.broker]
        queue = vhost.queues[name]
        limits, advice = queue.limits, _BIND.format(queue=name)
        if limits.emptied_by and (self._links(spot, name) or (spot, name) in self._applications):
            token, reason = limits.emptied_by, phrase("dead-letters-unconsumed", queue=name)
        elif limits.emptied_by and limits.lifetime:
            token, reason = limits.lifetime, phrase("dead-letters-until-deleted", queue=name)
            advice = _KEEP.format(queue=name)  # Another binding would bypass the delay, and deliver each message twice.
        elif limits.overflows_at:
            token, reason = limits.overflows_at, phrase("dead-letters-when-full", queue=name)
        elif limits.deliveries:
            token, reason = limits.deliveries, phrase("dead-letters-after-deliveries", queue=name)
        else:
            assert queue.dead is not None
            token, reason = queue.dead, phrase("dead-letters-when-rejected", queue=name)
        return ChoiceCause(reason, advice, (broker.file_of(token.at), token.at.span))
