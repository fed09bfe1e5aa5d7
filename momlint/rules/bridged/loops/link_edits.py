"""Lists the edits that a user can make to the links of a bridged topology, and checks that they lose no delivery.

A `LinkEdit` applies to source text. If several brokers run one file, it therefore changes the links of all of them.

A guarantee is a property of a link filter, such as its QoS, TLS or a standby address, written as text for messages.
`Safety` accepts an edit if each delivery still has a path, and a path with the same guarantees as before.

The `TrafficIndex` lists the topic classes whose deliveries a repair must preserve. It computes them only for the links
that an edit changes. In a reduced topology, this happens one family at a time. A *family* is a part of the topology
that shares no topics with the rest: a cyclic *core*, and the *trees* around it. A *channel* holds the filters of one
arc within a family.

- An arc, also called a *directed link*, is passed as its index in ``net.arcs``.
- A *connection* is all the arcs that one definition in the source text creates (see `LinkEdits.siblings`).
- *Traffic* is a topic class whose deliveries an edit must preserve. It is *assumed* if nothing declares it.
- The *budget* counts the message states that the searches may still visit. `advice` sets it.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import chain
from typing import TYPE_CHECKING, NamedTuple, TypeAlias

from momlint.base.errors import TooLarge
from momlint.base.phrasing import listed
from momlint.base.steps import add_steps
from momlint.findings import RepairEdit
from momlint.model.bridged.families import Channel, TopicFamily
from momlint.model.bridged.network import BridgedNetwork, net_of
from momlint.model.bridged.scenarios import Scenario, colours_of, tolerated
from momlint.model.bridged.topic_class import BrokerTopic, Rewritten, TopicClass
from momlint.model.bridged.topic_sets import Constrained, TopicSets, whole
from momlint.model.facts.links import QUEUES, REMOVABLE_PARTS, STANDBY, RemovableParts
from momlint.model.failures import has_budget
from momlint.prove.bridged.choices.certainty import uncertain_spots
from momlint.prove.bridged.graph.copies import ClassOutcome, Copy, Guards, compute_outcome, sends
from momlint.prove.bridged.graph.forwarding import FilterIndex
from momlint.prove.bridged.graph.topic_classes import Classes
from momlint.prove.bridged.loops.search import Outcomes
from momlint.prove.bridged.reductions.regions import publishers

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology


#: The guarantee of a link without unknown settings. A repair must not move traffic to a link that lacks it.
_MODELLED = "their only fully checked path"
_DURABLE = "their only `durable` path"
#: The fixed cost of one search, in message states.
_OVERHEAD = 4

#: An arc and the index of one of its filter entries.
Filter: TypeAlias = tuple[int, int]

#: The maximum number of links named in one instruction.
_MAX_NAMES = 8

#: In a family with more channels than this, an edit is checked only where it applies, if that is sufficient.
LOCAL_FROM = 60


class LinkEdit(NamedTuple):
    """An edit to a link and its effect on forwarding.

    It removes the filters `removed`, or sets the hop limit of the directed links `limited`.
    """

    edit: RepairEdit
    removed: frozenset[Filter] = frozenset()
    limited: frozenset[int] = frozenset()

    @property
    def arcs(self) -> frozenset[int]:
        """Return the directed links that the edit changes."""
        return self.limited | {arc for arc, _ in self.removed}


class LinkEdits:
    """The possible edits to the links of a topology.

    `traits` describes, for each directed link (arc), how a broker config file defines it. It holds None for the links
    of a topology file.
    """

    def __init__(self, loaded: LoadedTopology, net: BridgedNetwork, sets: TopicSets) -> None:
        self._loaded = loaded
        self._net = net
        self._sets = sets
        traits = loaded.configuration.link_traits() if loaded.configuration is not None else {}
        self.traits = [traits.get(net.topology.links[arc.link].id) for arc in net.arcs]
        groups: dict[object, list[int]] = {}
        #: For each arc, all arcs of the same connection in the source text.
        self.siblings: list[list[int]] = []
        for number, (arc, arc_traits) in enumerate(zip(net.arcs, self.traits, strict=True)):
            definition = arc_traits.definition if arc_traits else (loaded.source_of(arc.place).file, arc.connection)
            group = groups.setdefault(definition, [])
            group.append(number)
            self.siblings.append(group)
        #: The result of `removals`, by the first arc of each connection.
        self._removals: dict[int, list[LinkEdit]] = {}

    def name(self, arc: int) -> str:
        """Return the name of the bridge or link that a link direction belongs to."""
        traits = self.traits[arc]
        return traits.name if traits else self._net.topology.links[self._net.arcs[arc].link].shown_id

    def names(self, arcs: Iterable[int]) -> list[str]:
        """Return the distinct names of some directed links. One setting can create several links."""
        return [*dict.fromkeys(map(self.name, arcs))]

    def removals(self, arc: int) -> list[LinkEdit]:
        """Return the edits that remove a link's connection or a part of it. The whole connection comes first."""
        group = self.siblings[arc]
        if group[0] not in self._removals:
            # Several instructions can remove the same filters. The first one is kept.
            unique: dict[frozenset[Filter], LinkEdit] = {}
            for removal in self._list_removals(group):
                unique.setdefault(removal.removed, removal)
            self._removals[group[0]] = [*unique.values()]
        return self._removals[group[0]]

    def separately(self, removal: LinkEdit) -> list[LinkEdit]:
        """Split a removal by connection. The user must first give each connection a definition of its own."""
        parts = []
        for name in self.names(sorted(removal.arcs)):
            edit = removal.edit._replace(text=f"remove only the connection `{name}`, not the shared definition")
            parts.append(LinkEdit(edit, self._filters(arc for arc in removal.arcs if self.name(arc) == name)))
        return parts

    def limit(self, arc: int, hops: int) -> LinkEdit:
        """Return the edit that lowers the hop limit of a link and of all links that share the setting."""
        arcs = self._net.arcs
        shared = [other for other in self.siblings[arc] if self.traits[arc] or arcs[other].place == arcs[arc].place]
        shared = [sibling for sibling in shared if arcs[sibling].max_hops is not None or not self.traits[arc]]
        text = limit_text(self.names(shared), hops)
        return LinkEdit(RepairEdit("limit", arcs[shared[0]].place, text, hops=hops), limited=frozenset(shared))

    def twin(self, removal: LinkEdit) -> int | None:
        """Find an earlier bridge that differs from a removed one only in its remote broker.

        The result is one of its directed links.
        """
        number, arcs = min(removal.arcs), self._net.arcs
        traits = self.traits[number]
        if removal.edit.act != "disconnect" or traits is None or not traits.settings:
            return None
        ends = {arcs[number].tail, arcs[number].head}
        for other, other_traits in enumerate(self.traits[:number]):
            if (
                other_traits
                and other_traits.settings == traits.settings
                and {arcs[other].tail, arcs[other].head} != ends
            ):
                return other
        return None

    def _list_removals(self, group: Sequence[int]) -> Iterator[LinkEdit]:
        """Yield the removal of a connection, and of each part of it that the product can remove."""
        arcs, traits = self._net.arcs, self.traits[group[0]]
        if traits is not None and not traits.removable:
            return
        parts = REMOVABLE_PARTS.get(traits.product, RemovableParts()) if traits else RemovableParts(filters=True)
        link = self._net.topology.links[arcs[group[0]].link]
        if traits is None and link.kind is not None and link.connection is not None:
            return  # The connection stands for a whole mesh, and no entry of `links` has its name.
        if traits:
            text = f"remove the connection {listed(self.names(group), _MAX_NAMES)}"
        elif link.connection:
            text = f"remove the connection `{link.connection}`"
        else:
            text = f"remove the link `{link.id}`"
        yield LinkEdit(RepairEdit("disconnect", link.place, text), self._filters(group))
        if traits is None:
            # One entry stands for several links if its product sends a copy for each filter.
            for place in dict.fromkeys(arcs[number].place for number in group):
                both = [number for number in group if arcs[number].place == place]
                edit = RepairEdit("remove_forwarding", arcs[both[0]].place, f"remove the link `{self.name(both[0])}`")
                yield LinkEdit(edit, self._filters(both))
            directions: dict[object, list[int]] = {}
            for number in group:
                directions.setdefault((arcs[number].place, arcs[number].tail), []).append(number)
            yield from map(self._direction, directions.values())
        elif parts.inward_direction and (inward := [number for number in group if not self._is_outward(number)]):
            yield self._direction(inward)
        if parts.filters:
            yield from self._filter_removals(group, by_direction=parts.filter_directions)

    def _direction(self, numbers: Sequence[int]) -> LinkEdit:
        """Return the edit that removes all filters of some arcs, which lead in one direction."""
        first = numbers[0]
        text = f"stop forwarding {self._route(first)}"
        edit = RepairEdit("remove_forwarding", self._net.arcs[first].place, text, self._is_outward(first))
        return LinkEdit(edit, self._filters(numbers))

    def _filter_removals(self, group: Sequence[int], *, by_direction: bool) -> Iterator[LinkEdit]:
        """Yield the removal of each filter line. With `by_direction`, also yield each of its two directions."""
        arcs = self._net.arcs
        # None stands for both directions.
        directions = (None, True, False) if by_direction else (None,)
        lines: dict[object, list[Filter]] = {}
        for arc, index in sorted(self._filters(group)):
            lines.setdefault(self._loaded.locate(arcs[arc].entries[index].place)[:2], []).append((arc, index))
        for line in lines.values():
            for outward in directions:
                part = [key for key in line if outward in (None, self._is_outward(key[0]))]
                if not part or self._falls_through(part):
                    continue
                arc, index = part[0]
                entry = arcs[arc].entries[index]
                if entry.given is not None:
                    text = f"stop forwarding `{entry.given.filter}` {self._route(arc)}"
                    if outward is None:
                        text = f"remove the filter `{entry.given.filter}` from `{self.name(arc)}`"
                    yield LinkEdit(RepairEdit("remove_forwarding", entry.place, text, outward), frozenset(part))

    def _falls_through(self, removed: Sequence[Filter]) -> bool:
        """Return whether a later filter would forward some topics of the removed filters."""
        for arc, index in removed:
            entries = self._net.arcs[arc].entries
            for later in range(index + 1, len(entries)):
                if not entries[later].deny and (arc, later) not in removed:
                    patterns = (entries[index].pattern, entries[later].pattern)
                    both = tuple(whole(pattern) for pattern in patterns if pattern is not None)
                    if self._sets.example(Constrained(both, ())) is not None:
                        return True
        return False

    def _filters(self, numbers: Iterable[int]) -> frozenset[Filter]:
        """Return the filters of some arcs that forward. No edit removes a filter that denies."""
        arcs = self._net.arcs
        return frozenset(
            (arc, position) for arc in numbers for position, entry in enumerate(arcs[arc].entries) if not entry.deny
        )

    def _is_outward(self, number: int) -> bool:
        """Return whether an arc leads away from the broker that defines its link."""
        arc, traits = self._net.arcs[number], self.traits[number]
        return traits.outward if traits else arc.tail == self._net.topology.links[arc.link].tail

    def _route(self, number: int) -> str:
        arc, names = self._net.arcs[number], self._net.names
        return f"from `{names[arc.tail]}` to `{names[arc.head]}` on `{self.name(number)}`"


