"""Records the settings that the requirements of a bridged topology need."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial
from typing import TYPE_CHECKING, Final, Literal, NamedTuple

from momlint.analysers.bridged.context import BridgedContext
from momlint.base.phrasing import phrase
from momlint.findings import Draft
from momlint.findings.settings import Setting, merged_settings
from momlint.findings.verdict import AssumedDetail, Limit

if TYPE_CHECKING:
    from momlint.analysers.bridged.plan.design import Design


def find(context: BridgedContext) -> Iterator[Draft]:
    """Fill the context, and yield no finding. Without its settings, a proof is undecided."""
    if context.verdict is None or context.request.is_trial:
        return iter(())
    topology = context.topology
    has_gateways = topology.clustering.has_origins and any(link.kind == "gateway" for link in topology.links)
    if topology.clusters or context.durable_keys or has_gateways:
        context.ask(phrase("settings-check"), partial(_record_settings, context))
    if context.loaded.configuration is None and (record_links := _needs_of(context).record_links):
        record_links(context)
    return iter(())


def _record_settings(context: BridgedContext) -> Literal[True]:
    """Record the settings of the clients, brokers and links. Raises `TooLarge`.

    Return True, because `BridgedContext.ask` takes None for a timeout.
    """
    from momlint.analysers.bridged.plan.clients import client_settings
    from momlint.analysers.bridged.plan.design import Design
    from momlint.model.facts.product_settings import QUEUES_AS_DESIGNED, TOPICS_AS_DESIGNED

    design = Design(context.loaded, context.outcomes)
    finder, routes = design.finder, design.routes
    settings = [*client_settings(context.loaded, routes, context.assumed - context.settled)]
    if context.loaded.configuration is None:
        # In a deployment, the files have the settings of the brokers and links, and the checks judge those.
        if of_routes := _needs_of(context).of_routes:
            settings += of_routes(context, design)
        if any(setting.condition in (TOPICS_AS_DESIGNED, QUEUES_AS_DESIGNED) for setting in settings):
            context.assumed.add("changed-defaults")
    elif any(cluster.transaction_store for cluster in context.topology.clusters):
        from momlint.analysers.bridged.plan.kafka.internal_topics import deployed_transaction_settings

        for setting, is_open in deployed_transaction_settings(finder, routes):
            if is_open:
                settings.append(setting)
            else:  # No requirement is about transactions, so another value is no error.
                needed = f"`{setting.name}={setting.value}` at `{setting.where.names[0]}`"
                context.not_covered.add(Limit("transactions", (needed,)))
    context.settings.update(merged_settings(settings))
    return True


def _of_kafka(context: BridgedContext, design: Design) -> Iterator[Setting]:
    """Also name the clusters that a design writes as one broker. No setting can be listed for an unknown size."""
    if not context.topology.incomplete:
        from momlint.analysers.bridged.plan.kafka.settings import kafka_settings

        yield from kafka_settings(design)
    brokers = context.topology.brokers
    used = {broker for ends in design.routes for broker in (*ends.publishers, *ends.subscribers)}
    for name in {brokers[broker].id for broker in used}.difference(context.loaded.origins.members):
        context.assumed.add("three-brokers")
        context.assumed_details.add(AssumedDetail("three-brokers", name))


def _of_nats(context: BridgedContext, design: Design) -> Iterator[Setting]:
    if context.topology.incomplete:
        return
    from momlint.analysers.bridged.plan.nats.plan import NatsPlan
    from momlint.analysers.bridged.plan.nats.settings import nats_settings
    from momlint.model.facts.nats_settings import SOURCES

    for setting in nats_settings(NatsPlan(design, context.stream_layout)):
        if setting.condition == SOURCES:
            context.assumed.add(SOURCES)
        yield setting


def _of_rabbitmq(_: BridgedContext, design: Design) -> Iterator[Setting]:
    from momlint.analysers.bridged.plan.rabbitmq.settings import storage_settings

    return storage_settings(design)


def _of_mosquitto(_: BridgedContext, design: Design) -> Iterator[Setting]:
    from momlint.analysers.bridged.plan.mosquitto.settings import session_settings

    if any(ends.requirement.topic.durable for ends in design.routes):
        yield from session_settings(design)


def _record_rabbitmq_links(context: BridgedContext) -> None:
    from momlint.analysers.bridged.plan.rabbitmq.settings import forwarding_needs

    context.ask(phrase("settings-check"), partial(_record_links, context, forwarding_needs))


def _record_mosquitto_links(context: BridgedContext) -> None:
    from momlint.analysers.bridged.plan.mosquitto.settings import filter_needs

    _record_links(context, filter_needs)


def _record_links(context: BridgedContext, needs: Callable[[Design], tuple[list[Setting], set[str]]]) -> Literal[True]:
    from momlint.analysers.bridged.plan.design import Design

    settings, conditions = needs(Design(context.loaded, context.outcomes))
    context.settings.update(merged_settings(settings))
    context.assumed.update(conditions)
    return True


class _Needs(NamedTuple):
    """The functions that ask the plan of one product. Each imports its part of the plan on first use."""

    #: Yields the settings of the brokers and links on the routes. Raises `TooLarge`.
    of_routes: Callable[[BridgedContext, Design], Iterator[Setting]] | None = None
    #: Records what the links need to carry their ``topics``.
    record_links: Callable[[BridgedContext], None] | None = None


_NEEDS: Final = {
    "kafka": _Needs(_of_kafka),
    "mosquitto": _Needs(_of_mosquitto, _record_mosquitto_links),
    "nats": _Needs(_of_nats),
    "rabbitmq": _Needs(_of_rabbitmq, _record_rabbitmq_links),
}


def _needs_of(context: BridgedContext) -> _Needs:
    return _NEEDS.get(context.topology.product or "", _Needs())
