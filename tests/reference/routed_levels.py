"""Gives the entries of a routed topology their own `tolerate`. It imports nothing of momlint.

The levels should decide the result. So most files keep a failure that some entries survive and others would not, and
get only the budgets, failover targets and rows that their own levels need. Some then get one edit.
"""

from copy import deepcopy
from itertools import product

from tests.reference.routed import LOOPS, RoutedNetwork
from tests.reference.routed_generator import (
    MAX_COLOURS,
    add_random_row,
    edited,
    remove_random_row,
    with_recovery_tables,
    worst_values,
)

#: Stands for the digest that `plan` would write.
DIGEST = "current"
_TRIES = 4
#: The levels add no failures beyond this number, because the reference follows each message in each of them.
_MAX_FAILURES = 50


def with_levels(rng, original):
    """Return a copy of a topology in which at least one entry has `tolerate`."""
    topology = _with_random_levels(rng, original)
    if "recovery" in topology["failures"]:
        topology = planned_again(topology)
    if rng.random() < 0.8:
        _add_targets(rng, topology)
    if rng.random() < 0.7:
        _tighten_budgets(topology)
    if rng.random() < 0.75:
        _exempt_faulty_entries(topology)
    if rng.random() < 0.4:
        topology = _with_harmless_rows(rng, topology)
    if rng.random() < 0.15:
        topology = edited(rng, topology)
    return topology


def _subscribed(topology):
    return [entry for entry in topology["topics"].values() if "subscribers" in entry]


def _random_level(rng, topology):
    brokers = list(topology["brokers"])
    among = {"brokers": 1, "among": rng.sample(brokers, rng.choice([1, 2, 2]))}
    hubs = {"brokers": 1, "among": [name for name in brokers if name.startswith("h")]}
    cases = [{"links": 1}, {"links": 1}, {"brokers": 1}, among, among, hubs, among | {"links": 1}, {"brokers": 2}]
    if "groups" in topology:
        cases += [{"groups": 1}, {"groups": 1}, {"groups": 2}]
    if any("site" in broker for broker in topology["brokers"].values()):
        cases += [{"sites": 1}, {"sites": 1}]
    first, second = rng.sample(cases, 2)
    several = [first, second] if first != second else [first]
    return deepcopy(rng.choice([first, first, first, several, rng.choice(["single-link", "single-broker"]), "none"]))


def _with_random_levels(rng, original):
    """Choose levels with few enough failures for the reference. The file's own `tolerate` may move to an entry."""
    most = MAX_COLOURS if "recovery" in original["failures"] else _MAX_FAILURES
    most = max(most, len(RoutedNetwork(original).tolerated))
    while True:
        topology = deepcopy(original)
        if "topics" not in topology:
            ends = {name: rng.sample(list(topology["brokers"]), 2) for name in "tu"}
            topology["topics"] = {
                name: {"publishers": pair[:1], "subscribers": pair[1:]} for name, pair in ends.items()
            }
        failures, entries = topology["failures"], _subscribed(topology)
        first, *others = rng.sample(entries, len(entries))
        if "tolerate" in failures and rng.random() < 0.5:
            first["tolerate"] = failures.pop("tolerate")
        else:
            first["tolerate"] = _random_level(rng, topology)
        if rng.random() < 0.05:
            others = [entry for entry in topology["topics"].values() if entry is not first]  # Some have no route.
        for entry in others:
            if rng.random() < 0.4:
                entry["tolerate"] = _random_level(rng, topology)
        if len(RoutedNetwork(topology).tolerated) <= most:
            return topology


def planned_again(topology):
    """Plan the recovery tables again, and list the colours that this adds. `with_recovery_tables` calls them c0 etc."""
    failures = topology["failures"]
    written = {name: items for name, items in failures["colours"].items() if not name.startswith("c")}
    failures["colours"] = written
    planned = with_recovery_tables(topology)
    added = [name for name in planned["failures"]["colours"] if name not in written]
    planned["failures"]["planned"] = {"network": DIGEST, "added": added}
    return planned


def _add_targets(rng, topology):
    """Give the brokers the failover targets that their own entries need. Sometimes start without any."""
    failures = topology["failures"]
    if "takeover" not in failures and rng.random() < 0.8:
        return
    if rng.random() < 0.6:
        failures.pop("takeover", None)
    for home in dict.fromkeys(RoutedNetwork(topology).brokers_without_target()):
        others = [name for name in topology["brokers"] if name != home]
        failures.setdefault("takeover", {})[home] = rng.sample(others, rng.choice([1, 2, 2, 3]))


def _tighten_budgets(topology):
    """Set each budget to the worst value in the scenarios of its own entry."""
    network = RoutedNetwork(topology)
    for name, entry in topology["topics"].items():
        if entry.keys().isdisjoint(("max_hops", "max_latency_ms")):
            continue
        _, latency, hops = worst_values(network, name)
        if hops and "max_hops" in entry:
            entry["max_hops"] = hops
        if latency and "max_latency_ms" in entry:
            entry["max_latency_ms"] = latency


def _exempt_faulty_entries(topology):
    """Write ``tolerate: none`` on the entries that miss their level. Their failures then stay with the file."""
    network, failures = RoutedNetwork(topology), topology["failures"]
    faulty = [name for name, faults in network.faults().items() if faults - LOOPS]
    for name in faulty:
        level = topology["topics"][name].get("tolerate", "none")
        topology["topics"][name]["tolerate"] = "none"
        sound = [entry for other, entry in topology["topics"].items() if other not in faulty and "subscribers" in entry]
        if level != "none" and sound and "tolerate" not in failures:
            failures["tolerate"] = level
            for entry in sound:
                entry.setdefault("tolerate", "none")
    if "planned" in failures:
        topology["failures"] = planned_again(topology)["failures"]


def _has_only_loops(topology):
    network = RoutedNetwork(topology)
    cases = product(network.scenarios(), network.routes())
    return all(network.route_faults(*case) <= LOOPS for case in cases)


def _with_harmless_rows(rng, topology):
    """Change some rows, unless an entry then misses its level. In other failures, they drop messages or loop."""
    for _ in range(_TRIES if _has_only_loops(topology) else 0):
        changed = deepcopy(topology)
        is_removal = "recovery" in topology["failures"] and rng.random() < 0.4
        (remove_random_row if is_removal else add_random_row)(rng, changed)
        if _has_only_loops(changed):
            topology = changed
    return topology
