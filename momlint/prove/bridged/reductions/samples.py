"""Chooses the leaves that stand for all in a failure scenario, and the part of the topology that they need.

*Twins* are leaf brokers that send or receive a topic alike (see `momlint.model.bridged.leaves`), so two of them stand
for all. `number` is the position of a requirement, and `affected` has the brokers whose own messages a scenario may
affect, or is None for all.

Two leaves at different hubs may get a duplicate that they do not get at one hub. So `distinct_receivers` selects the
receiving leaves that the search for duplicates must try at every hub that they may pick.

For example, 1,000 twin shops publish to ``cloud``, and the link of ``shop-7`` fails. Only ``shop-7`` is affected, so it
is the only publisher to check. If a link of the core fails, two shops stand for all. A leaf is *touched* if it fails,
or loses or gains a link.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Hashable, Iterable, Iterator, Sequence
from functools import cached_property, partial
from itertools import islice, product

from momlint.model.bridged.filters import Tokens
from momlint.model.bridged.link_filters import PrefixIndex, overlap, prefix_of
from momlint.model.bridged.network import BridgedNetwork
from momlint.model.bridged.requirements import Requirement, forbidden_brokers
from momlint.model.bridged.scenarios import Scenario
from momlint.model.bridged.traits import failure_sets
from momlint.prove.bridged.choices.addresses import TrafficEnds
from momlint.prove.bridged.reductions.regions import Pruner, without_dead_ends

#: A scenario that affects more publishers or subscribers of a requirement than this is checked for a sample of them.
MANY_AFFECTED = 16
#: This many requirements may share a batch, however small the core is.
SMALLEST_BATCH = 16


class Sampler:
    """Samples the requirements of one topology."""

    def __init__(self, net: BridgedNetwork, pruner: Pruner, requirements: Sequence[Requirement]) -> None:
        self._net = net
        self._pruner = pruner
        self._requirements = requirements
        #: The groups of twins, by the position of a requirement and by whether they are its publishers.
        self._twins: dict[tuple[int, bool], list[list[int]]] = {}

    def near(self, affected: set[int] | None) -> Iterator[Requirement]:
        """Yield the requirements that name an affected broker."""
        if affected is None:
            yield from self._requirements
            return
        for requirement, (senders, receivers) in zip(self._requirements, self._ends, strict=True):
            has_near_end = not (affected.isdisjoint(senders) and affected.isdisjoint(receivers))
            if has_near_end or (requirement.never and _share_any(affected, requirement.never)):
                yield requirement

    def traffic(self, number: int, scenario: Scenario) -> TrafficEnds:
        """Return the brokers between which the messages of requirement `number` travel in a scenario.

        A sample of twins may stand for those brokers only without a takeover, ``never``, named clients and demand
        links.
        """
        requirement = self._requirements[number]
        if scenario.moved:
            requirement = requirement.moved(scenario.moved)
        has_takeover = scenario.moved.has_takeover
        has_twins = not (has_takeover or requirement.never or requirement.topic.clients or self._net.has_demand_links)
        targets = [*_brokers(requirement._replace(publishers=())), *requirement.never]
        if requirement.never and self._net.has_demand_links:
            # Demand from behind a forbidden broker draws the messages there, so the picks on its paths matter too.
            targets += self._behind_static_links
            for broker in self._subscribing(requirement):
                successor = scenario.moved.subscribers.get(broker)
                targets.append(broker if successor is None else successor)
        return TrafficEnds(
            requirement.with_picks().publishers,
            targets,
            partial(self._sampled_ends, number, scenario) if has_twins else None,
            requirement.accepts_other_names,
        )

    def _subscribing(self, requirement: Requirement) -> Iterator[int]:
        """Yield the brokers with a subscription that may ask for the topics of a requirement."""
        net = self._net
        if self._has_renaming:
            yield from net.wanted_at
            return
        prefixes = {prefix_of(requirement.published(net, broker)) for broker in requirement.publishers}
        for broker in net.wanted_at:
            needs = net.wanted_index.along_any(broker, prefixes)
            if any(overlap(prefix_of(need.pattern), prefix) for need, prefix in product(needs, prefixes)):
                yield broker

    @cached_property
    def _behind_static_links(self) -> list[int]:
        """Return the brokers that a link without ``demand_hops`` leads to. Such a link subscribes to its filters."""
        return sorted({arc.head for arc in self._net.arcs if arc.demand_hops is None})

    @cached_property
    def _has_renaming(self) -> bool:
        return any(entry.strip or entry.add for arc in self._net.arcs for entry in arc.entries)

    def _sampled_ends(self, number: int, scenario: Scenario) -> tuple[list[int], list[int]]:
        return [*self._samples(number, scenario, publishing=True)], [*self._samples(number, scenario, publishing=False)]

    @cached_property
    def _ends(self) -> list[tuple[frozenset[int], frozenset[int]]]:
        """Return the publishers of each requirement, and the other brokers that it names outside ``never``."""
        return [
            (frozenset(requirement.publishers), frozenset(_brokers(requirement._replace(publishers=()))))
            for requirement in self._requirements
        ]

    @cached_property
    def _numbers(self) -> dict[str, int]:
        return {requirement.topic.name: number for number, requirement in enumerate(self._requirements)}

    def _near_ends(self, number: int, affected: set[int] | None) -> tuple[bool, bool]:
        """Return whether a publisher of a requirement is `affected`, and whether any other of its brokers is."""
        (senders, receivers), never = self._ends[number], self._requirements[number].never
        if affected is None:
            return bool(senders), bool(receivers or never)
        return not affected.isdisjoint(senders), not affected.isdisjoint(receivers) or _share_any(affected, never)

    def batches(
        self, scenario: Scenario, keys: Iterable[str], affected: set[int] | None
    ) -> Iterator[tuple[BridgedNetwork, list[Requirement]]]:
        """Return samples of the requirements with some keys, and the topology that they need.

        Those that name untouched leaves form their own batch, so that the others do not visit the hubs of these leaves.
        A batch is also no larger than the core, or else each topic of a fleet would be followed to all its leaves.
        """
        untouched = self._pruner.leaves - scenario.touched
        batches: dict[bool, list[Requirement]] = {}
        for key in keys:
            requirement = self.sampled(self._numbers[key], scenario, affected)
            named = _brokers(requirement)
            names_untouched = not untouched.isdisjoint(named) or _share_any(untouched, requirement.never)
            batches.setdefault(names_untouched, []).append(requirement)
        size = max(SMALLEST_BATCH, len(self._pruner.inner_arcs))
        for requirements in batches.values():
            for start in range(0, len(requirements), size):
                batch = requirements[start : start + size]
                yield self.keeping(scenario, batch), batch

    def keeping(self, scenario: Scenario, requirements: Sequence[Requirement]) -> BridgedNetwork:
        """Return the part of a scenario's topology that some requirements need."""
        brokers = {broker for requirement in requirements for broker in _brokers(requirement)}
        brokers |= forbidden_brokers(requirements)
        standbys = (
            scenario.moved.subscribers.get(reader.broker)
            for requirement in requirements
            for reader in requirement.readers
        )
        brokers.update(standby for standby in standbys if standby is not None)
        return without_dead_ends(self._pruner.keeping(scenario, brokers)[0], brokers)

    def sampled(self, number: int, scenario: Scenario, affected: set[int] | None) -> Requirement:
        """Return a requirement with enough clients to show each violation that involves an `affected` broker."""
        requirement, (senders, receivers) = self._requirements[number], self._ends[number]
        near_senders = senders if affected is None else senders & affected
        near_receivers = receivers if affected is None else receivers & affected
        is_sender_near, is_receiver_near = self._near_ends(number, affected)
        # A route changes only if one of its ends is affected. Its other end stands for all its twins.
        publishers, subscribers = near_senders, near_receivers
        if is_receiver_near or len(near_senders) > MANY_AFFECTED:
            publishers = frozenset(self._samples(number, scenario, publishing=True))
        if is_sender_near or len(near_receivers) > MANY_AFFECTED:
            subscribers = frozenset(self._samples(number, scenario, publishing=False))
        return requirement._replace(
            publishers=tuple(sorted(publishers)),
            subscribers=tuple(end for end in requirement.subscribers if end.broker in subscribers or not end.is_broker),
        )

    def _samples(self, number: int, scenario: Scenario, *, publishing: bool) -> Iterator[int]:
        """Yield a sample of a requirement's publishers, or of its subscribers.

        It has two brokers from each group of twins that the scenario changes alike, because one broker cannot be both
        ends of a route.
        """
        requirement = self._requirements[number]
        topic = requirement.topic
        if (number, publishing) not in self._twins:
            prefix_at = partial(_prefix_at, self._net, requirement, publishing=publishing)
            brokers = (
                requirement.publishers if publishing else [subscriber.broker for subscriber in requirement.subscribers]
            )
            self._twins[number, publishing] = self._pruner.rim.twins(
                brokers, prefix_at, publishing=publishing, is_timed=topic.has_latency_budget
            )
        # A failed broker cannot stand for others, and nor can a publisher that `never` exempts.
        exceptions = scenario.down.union(*(nodes for _, nodes in topic.never_hosted))
        exceptions |= {reader.broker for reader in requirement.readers}
        touched = scenario.touched
        senders, receivers = self._ends[number]
        yield from exceptions & (senders if publishing else receivers)
        for twins in self._twins[number, publishing]:
            yield from islice((broker for broker in twins if broker not in touched and broker not in exceptions), 2)
            alike: dict[Hashable, list[int]] = defaultdict(list)
            for broker in sorted(touched.intersection(twins) - exceptions):
                change = self._pruner.changes(broker, scenario) if len(twins) > 1 else broker
                alike[change].append(broker)
            yield from (broker for brokers in alike.values() for broker in brokers[:2])


