"""Edits MQTT bridges: in the line-based files of Mosquitto and VerneMQ, and in the HOCON files of EMQX and NanoMQ."""

from __future__ import annotations

import re
from collections.abc import Callable
from itertools import pairwise
from typing import NamedTuple

from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.mqtt.hocon_syntax import read_hocon
from momlint.readers.products.mqtt.mosquitto_syntax import is_bridge_setting
from momlint.readers.products.tree_writer import ConfWriter, TreeNode
from momlint.source.patching import Patches, Unpatchable
from momlint.source.writer import EditSite, Writer

#: The settings that identify a bridge.
_OF_ONE = frozenset(
    ("connection", "address", "addresses", "topic", "remote_clientid", "clientid", "local_clientid", "client_id", "")
)

#: Matches the end of a VerneMQ topic key, such as ``.topic.2 =``. The group holds the number.
_NUMBERED = re.compile(r"\.topic\.([0-9]+)[ \t]*=[ \t]*$")
#: Matches ``vmq_bridge.tcp.hub.topic.1 =``. The groups hold the bridge (``tcp.hub``) and the key (``topic.1``). The
#: line with the bridge's address has no key.
_VERNE = re.compile(r"[ \t]*vmq_bridge\.((?:tcp|ssl)\.[^.\s=]+)(?:\.([^\s=]+))?[ \t]*=[ \t]*")
_WORDS = re.compile(r"\S+")


class _Word(NamedTuple):
    text: str
    start: int
    end: int


class _Setting(NamedTuple):
    """One bridge setting: its line index, bridge, key, and the words of its value with their columns."""

    row: int
    bridge: str
    key: str
    words: tuple[_Word, ...]

    def value(self) -> str:
        """Return the value as text."""
        return " ".join(word.text for word in self.words)


