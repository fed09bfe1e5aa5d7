"""Runs a sample of the series of designs with clusters, and checks that the series can find each kind of fault."""

import pytest

from tests.reference import bridged_comparison
from tests.reference.bridged_comparison import check, text_of
from tests.reference.bridged_generator import is_reduced
from tests.reference.cluster_generator import PRODUCTS, generate
from tests.reference.cluster_series import disagreements
from tests.reference.clusters import all_faults, faults_of
from tests.support.budget import seeds

pytestmark = pytest.mark.slow


def members(cluster, zones="abc"):
    return {
        f"{cluster}-{number}": {"cluster": cluster, "site": cluster, "zone": f"{cluster}-{zone}"}
        for number, zone in enumerate(zones, 1)
    }


def flow(source, target):
    return {"id": f"{source}-to-{target}", "from": source, "to": target}


ENTRY = {"publishers": ["east"], "subscribers": ["east"], "replicas": 3}
ORDERS = ENTRY | {"arrives_as": "*orders", "min_insync_replicas": 2, "durable": True}
STANDBY = {
    "momlint": 1,
    "routing": {"product": "kafka"},
    "brokers": members("east") | members("west"),
    "links": [flow("east", "west")],
    "topics": {"orders": ORDERS},
    "failures": {"tolerate": [{"zones": 1}, {"sites": 1}], "takeover": {"east": ["west"]}},
}
SUPERCLUSTER = STANDBY | {
    "routing": {"product": "nats"},
    "links": [{"id": "gateway", "between": ["east", "west"], "kind": "gateway"}],
    "topics": {"orders": ENTRY},
}
THREE_SITES = SUPERCLUSTER | {
    "brokers": STANDBY["brokers"]
    | {f"xr-{site}": {"cluster": "stretched", "site": site, "zone": f"{site}-a"} for site in ("east", "west", "north")},
    "links": [*SUPERCLUSTER["links"], {"id": "further", "between": ["east", "stretched"], "kind": "gateway"}],
    "failures": {"tolerate": {"sites": 1}, "takeover": {"east": ["west"]}, "unprotected": ["west"]},
}
#: Neither `north` nor `south` keeps its quorum without its first zone.
TWO_PATHS = STANDBY | {
    "brokers": STANDBY["brokers"] | members("north", "aab") | members("south", "aab"),
    "links": [flow("east", "north"), flow("east", "south"), flow("north", "west"), flow("south", "west")],
    "topics": {"orders": ENTRY | {"subscribers": ["west"], "arrives_as": "*orders", "duplicates": "allow"}},
    "failures": {"tolerate": {"zones": 1}},
}
#: The durable entry has a client outside `office`, so `spare` needs no copy of what `shop.*` publishes there.
OVERLAP = {
    "momlint": 1,
    "routing": {"product": "rabbitmq"},
    "brokers": {"shop": {}, "office": {}, "spare": {}},
    "links": [item | {"kind": "federation"} for item in (flow("shop", "office"), flow("shop", "spare"))],
    "topics": {
        "shop.orders": {"publishers": ["shop"], "subscribers": ["office"], "durable": True},
        "shop.*": {"publishers": ["office"], "subscribers": ["office"]},
    },
    "failures": {"colours": {"red": ["office"]}, "takeover": {"office": ["spare"]}},
}
#: On real nodes, `east` rejects `orders.eu` while the queue of `orders.#` is down, and the shovel repeats it.
SHARED_EXCHANGE = {
    "momlint": 1,
    "routing": {"product": "rabbitmq"},
    "brokers": members("east") | {"shop": {}, "office": {}},
    "links": [item | {"kind": "shovel"} for item in (flow("shop", "east"), flow("east", "office"))],
}


def beside_safe_queue(topic, subscriber="east", safe_subscriber="east", **keys):
    """Return a design in which only `orders.eu` must survive the loss of a node. `topic` is another entry."""
    safe = {"subscribers": [safe_subscriber], "replicas": 3, "tolerate": {"brokers": 1, "among": ["east"]}}
    other = {"subscribers": [subscriber], **keys}
    at_shop = {"publishers": ["shop"]}
    return SHARED_EXCHANGE | {"topics": {"orders.eu": at_shop | safe, topic: at_shop | other}}


