"""Indexes the declared facts of one version, and lists the input that may hide further ones."""

from __future__ import annotations

import os
from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from momlint.findings.change_records import ChangedLine
from momlint.model.facts.stores import Location
from momlint.model.network.facts import Ability, DeclaredStore, Fact, NameRules, UnknownFacts
from momlint.model.opened import Opened, raw_gaps, real_location
from momlint.readers.inputs.opened import OpenedDeployment
from momlint.source.gaps import Effect, has_effect
from momlint.tools.diff.edited_lines import line_of
from momlint.tools.flow.topology import OpenedTopology

#: A gap with one of these effects hides no store, right or binding.
_HARMLESS = Effect.ADDRESS | Effect.COUNT | Effect.OUTSIDE | Effect.CLIENTS


class BlindSpot(NamedTuple):
    """Input that was not evaluated. `identity` is the same in both versions unless the input was edited."""

    identity: Hashable
    line: ChangedLine
    #: What it may hide. None stands for any fact.
    extent: UnknownFacts | None = None
    #: The lines of its file.
    text: Sequence[str] = ()


def blind_spots(unit: Opened) -> Iterator[BlindSpot]:
    """Yield the gaps of a deployment that may hide facts."""
    sources = {source.file: source for loaded in unit.topologies for source in loaded.sources}
    linkless = unit.linkless_gaps if isinstance(unit, OpenedDeployment) else ()
    for gap in raw_gaps(unit, unit.topologies, linkless):
        if not has_effect(gap, _HARMLESS):
            name = gap.file or unit.source.file
            file, span = real_location(unit, name, gap.span)
            lines = sources[name].lines if name in sources else ()
            text = "".join(lines[gap.span.start.line - 1 : gap.span.start.line])
            identity = gap.code, "".join(text.split()) or os.path.basename(file)
            yield BlindSpot(identity, ChangedLine(file, span.start.line), text=lines)


def only_in(spots: Sequence[BlindSpot], others: Sequence[BlindSpot]) -> list[BlindSpot]:
    """Return the blind spots of which the other version has fewer."""
    surplus = Counter(spot.identity for spot in spots) - Counter(spot.identity for spot in others)
    return [spot for spot in spots if spot.identity in surplus]


class FactVersion:
    """The facts of some brokers in one version. Each broker has the name that it has in the new version."""

    def __init__(self, *, is_old: bool) -> None:
        self._is_old = is_old
        self._owners: dict[str, OpenedTopology] = {}
        self.stores: dict[tuple[str, str, str], DeclaredStore] = {}
        #: The noun and the name of the stores at each broker.
        self.store_names: dict[str, list[tuple[str, str]]] = defaultdict(list)
        self.rules: dict[Ability, NameRules] = {}
        self.unknown: list[BlindSpot] = []

    def add(self, topology: OpenedTopology, facts: Iterable[Fact], names: Mapping[str, str]) -> None:
        """Add the facts of the brokers that are keys of `names`, under the names that are its values."""
        for fact in facts:
            node = fact.ability.node if isinstance(fact, NameRules) else fact.node
            if isinstance(fact, UnknownFacts):
                if not node or node in names:
                    self._add_unknown(topology, fact._replace(node=names.get(node, "")))
            elif node not in names:
                continue
            elif isinstance(fact, DeclaredStore):
                locations = [fact.location, *(value.location for value in fact.settings.values())]
                self._owners.update((file, topology) for file, _ in locations)
                self.stores[names[node], fact.noun, fact.name] = fact._replace(node=names[node])
                self.store_names[names[node]].append((fact.noun, fact.name))
            else:
                self._add_rules(topology, fact, names[node])

    def _add_unknown(self, topology: OpenedTopology, fact: UnknownFacts) -> None:
        identity = fact.node, fact.hides, fact.text, fact.holder, fact.is_external
        line = line_of(topology, fact.location)
        self.unknown.append(BlindSpot(identity, line, fact, topology.lines_of(fact.location[0])))

    def _add_rules(self, topology: OpenedTopology, fact: NameRules, node: str) -> None:
        self._owners.update((rule.location[0], topology) for rule in fact.rules)
        if fact.restricted_at is not None:
            self._owners[fact.restricted_at[0]] = topology
        ability, fallback = fact.ability._replace(node=node), fact.fallback and fact.fallback._replace(node=node)
        earlier = self.rules[ability].rules if ability in self.rules else ()
        self.rules[ability] = fact._replace(ability=ability, fallback=fallback, rules=(*earlier, *fact.rules))

    def line(self, location: Location) -> ChangedLine:
        """Return the line of one of the facts."""
        return line_of(self._owners[location[0]], location)._replace(is_old=self._is_old)
