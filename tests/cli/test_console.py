"""Tests terminal output: progress, colours, encodings and line wrapping."""

from __future__ import annotations

import io
import os
import pty
import subprocess
import sys
import time
from pathlib import Path

import pytest

import momlint
from momlint.base.progress import announce_step
from momlint.cli import console, main
from momlint.cli.console import Estimate
from tests.cli.topologies import BLACK_HOLE
from tests.support.paths import CHECKOUT
from tests.support.timing import HANG_SECONDS

THREE_TOPICS = """momlint: 1
routing: {protocol: relay}
brokers: [plant, hub-a, hub-b, office]
links:
  - {from: plant, to: "hub-*"}
  - {from: "hub-*", to: office}
topics:
  "line-{n}": {for_each: {n: 1..3}, publishers: [plant], subscribers: [office], duplicates: allow}
failures:
  tolerate: {links: 1}
"""


class Terminal(io.StringIO):
    """A stream that pretends to be a terminal."""

    def __init__(self, encoding: str = "utf-8") -> None:
        super().__init__()
        self._encoding = encoding

    @property
    def encoding(self) -> str:  # type: ignore[override]
        return self._encoding

    def isatty(self) -> bool:
        return True


def a_terminal(monkeypatch: pytest.MonkeyPatch) -> Terminal:
    """Replace standard error with a terminal.

    A fixture cannot do this, because pytest resets the streams after set-up.
    """
    made = Terminal()
    monkeypatch.setenv("TERM", "xterm")
    monkeypatch.setattr(sys, "stderr", made)
    monkeypatch.setattr(console, "PATIENCE", 0.05)
    monkeypatch.setattr(console, "_REFRESH", 0.02)
    return made


def wait_for(terminal: Terminal, text: str) -> None:
    until = time.monotonic() + HANG_SECONDS
    while text not in terminal.getvalue() and time.monotonic() < until:
        time.sleep(0.01)
    assert text in terminal.getvalue()


def test_progress_is_shown_for_slow_work_and_cleared(monkeypatch: pytest.MonkeyPatch) -> None:
    terminal = a_terminal(monkeypatch)
    with console.Progress() as progress:
        progress("a.yaml")
        wait_for(terminal, "momlint: a.yaml (")
        wait_for(terminal, " s)")
        progress("b\x1b.yaml")
        wait_for(terminal, "momlint: b\\x1b.yaml")
    assert terminal.getvalue().endswith("\r\x1b[K")


def test_a_slow_activity_shows_its_step(monkeypatch: pytest.MonkeyPatch) -> None:
    terminal = a_terminal(monkeypatch)
    with console.Progress() as progress:
        progress("a.yaml")
        announce_step("routing scenario", 2, 4000)
        wait_for(terminal, "momlint: routing scenario 3 of 4,000; a.yaml (")
        progress("b.yaml")
        wait_for(terminal, "momlint: b.yaml (")


def test_progress_is_silent_for_quick_work(monkeypatch: pytest.MonkeyPatch) -> None:
    terminal = a_terminal(monkeypatch)
    monkeypatch.setattr(console, "PATIENCE", HANG_SECONDS)
    with console.Progress() as progress:
        progress("a.yaml")
    assert terminal.getvalue() == ""


def test_progress_is_silent_if_disabled(monkeypatch: pytest.MonkeyPatch) -> None:
    terminal = a_terminal(monkeypatch)
    with console.Progress(enabled=False) as progress:
        progress("a.yaml")
        time.sleep(0.1)
    assert terminal.getvalue() == ""


class Clock:
    """A clock that moves only when a test sets `now`."""

    now = 1_000.0

    def __call__(self) -> float:
        return self.now


def a_log(monkeypatch: pytest.MonkeyPatch) -> io.StringIO:
    """Replace standard error with a file, which gets a line of progress every 30 seconds."""
    log = io.StringIO()
    monkeypatch.setattr(sys, "stderr", log)
    monkeypatch.setattr(console, "LOG_INTERVAL", 30.0)
    return log


