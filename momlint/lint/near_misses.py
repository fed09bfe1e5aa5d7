"""Lists the small text edits that might deliver a message: a corrected word, or a reversed setting.

The edits work on the user's files, so they apply to every packaging. `momlint.lint.corrections` verifies them.
"""

from __future__ import annotations

import re
from bisect import bisect_right
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from functools import cached_property, lru_cache
from itertools import accumulate, compress
from typing import Final, Literal, NamedTuple, TypeAlias

from momlint.base.spelling import WORD, SuggestedEdit, differ_in_number, is_near
from momlint.findings import Position, Span
from momlint.findings.masking import mask_lines
from momlint.findings.masking.lengths import shortened

#: A file and a line number.
Line: TypeAlias = tuple[str, int]

#: Words joined by hyphens or underscores, such as ``edge-1`` or ``plant_a-west``.
_COMPOUND: Final = re.compile(r"(?<![^\W_])[^\W_]++(?:[-_][^\W_]++)+")
_COMMENT: Final = re.compile(r"\s*(?:#|//|<!--|%)")
#: Shorter words resemble too many others, and longer ones are keys or hashes.
_SHORTEST, _LONGEST = 3, 40
#: A word that occurs more often than this is suspected only if it resembles a word of the message.
_RARE = 2
#: The maximum number of names that a rare word is compared with.
_MAX_NAMES = 40
_EXPRESSION = re.compile(r"\{\{[^{}\n]*\}\}")
_FROM_TO = r"\b(?:from|to): *[\"']?(?P<a>[\w./-]+)[\"']?[\s,]+(?:from|to): *[\"']?(?P<b>[\w./-]+)"
TOPOLOGY_SWITCHES: Final = (SuggestedEdit(_FROM_TO, {r"\g<a>": r"\g<b>", r"\g<b>": r"\g<a>"}),)


class Replacement(NamedTuple):
    """Replaces the text `old` at `span`, which is within one line."""

    span: Span
    old: str
    new: str


class NearMiss(NamedTuple):
    """The replacements in one file that make up one edit. `wider` is a variant that keeps the present direction too."""

    kind: Literal["spelling", "direction", "setting"]
    file: str
    replacements: tuple[Replacement, ...]
    wider: NearMiss | None = None

    @property
    def line(self) -> Line:
        """Return the first line that changes."""
        return self.file, self.replacements[0].span.start.line

    @property
    def text(self) -> str:
        """Return the edit as an instruction."""
        changes = dict(replacement[1:] for replacement in self.replacements)
        if len(changes) == 2 and set(changes) == set(changes.values()):
            return "swap " + " and ".join(f"`{word}`" for word in changes)
        return "change " + ", ".join(f"`{old}` to `{new}`" for old, new in changes.items())

    def applied(self, lines: Sequence[str]) -> list[str]:
        """Return the lines of the file after the edit."""
        edited = [*lines]
        for (start, end), _, new in reversed(self.replacements):
            line = edited[start.line - 1]
            edited[start.line - 1] = line[: start.column - 1] + new + line[end.column - 1 :]
        return edited


class Clues(NamedTuple):
    """What is known about an undelivered message: its topic and filter, its brokers, and the lines that block it.

    `blamed` is the line that the check has already found at fault, if there is one.
    """

    topics: Sequence[str]
    brokers: Sequence[str]
    lines: Collection[Line] = ()
    blamed: Line | None = None


