"""Applies the patches and the name affixes of kustomizations to the objects that they select.

`Patcher` records the patches that it cannot apply exactly.

Kustomize updates references after it has built all overlays. Under ``namePrefix`` and ``nameSuffix``, an object
therefore keeps its name while momlint builds them, and only records its `final_name`. The functions that rename raise
`Inexact` if the result could differ from Kustomize's.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final

from momlint.base.hosts import DEFAULT_NAMESPACE
from momlint.readers.formats.filesystem import open_source
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.kubernetes import AUTOSCALER, WORKLOADS, known_kind
from momlint.readers.formats.kubernetes.charts.releases import may_be_derived
from momlint.readers.formats.kubernetes.kustomize.patch_formats import Inexact, merged_object, with_json_patch
from momlint.readers.formats.kubernetes.kustomize.tree import GENERATORS, KustomizationTree
from momlint.readers.formats.kubernetes.kustomize.unapplied_patches import PATCHES
from momlint.readers.formats.kubernetes.model.mappings import pick, section
from momlint.readers.formats.kubernetes.model.objects import ExpansionBudget, KubernetesObject, labels
from momlint.readers.formats.kubernetes.parsing import app_template
from momlint.readers.formats.kubernetes.parsing.manifests import with_variables
from momlint.readers.formats.kubernetes.parsing.relevance import RELEASES
from momlint.source.decoding import Text
from momlint.source.values import Invalid, Scalar, Table, Value, overlaid, text_at, walk
from momlint.source.yaml_values import parse_values

_ENTRY_KEYS: Final = frozenset(("path", "patch", "target", "options"))
_IDENTITY: Final = (("apiVersion",), ("kind",), ("metadata", "name"), ("metadata", "namespace"))

_KEYS: Final = frozenset(("group", "version", "kind", "name", "namespace", "labelSelector", "annotationSelector"))
#: The syntax that Go and Python share, without repeated groups. With few repetitions, matching takes little time.
_PATTERN: Final = re.compile(r"(?:[\w.|^$-]|\\[.d-]|\[\^?[\w.-]+\]|\((?!\?)|\)(?![*+])|[*+?](?![*+?])){1,200}")
_MAX_REPETITIONS: Final = 3
#: One term of a selector: ``app``, ``!app``, ``app!=mq`` or ``app in (a, b)``. `_satisfies` names the groups.
_TERM: Final = re.compile(r" *(!)? *([\w./-]+) *(?:(==?|!=) *([\w.-]*)| (in|notin) *\(([\w., -]*)\))? *")

AFFIXES: Final = ("namePrefix", "nameSuffix")
#: The kinds whose references Kustomize updates.
_REFERRERS: Final = (
    "Deployment",
    "StatefulSet",
    "DaemonSet",
    "ReplicaSet",
    "Pod",
    "Job",
    "CronJob",
    "Ingress",
    AUTOSCALER,
)
#: The kind that a field names, by the last two keys of its path.
_REFERENCES: Final = {
    ("configMap", "name"): "ConfigMap",
    ("configMapRef", "name"): "ConfigMap",
    ("configMapKeyRef", "name"): "ConfigMap",
    ("secret", "name"): "Secret",
    ("secret", "secretName"): "Secret",
    ("secretRef", "name"): "Secret",
    ("secretKeyRef", "name"): "Secret",
    ("tls", "secretName"): "Secret",
    ("spec", "serviceName"): "Service",
    ("backend", "serviceName"): "Service",
    ("service", "name"): "Service",
}


class Patcher:
    """Applies patches. `tree` supplies their files.

    `unapplied` has a kustomization for each entry whose effect the objects may not show. An object that such an entry
    may change keeps its values, and is marked as `KubernetesObject.has_unapplied_patch`.
    """

    def __init__(self, products: Products, variables: Mapping[str, str], tree: KustomizationTree | None = None) -> None:
        self.products, self._variables, self._tree = products, variables, tree
        bodies = [body for documents in tree.documents.values() for body in documents] if tree else []
        self._has_known_annotations = not any(body.get("commonAnnotations") for body in bodies)
        self._has_affixes = any(body.get(key) for body in bodies for key in AFFIXES)
        self.unapplied: list[Table] = []

    def patched(self, resources: Sequence[KubernetesObject], body: Table, field: str) -> list[KubernetesObject]:
        """Return the objects after the patches in one field of a kustomization. May raise `Invalid`."""
        current = dict(enumerate(resources))
        named: dict[str, list[int]] = defaultdict(list)
        for position, resource in current.items():
            named[resource.name.value].append(position)
        for entry in body.entries(field):
            results = [self._apply(field, entry, patch, current, named) for patch in self._patches(entry)]
            if not all(results):
                self.unapplied.append(Table([(body.at[field], [entry])]))
        return [*current.values()]

    def _patches(self, entry: Scalar | Table) -> Sequence[Value]:
        """Return the documents of an entry. None stands for one that is missing or malformed."""
        written = entry if isinstance(entry, Scalar) else entry.scalar("path") or entry.scalar("patch")
        if written is None or (self._tree and written in self._tree.missing):
            return [None]
        try:
            if self._tree and written in self._tree.targets:
                documents = parse_values(open_source(self._tree.targets[written], self._tree.access))
            else:
                inline = written.source._replace(text=Text(written.value))
                documents = [_located(document, written) for document in parse_values(inline)]
        except Invalid:
            return [None]  # The entry counts as unapplied, which is reported if it can matter.
        has_target = isinstance(entry, Table) and entry.get("target") is not None
        return [None] if has_target and len(documents) > 1 else documents

    def _apply(
        self,
        field: str,
        entry: Scalar | Table,
        patch: Value,
        current: dict[int, KubernetesObject],
        named: Mapping[str, Sequence[int]],
    ) -> bool:
        """Apply one patch to the `current` objects, and return whether they show its whole effect."""
        settings = entry if isinstance(entry, Table) else Table()
        has_target = settings.get("target") is not None
        target = settings.table("target") if has_target else _identity_of(patch)
        name, kind = text_at(target, "name"), text_at(target, "kind")
        is_exact, is_found = True, False
        positions = named.get(name, ()) if re.fullmatch(r"[\w-]+", name) else [*current]
        for position in positions:
            if (resource := current.get(position)) is None:
                continue
            try:
                if not self._selects(resource, target, patch, has_target=has_target):
                    continue
                is_found = True
                is_exact = is_exact and self._is_read_from_objects(resource)
                result = self._result(resource, patch, settings, field)
            except (Inexact, Invalid):
                is_exact, result = False, replace(resource, has_unapplied_patch=True)
            if result is None:
                del current[position]
            else:
                current[position] = result
        # A target may select nothing. Without one, Kustomize needs an object, which may be of a kind that is not read.
        is_read_kind = re.fullmatch(known_kind(self.products), f"kind: {kind}") is not None
        return is_exact and (is_found or (has_target and is_read_kind))

    def _selects(self, resource: KubernetesObject, target: Table, patch: Value, *, has_target: bool) -> bool:
        if has_target:
            return is_selected(resource, target, has_known_annotations=self._has_known_annotations)
        if not isinstance(patch, Table) or not target.get("name"):
            raise Inexact
        return is_named_by(resource, patch)

    def _is_read_from_objects(self, resource: KubernetesObject) -> bool:
        """Return whether a patch reaches the object's reader. The readers of most releases search the files."""
        if resource.kind not in RELEASES:
            return True
        if may_be_derived(resource, self.products):
            return True
        chart = text_at(resource.body, "spec", "chart", "spec", "chart")
        has_reader = any(chart == known.name for known in self.products.kubernetes.values_charts)
        return resource.kind == "HelmRelease" and (has_reader or bool(app_template.expand(resource, self.products)))

    def _may_be_annotated(self, resource: KubernetesObject, field: str) -> bool:
        """Return whether Kustomize may have added annotations by now. ``patchesJson6902`` itself adds none."""
        is_changed = bool(resource.earlier_namespaces) or resource.is_patched or self._has_affixes
        is_generated = "metadata" not in resource.body
        return field != "patchesJson6902" or is_changed or is_generated or not self._has_known_annotations

    def _result(self, resource: KubernetesObject, patch: Value, settings: Table, field: str) -> KubernetesObject | None:
        """Return the patched object, or None if the patch deletes it. May raise `Inexact`."""
        # Kustomize encodes the values of a generated Secret, and momlint does not.
        is_generated_secret = resource.kind == "Secret" and "metadata" not in resource.body
        if resource.has_unapplied_patch or is_generated_secret or not settings.keys() <= _ENTRY_KEYS:
            raise Inexact
        before = _with_metadata(resource, is_annotated=self._may_be_annotated(resource, field))
        if isinstance(patch, list):
            after: Table | None = with_json_patch(before, patch)
        elif isinstance(patch, Table):
            may_rename = any(text_at(settings.get("options"), key) == "true" for key in settings.table("options"))
            after = merged_object(before, patch if may_rename else _without_identity(patch), resource.api_version)
        else:
            raise Inexact
        if after is None:
            return None
        kept = (*_IDENTITY, *(path for path, _ in _added_labels(resource)))
        if any(text_at(after, *path) != text_at(before, *path) for path in kept):
            raise Inexact
        after.put(before.at["kind"], before["kind"])
        if "metadata" not in resource.body:
            after.pop("metadata", None)
        return replace(resource, body=with_variables(after, self._variables, ExpansionBudget()), is_patched=True)


