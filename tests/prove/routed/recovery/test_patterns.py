"""Test default and wildcard routes in recovery tables against an independent expansion."""

from __future__ import annotations

import json
from collections import defaultdict
from fnmatch import fnmatchcase
from itertools import product
from pathlib import Path
from random import Random
from typing import Any

import pytest
import yaml

import momlint
from momlint.cli import main
from momlint.model.topology import Topology, load_source
from momlint.plan.recovery.tables import plan, short_tables
from momlint.plan.recovery.write import short_yaml_rows
from momlint.source import read_source
from tests.support.budget import SCALE, seeds

pytestmark = pytest.mark.usefixtures("empty_folder")

FILE = Path("t.yaml")
NAMES = ("hq", "hub-a", "hub-b", "hub-b2", "s-n1", "s-n2", "s-n3", "s-n10", "s-w1", "s-w2", "s-w3")
#: Each pattern, and the patterns that are broader.
BROADER = {
    "*": (),
    "hub-*": ("*",),
    "s-*": ("*",),
    "s-n*": ("s-*", "*"),
    "*1": ("*",),
    "s-n*1": ("s-n*", "s-*", "*1", "*"),
}
STAR = """momlint: 1
brokers: [hub, standby, s-1, s-2, s-3]
links: [[hub, standby], ["s-*", hub], {between: ["s-*", standby], cost: 2}]
colours: {green: [], red: [hub]}
failures:
  recovery:
    "*":
      - {to: "*", via: hub, except: [red]}
      - {to: "*", via: standby, colours: [red]}
    hub:
      - {to: "*", via: "*", except: []}
    standby:
      - {to: "*", via: "*", except: []}
"""

#: The next hops of each broker, destination and colour.
Hops = dict[tuple[str, str, str], set[str]]


def loaded(document: dict[str, Any]) -> Topology:
    (result,) = load_source(read_source(json.dumps(document).encode(), "t.yaml"))
    assert result.topology is not None
    assert not result.topology.incomplete
    return result.topology


def resolved_hops(topology: Topology) -> Hops:
    names, hops = [broker.id for broker in topology.brokers], defaultdict(set)
    for row in topology.recovery_rows or ():
        for number, colour in enumerate(topology.colours):
            if (number in row.colours) != row.inverted and row.location != row.destination:
                hops[names[row.location], names[row.destination], colour.name].add(names[row.via])
    return hops


def is_narrower(pattern: str, other: str) -> bool:
    if "*" not in pattern or "*" not in other:
        return "*" in other
    if pattern in BROADER and other in BROADER:
        return other in BROADER[pattern]
    return pattern != other and pattern.startswith(other[:-1])  # `plan` writes only prefixes


def expanded_hops(document: dict[str, Any]) -> Hops:
    """Look up every entry as the manual describes it."""
    hops = {}
    for broker, to, (colour, failed) in product(document["brokers"], document["brokers"], document["colours"].items()):
        candidates = []
        for table, routes in document["failures"]["recovery"].items():
            for route in routes if broker != to and fnmatchcase(broker, table) else ():
                applies = colour not in route["except"] if "except" in route else colour in route["colours"]
                if "*" in table + route["to"] and (broker in failed or to in failed):
                    continue
                if applies and fnmatchcase(to, route["to"]) and not ("*" in table and route["via"] == broker):
                    candidates.append((route["to"], table, to if "*" in route["via"] else route["via"]))
        for pattern, table, via in candidates:
            overriding = (
                is_narrower(other_table, table) if other == pattern else is_narrower(other, pattern)
                for other, other_table, _ in candidates
            )
            if not any(overriding):
                hops.setdefault((broker, to, colour), set()).add(via)
    return hops


def random_network(random: Random) -> dict[str, Any]:
    brokers = random.sample(NAMES, random.randint(3, 9))
    pairs = {tuple(sorted((broker, random.choice(brokers[:2])))) for broker in brokers * 2}
    pairs |= {tuple(sorted(random.sample(brokers, 2))) for _ in range(random.randint(1, 3))}
    links = [{"between": [a, b], "cost": random.randint(1, 3)} for a, b in sorted(pairs) if a != b]
    elements = [*brokers, *("--".join(link["between"]) for link in links)]
    colours = {f"c{number}": random.sample(elements, random.randint(1, 2)) for number in range(random.randint(1, 5))}
    return {"momlint": 1, "brokers": brokers, "links": links, "colours": {"green": [], **colours}}


@pytest.mark.slow
def test_patterns_mean_their_expansion() -> None:
    for seed in seeds(200):
        random = Random(seed)
        document = random_network(random)
        brokers, colours, tables = document["brokers"], [*document["colours"]], defaultdict(list)
        for _ in range(random.randint(1, 12)):
            table, to = (random.choice([*BROADER] if random.random() < 0.6 else brokers) for _ in range(2))
            via = to if random.random() < 0.2 else random.choice(brokers)
            listed = random.sample(colours, random.randint(0, 2))
            tables[table].append({"to": to, "via": via, random.choice(["colours", "except"]): listed})
        document["failures"] = {"recovery": tables}
        assert resolved_hops(loaded(document)) == expanded_hops(document), seed


