"""The listed settings of a proved Kafka design keep each record for long enough."""

import random
from itertools import count

import pytest

from tests.reference import kafka_retention as reference
from tests.reference.bridged_comparison import check
from tests.support.budget import seeds


def random_tree(draw):
    """Return a design in which `c0` publishes, and each other cluster mirrors one earlier cluster."""
    clusters = [f"c{number}" for number in range(draw.randint(3, 5))]
    links = []
    for position, cluster in enumerate(clusters[1:], 1):
        link = {"from": draw.choice(clusters[:position]), "to": cluster}
        if draw.random() < 0.4:
            link["kind"] = "identity"
        if draw.random() < 0.2:
            link["topics"] = ["*trips"]
        if draw.random() < 0.6:
            link["backlog"] = {"max_age": draw.choice(["1d", "4d", "10d", "30d", "unlimited"])}
        links.append(link)
    topics = {}
    for name in ("trips", "fares"):
        entry = {"publishers": ["c0"], "subscribers": draw.sample(clusters, 2), "arrives_as": f"*{name}"}
        topics[name] = entry | {"durable": True, "max_outage": draw.choice(["12h", "3d", "9d"])}
    return {"momlint": 1, "routing": {"product": "kafka"}, "brokers": clusters, "links": links, "topics": topics}


@pytest.mark.parametrize("seed", seeds(30))
@pytest.mark.sample(10)
def test_each_topic_keeps_what_its_links_state_and_its_routes_need(seed):
    documents = (random_tree(random.Random(f"{seed} {attempt}")) for attempt in count())
    document, verdict = next(
        (document, verdict) for document in documents if (verdict := check(document).verdict).status == "proved"
    )
    retention, stated = reference.deployed(document, verdict.settings), reference.stated(document)
    waits = reference.waits(document)
    assert waits
    for topic, seconds in waits.items():
        kept, needed = retention.get(topic, reference.DEFAULT), max(stated.get(topic, 0), seconds)
        assert kept >= needed, topic
        if topic in stated and needed > reference.DEFAULT:
            assert kept == needed, topic
