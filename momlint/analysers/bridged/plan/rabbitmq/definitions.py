"""Names and declares each RabbitMQ broker's exchanges, queues, bindings, policies, upstreams and shovels."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterable, Sequence
from typing import Final, Literal

from momlint.analysers.bridged.plan.design import Design
from momlint.analysers.bridged.plan.logins import Login, link_login
from momlint.analysers.bridged.plan.rabbitmq.feeds import UNCHANGED, Feed, Selection
from momlint.analysers.bridged.plan.rabbitmq.links import PlannedLink
from momlint.analysers.bridged.plan.rabbitmq.objects import (
    Binding,
    Definitions,
    Exchange,
    LinkRights,
    Parameter,
    Policy,
    Uris,
    free_name,
)
from momlint.analysers.bridged.plan.rabbitmq.queues import Queues, SubscriberQueue
from momlint.analysers.bridged.plan.servers import servers_of
from momlint.base.versions import parse_version
from momlint.findings import Place
from momlint.model.facts import rabbitmq_settings as facts
from momlint.model.network.topics import EVERYTHING, Words
from momlint.model.topology.exchanges import DEFAULT_EXCHANGE, Exchanges

SHOVEL_PLUGIN: Final = "rabbitmq_shovel"
#: An exchange without bindings. A message that is routed to it does not go to the alternate exchange.
_DISCARD: Final = "discard"
#: RabbitMQ's default size of a quorum queue, which is the smallest that survives the loss of a node.
_USUAL_REPLICAS: Final = 3


class Plan:
    """The definitions of all brokers. An external broker has the objects that its owner must declare."""

    def __init__(self, design: Design, exchanges: Exchanges, links: Iterable[PlannedLink]) -> None:
        self._design = design
        self._exchanges = exchanges
        self._reserved_exchanges, self._reserved_queues = {*exchanges.named}, {*exchanges.queues}
        self.queues = Queues(design)
        self.brokers = [Definitions(cluster_name(design, broker)) for broker in range(len(design.topology.brokers))]
        #: The queues and filtering exchanges that the links of one choice share.
        self._shared: dict[Hashable, str] = {}
        #: The link, or the choice of links, that reads each queue of federation, by its broker and name.
        self._readers: dict[tuple[int, str], Hashable] = {}
        #: The upstreams of each federated exchange, by its broker and name.
        self._upstreams: dict[tuple[int, str], list[str]] = defaultdict(list)
        self._login_labels: set[str] = set()
        self._add_published_exchanges()
        for queue in self.queues.of_subscribers:
            self._add_subscribers_queue(queue)
        for planned in links:
            login, rights = self._add_login(planned)
            if planned.is_shovel:
                self._add_shovels(planned, login, rights)
            else:
                self._add_upstreams(planned, login, rights)
        self._add_federation_policies()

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

    def _add_subscribers_queue(self, queue: SubscriberQueue) -> None:
        definitions = self.brokers[queue.broker]
        name = free_name(_unreserved(queue.filter.removesuffix(".#")), definitions.queues, self._reserved_queues)
        replicas = (
            queue.replicas if queue.has_stated_replicas else self._raised_in_cluster(queue.broker, queue.replicas)
        )
        for address in self._exchanges.matching(queue.filter):
            definitions.add_queue(address.queue or name, queue.place, replicas)
            if address.queue is None:
                self._declare([queue.broker], address.exchange, queue.place)
                _bind(definitions, address.exchange, "queue", name, [address.key])

    def _link_replicas(self, broker: int) -> int:
        return self._raised_in_cluster(broker, self.queues.link_replicas(broker))

    def _raised_in_cluster(self, broker: int, needed: int) -> int:
        """Return `needed` replicas, but three in place of one if the cluster has three nodes."""
        return _USUAL_REPLICAS if needed == 1 and len(servers_of(self._design, broker)) >= _USUAL_REPLICAS else needed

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

    def _add_internal_exchange(self, planned: PlannedLink, label: str, alternate: str | None = None) -> str:
        sources = [self.brokers[source].exchanges for source in planned.sources]
        name = free_name(label, self._reserved_exchanges, *sources)
        for exchanges in sources:
            exchanges[name] = Exchange(planned.link.place, is_internal=True, alternate=alternate)
        return name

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
    ) -> list[tuple[dict[str, object], Sequence[Selection]]]:
        """Return the source of each shovel of a feed, with the selections that it reads."""
        if feed.queue is None and reads_exchanges(self._design, planned):
            sources: list[tuple[dict[str, object], Sequence[Selection]]] = []
            for selection in feed.selections:
                self._declare(planned.sources, selection.exchange, planned.link.place)
                for key in selection.keys:
                    source = {"src-exchange": selection.exchange, "src-exchange-key": ".".join(key)}
                    sources.append(({**source}, [selection]))
            return sources
        queue = feed.queue or self._shovel_queue(planned, position, feed)
        for source_broker in planned.sources:
            self.brokers[source_broker].add_queue(queue, planned.link.place, self._link_replicas(source_broker))
        self._limit(planned, queue, f"backlog-{queue}")
        keys: dict[str, object] = {facts.SHOVEL_QUEUE.name: queue}
        if self._has_cluster(planned.sources):
            keys[facts.SOURCE_PREDECLARED.name] = True
        return [(keys, feed.selections)]

    def _shovel_queue(self, planned: PlannedLink, position: int, feed: Feed) -> str:
        key = "queue", planned.sources, _reader_of(planned), position
        if key not in self._shared:
            taken = (self.brokers[source].queues for source in planned.sources)
            name = self._shared[key] = free_name(f"to-{self._target_name(planned)}", self._reserved_queues, *taken)
            for source in planned.sources:
                self.brokers[source].shovel_queues.add(name)
            for selection in feed.selections:
                self._select(planned, selection, "queue", name)
        return self._shared[key]

    def _shovel_destination(self, planned: PlannedLink, feed: Feed, read: Sequence[Selection]) -> dict[str, object]:
        """Return where a shovel publishes. Without these keys, each message keeps its exchange."""
        exchange, key = feed.destination
        place = planned.link.place
        if exchange == DEFAULT_EXCHANGE:
            queue = ".".join(key or ())
            for target in planned.targets:
                self.brokers[target].add_queue(queue, place, self._link_replicas(target))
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
        """Add one upstream for the exchanges that cross whole, and one for each that is filtered or renamed."""
        owner, source_name = self.brokers[planned.owner], self.brokers[planned.sources[0]].name
        plain_upstream = None
        for feed in planned.content.feeds:
            for selection in feed.selections:
                local = feed.destination.exchange or selection.exchange
                self._declare(planned.targets, local, planned.link.place)
                remote = self._upstream_exchange(planned, selection, local)
                queue = facts.federation_queue(remote, owner.name, local)
                for source in planned.sources:
                    self.brokers[source].federation_queues[queue] = planned.link.place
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

    def _upstream_exchange(self, planned: PlannedLink, selection: Selection, local: str) -> str:
        """Return the exchange that a link reads. An upstream has no filter, so an internal exchange may have to."""
        reader = _reader_of(planned)
        self._declare(planned.sources, selection.exchange, planned.link.place)
        if selection.is_whole:
            # Two links with the same queue would each get only some of its messages.
            queue = facts.federation_queue(selection.exchange, self.brokers[planned.owner].name, local)
            if all(self._readers.setdefault((source, queue), reader) == reader for source in planned.sources):
                return selection.exchange
        key = "exchange", planned.sources, reader, selection.exchange, local
        if key not in self._shared:
            label = f"{_unreserved(selection.exchange)}-to-{self._target_name(planned)}"
            self._shared[key] = self._add_internal_exchange(planned, label)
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


def cluster_name(design: Design, broker: int) -> str:
    """Return the name by which federation knows a broker: that of a cluster, or the host of a single node."""
    name = design.topology.brokers[broker].id
    is_cluster = name in design.loaded.origins.members
    return name if is_cluster or design.topology.brokers[broker].external else servers_of(design, broker)[0].host


def reads_exchanges(design: Design, planned: PlannedLink) -> bool:
    """Return whether a shovel binds a temporary queue itself, because it keeps no backlog or has an external source."""
    has_external_source = any(design.topology.brokers[source].external for source in planned.sources)
    return planned.link.durable is False or has_external_source


def _destination_exchanges(feed: Feed, read: Sequence[Selection]) -> list[str]:
    """Return the exchanges to which a shovel publishes the selections that it reads."""
    exchange = feed.destination.exchange
    return [selection.exchange for selection in read] if exchange is None else [exchange]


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
