"""Say in a box what its brokers are for: what they publish and subscribe to, and where their clients fail over."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Final

from momlint.base.phrasing import counted
from momlint.findings.masking import mask
from momlint.model.topology.written_entries import topic_label
from momlint.tools.view.grouping import common_text
from momlint.tools.view.labels import shortened
from momlint.tools.view.results import TopicRole

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.takeover import Role
    from momlint.tools.view.form import Picture, SourceLocations

#: The verb of each role, for one broker and for several.
_VERBS: Final[dict[Role, tuple[str, str]]] = {
    "publishers": ("publishes", "publish"),
    "subscribers": ("subscribes to", "subscribe to"),
}
#: A box counts its topics if their names need more characters than this.
_MAX_CHARACTERS, _MAX_NAME = 24, 44
#: It lists its failover targets in at most this many.
_MAX_LISTED = 16


def add_roles(picture: Picture, loaded: LoadedTopology, places: SourceLocations) -> None:
    """Record the publishers, the subscribers and the failover targets of a topology."""
    topology = loaded.topology
    assert topology is not None
    for topic in topology.topics:
        place = topic.written_entry or topic.place
        entry, written = places.position(loaded, place.key), topic_label(loaded.origins.written(place), topic.name)
        # An entry that only forbids says who might publish, and not who does.
        publishers = () if topic.never and not topic.subscribers else topic.publishers
        picture.roles.append(TopicRole("publishers", topic.name, topic.filter, entry, publishers, written))
        picture.roles.append(TopicRole("subscribers", topic.name, topic.filter, entry, topic.subscribers, written))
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
    for phrases in _failover_phrases(picture, members):
        yield "failover", phrases
    if picture.is_design and picture.spares.issuperset(members):
        homes = [home for home, targets in picture.failover.items() if not set(targets).isdisjoint(members)]
        if homes:
            names = brief_names([mask(picture.brokers[home].id) for home in homes])
            yield "failover", ["standby for", shortened(names)]


def _topic_roles(picture: Picture, members: set[int], most: int) -> Iterator[tuple[str, list[str]]]:
    for role, (singular, plural) in _VERBS.items():
        names_by_entry: dict[str, dict[str, None]] = defaultdict(dict)
        active: set[int] = set()
        for topic in picture.roles:
            if topic.role == role and (own := members.intersection(topic.brokers)):
                names_by_entry[topic.written][topic.name] = None
                active |= own
        if active:
            verb = plural if len(active) > 1 else singular
            yield role, [f"{_subject(len(active), len(members))}{verb}", *_topics(names_by_entry, most)]


def _topics(entries: Mapping[str, Collection[str]], most: int) -> list[str]:
    """Name the topics of some entries, with commas between them. If they are too long, give the keys or a count."""
    names = list(dict.fromkeys(name for of_entry in entries.values() for name in of_entry))
    keys = [key if len(of_entry) > 1 else min(of_entry) for key, of_entry in entries.items()]
    for texts in (names, keys):
        if len(texts) <= most and (len(", ".join(texts)) <= most or len(names) == 1):
            *others, last = map(mask, texts)
            return [*(f"{shortened(name)}," for name in others), shortened(last, min(most, _MAX_NAME))]
    return [counted(len(names), "topic")]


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
