"""Find the brokers that may share a stack in an overview.

    "shop-{r}-{n}": {for_each: {r: [eu, us], n: 1..9}}

is one *broker set*, which contains the sets ``shop-eu-*`` and ``shop-us-*``. Brokers without such an entry are
*listed*. They form a set if they are alike: the members of a cluster, or brokers whose names start with the same word
and whose links have the same ends and filters. A standby address shares no set with the brokers that it stands in for.

In a routed topology with links between its sites, each site is an outermost set, and no other set crosses its border.
"""

from __future__ import annotations

import math
import re
from collections import defaultdict
from collections.abc import Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING

from momlint.base.name_patterns import VARIABLE
from momlint.findings.masking import mask
from momlint.model.topology.written_entries import broker_entries
from momlint.tools.view.form import BrokerSet, Picture
from momlint.tools.view.grouping import FEW_BROKERS, common_text, filter_shape, framed_sites

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.written_entries import WrittenEntry

#: About this many boxes are readable on one screen.
MAX_BOXES = 60
#: An overview may show each part of a set that has at most this many.
MAX_VALUES = 6
#: A set with more parts is divided into ranges.
_MAX_PARTS = 40
_SMALLEST_FAMILY = 3
_SEVERAL_STARS = re.compile(r"\*([-_./ ]?\*)+")
_FIRST_WORD = re.compile(r"[^\W\d_]*")


def add_broker_sets(picture: Picture, loaded: LoadedTopology | None) -> None:
    """Give a diagram its broker sets. `loaded` is its topology, if a topology file declares the brokers."""
    if picture.clients or picture.parts or picture.kind not in ("routed", "relayed"):
        return
    entries = broker_entries(loaded) if loaded else []
    _add_stacks(picture, entries, {})
    sites = _backbone_sites(picture) if picture.kind == "routed" else {}
    site_set_of = {member: number for number, members in enumerate(sites.values()) for member in members}
    # A stack of the routers of several sites would hide the backbone.
    if any(len(_by_site_set(brokers.members, site_set_of).keys() - {-1}) > 1 for brokers in picture.broker_sets):
        noun = picture.noun.singular
        picture.broker_sets = [
            BrokerSet(f"site {mask(site)}", noun, members, -1, len(members), is_site=True)
            for site, members in sites.items()
        ]
        _add_stacks(picture, entries, site_set_of)


def _add_stacks(picture: Picture, entries: Sequence[WrittenEntry], site_set_of: Mapping[int, int]) -> None:
    """Add the sets of some entries and of the listed brokers, each inside the set of its site if there is one."""
    for entry in entries:
        for role in _by_role(picture, entry.members):
            for parent, members in _by_site_set(role, site_set_of).items():
                _add_set(picture, entry.label, {member: entry.members[member] for member in members}, parent)
    in_entries = {member for brokers in picture.broker_sets if not brokers.is_site for member in brokers.members}
    families: dict[str, list[int]] = defaultdict(list)
    for number, broker in enumerate(picture.brokers):
        if number not in in_entries and broker.shape in ("broker", "member") and not broker.external:
            families[_FIRST_WORD.findall(broker.id)[0]].append(number)
    classes = _alike(picture, families.values())
    has_many_classes = len(picture.brokers) > MAX_BOXES and sum(map(len, classes)) > FEW_BROKERS
    for (word, family), of_family in zip(families.items(), classes, strict=True):
        is_whole = has_many_classes and len(family) >= _SMALLEST_FAMILY
        for stack in _stacks(picture, [family] if is_whole else of_family):
            for parent, members in _by_site_set(stack, site_set_of).items():
                if members[1:]:
                    name = common_text([mask(picture.brokers[member].id) for member in members])
                    _add_brokers(picture, BrokerSet(name, word or "broker", members, parent, parts=len(members)))


def _backbone_sites(picture: Picture) -> dict[str, list[int]]:
    """Return the brokers of each site, if links join the sites. Among many sites, a single broker is a leaf."""
    by_site: dict[str, list[int]] = defaultdict(list)
    for number, broker in enumerate(picture.brokers):
        if broker.site:
            by_site[broker.site].append(number)
    if not framed_sites(picture):
        by_site = {site: members for site, members in by_site.items() if members[1:]}
    ends = ({picture.brokers[link.tail].site, picture.brokers[link.head].site} for link in picture.links)
    has_backbone = any(len(sites & by_site.keys()) == 2 for sites in ends)
    return by_site if has_backbone and len(by_site) <= _MAX_PARTS else {}


