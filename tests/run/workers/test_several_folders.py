"""Test that a project is read alike in a batch of several folders, and alone on a worker."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

import momlint
from tests.support.paths import EXAMPLE_FOLDERS


@pytest.mark.slow
@pytest.mark.parametrize("jobs", [1, 2])
def test_a_script_deploys_its_manifest_in_a_later_folder(jobs: int, tmp_path: Path) -> None:
    first, second = tmp_path / "artemis-operator", tmp_path / "deployment-commands"
    for folder in (first, second):
        shutil.copytree(EXAMPLE_FOLDERS[folder.name], folder)
    alone = momlint.check(second).findings
    assert [finding.code for finding in alone] == ["MOM801"]
    together = momlint.check([first, second], jobs=jobs).findings
    assert [finding.message for finding in together if finding.file == alone[0].file] == [alone[0].message]
