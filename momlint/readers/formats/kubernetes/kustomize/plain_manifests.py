"""Applies syncs and kustomizations to the manifests that no kustomization lists.

A *sync* is a Flux Kustomization or an Argo CD Application that deploys a folder.
"""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import replace

from momlint.base.phrasing import phrase
from momlint.readers.formats.kubernetes import KUSTOMIZATIONS
from momlint.readers.formats.kubernetes.discovery.gitops import save_output
from momlint.readers.formats.kubernetes.discovery.repository import ManifestRepository, text_of
from momlint.readers.formats.kubernetes.kustomize.evaluation import after_sync, unsupported_in
from momlint.readers.formats.kubernetes.kustomize.patching import Patcher
from momlint.readers.formats.kubernetes.kustomize.syncs import Sync, Syncs
from momlint.readers.formats.kubernetes.kustomize.tree import KustomizationTree
from momlint.readers.formats.kubernetes.kustomize.unapplied_patches import first_deciding, with_patched_stores
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.readers.formats.kubernetes.parsing.app_template import as_written
from momlint.readers.formats.kubernetes.parsing.manifests import Manifest
from momlint.readers.formats.kubernetes.parsing.relevance import is_relevant, may_link
from momlint.readers.formats.model import Project
from momlint.source.gaps import gap
from momlint.source.values import Invalid, PackagingFile, folder_of, join, walk


def synced(manifests: Sequence[Manifest], syncs: Syncs) -> list[Manifest]:
    """Return each manifest with the objects that Flux or Argo CD makes of it."""
    syncs_of = {manifest: syncs.of(manifest.file) for manifest in manifests}
    members: dict[Sync, list[Manifest]] = defaultdict(list)
    results: dict[Manifest, Manifest] = {}
    for manifest, manifest_syncs in syncs_of.items():
        if any(any(sync.effect) for sync in manifest_syncs):
            results[manifest] = replace(manifest, resources=[], relevant=set(), problems=[*manifest.problems])
            for sync in manifest_syncs:
                members[sync].append(manifest)
    for sync, own_manifests in members.items():
        try:
            _add_synced(results, own_manifests, sync, syncs.repository)
        except Invalid as error:
            for manifest in own_manifests:
                results[manifest].problems.append(error.problem)
    return [results.get(manifest, manifest) for manifest in manifests]


def _add_synced(
    results: dict[Manifest, Manifest], manifests: Sequence[Manifest], sync: Sync, repository: ManifestRepository
) -> None:
    """Add the objects and gaps of one sync to the result of each manifest that it deploys."""
    products, variables = repository.products, repository.variables
    patcher = Patcher(products, variables)
    written = [resource for manifest in manifests for resource in manifest.resources]
    built = after_sync(written, sync.body, patcher)
    unsupported = unsupported_in(sync.body)
    releases = as_written(resource for resource in built if resource.has_unapplied_patch)
    patches = (first_deciding(body, {}, [*written, *built, *releases], products) for body in patcher.unapplied)
    field = unsupported or next(filter(None, patches), None)
    by_file: dict[str, list[KubernetesObject]] = defaultdict(list)
    for resource in with_patched_stores(patcher.unapplied, {}, built, products):
        by_file[resource.file].append(resource)
    sources = [PackagingFile(file, text, folder_of(file)) for file, text in sync.texts.items()]
    for manifest in manifests:
        result = results[manifest]
        result.suppliers = [*result.suppliers, *sources]
        for resource in by_file[manifest.file]:
            finished = sync.finish(resource, variables)
            result.resources.append(finished)
            if is_relevant(resource, products):
                result.relevant.add(finished)
                result.has_links = result.has_links or may_link(resource, products)
        if result.has_links:
            result.problems += sync.gaps
            if field:
                message = phrase("deployment-key", key=field.value)
                result.problems.append(field.problem(message, save_output("kustomize build")))
        if sync.gaps or unsupported:
            results[manifest] = result.with_unknown_stores(products)


