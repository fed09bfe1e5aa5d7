"""Parses the HOCON of EMQX and NanoMQ, and the flat ``key = value`` format of their older versions.

Keys are dotted paths. Maps with the same key are merged; for other values, the last one wins. ``#`` and ``//`` start
comments. An unquoted ``${NAME}`` refers to another setting, or else to a variable.

`entry_at` and the functions after it look up values in the result.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.network.locations import TOP, At, Token
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.config_tree import (
    HARMLESS,
    MAX_DEPTH,
    BadSyntax,
    ConfigEntry,
    ConfigScalar,
    Items,
    Map,
    Parser,
    Value,
)
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.templates import MAX_GROWTH, FilledTemplate, has_hidden, report_gap, reveal
from momlint.source.placeholders import expand

#: What may separate two fields or items: white space, commas, a byte order mark, ``# comments`` and ``// comments``.
_BLANK: Final = re.compile(r"(?:[\s,\ufeff]|#[^\n]*|//[^\n]*)+")
_SPACE: Final = re.compile(r"(?:\s|#[^\n]*|//[^\n]*)+")
#: One part of a dotted key. Group 1 holds a quoted part, as in ``"a.b"``. Group 2 holds a bare part, such as
#: ``hub_${N}``.
_PART: Final = re.compile(r'"((?:[^"\\\n]|\\.)*)"|((?:\$\{[^}\n]*\}|[^\s.=:{}\[\],#"+])+)')
_SEPARATOR: Final = re.compile(r"[ \t]*(\+=|[:=])?")
_TRIPLE: Final = re.compile(r'"""(.*?)"""(?!")', re.DOTALL)
_QUOTED: Final = re.compile(r'"((?:[^"\\\n]|\\.)*)"')
_VARIABLE: Final = re.compile(r"\$\{\??([^}\n]*)\}")
#: Unquoted text, such as ``tcp://hub:1883``. It ends before a comma, a closing bracket or brace, a comment, a quote,
#: ``${`` or the end of the line. ``//`` starts a comment only after a space or a tab.
_BARE: Final = re.compile(r'(?:(?![ \t]*(?:[\r\n,}\]#]|$)|[ \t]+//|"|\$\{).)+', re.MULTILINE)
#: Matches ``include "a.conf"`` and ``include required(file("a.conf"))``. The groups hold the optional kind of source
#: (``file``) and the path.
_INCLUDE: Final = re.compile(
    r"include[ \t]+(?:required\(\s*)?(?:(file|url|classpath)\(\s*)?\"([^\"\n]*)\"(?:\s*\)){0,2}"
)
_ESCAPE: Final = re.compile(r"\\(?:u([0-9A-Fa-f]{4})|(.))", re.DOTALL)
_ESCAPES: Final = {"t": "\t", "n": "\n", "r": "\r", "b": "\b", "f": "\f"}
#: A line of the flat format, such as ``node.name = emqx@hub``. The groups hold the key, the optional ``=`` and the
#: rest.
_SETTING: Final = re.compile(r"^[ \t]*([^\s=#][^\s=]*)[ \t]*(=?)[ \t]*([^\r\n]*)", re.MULTILINE)
#: A setting that identifies the flat format, such as ``bridge.mqtt.aws.address =`` or ``listener.tcp.external =``.
_FLAT: Final = re.compile(
    r"^bridge\.mqtt\.address[ \t]*=|"
    r"^[ \t]*(?:bridge\.mqtt\.[^.\s=]+\.(?:address|bridge_mode)|listener\.tcp\.\w+|zone\.external\.\w+)[ \t]*=",
    re.MULTILINE,
)
#: The largest number of parts in a key.
_LONGEST_PATH: Final = 40


def read_hocon(
    broker: BrokerBuilder, context: ReaderContext | None, layers: Sequence[int] = (0,), *, flat_layer: int | None = None
) -> Map:
    """Parse and merge a broker's HOCON files. Later files override earlier ones. `flat_layer` is known to be flat."""
    root = Map(TOP)
    # ``${topic}`` is filled by the broker for each message.
    variables = {name: value for name, value in context.variables.items() if name != "topic"} if context else {}
    for number in layers:
        if number == flat_layer or is_flat(broker.texts[number][1].text):
            _read_flat(broker, number, variables, root)
        else:
            _Parser(broker, number, context).parse(root)
    try:
        _Substitutions(root, variables).resolve(root, 0)
    except BadSyntax as error:
        broker.report("MOM101", error.at, error.why, "use fewer nested substitutions")
    return root


