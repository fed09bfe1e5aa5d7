"""Suggests entries for ``topics`` from the links and clients of a bridged topology, for ``momlint init``.

A *flow* is one such requirement, and its key is its topic filter.

`current_flows` finds the flows that hold today. The link filters suggest the keys, and following each key suggests its
names on arrival. The delivery check then decides which publishers reach which subscribers, so every result holds,
whichever address each link connects to. For a Kafka link that forwards ``orders*`` but excludes ``orders-test``, the
key is the regular expression ``/(?!(?:orders-test)$)orders.*/``.

`client_flows` suggests flows from the topics that known clients write and read, and the caller checks which of them
hold. Only names with a known or inferred direction take part. An `inferred_direction` is only likely, so ``init`` says
that it has used one, and no check does.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import chain
from typing import NamedTuple

from momlint.base.regex import expression_in
from momlint.findings.verdict import Standing
from momlint.model.bridged.filters import Tokens
from momlint.model.bridged.link_filters import PrefixIndex, prefix_of
from momlint.model.bridged.network import BridgedNetwork, net_of
from momlint.model.bridged.requirements import Requirement, Subscriber, requirements_of
from momlint.model.bridged.scenarios import Scenario
from momlint.model.bridged.topic_class import Rewritten
from momlint.model.bridged.topic_sets import Constrained, TopicSets, whole
from momlint.model.facts.clients import ClientHop, ClientName, Direction, obstacles
from momlint.model.facts.syntaxes import DEFAULT_EXCHANGE, SYNTAXES, Syntax, has_wildcards, misplaced_wildcard, regex_in
from momlint.model.network.protocols import translated
from momlint.model.topology.resolved import Topic, Topology
from momlint.prove.bridged.choices.addresses import TrafficEnds, Ways
from momlint.prove.bridged.deliveries.lone_subscribers import lone_verdicts
from momlint.prove.bridged.deliveries.requirements import DeliveryQuery, Judge, check_requirements
from momlint.prove.bridged.deliveries.violations import DeliveryVerdict
from momlint.prove.bridged.graph.arrivals import Followed, Follower, bit_set, members_of

#: Filters are traced back through rewrites only if there are at most this many pairs of the two.
_MAX_TRACED = 100_000
#: The number of other spellings of a Kafka key, and of example topics for any other filter.
_MAX_SPELLINGS, _MAX_EXAMPLES = 10, 1000
#: The number of example topics for the brokers that another flow already connects.
_MAX_FURTHER = 20

#: A name with one of these words may carry messages against the client's main direction.
_SIDE_CHANNELS = frozenset({"dead", "dlq", "dlt", "dlx", "error", "errors", "replies", "reply", "response", "retry"})
_ROLES: dict[str, Direction] = {"consumer": "reads", "subscriber": "reads", "producer": "writes", "publisher": "writes"}

_GLOB = str.maketrans({"*": ".*", "?": ".", ".": r"\."})


class SuggestedFlow(NamedTuple):
    """The topics that match `key` get from each publisher to each subscriber."""

    key: str
    publishers: tuple[int, ...]
    subscribers: tuple[int, ...]
    arrives_as: str | None = None
    #: The link's filter, if `key` is that filter without the topics that the link excludes.
    label: str = ""
    #: Whether `key` is one topic that stands for others, which no filter describes.
    is_example: bool = False


def current_flows(
    topology: Topology, taken: Iterable[str] = (), static_links: Collection[str] | None = None
) -> tuple[list[SuggestedFlow], list[SuggestedFlow]]:
    """Return the flows with distinct keys that are not `taken`, and the flows that need a key twice. Raises `TooLarge`.

    Each pair of brokers that exchanges any message under every pick is in a flow.
    """
    finder = _Finder(topology, static_links, is_exact=False)
    finder.find()
    used, reserved = set(taken), {flow.key for flow in finder.flows}
    flows: list[SuggestedFlow] = []
    omitted: list[SuggestedFlow] = []
    for flow in finder.flows:
        free: str | None = flow.key
        if flow.key in used:
            narrower = _narrower(flow.key, topology.syntax)
            free = next((key for key in narrower if key not in reserved and key not in used), None)
        if free is None:
            omitted.append(flow)
        else:
            used.add(free)
            flows.append(flow._replace(key=free))
    return _with_demand(finder.net, flows), omitted


class FlowEnd(NamedTuple):
    """A client at a broker, with the queue from which it reads. Without a `client`, it is the broker itself."""

    client: str
    broker: str
    queue: str = ""
    #: The topic, filter, exchange or queue in the client's settings.
    name: str = ""
    #: The queue or Kafka topic that keeps the messages of a reader.
    store: str = ""


class ClientUse(NamedTuple):
    """A name that a client reads or writes at a broker."""

    client: str
    broker: str
    name: str
    direction: Direction


class ClientFlow(NamedTuple):
    """The topics that match `key` probably get from each publisher to each subscriber."""

    key: str
    publishers: tuple[FlowEnd, ...]
    subscribers: tuple[FlowEnd, ...]
    arrives_as: str | None = None

    def uses(self) -> Iterator[ClientUse]:
        """Yield the names in the clients' settings that the flow covers."""
        yield from (ClientUse(end.client, end.broker, end.name, "writes") for end in self.publishers if end.client)
        yield from (ClientUse(end.client, end.broker, end.name, "reads") for end in self.subscribers if end.client)


