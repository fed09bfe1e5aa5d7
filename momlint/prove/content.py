"""Decides one route of a requirement, in a network whose links select messages by their content.

If the requirement specifies a ``message``, the search follows that message. Otherwise it searches for any message that
passes all filters on a path. Suppose that the only link from ``shop`` to ``hub`` has the filter ``total > 100``:

    the requirement's message   hub subscribes                 hub is in never
    {total: 500}                None, because the route holds  `Arrives`
    {total: 5}                  `Stopped`                      None

`momlint.rules.content` words the results.
"""

from __future__ import annotations

from typing import NamedTuple, TypeAlias

from momlint.base.clock import with_timer_paused
from momlint.model.network.content import ContentNetwork, Example, Path, passage_of
from momlint.model.network.model import Cause
from momlint.model.network.network import Link
from momlint.model.topology.resolved import Topic


class Stopped(NamedTuple):
    """No message arrives. `obstacles` holds the links that stop it, and is empty if no path exists."""

    obstacles: list[tuple[Link, Cause]]


class TooLong(NamedTuple):
    """The message arrives over a `path` that exceeds ``max_hops``."""

    path: Path


class Arrives(NamedTuple):
    """A forbidden message arrives over `path`. There is an `example` only if the requirement states no message."""

    path: Path
    example: Example | None = None


class Uncertain(NamedTuple):
    """The input does not show whether a message arrives. It may take `path`, unless that is empty."""

    path: Path = ()


class NeedsMessage(NamedTuple):
    """Only some messages pass `path`, such as the `example`. The requirement must state its ``message``."""

    path: Path
    example: Example


RouteFault: TypeAlias = Stopped | TooLong | Arrives | Uncertain | NeedsMessage


def required_route(network: ContentNetwork, topic: Topic, source: str, goal: str) -> RouteFault | None:
    """Return why a route may not deliver within its hop limit, or None if it certainly does."""
    if topic.message is not None:
        return _required_message(network, topic, topic.message.value, source, goal)
    paths = network.paths_between(source, goal)
    path, example = network.delivery(paths, topic.name)
    if not example.is_certain or (path is None and network.is_open):
        return Uncertain()
    if path is None:
        return Stopped(with_timer_paused(lambda: network.obstacles(source, goal, topic.name)))
    if not _is_within_hops(path, topic):
        return TooLong(path)
    # The example arrives. If the entry is no filter, it needs a ``message`` unless every message arrives.
    usable = [other for other in paths if _is_certain(other) and _is_within_hops(other, topic)]
    if topic.is_filter or network.selection.passes_all(usable, topic.name):
        return None
    return NeedsMessage(path, example)


def forbidden_route(network: ContentNetwork, topic: Topic, source: str, goal: str) -> RouteFault | None:
    """Return why a route may deliver, or None if it certainly does not."""
    if topic.message is not None:
        arrivals = network.repaired.arrivals(source, topic.message.value, goal)
        if not arrivals:
            return None
        return Arrives(arrivals[0].path) if arrivals[0].is_certain else Uncertain(arrivals[0].path)
    paths, selection = network.repaired.paths_between(source, goal), network.selection
    path, example = network.delivery(paths, topic.name)
    if not example.is_certain:
        return Uncertain()
    if path is None:
        return None
    is_label = not (topic.is_filter or selection.has_topics(path[0]))
    if is_label and not selection.passes_all([*filter(_is_certain, paths)], topic.name):
        return NeedsMessage(path, example)
    return Arrives(path, example)


def _required_message(
    network: ContentNetwork, topic: Topic, message: object, source: str, goal: str
) -> RouteFault | None:
    """Follow one message. The route is uncertain if its arrival is, or if a gap in the input may hide a path."""
    arrivals = network.arrivals(source, message, goal)
    if arrivals and arrivals[0].is_certain:
        return None if _is_within_hops(arrivals[0].path, topic) else TooLong(arrivals[0].path)
    if arrivals or network.is_open:
        return Uncertain(arrivals[0].path if arrivals else ())
    # The search for the cause passes each link at most twice, and must not use the time of the check.
    return Stopped(with_timer_paused(lambda: network.obstacles_of(source, goal, message)))


def _is_within_hops(path: Path, topic: Topic) -> bool:
    return topic.max_hops is None or len(path) <= topic.max_hops


def _is_certain(path: Path) -> bool:
    return all(passage_of(link).is_certain for link in path)
