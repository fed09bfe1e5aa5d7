"""Makes one of five leaves odd in one trait. No reduction may then let the others stand for it."""

from collections.abc import Mapping
from copy import deepcopy
from dataclasses import dataclass, replace
from typing import NamedTuple

import pytest

from momlint.base.errors import InternalError
from momlint.model.bridged.leaves import Leaves, TwinEdges, arc_traits, filter_traits, need_traits
from momlint.model.bridged.network import net_of
from momlint.model.bridged.requirements import requirements_of
from momlint.model.bridged.scenarios import scenario_of
from momlint.model.bridged.traits import all_fields_except
from momlint.model.formulas.vocabulary import names_of
from momlint.model.routed.budgets import BudgetModel
from momlint.prove.bridged.failures.tolerated_failures import TwinFailures
from momlint.prove.bridged.loops.search import Outcomes
from momlint.prove.bridged.reductions.regions import Pruner
from momlint.prove.bridged.reductions.samples import distinct_receivers
from momlint.prove.bridged.reductions.topics import Signatures
from momlint.prove.bridged.specifications.fleets import StandIns
from momlint.prove.bridged.specifications.paths import PathModel
from momlint.prove.routed.budgets.reductions import classes_of
from momlint.prove.routed.destinations import path_formulas
from momlint.prove.routed.next_hops.build import build_overlay
from momlint.prove.routed.recovery.colours import with_normal_colour
from momlint.prove.routed.specifications.tolerated import without_twins
from tests.prove.bridged.engines import topology_of
from tests.reference.bridged_comparison import check, disagreements, text_of
from tests.support.reductions import forced_reductions

LEAVES = [f"leaf{number}" for number in range(5)]
#: The leaves come first among the brokers. Reductions keep the first two of a group, so the odd one is the last.
FIRST, ODD = 0, 4


class Trait(NamedTuple):
    """The keys that the odd leaf adds to its broker, both its links, their filters, its subscribers and the file.

    `on_all_links` has keys for the links of every leaf. `only` names the reductions for which the trait can matter, if
    it cannot for all.
    """

    broker: Mapping = {}
    link: Mapping = {}
    filter: Mapping = {}
    subscriber: Mapping = {}
    failures: Mapping = {}
    on_all_links: Mapping = {}
    only: str = ""