class NearMisses:
    """Finds the edits in `texts`. It never proposes to change a comment or a secret.

    `required` holds the lines that state requirements. They change only if the other files agree on another spelling.
    """

    def __init__(
        self, texts: Mapping[str, Sequence[str]], switches: Iterable[SuggestedEdit], required: set[Line]
    ) -> None:
        self._switches = [*switches]
        self._required = required
        self._originals = texts
        self._texts: dict[str, list[str]] = {file: [*mask_lines(lines)] for file, lines in texts.items()}
        #: The file, line number and offset of each use of a word.
        self._places: dict[str, list[tuple[str, int, int]]] = defaultdict(list)
        for file, lines in self._texts.items():
            # The slice of a large table has an empty line for each row that it omits.
            for number, line in compress(enumerate(lines, 1), lines):
                if _COMMENT.match(line):
                    lines[number - 1] = ""
                    continue
                for word in (*WORD.finditer(line), *_COMPOUND.finditer(line)):
                    if len(word[0]) <= _LONGEST:
                        self._places[word[0]].append((file, number, word.start()))

    def text_at(self, line: Line) -> str:
        """Return a line with its secrets masked."""
        file, number = line
        return shortened(self._texts[file][number - 1], self._originals[file][number - 1]).strip()

    def count(self, word: str) -> int:
        """Return how often a word occurs."""
        return len(self._places.get(word, ()))

    def is_stray(self, old: str, new: str) -> bool:
        """Return whether `old` occurs only once and is a typo for `new`, rather than another name in a series."""
        return self.count(old) == 1 and _is_typo(old, new)

    def ranked(self, clues: Clues) -> Iterator[list[NearMiss]]:
        """Yield groups of equally small edits, the most likely group first. Each starts with its most likely edit.

        The groups are:

        1. likely misspellings of a word in the message's topic or brokers;
        2. misspellings of other rare words;
        3. changed settings on the blocking lines, or about the topic;
        4. other changed settings;
        5. the remaining words that resemble one of the message.

        If a line is blamed, a word on another line changes only if it is a plain typo.
        """
        topic_words = {word for text in clues.topics for word in (*WORD.findall(text), *_COMPOUND.findall(text))}
        broker_words = {word for name in clues.brokers for word in WORD.findall(name)}
        known = topic_words | broker_words
        files = {file for file, _ in clues.lines}

        def distance(edit: NearMiss) -> tuple[object, ...]:
            named = len(broker_words.intersection(WORD.findall(edit.file)))
            return edit.line in self._required, edit.line not in clues.lines, -named, edit.file not in files, edit.line

        def rarity(edit: NearMiss) -> tuple[object, ...]:
            _, old, new = edit.replacements[0]
            return self.count(old), distance(edit), not is_near(old, new, 1), edit.text

        def is_worth_a_trial(edit: NearMiss) -> bool:
            if clues.blamed in (None, edit.line):
                return True
            _, old, new = edit.replacements[0]
            return self.count(old) <= _RARE and not known.isdisjoint((old, new)) and _is_typo(old, new)

        def spellings(pairs: Iterable[tuple[str, str]]) -> list[NearMiss]:
            edits = (edit for pair in pairs for edit in self._respelt(*pair, pair[0] in topic_words))
            return sorted(filter(is_worth_a_trial, edits), key=rarity)

        resembling = {(old, new) for new in known for old in self._places if _resembles(old, new)}
        resembling |= {(old, new) for old in topic_words for new in self._places if _resembles(old, new)}
        # A fleet has many names such as `site2`. They resemble other words, but are seldom typos for them.
        numbered = [word for word in broker_words if not word.isalpha()]

        def is_numbered(word: str) -> bool:
            return any(differ_in_number(word, name) for name in numbered)

        likely = {pair for pair in resembling if self._is_likely(*pair) and not is_numbered(pair[0])}
        yield spellings(likely)
        yield spellings(pair for pair in self._rare_pairs - likely if not is_numbered(pair[0]))
        # A changed setting ranks by the broker words on its lines, and then by its distance.
        related: list[tuple[int, tuple[object, ...], NearMiss]] = []
        others: list[tuple[int, tuple[object, ...], NearMiss]] = []
        for edit, words in self._switched:
            is_related = edit.line in clues.lines or not topic_words.isdisjoint(words)
            group = related if is_related else others
            group.append((-len(broker_words & words), distance(edit), edit))
        for group in (related, others):
            yield [edit for *_, edit in sorted(group, key=lambda ranked: ranked[:2])]
        yield spellings(pair for pair in resembling - likely if pair[1] in known)

    def _is_likely(self, old: str, new: str) -> bool:
        is_rare = self.count(old) <= max(1, self.count(new)) or self.count(old) - self._in_compounds[old] == 1
        return is_rare and not differ_in_number(old, new)

    @cached_property
    def _in_compounds(self) -> Counter[str]:
        """Count the uses of each word in names such as ``billing-orders``. They do not confirm its use in a topic."""
        counts: Counter[str] = Counter()
        for compound, places in self._places.items():
            if not compound.isalnum():
                counts.update(dict.fromkeys(WORD.findall(compound), len(places)))
        return counts

    def _respelt(self, old: str, new: str, is_in_topic: bool) -> Iterator[NearMiss]:
        may_change_requirement = is_in_topic and self.count(old) < self.count(new) and not differ_in_number(old, new)
        for file, number, start in self._places.get(old, ()):
            if may_change_requirement or (file, number) not in self._required:
                span = _span(number, start, start + len(old))
                yield NearMiss("spelling", file, (Replacement(span, old, new),))

    @cached_property
    def _rare_pairs(self) -> set[tuple[str, str]]:
        """Pair each rare word with the words that resemble it. Similar words are equal without one letter each."""
        alike: dict[str, set[str]] = defaultdict(set)
        for word in self._places:
            lower = word.lower()
            for key in (lower, *(lower[:index] + lower[index + 1 :] for index in range(len(lower)))):
                alike[key].add(word)
        pairs = {(old, new) for words in alike.values() if len(words) <= _MAX_NAMES for old in words for new in words}
        # A file is often named after its broker, and other settings repeat that name.
        names = sorted({word for file in self._texts for word in WORD.findall(file)} & self._places.keys())
        pairs |= {(old, new) for new in names[:_MAX_NAMES] for old in self._places if self.count(old) == 1}
        return {
            (old, new)
            for old, new in pairs
            if self.count(old) <= _RARE and self._is_likely(old, new) and _resembles(old, new)
            if not self._differ_by_convention(old, new)
        }

    def _differ_by_convention(self, old: str, new: str) -> bool:
        """Return whether two words differ only because one is part of a variable, as in ``SASL_JAAS_CONFIG``."""
        capitals = old.upper()
        return {old, new} == {capitals, old.lower()} and self._in_compounds[capitals] == self.count(capitals)

    @cached_property
    def _switched(self) -> list[tuple[NearMiss, set[str]]]:
        """Return each edit that a switch allows, with the words of its setting."""
        edits = []
        for file, lines in self._texts.items():
            # The expression of a template stands for one word of the setting.
            text = _EXPRESSION.sub(lambda match: match[0].replace(" ", "_"), "\n".join(lines))
            starts = [0, *accumulate(len(line) + 1 for line in lines)]
            for switch in self._switches:
                for match in re.finditer(switch.setting, text, re.MULTILINE):
                    wider = NearMiss("setting", file, _replacements(match, switch.wider, starts))
                    changes = _replacements(match, switch.changes, starts)
                    kind: Literal["direction", "setting"] = "direction" if switch.reverses else "setting"
                    edit = NearMiss(kind, file, changes, wider if wider.replacements else None)
                    if changes and edit.line not in self._required:
                        last = changes[-1].span.end.line
                        edits.append((edit, {*WORD.findall(" ".join([match[0], *lines[edit.line[1] - 1 : last]]))}))
        return edits


