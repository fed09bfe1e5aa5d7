"""The syntax tree and the parser base class that nats-server's format and HOCON share."""

from __future__ import annotations

import re
from abc import ABC, abstractmethod
from dataclasses import dataclass, field
from typing import ClassVar, Final, TypeAlias

from momlint.base.phrasing import phrase
from momlint.model.network.locations import At
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.settings import add_text, refuse, report_unread
from momlint.readers.products.templates import FilledTemplate, report_gap, reveal
from momlint.source.placeholders import expand, unknown_names
from momlint.source.special_spaces import special_space_advice

#: The limits on nesting and on the number of included files.
MAX_DEPTH: Final = 100
MAX_FILES: Final = 100
#: Matches a line that cannot affect routing.
HARMLESS: Final = re.compile(
    r"(?:[\w.]+\.)?(?:pass|password|token|tls|ssl|\w*(?:cert|key|ca|pid)_?file|verify|insecure|timeout|debug|trace|"
    r"log\w*|max_\w+|https?(?:_port)?|monitor_port|store_dir|keepalive|username)\b *(?:\{$|[:= ][^,;]*,?$)"
)


class BadSyntax(Exception):
    """A syntax error and its location."""

    def __init__(self, why: str, at: At) -> None:
        super().__init__(why)
        self.why = why
        self.at = at


@dataclass(slots=True)
class ConfigScalar:
    """A string or number. `variable` is true if it refers to a variable that has not been resolved."""

    text: str
    quoted: bool
    at: At
    variable: bool = False


@dataclass(slots=True)
class ConfigEntry:
    """A key and its value."""

    key: str
    key_at: At
    value: Value

    @property
    def at(self) -> At:
        """Return the location of the key and value, or of the key alone if the value is in another file."""
        return self.key_at.to(self.value.at) if self.value.at.text == self.key_at.text else self.key_at


@dataclass(slots=True)
class Map:
    """Entries in file order. `partial` is true if an unread include or template block may add more."""

    at: At
    entries: list[ConfigEntry] = field(default_factory=list)
    partial: bool = False

    def get(self, *names: str) -> ConfigEntry | None:
        """Return the last entry that has one of these lower-case keys, ignoring case."""
        return next((entry for entry in reversed(self.entries) if entry.key.lower() in names), None)


@dataclass(slots=True)
class Items:
    """A list of values."""

    at: At
    values: list[Value] = field(default_factory=list)


Value: TypeAlias = ConfigScalar | Map | Items


class Parser(ABC):
    """Parses one configuration file. Without a `context`, includes and outside variables are skipped."""

    #: The format's name in messages, and the group of `PLACEHOLDER` that is its own variable syntax.
    title: ClassVar[str]
    own_variables: ClassVar[str]

    def __init__(self, broker: BrokerBuilder, number: int, context: ReaderContext | None) -> None:
        self.broker = broker
        self.context = context
        self.file, self.text = broker.texts[number]
        self.variables = context.variables if context else {}
        self.rendered = FilledTemplate(broker, number, self.variables, HARMLESS.match, self.own_variables)
        self.source = self.rendered.source
        self.place = self.rendered.place
        self.is_template = self.rendered.has_blocks
        #: The files that include this one, and this file.
        self.chain = [self.file]
        self.at = 0
        self.depth = 0

    @abstractmethod
    def document(self, into: Map) -> None:
        """Parse the whole text into a map, or raise `BadSyntax`."""

    def parse(self, into: Map) -> None:
        """Parse the whole text. After a syntax error, report it and keep the entries before it."""
        try:
            self.document(into)
        except BadSyntax as error:
            into.partial = True
            self.broker.ports_known = False
            advice = special_space_advice(self.text, error.at.line)
            if self.is_template or unknown_names(self.text.line(error.at.line)):
                message = phrase("unrendered-template")
                self.broker.incomplete(error.at, message, advice or "check the rendered file instead")
            else:
                message = phrase("invalid-syntax", title=self.title, why=error.why)
                help_ = f"{advice or 'fix the syntax'}; the rest of the file was not read"
                self.broker.report("MOM101", error.at, message, help_)

    def here(self) -> At:
        """Return the location of the next character."""
        return self.place(min(self.at, len(self.source)), min(self.at + 1, len(self.source)))

    def peek(self) -> str:
        """Return the next character, or an empty string at the end."""
        return self.source[self.at : self.at + 1]

    def skip(self, pattern: re.Pattern[str]) -> None:
        """Move past `pattern` if it matches at the current position."""
        match = pattern.match(self.source, self.at)
        if match:
            self.at = match.end()

    def nest(self) -> None:
        """Enter a map or list, and enforce the nesting limit."""
        self.depth += 1
        if self.depth > MAX_DEPTH:
            raise BadSyntax(phrase("braces-too-deep", limit=MAX_DEPTH), self.here())

    def gap(self, into: Map, key: str, at: At) -> None:
        """Report a placeholder in the position of a key."""
        into.partial = self.is_template = True
        self.broker.ports_known = False
        report_gap(self.broker, reveal(key), at)

    def include(self, into: Map, path: str, at: At) -> None:
        """Parse an included file into a map, or report why it was not read."""
        if self.context is None:
            return
        path = expand(reveal(path), self.variables)
        if len(self.broker.texts) > MAX_FILES:
            into.partial = True
            self.broker.incomplete(at, phrase("too-many-includes"), f"include at most {MAX_FILES} files")
            return
        try:
            file = self.context.files.read(self.file, path)
        except (OSError, ValueError) as error:
            into.partial = True
            report_unread(self.broker, at, path[:80], error)
            return
        if file.name in self.chain:
            self.report_cycle(path, at)
        elif (number := add_text(self.broker, file)) is not None:
            inner = type(self)(self.broker, number, self.context)
            inner.chain, inner.depth = [*self.chain, file.name], self.depth + 1
            inner.parse(into)

    def report_cycle(self, path: str, at: At) -> None:
        """Report a file that includes itself."""
        refuse(self.broker, at, phrase("includes-itself", path=path), "remove this include")
