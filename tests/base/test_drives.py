"""Paths on different Windows drives, with the path rules of `ntpath`."""

import ntpath
from types import SimpleNamespace

import pytest

from momlint.base import drives, snapshots


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("path", "relative", "is_within", "shared"),
    [
        (r"C:\mill\deploy\compose.yaml", "deploy/compose.yaml", True, r"C:\mill"),
        (r"C:\mill\..data", "..data", True, r"C:\mill"),
        (r"C:\millshop", "../millshop", False, "C:\\"),
        (r"D:\mill\compose.yaml", "D:/mill/compose.yaml", False, ""),
        (r"\\server\share\mill", "//server/share/mill", False, ""),
    ],
)
def test_a_path_is_compared_with_a_folder(monkeypatch, path, relative, is_within, shared):
    for module in (drives, snapshots):
        monkeypatch.setattr(module, "os", SimpleNamespace(path=ntpath, sep="\\", curdir=".", pardir=".."))
    assert drives.relative_path(path, r"C:\mill") == relative
    assert drives.is_within(path, r"C:\mill") == is_within
    assert drives.nearness(path, r"C:\mill") == len(shared)
