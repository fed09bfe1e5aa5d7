"""Test that the supervisor isolates units that hang or crash."""

from __future__ import annotations

import io
import os
import signal
import subprocess
import sys
import time
from pathlib import Path

import numpy as np
import pytest

from momlint.base.errors import InternalError
from momlint.base.process_limit import POLL_SECONDS, ProcessLimit
from momlint.run.workers.pool import ChildSupervisor, ShardLimits, read_frame, write_frame
from tests.run.workers.processes import is_running
from tests.run.workers.works import ScriptedWork, UnitResult, Unreadable
from tests.support.timing import HANG_SECONDS, scaled

LIMITS = ShardLimits(memory=4 << 30)


def run_commands(*orders: str, limits: ShardLimits = LIMITS) -> list[str]:
    with ChildSupervisor(limits) as supervisor:
        return [said.text for _, said in supervisor.run(ScriptedWork(orders), range(len(orders)))]


@pytest.mark.slow
def test_results_come_in_order_with_their_units() -> None:
    with ChildSupervisor(LIMITS) as supervisor:
        assert list(supervisor.run(ScriptedWork(("a", "b", "c")), [2, 0])) == [
            (2, UnitResult(2, "c")),
            (0, UnitResult(0, "a")),
        ]


@pytest.mark.slow
def test_a_job_that_the_child_cannot_unpickle_is_a_crash() -> None:
    assert run_commands(Unreadable()) == ["crash: its process died (exit code 1)"]


@pytest.mark.slow
def test_one_child_serves_many_shards() -> None:
    work = ScriptedWork(("pid", "pid"))
    with ChildSupervisor(LIMITS) as supervisor:
        found = [said.text for _ in range(2) for _, said in supervisor.run(work, [0, 1])]
    assert len(set(found)) == 1
    assert found[0] != str(os.getpid())


@pytest.mark.parametrize("order", ["hang", "spin"])
@pytest.mark.slow
def test_a_hanging_unit_is_stopped_and_the_others_run(order: str) -> None:
    assert run_commands("a", order, "b", limits=ShardLimits(seconds=scaled(1.5))) == [
        "a",
        f"deadline: it was stopped after {scaled(1.5):g} s",
        "b",
    ]


@pytest.mark.parametrize(
    ("order", "reason"),
    [
        ("die", "crash: its process died (SIGKILL)"),
        ("exit", "crash: its process died (exit code 7)"),
        ("unreadable", "crash: momlint failed on it (unreadable result: KeyError: 'absent')"),
        ("error", "crash: momlint failed on it (ValueError: no)"),
        ("memory", "memory: it needs more than 4,096 MiB of memory"),
        pytest.param(
            "hungry error",
            "memory: it needs more than 4,096 MiB of memory",
            marks=pytest.mark.skipif(sys.platform != "linux", reason="reads /proc"),
        ),
    ],
)
@pytest.mark.slow
@pytest.mark.sample(2)
def test_a_crash_affects_only_its_own_unit(order: str, reason: str) -> None:
    assert run_commands("a", order, "b") == ["a", reason, "b"]


@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
@pytest.mark.slow
def test_a_process_limit_counts_cpu_time() -> None:
    """The child needs 0.6 s of elapsed time, but uses the CPU for only a part of it."""
    program = "import time\nfrom tests.support.timing import use_cpu\nprint(flush=True)\ninput()\n"
    program += "for _ in range(10): use_cpu(0.02); time.sleep(0.04)\nprint(flush=True)\ninput()\nuse_cpu(1e6)"
    command = [sys.executable, "-c", program]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as process:
        try:
            process.stdout.readline()
            limit = ProcessLimit(process.pid, 0.5)
            process.stdin.write(b"\n")
            process.stdout.readline()
            assert not limit.is_reached()
            process.stdin.write(b"\n")
            while not limit.is_reached():
                time.sleep(POLL_SECONDS)
            assert process.poll() is None
        finally:
            process.kill()


@pytest.mark.slow
def test_a_crash_in_a_reused_child_is_retried() -> None:
    assert run_commands("a", "die unless first", "b") == ["a", "die unless first", "b"]


