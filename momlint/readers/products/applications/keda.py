"""Reads the KEDA triggers that watch a broker."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from typing import Final

from momlint.model.facts.clients import ClientProtocol, NameKind
from momlint.model.network.users import Credentials
from momlint.readers.formats.model import Trigger
from momlint.readers.products.applications.addresses import ServerAddress, read_servers
from momlint.readers.products.applications.companions import ClientConnection, ConnectionTarget, agreed
from momlint.readers.products.applications.containers import BrokerUsage, UsedName, split_names
from momlint.readers.products.java_security import shown
from momlint.source.origin import Sourced
from momlint.source.placeholders import unknown_names

_HTTP: Final = re.compile(r"(?i)https?://")
_USES_TLS: Final = {"enable": True, "disable": False}


def usage_of(trigger: Trigger) -> BrokerUsage | None:
    """Return what a trigger does at its broker, or None if it watches something else."""
    read = _READERS.get(trigger.type.value)
    return None if read is None else read(trigger)._replace(secrets=trigger.secrets)


def _rabbitmq(trigger: Trigger) -> BrokerUsage:
    """Return the connection and the queue of a RabbitMQ trigger.

    An HTTP host only identifies the broker, so its login is not read. With ``useRegex``, the queue is unknown.
    """
    host = _text(trigger, "host")
    is_http = _HTTP.match(host) is not None
    servers = read_servers(_HTTP.sub("amqp://", host, count=1), "amqp") or ()
    virtual_host = _text(trigger, "vhostName") or agreed(_virtual_host(server, is_http) for server in servers)
    if virtual_host is not None and unknown_names(virtual_host):
        virtual_host = None
    dialling = ClientConnection("amqp", _location(trigger, "host"), _other_service(servers), virtual_host=virtual_host)
    if not is_http:
        targets = tuple(
            ConnectionTarget(server.address._replace(port=server.address.port or server.scheme.port), server.scheme.tls)
            for server in servers
        )
        dialling = _with_login(dialling._replace(targets=targets), trigger, servers)
    names = _names(trigger, "queueName", "queue", "amqp")
    if _text(trigger, "useRegex").lower() not in ("", "false"):
        names = [name._replace(name=None) for name in names]
    return BrokerUsage(dialling, names, implies_broker=True)


def _kafka(trigger: Trigger) -> BrokerUsage:
    servers = read_servers(_text(trigger, "bootstrapServers"), "kafka") or ()
    targets = tuple(ConnectionTarget(server.address, _USES_TLS.get(_text(trigger, "tls"))) for server in servers)
    dialling = _with_login(ClientConnection("kafka", _location(trigger, "bootstrapServers"), targets), trigger, ())
    names = [*_names(trigger, "topic", "topic", "kafka"), *_names(trigger, "consumerGroup", "group", "kafka")]
    return BrokerUsage(dialling, names)


def _jetstream(trigger: Trigger) -> BrokerUsage:
    key = "natsServerMonitoringEndpoint"
    servers = read_servers(_text(trigger, key), "nats") or ()
    return BrokerUsage(ClientConnection("nats", _location(trigger, key), _other_service(servers)))


def _other_service(servers: tuple[ServerAddress, ...]) -> tuple[ConnectionTarget, ...]:
    """Return addresses of an HTTP API. They identify the broker, whose HTTP listeners are not read."""
    return tuple(
        ConnectionTarget(server.address._replace(port=None), None, is_for_messages=False) for server in servers
    )


def _virtual_host(server: ServerAddress, is_http: bool) -> str | None:
    path = server.address.path
    # The URL of the management API may have a prefix before the virtual host.
    if is_http and "/" in path[1:]:
        return None
    return path or "/"


def _with_login(dialling: ClientConnection, trigger: Trigger, servers: tuple[ServerAddress, ...]) -> ClientConnection:
    """Add the login. The trigger's parameters override the login in the URL."""
    user, password = shown(_text(trigger, "username")), shown(_text(trigger, "password"))
    if "username" not in trigger.settings:
        user = agreed(shown(server.user) if server.password else None for server in servers)
        password = agreed(shown(server.password) for server in servers)
    return dialling if user is None else dialling._replace(login=Credentials(user, password), user=user)


def _names(trigger: Trigger, key: str, kind: NameKind, protocol: ClientProtocol) -> list[UsedName]:
    return [UsedName(kind, name, _location(trigger, key)) for name in split_names(_text(trigger, key), protocol)]


def _text(trigger: Trigger, key: str) -> str:
    return trigger.settings[key].value.strip() if key in trigger.settings else ""


def _location(trigger: Trigger, key: str) -> Sourced:
    return trigger.settings.get(key, trigger.type).sourced()


_READERS: Final[Mapping[str, Callable[[Trigger], BrokerUsage]]] = {
    "rabbitmq": _rabbitmq,
    "kafka": _kafka,
    "apache-kafka": _kafka,
    "nats-jetstream": _jetstream,
}
