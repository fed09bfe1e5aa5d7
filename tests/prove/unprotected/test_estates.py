"""The reductions of a large estate tell an unprotected leaf from its twins."""

import pytest

from momlint.prove.bridged.failures import survival, tolerated_failures
from tests.prove.unprotected.checking import checked, failing

pytestmark = pytest.mark.slow


def estate(count, protected):
    """Return shops that each have one uplink to one of two hubs. All but the `protected` ones may be cut off."""
    shops = [f"shop{number}" for number in range(count)]
    ends = [("east", "office"), ("west", "office"), *((shop, "east") for shop in shops)]
    return {
        "momlint": 1,
        "brokers": {name: {"site": "x"} for name in ("office", "east", "west", *shops)},
        "links": [{"id": f"{tail}-up", "from": tail, "to": head} for tail, head in ends],
        "topics": {f"sales/{shop}/#": {"publishers": [shop], "subscribers": ["office"]} for shop in shops},
        "failures": {
            "tolerate": {"brokers": 1, "among": ["east", "west"]},
            "unprotected": [shop for shop in shops if shop not in protected],
        },
    }


def bridged_estate(count, fault):
    topology = estate(count, ["shop9"] if fault == "protected" else [])
    topology["routing"] = {"protocol": "relay"}
    topology["topics"]["stock/#"] = {"publishers": [*topology["brokers"]][3:], "subscribers": ["office"]}
    for link in topology["links"]:
        link["topics"] = [{"filter": "sales/#"}, {"filter": "stock/#"}]
    if fault == "backup without the topics":
        topology["links"].append({"id": "backup", "from": "shop9", "to": "west", "topics": [{"filter": "logs/#"}]})
    return topology


@pytest.mark.parametrize("engine", ["auto", "graph"])
@pytest.mark.parametrize("fault", [None, "protected", "backup without the topics"])
@pytest.mark.parametrize("count", [12, pytest.param(150, marks=pytest.mark.release)])
def test_bridged(monkeypatch, count, fault, engine):
    if count == 12:
        monkeypatch.setattr(survival, "PRUNE_FROM", 0)
    monkeypatch.setattr(tolerated_failures, "FEW_FAILURES", 0)
    topology = bridged_estate(count, fault)
    report = checked(topology, engine)
    assert failing(report) == ({"sales/shop9/#", "stock/#"} if fault else set())
    assert (report.verdict.status == "proved") == (fault is None)


@pytest.mark.parametrize("protected", [[], ["shop9"]])
def test_routed(protected):
    topology = estate(40, protected)
    shops = [*topology["brokers"]][3:]
    topology["routing"] = {}
    topology["topics"] = {"sales": {"publishers": shops, "subscribers": ["office"], "max_hops": 2}}
    for link in topology["links"]:
        link.update(between=[link.pop("from"), link.pop("to")], cost=1, latency_ms=1)
    report = checked(topology, "auto")
    assert failing(report) == ({"sales"} if protected else set())
    assert [finding.witness.source for finding in report.findings if finding.code == "MOM502"] == protected
