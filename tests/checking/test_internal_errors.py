"""Tests that an internal error in one file does not affect the findings of other files."""

from __future__ import annotations

import errno
import json
import os
import re
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from xml.etree import ElementTree

import pytest

from tests.support.commands import Run
from tests.support.paths import CHECKOUT
from tests.support.timing import HANG_SECONDS

FORMATS = ["text", "json", "junit", "sarif", "github", "concise"]
#: The options that suppress findings.
SILENT = [
    (),
    ("--fail-on", "never"),
    ("--ignore", "MOM9"),
    ("--ignore", "MOM902"),
    ("--select", "MOM302,MOM303"),
    ("--config", "silent.toml"),
    ("--baseline", "known.json"),
]
SILENT_TOML = """\
ignore = ["MOM902"]
fail-on = "never"

[per-file-ignores]
"**" = ["MOM902"]
"""
KNOWN = {"file": "good.mom.yaml", "code": "MOM902", "about": "internal error in this file: IndexError: no such thing"}


@pytest.fixture
def failing(folder: Path, monkeypatch: pytest.MonkeyPatch) -> Callable[[Exception], None]:
    """Return a function that makes reading good.mom.yaml raise a given exception."""
    from momlint.checking import pipeline

    opened = pipeline.open_content
    text = (folder / "good.mom.yaml").read_text()
    (folder / "good.mom.yaml").write_text(f"# momlint: ignore MOM902\n{text}")
    (folder / "silent.toml").write_text(SILENT_TOML)
    (folder / "known.json").write_text(json.dumps({"version": 1, "findings": [KNOWN]}))

    def set_up(error: Exception) -> None:
        def fail(data: bytes, file: str, *more: object) -> object:
            if file == "good.mom.yaml":
                raise error
            return opened(data, file, *more)  # type: ignore[arg-type]

        monkeypatch.setattr(pipeline, "open_content", fail)

    return set_up


@pytest.mark.parametrize("silent", SILENT, ids=" ".join)
@pytest.mark.parametrize("form", FORMATS)
@pytest.mark.slow
@pytest.mark.sample(11)
def test_the_rest_is_reported(
    form: str, silent: tuple[str, ...], failing: Callable[[Exception], None], run: Run
) -> None:
    """MOM902 cannot be suppressed, and the other files keep their findings."""
    failing(IndexError("no such thing"))
    ran = run("check", "--format", form, *silent, "bad.yaml", "good.mom.yaml", "warning.mom.yaml")
    assert ran.code == 2
    for said in ("MOM902", "good.mom.yaml", "internal error in this file: IndexError: no such thing", "MOM303"):
        assert said in ran.out
    assert "internal error" not in ran.err
    if form != "concise":
        assert "a bug in momlint: please report it with this file" in re.sub(r"\s+", " ", ran.out)
    match form:
        case "json":
            report = json.loads(ran.out)
            (fault,) = [finding for finding in report["findings"] if finding["code"] == "MOM902"]
            start = {"line": 1, "column": 1}
            assert (fault["severity"], fault["file"]) == ("error", "good.mom.yaml")
            assert fault["span"] == {"start": start, "end": start}
            assert report["summary"]["files"] == 3
            assert report["summary"]["errors"] == len(
                [finding for finding in report["findings"] if finding["severity"] == "error"]
            )
        case "sarif":
            (sarif,) = json.loads(ran.out)["runs"]
            assert sarif["invocations"][0]["executionSuccessful"] is False
            (result,) = [entry for entry in sarif["results"] if entry["ruleId"] == "MOM902"]
            assert result["level"] == "error"
        case "junit":
            (suite,) = ElementTree.fromstring(ran.out).findall("testsuite[@name='good.mom.yaml']")
            assert suite.get("failures") == "1"
        case "github":
            assert "::error file=good.mom.yaml,line=1,col=1,endColumn=1,title=MOM902 " in ran.out
        case "concise":
            assert "good.mom.yaml:1:1: MOM902 error internal error" in ran.out


