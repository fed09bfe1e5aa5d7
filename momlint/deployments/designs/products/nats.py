"""Compares what only a NATS design has with the brokers' files: its streams, and the settings of their clients."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from functools import lru_cache
from itertools import product

from momlint.base.errors import TooLarge
from momlint.deployments.designs.compose import refused_waiting_job, unserved_ports
from momlint.deployments.designs.context import Difference, Sides
from momlint.deployments.designs.required_settings import FindStated, without_shown
from momlint.deployments.designs.streams import DeployedStream, StreamComparison
from momlint.findings.settings import Setting
from momlint.model.facts import settings as facts
from momlint.model.topology.covering import covers
from momlint.plan.design import OPERATOR
from momlint.plan.nats.plan import NatsPlan
from momlint.readers.products.nats.applications import maps_client_certificates


def differences(sides: Sides) -> Iterator[Difference]:
    """Yield the differences in the streams, and in the ports of the servers that no deployed client uses."""
    with_deployed_clients = {hop.node for hop in sides.topology.client_hops}
    for broker, (owner, _) in sides.nodes.items():
        deployed_name = sides.topology.brokers[broker].id
        is_known = broker in sides.design.brokers and owner.listeners and owner.ports_known
        if is_known and deployed_name not in with_deployed_clients:
            yield from unserved_ports(sides, owner, deployed_name, "port:")
    request = "$SYS.REQ.ACCOUNT.PING.CONNZ"
    yield from refused_waiting_job(sides, f"CN={OPERATOR.name}", "writes", request, maps_client_certificates)
    if (compared := _compared(sides)) is not None:
        yield from compared[1].differences()


def unconfirmed(sides: Sides, settings: Iterable[Setting]) -> Iterator[Setting]:
    """Yield those of the design's `settings` that the files do not show. Those of clients get the deployed names."""
    compared = _compared(sides)
    if compared is None:
        yield from settings
        return
    listed = _ListedSettings(sides, *compared)
    for setting in settings:
        yield from listed.remaining(setting)


@lru_cache(maxsize=1)
def _compared(sides: Sides) -> tuple[NatsPlan, StreamComparison] | None:
    if sides.planned is None:
        return None
    plan = NatsPlan(sides.planned)
    try:
        return plan, StreamComparison(sides, plan.layout)
    except TooLarge:
        return None  # The check of the requirements reports that.


class _ListedSettings:
    """Decides which settings remain. The proof has used the deployed streams, with their domains and permissions."""

    def __init__(self, sides: Sides, plan: NatsPlan, comparison: StreamComparison) -> None:
        self._sides = sides
        self._plan = plan
        self._deployed = comparison.deployed
        self._open_denials = comparison.denials.open
        self._designed = {stream.name: stream for stream in comparison.counterparts}
        self._counterparts = {stream.name: found for stream, found in comparison.counterparts.items()}
        self._qualified = {facts.for_stream(name): name for name in self._designed}
        self._has_all_streams = all(map(self._is_deployed, self._designed))

    def remaining(self, setting: Setting) -> Iterator[Setting]:
        """Yield a setting as far as the user must still make it."""
        kind = setting.where.kind
        if kind in ("producer", "consumer"):
            for value, only_with in product(self._values(setting), self._conditions(setting)):
                yield setting._replace(value=value, only_with=only_with)
        elif kind == "stream":
            yield from without_shown(setting, self._is_deployed)
        elif setting.name in (facts.UNIQUE_TAG.name, facts.SERVER_TAGS.name):
            yield from without_shown(setting, self._has_racks)
        elif setting.name in (facts.ACCOUNTS.name, facts.SYSTEM_ACCOUNT.name):
            # The reader reports a server that does not start without them.
            yield from without_shown(setting, self._deployed.clusters.__contains__)
        elif setting.name in (facts.DENY_EXPORTS.name, facts.DENY_IMPORTS.name):
            if any(subject == setting.value for subject, _ in self._open_denials):
                yield setting
        elif not self._has_all_streams:
            yield setting

    def _is_deployed(self, name: str) -> bool:
        found = self._counterparts.get(name, ())
        return bool(found) and all(each.facts.is_certain and each.store.copies is not None for each in found)

    def _has_racks(self, name: str) -> bool:
        """Return whether each server of a cluster has a value of the ``unique_tag``."""
        for designed, members in self._sides.loaded.origins.members.items():
            if name == designed or any(member.name == name for member in members):
                name = designed
        cluster = self._deployed.clusters.get(name)
        return cluster is not None and all(member.has_unique_tag for member in cluster.members)

    def _values(self, setting: Setting) -> list[str]:
        """Return what a client's setting must be with the deployed streams, domains and permissions."""
        if setting.name == facts.CONSUMER_STREAM.name:
            return [each.store.name for each in self._read(setting.value, setting)] or [setting.value]
        if setting.name == facts.CONSUMER_DOMAIN.name:
            streams = (
                name for name, stream in self._designed.items() if self._plan.domains[stream.broker] == setting.value
            )
            domains = (each.facts.domain for name in streams for each in self._counterparts[name])
            return [next(filter(None, domains), setting.value)]
        if setting.name == facts.INBOX_PREFIX.name and self._has_all_streams:
            return [self._inbox(setting)]
        return [setting.value]

    def _conditions(self, setting: Setting) -> list[str]:
        """Return the `only_with` of a client's setting, with the deployed names of the stream that it names."""
        found = self._read(self._qualified.get(setting.only_with, ""), setting)
        return [facts.for_stream(each.store.name) for each in found] or [setting.only_with]

    def _read(self, name: str, setting: Setting) -> list[DeployedStream]:
        """Return the counterparts of a designed stream that hold what some subscribers read."""
        found = self._counterparts.get(name, [])
        clusters = filter(None, map(self._deployed.clusters.get, setting.where.at))
        consumers = (store.consumer for cluster in clusters for store in cluster.stores if store.consumer)
        read = {
            node
            for consumer in consumers
            if any(covers(consumer.filter, text, "nats") for text in setting.where.names)
            for node, _ in consumer.streams
        }
        return [each for each in found if each.store.node in read] or found

    def _inbox(self, setting: Setting) -> str:
        """Return the designed inbox prefix, unless the links to the clients allow only another."""
        design = self._sides.design
        units = {design.units[broker] for broker, written in design.brokers.items() if written.name in setting.where.at}
        links = (link for (_, head), parallel in design.deployed.items() if head in units for link in parallel)
        allowed = [entry.filter for link in links for entry in link.filters or () if not entry.deny]
        if any(covers(text, f"{setting.value}.>", "nats") for text in allowed):
            return setting.value
        prefixes = (text.removesuffix(".>") for text in allowed if text.startswith("_INBOX") and text.endswith(".>"))
        return next(prefixes, setting.value)


def other_values(_: Sides) -> FindStated:
    """Return a function that finds nothing. The proof has used each stated value, so only absent ones remain."""
    return lambda _setting, _name: ()
