"""Runs a seeded sample of the bridged series, and checks that the series can find a fault."""

import ast
from collections import Counter
from pathlib import Path

import pytest

from tests.reference import bridged_mixed
from tests.reference.bridged import Reference, faults_of
from tests.reference.bridged_comparison import check, disagreements, is_undecided
from tests.reference.bridged_generator import combined, features_of, generate, is_reduced
from tests.reference.bridged_laws import COSTLY_LAWS, LAWS, QUICK_LAWS
from tests.reference.bridged_levels import with_levels
from tests.reference.bridged_scope_laws import alone, required_routes
from tests.support.budget import SCALE, seeds

#: The number of files in one test.
BLOCK = 100
TREE = {
    "momlint": 1,
    "brokers": {"plant": {}, "hub": {}, "cloud": {}},
    "routing": {"protocol": "relay", "guard": {"split_horizon": "connection"}},
    "links": [{"id": "up", "between": ["plant", "hub"]}, {"id": "on", "between": ["hub", "cloud"]}],
    "topics": {"line/#": {"publishers": ["plant"], "subscribers": ["cloud"]}},
}
ENTRY = TREE["topics"]["line/#"]
DURABLE = {"line/#": ENTRY | {"durable": True}}
UPLINK, ONWARD = TREE["links"]
#: For each kind of fault, the sections that give `TREE` that fault and no other.
FAULTY_SECTIONS = {
    "loss": {"links": [UPLINK, ONWARD | {"topics": [{"filter": "line/speed"}]}]},
    "partial-loss": {
        "links": [UPLINK | {"topics": [{"filter": "line/speed"}]}, ONWARD],
        "topics": {},
        "publications": [{"at": "plant", "filter": "line/#"}],
        "subscriptions": [{"at": "cloud", "filter": "line/+"}],
    },
    "loop": {"links": [UPLINK, ONWARD, {"id": "back", "from": "cloud", "to": "plant"}]},
    "duplicate": {"links": [{"id": name, "from": "plant", "to": "cloud"} for name in ("dsl", "lte")]},
    "leak": {"topics": {"line/#": ENTRY | {"never": ["hub"]}}},
    "standby-leak": {
        "brokers": TREE["brokers"] | {"lab": {}},
        "links": [UPLINK | {"alternatives": {"hub": ["lab"]}}, ONWARD],
        "topics": {"line/#": ENTRY | {"never": ["lab"]}},
    },
    "specification": {
        "failures": {"colours": {"amber": ["lab"]}},
        "brokers": TREE["brokers"] | {"lab": {}},
        "links": [UPLINK, ONWARD, {"id": "probe", "from": "hub", "to": "lab"}],
        "specs": [{"ctl": "src = plant -> AG loc != lab"}],
    },
    "fragile-specification": {
        "brokers": TREE["brokers"] | {"lab": {}},
        "links": [UPLINK, ONWARD, {"id": "probe", "from": "hub", "to": "lab"}],
        "groups": {"duct": ["probe"]},
        "failures": {"tolerate": {"groups": 1}},
        "specs": [{"ctl": "src = plant -> EF loc = lab"}],
    },
    "undeclared-loop": {
        "links": [UPLINK, ONWARD, {"id": "back", "from": "cloud", "to": "plant", "topics": [{"filter": "status"}]}]
    },
    "escape": {"rules": {"stays-within": {"brokers": {"names": ["plant", "cloud"]}}}},
    "standby-escape": {
        "brokers": TREE["brokers"] | {"lab": {}},
        "links": [UPLINK | {"alternatives": {"hub": ["lab"]}}, ONWARD],
        "rules": {"stays-within": {"brokers": {"names": [*TREE["brokers"]]}}},
    },
    "detour": {"rules": {"hops-within": {"at_most": 1}}},
    "interruption": {"rules": {"survives": {"links": 1}}},
    "budget": {"topics": {"line/#": ENTRY | {"max_hops": 1}}},
    "cut": {"failures": {"tolerate": {"links": 1}}},
    "core-cut": {"failures": {"tolerate": {"links": 1}, "unprotected": ["plant"]}},
    "not-durable": {"links": [UPLINK | {"durable": True}, ONWARD | {"durable": False}], "topics": DURABLE},
    "unknown-durability": {"links": [UPLINK | {"durable": True}, ONWARD], "topics": DURABLE},
    "empty-standby": {
        "links": [{"id": "down", "from": "hub", "to": "plant"}],
        "topics": {"line/#": DURABLE["line/#"] | {"subscribers": ["plant"]}},
        "failures": {"colours": {"red": ["plant"]}, "takeover": {"plant": ["hub"]}},
    },
    "stranded": {"failures": {"colours": {"red": ["plant", "hub"]}, "takeover": {"plant": ["hub"]}}},
}


