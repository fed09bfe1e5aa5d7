"""Substitutes variables as Compose does, except that a variable without a value remains as ``${NAME}``."""

from __future__ import annotations

import re
from collections.abc import Mapping

from momlint.base.phrasing import phrase
from momlint.source.values import InterpolationEdit, Invalid, Scalar

#: The number of characters that substitution may add to one string.
MAX_GROWTH = 100_000
MAX_NESTING = 32

#: ``$$``, ``$NAME``, ``${NAME}`` or the start of ``${NAME:-default}``. The name is in group 1 without braces, and in
#: group 2 with them. Group 3 is the closing brace or the operator.
_REFERENCE = re.compile(r"\$(?:\$|([A-Za-z_]\w*)|\{([A-Za-z_]\w*)(\}|:?[-+?]))", re.ASCII)
_BRACE = re.compile(r"[{}]")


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
