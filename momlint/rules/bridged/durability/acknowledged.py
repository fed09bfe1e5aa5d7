"""MOM820: reports the ``durable`` entries whose acknowledged messages a covered failure can destroy.

The stores that need the same edit share a finding. A store that the failures also stop gets MOM504 instead, whose help
gives a safe replica count too.

MOM820: reports the settings under which a topic, queue or stream on a ``durable`` route loses its messages.

- A setting such as unclean leader election loses them whatever the outage is. So does a limit that keeps no message.
- A limit below the product's default says that the queue is meant to drop messages. Only ``max_outage`` can show that
  it is enough, so the entry needs that key. `overflows` and `subscriber_limits` then compare the two.
- With ``max_outage``, the backlog of a link arrives all at once. A subscriber's own queue must hold it too.

MOM820: reports a ``durable`` entry that has no store at the cluster of its clients, as in NATS without a stream.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Hashable, Iterator, Mapping, Sequence, Set
from functools import cached_property
from typing import Final, NamedTuple

from momlint.base.phrasing import counted, joined, phrase
from momlint.findings import Affected, Draft, Place, RelatedDraft, Witness
from momlint.model.bridged.form import BridgedNetwork
from momlint.model.bridged.requirements import Requirement
from momlint.model.bridged.stores import RequiredStores
from momlint.model.facts.amounts import duration_text, per_second, seconds_of
from momlint.model.facts.durability import LinkDurability, of_filter
from momlint.model.facts.forwarding import LINK_KINDS
from momlint.model.facts.queue_limits import LIMIT_KEYS, QUEUE_RULES, Amount, ConfiguredLimit, QueueLimits
from momlint.model.facts.stores import Location, Store
from momlint.model.topology.membership import declared_members
from momlint.model.topology.resolved import Tolerate, Topology
from momlint.model.topology.service_levels import service_levels
from momlint.model.topology.takeover import ROLES, targets_of
from momlint.prove.bridged.durability.acknowledged import (
    AcknowledgedWrites,
    acknowledged_writes,
    keeps_writes,
    onward_steps,
    stays_writable,
)
from momlint.prove.bridged.durability.backlogs import is_covered
from momlint.prove.bridged.stores.routes import RouteEnds, RouteFinder
from momlint.prove.conclusions import Violated
from momlint.prove.exemptions import BrokerLosses
from momlint.prove.stores.outages import Outage, placement_of
from momlint.rules.bridged.stores.clusters import MAX_RELATED, also_applies, described_store, exposed_cluster
from momlint.rules.bridged.stores.remedies import EntryRemedies, no_safe_numbers

#: Advice raises the replicas of a deployed topic at most to this.
_MOST_COPIES: Final = 9

#: The messages that EMQX and VerneMQ keep for a session by default.
_SESSION_CAPACITY: Final = 1000
_STATE_OUTAGE: Final = "add `max_outage` and `rate` to the entry, so that momlint can check the limit; or remove it"

#: The fewest copies of which a majority survives a failure.
_ADVISED_COPIES = 3


def lost_writes(finder: RouteFinder, routes: Sequence[RouteEnds], unwritable: Set[str]) -> Iterator[Draft | Violated]:
    """Yield the findings about some routes, with the entries that they violate. Raises `TooLarge`.

    `unwritable` has the keys of the entries that need a store which a failure stops.
    """
    advice = _Advice(finder)
    by_edit: dict[tuple[Location, str], list[AcknowledgedWrites]] = defaultdict(list)
    for write in acknowledged_writes(finder, routes):
        if write.losing is not None and _is_certain(write) and not advice.is_stopped(write, unwritable):
            store = write.held.store
            setting = store.needs_setting or store.copies_setting or store
            by_edit[setting.location, advice.of(write)].append(write)
    for (location, help_), writes in by_edit.items():
        yield Violated("MOM820", [write.ends.requirement.topic.name for write in writes])
        yield _draft(finder, writes, location, help_)


def _is_certain(write: AcknowledgedWrites) -> bool:
    """Return whether the loss is possible whatever the racks are. The files may not show them."""
    assert write.losing is not None
    store = write.held.store
    has_unknown_racks = store.racks is not None and not store.zones and (store.racks.label or not store.racks.is_known)
    return not has_unknown_racks or store.needs == 1


def _draft(finder: RouteFinder, writes: Sequence[AcknowledgedWrites], location: Location, help_: str) -> Draft:
    ends, held, losing = writes[0]
    assert losing is not None
    store, cluster = held.store, finder.net.topology.clusters[held.cluster]
    topics = {write.ends.requirement.label: write.ends.requirement.topic for write in writes}
    required = dict.fromkeys(topic.durable_place for topic in topics.values())
    failed = tuple(map(finder.net.membership.spelling, losing.members))
    message = phrase(
        "acknowledged-writes-lost",
        failed=joined(losing.names),
        verb="fails" if len(losing.names) == 1 else "fail",
        store=described_store(store, cluster),
        noun="messages" if store.is_majority else "records",
        why=_why(store),
    )
    return Draft(
        code="MOM820",
        place=ends.requirement.topic.place.key.at_setting(location),
        message=message,
        help=help_,
        witness=Witness(cut=failed),
        affected=Affected(tuple(topics), sum(topic.routes for topic in topics.values())),
        related=[RelatedDraft(place, "`durable` is required here") for place in [*required][:MAX_RELATED]],
        label=also_applies(len({(write.held.cluster, write.held.store.name) for write in writes}) - 1, store),
        data={"cluster": cluster.name, "store": store.name, "failed": failed},
    )


def _why(store: Store) -> str:
    if store.copies == 1:
        return phrase("only-replica-acknowledges")
    copies = counted(store.copies or 0, "replica")
    if store.is_majority:
        return phrase("others-outside-majority", needs=store.needs, copies=copies)
    return phrase("others-may-lag", needs=store.needs, copies=copies)


class _Advice:
    """Finds a replica count and minimum that keep a store both writable and safe, and caches the advice."""

    def __init__(self, finder: RouteFinder) -> None:
        self._finder = finder
        self._clusters = finder.net.topology.clusters
        self._remedies = EntryRemedies()
        self._writable: dict[Hashable, bool] = {}
        self._known: dict[Hashable, str] = {}

    def is_stopped(self, write: AcknowledgedWrites, unwritable: Set[str]) -> bool:
        """Return whether the store already has a finding, because a covered failure stops it."""
        requirement = write.ends.requirement
        keys = requirement.topic.name, requirement.label
        if unwritable.isdisjoint(keys):
            return False
        kind = write.held.kind, write.ends.tolerate
        if kind not in self._writable:
            cluster = self._clusters[write.held.cluster]
            self._writable[kind] = stays_writable(self._finder, cluster, write.held.store, write.ends.tolerate)
        return not self._writable[kind]

    def of(self, write: AcknowledgedWrites) -> str:
        """Return the help for a store. Raises `TooLarge`."""
        ends, held, _ = write
        if held.entry is None:
            key: Hashable = held.kind, held.store.copies_setting, held.store.needs_setting, ends.tolerate
            if key not in self._known:
                self._known[key] = self._for_deployed(write)
            return self._known[key]
        numbers = tuple(sorted({other.cluster for other in self._finder.all_stores(ends) if other.entry == held.entry}))
        key = held.entry.replicas, held.entry.min_insync_replicas, held.entry.publishers, numbers, ends.tolerate
        if key not in self._known:
            outages = Outage(), *self._finder.outages(ends.tolerate)
            exposed = [exposed_cluster(self._clusters[number], outages) for number in numbers]
            self._known[key] = self._remedies.of(held.entry, exposed, is_durable=True).help
        return self._known[key]

    def _for_deployed(self, write: AcknowledgedWrites) -> str:
        store, tolerate, cluster = write.held.store, write.ends.tolerate, self._clusters[write.held.cluster]
        for changed in _other_replications(store, placement_of(cluster, store).room):
            is_safe = keeps_writes(self._finder, cluster, changed, tolerate)
            if is_safe and stays_writable(self._finder, cluster, changed, tolerate):
                return "; ".join(_edits(store, changed))
        places = "zones" if tolerate is not None and tolerate.zones else f"{cluster.server_noun}s"
        advice = "spread the replicas so that each covered failure takes fewer than half, and let a write need the rest"
        return f"{no_safe_numbers(places)}; {advice}"


def _other_replications(store: Store, room: int) -> Iterator[Store]:
    """Yield the store with each replica count and minimum that its settings allow, the nearest first."""
    copies = store.copies or 1
    counts = [copies] if store.partitions or store.copies_setting is None else range(1, min(room, _MOST_COPIES) + 1)
    for count in sorted(counts, key=lambda count: (count < copies, abs(count - copies))):
        if store.needs_setting is None:
            yield store._replace(copies=count, needs=count // 2 + 1 if store.is_majority else store.needs)
        else:
            yield from (store._replace(copies=count, needs=needs) for needs in range(1, count + 1))


def _edits(store: Store, changed: Store) -> Iterator[str]:
    if changed.copies != store.copies and store.copies_setting is not None:
        yield store.copies_setting.help(changed.copies or 0) or f"give it {changed.copies} replicas"
    if changed.needs != (store.requested_needs or store.needs) and store.needs_setting is not None:
        yield store.needs_setting.help(changed.needs or 0)


class _LowLimit(NamedTuple):
    """A limit below the product's default. `unit` is ``message``, ``byte``, or empty for an age."""

    name: str
    amount: Amount
    unit: str
    place: Place

    @property
    def text(self) -> str:
        """Return the amount with its unit."""
        return counted(int(self.amount), self.unit) if self.unit else duration_text(self.amount, is_exact=True)


