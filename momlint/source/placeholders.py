"""Finds and fills the placeholders that templates and start-up scripts leave in a file.

- `expand` fills the placeholders of a broker's configuration, such as ``${HUB}``. `unknown_names` lists those that
  remain.
- `find_placeholders` finds ``{{ … }}`` and ``{% … %}`` in a topology file that nobody has rendered.
- `TAG` matches the statements and comments of Jinja, Go, ERB, Mustache and Terraform templates.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Final

from momlint.base.phrasing import phrase

#: ``${NAME}``, ``${NAME:-default}``, ``{{ name }}``, ``<%= name %>``, ``$NAME``, ``__NAME__``, ``%NAME%``,
#: ``@NAME@``, ``$(NAME)``, ``<NAME>``, ``#{Name}#``, ``%(name)s`` and ``[[ name ]]``. The brokers' own syntax, such as
#: ``$SYS`` and ``{{wildcard(1)}}``, is not a placeholder.
PLACEHOLDER = re.compile(
    r"\$\{(?P<braced>[^{}\n]{1,200}?)(?::[-=]?(?P<default>[^{}\n]{0,500}))?\}"
    r"|\{\{(?!\{| *(?i:wildcard|partition|split\w*|slice\w*) *\()-?(?P<template>[^\n]{1,300}?)-?\}\}"
    r"|\$\((?P<command>[A-Za-z_][^()\n]{0,200})\)"
    r"|<%=?(?P<erb>[^%\n]{1,200})%>"
    r"|\$(?!(?:SYS|CONTROL|JSC?|KV|O|G|MQTT|SRV|NRG|OBJ|LINK)\b)(?P<bare>[A-Z_][A-Z0-9_]*)\b"
    r"|(?P<mark>__|%%?|@@?)(?P<marked>[A-Z][A-Z0-9_]{2,80}?)(?P=mark)"
    r"|__(?<!\w__)(?P<lower>[a-z][a-z0-9_]{2,80}?)__(?!\w)"
    r"|<(?P<angled>[A-Za-z][\w -]{1,80})>"
    r"|(?:#\{|%\(|\[\[ )(?P<token>[A-Za-z_.][\w.-]{0,80})(?:\}#|\)[sd]| \]\])"
)
#: The length of the longest name in a ``${NAME}`` that `PLACEHOLDER` matches.
MAX_NAME_LENGTH = 200
#: Every placeholder and every template tag contains one of these. Most text has none, and this search is much faster.
MAY_BE_TEMPLATE = re.compile(r"[${<%@\[]|__").search

_OPENER = re.compile(r"\{[{%]")
_NO_BRACE = re.compile(r"[^{}]*")
_CLOSERS = {"{{": "}}", "{%": "%}"}
_QUOTES = frozenset("\"'")

#: A statement or a comment. It does not match an expression, which is a placeholder.
TAG: Final = re.compile(
    r"\{#.{0,2000}?#\}|<%#.{0,2000}?%>|\{\{-? ?/\*.{0,2000}?\*/ ?-?\}\}|\{\{ *ansible_managed[^}\n]{0,80}\}\}"
    r"|\{%[-+]?(.{1,1000}?)[-+]?%\}|<%(?!=)-?(.{1,1000}?)-?%>|%\{~? *((?:if|for|else|end)[^}\n]{0,500}?)~?\}"
    r"|\{\{-? *((?:(?:if|range|with|define|block|else|end)\b|[#/^]\w|\$\w+ *:?=)[^\n]{0,500}?)-?\}\}",
    re.DOTALL,
)
#: Matches the code of a statement that opens a block, such as ``if tls``, ``#hosts`` or ``@hosts.each do |host|``.
_OPENS_BLOCK: Final = re.compile(
    r"(?:if|unless|for|range|with|define|block|macro|call|filter|raw|case|while)\b|[#^]\w|set \w+$"
    r"|[^}].*(?:\bdo(?: *\|[^|]*\|)?|\{)$"
)
_CLOSES_BLOCK: Final = re.compile(r"end[a-z]*(?: \w+)?$|/\w|\}$")


def expand(text: str, variables: Mapping[str, str]) -> str:
    """Replace each placeholder that has a value or a default, and keep the others."""
    return PLACEHOLDER.sub(lambda match: _expansion(match, variables.get(_name(match))), text)


def _expansion(match: re.Match[str], value: str | None) -> str:
    """Return the text for one placeholder. `value` is None if the variable is unknown."""
    placeholder, argument = match[0], match["default"]
    if argument is None:
        return placeholder if value is None else value
    operator = match.string[match.end("braced") : match.start("default")]
    if operator in (":-", ":="):
        return value or argument  # A shell also takes the default for an empty value.
    if re.fullmatch(r"\d+:\d+", argument):
        return placeholder  # `${NAME:0:3}` is a substring in a shell, but a default in Java.
    if value is None:
        # `${NAME:default}` has a default, but `${NAME:?message}` and `${NAME:+alternative}` have none.
        return placeholder if argument.startswith(("?", "+")) else argument
    if argument.startswith("+") and value:
        return argument.removeprefix("+")
    return value


def unknown_names(text: str) -> list[str]:
    """Return the names of the placeholders in `text`."""
    return [_name(match) for match in PLACEHOLDER.finditer(text)] if MAY_BE_TEMPLATE(text) else []


def unknown_lines(text: str) -> list[str]:
    """Return the names of the ``${NAME}`` placeholders that start a line, and so may stand for any settings."""
    return re.findall(r"(?m)^[ \t]*\$\{([^{}\n]+)\}", text)


def depends_on(what: str, name: str) -> str:
    """Return the message that `what` is unknown.

    `name` is a variable, or an interpreter's description of a value, such as ``md5()`` or ``a vault value``.
    """
    if re.fullmatch(r"\w+\(\)", name):
        return phrase("depends-on-expression", what=what, name=name)
    if re.fullmatch(r"[a-z]+ [\w .()-]+", name):
        return phrase("depends-on-unknown", what=what, name=name)
    return phrase("depends-on", what=what, name=name)


def _name(match: re.Match[str]) -> str:
    groups = match.group("braced", "template", "command", "erb", "bare", "marked", "lower", "angled", "token")
    name = next(name for name in groups if name).strip()
    # Go template tools, such as gomplate and dockerize, name an environment variable in these ways.
    return re.sub(r'^(?:\.Env\.|(?:get)?env +")(\w+)"?$', r"\1", name) if match["template"] else name


def find_placeholders(text: str) -> Iterator[tuple[int, int]]:
    """Yield the start and exclusive end offset of each placeholder, in order and in linear time.

    A placeholder may span lines only if it contains no braces. A quoted ``"{{"`` alone does not open one.
    """
    if "{{" not in text and "{%" not in text:
        return
    finder = _CloserFinder(text)
    position = 0
    while (match := _OPENER.search(text, position)) is not None:
        start, opener = match.start(), match[0]
        end = finder.end(start + 2, _CLOSERS[opener])
        if end is None:
            position = start + 1
            continue
        # Some template languages use `{{{ x }}}`, so include every closing brace.
        while opener == "{{" and text.startswith("}", end):
            end += 1
        yield start, end
        position = end


class _CloserFinder:
    """Finds closing delimiters, and caches failures so that no line is searched twice."""

    def __init__(self, text: str) -> None:
        self._text = text
        self._line_end = -1
        self._unclosed: dict[str, int] = {}  # the line end up to which each delimiter is known to be absent

    def end(self, start: int, closer: str) -> int | None:
        """Return the end offset of the placeholder whose content starts at `start`, or None if it is unclosed."""
        text = self._text
        if start > self._line_end:
            line_end = text.find("\n", start)
            self._line_end = len(text) if line_end < 0 else line_end
        if start >= self._unclosed.get(closer, 0):
            index = text.find(closer, start, self._line_end)
            if index >= 0:
                return index + 2
            self._unclosed[closer] = self._line_end
        before, after = text[start - 3 : start - 2], text[start : start + 1]
        if before in _QUOTES and after == before:
            return None
        content = _NO_BRACE.match(text, start)
        end = start if content is None else content.end()
        if closer == "%}" and text.startswith("%}", end - 1):
            return end + 1
        return end + 2 if closer == "}}" and text.startswith("}}", end) else None


def code_of(tag: re.Match[str]) -> str:
    """Return the code in a match of `TAG`. It is empty for a comment."""
    return tag[tag.lastindex].strip() if tag.lastindex else ""


def depth_change(code: str) -> int:
    """Return 1 if a statement opens a block, -1 if it closes one, and otherwise 0."""
    if _OPENS_BLOCK.match(code):
        return 1
    return -1 if _CLOSES_BLOCK.match(code) else 0
