"""Builds a project for each kustomization that is deployed: one that a sync names, or that is not a base.

A *sync* is a Flux Kustomization or an Argo CD Application that deploys a folder. momlint evaluates simple
kustomizations itself. It runs ``kustomize build`` for the others.
"""

from __future__ import annotations

import os
import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import cache, partial
from itertools import chain

from momlint.base.phrasing import phrase
from momlint.base.recording import note_failed_rendering
from momlint.readers.formats.filesystem import ContainerFiles, open_source
from momlint.readers.formats.kubernetes import KUSTOMIZATIONS
from momlint.readers.formats.kubernetes.building.installations import (
    InstalledObjects,
    application_projects,
    projects_of,
)
from momlint.readers.formats.kubernetes.discovery.repository import ManifestRepository, environment_of, text_of
from momlint.readers.formats.kubernetes.discovery.unread_workloads import documents_in, failed, unread_documents
from momlint.readers.formats.kubernetes.kustomize.evaluation import (
    KustomizeBuild,
    first_affix,
    first_unsupported,
    unsupported_in,
)
from momlint.readers.formats.kubernetes.kustomize.patch_formats import Inexact
from momlint.readers.formats.kubernetes.kustomize.syncs import Sync, Syncs
from momlint.readers.formats.kubernetes.kustomize.tree import KustomizationTree, sample_contents
from momlint.readers.formats.kubernetes.kustomize.unapplied_patches import PATCHES, first_deciding, with_patched_stores
from momlint.readers.formats.kubernetes.model.mappings import build, merged
from momlint.readers.formats.kubernetes.model.objects import tables
from momlint.readers.formats.kubernetes.parsing.app_template import as_written
from momlint.readers.formats.kubernetes.parsing.manifests import (
    may_concern_broker,
    may_describe_workload,
)
from momlint.readers.formats.kubernetes.parsing.relevance import mentions_broker, mentions_store
from momlint.readers.formats.kubernetes.rendering.output import add_rendered
from momlint.readers.formats.kubernetes.rendering.programs import Renderer, RenderError
from momlint.readers.formats.model import Project
from momlint.readers.formats.unread import leftovers
from momlint.source.decoding import decode
from momlint.source.gaps import Effect, with_effect
from momlint.source.generated_text import TextBuilder
from momlint.source.values import Invalid, Scalar, Table, folder_of, join, walk
from momlint.source.workspace import RenderSettings


def read_overlays(
    trees: Sequence[KustomizationTree], syncs: Syncs, *, render: RenderSettings | None
) -> tuple[list[Project], set[str]]:
    """Return the overlays with brokers or clients, and the files that belong to any of the kustomizations."""
    owned: set[str] = set()
    projects: list[Project] = []
    invalid = []
    applications: dict[KustomizationTree, list[Project]] = {}
    has_workload = cache(partial(may_describe_workload, products=syncs.repository.products))
    for tree in trees:
        if tree.file in owned:  # It is a base of an earlier overlay, but a sync may deploy it too.
            earlier = chain(projects, *applications.values())
            if not (any(tree.file in project.texts for project in earlier) and syncs.of(tree.file, is_base=True)):
                continue
        if any(_concerns_broker(file, tree) for file in tree.files):
            projects += _projects(tree, syncs, render)
        else:
            if tree.problems and tree.file not in owned:
                invalid.append(tree)
            if not _is_component(tree) and any(map(has_workload, tree.files.values())):
                installations = _installations(tree, syncs, render, has_links=False, has_brokers=False)
                applications[tree] = [*application_projects(tree.file, installations, syncs.repository)]
        owned.update(tree.files)
    # A malformed kustomization is reported only if it may be an overlay of one that concerns brokers.
    files = {tree.file for tree in trees}
    folders = [(join("", folder_of(file)), project) for project in projects for file in project.covers & files]
    for tree in invalid:
        paths = _unloaded_paths(tree)
        if bases := [project for folder, project in folders if folder in paths]:
            projects += _projects(tree, syncs, render, has_links=any(base.has_links for base in bases))
            applications.pop(tree, None)
    projects += chain.from_iterable(applications.values())
    others = {file for project in projects for file in project.covers} - owned
    return projects, owned | {file for file in others if _is_one_application(file, syncs)}


def _is_component(tree: KustomizationTree) -> bool:
    return any(text_of(body, "kind") == "Component" for body in tree.documents.get(tree.file, ()))


def _is_one_application(file: str, syncs: Syncs) -> bool:
    """Return whether a file has only an Argo CD Application for one folder, which leaves nothing for other readers."""
    documents = syncs.repository.documents(file) if file in syncs.repository.files else []
    return len(documents) == 1 and bool(text_of(documents[0], "spec.source.path"))


