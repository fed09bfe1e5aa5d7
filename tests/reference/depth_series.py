"""Compares `check` with the reference on routed topologies that heal, and in which several elements fail at once.

python -m tests.reference.depth_series --count 3000
python -m tests.reference.depth_series --show 17

Besides the verdicts, it compares the sizes of the smallest failures and the worst lengths.
"""

import sys
from copy import deepcopy
from itertools import combinations, product
from random import Random
from unittest.mock import patch

from momlint.prove.routed import cases as cuts
from tests.reference.confirmations import confirmation_of
from tests.reference.routed import NORMAL, RoutedNetwork, subsets
from tests.reference.routed_series import Outcome, checked, differences, run_series

#: The reference follows every message in every failure, so their number is limited.
_MAX_FAILURES = 130
_LIMITS = [
    {"links": 2},
    {"links": 2},
    {"links": 3},
    {"brokers": 2},
    {"brokers": 2},
    {"brokers": 3},
    {"links": 1, "brokers": 1},
    {"links": 1, "brokers": 2},
    {"groups": 2},
    {"groups": 1, "links": 1},
    {"groups": 1, "brokers": 1},
    {"sites": 2},
    {"sites": 1, "links": 1},
    {"sites": 1, "brokers": 1},
]


def _network(rng):
    hubs = [f"h{number}" for number in range(rng.randint(3, 6))]
    leaves = [f"x{number}" for number in range(rng.choice([0, 0, 1, 2]))]
    density, one_way, has_costs = rng.choice([0.6, 0.8, 1, 1]), rng.choice([0, 0, 0.15]), rng.random() < 0.6
    ends = [pair for pair in combinations(hubs, 2) if rng.random() < density]
    ends += [(leaf, hub) for leaf in leaves for hub in rng.sample(hubs, rng.choice([1, 2, 3, 3, 3]))]
    ends += [rng.sample(hubs + leaves, 2) for _ in range(rng.randint(1, 2))]
    links = []
    for number, pair in enumerate(rng.sample(ends, len(ends))):
        tail, head = rng.sample(pair, 2)
        link = {"from": tail, "to": head} if rng.random() < one_way else {"between": [tail, head]}
        links.append({"id": f"l{number}", **link, "latency_ms": rng.choice([1, 1, 2, 5])})
        if has_costs:
            links[-1]["cost"] = rng.choice([1, 1, 2, 3])
    brokers = {
        name: {"site": f"z{number % 3}"} for number, name in enumerate(rng.sample(hubs + leaves, len(hubs + leaves)))
    }
    for name, broker in brokers.items():
        broker.update({"transit": False} if name in leaves else {})
        broker.update({"processing_ms": 1} if rng.random() < 0.15 else {})
    routing = {"metric": "latency"} if not has_costs and rng.random() < 0.4 else {}
    routing |= {"uplinks": "one"} if leaves and rng.random() < 0.35 else {}
    groups = {f"g{number}": rng.sample([link["id"] for link in links] + hubs, rng.randint(1, 3)) for number in range(3)}
    return {"momlint": 1, "brokers": brokers, "links": links, "groups": groups, "routing": routing}


def _tolerate(rng, topology):
    while True:
        cases = deepcopy(rng.sample(_LIMITS, rng.choice([1, 1, 1, 2])))
        for case in cases:
            if "brokers" in case and rng.random() < 0.4:
                case["among"] = rng.sample([*topology["brokers"]], 3)
        if len(RoutedNetwork(topology).failures_within(cases)) <= _MAX_FAILURES:
            return cases


def _lengths(network, topic):
    """Yield the failure, the hops and the latency of each path of a topic, and whether it is momlint's own."""
    for scenario, route in product(network.scenarios(), network.routes()):
        source, dest = network.servers(scenario.failed, route)
        is_bound = route.topic == topic and network.binds(scenario, topic) and None not in (source, dest)
        if is_bound and dest in network.reachable(scenario.failed, source):
            for closed in network.unused_uplinks(scenario.failed, source, dest):
                for position, path in enumerate(network.paths(scenario, source, dest, closed)):
                    yield scenario.failed, len(path.arcs), network.latency(path), position == 0


def topology_of(seed):
    """Return the topology of a seed, with sites for its zones."""
    rng = Random(f"depth {seed}")
    topology = _network(rng)
    names = [*topology["brokers"]]
    failures = topology["failures"] = {"tolerate": _tolerate(rng, topology)}
    topics = topology["topics"] = {}
    for name in "tuv"[: rng.choice([0, 1, 1, 1, 1, 2, 2, 2, 3, 3])]:
        topics[name] = {role: rng.sample(names, rng.choice([1, 1, 1, 2])) for role in ("publishers", "subscribers")}
        if rng.random() < 0.12:
            topics[name]["tolerate"] = _tolerate(rng, topology)
    if rng.random() < 0.45:
        failures["takeover"] = {}
        for home in names:
            others = [name for name in names if name != home]
            first, second = (rng.sample(others, len(others))[: rng.choice([2, 3, 4, 5, 5])] for _ in range(2))
            failures["takeover"][home] = {"publishers": first, "subscribers": second} if rng.random() < 0.15 else first
    if rng.random() < 0.3:
        failures["unprotected"] = rng.sample(names, rng.choice([1, 2, 3]))
    network = RoutedNetwork(topology)
    for name, entry in topics.items():
        lengths = list(_lengths(network, name)) if rng.random() < 0.6 else []
        for key, column in (("max_hops", 1), ("max_latency_ms", 2)):
            if lengths and rng.random() < 0.6:
                entry[key] = max(int(max(row[column] for row in lengths)) + rng.choice([-1, 0, 0, 0, 1, 9]), 1)
    return topology


