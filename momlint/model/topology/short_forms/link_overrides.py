"""Merges each entry that names both its brokers into the link that a pattern has made between them.

    - {between: [hq, "shop-*"], cost: 2, latency_ms: 10}
    - {between: [hq, shop-7], latency_ms: 600}

gives ``shop-7`` one link, with a cost of 2 and 600 ms. An entry with ``id``, ``connection`` or ``topics`` is a link of
its own. A row that names both brokers overrides a pattern too, and an entry without rows overrides that row.

A one-way entry with nothing but ``backlog`` gives its limits to one direction of any two-way link, even as a pattern:

    - {between: [hub, "shop-*"], durable: true, backlog: {max_messages: 20000}}
    - {from: hub, to: "shop-*", backlog: {max_messages: 3000000}}
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from momlint.base.phrasing import phrase
from momlint.model.topology.rows import Row
from momlint.model.topology.short_forms.detecting import is_backlog_override
from momlint.model.topology.short_forms.expansion import Expansion
from momlint.model.topology.validation.validate import changed

if TYPE_CHECKING:
    from momlint.model.topology.model import LinkEntry

_ENDS = frozenset({"between", "source", "target"})
#: The keys that may have a value for each direction.
_DIRECTED = frozenset({"cost", "latency_ms", "backlog"})


@dataclass(slots=True)
class _Link:
    """An expanded link, with its document and its index there."""

    expansion: Expansion
    index: int
    entry: LinkEntry
    is_merged: bool = False

    @property
    def ends(self) -> tuple[str, ...]:
        return tuple(self.entry.between) or (self.entry.source, self.entry.target)

    @property
    def directions(self) -> frozenset[str]:
        forth, back = "->".join(self.ends), "->".join(reversed(self.ends))
        return frozenset((forth, back) if self.entry.between else (forth,))


def apply_overrides(expansions: Sequence[Expansion]) -> None:
    """Apply the overrides of all documents, whose links are expanded, and remove their entries."""
    documents: list[list[_Link]] = []
    of_patterns: list[_Link] = []
    of_rows: list[_Link] = []
    written: list[_Link] = []
    for expansion in expansions:
        indexed = expansion.indexed(("links",), expansion.model.links or ())
        documents.append([_Link(expansion, index, entry) for index, entry in indexed])
        for link in documents[-1]:
            match = expansion.origins.match_at(expansion.place("links", link.index))
            if match is None:
                written.append(link)
            elif match.row is not None and _names_both_ends(match.row, expansion):
                of_rows.append(link)
            else:
                of_patterns.append(link)
    of_backlogs = _backlog_overrides([*of_patterns, *of_rows, *written])
    _override(_unmerged(of_patterns), _unmerged(of_rows))
    _override(_unmerged([*of_patterns, *of_rows]), _unmerged(written))
    for override, links in of_backlogs:
        for link in _unmerged(links):
            _set_backlog(link, override)
    for expansion, links in zip(expansions, documents, strict=True):
        if links:
            expansion.model.links = [link.entry for link in links if not link.is_merged]
            expansion.set_positions(("links",), [link.index for link in links if not link.is_merged], ("links",))


def _unmerged(links: Sequence[_Link]) -> list[_Link]:
    return [link for link in links if not link.is_merged]


def _backlog_overrides(links: Sequence[_Link]) -> list[tuple[_Link, list[_Link]]]:
    """Mark the one-way entries that only give two-way links a ``backlog`` as merged. Return each with those links."""
    candidates = [link for link in links if is_backlog_override(link.entry)]
    two_way: dict[frozenset[str], list[_Link]] = {}
    overridable = links if candidates else ()
    for link in overridable:
        if link.entry.between:
            two_way.setdefault(frozenset(link.ends), []).append(link)
    overrides = []
    for link in candidates:
        if frozenset(link.ends) in two_way:
            link.is_merged = True
            overrides.append((link, two_way[frozenset(link.ends)]))
    return overrides


def _set_backlog(link: _Link, override: _Link) -> None:
    """Give some directions of a link the ``backlog`` of an override, and record where each direction's is written."""
    origins, place = link.expansion.origins, link.expansion.place("links", link.index, "backlog")
    if not isinstance(link.entry.backlog, dict):
        for direction in link.directions:
            origins.add(place.below(direction), place)
    written = override.expansion.place("links", override.index, "backlog")
    for direction in _by_direction(override, "backlog"):
        is_by_direction = isinstance(override.entry.backlog, dict)
        origins.add(place.below(direction), written.below(direction) if is_by_direction else written)
    link.entry = changed(link.entry, backlog=_directed_value(link, override, "backlog"))
    link.entry.model_fields_set.add("backlog")


