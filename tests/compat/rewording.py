"""Print what must not depend on the wording of messages: ``python -m tests.compat.rewording FOLDER [--reword]``.

``FOLDER/cases.json`` lists the inputs. This runs in its own process, because some modules build phrases on import.
"""

from __future__ import annotations

import codecs
import contextlib
import io
import json
import os
import re
import sys
from pathlib import Path
from typing import Any

from momlint.base.phrasing import templates


def reword() -> None:
    """Replace the letters of every template and add a word. Keep its fields."""
    for reason, template in templates().items():
        parts = re.split(r"(\{\w+[^{}]*\})", template)
        parts[::2] = [codecs.encode(literal, "rot13") for literal in parts[::2]]
        templates()[reason] = "reworded " + "".join(parts)


def output(*arguments: str) -> str:
    from momlint.cli import main

    stream = io.TextIOWrapper(io.BytesIO(), encoding="utf-8", write_through=True)
    with contextlib.redirect_stdout(stream), contextlib.redirect_stderr(io.StringIO()):
        main(arguments)
    stream.seek(0)
    return stream.read()


def observe(paths: list[str], *, fix: bool) -> dict[str, Any]:
    import momlint
    from momlint.findings.baseline import of_findings, written
    from momlint.report import gitlab

    report = momlint.check(paths, engine="graph", jobs=1)
    sarif = json.loads(output("check", *paths, "--engine", "graph", "-f", "sarif") or "{}")
    return {
        "messages": [finding.message for finding in report.findings if finding.reason],
        "without_reason": [finding.message for finding in report.findings if not finding.reason],
        "findings": sorted(
            f"{finding.file}:{finding.span.start.line} {finding.code} {finding.severity}" for finding in report.findings
        ),
        "baseline": written(of_findings(report.findings, os.curdir)),
        "gitlab": sorted(entry["fingerprint"] for entry in json.loads(gitlab.render(report))),
        "sarif": sorted(
            result["partialFingerprints"]["momlint/v1"] for run in sarif.get("runs", ()) for result in run["results"]
        ),
        "fix": output("fix", *paths, "--diff") if fix else "",
    }


if __name__ == "__main__":
    if "--reword" in sys.argv:
        reword()
    observed = {}
    for name, case in json.loads(Path(sys.argv[1], "cases.json").read_bytes()).items():
        os.chdir(Path(sys.argv[1], name))
        observed[name] = observe(case["check"], fix=case["fix"])
    print(json.dumps(observed))
