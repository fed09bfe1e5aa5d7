"""Designs that are drawn as reference architectures. Each has an edit that makes it fail."""

from pathlib import Path

from tests.support.paths import CHECKOUT

REGIONS = """\
momlint: 1
routing: {product: kafka}
brokers:
  "{region}-{tier}-{z}{n}":
    for_each: {region: [north, south], tier: [in, out], z: [a, b, c], n: 1..2}
    cluster: "{region}-{tier}"
    site: "{region}"
    zone: "{region}-{z}"
    rack: "{z}"
links:
  - {from: "*-in", to: "*-out", topics: [fares], kind: identity}
topics:
  fares: {publishers: ["*-in"], subscribers: [north-out], replicas: 3, min_insync_replicas: 2, durable: true}
failures:
  tolerate: [{zones: 1}, {sites: 1}]
  takeover: {north-in: [south-in], south-in: [north-in], north-out: [south-out]}
"""
STRETCHED = """\
momlint: 1
routing: {product: kafka}
brokers:
  "k-{s}{n}": {for_each: {s: [paris, lyon, lille], n: 1..5}, cluster: ledger, site: "{s}", rack: "{s}"}
  "audit-{n}": {for_each: {n: 1..3}, cluster: audit, site: nice}
  till:
links:
  - {from: ledger, to: audit, topics: [payments], kind: identity}
  - {from: till, to: ledger, topics: [payments], kind: identity}
topics:
  payments: {publishers: [till], subscribers: [ledger, audit], replicas: 3, min_insync_replicas: 2}
failures: {tolerate: {sites: 1}, unprotected: [audit]}
"""
FLEET = """\
momlint: 1
routing: {product: mosquitto}
brokers:
  "server-{c}": {for_each: {c: [main, backup]}, site: "{c}"}
  "control-{c}": {for_each: {c: [main, backup]}, site: "{c}"}
  office:
  "pump-{n}": {for_each: {n: 1..8}}
links:
  - {from: "pump-*", to: server-main, alternatives: {server-main: [server-backup]}, topics: ["data/#"]}
  - {from: server-main, to: "pump-*", alternatives: {server-main: [server-backup]}, topics: ["commands/#"]}
  - {from: "server-*", to: "control-*", topics: ["data/#"]}
  - {from: "control-*", to: "server-*", topics: ["commands/#"]}
  - {from: "server-*", to: office, topics: ["data/#"]}
topics:
  "data/#": {publishers: ["pump-*"], subscribers: [control-main, office]}
  "commands/#": {publishers: [control-main], subscribers: ["pump-*"]}
failures:
  tolerate: {brokers: 1, among: ["server-*", "control-*"]}
  takeover: {control-main: [control-backup]}
"""
PLANTS = """\
momlint: 1
routing: {product: kafka}
brokers:
  "plant-{p}-{z}": {for_each: {p: 01..12, z: [a, b, c]}, cluster: "plant-{p}", site: "p{p}", zone: "p{p}-{z}"}
  "core-{z}": {for_each: {z: [a, b, c]}, cluster: core, site: centre, zone: "centre-{z}"}
links:
  - {from: "plant-*", to: core, topics: [readings], kind: identity}
topics:
  readings: {publishers: ["plant-*"], subscribers: [core], replicas: 3, min_insync_replicas: 2}
failures: {tolerate: {zones: 1}}
"""
AWKWARD_NAMES = """\
momlint: 1
routing: {product: rabbitmq}
brokers:
  "production-order-management-{r}-node-{z}":
    for_each: {r: [europe-west-frankfurt, north-america-east-virginia], z: [a, b, c]}
    cluster: "production-order-management-{r}"
    site: "<b>{r}</b> & co"
    zone: "{r}-availability-zone-{z}"
  shop: {site: "</svg><script>alert(1)</script>"}
links:
  - {from: shop, to: production-order-management-europe-west-frankfurt, kind: shovel}
topics:
  "orders.international.wholesale.confirmed.#":
    {publishers: [shop], subscribers: [production-order-management-europe-west-frankfurt], replicas: 3}
failures: {tolerate: {zones: 1}}
"""

