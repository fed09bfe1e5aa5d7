"""Test the command output, example topologies and links in the documentation."""

from __future__ import annotations

import os
import re
import shlex
import shutil
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest

from momlint.model.topology.sections.protocol_keys import CORE_KEYS
from tests.docs.pages import DOCUMENTS, blocks, commands, name
from tests.support.commands import Run, without_progress
from tests.support.paths import CHECKOUT
from tests.support.renderers import require_renderers
from tests.support.timing import HANG_SECONDS

_LINK = re.compile(r"\[[^\]]*\]\(([^)\s]+)\)")


@pytest.mark.parametrize("block", blocks("console", apart_from=re.compile(r'^```\w+ title="', re.MULTILINE)))
@pytest.mark.slow
def test_a_command_prints_what_is_shown(block: str, tmp_path: Path, here: Run) -> None:
    shutil.copytree(CHECKOUT / "examples", tmp_path / "examples")
    wanted = commands(block)
    if any("examples/formats/helm" in command for command, _ in wanted):
        require_renderers()
    assert wanted, "a console block begins with `$ `"
    for command, shown in wanted:
        program, *arguments = shlex.split(command)
        assert program == "momlint"
        code, out, err = here(*arguments)
        assert code in {0, 1}, err
        assert shown.rstrip() == out.rstrip()


@pytest.mark.parametrize("block", blocks("yaml", having="momlint: 1"))
@pytest.mark.slow
def test_an_example_topology_has_no_errors_or_warnings(block: str, tmp_path: Path, here: Run) -> None:
    path = tmp_path / "topology.yaml"
    path.write_text(block, encoding="utf-8")
    code, out, _ = here("check", "--fail-on", "warning", str(path))
    assert code == 0, out


@pytest.mark.parametrize("path", DOCUMENTS, ids=name)
def test_link_targets_exist(path: Path) -> None:
    for target in _LINK.findall(path.read_text(encoding="utf-8")):
        if not re.match(r"[a-z]+:", target):
            assert (path.parent / target.partition("#")[0]).exists(), target


@pytest.mark.parametrize("script", ["write_rule_pages.py", pytest.param("write_references.py", marks=pytest.mark.slow)])
@pytest.mark.slow
def test_generated_pages_are_current(script: str) -> None:
    done = subprocess.run(
        [sys.executable, f"scripts/generate/{script}", "--check"],
        cwd=CHECKOUT,
        env={**os.environ, "PYTHONPATH": str(CHECKOUT)},
        capture_output=True,
        text=True,
        check=False,
        timeout=HANG_SECONDS,
    )
    assert (done.returncode, without_progress(done.stderr)) == (0, "")


def test_every_dependency_is_documented() -> None:
    project = tomllib.loads((CHECKOUT / "pyproject.toml").read_text(encoding="utf-8"))
    wanted = [
        *project["build-system"]["requires"],
        *project["project"]["dependencies"],
        *(requirement for extra in project["project"]["optional-dependencies"].values() for requirement in extra),
        *(requirement for group in project["dependency-groups"].values() for requirement in group),
    ]
    names = {re.split(r"[\[<>=!~;\s]", requirement)[0].lower() for requirement in wanted}
    table = (CHECKOUT / "docs/contributing/dependencies.md").read_text(encoding="utf-8").lower()
    table = table.partition("## code in place of a library")[0]
    listed = {word.strip() for row in re.findall(r"^\| ([^|]+) \|", table, re.MULTILINE) for word in row.split(",")}
    assert names - listed == set()
    assert listed - names - {"package", "---"} == set()


def test_the_language_pages_show_every_core_key() -> None:
    """Look for each key in the examples and the inline code."""
    names = (
        "guides/write-a-topology",
        "guides/filter-topics",
        "guides/survive-failures",
        "guides/survive-the-loss-of-a-zone",
        "reference/topology-files",
        "reference/failures",
        "routed/colours",
        "guides/compare-with-a-design",
    )
    text = "".join((CHECKOUT / "docs" / f"{page}.md").read_text(encoding="utf-8") for page in names)
    shown = set(re.findall(r"([a-z_]+)[:`]", text))
    for keys in CORE_KEYS.values():
        assert set(keys) <= shown
