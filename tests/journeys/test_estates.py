"""Checks small estates of five published designs. Each is proved, and its typical mistake prints a short report."""

from __future__ import annotations

from pathlib import Path
from typing import NamedTuple

import pytest

from tests.support.repositories import run

#: The most lines that one mistake may print.
MOST_LINES = 60


class Estate(NamedTuple):
    """A topology, and the edit from `right` to `wrong` after which the rule `code` fails it."""

    text: str
    right: str
    wrong: str
    code: str


MESH = """\
momlint: 1
brokers:
  "relay-{n}": {for_each: {n: 1..3}}
  "buoy-{n}": {for_each: {n: 01..12}}
routing: {protocol: relay}
links:
  - {from: "buoy-{n}", to: [relay-1, relay-2], deduplicated: true, topics: [{filter: "tide/{n}/#"}]}
  - {from: "relay-*", to: "relay-*", deduplicated: true}
topics:
  "tide/{n}/#": {for_each: "buoy-{n}", publishers: ["buoy-{n}"], subscribers: ["relay-*"]}
failures:
  tolerate: [{links: 1}, {brokers: 1}]
"""
LEAVES = """\
momlint: 1
brokers:
  "core-{i}": {for_each: {i: 1..2}}
  "till-{n}": {for_each: {n: 01..12}}
routing: {protocol: relay, syntax: nats, guard: {split_horizon: connection}}
links:
  - [core-1, core-2]
  - {from: core-1, to: "till-{n}", alternatives: {core-1: [core-2]}, topics: [{filter: "stock.{n}.>"}]}
topics:
  "stock.{n}.>": {for_each: "till-{n}", publishers: [core-2], subscribers: ["till-{n}"], never_others: ["till-*"]}
failures:
  tolerate: {brokers: 1, among: "core-*"}
  takeover: {"core-*": ["core-*"]}
"""
VEHICLES = """\
momlint: 1
brokers:
  depot:
  "tram-{n}": {for_each: {n: 01..12}}
routing: {protocol: relay}
links:
  - {from: "tram-{n}", to: depot, topics: [{filter: "door/#", add: "fleet/{n}/"}]}
topics:
  "doors of {n}":
    {for_each: "tram-{n}", topic: "door/#", publishers: ["tram-{n}"], subscribers: [depot],
     arrives_as: "fleet/{n}/door/#"}
"""
RING = """\
momlint: 1
brokers: {"site-{n}": {for_each: {n: 1..5}}}
routing: {protocol: relay, syntax: amqp}
links:
  - {from: site-1, to: site-2, max_hops: 4}
  - {from: site-2, to: site-3, max_hops: 4}
  - {from: site-3, to: site-4, max_hops: 4}
  - {from: site-4, to: site-5, max_hops: 4}
  - {from: site-5, to: site-1, max_hops: 4}
topics:
  "alerts.#": {publishers: ["*"], subscribers: ["*"]}
"""
ROUTERS = """\
momlint: 1
brokers:
  hq:
  "hub-{r}-{s}": {for_each: {r: [north, south], s: [a, b]}, site: "{s}"}
  "edge-{r}-{n}": {for_each: {r: [north, south], n: 1..6}, transit: false}
links:
  - [hq, "hub-*"]
  - ["edge-{r}-*", "hub-{r}-*"]
topics:
  settings: {publishers: [hq], subscribers: ["edge-*"], max_hops: 2}
failures:
  tolerate: [{links: 1}, {brokers: 1, among: ["hub-*"]}, {sites: 1}]
"""
ESTATES = {
    "mesh": Estate(MESH, "[relay-1, relay-2]", "[relay-1]", "MOM502"),
    "leaves": Estate(LEAVES, 'filter: "stock.', 'filter: "stocks.', "MOM803"),
    "vehicles": Estate(VEHICLES, 'add: "fleet/{n}/"', 'add: "fleet/"', "MOM803"),
    "ring": Estate(RING, "max_hops: 4", "max_hops: 3", "MOM803"),
    "routers": Estate(ROUTERS, '"hub-{r}-*"]', '"hub-{r}-a"]', "MOM502"),
}


def check(folder: Path, text: str) -> tuple[int, str]:
    (folder / "topology.yaml").write_text(text)
    return run("check", str(folder / "topology.yaml"), "--fail-on", "warning")


@pytest.mark.slow
@pytest.mark.parametrize("estate", ESTATES.values(), ids=ESTATES)
@pytest.mark.sample(2)
def test_an_estate_is_proved_and_its_mistake_is_one_finding(estate: Estate, tmp_path: Path) -> None:
    code, output = check(tmp_path, estate.text)
    assert code == 0
    assert "\nProved: " in output
    code, output = check(tmp_path, estate.text.replace(estate.right, estate.wrong))
    assert code == 1
    assert output.count(f"error[{estate.code}]") == output.count("error[") == 1
    assert len(output.splitlines()) <= MOST_LINES