def _identity_of(patch: Value) -> Table:
    if not isinstance(patch, Table) or not isinstance(metadata := patch.get("metadata"), Table):
        return Table()
    return overlaid(pick(patch, "kind"), pick(metadata, "name"))


def _without_identity(patch: Table) -> Table:
    """Remove the fields that only select an object. Raise `Inexact` if Kustomize requires a missing one."""
    if not text_at(patch, "kind") or not text_at(patch, "metadata", "name"):
        raise Inexact
    result, metadata = overlaid(patch), overlaid(patch.table("metadata"))
    for key in ("apiVersion", "kind"):
        result.pop(key, None)
    for key in ("name", "namespace"):
        metadata.pop(key, None)
    result["metadata"] = metadata
    return result


def _added_labels(resource: KubernetesObject) -> Iterator[tuple[tuple[str, ...], str]]:
    """Yield the path and value of each label that a kustomization has added to an object, its pods or its selector."""
    yield from ((("metadata", "labels", key), value) for key, value in resource.added_labels.items())
    if resource.kind == "Service":
        yield from ((("spec", "selector", key), value) for key, value in resource.common_labels.items())
    elif resource.kind in WORKLOADS and section(resource.body, "spec.template"):
        path = ("spec", "template", "metadata", "labels")
        yield from (((*path, key), value) for key, value in resource.common_labels.items())


