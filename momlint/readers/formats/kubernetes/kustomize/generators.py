"""Evaluates ``configMapGenerator`` and ``secretGenerator`` entries."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator
from dataclasses import replace

from momlint.base.phrasing import phrase
from momlint.readers.formats.compose.variables import known_part
from momlint.readers.formats.filesystem import open_source
from momlint.readers.formats.kubernetes.kustomize.tree import KustomizationTree, file_of
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, store_of, unknown
from momlint.source.values import InterpolationEdit, Invalid, Scalar, Table, join, walk


def generate(tree: KustomizationTree, kind: str, entry: Table, resources: list[KubernetesObject]) -> None:
    """Add the generated object to `resources`, or merge it into an earlier one.

    The name gets no hash suffix. Kustomize adds the suffix to all references too, so it changes no link.
    """
    name, namespace, behaviour = entry.scalar("name"), entry.string("namespace"), entry.string("behavior")
    if name is None:
        return
    values: dict[str, Scalar] = {}
    history: tuple[str, ...] = ()
    has_unapplied_patch = False
    if behaviour in ("merge", "replace"):
        same = [resource for resource in resources if (resource.kind, resource.name.value) == (kind, name.value)]
        same = [resource for resource in same if namespace in ("", resource.namespace)]
        if len(same) != 1:
            raise Invalid(name, phrase("no-single-base", kind=kind))
        (base,) = same
        resources.remove(base)
        namespace = base.namespace if base.has_namespace else ""
        if behaviour == "merge":
            values |= base.data
        history, has_unapplied_patch = base.earlier_namespaces, base.has_unapplied_patch
    if any(path in tree.missing for path in _env_files(entry)):
        return  # Its keys are unknown, like those of an object that is not in the repository.
    store = store_of(kind, name, namespace, values | dict(_values(tree, entry)))
    resources.append(replace(store, earlier_namespaces=history, has_unapplied_patch=has_unapplied_patch))


def sample_contents(tree: KustomizationTree) -> dict[str, bytes]:
    """Return the content that ``kustomize`` gets for each absent file with a sample."""
    env_files: set[Scalar] = set()
    for documents in tree.documents.values():
        env_files.update(path for keys, path in walk([*documents]) if keys[-1] in ("env", "envs"))
    contents = {}
    for path in tree.samples:
        if path in env_files:
            text = "".join(f"{name}={value.value}\n" for name, value in _assignments(tree, path))
        else:
            text = unknown(path, posixpath.basename(path.value)).value
        contents[join(path.source.folder, path.value)] = text.encode(errors="replace")
    return contents


def _assignments(tree: KustomizationTree, path: Scalar) -> Iterator[tuple[str, Scalar]]:
    """Yield the variables of an env file or its sample. The passwords and placeholders of a sample are unknown."""
    sample = tree.samples.get(path)
    source = open_source(sample or tree.targets[path], tree.access)
    for match in re.finditer(r"(?m)^[ \t]*([\w.-]+)=?([^\r\n]*)", source.text.text):
        value = Scalar(match[2], source, *match.span(2), match[2])
        yield match[1], known_part(match[1], value) if sample else value


def _env_files(entry: Table) -> list[Scalar]:
    return [*entry.scalars("envs"), *entry.scalars("env")]


def _values(tree: KustomizationTree, entry: Table) -> Iterator[tuple[str, Scalar]]:
    """Yield the keys and values of a generator entry: first from its env files, then its literals, then its files.

    The content of a file that was not read is unknown.
    """
    for path in _env_files(entry):
        yield from _assignments(tree, path)
    for literal in entry.scalars("literals"):
        key, _, value = literal.value.partition("=")
        is_quoted = len(value) > 1 and value[0] == value[-1] and value[0] in "\"'"
        prefix = InterpolationEdit(0, len(key) + 1 + is_quoted, 0)
        yield key, literal._replace(value=value[1:-1] if is_quoted else value, edits=(prefix,))
    for item in entry.scalars("files"):
        key, file = posixpath.basename(item.value.partition("=")[0]), tree.targets.get(file_of(item))
        yield key, open_source(file, tree.access).whole() if file else unknown(item, key)