class Loss(NamedTuple):
    """A setting at `place` that loses messages, or may. `why` is a clause."""

    place: Place
    why: str
    advice: str
    is_certain: bool = True


class LossyStores:
    """Finds the losses of one topology. `configured` has the durability of the links in broker files, if any."""

    def __init__(self, finder: RouteFinder, configured: Mapping[str, LinkDurability] | None) -> None:
        self._finder = finder
        self._topology = finder.net.topology
        self._configured = configured

    def may_exist(self) -> bool:
        """Return whether any store or link has such a setting. Otherwise no route needs to be followed."""
        for cluster in self._topology.clusters:
            for store in filter(None, (*cluster.stores, cluster.default_topic, cluster.subscriber_store)):
                if store.acknowledged.state != "kept" or any(self._of_store(store)):
                    return True
        if self._configured is None:
            return bool(self._stated)
        filters = (durability for link in self._configured.values() for durability in link.filters)
        return any(any(self._of_limits(durability.limits)) for durability in filters)

    def on_route(self, ends: RouteEnds) -> Iterator[Loss]:
        """Yield the losses of a durable requirement, some of them more than once. Raises `TooLarge`."""
        finder, net = self._finder, self._finder.net
        stores = [held.store for held in finder.all_stores(ends)]
        limits: list[_LowLimit] = []
        holders = {*ends.subscribers}
        for broker, step in onward_steps(finder, ends):
            holders.add(broker)
            if net.arcs[step.arc].is_client:
                continue
            link = self._topology.links[net.arcs[step.arc].link]
            if self._configured is None:
                limits += self._stated.get((broker, link.id), ())
            elif link.id in self._configured:
                stores += self._lossy_queues.get(link.id, ())
                limits += self._of_limits(of_filter(self._configured[link.id].filters, step.entry).limits)
        for broker in sorted(holders):
            cluster = finder.cluster_at.get(broker)
            limits += self._stated.get((broker, None), ())
            stores += filter(None, (net.streams.get(broker), cluster and cluster.subscriber_store))
        for store in stores:
            limits += self._of_store(store)
            setting = store.acknowledged
            if setting.state != "kept" and setting.location is not None:
                place = self._topology.place.at_setting(setting.location)
                yield Loss(place, setting.reason, setting.advice, is_certain=setting.state == "lost")
        for limit in limits:
            if not limit.amount:
                yield Loss(limit.place, phrase("limit-keeps-nothing", name=limit.name), "raise the limit, or remove it")
            elif ends.requirement.topic.max_outage is None:
                yield Loss(limit.place, phrase("limit-below-default", name=limit.name, limit=limit.text), _STATE_OUTAGE)
        yield from self._behind_links(ends.requirement)

    @cached_property
    def _lossy_queues(self) -> dict[str, list[Store]]:
        """The queues with a lossy setting, by the ids of the links that use them."""
        queues = defaultdict(list)
        for store in (store for cluster in self._topology.clusters for store in cluster.stores):
            if store.acknowledged.state != "kept" and not store.is_topic:
                for link_id in store.links:
                    queues[link_id].append(store)
        return queues

    def _behind_links(self, requirement: Requirement) -> Iterator[Loss]:
        """Yield the queues of remote subscribers that cannot hold the backlog of even one publisher."""
        topic = requirement.topic
        if topic.max_outage is None or topic.rate is None:
            return
        need = math.ceil(seconds_of(topic.max_outage) * per_second(topic.rate))
        remote = (end for end in requirement.subscribers if not is_covered(self._finder, requirement, end))
        for held in self._finder.stores.read(requirement._replace(subscribers=tuple(remote))):
            for limit in self._of_store(held.store):
                if limit.unit and limit.amount < need:
                    why = phrase("limit-below-arriving-backlog", name=limit.name, limit=limit.text, need=f"{need:,}")
                    yield Loss(limit.place, why, "raise the limit above that backlog, or remove it")

    def _of_store(self, store: Store) -> Iterator[_LowLimit]:
        yield from self._of_limits(store.limits)
        yield from self._below(store.stated_capacity, _SESSION_CAPACITY, "message")

    def _of_limits(self, limits: QueueLimits | None) -> Iterator[_LowLimit]:
        if limits is None:
            return
        rules = QUEUE_RULES[limits.product]
        yield from self._below(limits.max_age, rules.max_age.default, "")
        if not limits.refuses_overflow:
            yield from self._below(limits.max_messages, rules.default_messages(()), "message")
            yield from self._below(limits.max_bytes, None, "byte")

    def _below(self, limit: ConfiguredLimit | None, default: Amount | None, unit: str) -> Iterator[_LowLimit]:
        """Yield a stated limit that is below a default. Without a default, the product has no limit."""
        if limit is None or limit.is_default or limit.amount is None:
            return
        if limit.amount < (default or math.inf):
            yield _LowLimit(limit.name, limit.amount, unit, self._topology.place.at_setting(limit.location))

    @cached_property
    def _stated(self) -> dict[tuple[int, str | None], list[_LowLimit]]:
        """The low limits in the ``backlog`` of a design's links, by sender and link. None stands for all its queues.

        If no entry has ``max_outage``, such a ``backlog`` has MOM205 already.
        """
        net, stated = self._finder.net, defaultdict(list)
        if self._configured is not None or not any(topic.max_outage for topic in self._topology.topics):
            return {}
        for arc in net.arcs:
            if arc.is_client:
                continue
            link = self._topology.links[arc.link]
            product = self._topology.product if link.kind is None else LINK_KINDS[link.kind].product
            backlog, rules = link.backlog_from(net.names[arc.tail]), QUEUE_RULES.get(product or "")
            if backlog is None:
                continue
            for key in LIMIT_KEYS:
                setting, amount = rules and rules.setting(key), backlog.amount(key)
                if amount is not None and amount < ((setting and setting.default) or math.inf):
                    limit = _LowLimit(key, amount, "message" if key == "max_messages" else "", backlog.place.below(key))
                    is_shared = key == "max_messages" and rules is not None and rules.scope == "broker"
                    stated[arc.tail, None if is_shared else link.id].append(limit)
        return stated


