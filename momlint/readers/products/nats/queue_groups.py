"""Evaluates the subscribe permissions that name a queue group after their subject, such as ``orders.* workers``."""

from __future__ import annotations

from typing import NamedTuple, TypeAlias

from momlint.model.network.locations import Token
from momlint.model.network.rights import Grant
from momlint.readers.products.nats.permissions import SubjectRule
from momlint.readers.products.nats.subjects import collide, covers

#: The queue groups that a client names. None stands for an unknown name.
Groups: TypeAlias = tuple[str | None, ...]


class _Entry(NamedTuple):
    subject: str
    group: str

    def fits(self, group: str | None) -> bool:
        return group is not None and covers(self.group, group)

    def may_fit(self, groups: Groups) -> bool:
        return any(group is None or self.fits(group) for group in groups)


def has_groups(rule: SubjectRule) -> bool:
    """Return whether a rule depends on the subscriber's queue group."""
    return any(len(token.text.split()) > 1 for token in (*(rule.allow or ()), *rule.deny))


def subscribe_grants(rule: SubjectRule, groups: Groups) -> tuple[tuple[Grant, ...], tuple[Grant, ...]]:
    """Return the grants that a client certainly has, and those that it may have.

    The first hold in all its `groups`. The second hold with some group or without one. A client that names no group may
    have any in its code.
    """
    allowed, allowed_in_group = ([">"], []) if rule.allow is None else _split(rule.allow)
    denied, denied_in_group = _split(rule.deny)
    fitting = [entry for entry in allowed_in_group if groups and all(map(entry.fits, groups))]
    # An allowed entry for other groups takes the subject away from a subscriber that has a group.
    others = [entry for entry in allowed_in_group if groups and entry not in fitting]
    certain_grants = (
        *_grants([*denied, *(entry.subject for entry in denied_in_group if entry.may_fit(groups))], allows=False),
        *_grants([entry.subject for entry in fitting], allows=True),
        *_grants([entry.subject for entry in others], allows=False),
        *_grants(allowed, allows=True),
    )
    # In 2.9.10, a denial for one group lifts a plain denial for all other groups.
    always_denied = [text for text in denied if not any(collide(text, entry.subject) for entry in denied_in_group)]
    possible = [entry.subject for entry in allowed_in_group if not groups or entry.may_fit(groups)]
    return certain_grants, (*_grants(always_denied, allows=False), *_grants([*possible, *allowed], allows=True))


def _split(tokens: tuple[Token, ...]) -> tuple[list[str], list[_Entry]]:
    """Return the subjects without a group, and the entries with one."""
    entries = [token.text.split() for token in tokens]
    return [words[0] for words in entries if len(words) == 1], [_Entry(*words) for words in entries if len(words) > 1]


def _grants(subjects: list[str], *, allows: bool) -> list[Grant]:
    return [Grant("subscribe", subject, allows) for subject in subjects]
