"""Runs the graph and SMT engines on a generated bridged topology."""

from __future__ import annotations

from momlint.base.access import Access
from momlint.checking.reading import open_bytes
from momlint.findings import Draft
from momlint.model.bridged.filters import Tokens
from momlint.model.bridged.network import BridgedNetwork
from momlint.model.bridged.topic_class import TopicClass
from momlint.model.topology import Topology
from momlint.prove.bridged.deliveries.requirements import check_requirements
from momlint.prove.bridged.deliveries.violations import DeliveryVerdict
from momlint.prove.bridged.graph.copies import compute_outcome
from momlint.prove.bridged.graph.topic_classes import Classes
from momlint.prove.bridged.loops.search import Outcomes
from momlint.rules.bridged.failures import lost_routes
from momlint.solvers.bridged.copies import decide


def topology_of(text: str) -> Topology:
    (loaded,) = open_bytes(text.encode(), "estate.yaml", Access.of("estate.yaml")).topologies
    assert loaded.problems == []
    assert loaded.topology is not None
    return loaded.topology


def in_normal_operation(outcomes: Outcomes) -> DeliveryVerdict:
    return check_requirements(outcomes.net, requirements=outcomes.listed.required, undecided=[])


def single_points(outcomes: Outcomes) -> list[Draft]:
    return [*lost_routes.single_points(outcomes, in_normal_operation(outcomes))]


def holds(classes: Classes, topic_class: TopicClass, topic: Tokens) -> bool:
    sets = classes.sets
    return all(sets.matches(constraint, topic) for constraint in topic_class.topics.inside) and not any(
        sets.matches(constraint, topic) for constraint in topic_class.topics.outside
    )


def by_graph(net: BridgedNetwork, topic_class: TopicClass, topic: Tokens) -> tuple[bool, dict[tuple[str, str], int]]:
    result = compute_outcome(net, topic_class)
    language = net.language
    arrivals: dict[tuple[str, str], int] = {}
    for (broker, called), count in result.arrivals.items():
        key = net.names[broker], language.text((*called.add, *topic[called.cut :]))
        arrivals[key] = arrivals.get(key, 0) + count
    return bool(result.cycles), arrivals


def by_smt(net: BridgedNetwork, topic_class: TopicClass, topic: Tokens) -> tuple[bool, dict[tuple[str, str], int]]:
    answer = decide(net, topic_class)
    arrivals: dict[tuple[str, str], int] = {}
    for (broker, called), count in answer.arrivals.items():
        key = net.names[broker], net.language.text((*called.add, *topic[called.cut :]))
        arrivals[key] = arrivals.get(key, 0) + count
    return answer.loops, arrivals
