"""Tests that a finding points at the wrong line, appears once, and can be fixed."""

import shutil
from pathlib import Path

import pytest

from tests.support.paths import TESTS
from tests.support.repositories import check, run, verdict, write

pytestmark = pytest.mark.usefixtures("repository")

MAILER = Path("deploy/k8s/mailer.yaml")


def edit_bikes(file, old, new):
    shutil.copytree(TESTS / "journeys/bikes", ".", dirs_exist_ok=True)
    text = file.read_text()
    file.write_text(text.replace(old, new))
    return text


def test_a_wrong_port_is_reported_at_its_own_line_under_one_code():
    edit_bikes(MAILER, '"5672"', '"5673"')
    report = check()
    (finding,) = report.findings
    lines = MAILER.read_text().splitlines()
    assert "5673" in lines[finding.span.start.line - 1]
    assert "rabbitmq" in lines[finding.stable_location[1].start.line - 1]  # Baselines know it by the host's line.
    assert f"{MAILER}:{finding.span.start.line} (MOM808)" in verdict(report)
    assert "Assumed" not in run("check")[1]


def test_a_wrong_binding_of_two_environments_is_one_error():
    edit_bikes(Path("deploy/rabbitmq/definitions.json"), "ride.finished", "ride.ended")
    (finding,) = check().findings
    assert "2 deployments (`compose.yaml` and `deploy`)" in finding.help
    run("view", "-o", "page.html")
    assert Path("page.html").read_text().count('"keys":["ride.ended"],"kind":"","fault":"fault"') == 2


@pytest.mark.slow
def test_fix_corrects_a_misspelt_queue():
    original = edit_bikes(MAILER, "mailer.receipts", "mailer.reciepts")
    assert run("fix")[0] == 0
    assert MAILER.read_text() == original


@pytest.mark.parametrize(
    ("written", "result"), [("rgia", "riga"), ("site3", "site3"), ("rome", "rome"), ("bern", "bern")]
)
def test_fix_corrects_a_broker_only_if_one_name_fits(written, result):
    text = "momlint: 1\nbrokers: [riga, site1, berne, berno]\nlinks: [[site1, %s], [site1, berne], [berne, berno]]\n"
    write({"topology.yaml": text % written})
    run("fix", "topology.yaml")
    assert Path("topology.yaml").read_text() == text % result
