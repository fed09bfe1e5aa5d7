"""Test what the guides to topology files say about their examples without showing the output."""

from __future__ import annotations

from pathlib import Path

import pytest

import momlint
from tests.docs.walking import write_files

pytestmark = pytest.mark.slow

FILTERS = "filter-topics"
FAILURES = "survive-failures"
ZONES = "survive-the-loss-of-a-zone"
OUTAGES = "survive-a-long-outage"


@pytest.mark.parametrize("guide", ["write-a-topology", FILTERS, FAILURES, ZONES, OUTAGES])
def test_each_file_is_proved_after_its_last_repair(guide: str, tmp_path: Path) -> None:
    write_files(guide, tmp_path)
    statuses = {file.name: momlint.check(file).verdict.status.value for file in tmp_path.glob("*.yaml")}
    assert set(statuses.values()) == {"proved"}, statuses


def test_the_designs_that_share_a_file_are_proved(tmp_path: Path) -> None:
    write_files("write-a-topology", tmp_path)
    assert momlint.check(tmp_path / "envs").verdict.status.value == "proved"


@pytest.mark.parametrize(
    ("guide", "name", "old", "new", "status", "code"),
    [
        (FILTERS, "audit.yaml", "to: audit, topics: [stock, prices]", "to: audit", "failed", "MOM819"),
        (FILTERS, "news.yaml", '"news/#": {', '"news/*": {', "incomplete", "MOM806"),
        (FILTERS, "news.yaml", '["news/#"]', '["news/*"]', "failed", "MOM803"),
        (FAILURES, "shops.yaml", "{brokers: 1, among: [north, south]}", "{links: 1}", "failed", "MOM502"),
        (FAILURES, "shops.yaml", "{brokers: 1, among", "{brokers: 2, among", "failed", "MOM409"),
        (FAILURES, "standby.yaml", "topics: [sales]}", "topics: [sales], returns: false}", "failed", "MOM803"),
        (FAILURES, "routers.yaml", "product: qpid", "product: mosquitto", "failed", "MOM801"),
        (ZONES, "stretched.yaml", "replicas: 4", "replicas: 3", "failed", "MOM504"),
        (ZONES, "stretched.yaml", ", lille]", "]", "failed", "MOM504"),
        (ZONES, "stretched.yaml", ", roles: [broker]", "", "failed", "MOM102"),
        (OUTAGES, "ship.yaml", "brokers:", "failures: {tolerate: {links: 1}}\nbrokers:", "failed", "MOM502"),
        (OUTAGES, "ship.yaml", "    rate: 30/min\n", "", "incomplete", "MOM816"),
    ],
)
def test_an_edit_has_the_stated_effect(
    guide: str, name: str, old: str, new: str, status: str, code: str, tmp_path: Path
) -> None:
    write_files(guide, tmp_path)
    file = tmp_path / name
    text = file.read_text(encoding="utf-8")
    assert old in text
    file.write_text(text.replace(old, new), encoding="utf-8")
    report = momlint.check(file)
    assert report.verdict.status.value == status
    assert code in {finding.code for finding in report.findings}
