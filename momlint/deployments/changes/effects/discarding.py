"""Finds who still names a store, and words the line of ``changes.discard`` that accepts its loss.

Topology files and clients name stores, and this module decides which objects those names refer to. `DiscardAdvice` also
finds a topology file in which the new line counts.
"""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from itertools import chain, count
from typing import NamedTuple

from momlint.base.drives import is_within
from momlint.base.phrasing import phrase
from momlint.checking.reading import open_unit
from momlint.deployments.changes.effects.records import Change, RevisionSpan
from momlint.findings import Place, Span
from momlint.findings.locations import FILE_START
from momlint.model.opened import Opened, real_location
from momlint.model.topology.load import LoadedTopology
from momlint.model.topology.model import TopologyFile
from momlint.model.topology.places import discard_place, requirement_place
from momlint.model.units import Deployment, Unit
from momlint.readers.inputs.topology_files.description import outlines_of
from momlint.source.decoding import Text
from momlint.source.quoting import yaml_list, yaml_name
from momlint.source.revisions.hunks import line_blocks
from momlint.source.values import folder_of, join
from momlint.source.workspace import Workspace, attempt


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


class Mention(NamedTuple):
    """The name of a store in the deployment that has these `files`, or else in any deployment at or below `path`."""

    name: str
    at: RevisionSpan
    files: frozenset[str] = frozenset()
    path: str = os.curdir
    #: Who uses the store.
    user: str = ""
    #: Where that client names its broker.
    address_at: RevisionSpan | None = None

    def is_about(self, change: Change) -> bool:
        """Return whether it names the object of a change."""
        if self.name != change.old.shown_name:
            return False
        sources = {managed.deployed_by or managed.at.file for managed in (change.old, change.new) if managed}
        if self.at.file in sources:  # A design lists one of its own stores.
            return True
        if not self.files:
            # A path to one file, such as ``main.tf``, stands for the deployment in its folder.
            top = _folder(self.path) if os.path.isfile(self.path) else self.path
            return any(is_within(source, top) for source in sources)
        # Only its folder relates a deleted file to a deployment.
        sources |= {_folder(source) for source in sources if not os.path.exists(source)}
        return not sources.isdisjoint((*self.files, *map(_folder, self.files)))


class DiscardList(NamedTuple):
    """The ``changes.discard`` of a topology file, which may be empty. `files` and `path` are as in `Mention`."""

    file: str
    entries: Sequence[Mention]
    files: frozenset[str]
    path: str
    has_key: bool

    def entry_for(self, name: str) -> Mention:
        """Return the entry that the file would have if it listed a name."""
        return Mention(name, RevisionSpan(self.file, FILE_START), self.files, self.path)


def discard_lists(files: Iterable[str], workspace: Workspace, units: Sequence[Unit] = ()) -> list[DiscardList]:
    """Return the list of each topology in some files. `units` resolve the deployments that they name."""
    deployments = [unit for unit in units if isinstance(unit, Deployment)]
    lists = []
    for file in files:
        for number, loader in enumerate(attempt(partial(outlines_of, file, workspace)) or ()):
            loaded = loader.loaded
            described = (unit for unit in deployments if unit.described_by and unit.described_by[:2] == (file, number))
            path, members = os.curdir, frozenset(member for unit in described for member in unit.files)
            entries, has_key = [], False
            for document, model in _models(loaded):
                has_key = has_key or (document == 0 and model.changes is not None)
                if isinstance(model.deployment, str):
                    path = join(folder_of(file), model.deployment)
                elif model.deployment is not None:
                    path = join(folder_of(file), model.deployment.path)
                elif document == 0 and not model.brokers:
                    path = _folder(file)
                for index, name in enumerate((model.changes and model.changes.discard) or ()):
                    at = _locate(loaded, discard_place(document, index))
                    entries.append(Mention(name, at, members, path))
            lists.append(DiscardList(file, entries, members, path, has_key))
    return lists


