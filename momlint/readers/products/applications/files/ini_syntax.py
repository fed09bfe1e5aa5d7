"""Parses INI and similar files with one setting on each line. `configparser` keeps no locations.

A section is ``[name]``, or a block from ``name {`` to ``}``, as in HOCON and Logstash. Other lines are skipped.
"""

from __future__ import annotations

import re
from typing import Final

from momlint.source.values import PackagingFile, Scalar, Table
from momlint.source.yaml_values import MAX_DEPTH

_SECTION: Final = re.compile(r"\s*+\[++([^\[\]]++)\]")
_BLOCK: Final = re.compile(r'\s*+"?([\w.-]++)[^{}#;]*+\{\s*+$')
_SETTING: Final = re.compile(r'\s*+(?:export )?"?(\w[\w. -]*+)"?\s*+(?:=>|[=:])\s*+')
_QUOTED: Final = re.compile(r"""("[^"]*+"|'[^']*+')[,;]?\s*+(?:[#;]|//|$)""")
_CONTINUATION: Final = re.compile(r"\s++\w[^\s={}]*+(?<!:)\s*+")
_COMMENT: Final = re.compile(r"\s[#;]")
_HOCON_COMMENT: Final = re.compile(r"\s(?:[#;]|//)")
#: HOCON's ``${?NAME}`` keeps the earlier value of its key if the variable is not set.
_OPTIONAL: Final = re.compile(r"\$\{\?([\w.]+)\}")


def parse_ini(source: PackagingFile) -> Table:
    """Return the settings of a file by their dotted keys."""
    settings = Table()
    sections: list[str] = []
    key, margin = "", 0
    for line, start in zip(source.text.lines, source.text.starts, strict=False):
        indent, so_far = len(line) - len(line.lstrip()), settings.scalar(key)
        if so_far and indent > margin and _CONTINUATION.fullmatch(line):
            # As in configparser, an indented line continues the value. Applications split such a value into a list.
            item = _value(line[indent:], source, start + indent)
            settings[key] = so_far.with_value(f"{so_far.value.rstrip(',')},{item.value}") if so_far.value else item
        elif section := _SECTION.match(line):
            key = ""
            sections = [] if section[1] == "DEFAULT" else [section[1].strip()]
        elif block := _BLOCK.match(line):
            key = ""
            sections.append(block[1])
        elif line.lstrip().startswith("}") and not line.rstrip().endswith("{"):
            del sections[-1:]
        elif setting := _SETTING.match(line):
            key = ".".join((*sections[:MAX_DEPTH], setting[1].strip()))
            margin = indent
            value = _value(line[setting.end() :], source, start + setting.end())
            if optional := _OPTIONAL.fullmatch(value.value):
                earlier = settings.scalar(key) or value.with_value("")
                value = earlier.with_value(f"${{{optional[1]}:{earlier.value}}}")
            settings.put(value.with_value(key), value)
    return settings


def _value(written: str, source: PackagingFile, start: int) -> Scalar:
    if quoted := _QUOTED.match(written):
        return Scalar(quoted[1][1:-1], source, start, start + len(quoted[1]))
    comment = _HOCON_COMMENT if source.file.endswith(".conf") else _COMMENT
    text = comment.split(written, maxsplit=1)[0].rstrip()
    return Scalar(text, source, start, start + len(text))
