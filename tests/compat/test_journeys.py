"""Test that certificates, baselines, settings and comments keep their effect, although findings have moved or merged.

``releases/README.md`` says how the release wrote the files.
"""

from __future__ import annotations

import json
import shutil
from collections import defaultdict
from pathlib import Path

import pytest

import momlint
from momlint.findings import Report
from tests.support.commands import Run
from tests.support.first_use import EDITS, JOURNEYS, Edit
from tests.support.paths import CHECKOUT

RECORDED = Path(__file__).parent / "releases/journeys"
pytestmark = pytest.mark.slow
every_edit = pytest.mark.parametrize("name", sorted(file.stem for file in RECORDED.glob("*.txt")))


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def released_codes(name: str) -> dict[tuple[str, int], list[str]]:
    """Return the codes that the release reported at each line."""
    codes = defaultdict(list)
    for file, line, code in map(str.split, (RECORDED / f"{name}.txt").read_text("utf-8").splitlines()):
        codes[file, int(line)].append(code)
    return codes


def check(settings: str = "") -> Report:
    Path("momlint.toml").write_text(settings, "utf-8")
    return momlint.check(".", engine="graph", jobs=1)


@pytest.mark.parametrize("journey", ["shop", "platform", "fleet"])
def test_a_certificate_verifies(journey: str, run: Run) -> None:
    shutil.copytree(JOURNEYS / journey, journey)
    result = run("verify", shutil.copy(RECORDED / f"{journey}.cert", journey))
    assert result.code == 0, result.out


def test_the_certificate_of_a_false_proof_is_refused(run: Run) -> None:
    EDITS["input-topic"].write(Path("shop"))
    result = run("verify", shutil.copy(RECORDED / "input-topic.cert", "shop"))
    assert result.code == 1
    assert "`orders.created`" in result.out


@every_edit
def test_a_baseline_hides_every_finding(name: str) -> None:
    EDITS[name].write(Path())
    shutil.copy(RECORDED / f"{name}.json", "known.json")
    report = check('baseline = "known.json"')
    assert (report.findings, report.outdated) == ([], 0)
    assert report.known


@every_edit
def test_the_released_codes_select_every_finding(name: str) -> None:
    EDITS[name].write(Path())
    codes = sorted({code for at_line in released_codes(name).values() for code in at_line})
    assert check(f"ignore = {json.dumps(codes)}").findings == []
    severities = "".join(f'{code} = "note"\n' for code in codes)
    report = check(f"select = {json.dumps(codes)}\n[severity]\n{severities}")
    found = {(copy.code, copy.severity) for finding in report.findings for copy in (finding, *finding.repeats)}
    assert found == {(code, "note") for code in codes}


@every_edit
def test_comments_at_the_released_lines_hide_every_finding(name: str) -> None:
    EDITS[name].write(Path())
    for (file, line), codes in sorted(released_codes(name).items(), reverse=True):
        lines = Path(file).read_text("utf-8").splitlines(keepends=True)
        lines.insert(line - 1, f"# momlint: ignore[{','.join(codes)}]\n")
        Path(file).write_text("".join(lines), "utf-8")
    assert check().findings == []


def test_the_certificate_and_the_draft_of_bikes_still_hold(run: Run) -> None:
    # The draft names its Compose project after this folder.
    shutil.copytree(JOURNEYS / "bikes", "repo")
    result = run("verify", shutil.copy(RECORDED / "01a6c45d/bikes.cert", "repo"))
    assert result.code == 0, result.out
    shutil.copy(RECORDED / "01a6c45d/draft.yaml", "repo/topology.yaml")
    report = momlint.check("repo", engine="graph", jobs=1)
    assert (report.findings, report.verdict.status) == ([], "proved")
    assert len(report.verdict.requirements) == 6


def test_a_finding_that_moved_from_the_host_to_the_port_stays_accepted() -> None:
    edit = Edit("bikes/deploy/k8s/mailer.yaml", '"5672"', '"5673"')
    edit.write(Path())
    shutil.copy(RECORDED / "01a6c45d/wrong-port.json", "known.json")
    report = check('baseline = "known.json"')
    assert (report.findings, report.outdated) == ([], 0)
    manifest, host = Path(edit.file), "value: rabbitmq"
    manifest.write_text(manifest.read_text("utf-8").replace(host, f"{host}  # momlint: ignore[MOM803,MOM808]"), "utf-8")
    assert check().findings == []


def test_per_file_ignores_apply_to_an_embedded_configuration() -> None:
    shutil.copytree(CHECKOUT / "examples/formats/kubernetes", ".", dirs_exist_ok=True)
    assert [finding.code for finding in check('per-file-ignores = {"other.yaml" = ["MOM801"]}').findings] == ["MOM801"]
    report = check('per-file-ignores = {"edge.yaml" = ["MOM801"]}')
    assert (report.findings, report.verdict.status) == ([], "not-proved")
