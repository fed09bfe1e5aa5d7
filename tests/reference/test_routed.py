"""Runs a sample of the routed series, and compares the routed reference with the examples of the manual."""

from itertools import product
from pathlib import Path
from random import Random

import pytest
import yaml

from tests.prove.routed.engines.nusmv import nusmv
from tests.reference import depth_series, routed_certificates, routed_exports, routed_plans
from tests.reference.routed import RoutedNetwork
from tests.reference.routed_generator import random_topology
from tests.reference.routed_laws import LAWS, alone, broken_laws, size
from tests.reference.routed_series import checked, compare, differences
from tests.support.budget import seeds
from tests.support.verdicts import own_severity

RULES = Path(__file__).parents[2] / "rules"


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(500))
@pytest.mark.sample(30)
def test_check_agrees_with_the_reference_and_the_laws(seed):
    """Each file runs with and without the reductions. The sample takes the other laws in turn."""
    assert compare(seed).wrong == []
    others = [law for law in LAWS if law is not size]
    assert broken_laws(seed, (size, others[seed // 10 % len(others)])).wrong == []


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(16, first=19))
@pytest.mark.sample(2)
def test_service_levels_agree_with_the_reference_and_the_laws(seed):
    assert compare(seed, has_levels=True).wrong == []
    assert broken_laws(seed, (alone, LAWS[seed % len(LAWS)]), has_levels=True).wrong == []


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(40))
@pytest.mark.sample(16)
def test_combined_failures_agree_with_the_reference(seed):
    assert depth_series.compare(seed).wrong == []


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(4))
def test_nusmv_agrees_with_the_reference(seed):
    nusmv()
    topology = random_topology(Random(f"nusmv {seed}"))
    assert differences(topology, checked(topology, "nusmv")) == []


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(10))
@pytest.mark.sample(4)
def test_a_proved_file_gets_a_certificate_that_verifies(seed):
    assert routed_certificates.compare(seed).wrong == []


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(8))
@pytest.mark.sample(3)
def test_the_solvers_agree_on_the_exports(seed):
    nusmv()
    assert routed_exports.compare(seed).wrong == []


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(6))
@pytest.mark.sample(3)
def test_a_planned_file_stays_proved(seed):
    assert routed_plans.compare(seed).wrong == []


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(3))
def test_a_planned_file_with_service_levels_stays_proved(seed):
    assert routed_plans.compare(seed, has_levels=True).wrong == []


def test_a_colour_for_normal_operation_does_not_make_fixed_routes_need_further_colours():
    topology = {
        "momlint": 1,
        "brokers": {"oslo": {}, "bern": {}},
        "links": [{"id": name, "between": ["oslo", "bern"]} for name in ("dsl", "lte")],
        "routing": {"after_failure": "keep"},
        "failures": {"tolerate": {"links": 1}, "colours": {"green": []}},
    }
    assert checked(topology).verdict.status == "proved"


def test_a_colour_for_normal_operation_does_not_hide_an_idle_takeover():
    topology = {
        "momlint": 1,
        "brokers": {"oslo": {}, "bern": {}},
        "links": [{"between": ["oslo", "bern"]}],
        "failures": {"takeover": {"oslo": "bern"}, "colours": {"green": []}},
    }
    assert "MOM205" in {finding.code for finding in checked(topology).findings}


def test_an_unprotected_edge_that_keeps_a_dead_end_of_the_core_is_not_cut_off():
    topology = {
        "momlint": 1,
        "brokers": {"oslo": {}, "bern": {}, "rome": {}, "ship": {"transit": False}},
        "links": [{"between": ends} for ends in (["oslo", "bern"], ["oslo", "ship"], ["rome", "ship"])],
        "failures": {"tolerate": {"links": 1}, "unprotected": ["ship"]},
        "topics": {"position": {"publishers": ["ship"], "subscribers": ["oslo"]}},
    }
    codes = {finding.code for finding in checked(topology).findings}
    assert "MOM510" in codes
    assert "MOM902" not in codes


