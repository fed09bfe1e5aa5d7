"""Words the findings about subscribers that compete for messages (MOM309).

`momlint.prove.routed.competition` finds the causes. A `Setting` is the distribution rule of one router.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from momlint.base.phrasing import listed, phrase
from momlint.findings import Affected, Draft, Place, RelatedDraft
from momlint.model.topology.resolved import Topology
from momlint.prove.routed.competition import (
    Certainty,
    CompetitionCause,
    Setting,
    competition_causes,
)

_MAX_RELATED: Final = 4


def competition_drafts(topology: Topology) -> Iterator[Draft]:
    """Yield one finding for each cause. Raise `InputTooLarge` as `competition_causes` does."""
    return (_draft(topology, cause) for cause in competition_causes(topology))


def _draft(topology: Topology, cause: CompetitionCause) -> Draft:
    first = next(iter(cause.settings))
    routers = [topology.brokers[router].id for router in sorted({setting.router for setting in cause.settings})]
    topic_place = next(iter(cause.topics.values())).place.key
    related = []
    if cause.is_unset:
        place, label = topic_place, f"no router has a rule for it, and the default is `{first.rule.name}`"
    else:
        place = _place(topology, first)
        label = "no rule of this router matches" if first.is_default else "this rule applies"
        by_rule = {setting.rule: setting for setting in reversed(cause.settings) if setting.rule != first.rule}
        related.append(RelatedDraft(topic_place, "this topic has several subscribers"))
        for setting in sorted(by_rule.values())[:_MAX_RELATED]:
            related.append(RelatedDraft(_place(topology, setting), "this rule has the same effect"))
    return Draft(
        "MOM309",
        place,
        _message(cause.certainty, listed([*cause.topics]), listed(routers), first.rule.name),
        help=topology.distributions[routers[0]].advice,
        label=label,
        related=related,
        affected=Affected(tuple(cause.topics), sum(topic.routes for topic in cause.topics.values())),
        data={"distribution": first.rule.name},
        warned=cause.certainty is not Certainty.NORMAL_OPERATION,
    )


def _message(certainty: Certainty, topics: str, routers: str, distribution: str) -> str:
    match certainty:
        case Certainty.NORMAL_OPERATION:
            return phrase("competing-subscribers", topics=topics, routers=routers, distribution=distribution)
        case Certainty.OTHER_PATH:
            return phrase("competition-on-other-paths", topics=topics, routers=routers, distribution=distribution)
        case Certainty.OTHER_ENTRIES:
            return phrase("competition-of-entries", topics=topics, routers=routers, distribution=distribution)
        case Certainty.UNKNOWN_VALUE:
            return phrase("distribution-unknown", topics=topics, routers=routers)


def _place(topology: Topology, setting: Setting) -> Place:
    router = topology.brokers[setting.router]
    return router.setting_place(topology.distributions[router.id].locations[setting.position])