def client_flows(topology: Topology) -> list[ClientFlow]:
    """Return the flows, those with the most routes first. A key may repeat. Raises `TooLarge`.

    If only one end of a flow is a known client, its own broker is the other end.
    """
    net = net_of(replace(topology, topics=[], partial_topics=True))
    writers, readers = _ends(net)
    matcher = _Matcher(net, readers)
    flows: list[ClientFlow] = []
    # Group the readers that get a key from the same writers under the same name.
    for key, parties in writers.items():
        reached: dict[tuple[FlowEnd, str | None], list[FlowEnd]] = defaultdict(list)
        for writer in parties:
            for end in matcher.reached(key, writer.broker) or [(FlowEnd("", writer.broker), None)]:
                reached[end].append(writer)
        alike: dict[tuple[tuple[FlowEnd, ...], str | None], list[FlowEnd]] = defaultdict(list)
        for (reader, arrives_as), senders in reached.items():
            alike[tuple(senders), arrives_as].append(reader)
        flows += (ClientFlow(key, senders, tuple(group), arrives_as) for (senders, arrives_as), group in alike.items())
    # A reader that no known writer reaches gets a flow from its own broker.
    alone: dict[tuple[str, str], list[FlowEnd]] = defaultdict(list)
    for number, (reader, key) in enumerate(readers):
        if number not in matcher.served:
            alone[key, reader.broker].append(reader)
    flows += (ClientFlow(key, (FlowEnd("", broker),), tuple(group)) for (key, broker), group in alone.items())
    return sorted(flows, key=lambda flow: (-len(flow.publishers) * len(flow.subscribers), flow.key))


def _ends(net: BridgedNetwork) -> tuple[dict[str, dict[FlowEnd, None]], list[tuple[FlowEnd, str]]]:
    """Return the writers of each key, and each reader with one of its filters.

    The writer of an exchange gets the keys under which the queues of the readers are bound to it.
    """
    topology = net.topology
    writers: dict[str, dict[FlowEnd, None]] = defaultdict(dict)
    exchanges: dict[str, list[FlowEnd]] = defaultdict(list)
    readers: list[tuple[FlowEnd, str]] = []
    for hop in topology.client_hops:
        if hop.node not in net.numbers:
            continue
        for name, direction in _directed_names(hop):
            text = name.name or ""
            party = FlowEnd(hop.client, hop.node, name=text)
            # The broker may give the topics of another protocol a different name.
            is_topic = name.kind == "topic" and (hop.protocol == topology.syntax or hop.protocol_facts.names_stores)
            if is_topic and direction == "writes":
                writers[text][party] = None
            elif is_topic:
                readers.append((party._replace(store=text if hop.protocol_facts.names_stores else ""), text))
            elif (name.kind, direction) == ("exchange", "writes"):
                exchanges[text].append(party)
            elif direction == "reads" and (inlet := name.inlet) is not None and not inlet.caveats:
                allowed = [pattern for pattern, denies in inlet.filters if not denies]
                bound = [pattern for pattern in allowed if not pattern.startswith(DEFAULT_EXCHANGE)] or allowed
                keys = (translated(pattern, inlet.syntax or topology.syntax, topology.syntax) for pattern in bound)
                readers += ((party._replace(queue=text, store=text), key) for key in keys)
    separator = topology.syntax_facts.separator
    for key in dict.fromkeys(key for reader, key in readers if reader.queue):
        levels = key.split(separator)
        for length in range(1, len(levels) + 1):
            for party in exchanges.get(".".join(levels[:length]), ()):
                writers[key][party] = None
    return writers, [*dict.fromkeys(readers)]


