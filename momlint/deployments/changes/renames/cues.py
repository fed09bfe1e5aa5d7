"""Decides whether the text that leads to a literal shows a name at a broker."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from functools import lru_cache
from typing import Final, NamedTuple

from momlint.deployments.changes.renames.files import word_lists
from momlint.deployments.changes.renames.scanning import Literal
from momlint.readers.products.applications.keys import key_table, read_key, words_of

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
