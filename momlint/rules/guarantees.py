"""Records what a topology guarantees for each written entry of ``topics``, for the verdict.

Nothing here checks anything. The records repeat what the file requires, within the properties that an analyser has
checked. The verdict shows them only if those properties hold.

A *written entry* is one key of ``topics`` in the file. Its *matches* are the topics that it expands to: ``"sales/{n}"``
with a ``for_each`` of 200 shops has 200. A *level* has the entries with the same ``tolerate``, ``durable``,
``max_outage`` and limit on the size of a message. The verdict describes each level once.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence, Set
from functools import cache, cached_property
from typing import TYPE_CHECKING, Final, TypeVar

from momlint.base.name_groups import NameGroups
from momlint.base.phrasing import LISTED, counted, joined, listed
from momlint.base.regex import expression_in
from momlint.findings import Place, Proof
from momlint.findings.guarantees import (
    EntryGuarantee,
    Failover,
    Guarantees,
    LevelGuarantee,
    Scope,
    TopologySize,
    UnprotectedEnds,
    Variables,
)
from momlint.findings.verdict import MAX_EXEMPTIONS, ClientRole, Limit, Property
from momlint.model.facts.amounts import seconds_of
from momlint.model.facts.backlogs import QUEUE_RULES
from momlint.model.facts.designed_stores import stored_subject
from momlint.model.topology.covering import as_expression, is_filter
from momlint.model.topology.service_levels import default_tolerate
from momlint.model.topology.takeover import ROLES, Role, targets_of
from momlint.model.topology.written_entries import topic_label, variables_in_key, written_items
from momlint.prove.exemptions import BrokerLosses
from momlint.rules.wording import covered_losses

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.resolved import Topic, Topology
    from momlint.model.topology.tolerated import Tolerate
    from momlint.rules.interface import Outcome

Number = TypeVar("Number", int, float)

#: With more entries than this, a long list of brokers is cut short instead of being searched for patterns.
_MAX_WITH_PATTERNS: Final = 1_000
#: An entry names the failovers of this many brokers one by one.
_MAX_FAILOVERS: Final = 4


def counted_links(topology: Topology) -> set[int]:
    """Return the index of one link for each that the user sees. A product's connection has a link in each direction."""
    # A link that sends a copy for each filter has several parts, which share its place and its ends.
    first_parts: dict[tuple[Place, int, int], int] = {}
    for index, link in enumerate(topology.links):
        first_parts.setdefault((link.place, link.tail, link.head), index)
    connections: dict[object, int] = {}
    for index in first_parts.values():
        link = topology.links[index]
        is_shared = link.kind is not None and link.wire is not None
        connections.setdefault((link.wire, frozenset((link.tail, link.head))) if is_shared else link.id, index)
    return set(connections.values())


def size_of(topology: Topology) -> TopologySize:
    """Count the clusters, servers and links that a topology file declares."""
    external = {broker.id for broker in topology.brokers if broker.external}
    clusters = [cluster for cluster in topology.clusters if cluster.name not in external]
    designed_members = (member for cluster in clusters if cluster.is_designed for member in cluster.members)
    return TopologySize(
        product=topology.product or "",
        brokers=len(topology.brokers),
        arcs=len(topology.links),
        links=len(counted_links(topology)),
        clusters=len(clusters),
        servers=sum(len(cluster.members) for cluster in clusters),
        external=len(external),
        controllers=sum(member.holds_nothing for member in designed_members),
    )


def guarantees_of(loaded: LoadedTopology, outcome: Outcome) -> tuple[Guarantees, ...]:
    """Return the guarantees of a topology, or none if a check has refuted a requirement."""
    proof = outcome.proof
    if proof.violated or any(requirement.violated for requirement in proof.requirements):
        return ()
    return (_Collector(loaded, proof).guarantees(outcome.summary.pairs),)