def test_the_reference_imports_nothing_of_momlint():
    modules = ["bridged", "bridged_flow", "bridged_topics", "bridged_rules", "bridged_specs"]
    modules += ["bridged_connections", "bridged_copies", "bridged_networks", "bridged_generator", "bridged_levels"]
    modules += ["bridged_outages", "bridged_backlogs", "bridged_mixed", "bridged_fleets", "jetstream"]
    modules += ["clusters", "cluster_stores", "cluster_networks", "cluster_generator"]
    for module in modules:
        nodes = [*ast.walk(ast.parse(Path(__file__).with_name(f"{module}.py").read_text(encoding="utf-8")))]
        imported = {node.module for node in nodes if isinstance(node, ast.ImportFrom)}
        imported |= {alias.name for node in nodes if isinstance(node, ast.Import) for alias in node.names}
        of_project = {name for name in imported if name.startswith(("momlint", "tests"))}
        assert of_project <= {f"tests.reference.{name}" for name in modules}


@pytest.mark.every_case
@pytest.mark.parametrize("kind", FAULTY_SECTIONS)
def test_the_comparison_notices_a_missed_and_a_false_fault(kind):
    faulty = TREE | FAULTY_SECTIONS[kind]
    kinds = [kind, "undeclared-loop"] if kind == "loop" else [kind]
    assert {fault.kind for fault in faults_of(faulty)} == set(kinds)
    assert disagreements(faulty, check(faulty)) == []
    assert disagreements(faulty, check(TREE)) == [f"false proof: {' and '.join(kinds)}"]
    assert any(line.startswith(("false MOM", "false ACME")) for line in disagreements(TREE, check(faulty)))


@pytest.mark.slow
@pytest.mark.parametrize("first", range(0, 400 * SCALE, BLOCK))
@pytest.mark.sample(1)
def test_check_agrees_with_the_reference_and_the_laws_hold(first):
    statuses, features, applied = Counter(), set(), set()
    for seed in range(first, first + BLOCK):
        document = generate(seed)
        report = check(document, reduced=is_reduced(seed))
        assert disagreements(document, report) == [], seed
        # The costly laws take turns. The cycle is odd, so each gets sound, faulty and reduced files.
        for law in (*QUICK_LAWS, *COSTLY_LAWS[seed % (len(COSTLY_LAWS) + 1) :][:1]):
            lines = law(document, seed, report)
            assert not lines, (seed, law.__name__)
            if lines is not None:
                applied.add(law.__name__)
        statuses["undecided" if is_undecided(report) else report.verdict.status.value] += 1
        features |= features_of(document)
    assert applied == set(LAWS) - {"alone"}
    assert min(statuses["proved"], statuses["failed"]) > BLOCK / 5
    assert statuses["undecided"] <= BLOCK / 20
    assert len(features) > 60


#: Few seeds add an undeclared loop. The half that CI runs has three of the four.
MIXED_SEEDS = [
    *(pytest.param(seed, marks=pytest.mark.release) for seed in range(20_000, 20_050)),
    *seeds(50, first=20_050),
]


