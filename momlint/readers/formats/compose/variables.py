"""Reads the variables of ``.env`` files and of the files under ``env_file``, and substitutes them as Compose does.

Unlike in Compose, a variable without a value remains as ``${NAME}``. If a file of variables is absent, momlint reads a
sample such as ``.env.example`` in its place. That is a guess.
"""

from __future__ import annotations

import io
import os
import re
from collections import ChainMap
from collections.abc import Mapping
from typing import Final

from momlint.base.access import Access
from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.filesystem import exists
from momlint.readers.formats.guesses import Guess, GuessKind
from momlint.source.values import InterpolationEdit, Invalid, PackagingFile, Scalar, folder_of, join

#: The number of characters that substitution may add to one string.
MAX_GROWTH = 100_000
MAX_NESTING = 32

#: ``$$``, ``$NAME``, ``${NAME}`` or the start of ``${NAME:-default}``. The name is in group 1 without braces, and in
#: group 2 with them. Group 3 is the closing brace or the operator.
_REFERENCE = re.compile(r"\$(?:\$|([A-Za-z_]\w*)|\{([A-Za-z_]\w*)(\}|:?[-+?]))", re.ASCII)
_BRACE = re.compile(r"[{}]")

_MARKS: Final = ("example", "sample", "dist", "template")
_SECRET_NAME: Final = re.compile(
    r"(?i)pass(?:word|wd|phrase)?(?![a-z])|secret|token|pwd|cookie|credential|(?:api|access|private)_?key"
)
#: A text that the user must replace, such as ``<host>``, ``your-host``, ``changeme`` or ``mq.example.com``.
_PLACEHOLDER: Final = re.compile(
    r"(?i)<[^<>]*>|\{\{.*\}\}|\[[a-z_ -]+\]|__\w+__|\.\.\.|\*\*\*|\bexample\.(?:com|org|net)\b"
    r"|(?<![a-z])(?:x{3,}|todo|tbd|placeholder|your|(?:change|replace|fill|set)[-_ ]?(?:me|this|it|in|with))(?![a-z])"
)
_URL_PASSWORD: Final = re.compile(r"(://[^/\s:@]*:)[^/\s]+@")


def read_env(
    source: PackagingFile,
    variables: Mapping[str, str],
    problems: list[Problem],
    *,
    raw: bool = False,
    is_sample: bool = False,
) -> dict[str, Scalar]:
    """Read the assignments in a file, and report its invalid lines. References use `variables`, then earlier lines.

    With `raw`, quotes and dollar signs have no special meaning. The passwords and placeholders of a sample are unknown.
    Raise `Invalid` if the file is too large.
    """
    from momlint.source.env_files import MAX_CHARACTERS

    if len(source.text.text) > MAX_CHARACTERS:
        raise Invalid(Scalar("", source, 0, 1), phrase("env-file-too-large", limit=MAX_CHARACTERS))
    if raw:
        lines = re.finditer(r"(?m)^[ \t]*([^\s#=]+)=([^\r\n]*)", source.text.text)
        written_values = {line[1]: Scalar(line[2], source, *line.span()) for line in lines}
        return {name: known_part(name, at) if is_sample else at for name, at in written_values.items()}
    from dotenv.parser import parse_stream  # It imports `logging`, and many projects have no such file.

    assignments: dict[str, Scalar] = {}
    earlier: dict[str, str] = {}
    scope = ChainMap(dict(variables), earlier)
    end = 0
    for binding in parse_stream(io.StringIO(source.text.text, newline="")):
        written = binding.original.string
        end += len(written)
        start = end - len(written.lstrip())
        at = Scalar("", source, start, start + len(written.strip()))
        # Compose also accepts `NAME: value`.
        written, changed = re.subn(r"^(\s*(?:export +)?[\w.-]+ *):", r"\1=", written)
        key, value, _, error = next(parse_stream(io.StringIO(written))) if changed else binding
        if error:
            problems.append(at.problem(phrase("invalid-assignment"), "write it as `NAME=value`"))
        if key is None:
            continue
        quote = written.partition("=")[2].lstrip()[:1]
        if value is None:
            if key not in variables:
                continue
            value = variables[key]
        elif quote != "'":
            value = interpolate(at.with_value(value.replace("\\$", "$$") if quote == '"' else value), scope).value
        assignments[key] = known_part(key, at.with_value(value)) if is_sample else at.with_value(value)
        earlier[key] = assignments[key].value
    return assignments


