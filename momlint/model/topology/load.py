"""Turns the text of a topology file into a `Topology`, in which every name is a number.

Take this file, where ``hubs.yaml`` declares the broker ``hub``:

    include: [hubs.yaml]
    brokers:
      "shop-{n}": {for_each: {n: 1..3}}
    links: [{from: "shop-*", to: hub}]

`Loader.run` loads it in four steps:

1. *Validate.* A `DocumentReader` checks the file and ``hubs.yaml`` against the model. Each gives a *document*.
2. *Expand.* The short forms become the long form: three brokers in place of ``shop-{n}``, and then three links.
3. *Configure.* The readers translate the configuration files of a manifest into further documents. This file is no
   manifest.
4. *Resolve.* A `Resolver` joins the documents, and replaces ``hub`` and every other name with its number.

No mistake raises an exception. The step reports it and drops the entry, so one run shows all mistakes. The result is a
`LoadedTopology`, which also finds the line behind each entry of the long form.

Few files use every short form, so the expanders are imported only when a file needs them.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Sequence, Set
from typing import TYPE_CHECKING, TypeAlias

from momlint.base.access import Access
from momlint.base.phrasing import phrase
from momlint.findings import Part, Place, Position, Problem, Span
from momlint.model.topology.configuration import LinkDesign, LoweredConfiguration
from momlint.model.topology.files import IncludedFiles, directory
from momlint.model.topology.includes import DocumentReader, filled_documents
from momlint.model.topology.loaded import LoadedTopology
from momlint.model.topology.requirements.required_messages import reject_messages
from momlint.model.topology.resolution.links import LinkFacts
from momlint.model.topology.resolution.resolve import Resolver
from momlint.model.topology.resolved import Topology
from momlint.model.topology.short_forms.detecting import (
    entries_with_tables,
    has_selectors,
    keys_without_table,
    ranges_in_names,
)
from momlint.model.topology.short_forms.products import expand_product
from momlint.model.topology.spellings import SECTION_OF_BROKER_KEY
from momlint.model.topology.validation.validate import ValidatedDocument, changed, check_kinds
from momlint.source import Document, Source
from momlint.source.garbage_collector import collector_paused

if TYPE_CHECKING:
    from momlint.model.topology.model import BrokerEntry, TopologyFile

__all__ = [
    "Configure",
    "LoadedTopology",
    "Loader",
    "Reject",
    "broker_key_place",
    "config_place",
    "load_alone",
    "load_configuration",
    "load_source",
    "read_documents",
    "read_without_tables",
    "section_place",
    "version_place",
]

_START = Span(Position(1, 1), Position(1, 1))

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
    if access is None:
        access = Access.of(source.file)
    files = IncludedFiles(access, read, find)
    topologies = []
    with collector_paused():
        for number, document in enumerate(filled_documents(source)):
            loader = Loader(source, number, document, files)
            topologies.append(loader.run(configure, kinds, link_design))
    if not topologies and not source.problems:
        return [_empty_file(source, access)]
    return topologies


def _empty_file(source: Source, access: Access) -> LoadedTopology:
    help_ = "begin it with `momlint: 1`; `momlint init` writes a starter file"
    problem = Problem("MOM102", _START, phrase("empty-file"), help_, file=source.file)
    return LoadedTopology(source, 0, access, problems=[problem], sources=[source])


def read_documents(source: Source, access: Access, written_to: str | None = None) -> list[Loader]:
    """Validate and expand each non-empty document of a file with its includes, but resolve no names.

    With `written_to`, a path from the file, each document is a design whose only ``deployment`` is that folder.
    """
    files = IncludedFiles(access, None, None)
    loaders = []
    with collector_paused():
        for number, document in enumerate(filled_documents(source)):
            loaders.append(Loader(source, number, document, files, written_to=written_to).read())
    return loaders


def read_without_tables(source: Source, access: Access) -> list[Loader]:
    """Validate each non-empty document of a file with its includes, but expand nothing."""
    files = IncludedFiles(access, None, None)
    return [
        Loader(source, number, document, files).validate() for number, document in enumerate(filled_documents(source))
    ]


def load_alone(loaded: LoadedTopology, link_design: LinkDesign) -> LoadedTopology:
    """Load a document again as a design alone: without its ``deployment``, ``design`` and ``config`` keys."""
    source, document = loaded.documents[0]
    with collector_paused():
        loader = Loader(source, loaded.index, document, IncludedFiles(loaded.access, None, None), is_alone=True)
        return loader.run(None, None, link_design)


def load_configuration(
    configuration: LoweredConfiguration, access: Access, name: str, index: int = 0
) -> LoadedTopology:
    """Load the topology of broker configuration that has no manifest."""
    first = configuration.sources[0]
    loader = Loader(first, index, first.documents[0], IncludedFiles(access, None, None))
    loader.add_configuration(configuration)
    return loader.resolve(name, None)


class Loader:
    """Builds a `LoadedTopology` from one document. `checked` holds it and all further documents, once validated."""

    def __init__(
        self,
        source: Source,
        index: int,
        document: Document,
        files: IncludedFiles,
        *,
        is_alone: bool = False,
        written_to: str | None = None,
    ) -> None:
        self._is_alone = is_alone
        self._written_to = written_to
        self.loaded = LoadedTopology(source, index, files.access, sources=[source])
        self.checked = self.loaded.checked
        self._document = document
        self._files = files
        self._reader = DocumentReader(self.loaded, files)

    @property
    def included(self) -> Set[str]:
        """Return the real paths of the files that the document includes."""
        return self._reader.included

    def run(
        self, configure: Configure | None, kinds: Callable[[], Collection[str]] | None, link_design: LinkDesign | None
    ) -> LoadedTopology:
        """Take all four steps. `load_source` describes the arguments."""
        self.read(kinds)
        first_configured = None
        if configure is not None and self.is_manifest():
            configuration = configure(self.loaded, self._reader.refuse)
            if configuration is not None:
                first_configured = len(self.checked)
                self.add_configuration(configuration)
        return self.resolve(_stem(self.loaded.source.file), first_configured, link_design=link_design)

    def validate(self) -> Loader:
        """Take the first step."""
        self._reader.add(self.loaded.source, self._document)
        if self._is_alone or self._written_to:
            for checked in self.checked:
                checked.model = checked.model and _without_files(checked.model)
        if self._written_to and (main := self.checked[0]).model:
            main.model = changed(main.model, deployment=self._written_to, design=True)
        return self

    def read(self, kinds: Callable[[], Collection[str]] | None = None) -> Loader:
        """Take the first two steps."""
        self.validate()
        if kinds is not None and any(entry.kind is not None for entry in self._broker_entries()):
            for number, checked in enumerate(self.checked):
                _, document = self.loaded.documents[number]
                check_kinds(checked, document.root, number, kinds())
        self._expand()
        self._explain_mistakes()
        self.loaded.sources += self._reader.messages.sources.values()
        self.loaded.problems += self._reader.messages.problems
        return self

    def is_manifest(self) -> bool:
        """Return whether the documents name a deployment or broker configuration files."""
        return self._names_deployment() or any(entry.config for entry in self._broker_entries())

    def _names_deployment(self) -> bool:
        main = self.checked[0].model if self.checked else None
        return main is not None and bool(main.deployment)

    def _broker_entries(self) -> Iterator[BrokerEntry]:
        for checked in self.checked:
            if checked.model is not None and checked.model.brokers:
                yield from filter(None, checked.model.brokers.values())

    # Step 2: expand

    def _expand(self) -> None:
        """Replace the short forms. The brokers come first, because ``shop-*`` can only match brokers that exist."""
        self._read_tables()
        if any(entry.for_each or entry.excepted for entry in self._broker_entries()):
            from momlint.model.topology.short_forms.broker_ranges import BrokerExpander

            BrokerExpander(self.checked, self.loaded.origins).expand()
        if any(entry.cluster is not None for entry in self._broker_entries()):
            from momlint.model.topology.short_forms.members import fold_members

            fold_members(self.checked, self.loaded.origins)
        # The selectors of a deployment wait for its brokers.
        if not self._names_deployment():
            self.checked[:] = self.without_selectors(self.checked)
        self._expand_broker_lists()
        # The configuration of a manifest decides how its brokers forward, and not ``routing.product``.
        if not self.is_manifest():
            expand_product(self.checked)

    def _read_tables(self) -> None:
        """Read the rows of each ``for_each`` that names a table."""
        for number, checked in enumerate(self.checked):
            if checked.model is not None:
                checked.drafts += ranges_in_names(checked.model, number)
                checked.drafts += keys_without_table(checked, number)
        if any(any(entries_with_tables(checked)) for checked in self.checked):
            from momlint.model.topology.short_forms.row_tables import TableFiles
            from momlint.model.topology.short_forms.row_values import read_rows

            tables = TableFiles(self.loaded.documents, self._files.access)
            self.loaded.origins.row_accounts = read_rows(tables.open(self.checked))
            self.loaded.sources += tables.sources
            self.loaded.problems += tables.problems

    def without_selectors(
        self, documents: Sequence[ValidatedDocument], deployed: Sequence[Collection[str]] = ()
    ) -> list[ValidatedDocument]:
        """Return the documents with their selectors expanded. See `expand_selectors` for `deployed`."""
        if not any(checked.has_rows or (checked.model and has_selectors(checked.model)) for checked in documents):
            return list(documents)
        from momlint.model.topology.short_forms.selecting import expand_selectors

        trees = [tree for _, tree in self.loaded.documents]
        return expand_selectors(documents, trees, self.loaded.origins, self._reader.lost, deployed)

    def _expand_broker_lists(self) -> None:
        """Convert the ``neighbours``, ``publishes`` and ``subscribes`` of the brokers to links and topics."""
        if all(entry.model_fields_set.isdisjoint(SECTION_OF_BROKER_KEY) for entry in self._broker_entries()):
            return
        from momlint.model.topology.short_forms.broker_lists import NeighbourExpander, TopicExpander

        trees = [tree for _, tree in self.loaded.documents]
        NeighbourExpander(self.checked, trees, self.loaded.origins).expand()
        lost = self._reader.lost.union(*(checked.lost for checked in self.checked))
        TopicExpander(self.checked, self.loaded.origins).expand(is_partial="topics" in lost)

    def _explain_mistakes(self) -> None:
        """Reword the findings about keys that are in the wrong place, which needs all the documents."""
        if any(checked.unknown_keys for checked in self.checked):
            from momlint.model.topology.validation.valid_keys import explain_unknown_keys

            explain_unknown_keys(self.checked, has_files=self.is_manifest())
        if any(checked.drafts or "clients" in checked.order for checked in self.checked):
            from momlint.model.topology.validation.valid_keys import explain_mistaken_sections

            explain_mistaken_sections(self.checked, has_files=self.is_manifest())

    # Step 3: configure

    def add_configuration(self, configuration: LoweredConfiguration) -> None:
        """Add the documents and problems of broker configuration."""
        for source in configuration.sources:
            if source is not self.loaded.source:
                self.loaded.sources.append(source)
            self._reader.add(source, source.documents[0])
        self.loaded.problems += configuration.problems
        self.loaded.kinds = configuration.kinds
        self.loaded.configuration = configuration
        if configuration.routed and configuration.has_unknown_links:
            self._reader.lost.add("links")

    def with_configuration(
        self,
        configuration: LoweredConfiguration,
        share: Sequence[ValidatedDocument],
        name: str,
        index: int,
        workloads: Collection[str],
        link_design: LinkDesign,
    ) -> LoadedTopology:
        """Take the last two steps for one part of a deployment, and the `share` of the documents that concerns it.

        A file can describe several parts, so this loader stays unchanged.
        """
        loader = Loader(self.loaded.source, index, self._document, self._files)
        loader.loaded.sources[:] = self.loaded.sources
        loader.loaded.documents += self.loaded.documents
        loader.loaded.origins = self.loaded.origins
        loader.checked += share
        loader._reader.lost.update(self._reader.lost)
        loader.add_configuration(configuration)
        return loader.resolve(name, len(share), workloads, link_design)

    # Step 4: resolve

    def resolve(
        self,
        name: str,
        first_configured: int | None,
        workloads: Collection[str] = (),
        link_design: LinkDesign | None = None,
    ) -> LoadedTopology:
        """Resolve all names. The documents from `first_configured` on may add to the brokers of a manifest."""
        loaded = self.loaded
        if any(checked.is_too_large for checked in self.checked):
            loaded.problems = self.problems()
            return loaded

        directories = [directory(source.file) for source, _ in loaded.documents]
        resolver = Resolver(self.checked, directories, name, self._reader.lost, first_configured, loaded.origins)
        if link_design is not None:
            resolver.lower_kinds_with(link_design, loaded.locate)
        if loaded.configuration is None:
            loaded.topology = resolver.run(locate=loaded.locate)
        else:
            loaded.topology = _resolve_with(resolver, loaded.configuration, workloads)
        loaded.design = resolver.design
        loaded.designed = resolver.designed

        # The key ``message`` needs links that select messages by their content.
        has_messages = any(checked.messages for checked in self.checked)
        if has_messages and loaded.topology is not None and loaded.content is None:
            resolver.drafts += reject_messages(loaded.topology)
        loaded.problems = [*self.problems(), *map(loaded.problem, resolver.drafts)]
        return loaded

    def problems(self) -> list[Problem]:
        """Return the mistakes that the steps before the last have found."""
        drafts = self._reader.drafts()
        for checked in self.checked:
            drafts += checked.drafts
        return [*self.loaded.problems, *map(self.loaded.problem, drafts)]


def _without_files(model: TopologyFile) -> TopologyFile:
    """Return a document without the keys that name the brokers' files."""
    brokers = model.brokers and {
        name: changed(entry, config=None, kind=None) if entry and entry.config else entry
        for name, entry in model.brokers.items()
    }
    return changed(model, deployment=None, design=False, brokers=brokers)


def _resolve_with(
    resolver: Resolver, configuration: LoweredConfiguration, workloads: Collection[str]
) -> Topology | None:
    """Run a resolver with the facts of broker configuration that the topology language cannot state."""
    topology = resolver.run(
        has_routers=configuration.routed,
        products=set(configuration.kinds.values()),
        inlets=configuration.inlets,
        link_facts=LinkFacts.of(configuration),
        parts=configuration.parts,
        hosts=configuration.hosts,
        clusters=configuration.clusters,
        client_hops=configuration.client_hops,
        names=configuration.names,
        workloads=workloads,
    )
    if topology is not None:
        topology.distributions = configuration.distributions()
    return topology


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


def _stem(file: str) -> str:
    name = file.replace("\\", "/").rpartition("/")[2]
    for ending in (".yaml", ".yml", ".mom"):
        name = name.removesuffix(ending)
    return name or "estate"
