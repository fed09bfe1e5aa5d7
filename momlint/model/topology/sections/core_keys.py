"""Lists the keys that most topology files need. The key reference and the help for an unknown key put them first."""

from __future__ import annotations

from typing import Final

#: Section → the core keys of its entries. The empty section is the top level.
CORE_KEYS: Final[dict[str, tuple[str, ...]]] = {
    "": ("momlint", "brokers", "links", "topics", "routing", "colours", "failures", "deployment", "design"),
    "routing": ("product",),
    "brokers": ("for_each", "site", "transit"),
    "links": ("between", "from", "to", "kind", "topics", "alternatives", "max_hops", "cost", "latency_ms"),
    "topics": ("publishers", "subscribers", "arrives_as", "never", "max_latency_ms"),
    "failures": ("tolerate", "takeover", "unprotected"),
}
