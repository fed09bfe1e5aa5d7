"""Compares the settings and backlog limits of a deployed link with those that its designed link states."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import cached_property, partial
from typing import Final, NamedTuple, TypeAlias

from momlint.base.phrasing import counted, listed, phrase
from momlint.deployments.designs.context import DIFFERS, UNCONFIRMED, Sides
from momlint.findings import Place
from momlint.model.bridged.network import net_of
from momlint.model.bridged.requirements import requirements_of
from momlint.model.facts.amounts import duration_text
from momlint.model.facts.backlogs import (
    LIMIT_KEYS,
    UNSTATED,
    Backlog,
    ConfiguredLimit,
    Durability,
    LimitKey,
    QueueLimits,
    of_filter,
)
from momlint.model.facts.forwarding import LINK_KINDS, forwarding_of
from momlint.model.facts.stores import Cluster, Store
from momlint.model.topology.covering import covers, overlap
from momlint.model.topology.design import filters_of
from momlint.model.topology.resolved import Link, Topology
from momlint.prove.bridged.stores.routes import RouteFinder
from momlint.readers.products.kafka.clustering.mirrored_topics import REMOTE_TOPIC

#: The keys that are compared if the design gives them another value than their default.
_OPTIONAL_KEYS: Final = ("demand_hops", "per_subscription", "deduplicated", "echo", "unguarded", "forgets")


class Mismatch(NamedTuple):
    """A `clause` about a deployed link, the setting behind it, and the `key` of the design that it contradicts."""

    key: str
    clause: str
    place: Place
    advice: str = ""
    code: str = DIFFERS


class LinkSettings:
    """The checks for the settings of one topology's links."""

    def __init__(self, sides: Sides) -> None:
        self._sides = sides
        self._design = sides.design
        self.checks = [*self._needed_checks()]

    def _needed_checks(self) -> Iterator[Check]:
        designed = [link for links in self._design.designed.values() for link in links]
        if any(link.alternatives for link in designed):
            yield self._standbys
        if any(link.returns is not None for link in designed):
            yield _returns
        if any(self.hop_limit(link) is not None for link in designed):
            yield self._hops
        if self._design.with_cost and self._sides.joined.routed:
            yield self._cost
        # No message waits for a NATS connection. `streams` compares the streams that keep them.
        has_backlogs = self._sides.topology.forwarding.backlog != "absent"
        if has_backlogs and any(link.durable is not None for link in designed):
            yield self._durable
        for key in LIMIT_KEYS:
            if has_backlogs and any(backlog.amount(key) for link in designed for backlog in link.backlogs):
                yield partial(self._limit, key)
        if self._sides.topology.has_choices or any(link.choice for link in designed):
            yield self._choice
        for optional_key in _OPTIONAL_KEYS:
            if any(getattr(link, optional_key) for link in designed):
                yield partial(_optional, optional_key)

    def hop_limit(self, designed: Link) -> int | None:
        """Return the hop limit that the design states for a link, itself or through a ``guard``."""
        if designed.max_hops is not None or designed.unguarded or designed.counter is not None:
            return designed.max_hops
        written = self._design.brokers.get(designed.tail)
        if written and written.entry and written.entry.guard and written.entry.guard.hops is not None:
            return None if written.entry.assumed else written.entry.guard.hops
        return self._design.guard[0].hops if self._design.guard else None

    def other_kind(self, designed: Link, deployed: Sequence[Link]) -> Mismatch | None:
        """Return the mismatch if none of some deployed links has the ``kind`` that a designed link states."""
        if designed.kind is None:
            return None
        first = None
        for link in deployed:
            mismatch = self._kind(designed, link)
            if mismatch is None:
                return None
            first = first or mismatch
        return first

    def _kind(self, designed: Link, deployed: Link) -> Mismatch | None:
        configured = self._sides.routes.get(deployed.id)
        kind = None if configured is None else configured.route.kind
        if configured is None or kind != designed.kind:
            return _other_value("kind", designed.kind, kind, self._sides.address_place(deployed))
        wanted = self._design.leaf_nodes.get(designed.place)
        found = deployed.tail if configured.route.outward else deployed.head
        if wanted is None or self._design.units[wanted] == self._design.units[found]:
            return None
        clause = phrase("design-other-dialler", found=self._sides.name(found), wanted=self._sides.name(wanted))
        return Mismatch("kind", clause, self._sides.address_place(deployed))

    def _hops(self, designed: Link, deployed: Link, position: int) -> Mismatch | None:
        limit = self.hop_limit(designed)
        return None if limit is None else _other_value("max_hops", limit, deployed.max_hops, deployed.place)

    def _cost(self, designed: Link, deployed: Link, position: int) -> Mismatch | None:
        if designed.place not in self._design.with_cost:
            return None
        return _other_value("cost", designed.cost, deployed.cost, deployed.place)

    def _durable(self, designed: Link, deployed: Link, position: int) -> Mismatch | None:
        if designed.durable is None:
            return None
        durability = self._durability(deployed, position)
        # An expiry is then a limit, which `backlog` and the check of `max_outage` compare.
        if designed.durable and (self._has_max_outage or any(backlog.max_age for backlog in designed.backlogs)):
            durability = durability.until_expiry
        place = deployed.place.at_setting(durability.location)
        if durability.state == "unknown":
            advice = durability.advice or "remove `durable` from the designed link"
            return Mismatch("durable", phrase("design-durability-unknown"), place, advice, UNCONFIRMED)
        if designed.durable and durability.state == "lost":
            return Mismatch("durable", phrase("design-not-durable", why=durability.reason), place, durability.advice)
        return _other_value("durable", designed.durable, durability.state == "kept", place)

    def _durability(self, deployed: Link, position: int) -> Durability:
        known = self._sides.durability.get(deployed.id)
        return UNSTATED if known is None else of_filter(known.filters, position)

    @cached_property
    def _has_max_outage(self) -> bool:
        return any(topic.max_outage for topic in self._sides.topology.topics)

    def _limit(self, key: LimitKey, designed: Link, deployed: Link, position: int) -> Mismatch | None:
        """Compare one limit of ``backlog`` with the sender's files. A higher one is as good."""
        backlog = designed.backlog_from(self._sides.topology.brokers[designed.tail].id)
        wanted = None if backlog is None else backlog.amount(key)
        if backlog is None or wanted is None or self._design.is_external(designed.tail):
            return None
        of_link = self._durability(deployed, position).limits
        stores = self._deployed_limits.of(deployed, position) if of_link is None else [of_link]
        if not stores:
            advice = "check the real limit yourself, and remove it from `backlog`"
            return Mismatch("backlog", phrase("design-limit-unknown", key=key), deployed.place, advice, UNCONFIRMED)
        limits = [getattr(store, key) for store in stores]
        if key == "max_age":
            limits.append(self._durability(deployed, position).expiry)
        return lower_limit(key, backlog, limits, deployed.place)

    @cached_property
    def _deployed_limits(self) -> DeployedLimits:
        return DeployedLimits(self._sides.topology)

    @cached_property
    def _rivals(self) -> dict[tuple[int, str], set[int]]:
        """Return the units among which each deployed choice picks, by its broker and group."""
        rivals = defaultdict(set)
        for (_, head), links in self._design.deployed.items():
            for link in links:
                if link.choice is not None:
                    rivals[link.tail, link.choice.group].add(head)
        return rivals

    def _choice(self, designed: Link, deployed: Link, position: int) -> Mismatch | None:
        choice = deployed.choice
        if choice is None:
            return Mismatch("choice", phrase("design-no-choice"), deployed.place) if designed.choice else None
        if designed.choice or not (choice.optional or len(self._rivals[deployed.tail, choice.group]) > 1):
            return None
        if not choice.causes:
            return Mismatch("choice", phrase("design-extra-choice"), deployed.place)
        cause = choice.causes[min(position, len(choice.causes) - 1)]
        place = deployed.place.at_setting(cause.location)
        return Mismatch("choice", phrase("design-extra-choice"), place, cause.advice)

    def _standbys(self, designed: Link, deployed: Link, position: int) -> Mismatch | None:
        for own_end, end in ((designed.tail, deployed.tail), (designed.head, deployed.head)):
            if clause := self._standby_clause(designed, own_end, deployed, end):
                return Mismatch("alternatives", clause, self._sides.address_place(deployed, -1))
            for choice in deployed.address_choices:
                if choice.at_head != (end == deployed.head) or self._is_unordered(designed):
                    continue
                standbys = (self._sides.topology.brokers[unit].id for unit in self._design.standbys_of(deployed, end))
                if not {*choice.brokers}.isdisjoint(standbys):
                    clause = phrase("design-random-standby", brokers=listed(choice.brokers))
                    place = deployed.place.at_setting(choice.cause.location)
                    return Mismatch("alternatives", clause, place, choice.cause.advice)
        return None

    def _is_unordered(self, designed: Link) -> bool:
        """Return whether the design itself lets a link pick among its addresses."""
        product = self._sides.topology.product if designed.kind is None else LINK_KINDS[designed.kind].product
        return forwarding_of(product).picks_addresses

    def _standby_clause(self, designed: Link, own_end: int, deployed: Link, end: int) -> str:
        """Describe how the standbys of one end differ, or return an empty string."""
        design, name = self._design, self._sides.name
        wanted, found = design.standbys_of(designed, own_end), design.standbys_of(deployed, end)
        lacking = [unit for unit in wanted if unit not in found]
        # Within a cluster, the link must only be able to reach the members that the design lists.
        reached = {end, *dict(deployed.alternatives).get(end, ())}
        for member in dict(designed.alternatives).get(own_end, ()):
            if design.units[member] == design.units[end] and member not in reached:
                lacking.append(member)
        extra = [unit for unit in found if unit not in wanted]
        if lacking and not extra:
            return phrase("design-lacks-standby", standby=name(lacking[0]))
        if extra and not lacking:
            return phrase("design-extra-standby", standby=name(extra[0]))
        if wanted == found or (self._is_unordered(designed) and set(wanted) == set(found)):
            return ""
        found_names, wanted_names = [*map(name, found)], [*map(name, wanted or lacking)]
        return phrase("design-other-standbys", found=listed(found_names), wanted=listed(wanted_names))


