"""Makes random working deployments, and the edits that change one of their lines."""

from __future__ import annotations

from collections.abc import Iterator
from random import Random

from tests.cli.drafting.model import Binding, Bridge, Deployment, Rule

PRODUCTS = ("Mosquitto", "Mosquitto fleet", "NATS", "RabbitMQ", "MirrorMaker 2", "ActiveMQ")
_NAMES = ("berlin", "lisbon", "central", "depot", "harbour", "north", "south", "oslo")
_FAMILIES = ("telemetry", "alarms", "orders", "prices", "cmd", "status", "invoices", "metrics")
_ENDINGS = ("eu/latest", "us/latest", "eu/old", "total")
_FILTERS = ("{}/#", "{}/#", "{}/#", "{}/eu/#", "{}/+/latest", "{}/eu/latest")
_EXPRESSIONS = ("{}.*", "{}.*", "{}-.*", "{}-(eu|us)", "{}-eu", "{}-[a-z]+")


def deployment_of(rng: Random, product: str) -> Deployment:
    """Return a deployment without loops, in which some message crosses every bridge."""
    families = rng.sample(_FAMILIES, rng.randint(3, 5))
    if product.startswith("Mosquitto"):
        return _hubs_and_sites(rng, product, families)
    brokers = rng.sample(_NAMES, rng.randint(2, 5))
    bridges = [
        _tree_bridge(rng, product, Bridge(broker, (rng.choice(brokers[:index]),), ()), families)
        for index, broker in enumerate(brokers)
        if index
    ]
    topics = [f"{family}/{ending}" for family in families for ending in _ENDINGS]
    if product == "MirrorMaker 2":
        topics = [family + ending for family in families for ending in ("", "-eu", "-us", "-asia", "-2", ".v2")]
    brokers_with_queues = brokers if product == "RabbitMQ" else ()
    bindings = [
        Binding(broker, f"{family}-inbox", rng.choice(_FILTERS).format(family))
        for broker in brokers_with_queues
        for family in rng.sample(families, rng.randint(1, 2))
    ]
    return Deployment(product, tuple(brokers), tuple(bridges), tuple(topics), tuple(bindings), rng.random() < 0.5)


def _tree_bridge(rng: Random, product: str, bridge: Bridge, families: list[str]) -> Bridge:
    chosen = rng.sample(families, rng.randint(1, 3))
    bridge = bridge._replace(parent=bridge.addresses[0])
    if product == "RabbitMQ":
        rules = [Rule("in", f"{family}/#") for family in chosen]
    elif product == "MirrorMaker 2":
        rules = [Rule("out", rng.choice(_EXPRESSIONS).format(family)) for family in chosen]
    elif product == "ActiveMQ":
        rules = [Rule("out", rng.choice(_FILTERS).format(name), kind=rng.choice(("topic", "queue"))) for name in chosen]
    elif rng.random() < 0.3:
        denied = (Rule(rng.choice(("out", "in")), f"{family}/#", denies=True) for family in chosen[1:])
        return bridge._replace(rules=tuple(denied), is_open=True)
    else:
        rules = [Rule(rng.choice(("out", "in")), rng.choice(_FILTERS).format(family)) for family in chosen]
    return bridge._replace(rules=tuple(rules))


def _hubs_and_sites(rng: Random, product: str, families: list[str]) -> Deployment:
    """Return sites that bridge to hubs. The sites of a fleet are alike, and each has its own prefix."""
    is_fleet = product == "Mosquitto fleet"
    hubs = ["hub-a", "hub-b", "hub-c"][: rng.choice((2, 2, 3))]
    sites = rng.sample(_NAMES, rng.randint(2, 4))
    if is_fleet:
        numbered = [f"site{number:02}" for number in range(1, rng.randint(4, 12))]
        sites = rng.choice((numbered, numbered, [f"edge-{name}" for name in rng.sample(_NAMES, 5)]))
    directions = {family: "in" if index % 2 else "out" for index, family in enumerate(families)}

    def rules(prefix: str) -> tuple[Rule, ...]:
        chosen = rng.sample(families, rng.randint(1, 3))
        return tuple(Rule(directions[family], rng.choice(_FILTERS).format(family), prefix) for family in chosen)

    shared, bridges = rules("sites/SITE/"), []
    for site in sites:
        if is_fleet:
            own = tuple(rule._replace(remote_prefix=f"sites/{site.removeprefix('edge-')}/") for rule in shared)
            addresses = hubs[:1] if rng.random() < 0.05 else hubs
        else:
            own = rules(rng.choice(("", "", f"sites/{site}/")))
            addresses = rng.sample(hubs, rng.choice((1, 2, 2, len(hubs))))
        bridges.append(Bridge(site, tuple(addresses), own))
    prefixes = {"", *(rule.remote_prefix for bridge in bridges for rule in bridge.rules if rule.direction == "in")}
    topics = sorted(f"{prefix}{family}/{end}" for prefix in prefixes for family in families for end in _ENDINGS)
    uplink = (Rule("out", f"{families[0]}/#"), Rule("out", f"sites/+/{families[0]}/#"))
    uplinks = [Bridge(hub, ("cloud",), uplink) for hub in hubs[: rng.choice((0, 0, 1, len(hubs)))]]
    used = [hub for hub in (*hubs, "cloud") if any(hub in bridge.addresses for bridge in (*bridges, *uplinks))]
    brokers = dict.fromkeys((*used, *(bridge.owner for bridge in (*uplinks, *bridges))))
    return Deployment(product, tuple(brokers), (*bridges, *uplinks), tuple(topics))


