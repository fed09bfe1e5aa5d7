"""Names and declares each RabbitMQ broker's exchanges, queues, bindings, policies, upstreams, shovels and permissions.

A permission is a regular expression for the names of exchanges and queues alike. A link gets a list of the names that
it needs. Applications get every name except a list, so that they can have their own queues and exchanges:

| Permission    | Allows                                   | Applications lack it for                      |
|---------------|------------------------------------------|-----------------------------------------------|
| ``configure`` | Declaring and deleting                   | Everything that the plan has                  |
| ``write``     | Publishing, and binding to a destination | The objects of links, and the planned queues  |
| ``read``      | Consuming, and binding from a source     | The objects of links                          |

If such a list is too long for the broker's release, applications lose every name that ends like an internal exchange.
A link's list is always exact.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Hashable, Iterable, Iterator, Sequence
from itertools import chain
from typing import Final, Literal, NamedTuple

from momlint.base.versions import Version, parse_version
from momlint.findings import Place
from momlint.model.facts import rabbitmq as facts
from momlint.model.facts.images import RABBITMQ
from momlint.model.facts.rabbitmq import PATTERN_BYTES, pattern_bytes
from momlint.model.network.topics import EVERYTHING, Words
from momlint.model.topology.exchanges import DEFAULT_EXCHANGE, Exchanges
from momlint.plan.design import OPERATOR, Design, Login, Server, application_login, link_login, servers_of
from momlint.plan.rabbitmq.links import UNCHANGED, Feed, Passage, PlannedLink, Queues, Selection, SubscriberQueue
from momlint.plan.rabbitmq.name_patterns import FEDERATION_PREFIX, any_of, link_ending
from momlint.plan.rabbitmq.objects import (
    ERLANG_PATTERN_BYTES,
    Binding,
    Definitions,
    Exchange,
    LinkRights,
    Parameter,
    Policy,
    Queue,
    QueueUse,
    Uris,
    earlier_brokers,
    free_name,
    numbered,
)

SHOVEL_PLUGIN: Final = "rabbitmq_shovel"
#: An exchange without bindings. A message that is routed to it does not go to the alternate exchange.
_DISCARD: Final = "discard"
#: RabbitMQ's default size of a quorum queue, which is the smallest that survives the loss of a node.
_USUAL_REPLICAS: Final = 3

_EVERY_NAME: Final = ".*"
_NO_NAME: Final = "^$"


class Plan:
    """The definitions of all brokers. An external broker has the objects that its owner must declare."""

    def __init__(self, design: Design, exchanges: Exchanges, links: Sequence[PlannedLink]) -> None:
        self._design = design
        self._exchanges = exchanges
        self._reserved_exchanges, self._reserved_queues = {*exchanges.named}, {*exchanges.queues}
        self.queues = Queues(design)
        self.brokers = [_no_objects(design, broker) for broker in range(len(design.topology.brokers))]
        self.passages: list[Passage] = []
        earlier = earlier_brokers(design.earlier)
        self._earlier = [earlier[definitions.name] for definitions in self.brokers]
        self._link_ids = {planned.link.id for planned in links}
        #: The queues and filtering exchanges that the links of one choice share.
        self._shared: dict[Hashable, str] = {}
        #: The link, or the choice of links, that reads each queue of federation, by its broker and name.
        self._readers: dict[tuple[int, str], Hashable] = {}
        #: The upstreams of each federated exchange, by its broker and name.
        self._upstreams: dict[tuple[int, str], list[str]] = defaultdict(list)
        self._login_labels: set[str] = set()
        self._add_published_exchanges()
        self._add_subscribers_queues()
        for planned in links:
            login, rights = self._add_login(planned)
            if planned.is_shovel:
                self._add_shovels(planned, login, rights)
            else:
                self._add_upstreams(planned, login, rights)
        self._add_federation_policies()
        for definitions, before in zip(self.brokers, self._earlier, strict=True):
            # Without its plugin, the leftovers of a federation link fail every publish until the job removes them.
            definitions.plugins |= before.plugins
            definitions.earlier_link_objects = before.link_objects()

    def _add_login(self, planned: PlannedLink) -> tuple[Login, LinkRights]:
        """Give a link a login without rights. All the brokers that it dials share the returned record."""
        source, target = (self.brokers[ends[0]].name for ends in (planned.sources, planned.targets))
        label = free_name(f"{source}-to-{target}".lower(), self._login_labels)
        self._login_labels.add(label)
        login = link_login(label)
        rights = LinkRights(planned.link.place, is_handed_over=self._design.topology.brokers[planned.owner].external)
        for broker in planned.dialled:
            self.brokers[broker].link_rights[login] = rights
        return login, rights

    def _add_published_exchanges(self) -> None:
        topology = self._design.topology
        published = [(topic.filter, topic.publishers, topic.place) for topic in topology.topics]
        published += ((ends.filter, ends.publishers, ends.requirement.topic.place) for ends in self._design.routes)
        published += ((item.filter, (item.broker,), item.place) for item in topology.publications or ())
        for topic, brokers, place in published:
            for address in self._exchanges.matching(topic):
                self._declare(brokers, address.exchange, place)

    def _declare(self, brokers: Iterable[int], exchange: str, place: Place) -> None:
        if not exchange.startswith("amq."):
            for broker in brokers:
                self.brokers[broker].exchanges.setdefault(exchange, Exchange(place))

    def _add_subscribers_queues(self) -> None:
        by_broker: dict[int, list[SubscriberQueue]] = defaultdict(list)
        for queue in self.queues.of_subscribers:
            by_broker[queue.broker].append(queue)
        for broker, queues in by_broker.items():
            earlier = self._earlier[broker]
            labels = [_unreserved(queue.filter.removesuffix(".#")) for queue in queues]
            topics = [self._bound_topics(queue) for queue in queues]
            for queue, label, kept in zip(queues, labels, earlier.subscribers_queues(labels, topics), strict=True):
                self._add_subscribers_queue(queue, self._queue_name(broker, label, kept))

    def _queue_name(self, broker: int, label: str, kept: str | None) -> str:
        """Return the `kept` name unless the design now has a queue of that name, or else one that no queue has had."""
        if kept is not None and kept not in self._reserved_queues:
            return kept
        return free_name(label, self._reserved_queues, self.brokers[broker].queues, self._earlier[broker].queues)

    def _bound_topics(self, queue: SubscriberQueue) -> list[str]:
        return sorted(address.topic for address in self._exchanges.matching(queue.filter) if address.queue is None)

    def _add_subscribers_queue(self, queue: SubscriberQueue, name: str) -> None:
        definitions = self.brokers[queue.broker]
        for address in self._exchanges.matching(queue.filter):
            replicas = queue.replicas
            if not (queue.has_stated_replicas or self._earlier[queue.broker].has_classic_queue(address.queue or name)):
                replicas = self._raised_in_cluster(queue.broker, replicas)
            self._add_queue(queue.broker, address.queue or name, queue.place, replicas)
            if address.queue is None:
                self._declare([queue.broker], address.exchange, queue.place)
                _bind(definitions, address.exchange, "queue", name, [address.key])
        if topics := self._bound_topics(queue):
            definitions.uses[name] = QueueUse("subscribers", topics, queue.is_durable)

    def _add_queue(self, broker: int, name: str, place: Place, replicas: int) -> None:
        """Declare a queue, with its earlier type if that can have the replicas.

        Only a quorum queue can get further replicas later, so each new queue of a cluster of three nodes is one.
        """
        earlier = self._earlier[broker].queues.get(name)
        prefers_quorum = earlier.is_quorum if earlier else self._has_usual_size(broker)
        self.brokers[broker].add_queue(name, Queue(place, replicas, is_quorum=replicas > 1 or prefers_quorum))

    def _has_usual_size(self, broker: int) -> bool:
        return len(servers_of(self._design, broker)) >= _USUAL_REPLICAS

    def _link_replicas(self, broker: int) -> int:
        needed = self.queues.link_replicas(broker)
        return needed if self._earlier[broker].has_classic_links else self._raised_in_cluster(broker, needed)

    def _raised_in_cluster(self, broker: int, needed: int) -> int:
        """Return `needed` replicas, but three in place of one if the cluster has three nodes."""
        return _USUAL_REPLICAS if needed == 1 and self._has_usual_size(broker) else needed

    def _select(
        self, planned: PlannedLink, selection: Selection, kind: Literal["queue", "exchange"], destination: str
    ) -> None:
        """Route the messages of a selection to a queue or an exchange, at each source of a link."""
        place = planned.link.place
        self._declare(planned.sources, selection.exchange, place)
        for definitions in (self.brokers[source] for source in planned.sources):
            _bind(definitions, selection.exchange, kind, destination, selection.keys)
        if not selection.gated_keys:
            return
        # The gate exchange discards the exceptions. Its alternate exchange gets all other messages.
        label = f"{_unreserved(selection.exchange)}-to-{self._target_name(planned)}"
        passed = destination if kind == "exchange" else self._add_internal_exchange(planned, label)
        gate = self._add_internal_exchange(planned, f"{label}-gate", alternate=passed)
        discard = free_name(_DISCARD, self._reserved_exchanges)
        for definitions in (self.brokers[source] for source in planned.sources):
            definitions.exchanges.setdefault(discard, Exchange(place, is_internal=True))
            _bind(definitions, selection.exchange, "exchange", gate, selection.gated_keys)
            _bind(definitions, gate, "exchange", discard, selection.exceptions)
            if kind == "queue":
                _bind(definitions, passed, "queue", destination, [EVERYTHING])

    def _add_internal_exchange(
        self, planned: PlannedLink, label: str, alternate: str | None = None, kept: str | None = None
    ) -> str:
        """Declare an exchange, under the `kept` name if that is free. An import cannot change an earlier exchange."""
        sources = [self.brokers[source].exchanges for source in planned.sources]
        names = chain([kept] if kept else [], self._fitting_names(planned, label, alternate))
        name = next(name for name in names if not any(name in taken for taken in (self._reserved_exchanges, *sources)))
        for exchanges in sources:
            exchanges[name] = Exchange(planned.link.place, is_internal=True, alternate=alternate)
        return name

    def _fitting_names(self, planned: PlannedLink, label: str, alternate: str | None) -> Iterator[str]:
        for name in numbered(label):
            if all(self._earlier[source].admits_internal_exchange(name, alternate) for source in planned.sources):
                yield name

    def _target_name(self, planned: PlannedLink) -> str:
        choice = planned.link.choice
        if choice is not None and planned.is_shovel:
            return choice.group
        return self.brokers[planned.targets[0]].name.replace(".", "-")

    def _limit(self, planned: PlannedLink, queue: str, policy_name: str) -> None:
        """Give the queue of a link its limits. A policy can change them later, whereas arguments cannot."""
        for source in planned.sources:
            definition = {**planned.limits}
            if (replicas := self._link_replicas(source)) > 1:
                if not planned.is_shovel:
                    definition[facts.RECONCILED_SIZE.name] = replicas
                # By default, a quorum queue drops a message after 20 deliveries, such as to a link that keeps failing.
                definition["delivery-limit"] = -1
            policies, policy = self.brokers[source].policies, Policy("queues", queue, definition)
            if definition and policies.get(policy_name) != policy:
                policies[free_name(policy_name, policies)] = policy

    def _add_shovels(self, planned: PlannedLink, login: Login, rights: LinkRights) -> None:
        owner = self.brokers[planned.owner]
        label = f"to-{self.brokers[planned.targets[0]].name}"
        if not planned.pushes:
            label = f"from-{self.brokers[planned.sources[0]].name}"
        for position, feed in enumerate(planned.content.feeds):
            owner.plugins.add(SHOVEL_PLUGIN)
            for source, read in self._shovel_sources(planned, position, feed):
                destination = self._shovel_destination(planned, feed, read)
                value = {
                    "src-uri": Uris(() if planned.pushes else planned.sources),
                    **source,
                    "dest-uri": Uris(planned.targets if planned.pushes else ()),
                    **destination,
                }
                name = label if feed.queue is None else f"{feed.queue}-{label}"
                owner.shovels[free_name(name, owner.shovels)] = Parameter(planned.link.shown_id, login, value)
                if "dest-queue" in destination:
                    # The shovel declares its queue passively, which needs some permission on it.
                    rights.write |= {DEFAULT_EXCHANGE, str(destination["dest-queue"])}
                    if self._needs_configure(planned.targets):
                        rights.configure.add(str(destination["dest-queue"]))
                else:
                    rights.write.update(_destination_exchanges(feed, read))

    def _needs_configure(self, brokers: Iterable[int]) -> bool:
        """Return whether some node has a release in which a passive declaration needs ``configure``."""
        versions = (server.version for broker in brokers for server in servers_of(self._design, broker))
        return any(parse_version(version, "").numbers in facts.STRICT_RELEASES for version in versions if version)

    def _shovel_sources(
        self, planned: PlannedLink, position: int, feed: Feed
    ) -> list[tuple[dict[str, object], Sequence[str]]]:
        """Return the source of each shovel of a feed, with the exchanges whose messages it may read."""
        if feed.queue is None and reads_exchanges(self._design, planned):
            self.passages.append(Passage(planned, feed, queue=None))
            sources: list[tuple[dict[str, object], Sequence[str]]] = []
            for selection in feed.selections:
                self._declare(planned.sources, selection.exchange, planned.link.place)
                for key in selection.keys:
                    source = {"src-exchange": selection.exchange, "src-exchange-key": ".".join(key)}
                    sources.append(({**source}, [selection.exchange]))
            return sources
        queue = feed.queue or self._shovel_queue(planned, position, feed)
        self.passages.append(Passage(planned, feed, queue))
        for source_broker in planned.sources:
            self._add_queue(source_broker, queue, planned.link.place, self._link_replicas(source_broker))
        self._limit(planned, queue, f"backlog-{queue}")
        keys: dict[str, object] = {facts.SHOVEL_QUEUE.name: queue}
        if self._has_cluster(planned.sources):
            keys[facts.SOURCE_PREDECLARED.name] = True
        return [(keys, self.brokers[planned.sources[0]].uses[queue].exchanges)]

    def _shovel_queue(self, planned: PlannedLink, position: int, feed: Feed) -> str:
        """Return the queue of a feed. A shovel with such a queue has only one source."""
        definitions, earlier = self.brokers[planned.sources[0]], self._earlier[planned.sources[0]]
        targets = [self.brokers[target].name for target in planned.targets]
        key = "queue", planned.sources, _reader_of(planned), position
        if key in self._shared:
            use = definitions.uses[self._shared[key]]
            definitions.uses[self._shared[key]] = use._replace(targets=[*dict.fromkeys([*use.targets, *targets])])
            return self._shared[key]
        label = f"to-{self._target_name(planned)}"
        use = QueueUse("shovel", link=planned.link.id, targets=targets, destination=feed.destination.parts)
        group_label = label if planned.link.choice else None
        kept = earlier.shovel_queue(use, group_label, self._link_ids, taken=definitions.queues)
        name = self._shared[key] = self._queue_name(planned.sources[0], label, kept)
        # The messages of an exchange that the link has lost may still wait. Their shovel needs the right to publish.
        exchanges = {*(earlier.queues[kept].use.exchanges if kept else ())}
        exchanges.update(selection.exchange for selection in feed.selections)
        definitions.uses[name] = use._replace(exchanges=sorted(exchanges))
        for selection in feed.selections:
            self._select(planned, selection, "queue", name)
        return name

    def _shovel_destination(self, planned: PlannedLink, feed: Feed, read: Sequence[str]) -> dict[str, object]:
        """Return where a shovel publishes. Without these keys, each message keeps its exchange."""
        exchange, key = feed.destination
        place = planned.link.place
        if exchange == DEFAULT_EXCHANGE:
            queue = ".".join(key or ())
            for target in planned.targets:
                self._add_queue(target, queue, place, self._link_replicas(target))
            predeclared = {facts.DESTINATION_PREDECLARED.name: True} if self._has_cluster(planned.targets) else {}
            return {"dest-queue": queue, **predeclared}
        names = _destination_exchanges(feed, read)
        for name in names:
            self._declare(planned.targets, name, place)
        if len(names) > 1:
            return {}
        return {"dest-exchange": names[0], **({} if key is None else {"dest-exchange-key": ".".join(key)})}

    def _has_cluster(self, brokers: Iterable[int]) -> bool:
        return any(len(servers_of(self._design, broker)) > 1 for broker in brokers)

    def _add_upstreams(self, planned: PlannedLink, login: Login, rights: LinkRights) -> None:
        """Add one upstream for the exchanges that the link reads directly, and one for each of the others."""
        owner, source_name = self.brokers[planned.owner], self.brokers[planned.sources[0]].name
        plain_upstream = None
        for feed in planned.content.feeds:
            for selection in feed.selections:
                local = feed.destination.exchange or selection.exchange
                self._declare(planned.targets, local, planned.link.place)
                use = QueueUse(
                    "federation",
                    link=planned.link.id,
                    targets=[owner.name],
                    destination=[local],
                    exchanges=[selection.exchange],
                )
                remote = self._upstream_exchange(planned, selection, use)
                queue = facts.federation_queue(remote, owner.name, local)
                self.passages.append(Passage(planned, feed._replace(selections=(selection,)), queue))
                for source in planned.sources:
                    replicas = self._link_replicas(source)
                    self.brokers[source].federation_queues[queue] = Queue(planned.link.place, replicas, replicas > 1)
                    self.brokers[source].uses[queue] = use._replace(upstream_exchange=remote)
                declared = {queue, f"{queue} A", f"{queue} B"}
                rights.configure |= declared | ({remote} if self._needs_configure(planned.sources) else set())
                rights.write |= declared
                rights.read |= {remote, *declared}
                self._limit(planned, queue, f"backlog-{selection.exchange}-to-{owner.name}")
                if feed.destination != UNCHANGED or remote != local:
                    label = f"{source_name}-{_unreserved(selection.exchange)}"
                    upstream = self._add_upstream(planned, login, label, remote)
                else:
                    upstream = plain_upstream = plain_upstream or self._add_upstream(planned, login, source_name, None)
                self._upstreams[planned.owner, local].append(upstream)

    def _upstream_exchange(self, planned: PlannedLink, selection: Selection, use: QueueUse) -> str:
        """Return the exchange that a link reads, after which RabbitMQ names its queue.

        An upstream has no filter, so an internal exchange selects the messages. A whole exchange gets one too, because
        a later filter would otherwise rename the queue. The exceptions are a link with an external end, and one that
        already reads its exchange directly.
        """
        reader, (local,) = _reader_of(planned), use.destination
        self._declare(planned.sources, selection.exchange, planned.link.place)
        first = planned.sources[0]
        kept = self._earlier[first].upstream_exchange(use, self._link_ids, taken=self.brokers[first].federation_queues)
        has_external_end = any(self._design.topology.brokers[end].external for end in (*planned.sources, planned.owner))
        if selection.is_whole and (kept == selection.exchange or (kept is None and has_external_end)):
            # Two links with the same queue would each get only some of its messages.
            queue = facts.federation_queue(selection.exchange, self.brokers[planned.owner].name, local)
            if all(self._readers.setdefault((source, queue), reader) == reader for source in planned.sources):
                return selection.exchange
        key = "exchange", planned.sources, reader, selection.exchange, local
        if key not in self._shared:
            label = f"{_unreserved(selection.exchange)}-to-{self._target_name(planned)}"
            self._shared[key] = self._add_internal_exchange(
                planned, label, kept=None if kept == selection.exchange else kept
            )
            self._select(planned, selection, "exchange", self._shared[key])
        return self._shared[key]

    def _add_upstream(self, planned: PlannedLink, login: Login, label: str, exchange: str | None) -> str:
        value: dict[str, object] = {"uri": Uris(planned.sources)}
        if exchange is not None:
            value[facts.UPSTREAM_EXCHANGE.name] = exchange
        value["max-hops"] = planned.max_hops
        # Each start of a node imports the upstream again, which restarts the link.
        value[facts.CLEANUP_MODE.name] = "never"
        for source in planned.sources:
            upstream = self.brokers[source]
            upstream.plugins.add(facts.FEDERATION_PLUGIN)
            upstream.federation_replicas = self._link_replicas(source)
            if upstream.federation_replicas > 1:
                value[facts.UPSTREAM_QUEUE_TYPE.name] = "quorum"
        owner = self.brokers[planned.owner]
        owner.plugins.add(facts.FEDERATION_PLUGIN)
        name = free_name(label, owner.upstreams)
        owner.upstreams[name] = Parameter(planned.link.shown_id, login, value)
        return name

    def _add_federation_policies(self) -> None:
        """Federate each exchange. Only one policy applies to it, so several upstreams need a set."""
        for (broker, exchange), upstreams in self._upstreams.items():
            definitions = self.brokers[broker]
            definition = {"federation-upstream": upstreams[0]}
            if len(upstreams) > 1:
                definitions.upstream_sets[f"{exchange}-upstreams"] = upstreams
                definition = {"federation-upstream-set": f"{exchange}-upstreams"}
            definitions.policies[f"federate-{exchange}"] = Policy("exchanges", exchange, definition)


def _no_objects(design: Design, broker: int) -> Definitions:
    limits = (PATTERN_BYTES.of(release_of(server)) or ERLANG_PATTERN_BYTES for server in servers_of(design, broker))
    return Definitions(cluster_name(design, broker), longest_permission=min(limits))


def release_of(server: Server) -> Version:
    """Return the release of a node's image."""
    return parse_version(server.version or RABBITMQ.release, "")


