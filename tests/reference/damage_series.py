"""Compares the counts of cut-off brokers and routes with the references, on fleets with the reductions forced.

python -m tests.reference.damage_series routed FIRST COUNT
python -m tests.reference.damage_series bridged FIRST COUNT

It compares the counts in the report of ``check``, and the brokers that a picture marks in every tolerated failure.
"""

import argparse
import json
import sys
from collections import Counter
from random import Random

import pytest

import momlint
from momlint.answers.bridged.routes import BridgedAnswers
from momlint.answers.routed.routes import RoutedAnswers
from momlint.report.causes import by_cause
from tests.reference import bridged, routed
from tests.reference.answers_series import bridged_statuses, routed_status, topology_from
from tests.support.reductions import forced_reductions

KINDS = "routed", "bridged"


def fleet(rng, kind):
    """Return a tree of regions with alike shops. Some have a standby, a one-way link, or a chain behind them."""
    brokers, links = {"hq": {}}, []

    def add_link(tail, head, **keys):
        ends = {"from": tail, "to": head} if keys.pop("is_one_way", False) else {"between": [tail, head]}
        links.append({"id": f"link{len(links)}", **ends, **keys})

    hubs, shops, takeover = [], [], {}
    for region in range(rng.randint(1, 3)):
        hub, standby = f"hub{region}a", f"hub{region}b"
        for name in (hub, standby):
            brokers[name] = {}
            hubs.append(name)
            if rng.random() < 0.95:
                add_link("hq", name)
        if rng.random() < 0.4:
            takeover[hub] = [standby]
        protected_share, is_edge = rng.choice([0, 0, 0.5, 1]), rng.random() < 0.3
        for number in range(rng.randint(2, 7)):
            shop = f"shop{region}x{number}"
            brokers[shop] = {"transit": False} if is_edge else {}
            shops.append(shop)
            is_protected = rng.random() < protected_share
            if is_protected and kind == "bridged":
                add_link(shop, hub, alternatives={hub: [standby]})
                continue
            add_link(shop, hub, is_one_way=rng.random() < 0.04)
            if is_protected:
                add_link(shop, standby)
        if not is_edge and rng.random() < 0.3:
            brokers[f"till{region}"] = {}
            add_link(f"till{region}", shops[-1])
            shops.append(f"till{region}")
    topics = {
        "sales": {"publishers": shops, "subscribers": ["hq"]},
        "prices": {"publishers": ["hq"], "subscribers": rng.sample(shops, rng.randint(1, len(shops)))},
        "alarms": {"publishers": shops[:3], "subscribers": hubs[:1]},
        "stock": {"publishers": shops[:2], "subscribers": shops[-2:]},
    }
    failures = {"tolerate": rng.choice([{"brokers": 1, "among": hubs}, {"brokers": 2, "among": hubs}, {"links": 1}])}
    if takeover:
        failures["takeover"] = takeover
    if rng.random() < 0.3:
        failures["unprotected"] = rng.sample(shops, 2)
    routing = {"protocol": "relay", "guard": {"split_horizon": "connection"}} if kind == "bridged" else {}
    chosen = dict(rng.sample([*topics.items()], rng.randint(1, len(topics))))
    return {
        "momlint": 1,
        "routing": routing,
        "brokers": brokers,
        "links": links,
        "topics": chosen,
        "failures": failures,
    }


def _lost_routes(document, kind, failed):
    """Return the serving brokers of each route that the reference loses, and what each broker still reaches."""
    network = routed.RoutedNetwork({**document, "routing": {}})
    if kind == "routed":
        scenario = routed.Scenario(failed)
        lost = [route for route in network.routes() if routed_status(network, scenario, route) == "lost"]
        reached = {broker: network.reachable(failed, broker) for broker in document["brokers"]}
        return [network.servers(failed, route) for route in lost], reached
    reference = bridged.Reference(document)
    scenario = bridged.Scenario(reference, failed)
    ends = []
    for (_, publisher, subscriber, _), statuses in bridged_statuses(reference, scenario).items():
        if "lost" in statuses:
            ends.append(
                (network.server(failed, publisher, "publishers"), network.server(failed, subscriber, "subscribers"))
            )
    return ends, {broker: scenario.network.reachable(broker, through_any=False) for broker in document["brokers"]}


