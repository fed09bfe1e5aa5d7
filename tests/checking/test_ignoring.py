"""Tests how comments, settings and baselines suppress findings in broker configuration files."""

from __future__ import annotations

import json
import shutil
from pathlib import Path

import pytest

from momlint.checking import Options
from momlint.cli import main
from tests.readers.products.rabbitmq.definitions import mesh
from tests.support.checking import lint_files
from tests.support.paths import TESTS

CASES = TESTS / "readers" / "products" / "cases"
#: Case → the file and line of its one finding, and its code.
TOLD = {
    "01-mosq-mutual-both-loop": ("south.conf", 7, "MOM801"),
    "17-vernemq-mutual-out-loop": ("west.vernemq.conf", 5, "MOM801"),
    "49-nats-stream-import-cycle": ("server.conf", 5, "MOM813"),
}
SIGNS = [(case, sign) for case in TOLD for sign in ("#", "//") if sign == "#" or "nats" in case]


def copied(case: str, folder: Path) -> list[str]:
    return sorted(str(shutil.copy(path, folder / path.name)) for path in (CASES / case).iterdir())


def told(files: list[str], options: Options | None = None) -> list[tuple[str, str, int]]:
    report = lint_files(files, options or Options())
    return [(finding.code, Path(finding.file).name, finding.span.start.line) for finding in report.findings]


def edit(folder: Path, case: str, above: str = "", behind: str = "") -> None:
    """Add a line above the finding's line, or text at its end."""
    name, line, _ = TOLD[case]
    lines = (folder / name).read_text().splitlines()
    lines[line - 1] += behind
    lines[line - 1 : line - 1] = [above] if above else []
    (folder / name).write_text("\n".join(lines) + "\n")


@pytest.mark.parametrize("case", TOLD)
def test_each_case_has_its_finding(case: str, tmp_path: Path) -> None:
    name, line, code = TOLD[case]
    assert told(copied(case, tmp_path)) == [(code, name, line)]


@pytest.mark.parametrize(("case", "sign"), SIGNS)
@pytest.mark.slow
def test_an_ignore_comment_above_or_after_the_setting(case: str, sign: str, tmp_path: Path) -> None:
    code = TOLD[case][2]
    files = copied(case, tmp_path)
    indent = "" if "mosq" in case else "  "  # Mosquitto refuses an indented comment.
    edit(tmp_path, case, above=f"{indent}{sign} momlint: ignore[{code}] agreed with the other side")
    assert told(files) == []
    if "vernemq" not in case:  # a value runs to the end of the line
        files = copied(case, tmp_path)
        edit(tmp_path, case, behind=f" {sign} momlint: ignore[{code[:4]}]")
        assert told(files) == []


@pytest.mark.parametrize(("case", "sign"), SIGNS)
@pytest.mark.slow
def test_an_unused_ignore_comment_is_reported(case: str, sign: str, tmp_path: Path) -> None:
    name, line, code = TOLD[case]
    files = copied(case, tmp_path)
    edit(tmp_path, case, above=f"{sign} momlint: ignore[MOM804]")
    assert told(files) == [("MOM109", name, line), (code, name, line + 1)]
    files = copied(case, tmp_path)
    edit(tmp_path, case, above=f"{sign} momlint: ignore {code}")
    assert told(files) == [("MOM109", name, line), (code, name, line + 1)]
    (finding, _) = lint_files(files, Options()).findings
    assert finding.message == "this suppression comment names no rule"


def test_mosquitto_and_yaml_accept_only_hash_comments(tmp_path: Path) -> None:
    """In these formats ``//`` does not start a comment, so it suppresses nothing."""
    case = "01-mosq-mutual-both-loop"
    files = copied(case, tmp_path)
    edit(tmp_path, case, behind=" // momlint: ignore[MOM801]")
    # The words are read as the topic line's prefixes.
    assert told(files) == [("MOM813", "south.conf", 7)]


@pytest.mark.parametrize("case", TOLD)
def test_settings_ignore_by_file(case: str, tmp_path: Path) -> None:
    name, line, code = TOLD[case]
    files = copied(case, tmp_path)
    options = Options(per_file_ignores={name: (code,)}, base=str(tmp_path))
    assert told(files, options) == []
    options = Options(per_file_ignores={"elsewhere.conf": (code,)}, base=str(tmp_path))
    assert told(files, options) == [(code, name, line)]


@pytest.mark.parametrize("case", TOLD)
@pytest.mark.slow
def test_a_baseline_stays_when_lines_move(
    case: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    files = [Path(file).name for file in copied(case, tmp_path)]
    monkeypatch.chdir(tmp_path)
    assert main(["baseline", "write", *files]) == 0
    known = json.loads((tmp_path / "momlint-baseline.json").read_text())["findings"]
    assert [entry["code"] for entry in known] == [TOLD[case][2]]
    for file in files:
        text = (tmp_path / file).read_text()
        (tmp_path / file).write_text(f"# a new line\n\n# and another\n{text}".replace("\n", "\r\n"), newline="")
    capsys.readouterr()
    assert main(["check", *files, "--baseline", "momlint-baseline.json", "-f", "concise"]) == 0
    assert capsys.readouterr().out == ""
    # The same files in another order and by another path.
    named = [f"../{tmp_path.name}/{file}" for file in reversed(files)]
    assert main(["check", *named, "--baseline", "momlint-baseline.json", "-f", "concise"]) == 0
    assert capsys.readouterr().out == ""


@pytest.mark.slow
def test_json_has_no_comments_and_is_ignored_by_settings_a_manifest_or_a_baseline(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """Four RabbitMQ brokers that federate from each other with two hops get duplicates (MOM804)."""
    monkeypatch.chdir(tmp_path)
    for name, text in mesh("abcd", 2).items():
        (tmp_path / name).write_text(text)
    names = sorted(path.name for path in tmp_path.glob("*.json"))
    ((code, file, line),) = told(names)
    assert code == "MOM804"
    # A JSON string that looks like a comment suppresses nothing.
    text = (tmp_path / file).read_text()
    lines = text.splitlines()
    lines[line - 1] = (
        lines[line - 1].rstrip(",") + ', "x": "# momlint: ignore[MOM804]"' + "," * lines[line - 1].endswith(",")
    )
    (tmp_path / file).write_text("\n".join(lines))
    assert (code, file, line) in told(names)
    (tmp_path / file).write_text(text)

    assert told(names, Options(per_file_ignores={"*.json": ("MOM804",)}, base=str(tmp_path))) == []
    brokers = ", ".join(f"{name}: {{config: {name}.json}}" for name in "abcd")
    (tmp_path / "manifest.yaml").write_text(f"momlint: 1\nbrokers: {{{brokers}}}\nignore: [{{code: MOM804}}]\n")
    assert told(["manifest.yaml"]) == []
    assert main(["baseline", "write", *names]) == 0
    for name in names:
        (tmp_path / name).write_text("\n\n" + (tmp_path / name).read_text())
    capsys.readouterr()
    assert main(["check", *names, "--baseline", "momlint-baseline.json", "-f", "concise", "--fail-on", "note"]) == 0
    assert capsys.readouterr().out == ""
