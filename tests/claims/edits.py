"""Generates the tiny files in which `search` looks for a witness. Each edit changes a document in place."""

from itertools import combinations, pairwise

from tests.reference import bridged_copies, bridged_generator, bridged_levels, bridged_mixed
from tests.reference.bridged import Reference
from tests.reference.bridged_networks import NETWORK_EDITS, any_broker, skeleton
from tests.reference.routed import RoutedNetwork
from tests.reference.routed_generator import neighbours_of
from tests.reference.routed_levels import planned_again
from tests.reference.routed_rules import add_tags, random_rule
from tests.reference.routed_specs import random_spec


def _entry(document):
    return next(iter(document["topics"].values()))


def _failures(document):
    return document.setdefault("failures", {})


def _tolerating(key):
    """Return an edit that lets one link, broker, group, site, zone or cluster fail."""

    def edit(document, rng):
        case, broker = {key: 1}, any_broker(document, rng)
        clusters = [server["cluster"] for server in document["brokers"].values() if "cluster" in server]
        if key == "groups":
            document["groups"] = {"rack": [rng.choice([broker, broker, rng.choice(document["links"])["id"]])]}
        elif key in ("sites", "zones") and not clusters:
            for name in (broker, rng.choice([broker, any_broker(document, rng)])):
                document["brokers"][name][key.removesuffix("s")] = "north"
        elif key == "brokers" and not clusters and rng.random() < 0.6:
            case["among"] = [broker]
        _failures(document)["tolerate"] = case

    return edit


def _own_tolerance(document, rng):
    rng.choice(_TOLERANCE_EDITS[:2])(document, rng)
    _entry(document)["tolerate"] = document["failures"].pop("tolerate")


def _colour(document, rng):
    _failures(document)["colours"] = {
        "red": [rng.choice([any_broker(document, rng), rng.choice(document["links"])["id"]])]
    }


def _takeover(document, rng):
    entry = _entry(document)
    broker = rng.choice([*entry["publishers"], *entry["subscribers"]])
    _failures(document)["takeover"] = {broker: [rng.choice([name for name in document["brokers"] if name != broker])]}
    document["failures"]["colours"] = {"red": [broker]}


def _unprotected(document, rng):
    if "tolerate" not in _failures(document):
        rng.choice(_TOLERANCE_EDITS[:2])(document, rng)
    entry = _entry(document)
    document["failures"]["unprotected"] = [rng.choice([*entry["publishers"], *entry["subscribers"]])]


def _budget(document, rng):
    if rng.random() < 0.5:
        _entry(document)["max_hops"] = rng.randint(1, 2)
        return
    for link in document["links"]:
        link.setdefault("latency_ms", rng.choice([0, 1, 3]))
    _entry(document)["max_latency_ms"] = rng.choice([1, 2, 4])


_TOLERANCE_EDITS = [*map(_tolerating, ("links", "brokers", "groups", "sites"))]
_FAILURE_EDITS = [*_TOLERANCE_EDITS, _own_tolerance, _colour, _takeover, _unprotected]


# Bridged files


def bridged_start(rng):
    document = skeleton(rng)
    publisher = any_broker(document, rng)
    reached = sorted(Reference(document).normal.network.reachable(publisher) - {publisher})
    subscriber = rng.choice(reached or [name for name in document["brokers"] if name != publisher])
    document["topics"] = {rng.choice(["a/x", "a/x", "a/#"]): {"publishers": [publisher], "subscribers": [subscriber]}}
    return document


def _never(document, rng):
    entry = _entry(document)
    others = [name for name in document["brokers"] if name not in (*entry["publishers"], *entry["subscribers"])]
    entry["never"] = [rng.choice(others)]


def _durable(document, rng):
    _entry(document)["durable"] = True
    for link in document["links"]:
        link.setdefault("durable", rng.random() < 0.8)


def _backlog(document, rng):
    _entry(document).update(durable=True, max_outage="1min", rate="1/s")
    for link in document["links"]:
        limits = {"max_messages": rng.choice([10, 100, 100]), "max_age": rng.choice(["10s", "1h", "1h"])}
        link.update(durable=True, backlog=limits)