@pytest.mark.slow
@pytest.mark.parametrize("seed", MIXED_SEEDS)
def test_check_agrees_with_the_reference_on_outages_clusters_and_undeclared_loops(seed):
    document = bridged_mixed.generate(seed)
    assert disagreements(document, check(document, reduced=is_reduced(seed))) == []


def test_fault_tolerance_does_not_hold_if_a_takeover_loses_a_message():
    failures = {"takeover": {"cloud": ["lab"]}, "colours": {"red": ["cloud"]}}
    document = TREE | {"brokers": TREE["brokers"] | {"lab": {}}, "failures": failures}
    assert disagreements(document, check(document)) == []


def test_a_hop_rule_limits_a_message_that_arrives_only_under_one_choice():
    links = [
        UPLINK | {"choice": {"group": "either"}},
        {"id": "on", "from": "hub", "to": "cloud", "choice": {"group": "either"}},
    ]
    document = TREE | {"links": links, "topics": {}, "rules": {"hops-within": {"at_most": 1}}}
    assert "detour" in {fault.kind for fault in faults_of(document)}
    assert disagreements(document, check(document)) == []


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(20, first=20))
@pytest.mark.sample(7)
def test_service_levels_agree_with_the_reference_and_the_laws(seed):
    document = with_levels(seed)
    report = check(document, reduced=is_reduced(seed))
    assert disagreements(document, report) == []
    for law in (*QUICK_LAWS, alone, *COSTLY_LAWS[seed % (2 * len(COSTLY_LAWS) + 1) :][:1]):
        assert not law(document, seed, report), law.__name__


@pytest.mark.slow
@pytest.mark.release
def test_check_requires_the_routes_of_the_reference_where_features_meet():
    for seed in seeds(38):
        document = combined(seed)
        assert disagreements(document, check(document, reduced=is_reduced(seed))) == [], seed
        # These files have several faults, so one loss could stand in for another.
        ends = {(route.publisher.home, route.subscriber.home) for route in Reference(document).requirements}
        remote = {(source, destination) for source, destination in ends if source != destination}
        assert {route[:2] for route in required_routes(document)} == remote, seed


def test_a_local_subscription_that_misses_a_part_of_a_publication_withholds_the_proof():
    document = {
        "momlint": 1,
        "brokers": {"hub": {}, "stub": {"transit": False}, "far": {}, "edge": {}},
        "routing": {"protocol": "relay"},
        "links": [
            {"id": "first", "between": ["hub", "stub"]},
            {"id": "second", "between": ["stub", "far"]},
            {"id": "uplink", "from": "edge", "to": "hub"},
        ],
        "topics": {"#": {"publishers": ["stub", "edge"], "subscribers": ["hub"]}},
        "subscriptions": [{"at": "far", "filter": "a/#", "local": True}],
    }
    report = check(document)
    assert report.verdict.status.value == "failed"
    assert not [*disagreements(document, report)]


@pytest.mark.slow
@pytest.mark.parametrize("seed", [12552, 12663])
def test_the_reference_tries_topics_with_empty_levels(seed):
    document = generate(seed)
    assert disagreements(document, check(document, reduced=is_reduced(seed))) == []


@pytest.mark.parametrize("reduced", [False, True])
def test_a_hop_limit_ends_a_cycle_that_strips_many_prefixes(reduced):
    stripping = {"topics": [{"filter": "a/#", "strip": "a/"}]}
    links = [
        {"id": "up", "from": "plant", "to": "hub", "unguarded": True},
        {"id": "down", "from": "hub", "to": "plant", "max_hops": 3},
    ]
    document = TREE | {"topics": {}, "links": [link | stripping for link in links]}
    assert "loop" not in {fault.kind for fault in faults_of(document)}
    assert disagreements(document, check(document, reduced=reduced)) == []


