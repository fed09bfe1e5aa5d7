"""Lists the settings of routers that the proof of a routed topology needs."""

from __future__ import annotations

from collections.abc import Collection, Iterator

from momlint.findings.settings import Setting, SettingScope
from momlint.model.facts.product_settings import QPID_DISTRIBUTION, ZENOH_MODE
from momlint.model.topology.resolved import Topology


def router_settings(topology: Topology, assumed: Collection[str]) -> Iterator[Setting]:
    """Yield the settings by which some `assumed` conditions hold."""
    if ZENOH_MODE.condition in assumed:
        for mode, has_transit in (("router", True), ("client", False)):
            names = tuple(broker.id for broker in topology.brokers if broker.transit == has_transit)
            if names:
                yield from ZENOH_MODE.needed(SettingScope("broker", names), mode)
    if QPID_DISTRIBUTION.condition in assumed:
        from momlint.analysers.routed.competition import assumed_multicast

        yield from QPID_DISTRIBUTION.needed(SettingScope("topic", tuple(assumed_multicast(topology))), "multicast")
