"""Divide a large estate into the boxes of its overview, and describe the links between them.

    "shop-{r}-{n}": {for_each: {r: [eu, us], n: 1..9}}

is one *broker set*, which contains the sets ``shop-eu-{n}`` and ``shop-us-{n}``. A broker is drawn in its outermost set
that is not *opened*. It has a box of its own if there is no such set, or if it is in the *focus*.

``templates/view.overview.js`` applies the same rules to the sets that the reader opens.
"""

from __future__ import annotations

import math
import re
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.name_patterns import VARIABLE
from momlint.base.phrasing import counted
from momlint.findings.masking import mask
from momlint.model.topology.written_entries import broker_entries
from momlint.tools.view.form import BrokerSet, DrawnLink, Focus, Picture
from momlint.tools.view.grouping import FEW_BROKERS, common_text, filter_shape, groups
from momlint.tools.view.labels import Label, label_of, shortened

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology

#: About this many boxes are readable on one screen.
_MAX_BOXES = 60
#: A set with more parts is divided into ranges.
_MAX_PARTS = 40
#: The overview may show each value of a first variable that has at most this many.
_MAX_VALUES = 6
#: Up to this many failed brokers and ends of failed links get a box each.
_MAX_FAILED = 8
_SMALLEST_FAMILY = 3
_FIRST_WORD = re.compile(r"[^\W\d_]*")
_SEVERAL_WORDS = re.compile("…([-_]…)+")


class Box(NamedTuple):
    """Some brokers that are drawn as one, and the set that they belong to. A single broker has no set."""

    members: list[int]
    within: BrokerSet | None


def add_broker_sets(picture: Picture, loaded: LoadedTopology | None) -> None:
    """Give a large diagram its broker sets. `loaded` is its topology, if a topology file declares the brokers."""
    if len(picture.brokers) <= FEW_BROKERS or picture.clients or picture.parts or picture.kind == "sites":
        return
    entries = broker_entries(loaded) if loaded else []
    for entry in entries:
        _add_set(picture, entry.label, entry.members, parent=-1)
    in_entries = {member for brokers in picture.broker_sets for member in brokers.members}
    listed = [number for number in range(len(picture.brokers)) if number not in in_entries]
    if len(listed) > FEW_BROKERS and (in_entries or len(groups(picture)[0]) > _MAX_BOXES):
        _add_families(picture, listed)
    if picture.broker_sets and _hides_the_network(picture):
        picture.broker_sets.clear()


def _add_set(picture: Picture, label: str, members: Mapping[int, Mapping[str, str]], parent: int) -> None:
    """Add the set of some brokers of an entry, and a set for each value of the first variable in `label`."""
    variable = VARIABLE.search(label)
    if len(members) < 2 or variable is None:
        return
    by_label: dict[str, dict[int, Mapping[str, str]]] = defaultdict(dict)
    for member, values in members.items():
        # Without braces, a value cannot be taken for a variable.
        value = values.get(variable[1], "").replace("{", "").replace("}", "")
        by_label[label.replace(variable[0], value)][member] = values
    parents = [parent]
    if len(by_label) > 1:
        noun = label[: variable.start()].rstrip("-_./ ") or label
        brokers = BrokerSet(mask(label), mask(noun), [*members], parent, parts=len(by_label))
        parents = _add_with_ranges(picture, brokers, by_label)
    for (part_label, part), part_parent in zip(by_label.items(), parents, strict=True):
        _add_set(picture, part_label, part, part_parent)


def _add_families(picture: Picture, listed: Iterable[int]) -> None:
    """Add a set for the brokers whose names start with the same word, such as ``leaf-1`` and ``leaf-2``."""
    families: dict[str, list[int]] = defaultdict(list)
    for number in listed:
        broker = picture.brokers[number]
        if broker.shape == "broker" and not broker.external:
            families[_FIRST_WORD.findall(broker.id)[0]].append(number)
    for word, members in families.items():
        if len(members) >= _SMALLEST_FAMILY:
            parts = {picture.brokers[member].id: [member] for member in members}
            name = common_text([*map(mask, parts)])
            _add_with_ranges(picture, BrokerSet(name, word or "broker", members, -1, parts=len(parts)), parts)


def _add_with_ranges(picture: Picture, brokers: BrokerSet, parts: Mapping[str, Collection[int]]) -> list[int]:
    """Add a set, and sets for ranges of its named `parts` if they are many. Return the parent of each part."""
    number, names = len(picture.broker_sets), [*parts]
    picture.broker_sets.append(brokers)
    if len(names) <= _MAX_PARTS:
        return [number] * len(names)
    parents = []
    size = max(_MAX_PARTS, math.ceil(len(names) / _MAX_PARTS))
    for start in range(0, len(names), size):
        run = {name: parts[name] for name in names[start : start + size]}
        members = [member for part in run.values() for member in part]
        if len(run) == 1:
            parents.append(number)
            continue
        name = f"{mask(names[start])} to {mask([*run][-1])}"
        parents += _add_with_ranges(picture, BrokerSet(name, brokers.noun, members, number, parts=len(run)), run)
    return parents


def _hides_the_network(picture: Picture) -> bool:
    """Return whether most links lie inside a box although all brokers fit, as in a backbone from a spreadsheet."""
    if len(picture.brokers) > _MAX_BOXES:
        return False
    overview = Overview(picture, first_values(picture), Focus())
    return sum(len(line) for line in overview.lines if overview.is_inside(line)) > len(picture.links) / 2


def first_values(picture: Picture) -> list[int]:
    """Return the sets to open so that the overview has a box for each value of a first variable with few values."""
    numbered = enumerate(picture.broker_sets)
    return [number for number, brokers in numbered if brokers.parent < 0 and brokers.parts <= _MAX_VALUES]


