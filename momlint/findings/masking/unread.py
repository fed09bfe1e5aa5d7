"""Finds the words that a message quotes from input that momlint has not understood.

``Mosquitto has no setting `Zx4heron` `` would print a password that has slipped onto its own line. A message about
refused or unevaluated input may quote a word of its file only if an excerpt of that file could show it.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterable, Iterator, Sequence
from itertools import islice
from typing import Final

from momlint.findings import Finding, Problem
from momlint.findings.masking.text import MaskedLines, words_in
from momlint.findings.masking.understood import WORD, is_known, is_slip_of, understood_parts

#: This many occurrences of a word are compared with the excerpts of their lines.
_MAX_OCCURRENCES: Final = 20
#: A longer line is cut to this many characters on each side of the word.
_NEARBY: Final = 500


def texts_of(finding: Finding | Problem) -> Iterator[str]:
    """Yield the sentences of a finding."""
    yield from (finding.message, finding.help, finding.label)
    yield from (related.message for related in finding.related)
    if isinstance(finding, Finding):
        yield from (step.message for step in finding.steps)


def unread_quotes(finding: Finding | Problem, files: Sequence[MaskedLines]) -> set[str]:
    """Return the words of `finding` that stand in `files` only where an excerpt masks them. None is a topology file."""
    texts = [*texts_of(finding), *(value for value in finding.data.values() if isinstance(value, str))]
    quotes = [quote for text in texts for quote in text.split("`")[1::2]]
    hidden = set()
    for word in words_in(texts):
        if is_known(word) or is_slip_of(word, _offered(quotes)):
            continue
        shown = [_is_shown(word, lines) for lines in files]
        if False in shown and True not in shown:
            hidden.add(word)
    return hidden


def _offered(quotes: Iterable[str]) -> Iterator[str]:
    """Yield the known words of some quotations, and each known quotation without its punctuation."""
    for quote in quotes:
        words = WORD.findall(quote)
        yield from filter(is_known, words)
        if all(map(is_known, words)):
            yield "".join(words)


def _is_shown(word: str, lines: MaskedLines) -> bool | None:
    """Return whether an excerpt shows a word in some line, or None if the file lacks it.

    A message may shorten a word or change its case, so a part of a longer word counts too.
    """
    assert lines.read_words is not None
    if word in lines.read_words:
        return True
    is_shown = None
    for offset in islice(_occurrences(word, lines), _MAX_OCCURRENCES):
        number = bisect_right(lines.starts, offset) - 1
        column = offset - lines.starts[number]
        start = max(0, column - _NEARBY)
        nearby = understood_parts(lines[number][start : column + _NEARBY], lines.read_words)
        if "*" not in nearby[column - start : column - start + len(word)]:
            return True
        is_shown = False
    return is_shown


def _occurrences(word: str, lines: MaskedLines) -> Iterator[int]:
    """Yield the offsets of a word. A number that is only a part of a longer word is a count or a line number."""
    text = lines.lower_text
    wanted = word.encode("ascii", "replace").lower().decode()
    offset = text.find(wanted)
    while offset >= 0:
        end = offset + len(wanted)
        is_whole = not text[offset - 1 : offset].isalnum() and not text[end : end + 1].isalnum()
        if is_whole or not word.isdigit():
            yield offset
        offset = text.find(wanted, end)
