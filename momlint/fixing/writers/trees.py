"""Edit nested formats: RabbitMQ JSON, nats-server configuration, and the HOCON of EMQX and NanoMQ."""

from __future__ import annotations

import re
from abc import ABC, abstractmethod
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from itertools import pairwise
from typing import ClassVar

from momlint.fixing.writers.form import Site, Writer
from momlint.network.locations import At
from momlint.products.builder import BrokerBuilder
from momlint.products.mqtt.hocon_syntax import read_hocon
from momlint.products.nats.syntax import Items, Map, Value, read_conf
from momlint.source import read_source
from momlint.source.nodes import MappingNode, Node, ScalarNode, SequenceNode
from momlint.source.patching import Patches, Unpatchable


@dataclass(slots=True)
class Part:
    """A parsed value and its character range.

    `parts` holds the items of a list or the values of a map. For a map, `keys` holds the keys and `begins` their
    offsets.
    """

    kind: str
    start: int
    end: int
    text: str = ""
    parts: list[Part] = field(default_factory=list)
    keys: list[str] = field(default_factory=list)
    begins: list[int] = field(default_factory=list)

    def get(self, key: str) -> Part | None:
        """Return the value of a key, or None."""
        return next((part for name, part in zip(self.keys, self.parts, strict=True) if name == key), None)

    def whole(self, index: int) -> tuple[int, int]:
        """Return the character range of a list item, or of a key with its value."""
        return self.begins[index] if self.begins else self.parts[index].start, self.parts[index].end


class TreeWriter(Writer, ABC):
    """The base class of writers for nested formats. `comments` lists the format's comment markers."""

    comments: ClassVar[tuple[str, ...]] = ("#", "//")
    #: The separators between a key and its value, and between two entries on one line.
    between, comma = ": ", ", "

    def __init__(self, patches: Patches) -> None:
        super().__init__(patches)
        self.root = self.read()

    @abstractmethod
    def read(self) -> Part:
        """Parse the file and return its root value."""

    def rename(self, site: Site, new: str) -> None:
        """Replace the scalar at the given source location and keep its quotes."""
        start, end = self.patches.range(site.span)
        chain = list(self.chain(start, end))
        scalar = chain[-1][0].parts[chain[-1][1]] if chain else None
        if scalar is None or scalar.kind != "scalar" or (scalar.start, scalar.end) != (start, end):
            raise self.unsupported(site)
        quote = self.patches.text.text[start]
        if quote in "\"'":
            if quote in new or "\\" in new:
                raise self.unsupported(site)
            new = f"{quote}{new}{quote}"
        elif not re.fullmatch(r"[A-Za-z_][\w-]*", new):
            raise self.unsupported(site)
        self.patches.put(start, end, new)

    # Look-ups

    def chain(self, start: int, end: int) -> Iterator[tuple[Part, int]]:
        """Yield (container, child index) for each container of a character range, outermost first."""
        here: Part | None = self.root
        while here is not None:
            inner = None
            for index, part in enumerate(here.parts):
                if here.whole(index)[0] <= start and end <= part.end:
                    inner = part
                    yield here, index
                    break
            here = inner

    def around(self, site: Site) -> list[tuple[Part, int]]:
        """Return the lists and maps that enclose a source location, outermost first.

        Each is (container, child index).
        """
        return list(self.chain(*self.patches.range(site.span)))

    def map_at(self, site: Site) -> Part:
        """Return the innermost map at or around the given source location."""
        for part, index in reversed(self.around(site)):
            if part.parts[index].kind == "map":
                return part.parts[index]
            if part.kind == "map":
                return part
        raise self.unsupported(site)

    # Patches

    def cut(self, part: Part, index: int) -> None:
        """Remove a list item or map entry together with its separator."""
        text = self.patches.text.text
        start, end = part.whole(index)
        before = part.parts[index - 1].end if index else None
        behind = part.whole(index + 1)[0] if index + 1 < len(part.parts) else None
        rest = text[end : self.line(self.patches.text.place(end)[0] + 1)]
        gap = text[before:start] if before is not None else ""
        if self.has_comment(gap) or self.has_comment(rest) or self.has_comment(text[start:end]):
            self.cut_whole_lines(start, end)
        elif before is not None:
            self.patches.put(before, end, "")
        elif behind is not None:
            self.patches.put(start, behind, "")
        else:
            self.patches.put(start, end, "")

    def cut_whole_lines(self, start: int, end: int) -> None:
        """Remove the lines of a range and their comments. The lines must hold no other setting."""
        text = self.patches.text.text
        first, last = self.patches.text.place(start)[0], self.patches.text.place(end)[0]
        lead, tail = text[self.line(first) : start], text[end : self.line(last + 1)].strip().lstrip(",").strip()
        if lead.strip() or (tail and not tail.startswith(self.comments)):
            raise Unpatchable("a comment would be lost")
        self.patches.put(self.line(first), self.line(last + 1), "")

    def has_comment(self, text: str) -> bool:
        """Return whether the text has a comment marker outside strings and URLs."""
        bare = re.sub(r"\"(?:[^\"\\]|\\.)*\"|'[^']*'|\w+://\S*", "", text)
        return any(sign in bare for sign in self.comments)

    def add_entry(self, part: Part, key: str, value: str) -> None:
        """Append a key and value to a map."""
        entry = f"{self.key(key)}{self.between}{value}"
        text = self.patches.text.text
        if not part.parts:
            self.patches.put(part.start + 1, part.start + 1, entry)
            return
        last = len(part.parts) - 1
        begin, end = part.begins[last], part.parts[last].end
        row = self.patches.text.place(begin)[0]
        margin = text[self.line(row) : begin]
        if margin.strip() or text[end : part.end].lstrip(" \t,").startswith("}"):
            self.patches.put(end, end, f"{self.comma}{entry}")
        elif self.comments:
            self.patches.insert_line(self.patches.text.place(end)[0], f"{margin}{entry}")
        else:
            self.patches.put(end, end, f",{self.patches.line_break}{margin}{entry}")

    def key(self, key: str) -> str:
        """Return a key in this file's syntax."""
        return key

    def add_item(self, part: Part, value: str) -> None:
        """Append an item to a list."""
        at = part.parts[-1].end if part.parts else part.start + 1
        self.patches.put(at, at, f"{self.comma}{value}" if part.parts else value)


