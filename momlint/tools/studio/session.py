"""Hold the file contents, undo history and page data of a studio session.

Edits stay in memory until the user saves. Saving writes only the topology's own files, inside its folder.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any

from momlint.base.phrasing import joined
from momlint.base.writing import FileChanged, Rewrite, rewrite_files
from momlint.source.patching import Unpatchable
from momlint.tools.fixing.refactor.names import uses
from momlint.tools.fixing.refactor.renaming import RenameRefused, applied, rename
from momlint.tools.studio.designs import open_design
from momlint.tools.studio.editing import Editing
from momlint.tools.studio.forms import forms
from momlint.tools.studio.requests import (
    EditRequest,
    Renamed,
    RequestRefused,
    lost_specifications,
    names,
    parse_edit,
    whole,
    word,
)
from momlint.tools.view.gathering import PageContent, PageOptions, SimulatedFailure, gather, open_unit, redraw
from momlint.tools.view.page import data_of
from momlint.units.listing import units_of

if TYPE_CHECKING:
    from momlint.base.access import Access
    from momlint.lint import Options
    from momlint.model.opened import Opened
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.resolved import Link

#: The maximum number of undo steps.
_MAX_UNDONE = 200
#: The limit on broker pairs times failure states traced after each edit. Above it, only visible states are traced.
MAX_TRACES = 30_000
#: The UTF-8 byte order mark.
_MARK = b"\xef\xbb\xbf"


class StudioSession:
    """An editing session for a file or folder. `revision` counts edits, so that stale requests can be rejected."""

    def __init__(self, file: str, options: Options, start: bytes | None = None, inputs: Sequence[str] = ()) -> None:
        """Open a file, a new topology with the content `start`, or a folder with the files `inputs`.

        Raise `OSError` if a topology file is unreadable.
        """
        self.file = file
        self.options = options
        self._inputs = list(inputs) or [file]
        # A folder gets the access policy of a file directly inside it.
        self._access = options.access(os.path.join(file, "topology.yaml") if os.path.isdir(file) else file)
        self.contents: dict[str, bytes] = {} if start is None else {file: start}
        self.revision = 0
        self._saved: dict[str, bytes | None] = {} if start is None else {file: None}
        self._undo: list[dict[str, bytes]] = []
        self._supposed: SimulatedFailure | None = None
        units = units_of(self._inputs, options.workspace(self.contents))
        self._topologies = [unit for unit in units if isinstance(unit, str)]
        described = (unit.described_by for unit in units if not isinstance(unit, str))
        #: The topology files that have a ``deployment``.
        self._descriptions = [*dict.fromkeys(document.file for document in described if document is not None)]
        self._topologies += self._descriptions
        if start is None:
            for topology in self._topologies:
                self._hold(topology)
        self.gathered: PageContent = self._gather()

    @property
    def access(self) -> Access:
        """Return the file access policy with a fresh path cache, because a file may have become a symbolic link."""
        return self._access.anew()

    # Page data

    def data(self, says: str = "") -> dict[str, Any]:
        """Return the data for the page, with `says` as its status message."""
        names = [picture.name for picture in self.gathered.pictures]
        page_data = data_of(
            self.gathered, names[0] if len(names) == 1 else os.path.basename(os.path.abspath(self.file))
        )
        editable = [*map(self._editable, range(len(names)))]
        page_data["studio"] = {
            "file": self.file,
            "texts": {file: _text(self.read(file)) for file in self.files()},
            "changed": self.changed(),
            "undo": bool(self._undo),
            "revision": self.revision,
            "says": says,
            "editable": [loaded is not None for loaded in editable],
            "forms": [
                loaded and forms(loaded, picture, is_design=loaded.source.file in self._descriptions)
                for loaded, picture in zip(editable, self.gathered.pictures, strict=True)
            ],
            "connections": [[link.wire for link in self._links(number)] for number in range(len(names))],
        }
        return page_data

    def _editable(self, number: int) -> LoadedTopology | None:
        """Return what the forms of a diagram edit: its topology file, or the whole design of its deployment."""
        loaded = self.gathered.topologies[number]
        opened = self.gathered.places.unit_of(loaded)
        document = opened.deployment.described_by if opened and opened.deployment else None
        if opened is None or document is None:
            return loaded if loaded.source.file in self._topologies else None
        if document.file not in self._descriptions or not any(model.design for model in opened.describing_files):
            return None
        design = self._opened(document.file, {}).topologies[document.number]
        return design if design.topology is not None else None

    def _links(self, number: int) -> list[Link]:
        """Return the declared links of a diagram, in its order."""
        return [link for part in self.gathered.networks[number] if part.topology for link in part.topology.links]

    def files(self) -> list[str]:
        """Return the editable files of the topology, main file first."""
        return self._files(self.gathered)

    def _files(self, gathered: PageContent) -> list[str]:
        files = dict.fromkeys(self._topologies)
        for loaded in gathered.topologies:
            opened = gathered.places.unit_of(loaded)
            written = (opened and opened.description) or loaded
            if written.source.file in self._topologies:
                files.update((source.file, None) for source in written.sources)
        access = self.access
        return [file for file in files if file.endswith((".yaml", ".yml")) and access.has(file)]

    def changed(self) -> list[str]:
        """Return the files with unsaved changes."""
        return [file for file, data in self.contents.items() if self._saved[file] != data]

    def read(self, file: str) -> bytes:
        """Return the current content of a file, or raise `OSError`."""
        return self.contents[file] if file in self.contents else self.access.read(file)

    # Actions

    def change(self, asked: Mapping[str, Any]) -> str:
        """Apply an edit request as one undo step and return a status message, or raise `RequestRefused`."""
        self._require_current(asked)
        number = whole(asked.get("estate", 0))
        if not 0 <= number < len(self.gathered.topologies):
            raise RequestRefused(422, "the topology cannot be read; fix the YAML source first")
        loaded = self._editable(number)
        if loaded is None:
            raise RequestRefused(422, "the studio cannot edit broker configuration; edit the files and restart it")
        wanted = parse_edit(asked)
        try:
            edited, words = self._made(loaded, wanted)
        except (Unpatchable, RenameRefused) as error:
            raise RequestRefused(422, f"cannot apply this edit: {error}") from error
        self._commit_edit(edited)
        return f"{wanted.says}, along with {joined(words)}." if words else f"{wanted.says}."

    def _made(self, loaded: LoadedTopology, wanted: EditRequest) -> tuple[dict[str, bytes], list[str]]:
        """Return the edited files and descriptions of the dependent changes.

        Parse the files again after each step. Raise `Unpatchable` or `RenameRefused` if a step fails.
        """
        edited: dict[str, bytes] = {}

        def edit(do: Callable[[Editing], Sequence[str] | None]) -> list[str]:
            editing = Editing(loaded, lambda file: edited[file] if file in edited else self.read(file))
            words = list(do(editing) or ())
            edited.update(editing.made())
            return words

        if wanted.rename is not None and wanted.rename.name != wanted.rename.new:
            edited.update(self._renamed(loaded, wanted.rename))
            loaded = self._reloaded(loaded, edited)
        words = edit(wanted.do)
        if wanted.removes and loaded.topology is not None and loaded.topology.specs:
            before = loaded.topology
            loaded = self._reloaded(loaded, edited)
            assert loaded.topology is not None
            lost = lost_specifications(before, loaded.topology)
            words += edit(lambda editing: editing.remove_specifications(lost))
        return edited, words

    def _renamed(self, loaded: LoadedTopology, asked: Renamed) -> dict[str, bytes]:
        """Return the files with a broker or topic renamed everywhere, or raise `RenameRefused` or `Unpatchable`."""
        use = next(
            (
                occurrence
                for occurrence in uses(loaded)
                if occurrence.declares and (occurrence.kind, occurrence.name) == asked[:2]
            ),
            None,
        )
        if use is None:
            raise Unpatchable(f"there is no {asked.kind} `{asked.name}`")
        reopen = partial(self._opened, loaded.source.file)
        return applied(rename(reopen({}), use, asked.new, self.read, reopen), self.read)

    def _opened(self, file: str, edited: Mapping[str, bytes]) -> Opened:
        """Open the topology with `edited` in place of the current contents."""
        if file in self._descriptions:
            return open_design(file, self.options.workspace({**self.contents, **edited}))
        opened, failures = open_unit(file, self.options, {**self.contents, **edited})
        if opened is None:
            raise Unpatchable(joined(failures))
        return opened

    def _reloaded(self, loaded: LoadedTopology, edited: Mapping[str, bytes]) -> LoadedTopology:
        """Load a topology again after the edits in `edited`."""
        for candidate in self._opened(loaded.source.file, edited).topologies:
            if candidate.index == loaded.index and candidate.topology is not None:
                return candidate
        raise Unpatchable("the edit would make the topology unreadable")

    def write(self, asked: Mapping[str, Any]) -> str:
        """Replace the text of one of the topology's files, or raise `RequestRefused`."""
        self._require_current(asked)
        file, text = word(asked, "file"), asked.get("text")
        if file not in self.files():
            raise RequestRefused(403, "this file is not part of the topology")
        if not isinstance(text, str) or len(text) > self.options.max_bytes:
            raise RequestRefused(400, "the file content is too large or is not text")
        old = self.read(file)
        # Browsers normalise line endings and drop the byte order mark, so restore both.
        if b"\r\n" in old:
            text = text.replace("\r\n", "\n").replace("\n", "\r\n")
        self._commit_edit({file: (_MARK if old.startswith(_MARK) else b"") + text.encode("utf-8", "replace")})
        return ""

    def suppose(self, asked: Mapping[str, Any]) -> str:
        """Simulate a failure of links and brokers and return a status message, or raise `RequestRefused`."""
        self._require_current(asked)
        number, brokers = whole(asked.get("estate", 0)), names(asked, "brokers")
        links = self._with_connections(number, names(asked, "links"))
        supposed = SimulatedFailure(number, links, brokers) if links or brokers else None
        known = self._known(supposed)
        self._supposed = supposed
        if known is None and supposed is not None:
            redraw(self.gathered, number, self.options, self._page_options())
            known = self._known(supposed)
        if supposed is None:
            return "Failures cleared."
        elements = joined([*(f"link {link}" for link in links), *(f"broker {broker}" for broker in brokers)])
        if known is None and self.gathered.pictures[number].kind == "relayed":
            return f"Cannot simulate the failure of {elements}: the search space is too large."
        if known is None:
            return f"No scenario covers the failure of {elements}, so no recovery routes apply."
        return f"Scenario {known} covers the failure of {elements}." if known else ""

    def _with_connections(self, number: int, links: tuple[str, ...]) -> tuple[str, ...]:
        """Return the links plus, in a bridged topology, the other links of their connections."""
        if not 0 <= number < len(self.gathered.topologies) or self.gathered.pictures[number].kind != "relayed":
            return links
        known = self._links(number)
        failed = {link.wire for link in known if link.id in links} - {None}
        return (*links, *(link.id for link in known if link.wire in failed and link.id not in links))

    def _known(self, supposed: SimulatedFailure | None) -> str | None:
        """Return the name of a failure's scenario, an empty string if it has none, or None if it is not drawn."""
        if supposed is None:
            return ""
        if not 0 <= supposed.topology < len(self.gathered.pictures):
            raise RequestRefused(422, "there is no such topology")
        picture = self.gathered.pictures[supposed.topology]
        if picture.kind not in ("routed", "relayed"):
            raise RequestRefused(
                422, "the studio simulates failures only in routed and bridged topologies; use `momlint check`"
            )
        for state in picture.states:
            names = (
                {picture.links[link].id for link in state.links},
                {picture.brokers[broker].id for broker in state.brokers},
            )
            if names == (set(supposed.links), set(supposed.brokers)) and not state.is_open:
                return state.name if state.kind == "colour" else ""
        return None

    def undo(self, asked: Mapping[str, Any]) -> str:
        """Undo the last edit, or raise `RequestRefused`."""
        self._require_current(asked)
        if not self._undo:
            raise RequestRefused(422, "there is nothing to undo")
        self.contents = {**self.contents, **self._undo.pop()}
        self.revision += 1
        self.gathered = self._gather()
        return "Undid the last edit."

    def save(self, asked: Mapping[str, Any]) -> str:
        """Write the changed files. Raise `RequestRefused` if one cannot be written or has changed on disk."""
        self._require_current(asked)
        changed, names = self.changed(), {}
        for file in changed:
            # Resolve symbolic links once, so that the checked path is the written path.
            real = os.path.realpath(file)
            if not self.access.has(real):
                raise RequestRefused(403, f"{file} is outside the topology's folder")
            if os.path.exists(real) and not os.path.isfile(real):
                raise RequestRefused(403, f"{file} is no longer a regular file")
            names[real] = file
        try:
            rewrite_files([Rewrite(real, self._saved[file], self.contents[file]) for real, file in names.items()])
        except OSError as error:
            file = names.get(error.filename, error.filename)
            if isinstance(error, FileChanged):
                message = f"{file} has changed on the disk since it was read; nothing was saved"
                raise RequestRefused(409, message) from error
            raise RequestRefused(500, f"cannot write {file}: {error.strerror or error}") from error
        for file in changed:
            self._saved[file] = self.contents[file]
        return f"Saved {joined(changed)}." if changed else "Nothing to save."

    # Helpers

    def _require_current(self, asked: Mapping[str, Any]) -> None:
        revision = asked.get("revision")
        if isinstance(revision, bool) or revision != self.revision:
            raise RequestRefused(409, "the topology was changed in another window; this window now shows that version")

    def _commit_edit(self, edited: Mapping[str, bytes]) -> None:
        """Store new file contents as an undo step, unless nothing changed."""
        if all(self.read(file) == data for file, data in edited.items()):
            return
        self._undo.append({file: self.read(file) for file in edited})
        del self._undo[:-_MAX_UNDONE]
        self.contents = {**self.contents, **edited}
        self.revision += 1
        self.gathered = self._gather()

    def _gather(self) -> PageContent:
        # Use one engine, because this runs after every edit.
        options = replace(self.options, engine="graph")
        content = gather(self._inputs, options, self.contents, looking=self._page_options())
        new = [file for file in self._files(content) if file not in self.contents]
        if new:
            # Keep newly included files in memory, so that changes on disk do not affect the session.
            for file in new:
                self._hold(file)
            content = gather(self._inputs, options, self.contents, looking=self._page_options())
        return content

    def _hold(self, file: str) -> None:
        """Load a file and record its content as the saved version, or raise `OSError`."""
        self.contents[file] = self.access.read(file)
        self._saved[file] = self.contents[file]

    def _page_options(self) -> PageOptions:
        return PageOptions(self._supposed, MAX_TRACES)


def _text(data: bytes) -> str | None:
    """Decode a file, or return None if it is not UTF-8 and so cannot be edited."""
    try:
        return data.decode("utf-8-sig")
    except UnicodeDecodeError:
        return None


#: The request handlers by URL path.
ACTIONS: dict[str, Callable[[StudioSession, Mapping[str, Any]], str]] = {
    "/change": StudioSession.change,
    "/text": StudioSession.write,
    "/fail": StudioSession.suppose,
    "/undo": StudioSession.undo,
    "/save": StudioSession.save,
}
