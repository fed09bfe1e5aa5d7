"""Shows only the words that momlint has understood, in a file that is not a topology file.

A damaged line or a neutral name hides a password from every pattern, so such a file is masked by default. In
``farm1 up=hub code=Zx4heron``, an excerpt shows the keys and the two brokers, and prints ``code=***``.

A *word* is a run of letters and digits. It is shown if no pattern takes it for a secret, and it is one of these:

- a word that a reader knows, from ``known_words.txt``;
- a part of a value that a reader has taken for a host, a port, a topic or the name of an object;
- a part of a key, of a variable's name or of a file's name;
- the first value of a setting that holds a quantity, an address or a name;
- a slip of a known word that stands beside it in a key, or of a word that the finding offers.

The same holds for messages. ``Mosquitto has no setting `Zx4heron` `` would print a password that has slipped onto its
own line. A message about refused or unevaluated input may quote a word of its file only if an excerpt of that file
could show it.
"""

from __future__ import annotations

import os
import re
from bisect import bisect_right
from collections.abc import Collection, Iterable, Iterator, Sequence, Set
from functools import cache, partial
from itertools import islice
from typing import Final

from momlint.base.spelling import is_near
from momlint.findings import Finding, Problem
from momlint.findings.masking.harmless import is_plain_setting
from momlint.findings.masking.text import WORD_PATTERN, MaskedLines, RemaskedLines, mask_lines, words_in

#: This many occurrences of a word are compared with the excerpts of their lines.
_MAX_OCCURRENCES: Final = 20
#: A longer line is cut to this many characters on each side of the word.
_NEARBY: Final = 500

WORD: Final = re.compile(WORD_PATTERN)
#: A word of this length, such as a QoS or a flag, is too short to be a secret.
_SHORT: Final = 2
#: A known word may end in a small number, as in `kafka1`.
_NUMBERED: Final = re.compile(r"([a-z]++)\d{1,2}")
#: A name has words of letters, each with at most two digits at its end. Few generated passwords have that form.
_NAME: Final = r"(?:[A-Za-z]++\d{0,2}+|\d{1,2}+)(?:[._/>-]++(?:[A-Za-z]++\d{0,2}+|\d{1,2}+))*+"
#: A key with its separator. Text that follows another separator is a value.
_KEY: Final = re.compile(
    r"""(?:^|(?<=[\s{\[,;(?&]))(?<![:=] )(?<!\*[ ,;])\\?["']?(?:--?D?|\$)?"""
    rf"""(?P<name>{_NAME})(?:\\?["'] *+[:=]|:(?=\s|$)| *+=(?=[^=]))"""
)
#: A key that only spaces separate from its value: a directive at the start of a line, an option or an XML element.
_SPACED_KEY: Final = re.compile(rf"(?:^\s*+|(?<=\s)--)(?P<name>{_NAME})[ \t]|<(?P<element>{_NAME})>")
#: The first value after a key. A line that has lost its end or a quote continues with other text.
_FIRST_VALUE: Final = re.compile(r"""[ \t]*+\[?\\?["']?(?P<value>[^\s"'=<]++)(?![=])""")
#: A key whose value holds variables. Their author chooses the names, so a name says nothing about its value.
_ENVIRONMENT: Final = re.compile(r"""(?i:env|environment|vars|variables|literals|(?<!meta)data)["']?\s*+[:=]""")
#: Patterns whose group `name` names an element, a variable or a file.
_REFERENCES: Final = (
    re.compile(r"\$[{(](?:env[:.])?(?P<name>[\w.:]*?\w)(?=[})\[(]|:?[-=?+]|:[^:]|,)"),
    re.compile(r"(?<![^\W_])\$(?P<name>[A-Z][A-Z\d_]*+)(?![^\W_])"),
    re.compile(r"\{[{%]-?\s*+(?P<name>[^{}\"'%]++)"),
    re.compile(r"(?<![\w.])(?P<name>(?:var|local|each|module|data|[a-z]++_[a-z_]++)\.[a-z_][\w-]*+(?:\.[a-z_]\w*+)*+)(?![\w.-])"),
    re.compile(r"(?:!(?:Ref|GetAtt)\s++|(?<=[:-] )[&*](?=[a-z_-]++(?:\s|$)))(?P<name>[\w.-]++)"),
    # A path that starts at a folder, or that ends in the extension of a file.
    re.compile(r"(?<![\w./-])(?P<name>(?:\.\.?/|/(?:etc|var|opt|usr|run|srv|mnt|tmp)/)[\w./-]*+)"),
    re.compile(
        r"(?<![\w./-])(?P<name>[\w./-]{1,200}\.(?:conf|config|crt|env|ini|j2|jks|json|key|p12|pem|properties|py|sh|tf"
        r"|tftpl|toml|tpl|txt|xml|ya?ml))(?![\w-])"
    ),
    # The object that a command creates.
    re.compile(r"""\b(?:stream|consumer) (?:add|create) ["']?(?P<name>[\w./-]++)(?![\w=])"""),
    # A placeholder that the user must replace, such as `<HUB_HOST>`.
    re.compile(r"<(?P<name>[A-Z]++(?:_[A-Z]++)++)>"),
    # The name of an XML element.
    re.compile(rf"(?<![^\s>])</?(?P<name>{_NAME})(?=[\s/>])"),
    # The labels of a block in HCL, such as `resource "kafka_topic" "orders" {`.
    re.compile(r"""^\s*+[a-z_]++(?P<name>(?: ++"[\w.-]++")++) ++\{"""),
)  # fmt: skip
#: A secret's name with its value joined to it, as in `passwordsesame`.
_JOINED_SECRET: Final = re.compile(r"(?i)(?:password|passwd|secret|token|cookie)[a-z]{3}")