def is_flat(text: str) -> bool:
    """Return whether a configuration has the flat format."""
    return _FLAT.search(text) is not None


def _read_flat(broker: BrokerBuilder, number: int, variables: Mapping[str, str], root: Map) -> None:
    rendered = FilledTemplate(broker, number, variables, HARMLESS.match)
    for match in _SETTING.finditer(rendered.source):
        written = re.sub(r"(?<=[^\s,])[ \t]+#.*", "", match[3]).rstrip()
        key_at = rendered.place(*match.span(1))
        if has_hidden(match[1]):
            root.partial, broker.ports_known = True, False
            report_gap(broker, reveal(match[1]), key_at)
        elif match[2]:
            value = ConfigScalar(
                reveal(written), quoted=False, at=rendered.place(match.start(3), match.start(3) + len(written))
            )
            _insert(root, match[1].split(".")[:_LONGEST_PATH], key_at, value, extend=False)
        elif match[1] == "include":
            broker.ports_known = False
            broker.incomplete(key_at, phrase("flat-include"), "check a copy of this file that holds those settings")


def _insert(into: Map, path: list[str], at: At, value: Value, *, extend: bool) -> None:
    """Store a value at `path`, merging maps. With `extend`, append it to the list there."""
    for part in path[:-1]:
        existing = into.get(part.lower())
        if existing is None or not isinstance(existing.value, Map):
            existing = ConfigEntry(part, at, Map(value.at))
            into.entries.append(existing)
        assert isinstance(existing.value, Map)
        into = existing.value
    existing = into.get(path[-1].lower())
    if existing is not None and isinstance(existing.value, Map) and isinstance(value, Map):
        existing.value.entries += value.entries
    elif extend and existing is not None and isinstance(existing.value, Items):
        existing.value.values.append(value)
    else:
        into.entries.append(ConfigEntry(path[-1], at, Items(value.at, [value]) if extend else value))


class _Substitutions:
    """Resolves ``${NAME}``. A name without a value stays as written."""

    def __init__(self, root: Map, variables: Mapping[str, str]) -> None:
        self.root = root
        self.variables = variables
        self.size = 0

    def resolve(self, value: Value, depth: int) -> None:
        if depth > MAX_DEPTH:
            return
        if isinstance(value, Map):
            for entry in value.entries:
                self.resolve(entry.value, depth + 1)
        elif isinstance(value, Items):
            for item in value.values:
                self.resolve(item, depth + 1)
        else:
            value.text = _VARIABLE.sub(lambda match: self.replacement(match, value), value.text)
            value.variable = value.variable and _VARIABLE.search(value.text) is not None

    def replacement(self, found: re.Match[str], value: ConfigScalar) -> str:
        name = found[1].strip()
        text = _scalar_at(self.root, name) if value.variable else None
        if text is None:
            text = self.variables.get(name, expand(found[0], self.variables))
        self.size += len(text)
        if self.size > MAX_GROWTH:
            raise BadSyntax(phrase("substitution-limit", limit=MAX_GROWTH), value.at)
        return text


def _scalar_at(root: Map, path: str) -> str | None:
    current: Value = root
    for part in path.split("."):
        entry = current.get(part.lower()) if isinstance(current, Map) else None
        if entry is None:
            return None
        current = entry.value
    return current.text if isinstance(current, ConfigScalar) and not current.variable else None


