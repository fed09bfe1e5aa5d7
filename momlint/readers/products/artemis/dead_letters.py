"""Reports the dead-letter and expiry addresses that have no queue (MOM811). Artemis drops what it sends there.

The stock ``broker.xml`` names ``DLQ`` and ``ExpiryQueue`` for all addresses. Such a line shows no intent, so it counts
only beside a limit that the author wrote.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.model.network.locations import Token
from momlint.readers.products.artemis.ends import ArtemisBrokers
from momlint.readers.products.artemis.model import ArtemisServer, is_match
from momlint.source.template_variables import unknown_names


class _Fallback(NamedTuple):
    """The settings that name an address, that send messages there, and that create its queue."""

    address: str
    limit: str
    switch: str
    stock: str


_FALLBACKS: Final = (
    _Fallback("dead-letter-address", "max-delivery-attempts", "auto-create-dead-letter-resources", "DLQ"),
    _Fallback("expiry-address", "expiry-delay", "auto-create-expiry-resources", "ExpiryQueue"),
)
SETTINGS: Final = tuple(name for fallback in _FALLBACKS for name in (fallback.address, fallback.limit, fallback.switch))


def report_missing_queues(brokers: ArtemisBrokers) -> None:
    """Report each such address once. A queue at another broker counts, because a cluster may route to it."""
    bound = {address for _, server in brokers for address, _ in server.queues}
    bound.update(divert.source.text for _, server in brokers for divert in server.diverts)
    for broker, server in brokers:
        if not (server.lists_all_queues and broker.is_fully_read):
            continue
        for fallback in _FALLBACKS:
            for name in dict.fromkeys(_intended(server, fallback)):
                address = server.wildcards.standard(name.text)
                if not any(is_match(pattern, address) for pattern in bound):
                    broker.report(
                        "MOM811",
                        name.at,
                        phrase("address-without-queue", setting=fallback.address, address=name.text),
                        f"declare a queue for `{name.text}`, or set `{fallback.switch}` to `true`",
                        label="has no queue",
                        about={"broker": name.text},
                    )


def _intended(server: ArtemisServer, fallback: _Fallback) -> Iterator[Token]:
    """Yield the addresses that the author means to collect messages, and whose queues the broker does not create."""
    names, limits = (server.address_settings.get(key, {}) for key in (fallback.address, fallback.limit))
    for match in (*names, *limits):
        name, limit = server.stated(fallback.address, match), server.setting(fallback.limit, match)
        if name is None or not name.text or unknown_names(name.text):
            continue
        has_limit = limit is not None and limit.isdigit()
        is_unused = limit is not None and not has_limit and fallback.limit == "max-delivery-attempts"
        is_created = server.setting(fallback.switch, match) not in (None, "false", "0")
        if (has_limit or name.text != fallback.stock) and not (is_unused or is_created):
            yield name
