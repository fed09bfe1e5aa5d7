"""Assigns an index to each declared broker and resolves references to brokers.

A reference is given by the `number` of its document and its `path` in that document. Unknown names are collected here,
and `unknown` reports them later.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING

from momlint.base.globs import matching_names
from momlint.base.phrasing import phrase
from momlint.findings import Draft, Part, Place
from momlint.model.topology.resolution.context import ResolutionContext
from momlint.model.topology.resolved import Broker, Guard
from momlint.model.topology.sections.selector_text import has_selector_syntax
from momlint.model.topology.selectors import BrokerIndex
from momlint.model.topology.validation.validate import SECTIONS, Path
from momlint.model.topology.written_members import sites_of
from momlint.source.node_names import NO_NAMES, NodeNames

if TYPE_CHECKING:
    from momlint.model.topology.model import BrokerEntry, GuardEntry, TopologyFile


def guard_of(entry: GuardEntry | None) -> Guard | None:
    """Convert a validated `guard` entry to its record."""
    return None if entry is None else Guard(entry.split_horizon, entry.hops, entry.visited, entry.once)


class BrokerResolver:
    """The declared brokers, their indices by name, and the references to undeclared names."""

    def __init__(self, context: ResolutionContext, names: NodeNames = NO_NAMES) -> None:
        self._context = context
        self.names = names
        self.declared: list[Broker] = []
        self.index: dict[str, int] = {}
        self.unknown: dict[str, list[Place]] = {}
        #: The servers of each cluster that a design declares as one broker.
        self.clusters: Mapping[str, Sequence[str]] = {}
        self._hosted: dict[str, list[int]] = {}
        self._matches: dict[str, list[int]] = {}

    def resolve(self, completing: int) -> None:
        """Read the brokers of all documents. From document `completing` on, repeated brokers are merged."""
        for number, model in self._context.models:
            for name, place, entry in self._entries(number, model):
                if name in self.index and number >= completing and entry is not None:
                    self._merge(self.index[name], entry, place)
                    continue
                if name in self.index:
                    first = self.declared[self.index[name]].place
                    self._context.report_duplicate(
                        f"broker `{name}`", place._replace(part="key"), first._replace(part="key")
                    )
                    continue
                self.index[name] = len(self.declared)
                if entry is None:
                    self.declared.append(Broker(name, place))
                    continue
                self.declared.append(
                    Broker(
                        name,
                        place,
                        address=entry.address,
                        site=entry.site,
                        zone=entry.zone or None,
                        member_sites=sites_of(self._context.origins.members.get(name, ())),
                        tags=tuple(entry.tags or ()),
                        processing_ms=entry.processing_ms or 0.0,
                        availability=entry.availability,
                        transit=entry.transit,
                        external=entry.external,
                        guard=guard_of(entry.guard),
                        prefix=entry.prefix or "",
                    )
                )

    def _entries(self, number: int, model: TopologyFile) -> Iterator[tuple[str, Place, BrokerEntry | None]]:
        """Yield the brokers of a document. The entry of a cluster stands for each server that has none."""
        entries = model.brokers or {}
        for name, entry in entries.items():
            place = Place(number, ("brokers", name))
            if name in self.clusters:
                yield from ((server, place, entry) for server in self.clusters[name] if server not in entries)
            else:
                yield name, place, entry

    def named(self, name: str) -> list[int]:
        """Return the broker with a declared name, or the servers of the cluster with that name."""
        return [self.index[server] for server in self.clusters.get(name, (name,))]

    def with_servers(self, name: str, broker: int) -> list[int]:
        """Return the `broker` that `look_up` has found for a name, or all servers if that is the name of a cluster."""
        return self.named(name) if name in self.clusters else [broker]

    def _merge(self, index: int, entry: BrokerEntry, place: Place) -> None:
        """Merge settings from a broker's config file into its manifest entry. The manifest takes precedence."""
        broker = self.declared[index]
        self.declared[index] = replace(
            broker,
            guard=(broker.guard or Guard()).over(guard_of(entry.guard) or Guard()),
            prefix=broker.prefix or entry.prefix or "",
            transit=broker.transit and entry.transit,
            config_place=place,
        )

    def look_up(self, name: str, number: int, path: Path, part: Part = "entry") -> int | None:
        """Return the index of a broker by its id or deployed name. For any other name, record it and return None."""
        broker = self.index.get(name)
        meanings = list(self.names.aliases.get(name, ()))
        if broker is None and len(meanings) == 1:
            broker = self.index.get(meanings[0])
        if broker is None and name in self.clusters:
            broker = self.named(name)[0]
        if broker is None:
            self.unknown.setdefault(name, []).append(Place(number, path, part))
        return broker

    def look_up_list(self, names: Sequence[str], number: int, path: Path) -> tuple[tuple[int, ...], tuple[int, ...]]:
        """Return the known brokers of a list without repeats, and their source indices."""
        positions: dict[int, int] = {}
        for position, name in enumerate(names):
            original = self._context.source_index(number, path, position)
            broker = self.look_up(name, number, (*path, original))
            if broker is not None:
                positions.setdefault(broker, original)
        return tuple(positions), tuple(positions.values())

    def mark_parts(self, parts: Mapping[str, str]) -> None:
        """Record which brokers only model an internal step. `parts` maps their names to those of their owners."""
        for name, owner in parts.items():
            if name in self.index:
                self.declared[self.index[name]] = replace(
                    self.declared[self.index[name]], part_of=self.index.get(owner)
                )

    def mark_hosts(self, hosts: Mapping[str, str]) -> None:
        """Record which broker process runs each virtual host, account and internal step."""
        for name, host in hosts.items():
            if name in self.index:
                self.declared[self.index[name]] = replace(self.declared[self.index[name]], host=host)
                self._hosted.setdefault(host, []).append(self.index[name])

    def failing_with(self, name: str) -> tuple[int, ...]:
        """Return the broker of this name and everything that it runs. The result is empty for an unknown name."""
        hosted = tuple(self._hosted.get(name, ()))
        return (self.index[name], *hosted) if name in self.index else hosted

    def nodes_of(self, broker: int) -> tuple[int, ...]:
        """Return a broker and everything that it runs. The nodes of an external broker extend its address."""
        name = self.declared[broker].id
        others = enumerate(self.declared) if self.declared[broker].external else ()
        external = (number for number, other in others if other.external and other.id.startswith(f"{name}/"))
        return tuple(dict.fromkeys((*self.failing_with(name), *external)))

    @cached_property
    def selectable(self) -> BrokerIndex:
        """Return the brokers that selectors can match. Call `resolve` first."""
        return BrokerIndex({broker.id: broker for broker in self.declared})

    def look_up_pattern(self, pattern: str, number: int, path: Path, part: Part = "entry") -> list[int]:
        """Return the brokers that a name or a selector matches. Record the reference if there are none."""
        if pattern in self.index:
            return [self.index[pattern]]
        if pattern in self.clusters:
            return self.named(pattern)
        if not has_selector_syntax(pattern):
            named = self.look_up(pattern, number, path, part)
            return [] if named is None else [named]
        if pattern not in self._matches:
            ids = [*self.selectable.select(pattern, {})]
            ids += (id_ for alias in matching_names(pattern, self.names.aliases) for id_ in self.names.aliases[alias])
            ids += (id_ for cluster in matching_names(pattern, self.clusters) for id_ in self.clusters[cluster])
            matching = (self.index[id_] for id_ in dict.fromkeys(ids) if id_ in self.index)
            self._matches[pattern] = [broker for broker in matching if self.declared[broker].part_of is None]
        if not self._matches[pattern]:
            self.look_up(pattern, number, path, part)
        return self._matches[pattern]

    def report_none_declared(self) -> None:
        """Report that the topology declares no brokers, and mark every section as incomplete."""
        if "brokers" in self._context.section_places:
            place = self._context.section_places["brokers"]
        else:
            first = next(iter(self._context.documents[0].order), None) if self._context.documents else None
            place = Place(0, (first,), "key") if first is not None else Place(0, ())
        self._context.drafts.append(
            Draft("MOM102", place, phrase("no-brokers"), "list them under `brokers:`, one key for each")
        )
        self._context.incomplete.update(SECTIONS)
