"""Test the wording of the verdict: one short sentence, and its details on indented lines."""

from __future__ import annotations

import dataclasses
import re
from pathlib import Path

import pytest

import momlint
from momlint import Assumption, Evidence, Property, PropertyState, RequirementState, State, Status, Verdict
from momlint.findings import Problem, Proof, ProvedStatement, Report
from momlint.findings.guarantees import CoveredLoss, Guarantees, Scope
from momlint.findings.meaning import Meaning
from momlint.findings.verdict import SolverCheck
from momlint.report import claims, markdown, obstacles, requirements
from momlint.report import verdict as closing
from momlint.report.text import render
from tests.report.sample import BLACK_HOLE, report, span
from tests.support.verdicts import items_under, verdict_in, verdict_text

BRIDGED = (Property.LOOP_FREEDOM, Property.DUPLICATE_FREEDOM, Property.DELIVERY)
HELD = RequirementState("alarm/#", "topology.yaml", 4, State.HOLDS, routes=6)
FORBIDDEN = ProvedStatement("forbidden route carries no message", "forbidden routes carry no message")


def holding(*names: Property) -> tuple[PropertyState, ...]:
    return tuple(PropertyState(name, State.HOLDS, (), ("graph", "smt"), SolverCheck.SEARCH) for name in names)


def lines_of(verdict: Verdict, proof: Proof | None = None) -> list[str]:
    """Word a record, with the counts of a bridged topology unless `proof` is given."""
    made = report()
    made.verdict, made.proof = verdict, proof or Proof(bridged=1, with_delivery=1, required_routes=6)
    return verdict_text(made).splitlines()


def test_a_proof_has_its_claims_its_engine_and_its_lists_on_their_own_lines() -> None:
    assumptions = tuple(Assumption(condition, 6) for condition in ("connect", "login", "start"))
    verdict = Verdict(Status.PROVED, holding(*BRIDGED), (HELD._replace(exempt=1),), assumptions)
    proof = Proof(("graph", "smt"), 2, 2, bridged=1, with_delivery=1, required_routes=6, scenarios=2)
    proof.claims[FORBIDDEN] = 2
    assert lines_of(verdict, proof) == [
        "Proved: 6 required routes deliver, in 2 failure scenarios too.",
        "  2 forbidden routes carry no message. No message loops and no duplicates.",
        "  z3 confirmed the result.",
        "Exempt:",
        "  Some routes need not deliver in a failure scenario.",
        "Assumed:",
        "  6 links can start, can connect and can log in. `momlint inspect` shows which.",
    ]


def test_a_claim_needs_its_property_to_hold_in_the_record() -> None:
    assert lines_of(Verdict(Status.PROVED, holding(*BRIDGED[:2]))) == ["Proved: no message loops and no duplicates."]
    assert lines_of(Verdict(Status.PROVED, holding(*BRIDGED[1:]))) == ["Proved: 6 required routes deliver."]
    assert lines_of(Verdict(Status.PROVED, holding(Property.LOOP_FREEDOM))) == ["Proved: loop freedom."]


def test_a_requirement_inside_a_broker_keeps_both_claims() -> None:
    proof = Proof(with_requirements=1, required_routes=1, inside={ProvedStatement("binding", "bindings"): 2})
    assert lines_of(Verdict(Status.PROVED, holding(Property.DELIVERY, Property.INTERNAL_ROUTING)), proof) == [
        "Proved: 1 required route delivers.",
        "  No fault in 2 bindings.",
        "  There are no links between brokers.",
    ]


def test_subscriptions_and_pairs_keep_their_own_scopes() -> None:
    bridged = Guarantees((), Scope(scenarios=("red", "blue")), has_subscriptions=True)
    routed = Guarantees((), Scope(losses=(CoveredLoss("any one link"),)), pairs=6)
    proof = Proof(("graph",), estates=1, bridged=1, with_delivery=1, guarantees=(bridged, routed))
    assert lines_of(Verdict(Status.PROVED, holding(Property.DELIVERY)), proof)[:2] == [
        "Proved: every declared subscription receives each publication that its filter covers in normal operation, "
        "and in the scenarios `red` and `blue`.",
        "  6 broker-to-broker routes deliver in normal operation, and if any one link is lost.",
    ]


