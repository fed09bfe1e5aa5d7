"""Works out what an AMQP 1.0 client of an ActiveMQ destination consumes, and where its messages go.

A *request* asks where a client attaches to a broker. The client may be a *transfer*: a link from another product, such
as a RabbitMQ shovel.

A name is a queue unless it starts with ``topic://`` (`AmqpSupport.createDestination`). A queue is independent of the
topic of the same name, so the queues that transfers use are the topics of the extra broker ``NAME/queues``.

Virtual destinations may copy the messages of a transfer, and `forward_steps` follows them. A `Forward` is a virtual
topic or composite destination. A `ForwardStep` is one copy that it makes, from a source name to a target name.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.base.search import reachable
from momlint.model.facts.backlogs import KEPT, UNSTATED
from momlint.model.network.locations import At
from momlint.model.network.model import Cut, Destination, End, Filter, Node, NodeId, Route
from momlint.model.network.peers import Attachment, AttachmentRequest, Unattached
from momlint.model.network.queues import QueueRoute, QueueRoutes
from momlint.model.network.topics import TooMany, Words, has_wildcard, matches, meet
from momlint.readers.products.activemq.forwards import built_in
from momlint.readers.products.activemq.model import (
    ActiveMqSettings,
    Bridge,
    Forward,
    common_name,
    pattern_of,
    settings_of,
)
from momlint.readers.products.activemq.stores import shared_stores
from momlint.readers.products.activemq.topic_links import ALSO_QUEUES
from momlint.readers.products.linker import Linker
from momlint.readers.products.xml_syntax import DECLARE_LINKS
from momlint.source.placeholders import unknown_names

_WORD: Final = r"[^.,?*>#\s]+"
_NAME: Final = re.compile(rf"{_WORD}(?:\.{_WORD})*")
#: A name that may have wildcards, such as ``orders.*.>``. Only the last word may be ``>``.
_PATTERN: Final = re.compile(rf"(?:(?:{_WORD}|\*)\.)*(?:{_WORD}|\*|>)")


class ClientAttachments:
    """The ends of transfers at the ActiveMQ brokers of one deployment. `nodes` holds the brokers that they use."""

    def __init__(self, bridges: Sequence[Bridge], linker: Linker) -> None:
        self._bridges, self._linker = bridges, linker
        self._names: dict[AttachmentRequest, tuple[NodeId, DestinationName]] = {}
        stores = shared_stores(linker.brokers, linker.peers) if linker.requests else ()
        self._masters = {id_: ids[0] for ids in stores for id_ in ids}
        for request in linker.requests:
            if request.protocol == "amqp10":
                self._read(request)
        self.nodes = {node for node, _ in self._names.values()}

    def _read(self, request: AttachmentRequest) -> None:
        """Record the broker and the destination that a request names, or refuse the request.

        Only the consumer of a topic may use wildcards. A required queue belongs to the master of a shared store.
        """
        broker = self._linker.by_id[self._masters[request.broker] if request.is_required_queue else request.broker]
        key = settings_of(broker).nodes.get(request.port, broker.nodes[0].key if len(broker.nodes) == 1 else None)
        key = request.key if request.is_required_queue else key
        kind = "topic" if request.name.startswith("topic://") else "queue"
        text = request.name.removeprefix(f"{kind}://")
        form = _PATTERN if request.consumes and kind == "topic" else _NAME
        if key is None:
            self._refuse(request, phrase("ambiguous-broker"))
        elif unknown_names(text) or "://" in text or not form.fullmatch(text):
            self._refuse(request, phrase("not-a-plain-name"))
        else:
            self._names[request] = NodeId(broker.id, key), DestinationName(kind, pattern_of(text))

    def _refuse(self, request: AttachmentRequest, reason: str) -> None:
        self._linker.attachments[request] = Unattached(self._about(request, reason))

    def _about(self, request: AttachmentRequest, reason: str) -> str:
        return phrase(
            "not-attached", address=request.name[:80], broker=self._linker.peers.name(request.broker), why=reason
        )

    def attach(self, restricted: Collection[NodeId]) -> None:
        """Add the routes of queues and virtual destinations, and answer the requests.

        Permissions may block a bridge at the `restricted` brokers.
        """
        if not self._names:
            return
        steps = forward_steps(self._names.values(), self._bridges, self._linker)
        # For each queue, the ordered sets of the brokers with a producer and with a consumer.
        producers: dict[Words, dict[NodeId, None]] = defaultdict(dict)
        consumers: dict[Words, dict[NodeId, None]] = defaultdict(dict)
        for request, (node, name) in self._names.items():
            if name.kind == "queue":
                clients = consumers if request.consumes else producers
                clients[name.words][node] = None
        for number, step in enumerate(steps, 1):
            self._add_step(step, number)
            if step.target.kind == "queue":
                producers[step.target.words][step.node] = None
        shared = {
            (node, queue)
            for queue, nodes in consumers.items()
            for node in self._link_queue(queue, producers[queue], nodes, restricted)
        }
        for request, (node, name) in self._names.items():
            is_shared = request.consumes and name.kind == "queue" and (node, name.words) in shared
            self._answer(request, node, name, is_shared=is_shared)

    def _answer(self, request: AttachmentRequest, node: NodeId, name: DestinationName, *, is_shared: bool) -> None:
        """Record a request's attachment. `is_shared` means that it competes with consumers at other brokers."""
        forwards = settings_of(self._linker.by_id[node.broker]).forwards
        local_forwards = [forward for forward in forwards if (forward.node, forward.kind) == (node.key, name.kind)]
        matching = [forward for forward in local_forwards if matches(forward.name, name.words)]
        if request.consumes and len(matching) > 1:
            self._refuse(request, phrase("several-virtual-destinations"))
            return
        text = ".".join(name.words)
        taken = [".".join(forward.name) for forward in local_forwards if forward.is_exact and not forward.keeps]
        is_pattern = has_wildcard(name.words)
        denied = (Filter(pattern, "", "", request.at, denied=True) for pattern in taken if is_pattern)
        is_taken = not is_pattern and any(forward.is_exact and not forward.keeps for forward in matching)
        self._linker.attachments[request] = Attachment(
            Destination(
                self._node_for(node, name.kind), text, "queue" if name.kind == "queue" else "topic", request.at
            ),
            "amqp",
            () if is_taken else (*denied, Filter(text, "", "", request.at)),
            text,
            (self._about(request, phrase("shared-with-network")),) if is_shared else (),
            durability=KEPT if name.kind == "queue" else UNSTATED,
        )

    def _node_for(self, node: NodeId, kind: str) -> NodeId:
        """Return the node that holds a broker's topics or queues."""
        if kind == "topic":
            return node
        nodes, key = self._linker.by_id[node.broker].nodes, f"{node.key}/queues".lstrip("/")
        if all(known.key != key for known in nodes):
            nodes.append(Node(key, next(known.at for known in nodes if known.key == node.key), part_of=node.key))
        return NodeId(node.broker, key)

    def _add_step(self, step: ForwardStep, number: int) -> None:
        source, target = (End(*self._node_for(step.node, name.kind)) for name in (step.source, step.target))
        entry = Filter(".".join(step.source.words), "", "", step.at, to=".".join(step.target.words))
        route = _route(f"forward {number}", step.at, entry, source, target)
        self._linker.by_id[step.node.broker].routes.append(route._replace(republishes=True, forgets=True, echoes=True))

    def _link_queue(
        self, queue: Words, producers: Collection[NodeId], consumers: Collection[NodeId], restricted: Collection[NodeId]
    ) -> set[NodeId]:
        """Add a route from each producer to each consumer that it reaches. Return the consumers that compete."""
        connectors = [*filter(None, (bridge.route("queue", queue) for bridge in self._bridges))]
        hops = QueueRoutes(connectors)
        leaving: dict[NodeId, Cut] = defaultdict(tuple)
        entering: dict[NodeId, Cut] = defaultdict(tuple)
        for hop in connectors:
            leaving[hop.source] += ((hop.owner, hop.at),)
            entering[hop.target] += ((hop.owner, hop.at),)
        competing: set[NodeId] = set()
        for start in dict.fromkeys([*producers, *consumers]):
            paths = hops.paths(start)
            reached = {end: paths[end] for end in consumers if end in paths}
            passed = {hop.target for path in reached.values() for hop in path}
            # A static bridge takes messages although no consumer waits behind it.
            is_drained = any(path and path[-1].static and end not in passed for end, path in paths.items())
            if len(reached) > 1 or is_drained:
                competing.update(reached)
            for path in filter(None, reached.values()):
                cuts = leaving[path[0].source], entering[path[-1].target]
                is_restricted = any(end in restricted for hop in path for end in (hop.source, hop.target))
                self._add_path(queue, path, cuts, is_restricted=is_restricted)
        return competing

    def _add_path(
        self, queue: Words, path: Sequence[QueueRoute], cuts: tuple[Cut, ...], *, is_restricted: bool
    ) -> None:
        ends = path[0].source, path[-1].target
        owner, at = path[-1].owner, path[-1].at
        text = ".".join(queue)
        first, last = (self._linker.peers.name(*end) for end in ends)
        source, target = (End(*self._node_for(end, "queue")) for end in ends)
        # The path is complete, so a message that has taken it takes no other.
        route = _route(f"{text} from {first} to {last}", at, Filter(text, "", "", at), source, target, max_hops=1)
        route = route._replace(cuts=cuts, is_shortcut=len(path) > 1)
        self._linker.by_id[owner].routes.append(route.may_block() if is_restricted else route)
        for id_, key in (hop.source for hop in path[1:] if hop.source.broker):
            relay = self._linker.by_id[id_]
            settings = settings_of(relay)
            relay.settings = replace(settings, relays=(*settings.relays, (key, owner, route.id)))


def _route(id_: str, at: At, entry: Filter, source: End, target: End, max_hops: int | None = None) -> Route:
    return Route(
        id_,
        at,
        outward=True,
        filters=(entry,),
        remote=target,
        local=source,
        syntax="amqp",
        durability=KEPT,  # A message leaves a queue only when the next broker has it.
        max_hops=max_hops,
        unmodelled=ALSO_QUEUES,
        removable=False,
    )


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
