"""Tests that comparing only the affected topics of one twin finds every change."""

import copy
import json
import random
from collections import Counter
from unittest.mock import patch

import pytest

from bench.deployments.edge_fleets import write_fleet
from momlint.answers.bridged import difference, walks
from momlint.answers.bridged.versions import NamedNetwork
from momlint.model.bridged.network import net_of
from momlint.tools.fixing import trials
from tests.prove.bridged.brute import published
from tests.prove.bridged.engines import topology_of
from tests.support.budget import SCALE
from tests.support.repositories import run

TOPICS = ["a", "a/a", "a/b", "b", "b/a", "b/a/b", "b/b", "c"]
FILTERS = [
    *({"filter": pattern} for pattern in ["#", "a/#", "a/#", "a/b", "b/#", "+/b"]),
    {"filter": "a/#", "add": "b/"},
    {"filter": "b/#", "strip": "b/"},
    {"filter": "a/b", "deny": True},
]


def random_fleet(rng):
    """Return two hubs and five edges that have the same links."""
    guard = {"split_horizon": rng.choice(["connection", "link"]), "once": rng.random() < 0.3}
    guard |= rng.choice([{}, {"hops": 3}, {"visited": "site"}])
    bridges = [(rng.choice("gh"), rng.choice("xy"), rng.sample(FILTERS, 2)) for _ in range(3)]
    links = [{"id": "hubs", "between": ["g", "h"], "topics": rng.sample(FILTERS, 2)}]
    for edge in "pqrst":
        for number, (hub, connection, topics) in enumerate(bridges):
            ends = {"from": edge, "to": hub} if number % 2 else {"from": hub, "to": edge}
            links.append({"id": f"{edge}{number}", **ends, "connection": edge + connection, "topics": topics})
    routing = {"protocol": "relay", "syntax": "mqtt", "guard": guard}
    return {"momlint": 1, "brokers": {name: {} for name in "ghpqrst"}, "links": links, "routing": routing}


def edited(rng, topology):
    topology = copy.deepcopy(topology)
    link, other = rng.sample(topology["links"], 2)
    match rng.randrange(8):
        case 0:
            topology["links"].remove(link)
        case 1:
            link["topics"] = link["topics"][::-1]
        case 2:
            link["connection"] = other.get("connection", "hubs")
        case 3:
            link["max_hops"] = 1
        case 4:
            settings = rng.choice([{"site": "one"}, {"transit": False}, {"guard": {"split_horizon": "none"}}])
            topology["brokers"].update(dict.fromkeys(rng.sample("ghpqrst", 2), settings))
        case _:
            link["topics"] = [link["topics"][0], rng.choice(FILTERS)]
    return topology


def arrivals(text, origin, topic, exchange=None):
    """Return the simulated deliveries, or None if there are too many to count."""
    found = published(text, origin, topic, most=60)
    if found.many or found.loops or found.grows:
        return None
    return {((exchange or {}).get(broker, broker), name): copies for (broker, name), copies in found.arrivals.items()}


@pytest.mark.slow
@pytest.mark.parametrize("steps", [0, 10])
def test_the_reductions_agree_with_simulation(steps, monkeypatch):
    monkeypatch.setattr(difference, "_STEPS", steps)
    rng, seen = random.Random(steps), Counter()
    for _ in range(25 * SCALE):
        before = edited(rng, random_fleet(rng))
        texts = [json.dumps(before), json.dumps(edited(rng, before))]
        nets = [net_of(topology_of(text)) for text in texts]
        found = difference.affected_topics(*(NamedNetwork(net, net.names) for net in nets))
        for origin, topic in ((origin, topic) for origin in before["brokers"] for topic in TOPICS):
            levels = tuple(topic.split("/"))
            twins = [twin for prefix, twin in found.get(origin, {}).items() if levels[: len(prefix)] == prefix]
            old, new = (arrivals(text, origin, topic) for text in texts)
            if not twins:
                assert old == new, (texts, origin, topic)
                seen["unaffected"] += bool(old)
            elif twins != [origin]:
                (twin,) = twins
                expected = [arrivals(text, twin, topic, {twin: origin, origin: twin}) for text in texts]
                assert [old, new] == expected, (texts, origin, topic)
                seen["twins"] += old != new
    assert seen["twins"]
    assert seen["unaffected"] or not steps


@pytest.mark.slow
def test_diff_compares_one_edge_of_each_hub(tmp_path):
    old, new = write_fleet(tmp_path / "old", 40), write_fleet(tmp_path / "new", 40)
    (new / "edge1.conf").write_text((old / "edge1.conf").read_text().replace("alarm/# both", "alarm/# out"))
    with patch.object(walks, "compute_outcome", wraps=walks.compute_outcome) as search:
        _, output = run("diff", str(old), str(new), "--format=json")
    (change,) = json.loads(output)["deployments"][0]["changes"]
    assert (change["kind"], len(change["sources"]), change["destinations"]) == ("lost", 42, ["edge1"])
    assert search.call_count <= 2 * 6  # Both versions of the core, two hubs, their edges and the edited edge.


@pytest.mark.slow
def test_fix_compares_one_edge_of_each_hub(tmp_path):
    with patch.object(trials, "compute_outcome", wraps=trials.compute_outcome) as search:
        assert run("fix", str(write_fleet(tmp_path, 40, "loop")))[0] == 0
    assert 0 < search.call_count <= 2 * 6