@pytest.mark.parametrize(
    ("assumptions", "said"),
    [
        ({"login": 1, "start": 1}, ["1 link can start and can log in"]),
        (
            {"login": 2, "connect": 1200, "start": 1200},
            ["1,200 links can start and can connect", "2 links can log in"],
        ),
    ],
)
def test_the_conditions_of_equally_many_links_share_a_sentence(assumptions: dict[str, int], said: list[str]) -> None:
    verdict = Verdict(Status.PROVED, holding(*BRIDGED), (), tuple(Assumption(*item) for item in assumptions.items()))
    assert [item.partition(". ")[0] for item in items_under("Assumed", "\n".join(lines_of(verdict)))] == said


def test_the_worst_requirements_are_named_and_all_are_counted() -> None:
    states = [State.HOLDS, State.UNCHECKED, State.DOUBTED, State.DEPENDS_ON_GAP, *[State.DOUBTED] * 6, State.HOLDS]
    entries = tuple(
        RequirementState(f"t/{line}", "topology.yaml", line, state, "" if state is State.HOLDS else f"cause {line}")
        for line, state in enumerate(states, start=1)
    )
    assert lines_of(Verdict(Status.NOT_PROVED, requirements=entries)) == [
        "Not proved: 7 requirements are in doubt.",
        "  Requirements: 7 are in doubt, 1 depends on a gap, 1 was not checked and 2 hold.",
        *(f"  Requirement `t/{n}` (topology.yaml:{n}) is in doubt: cause {n}." for n in (3, 5, 6, 7, 8, 9, 10)),
        "  Requirement `t/4` (topology.yaml:4) depends on a gap: cause 4.",
    ]


def test_requirements_with_the_same_reason_share_a_line() -> None:
    unchecked = HELD._replace(state=State.UNCHECKED, reason="no rule applies")
    entries = (HELD, unchecked._replace(line=7), unchecked._replace(topic="b", line=8), HELD)
    assert lines_of(Verdict(Status.NOT_PROVED, requirements=entries))[1:] == [
        "  2 requirements were not checked, namely `alarm/#` and `b` (topology.yaml:7): no rule applies. 2 others hold."
    ]


@pytest.mark.parametrize("is_hidden", [True, False])
def test_a_doubt_is_located_if_the_report_hides_its_finding(is_hidden: bool) -> None:
    doubted = PropertyState(Property.DELIVERY, State.DOUBTED, (Evidence("MOM809", "a.conf", 5, is_hidden),))
    assert lines_of(Verdict(Status.NOT_PROVED, (doubted,))) == [
        "Not proved: a finding puts delivery in doubt (MOM809).",
        *(["  Hidden: MOM809 at a.conf:5."] if is_hidden else []),
    ]


def test_many_kinds_of_fault_leave_the_first_line_short() -> None:
    made = report(BLACK_HOLE)
    made.findings = [dataclasses.replace(BLACK_HOLE, meaning=Meaning(noun, f"{noun}s")) for noun in "abcdd"]
    assert verdict_text(made) == "Failed: 1 a, 1 b and 3 other faults.\n  Other faults: 1 c and 2 ds."


@pytest.mark.parametrize("state", [State.HOLDS, State.DEPENDS_ON_GAP])
def test_an_incomplete_run_rules_out_loops_only_if_the_record_does(state: State) -> None:
    proof = Proof(gaps=(Problem("MOM816", span(7, 1, 7, 4), "`HUB` has no value", file="edge.conf"),))
    assert lines_of(Verdict(Status.INCOMPLETE, (PropertyState(Property.LOOP_FREEDOM, state),)), proof) == [
        "Incomplete: no problems found, but 1 place could not be evaluated.",
        "  Gap: edge.conf:7: `HUB` has no value.",
        *(["  No message can loop, whatever the unknown filters match."] if state is State.HOLDS else []),
    ]


@pytest.mark.parametrize(
    ("status", "start"),
    [
        (Status.PROVED, "\x1b[1;32mProved: "),
        (Status.FAILED, "\x1b[1;31mFailed: "),
        (Status.NOT_PROVED, "\x1b[1;33mNot proved: "),
        (Status.INCOMPLETE, "\x1b[1;33mIncomplete: "),
        (Status.UNDECIDED, "\x1b[1;33mUndecided: "),
        (Status.NOTHING_TO_PROVE, "\x1b[1mNothing to prove: "),
    ],
)
def test_the_status_chooses_the_first_words_and_the_colour(status: Status, start: str) -> None:
    made = report(BLACK_HOLE)
    made.verdict = Verdict(status, holding(Property.DELIVERY), (HELD,))
    _, _, first_line, *details = render(made, colour=True, verbose=True).rpartition("\n\n")[2].splitlines()
    assert first_line.startswith(start)
    assert details
    assert all(line.startswith("  ") and "\x1b" not in line for line in details)


