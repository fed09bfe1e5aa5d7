"""Compares two versions of a topology whose links select messages by their content, such as SNS filter policies.

For each source and destination, `content_changes` searches for an example message that only one version delivers. An
`Example` with an empty message means that none was found. If it is also not certain, the comparison is undecided.

`value_changes` finds the filter values that each destination gains or loses. For example, removing ``"refund"`` from an
SNS filter policy makes the queue behind it lose that value. A *sample* is a message that is built from one value of a
filter. Each sample is sent through both versions. `ends` is the pair of brokers that a link connects.
"""

from __future__ import annotations

import json
from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence
from typing import NamedTuple

from momlint.findings.change_records import ChangedLine, FlowChange, FlowKind, TopicDescription, ValueChange, ValueKind
from momlint.model.network.content import ANY_MESSAGE, ContentNetwork, Example, Path, Sample, passage_of
from momlint.model.network.network import Link
from momlint.model.topology.resolved import Topic
from momlint.source.node_names import NO_NAMES
from momlint.tools.flow.topology import OpenedTopology

_NOTHING = Example("", is_certain=True)


def content_changes(
    old: OpenedTopology | None, new: OpenedTopology | None, undecided: list[str]
) -> Iterator[FlowChange]:
    """Yield an example for each flow that is lost or gained. Add the flows that cannot be compared to `undecided`."""
    before, after = (version.loaded.content if version else None for version in (old, new))
    latest = new or old
    names = latest.topology.names if latest else NO_NAMES
    shapes = _Shapes((before, after))
    forbidden = _forbidden(new) if new else {}
    for source in sorted({name for network in (before, after) if network for name in network.outgoing}):
        olds, news = (network.paths_by_end(source) if network else {} for network in (before, after))
        for goal in sorted({*olds, *news}):
            old_paths, new_paths = olds.get(goal, []), news.get(goal, [])
            examples: dict[FlowKind, Example] = {
                "lost": _only_in(before, shapes.new_among(old_paths, new_paths), new_paths),
                "gained": _only_in(after, shapes.new_among(new_paths, old_paths), old_paths),
            }
            for kind, (message, _) in examples.items():
                if message:
                    topics = forbidden.get((source, goal), ())
                    breaking = kind == "lost" or any(
                        after and _newly_breaks(topic, before, after, source, goal) for topic in topics
                    )
                    yield _change(kind, source, goal, message, breaking=breaking)
            if Example("", is_certain=False) in examples.values():
                ends = f"from `{names.shown(source)}` to `{names.shown(goal)}`"
                undecided.append(f"messages {ends}: a filter reads content that is unknown")


def value_changes(old: OpenedTopology | None, new: OpenedTopology | None) -> Iterator[ValueChange]:
    """Yield the values that either version lists in a filter, and that reach a destination in only one of them."""
    before, after = _Version(old, is_old=True), _Version(new, is_old=False)
    for ends in sorted({*before.links, *after.links}):
        if before.filters(ends) == after.filters(ends):
            continue
        changes: dict[ValueChange, None] = {}
        olds, news = before.samples(ends), after.samples(ends)
        for sample in olds | news:
            if sample.values and not (sample in olds and sample in news):
                changes |= dict.fromkeys(_changes("lost", sample, ends, before, after))
                changes |= dict.fromkeys(_changes("gained", sample, ends, after, before))
        literal = {change._replace(is_example=True) for change in changes if not change.is_example}
        yield from (change for change in changes if change not in literal)


