"""Evaluates ``echo`` and ``printf``."""

from __future__ import annotations

import re
from collections.abc import Sequence

from momlint.readers.formats.scripts.shell.arithmetic import integer
from momlint.readers.formats.scripts.shell.expansion import OUTPUT
from momlint.readers.formats.scripts.shell.state import Shell
from momlint.readers.formats.scripts.shell.strings import Str
from momlint.readers.formats.scripts.shell.syntax import Status
from momlint.readers.formats.scripts.shell.words import ESCAPE, unescape

_DIRECTIVE = re.compile(ESCAPE + r"""|\\["']|%([-0]?[0-9]{0,3})(.)""")


def echo(shell: Shell, words: Sequence[Str]) -> Status:
    """Print words. Outside Bash, escapes are interpreted without ``-e``, as Dash does."""
    flags = ""
    while words and re.fullmatch("-[neE]+", words[0].value):
        flags, words = flags + words[0].value, words[1:]
    text = shell.at.join(words, " ")
    if "e" in flags or (r"\n" in text.value and not shell.get("BASH")):
        text = text.sub(ESCAPE, unescape)
    shell.stdout.append(text if "n" in flags else text.plus("\n"))
    return True


def printf(shell: Shell, words: Sequence[Str]) -> Status:
    """Print formatted text, or assign it with ``-v``."""
    name = words[1].value if len(words) > 1 and words[0].value == "-v" else ""
    words = words[2:] if name else words
    waiting = [*reversed(words[1:] if words and words[0].value == "--" else words)]
    if not waiting:
        return False
    template, parts = waiting.pop(), []

    def convert(match: re.Match[str]) -> str | Str:
        if match[2] in (None, "%"):
            return match[2] or unescape(match)
        value = waiting.pop() if waiting else template.with_value("")
        if match[2] in "di" and (number := integer(value.value or "0")) is not None:
            return f"%{match[1]}d" % number
        if match[2] not in "sb":
            return value.unknown(OUTPUT) if value.known else value
        value = value.sub(ESCAPE, unescape) if match[2] == "b" else value
        return value if re.search(r'\s|":', value.value) and not match[1] else f"%{match[1]}s" % value.value

    # printf repeats its template until it has used all arguments.
    while True:
        count = len(waiting)
        shell.spend(1, template)
        parts.append(template.sub(_DIRECTIVE, convert))
        if len(waiting) in (0, count):
            break
    if name:
        shell.assign(name, template.join(parts))
    else:
        shell.stdout += parts
    return True
