"""Reads the blocks, filters and topic templates that the bridges and rules of EMQX and NanoMQ share."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.network.locations import At, Token
from momlint.model.network.model import Filter
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.config_tree import ConfigEntry, ConfigScalar, Items, Map, Value
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.mqtt.bridges import FILTER_HELP, report_shared
from momlint.readers.products.mqtt.emqx_sql import TOPIC
from momlint.readers.products.mqtt.filters import SHARED, is_filter
from momlint.readers.products.mqtt.hocon_values import is_off, last_entries, map_of, text_of
from momlint.readers.products.mqtt.samples import record_topic, with_samples
from momlint.readers.products.settings import (
    NOT_MODELLED,
    refuse,
    widest_filter,
)
from momlint.readers.products.templates import has_block
from momlint.source.gaps import Effect
from momlint.source.template_variables import unknown_names

#: EMQX fills these from each message. An upper-case name is a placeholder that a start script fills.
_MESSAGE_FIELD: Final = re.compile(r"\$\{(?![A-Z][A-Z0-9_]*\})")
#: EMQX removes this prefix and a delay from a topic, and publishes the message later.
DELAYED: Final = "$delayed/"


class TopicReader:
    """Reads topic settings, and reports each one that it cannot evaluate once."""

    def __init__(self, broker: BrokerBuilder, root: Map, context: ReaderContext) -> None:
        self.broker = broker
        self.root = root
        self.context = context
        self.reported: set[tuple[At, str]] = set()

    def as_map(self, entry: ConfigEntry | None) -> Map | None:
        """Return an entry's map. Report any other value, such as a substitution."""
        if entry is not None and not isinstance(entry.value, Map):
            self.skip(entry.key_at, phrase("not-a-map", key=entry.key[:80]), "write the map in place")
        return map_of(entry)

    def block(self, block: Map | None, *path: str) -> Map | None:
        """Return the map at a path."""
        for key in path:
            block = self.as_map(block.get(key)) if block else None
        return block

    def is_enabled(self, block: Map, key: str = "enable") -> bool:
        """Return whether a block is certainly enabled. An unread part of it could disable it."""
        value = text_of(block.get(key))
        if value is not None and self.broker.is_unknown(
            value.text, value.at, phrase("setting", key=key), effect=Effect.FILTER
        ):
            return self.context.widen and not block.partial
        return not block.partial and not is_off(block.get(key))

    def skip(self, at: At, message: str, help_: str = NOT_MODELLED) -> None:
        """Report an unchecked setting once."""
        if (at, message) not in self.reported:
            self.reported.add((at, message))
            self.broker.incomplete(at, message, help_)

    def entries_of(self, entry: ConfigEntry | None) -> Iterator[Value]:
        """Yield the items of a list, of a map with numbered keys, or of a comma-separated string."""
        if entry is None:
            return
        if isinstance(entry.value, Items):
            yield from entry.value.values
        elif isinstance(entry.value, Map):
            if entry.value.get("topic", "remote_topic", "local_topic") is not None:
                yield entry.value
                return
            for item in last_entries(entry.value):
                if item.key.isdigit():
                    yield item.value
                else:
                    self.skip(item.key_at, phrase("entry-not-read", key=item.key[:80]), "write the topics as a list")
        elif unknown_names(entry.value.text):
            self.broker.is_unknown(entry.value.text, entry.value.at, "topic list")
        else:
            value = entry.value
            column = value.at.column
            for part in value.text.split(","):
                bare = part.strip()
                start = column + len(part) - len(part.lstrip())
                column += len(part) + 1
                if bare:
                    item_at = value.at
                    if len(value.text) == item_at.end_column - item_at.column and item_at.line == item_at.end_line:
                        item_at = At(item_at.line, start, item_at.line, start + len(bare), item_at.text)
                    yield ConfigScalar(bare, value.quoted, item_at, value.variable)

    def topic_entry(self, value: Value, source: str, target: str, mount: Token | None) -> Iterator[Filter]:
        """Read an item of `forwards` or `subscription`: a filter, or a map with a local and a remote topic."""
        prefix = "" if mount is None else mount.text
        if (
            isinstance(value, ConfigScalar)
            and not value.quoted
            and self.broker.is_unknown(value.text, value.at, "topic list")
        ):
            return
        if isinstance(value, ConfigScalar):
            yield from self.passing(value.text, value.at, "", prefix)
            return
        if not isinstance(value, Map) or value.partial:
            self.skip(value.at, phrase("topic-entry-not-read"), "write a filter, or a map with `topic`")
            return
        source_topic = text_of(value.get(source)) or text_of(value.get("topic")) or text_of(value.get(target))
        if source_topic is None:
            refuse(self.broker, value.at, phrase("entry-without-topic"), 'write `topic = "a/#"`')
            return
        target_topic = text_of(value.get(target))
        entry_prefix, suffix = text_of(value.get("prefix")), text_of(value.get("suffix"))
        prefix += "" if entry_prefix is None else entry_prefix.text
        renamed = "" if target_topic is None or target_topic.text == source_topic.text else target_topic.text
        if suffix is not None and suffix.text:
            if _has_wildcard(renamed or source_topic.text) or _MESSAGE_FIELD.search(renamed or source_topic.text):
                self.skip(suffix.at, phrase("topic-suffix"))
                return
            renamed = (renamed or source_topic.text) + suffix.text
        if self.broker.kind == "nanomq" and (strip := _dropped_levels(source_topic.text, renamed)):
            yield from self.passing(f"{strip}+/#" if renamed == "#" else source_topic.text, value.at, strip, prefix)
            if renamed == "#" and prefix and (parent := strip[:-1]):  # Only the prefix remains of the parent topic.
                yield from self.passing(parent, value.at, parent, prefix)
        else:
            yield from self.renamed(source_topic, renamed, value.at, prefix)

    def mapped(self, source: ConfigEntry | None, target: ConfigEntry | None) -> Iterator[Filter]:
        """Read a source filter and the template for the topic at the other end."""
        source_topic, template = text_of(source), text_of(target)
        if source_topic is None or not source_topic.text:
            return
        yield from self.renamed(source_topic, "" if template is None else template.text, source_topic.at, "")

    def renamed(self, given: Token, template: str, at: At, prefix: str) -> Iterator[Filter]:
        """Yield a filter whose topics are renamed by a template, and then get a prefix."""
        head, topic_field, tail = template.partition(TOPIC)
        # An empty template keeps the topic. A template such as `site/${topic}` only adds a fixed prefix.
        if not template or (topic_field and not tail and not _MESSAGE_FIELD.search(head)):
            yield from self.passing(given.text, at, "", prefix + head)
        elif self.is_fixed(given.text, template):
            if _has_wildcard(given.text) or SHARED.match(given.text) or unknown_names(given.text):
                yield from self.passing(given.text, at, "", "", prefix + template)
            else:
                yield from self.passing(given.text, at, given.text, prefix + template)
        elif unknown_names(given.text):
            self.broker.is_unknown(given.text, at, "topic filter")
        else:
            self.skip(at, phrase("topic-template", template=template[:80]))

    def is_fixed(self, source: str, template: str) -> bool:
        """Return whether the broker publishes every topic that `source` selects as `template`."""
        if self.broker.kind == "nanomq" and SHARED.match(source):
            return False  # NanoMQ compares a received topic with the whole subscription, including its group.
        return not (_MESSAGE_FIELD.search(template) or _has_wildcard(template) or template.startswith(DELAYED))

    def passing(self, written: str, at: At, strip: str, add: str, to: str = "") -> Iterator[Filter]:
        """Yield the filter for the topic filter `written`, if it is known and valid.

        The bridge replaces the prefix `strip` with `add`. If `to` is set, it publishes every message to that topic.
        """
        topic = written
        if shared := SHARED.match(written):
            topic = written[shared.end() :]
            report_shared(self.broker, at, shared[1] or "$queue")
        is_unknown = self.broker.is_unknown
        effect = Effect.ROUTE if add or to else Effect.FILTER
        is_target_unknown = is_unknown(add, at, "topic prefix") or is_unknown(to, at, "target topic")
        if is_target_unknown or is_unknown(topic, at, "topic filter", effect=effect):
            if add or to or not self.context.widen:
                yield from (entry._replace(is_shared=bool(shared)) for entry in self.sampled(topic, at, strip, add, to))
                return
            topic = widest_filter(topic, "/", "#")
        if not is_filter(topic):
            refuse(self.broker, at, phrase("invalid-filter", pattern=written[:80]), FILTER_HELP)
            return
        if topic == add and strip == topic:
            strip = add = ""
        yield Filter(topic, strip, add, at, to=to, is_shared=bool(shared))

    def sampled(self, topic: str, at: At, strip: str, add: str, to: str) -> Iterator[Filter]:
        """Yield a filter with samples for its placeholders, if that filter is valid."""
        filter_ = with_samples(self.broker, topic, at)
        if is_filter(filter_) and not has_block(topic + add + to):
            record_topic(self.broker, at, topic, [""])
            before_level = not strip and not topic.startswith("/")
            add = with_samples(self.broker, add, at, before_level=before_level)
            yield Filter(filter_, strip, add, at, to=with_samples(self.broker, to, at))


def _has_wildcard(text: str) -> bool:
    return "+" in text or "#" in text


def _dropped_levels(source: str, target: str) -> str:
    """Return the literal prefix that NanoMQ removes if a wildcard target is the end of the source filter."""
    if not _has_wildcard(target) or unknown_names(source) or SHARED.match(source):
        return ""
    head, matched, tail = source.partition(target)
    return head if matched and not tail and head.endswith("/") and "+" not in head else ""
