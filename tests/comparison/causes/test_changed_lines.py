"""Tests that a mistake among harmless edits gives one block at its line.

Each case starts from a proved input, so the line is known without momlint.
"""

import shutil
from pathlib import Path

import pytest

from momlint.checking.advice.trials import Trials
from momlint.comparison.causes import check as searching
from momlint.report import FORMATS, render
from tests.comparison.estates import (
    MIRRORS,
    PUMPS,
    VINEYARDS,
    append,
    blocks,
    change,
    compared,
    start_from,
    text_of,
)
from tests.deployments.changes.effects.histories import edit
from tests.support.repositories import check

pytestmark = pytest.mark.slow

VARIABLES = "group_vars/vineyards.yml"


@pytest.fixture(autouse=True)
def working_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def identities(report):
    return [(finding.code, finding.file, finding.span) for finding in report.findings if finding.severity == "error"]


def test_a_variable_beside_a_harmless_edit():
    start_from(VINEYARDS)
    change(VARIABLES, "uplink_topic: soil/#\nkeepalive: 30", "uplink_topic: soil/+\nkeepalive: 60")
    change("site.yml", "- hosts", "# All brokers.\n- hosts")
    report = compared()
    assert blocks(report) == [f"{VARIABLES}:2"]
    assert "every requirement then holds" in text_of(report)
    assert identities(report) == identities(check())


def test_a_typo_in_an_inventory():
    start_from(VINEYARDS)
    change("hosts.ini", "[vineyards]", "[vinyards]")
    assert blocks(compared()) == ["hosts.ini:4"]


def test_two_mistakes_give_two_blocks():
    start_from(PUMPS)
    change("east.conf", "out 1", "in 1")
    change("west.conf", "flow/west/#", "flow/west")
    append("works.conf", "max_queued_messages 500\n")
    report = compared()
    assert sorted(blocks(report)) == ["east.conf:5", "west.conf:5"]


def test_a_mistake_beside_a_loop():
    start_from(MIRRORS)
    change("topology.yaml", "from: shop, to: depot", "from: depot, to: shop")
    change("topology.yaml", "topics:\n", "  - {from: archive, to: office, kind: identity}\ntopics:\n")
    assert sorted(blocks(compared())) == ["topology.yaml:5", "topology.yaml:8"]


def test_a_rename_that_misses_a_line():
    start_from(PUMPS)
    change("compose.yaml", "  works:", "  plant:")
    change("topology.yaml", "works", "plant")
    change("east.conf", "works:", "plant:")
    report = compared()
    assert blocks(report) == ["west.conf:4"]
    assert "change `works` to `plant`" in text_of(report)


def test_a_renamed_variable_with_one_use():
    start_from(VINEYARDS)
    change(VARIABLES, "uplink_topic", "uplink_pattern")
    report = compared()
    assert blocks(report) == ["templates/mosquitto.conf.j2:7"]
    assert "change `uplink_topic` to `uplink_pattern`" in text_of(report)


def test_a_new_port_on_one_side_names_the_other_lines():
    start_from(PUMPS)
    change("works.conf", "1883", "1884")
    assert blocks(compared()) == ["works.conf:1"]
    assert "change `1884` back to `1883`" in text_of(compared())


def test_a_mistake_on_a_line_that_a_rename_edits_too():
    start_from(MIRRORS)
    change("topology.yaml", "office", "bureau")
    change(
        "topology.yaml",
        "{from: shop, to: bureau, kind: identity}",
        "{from: shop, to: bureau, kind: identity, topics: [x]}",
    )
    report = compared()
    assert blocks(report) == ["topology.yaml:6"]
    assert "`office`" not in text_of(report).partition("= help")[2].partition("\n")[0]


def test_an_old_finding_is_not_blamed_on_a_rename():
    start_from({"topology.yaml": MIRRORS["topology.yaml"].replace("from: shop, to: depot", "from: depot, to: shop")})
    change("topology.yaml", "depot", "store")
    assert "the change causes" not in text_of(compared())


def test_a_mistake_in_a_renamed_file():
    start_from(PUMPS)
    Path("west.conf").rename("pump-west.conf")
    change("compose.yaml", "./west.conf", "./pump-west.conf")
    change("pump-west.conf", "topic flow/west/# out 1", "topic status/west out 1")
    assert blocks(compared()) == ["pump-west.conf:5"]


def test_a_new_file():
    start_from(VINEYARDS)
    edit({"host_vars/slope2.yml": "keepalive: 10\nuplink_topic: frost/#\n"})
    assert blocks(compared()) == ["host_vars/slope2.yml:2"]


