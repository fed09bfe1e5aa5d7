"""The table of keys against claims. A row is a key that changes forwarding, storage or failures.

A cell that this module does not explain needs a *witness* in ``witnesses.jsonl``: a small file in which the key changes
the reference's answer to the claim. `search` finds one, and lists the remaining cells in ``open.txt``.
Every other key has a reason in `NO_ROWS`.
"""

import json
from itertools import groupby
from pathlib import Path
from typing import NamedTuple

from tests.claims.answers import CLAIMS

WITNESSES = Path(__file__).with_name("witnesses.jsonl")
#: The cells that have neither a witness nor a reason. Each line has a kind, a key and the claims.
OPEN = Path(__file__).with_name("open.txt")


class Cell(NamedTuple):
    kind: str
    key: str
    claim: str


class Reason(NamedTuple):
    """Why a key cannot matter to a claim."""

    text: str


class Limit(NamedTuple):
    """The limit that the verdict names when a key meets a claim, and a file that gets it."""

    name: str
    file: str


class Elsewhere(NamedTuple):
    """The reference does not define how a key meets a claim. The tests in a `path` have their own expected values."""

    path: str


def only(*claims, reason):
    """Return a row in which all but some claims have one reason."""
    return {claim: Reason(reason) for claim in CLAIMS if claim not in claims}


_CHAIN = """\
momlint: 1
routing: {protocol: relay}
brokers: [shop, hq]
links:
  - {id: fibre, from: shop, to: hq, durable: true, deduplicated: true}
  - {id: radio, from: shop, to: hq, durable: false, deduplicated: true}
topics:
  sales: {publishers: [shop], subscribers: [hq], durable: true}
"""
_LATER_OUTAGE = Limit("outage-during-failure", _CHAIN + "failures: {tolerate: {links: 1}}\n")
_NO_DEDUPLICATION = Limit("deduplication-in-specifications", _CHAIN + 'specs: [{ctl: "src = shop -> AF loc = hq"}]\n')

_TIME = only("budgets", reason="a proof covers every order of arrival, so only a budget reads a time")
_ROOM = only("durable", reason="it describes a backlog, and only `durable` lets a message wait")
#: An outage is not combined with another failure.
_FAILURE = {"durable": _LATER_OUTAGE}
_STORES = "tests/analysers/stores"
_STORE = {
    **only("delivery", reason="a stopped store only takes copies away"),
    **dict.fromkeys(("budgets", "durable", "specifications", "custom rules"), Elsewhere(_STORES)),
}

#: The rows of bridged files, with the cells that need no witness.
BRIDGED = {
    **{f"link.{name}": {} for name in ("between", "topics", "syntax", "kind", "connection", "max_hops", "counter")},
    **{f"link.{name}": {} for name in ("demand_hops", "echo", "alternatives", "returns", "choice", "unguarded")},
    "link.forgets": {},
    "link.deduplicated": {"specifications": _NO_DEDUPLICATION},
    "link.per_subscription": only("duplicates", reason="it only multiplies the copies on a link")
    | {"duplicates": Elsewhere("tests/analysers/bridged/test_brute.py")},
    "link.latency_ms": _TIME,
    "link.durable": _ROOM,
    "link.backlog": _ROOM,
    "backlog.max_messages": _ROOM,
    "backlog.max_age": _ROOM,
    **{f"filter.{name}": {} for name in ("strip", "add", "deny", "to")},
    **{f"choice.{name}": {} for name in ("alternative", "optional", "fallback")},
    **{f"guard.{name}": {} for name in ("split_horizon", "hops", "visited", "once")},
    "routing.product": {},
    "routing.syntax": {},
    "broker.transit": {},
    "broker.guard": {},
    "broker.prefix": {},
    "broker.external": {},
    "broker.processing_ms": _TIME,
    "broker.version": only("duplicates", reason="it only decides whether Mosquitto sends a copy for each filter")
    | {"duplicates": Elsewhere("tests/model/topology/test_product_facts.py")},
    "broker.cluster": _FAILURE,
    "broker.rack": _STORE,
    "broker.roles": _STORE,
    "topic.replicas": {claim: cell for claim, cell in _STORE.items() if claim != "custom rules"},
    "topic.min_insync_replicas": _STORE,
    "topic.placement": _STORE,
    "topic.rate": _ROOM,
    "topic.max_outage": _ROOM,
    "topic.tolerate": _FAILURE,
    "file.subscriptions": {},
    **{f"tolerate.{name}": _FAILURE for name in ("links", "brokers", "among", "groups", "sites", "zones", "clusters")},
    "tolerate.restarts": only("durable", reason="a restart ends, so it can only lose stored messages")
    | {"durable": Elsewhere("tests/analysers/stores")},
    "failures.colours": _FAILURE,
    "failures.takeover": {},
    "failures.unprotected": only("delivery", "specifications", reason="it only exempts routes that have no path left"),
}

