"""What a packaging tells the reader about a server, besides its files."""

from __future__ import annotations

from typing import NamedTuple


class WholeConfiguration(NamedTuple):
    """In `Container.declared`, says that a configuration from a chart's values has all its logins and TLS settings."""