def distinct_receivers(net: BridgedNetwork, pruner: Pruner) -> set[int]:
    """Return one leaf of each group of twins that have the same clients, and the same part in every failure."""
    topology = net.topology
    link_sets, broker_sets = failure_sets(topology)
    first_twins: dict[Hashable, int] = {}
    for leaf in sorted(pruner.leaves):
        traits: Hashable = leaf
        if leaf not in topology.takeover:
            of_links = tuple(link_sets[arc.link] for arc in pruner.rim.arcs_of(leaf))
            traits = pruner.rim.role_in_entries(leaf), broker_sets[leaf], of_links
        first_twins.setdefault(traits, leaf)
    return set(first_twins.values())


def hearing_leaves(net: BridgedNetwork, leaves: set[int]) -> set[int]:
    """Return those of the leaves that may subscribe to a message of a leaf."""
    if any(entry.strip or entry.add or entry.whole for arc in net.arcs for entry in arc.entries):
        return leaves
    published = PrefixIndex({prefix_of(need.pattern) for need in net.published if need.broker in leaves})
    hearing = set(filter(net.subscriptions_unknown, leaves))
    for need in (*net.wanted, *net.entry_subscribers):
        if need.broker in leaves and published.along(prefix_of(need.pattern)):
            hearing.add(need.broker)
    return hearing