def _directed_names(hop: ClientHop) -> Iterator[tuple[ClientName, Direction]]:
    """Yield the names that a working client uses in one direction."""
    if hop.is_observer:
        return
    for name in hop.names:
        direction = direction_of(hop, name)
        # The name and its direction must be known, and no fault may stop the client from using the name.
        if name.name and direction and name.standing is not Standing.BROKEN and not obstacles(hop, direction):
            yield name, direction


class _Matcher:
    """Finds the readers that the topics of a key reach. `served` holds their positions in `readers`."""

    def __init__(self, net: BridgedNetwork, readers: list[tuple[FlowEnd, str]]) -> None:
        self.served: set[int] = set()
        self._net, self._readers, self._sets = net, readers, TopicSets(net.language)
        self._patterns = []
        self._indexes: dict[int, PrefixIndex] = defaultdict(PrefixIndex)
        for number, (reader, text) in enumerate(readers):
            broker = net.numbers[reader.broker]
            pattern = net.language.filter(text if reader.queue else net.topology.brokers[broker].prefix + text)
            self._patterns.append(pattern)
            self._indexes[broker].add(prefix_of(pattern), number)
        to_readers = requirement_of(net, SuggestedFlow("", (), tuple(self._indexes)))
        self._follower = Follower(replace(net, wanted=()), [to_readers])

    def reached(self, key: str, source: str) -> list[tuple[FlowEnd, str | None]]:
        """Return each reader of a key that is published at `source`, with the filter for ``arrives_as``."""
        net = self._net
        filters: dict[FlowEnd, str | None] = {}
        for followed in self._follower.follow(requirement_of(net, SuggestedFlow(key, (net.numbers[source],), ()))):
            for broker, rewrite in followed.arrivals.spots:
                name = followed.topic_class.called(rewrite)
                for number in self._indexes[broker].along(name):
                    if self._sets.matches(whole(self._patterns[number]), name):
                        self.served.add(number)
                        filters.setdefault(
                            self._readers[number][0], arrival_filter(net, key, followed, broker, rewrite)
                        )
        return [*filters.items()]


def exact_flows(topology: Topology, static_links: Collection[str] | None = None) -> list[SuggestedFlow]:
    """Return the flows, each with the exact name on arrival. Their keys may repeat. Raises `TooLarge`."""
    finder = _Finder(topology, static_links, is_exact=True)
    return _with_demand(finder.net, finder.find())


def _with_demand(net: BridgedNetwork, flows: list[SuggestedFlow]) -> list[SuggestedFlow]:
    """Remove the flows that rely on a subscriber that no other flow has, on a link that forwards on demand."""
    while net.has_demand_links and (lost := _undelivered(net, flows)):
        flows = [flow for number, flow in enumerate(flows) if number not in lost]
    return flows


