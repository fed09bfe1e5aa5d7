"""Tests ``check --statistics``, which counts the findings of each rule."""

from __future__ import annotations

import json

import jsonschema
import pytest

from momlint.report.schema import json_schema
from tests.support.commands import Run

pytestmark = pytest.mark.usefixtures("folder")

#: bad.yaml is a tree with one wrong row. Topic A goes from 1 to 2 and 5, and so over links 1--2, 2--4 and 4--5, and
#: brokers 2 and 4; warning.mom.yaml has a broker without a link.
EXPECTED_NOTES = 5


@pytest.mark.slow
def test_counts_replace_the_findings(run: Run) -> None:
    ran = run("check", "--statistics")
    assert ran.code == 1
    assert ran.out.splitlines() == [
        f"{EXPECTED_NOTES}  MOM501  note     single-point-of-failure",
        "1  MOM203  warning  isolated-broker",
        "1  MOM303  error    black-hole",
        f"Found 1 error, 1 warning and {EXPECTED_NOTES} notes in 3 files.",
    ]


def test_quiet_omits_the_totals(run: Run) -> None:
    ran = run("check", "--statistics", "-q", "-f", "concise", "--select", "MOM303,MOM203")
    assert ran.out == "1  MOM203  warning  isolated-broker\n1  MOM303  error    black-hole\n"


def test_nothing_found(run: Run) -> None:
    assert run("check", "--statistics", "good.mom.yaml") == (0, "No findings in 1 file.\n", "")


@pytest.mark.slow
def test_as_json(run: Run) -> None:
    ran = run("check", "--statistics", "--format", "json", "--fail-on", "never")
    assert ran.code == 0
    report = json.loads(ran.out)
    whole = json.loads(run("check", "--format", "json").out)
    assert (report["version"], report["summary"]) == (whole["version"], whole["summary"])
    assert [(row["code"], row["count"]) for row in report["statistics"]] == [
        ("MOM501", EXPECTED_NOTES),
        ("MOM203", 1),
        ("MOM303", 1),
    ]
    assert report["statistics"][2] == {"code": "MOM303", "rule": "black-hole", "severity": "error", "count": 1}
    # The report schema must reject statistics, so that consumers cannot confuse the two.
    assert not jsonschema.Draft202012Validator(json_schema()).is_valid(report)


def test_configured_severities_apply(run: Run) -> None:
    with open("momlint.toml", "w") as stream:
        stream.write('[severity]\nMOM203 = "note"\n')
    assert "1  MOM203  note     isolated-broker" in run("check", "--statistics", "warning.mom.yaml").out


@pytest.mark.parametrize("form", ["sarif", "github", "gitlab", "junit", "markdown"])
def test_other_formats_have_no_statistics(form: str, run: Run) -> None:
    ran = run("check", "--statistics", "--format", form)
    assert (ran.code, ran.out) == (2, "")
    assert f"cannot be used with --format {form}" in ran.err


def test_statistics_reject_report_sections(run: Run) -> None:
    assert run("check", "--statistics", "--report", "availability").code == 2