#: Compares one setting of a designed link with a deployed link, for the filter at a position of the latter.
Check: TypeAlias = Callable[[Link, Link, int], Mismatch | None]


def shown(key: str, value: object) -> str:
    """Write a setting as a topology file does."""
    if value is None:
        return f"no `{key}`"
    text = f"{value:g}" if isinstance(value, float) else str(value)
    return f"`{key}: {text.lower() if isinstance(value, bool) else text}`"


def lower_limit(
    key: LimitKey, backlog: Backlog, limits: Iterable[ConfiguredLimit | None], entry: Place
) -> Mismatch | None:
    """Return the first of some `limits` that may be lower than one of a ``backlog``. `entry` is any place."""
    wanted = backlog.amount(key)
    if wanted is None:
        return None
    for limit in filter(None, limits):
        place = entry.at_setting(limit.location)
        if limit.amount is None:
            advice = limit.advice or f"check `{limit.name}`, whose value does not show the limit"
            return Mismatch("backlog", phrase("design-limit-unknown", key=key), place, advice, UNCONFIRMED)
        if limit.amount < wanted:
            amount = (
                counted(int(limit.amount), "message")
                if key == "max_messages"
                else duration_text(limit.amount, is_exact=True)
            )
            clause = phrase("design-lower-limit", name=limit.name, found=amount, key=key, wanted=getattr(backlog, key))
            advice = limit.advice or f"raise `{limit.name}`, or lower `{key}` in the design"
            return Mismatch("backlog", clause, place, advice)
    return None


