"""Defines what a target of ``render`` supplies, and the steps that all targets take in the same way.

A `Target` prints a design as a `Printout`. `rendering_in` compares that with the folder and with its earlier plan, and
writes nothing. If the files pass their check, the target writes the `Rendering`, and gives an `Account` of it.
"""

from __future__ import annotations

import os
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Final, Generic, NamedTuple, TypeVar

from momlint.checking.options import Options
from momlint.deployments.plans.comparison import Change, Item, Kind, changes_of, next_record
from momlint.findings.masking import mask
from momlint.findings.settings import Setting
from momlint.model.topology.named_files import digest_of_design
from momlint.model.written_files import FileList, digest
from momlint.plan.design import Design, Refusal, all_servers, host_refusals
from momlint.tools.folders.folder import Conflicts, Folder, Update

#: The first published port. It lies below the ports that Linux gives to outgoing connections.
FIRST_PORT: Final = 19000
_PORTS: Final = "ports"


class Numbers:
    """Series of numbers, each with one number for a name. `earlier` has the series of the last run.

    The number of a removed server stays reserved, because a volume may still hold its node id.
    """

    def __init__(self, earlier: Mapping[str, Mapping[str, int]] | None = None) -> None:
        self.series = {series: dict(numbers) for series, numbers in (earlier or {}).items()}
        self._highest = {series: max(numbers.values()) for series, numbers in self.series.items() if numbers}

    def port(self, name: str) -> int:
        """Return the published port of a service. Give a second port of a service another name, such as ``a/http``."""
        return self._number(_PORTS, name, FIRST_PORT)

    def node_id(self, cluster: str, server: str) -> int:
        """Return the id of a server in its cluster. The first one is 1."""
        return self._number(f"node ids of {cluster}", server, 1)

    def _number(self, series: str, name: str, first: int) -> int:
        numbers = self.series.setdefault(series, {})
        if name not in numbers:
            numbers[name] = self._highest[series] = self._highest.get(series, first - 1) + 1
        return numbers[name]


class Refused(Exception):
    """Some keys of a design cannot be written."""

    def __init__(self, refusals: Sequence[Refusal]) -> None:
        super().__init__(refusals[0].reason)
        self.refusals = refusals


@dataclass(slots=True)
class Printout(ABC):
    """The text of a design's files by relative path, and what they put on the brokers."""

    #: What the files hold, such as "12 Kafka brokers and 1 link".
    summary: str
    files: dict[str, str] = field(default_factory=dict)
    #: What outlasts a restart, and every kind of such items that the target knows.
    items: list[Item] = field(default_factory=list)
    kinds: Sequence[Kind] = ()
    #: These take the place of the verdict's settings with the same names, which know nothing of an earlier plan.
    client_settings: Sequence[Setting] = ()
    #: The refusal that is due if the check fails on a quorum, for each cluster that keeps its earlier controllers.
    quorum_refusals: dict[str, Refusal] = field(default_factory=dict)
    #: Sentences for the user, such as the links that were left out.
    notes: list[str] = field(default_factory=list)
    #: The first text of each file of the owner. A run creates a missing one, and never changes one.
    owner_files: dict[str, str] = field(default_factory=dict)

    @abstractmethod
    def settings_file_for(self, path: str) -> str:
        """Return the owner's file for the settings of a written one."""


PrintoutT = TypeVar("PrintoutT", bound=Printout)


@dataclass(frozen=True)
class Rendering(Generic[PrintoutT]):
    """A printout with the `contents` of its written files. `of_owner` has the other files that stay in its folder."""

    printout: PrintoutT
    contents: Mapping[str, bytes]
    of_owner: Mapping[str, bytes]
    update: Update
    changes: list[Change]
    new_list: FileList

    @property
    def unedited(self) -> dict[str, bytes]:
        """Return the files of the folder as if its owner had changed none."""
        return {**self.contents, **encoded(self.printout.owner_files)}

    @property
    def future(self) -> dict[str, bytes]:
        """Return the files of the folder as they will be."""
        return {**self.unedited, **self.of_owner}

    def write_to(self, folder: Folder) -> None:
        """Write the owner's missing files, and then the files that refer to them."""
        for file, text in self.printout.owner_files.items():
            folder.create(file, text.encode())
        folder.write(self.contents, self.update, self.new_list)


class Account(NamedTuple):
    """What a run tells the user about the `files` that it has written."""

    files: int
    #: The sentences before and after those about the folder.
    warnings: Sequence[str]
    sentences: Sequence[str]
    #: A last line for a shell. It may name the file of a key, which must not be masked like a key.
    command: str = ""


class Target(NamedTuple):
    """A value of ``--to``, for the designs of some `products`."""

    name: str
    products: Sequence[str]
    #: Returns the next state of a folder. Raises `Refused`, `Edited`, `TooLarge`, `UsageError` and `OSError`.
    rendering_of: Callable[[Design, Folder, Options, bool], Rendering[Any]]
    write: Callable[[Design, Folder, Rendering[Any]], Account]


class Edited(Exception):
    """The files of a printout would replace what momlint did not write."""

    def __init__(self, conflicts: Conflicts, printout: Printout) -> None:
        super().__init__(conflicts)
        self.conflicts, self.printout = conflicts, printout


def rendering_in(
    folder: Folder, design: Design, printout: PrintoutT, of_owner: Mapping[str, bytes], listed: FileList
) -> Rendering[PrintoutT]:
    """Compare a printout with a folder and with the earlier plan of `design`. Raises `Edited` and `OSError`.

    `listed` has the fields of the new list that the target chooses.
    """
    contents = encoded(printout.files)
    try:
        update = folder.update_for(contents)
    except Conflicts as conflicts:
        raise Edited(conflicts, printout) from None
    earlier = design.earlier
    changes = changes_of(earlier, printout.items, printout.kinds, design.topology) if earlier else []
    design_path = os.path.relpath(os.path.realpath(design.loaded.source.file), os.path.realpath(folder.path))
    new_list = replace(
        listed,
        design=design_path.replace(os.sep, "/"),
        topology=design.topology.name,
        design_digest=digest_of_design(design.loaded),
        plan=next_record(earlier, printout.items),
        files={file: digest(content) for file, content in contents.items()},
    )
    return Rendering(printout, contents, of_owner, update, changes, new_list)


def encoded(files: Mapping[str, str]) -> dict[str, bytes]:
    """Return the contents of some files, sorted by path."""
    return {path: files[path].encode() for path in sorted(files)}


def require_writable_names(design: Design) -> None:
    """Raise `Refused` for a name with a password, or a server without a host name."""
    if refusals := [*_secret_refusals(design)] or [*host_refusals(design)]:
        raise Refused(refusals)


def _secret_refusals(design: Design) -> Iterator[Refusal]:
    """Yield a refusal for each name with a password, such as a URL. The files could not mask it and still work."""
    topology = design.topology
    names = [(topology.name, topology.section_places.get("name", topology.place))]
    names += ((server.name, server.place.key) for server in all_servers(design))
    names += ((broker.id, broker.place.key) for broker in topology.brokers)
    for link in topology.links:
        names.append((link.shown_id, link.place))
        for entry in link.filters or ():
            names += ((text, entry.place) for text in (entry.filter, entry.strip, entry.add, entry.to) if text)
    for topic in topology.topics:
        names += ((text, topic.place.key) for text in (topic.name, topic.filter, topic.arrives_as) if text)
    secret = {name for name in {name for name, _ in names} if mask(name) != name}
    for name, place in names:
        if name in secret:
            yield Refusal(place, "this name has a password, which the files would show", "remove it from the name")
