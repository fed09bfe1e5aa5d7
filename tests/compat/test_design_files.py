"""The files that earlier releases wrote for designs with clusters keep their effect."""

import json
from pathlib import Path

import pytest

RELEASES = Path(__file__).parent / "releases"


@pytest.mark.parametrize(("release", "name"), [("8f24b25ef", "regions"), ("e3816358d", "fleet")])
def test_the_design_is_proved_and_its_certificate_verifies(run, monkeypatch, release, name):
    monkeypatch.chdir(RELEASES / release)
    report = json.loads(run("check", f"{name}.yaml", "--format", "json").out)
    assert report["verdict"]["status"] == "proved"
    ran = run("verify", f"{name}.cert")
    assert ran.code == 0, ran.out


@pytest.mark.parametrize(
    ("options", "codes"),
    [
        ((), {"MOM501", "MOM504", "MOM803"}),
        (("--baseline", "regions-baseline.json"), set()),
        (("--baseline", "regions-baseline-da2db9bb9.json"), set()),
    ],
)
def test_the_baseline_hides_the_same_findings(run, monkeypatch, options, codes):
    monkeypatch.chdir(RELEASES / "8f24b25ef")
    report = json.loads(run("check", "regions-faults.yaml", "--format", "json", *options).out)
    assert {finding["code"] for finding in report["findings"]} == codes


@pytest.mark.parametrize(
    ("options", "codes"),
    [
        ((), ["MOM504", "MOM803", "MOM803", "MOM820"]),  # A comment suppresses a second MOM504.
        (("--config", "settings.toml"), ["MOM504", "MOM803", "MOM803"]),
        (("--baseline", "registry-baseline.json"), []),
    ],
)
def test_the_same_findings_about_rows_are_hidden(run, monkeypatch, options, codes):
    monkeypatch.chdir(RELEASES / "e3816358d")
    report = json.loads(run("check", "registry-faults.yaml", "--format", "json", *options).out)
    assert sorted(finding["code"] for finding in report["findings"]) == codes
