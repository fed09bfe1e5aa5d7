"""Settings and comments that give a rule its former name keep their effect. A baseline stores only codes."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

import momlint
from tests.support.commands import Run
from tests.support.paths import CHECKOUT

FORMER_NAMES = {
    "MOM102": "invalid-estate",
    "MOM401": "colour-clash",
    "MOM402": "failure-without-colour",
    "MOM407": "mixed-colour-loop",
    "MOM502": "promise-broken",
}


@pytest.fixture(params=FORMER_NAMES)
def code(request: pytest.FixtureRequest, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> str:
    """Change to a folder whose topology breaks a renamed rule, and return the rule's code."""
    shutil.copy(CHECKOUT / "tests/rules" / request.param / "fail.yaml", tmp_path / "topology.yaml")
    monkeypatch.chdir(tmp_path)
    return str(request.param)


def findings_of(code: str, settings: str = "") -> list[momlint.Finding]:
    Path("momlint.toml").write_text(settings)
    return [finding for finding in momlint.check("topology.yaml", engine="graph").findings if finding.code == code]


@pytest.mark.slow
def test_settings_accept_a_former_name(code: str) -> None:
    assert "warning" not in {finding.severity for finding in findings_of(code)}
    lowered = findings_of(code, f'severity = {{{FORMER_NAMES[code]} = "warning"}}')
    assert {finding.severity for finding in lowered} == {"warning"}
    assert findings_of(code, f'ignore = ["{FORMER_NAMES[code]}"]') == []


@pytest.mark.slow
def test_a_comment_accepts_a_former_name(code: str) -> None:
    topology = Path("topology.yaml")
    lines = topology.read_text().splitlines()
    for number in sorted({finding.span.start.line for finding in findings_of(code)}, reverse=True):
        lines.insert(number - 1, f"# momlint: ignore[{FORMER_NAMES[code]}]")
    assert lines != topology.read_text().splitlines()
    topology.write_text("\n".join(lines))
    assert findings_of(code) == []


def test_explain_accepts_a_former_name(code: str, run: Run) -> None:
    status, out, _ = run("explain", FORMER_NAMES[code])
    assert status == 0
    assert code in out.splitlines()[0]
