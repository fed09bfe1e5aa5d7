"""Decides whether Kustomize patches that momlint has not applied can reach a broker.

If one can, the overlay needs Kustomize. If a patch can change only the settings of queues or streams, those settings
become unknown instead.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence

from momlint.readers.formats.known_products import Products
from momlint.readers.formats.kubernetes import CONFIG_KINDS, EXTERNAL_SECRET, ROUTES, WORKLOADS
from momlint.readers.formats.kubernetes.discovery.repository import text_of
from momlint.readers.formats.kubernetes.model.external_secrets import templated_secret
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.readers.formats.kubernetes.model.patches import MERGED, is_harmless
from momlint.readers.formats.kubernetes.parsing.relevance import (
    is_relevant,
    may_link,
    mentions_broker,
    references,
    with_unknown_stores,
)
from momlint.source.decoding import Text
from momlint.source.values import Invalid, PackagingFile, Scalar, Table
from momlint.source.yaml_values import parse

PATCHES = ("patches", "patchesStrategicMerge", "patchesJson6902")


def first_deciding(
    body: Table,
    files: Mapping[Scalar, str],
    resources: Sequence[KubernetesObject],
    products: Products,
    *,
    counts_stores: bool = False,
) -> Scalar | None:
    """Return the first field with a patch that may change a broker. `files` has the text for each path in `body`.

    The objects that only describe stores are ignored unless `counts_stores` is set.
    """
    fields = [field for field in PATCHES if body.get(field)]
    matters = is_relevant if counts_stores else may_link
    relevant = (resource for resource in resources if matters(resource, products))
    involved = _involved(resources, relevant) if fields else set()
    mounted = {name for kind, name in involved if kind in CONFIG_KINDS}
    for field in fields:
        for entry in body.entries(field):
            written = entry if isinstance(entry, Scalar) else entry.scalar("path") or entry.scalar("patch")
            text = files.get(written, written.value) if written else ""
            if _is_harmless(entry, text):
                continue
            if mentions_broker(text, products):
                return body.at[field]
            # The patch matters if its target is unclear or involved, or if it may mount a broker's config.
            for kind, name in _targets(entry, text):
                is_literal = re.fullmatch(r"\w+", kind) and not re.search(r"/kind\b", text)
                names = [involved_name for involved_kind, involved_name in involved if involved_kind == kind]
                may_mount = kind in (*WORKLOADS, *CONFIG_KINDS) and not mounted.isdisjoint(re.findall(r"[\w.-]+", text))
                is_involved = name in names if re.fullmatch(r"[\w-]+", name) else bool(names)
                if not is_literal or may_mount or is_involved:
                    return body.at[field]
    return None


def with_patched_stores(
    bodies: Sequence[Table], files: Mapping[Scalar, str], resources: Sequence[KubernetesObject], products: Products
) -> list[KubernetesObject]:
    """Return the objects, with unknown stores in each kind that a patch in one of the `bodies` may change."""
    by_kind: dict[str, list[KubernetesObject]] = defaultdict(list)
    for resource in resources:
        by_kind[resource.kind].append(resource)
    kinds = {
        kind
        for kind, of_kind in by_kind.items()
        if any(first_deciding(body, files, of_kind, products, counts_stores=True) for body in bodies)
    }
    return [with_unknown_stores(resource, products) if resource.kind in kinds else resource for resource in resources]


def _is_harmless(entry: Scalar | Table, text: str) -> bool:
    may_rename = isinstance(entry, Table) and "options" in entry
    return not may_rename and all(kind in MERGED for kind, _ in _targets(entry, text)) and is_harmless(text)


def _involved(resources: Sequence[KubernetesObject], brokers: Iterable[KubernetesObject]) -> set[tuple[str, str]]:
    """Return the kind and name of the objects that start, configure or name a broker."""
    relevant = {(resource.kind, resource.name.value) for resource in brokers}
    involved = set(relevant)
    for resource in resources:
        key, used = (resource.kind, resource.name.value), set(references(resource))
        if key in relevant or resource.kind in ("Service", *ROUTES) or not relevant.isdisjoint(used):
            involved |= {key, *used}
    for resource in resources:
        if resource.kind == EXTERNAL_SECRET and ("Secret", templated_secret(resource)) in involved:
            involved |= {(resource.kind, resource.name.value), *references(resource)}
    return involved


def _targets(entry: Scalar | Table, text: str) -> Iterator[tuple[str, str]]:
    """Yield the kind and name that a patch selects. Each may be a pattern, or empty for any."""
    if isinstance(entry, Table) and entry.get("target"):
        yield text_of(entry, "target.kind"), text_of(entry, "target.name")
        return
    try:
        documents = parse(PackagingFile("", Text(text), ""), unique_keys=False)
    except Invalid:
        documents = []
    yield from [(text_of(body, "kind"), text_of(body, "metadata.name")) for body in documents] or [("", "")]