class RabbitMQWriter(TreeWriter):
    """Edits RabbitMQ definitions, which list upstreams and shovels under `parameters`."""

    comments = ()

    def read(self) -> Part:
        """Parse the JSON. Replace Unicode escapes with filler of the same width to keep the offsets."""
        text = re.sub(r"\\u[0-9a-fA-F]{4}", "______", self.patches.text.text)
        source = read_source(text.encode("utf-8", "surrogatepass"), "definitions")
        node = source.documents[0].root if source.documents else None
        if source.problems or not isinstance(node, MappingNode):
            raise Unpatchable("the file is not valid JSON")
        return self.part(node)

    def part(self, node: Node) -> Part:
        """Convert a node and its children to a `Part`."""
        start, end = self.patches.place_of(node)
        if isinstance(node, MappingNode):
            pairs = list(node.pairs())
            return Part(
                "map",
                start,
                end,
                "",
                [self.part(value) for _, value in pairs],
                [key.text for key, _ in pairs],
                [self.patches.place_of(key)[0] for key, _ in pairs],
            )
        if isinstance(node, SequenceNode):
            return Part("list", start, end, "", [self.part(item) for item in node.items])
        return Part("scalar", start, end, node.text if isinstance(node, ScalarNode) else "")

    def remove_forwarding(self, site: Site) -> None:
        """Remove the upstream or shovel, which has only one direction."""
        self.disconnect(site)

    def disconnect(self, site: Site) -> None:
        """Remove the upstream or shovel at the given source location."""
        parameters = self.root.get("parameters")
        for part, index in self.around(site):
            if part is parameters:
                self.cut(part, index)
                return
        raise self.unsupported(site)

    def limit(self, site: Site, hops: int) -> None:
        """Set ``max-hops`` on an upstream or on a member of an upstream set."""
        for part, index in reversed(self.around(site)):
            here = [part, part.parts[index]] if part.parts[index].kind == "map" else [part]
            for one in here:
                inner = one.get("value") if one.kind == "map" and one.get("component") is not None else one
                if inner is None or inner.kind != "map":
                    continue
                held = inner.get("max-hops")
                if held is not None:
                    self.patches.put(held.start, held.end, str(hops))
                    return
                if inner.get("uri") is not None or inner.get("upstream") is not None:
                    self.add_entry(inner, "max-hops", str(hops))
                    return
        raise self.unsupported(site)

    def fan_out(self, site: Site, exchange: str) -> None:
        """Change an exchange to fanout if it has at most one destination, so that no queue gets unwanted copies."""
        chain = self.around(site)
        owner = next((one for one, _ in reversed(chain) if one.kind == "map" and one.get("vhost") is not None), None)
        if owner is None:
            raise self.unsupported(site)
        vhost = _text(owner, "vhost")
        bound = {
            (_text(one, "destination_type"), _text(one, "destination"))
            for one in self.things("bindings")
            if (_text(one, "vhost"), _text(one, "source")) == (vhost, exchange)
        }
        found = [
            one for one in self.things("exchanges") if (_text(one, "vhost"), _text(one, "name")) == (vhost, exchange)
        ]
        kind = found[0].get("type") if len(found) == 1 else None
        if kind is None or len(bound) > 1:
            raise Unpatchable("a fanout exchange would copy every message to several queues")
        self.patches.put(kind.start, kind.end, '"fanout"')

    def things(self, section: str) -> Sequence[Part]:
        """Return the objects in a top-level section."""
        part = self.root.get(section)
        return [] if part is None else [one for one in part.parts if one.kind == "map"]

    def key(self, key: str) -> str:
        """Return a key in double quotes."""
        return f'"{key}"'


def _text(part: Part, key: str) -> str:
    found = part.get(key)
    return found.text if found is not None else ""