class _Finder:
    """Collects flows. A key adds no flow that a wider key already has.

    `static_links` is None without broker configuration. Otherwise each subscriber must get its flows alone.
    """

    def __init__(self, topology: Topology, static_links: Collection[str] | None, *, is_exact: bool) -> None:
        self.flows: list[SuggestedFlow] = []
        self.net = net = net_of(replace(topology, topics=[], partial_topics=True))
        self._is_exact, self._static_links = is_exact, static_links
        self._brokers = tuple(broker for broker, owner in enumerate(net.owners) if broker == owner)
        self._everyone = bit_set(self._brokers)
        self._sets = TopicSets(net.language)
        self._ways = Ways(net)
        self._follower = Follower(replace(net, wanted=()), [requirement_of(net, SuggestedFlow("", (), self._brokers))])
        #: For each subscriber, its flows and their publishers.
        self._flows_to: dict[int, list[tuple[str, int]]] = defaultdict(list)
        self._connected: dict[int, int] = defaultdict(int)
        #: For each subscriber, the positions of those flows by the prefixes of their keys.
        self._prefixes: dict[int, PrefixIndex] = defaultdict(PrefixIndex)

    def find(self) -> list[SuggestedFlow]:
        """Collect and return the flows."""
        narrowed = without_excluded(self.net)
        for key in _keys(self.net):
            self._add(SuggestedFlow(key, (), ()))
            for expression in narrowed.get(key, ()):
                self._add(SuggestedFlow(expression, (), (), label=key))
        for topic in self._other_topics():
            self._add(SuggestedFlow(topic, (), (), is_example=True))
        return self.flows

    def _add(self, template: SuggestedFlow) -> None:
        """Add the flows of the topics that match the key of `template`, which has no publishers or subscribers yet."""
        key = template.key
        # The brokers that each name on arrival reaches, and the publishers for each broker and name.
        reached: dict[str | None, set[int]] = defaultdict(set)
        senders: dict[int, dict[str | None, int]] = defaultdict(lambda: defaultdict(int))
        for followed, broker, name, origins in self._arrivals(key):
            arrives_as = arrival_filter(self.net, template.label or key, followed, broker, name)
            reached[arrives_as].add(broker)
            senders[broker][arrives_as] |= origins
        for arrives_as, subscribers in _folded(reached, self.net.topology.syntax).items():
            if any(misplaced_wildcard(text, self.net.topology.syntax) for text in (key, arrives_as or "")):
                continue  # A filter of another protocol may have no valid spelling in this one.
            flow = SuggestedFlow(key, self._brokers, tuple(sorted(subscribers)), arrives_as)
            # Where links forward on demand, the subscribers of the flow change the topology.
            follower = None if self.net.has_demand_links else self._follower
            lost: dict[int, int] = defaultdict(int)
            requirements = [requirement_of(self.net, flow)]
            verdicts = _verdicts(self.net, self._ways, requirements, follower)
            if self._static_links is not None and self.net.has_demand_links:
                verdicts = chain(verdicts, lone_verdicts(self.net, requirements, self._static_links))
            for verdict in verdicts:
                for (_, subscriber), publishers in verdict.undelivered.items():
                    lost[subscriber.broker] |= publishers
            delivering = {broker: self._everyone & ~lost.get(broker, 0) for broker in flow.subscribers}
            by_name = {arrives_as: delivering}
            if self._is_exact and arrives_as not in reached:
                by_name = _by_exact_name(delivering, senders, arrives_as)
            for exact, publishers_of in by_name.items():
                self._record(template._replace(arrives_as=exact), publishers_of)

    def _record(self, template: SuggestedFlow, delivering: Mapping[int, int]) -> None:
        """Add the flows to each subscriber from its set of publishers, unless a wider key has them."""
        key = template.key
        for publishers, receivers in _rectangles(delivering):
            if any(publishers & ~self._covered(key, receiver) for receiver in receivers):
                self.flows.append(template._replace(publishers=tuple(members_of(publishers)), subscribers=receivers))
                for receiver in receivers:
                    self._prefixes[receiver].add(self._prefix(key), len(self._flows_to[receiver]))
                    self._flows_to[receiver].append((key, publishers))
                    self._connected[receiver] |= publishers

    def _other_topics(self) -> Iterator[str]:
        """Yield an example of each class of topics that gets from one broker to another, and that no flow has."""
        net, seen, further = self.net, set[str](), 0
        for followed, broker, _, senders in self._arrivals(net.topology.syntax_facts.rest):
            unconnected = senders & ~self._connected[broker]
            if not unconnected and (not self._is_exact or further >= _MAX_FURTHER):
                continue
            origin = next(members_of(unconnected or senders))
            topic = net.language.text(followed.topic_class.example[len(net.prefixes[origin]) :])
            if topic and topic not in seen and senders & ~self._covered(topic, broker):
                seen.add(topic)
                further += not unconnected
                yield topic

    def _arrivals(self, key: str) -> Iterator[tuple[Followed, int, Rewritten, int]]:
        """Yield each class of a key with a broker that it reaches, its name there and its other senders."""
        for followed in self._follower.follow(requirement_of(self.net, SuggestedFlow(key, self._brokers, ()))):
            for (broker, name), origins in followed.arrivals.spots.items():
                if self.net.owners[broker] == broker and (others := origins & ~(1 << broker)):
                    yield followed, broker, name, others

    def _prefix(self, key: str) -> Tokens:
        return prefix_of(self.net.language.filter(key))

    def _covered(self, key: str, subscriber: int) -> int:
        """Return the publishers whose topics of `key` already have a flow to a subscriber."""
        covered, read = 1 << subscriber, self.net.language.filter
        for number in self._prefixes[subscriber].along(self._prefix(key)):
            other, publishers = self._flows_to[subscriber][number]
            if publishers & ~covered:
                only_in_key = Constrained((whole(read(key)),), (whole(read(other)),))
                if not self._sets.example(only_in_key):
                    covered |= publishers
        return covered


