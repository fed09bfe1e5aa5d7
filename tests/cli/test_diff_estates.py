"""Tests that ``momlint diff`` takes its answer from ``check`` if the paths are too many to list."""

import copy
import json
from pathlib import Path
from random import Random

import pytest

from bench.topologies.bench_diff import Estate, edited
from momlint.answers.routed import difference
from momlint.rules.routed import stages
from tests.support.repositories import run, write

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("empty_folder")]


def estate(*, is_bridged=False):
    return Estate(list("abc"), {shop: dict.fromkeys("abc", 10) for shop in range(22)}, is_bridged)


def diff(old, new, *options):
    write({"pyproject.toml": '[tool.momlint]\nengine = "graph"\n' if not old.is_bridged else ""})
    return run("diff", old.write(Path("old")), new.write(Path("new")), "--strict", *options)


def test_a_retired_hub_is_breaking():
    code, out = diff(estate(), edited(Random(0), estate(), "retire hub"))
    assert code == 1
    assert "`momlint check` now fails for `sales` and `prices`" in out
    assert "removed the broker `hub-" in out
    assert "removed 22 links of `shop-{id} ↔ hub-{hub}`" in out
    assert "and 21 more of shop-{id} → hq (topic sales)" in out


@pytest.mark.parametrize("is_bridged", [False, True])
def test_a_retired_hub_passes_with_a_lower_tolerance(is_bridged):
    old = estate(is_bridged=is_bridged)
    new = edited(Random(0), old, "retire hub")
    new.tolerated_links = 1
    code, out = diff(old, new)
    assert code == 0, out
    assert "`tolerate` no longer covers the loss of any 2 links" in out


@pytest.mark.parametrize(
    ("uplinks", "expected"),
    [
        ({"c": 10, "b": 10, "a": 10}, 0),
        ({"a": 10, "b": 10, "c": 90}, 1),  # It is late.
        ({"a": 10}, 1),  # One failure cuts it off.
        ({"a": 10, "b": 10}, 3),  # `check` reports only the first of the two pairs of links.
    ],
)
def test_an_old_fault_lets_no_new_one_pass(uplinks, expected):
    old = estate()
    del old.shops[0]["c"]
    new = copy.deepcopy(old)
    new.shops[9] = uplinks
    code, out = diff(old, new)
    assert code == expected, out


def test_a_partial_repair_passes():
    new = estate()
    del new.shops[9]["c"]
    old = copy.deepcopy(new)
    del old.shops[0]["c"]
    assert diff(old, new)[0] == 0


def test_an_undecided_check_is_undecided(monkeypatch):
    monkeypatch.setattr(stages, "limited", lambda *_: None)
    code, out = diff(estate(), estate())
    assert code == 3
    assert "`check` leaves `sales` and `prices` undecided" in out


def test_only_some_subscribers_are_listed_but_all_are_checked(monkeypatch):
    monkeypatch.setattr(difference, "MAX_ENTRIES", 26 * 2)
    new = estate()
    del new.shops[17]["a"]
    code, out = diff(estate(), new, "--format", "json")
    document = json.loads(out)
    assert (code, document["omitted_subscribers"]) == (1, 21)
    assert {change["destination"] for change in document["changes"]} == {"hq", "shop-17"}


@pytest.mark.parametrize(
    ("old", "new"),
    [("a, b, c]}", "a, b]}"), ("[[hq,", "[[hq, gone], [hq,")],
    ids=["retired hub", "unknown broker"],
)
def test_a_topology_without_topics_is_checked_too(old, new):
    text = """\
momlint: 1
brokers: {hq: , "hub-{i}": {for_each: {i: [a, b, c]}}, "till-{n}": {for_each: {n: 1..22}}}
links: [[hq, "hub-*"], ["till-*", "hub-*"]]
failures: {tolerate: {links: 2}}
"""
    write({"old.yaml": text, "new.yaml": text.replace(old, new)})
    assert run("diff", "old.yaml", "new.yaml")[0] == 1
