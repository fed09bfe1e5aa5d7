"""A proved run keeps its notes short, and counts the routes of all its topologies."""

from pathlib import Path

import pytest

from tests.support.verdicts import proved_routes, verdict_in

pytestmark = pytest.mark.usefixtures("empty_folder")

RING = """\
momlint: 1
brokers: [a, b, c, d, e]
links: [[a, b], [b, c], [c, d], [d, e], [e, a]]
topics: {t: {publishers: [a], subscribers: [b, c]}}
colours: {green: [], amber: [a--b], red: [b--c]}
"""
BRIDGE = """\
momlint: 1
brokers: [edge, core]
routing: {protocol: relay}
links: [{from: edge, to: core}]
topics: {"up/#": {publishers: [edge], subscribers: [core]}}
"""


def test_a_single_note_with_several_places_is_brief(run):
    Path("ring.yaml").write_text(RING)
    note = run("check", "ring.yaml", "--verbose").out.partition("\n\n")[0]
    assert ("MOM407" in note, len(note.splitlines()) <= 4) == (True, True)
    assert "amber: [a--b]" in run("check", "ring.yaml", "--notes", "full").out


def test_the_verdict_adds_up_routed_and_bridged_routes(run):
    Path("ring.yaml").write_text(RING)
    Path("bridge.yaml").write_text(BRIDGE)
    assert "\nProved: 2 topics are delivered in normal operation" in run("check").out
    assert proved_routes(verdict_in(run("check", "--verbose").out)) == 3
