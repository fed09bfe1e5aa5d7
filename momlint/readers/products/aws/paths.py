"""Applies the filters along a path of links. Implements `momlint.model.network.content.ContentSelection`.

A requirement selects messages by a `key`. For an event, the key is ``SOURCE/DETAIL-TYPE``, and further levels are only
a label. For any other message, the whole key is only a label.

`field_place` finds the line of one field in a filter that has several lines. A filter is often JSON text that a
function has built, so its parsed form has no locations.
"""

from __future__ import annotations

import re
from collections.abc import Hashable, Iterator, Sequence
from itertools import pairwise

from momlint.base.columns import indent_of
from momlint.base.phrasing import phrase
from momlint.model.network.content import ANY_MESSAGE, Example, FilterStop, Miss, Path, Sample, passage_of
from momlint.model.network.locations import At
from momlint.model.network.model import Cause
from momlint.model.network.network import Link as Hop
from momlint.readers.products.aws.filters.model import FilterScope, MessagePattern
from momlint.readers.products.aws.filters.parsing import parse_pattern
from momlint.readers.products.aws.filters.solving import find_example
from momlint.readers.products.aws.messages import field_name, json_of, message_at, message_with, mistake_in, samples_of
from momlint.readers.products.aws.model import AwsLink, Kind
from momlint.readers.products.aws.wrappers import UnwrappedFilter, reading_of, unwrapped, wrapper_of, wrappers_before
from momlint.source.values import Scalar


def is_second_hop(before: AwsLink, link: AwsLink) -> bool:
    """Return whether two links in a row both lead from a bus to a bus."""
    return before.source.kind == before.target.kind == link.target.kind == "bus"


def is_one_place(before: AwsLink, link: AwsLink) -> bool:
    """Return whether two links are known to stay in one account and region."""
    entities = (before.sender, before.target, link.sender, link.target)
    places = {(entity.provider, entity.region) for entity in entities if entity and entity.address}
    return len(places) == 1 and not link.target.is_external


def example_for(links: Sequence[AwsLink], key: str = ANY_MESSAGE, unless: Sequence[Sequence[AwsLink]] = ()) -> Example:
    """Find a message as in `momlint.model.network.content.ContentSelection.example`."""
    if unless and _signature(links) in map(_signature, unless):
        return Example("", is_certain=True)
    example = _example(links[0].source.kind, _whole_reading(links), key, unless)
    if example.message and any(is_second_hop(*pair) for pair in pairwise(links)):
        return example._replace(is_certain=False)
    return example


def _example(source: Kind, reading: UnwrappedFilter, key: str, unless: Sequence[Sequence[AwsLink]]) -> Example:
    """Search for a message that passes `reading`, matches `key` and passes none of the paths in `unless`."""
    others = [_whole_reading(links) for links in unless]
    fails = [other.sure for other in others]
    if any(not pattern.filters for pattern in fails):
        return Example("", is_certain=True)
    topic = _topic_pattern(key) if source == "bus" else MessagePattern(())
    for pattern in dict.fromkeys((reading.sure, reading.possible)):
        answer = find_example([pattern, topic], fails, event=source == "bus", attributes=source == "topic")
        if answer.message is not None and all(other.is_exact for other in others):
            is_certain = pattern == reading.sure and reading.applies_to(answer.message)
            return Example(json_of(source, answer.message, MessagePattern.all_of((pattern, *fails))), is_certain)
    return Example("", is_certain=answer.impossible)


def _whole_reading(links: Sequence[AwsLink]) -> UnwrappedFilter:
    """Return the conditions that all the filters of a path put on the published message."""
    readings = [reading_of(links[:end]) for end in range(1, len(links) + 1)]
    return UnwrappedFilter(
        MessagePattern.all_of(reading.sure for reading in readings),
        MessagePattern.all_of(reading.possible for reading in readings),
        any(reading.needs_plain_attributes for reading in readings),
    )


def _signature(links: Sequence[AwsLink]) -> Hashable:
    """Return a value that is equal for paths with the same filters and wrappers."""
    return tuple((link.selector and link.selector[:2], wrapper_of(link)) for link in links)


def _topic_pattern(key: str) -> MessagePattern:
    """Return the event pattern for a key of the form ``SOURCE/DETAIL-TYPE``. Either level may be a wildcard."""
    source, detail_type, *_ = *key.split("/"), ""
    levels = {"source": source, "detail-type": detail_type}
    fields = {name: [level] for name, level in levels.items() if level not in ("", "+", "#")}
    return parse_pattern(fields, FilterScope.EVENT) if fields else MessagePattern(())


