"""The rules of the API server that compare several fields. Each may raise `Invalid`."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Final

from momlint.base.phrasing import phrase
from momlint.readers.formats.kubernetes.admission.refusals import Refusal, is_template_tag, may_be_replaced, missing
from momlint.readers.formats.kubernetes.model.mappings import pick
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, number, tables
from momlint.readers.formats.kubernetes.model.workloads import pod_labels, pod_spec
from momlint.readers.formats.kubernetes.policies.reading import read_selector
from momlint.readers.formats.reachability import UNREADABLE, SelectorTerm
from momlint.source.values import Scalar, Table, text_at

_DEFAULTS: Final = {"protocol": "TCP"}


def workload_refusals(workload: KubernetesObject) -> Iterator[Refusal]:
    """Yield the contradictions between a workload and its pod template."""
    yield from _undefined_volumes(workload)
    if workload.kind == "Pod":
        return
    policy = pod_spec(workload).scalar("restartPolicy")
    if policy and policy.value in ("OnFailure", "Never"):
        yield Refusal(policy, phrase("field-invalid", field="restartPolicy"), "write `Always`")
    at, written = workload.spec.at.get("selector", workload.name), workload.spec.table("selector")
    selector = read_selector(pick(written, "matchLabels", "matchExpressions"), workload.common_labels)
    if not (selector or workload.common_labels or any(map(may_be_replaced, written))):
        yield missing(at, "selector.matchLabels")
    labels = pod_labels(workload)
    for term in selector:
        # Kustomize may also add its other labels to the template.
        if term.operator == UNREADABLE or term.key in workload.added_labels or _matches(term, labels):
            continue
        if not any(map(may_be_replaced, (*labels, labels.get(term.key, ""), *term.values))):
            advice = "give the template the labels that the selector names, because a selector cannot change"
            why = phrase("selector-misses-template", label=term.key)
            yield Refusal(at, why, advice, is_omission=term.key not in labels)


def _matches(term: SelectorTerm, labels: Mapping[str, str]) -> bool:
    is_present = labels.get(term.key) in term.values if term.values else term.key in labels
    return is_present == (term.operator in ("In", "Exists"))


def _undefined_volumes(workload: KubernetesObject) -> Iterator[Refusal]:
    spec = pod_spec(workload)
    names = {volume.string("name") for volume in tables(spec, "volumes")}
    if workload.kind == "StatefulSet":
        names |= {text_at(claim, "metadata", "name") for claim in tables(workload.spec, "volumeClaimTemplates")}
    if "" in names or is_template_tag(spec) or is_template_tag(workload.spec) or any(map(may_be_replaced, names)):
        return
    for container in (*tables(spec, "containers"), *tables(spec, "initContainers")):
        for mount in tables(container, "volumeMounts"):
            name = mount.scalar("name")
            if name and name.value not in names and not may_be_replaced(name.value):
                why = phrase("volume-undefined", name=name.value[:80])
                yield Refusal(name, why, "correct the name, or define the volume", is_omission=True)


def _repeated(entries: list[Table], field: str, *further_fields: str) -> Iterator[Refusal]:
    """Yield a refusal for each entry that agrees with an earlier one in all the fields."""
    seen = set()
    for entry in entries:
        value = entry.scalar(field)
        if value is None or value.value in ("", "0") or may_be_replaced(value.value):
            continue
        identity = (value.value, *(entry.string(name) or _DEFAULTS.get(name) for name in further_fields))
        if identity in seen:
            yield Refusal(value, phrase("field-repeated", field=field), "change or remove one of them")
        seen.add(identity)


def _exclusive(table: Table, *fields: str) -> Iterator[Refusal]:
    present = [field for field in fields if isinstance(table.get(field), Table) or text_at(table, field)]
    if len(present) > 1:
        why = phrase("fields-exclusive", field=present[0], other=present[1])
        yield Refusal(table.at[present[1]], why, "remove one of them")


def _needs(table: Table, field: str, other: str) -> Refusal:
    return Refusal(
        table.at[field], phrase("field-needs", field=field, other=other), f"remove `{field}`, or set `{other}`"
    )


def _pod(spec: Table, key: Scalar) -> Iterator[Refusal]:
    yield from _repeated([*tables(spec, "containers"), *tables(spec, "initContainers")], "name")
    yield from _repeated(tables(spec, "volumes"), "name")
    yield from _placement_rules(spec, key)


def _placement_rules(spec: Table, _key: Scalar) -> Iterator[Refusal]:
    yield from _repeated(tables(spec, "topologySpreadConstraints"), "topologyKey", "whenUnsatisfiable")


def _container(container: Table, key: Scalar) -> Iterator[Refusal]:
    if not container.string("image"):
        yield missing(key, "image")._replace(doubt="a tool sets the image")
    yield from _repeated(tables(container, "ports"), "name")
    yield from _repeated(tables(container, "ports"), "hostPort", "protocol", "hostIP")
    yield from _repeated(tables(container, "volumeMounts"), "mountPath")


def _variable(variable: Table, _key: Scalar) -> Iterator[Refusal]:
    yield from _exclusive(variable, "value", "valueFrom")


def _source(source: Table, key: Scalar) -> Iterator[Refusal]:
    """Require exactly one source in ``valueFrom`` or in an entry of ``envFrom``."""
    fields = [field for field, value in source.items() if field != "prefix" and value is not None]
    if not fields:
        yield Refusal(key, phrase("field-invalid", field=key.value), "name a source", is_omission=True)
    yield from _exclusive(source, *(field for field in fields if field.endswith("Ref")))


def _volume(volume: Table, _key: Scalar) -> Iterator[Refusal]:
    yield from _exclusive(volume, "configMap", "secret", "persistentVolumeClaim", "emptyDir", "hostPath")


def _requirement(requirement: Table, key: Scalar) -> Iterator[Refusal]:
    operator = requirement.string("operator")
    if operator in ("In", "NotIn", "Gt", "Lt") and not requirement.get("values"):
        yield missing(key, "values")
    elif operator in ("Exists", "DoesNotExist") and requirement.scalars("values"):
        yield _needs(requirement, "values", "operator: In")


def _term(term: Table, _key: Scalar) -> Iterator[Refusal]:
    keys, selector = term.scalars("matchLabelKeys"), term.table("labelSelector")
    if keys and term.get("labelSelector") is None:
        yield _needs(term, "matchLabelKeys", "labelSelector")
    selected = {
        *selector.table("matchLabels"),
        *(entry.string("key") for entry in tables(selector, "matchExpressions")),
    }
    for key in keys:
        if key.value in selected:
            yield Refusal(key, phrase("label-selected-twice", label=key.value), "remove it from `matchLabelKeys`")


def _spread(constraint: Table, key: Scalar) -> Iterator[Refusal]:
    yield from _term(constraint, key)
    if constraint.get("minDomains") and constraint.string("whenUnsatisfiable") == "ScheduleAnyway":
        yield _needs(constraint, "minDomains", "whenUnsatisfiable: DoNotSchedule")


def _service(spec: Table, key: Scalar) -> Iterator[Refusal]:
    kind, ports = spec.string("type") or "ClusterIP", tables(spec, "ports")
    if kind == "ExternalName":
        if not spec.get("externalName"):
            yield missing(key, "externalName")
    elif not (ports or spec.string("clusterIP") or spec.get("clusterIPs")):
        yield missing(key, "ports")
    if spec.string("clusterIP") == "None" and kind in ("NodePort", "LoadBalancer"):
        why = phrase("fields-exclusive", field="clusterIP: None", other=f"type: {kind}")
        yield Refusal(spec.at["type"], why, "remove one of them")
    unnamed = [port for port in ports if "port" in port and not port.string("name")]
    if len(ports) > 1 and unnamed:
        yield missing(unnamed[0].at["port"], "ports[].name", "name each port of a Service that has several")
    for port in ports:
        if kind == "ClusterIP" and number(port.string("nodePort")):
            yield _needs(port, "nodePort", "type: NodePort")
    yield from _repeated(ports, "name")
    yield from _repeated(ports, "port", "protocol")
    yield from _repeated(ports, "nodePort", "protocol")


def _budget(spec: Table, _key: Scalar) -> Iterator[Refusal]:
    yield from _exclusive(spec, "maxUnavailable", "minAvailable")


#: The rule for each mapping of ``fields.toml`` that has one.
RELATIONS: Final[Mapping[str, Callable[[Table, Scalar], Iterator[Refusal]]]] = {
    "PodSpec": _pod,
    "PlacementRules": _placement_rules,
    "Container": _container,
    "Variable": _variable,
    "VariableSource": _source,
    "Variables": _source,
    "Volume": _volume,
    "Requirement": _requirement,
    "NodeRequirement": _requirement,
    "AffinityTerm": _term,
    "Spread": _spread,
    "ServiceSpec": _service,
    "BudgetSpec": _budget,
}
