"""Finds and fills the placeholders that templates and start-up scripts leave in broker configuration."""

from __future__ import annotations

import re
from collections.abc import Mapping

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
