"""Compares all claims and findings that the slices merge with those of the ordinary check."""

from collections import Counter
from dataclasses import fields
from itertools import pairwise
from pathlib import Path

import pytest

from momlint.findings import Proof
from momlint.findings.verdict import Trusted
from momlint.rules.bridged.proof import FORBIDDEN
from tests.checking.large_tables.comparing import check_file, differences
from tests.support.repositories import write

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("empty_folder")]

#: The manual says how these differ for a check by class. `claims_of` compares what remains of some.
PARTLY_EQUAL = "requirements questions decided_twice engine_uses exemptions guarantees service_levels acknowledgements"
PARTLY_EQUAL += " allowing_duplicates claims limits assumed_details"
ROWS = 'for_each: topics.csv, topic: "{name}", publishers: ["{from}"], subscribers: ["{to}"]'
LINKS = 'for_each: allow.csv, group_by: [from, to], from: "{from}", to: "{to}", topics: ["{name}"]'
KAFKA = (
    'routing: {product: kafka}\nbrokers: {"{c}-{n}": {for_each: {c: [a, b, c], n: 1..3}, cluster: "{c}", zone: "z{n}"}}'
)
MQTT = "routing: {product: mosquitto}\nbrokers: [a, b, c, d]"

#: The text of a design, and its teams. Each has the path of its topics, its level, a further cell and a size.
DESIGNS = {
    "stores": (
        f"{KAFKA}\nlinks: [{{{LINKS}, kind: identity}}]\nfailures: {{tolerate: {{zones: 1}}}}\ntopics:\n"
        f'  gold: {{{ROWS}, where: {{level: gold}}, durable: true, replicas: 3, min_insync_replicas: "{{more}}"}}\n'
        f'  std: {{{ROWS}, where: {{level: std}}, replicas: 3, never: ["{{more}}"]}}',
        [("ab", "gold", "2", 5), ("ac", "gold", "2", 3), ("ab", "std", "c", 6), ("aa", "std", "b", 2)],
    ),
    "lost writes": (
        f"{KAFKA}\nlinks: [{{{LINKS}, kind: identity}}]\nfailures: {{tolerate: {{zones: 1}}}}\ntopics:\n"
        f'  all: {{{ROWS}, durable: true, replicas: 3, min_insync_replicas: "{{more}}"}}',
        [("ab", "gold", "2", 4), ("ab", "gold", "1", 4), ("ac", "gold", "2", 2)],
    ),
    "prefixes": (
        f"routing: {{product: kafka}}\nbrokers: [a, b, c]\nlinks: [{{{LINKS}}}]\ntopics:\n"
        f'  all: {{{ROWS}, arrives_as: "{{from}}.{{name}}", replicas: 3}}',
        [("ab", "std", "", 5), ("cb", "std", "", 3), ("ac", "std", "", 4)],
    ),
    "budgets": (
        f"{MQTT}\nlinks: [{{{LINKS}, latency_ms: 5}}]\ntopics:\n"
        f'  timed: {{{ROWS}, where: {{level: gold}}, max_latency_ms: "{{more}}", max_hops: "{{more}}"}}\n'
        f"  plain: {{{ROWS}, where: {{level: std}}}}",
        [
            ("aa", "std", "", 3),
            ("ab", "gold", "10", 4),
            ("abc", "gold", "30", 3),
            ("ab", "std", "", 3),
            ("ab", "-", "", 3),
        ],
    ),
    "exemptions": (
        f"{MQTT}\nlinks: [{{{LINKS}}}]\nfailures: {{scenarios: {{normal: [], down: [c]}}, unprotected: [c]}}\n"
        f"topics:\n  all: {{{ROWS}, never: [d]}}\n  audit: {{publishers: [c], subscribers: [c]}}",
        [("ab", "std", "", 3), ("ac", "std", "", 5), ("cb", "std", "", 3)],
    ),
    "levels": (
        f"{MQTT}\nlinks: [{{{LINKS}, durable: true}}]\ntopics:\n"
        f"  gold: {{{ROWS}, where: {{level: gold}}, duplicates: allow, tolerate: {{brokers: 1, among: [b, c]}}}}\n"
        f"  std: {{{ROWS}, where: {{level: std}}, durable: true}}",
        [("abd acd", "gold", "", 5), ("ad", "gold", "", 3), ("ab", "std", "", 5), ("acd", "std", "", 2)],
    ),
    "several faults": (
        f"{MQTT}\nlinks: [{{{LINKS}}}]\ntopics:\n  all: {{{ROWS}, never: ['{{more}}']}}",
        [("ab", "std", "", 4), ("abd acd", "std", "", 3), ("abc", "std", "b", 3), ("ab", "std", "d", 3)],
    ),
    "a written link blocks": (
        f"{MQTT}\nlinks: [{{from: a, to: b, topics: ['t0/#', 't2/#']}}, {{{LINKS}, where: {{from: c}}}}]\n"
        f"topics:\n  all: {{{ROWS}}}",
        [("ab", "std", "", 4), ("ab", "std", "", 3), ("ab", "std", "", 2), ("cd", "std", "", 3)],
    ),
    "a written entry overlaps": (
        f"{MQTT}\nlinks: [{{{LINKS}}}, {{from: a, to: d, topics: ['t1/#']}}]\n"
        f"topics:\n  all: {{{ROWS}}}\n  't1/#': {{publishers: [a], subscribers: [d], never: [c]}}",
        [("ab", "std", "", 4), ("ab", "std", "", 5), ("ac", "std", "", 3)],
    ),
}


