"""Reports the required subscribers of a deployment that get their messages only while another one is connected.

`momlint.prove.bridged.deliveries.lone_subscribers` has the search and an example.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace

from momlint.findings import Affected, Draft, Place
from momlint.model.bridged.requirements import requirements_of
from momlint.model.network.lowering import Lowered
from momlint.model.topology import LoadedTopology
from momlint.prove.bridged.deliveries.lone_subscribers import (
    lone_verdicts,
)
from momlint.prove.bridged.loops.search import Outcomes
from momlint.prove.conclusions import Violated
from momlint.rules.bridged.deliveries.requirements import requirement_drafts


def lone_subscribers(
    outcomes: Outcomes, loaded: LoadedTopology, earlier: Sequence[Draft]
) -> Iterator[Draft | Violated]:
    """Yield the violated entries, and one finding for each link that stops a lone subscriber.

    The topics of the `earlier` findings are skipped.
    """
    if not isinstance(loaded.configuration, Lowered):
        return
    static_links = loaded.configuration.static_links
    failed = {topic for draft in earlier if draft.affected for topic in draft.affected.topics}
    requirements = [entry for entry in requirements_of(outcomes.net) if entry.topic.name not in failed]
    by_place: dict[Place, Draft] = {}
    topics: dict[Place, list[str]] = defaultdict(list)
    for verdict in lone_verdicts(outcomes.net, requirements, static_links, outcomes.cross_check):
        yield Violated("MOM803", replace(verdict, too_slow={}).violated)
        yield Violated("MOM601", verdict.slowest)
        for draft in requirement_drafts(verdict):
            by_place.setdefault(draft.place, draft)
            topics[draft.place] += draft.affected.topics if draft.affected else ()
    reported = {draft.place for draft in earlier}
    for place, draft in by_place.items():
        if place not in reported:
            help_ = f"{draft.help}; a route must also work while the other subscribers are away"
            yield replace(draft, help=help_, affected=Affected(tuple(dict.fromkeys(topics[place]))))