def _with_metadata(resource: KubernetesObject, *, is_annotated: bool) -> Table:
    """Return the body that a patch sees. It has the added labels, and the annotations that Kustomize itself uses."""
    at = resource.name
    body = resource.body
    if is_annotated and not section(body, "metadata.annotations"):
        body = _with_value(body, ("metadata", "annotations"), Table(), at)
    for path, value in _added_labels(resource):
        body = _with_value(body, path, at.with_value(value), at)
    return body


def _with_value(table: Table, path: Sequence[str], value: Value, at: Scalar) -> Table:
    key, *rest = path
    result = overlaid(table)
    if rest:
        value = _with_value(table.table(key), rest, value, at)
    result.put(table.at.get(key) or at.with_value(key), value)
    return result


def _located(value: Value, inline: Scalar) -> Value:
    """Move the values of an inline patch to their places in the kustomization."""
    if isinstance(value, Table):
        return Table((_moved(value.at[key], inline), _located(entry, inline)) for key, entry in value.items())
    if isinstance(value, list):
        return [_located(item, inline) for item in value]
    return None if value is None else _moved(value, inline)


def _moved(value: Scalar, inline: Scalar) -> Scalar:
    text = inline.source.text
    if text.text.startswith("|", inline.start) and inline.raw == inline.value:
        start, end = (_offset_in_block(offset, value.source.text, inline) for offset in (value.start, value.end))
    else:
        start, end = (text.starts[line - 1] + column - 1 for line, column in inline.locate(value.start, value.end))
    return value._replace(source=inline.source, start=start, end=end)


def _offset_in_block(offset: int, content: Text, block: Scalar) -> int:
    """Map an offset in a literal block to its file. The lines differ only in their indentation."""
    text = block.source.text
    line, column = content.place(offset)
    own_line = min(text.place(block.start)[0] + 1 + line, len(text.lines) - 1)
    return text.starts[own_line] + len(text.lines[own_line]) - len(content.lines[line]) + column


def is_named_by(resource: KubernetesObject, patch: Table) -> bool:
    """Return whether a merge patch without a target identifies an object. Any earlier namespace counts."""
    identity = text_at(patch, "apiVersion"), text_at(patch, "kind"), text_at(patch, "metadata", "name")
    namespace = text_at(patch, "metadata", "namespace") or DEFAULT_NAMESPACE
    return identity == (resource.api_version, resource.kind, resource.name.value) and namespace in _namespaces(resource)


