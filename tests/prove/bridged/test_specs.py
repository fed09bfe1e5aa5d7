"""Tests temporal specifications of bridged topologies, and their encodings, on known cases."""

from __future__ import annotations

from pathlib import Path

import pytest

from momlint.checking import Options
from momlint.model.formulas.systems import SpecTrue, SystemRun
from momlint.prove.bridged.specifications import checking
from momlint.prove.bridged.specifications.export import render_smt2, render_smv
from momlint.solvers.bridged import specifications
from momlint.solvers.nusmv import run
from tests.prove.bridged.rendered_models import export_of, z3_answers
from tests.prove.bridged.specifications import checked, codes
from tests.prove.routed.engines.nusmv import nusmv
from tests.support.checking import lint_files
from tests.support.verdicts import verdict_text

PLANT = """momlint: 1
brokers: {plant: , hub: , standby: , cloud: , archive: }
routing: {protocol: relay}
links:
  - {from: plant, to: hub, alternatives: {hub: [standby]}}
  - {from: hub, to: cloud, topics: [{filter: "alarm/#", add: "site/"}]}
  - {from: hub, to: archive}
"""
COLOURS = "failures: {colours: {normal: [], hub-down: [hub]}}\n"
GROWING = """momlint: 1
brokers: {a: , b: , c: }
routing: {protocol: relay}
links:
  - {from: a, to: b, topics: [{filter: "up/#", add: "up/"}]}
  - {from: b, to: a, topics: [{filter: "up/#"}]}
"""
BRIDGE = "connection up\naddress hub:1883\ntopic alarm/# out 1\n"


def with_spec(topology: str, formula: str, logic: str = "ctl") -> str:
    return f"{topology}specs:\n  - {logic}: '{formula}'\n"


@pytest.mark.parametrize(
    ("logic", "formula", "holds"),
    [
        ("ctl", 'src = plant & topic = "alarm/#" -> EF loc = cloud', True),
        # The copy for the archive is another path, and stays there.
        ("ctl", 'src = plant & topic = "alarm/#" -> AF loc = cloud', False),
        ("ctl", 'src = plant & topic = "alarm/#" -> AX AX AG loc in {cloud, archive}', True),
        ("ctl", 'src = plant & topic = "+/fire" -> EF loc = cloud', False),
        ("ctl", 'src = plant & topic = "+/fire" -> AG loc != cloud', False),
        ("ctl", 'src = plant & topic = "+/fire" & topic != "alarm/#" -> AG loc != cloud', True),
        # `topic` is the published topic, not the remapped one.
        ("ctl", 'src = plant -> AG (loc = cloud -> topic = "alarm/#")', True),
        ("ctl", 'src = plant & topic in {"site/#", "recipe/#"} -> AG loc != cloud', True),
        ("ctl", 'src = plant & topic = "$SYS/#" -> AG loc != archive', False),
        ("ltl", "src = plant -> (loc = src U loc = hub) & F G loc in {cloud, archive}", True),
        ("ltl", "src = plant -> F loc = archive", False),
    ],
)
def test_formulas_describe_the_copies_of_a_message(logic: str, formula: str, holds: bool) -> None:
    report = checked(with_spec(PLANT, formula, logic))
    assert codes(report)["MOM701"] == (not holds)
    assert ("1 specification holds" in verdict_text(report)) == holds


def test_a_violation_shows_the_colour_and_the_path() -> None:
    report = checked(with_spec(PLANT + COLOURS, "src = plant -> AG loc != standby"))
    (finding,) = [finding for finding in report.findings if finding.code == "MOM701"]
    assert finding.witness is not None
    assert (finding.witness.colour, finding.witness.walk) == ("hub-down", ("plant", "standby"))
    assert "in scenario `hub-down`" in finding.message
    assert not codes(checked(with_spec(PLANT + COLOURS, "src = plant & hub.state -> AG loc != standby")))["MOM701"]


@pytest.mark.parametrize(
    "formula", ["AF loc = dest", "EF loc = nowhere", "colour = amber", 'topic = ""', "publisherhub.pub_brohub", "EF ("]
)
def test_invalid_formulas_are_input_errors(formula: str) -> None:
    assert codes(checked(with_spec(PLANT, formula))) == {"MOM102": 1}


@pytest.mark.parametrize(
    ("formula", "holds"),
    [("src = plant -> EF loc = cloud", True), ('src = plant & topic = "recipe/#" -> AG loc != archive', False)],
)
def test_a_formula_covers_the_publications_unless_it_is_about_other_messages(formula: str, holds: bool) -> None:
    text = with_spec(PLANT + 'publications: [{at: plant, filter: "alarm/#"}]\n', formula)
    assert codes(checked(text))["MOM701"] == (not holds)


