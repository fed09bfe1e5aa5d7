"""Finds the addresses that a client cannot parse. Their clients stay, with an unknown address."""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.facts.clients import ClientProtocol
from momlint.readers.products.applications.endpoints import endpoint_of
from momlint.readers.products.applications.settings import (
    UNKNOWN,
    Binding,
    ClientSetting,
    ContainerSettings,
    RefusedSetting,
)
from momlint.readers.products.applications.table import BoundKey, key_table

_SCHEME: Final = re.compile(r"((?:amqp|mqtt)s?|nats)(?::/|//)")
_DAMAGED_SCHEME: Final = re.compile(r"(?:(?:amqp|mqtt)s?|nats)(?::/[^/]|//)")
#: Slips that no usual notation has: a comment, a doubled colon, a letter in a port, a reference without its ``$``,
#: and a port of more than five digits.
_DAMAGED: Final = re.compile(
    r"\s(?:#|//)|^[^\[]*[g-z]\w*::\d+(?:/|$)|^[^\[?]*:\d+[A-Za-z]\w*(?:/|$)|^\{\w+:|^[^\[?]*\w:\d{6,}(?:[,/]|$)"
)
#: Something else replaces or evaluates such a value first.
_UNFINISHED: Final = re.compile(r"\$\w|\$[({].*[)}]|[%<@]|[{#]\{|\{\w+\}|^[A-Z_]+$|__|^ENC\(|^vault:")
_CLEANS_VALUE: Final = "the application cleans the value first"


def with_checked_values(collected: ContainerSettings) -> ContainerSettings:
    """Mark the keys that a framework binds, and refuse each malformed value."""
    settings, refused = [], [*collected.refused]
    for stated in collected.settings:
        bound, binding = bound_key(stated.key.flat) if stated.key.protocol else (None, Binding.UNKNOWN)
        if bound is not None and stated.text in bound.yielding_values:
            bound, binding = None, Binding.UNKNOWN
        is_in_effect = bound is not None and stated.binding in (Binding.UNKNOWN, Binding.DECLARED)
        setting = stated._replace(binding=binding) if is_in_effect else stated
        if refusal := _refusal(setting, bound if is_in_effect else None):
            if binding is Binding.BOUND and (specific := _specific_name(collected, setting)):
                refusal = refusal._replace(doubt=refusal.doubt or f"it needs only `{specific}`")
            elif binding is Binding.SPECIFIC:
                refusal = refusal._replace(doubt=refusal.doubt or "it has no such client")
            refused.append(refusal)
            setting = _as_unknown(setting)
        elif setting.key.role == "bootstrap" and ":" in setting.text and not endpoint_of(setting):
            setting = _as_unknown(setting)  # The application may have a notation of its own.
        settings.append(setting)
    return ContainerSettings(settings, collected.files, refused)


@lru_cache(maxsize=1024)
def bound_key(flat: str) -> tuple[BoundKey | None, Binding]:
    """Return the entry of a key without separators, if a framework binds it."""
    for bound in key_table().bound_keys:
        if match := re.fullmatch(bound.keys, flat):
            return bound, Binding.SPECIFIC if match.groupdict().get("specific") else Binding.BOUND
    return None, Binding.UNKNOWN


def _specific_name(collected: ContainerSettings, general: ClientSetting) -> str:
    related = (setting for setting in collected.settings if setting.key.protocol == general.key.protocol)
    return next((setting.name for setting in related if bound_key(setting.key.flat)[1] is Binding.SPECIFIC), "")


def _refusal(setting: ClientSetting, bound: BoundKey | None) -> RefusedSetting | None:
    text, protocol = setting.text, setting.key.protocol
    if bound is not None:
        is_malformed, expected, doubt = not re.fullmatch(bound.pattern, text), bound.expected, setting.doubt
    else:
        protocol = _protocol_of_damaged(setting)
        is_malformed, expected, doubt = protocol is not None, "an address", _CLEANS_VALUE
    if not is_malformed or setting.known is None or _UNFINISHED.search(text.rpartition("@")[2] or text):
        return None
    why = phrase("client-value-malformed", name=setting.name, expected=expected)
    return RefusedSetting(setting.value, why, f"write {expected}, and nothing else", doubt, protocol)


def _protocol_of_damaged(setting: ClientSetting) -> ClientProtocol | None:
    """Return the protocol of a value that is meant as an address, but has a slip."""
    if not (setting.key.protocol or _SCHEME.match(setting.text)) or endpoint_of(setting):
        return None
    if not (_DAMAGED.search(setting.text.rpartition("@")[2]) or _DAMAGED_SCHEME.match(setting.text)):
        return None
    endpoint = endpoint_of(_as_unknown(setting))
    return endpoint.protocol if endpoint else None


def _as_unknown(setting: ClientSetting) -> ClientSetting:
    """Keep only the scheme of a value, which may be all that shows its protocol."""
    scheme = _SCHEME.match(setting.text)
    return setting._replace(value=setting.value._replace(value=f"{scheme[1]}://{UNKNOWN}" if scheme else UNKNOWN))
