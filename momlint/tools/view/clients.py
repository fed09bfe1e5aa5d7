"""Add the clients of a topology to its diagram, and group them if there are many."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING

from momlint.findings.masking import mask
from momlint.findings.verdict import Standing
from momlint.tools.flow.clients import client_infos
from momlint.tools.view.diagram import ClientLink, DrawnClient, NameUse

if TYPE_CHECKING:
    from momlint.findings import Finding
    from momlint.model.opened import Opened
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.resolved import Topic
    from momlint.model.topology.resolved_clients import ClientEnd
    from momlint.tools.flow.clients import ClientInfo, NameInfo
    from momlint.tools.view.diagram import Picture

#: A diagram draws up to this many clients singly, in all and at one broker. Broken clients come first.
_MAX_SINGLE, _MAX_SINGLE_AT_BROKER = 30, 10
_WORST_FIRST = ("broken", "unchecked", "checked")


def add_clients(
    picture: Picture,
    opened: Opened,
    parts: Sequence[tuple[LoadedTopology, Mapping[str, int]]],
    findings: Sequence[Finding],
) -> None:
    """Describe each client and its connections, with secrets masked. Each part has the indices of its brokers."""
    connections: dict[str, list[tuple[ClientInfo, Mapping[str, int]]]] = defaultdict(list)
    required: dict[tuple[str, str], list[tuple[Topic, ClientEnd]]] = defaultdict(list)
    at_fault = {finding.data.get("client") for finding in findings if finding.severity == "error"}
    for loaded, brokers in parts:
        assert loaded.topology is not None
        for topic in loaded.topology.topics:
            for end in topic.clients:
                if end.role != "never":
                    required[end.name, end.hop.node].append((topic, end))
        for info in client_infos(opened, loaded):
            connections[info.hop.client].append((info, brokers))
    for name in sorted(connections):
        infos = [info for info, _ in connections[name]]
        state = min((info.state for info in infos), key=_WORST_FIRST.index)
        details = tuple(mask(line) for info in infos for line in _details(info))
        client = len(picture.clients)
        picture.clients.append(DrawnClient(mask(name), state, details, "fault" if mask(name) in at_fault else ""))
        for info, brokers in connections[name]:
            if info.hop.node not in brokers:
                continue
            ends = required[name, info.hop.node]
            link = _link(client, brokers[info.hop.node], info, ends)
            standbys = {standby.hop.node for _, end in ends for standby in end.standbys}
            picture.client_links.append(link)
            picture.client_links += (
                link._replace(broker=brokers[node], faulty=(), uses=(), is_standby=True) for node in sorted(standbys)
            )


def _details(info: ClientInfo) -> list[str]:
    hop = info.hop
    user = f" as {hop.user}" if hop.user else ""
    heading = f"{'watches' if hop.is_observer else 'uses'} {hop.node or 'an unknown broker'}{user}"
    names = [f"{name.subject}, {name.words} ({name.file}:{name.line})" for name in info.names]
    return [f"{heading}, {info.words} ({info.file}:{info.line})", *names]


def _link(client: int, broker: int, info: ClientInfo, required: Sequence[tuple[Topic, ClientEnd]]) -> ClientLink:
    """Describe the connection between the client and the broker with these indices.

    `required` holds the requirements that name the client there. They give the directions that its settings do not.
    """
    directions = set() if info.hop.is_observer else {name.name.likely_direction for name in info.names}
    known = [name for name in info.names if name.name.name is not None]
    faulty = tuple(_label(name) for name in known if name.name.standing is Standing.BROKEN)
    directions.update(end.direction for _, end in required)
    uses = tuple(dict.fromkeys(_uses(known, required)))
    names = tuple(dict.fromkeys(use.label for use in uses))
    return ClientLink(
        client,
        broker,
        sends="writes" in directions,
        gets="reads" in directions,
        state=info.state,
        names=names,
        faulty=faulty,
        uses=uses,
    )


def _uses(names: Sequence[NameInfo], required: Sequence[tuple[Topic, ClientEnd]]) -> Iterator[NameUse]:
    """Yield each name with each of its directions. If the settings name no destination, yield the required ones."""
    has_one_exchange = sum(info.name.kind == "exchange" for info in names) == 1
    for info in names:
        name = info.name
        directions: set[str]
        if info.is_watched:
            directions = set()
        elif name.likely_direction:
            directions = {name.likely_direction}
        elif name.kind == "exchange":
            directions = {end.direction for _, end in required if has_one_exchange and end.direction == "writes"}
        else:
            directions = {end.direction for topic, end in required if name.name in (topic.filter, end.queue)}
        for direction in sorted(directions) or [""]:
            yield NameUse(name.kind, mask(name.name or ""), _label(info), direction, f"{info.file}:{info.line}")
    if all(info.name.kind == "group" for info in names):
        for topic, end in required:
            if end.queue:
                yield NameUse("queue", mask(end.queue), mask(f"queue {end.queue}"), end.direction)
            elif end.direction == "writes" or topic.arrives_as is None:
                yield NameUse("topic", mask(topic.filter), mask(topic.filter), end.direction)


def _label(info: NameInfo) -> str:
    """Return the bare name of a topic. Any other name is labelled with its kind."""
    if info.name.kind == "topic":
        return mask(info.name.name or "")
    return mask(info.subject)


def client_groups(picture: Picture, box_of: Mapping[int, int]) -> list[list[int]]:
    """Partition the clients into the lists that are drawn as one box. `box_of` gives the box of each broker.

    A group has the clients with the same brokers and the same state. Those that an error names come first.
    """
    boxes: list[set[int]] = [set() for _ in picture.clients]
    for link in picture.client_links:
        boxes[link.client].add(box_of[link.broker])
    alike: dict[tuple[int, tuple[int, ...]], list[int]] = defaultdict(list)
    for number, client in enumerate(picture.clients):
        rank = _WORST_FIRST.index(client.state) - (len(_WORST_FIRST) if client.fault else 0)
        alike[rank, tuple(sorted(boxes[number]))].append(number)
    groups: list[list[int]] = []
    singles: Counter[Sequence[int]] = Counter()
    for (_, brokers), members in sorted(alike.items()):
        room = min(_MAX_SINGLE - singles.total(), _MAX_SINGLE_AT_BROKER - singles[brokers])
        if len(members) <= room:
            singles[brokers] += len(members)
            groups += ([member] for member in members)
        else:
            groups.append(members)
    return groups
