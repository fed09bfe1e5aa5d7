"""Tests the trial of an edit, the comparison of its findings, and its limits."""

from pathlib import Path

import pytest

from momlint.base.steps import Meter, add_steps
from momlint.checking import Options
from momlint.checking.advice.trials import Budget, Depth, Trials, trial_options
from momlint.checking.units import units_of
from tests.support.repositories import write

CHAIN = """\
momlint: 1
routing: {product: mosquitto}
brokers: [mill, office, store]
links:
  - {from: mill, to: office, topics: ["weight/#"]}
  - {from: office, to: store, topics: ["weight/#"]}
topics:
  weight/gross: {publishers: [mill], subscribers: [office, store]}
"""
FIRST_REVERSED = CHAIN.replace("from: mill, to: office", "from: office, to: mill")
SECOND_REVERSED = CHAIN.replace("from: office, to: store", "from: store, to: office")
#: Each round of the loop makes the names longer, and the regions double them.
GROWING_NAMES = """\
momlint: 1
routing: {product: kafka}
brokers: [alpha, bravo, east, west, pool]
links:
  - {from: [alpha, bravo], to: east, topics: ["orders*"]}
  - {from: [east, west], to: pool, topics: ["*.orders*"]}
  - {from: pool, to: [east, west], kind: identity}
  - {from: east, to: [alpha, bravo], kind: identity, topics: [prices]}
topics:
  orders-new: {publishers: [alpha, bravo], subscribers: [west], arrives_as: "*.orders-new"}
"""


@pytest.fixture(autouse=True)
def _in_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("topology.yaml").write_text(CHAIN)


def tried(text, budget=None):
    return Trials("topology.yaml", trial_options(Options()), budget or Budget()).run({"topology.yaml": text.encode()})


def test_an_edit_that_repairs_all_is_an_improvement():
    before, after = tried(FIRST_REVERSED), tried(CHAIN)
    assert (before.holds, after.holds, after.routes) == (False, True, 2)
    assert after.improves_on(before)
    assert not before.improves_on(after)
    assert after.compared_with(before).removed == list(before.faults)
    assert Path("topology.yaml").read_text() == CHAIN


def test_a_finding_stays_the_same_if_its_line_moves():
    comparison = tried("# A comment.\n\n" + FIRST_REVERSED).compared_with(tried(FIRST_REVERSED))
    assert (comparison.added, comparison.removed) == ([], [])


def test_a_message_that_is_lost_further_on_is_not_new():
    comparison = tried(SECOND_REVERSED).compared_with(tried(FIRST_REVERSED))
    assert "MOM803" not in {finding.code for finding in comparison.added}
    reverse = tried(FIRST_REVERSED).compared_with(tried(SECOND_REVERSED))
    assert "MOM803" in {finding.code for finding in reverse.added}


def test_a_budget_counts_trials():
    budget = Budget(trials=2)
    assert [tried(CHAIN, budget) is not None for _ in range(3)] == [True, True, False]


def test_the_assured_trials_need_no_steps():
    budget = Budget(steps=1, assured=2)
    assert [tried(CHAIN, budget) is not None for _ in range(3)] == [True, True, False]


@pytest.mark.slow
def test_a_check_ends_at_its_limit_and_pays_for_its_steps(monkeypatch):
    monkeypatch.setattr("momlint.checking.advice.trials._LIMIT_PER_ELEMENT", 0)
    steps_left = []
    for limit in (500, 3_000):
        monkeypatch.setattr("momlint.checking.advice.trials._LIMIT", limit)
        budget = Budget(steps=100_000)
        assert tried(GROWING_NAMES, budget) is None
        steps_left.append(budget.steps)
    assert 100_000 > steps_left[0] > steps_left[1]


def test_a_meter_ends_its_action_and_not_that_of_an_enclosing_meter():
    def endless():
        while True:
            add_steps(3)

    inner, outer = Meter(10), Meter(100)
    assert outer.run(lambda: [inner.run(endless)]) == [None]
    assert inner.steps == outer.steps == 12


@pytest.mark.slow
def test_the_whole_check_of_a_deployment_points_into_the_files_of_the_user():
    compose = """\
services:
  edge:
    image: eclipse-mosquitto:2
    configs: [{source: edge, target: /mosquitto/config/mosquitto.conf}]
configs:
  edge:
    content: |
      listener 1883
      allow_anonymous true
      persistance true
"""
    write({"site/compose.yaml": compose})
    options = trial_options(Options())
    (unit,) = units_of(["site/compose.yaml"], options.workspace())
    trials = Trials(unit, options, Budget(trials=2))
    before = trials.run({}, Depth.WHOLE)
    after = trials.run({"site/compose.yaml": compose.replace("persistance", "persistence").encode()}, Depth.WHOLE)
    (removed,) = after.compared_with(before).removed
    assert (removed.file, removed.span.start.line) == ("site/compose.yaml", 10)