def test_a_filter_for_dollar_topics_leaves_other_specifications_alone() -> None:
    text = with_spec(PLANT.replace('"alarm/#", add: "site/"', '"#"'), "src = plant -> EF loc = cloud")
    assert not codes(checked(text + """  - ctl: 'src = plant & topic = "$SYS/#" -> AG loc != cloud'\n"""))["MOM701"]


def test_a_topic_that_grows_is_undecided() -> None:
    assert codes(checked(with_spec(GROWING, "src = a -> AG loc != c"))) == {"MOM807": 1, "MOM901": 1}
    assert codes(checked(with_spec(GROWING, 'src = a & topic != "up/#" -> AG loc = a'))) == {"MOM807": 1}


def manifest(folder: Path, formula: str, edge: str = BRIDGE) -> Path:
    (folder / "edge.conf").write_text(f"listener 1883\nallow_anonymous true\n{edge}")
    (folder / "hub.conf").write_text("listener 1883\nallow_anonymous true\n")
    brokers = "{edge: {config: edge.conf, kind: mosquitto}, hub: {config: hub.conf, kind: mosquitto, hosts: [hub]}}"
    (folder / "topology.yaml").write_text(with_spec(f"momlint: 1\nbrokers: {brokers}\n", formula))
    return folder / "topology.yaml"


@pytest.mark.parametrize(
    ("formula", "is_certain"),
    [
        ('src = edge & topic = "alarm/#" -> AG loc != hub', True),
        ('src = edge & topic = "recipe/#" -> EF loc = hub', False),
        ('src = edge & topic = "recipe/#" -> AF loc = hub', False),
    ],
)
def test_a_violation_that_unread_input_could_undo_is_withdrawn(tmp_path: Path, formula: str, is_certain: bool) -> None:
    assert codes(lint_files([str(manifest(tmp_path, formula))], Options()))["MOM701"] == 1
    report = lint_files([str(manifest(tmp_path, formula, f"include_dir /etc/missing.d\n{BRIDGE}"))], Options())
    assert codes(report)["MOM816"]
    assert codes(report)["MOM701"] == is_certain
    assert verdict_text(report).startswith("Failed" if is_certain else "Incomplete")


@pytest.mark.slow
def test_encodings_contain_no_secret(tmp_path: Path) -> None:
    edge = f"{BRIDGE}remote_username edge\nremote_password s3cr3t\n"
    export = export_of(manifest(tmp_path, 'topic = "mqtt://edge:s3cr3t@hub" -> AG loc = src', edge))
    assert "s3cr3t" not in render_smv(export) + render_smt2(export)


@pytest.mark.slow
def test_encodings_keep_names_as_text(tmp_path: Path) -> None:
    path = tmp_path / "topology.yaml"
    path.write_text(r"""momlint: 1
name: "two\nlines"
brokers: {node: , next: , "a b;": , sends_1: , 7: }
routing: {protocol: relay, guard: {visited: broker}}
links: [{from: node, to: next}, {from: next, to: "a b;"}, {from: sends_1, to: 7}]
topics: {"x\")\\\n(assert false)/-- y": {publishers: [node], subscribers: ["a b;", 7]}}
failures: {colours: {via: [], "TRUE": [7]}}
specs: [{name: "one\nCTLSPEC FALSE", ctl: 'src = "node" & colour = "via" -> AF loc = "a b;"'}]
""")
    export = export_of(path)
    assert z3_answers(render_smt2(export)) == [True, True, True, False]
    assert [answer.holds for answer in run(nusmv(), render_smv(export))] == [True, True, True, False, True]


def test_a_colour_with_an_unknown_name_is_still_rendered(tmp_path: Path) -> None:
    path = tmp_path / "topology.yaml"
    path.write_text(with_spec(PLANT + COLOURS.replace("[hub]", "[hbu]"), "colour = hub-down -> AG loc != standby"))
    assert "colour = hub-down" in render_smv(export_of(path))


@pytest.mark.slow
def test_encodings_accept_a_single_broker(tmp_path: Path) -> None:
    path = tmp_path / "topology.yaml"
    path.write_text(with_spec("momlint: 1\nbrokers: {a: }\nrouting: {protocol: relay}\n", "AG loc = a"))
    assert z3_answers(render_smt2(export_of(path))) == [True, True]
    assert [answer.holds for answer in run(nusmv(), render_smv(export_of(path)))] == [True, True, True]


