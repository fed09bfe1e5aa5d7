"""Finds the topics and requirements that a check may leave out.

Requirements that differ only in their names share one check. For example, ``sales/1/#`` from ``shop-1`` and
``sales/2/#`` from ``shop-2`` each cross one link to the same hub. After the literal prefix, both topics meet the same
filters and the same loop prevention.

The *signature* of a requirement lists every link that its topics may cross, in any failure. It numbers the brokers,
connections and prefixes in the order in which they appear, and keeps of each filter only the part after the prefix.
Requirements with equal signatures have corresponding violations if the same numbered brokers and connections fail, and
their links pick the same numbered brokers.

A requirement for a single topic needs less. Its signature has only the filter that forwards the topic over each link,
and numbers the topic's names. Thousands of topics that the links list by name thus share a few signatures.

Unless the requirement has ``never``, its signature omits the *dead ends*: the links to brokers that neither serve one
of its subscribers nor forward its topics. A command for one station then has a small signature, although every station
receives it.

`affected_part` keeps only the topics that an edit can affect. It relies on `why_topics_mix`, which decides whether the
topics are independent. Each caller of that function adds conditions of its own. `skipped_keys` selects the entries that
a query about other entries may skip.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cached_property, partial
from typing import TYPE_CHECKING, NamedTuple, TypeAlias

from momlint.base.errors import TooLarge
from momlint.model.bridged.address_choices import preferred
from momlint.model.bridged.filters import Language, Pattern, Tokens, ends_within
from momlint.model.bridged.leaves import Numbering, arc_traits, broker_traits, filter_traits
from momlint.model.bridged.link_filters import ArcFilter, PrefixIndex, TopicIndex, is_subtree, overlap, prefix_of
from momlint.model.bridged.network import Arc, BridgedNetwork, processing_time
from momlint.model.bridged.requirements import Binding, Requirement
from momlint.model.bridged.scenarios import Scenario, failover_targets_of
from momlint.model.bridged.topic_sets import TopicSets
from momlint.model.facts.choices import AddressChoice
from momlint.model.topology.resolved import NOWHERE, Link, LinkFilter, Topic, Topology
from momlint.prove.bridged.graph.coverage import BlockSpread, in_blocks

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology


#: A requirement has no signature if it has more routes than this, or if its topics meet more filters.
MAX_ROUTES, MAX_FILTERS = 100, 400
#: Some filters, each with the number of its arc.
_Filters: TypeAlias = list[tuple[int, ArcFilter]]

#: A topology with at most this many routes is checked in full, so a query quotes the same example as ``check``.
SKIP_FROM = 100


class Signature(NamedTuple):
    """The signature of one requirement. Two requirements with the same `number` differ only in their names.

    `parts` holds the brokers and connections, and `choices` the names of the address choices, in the signature's order.
    """

    number: int
    parts: tuple[int | str, ...]
    choices: tuple[str, ...]


class _Block(NamedTuple):
    """The signatures that a worker has traced. It numbers them itself, and `rows` has what each number stands for."""

    signatures: list[Signature | None]
    rows: list[Hashable]


class Signatures:
    """The signatures of the requirements of one topology. `leaves` are brokers that forward nothing (see `Leaves`).

    `of` computes a signature on first use, and `groups` compares them. `trace_all` only lets workers compute them in
    advance.
    """

    def __init__(self, net: BridgedNetwork, leaves: Collection[int] = ()) -> None:
        self._net = net
        self._leaves = leaves
        self._by_key: dict[str, Signature | None] = {}
        #: The `Signature.number` of each description that `_trace` has built.
        self._numbers: dict[Hashable, int] = {}
        #: The indexes of `_arcs_along`, by the broker and by whether they include the arcs to leaves.
        self._by_prefix: dict[tuple[int, bool], PrefixIndex] = {}
        self._by_topic: dict[tuple[int, bool], TopicIndex] = {}
        self._sets = TopicSets(net.language)

    def trace_all(self, requirements: Sequence[Requirement], spread: BlockSpread | None) -> None:
        """Compute the signatures of some requirements for `of`, on workers if that is worthwhile."""
        task = partial(_trace_block, self._net, self._leaves, requirements)
        for positions, block in in_blocks(self._net, task, len(requirements), spread):
            if block is None:
                for position in positions:
                    self.of(requirements[position])
                continue
            numbers = [self._numbers.setdefault(rows, len(self._numbers)) for rows in block.rows]
            for position, signature in zip(positions, block.signatures, strict=True):
                renumbered = signature and signature._replace(number=numbers[signature.number])
                self._by_key[requirements[position].topic.name] = renumbered

    def groups(
        self,
        requirements: Iterable[Requirement],
        scenario: Scenario,
        connected: Callable[[str, int], int] | None = None,
    ) -> list[list[Requirement]]:
        """Group the requirements that fare alike in a scenario.

        `connected` takes a requirement's key and a broker, and returns the publishers that must reach that broker.
        """
        failed = scenario.units
        groups: dict[Hashable, list[Requirement]] = defaultdict(list)
        for requirement in requirements:
            signature = self.of(requirement)
            if signature is None:
                groups[requirement.topic.name].append(requirement)
                continue
            # Requirements fare alike if the same numbered parts fail, the same routes are exempt, and their addresses
            # have the same picks.
            lost = [position for position, part in enumerate(signature.parts) if part in failed] if failed else []
            required = () if connected is None else _required_routes(requirement.moved(scenario.moved), connected)
            picks = tuple([scenario.way.get(name, 0) for name in signature.choices])
            groups[signature.number, required, picks, *lost].append(requirement)
        return [*groups.values()]

    def of(self, requirement: Requirement) -> Signature | None:
        """Return the signature of a requirement, or None if it is too large or depends on more than its links."""
        key = requirement.topic.name
        if key not in self._by_key:
            try:
                self._by_key[key] = self._trace(requirement) if self._may_have_signature(requirement) else None
            except TooLarge:
                self._by_key[key] = None
        return self._by_key[key]

    def _may_have_signature(self, requirement: Requirement) -> bool:
        net, topic = self._net, requirement.topic
        if net.has_choices or net.has_demand_links or net.membership.floating:
            return False
        if topic.clients or topic.queues or topic.never_hosted or requirement.part is not None:
            return False
        return len(requirement.publishers) * max(1, len(requirement.subscribers)) <= MAX_ROUTES

    def _trace(self, requirement: Requirement) -> Signature:
        """Follow the prefix of a requirement from its publishers, and number the resulting description.

        `rows` is that description. It is only ever compared with others. It has the requirement's limits, its
        publishers and subscribers, each broker and filter that the search meets, and then the brokers' traits.
        `parts`, `prefixes`, `choices` and `others` replace each name in it with a number.

        Raises `TooLarge` if the requirement has no signature, because of its size or of an unsupported feature.
        """
        net = self._net
        published = requirement.published(net, requirement.publishers[0])
        arriving = requirement.arriving(net, requirement.publishers[0])
        start = prefix_of(published)
        is_single = published.is_topic
        if not start or "" in start or (net.language.glued and not (is_single and self._sets.is_valid(start))):
            raise TooLarge
        parts, prefixes, others = Numbering[int | str](), Numbering[Tokens](), Numbering[Hashable]()
        choices = Numbering[str]()
        rows: list[Hashable] = [is_single, self._rest(published, start, is_single), requirement.topic.max_hops]
        has_times = requirement.topic.has_latency_budget
        rows.append((requirement.topic.max_latency_ms, requirement.topic.normal_latency_ms))
        # The (broker, prefix) pairs to visit. A message may start at any broker that takes over from a publisher.
        places: list[tuple[int, Tokens]] = []
        for publisher in requirement.publishers:
            servers = (publisher, *failover_targets_of(net, publisher, "publishers"))
            rows.append(tuple([parts[server] for server in servers]))
            places += [(server, start) for server in servers]
        receivers: dict[int, None] = {}
        for subscriber in requirement.subscribers:
            servers = (subscriber.broker, *failover_targets_of(net, subscriber.broker, "subscribers"))
            receivers.update(dict.fromkeys(servers))
            rows.append(
                (
                    tuple([parts[server] for server in servers]),
                    others[subscriber.place],
                    isinstance(subscriber, Binding),
                )
            )
        places = [*dict.fromkeys(places)]
        seen, filters = set(places), 0
        for broker, prefix in places:
            # The first prefix is the published one, so its number shows whether a topic arrives unchanged.
            rows.append((parts[broker], prefixes[prefix], arriving and self._rest(arriving, prefix, is_single)))
            if requirement.never:
                arcs = self._arcs_along(broker, prefix, is_single, with_leaves=True)
            else:
                arcs = self._arcs_towards(receivers, broker, prefix, is_single)
                arcs = [number for number in arcs if not self._is_dead_end(number, prefix, is_single, receivers)]
            candidates = self._filters(arcs, prefix, is_single)
            filters += len(candidates)
            # The filters of a link with variants depend on where it is.
            if filters > MAX_FILTERS or any(net.arcs[number].link in net.variants for number in arcs):
                raise TooLarge
            for number, entry in candidates:
                if has_times:
                    rows.append(net.arcs[number].latency_ms)
                # None stands for no filter, True for one that matches all these topics, and () for none of them.
                rest = entry.pattern and (is_single or _rest(entry.pattern, prefix, net.language.separator))
                if rest == ():
                    continue
                # Either end of the arc may fail over, so the row has all the brokers that each end tries.
                arc, (tails, heads, settings) = net.arcs[number], self._arcs[number]
                renamed = _renamed(entry, prefix, is_single, glued=net.language.glued)
                ends = [parts[arc.connection], *(parts[end] for end in (*tails, *heads))]
                forwarding = rest, filter_traits(entry), prefixes[renamed]
                rows.append((settings, others[arc.link, arc.tail], others[arc.link], forwarding, *ends))
                if arc.own_wire is not None:
                    needed = (parts[part] for need in arc.needs for part in need if part is not None)
                    rows.append((parts[arc.own_wire], *needed))
                for choice in net.topology.links[arc.link].address_choices:
                    rows.append((choices[choice.name], _positions(net, arc, choice, [*tails, *heads])))
                for head in heads:
                    if not entry.deny and (head, renamed) not in seen:
                        seen.add((head, renamed))
                        places.append((head, renamed))
        for part in parts:
            if isinstance(part, int):
                rows.append(self._broker_row(part, requirement, others))
                if has_times:
                    rows.append(processing_time(net, part))
        return Signature(self._numbers.setdefault(tuple(rows), len(self._numbers)), tuple(parts), tuple(choices))

    def _rest(self, pattern: Pattern, prefix: Tokens, is_single: bool) -> Hashable:
        """Return what a filter asks of the topics with a prefix. If that `is_single`, it is the whole topic."""
        if is_single:
            return self._sets.selects(pattern, prefix)
        return _rest(pattern, prefix, self._net.language.separator)

    def _broker_row(self, broker: int, requirement: Requirement, identities: Numbering[Hashable]) -> Hashable:
        """Return what decides how a broker treats the topics. Raises `TooLarge` for an internal step or a prefix."""
        net = self._net
        if net.owners[broker] != broker or net.prefixes[broker]:
            raise TooLarge
        identity = net.identity[broker]
        mark = None if identity is None else identities[identity]
        return broker_traits(net, broker), mark, broker in requirement.never

    @cached_property
    def _arcs(self) -> list[tuple[list[int], list[int], int]]:
        """Return, for each arc, the brokers that its tail and its head try in order, and the number of its settings."""
        net = self._net
        settings = Numbering[Hashable]()
        arcs = []
        for arc in net.arcs:
            link = net.topology.links[arc.link]
            tails, heads = preferred(net, link, arc.tail, {}), preferred(net, link, arc.head, {})
            arcs.append((tails, heads, settings[len(tails), arc_traits(net, arc)]))
        return arcs

    @cached_property
    def _arcs_from(self) -> dict[int, list[int]]:
        """Return the arcs that may leave each broker in some failure, in order."""
        arcs_from = defaultdict(list)
        for number, (tails, _, _) in enumerate(self._arcs):
            for tail in dict.fromkeys(tails):
                arcs_from[tail].append(number)
        return arcs_from

    @cached_property
    def _arcs_to_leaves(self) -> dict[tuple[int, int], list[int]]:
        """Return those of `_arcs_from` that lead to a leaf, by their broker and that leaf."""
        arcs: dict[tuple[int, int], list[int]] = {}
        for broker, numbers in self._arcs_from.items():
            for number in numbers:
                head = self._net.arcs[number].head
                if head in self._leaves:
                    arcs.setdefault((broker, head), []).append(number)
        return arcs

    def _arcs_along(self, broker: int, prefix: Tokens, is_single: bool, *, with_leaves: bool) -> list[int]:
        """Return those of `_arcs_from` that may forward a topic with a prefix."""
        key = broker, with_leaves
        if is_single:
            if key not in self._by_topic:
                self._by_topic[key] = TopicIndex(self._forwarding(*key))
            return self._by_topic[key].candidates(prefix)
        if key not in self._by_prefix:
            index = PrefixIndex()
            for number, pattern in self._forwarding(*key):
                index.add(prefix_of(pattern), number)
            self._by_prefix[key] = index
        return self._by_prefix[key].along(prefix)

    def _forwarding(self, broker: int, with_leaves: bool) -> Iterator[tuple[int, Pattern | None]]:
        """Yield each of `_arcs_from` with each filter that may forward a topic."""
        for number in self._arcs_from[broker]:
            arc = self._net.arcs[number]
            if with_leaves or arc.head not in self._leaves:
                for entry in arc.entries:
                    # An exclusion may be a forwarding filter in another variant of the link.
                    if not entry.deny or arc.link in self._net.variants:
                        yield number, entry.pattern

    def _arcs_towards(self, receivers: Iterable[int], broker: int, prefix: Tokens, is_single: bool) -> list[int]:
        """Like `_arcs_along`, with all arcs to the `receivers` that are leaves, and none to other leaves."""
        arcs = self._arcs_along(broker, prefix, is_single, with_leaves=False)
        for receiver in receivers:
            arcs += self._arcs_to_leaves.get((broker, receiver), ())
        return arcs

    def _filters(self, arcs: Iterable[int], prefix: Tokens, is_single: bool) -> _Filters:
        """Return the filters that may match a topic with a prefix. For a single topic, return those that forward it."""
        lists = self._net.filter_lists
        filters: _Filters = []
        for number in arcs:
            entries = self._net.arcs[number].entries
            if not is_single:
                filters += [(number, entries[position]) for position in lists.along(entries, prefix)]
                continue
            position = lists.first_match(entries, prefix, self._sets)
            if position is not None and not entries[position].deny:
                filters.append((number, entries[position]))
        return filters

    def _is_dead_end(self, number: int, prefix: Tokens, is_single: bool, receivers: Collection[int]) -> bool:
        """Return whether the topics with a prefix stop after an arc in every failure, and miss the `receivers`."""
        net = self._net
        # Even a copy that stops at a deduplicating broker can displace another.
        if net.has_deduplication or number in self._renaming_arcs:
            return False
        _, heads, _ = self._arcs[number]
        for head in heads:
            if head in receivers or net.owners[head] != head:
                return False
            if self._arcs_towards(receivers, head, prefix, is_single):
                return False
        return True

    @cached_property
    def _renaming_arcs(self) -> set[int]:
        renaming = set()
        for number, arc in enumerate(self._net.arcs):
            if any(entry.strip or entry.add or entry.whole for entry in arc.entries):
                renaming.add(number)
        return renaming


class AffectedPart(NamedTuple):
    """Two versions of a topology, with all brokers and links, but only the affected topics and their filters."""

    before: Topology
    after: Topology
    #: Whether the edit adds, removes or changes an entry of ``topics``.
    has_edited_topics: bool


def affected_part(before: Topology, after: Topology, further_keys: Collection[str]) -> AffectedPart | None:
    """Return the part that an edit can affect, with some further entries. Return None if it may affect any topic.

    If no link renames a topic or forwards on demand, a message meets only the filters that match it, and no other topic
    changes its path. An edit of the filter ``orders/eu/#`` therefore affects only the topics below ``orders/eu``.
    Filters and topics are compared by their literal prefixes, so ``orders/+/paid`` counts as ``orders/#``.
    """
    if not (_has_separate_topics(before) and _has_separate_topics(after) and _has_same_network(before, after)):
        return None
    old_topics = {topic.name: topic for topic in before.topics}
    new_topics = {topic.name: topic for topic in after.topics}
    edited = {key for key in old_topics.keys() | new_topics.keys() if old_topics.get(key) != new_topics.get(key)}
    keys = {*edited, *further_keys}
    for topology in (before, after):
        # Without any level of its own, the remaining topics would have to survive the failures of all levels.
        with_level = [topic.name for topic in topology.topics if topic.tolerate is not None]
        keys.update(with_level[:1])

    language = Language(before.syntax)
    topics = [*before.topics, *(new_topics[key] for key in new_topics if key in edited)]
    try:
        prefixes = [_filter_prefix(language, entry) for entry in _edited_filters(before.links, after.links)]
        prefixes += (_topic_prefix(language, topic) for topic in topics if topic.name in keys)
        overlapping, prefixes = _overlapping(language, topics, prefixes)
        keys |= overlapping
        index = PrefixIndex(prefixes)
        parts = [_restricted(topology, language, keys, index) for topology in (before, after)]
    except TooLarge:
        return None
    # In a topology without publishers, any broker may publish any topic.
    if not all(any(topic.publishers for topic in part.topics) for part in parts):
        return None
    return AffectedPart(parts[0], parts[1], has_edited_topics=bool(edited))


def _has_separate_topics(topology: Topology) -> bool:
    """Return whether ``topics`` states all messages and claims, and each topic keeps its name and its own paths."""
    if topology.incomplete or topology.clusters or topology.client_hops or topology.links_without_pools is not None:
        return False
    if any(topic.arrives_as or topic.queues or topic.clients for topic in topology.topics):
        return False
    for link in topology.links:
        if link.demand_hops is not None or link.per_subscription or link.wiring.variants:
            return False
        if any(entry.strip or entry.add for entry in link.filters or ()):
            return False
    return why_topics_mix(topology) is None


def _has_same_network(before: Topology, after: Topology) -> bool:
    """Return whether two topologies differ at most in ``topics`` and in the lists of filters."""

    def network(topology: Topology) -> Topology:
        links = [link if link.filters is None else replace(link, filters=()) for link in topology.links]
        return replace(topology, links=links, topics=())

    return network(before) == network(after)


def _edited_filters(before: Sequence[Link], after: Sequence[Link]) -> Iterator[LinkFilter]:
    """Yield the filters of both versions of each link, from its first difference to its last."""
    for old_link, new_link in zip(before, after, strict=True):
        if old_link.filters == new_link.filters:
            continue
        old = [entry._replace(place=NOWHERE) for entry in old_link.filters or ()]
        new = [entry._replace(place=NOWHERE) for entry in new_link.filters or ()]
        while old and new and old[-1] == new[-1]:
            old.pop()
            new.pop()
        start = 0
        while start < min(len(old), len(new)) and old[start] == new[start]:
            start += 1
        yield from (*old[start:], *new[start:])


def _overlapping(language: Language, topics: Iterable[Topic], given: Iterable[Tokens]) -> tuple[set[str], list[Tokens]]:
    """Return the keys of the topics that overlap the `given` prefixes or one another, and all those prefixes."""
    own_prefixes = [(topic.name, _topic_prefix(language, topic)) for topic in topics]
    index = PrefixIndex(prefix for _, prefix in own_prefixes)
    keys = set()
    prefixes = [*given]
    seen = set(prefixes)
    for prefix in prefixes:
        for number in index.along(prefix):
            key, own = own_prefixes[number]
            keys.add(key)
            if own not in seen:
                seen.add(own)
                prefixes.append(own)
    return keys, prefixes


def _restricted(topology: Topology, language: Language, keys: Collection[str], prefixes: PrefixIndex) -> Topology:
    """Return a topology with only some topics, and the filters that overlap some `prefixes`."""
    links = []
    for link in topology.links:
        if link.filters is None:
            links.append(link)
        else:
            kept = [entry for entry in link.filters if prefixes.along(_filter_prefix(language, entry))]
            links.append(replace(link, filters=tuple(kept)))
    topics = [topic for topic in topology.topics if topic.name in keys]
    sharing = {key: shared for key, shared in topology.sharing.items() if key in keys}
    return replace(topology, links=links, topics=topics, sharing=sharing)


def _filter_prefix(language: Language, entry: LinkFilter) -> Tokens:
    return prefix_of(language.filter(entry.filter, entry.syntax))


def _topic_prefix(language: Language, topic: Topic) -> Tokens:
    return prefix_of(language.filter(topic.filter) if topic.is_filter else language.topic(topic.filter))


def why_topics_mix(topology: Topology) -> str | None:
    """Return a clause that says why one topic may affect another, or None.

    With None, ``topics`` states all messages and claims, and a link changes a name only by whole leading levels.
    """
    if topology.protocol != "relay":
        return "it is routed"
    if topology.specs:
        return "it has specifications"
    if topology.publications is not None or topology.subscriptions is not None:
        return "it has publications or subscriptions"
    if any(broker.prefix for broker in topology.brokers):
        return "a broker has a prefix"
    for link in topology.links:
        if any(variant.filters is not None for variant in link.wiring.variants):
            return f"the link `{link.id}` has other filters at a standby address"
        for entry in link.filters or ():
            if entry.to is not None or entry.syntax not in (None, topology.syntax):
                return f"the link `{link.id}` replaces whole names, or has another syntax"
            if (entry.strip or entry.add) and ends_within(topology, entry):
                return f"a prefix of the link `{link.id}` ends inside a level"
    return None


def _trace_block(
    net: BridgedNetwork, leaves: Collection[int], requirements: Sequence[Requirement], positions: range
) -> _Block:
    signatures = Signatures(net, leaves)
    return _Block([signatures.of(requirements[position]) for position in positions], [*signatures._numbers])


def _positions(net: BridgedNetwork, arc: Arc, choice: AddressChoice, ends: list[int]) -> Hashable:
    """Return whether a choice is at the head of an arc, and the position of each of its brokers among some `ends`."""
    is_forward = arc.head == net.topology.links[arc.link].head
    positions = {net.names[broker]: position for position, broker in enumerate(ends)}
    return choice.at_head == is_forward, *map(positions.get, choice.brokers)


def _rest(pattern: Pattern, prefix: Tokens, separator: str) -> Hashable:
    """Return the automaton of a filter after it has read a prefix.

    That is True if it matches every topic with the prefix, and ``()`` if it matches none.
    """
    literal = prefix_of(pattern)
    if not overlap(literal, prefix):
        return ()
    if len(literal) <= len(prefix) and is_subtree(pattern):
        return True
    # Skip the shared literals, except the last. Its step adds the positions that need no further token.
    skipped = max(0, min(len(literal), len(prefix)) - 1)
    places = frozenset([skipped]) if skipped else pattern.start()
    for token in prefix[skipped:]:
        places = pattern.step(places, token, separator)
    if not places:
        return ()
    # Count the positions from the first one that is left, so that the length of the prefix does not show.
    first = min(places)
    ends = frozenset(end - first for end in pattern.ends if end >= first)
    return pattern.items[first:], frozenset(place - first for place in places), ends


def _renamed(entry: ArcFilter, prefix: Tokens, is_single: bool, *, glued: bool) -> Tokens:
    """Return a prefix after a filter has renamed its topics. Raises `TooLarge` if that changes more than the prefix."""
    if not (entry.strip or entry.add or entry.whole):
        return prefix
    if is_single:
        return entry.renamed(prefix, glued=glued)
    if entry.whole or "" in entry.add or (len(entry.strip) >= len(prefix) and overlap(entry.strip, prefix)):
        raise TooLarge
    return entry.renamed(prefix, glued=False)


def _required_routes(requirement: Requirement, connected: Callable[[str, int], int]) -> tuple[int, ...]:
    """Return 1 for each route that a colour requires, and 0 for each that it exempts."""
    sources = (connected(requirement.topic.name, subscriber.broker) for subscriber in requirement.subscribers)
    return tuple([required >> publisher & 1 for required in sources for publisher in requirement.publishers])


def skipped_keys(loaded: LoadedTopology, wanted: frozenset[str] | None) -> frozenset[str]:
    """Return the keys of the entries of ``topics`` whose delivery cannot change the state of the `wanted` ones."""
    topology = loaded.topology
    if topology is None or wanted is None or sum(topic.routes for topic in topology.topics) <= SKIP_FROM:
        return frozenset()
    # An unknown right or store of one requirement leaves all incomplete, and any subscriber can create demand.
    has_demand = any(link.demand_hops is not None for link in topology.links)
    if loaded.configuration is not None or topology.clusters or has_demand:
        return frozenset()
    return frozenset(topic.name for topic in topology.topics) - wanted
