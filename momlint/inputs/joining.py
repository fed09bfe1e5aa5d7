"""Builds the topology of brokers that run together: links them, checks the network and lowers it."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from momlint.checks import checked
from momlint.network.broker import Broker
from momlint.network.linking import Assumption, link
from momlint.network.lowering import Lowered, lower
from momlint.network.peers import Manifest, PeerKey, Resolution
from momlint.products.naming import unique_names


def join(
    brokers: Sequence[Broker],
    resolutions: Mapping[PeerKey, Resolution],
    preferred_names: Mapping[str, str],
    manifest: Manifest | None = None,
    assumption: Assumption | None = None,
) -> Lowered:
    """Join brokers whose addresses are resolved. `preferred_names` holds the names of some broker ids."""
    network = link(brokers, resolutions, unique_names(brokers, preferred_names), manifest or Manifest(), assumption)
    return lower(checked(network), in_manifest=manifest is not None)
