"""Finds the lines that continue a shell command or a quoted value."""

from __future__ import annotations

import re

from momlint.source.decoding import Text

#: The number of characters that are searched for the end of a statement.
_MAX_CHARACTERS = 20_000
#: Text up to a comment or a line break that is neither quoted nor escaped.
_STATEMENT = re.compile(r"""(?:\\\r?.|\b'\b|'[^']*+'|"(?:[^"\\]|\\.)*+"|(?<=\S)#|[^\n'"#\\])*+""", re.DOTALL)
#: The start of a here-document, such as `<<EOF` or `<<-'EOF'`, but not `<<<word`. Group 1 is the delimiter.
_HERE_DOCUMENT = re.compile(r"""(?<!<)<<-? *["'\\]?(\w+)""")


def continuation(text: Text, line: int) -> int:
    """Return how many lines continue the 1-based `line` through backslashes, quotes or a here-document."""
    if line > len(text.starts):
        return 0
    rest = text.text[text.starts[line - 1] : text.starts[line - 1] + _MAX_CHARACTERS]
    end = match.end() if (match := _STATEMENT.match(rest)) else 0
    opening = _HERE_DOCUMENT.search(rest, 0, end)
    if opening and (closing := re.compile(rf"(?m)^[ \t]*{opening[1]}\r?$").search(rest, opening.end())):
        end = max(end, closing.end())
    return rest.count("\n", 0, end)
