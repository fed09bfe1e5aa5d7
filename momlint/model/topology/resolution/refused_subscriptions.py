"""Blocks the topics of a required subscription at a link that does not pass that subscription on.

For example, a NATS leaf node may receive ``cmd.pump.*``. It never tells its hub of a subscription to ``cmd.*.stop``, so
that subscriber misses ``cmd.pump.stop``. A link gets such a filter only if a required route crosses it. The filter
therefore changes no result of a topology whose requirements hold.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import product
from typing import NamedTuple

from momlint.base.phrasing import listed, phrase
from momlint.model.facts.selectors import LinkSelector
from momlint.model.topology.covering import common_filters, overlap
from momlint.model.topology.resolved import Link, LinkFilter, Topology
from momlint.model.topology.takeover import Role, targets_of


class _Demand(NamedTuple):
    """The `subscribers` with the filter `subscribed` need some `topics`. Without `publishers`, any message does."""

    subscribed: str
    topics: str
    publishers: Collection[int] | None
    subscribers: Collection[int]


def with_refusals(topology: Topology) -> Sequence[Link]:
    """Return the links, each with a filter that denies the required topics which it would not get."""
    refusals = _Refusals(topology)
    return [refusals.applied_to(link) if _refused_by(link) else link for link in topology.links]


def _refused_by(link: Link) -> frozenset[str]:
    return link.wiring.refuses.union(*(variant.refuses for variant in link.wiring.variants))


class _Refusals:
    def __init__(self, topology: Topology) -> None:
        self._topology = topology

    def applied_to(self, link: Link) -> Link:
        """Return a link whose filters, and those of its variants, start with the topics that it does not get."""
        unmet = [*self._unmet(link)]
        if not (unmet and link.filters):
            return link

        def denied(refuses: frozenset[str]) -> list[str]:
            return [*dict.fromkeys(demand.topics for demand in unmet if demand.subscribed in refuses)]

        own = (LinkFilter(link.filters[0].place, topics, deny=True) for topics in denied(link.wiring.refuses))
        variants = []
        for variant in link.wiring.variants:
            added = [(topics, True) for topics in denied(variant.refuses)]
            variants.append(variant._replace(filters=(*added, *variant.filters)) if variant.filters else variant)
        subscriptions = listed([*dict.fromkeys(demand.subscribed for demand in unmet)])
        selector = LinkSelector(
            reason=phrase("subscription-not-passed-on", subscriptions=subscriptions),
            advice=f"subscribe to a subject that the link allows in full, or let it allow all of {subscriptions}",
            location=None,
            denied=frozenset(demand.topics for demand in unmet),
        )
        wiring = link.wiring._replace(variants=tuple(variants))
        return replace(link, filters=(*own, *link.filters), wiring=wiring, selector=selector)

    def _unmet(self, link: Link) -> Iterator[_Demand]:
        """Yield the demands that need a link, and whose subscription it may refuse."""
        refused = _refused_by(link)
        after = self._beyond(link, is_forward=True)
        waiting = [demand for demand in self._demands if self._meets(demand.subscribers, "subscribers", after)]
        before: set[int] | None = None
        for demand in waiting:
            if demand.subscribed not in refused:
                continue
            if demand.publishers is None:
                # Nothing says which topics exist, so a subscription that passes may need those that the two share.
                passing = (other.subscribed for other in waiting if other.subscribed not in refused)
                if not any(overlap(demand.subscribed, other, self._topology.syntax) for other in passing):
                    yield demand
                continue
            before = self._beyond(link, is_forward=False) if before is None else before
            if self._meets(demand.publishers, "publishers", before):
                yield demand

    def _meets(self, homes: Collection[int], role: Role, brokers: set[int]) -> bool:
        """Return whether the clients of some `homes` may be at one of the `brokers`, also after a takeover."""
        takeover = self._topology.takeover
        return any(not brokers.isdisjoint((home, *targets_of(takeover, home, role))) for home in homes)

    def _beyond(self, link: Link, *, is_forward: bool) -> set[int]:
        """Return the brokers that a message reaches after a link, or else those from which it reaches the link."""
        links_at = self._links_at[is_forward]
        states = [(end, link.connection) for end in _ends(link, at_head=is_forward)]
        seen = set(states)
        for broker, barred in states:
            for other in links_at.get(broker, ()):
                if other.connection in (barred, link.connection):
                    continue
                new = {(end, other.connection) for end in _ends(other, at_head=is_forward)} - seen
                seen |= new
                states += new
        return {broker for broker, _ in states}

    @cached_property
    def _links_at(self) -> dict[bool, dict[int, list[Link]]]:
        """Index the links that keep a subscription as it is: under True by their tails, under False by their heads."""
        index: dict[bool, dict[int, list[Link]]] = {True: defaultdict(list), False: defaultdict(list)}
        for link in self._topology.links:
            renames = any(entry.strip or entry.add for entry in link.filters or ())
            if link.wiring.noun and link.choice is None and not renames:
                for is_forward in index:
                    for end in _ends(link, at_head=not is_forward):
                        index[is_forward][end].append(link)
        return index

    @cached_property
    def _demands(self) -> list[_Demand]:
        topology, demands = self._topology, []
        published = [(topic.filter, topic.publishers) for topic in topology.topics if topic.publishers]
        published += [(interest.filter, (interest.broker,)) for interest in topology.publications or ()]
        subscriptions: list[tuple[str, Collection[int]]] = []
        subscriptions += [(interest.filter, (interest.broker,)) for interest in topology.subscriptions or ()]
        for topic in topology.topics:
            sharing = topology.sharing.get(topic.name)
            if not topic.publishers:
                subscriptions.append((topic.filter, topic.subscribers))
            elif topic.arrives_as:
                demands.append(_Demand(topic.arrives_as, topic.arrives_as, topic.publishers, topic.subscribers))
            else:
                subscribed = topic.filter if sharing is None else sharing.subscribed
                demands.append(_Demand(subscribed, topic.filter, topic.publishers, topic.subscribers))
        if not published:
            return [*demands, *(_Demand(subscribed, subscribed, None, at) for subscribed, at in subscriptions)]
        wildcards = {subscribed for link in topology.links for subscribed in _refused_by(link)}
        for (subscribed, subscribers), (key, publishers) in product(subscriptions, published):
            if subscribed in wildcards and overlap(subscribed, key, topology.syntax):
                common = common_filters(subscribed, key, topology.syntax) or [subscribed]
                demands += (_Demand(subscribed, topics, publishers, subscribers) for topics in common)
        return demands


def _ends(link: Link, *, at_head: bool) -> tuple[int, ...]:
    end = link.head if at_head else link.tail
    return end, *dict(link.alternatives).get(end, ())
