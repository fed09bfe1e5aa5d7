"""Builds a deployment's part of the message network: a node for each resource, and a route for each checked link."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Literal

from momlint.base.labels import reserve
from momlint.findings import Problem
from momlint.findings.verdict import Standing
from momlint.model.network.broker import Broker, Settings
from momlint.model.network.locations import At
from momlint.model.network.model import Cause, End, Node, NodeId, Passage, Route, Ruling
from momlint.model.network.peers import Linked, Peers
from momlint.readers.formats.containers import Container
from momlint.readers.products.aws.chains import chain_problems
from momlint.readers.products.aws.dead_filters import filter_problems
from momlint.readers.products.aws.destinations import destination_problems
from momlint.readers.products.aws.graph import LinkGraph
from momlint.readers.products.aws.judging import Judgement, replaced_policy
from momlint.readers.products.aws.link_problems import link_gap
from momlint.readers.products.aws.model import AwsLink, AwsStack, Entity
from momlint.readers.products.aws.naming import names_of, naming_of
from momlint.readers.products.aws.omissions import is_declared, omission_of
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.linker import Linker
from momlint.source.collector import collector_paused
from momlint.source.values import Scalar

_STANDINGS = {True: Standing.MET, False: Standing.BROKEN, None: Standing.ASSUMED}


@dataclass(slots=True)
class AwsSettings(Settings):
    """The resources that a broker stands for."""

    stack: AwsStack


def build(container: Container, context: ReaderContext) -> BrokerBuilder:
    """Return the broker that stands for all of a deployment's resources."""
    stack = container.declared
    assert isinstance(stack, AwsStack)
    broker = BrokerBuilder("aws", [], context.id, problems=[*stack.problems])
    broker.settings = AwsSettings(stack)
    broker.at(container.service)
    with collector_paused():
        _Builder(stack, broker).run()
    return broker


def link(brokers: Sequence[Broker], peers: Peers) -> Linked:
    """Name each node after its resource alone."""
    linker = Linker(brokers, peers)
    linker.rename({NodeId(broker.id, node.key): node.key for broker in brokers for node in broker.nodes})
    return linker.build()


class _Builder:
    """Adds the nodes, routes and findings of a stack to the one broker that represents it."""

    def __init__(self, stack: AwsStack, broker: BrokerBuilder) -> None:
        self._stack, self._broker = stack, broker
        self._graph = LinkGraph(stack)
        holders = dict.fromkeys((*stack.entities, *self._graph.incoming))
        #: The finding for each queue or topic whose policies overwrite each other.
        self._replaced = {entity: fault for entity in holders if (fault := replaced_policy(entity))}
        self._ids = _node_ids(stack)
        self._names = names_of(self._ids, stack.entities)
        self._route_ids: set[str] = set()

    def run(self) -> None:
        for entity, id_ in self._ids.items():
            at = self._at(entity.label)
            self._broker.nodes.append(Node(id_, at, external=not is_declared(entity), naming=naming_of(entity)))
        problems = [*map(self._names.in_finding, self._broker.problems)]
        problems += (self._names.in_finding(fault, self._namesakes(holder)) for holder, fault in self._replaced.items())
        for declared in self._stack.links:
            problems += self._add_link(declared)
        unique = {(problem.file, problem.span, problem.message): problem for problem in problems}
        self._broker.problems[:] = unique.values()

    def _add_link(self, declared: AwsLink) -> list[Problem]:
        """Add the route of a link, and return its findings."""
        graph, judgement = self._graph, self._graph.judgements[declared]
        of_filter = [*filter_problems(declared, graph.publishers[declared.source])]
        problems = [*of_filter, *self._problems_of(declared)]
        shown = self._namesakes(declared.source, declared.target)
        rulings = tuple(
            Ruling(condition, _STANDINGS[verdict], Cause(self._at(at), self._names.in_text(why, shown)))
            for condition, verdict, at, why in judgement.conditions()
        )
        outside_values = declared.selector.outside_values if declared.selector else ()
        passage = Passage(
            declared,
            declared.selector and self._at(declared.selector.at),
            rulings,
            _status(judgement, problems),
            is_fallback=declared.is_dead_letter,
            is_optional=bool(declared.doubt),
            omission=omission_of(judgement, problems, is_filter_unknown=bool(of_filter)),
            is_internal=is_declared(declared.source) and is_declared(declared.target),
            assumptions=_assumptions(declared),
            outside_values=tuple((key, self._at(place)) for key, place in outside_values),
        )
        self._add_route(declared, passage)
        return [self._names.in_finding(problem, shown) for problem in problems]

    def _problems_of(self, declared: AwsLink) -> list[Problem]:
        graph, judgement = self._graph, self._graph.judgements[declared]
        problems = [*chain_problems(declared, graph), *destination_problems(declared, graph)]
        if declared.target in self._replaced and judgement.is_admission_unknown:
            problems.append(self._replaced[declared.target])
        else:
            problems += judgement.admission_problems(graph.incoming[declared.target], self._stack)
        problems += judgement.loss_problems()
        if declared.unknown:
            problems.append(link_gap(declared, declared.unknown))
        return problems

    def _add_route(self, declared: AwsLink, passage: Passage) -> None:
        source, target = self._ids[declared.source], self._ids[declared.target]
        route = Route(
            id=reserve(f"{source}-{target}", self._route_ids),
            at=self._at(declared.at),
            outward=True,
            filters=(),
            remote=End(self._broker.id, target),
            local=End(key=source),
            unfiltered=True,
            passage=passage,
        )
        if source == target:
            self._broker.self_routes.append(route)
        else:
            self._broker.routes.append(route)

    def _namesakes(self, *entities: Entity) -> dict[str, str]:
        """Return the display names of the entities that share their title with another node. Findings use titles."""
        ids = {entity.title: self._ids.get(entity, entity.title) for entity in entities}
        return {title: self._names.shown(id_) for title, id_ in ids.items() if id_ != title}

    def _at(self, place: Scalar) -> At:
        return self._broker.at(place.sourced())


def _node_ids(stack: AwsStack) -> dict[Entity, str]:
    """Return the id of each declared topic, queue and bus, and of each end of a link."""
    stores = (
        entity for entity in stack.entities if entity.kind in ("topic", "queue", "bus") and not entity.is_external
    )
    ends = (end for declared in stack.links for end in (declared.source, declared.target))
    taken: set[str] = set()
    return {entity: reserve(entity.title, taken) for entity in dict.fromkeys((*stores, *ends))}


def _assumptions(declared: AwsLink) -> tuple[str, ...]:
    ends = (declared.source, declared.target, declared.sender)
    entities = [end for end in ends if end is not None]
    if declared.target.key:
        entities.append(declared.target.key[0])
    names = [name for entity in entities for name in entity.assumptions]
    if any(not entity.is_external and entity.member != declared.member for entity in entities):
        names.append("joined-deployments")
    return tuple(dict.fromkeys(names))


def _status(judgement: Judgement, problems: Sequence[Problem]) -> Literal["proved", "faulty", "unknown", "unchecked"]:
    """Summarise a link's findings. MOM816 is the note that something was not checked."""
    if any(problem.code != "MOM816" for problem in problems):
        return "faulty"
    if problems:
        return "unknown"
    return "proved" if judgement.is_judged else "unchecked"
