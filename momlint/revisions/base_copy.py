"""Reads a copy of the base revision with the settings of a run. Its files have the same names as in the work tree."""

from __future__ import annotations

import contextlib
import os
from collections.abc import Collection, Iterable, Iterator, Sequence
from functools import partial

from momlint.base.access import Access
from momlint.base.errors import UsageError
from momlint.base.read_cache import ReadCache
from momlint.base.recording import paused
from momlint.base.tracing import STORE
from momlint.readers.inputs.discovery import discover
from momlint.revisions.arguments import ComparisonArguments, GateSettings
from momlint.revisions.revision import Revision
from momlint.source.decoding import Text, decode
from momlint.source.workspace import Workspace, attempt
from momlint.units.listing import units_of


class BaseCopy:
    """A revision on disk. `workspace` and the relative file names apply inside `entered`."""

    def __init__(self, revision: Revision, arguments: ComparisonArguments, workspace: Workspace) -> None:
        self._revision, self._arguments = revision, arguments
        self.submodules = revision.submodules
        self._cache = ReadCache()
        self._folder = revision.mirror_of(os.curdir)
        self._folder.mkdir(parents=True, exist_ok=True)
        assigned = {assignment.partition("=")[0] for assignment in arguments.var}
        try:
            from_files = arguments.read_variables([*map(self._former, arguments.var_file)])
        except UsageError as error:
            raise UsageError(f"--base: in `{arguments.base}`: {error}") from error
        self.workspace = workspace._replace(
            root=workspace.root and self.mirrored(workspace.root),
            exclude=tuple((pattern, self.mirrored(folder)) for pattern, folder in workspace.exclude),
            values=tuple(map(self._former, workspace.values)),
            variables={**workspace.variables, **{name: from_files[name] for name in from_files.keys() - assigned}},
        )
        self.kinds: dict[str, str] = {}

    @contextlib.contextmanager
    def entered(self) -> Iterator[None]:
        """Read the base inside the block. The cache of the work tree neither sees nor supplies anything."""
        token = STORE.set(None)
        try:
            with paused(), contextlib.chdir(self._folder), self._cache.active():
                yield
        finally:
            STORE.reset(token)

    def share(self, files: Iterable[str]) -> set[str]:
        """Copy those of some files that the base lacks, such as an ignored ``.env`` file, and return them."""
        shared = set()
        most = self.workspace.max_bytes
        source, target = Access(str(self._revision.work_tree), most), Access(str(self._revision.folder), most)
        for file in files:
            copy = self._revision.path_of(file)
            # The base may have a link in place of a folder, and no write may follow it out of the copy.
            if copy is None or os.path.lexists(copy) or not target.has(str(copy)):
                continue
            with contextlib.suppress(OSError):  # The base then lacks the file, and its reader reports a gap.
                data = source.read(file)
                copy.parent.mkdir(parents=True, exist_ok=True)
                copy.write_bytes(data)
                shared.add(file)
        return shared

    def search(self, paths: Sequence[str], ignored: Collection[str], arguments: ComparisonArguments) -> set[str]:
        """Find the inputs of the base, other than the `ignored` files. Return the paths that may now be empty."""
        missing = {path for path in paths if not os.path.lexists(path)}
        with self.entered():
            workspace = self.workspace
            if not arguments.changed:
                workspace = workspace._replace(folders=tuple(filter(os.path.isdir, paths)))
            fruitful = set()
            for path in paths:
                found = discover.discover(
                    [path],
                    workspace.excludes,
                    force=arguments.force_exclude,
                    inputs_only=arguments.changed or arguments.inputs_only,
                    most=workspace.max_bytes,
                    gitignore=False,
                    root=workspace.root,
                )
                kinds = {file: found.kinds[file] for file in found.files if file not in ignored}
                self.kinds |= kinds
                # A path that has lost its inputs, or that no longer exists, is no typing mistake.
                if kinds or (os.path.lexists(path) and path in missing):
                    fruitful.add(path)
        self.workspace, self.kinds = workspace, dict(sorted(self.kinds.items()))
        return fruitful

    def mark_credentials(self, files: Sequence[str]) -> None:
        """Read the brokers in some files. Only their readers know which variables hold credentials."""
        from momlint.units.opening import open_unit  # It is slow to import, and the hook seldom needs it.

        with self.entered():
            for unit in units_of(files, self.workspace, self.kinds):
                attempt(partial(self.workspace.in_time, partial(open_unit, unit, self.workspace)))

    def text_of(self, file: str) -> Text | None:
        """Return the old text of a file with its credentials, or None if the base lacks it."""
        with self.entered():
            return text_of(file, self.workspace)

    def with_own_settings(self) -> Workspace:
        """Return the `workspace` with the base's ``vars``, ``images`` and ``exclude``. This may raise `UsageError`."""
        arguments = self._arguments
        named = {file: self._former(file) for file in (*arguments.var_file, arguments.config) if file is not None}
        with self.entered():
            variables, images, exclude = arguments.read_settings(arguments.paths, named.__getitem__)
        return self.workspace._replace(variables=variables, images=images, exclude=exclude)

    def gate(self) -> GateSettings:
        """Return the base's settings about findings. This may raise `UsageError`."""
        arguments = self._arguments
        former = arguments.config and self._former(arguments.config)
        with self.entered():
            return arguments.read_gate(arguments.paths, lambda file: former or file)

    def mirrored(self, path: str) -> str:
        """Return the path that stands for one of the work tree inside `entered`."""
        return str(self._revision.mirror_of(path)) if os.path.isabs(path) else path

    def _former(self, file: str) -> str:
        """Return the old version of a file that an option names, or else the file itself."""
        copy = self._revision.path_of(file)
        return str(copy) if copy is not None and copy.is_file() else os.path.abspath(file)


def text_of(file: str, workspace: Workspace) -> Text | None:
    """Return the text of a file in the current folder, or None if it cannot be read."""
    try:
        text = decode(workspace.access(file).read(file))[0]
    except OSError:
        return None
    _ = text.lines  # The lines take their credentials from the cache that is active when they are first used.
    return text
