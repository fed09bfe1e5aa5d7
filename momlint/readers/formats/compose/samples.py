"""Reads a sample such as ``.env.example`` in place of an absent file of variables. That is a guess."""

from __future__ import annotations

import os
import re
from collections.abc import Mapping
from typing import Final

from momlint.base.access import Access
from momlint.readers.formats.filesystem import exists
from momlint.readers.formats.guesses import Guess, GuessKind
from momlint.source.values import Scalar, folder_of, join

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