class _ConfWriter(TreeWriter):
    """The base class of the nats-server and HOCON writers, whose parsers return the same node types."""

    def part(self, value: Value) -> Part:
        """Convert a value and its children to a `Part`, skipping values from included files."""
        start, end = self.place(value.at)
        if isinstance(value, Map):
            entries = [(self.place(entry.key_at)[0], entry) for entry in value.entries if entry.value.at.text == 0]
            found = Part("map", start, end)
            for begin, entry in sorted(entries, key=lambda one: one[0]):
                found.parts.append(self.part(entry.value))
                found.keys.append(entry.key)
                found.begins.append(begin)
            # A map implied by a dotted key ends where its last value ends.
            found.end = max([end, *(one.end for one in found.parts)])
            return found
        if isinstance(value, Items):
            return Part("list", start, end, "", [self.part(one) for one in value.values if one.at.text == 0])
        return Part("scalar", start, end, value.text)

    def place(self, at: At) -> tuple[int, int]:
        """Return the start and end offsets of a location."""
        return self.patches.index(at.line, at.column), self.patches.index(at.end_line, at.end_column)

    def native(self, kind: str) -> BrokerBuilder:
        """Wrap the text for a parser, without its includes."""
        return BrokerBuilder("nats" if kind == "nats" else "emqx", [("", self.patches.text)])

    def item_around(self, site: Site) -> tuple[Part, int] | None:
        """Find the innermost list item that is a map and contains a source location.

        Return the list and the item's index, or None.
        """
        found = None
        for part, index in self.around(site):
            if part.kind == "list" and part.parts[index].kind == "map":
                found = part, index
        return found


class NatsWriter(_ConfWriter):
    """Edits ``nats-server.conf``."""

    def read(self) -> Part:
        """Parse the nats-server configuration."""
        return self.part(read_conf(self.native("nats"), None)[0])

    def remove_forwarding(self, site: Site) -> None:
        """Remove the denied subject, leaf node remote or import at the given source location."""
        chain = self.around(site)
        span = self.patches.range(site.span)
        for (holder, key), (part, index) in pairwise(chain):
            denies = holder.kind == "map" and holder.keys[key].lower().startswith("deny_")
            if denies and part.kind == "list" and (part.parts[index].start, part.parts[index].end) == span:
                self.cut(part, index)
                return
        self.disconnect(site)

    def disconnect(self, site: Site) -> None:
        """Remove the leaf node remote or import at the given source location."""
        found = self.item_around(site)
        if found is None:
            raise self.unsupported(site)
        self.cut(*found)

    def remove_rejected(self, site: Site) -> None:
        """Remove a leaf node remote without TLS or standby URLs. Start order decides which remote is rejected."""
        remote = self.map_at(site)
        text = self.patches.text.text[remote.start : remote.end]
        if re.search(r"(?i)\b(?:tls|wss)\b", text) or text.count("://") > 1:
            raise Unpatchable("this remote has TLS or a standby URL; choose which remote of the cycle to remove")
        self.disconnect(site)

    def prefix_import(self, site: Site) -> None:
        """Prefix an import with its account name, using `prefix` for a stream and `to` for a service."""
        block = self.map_at(site)
        stream, service = block.get("stream"), block.get("service")
        given = stream or service
        account = given.get("account") if given is not None else None
        subject = given.get("subject") if given is not None else None
        if account is None or subject is None or block.get("to") is not None or block.get("prefix") is not None:
            raise self.unsupported(site)
        if not re.fullmatch(r"[A-Za-z_][\w-]*", account.text):
            raise self.unsupported(site)
        if stream is not None:
            self.add_entry(block, "prefix", f'"{account.text}"')
        else:
            self.add_entry(block, "to", f'"{account.text}.{subject.text}"')


class HoconWriter(_ConfWriter):
    """Edits the HOCON files of EMQX and NanoMQ."""

    between = " = "

    def read(self) -> Part:
        """Parse the HOCON configuration."""
        if not re.search(r"[{\[]", self.patches.text.text):
            raise Unpatchable("momlint cannot edit the flat `key = value` format")
        return self.part(read_hocon(self.native("emqx"), None))

    def remove_forwarding(self, site: Site) -> None:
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

    def disconnect(self, site: Site) -> None:
        """Remove the bridge at the given source location."""
        names: list[str] = []
        for part, index in self.around(site):
            if part.kind == "map":
                names.append(part.keys[index].lower())
                if names[0] in ("bridges", "bridge") and names[1:2] == ["mqtt"] and len(names) == 3:
                    self.cut(part, index)
                    return
        raise self.unsupported(site)

    def add_filter(self, site: Site, filter_: str) -> None:
        """Append a filter to the topic list at the given source location."""
        chain = self.around(site)
        for (holder, key), (part, _) in pairwise(chain):
            name = holder.keys[key].lower() if holder.kind == "map" else ""
            if name in ("forwards", "subscription") and part.kind == "list" and '"' not in filter_:
                scalars = all(one.kind == "scalar" for one in part.parts)
                self.add_item(part, f'"{filter_}"' if scalars else f'{{ topic = "{filter_}" }}')
                return
        raise self.unsupported(site)


__all__ = ["HoconWriter", "NatsWriter", "RabbitMQWriter"]
