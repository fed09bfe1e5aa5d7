"""Tests that the wheel is complete and works in a clean environment outside the checkout."""

from __future__ import annotations

import json
import os
import shutil
import sys
import zipfile
from pathlib import Path

import pytest

from tests.installation.installing import done, run
from tests.support.commands import without_progress
from tests.support.first_use import EDITS, tolerate_zones
from tests.support.paths import CHECKOUT
from tests.support.verdicts import verdict_in

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def momlint(wheel: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Install the wheel without extras and return the path of the executable."""
    environment = tmp_path_factory.mktemp("venv")
    done(sys.executable, "-m", "venv", environment, cwd=environment)
    programs = environment / ("Scripts" if os.name == "nt" else "bin")
    done(programs / "python", "-m", "pip", "install", "--quiet", wheel, cwd=environment)
    return programs / "momlint"


def test_the_wheel_holds_all_data_files(wheel: Path) -> None:
    packed = set(zipfile.ZipFile(wheel).namelist())
    for folder, pattern in (("rules", "**/*.yaml"), ("templates", "**/*.*"), ("examples/designs", "*.yaml")):
        files = sorted((CHECKOUT / folder).glob(pattern))
        assert files
        for file in files:
            assert f"momlint/_data/{folder}/{file.relative_to(CHECKOUT / folder).as_posix()}" in packed
    patterns = (f"momlint/**/*.{suffix}" for suffix in ("py", "toml", "json", "yaml", "j2", "css", "js"))
    sources = {file.relative_to(CHECKOUT).as_posix() for pattern in patterns for file in CHECKOUT.glob(pattern)}
    assert "momlint/readers/formats/support/terraform.toml" in sources
    assert sources <= packed
    assert "momlint/py.typed" in packed
    assert not [name for name in packed if name.startswith(("tests/", "bench/", "rules/", "templates/"))]


@pytest.mark.release
def test_parquet_is_an_extra(momlint: Path, tmp_path: Path) -> None:
    """The base installation omits the large pyarrow package and explains how to add it."""
    installed = done(momlint.with_name("python"), "-m", "pip", "list", "--format", "freeze", cwd=tmp_path)
    names = {line.partition("==")[0].lower() for line in installed.splitlines()}
    assert {"numpy", "z3-solver"} <= names
    assert not names & {"pyarrow", "pyspark", "pandas"}
    done(momlint, "init", cwd=tmp_path)
    ran = run(momlint, "plan", "topology.yaml", "--output", "tables.parquet", cwd=tmp_path)
    assert ran.returncode == 2
    assert 'pip install "pyarrow>=15"' in ran.stderr
    metadata = "from importlib.metadata import metadata; print(*metadata('momlint').get_all('Provides-Extra'))"
    assert set(done(momlint.with_name("python"), "-c", metadata, cwd=tmp_path).split()) == {
        "docs",
        "lsp",
        "parquet",
        "simulation",
        "spark",
        "studio",
    }


def test_the_installed_program(momlint: Path, tmp_path: Path) -> None:
    where = done(momlint.with_name("python"), "-c", "import momlint; print(momlint.__file__)", cwd=tmp_path)
    assert not Path(where.strip()).is_relative_to(CHECKOUT)
    rules = done(momlint, "rules", cwd=tmp_path)
    codes = [line.split()[0] for line in rules.splitlines() if not line.startswith(" ")]
    assert codes == sorted(path.name.partition("-")[0] for path in (CHECKOUT / "rules").glob("*/*.yaml"))
    assert done(momlint, "explain", "MOM302", cwd=tmp_path).startswith("MOM302 forwarding-loop\n")
    assert done(momlint, "--version", cwd=tmp_path).startswith("momlint ")

    done(momlint, "init", cwd=tmp_path)
    # The solver's templates come from the wheel as well.
    verdict = verdict_in(done(momlint, "check", cwd=tmp_path))
    assert verdict.startswith("Proved: ")
    assert "z3 confirmed the result." in verdict
    assert "(check-sat)" in done(momlint, "render", "--to", "smt2", "topology.yaml", cwd=tmp_path)

    bad = (CHECKOUT / "examples" / "topologies" / "six-brokers" / "misrouted.yaml").read_text(encoding="utf-8")
    (tmp_path / "misrouted.yaml").write_text(bad, encoding="utf-8")
    for engine in ("auto", "graph", "smt"):
        ran = run(momlint, "check", "--engine", engine, "misrouted.yaml", cwd=tmp_path)
        assert (ran.returncode, without_progress(ran.stderr)) == (1, "")
        assert "error[MOM303] black-hole" in ran.stdout


#: For each repository in tests/journeys: a file, a text in one of its lines, and a change that stops a delivery.
JOURNEYS = {
    "ansible-fleet": ("inventories/production/group_vars/sites.yml", '"telemetry/#"', '"telemtry/#"'),
    "aws-orders": ("infra/main.tf", 'shipping  = ["order.created", ', "shipping  = ["),
    "rabbitmq-regions": ("base/federation.yaml", "^events$", "^event$"),
}


@pytest.mark.parametrize("journey", JOURNEYS)
@pytest.mark.release
def test_a_draft_protects_a_repository(journey: str, momlint: Path, tmp_path: Path) -> None:
    repository = shutil.copytree(CHECKOUT / "tests" / "journeys" / journey, tmp_path / journey)
    draft = done(momlint, "init", "--requirements", ".", cwd=repository)
    (repository / "topology.yaml").write_text(draft, encoding="utf-8")
    verdict = json.loads(done(momlint, "check", "--strict", "--format", "json", cwd=repository))["verdict"]
    assert verdict["status"] == "proved"
    assert {requirement["state"] for requirement in verdict["requirements"]} == {"holds"}

    file, working, broken = JOURNEYS[journey]
    before, found, after = (repository / file).read_text(encoding="utf-8").partition(working)
    assert found
    (repository / file).write_text(before + broken + after, encoding="utf-8")
    ran = run(momlint, "check", "--format", "concise", cwd=repository)
    assert ran.returncode == 1
    errors = [line.split(":")[:2] for line in ran.stdout.splitlines() if " MOM803 error " in line]
    assert {(name, int(line)) for name, line in errors} == {(file, before.count("\n") + 1)}


def committed(journey: str, folder: Path) -> Path:
    """Copy a repository of tests/journeys, and commit it on ``main``."""
    repository = shutil.copytree(CHECKOUT / "tests" / "journeys" / journey, folder / journey)
    done("git", "init", "--initial-branch", "main", cwd=repository)
    done("git", "add", ".", cwd=repository)
    done("git", "-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "-m", "Start", cwd=repository)
    return repository


def edit(file: Path, before: str, after: str) -> None:
    text = file.read_text(encoding="utf-8")
    assert before in text
    file.write_text(text.replace(before, after), encoding="utf-8")


def failed(momlint: Path, arguments: str, repository: Path) -> str:
    """Run a command of momlint, assert that it exits with 1 and return its output."""
    ran = run(momlint, *arguments.split(), cwd=repository)
    assert ran.returncode == 1, f"{arguments}\n{ran.stdout}\n{ran.stderr}"
    return ran.stdout


def strict_status(momlint: Path, repository: Path) -> object:
    return json.loads(done(momlint, "check", "--strict", "--format", "json", cwd=repository))["verdict"]["status"]


@pytest.mark.release
def test_a_misspelt_topic_breaks_the_shop(momlint: Path, tmp_path: Path) -> None:
    repository = committed("shop", tmp_path)
    assert strict_status(momlint, repository) == "proved"
    edit(repository / "compose.yaml", "INPUT_TOPIC: orders.created", "INPUT_TOPIC: order.created")
    for command in ("check --format concise", "why --from orders --to payments --topic orders.created"):
        assert "did you mean `orders.created`?" in failed(momlint, command, repository)
    breaking = failed(momlint, "diff --base main", repository).partition("Non-breaking")[0]
    assert "`payments` loses the topic `orders.created`" in breaking
    assert "`momlint check` now fails for `orders.created`" in breaking


@pytest.mark.release
def test_two_copies_do_not_survive_a_zone_of_the_platform(momlint: Path, tmp_path: Path) -> None:
    repository = committed("platform", tmp_path)
    assert strict_status(momlint, repository) == "proved"
    edit(repository / "base" / "kafka" / "topics.yaml", "replicas: 3", "replicas: 2")
    assert "`zone-a`" in failed(momlint, "check --format concise", repository)
    changes = failed(momlint, "diff --base main", repository)
    assert changes.startswith("Breaking effects on the running system:\n  the Topic Operator refuses this edit")
    assert "\nBreaking changes in `prod`:" in changes
    assert "Non-breaking" not in changes
    route = "--from booking-api --to invoicer --topic bookings --deployment prod"
    for command in ("trace --fail", "why --scenario"):
        assert "does not arrive at invoicer" in failed(momlint, f"{command} zone-a {route}", repository)


def test_an_edit_gives_one_annotation(momlint: Path, tmp_path: Path) -> None:
    """``--base`` also loads the table of effects. tests/journeys/test_first_use.py has the other edits."""
    mistake = EDITS["acl"]
    repository = committed(mistake.journey, tmp_path)
    if mistake.has_zones:
        tolerate_zones(repository)
    assert strict_status(momlint, repository) == "proved"
    line = mistake.write(repository)
    output = failed(momlint, "check --base main --format github", repository)
    (annotation,) = (text for text in output.splitlines() if text.startswith(("::error", "::warning")))
    assert annotation.startswith(f"::error file={mistake.file},line={line},")