def is_selected(resource: KubernetesObject, target: Table, *, has_known_annotations: bool) -> bool:
    """Return whether the ``target`` of a patch selects an object. Raise `Inexact` if that is unknown."""
    group, _, version = resource.api_version.rpartition("/")
    for key, value in (("kind", resource.kind), ("name", resource.name.value), ("group", group), ("version", version)):
        if not _matches(target.string(key), value):
            return False
    namespaces = _namespaces(resource)
    if not any(_matches(target.string("namespace"), namespace) for namespace in (namespaces[0], namespaces[-1])):
        return False
    if not target.keys() <= _KEYS:
        raise Inexact
    by_labels, by_annotations = target.string("labelSelector"), target.string("annotationSelector")
    # A generated object has no metadata here, but the options of its generator may give it some.
    is_metadata_unknown = "metadata" not in resource.body or resource.has_unapplied_patch
    # A selector cannot be decided if the labels or annotations that it tests are unknown.
    if ((by_labels or by_annotations) and is_metadata_unknown) or (by_annotations and not has_known_annotations):
        raise Inexact
    metadata = resource.body.table("metadata")
    if by_labels and not _satisfies({**labels(metadata.table("labels")), **resource.added_labels}, by_labels):
        return False
    return not by_annotations or _satisfies(labels(metadata.table("annotations")), by_annotations)


def _namespaces(resource: KubernetesObject) -> tuple[str, ...]:
    return *resource.earlier_namespaces, resource.namespace


def _matches(pattern: str, value: str) -> bool:
    if re.fullmatch(r"[\w-]*", pattern):
        return pattern in ("", value)
    if not _PATTERN.fullmatch(pattern) or len(re.findall("[*+?]", pattern)) > _MAX_REPETITIONS:
        raise Inexact
    try:
        return re.fullmatch(pattern, value) is not None
    except re.error as error:
        raise Inexact from error


def _satisfies(pairs: Mapping[str, str], selector: str) -> bool:
    """Return whether labels or annotations satisfy every term of a selector. Raise `Inexact` for a malformed term."""
    # Split at the commas outside brackets.
    for term in re.split(r",(?![^()]*\))", selector):
        match = _TERM.fullmatch(term)
        if match is None:
            raise Inexact
        negation, key, comparison, value, membership, values = match.groups()
        if comparison:
            holds = pairs.get(key) == value
        elif membership:
            holds = pairs.get(key) in [item.strip() for item in values.split(",")]
        else:
            holds = key in pairs
        is_negated = bool(negation) or comparison == "!=" or membership == "notin"
        if holds == is_negated:
            return False
    return True


def with_affixes(resources: Sequence[KubernetesObject], body: Table) -> list[KubernetesObject]:
    """Record the names that one kustomization gives its objects."""
    prefix, suffix = map(body.string, AFFIXES)
    if not (prefix or suffix):
        return [*resources]
    names = {resource: prefix + (resource.final_name or resource.name.value) + suffix for resource in resources}
    # These two fields apply after the affixes, so they may select an object by its new name.
    late = (entry for field in ("replicas", "patchesJson6902") for entry in walk(body.get(field)))
    selected = [value.value for path, value in late if path[-1:] == ("name",)]
    if any(name in names.values() or not re.fullmatch(r"[\w.-]+", name) for name in selected):
        raise Inexact
    return [replace(resource, final_name=names[resource]) for resource in resources]


def reject_selection(resources: Sequence[KubernetesObject], body: Table) -> None:
    """Raise `Inexact` if a kustomization may select an object by the name that its base has given it."""
    if not any(resource.final_name for resource in resources):
        return
    merges = any("behavior" in path for field in GENERATORS for path, _ in walk(body.get(field)))
    if merges or any(map(body.get, (*PATCHES, "replicas"))):
        raise Inexact


def renamed(resources: Sequence[KubernetesObject]) -> list[KubernetesObject]:
    """Give the objects their final names, and update the references to them."""
    names = {resource.key: resource.final_name for resource in resources}
    if not any(names.values()):
        return [*resources]
    # Two copies of a base make references ambiguous. The readers of custom resources also search files for names.
    if len(names) < len(resources) or any(resource.operator and resource.final_name for resource in resources):
        raise Inexact
    results = []
    for resource in resources:
        body = resource.body
        if resource.kind in _REFERRERS:
            body = _with_references(body, "", resource.namespace, names)
        name = resource.name.with_value(resource.final_name) if resource.final_name else resource.name
        results.append(replace(resource, name=name, body=body, final_name=""))
    return results


def _with_references(table: Table, parent: str, namespace: str, names: Mapping[tuple[str, str, str], str]) -> Table:
    """Copy the mapping under the key `parent`. `names` holds the new name of each object, by its key."""

    def updated(key: str, value: Value) -> Value:
        if isinstance(value, Table):
            return _with_references(value, key, namespace, names)
        if isinstance(value, list):
            return [updated(key, item) for item in value]
        is_scale_target = (parent, key) == ("scaleTargetRef", "name")
        kind = text_at(table, "kind") if is_scale_target else _REFERENCES.get((parent, key), "")
        if isinstance(value, Scalar) and (name := names.get((kind, namespace, value.value))):
            return value.with_value(name)
        return value

    return Table((table.at[key], updated(key, value)) for key, value in table.items())
