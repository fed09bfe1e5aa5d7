"""Splits a ``rabbitmq.conf`` into settings, as RabbitMQ's parser, cuttlefish, does."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Final, NamedTuple

from momlint.findings import Problem
from momlint.readers.products.text import read_text, wide_encoding_problems
from momlint.source.files import File
from momlint.source.origin import Sourced
from momlint.source.placeholders import expand

#: An unquoted value ends at any ``#``, except that ``#{`` may start a placeholder.
_LINE: Final = re.compile(
    r"""[ \t]*+(?:
        (?P<key>(?:\\\.|[\w-])++(?:\.(?:\\\.|[\w-])++)*+)[ \t]*+=[ \t]*+
        (?P<value>'''(?s:.*?)'''|'[^'\n]*+'(?=[ \t\r]*+(?:\#|$))|(?:\#\{[\w.-]*+\}\#?|[^\#\n])++)
      | (?P<include>include[ \t]++[^\s=][^\n]*+)
      | (?P<invalid>[^\s\#][^\n]*+)
    )?[^\n]*+\n?""",
    re.VERBOSE | re.MULTILINE | re.ASCII,
)
_TEMPLATE_BLOCK: Final = re.compile(r"\{%|\{#|\{\{-? *(?:if|range|with|/\*)|<%[^=]|%\{")


class ConfSetting(NamedTuple):
    """A setting. `value` has its variables filled in, and no single quotes. Double quotes are part of a value."""

    key: Sourced
    value: Sourced
    #: The value as the file has it.
    raw: str


class ConfFile(NamedTuple):
    """A parsed file, with its path in the container."""

    path: str
    settings: list[ConfSetting]
    #: The lines that are neither a setting, a comment nor an ``include``.
    invalid_lines: list[Sourced]
    has_include: bool
    #: Whether a template may remove any of its lines.
    has_blocks: bool
    encoding_problems: list[Problem]


def read_conf(path: str, file: File, variables: Mapping[str, str]) -> ConfFile:
    """Parse a file, in which ``$(NAME)`` stands for an environment variable."""
    text = read_text(file.data, file.name, latin1=True)[0]

    def part(match: re.Match[str], group: str) -> Sourced:
        content, start = match[group].rstrip(), match.start(group)
        return Sourced(content, file.name, text, text.span(start, start + len(content)))

    settings, invalid_lines, has_include = [], [], False
    for line in _LINE.finditer(text.text):
        if line["key"] and line["value"].strip():
            raw = part(line, "value")
            value = expand(re.sub(r"\$\((\w+)\)", r"${\1}", raw.value), variables)
            if value.startswith("'") and value.endswith("'"):
                value = value.strip("'\r\n")
            settings.append(ConfSetting(part(line, "key"), raw._replace(value=value), raw.value))
        elif line["key"] or line["invalid"]:
            invalid_lines.append(part(line, "key" if line["key"] else "invalid"))
        has_include |= line["include"] is not None
    return ConfFile(
        path=path,
        settings=settings,
        invalid_lines=invalid_lines,
        has_include=has_include,
        has_blocks=_TEMPLATE_BLOCK.search(text.text) is not None,
        encoding_problems=wide_encoding_problems(file, text),
    )