@pytest.mark.parametrize(("enabled", "seconds"), [(True, [30, 60, 90]), (False, [])])
def test_a_log_gets_two_lines_a_minute(enabled: bool, seconds: list[int], monkeypatch: pytest.MonkeyPatch) -> None:
    log, clock = a_log(monkeypatch), Clock()
    with console.Progress(enabled, clock) as progress:
        progress("a.yaml")
        for _ in range(100):
            clock.now += 1
            progress.refresh()
    assert log.getvalue() == "".join(f"momlint: a.yaml ({elapsed} s)\n" for elapsed in seconds)


def test_a_nested_activity_keeps_the_pace_of_the_log(monkeypatch: pytest.MonkeyPatch) -> None:
    log, clock = a_log(monkeypatch), Clock()
    with console.Progress(clock=clock) as outer:
        clock.now += 30
        outer.refresh()
        with console.Progress(clock=clock) as inner:
            inner("a.yaml")
            for _ in range(3):
                clock.now += 10
                outer.refresh()
                inner.refresh()
    assert log.getvalue().splitlines() == ["momlint: working (30 s)", "momlint: a.yaml (60 s)"]


def test_a_bridged_check_shows_its_stage_and_its_topics(monkeypatch: pytest.MonkeyPatch) -> None:
    log, clock = a_log(monkeypatch), Clock()
    with console.Progress(clock=clock) as progress:

        def slowly(message: str) -> None:
            progress(message)
            clock.now += 30
            progress.refresh()

        monkeypatch.setattr("momlint.base.progress.LISTENERS", [slowly])
        momlint.check_text(THREE_TOPICS)
    activities = [line.rpartition(" (")[0] for line in log.getvalue().splitlines()]
    assert "momlint: message propagation" in activities
    assert "momlint: topic 2 of 3; the check of the requirements" in activities
    assert "momlint: the check of the tolerated failures" in activities


def test_output_respects_the_terminal_encoding(monkeypatch: pytest.MonkeyPatch) -> None:
    narrow = Terminal("ascii")
    monkeypatch.setattr(sys, "stdout", narrow)
    console.write("1 → 2, ü\n")
    assert narrow.getvalue() == "1 -> 2, \\xfc\n"
    wide = Terminal("utf-8")
    monkeypatch.setattr(sys, "stdout", wide)
    console.write("1 → 2, ü \udcff\n")
    assert wide.getvalue() == "1 → 2, ü \\udcff\n"


@pytest.mark.slow
def test_a_real_terminal_gets_colours_and_its_width(tmp_path: Path) -> None:
    (tmp_path / "six.yaml").write_text(BLACK_HOLE)
    environment = {name: value for name, value in os.environ.items() if name not in ("NO_COLOR", "FORCE_COLOR")}
    environment |= {"TERM": "xterm", "COLUMNS": "70", "PYTHONPATH": str(CHECKOUT)}
    leader, follower = pty.openpty()
    with subprocess.Popen(
        [sys.executable, "-m", "momlint", "check", "six.yaml", "--engine", "graph"],
        cwd=tmp_path,
        env=environment,
        stdin=subprocess.DEVNULL,
        stdout=follower,
        stderr=subprocess.PIPE,
    ) as process:
        os.close(follower)
        seen = b""
        while True:
            try:
                part = os.read(leader, 65536)
            except OSError:  # the other end is closed
                break
            if not part:
                break
            seen += part
    os.close(leader)
    assert process.returncode == 1
    assert b"\x1b[1;31merror[MOM303]" in seen


