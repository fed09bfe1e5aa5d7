"""Finds the addresses that a client cannot parse. Their clients stay, with an unknown address."""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Final

from momlint.base.loading import lazy_pattern
from momlint.base.phrasing import phrase
from momlint.products.applications.endpoints import endpoint_of
from momlint.products.applications.settings import UNKNOWN, Binding, ClientSetting, ContainerSettings, RefusedSetting
from momlint.products.applications.table import BoundKey, key_table

#: Slips that no usual notation has: a comment, a damaged ``://``, a doubled colon, and a letter in a port.
_DAMAGED: Final = lazy_pattern(r"\s#|^(?:amqp|mqtt|nats)s?(?::/[^/]|//)|^[^\[]*[g-z]\w*::\d+$|:\d+[A-Za-z]\w*$")
#: Something else replaces or evaluates such a value first.
_UNFINISHED: Final = lazy_pattern(r"[$%{<@]|^[A-Z_]+$|__|^ENC\(|^vault:")
_CLEANS_VALUE: Final = "the application cleans the value first"


def with_checked_values(collected: ContainerSettings) -> ContainerSettings:
    """Mark the keys that a framework binds, and refuse each malformed value."""
    settings, refused = [], [*collected.refused]
    for stated in collected.settings:
        bound, binding = bound_key(stated.key.flat) if stated.key.protocol else (None, Binding.UNKNOWN)
        is_in_effect = bound is not None and stated.binding in (Binding.UNKNOWN, Binding.DECLARED)
        setting = stated._replace(binding=binding) if is_in_effect else stated
        if refusal := _refusal(setting, bound if is_in_effect else None):
            refused.append(refusal)
            setting = setting._replace(value=setting.value._replace(value=UNKNOWN))
        settings.append(setting)
    return ContainerSettings(settings, collected.files, refused)


@lru_cache(maxsize=1024)
def bound_key(flat: str) -> tuple[BoundKey | None, Binding]:
    """Return the entry of a key without separators, if a framework binds it."""
    for bound in key_table().bound_keys:
        if match := re.fullmatch(bound.keys, flat):
            return bound, Binding.SPECIFIC if match.groupdict().get("specific") else Binding.BOUND
    return None, Binding.UNKNOWN


def _refusal(setting: ClientSetting, bound: BoundKey | None) -> RefusedSetting | None:
    key, text = setting.key, setting.text
    if key.protocol is None or key.role not in ("bootstrap", "host", "address", "port"):
        return None
    if bound is not None:
        is_malformed, expected, doubt = not re.fullmatch(bound.pattern, text), bound.expected, setting.doubt
    else:
        is_unread = key.role != "port" and endpoint_of(setting) is None
        is_malformed = is_unread and _DAMAGED.search(text) is not None and _is_address_key(setting)
        expected, doubt = "an address", _CLEANS_VALUE
    if not is_malformed or setting.known is None or _UNFINISHED.search(text.rpartition("@")[2] or text):
        return None
    why = phrase("client-value-malformed", name=setting.name, expected=expected)
    return RefusedSetting(setting.value, why, f"write {expected}, and nothing else", doubt, key.protocol)


def _is_address_key(setting: ClientSetting) -> bool:
    return endpoint_of(setting._replace(value=setting.value._replace(value=UNKNOWN))) is not None