@pytest.mark.parametrize(
    ("error", "said"),
    [
        (KeyError("x"), "KeyError: 'x'"),
        (RecursionError(), "RecursionError"),
        (AssertionError("one\ntwo"), "AssertionError: one"),
        (TypeError("<object at 0x7f12ab34cd56>"), "TypeError: <object at 0x...>"),
        (ValueError("x" * 1000), f"ValueError: {'x' * 200}..."),
        (ValueError("a\x1b[31mb"), "ValueError: a\\x1b[31mb"),
    ],
)
def test_the_internal_error_message(
    error: Exception, said: str, failing: Callable[[Exception], None], run: Run
) -> None:
    """The message is one short line without memory addresses."""
    failing(error)
    (line,) = run("check", "--format", "concise", "good.mom.yaml").out.splitlines()
    assert line == f"good.mom.yaml:1:1: MOM902 error internal error in this file: {said}"


def test_a_system_error_is_not_an_internal_error(failing: Callable[[Exception], None], run: Run) -> None:
    failing(OSError(errno.EMFILE, "Too many open files"))
    ran = run("check", "--format", "concise", "bad.yaml", "good.mom.yaml")
    assert ran.code == 2
    assert ran.err == "momlint: error: good.mom.yaml: system error: Too many open files\n"
    assert "MOM303" in ran.out


@pytest.mark.slow
def test_an_internal_error_prevents_baselines_and_certificates(
    folder: Path, failing: Callable[[Exception], None], run: Run
) -> None:
    """A baseline or certificate must not silently omit an unchecked file."""
    failing(IndexError("no such thing"))
    ran = run("baseline", "write", "good.mom.yaml", "bad.yaml", "-o", "new.json")
    assert ran.code == 2
    assert "good.mom.yaml: internal error in this file: IndexError: no such thing" in ran.err
    assert "please report it" in ran.err
    assert not (folder / "new.json").exists()
    ran = run("check", "good.mom.yaml", "warning.mom.yaml", "--certificate", "c.json")
    assert (ran.code, (folder / "c.json").exists()) == (2, False)
    assert "c.json is not written" in ran.err


#: Makes opening two specific files raise an exception in every process.
FAILING = """\
import sys

def fail(event, arguments):
    if event == "open" and isinstance(arguments[0], str):
        if arguments[0].endswith("fails.mom.yaml"):
            raise LookupError("no such thing")
        if arguments[0].endswith("memory.mom.yaml"):
            raise MemoryError

sys.addaudithook(fail)
"""


@pytest.mark.slow
def test_workers_report_failures_like_a_single_process(folder: Path) -> None:
    """One file causes an internal error and another runs out of memory."""
    (folder / "site").mkdir()
    (folder / "site" / "sitecustomize.py").write_text(FAILING)
    for name in ("a-fails.mom.yaml", "b-memory.mom.yaml"):
        (folder / name).write_text((folder / "good.mom.yaml").read_text())
    path = os.pathsep.join([str(folder / "site"), str(CHECKOUT)])
    reports = set()
    for options in ([], ["--jobs", "2"], ["--shard-seconds", "60"], ["--runner", "auto"]):
        ran = subprocess.run(
            [sys.executable, "-m", "momlint", "check", ".", "bad.yaml", "--format", "json", "--quiet", *options],
            cwd=folder,
            env={**os.environ, "PYTHONPATH": path},
            capture_output=True,
            text=True,
            timeout=HANG_SECONDS,
            check=False,
        )
        assert ran.returncode == 2, ran.stderr
        assert "internal error" not in ran.stderr
        found = json.loads(ran.stdout)["findings"]
        (fault,) = [finding for finding in found if finding["code"] == "MOM902"]
        assert fault["file"] == "a-fails.mom.yaml"
        assert fault["message"] == "internal error in this file: LookupError: no such thing"
        (undecided,) = [finding for finding in found if finding["code"] == "MOM901"]
        assert undecided["file"] == "b-memory.mom.yaml"
        assert "memory" in undecided["message"]
        # Only the memory limit in this message differs between the runs.
        found.remove(undecided)
        assert [
            finding["code"] for finding in found if finding["file"] == "bad.yaml" and finding["severity"] == "error"
        ] == ["MOM303"]
        reports.add(json.dumps(found) + ran.stderr)
    assert len(reports) == 1
