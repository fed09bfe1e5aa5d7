"""Reports a network connector whose ``failover:`` list reconnects by itself (MOM811). Confirmed on ActiveMQ 5.17.2.

The connector does not notice the new connection, so it never builds its bridge again. That also happens after a restart
of the only remote broker. ``masterslave:`` always leaves the reconnection to the connector.
"""

from __future__ import annotations

from typing import Final

from momlint.base.phrasing import phrase
from momlint.findings import Severity
from momlint.model.network.locations import Token
from momlint.readers.products.activemq.model import NetworkConnector
from momlint.readers.products.activemq.uris import scheme_of
from momlint.readers.products.builder import BrokerBuilder
from momlint.source.template_variables import unknown_names

_UNLIMITED: Final = "-1"


def reconnects_of(part: Token, uri: Token) -> str | None:
    """Return the ``maxReconnectAttempts`` of a ``failover:`` list in `uri`, unless it is 0 or unknown."""
    if scheme_of(part.text) != "failover":
        return None
    # The outer URI passes on only the options that start with `discovered.`.
    for prefix, written in (("discovered.", uri), ("", part)):
        for option in written.text.rpartition(")")[2].rpartition("?")[2].split("&"):
            key, _, value = option.strip().partition("=")
            if unknown_names(key):
                return None
            if key == f"{prefix}maxReconnectAttempts":
                return None if value == "0" or unknown_names(value) else value
    return _UNLIMITED


def check_reconnects(broker: BrokerBuilder, connector: NetworkConnector, *, has_failures: bool) -> None:
    """Report the connector. `has_failures` is true if a topology file declares failures.

    A limited number of attempts is only a warning, because the connector recovers from an outage that outlasts them.
    """
    if connector.reconnects:
        broker.report(
            "MOM811",
            connector.at,
            phrase("bridge-not-rebuilt"),
            "write `failover:(…)?maxReconnectAttempts=0`, so that the connector itself reconnects",
            label="stops after a lost connection",
            severity=Severity.ERROR if has_failures and _UNLIMITED in connector.reconnects else None,
        )
