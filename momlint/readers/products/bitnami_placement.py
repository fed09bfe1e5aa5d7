"""Derives the placement rules and the disruption budget of a StatefulSet in Bitnami's charts."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Final

from momlint.readers.formats.kubernetes.charts.values import ChartValues
from momlint.readers.formats.kubernetes.model.mappings import build, merged, pick
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.readers.formats.kubernetes.model.pod_sets import HOSTNAME, REQUIRED, Budget, PodSet
from momlint.readers.formats.kubernetes.placement.budgets import generated_budget
from momlint.readers.formats.kubernetes.placement.workload_sets import workload_set
from momlint.source.values import Scalar, Table, rewritten

_PREFERRED: Final = "preferredDuringSchedulingIgnoredDuringExecution"
_RULES: Final = ("affinity", "nodeSelector", "topologySpreadConstraints")
_LIMITS: Final = ("minAvailable", "maxUnavailable")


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
