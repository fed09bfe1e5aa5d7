"""Finds the failures that ``--fail`` and ``--scenario`` name in a routed topology."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from momlint.analysers.routed.overlay.build import build, build_overlay
from momlint.base.errors import UsageError
from momlint.base.phrasing import joined
from momlint.cli import topologies

if TYPE_CHECKING:
    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.cli.queries.query import QueryArguments
    from momlint.model.topology import Topology


def failed_names(topology: Topology, arguments: QueryArguments) -> Sequence[str]:
    """Return the names of ``--fail``, or the group that ``--scenario`` names."""
    groups = {group.name for group in topology.groups} - {colour.name for colour in topology.colours}
    return [arguments.colour] if arguments.colour in groups else arguments.fail


def selected_scenario(topology: Topology, colour: str | None, fail: Sequence[str]) -> tuple[Overlay, int]:
    """Return the overlay and the index of the scenario in which `fail` is down, or else of the declared `colour`."""
    if not fail:
        scenario = topologies.colour(topology, colour)
        return build_overlay(topology), scenario
    names = [*(broker.id for broker in topology.brokers), *(link.id for link in topology.links)]
    names += (group.name for group in topology.groups)
    fail = [name if name in names else _broker_name(topology, name) for name in fail]
    for name in fail:
        topologies.index_of(name, names, "--fail", "broker or link")
    failed_links = {number for number, link in enumerate(topology.links) if link.id in fail}
    failed_brokers = {number for number, broker in enumerate(topology.brokers) if broker.id in fail}
    for group in topology.groups:
        if group.name in fail:
            failed_links.update(group.links)
            failed_brokers.update(group.brokers)
    links, brokers = tuple(sorted(failed_links)), tuple(sorted(failed_brokers))
    for number, declared in enumerate(topology.colours):
        if not declared.incomplete and (
            tuple(declared.failed_links),
            tuple(declared.failed_brokers),
        ) == (links, brokers):
            return build_overlay(topology), number
    if topology.recovery_rows is not None:
        raise UsageError(f"--fail: the recovery tables have no scenario for the failure of {joined(fail)}")
    return build(topology, beyond=[(links, brokers)])[0], max(1, len(topology.colours))


def _broker_name(topology: Topology, name: str) -> str:
    return topologies.full_name(name, [broker.id for broker in topology.brokers], "--fail")
