"""Words the line of ``changes.discard`` that accepts a loss, and finds a topology file in which that line counts."""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Sequence
from itertools import chain, count

from momlint.deployments.changes.effects.mentions import DiscardList, Mention
from momlint.deployments.changes.effects.records import Change
from momlint.source.quoting import yaml_list, yaml_name
from momlint.source.values import folder_of, join
from momlint.source.workspace import Workspace


class DiscardAdvice:
    """Advises on the `losses` of a run. `lists` has the topology files near them, and `old` the entries of the base."""

    def __init__(
        self, losses: Sequence[Change], lists: Sequence[DiscardList], old: Sequence[Mention], workspace: Workspace
    ) -> None:
        self._lists, self._workspace = lists, workspace
        self._old = {(entry.name, entry.at.file) for entry in old}
        self._by_name: dict[str, list[Change]] = defaultdict(list)
        for change in losses:
            self._by_name[change.old.shown_name].append(change)

    def of(self, change: Change) -> str:
        """Return the instruction that accepts one loss."""
        name, source = change.old.shown_name, _source_of(change)
        # The line should not accept the loss of a store with the same name in another folder.
        others = [other for other in self._by_name[name] if _folder_of(other) != _folder_of(change)]
        line = f"changes: {{discard: {yaml_list([name])}}}"
        for discards in self._lists:
            file, entry = discards.file, discards.entry_for(name)
            if (name, file) not in self._old and entry.is_about(change) and not any(map(entry.is_about, others)):
                if discards.has_key:
                    return f"to accept the loss, add `{yaml_name(name)}` to `changes.discard` in `{file}`"
                return f"to accept the loss, add `{line}` to `{file}`"
        # In the searched folder, a deploying tool is the least likely to take the file for a manifest.
        searched = self._workspace.searched_folder(os.path.join(source, os.curdir))
        file = _free_name(_folder_of(change) if searched is None or others else searched)
        advice = f"to accept the loss, create `{file}` with the lines `momlint: 1` and `{line}`"
        return advice if searched is not None else f"{advice}, and check that file too"


def _folder_of(change: Change) -> str:
    """Return the folder of a change's deployment, or the nearest one above it that still exists."""
    folder = _source_of(change)
    while folder and not os.path.isdir(folder):
        folder = folder_of(folder)
    return folder


def _source_of(change: Change) -> str:
    managed = change.new or change.old
    return managed.deployed_by or managed.at.file


def _free_name(folder: str) -> str:
    """Return the path of a new file that a search takes for a topology file."""
    names = chain(["topology.yaml", "changes.mom.yaml"], (f"changes-{number}.mom.yaml" for number in count(2)))
    paths = (join(folder, name) for name in names)
    return next(path for path in paths if not os.path.lexists(path))