def message_changes(
    old: OpenedTopology | None, new: OpenedTopology | None, message: str, undecided: list[str]
) -> Iterator[FlowChange]:
    """Yield each flow that one JSON message loses or gains, from every broker at which it can be published."""
    before, after = (version.loaded.content if version else None for version in (old, new))
    latest = new or old
    names = latest.topology.names if latest else NO_NAMES
    value = json.loads(message)
    for source in sorted({name for network in (before, after) if network for name in network.outgoing}):
        reached_before, reached_after = (_reached(network, source, value) for network in (before, after))
        for goal in sorted({*reached_before, *reached_after}):
            if not (reached_before.get(goal, True) and reached_after.get(goal, True)):
                ends = f"from `{names.shown(source)}` to `{names.shown(goal)}`"
                undecided.append(f"the message {ends}: a filter or a permission is unknown")
            elif (goal in reached_before) != (goal in reached_after):
                kind: FlowKind = "lost" if goal in reached_before else "gained"
                breaking = kind == "lost" or (new is not None and _forbids(new, source, goal, value))
                yield _change(kind, source, goal, message, breaking=breaking)


def _change(kind: FlowKind, source: str, goal: str, message: str, *, breaking: bool) -> FlowChange:
    topics = TopicDescription((), (), "")
    return FlowChange(
        kind, breaking, topics, (source,), (goal,), old_names=(), new_names=(), copies=None, message=message
    )


def _reached(network: ContentNetwork | None, source: str, message: object) -> dict[str, bool]:
    """Map each broker that a message may reach without a failed delivery to whether it certainly does."""
    links = network.outgoing.get(source, ()) if network else ()
    if network is None or not links or network.selection.mistake(links[0], message):
        return {}
    reached: dict[str, bool] = {}
    for path, is_certain in network.arrivals(source, message):
        if not any(passage_of(link).is_fallback for link in path):
            reached.setdefault(path[-1].head, is_certain)
    return reached


def _forbids(version: OpenedTopology, source: str, goal: str, message: object) -> bool:
    """Return whether ``never`` forbids this message at `goal`."""
    topics = _forbidden(version).get((source, goal), ())
    return any(topic.message is None or topic.message.value == message for topic in topics)


class _Shapes:
    """Gives equal shapes to the paths of either version that select and change messages alike."""

    def __init__(self, networks: Iterable[ContentNetwork | None]) -> None:
        numbers: dict[Hashable, int] = {}
        self._of_link = {
            id(link): numbers.setdefault(network.selection.signature(link), len(numbers))
            for network in filter(None, networks)
            for link in network.links
        }

    def new_among(self, paths: Sequence[Path], others: Sequence[Path]) -> list[Path]:
        """Return the `paths` whose shape none of the `others` has."""
        known = set(map(self._shape, others))
        return [path for path in paths if self._shape(path) not in known]

    def _shape(self, path: Path) -> tuple[int, ...]:
        return tuple(self._of_link[id(link)] for link in path)


def _only_in(
    network: ContentNetwork | None, paths: Sequence[Path], others: Sequence[Path], key: str = ANY_MESSAGE
) -> Example:
    """Find a message that travels one of the `paths` and none of the `others`."""
    if network is None:
        return _NOTHING
    is_certain = True
    for path in paths:
        # A query without the other paths is much smaller, and most paths through a shared topic carry nothing.
        if network.selection.example(path, key, ()) != _NOTHING:
            example = network.selection.example(path, key, others)
            if example.message:
                return example
            is_certain &= example.is_certain
    return Example("", is_certain)


def _newly_breaks(topic: Topic, before: ContentNetwork | None, after: ContentNetwork, source: str, goal: str) -> bool:
    """Return whether the new version lets a message reach `goal` that ``never`` forbids, and the old one did not."""
    if topic.message is None:
        old_paths = before.paths_between(source, goal) if before else []
        return bool(_only_in(after, after.paths_between(source, goal), old_paths, topic.name).message)
    message = topic.message.value
    return bool(after.arrivals(source, message, goal)) and not (before and before.arrivals(source, message, goal))


def _forbidden(version: OpenedTopology) -> dict[tuple[str, str], list[Topic]]:
    topics: dict[tuple[str, str], list[Topic]] = {}
    for topic in version.topology.topics:
        for source in topic.publishers:
            for goal in topic.never:
                topics.setdefault((version.brokers[source], version.brokers[goal]), []).append(topic)
    return topics


