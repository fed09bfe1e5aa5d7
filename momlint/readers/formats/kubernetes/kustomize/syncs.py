"""Reads the settings with which a Flux Kustomization or an Argo CD Application changes a folder of manifests.

A *sync* is one such object together with the folder that it deploys. `stores` finds the ConfigMaps and Secrets from
which Flux takes values and variables.
"""

from __future__ import annotations

import contextlib
import os
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from fnmatch import fnmatchcase
from functools import cached_property
from itertools import islice, product, starmap

from momlint.base.drives import nearness, relative_path
from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.filesystem import exists
from momlint.readers.formats.kubernetes import KUSTOMIZATIONS
from momlint.readers.formats.kubernetes.discovery.gitops import (
    ArgoApplication,
    applications,
    flux_objects,
    known,
    save_output,
    unlisted,
)
from momlint.readers.formats.kubernetes.discovery.repository import ManifestRepository, text_of
from momlint.readers.formats.kubernetes.kustomize.tree import GENERATORS, KustomizationTree, generate
from momlint.readers.formats.kubernetes.model.mappings import build, merged, pick
from momlint.readers.formats.kubernetes.model.objects import (
    ExpansionBudget,
    KubernetesObject,
    strings,
    substituted,
    tables,
)
from momlint.readers.formats.kubernetes.parsing.manifests import read_manifest
from momlint.source.decoding import Text
from momlint.source.values import Invalid, Scalar, Table, Value, folder_of, join, rewritten, walk

MAX_ALTERNATIVES = 16
_FLUX = "kustomize.toolkit.fluxcd.io"
_BUILD = "flux build kustomization"
#: An escaped ``$${``, or ``${NAME}`` with an optional default or string function.
_VARIABLE = r"\$(\$\{)|\$\{(\w+)(?:(:?[-=])([^{}$]*)|([^{}\w][^{}]{0,200}))?\}"


@dataclass(eq=False)
class Sync:
    """One deployment of `folder`. `body` is the kustomization that the tool puts on top of it.

    `namespace` is for objects that state none. `variables` is None unless Flux substitutes, and `is_open` if an unread
    source may set further ones. An unknown part of `folder` is ``*``.
    """

    at: Scalar
    folder: str
    words: frozenset[str]
    body: Table = field(default_factory=Table)
    namespace: str = ""
    variables: Mapping[str, Scalar] | None = None
    is_open: bool = False
    is_recursive: bool = True
    gaps: list[Problem] = field(default_factory=list)
    #: Argo CD's ``directory``, whose ``include`` and ``exclude`` select files.
    directory: Table = field(default_factory=Table)

    def filter_against(self, file: str, folder: str) -> Scalar | None:
        """Return the key whose pattern may leave out a file of the deployed `folder`."""
        for key, needs_match in (("exclude", False), ("include", True)):
            if pattern := text_of(self.directory, key):
                path = relative_path(file, folder)
                if _matches_glob(path, pattern) is not needs_match:
                    return self.directory.at[key]
        return None

    def filtered_by(self, key: Scalar) -> Sync:
        """Return the sync for a file that the filter `key` leaves out. Something else may deploy that file."""
        problem = key.problem(phrase("deployment-key", key=key.value), save_output("argocd app manifests"))
        return replace(self, gaps=[*self.gaps, problem])

    @cached_property
    def effect(self) -> tuple[object, ...]:
        """Return a value that is equal for syncs that give the same objects. Its parts are false if nothing changes."""
        values: object = False
        if self.variables is not None:
            values = self.is_open, {name: text.value for name, text in self.variables.items()}
        return [(path, value.value) for path, value in walk(self.body)], self.namespace, values, self.gaps

    @property
    def texts(self) -> dict[str, Text]:
        """Return the files that the effect comes from."""
        places = (self.at, *(self.variables or {}).values()) if any(self.effect) else ()
        return {place.source.file: place.source.text for place in places}

    def substitute(self, text: Scalar, given: Mapping[str, str]) -> Scalar:
        """Replace variables as Flux does. One without a known value or a certain default stays ``${NAME}``."""
        values = {name: value.value for name, value in (self.variables or {}).items()} | dict(given)

        def value_of(match: re.Match[str]) -> str:
            escaped, name, operator, default, function = match.groups()
            if escaped or function:
                return escaped or f"${{{name}_expression}}"
            if name in values and (values[name] or not (operator or "").startswith(":")):
                return values[name]
            return default if operator and (name in values or not self.is_open) else f"${{{name}}}"

        return text if self.variables is None else substituted(text, _VARIABLE, value_of)

    def finish(self, resource: KubernetesObject, given: Mapping[str, str]) -> KubernetesObject:
        """Return an object after the steps that follow the build. Raise `Invalid` if it grows too large."""
        is_encoded = resource.kind == "Secret" and os.path.basename(resource.file) in KUSTOMIZATIONS
        marks = (
            value.value for path, value in walk(resource.body.get("metadata")) if path[-1] == f"{_FLUX}/substitute"
        )
        if self.variables is not None and not is_encoded and "disabled" not in marks:
            budget = ExpansionBudget()
            resource = replace(
                resource,
                name=self.substitute(resource.name, given),
                namespace=self.substitute(self.at.with_value(resource.namespace), given).value,
                body=rewritten(resource.body, lambda _, text: budget.spend(self.substitute(text, given))),
            )
        return resource.placed(self.namespace)


