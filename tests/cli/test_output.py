"""Tests that ``--output`` is atomic when the disk is full or momlint is killed."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

from tests.cli.topologies import BLACK_HOLE
from tests.support.paths import CHECKOUT
from tests.support.timing import HANG_SECONDS

OLD = "the report of yesterday\n"
#: Each topic without subscribers is a finding of some 300 bytes in JSON.
TOPICS = 3000
LIMIT = 100_000


@pytest.fixture
def topology(tmp_path: Path) -> Path:
    topics = "".join(f"  t{number}: {{publishers: [1], subscribers: []}}\n" for number in range(TOPICS))
    path = tmp_path / "many.mom.yaml"
    path.write_text(BLACK_HOLE.replace("topics:\n", "topics:\n" + topics))
    return path


def start(topology: Path, output: str, *arguments: str, most: int | None = None) -> subprocess.Popen[str]:
    """Start momlint. `most` limits the file size to simulate a full disk."""
    program = ["-m", "momlint"]
    if most is not None:
        # Python ignores SIGXFSZ, so the write raises an error.
        limit = f"resource.setrlimit(resource.RLIMIT_FSIZE, ({most}, {most}))"
        program = ["-c", f"import resource, sys; {limit}; from momlint.cli import main; sys.exit(main(sys.argv[1:]))"]
    return subprocess.Popen(
        [sys.executable, *program, "check", topology.name, "--engine", "graph", "--output", output, *arguments],
        cwd=topology.parent,
        env={**os.environ, "PYTHONPATH": str(CHECKOUT)},
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
    )


@pytest.mark.slow
@pytest.mark.parametrize(("form", "there"), [("json", True), ("text", False)])
@pytest.mark.sample(1)
def test_a_disk_that_fails(form: str, there: bool, topology: Path) -> None:
    report = topology.parent / "report"
    if there:
        report.write_text(OLD)
    process = start(topology, "report", "--format", form, most=LIMIT)
    _, said = process.communicate(timeout=HANG_SECONDS)
    assert process.returncode == 2
    assert "report: the report cannot be written: File too large" in said
    assert {path.name for path in topology.parent.iterdir()} == {topology.name, *(["report"] if there else [])}
    if there:
        assert report.read_text() == OLD


@pytest.mark.slow
def test_the_report_is_written_with_enough_space(topology: Path) -> None:
    (topology.parent / "report").write_text(OLD)
    process = start(topology, "report", "--format", "json")
    process.communicate(timeout=HANG_SECONDS)
    assert process.returncode == 1
    assert len(json.loads((topology.parent / "report").read_text())["findings"]) > TOPICS
    assert (topology.parent / "report").stat().st_size > 2 * LIMIT


@pytest.mark.parametrize("end", [signal.SIGKILL, signal.SIGTERM, signal.SIGINT])
@pytest.mark.release
def test_a_signal_never_leaves_a_partial_report(end: signal.Signals, topology: Path) -> None:
    """The report is either old or new. Only SIGKILL may leave a temporary file."""
    report = topology.parent / "report"
    process = start(topology, "report", "--format", "json")
    begun = time.monotonic()
    process.communicate(timeout=HANG_SECONDS)
    needed = time.monotonic() - begun
    new = report.read_bytes()
    left: set[str] = set()
    for share in (0.3, 0.6, 0.8, 0.85, 0.9, 0.92, 0.94, 0.96, 0.98, 1.0):
        report.write_text(OLD)
        process = start(topology, "report", "--format", "json")
        time.sleep(needed * share)
        process.send_signal(end)
        process.communicate(timeout=HANG_SECONDS)
        assert report.read_bytes() in (OLD.encode(), new)
        left |= {path.name for path in topology.parent.iterdir()} - {topology.name, "report"}
    assert all(name.startswith("report.") and name.endswith(".part") for name in left)
    if end is not signal.SIGKILL:
        assert left == set()


@pytest.mark.slow
def test_killed_in_the_midst_of_writing(topology: Path, tmp_path: Path) -> None:
    """Kill the process after it has written exactly half of the report."""
    report = topology.parent / "report"
    report.write_text(OLD)
    program = (
        "import os, sys, signal\n"
        "from momlint.base import writing\n"
        "class Half:\n"
        "    def __init__(self, stream): self.stream = stream\n"
        "    def __enter__(self): return self\n"
        "    def __exit__(self, *_): self.stream.close()\n"
        "    def __getattr__(self, name): return getattr(self.stream, name)\n"
        "    def write(self, data):\n"
        "        self.stream.write(data[: len(data) // 2]); self.stream.flush()\n"
        "        os.kill(os.getpid(), signal.SIGKILL)\n"
        "writing.open = lambda path, mode: Half(open(path, mode))\n"
        "from momlint.cli import main\n"
        "main(['check', 'many.mom.yaml', '--engine', 'graph', '--format', 'json', '--output', 'report'])\n"
    )
    done = subprocess.run(
        [sys.executable, "-c", program],
        cwd=topology.parent,
        env={**os.environ, "PYTHONPATH": str(CHECKOUT)},
        check=False,
        timeout=HANG_SECONDS,
    )
    assert done.returncode == -signal.SIGKILL
    assert report.read_text() == OLD
    (part,) = (path for path in topology.parent.iterdir() if path.name.endswith(".part"))
    assert part.stat().st_size > LIMIT
    start(topology, "report", "--format", "json").communicate(timeout=HANG_SECONDS)
    assert {path.name for path in topology.parent.iterdir()} == {topology.name, "report"}
