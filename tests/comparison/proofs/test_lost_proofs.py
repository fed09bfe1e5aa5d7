"""Tests that a change fails if it loses a proof of its base, and what accepts the loss."""

import json
from pathlib import Path

import pytest

from tests.comparison.estates import (
    MIRRORS,
    PUMPS,
    SECOND_PATH,
    VINEYARDS,
    add_second_path,
    append,
    blocks,
    change,
    compared,
    errors,
    start_from,
    text_of,
)
from tests.deployments.changes.effects.histories import edit
from tests.support.repositories import check

pytestmark = pytest.mark.slow

WITH_BASE = ("check", ".", "--base", "HEAD", "--no-render")
UNREAD_SERVICE = "  billing:\n    image: example/billing\n    environment: {MQTT_URL: '${MQTT_URL}'}\n"
UNREAD_BROKER = (
    "  lab:\n    image: eclipse-mosquitto:2\n    volumes: ['${LAB_CONF}:/mosquitto/config/mosquitto.conf']\n"
)
CHART = {
    "charts/bus/Chart.yaml": "apiVersion: v2\nname: bus\nversion: 1.0.0\n",
    "charts/bus/templates/bus.yaml": "apiVersion: v1\nkind: Pod\nmetadata: {name: {{ .Release.Name }}}\n"
    "spec:\n  containers:\n    - name: bus\n      image: nats:{{ .Values.tag }}\n",
}


@pytest.fixture(autouse=True)
def working_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def lost_in(report):
    return [finding.file for finding in report.findings if finding.lost_proof]


def test_a_new_duplicate_names_the_lost_proof(run):
    start_from(MIRRORS)
    add_second_path()
    assert run("check", ".").code == 1
    ran = run(*WITH_BASE, "--format", "json")
    (finding,) = (finding for finding in json.loads(ran.out)["findings"] if finding["severity"] == "error")
    assert (ran.code, finding["code"], finding["loses_proof"]) == (1, "MOM804", True)
    assert "= no longer proved: the requirement `orders`" in text_of(compared())


def test_a_new_gap_fails_and_names_its_step():
    start_from(VINEYARDS)
    change("group_vars/vineyards.yml", "uplink_host: cellar\n", "")
    report = compared()
    assert errors(report) == ["MOM816"]
    assert "`--var uplink_host=VALUE`" in text_of(report)
    assert "no longer proved: the requirement `soil/#`" in text_of(report)


@pytest.mark.parametrize(
    "settings",
    [
        'ignore = ["MOM804"]',
        'severity = {MOM804 = "warning"}',
        'per-file-ignores = {"topology.yaml" = ["MOM804"]}',
        'fail-on = "never"',
    ],
)
def test_a_setting_accepts_the_loss(run, settings):
    start_from(MIRRORS)
    add_second_path()
    Path("momlint.toml").write_text(settings)
    assert run(*WITH_BASE).code == 0


@pytest.mark.parametrize("settings", ['ignore = ["MOM858"]', 'severity = {proof-lost = "warning"}'])
def test_a_setting_turns_the_comparison_off(run, settings):
    start_from(VINEYARDS)
    change("group_vars/vineyards.yml", "uplink_host: cellar\n", "")
    Path("momlint.toml").write_text(settings)
    assert run(*WITH_BASE).code == run("check", ".", "--no-render").code == 3


def test_a_comment_or_a_baseline_accepts_the_loss(run):
    start_from(MIRRORS)
    add_second_path()
    assert run("baseline", "write", ".", "--output", "known.json").code == 0
    assert run(*WITH_BASE, "--baseline", "known.json").code == 0
    change("topology.yaml", SECOND_PATH, SECOND_PATH.replace("\n", "  # momlint: ignore[MOM804]\n"))
    assert (run(*WITH_BASE).code, blocks(compared())) == (0, [])


def test_a_strict_run_keeps_exit_code_3(run):
    start_from(VINEYARDS)
    change("group_vars/vineyards.yml", "uplink_host: cellar\n", "")
    assert [run(*WITH_BASE, *more).code for more in ((), ("--strict",))] == [1, 3]


def test_a_fault_of_the_base_is_no_lost_proof():
    start_from({"topology.yaml": MIRRORS["topology.yaml"].replace("topics:\n", f"{SECOND_PATH}topics:\n")})
    append("topology.yaml", "  stock: {publishers: [shop], subscribers: [depot]}\n")
    report = compared()
    assert (errors(report), lost_in(report)) == (["MOM804"], [])


def test_each_topology_is_compared_with_its_own_base():
    doubtful = MIRRORS["topology.yaml"].replace("topics:\n", f"{SECOND_PATH}topics:\n")
    start_from(MIRRORS | {"old.mom.yaml": doubtful})
    add_second_path()
    append("old.mom.yaml", "# Reviewed.\n")
    assert lost_in(compared()) == ["topology.yaml"]


def test_a_renamed_topology_file_keeps_its_base():
    start_from(MIRRORS)
    add_second_path()
    Path("topology.yaml").rename("mirrors.mom.yaml")
    assert blocks(compared()) == ["mirrors.mom.yaml:8"]
    assert errors(compared()) == ["MOM804"]


