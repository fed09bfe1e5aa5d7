"""The cores and the memory that the CPU affinity and the control groups allow."""

import pytest

from momlint.base import cores
from momlint.base.jobs import parse_jobs

VERSION_1 = "4:memory:/job\n2:cpu,cpuacct:/job\n1:cpuset:/\n"


def limit(monkeypatch, folder, memberships, files):
    """Give this process eight cores by affinity, and the control groups in `files`."""
    for name, text in {"memberships": memberships, **files}.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    monkeypatch.setattr(cores, "_MEMBERSHIPS", str(folder / "memberships"))
    monkeypatch.setattr(cores, "_HIERARCHIES", str(folder))
    monkeypatch.setattr("os.sched_getaffinity", lambda _: set(range(8)), raising=False)


@pytest.mark.parametrize(
    ("memberships", "files", "expected"),
    [
        ("", {}, 8),
        ("0::/\n", {"cpu.max": "max 100000\n"}, 8),
        ("0::/\n", {"cpu.max": "200000 100000\n"}, 2),
        ("0::/\n", {"cpu.max": "250000 100000\n"}, 3),
        ("0::/\n", {"cpu.max": "10000 100000\n"}, 1),
        ("0::/\n", {"cpu.max": "6400000 100000\n"}, 8),
        ("0::/\n", {"cpu.max": "100000 0\n"}, 8),
        ("0::/pod/job\n", {"pod/cpu.max": "300000 100000\n", "pod/job/cpu.max": "max 100000\n"}, 3),
        ("0::/pod/job\n", {"pod/other/cpu.max": "100000 100000\n"}, 8),
        (VERSION_1, {"cpu,cpuacct/job/cpu.cfs_quota_us": "-1\n", "cpu,cpuacct/job/cpu.cfs_period_us": "100000\n"}, 8),
        (VERSION_1, {"cpu,cpuacct/cpu.cfs_quota_us": "400000\n", "cpu,cpuacct/cpu.cfs_period_us": "100000\n"}, 4),
    ],
)
def test_the_smallest_limit_applies(monkeypatch, tmp_path, memberships, files, expected):
    limit(monkeypatch, tmp_path, memberships, files)
    assert cores.available_cores() == expected
    assert parse_jobs("--jobs", "auto") == expected


def test_a_number_of_jobs_overrides_the_limits(monkeypatch, tmp_path):
    limit(monkeypatch, tmp_path, "0::/\n", {"cpu.max": "100000 100000\n"})
    assert parse_jobs("--jobs", "4") == 4


@pytest.mark.parametrize(
    ("memberships", "files", "expected"),
    [
        ("0::/job\n", {"job/memory.max": "max\n"}, None),
        ("0::/job\n", {"memory.max": "4096\n", "job/memory.max": "8192\n"}, 4096),
        (VERSION_1, {"memory/job/memory.limit_in_bytes": "8192\n"}, 8192),
    ],
)
def test_the_smallest_memory_limit_applies(monkeypatch, tmp_path, memberships, files, expected):
    limit(monkeypatch, tmp_path, memberships, files)
    assert cores.memory_limit() == expected
