"""The reference for topics: what a filter matches, what a link does to a topic, and which topics to try.

A topic is text, and is always spelt in ``routing.syntax``.
"""

from fnmatch import fnmatchcase
from functools import lru_cache
from typing import NamedTuple

SEPARATORS = {"mqtt": "/", "amqp": ".", "nats": ".", "jms": ".", "kafka": "."}
ONE_LEVEL = {"mqtt": "+", "amqp": "*", "nats": "*", "jms": "*", "kafka": "?"}
MANY_LEVELS = {"mqtt": "#", "amqp": "#", "nats": ">", "jms": ">", "kafka": "*"}
#: A level that no filter names.
OTHER = "other"
#: The examples allow for this many renamings of one message.
RENAMINGS = 2


@lru_cache(maxsize=200_000)
def matches(syntax, pattern, topic):
    """Return whether a filter matches a topic. Both are spelt in `syntax`."""
    if syntax == "kafka":
        return fnmatchcase(topic, pattern)
    wanted, levels = pattern.split(SEPARATORS[syntax]), topic.split(SEPARATORS[syntax])
    if syntax == "mqtt" and topic.startswith("$") and wanted[0] in ("+", "#"):
        return False
    return _levels_match(syntax, wanted, levels)


def _levels_match(syntax, wanted, levels):
    if not wanted:
        return not levels
    if wanted[0] == MANY_LEVELS[syntax] and (syntax == "amqp" or len(wanted) == 1):
        if syntax == "nats":
            return bool(levels)
        return any(_levels_match(syntax, wanted[1:], levels[taken:]) for taken in range(len(levels) + 1))
    if not levels or wanted[0] not in (ONE_LEVEL[syntax], levels[0]):
        return False
    return _levels_match(syntax, wanted[1:], levels[1:])


def separator_of(syntax, routing_syntax):
    """Return the separator of levels. A Kafka name has no levels, and is spelt as in ``routing.syntax``."""
    return SEPARATORS[routing_syntax if syntax == "kafka" else syntax]


class Filter(NamedTuple):
    """A filter that is written in `syntax`, in a topology with `routing_syntax`."""

    text: str
    syntax: str
    routing_syntax: str

    @lru_cache(maxsize=200_000)  # noqa: B019 - filters are small, and many files have the same ones
    def matches(self, topic):
        separator = separator_of(self.syntax, self.routing_syntax)
        return matches(self.syntax, self.text, topic.replace(SEPARATORS[self.routing_syntax], separator))

    def shapes(self):
        """Return the sequences of levels at which the result of `matches` changes. None stands for any level."""
        many = MANY_LEVELS[self.syntax]
        shapes = [()]
        for level in self.text.split(separator_of(self.syntax, self.routing_syntax)):
            if level == many:
                # A leading `#` must also reach beyond the levels that other filters name.
                endings = [(), (None,)] if self.text.endswith(many) else [(), (None,), (None, None)]
            elif self.syntax == "kafka" and level == "?":
                endings = [("z",), (None,)]
            elif self.syntax == "kafka":
                level = level.replace("?", "z")  # noqa: PLW2901
                endings = [(level.replace(many, ""),), (level.replace(many, "z"),)]
            else:
                endings = [(None if level == ONE_LEVEL[self.syntax] else level,)]
            shapes = [shape + ending for shape in shapes for ending in endings]
        return shapes


class Renaming(NamedTuple):
    """What a filter of a link does to the topics that it forwards."""

    strip: str = ""
    add: str = ""
    to: str = ""

    def apply(self, topic):
        if self.to:
            return self.to
        return self.add + topic.removeprefix(self.strip)


class LinkFilter(NamedTuple):
    """An item of a link's ``topics``. `renaming` is None if the item denies."""

    filter: Filter
    renaming: Renaming | None


def link_filters(link, routing_syntax):
    """Return the filters of a link, or None if it forwards everything."""
    if "topics" not in link:
        return None
    syntax = link.get("syntax", routing_syntax)

    def respelt(text, written_in):
        return text.replace(separator_of(written_in, routing_syntax), SEPARATORS[routing_syntax])

    filters = []
    for written in link["topics"]:
        item = {"filter": written} if isinstance(written, str) else written
        renaming = Renaming(
            strip=respelt(item.get("strip", ""), syntax),
            add=respelt(item.get("add", ""), syntax),
            to=respelt(item.get("to", ""), item.get("to_syntax", syntax)),
        )
        filters.append(
            LinkFilter(Filter(item["filter"], syntax, routing_syntax), None if item.get("deny") else renaming)
        )
    return tuple(filters)


@lru_cache(maxsize=200_000)
def renaming_of(filters, topic):
    """Return what the first matching filter does to a topic, or None if the link does not forward it."""
    if filters is None:
        return Renaming()
    renaming = next((item.renaming for item in filters if item.filter.matches(topic)), None)
    # `strip` applies if the topic has the prefix, and does not become empty.
    if renaming and not (topic.startswith(renaming.strip) and renaming.apply(topic)):
        return renaming._replace(strip="")
    return renaming


def example_topics(filters, renamings, syntax):
    """Return topics that stand for all topics: one for each way in which the filters can treat a message.

    A filter also sees renamed topics, so each shape is traced back through the renamings. The search then extends a
    topic by one level for as long as some shape could tell the longer topics apart.
    """
    separator = SEPARATORS[syntax]

    def levels(text):
        return tuple(text.removesuffix(separator).split(separator)) if text else ()

    shapes = {()} | {shape for pattern in filters for shape in pattern.shapes()}
    shapes |= {levels(renaming.to or renaming.strip) for renaming in renamings}
    prefixes = {(levels(renaming.strip), levels(renaming.add)) for renaming in renamings}
    for _ in range(RENAMINGS):
        for strip, add in sorted(prefixes):
            rests = {shape[len(add) :] for shape in shapes if _agrees(shape, add)}
            shapes |= rests | {strip + rest for rest in rests}
    return [separator.join(topic) for topic in _extensions(shapes, ())]


def topics_with_empty_levels(filters, renamings, syntax):
    """Return each prefix that `strip` leaves alone, and each name in which Kafka's ``?`` matches a separator."""
    topics = {renaming.strip for renaming in renamings if renaming.strip.endswith(SEPARATORS[syntax])}
    for pattern in filters:
        if pattern.syntax == "kafka" and "?" in pattern.text:
            topics.add(pattern.text.replace("?", SEPARATORS[syntax]).replace("*", OTHER))
    return sorted(topics)


def _agrees(shape, topic):
    return all(wanted in (None, level) for wanted, level in zip(shape, topic, strict=False))


def _extensions(shapes, topic):
    open_shapes = [shape for shape in shapes if len(shape) >= len(topic) and _agrees(shape, topic)]
    if not open_shapes:
        return
    named = {shape[len(topic)] for shape in open_shapes if len(shape) > len(topic)} - {None}
    for level in [*sorted(named), OTHER]:
        yield (*topic, level)
        yield from _extensions(open_shapes, (*topic, level))