@pytest.mark.parametrize(
    ("durations", "total", "waited", "expected"),
    [
        pytest.param([2] * 10, 40, 0, "60 s", id="steady"),
        pytest.param([2] * 10, 40, 1, "59 s", id="counts down"),
        pytest.param([2] * 10, 1_210, 0, "40 min", id="minutes"),
        pytest.param([2], 40, 0, "", id="too few measurements"),
        pytest.param([0.1] * 39, 40, 0.05, "", id="never zero"),
        pytest.param([0.1] * 39, 4_000, 20, "", id="stalled"),
        pytest.param([0.1] * 30 + [3] * 4, 80, 0, "", id="slowing down"),
    ],
)
def test_the_estimate_of_remaining_time(durations: list[float], total: int, waited: float, expected: str) -> None:
    estimate, now = Estimate(), 100.0
    estimate.record("task 1 of 2", 0.0)  # An earlier step must not affect the pace.
    for item, seconds in enumerate([*durations, waited], 1):
        estimate.record(f"file {item} of {total:,}: a.yaml", now)
        now += seconds
    assert estimate.text(now) == (expected and f", about {expected} left in this step")
    estimate.record("writing the report", now)
    assert estimate.text(now) == ""


def test_any_slow_command_shows_progress_and_erases_it_before_output(monkeypatch: pytest.MonkeyPatch) -> None:
    terminal = a_terminal(monkeypatch)
    monkeypatch.setattr(sys, "stdout", terminal)

    def slow(_: object) -> int:
        wait_for(terminal, "momlint: working (")
        console.complain("a note")
        with console.Progress() as progress:
            progress("x" * 500)
            wait_for(terminal, "xxx (")
            console.write("the result\n")
        return 0

    monkeypatch.setattr("momlint.cli.app.run", slow)
    assert main(["verify", "certificate.json"]) == 0
    assert [line.rpartition("\r\x1b[K")[2] for line in terminal.getvalue().split("\n")] == ["a note", "the result", ""]


@pytest.mark.parametrize("command", ["lsp", "studio .", "view -q", "check --watch"])
def test_idle_and_quiet_commands_show_no_progress(command: str, monkeypatch: pytest.MonkeyPatch) -> None:
    terminal = a_terminal(monkeypatch)
    monkeypatch.setattr("momlint.cli._dispatch", lambda _: time.sleep(0.1))
    main(command.split())
    assert terminal.getvalue() == ""


def test_errors_are_wrapped_on_a_terminal(monkeypatch: pytest.MonkeyPatch) -> None:
    """Lines wrap at spaces, never inside a path. Redirected output is not wrapped."""
    path = "a/folder/with/a/name/that/is/longer/than/a/line.mom.yaml"
    line = f"momlint: error: {path}: the report cannot be written"
    monkeypatch.setenv("COLUMNS", "40")
    terminal = a_terminal(monkeypatch)
    console.complain(line, "  Spark's log: one two three four five six")
    assert terminal.getvalue() == (
        f"momlint: error:\n  {path}:\n  the report cannot be written\n  Spark's log: one two three four five\n    six\n"
    )
    plain = io.StringIO()
    monkeypatch.setattr(sys, "stderr", plain)
    console.complain(line)
    assert plain.getvalue() == line + "\n"


@pytest.mark.slow
@pytest.mark.parametrize(
    "arguments",
    [
        ["check", "a-folder/that-is-not-there/and-has-a-long-name/topology.mom.yaml"],
        ["check", "--no-such-option-as-this-one-that-is-long", "topology.yaml"],
        ["trace", "topology.yaml"],
    ],
)
def test_errors_in_a_real_terminal_fit(arguments: list[str], tmp_path: Path) -> None:
    """Errors and usage text fit in 50 columns if only standard error is a terminal."""
    import fcntl
    import struct
    import termios

    ours, terminal = pty.openpty()
    fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack("HHHH", 24, 50, 0, 0))
    environment = {name: value for name, value in os.environ.items() if name not in ("COLUMNS", "LINES")}
    ran = subprocess.run(
        [sys.executable, "-m", "momlint", *arguments],
        cwd=tmp_path,
        env={**environment, "PYTHONPATH": str(CHECKOUT)},
        stdin=subprocess.DEVNULL,
        stdout=subprocess.DEVNULL,
        stderr=terminal,
        timeout=HANG_SECONDS,
        check=False,
    )
    os.close(terminal)
    said = os.read(ours, 10_000).decode().replace("\r\n", "\n")
    os.close(ours)
    assert ran.returncode == 2
    assert "momlint: error:" in said
    for line in said.splitlines():
        assert len(line) <= 50 or " " not in line.strip(), said