def arrival_filter(net: BridgedNetwork, key: str, followed: Followed, broker: int, name: Rewritten) -> str | None:
    """Return the filter that the topics of `key` probably match at a broker, or None if they are unchanged."""
    language = net.language
    sender = followed.arrivals.senders[0]
    published, called = followed.topic_class.example, followed.topic_class.called(name)
    sender_prefix, receiver_prefix = net.prefixes[sender], net.prefixes[broker]
    if called == (*receiver_prefix, *published[len(sender_prefix) :]):
        return None
    if name.is_fixed or not has_wildcards(key, language.syntax):
        return language.text(called[len(receiver_prefix) :]) or None
    pattern = language.facts.rest if regex_in(key, language.syntax) else key
    tokens = (*sender_prefix, *language.tokens(pattern))
    suffix = tokens[name.cut :] or language.tokens(language.facts.rest)
    return language.text((*name.add, *suffix)[len(receiver_prefix) :]) or None


def requirement_of(net: BridgedNetwork, flow: SuggestedFlow) -> Requirement:
    """Return the requirement that a flow stands for."""
    place, is_filter = net.topology.place, has_wildcards(flow.key, net.topology.syntax)
    topic = Topic(flow.key, place, flow.publishers, flow.subscribers, is_filter=is_filter, arrives_as=flow.arrives_as)
    return Requirement(topic, flow.publishers, tuple(Subscriber(broker, place) for broker in flow.subscribers), ())


def _undelivered(net: BridgedNetwork, flows: Sequence[SuggestedFlow]) -> set[int]:
    """Return the positions of the flows that do not hold together."""
    topics = [
        replace(
            requirement_of(net, flow).topic,
            name=str(number),
            stated_filter=flow.key,
            subscriber_index=range(len(flow.subscribers)),
        )
        for number, flow in enumerate(flows)
    ]
    required = net_of(replace(net.topology, topics=topics))
    verdicts = _verdicts(required, Ways(required), requirements_of(required))
    return {int(key) for verdict in verdicts for key, _ in verdict.undelivered}


def _verdicts(
    net: BridgedNetwork, ways: Ways, requirements: Sequence[Requirement], follower: Follower | None = None
) -> Iterator[DeliveryVerdict]:
    """Yield the verdict of each way of picking addresses. `follower` serves the first way. Raises `TooLarge`."""
    yield Judge(DeliveryQuery.of(net, requirements), None, follower=follower).check_all()
    traffic = (
        TrafficEnds(
            requirement.publishers,
            [subscriber.broker for subscriber in requirement.subscribers],
            merges_topics=requirement.topic.arrives_as is not None,
        )
        for requirement in requirements
    )
    for way in ways.covering(traffic):
        yield check_requirements(Scenario(net, (), way=way).working, requirements=requirements)


