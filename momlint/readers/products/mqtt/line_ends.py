"""Finds the carriage returns that an editor shows as line ends, and Mosquitto does not.

Mosquitto splits its files only at line feeds. With the line ends of classic Mac OS, a file is therefore one line, and
one that starts with a comment has no settings at all.
"""

from __future__ import annotations

import re
from typing import Final

from momlint.model.network.locations import At
from momlint.source.decoding import Text

CONVERT: Final = "convert the line ends to LF"
#: A line that no line feed ends, and the next one that is not blank.
_JOINED_LINES: Final = re.compile(r"(?<![^\r\n])([^\r\n]*)\r(?=[ \t\r]*([^\s]))")


def first_joined_line(text: Text, number: int = 0) -> At | None:
    """Return the first line that Mosquitto joins with the next, unless both are comments. `number` is the text's."""
    if "\r" not in text.text:
        return None
    for match in _JOINED_LINES.finditer(text.text):
        line = match[1].strip()
        if line and not (line.startswith("#") and match[2] == "#"):
            row = len(re.findall(r"\r\n?|\n", text.text[: match.start()]))
            return At(row, 0, row, len(match[1]), number)
    return None
