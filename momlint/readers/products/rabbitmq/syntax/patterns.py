"""Compiles the regular expressions of policies and permissions, and finds names that they match.

The patterns are untrusted input, so `safe_pattern` refuses those that could take exponential time.

`PermissionNameIndex` and `PolicyPatternIndex` avoid comparing every pattern with every name. A *piece* is a substring
of three characters. A pattern is compared only with the names that contain the rarest of the pieces that it requires.
"""

from __future__ import annotations

import re
import string
import warnings
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from functools import cached_property, lru_cache
from typing import Final

from momlint.base.phrasing import phrase
from momlint.base.spelling import WORD, is_slip
from momlint.model.network.locations import Token
from momlint.readers.products.builder import BrokerBuilder
from momlint.source.placeholders import unknown_names

#: The index holds the pieces of each name that have this length.
_PIECE: Final = 3
#: An index is not worth building for fewer names or patterns.
_FEWEST_INDEXED: Final = 50
#: Captures each character that a pattern requires. It skips classes, counts and optional characters.
_REQUIRED: Final = re.compile(r"(?:([\w:/@ -])|\\(\W))(?![*?{])|\[(?:[^]\\]|\\.)*\]|\{[^}]*\}|\\.|.")
#: An escape that continues after its letter, such as ``\x41``.
_LONG_ESCAPE: Final = re.compile(r"\\[xuUN0]")

# Nested repetitions, repeated alternatives and back references can take exponential time.
_SLOW: Final = re.compile(r"[*+}?|][^()]*\)\s*[*+{]|\)\)+[*+{]|\\[1-9]|\(\?(?![:i=!])")
_OPEN: Final = re.compile(r"(?<!\\)[*+{]")
#: Matches an innermost group, such as ``(?:a|b)``. Group 1 holds the optional marker ``?:``, and group 2 holds ``a|b``.
_GROUP: Final = re.compile(r"(?<!\\)\((\?(?:i?:|[i=!]|P<\w+>))?((?:[^()\\]|\\.)*+)\)\??")
#: Matches a character, class or escape with its repetition, such as ``[a-z]+`` or ``x{2,4}``. The groups hold the atom,
#: the operator ``*``, ``+`` or ``?``, and the minimum count in braces.
_ATOM: Final = re.compile(r"(\[\^?\]?(?:[^\]\\]|\\.)*+\]|\\.|.)(?:([*+?])|\{([0-9]{1,2})[0-9,]*\})?[?+]?")
_CHARACTERS: Final = f"x1{string.ascii_letters}{string.digits}._-/:{string.punctuation} "
#: What can match in only one way: an escaped sign, a class that lists letters and digits, or a named group's text.
_FIXED_TEXT: Final = re.compile(r"\\\W|\[[A-Za-z0-9]+\]|\(\?P=\w+\)")
#: The start of a plain, negative, named or conditional group, the end of a group, or another operator.
_LIST_OPERATOR: Final = re.compile(r"\((?:\?[:!]|\?P<\w+>|\?\(\w+\))?|\)\??|\.\*|[|*+?{[\\]")
_CONDITION: Final = re.compile(r"(?<!\\)\(\?\(\w+\)")
_LONGEST_NAME: Final = 255
_MOST_WAYS: Final = 100_000
_LONGEST_LIST: Final = 65_536
_MAX_EXAMPLES: Final = 8
_MAX_ALTERNATIVES: Final = 200
#: The words of a pattern, after skipping its escapes, classes and counts.
_LITERAL: Final = re.compile(r"\\.|\[[^]]*\]|\{[^}]*\}|([A-Za-z0-9]+)")


def compile_pattern(broker: BrokerBuilder, pattern: Token) -> re.Pattern[str] | None:
    """Compile a policy's regular expression. Return None if it is unknown, unsupported or could be very slow."""
    text = pattern.text
    if unknown_names(text):
        return None  # Reading the value has reported it.
    if text.startswith(("*", "+", "?")):
        message = phrase("invalid-policy-pattern", pattern=text[:80])
        broker.report("MOM813", pattern.at, message, "write `.*` to match any text")
        return None
    compiled = safe_pattern(text)
    if compiled is None:
        broker.incomplete(
            pattern.at,
            phrase("unsupported-policy-pattern", pattern=text[:80]),
            "use at most three repetitions, and no nested repetitions, back references or POSIX classes",
        )
    return compiled


