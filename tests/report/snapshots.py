"""Render the report of each rule in every format as a readable snapshot.

`scripts/generate/write_snapshots.py` writes the snapshots and `test_snapshots.py` compares them. The input is the
rule's incorrect example. Rules that no input triggers use a constructed finding.
"""

from __future__ import annotations

from contextlib import chdir
from pathlib import Path
from tempfile import TemporaryDirectory

from momlint import __version__
from momlint.checking import Options, lint_bytes, merge
from momlint.findings import Finding, Position, Report, Span, Summary
from momlint.findings.catalogue import Rule, load_rules
from momlint.report import FORMATS, render
from tests.deployments.changes.effects.histories import check_change
from tests.support.checking import lint_files

FOLDER = Path(__file__).parent / "snapshots"
FILE = "estate.mom.yaml"
#: Almost every small topology gets this note, so only its own snapshot includes it.
OFTEN = "MOM501"
#: Rules that report problems of the engines.
BY_HAND = {
    "MOM901": ("could not decide whether every needed pair arrives: z3 ran out of time", "allow more with `--timeout`"),
    "MOM902": ("the engines disagree on whether every needed pair arrives: smt alone refutes 1", "please report this"),
}


def report_of(rule: Rule) -> Report:
    """Check the incorrect example of a rule and return the report."""
    if rule.code in BY_HAND:
        message, help_text = BY_HAND[rule.code]
        start = Position(1, 1)
        found = Finding(rule.code, rule.id, rule.severity, FILE, Span(start, Position(1, 8)), message, help_text)
        return Report([found], Summary(files=1, errors=1), sources={FILE: ["momlint: 1"]})
    if rule.base:
        with TemporaryDirectory() as folder, chdir(folder):
            Path("site").mkdir()
            with chdir("site"):
                return check_change(rule.files(rule.base), rule.files(rule.bad))
    ignore = () if rule.family == "resilience" else (OFTEN,)
    options = Options(engine="graph", ignore=ignore, protocol=rule.code == "MOM410")
    if len(files := rule.files(rule.bad)) == 1:
        return merge([lint_bytes(rule.bad.encode(), rule.file, options)], options)
    with TemporaryDirectory() as folder, chdir(folder):
        Path("site").mkdir()
        with chdir("site"):
            for name, text in files.items():
                Path(name).write_text(text, encoding="utf-8")
            return lint_files(sorted(files), options)


def snapshot(rule: Rule) -> str:
    """Render a rule's report in every format and join the results."""
    parts, report = [], report_of(rule)
    for form in FORMATS:
        text = render(form, report).text.replace(f'"{__version__}"', '"VERSION"')
        parts.append(f"======== {form}\n{text.rstrip()}\n")
    return "\n".join(parts)


def all_snapshots() -> dict[str, str]:
    """Return the snapshots by rule code."""
    return {rule.code: snapshot(rule) for rule in load_rules()}
