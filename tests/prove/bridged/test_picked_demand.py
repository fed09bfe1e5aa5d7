"""Tests delivery and ``never`` where the pick of an address decides which brokers have demand."""

from itertools import pairwise
from random import Random

import pytest

import momlint
from tests.reference.bridged_comparison import check, disagreements
from tests.support.budget import seeds

DESIGN = """\
momlint: 1
routing: {product: rabbitmq}
brokers: [home, abroad, edge]
links:
  - {between: [home, abroad], demand_hops: 1}
  - {from: home, to: edge, alternatives: {home: [abroad]}, topics: [FILTER]}
topics:
  records: {publishers: [home], subscribers: [home], never: [abroad]}
"""


@pytest.mark.parametrize(("link_filter", "leaks"), [("records", True), ("news", False)])
def test_a_link_that_picks_a_forbidden_broker_draws_its_topics_there(link_filter, leaks):
    report = momlint.check_text(DESIGN.replace("FILTER", link_filter))
    assert any(finding.code == "MOM819" and finding.severity == "error" for finding in report.findings) == leaks


CHAIN = """\
momlint: 1
routing: {product: rabbitmq}
brokers: [home, middle, far, other, edge]
links:
  - {from: home, to: middle, demand_hops: RANGE, max_hops: 3}
  - {from: middle, to: far, demand_hops: 1, max_hops: 3}
  - {from: home, to: other, topics: [records]}
  - {from: middle, to: edge, alternatives: {middle: [other]}, topics: [records]}
topics:
  records: {publishers: [home], subscribers: [far]}
"""


@pytest.mark.parametrize(("demand_range", "status"), [("1", "failed"), ("2", "proved")])
def test_a_delivery_may_not_rely_on_the_demand_of_a_link_that_picks(demand_range, status):
    assert momlint.check_text(CHAIN.replace("RANGE", demand_range)).verdict.status == status


def chain_with_picks(random):
    """Return a chain of demand links with short ranges. Further links pick a broker of the chain, or a spare one."""
    chain = [f"hub{number}" for number in range(random.randint(3, 4))]
    edges = [f"edge{number}" for number in range(random.randint(1, 3))]
    links = [{"from": chain[0], "to": "spare"}]
    for tail, head in pairwise(chain):
        links.append({"from": tail, "to": head, "demand_hops": random.choice([1, 1, 2]), "max_hops": 4})
    for edge in edges:
        first = random.choice(chain[1:-1])
        second = random.choice([broker for broker in (*chain[1:], "spare") if broker != first])
        link = {"from": first, "to": edge, "alternatives": {first: [second]}}
        links.append(link | random.choice([{}, {"demand_hops": 1}]))
    entry = {"publishers": chain[:1], "subscribers": [chain[-1], *random.sample(edges, random.randint(0, 1))]}
    if random.random() < 0.4:
        entry = {"publishers": chain[:1], "subscribers": chain[:1], "never": [chain[-2]]}
    document = {
        "momlint": 1,
        "routing": {"protocol": "relay", "product": "rabbitmq", "syntax": "nats"},
        "brokers": {name: {} for name in (*chain, *edges, "spare")},
        "links": [link | {"id": f"link{number}"} for number, link in enumerate(links)],
        "topics": {"a.x": entry},
    }
    if random.random() < 0.3:
        document["failures"] = {"tolerate": [{"brokers": 1, "among": ["spare"]}]}
    return document


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(12))
def test_chains_with_picks_agree_with_the_reference(seed):
    document = chain_with_picks(Random(seed))
    assert not disagreements(document, check(document, reduced=seed % 2 == 1))
