"""Loads the topologies in a file, follows their includes, and maps their entries to source locations.

`load_source` creates a `Loader` for each YAML document. The loader validates the document and its includes, adds the
broker configuration that it names, and resolves all names.

A `Place` is the path of an entry in a document. A `Draft` is a finding at a place, before it has a line and column.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, TypeAlias

from momlint.base.access import Access, Refused
from momlint.base.phrasing import phrase
from momlint.compat.wording import rewritten
from momlint.findings import Draft, Part, Place, Position, Problem, Related, Severity, SharedEntry, Span
from momlint.model.topology.alike_includes import AlikeIncludes
from momlint.model.topology.configuration import DesignedNetwork, LinkDesign, LoweredConfiguration
from momlint.model.topology.files import IncludedFiles, directory, is_address, is_pattern, join
from momlint.model.topology.requirements.required_messages import MessageFiles, reject_messages
from momlint.model.topology.resolution.links import LinkFacts
from momlint.model.topology.resolution.resolve import Resolver
from momlint.model.topology.resolved import Topology
from momlint.model.topology.rows import USED_BY_ENTRY
from momlint.model.topology.short_forms.detecting import (
    entries_with_tables,
    has_selectors,
    keys_without_table,
    ranges_in_names,
)
from momlint.model.topology.short_forms.origins import Origins
from momlint.model.topology.short_forms.products import expand_product
from momlint.model.topology.short_forms.shapes import ShapeExpander
from momlint.model.topology.spellings import SECTION_OF_BROKER_KEY
from momlint.model.topology.validation.quick import is_null
from momlint.model.topology.validation.validate import SECTIONS, ValidatedDocument, check_document, check_kinds
from momlint.source import Document, ScalarNode, Source, inside
from momlint.source.collector import collector_paused

if TYPE_CHECKING:
    from momlint.model.facts.durability import LinkDurability
    from momlint.model.network.content import ContentNetwork
    from momlint.model.topology.design import Design
    from momlint.model.topology.model import BrokerEntry

#: Includes within includes go no deeper than this.
_DEEPEST = 32
_MAX_FILES = 10_000
#: The sections in which one entry may stand for many failures or routes.
_SHARED_SECTIONS = (("failures", "tolerate"), ("failures", "recovery"), ("routing", "tables"), ("topics",))

_START = Span(Position(1, 1), Position(1, 1))


@dataclass(slots=True)
class LoadedTopology:
    """One document of a topology file, with its includes.

    `topology` is None if the document is unusable. `problems` excludes the main file's syntax errors, which are in
    `Source.problems`. `sources` and `documents` start with the main one, and `Place.document` indexes `documents`.
    `checked` holds the validated model of each document. Models and places use the long form, whereas `documents` are
    as written: `origins` maps a place to them.
    """

    source: Source
    index: int
    access: Access
    topology: Topology | None = None
    problems: list[Problem] = field(default_factory=list)
    sources: list[Source] = field(default_factory=list)
    documents: list[tuple[Source, Document]] = field(default_factory=list)
    checked: list[ValidatedDocument] = field(default_factory=list)
    #: The product or packaging format of each file that is not in the topology language.
    kinds: dict[str, str] = field(default_factory=dict)
    #: The broker configuration that the topology includes, if any.
    configuration: LoweredConfiguration | None = None
    origins: Origins = field(default_factory=Origins)
    #: What the file states about the brokers and links of `configuration`, if anything.
    design: Design | None = None
    #: What the product makes of the links with a ``kind``, unless the topology has a `configuration`.
    designed: DesignedNetwork | None = None

    @property
    def content(self) -> ContentNetwork | None:
        """Return the paths if the links select messages by their content. `topology` then has no filters."""
        return self.configuration.content if self.configuration else None

    @property
    def has_tables(self) -> bool:
        """Return whether a ``for_each`` repeats an entry for rows, or for the values of a mapping."""
        return any(checked.rows for checked in self.checked)

    def link_durability(self) -> dict[str, LinkDurability]:
        """Return what the broker configuration or the product says about the durability of each link, by link id."""
        if self.designed is not None:
            from momlint.model.network.durability import link_durability

            return link_durability(self.designed.network)
        return self.configuration.link_durability() if self.configuration else {}

    def source_of(self, place: Place) -> Source:
        """Return the source file that contains a topology entry."""
        return self.documents[self.origins.written(place).document][0]

    def locate(self, place: Place) -> tuple[str, Span, tuple[Span, ...]]:
        """Return the file and span of a topology entry, and the spans of the aliases and merge keys that lead to it.

        A missing key is located at its nearest ancestor. A value that a row fills is located at its cell.
        """
        cell = self.origins.cell_of(place)
        return self.locate_entry(place) if cell is None else (*cell, ())

    def locate_entry(self, place: Place) -> tuple[str, Span, tuple[Span, ...]]:
        """Like `locate`, but stay in the written entry if a row fills the place."""
        if place.setting is not None:
            return *place.setting, ()
        place = self.origins.written(place)
        source, document = self.documents[place.document]
        located = document.locate(place.path, place.part)
        span = located.span
        node = document.find(place.path) if place.within is not None else None
        if place.within is not None and isinstance(node, ScalarNode):
            span = inside(node, source.lines, *place.within) or span
        return source.file, span, tuple(located.via)

    def locate_written(self, place: Place) -> tuple[str, Span] | None:
        """Return the file and span of a key, or None if its entry does not have it."""
        written = self.origins.written(place)
        if written.path[-1] != place.path[-1] or self.documents[written.document][1].find(written.path) is None:
            return None
        return self.locate_entry(place)[:2]

    def file_of(self, place: Place) -> str:
        """Return the file that `locate` finds. This needs no nodes, which a generated document builds on demand."""
        cell = self.origins.cell_of(place) or place.setting
        return self.documents[self.origins.written(place).document][0].file if cell is None else cell[0]

    def entry_of_row(self, place: Place) -> Related | None:
        """Return the written entry behind a place that `locate` finds in a row."""
        return Related(*self.locate_entry(place)[:2], USED_BY_ENTRY) if self.origins.cell_of(place) else None

    def shared_entry(self, place: Place) -> SharedEntry | None:
        """Return a mark if the written entry at a place stands for many brokers, links, routes or failures."""
        if place.setting is not None:
            return None
        if (match := self.origins.match_of(place)) is not None:
            entry = self.entry_of_row(place)
            rows_of = f"{entry.file}:{entry.span.start.line}" if entry else ""
            return SharedEntry(_printable(match.name), match.total, rows_of)
        return SharedEntry() if any(place.path[: len(section)] == section for section in _SHARED_SECTIONS) else None

    def problem(self, draft: Draft) -> Problem:
        """Resolve a finding's location to a file, line and column."""
        file, span, via = self.locate(draft.place)
        related = [Related(file, place, "used through this alias or merge key") for place in via]
        seen = {(file, span)}
        for other in draft.related:
            other_file, other_span, _ = self.locate(other.place)
            # Two uses of one anchor have the same location.
            if (other_file, other_span) not in seen:
                seen.add((other_file, other_span))
                related.append(Related(other_file, other_span, other.message))
        if entry := self.entry_of_row(draft.place):
            related.append(entry)
        return Problem(
            draft.code,
            span,
            message=rewritten(draft.message, _printable),
            help=_printable(draft.help),
            related=tuple(related),
            file=file,
            label=_printable(draft.label),
            data=draft.data,
            severity=Severity.WARNING if draft.warned else None,
            kind=draft.kind,
            shared_entry=self.shared_entry(draft.place),
        )


