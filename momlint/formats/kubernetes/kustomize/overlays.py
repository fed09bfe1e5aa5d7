"""Builds a project for each kustomization that is not a base of another one."""

from __future__ import annotations

import os
import re
from collections.abc import Mapping, Sequence

from momlint.base.access import Access
from momlint.base.phrasing import phrase
from momlint.formats.filesystem import ContainerFiles, open_source
from momlint.formats.known_products import Products
from momlint.formats.kubernetes.assembly import assemble
from momlint.formats.kubernetes.kustomize.direct import Build, first_unsupported
from momlint.formats.kubernetes.kustomize.tree import Tree
from momlint.formats.kubernetes.manifests import read_manifest
from momlint.formats.kubernetes.relevance import mentions_broker
from momlint.formats.kubernetes.rendering.output import add_rendered
from momlint.formats.kubernetes.rendering.programs import RenderError, run
from momlint.formats.kubernetes.screening import may_concern_broker
from momlint.formats.model import Project
from momlint.source.decoding import decode
from momlint.source.generated import TextBuilder
from momlint.source.values import Invalid, Scalar, Table, folder_of, join


def read_overlays(
    files: Sequence[str], access: Access, variables: Mapping[str, str], products: Products, *, render: bool
) -> tuple[list[Project], set[str]]:
    """Return the overlays that concern brokers, and the files that belong to any of the kustomizations."""
    owned: set[str] = set()
    projects, invalid = [], []
    # An overlay has more files than its bases, so it comes first.
    for tree in sorted((Tree(file, access, products) for file in files), key=lambda one: (-len(one.files), one.file)):
        if tree.file not in owned and any(_concerns_broker(file, tree) for file in tree.files):
            projects.append(_project(tree, variables, render))
        elif tree.file not in owned and tree.problems:
            invalid.append(tree)
        owned.update(tree.files)
    folders = {join("", folder_of(file)) for one in projects for file in one.covers.intersection(files)}
    projects += [_project(tree, variables, render) for tree in invalid if folders & _unloaded_paths(tree)]
    return projects, owned


def _unloaded_paths(tree: Tree) -> set[str]:
    """Return the words of a malformed kustomization as paths, because any of them may name a base."""
    text = re.sub(r"#.*", "", decode(tree.files[tree.file])[0].text)
    words = set(re.findall(r"[\w./-]+", text)) - {path.value for path in tree.targets}
    return {join(folder_of(tree.file), word) for word in words}


def _concerns_broker(file: str, tree: Tree) -> bool:
    data = tree.files[file]
    if tree.products.kind_of(file, data):
        return True
    if not may_concern_broker(data, tree.products):
        return False
    source = open_source(file, tree.access)
    if file in tree.documents or b"apiVersion" not in data:
        return mentions_broker(source.text.text, tree.products)
    manifest = read_manifest(source, {}, tree.products)
    return manifest.is_broken or bool(manifest.relevant)


def _project(tree: Tree, variables: Mapping[str, str], render: bool) -> Project:
    texts = {file: decode(data)[0] for file, data in tree.files.items()}
    project = Project(tree.file, texts=texts, covers=set(texts))
    configs = [file for file, data in tree.files.items() if tree.products.kind_of(file, data)]
    field = first_unsupported(tree)
    try:
        if tree.problems or (field and render and tree.missing):
            project.problems += tree.problems or tree.missing.values()
        elif field is None:
            build = Build(tree, variables)
            project.problems += build.problems
            assemble(project, build.manifests, build.resources, tree.access, variables, tree.products)
        elif render:
            _render(project, tree, field, variables)
            return project
        else:
            message = phrase("overlay-not-rendered", field=field.value)
            project.problems.append(field.problem(message, "pass `--render` to run `kustomize build`"))
    except Invalid as error:
        project.problems.append(error.problem)
    # A config file that a broker mounts unchanged is not packaging, so `fix` may edit it.
    for file in _mounted(project).intersection(configs):
        del project.texts[file]
    return project


def _mounted(project: Project) -> set[str]:
    systems = (one.files for one in project.services if isinstance(one.files, ContainerFiles))
    return {mount.name for files in systems for mount in files.mounts}


def _render(project: Project, tree: Tree, at: Scalar, variables: Mapping[str, str]) -> None:
    # Kustomize gets the parsed kustomizations, so that it cannot find a path in them that momlint has not checked.
    files = tree.files | {file: _as_json(documents, at) for file, documents in tree.documents.items()}
    folder = os.path.join(os.curdir, os.path.dirname(tree.relative(tree.file)))
    try:
        output = run(["kustomize", "build", folder], {tree.relative(file): data for file, data in files.items()})
    except RenderError as error:
        project.problems.append(at.problem(phrase("overlay-failed", why=error), error.help))
    else:
        add_rendered(project, output, {}, tree.access, variables, tree.products)


def _as_json(documents: Sequence[Table], at: Scalar) -> bytes:
    builder = TextBuilder(at)
    for document in documents:
        builder.add("---\n")
        builder.add_json(document)
        builder.add("\n")
    return builder.build("")[0].data
