"""Moves an undelivered message (MOM803) to the address that lacks a standby for a `takeover` target."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import TYPE_CHECKING

from momlint.base.phrasing import phrases_in, reason_of
from momlint.checking.results import at_cause
from momlint.findings import Finding
from momlint.model.topology.takeover import Role, targets_of

if TYPE_CHECKING:
    from momlint.checking.options import Options
    from momlint.checking.results import FileResult
    from momlint.model.network.network import Link, Network
    from momlint.model.opened import Opened
    from momlint.model.topology.resolved import Topology
    from momlint.rules.interface import FleetServices


def lead_to_missing_standbys(
    result: FileResult, opened: Opened, options: Options, services: FleetServices
) -> FileResult:
    """Move each finding that only one address explains. Its location becomes its anchor."""
    for index, finding in enumerate(result.findings):
        has_no_path = "no-path-between" in map(reason_of, phrases_in(finding.phrase))
        if finding.code != "MOM803" or finding.anchor is not None or not has_no_path:
            continue
        by_address = {}
        for loaded in opened.topologies:
            if loaded.topology is not None and loaded.index in opened.joined:
                for link, target in _stuck_links(finding, loaded.topology, opened.joined[loaded.index].network):
                    by_address[link.route.remote.addresses[-1]] = link, target
        if len(by_address) == 1:
            result.findings[index] = _at_address(finding, *by_address.popitem()[1])
    return result


def _stuck_links(finding: Finding, topology: Topology, network: Network) -> Iterator[tuple[Link, str]]:
    """Yield each link that would complete the finding's route if it had a standby address.

    Such a link leads to a failed broker, and one end of the route is the failover target of that broker. Each link
    comes with the name of that target.
    """
    route = finding.data.get("source"), finding.data.get("broker")
    scenarios = (colour for colour in topology.colours if colour.name == finding.data.get("colour"))
    for failed in (broker for scenario in scenarios for broker in scenario.failed_brokers):
        name = topology.brokers[failed].id
        for link in network.all_links():
            role: Role = "subscribers" if link.route.outward else "publishers"
            for target in (topology.brokers[broker].id for broker in targets_of(topology.takeover, failed, role)):
                remote = link.head if link.route.outward else link.tail
                moved = (link.tail, target) if link.route.outward else (target, link.head)
                # The link connects to the failed broker by address, has no standby, and would be the route if it moved.
                if remote == name and moved == route and link.route.remote.addresses and not link.alternatives:
                    yield link, target


def _at_address(finding: Finding, link: Link, target: str) -> Finding:
    address = link.route.remote.addresses[-1]
    setting = link.owner.file_of(address.at), address.at.span
    return at_cause(replace(finding, wrong_value=address.host), setting, f"no standby address leads to `{target}`")
