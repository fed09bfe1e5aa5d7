"""Test that each format publishes the verdict record, and treats the user's text in it safely."""

from __future__ import annotations

import html
import json
import re
from typing import Any

import jsonschema
import pytest

from momlint import Assumption, Evidence, Property, PropertyState, RequirementState, State, Status, Verdict
from momlint.findings.masking import mask_report
from momlint.findings.verdict import RequiredClient
from momlint.report import FORMATS, Format, markdown, render, sarif
from momlint.report.placing import placed
from momlint.report.schema import json_schema
from tests.report.sample import BLACK_HOLE, report

CLASH = Evidence("MOM809", "a.conf", 5, is_hidden=True)
HELD = RequirementState("alarm/#", "topology.yaml", 4, State.HOLDS, routes=3, forbidden=2, exempt=1)
DOUBTED = RequirementState("flow/#", "topology.yaml", 5, State.DOUBTED, "two bridges share `edge`", (CLASH,), routes=1)
VERDICT = Verdict(
    Status.NOT_PROVED,
    (
        PropertyState(Property.LOOP_FREEDOM, State.HOLDS, engines=("graph", "smt")),
        PropertyState(Property.DELIVERY, State.DOUBTED, (CLASH,)),
    ),
    (HELD, DOUBTED),
    (Assumption("login", 30),),
)


def with_requirements(*requirements: RequirementState) -> Verdict:
    return VERDICT._replace(requirements=requirements)


def in_json(verdict: Verdict) -> Any:
    return json.loads(render("json", report(verdict=verdict)).text)["verdict"]


def in_sarif(verdict: Verdict) -> Any:
    return json.loads(render("sarif", report(verdict=verdict)).text)["runs"][0]["properties"]["verdict"]


def requirement_rows(text: str) -> list[list[str]]:
    """Return the cells of the table of requirements, as a reader sees them."""
    table = text.partition("| state | requirement | location | reason |\n|---|---|---|---|\n")[2].partition("\n\n")[0]
    rows = [line.split("|")[1:-1] for line in table.splitlines()]
    return [[html.unescape(re.sub("</?code>", "", cell)).strip() for cell in row] for row in rows]


def test_json_has_the_whole_record() -> None:
    clash = {"code": "MOM809", "file": "a.conf", "line": 5, "hidden": True}
    held = {"topic": "alarm/#", "file": "topology.yaml", "line": 4, "state": "holds", "reason": "", "findings": []}
    doubted = {"topic": "flow/#", "file": "topology.yaml", "line": 5, "state": "doubted", "findings": [clash]}
    counts = {"fails": 0, "doubted": 1, "undecided": 0, "depends-on-gap": 0, "unchecked": 0, "holds": 1}
    assert in_json(VERDICT) == {
        "deployments": [],
        "status": "not-proved",
        "properties": [
            {"name": "loop-freedom", "state": "holds", "findings": [], "engines": ["graph", "smt"]},
            {"name": "delivery", "state": "doubted", "findings": [clash], "engines": []},
        ],
        "requirement_counts": counts,
        "requirements": [
            {**held, "routes": 3, "forbidden": 2, "exempt": 1},
            {**doubted, "reason": "two bridges share `edge`", "routes": 1, "forbidden": 0, "exempt": 0},
        ],
        "assumptions": [{"condition": "login", "links": 30}],
        "coverage": {"declared": 0, "covered": 0, "omitted": {}, "internal": 0, "internal_covered": 0},
        "census": {"brokers": {}, "clients": {}, "unchecked": []},
    }


def test_json_has_a_key_for_every_field_of_the_record() -> None:
    published = in_json(with_requirements(HELD._replace(clients=(RequiredClient("meter", "publishers"),), alike=2)))
    absent_if_empty = {"exemptions", "unprotected", "service_levels", "limits", "settings", "acknowledgements"}
    assert set(published) >= set(Verdict._fields) - absent_if_empty
    assert {*published["properties"][0], "solver", "trusted", "is_decided_by_solver"} == set(PropertyState._fields)
    assert {*published["requirements"][0], "without_copies"} == set(RequirementState._fields)


def test_the_schema_describes_the_verdict_and_accepts_a_report_without_one() -> None:
    validator = jsonschema.Draft202012Validator(json_schema())
    document = json.loads(render("json", report(verdict=VERDICT)).text)
    validator.validate(document)
    document["verdict"]["requirements"][0]["state"] = "proved"
    assert not validator.is_valid(document)
    del document["verdict"]
    validator.validate(document)


