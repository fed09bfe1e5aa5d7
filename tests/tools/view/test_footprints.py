"""Compare the pictures that share searches between leaves with those that search from every broker."""

import json
import random

import pytest

from momlint.answers.bridged import walks
from momlint.checking import Options
from momlint.tools.view import bridged
from momlint.tools.view.gathering import PageOptions, SimulatedFailure, gather
from tests.support.budget import seeds

FILTERS = [{"filter": "a/#"}, {"filter": "a/+/x"}, {"filter": "b/#"}, {"filter": "a/#", "strip": "a/", "add": "b/"}]
FILTERS += [{"filter": "b/#", "add": "c/"}, {"filter": "#"}]


def random_fleet(rng):
    """Return three hubs, which may form loops and second paths, with leaves of a few kinds."""
    hubs, leaves = ["h0", "h1", "h2"], [f"e{number}" for number in range(10)]
    kinds = [[rng.sample(FILTERS, rng.randint(least, 2)) for least in (1, 0)] for _ in range(2)]
    links = []
    for number in range(rng.randint(1, 5)):
        tail, head = rng.sample(hubs, 2)
        links.append({"id": f"l{number}", "from": tail, "to": head, "topics": rng.sample(FILTERS[:5], 2)})
        links[-1].update(rng.choice([{}, {}, {"max_hops": 4}]))
    for leaf in leaves:
        (up, down), hub = rng.choice(kinds), rng.choice(hubs[:2])
        connection = rng.choice([leaf] * 9 + ["common"])
        if rng.random() < 0.2:
            links.append({"id": leaf, "between": [leaf, hub], "topics": up})
            continue
        links.append({"id": f"{leaf}-up", "from": leaf, "to": hub, "topics": up, "connection": connection})
        if down:
            links.append({"id": f"{leaf}-down", "from": hub, "to": leaf, "topics": down, "connection": connection})
    document = {"momlint": 1, "routing": {"protocol": "relay", "syntax": "mqtt", "guard": "split-horizon"}}
    if rng.random() < 0.3:
        document["subscriptions"] = [{"at": rng.choice(hubs + leaves), "filter": "b/y/#"} for _ in range(3)]
    return {**document, "brokers": {name: {} for name in rng.sample(hubs + leaves, 13)}, "links": links}


def contents(picture):
    """Return the flows and the paths of a picture, without their order."""
    flows = [(flow.origin, flow.example, *map(repr, flow[4:])) for flow in picture.flows.classes]
    deliveries = [
        (
            pair.tail,
            pair.head,
            pair.label,
            state,
            delivery.status,
            repr([picture.ways[way][:2] for way in delivery.ways]),
        )
        for pair in picture.pairs
        for state, delivery in {0: pair.usual, **pair.others}.items()
        if delivery.status != "endless"
    ]
    return sorted(flows), sorted(deliveries), sorted(picture.topics)


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(2))
@pytest.mark.parametrize("has_failure", [False, True])
@pytest.mark.sample(2)
def test_sharing_changes_no_flow_and_no_path(seed, has_failure, tmp_path, monkeypatch):
    file = tmp_path / "topology.yaml"
    file.write_text(json.dumps(random_fleet(random.Random(seed))))
    looking = PageOptions(SimulatedFailure(0, ("l0",), ()) if has_failure else None)
    options = Options(engine="graph", select=("MOM1",))
    (exact,) = gather([str(file)], options, looking=looking).pictures
    monkeypatch.setattr("momlint.answers.bridged.patterns.REDUCE_FROM", 0)
    monkeypatch.setattr("momlint.answers.bridged.patterns._MAX_LEAF_PATTERNS", 1000)
    (shared,) = gather([str(file)], options, looking=looking).pictures
    assert contents(shared) == contents(exact)


@pytest.mark.slow
def test_the_leaves_of_a_hub_share_one_search(tmp_path, monkeypatch):
    (tmp_path / "hub.conf").write_text("listener 1883\n")
    for number in range(80):
        (tmp_path / f"edge{number}.conf").write_text("listener 1883\nconnection up\naddress hub\ntopic a/# both\n")
    crossed, searches = walks._crossed, []
    monkeypatch.setattr(walks, "_crossed", lambda *arguments: searches.append(crossed(*arguments)) or searches[-1])
    (picture,) = gather(sorted(map(str, tmp_path.iterdir())), Options(engine="graph")).pictures
    assert [len(topic.subscribers) for topic in picture.topics if topic.subscribers] == [80] * 81
    assert sum(map(bool, searches)) == 2


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(2))
@pytest.mark.sample(1)
def test_topics_keep_their_receivers_beyond_the_limit_of_paths(seed, tmp_path, monkeypatch):
    file = tmp_path / "fleet.mom.yaml"
    file.write_text(json.dumps(random_fleet(random.Random(seed))))
    (whole,) = gather([str(file)], Options(engine="graph")).pictures
    monkeypatch.setattr(bridged, "MAX_PAIRS", 0)
    (cut,) = gather([str(file)], Options(engine="graph")).pictures
    assert len(cut.pairs) < len(whole.pairs)
    assert cut.topics == whole.topics
