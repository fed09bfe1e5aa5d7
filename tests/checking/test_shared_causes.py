"""Tests that a fault which one line repeats for many hosts gives one finding, at its cause."""

from __future__ import annotations

import json
from collections.abc import Mapping
from pathlib import Path

import pytest

import momlint
from momlint.findings import Finding
from tests.support.commands import Run

TEMPLATE = "roles/mqtt/templates/mosquitto.conf.j2"
SITES = "group_vars/sites.yml"
TOPOLOGY = """\
momlint: 1
deployment: .
topics:
  "t/#": {publishers: ["site*"], subscribers: ["hub*"], durable: true}
"""
FLEET = {
    "hosts.ini": "[hubs]\nhub.example.net\n[sites]\nsite[1:3].example.net\n",
    "site.yml": "- hosts: all\n  roles: [mqtt]\n",
    "roles/mqtt/tasks/main.yml": "- template: {src: mosquitto.conf.j2, dest: /etc/mosquitto/mosquitto.conf}\n",
    TEMPLATE: """\
listener 1883
allow_anonymous true
{% if 'sites' in group_names %}
connection {{ inventory_hostname_short }}
address hub.example.net:{{ port }}
cleansession {{ 'true' if clean else 'false' }}
{% for topic in topics %}
topic {{ topic.pattern }} out {{ topic.qos | default(1) }} "" ""
{% endfor %}
{% endif %}
""",
    SITES: 'port: 1883\nclean: false\nlevel: 1\ntopics:\n  - {pattern: "t/#", qos: 1}\n',
    "topology.yaml": TOPOLOGY,
}
COMPOSE = """\
x-site: &site
  image: eclipse-mosquitto:2
  configs: [{source: site, target: /mosquitto/config/mosquitto.conf}]
services:
  hub: {image: "eclipse-mosquitto:2", command: mosquitto -c /mosquitto-no-auth.conf}
  site1: *site
  site2: *site
configs:
  site:
    content: |
      listener 1883
      connection ${NAME}
      address hub:1883
      topic t/# out ${QOS}
"""
TERRAFORM = """\
resource "aws_sns_topic" "orders" { name = "orders" }
resource "aws_sqs_queue" "consumer" {
  for_each = toset(["billing", "shipping"])
  name     = each.key
}
resource "aws_sns_topic_subscription" "consumer" {
  for_each  = aws_sqs_queue.consumer
  topic_arn = aws_sns_topic.orders.arn
  protocol  = "sqs"
  endpoint  = each.value.arn
}
"""


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def write(files: Mapping[str, str]) -> None:
    for name, text in files.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_text(text)


def edit(file: str, old: str, new: str) -> None:
    text = Path(file).read_text()
    assert old in text
    Path(file).write_text(text.replace(old, new))


def findings(code: str = "MOM", baseline: str | None = None) -> list[Finding]:
    report = momlint.check(".", engine="graph", baseline=baseline)
    return [finding for finding in report.findings if finding.code.startswith(code)]


def lines(found: list[Finding]) -> list[tuple[str, int]]:
    return [(finding.file, finding.span.start.line) for finding in found]


@pytest.mark.slow
def test_a_working_fleet_has_no_finding() -> None:
    write(FLEET)
    assert findings() == []


@pytest.mark.parametrize(
    ("file", "old", "new", "code", "line"),
    [
        (SITES, "qos: 1", "qos: 0", "MOM820", 5),
        (SITES, "clean: false", "clean: true", "MOM820", 2),
        (SITES, "1883", "1884", "MOM803", 1),
        (SITES, "qos: 1", "qos: 3", "MOM813", 5),
        (TEMPLATE, "{{ topic.qos | default(1) }}", "0", "MOM820", 8),
        (TEMPLATE, "{% for", "start_type lazy\n{% for", "MOM816", 7),
    ],
)
@pytest.mark.slow
def test_one_finding_is_at_the_wrong_value(file: str, old: str, new: str, code: str, line: int) -> None:
    write(FLEET)
    edit(file, old, new)
    (finding,) = findings(code)
    assert lines([finding]) == [(file, line)]
    assert "3 hosts (`site1`, `site2` and `site3`)" in finding.help


