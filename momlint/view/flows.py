"""Record where each topic class of a bridged topology goes, so that the page can look up any typed topic."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

from momlint.analysers.bridged.classes import Rewritten
from momlint.analysers.bridged.graph import Copy, Guards, sends
from momlint.report.masking import mask
from momlint.view.form import Flow, Flows

if TYPE_CHECKING:
    from momlint.analysers.bridged.classes import TopicClass
    from momlint.analysers.bridged.form import Relay
    from momlint.analysers.bridged.outcomes import Outcomes
    from momlint.analysers.bridged.patterns import Constraint


def flows_of(outcomes: Outcomes) -> Flows | None:
    """Return where each analysed set of topics is delivered, or None if a filter contains a secret."""
    relay = outcomes.relay
    # Constraints are split into tokens, in which a secret can no longer be recognised.
    texts = {need.name for need in (*relay.published, *relay.wanted)}
    for link in relay.topology.links:
        texts.update(
            text for entry in link.filters or () for text in (entry.filter, entry.strip, entry.add, entry.to or "")
        )
    if any(mask(text) != text for text in texts):
        return None
    constraints: dict[Constraint, int] = {}
    flows = []
    for found, outcome in outcomes.analysed:
        inside, outside = (
            [constraints.setdefault(one, len(constraints)) for one in side] for side in found.topics.rest()
        )
        receivers: dict[Rewritten, list[int]] = {}
        for broker, topic in (*outcome.arrivals, *outcome.endless):
            receivers.setdefault(topic, []).append(broker)
        flows.append(
            Flow(
                found.origin,
                outcomes.name(found),
                inside,
                outside,
                _bits(_crossed(relay, found)),
                _bits(relay.arcs[step.arc].link for cycle in (*outcome.cycles, outcome.growth) for step in cycle),
                _bits(
                    broker
                    for (broker, topic), copies in outcome.arrivals.items()
                    if copies > 1 or (broker, topic) == (found.origin, Rewritten())
                ),
                [(topic.cut, topic.add, _bits(brokers)) for topic, brokers in sorted(receivers.items())],
            )
        )
    return Flows(
        relay.language.separator,
        relay.language.glued,
        outcomes.whole,
        [broker.prefix for broker in relay.topology.brokers],
        [(one.strip, one.pattern.items, sorted(one.places), sorted(one.pattern.ends)) for one in constraints],
        flows,
    )


def _crossed(relay: Relay, found: TopicClass) -> set[int]:
    """Return the links that carry a set of topics after loop prevention."""
    waiting = [Copy(found.origin, Rewritten(), 0, frozenset(), "", -1)]
    seen, links, guards = set(waiting), set(), Guards()
    for copy in waiting:
        for step, after in sends(relay, found, copy, guards):
            links.add(relay.arcs[step.arc].link)
            if after not in seen and (after.broker, after.topic) not in found.deep:
                seen.add(after)
                waiting.append(after)
    return links


def _bits(indices: Iterable[int]) -> str:
    """Encode indices as a hexadecimal bit set."""
    return f"{sum(1 << one for one in set(indices)):x}"
