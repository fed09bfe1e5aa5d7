"""Tests ``check --watch`` by changing files while it runs."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from types import SimpleNamespace

import pytest

from momlint.cli.checking.watch import Watched, watch
from tests.cli.topologies import GOOD
from tests.support.commands import Run
from tests.support.paths import CHECKOUT
from tests.support.timing import HANG_SECONDS

TOPOLOGY = GOOD.partition("topics:")[0] + "include: [topics/*.yaml]\n"
TOPIC = "momlint: 1\ntopics:\n  {}: {{publishers: [1], subscribers: [{}]}}\n"


class Watching:
    """A running ``check --watch`` process and its output so far."""

    def __init__(self, folder: Path, *arguments: str) -> None:
        self.said = ""
        self.process = subprocess.Popen(
            [sys.executable, "-m", "momlint", "check", "--watch", *arguments],
            cwd=folder,
            env={**os.environ, "PYTHONPATH": str(CHECKOUT)},
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            # Background jobs and their children ignore SIGINT by default.
            preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),  # noqa: PLW1509 (it takes no lock)
        )
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()
        self._seen = 0

    def _read(self) -> None:
        assert self.process.stdout is not None
        for line in self.process.stdout:
            self.said += line

    def next(self) -> str:
        """Return the output up to the point where the process waits again."""
        until = time.monotonic() + HANG_SECONDS
        while time.monotonic() < until and self.process.poll() is None:
            end = self.said.find("press Ctrl-C to stop\n", self._seen)
            if end >= 0:
                part, self._seen = self.said[self._seen : end], end + len("press Ctrl-C to stop\n")
                return part
            time.sleep(0.02)
        raise AssertionError(self.said)

    def stop(self) -> int:
        self.process.send_signal(signal.SIGINT)
        code = self.process.wait(HANG_SECONDS)
        self._reader.join(HANG_SECONDS)
        return code


Start = Callable[..., Watching]


@pytest.fixture
def start(folder: Path) -> Iterator[Start]:
    running: list[Watching] = []

    def begin(*arguments: str) -> Watching:
        running.append(Watching(folder, *arguments, "--format", "concise", "--ignore", "MOM501"))
        return running[-1]

    yield begin
    for watcher in running:
        watcher.process.kill()
        watcher.process.wait()


@pytest.mark.slow
def test_every_dependency_is_watched(start: Start, folder: Path) -> None:
    """Changes to the topology, an existing or new fragment, or the configuration trigger a check."""
    (folder / "topics").mkdir()
    (folder / "main.yaml").write_text(TOPOLOGY)
    (folder / "topics" / "a.yaml").write_text(TOPIC.format("a", "2, 3"))
    program = start("main.yaml")
    assert "momlint: watching 2 files" in program.next()
    (folder / "topics" / "a.yaml").write_text(TOPIC.format("a", ""))
    said = program.next()
    assert f"momlint: topics{os.sep}a.yaml changed\n" in said.replace("/", os.sep)
    assert "topics/a.yaml:3:3: MOM201 error" in said
    (folder / "topics" / "b.yaml").write_text(TOPIC.format("b", ""))
    assert "topics/b.yaml:3:3: MOM201 error" in program.next()
    (folder / "momlint.toml").write_text('extend-ignore = ["MOM201"]\n')
    said = program.next()
    assert ("momlint: momlint.toml changed\n" in said, "MOM201" in said) == (True, False)
    (folder / "main.yaml").write_text(TOPOLOGY.replace("[2, 3]", "[2, 4]"))
    assert "main.yaml:7:19: MOM104 error" in program.next()
    assert program.stop() == 130


@pytest.mark.slow
def test_an_invalid_configuration_does_not_stop_watching(start: Start, folder: Path) -> None:
    program = start("warning.mom.yaml")
    assert "MOM203" in program.next()
    (folder / "momlint.toml").write_text("engin = 3\n")
    assert "momlint: error: momlint.toml: unknown setting `engin`; did you mean `engine`?" in program.next()
    (folder / "momlint.toml").write_text('engine = "graph"\n')
    assert "MOM203" in program.next()


@pytest.mark.slow
def test_custom_rules_are_watched(start: Start, folder: Path) -> None:
    rule = "code: ACME1\nid: near\ntitle: T\ncheck: hops-within\nwith: {{at_most: {}}}\n"
    (folder / "rules").mkdir()
    (folder / "rules" / "near.yaml").write_text(rule.format(0))
    (folder / "momlint.toml").write_text('rules = ["rules"]\n')
    program = start("good.mom.yaml")
    assert "ACME1 error" in program.next()
    (folder / "rules" / "near.yaml").write_text(rule.format(9))
    said = program.next()
    assert ("near.yaml changed\n" in said, "ACME1" in said) == (True, False)
    (folder / "rules" / "near.yaml").write_text(rule.format("x"))
    assert "near.yaml:5:17: `at_most` takes a whole number" in program.next()
    (folder / "rules" / "near.yaml").write_text(rule.format(0))
    assert "ACME1 error" in program.next()


@pytest.mark.slow
def test_a_folder(start: Start, folder: Path) -> None:
    """Adding or removing a topology triggers a check."""
    program = start(".")
    assert "watching 3 files" in program.next()
    (folder / "new.mom.yaml").write_text(GOOD.replace("[2, 3]", "[]"))
    assert "new.mom.yaml:9:3: MOM201" in program.next()
    (folder / "bad.yaml").unlink()
    assert "MOM303" not in program.next()


@pytest.mark.slow
def test_tables_in_a_file(start: Start, folder: Path) -> None:
    topology = GOOD.partition("topics:")[0] + "topics:\n  weather: {publishers: [1], subscribers: [2]}\n"
    (folder / "main.yaml").write_text(topology + "failures:\n  colours: {c: []}\n  recovery: {file: rows.csv}\n")
    rows = "broker,to,via,colours\n1,2,{},c\n3,2,2,c\n"
    (folder / "rows.csv").write_text(rows.format(2))
    program = start("main.yaml", "--select", "MOM3,MOM4")
    assert "error" not in program.next()
    (folder / "rows.csv").write_text(rows.format(1))
    assert "rows.csv:2:" in program.next()


@pytest.mark.slow
def test_written_reports_are_not_watched(start: Start, folder: Path) -> None:
    program = start(".", "--output", "report.txt", "--also", "json=report.json")
    program.next()
    time.sleep(1.5)
    assert "changed" not in program.said
    (folder / "good.mom.yaml").write_text(GOOD + "# more\n")
    program.next()
    assert program.said.count(" changed\n") == 1


def test_standard_input_cannot_be_watched(run: Run, folder: Path) -> None:
    ran = run("check", "-", "--watch")
    assert ran.code == 2
    assert "--watch cannot watch standard input" in ran.err


def test_a_wrong_command_line_ends_at_once(run: Run, folder: Path) -> None:
    assert run("check", "good.mom.yaml", "--watch", "--select", "MOM999").code == 2


class Ended(Exception):
    pass


def test_a_change_during_the_check_is_not_missed(folder: Path) -> None:
    """A file saved during a check is checked again immediately."""
    runs = 0

    def once() -> list[str]:
        nonlocal runs
        runs += 1
        if runs < 4:
            # Change the size too, because timestamps may be coarse.
            (folder / "good.mom.yaml").write_text(GOOD + "#" * runs)
        return ["good.mom.yaml"]

    def say(words: str) -> None:
        raise Ended

    with pytest.raises(Ended):
        watch(Watched(("good.mom.yaml",)), once, say, 0.01)
    assert runs == 4


@pytest.mark.slow
def test_watch_waits_until_changes_stop(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A burst of changes triggers one check."""
    runs = 0

    def once() -> list[str]:
        nonlocal runs
        runs += 1
        return [str(path) for path in sorted(folder.glob("*.yaml"))]

    unwritten = [folder / f"n{number}.mom.yaml" for number in range(10)]

    def write_next_file(_seconds: float) -> None:
        if unwritten:
            unwritten.pop().write_text(GOOD)

    # A file changes during each of the first ten pauses.
    clock = SimpleNamespace(sleep=write_next_file, monotonic=time.monotonic, time_ns=time.time_ns)
    monkeypatch.setattr(sys.modules[watch.__module__], "time", clock)
    printed: list[str] = []

    def say(words: str) -> None:
        printed.append(words)
        if len(printed) == 3:
            raise Ended

    with pytest.raises(Ended):
        watch(Watched((".",)), once, say, 1.0)
    assert runs == 2
    assert printed[1].endswith("n0.mom.yaml and 9 more changed")


def test_temporary_editor_files_are_ignored(folder: Path) -> None:
    watched = Watched(("good.mom.yaml",), files={"good.mom.yaml"})
    before = watched.look()
    for name in (".good.mom.yaml.swp", "good.mom.yaml~", "good.mom.yaml.12-0.part", "4913.tmp"):
        (folder / name).write_text("x")
    assert watched.look() == before
    (folder / "more.yaml").write_text("x")
    assert watched.look() != before