def excerpt_lines(lines: Sequence[str], stated: Collection[str] = ()) -> Sequence[str]:
    """Return what an excerpt may show of a file. `stated` are the masked texts that the output prints beside it."""
    masked = mask_lines(lines)
    if masked.read_words is None:
        return masked
    return RemaskedLines(masked, partial(understood_parts, harmless=masked.read_words | words_in(stated)))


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


def texts_of(finding: Finding | Problem) -> Iterator[str]:
    """Yield the sentences of a finding."""
    yield from (finding.message, finding.help, finding.label)
    yield from (related.message for related in finding.related)
    if isinstance(finding, Finding):
        yield from (step.message for step in finding.steps)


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


@cache
def _known_words() -> frozenset[str]:
    with open(os.path.join(os.path.dirname(__file__), "known_words.txt"), encoding="utf-8") as stream:
        return frozenset(stream.read().split())


def is_known(word: str) -> bool:
    """Return whether a word may be shown wherever it stands."""
    lower = word.lower()
    if len(lower) <= _SHORT or lower in _known_words():
        return True
    numbered = _NUMBERED.fullmatch(lower)
    return numbered is not None and (len(numbered[1]) <= _SHORT or numbered[1] in _known_words())


def is_slip_of(word: str, offered: Iterable[str]) -> bool:
    """Return whether a word is so close to one that momlint offers that it can hold no secret."""
    for meant in offered:
        slips = 1 if len(meant) < 6 else 2
        if len(meant) > _SHORT and is_near(word, meant, slips):
            return True
    return False


def understood_parts(line: str, harmless: Set[str]) -> str:
    """Return a line with asterisks for each word that is neither known, `harmless` nor explained by its place."""
    explained = bytearray(len(line))
    for start, end in _explained_ranges(line):
        explained[start:end] = b"\1" * (end - start)

    def shown(match: re.Match[str]) -> str:
        word = match[0]
        if word in harmless or is_known(word):
            return word
        if explained[match.start()] and explained[match.end() - 1] and not _JOINED_SECRET.search(word):
            return word
        return "*" * len(word)

    return WORD.sub(shown, line)


def _explained_ranges(line: str) -> Iterator[tuple[int, int]]:
    """Yield the offsets of the keys and references in a line, and of the values of harmless settings."""
    for reference in _REFERENCES:
        yield from (match.span("name") for match in reference.finditer(line))
    has_variables = _ENVIRONMENT.search(line) is not None
    for key in _KEY.finditer(line):
        yield key.span("name")
        if not has_variables:
            yield from _harmless_value(line, key["name"], key.end())
    for key in _SPACED_KEY.finditer(line):
        if key["name"] and _is_misspelt_key(key["name"]):
            yield key.span("name")
        yield from _harmless_value(line, key["name"] or key["element"], key.end())


def _harmless_value(line: str, key: str, offset: int) -> Iterator[tuple[int, int]]:
    value = _FIRST_VALUE.match(line, offset)
    if value is not None and is_plain_setting(key, value["value"]):
        yield value.span("value")


def _is_misspelt_key(key: str) -> bool:
    """Return whether a key of several words has one unknown word, which is a slip of a known one."""
    words = WORD.findall(key)
    unknown = [word for word in words if not is_known(word)]
    if len(words) < 2 or len(unknown) != 1:
        return False
    return any(is_near(unknown[0], known, 1) for known in _known_words())
