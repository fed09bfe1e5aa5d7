"""Expands the links that have rows, or whose ends or ``alternatives`` are selectors.

For each match of the first end, the second end is matched with its bindings. So ``["pop-{z}-*", "core-{z}-*"]`` links
the brokers within each zone.

An entry that names both its brokers overrides the link that a pattern has made between them:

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
from itertools import groupby
from typing import TYPE_CHECKING, NamedTuple, TypeAlias

from momlint.base.name_patterns import Bindings, substitute
from momlint.base.phrasing import phrase
from momlint.findings import Place
from momlint.model.topology.rows import Row
from momlint.model.topology.sections.selector_text import ATTRIBUTE, SelectorList
from momlint.model.topology.selectors import BrokerIndex, Selected
from momlint.model.topology.short_forms.detecting import is_backlog_override
from momlint.model.topology.short_forms.empty_entries import empty_requirement
from momlint.model.topology.short_forms.expansion import MAX_ENTRIES, Expansion, substituted, variables_in
from momlint.model.topology.short_forms.failover_selectors import failover_targets, report_two_patterns, target_sides
from momlint.model.topology.short_forms.origins import Match
from momlint.model.topology.short_forms.row_selectors import refuse_overlapping_filters, usable_rows
from momlint.model.topology.short_forms.variables import Side, check_variables
from momlint.model.topology.validation.validate import Path, changed

if TYPE_CHECKING:
    from momlint.model.topology.model import FilterEntry, LinkEntry

#: The first mesh that links each two brokers, with the values of its variables for them.
_Meshed: TypeAlias = dict[frozenset[str], tuple["LinkEntry", Bindings]]

_ENDS = frozenset({"between", "source", "target"})
#: The keys that may have a value for each direction.
_DIRECTED = frozenset({"cost", "latency_ms", "backlog"})


def expand_links(expansion: Expansion, first_free: int) -> None:
    """Replace each link with selectors by its matches. These get the indices from `first_free` on."""
    links: list[LinkEntry] = []
    indices: list[int] = []
    written = expansion.indexed(("links",), expansion.model.links or ())
    expanders = [_LinkExpander(expansion, entry, ("links", index)) for index, entry in written]
    # Count the links of all entries first, so that too many are refused before any is made.
    all_starts = [expander.starts_by_row() if expander.is_shared else [] for expander in expanders]
    meshed: _Meshed = {}
    for (index, entry), expander, starts in zip(written, expanders, all_starts, strict=True):
        if starts is None or expansion.checked.is_too_large:
            expansion.lose("links")
            continue
        if expander.is_shared:
            matches = expander.expand(starts, first_free, meshed)
            links += matches
            indices += range(first_free, first_free + len(matches))
            first_free += len(matches)
        else:
            links.append(expander.with_alternatives(entry, _Pair(*expander.ends, [{}]), ("links", index)))
            indices.append(index)
        expander.report_idle_alternatives()
        expander.check_variables()
    if expansion.model.links:
        expansion.model.links = links
        expansion.set_positions(("links",), indices, ("links",))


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


class _Pair(NamedTuple):
    """The ends of one link, and each set of values with which the entry joins them.

    `table_row` is its row of ``for_each``, if the entry has one.
    """

    tail: str
    head: str
    rows: list[Bindings]
    table_row: Row | None = None

    @property
    def bindings(self) -> Bindings:
        """Return the values for the link's attributes, on which all `rows` agree."""
        return self.rows[0]


class _Start(NamedTuple):
    """A broker at the first end, with its `values` and the brokers that these select at the second end."""

    tail: str
    values: Bindings
    heads: Selected


#: The starts of an entry, for each of its rows or for None.
_StartsByRow: TypeAlias = list[tuple[Row | None, list[_Start]]]


