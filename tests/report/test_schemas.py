"""Test that all JSON output matches its schema, and that the schemas reject invalid documents."""

from __future__ import annotations

import copy
import json
from pathlib import Path
from typing import Any

import jsonschema
import pytest

from momlint.checking import Options
from momlint.cli.information.schema import KINDS, schema_of
from momlint.report import render
from tests.support.checking import lint_files
from tests.support.commands import Run
from tests.support.paths import CHECKOUT

EXAMPLES = sorted(path for path in (CHECKOUT / "tests" / "rules").glob("MOM*/*") if path.is_file())


def validator(name: str) -> jsonschema.Draft202012Validator:
    return jsonschema.Draft202012Validator(schema_of(name))


@pytest.mark.parametrize("name", KINDS)
@pytest.mark.slow
def test_each_schema_is_valid(name: str) -> None:
    jsonschema.Draft202012Validator.check_schema(schema_of(name))
    assert schema_of(name)["title"]


@pytest.mark.parametrize("code", sorted({path.parent.name for path in EXAMPLES}))
@pytest.mark.slow
@pytest.mark.sample(10)
def test_reports_of_every_rule_fit(code: str) -> None:
    for path in (path for path in EXAMPLES if path.parent.name == code):
        report = lint_files([str(path)], Options(engine="graph"))
        for name, statistics in (("report", False), ("statistics", True)):
            validator(name).validate(json.loads(render("json", report, statistics=statistics).text))


OLD = """\
momlint: 1
brokers: {a: , b: , c: , d: }
links:
  - {between: [a, b]}
  - {between: [b, c]}
  - {between: [c, d]}
  - {between: [a, d]}
topics:
  t: {publishers: [a], subscribers: [c]}
failures:
  tolerate: single-link
  colours: {calm: [], cut: [a--d]}
"""


@pytest.mark.usefixtures("folder")
@pytest.mark.slow
def test_every_kind_of_change_fits(run: Run) -> None:
    Path("old.yaml").write_text(OLD)
    changed = {
        "less": OLD.replace("  - {between: [a, b]}\n", ""),
        "more": OLD.replace("subscribers: [c]", "subscribers: [b, d]").replace("t:", "u:"),
        "other": OLD.replace("brokers: {a: , b: , c: , d: }", "brokers: {d: , a: , b: , c: , e: }"),
    }
    kinds: set[str] = set()
    for name, text in changed.items():
        Path(f"{name}.yaml").write_text(text)
        for files in (("old.yaml", f"{name}.yaml"), (f"{name}.yaml", "old.yaml")):
            document = json.loads(run("diff", *files, "--format", "json").out)
            validator("diff").validate(document)
            kinds |= {change["change"] for change in document["changes"]}
    assert kinds == {"broken", "mended", "moved", "added", "dropped"}


SITES = str(CHECKOUT / "examples" / "protocols" / "sites" / "report" / "crash.yaml")
SCRIPT = SITES.replace("yaml", "txt")
OVERLAY = (
    str(CHECKOUT / "examples/topologies/simulation/six-brokers.yaml"),
    "--failures",
    str(CHECKOUT / "examples/topologies/simulation/short-outage.txt"),
)


@pytest.mark.usefixtures("folder")
@pytest.mark.parametrize(
    "arguments",
    [
        (SITES, "--script", SCRIPT, "--all"),
        (SITES, "--script", "lossy.txt", "--policy", "filtering/total", "--log"),
        (SITES, "--script", SCRIPT, "--runs", "2"),
        (SITES, "--script", "nothing.txt", "--runs", "2"),
        (SITES, "--script", "nothing.txt"),
        OVERLAY,
        (*OVERLAY, "--until", "5", "--protocol", "rrl"),
        (*OVERLAY, "--until", "5", "--runs", "2"),
    ],
)
@pytest.mark.slow
def test_simulation_output_matches_its_schema(arguments: tuple[str, ...], run: Run) -> None:
    Path("nothing.txt").write_text("")
    publish = "Publisher publisher3 Publish 2 Ontopic /p00-1 Interval 0"
    Path("lossy.txt").write_text(f"Subscriber subscriber3 Subscribe /p00-1\nStatus\n{publish}\n")
    document = json.loads(run("simulate", *arguments, "--format", "json").out)
    validator("simulation").validate(document)
    # The schema lists every key, so a new key must be added there too.
    (kind,) = document
    either = validator("simulation").schema["properties"][kind]["additionalProperties"]
    for outcome in document[kind].values():
        assert set(outcome) <= set(either["then" if "runs" in outcome else "else"]["properties"])


BAD = [
    ("report", ["findings", 0, "code"], "E501"),
    ("report", ["findings", 0, "span", "start", "line"], 0),
    ("report", ["version"], 2),
    ("report", ["summary", "errors"], "one"),
    ("statistics", ["statistics", 0, "count"], 0),
    ("statistics", ["statistics", 0, "severity"], "fatal"),
    ("diff", ["changes", 0, "change"], "better"),
    ("diff", ["changes", 0, "old", "end"], "somewhere"),
    ("diff", ["not_compared"], None),
    ("simulation", ["policies", "filtering/fifo", "settled"], "yes"),
    ("simulation", ["policies", "filtering/fifo", "deliveries", "subscriber3", 0, "at_ms"], None),
    ("simulation", ["policies", "filtering/fifo", "missed", 0, "number"], 0),
    ("simulation", ["policies"], {}),
]


@pytest.mark.usefixtures("folder")
@pytest.mark.parametrize(("name", "where", "value"), BAD)
def test_invalid_documents_are_rejected(name: str, where: list[Any], value: object, run: Run) -> None:
    Path("old.yaml").write_text(OLD)
    Path("new.yaml").write_text(OLD.replace("  - {between: [a, b]}\n", ""))
    command = {
        "report": ("check", "bad.yaml"),
        "statistics": ("check", "bad.yaml", "--statistics"),
        "diff": ("diff", "old.yaml", "new.yaml"),
        "simulation": ("simulate", SITES, "--script", SCRIPT),
    }[name]
    right = json.loads(run(*command, "--format", "json").out)
    validator(name).validate(right)
    wrong = copy.deepcopy(right)
    inner = wrong
    for key in where[:-1]:
        inner = inner[key]
    inner[where[-1]] = value
    assert not validator(name).is_valid(wrong)
    del inner[where[-1]]
    assert not validator(name).is_valid(wrong)