def _names_both_ends(row: Row, expansion: Expansion) -> bool:
    ends = row.model.between or (row.model.source, row.model.target)
    return all(expansion.brokers.is_name(end, row.values) for end in ends)


def _override(generated: Sequence[_Link], named: Sequence[_Link]) -> None:
    """Merge each of the `named` links into the `generated` ones between its brokers."""
    if not generated:
        return
    overrides: dict[frozenset[str], _Link] = {}
    for link in named:
        if not (link.entry.id or link.entry.connection) and link.entry.topics is None:
            # A repeated entry stays a link, which resolution reports as a duplicate.
            overrides.setdefault(link.directions, link)
    if not overrides:
        return
    by_ends: dict[frozenset[str], list[_Link]] = {}
    for link in generated:
        by_ends.setdefault(frozenset(link.ends), []).append(link)
    # An entry for one direction wins over one for both.
    for override in sorted(overrides.values(), key=lambda link: not link.entry.between):
        candidates = by_ends.get(frozenset(override.ends), ())
        _apply(override, [link for link in candidates if link.directions & override.directions])


def _apply(override: _Link, links: Sequence[_Link]) -> None:
    """Change the stated keys of the `links` that share a direction with an override."""
    keys = override.entry.model_fields_set - _ENDS - {"for_each", "where", "group_by"}
    covered = {direction for link in links for direction in link.directions}
    for link in links:
        override.is_merged = True
        if override.directions < link.directions and not (keys and keys <= _DIRECTED):
            _report_one_way(override)
            return
        link.entry = changed(link.entry)
        # The order of the ends says which of them dials a leaf connection.
        if not override.directions <= covered or (override.entry.kind == "leaf" and override.entry.between):
            _make_two_way(link, override)
        for key in sorted(keys):
            if key == "backlog" and not link.directions <= _by_direction(override, key).keys():
                _set_backlog(link, override)
                continue
            value = _directed_value(link, override, key) if key in _DIRECTED else getattr(override.entry, key)
            setattr(link.entry, key, value)
            _locate(link, override, key)
        for end, targets in (override.entry.alternatives or {}).items():
            indexed = override.expansion.indexed(("links", override.index, "alternatives", end), targets)
            link.expansion.checked.kept["links", link.index, "alternatives", end] = [index for index, _ in indexed]
            _locate(link, override, "alternatives", end)


def _make_two_way(link: _Link, override: _Link) -> None:
    link.entry = changed(link.entry, source="", target="")
    link.entry.model_fields_set.difference_update(_ENDS)
    link.entry.between = override.entry.between
    _locate(link, override, "between")


def _directed_value(link: _Link, override: _Link, key: str) -> object:
    """Return the cost, latency or backlog of a link. A direction that the override omits keeps its value."""
    stated = getattr(override.entry, key)
    if not isinstance(stated, dict) and link.directions <= override.directions:
        return stated
    values = _by_direction(link, key) | _by_direction(override, key)
    elsewhere = override.directions - link.directions
    return {direction: value for direction, value in values.items() if direction not in elsewhere}


def _by_direction(link: _Link, key: str) -> dict[str, object]:
    if key not in link.entry.model_fields_set or getattr(link.entry, key) is None:
        return {}
    value = getattr(link.entry, key)
    return value if isinstance(value, dict) else dict.fromkeys(sorted(link.directions), value)


def _locate(link: _Link, override: _Link, *path: str) -> None:
    """Record that a key of a link is written in its override."""
    written = override.expansion.place("links", override.index, *path)
    link.expansion.origins.add(link.expansion.place("links", link.index, *path), written)


def _report_one_way(override: _Link) -> None:
    expansion = override.expansion
    message = phrase("one-way-override", end=override.ends[0], other_end=override.ends[1])
    help_ = "write `between` to change both directions, or give both entries an `id` to add a link"
    expansion.report("MOM102", expansion.origins.written(expansion.place("links", override.index)), message, help_)
    expansion.checked.incomplete.add("links")