def _prefix_at(net: BridgedNetwork, requirement: Requirement, broker: int, *, publishing: bool) -> Tokens:
    """Return a prefix of the topics that a broker publishes, or that satisfy it as a subscriber."""
    if net.topology.syntax_facts.has_mirrors and not requirement.published(net, broker).is_topic:
        return net.prefixes[broker]
    arriving = None if publishing else requirement.arriving(net, broker)
    return prefix_of(arriving or requirement.published(net, broker))


def _brokers(requirement: Requirement) -> list[int]:
    """Return the brokers that a requirement names, except those in ``never``."""
    queues = (subscriber.queue for subscriber in requirement.subscribers if subscriber.queue is not None)
    clients = requirement.topic.clients
    return [
        *requirement.publishers,
        *(writer.broker for writer in requirement.writers),
        *(standby.broker for client in clients for standby in client.standbys),
        *(reader.broker for reader in requirement.readers),
        *(subscriber.broker for subscriber in requirement.subscribers),
        *(broker for queue in queues for broker in (queue.broker, *(other.node for other in queue.standbys))),
    ]


def _share_any(brokers: Collection[int], others: Collection[int]) -> bool:
    """Return whether two collections have a common broker. This reads only the smaller one."""
    fewer, more = (brokers, others) if len(brokers) < len(others) else (others, brokers)
    return any(broker in more for broker in fewer)
