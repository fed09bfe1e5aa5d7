"""Reads the values of the official NATS Helm chart without rendering the chart."""

from __future__ import annotations

import re


def detect(name: str, data: bytes) -> bool:
    """Return whether a file may hold values of the chart."""
    is_related = b"nats" in data or b"leafnodes" in data or b"jetstream" in data or "nats" in name
    if not is_related and not (b"config:" in data and (b"merge:" in data or b"  cluster:" in data)):
        return False
    has_section = re.search(rb"(?m)(?:^|[\r{,]) {0,8}['\"]?(?:nats|config|cluster|leafnodes|gateway)['\"]? *:", data)
    return has_section is not None and re.search(rb"(?m)^(?:apiVersion:|Resources:)", data) is None
