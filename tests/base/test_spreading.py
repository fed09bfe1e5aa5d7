"""A long series of tasks moves to forked workers, and gives the same results as in one process."""

import json
import os
import signal
import subprocess
import sys
from functools import partial
from itertools import count

import pytest

from momlint.base import forking, spreading
from momlint.base.spreading import spread, workers_allowed

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux forks workers")
PARENT = os.getpid()


@pytest.fixture
def task_seconds(monkeypatch):
    """Return a function that sets the CPU time which each task seems to take, on a machine with three cores."""
    monkeypatch.setattr(spreading, "SPREAD_SECONDS", 2.0)
    monkeypatch.setattr(spreading, "available_cores", lambda: 3)
    monkeypatch.setattr(spreading, "memory_limit", lambda: None)
    return lambda seconds: monkeypatch.setattr(spreading, "cpu_seconds", count(step=seconds).__next__)


def results(task, tasks=12, workers=None):
    with workers_allowed(workers):
        return [*spread([partial(task, number) for number in range(tasks)])]


def process_of(_number):
    return os.getpid()


def is_running(process):
    return os.path.exists(f"/proc/{process}")


@pytest.mark.parametrize(
    ("seconds", "tasks", "allowed", "expected"),
    [(2, 12, None, 3), (2, 12, 2, 2), (2, 12, 1, 0), (9, 3, None, 2), (9, 2, None, 0), (0.05, 40, None, 0)],
)
def test_the_expected_work_and_the_cores_decide_the_workers(task_seconds, seconds, tasks, allowed, expected):
    task_seconds(seconds)
    workers = set(results(process_of, tasks, allowed)) - {PARENT}
    assert len(workers) == expected
    assert not any(map(is_running, workers))


@pytest.mark.parametrize(("limit", "expected"), [(1000, 3), (350, 2), (250, 0), (50, 0)])
def test_the_workers_fit_into_the_memory_limit(task_seconds, monkeypatch, limit, expected):
    task_seconds(2)
    monkeypatch.setattr(spreading, "memory_limit", lambda: limit)
    monkeypatch.setattr(spreading, "_peak_bytes", lambda: 100)
    assert len(set(results(process_of)) - {PARENT}) == expected


def test_a_library_call_starts_no_worker(task_seconds):
    task_seconds(2)
    assert set(spread([os.getpid] * 12)) == {PARENT}


@pytest.mark.slow
def test_a_worker_starts_no_workers_of_its_own(task_seconds):
    task_seconds(2)
    found = results(lambda _: {os.getpid(), *spread([os.getpid] * 4)}, workers=2)
    assert all(len(processes) == 1 for processes in found[1:])


def die(number):
    if os.getpid() != PARENT and number in (2, 5):
        os.kill(os.getpid(), signal.SIGKILL)
    return number


def die_while_sending(number):
    def send_a_part(connection, reply):
        os.write(connection.fileno(), len(reply).to_bytes(4) + reply[:1])
        os.kill(os.getpid(), signal.SIGKILL)

    if os.getpid() != PARENT and number == 2:
        forking.Connection.send_bytes = send_a_part
    return number


def fail(number):
    if os.getpid() != PARENT:
        raise MemoryError
    return number


@pytest.mark.parametrize("task", [int, die, die_while_sending, fail])
@pytest.mark.parametrize("workers", [2, 3])
@pytest.mark.slow
@pytest.mark.sample(3)
def test_results_keep_their_order_whatever_happens_to_the_workers(task_seconds, task, workers):
    task_seconds(2)
    assert results(task, 30, workers) == [*range(30)]


@pytest.mark.slow
def test_a_result_that_cannot_be_pickled_is_computed_here(task_seconds):
    task_seconds(2)
    assert [result() for result in results(lambda number: lambda: number)] == [*range(12)]


def test_a_system_that_refuses_processes_leaves_the_tasks_here(task_seconds, monkeypatch):
    def refuse():
        raise BlockingIOError

    task_seconds(2)
    monkeypatch.setattr(forking.os, "fork", refuse)
    assert set(results(process_of)) == {PARENT}


@pytest.mark.slow
def test_an_error_is_raised_here_and_stops_the_workers(task_seconds, tmp_path):
    def task(number):
        (tmp_path / str(os.getpid())).touch()
        return 1 / (number - 5)

    task_seconds(2)
    with pytest.raises(ZeroDivisionError):
        results(task)
    assert [*filter(is_running, os.listdir(tmp_path))] == [str(PARENT)]


RECORDED_SERIES = """
import json, pathlib
from momlint.base.forking import results_of
from momlint.base.recording import Recording

tasks = [pathlib.Path(f"{number}.conf").read_text for number in range(12)]
recording = Recording()
with recording.active():
    texts = list(results_of(tasks, lambda task: task() + "in a worker", 3))
print(json.dumps([texts, list(recording.files), recording.is_complete]))
"""


@pytest.mark.slow
def test_the_recording_gets_the_files_that_workers_read(tmp_path):
    for number in range(12):
        (tmp_path / f"{number}.conf").touch()
    # A recording sees all threads and finalisers of its process, so it gets a process of its own.
    output = subprocess.check_output([sys.executable, "-B", "-c", RECORDED_SERIES], cwd=tmp_path)
    texts, files, is_complete = json.loads(output)
    assert texts == ["in a worker"] * 12
    assert {f"{number}.conf" for number in range(12)} <= set(files)
    assert is_complete