@pytest.mark.slow
def test_short_plans_have_the_planned_next_hops() -> None:
    with_patterns = 0
    for seed in seeds(200):
        document = random_network(Random(seed))
        planned = plan(loaded(document))
        table, brokers, colours = planned.table(), document["brokers"], [colour.name for colour in planned.colours]
        short = short_tables(table, brokers, planned.colours, least_saving=1)
        if short is None:
            continue
        with_patterns += 1
        assert sum(map(len, short.values())) < table.rows
        expected = {
            (brokers[table.broker[row]], brokers[table.to[row]], colours[colour]): {brokers[table.via[row]]}
            for row in range(table.rows)
            for colour in table.colours_of(row)
        }
        document["failures"] = yaml.safe_load("".join(short_yaml_rows(short, colours, "colours")))
        assert expanded_hops(document) == expected, seed
        assert resolved_hops(loaded(document)) == expected, seed
    assert with_patterns > 200 * SCALE / 2


def findings(text: str) -> list[tuple[str, int]]:
    FILE.write_text(text)
    report = momlint.check(FILE, engine="graph")
    return sorted({(finding.code, finding.span.start.line) for finding in report.findings if finding.code != "MOM407"})


def stores(count: int) -> str:
    return f"""momlint: 1
brokers: {{hq: , hub: , standby: , "store-{{n}}": {{for_each: {{n: 1..{count}}}}}}}
links: [[hq, hub], [hq, standby], ["store-*", hub], {{between: ["store-*", standby], cost: 10}}]
topics:
  prices: {{publishers: [hq], subscribers: ["store-*"]}}
  sales: {{publishers: ["store-*"], subscribers: [hq]}}
colours:
  green: []
  hub-down: [hub]
failures:
  tolerate: single-link
"""


def planned_stores(count: int, *options: str) -> str:
    FILE.write_text(stores(count))
    assert main(["plan", "--in-place", str(FILE), *options]) == 0
    return FILE.read_text()


def test_default_routes_deliver() -> None:
    assert findings(STAR) == []


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ("via: hub, except: [red]", "via: hub, except: []", ("MOM404", 8)),
        ("via: standby, colours", "via: hub, colours", ("MOM403", 9)),
        ("via: standby, colours", 'via: "st*", colours', ("MOM102", 9)),
        ("via: standby, colours", "via: stanby, colours", ("MOM104", 9)),
        ('to: "*", via: standby', 'to: "x*", via: standby', ("MOM102", 9)),
        ("colours: {green: [], red: [hub]}", "", ("MOM102", 6)),
    ],
)
def test_a_mistake_is_reported_at_its_pattern(old: str, new: str, expected: tuple[str, int]) -> None:
    assert expected in findings(STAR.replace(old, new))


def test_a_table_file_takes_no_prefix_patterns() -> None:
    Path("t.csv").write_text("broker,to,via,colours\ns-1,s-*,hub,green\n")
    FILE.write_text(STAR[: STAR.index("  recovery:")] + "  recovery: {file: t.csv}\n")
    (finding,) = momlint.check(FILE, engine="graph").findings
    assert finding.code == "MOM104"
    assert "the only pattern" in finding.help


def test_a_plan_for_stores_is_short_and_proved(capsys: pytest.CaptureFixture[str]) -> None:
    text = planned_stores(12)
    assert text.count("via:") < 420 / 5  # without patterns, there are 420 routes
    assert findings(text) == []
    assert main(["check", str(FILE), "--strict", "--certificate", "proof.json"]) == 0
    assert "Proved" in capsys.readouterr().out
    assert main(["verify", "proof.json"]) == 0
    assert main(["plan", "--in-place", str(FILE)]) == 0
    assert FILE.read_text() == text


@pytest.mark.slow
def test_a_long_plan_suggests_a_file_of_its_own(capsys: pytest.CaptureFixture[str]) -> None:
    planned_stores(24)
    assert "--output" not in capsys.readouterr().err
    assert 'to: "' not in planned_stores(24, "--sets", "except")
    assert "`--output tables.csv`" in capsys.readouterr().err


@pytest.mark.slow
@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("{to: store-3, via: standby, colours: [store-3--hub]}", "{to: store-3, via: standby, colours: []}"),
        ('"*", via: hub, except: [hub-down, hq--hub]', '"*", via: hub, except: [hub-down, hq--hub, green]'),
        ('"*", via: standby, colours: [hub-down, hq--hub]', '"*", via: hub, colours: [hub-down, hq--hub]'),
    ],
)
@pytest.mark.sample(1)
def test_fix_overrides_a_pattern_with_exact_routes(old: str, new: str) -> None:
    text = planned_stores(12)
    assert old in text
    assert findings(text.replace(old, new))
    assert main(["fix", str(FILE)]) == 0
    assert [code for code, _ in findings(FILE.read_text()) if code != "MOM408"] == []
    assert FILE.read_text().count('"*"') == text.count('"*"')
