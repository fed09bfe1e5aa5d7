"""Lists the items of a design that hold messages, without printing any file. No limit of Compose stops that."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final, NamedTuple

from momlint.deployments.plans.comparison import Item, Kind
from momlint.model.topology.resolved import Topology
from momlint.plan.design import Design


class PlannedStores(NamedTuple):
    """Some items with their kinds. They include those by which a later plan keeps the names of the stores."""

    kinds: Sequence[Kind]
    items: Sequence[Item]


def may_shrink_stores(topology: Topology) -> bool:
    """Return whether a design can give an earlier store a lower limit.

    A topic that must be created has its own partitions and retention. For any other store, only ``backlog`` sets one.
    """
    return topology.forwarding.needs_topics or any(link.backlogs for link in topology.links)


def planned_stores(design: Design) -> PlannedStores:
    """Return the stores of a design. Raises `TooLarge`."""
    return _BY_PRODUCT[str(design.topology.product)](design)


def _of_kafka(design: Design) -> PlannedStores:
    from momlint.deployments.plans import kafka
    from momlint.model.bridged.requirements import MirroredNames
    from momlint.plan.kafka.plan import kafka_plan
    from momlint.plan.kafka.records import History
    from momlint.plan.kafka.topics import planned_retentions

    plan, history = kafka_plan(design), History(design.earlier)
    retentions = planned_retentions(plan.clusters, plan.flows, MirroredNames(design.net), history)
    items: list[Item] = []
    for cluster in plan.clusters:
        items += kafka.server_items(cluster)
        items += kafka.topic_items(cluster, retentions, history.topics[cluster.name])
    return PlannedStores(kafka.KINDS, items)


def _of_mosquitto(design: Design) -> PlannedStores:
    from momlint.deployments.plans.mosquitto import DATABASE, database_item
    from momlint.plan.mosquitto.plan import planned_brokers
    from momlint.plan.mosquitto.sessions import sessions_of

    brokers = planned_brokers(design, sessions_of(design))
    return PlannedStores([DATABASE], [database_item(broker) for broker in brokers if broker.is_persistent])


def _of_nats(design: Design) -> PlannedStores:
    from momlint.deployments.plans.nats import NatsItems, stream_definitions
    from momlint.plan.nats.plan import NatsPlan

    plan = NatsPlan(design)
    items = NatsItems(plan, stream_definitions(plan))
    return PlannedStores(items.kinds, items.items)


def _of_rabbitmq(design: Design) -> PlannedStores:
    from momlint.deployments.plans.rabbitmq import BrokerItems
    from momlint.model.topology.exchanges import exchanges_of
    from momlint.plan.rabbitmq.definitions import Plan
    from momlint.plan.rabbitmq.links import planned_links
    from momlint.plan.rabbitmq.settings import link_refusals

    exchanges = exchanges_of(design.topology)
    links = [link for link in planned_links(design, exchanges) if not link_refusals(design, link)]
    brokers = Plan(design, exchanges, links).brokers
    source = BrokerItems(brokers, design.earlier)
    items = [item for broker in brokers for item in source.of(broker, (), (), design.topology.place)]
    return PlannedStores(source.kinds, items if any(broker.queues for broker in brokers) else ())


_BY_PRODUCT: Final[dict[str, Callable[[Design], PlannedStores]]] = {
    "kafka": _of_kafka,
    "mosquitto": _of_mosquitto,
    "nats": _of_nats,
    "rabbitmq": _of_rabbitmq,
}
