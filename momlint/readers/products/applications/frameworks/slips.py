"""Finds the slips in the keys that a framework reads, and in their values. Code may make up for each of them."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from momlint.base.phrasing import phrase
from momlint.base.spelling import is_near
from momlint.readers.products.applications.frameworks.merging import MergedSettings
from momlint.readers.products.applications.frameworks.spelling import spells
from momlint.readers.products.applications.frameworks.table import Framework
from momlint.readers.products.applications.keys import read_key
from momlint.readers.products.applications.settings import ClientSetting, RefusedSetting, by_key


def slips_in(
    settings: Sequence[ClientSetting], merged: MergedSettings, framework: Framework
) -> Iterator[RefusedSetting]:
    """Yield the slips of one application. A misspelt address shows in the address that stays in effect."""
    stated = by_key(settings)
    for setting, key in merged.unbound():
        if setting.key.protocol and setting.key.role in ("user", "password", "port", "virtual_host"):
            yield _unread(setting, key)
    for key, pattern in framework.checked_keys.items():
        flat = read_key(key).flat
        own = stated.get(flat)
        if own is None:
            similar = (setting for setting in settings if setting.text and is_near(setting.key.flat, flat, 1))
            yield from (_unread(setting, key) for setting in similar if setting.key.flat not in merged.referenced)
        elif not spells(own, key, framework):
            yield _unread(own, key)
        elif own.known and {*"$#@%<"}.isdisjoint(own.text[:1]) and not re.fullmatch(pattern, own.text):
            why = phrase("client-value-unusable", name=own.name)
            advice = "correct the value; only YAML and a shell remove quotes"
            yield RefusedSetting(own.value, why, advice, "its code replaces the value", may_connect=True)


def _unread(setting: ClientSetting, key: str) -> RefusedSetting:
    why = phrase("client-key-unread", name=setting.name, key=key)
    doubt, is_secret = "its code reads this name", read_key(key).role == "password"
    return RefusedSetting(setting.value, why, "correct the name", doubt, may_connect=True, is_secret=is_secret)
