"""Builds MOM506, for a failure scenario that leaves no path between a working publisher and a working subscriber."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from momlint.base.phrasing import counted, listed, phrase
from momlint.findings import Affected, Draft, Witness
from momlint.findings.routes import RouteSet
from momlint.model.topology.resolved import Colour

#: The message describes this many groups of routes, and counts the rest.
_MAX_GROUPS = 3


class CutRoutes(NamedTuple):
    """The routes of a topic from some publishers to one subscriber. `topic` is None if there are no topics."""

    topic: str | None
    publishers: tuple[str, ...]
    subscriber: str
    #: The keys of the entries of ``topics`` that require the routes, unless `topic` is that key.
    entries: tuple[str, ...] | None = None


def cut_colour(colour: Colour, cuts: Sequence[CutRoutes]) -> Draft:
    """Return the finding for a colour that cuts at least one route."""
    groups = _grouped(cuts)
    clauses = [
        _clause(publishers, subscribers, topics)
        for (publishers, subscribers), topics in [*groups.items()][:_MAX_GROUPS]
    ]
    if len(groups) > _MAX_GROUPS:
        clauses.append(phrase("more-routes-cut"))
    publishers_of: dict[str, set[tuple[str, ...]]] = {}
    for cut in cuts:
        publishers_of.setdefault(cut.subscriber, set()).add(cut.publishers)
    pairs = sum(len(set().union(*publishers)) for publishers in publishers_of.values())
    topics = tuple(dict.fromkeys(cut.topic for cut in cuts if cut.topic is not None))
    entries: list[str | None] = []
    for cut in cuts:
        entries += (cut.topic,) if cut.entries is None else cut.entries
    return Draft(
        "MOM506",
        colour.place.key,
        cut_message(colour.name, clauses),
        help="add a link around this failure, or accept the cut with `# momlint: ignore[MOM506]` on this line",
        label=f"leaves no path for {counted(pairs, 'pair')} of working brokers",
        witness=Witness(colour=colour.name),
        affected=Affected(tuple(key for key in dict.fromkeys(entries) if key is not None), pairs, _route_sets(cuts)),
        data={
            "colour": colour.name,
            "publishers": tuple(dict.fromkeys(name for publishers, _ in groups for name in publishers)),
            "subscribers": tuple(publishers_of),
            "topics": tuple(sorted(topics)),
            "pairs": pairs,
        },
    )


def _route_sets(cuts: Sequence[CutRoutes]) -> list[RouteSet]:
    """Describe some routes for a baseline."""
    lists = dict.fromkeys(cut.publishers for cut in cuts)
    brokers = tuple(dict.fromkeys(name for publishers in lists for name in publishers))
    numbers = {name: number for number, name in enumerate(brokers)}
    bit_sets = {publishers: sum(1 << numbers[name] for name in set(publishers)) for publishers in lists}
    return [RouteSet(cut.topic or "", cut.subscriber, bit_sets[cut.publishers], brokers) for cut in cuts]


def cut_message(colour: str, clauses: Sequence[str]) -> str:
    """Return the message for a colour, from the clauses that describe its cuts."""
    cuts, *others = clauses
    for clause in others:
        cuts = phrase("both-cuts", first=cuts, second=clause)
    return phrase("scenario-cuts-routes", colour=colour, cuts=cuts)


def _clause(publishers: Sequence[str], subscribers: Sequence[str], topics: Sequence[str]) -> str:
    fields = {
        "subscribers": listed(subscribers),
        "topics": listed(topics) or phrase("any-message"),
        "publishers": listed(publishers),
    }
    return phrase("subscriber-cut-off", **fields) if len(subscribers) == 1 else phrase("subscribers-cut-off", **fields)


def _grouped(cuts: Iterable[CutRoutes]) -> dict[tuple[tuple[str, ...], tuple[str, ...]], list[str]]:
    """Return the topics of each group of publishers and subscribers between which every route is cut."""
    subscribers_of: dict[tuple[str | None, tuple[str, ...]], dict[str, None]] = {}
    for topic, publishers, subscriber, _ in cuts:
        subscribers_of.setdefault((topic, publishers), {})[subscriber] = None
    groups: dict[tuple[tuple[str, ...], tuple[str, ...]], list[str]] = {}
    for (topic, publishers), subscribers in subscribers_of.items():
        topics = groups.setdefault((publishers, tuple(subscribers)), [])
        if topic is not None:
            topics.append(topic)
    return groups
