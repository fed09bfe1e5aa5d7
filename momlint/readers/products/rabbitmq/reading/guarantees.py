"""Derives the guarantees of federation links and shovels from their settings."""

from __future__ import annotations

import re
from collections.abc import Sequence

from momlint.model.facts.link_traits import TLS, standby
from momlint.model.network.addresses import read_address
from momlint.model.network.locations import Token


def link_guarantees(ack_mode: Token | None, *ends: Sequence[Token]) -> frozenset[str]:
    """Return the guarantees of a link, given the URIs of each end. The default ``ack-mode`` is ``on-confirm``."""
    guarantees = {standby(read_address(*uri).host) for uris in ends for uri in uris[1:]}
    if any(uris[0].text.startswith("amqps:") for uris in ends if uris):
        guarantees.add(TLS)
    mode = "on-confirm" if ack_mode is None else ack_mode.text
    if mode != "no-ack":
        guarantees.add("acknowledgements")
    if mode not in ("no-ack", "on-publish"):
        guarantees.add("publisher confirms")
    return frozenset(guarantees)


def policy_guarantees(pattern: str) -> frozenset[str]:
    """Return what a repair must preserve if a policy also federates exchanges or queues that are declared later."""
    is_one_name = re.fullmatch(r"\^(?:[\w-]|\\\.)+\$", pattern)
    return frozenset(() if is_one_name else (f"a path that federates every name matching `{pattern}`",))