#: A copy that reaches a leaf ends there, so a specification sees neither its name nor the settings of that leaf.
_NOT_AT_RECEIVERS = "origins publishers subscribers signatures failures picks sources"
_TIMED = "publishers subscribers signatures failures"
_CHOICE = {"group": "uplink"}
TRAITS = {
    "max_hops": Trait(link={"max_hops": 1}),
    "counter": Trait(link={"counter": "own"}, on_all_links={"max_hops": 3}),
    "echo": Trait(link={"echo": True}),
    "unguarded": Trait(link={"unguarded": True}),
    "forgets": Trait(link={"forgets": True}, on_all_links={"unguarded": True}),
    "deduplicated": Trait(link={"deduplicated": True}),
    "demand_hops": Trait(link={"demand_hops": 1}),
    "per_subscription": Trait(link={"per_subscription": True}, on_all_links={"demand_hops": 3}),
    "durable": Trait(link={"durable": True}),
    "connection": Trait(link={"connection": "trunk"}),
    "choice": Trait(link={"choice": _CHOICE}),
    "optional": Trait(
        link={"choice": _CHOICE | {"optional": True}}, on_all_links={"choice": _CHOICE}, only=_NOT_AT_RECEIVERS
    ),
    "fallback": Trait(
        link={"choice": _CHOICE | {"fallback": True}}, on_all_links={"choice": _CHOICE}, only=_NOT_AT_RECEIVERS
    ),
    "alternatives": Trait(link={"alternatives": {"hub": ["spare"]}}, only=_NOT_AT_RECEIVERS),
    "returns": Trait(link={"returns": False}, on_all_links={"alternatives": {"hub": ["spare"]}}),
    "latency_ms": Trait(link={"latency_ms": 50}, only=_TIMED),
    "neighbour": Trait(link={"hub": "spare"}),
    "filter": Trait(filter={"filter": "{way}/+/x"}),
    "deny": Trait(filter={"deny": True}),
    "strip": Trait(filter={"strip": "{way}/"}, only=_NOT_AT_RECEIVERS),
    "add": Trait(filter={"add": "{way}/"}, only=_NOT_AT_RECEIVERS),
    "to": Trait(filter={"to": "{way}/x"}, only=_NOT_AT_RECEIVERS),
    "split_horizon": Trait(broker={"guard": {"split_horizon": "none"}}, only=_NOT_AT_RECEIVERS),
    "hops": Trait(broker={"guard": {"hops": 1}}, only=_NOT_AT_RECEIVERS),
    "once": Trait(broker={"guard": {"once": True}}, only=_NOT_AT_RECEIVERS),
    "visited": Trait(broker={"guard": {"visited": "none"}}, only=_NOT_AT_RECEIVERS),
    "site": Trait(broker={"site": "hq"}),
    "transit": Trait(broker={"transit": False}, only=_NOT_AT_RECEIVERS),
    "external": Trait(broker={"external": True}, only=_NOT_AT_RECEIVERS),
    "prefix": Trait(broker={"prefix": "own/"}, only=_NOT_AT_RECEIVERS),
    "processing_ms": Trait(broker={"processing_ms": 50}, only=_TIMED),
    "duplicates": Trait(subscriber={"duplicates": "allow"}, only="origins picks"),
    "subscription": Trait(subscriber={"topic": "down/all/x"}, only="origins picks"),
    "unprotected": Trait(failures={"unprotected": [LEAVES[ODD]]}, only="publishers subscribers failures"),
    "takeover": Trait(failures={"takeover": {LEAVES[ODD]: ["spare"]}}, only="failures picks"),
    "colour": Trait(failures={"colours": {"down": [LEAVES[ODD]]}}, only="picks"),
}


def links_of(leaf, trait):
    """Yield the link that takes ``up/#`` from a leaf, and the one that brings it ``down/#``."""
    for way in ("up", "down"):
        link = {"id": f"{leaf}-{way}", "latency_ms": 1, **deepcopy(trait.on_all_links)}
        entry = {"filter": f"{way}/#"}
        if leaf == LEAVES[ODD]:
            link |= trait.link
            for key, value in trait.filter.items():
                entry[key] = value.format(way=way) if isinstance(value, str) else value
        if way == "down" and "choice" in trait.on_all_links:
            del link["choice"]  # A choice between the leaves would make each of them odd.
        hub = link.pop("hub", "hub")
        link["from"], link["to"] = (leaf, hub) if way == "up" else (hub, leaf)
        yield link | {"topics": [entry, f"{way}-other/#"]}


def fleet(trait, *, has_own_topics=False):
    """Return a file in which the leaves exchange shared topics with ``hq``, or topics of their own."""
    brokers = {name: {"site": name} for name in [*LEAVES, "hub", "spare", "hq"]}
    brokers[LEAVES[ODD]] |= trait.broker
    links = [
        {"id": "main", "between": ["hq", "hub"], "connection": "trunk", "latency_ms": 1},
        {"id": "reserve", "between": ["hq", "spare"], "latency_ms": 1},
    ]
    for leaf in LEAVES:
        links += links_of(leaf, trait)
    topics = {}
    groups = {leaf: [leaf] for leaf in LEAVES} if has_own_topics else {"all": LEAVES}
    for name, leaves in groups.items():
        topics[f"up/{name}/#"] = {"publishers": leaves, "subscribers": ["hq"], "max_latency_ms": 10}
        topics[f"down/{name}/#"] = {"publishers": ["hq"], "subscribers": leaves, "max_latency_ms": 10}
    if trait.subscriber and not has_own_topics:
        topics["down/all/#"]["subscribers"] = LEAVES[:ODD]
        topics["odd"] = {**topics["down/all/#"], "topic": "down/all/#", "subscribers": LEAVES[ODD:], **trait.subscriber}
    return {
        "momlint": 1,
        "routing": {"protocol": "relay", "guard": {"split_horizon": "connection", "visited": "site"}},
        "brokers": brokers,
        "links": links,
        "topics": topics,
        "failures": {"tolerate": {"brokers": 1, "among": ["spare"]}, **trait.failures},
    }


