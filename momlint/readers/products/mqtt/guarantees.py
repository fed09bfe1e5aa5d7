"""Derives the guarantees of a Mosquitto or VerneMQ bridge from its settings."""

from __future__ import annotations

import hashlib
from collections.abc import Iterable, Mapping
from typing import Final

from momlint.model.facts.link_traits import ALWAYS_ON, PERSISTENCE, RETAIN, TLS

#: The settings whose value decides a guarantee.
SWITCHES: Final = ("cleansession", "local_cleansession", "start_type", "bridge_outgoing_retain", "bridge_insecure")
_TLS_KEYS: Final = ("bridge_cafile", "bridge_capath", "bridge_psk")
_IDENTIFIERS: Final = ("connection", "address", "addresses", "remote_clientid", "clientid", "local_clientid")
_ON: Final = ("true", "1", "on")


def bridge_guarantees(settings: Mapping[str, str], *, tls: bool) -> frozenset[str]:
    """Return the guarantees of a bridge. Both products keep the session by default."""

    def is_on(key: str, *, default: bool = False) -> bool:
        return settings[key].partition(" ")[0] in _ON if key in settings else default

    tls = tls or any(key in settings for key in _TLS_KEYS) or is_on("bridge_tls_use_os_certs")
    holds = {
        TLS: tls,
        "TLS host name verification": tls and not is_on("bridge_insecure") and not is_on("insecure"),
        PERSISTENCE: not is_on("cleansession"),
        "a persistent session at the local broker": not is_on("local_cleansession", default=is_on("cleansession")),
        ALWAYS_ON: settings.get("start_type", "automatic").startswith("automatic"),
        RETAIN: is_on("bridge_outgoing_retain", default=True),
    }
    return frozenset(name for name, value in holds.items() if value)


def settings_digest(settings: Iterable[tuple[str, str]]) -> str:
    """Return a digest of a bridge's settings, without its name, client ids and addresses."""
    lines = sorted([f"{key}\0{value}" for key, value in settings if key not in _IDENTIFIERS])
    return hashlib.blake2s("\0".join(lines).encode("utf-8", "surrogatepass")).hexdigest()
