"""Build the hover text for findings, brokers and topics."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from momlint.analysers.catalogue import Rule
from momlint.base.nouns import BROKER
from momlint.base.phrasing import arrow, counted, listed
from momlint.findings import Finding
from momlint.model.topology.resolved import Topology
from momlint.source.node_names import sought_noun

if TYPE_CHECKING:
    from momlint.analysers.routed.overlay.form import Overlay

#: The maximum length of each list in a hover.
_MOST = 12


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
    if id_ not in ids:
        return f"{sought_noun(name, [*map(names.noun, ids)])} {_code(name)} is not declared"
    index = ids.index(id_)
    broker = topology.brokers[index]
    about = [word for word in (broker.address, broker.site) if word]
    heading = f"**{names.noun(id_).singular} {_code(names.shown(id_))}**"
    parts = [heading + (f" ({', '.join(map(_plain, about))})" if about else "")]
    if topology.protocol == "relay":
        parts += _bridged(topology, index)
    else:
        parts += _routed(topology, index)
    return "\n\n".join(parts)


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
    """Return Markdown that lists a topic's publishers, subscribers and budgets."""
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
    return "\n\n".join([*parts, *([", ".join(budgets)] if budgets else [])])


# Routed


def _routed(topology: Topology, index: int) -> Iterator[str]:
    """Yield the hover paragraphs of a routed broker: its routes in normal operation, and its subscriptions."""
    from momlint.analysers.routed.overlay.build import build
    from momlint.analysers.routed.overlay.sizes import TooLarge

    try:
        overlay, _ = build(topology, dests=range(0), routed=())
    except TooLarge as refusal:
        yield f"no routes are shown: {refusal.reason}"
        return
    colour = _normal_colour(overlay)
    if colour is None:
        yield "no failure scenario describes normal operation"
        return
    topics = [
        declared for declared in topology.topics if index in declared.publishers and set(declared.subscribers) - {index}
    ]
    for topic in topics[:_MOST]:
        others = [subscriber for subscriber in topic.subscribers if subscriber != index]
        routes = [_describe_route(topology, overlay, colour, index, target) for target in others[:_MOST]]
        yield _list(f"delivers {_code(topic.name)} to:", routes, len(others))
    if len(topics) > _MOST:
        yield f"and {counted(len(topics) - _MOST, 'more topic')}"
    wanted = [declared.name for declared in topology.topics if index in declared.subscribers]
    if wanted:
        yield f"subscribes to {listed(wanted, _MOST)}"
    if not topics:
        others = [target for target in range(len(topology.brokers)) if target != index]
        routes = [_describe_route(topology, overlay, colour, index, target) for target in others[:_MOST]]
        yield _list("publishes nothing; routes to:", routes, len(others))


def _normal_colour(overlay: Overlay) -> int | None:
    """Return the index of the first scenario without failures, or None."""
    failed = overlay.failed_link.any(axis=1) | overlay.failed_broker.any(axis=1)
    return None if failed.all() else int(failed.argmin())


def _describe_route(topology: Topology, overlay: Overlay, colour: int, index: int, destination: int) -> str:
    from momlint.analysers.routed.overlay.following import walk

    taken = walk(overlay, colour, index, destination)
    names = [topology.brokers[broker].id for broker in taken.brokers]
    if taken.end == "arrived":
        route = "directly" if len(names) == 2 else f"through {_code(names[1])}, {counted(len(names) - 1, 'hop')}"
        return f"{_code(names[-1])} {route}"
    goal = _code(topology.brokers[destination].id)
    if taken.end == "looped":
        return f"**not** {goal}: the message loops, {_plain(arrow(names))}"
    return f"**not** {goal}: the message stops at {_code(names[-1])}"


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