@pytest.mark.slow
def test_the_reductions_keep_the_note_about_a_parent_topic():
    document = generate(12798)
    assert LAWS["size"](document, 12798, check(document, reduced=is_reduced(12798))) == []


@pytest.mark.slow
@pytest.mark.parametrize("seed", [82, 272, 802])
def test_the_reductions_keep_the_filters_that_a_hop_limit_leaves_unused(seed):
    document = with_levels(seed)
    assert LAWS["size"](document, seed, check(document, reduced=is_reduced(seed))) == []


@pytest.mark.slow
def test_a_failure_may_stop_a_renamed_topic_that_no_entry_requires():
    document = with_levels(1970)
    assert disagreements(document, check(document, reduced=True)) == []


@pytest.mark.parametrize("published", ["#", "+"])
def test_no_client_publishes_the_empty_topic_behind_a_prefix(published):
    document = {
        "momlint": 1,
        "brokers": {"hub": {}, "plant": {"prefix": "plant/"}, "cloud": {}},
        "routing": {"protocol": "relay"},
        "links": [
            {"id": "up", "from": "plant", "to": "hub"},
            {"id": "direct", "from": "plant", "to": "cloud"},
            {"id": "on", "from": "hub", "to": "cloud", "topics": [{"filter": "#", "strip": "plant/"}]},
        ],
        "publications": [{"at": "plant", "filter": published}],
    }
    assert disagreements(document, check(document)) == []


@pytest.mark.every_case
@pytest.mark.parametrize("prefix", ["", "plant/"])
@pytest.mark.parametrize("published", ["#", "+/x"])
def test_a_leading_wildcard_publishes_no_reserved_topic(published, prefix):
    """MQTT 3.1.1 says so in section 4.7.2. A client does not see the prefix of its broker."""
    broker = {"prefix": prefix} if prefix else {}
    filters = [{"filter": f"{prefix}$system/#", "deny": True}, {"filter": "#"}]
    document = {
        "momlint": 1,
        "brokers": {"plant": broker, "cloud": broker},
        "routing": {"protocol": "relay"},
        "links": [{"id": "up", "from": "plant", "to": "cloud", "topics": filters}],
        "topics": {
            published: {"publishers": ["plant"], "subscribers": ["cloud"]},
            "$system/#": {"publishers": ["plant"], "never": ["cloud"]},
        },
    }
    assert [*faults_of(document)] == []
    assert check(document).verdict.status == "proved"


def test_a_takeover_with_a_prefix_separates_the_clients_of_one_broker():
    document = {
        "momlint": 1,
        "brokers": {"plant": {}, "spare": {"prefix": "spare/"}},
        "routing": {"protocol": "relay"},
        "links": [{"id": "up", "from": "plant", "to": "spare"}],
        "publications": [{"at": "plant", "filter": "line.speed", "syntax": "nats"}],
        "subscriptions": [{"at": "plant", "filter": "line/speed"}],
        "failures": {"colours": {"red": ["plant"]}, "takeover": {"plant": ["spare"]}},
    }
    assert {fault.kind for fault in faults_of(document)} == {"loss"}
    assert disagreements(document, check(document)) == []


@pytest.mark.parametrize(("fallback", "kinds"), [(True, set()), (False, {"budget"})])
def test_a_hop_budget_assumes_that_a_fallback_takes_nothing_from_a_working_link(fallback, kinds):
    links = [
        {"id": "direct", "from": "plant", "to": "cloud", "deduplicated": True, "choice": {"group": "up"}},
        {"id": "spare", "from": "plant", "to": "hub", "choice": {"group": "up", "fallback": fallback}},
        {"id": "on", "from": "hub", "to": "cloud", "deduplicated": True},
    ]
    document = TREE | {"links": links, "topics": {"line/#": ENTRY | {"max_hops": 1}}}
    assert {fault.kind for fault in faults_of(document)} == kinds
    assert disagreements(document, check(document)) == []