class _Parser(Parser):
    title = "HOCON"
    own_variables = "braced"

    def document(self, into: Map) -> None:
        self.skip(_BLANK)
        if self.peek() != "{":
            self.fields(into, "")
            return
        self.at += 1
        self.fields(into, "}")
        self.at += 1
        self.skip(_BLANK)
        if self.peek():
            raise BadSyntax(phrase("text-after-brace"), self.here())

    def fields(self, into: Map, closer: str) -> None:
        start = max(self.at - 1, 0)
        while True:
            self.skip(_BLANK)
            if self.at >= len(self.source):
                if closer:
                    raise BadSyntax(phrase("unclosed-brace"), self.place(start, start + 1))
                return
            if self.peek() == "}":
                if not closer:
                    raise BadSyntax(phrase("unmatched-brace"), self.here())
                return
            include = _INCLUDE.match(self.source, self.at)
            if include:
                self.at = include.end()
                self.include_statement(into, include)
            else:
                self.field(into)

    def field(self, into: Map) -> None:
        """Parse one field, such as ``a.b = 1`` or ``a { … }``, and merge it into the map `into`.

        A key with template text or an unknown variable is reported as a gap, and its value is discarded.
        """
        start = self.at
        path: list[str] = []
        while True:
            match = _PART.match(self.source, self.at)
            if match is None or len(path) >= _LONGEST_PATH:
                raise BadSyntax(phrase("missing-key"), self.here())
            path.append(expand(_unescaped(match[1]) if match[1] is not None else match[2], self.variables))
            self.at = match.end()
            if self.peek() != ".":
                break
            self.at += 1
        key_at = self.place(start, self.at)
        separator = _SEPARATOR.match(self.source, self.at)
        sign = separator[1] if separator else None
        self.at = separator.end() if separator else self.at
        key = ".".join(path)
        if has_hidden(key) or "${" in key:
            self.gap(into, key, key_at)
            if sign is None and self.peek() != "{":
                return
            into = Map(key_at)  # The value is parsed and discarded.
        if sign is None and self.peek() != "{":
            raise BadSyntax(phrase("no-value", name=path[-1][:80]), key_at)
        self.skip(_SPACE)
        # Insert a map before parsing it, so that its first entries survive a syntax error.
        if self.peek() == "{":
            whole = Map(self.here())
            _insert(into, path, key_at, whole, extend=sign == "+=")
            merged = self.held(into, path) if sign != "+=" else whole
            self.map(merged)
            whole.at = merged.at
            while self.concatenated(merged):
                self.map(merged)
            return
        value = self.value()
        _insert(into, path, key_at, value, extend=sign == "+=")

    def held(self, into: Map, path: list[str]) -> Map:
        """Return the map at `path`."""
        for part in path:
            entry = into.get(part.lower())
            assert entry is not None
            assert isinstance(entry.value, Map)
            into = entry.value
        return into

    def concatenated(self, into: Map) -> bool:
        """Move to another map on the same line, and return whether there is one."""
        match = re.compile(r"[ \t]*(?:\$\{[^}\n]*\}[ \t]*)?(?=\{)").match(self.source, self.at)
        if match is None:
            return False
        if match[0].strip():
            self.gap(into, match[0], self.place(*match.span()))
        self.at = match.end()
        return True

    def map(self, into: Map) -> None:
        self.nest()
        start = self.at
        self.at += 1
        self.fields(into, "}")
        self.at += 1
        self.depth -= 1
        into.at = self.place(start, self.at)

    def value(self) -> Value:
        if self.peek() == "{":
            block = Map(self.here())
            self.map(block)
            return block
        if self.peek() == "[":
            return self.items()
        return self.scalar()

    def items(self) -> Items:
        self.nest()
        start = self.at
        self.at += 1
        items = Items(self.here())
        while True:
            self.skip(_BLANK)
            if self.at >= len(self.source):
                raise BadSyntax(phrase("unclosed-bracket"), self.place(start, start + 1))
            if self.peek() == "]":
                break
            items.values.append(self.value())
        self.at += 1
        self.depth -= 1
        items.at = self.place(start, self.at)
        return items

    def scalar(self) -> ConfigScalar:
        """Parse adjacent quoted strings, substitutions and bare text as one value. Substitutions are resolved later."""
        start = self.at
        text, quoted, variable = "", False, False
        while True:
            triple = _TRIPLE.match(self.source, self.at)
            plain = None if triple else _QUOTED.match(self.source, self.at)
            name = _VARIABLE.match(self.source, self.at)
            match = triple or plain or name or _BARE.match(self.source, self.at)
            if match is None:
                break
            if triple or plain:
                text += triple[1] if triple else _unescaped(match[1])
                quoted = True
            else:
                text += match[0]
                variable = variable or name is not None
            self.at = match.end()
        if self.at == start:
            raise BadSyntax(phrase("missing-value-or-quote"), self.here())
        end = start + len(self.source[start : self.at].rstrip())
        return ConfigScalar(reveal(text if quoted else text.strip()), quoted, self.place(start, end), variable)

    def include_statement(self, into: Map, found: re.Match[str]) -> None:
        at = self.place(*found.span(2))
        if found[1] in ("url", "classpath"):
            into.partial, self.broker.ports_known = True, False
            self.broker.incomplete(
                at,
                phrase("include-not-read", path=reveal(found[2])[:80]),
                "check a copy of this file that holds the included settings",
            )
        else:
            self.include(into, found[2], at)

    def report_cycle(self, path: str, at: At) -> None:
        self.broker.report("MOM813", at, phrase("includes-itself", path=path[:80]), "remove this include")


