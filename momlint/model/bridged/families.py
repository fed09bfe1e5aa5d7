"""Splits a topology into independent topic families, and each family into a cyclic core and the trees around it.

A *port* is a broker together with a topic prefix. The ports of a broker have disjoint topics, so a message leaves a
broker from the port at which it arrived. A *channel* holds the filters of one arc that lead from one port to another. A
*family* is a connected component of ports and channels. All copies of a message stay in one family.
For example, ``sales/#`` and ``prices/#`` form two families, unless a filter such as ``#`` matches both.

A *mesh* is the channels of one connection, such as the routes and leaf links of a NATS leaf cluster. Split horizon lets
a message cross only one of them at a time. Its *outer* ports also have other channels, and the rest are *inner*. A mesh
is *pendant* if it gives each inner port one copy, and no message that leaves it comes back. It then behaves like a tree
edge, although its channels form cycles, so `without_pendant_meshes` removes it from the core.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Sequence
from functools import partial
from itertools import combinations, product
from typing import NamedTuple, TypeAlias

from momlint.model.bridged.filters import Tokens
from momlint.model.bridged.link_filters import PrefixIndex, prefix_after, prefix_of
from momlint.model.bridged.network import Arc, BridgedNetwork

#: Returns whether the arcs with two numbers never work at the same time.
AreExclusive: TypeAlias = Callable[[int, int], bool]


class Channel(NamedTuple):
    """The filters `entries` of an arc, which forward from the port `tail` to the port `head`.

    `rivals` holds all filters of the arc at `tail`, and the exclusions that overlap those. They matter because only the
    first matching filter applies.
    """

    arc: int
    tail: int
    head: int
    entries: Sequence[int]
    rivals: Sequence[int]


class TopicFamily(NamedTuple):
    """The channels of a topic family. A family without a `core` has no loops and no duplicates.

    The other channels form trees that never send a message back. They lead towards the core (`inward`, nearest first)
    or away from it (`outward`). A path has at most `longest_path` distinct ports.
    """

    core: list[Channel]
    inward: list[Channel]
    outward: list[Channel]
    longest_path: int

    @property
    def channels(self) -> list[Channel]:
        """Return all channels."""
        return [*self.core, *self.inward, *self.outward]


def families_of(net: BridgedNetwork, channels: Sequence[Channel]) -> Iterator[TopicFamily]:
    """Yield the families that the channels form."""
    neighbours: _Neighbours = defaultdict(dict)
    for channel in channels:
        between = neighbours[channel.head][channel.tail] = neighbours[channel.tail].setdefault(channel.head, [])
        between.append(channel)
    seen: set[int] = set()
    for first in neighbours:
        if first not in seen:
            seen.add(first)
            ports = [first]
            for port in ports:
                ports += [other for other in neighbours[port] if other not in seen]
                seen.update(neighbours[port])
            yield _prune_trees(net, ports, neighbours)


class PrunedCore(NamedTuple):
    """The remaining `channels`. `removed` has the inner and the outer ports of each pendant mesh, outermost first."""

    channels: list[Channel]
    removed: list[tuple[set[int], set[int]]]


def without_pendant_meshes(
    net: BridgedNetwork, channels: Sequence[Channel], are_exclusive: AreExclusive = lambda _, __: False
) -> PrunedCore:
    """Remove pendant meshes until none is left. A fault that needs one also affects a message from its outer ports."""
    meshes: dict[str, list[Channel]] = defaultdict(list)
    meshes_at: dict[int, set[str]] = defaultdict(set)
    for channel in channels:
        connection = net.arcs[channel.arc].connection
        meshes[connection].append(channel)
        meshes_at[channel.tail].add(connection)
        meshes_at[channel.head].add(connection)
    may_forget = any(net.arcs[channel.arc].forgets for channel in channels)
    removed = []
    waiting = [*meshes]
    for connection in waiting:
        mesh = meshes.get(connection, ())
        ports = {port for channel in mesh for port in (channel.tail, channel.head)}
        outer = {port for port in ports if len(meshes_at[port]) > 1}
        if not outer or outer == ports or not _sends_single_copies(net, mesh):
            continue
        if _has_one_exit(mesh, outer, are_exclusive) or (
            not may_forget and _is_crossed_once(net, mesh, outer, are_exclusive)
        ):
            del meshes[connection]
            removed.append((ports - outer, outer))
            for port in sorted(outer):
                meshes_at[port].remove(connection)
                if len(meshes_at[port]) == 1:
                    waiting += meshes_at[port]
    return PrunedCore([channel for channel in channels if net.arcs[channel.arc].connection in meshes], removed[::-1])


def _sends_single_copies(net: BridgedNetwork, mesh: Sequence[Channel]) -> bool:
    """Return whether each port of a mesh sends another one copy, and that one keeps the copy out of the mesh."""
    for channel in mesh:
        arc = net.arcs[channel.arc]
        is_barred = net.guards[arc.head].split == "connection" and arc.came[0] == arc.connection
        if not is_barred or (net.asks and arc.per_subscription):
            return False
    return len({(channel.tail, channel.head) for channel in mesh}) == len(mesh)


def _has_one_exit(mesh: Sequence[Channel], outer: Collection[int], are_exclusive: AreExclusive) -> bool:
    """Return whether some channels of a mesh work at only one of its `outer` ports at a time."""
    arcs_at = [[channel.arc for channel in mesh if port in (channel.tail, channel.head)] for port in outer]
    if any(channel.tail in outer and channel.head in outer for channel in mesh):
        return False
    return all(are_exclusive(*pair) for first, second in combinations(arcs_at, 2) for pair in product(first, second))


def _is_crossed_once(
    net: BridgedNetwork, mesh: Sequence[Channel], outer: set[int], are_exclusive: AreExclusive
) -> bool:
    """Return whether each inner port has one exit, and a hop limit lets a message cross only one exit of a mesh."""
    exits: dict[int, list[Channel]] = defaultdict(list)
    limits = set()
    for channel in mesh:
        inner = {channel.tail, channel.head} - outer
        if not inner:
            return False
        if len(inner) == 1:
            exits[inner.pop()].append(channel)
            limits.add((net.arcs[channel.arc].counter, net.arcs[channel.arc].max_hops))
    if len(limits) != 1 or limits.pop()[1] != 1:
        return False
    return all(_has_one_exit(own, outer, are_exclusive) for own in exits.values())


#: For each port and each of its neighbours, the channels between them in both directions.
_Neighbours: TypeAlias = dict[int, dict[int, list[Channel]]]


def _live_arcs(net: BridgedNetwork) -> list[tuple[int, Arc]]:
    return [(number, net.arcs[number]) for outs in net.outs for number in outs]


def broker_channels(net: BridgedNetwork) -> list[Channel]:
    """Return the channels for one port per broker, which needs no look at the filters."""
    return [
        Channel(number, arc.tail, arc.head, range(len(arc.entries)), range(len(arc.entries)))
        for number, arc in _live_arcs(net)
    ]


def topic_channels(net: BridgedNetwork) -> list[Channel]:
    """Return the channels for as many ports as the filter prefixes allow."""
    ends = tuple([(number, arc.tail, arc.head, id(arc.entries)) for number, arc in _live_arcs(net)])
    return [*net.filter_lists.latest((ends, net.joined_prefixes), net.arcs, partial(_topic_channels, net))]


def _topic_channels(net: BridgedNetwork) -> list[Channel]:
    ports = _ports(net)
    channels: list[Channel] = []
    for number, arc in _live_arcs(net):
        rivals: dict[int, list[int]] = {}
        entries: dict[tuple[int, int], list[int]] = {}
        for index, entry in enumerate(arc.entries):
            if not entry.deny:
                tail = ports[arc.tail][prefix_of(entry.pattern)]
                rivals.setdefault(tail, []).append(index)
                entries.setdefault((tail, ports[arc.head][prefix_after(entry)]), []).append(index)
        if any(entry.deny for entry in arc.entries):
            _add_exclusions(net, arc, rivals)
        channels += [Channel(number, tail, head, indices, rivals[tail]) for (tail, head), indices in entries.items()]
    return channels


def _add_exclusions(net: BridgedNetwork, arc: Arc, rivals: dict[int, list[int]]) -> None:
    """Add to the filters of each port the exclusions of the arc that may take some of their topics."""
    entries = arc.entries
    exclusions = PrefixIndex()
    for index, entry in enumerate(entries):
        if entry.deny:
            exclusions.add(prefix_of(entry.pattern), index)
    for port, indices in rivals.items():
        together = set(indices)
        for index in indices:
            pattern = entries[index].pattern
            if pattern is not None and pattern.is_topic:
                candidates = net.filter_lists.candidates(entries, pattern.prefix)
                together.update(other for other in candidates if entries[other].deny)
            else:
                together.update(exclusions.along(prefix_of(pattern)))
        rivals[port] = sorted(together)


def _ports(net: BridgedNetwork) -> list[dict[Tokens, int]]:
    """Map the filter prefixes at each broker to ports. A prefix shares the port of any shorter one that it extends.

    An exclusion forwards nothing, so it joins no ports. MirrorMaker's ``*.replica`` would join them all.
    """
    ports: list[dict[Tokens, int]] = [{} for _ in net.outs]
    for _, arc in _live_arcs(net):
        for entry in arc.entries:
            if not entry.deny:
                ports[arc.tail][prefix_of(entry.pattern)] = ports[arc.head][prefix_after(entry)] = 0
    for broker, prefix in net.joined_prefixes:
        ports[broker][prefix] = 0
    count = 0
    for prefixes in ports:
        root: Tokens | None = None
        for prefix in sorted(prefixes):
            if root is None or prefix[: len(root)] != root:
                root, count = prefix, count + 1
            prefixes[prefix] = count
    return ports


def _prune_trees(net: BridgedNetwork, ports: Sequence[int], neighbours: _Neighbours) -> TopicFamily:
    """Remove leaves from `neighbours` until only the core remains."""
    inward: list[Channel] = []
    outward: list[Channel] = []
    leaves = [(port, 1) for port in ports if len(neighbours[port]) == 1]
    for leaf, height in leaves:
        for parent, between in [*neighbours[leaf].items()]:
            if is_tree_edge(net, between):
                for channel in between:
                    if channel.tail == leaf:
                        inward.append(channel)
                    else:
                        outward.append(channel)
                del neighbours[leaf][parent], neighbours[parent][leaf]
                if len(neighbours[parent]) == 1:
                    leaves.append((parent, height + 1))
    core: list[Channel] = []
    for port in ports:
        for between in neighbours[port].values():
            core += [channel for channel in between if channel.tail == port]
    core_ports = sum(bool(neighbours[port]) for port in ports)
    tree_height = leaves[-1][1] if leaves else 0
    longest_path = core_ports + 2 * tree_height
    return TopicFamily(sorted(core), inward[::-1], outward, longest_path)


def is_tree_edge(net: BridgedNetwork, between: Sequence[Channel]) -> bool:
    """Return whether the channels between two ports carry one copy of a message and do not send it back."""
    first, last = net.arcs[between[0].arc], net.arcs[between[-1].arc]
    if net.asks and (first.per_subscription or last.per_subscription):
        return False
    if len(between) == 1:
        return True
    is_pair = len(between) == 2 and first.tail == last.head
    return is_pair and not _echoes(net, first, last) and not _echoes(net, last, first)


def _echoes(net: BridgedNetwork, outward: Arc, back: Arc) -> bool:
    """Return whether a message may return to its previous broker."""
    return may_follow(net, outward, back) and (
        outward.unguarded or back.unguarded or net.identity[outward.tail] is None
    )


def may_follow(net: BridgedNetwork, first: Arc, second: Arc) -> bool:
    """Return whether transit, split horizon and hop limits can let a message cross `second` directly after `first`."""
    if first.is_client or second.is_client:
        return True
    if not net.guards[first.head].passes_on or arrival_group(net, first) == departure_group(net, second):
        return False
    return first.unguarded or second.max_hops != 1 or second.counter != first.counter


def renames(net: BridgedNetwork, channels: Sequence[Channel]) -> bool:
    """Return whether any of the channels remaps topics."""
    entries = (net.arcs[channel.arc].entries[index] for channel in channels for index in channel.entries)
    return any(entry.add or entry.strip for entry in entries)


def arrival_group(net: BridgedNetwork, arc: Arc) -> str | int | None:
    """Return the split-horizon group that a message may not use after this arc."""
    split = net.guards[arc.head].split
    if split == "none":
        return None
    connection, link = arc.came
    return link if split == "link" else connection


def departure_group(net: BridgedNetwork, arc: Arc) -> str | int:
    """Return the split-horizon group that a message uses on this arc."""
    return arc.link if net.guards[arc.tail].split == "link" else arc.connection


def may_loop(net: BridgedNetwork, channels: Sequence[Channel]) -> bool:
    """Return False if no message can cross these channels forever, whatever the filters are."""
    return bool(cyclic_channels(net, channels))


def unbounded_channels(net: BridgedNetwork, channels: Sequence[Channel]) -> list[Channel]:
    """Return the channels that transit, hop limits and visited sets let a message cross again and again."""
    arcs = net.arcs
    forgets = any(arcs[channel.arc].forgets for channel in channels)
    guarded = not any(arcs[channel.arc].unguarded for channel in channels)
    unbounded = []
    for channel in channels:
        arc = arcs[channel.arc]
        is_bounded = arc.max_hops is not None or (guarded and net.identity[arc.head] is not None)
        if net.guards[arc.head].passes_on and (forgets or not is_bounded):
            unbounded.append(channel)
    return unbounded


def cyclic_channels(net: BridgedNetwork, channels: Sequence[Channel]) -> list[Channel]:
    """Return the channels that may be on a loop. The result includes all that a message can cross forever."""
    passages = []
    for channel in unbounded_channels(net, channels):
        arc = net.arcs[channel.arc]
        passages.append(
            _Passage(channel.tail, departure_group(net, arc), channel.head, arrival_group(net, arc), channel)
        )
    # A passage on a loop has both a predecessor and a successor, so trim the graph from both ends.
    backwards = [
        _Passage(passage.head, passage.arrival, passage.tail, passage.departure, passage.channel)
        for passage in _preceded(passages)
    ]
    return [passage.channel for passage in _preceded(backwards)]


class _Passage(NamedTuple):
    """A channel with the split-horizon group at each of its ports."""

    tail: int
    departure: object
    head: int
    arrival: object
    channel: Channel


def _preceded(passages: Sequence[_Passage]) -> list[_Passage]:
    """Repeatedly remove the passages that no remaining passage can precede, as in a topological sort."""
    arriving: dict[int, dict[object, int]] = defaultdict(dict)
    leaving: dict[int, dict[object, list[_Passage]]] = defaultdict(dict)
    for passage in passages:
        arriving[passage.head][passage.arrival] = arriving[passage.head].get(passage.arrival, 0) + 1
        leaving[passage.tail].setdefault(passage.departure, []).append(passage)
    waiting = [*leaving]
    for port in waiting:
        if len(arriving[port]) > 1:
            continue
        # With one arriving group, split horizon blocks the passages that leave through it. With none, all are blocked.
        for group in [*(arriving[port] or leaving[port])]:
            for passage in leaving[port].pop(group, ()):
                arriving[passage.head][passage.arrival] -= 1
                if not arriving[passage.head][passage.arrival]:
                    del arriving[passage.head][passage.arrival]
                    waiting.append(passage.head)
    return [passage for groups in leaving.values() for remaining in groups.values() for passage in remaining]