def _by_site_set(members: Iterable[int], site_set_of: Mapping[int, int]) -> dict[int, list[int]]:
    """Divide some brokers by the set of their site. Those outside such a set have -1."""
    by_set: dict[int, list[int]] = defaultdict(list)
    for member in members:
        by_set[site_set_of.get(member, -1)].append(member)
    return by_set


def _stacks(picture: Picture, classes: Iterable[list[int]]) -> Iterator[list[int]]:
    """Yield the parts of some classes of listed brokers that have one role and several brokers."""
    for members in classes:
        yield from (role for role in _by_role(picture, members) if role[1:])


def _by_role(picture: Picture, members: Iterable[int]) -> list[list[int]]:
    """Separate the standby addresses among some brokers from the others. The members of a cluster stay together."""
    roles: dict[bool, list[int]] = defaultdict(list)
    for member in members:
        roles[member in picture.spares and not _is_member(picture, member)].append(member)
    return [*roles.values()]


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
        noun = label[: variable.start()].rstrip("-_./ ") or picture.noun.singular
        name = _name(label, members, [picture.brokers[member].id for member in members])
        brokers = BrokerSet(mask(name), mask(noun), [*members], parent, parts=len(by_label))
        if len(by_label) == len(members):
            _add_by_site(picture, brokers)
            return
        parents = _add_with_ranges(picture, brokers, by_label)
    for (part_label, part), part_parent in zip(by_label.items(), parents, strict=True):
        _add_set(picture, part_label, part, part_parent)


def _name(label: str, members: Mapping[int, Mapping[str, str]], names: Sequence[str]) -> str:
    """Return the pattern that selects some brokers of an entry, such as ``hub-*-b``, or else their range."""

    def common_value(variable: re.Match[str]) -> str:
        values = {own_values.get(variable[1], "") for own_values in members.values()}
        return values.pop() if len(values) == 1 else "*"

    pattern = _SEVERAL_STARS.sub("*", VARIABLE.sub(common_value, label))
    return f"{names[0]} to {names[-1]}" if pattern == "*" else pattern


def _add_by_site(picture: Picture, brokers: BrokerSet) -> None:
    """Add a set of single brokers. If they are many, and in a few sites, add a set for each site too."""
    by_site: dict[str, list[int]] = defaultdict(list)
    for member in brokers.members:
        by_site[picture.brokers[member].site].append(member)
    if "" in by_site or not 1 < len(by_site) <= MAX_VALUES < len(brokers.members):
        _add_brokers(picture, brokers)
        return
    parent = len(picture.broker_sets)
    picture.broker_sets.append(brokers._replace(parts=len(by_site)))
    for site, members in by_site.items():
        if members[1:]:
            _add_brokers(picture, BrokerSet(f"{brokers.name} in {site}", brokers.noun, members, parent, len(members)))


def _add_brokers(picture: Picture, brokers: BrokerSet) -> None:
    _add_with_ranges(picture, brokers, {picture.brokers[member].id: [member] for member in brokers.members})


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


def _alike(picture: Picture, families: Collection[Sequence[int]]) -> list[list[list[int]]]:
    """Divide each family into the classes of brokers that are alike."""
    # A link to any member of a cluster counts as one to its first.
    leaders: dict[int, int] = {}
    for team in picture.teams:
        for member in team:
            if _is_member(picture, member):
                leaders[member] = team[0]
    family_of = {member: number for number, family in enumerate(families) for member in family}
    traits: dict[int, set[Hashable]] = {member: set() for member in family_of}
    for link in picture.links:
        for end, other in ((link.tail, link.head), (link.head, link.tail)):
            if end not in traits or end in leaders:
                continue
            if family_of[end] == family_of.get(other):
                traits[end].update((end, other))  # Brokers that are all linked to each other get the same traits.
                continue
            filters = filter_shape("\n".join(link.filters), picture.brokers[end].id)
            direction = link.one_way, link.one_way and end == link.tail
            traits[end].add((leaders.get(other, other), direction, link.kind, filters))
    sites = framed_sites(picture)
    classes = []
    for family in families:
        by_traits: dict[Hashable, list[int]] = defaultdict(list)
        for member in family:
            site = picture.brokers[member].site
            by_traits[leaders.get(member), site if site in sites else "", frozenset(traits[member])].append(member)
        classes.append([*by_traits.values()])
    return classes


def _is_member(picture: Picture, broker: int) -> bool:
    return picture.brokers[broker].shape == "member"
