"""Builds small NATS designs with three regional clusters."""

REGIONS = '"{r}-{n}": {for_each: {r: [us, eu, ap], n: 1..3}, cluster: "{r}", site: "{r}", zone: "{r}-{n}"}'
STRETCHED = '"xr-{r}": {for_each: {r: [us, eu, ap]}, cluster: xr, site: "{r}", zone: "{r}-1"}'
DEPOTS = '"depot-{n}": {for_each: {n: 1..5}}'
GATEWAYS = "{between: [[us, eu, ap], [us, eu, ap]], kind: gateway}"
WITH_XR = f"{GATEWAYS}, {{between: [xr, [us, eu, ap]], kind: gateway}}"
LEAVES = "{between: [us, eu], kind: leaf}, {between: [ap, eu], kind: leaf}"
SOURCES = LEAVES.replace("leaf", "leaf, durable: true")
SITE = "tolerate: {sites: 1}, takeover: {us: [eu], eu: [ap]}"
ZONE = "tolerate: {zones: 1}"
US_TO_EU = '"stock.>": {publishers: [us], subscribers: [eu], replicas: 3%s}'
AT_US = "publishers: [us], subscribers: [us]"


def design(*topics: str, brokers: str = "", links: str = GATEWAYS, failures: str = ZONE, more: str = "") -> str:
    """Return three regional clusters, with further `brokers`."""
    lines = ["momlint: 1", "routing: {product: nats}", "brokers:", f"  {REGIONS}", f"  {brokers}", f"links: [{links}]"]
    lines += ["topics:", *(f"  {topic}" for topic in topics), f"failures: {{{failures}}}", more]
    return "\n".join(lines) + "\n"


def stretched(*topics: str, failures: str = SITE) -> str:
    return design(*topics, brokers=STRETCHED, links=WITH_XR, failures=failures)


def with_depots(topic: str, keys: str = "", failures: str = ZONE) -> str:
    links = f'{GATEWAYS}, {{between: ["depot-*", us], kind: leaf{keys}}}'
    return design(topic, brokers=DEPOTS, links=links, failures=failures)
