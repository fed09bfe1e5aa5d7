"""Reviews a workload, a Service, a budget, or the placement rules that an operator or a chart passes on.

`ShapeCheck` checks each value against its type in ``fields.toml``. `workload_refusals` then applies the rules of the
API server that compare several fields. Each of those rules may raise `Invalid`.
"""

from __future__ import annotations

import pkgutil
import re
import tomllib
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import cache
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.base.spelling import is_near
from momlint.readers.formats.kubernetes import WORKLOADS
from momlint.readers.formats.kubernetes.admission.refusals import (
    NOT_A_STRING,
    Refusal,
    is_final,
    is_placeholder,
    is_template_tag,
    may_be_replaced,
    missing,
)
from momlint.readers.formats.kubernetes.model.mappings import pick
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, number, tables
from momlint.readers.formats.kubernetes.model.workloads import pod_labels, pod_spec
from momlint.readers.formats.kubernetes.policies.reading import read_selector
from momlint.readers.formats.reachability import UNREADABLE, SelectorTerm
from momlint.source.values import Invalid, Scalar, Table, Value, text_at

_MAX_FAULTS: Final = 10
#: These fields leave a pod pending unless the cluster has a machine that fits.
_NEED_MACHINES: Final = ("nodeSelector", "nodeAffinity", "podAffinity", "hostPort")

_DEFAULTS: Final = {"protocol": "TCP"}

#: Unquoted text whose type depends on the tool that reads the YAML, such as ``yes``, ``0644`` or ``1.0``.
_AMBIGUOUS: Final = re.compile(r"(?i)y|n|yes|no|on|off|true|false|0[xo]\w+|[+-]?\d[\d_]*+(?:\.\d*+)?(?:e[+-]?\d+)?")
_INTEGER: Final = re.compile(r"0|-?[1-9][0-9]{0,18}")


class Review(NamedTuple):
    """What the API server makes of an object. The fields are those of `ShapeCheck`."""

    refusals: Sequence[Refusal] = ()
    misspelt: Sequence[tuple[Scalar, str]] = ()
    unchecked: Sequence[Scalar] = ()


def review_object(resource: KubernetesObject) -> Review:
    """Review an object. That of another kind, vendor or release is unchecked as a whole."""
    kind_key = resource.body.at["kind"]
    if resource.kind not in schema().versions or not is_final(resource):
        return Review(unchecked=[kind_key])
    if resource.api_version != schema().versions[resource.kind][0]:
        return _review_version(resource)
    is_workload = resource.kind in WORKLOADS
    if is_workload and _is_fragment(resource):
        return Review(unchecked=[kind_key])
    check = ShapeCheck()
    check.visit(resource.body, resource.kind, kind_key)
    if not resource.name.value:
        check.refusals.append(Refusal(resource.name, phrase("field-missing", field="name"), "name the object"))
    if is_workload:
        _compare(check, workload_refusals(resource), kind_key)
    return _completed(check)


def review_budget(budget: KubernetesObject) -> Review:
    """Review a budget. One that an operator or a chart creates has only a ``spec``."""
    if "kind" in budget.body:
        return review_object(budget)
    check = ShapeCheck()
    check.visit(budget.body, budget.kind, budget.name)
    return _completed(check)


def review_rules(pod_spec: Table, at: Scalar) -> Review:
    """Review the placement rules in a partial pod spec."""
    check = ShapeCheck()
    check.visit(pick(pod_spec, *schema().mappings["PlacementRules"]), "PlacementRules", at)
    review = _completed(check)
    refusals = [refusal._replace(why=phrase("placement-rule-invalid", why=refusal.why)) for refusal in review.refusals]
    return review._replace(refusals=refusals)


def has_removed_version(resource: KubernetesObject) -> bool:
    """Return whether only an old release of Kubernetes serves the API version of an object."""
    return resource.api_version in schema().versions[resource.kind][1:]


