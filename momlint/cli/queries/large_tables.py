"""Opens a sample of each topology file with large tables, for ``trace``, ``why`` and ``diff``.

See `momlint.checking.large_tables.samples`. Its modules are slow to import, so only a large table loads them.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager, chdir, nullcontext
from functools import partial
from typing import TYPE_CHECKING, NamedTuple, TypeVar

from momlint.base.drives import relative_path
from momlint.base.errors import UsageError
from momlint.base.table_limit import LARGE_ROWS, Dependent, unless_large
from momlint.cli.topologies import run_of
from momlint.findings.change_records import ComparedClasses
from momlint.readers.inputs.discovery.discover import STDIN

if TYPE_CHECKING:
    from pathlib import Path

    from momlint.checking import Options
    from momlint.checking.large_tables.slices import Slice
    from momlint.model.opened import Opened
    from momlint.run.checking import Opener
    from momlint.run.options import ReadingOptions

T = TypeVar("T")


class TopicSamples:
    """Opens the rows of one `topic`, or without it those of one topic of each class.

    Afterwards, `files` are the topology files that were opened in part, and `omissions` says what a list of all
    topics lacks.
    """

    def __init__(self, topic: str | None, options: Options) -> None:
        self._topic = topic
        self._options = options
        self.files: set[str] = set()
        self.omissions: dict[str, str] = {}

    def open(self, file: str, read: Callable[[], Opened]) -> Opened:
        """Open a topology file. `read` opens all its rows."""
        if opened := unless_large(read, LARGE_ROWS):
            return opened
        try:
            sample = self._sample_of(file)
        except Dependent as error:
            reason = str(error)
        else:
            self.files.add(file)
            return sample.opened()
        return _whole(file, read, reason)

    def _sample_of(self, file: str) -> Slice:
        from momlint.checking.large_tables.samples import catalogue_of, one_of_each_class, sample_of

        catalogue = catalogue_of(file, self._options)
        if self._topic is not None:
            return sample_of(catalogue, [catalogue.stems.split(self._topic)[1]])
        stems = one_of_each_class(catalogue)
        omitted = sum(catalogue.sizes.values()) - len(stems)
        if omitted:
            self.omissions[file] = f"{file}: one topic stands for each class, so {omitted:,} alike ones are not listed"
        return sample_of(catalogue, stems)


class Version(NamedTuple):
    """The `paths` of one version, below its `root`. They are relative to `folder`, or else to the current one."""

    paths: Sequence[str]
    root: str
    reading: ReadingOptions
    folder: Path | None = None

    def entered(self) -> AbstractContextManager[None]:
        """Return a context in which the paths are valid."""
        return nullcontext() if self.folder is None else chdir(self.folder)


class _Unpaired(Exception):
    """A topology `file` has large tables, which are not yet compared with those of the other version."""

    def __init__(self, file: str, *, is_old: bool) -> None:
        super().__init__()
        self.file, self.is_old = file, is_old


class PairedSamples:
    """Opens the same stems in both versions of each topology file with large tables.

    Afterwards, `classes` has the files in which some topics stand for others.
    """

    def __init__(self, old: Version, new: Version) -> None:
        self._old, self._new = old, new
        #: The sample of each file with large tables, or the reason why it has none, by its absolute path.
        self._samples: dict[str, Slice | str] = {}
        self.classes: list[ComparedClasses] = []

    def opening(self, open_both: Callable[[Opener | None, Opener | None], T]) -> T:
        """Call `open_both` with the openers of the old and the new version. It starts again after each large table."""
        if STDIN in (*self._old.paths, *self._new.paths):
            return open_both(None, None)  # Standard input can be read only once.
        while True:
            try:
                return open_both(partial(self._open, is_old=True), partial(self._open, is_old=False))
            except _Unpaired as unpaired:
                file, is_old = unpaired.file, unpaired.is_old
            self._pair(file, is_old=is_old)

    def _open(self, file: str, read: Callable[[], Opened], *, is_old: bool) -> Opened:
        sample = self._samples.get(os.path.abspath(file))
        if isinstance(sample, str):
            return _whole(file, read, sample)
        opened = unless_large(read, LARGE_ROWS) if sample is None else sample.opened()
        if opened is None:
            raise _Unpaired(file, is_old=is_old)
        return opened

    def _pair(self, file: str, *, is_old: bool) -> None:
        """Choose the samples of a file, and of the file with the same name in the other version."""
        own, other = (self._old, self._new) if is_old else (self._new, self._old)
        with own.entered():
            own_path = os.path.abspath(file)
            name = os.path.basename(file) if os.path.isfile(own.root) else relative_path(file, own.root)
        with other.entered():
            partner = other.root if os.path.isfile(other.root) else os.path.normpath(os.path.join(other.root, name))
            other_path = os.path.abspath(partner)
        if not os.path.isfile(other_path) or other_path in self._samples:
            self._samples[own_path] = "the other version has no file of that name"
            return
        old_file, new_file = (file, partner) if is_old else (partner, file)
        old_path, new_path = (own_path, other_path) if is_old else (other_path, own_path)
        try:
            self._samples[old_path], self._samples[new_path] = self._samples_of(old_file, new_file)
        except Dependent as error:
            self._samples[old_path] = self._samples[new_path] = str(error)

    def _samples_of(self, old_file: str, new_file: str) -> tuple[Slice, Slice]:
        from momlint.checking.large_tables.samples import by_class, catalogue_of, sample_of

        catalogues = []
        for version, file in ((self._old, old_file), (self._new, new_file)):
            with version.entered():
                catalogues.append(catalogue_of(file, run_of(version.paths, version.reading).options))
        old, new = catalogues
        sizes = by_class(old, new)
        if alike := {stem: size for stem, size in sizes.items() if stem is not None and size > 1}:
            self.classes.append(ComparedClasses(new_file, alike))
        with self._old.entered():
            old_sample = sample_of(old, sizes)
        return old_sample, sample_of(new, sizes)


def _whole(file: str, read: Callable[[], Opened], reason: str) -> Opened:
    """Open all rows of a file that has no sample for some `reason`. Raise `UsageError` if they are too many."""
    opened = read()
    if any(checked.is_too_large for loaded in opened.topologies for checked in loaded.checked):
        raise UsageError(f"{file}: it is too large to read as a whole, and cannot be read by class, because {reason}")
    return opened