def test_a_link_without_standby_addresses_keeps_its_backlog():
    link = {"id": "up", "from": "plant", "to": "cloud", "durable": True, "alternatives": {"cloud": []}}
    document = {
        "momlint": 1,
        "brokers": {"plant": {}, "cloud": {}},
        "routing": {"protocol": "relay"},
        "links": [link],
        "topics": {"alarms": {"publishers": ["plant"], "subscribers": ["cloud"], "durable": True}},
    }
    assert [*faults_of(document)] == []
    assert check(document).verdict.status == "proved"


def test_hops_within_assumes_that_a_fallback_is_idle():
    document = {
        "momlint": 1,
        "brokers": {"plant": {}, "hub": {}, "cloud": {}, "spare": {}, "archive": {}},
        "routing": {"protocol": "relay"},
        "links": [
            {"id": "first", "from": "plant", "to": "hub"},
            {"id": "second", "from": "hub", "to": "cloud", "choice": {"group": "up"}},
            {"id": "aside", "from": "hub", "to": "spare", "choice": {"group": "up", "fallback": True}},
            {"id": "onward", "from": "spare", "to": "archive"},
        ],
        "rules": {"hops-within": {"at_most": 2}},
    }
    report = check(document)
    assert disagreements(document, report) == []
    assert report.verdict.status == "proved"
    assert "idle-fallbacks" in dict(report.verdict.assumptions)


@pytest.mark.every_case
@pytest.mark.parametrize(("at_most", "faults"), [(1, {"detour"}), (2, set())])
def test_hops_within_limits_each_pick_of_a_message_that_need_not_arrive(at_most, faults):
    choice = {"group": "up", "optional": True}
    document = {
        "momlint": 1,
        "brokers": {"plant": {}, "hub": {}, "cloud": {}},
        "routing": {"protocol": "relay"},
        "links": [
            {"id": "direct", "from": "plant", "to": "cloud", "choice": choice},
            {"id": "first", "from": "plant", "to": "hub", "choice": choice},
            {"id": "second", "from": "hub", "to": "cloud"},
        ],
        "rules": {"hops-within": {"at_most": at_most}},
    }
    assert {fault.kind for fault in faults_of(document)} == faults
    assert disagreements(document, check(document)) == []


@pytest.mark.every_case
@pytest.mark.parametrize(("product", "kinds"), [({}, set()), ({"product": "mosquitto"}, {"leak"})])
def test_a_connection_name_joins_several_peers_only_without_a_product(product, kinds):
    document = {
        "momlint": 1,
        "routing": {"protocol": "relay", "guard": {"split_horizon": "connection"}} | product,
        "brokers": {"gate": {}, "main": {}, "backup": {}},
        "links": [{"id": hub + "-link", "between": ["gate", hub], "connection": "up"} for hub in ("main", "backup")],
        "topics": {"a": {"publishers": ["main"], "subscribers": ["gate"], "never": ["backup"]}},
    }
    assert {fault.kind for fault in Reference(document).faults()} == kinds
    assert disagreements(document, check(document)) == []


@pytest.mark.every_case
@pytest.mark.parametrize(("syntax", "prefix"), [("amqp", ""), ("amqp", "p."), ("mqtt", "p/")])
def test_a_subscription_to_the_forbidden_filter_is_an_exception_behind_a_prefix(syntax, prefix):
    document = {
        "momlint": 1,
        "routing": {"protocol": "relay", "syntax": syntax},
        "brokers": {name: {"prefix": prefix} if prefix else {} for name in ("hq", "audit", "shop")},
        "links": [{"id": "feed", "from": "hq", "to": "audit"}],
        "publications": [{"at": "hq", "filter": "prices"}],
        "topics": {"#": {"subscribers": ["audit"]}, "own": {"topic": "#", "publishers": ["shop"], "never": ["audit"]}},
    }
    report = check(document)
    assert "MOM819" not in {finding.code for finding in report.findings}
    assert disagreements(document, report) == []