class PermissionNameIndex:
    """A set of exchange or queue names."""

    def __init__(self, names: Iterable[str]) -> None:
        self._names = sorted(set(names))

    def matching(self, pattern: str) -> list[str]:
        """Return the names that a pattern matches, in order. `safe_pattern` must support it."""
        compiled = safe_pattern(pattern or "^$")
        assert compiled is not None
        return [name for name in self._candidates(pattern or "^$") if compiled.search(name[:255])]

    def _candidates(self, pattern: str) -> Sequence[str]:
        texts = _indexable_alternatives(pattern) if len(self._names) >= _FEWEST_INDEXED else None
        if texts is None:
            return self._names
        candidates: set[str] = set()
        for text in texts:
            if text != "^$":
                holders = [self._holders.get(piece, []) for piece in _required_pieces(text)]
                rarest: list[str] = min([self._names, *holders], key=len)
                candidates.update(rarest)
        return sorted(candidates)

    @cached_property
    def _holders(self) -> dict[str, list[str]]:
        holders: dict[str, list[str]] = defaultdict(list)
        for name in self._names:
            for piece in _pieces(f"\0{name}\0"):
                holders[piece].append(name)
        return holders


class PolicyPatternIndex:
    """A list of patterns. None stands for an unknown pattern, which may match any name."""

    def __init__(self, patterns: Sequence[re.Pattern[str] | None]) -> None:
        self._unindexed: set[int] = set()
        self._by_piece: dict[str, list[int]] = defaultdict(list)
        required: list[tuple[int, set[str]]] = []
        for position, pattern in enumerate(patterns):
            texts = None
            if pattern is not None and len(patterns) >= _FEWEST_INDEXED:
                texts = _indexable_alternatives(pattern.pattern)
            if texts is None:
                self._unindexed.add(position)
            else:
                required += ((position, _required_pieces(text)) for text in texts)
        counts = Counter(piece for _, pieces in required for piece in pieces)
        for position, pieces in required:
            if pieces:
                self._by_piece[min(pieces, key=counts.__getitem__)].append(position)
            else:
                self._unindexed.add(position)

    def candidates(self, name: str) -> list[int]:
        """Return the positions of the patterns that may match a name, in order."""
        positions = set(self._unindexed)
        if self._by_piece:
            # `$` also matches before a final line break.
            for piece in _pieces("\0" + name.removesuffix("\n") + "\0"):
                positions.update(self._by_piece.get(piece, ()))
        return sorted(positions)


def _indexable_alternatives(pattern: str) -> list[str] | None:
    return None if "\n" in pattern or _LONG_ESCAPE.search(pattern) else alternatives(pattern)


def _pieces(text: str) -> set[str]:
    return {text[start : start + _PIECE] for start in range(len(text) - _PIECE + 1)}


def _required_pieces(pattern: str) -> set[str]:
    """Return the pieces that every match of a pattern without groups has. A zero stands for each end of the name."""
    anchors = {"^": "\0", "$": "\0"}
    # Keep each required character. A line break replaces everything else, and so ends a run of required characters.
    text = "".join(atom[1] or atom[2] or anchors.get(atom[0], "\n") for atom in _REQUIRED.finditer(pattern))
    return {piece for run in text.split("\n") for piece in _pieces(re.sub("\0+", "\0", run))}


@lru_cache(maxsize=1_000)
def safe_pattern(text: str) -> re.Pattern[str] | None:
    """Compile a regular expression. Return None if it is unsupported or could be very slow."""
    is_fast = len(text) <= 1_000 and not _SLOW.search(text) and _repetitions(text) <= 3
    return _compile(text) if is_fast or _is_list_of_names(text) else None


def _is_list_of_names(text: str) -> bool:
    """Return whether a pattern has so few ways to match that its length does not matter."""
    if len(text) > _LONGEST_LIST:
        return False
    # For each open group: the ways through its finished alternatives, and through the present one.
    groups = [[0, 1]]
    for operator in _LIST_OPERATOR.findall(_FIXED_TEXT.sub("x", text)):
        if operator.startswith("("):
            groups.append([0, 1])
        elif operator == "|":
            groups[-1] = [sum(groups[-1]), 1]
        elif operator == ".*":
            groups[-1][1] *= _LONGEST_NAME + 1
        elif operator.startswith(")") and len(groups) > 1:
            ways = sum(groups.pop()) + operator.count("?")
            groups[-1][1] *= ways
        else:
            return False
        if sum(groups[-1]) > _MOST_WAYS:
            return False
    return True


