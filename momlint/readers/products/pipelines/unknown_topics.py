"""Finds the pipeline outputs whose unknown topic cannot change the result.

An output such as ``alerts/${! meta("id") }`` is open: only the start of its topic is known. The analysis uses a sample
for the rest, and reports a gap. If no other link uses a topic with that start, the sample is as good as any value.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import replace

from momlint.findings import Problem
from momlint.model.network.linking import SAMPLE
from momlint.model.network.network import Link, Network
from momlint.source.gaps import Effect, Gap, has_effect


def review(network: Network) -> Network:
    """Turn the gap of each such output into a condition, which is reported only if a finding depends on it."""
    links = [*network.all_links()]
    open_links = [
        link for link in links if link.route.remote.is_prefix and any(entry.to for entry in link.route.filters)
    ]
    verdicts: dict[object, bool] = {}
    for link in open_links:
        location = link.owner.file_of(link.route.at), link.route.at.span
        verdicts[location] = verdicts.get(location, True) and _is_isolated(link, links)

    def reviewed(problem: Problem) -> Problem:
        if (
            isinstance(problem, Gap)
            and has_effect(problem, Effect.TOPIC)
            and verdicts.get((problem.file, problem.span))
        ):
            return replace(problem, effect=Effect.BLOCK)
        return problem

    if not any(verdicts.values()):
        return network
    brokers = {
        id_: replace(broker, problems=tuple(map(reviewed, broker.problems))) for id_, broker in network.brokers.items()
    }
    problems = tuple(map(reviewed, network.problems))
    return replace(network, peers=replace(network.peers, brokers=brokers), problems=problems)


def _is_isolated(link: Link, links: list[Link]) -> bool:
    """Return whether no link takes a topic that `link` may publish, and none adds such a topic under another name."""
    topic = next(entry.to for entry in link.route.filters if entry.to)
    # A broker that does not keep names may store the topic under any name.
    is_kept = link.route.remote.protocol not in ("amqp091", "amqp10") and topic.endswith(SAMPLE)
    start = _beginning(topic.removesuffix(SAMPLE)) if is_kept else ""
    others = (_beginning(text) for other in links for text in _topics_at(link.head, other, topic))
    return not any(other.startswith(start) or start.startswith(other) for other in others)


def _topics_at(node: str, link: Link, sample: str) -> Iterator[str]:
    """Yield the filters by which a link takes topics from `node` or adds topics to it, except for `sample` itself."""
    is_standby = node in link.alternatives
    for entry in link.route.filters:
        if not entry.denied and (link.tail == node or is_standby):
            yield entry.pattern
        # The link may deliver to `node`, so yield the topic under the name that it has on arrival.
        if not entry.denied and (link.head == node or is_standby) and entry.to != sample:
            is_open = link.route.remote.is_prefix and entry.to
            new_name = entry.add + entry.pattern.removeprefix(entry.strip)
            yield entry.to.removesuffix(SAMPLE) if is_open else entry.to or new_name
    if link.route.unfiltered and (node in (link.tail, link.head) or is_standby):
        yield ""


def _beginning(pattern: str) -> str:
    """Return the text that starts every matching topic, in a form that all syntaxes share."""
    return re.sub(r"[/.]", "/", re.split(r"^/|[/.]?[+#*>?]", pattern)[0])
