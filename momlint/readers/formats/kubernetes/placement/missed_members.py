"""Reports a selector that is meant for the members of a cluster, but that matches no pod (MOM509)."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

from momlint.base.phrasing import phrase
from momlint.base.spelling import is_slip
from momlint.findings import Problem
from momlint.readers.formats.kubernetes.discovery.repository import words_of
from momlint.readers.formats.kubernetes.model.pod_sets import PodSet
from momlint.readers.formats.kubernetes.parsing.relevance import RELEASES
from momlint.readers.formats.kubernetes.placement.matching import PodIndex, wanted_values
from momlint.readers.formats.kubernetes.policies.advice import flow
from momlint.readers.formats.kubernetes.policies.reading import is_label_value
from momlint.readers.formats.reachability import Selector
from momlint.source.values import Scalar, text_at

#: Words for programs that are often named after the cluster that they serve, as in ``bus-exporter``.
_OTHER_ROLES: Final = frozenset((
    "api", "backup", "box", "bridge", "client", "connect", "console", "consumer", "dashboard", "exporter", "gateway",
    "operator", "producer", "proxy", "registry", "ui", "web", "worker", "zookeeper",
))  # fmt: skip


def names_cluster(texts: Sequence[str], pod_set: PodSet) -> bool:
    """Return whether one of the texts contains the cluster's name as whole words, or misspells it."""
    return any(
        re.search(rf"(?i)(?<![a-z0-9]){re.escape(name)}(?![a-z0-9])", text) or _misspells(text, name)
        for name in pod_set.cluster_names
        for text in texts
    )


def _misspells(text: str, name: str) -> bool:
    """Return true for ``potery`` and ``pottery``, but false for siblings such as ``bus-a`` and ``bus-b``."""
    return text[-1:] == name[-1:] and is_slip(text, name)


def names_other_workload(selector: Selector, pod_set: PodSet, index: PodIndex) -> bool:
    """Return whether a selector names a program whose pods momlint does not know."""
    own = {*pod_set.cluster_names, *pod_set.labels.values()}
    values = [value for value in wanted_values(selector) if value not in own]
    if (words_of(" ".join(values)) - words_of(" ".join(own))) & _OTHER_ROLES:
        return True
    return any(
        resource.kind in (pod_set.owner.kind, *RELEASES) or text_at(resource.body, "spec", "replicas")
        for resource in index.neighbours.objects(values)
        if resource.name.value in values
    )


def missed_members(rule: str, at: Scalar, selector: Selector, pod_set: PodSet, advice: str) -> Problem:
    """Return the warning for the selector at `at`. `rule` is the phrase for what it belongs to."""
    name = pod_set.cluster_names[0]
    known = {key: value for key, value in pod_set.labels.items() if is_label_value(value)}
    labels = {key: value for key, value in known.items() if key not in pod_set.guessed_labels}
    label = ""
    for term in selector:
        if term.operator == "In" and term.key not in pod_set.labels:
            label = f"the pods have no label `{term.key}`"
        elif term.operator == "In" and term.key in labels and labels[term.key] not in term.values:
            label = f"the pods have `{term.key}: {labels[term.key]}`"
    return Problem(
        "MOM509",
        at.span,
        phrase("selector-misses-members", rule=rule, cluster=name),
        f"{advice}; the pods have the labels `{flow(labels)}`",
        file=at.source.file,
        label=label,
        data={"broker": name},
    )
