"""Lists the brokers and wires that a colour or ``tolerate`` lets fail."""

from __future__ import annotations

from collections.abc import Collection
from functools import cached_property

from momlint.model.topology.membership import ClusterMembership
from momlint.model.topology.resolved import Colour, Group, Link, Tolerate, Topology


class PossibleFailures:
    """The failures that the checks of one bridged topology cover."""

    def __init__(self, topology: Topology, membership: ClusterMembership) -> None:
        self._topology = topology
        self._membership = membership
        self._tolerate = topology.tolerate or Tolerate()

    def stop_link(self, link: Link) -> bool:
        """Return whether the wire of a link may fail."""
        return bool(self._tolerate.links) or _wire_of(link) in self._wires

    def stop_together(self, brokers: Collection[int]) -> bool:
        """Return False if no checked failure stops all of some brokers at once."""
        if not self.brokers.issuperset(brokers):
            return False
        if self._tolerate.domain_counts or any(down.issuperset(brokers) for down in self._down_in_colours):
            return True
        remaining = set(brokers)
        largest = sorted((len(remaining & down) for down in self._down_in_groups), reverse=True)
        for case in self._tolerate.cases:
            if len(remaining) <= case.brokers.most + sum(largest[: case.groups.most + case.sites.most]):
                return True
        return len(remaining) == 1  # It may restart.

    @cached_property
    def brokers(self) -> set[int]:
        """Return the brokers that may fail or restart."""
        topology, membership, tolerate = self._topology, self._membership, self._tolerate
        failing: set[int] = set()
        cases, may_restart = tolerate.cases, tolerate.restarts or tolerate.domain_counts
        for number, broker in enumerate(topology.brokers):
            members = max(1, len(membership.runners.get(number, ())))
            is_tolerated = any(case.brokers.allows(number) and members <= case.brokers.most for case in cases)
            if is_tolerated or (may_restart and not broker.external):
                failing.add(number)
        for colour in self._colours:
            failing.update(membership.failing(colour.failed_brokers, colour.failed_members)[0])
        for group in self._groups:
            failing.update(membership.failing(group.brokers, group.members)[0])
        return set(topology.with_hosted(failing))

    @cached_property
    def _down_in_colours(self) -> list[set[int]]:
        return [self._down(colour.failed_brokers, colour.failed_members) for colour in self._colours]

    @cached_property
    def _down_in_groups(self) -> list[set[int]]:
        return [self._down(group.brokers, group.members) for group in self._groups]

    def _down(self, brokers: Collection[int], members: Collection[str]) -> set[int]:
        return set(self._topology.with_hosted(self._membership.failing(brokers, members)[0]))

    @cached_property
    def _groups(self) -> list[Group]:
        """Return the groups and sites that may fail."""
        cases, groups = self._tolerate.cases, []
        for number, group in enumerate(self._topology.groups):
            if any(case.groups.allows(number) or case.sites.allows(number) for case in cases):
                groups.append(group)
        return groups

    @cached_property
    def _colours(self) -> list[Colour]:
        return [colour for colour in self._topology.colours if not colour.incomplete]

    @cached_property
    def _wires(self) -> set[tuple[str, bool]]:
        numbers = [number for colour in self._colours for number in colour.failed_links]
        numbers += [number for group in self._groups for number in group.links]
        return {_wire_of(self._topology.links[number]) for number in numbers}


def _wire_of(link: Link) -> tuple[str, bool]:
    """Identify the wire of a link. A wire may have the name of another link."""
    return link.wire or link.id, link.wire is None
