"""Tests VerneMQ's topic lines. The results follow ``vmq_bridge.schema``, ``vmq_bridge.erl`` and cuttlefish's parser."""

from __future__ import annotations

import pytest

from tests.readers.products.memory_files import read_bytes
from tests.support.repositories import check, codes, write


def bridge(line, number="1"):
    return f"plugins.vmq_bridge = on\nvmq_bridge.tcp.b = hub:1883\nvmq_bridge.tcp.b.topic.{number} = {line}\n"


def read(text):
    """Return the codes of the problems, and the direction, pattern and prefixes of each filter."""
    broker = read_bytes("vernemq", text.encode(), "vernemq.conf")
    filters = [(route.id[2:], *entry[:3]) for route in broker.routes for entry in route.filters]
    return [problem.code for problem in broker.problems], filters


@pytest.mark.parametrize(
    ("line", "problems", "expected"),
    [
        ("a/* in 1 # from the hub", [], ("in", "a/#", "", "")),
        ("a/* 1", [], ("out", "a/#", "", "")),
        ("a/* in near far", [], ("in", "far/a/#", "far/", "near/")),
        ("a/* near far", [], ("out", "near/a/#", "near/", "far/")),
        ("a/* out 1 retain", [], ("out", "a/#", "", "")),
        ("a/* out 1 retain $empty far", [], ("out", "a/#", "", "far/")),
        ("'a/# in 1'", [], ("in", "a/#", "", "")),
        ('"a/b"', ["MOM805"], ("out", '"a/b"', "", "")),
        ("a/# in 1", ["MOM805"], ("out", "a/", "", "")),
        ('a/* out 1 "" far', ["MOM812"], ("out", '""/a/#', '""/', "far/")),
        ("a/* out 1 $empty far/", ["MOM812"], ("out", "a/#", "", "far//")),
        ("a/* IN 1", ["MOM812"], ("out", "IN/a/#", "IN/", "1/")),
    ],
)
def test_topic_lines(line, problems, expected):
    assert read(bridge(line)) == (problems, [expected])


@pytest.mark.parametrize("line", ["# both 1", "a/* sideways", "a/* out 3", "a/* out 1 near", "a/* out 1 a b c", "*/a"])
def test_refused_topic_lines(line):
    assert read(bridge(line)) == (["MOM813"], [])


@pytest.mark.parametrize("number", ["0", "01", "101", "first"])
def test_ignored_topic_numbers(number):
    assert read(bridge("a/* out", number)) == (["MOM805"], [])


@pytest.mark.parametrize(("version", "expected"), [("2.0.1", ["MOM813 error"]), ("2.1.0", [])])
def test_retain_needs_a_recent_version(version, expected, tmp_path):
    manifest = f"momlint: 1\nbrokers: {{edge: {{config: vernemq.conf, version: {version}}}}}"
    write({"vernemq.conf": bridge("a/* out 1 retain"), "topology.yaml": manifest}, tmp_path)
    assert codes(check(str(tmp_path))) == expected