SHOPS = """\
momlint: 1
routing: {product: mosquitto}
brokers:
  hub:
  standby:
  "shop-{n}": {for_each: {n: 1..3}}
links:
  - from: "shop-{n}"
    to: hub
    alternatives: {hub: [standby]}  # the second address of the bridge
    topics: [{filter: "sales/#", add: "shops/{n}/"}]
  - {from: hub, to: "shop-{n}", alternatives: {hub: [standby]}, topics: ["prices/#"]}
topics:
  "sales/#":
    for_each: "shop-{n}"
    publishers: ["shop-{n}"]
    subscribers: [hub]
    arrives_as: "shops/{n}/sales/#"
    never_others: ["shop-*"]
  "prices/#": {publishers: [hub], subscribers: ["shop-*"]}
failures:
  tolerate: {brokers: 1, among: [hub, standby]}
  takeover: {hub: [standby]}
"""
TIEBREAKER = """\
momlint: 1
routing: {product: kafka}
brokers:
  "a-b{n}": {for_each: {n: 1..3}, cluster: main, zone: a, rack: a, roles: [broker]}
  "a-c{n}": {for_each: {n: 1..2}, cluster: main, zone: a, roles: [controller]}
  judge: {cluster: main, zone: middle, roles: [controller]}
  "b-b{n}": {for_each: {n: 1..3}, cluster: main, zone: b, rack: b, roles: [broker]}
  "b-c{n}": {for_each: {n: 1..2}, cluster: main, zone: b, roles: [controller]}
topics:
  ledger: {publishers: [main], subscribers: [main], replicas: 4, min_insync_replicas: 2}
failures: {tolerate: {zones: 1}}
"""
BOATS = """\
momlint: 1
routing: {product: nats}
brokers:
  "port-{sea}-{n}": {for_each: {sea: [north, baltic, irish], n: 1..3}, cluster: "port-{sea}", site: "{sea}"}
  "boat-{sea}-{b}": {for_each: {sea: [north, baltic, irish], b: 1..8}, site: "{sea}"}
links:
  - {between: ["port-*", "port-*"], kind: gateway}
  - {between: ["boat-{sea}-{b}", "port-{sea}"], kind: leaf, topics: ["log.{sea}.{b}.>"], durable: true}
topics:
  "log.{sea}.{b}.>": {publishers: ["boat-{sea}-{b}"], subscribers: ["port-{sea}"], replicas: 3, durable: true}
"""
RENAMED = """\
momlint: 1
routing: {product: mosquitto}
brokers:
  "mill-{m}": {for_each: {m: 1..4}}
  relay:
  lake: {external: true}
links:
  - {from: "mill-{m}", to: relay, topics: ["mills/{m}/#"], durable: true, backlog: {max_messages: 5000}}
  - {from: relay, to: "mill-{m}", topics: ["cmd/{m}/#"]}
  - {from: relay, to: lake, topics: [{filter: "mills/#", to: readings}], durable: true}
  - {from: lake, to: relay, topics: [{filter: "orders/#", strip: "orders/", add: "cmd/"}]}
topics:
  "mills/{m}/#":
    {publishers: ["mill-{m}"], subscribers: [lake], arrives_as: readings, durable: true, rate: 1/s, max_outage: 2min}
  "orders/{m}/#": {publishers: [lake], subscribers: ["mill-{m}"], arrives_as: "cmd/{m}/#"}
"""
RING = """\
momlint: 1
routing: {product: mosquitto}
brokers: [first, second, third]
links:
  - {from: first, to: second, topics: ["news/#"]}
  - {from: second, to: third, topics: ["news/#"]}
  - {from: third, to: first, topics: ["replies/#"]}
topics:
  "news/#": {publishers: [first], subscribers: [third]}
"""


def _starter(name: str) -> str:
    return (CHECKOUT / "examples" / "designs" / f"{name}.yaml").read_text(encoding="utf-8")


#: The text of each design, and a part of it with its faulty replacement.
DESIGNS = {
    "kafka": (_starter("kafka-zones"), 'rack: "{z}"', ""),
    "mosquitto": (SHOPS, "alternatives: {hub: [standby]}  ", ""),
    "nats": (_starter("nats-zones"), 'rack: "{z}"', ""),
    "rabbitmq": (_starter("rabbitmq-zones"), "replicas: 3", "replicas: 2"),
    "regions": (REGIONS, 'rack: "{z}"', ""),
    "stretched": (STRETCHED, ', rack: "{s}"', ""),
    "fleet": (FLEET, '"server-*", to: office', "server-main, to: office"),
    "plants": (PLANTS, "min_insync_replicas: 2", "min_insync_replicas: 3"),
    "tiebreaker": (TIEBREAKER, "zone: middle", "zone: a"),
    "boats": (BOATS, '.>"], durable: true', '.>"]'),
    "renamed": (RENAMED, "from: relay, to: lake", "from: relay, to: mill-1"),
    "ring": (RING, "replies/#", "news/#"),
    "routes": (_starter("nats"), '- {between: ["hub-amer-*", "hub-emea-*"], kind: gateway}', ""),
    "awkward-names": (AWKWARD_NAMES, "{zones: 1}", "{sites: 1}"),
}


def write_design(folder: Path, name: str, *, has_mistake: bool) -> str:
    """Write a design, and return the path of its topology file."""
    text, sound, faulty = DESIGNS[name]
    assert sound in text
    (folder / "topology.yaml").write_text(text.replace(sound, faulty) if has_mistake else text, encoding="utf-8")
    return str(folder / "topology.yaml")
