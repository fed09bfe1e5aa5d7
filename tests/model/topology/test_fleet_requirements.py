"""Compares `never_others` and wildcard subscribers with walkers that follow every message."""

import json
import re
from itertools import combinations, product
from random import Random

import pytest

import momlint
from momlint.model.topology.covering import TopicIndex
from tests.support.budget import seeds
from tests.support.repositories import check, codes, write

pytestmark = pytest.mark.usefixtures("empty_folder")

#: The separator, the wildcard for one level, and the wildcard for the rest with what it matches after a level.
SYNTAXES = {
    "mqtt": ("/", "+", "#", "(/.*)?"),
    "nats": (".", "*", ">", r"\..+"),
    "amqp": (".", "*", "#", r"(\..*)?"),
    "jms": (".", "*", ">", r"(\..*)?"),
}


def matches(filter_, topic, syntax):
    separator, single, rest, remainder = SYNTAXES[syntax]
    levels = filter_.split(separator)
    words = [r"\w+" if level == single else level for level in levels if level != rest]
    return bool(re.fullmatch(re.escape(separator).join(words) + (remainder if rest in levels else ""), topic))


def findings_of(document):
    return momlint.check_text(json.dumps({"momlint": 1, **document}, indent=1), engine="graph").findings


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(5))
@pytest.mark.sample(3)
def test_never_others_agrees_with_a_walker(seed):
    rng = Random(seed)
    names = ["hq", "relay", "s1", "s2", "s3"]
    filters = {
        pair: rng.choice(["#", "t/1", "t/2", "t/3", "u"]) for pair in combinations(names, 2) if rng.random() < 0.5
    }
    subscribers = rng.choice([["s{n}"], ["s{n}", "s1"], ["s{n}", "relay"]])
    leaking = set()
    for number in "123":
        reached = {"hq"}
        for (tail, head), filter_ in filters.items():  # Links lead forwards, so one pass is enough.
            if tail in reached and filter_ in ("#", f"t/{number}"):
                reached.add(head)
        if reached - {"hq", "relay", *(name.format(n=number) for name in subscribers)}:
            leaking.add(f"t/{number}")
    entry = {"for_each": "s{n}", "publishers": ["hq"], "subscribers": subscribers, "never_others": ["s*"]}
    links = [{"from": tail, "to": head, "topics": [{"filter": filter_}]} for (tail, head), filter_ in filters.items()]
    findings = findings_of(
        {"brokers": names, "routing": {"protocol": "relay"}, "links": links, "topics": {"t/{n}": entry}}
    )
    assert {topic for finding in findings if finding.code == "MOM819" for topic in finding.affected.topics} == leaking


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(24))
def test_wildcard_subscribers_agree_with_a_walker(seed):
    rng = Random(seed)
    syntax = list(SYNTAXES)[seed % len(SYNTAXES)]
    separator, single, rest, _ = SYNTAXES[syntax]
    names = ["a", "b", "c", "d"]
    next_hop = {
        (at, dest): dest if rng.random() < 0.5 else rng.choice(sorted({*names} - {at}))
        for at, dest in product(names, names)
    }
    topics = {}
    for levels in rng.sample([["x"], ["x", "y"], ["x", "z"], ["y", "y"], ["x", "y", "z"]], 3):
        topics[separator.join(levels)] = {
            "publishers": [rng.choice(names)],
            "subscribers": rng.sample(names, rng.randint(0, 1)),
        }
    published = dict(topics)
    for levels in rng.sample([["x", rest], ["x", single], [single, "y"], ["x", single, rest]], 2):
        topics[separator.join(levels)] = {"subscribers": [rng.choice(names)], "max_hops": rng.randint(1, 3)}

    def hops(at, dest):
        for count in range(len(names)):
            if at == dest:
                return count
            at = next_hop[at, dest]
        return 99

    failing, unpublished = set(), set()
    for key, entry in topics.items():
        sources = [other["publishers"][0] for topic, other in published.items() if matches(key, topic, syntax)]
        if not sources:
            unpublished.add(key)
        if any(hops(source, dest) > entry.get("max_hops", 9) for source in sources for dest in entry["subscribers"]):
            failing.add(key)
    tables = {at: {} for at in names}
    for (at, dest), via in next_hop.items():
        if at != dest:
            tables[at].setdefault(via, []).append(dest)
    routing = {"protocol": "tables", "syntax": syntax, "tables": tables}
    findings = findings_of({"brokers": names, "links": [["*", "*"]], "routing": routing, "topics": topics})
    errors = [finding for finding in findings if finding.severity == "error" and not finding.is_enforced]
    assert {topic for finding in errors for topic in finding.affected.topics} == failing
    assert {finding.data["topic"] for finding in findings if finding.code == "MOM202"} == unpublished


@pytest.mark.parametrize(
    ("syntax", "wide", "expected"),
    [
        ("mqtt", "#", ["a", "a/b", "a/+", "a.b", "a.*"]),
        ("mqtt", "a/+", ["a/b", "a/+"]),
        ("nats", "a.>", ["a.b", "a.*"]),
        ("amqp", "#.b", ["a.b", "a.*"]),
        ("kafka", "a?b", ["a/b", "a.b", "a.*"]),
        ("kafka", "/a(.b)?/", ["a", "a.b", "a.*"]),
    ],
)
@pytest.mark.every_case
def test_a_filter_overlaps_topics_and_other_filters(syntax, wide, expected):
    assert TopicIndex(["a", "a/b", "a/+", "a.b", "a.*", "$SYS/x"], syntax).overlapping(wide) == expected


CHAIN = """momlint: 1
brokers: {fra: {site: eu}, lon: {site: eu}, nyc: {site: us}}
links: [[fra, lon], [lon, nyc]]
topics:
  md/eu: {publishers: [fra], subscribers: [lon], max_hops: 1}
  "md/#": {subscribers: [nyc]}
"""


def test_a_covered_entry_keeps_its_budget_to_itself():
    write({"topology.yaml": CHAIN})
    assert check().verdict.status == "proved"
    write({"topology.yaml": CHAIN.replace("subscribers: [lon], ", "")})
    assert "MOM205 error" in codes(check())


def test_a_custom_rule_sees_the_wildcard_subscribers_of_its_topics():
    rule = "{code: OWN1, id: eu, title: T, severity: error, why: W, remedy: R, check: stays-within, "
    rule += "with: {topics: {names: [md/eu]}, brokers: {names: [fra, lon]}}}\n"
    write({"topology.yaml": CHAIN, "momlint.toml": 'rules = ["eu.yaml"]\n', "eu.yaml": rule})
    assert "OWN1 error" in codes(check())


def test_trace_follows_a_topic_to_each_subscriber(run):
    write({"topology.yaml": CHAIN})
    ran = run("trace", "--from", "fra", "--topic", "md/eu", "--format", "json")
    assert [delivery["walk"] for delivery in json.loads(ran.out)["deliveries"]] == [
        ["fra", "lon"],
        ["fra", "lon", "nyc"],
    ]
    assert (ran.code, run("trace", "--from", "fra", "--topic", "md/eu", "--fail", "lon--nyc").code) == (0, 1)