class _Collector:
    """Collects the guarantees of one topology from the `proof` of its analyser."""

    def __init__(self, loaded: LoadedTopology, proof: Proof) -> None:
        assert loaded.topology is not None
        self._loaded = loaded
        self._topology = topology = loaded.topology
        self._proof = proof
        self._numbers = {broker.id: number for number, broker in enumerate(topology.brokers)}
        self._names = tuple(topology.names.shown(broker.id) for broker in topology.brokers)
        self._groups = NameGroups(self._names)
        self._clusters = {cluster.name for cluster in topology.clusters if cluster.is_designed}
        self._default = default_tolerate(topology)
        self._has_failures = Property.FAULT_TOLERANCE in proof.checked
        self._with_routes = {requirement.topic for requirement in proof.requirements if requirement.routes}
        self._written = self._written_entries()
        # Many entries have the same brokers and the same `tolerate`.
        self._brokers = cache(self._describe_brokers)
        self._moves = cache(self._find_moves)
        #: The phrase for each list of ``never_others``, by its identity. Thousands of entries may share one.
        self._others: dict[int, str] = {}

    @cached_property
    def _losses(self) -> BrokerLosses:
        return BrokerLosses(self._topology)

    def guarantees(self, pairs: int) -> Guarantees:
        topology = self._topology
        by_level: dict[tuple[Tolerate | None, bool, str | None, int | None], list[EntryGuarantee]] = {}
        sizes = {entry.topic: entry.message_bytes for entry in self._proof.requirements if entry.message_bytes}
        for position, (key, topics) in enumerate(self._written):
            first = topics[0]
            size = min((sizes[topic.name] for topic in topics if topic.name in sizes), default=None)
            level = first.tolerate, first.durable, first.max_outage and _shortest_outage(topics), size
            by_level.setdefault(level, []).append(self._entry(key, position, topics))
        levels = []
        for (own_tolerate, is_durable, max_outage, size), entries in by_level.items():
            tolerate = own_tolerate or self._default
            outlasts = self._outlasts(tolerate, max_outage) if is_durable else ""
            if size is not None:
                outlasts += f", if the waiting messages average at most {counted(size, 'byte')}"
            levels.append(LevelGuarantee(self._scope(tolerate), tuple(entries), is_durable, outlasts))
        return Guarantees(
            brokers=self._names,
            scope=self._scope(self._default),
            file=self._loaded.source.file,
            levels=tuple(levels),
            has_subscriptions=bool(self._proof.with_subscriptions),
            pairs=0 if topology.topics else pairs,
            syntax=topology.syntax,
            path=self._path(),
            stopped_ends=self._stopped_ends(),
            unprotected=self._unprotected(),
            lost_holders=self._lost_holders(),
            settled=self._settled(),
            clusters=tuple(sorted(self._clusters)),
            is_design=self._loaded.configuration is None and topology.product in QUEUE_RULES,
            variables=tuple(self._variables()) if self._proof.settings else (),
            failovers=self._failovers(),
        )

    def _variables(self) -> Iterator[Variables]:
        """Yield the variables in the keys of the entries of ``brokers``, and then of ``topics``."""
        origins = self._loaded.origins
        matches = (origins.match_at(topic.place) for topic in self._topology.topics if origins.has_matches)
        rows = *origins.broker_rows.declared.values(), *(match.row for match in matches if match and match.row)
        by_entry: dict[Place, list[Mapping[str, str]]] = {}
        for row in rows:
            by_entry.setdefault(row.entry.place, []).append(row.values)
        for place, all_values in by_entry.items():
            names = tuple(name for name in variables_in_key(place) if name in all_values[0])
            if names:
                yield Variables(names, tuple(tuple(values.get(name, "") for name in names) for values in all_values))

    def _written_entries(self) -> list[tuple[str, list[Topic]]]:
        """Return the key and the matches of each written entry, in file order.

        Rows may give the matches of one entry different service levels. Each match then counts as an entry.
        """
        origins = self._loaded.origins
        entries: list[tuple[str, list[Topic]]] = []
        expanded: dict[Place, list[Topic]] = {}
        has_matches = origins.has_matches
        for topic in self._topology.topics:
            match = origins.match_at(topic.place) if has_matches else None
            if match is None or match.entry.section != "topics":
                entries.append((topic.name, [topic]))
            elif match.entry in expanded:
                expanded[match.entry].append(topic)
            else:
                expanded[match.entry] = [topic]
                entries.append((topic_label(match.entry, topic.name), expanded[match.entry]))
        alike: list[tuple[str, list[Topic]]] = []
        for key, topics in entries:
            if len(topics) == 1 or len({(topic.tolerate, topic.durable) for topic in topics}) == 1:
                alike.append((key, topics))
            else:
                alike += ((topic.name, [topic]) for topic in topics)
        return alike

    def _entry(self, key: str, position: int, topics: Sequence[Topic]) -> EntryGuarantee:
        first = topics[0]
        if len(topics) == 1 and first.is_plain and first.name == key and not self._has_more_to_say:
            # This is the usual entry of a large file.
            count = int(first.name in self._with_routes or bool(first.wildcard_subscribers))
            subscribers = self._brokers(first.subscribers + first.wildcard_subscribers)
            publishers = self._brokers(first.publishers)
            ends = publishers, subscribers, _is_local(first)
            return EntryGuarantee(key, position, (key,), count, *ends, allows_duplicates=first.allows_duplicates)
        delivered = self._delivered(topics)
        has_stores = all(
            self._topology.entry_stores.get(topic.name) and topic.name not in self._unstored for topic in topics
        )
        has_budgets = Property.BUDGETS in self._proof.checked
        return EntryGuarantee(
            key=key,
            position=position,
            matches=tuple(topic.name for topic in topics),
            topics=len({topic.filter for topic in delivered}),
            publishers=self._shared(topics, "publishers", self._publishers),
            subscribers=self._shared(topics, "subscribers", self._subscribers),
            topic=first.filter if all(topic.filter == first.filter for topic in topics) else "",
            is_local=all(map(_is_local, topics)),
            never=self._shared(topics, "never", self._never),
            never_others=self._shared(topics, "never_others", self._never_others),
            forbids_publisher=any(map(_forbids_publisher, topics)),
            arrives_as=self._shared(topics, "arrives_as", _arrives_as),
            expression=_expression(topics) if self._topology.syntax_facts.has_regex else "",
            allows_duplicates=any(topic.allows_duplicates for topic in topics),
            max_latency_ms=_highest([topic.max_latency_ms for topic in topics]) if has_budgets else None,
            normal_latency_ms=_highest([topic.normal_latency_ms for topic in topics]) if has_budgets else None,
            max_hops=_highest([topic.max_hops for topic in topics]) if has_budgets else None,
            stays_writable=bool(delivered) and has_stores and self._has_failures,
            failover=self._failover(delivered),
            is_filtered=self._loaded.content is not None and first.message is None,
        )

    def _delivered(self, topics: Sequence[Topic]) -> list[Topic]:
        return [topic for topic in topics if topic.name in self._with_routes or topic.wildcard_subscribers]

    @cached_property
    def _unstored(self) -> set[str]:
        """Return the entries whose messages meet no declared cluster."""
        return {key for limit in self._proof.limits if limit.name == "idle-replicas" for key in limit.subjects}

    @cached_property
    def _has_more_to_say(self) -> bool:
        """Return whether even a plain entry may need the clauses about failover, stores or content filters."""
        topology = self._topology
        return bool(topology.takeover or topology.entry_stores or self._loaded.content is not None)

    def _shared(self, topics: Sequence[Topic], key: str, describe: Callable[[Topic], str]) -> str:
        """Describe a key of some matches. If they differ in it, quote what the file says, such as ``shop-{n}``."""
        first = describe(topics[0])
        if all(describe(topic) == first for topic in topics[1:]):
            return first
        match = self._loaded.origins.match_at(topics[0].place)
        assert match is not None
        items = written_items(self._loaded, match.entry.below(key))
        return listed(items) if items else f"the {key.replace('_', ' ')} of each match"

    def _describe_brokers(self, brokers: tuple[int, ...]) -> str:
        names = [self._names[broker] for broker in brokers]
        if len(names) <= LISTED or len(self._written) > _MAX_WITH_PATTERNS or self._loaded.content is not None:
            return listed(names)
        return self._groups.described(names, "cluster" if self._clusters.issuperset(names) else "broker")

    def _publishers(self, topic: Topic) -> str:
        brokers = self._brokers(tuple(topic.named_publishers))
        return _together(brokers, _services(topic, "publishers"))

    def _subscribers(self, topic: Topic) -> str:
        readers = [*topic.named_subscribers, *topic.wildcard_subscribers]
        queues = []
        for queue in topic.named_queues:
            if queue.inlet.consumer is None:
                queues.append(f"the queue `{queue.name}` at `{self._names[queue.broker]}`")
            else:
                readers += map(self._numbers.__getitem__, queue.inlet.consumer.servers)
        brokers = self._brokers(tuple(readers))
        return _together(brokers, listed(queues, plain=True), _services(topic, "subscribers"))

    def _never(self, topic: Topic) -> str:
        hosted = {node for node, _ in topic.never_hosted}
        brokers = tuple(broker for broker in topic.never.always if broker not in hosted)
        described = self._brokers(brokers)
        if len(brokers) > 1:
            described = f"any of {described}"
        return _together(described, _services(topic, "never"))

    def _never_others(self, topic: Topic) -> str:
        others = topic.never.others
        if id(others) not in self._others:
            self._others[id(others)] = self._brokers(tuple(others))
        return self._others[id(others)]

    def _roles_by_move(self, topics: Sequence[Topic]) -> dict[tuple[int, tuple[int, ...]], set[Role]]:
        """Return the clients of some entries that move in a covered failure, by their broker and its targets."""
        roles_by_move: dict[tuple[int, tuple[int, ...]], set[Role]] = {}
        if not (self._topology.takeover and self._has_failures):
            return roles_by_move
        for topic in topics:
            for role, brokers in zip(ROLES, (topic.publishers, topic.subscribers), strict=True):
                for move in self._moves(brokers, role, topic.tolerate or self._default):
                    roles_by_move.setdefault(move, set()).add(role)
        return roles_by_move

    def _failovers(self) -> tuple[Failover, ...]:
        if not self._topology.takeover:
            return ()
        failovers: list[Failover] = []
        for (broker, targets), roles in self._roles_by_move(self._delivered(self._topology.topics)).items():
            standbys = tuple(self._names[target] for target in targets)
            failovers += (Failover(role, self._names[broker], standbys) for role in sorted(roles))
        return tuple(failovers)

    def _failover(self, topics: Sequence[Topic]) -> str:
        """Say where the clients of some entries move in a covered failure."""
        roles_by_move = self._roles_by_move(topics)
        if len(roles_by_move) > _MAX_FAILOVERS:
            failed = tuple(dict.fromkeys(broker for broker, _ in roles_by_move))
            return f"its clients at {self._brokers(failed)} fail over as `takeover` says"
        moves_of: dict[str, list[str]] = {}
        for (broker, targets), roles in roles_by_move.items():
            clients = "clients" if len(roles) > 1 else next(iter(roles))
            standbys = joined([f"`{self._names[target]}`" for target in targets], "or")
            moves_of.setdefault(clients, []).append(f"from `{self._names[broker]}` to {standbys}")
        return ", and ".join(f"its {clients} fail over {joined(moves)}" for clients, moves in moves_of.items())

    def _find_moves(
        self, brokers: tuple[int, ...], role: Role, tolerate: Tolerate | None
    ) -> list[tuple[int, tuple[int, ...]]]:
        """Return those of some brokers that a covered failure stops, each with its targets, if it has any."""
        moves = []
        for broker in brokers:
            targets = targets_of(self._topology.takeover, broker, role)
            if targets and (self._losses.colour([broker]) or self._losses.tolerated(tolerate, [broker])):
                moves.append((broker, targets))
        return moves

    def _scope(self, tolerate: Tolerate | None) -> Scope:
        """Return the scenarios and the tolerated failures in which the entries with this ``tolerate`` hold."""
        topology = self._topology
        is_routed = topology.protocol != "relay"
        colours = [colour for colour in topology.colours if not colour.incomplete]
        # Recovery tables have routes only for the declared colours.
        has_tables = topology.recovery_rows is not None or topology.recovery_file is not None
        has_normal_operation = not (is_routed and topology.colours_declared and has_tables)
        has_normal_operation = has_normal_operation or not all(colour.has_failures for colour in colours)
        scenarios = [colour.name for colour in colours if colour.has_failures]
        if self._proof.with_planned_levels and topology.planned is not None:
            # A planned colour binds only the entries that tolerate its failure.
            scenarios = [name for name in scenarios if name not in topology.planned.scenarios]
        if not self._has_failures:
            return Scope(has_normal_operation, tuple(scenarios) if is_routed else ())
        if is_routed and not self._proof.promise_kept:
            return Scope(has_normal_operation, tuple(scenarios))
        losses = covered_losses(topology, tolerate, with_domains=bool(self._proof.domain_outages))
        return Scope(has_normal_operation, tuple(scenarios), losses)

    def _outlasts(self, tolerate: Tolerate | None, max_outage: str | None) -> str:
        """Describe the outages and restarts that the messages of a ``durable`` entry survive."""
        length = f" for up to {max_outage}" if max_outage else ""
        of_subscriber = f"the outage of a subscriber{length}" if max_outage else ""
        has_restarts = tolerate is not None and tolerate.restarts
        # Without the property, no durable route leaves its broker.
        if self._topology.links and Property.DURABILITY in self._proof.checked:
            if has_restarts:
                return f"the restart of any one broker, also during the outage of a link{length}"
            return f"the outage of any one link{length}"
        restart = "the restart of any one broker" if has_restarts else ""
        return ", and ".join(filter(None, (restart, of_subscriber)))

    def _path(self) -> str:
        if Property.DUPLICATE_FREEDOM not in self._proof.checked:
            return ""
        if any(link.deduplicated for link in self._topology.links):
            return "by one path, or with its duplicates removed"
        return "by one path"

    def _stopped_ends(self) -> tuple[str, ...]:
        """Name the ends of exempt routes that a tolerated failure stops together with all their failover targets."""
        routes = self._proof.exemptions
        ends: set[str] = set()
        for route in routes:
            if route.colour is None:
                ends.update((route.publisher, route.subscriber))
        if len(routes) >= MAX_EXEMPTIONS:  # The list omits some routes.
            ends.update(self._topology.brokers[broker].id for broker in self._ends())
        if not ends:
            return ()
        topology = self._topology
        stopped = []
        for number, broker in enumerate(topology.brokers):
            if broker.id not in ends:
                continue
            servers = {(number, *targets_of(topology.takeover, number, role)) for role in ROLES}
            if any(self._losses.tolerated(topology.tolerate, down) for down in servers):
                stopped.append(self._names[number])
        return tuple(stopped)

    def _ends(self) -> set[int]:
        """Return the brokers that may have the end of a required route."""
        topology = self._topology
        if self._proof.with_subscriptions or not topology.topics:
            return set(range(len(topology.brokers)))
        ends: set[int] = set()
        for topic in topology.topics:
            ends.update(topic.publishers, topic.subscribers)
            ends.update(queue.broker for queue in topic.queues)
        return ends

    def _unprotected(self) -> UnprotectedEnds | None:
        """Return the unprotected brokers and clusters, with the entries that depend on them, or None without any."""
        topology = self._topology
        entries = topology.tolerate.unprotected_entries.values() if topology.tolerate else ()
        brokers = {broker for selected in entries for broker in selected}
        clusters = set(topology.unprotected_clusters)
        if clusters:
            brokers.update(number for number, broker in enumerate(topology.brokers) if broker.id in clusters)
        holders, stored = self._deployed_holders() if topology.streams else self._unprotected_streams(brokers)
        if not brokers:
            return UnprotectedEnds(holders, (), (), "", holders, stored) if holders else None
        hosted = set(topology.with_hosted(brokers))
        receives, sends = [], []
        for key, topics in self._written:
            if any(not hosted.isdisjoint(_receivers(topic)) for topic in topics):
                receives.append(key)
            if any(not hosted.isdisjoint(topic.publishers) and set(_receivers(topic)) - hosted for topic in topics):
                sends.append(key)
        names = tuple(self._names[broker] for broker in sorted(brokers))
        example = self._isolating_loss(min(brokers))
        return UnprotectedEnds(names, tuple(receives), tuple(sends), example, holders, stored)

    def _unprotected_streams(self, unprotected: Set[int]) -> tuple[tuple[str, ...], tuple[str, ...]]:
        """Return the unprotected brokers whose streams serve routes between others, and the keys of those."""
        topology = self._topology
        numbers = {topology.brokers[broker].id: broker for broker in unprotected}
        holders: set[int] = set()
        keys: dict[str, None] = {}
        for key, topics in self._written:
            for topic in topics:
                stored = stored_subject(topology.entry_stores.get(topic.name, ()))
                names = (name for origin in stored.origins for name in origin.brokers) if stored else ()
                for broker in (numbers[name] for name in names if name in numbers):
                    is_only_end = (broker,) in (topic.publishers, topic.subscribers) and broker not in topology.takeover
                    if topology.brokers[broker].id in self._clusters and not is_only_end:
                        holders.add(broker)
                        keys[key] = None
        return tuple(self._names[broker] for broker in sorted(holders)), tuple(keys)

    def _deployed_holders(self) -> tuple[tuple[str, ...], tuple[str, ...]]:
        """Like `_unprotected_streams`, for the clusters whose deployed streams the consumers need."""
        topology = self._topology
        clusters = [cluster for cluster in topology.clusters if cluster.is_unprotected]
        if not clusters:
            return (), ()
        holders: set[str] = set()
        keys: dict[str, None] = {}
        for key, topics in self._written:
            for topic in topics:
                streams = _streams_read(topology, topic)
                for cluster in clusters:
                    servers = {self._numbers[node] for node in cluster.nodes if node in self._numbers}
                    is_only_end = servers.issuperset(topic.publishers) or servers.issuperset(_receivers(topic))
                    serves_others = not (is_only_end and servers.isdisjoint(topology.takeover))
                    if serves_others and streams.intersection(cluster.nodes):
                        holders.add(cluster.name)
                        keys[key] = None
        return tuple(sorted(holders)), tuple(keys)

    def _isolating_loss(self, broker: int) -> str:
        """Name a tolerated failure that stops all neighbours of a broker, or else the broker itself."""
        topology = self._topology
        neighbours: set[int] = set()
        for link in topology.links:
            if broker in (link.tail, link.head):
                neighbours.update((link.tail, link.head), *(standbys for _, standbys in link.alternatives))
        neighbours.discard(broker)
        loss = self._losses.tolerated(topology.tolerate, sorted(neighbours), up=broker) if neighbours else None
        loss = loss or self._losses.tolerated(topology.tolerate, [broker])
        if loss is None:
            return ""
        failed = [f"{topology.groups[group].noun} `{topology.groups[group].name}`" for group in loss.groups]
        failed += (f"`{server.member or self._names[server.broker]}`" for server in loss.servers)
        return f"the loss of {joined(failed)}"

    def _lost_holders(self) -> tuple[str, ...]:
        """Name the brokers that may hold waiting messages and that a covered failure stops, for ``lost-broker``."""
        if Limit("lost-broker") not in self._proof.limits:
            return ()
        holders = {link.tail for link in self._topology.links}
        holders.update(link.head for link in self._topology.links if not link.one_way)
        for topic in self._topology.topics:
            if topic.durable:
                holders.update(topic.publishers, _receivers(topic))
        return tuple(self._names[broker] for broker in sorted(holders) if self._losses.may_lose(broker))

    def _settled(self) -> tuple[str, ...]:
        """Return ``topic-names`` if the file lists every topic by name. The checks then know each name."""
        topology = self._topology
        if self._loaded.configuration is not None or topology.subscriptions or topology.publications:
            return ()
        return () if any(topic.is_filter for topic in topology.topics) else ("topic-names",)


