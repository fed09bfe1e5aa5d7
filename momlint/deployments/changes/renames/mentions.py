"""Finds the mentions of names in a file, and those that an edit replaces in place.

A *mention* is a literal with a *cue*: the text that leads to it shows that it is a name at a broker.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence
from functools import lru_cache
from typing import Final, NamedTuple

from momlint.base.credentials import FileCredentials, SourceLines, credentials_of
from momlint.deployments.changes.renames.files import is_settings, suffix_of, word_lists
from momlint.deployments.changes.renames.scanning import Literal, literals_in
from momlint.deployments.changes.renames.services import Service, with_workloads
from momlint.findings import Span
from momlint.readers.products.applications.keys import key_table, read_key, words_of
from momlint.source.decoding import Text
from momlint.source.revisions.hunks import line_blocks

#: A whole name or filter. One that ends with a separator is a prefix.
_NAME: Final = re.compile(r"(?=.*[^\W\d_]{2})(?![\d.-]|.*://|.*\*\*|.*:\d+$)[\w.:/+#*>-]{2,255}(?<![._:/-])")
WILDCARD: Final = re.compile(r"[+#*>]")
_DEFAULT: Final = re.compile(r"\\?\$\{(?P<key>[\w.-]+):-?(?P<name>[^{}]+)\}")
_QUOTED: Final = re.compile(r"""["'`]([^\s"'`]++)(?=["'`])""")
_VARIABLE: Final = re.compile(r"\b[A-Z][A-Z0-9_]{2,}\b")

_NOUNS: Final = ("exchange", "queue", "routing_key", "topic")
#: The name of the function in the text before a bracket, with the objects that it belongs to.
_CALLED: Final = re.compile(r"(?<![\w.:$>-])([\w.:$>-]++)(?:<.*>|!)?\s*\($")
#: A name or filter such as `orders.created` or `sensors/+/state`.
_LEVELS: Final = re.compile(r"/?[a-z+#*][a-z\d_-]*+(?:[./][a-z\d_+#*>-]++)++")


class Cue(NamedTuple):
    """What the words before a name show about it. An empty field is unknown."""

    noun: str = ""
    direction: str = ""
    protocol: str = ""


class NameMention(NamedTuple):
    """A name that has a cue. Two mentions with the same `slot` have the same keys, or the same text before them."""

    name: str
    file: str
    span: Span
    cue: Cue
    service: Service = Service()
    slot: Hashable = ()
    #: The environment variable that it sets, and those that would override it, without case and separators.
    variable: str = ""
    overridden_by: frozenset[str] = frozenset()
    #: The brokers that its service is known to use, each after the name of its deployment.
    brokers: frozenset[tuple[str, str]] = frozenset()
    #: Whether it is a setting that a known client certainly uses.
    is_shown: bool = False
    #: Its key, if the value may be a credential. A report then prints this instead of the value.
    secret_key: str = ""


def mentions_in(file: str, lines: Sequence[str]) -> Iterator[NameMention]:
    """Yield the mentions in the lines of a file."""
    text, suffix = Text("\n".join(lines)), suffix_of(file)
    literals, is_code = [*literals_in(text.text, suffix)], not is_settings(file)
    owned = ((literal, Service()) for literal in literals) if is_code else with_workloads(file, literals)
    for literal, service in owned:
        name, start, keys = literal.value, literal.start, literal.keys
        if default := _DEFAULT.fullmatch(name):
            name, start = default["name"], start + default.start("name")
        if not _NAME.fullmatch(name) or name.lower() in word_lists()["other_values"]:
            continue
        cue = code_cue(literal) if is_code else setting_cue(keys)
        variable, overriding = "", []
        if is_code:
            before = f"{' '.join(keys[-2:])} {literal.previous}"
            overriding = _VARIABLE.findall(before) if "env" in before.lower() else []
        elif service.platform or suffix == ".env":
            variable = keys[-1]
        else:
            overriding = ["".join(keys)]
        if default:
            cue = cue or setting_cue([default["key"]])
            overriding.append(default["key"])
        if cue is not None:
            yield NameMention(
                name=name,
                file=file,
                span=text.span(start, start + len(name)),
                cue=cue._replace(direction="reads") if WILDCARD.search(name) else cue,
                service=service,
                slot=(service.workloads, keys[-2:], literal.position),
                variable=_flat(variable),
                overridden_by=frozenset(map(_flat, overriding)),
                secret_key=keys[-1].strip(" :=") if may_be_secret(keys, name) else "",
            )


def replacements_in(file: str, old_lines: Sequence[str], new_lines: Sequence[str]) -> Iterator[Replacement]:
    """Yield the mentions that have another name than in the base. A name that only moves is not replaced."""
    if not _may_replace(file, old_lines, new_lines):
        return
    new = [*mentions_in(file, new_lines)]
    old = [*mentions_in(file, old_lines)] if new else []
    old_counts, new_counts = (Counter(mention.name for mention in mentions) for mentions in (old, new))
    lost, gained = old_counts - new_counts, new_counts - old_counts
    if not lost or not gained:
        return
    for block in line_blocks(old_lines, new_lines, first=0):
        if not block.is_equal and block.old and block.new:
            before = _by_slot(old, lost, block.old)
            for slot, after in _by_slot(new, gained, block.new).items():
                if len(before[slot]) == len(after):
                    yield from map(Replacement, (mention.name for mention in before[slot]), after)


class Replacement(NamedTuple):
    """A mention, and the name that the base has in its place."""

    old_name: str
    mention: NameMention


def showing_only(spans: Sequence[Span], file: str, lines: Sequence[str]) -> SourceLines:
    """Return a file's lines with the other literals beside some spans marked as secret. No reader knows their role."""
    text, ranges = Text("\n".join(lines)), []
    by_line = defaultdict(list)
    for span in spans:
        by_line[span.start.line].append(span)
    for literal in literals_in(text.text, suffix_of(file)):
        offsets = literal.start, literal.start + len(literal.value)
        start, end = text.span(*offsets)
        beside = [span for line in range(start.line, end.line + 1) for span in by_line.get(line, ())]
        if literal.value and beside and not any(start < span.end and span.start < end for span in beside):
            ranges.append(offsets)
    return SourceLines(lines, credentials_of(lines) | FileCredentials(ranges))


def _may_replace(file: str, old_lines: Sequence[str], new_lines: Sequence[str]) -> bool:
    """Return whether an edit both removes and adds a line or, in code, a quoted word. This is faster than a scan."""
    is_code = not is_settings(file)
    old, new = (Counter(_QUOTED.findall("\n".join(lines)) if is_code else lines) for lines in (old_lines, new_lines))
    return bool(old - new and new - old)


def _by_slot(mentions: Sequence[NameMention], names: Counter[str], lines: range) -> dict[Hashable, list[NameMention]]:
    slots = defaultdict(list)
    for mention in mentions:
        if mention.name in names and mention.span.start.line - 1 in lines:
            slots[mention.slot].append(mention)
    return slots


def _flat(key: str) -> str:
    return re.sub(r"[\W_]", "", key).lower()


def setting_cue(keys: Sequence[str]) -> Cue | None:
    """Return the cue in the last two keys of a value, if they have one."""
    key = read_key(".".join(keys))
    if key.direction:
        return Cue("", key.direction, key.protocol or "")
    if any(words in " ".join(key.words) for words in word_lists()["own_state"]):
        return None
    levels = [*filter(None, map(_words, ".".join(keys).split(".")))]
    words = [word for level in levels[-2:] for word in level]
    if not _has(words, *_NOUNS) or _is_other(words):
        return None
    return _cue(levels[-1], key.words)


def code_cue(literal: Literal) -> Cue | None:
    """Return the cue before a literal, or before the brackets around it, if there is one."""
    keys = [key for key in literal.keys if _words(key)][-2:]
    if not keys or not literal.is_whole or any(_has(_called(key), "other_calls") for key in literal.keys):
        return None
    called, is_first = _called(keys[-1]), literal.position == 0
    is_index = re.search(r"[\w\])]\[$", keys[-1])
    if is_index or (is_first and _has(called, "lookups") and not _has(called, *_NOUNS, "calls", "weak_calls")):
        return None
    keys = keys[-1:] if called else keys
    words = [word for key in keys for word in _words(key)]
    # The argument before a default is the key of its setting.
    is_default = _has(called, "lookups") or (literal.previous.isupper() and not _has(words, *_NOUNS, "calls"))
    if called and is_default and not _is_messaging_call(called, is_first=False):
        words += _words(literal.previous)
    if _is_other(words, is_call=bool(called) and is_first):
        return None
    if not called and keys[0].endswith("(") and not _has(_words(keys[-1]), *_NOUNS) and words[-1] != "key":
        return None  # An option or a field of the message.
    if called and not is_first and _has(called[-1:], "carriers", "first_arguments"):
        return None  # The further arguments of a client may be its login.
    if not (_has(words, *_NOUNS) or _is_messaging_call(called, is_first=is_first)):
        return None
    nearest = () if called and not is_first else called or _words(keys[-1])
    return _cue(nearest, [*_called(keys[0]), *_words(keys[-1])])


def may_be_secret(keys: Sequence[str], name: str) -> bool:
    """Return whether a value with a cue may be a credential, as under `QUEUE_PIN`.

    It is a name if it has lower-case levels, if it is the argument of a call, or if its last key ends with a noun or
    a direction, shares a word with it, or is an entry of a map such as `topics`.
    """
    keys = [key for key in keys if _words(key)]
    if not keys or _called(keys[-1]) or _LEVELS.fullmatch(name):
        return False
    *outer, last = ".".join(keys).split(".")
    words = _words(last) or _words(keys[-1])
    has_direction = bool(_cue((), words[-1:]).direction)
    is_entry = any(word.endswith("s") and _has([word], *_NOUNS) for key in outer[-1:] for word in _words(key))
    ends_with_noun = _has(words[-1:], *_NOUNS) or (words[-1] == "key" and _has(words, "routing_key"))
    return not (ends_with_noun or has_direction or is_entry or {*words} & {*_words(name)})


def has_variable_cue(text: str) -> bool:
    """Return whether a text has a cue in upper case, as in the name of a variable."""
    return any(word.upper() in text for noun in _NOUNS for word in word_lists()[noun])


def _is_messaging_call(called: Sequence[str], *, is_first: bool) -> bool:
    has_carrier = _has(called, "carriers") or not key_table().markers.keys().isdisjoint(called)
    is_sent = has_carrier and _has(called, "weak_calls")
    return _has(called, "calls") or is_sent or (is_first and _has(called[-2:], "first_arguments"))


def _is_other(words: Sequence[str], *, is_call: bool = False) -> bool:
    """Return whether the words show a value such as a group, a password or the subject of a mail."""
    last_noun = max((index for index, word in enumerate(words) if _has([word], *_NOUNS)), default=-1)
    if _has(words[-1:], "attributes") or _has(words[last_noun:], "other_roles"):
        return True
    if words[-1] == "key" and not is_call and not _has(words, "routing_key"):
        return True
    return "subject" in words and "nats" not in words and _has(words, "other_subjects")


def _cue(nearest: Sequence[str], words: Sequence[str]) -> Cue:
    table = key_table()
    directions = {way for way in ("reads", "writes") if _has(words, way) or not table.words[way].isdisjoint(words)}
    return Cue(
        noun=_only({noun for noun in _NOUNS if _has(nearest, noun)}),
        direction=_only(directions) if table.words["indirect"].isdisjoint(words) else "",
        protocol=_only({table.markers[word] for word in words if word in table.markers}),
    )


def _only(values: set[str]) -> str:
    return min(values) if len(values) == 1 else ""


def _has(words: Iterable[str], *lists: str) -> bool:
    return any(word in word_lists()[name] for word in words for name in lists)


@lru_cache(maxsize=4096)
def _called(key: str) -> tuple[str, ...]:
    match = _CALLED.search(key)
    if match is None:
        return ()
    return (match[1].lower(),) if _has([match[1].lower()], "calls") else _words(match[1])


@lru_cache(maxsize=4096)
def _words(key: str) -> tuple[str, ...]:
    words = (word.rstrip("0123456789") for word in words_of(key))
    return tuple(word for word in words if word and word not in word_lists()["fillers"])
