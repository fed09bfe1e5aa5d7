"""Tests the routes that need another subscriber. `tests/brokers/test_lone_subscribers.py` has the real brokers."""

from pathlib import Path

import pytest

import momlint
from tests.brokers.activemq import broker, connector
from tests.support.repositories import codes, run, write

pytestmark = pytest.mark.usefixtures("repository")


def write_chain(consumer_ttl, static):
    first = connector("b", f'consumerTTL="{consumer_ttl}"')
    second = connector("c", f'networkTTL="2" duplex="{str(bool(static)).lower()}"', static=static)
    write({"a.xml": broker("a", first), "b.xml": broker("b", second), "c.xml": broker("c")})


@pytest.mark.parametrize(("static", "subscribers"), [([], "b, c"), (["t"], "c")])
@pytest.mark.parametrize("topic", ["t", "t, max_hops: 2"])
def test_a_subscription_must_reach_the_publisher(static, subscribers, topic):
    entry = f"{{topic: {topic}, publishers: [a], subscribers: [{subscribers}]}}"
    write({"topology.yaml": f"momlint: 1\ndeployment: .\ntopics:\n  far: {entry}\n"})
    write_chain(1, static)
    report = momlint.check(".")
    assert codes(report) == ["MOM803 error"]
    assert report.findings[0].file == "a.xml"
    assert [entry.state for entry in report.verdict.requirements] == ["fails"]
    write_chain(2, static)
    assert momlint.check(".").verdict.status == "proved"


@pytest.mark.parametrize("static", [[], ["t"]])
def test_init_omits_such_a_route(static):
    write_chain(1, static)
    assert run("init", "--no-schema")[0] == 0
    assert momlint.check(".").verdict.status == "proved", Path("topology.yaml").read_text()
