"""Finds the message size limits that drop large messages on their way (MOM811).

A link's limit must not be lower than the limits of both its ends. A broker's limit must not be lower than those of the
brokers before and after it.

For example, in a chain with the limits 10 MB, 1 MB and 10 MB, large messages never reach the last broker. Such a
*bottleneck* is reported only if no other path carries them there.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import NamedTuple

from momlint.base.phrasing import phrase
from momlint.base.search import reachable
from momlint.findings import Problem
from momlint.findings.verdict import Condition, Standing
from momlint.model.network.broker import Broker
from momlint.model.network.hop_facts import SizeLimit
from momlint.model.network.network import Link, Network
from momlint.model.network.outcomes import ConditionOutcome, Subject

#: The size limit of each node by its name, with the broker that sets it.
Limits = Mapping[str, tuple[Broker, SizeLimit]]


def size_outcomes(network: Network) -> Iterator[tuple[Subject, ConditionOutcome]]:
    """Yield an outcome for each link that has a size limit, if both of its ends state theirs."""
    limited = {
        network.peers.name(broker.id, node.key): (broker, limit)
        for broker in network.brokers.values()
        for node in broker.nodes
        if (limit := node.size_limit) is not None
    }
    if not limited:
        return
    for link in network.all_links():
        if link.route.size_limit is not None and link.tail in limited and link.head in limited:
            ends = limited[link.tail], limited[link.head]
            yield (link.owner.id, link.route.at), _outcome(link, link.route.size_limit, ends)
    yield from bottleneck_outcomes(network, limited)


def _outcome(link: Link, limit: SizeLimit, ends: tuple[tuple[Broker, SizeLimit], ...]) -> ConditionOutcome:
    owner = link.owner
    expected = min(end.size for _, end in ends)
    if limit.size >= expected:
        return ConditionOutcome(
            Condition.ACCEPT, Standing.MET, f"the link carries {limit.size:,} bytes", owner, limit.at
        )
    message = phrase("link-size-limit", limit=limit.size, source=link.tail, target=link.head, expected=expected)
    related = [broker.related(end.at, f"`{end.setting}` allows {end.size:,} bytes") for broker, end in ends]
    if limit.at != link.route.at:
        related.append(owner.related(link.route.at, "the link"))
    problem = Problem(
        "MOM811",
        limit.at.span,
        message,
        f"set `{limit.setting}` to at least {expected}",
        related=tuple(related),
        file=owner.file_of(limit.at),
        label="larger messages stop here",
    )
    return ConditionOutcome(
        condition=Condition.ACCEPT, standing=Standing.BROKEN, reason=message, broker=owner, at=limit.at, problem=problem
    )


class _Bottleneck(NamedTuple):
    """The links that carry at most `size` bytes into a node, and a node beyond it that allows more."""

    size: int
    target: str
    links: list[Link]


def bottleneck_outcomes(network: Network, limits: Limits) -> Iterator[tuple[Subject, ConditionOutcome]]:
    """Yield an outcome for each link into a bottleneck. Its links share one problem. `limits` is by node."""
    for size, target, links in _bottlenecks(network, limits):
        problem = _problem(size, target, links, limits)
        for link in links:
            outcome = ConditionOutcome(
                condition=Condition.ACCEPT,
                standing=Standing.BROKEN,
                reason=problem.message,
                broker=link.owner,
                at=link.route.at,
                problem=problem,
            )
            yield (link.owner.id, link.route.at), outcome


def _bottlenecks(network: Network, limits: Limits) -> list[_Bottleneck]:
    """Return the nodes that keep large messages from a later node that allows them, with the links that lead in.

    A link counts if its tail allows larger messages than the link, and its head is not known to allow them.
    """

    def allows_more(node: str, size: int) -> bool:
        return node in limits and limits[node][1].size > size

    leaving: dict[str, list[Link]] = defaultdict(list)
    narrow: list[tuple[Link, int]] = []
    for link in network.all_links():
        leaving[link.tail].append(link)
        limit = link.route.size_limit
        if limit is not None and allows_more(link.tail, limit.size) and not allows_more(link.head, limit.size):
            narrow.append((link, limit.size))
    bottlenecks: dict[tuple[str, int], _Bottleneck] = {}
    served: dict[tuple[str, int], set[str]] = {}
    for link, size in narrow:
        if (link.tail, size) not in served:
            served[link.tail, size] = _served(link.tail, size, leaving)
        beyond = _beyond(link.head, served[link.tail, size], leaving)
        if target := next((node for node in beyond if allows_more(node, size)), None):
            bottlenecks.setdefault((link.head, size), _Bottleneck(size, target, [])).links.append(link)
    return list(bottlenecks.values())


def _served(source: str, size: int, leaving: Mapping[str, Sequence[Link]]) -> set[str]:
    """Return the nodes that a message of more than `size` bytes reaches."""
    return set(_reached(source, leaving, lambda link: not link.route.size_limit or link.route.size_limit.size > size))


def _beyond(start: str, served: set[str], leaving: Mapping[str, Sequence[Link]]) -> Iterator[str]:
    """Yield the nodes behind `start` that large messages do not reach by another path."""
    return _reached(start, leaving, lambda link: link.head not in served)


def _reached(start: str, leaving: Mapping[str, Sequence[Link]], is_usable: Callable[[Link], bool]) -> Iterator[str]:
    return reachable([start], lambda node: (link.head for link in leaving.get(node, ()) if is_usable(link)))


def _problem(size: int, target: str, links: Sequence[Link], limits: Limits) -> Problem:
    first = links[0]
    assert first.route.size_limit is not None
    expected = min(limits[first.tail][1].size, limits[target][1].size)
    stated = (limits[node] for node in (first.tail, first.head, target) if node in limits)
    related = [broker.related(limit.at, f"`{limit.setting}` allows {limit.size:,} bytes") for broker, limit in stated]
    related += [link.owner.related(link.route.at, "this link leads there too") for link in links[1:]]
    return Problem(
        "MOM811",
        first.route.at.span,
        phrase("broker-size-limit", broker=first.head, limit=size, source=first.tail, target=target, expected=expected),
        f"set `{first.route.size_limit.setting}` of `{first.head}` to at least {expected}",
        related=tuple(related),
        file=first.owner.file_of(first.route.at),
        label="larger messages stop here",
    )