#: The keys of bridged files are errors in a routed one.
_ROUTED_ROW = {
    "duplicates": Reason("a routed message has one next hop, so it has one copy"),
    "never": Reason("`never` is an error in a routed file"),
    "durable": Reason("`durable` is an error in a routed file"),
}
ROUTED = {
    **{f"link.{name}": _ROUTED_ROW for name in ("between", "cost", "latency_ms")},
    **{f"routing.{name}": _ROUTED_ROW for name in ("protocol", "tables", "metric", "after_failure", "uplinks")},
    "routing.static_rows": _ROUTED_ROW,
    "broker.transit": _ROUTED_ROW,
    "broker.processing_ms": _ROUTED_ROW | only("budgets", *_ROUTED_ROW, reason="no metric counts it"),
    "topic.tolerate": _ROUTED_ROW,
    **{f"tolerate.{name}": _ROUTED_ROW for name in ("links", "brokers", "among", "groups", "sites")},
    **{f"failures.{name}": _ROUTED_ROW for name in ("colours", "recovery", "takeover")},
    "failures.unprotected": _ROUTED_ROW
    | only("delivery", "specifications", *_ROUTED_ROW, reason="it only exempts routes that have no path left"),
}
ROWS = {"bridged": BRIDGED, "routed": ROUTED}

#: The owner of the keys of each model.
OWNERS = {
    "TopologyFile": "file",
    "BrokerEntry": "broker",
    "LinkEntry": "link",
    "FilterEntry": "filter",
    "ChoiceEntry": "choice",
    "BacklogEntry": "backlog",
    "GuardEntry": "guard",
    "RoutingEntry": "routing",
    "FailuresEntry": "failures",
    "TolerateEntry": "tolerate",
    "TopicEntry": "topic",
}
#: The keys and the whole models that have no row, by the reason.
NO_ROWS = {
    "It states a claim, and so belongs to a column": """
        file.topics file.publications file.specs file.queues topic.publishers topic.subscribers topic.arrives_as
        topic.never topic.never_others topic.durable topic.duplicates topic.max_latency_ms topic.max_hops topic.topic
        topic.message InterestEntry LatencyBudgetEntry SpecEntry QueueEntry QueueSubscriberEntry ClientEndEntry
        ClientPublisherEntry ClientSubscriberEntry""",
    "It holds or selects the values of keys that have rows": """
        file.brokers file.links file.routing file.failures file.groups link.from link.to filter.filter filter.to_syntax
        choice.group routing.guard failures.tolerate broker.site broker.zone SplitTakeoverEntry RecoveryRowEntry
        RecoveryFileEntry LinksBetweenEntry""",
    "It is a short form, which the loader replaces with other keys": """
        file.include file.colours file.colors file.scenarios failures.scenarios failures.colors broker.for_each
        broker.where broker.except broker.neighbours broker.publishes broker.subscribes link.for_each link.where
        link.group_by topic.for_each topic.where topic.except topic.min_matches SelectorEntry AttributesEntry""",
    "It is a name or a label, or concerns only the report": """
        file.momlint file.name file.ignore file.findings file.changes link.id link.availability broker.availability
        broker.address broker.tags topic.tags failures.planned IgnoreEntry FindingEntry ChangesEntry PlannedEntry""",
    "It needs the files of a deployment, which the references do not read": """
        file.deployment file.design file.closed broker.config broker.kind broker.hosts broker.assumed link.assumed
        tolerate.machines tolerate.drains failures.domains DeploymentEntry DomainsEntry""",
    "It belongs to a model of clients, sites or a simulation, which has its own claims": """
        file.pubsub file.sites file.delivery file.clients file.simulation CablesEntry ClientEntry ClientsEntry
        DeliveryEntry MessageEntry OspfEntry PcrtEntry PropertyEntry PubsubBrokerEntry PubsubEntry RrlEntry
        SimulationEntry SiteEntry StepEntry TrafficEntry""",
}


def _formula(part):
    """Return a routed formula from JSON. The reference expects tuples, and a list of names after ``in``."""
    if not isinstance(part, list):
        return part
    return tuple(part if part[0] == "in" else map(_formula, part))


def witnesses():
    """Return the file of each cell that has one."""
    files = {}
    for line in WITNESSES.read_text(encoding="utf-8").splitlines():
        record = json.loads(line)
        for spec in record["file"].get("specs", ()):
            spec.update({logic: _formula(spec[logic]) for logic in ("ctl", "ltl") if logic in spec})
        files[Cell(record["kind"], record["key"], record["claim"])] = record["file"]
    return files


def explained():
    """Return the reason, the limit or the other tests of each cell that needs no witness."""
    cells = {}
    for kind, rows in ROWS.items():
        for key, row in rows.items():
            cells |= {Cell(kind, key, claim): content for claim, content in row.items()}
    return cells


def open_cells():
    rows = (line.split(" ", 2) for line in OPEN.read_text(encoding="utf-8").splitlines())
    return {Cell(kind, key, claim) for kind, key, claims in rows for claim in claims.split(", ")}


def write_open_cells():
    rows = groupby(empty_cells(), lambda cell: f"{cell.kind} {cell.key}")
    OPEN.write_text(
        "".join(f"{row} {', '.join(cell.claim for cell in cells)}\n" for row, cells in rows), encoding="utf-8"
    )


def empty_cells():
    filled = witnesses().keys() | explained().keys()
    cells = [Cell(kind, key, claim) for kind, rows in ROWS.items() for key in rows for claim in CLAIMS]
    return [cell for cell in cells if cell not in filled]
