"""Tests which changes to the `tolerate` of an entry weaken a promise or lose a proof."""

import re
import shutil

import pytest

from momlint.comparison.promises.weakening import weaker_promises
from momlint.model.topology import load_source
from momlint.source import read_source
from tests.deployments.changes.effects.histories import commit
from tests.support.repositories import run, write
from tests.support.service_levels import BRIDGED, ROUTED, both_kinds, topology

LINK = "single-link"
FILE = "failures: {tolerate: single-link}\n"
needs_git = pytest.mark.skipif(shutil.which("git") is None, reason="needs git")


def weaker_lines(old, new):
    """Return the start of each line that weakens a promise. It is empty for a line of the old version."""
    before, after = (load_source(read_source(text.encode(), "topology.yaml"))[0] for text in (old, new))
    locations = (weakening.location for weakening in weaker_promises(before, [after]))
    return [
        "" if is_old else new.splitlines()[span.start.line - 1].split(":")[0].strip() for _, span, is_old in locations
    ]


@both_kinds
@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        pytest.param({"alarms": "{links: 2}"}, {"alarms": LINK}, ["alarms"], id="lowered"),
        pytest.param({"alarms": LINK}, {}, ["alarms"], id="removed"),
        pytest.param({"more": FILE}, {"logs": "none", "more": FILE}, ["logs"], id="overridden"),
        pytest.param({"alarms": LINK}, {"logs": LINK}, ["alarms"], id="moved to another entry"),
        pytest.param({"more": FILE}, {"alarms": LINK}, [""], id="moved to one entry of two"),
        pytest.param(
            {"alarms": LINK, "more": FILE},
            {"alarms": LINK, "more": "failures: {tolerate: none}"},
            ["failures"],
            id="file lowered",
        ),
        pytest.param({"alarms": LINK}, {"alarms": "{links: 2}"}, [], id="raised"),
        pytest.param({"alarms": LINK}, {"alarms": "{links: 1}"}, [], id="respelt"),
        pytest.param({"more": FILE}, {"alarms": LINK, "logs": LINK}, [], id="moved to the entries"),
        pytest.param({"alarms": LINK, "logs": LINK}, {"more": FILE}, [], id="moved to the file"),
        pytest.param({"alarms": LINK}, {"logs": "none", "more": FILE}, [], id="inverted"),
        pytest.param({"alarms": LINK}, {"alarms": "{link: 1}"}, [], id="unreadable"),
    ],
)
def test_only_a_lower_level_is_a_weaker_promise(network, old, new, expected):
    assert weaker_lines(topology(network, **old), topology(network, **new)) == expected


def test_a_wider_entry_can_keep_the_promise():
    wider = topology(BRIDGED).replace(
        "  logs:", '  "#": {publishers: [proxy], subscribers: [edge], tolerate: single-link}\n  logs:'
    )
    assert weaker_lines(topology(BRIDGED, alarms=LINK), wider) == []


@pytest.mark.parametrize(("logs", "expected"), [(None, [""]), (LINK, [])])
def test_a_dropped_colour_is_covered_only_if_every_level_tolerates_it(logs, expected):
    new = topology(ROUTED, alarms=LINK, logs=logs)
    assert weaker_lines(new + "colours: {red: [hq--oslo]}\n", new) == expected


def test_subscriptions_follow_the_file():
    subscriptions = "subscriptions: [{at: edge, filter: alarms}]\n"
    old, new = topology(BRIDGED, more=subscriptions + FILE), topology(BRIDGED, LINK, LINK, more=subscriptions)
    assert weaker_lines(old, new) == [""]


def compared(old, new):
    write({"topology.yaml": old})
    commit()
    write({"topology.yaml": new})
    code, out = run("check", "topology.yaml", "--base", "HEAD")
    return code, re.findall(r"(?m)^\w+\[(MOM\d+)\].*\n +--> topology.yaml:(\d+)", out)


@pytest.mark.slow
@needs_git
@pytest.mark.usefixtures("repository")
@both_kinds
def test_base_marks_the_lower_tolerate(network):
    assert compared(topology(network, alarms=LINK), topology(network, alarms="none")) == (0, [("MOM857", "5")])


@pytest.mark.slow
@needs_git
@pytest.mark.usefixtures("repository")
@pytest.mark.parametrize(
    ("network", "old", "new", "line"),
    [(ROUTED, ", [oslo, bern], ", ", ", 3), (BRIDGED, "topics: [alarms]", "topics: [logs]", 11)],
    ids=["routed", "bridged"],
)
def test_base_fails_at_the_line_that_loses_the_proof_of_a_level(network, old, new, line):
    text = topology(network, alarms=LINK)
    assert compared(text, text.replace(old, new)) == (1, [("MOM502", str(line))])