def example_names(pattern: re.Pattern[str]) -> list[str]:
    r"""Return a matching name for each of the first few alternatives: ``^(a|b)\.`` gives ``a.x`` and ``b.x``."""
    # Both branches of a condition are tried. The pattern then rejects the wrong one.
    texts = [f"({_CONDITION.sub('(', pattern.pattern)})"]
    while any(map(_GROUP.search, texts)):
        texts = [shorter for text in texts for shorter in _without_group(text)][:_MAX_EXAMPLES]
    names = []
    for text in texts:
        name = _ATOM.sub(_example_text, text)[:254]
        candidates = (name, f"{name}x") if name[-1:].isalnum() else (f"{name}x", name)
        names += [candidate for candidate in candidates if candidate and pattern.search(candidate)][:1]
    return list(dict.fromkeys(names))


def alternatives(pattern: str) -> list[str] | None:
    """Write a pattern as alternatives without groups. Return None if it has too many, or a group that is not plain."""
    if re.search(r"\)[?*+{]|\(\?[^:]|\\[|\\]|\[[^]]*[(|)]|\[\^?\]", pattern):
        return None
    texts = [f"({pattern})"]
    while any(map(_GROUP.search, texts)):
        texts = [*dict.fromkeys(shorter for text in texts for shorter in _without_group(text))]
        if len(texts) > _MAX_ALTERNATIVES:
            return None
    return texts


def respelt(pattern: re.Pattern[str], name: str) -> Iterator[str]:
    """Yield the patterns that match `name` once one misspelt word is corrected."""
    text = pattern.pattern
    for written in _LITERAL.finditer(text):
        if not written[1]:
            continue
        for meant in WORD.findall(name):
            if is_slip(written[1], meant):
                corrected = _compile(text[: written.start()] + meant + text[written.end() :])
                if corrected is not None and corrected.search(name[:255]):
                    yield corrected.pattern


def _repetitions(text: str) -> int:
    """Count the repetitions that one match can use. It takes only one alternative of each group."""
    outside = _GROUP.sub("", text)
    if "(" in outside or "[" in text or "\\|" in text:
        return len(_OPEN.findall(text))
    choices = [outside, *(group[2] for group in _GROUP.finditer(text))]
    return sum(max(len(_OPEN.findall(alternative)) for alternative in choice.split("|")) for choice in choices)


def _compile(text: str) -> re.Pattern[str] | None:
    try:
        # Python warns about syntax that it reads differently from PCRE, such as `[[:alpha:]]`.
        with warnings.catch_warnings(action="error"):
            return re.compile(text)
    except (re.error, OverflowError, RecursionError, Warning):
        return None


def _without_group(text: str) -> list[str]:
    """Replace the first innermost group with each of its alternatives."""
    group = _GROUP.search(text)
    if group is None:
        return [text]
    choices = [""] if group[1] in ("?!", "?i") else group[2].split("|")
    before, after = text[: group.start()], text[group.end() :]
    if (group[1] or "").startswith("?P"):
        reference = f"(?P={group[1][3:-1]})"
        return [before + alternative + after.replace(reference, alternative) for alternative in choices]
    return [before + alternative + after for alternative in choices]


def _example_text(match: re.Match[str]) -> str:
    """Return a text that matches one `_ATOM`: a character, class or escape, with its repetition."""
    atom, repeat, count = match.groups()
    if atom in "^$" or repeat in ("*", "?"):
        return ""
    # A class, an escape, or a leading or repeated dot needs a sample character. Any other dot stays a dot.
    if len(atom) > 1 or (atom == "." and (repeat or match.start() == 0)):
        compiled = _compile(atom)
        atom = next(
            (character for character in (*_CHARACTERS, atom[-1]) if compiled and compiled.fullmatch(character)), ""
        )
    return str(atom) * int(count or 1)