def _review_version(resource: KubernetesObject) -> Review:
    version, served = resource.api_version, schema().versions[resource.kind][0]
    at = resource.body.at.get("apiVersion", resource.body.at["kind"])
    is_of_other_vendor = "." in version.partition("/")[0]
    if has_removed_version(resource) or is_of_other_vendor or may_be_replaced(version):
        return Review(unchecked=[at])
    return Review([Refusal(at, phrase("field-invalid", field="apiVersion"), f"write `apiVersion: {served}`")])


def _is_fragment(workload: KubernetesObject) -> bool:
    """Return whether a workload has no selector at all, as is usual in a patch or an excerpt."""
    if workload.kind == "Pod" or workload.common_labels:
        return False
    return not any(key == "selector" or is_near(key, "selector", 1) for key in workload.spec)


def _completed(check: ShapeCheck) -> Review:
    for type_name, table, key in check.mappings:
        check.unchecked += pick(table, *_NEED_MACHINES).at.values()
        if type_name in RELATIONS:
            _compare(check, RELATIONS[type_name](table, key), key)
    return Review(check.refusals[:_MAX_FAULTS], check.misspelt[:_MAX_FAULTS], check.unchecked)


def _compare(check: ShapeCheck, refusals: Iterable[Refusal], key: Scalar) -> None:
    """Apply a rule across fields, unless an earlier refusal may be the cause of what it finds."""
    if not check.refusals:
        try:
            check.refusals.extend(refusals)
        except Invalid:  # A placeholder stands for a list or a mapping.
            check.unchecked.append(key)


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


class ScalarType(NamedTuple):
    """An entry under ``scalars``."""

    expected: str = ""
    pattern: str = ""
    choices: Sequence[str] = ()
    range: Sequence[int] = ()
    is_boolean: bool = False
    usual: str = ""

    def takes_string(self, text: str) -> bool:
        """Return whether it accepts a text in quotes."""
        return text in self.choices or bool(self.pattern and re.fullmatch(self.pattern, text, re.ASCII))

    def takes_literal(self, text: str) -> bool:
        """Return whether it accepts a text as a number or a boolean."""
        if self.range and _INTEGER.fullmatch(text):
            return self.range[0] <= int(text) <= self.range[1]
        return self.is_boolean and text in ("true", "false")

    @property
    def advice(self) -> str:
        """Return the advice for an invalid value."""
        return f"write {self.expected or ' or '.join(f'`{choice}`' for choice in self.choices)}"


class Schema(NamedTuple):
    """The content of ``fields.toml``."""

    versions: Mapping[str, Sequence[str]]
    scalars: Mapping[str, ScalarType]
    mappings: Mapping[str, Mapping[str, str]]


@cache
def schema() -> Schema:
    """Load ``fields.toml``."""
    data = tomllib.loads((pkgutil.get_data(__name__, "fields.toml") or b"").decode())
    return Schema(
        data["versions"], {name: ScalarType(**entry) for name, entry in data["scalars"].items()}, data["mappings"]
    )