def _bridged_rule(document, rng):
    rng.choice([bridged_generator.add_stays_within, bridged_generator.add_hops_within, bridged_levels.add_survives])(
        document, rng
    )


def _demand(document, rng):
    """Let the links forward on demand, and add a subscriber that creates some."""
    for link in document["links"]:
        link.setdefault("demand_hops", rng.choice([1, 2, 3]))
    document["subscriptions"] = [{"at": any_broker(document, rng), "filter": "a/#"}]


def _other_syntax(document, rng):
    document["routing"]["syntax"] = rng.choice(["amqp", "nats"])
    rng.choice(document["links"])["topics"] = [{"filter": "*"}]


def _one_cluster(document, rng):
    """Replace a broker with three members. A failure that named it then stops all of them."""
    bridged_mixed.as_rabbitmq(document)
    name = rng.choice([*document["brokers"]])
    broker = document["brokers"].pop(name)
    for number, zone in enumerate(rng.choice(["abc", "aab", "aaa"])):
        document["brokers"][f"{name}-{number}"] = broker | {"cluster": name, "zone": zone}
    if rng.random() < 0.5:
        _entry(document)["replicas"] = 3
    _failures(document)["tolerate"] = rng.choice([{"brokers": 1, "among": [name]}, {"zones": 1}, {"clusters": 1}])


def add_restarts(document, rng):
    """Let any broker restart. That needs a durable entry, and can leave a link at its standby."""
    broker = any_broker(document, rng)
    journal = {"publishers": [broker], "subscribers": [broker], "durable": True}
    document.setdefault("topics", {})["journal"] = journal
    _failures(document)["tolerate"] = {"restarts": 1}
    document["failures"].pop("colours", None)


def restate(document, claim, rng):
    """Replace the claims of a file with one that depends on whether a publisher's messages reach some broker."""
    topic, entry = next(iter(document.get("topics", {"a/x": {}}).items()))
    publisher = rng.choice(entry.get("publishers") or [*document["brokers"]])
    others = [name for name, broker in document["brokers"].items() if name != publisher and "cluster" not in broker]
    target = rng.choice([*entry.get("subscribers", ()), *entry.get("never", ()), rng.choice(others)])
    entry = {key: entry[key] for key in ("tolerate", "replicas") if key in entry} | {"publishers": [publisher]}
    document["topics"] = {topic: entry}
    document.pop("specs", None)
    document.pop("rules", None)
    # A second path tells by its duplicate, its delay or its outage whether the first one delivers.
    direct = {"id": "link90", "from": publisher, "to": target, "forgets": True}
    document["links"] = [link for link in document["links"] if link["id"] != direct["id"]]
    if claim == "never":
        entry |= {"subscribers": [publisher], "never": [target]}
        return
    entry["subscribers"] = [rng.choice([publisher, target]) if claim in ("specifications", "custom rules") else target]
    if claim in ("duplicates", "budgets", "durable") and rng.random() < 0.5:
        entry["arrives_as"] = "#"
    if claim == "loops":
        document["links"].append(direct | {"from": target, "to": publisher, "echo": True})
    elif claim == "duplicates":
        document["links"].append(direct)
    elif claim == "budgets":
        document["links"] = [{"latency_ms": 1} | link for link in document["links"]] + [direct | {"latency_ms": 50}]
        entry |= {"max_latency_ms": 10, "duplicates": "allow"}
    elif claim == "durable":
        document["links"] = [{"durable": True} | link for link in document["links"]] + [direct | {"durable": False}]
        entry |= {"durable": True, "duplicates": "allow"}
    elif claim == "specifications":
        document["specs"] = [{"ctl": f"src = {publisher} -> {rng.choice(['AF loc =', 'AG loc !='])} {target}"}]
    elif claim == "custom rules":
        for name, broker in document["brokers"].items():
            broker["tags"] = ["overseas" if name == target else "home"]
        document["rules"] = {"stays-within": {"brokers": {"tags": ["home"]}}}