class BridgeWriter(Writer):
    """Edits line-based bridge settings. `read` parses the settings from the lines of a file."""

    def __init__(self, patches: Patches, read: Callable[[list[str]], list[_Setting]]) -> None:
        super().__init__(patches)
        self.settings = read(list(patches.text.lines))

    def remove_forwarding(self, site: EditSite) -> None:
        """Remove one direction of a topic line, the line, or the bridge if it has no other topic."""
        topic = self.topic(site)
        direction = self.direction(topic)
        if direction == "both" and site.outward is not None:
            word = topic.words[1]
            self.put(topic.row, word, "in" if site.outward else "out")
        elif sum(setting.key == "topic" for setting in self.of(topic.bridge)) == 1:
            self.disconnect(site)
        else:
            self.cut_lines([topic.row])

    def disconnect(self, site: EditSite) -> None:
        """Remove a bridge and the comments between its lines."""
        rows = [setting.row for setting in self.of(self.at(site).bridge)]
        first, last = min(rows), max(rows)
        lines = self.patches.text.lines
        between = [row for row in range(first, last) if row not in rows]
        if all(not lines[row].strip() or lines[row].lstrip().startswith("#") for row in between):
            rows += between
        self.cut_lines(rows)

    def join(self, first: EditSite, second: EditSite) -> None:
        """Merge two bridges that differ only in name, client id and address."""
        remaining, other = self.at(first).bridge, self.at(second).bridge
        if remaining == other or self.forwarding_settings(remaining) != self.forwarding_settings(other):
            raise Unpatchable("the two connections have different settings")
        kept_addresses, other_addresses = self.addresses(remaining), self.addresses(other)
        known = {word.text for word in kept_addresses.words}
        new_addresses = [word.text for word in other_addresses.words if word.text not in known]
        if not new_addresses:
            raise Unpatchable("the two connections have the same address")
        self.insert(kept_addresses.row, kept_addresses.words[-1].end, "".join(f" {text}" for text in new_addresses))
        self.disconnect(second)

    def both_ways(self, site: EditSite) -> None:
        """Set the direction of a topic line to `both`."""
        topic = self.topic(site)
        if self.direction(topic) == "both":
            raise self.unsupported(site)
        if len(topic.words) == 1:
            self.insert(topic.row, topic.words[0].end, " both")
        else:
            self.put(topic.row, topic.words[1], "both")

    def add_filter(self, site: EditSite, filter_: str) -> None:
        """Add a topic line after the existing one."""
        topic = self.topic(site)
        renames = any(word.text != '""' for word in topic.words[3:])
        if renames or any(sign.isspace() for sign in filter_):
            raise Unpatchable("this topic line rewrites topics")
        self.another_line(topic, filter_, self.way(topic, site))

    def way(self, topic: _Setting, site: EditSite) -> str:
        """Return the direction for a new topic line at the given source location."""
        direction = self.direction(topic)
        if site.outward is None or direction != "both":
            return direction
        return "out" if site.outward else "in"

    def another_line(self, topic: _Setting, filter_: str, direction: str) -> None:
        """Insert a copy of a topic line with another filter and direction."""
        text = self.patches.text.line(topic.row)
        start = topic.words[0].start
        rest = text[topic.words[2].start : topic.words[-1].end] if len(topic.words) > 2 else ""
        new = f"{text[:start]}{self.written(filter_)} {direction}" + (f" {rest}" if rest else "")
        self.patches.insert_line(topic.row, new)

    def written(self, filter_: str) -> str:
        """Return a filter in this file's syntax."""
        return filter_

    def end_prefix(self, site: EditSite, separator: str) -> None:
        """Append the separator to the local and remote prefixes."""
        topic = self.topic(site)
        for word in topic.words[3:5]:
            if word.text != '""' and not word.text.endswith(separator):
                self.insert(topic.row, word.end, separator)

    def move_before(self, site: EditSite, other: EditSite) -> None:
        """Move a topic line above another line of the same bridge."""
        topic, first = self.topic(site), self.topic(other)
        if topic.bridge != first.bridge or topic.row <= first.row:
            raise self.unsupported(site)
        text = self.patches.text.line(topic.row)
        self.cut_lines([topic.row])
        self.patches.insert_line(first.row - 1, text)

    def join_port(self, site: EditSite) -> None:
        """Replace the space between a host and its port with a colon."""
        start, end = self.patches.range(site.span)
        text = self.patches.text.text
        before = len(text[:start].rstrip(" \t"))
        if not text[start:end].isdigit() or before == start or text[before - 1] in "\r\n":
            raise self.unsupported(site)
        self.patches.put(before, start, ":")

    def rename(self, site: EditSite, new: str) -> None:
        """Replace a word, or the name on a `connection` line."""
        start, end = self.patches.range(site.span)
        text = self.patches.text.text[start:end]
        if text.startswith("connection ") and self.at(site).key == "connection":
            start += len(text) - len(text.removeprefix("connection ").lstrip())
        elif any(sign.isspace() for sign in text):
            raise self.unsupported(site)
        self.patches.put(start, end, new)

    # Look-ups

    def at(self, site: EditSite) -> _Setting:
        """Return the setting at the given source location."""
        for setting in self.settings:
            if setting.row == site.row:
                return setting
        raise self.unsupported(site)

    def topic(self, site: EditSite) -> _Setting:
        """Return the topic line at the given source location."""
        setting = self.at(site)
        if setting.key != "topic" or not setting.words:
            raise self.unsupported(site)
        return setting

    def direction(self, topic: _Setting) -> str:
        """Return the direction of a topic line: `out`, `in` or `both`."""
        return topic.words[1].text.lower() if len(topic.words) > 1 else "out"

    def of(self, bridge: str) -> list[_Setting]:
        """Return all settings of a bridge."""
        return [setting for setting in self.settings if setting.bridge == bridge]

    def forwarding_settings(self, bridge: str) -> list[tuple[str, str]]:
        """Return the sorted settings of a bridge, without its name, client ids and addresses."""
        return sorted(
            (setting.key, setting.value())
            for setting in self.of(bridge)
            if setting.key not in _OF_ONE or setting.key == "topic"
        )

    def addresses(self, bridge: str) -> _Setting:
        """Return the address setting of a bridge."""
        for setting in self.of(bridge):
            if setting.key in ("address", "addresses") and setting.words:
                return setting
        raise Unpatchable("the connection has no address")

    # Patches

    def put(self, row: int, word: _Word, text: str) -> None:
        """Replace a word with `text`."""
        self.patches.put(self.patches.index(row, word.start), self.patches.index(row, word.end), text)

    def insert(self, row: int, column: int, text: str) -> None:
        """Insert `text` at a line and column."""
        at = self.patches.index(row, column)
        self.patches.put(at, at, text)


class MosquittoWriter(BridgeWriter):
    """Edits ``mosquitto.conf``."""

    def __init__(self, patches: Patches) -> None:
        super().__init__(patches, _of_mosquitto)


class VerneMQWriter(BridgeWriter):
    """Edits ``vernemq.conf``, where each key names its bridge and ``*`` means ``#``."""

    def __init__(self, patches: Patches) -> None:
        super().__init__(patches, _of_vernemq)

    def move_before(self, site: EditSite, other: EditSite) -> None:
        """Reject the move, because VerneMQ numbers its topic lines."""
        del other
        raise self.unsupported(site)

    def join(self, first: EditSite, second: EditSite) -> None:
        """Reject the merge, because a VerneMQ bridge has only one address."""
        del second
        raise self.unsupported(first)

    def add_filter(self, site: EditSite, filter_: str) -> None:
        """Add a topic line with the next free number."""
        topic = self.topic(site)
        text = self.patches.text.line(topic.row)
        taken = [
            int(match[1]) for setting in self.of(topic.bridge) if (match := _NUMBERED.search(self.line_of(setting)))
        ]
        numbered = _NUMBERED.search(text[: topic.words[0].start])
        if numbered is None or any(word.text not in ("$empty", "retain") for word in topic.words[3:]):
            raise Unpatchable("this topic line rewrites topics")
        new = text[: numbered.start(1)] + str(max(taken) + 1) + text[numbered.end(1) : topic.words[0].start]
        rest = text[topic.words[2].start : topic.words[-1].end] if len(topic.words) > 2 else ""
        new += f"{self.written(filter_)} {self.way(topic, site)}" + (f" {rest}" if rest else "")
        self.patches.insert_line(topic.row, new)

    def line_of(self, setting: _Setting) -> str:
        """Return the text before the value of a topic line."""
        if setting.key != "topic" or not setting.words:
            return ""
        return self.patches.text.line(setting.row)[: setting.words[0].start]

    def written(self, filter_: str) -> str:
        """Return a filter with ``*`` in place of ``#``."""
        return "/".join("*" if level == "#" else level for level in filter_.split("/"))