def _is_typo(old: str, new: str) -> bool:
    return not differ_in_number(old, new) and is_near(old, new, 1 if len(new) < 8 else 2)


@lru_cache(maxsize=1 << 16)  # The matches of a shared entry compare the same words.
def _resembles(old: str, new: str) -> bool:
    """Return whether `old` could be a misspelling of `new`. A compound may differ only in its separators."""
    if old == new or len(new) < _SHORTEST or old.isdigit():
        return False
    if old.isalnum() and new.isalnum():
        return is_near(old, new, 1 if len(new) < 5 else 2)
    return _letters(old) == _letters(new)


def _letters(compound: str) -> str:
    return compound.replace("-", "").replace("_", "")


def _replacements(match: re.Match[str], changes: Mapping[str, str], starts: Sequence[int]) -> tuple[Replacement, ...]:
    """Apply the changes of a switch to a setting. `starts` holds the offset of each line."""
    words = {match.expand(old): match.expand(new) for old, new in changes.items()}
    if not words:
        return ()
    pattern = re.compile(rf"(?<!\w)(?:{'|'.join(map(re.escape, sorted(words, key=len, reverse=True)))})(?!\w)")
    replacements = []
    for word in pattern.finditer(match.string, *match.span("at" if "at" in match.re.groupindex else 0)):
        number = bisect_right(starts, word.start())
        span = _span(number, word.start() - starts[number - 1], word.end() - starts[number - 1])
        replacements.append(Replacement(span, word[0], words[word[0]]))
    return tuple(replacements)


def _span(line: int, start: int, end: int) -> Span:
    return Span(Position(line, start + 1), Position(line, end + 1))