def net_with(trait, **options):
    return net_of(topology_of(text_of(fleet(trait, **options))))


def as_origin(trait):
    leaves = Leaves(net_with(trait))
    return leaves.role_with_clients(ODD) == leaves.role_with_clients(FIRST)


def in_requirement(trait, way):
    groups = Leaves(net_with(trait)).twins([FIRST, ODD], lambda _: (way,), publishing=way == "up", is_timed=True)
    return len(groups) == 1


def by_signature(trait):
    net = net_with(trait, has_own_topics=True)
    groups = Signatures(net).groups(requirements_of(net), scenario_of(net, [], []))
    return any(len(group) == len(LEAVES) for group in groups)


def in_failures(trait):
    net = net_with(trait)
    with forced_reductions():
        failures = TwinFailures(Outcomes(net), requirements_of(net))
        failures.add(scenario_of(net, [], [FIRST]))
        return failures.try_to_skip(scenario_of(net, [], [ODD]))


def under_picks(trait):
    net = net_with(trait)
    pruner = Pruner(net)
    return ODD in pruner.leaves - distinct_receivers(net, pruner)


def stand_ins(trait):
    net = net_of(topology_of(text_of(fleet(trait) | {"specs": [{"ltl": "F loc = hq"}]})))
    ((_, formula),) = PathModel(net).formulas
    return StandIns(net, formula)


def as_source(trait):
    sources = stand_ins(trait)
    return sources.is_new(FIRST, ()) and not sources.is_new(ODD, ())


def as_receiver(trait):
    down = len(net_with(trait).arcs) - 1
    return stand_ins(trait)._filters.get(down) == []


#: For each reduction, a function that returns whether another leaf stands for the odd one.
REDUCTIONS = {
    "origins": as_origin,
    "publishers": lambda trait: in_requirement(trait, "up"),
    "subscribers": lambda trait: in_requirement(trait, "down"),
    "signatures": by_signature,
    "failures": in_failures,
    "picks": under_picks,
    "sources": as_source,
    "receivers": as_receiver,
}


@pytest.mark.parametrize("reduction", REDUCTIONS)
def test_one_leaf_stands_for_another_that_differs_only_in_labels(reduction):
    assert REDUCTIONS[reduction](Trait(broker={"tags": ["new"], "address": "10.0.0.5"}))


@pytest.mark.parametrize("name", TRAITS)
def test_no_leaf_stands_for_an_odd_one(name):
    trait = TRAITS[name]
    reductions = trait.only.split() or REDUCTIONS
    assert [reduction for reduction in reductions if REDUCTIONS[reduction](trait)] == []


@pytest.mark.slow
@pytest.mark.parametrize("has_own_topics", [False, True])
@pytest.mark.parametrize("name", sorted(TRAITS.keys() - {"per_subscription"}))  # The reference lacks that key.
@pytest.mark.sample(11)
def test_a_reduced_fleet_with_an_odd_leaf_agrees_with_the_reference(name, has_own_topics):
    document = fleet(TRAITS[name], has_own_topics=has_own_topics)
    assert disagreements(document, check(document, reduced=True)) == []


def test_the_traits_that_no_key_states_alone_count_too():
    net = net_with(Trait())
    arc = net.arcs[-1]
    for field in ("hops", "is_client", "max_hops", "counter"):
        assert arc_traits(net, arc._replace(**{field: 7})) != arc_traits(net, arc), field
    assert filter_traits(arc.entries[0]._replace(whole=True)) != filter_traits(arc.entries[0])
    need = net.wanted[0]
    for field in ("local", "required", "is_implied", "published", "arriving", "denied"):
        assert need_traits(need._replace(**{field: 7})) != need_traits(need), field