def beside_safe_mirror(*, links=(), failures=None, orders=None, **keys):
    """Return a design in which only `orders` must survive the loss of a zone. `keys` belong to the entry `logs`."""
    route = {"publishers": ["plant"], "subscribers": ["east"]}
    safe = {"replicas": 3, "min_insync_replicas": 2, "tolerate": {"zones": 1}, "arrives_as": "*orders"}
    return {
        "momlint": 1,
        "routing": {"product": "kafka"},
        "brokers": members("east") | {"plant": {}, "shop": {}},
        "links": [*links] or [flow("plant", "east"), flow("shop", "east")],
        "topics": {"orders": route | safe | (orders or {}), "logs": route | {"arrives_as": "*logs"} | keys},
        "failures": failures or {},
    }


IDENTITY = [flow("plant", "east") | {"kind": "identity"}]
ORDERS_VIA_SHOP = [flow("plant", "shop") | {"topics": ["orders"]}, flow("shop", "east")]
ONLY_ORDERS = [flow("plant", "east") | {"topics": ["orders"]}, flow("plant", "shop")]
EXAMPLES = {
    "weak-mirror-beside": (beside_safe_mirror(replicas=1), {"store"}),
    "mirror-without-a-spare-replica": (beside_safe_mirror(replicas=3, min_insync_replicas=3), {"store"}),
    "mirror-published-at-the-target": (beside_safe_mirror(links=IDENTITY, publishers=["plant", "east"]), {"store"}),
    "weak-mirror-on-the-way": (
        beside_safe_mirror(
            links=[flow("plant", "east"), flow("east", "shop")], orders={"subscribers": ["shop"]}, replicas=1
        ),
        {"store"},
    ),
    "safe-mirror-beside": (beside_safe_mirror(replicas=2), set()),
    "raised-mirror-beside": (beside_safe_mirror(), set()),
    "raised-mirror-of-a-published-topic": (beside_safe_mirror(publishers=["plant", "east"]), set()),
    "weak-mirror-in-another-flow": (beside_safe_mirror(publishers=["shop"], replicas=1), set()),
    "weak-mirror-elsewhere": (beside_safe_mirror(links=ONLY_ORDERS, subscribers=["shop"], replicas=1), set()),
    "weak-mirror-in-the-other-direction": (
        beside_safe_mirror(
            links=[flow("plant", "east"), flow("east", "plant")],
            orders={"publishers": ["east"], "subscribers": ["plant"]},
            replicas=1,
        ),
        set(),
    ),
    "second-path-around-a-weak-mirror": (
        beside_safe_mirror(links=[flow("plant", "east"), *ORDERS_VIA_SHOP], orders={"duplicates": "allow"}, replicas=1),
        set(),
    ),
    "weak-mirror-only-after-a-failover": (
        beside_safe_mirror(
            failures={"colours": {"red": ["shop"]}, "takeover": {"shop": ["plant"]}}, publishers=["shop"], replicas=1
        ),
        set(),
    ),
    "weak-queue-beside": (beside_safe_queue("orders.#", replicas=1), {"store"}),
    "classic-queue-beside": (beside_safe_queue("orders.#"), {"store"}),
    "weak-queue-on-the-way": (beside_safe_queue("orders.#", safe_subscriber="office", replicas=1), {"store"}),
    "safe-queue-beside": (beside_safe_queue("orders.#", replicas=3), set()),
    "weak-queue-of-another-topic": (beside_safe_queue("orders.us", replicas=1), set()),
    "weak-queue-elsewhere": (beside_safe_queue("orders.#", subscriber="office", replicas=1), set()),
    "standby": (STANDBY, set()),
    "copies-share-a-zone": (
        STANDBY | {"brokers": members("east", "aabbcc") | members("west")},
        {"store", "lost-write"},
    ),
    "too-many-copies": (STANDBY | {"topics": {"orders": ORDERS | {"replicas": 4}}}, {"store"}),
    "no-takeover": (STANDBY | {"failures": {"tolerate": {"sites": 1}}}, {"stranded"}),
    "reversed-mirror": (STANDBY | {"links": [flow("west", "east")]}, {"empty-standby"}),
    "other-name": (STANDBY | {"topics": {"orders": ENTRY | {"durable": True}}}, {"empty-standby", "lost-write"}),
    "meta-group": (SUPERCLUSTER, {"store"}),
    "lost-origin": (THREE_SITES, {"store"}),
    "placed-origin": (THREE_SITES | {"topics": {"orders": ENTRY | {"placement": "stretched"}}}, set()),
    "remote-publishers": (
        THREE_SITES | {"topics": {"orders": ENTRY | {"placement": "stretched", "durable": True}}},
        {"not-durable", "outage-during-failure"},
    ),
    "two-numbers": (THREE_SITES | {"topics": {"a.*": ENTRY, "a.b": ENTRY | {"replicas": 1}}}, {"impossible-stream"}),
    "reader-without-origin": (
        THREE_SITES
        | {
            "topics": {
                "a.b": {"publishers": ["east"], "subscribers": ["east"]},
                "a.*": {"subscribers": ["west"], "replicas": 3},
            }
        },
        {"undecided"},
    ),
    "two-paths": (TWO_PATHS, set()),
    "overlap": (OVERLAP, set()),
    "lost-anyway": (TWO_PATHS | {"topics": {"orders": ENTRY | {"subscribers": ["west"]}}}, {"loss"}),
    "one-path": (TWO_PATHS | {"links": TWO_PATHS["links"][:-1]}, {"store"}),
}


