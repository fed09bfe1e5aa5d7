"""Record where the topics of a bridged topology go, so that the page can look up any topic that the user types.

The topics from each broker are divided into *classes* that all links treat alike. A class is defined by *constraints*:
filters that its topics must match (``inside``) or must not match (``outside``). The page's script evaluates the
constraints to find the class of a topic, and then highlights the links and brokers of that class.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

from momlint.findings.masking import mask
from momlint.tools.view.form import DrawnFlow, DrawnFlows, DrawnLanguage

if TYPE_CHECKING:
    from momlint.analysers.bridged.matching.patterns import Constraint
    from momlint.analysers.bridged.propagation.outcomes import Outcomes
    from momlint.tools.view.footprints import Footprint


def flows_of(outcomes: Outcomes, footprints: Iterable[Footprint]) -> DrawnFlows | None:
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

    def numbered(side: Iterable[Constraint]) -> list[int]:
        return [constraints.setdefault(constraint, len(constraints)) for constraint in side]

    for origin, (topic_class, _), links, looping, duplicated, receivers in footprints:
        inside, outside = map(numbered, topic_class.topics.rest())
        arrivals = [(topic.cut, topic.add, f"{brokers:x}") for topic, brokers in sorted(receivers.items())]
        name = outcomes.name(topic_class)
        flows.append(
            DrawnFlow(
                origin,
                example=name,
                inside=inside,
                outside=outside,
                links=f"{links:x}",
                looping=f"{looping:x}",
                duplicated=f"{duplicated:x}",
                arrivals=arrivals,
            )
        )
    return DrawnFlows(
        languages=[DrawnLanguage(0, relay.language.separator, relay.language.glued)],
        complete=outcomes.whole,
        prefixes=[broker.prefix for broker in relay.topology.brokers],
        constraints=[
            (constraint.strip, constraint.pattern.items, sorted(constraint.places), sorted(constraint.pattern.ends))
            for constraint in constraints
        ],
        classes=flows,
    )
