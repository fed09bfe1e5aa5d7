"""Derives what Bitnami's charts share: names, labels, options, placement rules and the disruption budget."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Final

from momlint.readers.formats.filesystem import FixedValues
from momlint.readers.formats.kubernetes.charts.adapters import CHART_LABELS, ChartValues
from momlint.readers.formats.kubernetes.model.cluster import HOSTNAME, REQUIRED, Budget, PodSet
from momlint.readers.formats.kubernetes.model.mappings import build, merged, pick
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, labels, tables
from momlint.readers.formats.kubernetes.placement.budgets import generated_budget
from momlint.readers.formats.kubernetes.placement.selectors import workload_set
from momlint.source.credentials import mark_written
from momlint.source.values import Scalar, Table, rewritten, text_at

_MAX_NAME: Final = 63
#: The kinds in ``extraDeploy`` that neither lead to a broker nor configure it by themselves.
_HARMLESS_KINDS: Final = re.compile(
    r"\w*(?:Secret|Monitor|Issuer)|ConfigMap|Certificate|PrometheusRule|PersistentVolume\w*"
)

_PREFERRED: Final = "preferredDuringSchedulingIgnoredDuringExecution"
_RULES: Final = ("affinity", "nodeSelector", "topologySpreadConstraints")
_LIMITS: Final = ("minAvailable", "maxUnavailable")


def shortened(name: str) -> str:
    """Cut a name to the length of a DNS label."""
    return name[:_MAX_NAME].removesuffix("-")


def full_name(values: ChartValues) -> str:
    """Return the name of the main Service, with which the names of the other objects start."""
    name = _chart_name(values)
    default = values.release if name in values.release else f"{values.release}-{name}"
    return shortened(values.text("fullnameOverride") or default)


def selector_labels(values: ChartValues) -> dict[str, str]:
    """Return the labels by which the Services of a release select its pods."""
    return {"app.kubernetes.io/name": _chart_name(values), "app.kubernetes.io/instance": values.release}


def pod_labels(values: ChartValues, path: str) -> dict[str, str]:
    """Return the labels of the pods whose own labels are at `path`."""
    return CHART_LABELS | labels(values.table("commonLabels")) | labels(values.table(path)) | selector_labels(values)


def fixed_values(values: ChartValues, prefix: str = "") -> FixedValues:
    """Return what cannot be updated in the StatefulSet whose values start with `prefix`."""
    policy = values.scalar(f"{prefix}podManagementPolicy")
    if not values.is_on(f"{prefix}persistence.enabled") or values.scalar(f"{prefix}persistence.existingClaim").value:
        return FixedValues(pod_policy=policy)
    # The precedence of the global values differs between versions.
    has_global = any(values.scalar(f"global.{key}").value for key in ("storageClass", "defaultStorageClass"))
    storage_class = None if has_global else values.scalar(f"{prefix}persistence.storageClass")
    return FixedValues(values.scalar(f"{prefix}persistence.size"), storage_class, policy)


def broker_version(values: ChartValues) -> str:
    """Return the version in the image's tag, or else that of the chart's own image."""
    tag = values.scalar("image.tag").value
    return tag.partition("-")[0] if tag else values.broker_version


def service_port(values: ChartValues, key: str, target: str) -> Table:
    """Return the entry of the main Service for the key of ``service.ports``."""
    is_published = values.scalar("service.type").value in ("NodePort", "LoadBalancer")
    node_port = values.scalar(f"service.nodePorts.{key}") if is_published else None
    return build(values.chart, port=values.scalar(f"service.ports.{key}"), targetPort=target, nodePort=node_port)


def network_policies(values: ChartValues, ports: Iterable[int], since: tuple[int, ...]) -> dict[str, Table]:
    """Return the policy that admits any client on these ports. The chart has it by default from the version `since`."""
    at, options = values.chart, values.table("networkPolicy")
    if not values.is_at_least(since) or ("enabled" in options and not values.is_on("networkPolicy.enabled")):
        return {}
    if options.string("allowExternalEgress") == "false":
        return {}  # Its rules for egress are not derived, so the pods' policies stay unknown.
    if isinstance(options.get("extraIngress"), Scalar):
        values.reject("networkPolicy.extraIngress")  # The text is a template.
    extra = rewritten(pick(options, "extraIngress"), lambda _, text: values.filled(text))
    spec = build(
        at,
        podSelector=build(at, matchLabels=build(at, **selector_labels(values))),
        ingress=[build(at, ports=[build(at, port=str(port)) for port in ports]), *tables(extra, "extraIngress")],
        egress=[Table()],
    )
    return {full_name(values): spec}


def password_or_unknown(password: Scalar) -> Scalar:
    """Mark a stated password as a credential. The chart generates one that is not stated."""
    if not password.value or password.unset or password.value.startswith("ENC["):
        return password.with_value("${password}")
    mark_written(password.value, password.source.text, password.start, password.end)
    return password


def reject_unread(values: ChartValues) -> None:
    """Raise `Invalid` for a value that may replace the broker, add a way to it, or block one."""
    values.reject("diagnosticMode.enabled")
    repository = values.scalar("image.repository").value
    if repository and not repository.endswith(values.chart.value):
        raise values.unread("image.repository")
    is_closed = values.scalar("networkPolicy.allowExternal").value == "false"
    if is_closed and values.scalar("networkPolicy.enabled").value != "false":
        raise values.unread("networkPolicy.allowExternal")
    for entry in values.stated.entries("extraDeploy"):
        kinds = [text_at(entry, "kind")] if isinstance(entry, Table) else re.findall(r"(?m)^kind: *(\w+)", entry.value)
        if not kinds or not all(map(_HARMLESS_KINDS.fullmatch, kinds)):
            raise values.unread("extraDeploy")


def _chart_name(values: ChartValues) -> str:
    return values.text("nameOverride") or values.chart.value


@dataclass(frozen=True, kw_only=True)
class BitnamiPlacement:
    """The values of one StatefulSet. Their paths start with `prefix`, and the chart selects its pods by `selector`."""

    values: ChartValues
    prefix: str
    selector: Mapping[str, str]
    #: The first version that creates a budget by default. In older ones, the limit `old_limit` is 1 by default.
    has_budget_since: tuple[int, ...]
    old_limit: str
    #: The first version that applies ``topologyKey``, if one does.
    has_topology_key_since: tuple[int, ...] = ()

    def pod_sets(self, workload: KubernetesObject) -> list[PodSet]:
        """Describe the pods of the derived StatefulSet. Raise `Invalid` if the values do not show their rules."""
        pods = workload_set(workload)
        place = f"`{self.prefix.rstrip('.')}` of the chart's values" if self.prefix else "the chart's values"
        described = replace(
            pods,
            at=self.values.scalar(f"{self.prefix}replicaCount"),
            spec=self._spec(),
            selector=self.selector,
            affinity_place=place,
            spread_place=place,
            drain_advice=f"set `pdb: {{create: true, minAvailable: '', maxUnavailable: 1}}` in {place}",
            budgets=[*self._budgets(workload)],
            doubt="",
        )
        return [described]

    def _spec(self) -> Table:
        values = self.values
        for key in _RULES:
            if isinstance(values.get(self.prefix + key), Scalar):
                values.reject(self.prefix + key)  # The text is a template.
        own = values.table(self.prefix.rstrip(".")) if self.prefix else values.stated
        keys = [key for key in (*_RULES, "schedulerName") if values.is_on(self.prefix + key)]
        spec = rewritten(pick(own, *keys), lambda _, text: values.filled(text))
        if "affinity" in spec:
            return spec
        affinity = build(
            values.chart,
            podAffinity=self._pod_preset("podAffinityPreset"),
            podAntiAffinity=self._pod_preset("podAntiAffinityPreset"),
            nodeAffinity=self._node_preset(),
        )
        return merged(spec, build(values.chart, affinity=affinity))

    def _pod_preset(self, key: str) -> Table | None:
        at, preset = self.values.scalar(self.prefix + key), self.values.text(self.prefix + key)
        term = build(at, labelSelector=self._label_selector(at), topologyKey=self._topology_key())
        if preset == "hard":
            return Table([(at.with_value(REQUIRED), [term])])
        if preset == "soft":
            return Table([(at.with_value(_PREFERRED), [build(at, weight="1", podAffinityTerm=term)])])
        return None

    def _topology_key(self) -> str:
        path = f"{self.prefix}topologyKey"
        if not (self.has_topology_key_since and self.values.is_on(path)):
            return HOSTNAME
        is_applied = self.values.is_at_least(self.has_topology_key_since)
        if is_applied is None:
            raise self.values.unread(path)
        return self.values.text(path) if is_applied else HOSTNAME

    def _node_preset(self) -> Table | None:
        path = f"{self.prefix}nodeAffinityPreset"
        if self.values.text(f"{path}.type") != "hard":
            return None
        key = self.values.scalar(f"{path}.key")
        quoted = (value._replace(plain=False) for value in self.values.table(path).scalars("values"))
        term = build(key, matchExpressions=[build(key, key=key, operator="In", values=[*quoted])])
        return build(key, **{REQUIRED: build(key, nodeSelectorTerms=[term])})

    def _label_selector(self, at: Scalar) -> Table:
        return build(at, matchLabels=build(at, **self.selector))

    def _budgets(self, workload: KubernetesObject) -> Iterator[Budget]:
        values, path = self.values, f"{self.prefix}pdb"
        options, is_current = values.table(path), values.is_at_least(self.has_budget_since)
        is_created = values.is_on(f"{path}.create") if "create" in options else is_current
        if is_created is False:
            return
        at = next(iter(options.at.values()), values.chart)
        stated = pick(options, *(key for key in _LIMITS if values.is_on(f"{path}.{key}")))
        limits = rewritten(stated, lambda _, limit: limit._replace(plain=True))
        doubt = "the chart's budget depends on its exact version" if is_current is None else ""
        if is_current is not False:
            limits = limits or build(at, maxUnavailable="1")
        elif self.old_limit not in options:
            # The values do not show whether a null has removed the default beside the other limit.
            doubt = f"the chart may add its default `{self.old_limit}` to the budget" if limits else ""
            limits = limits or build(at, **{self.old_limit: "1"})
        body = build(at, spec=merged(limits, build(at, selector=self._label_selector(at))))
        advice = f"set `{path}.maxUnavailable: {{count}}` and `{path}.minAvailable: ''` in the chart's values"
        yield Budget(generated_budget(workload, at.with_value(workload.name.value), body), doubt, advice)