@pytest.mark.parametrize("reduced", [False, True])
@pytest.mark.parametrize("name", EXAMPLES)
@pytest.mark.sample(28)
def test_both_find_the_known_faults(name, reduced):
    design, kinds = EXAMPLES[name]
    assert {fault.kind for fault in faults_of(design)} == kinds
    assert disagreements(design, check(design, reduced=reduced)) == []


def test_the_series_notices_a_false_proof_and_a_false_alarm():
    broken, _ = EXAMPLES["copies-share-a-zone"]
    assert disagreements(broken, check(STANDBY)) == ["false proof: lost-write and store"]
    assert disagreements(STANDBY, check(broken)) == ["false MOM504 error"]


@pytest.mark.parametrize(("replicas", "kinds"), [(3, set()), (1, {"store", "fragile-specification"})])
def test_a_specification_needs_the_queue_of_each_route_of_its_message(replicas, kinds):
    design = STANDBY | {
        "routing": {"product": "rabbitmq"},
        "topics": {"orders": ENTRY, "audit": {"topic": "orders", "subscribers": ["west"], "replicas": replicas}},
        "failures": {"tolerate": {"brokers": 1}},
        "specs": [{"ctl": 'src = east & topic = "orders" -> EF loc = west'}],
    }
    assert {fault.kind for fault in all_faults(design)} == kinds
    assert bridged_comparison.disagreements(design, check(design)) == []


@pytest.mark.parametrize("name", ["copies-share-a-zone", "meta-group", "one-path"])
def test_z3_refutes_a_wrong_count_of_copies(name, monkeypatch):
    monkeypatch.setattr("momlint.prove.bridged.stores.routes.stopping_failure", lambda *_: None)
    monkeypatch.setattr("momlint.prove.bridged.stores.availability.stopping_failure", lambda *_: None)
    monkeypatch.setattr("momlint.prove.bridged.durability.acknowledged.stopping_failure", lambda *_: None)
    design, _ = EXAMPLES[name]
    assert [finding.code for finding in check(design).findings if finding.severity != "note"] == ["MOM902"]


@pytest.mark.parametrize(("product", "seed"), [("kafka", 476), ("kafka", 597), ("nats", 443), ("nats", 675)])
@pytest.mark.sample(2)
def test_check_agrees_about_rare_shapes(product, seed):
    """These have a subscription to one mirrored topic, a standby without a path, and an overlap within one broker."""
    design = generate(product, seed)
    assert disagreements(design, check(design)) == [], text_of(design)


@pytest.mark.parametrize("seed", seeds(40))
@pytest.mark.parametrize("product", PRODUCTS)
@pytest.mark.sample(8)
def test_check_agrees_with_the_reference(product, seed):
    design = generate(product, seed)
    assert disagreements(design, check(design, reduced=is_reduced(seed))) == [], text_of(design)