def test_the_engines_agree_on_the_hops_of_a_tie_between_failover_targets():
    topology = {
        "momlint": 1,
        "brokers": {name: {} for name in ("oslo", "bern", "rome", "riga", "wien")},
        "links": [{"between": [end, middle]} for end in ("wien", "oslo") for middle in ("bern", "rome")],
        "routing": {"after_failure": "keep"},
        "failures": {"tolerate": {"brokers": 2}, "takeover": {"bern": ["oslo"], "riga": ["wien"]}},
        "topics": {"orders": {"publishers": ["bern"], "subscribers": ["riga"], "max_hops": 1}},
    }
    assert "tie-long" in RoutedNetwork(topology).faults()["orders"]
    codes = {finding.code for finding in checked(topology, "smt").findings}
    assert "MOM604" in codes
    assert "MOM902" not in codes


@pytest.mark.slow
@pytest.mark.parametrize("seed", [101107, 101452])
def test_a_missing_recovery_table_affects_each_topic_of_a_survives_rule(seed):
    assert compare(seed).wrong == []


@pytest.mark.slow
def test_a_tie_does_not_hide_that_a_failover_moves_a_route_onto_a_lost_one():
    assert compare(974, has_levels=True).wrong == []


def test_static_routes_fail_each_topic_that_a_failover_moves_onto_a_lost_route():
    topology = {
        "momlint": 1,
        "brokers": {name: {} for name in ("oslo", "bern", "rome", "riga")},
        "links": [
            *({"between": ["bern", end]} for end in ("oslo", "rome")),
            *({"between": ["riga", end], "cost": 5} for end in ("oslo", "rome")),
        ],
        "routing": {"after_failure": "keep"},
        "failures": {"colours": {"blue": ["bern"]}, "takeover": {"bern": ["rome"]}},
        "topics": {
            "moved": {"publishers": ["oslo"], "subscribers": ["bern"]},
            "fixed": {"publishers": ["oslo"], "subscribers": ["rome"]},
        },
    }
    assert RoutedNetwork(topology).faults() == {"moved": {"lost"}, "fixed": {"lost"}}
    (finding,) = (finding for finding in checked(topology).findings if own_severity(finding) == "error")
    assert (finding.code, tuple(finding.affected.topics)) == ("MOM502", ("moved", "fixed"))


def test_unprotected_is_idle_if_no_entry_must_survive_a_failure():
    topology = {
        "momlint": 1,
        "brokers": {"oslo": {}, "ship": {"transit": False}},
        "links": [{"between": ["oslo", "ship"]}],
        "failures": {"tolerate": {"links": 1}, "unprotected": ["ship"]},
        "topics": {"position": {"publishers": ["ship"], "subscribers": ["oslo"], "tolerate": "none"}},
    }
    assert "MOM205" in {finding.code for finding in checked(topology).findings}


def test_an_entry_without_subscribers_does_not_hide_a_failure_that_exempts_every_route():
    topology = {
        "momlint": 1,
        "brokers": {"oslo": {}, "bern": {}},
        "links": [{"id": name, "between": ["oslo", "bern"]} for name in ("dsl", "lte")],
        "failures": {"tolerate": [{"links": 1}, {"brokers": 1, "among": ["bern"]}]},
        "topics": {"orders": {"subscribers": ["bern"]}, "sent": {"topic": "orders", "publishers": ["oslo"]}},
    }
    assert "MOM205" in {finding.code for finding in checked(topology).findings}


def long_form(text):
    """Expand the few short forms that the examples of the rules use."""
    topology = yaml.safe_load(text)
    if isinstance(topology["brokers"], list):
        topology["brokers"] = dict.fromkeys(topology["brokers"])
    topology["links"] = [link if isinstance(link, dict) else {"between": link} for link in topology["links"]]
    topology.setdefault("failures", {}).setdefault("colours", topology.pop("colours", None))
    if topology.get("routing", {}).pop("product", None) == "zenoh":
        topology["routing"]["uplinks"] = "one"
    return topology


@pytest.mark.parametrize(
    ("code", "fault"),
    [("MOM307", "tie-lost"), ("MOM308", "lost"), ("MOM506", "cut"), ("MOM510", "core-cut")],
)
def test_the_reference_agrees_with_the_examples_of_a_rule(code, fault):
    (file,) = RULES.glob(f"*/{code}-*.yaml")
    rule = yaml.safe_load(file.read_text())
    wrong, corrected = (RoutedNetwork(long_form(rule[key])) for key in ("bad", "good"))
    assert set().union(*(wrong.route_faults(*case) for case in product(wrong.scenarios(), wrong.routes()))) == {fault}
    assert corrected.is_sound()


@pytest.mark.slow
def test_a_route_that_never_has_a_path_gets_no_warning_about_its_failover():
    assert compare(50725).wrong == []
