"""Compares the queues and the listed settings of a RabbitMQ design with the brokers' files."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from functools import cached_property, partial

from momlint.base.phrasing import phrase
from momlint.deployments.designs.context import DIFFERS, Difference, Sides
from momlint.deployments.designs.required_settings import (
    DeployedLinks,
    FindStated,
    StatedValue,
    without_shown,
    without_shown_at,
)
from momlint.findings import Draft
from momlint.findings.settings import Setting
from momlint.model.bridged.stores import BoundQueues
from momlint.model.facts import rabbitmq as facts
from momlint.model.facts.backlogs import QUEUE_RULES, Durability
from momlint.model.facts.stores import Store
from momlint.model.network.broker import Broker
from momlint.model.network.clusters import location_of
from momlint.model.network.locations import Token
from momlint.model.network.network import Link
from momlint.plan.backlogs import CONDITION as BACKLOG_LIMITS
from momlint.plan.rabbitmq.links import Queues
from momlint.readers.products.rabbitmq.model import NodeSettings, Rabbit
from momlint.readers.products.rabbitmq.nodes.enabled_plugins import EXCHANGE_FEDERATION

_RULES = QUEUE_RULES["rabbitmq"]


def differences(sides: Sides) -> Iterator[Difference]:
    """Yield a difference for each auto-delete queue that the design needs without a consumer."""
    yield from _deleted_shovel_queues(sides)
    yield from _deleted_subscriber_queues(sides)


def _deleted_shovel_queues(sides: Sides) -> Iterator[Difference]:
    """Yield a difference for each bound, auto-delete queue that a dynamic shovel reads at its own broker.

    The shovel declares the queue again after a lost connection, but not its bindings.
    """
    for owner in sides.joined.network.brokers.values():
        if not isinstance(owner.settings, Rabbit) or owner.id != owner.settings.leader:
            continue
        for shovel in owner.settings.shovels:
            source, vhost = shovel.source, owner.settings.definitions.vhosts.get(shovel.source.vhost)
            if shovel.static_name or source.address is not None or source.what != "queue" or vhost is None:
                continue
            queue = vhost.queues.get(source.name.text)
            flag = queue.replication.auto_delete if queue and queue.replication else None
            if flag and any(bound.destination.text == source.name.text for bound in vhost.bindings):
                message = phrase("design-shovel-queue-deleted", queue=source.name.text)
                yield _auto_delete(sides, owner, source.name.text, flag, message)


def _deleted_subscriber_queues(sides: Sides) -> Iterator[Difference]:
    """Yield a difference for each auto-delete queue that the subscribers of a ``durable`` entry read."""
    if (design := sides.planned) is None:
        return
    numbers = {written.name: number for number, written in sides.design.brokers.items()}
    bound = BoundQueues(sides.topology.clusters)
    reported = set()
    for needed in Queues(design).of_subscribers:
        number = numbers.get(design.net.names[needed.broker])
        if not needed.is_durable or number is None or number not in sides.nodes:
            continue
        owner, node = sides.nodes[number]
        store = bound.read_by(sides.topology.brokers[number].id, needed.filter)
        if store is None or (number, store.name) in reported or not isinstance(owner.settings, Rabbit):
            continue
        if flag := _classic_auto_delete(owner.settings, node.key, store.name):
            reported.add((number, store.name))
            message = phrase("design-subscriber-queue-deleted", queue=store.name)
            yield _auto_delete(sides, owner, store.name, flag, message)


def _classic_auto_delete(server: Rabbit, node_key: str, name: str) -> Token | None:
    """Return the ``auto_delete`` of a queue. The reader has refused it on a quorum queue or a stream."""
    for vhost in server.definitions.vhosts.values():
        queue = vhost.queues.get(name) if server.keys[vhost.name] == node_key else None
        if queue and queue.replication:
            queue_type = queue.replication.type
            return None if queue_type and queue_type.text != "classic" else queue.replication.auto_delete
    return None


def _auto_delete(sides: Sides, owner: Broker, queue: str, flag: Token, message: str) -> Difference:
    draft = Draft(
        DIFFERS,
        sides.topology.place.at_setting(location_of(owner, flag.at)),
        message,
        "set `auto_delete` to false",
        label="deletes the queue",
        data={"broker": sides.joined.network.peers.name_of(owner), "queue": queue, "key": "auto_delete"},
    )
    return Difference(draft)


def unconfirmed(sides: Sides, settings: Iterable[Setting]) -> Iterator[Setting]:
    """Yield those of the design's `settings` that the files do not show."""
    files = _Files(sides)
    for setting in settings:
        where = setting.where
        if where.kind == "link":
            yield from without_shown(setting, partial(files.link_has, setting))
        elif where.kind == "broker":
            yield from without_shown(setting, partial(files.broker_has, setting))
        elif where.kind == "queue":
            yield from without_shown_at(setting, partial(files.queues_have, setting))
        else:
            yield setting


