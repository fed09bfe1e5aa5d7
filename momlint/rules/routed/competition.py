"""Words the findings about subscribers that compete for messages (MOM309)."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Final

from momlint.base.phrasing import listed, phrase
from momlint.findings import Affected, Draft, Place, RelatedDraft
from momlint.model.topology.resolved import Topic, Topology
from momlint.prove.routed.competition import Certainty, Routers, Setting, audiences

_MAX_RELATED: Final = 4


@dataclass(slots=True)
class _Cause:
    """The rules or the defaults with one distribution, and their topics. The first of the `settings` is the surest."""

    certainty: Certainty
    is_unset: bool
    settings: dict[Setting, None] = field(default_factory=dict)
    topics: dict[str, Topic] = field(default_factory=dict)


def competition_drafts(topology: Topology) -> Iterator[Draft]:
    """Yield the findings. Raise `InputTooLarge` if a filter and the rules have too many wildcards to compare."""
    routers = Routers(topology)
    found = []
    for topic, subscribers, has_several in audiences(topology):
        competition = routers.competition(topic.filter, topic.publishers, subscribers)
        if competition is not None:
            certainty = competition.certainty if has_several else max(competition.certainty, Certainty.OTHER_ENTRIES)
            found.append((topic, competition._replace(certainty=certainty)))
    causes: dict[object, _Cause] = {}
    for topic, competition in sorted(found, key=lambda pair: pair[1].certainty):
        for setting in competition.settings:
            key = setting.rule.name, setting.rule.copies, setting.is_default
            cause = causes.setdefault(key, _Cause(competition.certainty, competition.is_unset))
            cause.settings[setting] = None
            cause.topics[topic.name] = topic
    yield from (_draft(topology, cause) for cause in causes.values())


def _draft(topology: Topology, cause: _Cause) -> Draft:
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
