"""Plans the flows of MirrorMaker 2, with their regular expressions."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from typing import Final

from momlint.analysers.bridged.plan.design import Design
from momlint.analysers.bridged.plan.foreign_keys import entry_of, is_left_out
from momlint.analysers.bridged.plan.kafka.records import (
    PlannedCluster,
    PlannedFlow,
    PlannedTopic,
    TopicExpression,
    Value,
)
from momlint.analysers.bridged.plan.kafka.topics import TopicUses, prefixed
from momlint.base.regex import expression_in
from momlint.findings.settings import Setting, SettingScope
from momlint.model.facts import product_settings as facts
from momlint.model.topology.covering import TopicIndex, as_expression, overlap
from momlint.model.topology.resolved import Link

_REFRESH_SECONDS: Final = 30
#: It must not look like the key of a row, or the report would unfold a whole table to find that key.
_EXPRESSIONS_OF_ROWS: Final = "<each flow's filters, with a dot as [.] and each star as .*>"


def planned_flows(design: Design, uses: TopicUses, clusters: Sequence[PlannedCluster]) -> Iterator[PlannedFlow]:
    """Yield a flow for each direction of each link. Parallel links that divide the topics between them share one."""
    # At each cluster, the topics that need their own retention. MirrorMaker would overwrite it with the source's.
    retained = [[topic for topic in each.topics.values() if topic.retention or topic.outage] for each in clusters]
    for numbers in _arcs_by_flow(design):
        arcs = [design.net.arcs[number] for number in numbers]
        links = [design.topology.links[arc.link] for arc in arcs]
        source, target = clusters[arcs[0].tail], clusters[arcs[0].head]
        filled = [topic for number in numbers for topic in uses.filled.get(number, {}).values()]
        allowed, denied = _filters_of(design, links)
        flow = PlannedFlow(
            links,
            [arc.link for arc in arcs],
            source,
            target,
            is_on_route=bool(filled),
            allowed=allowed,
            denied=denied,
            values=[
                Value(facts.MIRROR_REPLICAS, _mirror_replicas(target, filled)),
                Value(facts.MIRROR_REFRESH, _REFRESH_SECONDS),
                Value(facts.MIRROR_OFFSET_SYNCS.replicas, source.mirror_maker_replicas),
                Value(facts.MIRROR_CHECKPOINTS.replicas, target.mirror_maker_replicas),
                Value(facts.MIRROR_HEARTBEATS.replicas, target.mirror_maker_replicas),
            ],
            workers=2 if design.topology.may_lose_brokers else 1,
            durable_topics={name: is_mirror for number in numbers for name, is_mirror in uses.durable[number].items()},
        )
        if retained[arcs[0].head]:
            carried = []
            for topic in source.topics.values():
                if any(uses.mirrors.may_carry(arc.link, topic.name) for arc in arcs):
                    carried.append(topic)
            flow.values += _retention_values(flow, carried, retained[arcs[0].head])
        yield flow


def filter_settings(design: Design) -> Iterator[Setting]:
    """Yield the ``topics`` and ``topics.exclude`` of each flow, if its filters differ from their regular expressions.

    This needs no routes. A flow that no required route uses can still leak a topic.
    """
    for numbers in _arcs_by_flow(design):
        arcs = [design.net.arcs[number] for number in numbers]
        links = [design.topology.links[arc.link] for arc in arcs]
        flow = f"{design.net.names[arcs[0].tail]}->{design.net.names[arcs[0].head]}"
        scope = SettingScope("mirror", tuple(link.id for link in links))
        is_from_table = any(_groups_rows(design, link) for link in links)
        settings = facts.MIRROR_TOPICS, facts.MIRROR_EXCLUDED_TOPICS
        for setting, expressions in zip(settings, _filters_of(design, links), strict=True):
            if is_from_table and expressions:
                yield from setting.needed(scope, _EXPRESSIONS_OF_ROWS)
            elif any(each.expression != (expression_in(each.written) or each.written) for each in expressions):
                named = setting._replace(name=f"{flow}.{setting.name}")
                yield from named.needed(scope, ",".join(each.expression for each in expressions))


def _groups_rows(design: Design, link: Link) -> bool:
    """Return whether a link takes its filters from a table, of which a check may see only a slice."""
    match = design.loaded.origins.match_of(link.place)
    return bool(match and match.row and match.row.entry.group_by)


def _filters_of(design: Design, links: Sequence[Link]) -> tuple[list[TopicExpression], list[TopicExpression]]:
    """Return the expressions that the flow of some parallel links allows, and those that it denies."""
    allowed = [each for link in links for each in _expressions(design, link, denies=False)]
    return _flags_last(allowed), _flags_last(_expressions(design, links[0], denies=True))


def _arcs_by_flow(design: Design) -> list[list[int]]:
    """Return the numbers of the arcs of each flow. Parallel links that differ only in retention share a flow."""
    links = [design.topology.links[arc.link] for arc in design.net.arcs]
    groups: list[list[int]] = []
    first: dict[tuple[int, int], list[int]] = {}
    for number, arc in enumerate(design.net.arcs):
        group = first.setdefault((arc.tail, arc.head), [])
        if not all(_can_share(design, links[number], links[other]) for other in group):
            group = []
        if not group:
            groups.append(group)
        group.append(number)
    return groups


def _can_share(design: Design, link: Link, other: Link) -> bool:
    """Return whether two parallel links have the same policy and exclusions, and no topic in common."""
    if link.kind != other.kind or is_left_out(design, link) or is_left_out(design, other):
        return False
    denied, others_denied = ([each.written for each in _expressions(design, own, denies=True)] for own in (link, other))
    allowed, others = ([each.written for each in _expressions(design, own, denies=False)] for own in (link, other))
    if denied != others_denied or not (allowed and others):
        return False
    index = TopicIndex(others, "kafka")
    return not any(index.overlapping(text) for text in allowed)


def _expressions(design: Design, link: Link, *, denies: bool) -> list[TopicExpression]:
    """Return the written filters of a link that allow topics, or those that deny them."""
    entry = entry_of(design, link)
    expressions = []
    for position, written in enumerate((entry and entry.topics) or ()):
        if written.deny == denies:
            place = link.place.below("topics").below(position)
            expressions.append(TopicExpression(written.filter, as_expression(written.filter), place))
    return expressions


def _flags_last(expressions: list[TopicExpression]) -> list[TopicExpression]:
    """Sort the expressions with ``(?i)`` last. MirrorMaker joins the list, so the flag affects later items."""
    return sorted(expressions, key=lambda each: "(?i)" in each.expression)


def _mirror_replicas(target: PlannedCluster, filled: Collection[PlannedTopic]) -> int:
    """Return the ``replication.factor`` of the wildcard mirrors that a flow creates. A script creates the others."""
    if target.unserved_wildcard is None and any(topic.is_wildcard and topic.is_stated for topic in filled):
        return target.defaults.replicas
    default = int(facts.MIRROR_REPLICAS.default or 1)
    if target.has_members or not target.is_external:
        default = min(default, len(target.brokers))
    return max([default, *(topic.replication.replicas for topic in filled)])


def _retention_values(
    flow: PlannedFlow, carried: Sequence[PlannedTopic], retained: Sequence[PlannedTopic]
) -> Iterator[Value]:
    """Yield the settings that stop a flow from copying the `carried` topics' retention to `retained` mirrors."""
    by_name = {topic.name: topic for topic in retained}
    wildcards = [topic for topic in retained if topic.is_wildcard]
    overwritten = []
    for topic in carried:
        name = prefixed(flow.prefix, topic.name)
        if topic.is_wildcard:
            mirrors = [mirror for mirror in retained if overlap(mirror.name, name, "kafka")]
        elif name in by_name:
            mirrors = [by_name[name]]
        else:
            mirrors = [mirror for mirror in wildcards if overlap(mirror.name, name, "kafka")]
        for mirror in mirrors:
            if mirror.retention is not None or (topic.retention is not None and topic.retention < mirror.outage):
                overwritten.append(mirror)
    if overwritten:
        yield Value(facts.MIRROR_SYNC_CONFIGS, "false")
    # MirrorMaker creates the mirrors of a wildcard itself, and then copies the configs even if syncing is off.
    if any(mirror.is_wildcard for mirror in overwritten):
        yield Value(facts.MIRROR_EXCLUDED_CONFIGS, f"{facts.MIRROR_UNCOPIED_CONFIGS}, retention[.]ms")