#: Reports a file that cannot be used, with the place that names it, a message and a help line.
Reject: TypeAlias = Callable[[Place, str, str], None]
#: Reads the configuration files that a manifest names. It returns None if it can read none.
Configure: TypeAlias = Callable[[LoadedTopology, Reject], LoweredConfiguration | None]


def load_source(
    source: Source,
    read: Callable[[str], Source] | None = None,
    find: Callable[[str], Sequence[str]] | None = None,
    access: Access | None = None,
    configure: Configure | None = None,
    kinds: Callable[[], Collection[str]] | None = None,
    link_design: LinkDesign | None = None,
) -> list[LoadedTopology]:
    """Load each non-empty YAML document of a file. Mistakes become problems, never exceptions.

    `access` limits includes, by default to the file's folder. `read` and `find` replace the reading and globbing of
    included files. `configure` reads a manifest's configuration files. `kinds` returns the products that a
    broker's ``kind`` may name; None allows any. Without `link_design`, a link with a ``kind`` leaves ``links``
    incomplete. An empty file gives one result with a problem.
    """
    with collector_paused():
        if access is None:
            access = Access.of(source.file)
        files = IncludedFiles(access, read, find)
        loaded = [
            Loader(source, number, document, files).run(configure, kinds, link_design)
            for number, document in enumerate(filled_documents(source))
        ]
    if not loaded and not source.problems:
        empty = LoadedTopology(source, 0, access, sources=[source])
        empty.problems.append(
            Problem(
                "MOM102",
                _START,
                phrase("empty-file"),
                "begin it with `momlint: 1`; `momlint init` writes a starter file",
                file=source.file,
            )
        )
        return [empty]
    return loaded


