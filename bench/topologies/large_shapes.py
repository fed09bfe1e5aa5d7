"""Write the large estates of `bench_large`, sound or with one mistake.

A backbone has transit brokers in cities on a map. Each links to its nearest neighbours, and latency follows distance.
A fleet has depots that bridge to one of two hubs in each of eight regions. The hubs bridge to an office.

Shape     The estate                                                       The mistake
tables    A backbone with planned recovery tables for every failed link    One entry of the tables leads back
budgets   A backbone with ten budgeted topics for each broker              One budget holds only in normal operation
specs     A backbone with a colour for each duct, and CTL specifications   A domestic path ends abroad
fleet     A fleet from a CSV file, with renaming, takeover and colours     One depot adds a misspelt prefix
design    Mosquitto files of a fleet, and the design that they must match  One bridge has a misspelt filter
pipeline  Stations with four MQTT servers, of which any three may fail     The stations lack one standby
"""

from __future__ import annotations

import csv
import subprocess
import sys
from collections.abc import Iterator
from math import dist
from pathlib import Path
from random import Random

#: The brokers of a backbone, the depots of a fleet or the stations of a pipeline, at scale 1.
SIZES = {"tables": 600, "budgets": 300, "specs": 900, "fleet": 900, "design": 1800, "pipeline": 350}
_REGIONS = ("north", "south", "east", "west", "coast", "hills", "lakes", "isles")
_REPORTS = ("sales", "stock", "alarms")
_MAP_KM, _STRIP_KM = 4000, 500


def write_shape(shape: str, folder: Path, scale: float, *, has_mistake: bool = False) -> Path:
    """Write an estate, and return its topology file."""
    folder.mkdir(parents=True, exist_ok=True)
    lines = _WRITERS[shape](round(SIZES[shape] * scale), has_mistake, Random(1), folder)
    file = folder / "topology.yaml"
    file.write_text("\n".join(("momlint: 1", *lines, "")))
    if shape == "tables":
        command = [
            sys.executable,
            "-m",
            "momlint",
            "plan",
            str(file),
            "--in-place",
            "--max-file-mb",
            "1000",
            "--output",
        ]
        subprocess.run([*command, str(folder / "tables.csv")], check=True, capture_output=True)
        if has_mistake:
            _reverse_an_entry(folder / "tables.csv")
    return file


class _Backbone:
    """Cities on a map. A ring through all of them lets the network survive any one failure."""

    def __init__(self, size: int, rng: Random) -> None:
        places = [(rng.uniform(0, _MAP_KM), rng.uniform(0, _MAP_KM)) for _ in range(size)]
        places.sort(key=_position_on_ring)
        self.places = {}
        for number, (east, north) in enumerate(places):
            self.places[f"{'eu' if east < _MAP_KM / 2 else 'us'}-{number:04}"] = east, north
        self.names = names = list(self.places)
        pairs = set(zip(names, names[1:] + names[:1], strict=True))
        for name in names:
            pairs.update((name, other) for other in self.nearest(self.places[name])[1:4])
        #: The latency of each link, in milliseconds.
        self.links = {}
        for near, far in sorted({(min(pair), max(pair)) for pair in pairs}):
            self.links[near, far] = round(1 + dist(self.places[near], self.places[far]) / 100, 1)

    def nearest(self, place: tuple[float, float]) -> list[str]:
        return sorted(self.names, key=lambda name: dist(place, self.places[name]))

    def lines(self) -> Iterator[str]:
        yield f"brokers: [{', '.join(self.names)}]"
        yield "routing: {metric: latency}"
        yield "links:"
        for (near, far), latency in self.links.items():
            yield f"  - {{between: [{near}, {far}], latency_ms: {latency}}}"


