"""Evaluates a container's ``env`` and ``envFrom``, and the ``$(NAME)`` references to them."""

from __future__ import annotations

import re
from collections.abc import Iterator

from momlint.readers.formats.kubernetes import CONFIG_KINDS
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster, Pod, variable_name
from momlint.readers.formats.kubernetes.model.objects import ExpansionBudget, substituted, tables, unknown
from momlint.readers.formats.kubernetes.parsing.relevance import references
from momlint.source.values import Scalar, Table, walk

#: Marks an environment that may have more variables, because an ``envFrom`` source is not in the repository.
_MORE = "*"
#: Each pod gets the variables of each Service, so with more Services it gets only those that it mentions.
#: An application never needs the others.
MAX_LINKED_SERVICES = 50
_LINK = re.compile(r"\b([A-Z0-9_]{1,63}?)_(?:SERVICE_(?:HOST|PORT)|PORT_[0-9]+_TCP)")


class ContainerEnvironment:
    """The variables of one container. `sources` lists the ConfigMap and Secret values that it uses."""

    def __init__(self, cluster: KubernetesCluster, pod: Pod, container: Table) -> None:
        self._cluster, self._pod = cluster, pod
        self._budget = ExpansionBudget()
        self.values: dict[str, Scalar] = dict(_service_links(cluster, pod))
        #: The variables of Services that the container does not override.
        self.injected = set(self.values)
        self.sources: list[Scalar] = []
        #: The variables of the ``envFrom`` sources so far.
        self._listed: list[str] = []
        for source in tables(container, "envFrom"):
            self._add_all("ConfigMap", source.table("configMapRef"), source.string("prefix"))
            self._add_all("Secret", source.table("secretRef"), source.string("prefix"))
        for entry in tables(container, "env"):
            if (name := entry.scalar("name")) and (value := self._value(name, entry)):
                self._set(name.value, value)
        self.values |= pod.environment

    def expand(self, text: Scalar) -> Scalar:
        """Replace ``$(NAME)`` and ``$$``. Like Kubernetes, keep a reference to an undefined variable."""

        def value_of(match: re.Match[str]) -> str:
            if match[1] is None:
                return "$"
            return self.values[match[1]].value if match[1] in self.values else match[0]

        return self._budget.spend(substituted(text, r"\$\$|\$\(([\w.-]+)\)", value_of))

    def _set(self, name: str, value: Scalar) -> None:
        self.injected.discard(name)
        override = self._cluster.variables.get(name)
        self.values[name] = value if override is None else value.with_value(override)

    def _add_all(self, kind: str, reference: Table, prefix: str) -> None:
        """Add the variables of one ``envFrom`` source. `kind` is ``ConfigMap`` or ``Secret``.

        A source with unknown keys may override the variables of earlier sources, so those with its prefix become
        unknown.
        """
        name = reference.scalar("name")
        if name is None:
            return
        config_object = self._cluster.find(kind, name.value, self._pod.owner.namespace)
        if config_object is None or config_object.has_other_keys:
            self.values[_MORE] = name
            # The last source of a variable wins.
            for key in [key for key in self._listed if key.startswith(prefix)]:
                self._set(key, unknown(self.values[key], key))
        if config_object is None:
            return
        self._listed += (prefix + key for key in config_object.data)
        self.sources += config_object.data.values()
        for key, value in config_object.data.items():
            self._set(prefix + key, value)

    def _value(self, name: Scalar, entry: Table) -> Scalar | None:
        """Return the value of an ``env`` entry, which may be a placeholder for an unknown value.

        Return None if the entry refers to an optional key that certainly does not exist.
        """
        source = entry.table("valueFrom")
        if not source:
            return self.expand(entry.scalar("value") or name.with_value(""))
        for kind, key in (("ConfigMap", "configMapKeyRef"), ("Secret", "secretKeyRef")):
            reference = source.table(key)
            config_object = self._cluster.find(kind, reference.string("name"), self._pod.owner.namespace)
            if config_object and (value := config_object.data.get(reference.string("key"))):
                self.sources.append(value)
                return value
            if config_object and not config_object.has_other_keys and reference.string("optional") == "true":
                return None
        field = self._pod.downward(source.table("fieldRef").string("fieldPath"))
        return unknown(name, name.value) if field is None else name.with_value(field)


def _service_links(cluster: KubernetesCluster, pod: Pod) -> Iterator[tuple[str, Scalar]]:
    """Yield the variables that Kubernetes sets for the Services of a namespace. A Service's name stands for its IP."""
    if pod.spec.string("enableServiceLinks") == "false":
        return
    services = cluster.services
    if len(services) > (0 if pod.is_application else MAX_LINKED_SERVICES):
        services = [service for prefix in _mentioned(cluster, pod) for service in cluster.linked.get(prefix, ())]
    for service in (service for service in services if service.may_be_in(pod.owner.namespace)):
        with cluster.reading(service):
            ports = [(port.string("name"), port.scalar("port")) for port in tables(service.spec, "ports")]
            if ports and service.spec.string("clusterIP") != "None" and "externalName" not in service.spec:
                values = {"SERVICE_HOST": service.name, "SERVICE_PORT": ports[0][1]}
                for name, port in ports:
                    if name:
                        values[f"SERVICE_PORT_{name}"] = port
                    link = f"PORT_{port.value if port else ''}_TCP"
                    values |= {f"{link}_ADDR": service.name, f"{link}_PORT": port}
                yield from ((variable_name(f"{service.name.value}_{key}"), at) for key, at in values.items() if at)


def _mentioned(cluster: KubernetesCluster, pod: Pod) -> list[str]:
    """Return the prefixes of the Service variables in a pod's definition, ConfigMaps and Secrets."""
    config_objects = (
        cluster.find(kind, name, pod.owner.namespace) for kind, name in references(pod.owner) if kind in CONFIG_KINDS
    )
    texts = [scalar for _, scalar in walk(pod.owner.body)]
    texts += (value for config_object in config_objects if config_object for value in config_object.data.values())
    return sorted({prefix for text in texts for prefix in _LINK.findall(text.value)})