def write_design(text, teams):
    topics, allow = ["name,from,to,level,more"], ["from,to,name"]
    separator = "." if "kafka" in text else "/"
    for team, (paths, level, more, size) in enumerate(teams):
        for number in range(size):
            name = f"t{team}{separator}n{number}"
            topics.append(f"{name},{paths[0]},{paths[-1]},{level},{more}")
            for path in paths.split():
                allow += (f"{tail},{head},{name}" for tail, head in pairwise(path) if tail != head)
    write({"topology.yaml": f"momlint: 1\n{text}\n", "topics.csv": "\n".join(topics), "allow.csv": "\n".join(allow)})


def guarantees_of(guarantees):
    levels = []
    for level in guarantees.levels:
        entries = [
            entry._replace(matches=(), position=0, match_count=entry.match_count or len(entry.matches))
            for entry in level.entries
        ]
        levels.append(level._replace(entries=tuple(entries)))
    unprotected = guarantees.unprotected and guarantees.unprotected.brokers
    return guarantees.scope, levels, unprotected, guarantees.path, guarantees.settled, guarantees.stopped_ends


def claims_of(report):
    proof = report.proof
    claims = {
        field.name: getattr(proof, field.name) for field in fields(Proof) if field.name not in PARTLY_EQUAL.split()
    }
    claims["settings"] = report.verdict.settings
    claims["guarantees"] = [*map(guarantees_of, proof.guarantees)]
    claims["claims"] = {claim: count for claim, count in proof.claims.items() if claim.provisos or claim == FORBIDDEN}
    claims["service_levels"] = {level._replace(topics=()) for level in proof.service_levels}
    claims["acknowledgements"] = {claim._replace(topics=()) for claim in proof.acknowledgements}
    claims["engine_uses"] = proof.engine_uses.keys()
    return claims


def findings_of(report):
    """Return each error and warning with its topics. A fault of several slices may have a finding in each."""
    findings = {}
    for merged in report.findings:
        if merged.severity == "note":
            continue
        for finding in (merged, *merged.repeats):
            topics = findings.setdefault((finding.code, finding.severity.value), set())
            topics.update(finding.affected.topics if finding.affected else ())
    return findings


@pytest.mark.parametrize("units_per_slice", [1, 100])
@pytest.mark.parametrize("name", DESIGNS)
@pytest.mark.sample(2)
def test_merged_slices_claim_what_the_ordinary_check_claims(name, units_per_slice):
    write_design(*DESIGNS[name])
    different, by_class = differences(units_per_slice=units_per_slice, engine="graph")
    ordinary = check_file(engine="graph")
    assert (different, by_class.proof.without_classes) == ({}, ())
    assert findings_of(by_class) == findings_of(ordinary)
    assert len(by_class.verdict.requirements) < len(ordinary.verdict.requirements)
    if ordinary.verdict.status == "proved":
        assert claims_of(by_class) == claims_of(ordinary)
        assert {finding.code for finding in by_class.findings} == {finding.code for finding in ordinary.findings}
    if units_per_slice > 1:
        places = [
            Counter((found.code, found.file, found.span) for found in report.findings)
            for report in (by_class, ordinary)
        ]
        assert places[0] == places[1]


@pytest.mark.parametrize(("size", "is_trusted"), [(4, False), (5, True)])
def test_classes_are_credited_only_if_a_topic_stands_for_another(size, is_trusted):
    """The first two rows and the last one are anchors."""
    write_design(f"{MQTT}\nlinks: [{{{LINKS}}}]\ntopics: {{all: {{{ROWS}}}}}", [("ab", "std", "", size)])
    engine_uses = check_file(units_per_slice=1).proof.engine_uses.values()
    assert {Trusted.ALIKE_TOPICS in engine_use.trusted for engine_use in engine_uses} == {is_trusted}


def test_the_queries_of_all_slices_are_counted():
    write_design(*DESIGNS["budgets"])
    single, several = check_file(units_per_slice=100).proof, check_file(units_per_slice=1).proof
    assert 0 < single.decided_twice < several.decided_twice
    assert single.questions < several.questions


def test_a_cause_is_found_among_the_rows_of_a_failing_class():
    write_design(f"{MQTT}\nlinks: [{{{LINKS}}}]\ntopics: {{all: {{{ROWS}}}}}", [("ab", "std", "", 8)])
    Path("allow.csv").write_text(Path("allow.csv").read_text().replace("a,b,t0/n4\n", ""))
    reports = [check_file(units_per_slice=units, engine="graph", finds_root_causes=True) for units in (None, 1)]
    causes = [[(finding.code, finding.root_cause is not None) for finding in report.findings] for report in reports]
    assert causes[0] == causes[1]
    assert reports[1].sources["topics.csv"][5].startswith("t0/n4,a,b")


def test_a_failover_of_only_some_classes_is_claimed():
    failures = "failures: {tolerate: {brokers: 1, among: [c]}, takeover: {c: [d]}}"
    teams = [("ab", "std", "", 4), ("cc", "std", "", 3), ("ab", "std", "", 2)]
    write_design(f"{MQTT}\nlinks: [{{{LINKS}}}]\n{failures}\ntopics: {{all: {{{ROWS}}}}}", teams)
    report = check_file(units_per_slice=1, engine="graph")
    assert (report.verdict.status.value, report.proof.without_classes) == ("proved", ())
    assert report.proof.guarantees[0].levels[0].entries[0].failover == "its clients fail over as `takeover` says"