def _of_mosquitto(lines: list[str]) -> list[_Setting]:
    """Return the bridge settings in the lines of a ``mosquitto.conf``, without their comments.

    Each bridge is identified by its number and its name, because two ``connection`` lines may have the same name.
    """
    settings: list[_Setting] = []
    bridge, number = "", 0
    for row, line in enumerate(lines):
        words = [_Word(match[0], match.start(), match.end()) for match in _WORDS.finditer(line)]
        if not words or words[0].text.startswith("#"):
            continue
        key, rest = words[0].text, words[1:]
        # A `#` starts a comment after a topic's direction, or after the value of any other setting.
        value_words = rest[: 2 if key == "topic" else 1]
        for word in rest[len(value_words) :]:
            if word.text.startswith("#"):
                break
            value_words.append(word)
        if key == "connection":
            number += 1
            bridge = f"{number} {' '.join(word.text for word in value_words)}"
        elif not bridge or not is_bridge_setting(key):
            continue
        settings.append(_Setting(row, bridge, key, tuple(value_words)))
    return settings


def _of_vernemq(lines: list[str]) -> list[_Setting]:
    settings = []
    for row, line in enumerate(lines):
        match = _VERNE.match(line)
        if match is None:
            continue
        words = tuple(_Word(word[0], word.start(), word.end()) for word in _WORDS.finditer(line, match.end()))
        key = match[2] or ""
        settings.append(_Setting(row, match[1], "topic" if key.startswith("topic.") else key, words))
    return settings


class HoconWriter(ConfWriter):
    """Edits the HOCON files of EMQX and NanoMQ."""

    between = " = "

    def read(self) -> TreeNode:
        """Parse the HOCON configuration."""
        if not re.search(r"[{\[]", self.patches.text.text):
            raise Unpatchable("momlint cannot edit the flat `key = value` format")
        return self.part(read_hocon(BrokerBuilder("emqx", [("", self.patches.text)]), None))

    def remove_forwarding(self, site: EditSite) -> None:
        """Remove an entry of a topic list, or the ingress or egress of a bridge."""
        chain = self.around(site)
        for (holder, key), (part, index) in pairwise(chain):
            name = holder.keys[key].lower() if holder.kind == "map" else ""
            if name in ("forwards", "subscription") and part.kind == "list":
                self.cut(part, index)
                return
            if name in ("egress", "ingress"):
                self.cut(holder, key)
                return
        raise self.unsupported(site)

    def disconnect(self, site: EditSite) -> None:
        """Remove the bridge at the given source location."""
        names: list[str] = []
        for part, index in self.around(site):
            if part.kind == "map":
                names.append(part.keys[index].lower())
                if names[0] in ("bridges", "bridge") and names[1:2] == ["mqtt"] and len(names) == 3:
                    self.cut(part, index)
                    return
        raise self.unsupported(site)

    def add_filter(self, site: EditSite, filter_: str) -> None:
        """Append a filter to the topic list at the given source location."""
        chain = self.around(site)
        for (holder, key), (part, _) in pairwise(chain):
            name = holder.keys[key].lower() if holder.kind == "map" else ""
            if name in ("forwards", "subscription") and part.kind == "list" and '"' not in filter_:
                self.add_item(part, _entry_like(part, filter_, outward=name == "forwards"))
                return
        raise self.unsupported(site)


def _entry_like(entries: TreeNode, filter_: str, *, outward: bool) -> str:
    """Return an entry in the format that the list already uses.

    The format tells the broker's version: NanoMQ 0.20 and later ignore an entry without both topics.
    """
    if all(item.kind == "scalar" for item in entries.parts):
        return f'"{filter_}"'
    if not any("local_topic" in item.keys for item in entries.parts):
        return f'{{ topic = "{filter_}" }}'
    source, target = ("local_topic", "remote_topic") if outward else ("remote_topic", "local_topic")
    return f'{{ {source} = "{filter_}", {target} = "" }}'