def test_different_variables_stay_separate() -> None:
    write({**FLEET, "host_vars/site2.example.net.yml": "level: 0\n"})
    edit(
        SITES,
        'level: 1\ntopics:\n  - {pattern: "t/#", qos: 1}',
        'level: 0\ntopics: [{pattern: "t/#", qos: "{{ level }}"}]',
    )
    shared, own = findings()
    assert lines([shared, own]) == [(SITES, 3), ("host_vars/site2.example.net.yml", 1)]
    assert "2 hosts (`site1` and `site3`)" in shared.help
    assert not own.repeats


@pytest.mark.slow
@pytest.mark.parametrize(
    ("file", "old", "new"),
    [
        (SITES, "qos: 0}", "qos: 0}  # momlint: ignore[MOM820]"),
        (TEMPLATE, "topic {{", "# momlint: ignore[MOM820]\ntopic {{"),
    ],
)
def test_a_comment_at_the_variable_or_the_template_hides_it(file: str, old: str, new: str) -> None:
    write(FLEET)
    edit(SITES, "qos: 1", "qos: 0")
    edit(file, old, new)
    assert findings() == []


@pytest.mark.slow
def test_a_baseline_lists_each_host_at_the_template(run: Run) -> None:
    write(FLEET)
    edit(SITES, "qos: 1", "qos: 0")
    assert run("baseline", "write", ".", "-o", "known.json").code == 0
    assert [entry["file"] for entry in json.loads(Path("known.json").read_text())["findings"]] == [TEMPLATE] * 3
    assert findings(baseline="known.json") == []
    edit("hosts.ini", "1:3", "1:5")
    (finding,) = findings(baseline="known.json")
    assert "2 hosts (`site4` and `site5`)" in finding.help


@pytest.mark.slow
def test_a_secret_beside_the_variable_is_masked(run: Run) -> None:
    write(FLEET)
    edit(SITES, "qos: 1", "qos: 0, word: hunter22")
    edit(TEMPLATE, "{% endfor", "remote_username site\nremote_password {{ topic.word }}\n{% endfor")
    output = run("check", ".").out
    assert "qos: 0, word: " in output
    assert "hunter22" not in output


def test_a_compose_variable_is_blamed_in_its_file() -> None:
    write({"compose.yaml": COMPOSE, ".env": "NAME=uplink\nQOS=0\n", "topology.yaml": TOPOLOGY})
    assert lines(findings("MOM820")) == [(".env", 2)]


@pytest.mark.slow
def test_the_instances_of_a_resource_share_a_finding() -> None:
    write({"main.tf": TERRAFORM})
    (finding,) = findings()
    assert "2 instances" in finding.help


@pytest.mark.slow
@pytest.mark.parametrize(("pattern", "is_fixed"), [("telemtry/#", True), ("telemtry/{{ '#' }}", False)])
def test_fix_edits_a_literal_value_beside_a_placeholder(pattern: str, is_fixed: bool, run: Run) -> None:
    write(FLEET)
    edit("topology.yaml", "t/#", "telemetry/#")
    edit(SITES, '"t/#", qos: 1', f'"{pattern}", qos: "{{{{ level }}}}"')
    run("fix", ".")
    assert ("telemetry" in Path(SITES).read_text()) == is_fixed


@pytest.mark.slow
@pytest.mark.parametrize(("hubs", "places"), [("[hub.example.net, spare]", []), ("[hub.example.net]", [(SITES, 1)])])
def test_a_missing_standby_is_reported_at_the_addresses(hubs: str, places: list[tuple[str, int]]) -> None:
    failures = "failures: {colours: {down: [hub.example.net]}, takeover: {hub.example.net: spare}}\n"
    # A `durable` topic would also need a link from the standby to the hub.
    topology = TOPOLOGY.replace(", durable: true", "") + failures
    write({**FLEET, SITES: f"hubs: {hubs}\n{FLEET[SITES]}", "topology.yaml": topology})
    edit("hosts.ini", "[sites]", "spare\n[sites]")
    edit(TEMPLATE, "hub.example.net:{{ port }}", "{% for hub in hubs %}{{ hub }}:{{ port }} {% endfor %}\n")
    assert lines(findings()) == places
