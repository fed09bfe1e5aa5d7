"""``failures.unprotected`` does not hide a single point of failure in the core."""

import random

import networkx as nx
import pytest

from tests.analysers.unprotected.checking import checked


def estate(ends, shops, is_bridged):
    """Return unprotected shops that send to the broker `h0`."""
    links = []
    for tail, head in ends:
        links.append(
            {"id": f"{tail}-{head}", **({"from": tail, "to": head} if is_bridged else {"between": [tail, head]})}
        )
    return {
        "momlint": 1,
        "brokers": sorted({broker for pair in ends for broker in pair}),
        "routing": {"protocol": "relay" if is_bridged else "shortest-path"},
        "links": links,
        "topics": {"sales": {"publishers": shops, "subscribers": ["h0"]}},
        "failures": {"tolerate": [{"links": 1}, {"brokers": 1}], "unprotected": ["s*"]},
    }


def core_cuts(ends, shops, is_bridged):
    """Return the failures after which a shop has a hub, but no path to `h0`."""
    whole = nx.DiGraph(ends) if is_bridged else nx.Graph(ends)
    after = {f"{tail}-{head}": nx.restricted_view(whole, [], [(tail, head)]) for tail, head in ends}
    after |= {hub: nx.restricted_view(whole, [hub], []) for hub in whole if hub not in ("h0", *shops)}
    return {
        failure
        for failure, graph in after.items()
        if any(graph.degree(shop) and not nx.has_path(graph, shop, "h0") for shop in shops)
    }


@pytest.mark.parametrize("is_bridged", [False, True])
def test_one_core_link_among_many_uplinks(is_bridged):
    shops = [f"s{number}" for number in range(20)]
    topology = estate([*((shop, "h1") for shop in shops), ("h1", "h0")], shops, is_bridged)
    report = checked(topology, "graph")
    assert [(finding.code, finding.witness.cut) for finding in report.findings] == [("MOM510", ("h1-h0",))]
    assert report.verdict.status != "proved"
    accepted = topology | {"failures": topology["failures"] | {"unprotected": ["s*", "h1"]}}
    assert checked(accepted, "graph").verdict.status == "proved"
    topology["topics"]["sales"]["publishers"] = [*shops, "h1"]
    assert [finding.code for finding in checked(topology, "graph").findings] == ["MOM502"]


@pytest.mark.slow
@pytest.mark.exhaustive(10)
@pytest.mark.parametrize("is_bridged", [False, True])
@pytest.mark.parametrize("seed", range(150))
def test_random_cores_agree_with_a_path_search(seed, is_bridged):
    rng = random.Random(seed)
    hubs, shops, ends = [f"h{number}" for number in range(5)], ["s0", "s1"], []
    for position, hub in enumerate(hubs[1:], 1):
        ends += [(hub, parent) for parent in rng.sample(hubs[:position], min(position, rng.choice([1, 2, 2])))]
    ends += [(shop, rng.choice(hubs)) for shop in shops]
    report, expected = checked(estate(ends, shops, is_bridged), "graph"), core_cuts(ends, shops, is_bridged)
    reported = {finding.witness.cut[0] for finding in report.findings if finding.code == "MOM510"}
    assert reported <= expected
    assert bool(reported) == bool(expected)
