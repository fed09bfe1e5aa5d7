"""Selects the topology that ``momlint init`` writes if it drafts none from broker files."""

from __future__ import annotations

from typing import Final

from momlint.base.resources import read_text
from momlint.model.facts.forwarding import FORWARDING

#: Product → its file in ``examples/designs/``.
STARTERS: Final = {product: facts.starter for product, facts in FORWARDING.items() if facts.starter}


def starter(product: str | None) -> str:
    """Return the design of a product in `STARTERS`, or a network of routers for None."""
    if product is None:
        return read_text("templates", "starter.yaml")
    return read_text("examples/designs", STARTERS[product])
