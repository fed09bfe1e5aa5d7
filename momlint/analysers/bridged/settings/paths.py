"""Finds the links that carry a requirement's messages to its subscribers, and the topic's name after each."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterator, Sequence
from typing import NamedTuple

from momlint.analysers.bridged.propagation.outcomes import Outcomes
from momlint.analysers.bridged.search.following import Followed, Follower
from momlint.analysers.bridged.search.states import Spot
from momlint.analysers.bridged.storage.route_ends import RouteEnds
from momlint.base.search import reachable


class Hop(NamedTuple):
    """The crossing of an arc. A spot is a broker together with the topic's name there."""

    arc: int
    start: Spot
    end: Spot


def hops_of(outcomes: Outcomes, routes: Sequence[RouteEnds]) -> Iterator[tuple[RouteEnds, Sequence[Hop]]]:
    """Yield each route with the hops that lead to a subscriber or its standby. Raises `TooLarge`."""
    requirements = [ends.everywhere() for ends in routes]
    follower = Follower(outcomes.relay, requirements)
    known: dict[Hashable, list[Hop]] = {}
    for ends, requirement in zip(routes, requirements, strict=True):
        # The topics with one outline take the same links, so a catalogue needs few searches.
        outline = outcomes.outlines.of(ends.requirement)
        key = (outline or requirement.topic.name), ends.publisher_standbys, ends.subscriber_standbys
        if key not in known:
            known[key] = [hop for followed in follower.follow(requirement) for hop in _useful(follower, followed)]
        yield ends, known[key]


def _useful(follower: Follower, followed: Followed) -> Iterator[Hop]:
    """Yield the hops of one class of topics from which a subscriber can be reached."""
    leading_to: dict[Spot, list[Hop]] = defaultdict(list)
    for start, steps in followed.found.steps.items():
        for step in steps:
            end = follower.relay.arcs[step.arc].head, step.topic
            leading_to[end].append(Hop(step.arc, start, end))
    accepted = [spot for spots in followed.accepted.values() for spot in spots]
    for spot in reachable(accepted, lambda end: [hop.start for hop in leading_to[end]]):
        yield from leading_to[spot]
