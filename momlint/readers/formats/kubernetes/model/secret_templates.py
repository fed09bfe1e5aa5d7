"""Evaluates the Go templates of the External Secrets Operator, whose input is unknown."""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Final

from momlint.readers.formats.kubernetes.model.objects import substituted
from momlint.source.decoding import Text
from momlint.source.values import Invalid, Scalar, Table
from momlint.source.yaml_values import parse_values

_CODE: Final = r"""(?:"(?:[^"\\\n]|\\.){0,2000}+"|`[^`]{0,2000}+`|[^"`]){0,2000}?"""
_COMMENT: Final = r"(?s:/\*.{0,5000}?\*/)"
#: An action, with the white space that its trim markers remove.
_ACTION: Final = re.compile(
    rf"(?:(?<!\s)\s*+\{{\{{-\s|\{{\{{-\s|\{{\{{)(?P<code>{_COMMENT}|{_CODE})(?:\s-\}}\}}\s*+|\}}\}})"
)
_CONTROL: Final = re.compile(r"(?:if|else|range|with|end|define|template|block|break|continue)\b")
_SILENT: Final = re.compile(r"/\*|\$\w+\s*:?=")
_CONSTANT: Final = re.compile(r'"([^"\\]*)"|`([^`]*)`')
#: A field of the provider: ``.host`` or ``$.host`` (group 1), or ``index . "mq-host"`` (group 2).
_FIELD: Final = re.compile(r'\$?\.(\w+)|index\s+\$?\.\s+"([^"\\]+)"')
#: The functions that leave a string as it is.
_CONVERSIONS: Final = re.compile(r"(?:\|\s*toString\s*)+$")


def evaluated(template: Scalar, value_of: Callable[[str], str]) -> Scalar | None:
    """Return the output of a template, or None if a condition, a loop or a syntax error decides it.

    `value_of` gives the text for a field of the provider, or for the name of another expression.
    """
    position = 0
    while (start := template.value.find("{{", position)) >= 0:
        action = _ACTION.match(template.value, start)
        if action is None or _CONTROL.match(action["code"].strip()):
            return None
        position = action.end()
    return substituted(template, _ACTION.pattern, lambda action: _output(action["code"].strip(), value_of))


def _output(code: str, value_of: Callable[[str], str]) -> str:
    """Return the text that one action prints. A comment or an assignment prints nothing."""
    if _SILENT.match(code):
        return ""
    if constant := _CONSTANT.fullmatch(code):
        return constant[1] or constant[2] or ""
    if field := _FIELD.fullmatch(_CONVERSIONS.sub("", code).strip()):
        return value_of(field[1] or field[2])
    # A function's result has a name of its own, because it differs from the field. Its constants may be secret.
    return value_of("_".join(re.findall(r"\w+", _CONSTANT.sub("", code))) or "expression")


def entries_of(output: Scalar) -> dict[str, Scalar] | None:
    """Return the keys and values in the output of a template, or None if it is not a mapping with known keys."""
    try:
        documents = parse_values(output.source._replace(text=Text(output.value)))
    except Invalid:
        return None  # The operator refuses the text, or an unknown value completes it.
    if len(documents) != 1 or not isinstance(mapping := documents[0], Table):
        return None
    entries = {}
    for key, value in mapping.items():
        if mapping.at[key].unset or not isinstance(value, Scalar):
            return None
        span = output.locate(value.start, value.end)
        start, end = (output.source.text.starts[line - 1] + column - 1 for line, column in span)
        entries[key] = Scalar(value.value, output.source, start, end)
    return entries