class _LinkExpander:
    """Expands the written link at `path`."""

    def __init__(self, expansion: Expansion, entry: LinkEntry, path: Path) -> None:
        self._expansion = expansion
        self._entry = entry
        self._path = path
        self.ends = (entry.between[0], entry.between[1]) if entry.between else (entry.source, entry.target)
        self.is_shared = bool(entry.for_each) or any(map(expansion.brokers.is_selector, self.ends))
        end_paths: Sequence[Path] = (("between", 0), ("between", 1)) if entry.between else (("from",), ("to",))
        self._end_places = [Place(expansion.number, (*path, *end), "value") for end in end_paths]
        self._sides = [
            Side(self.ends[0], self._end_places[0], "from", selects_others=True),
            Side(self.ends[1], self._end_places[1], "to", selects_others=True),
        ]
        for key, targets in (entry.alternatives or {}).items():
            key_path = (*path, "alternatives", key)
            self._sides.append(Side(key, expansion.place(*key_path).key, "alternatives"))
            self._sides += target_sides(expansion, targets, key_path)
        self._rows = expansion.checked.rows.get(path, [])
        self._has_links = False
        # The keys of `alternatives` that have matched an end.
        self._used_keys: set[str] = set()

    def expand(self, starts: _StartsByRow, first_index: int, meshed: _Meshed) -> list[LinkEntry]:
        """Expand the entry to its links, and report its mistakes. A mistake leaves no link.

        A mesh adds its links to `meshed`, and shares those that an earlier mesh has added.
        """
        expansion, entry = self._expansion, self._entry
        used = sorted(set(variables_in(_attributes(entry))))
        by_key: dict[tuple[object, ...], _Pair] = {}
        for row, row_starts in starts:
            self._add_pairs(by_key, row, row_starts, used)
        pairs = [*by_key.values()]
        if self._is_mesh():
            firsts = [meshed.setdefault(frozenset((pair.tail, pair.head)), (entry, pair.bindings)) for pair in pairs]
            pairs = [
                pair for pair, first in zip(pairs, firsts, strict=True) if not self._is_in_other_mesh(pair, *first)
            ]
        # Links share their attributes if these use the same values.
        attributes: dict[tuple[object, ...], LinkEntry] = {}
        links = []
        for index, (pair, name) in enumerate(zip(pairs, self._names(pairs), strict=True), first_index):
            model = pair.table_row.model if pair.table_row else entry
            values = (id(model), *map(pair.bindings.get, used))
            if values not in attributes:
                attributes[values] = substituted(_attributes(model), pair.bindings)
            if entry.between:
                link = changed(attributes[values], between=[pair.tail, pair.head])
            else:
                link = changed(attributes[values], source=pair.tail, target=pair.head)
            if pair.table_row and pair.table_row.members and link.topics:
                link.topics = self._filters_of_group(pair, link.topics, index, name)
            with expansion.in_row(pair.table_row):
                links.append(self.with_alternatives(link, pair, ("links", index)))
                expansion.add_match(("links", index), self._path, name, len(pairs), pair.bindings)
        if not entry.for_each and (pairs or not by_key):
            self._check_pattern(pairs, links)
        self._locate_listed_ends(pairs, first_index)
        return self._with_unique_ids(pairs, links)

    def _filters_of_group(self, pair: _Pair, shared: Sequence[FilterEntry], index: int, name: str) -> list[FilterEntry]:
        """Return the filters of a link with ``group_by``. `shared` are the written ones, with the group's values.

        Neighbouring filters that use other columns are repeated together, for each row of the group.
        """
        expansion, group = self._expansion, pair.table_row
        assert group is not None
        own_columns = group.entry.columns.keys() - group.values.keys()
        of_rows = {use.path[1] for use in group.entry.uses if use.variable in own_columns}
        filters: dict[tuple[object, ...], FilterEntry] = {}
        for uses_rows, run in groupby(range(len(shared)), of_rows.__contains__):
            written = [(position, expansion.place(*self._path, "topics", position)) for position in run]
            rows = group.members if uses_rows else [group]
            unordered = []
            for row in rows:
                for position, entry_place in written:
                    item = shared[position]
                    if uses_rows:
                        item = substituted(row.model.topics[position], {**pair.bindings, **row.values})
                        if row.entry.table.frame is not None:
                            unordered.append((row, item))
                    key = tuple(vars(item).values())
                    if uses_rows and key in filters:
                        continue
                    place = expansion.place("links", index, "topics", len(filters))
                    filters[key if uses_rows else (*key, position)] = item
                    if uses_rows:
                        expansion.origins.add_match(place, Match(entry_place, item.filter, len(group.members), row))
                    else:
                        expansion.origins.add_match(place, Match(entry_place, name, len(self._rows), row))
            refuse_overlapping_filters(expansion, unordered, written[0][1])
        return list(filters.values())

    def _is_mesh(self) -> bool:
        entry = self._entry
        is_plain = not (entry.for_each or entry.id or entry.alternatives)
        return bool(entry.between) and self.ends[0] == self.ends[1] and is_plain

    def _is_in_other_mesh(self, pair: _Pair, first: LinkEntry, bindings: Bindings) -> bool:
        """Return whether the `first` mesh that joins a pair is another entry, with the same attributes for it."""
        entry = self._entry
        if first.between == entry.between:
            return False  # A copy of an entry is a mistake.
        return vars(substituted(_attributes(first), bindings)) == vars(substituted(_attributes(entry), pair.bindings))

    def _check_pattern(self, pairs: Sequence[_Pair], links: Sequence[LinkEntry]) -> None:
        """Report an entry without rows that leaves a variable unbound, or makes no link."""
        expansion, place = self._expansion, self._expansion.place(*self._path)
        if pairs:
            expansion.warn_of_unbound(_attributes(links[0]), list(pairs[0].bindings), place)
        elif not any("*" in end or ATTRIBUTE.search(end) for end in self.ends):  # A mesh may have only one broker.
            help_ = "write `*` in place of a variable to link the brokers to each other"
            expansion.checked.drafts.append(empty_requirement(place, self.ends[1], phrase("paired-with-itself"), help_))

    def starts_by_row(self) -> _StartsByRow | None:
        """Match the ends in every row. Return None after a mistake, or for too many links."""
        expansion = self._expansion
        rows: Sequence[Row | None] | None = [None]
        if self._entry.for_each:
            rows = usable_rows(expansion, self._rows, self._sides)
        if rows is None:
            return None
        starts_by_row = []
        for row in rows:
            with expansion.in_row(row):
                starts = self._starts(row.values if row else {})
            if starts is None:
                return None
            starts_by_row.append((row, starts))
        return starts_by_row

    def _starts(self, given: Bindings) -> list[_Start] | None:
        """Match both ends with the values of one row. Return None after a mistake, or for too many links."""
        expansion = self._expansion
        tails = expansion.select(self.ends[0], given, self._end_places[0])
        if tails is None:
            return None
        used = list(variables_in(self.ends[1]))
        heads_by_values: dict[tuple[str | None, ...], Selected] = {}
        starts = []
        count = 0
        for tail, tail_rows in tails.items():
            for tail_values in tail_rows:
                bindings = {**given, **tail_values} if tail_values else given
                values = tuple(map(bindings.get, used))
                if values not in heads_by_values:
                    heads = expansion.select(self.ends[1], bindings, self._end_places[1])
                    if heads is None:
                        return None
                    heads_by_values[values] = heads
                starts.append(_Start(tail, bindings, heads_by_values[values]))
                count += len(heads_by_values[values])
            if count // 2 > MAX_ENTRIES:
                break
        is_mesh = bool(self._entry.between) and self.ends[0] == self.ends[1]
        return starts if expansion.fits(count // 2 if is_mesh else count, expansion.place(*self._path)) else None

    def _add_pairs(
        self,
        pairs: dict[tuple[object, ...], _Pair],
        row: Row | None,
        starts: Sequence[_Start],
        in_attributes: Sequence[str],
    ) -> None:
        """Add the links of one row to `pairs`. Two brokers get several if rows or tags give other attributes."""
        is_two_way = bool(self._entry.between)
        is_directed = any(isinstance(value, dict) for value in (self._entry.cost, self._entry.latency_ms))
        model = id(row.model) if row else None
        if row and row.members:
            model = id(row)  # Each group has its own filters.
        joined: set[tuple[str, str]] = set()
        for tail, tail_values, heads in starts:
            for head, head_rows in heads.items():
                if (tail == head and not self._is_one_link(row)) or (is_two_way and (head, tail) in joined):
                    continue
                joined.add((tail, head))
                for head_values in head_rows:
                    bindings = {**tail_values, **head_values}
                    values = (model, *map(bindings.get, in_attributes))
                    key = (tail, head, values)
                    if row and is_two_way and not is_directed and (head, tail, values) in pairs:
                        key = (head, tail, values)
                    pairs.setdefault(key, _Pair(tail, head, [], row)).rows.append(bindings)

    def _is_one_link(self, row: Row | None) -> bool:
        """Return whether a row without lists names both ends. It is then a mistake if they are one broker."""
        if row is None or not all(isinstance(cell, str) for cell in row.entry.table.rows[row.number]):
            return False
        return all(self._expansion.brokers.is_name(end, row.values) for end in self.ends)

    def check_variables(self) -> None:
        """Warn of a misspelt or ambiguous variable, unless the entry has another finding."""
        expansion, entry = self._expansion, self._entry
        variables = set(variables_in([self.ends, entry.alternatives]))
        all_given = [row.values for row in self._rows] if entry.for_each else [{}]
        for given in all_given:
            if variables <= given.keys() or expansion.has_finding(self._path):
                return
            labels = changed(_attributes(entry), topics=None)
            check_variables(expansion, self._sides, texts=entry.topics, labels=labels, given=given)

    def _names(self, pairs: Sequence[_Pair]) -> list[str]:
        """Name each match after the end that differs between the links, or else after both ends."""
        for names in ([pair.tail for pair in pairs], [pair.head for pair in pairs]):
            if len(pairs) > 1 and len(set(names)) == len(pairs):
                return names
        separator = "--" if self._entry.between else "->"
        return [pair.tail + separator + pair.head for pair in pairs]

    def _locate_listed_ends(self, pairs: Sequence[_Pair], first_index: int) -> None:
        """Locate an end that a list names at its item, where a misspelt name is reported and fixed."""
        for side, (selector, place) in enumerate(zip(self.ends, self._end_places, strict=True)):
            if not isinstance(selector, SelectorList):
                continue
            for index, pair in enumerate(pairs, first_index):
                name = pair.head if side else pair.tail
                if name in self._expansion.brokers.brokers:
                    continue
                positions = {substitute(item, pair.bindings): number for number, item in enumerate(selector.items)}
                if name in positions:
                    end = self._expansion.place("links", index, *place.path[2:])
                    item = self._expansion.place(*place.path, positions[name])
                    if pair.table_row is None:
                        self._expansion.origins.add(end, item)
                    else:
                        self._expansion.origins.add_match(end, Match(item, name, len(pairs), pair.table_row))

    def _with_unique_ids(self, pairs: Sequence[_Pair], links: list[LinkEntry]) -> list[LinkEntry]:
        """Warn of an id that several links share, and add their ends to it, so that all of them are checked.

        No link keeps the shared id. A colour that names it would otherwise stop only one of them.
        """
        seen: set[str] = set()
        shared: set[str] = set()
        for pair, link in zip(pairs, links, strict=True):
            if link.id in seen:
                shared.add(link.id)
                place = Place(self._expansion.number, (*self._path, "id"), "value")
                help_ = "use the variables of the ends in `id`, write an entry for each link, or remove `id`"
                with self._expansion.in_row(pair.table_row):
                    self._expansion.report("MOM105", place, phrase("duplicate-link-id", link=link.id), help_)
            elif link.id:
                seen.add(link.id)
        if not shared:
            return links
        unique = []
        for name, link in zip(self._names(pairs), links, strict=True):
            unique.append(changed(link, id=f"{link.id}-{name}") if link.id in shared else link)
        return unique

    def with_alternatives(self, link: LinkEntry, pair: _Pair, path: Path) -> LinkEntry:
        """Return the link at `path` with names in place of the selectors in the entry's ``alternatives``."""
        expansion, written = self._expansion, self._entry.alternatives
        if not written:
            return link
        if path == self._path:
            texts = [*written, *(target for targets in written.values() for target in targets)]
            if not any(map(expansion.brokers.is_selector, texts)):
                return link
        self._has_links = True
        alternatives = {}
        for end, (key, rows) in self._keys_of_ends(pair).items():
            key_path = (*self._path, "alternatives", key)
            targets = failover_targets(expansion, written[key], end, rows, key_path)
            if targets is None:
                expansion.checked.incomplete.add("links")
            elif targets:
                alternatives[end] = list(targets)
                expansion.set_positions((*path, "alternatives", end), list(targets.values()), key_path)
                expansion.origins.add(expansion.place(*path, "alternatives", end), expansion.place(*key_path))
        return changed(link, alternatives=alternatives)

    def _keys_of_ends(self, pair: _Pair) -> dict[str, tuple[str, list[Bindings]]]:
        """Return the key of ``alternatives`` that applies to each end, with the values of the pair and the key."""
        brokers = self._expansion.brokers
        ends = BrokerIndex({end: brokers.brokers.get(end) for end in (pair.tail, pair.head)}, brokers.declared)
        exact: dict[str, tuple[str, list[Bindings]]] = {}
        by_pattern: dict[str, list[tuple[str, list[Bindings]]]] = {}
        for key in self._entry.alternatives or ():
            rows_by_end: dict[str, list[Bindings]] = {}
            for row in pair.rows:
                for end, key_rows in ends.select(key, row).items():
                    rows_by_end.setdefault(end, []).extend({**row, **values} for values in key_rows)
            for end, rows in rows_by_end.items():
                self._used_keys.add(key)
                if brokers.is_name(key, pair.bindings):
                    exact.setdefault(end, (key, rows))
                else:
                    by_pattern.setdefault(end, []).append((key, rows))
        for end, keys in by_pattern.items():
            if end not in exact and len(keys) > 1:
                place = self._expansion.place(*self._path, "alternatives", keys[1][0]).key
                report_two_patterns(self._expansion, end, keys[0][0], place)
            exact.setdefault(end, keys[0])
        return exact

    def report_idle_alternatives(self) -> None:
        """Report each key of ``alternatives`` that is not an end of any link of the entry."""
        for key in self._entry.alternatives or ():
            if self._has_links and key not in self._used_keys:
                place = self._expansion.place(*self._path, "alternatives", key).key
                help_ = f"write `{self.ends[0]}` or `{self.ends[1]}`"
                self._expansion.report("MOM102", place, phrase("not-an-endpoint", end=key), help_)


def _attributes(entry: LinkEntry) -> LinkEntry:
    """Return a link without the keys that select brokers or rows."""
    return changed(entry, between=[], source="", target="", alternatives=None, for_each=None, where=None, group_by=None)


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