def cluster_name(design: Design, broker: int) -> str:
    """Return the name by which federation knows a broker: that of a cluster, or the host of a single node."""
    name = design.topology.brokers[broker].id
    is_cluster = name in design.loaded.origins.members
    return name if is_cluster or design.topology.brokers[broker].external else servers_of(design, broker)[0].host


def reads_exchanges(design: Design, planned: PlannedLink) -> bool:
    """Return whether a shovel binds a temporary queue itself, because it keeps no backlog or has an external source."""
    has_external_source = any(design.topology.brokers[source].external for source in planned.sources)
    return planned.link.durable is False or has_external_source


def _destination_exchanges(feed: Feed, read: Sequence[str]) -> Sequence[str]:
    """Return the exchanges to which a shovel publishes the messages of those that it reads."""
    return read if feed.destination.exchange is None else [feed.destination.exchange]


def _reader_of(planned: PlannedLink) -> Hashable:
    """Return a key that is equal for the links that compete for one queue."""
    choice = planned.link.choice
    return (planned.link.id, planned.link.place, planned.targets) if choice is None else choice.group


def _unreserved(name: str) -> str:
    """Return a name without the prefix that RabbitMQ reserves."""
    return f"amq-{name.removeprefix('amq.')}" if name.startswith("amq.") else name


