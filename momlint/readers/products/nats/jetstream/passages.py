"""Follows JetStream's own messages between servers: requests, replies, deliveries and acknowledgements.

A ``*`` in a subject stands for a token that a server or a client generates. A request can also quote a filter, whose
wildcards are then plain tokens (see `quoted`).
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from momlint.model.facts.links import WireNeed, Wiring
from momlint.model.facts.stores import Location
from momlint.model.network.locations import At
from momlint.model.network.model import Cut, NodeId, Route
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.nats.jetstream.subject_index import SubjectIndex
from momlint.readers.products.nats.mesh_links import node_at
from momlint.readers.products.nats.meshes import Meshes
from momlint.readers.products.nats.permissions import SubjectRule
from momlint.readers.products.nats.server import server_of
from momlint.readers.products.nats.subjects import collide, covers

API: Final = "$JS.API"
#: The number of names under which a request is followed to one account. Imports can rename it in a loop.
_MAX_NAMES: Final = 8
#: An account with fewer links needs no index of their subjects.
_INDEXED_LINKS: Final = 8


class Gate(NamedTuple):
    """One `rule` about one direction of a leaf node connection, in the files of `owner`.

    `key` is ``publish`` or ``subscribe`` for a permission of the user that the words `user` name. Otherwise it is a
    deny list of the remote.
    """

    owner: BrokerBuilder
    rule: SubjectRule
    key: str
    user: str = ""


#: The gates of each leaf node link, by the id of its server and its own.
Gates = Mapping[tuple[str, str], Sequence[Gate]]


class Obstacle(NamedTuple):
    """The setting at `at` that stops a subject, and the `advice` that lets it pass."""

    owner: BrokerBuilder
    at: At
    advice: str

    @property
    def location(self) -> Location:
        """Return the file and the span of the setting."""
        return self.owner.file_of(self.at), self.at.span


class Step(NamedTuple):
    """A link of the server `owner` from `source` to `target`. An external end is None."""

    source: NodeId | None
    target: NodeId | None
    owner: BrokerBuilder
    route: Route


def quoted(subject_filter: str) -> str:
    """Return a filter as a part of a request's subject, where only a wildcard of a permission matches its own."""
    return ".".join(f"\\{token}" if token in ("*", ">") else token for token in subject_filter.split("."))


def shown(subject: str) -> str:
    """Return a subject as a permission spells it."""
    return subject.replace("\\*", "*").replace("\\>", ">")


