"""Holds a loaded topology, and finds the line behind each of its entries.

The checks know only the long form of a topology. Take this line:

    links: [{from: "shop-*", to: hub}]

It becomes a link for each shop, and a check that blames the third one names the `Place` ``("links", 2)``. The file has
no such entry. `Origins` maps that place back to ``("links", 0)``, and `LoadedTopology.locate` returns its line and
columns. A `Draft` is a finding at a place, and `LoadedTopology.problem` gives it that location.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from momlint.base.access import Access
from momlint.findings import Draft, Place, Problem, Related, Severity, SharedEntry, Span
from momlint.findings.wording import rewritten
from momlint.model.topology.configuration import DesignedNetwork, LoweredConfiguration
from momlint.model.topology.resolved import Broker, Topology
from momlint.model.topology.rows import USED_BY_ENTRY
from momlint.model.topology.short_forms.origins import Origins
from momlint.model.topology.spellings import SCENARIO_KEYS
from momlint.model.topology.validation.validate import ValidatedDocument, only_accepts_losses
from momlint.source import Document, ScalarNode, Source, inside

if TYPE_CHECKING:
    from momlint.model.facts.backlogs import LinkDurability
    from momlint.model.network.content import ContentNetwork
    from momlint.model.topology.design import Design
    from momlint.model.topology.sections.links import BrokerEntry, LinkEntry

#: The sections in which one entry may stand for many failures or routes.
_SHARED_SECTIONS = (("failures", "tolerate"), ("failures", "recovery"), ("routing", "tables"), ("topics",))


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
    #: The included files among the `sources`, also those without a readable document.
    includes: list[Source] = field(default_factory=list, kw_only=True)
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
    def only_accepts_losses(self) -> bool:
        """Return whether the document has only the section ``changes``."""
        return only_accepts_losses(self.checked)

    @property
    def has_tables(self) -> bool:
        """Return whether a ``for_each`` repeats an entry for rows, or for the values of a mapping."""
        return any(checked.rows for checked in self.checked)

    @property
    def has_only_text(self) -> bool:
        """Return whether all rows are text that a trial can edit. Those of Parquet and of a DataFrame are not."""
        return all(rows[0].entry.table.is_text for checked in self.checked for rows in checked.rows.values() if rows)

    def link_durability(self) -> dict[str, LinkDurability]:
        """Return what the broker configuration or the product says about the durability of each link, by link id."""
        if self.designed is not None:
            from momlint.model.network.durability import link_durability

            return link_durability(self.designed.network)
        of_files = self.configuration.link_durability() if self.configuration else {}
        return self.design.with_external_backlogs(of_files) if self.design else of_files

    def broker_entry(self, broker: Broker) -> BrokerEntry | None:
        """Return the keys of a broker in the long form, or None if it has none."""
        model = self.checked[broker.place.document].model
        return ((model and model.brokers) or {}).get(broker.id)

    def link_entries(self) -> Iterator[tuple[Place, LinkEntry]]:
        """Yield the entries of ``links`` in the long form, each with the place that its links have."""
        for number, checked in enumerate(self.checked):
            links = (checked.model and checked.model.links) or ()
            for position, entry in zip(checked.kept.get(("links",), range(len(links))), links, strict=True):
                yield Place(number, ("links", position)), entry

    def failure_items(self) -> Iterator[tuple[Place, str]]:
        """Yield the items of the groups and of the scenarios in the long form, each with its place."""
        for number, checked in enumerate(self.checked):
            if checked.model is None:
                continue
            sections: dict[tuple[str, ...], Mapping[str, Sequence[str] | None] | None] = {
                ("groups",): checked.model.groups
            }
            if checked.model.failures is not None:
                sections.update({("failures", key): getattr(checked.model.failures, key) for key in SCENARIO_KEYS})
            for section, lists in sections.items():
                for name, written in (lists or {}).items():
                    path, items = (*section, name), written or ()
                    for position, item in zip(checked.kept.get(path, range(len(items))), items, strict=True):
                        yield Place(number, (*path, position)), item

    def reading_order(self, place: Place) -> int:
        """Return a number that sorts places by the order in which their files were read."""
        return place.document

    def source_of(self, place: Place) -> Source:
        """Return the source file that contains a topology entry."""
        return self.documents[self.origins.written(place).document][0]

    @property
    def has_owners(self) -> bool:
        """Return whether any entry of ``topics`` has an owner."""
        return self.topology is not None and any(entry.owner for entry in self.topology.entries)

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
        severity = Severity.WARNING if draft.warned else None
        return Problem(
            draft.code,
            span,
            message=rewritten(draft.message, _printable),
            help=_printable(draft.help),
            related=tuple(related),
            file=file,
            label=_printable(draft.label),
            data=draft.data,
            severity=Severity.NOTE if draft.noted else severity,
            kind=draft.kind,
            shared_entry=self.shared_entry(draft.place),
        )


def _printable(text: str) -> str:
    """Escape control characters, so that they never reach a terminal."""
    if text.isprintable():
        return text
    return "".join(letter if letter.isprintable() else repr(letter)[1:-1] for letter in text)