def test_markdown_lists_the_details_below_the_first_line() -> None:
    assert markdown.render(report()).endswith("\n\nProved: 6 required routes deliver.\n\n- z3 confirmed the result.\n")


def test_the_wording_names_no_rule_code() -> None:
    for module in (closing, claims, obstacles, requirements):
        assert not re.search(r"MOM\d", Path(module.__file__).read_text(encoding="utf-8")), module


def test_the_verdict_names_the_property_and_the_engines() -> None:
    clean = render(report())
    assert clean == (
        "No findings in 1 file.\nChecked 1 deployment: 6 brokers, 5 links.\n"
        "Proved: 6 required routes deliver.\n  z3 confirmed the result.\n"
    )
    once = report(proof=Proof(engines=("graph",), questions=2, estates=1))
    assert render(once).endswith("\n  Checked by graph search.\n")
    some = report(
        proof=Proof(engines=("graph", "smt"), questions=3, decided_twice=1, unconfirmed=("a", "b"), estates=1)
    )
    assert render(some, verbose=True).endswith(
        "\n  momlint proved the result; z3 confirmed part of it.\n  Not cross-checked: a; b.\n"
    )
    unasked = report(proof=Proof(engines=("graph",), questions=1))
    assert render(unasked).endswith("\nNot proved: no selected rule checks delivery.\n")
    specs = report(proof=Proof(engines=("ctl",), questions=1, estates=1, specifications=1))
    assert render(specs).endswith("\n  1 specification holds. Checked by CTL model checking.\n")


@pytest.mark.parametrize(
    ("failures", "said"),
    [
        ("", "in normal operation"),
        ("colours: {red: [a--b]}", "in normal operation, and in the scenario `red`"),
        ("colours: {green: [], red: [a--b]}", "in normal operation, and in the scenario `red`"),
        ("failures: {tolerate: {links: 1}}", "in normal operation, and if any one link is lost"),
        (
            "colours: {green: [], red: [a--b]}\nfailures: {tolerate: [{links: 1}, {brokers: 1}]}",
            "in normal operation, in the scenario `red`, and if any one link or any one broker is lost",
        ),
    ],
)
def test_the_verdict_names_the_failure_scenarios(failures: str, said: str) -> None:
    text = f"momlint: 1\nbrokers: [a, b, c]\nlinks: [[a, b], [b, c], [c, a]]\n{failures}\n"
    verdict = verdict_text(momlint.check_text(text, engine="graph"))
    assert verdict.startswith(f"Proved: 6 broker-to-broker routes deliver {said}.\n")


def test_the_verdict_omits_a_tolerance_that_no_selected_rule_checks() -> None:
    text = "momlint: 1\nbrokers: [a, b]\nlinks: [[a, b]]\nfailures: {tolerate: {links: 1}}\n"
    assert "is lost" not in verdict_text(momlint.check_text(text, engine="graph", select=["MOM3"]))


@pytest.mark.parametrize(
    ("healing", "keeping", "said"),
    [
        (1, 0, ["Brokers compute new routes after a failure."]),
        (0, 3, ["Brokers keep their routes after a failure."]),
        (2, 1, ["Brokers compute new routes after a failure.", "Brokers keep their routes after a failure."]),
    ],
)
def test_the_verdict_names_the_assumed_routing_behaviour(healing: int, keeping: int, said: list[str]) -> None:
    proof = Proof(engines=("graph",), questions=1, estates=1, with_colours=1, healing=healing, keeping=keeping)
    assert items_under("Assumed", render(report(proof=proof))) == said


def test_nothing_is_called_proved_that_was_not() -> None:
    assert render(Report()).splitlines() == [
        "No files were checked.",
        "Nothing to prove: found no brokers.",
    ]
    unasked = verdict_in(render(report(proof=Proof())))
    assert unasked == "Not proved: no selected rule checks delivery."
    undecided = report(summary=dataclasses.replace(report().summary, undecided=1))
    assert render(undecided).splitlines()[::2] == [
        "Found 1 undecided in 1 file.",
        "Undecided: 1 query could not be answered.",
    ]