class ShapeCheck:
    """Collects the faults of the values that it visits."""

    def __init__(self) -> None:
        self.refusals: list[Refusal] = []
        #: Each misspelt key, with the field that it resembles.
        self.misspelt: list[tuple[Scalar, str]] = []
        #: The keys of the fields that may be invalid.
        self.unchecked: list[Scalar] = []
        #: The type, content and key of each mapping that no template completes.
        self.mappings: list[tuple[str, Table, Scalar]] = []

    def visit(self, value: Value, type_name: str, key: Scalar) -> None:
        """Check the value of a field. Kubernetes treats null as absent."""
        if value is None:
            return
        if type_name == "other":
            self.unchecked.append(key)
        elif isinstance(value, Scalar) and type_name in schema().scalars:
            self._scalar(value, schema().scalars[type_name], key)
        elif isinstance(value, Table) and type_name in schema().mappings:
            self._mapping(value, type_name, key)
        elif _is_template(value):
            self.unchecked.append(key)
        elif isinstance(value, list) and type_name.endswith("[]"):
            self._items(value, type_name.removesuffix("[]"), key)
        elif isinstance(value, Table) and type_name.endswith("{}"):
            for label, at in value.at.items():
                self.visit(at.with_value(label), "labelKey", key)
                self.visit(value[label], type_name.removesuffix("{}"), at)
        elif type_name in schema().scalars:
            self._invalid(key, key, schema().scalars[type_name].advice)
        else:
            self._invalid(key, key, "write a list" if type_name.endswith("[]") else "write a mapping")

    def _items(self, items: list[Value], type_name: str, key: Scalar) -> None:
        for item in items:
            if item is None:  # Some tools drop it, and others send an empty item.
                self.unchecked.append(key)
            first_key = next(iter(item.at.values()), key) if isinstance(item, Table) else key
            self.visit(item, type_name, first_key.with_value(key.value))

    def _mapping(self, table: Table, type_name: str, key: Scalar) -> None:
        fields = schema().mappings[type_name]
        if any(map(is_placeholder, table)) or (is_template_tag(table) and fields.keys().isdisjoint(table)):
            self.unchecked.append(key)
            return
        self.mappings.append((type_name, table, key))
        absent = [field for field, field_type in fields.items() if _is_absent(table.get(field), field_type)]
        for field, value in table.items():
            at = table.at[field]
            if field not in fields:
                self.unchecked.append(at)
                meant = next((name for name in absent if field.lower() == name.lower() or is_near(field, name, 1)), "")
                if meant and fields[meant].endswith("!"):
                    absent.remove(meant)
                    self.refusals.append(missing(at, meant, f"write `{meant}`")._replace(is_omission=False))
                elif meant:
                    self.misspelt.append((at, meant))
            elif field not in absent:
                self.visit(value, fields[field].removesuffix("!"), at)
        self.refusals += (missing(key, field) for field in absent if fields[field].endswith("!"))

    def _scalar(self, value: Scalar, kind: ScalarType, key: Scalar) -> None:
        text = value.value
        fits_string, fits_literal = kind.takes_string(text), kind.takes_literal(text)
        if kind.usual and not re.fullmatch(kind.usual, text):
            self.unchecked.append(key)
        if value.plain and _AMBIGUOUS.fullmatch(text) and not _has_certain_type(text, kind):
            self.unchecked.append(key)
        elif not (fits_string or fits_literal):
            if may_be_replaced(text) and not _resembles_choice(text, kind.choices):
                self.unchecked.append(key)
            else:
                self._invalid(value, key, kind.advice)
        elif _shows_quotes(value):
            is_literal = value.plain and NOT_A_STRING.fullmatch(text)
            if is_literal and not fits_literal:
                self._invalid(value, key, kind.advice if kind.range else "put the value in quotes")
            elif not is_literal and not fits_string:
                self._invalid(value, key, "remove the quotes")

    def _invalid(self, at: Scalar, key: Scalar, advice: str) -> None:
        self.refusals.append(Refusal(at, phrase("field-invalid", field=key.value[:80]), advice))


def _is_absent(value: Value, field_type: str) -> bool:
    """Return whether a field is null, or has the empty value that stands for its default."""
    type_name = field_type.removesuffix("!")
    if isinstance(value, Scalar) and (kind := schema().scalars.get(type_name)):
        return not value.value and bool(kind.pattern or kind.choices)
    return value is None or (value == [] and type_name.endswith("[]"))


def _resembles_choice(text: str, choices: Sequence[str]) -> bool:
    """Return whether a text misspells a choice, or is an abbreviation among others, as ``HTTP`` is beside ``TCP``."""
    if re.fullmatch("[A-Z]{3,4}", text) and any(map(str.isupper, choices)):
        return True
    return any(text.lower() == choice.lower() or is_near(text, choice, 1) for choice in choices)


def _is_template(value: Scalar | Table | list[Value]) -> bool:
    return may_be_replaced(value.value) if isinstance(value, Scalar) else is_template_tag(value)


def _has_certain_type(text: str, kind: ScalarType) -> bool:
    """Return whether every tool reads unquoted text in the same way. Some turn ``3.0`` into an integer."""
    return NOT_A_STRING.fullmatch(text) is not None and not (kind.range and "." in text)


def _shows_quotes(value: Scalar) -> bool:
    """Return false if a substitution or a tag decides the type of a value."""
    before = value.source.text.text[max(value.start - 8, 0) : value.start]
    return value.raw == value.value and "!" not in before