def _with_zones(topology):
    """Write the sites as zones. They mean the same if each broker has failover targets, and none is unprotected."""
    topology = deepcopy(topology)
    for broker in topology["brokers"].values():
        broker["zone"] = broker.pop("site")
    for owner in (topology["failures"], *topology["topics"].values()):
        for case in owner.get("tolerate", ()):
            if "sites" in case:
                case["zones"] = case.pop("sites")
    return topology


def _sizes(network):
    """Return the fewest tolerated elements that give each failure, and the links and brokers of each group and site."""
    sites = {}
    for name, broker in network.brokers.items():
        sites.setdefault(broker["site"], set()).add(name)
    sizes = {}
    for case in network.failures["tolerate"]:
        pools = {
            "links": [{arc.link} for arc in {arc.link: arc for arc in network.arcs}.values()],
            "brokers": [{name} for name in case.get("among", network.brokers)],
            "groups": network.groups.values(),
            "sites": sites.values(),
        }
        for draws in product(*(subsets(pool, case.get(key, 0)) for key, pool in pools.items())):
            chosen = [element for draw in draws for element in draw]
            failed = frozenset().union(*chosen)
            sizes[failed] = min(len(chosen), sizes.get(failed, len(chosen)))
    return sizes, {**network.groups, **sites}


def _wrong_sizes(network, report):
    """Yield the findings whose failure is not a smallest one, or whose length is not the worst."""
    if len(network.levels) > 1:
        return
    sizes, members = _sizes(network)
    expected, shown = {}, {}
    for (failed, size), route in product(sizes.items(), network.routes()):
        source, dest = ends = network.servers(failed, route)
        if None in ends or dest in network.reachable(failed, source) or network.cut_faults(failed, route) != {"cut"}:
            continue
        if route.subscriber in network.reachable(NORMAL.failed, route.publisher):
            code = "MOM502" if ends == route[1:] else "MOM409"
            expected[code] = min(size, expected.get(code, size))
        else:
            return  # MOM301 replaces the findings about failures.
    for finding in report.findings:
        failed = frozenset().union(*(members.get(name, {name}) for name in getattr(finding.witness, "cut", ())))
        if finding.code in ("MOM409", "MOM502") and finding.witness and finding.witness.source:
            shown[finding.code] = min(sizes[failed], shown.get(finding.code, sizes[failed]))
        elif finding.code in ("MOM601", "MOM602") and "uplinks" not in network.routing:
            column, key = (1, "takes_hops") if finding.code == "MOM602" else (2, "takes_ms")
            own = [row for row in _lengths(network, finding.data["topic"]) if row[3]]
            worst = max(row[column] for row in own)
            fewest = min(sizes[row[0]] for row in own if row[column] == worst)
            if float(finding.data[key]) != worst or sizes[failed] > fewest:
                yield f"{finding.code} shows {finding.data[key]} in {sorted(failed)}, and not {worst} with {fewest}"
    if shown != expected:
        yield f"the smallest failures have the sizes {shown}, and not {expected}"
    timed = [name for name, entry in network.topics.items() if "max_latency_ms" in entry]
    slowest = max((row[2] for name in timed for row in _lengths(network, name)), default=0)
    if report.verdict.status == "proved" and report.proof.slowest_ms != slowest:
        yield f"the slowest route takes {report.proof.slowest_ms} ms, and not {slowest}"


def compare(seed):
    """Check one random topology. Most seeds let z3 check the cases, as in a large topology."""
    written = topology = topology_of(seed)
    if seed % 2 and "takeover" in topology["failures"] and "unprotected" not in topology["failures"]:
        written = _with_zones(topology)
    with patch.object(cuts, "ROUTES_PER_BROKER", 0 if seed % 3 == 0 else cuts.ROUTES_PER_BROKER):
        usual = ["lengths.has_dense_routes", "cases.ROUTES_PER_BROKER"]
        report = checked(written, "auto", is_reduced=seed % 8 > 0, usual=usual)
    label = report.verdict.status + (f", {confirmation_of(report)}" if report.verdict.status == "proved" else "")
    return Outcome(label, [*differences(topology, report), *_wrong_sizes(RoutedNetwork(topology), report)])


if __name__ == "__main__":
    sys.exit(run_series(compare, __doc__.splitlines()[0], topology_of))