def added_entries(old: Sequence[Mention], new: Sequence[Mention]) -> list[Mention]:
    """Return the `new` entries that the base lacks. An entry that moves to another file is not new."""
    before, after = ({(entry.name, entry.at.file) for entry in entries} for entries in (old, new))
    moved = {name for name, _ in before - after}
    return [entry for entry in new if (entry.name, entry.at.file) not in before and entry.name not in moved]


def uses_of(units: Sequence[Unit], workspace: Workspace) -> list[Mention]:
    """Return the topics and queues that the requirements and clients of the deployments name."""
    uses = []
    for unit in units:
        has_users = isinstance(unit, Deployment) and (unit.described_by or unit.clients)
        if has_users and (opened := attempt(partial(open_unit, unit, workspace))) and opened.deployment:
            files = frozenset(opened.deployment.files)
            uses += [use._replace(files=files) for use in (*_requirement_uses(opened), *_client_uses(opened))]
    return uses


def surviving(
    use: Mention, old_text: Callable[[str], Text | None], new_text: Callable[[str], Text | None]
) -> Mention | None:
    """Return a use of the base at its new place, or None if its line or its broker's address has changed."""
    address = use.address_at
    if address and not _unedited(address, old_text(address.file), new_text(address.file)):
        return None
    at = _unedited(use.at, old_text(use.at.file), new_text(use.at.file))
    return use._replace(at=at) if at else None


def _unedited(at: RevisionSpan, old: Text | None, new: Text | None) -> RevisionSpan | None:
    """Return the place of an old location in the `new` text, or None if its line has changed."""
    if old is None or new is None:
        return None
    start, end = at.span
    for block in line_blocks(old.lines, new.lines):
        if block.is_equal and start.line in block.old:
            shift = block.new.start - block.old.start
            return RevisionSpan(
                at.file, Span(start._replace(line=start.line + shift), end._replace(line=end.line + shift))
            )
    return None


def _requirement_uses(opened: Opened) -> Iterator[Mention]:
    if (loaded := opened.description) is not None:
        for document, model in _models(loaded):
            for name, section, key in _required(model):
                at = _locate(loaded, requirement_place(document, section, key))
                yield Mention(name, at, user=phrase("change-user-requirement"))


def _client_uses(opened: Opened) -> Iterator[Mention]:
    for lowered in opened.joined.values():
        for application in lowered.network.attached.applications:
            user = phrase("change-user-client", name=application.name)
            file_of = application.owner.file_of
            for session in application.sessions:
                address_at = RevisionSpan(*real_location(opened, file_of(session.at), session.at.span))
                for use in session.uses:
                    if use.name and use.kind in ("topic", "queue"):
                        at = RevisionSpan(*real_location(opened, file_of(use.at), use.at.span))
                        yield Mention(use.name, at, user=user, address_at=address_at)


def _required(model: TopologyFile) -> Iterator[tuple[str, str, str]]:
    """Yield each name that a requirement needs, with the section and key of its entry. ``never`` needs no store."""
    for key in model.queues or ():
        yield key, "queues", key
    for key, entry in (model.topics or {}).items():
        if entry is None or ((entry.never or entry.never_others) and not entry.subscribers):
            continue
        yield entry.topic or key, "topics", key
        for subscriber in entry.subscribers or ():
            # A cloud queue is a broker of its own.
            name = subscriber if isinstance(subscriber, str) else subscriber.queue
            if name:
                yield name, "topics", key


def _models(loaded: LoadedTopology) -> list[tuple[int, TopologyFile]]:
    return [(document, checked.model) for document, checked in enumerate(loaded.checked) if checked.model]


def _locate(loaded: LoadedTopology, place: Place) -> RevisionSpan:
    file, span, _ = loaded.locate(place)
    return RevisionSpan(file, span)


def _folder(file: str) -> str:
    return join("", folder_of(file))