def read_documents(source: Source, access: Access) -> list[Loader]:
    """Validate each non-empty document of a file with its includes, but resolve no names."""
    files = IncludedFiles(access, None, None)
    with collector_paused():
        return [
            Loader(source, number, document, files).read() for number, document in enumerate(filled_documents(source))
        ]


def load_configuration(
    configuration: LoweredConfiguration, access: Access, name: str, index: int = 0
) -> LoadedTopology:
    """Load the topology of broker configuration that has no manifest."""
    first = configuration.sources[0]
    load = Loader(first, index, first.documents[0], IncludedFiles(access, None, None))
    load.add_configuration(configuration)
    return load.resolve(name, None)


def config_place(document: int, broker: str) -> Place:
    """Return the location of a broker's ``config`` key in a manifest."""
    return Place(document, ("brokers", broker, "config"))


def broker_key_place(document: int, broker: str, *key: str) -> Place:
    """Return the location of a broker's name, or of one of its keys."""
    return Place(document, ("brokers", broker, *key), "key")


def section_place(document: int, section: str, part: Part = "entry") -> Place:
    """Return the location of a top-level entry."""
    return Place(document, (section,), part)


def version_place(document: int, broker: str) -> Place:
    """Return the location of a broker's ``version`` value in a manifest."""
    return Place(document, ("brokers", broker, "version"), "value")


def filled_documents(source: Source) -> list[Document]:
    """Return the documents of a file that are not empty."""
    return [document for document in source.documents if document.root is not None and not is_null(document.root)]