@pytest.mark.slow
def test_encodings_show_that_a_growing_topic_loops(tmp_path: Path) -> None:
    (tmp_path / "topology.yaml").write_text(GROWING)
    export = export_of(tmp_path / "topology.yaml")
    assert not z3_answers(render_smt2(export))[0]
    assert not run(nusmv(), render_smv(export))[0].holds


@pytest.mark.slow
def test_the_nusmv_engine_confirms_or_contradicts_the_result(monkeypatch: pytest.MonkeyPatch) -> None:
    text, options = with_spec(PLANT, "src = plant -> AF loc = archive"), Options(engine="nusmv", nusmv=nusmv())
    report = checked(text, options)
    assert (codes(report), "nusmv" in report.proof.engines) == ({"MOM701": 1}, True)
    monkeypatch.setattr(checking, "decide", lambda *_: SpecTrue())
    assert codes(checked(text, options)) == {"MOM902": 1}


@pytest.mark.parametrize(
    ("logic", "formula", "holds"),
    [
        ("ctl", "src = plant -> EF loc = archive", True),
        ("ctl", "src = plant -> AF loc = archive", False),
        ("ltl", "src = plant -> G (loc = cloud -> X loc = cloud) & F loc = hub", True),
        ("ltl", "src = plant -> F loc = archive", False),
    ],
)
@pytest.mark.slow
def test_the_solver_confirms_or_contradicts_the_result(
    logic: str, formula: str, holds: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    text = with_spec(PLANT, formula, logic)
    report = checked(text, Options())
    assert codes(report) == ({} if holds else {"MOM701": 1})
    assert report.proof.decided_twice == report.proof.questions == checked(PLANT).proof.questions + 1
    monkeypatch.setattr(checking, f"refute_{logic}", lambda *_: SystemRun([0]) if holds else None)
    assert codes(checked(text, Options())) == {"MOM902": 1}


def test_a_specification_that_is_too_large_for_the_solver_is_not_confirmed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(specifications, "_MAX_TRANSITIONS", 0)
    text = with_spec(PLANT, "src = plant -> EF loc = archive")
    report = checked(text, Options())
    assert (codes(report), report.proof.questions - report.proof.decided_twice) == ({}, 1)
    assert codes(checked(text, Options(engine="smt"))) == {"MOM901": 1}


def test_an_ignored_violation_is_not_proved() -> None:
    report = checked(with_spec(PLANT, "src = plant -> AG loc != cloud"), Options(engine="graph", ignore=("MOM701",)))
    assert not codes(report)["MOM701"]
    assert verdict_text(report).startswith("Not proved: ignored or suppressed findings show violated specifications.")


def test_a_wildcard_of_another_protocol_proves_nothing() -> None:
    report = checked(with_spec(PLANT, 'src = plant & topic = "alarm.>" -> AG loc != cloud'))
    assert codes(report)["MOM806"] == 1
    assert "Incomplete" in verdict_text(report)


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("colours", "formula", "holds"),
    [
        ("{amber: [hub]}", "src = plant -> AG loc != hub", False),
        ("{amber: [hub]}", "src = plant & colour = normal -> AG loc != hub", False),
        ("{amber: [hub]}", "src = plant & colour != normal -> AG loc != hub", True),
        ("{amber: [hub], green: []}", "src = plant & colour != normal -> AG loc != hub", True),
        ("{amber: [hub], green: []}", "src = plant & colour = normal -> AG loc != hub", False),
        ("{normal: [hub]}", "src = plant & colour = normal -> AG loc != hub", True),
        ("{normal: [hub]}", "src = plant & colour = normal-operation -> AG loc != hub", False),
        ("{}", "src = plant & colour = normal -> AG loc != hub", False),
    ],
)
def test_a_specification_covers_normal_operation_and_can_name_it(colours: str, formula: str, holds: bool) -> None:
    found = codes(checked(with_spec(f"{PLANT}failures: {{colours: {colours}}}\n", formula)))
    assert (found["MOM102"], found["MOM701"]) == (0, int(not holds))


def test_the_export_of_a_specification_has_normal_operation(tmp_path: Path) -> None:
    path = tmp_path / "topology.yaml"
    path.write_text(with_spec(PLANT + "failures: {colours: {amber: [hub]}}\n", "colour = normal -> AG loc != standby"))
    model = render_smv(export_of(path))
    assert "colour : {amber, normal}" in model
    assert "colour = normal" in model.partition("CTLSPEC")[2]
