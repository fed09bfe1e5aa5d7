"""Checks rules across settings. Each product lists its rules in a table::

RULES = (
    at_most("replica.fetch.wait.max.ms", "replica.lag.time.max.ms"),
    SettingRule(("listeners", "advertised.listeners"), _unbound_listener, "add the listener to `{0}`", since=(3, 0)),
)
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator
from typing import NamedTuple, Protocol, TypeVar

from momlint.base.phrasing import phrase
from momlint.base.versions import Version


class NamedValue(Protocol):
    """The value of a setting in effect."""

    @property
    def text(self) -> str | None:
        """Return the value. It is empty if the setting is unset, and None if it is unknown."""

    @property
    def name(self) -> str:
        """Return the setting's name as the user writes it."""


_Value = TypeVar("_Value", bound=NamedValue)


class SettingRule(NamedTuple):
    """A condition on several settings. It applies from the release `since` until the release before `before`."""

    keys: tuple[str, ...]
    #: Takes the value of each key. Returns the message if the rule is broken, and otherwise an empty string or None.
    fault: Callable[..., str | None]
    #: ``{0}`` stands for the user's name of the first key, and so on.
    advice: str
    since: tuple[int, ...] = ()
    before: tuple[int, ...] = ()


def broken_rules(
    rules: Iterable[SettingRule], value_of: Callable[[str], _Value], version: Version
) -> Iterator[tuple[list[_Value], str, str]]:
    """Yield the values, the message and the advice of each broken rule.

    A rule is skipped if one of its values is unknown, or if it depends on an unknown version.
    """
    for rule in rules:
        if (rule.since or rule.before) and not version.numbers:
            continue
        if not version.at_least(*rule.since) or (rule.before and version.at_least(*rule.before)):
            continue
        values = [value_of(key) for key in rule.keys]
        if all(value.text is not None for value in values) and (message := rule.fault(*values)):
            yield values, message, rule.advice.format(*(value.name for value in values))


def at_most(key: str, limit_key: str, *, may_equal: bool = True, since: tuple[int, ...] = ()) -> SettingRule:
    """Return the rule that one whole number does not exceed another."""

    def fault(value: NamedValue, limit: NamedValue) -> str | None:
        number, largest = _number(value), _number(limit)
        if number is None or largest is None or number < largest or (number == largest and may_equal):
            return None
        if may_equal:
            return phrase("setting-exceeds", name=value.name, other=limit.name)
        return phrase("setting-not-below", name=value.name, other=limit.name)

    return SettingRule((key, limit_key), fault, "lower `{0}`, or raise `{1}`", since)


def needs(key: str, needed_key: str, *, when: str = ".+", since: tuple[int, ...] = ()) -> SettingRule:
    """Return the rule that a setting needs another, if its value matches the regular expression `when`."""

    def fault(value: NamedValue, needed: NamedValue) -> str | None:
        if needed.text or not re.fullmatch(when, value.text or ""):
            return None
        return phrase("setting-needs", name=value.name, other=needed.name)

    return SettingRule((key, needed_key), fault, "set `{1}`", since)


def only(key: str, pattern: str, advice: str, *, since: tuple[int, ...] = ()) -> SettingRule:
    """Return the rule that a value matches a regular expression, for a limit that the catalogue does not show."""

    def fault(value: NamedValue) -> str | None:
        if not value.text or re.fullmatch(pattern, value.text):
            return None
        return phrase("value-stops-broker", name=value.name)

    return SettingRule((key,), fault, advice, since)


def _number(value: NamedValue) -> int | None:
    return int(value.text) if value.text and re.fullmatch("[-+]?[0-9]{1,19}", value.text) else None