class Syncs:
    """The syncs of a repository."""

    def __init__(self, repository: ManifestRepository) -> None:
        self.repository = repository

    @cached_property
    def all(self) -> list[Sync]:
        """Return the syncs of folders in the repository."""
        repository = self.repository
        objects = [*flux_objects(repository, "Kustomization", _FLUX)]
        whole = [body for body in objects if text_of(body, "spec.sourceRef.name")]
        patches = [*self._patches(), *(body.at["kind"] for body in objects if not text_of(body, "spec.sourceRef.name"))]
        syncs = [sync for body in whole for sync in self._flux(body, patches)]
        return syncs + [sync for application in applications(repository) for sync in self._argo(application)]

    def of(self, file: str, *, is_base: bool = False) -> list[Sync]:
        """Return the distinct syncs of the nearest folder from which a manifest or a kustomization is deployed."""
        file_folder = join("", folder_of(file))
        folders = [file_folder] if is_base else self.repository.folders_above(file)
        for folder in folders:
            if folder != file_folder and any(
                exists(self.repository.access, join(folder, name)) for name in KUSTOMIZATIONS
            ):
                break
            matching = (sync for sync in self.all if sync.folder == folder or ("*" in sync.folder and not is_base))
            syncs = [
                sync
                for sync in matching
                if _matches(folder, sync.folder) and (sync.is_recursive or folder == file_folder)
            ]
            filters = {sync: key for sync in syncs if (key := sync.filter_against(file, folder))}
            syncs = [sync for sync in syncs if sync not in filters] or [*starmap(Sync.filtered_by, filters.items())]
            if syncs:
                effects = [sync.effect for sync in syncs]
                return [sync for index, sync in enumerate(syncs) if effects.index(sync.effect) == index]
        return []

    def _patches(self) -> Iterator[Scalar]:
        """Yield the inline patches that change how Flux Kustomizations build their folders."""
        for file in self.repository.having(b"Kustomization", b"patch"):
            for body in self.repository.documents(file):
                values = [(path[-2:], value) for path, value in walk(body)]
                if any(path == ("target", "kind") and value.value == "Kustomization" for path, value in values):
                    yield from (value for path, value in values if path[-1] == "patch")
                else:
                    yield from (value for _, value in values if "\n" in value.value and _FLUX in value.value)

    def _flux(self, body: Table, patches: Sequence[Scalar]) -> Iterator[Sync]:
        """Yield the sync of a Flux Kustomization, once for each combination of its variable sources."""
        at, repository = body.at["kind"], self.repository
        folder = self._folder(at.with_value(text_of(body, "spec.path") or "."))
        if folder is None:
            return
        sync = Sync(at, folder, repository.words(at.source.file))
        try:
            spec = body.table("spec")
            post_build = spec.table("postBuild")
            sync.gaps = unlisted(spec, "flux", "kustomization", _BUILD) + unlisted(
                post_build, "flux", "postBuild", _BUILD
            )
            namespace = build(at, namespace=known(spec.string("targetNamespace")) or None)
            sync.body = merged(pick(spec, "patches", "images", "namePrefix", "nameSuffix"), namespace)
            inline = strings(post_build.table("substitute"))
            sources = [stores(repository, entry, at.source.file) for entry in tables(post_build, "substituteFrom")]
        except Invalid as error:
            yield replace(sync, gaps=[error.problem])
            return
        is_patched = False
        for patch in patches:
            text = _text(patch)
            is_patched |= "postBuild" in text
            if patch.source.file != at.source.file and re.search(
                r"\b(?:targetNamespace|nameSuffix|namePrefix)\b", text
            ):
                sync.gaps.append(patch.problem(phrase("sync-patched"), save_output(_BUILD)))
        if not post_build and not is_patched:
            yield sync
            return
        choices = [*islice(product(*(alternatives for alternatives in sources if alternatives)), MAX_ALTERNATIVES + 1)]
        if len(choices) > MAX_ALTERNATIVES:
            choices = [()]
        for choice in choices:
            # A source that was not read may override those before it, and a patch may override any.
            read = choice
            if not all(sources):
                after_last_unread = [*map(bool, sources)][::-1].index(False)
                read = choice[len(choice) - after_last_unread :]
            variables = {name: value for data in read for name, value in data.items()} | inline
            overridden = {name for name in variables if is_patched and any(name in _text(patch) for patch in patches)}
            variables = {name: value for name, value in variables.items() if name not in overridden}
            yield replace(sync, variables=variables, is_open=is_patched or len(choice) < len(sources))

    def _argo(self, application: ArgoApplication) -> Iterator[Sync]:
        source = application.source
        at = next(iter(source.at.values()), None)
        folder = self._folder(at.with_value(text_of(source, "path"))) if at and text_of(source, "path") else None
        if at is None or folder is None:
            return
        sync = Sync(at, folder, application.words, namespace=application.namespace, gaps=[*application.gaps])
        try:
            options, directory = source.table("kustomize"), source.table("directory")
            sync.gaps += unlisted(options, "argo", "kustomize", "argocd app manifests")
            sync.gaps += unlisted(directory, "argo", "directory", "argocd app manifests")
            sync.is_recursive, sync.directory = directory.string("recurse") == "true", directory
            images: list[Value] = [*map(_image, options.scalars("images"))]
            kept = pick(options, "patches", "namePrefix", "nameSuffix", "replicas")
            namespace = known(options.string("namespace")) or None
            sync.body = merged(kept, build(at, images=images or None, namespace=namespace))
        except Invalid as error:
            sync.gaps.append(error.problem)
        yield sync

    def _folder(self, path: Scalar) -> str | None:
        if path.unset:
            return re.sub(r"(?:\$\{\w+\})+", "*", join("", path.value))
        return self.repository.from_top(path)


