"""Decides whether the address of a client that reaches no broker is a fault, and how certain that is.

For example, a container dials ``rabbitmq``, but the broker beside it is ``postbox``. The client stays attached to
that broker with a closed path. Links usually leave their project, so the address of a link is a fault only if it
evidently means a broker in that project.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from momlint.base.faults import FaultTrait, fault_of
from momlint.base.hosts import DOCKER_HOST, is_loopback, is_short
from momlint.base.phrasing import phrase
from momlint.base.spelling import closest
from momlint.findings import Related
from momlint.model.network.applications import Application
from momlint.model.network.hop_facts import NetworkPath
from momlint.model.network.locations import TOP
from momlint.model.network.peers import EXTERNAL, Resolution
from momlint.readers.checks.certainty import UNREAD_NAMES
from momlint.readers.inputs.addresses.dials import Answer, Dial
from momlint.readers.inputs.addresses.endpoints import BrokerEndpoint, ClientEnd, NetworkEnd
from momlint.readers.inputs.paths.client_settings import AddressSource, ClientSettings
from momlint.readers.inputs.paths.compose_networks import name_doubt
from momlint.readers.inputs.paths.ends import Packaged, PackagedBroker, broken_connection, client_end
from momlint.readers.inputs.paths.repository import Repository

#: Hosts that only fill a required value, as in the defaults of a chart. Their author does not expect them to resolve.
_FILLERS: Final = ("dummy", "placeholder")


class ClientAddresses:
    """The faulty addresses of the clients in a repository."""

    def __init__(self, repository: Repository) -> None:
        self._repository = repository
        self._settings = ClientSettings(repository.projects)

    def judged(self, source: Packaged[ClientEnd], dial: Dial[NetworkEnd], answer: Answer) -> Resolution:
        """Return the resolution of an address that has a closed path or no target."""
        resolution, host, ends = answer
        brokers = [
            Packaged(end, end.home.project, end.placement)
            for end in ends
            if isinstance(end, BrokerEndpoint) and end.home and end.placement
        ]
        setting = AddressSource() if dial.is_learnt else self._settings.of(source.endpoint, dial.address)
        if setting.is_for_others or not brokers or host in _FILLERS:
            return EXTERNAL if resolution.path else resolution
        if path := resolution.path:
            # The deployment of the first broker reports the closed path to an external one.
            targets = resolution.targets or (brokers[0].endpoint.broker.id,)
            doubt = path.doubt or setting.default_doubt
            if FaultTrait.CLOSED_TO_ALL not in fault_of(path.reason).traits:
                doubt = doubt or setting.sharing_doubt
            return resolution._replace(targets=targets, path=path._replace(doubt=doubt))
        target = _evident(brokers, dial, host)
        if target is None or resolution.kind == "service" or self._repository.unread_broker_at(dial, host):
            return resolution
        doubt = setting.default_doubt
        if source.endpoint.home.package.format == "ansible":
            path = _between_machines(source, target, host, dial.address.port)
        elif resolution.kind == "private":
            path = _own_container(source, target, host, dial.address.port)
            doubt = doubt or setting.sharing_doubt or setting.override_doubt
        elif is_loopback(host) or host in DOCKER_HOST:
            path = self._unpublished(source, target, dial.address.port)
        elif source.endpoint.is_in_kubernetes:
            from momlint.readers.inputs.paths.missing_services import missing_service

            path = missing_service(source, target, host, self._repository)
        elif is_short(host):
            path = self._unknown_host(source, target, host)
        if path is None:
            return resolution
        # Unread input may hide any short name, but is no sign of another broker.
        may_be_elsewhere = bool(path.doubt) and (path.doubt not in UNREAD_NAMES or "." in host)
        path = path._replace(doubt=path.doubt or doubt, may_be_elsewhere=may_be_elsewhere)
        return broken_connection(source, target, path)

    def of_link(
        self, source: PackagedBroker, dial: Dial[NetworkEnd], host: str, meant: PackagedBroker
    ) -> NetworkPath | None:
        """Return the closed path of a link that misses the broker `meant`, or None unless the fault is certain."""
        link = source.endpoint
        assert link.packaged is not None
        client = client_end(link, Application(source.name, link.packaged, TOP, ()), self._repository.claims.workspace)
        as_client = Packaged(client, source.project, source.placement)
        if is_loopback(host):
            return _own_container(as_client, meant, host, dial.address.port)
        if client.is_in_kubernetes:
            from momlint.readers.inputs.paths.missing_services import missing_service

            path = missing_service(as_client, meant, host, self._repository)
        else:
            path = self._unknown_host(as_client, meant, host) if is_short(host) else None
        return None if path is None or path.doubt else path

    def _unknown_host(self, source: Packaged[ClientEnd], target: PackagedBroker, host: str) -> NetworkPath:
        doubt = name_doubt(source, host, self._repository)
        if not doubt and not source.endpoint.is_with(target.endpoint):
            doubt = "a project that starts with this one has that service"
        advice = f"use the broker's name `{_host_of(target)}`, or give the broker the alias `{host}`"
        if source.endpoint.stack == "host":
            advice = "use `localhost` with a port that the broker publishes, or leave the host's network"
        elif target.endpoint.stack == "host" or host in target.endpoint.service_names:
            advice = f"put `{source.name}` and `{target.name}` on the same network"
        reason = phrase("no-such-host", host=host, client=source.name)
        return NetworkPath(is_open=False, reason=reason, advice=advice, settings=_definition(target), doubt=doubt)

    def _unpublished(self, source: Packaged[ClientEnd], target: PackagedBroker, port: int | None) -> NetworkPath | None:
        """Return the closed path to a port of the machine that no container publishes."""
        broker = target.endpoint
        if port is None or broker.namespaces or not source.endpoint.is_with(broker) or broker.stack == "host":
            return None
        if (broker.service and broker.service.problems) or port in self._repository.published_ports:
            return None
        return NetworkPath(
            is_open=False,
            reason=phrase("port-not-published", port=port),
            advice=f"use a port that `{target.name}` publishes, or reach it by its name on a shared network",
            settings=_definition(target),
            doubt="a broker outside the project has that port",
        )


def _evident(brokers: Sequence[PackagedBroker], dial: Dial[NetworkEnd], host: str) -> PackagedBroker | None:
    """Return the broker that an address most probably means: by its port, and then by its name."""
    started = [broker for broker in brokers if broker.endpoint.service and not broker.endpoint.service.unmanaged]
    port = dial.address.port
    # A protocol that needs a plugin, such as MQTT at RabbitMQ, counts only if the broker has the port.
    native = [broker for broker in started if broker.endpoint.broker.family.client_protocols[0] == dial.protocol]
    with_port = [broker for broker in started if port in broker.endpoint.ports or port in broker.placement.published]
    by_name = {broker.name: broker for broker in with_port or native}
    return by_name[closest(host.partition(".")[0], by_name) or min(by_name)] if by_name else None


def _between_machines(
    source: Packaged[ClientEnd], target: PackagedBroker, host: str, port: int | None
) -> NetworkPath | None:
    """Return the closed path of a client on a machine, whose other programs and host names are unknown."""
    if is_loopback(host) and port is not None and target.endpoint.broker.ports_known:
        reason, doubt = phrase("no-local-listener", client=source.name, port=port), "another program has that port"
    elif is_short(host) and not is_loopback(host):
        reason, doubt = phrase("no-such-machine", host=host), "DNS or a hosts file gives a broker that name"
    else:
        return None
    advice = f"use the host `{target.name}` and a port on which its broker listens"
    return NetworkPath(is_open=False, reason=reason, advice=advice, settings=_definition(target), doubt=doubt)


def _own_container(
    source: Packaged[ClientEnd], target: PackagedBroker, host: str, port: int | None
) -> NetworkPath | None:
    """Return the closed path to loopback, unless a sidecar or the client itself may listen there."""
    client, placement = source.endpoint, source.placement
    if client.service is None or placement is not client.service or port in placement.published.values():
        return None
    if placement.pod:
        is_alone = placement.pod.is_alone and all(port != number for _, number in placement.pod.ports.values())
    else:
        has_own_stack = placement.membership or any(":" not in network for network in placement.networks if network)
        has_sidecar = client.service.name in client.home.with_sidecars
        is_alone = bool(has_own_stack) and not has_sidecar and client.service.container.platform == "docker"
    if not is_alone:
        return None
    return NetworkPath(
        is_open=False,
        reason=phrase("own-container", host=host, client=source.name),
        advice=f"use the broker's name `{_host_of(target)}` and the port on which it listens for other containers",
        settings=_definition(target),
    )


def _host_of(target: PackagedBroker) -> str:
    """Return a name under which other containers reach a broker."""
    from momlint.readers.inputs.paths.missing_services import services_of

    service = target.endpoint.service
    return next(iter(services_of(target)), (service and service.replica_of) or target.name)


def _definition(target: PackagedBroker) -> tuple[Related, ...]:
    assert target.endpoint.service is not None
    at = target.endpoint.service.container.service
    return (Related(at.file, at.span, "the broker runs here"),)