def _unescaped(text: str) -> str:
    if "\\" not in text:
        return text
    return _ESCAPE.sub(lambda match: chr(int(match[1], 16)) if match[1] else _ESCAPES.get(match[2], match[2]), text)


def entry_at(block: Map | None, *path: str) -> ConfigEntry | None:
    """Return the entry at a path of lower-case keys."""
    entry = None
    current: Value | None = block
    for part in path:
        entry = current.get(part) if isinstance(current, Map) else None
        current = None if entry is None else entry.value
    return entry


def named_entry(block: Map | None, name: str) -> ConfigEntry | None:
    """Return the bridge, connector or action with a name. Upper and lower case differ in such a name."""
    return next((entry for entry in last_entries(block) if entry.key == name), None)


def map_of(entry: ConfigEntry | None) -> Map | None:
    """Return an entry's value if it is a map."""
    return entry.value if entry is not None and isinstance(entry.value, Map) else None


def last_entries(block: Map | None) -> Iterator[ConfigEntry]:
    """Yield the last entry for each key of a map."""
    if block is not None:
        yield from {entry.key: entry for entry in block.entries}.values()


def text_of(entry: ConfigEntry | None) -> Token | None:
    """Return an entry's value if it is a scalar."""
    if entry is None or not isinstance(entry.value, ConfigScalar):
        return None
    return Token(entry.value.text, entry.value.at)


def is_off(entry: ConfigEntry | None) -> bool:
    """Return whether an entry is present and false."""
    text = text_of(entry)
    return text is not None and text.text.lower() in ("false", "off", "no")


def value_of(entry: ConfigEntry | None) -> str:
    """Return the text of a scalar entry, or an empty string."""
    text = text_of(entry)
    return "" if text is None else text.text


def is_set(entry: ConfigEntry) -> bool:
    """Return whether an entry has a value that is neither empty nor turned off."""
    waiting = [entry]
    while waiting:
        inner = waiting.pop()
        if isinstance(inner.value, Map):
            if not is_off(inner.value.get("enable")):
                waiting += last_entries(inner.value)
        elif isinstance(inner.value, Items):
            if any(not (isinstance(item, Map) and is_off(item.get("enable"))) for item in inner.value.values):
                return True
        elif inner.value.text and not is_off(inner):
            return True
    return False