def _position_on_ring(place: tuple[float, float]) -> tuple[int, float]:
    """The ring runs up one strip of the map, and down the next."""
    strip = int(place[0] // _STRIP_KM)
    return strip, -place[1] if strip % 2 else place[1]


def _tables(size: int, has_mistake: bool, rng: Random, folder: Path) -> Iterator[str]:
    yield from _Backbone(size, rng).lines()
    yield "failures: {tolerate: {links: 1}}"


def _reverse_an_entry(tables: Path) -> None:
    with tables.open(newline="") as file:
        rows = list(csv.reader(file))
    broker, to, via = next(row[:3] for row in rows[len(rows) // 2 :] if row[1] != row[2])
    next(row for row in rows if row[:2] == [via, to])[2] = broker
    with tables.open("w", newline="") as file:
        csv.writer(file).writerows(rows)


def _budgets(size: int, has_mistake: bool, rng: Random, folder: Path) -> Iterator[str]:
    backbone = _Backbone(size, rng)
    yield from backbone.lines()
    yield "topics:"
    for number in range(10 * size):
        source, *dests = rng.sample(backbone.names, rng.randint(2, 4))
        budget = f"{{normal: {rng.choice((150, 200))}, failure: {rng.choice((250, 400))}}}"
        ends = f"publishers: [{source}], subscribers: [{', '.join(dests)}]"
        yield f"  feed/{number}: {{{ends}, max_latency_ms: {budget}}}"
    if has_mistake:
        (near, far), latency = min(backbone.links.items(), key=lambda link: link[1])
        yield f"  quotes: {{publishers: [{near}], subscribers: [{far}], max_latency_ms: {latency + 0.5}}}"
    yield "failures: {tolerate: [{links: 1}, {brokers: 1}]}"


def _specs(size: int, has_mistake: bool, rng: Random, folder: Path) -> Iterator[str]:
    backbone = _Backbone(size, rng)
    abroad = ", ".join(name for name in backbone.names if name.startswith("us"))
    office = backbone.nearest((500, 2000))[0]
    vault = backbone.names[-1] if has_mistake else backbone.nearest((500, 3000))[0]
    yield from backbone.lines()
    yield "colours:\n  green: []"
    for number, (near, far) in enumerate(rng.sample(list(backbone.links), size // 3)):
        yield f"  duct-{number}: [{near}--{far}]"
    yield "specs:"
    yield "  - {name: arrives, ctl: AF loc = dest}"
    yield "  - {name: stays, ctl: AG (loc = dest -> AX loc = dest)}"
    yield f"  - {{name: domestic, ctl: 'src = {office} & dest = {vault} -> AG !(loc in {{{abroad}}})'}}"


def _depots(size: int, rng: Random, folder: Path, *, has_typo: bool) -> list[dict[str, str]]:
    """Write ``depots.csv``, and return its rows."""
    rows = []
    for number in range(size):
        region, (main, standby) = rng.choice(_REGIONS), rng.sample("ab", 2)
        row = {"id": f"{number:05}", "prefix": f"{number:05}", "region": region, "main": main, "standby": standby}
        rows.append(row | {"ms": str(rng.randint(3, 40)), "carrier": f"carrier-{rng.randrange(max(1, size // 5))}"})
    if has_typo:
        rows[size // 2]["prefix"] += "x"
    with (folder / "depots.csv").open("w", newline="") as file:
        writer = csv.DictWriter(file, list(rows[0]))
        writer.writeheader()
        writer.writerows(rows)
    return rows


def _fleet_lines() -> Iterator[str]:
    line = 'for_each: depots.csv, connection: "line-{id}", latency_ms: "{ms}", '
    line += 'alternatives: {"hub-{region}-{main}": ["hub-{region}-{standby}"]}'
    trunk = 'connection: "trunk-{r}-{i}", latency_ms: 10'
    reports = ", ".join(f'{{filter: "{kind}/#", add: "up/{{prefix}}/"}}' for kind in _REPORTS)
    yield f"""brokers:
  office:
  "hub-{{r}}-{{i}}": {{for_each: {{r: [{", ".join(_REGIONS)}], i: [a, b]}}}}
  "depot-{{id}}": {{for_each: depots.csv}}
routing: {{product: mosquitto}}
links:
  - {{from: "hub-{{r}}-{{i}}", to: office, {trunk}, topics: ["up/#"]}}
  - {{from: office, to: "hub-{{r}}-{{i}}", {trunk}, topics: ["down/#", "prices/#"]}}
  - {{from: "depot-{{id}}", to: "hub-{{region}}-{{main}}", {line}, topics: [{reports}]}}
  - {{from: "hub-{{region}}-{{main}}", to: "depot-{{id}}", {line},
     topics: [{{filter: "down/{{id}}/orders/#", strip: "down/{{id}}/"}}, {{filter: "prices/#"}}]}}
topics:
  "prices/#": {{publishers: [office], subscribers: ["depot-*"]}}
  "down/{{id}}/orders/#":
    {{for_each: depots.csv, publishers: [office], subscribers: ["depot-{{id}}"], arrives_as: "orders/#"}}"""
    for kind in _REPORTS:
        budget = ", max_latency_ms: 80" if kind == "alarms" else ""
        yield f'  "{kind}-{{id}}": {{for_each: depots.csv, topic: "{kind}/#", publishers: ["depot-{{id}}"],'
        yield f'    subscribers: [office], arrives_as: "up/{{id}}/{kind}/#"{budget}}}'


def _fleet(size: int, has_mistake: bool, rng: Random, folder: Path) -> Iterator[str]:
    sites: dict[str, list[str]] = {}
    for row in _depots(size, rng, folder, has_typo=has_mistake):
        sites.setdefault(row["carrier"], []).append(f"depot-{row['id']}")
    yield from _fleet_lines()
    yield "colours:\n  green: []"
    for carrier in sorted(sites):
        yield f"  {carrier}: [{', '.join(sites[carrier])}, hub-{rng.choice(_REGIONS)}-{rng.choice('ab')}]"
    yield 'failures:\n  tolerate: {brokers: 1, among: ["hub-*"]}\n  takeover: {"hub-{r}-*": ["hub-{r}-*"]}'


def _design(size: int, has_mistake: bool, rng: Random, folder: Path) -> Iterator[str]:
    def write(name: str, *bridge: str) -> None:
        lines = ("listener 1883", "allow_anonymous true", *bridge, "")
        (folder / "deploy" / f"{name}.conf").write_text("\n".join(lines))

    (folder / "deploy").mkdir(exist_ok=True)
    write("office")
    trunk = ("topic up/# out 1", "topic down/# in 1", "topic prices/# in 1")
    for region in _REGIONS:
        for side in "ab":
            write(f"hub-{region}-{side}", "connection trunk", "address office:1883", *trunk)
    for number, row in enumerate(_depots(size, rng, folder, has_typo=False)):
        kinds = ("sale", *_REPORTS[1:]) if has_mistake and number == size // 2 else _REPORTS
        write(
            f"depot-{row['id']}",
            "connection line",
            "address hub-{region}-{main}:1883 hub-{region}-{standby}:1883".format(**row),
            *(f'topic {kind}/# out 1 "" up/{row["id"]}/' for kind in kinds),
            f'topic orders/# in 1 "" down/{row["id"]}/',
            "topic prices/# in 1",
        )
    yield "deployment: deploy\ndesign: true"
    yield from _fleet_lines()
    yield 'failures: {tolerate: {brokers: 1, among: ["hub-*"]}}'


def _pipeline(size: int, has_mistake: bool, rng: Random, folder: Path) -> Iterator[str]:
    standbys = "mqtt-2, mqtt-3" if has_mistake else "mqtt-2, mqtt-3, mqtt-4"
    yield f"""brokers:
  "mqtt-{{n}}": {{for_each: {{n: 1..4}}}}
  "station-{{n}}": {{for_each: {{n: 001..{size:03}}}, transit: false}}
  scada: {{transit: false}}
  historian: {{transit: false}}
links:
  - {{between: ["station-*", mqtt-1], alternatives: {{mqtt-1: [{standbys}]}}, latency_ms: 650}}
  - {{between: ["mqtt-*", scada], latency_ms: 2}}
  - {{between: ["mqtt-*", historian], latency_ms: 2}}
topics:
  "spBv1.0/pipeline/DDATA/#": {{publishers: ["station-*"], subscribers: [scada, historian], max_latency_ms: 10000}}
  "spBv1.0/pipeline/NCMD/station-{{n}}": {{publishers: [scada], subscribers: ["station-{{n}}"]}}
  "spBv1.0/STATE/scada": {{publishers: [scada], subscribers: ["station-*"]}}
failures:
  tolerate: {{brokers: 3, among: ["mqtt-*"]}}
routing: {{product: mosquitto}}"""


_WRITERS = {
    "tables": _tables,
    "budgets": _budgets,
    "specs": _specs,
    "fleet": _fleet,
    "design": _design,
    "pipeline": _pipeline,
}