class Overview:
    """The `boxes` of a diagram in which some sets are `opened`, and the links of each of its `lines`."""

    def __init__(self, picture: Picture, opened: Collection[int], focus: Focus) -> None:
        self._picture = picture
        outermost: dict[int, int] = {}
        for number, brokers in enumerate(picture.broker_sets):
            if number not in opened and (brokers.parent < 0 or brokers.parent in opened):
                outermost |= dict.fromkeys(brokers.members, number)
        failed = set(focus.failed_brokers)
        for number in focus.failed_links:
            failed.update((picture.links[number].tail, picture.links[number].head))
        alone = focus.brokers | failed if len(failed) <= _MAX_FAILED else focus.brokers

        boxes: dict[object, list[int]] = defaultdict(list)
        for broker in range(len(picture.brokers)):
            if broker in alone or broker not in outermost:
                boxes[broker].append(broker)
            else:
                boxes[outermost[broker], broker in focus.failed_brokers].append(broker)
        self.boxes = [
            Box(members, picture.broker_sets[outermost[members[0]]] if members[1:] else None)
            for members in boxes.values()
        ]
        self._box_of = {member: number for number, box in enumerate(self.boxes) for member in box.members}

        lines: dict[object, list[int]] = defaultdict(list)
        for number, link in enumerate(picture.links):
            ends = [self._box_of[link.tail], self._box_of[link.head]]
            if not link.one_way:
                ends.sort()
            if any(self.boxes[end].within for end in ends):
                lines[*ends, link.one_way, link.kind, number in focus.failed_links].append(number)
            else:
                lines[number].append(number)
        self.lines = [*lines.values()]

    def is_inside(self, line: Sequence[int]) -> bool:
        """Return whether the links of a line join the brokers of one box."""
        first = self._picture.links[line[0]]
        return self._box_of[first.tail] == self._box_of[first.head]

    def box_label(self, number: int) -> Label:
        """Name the set of a box with several brokers, and count its brokers and the links among them."""
        members, within = self.boxes[number]
        assert within is not None
        share = f"{len(members):,} of " if len(members) < len(within.members) else ""
        texts = [shortened(within.name), f"{share}{len(within.members):,} {self._picture.noun.plural}"]
        inside: list[DrawnLink] = []
        for line in self.lines:
            first = self._picture.links[line[0]]
            if self._box_of[first.tail] == number and self.is_inside(line) and first.kind != "standby":
                inside += (self._picture.links[link] for link in line)
        if inside:
            texts.append(f"{_link_range(_degrees(members, inside))} each inside")
        return Label(texts)

    def line_label(self, line: Sequence[int], *, is_brief: bool) -> Label:
        """Say how many of a line's links each broker has. Unless it `is_brief`, add their filters and latencies."""
        links = [self._picture.links[number] for number in line]
        if is_brief and links[0].kind == "standby":
            return Label([])
        counts = self._counts(links)
        if is_brief or links[0].kind == "standby":
            return label_of(counts[:1])
        filters = self._filter_label(links)
        latencies = [latency for link in links for latency in link.latencies_ms]
        times = [f"{_range(latencies)} ms"] if all(link.latencies_ms for link in links) else []
        return Label([*map(shortened, counts), *filters.lines, *times], filters.faulty)

    def _counts(self, links: Sequence[DrawnLink]) -> list[str]:
        """Describe the number of links for each broker at both ends, and say so if only some brokers have any."""
        ends = [self.boxes[self._box_of[broker]] for broker in (links[0].tail, links[0].head)]
        nouns = [box.within.noun for box in ends if box.within]
        of_all, of_some = [], []
        for members, within in sorted(ends, key=lambda box: -len(box.members)):
            if within is None:
                continue
            degrees = [degree for degree in _degrees(members, links) if degree]
            text = f"{_link_range(degrees)} per {within.noun if nouns.count(within.noun) == 1 else within.name}"
            if len(degrees) == len(members):
                of_all.append(text)
            elif len(nouns) == 2:
                of_some.append(f"{text} ({len(degrees):,} of {len(members):,})")
        texts = of_all + of_some
        return [counted(len(links), "link")] if nouns and not texts else texts

    def _filter_label(self, links: Sequence[DrawnLink]) -> Label:
        """Merge the filters that differ only in numbers and in the names of their brokers."""
        similar: dict[str, list[str]] = defaultdict(list)
        faulty = set()
        for link in links:
            names = f"{self._picture.brokers[link.tail].id} {self._picture.brokers[link.head].id}"
            for row, text in enumerate(link.filters):
                shape = _SEVERAL_WORDS.sub("…", filter_shape(text, names))
                similar[shape].append(text)
                if row in link.faulty:
                    faulty.add(shape)
        merged = {}
        for shape, texts in similar.items():
            # `common_text` compares word by word, so it needs names with equally many words.
            is_aligned = len({text.count("-") + text.count("_") for text in texts}) == 1
            merged[shape] = common_text(texts) if is_aligned else shape
        return label_of([*merged.values()], {merged[shape] for shape in faulty})


def _degrees(members: Iterable[int], links: Iterable[DrawnLink]) -> list[int]:
    ends = Counter(end for link in links for end in (link.tail, link.head))
    return [ends[member] for member in members]


def _link_range(degrees: Sequence[int]) -> str:
    text = _range(degrees)
    return "1 link" if text == "1" else f"{text} links"


def _range(numbers: Sequence[float]) -> str:
    least, most = min(numbers), max(numbers)
    return f"{least:,g}" if least == most else f"{least:,g}–{most:,g}"