class Assigned(str):
    """The value of a variable that the assignment `at` sets."""

    at: Scalar


def assigned(at: Scalar) -> Assigned:
    """Return the value of an assignment, with its location."""
    value = Assigned(at.value)
    value.at = at
    return value


def interpolate(scalar: Scalar, variables: Mapping[str, str], depth: int = 0) -> Scalar:
    """Substitute the variables in a string. A malformed reference remains as written, so it counts as unknown."""
    raw = scalar.value
    if "$" not in raw:
        return scalar
    if depth > MAX_NESTING:
        raise Invalid(scalar, phrase("variables-too-deep", limit=MAX_NESTING))
    parts: list[str] = []
    edits = []
    position = growth = 0
    while match := _REFERENCE.search(raw, position):
        name, operator, end = match[1] or match[2], match[3], match.end()
        value = variables.get(name) if name else "$"
        if operator and operator != "}":
            end = _closing_brace(raw, end) + 1
            if not end:
                break
            is_set = bool(value) if operator[0] == ":" else value is not None
            # `${NAME+TEXT}` gives the text if the variable is set, and `${NAME-TEXT}` gives it if it is not.
            if operator[-1] == ("+" if is_set else "-"):
                value = interpolate(scalar.with_value(raw[match.end() : end - 1]), variables, depth + 1).value
            elif not is_set:
                value = "" if operator[-1] == "+" else None
        if value is None:
            value = f"${{{name}}}"
        growth += len(value) - (end - match.start())
        if growth > MAX_GROWTH:
            raise Invalid(scalar, phrase("variables-too-long", limit=MAX_GROWTH))
        parts += (raw[position : match.start()], value)
        edits.append(
            InterpolationEdit(match.start(), end, len(value), value.at if isinstance(value, Assigned) else None)
        )
        position = end
    return scalar._replace(value="".join(parts) + raw[position:], edits=tuple(edits))


def _closing_brace(text: str, start: int) -> int:
    depth = 1
    for match in _BRACE.finditer(text, start):
        depth += 1 if match[0] == "{" else -1
        if not depth:
            return match.start()
    return -1


def sample_for(file: str, access: Access, variables: Mapping[str, str]) -> str | None:
    """Return the only sample beside an absent file. The trial of this guess reads none."""
    if exists(access, file) or GuessKind.SAMPLE.trial(variables):
        return None
    name = os.path.basename(file)
    stem, dot, suffix = name.rpartition(".")
    names: set[str] = set()
    for mark in _MARKS:
        names.update(f"{start}{sign}{mark}" for start in (name, name.lstrip(".")) for sign in ".-_")
        # As in `app.example.env`, `example.env` and `.example.env`.
        names.update((f"{stem}.{mark}{dot}{suffix}", f"{stem}{mark}{dot}{suffix}") if dot else ())
    paths = (join(folder_of(file), name) for name in sorted(names))
    samples = [path for path in paths if exists(access, path) and not access.excludes(path)]
    return samples[0] if len(samples) == 1 else None


def known_part(name: str, value: Scalar) -> Scalar:
    """Return the value that a sample gives a variable. What the user must supply is unknown."""
    text = _URL_PASSWORD.sub(lambda password: f"{password[1]}${{{name}_PASSWORD}}@", value.value)
    if not text or _SECRET_NAME.search(name) or _PLACEHOLDER.search(text):
        return value.with_value(f"${{{name}}}")
    return value.with_value(text)


def is_blank(assignment: Scalar) -> bool:
    """Return whether a line of a sample leaves its value empty."""
    written = assignment.source.text.text[assignment.start : assignment.end]
    return not written.partition("=")[2].partition(" #")[0].strip("\"' \t")


def sample_guess(sample: str, file: str) -> Guess:
    """Return the guess that an absent file has the values of its sample."""
    return Guess(
        GuessKind.SAMPLE,
        f"`{file}` has the values of `{sample}`",
        f"`{file}` has other values than `{sample}`",
        f"create `{file}`",
        alternatives=("none",),
        file=sample,
    )
