"""Translates shell patterns and POSIX regular expressions."""

from __future__ import annotations

import fnmatch
import re
import warnings

from momlint.readers.formats.scripts.shell.strings import MARKER

_CLASSES = {
    "space": " \t\n\r",
    "blank": " \t",
    "digit": "0-9",
    "alpha": "A-Za-z",
    "alnum": "A-Za-z0-9",
    "upper": "A-Z",
    "lower": "a-z",
}
#: Each repetition can multiply the time of a failing match by the length of the line.
_MAX_REPETITIONS = 5
_MAX_WILDCARDS = 2


def expand_classes(pattern: str) -> str:
    """Replace classes such as ``[:digit:]`` with their ranges."""
    return re.sub(r"\[:(\w+):\]", lambda match: _CLASSES.get(match[1], match[0]), pattern)


def is_decidable(pattern: str) -> bool:
    """Return whether a shell pattern is known, and has no backslash, extended group or unsupported class."""
    return not MARKER.search(pattern) and not re.search(
        r"(?<!\[)\\|[@!+?*]\(|\[[:=.]\w+[:=.]\]", expand_classes(pattern)
    )


def matches(text: str, pattern: str) -> bool:
    """Return whether a shell pattern matches the whole text."""
    return fnmatch.fnmatchcase(text, expand_classes(pattern).replace("[^", "[!"))


def regex(pattern: str, *, extended: bool, ignore_case: bool = False) -> re.Pattern[str] | None:
    """Compile a POSIX regular expression. Return None if it is invalid or could be very slow."""
    tokens = re.findall(r"(?s)\[\^?\]?[^\]]*\]|\\.|.", expand_classes(pattern))
    for index, token in enumerate(tokens):
        # Reject escapes such as `\d` and `\A`, and the extended sequences `(?`, `*?`, `+?` and `??`.
        if re.fullmatch(r"\\[^\Wnt1-9bBsSwW]|\\[`']", token) or (
            token == "?" and extended and tokens[index - 1] in "(*+?"
        ):
            return None  # Python gives these another meaning.
        if token[0] == "[":
            tokens[index] = re.sub(r"\\(?![nt])", r"\\\\", token)
        elif token in (r"\<", r"\>"):
            tokens[index] = r"\b"
        elif extended:
            continue
        elif token[-1] in "(){}+?|":
            tokens[index] = token[1:] or f"\\{token}"
        # A basic expression has anchors only at the start and end of the pattern, a group or an alternative.
        elif (token == "$" and tokens[index + 1 : index + 2] not in ([], [r"\)"], [r"\|"])) or (
            token == "^" and index and tokens[index - 1] not in "(|"
        ):
            tokens[index] = f"\\{token}"
    repeated = [tokens[index - 1] for index, token in enumerate(tokens) if token in ("*", "+", "{", "?")]
    if repeated.count(".") > _MAX_WILDCARDS:
        return None
    if len(repeated) > _MAX_REPETITIONS or re.search(r"(?<!\\)\)[*+{]", "".join(tokens)) or len(tokens) > 500:
        return None
    try:
        with warnings.catch_warnings(action="error"):
            return re.compile("".join(tokens), re.IGNORECASE if ignore_case else 0)
    except (re.error, Warning, OverflowError):
        return None
