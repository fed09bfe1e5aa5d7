"""Say in a box what its brokers are for: the topics that they use or must never get, and their failover.

A line about a stack holds for all its brokers, or starts with the number of those for which it does.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Container, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Final

from momlint.base.phrasing import counted
from momlint.findings.masking import mask
from momlint.tools.view.diagram import TopicBan, TopicRole
from momlint.tools.view.grouping import common_text
from momlint.tools.view.sheets import shortened
from momlint.tools.view.spellings import Spelling, by_pattern, common_pattern, spelt, topic_spelling

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.takeover import Role
    from momlint.tools.view.diagram import Picture, SourceLocations

#: The verb of each role, for one broker and for several.
_VERBS: Final[dict[Role, tuple[str, str]]] = {
    "publishers": ("publishes", "publish"),
    "subscribers": ("subscribes to", "subscribe to"),
}
_NEVER: Final = "must never get", "must never get"
#: A box has at most this many lines for one role. Each is about other brokers of its stack.
_MAX_CLAIMS = 3
#: A box counts its topics if their names need more characters than this.
_MAX_CHARACTERS, _MAX_NAME = 24, 44
#: It lists its failover targets in at most this many.
_MAX_LISTED = 16


def add_roles(picture: Picture, loaded: LoadedTopology, places: SourceLocations) -> None:
    """Record the publishers, the subscribers, the forbidden brokers and the failover targets of a topology."""
    topology = loaded.topology
    assert topology is not None
    for topic in topology.topics:
        entry = places.position(loaded, (topic.written_entry or topic.place).key)
        sharing = topology.sharing.get(topic.name)
        is_overlap = sharing is not None and sharing.source is not None
        # An entry that only forbids says who might publish, and not who does. An overlap repeats another's publishers.
        only_forbids = topic.never and not (topic.subscribers or topic.wildcard_subscribers)
        publishers = () if only_forbids or is_overlap else topic.publishers
        published = topic_spelling(loaded, topic, topic.filter)
        subscribed = topic_spelling(
            loaded, topic, topic.arrives_as or (sharing.subscribed if sharing else topic.filter)
        )
        picture.roles.append(TopicRole("publishers", topic.name, published, entry, publishers))
        picture.roles.append(TopicRole("subscribers", topic.name, subscribed, entry, topic.subscribers))
        if topic.never.always or topic.never.others:
            picture.bans.append(TopicBan(published, topic.never))
    picture.failover = {broker: targets.brokers for broker, targets in topology.takeover.items()}


def brokers_with_roles(picture: Picture) -> dict[Role, set[int]]:
    """Return the brokers that have publishers, and those that have subscribers."""
    with_role: dict[Role, set[int]] = {role: set() for role in _VERBS}
    for topic in picture.roles:
        with_role[topic.role].update(topic.brokers)
    return with_role


def role_lines(picture: Picture, members: Sequence[int]) -> list[str]:
    """Describe the roles of the brokers in one box."""
    return [shortened(" ".join(phrases)) for _, phrases in roles_of(picture, members)]


def roles_of(picture: Picture, members: Sequence[int], most: int = _MAX_CHARACTERS) -> Iterator[tuple[str, list[str]]]:
    """Yield each role of the brokers in one box, with the phrases that describe it.

    Topics are counted if their names need more than `most` characters.
    """
    yield from _topic_roles(picture, set(members), most)
    for phrases in _ban_phrases(picture, set(members), most):
        yield "never", phrases
    for phrases in _failover_phrases(picture, members):
        yield "failover", phrases
    if picture.is_design and picture.spares.issuperset(members):
        homes = [home for home, targets in picture.failover.items() if not set(targets).isdisjoint(members)]
        if homes:
            names = brief_names([mask(picture.brokers[home].id) for home in homes])
            yield "failover", ["standby for", shortened(names)]


def _topic_roles(picture: Picture, members: set[int], most: int) -> Iterator[tuple[str, list[str]]]:
    for role, verbs in _VERBS.items():
        brokers_by_topic: dict[Spelling, set[int]] = defaultdict(set)
        elsewhere: set[Spelling] = set()
        for topic in picture.roles:
            if topic.role != role:
                continue
            if own := members.intersection(topic.brokers):
                brokers_by_topic[topic.name] |= own
            elif picture.is_design:
                elsewhere.add(topic.name)
        partial = {name.pattern for name in elsewhere.difference(brokers_by_topic)}
        for active, groups in _claims(brokers_by_topic).items():
            topics = _topic_phrases(picture, groups, brokers_by_topic, partial, most)
            yield role, [_predicate(picture, active, members, verbs), *topics]


def _claims(brokers_by_topic: Mapping[Spelling, set[int]]) -> dict[frozenset[int], list[list[Spelling]]]:
    """Divide the topics of a box, grouped by pattern, by the brokers that use them. Too many claims become one."""
    groups = by_pattern(brokers_by_topic)
    claims: dict[frozenset[int], list[list[Spelling]]] = defaultdict(list)
    for group in groups:
        claims[frozenset(broker for name in group for broker in brokers_by_topic[name])].append(group)
    if len(claims) > _MAX_CLAIMS:
        return {frozenset[int]().union(*claims): groups}
    return dict(sorted(claims.items(), key=lambda claim: -len(claim[0])))


def _predicate(picture: Picture, active: Collection[int], members: Collection[int], verbs: tuple[str, str]) -> str:
    """Return a verb, with the brokers of a box to which it applies unless it applies to all."""
    subject = _subject(len(active), len(members))
    if picture.is_design and subject and len(active) == 1:
        subject = f"{shortened(mask(picture.brokers[min(active)].id))} "
    singular, plural = verbs
    return subject + (plural if len(active) > 1 else singular)


def _topic_phrases(
    picture: Picture,
    groups: Sequence[Sequence[Spelling]],
    brokers: Mapping[Spelling, set[int]],
    partial: Container[str],
    most: int,
) -> list[str]:
    """Name some topics by their patterns, or count them. `brokers` has those of each topic in one box.

    A list of names means that each of the brokers uses them all. `partial` has the patterns of which the box lacks
    some topics.
    """
    names = [name for group in groups for name in group]
    active = set[int]().union(*(brokers[name] for name in names))
    is_common = all(brokers[name] == active for name in names)
    count = counted(len({name.text for name in names}), "topic")
    fallback = [count if is_common else f"{count} in all"]
    if any(set[int]().union(*(brokers[name] for name in group)) != active for group in groups):
        return fallback
    if picture.is_design:
        return _written_topics(groups, brokers, partial, most) or fallback
    listed = _listed([name.text for name in names], most) if is_common else []
    return listed or _listed([*map(common_pattern, groups)], most) or fallback


def _written_topics(
    groups: Sequence[Sequence[Spelling]], brokers: Mapping[Spelling, set[int]], partial: Container[str], most: int
) -> list[str]:
    """Name some topics by their patterns, and say how many each stands for. Return none if that is too long."""
    texts: list[str] = []
    remarks = {}
    for group in groups:
        is_common = all(brokers[name] == brokers[group[0]] for name in group)
        names = spelt(group, is_partial=is_common and group[0].pattern in partial)
        texts += names
        if len(names) < len(group):
            owners = [broker for name in group for broker in brokers[name]]
            count = counted(len(group), "topic") + ("" if is_common else " in all")
            remarks[names[0]] = "(each its own)" if len(owners) == len(set(owners)) == len(group) else f"({count})"
    return _with_remarks(texts, remarks, most)


def _with_remarks(texts: Sequence[str], remarks: Mapping[str, str], most: int) -> list[str]:
    phrases: list[str] = []
    for text, phrase in zip(dict.fromkeys(texts), _listed(texts, most), strict=False):
        if text in remarks:
            name = phrase.removesuffix(",")
            phrases += name, remarks[text] + phrase.removeprefix(name)
        else:
            phrases.append(phrase)
    return phrases


def _ban_phrases(picture: Picture, members: set[int], most: int) -> Iterator[list[str]]:
    """Say which topics the brokers of a box must never get."""
    if not picture.bans:
        return
    # The entries of a fleet share their lists, so each list is compared with the box only once.
    listed: dict[int, frozenset[int]] = {}
    claims: dict[frozenset[int], list[Spelling]] = defaultdict(list)
    with_subscribers = set()
    for name, ban in picture.bans:
        for brokers in (ban.always, ban.others):
            if id(brokers) not in listed:
                listed[id(brokers)] = frozenset(members.intersection(brokers))
        always, others = listed[id(ban.always)], listed[id(ban.others)]
        exempt = others & ban.subscribers
        if exempt:
            with_subscribers.add(name.pattern)
        # One pattern stands for the topics of a whole stack, although each broker gets its own.
        if exempt and not (name.values and members - exempt):
            others -= exempt
        if forbidden := always | others if always else others:
            claims[forbidden].append(name)
    if len(claims) > _MAX_CLAIMS:
        count = counted(len({name for names in claims.values() for name in names}), "topic")
        yield [_predicate(picture, set[int]().union(*claims), members, _NEVER), f"some of {count}"]
        return
    published = {
        topic.name for topic in picture.roles if topic.role == "publishers" and not members.isdisjoint(topic.brokers)
    }
    for active, names in claims.items():
        texts, remarks = [], {}
        for group in by_pattern(names):
            texts.append(common_pattern(group))
            if not published.isdisjoint(group):
                remarks[texts[-1]] = "(from others)"
            elif group[1:] and group[0].pattern in with_subscribers:
                remarks[texts[-1]] = "(of the others)"
        topics = _with_remarks(texts, remarks, most) or [counted(len(set(names)), "topic")]
        yield [_predicate(picture, active, members, _NEVER), *topics]


def _listed(names: Sequence[str], most: int) -> list[str]:
    """Return the distinct ones of some names with commas between them, or none if several need more than `most`."""
    *others, last = distinct = [*dict.fromkeys(names)]
    if others and len(", ".join(distinct)) > most:
        return []
    return [*(f"{shortened(mask(name))}," for name in others), shortened(mask(last), min(most, _MAX_NAME))]


def _failover_phrases(picture: Picture, members: Sequence[int]) -> Iterator[list[str]]:
    moving = [member for member in members if picture.failover.get(member)]
    targets = dict.fromkeys(target for member in moving for target in picture.failover[member])
    if not targets:
        return
    names = [mask(picture.brokers[target].id) for target in targets]
    if targets.keys() <= set(members):
        destination = "each other" if len(targets) > 1 else names[0]
    else:
        destination = brief_names(names)
        if len({picture.failover[member] for member in moving}) > 1:
            destination = destination.replace(", ", " or ")
    subject = _subject(len(moving), len(members))
    if picture.is_design and not subject:
        yield ["clients fail over to", shortened(destination)]
    else:
        yield [f"{subject}{'fail' if moving[1:] else 'fails'} over to", shortened(destination)]


def brief_names(names: Sequence[str]) -> str:
    """List some brokers, or give the pattern of their names if that is shorter."""
    text, pattern = ", ".join(names), common_text(names)
    if len(text) <= _MAX_LISTED or len(names) == 1:
        return text
    return f"{names[0]} or {len(names) - 1:,} more" if pattern.startswith("…") else pattern


def _subject(count: int, total: int) -> str:
    """Return the number of brokers with a role, unless all brokers of the box have it."""
    return "" if count == total else f"{count:,} of {total:,} "
