"""Builds a deployment's part of the message network: a node for each resource, and a route for each checked link.

Reports call a resource by a noun such as "log group", and by its name in AWS if that is known (`naming_of`). They count
the links that could not be fully checked by their reason (`omission_of`).
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Final, Literal

from momlint.base.faults import fault_of
from momlint.base.labels import reserve
from momlint.base.nouns import Noun
from momlint.base.phrasing import fields_of
from momlint.findings import Problem
from momlint.findings.verdict import Omission, Standing
from momlint.model.network.broker import Broker, Settings
from momlint.model.network.locations import At
from momlint.model.network.model import Cause, End, Node, NodeId, Passage, Route, Ruling
from momlint.model.network.peers import Linked, Peers
from momlint.readers.formats.containers import Container
from momlint.readers.products.aws.chains import chain_problems, destination_problems
from momlint.readers.products.aws.dead_filters import filter_problems
from momlint.readers.products.aws.graph import LinkGraph
from momlint.readers.products.aws.link_checks import Judgement, replaced_policy
from momlint.readers.products.aws.link_problems import link_gap
from momlint.readers.products.aws.model import AwsLink, AwsStack, Entity, Kind
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.linker import Linker
from momlint.source.garbage_collector import collector_paused
from momlint.source.node_names import NodeNames, NodeNaming
from momlint.source.values import Scalar

_STANDINGS = {True: Standing.MET, False: Standing.BROKEN, None: Standing.ASSUMED}

#: The singular and plural noun of each kind, in the order in which reports count them.
_WORDS: Final[dict[Kind, tuple[str, str]]] = {
    "topic": ("topic", "topics"),
    "queue": ("queue", "queues"),
    "bus": ("bus", "buses"),
    "function": ("function", "functions"),
    "rule": ("rule", "rules"),
    "alarm": ("alarm", "alarms"),
    "bucket": ("bucket", "buckets"),
    "logs": ("log group", "log groups"),
    "service": ("service", "services"),
    "endpoint": ("endpoint", "endpoints"),
    "role": ("role", "roles"),
    "key": ("key", "keys"),
}
_NOUNS: Final = {kind: Noun(rank, *words) for rank, (kind, words) in enumerate(_WORDS.items(), 2)}
#: The address of an endpoint may be a secret, and AWS names no key or service.
_UNNAMED: Final[tuple[Kind, ...]] = ("endpoint", "key", "service")
#: A name without a symbol that is no ARN or URL. It may end in the qualifier of a function.
_KNOWN_NAME: Final = re.compile(r"[\w.@+=#/-]+(?::[\w-]+)?")

#: Matches a destination of unknown type: a value that is not an attribute of a resource, or that comes from a lookup.
#: In a template, only its name distinguishes a parameter from a resource.
_OUTSIDE_VALUE: Final = re.compile(
    r"\$\{(?:(?![^}]*(?:\baws_\w+\.|\.Arn\}))[a-z]|[^}]*(?:ssm_parameter|cloudformation_|Import)|[\w-]+(?:Arn|ARN)\})"
)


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


@dataclass(slots=True)
class AwsSettings(Settings):
    """The resources that a broker stands for."""

    stack: AwsStack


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


def names_of(ids: Mapping[Entity, str], entities: Iterable[Entity]) -> NodeNames:
    """Return the names of the nodes, which have `ids`, and of the rules, roles and keys that findings also mention."""
    others = (entity for entity in entities if entity.kind in ("rule", "role", "key") and entity not in ids)
    named = (*ids.items(), *((entity, entity.title) for entity in others))
    return NodeNames((id_, naming_of(entity)) for entity, id_ in named)


def naming_of(entity: Entity) -> NodeNaming:
    """Return what reports call an entity."""
    return NodeNaming(_NOUNS[entity.kind], _name_of(entity), tuple(entity.former_titles))


def _name_of(entity: Entity) -> str:
    if entity.is_derived:
        # Its label is the unknown value that its name depends on, and would look like the name itself.
        return f"depends-on:{entity.label.value}"
    return entity.name if entity.kind not in _UNNAMED and _KNOWN_NAME.fullmatch(entity.name) else ""


def omission_of(judgement: Judgement, problems: Sequence[Problem], *, is_filter_unknown: bool) -> Omission | None:
    """Return why a link with these findings is not covered. Return None if it was found sound or faulty."""
    link = judgement.link
    if any(problem.code != "MOM816" for problem in problems):
        return None
    if link.unknown:
        return Omission.UNKNOWN_VALUE
    if not judgement.is_judged:
        is_other_type = link.target.kind == "endpoint" and not _OUTSIDE_VALUE.match(link.target.arn)
        return Omission.UNCHECKED_TARGET_TYPE if is_other_type else Omission.EXTERNAL_DESTINATION
    if not problems:
        return None
    for problem in problems:
        why = fields_of(problem.message).get("why", "")
        if omission := fault_of(why).omission:
            return Omission(omission)
    if judgement.is_admission_unknown:
        return Omission.UNKNOWN_POLICY
    return Omission.UNKNOWN_FILTER if is_filter_unknown else Omission.UNKNOWN_VALUE


def is_declared(entity: Entity) -> bool:
    """Return whether the deployment declares an entity. Every account has a default bus, which no file declares."""
    return not entity.is_external or entity.title == "bus/default"