def _receivers(topic: Topic) -> Iterator[int]:
    yield from topic.subscribers
    yield from topic.wildcard_subscribers
    yield from (queue.broker for queue in topic.queues)


def _streams_read(topology: Topology, topic: Topic) -> set[str]:
    """Return the nodes of the streams that the consumers of an entry read, and of all streams that those copy."""
    pending: list[str] = []
    for queue in topic.queues:
        for reader in (queue, *queue.standbys):
            if reader.inlet.consumer is not None:
                pending += (node for node, _ in reader.inlet.consumer.streams)
    found: set[str] = set()
    while pending:
        node = pending.pop()
        if node not in found and node in topology.streams:
            found.add(node)
            pending += (source.node for source in topology.streams[node].sources)
    return found


def _shortest_outage(topics: Sequence[Topic]) -> str:
    """Return the ``max_outage`` that all matches of an entry survive."""
    return min({topic.max_outage for topic in topics if topic.max_outage}, key=seconds_of)


def _forbids_publisher(topic: Topic) -> bool:
    return any(publisher in topic.never.always for publisher in topic.publishers)


def _is_local(topic: Topic) -> bool:
    has_other_ends = topic.queues or topic.clients or topic.wildcard_subscribers
    return len(topic.publishers) == 1 and topic.publishers == topic.subscribers and not has_other_ends


def _expression(topics: Sequence[Topic]) -> str:
    """Return the regular expression of a Kafka filter that is the ``arrives_as`` of all matches, or an empty string."""
    text = topics[0].arrives_as or ""
    is_glob = is_filter(text, "kafka") and expression_in(text) is None
    return as_expression(text) if is_glob and all(topic.arrives_as == text for topic in topics) else ""


def _arrives_as(topic: Topic) -> str:
    return f"`{topic.arrives_as}`" if topic.arrives_as else ""


def _services(topic: Topic, role: ClientRole) -> str:
    names = [*dict.fromkeys(end.name for end in topic.clients_in(role))]
    if not names:
        return ""
    return f"the {'service' if len(names) == 1 else 'services'} {listed(names)}"


def _together(*phrases: str) -> str:
    return ", and ".join(filter(None, phrases))


def _highest(limits: Sequence[Number | None]) -> Number | None:
    """Return the limit that all matches meet, or None if one has none."""
    stated = [limit for limit in limits if limit is not None]
    return max(stated) if len(stated) == len(limits) else None