class Loader:
    """Builds a `LoadedTopology` from one document."""

    def __init__(self, source: Source, index: int, document: Document, files: IncludedFiles) -> None:
        self.loaded = LoadedTopology(source, index, files.access, sources=[source])
        self.document = document
        self.files = files
        self.checked = self.loaded.checked
        self.drafts: list[Draft] = []
        # The include cycles, and the includes beyond the limits.
        self.circles = AlikeIncludes()
        self.too_many = AlikeIncludes()
        self.messages = MessageFiles(files.access)
        # The sections that an unreadable file may have added to.
        self.lost: set[str] = set()
        # The real paths of the files that have been included.
        self.done: set[str] = set()
        # The real paths of the files in the current chain of includes.
        self.chain: list[str] = [files.access.identity(source.file)]

    def run(
        self, configure: Configure | None, kinds: Callable[[], Collection[str]] | None, link_design: LinkDesign | None
    ) -> LoadedTopology:
        """Load the document, its includes and the configuration files that its brokers name."""
        self.read(kinds)
        own_count = len(self.checked)
        configuration = configure(self.loaded, self.refuse) if self.is_manifest() and configure is not None else None
        if configuration is not None:
            self.add_configuration(configuration)
        completing = None if configuration is None else own_count
        return self.resolve(_stem(self.loaded.source.file), completing, link_design=link_design)

    def read(self, kinds: Callable[[], Collection[str]] | None = None) -> Loader:
        """Validate the document and its includes, and expand their short forms."""
        self.add(self.loaded.source, self.document)
        if kinds is not None and any(entry.kind is not None for entry in self._broker_entries()):
            for number, checked in enumerate(self.checked):
                check_kinds(checked, self.loaded.documents[number][1].root, number, kinds())
        self._expand_rows()
        if any(entry.cluster is not None for entry in self._broker_entries()):
            from momlint.model.topology.short_forms.members import fold_members

            fold_members(self.checked, self.loaded.origins)
        # The selectors of a deployment wait for its brokers.
        if not (self.checked[0].model and self.checked[0].model.deployment):
            self.checked[:] = self.without_selectors(self.checked)
        self._expand_broker_lists()
        if not self.is_manifest():
            expand_product(self.checked)
        if any(checked.unknown_keys for checked in self.checked):
            from momlint.model.topology.validation.valid_keys import explain_unknown_keys

            explain_unknown_keys(self.checked, has_files=self.is_manifest())
        if any(checked.drafts or "clients" in checked.order for checked in self.checked):
            from momlint.model.topology.validation.mistaken_sections import explain_mistaken_sections

            explain_mistaken_sections(self.checked, has_files=self.is_manifest())
        self.loaded.sources += self.messages.sources.values()
        self.loaded.problems += self.messages.problems
        return self

    def is_manifest(self) -> bool:
        """Return whether the documents name a deployment or broker configuration files."""
        has_deployment = any(checked.model and checked.model.deployment for checked in self.checked[:1])
        return has_deployment or any(entry.config for entry in self._broker_entries())

    def _broker_entries(self) -> Iterator[BrokerEntry]:
        for checked in self.checked:
            if checked.model is not None and checked.model.brokers:
                yield from filter(None, checked.model.brokers.values())

    def _expand_rows(self) -> None:
        for number, checked in enumerate(self.checked):
            if checked.model is not None:
                checked.drafts += ranges_in_names(checked.model, number)
                checked.drafts += keys_without_table(checked, number)
        # The expanders are imported late to keep start-up fast.
        if any(any(entries_with_tables(checked)) for checked in self.checked):
            from momlint.model.topology.short_forms.row_tables import TableFiles
            from momlint.model.topology.short_forms.row_values import read_rows

            tables = TableFiles(self.loaded.documents, self.files.access)
            self.loaded.origins.unselected_rows = read_rows(tables.open(self.checked))
            self.loaded.sources += tables.sources
            self.loaded.problems += tables.problems
        if any(entry.for_each or entry.excepted for entry in self._broker_entries()):
            from momlint.model.topology.short_forms.broker_ranges import BrokerExpander

            BrokerExpander(self.checked, self.loaded.origins).expand()

    def without_selectors(
        self, documents: Sequence[ValidatedDocument], deployed: Sequence[Collection[str]] = ()
    ) -> list[ValidatedDocument]:
        """Return the documents with their selectors expanded. See `expand_selectors` for `deployed`."""
        if not any(checked.has_rows or (checked.model and has_selectors(checked.model)) for checked in documents):
            return list(documents)
        from momlint.model.topology.short_forms.selecting import expand_selectors  # imported late to keep start-up fast

        trees = [tree for _, tree in self.loaded.documents]
        return expand_selectors(documents, trees, self.loaded.origins, self.lost, deployed)

    def _expand_broker_lists(self) -> None:
        """Convert the ``neighbours``, ``publishes`` and ``subscribes`` of the brokers to links and topics."""
        if all(entry.model_fields_set.isdisjoint(SECTION_OF_BROKER_KEY) for entry in self._broker_entries()):
            return
        # Imported late to keep start-up fast.
        from momlint.model.topology.short_forms.neighbours import NeighbourExpander
        from momlint.model.topology.short_forms.topics import TopicExpander

        trees = [tree for _, tree in self.loaded.documents]
        NeighbourExpander(self.checked, trees, self.loaded.origins).expand()
        lost = self.lost.union(*(checked.lost for checked in self.checked))
        TopicExpander(self.checked, self.loaded.origins).expand(is_partial="topics" in lost)

    def with_configuration(
        self,
        configuration: LoweredConfiguration,
        share: Sequence[ValidatedDocument],
        name: str,
        index: int,
        workloads: Collection[str],
        link_design: LinkDesign,
    ) -> LoadedTopology:
        """Return the topology of a configuration and of the `share` of the documents that concerns it."""
        loader = Loader(self.loaded.source, index, self.document, self.files)
        loader.loaded.sources[:] = self.loaded.sources
        loader.loaded.documents += self.loaded.documents
        loader.loaded.origins = self.loaded.origins
        loader.checked += share
        loader.lost = set(self.lost)
        loader.add_configuration(configuration)
        return loader.resolve(name, len(share), workloads, link_design)

    def problems(self) -> list[Problem]:
        """Return the mistakes that validation and includes have found."""
        # An include cycle also explains any excess depth.
        drafts = [*self.drafts, *(self.circles.drafts() or self.too_many.drafts())]
        drafts += [draft for checked in self.checked for draft in checked.drafts]
        return [*self.loaded.problems, *map(self.loaded.problem, drafts)]

    def add_configuration(self, configuration: LoweredConfiguration) -> None:
        """Add the documents and problems of broker configuration."""
        for source in configuration.sources:
            if source is not self.loaded.source:
                self.loaded.sources.append(source)
            self.add(source, source.documents[0])
        self.loaded.problems += configuration.problems
        self.loaded.kinds = configuration.kinds
        self.loaded.configuration = configuration
        if configuration.routed and configuration.has_unknown_links:
            self.lost.add("links")

    def resolve(
        self, name: str, completing: int | None, workloads: Collection[str] = (), link_design: LinkDesign | None = None
    ) -> LoadedTopology:
        """Resolve all names. Documents from index `completing` on may add to brokers that a manifest declares."""
        loaded = self.loaded
        if any(checked.is_too_large for checked in self.checked):
            loaded.problems = self.problems()
            return loaded
        directories = [directory(source.file) for source, _ in loaded.documents]
        resolver = Resolver(self.checked, directories, name, self.lost, completing, loaded.origins)
        if link_design is not None:
            resolver.lower_kinds_with(link_design, loaded.locate)
        if (files := loaded.configuration) is None:
            loaded.topology = resolver.run(locate=loaded.locate)
        else:
            loaded.topology = resolver.run(
                has_routers=files.routed,
                products=set(files.kinds.values()),
                inlets=files.inlets,
                link_facts=LinkFacts.of(files),
                parts=files.parts,
                hosts=files.hosts,
                clusters=files.clusters,
                client_hops=files.client_hops,
                names=files.names,
                workloads=workloads,
            )
            if loaded.topology is not None:
                loaded.topology.distributions = files.distributions()
        loaded.design, loaded.designed = resolver.design, resolver.designed
        has_messages = any(checked.messages for checked in self.checked)
        if has_messages and loaded.topology is not None and loaded.content is None:
            resolver.drafts += reject_messages(loaded.topology)
        loaded.problems = [*self.problems(), *map(loaded.problem, resolver.drafts)]
        return loaded

    def add(self, source: Source, document: Document) -> None:
        """Validate a document, then read its includes."""
        assert document.root is not None
        number = len(self.loaded.documents)
        self.loaded.documents.append((source, document))
        shapes = ShapeExpander(number, self.loaded.origins)
        checked = check_document(shapes.expand(document.root), number, included=number > 0)
        checked.drafts += shapes.drafts
        checked.lost |= shapes.lost
        self.checked.append(checked)
        if checked.model is None:
            return
        self.messages.read(source, document, number, checked)
        if number and checked.model.deployment is not None:
            place = Place(number, ("deployment",), "key")
            self.refuse(place, phrase("deployment-in-include"), "move `deployment` to the file that includes this one")
        for position, entry in enumerate(checked.model.include or ()):
            kept = checked.kept.get(("include",))
            place = Place(number, ("include", position if kept is None else kept[position]))
            self.include(entry, place, source)

    def include(self, entry: str, place: Place, source: Source) -> None:
        """Include the files that one path or glob pattern in `source` matches."""
        relative = "paths are relative to the file that includes them"
        name = join(directory(source.file), entry)
        if is_address(name):
            self.refuse(place, phrase("include-is-url", entry=entry), relative)
            return
        try:
            files = self.files.find(name) if is_pattern(name) else [name]
            keys = [self.files.access.identity(file) for file in files]
        except Refused as error:
            self.refuse(place, phrase("unreadable-file", file=entry, why=error.strerror), error.help)
            return
        except (OSError, ValueError):
            # A null character, or a surrogate: no file can be called that.
            self.refuse(place, phrase("not-a-path", path=entry), relative)
            return
        if not files:
            self.refuse(place, phrase("no-file-matches", entry=entry), relative)
        for file, key in zip(files, keys, strict=True):
            self.include_file(file, key, entry, place)

    def include_file(self, file: str, key: str, entry: str, place: Place) -> None:
        """Include one file. `key` is its real path, and `entry` is the text that named it."""
        if key in self.chain:
            if len(self.chain) == 1:
                message = phrase("self-include", entry=entry)
            else:
                message = phrase("circular-include", entry=entry, file=file)
            self.circles.add(place, message, "a file may not include itself, nor a file that includes it")
            return
        if key in self.done:
            return  # A file is included only once.
        if len(self.chain) > _DEEPEST or len(self.done) >= _MAX_FILES:
            message = phrase("includes-too-many")
            self.too_many.add(place, message, f"at most {_DEEPEST} deep, {_MAX_FILES} in all")
            self.lost.update(SECTIONS)
            return
        self.done.add(key)
        try:
            included = self.files.read(file)
        except Refused as error:
            self.refuse(place, phrase("unreadable-file", file=file, why=error.strerror), error.help)
            return
        except OSError as error:
            reason = (error.strerror or type(error).__name__).lower()
            self.refuse(
                place,
                phrase("unreadable-file", file=file, why=reason),
                "paths are relative to the file that includes them",
            )
            return
        self.loaded.sources.append(included)
        for problem in included.problems:
            self.loaded.problems.append(_in_file(problem, included.file))
            if problem.code != "MOM103":
                self.lost.update(SECTIONS)
        self.chain.append(key)
        for document in filled_documents(included):
            self.add(included, document)
        self.chain.pop()

    def refuse(self, place: Place, message: str, help_: str) -> None:
        """Report a file that cannot be used. Names that it might declare are then not reported as unknown."""
        self.drafts.append(Draft("MOM102", place, message, help_))
        self.lost.update(SECTIONS)


def _printable(text: str) -> str:
    """Escape control characters, so that they never reach a terminal."""
    if text.isprintable():
        return text
    return "".join(letter if letter.isprintable() else repr(letter)[1:-1] for letter in text)


def _in_file(problem: Problem, file: str) -> Problem:
    return replace(problem, file=problem.file or file)


def _stem(file: str) -> str:
    name = file.replace("\\", "/").rpartition("/")[2]
    for ending in (".yaml", ".yml", ".mom"):
        name = name.removesuffix(ending)
    return name or "estate"