def test_a_new_requirement_must_not_withhold_the_proof():
    start_from(MIRRORS)
    append("topology.yaml", "  stock: {publishers: [shop], subscribers: []}\n")
    assert (errors(compared()), blocks(compared())) == (["MOM205"], ["topology.yaml:11"])


def test_the_base_is_read_with_its_own_variables():
    files = VINEYARDS | {"group_vars/vineyards.yml": "uplink_topic: soil/#\nkeepalive: 30\n"}
    start_from(files | {"momlint.toml": 'vars = {uplink_host = "cellar"}\n'})
    assert compared().verdict.status == "proved"
    edit({"momlint.toml": ""})
    assert errors(compared()) == ["MOM816"]
    edit({"momlint.toml": None})
    assert errors(compared()) == ["MOM816"]


@pytest.mark.parametrize(
    ("old", "obstacle"),
    [({"topology.yaml": "momlint: 1\nbrokers: [\n"}, "it cannot be read"), ({"momlint.toml": "["}, "its settings")],
)
def test_an_unreadable_base_loses_no_proof_and_is_named(old, obstacle):
    start_from(MIRRORS | old)
    edit(MIRRORS | {"momlint.toml": ""})
    add_second_path()
    report = compared()
    assert lost_in(report) == []
    assert f"is not compared with the base, because {obstacle}" in text_of(report)


def test_adopting_momlint_loses_no_proof():
    unproved = VINEYARDS | {"group_vars/vineyards.yml": "uplink_topic: soil/#\nkeepalive: 30\n"}
    start_from({file: text for file, text in unproved.items() if file != "topology.yaml"})
    edit(unproved)
    report = compared()
    assert (errors(report), report.verdict.status) == ([], "incomplete")


def test_a_deployment_without_a_topology_file_keeps_its_exit_code():
    start_from({file: text for file, text in VINEYARDS.items() if file != "topology.yaml"})
    change("group_vars/vineyards.yml", "uplink_host: cellar\n", "")
    assert errors(compared()) == []


def test_deleting_a_requirement_passes():
    start_from(PUMPS)
    change("topology.yaml", '  "flow/west/#": {publishers: [west], subscribers: [works]}\n', "")
    change("west.conf", "topic flow/west/# out 1", "topic status/west out 1")
    report = compared()
    assert (errors(report), report.verdict.status) == ([], "proved")


@pytest.mark.parametrize("addition", [UNREAD_SERVICE, UNREAD_BROKER, CHART], ids=["service", "broker", "chart"])
def test_an_unread_addition_is_no_error(addition):
    start_from(PUMPS)
    if isinstance(addition, str):
        append("compose.yaml", addition)
    else:
        edit(addition)
    assert errors(compared()) == []


def test_a_line_that_makes_a_proved_broker_unread_fails():
    start_from(PUMPS)
    append("east.conf", "${EXTRA_SETTING}\n")
    assert check().verdict.status == "incomplete"
    assert (errors(compared()), blocks(compared())) == (["MOM816"], ["east.conf:6"])


def test_a_deployment_without_a_readable_broker_keeps_its_requirements():
    start_from(VINEYARDS)
    edit({"templates/mosquitto.conf.j2": None})
    assert [(entry.topic, entry.state) for entry in check().verdict.requirements] == [("soil/#", "depends-on-gap")]
    assert errors(compared()) == ["MOM816"]


def test_the_hook_checks_a_deployment_that_no_longer_reads_the_edited_file(run):
    start_from({file: text for file, text in PUMPS.items() if file != "compose.yaml"})
    assert check().verdict.status == "proved"
    edit({"west.conf": "# To be written.\n"})
    assert run("check", "--changed", "--base", "HEAD", "west.conf").code == 1


@pytest.mark.parametrize(
    ("links", "requirement", "code"),
    [
        (("topics: [bills]", "topics: [bills]"), "{publishers: [shop, depot], subscribers: [office]}", "MOM803"),
        (("topics: [orders]", "topics: [bills]"), "{publishers: [shop], never: [office]}", "MOM819"),
    ],
    ids=["a copy", "another filter"],
)
def test_a_repeated_link_hides_no_failed_requirement(run, links, requirement, code):
    entries = "".join(f"  - {{from: shop, to: office, kind: identity, {filters}}}\n" for filters in links)
    head = "momlint: 1\nrouting: {product: kafka}\nbrokers: [shop, depot, office]\nlinks:\n"
    edit({"topology.yaml": f"{head}{entries}topics:\n  bills: {requirement}\n"})
    assert (run("check", ".").code, errors(check(ignore=["MOM804"]))) == (1, [code])


def test_no_report_finds_no_problems_beside_a_requirement_that_does_not_hold():
    edit(VINEYARDS | {"group_vars/vineyards.yml": "uplink_topic: soil/#\nkeepalive: 30\n"})
    assert "Incomplete: 1 place could not be evaluated." in text_of(check())
