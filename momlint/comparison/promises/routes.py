"""Finds the routes that a new version no longer requires or forbids, or for which it requires less.

A requirement is a *block*: all routes from some publishers to some subscribers. Each side is a set of bits, one for
each name. The blocks of the new version are subtracted from each old one, so entries may be split, merged or moved.

`allowed_duplicates` finds the subscribers that may now receive several copies of a message. A new entry counts too,
because duplicates are also checked for the topics that no entry requires.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from itertools import chain
from typing import Final, NamedTuple

from momlint.base.decimals import decimal_of, written
from momlint.base.phrasing import counted, listed, phrase
from momlint.comparison.promises.failures import (
    AllowedRoutes,
    EntrySpan,
    FailureComparison,
    LowerEntry,
    Weakening,
    location_of,
)
from momlint.findings import Place
from momlint.model.facts.amounts import duration_text, seconds_of
from momlint.model.topology import LoadedTopology, Topic, Topology
from momlint.model.topology.covering import TopicIndex, covers
from momlint.model.topology.membership import declared_members
from momlint.model.topology.written_entries import topic_label

_OUTAGE: Final = "`max_outage`"
_BUDGETS: Final[Mapping[str, Callable[[Topic], float | None]]] = {
    "`max_latency_ms`": lambda topic: topic.max_latency_ms,
    "the normal `max_latency_ms`": lambda topic: topic.latency_budget(has_failure=False),
    "`max_hops`": lambda topic: topic.max_hops,
    # A longer outage is the tighter budget, so it counts as a negative number.
    _OUTAGE: lambda topic: None if topic.max_outage is None else -float(seconds_of(topic.max_outage)),
}


def allowed_duplicates(old: LoadedTopology, successors: Sequence[LoadedTopology]) -> Iterator[Weakening]:
    """Yield each written entry that newly allows duplicates at a broker of the old topology."""
    assert old.topology is not None
    known, syntax = {broker.id for broker in old.topology.brokers}, old.topology.key_syntax
    allowed: dict[str, set[str]] = defaultdict(set)
    for _, subscription, brokers in _allowances(old.topology):
        allowed[subscription].update(brokers)
    index = TopicIndex(allowed, syntax)
    for loaded in successors:
        if loaded.topology is None:
            continue
        by_entry: dict[tuple[Place, str], dict[str, None]] = defaultdict(dict)
        for topic, subscription, brokers in _allowances(loaded.topology):
            wider = [allowed[text] for text in index.overlapping(subscription) if covers(text, subscription, syntax)]
            written = loaded.origins.written(topic.place)
            for broker in brokers:
                if broker in known and not any(broker in earlier for earlier in wider):
                    by_entry[written, topic_label(written, topic.name)][broker] = None
        for (place, key), newly_allowed in by_entry.items():
            message = phrase("duplicates-allowed", key=key, brokers=listed([*newly_allowed]))
            location = location_of(loaded, place)
            yield Weakening("new-exception", message, location, f"{key} duplicates", len(newly_allowed))


def _allowances(topology: Topology) -> Iterator[tuple[Topic, str, list[str]]]:
    """Yield each entry that allows duplicates, with the filter and the brokers of its subscribers."""
    for topic in topology.topics:
        if topic.allows_duplicates:
            sharing = topology.sharing.get(topic.name)
            subscription = topic.arrives_as or (topic.filter if sharing is None else sharing.subscribed)
            brokers = [*topic.subscribers, *(queue.broker for queue in topic.queues)]
            yield topic, subscription, [topology.brokers[broker].id for broker in brokers]


class _Block(NamedTuple):
    sources: int
    dests: int
    #: Whether a route from a broker to itself is a promise too, as in a cluster that must keep a topic writable.
    has_local_routes: bool = False

    @property
    def size(self) -> int:
        """Count the routes. Those within one broker count only if there is no other, as in `Topic.routes`."""
        local = (self.sources & self.dests).bit_count()
        between = self.sources.bit_count() * self.dests.bit_count() - local
        return between or (local if self.has_local_routes else 0)

    def shared_with(self, other: _Block) -> _Block:
        has_local_routes = self.has_local_routes or other.has_local_routes
        return _Block(self.sources & other.sources, self.dests & other.dests, has_local_routes)


class _Requirement(NamedTuple):
    loaded: LoadedTopology
    topic: Topic
    required: _Block
    forbidden: _Block


def _without(blocks: Sequence[_Block], others: Iterable[_Block]) -> list[_Block]:
    """Return disjoint blocks with the routes that the `others` lack. Stop reading those when no route is left."""
    left = [block for block in blocks if block.size]
    if not left:
        return []
    for other in others:
        parts = []
        for block in left:
            if block.sources & other.sources and block.dests & other.dests:
                outside = block._replace(sources=block.sources & ~other.sources)
                inside = block._replace(sources=block.sources & other.sources, dests=block.dests & ~other.dests)
                parts += [part for part in (outside, inside) if part.size]
            else:
                parts.append(block)
        left = parts
        if not left:
            break
    return left


class _Ends:
    """Gives each broker, client and queue of both versions a bit."""

    def __init__(self) -> None:
        self._positions: dict[str, int] = {}

    def bits(self, names: Iterable[str]) -> int:
        bits = 0
        for name in names:
            bits |= 1 << self._positions.setdefault(name, len(self._positions))
        return bits

    def names(self, bits: int) -> list[str]:
        return [name for name, position in self._positions.items() if bits >> position & 1]

    def requirements(self, loaded: LoadedTopology) -> Iterator[_Requirement]:
        """Yield the entries of ``topics`` that a topology file states."""
        assert loaded.topology is not None
        names = [broker.id for broker in loaded.topology.brokers]
        # A route within one of these needs a store, or a link after a failover.
        with_promises = {*loaded.topology.takeover_places, *declared_members(loaded.topology)}
        # Thousands of entries may share one list of forbidden brokers.
        shared: dict[int, int] = {}
        for topic in loaded.topology.topics:
            if loaded.kinds and loaded.source_of(topic.place).file in loaded.kinds:
                continue
            sources = self.bits(names[broker] for broker in topic.named_publishers)
            sources |= self.bits(client.name for client in topic.clients_in("publishers"))
            dests = self.bits(names[broker] for broker in topic.named_subscribers)
            dests |= self.bits(client.name for client in topic.clients_in("subscribers"))
            dests |= self.bits(f"{queue.name} at {names[queue.broker]}" for queue in topic.named_queues)
            dests |= self.bits(f"{queue.name} at {names[queue.broker]}" for queue in topic.undeclared_queues)
            never = topic.never
            for brokers in (never.always, never.others):
                if id(brokers) not in shared:
                    shared[id(brokers)] = self.bits(names[broker] for broker in brokers)
            forbidden = shared[id(never.others)] & ~self.bits(names[broker] for broker in never.subscribers)
            forbidden |= shared[id(never.always)] | self.bits(client.name for client in topic.clients_in("never"))
            is_only_route = sources == dests and sources.bit_count() == 1
            has_local_routes = is_only_route or topic.durable or not with_promises.isdisjoint(topic.subscribers)
            required = _Block(sources, dests, has_local_routes)
            yield _Requirement(loaded, topic, required, _Block(sources, forbidden))


class RouteComparison:
    """Compares the requirements of a topology with those of its successors.

    `failures` has the comparison of each successor, or nothing if their failures are unreadable.
    """

    def __init__(
        self, old: LoadedTopology, successors: Sequence[LoadedTopology], failures: Sequence[FailureComparison] = ()
    ) -> None:
        assert old.topology is not None
        has_levels = any(comparison.has_levels for comparison in failures)
        self._failures = dict(zip(map(id, successors), failures, strict=True)) if has_levels else {}
        #: The entries whose service level is lower. `weakenings` finds them.
        self.lower_entries: list[LowerEntry] = []
        self._old, self._topology = old, old.topology
        self._successors = [loaded.topology for loaded in successors if loaded.topology is not None]
        self._ends = _Ends()
        self._before = [*self._ends.requirements(old)]
        self._after = [requirement for loaded in successors for requirement in self._ends.requirements(loaded)]
        self._by_name = {requirement.topic.name: requirement for requirement in self._after}
        self._by_filter: dict[str, list[_Requirement]] = {}
        for requirement in self._after:
            self._by_filter.setdefault(requirement.topic.filter, []).append(requirement)
        self._present = self._ends.bits(self._present_names())

    def weakenings(self) -> Iterator[Weakening]:
        """Yield each way in which a written entry is weaker, once for all its matches."""
        by_entry: dict[Place, list[_Requirement]] = {}
        for old in self._before:
            same = self._by_name.get(old.topic.name)
            if same is None or not same.topic.incomplete:  # Otherwise an error explains the loss.
                by_entry.setdefault(self._old.origins.written(old.topic.place), []).append(old)
        for place, matches in by_entry.items():
            key = topic_label(place, matches[0].topic.name)
            yield from self._of_entry(key, matches)
        if not self._topology.topics and self._topology.protocol != "relay" and self._old.configuration is None:
            yield from self._of_all_pairs()

    def _of_entry(self, key: str, matches: Sequence[_Requirement]) -> Iterator[Weakening]:
        dropped: list[_Block] = []
        allowed: list[_Block] = []
        opened: list[AllowedRoutes] = []
        kept: list[tuple[_Requirement, list[_Block]]] = []
        for old in matches:
            lost = _without([old.required], (new.required for new in self._covering(old)))
            dropped += lost
            kept.append((old, _without([old.required], lost)))
            # A broker that is gone neither sends nor gets a forbidden message.
            forbidden = old.forbidden.shared_with(_Block(self._present, self._present))
            blocks = _without([forbidden], (new.forbidden for new in self._covering(old)))
            allowed += blocks
            opened += (routes for block in blocks for routes in self._allowed_routes(old, block))
        if dropped:
            message = phrase("routes-dropped", key=key, routes=self._describe(dropped))
            yield Weakening("dropped-routes", message, self._location(matches), key, _size(dropped))
        if allowed:
            message = phrase("routes-allowed", key=key, routes=self._describe(allowed))
            yield Weakening(
                "new-exception", message, self._location(matches), key, _size(allowed), allowed=tuple(opened)
            )
        yield from self._looser_budgets(key, kept)
        volatile: list[_Block] = []
        for old, blocks in kept:
            if old.topic.durable:
                volatile += _without(blocks, (new.required for new in self._covering(old) if new.topic.durable))
        if volatile:
            message = phrase("durable-dropped", key=key, routes=self._describe(volatile))
            yield Weakening("dropped-requirement", message, self._location(matches), key, _size(volatile))
        yield from self._other_arrivals(key, kept)
        if self._failures:
            yield from self._lower_level(key, kept)

    def _allowed_routes(self, old: _Requirement, block: _Block) -> Iterator[AllowedRoutes]:
        """Yield the routes of a block, and those from the further publishers of its topics."""
        dests = tuple(self._ends.names(block.dests))
        yield AllowedRoutes(old.topic.filter, old.topic.is_filter, tuple(self._ends.names(block.sources)), dests)
        for other in self._filters.overlapping(old.topic.filter):
            for new in self._by_filter[other]:
                further = new.required.sources & ~old.required.sources & ~block.dests
                is_wider = covers(other, old.topic.filter, self._topology.key_syntax)
                if further and (is_wider or covers(old.topic.filter, other, self._topology.key_syntax)):
                    topic = old.topic if is_wider else new.topic
                    yield AllowedRoutes(topic.filter, topic.is_filter, tuple(self._ends.names(further)), dests)

    def _lower_level(self, key: str, kept: Sequence[tuple[_Requirement, list[_Block]]]) -> Iterator[Weakening]:
        """Yield the failures that some routes no longer have to survive, unless the file's value is the cause."""
        failures: dict[str, None] = {}
        weaker: list[_Block] = []
        pairs = []
        for old, blocks in kept:
            lost_by = [
                (new, self._failures[id(new.loaded)].lost_by(old.topic, new.topic)) for new in self._covering(old)
            ]
            surviving = blocks
            for part in dict.fromkeys(part for _, parts in lost_by for part in parts):
                if left := _without(blocks, (new.required for new, parts in lost_by if part not in parts)):
                    new, parts = next(pair for pair in lost_by if pair[0].required.shared_with(left[0]).size)
                    failures[parts[part]] = None
                    surviving = _without(surviving, left)
                    pairs.append((old, new))
            weaker += _without(blocks, surviving)
        if not failures:
            return
        changed = next((new for old, new in pairs if old.topic.tolerate or new.topic.tolerate), None)
        self.lower_entries.append(LowerEntry(key, [*failures], follows_file=changed is None))
        if changed is not None:
            place = changed.topic.place.below("tolerate") if changed.topic.tolerate else changed.topic.place
            message = phrase("level-lowered", key=key, failures=", or ".join(failures), routes=self._describe(weaker))
            location = location_of(changed.loaded, place)
            yield Weakening("lower-tolerance", message, location, f"{key} tolerate", _size(weaker) * len(failures))

    def _other_arrivals(self, key: str, kept: Sequence[tuple[_Requirement, list[_Block]]]) -> Iterator[Weakening]:
        """Yield the routes on which a message may now arrive under a name that was wrong."""
        changed: list[_Block] = []
        names: dict[str, None] = {}
        for old, blocks in kept:
            as_strict = (new.required for new in self._covering(old) if self._arrives_alike(old.topic, new.topic))
            if left := _without(blocks, as_strict):
                changed += left
                names[old.topic.arrives_as or old.topic.filter] = None
        if changed:
            routes = self._describe(changed)
            if kept[0][0].topic.arrives_as is not None:
                message = phrase("arrival-changed", key=key, names=listed([*names]), routes=routes)
            else:
                message = phrase("name-not-kept", key=key, routes=routes)
            location = self._location([old for old, _ in kept])
            yield Weakening("changed-requirement", message, location, key, _size(changed))

    def _arrives_alike(self, old: Topic, new: Topic) -> bool:
        """Return whether a new requirement allows only names on arrival that the old one allows too."""
        if old.arrives_as is None:
            return new.arrives_as is None or (new.arrives_as == old.filter and not old.is_filter)
        return covers(old.arrives_as, new.arrives_as or old.filter, self._topology.key_syntax)

    def _looser_budgets(self, key: str, kept: Sequence[tuple[_Requirement, list[_Block]]]) -> Iterator[Weakening]:
        reported: set[tuple[object, ...]] = set()
        for setting, budget_of in _BUDGETS.items():
            looser: list[_Block] = []
            changes: dict[tuple[float, float], _Requirement] = {}
            for old, blocks in kept:
                before = budget_of(old.topic)
                if before is None:
                    continue
                as_tight = (new.required for new in self._covering(old) if _limit(budget_of(new.topic)) <= before)
                if left := _without(blocks, as_tight):
                    looser += left
                    applying = (new for new in self._covering(old) if new.required.shared_with(left[0]).size)
                    tightest = min(applying, key=lambda new: _limit(budget_of(new.topic)))
                    changes.setdefault((before, _limit(budget_of(tightest.topic))), tightest)
            # One number sets both latency budgets.
            identity = (setting == "`max_hops`", *changes, *looser)
            if not looser or identity in reported:
                continue
            reported.add(identity)
            word = _outage if setting == _OUTAGE else _number
            steps = listed([f"from {word(low)} to {word(high)}" for low, high in changes], plain=True)
            routes = self._describe(looser)
            if setting == _OUTAGE:
                message = phrase("outage-shortened", key=key, setting=setting, steps=steps, routes=routes)
            else:
                message = phrase("budget-loosened", key=key, setting=setting, steps=steps, routes=routes)
            first = next(iter(changes.values()))
            location = location_of(first.loaded, first.topic.place)
            yield Weakening("looser-budget", message, location, f"{key} {setting}", _size(looser))

    def _of_all_pairs(self) -> Iterator[Weakening]:
        """Compare a routed topology without topics, which requires a route between any two brokers."""
        required = [new.required for new in self._after]
        for topology in self._successors:
            if not topology.topics:
                brokers = self._ends.bits(broker.id for broker in topology.brokers)
                required.append(_Block(brokers, brokers))
        brokers = self._ends.bits(broker.id for broker in self._topology.brokers)
        if dropped := _without([_Block(brokers, brokers)], required):
            message = phrase("pairs-dropped", routes=self._describe(dropped))
            location = location_of(self._old, self._topology.place, is_old=True)
            yield Weakening("dropped-routes", message, location, size=_size(dropped))

    def _covering(self, old: _Requirement) -> Iterator[_Requirement]:
        """Yield the new requirements that apply to all the messages of an old one, with the likeliest first."""
        same, text = self._by_name.get(old.topic.name), old.topic.filter
        if same is not None and same.topic.filter == text:
            yield same
        yield from self._renamed.get(old.required[:2], ())
        for other in self._filters.overlapping(text):
            if covers(other, text, self._topology.key_syntax):
                yield from self._by_filter[other]

    @cached_property
    def _filters(self) -> TopicIndex:
        return TopicIndex(self._by_filter, self._topology.key_syntax)

    @cached_property
    def _renamed(self) -> dict[tuple[int, int], list[_Requirement]]:
        """Return the requirements with a new name by their routes, unless links forward by name."""
        renamed: dict[tuple[int, int], list[_Requirement]] = {}
        if self._topology.protocol != "relay" or self._old.content is not None:
            known = {old.topic.filter for old in self._before}
            for new in self._after:
                if new.topic.filter not in known:
                    renamed.setdefault(new.required[:2], []).append(new)
        return renamed

    def _present_names(self) -> Iterator[str]:
        for topology in self._successors:
            yield from chain((broker.id for broker in topology.brokers), (hop.client for hop in topology.client_hops))

    def _location(self, matches: Sequence[_Requirement]) -> EntrySpan:
        for old in matches:
            if new := self._by_name.get(old.topic.name):
                return location_of(new.loaded, new.topic.place)
        return location_of(self._old, matches[0].topic.place, is_old=True)

    def _describe(self, blocks: Sequence[_Block]) -> str:
        """Count some routes, and name their ends. Blocks that share one side are described together."""
        sources = dests = 0
        for block in blocks:
            sources |= block.sources
            dests |= block.dests
        count = counted(_size(blocks), "route")
        if len({block.sources for block in blocks}) > 1 and len({block.dests for block in blocks}) > 1:
            count += ", such as"
            sources, dests, _ = blocks[0]
        if sources == dests and sources.bit_count() == 1:
            return f"{count} within {listed(self._ends.names(sources))}"
        if sources.bit_count() == 1:
            dests &= ~sources
        elif dests.bit_count() == 1:
            sources &= ~dests
        return f"{count} from {listed(self._ends.names(sources))} to {listed(self._ends.names(dests))}"


def _size(blocks: Iterable[_Block]) -> int:
    return sum(block.size for block in blocks)


def _limit(budget: float | None) -> float:
    return math.inf if budget is None else budget


def _outage(budget: float) -> str:
    return "none" if budget == math.inf else duration_text(-budget, is_exact=True)


def _number(limit: float) -> str:
    return "no limit" if limit == math.inf else written(decimal_of(limit))