def test_a_change_that_promises_more_is_not_to_be_undone():
    start_from(VINEYARDS)
    change("hosts.ini", "cellar\n", "cellar\nslope3\n")
    text = text_of(compared())
    assert "::: hosts.ini:3:1" in text
    assert "the change adds this" in text
    assert "remove what" not in text


def test_two_changes_that_each_break_a_route_are_only_related_places():
    start_from(VINEYARDS)
    change(VARIABLES, "soil/#", "frost/#")
    change("templates/mosquitto.conf.j2", "out 1", "in 1")
    report = compared()
    (cause,) = {finding.root_cause for finding in report.findings if finding.severity == "error"}
    assert (cause.line, cause.help) == (None, "")
    assert {place.file for place in cause.suspects} == {VARIABLES, "templates/mosquitto.conf.j2"}


def test_a_spent_budget_keeps_the_findings_own_block(monkeypatch):
    monkeypatch.setattr(searching, "_MAX_TRIALS", 0)
    monkeypatch.setattr(searching, "_MIN_TRIALS", 0)
    start_from(VINEYARDS)
    change("hosts.ini", "[vineyards]", "[vinyards]")
    assert blocks(compared()) == blocks(check())


@pytest.mark.parametrize(("characters", "most"), [(10**9, searching._MAX_TRIALS), (0, searching._MIN_TRIALS)])
def test_the_trials_are_limited(monkeypatch, characters, most):
    monkeypatch.setattr(searching, "_MAX_CHARACTERS", characters)
    readings = []
    read = Trials.open
    monkeypatch.setattr(Trials, "open", lambda *arguments: readings.append(arguments) or read(*arguments))
    settings = "".join(f"setting_{number}: 1\n" for number in range(100))
    start_from(VINEYARDS | {VARIABLES: VINEYARDS[VARIABLES] + settings, "momlint.toml": ""})
    change(VARIABLES, ": 1\n", ": 2\n")
    edit({"templates/mosquitto.conf.j2": None})
    assert compared().verdict.status == "failed"
    assert 0 < len(readings) <= most + 1


@pytest.mark.parametrize(
    ("old", "new"),
    [("uplink_word: marker-old", "uplink_wrod: marker-old"), ("uplink_word: marker-old", "uplink_word: marker-new")],
    ids=["its name", "its value"],
)
def test_no_version_of_a_password_is_shown(old, new):
    template = VINEYARDS["templates/mosquitto.conf.j2"].replace(
        "keepalive_interval {{ keepalive }}", "remote_username vine\nremote_password {{ uplink_word }}"
    )
    start_from(VINEYARDS | {VARIABLES: VINEYARDS[VARIABLES] + f"{old}\n", "templates/mosquitto.conf.j2": template})
    change(VARIABLES, f"keepalive: 30\n{old}", f"keepalive: 30\n{new}")
    change(VARIABLES, "soil/#", "soil/+")
    report = compared()
    assert report.verdict.status == "failed"
    assert [form for form in FORMATS if "marker" in render(form, report).text] == []


CHART = {
    "chart/Chart.yaml": "apiVersion: v2\nname: pumps\nversion: 1.0.0\n",
    "chart/values.yaml": "tag: '2'\ndirection: out\npumps: [works, east]\n",
    "chart/templates/pumps.yaml": """\
{{- range .Values.pumps }}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: {{ . }} }
data:
  mosquitto.conf: |
    listener 1883
    allow_anonymous true
    {{- if ne . "works" }}
    connection {{ . }}
    address works:1883
    topic flow/# {{ $.Values.direction }} 1
    {{- end }}
---
apiVersion: v1
kind: Service
metadata: {name: {{ . }} }
spec: {selector: {app: {{ . }} }, ports: [{port: 1883}]}
---
apiVersion: v1
kind: Pod
metadata: {name: {{ . }}, labels: {app: {{ . }} } }
spec:
  containers:
    - name: broker
      image: eclipse-mosquitto:{{ $.Values.tag }}
      volumeMounts: [{name: config, mountPath: /mosquitto/config}]
  volumes: [{name: config, configMap: {name: {{ . }} } }]
{{- end }}
""",
    "topology.yaml": 'momlint: 1\ndeployment: chart\ntopics:\n  "flow/#": {publishers: [east], subscribers: [works]}\n',
}


@pytest.mark.skipif(shutil.which("helm") is None, reason="needs helm")
def test_a_value_of_a_chart():
    start_from(CHART)
    assert compared(render=True).verdict.status == "proved"
    change("chart/values.yaml", "tag: '2'\ndirection: out", "tag: '2.0'\ndirection: in")
    assert blocks(compared(render=True)) == ["chart/values.yaml:2"]
