"""Finds the ConfigMaps and Secrets from which Flux takes values and variables."""

from __future__ import annotations

import contextlib
import os
from collections.abc import Iterator

from momlint.base.drives import nearness
from momlint.readers.formats.kubernetes import KUSTOMIZATIONS
from momlint.readers.formats.kubernetes.discovery.repository import ManifestRepository
from momlint.readers.formats.kubernetes.kustomize.generators import generate
from momlint.readers.formats.kubernetes.kustomize.tree import GENERATORS, KustomizationTree
from momlint.readers.formats.kubernetes.model.mappings import merged
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, tables
from momlint.readers.formats.kubernetes.parsing.manifests import read_manifest
from momlint.source.values import Invalid, Scalar, Table, folder_of, join, walk


def stores(repository: ManifestRepository, reference: Table, user: str) -> list[dict[str, Scalar]]:
    """Return the alternative contents of the object that the file `user` refers to by ``kind`` and ``name``.

    These are the nearest definitions, and those in overlays of `user`. An encrypted object has no known content.
    """
    definitions = [*_definitions(repository, reference.string("kind") or "ConfigMap", reference.string("name"))]
    shared = {file: nearness(file, user) for file, _ in definitions}
    overlays = tuple(f"{folder}/" for folder in overlays_of(repository, user))
    nearest = max(shared.values(), default=0)
    return [data for file, data in definitions if shared[file] == nearest or file.startswith(overlays)]


def overlays_of(repository: ManifestRepository, file: str) -> list[str]:
    """Return the other folders whose kustomization lists a file or its folder."""
    folders = []
    for other in repository.having(os.path.basename(os.path.abspath(folder_of(file))).encode()):
        if os.path.basename(other) in KUSTOMIZATIONS and folder_of(other) != folder_of(file):
            paths = (value for body in repository.documents(other) for keys, value in walk(body) if len(keys) == 1)
            if any(path.path() in (join("", file), join("", folder_of(file))) for path in paths):
                folders.append(folder_of(other))
    return folders


def _definitions(repository: ManifestRepository, kind: str, name: str) -> Iterator[tuple[str, dict[str, Scalar]]]:
    if not name:
        return
    for file in repository.having(name.encode(errors="replace")):
        # The caller reports an object without a readable definition.
        with contextlib.suppress(Invalid):
            for store in _objects(repository, file, kind):
                if (store.kind, store.name.value) == (kind, name):
                    is_encrypted = any("ENC[" in value.value for _, value in walk(store.body))
                    if not is_encrypted:
                        yield file, store.data


def _objects(repository: ManifestRepository, file: str, kind: str) -> list[KubernetesObject]:
    """Return the objects of a manifest that may define this kind, or those that a kustomization generates for it.

    A generator counts on its own: its ``behavior`` is ignored, so nothing is merged from a base.
    """
    data = repository.files[file]
    if os.path.basename(file) not in KUSTOMIZATIONS:
        # `ata` matches both `data` and `stringData`.
        is_store = f"kind: {kind}".encode() in data and b"ata" in data
        return read_manifest(repository.source(file), {}, repository.products).resources if is_store else []
    objects: list[KubernetesObject] = []
    if b"Generator" in data:
        tree = KustomizationTree(file, repository.access, repository.products)
        for field, generated in GENERATORS.items():
            if generated != kind or tree.problems:
                continue
            for entry in tables(tree.documents[file][0], field):
                if any(path in tree.samples for _, path in walk(entry)):
                    continue  # Nothing here could name the guess, so the object stays unknown.
                plain_entry = merged(entry)
                plain_entry.pop("behavior", None)
                generate(tree, kind, plain_entry, objects)
    return objects
