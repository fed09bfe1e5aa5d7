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
from momlint.model.topology.sections.selector_text import SelectorList
from momlint.model.topology.selectors import BrokerIndex, Selected
from momlint.model.topology.short_forms.expansion import MAX_ENTRIES, Expansion, substituted, variables_in
from momlint.model.topology.short_forms.failover_selectors import failover_targets, report_two_patterns
from momlint.model.topology.validation.validate import Path, changed

if TYPE_CHECKING:
    from momlint.model.topology.model import LinkEntry


class _Pair(NamedTuple):
    """The ends of one link, and the variables that they bind."""

    tail: str
    head: str
    bindings: Bindings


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
            links.append(expander.with_alternatives(entry, _Pair(*expander.ends, {}), ("links", index)))
            indices.append(index)
        expander.report_idle_alternatives()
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
        self._has_links = False
        # The keys of `alternatives` that have matched an end.
        self._used_keys: set[str] = set()

    def matches(self, first_index: int) -> list[LinkEntry]:
        """Return the links of the entry. A mistake leaves none."""
        expansion, entry = self._expansion, self._entry
        pairs = self._pairs()
        if pairs is None:
            expansion.lose("links")
            return []
        template = changed(entry, between=[], source="", target="", alternatives=None)
        used = sorted(set(variables_in(template)))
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
        for index, name in enumerate(self._names(pairs), first_index):
            expansion.add_match(("links", index), self._path, name, len(pairs))
        self._locate_listed_ends(pairs, first_index)
        return links if self._has_unique_ids(links) else []

    def _pairs(self) -> list[_Pair] | None:
        expansion = self._expansion
        tails = expansion.select(self.ends[0], {}, self._end_places[0])
        if tails is None:
            return None
        # Count the links first, so that too many are refused before any is made.
        used = sorted(set(variables_in(self.ends[1])))
        heads_by_values: dict[tuple[str | None, ...], Selected] = {}
        heads_of: dict[str, Selected] = {}
        count = 0
        for tail, bindings in tails.items():
            values = tuple(map(bindings.get, used))
            if values not in heads_by_values:
                heads = expansion.select(self.ends[1], bindings, self._end_places[1])
                if heads is None:
                    return None
                heads_by_values[values] = heads
            heads_of[tail] = heads_by_values[values]
            count += len(heads_of[tail])
            if count // 2 > MAX_ENTRIES:
                break
        is_mesh = bool(self._entry.between) and self.ends[0] == self.ends[1]
        if not expansion.fits(count // 2 if is_mesh else count, expansion.place(*self._path)):
            return None
        pairs: dict[tuple[str, str], _Pair] = {}
        for tail, heads in heads_of.items():
            for head, bindings in heads.items():
                if tail != head and not (self._entry.between and (head, tail) in pairs):
                    pairs[tail, head] = _Pair(tail, head, {**tails[tail], **bindings})
        return list(pairs.values())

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
        for end, (key, bindings) in self._keys_of_ends(pair).items():
            key_path = (*self._path, "alternatives", key)
            targets = failover_targets(expansion, written[key], end, {**pair.bindings, **bindings}, key_path)
            if targets is None:
                expansion.checked.incomplete.add("links")
            elif targets:
                alternatives[end] = list(targets)
                expansion.set_positions((*path, "alternatives", end), list(targets.values()), key_path)
                expansion.origins.add(expansion.place(*path, "alternatives", end), expansion.place(*key_path))
        return changed(link, alternatives=alternatives)

    def _keys_of_ends(self, pair: _Pair) -> dict[str, tuple[str, Bindings]]:
        """Return the key of ``alternatives`` that applies to each end, with the variables that it binds."""
        brokers = self._expansion.brokers
        ends = BrokerIndex({end: brokers.brokers.get(end) for end in (pair.tail, pair.head)})
        exact: dict[str, tuple[str, Bindings]] = {}
        by_pattern: dict[str, list[tuple[str, Bindings]]] = {}
        for key in self._entry.alternatives or ():
            for end, bindings in ends.select(key, pair.bindings).items():
                self._used_keys.add(key)
                if brokers.is_name(key, pair.bindings):
                    exact.setdefault(end, (key, bindings))
                else:
                    by_pattern.setdefault(end, []).append((key, bindings))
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