def _unloaded_paths(tree: KustomizationTree) -> set[str]:
    """Return the words of a malformed kustomization as paths, because any of them may name a base."""
    text = re.sub(r"#.*", "", decode(tree.files[tree.file])[0].text)
    words = set(re.findall(r"[\w./-]+", text)) - {path.value for path in tree.targets}
    return {join(folder_of(tree.file), word) for word in words}


def _concerns_broker(file: str, tree: KustomizationTree, *, counts_stores: bool = True) -> bool:
    """Return whether a file of a kustomization configures or mentions a broker.

    If `counts_stores` is false, the products that have no links do not count.
    """
    data = tree.files[file]
    if counts_stores and file in tree.chart_files:
        return True
    if kind := tree.products.kind_of(file, data):
        return counts_stores or kind not in tree.products.stores.kinds
    if not may_concern_broker(data, tree.products):
        return False
    if file in tree.documents or b"apiVersion" not in data:
        text = open_source(file, tree.access).text.text
        return mentions_broker(text, tree.products) or (counts_stores and mentions_store(text, tree.products))
    manifest = tree.manifest(file)
    has_stores = bool(manifest.relevant) or any(workload.distribution for workload in manifest.unread)
    return manifest.is_broken or manifest.has_links or (counts_stores and has_stores)


def _projects(
    tree: KustomizationTree, syncs: Syncs, render: RenderSettings | None, *, has_links: bool = False
) -> list[Project]:
    """Return the variants of an overlay. `has_links` states that a base which could not be loaded may have links."""
    configs = [file for file, data in tree.files.items() if tree.products.kind_of(file, data)]
    has_links = has_links or any(_concerns_broker(file, tree, counts_stores=False) for file in tree.files)
    installations = _installations(tree, syncs, render, has_links=has_links, has_brokers=True)
    projects = projects_of(tree.file, installations, syncs.repository)
    for project in projects:
        project.scope = _variable_scope(project, tree, syncs.repository)
        if not has_links:
            project.rule_out_links()
        # A config file that a broker mounts unchanged is not packaging, so `fix` may edit it.
        for file in _mounted(project).intersection(configs):
            del project.texts[file]
    return projects


def _installations(
    tree: KustomizationTree, syncs: Syncs, render: RenderSettings | None, *, has_links: bool, has_brokers: bool
) -> list[InstalledObjects]:
    """Return an installation for each sync of an overlay. One that could not be built names its workloads."""
    deployments = syncs.of(tree.file) or [Sync(open_source(tree.file, tree.access).whole(), "", frozenset())]
    renderer = Renderer("kustomize", render) if render and not (tree.skipped or tree.chart_files) else None
    installations = []
    for number, sync in enumerate(deployments):
        installation = _installation(
            tree,
            sync,
            number,
            syncs.repository.variables,
            renderer=renderer,
            has_brokers=has_brokers,
        )
        if installation.problems and not installation.resources:
            documents = [document for file in tree.files for document in documents_in(syncs.repository.source(file))]
            cause = failed(installation.problems[-1], has_gap=has_links)
            installation.unread += unread_documents(documents, cause, tree.products)
        installations.append(installation)
    return installations


def _installation(
    tree: KustomizationTree,
    sync: Sync,
    number: int,
    variables: Mapping[str, str],
    *,
    renderer: Renderer | None,
    has_brokers: bool,
) -> InstalledObjects:
    """Return the objects that one sync of a kustomization deploys, and the problems of building them.

    A field that momlint cannot apply needs ``kustomize build``, which runs only with a `renderer`. `number` is the
    position of the sync among those of the kustomization.
    """
    texts = {file: decode(data)[0] for file, data in tree.files.items()}
    environment = environment_of(sync.words) if has_brokers else frozenset()
    result = InstalledObjects(sync.at.source.file, sync.words, environment, texts=sync.texts | texts)
    result.covers.update(tree.files)
    result.guesses += dict.fromkeys(tree.guesses)
    result.problems += [*tree.skipped, *tree.problems, *sync.gaps]
    if tree.problems:
        return result
    try:
        # `field` is the first field that only Kustomize itself can apply.
        field = first_unsupported(tree) or unsupported_in(sync.body)
        if field is None:
            field = _add_built(result, tree, sync, variables, can_render=renderer is not None and not tree.missing)
        if _links_only_in_patches(sync, tree):
            result.covers.add(sync.at.source.file)
        if field and renderer and tree.missing:
            result.problems += tree.missing.values()
        elif field and renderer:
            add_rendered(
                installation=result,
                file=tree.file,
                number=number,
                output=_rendered(tree, sync, field, renderer),
                templates={},
                variables=variables,
                products=tree.products,
            )
            result.rendered.update(tree.files)
        elif field and not tree.skipped:
            message = phrase("overlay-not-rendered", field=field.value)
            result.problems.append(field.problem(message, "pass `--render` to run `kustomize build`"))
        result.resources = [sync.finish(resource, variables) for resource in result.resources]
        if sync.gaps:
            result.resources = [replace(resource, has_unread_change=True) for resource in result.resources]
    except RenderError as error:
        if renderer and not renderer.why_missing():
            note_failed_rendering()
        failure = (field or sync.at).problem(phrase("overlay-failed", why=error), error.help)
        if error.printed and tree.omitted:  # A patch or a replacement may need one of their objects.
            failure = tree.omitted[0]
        # The objects that need no rendering are still checked. The others are marked as unknown.
        direct = _installation(tree, sync, number, variables, renderer=None, has_brokers=has_brokers)
        if direct.resources:
            direct.problems.append(with_effect(failure, Effect.CLIENTS))
            return direct
        result.problems.append(failure)
    except Invalid as error:
        result.problems.append(error.problem)
    return result


