"""Derives the listeners and users in the ``server.properties`` of Bitnami's Kafka chart."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from functools import cached_property
from typing import Final, NamedTuple

from momlint.readers.formats.containers import MAX_NAMED_REPLICAS
from momlint.readers.formats.kubernetes.charts.values import ChartValues
from momlint.readers.formats.kubernetes.model.objects import tables
from momlint.readers.products import bitnami_charts
from momlint.readers.products.kafka.model.servers import (
    ADVERTISED,
    CONTROLLER_NAMES,
    CONTROLLERS,
    INTER_BROKER_NAME,
    LISTENERS,
    MECHANISMS,
    PROTOCOL_MAP,
    RACK,
    ROLES,
    ZOOKEEPER,
    ChartServer,
)
from momlint.readers.products.properties_syntax import read_properties
from momlint.source.decoding import Text
from momlint.source.values import Scalar

#: This version drops ZooKeeper, and replaces ``extraConfig`` with ``overrideConfiguration``.
KRAFT_ONLY: Final = 32
#: The chart's init container replaces this text with the name of the pod.
_OWN_HOST: Final = "advertised-address-placeholder"
_VARIABLE_PREFIX: Final = "KAFKA_CFG_"
_UNKNOWN: Final = "${value}"


class ChartListener(NamedTuple):
    """An entry of the value ``listeners``. `port_name` is the name of its container port."""

    port_name: str
    name: str
    port: Scalar
    protocol: Scalar
    client_auth: Scalar


def pool_names(values: ChartValues, pool: str) -> tuple[str, str]:
    """Return the names of a pool's StatefulSet and headless Service."""
    name = f"{bitnami_charts.full_name(values)}-{pool}"
    return bitnami_charts.shortened(name), bitnami_charts.shortened(f"{name}-headless")


