"""Lists the one-line mistakes that someone could make in the files of a deployment.

The mistakes depend on no format. They change the names, numbers and keywords in a line, or delete the line.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence

from bench.mistakes.making import TOPOLOGY, Mistake, typos

#: The kind of mistake, a pattern, and the text that replaces it.
_SLIPS = (
    ("keyword", r"(?<=[ :])out\b", "in"),
    ("keyword", r"(?<=[ :])out\b", "both"),
    ("keyword", r"(?<=[# ] )in\b|(?<=direction: )in\b", "out"),
    ("keyword", r"\btrue\b", "false"),
    ("keyword", r"\bfalse\b", "true"),
    ("keyword", r"\bread\b(?!\")", "write"),
    ("keyword", r"\bwrite\b(?!\")", "read"),
    ("keyword", r"(?<=type: )topic\b|(?<=\"type\": \")topic\b", "direct"),
    ("keyword", r"\bmulticast\b", "closest"),
    ("number", r"(?<![\w.-])(\d\d)(\d)(?!\2)(\d)(\d?)(?![\w.-])", r"\1\3\2\4"),
    ("number", r"(?<![\w.-])(\d)(?!\1)(\d)(\d{2,3})(?![\w.-])", r"\2\1\3"),
    ("number", r"(?<=[ \"])[23](?=$|[\" ,}])", "1"),
    ("number", r"(?<=[ \"])1(?=$|[\" ,}])", "0"),
    ("pattern", r"/#", ""),
    ("pattern", r"/#", "/+"),
    ("pattern", r"[\w/+]+/#", "#"),
    ("pattern", r"/(?=$|\")", ""),
    ("pattern", r"\.(?:>|&gt;)", ".*"),
    ("pattern", r"\.\*", ""),
)


def word_pattern(word: str) -> re.Pattern[str]:
    """Return a pattern that matches the word, unless a letter or a digit continues it."""
    return re.compile(rf"(?<![A-Za-z0-9]){re.escape(word)}(?![A-Za-z0-9])")


def is_deployed(file: str) -> bool:
    """Tell a file of the deployment from the topology file and its sheets."""
    return file != TOPOLOGY and not file.endswith(".csv")


def line_mistakes_in(files: Mapping[str, str], names: Sequence[Sequence[str]]) -> list[Mistake]:
    """Return all mistakes in the deployed files. Each list in `names` has names that someone could mix up."""
    mistakes = []
    for file in filter(is_deployed, files):
        lines = files[file].splitlines()
        for number, line in enumerate(lines, 1):
            if line.lstrip().startswith("#"):
                continue
            wrong_names = list(_wrong_names(line, names))
            for kind, text in (*wrong_names, *_slips(line)):
                mistakes.append(Mistake(kind, file, number, text))
            if wrong_names and not line.endswith((":", "{", "[", "\\")):
                mistakes.append(Mistake("deleted line", file, number, None))
    return list(dict.fromkeys(mistakes))


def _wrong_names(line: str, names: Sequence[Sequence[str]]) -> Iterator[tuple[str, str]]:
    for similar in names:
        for name in similar:
            misspelt = list(typos(name)) or [name[1] + name[0] + name[2:]]
            for match in word_pattern(name).finditer(line):
                before, after = line[: match.start()], line[match.end() :]
                yield from (("typo", before + wrong + after) for wrong in misspelt if wrong != name)
                yield from (("other name", before + other + after) for other in similar if other != name)


def _slips(line: str) -> Iterator[tuple[str, str]]:
    for kind, pattern, replacement in _SLIPS:
        for match in re.finditer(pattern, line):
            yield kind, line[: match.start()] + match.expand(replacement) + line[match.end() :]
