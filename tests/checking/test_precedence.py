"""Tests rules that supersede each other.

In ``precedence/A-B.yaml``, rules A and B find the same fault. A must be reported exactly when B is suppressed.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from momlint.base.errors import InternalError
from momlint.checking import Options, lint_bytes, merge
from momlint.checking.precedence import CandidateFinding, settle
from momlint.findings import Draft, Place, Report, Subject
from momlint.findings.baseline import of_findings
from momlint.findings.catalogue import load_rules
from tests.support.commands import Run
from tests.support.paths import TESTS

TOPOLOGIES = TESTS / "rules" / "precedence"
#: The findings about settings need several files, and tests/prove/stores covers them.
PAIRS = [
    (rule.code, code)
    for rule in load_rules()
    for code, kinds in rule.yields_to.items()
    if kinds.isdisjoint({"setting", "planned-tables"})
]


def reported(text: str, options: Options) -> list[tuple[str, int]]:
    report: Report = merge([lint_bytes(text.encode(), "estate.yaml", options)], options)
    return [(finding.code, finding.span.start.line) for finding in report.findings]


def silenced(text: str, code: str, options: Options) -> str:
    """Add suppression comments until `code` is no longer reported, and return the text."""
    lines = text.splitlines()
    while found := [
        line for reported_code, line in reported("\n".join(lines) + "\n", options) if reported_code == code
    ]:
        for line in found:
            lines[line - 1] += f"  # momlint: ignore[{code}]"
    return "\n".join(lines) + "\n"


@pytest.mark.parametrize(("code", "other"), PAIRS)
@pytest.mark.slow
@pytest.mark.sample(3)
def test_suppressing_a_rule_reveals_the_superseded_one(
    code: str, other: str, run: Run, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    text = (TOPOLOGIES / f"{code}-{other}.yaml").read_text()
    both = Options(select=(code, other))
    alone = [line for reported_code, line in reported(text, Options(select=(code,))) if reported_code == code]
    assert alone
    printed = reported(text, both)
    assert {reported_code for reported_code, _ in printed} == {other}

    def is_revealed(found: list[tuple[str, int]]) -> bool:
        return [line for reported_code, line in found if reported_code == code] == alone and other not in dict(found)

    assert is_revealed(reported(text, Options(select=(code, other), ignore=(other,))))
    assert is_revealed(reported(text, Options(select=(code, other), per_file_ignores={"estate.yaml": (other,)})))
    # Ignoring the rule for another file has no effect.
    assert reported(text, Options(select=(code, other), per_file_ignores={"another.yaml": (other,)})) == printed
    assert is_revealed(reported(silenced(text, other, both), both))
    first: Report = merge([lint_bytes(text.encode(), "estate.yaml", both)], both)
    assert is_revealed(reported(text, replace(both, baseline=of_findings(first.findings, "."))))

    monkeypatch.chdir(tmp_path)
    for name, content, config in (
        ("option.yaml", text, ""),
        ("config.yaml", text, f'ignore = ["{other}"]\n'),
        ("per-file.yaml", text, f'[per-file-ignores]\n"per-file.yaml" = ["{other}"]\n'),
        ("comment.yaml", silenced(text, other, both), ""),
    ):
        Path(name).write_text(content)
        Path("momlint.toml").write_text(config)
        option = ("--ignore", other) if name == "option.yaml" else ()
        ran = run("check", name, "--select", f"{code},{other}", *option, "--format", "concise", "--fail-on", "note")
        assert ran.code == 1, name
        assert [int(line.split(":")[1]) for line in ran.out.splitlines() if f" {code} " in line] == alone, name
        assert f" {other} " not in ran.out, name


def test_each_pair_of_rules_has_a_fixture() -> None:
    assert {path.stem for path in TOPOLOGIES.glob("*.yaml")} == {f"{code}-{other}" for code, other in PAIRS}


#: Brokers 1 and 2 each have two routes to broker 3. The first routes apply, and they form a loop.
REPORTED = """\
momlint: 1
brokers: {1: , 2: , 3: }
links:
  - {between: [1, 2]}
  - {between: [1, 3]}
  - {between: [2, 3]}
topics:
  weather: {publishers: [1], subscribers: [3]}
failures:
  colours: {1: []}
  recovery:
    1:
      - {to: 3, via: 2, colours: [1]}
      - {to: 3, via: 3, colours: [1]}
    2:
      - {to: 3, via: 1, colours: [1]}
      - {to: 3, via: 3, colours: [1]}
