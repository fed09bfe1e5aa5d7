"""Lets a design describe each folder that was written from it, as ``deployment`` and ``design: true`` would."""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Sequence
from functools import partial

from momlint.base.read_cache import real_path
from momlint.model.topology.load import Loader
from momlint.model.units import Deployment, DocumentRef
from momlint.model.written_files import COMPOSE_FILE, STRIMZI, WrittenFolder
from momlint.readers.inputs.lookup import written_to
from momlint.readers.inputs.topology_files.description import outlines_of
from momlint.readers.inputs.topology_files.facts import is_design
from momlint.source.workspace import Workspace, attempt


def with_written_folders(
    topologies: Sequence[str], described: Sequence[Deployment], folders: Sequence[WrittenFolder], workspace: Workspace
) -> tuple[list[str], list[Deployment]]:
    """Return the topology files that are still checked alone, and the described deployments with those of `folders`.

    A file is not checked alone if the comparisons with its folders cover all its documents.
    """
    deployments = [*described]
    covered: dict[str, set[int]] = defaultdict(set)
    for written in (written for written in folders if written.design):
        documents = attempt(partial(outlines_of, written.design, workspace)) or []
        if (number := _number_of(written, documents)) is None:
            continue
        document = DocumentRef(written.design, number)
        named = [other for other in deployments if other.described_by == document and _starts(other, written)]
        if named and is_design(documents[number].checked):
            deployments[deployments.index(named[0])] = _marked(named[0], written)
            continue
        has_overlays = written.listed.target == STRIMZI
        found = attempt(partial(written_to, document, written.folder, workspace, has_overlays=has_overlays)) or []
        if started := [_marked(deployment, written) for deployment in found if _starts(deployment, written)]:
            deployments += started
            if not documents[number].is_manifest():
                covered[written.design].add(number)
    replaced = {file for file, numbers in covered.items() if len(numbers) == len(outlines_of(file, workspace))}
    return [file for file in topologies if file not in replaced], deployments


def _number_of(written: WrittenFolder, documents: Sequence[Loader]) -> int | None:
    """Return the number of the document that a list names, or else that of the only design in its file."""
    models = {number: model for number, loader in enumerate(documents) if (model := loader.checked[0].model)}
    named = [number for number, model in models.items() if model.name == written.listed.topology]
    designs = [number for number, model in models.items() if model.routing and model.routing.product]
    for candidates in (named, designs, [*models]):
        if len(candidates) == 1:
            return candidates[0]
    return None


def _starts(deployment: Deployment, written: WrittenFolder) -> bool:
    """Return whether a deployment is that of a folder's Compose file, or of its kustomizations."""
    if written.listed.target == STRIMZI:
        return any(real_path(file).startswith(real_path(written.folder) + os.sep) for file in deployment.main_files)
    compose_file = real_path(os.path.join(written.folder, COMPOSE_FILE))
    return compose_file in map(real_path, deployment.main_files)


def _marked(deployment: Deployment, written: WrittenFolder) -> Deployment:
    return deployment._replace(files=(*deployment.files, written.list_file), written_folder=written.folder)