def other_values(sides: Sides) -> FindStated:
    """Return the function that finds the other values of a setting of the nodes or of the links."""
    return _Files(sides).other_values


class _Files:
    """Looks up the settings in the files of one deployment. Brokers and links have their names in the design."""

    def __init__(self, sides: Sides) -> None:
        self._sides = sides
        self._links = DeployedLinks(sides)

    @cached_property
    def _brokers(self) -> dict[str, int]:
        return {written.name: broker for broker, written in self._sides.design.brokers.items()}

    @cached_property
    def _stores_of_links(self) -> dict[str, list[Store]]:
        stores = defaultdict(list)
        for store in (store for cluster in self._sides.topology.clusters for store in cluster.stores):
            for link_id in store.links:
                stores[link_id].append(store)
        return stores

    @cached_property
    def _nodes(self) -> dict[str, list[NodeSettings | None]]:
        """The settings of the nodes of each cluster, by the id of its first node."""
        nodes = defaultdict(list)
        for owner in self._sides.joined.network.brokers.values():
            if isinstance(owner.settings, Rabbit):
                nodes[owner.settings.leader].append(owner.settings.node)
        return nodes

    def _nodes_of(self, broker: int | None) -> list[NodeSettings | None]:
        return self._nodes[self._sides.nodes[broker][0].id] if broker in self._sides.nodes else [None]

    @cached_property
    def _bound(self) -> BoundQueues:
        return BoundQueues(self._sides.topology.clusters)

    @cached_property
    def _subscribed(self) -> set[tuple[str, str]]:
        design = self._sides.planned
        assert design is not None
        return {(design.net.names[queue.broker], queue.filter) for queue in Queues(design).of_subscribers}

    def queues_have(self, setting: Setting, broker: str, topic: str) -> bool:
        """Return whether the queue of a topic's subscribers has a setting, or else the queues of the shovels."""
        if broker not in self._brokers:
            return False
        node = self._sides.topology.brokers[self._brokers[broker]].id
        if (broker, topic) in self._subscribed:
            stores = [*filter(None, [self._bound.read_by(node, topic)])]
        else:
            stores = [store for link_id in self._shovels_from[node] for store in self._stores_of_links[link_id]]
            stores = [store for store in stores if store.node == node]
        return bool(stores) and all(_store_has(store, setting) for store in stores)

    @cached_property
    def _shovels_from(self) -> dict[str, list[str]]:
        shovels = defaultdict(list)
        for link_id, link in self._sides.routes.items():
            if link.route.kind == "shovel":
                shovels[link.tail].append(link_id)
        return shovels

    def broker_has(self, setting: Setting, broker: str) -> bool:
        """Return whether all nodes of a broker have a setting."""
        return all(node is not None and _node_has(node, setting) for node in self._nodes_of(self._brokers.get(broker)))

    def link_has(self, setting: Setting, link_id: str) -> bool:
        """Return whether the deployed links between the ends of a designed one have a setting."""
        links = [link for link in self._links.of(link_id) if link.id in self._sides.routes]
        stated = [self._sides.durability.get(link.id) for link in links]
        if not links or None in stated:
            return False
        backlogs = [durability for known in stated if known is not None for durability in known.filters]
        if setting.condition == BACKLOG_LIMITS:
            # The check of `max_outage` reports a known limit that is too low.
            return all(durability.limits is not None for durability in backlogs)
        if setting.name in _OF_BACKLOGS:
            return all(map(_OF_BACKLOGS[setting.name], backlogs))
        stores = [store for link in links for store in self._stores_of_links[link.id]]
        if setting.name in (facts.UPSTREAM_URIS.name, facts.SOURCE_URIS.name, facts.DESTINATION_URIS.name):
            return not any(store.noun == "address" for store in stores)
        if setting.name in (facts.SOURCE_PREDECLARED.name, facts.DESTINATION_PREDECLARED.name):
            return not any(self._declares_classic_queue(link.id, setting) for link in links)
        if setting.name == facts.UPSTREAM_QUEUE_TYPE.name:
            return all(_is_replicated(store) for store in stores if store.name.startswith("federation: "))
        if setting.name == facts.RECONCILED_SIZE.name:
            return all(
                store.grows_to >= int(setting.value) for store in stores if store.name.startswith("federation: ")
            )
        # The comparison of the filters reports each topic that an upstream's exchange passes in excess.
        return setting.name == facts.UPSTREAM_EXCHANGE.name

    def other_values(self, setting: Setting, name: str) -> Iterator[StatedValue]:
        """Yield the values that contradict a setting, at the nodes of a broker or in the links of a designed one."""
        if setting.where.kind == "broker":
            for node in filter(None, self._nodes_of(self._brokers.get(name))):
                if node.facts is not None and not _node_has(node, setting):
                    size, switch = node.facts.group_size, node.facts.reconciliation
                    value = {facts.CLUSTER_QUEUE_SIZE.name: size, facts.RECONCILIATION.name: switch}.get(setting.name)
                    if value is not None:
                        yield StatedValue(value.value, (value.file, value.span))
        elif setting.where.kind == "link":
            for link in filter(None, (self._sides.routes.get(link.id) for link in self._links.of(name))):
                token = _setting_of_link(link, setting.name)
                if token is not None and token.text != setting.value:
                    yield StatedValue(token.text, location_of(link.owner, token.at))

    def _declares_classic_queue(self, link_id: str, setting: Setting) -> bool:
        link = self._sides.routes[link_id]
        shovels = link.owner.settings.shovels if isinstance(link.owner.settings, Rabbit) else ()
        for shovel in shovels:
            if shovel.route.id != link.route.id:
                continue
            end = shovel.source if setting.name == facts.SOURCE_PREDECLARED.name else shovel.target
            stated_type = end.replication and end.replication.type
            if end.declares_queue and not (stated_type and stated_type.text == "quorum"):
                return True
        return False


