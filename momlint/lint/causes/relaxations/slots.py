"""Splits a selector into the parts in which the names of sibling brokers differ.

If ``brokers`` has the entry ``"hub-{r}-{i}"``, then ``hub-eu-west-*`` has the slots ``eu-west`` and ``*``. Without such
an entry, each word of the selector is a slot.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.base.name_patterns import VARIABLE, NamePattern, substitute

if TYPE_CHECKING:
    from momlint.lint.causes.symptoms import Estate

_WORD: Final = re.compile(r"\{\w+\}|\*|[^\W_]+")
_LAST_NUMBER: Final = re.compile(r"(?<=[^\W\d])\d+$")
_MARK: Final = "\0"


class Slot(NamedTuple):
    """One part of a selector: the text `before` it, its own `text`, and the text `after` it.

    `is_declared` is True if it is a variable of an entry of ``brokers``.
    """

    before: str
    text: str
    after: str
    is_declared: bool

    def filled(self, text: str) -> str:
        """Return the selector with another text in this slot."""
        return self.before + text + self.after

    @property
    def is_literal(self) -> bool:
        """Return whether the slot has neither a wildcard nor a variable."""
        return "*" not in self.text and "{" not in self.text


class Slots:
    """Finds the slots of selectors, and the values that the brokers of an estate have in them."""

    def __init__(self, estate: Estate) -> None:
        self._names = estate.names
        keys = (entry.key.text for entry in estate.brokers if entry.key is not None)
        self._templates = [key for key in keys if VARIABLE.search(key)]
        self._values: dict[tuple[str, str], dict[str, list[int]]] = {}

    def of(self, selector: str) -> list[Slot]:
        """Return the slots of a selector, the last first. Names usually end with the number of a standby."""
        slots = [slot for slot in self._declared(selector) if self.values(slot)]
        if not slots:
            words = list(_WORD.finditer(selector))
            for word in words[len(words) == 1 :] or _LAST_NUMBER.finditer(selector):
                slots.append(Slot(selector[: word.start()], word[0], selector[word.end() :], is_declared=False))
        return sorted(dict.fromkeys(slots), key=lambda slot: len(slot.after))

    def _declared(self, selector: str) -> Iterator[Slot]:
        """Yield the slots of the most specific entry that matches a selector."""
        matching = (key for key in self._templates if NamePattern.parse(key, {}).match(selector) is not None)
        for template in sorted(matching, key=lambda key: -len(VARIABLE.sub("", key)))[:1]:
            values = NamePattern.parse(template, {}).match(selector) or {}
            for variable, text in values.items():
                before, _, after = substitute(template, {**values, variable: _MARK}).partition(_MARK)
                if _MARK not in after:
                    yield Slot(before, text, after, is_declared=True)

    def values(self, slot: Slot) -> dict[str, list[int]]:
        """Map each text that a broker has in a slot to those brokers."""
        key = slot.before, slot.after
        if key not in self._values:
            pattern = NamePattern.parse(slot.filled("{_slot}"), {})
            self._values[key] = {}
            for broker, name in enumerate(self._names):
                # If the other variables can take a part of the text, the shortest reading is the slot's own.
                if texts := [values["_slot"] for values in pattern.readings(name)]:
                    self._values[key].setdefault(min(texts, key=len), []).append(broker)
        return self._values[key]

    def sibling_patterns(self, selector: str) -> Iterator[str]:
        """Yield the selector with ``*`` in its last slot and in each literal one, if brokers differ there."""
        for position, slot in enumerate(self.of(selector)):
            if (slot.is_literal or position == 0) and slot.text != "*" and len(self.values(slot)) > 1:
                yield slot.filled("*")
