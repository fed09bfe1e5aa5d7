"""Evaluates a container's ``env`` and ``envFrom``, and the ``$(NAME)`` references to them."""

from __future__ import annotations

import re
from collections.abc import Iterator

from momlint.formats.kubernetes.cluster import Cluster, Pod
from momlint.formats.kubernetes.objects import Budget, substituted, tables, unknown
from momlint.source.values import Scalar, Table

#: Marks an environment that may have more variables, because an ``envFrom`` source is not in the repository.
_MORE = "*"
#: Each pod gets the variables of each Service, so larger sets of objects get none.
MAX_LINKED_SERVICES = 50


class Environment:
    """The variables of one container. `sources` lists the ConfigMap and Secret values that it uses."""

    def __init__(self, cluster: Cluster, pod: Pod, container: Table) -> None:
        self._cluster, self._pod = cluster, pod
        self._budget = Budget()
        self.values: dict[str, Scalar] = dict(_service_links(cluster, pod))
        self.sources: list[Scalar] = []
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
        given = self._cluster.variables.get(name)
        self.values[name] = value if given is None else value.with_value(given)

    def _add_all(self, kind: str, reference: Table, prefix: str) -> None:
        name = reference.scalar("name")
        if name is None:
            return
        store = self._cluster.find(kind, name.value, self._pod.owner.namespace)
        if store is None:
            self.values[_MORE] = name
            return
        self.sources += store.data.values()
        for key, value in store.data.items():
            self._set(prefix + key, value)

    def _value(self, name: Scalar, entry: Table) -> Scalar | None:
        source = entry.table("valueFrom")
        if not source:
            return self.expand(entry.scalar("value") or name.with_value(""))
        for kind, key in (("ConfigMap", "configMapKeyRef"), ("Secret", "secretKeyRef")):
            reference = source.table(key)
            store = self._cluster.find(kind, reference.string("name"), self._pod.owner.namespace)
            if store and (value := store.data.get(reference.string("key"))):
                self.sources.append(value)
                return value
            if store and reference.string("optional") == "true":
                return None
        field = self._field(source.table("fieldRef").string("fieldPath"))
        return unknown(name, name.value) if field is None else name.with_value(field)

    def _field(self, path: str) -> str | None:
        pod = self._pod
        if path == "metadata.namespace":
            return pod.owner.namespace
        if path == "metadata.name":
            # The name of a Deployment's pod has a random suffix. Only its uniqueness matters.
            return pod.hostname or (pod.main or pod).name
        match = re.fullmatch(r"metadata\.(labels|annotations)\['(.*)'\]", path)
        return (pod.labels if match[1] == "labels" else pod.annotations).get(match[2]) if match else None


def _service_links(cluster: Cluster, pod: Pod) -> Iterator[tuple[str, Scalar]]:
    """Yield the variables that Kubernetes sets for the Services of a namespace. A Service's name stands for its IP."""
    if len(cluster.services) > MAX_LINKED_SERVICES or pod.spec.string("enableServiceLinks") == "false":
        return
    for service in (one for one in cluster.services if one.may_be_in(pod.owner.namespace)):
        with cluster.reading(service):
            ports = [(one.string("name"), one.scalar("port")) for one in tables(service.spec, "ports")]
            if ports and service.spec.string("clusterIP") != "None" and "externalName" not in service.spec:
                values = {
                    "HOST": service.name,
                    "PORT": ports[0][1],
                    **{f"PORT_{key}": one for key, one in ports if key},
                }
                prefix = f"{service.name.value}_SERVICE_"
                yield from (((prefix + key).upper().replace("-", "_"), one) for key, one in values.items() if one)
