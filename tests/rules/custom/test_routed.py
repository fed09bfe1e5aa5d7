"""Tests custom rules on routed topologies. `tests/reference/test_routed.py` compares them with the reference."""

from __future__ import annotations

import random

import pytest

from momlint.checking import Options, lint_bytes, merge
from momlint.findings import Report
from momlint.model.custom_rules.records import CustomRule, RuleSelector
from tests.reference.routed_generator import random_topology
from tests.reference.routed_series import text_of
from tests.rules.custom.making import add_tags, policy
from tests.support.budget import seeds

PII = RuleSelector(tags=("pii",))
IN_EUROPE = policy("stays-within", topics=PII, brokers=RuleSelector(tags=("eu",)))
#: The cheapest path from `lyon` to `rome` passes `boston`.
NETWORK = """momlint: 1
brokers: {paris: {tags: [eu]}, lyon: {tags: [eu]}, rome: {tags: [eu]}, boston: }
links: [[paris, rome], [lyon, boston], [boston, rome], {between: [lyon, paris], cost: 5}]
topics:
"""


def report(text: str, *policies: CustomRule) -> Report:
    options = Options(engine="graph", select=("ACME",), policies=policies)
    return merge([lint_bytes(text.encode(), "estate.yaml", options)], options)


@pytest.mark.parametrize(
    ("selected", "other"),
    [
        ("patients/#: {publishers: [lyon], subscribers: [lyon], tags: [pii]}", "patients/north: {subscribers: [rome]}"),
        ("patients/north: {publishers: [paris], tags: [pii]}", "patients/#: {publishers: [lyon], subscribers: [rome]}"),
        ("patients/+/fx: {subscribers: [lyon], tags: [pii]}", "+/north/#: {publishers: [lyon], subscribers: [rome]}"),
    ],
)
@pytest.mark.parametrize("rule", [IN_EUROPE, policy("hops-within", topics=PII, at_most=1)], ids=["stays", "hops"])
def test_a_rule_covers_the_routes_that_other_entries_give_its_messages(rule, selected, other):
    (finding,) = report(f"{NETWORK}  {selected}\n  {other}\n", rule).findings
    assert finding.witness.walk == ("lyon", "boston", "rome")
    assert list(finding.affected.topics) == [selected.partition(":")[0]]


def test_a_rule_does_not_join_a_publisher_and_a_subscriber_without_a_common_topic():
    topics = """\
  patients/#: {publishers: [paris], subscribers: [paris], tags: [pii]}
  patients/north: {publishers: [lyon]}
  patients/south: {subscribers: [rome]}
"""
    near = NETWORK.replace(", cost: 5", "")
    assert not report(near + topics, policy("hops-within", topics=PII, at_most=1)).findings


def test_the_matches_of_an_entry_with_one_plain_topic_stay_apart():
    text = """momlint: 1
brokers:
  "hub-{region}": {for_each: {region: [eu, us]}, tags: ["{region}"]}
  "shop-{region}": {for_each: {region: [eu, us]}, tags: ["{region}"]}
links: [[hub-eu, hub-us], ["hub-{region}", "shop-{region}"]]
topics:
  prices: {publishers: ["hub-{region}"], subscribers: ["shop-{region}"], tags: ["{region}"]}
"""
    in_region = RuleSelector(tags=("eu",))
    assert not report(text, policy("stays-within", topics=in_region, brokers=in_region)).findings


def test_hops_within_selects_its_failures_as_a_budget_does():
    """The 220 links give more than 20,000 pairs, which are too many to list."""
    text = """momlint: 1
brokers: {a: , b: , c: , "leaf-{n}": {for_each: {n: 1..72}, transit: false}}
links: [[a, b], [b, c], [a, c], {between: ["leaf-*", [a, b, c]], cost: 9}]
topics: {prices: {publishers: [a], subscribers: [leaf-1]}}
failures: {tolerate: {links: 2}}
"""
    assert not report(text, policy("hops-within", at_most=3)).findings
    (finding,) = report(text, policy("hops-within", at_most=1)).findings
    assert (finding.code, finding.severity) == ("ACME1", "error")


@pytest.mark.slow
def test_each_cause_is_reported_once() -> None:
    """A rule reports each disallowed broker, or each topic with a long path, only once."""
    for seed in seeds(10):
        rng = random.Random(f"causes {seed}")
        topology = random_topology(rng)
        add_tags(rng, topology)
        found = report(text_of(topology), IN_EUROPE, policy("hops-within", "ACME2", topics=PII, at_most=1)).findings
        outside = [finding.data["broker"] for finding in found if finding.code == "ACME1"]
        assert len(outside) == len(set(outside))
        long = [finding.data.get("topic") for finding in found if finding.code == "ACME2"]
        assert len(long) == len(set(long))
