"""Applies the ``--set`` options of a ``helm`` command to a release's values."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.kubernetes.model.value_patches import with_setting
from momlint.source.values import Scalar, Table, Value

#: Matches ``--set-string a=1,b="x y"``. The groups hold the optional suffix (``-string``) and the assignments.
_OPTION = re.compile(r"""\s--set(-\w+)?[ =]+((?:"[^"]*"|'[^']*'|\$\([^)]*\)|[^\s"';])+)""")
_ASSIGNMENT = re.compile(r"(?:\\,|\{[^{}]*\}|[^,])+")
#: A shell or Make variable. Group 1 holds the content of ``${NAME}`` or ``$(NAME)``, and group 2 the name in ``$NAME``.
_VARIABLE = re.compile(r"\$[{(]([^})]*)[})]|\$(\w+)")
_ROUTING = re.compile(
    r"(?:^|\.)(?:config|cluster|leafnodes|gateway|auth|mappings|extraRoutes|extraResources|\w+Override|env|image)\b|^\$"
)


def apply_options(values: Table, commands: Sequence[Scalar], problems: list[Problem]) -> Table:
    """Apply the options of the first command. Report unread options, and other commands with different ones."""
    if not commands:
        return values
    options = list(_options(commands[0]))
    help_ = "move these settings to a values file"
    for kind, option in options:
        path, _, text = option.value.partition("=")
        if kind in ("-json", "-file") or "${" in path:
            problems.append(option.problem(phrase("set-option-not-read"), help_))
            continue
        value: Value = None if text == "null" else option.with_value(text)._replace(plain=not kind)
        if text.startswith("{"):
            value = [option.with_value(part) for part in text[1:-1].split(",") if part]
        values = with_setting(values, option.with_value(path), value)
    for command in commands[1:]:
        if {assignment.value for _, assignment in _options(command)} != {assignment.value for _, assignment in options}:
            message = phrase("other-set-options")
            problems.append(command._replace(end=command.start).problem(message, help_))
    return values


def _options(command: Scalar) -> Iterator[tuple[str, Scalar]]:
    """Yield the option's suffix and the ``path=value`` of each assignment that may affect routing."""
    for match in _OPTION.finditer(command.value):
        text = re.sub(r"""["']|\\(?=[\[\]])""", "", match[2])
        if "'" not in match[2]:
            text = _VARIABLE.sub(
                lambda variable: "${" + re.split(r"\W", variable[1] or variable[2] or "value")[0] + "}", text
            )
        for assignment in _ASSIGNMENT.findall(text):
            if _ROUTING.search(assignment.partition("=")[0]):
                start, end = (command.start + offset for offset in match.span(2))
                yield match[1] or "", Scalar(assignment.replace("\\,", ","), command.source, start, end)