class PoolSettings:
    """The servers of the pool ``controller`` or ``broker``. Methods raise `Invalid` for a value that is unknown."""

    def __init__(self, values: ChartValues, name: str) -> None:
        self._values, self.name = values, name
        self._has_kraft = values.major >= KRAFT_ONLY or values.is_on("kraft.enabled")
        self.replicas = values.number(f"{name}.replicaCount") if self._has_kraft or name == "broker" else 0
        self.is_broker = name == "broker" or not values.is_on("controller.controllerOnly")

    @cached_property
    def listeners(self) -> list[ChartListener]:
        """Return the listeners that the servers bind."""
        values = self._values
        keys = ["client", "interbroker"] if self.is_broker else []
        if self.is_broker and values.is_on("externalAccess.enabled"):
            keys.append("external")
        if self.name == "controller":
            keys.append("controller")
        listeners = [_listener(values, f"listeners.{key}.", key) for key in keys]
        if self.is_broker:
            for entry in tables(values.table("listeners"), "extraListeners"):
                listeners.append(_listener(replace(values, stated=entry), "", entry.string("name").lower()))
        return listeners

    def server(self) -> ChartServer:
        """Return the settings of the servers."""
        values = self._values
        settings = dict((*self._cluster(), *self._addresses(), *self._security(), *self._overrides()))
        if "authorizer.class.name" in settings:
            settings["authorizer.class.name"] = values.chart.with_value(_UNKNOWN)  # No value lists the ACLs.
        if values.is_on("brokerRackAssignment") or values.is_on("brokerRackAwareness.enabled"):
            settings[RACK] = values.chart.with_value(_UNKNOWN)  # Each pod asks its cloud provider.
        has_hidden = any(map(values.is_on, self._paths("extraEnvVarsCM", "extraEnvVarsSecret", "initContainers")))
        return ChartServer(
            settings={key: value.sourced() for key, value in settings.items()},
            scram_users={user: password.value for user, password in self._clients.items() if not password.unset},
            has_other_settings=has_hidden or any("$" in key for key in settings),
        )

    def _paths(self, *keys: str) -> list[str]:
        """Return the paths of some values for all pools and for this one, in rising precedence."""
        return [path for key in keys for path in (key, f"{self.name}.{key}")]

    def _host(self, pool: str, ordinal: int) -> str:
        name, subdomain = pool_names(self._values, pool)
        namespace = self._values.text("namespaceOverride") or self._values.namespace
        return f"{name}-{ordinal}.{subdomain}.{namespace}.svc.{self._values.text('clusterDomain')}"

    def _at(self, parts: Iterable[Scalar]) -> Scalar:
        """Locate a setting at the first of its parts that is not a default."""
        chart = self._values.chart
        return next(
            (part for part in parts if (part.source.file, part.start) != (chart.source.file, chart.start)), chart
        )

    def _cluster(self) -> Iterator[tuple[str, Scalar]]:
        values, at = self._values, self._values.chart
        yield "log.dir", at.with_value("/bitnami/kafka/data")
        if not self._has_kraft:
            yield ZOOKEEPER, at.with_value(_UNKNOWN)
            return
        roles = dict.fromkeys([self.name, "broker"] if self.is_broker else [self.name])
        yield ROLES, at.with_value(",".join(roles))
        yield CONTROLLER_NAMES, values.scalar("listeners.controller.name")
        port = values.number("listeners.controller.containerPort")
        ordinals = range(min(values.number("controller.replicaCount"), MAX_NAMED_REPLICAS))
        yield (
            CONTROLLERS,
            at.with_value(",".join(f"{self._host('controller', ordinal)}:{port}" for ordinal in ordinals)),
        )

    def _addresses(self) -> Iterator[tuple[str, Scalar]]:
        values, listeners = self._values, self.listeners

        def setting(override: str, at: Scalar, items: Iterable[str]) -> Scalar:
            stated = values.scalar(f"listeners.{override}")
            return stated if stated.value else at.with_value(",".join(items))

        ports_at = self._at(listener.port for listener in listeners)
        bound = (f"{listener.name}://:{listener.port.value}" for listener in listeners)
        yield LISTENERS, setting("overrideListeners", ports_at, bound)
        protocols = (f"{listener.name}:{listener.protocol.value}" for listener in listeners)
        yield PROTOCOL_MAP, setting("securityProtocolMap", listeners[0].protocol, protocols)
        if not self.is_broker:
            return
        yield INTER_BROKER_NAME, values.scalar("listeners.interbroker.name")
        inner = (listener for listener in listeners if listener.port_name not in ("controller", "external"))
        addresses = (f"{listener.name}://{_OWN_HOST}:{listener.port.value}" for listener in inner)
        advertised = setting("advertisedListeners", ports_at, addresses)
        items = [advertised.value.replace(_OWN_HOST, self._host(self.name, 0))]
        items += (f"{listener.name}://{_UNKNOWN}" for listener in listeners if listener.port_name == "external")
        yield ADVERTISED, advertised.with_value(",".join(items))

    @cached_property
    def _clients(self) -> dict[str, Scalar]:
        """Return the password of each user for clients."""
        values, client = self._values, self._values.table("sasl.client")
        users = [user.value for user in client.scalars("users")] if "users" in client else ["user1"]
        stated = client.scalars("passwords")
        if values.scalar("sasl.existingSecret").value:
            stated = [values.secret("sasl.existingSecret", "client-passwords")]
        passwords = [entry.with_value(part) for entry in stated for part in entry.value.split(",")]
        passwords += [values.chart.with_value("")] * len(users)
        return dict(zip(users, map(bitnami_charts.password_or_unknown, passwords), strict=False))

    def _security(self) -> Iterator[tuple[str, Scalar]]:
        values = self._values
        mechanisms = values.scalar("sasl.enabledMechanisms")
        yield MECHANISMS, mechanisms.with_value(mechanisms.value.upper())
        yield "ssl.client.auth", values.scalar("tls.sslClientAuth")
        users_at = self._at(values.table("sasl.client").scalars("users"))
        for listener in self.listeners:
            prefix = f"listener.name.{listener.name.lower()}"
            if listener.client_auth.value:
                yield f"{prefix}.ssl.client.auth", listener.client_auth
            if "SASL" in listener.protocol.value and listener.port_name != "controller":
                logins = {user: password.value for user, password in self._clients.items()}
                if listener.port_name == "interbroker":
                    logins[values.scalar("sasl.interbroker.user").value] = _UNKNOWN
                options = " ".join(f'user_{user}="{password}"' for user, password in logins.items())
                yield f"{prefix}.plain.sasl.jaas.config", users_at.with_value(f"PlainLoginModule required {options};")

    def _overrides(self) -> Iterator[tuple[str, Scalar]]:
        values = self._values
        is_current = values.major >= KRAFT_ONLY
        keys = ("overrideConfiguration",) if is_current else ("extraConfig", "extraConfigYaml")
        for path in self._paths(*keys, "secretConfig"):
            stated = values.get(path)
            if isinstance(stated, Scalar) and not path.endswith("overrideConfiguration"):
                for key, value in read_properties(Text(values.filled(stated).value)):
                    yield key.text, stated.with_value(value.text)
            else:
                table = values.document(path)
                for name, entry in table.items():
                    yield (
                        name,
                        values.filled(entry) if isinstance(entry, Scalar) else table.at[name].with_value(_UNKNOWN),
                    )
        # Whether such a variable overrides the mounted file depends on the build of the image.
        for variable in (*tables(values.stated, "extraEnvVars"), *tables(values.table(self.name), "extraEnvVars")):
            if variable.string("name").startswith(_VARIABLE_PREFIX):
                overridden = variable.string("name").removeprefix(_VARIABLE_PREFIX).lower().replace("_", ".")
                yield overridden, variable.at["name"].with_value(_UNKNOWN)


def _listener(values: ChartValues, prefix: str, port_name: str) -> ChartListener:
    port, protocol = f"{prefix}containerPort", f"{prefix}protocol"
    return ChartListener(
        port_name=port_name,
        name=values.text(f"{prefix}name").upper(),
        port=values.scalar(port).with_value(str(values.number(port))),
        protocol=values.scalar(protocol).with_value(values.text(protocol).upper()),
        client_auth=values.scalar(f"{prefix}sslClientAuth"),
    )
