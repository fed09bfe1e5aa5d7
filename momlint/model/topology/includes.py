"""Validates a document, and then each file that it includes, depth first.

Suppose that ``main.yaml`` includes ``sites/*.yaml``, and that each of those files includes ``../hubs.yaml``. The
documents are then ``main.yaml``, the first site, ``hubs.yaml`` and the other sites. A file counts only once.

A file that cannot be read might have declared any name. Every section then counts as *lost*, so that the missing names
get no findings of their own.

Includes that have the same mistake share one finding.
"""

from __future__ import annotations

from dataclasses import replace

from momlint.base.access import Refused
from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place, RelatedDraft
from momlint.model.topology.files import IncludedFiles, directory, is_address, is_pattern, join
from momlint.model.topology.loaded import LoadedTopology
from momlint.model.topology.requirements.required_messages import MessageFiles
from momlint.model.topology.short_forms.shapes import ShapeExpander
from momlint.model.topology.validation.quick import is_null
from momlint.model.topology.validation.validate import SECTIONS, check_document
from momlint.source import Document, Source

#: Includes within includes go no deeper than this.
_DEEPEST = 32
_MAX_FILES = 10_000
_RELATIVE = "paths are relative to the file that includes them"

#: The largest number of related locations for one include error.
_MAX_RELATED = 20


def filled_documents(source: Source) -> list[Document]:
    """Return the documents of a file that are not empty."""
    return [document for document in source.documents if document.root is not None and not is_null(document.root)]


class DocumentReader:
    """Adds documents to a `LoadedTopology`. `lost` holds the sections that an unreadable file may have added to."""

    def __init__(self, loaded: LoadedTopology, files: IncludedFiles) -> None:
        self.lost: set[str] = set()
        self.messages = MessageFiles(files.access)
        self._loaded = loaded
        self._files = files
        self._refusals: list[Draft] = []
        self._cycles = AlikeIncludes()
        self._beyond_limits = AlikeIncludes()
        #: The real paths of all included files, and of those in the current chain of includes.
        self.included: set[str] = set()
        self._chain: list[str] = [files.access.identity(loaded.source.file)]

    def drafts(self) -> list[Draft]:
        """Return the mistakes in the includes."""
        cycles = self._cycles.drafts()
        if cycles:  # A cycle also explains any excess depth.
            return [*self._refusals, *cycles]
        return [*self._refusals, *self._beyond_limits.drafts()]

    def refuse(self, place: Place, message: str, help_: str) -> None:
        """Report a file that cannot be used."""
        self._refusals.append(Draft("MOM102", place, message, help_))
        self.lost.update(SECTIONS)

    def add(self, source: Source, document: Document) -> None:
        """Validate a document, then read its includes."""
        assert document.root is not None
        number = len(self._loaded.documents)
        self._loaded.documents.append((source, document))
        shapes = ShapeExpander(number, self._loaded.origins)
        checked = check_document(shapes.expand(document.root), number, included=number > 0)
        checked.drafts += shapes.drafts
        checked.lost |= shapes.lost
        self._loaded.checked.append(checked)
        if checked.model is None:
            return

        self.messages.read(source, document, number, checked)
        if number > 0 and checked.model.deployment is not None:
            place = Place(number, ("deployment",), "key")
            self.refuse(place, phrase("deployment-in-include"), "move `deployment` to the file that includes this one")

        # Validation drops invalid items, so the position of an item in the model may differ from that in the file.
        written_positions = checked.kept.get(("include",))
        for position, entry in enumerate(checked.model.include or ()):
            written = position if written_positions is None else written_positions[position]
            self._include(entry, Place(number, ("include", written)), source)

    def _include(self, entry: str, place: Place, source: Source) -> None:
        """Include the files that one path or glob pattern in `source` matches."""
        name = join(directory(source.file), entry)
        if is_address(name):
            self.refuse(place, phrase("include-is-url", entry=entry), _RELATIVE)
            return
        try:
            files = self._files.find(name) if is_pattern(name) else [name]
            real_paths = [self._files.access.identity(file) for file in files]
        except Refused as error:
            self.refuse(place, phrase("unreadable-file", file=entry, why=error.strerror), error.help)
            return
        except (OSError, ValueError):
            # A null character, or a surrogate: no file can be called that.
            self.refuse(place, phrase("not-a-path", path=entry), _RELATIVE)
            return
        if not files:
            self.refuse(place, phrase("no-file-matches", entry=entry), _RELATIVE)
        for file, real_path in zip(files, real_paths, strict=True):
            if self._may_include(file, real_path, entry, place):
                self._include_file(file, real_path, place)

    def _may_include(self, file: str, real_path: str, entry: str, place: Place) -> bool:
        """Return whether a file is new, and within the limits. `entry` is the text that named it."""
        if real_path in self._chain:
            if len(self._chain) == 1:
                message = phrase("self-include", entry=entry)
            else:
                message = phrase("circular-include", entry=entry, file=file)
            self._cycles.add(place, message, "a file may not include itself, nor a file that includes it")
            return False
        if real_path in self.included:
            return False
        if len(self._chain) > _DEEPEST or len(self.included) >= _MAX_FILES:
            self._beyond_limits.add(place, phrase("includes-too-many"), f"at most {_DEEPEST} deep, {_MAX_FILES} in all")
            self.lost.update(SECTIONS)
            return False
        return True

    def _include_file(self, file: str, real_path: str, place: Place) -> None:
        self.included.add(real_path)
        try:
            source = self._files.read(file)
        except Refused as error:
            self.refuse(place, phrase("unreadable-file", file=file, why=error.strerror), error.help)
            return
        except OSError as error:
            reason = (error.strerror or type(error).__name__).lower()
            self.refuse(place, phrase("unreadable-file", file=file, why=reason), _RELATIVE)
            return

        self._loaded.sources.append(source)
        self._loaded.includes.append(source)
        for problem in source.problems:
            self._loaded.problems.append(replace(problem, file=problem.file or source.file))
            if problem.code != "MOM103":  # Only a repeated key leaves the rest of the file readable.
                self.lost.update(SECTIONS)

        self._chain.append(real_path)
        for document in filled_documents(source):
            self.add(source, document)
        self._chain.pop()


class AlikeIncludes:
    """Collects the includes with one kind of mistake. The first is reported, and the others are related locations."""

    def __init__(self) -> None:
        self.first: tuple[Place, str, str] | None = None
        self.others: list[Place] = []

    def add(self, place: Place, message: str, help_: str) -> None:
        if self.first is None:
            self.first = place, message, help_
        else:
            self.others.append(place)

    def drafts(self) -> list[Draft]:
        if self.first is None:
            return []
        place, message, help_ = self.first
        others = list(dict.fromkeys(other for other in self.others if other != place))
        if others:
            message = phrase(
                "same-include-error", message=message, count=len(others), s="" if len(others) == 1 else "s"
            )
        related = tuple(RelatedDraft(other, "the same here") for other in others[:_MAX_RELATED])
        return [Draft("MOM102", place, message, help_, related=related)]
