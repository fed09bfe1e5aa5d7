"""Defines the cases of ``failures.tolerate``. Each case limits the elements that may fail at once.

``[{links: 1}, {brokers: 1, among: [hub]}]`` has two cases. A failure is tolerated if one case covers all of it.

A site is a group of ``Topology.groups`` that momlint adds after the declared ones. It counts against ``sites``, and a
declared group counts against ``groups``. A zone and a whole cluster are such groups too. No case counts two of these
three kinds, so `ToleratedCase.sites` is the limit of any of them.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from math import comb, prod
from typing import Literal, NamedTuple, TypeAlias

from momlint.base.phrasing import joined, listed
from momlint.findings import Place

ElementKind: TypeAlias = Literal["link", "broker", "group"]
ElementNoun: TypeAlias = Literal["link", "broker", "group", "site", "zone", "cluster"]


class FailureLimit(NamedTuple):
    """At most `most` elements of one kind fail. `among` holds the indices of those that may, or None for all."""

    noun: ElementNoun
    most: int = 0
    among: frozenset[int] | None = None
    #: The names in ``among``, for messages.
    names: tuple[str, ...] = ()
    #: Whether `among` has all members of the clusters that share stores. Otherwise it has none of them.
    has_members: bool = False

    @property
    def kind(self) -> ElementKind:
        """Return the kind of element that `among` indexes."""
        return "group" if self.noun in ("site", "zone", "cluster") else self.noun

    def allows(self, index: int) -> bool:
        """Return whether an element may fail."""
        return self.most > 0 and (self.among is None or index in self.among)

    def pool(self, total: int) -> Sequence[int]:
        """Return the elements that may fail, ascending, given the `total` number of their kind."""
        if not self.most:
            return ()
        return range(total) if self.among is None else sorted(index for index in self.among if index < total)

    def covers(self, indices: Collection[int]) -> bool:
        """Return whether some elements may fail at once."""
        return len(indices) <= self.most and all(map(self.allows, indices))

    def includes(self, other: FailureLimit) -> bool:
        """Return whether this limit covers all that another covers."""
        has_pool = self.among is None or (other.among is not None and other.among <= self.among)
        return not other.most or (other.most <= self.most and has_pool)

    def shared_with(self, other: FailureLimit) -> FailureLimit:
        """Return the limit that covers what both limits cover."""
        most = min(self.most, other.most)
        if not most:
            return FailureLimit(self.noun)
        pools = [limit.among for limit in (self, other) if limit.among is not None]
        among = frozenset.intersection(*pools) if pools else None
        return FailureLimit(self.noun) if among == frozenset() else FailureLimit(self.noun, most, among)

    def describe(self, *, single: str = "") -> str:
        """Describe the limit, such as ``any 2 links`` or ``any broker among `a` and `b```. `single` words a 1."""
        number = single + self.noun if self.most == 1 else f"{self.most:,} {self.noun}s"
        return f"any {number} among {listed(self.names)}" if self.names else f"any {number}"


class ToleratedCase(NamedTuple):
    """The failures that may occur at once."""

    links: FailureLimit = FailureLimit("link")
    brokers: FailureLimit = FailureLimit("broker")
    groups: FailureLimit = FailureLimit("group")
    sites: FailureLimit = FailureLimit("site")

    @property
    def size(self) -> int:
        """Return the most elements that fail at once."""
        return sum(limit.most for limit in self)

    @property
    def members(self) -> int:
        """Return the most members of clusters that fail one by one, where they share stores."""
        return self.brokers.most if self.brokers.among is None or self.brokers.has_members else 0

    def includes(self, other: ToleratedCase) -> bool:
        """Return whether each limit of this case covers that of another."""
        return all(map(FailureLimit.includes, self, other))

    def covers_groups(self, groups: Collection[int]) -> bool:
        """Return whether some groups and sites may fail at once."""
        sites = [group for group in groups if self.sites.allows(group)]
        return self.sites.covers(sites) and self.groups.covers([group for group in groups if group not in sites])

    def keys_covering(self, failed: Sequence[tuple[ElementKind, int]]) -> list[str]:
        """Return the keys of ``tolerate`` that some failed elements need, or none if the case does not cover them."""
        indices: dict[FailureLimit, list[int]] = {}
        for kind, index in failed:
            limit = {"link": self.links, "broker": self.brokers, "group": self.groups}[kind]
            is_site = kind == "group" and self.sites.allows(index)
            indices.setdefault(self.sites if is_site else limit, []).append(index)
        if not all(limit.covers(own) for limit, own in indices.items()):
            return []
        return [f"{limit.noun}s" for limit in indices]

    def combinations(self, links: int, brokers: int, groups: int) -> int:
        """Count the combinations that the case covers, including the empty one, given the numbers of elements."""
        totals = {"link": links, "broker": brokers, "group": groups}
        return prod(subsets(len(limit.pool(totals[limit.kind])), limit.most) for limit in self)


@dataclass(frozen=True, slots=True)
class Tolerate:
    """A fault-tolerance requirement: the most links, brokers and groups (with sites) that may fail at once.

    These numbers are only upper bounds if the requirement has `alternatives`. `cases` states the failures exactly.
    `place` is None if the requirement does not come from a file.
    """

    links: int = 0
    brokers: int = 0
    groups: int = 0
    place: Place | None = field(default=None, compare=False)
    #: The number of brokers whose process or container may be recreated.
    restarts: int = 0
    #: The failures of Kubernetes nodes and zones. Each of these keys is checked on its own.
    machines: int = 0
    zones: int = 0
    drains: int = 0
    #: The values of ``failures.domains``.
    fewest_machines: int | None = None
    fewest_zones: int | None = None
    #: The cases of a requirement that has several, or that has ``among``, ``sites`` or ``clusters``.
    alternatives: tuple[ToleratedCase, ...] = ()
    #: The first use of each key.
    key_places: Mapping[str, Place] = field(default_factory=dict, compare=False)
    #: The first item that states each case, or ``tolerate`` itself if that is no list.
    case_places: Mapping[ToleratedCase, Place] = field(default_factory=dict, compare=False)
    #: The brokers that a failure may cut off, with everything that they run.
    unprotected: frozenset[int] = frozenset()
    #: The brokers that each item of ``failures.unprotected`` selects.
    unprotected_entries: Mapping[Place, Sequence[int]] = field(default_factory=dict, compare=False)
    #: Whether a custom rule demands it.
    is_of_rule: bool = field(default=False, compare=False)

    @property
    def cases(self) -> tuple[ToleratedCase, ...]:
        """Return the limits on simultaneous failures. Each case must hold by itself."""
        links, brokers = FailureLimit("link", self.links), FailureLimit("broker", self.brokers)
        return self.alternatives or (ToleratedCase(links, brokers, FailureLimit("group", self.groups)),)

    def place_of(self, key: str) -> Place | None:
        """Return the place of one of its keys."""
        return self.key_places.get(key)

    def place_requiring(self, failed: Sequence[tuple[ElementKind, int]]) -> Place | None:
        """Return the key that covers some failed elements, or its case if they need several keys."""
        for case, place in self.case_places.items():
            if keys := case.keys_covering(failed):
                return place.below(keys[0]) if len(keys) == 1 else place
        return None

    @property
    def domain_counts(self) -> dict[str, int]:
        """Return those of ``machines``, ``zones`` and ``drains`` that are required, with their values."""
        counts = {"machines": self.machines, "zones": self.zones, "drains": self.drains}
        return {key: count for key, count in counts.items() if count}

    @property
    def most_zones(self) -> int:
        """Return how many zones may fail at once, whether they are values of ``zone`` or those of Kubernetes."""
        return max([self.zones, *(case.sites.most for case in self.alternatives if case.sites.noun == "zone")])

    @property
    def has_failures(self) -> bool:
        """Return whether the requirement covers a failure scenario. A restart is not one."""
        return bool(self.links or self.brokers or self.groups)

    @property
    def stops_servers(self) -> bool:
        """Return whether it covers anything that stops a server, also for a restart."""
        return bool(self.brokers or self.groups or self.restarts or self.domain_counts)


def subsets(items: int, most: int) -> int:
    """Count the subsets of at most `most` items. There are none if either number is negative."""
    return sum(comb(items, size) for size in range(min(items, most) + 1))


@lru_cache(maxsize=8)  # The work is quadratic in the cases, and a file may have one for each site.
def weighted_overlaps(cases: tuple[ToleratedCase, ...]) -> Mapping[ToleratedCase, int]:
    """Return the cases and their overlaps, with the weights of inclusion and exclusion.

    The weighted sum of a count over the result counts each failure once, even if several cases cover it.
    """
    weights: Counter[ToleratedCase] = Counter()
    for case in cases:
        for earlier, weight in list(weights.items()):
            weights[ToleratedCase(*map(FailureLimit.shared_with, earlier, case))] -= weight
        weights[case] += 1
    return {case: weight for case, weight in weights.items() if weight}


def describe_cases(cases: Iterable[Iterable[FailureLimit]], *, single: str = "") -> str:
    """Describe the limits of some cases, such as ``any 2 links and any broker at once, or any site``."""
    described = []
    for limits in cases:
        parts = [limit.describe(single=single) for limit in limits if limit.most]
        described.append(joined(parts) + (" at once" if len(parts) > 1 else ""))
    return ", or ".join(dict.fromkeys(described))
