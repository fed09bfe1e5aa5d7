"""Track the documents that are open in the editor, and the inputs that they belong to.

The editor's text overrides the files on disk. An edit of an included file or of a broker config must recheck the units
that read it, so `Folder.units` searches the workspace for them. Each parsed unit records the files that it looked up,
and an edit drops only the units that depend on that file.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any

from momlint.base.access import configured_folder
from momlint.base.drives import nearness
from momlint.base.errors import UsageError
from momlint.checking import Options, analyse_and_adjust, guarded, merge
from momlint.checking.pipeline import lint_unit
from momlint.checking.reading import open_unit
from momlint.checking.units import affected_by, units_of
from momlint.findings import Report
from momlint.model.units import first_file
from momlint.readers.inputs.discovery import discover
from momlint.readers.inputs.discovery.written_folders import written_folders
from momlint.readers.inputs.kinds import TOPOLOGY, classify
from momlint.rules.analysers import complete
from momlint.run.options import Arguments, config_of, exclusion
from momlint.run.settings import Config
from momlint.source.reader import Readings, read_any
from momlint.tools.fixing.renaming import NameOccurrence, uses
from momlint.tools.lsp.texts import EditorText

if TYPE_CHECKING:
    from momlint.checking import Unit
    from momlint.model.opened import Opened
    from momlint.model.topology.load import LoadedTopology

#: The maximum number of topologies to search for a file's includer, nearest first.
_MAX_TOPOLOGIES = 200


@dataclass(slots=True)
class _Opened:
    """A parsed deployment or topology, and the real paths of all files that parsing looked up."""

    topology: Opened
    asked: set[str]
    #: The name occurrences of each topology, computed on first use.
    uses: list[list[NameOccurrence]] | None = None


@dataclass(slots=True)
class _Known:
    """The cached results that depend on files and open documents."""

    opened: dict[Unit, _Opened] = field(default_factory=dict)
    units: dict[str, list[Unit]] = field(default_factory=dict)
    parts: dict[str, frozenset[str]] = field(default_factory=dict)

    def without(self, identity: str) -> _Known:
        """Return the cache without the deployments and topologies that depend on the given real path."""
        known = _Known()
        # Copy first, because another thread may be adding entries.
        known.opened = {unit: parsed for unit, parsed in self.opened.copy().items() if identity not in parsed.asked}
        known.parts = {unit: files for unit, files in self.parts.copy().items() if unit in known.opened}
        return known


class _Texts(dict[str, bytes]):
    """The contents of open files by real path. `asked` records every path that is looked up."""

    def __init__(self, texts: Mapping[str, bytes]) -> None:
        super().__init__(texts)
        self.asked: set[str] = set()

    def get(self, key: str, default: Any = None) -> Any:
        self.asked.add(key)
        return super().get(key, default)


class Folder:
    """The open documents, by absolute path with ``/``. Methods are thread-safe.

    Results from disk are cached until `forget` is called.
    """

    def __init__(self, options_of: Callable[[str], Options]) -> None:
        """Create an empty workspace. `options_of` returns the options for a file, or raises `UsageError`."""
        self._options_of = options_of
        self.texts: dict[str, EditorText] = {}
        #: The editor's workspace folders.
        self.roots: list[str] = []
        self._known = _Known()
        # The inputs discovered on disk below each root, with their kinds.
        self._found: dict[str, dict[str, str]] = {}
        self._options: dict[str, Options | UsageError] = {}
        self._readings = Readings()

    # Documents

    def put(self, file: str, text: EditorText) -> None:
        """Store the text of an opened or changed document."""
        was_open = file in self.texts
        self.texts = {**self.texts, file: text}
        self._known = self._known.without(os.path.realpath(file)) if was_open else _Known()

    def close(self, file: str) -> None:
        """Close a document, so that its content on disk applies again."""
        self.texts = {name: text for name, text in self.texts.items() if name != file}
        self._known = _Known()

    def forget(self) -> None:
        """Clear the caches after a change on disk."""
        self._known = _Known()
        self._found = {}
        self._options = {}

    def text(self, file: str, encoding: str = "utf-16") -> EditorText | None:
        """Return the current text of a file, or None if it is unreadable."""
        try:
            return self.texts.get(file) or EditorText(self.read(file).decode("utf-8", "replace"), encoding)
        except (OSError, ValueError):
            return None

    def given(self) -> dict[str, bytes]:
        """Return the contents of all open documents by file name."""
        return {file: text.data for file, text in self.texts.items()}

    # Topologies

    def units(self, file: str) -> list[Unit]:
        """Return the topology files and deployments that a file belongs to."""
        known = self._known
        if file not in known.units:
            known.units[file] = self._units(file)
        return known.units[file]

    def units_to_check(self, file: str) -> list[Unit]:
        """Return the `units` of a file. The comparison of a written folder with its design replaces its deployment."""
        units = self.units(file)
        workspace = self.options(file).workspace(self.given())._replace(compares_written_folders=True)
        topologies = [unit for unit in units if isinstance(unit, str)]
        mains = [*topologies, *(main for unit in units if not isinstance(unit, str) for main in unit.main_files)]
        kinds = {main: classify(main, self.read(main)) or TOPOLOGY for main in mains if self.text(main) is not None}
        designs = {written.design for written in written_folders(kinds, workspace) if written.design}
        described = [unit for design in sorted(designs) for unit in units_of([design], workspace, {design: TOPOLOGY})]
        if not (affected := affected_by([file], described, workspace)):
            return units
        return [*dict.fromkeys([*affected, *topologies])]

    def opened(self, unit: Unit) -> Opened:
        """Return the parsed deployment or topology with its includes, or raise `OSError`."""
        return self._as_opened(unit).topology

    def uses(self, unit: Unit) -> list[tuple[LoadedTopology, list[NameOccurrence]]]:
        """Return each topology of an input with its name occurrences, or raise `OSError`."""
        parsed = self._as_opened(unit)
        if parsed.uses is None:
            parsed.uses = [uses(loaded) for loaded in parsed.topology.topologies]
        return list(zip(parsed.topology.topologies, parsed.uses, strict=True))

    def _as_opened(self, unit: Unit) -> _Opened:
        known = self._known
        parsed = known.opened.get(unit)
        if parsed is None:
            parsed = known.opened[unit] = self._open(unit)
        return parsed

    def report(self, unit: Unit) -> Report:
        """Check a deployment or topology and return its report. Raise `UsageError` for invalid options.

        An internal error becomes MOM902. A deleted file has no findings; its includer reports it.
        """
        file = unit if isinstance(unit, str) else unit.files[0]
        options = replace(self.options(file), finds_root_causes=True)
        if not isinstance(unit, str) and unit.written_folder is not None:
            return merge([lint_unit(unit, replace(options, piped=self.given()))], options)
        return merge([guarded(lambda: analyse_and_adjust(self.opened(unit), options), file, options)], options)

    def options(self, file: str) -> Options:
        """Return the options for a file, or the defaults if its configuration is invalid."""
        configured = self._configured(file)
        return (
            Options(engine="graph", folders=(self._root(file),)) if isinstance(configured, UsageError) else configured
        )

    def config_error(self, file: str) -> str | None:
        """Return the error in a file's momlint configuration, or None."""
        configured = self._configured(file)
        return str(configured) if isinstance(configured, UsageError) else None

    def _configured(self, file: str) -> Options | UsageError:
        configured = self._options.get(file)
        if configured is None:
            try:
                # Helm is too slow to run after each edit.
                configured = replace(self._options_of(file), folders=(self._root(file),), render=None)
            except UsageError as error:
                configured = error
            self._options[file] = configured
        return configured

    def is_topology(self, file: str) -> bool:
        """Return whether a file is a topology file."""
        text = self.text(file)
        return text is not None and classify(file, text.data) == TOPOLOGY

    def _units(self, file: str) -> list[Unit]:
        """Return the topology files that include `file`, or else the file itself or the deployments that read it."""
        workspace = self.options(file).workspace(self.given())
        owners = [*self._owners(file)]
        if owners or self.is_topology(file):
            units = [unit for main in owners or [file] for unit in self._units_of_topology(main)]
            return [unit for unit in units if isinstance(unit, str) or affected_by([file], [unit], workspace)]
        kinds = self._inputs(file)
        deployments = [unit for unit in units_of([*kinds], workspace, kinds) if not isinstance(unit, str)]
        return affected_by([file], deployments, workspace)

    def _units_of_topology(self, file: str) -> list[Unit]:
        """Return a topology file, or the deployments that it names."""
        return units_of([file], self.options(file).workspace(self.given()), {file: TOPOLOGY})

    def _inputs(self, file: str) -> dict[str, str]:
        """Return the kind of each input below the file's root. Open documents replace the files on disk."""
        root = self._root(file)
        if root not in self._found:
            settings = Config() if self.config_error(file) else config_of(Arguments([file]))
            excluded = exclusion((), settings)
            self._found[root] = discover.discover([root], excluded, gitignore=settings.respect_gitignore).kinds
        below = root.rstrip("/") + "/"
        edited = {name: classify(name, text.data) for name, text in self.texts.items() if name.startswith(below)}
        return {name: kind for name, kind in {**self._found[root], **edited}.items() if kind is not None}

    def _owners(self, file: str) -> Iterable[str]:
        """Yield the outermost topology files that include this file."""
        real = os.path.realpath(file)
        parts = {main: self._parts(main) for main in self._near(file)}
        owners = [main for main, files in parts.items() if real in files and os.path.realpath(main) != real]
        included = self._parts(file) if owners else frozenset()
        for main in owners:
            # Files that include each other are checked separately.
            if os.path.realpath(main) not in included:
                inner = any(os.path.realpath(main) in parts[other] for other in owners if other != main)
                if not inner:
                    yield main

    def _near(self, file: str) -> list[str]:
        """Return the other topology files below the file's root, nearest first."""
        topology_files = [name for name, kind in self._inputs(file).items() if kind == TOPOLOGY and name != file]
        return sorted(topology_files, key=lambda name: -nearness(name, file))[:_MAX_TOPOLOGIES]

    def _root(self, file: str) -> str:
        """Return the folder of a file's momlint configuration, or else its workspace folder or its own folder."""
        folder = configured_folder(file)
        if folder is None:
            fitting = [root for root in self.roots if file.startswith(root.rstrip("/") + "/")]
            folder = max(fitting, key=len, default=os.path.dirname(file))
        return folder.replace(os.sep, "/")

    def _parts(self, main: str) -> frozenset[str]:
        """Return the real paths of a topology's other files, or an empty set if it is unreadable."""
        known = self._known
        if main not in known.parts:
            files: set[str] = set()
            try:
                for unit in self._units_of_topology(main):
                    if isinstance(unit, str):
                        files |= {source.file for loaded in self.opened(unit).topologies for source in loaded.sources}
                    else:
                        files.update(unit.files)
            except (OSError, ValueError):
                return frozenset()
            known.parts[main] = frozenset(os.path.realpath(name) for name in files) - {os.path.realpath(main)}
        return known.parts[main]

    def open_with(self, unit: Unit, contents: Mapping[str, bytes]) -> Opened:
        """Parse a deployment or topology with `contents` overriding its files, or raise `OSError`."""
        return self._open(unit, contents).topology

    def read(self, file: str) -> bytes:
        """Return the current content of a file, or raise `OSError`."""
        text = self.texts.get(file)
        return self.options(file).access(file).read(file) if text is None else text.data

    def _open(self, unit: Unit, contents: Mapping[str, bytes] | None = None) -> _Opened:
        instead = contents or {}
        texts = _Texts({os.path.realpath(name): data for name, data in {**self.given(), **instead}.items()})
        workspace = self.options(first_file(unit)).workspace()._replace(contents=texts)
        # Trial contents must not displace the parsed files.
        reader = self._readings if contents is None else read_any
        return _Opened(open_unit(unit, workspace, complete, reader), texts.asked)


def with_graph(options: Options) -> Options:
    """Select the fast graph engine unless the configuration names an engine."""
    return replace(options, engine="graph") if options.engine == "auto" else options
