"""Answer the editor's requests to find, rename and complete the names of brokers and topics.

`momlint.tools.fixing.renaming` finds the occurrences of names, and this module converts them to the protocol's types.
"""

from __future__ import annotations

from collections.abc import Callable

from lsprotocol import types as lsp
from pygls.exceptions import JsonRpcException

from momlint.checking import Unit
from momlint.findings import Position, Span
from momlint.model.topology.key_reference import TopologyKey
from momlint.model.topology.load import LoadedTopology
from momlint.tools.fixing.renaming import NameOccurrence, RenameRefused, rename
from momlint.tools.lsp.completing import DeclaredNames, names_in, offers, word_before
from momlint.tools.lsp.editor import Editor, range_of, uri_of
from momlint.tools.lsp.hovering import key_at
from momlint.tools.lsp.texts import EditorEdit, EditorPosition, EditorRange, EditorText

_OFFERED = {
    "key": lsp.CompletionItemKind.Property,
    "value": lsp.CompletionItemKind.EnumMember,
    "broker": lsp.CompletionItemKind.Module,
    "client": lsp.CompletionItemKind.Class,
    "topic": lsp.CompletionItemKind.Event,
    "link": lsp.CompletionItemKind.Reference,
    "colour": lsp.CompletionItemKind.Color,
    "group": lsp.CompletionItemKind.Folder,
}


class NameRequests:
    """Answers requests about names. `known` holds the last names that each input declared."""

    def __init__(self, editor: Editor) -> None:
        self.known: dict[Unit, DeclaredNames] = {}
        self._editor = editor
        self._folder = editor.folder

    def _topologies(self, unit: Unit) -> list[LoadedTopology]:
        """Return the topologies of an input, or an empty list if it is unreadable."""
        try:
            return self._folder.opened(unit).topologies
        except OSError:
            return []

    def named(self, unit: Unit) -> list[tuple[LoadedTopology, list[NameOccurrence]]]:
        """Return the topologies of an input with their name occurrences, or an empty list if it is unreadable."""
        try:
            return self._folder.uses(unit)
        except OSError:
            return []

    def use_at(self, uri: str, position: lsp.Position) -> tuple[Unit, NameOccurrence] | None:
        """Return the deployment or topology and name occurrence at a position, or None."""
        location = self._editor.at(uri, position)
        if location is None:
            return None
        file, text, spot = location
        place = text.place(spot)
        for unit in self._folder.units(file):
            for _, names in self.named(unit):
                for use in names:
                    if use.file == file and use.span.start <= place <= use.span.end:
                        return unit, use
        return None

    def key_at(self, file: str, place: Position) -> tuple[TopologyKey, Span] | None:
        """Return the key of the topology file at a position, with its span, or None."""
        for unit in self._folder.units(file):
            for loaded, _ in self.named(unit):
                for source, document in loaded.documents:
                    if source.file == file and (found := key_at(document.root, place)):
                        return found
        return None

    def definition(self, params: lsp.DefinitionParams) -> list[lsp.Location]:
        """Return where the name at a position is declared."""
        return self._places(params.text_document.uri, params.position, lambda use: use.declares)

    def references(self, params: lsp.ReferenceParams) -> list[lsp.Location]:
        """Return where the name at a position occurs."""
        with_declaration = params.context.include_declaration
        return self._places(params.text_document.uri, params.position, lambda use: with_declaration or not use.declares)

    def _places(self, uri: str, position: lsp.Position, wanted: Callable[[NameOccurrence], bool]) -> list[lsp.Location]:
        occurrence = self.use_at(uri, position)
        if occurrence is None:
            return []
        unit, target = occurrence
        places: dict[tuple[str, Span], lsp.Location] = {}
        for _, names in self.named(unit):
            if not any((use.file, use.span) == (target.file, target.span) for use in names):
                continue
            for use in names:
                if (use.kind, use.name) == (target.kind, target.name) and wanted(use):
                    places[use.file, use.span] = lsp.Location(uri_of(use.file), self._editor.range(use.file, use.span))
        return list(places.values())

    def prepare_rename(self, params: lsp.PrepareRenameParams) -> lsp.PrepareRenamePlaceholder | None:
        """Return the name at a position, or None if there is none to rename."""
        occurrence = self.use_at(params.text_document.uri, params.position)
        if occurrence is None:
            return None
        use = occurrence[1]
        return lsp.PrepareRenamePlaceholder(self._editor.range(use.file, use.span), use.name)

    def rename(self, params: lsp.RenameParams) -> lsp.WorkspaceEdit | None:
        """Return the edits that rename the broker or topic at a position."""
        occurrence = self.use_at(params.text_document.uri, params.position)
        if occurrence is None:
            raise _refused("the cursor is not on a broker or topic name")
        unit, use = occurrence
        try:
            changes = rename(
                self._folder.opened(unit),
                use,
                params.new_name,
                self._folder.read,
                lambda contents: self._folder.open_with(unit, contents),
            )
        except RenameRefused as error:
            raise _refused(str(error)) from error
        by_file: dict[str, list[EditorEdit]] = {}
        for change in changes:
            text = self._editor.text(change.file)
            by_file.setdefault(change.file, []).append(EditorEdit(text.stretch(change.span), change.text))
        return self._editor.edit(by_file)

    def complete(self, params: lsp.CompletionParams) -> lsp.CompletionList:
        """Return the completions at a position."""
        location = self._editor.at(params.text_document.uri, params.position)
        if location is None:
            return lsp.CompletionList(is_incomplete=False, items=[])
        file, text, spot = location
        before = text.before(spot)
        cursor = text.spot(text.place(spot))
        word = EditorText(word_before(before), self._editor.encoding)
        start = EditorPosition(cursor.line, cursor.unit - word.spot_of_end().unit)
        items = [
            lsp.CompletionItem(
                offer.label,
                kind=_OFFERED[offer.kind],
                detail=offer.detail or None,
                documentation=offer.documentation or None,
                text_edit=lsp.TextEdit(range_of(EditorRange(start, cursor)), offer.insert),
            )
            for offer in offers(before, self._names_for(file))
        ]
        return lsp.CompletionList(is_incomplete=False, items=items)

    def _names_for(self, file: str) -> DeclaredNames:
        """Return the names declared in a file's topologies. Use the last known names while the text is invalid."""
        units = self._folder.units(file) or [unit for unit in self.known if unit == file]
        for unit in units:
            self.learn_names(unit)
        return DeclaredNames.union(self.known[unit] for unit in units)

    def learn_names(self, unit: Unit) -> None:
        """Remember the names that an input declares, unless its text is too broken to show any broker."""
        names = DeclaredNames.union(map(names_in, self._topologies(unit)))
        if names.brokers or unit not in self.known:
            self.known[unit] = names


def _refused(text: str) -> JsonRpcException:
    return JsonRpcException(text, code=lsp.LSPErrorCodes.RequestFailed.value)
