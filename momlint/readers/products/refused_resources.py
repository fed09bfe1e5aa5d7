"""Grades the findings about a custom resource that Kubernetes or its operator refuses (MOM813)."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from momlint.findings import Problem
from momlint.readers.checks.certainty import graded
from momlint.readers.formats.kubernetes.admission.refusals import Refusal, doubted_refusals
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject


def refusal_problems(
    resource: KubernetesObject, refusals: Iterable[Refusal], cluster: KubernetesCluster
) -> Iterator[Problem]:
    """Yield a problem for each refusal, unless something may change the resource first."""
    for problem, doubt in doubted_refusals(resource, refusals, cluster):
        yield graded(problem, doubt)
