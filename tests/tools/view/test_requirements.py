"""Test the routes of requirements in a diagram against the verdict record."""

from __future__ import annotations

import random
import re
from pathlib import Path
from xml.etree import ElementTree

import pytest
import yaml

from momlint.answers.bridged import routes as scenarios
from momlint.checking import Options
from momlint.tools.view.diagram import Picture
from momlint.tools.view.gathering import gather
from momlint.tools.view.image import svg
from tests.support.budget import seeds
from tests.tools.view.deployments import TAKEOVER, fleet, gathered
from tests.tools.view.random_bridges import random_topology

RELAY = """\
momlint: 1
routing: {protocol: relay}
brokers: {a: , b: , c: }
links: [{id: ab, from: a, to: b, topics: [{filter: "t/#"}]}, {id: bc, from: b, to: c, topics: [{filter: t/1}]}]
"""


def drawn(text: str) -> Picture:
    return gather(["x.yaml"], Options(engine="graph"), {"x.yaml": text.encode()}).pictures[0]


@pytest.mark.parametrize(
    ("entry", "status", "says"),
    [
        ("t/1: {publishers: [a], subscribers: [c]}", "ok", "arrives at c as `t/1`"),
        ("t/2: {publishers: [a], subscribers: [c]}", "lost", "`t/2` stops at b"),
        ("t/1: {publishers: [c], subscribers: [a]}", "lost", "no working link leads from c to a"),
        (
            "t/1: {publishers: [a], subscribers: [c], max_hops: 1}",
            "late",
            "arrives at c as `t/1`, but needs more hops than 1",
        ),
        ("t/1: {publishers: [a], never: [c]}", "leaks", "reaches c"),
        ("t/2: {publishers: [a], never: [c]}", "blocked", "no message reaches c"),
        # The links do not say whether they keep messages, so the verdict does not prove the route.
        ("t/1: {publishers: [a], subscribers: [c], durable: true}", "open", "arrives at c as `t/1`"),
    ],
)
def test_a_route_has_the_result_of_the_check(entry: str, status: str, says: str) -> None:
    picture = drawn(f"{RELAY}topics:\n  {entry}\n")
    (route,) = picture.routes
    assert (route.usual.status, picture.ways[route.usual.ways[0]].says) == (status, says)


@pytest.mark.slow
def test_a_large_fleet_shows_the_failure_and_the_route_at_fault(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(scenarios, "_MOST", 2)
    monkeypatch.setattr("momlint.tools.view.bridged.MAX_ROUTES", 3)
    files = fleet(f"tolerate: {{brokers: 1}}, {TAKEOVER}", sites=24, without_standby=23)
    (picture,) = gathered(tmp_path, files).pictures
    (requirement,) = picture.requirements
    assert [state.name for state in picture.states] == ["", "hub-a", "hub-b"]
    assert requirement.others[1].says == "1 route does not deliver and 23 routes deliver."
    all_routes = [*picture.pairs, *picture.routes]
    assert picture.brokers[all_routes[requirement.others[1].example].tail].id == "site23"
    assert (requirement.omitted, len(picture.boxes)) == (21, 4)
    classes = [node.get("class") for node in ElementTree.fromstring(svg(picture, 1)).iter()]
    assert {"link standby active", "link idle", "legend standby"} <= {*classes}


@pytest.mark.slow
@pytest.mark.parametrize("block", seeds(1))
def test_random_topologies_agree_with_the_verdict(block: int) -> None:
    rng = random.Random(f"drawn requirements {block}")
    for _ in range(8):
        topology = random_topology(rng)
        del topology["subscriptions"]
        failed, target = rng.sample(list(topology["brokers"]), 2)
        scenario = {"colours": {"down": [failed]}} if rng.random() < 0.5 else {"tolerate": {"brokers": 1}}
        topology["failures"] = scenario | ({"takeover": {failed: target}} if rng.random() < 0.7 else {})
        text = yaml.safe_dump(topology, sort_keys=False)
        picture = drawn(text)
        for record, routes, usual, others, *_ in picture.requirements:
            summaries = [others.get(state, usual) for state in range(len(picture.states))]
            results = {summary.result for summary in summaries}
            assert len(routes) == record.routes, text
            assert ("fails" in results) == (record.apart_from_duplicates().state == "fails"), text
            if record.state == "holds":
                exempt = re.findall(r"(\d+) routes? \w+ exempt", " ".join(summary.says for summary in summaries))
                assert ("open" in results, sum(map(int, exempt))) == (False, record.exempt), text
