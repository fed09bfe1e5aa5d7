"""Selects the topology that ``momlint init`` writes if it drafts none from broker files."""

from __future__ import annotations

from typing import Final

from momlint.base.resources import read_text

#: Product → its file in ``examples/designs/``.
STARTERS: Final = {
    "kafka": "kafka-zones.yaml",
    "mosquitto": "mosquitto.yaml",
    "nats": "nats-zones.yaml",
    "rabbitmq": "rabbitmq-zones.yaml",
}


def starter(product: str | None) -> str:
    """Return the design of a product in `STARTERS`, or a network of routers for None."""
    if product is None:
        return read_text("templates", "starter.yaml")
    return read_text("examples/designs", STARTERS[product])