def _keys(net: BridgedNetwork) -> list[str]:
    """Return the link filters as a publisher writes them, probably the widest first."""
    topology, language = net.topology, net.language
    filters: set[str] = set()
    rewrites: set[tuple[tuple[str, ...], tuple[str, ...]]] = set()
    for entry in (entry for arc in net.arcs for entry in arc.entries if not entry.deny):
        link_filter = entry.given
        text = topology.syntax_facts.rest if link_filter is None else link_filter.filter
        filters.add(translated(text, (link_filter and link_filter.syntax) or topology.syntax, topology.syntax))
        if (entry.strip or entry.add) and not entry.whole:
            rewrites.add((entry.strip, entry.add))
    # A filter may match topics that an earlier link has remapped. Undo each remapping to get the published name.
    if len(filters) * len(rewrites) <= _MAX_TRACED:
        for tokens in [language.tokens(text) for text in filters]:
            for strip, add in rewrites:
                pairs = zip(tokens, add, strict=False)
                if len(tokens) > len(add) and all(
                    token in (added, topology.syntax_facts.any_level) for token, added in pairs
                ):
                    filters.add(language.text((*strip, *tokens[len(add) :])))
    prefixes = {broker.prefix for broker in topology.brokers}
    keys = {text.removeprefix(prefix) for text in filters for prefix in prefixes if text.startswith(prefix)}
    # A leading wildcard also matches the topics under a broker's prefix.
    keys |= filters & {topology.syntax_facts.rest}
    return sorted(keys - {""}, key=lambda key: (not has_wildcards(key, topology.syntax), len(key), key))


def _folded(reached: Mapping[str | None, set[int]], syntax: Syntax) -> dict[str | None, set[int]]:
    """Replace the names on arrival that differ in one level, such as a site's name, by a filter."""
    facts = SYNTAXES[syntax]
    separator = facts.separator

    def generalised(name: str) -> list[str]:
        levels = name.split(separator)
        literal = [index for index, level in enumerate(levels) if level not in facts.wildcards]
        positions = literal if len(levels) > 1 else ()
        return [separator.join((*levels[:index], facts.any_level, *levels[index + 1 :])) for index in positions]

    uses = Counter(wider for name in reached if name is not None for wider in generalised(name))
    folded: dict[str | None, set[int]] = defaultdict(set)
    for name in sorted(reached, key=lambda name: name or ""):
        shared = [wider for wider in generalised(name) if uses[wider] > 1] if name else []
        folded[max(shared, key=uses.__getitem__, default=name)] |= reached[name]
    return folded


def _by_exact_name(
    delivering: Mapping[int, int], senders: Mapping[int, Mapping[str | None, int]], folded: str | None
) -> dict[str | None, dict[int, int]]:
    """Divide the publishers of each subscriber by the name on arrival. Those with several names keep `folded`."""
    by_name: dict[str | None, dict[int, int]] = defaultdict(dict)
    for broker, publishers in delivering.items():
        seen = several = 0
        for origins in senders[broker].values():
            several |= seen & origins
            seen |= origins
        for name, origins in senders[broker].items():
            by_name[name][broker] = origins & publishers & ~several
        by_name[folded][broker] = publishers & several
    return dict(sorted(by_name.items(), key=lambda item: item[0] or ""))


def _rectangles(delivering: Mapping[int, int]) -> Iterator[tuple[int, tuple[int, ...]]]:
    """Group the subscribers that have the same set of publishers, largest group of routes first."""
    groups: dict[int, list[int]] = defaultdict(list)
    for subscriber, publishers in delivering.items():
        if publishers & ~(1 << subscriber):
            groups[publishers].append(subscriber)
    # A broker has its own messages, so the members of a mesh share a group. Any other broker need not list itself.
    merged: dict[int, list[int]] = defaultdict(list)
    for publishers, subscribers in groups.items():
        listed = publishers & ~(1 << subscribers[0]) if len(subscribers) == 1 else publishers
        merged[listed] += subscribers
    for publishers, subscribers in sorted(merged.items(), key=lambda item: -item[0].bit_count() * len(item[1])):
        yield publishers, tuple(sorted(subscribers))


def _narrower(key: str, syntax: Syntax) -> Iterator[str]:
    """Yield filters that match only topics of `key`, because ``topics`` can hold each key only once."""
    facts = SYNTAXES[syntax]
    if facts.has_regex and (expression_in(key) is not None or not has_wildcards(key, syntax)):
        expression = expression_in(key) or key.replace(".", r"\.")
        yield from (f"/{'(' * depth}{expression}{')' * depth}/" for depth in range(_MAX_SPELLINGS))
        return
    if not has_wildcards(key, syntax):
        return
    levels = facts.split(key)
    position = max(index for index, level in enumerate(levels) if level in facts.wildcards)
    before, wildcard, after = levels[:position], levels[position], levels[position + 1 :]
    if wildcard == "?":
        return
    rest = [wildcard] if wildcard == facts.rest else []
    if rest:
        yield facts.join((*before, facts.single, *rest, *after))
    for number in range(1, _MAX_EXAMPLES):
        yield facts.join((*before, f"example{number}", *rest, *after))


