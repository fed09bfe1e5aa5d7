"""Removes the links that stopped stores take with them from a scenario."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from functools import cached_property

from momlint.analysers.bridged.model.form import Arc
from momlint.analysers.bridged.model.required_stores import ClusterStore, RequiredStores
from momlint.analysers.bridged.model.requirements import Requirement, Subscriber
from momlint.analysers.bridged.model.scenarios import FailureUnit, Scenario, scenario_of
from momlint.analysers.bridged.model.topic_stores import has_topic_stores
from momlint.analysers.bridged.search.following import Follower
from momlint.analysers.bridged.storage.passed_topics import passed_topics
from momlint.analysers.bridged.storage.store_trials import Stopper, Stoppers, StoreTrial


@dataclass(frozen=True, eq=False)
class Stalled(Scenario):
    """A scenario in which some more `links` forward nothing, and neither do the brokers in `senders`."""

    links: frozenset[int] = frozenset()
    senders: frozenset[int] = frozenset()

    @cached_property
    def changed(self) -> dict[int, Arc | None]:
        """Return each arc that moves, and None for each arc that stops working."""
        changed = dict(super().changed)
        for number, arc in enumerate(self.normal.arcs):
            if arc.link in self.links or (changed.get(number) or arc).tail in self.senders:
                changed[number] = None
        return changed


def stalled_by(scenario: Scenario, stopped: Sequence[Stopper]) -> Stalled:
    """Return a scenario without the links and brokers that some stopped stores take with them."""
    # The link to a stopped broker may move to a standby address.
    links = frozenset(link for stopper in stopped if not stopper.brokers for link in stopper.links)
    brokers = tuple(broker for stopper in stopped for broker in stopper.brokers)
    senders = frozenset(stopper.sender for stopper in stopped if stopper.sender is not None)
    failed = *scenario.failed, FailureUnit("store", "", scenario.normal.topology.place, (), brokers)
    return Stalled(scenario.normal, failed, scenario.colour, links=links, senders=senders)


def failure_of(trial: StoreTrial) -> Scenario:
    """Return the scenario of a trial together with all its failed members."""
    scenario = trial.scenario
    others = scenario_of(scenario.normal, members=sorted(trial.members.difference(scenario.members)))
    return replace(scenario, failed=(*scenario.failed, *others.failed))


class StoppersAnywhere(Stoppers):
    """The stores that can stop a message on its way to any broker, whether or not it has a subscriber."""

    def collect(self, requirements: Sequence[Requirement], required: RequiredStores) -> None:
        """Find the stoppers of some requirements' messages. A stopped cluster neither takes nor forwards them."""
        relay, clusters = self._relay, self._relay.topology.clusters
        for number, cluster in enumerate(clusters):
            if not cluster.is_designed:
                for stopper in self._of_cluster(number, cluster):
                    self._add(stopper)
            # Core NATS needs no quorum.
            if has_topic_stores(cluster) and cluster.product != "nats":
                self._add_at_cluster((ClusterStore(number, store) for store in cluster.own_stores), key=None)
        with_topics = tuple(Subscriber(broker, relay.topology.place) for broker in required.with_topics)
        passing = requirements if with_topics else ()
        for requirement in passing:
            key, anywhere = requirement.topic.name, requirement
            if relay.topology.syntax == "kafka":
                anywhere = requirement._replace(
                    topic=replace(requirement.topic, arrives_as="*"), subscribers=with_topics
                )
            if required.are_designed:
                stores = [held for broker in required.with_topics for held in required.of_entry(anywhere, broker)]
                voting = dict.fromkeys(held.cluster for held in stores if clusters[held.cluster].product == "nats")
                stores += (ClusterStore(number, store) for number in voting for store in clusters[number].own_stores)
            else:
                stores = [*required.written(anywhere._replace(subscribers=()))]
                passed = passed_topics(anywhere, Follower(relay, [anywhere]), required, required.with_topics)
                stores += (held for _, held in passed)
            self._add_at_cluster(stores, key)

    def _add_at_cluster(self, stores: Iterable[ClusterStore], key: str | None) -> None:
        """Add those of some stores that may stop, each with all links of its cluster."""
        numbers = self._relay.numbers
        for held in filter(self._may_stop, stores):
            brokers = (numbers[node] for node in self._relay.topology.clusters[held.cluster].nodes if node in numbers)
            links = dict.fromkeys(link for broker in brokers for link in self._links_at.get(broker, ()))
            if links:
                self._add(Stopper(held, tuple(links), key=key))
