"""Check the failover examples and the ring example."""

from __future__ import annotations

from itertools import pairwise

import pytest

from tests.examples.checking import check, momlint
from tests.examples.oracle import EXAMPLES

THREE = "topologies/three-brokers/topology.yaml"
SIX = "topologies/six-brokers/broker-1-failed.yaml"


def test_three_brokers_are_clean() -> None:
    code, report = check(THREE)
    assert (code, report["findings"]) == (0, [])
    assert (report["summary"]["brokers"], report["summary"]["colours"], report["summary"]["topics"]) == (3, 4, 3)


def test_six_brokers_reach_each_other_without_broker_1() -> None:
    """The only findings are the single points of failure that every tree has."""
    code, report = check(SIX)
    assert code == 0
    assert {(finding["code"], finding["severity"]) for finding in report["findings"]} == {("MOM501", "note")}


@pytest.mark.parametrize(
    ("source", "dest", "walk"),
    [
        # After failover, topic A is published at 2 and topic C is subscribed to at 3.
        ("1", "5", ["2", "4", "5"]),
        ("5", "1", ["5", "4", "2", "3"]),
    ],
)
def test_paths_after_failover(source: str, dest: str, walk: list[str]) -> None:
    code, printed = momlint("trace", f"examples/{SIX}", "--scenario", "broker-1", "--from", source, "--to", dest)
    assert code == 0
    hops = [line.split()[0::2][:2] for line in printed.splitlines() if " → " in line]
    assert hops == [list(hop) for hop in pairwise(walk)]


def test_the_ring_has_one_note() -> None:
    """tests/rules/routed/test_mixed_colours.py lists the ring's transient loops."""
    code, report = check("topologies/ring/topology.yaml")
    assert (code, [finding["code"] for finding in report["findings"]]) == (0, ["MOM407"])


@pytest.mark.parametrize(
    ("old", "new", "line"),
    [
        ("{1: 2, 2: 3, 3: 1}", "{1: 2, 2: 3, 3: 3}", "takeover"),
        ("{1: 2, 2: 3, 3: 1}", "{1: 2, 2: 3}", "takeover"),
        ("s1: [1]", "s1: [1, 2]", "takeover"),
    ],
)
def test_a_damaged_ring_is_found(old: str, new: str, line: str, tmp_path: object) -> None:
    text = (EXAMPLES / THREE).read_text(encoding="utf-8")
    assert text.count(old) == 1
    path = f"{tmp_path}/topology.yaml"
    with open(path, "w", encoding="utf-8") as stream:
        stream.write(text.replace(old, new))
    code, printed = momlint("check", "--format", "concise", "--select", "MOM409", path)
    assert code == 1
    (finding,) = printed.splitlines()
    number = int(finding.split(":")[1])
    assert text.replace(old, new).splitlines()[number - 1].strip().startswith(line)
