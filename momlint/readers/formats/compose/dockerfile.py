"""Splits a Dockerfile into instructions."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Iterator
from typing import NamedTuple

from momlint.base.phrasing import phrase
from momlint.source.values import Invalid, Scalar, join

#: The marker of a heredoc, such as ``<<EOF`` or ``<<-"EOF"``. The groups are the quote, if any, and the name.
_HEREDOC = re.compile(r"""(?<!\S)<<-?(["']?)([A-Za-z_][\w.-]*)\1""")


class Heredoc(NamedTuple):
    """A here-document. Variables in its body are substituted unless its name is quoted."""

    name: str
    body: Scalar
    quoted: bool


class Instruction(NamedTuple):
    """An upper-case keyword, its ``--name=value`` flags and its remaining arguments."""

    keyword: str
    flags: dict[str, str]
    arguments: Scalar
    heredocs: list[Heredoc]


def is_dockerfile(file: str) -> bool:
    """Return whether a file is named like a Dockerfile."""
    return re.search("dockerfile|containerfile", os.path.basename(file).lower()) is not None


def default_name(folder: str) -> str:
    """Return the name of the Dockerfile that a build of a folder uses by default."""
    names = ("Dockerfile", "dockerfile", "Containerfile")
    return next((name for name in names if os.path.isfile(join(folder, name))), names[0])


def instructions(content: Scalar) -> Iterator[Instruction]:
    """Yield the instructions of a Dockerfile, which is a whole file or a ``dockerfile_inline`` string."""
    escape = "`" if re.search(r"(?im)^# *escape *= *`", content.value[:200]) else "\\"
    lines = re.finditer(r"[^\r\n]+", content.value)
    parts: list[str] = []
    start = 0
    for line in lines:
        text = line[0].rstrip()
        if not text or text.lstrip().startswith("#"):
            continue
        if not parts:
            start = line.start()
        parts.append(text.removesuffix(escape))
        if text.endswith(escape):
            continue
        match = re.match(r"\s*(\w+)\s+((?:--\S+\s+)*)(.*)", "".join(parts))
        parts = []
        if match is None:
            continue
        keyword = match[1].upper()
        arguments = _slice(content, start, line.end()).with_value(match[3])
        heredocs = []
        position = line.end()
        markers = _HEREDOC.findall(match[3]) if keyword in ("RUN", "COPY", "ADD") else []
        for quote, name in markers:
            last = next((candidate for candidate in lines if candidate[0].strip() == name), None)
            if last is None:
                raise Invalid(arguments, phrase("unclosed-here-document", name=name))
            body = _slice(content, content.value.find("\n", position) + 1, last.start())
            heredocs.append(Heredoc(name, body, bool(quote)))
            position = last.end()
        yield Instruction(keyword, dict(re.findall(r"--([\w-]+)=?(\S*)", match[2])), arguments, heredocs)


def exec_form(arguments: Scalar) -> list[Scalar] | None:
    """Return the words of a JSON list of strings, or None if the arguments use the shell form."""
    try:
        words = json.loads(arguments.value)
    except (ValueError, RecursionError):
        return None
    if isinstance(words, list) and all(isinstance(word, str) for word in words):
        return [arguments.with_value(word) for word in words]
    return None


def _slice(content: Scalar, start: int, end: int) -> Scalar:
    value = content.value[start:end]
    end = start + len(value.rstrip())
    if content.raw is not None:
        start, end = (content.source.text.starts[line - 1] + column - 1 for line, column in content.locate(start, end))
    return Scalar(value, content.source, start, end, value)
