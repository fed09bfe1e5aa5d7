"""Check that today's findings, rendered by `momlint.findings.wording`, equal the findings of release bb19cf7.

``releases/bb19cf7/messages.jsonl`` holds one small input for each message shape, and the findings that the release
reported for it. Select cases by code or file type: ``-k MOM3``, ``-k xml``.

A failure means that the reason, a field or the location of a finding changed. If momlint deliberately no longer reports
a finding, add ``'<test id>' = '<reason>'`` to a TOML file in ``withdrawn/``. Never edit the recording.
"""

from __future__ import annotations

import hashlib
import json
import re
import tomllib
from pathlib import Path
from typing import Any

import pytest

import momlint
from momlint.findings.wording import released
from tests.compat.recorded_messages import HERE, RECORDING


def case_id(finding: dict[str, Any]) -> str:
    digest = hashlib.sha256(ascii(finding["message"]).encode()).hexdigest()[:6]
    return f"{finding['code']}-{finding['file'].rpartition('.')[2]}-{digest}"


CASES = {case_id(finding): (case, finding) for case in RECORDING for finding in case["findings"]}
WITHDRAWN = {name for path in HERE.glob("withdrawn/*.toml") for name in tomllib.loads(path.read_text("utf-8"))}


@pytest.mark.parametrize("name", [name for name in CASES if name not in WITHDRAWN])
def test_finding_matches_the_release(name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    case, expected = CASES[name]
    monkeypatch.chdir(tmp_path)
    for file, text in case["files"].items():
        Path(file).parent.mkdir(parents=True, exist_ok=True)
        Path(file).write_bytes(text.encode("utf-8", "surrogateescape"))
    report = momlint.check(case["check"], engine="graph", jobs=1, protocol=case.get("protocol", False))
    translated = [
        {
            "code": released(finding.code, finding.phrase).code,
            "file": file,
            "line": span.start.line,
            "column": span.start.column,
            "message": released(finding.code, finding.phrase).message,
            "data": json.loads(json.dumps(dict(finding.data))),
        }
        for finding in report.findings
        # MOM803 is shown at the line to change. Baselines and suppressions use its anchor.
        for file, span in [finding.stable_location if finding.code == "MOM803" else (finding.file, finding.span)]
    ]
    for entry in translated:
        # A release quoted values that it had refused. A baseline is also compared with the unmasked message.
        if re.fullmatch(r"\w+".join(map(re.escape, entry["message"].split("***"))), expected["message"]):
            entry["message"] = expected["message"]
    if expected not in translated:
        lines = [f"released:   {expected}", *report.failures]
        for finding, entry in zip(report.findings, translated, strict=True):
            if entry["code"] == expected["code"] or entry["line"] == expected["line"]:
                lines += [f"today:      {finding.code} {finding.message}", f"translated: {entry}"]
        pytest.fail("\n".join([*lines, f"input in {tmp_path}"]), pytrace=False)


def test_withdrawn_findings_are_in_the_recording() -> None:
    assert set(CASES) >= WITHDRAWN