def test_sarif_has_the_same_record_as_json() -> None:
    assert in_sarif(VERDICT) == in_json(VERDICT)


def test_sarif_lists_the_worst_requirements_and_counts_all(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sarif, "CAP", 2)
    published = in_sarif(with_requirements(HELD, HELD, HELD, DOUBTED))
    assert [requirement["state"] for requirement in published["requirements"]] == ["doubted", "holds"]
    assert published["requirement_counts"]["holds"] == 3


def test_markdown_lists_the_worst_requirements_first() -> None:
    failed = RequirementState("lost", "more.yaml", 9, State.FAILS, "no link leads to `hub`")
    text = markdown.render(report(verdict=with_requirements(HELD, DOUBTED, failed)))
    assert requirement_rows(text) == [
        ["fails", "lost", "more.yaml:9", "no link leads to hub"],
        ["doubted", "flow/#", "topology.yaml:5", "two bridges share edge"],
        ["holds", "alarm/#", "topology.yaml:4", "1 route is exempt in a failure scenario"],
    ]


def test_markdown_has_no_table_without_requirements() -> None:
    assert "| state |" not in markdown.render(report(verdict=with_requirements()))


def on_own_lines(requirement: RequirementState, number: int) -> list[RequirementState]:
    return [requirement._replace(line=line) for line in range(1, number + 1)]


def test_markdown_has_one_row_for_the_matches_of_an_entry() -> None:
    text = markdown.render(report(verdict=with_requirements(*[DOUBTED] * 1200)))
    assert [row[:2] for row in requirement_rows(text)] == [["doubted", "1,200 requirements, such as flow/#"]]


def test_markdown_counts_the_requirements_that_it_omits() -> None:
    text = markdown.render(report(verdict=with_requirements(*[HELD] * 3000, *on_own_lines(DOUBTED, 60))))
    assert [row[0] for row in requirement_rows(text)] == ["doubted"] * markdown.REQUIREMENTS_SHOWN
    assert "\n\n3,010 requirements omitted: 10 are in doubt and 3,000 hold." in text


@pytest.mark.parametrize("length", [1000, 100_000])
@pytest.mark.slow
def test_long_requirements_leave_room_for_the_findings(length: int) -> None:
    long = DOUBTED._replace(topic="#" * length)
    text = markdown.render(report(BLACK_HOLE, verdict=with_requirements(*on_own_lines(long, 40))))
    assert len(text) < markdown.MOST
    assert " requirements omitted: " in text
    assert "| error | MOM303 " in text


HOSTILE = "a|b</code><img src=x>[c](d)\n::error::e\nProved: f\x1b[2J\u202e\udcff"


@pytest.mark.parametrize("form", FORMATS)
def test_the_text_of_a_requirement_cannot_start_a_line_or_control_a_terminal(form: Format) -> None:
    hostile = DOUBTED._replace(topic=HOSTILE, file=HOSTILE, reason=HOSTILE)
    text = render(form, report(verdict=with_requirements(hostile))).text
    assert not re.search(r"^\s*(::error|Proved)|[\x1b\u202e\udcff]", text, re.MULTILINE)


def test_the_text_of_a_requirement_stays_in_its_cell_and_survives_json() -> None:
    verdict = with_requirements(DOUBTED._replace(topic=HOSTILE, file=HOSTILE, reason=HOSTILE))
    text = markdown.render(report(verdict=verdict))
    assert [len(row) for row in requirement_rows(text)] == [4]
    assert "<img" not in text
    assert "[c]" not in text
    assert in_json(verdict)["requirements"][0]["topic"].startswith(HOSTILE[:-1])


@pytest.mark.parametrize("form", ["text", "json", "sarif", "markdown"])
def test_secrets_in_a_requirement_are_masked(form: Format) -> None:
    address = "amqp://app:hunter2@hub"
    made = report(verdict=with_requirements(DOUBTED._replace(topic=address, reason=f"`{address}` is refused")))
    mask_report(made)
    assert made.verdict.requirements[0].topic == "amqp://***@hub"
    assert "hunter2" not in render(form, made).text + repr(made.verdict)


def test_paths_become_relative_to_the_repository_like_those_of_findings() -> None:
    verdict = placed(report(verdict=VERDICT), "/srv/repo", "/srv/repo/site").verdict
    assert {requirement.file for requirement in verdict.requirements} == {"site/topology.yaml"}
    assert verdict.requirements[1].findings == verdict.properties[1].findings == (CLASH._replace(file="site/a.conf"),)
