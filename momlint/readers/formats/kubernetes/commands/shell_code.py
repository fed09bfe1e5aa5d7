"""Extracts the shell code of Makefiles. Each character keeps its location."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Mapping

from momlint.readers.formats.scripts.shell.strings import Str

#: A Make assignment, such as ``export HOST ?= mq``. The groups hold ``export``, the name and the value.
_ASSIGNMENT = re.compile(r"(?m)^(export +)?(\w++) *[:?]*= *([^\r\n#]*)")


def recipes(makefile: Str, given: Mapping[str, str]) -> Iterator[Str]:
    """Yield a Makefile's assignments and recipe lines, except for the recipes in a conditional block.

    A variable stays unknown if it has several assignments, or if an included file may override it.
    """
    last_include = max((include.start() for include in re.finditer(r"(?m)^[-s]?include ", makefile.value)), default=-1)
    counts = Counter(re.findall(r"""\b(\w++) *+[:?+]*+=(?!["']?\$[({]\1\b)""", makefile.value))
    if re.search(r"(?m)^(?:export\s*$|\.EXPORT_ALL_VARIABLES)", makefile.value):
        yield makefile.with_value("set -a")
    for match in _ASSIGNMENT.finditer(makefile.value):
        may_be_overridden = match.start() < last_include or (last_include >= 0 and "?=" in match[0])
        if counts[match[2]] == 1 and match[2] not in given and not may_be_overridden:
            yield _as_shell(makefile.cut(*match.span()).with_value(f'{match[1] or ""}{match[2]}="{match[3].strip()}"'))
    yield from makefile.find_all(r"(?m)^export [\w ]++(?=\r?$)")
    depth = 0
    for line in makefile.find_all(r"(?m)^\t(?:.*\\\r?\n)*+.*|^ *+(?:ifn?(?:eq|def)|endif)\b"):
        if not line.value.startswith("\t"):
            depth += -1 if line.value.endswith("endif") else 1
        elif depth == 0:
            yield _as_shell(line.sub(r"^[\s@+-]+", lambda _: "( ")).plus("\n)")


def _as_shell(line: Str) -> Str:
    return line.sub(r"\$\$|\$\((\w+)\)", lambda match: f"${{{match[1]}}}" if match[1] else "$")
