"""Checks that a failover target already has the topics of the subscribers that move to it.

Each entry becomes a *probe*: the same requirement, with its subscribers at their failover targets. The delivery search
decides the probes in normal operation. A target that misses a topic is an *empty standby*.

The check applies to Kafka, to declared clusters, and to an entry whose clients are all at one broker. Elsewhere the
links move to the standby with their queued messages (see `failover_backlogs`).
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import cache
from typing import NamedTuple

from momlint.base.errors import TooLarge
from momlint.base.phrasing import phrase
from momlint.model.bridged.network import BridgedNetwork
from momlint.model.bridged.requirements import Requirement, Subscriber
from momlint.model.bridged.stores import RequiredStores
from momlint.model.bridged.subscriptions import Need
from momlint.model.topology.resolved import UNLISTED, Topic, Topology
from momlint.model.topology.service_levels import default_tolerate
from momlint.model.topology.takeover import targets_of
from momlint.model.topology.tolerated import Tolerate
from momlint.prove.bridged.deliveries.violations import DeliveryVerdict, Lost
from momlint.prove.bridged.failures.survival import Survival
from momlint.prove.bridged.loops.search import Outcomes
from momlint.prove.bridged.requirements.listing import RequirementList
from momlint.prove.exemptions import BrokerLosses


class Failover(NamedTuple):
    """The move of the subscribers of `home` to `target`. The clause `when` names a failure that causes it."""

    home: int
    target: int
    when: str
    #: The names of what then fails.
    failed: tuple[str, ...]


class EmptyStandby(NamedTuple):
    """A failover whose target does not get the messages in `loss`."""

    failover: Failover
    loss: Lost


@dataclass
class Probes:
    """The requirements whose subscribers are failover targets."""

    requirements: list[Requirement] = field(default_factory=list)
    #: The first failover to each target, by the key of the requirement and the target.
    failovers: dict[tuple[str, int], Failover] = field(default_factory=dict)


class StandbySearch:
    """Finds the empty standbys of one design. `copying` has only the links that can fill a standby."""

    def __init__(self, net: BridgedNetwork, declared_clusters: Collection[str]) -> None:
        self._topology = net.topology
        self._losses = BrokerLosses(net.topology)
        self.stores = RequiredStores(net)
        self._default_tolerate = default_tolerate(net.topology)
        self._entries = {topic.name: topic for topic in net.topology.topics}
        self._written = {topic.place: topic for topic in net.topology.topics if not _is_overlap(topic)}
        self._clusters = declared_clusters
        self._failovers = cache(self._find_failovers)
        self.copying = _with_copying_links(net)

    def probes(self, requirements: Sequence[Requirement]) -> Probes:
        """Return the probes of those requirements whose subscribers a declared failure moves."""
        probes = Probes()
        for requirement in requirements:
            key = requirement.topic.name
            targets = []
            for subscriber, failover in self._moves(requirement):
                if (key, failover.target) not in probes.failovers:
                    probes.failovers[key, failover.target] = failover
                    targets.append(Subscriber(failover.target, subscriber.place))
            if targets:
                # A budget limits the delivery to the subscribers, and not the copy.
                topic = replace(requirement.topic, max_hops=None, max_latency_ms=None, normal_latency_ms=None)
                probes.requirements.append(requirement._replace(topic=topic, subscribers=tuple(targets), never=()))
        return probes

    def empty_standbys(self, probes: Probes, outcomes: Outcomes, normal: DeliveryVerdict) -> list[EmptyStandby]:
        """Decide some probes with the engines of `outcomes`. Raises `TooLarge` or `ReplayError`.

        A route that fails in the `normal` verdict is left to MOM803.
        """
        if not probes.requirements:
            return []
        probed = outcomes.of(with_subscriptions(self.copying, probes.requirements))
        probed.listed = RequirementList(probes.requirements)
        search = Survival(probed, probed.pruner, DeliveryVerdict(probed.net))
        verdict = search.normally()
        if search.undecided:
            raise TooLarge
        broken = {(key, end.broker): publishers for (key, end), publishers in normal.undelivered.items()}
        standbys = []
        for loss in verdict.lost:
            key = loss.requirement.topic.name
            failover = probes.failovers[key, loss.subscriber.broker]
            reported = broken.get((key, failover.home), 0) | broken.get((key, failover.target), 0)
            publishers = loss.publishers & ~reported
            if publishers:
                standbys.append(EmptyStandby(failover, loss._replace(publishers=publishers)))
        return standbys

    def assumptions(self) -> Iterator[str]:
        """Yield the conditions under which a standby keeps the messages that reach it."""
        if not self._topology.syntax_facts.has_topic_logs:
            yield "standby-subscriptions"
        if lacks_backlogs(self._topology) and any(link.durable for link in self._topology.links):
            yield "jetstream-source"

    def _moves(self, requirement: Requirement) -> Iterator[tuple[Subscriber, Failover]]:
        if requirement.entry is None:
            return
        entry = self._entries[requirement.entry]
        for subscriber in requirement.subscribers:
            if subscriber.broker in self._topology.takeover_places and self._needs_copy(entry, subscriber.broker):
                for failover in self._failovers(subscriber.broker, entry.tolerate or self._default_tolerate):
                    if not self._keeps_consumer(requirement, failover):
                        yield subscriber, failover

    def _keeps_consumer(self, requirement: Requirement, failover: Failover) -> bool:
        """Return whether moved subscribers read the same JetStream origin as before. MOM504 reports its loss."""
        stored = self.stores.subject_of(requirement)
        if stored is None:
            return False
        routes = self.stores.stream_routes
        of_target = routes.superclusters[failover.target]
        has_only_origin = [*routes.regions(stored).by_supercluster] == [of_target]
        return has_only_origin or routes.superclusters[failover.home] == of_target

    def _needs_copy(self, entry: Topic, home: int) -> bool:
        if self._topology.syntax_facts.has_topic_logs or self._topology.brokers[home].id in self._clusters:
            return True
        written = self._written.get(entry.place, entry) if _is_overlap(entry) else entry
        return written.publishers == written.subscribers == (home,)

    def _find_failovers(self, home: int, tolerate: Tolerate | None) -> list[Failover]:
        """Return a failover for each target that is the first working one in some declared failure."""
        targets = targets_of(self._topology.takeover, home, "subscribers")
        failovers = []
        for position, target in enumerate(targets):
            down = (home, *targets[:position])
            colour = self._losses.colour(down, up=target)
            loss = self._losses.tolerated(tolerate, down, up=target)
            if loss is not None:
                failovers.append(Failover(home, target, self._losses.when(loss), self._losses.names(loss)))
            elif colour is not None:
                failed = tuple(self._topology.brokers[broker].id for broker in colour.failed_brokers)
                failovers.append(Failover(home, target, phrase("in-colour", colour=colour.name), failed))
        return failovers


def _is_overlap(topic: Topic) -> bool:
    """Return whether an entry holds the routes that a written one gets from the publishers of another."""
    return UNLISTED in topic.publisher_index


def with_subscriptions(net: BridgedNetwork, probes: Sequence[Requirement]) -> BridgedNetwork:
    """Add the subscription that each target has in advance, if a link forwards only on demand."""
    if not net.has_demand_links:
        return net
    wanted = [*net.wanted]
    for probe in probes:
        for target in probe.subscribers:
            pattern = probe.arriving(net, target.broker) or probe.published(net, target.broker)
            wanted.append(Need(target.broker, pattern, probe.label, target.place))
    return replace(net, wanted=tuple(wanted))


def lacks_backlogs(topology: Topology) -> bool:
    """Return whether the links of a design's product store nothing, like those of core NATS."""
    return topology.forwarding.backlog == "absent"


def _with_copying_links(net: BridgedNetwork) -> BridgedNetwork:
    """Remove the links between clusters that store nothing. With ``durable``, a link stands for a JetStream source."""
    if not lacks_backlogs(net.topology):
        return net
    links = net.topology.links
    return net.with_arcs([arc for arc in net.arcs if links[arc.link].durable or links[arc.link].kind == "route"])
