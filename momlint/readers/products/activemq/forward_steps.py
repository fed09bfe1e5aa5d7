"""Follows the virtual destinations that copy the messages of a link from another product, such as a shovel.

A `Forward` is a virtual topic or composite destination. A `ForwardStep` is one copy that it makes, from a source name
to a target name.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import NamedTuple

from momlint.base.phrasing import phrase
from momlint.base.search import reachable
from momlint.model.network.locations import At
from momlint.model.network.model import NodeId
from momlint.model.network.topics import TooMany, Words, has_wildcard, matches, meet
from momlint.readers.products.activemq.forwards import built_in
from momlint.readers.products.activemq.model import ActiveMqSettings, Bridge, Forward, common_name
from momlint.readers.products.linker import Linker
from momlint.readers.products.xml_values import DECLARE_LINKS


class DestinationName(NamedTuple):
    """The topics or the queues that match a pattern."""

    kind: str
    words: Words


class ForwardStep(NamedTuple):
    """A virtual destination at `at`, which copies the messages of `source` to `target`."""

    node: NodeId
    at: At
    source: DestinationName
    target: DestinationName


def forward_steps(
    used: Collection[tuple[NodeId, DestinationName]], bridges: Sequence[Bridge], linker: Linker
) -> list[ForwardStep]:
    """Return the steps that lead to or from the `used` names. Report a virtual destination that is not followed."""
    forwards = [
        (node, forward)
        for node in _connected((node for node, _ in used), bridges)
        for forward in _forwards_at(node, linker)
    ]
    names = list(dict.fromkeys(name for _, name in used))
    known = set(names)
    steps: dict[ForwardStep, None] = {}
    undecided: dict[tuple[NodeId, Forward], None] = {}
    # `names` grows while it is read, because the ends of each step may lead to further steps.
    for name in names:
        for node, forward in forwards:
            try:
                new_steps = [*_steps(node, forward, name)]
                is_plain = not forward.is_fallback and not any(target.has_selector for target in forward.targets)
                is_decided = forward.is_exact and all(is_plain and _is_local(step, bridges) for step in new_steps)
            except TooMany:
                new_steps, is_decided = [], False
            if not is_decided:
                undecided[node, forward] = None
                continue
            steps.update(dict.fromkeys(new_steps))
            further = dict.fromkeys(end for step in new_steps for end in (step.source, step.target) if end not in known)
            known.update(further)
            names += further
    for node, forward in undecided:
        message = phrase("virtual-destination-not-followed")
        linker.by_id[node.broker].incomplete(forward.at, message, DECLARE_LINKS)
    return list(steps)


def _connected(starts: Iterable[NodeId], bridges: Sequence[Bridge]) -> list[NodeId]:
    """Return the known brokers in the networks of `starts`."""
    neighbours = defaultdict(list)
    for bridge in bridges:
        neighbours[bridge.source].append(bridge.target)
        neighbours[bridge.target].append(bridge.source)
    return [node for node in reachable(starts, neighbours.__getitem__) if node.broker]


def _forwards_at(node: NodeId, linker: Linker) -> list[Forward]:
    broker = linker.by_id[node.broker]
    if not isinstance(broker.settings, ActiveMqSettings) or broker.settings.is_built_in:
        return [built_in(node.key, broker.nodes[0].at)]
    return [forward for forward in broker.settings.forwards if forward.node == node.key]


def _steps(node: NodeId, forward: Forward, name: DestinationName) -> Iterator[ForwardStep]:
    """Yield the steps of a virtual destination that concern `name`. A queue of a virtual topic needs a consumer."""
    if forward.affixes is None:
        source = DestinationName(forward.kind, forward.name)
        targets = [DestinationName(target.kind, target.name) for target in forward.targets]
        if meet([end.words for end in (source, *targets) if end.kind == name.kind], [name.words]):
            yield from (ForwardStep(node, forward.at, source, target) for target in targets)
    elif name.kind == "queue" and meet([forward.queues(forward.name)], [name.words]):
        prefix, postfix = forward.affixes
        topic = name.words[len(prefix) : len(name.words) - len(postfix)]
        if has_wildcard(name.words) or (topic and matches(forward.name, topic)):
            yield ForwardStep(node, forward.at, DestinationName("topic", topic), name)


def _is_local(step: ForwardStep, bridges: Sequence[Bridge]) -> bool:
    """Return whether a step has one target, and no connector forwards its source.

    Otherwise a copy inherits the hop count and the visited brokers of a message that has crossed the network.
    """
    kind, words = step.source
    touching = (bridge for bridge in bridges if step.node in (bridge.source, bridge.target))
    is_forwarded = any(common_name([words], bridge.included(kind), bridge.excluded(kind)) for bridge in touching)
    return not has_wildcard(step.target.words) and not is_forwarded
