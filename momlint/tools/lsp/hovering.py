"""Builds the hover text for findings, brokers, topics and the keys of the topology file."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from momlint.answers.records import Route, RouteAnswer
from momlint.base.errors import InputTooLarge
from momlint.base.nouns import BROKER
from momlint.base.phrasing import arrow, counted, listed
from momlint.findings import Finding
from momlint.findings.catalogue import Rule
from momlint.model.facts.stores import ClusterMember
from momlint.model.failures import describe_uplinks
from momlint.model.topology.key_reference import TopologyKey, all_keys
from momlint.model.topology.membership import declared_members
from momlint.model.topology.resolved import Topology
from momlint.rules.wording import described_level
from momlint.source.node_names import sought_noun
from momlint.source.yaml_nodes import MappingNode, Node, SequenceNode
from momlint.tools.flow.wording import names_of
from momlint.tools.lsp.completing import models_at

if TYPE_CHECKING:
    from momlint.findings import Position, Span


#: The maximum length of each list in a hover.
_MOST = 12
_NO_TOPICS = "publishes nothing; routes to:"
_REMARKS = {"late": ", over budget", "in doubt": ", but a tie puts it in doubt"}


def on_finding(finding: Finding, rule: Rule) -> str:
    """Return Markdown that describes a finding and its rule."""
    parts = [f"**{finding.code} {finding.rule_name}**: {_plain(finding.message)}"]
    if finding.witness is not None and finding.witness.walk:
        colour = f" in scenario {finding.witness.colour}" if finding.witness.colour is not None else ""
        parts.append(f"Path{_plain(colour)}: {_plain(arrow(finding.witness.walk))}")
    kind = rule.kind(finding.kind)
    parts += [_plain(kind.title), _plain(kind.why), f"*Help:* {_plain(finding.help or kind.remedy)}"]
    return "\n\n".join(filter(None, parts))


def on_broker(topology: Topology, name: str) -> str:
    """Return Markdown that lists a broker's destinations and next hops in normal operation."""
    ids = [broker.id for broker in topology.brokers]
    names = topology.names
    id_, *others = [name] if name in ids else names.aliases.get(name, [name])
    if others:
        return f"{_code(name)} is the deployed name of {listed([*map(names.shown, (id_, *others))], _MOST)}"
    if id_ not in ids and _has_client(topology, name):
        return _on_client(topology, name)
    members_of = declared_members(topology)
    for cluster, members in members_of.items():
        for member in members:
            if member.name == name:
                return f"**member {_on_member(member)}** of the cluster {_code(ids[cluster])}"
    if id_ not in ids:
        return f"{sought_noun(name, [*map(names.noun, ids)])} {_code(name)} is not declared"
    index = ids.index(id_)
    broker = topology.brokers[index]
    about = [word for word in (broker.address, broker.site, broker.zone) if word]
    heading = f"**{names.noun(id_).singular} {_code(names.shown(id_))}**"
    parts = [heading + (f" ({', '.join(map(_plain, about))})" if about else "")]
    if index in members_of:
        parts.append(f"members: {listed([*map(_on_member, members_of[index])], _MOST, plain=True)}")
    if topology.protocol == "relay":
        parts += _bridged(topology, index)
    else:
        parts += _routed(topology, index)
    return "\n\n".join(parts)


def _on_member(member: ClusterMember) -> str:
    return _code(member.name) + (f" in zone {_code(member.zone)}" if member.zone else "")


def _has_client(topology: Topology, name: str) -> bool:
    """Return whether a topology has a client of this name."""
    return any(hop.client == name for hop in topology.client_hops)


def on_end(topologies: Sequence[Topology], name: str) -> list[str]:
    """Return Markdown for a broker or client from the topologies that have it, or else from all."""
    with_broker = [topology for topology in topologies if any(broker.id == name for broker in topology.brokers)]
    with_client = [topology for topology in topologies if _has_client(topology, name)]
    return [on_broker(topology, name) for topology in with_broker or with_client or topologies]


def _on_client(topology: Topology, name: str) -> str:
    """Return Markdown that lists a client's brokers."""
    brokers = dict.fromkeys(hop.node for hop in topology.client_hops if hop.client == name and hop.node)
    return f"**client {_code(name)}**\n\nconnects to {listed([*brokers], _MOST) or 'no known broker'}"


def on_topic(topology: Topology, name: str) -> str:
    """Return Markdown that lists a topic's publishers, subscribers, budgets and own ``tolerate``."""
    topic = next((declared for declared in topology.topics if declared.name == name), None)
    if topic is None:
        return f"topic {_code(name)} is not declared"
    publishers = listed([_shown(topology, broker) for broker in topic.publishers], _MOST) or "none"
    subscribers = listed([_shown(topology, broker) for broker in topic.subscribers], _MOST) or "none"
    parts = [f"**topic {_code(name)}**", f"publishers: {publishers}; subscribers: {subscribers}"]
    budgets = []
    if topic.max_hops is not None:
        budgets.append(f"at most {counted(topic.max_hops, 'hop')}")
    if topic.normal_latency_ms is not None:
        budgets.append(f"at most {topic.normal_latency_ms:g} ms in normal operation")
    if topic.max_latency_ms is not None:
        budgets.append(f"at most {topic.max_latency_ms:g} ms")
    if topic.allows_duplicates:
        budgets.append("duplicates allowed")
    if budgets:
        parts.append(", ".join(budgets))
    if topic.tolerate is not None:
        survives = described_level(topology, topic.tolerate, is_durable=topic.durable)
        parts.append(f"must survive {survives or 'no further failure'}")
    return "\n\n".join(parts)