def _text(patch: Scalar) -> str:
    """Return the text of an inline patch, or of the file whose object has this key ``kind``."""
    return patch.value if patch.value != "kind" else patch.source.text.text


def _matches(folder: str, pattern: str) -> bool:
    return folder == pattern or fnmatchcase(os.path.abspath(folder).replace(os.sep, "/"), f"*/{pattern}")


def _matches_glob(path: str, pattern: str) -> bool | None:
    """Match a path as Argo CD does: ``*`` also matches a slash, and ``{a,b}`` lists alternatives.

    Return None for a pattern with a variable, an escape or several lists.
    """
    parts = re.fullmatch(r"([^{}$\\]*+)(?:\{([^{}$\\]*)\}([^{}$\\]*))?", pattern)
    if parts is None:
        return None
    start, choices, end = parts.groups("")
    return any(fnmatchcase(path, start + choice + end) for choice in choices.split(","))


def _image(override: Scalar) -> Table:
    """Convert ``[OLD=]NEW[:TAG]`` to an entry of a kustomization's ``images``."""
    old, _, new = override.value.rpartition("=")
    name = re.sub(r"[:@][^/]*$", "", new)
    version = {"newTag" if new[len(name) :].startswith(":") else "digest": new[len(name) + 1 :] or None}
    return build(override, name=old or name, newName=name, **version)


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
        for key, generated in GENERATORS.items():
            if generated != kind or tree.problems:
                continue
            for entry in tables(tree.documents[file][0], key):
                if any(path in tree.samples for _, path in walk(entry)):
                    continue  # Nothing here could name the guess, so the object stays unknown.
                plain_entry = merged(entry)
                plain_entry.pop("behavior", None)
                generate(tree, kind, plain_entry, objects)
    return objects