def _add_built(
    result: InstalledObjects, tree: KustomizationTree, sync: Sync, variables: Mapping[str, str], *, can_render: bool
) -> Scalar | None:
    """Add the objects of an overlay, or else return the field that needs ``kustomize``."""
    try:
        built = KustomizeBuild(tree, variables, sync.body)
    except Inexact:
        return first_affix(tree)
    files = {path: result.texts[file].text for path, file in tree.targets.items()}
    # A patch may have deleted a broker.
    resources = [*built.resources, *(resource for manifest in built.manifests for resource in manifest.resources)]
    if can_render:  # Kustomize also applies the remaining patches that reach only a store or a client.
        for body in built.unapplied:
            if field := first_deciding(body, files, resources, tree.products, counts_stores=True):
                return field
        if any(resource.has_unapplied_patch for resource in built.resources):
            return next(body.at[key] for body in built.unapplied for key in PATCHES if key in body)
    releases = as_written(resource for resource in built.resources if resource.has_unapplied_patch)
    for body in built.unapplied:
        if field := first_deciding(body, files, [*resources, *releases], tree.products):
            return field
    result.problems += [*built.problems, *(gap for gap in tree.missing.values() if gap not in built.problems)]
    result.manifests += built.manifests
    result.resources += with_patched_stores(built.unapplied, files, built.resources, tree.products)
    return None


def _links_only_in_patches(sync: Sync, tree: KustomizationTree) -> bool:
    """Return whether a sync has patches, and the rest of its file has no sign of a link."""
    source = sync.at.source
    patches = [(value.start, value.end) for path, value in walk(sync.body) if path[-1] == "patch"]
    return bool(patches) and not leftovers(source.file, source.text, patches, tree.products)


def _mounted(project: Project) -> set[str]:
    systems = (service.files for service in project.broker_services if isinstance(service.files, ContainerFiles))
    return {mount.name for files in systems for mount in files.mounts}


def _rendered(tree: KustomizationTree, sync: Sync, at: Scalar, renderer: Renderer) -> bytes:
    """Return the output of ``kustomize build``. Raise `RenderError` on failure."""
    # Kustomize gets the parsed kustomizations, so that it cannot find a path in them that momlint has not checked.
    contents = tree.files | {file: _as_json(documents, at) for file, documents in tree.documents.items()}
    contents |= sample_contents(tree)
    files = {tree.relative(file): data for file, data in contents.items()}
    folder = os.path.join(os.curdir, os.path.dirname(tree.relative(tree.file)))
    if sync.body:
        for entry in tables(sync.body, "patches"):
            if other := entry.keys() - {"patch", "target", "options"}:
                raise Invalid(entry.at[min(other)], phrase("kustomize-key", key=min(other)))
        top = merged(sync.body, build(at, resources=[at.with_value(join("../tree", folder))]))
        files = {f"tree/{path}": data for path, data in files.items()} | {
            "sync/kustomization.yaml": _as_json([top], at)
        }
        folder = "./sync"
    return renderer.run(["build", folder], files)


def _as_json(documents: Sequence[Table], at: Scalar) -> bytes:
    builder = TextBuilder(at)
    for document in documents:
        builder.add("---\n")
        builder.add_json(document)
        builder.add("\n")
    return builder.build("")[0].data


def _variable_scope(project: Project, tree: KustomizationTree, repository: ManifestRepository) -> str:
    """Return the path that limits ``--var`` to an overlay, or an empty string if every kustomization belongs to it."""
    overlay_files = {os.path.abspath(file) for file in tree.files}
    kustomizations = (file for file in repository.files if os.path.basename(file) in KUSTOMIZATIONS)
    if all(os.path.abspath(file) in overlay_files for file in kustomizations):
        return ""
    # A Flux or Argo CD object is the main file of a project that runs in a cluster of its own.
    return folder_of(project.file) if project.file == tree.file else project.file
