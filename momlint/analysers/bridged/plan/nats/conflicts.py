"""Finds the stored routes of a NATS design that no plan can serve. They get MOM816 and no proof.

For example, a consumer of ``sales.>`` would carry ``sales.secret`` across a link that denies it.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from momlint.analysers.bridged.model.requirements import Requirement
from momlint.analysers.bridged.plan.nats.plan import NatsPlan
from momlint.analysers.bridged.storage.stream_layout import Reading
from momlint.base.phrasing import phrase
from momlint.findings import Draft
from momlint.model.topology.covering import TopicIndex, covers, overlap
from momlint.model.topology.nats_paths import Hop, forwards_all


class Conflict(NamedTuple):
    """A MOM816 finding, and the requirements that it leaves unchecked."""

    draft: Draft
    requirements: Sequence[Requirement]


def conflicts_of(plan: NatsPlan) -> Iterator[Conflict]:
    """Yield the conflicts of a design whose routes all deliver. Raises `TooLarge`."""
    by_origin: dict[tuple[int, str, int, str], list[Reading]] = defaultdict(list)
    for reading in plan.layout.readings:
        by_origin[reading.broker, reading.subscription, reading.stream.home, reading.only_with].append(reading)
        yield from _wider_than_link(plan, reading)
    for readings in by_origin.values():
        yield from _read_twice(plan, readings)
    yield from _denied_traffic(plan)


def _hops_from_origin(reading: Reading) -> Iterator[Hop]:
    yield from reading.hops
    for source in reading.stream.sources_of(reading.filter):
        yield from source.hops


def _wider_than_link(plan: NatsPlan, reading: Reading) -> Iterator[Conflict]:
    """Yield a conflict if a consumer would carry a subject across a link that blocks it. No filter can exclude one."""
    for hop in _hops_from_origin(reading):
        link = plan.design.topology.links[hop.link]
        if not forwards_all(link, reading.filter):
            message = phrase(
                "consumer-ignores-link",
                subject=reading.filter,
                broker=plan.names[reading.broker],
                sender=plan.names[hop.tail],
                receiver=plan.names[hop.head],
            )
            help_ = "give the subscribers there only subjects that this link allows in full"
            yield Conflict(Draft("MOM816", link.place.below("topics").key, message, help_), reading.requirements)
            return


def _read_twice(plan: NatsPlan, readings: Sequence[Reading]) -> Iterator[Conflict]:
    """Yield a conflict if two consumers of one subscriber deliver the same message."""
    if len(readings) == 1:
        return
    index = TopicIndex(dict.fromkeys(reading.filter for reading in readings), "nats")
    for reading in readings:
        if other := next((text for text in index.overlapping(reading.filter) if text != reading.filter), None):
            broker = plan.names[reading.broker]
            message = phrase("consumers-overlap", broker=broker, subject=reading.filter, other=other)
            help_ = f"let the links to `{broker}` allow all of `{reading.subscription}`, or subscribe to each subject"
            yield Conflict(
                Draft("MOM816", reading.requirements[0].topic.place.key, message, help_), reading.requirements
            )
            return


def _denied_traffic(plan: NatsPlan) -> Iterator[Conflict]:
    """Yield a conflict for each denial that blocks JetStream's own requests or deliveries."""
    links = plan.design.topology.links
    for connection in plan.connections:
        for direction, is_up in ((connection.up, True), (connection.down, False)):
            grants = plan.permissions.grants(connection, is_up=is_up) if direction.denied else ()
            needed = [subject for grant in grants for subject in grant.subjects]
            blocking = next((text for text in direction.denied if any(_blocks(text, each) for each in needed)), None)
            if blocking is None:
                continue
            entries = (entry for number in connection.links for entry in links[number].filters or ())
            place = next(entry.place for entry in entries if entry.filter == blocking)
            message = phrase("link-denies-jetstream", link=connection.name, subject=blocking)
            help_ = "remove this filter; a link that lists its `topics` passes only what its own streams need"
            requirements = [each for reading in plan.layout.readings for each in reading.requirements]
            yield Conflict(Draft("MOM816", place, message, help_), requirements)


def _blocks(denied: str, needed: str) -> bool:
    """Return whether a denial blocks a subject of JetStream. ``*.secret`` matches none of its real names."""
    return covers(denied, needed, "nats") if denied.startswith("*") else overlap(denied, needed, "nats")
