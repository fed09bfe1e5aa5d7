"""Tests that a change which switches a check off gets MOM857."""

import pytest

from tests.comparison.estates import MIRRORS, PUMPS, change, compared, errors, start_from
from tests.deployments.changes.effects.histories import edit

pytestmark = pytest.mark.slow

DESIGN = """\
momlint: 1
deployment: .
design: true
routing: {product: mosquitto}
brokers: [works, east, west]
links:
  - {from: east, to: works, topics: ["flow/east/#"]}
  - {from: west, to: works, topics: ["flow/west/#"]}
"""


@pytest.fixture(autouse=True)
def working_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def notes():
    report = compared()
    assert "MOM902" not in errors(report)
    return [(note.reason, note.file, note.span.start.line) for note in report.findings if note.code == "MOM857"]


@pytest.mark.parametrize(
    ("old", "new", "reason", "line"),
    [
        ("deployment: .\ndesign: true\n", "", "deployment-dropped", 2),
        ("design: true\n", "", "design-dropped", 3),
        ("design: true", "design: false", "design-dropped", 3),
    ],
)
def test_a_dropped_key(old, new, reason, line):
    start_from(PUMPS | {"topology.yaml": DESIGN})
    change("topology.yaml", old, new)
    assert notes() == [(reason, "topology.yaml", line)]


def test_a_comment_accepts_a_dropped_key():
    start_from(PUMPS | {"topology.yaml": DESIGN})
    change("topology.yaml", "deployment: .\ndesign: true\n", "# momlint: ignore[MOM857]\n")
    assert notes() == []


@pytest.mark.parametrize("text", [DESIGN, PUMPS["topology.yaml"], MIRRORS["topology.yaml"]], ids=range(3))
def test_a_deleted_file(text):
    start_from(PUMPS | {"topology.yaml": text})
    edit({"topology.yaml": None})
    assert {file for _, file, _ in notes()} == {"topology.yaml"}


def test_a_moved_file_keeps_its_check():
    start_from(PUMPS | {"topology.yaml": DESIGN})
    edit({"topology.yaml": None, "design.yaml": DESIGN})
    assert notes() == []


def test_a_file_that_only_accepted_a_change_may_go():
    start_from(PUMPS | {"accepted.yaml": "momlint: 1\nchanges: {discard: [orders]}\n"})
    edit({"accepted.yaml": None})
    assert notes() == []


@pytest.mark.parametrize("pattern", ["mirrors", "mirrors/*.yaml"])
def test_an_excluded_file(pattern):
    start_from(PUMPS | {"mirrors/topology.yaml": MIRRORS["topology.yaml"]})
    edit({"momlint.toml": f'timeout = 90\nexclude = ["{pattern}"]\n'})
    assert notes() == [("topology-excluded", "momlint.toml", 2)]
    change("momlint.toml", "]", "]  # momlint: ignore[MOM857]")
    assert notes() == []


def test_an_old_exclusion_is_no_change():
    start_from(PUMPS | {"mirrors/topology.yaml": MIRRORS["topology.yaml"], "momlint.toml": 'exclude = ["mirrors"]\n'})
    change("momlint.toml", "]", ', "build"]')
    assert notes() == []
