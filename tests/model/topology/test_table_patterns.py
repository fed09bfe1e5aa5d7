"""Default and wildcard rows in ``routing.tables`` mean the same as their expansion."""

import json
import re
from functools import cache
from itertools import product
from pathlib import Path
from random import Random

import pytest
import yaml

import momlint
from tests.support.budget import seeds
from tests.support.paths import CHECKOUT

pytestmark = pytest.mark.usefixtures("empty_folder")

RING = """momlint: 1
brokers: [hub, eu-a, eu-b, us-b]
links: [[hub, eu-a], [eu-a, eu-b], [eu-b, us-b], [us-b, hub]]
topics: {t: {publishers: [hub], subscribers: [eu-a, eu-b, us-b]}}
routing:
  tables: %s
"""
WORDS = ["".join(letters) for length in range(1, 6) for letters in product("abc", repeat=length)]
PATTERNS = ["*", "*", "*", "a*", "b*", "ab*", "*a", "*b", "a*b", "*b*"]


def faults(text):
    return [finding for finding in momlint.check_text(text, engine="graph").findings if finding.severity != "note"]


def walk(run, file, source, dest, *options):
    return json.loads(run("trace", str(file), "--from", source, "--to", dest, "--format", "json", *options).out)["walk"]


@cache
def language(pattern):
    """Return all short names that a pattern matches. They decide which of two patterns is narrower."""
    return frozenset(word for word in WORDS if re.fullmatch(pattern.replace("*", ".*"), word))


def expanded(tables, brokers):
    """Write each destination of each broker by name. Also return whether any has two next hops."""
    plain, is_ambiguous = {}, False
    for at, dest in product(brokers, repeat=2):
        claims = [
            (language(pattern), language(owner), via)
            for owner, table in tables.items()
            for via, patterns in table.items()
            for pattern in patterns
            if at in language(owner) and dest in language(pattern) and at not in (dest, via)
        ]
        hops = {via for *scope, via in claims if not any(other < scope for *other, _ in claims)}
        is_ambiguous |= len(hops) > 1
        for via in sorted(hops):
            plain.setdefault(at, {}).setdefault(via, []).append(dest)
    return plain, is_ambiguous


def subject(fault):
    """Identify a finding. A missing link is reported at its first row, and an expansion may reorder the rows."""
    return fault.code, frozenset((fault.data["broker"], fault.data["via"])) if fault.code == "MOM304" else fault.message


def random_topology(rng):
    brokers = ["aab", "aba", "bab", *rng.sample(["aaa", "abb", "baa", "bba", "bbb"], rng.randint(0, 4))]
    links = {(rng.choice(brokers[:number]), broker) for number, broker in enumerate(brokers) if number for _ in "12"}
    tables = {}
    for owner in [*rng.sample(brokers, rng.randint(2, len(brokers))), *rng.sample(PATTERNS, rng.random() < 0.3)]:
        neighbours = sorted({end for link in links if owner in link for end in link} - {owner}) or brokers
        for name in sorted({*rng.sample(PATTERNS, rng.randint(1, 2)), *rng.sample(brokers, 2)} - {owner}):
            tables.setdefault(owner, {}).setdefault(rng.choice(neighbours), []).append(name)
    # Two rows of one broker with the same next hop give two findings, and an expansion cannot write both.
    for pattern in tables.keys() - {*brokers}:
        for owner, via in product(tables.keys() & language(pattern), tables[pattern]):
            tables[owner].pop(via, None)
    return {
        "momlint": 1,
        "brokers": brokers,
        "links": [list(link) for link in sorted(links)],
        "topics": {"t": {"publishers": rng.sample(brokers, 2), "subscribers": rng.sample(brokers, 2)}},
        "routing": {"protocol": rng.choice(["tables", "shortest-path"]), "tables": tables},
    }


@pytest.mark.parametrize("seed", seeds(25))
def test_patterns_give_the_findings_of_their_expansion(seed):
    rng = Random(seed)
    while True:
        topology = random_topology(rng)
        found = faults(yaml.safe_dump(topology))
        topology["routing"]["tables"], is_ambiguous = expanded(topology["routing"]["tables"], topology["brokers"])
        assert any(finding.code == "MOM404" for finding in found) == is_ambiguous
        if not is_ambiguous:
            break
    expected = faults(yaml.safe_dump(topology))
    assert {*map(subject, found)} == {*map(subject, expected)}


@pytest.mark.parametrize("path", ["12", "1245", "324", "5421", "546", "6423"])
def test_the_wildcard_rows_of_the_thesis_give_its_paths(run, path):
    assert walk(run, CHECKOUT / "examples/topologies/six-brokers/wildcards.yaml", path[0], path[-1]) == [*path]


@pytest.mark.parametrize(("source", "dest", "path"), [("1", "5", "245"), ("5", "1", "5423")])
def test_the_same_rows_give_the_paths_without_broker_1(run, source, dest, path):
    failures = "failures: {colours: {up: [], down: [1]}, takeover: {1: {publishers: 2, subscribers: 3}}}\n"
    Path("t.yaml").write_text((CHECKOUT / "examples/topologies/six-brokers/wildcards.yaml").read_text() + failures)
    assert walk(run, "t.yaml", source, dest, "--colour", "down") == [*path]


def test_an_ambiguous_pair_is_an_error_that_an_exact_name_settles():
    (error,) = faults(RING % '{hub: {eu-a: ["eu-*"], us-b: ["*-b"]}}')
    assert (error.code, error.severity, error.data["destinations"]) == ("MOM404", "error", ("eu-b",))
    assert faults(RING % '{hub: {eu-a: ["eu-*", eu-b], us-b: ["*-b"]}}') == []


@pytest.mark.parametrize("tables", ['{hub: {eu-a: ["asia-*"]}}', '{"asia-*": {hub: ["*"]}}'])
def test_a_pattern_without_a_match_is_a_warning(tables):
    report = momlint.check_text(RING % tables)
    assert [(finding.code, finding.severity) for finding in report.findings] == [("MOM102", "warning")]
    assert report.verdict.status == "proved"


def test_a_next_hop_is_one_broker():
    assert [fault.reason for fault in faults(RING % '{hub: {"eu-*": [us-b]}}')] == ["next-hop-pattern"]


def test_a_broker_whose_name_has_a_star_is_no_pattern():
    assert faults((RING % "{hub: {us-b: [us-b]}}").replace("us-b", '"*"')) == []


@pytest.mark.parametrize("tables", ['{hub: {eu-a: ["*"]}}', '{"h*": {eu-a: ["*"]}}', '{"h*": {eu-a: [us-b]}}'])
def test_fix_overrides_a_pattern_and_keeps_it(run, tables):
    Path("t.yaml").write_text(RING % tables)
    assert run("check", "t.yaml").code == 1
    assert run("fix", "t.yaml").code == 0
    expected = yaml.safe_load(tables)
    expected.setdefault("hub", {})["us-b"] = ["us-b"]
    assert yaml.safe_load(Path("t.yaml").read_text())["routing"]["tables"] == expected