class _Version:
    """The links of one version by their ends, without those for dead letters. An absent version has none."""

    def __init__(self, topology: OpenedTopology | None, *, is_old: bool) -> None:
        self._topology, self._is_old = topology, is_old
        self.network = topology.loaded.content if topology else None
        self.links: dict[tuple[str, str], list[Link]] = defaultdict(list)
        all_links = self.network.links if self.network else ()
        for link in all_links:
            if not passage_of(link).is_fallback:
                self.links[link.tail, link.head].append(link)
        self._brokers = {broker for ends in self.links for broker in ends}

    def samples(self, ends: tuple[str, str]) -> dict[Sample, None]:
        """Return the samples of all filters between two brokers."""
        if self.network is None:
            return {}
        return {sample: None for link in self.links.get(ends, ()) for sample in self.network.selection.samples(link)}

    def filters(self, ends: tuple[str, str]) -> set[object]:
        """Return values that stand for the filters between two brokers."""
        if self.network is None:
            return set()
        return {self.network.selection.signature(link) for link in self.links.get(ends, ())}

    def deliveries(self, ends: tuple[str, str], message: object) -> dict[str, Link]:
        """Return the brokers that a message reaches through the links between two brokers, each with such a link."""
        if self.network is None:
            return {}
        arrivals = self.network.arrivals_through(self.links.get(ends, ()), message)
        return {
            path[-1].head: path[0]
            for path, _ in reversed(arrivals)
            if not any(passage_of(link).is_fallback for link in path)
            and not any(self.network.selection.stop(path[:end], message) for end in range(1, len(path) + 1))
        }

    def may_deliver(self, source: str, goal: str, message: object) -> bool:
        """Return whether a message may reach a broker on any path but that of dead letters."""
        arrivals = self.network.arrivals(source, message, goal) if self.network else ()
        return any(not any(passage_of(link).is_fallback for link in path) for path, _ in arrivals)

    def rejection(self, ends: tuple[str, str], message: object, like: Link) -> _Rejection | None:
        """Return the filter between two brokers that comes closest to passing a message, or None if there is none."""
        if self.network is None:
            return None
        links = self.links.get(ends, ())
        misses = [(self.network.selection.miss((link,), message), link) for link in links]
        closest = min(misses, key=lambda pair: (pair[0].distance, pair[1].route.id != like.route.id), default=None)
        return closest and _Rejection(closest[1], closest[0].fields)

    def line(self, link: Link, field: str) -> ChangedLine:
        """Return the line at which a link's filter reads a field, or that of the link if it has no filter."""
        assert self._topology is not None
        assert self.network is not None
        place = self.network.selection.field_place(link, field)
        line = self._topology.line_at(link.owner.file_of(place), place.span)
        return ChangedLine(line.file, line.span.start.line, self._is_old)

    def shown(self, broker: str) -> str:
        """Return the name of a broker in text, or an empty string if this version has no link to or from it."""
        return self.network.names.shown(broker) if self.network and broker in self._brokers else ""


class _Rejection(NamedTuple):
    link: Link
    fields: tuple[str, ...]


def _changes(
    kind: ValueKind, sample: Sample, ends: tuple[str, str], having: _Version, lacking: _Version
) -> Iterator[ValueChange]:
    """Yield a change for each broker that the sample reaches only in the version `having`, because of its value."""
    old, new = (having, lacking) if kind == "lost" else (lacking, having)
    source, message = ends[0], json.loads(sample.message)
    for goal, link in having.deliveries(ends, message).items():
        rejection = lacking.rejection(ends, message, link)
        if (rejection and sample.field not in rejection.fields) or lacking.may_deliver(source, goal, message):
            continue
        version, filtering = (lacking, rejection.link) if rejection and kind == "lost" else (having, link)
        yield ValueChange(
            kind=kind,
            breaking=kind == "lost",
            source=source,
            destination=goal,
            shown_source=new.shown(source) or old.shown(source),
            shown_destination=new.shown(goal) or old.shown(goal),
            field=sample.field,
            value=json.dumps(sample.values[0], ensure_ascii=False),
            is_example=not sample.is_literal,
            line=version.line(filtering, sample.field),
        )
