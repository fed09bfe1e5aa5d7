"""Locate the values of Kubernetes Secrets in YAML and JSON."""

from __future__ import annotations

import re
from collections.abc import Iterator
from itertools import pairwise

from momlint.findings.masking.settings import Range

#: The `data` or `stringData` field, with its values in `flow` (within braces) or `block` (the indented lines below).
_FIELD = re.compile(
    r"""(?m)\b(?:data|stringData)["']? *: *(?P<flow>\{(?:[^{}"]|"(?:[^"\\]|\\.)*+")*+)"""
    r"|^(?P<indent> *+)(?P<item>- )?(?:data|stringData) *:(?! *\{).*"
    r"(?P<block>(?:\n(?:(?P=indent)(?(item)  ) .*| *#.*| *$))*+)"
)
#: A value of `data`, or one line of such a value.
_BASE64 = re.compile(r"""(?m)(?::[ \t]*+["']?|^[ \t]++)((?:[A-Za-z0-9+/=]{4})++)(?=["']?[ \t]*(?:$|[,#}]))""")
#: A value of `stringData` that is one word. A URL keeps its host, which findings refer to.
_WORD = r"""[\w."'-]{1,255}+: ++["']?+(?![|>]|\S{0,20}://)((?:(?!, )[^\s"'])++)["']?(?= *(?:$|[,#]))"""
_LONG_BASE64 = re.compile(r"(?<![\w+/.-])[A-Za-z0-9+/]{60,}+=*")


def manifest_secrets(text: str) -> Iterator[Range]:
    """Yield the values in each document that has a Secret. A config in plain text is masked like any other."""
    if "Secret" not in text and "binaryData" not in text:
        return
    document_starts = [0, *(match.start() for match in re.finditer(r"\n---", text))]
    for start, end in pairwise([*document_starts, len(text)]):
        if re.search(r"""kind["']? *: *["']?Secret\b|binaryData""", text[start:end]):
            yield from (match.span() for match in _LONG_BASE64.finditer(text, start, end))
            for field in _FIELD.finditer(text, start, end):
                values = _values(field).finditer(text, *field.span("flow" if field["flow"] else "block"))
                yield from (match.span(1) for match in values)


def _values(field: re.Match[str]) -> re.Pattern[str]:
    """Return the pattern for the values in a match of `_FIELD`. Its first group is the value."""
    if field[0].lstrip(" -").startswith("data"):
        return _BASE64
    first_key = re.search(r"\n( ++)[^\s#]", field["block"] or "")
    if first_key:
        # Lines that are indented further belong to an embedded file.
        return re.compile(rf"(?m)^{first_key[1]}{_WORD}")
    return re.compile(rf"(?m)(?<=[\s,{{]){_WORD}")
