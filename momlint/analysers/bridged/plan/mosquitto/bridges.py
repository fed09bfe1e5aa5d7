"""Groups the links of a Mosquitto design into bridges, and chooses the broker that opens each."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Hashable, Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from momlint.analysers.bridged.plan.design import Design
from momlint.analysers.bridged.plan.foreign_keys import ASSUME_LINK, entry_of
from momlint.analysers.bridged.plan.mosquitto.topic_lines import (
    ACCESS_LISTS,
    Denial,
    TopicLine,
    Unbridgeable,
    denials_of,
    topic_lines,
)
from momlint.model.topology.resolution.products import with_renaming_order
from momlint.model.topology.resolved import Link, LinkFilter


class Bridge(NamedTuple):
    """A ``connection`` of the broker `local`. `remotes` has the broker that it dials, and then its standbys."""

    links: Sequence[Link]
    local: int
    remotes: tuple[int, ...]
    lines: Sequence[TopicLine]

    @property
    def denials(self) -> list[Denial]:
        """Return what each remote broker must deny to the bridge's user."""
        return denials_of(self.lines)

    @property
    def stays_at_standby(self) -> bool:
        """Return whether it needs ``round_robin``, with which it does not return to its first address."""
        return len(self.remotes) > 1 and self.links[0].returns is False


def connections_of(design: Design) -> list[list[Link]]:
    """Return the written links of each connection."""
    connections: dict[Hashable, list[Link]] = defaultdict(list)
    for link in _written_links(design):
        connections[link.connection or link.id, frozenset((link.tail, link.head))].append(link)
    return [*connections.values()]


def _written_links(design: Design) -> Iterator[Link]:
    """Yield each link with its written filters. A check splits a link whose sender copies a message for each filter."""
    links = design.topology.links
    parts = Counter(link.place for link in links)
    for link in links:
        count = parts.pop(link.place, 0)
        entry = entry_of(design, link) if count > 1 else None
        if entry is not None and entry.topics is not None:
            filters = []
            for position, item in enumerate(entry.topics):
                place = link.place.below("topics").below(position)
                filters.append(LinkFilter(place, item.filter, item.strip, item.add, item.deny, to=item.to))
            yield with_renaming_order(replace(link, filters=tuple(filters), one_way=not entry.between), "mosquitto")
        elif count:
            yield link


def bridge_of(design: Design, links: Sequence[Link], opener: int | None = None) -> Bridge:
    """Return the bridge for the links of a connection, at the first end that can open it. Raises `Unbridgeable`.

    `opener` is the end to try first.
    """
    *preferred, last = sorted(_possible_openers(design, links), key=lambda end: end != opener)
    for local in preferred:
        try:
            return _opened_by(design, links, local)
        except Unbridgeable:
            continue  # The other end may open it. If not, its reason is raised.
    return _opened_by(design, links, last)


def _possible_openers(design: Design, links: Sequence[Link]) -> list[int]:
    """Return the ends that can open a bridge, best first. The order never depends on other links."""
    first, brokers = links[0], design.topology.brokers
    standbys = _standbys(first)
    for link in links[1:]:
        if _standbys(link) != standbys or (standbys and (link.returns is False) != (first.returns is False)):
            reason = f"this link shares a bridge with `{first.shown_id}`, but not its standby addresses"
            advice = "give both the same `alternatives` and `returns`, or each its own `connection`"
            raise Unbridgeable(link.place.below("connection"), reason, advice)
    ends = [end for end in (first.tail, first.head) if end not in standbys and not brokers[end].external]
    if not ends:
        reason = "a bridge has standby addresses only for the broker that it dials"
        raise Unbridgeable(first.place.below("alternatives"), reason, f"keep those of one end; {ASSUME_LINK}")
    if any(entry.deny for entry in first.filters or ()):
        # If the receiver dials, the denied messages stay at their sender.
        return sorted(ends, key=lambda end: end != first.head)
    # The brokers of a fleet dial their hub, which may be unable to reach them.
    return sorted(ends, key=lambda end: design.loaded.origins.match_at(brokers[end].place) is None)


def _standbys(link: Link) -> dict[int, tuple[int, ...]]:
    return {end: standbys for end, standbys in link.alternatives if standbys}


def _opened_by(design: Design, links: Sequence[Link], local: int) -> Bridge:
    first = links[0]
    remote = first.head if local == first.tail else first.tail
    standbys = [standby for standby in _standbys(first).get(remote, ()) if standby != local]
    bridge = Bridge(links, local, (remote, *standbys), topic_lines(links, local))
    for line in bridge.lines:
        if line.denials:
            _require_access_list(design, bridge, line)
    return bridge


def _require_access_list(design: Design, bridge: Bridge, line: TopicLine) -> None:
    """Raise `Unbridgeable` if the remote brokers cannot apply the denials of a line."""
    topology, place = design.topology, line.denials[0].place
    advice = "list the forwarded topics in place of `deny`"
    for remote in bridge.remotes:
        name = topology.brokers[remote].id
        if topology.brokers[remote].external:
            raise Unbridgeable(place, f"only the access list of `{name}` can deny a topic", advice, ACCESS_LISTS)
        if (topology.releases.get(remote) or (2,)) < (2,):
            raise Unbridgeable(place, f"`{name}` needs Mosquitto 2.0 to deny a topic", advice, ACCESS_LISTS)
    if line.direction == "out" and line.link.durable and design.has_max_outage:
        reason = "only the receiver can deny these topics, so they would fill the sender's queue in an outage"
        raise Unbridgeable(place, reason, advice, ACCESS_LISTS)
