"""Tests how `rules/` and `templates/` are located in a checkout and in a wheel."""

from __future__ import annotations

import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from momlint.base import resources
from momlint.base.errors import InternalError

CHECKOUT = Path(resources.__file__).parents[2]


def test_a_checkout_reads_its_own_folders() -> None:
    text = (CHECKOUT / "templates" / "smt/trap.smt2.j2").read_text(encoding="utf-8")
    assert resources.read_text("templates", "smt/trap.smt2.j2") == text
    assert {"smt/bounded.smt2.j2", "smt/cut.smt2.j2", "smt/trap.smt2.j2"} <= set(
        resources.names("templates", ".smt2.j2")
    )


def test_a_missing_file_is_an_internal_error() -> None:
    with pytest.raises(InternalError, match=r"lacks its file templates/none\.j2; please report it"):
        resources.read_text("templates", "none.j2")


def installed(folder: Path, *, packed: bool) -> Path:
    """Create an installed package layout next to an unrelated `templates` folder."""
    package = folder / "momlint"
    shutil.copytree(CHECKOUT / "momlint" / "base", package / "base")
    for name in ("__init__.py", "version.py"):
        shutil.copy(CHECKOUT / "momlint" / name, package / name)
    (folder / "templates").mkdir()
    (folder / "templates" / "page.html").write_text("not ours", encoding="utf-8")
    if packed:
        (package / "_data" / "templates" / "sub").mkdir(parents=True)
        (package / "_data" / "templates" / "sub" / "a.j2").write_text("ä", encoding="utf-8")
        (package / "_data" / "templates" / "z.j2").write_text("z", encoding="utf-8")
    return folder


def run(folder: Path, code: str) -> subprocess.CompletedProcess[str]:
    """Run Python code against the momlint package in `folder`."""
    start = f"import sys; sys.path.insert(0, {str(folder)!r}); from momlint.base import resources as r; "
    return subprocess.run(
        [sys.executable, "-I", "-X", "utf8", "-c", start + code], capture_output=True, text=True, check=False
    )


@pytest.mark.slow
def test_a_wheel_reads_its_packaged_data(tmp_path: Path) -> None:
    code = "print(list(r.names('templates', '')), r.read_text('templates', 'sub/a.j2'))"
    done = run(installed(tmp_path, packed=True), code)
    assert done.stdout == "['sub/a.j2', 'z.j2'] ä\n", done.stderr


@pytest.mark.slow
def test_a_broken_installation_is_reported(tmp_path: Path) -> None:
    done = run(installed(tmp_path, packed=False), "r.read_text('templates', 'page.html')")
    assert "this installation of momlint has no folder 'templates'" in done.stderr
