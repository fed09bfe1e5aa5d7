"""Runs the steps that read projects, within limits on time and memory.

A step reads one Terraform root module, one template, or one group of them. Each step has its own time limit, and may
run on another core. If all its projects can be sealed (see `momlint.readers.inputs.reading.outlines`), a later run
takes their seals from the cache. It repeats the step only if a check needs the whole projects.

A parsed Terraform root module needs hundreds of times the size of its files. The first projects stay in memory as
objects, so that a small repository is read once and never packed. `pack` compresses each later one as soon as it has
been read, to about a thirtieth of the memory. A *join* merges projects that use each other's resources (see `stacks`),
and needs them as objects.
"""

from __future__ import annotations

import gc
import io
import pickle
import zlib
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from functools import lru_cache, partial
from types import MappingProxyType
from typing import Any, NamedTuple

from momlint.base.credentials import credentials_of
from momlint.base.fingerprints import fingerprint, traced
from momlint.base.phrasing import phrase
from momlint.base.progress import counting
from momlint.base.read_cache import once_per_run
from momlint.base.spreading import spread
from momlint.base.tracing import UNREPEATABLE, Query, StepTrace, current_store
from momlint.model.network.protocols import Family
from momlint.readers.formats.model import Project
from momlint.readers.formats.stack_outputs import Dropped, summarised
from momlint.readers.formats.strings import LocatedString
from momlint.readers.inputs.reading.outlines import Seal, Whole, seal_of, stand_in, with_broker
from momlint.readers.products.registry import FAMILIES
from momlint.source.decoding import Text
from momlint.source.garbage_collector import collecting_afterwards
from momlint.source.workspace import Workspace, attempt_files

#: The total weight of the projects that stay after their first reading. One unit stands for about 100 bytes of memory.
MAX_FIRST_WEIGHT = 150_000
#: The total weight if joins need further projects. Each one that does not fit may have to be read once more.
MAX_WEIGHT = 2_000_000
#: The weight of a project without the characters of its files.
_PROJECT_WEIGHT = 3_000


class ReadingStep(NamedTuple):
    """`read` returns the projects in some `files`. `identity` covers its arguments.

    If it returns several variants, it takes the name of one, and may then omit the others.
    """

    identity: object
    read: Callable[..., list[Project]]
    files: Sequence[str]


def run_steps(steps: Sequence[ReadingStep], workspace: Workspace) -> list[list[Project] | None]:
    """Return the projects of each step, or their stand-ins. The entry is None if the step has failed or timed out."""
    # A trial edit replaces files, so the answers of the file system do not apply to it.
    store = None if workspace.contents else current_store()
    readers = [_Reader(step, workspace, fingerprint(step.identity) if store else None) for step in steps]
    results: list[list[Project] | None] = [None] * len(steps)
    missing = []
    for number, reader in enumerate(readers):
        if store and reader.key and (stored := store.get(reader.key)):
            seals, queries = stored
            results[number] = reader.projects_of(_Reading(queries, seals=seals))
        else:
            missing.append(number)
    tasks = [partial(attempt_files, readers[number].read, steps[number].files) for number in missing]
    numbers = counting("reading project", missing, lambda number: min(steps[number].files, default=""))
    for number, reading in zip(numbers, spread(tasks, _portable), strict=True):
        reader = readers[number]
        if reading is not None:
            # The cache keeps only seals, so it cannot restore an unsealed project or a text with marked credentials.
            if store and reader.key and reading.unsealed is None and reading.marked is None:
                store.put(reader.key, reading.seals, reading.queries)
            results[number] = reader.projects_of(reading)
    return results


class _Reading(NamedTuple):
    """The outcome of a step.

    If a project cannot be sealed, `unsealed` has all projects. Otherwise `seals` describes them, and they are kept
    either as objects in `whole` or as compressed bytes in `packed`.
    """

    queries: set[Query]
    unsealed: list[Project] | None = None
    seals: Sequence[Seal] = ()
    whole: Sequence[Whole] | None = None
    packed: Sequence[bytes | None] = ()
    #: The packed texts in which the step has marked credentials. The excerpts of other deployments must mask them too.
    marked: bytes | None = None