class InferredDirection(NamedTuple):
    """A direction, and a clause with the evidence for it. Both are empty if the evidence is missing or mixed."""

    direction: Direction = ""
    reason: str = ""


def direction_of(hop: ClientHop, name: ClientName) -> Direction:
    """Return the direction that a name's key or rights show, or else the inferred one."""
    return name.likely_direction or inferred_direction(hop, name).direction


def inferred_direction(hop: ClientHop, name: ClientName) -> InferredDirection:
    """Return the direction that the client's other settings suggest for a name."""
    if name.kind == "topic" and hop.protocol_facts.wildcards_only_read and has_wildcards(name.name or "", hop.protocol):
        return InferredDirection("reads", "the name has a wildcard")
    if not _SIDE_CHANNELS.isdisjoint(_words(name.name or "")):
        return InferredDirection()
    kinds = {other.kind for other in hop.names}
    options = {option.direction for option in hop.options if not (option.is_imposed or option.needs_failover)}
    evidence = []
    if "group" in kinds:
        evidence.append(InferredDirection("reads", "it has a consumer group"))
    if "reads" in options:
        evidence.append(InferredDirection("reads", "it has only a consumer's options"))
    if "writes" in options:
        evidence.append(InferredDirection("writes", "it has only a producer's options"))
    if kinds == {"exchange"}:
        evidence.append(InferredDirection("writes", "it names an exchange and no queue"))
    if kinds == {"queue"} and _is_bound(name):
        evidence.append(InferredDirection("reads", "it names a bound queue and no exchange"))
    roles = (word for word in _words(hop.client) if word in _ROLES)
    evidence += [InferredDirection(_ROLES[role], f"it is called a {role}") for role in roles]
    # A name with a known direction may explain the evidence, which then says nothing about this name.
    has_directed_name = any(other.likely_direction for other in hop.names if other.kind != "group")
    if has_directed_name or len({entry.direction for entry in evidence}) != 1:
        return InferredDirection()
    return evidence[0]


def _words(name: str) -> list[str]:
    return re.findall("[a-z]+", name.lower())


def _is_bound(queue: ClientName) -> bool:
    """Return whether a queue has a declared binding. Without one, its publishers name the queue too."""
    filters = queue.inlet.filters if queue.inlet else ()
    return any(not pattern.startswith(DEFAULT_EXCHANGE) for pattern, _ in filters)


def without_excluded(net: BridgedNetwork) -> dict[str, list[str]]:
    """Return, for each filter of which a link excludes a part, the expressions that match the rest."""
    if not net.topology.syntax_facts.has_regex:
        return {}
    sets = TopicSets(net.language)
    narrowed: dict[str, dict[str, None]] = defaultdict(dict)
    for arc in net.arcs:
        denied = []
        for entry in arc.entries:
            if entry.given is None or entry.pattern is None or entry.given.syntax not in (None, net.topology.syntax):
                continue
            matched = whole(entry.pattern)
            if entry.deny:
                denied.append((matched, entry.given.filter))
                continue
            excluded = {
                _excluded(text, net.names[arc.head]): None
                for pattern, text in denied
                if sets.example(Constrained((matched, pattern), ()))
            }
            if excluded:
                expression = f"/(?!(?:{'|'.join(excluded)})$){_expression(entry.given.filter)}/"
                # Case-insensitive matching can only apply to a whole expression.
                if "(?i)" not in expression:
                    narrowed[entry.given.filter][expression] = None
    return {text: [*expressions] for text, expressions in narrowed.items()}


def _excluded(filter_: str, target: str) -> str:
    """Return the expression for an exclusion. One name with the target's alias stands for all such names."""
    if expression_in(filter_) is None and target in filter_.split(".")[:-1]:
        return rf"(?:.*\.)?{_expression(target)}\..*"
    return _expression(filter_)


def _expression(filter_: str) -> str:
    expression = expression_in(filter_)
    return filter_.translate(_GLOB) if expression is None else f"(?:{expression.removeprefix('^')})"
