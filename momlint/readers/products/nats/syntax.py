"""Parses nats-server's configuration format, with includes and variables, and looks up values in the result.

An entry is ``key value``, ``key: value`` or ``key = value``. Commas or line breaks separate the entries of maps and
lists. ``#`` and ``//`` start comments. ``(`` starts a block string, which ends with ``)`` on its own line. ``$NAME``
refers to the key NAME in the nearest enclosing map, or else to an environment variable.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.network.locations import TOP, At, Token
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.config_tree import BadSyntax, ConfigEntry, ConfigScalar, Items, Map, Parser, Value
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.settings import refuse
from momlint.readers.products.templates import has_hidden, reveal
from momlint.source.decoding import Text
from momlint.source.placeholders import expand, unknown_names

#: What may separate two entries or items: white space, commas, semicolons, ``# comments`` and ``// comments``.
_BLANK: Final = re.compile(r"(?:[ \t\r\n,;]|#[^\n]*|//[^\n]*)+")
#: Like `_BLANK`, without commas and semicolons.
_SPACE: Final = re.compile(r"(?:[ \t\r\n]|#[^\n]*|//[^\n]*)+")
#: A semicolon between the start of a line and a key. It starts no comment: the server takes it for a key.
_LEADING_SEMICOLON: Final = re.compile(r"(?m)^[ \t]*+;[ \t]*+\Z")
_LAST_WORD: Final = re.compile(r"[A-Za-z0-9_]++\s*+\Z")
#: A key. Groups 1, 2 and 3 hold the name in ``"port"``, ``'port'`` and ``port`` respectively.
_KEY: Final = re.compile(r"\"([^\"\n]*)\"|'([^'\n]*)'|([^\s=:{}\[\],#;\"']+)")
#: The text between a key and its value: spaces, an optional ``:`` or ``=``, and line breaks if ``{`` or ``[`` follows.
_TO_VALUE: Final = re.compile(r"[ \t]*(?:[:=][ \t]*)?(?:(?:\r?\n[ \t]*)+(?=[{\[]))?")
#: Line breaks before a separator, or before a value that is alone on its line.
_TO_NEXT_LINE: Final = re.compile(
    r"""\s*+(?:[:=][ \t]*|(?=(?:"[^"\n]*"|'[^'\n]*'|[\w$.]++(?::[/0-9]\S*)?)[ \t\r,]*(?:[\n#}]|\Z)))"""
)
#: A quoted string. Group 1 holds the content of ``"a\"b"``, which may have escapes, and group 2 that of ``'a'``.
_QUOTED: Final = re.compile(r"\"((?:[^\"\\]|\\.)*)\"|'([^']*)'", re.DOTALL)
#: An unquoted value, such as ``nats://hub:4222`` or ``pass#word``. A ``#`` directly after ``//`` ends the value.
_BARE: Final = re.compile(r"[^\s,;\]}#]+(?:(?<!//)#[^\s,;\]}]*)?")
_ESCAPE: Final = re.compile(r"\\(?:x([0-9A-Fa-f]{2})|(.))", re.DOTALL)
_ESCAPES: Final = {"t": "\t", "n": "\n", "r": "\r", '"': '"', "\\": "\\"}
_VARIABLE: Final = re.compile(r"\$[A-Za-z_][\w-]*")


def read_conf(
    broker: BrokerBuilder, context: ReaderContext | None, outside: References | None = None
) -> tuple[Map, set[str]]:
    """Parse the first text of `broker`. Return its entries and the names of the variables that it uses.

    A variable without a value remains in the tree as ``${NAME}``. The references are added to `outside`.
    """
    root, outside = Map(TOP), outside or References()
    parser = _Parser(broker, 0, context)
    parser.unread = outside.unread
    parser.parse(root)
    used: set[str] = set()
    _replace_variables(root, [], used, context.variables if context else {}, outside)
    return root, used


@dataclass(slots=True)
class References:
    """What a file refers to outside itself: the paths that it could not include, and environment variables."""

    unread: list[Token] = field(default_factory=list)
    variables: list[Token] = field(default_factory=list)


class _Parser(Parser):
    title = "nats-server configuration"
    own_variables = "bare"
    unread: list[Token] | None = None

    def document(self, into: Map) -> None:
        self.skip(_BLANK)
        if self.peek() == "{":
            self.at += 1
            self.entries(into, "}")
            self.at += 1
        self.entries(into, "")

    def entries(self, into: Map, closer: str) -> None:
        while True:
            self.skip(_BLANK)
            if self.at >= len(self.source):
                if closer:
                    raise BadSyntax(phrase("unclosed-brace"), into.at)
                return
            if self.source[self.at] == "}":
                if not closer:
                    raise BadSyntax(phrase("unmatched-brace"), self.place(self.at, self.at + 1))
                return
            if not closer and self.ignores_last_word():
                return
            self.entry(into)

    def ignores_last_word(self) -> bool:
        """Return whether only one word remains, which releases before 2.10 may drop without an error."""
        if self.context is None or self.context.version.at_least(2, 10):
            return False
        return _LAST_WORD.match(self.source, self.at) is not None

    def entry(self, into: Map) -> None:
        """Parse one entry or ``include`` into the map `into`.

        A key with template text, or a variable in place of a whole entry, is reported as a gap.
        """
        start = self.at
        if not self.is_template and _LEADING_SEMICOLON.search(self.source, max(start - 80, 0), start):
            raise BadSyntax(phrase("semicolon-starts-line"), self.here())
        key = _KEY.match(self.source, start)
        if key is None:
            raise BadSyntax(phrase("key-expected"), self.here())
        self.at = key.end()
        name = key[1] or key[2] or key[3] or ""
        at = self.place(start, self.at)
        if key[3] is not None and name.lower() == "include":
            self.include_statement(into, at)
            return
        if key[3] is not None and self.peek() in ("{", "[") and not has_hidden(name):
            message = phrase("separator-in-key", character=self.peek())
            refuse(self.broker, at, message, "add a space or a colon after the key")
        gap = _TO_VALUE.match(self.source, self.at)
        assert gap is not None
        self.at = gap.end()
        has_value = self.peek() not in "\r\n,;}]#"
        if has_hidden(name) or (not has_value and _VARIABLE.fullmatch(name)):
            self.gap(into, name, at)
            if has_value:
                self.value()
            return
        self.find_value(name, at, gap[0], has_value=has_value)
        into.entries.append(ConfigEntry(name, at, self.value()))

    def find_value(self, name: str, at: At, gap: str, *, has_value: bool) -> None:
        """Check the `gap` after a key, and move to a value on a later line."""
        # Only inside a map may a line break follow the separator.
        needs_same_line = self.depth == 0 and bool(gap.strip())
        if needs_same_line and "\n" in gap and not re.match(r"\s*\{", self.source):
            refuse(self.broker, at, phrase("line-break-after-key"), "start the value on this line")
        if not has_value:
            later = None if needs_same_line else _TO_NEXT_LINE.match(self.source, self.at)
            if later is None or later.end() == len(self.source):
                raise BadSyntax(phrase("key-without-value", name=name[:60]), at)
            self.at = later.end()

    def value(self) -> Value:
        """Parse a map, a list or a string. A bare ``$NAME`` is only marked, for `_replace_variables`."""
        start = self.at
        opener = self.source[start]
        if opener in "{[":
            self.nest()
            self.at += 1
            opener_at = self.place(start, self.at)
            collection: Map | Items = self.map(opener_at) if opener == "{" else self.items(opener_at)
            self.at += 1
            self.depth -= 1
            collection.at = self.place(start, self.at)
            return collection
        if opener == "(":
            return self.block(start)
        quoted = _QUOTED.match(self.source, start)
        if quoted:
            self.at = quoted.end()
            text = _ESCAPE.sub(_unescape, quoted[1]) if quoted[1] is not None else quoted[2]
            return ConfigScalar(expand(reveal(text), self.variables), quoted=True, at=self.place(start, self.at))
        if opener in "\"'":
            raise BadSyntax(phrase("unclosed-quote"), self.place(start, start + 1))
        bare = _BARE.match(self.source, start)
        if bare is None:
            raise BadSyntax(phrase("value-expected"), self.here())
        self.at = bare.end()
        text = bare[0]
        if _VARIABLE.fullmatch(text):
            return ConfigScalar(text[1:], quoted=False, at=self.place(start, self.at), variable=True)
        return ConfigScalar(expand(reveal(text), self.variables), quoted=False, at=self.place(start, self.at))

    def map(self, opener: At) -> Map:
        if self.peek() in (",", ";") and not self.is_template:
            raise BadSyntax(phrase("key-expected"), self.here())
        block = Map(opener)
        self.entries(block, "}")
        return block

    def items(self, opener: At) -> Items:
        collection = Items(opener)
        while True:
            self.skip(_BLANK)
            if self.at >= len(self.source):
                raise BadSyntax(phrase("unclosed-bracket"), opener)
            if self.source[self.at] == "]":
                return collection
            collection.values.append(self.value())

    def block(self, start: int) -> ConfigScalar:
        end = re.compile(r"^[ \t]*\)", re.MULTILINE).search(self.source, start + 1)
        if end is None:
            raise BadSyntax(phrase("unclosed-parenthesis"), self.place(start, start + 1))
        self.at = end.end()
        return ConfigScalar(reveal(self.source[start + 1 : end.start()]), quoted=True, at=self.place(start, self.at))

    def include_statement(self, into: Map, at: At) -> None:
        self.skip(_SPACE)
        if self.at >= len(self.source):
            raise BadSyntax(phrase("include-without-file"), at)
        value = self.value()
        if not isinstance(value, ConfigScalar):
            raise BadSyntax(phrase("include-needs-file"), value.at)
        texts = len(self.broker.texts)
        self.include(into, f"${{{value.text}}}" if value.variable else value.text, at.to(value.at))
        if self.unread is not None and len(self.broker.texts) == texts and not value.variable:
            self.unread.append(Token(value.text, value.at))


def _unescape(match: re.Match[str]) -> str:
    return chr(int(match[1], 16)) if match[1] else _ESCAPES.get(match[2], match[0])


def _replace_variables(
    value: Value, scopes: list[Map], used: set[str], variables: Mapping[str, str], outside: References
) -> Value:
    """Replace the variables in `value`, and add their names to `used`. Maps and lists change in place."""
    if isinstance(value, Map):
        for entry in value.entries:
            entry.value = _replace_variables(entry.value, [*scopes, value], used, variables, outside)
    elif isinstance(value, Items):
        value.values = [_replace_variables(item, scopes, used, variables, outside) for item in value.values]
    elif value.variable:
        used.add(value.text)
        return _resolve_variable(value, scopes, variables, outside)
    return value


def _resolve_variable(
    reference: ConfigScalar, scopes: list[Map], variables: Mapping[str, str], outside: References
) -> Value:
    """Resolve a variable, following its references. Record in `outside` a name that the files do not define."""
    name = reference.text
    seen = set()
    while name not in seen:
        seen.add(name)
        entry = next(
            (candidate for scope in reversed(scopes) for candidate in reversed(scope.entries) if candidate.key == name),
            None,
        )
        if entry is None:
            break
        value = entry.value
        if not (isinstance(value, ConfigScalar) and value.variable):
            return value
        name = value.text
    outside.variables.append(Token(name, reference.at))
    if name not in variables:
        return ConfigScalar(f"${name}" if name in ("G", "SYS") else f"${{{name}}}", quoted=False, at=reference.at)
    # The server parses an environment variable as a value, so it may hold a list or a map.
    scratch = BrokerBuilder("nats", [("", Text(f"value: {variables[name]}"))])
    root, _ = read_conf(scratch, None)
    if scratch.problems or len(root.entries) != 1:
        return ConfigScalar(variables[name], quoted=True, at=reference.at)
    _relocate(root, reference.at)
    return root.entries[0].value


def _relocate(value: Value, at: At) -> None:
    if value.at is at:
        return
    value.at = at
    if isinstance(value, Map):
        for entry in value.entries:
            entry.key_at = at
            _relocate(entry.value, at)
    elif isinstance(value, Items):
        for item in value.values:
            _relocate(item, at)


def text_of(entry: ConfigEntry | None) -> Token | None:
    """Return an entry's value if it is a non-empty scalar."""
    if entry is None or not isinstance(entry.value, ConfigScalar) or not entry.value.text:
        return None
    return Token(entry.value.text, entry.value.at)


def known_text(entry: ConfigEntry | None) -> Token | None:
    """Return an entry's value if it is a non-empty scalar without a placeholder."""
    token = text_of(entry)
    return None if token is None or unknown_names(token.text) else token


def list_of(entry: ConfigEntry | None) -> list[Value]:
    """Return the items of a list. A single value counts as a list of one."""
    if entry is None:
        return []
    return list(entry.value.values) if isinstance(entry.value, Items) else [entry.value]


def tokens_of(entry: ConfigEntry | None) -> list[Token]:
    """Return the scalars in a list."""
    return [Token(value.text, value.at) for value in list_of(entry) if isinstance(value, ConfigScalar)]


def maps_of(broker: BrokerBuilder, entry: ConfigEntry | None) -> Iterator[Map]:
    """Yield the maps in an entry, and report every other value as unread."""
    if entry is None:
        return
    for value in list_of(entry):
        if isinstance(value, Map):
            yield value
        elif not (
            isinstance(value, ConfigScalar)
            and broker.is_unknown(value.text, value.at, phrase("setting", key=entry.key))
        ):
            broker.incomplete(value.at, phrase("value-not-read", key=entry.key), "write a map in braces")


def block_of(parent: Map, *names: str) -> Map:
    """Return the map under one of these keys, or an empty map."""
    entry = parent.get(*names)
    return entry.value if entry is not None and isinstance(entry.value, Map) else Map(parent.at)


def is_on(entry: ConfigEntry | None) -> bool:
    """Return whether a setting is present and not switched off."""
    value = text_of(entry)
    return entry is not None and (value is None or value.text.lower() not in ("false", "off", "no"))


def enables_jetstream(entry: ConfigEntry | None) -> bool:
    """Return whether a ``jetstream`` setting is present and not switched off."""
    value = text_of(entry)
    return is_on(entry) and not (value and value.text.lower().startswith("disable"))
