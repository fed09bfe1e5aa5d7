"""Finds the mistakes in the affinity of a Strimzi resource. The catalogue omits this part of its definition."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.kubernetes.admission.refusals import Refusal, is_excerpt, is_final, is_placeholder
from momlint.readers.formats.kubernetes.model.cluster import REQUIRED, KubernetesCluster
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.readers.products.catalogues.resources import refusal_problems
from momlint.readers.products.kafka.packaging.strimzi_fields import tables_at
from momlint.source.values import Table, table_at

_RULES: Final = ("nodeAffinity", "podAffinity", "podAntiAffinity")
_STRENGTHS: Final = (REQUIRED, "preferredDuringSchedulingIgnoredDuringExecution")
_MATCHES: Final = ("matchExpressions", "matchFields")
_TERMS: Final = "nodeSelectorTerms"


def affinity_problems(cluster: KubernetesCluster, resource: KubernetesObject) -> Iterator[Problem]:
    """Yield the fields of an affinity that are at the wrong level, and a required affinity that no node satisfies."""
    template = table_at(resource.body, "spec", "template")
    if not template or not is_final(resource) or is_excerpt(resource, cluster):
        return
    for table, field in _misplaced_fields(template):
        at = table.at[field]
        message = phrase("field-not-at-level", kind=resource.kind, field=field[:80])
        advice = "check its indentation, and the keys above it from `template.pod.affinity`"
        label = "Kubernetes drops this field, or refuses the resource"
        yield Problem("MOM840", at.span, message, advice, file=at.source.file, label=label)
    required = table_at(template, "pod", "affinity", "nodeAffinity", REQUIRED)
    terms = required.get(_TERMS)
    if isinstance(terms, list) and terms and all(map(_is_empty_term, terms)):
        refusal = Refusal(required.at[_TERMS], phrase("node-selector-empty"), "add an item to `matchExpressions`")
        yield from refusal_problems(resource, [refusal], cluster)


def _misplaced_fields(template: Table) -> Iterator[tuple[Table, str]]:
    pod = table_at(template, "pod")
    yield from ((template, field) for field in template if field == "affinity")
    yield from ((pod, field) for field in pod if field in _RULES)
    affinity = table_at(pod, "affinity")
    required = table_at(affinity, "nodeAffinity", REQUIRED)
    levels: list[tuple[Table, Sequence[str]]] = [(affinity, _RULES), (required, (_TERMS,))]
    levels += ((table_at(affinity, rule), _STRENGTHS) for rule in _RULES)
    levels += ((term, _MATCHES) for term in tables_at(required, _TERMS))
    for table, known in levels:
        if unknown := [field for field in table if field not in known and not is_placeholder(field)]:
            yield table, unknown[0]


def _is_empty_term(term: object) -> bool:
    return isinstance(term, Table) and all(field in _MATCHES and not term[field] for field in term)
