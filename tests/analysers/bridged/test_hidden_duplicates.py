"""Tests that the duplicate of one topic hides no duplicate that another topic has after a failover."""

import random
from itertools import combinations

import pytest
import yaml

import momlint
from tests.support.budget import seeds
from tests.support.repositories import check, mosquitto, run, write

#: `news` reaches `b` twice. So does `prices`, once the first link has moved to `b`.
NETWORK = """\
momlint: 1
routing: {product: mosquitto}
brokers: [hq, a, b]
links:
  - {from: hq, to: a, alternatives: {a: [b]}}
  - {from: hq, to: b}
  - {from: a, to: b, topics: [news]}
topics:
  news: {publishers: [hq], subscribers: [b]}
  prices: {publishers: [hq], subscribers: [b]}
"""
TOLERATE = "failures: {tolerate: {brokers: 1, among: [a]}}\n"
COLOUR = "failures: {colours: {outage: [a]}}\n"
BRIDGES = {
    "hq.conf": mosquitto("a b", "b", topic="# out"),
    "a.conf": mosquitto("b", topic="news out"),
    "b.conf": mosquitto(),
}
REQUIREMENT = "momlint: 1\ndeployment: .\ntopics:\n  prices: {publishers: [hq], subscribers: [b]}\n"


@pytest.fixture(autouse=True)
def working_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def states(report):
    return {entry.topic: entry.state for entry in report.verdict.requirements}


def duplicates(report):
    return sorted((finding.data["topic"], finding.severity) for finding in report.findings if finding.code == "MOM804")


@pytest.mark.parametrize("engine", ["auto", "graph", "smt"])
@pytest.mark.parametrize("failures", [TOLERATE, COLOUR], ids=["tolerate", "colour"])
def test_each_entry_gets_its_finding(failures, engine):
    report = momlint.check_text(NETWORK + failures, "topology.yaml", engine=engine)
    assert states(report) == {"news": "fails", "prices": "fails"}
    assert duplicates(report) == [("news", "error"), ("prices", "error")]


def test_an_entry_holds_if_the_moving_link_does_not_carry_its_topic():
    text = NETWORK.replace("to: a,", "to: a, topics: [news],") + TOLERATE
    report = momlint.check_text(text, "topology.yaml")
    assert states(report) == {"news": "fails", "prices": "holds"}
    assert duplicates(report) == [("news", "error")]


def test_a_warning_in_broker_files_does_not_let_a_required_duplicate_pass():
    write(BRIDGES | {"topology.yaml": REQUIREMENT})
    assert (run("check", ".")[0], duplicates(check())) == (0, [("news", "warning")])
    write({"topology.yaml": REQUIREMENT + TOLERATE})
    assert (run("check", ".")[0], duplicates(check())) == (1, [("news", "warning"), ("prices", "error")])


def random_network(seed):
    """Return a network without cycles, whose links have standbys and carry some of four topics."""
    draw = random.Random(seed)
    brokers, topics = [f"b{number}" for number in range(6)], ["p", "q", "r", "s"]
    links = [{"from": brokers[0], "to": broker} for broker in brokers[1:]]
    for tail, head in draw.sample([*combinations(range(1, 5), 2)], 3):
        standby = brokers[draw.randrange(head + 1, 6)]
        link = {"from": brokers[tail], "to": brokers[head], "topics": draw.sample(topics, 2)}
        links.append(link | {"alternatives": {brokers[head]: [standby]}})
    return {
        "momlint": 1,
        "routing": {"product": "mosquitto"},
        "brokers": brokers,
        "links": links,
        "topics": {topic: {"publishers": brokers[:1], "subscribers": [draw.choice(brokers[3:])]} for topic in topics},
        "failures": {"tolerate": {"brokers": 1, "among": brokers[1:5]}},
    }


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(12))
def test_an_entry_has_the_state_that_it_has_alone(seed):
    document = random_network(seed)
    alone = {}
    for key, entry in document["topics"].items():
        text = yaml.safe_dump(document | {"topics": {key: entry}})
        alone |= states(momlint.check_text(text, "topology.yaml", engine="graph"))
    assert states(momlint.check_text(yaml.safe_dump(document), "topology.yaml", engine="smt")) == alone