# Routed


def _routed(topology: Topology, index: int) -> Iterator[str]:
    """Yield the hover paragraphs of a routed broker: its routes in normal operation, and its subscriptions."""
    from momlint.answers.routed.routes import RoutedAnswers

    answers = RoutedAnswers(topology)
    normal = answers.scenario()
    if topology.colours_declared and normal.colour is None:
        yield "no failure scenario describes normal operation"
        return
    topics = [
        declared for declared in topology.topics if index in declared.publishers and set(declared.subscribers) - {index}
    ]
    lists = {}
    for topic in topics[:_MOST]:
        routes = [Route(index, subscriber, topic.name) for subscriber in topic.subscribers if subscriber != index]
        lists[f"delivers {_code(topic.name)} to:"] = routes
    if not topics:
        lists[_NO_TOPICS] = [Route(index, target) for target in range(len(topology.brokers)) if target != index]
    try:
        answers.prepare((route for routes in lists.values() for route in routes[:_MOST]), [normal])
    except InputTooLarge as refusal:
        yield f"no routes are shown: {refusal.reason}"
        return
    paragraphs = []
    for title, routes in lists.items():
        described = [_describe_route(topology, answers.of(route, normal)) for route in routes[:_MOST]]
        paragraphs.append(_list(title, described, len(routes)))
    if len(topics) > _MOST:
        paragraphs.append(f"and {counted(len(topics) - _MOST, 'more topic')}")
    if wanted := [declared.name for declared in topology.topics if index in declared.subscribers]:
        paragraphs.insert(len(paragraphs) if topics else 0, f"subscribes to {listed(wanted, _MOST)}")
    yield from paragraphs


def _describe_route(topology: Topology, answer: RouteAnswer) -> str:
    walk, goal = answer.worst, _code(topology.brokers[answer.dest].id)
    names = names_of(topology, walk.brokers)
    condition = f", if {_plain(describe_uplinks(topology, walk.uplinks))}" if walk.uplinks else ""
    if walk.end == "looped":
        return f"**not** {goal}: the message loops, {_plain(arrow(names))}{condition}"
    if walk.end == "stopped":
        return f"**not** {goal}: the message stops at {_code(names[-1])}{condition}"
    route = "directly" if len(names) == 2 else f"through {_code(names[1])}, {counted(len(walk.hops), 'hop')}"
    return f"{goal} {route}{_REMARKS.get(answer.status, '')}{condition}"


# Bridged topologies


def _bridged(topology: Topology, index: int) -> Iterator[str]:
    """Yield the hover paragraph of a bridged broker: its outgoing links and their filters."""
    lines = []
    for link in topology.links:
        other = link.head if link.tail == index else link.tail
        if link.tail == index or (link.head == index and not link.one_way):
            if topology.names.noun(topology.brokers[other].id) != BROKER:
                lines.append(_code(_shown(topology, other)))  # Its filters read content, and `link` does not hold them.
                continue
            filters = "everything" if link.filters is None else listed([entry.filter for entry in link.filters], _MOST)
            lines.append(f"{_code(topology.brokers[other].id)} over {_code(link.id)}: {filters}")
    yield _list("forwards to:", lines) if lines else "forwards no messages"


def _shown(topology: Topology, broker: int) -> str:
    return topology.names.shown(topology.brokers[broker].id)


def _list(title: str, items: Sequence[str], total: int = 0) -> str:
    """Format the first items of a list. `total` is its length, if `items` holds only those."""
    total = total or len(items)
    shown = [f"- {item}" for item in items[:_MOST]]
    if total > _MOST:
        shown.append(f"- and {total - _MOST:,} more")
    return "\n".join([title, "", *shown])


def _code(name: str) -> str:
    """Format a name as Markdown code, even if it contains backticks."""
    ticks = "`"
    while ticks in name:
        ticks += "`"
    pad = " " if name.startswith("`") or name.endswith("`") else ""
    return f"{ticks}{pad}{' '.join(name.split())}{pad}{ticks}"


def _plain(text: str) -> str:
    """Escape Markdown syntax other than backticks."""
    return "".join("\\" + letter if letter in "\\*_[]<>#" else letter for letter in text)


def key_at(node: Node | None, place: Position, path: tuple[str | int, ...] = ()) -> tuple[TopologyKey, Span] | None:
    """Return the key of the schema at a position below `node`, with its span. `path` is the key path of `node`."""
    if node is None or not node.span.start <= place <= node.span.end:
        return None
    if isinstance(node, SequenceNode):
        for index, item in enumerate(node.items):
            if found := key_at(item, place, (*path, index)):
                return found
    elif isinstance(node, MappingNode):
        for name, value in node.pairs():
            if name.span.start <= place <= name.span.end:
                key = _key_of(node, path, name.text)
                return None if key is None else (key, name.span)
            if found := key_at(value, place, (*path, name.text)):
                return found
    return None


def _key_of(mapping: MappingNode, path: tuple[str | int, ...], name: str) -> TopologyKey | None:
    """Return the key `name` of the model that has the most keys of a mapping. A name that the user chose gives None."""
    keys = set(all_keys())
    written = [key.text for key, _ in mapping.pairs()]
    models = [model for model in models_at(path) if TopologyKey(model, name) in keys]
    if not models:
        return None
    return TopologyKey(max(models, key=lambda model: sum(TopologyKey(model, key) in keys for key in written)), name)


def on_key(key: TopologyKey) -> str:
    """Return Markdown that explains a key, with an example."""
    return f"**key `{key.name}`**: {key.values}\n\n{key.meaning}\n\n```yaml\n{key.example()}\n```"
