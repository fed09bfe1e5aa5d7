"""Tests that a write removes the temporary files of killed runs, and no other file."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from momlint.base.writing import Rewrite, rewrite_files, write_file
from tests.support.paths import CHECKOUT
from tests.support.timing import HANG_SECONDS

resource = pytest.importorskip("resource")
pytestmark = pytest.mark.usefixtures("empty_folder")

#: Writes a file, and waits for the end of its input before the rename.
WRITER = """
import sys
from momlint.base.writing import atomic_replacement
with atomic_replacement(sys.argv[1]) as stream:
    with stream:
        stream.write(b"from the writer")
    print(stream.name, flush=True)
    sys.stdin.read()
"""


def start_writer(file):
    """Return a process that is about to replace `file`, and the name of its temporary file."""
    environment = {**os.environ, "PYTHONPATH": str(CHECKOUT)}
    command = [sys.executable, "-c", WRITER, file]
    process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=environment)
    return process, process.stdout.readline().strip()


def killed_writer(file):
    process, temporary = start_writer(file)
    process.kill()
    process.communicate(timeout=HANG_SECONDS)
    return process, temporary


@pytest.mark.slow
def test_a_write_removes_the_leftover_of_its_file_and_spares_a_live_run():
    live, in_use = start_writer("report")
    (_, leftover), (_, of_other_file) = killed_writer("report"), killed_writer("report.json")
    assert set(os.listdir()) == {in_use, leftover, of_other_file}
    write_file("report", b"new")
    assert set(os.listdir()) == {"report", in_use, of_other_file}
    live.communicate(timeout=HANG_SECONDS)
    assert (live.returncode, Path("report").read_text()) == (0, "from the writer")


@pytest.mark.slow
def test_a_leftover_of_0_12_goes_once_its_process_has_ended():
    ended, _ = killed_writer("report")
    in_use = f"report.{os.getppid()}-0.part"
    for name in (f"report.{ended.pid}-0.part", in_use):
        Path(name).write_text("half")
    write_file("report", b"new")
    assert set(os.listdir()) == {"report", in_use}


def test_files_with_similar_names_stay():
    names = {"a+b.part", "a+b.2024-11.part", "a+b.momlint-notes.part", "aab.momlint-0123abcd.part", "kept"}
    for name in names:
        Path(name).write_text("mine")
    Path("a+b.momlint-00000000.part").symlink_to("kept")
    Path("a+b.momlint-11111111.part").mkdir()
    before = set(os.listdir())
    write_file("a+b", b"new")
    assert set(os.listdir()) == {"a+b", *before}


def test_more_files_are_rewritten_than_a_process_may_open_by_default():
    limits = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (256, limits[1]))
    try:
        rewrite_files([Rewrite(f"site{number}", None, b"new") for number in range(300)])
    finally:
        resource.setrlimit(resource.RLIMIT_NOFILE, limits)
    assert len(os.listdir()) == 300