def _links(path: Path) -> list[AwsLink]:
    return [link for step in path if isinstance(link := passage_of(step).selector, AwsLink)]


def _link(hop: Hop) -> AwsLink:
    return _links((hop,))[0]


class _Selection:
    """Answers the analysers' queries about AWS filters. `ContentSelection` documents each method."""

    assumption = "outside-settings"

    def barrier(self, path: Path) -> Cause | None:
        if len(path) < 2:
            return None
        before, link = _links(path[-2:])
        if is_second_hop(before, link) and is_one_place(before, link):
            return Cause(path[-1].route.at, phrase("aws-second-hop"))
        if before.source.kind == "queue" and link.source.kind == "function":
            return Cause(path[-1].route.at, phrase("aws-polled-message"))
        return None

    def signature(self, link: Hop) -> Hashable:
        return _signature([_link(link)])

    def example(self, path: Path, key: str, unless: Sequence[Path]) -> Example:
        return example_for(_links(path), key, [*map(_links, unless)])

    def has_topics(self, link: Hop) -> bool:
        return _link(link).source.kind == "bus"

    def passes_all(self, paths: Sequence[Path], key: str) -> bool:
        if not paths:
            return False
        anything = UnwrappedFilter(MessagePattern(()), MessagePattern(()))
        return _example(_link(paths[0][0]).source.kind, anything, key, [*map(_links, paths)]) == ("", True)

    def mistake(self, link: Hop, message: object) -> str:
        return mistake_in(_link(link).source.kind, message)

    def stop(self, path: Path, message: object) -> FilterStop | None:
        """Return why the filter of a path's last link stops or may stop a message, or None if the message passes."""
        links = _links(path)
        if links[-1].selector is None:
            return None
        reading, published = reading_of(links), message_at(links[0].source.kind, message)
        verdict = reading.passes(published)
        if verdict:
            return None
        at = passage_of(path[-1]).filter or path[-1].route.at
        if verdict is None:
            return FilterStop(Cause(at, phrase("aws-match-unknown")), is_certain=False)
        fields = (condition.field for condition in reading.possible.conditions)
        if not published.attributes and any(field.startswith(f"{FilterScope.ATTRIBUTES.value}.") for field in fields):
            return FilterStop(Cause(at, phrase("aws-message-without-attributes")), is_certain=True)
        return FilterStop(Cause(at, phrase("aws-no-match")), is_certain=True)

    def miss(self, path: Path, message: object) -> Miss:
        links = _links(path)
        selector = links[-1].selector
        if selector is None:
            return Miss()
        wrappers, published = wrappers_before(links), message_at(links[0].source.kind, message)
        rejected = {
            condition
            for condition in selector.pattern.conditions
            if unwrapped(MessagePattern((((condition,),),)), wrappers).passes(published) is False
        }
        groups = (conditions for alternatives in selector.pattern.filters for conditions in alternatives)
        misses = []
        for group in groups:
            fields = tuple(field_name(condition.field) for condition in group if condition in rejected)
            misses.append(Miss(fields, len(group) - len(fields)))
        return min(misses, key=lambda miss: miss.distance, default=Miss())

    def field_place(self, link: Hop, field: str) -> At:
        if values_at := dict(passage_of(link).outside_values).get(field.rpartition(".")[2]):
            return values_at
        selector, at = _link(link).selector, passage_of(link).filter
        return field_place(selector.at, at, field) if selector and at else link.route.at

    def samples(self, link: Hop) -> Iterator[Sample]:
        return samples_of(_link(link))

    def message_with(self, link: Hop, value: str) -> str:
        return message_with(_link(link), value)


SELECTION = _Selection()


def field_place(filter_: Scalar, at: At, field: str) -> At:
    """Narrow `at`, the location of a filter, to the key of a field.

    Return `at` unchanged unless the key occurs exactly once, and on a later line.
    """
    name = re.escape(field.rpartition(".")[2])
    key = re.compile(rf"""(?<![^\s{{,])(["']?){name}\1(?=\s*[:=])""")
    locations = [
        at._replace(line=number, column=match.start(), end_line=number, end_column=match.end())
        for number, line in _lines_of(filter_.source.text.lines, at)
        if not line.lstrip().startswith(("#", "//"))
        for match in key.finditer(line)
    ]
    return locations[0] if len(locations) == 1 and locations[0].line != at.line else at


def _lines_of(lines: list[str], at: At) -> Iterator[tuple[int, str]]:
    """Yield the numbered lines of a location, and those that are indented below it, as in YAML."""
    for number in range(at.line, len(lines)):
        line = lines[number]
        if number > at.end_line and line.strip() and indent_of(line) <= indent_of(lines[at.line]):
            return
        yield number, line