def _bind(
    definitions: Definitions, source: str, kind: Literal["queue", "exchange"], destination: str, keys: Iterable[Words]
) -> None:
    for key in keys:
        definitions.bindings[Binding(source, kind, destination, ".".join(key))] = None


class Permissions(NamedTuple):
    """The three patterns of a user in the virtual host."""

    configure: str
    write: str
    read: str


def permissions_of(definitions: Definitions) -> dict[Login, Permissions]:
    """Return the permissions of each user of a broker."""
    users = {
        application_login(definitions.name): _of_applications(definitions, reserved_endings(definitions)),
        OPERATOR: Permissions(_EVERY_NAME, _EVERY_NAME, _EVERY_NAME),
    }
    for login, rights in definitions.link_rights.items():
        users[login] = Permissions(_only(rights.configure), _only(rights.write), _only(rights.read))
    return users


def link_objects(definitions: Definitions) -> set[str]:
    """Return the names of the queues and the internal exchanges that the plan adds for links."""
    internal = {name for name, exchange in definitions.exchanges.items() if exchange.is_internal}
    return definitions.shovel_queues | internal


def reserved_endings(definitions: Definitions) -> set[str]:
    """Return the endings, such as ``-to-hub``, that no name of an application may have.

    There are none if each permission can list the internal exchanges. An ending of a topic is never reserved.
    """
    if all(pattern_bytes(pattern) <= definitions.longest_permission for pattern in _of_applications(definitions, ())):
        return set()
    of_links = link_objects(definitions) | definitions.earlier_link_objects
    of_topics = {*definitions.exchanges, *definitions.queues} - of_links
    return {*map(link_ending, of_links)} - {"", *map(link_ending, of_topics)}


def _of_applications(definitions: Definitions, endings: Collection[str]) -> Permissions:
    # An application could otherwise bind a topic to the queue of a removed link, and that link may return.
    of_links = link_objects(definitions) | definitions.earlier_link_objects
    # Publishers need `write` on an exchange, and so also have it on a queue of the same name.
    only_queues = definitions.queues.keys() - definitions.exchanges.keys()
    return Permissions(
        configure=_all_except({*definitions.exchanges, *definitions.queues}, endings),
        write=_all_except(of_links | only_queues, endings),
        read=_all_except(of_links, endings),
    )


def _only(names: set[str]) -> str:
    return f"^({any_of(names)})$" if names else _NO_NAME


def _all_except(names: set[str], endings: Collection[str]) -> str:
    denied = [FEDERATION_PREFIX]
    if listed := {name for name in names if link_ending(name) not in endings}:
        denied.append(f"({any_of(listed)})$")
    if endings:
        denied.append(f".*({any_of(endings)})$")
    return f"^(?!{'|'.join(denied)})"