def mark_omitted(projects: Iterable[Project], overlays: Sequence[Project], syncs: Syncs) -> None:
    """Exclude each project from the overlays that omit it.

    An overlay omits a project if its kustomization is beside or above the project's files and does not list them.
    """
    if not overlays:
        return
    repository = syncs.repository
    for project in projects:
        folders = repository.folders_above(project.file)
        paths = {join(folder, name) for folder in folders for name in KUSTOMIZATIONS}
        omitting = [overlay for overlay in overlays if not paths.isdisjoint(overlay.covers)]
        if not omitting or is_applied(project.file, syncs):
            continue
        project.omitted_from = frozenset(overlay.file for overlay in omitting)
        if not project.has_links:
            continue
        # Unlike a file beside the kustomization, a folder below it may well be applied on its own.
        names = {name for service in project.broker_services for names in service.networks.values() for name in names}
        for overlay in omitting:
            beside = any(folder_of(file) == folders[0] for file in paths & overlay.covers)
            words = (word for text in overlay.texts.values() for word in re.findall(r"[\w.-]+", text.text))
            if overlay.has_links and not beside and not names.isdisjoint(words):
                text = overlay.texts[project.file] = project.texts[project.file]
                help_ = "list it in `resources` if it is deployed, or else exclude it"
                overlay.problems.append(gap(text.span(0, 0), phrase("manifest-omitted"), help_, file=project.file))


def is_unlisted_patch(manifest: Manifest, trees: Sequence[KustomizationTree], syncs: Syncs) -> bool:
    """Return whether a manifest has only parts of the objects of a kustomization beside or above it."""
    repository = syncs.repository
    if not (trees and manifest.relevant):
        return False
    folders = repository.folders_above(manifest.file)
    names = [resource.name.value.encode(errors="replace") for resource in manifest.resources]
    above = (tree for tree in trees if join("", folder_of(tree.file)) in folders)
    files = {file for tree in above for file, data in tree.files.items() if any(map(data.__contains__, names))}
    whole: dict[tuple[str, str], set[tuple[str, ...]]] = defaultdict(set)
    for body in (body for file in files for body in repository.documents(file)):
        whole[text_of(body, "kind"), text_of(body, "metadata.name")].update(path for path, _ in walk(body.get("spec")))

    def is_part(resource: KubernetesObject) -> bool:
        """Return whether an object lacks at least half of the fields that its listed namesake has."""
        fields = whole[resource.kind, resource.name.value]
        repeated = fields.intersection(path for path, _ in walk(resource.body.get("spec")))
        return bool(fields) and 2 * len(repeated) <= len(fields)

    return all(map(is_part, manifest.resources)) and not is_applied(manifest.file, syncs)


def is_omitted(file: str, syncs: Syncs) -> bool:
    """Return whether nothing applies a manifest that the kustomization beside it does not list."""
    return any(os.path.isfile(join(folder_of(file), name)) for name in KUSTOMIZATIONS) and not is_applied(file, syncs)


def is_applied(file: str, syncs: Syncs) -> bool:
    """Return whether a sync, or a command in a script, deploys a manifest without a kustomization."""
    repository = syncs.repository
    has_kustomization = any(join(folder_of(file), name) in repository.files for name in KUSTOMIZATIONS)
    if not has_kustomization and syncs.of(file):
        return True
    names = (os.path.basename(file), os.path.basename(os.path.abspath(folder_of(file))), ".")
    path = b"|".join(re.escape(os.fsencode(name)) for name in names)
    command = re.compile(
        rb"""(?:apply|create)\b.*(?:-f|--filename)[ =]+["']?(?:\S*/)?(?:%s|\S*[$*]\S*)/?["']?(?!\S)""" % path
    )
    callers = (*repository.containing("kubectl"), *repository.containing("oc "))
    return any(command.search(repository.files[caller]) for caller in callers)
