"""Test the archive that Spark workers unpack."""

from __future__ import annotations

import subprocess
import sys
import zipfile
from pathlib import Path

import pytest

from momlint.readers.products.registry import PRODUCTS
from momlint.run.workers.package import write_archive
from tests.support.paths import CHECKOUT


@pytest.mark.slow
def test_the_archive_is_a_complete_installation(tmp_path: Path) -> None:
    (tmp_path / "there").mkdir()
    with zipfile.ZipFile(write_archive(str(tmp_path))) as archive:
        archive.extractall(tmp_path / "there")
    (tmp_path / "a.mom.yaml").write_text("momlint: 1\nbrokers: {1: }\nlinks: [{between: [1, 2]}]\n")
    program = (
        "import sys; sys.path.insert(0, 'there')\n"
        "import momlint\n"
        "from momlint.analysers.catalogue import load_rules\n"
        "from momlint.base.resources import read_text\n"
        "assert 'there' in momlint.__file__, momlint.__file__\n"
        "from momlint.compat.wording import table\n"
        "assert table('0.1.0')['MOM801']\n"
        "assert read_text('templates', 'starter.yaml')\n"
        "(finding,) = momlint.check('a.mom.yaml', select=['MOM1']).findings\n"
        "print(len(load_rules()), finding.code)\n"
    )
    ran = subprocess.run(
        [sys.executable, "-P", "-c", program], cwd=tmp_path, capture_output=True, text=True, check=True
    )
    rules = len(list((CHECKOUT / "rules").rglob("*.yaml")))
    assert ran.stdout.split() == [str(rules), "MOM104"]


@pytest.mark.slow
def test_the_archive_is_reproducible(tmp_path: Path) -> None:
    for name in "ab":
        (tmp_path / name).mkdir()
    first, second = (Path(write_archive(str(tmp_path / name))).read_bytes() for name in "ab")
    assert first == second


@pytest.mark.slow
def test_the_archive_has_the_settings_of_every_product(tmp_path):
    with zipfile.ZipFile(write_archive(str(tmp_path))) as archive:
        assert {f"momlint/readers/products/support/{kind}.toml" for kind in PRODUCTS} <= set(archive.namelist())
        assert "momlint/readers/products/catalogues/kafka.json" in archive.namelist()
