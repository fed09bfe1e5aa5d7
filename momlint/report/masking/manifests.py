"""Locate the values of Kubernetes Secrets in YAML and JSON."""

from __future__ import annotations

import contextlib
import re
from collections.abc import Iterator
from itertools import accumulate, pairwise
from typing import Any

from momlint.report.masking.settings import Range

#: A field with its flow mapping, or with the more deeply indented lines after it.
_FIELD = re.compile(
    r"""(?m)\b(?:data|stringData)["']? *: *(?P<flow>\{(?:[^{}"]|"(?:[^"\\]|\\.)*+")*+)"""
    r"|^(?P<indent> *+)(?P<item>- )?(?:data|stringData) *:(?! *\{).*"
    r"(?P<block>(?:\n(?:(?P=indent)(?(item)  ) .*| *#.*| *$))*+)"
)
_BASE64 = re.compile(r"""(?m)(?::[ \t]*+["']?|^[ \t]++)((?:[A-Za-z0-9+/=]{4})++)(?=["']?[ \t]*(?:$|[,#}]))""")
#: A value of `stringData` that is one word. A URL keeps its host, which findings refer to.
_WORD = r"""[\w."'-]{1,255}+: ++["']?+(?![|>]|\S{0,20}://)([^\s"']++)["']?(?= *(?:$|[,#]))"""
_LONG_BASE64 = re.compile(r"(?<![\w+/.-])[A-Za-z0-9+/]{60,}+=*")
#: A value is shown if it is a broker's configuration or a URL. Patterns mask the secrets inside it.
_CONFIG_KEY = re.compile(r".*\.(?:conf|config|cfg|hocon|json|properties|sh|toml|xml|ya?ml)")
_URL = re.compile(r"\w{1,20}://\S*")
_MAX_DEPTH = 100


def manifest_secrets(text: str) -> Iterator[Range]:
    """Yield the values in each document that has a Secret. A config in plain text is masked like any other."""
    if "secretGenerator" in text or ("Secret" in text and "stringData" in text):
        yield from _parsed_values(text)
    if "Secret" not in text and "binaryData" not in text:
        return
    for start, end in pairwise([0, *(match.start() for match in re.finditer(r"\n---", text)), len(text)]):
        if re.search(r"""kind["']? *: *["']?Secret\b|binaryData""", text[start:end]):
            yield from (match.span() for match in _LONG_BASE64.finditer(text, start, end))
            for field in _FIELD.finditer(text, start, end):
                values = _values(field).finditer(text, *field.span("flow" if field["flow"] else "block"))
                yield from (match.span(1) for match in values)


def _parsed_values(text: str) -> Iterator[Range]:
    """Yield the values of ``stringData`` and the literals of ``secretGenerator``, in any YAML style except blocks."""
    starts = list(accumulate((len(line) + 1 for line in text.split("\n")), initial=0))
    for path, scalar in _scalars(re.sub("[\r\x85\u2028\u2029]", " ", text)):
        start, end = (
            starts[min(mark.line, len(starts) - 1)] + mark.column for mark in (scalar.start_mark, scalar.end_mark)
        )
        if scalar.style in ("'", '"'):
            start, end = start + 1, end - 1
        if path[-2:-1] == ["stringData"]:
            key, value = path[-1], scalar.value
        elif "secretGenerator" in path and path[-2:-1] == ["literals"]:
            key, _, value = scalar.value.partition("=")
            start = max(start, text.find("=", start, end) + 1)
        else:
            continue
        if not (scalar.style in ("|", ">") or _CONFIG_KEY.fullmatch(key) or _URL.fullmatch(value)):
            yield start, end


def _scalars(text: str) -> Iterator[tuple[list[str], Any]]:
    """Yield the event of each scalar value with the keys that lead to it. A list item has an empty key."""
    import yaml

    path: list[str] = []
    # For each open collection, the number of nodes in a mapping so far, or None for a list.
    counts: list[int | None] = []
    with contextlib.suppress(yaml.YAMLError, UnicodeError):  # The patterns cover a malformed file.
        for event in yaml.parse(text, getattr(yaml, "CSafeLoader", yaml.SafeLoader)):
            if isinstance(event, yaml.CollectionEndEvent):
                del path[-1], counts[-1]
            elif isinstance(event, yaml.NodeEvent):
                is_key = False
                if counts and (count := counts[-1]) is not None:
                    counts[-1], is_key = count + 1, count % 2 == 0
                if isinstance(event, yaml.CollectionStartEvent):
                    path.append("")
                    counts.append(0 if isinstance(event, yaml.MappingStartEvent) else None)
                elif isinstance(event, yaml.ScalarEvent) and is_key:
                    path[-1] = event.value
                elif isinstance(event, yaml.ScalarEvent):
                    yield path, event
            if len(path) > _MAX_DEPTH:
                return


def _values(field: re.Match[str]) -> re.Pattern[str]:
    if field[0].lstrip(" -").startswith("data"):
        return _BASE64
    first = re.search(r"\n( ++)[^\s#]", field["block"] or "")
    return re.compile(rf"(?m)^{first[1]}{_WORD}" if first else rf"(?m)(?<=[\s,{{]){_WORD}")
