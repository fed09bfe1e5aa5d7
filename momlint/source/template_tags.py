"""Recognises the statements and comments of Jinja, Go, ERB, Mustache and Terraform templates."""

from __future__ import annotations

import re
from typing import Final

#: A statement or a comment. It does not match an expression, which is a placeholder.
TAG: Final = re.compile(
    r"\{#.{0,2000}?#\}|<%#.{0,2000}?%>|\{\{-? ?/\*.{0,2000}?\*/ ?-?\}\}|\{\{ *ansible_managed[^}\n]{0,80}\}\}"
    r"|\{%[-+]?(.{1,1000}?)[-+]?%\}|<%(?!=)-?(.{1,1000}?)-?%>|%\{~? *((?:if|for|else|end)[^}\n]{0,500}?)~?\}"
    r"|\{\{-? *((?:(?:if|range|with|define|block|else|end)\b|[#/^]\w|\$\w+ *:?=)[^\n]{0,500}?)-?\}\}",
    re.DOTALL,
)
#: Matches the code of a statement that opens a block, such as ``if tls``, ``#hosts`` or ``@hosts.each do |host|``.
_OPENS: Final = re.compile(
    r"(?:if|unless|for|range|with|define|block|macro|call|filter|raw|case|while)\b|[#^]\w|set \w+$"
    r"|[^}].*(?:\bdo(?: *\|[^|]*\|)?|\{)$"
)
_CLOSES: Final = re.compile(r"end[a-z]*(?: \w+)?$|/\w|\}$")


def code_of(tag: re.Match[str]) -> str:
    """Return the code in a match of `TAG`. It is empty for a comment."""
    return tag[tag.lastindex].strip() if tag.lastindex else ""


def depth_change(code: str) -> int:
    """Return 1 if a statement opens a block, -1 if it closes one, and otherwise 0."""
    if _OPENS.match(code):
        return 1
    return -1 if _CLOSES.match(code) else 0