"""


@pytest.mark.slow
def test_per_file_ignores_do_not_hide_a_loop(run: Run, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Ignoring the conflicting routes for one file must reveal the loop that they cause."""
    monkeypatch.chdir(tmp_path)
    Path("estate.yaml").write_text(REPORTED)
    by_option = run("check", "estate.yaml", "--ignore", "MOM404,MOM405", "--format", "concise")
    Path("momlint.toml").write_text('[per-file-ignores]\n"estate.yaml" = ["MOM404", "MOM405"]\n')
    by_file = run("check", "estate.yaml", "--format", "concise")
    assert (by_file.code, by_file.out) == (by_option.code, by_option.out)
    assert by_file.code == 1
    assert by_file.out.startswith("estate.yaml:13:9: MOM302 ")


# -- precedence in isolation --


def draft(code: str, *about: Subject, rank: int = 0) -> Draft:
    return Draft(code, Place(0, (code,)), code, about=[frozenset({subject}) for subject in about], rank=rank)


def kept(table: dict[str, dict[str, set[str]]], *drafts: Draft, hidden: str = "") -> list[str]:
    def yields(code: str) -> dict[str, frozenset[str]]:
        return {other: frozenset(kinds) for other, kinds in table.get(code, {}).items()}

    def never(code: str, error: Exception) -> None:
        raise AssertionError((code, error))

    candidates: Iterator[CandidateFinding] = (CandidateFinding(drafted, drafted.code != hidden) for drafted in drafts)
    return [drafted.code for drafted in settle(candidates, yields, never)]


ROW, OTHER_ROW, HOP = ("row", 1), ("row", 2), ("hop", 1, 2)


def test_a_draft_is_superseded_only_if_all_its_subjects_are_reported() -> None:
    table = {"B": {"A": {"row"}}}
    assert kept(table, draft("B", ROW), draft("A", ROW)) == ["A"]
    assert kept(table, draft("B", ROW, OTHER_ROW), draft("A", ROW)) == ["A", "B"]
    assert kept(table, draft("B", ROW, OTHER_ROW), draft("A", ROW), draft("A", OTHER_ROW)) == ["A", "A"]
    assert kept(table, draft("B", HOP), draft("A", HOP)) == ["A", "B"]
    assert kept(table, draft("B"), draft("A", ROW)) == ["A", "B"]
    assert kept({}, draft("B", ROW), draft("A", ROW)) == ["A", "B"]


def test_a_superseded_or_hidden_draft_supersedes_nothing() -> None:
    table = {"B": {"A": {"row"}}, "C": {"B": {"row"}}}
    assert kept(table, draft("C", ROW), draft("B", ROW), draft("A", ROW)) == ["A", "C"]
    assert kept(table, draft("B", ROW), draft("A", ROW), hidden="A") == ["A", "B"]


def test_rank_decides_between_rules_that_supersede_each_other() -> None:
    table = {"A": {"B": {"row"}}, "B": {"A": {"row"}}}
    assert kept(table, draft("A", ROW, rank=2), draft("B", ROW, rank=1)) == ["B"]
    assert kept(table, draft("A", ROW, rank=1), draft("B", ROW, rank=1)) == ["A"]
    assert kept(table, draft("A", ROW, rank=2), draft("B", ROW, rank=1), hidden="B") == ["B", "A"]


def test_a_draft_can_be_partly_superseded() -> None:
    def without(is_reported: Callable[[Subject], bool]) -> Draft | None:
        left = [subject for subject in (ROW, OTHER_ROW) if not is_reported(subject)]
        return draft("B" * len(left), *left) if left else None

    both = Draft("B", Place(0, ()), "B", without=without)
    table = {"B": {"A": {"row"}}}
    assert kept(table, both, draft("A", HOP)) == ["A", "BB"]
    assert kept(table, both, draft("A", ROW)) == ["A", "B"]
    assert kept(table, both, draft("A", ROW, OTHER_ROW)) == ["A"]


def test_a_precedence_cycle_is_rejected() -> None:
    table = {"A": {"B": {"row"}}, "B": {"C": {"row"}}, "C": {"A": {"row"}}}
    with pytest.raises(InternalError, match="cycle"):
        kept(table, draft("A", ROW), draft("B", ROW), draft("C", ROW))
