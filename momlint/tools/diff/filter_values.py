"""Find the filter values that each destination gains or loses between two versions, for ``momlint diff``.

For example, removing ``"refund"`` from an SNS filter policy makes the queue behind it lose that value. A *sample* is a
message that is built from one value of a filter. Each sample is sent through both versions. `ends` is the pair of
brokers that a link connects.
"""

from __future__ import annotations

import json
from collections import defaultdict
from collections.abc import Iterator
from typing import NamedTuple

from momlint.findings.change_records import ChangedLine, ValueChange, ValueKind
from momlint.model.network.content import Sample, passage_of
from momlint.model.network.network import Link
from momlint.tools.flow.topology import OpenedTopology


class _Version:
    """The links of one version by their ends, without those for dead letters. An absent version has none."""

    def __init__(self, topology: OpenedTopology | None, *, is_old: bool) -> None:
        self._topology, self._is_old = topology, is_old
        self.network = topology.loaded.content if topology else None
        self.links: dict[tuple[str, str], list[Link]] = defaultdict(list)
        all_links = self.network.links if self.network else ()
        for link in all_links:
            if not passage_of(link).is_fallback:
                self.links[link.tail, link.head].append(link)
        self._brokers = {broker for ends in self.links for broker in ends}

    def samples(self, ends: tuple[str, str]) -> dict[Sample, None]:
        """Return the samples of all filters between two brokers."""
        if self.network is None:
            return {}
        return {sample: None for link in self.links.get(ends, ()) for sample in self.network.selection.samples(link)}

    def filters(self, ends: tuple[str, str]) -> set[object]:
        """Return values that stand for the filters between two brokers."""
        if self.network is None:
            return set()
        return {self.network.selection.signature(link) for link in self.links.get(ends, ())}

    def deliveries(self, ends: tuple[str, str], message: object) -> dict[str, Link]:
        """Return the brokers that a message reaches through the links between two brokers, each with such a link."""
        if self.network is None:
            return {}
        arrivals = self.network.arrivals_through(self.links.get(ends, ()), message)
        return {
            path[-1].head: path[0]
            for path, _ in reversed(arrivals)
            if not any(passage_of(link).is_fallback for link in path)
            and not any(self.network.selection.stop(path[:end], message) for end in range(1, len(path) + 1))
        }

    def may_deliver(self, source: str, goal: str, message: object) -> bool:
        """Return whether a message may reach a broker on any path but that of dead letters."""
        arrivals = self.network.arrivals(source, message, goal) if self.network else ()
        return any(not any(passage_of(link).is_fallback for link in path) for path, _ in arrivals)

    def rejection(self, ends: tuple[str, str], message: object, like: Link) -> _Rejection | None:
        """Return the filter between two brokers that comes closest to passing a message, or None if there is none."""
        if self.network is None:
            return None
        links = self.links.get(ends, ())
        misses = [(self.network.selection.miss((link,), message), link) for link in links]
        closest = min(misses, key=lambda pair: (pair[0].distance, pair[1].route.id != like.route.id), default=None)
        return closest and _Rejection(closest[1], closest[0].fields)

    def line(self, link: Link, field: str) -> ChangedLine:
        """Return the line at which a link's filter reads a field, or that of the link if it has no filter."""
        assert self._topology is not None
        assert self.network is not None
        place = self.network.selection.field_place(link, field)
        line = self._topology.line_at(link.owner.file_of(place), place.span)
        return ChangedLine(line.file, line.span.start.line, self._is_old)

    def shown(self, broker: str) -> str:
        """Return the name of a broker in text, or an empty string if this version has no link to or from it."""
        return self.network.names.shown(broker) if self.network and broker in self._brokers else ""


class _Rejection(NamedTuple):
    link: Link
    fields: tuple[str, ...]


def value_changes(old: OpenedTopology | None, new: OpenedTopology | None) -> Iterator[ValueChange]:
    """Yield the values that either version lists in a filter, and that reach a destination in only one of them."""
    before, after = _Version(old, is_old=True), _Version(new, is_old=False)
    for ends in sorted({*before.links, *after.links}):
        if before.filters(ends) == after.filters(ends):
            continue
        changes: dict[ValueChange, None] = {}
        olds, news = before.samples(ends), after.samples(ends)
        for sample in olds | news:
            if sample.values and not (sample in olds and sample in news):
                changes |= dict.fromkeys(_changes("lost", sample, ends, before, after))
                changes |= dict.fromkeys(_changes("gained", sample, ends, after, before))
        literal = {change._replace(is_example=True) for change in changes if not change.is_example}
        yield from (change for change in changes if change not in literal)


def _changes(
    kind: ValueKind, sample: Sample, ends: tuple[str, str], having: _Version, lacking: _Version
) -> Iterator[ValueChange]:
    """Yield a change for each broker that the sample reaches only in the version `having`, because of its value."""
    old, new = (having, lacking) if kind == "lost" else (lacking, having)
    source, message = ends[0], json.loads(sample.message)
    for goal, link in having.deliveries(ends, message).items():
        rejection = lacking.rejection(ends, message, link)
        if (rejection and sample.field not in rejection.fields) or lacking.may_deliver(source, goal, message):
            continue
        version, filtering = (lacking, rejection.link) if rejection and kind == "lost" else (having, link)
        yield ValueChange(
            kind=kind,
            breaking=kind == "lost",
            source=source,
            destination=goal,
            shown_source=new.shown(source) or old.shown(source),
            shown_destination=new.shown(goal) or old.shown(goal),
            field=sample.field,
            value=json.dumps(sample.values[0], ensure_ascii=False),
            is_example=not sample.is_literal,
            line=version.line(filtering, sample.field),
        )