class Passages:
    """The links between the accounts of a deployment. With `has_moved`, leaf nodes also use their standby hubs."""

    def __init__(self, meshes: Meshes, gates: Gates, *, has_moved: bool = False) -> None:
        self._by_id = meshes.linker.by_id
        self._cluster_of = meshes.clusters.of
        self._peers = meshes.linker.peers
        self._gates = gates
        self.leaving: dict[NodeId | None, list[Step]] = defaultdict(list)
        #: The allowed subjects of the links from an account, with the position of each one's link.
        self._indices: dict[NodeId, tuple[SubjectIndex, list[int]]] = {}
        self._trees: dict[NodeId, dict[NodeId, Step | None]] = {}
        self._reached: dict[tuple[NodeId, str], dict[NodeId | None, set[str]]] = {}
        #: Whether some leaf node has a standby hub in another cluster.
        self.has_standbys = False
        for broker in meshes.brokers:
            for route in broker.routes:
                self._add(broker, route, has_moved=has_moved)

    def _add(self, broker: BrokerBuilder, route: Route, *, has_moved: bool) -> None:
        source, target = node_at(broker, route.source), node_at(broker, route.target)
        self.leaving[source].append(Step(source, target, broker, route))
        for standby in route.remote.standby:
            if self._cluster_of[standby.broker] != self._cluster_of.get(route.remote.broker):
                self.has_standbys = True
                if has_moved:
                    tail, head = (source, standby) if route.outward else (standby, target)
                    self.leaving[tail].append(Step(tail, head, broker, route))

    def name_of(self, account: NodeId) -> str:
        """Return the name of an account's cluster, or else that of its server."""
        broker = self._by_id[account.broker]
        cluster = server_of(broker).cluster
        return self._peers.name_of(broker) if cluster is None else cluster.text

    def reach(self, start: NodeId, subject: str) -> dict[NodeId | None, set[str]]:
        """Return the names under which a subject may reach each account.

        The key None means that it may leave the known servers, or that a mapping may rename it.
        """
        if (start, subject) in self._reached:
            return self._reached[start, subject]
        reached: dict[NodeId | None, set[str]] = {start: {subject}}
        pending = [(start, subject)]
        for node, name in pending:
            if node.key in server_of(self._by_id[node.broker]).mappings:
                reached[None] = set()
            for step in self._steps_for(node, name):
                if (renamed := _passed(step.route, name)) is None:
                    continue
                names = reached.setdefault(step.target, set())
                if step.target and renamed not in names and len(names) < _MAX_NAMES:
                    names.add(renamed)
                    pending.append((step.target, renamed))
        self._reached[start, subject] = reached
        return reached

    def _steps_for(self, node: NodeId, subject: str) -> Sequence[Step]:
        """Return the links from an account that may pass a subject. A hub has one for each leaf node."""
        steps = self.leaving[node]
        if len(steps) < _INDEXED_LINKS:
            return steps
        if node not in self._indices:
            allowed = [
                (entry.pattern, number)
                for number, step in enumerate(steps)
                for entry in step.route.filters
                if not entry.denied
            ]
            self._indices[node] = SubjectIndex(pattern for pattern, _ in allowed), [number for _, number in allowed]
        index, numbers = self._indices[node]
        return [steps[number] for number in dict.fromkeys(numbers[found] for found in index.colliding(subject))]

    def passes(self, start: NodeId, goal: NodeId, subject: str) -> bool:
        """Return whether a subject keeps its name along the `path` between two accounts, without a search."""
        steps = self.path(start, goal)
        return steps is not None and all(_passed(step.route, subject) == subject for step in steps)

    def path(self, start: NodeId, goal: NodeId) -> list[Step] | None:
        """Return the connections from one account to the same account elsewhere, whatever their permissions are."""
        tree = self._tree(start)
        if goal not in tree:
            return None
        steps = []
        step = tree[goal]
        while step is not None:
            assert step.source is not None
            steps.append(step)
            step = tree[step.source]
        return steps[::-1]

    def _tree(self, start: NodeId) -> dict[NodeId, Step | None]:
        """Return the last step of a shortest path to each account that connections join to `start`."""
        if start not in self._trees:
            tree: dict[NodeId, Step | None] = {start: None}
            pending = [start]
            for node in pending:
                for step in self.leaving[node]:
                    if step.target and step.target.broker != node.broker and step.target not in tree:
                        tree[step.target] = step
                        pending.append(step.target)
            self._trees[start] = tree
        return self._trees[start]

    def distance(self, start: NodeId, goal: NodeId) -> int | None:
        """Count the leaf node connections and gateways between two accounts."""
        steps = self.path(start, goal)
        return None if steps is None else sum(step.route.kind != "route" for step in steps)

    def across(self, owner: BrokerBuilder, route: Route, start: NodeId, goal: NodeId) -> Route:
        """Return the route of a source or consumer, which needs the leaf node connections and gateways on its way."""
        steps = [step for step in self.path(start, goal) or () if step.route.kind != "route"]
        needs = tuple(WireNeed(step.route.wiring.wire) for step in steps if step.route.wiring.wire)
        spans = tuple(f"{self._peers.name_of(step.owner)}.{step.route.id}" for step in steps)
        cuts: list[Cut] = []
        for step in steps:
            cuts += step.route.cuts or [((step.owner.id, step.route.at),)]
        if cuts:
            cuts.append(((owner.id, route.at),))
        return route._replace(wiring=Wiring(needs=needs, spans=spans), cuts=tuple(cuts))

    def gates_between(self, start: NodeId, goal: NodeId) -> Iterator[Gate]:
        """Yield the gates on the `path` between two accounts, in order."""
        for step in self.path(start, goal) or ():
            yield from self._gates.get((step.owner.id, step.route.id), ())

    def obstacle(self, start: NodeId, goal: NodeId, subjects: Sequence[str], needed: str) -> Obstacle | None:
        """Return the first gate that stops all of some equivalent `subjects`. The permission `needed` allows them."""
        for gate in self.gates_between(start, goal):
            stops = [_stopping(gate.rule, subject) for subject in subjects]
            if stops[0] is not None and None not in stops:
                return Obstacle(gate.owner, stops[0], _advice(gate, stops[0], shown(needed)))
        return None

    def hidden_api(self, start: NodeId, goal: NodeId) -> Obstacle | None:
        """Return the permission that keeps a leaf node's JetStream API from the hub on the way from `start`.

        The server listens on ``$JS.DOMAIN.API.CONSUMER.>``, and a leaf node announces that subscription only if the
        user may subscribe to a subject inside it. An entry with a ``*`` before its last token does not count.
        """
        server = server_of(self._by_id[goal.broker])
        listening = f"$JS.{server.domain}.API.CONSUMER"
        for gate in self.gates_between(start, goal):
            if gate.key == "subscribe" and gate.rule.allow and gate.rule.refuses(f"{listening}.>", server.version):
                at = gate.rule.allow[0].at
                return Obstacle(gate.owner, at, _advice(gate, at, f"{listening}.NONE"))
        return None

    def admission(self, start: NodeId, goal: NodeId, subject: str) -> Location | None:
        """Return the setting that lets a subject cross the last leaf node connection to `goal`, if there is one."""
        for step in reversed(self.path(start, goal) or ()):
            if (gates := self._gates.get((step.owner.id, step.route.id))) is not None:
                for gate in gates:
                    for entry in gate.rule.allow or ():
                        if collide(entry.text, subject):
                            return gate.owner.file_of(entry.at), entry.at.span
                return step.owner.file_of(step.route.at), step.route.at.span
        return None

    def allowed_between(self, start: NodeId, goal: NodeId) -> Iterable[str]:
        """Return the subjects that the allow lists on the way name."""
        return dict.fromkeys(entry.text for gate in self.gates_between(start, goal) for entry in gate.rule.allow or ())


def _passed(route: Route, subject: str) -> str | None:
    """Return the name under which a link passes a subject, or None."""
    # A leaf node connection does not carry `$JS.API.>`.
    if route.bridge and subject.startswith(f"{API}."):
        return None
    for entry in route.filters:
        if (covers if entry.denied else collide)(entry.pattern, subject):
            return None if entry.denied else entry.add + subject.removeprefix(entry.strip)
    return None


def _stopping(rule: SubjectRule, subject: str) -> At | None:
    """Return the deny entry that stops a subject, or the start of the allow list that lacks it."""
    for entry in rule.deny:
        if covers(entry.text, subject):
            return entry.at
    if rule.allow and not any(collide(entry.text, subject) for entry in rule.allow):
        return rule.allow[0].at
    return None


def _advice(gate: Gate, at: At, needed: str) -> str:
    if not gate.user:
        return f"narrow `{gate.key}`, so that it does not match `{needed}`"
    if any(entry.at == at for entry in gate.rule.deny):
        return f"let `{needed}` pass the `{gate.key}.deny` of {gate.user}"
    return f"add `{needed}` to the `{gate.key}.allow` of {gate.user}"
