"""Runs a sample of the series of answers, and compares the answers with ``check``, which asks for no single route."""

from collections import Counter, defaultdict
from random import Random

import pytest

from momlint.answers.bridged.routes import BridgedAnswers
from momlint.answers.records import VIOLATIONS
from momlint.answers.routed.routes import RoutedAnswers
from tests.reference import bridged_comparison, bridged_levels, damage_series, routed_levels, routed_series
from tests.reference.answers_series import KINDS, disagreements, topology_from
from tests.support.budget import seeds

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("kind", KINDS)
def test_the_answers_agree_with_the_reference(kind):
    seen = Counter()
    # In the bridged files 419 and 587, a broker needs its own messages back under a new name.
    # In 809, a link stays at its standby. In 63, a message reaches a forbidden broker.
    sample = [*seeds(60), 63, 419, 587, 809, 991]
    assert [(seed, line) for seed in sample for line in disagreements(kind, seed, seen)] == []
    assert {"holds", "lost", "exempt", "down", "in doubt" if kind == "routed" else "leaks"} <= seen.keys()


def statuses_by_topic(answers, scenarios):
    statuses = defaultdict(set)
    for scenario in scenarios:
        for route in answers.routes():
            statuses[route.topic].add(answers.of(route, scenario).status)
    return statuses


def assert_agrees(report, statuses):
    """A proved requirement has no violation and no doubt. One that a finding refutes has a violation."""
    for record in report.verdict.requirements:
        if record.state == "holds":
            assert statuses[record.topic].isdisjoint({*VIOLATIONS, "in doubt"}), record.topic
        if any(finding.code in ("MOM502", "MOM601", "MOM602") for finding in record.findings):
            assert not statuses[record.topic].isdisjoint(VIOLATIONS), record.topic
        if any(finding.code in ("MOM307", "MOM604") for finding in record.findings):
            assert not statuses[record.topic].isdisjoint({*VIOLATIONS, "in doubt"}), record.topic


#: The seeds of the files with one ``tolerate``, and of those whose entries have their own.
_SEEDS = [(seed, False) for seed in seeds(30)] + [(seed, True) for seed in seeds(10)]


@pytest.mark.parametrize(("seed", "has_levels"), _SEEDS)
@pytest.mark.sample(4)
def test_check_agrees_with_the_routed_answers(seed, has_levels):
    document = routed_series.topology_of(seed)
    if has_levels:
        document = routed_levels.with_levels(Random(seed), document)
    answers = RoutedAnswers(topology_from(routed_series.text_of(document)))
    scenarios = [*answers.declared(), answers.scenario(), *map(answers.scenario_of, answers.tolerated())]
    followed = [scenario for scenario in scenarios if answers.has_next_hops(scenario)]
    if len(followed) < len(scenarios):
        pytest.skip("the recovery tables lack a tolerated failure")
    answers.prepare(answers.routes(), scenarios)
    assert_agrees(routed_series.checked(document, is_reduced=seed % 2 == 0), statuses_by_topic(answers, scenarios))


@pytest.mark.parametrize(("seed", "has_levels"), _SEEDS)
@pytest.mark.sample(3)
def test_check_agrees_with_the_bridged_answers(seed, has_levels):
    document = bridged_levels.with_levels(seed) if has_levels else KINDS["bridged"][0](seed)
    answers = BridgedAnswers(topology_from(bridged_comparison.text_of(document)))
    tolerated, has_more = answers.sample_of_tolerated([])
    if has_more:
        pytest.skip("the tolerated failures are too many to list")
    statuses = statuses_by_topic(answers, [answers.scenario(), *answers.declared(), *tolerated])
    assert_agrees(bridged_comparison.check(document, reduced=seed % 4 < 2), statuses)


@pytest.mark.parametrize("kind", damage_series.KINDS)
def test_the_counts_of_cut_off_brokers_agree_with_the_reference(kind):
    seen = Counter()
    # In fleet 20, some unprotected shops have no path in normal operation.
    sample = [*seeds(3), 20]
    assert [(seed, line) for seed in sample for line in damage_series.disagreements(kind, seed, seen)] == []
    assert seen["blocks with more than their examples"]
