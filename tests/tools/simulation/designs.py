"""Builds simulation settings and scripts from text, for tests."""

from __future__ import annotations

from dataclasses import replace

from momlint.base.access import Access
from momlint.checking.reading import open_bytes
from momlint.tools.simulation.scripts import DeliveryScript, ScriptNames, read_script
from momlint.tools.simulation.sites import Costs, SimulatedDesign, setting_of

#: Deterministic timings: every hop takes exactly its latency.
EVEN = Costs(jitter=0.0)


def setting(text: str, costs: Costs = EVEN) -> SimulatedDesign:
    """Build the simulation input from topology text."""
    (loaded,) = open_bytes(text.encode(), "sites.yaml", Access(None), lambda _: None).topologies
    return setting_of(loaded, costs)


def script(text: str, of: SimulatedDesign) -> DeliveryScript:
    """Parse a script for the given setting."""
    return read_script(text, ScriptNames([client.name for client in of.clients], of.brokers))


def with_policy(of: SimulatedDesign, **changes: object) -> SimulatedDesign:
    """Return a copy of the setting with changed policy fields."""
    return replace(of, policy=replace(of.policy, **changes))
