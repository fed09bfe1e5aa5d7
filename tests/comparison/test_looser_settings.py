"""Tests that a new setting which hides a lost proof gets MOM857."""

import pytest

from tests.comparison.estates import change, compared, start_from
from tests.support.repositories import run, write

pytestmark = pytest.mark.slow

TOPOLOGY = """\
momlint: 1
routing: {product: mosquitto}
brokers: [shop, hub]
links: [{from: shop, to: hub, topics: ["sales/#"]}]
topics:
  "sales/#": {publishers: [shop], subscribers: [hub]}
"""
OLD = 'engine = "graph"\n'
SETTINGS = [
    'fail-on = "never"',
    'ignore = ["MOM8"]',
    'extend-ignore = ["subscriber-out-of-reach"]',
    'select = ["MOM1"]',
    'severity = {MOM803 = "warning"}',
    'per-file-ignores = {"*" = ["MOM"]}',
]


@pytest.fixture(autouse=True)
def working_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def notes():
    report = compared()
    assert "MOM902" not in {finding.code for finding in report.findings}
    return [(note.reason, note.file, note.span.start.line) for note in report.findings if note.code == "MOM857"]


def break_route():
    change("topology.yaml", '["sales/#"]', '["stock/#"]')


@pytest.mark.parametrize("setting", SETTINGS)
def test_a_new_setting_gets_a_note_only_if_it_hides_a_lost_proof(setting):
    start_from({"topology.yaml": TOPOLOGY, "momlint.toml": OLD})
    write({"momlint.toml": f"{OLD}{setting}\n"})
    assert notes() == []
    break_route()
    assert notes() == [("setting-hides-lost-proof", "momlint.toml", 2)]


def test_a_setting_of_the_base_gets_no_note():
    start_from({"topology.yaml": TOPOLOGY, "momlint.toml": 'ignore = ["MOM803"]\n'})
    write({"momlint.toml": 'ignore = ["MOM803", "MOM501"]\n'})
    break_route()
    assert notes() == []


def test_a_comment_accepts_the_note():
    start_from({"topology.yaml": TOPOLOGY})
    write({"pyproject.toml": '[tool.momlint]\nignore = ["MOM803"]\n'})
    break_route()
    assert notes() == [("setting-hides-lost-proof", "pyproject.toml", 2)]
    change("pyproject.toml", '"]\n', '"]  # momlint: ignore[MOM857]\n')
    assert notes() == []


def test_a_new_entry_of_the_baseline_gets_a_note():
    write({"topology.yaml": TOPOLOGY})
    run("baseline", "write", ".")
    start_from({"momlint.toml": 'baseline = "momlint-baseline.json"\n'})
    break_route()
    run("baseline", "write", ".")
    assert [note[:2] for note in notes()] == [("baseline-hides-lost-proof", "momlint-baseline.json")]


def test_a_dropped_custom_rule_gets_a_note():
    rule = "code: ACME1\nid: near\ntitle: Near\ncheck: hops-within\nwith: {at_most: 1}\n"
    start_from({"topology.yaml": TOPOLOGY, "near.rule.yaml": rule, "momlint.toml": 'rules = ["near.rule.yaml"]\n'})
    write({"momlint.toml": "rules = []\n"})
    assert notes() == [("custom-rule-dropped", "momlint.toml", 1)]
