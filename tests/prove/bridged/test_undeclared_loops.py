"""A list of topics hides no loop of other topics, and the verdict says which topics its claims cover."""

import pytest

import momlint

RING = """\
momlint: 1
routing: {product: mosquitto}
brokers: [north, south, west, spare, hq, cloud]
topics:
  "reports/#": {publishers: [hq], subscribers: [cloud]}
links:
  - {from: hq, to: cloud}
  - {from: [north, spare], to: hq}
  - {from: north, to: south}
  - {from: south, to: west}
"""
CLOSED = RING + "  - {from: west, to: north}\n"
STANDBY = RING + "  - {from: west, to: spare, alternatives: {spare: [north]}}\n"
LOOPS = {
    "plain": ("MOM801", CLOSED),
    "growing": ("MOM807", RING + '  - {from: west, to: north, topics: [{filter: "#", add: "w/"}]}\n'),
    "on demand": ("MOM801", RING + "  - {from: west, to: north, demand_hops: 3}\n"),
    "in a colour": ("MOM801", STANDBY + "colours: {red: [spare]}\n"),
    "tolerated": ("MOM801", STANDBY + "failures: {tolerate: {brokers: 1, among: [spare]}}\n"),
    "at a standby": ("MOM801", STANDBY),
}


@pytest.fixture
def output(run, tmp_path):
    def of(text, *arguments, command="check"):
        file = tmp_path / "topology.yaml"
        file.write_text(text)
        return run(command, str(file), *arguments).out

    return of


def loops_of(report):
    loops = [finding for finding in report.findings if finding.code in ("MOM801", "MOM807")]
    return [(finding.code, finding.severity.value) for finding in loops]


@pytest.mark.parametrize("name", LOOPS)
def test_a_loop_that_no_declared_message_enters_withholds_the_proof(name):
    code, text = LOOPS[name]
    report = momlint.check_text(text, "topology.yaml")
    assert loops_of(report) == [(code, "warning")]
    assert report.verdict.status == "not-proved"
    assert [requirement.state for requirement in report.verdict.requirements] == ["holds"]


@pytest.mark.parametrize("name", ["plain", "tolerated"])
def test_a_loop_that_a_declared_message_enters_is_one_error(name):
    text = LOOPS[name][1].replace("publishers: [hq]", "publishers: [north]")
    assert loops_of(momlint.check_text(text, "topology.yaml")) == [("MOM801", "error")]


@pytest.mark.parametrize("guard", ["deduplicated: true", "max_hops: 2"])
def test_a_cycle_that_ends_leaves_the_proof(output, guard):
    text = output(RING + f"  - {{from: west, to: north, {guard}}}\n")
    assert "reaches `cloud` by one path" in text
    assert "\n  No message loops. " in text


def test_a_suppression_accepts_the_loop_as_an_assumption(output):
    assert "Not proved: 1 loop of undeclared topics." in output(CLOSED)
    text = output(CLOSED.rstrip() + "  # momlint: ignore[MOM801] the ring has no clients\n")
    assert "\nProved: " in text
    assert "No client publishes a topic that enters a loop whose finding you have suppressed" in text


def test_publications_are_complete_and_narrow_the_claim(output):
    text = output(CLOSED + "publications: [{at: hq, filter: status}]\n")
    assert "\n  No declared publication loops. " in text


def test_a_search_that_exceeds_its_limit_narrows_the_claim(output, monkeypatch):
    monkeypatch.setattr("momlint.rules.bridged.failures.undeclared_loops.limited", lambda *_: None)
    text = output(CLOSED)
    assert "\n  No declared publication loops. " in text
    assert "Not covered:\n  Topics that the file does not declare may loop." in text


def test_the_solver_notices_a_cycle_that_the_screening_drops(monkeypatch):
    monkeypatch.setattr("momlint.prove.bridged.loops.causes.cyclic_channels", lambda *_: [])
    assert "MOM902" in {finding.code for finding in momlint.check_text(CLOSED, "topology.yaml").findings}


@pytest.mark.parametrize("language", ["smv", "smt2"])
def test_an_export_names_the_omission_only_if_it_can_matter(output, language):
    assert "loops of undeclared topics" in output(CLOSED, "--to", language, command="render")
    assert "loops of undeclared topics" not in output(RING, "--to", language, command="render")
