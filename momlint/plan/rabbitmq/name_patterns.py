"""Writes a short regular expression that matches exactly some names. RabbitMQ limits the length of a permission.

The plan derives several names from each exchange, and the expression spells that exchange only once:

    shop-1, shop-2                        shop-[12]

    lab, lab-to-hub, rota, rota-to-hub    (lab|rota)(-to-hub)?

    federation: lab-to-hub -> hub:lab     federation: (?P<_x1>lab|rota)-to-hub -> hub:(?P=_x1)
    federation: rota-to-hub -> hub:rota

The *stem* of a name is that exchange, and its *ending* is all that follows. Any division of a name gives an exact
expression, so a topic that looks like a derived name only makes it longer.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Collection, Iterable
from typing import Final, NamedTuple

from momlint.plan.rabbitmq.objects import escaped

#: The start of the names that federation links declare at their upstream.
FEDERATION_PREFIX: Final = "federation: "
#: What the plan puts between an exchange and the target of a link, in the name of an internal exchange.
_TO_TARGET: Final = "-to-"
#: Stands for the stem where an ending repeats it. No name has a control character.
_SAME_STEM: Final = "\0"
#: Names share only whole words, so that a reader can still find them. Each digit counts as a word.
_WORD: Final = re.compile(r"[^\W\d_]+|.", re.DOTALL)


class _Form(NamedTuple):
    """How a name derives from its stem."""

    is_of_federation: bool
    ending: str


def any_of(names: Iterable[str]) -> str:
    """Return alternatives that match exactly some names. The caller puts them in a group."""
    forms: dict[str, dict[_Form, str]] = defaultdict(dict)
    for name in sorted(names):
        stem, form = _divided(name)
        forms[stem][form] = name
    stems_by_forms: dict[frozenset[_Form], list[str]] = defaultdict(list)
    for stem, own in forms.items():
        stems_by_forms[frozenset(own)].append(stem)
    families: list[str] = []
    others: list[str] = []
    for shared, stems in stems_by_forms.items():
        if len(stems) > 1 and shared != {_Form(is_of_federation=False, ending="")}:
            families.append(_family(stems, shared, number=len(families) + 1))
        else:
            others += (name for stem in stems for name in forms[stem].values())
    return "|".join([*families, *_alternatives(others)])


def link_ending(name: str) -> str:
    """Return the end of an internal exchange's name, such as ``-to-hub``. It is empty if the name has no target."""
    stem, separator, target = name.rpartition(_TO_TARGET)
    return separator + target if stem else ""


def _divided(name: str) -> tuple[str, _Form]:
    rest = name.removeprefix(FEDERATION_PREFIX)
    exchange = rest.partition(" -> ")[0]
    stem = exchange.removesuffix(link_ending(exchange))
    if not stem:
        return name, _Form(is_of_federation=False, ending="")
    ending = rest.removeprefix(stem).replace(f":{stem}", f":{_SAME_STEM}")
    return stem, _Form(is_of_federation=rest != name, ending=ending)


def _family(stems: Collection[str], forms: Collection[_Form], number: int) -> str:
    """Return an expression for each of some stems in each form. The names of its groups end with `number`.

    They start with `_`, because a reader takes ``<x1>`` for the placeholder of a template.
    """
    of_federation = [form.ending for form in forms if form.is_of_federation]
    plain = [form.ending for form in forms if not form.is_of_federation]
    is_repeated = any(_SAME_STEM in form.ending for form in forms)
    stem = f"(?P<_x{number}>{'|'.join(_alternatives(stems))})" if is_repeated else _one_of(stems)
    if not of_federation:
        expression = stem + _one_of(plain)
    elif not plain:
        expression = FEDERATION_PREFIX + stem + _one_of(of_federation)
    else:
        ending = f"(?(_f{number}){_one_of(of_federation)}|{_one_of(plain)})"
        expression = f"(?P<_f{number}>{FEDERATION_PREFIX})?{stem}{ending}"
    return expression.replace(_SAME_STEM, f"(?P=_x{number})")


def _one_of(texts: Collection[str]) -> str:
    """Return an expression for some texts, to which more can be appended. One of them may be empty."""
    alternatives = _alternatives(texts)
    if alternatives and "" in texts:
        return f"({'|'.join(alternatives)})?"
    return f"({'|'.join(alternatives)})" if len(alternatives) > 1 else "".join(alternatives)


def _alternatives(texts: Collection[str]) -> list[str]:
    """Return an alternative for each first word of some texts. Characters with the same rest share one."""
    rests: dict[str, list[str]] = defaultdict(list)
    for text in sorted(texts):
        if word := _WORD.match(text):
            rests[word[0]].append(text[word.end() :])
    alternatives = []
    characters_by_rest: dict[str, str] = defaultdict(str)
    for first, own in rests.items():
        rest = escaped(own[0]) if len(own) == 1 else _one_of(own)
        if len(first) == 1 and first.isascii() and first.isalnum():
            characters_by_rest[rest] += first
        else:
            alternatives.append(escaped(first) + rest)
    for rest, characters in characters_by_rest.items():
        alternatives.append(f"[{characters}]{rest}" if len(characters) > 1 else characters + rest)
    return sorted(alternatives)
