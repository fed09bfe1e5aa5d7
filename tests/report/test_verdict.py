"""Test that the verdict and the path of a loop reach the formats that show them."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from momlint.cli import main
from tests.support.paths import CHECKOUT
from tests.tools.view.pages import Page

BRIDGES = str(CHECKOUT / "examples" / "bridges")
PROVED = str(CHECKOUT / "examples" / "instructions")


@pytest.mark.slow
def test_markdown_and_the_page_show_the_verdict_of_the_text_report(capsys: pytest.CaptureFixture[str]) -> None:
    main(["check", PROVED])
    _, checked, verdict, *details = capsys.readouterr().out.splitlines()
    assert (checked.split()[0], verdict.split()[0], bool(details)) == ("Checked", "Proved:", True)
    main(["check", PROVED, "--format", "markdown"])
    _, _, *paragraphs, items = capsys.readouterr().out.split("\n\n")
    assert (paragraphs, len(items.splitlines())) == ([checked, verdict], len(details))
    main(["view", PROVED])
    assert Page(capsys.readouterr().out).data["verdict"] == [checked, verdict, *details]


def test_a_bridge_loop_has_a_sarif_code_flow(capsys: pytest.CaptureFixture[str]) -> None:
    main(["check", BRIDGES, "--format", "sarif"])
    (loop,) = [
        result for result in json.loads(capsys.readouterr().out)["runs"][0]["results"] if result["ruleId"] == "MOM801"
    ]
    steps = loop["codeFlows"][0]["threadFlows"][0]["locations"]
    files = [Path(step["location"]["physicalLocation"]["artifactLocation"]["uri"]).name for step in steps]
    assert sorted(files) == ["north.conf", "south.conf"]
