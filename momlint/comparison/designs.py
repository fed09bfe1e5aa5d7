"""Opens both revisions of each edited design, without its deployment, for the comparison of their plans."""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from functools import partial

from momlint.base.phrasing import reason_of
from momlint.checking.base_revision import BaseCopy, names_in
from momlint.checking.options import Options
from momlint.checking.reading import contents_alone, open_unit
from momlint.comparison.proofs.check import topology_file_of
from momlint.comparison.versions import OpenedFiles
from momlint.findings import Problem, Severity
from momlint.findings.catalogue import rule_name
from momlint.findings.meaning import FindingRole
from momlint.model.facts.forwarding import PLANNED_PRODUCTS
from momlint.model.opened import Opened, without_included
from momlint.model.topology.load import LoadedTopology, read_without_tables
from momlint.model.units import Unit
from momlint.source.decoding import as_utf8
from momlint.source.reader import read_any
from momlint.source.revisions.git import relative_name
from momlint.source.revisions.hunks import ChangedTexts
from momlint.source.workspace import Workspace, attempt


def edited_designs(
    units: Sequence[Unit],
    base: BaseCopy,
    texts: ChangedTexts,
    known: tuple[OpenedFiles, OpenedFiles],
    options: Options,
) -> Iterator[tuple[list[LoadedTopology], list[LoadedTopology]]]:
    """Yield the old and the new designs of each file. `known` has the files that are open in either revision."""
    workspace, (olds, news) = options.workspace(), known
    edited: dict[int, tuple[str, Opened]] = {}
    for file in dict.fromkeys(filter(None, map(topology_file_of, units))):
        former = texts.former_name(relative_name(file))
        if former is None or texts.edited.paths.isdisjoint(names_in(file, workspace)):
            continue
        if (opened := news.known(file) or attempt(partial(_open_design, file, workspace))) is not None:
            edited[id(opened)] = former, opened
    for new in without_included([opened for _, opened in edited.values()]):
        designs = _designs_in(new)
        files = {relative_name(source.file) for loaded in designs for source in loaded.sources}
        if texts.edited.paths.isdisjoint(files):
            continue  # It is no design, or only its deployment is edited.
        former, _ = edited[id(new)]
        with base.entered():
            old = olds.known(former) or attempt(partial(_open_design, former, base.workspace))
        if old is not None:
            yield _designs_in(old), designs


def _open_design(file: str, workspace: Workspace) -> Opened | None:
    """Open a file without its deployment, unless it names no product that has a plan."""
    access = workspace.topology_access(file)
    data = access.read(file)
    if not any(key in as_utf8(data) for key in (b"product", b"include")):
        return None
    loaders = read_without_tables(read_any(data, file), access)
    models = (checked.model for loader in loaders for checked in loader.checked)
    if not any(model and model.routing and model.routing.product in PLANNED_PRODUCTS for model in models):
        return None
    alone = {os.path.realpath(name): content for name, content in contents_alone(file, access).items()}
    return open_unit(file, workspace._replace(contents={**workspace.contents, **alone}))


def _designs_in(opened: Opened) -> list[LoadedTopology]:
    """Return the designs that are read in full. One with a mistake has an error of its own, and no plan."""
    designs = []
    for loaded in opened.topologies:
        topology = loaded.topology
        if topology is None or topology.product not in PLANNED_PRODUCTS or topology.incomplete:
            continue
        if topology.brokers and not any(map(_is_unread, loaded.problems)):
            designs.append(loaded)
    return designs


def _is_unread(problem: Problem) -> bool:
    rule = rule_name(problem.code).load()
    is_error = (problem.severity or rule.severity) is Severity.ERROR
    return is_error and rule.meaning(reason_of(problem.message)).role is FindingRole.UNREAD
