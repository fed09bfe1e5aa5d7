"""Paths on different Windows drives, with the path rules of `ntpath`."""

import ntpath
from types import SimpleNamespace

import pytest

from momlint.base import drives


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("path", "relative", "is_within", "shared"),
    [
        (r"C:\work\deploy\compose.yaml", "deploy/compose.yaml", True, r"C:\work"),
        (r"C:\work\..data", "..data", True, r"C:\work"),
        (r"C:\workshop", "../workshop", False, "C:\\"),
        (r"D:\work\compose.yaml", "D:/work/compose.yaml", False, ""),
        (r"\\server\share\work", "//server/share/work", False, ""),
    ],
)
def test_a_path_is_compared_with_a_folder(monkeypatch, path, relative, is_within, shared):
    monkeypatch.setattr(drives, "os", SimpleNamespace(path=ntpath, sep="\\", curdir=".", pardir=".."))
    assert drives.relative_path(path, r"C:\work") == relative
    assert drives.is_within(path, r"C:\work") == is_within
    assert drives.nearness(path, r"C:\work") == len(shared)
