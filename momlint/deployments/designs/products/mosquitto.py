"""Finds the Mosquitto brokers that lock out their clients, and the listed settings that the files lack."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from functools import partial

from momlint.base.phrasing import phrase
from momlint.deployments.designs.compose import refused_waiting_job, unserved_ports
from momlint.deployments.designs.context import DIFFERS, Difference, Sides
from momlint.deployments.designs.required_settings import DeployedLinks, FindStated, StatedValue, without_shown
from momlint.findings import Draft
from momlint.findings.settings import Setting
from momlint.model.facts import settings as facts
from momlint.model.facts.backlogs import Durability, of_filter
from momlint.model.network.broker import Broker
from momlint.model.network.clusters import location_of
from momlint.plan.backlogs import CONDITION as BACKLOG_LIMITS
from momlint.plan.design import OPERATOR


def differences(sides: Sides) -> Iterator[Difference]:
    """Yield a difference for each broker that has designed clients, and that none of them or the job can use."""
    topology = sides.topology
    with_deployed_clients = {hop.node for hop in topology.client_hops}
    # A bridge or a deployed client that such a broker refuses has a finding of its own.
    dialled = set(with_deployed_clients)
    for link in sides.routes.values():
        dialled.update((link.head if link.route.outward else link.tail, *link.alternatives))
    with_clients = {broker for topic in topology.topics for broker in (*topic.publishers, *topic.subscribers)}
    for broker in sorted(with_clients & sides.nodes.keys()):
        owner, name = sides.nodes[broker][0], sides.name(broker)
        if not (owner.listeners and owner.ports_known):
            continue
        if name not in dialled:
            yield from _refused_logins(sides, owner, name)
        if name not in with_deployed_clients:
            yield from unserved_ports(sides, owner, name, "listener")
    states = "$SYS/broker/connection/+/state"
    yield from refused_waiting_job(sides, OPERATOR.name, "reads", states, _has_bridge_with_certificate)


def _has_bridge_with_certificate(broker: Broker) -> bool:
    return any(connection.has_certificate for connection in broker.connections)


def _refused_logins(sides: Sides, owner: Broker, name: str) -> Iterator[Difference]:
    """Yield a difference if all listeners of a broker refuse every login."""
    logins = [listener.users for listener in owner.listeners]
    if not all(users and users.admits_nobody and not users.has_unread_users for users in logins):
        return
    at = (logins[0] and logins[0].at) or owner.listeners[0].at
    place = sides.topology.place.at_setting(location_of(owner, at))
    message = phrase("design-broker-differs", name=name, how=phrase("design-admits-no-client"))
    help_ = "add a `password_file`, or set `allow_anonymous true`"
    draft = Draft(DIFFERS, place, message, help_, label="no login succeeds", data={"broker": name})
    yield Difference(draft, keys=(("closed", sides.source(place)),))


def unconfirmed(sides: Sides, settings: Iterable[Setting]) -> Iterator[Setting]:
    """Yield those of the design's `settings` that the files do not show."""
    links = DeployedLinks(sides)
    stores = {cluster.name: cluster.subscriber_store for cluster in sides.topology.clusters}
    persistent = {name for name, store in stores.items() if store is not None and store.medium == "disk"}

    def saves_often(name: str) -> bool:
        store = stores.get(name)
        if store is None or name not in persistent:
            return False
        seconds = store.save_interval.value if store.save_interval else "1"
        return seconds.isdecimal() and 0 < int(seconds) <= facts.MOSQUITTO_SAVE_SECONDS

    def holds(condition: Callable[[Durability], bool], link_id: str) -> bool:
        for link, position in links.filters(link_id):
            known = sides.durability.get(link.id)
            if known is None or not condition(of_filter(known.filters, position)):
                return False
        return bool(links.of(link_id))

    is_shown: dict[str, Callable[[str], bool]] = {
        facts.MOSQUITTO_PERSISTENCE.name: persistent.__contains__,
        facts.MOSQUITTO_SAVE_INTERVAL.name: saves_often,
        facts.MOSQUITTO_BRIDGE_QOS.name: partial(holds, lambda durability: not durability.lowers_qos),
        facts.MOSQUITTO_CLEAN_BRIDGE.name: partial(holds, lambda durability: durability.is_absent),
        # The comparison of the filters reports each denied topic that a deployed link passes.
        facts.MOSQUITTO_DENIAL.name: lambda link_id: bool(links.of(link_id)),
    }
    for setting in settings:
        # The check of `max_outage` reads the deployed limits, and lists those of the brokers without files.
        if setting.condition != BACKLOG_LIMITS:
            yield from without_shown(setting, is_shown.get(setting.name, lambda _: False))


def other_values(sides: Sides) -> FindStated:
    """Return the function that finds ``persistence false``. The comparison of links reports a bridge's settings."""
    stores = {cluster.name: cluster.subscriber_store for cluster in sides.topology.clusters}

    def find(setting: Setting, name: str) -> Iterator[StatedValue]:
        store = stores.get(name) if setting.name == facts.MOSQUITTO_PERSISTENCE.name else None
        if store is not None and store.medium == "memory" and store.medium_setting and store.medium_setting.value:
            yield StatedValue(store.medium_setting.value, store.medium_setting.location)

    return find
