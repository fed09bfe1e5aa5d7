"""Track a site's active broker and the presumed active brokers of its neighbours."""

from __future__ import annotations

from collections.abc import Callable
from typing import Literal, TypeAlias

from momlint.analysers.simulation.network import SimulatedNetwork
from momlint.analysers.simulation.wire import Subscription

State: TypeAlias = Literal["active", "standby", "suspected", "dead"]


class SiteNode:
    """A site's brokers, in failover order, and their states.

    Failover is atomic, so a site never has two active brokers. `heard` is called when the site receives a subscription.
    """

    def __init__(self, index: int, network: SimulatedNetwork, heard: Callable[[int, Subscription], None]) -> None:
        self.index = index
        self.heard = heard
        names = network.setting.sites[index].brokers
        self.active = names[0]
        self.states: dict[str, State] = dict.fromkeys(names, "standby")
        self.states[names[0]] = "active"
        #: The presumed active broker of this site and of each neighbour.
        self.presumed_active = {
            other: network.setting.sites[other].brokers[0] for other in (index, *network.setting.neighbours[index])
        }
        self.clients = [client.name for client in network.setting.clients if client.site == index]
        #: The number of events that the sequencer has numbered for each publisher. Requests are made in order.
        self.asked: dict[str, int] = {}

    @property
    def standbys(self) -> int:
        """Return the number of standbys to which the active broker replicates."""
        return sum(state == "standby" for state in self.states.values())