BRIDGED_CLAIM_EDITS = {
    "never": _never,
    "budgets": _budget,
    "durable": _durable,
    "specifications": bridged_generator.add_specification,
    "custom rules": _bridged_rule,
}
BRIDGED_EDITS = [
    *(edit for edit, _ in NETWORK_EDITS),
    *(edit for edit, _ in bridged_copies.COPY_EDITS[2:]),
    *(edit for edit, _ in bridged_mixed.OUTAGE_EDITS[1:4]),
    *_FAILURE_EDITS,
    _durable,
    _backlog,
    _demand,
    _other_syntax,
    _one_cluster,
    add_restarts,
]


# Routed files


def routed_start(rng):
    names = ["east", "west", "north", "south", "mill"][: rng.randint(3, 5)]
    pairs = [*pairwise(names)]
    pairs += [pair for pair in combinations(names, 2) if pair not in pairs and rng.random() < 0.45]
    links = [{"id": f"link{number}", "between": [*pair]} for number, pair in enumerate(pairs, 1)]
    publisher, subscriber = rng.sample(names, 2)
    topics = {"jobs": {"publishers": [publisher], "subscribers": [subscriber]}}
    return {"momlint": 1, "brokers": {name: {} for name in names}, "links": links, "topics": topics}


def _routing(document):
    return document.setdefault("routing", {})


def _routing_key(key, value):
    def edit(document, rng):
        if key == "metric":
            for link in document["links"]:
                link.setdefault("latency_ms", rng.choice([1, 2, 5]))
        if key == "uplinks":
            document["brokers"][_entry(document)[rng.choice(["publishers", "subscribers"])][0]]["transit"] = False
        if key == "static_rows":
            _static_row(document, rng)
        if key in ("static_rows", "after_failure") and "failures" not in document:
            _colour(document, rng)
        _routing(document)[key] = value

    return edit


def _static_row(document, rng):
    dest = rng.choice([_entry(document)["subscribers"][0]] * 3 + [any_broker(document, rng)])
    broker = rng.choice([name for name in document["brokers"] if name != dest])
    via = rng.choice(neighbours_of(document, broker))
    _routing(document).setdefault("tables", {})[broker] = {via: [dest]}


def _only_tables(document, rng):
    for _ in range(3):
        _static_row(document, rng)
    document["routing"]["protocol"] = "tables"


def _recovery(document, rng):
    _failures(document)["colours"] = {"green": [], "red": [rng.choice(document["links"])["id"]]}
    tables = {}
    for broker in document["brokers"]:
        rows = [
            {"to": "*", "via": rng.choice(neighbours_of(document, broker)), "colours": [name]}
            for name in ("green", "red")
        ]
        tables[broker] = rows
    document["failures"]["recovery"] = tables


def _planned(document, rng):
    """Give a second entry a failure that the first need not survive, and plan the recovery tables for it."""
    entry = _entry(document)
    document["topics"]["urgent"] = {"publishers": entry["publishers"], "subscribers": entry["publishers"]}
    document["topics"]["urgent"]["tolerate"] = {"links": 1}
    document["failures"] = {"colours": {"green": []}}
    document.update(planned_again(document))


def _link_key(key, *values):
    def edit(document, rng):
        rng.choice(document["links"])[key] = rng.choice(values)

    return edit


def _broker_key(key, value):
    def edit(document, rng):
        document["brokers"][any_broker(document, rng)][key] = value

    return edit


def _routed_specification(document, rng):
    document["specs"] = [random_spec(rng, RoutedNetwork(document), "spec")]


def _routed_rule(document, rng):
    add_tags(rng, document)
    document["rules"] = [random_rule(rng, RoutedNetwork(document), 1)]


ROUTED_CLAIM_EDITS = {"budgets": _budget, "specifications": _routed_specification, "custom rules": _routed_rule}
ROUTED_EDITS = [
    *_FAILURE_EDITS,
    *[_static_row] * 3,
    _only_tables,
    _recovery,
    _planned,
    _routing_key("metric", "latency"),
    _routing_key("after_failure", "keep"),
    _routing_key("uplinks", "one"),
    _routing_key("static_rows", "withdraw"),
    _link_key("cost", 3, 5),
    _link_key("latency_ms", 5, 9),
    _broker_key("transit", False),
    _broker_key("processing_ms", 5),
]
