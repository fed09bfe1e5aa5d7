"""Generates small clusters with placement rules, and decides them by trying every placement and failure.

The oracle shares no code with momlint's search. It puts each member on a machine and each machine in a zone.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import combinations, pairwise, permutations
from random import Random

from momlint.findings import Position, Span
from momlint.model.facts.stores import (
    AffinityRule,
    Cluster,
    ClusterMember,
    DisruptionBudget,
    MemberTemplate,
    Pin,
    Placement,
    Racks,
    SpreadRule,
    Store,
    StoreSetting,
)
from momlint.prove.stores.domains import DomainOutage

AT = "cluster.yaml", Span(Position(1, 1), Position(1, 2))
ZONE, MACHINE = "topology.kubernetes.io/zone", "kubernetes.io/hostname"
Domains = Sequence[frozenset[str]]


def random_case(seed: int) -> tuple[Cluster, Store, DomainOutage]:
    random = Random(seed)
    names = tuple(f"m{number}" for number in range(random.randint(2, 7)))
    cuts = [0, *sorted(random.sample(range(1, len(names)), min(random.randint(0, 2), len(names) - 1))), len(names)]
    pools = [names[start:end] for start, end in pairwise(cuts)]
    apart, spreads, pins = [], [], []
    for kind in ("machine", "zone"):
        is_pinned = kind == "zone" and random.random() < 0.2
        for owners in random.choice([pools, [names]]):
            draw = random.random()
            if draw < 0.25:
                apart.append(AffinityRule(kind, owners, random.choice([owners, names, random.choice(pools)]), AT))
            elif draw < 0.75:
                skew, min_domains = random.choice([1, 1, 1, 2]), random.choice([None, None, 2, 3])
                spreads.append(SpreadRule(kind, owners, owners, AT, skew, min_domains))
            if is_pinned and random.random() < 0.7:
                pins.append(Pin(kind, owners, tuple(random.sample("abc", random.randint(1, 3))), AT))
    budgets = [
        DisruptionBudget("budget", members, random.choice([1, 1, 2]), StoreSetting(AT))
        for members in random.choice([pools, pools[:1], [names], [names]])
    ]
    placement = Placement(
        templates=tuple(MemberTemplate(pool, AT) for pool in pools),
        anti_affinities=tuple(apart),
        spreads=tuple(spreads),
        pins=tuple(pins),
        budgets=tuple(budgets),
    )
    holders = random.choice([names, names, max(pools, key=len)])
    copies = min(random.choice([2, 3, 3, 3, 4, 5, 7]), len(holders))
    needs = min(random.choice([1, 2, copies // 2 + 1]), copies)
    store = Store("orders", "topic", AT, copies=copies, needs=needs, holders=holders)
    racks = random.choice(["", "", ZONE, ZONE, MACHINE, "fixed"])
    if racks == "fixed":
        fixed = tuple(pool for pool in pools if pool[0] in holders)
        store = store._replace(racks=Racks(StoreSetting(AT)), zones=fixed)
    elif racks:
        store = store._replace(racks=Racks(StoreSetting(AT), racks))
    key = random.choice(["machines", "machines", "zones", "zones", "zones", "drains"])
    failures = 1 if key == "drains" else random.choice([1, 1, 1, 2])
    outage = DomainOutage(key, failures, random.choice([3, 4, 7, 7]), random.choice([3, 4] if pins else [2, 3, 3, 4]))
    members = tuple(ClusterMember(name, AT) for name in names)
    return Cluster("bus", AT, (), members, placement=placement), store, outage


def _divisions(parts: Domains) -> Iterator[list[frozenset[str]]]:
    """Yield every way to merge some sets."""
    if not parts:
        yield []
        return
    for rest in _divisions(parts[1:]):
        yield [parts[0], *rest]
        for position, other in enumerate(rest):
            yield [*rest[:position], parts[0] | other, *rest[position + 1 :]]


def _is_permitted(placement: Placement, kind: str, used: Domains, fewest: int) -> bool:
    for rule in placement.anti_affinities:
        pairs = (pair for domain in used for pair in permutations(domain, 2))
        if rule.domain == kind and any(first in rule.owners and second in rule.matched for first, second in pairs):
            return False
    domains = [*used, *[frozenset[str]()] * (fewest - len(used))]
    allowed = {member: pin.values for pin in placement.pins if pin.domain == kind for member in pin.members}
    # A name beyond the last domain belongs to none.
    for positions in permutations(range(len(domains) + 2), 3 if allowed else 0):
        named = {name: domains[at] for name, at in zip("abc", positions, strict=False) if at < len(domains)}
        if not all(any(member in named.get(name, ()) for name in names) for member, names in allowed.items()):
            continue
        for spread in (spread for spread in placement.spreads if spread.domain == kind):
            compared = [named.get(name, frozenset()) for name in allowed.get(spread.owners[0], ())] or domains
            counts = [len(domain.intersection(spread.matched)) for domain in compared]
            emptiest = min(counts) if len(compared) >= (spread.min_domains or 1) else 0
            if max(counts) - emptiest > spread.max_skew:
                break
        else:
            return True
    return False


def placements(cluster: Cluster, outage: DomainOutage) -> Iterator[tuple[Domains, Domains]]:
    """Yield the members of each machine and of each zone, for every permitted placement."""
    placement, singles = cluster.placement, [frozenset([member.name]) for member in cluster.members]
    assert placement is not None
    permitted = {
        frozenset(zones)
        for zones in _divisions(singles)
        if _is_permitted(placement, "zone", zones, outage.fewest_zones or 1)
    }
    for machines in _divisions(singles):
        if _is_permitted(placement, "machine", machines, outage.fewest_machines or 1):
            yield from ((machines, zones) for zones in _divisions(machines) if frozenset(zones) in permitted)


def _holder_sets(store: Store, racks: frozenset[frozenset[str]]) -> Iterator[frozenset[str]]:
    """Yield the sets of holders in which no rack is two copies ahead of one that has room."""
    for chosen in map(frozenset, combinations(store.holders or (), store.copies or 0)):
        with_room = [len(rack & chosen) for rack in racks if rack.intersection(store.holders or ()) - chosen]
        if not with_room or max(len(rack & chosen) for rack in racks) <= min(with_room) + 1:
            yield chosen


def stopping_sets(cluster: Cluster, store: Store, outage: DomainOutage) -> Iterator[frozenset[str]]:
    """Yield each set of members that may fail together, and that then stops the store."""
    assert cluster.placement is not None
    names, fixed = [member.name for member in cluster.members], frozenset(map(frozenset, store.zones))
    label = store.racks.label if store.racks else ""
    failures: dict[frozenset[frozenset[str]], set[frozenset[str]]] = {}
    if outage.key == "drains":
        evicted = (frozenset(chosen) for size in range(len(names) + 1) for chosen in combinations(names, size))
        budgets = cluster.placement.budgets
        failures[fixed] = {
            down for down in evicted if all(len(down & {*budget.members}) <= budget.evictions for budget in budgets)
        }
    else:
        for machines, zones in placements(cluster, outage):
            racks = frozenset({ZONE: zones, MACHINE: machines, "": [*fixed]}[label])
            domains = machines if outage.key == "machines" else zones
            for failed in combinations(domains, min(outage.failures, len(domains))):
                failures.setdefault(racks, set()).add(frozenset[str]().union(*failed))
    for racks, downs in failures.items():
        holder_sets = [*_holder_sets(store, racks)]
        yield from (down for down in downs if any(len(chosen - down) < (store.needs or 0) for chosen in holder_sets))


def can_start(cluster: Cluster, kind: str, count: int) -> bool:
    """Return whether the rules for one kind of domain let so many domains take all members."""
    assert cluster.placement is not None
    divisions = _divisions([frozenset([member.name]) for member in cluster.members])
    return any(len(used) <= count and _is_permitted(cluster.placement, kind, used, count) for used in divisions)