@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
@pytest.mark.slow
def test_subprocesses_are_killed_with_their_unit(tmp_path: Path) -> None:
    pid_file = tmp_path / "pid"
    assert run_commands(f"spawn {pid_file}", "a", limits=ShardLimits(seconds=scaled(2))) == [
        f"deadline: it was stopped after {scaled(2):g} s",
        "a",
    ]
    assert not is_running(int(pid_file.read_text()))


@pytest.mark.slow
def test_abandoned_results_do_not_reach_the_next_run() -> None:
    with ChildSupervisor(LIMITS) as supervisor:
        assert next(supervisor.run(ScriptedWork(("a", "b", "c")), [0, 1, 2])) == (0, UnitResult(0, "a"))
        assert list(supervisor.run(ScriptedWork(("d", "e")), [1])) == [(1, UnitResult(1, "e"))]


@pytest.mark.slow
def test_printed_output_does_not_corrupt_results() -> None:
    assert run_commands("print", "a") == ["print", "a"]


@pytest.mark.slow
def test_a_child_that_does_not_start_is_an_internal_error() -> None:
    with (
        ChildSupervisor(ShardLimits(memory=16 << 20)) as supervisor,
        pytest.raises(InternalError, match="cannot start a worker"),
    ):
        list(supervisor.run(ScriptedWork(("a",)), [0]))


@pytest.mark.slow
def test_closing_ends_a_child_that_hangs() -> None:
    supervisor = ChildSupervisor(ShardLimits(seconds=600))
    pid = int(next(iter(supervisor.run(ScriptedWork(("pid",)), [0])))[1].text)
    supervisor.close()
    with pytest.raises(ProcessLookupError):
        os.kill(pid, 0)
    with pytest.raises(InternalError):
        list(supervisor.run(ScriptedWork(("a",)), [0]))


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
def test_a_busy_child_exits_with_its_supervisor() -> None:
    program = (
        "import sys, threading\n"
        "from momlint.run.workers.pool import ChildSupervisor, ShardLimits\n"
        "from tests.run.workers.works import ScriptedWork\n"
        "supervisor = ChildSupervisor(ShardLimits(seconds=600))\n"
        "print(next(iter(supervisor.run(ScriptedWork(('pid',)), [0])))[1].text, flush=True)\n"
        "list(supervisor.run(ScriptedWork(('spin',)), [0]))\n"
    )
    parent = subprocess.Popen([sys.executable, "-c", program], stdout=subprocess.PIPE, text=True)
    assert parent.stdout is not None
    child = int(parent.stdout.readline())
    time.sleep(0.2)
    parent.send_signal(signal.SIGKILL)
    parent.wait()
    parent.stdout.close()
    for _ in range(10 * HANG_SECONDS):
        if not is_running(child):
            return
        time.sleep(0.1)
    pytest.fail("the child outlives its supervisor")


def test_arrays_in_frames() -> None:
    square = np.arange(12, dtype=np.int32).reshape(3, 4)
    given = {"some": square, "turned": square.T, "every other": square[:, ::2], "none": np.zeros(0), "text": ("a", 1)}
    pipe = io.BytesIO()
    write_frame(pipe, given)
    write_frame(pipe, "next")
    pipe.seek(0)
    found = read_frame(pipe)
    assert found.keys() == given.keys()
    for name in given.keys() - {"text"}:
        assert found[name].dtype == given[name].dtype
        assert np.array_equal(found[name], given[name]), name
        found[name] += 1  # received arrays are writable
    assert found["text"] == given["text"]
    assert read_frame(pipe) == "next"
    whole = pipe.getvalue()
    for length in range(0, len(whole) // 2, 7):
        with pytest.raises(EOFError):
            read_frame(io.BytesIO(whole[:length]))


def test_frames_do_not_arrive_on_standard_input() -> None:
    with ChildSupervisor(LIMITS) as supervisor:
        ((_, result),) = supervisor.run(ScriptedWork(("input",)), [0])
    assert result.text == "null device"