def test_no_failure_stands_for_another_if_a_leaf_is_a_virtual_host():
    topology = topology_of(text_of(fleet(Trait())))
    brokers = [*topology.brokers]
    brokers[ODD] = replace(brokers[ODD], host="server")
    net = net_of(replace(topology, brokers=brokers))
    assert not TwinEdges(net, Leaves(net), requirements_of(net)).are_comparable


ROUTED_TRAITS = {
    "labels": Trait(broker={"tags": ["new"], "site": "north"}),
    "processing_ms": Trait(broker={"processing_ms": 5}),
    "transit": Trait(broker={"transit": False}),
    "cost": Trait(link={"cost": 2}),
    "cost back": Trait(link={"cost": {"leaf4->hub": 3, "hub->leaf4": 2}}),
    "latency_ms": Trait(link={"latency_ms": 2}),
    "latency back": Trait(link={"latency_ms": {"leaf4->hub": 1, "hub->leaf4": 2}}),
    "neighbour": Trait(link={"between": ["leaf4", "spare"]}),
    "one way": Trait(link={"from": "leaf4", "to": "hub"}),
    "failed broker": Trait(failures={"colours": {"down": ["leaf4"]}}),
    "failed link": Trait(failures={"colours": {"down": ["leaf4--hub"]}}),
    "among": Trait(failures={"tolerate": {"brokers": 1, "among": ["leaf4"]}}),
    "unprotected": Trait(failures={"unprotected": ["leaf4"]}),
    "takeover": Trait(failures={"takeover": {"leaf4": ["spare"]}}),
    "failover target": Trait(failures={"takeover": {"spare": ["leaf4"]}}),
}


@pytest.mark.parametrize("name", ROUTED_TRAITS)
def test_an_odd_routed_leaf_has_no_twin(name):
    trait = ROUTED_TRAITS[name]
    brokers = {broker: {} for broker in [*LEAVES, "hub", "spare"]} | {LEAVES[ODD]: trait.broker}
    links = [{"between": [end, "hub"], "cost": 3, "latency_ms": 1} for end in [*LEAVES, "spare"]]
    links[ODD] |= trait.link
    if "from" in trait.link:
        del links[ODD]["between"]
    failures = {"tolerate": {"brokers": 1}, **trait.failures}
    topology = topology_of(text_of({"momlint": 1, "brokers": brokers, "links": links, "failures": failures}))
    classes = classes_of(BudgetModel(topology, build_overlay(topology)))
    assert classes[:ODD] == [FIRST] * ODD
    assert (classes[ODD] == FIRST) == (name == "labels")


@pytest.mark.parametrize(
    ("formula", "kept"),
    [
        ("AF loc = dest", [0, 1]),
        ("src = leaf0 -> AF loc = dest", [0, 1, 2]),
        ("dest = leaf4 -> AG loc != hub", [0, 1, ODD]),
        ("AG loc != leaf4", [0, 1, ODD]),
    ],
)
def test_a_specification_keeps_two_destinations_of_each_kind(formula, kept):
    links = [[leaf, "hub"] for leaf in LEAVES]
    brokers = {leaf: {"transit": False} for leaf in LEAVES} | {"hub": {}}
    document = {"momlint": 1, "brokers": brokers, "links": links, "specs": [{"ctl": formula}]}
    topology = topology_of(text_of(document))
    names = names_of(with_normal_colour(topology))
    formulas = path_formulas(names, topology.specs)
    with forced_reductions():
        assert without_twins(topology, build_overlay(topology), names, formulas, range(len(LEAVES))) == kept


def test_a_new_field_counts_until_a_list_names_it():
    @dataclass
    class Bridge:
        name: str
        hops: int
        is_compressed: bool

    traits = all_fields_except(Bridge, {"it is a name": ["name"]})
    assert traits(Bridge("a", 1, False)) == traits(Bridge("b", 1, False)) != traits(Bridge("b", 1, True))
    with pytest.raises(InternalError, match="`label`"):
        all_fields_except(Bridge, {"it is a name": ["label"]})
