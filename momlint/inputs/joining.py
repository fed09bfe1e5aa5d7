"""Builds the topology of brokers that run together: links them, checks the network and lowers it."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

from momlint.checks import checked
from momlint.network.broker import Broker
from momlint.network.linking import Assumption, link
from momlint.network.lowering import Lowered, lower
from momlint.network.peers import Manifest, PeerKey, Resolution
from momlint.products.naming import unique_names
from momlint.source.gaps import Effect, has_effect


def join(
    brokers: Sequence[Broker],
    resolutions: Mapping[PeerKey, Resolution],
    preferred_names: Mapping[str, str],
    manifest: Manifest | None = None,
    assumption: Assumption | None = None,
) -> Lowered:
    """Join brokers whose addresses are resolved. `preferred_names` holds the names of some broker ids."""
    network = link(brokers, resolutions, unique_names(brokers, preferred_names), manifest or Manifest(), assumption)
    network = checked(network)
    if assumption != "conditions" and not (manifest and manifest.declares_interest):
        problems = tuple(problem for problem in network.problems if not has_effect(problem, Effect.BLOCK))
        network = replace(network, problems=problems, hides_conditions=len(problems) < len(network.problems))
    return lower(network, in_manifest=manifest is not None)
