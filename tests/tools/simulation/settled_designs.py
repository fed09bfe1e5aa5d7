"""Selects the designs and subscriptions on which a simulation must deliver."""

from __future__ import annotations

from momlint.tools.simulation.scripts import Step, Subscribe, Wait
from tests.rules.protocols.sites.simulator import World

LINE = 1
#: Milliseconds after which every subscription is known.
SETTLED = 10_000


def subscribed(world: World) -> list[Step]:
    """Return the steps that subscribe all clients and wait for the subscriptions to propagate."""
    steps: list[Step] = [
        Subscribe(member.name, topic, True, LINE) for member in world.members for topic in member.subscribes
    ]
    return [*steps, Wait(SETTLED, LINE)]


def survivable(world: World) -> bool:
    """Return whether the design's settings rule out starvation."""
    return not (world.filtering and world.numbering in ("publisher", "sequencer"))
