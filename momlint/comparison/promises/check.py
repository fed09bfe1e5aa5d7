"""Reports the weaker promises of the topology files that a change touches, for ``check --base`` (MOM857)."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from functools import partial
from itertools import chain

from momlint.base.old_files import old_name
from momlint.comparison.promises.records import Weakening
from momlint.comparison.promises.weakening import weaker_promises
from momlint.comparison.revisions.base_copy import BaseCopy
from momlint.findings import Problem
from momlint.lint.options import Options
from momlint.lint.results import FileResult, add_problem
from momlint.model.topology import LoadedTopology
from momlint.readers.inputs.model import Unit, Workspace, file_count
from momlint.readers.inputs.opened import without_included
from momlint.readers.inputs.opening import open_unit
from momlint.readers.inputs.units import units_of

_HELP = "restore it, unless the change means to promise less"


def find_weaker_promises(
    base: BaseCopy,
    old_units: Sequence[Unit],
    new_units: Sequence[Unit],
    ungrouped: Mapping[str, Sequence[Unit]],
    options: Options,
) -> FileResult:
    """Return a note for each promise of the base that the work tree weakens.

    `ungrouped` holds the edited deployments that neither list has, such as those of Terraform, by their topology file.
    """
    kinds = {file: base.kinds[file] for file in ungrouped if file in base.kinds}
    with base.entered():
        olds = _topologies([*old_units, *units_of([*kinds], base.workspace, kinds)], base.workspace)
    news = _topologies([*new_units, *chain(*ungrouped.values())], options.workspace())
    in_new_files = [loaded for file in news if file not in olds for loaded in news[file]]
    weakenings: list[Weakening] = []
    for file, topologies in olds.items():
        candidates = news.get(file, in_new_files)
        if file in news and not (candidates and all(loaded.topology for loaded in candidates)):
            continue  # The check reports the unreadable file.
        for old in topologies:
            if old.topology is None:
                continue
            if file in news and len(topologies) == len(candidates) == 1:
                weakenings += weaker_promises(old, candidates)
            else:
                weakenings += weaker_promises(old, _successors(old, candidates) or _successors(old, in_new_files))
    result = FileResult()
    for kind, message, (file, span, is_old) in dict.fromkeys(weakenings):
        problem = Problem("MOM857", span, message, _HELP, data={"promise": kind})
        add_problem(result, problem, old_name(file) if is_old else file, options)
    return result


def _topologies(units: Sequence[Unit], workspace: Workspace) -> dict[str, list[LoadedTopology]]:
    """Open the units that have a topology file, and return their topologies by that file."""
    written = [unit for unit in units if isinstance(unit, str) or (unit.described_by and not unit.is_supplement)]
    all_opened = [workspace.in_time(partial(open_unit, unit, workspace), file_count(unit)) for unit in written]
    by_file: dict[str, list[LoadedTopology]] = {}
    for opened in without_included(all_opened):
        description = opened.deployment.described_by if opened.deployment else None
        file = description.file if description else opened.source.file
        # The document that describes a deployment has no topology of its own.
        parts = [loaded for loaded in opened.topologies if loaded.topology or not description]
        by_file.setdefault(os.path.normpath(file), []).extend(parts)
    return by_file


def _successors(old: LoadedTopology, candidates: Sequence[LoadedTopology]) -> list[LoadedTopology]:
    """Return the topologies that have some of the old brokers. Prefer those with the same name."""
    assert old.topology is not None
    brokers = {broker.id for broker in old.topology.brokers}
    sharing, namesakes = [], []
    for new in candidates:
        if new.topology is not None and any(broker.id in brokers for broker in new.topology.brokers):
            sharing.append(new)
            if new.topology.name == old.topology.name:
                namesakes.append(new)
    return namesakes or sharing
