"""Checks that link edits preserve every delivery of every topic, with its guarantees.

A guarantee is a property of a link filter, such as its QoS, TLS or a standby address, written as text for messages. An
edit is safe if each delivery still has a path, and a path with the same guarantees as before.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import chain
from typing import NamedTuple

from momlint.analysers.answers import has_budget
from momlint.analysers.bridged.choices.guarantees import uncertain_spots
from momlint.analysers.bridged.loops.edits import Filter, LinkEdit, LinkEdits
from momlint.analysers.bridged.loops.traffic import PreservedTraffic, TrafficIndex
from momlint.analysers.bridged.matching.patterns import TooLarge
from momlint.analysers.bridged.model.form import BridgedNetwork, net_of
from momlint.analysers.bridged.model.scenarios import Scenario, colours_of, tolerated
from momlint.analysers.bridged.propagation.outcomes import Outcomes
from momlint.analysers.bridged.search.classes import Rewritten, TopicClass
from momlint.analysers.bridged.search.graph import ClassOutcome, Copy, Guards, compute_outcome, sends
from momlint.analysers.bridged.search.topic_class import BrokerTopic
from momlint.base.steps import add_steps
from momlint.model.facts.link_traits import QUEUES, STANDBY

#: The guarantee of a link without unknown settings. A repair must not move traffic to a link that lacks it.
_MODELLED = "their only fully checked path"
_DURABLE = "their only `durable` path"
#: The fixed cost of one search, in message states.
_OVERHEAD = 4


class Edited(NamedTuple):
    """A topology after some edits. `net` has the new hop limits, and `arcs` lists all changed links."""

    net: BridgedNetwork
    removed: frozenset[Filter] = frozenset()
    arcs: frozenset[int] = frozenset()


class Safety:
    """Evaluates edits. Methods raise `TooLarge` once they have searched `budget` message states.

    `faulty_links` holds the ids of the links that may not deliver, by rule code. No traffic may move to such a link.
    """

    def __init__(
        self, outcomes: Outcomes, edits: LinkEdits, *, complete: bool, faulty_links: Mapping[str, set[str]]
    ) -> None:
        self.budget = 0
        self._outcomes = outcomes
        self._net = net = outcomes.net
        self._edits = edits
        self._complete = complete
        self._faulty_links = faulty_links
        # A fleet has many filters but few distinct sets of guarantees, so equal sets are shared.
        distinct: dict[frozenset[str], frozenset[str]] = {}
        guarantees = {key: distinct.setdefault(value, value) for key, value in self._list_guarantees()}
        #: The standby guarantee of each filter that has one.
        self._standby: dict[Filter, str] = {}
        for key, offered in guarantees.items():
            for guarantee in sorted(offered):
                if guarantee.startswith(STANDBY):
                    self._standby[key] = guarantee
        common = frozenset.intersection(*distinct)
        special = {value: value - common for value in distinct}
        #: The guarantees of each filter, without those that all filters have.
        self._guarantees = {key: special[value] for key, value in guarantees.items()}
        #: Whether only declared traffic counts. Broker files omit the subscriptions that clients create at run time.
        self.trusts_declarations = (
            complete
            and QUEUES not in common
            and not any(self._guarantees.values())
            and not (net.wanted and all(need.local for need in net.wanted))
        )
        everywhere = net.declared and not self.trusts_declarations
        self._traffic = TrafficIndex(outcomes, self.spend, lambda: self.budget, everywhere=everywhere)

    def _list_guarantees(self) -> Iterator[tuple[Filter, frozenset[str]]]:
        """Yield the guarantees of each filter that does not deny, keyed by (arc number, position in the arc)."""
        net = self._net
        needs_durable_links = any(topic.durable for topic in net.topology.topics)
        for number, (arc, traits) in enumerate(zip(net.arcs, self._edits.traits, strict=True)):
            shared = set() if traits and traits.unmodelled else {_MODELLED}
            link = net.topology.links[arc.link]
            if traits is None and link.durable and needs_durable_links:
                shared.add(_DURABLE)
            for code, link_ids in self._faulty_links.items():
                if link.id not in link_ids:
                    shared.add(f"their only path without {code}")
            for _, standby in link.alternatives:
                shared.update(f"{STANDBY} broker `{net.names[broker]}`" for broker in standby)
            for index, entry in enumerate(arc.entries):
                if not entry.deny:
                    yield (number, index), (traits.guarantees[index] if traits else frozenset()) | shared

    def traffic_on(self, arcs: Iterable[int]) -> list[PreservedTraffic]:
        """Return the topic sets that can cross any of these directed links."""
        return self._traffic.on(arcs)

    def apply(self, edits: Sequence[LinkEdit]) -> Edited:
        """Return the topology after the edits."""
        net = self._net
        counters = {edit.edit.place: edit.edit.counter for edit in edits if edit.edit.counter}
        if counters:
            links = [
                replace(link, counter=counters[link.place], max_hops=1) if link.place in counters else link
                for link in net.topology.links
            ]
            net = net_of(replace(net.topology, links=links))
        limits = {arc: edit.edit.hops for edit in edits for arc in edit.limited}
        if limits:
            arcs = list(net.arcs)
            for number, hops in limits.items():
                arc = arcs[number]
                # ActiveMQ's `networkTTL` also limits how far subscriptions propagate.
                is_shared = self._edits.traits[number] is not None and arc.demand_hops == arc.max_hops
                arcs[number] = arc._replace(max_hops=hops, demand_hops=hops if is_shared else arc.demand_hops)
            net = replace(net, arcs=tuple(arcs))
        removed = frozenset(key for edit in edits for key in edit.removed)
        return Edited(net, removed, frozenset(arc for edit in edits for arc in edit.arcs))

    def outcome(self, edited: Edited, topic_class: TopicClass, guards: Guards) -> ClassOutcome:
        """Return the deliveries and loops of a set of topics in the edited topology."""
        restricted = self._restricted(edited, PreservedTraffic(topic_class))
        try:
            result = compute_outcome(edited.net, restricted, guards, self.budget)
        except TooLarge:
            self.budget = 0
            raise
        self.spend(result.states)
        return result

    def objection(self, edited: Edited, *, nearby: bool = False) -> str | None:
        """Return why the edits are unsafe, or None. `nearby` checks only the publishers next to the edited links."""
        net = self._net
        for arc in sorted(edited.arcs):
            traits = self._edits.traits[arc]
            if traits is not None and traits.unmodelled:
                return f"it {traits.unmodelled}"
        if dropped := edited.removed & self._standby.keys():
            return f"it has {self._standby[min(dropped)]}"
        if not self._complete and net.most_hops:
            return "the input is incomplete, and messages from unread links could exceed a hop limit"
        if not self._outcomes.whole:
            return "some topics were not analysed"
        tails = {net.arcs[arc].tail for arc in edited.arcs}
        traffic = [
            carried for carried in self.traffic_on(edited.arcs) if not nearby or carried.topic_class.origin in tails
        ]
        for required in self._requirements(edited):
            for carried in traffic:
                if (reason := self._loss(edited, carried, required)) is not None:
                    return reason
        return None

    def _requirements(self, edited: Edited) -> list[frozenset[str]]:
        """Return the combinations of link guarantees, such as QoS and TLS, that the edits must preserve.

        These are the empty set, each single guarantee of the edited links, and each combination that they offer.
        """
        keys = ((arc, index) for arc in edited.arcs for index in range(len(self._net.arcs[arc].entries)))
        combined = {self._guarantees[key] for key in keys if key in self._guarantees}
        single = {frozenset({guarantee}) for combination in combined for guarantee in combination}
        return sorted({frozenset(), *single, *combined}, key=lambda guarantees: (len(guarantees), sorted(guarantees)))

    def _loss(self, edited: Edited, traffic: PreservedTraffic, required: frozenset[str]) -> str | None:
        """Describe a delivery that the edits lose over the links with the `required` guarantees, or return None."""
        topic_class, names = traffic.topic_class, self._net.names
        before = self._distances(Edited(self._net), traffic, required)
        if not topic_class.deep.isdisjoint(before):
            return "it carries topics that grow without limit, see MOM807"
        for broker, topic in sorted(before.keys() - self._distances(edited, traffic, required).keys()):
            if traffic.assumed or self._is_needed(topic_class, broker, topic):
                subject = f"`{self._outcomes.name(topic_class, topic)}` from `{names[topic_class.origin]}`"
                if required:
                    return f"messages on {subject} to `{names[broker]}` would lose {' with '.join(sorted(required))}"
                return f"`{names[broker]}` would no longer receive {subject}"
        if self._net.has_choices and not required:
            uncertain = uncertain_spots(edited.net, self._restricted(edited, traffic))
            for broker, topic in sorted(uncertain - uncertain_spots(self._net, topic_class)):
                if traffic.assumed or self._is_needed(topic_class, broker, topic):
                    subject = f"`{self._outcomes.name(topic_class, topic)}` from `{names[topic_class.origin]}`"
                    return f"`{names[broker]}` would receive {subject} only under some choices at run time"
        return None

    def risk(self, edited: Edited) -> str | None:
        """Return how safe edits may still break a requirement, in a declared failure or by a longer path, or None.

        It ignores standbys and failover targets, so it can report a risk that a whole check would rule out.
        """
        topology = self._net.topology
        if any(map(has_budget, topology.topics)) and self.rerouted(edited):
            return "a longer path may then exceed a budget"
        if not (topology.tolerate or topology.colours_declared):
            return None
        subscribers_of: dict[int, set[int]] = defaultdict(set)
        for requirement in self._outcomes.listed.required:
            subscribers = {subscriber.broker for subscriber in requirement.subscribers} - topology.unprotected
            for publisher in set(requirement.publishers) - topology.unprotected:
                subscribers_of[publisher] |= subscribers
        traffic = [each for each in self.traffic_on(edited.arcs) if each.topic_class.origin in subscribers_of]
        for scenario in chain(colours_of(self._net), tolerated(self._net)):
            self.spend(len(scenario.changed))
            for carried in traffic:
                if reason := self._loss_in(scenario, edited, carried, subscribers_of[carried.topic_class.origin]):
                    return reason
        return None

    def _loss_in(
        self, scenario: Scenario, edited: Edited, traffic: PreservedTraffic, subscribers: Container[int]
    ) -> str | None:
        """Describe a delivery to one of the `subscribers` that only the edits lose in a scenario, or return None."""
        topic_class, names = traffic.topic_class, self._net.names
        before = self._distances(Edited(self._net), traffic, frozenset(), scenario.changed)
        after = self._distances(edited, traffic, frozenset(), scenario.changed)
        for broker, topic in sorted(before.keys() - after.keys()):
            if broker in subscribers and self._outcomes.is_subscribed(topic_class, broker, topic):
                subject = f"`{self._outcomes.name(topic_class, topic)}` from `{names[topic_class.origin]}`"
                return f"`{names[broker]}` may then miss {subject} if {scenario.words} {scenario.verb}"
        return None

    def rerouted(self, edited: Edited) -> int:
        """Count the deliveries whose shortest path changes in length."""
        count = 0
        for carried in self.traffic_on(edited.arcs):
            before, after = (self._distances(state, carried, frozenset()) for state in (Edited(self._net), edited))
            count += len(before.items() - after.items())
        return count

    def _is_needed(self, topic_class: TopicClass, broker: int, topic: Rewritten) -> bool:
        return self._net.topology.brokers[broker].external or self._outcomes.is_subscribed(topic_class, broker, topic)

    def _distances(
        self, edited: Edited, traffic: PreservedTraffic, required: frozenset[str], failed: Container[int] = ()
    ) -> dict[BrokerTopic, int]:
        """Return the fewest hops to each delivery, over the working arcs that have the `required` guarantees."""
        topic_class, guards = self._restricted(edited, traffic), Guards()
        start = Copy.published_at(topic_class.origin)
        distances = {(start.broker, start.topic): 0}
        waiting, seen = [(start, 0)], {start}
        for state, hops in waiting:
            if len(seen) > self.budget:
                break
            for step, after in sends(edited.net, topic_class, state, guards):
                if after not in seen and step.arc not in failed and required <= self._guarantees[step.arc, step.entry]:
                    seen.add(after)
                    distances.setdefault((after.broker, after.topic), hops + 1)
                    if (after.broker, after.topic) not in topic_class.deep:
                        waiting.append((after, hops + 1))
        self.spend(len(seen))
        return distances

    def _restricted(self, edited: Edited, traffic: PreservedTraffic) -> TopicClass:
        if not edited.arcs:
            return traffic.topic_class
        on_demand = self._net.asks and not traffic.assumed
        return self._outcomes.classes.without(traffic.topic_class, edited.removed, edited.net if on_demand else None)

    def spend(self, states: int) -> None:
        """Count the work of a search against the search limit."""
        add_steps(states)
        self.budget -= states + _OVERHEAD
        if self.budget < 0:
            raise TooLarge