class _Reader:
    """Runs one step, and keeps its sealed projects for the checks."""

    def __init__(self, step: ReadingStep, workspace: Workspace, key: str | None) -> None:
        self._step, self._workspace, self.key = step, workspace, key
        self._queries: set[Query] = {UNREPEATABLE if key is None else ("step", key)}
        self._whole: Sequence[Whole] | None = None
        self._packed: Sequence[bytes | None] = ()
        #: The projects that were read again on their own, by their number.
        self._variants: dict[int, Project] = {}

    def read(self, *, stays_whole: bool = False) -> _Reading:
        """Run the step. Raise `ReadTimeout`, or the error of its function."""
        try:
            with collecting_afterwards(), traced(self._queries):
                return self._workspace.in_time(partial(self._reading, stays_whole), len(self._step.files))
        finally:
            self._lend()

    def projects_of(self, reading: _Reading) -> list[Project]:
        """Keep the outcome of the step, which may come from the cache or a worker, and return what grouping uses."""
        self._keep(reading)
        if reading.unsealed is not None:
            return reading.unsealed
        return [stand_in(seal, partial(self._unseal, number, seal)) for number, seal in enumerate(reading.seals)]

    def _reading(self, stays_whole: bool) -> _Reading:
        """Run the step, and seal its projects if all can be sealed.

        The whole projects stay in memory if `residents` admits them. Otherwise they are packed.
        """
        projects = self._step.read()
        for project in projects:
            project.joinable = project.joinable and summarised(project.joinable)
        whole = [found for project in projects if (found := with_broker(project, self._workspace))]
        if len(whole) != len(projects):
            return _Reading(self._queries, unsealed=projects)
        marked = [text for project in projects for text in project.texts.values() if _has_credentials(text)]
        reading = _Reading(self._queries, None, [*map(seal_of, whole)], whole, marked=pack(marked) if marked else None)
        return reading if residents().admit(projects, self._release, is_needed=stays_whole) else _packed(reading)

    def _keep(self, reading: _Reading) -> None:
        self._queries |= reading.queries
        self._whole, self._packed = reading.whole, reading.packed or self._packed
        if reading.marked is not None:
            unpack(reading.marked)  # Unpacking a text marks its credentials in this process.
        self._lend()

    def _release(self) -> None:
        """Free the project objects, and keep only their packed form."""
        if self._whole is not None and not self._packed:
            self._packed = [*map(_pack, self._whole)]
        self._whole = None

    def _lend(self) -> None:
        """Add the step's file system queries to the current trace, because its result depends on them too."""
        if StepTrace.current:
            StepTrace.current.borrow(self._queries)

    def _unseal(self, number: int, seal: Seal) -> Whole:
        """Return project `number` of the step with its broker, from memory, from its packed form or from disk.

        Packing drops the evaluated module (`Joinable.member`). It is read again only if a join asks for it.
        """
        if self._whole is None and not self._packed:
            self._keep(self.read())
        data = self._packed[number] if self._whole is None and number < len(self._packed) else None
        if data is None:
            return self._whole_at(number, seal)
        self._lend()
        whole: Whole = _checked(residents().unpacked(data), seal)
        if joinable := whole.project.joinable:
            whole.project.joinable = joinable._replace(member=Dropped(partial(self._member, number, seal)))
        return whole

    def _member(self, number: int, seal: Seal) -> object:
        is_one_of_several = self._whole is None and seal.variant and len(self._packed) > 1
        project = self._variant_at(number, seal) if is_one_of_several else None
        joinable = (project or self._whole_at(number, seal).project).joinable
        if joinable is None:
            raise OSError(phrase("changed-while-read"))
        return joinable.member

    def _variant_at(self, number: int, seal: Seal) -> Project | None:
        """Read one environment again. All environments of several large modules would not fit in memory together."""
        if number not in self._variants:
            with collecting_afterwards(), traced(self._queries):
                projects = self._workspace.in_time(partial(self._step.read, seal.variant), len(self._step.files))
            for project in projects:
                if (project.file, project.variant) == (seal.file, seal.variant):
                    residents().admit([project], self._variants.clear, is_needed=True)
                    self._variants[number] = project
        self._lend()
        return self._variants.get(number)

    def _whole_at(self, number: int, seal: Seal) -> Whole:
        """Return project `number` as objects. Run the step again if they are no longer in memory."""
        if self._whole is None:
            self._keep(self.read(stays_whole=True))
        self._lend()
        if self._whole is None or number >= len(self._whole):
            raise OSError(phrase("changed-while-read"))
        return _checked(self._whole[number], seal)