def expected_cut(document, kind, failed):
    """Return the brokers that a failure cuts off, and the number of routes that it cuts."""
    lost, reached = _lost_routes(document, kind, failed)
    cut = [(source, dest) for source, dest in lost if dest not in reached[source]]
    brokers = set()
    for source, dest in cut:
        source_side, dest_side = len(reached[source]), sum(dest in others for others in reached.values())
        if source_side <= dest_side:
            brokers.add(source)
        if dest_side <= source_side:
            brokers.add(dest)
    return brokers, len(cut)


def _wrong_marks(document, kind, seen):
    topology = topology_from(json.dumps(document))
    answers = RoutedAnswers(topology) if kind == "routed" else BridgedAnswers(topology)
    for failed in {frozenset(), *routed.RoutedNetwork({**document, "routing": {}}).tolerated}:
        damage = answers.damage(answers.scenario(sorted(failed)))
        actual = {topology.brokers[broker].id for broker in damage.cut_off}, damage.cut_routes
        seen["failures with a cut"] += bool(damage.cut_off)
        if actual != (expected := expected_cut(document, kind, failed)):
            yield f"{sorted(failed)} cuts off {actual}, and not {expected}"


def _wrong_counts(document, kind, seen):
    with pytest.MonkeyPatch.context() as patch:
        # The counts do not depend on the slow search for an edit.
        patch.setattr("momlint.checking.advice.causes.search._MAX_CAUSES", 0)
        report = momlint.check_text(json.dumps(document), "topology.yaml", ignore=["MOM501"])
    for block in by_cause(report.findings):
        extent = block.root_cause and block.root_cause.extent
        if not extent:
            seen["blocks with only examples"] += bool(block.root_cause and block.root_cause.stranded)
            continue
        seen["counted blocks"] += 1
        seen["blocks with more than their examples"] += not {*extent.brokers} <= {*block.root_cause.stranded}
        for cut in extent.cuts:
            brokers, routes = expected_cut(document, kind, frozenset(cut.failed))
            if (cut.brokers, cut.routes) != (len(brokers), routes):
                yield f"{block.message} has {cut}, and not {len(brokers)} brokers and {routes} routes"
        failures = {frozenset(finding.witness.cut) for finding in block.repeats if finding.witness}
        everyone = set().union(*(expected_cut(document, kind, failed)[0] for failed in failures))
        is_right = {*extent.brokers} <= everyone if extent.uncounted_failures else {*extent.brokers} == everyone
        if not is_right:
            yield f"{block.message} has {extent}, and not {sorted(everyone)}"


def disagreements(kind, seed, seen):
    """Return the disagreements about the fleet of a seed. `seen` counts what was compared."""
    document = fleet(Random(seed), kind)
    with forced_reductions():
        return [*_wrong_marks(document, kind, seen), *_wrong_counts(document, kind, seen)]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("kind", choices=KINDS)
    parser.add_argument("first", type=int, help="the first seed")
    parser.add_argument("count", type=int, help="the number of fleets")
    arguments = parser.parse_args()
    seen, wrong_files = Counter(), 0
    for seed in range(arguments.first, arguments.first + arguments.count):
        if lines := disagreements(arguments.kind, seed, seen):
            wrong_files += 1
            print(f"{seed}: {lines[0]} ({len(lines)} in all)", flush=True)
    print(f"{arguments.count} fleets, {wrong_files} with a disagreement: {dict(seen.most_common())}")
    return 1 if wrong_files else 0


if __name__ == "__main__":
    sys.exit(main())