class Edited(NamedTuple):
    """A topology after some edits. `net` has the new hop limits, and `arcs` lists all changed links.

    The filters `removed` are still in `net`, so all numbers stay valid. `Safety` leaves them out of each topic class
    instead.
    """

    net: BridgedNetwork
    removed: frozenset[Filter] = frozenset()
    arcs: frozenset[int] = frozenset()


class Safety:
    """Evaluates edits. Methods raise `TooLarge` once they have searched `budget` message states.

    `faulty_links` holds the ids of the links that may not deliver, by rule code. No traffic may move to such a link.

    `complete` is false if a part of the input was not read. Then the declared traffic may not be all the traffic.

    Set `budget` first. Then pass the result of `apply` to `objection`, `outcome`, `risk` or `rerouted`.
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
        # A delivery that had a path with TLS on every link must still have one, and likewise for each combination.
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
                break  # `spend` raises `TooLarge` below, so no partial result is returned.
            for step, after in sends(edited.net, topic_class, state, guards):
                if after not in seen and step.arc not in failed and required <= self._guarantees[step.arc, step.entry]:
                    seen.add(after)
                    distances.setdefault((after.broker, after.topic), hops + 1)
                    if (after.broker, after.topic) not in topic_class.deep:
                        waiting.append((after, hops + 1))
        self.spend(len(seen))
        return distances

    def _restricted(self, edited: Edited, traffic: PreservedTraffic) -> TopicClass:
        """Return the class of some traffic without the steps that the edits remove."""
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


def limit_text(names: Sequence[str], hops: int) -> str:
    """Return the instruction to lower the hop limit of some links."""
    return f"lower the hop limit to {hops} on {listed(names, _MAX_NAMES)}"


class PreservedTraffic(NamedTuple):
    """A set of topics whose deliveries a repair must preserve.

    `assumed` traffic is not declared, and all of its deliveries count.
    """

    topic_class: TopicClass
    assumed: bool = False


class TrafficIndex:
    """Finds the traffic on links. `spend` gets the cost of each new class, and may raise `TooLarge`.

    `budget` returns what is left to spend. External brokers are assumed to publish every topic. With `everywhere`, all
    brokers are.

    The traffic is loaded in *parts*. An unreduced topology is one part. In a reduced one, a part is a family, or else
    the core or one tree channel of a large family.
    """

    def __init__(
        self, outcomes: Outcomes, spend: Callable[[int], None], budget: Callable[[], int], *, everywhere: bool
    ) -> None:
        self._outcomes = outcomes
        self._net = outcomes.net
        self._unsubscribed = replace(outcomes.net, wanted=())
        self._spend, self._budget = spend, budget
        self._everywhere = everywhere
        self._traffic: list[PreservedTraffic] = []
        #: For each arc, the positions in `_traffic` of the classes that cross it.
        self._users: dict[int, list[int]] = defaultdict(list)
        #: The keys of the loaded parts: None for the whole topology, the `id` of a family, or a channel's arc and
        #: ports.
        self._loaded: set[object] = set()
        #: The largest budget with which each part of the traffic was tried.
        self._tried_with: dict[object, int] = {}
        #: Whether the core and each tree channel are separate parts, by the `id` of the family.
        self._is_local: dict[int, bool] = {}

    def on(self, arcs: Iterable[int]) -> list[PreservedTraffic]:
        """Return the topic sets that can cross any of these directed links."""
        chosen = sorted(arcs)
        if self._outcomes.reduction is None:
            self._load(None, self._all())
        else:
            for arc in chosen:
                for family, channel in self._channels[arc]:
                    self._load_family(family, channel)
        positions = {position for arc in chosen for position in self._users[arc]}
        return [self._traffic[position] for position in sorted(positions)]

    def _load(self, key: object, traffic: Iterator[PreservedTraffic]) -> None:
        """Add one part, unless it is loaded. `traffic` is a generator, so a skipped part costs nothing."""
        if key in self._loaded:
            return
        # The part has exhausted a budget at least as large, so another attempt would only waste this one.
        if key in self._tried_with and self._budget() <= self._tried_with[key]:
            raise TooLarge
        self._tried_with[key] = self._budget()
        # Finish the search first, so that a spent budget leaves no partial list.
        for carried in [*traffic]:
            for arc in {step.arc for steps in carried.topic_class.steps.values() for step in steps}:
                self._users[arc].append(len(self._traffic))
            self._traffic.append(carried)
        self._loaded.add(key)

    def _all(self) -> Iterator[PreservedTraffic]:
        yield from (PreservedTraffic(analysed.topic_class) for analysed in self._outcomes.analysed)
        yield from self._assumed(FilterIndex(self._net), self._undeclared(range(len(self._net.outs))))

    def _undeclared(self, brokers: Iterable[int]) -> list[int]:
        """Return those of some brokers that are assumed to publish every topic."""
        return [broker for broker in brokers if self._everywhere or self._net.topology.brokers[broker].external]

    def _assumed(self, scope: FilterIndex, origins: Iterable[int]) -> Iterator[PreservedTraffic]:
        """Yield the classes of all topics from some origins, whoever subscribes. `scope` has the filters to follow."""
        classes = Classes(self._unsubscribed, scope, self._outcomes.classes.sets)
        ordered = sorted(origins)
        roles = [*map(self._outcomes.pruner.rim.role, ordered)]
        waiting = Counter(roles)
        for origin, role in zip(ordered, roles, strict=True):
            waiting[role] -= 1
            cost = 0
            for topic_class in classes.split(origin, [Constrained((), ())]):
                cost += self._charge(topic_class)
                yield PreservedTraffic(topic_class, assumed=True)
            # Each origin with the same role costs as much, so a search that cannot pay for all of them ends now.
            if cost * waiting[role] > self._budget():
                raise TooLarge

    def _charge(self, topic_class: TopicClass) -> int:
        # In a large topology, the steps of hubs dominate the cost of a class.
        steps = 0 if self._outcomes.reduction is None else sum(map(len, topic_class.steps.values()))
        self._spend(cost := len(topic_class.steps) + steps)
        return cost

    @cached_property
    def _channels(self) -> dict[int, list[tuple[TopicFamily, Channel | None]]]:
        """Return the families of each arc, each with the arc's channel if that is outside the core."""
        assert self._outcomes.reduction is not None
        channels: dict[int, list[tuple[TopicFamily, Channel | None]]] = defaultdict(list)
        for family in self._outcomes.reduction.families:
            for position, channel in enumerate(family.channels):
                channels[channel.arc].append((family, None if position < len(family.core) else channel))
        return channels

    def _load_family(self, family: TopicFamily, channel: Channel | None) -> None:
        key = id(family)
        if key not in self._is_local:
            self._is_local[key] = len(family.channels) > LOCAL_FROM and _is_memoryless(self._net, family)
        if not self._is_local[key]:
            self._load(key, self._whole_family(family))
        elif channel is None:
            self._load(key, self._local(family, family.core))
        else:
            self._load(channel[:3], self._local(family, [channel]))

    def _local(self, family: TopicFamily, channels: Sequence[Channel]) -> Iterator[PreservedTraffic]:
        """Yield every topic from the senders of some channels, followed only over those channels."""
        scope = FilterIndex.of(self._net, channels, family.longest_path)
        yield from self._assumed(scope, {self._net.arcs[channel.arc].tail for channel in channels})

    def _whole_family(self, family: TopicFamily) -> Iterator[PreservedTraffic]:
        """Yield the declared traffic of a family, and then the assumed traffic."""
        net = self._net
        scope = FilterIndex.of(net, family.channels, family.longest_path)
        classes = Classes(net, scope, self._outcomes.classes.sets, may_merge=True)
        tails = {net.arcs[channel.arc].tail for channel in family.channels}
        for origin in publishers(net, tails):
            for topic_class in classes.of(origin):
                self._charge(topic_class)
                yield PreservedTraffic(topic_class)
        yield from self._assumed(scope, self._undeclared(tails))


def _is_memoryless(net: BridgedNetwork, family: TopicFamily) -> bool:
    """Return whether a message's path through the core is independent of its path through the trees.

    An edit then preserves all deliveries if it preserves those within the core, and those over each tree channel.
    """
    arcs = [(channel, net.arcs[channel.arc]) for channel in family.channels]
    if net.asks or any(arc.max_hops is not None for _, arc in arcs):
        return False
    brokers = {channel.tail: arc.tail for channel, arc in arcs} | {channel.head: arc.head for channel, arc in arcs}
    identities = [net.identity[broker] for broker in brokers.values() if net.identity[broker] is not None]
    core, trees = arcs[: len(family.core)], arcs[len(family.core) :]
    arriving = {(channel.head, arc.connection) for channel, arc in core}
    leaving = {(channel.tail, arc.connection) for channel, arc in core}
    # If two brokers share a name for loop detection, a visit to one blocks the other.
    if len(set(identities)) < len(identities):
        return False
    # Split horizon joins the two parts if a tree channel shares a connection with the core at one port.
    return not any(
        (channel.tail, arc.connection) in arriving or (channel.head, arc.connection) in leaving
        for channel, arc in trees
    )
