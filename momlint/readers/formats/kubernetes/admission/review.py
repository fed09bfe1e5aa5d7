"""Reviews a workload, a Service, a budget, or the placement rules that an operator or a chart passes on."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.base.spelling import is_near
from momlint.readers.formats.kubernetes import WORKLOADS
from momlint.readers.formats.kubernetes.admission.refusals import Refusal, is_final, may_be_replaced
from momlint.readers.formats.kubernetes.admission.relations import RELATIONS, workload_refusals
from momlint.readers.formats.kubernetes.admission.shapes import ShapeCheck, schema
from momlint.readers.formats.kubernetes.model.mappings import pick
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.source.values import Invalid, Scalar, Table

_MAX_FAULTS: Final = 10
#: These fields leave a pod pending unless the cluster has a machine that fits.
_NEED_MACHINES: Final = ("nodeSelector", "nodeAffinity", "podAffinity", "hostPort")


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
