"""Words the "did you mean" hints for unknown names."""

from __future__ import annotations

from collections.abc import Collection

from momlint.base.phrasing import fields_of, phrase
from momlint.base.spelling import nearest


def did_you_mean(name: str, names: Collection[str]) -> str:
    """Return a "did you mean" suffix for a message, or an empty string if no name is similar."""
    near = nearest(name, names)
    return phrase("did-you-mean", near=near) if near is not None else ""


def broker_hint(name: str, names: Collection[str]) -> str:
    """Like `did_you_mean`, but prefer the other spellings of ``eu/rabbit``, which are ``rabbit.eu`` and ``rabbit``.

    Brokers of one name get their namespace as a suffix, or their folder as a prefix.
    """
    qualifier, _, short_name = name.rpartition("/")
    spellings = [spelling for spelling in (f"{short_name}.{qualifier}", short_name) if qualifier and spelling in names]
    return phrase("did-you-mean", near=spellings[0]) if spellings else did_you_mean(name, names)


def name_help(hint: str, otherwise: str) -> str:
    """Return the help for an unknown name. It starts with the name that `hint` suggests, if there is one."""
    near = fields_of(hint).get("near")
    return otherwise if near is None else f"write `{near}`; if the name is right, {otherwise}"
