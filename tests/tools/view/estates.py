"""Small estates that need an overview, because they have no product. Each has an edit that makes it fail."""

from pathlib import Path

from tests.support.paths import CHECKOUT

BANK = """\
momlint: 1
brokers:
  "{city}-{role}": {for_each: {city: [syd, lon, nyc, hkg], role: [primary, backup]}}
  "syd-dr":
  "dmz-{city}": {for_each: {city: [syd, lon]}, transit: false}
links:
  - {between: ["{city}-primary", "{city}-backup"], latency_ms: 1}
  - {between: ["syd-*", "hkg-*"], latency_ms: 60}
  - {between: ["hkg-*", "lon-*"], latency_ms: 95}
  - {between: ["lon-*", "nyc-*"], latency_ms: 35}
  - {between: ["nyc-*", "syd-*"], latency_ms: 100}
  - {between: ["dmz-{city}", "{city}-*"], latency_ms: 1}
topics:
  trades/equity: {publishers: [lon-primary], subscribers: [syd-primary, syd-dr]}
  prices/fx: {publishers: ["*-primary"], subscribers: ["dmz-*"], max_latency_ms: 200}
  payments/npp: {publishers: [dmz-syd], subscribers: [syd-primary], max_latency_ms: 10}
colours:
  green: []
  pacific-cable: [{between: ["nyc-*", "syd-*"]}]
  sydney-down: [syd-primary, syd-backup]
failures:
  tolerate: [{links: 1}, {brokers: 1, among: {except: [syd-dr, dmz-syd, dmz-lon]}}]
  takeover: {"{city}-primary": ["{city}-backup"], syd-primary: [syd-backup, syd-dr]}
"""
PIPELINE = """\
momlint: 1
brokers:
  "mqtt-{n}": {for_each: {n: 1..4}}
  "station-{n}": {for_each: {n: 001..008}, transit: false}
  scada: {transit: false}
  historian: {transit: false}
links:
  - {between: ["station-*", mqtt-1], alternatives: {mqtt-1: [mqtt-2, mqtt-3, mqtt-4]}, latency_ms: 650}
  - {between: ["mqtt-*", scada], latency_ms: 2}
  - {between: ["mqtt-*", historian], latency_ms: 2}
topics:
  "spBv1.0/pipeline/DDATA/#":
    {publishers: ["station-*"], subscribers: [scada, historian], max_latency_ms: 10000}
  "spBv1.0/pipeline/NCMD/station-{n}": {publishers: [scada], subscribers: ["station-{n}"]}
  "spBv1.0/STATE/scada": {publishers: [scada], subscribers: ["station-*"]}
failures:
  tolerate: {brokers: 3, among: ["mqtt-*"]}
routing: {protocol: relay}
"""
_RETAIL = CHECKOUT / "examples" / "topologies" / "retail"
RETAIL = (_RETAIL / "topology.yaml").read_text().replace("deployment: deploy\ndesign: true\n", "")

#: The text of each estate, and a part of it with its faulty replacement.
ESTATES = {
    "bank": (BANK, '  - {between: ["hkg-*", "lon-*"], latency_ms: 95}\n', ""),
    "pipeline": (PIPELINE, "mqtt-3, mqtt-4]", "mqtt-3]"),
    "retail": (RETAIL, '  - {between: ["hub-{region}-a", "hub-{region}-b"], latency_ms: 2}\n', ""),
}


def write_estate(folder: Path, name: str, *, has_mistake: bool) -> str:
    """Write an estate, and return the path of its topology file."""
    text, sound, faulty = ESTATES[name]
    assert sound in text
    (folder / "stores.csv").write_bytes((_RETAIL / "stores.csv").read_bytes())
    (folder / "topology.yaml").write_text(text.replace(sound, faulty) if has_mistake else text)
    return str(folder / "topology.yaml")