def _checked(whole: Whole, seal: Seal) -> Whole:
    """Return `whole`. Raise `OSError` if it is not the project that was sealed, because the files have changed."""
    if (whole.project.file, whole.project.variant) != (seal.file, seal.variant):
        raise OSError(phrase("changed-while-read"))
    return whole


def _portable(reading: _Reading | None) -> _Reading | None:
    """Return the form in which a worker sends an outcome, or None if the main process must run the step."""
    return None if reading is None or reading.unsealed is not None else _packed(reading)


def _packed(reading: _Reading) -> _Reading:
    return reading if reading.whole is None else reading._replace(whole=None, packed=[*map(_pack, reading.whole)])


def _pack(whole: Whole) -> bytes | None:
    project = whole.project
    joinable = project.joinable and project.joinable._replace(member=None)
    return pack(Whole(replace(project, joinable=joinable), whole.broker))


def _has_credentials(text: Text) -> bool:
    credentials = credentials_of(text.lines)
    return bool(credentials.ranges or credentials.values)


class Residents:
    """The projects of a run that are in memory as objects, and are not packed."""

    def __init__(self) -> None:
        self._weight = 0
        self._releases: list[Callable[[], None]] = []
        #: A check asks for a project and then for its broker, which are packed together.
        self.unpacked = lru_cache(maxsize=1)(unpack)

    def admit(self, projects: Iterable[Project], release: Callable[[], None], *, is_needed: bool) -> bool:
        """Return whether the projects may stay until `release` is called. Those that a join needs always may."""
        weight = sum(map(_weight_of, projects))
        if not is_needed and self._weight + weight > MAX_FIRST_WEIGHT:
            return False
        if self._releases and self._weight + weight > MAX_WEIGHT:
            self._release_all()
        self._weight += weight
        self._releases.append(release)
        return True

    def _release_all(self) -> None:
        while self._releases:
            self._releases.pop()()
        self._weight = 0
        gc.collect()  # The objects are old and form cycles.


@once_per_run
def residents() -> Residents:
    """Return the record of the current run."""
    return Residents()


def _weight_of(project: Project) -> int:
    return _PROJECT_WEIGHT + sum(len(text.text) for text in project.texts.values())


def pack(value: object) -> bytes | None:
    """Return the bytes of a value, or None if a part of it is still evaluated lazily or is nested too deeply."""
    stream = io.BytesIO()
    try:
        _Pickler(stream, pickle.HIGHEST_PROTOCOL).dump(value)
    except (pickle.PicklingError, AttributeError, TypeError, RecursionError):
        return None
    return zlib.compress(stream.getbuffer(), 1)


def unpack(data: bytes) -> Any:
    """Return a copy of a value that this run has packed."""
    return pickle.loads(zlib.decompress(data))


class _Pickler(pickle.Pickler):
    def reducer_override(self, value: object) -> Any:
        """Return how to rebuild the objects that pickle cannot handle, or that must stay singletons."""
        if isinstance(value, Text):
            credentials = credentials_of(value.lines)
            return _text, (value.text, credentials.ranges, credentials.values)
        if isinstance(value, LocatedString):
            return _located, (type(value), str(value)), vars(value)
        if isinstance(value, Family):
            return _family, (value.name,)
        if isinstance(value, MappingProxyType):
            return _read_only, (dict(value),)
        return NotImplemented


def _text(content: str, ranges: set[tuple[int, int]], values: set[str]) -> Text:
    """Rebuild a text. Another process may have marked its credentials."""
    text = Text(content)
    if ranges or values:
        credentials = credentials_of(text.lines)
        credentials.ranges |= ranges
        credentials.values |= values
    return text


def _located(kind: type[LocatedString], value: str) -> LocatedString:
    return str.__new__(kind, value)


def _family(name: str) -> Family:
    return FAMILIES[name]


def _read_only(mapping: dict[Any, Any]) -> MappingProxyType[Any, Any]:
    return MappingProxyType(mapping)