_OF_BACKLOGS: dict[str, Callable[[Durability], bool]] = {
    facts.SHOVEL_QUEUE.name: lambda durability: not durability.is_absent,
    facts.CLEANUP_MODE.name: lambda durability: durability.after_stop is None,
}


def _setting_of_link(link: Link, name: str) -> Token | None:
    """Return the value of a setting in the shovel or the upstream of a link."""
    if not isinstance(server := link.owner.settings, Rabbit):
        return None
    values: dict[str, Token | None] = {}
    for shovel in server.shovels:
        if shovel.route.id != link.route.id:
            continue
        values[facts.SOURCE_PREDECLARED.name] = shovel.source.predeclared
        values[facts.DESTINATION_PREDECLARED.name] = shovel.target.predeclared
    for federation in server.federations:
        if federation.route.id != link.route.id:
            continue
        values[facts.UPSTREAM_QUEUE_TYPE.name] = federation.upstream.queue_type
        values[facts.CLEANUP_MODE.name] = federation.upstream.cleanup_mode
    return values.get(name)


def _is_replicated(store: Store) -> bool:
    return (store.copies or 0) > 1


def _store_has(store: Store, setting: Setting) -> bool:
    if setting.name == facts.QUEUE_DURABILITY.name:
        return store.medium == "disk"
    if setting.name == facts.QUEUE_TYPE.name:
        return _is_replicated(store)
    if setting.name == facts.QUEUE_SIZE.name:
        return (store.copies or 0) >= int(setting.value)
    if setting.condition != BACKLOG_LIMITS or store.limits is None:
        return False
    is_length = _RULES.max_messages is not None and setting.name == _RULES.max_messages.name
    limit = store.limits.max_messages if is_length else store.limits.max_age
    if limit is None:
        return True
    if limit.amount is None or limit.setting is None or not setting.value.isdecimal():
        return False
    return int(limit.setting.text(limit.amount)) >= int(setting.value)


def _node_has(node: NodeSettings, setting: Setting) -> bool:
    if setting.name == facts.ENABLE_FEDERATION.name:
        # The reader reports a link whose plugin is certainly missing.
        return node.plugins.offers(EXCHANGE_FEDERATION) is not None
    if node.facts is None:
        return False
    if setting.name == facts.CLUSTER_QUEUE_SIZE.name:
        size = node.facts.group_size
        return size is not None and size.value.isdecimal() and int(size.value) >= int(setting.value)
    return setting.name == facts.RECONCILIATION.name and node.facts.reconciles
