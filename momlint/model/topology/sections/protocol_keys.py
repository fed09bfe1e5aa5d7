"""Lists the keys of links, brokers and topics that apply to only one kind of topology."""

from __future__ import annotations

from typing import Final

#: Section → the keys of its entries that apply only to routed topologies.
ROUTED_KEYS: Final[dict[str, tuple[str, ...]]] = {
    "links": ("cost",),
    "brokers": (),
    "topics": (),
}
#: Section → the keys of its entries that apply only to bridged topologies.
BRIDGED_KEYS: Final[dict[str, tuple[str, ...]]] = {
    "links": (
        "connection",
        "topics",
        "max_hops",
        "counter",
        "demand_hops",
        "per_subscription",
        "deduplicated",
        "echo",
        "alternatives",
        "choice",
        "unguarded",
        "forgets",
        "durable",
        "syntax",
    ),
    "brokers": ("guard", "config", "prefix"),
    "topics": ("arrives_as", "never", "never_others", "durable"),
}