def _returns(designed: Link, deployed: Link, position: int) -> Mismatch | None:
    if designed.returns is None or deployed.returns is None or not deployed.wiring.can_return:
        return None
    return _other_value("returns", designed.returns, deployed.returns, deployed.place.below("returns"))


def _optional(key: str, designed: Link, deployed: Link, position: int) -> Mismatch | None:
    wanted = getattr(designed, key)
    return _other_value(key, wanted, getattr(deployed, key), deployed.place) if wanted else None


def _other_value(key: str, wanted: object, found: object, place: Place) -> Mismatch | None:
    if wanted == found:
        return None
    return Mismatch(key, phrase("design-other-value", found=shown(key, found), wanted=shown(key, wanted)), place)


class DeployedLimits:
    """The limits at the senders of one topology."""

    def __init__(self, topology: Topology) -> None:
        self._topology = topology
        self._clusters = {node: cluster for cluster in topology.clusters for node in cluster.nodes}

    def of(self, link: Link, position: int) -> list[QueueLimits]:
        """Return the limits of the stores from which one filter of a link sends. Return none if they are unknown."""
        cluster = self._clusters.get(self._topology.brokers[link.tail].id)
        if cluster is None:
            return []
        if cluster.subscriber_store is not None and cluster.subscriber_store.limits is not None:
            return [cluster.subscriber_store.limits]
        topics = self._topics(cluster, link, position)
        if not topics and cluster.default_topic is not None:
            if self._routes:
                return [QueueLimits("kafka")]  # No record waits for this filter.
            topics = [cluster.default_topic]
        limits = [store.limits for store in topics]
        return [] if None in limits else [*filter(None, limits)]

    def _topics(self, cluster: Cluster, link: Link, position: int) -> list[Store]:
        """Return the topics of a cluster that a filter forwards. Those on a ``durable`` route count before all."""
        syntax = self._topology.syntax
        entries = filters_of(link, syntax)
        denied = [entry.filter for entry in entries[:position] if entry.deny]

        def is_forwarded(name: str) -> bool:
            is_denied = entries[position].deny or any(covers(text, name, syntax) for text in denied)
            return not is_denied and overlap(entries[position].filter, name, syntax)

        for is_durable in (True, False):
            names = filter(is_forwarded, self._routes.get((link.tail, is_durable), ()))
            if stores := [held.store for held in self._finder.stores.named(link.tail, names)]:
                return stores
        declared = [store for store in cluster.stores if store.is_topic and is_forwarded(store.name)]
        return [store for store in declared if not (self._routes and store.noun == REMOTE_TOPIC)]

    @cached_property
    def _finder(self) -> RouteFinder:
        return RouteFinder(net_of(self._topology))

    @cached_property
    def _routes(self) -> dict[tuple[int, bool], dict[str, None]]:
        """Return the names of the Kafka topics on the routes, by their broker and by whether they are ``durable``."""
        names: dict[tuple[int, bool], dict[str, None]] = defaultdict(dict)
        for ends in self._finder.ends(requirements_of(self._finder.net)):
            for broker, own in self._finder.stores.names_on_route(ends.everywhere()).items():
                names[broker, ends.requirement.topic.durable].update(dict.fromkeys(own))
        return names
