"""Expands the links whose ends or ``alternatives`` are selectors.

For each match of the first end, the second end is matched with its bindings. So ``["pop-{z}-*", "core-{z}-*"]`` links
the brokers within each zone.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.name_patterns import Bindings
from momlint.base.phrasing import phrase
from momlint.findings import Place
from momlint.model.topology.empty_requirements import empty_requirement
from momlint.model.topology.sections.selector_text import ATTRIBUTE, SelectorList
from momlint.model.topology.selectors import BrokerIndex, Selected
from momlint.model.topology.short_forms.expansion import MAX_ENTRIES, Expansion, substituted, variables_in
from momlint.model.topology.short_forms.failover_selectors import failover_targets, report_two_patterns, target_sides
from momlint.model.topology.short_forms.variables import Side, check_variables
from momlint.model.topology.validation.validate import Path, changed

if TYPE_CHECKING:
    from momlint.model.topology.model import LinkEntry


class _Pair(NamedTuple):
    """The ends of one link, and each set of values with which the entry joins them."""

    tail: str
    head: str
    rows: list[Bindings]

    @property
    def bindings(self) -> Bindings:
        """Return the values for the link's attributes, on which all `rows` agree."""
        return self.rows[0]


def expand_links(expansion: Expansion, first_free: int) -> None:
    """Replace each link with selectors by its matches. These get the indices from `first_free` on."""
    links: list[LinkEntry] = []
    indices: list[int] = []
    for index, entry in expansion.indexed(("links",), expansion.model.links or ()):
        expander = _LinkExpander(expansion, entry, ("links", index))
        if any(map(expansion.brokers.is_selector, expander.ends)):
            matches = expander.matches(first_free)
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


class _LinkExpander:
    """Expands the written link at `path`."""

    def __init__(self, expansion: Expansion, entry: LinkEntry, path: Path) -> None:
        self._expansion = expansion
        self._entry = entry
        self._path = path
        self.ends = (entry.between[0], entry.between[1]) if entry.between else (entry.source, entry.target)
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
        self._has_links = False
        # The keys of `alternatives` that have matched an end.
        self._used_keys: set[str] = set()

    def matches(self, first_index: int) -> list[LinkEntry]:
        """Return the links of the entry. A mistake leaves none."""
        expansion, entry = self._expansion, self._entry
        template = changed(entry, between=[], source="", target="", alternatives=None)
        used = sorted(set(variables_in(template)))
        pairs = self._pairs(used)
        if pairs is None:
            expansion.lose("links")
            return []
        # Links share their attributes if these use the same values.
        attributes: dict[tuple[str | None, ...], LinkEntry] = {}
        links = []
        for index, pair in enumerate(pairs, first_index):
            values = tuple(map(pair.bindings.get, used))
            if values not in attributes:
                attributes[values] = substituted(template, pair.bindings)
            if entry.between:
                link = changed(attributes[values], between=[pair.tail, pair.head])
            else:
                link = changed(attributes[values], source=pair.tail, target=pair.head)
            links.append(self.with_alternatives(link, pair, ("links", index)))
        if pairs:
            first = next(iter(attributes.values()))
            expansion.warn_of_unbound(first, list(pairs[0].bindings), expansion.place(*self._path))
        elif not any("*" in end or ATTRIBUTE.search(end) for end in self.ends):  # A mesh may have only one broker.
            help_ = "write `*` in place of a variable to link the brokers to each other"
            draft = empty_requirement(expansion.place(*self._path), self.ends[1], phrase("paired-with-itself"), help_)
            expansion.checked.drafts.append(draft)
        for index, name in enumerate(self._names(pairs), first_index):
            expansion.add_match(("links", index), self._path, name, len(pairs))
        self._locate_listed_ends(pairs, first_index)
        return links if self._has_unique_ids(links) else []

    def _pairs(self, in_attributes: Sequence[str]) -> list[_Pair] | None:
        """Return the links. Two brokers get several if their tags differ in the variables `in_attributes`."""
        expansion = self._expansion
        tails = expansion.select(self.ends[0], {}, self._end_places[0])
        if tails is None:
            return None
        # Count the links first, so that too many are refused before any is made.
        used = sorted(set(variables_in(self.ends[1])))
        heads_by_values: dict[tuple[str | None, ...], Selected] = {}
        starts = [(tail, bindings) for tail, rows in tails.items() for bindings in rows]
        count = 0
        for _, bindings in starts:
            values = tuple(map(bindings.get, used))
            if values not in heads_by_values:
                heads = expansion.select(self.ends[1], bindings, self._end_places[1])
                if heads is None:
                    return None
                heads_by_values[values] = heads
            count += len(heads_by_values[values])
            if count // 2 > MAX_ENTRIES:
                break
        is_mesh = bool(self._entry.between) and self.ends[0] == self.ends[1]
        if not expansion.fits(count // 2 if is_mesh else count, expansion.place(*self._path)):
            return None
        pairs: dict[tuple[str | None, ...], _Pair] = {}
        joined: set[tuple[str, str]] = set()
        for tail, tail_values in starts:
            for head, rows in heads_by_values[tuple(map(tail_values.get, used))].items():
                if tail == head or (self._entry.between and (head, tail) in joined):
                    continue
                joined.add((tail, head))
                for head_values in rows:
                    row = {**tail_values, **head_values}
                    key = (tail, head, *map(row.get, in_attributes))
                    pairs.setdefault(key, _Pair(tail, head, [])).rows.append(row)
        return list(pairs.values())

    def check_variables(self) -> None:
        """Warn of a misspelt or ambiguous variable, unless the entry has another finding."""
        expansion, entry = self._expansion, self._entry
        if not any(variables_in([self.ends, entry.alternatives])) or expansion.has_finding(self._path):
            return
        labels = changed(entry, between=[], source="", target="", alternatives=None, topics=None)
        check_variables(expansion, self._sides, texts=entry.topics, labels=labels)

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
            positions = {item: position for position, item in enumerate(selector.items)}
            for index, pair in enumerate(pairs, first_index):
                name = pair.head if side else pair.tail
                if name in positions and name not in self._expansion.brokers.brokers:
                    end = self._expansion.place("links", index, *place.path[2:])
                    self._expansion.origins.add(end, self._expansion.place(*place.path, positions[name]))

    def _has_unique_ids(self, links: Sequence[LinkEntry]) -> bool:
        ids: set[str] = set()
        for link in links:
            if link.id and link.id in ids:
                place = Place(self._expansion.number, (*self._path, "id"), "value")
                help_ = "use the variables of the ends in `id`, or remove it"
                self._expansion.report("MOM105", place, phrase("duplicate-link-id", link=link.id), help_)
                self._expansion.lose("links")
                return False
            ids.add(link.id)
        return True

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