def draft_of(loss: Loss, requirements: Sequence[Requirement]) -> Draft:
    """Return the finding about a loss, which affects some requirements."""
    first = requirements[0]
    if loss.is_certain:
        code, message = "MOM820", phrase("setting-loses-messages", topic=first.label, why=loss.why)
    else:
        code, message = "MOM816", phrase("setting-may-lose-messages", topic=first.label, why=loss.why)
    return Draft(
        code,
        loss.place,
        message,
        loss.advice,
        related=[RelatedDraft(first.topic.durable_place, "`durable` is required here")],
        affected=Affected(tuple(dict.fromkeys(requirement.label for requirement in requirements))),
        data={"topic": first.topic.name},
    )


def missing_streams(net: BridgedNetwork, durable: Sequence[Requirement]) -> Iterator[Draft]:
    """Yield one finding for each such entry."""
    topology = net.topology
    members = declared_members(topology)
    if not members or not topology.incomplete.isdisjoint(("brokers", "topics")):
        return
    stores = RequiredStores(net)
    losses = BrokerLosses(topology)
    tolerated = {key: level.tolerate for level in service_levels(topology) for key in level.keys}
    reported: set[Place] = set()
    for requirement in durable:
        topic = requirement.topic
        if stores.entries_of(requirement) or topic.place in reported:
            continue
        servers = _servers(topology, losses, requirement, tolerated[requirement.entry])
        clusters = [broker for broker in servers if broker in members]
        if clusters:
            reported.add(topic.place)
            copies = min([_ADVISED_COPIES, *(len(members[broker]) for broker in topic.publishers if broker in members)])
            yield Draft(
                "MOM820",
                topic.durable_place,
                phrase("durable-without-stream", topic=requirement.label, cluster=net.names[clusters[0]]),
                f"add `replicas: {copies}`, which declares a JetStream stream, or remove `durable`",
                affected=Affected((requirement.label,)),
                data={"topic": requirement.label, "broker": net.names[clusters[0]]},
            )


def _servers(
    topology: Topology, losses: BrokerLosses, requirement: Requirement, tolerate: Tolerate | None
) -> Iterator[int]:
    """Yield the brokers of a requirement's clients, and the failover targets to which a failure moves them."""
    for role in ROLES:
        for home in getattr(requirement.topic, role):
            yield home
            down = [home]
            for target in targets_of(topology.takeover, home, role):
                if losses.colour(down, target) is not None or losses.tolerated(tolerate, down, target) is not None:
                    yield target
                down.append(target)