def edits(rng: Random, deployment: Deployment) -> Iterator[tuple[str, Deployment]]:
    """Yield the kind and the result of each edit."""
    for index, bridge in enumerate(deployment.bridges):
        for kind, edited in _bridge_edits(rng, deployment, bridge):
            yield kind, deployment._replace(bridges=_replaced(deployment.bridges, index, edited))
    for index, binding in enumerate(deployment.bindings):
        for kind, pattern in _patterns(rng, binding.pattern):
            edited = binding._replace(pattern=pattern)
            yield f"{kind} binding", deployment._replace(bindings=_replaced(deployment.bindings, index, edited))
        yield "deleted binding", deployment._replace(bindings=_replaced(deployment.bindings, index))


def _bridge_edits(rng: Random, deployment: Deployment, bridge: Bridge) -> Iterator[tuple[str, Bridge]]:
    for index, address in enumerate(bridge.addresses if deployment.product != "MirrorMaker 2" else ()):
        yield "misspelt address", bridge._replace(addresses=_replaced(bridge.addresses, index, _misspelt(rng, address)))
        if bridge.addresses[1:]:
            yield "deleted address", bridge._replace(addresses=_replaced(bridge.addresses, index))
    if deployment.product in ("RabbitMQ", "ActiveMQ"):
        yield "lower hop limit", bridge._replace(max_hops=1)
    for index, rule in enumerate(bridge.rules):
        for kind, edited in _rule_edits(rng, deployment, rule):
            yield kind, bridge._replace(rules=_replaced(bridge.rules, index, edited))
        # Most products forward everything if a list is empty.
        if bridge.rules[1:]:
            yield "deleted filter", bridge._replace(rules=_replaced(bridge.rules, index))
    if bridge.is_open:
        denied = Rule(rng.choice(("out", "in")), f"{rng.choice(deployment.topics).partition('/')[0]}/#", denies=True)
        yield "further exclusion", bridge._replace(rules=(*bridge.rules, denied))


def _rule_edits(rng: Random, deployment: Deployment, rule: Rule) -> Iterator[tuple[str, Rule]]:
    if deployment.product == "MirrorMaker 2":
        family = next(name for name in _FAMILIES if rule.pattern.startswith(name))
        yield "misspelt filter", rule._replace(pattern=rule.pattern.replace(family, _misspelt(rng, family)))
        yield "narrower filter", rule._replace(pattern=rng.choice(_EXPRESSIONS[2:]).format(family))
        return
    for kind, pattern in _patterns(rng, rule.pattern):
        # A policy selects whole exchanges.
        if deployment.product != "RabbitMQ" or kind == "misspelt":
            yield f"{kind} filter", rule._replace(pattern=pattern)
    if deployment.product.startswith("Mosquitto"):
        yield "wrong direction", rule._replace(direction="in" if rule.direction == "out" else "out")
    if deployment.product == "ActiveMQ":
        yield "wrong kind", rule._replace(kind="queue" if rule.kind == "topic" else "topic")
    if rule.remote_prefix:
        yield "misspelt prefix", rule._replace(remote_prefix=_with_misspelt_level(rng, rule.remote_prefix))


def _patterns(rng: Random, pattern: str) -> Iterator[tuple[str, str]]:
    yield "misspelt", _with_misspelt_level(rng, pattern)
    yield "narrower", pattern.replace("+", "eu").replace("#", rng.choice(("+", "+/latest", "latest", "eu/#")))


def _with_misspelt_level(rng: Random, pattern: str) -> str:
    levels = pattern.split("/")
    index = rng.choice([index for index, level in enumerate(levels) if level.isalnum()])
    return "/".join(_replaced(tuple(levels), index, _misspelt(rng, levels[index])))


def _misspelt(rng: Random, word: str) -> str:
    index = rng.randrange(1, len(word))
    return word[:index] + rng.choice(("", word[index] * 2, "x")) + word[index + 1 :]


def _replaced(items: tuple, index: int, *new: object) -> tuple:
    return (*items[:index], *new, *items[index + 1 :])
