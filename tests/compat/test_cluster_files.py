"""The files that 8f24b25ef wrote for a design with clusters keep their effect."""

import json
from pathlib import Path

import pytest


@pytest.fixture(autouse=True)
def _in_the_release_folder(monkeypatch):
    monkeypatch.chdir(Path(__file__).parent / "releases" / "8f24b25ef")


def test_the_design_is_proved_and_its_certificate_verifies(run):
    report = json.loads(run("check", "regions.yaml", "--format", "json").out)
    assert report["verdict"]["status"] == "proved"
    ran = run("verify", "regions.cert")
    assert ran.code == 0, ran.out


@pytest.mark.parametrize(
    ("options", "codes"),
    [((), {"MOM501", "MOM504", "MOM803"}), (("--baseline", "regions-baseline.json"), set())],
)
def test_the_baseline_hides_the_same_findings(run, options, codes):
    report = json.loads(run("check", "regions-faults.yaml", "--format", "json", *options).out)
    assert {finding["code"] for finding in report["findings"]} == codes
