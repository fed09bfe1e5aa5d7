"""Checks the service levels of a bridged topology, each under its own failures.

A *service level* is the entries of ``topics`` that have the same ``tolerate``. The *widest* level has the failures of
all levels. It alone checks loops, duplicates and ``never``, so the other levels check only their deliveries.

A level shares the network and the search of normal operation with the others. All entries stay in its topology, because
their subscribers create demand. Only its list of requirements differs.
"""

from __future__ import annotations

import copy
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from momlint.model.bridged.requirements import Requirement
from momlint.model.topology.forbidden import NO_BROKERS
from momlint.model.topology.resolved import Topology
from momlint.model.topology.service_levels import ServiceLevel, has_service_levels, service_levels
from momlint.model.topology.tolerated import Tolerate
from momlint.prove.bridged.choices.addresses import Ways
from momlint.prove.bridged.loops.search import Outcomes
from momlint.prove.bridged.requirements.listing import RequirementList


class LevelSearch(NamedTuple):
    """A service level, and the searches under its failures."""

    level: ServiceLevel
    outcomes: Outcomes
    #: Whether its failures are those of all levels. Its search then covers all loops, duplicates and ``never``.
    is_widest: bool = True


def level_searches(outcomes: Outcomes, *, is_listed: bool) -> Iterator[LevelSearch]:
    """Yield the widest level, which may have no entries, and then the others that require something.

    `is_listed` is false if a limit has ended the check of normal operation, and left the requirements undecided.
    """
    topology = outcomes.net.topology
    if not has_service_levels(topology):
        yield LevelSearch(ServiceLevel(topology.tolerate, topology.topics, is_default=True), outcomes)
        return
    combined, levels = topology.tolerate or Tolerate(), service_levels(topology)
    widest = next((level for level in levels if level.tolerate and _covers(level.tolerate, combined)), None)
    # The failures of machines and zones concern only the stores of the entries that name them.
    widest = widest or ServiceLevel(replace(combined, machines=0, zones=0, drains=0), ())
    listed = outcomes.listed if is_listed else RequirementList([])
    yield LevelSearch(widest, _of_level(outcomes, listed, widest, is_widest=True))
    for level in levels:
        if level is not widest and (level.topics or topology.subscriptions):
            yield LevelSearch(level, _of_level(outcomes, listed, level, is_widest=False), is_widest=False)


def _covers(tolerate: Tolerate, combined: Tolerate) -> bool:
    return all(any(own.includes(case) for own in tolerate.cases) for case in combined.cases)


def _of_level(outcomes: Outcomes, listed: RequirementList, level: ServiceLevel, *, is_widest: bool) -> Outcomes:
    """Return the searches under the failures of a level, with only the requirements that it checks."""
    keys, net = level.keys, outcomes.net
    required = []
    for requirement in listed.required:
        if requirement.entry not in keys:
            if is_widest and requirement.forbids:
                required.append(requirement._replace(subscribers=()))
        elif is_widest or not requirement.forbids:
            required.append(requirement)
        elif requirement.subscribers:
            required.append(only_delivering(requirement))
    sources = {number: brokers for number, brokers in listed.sources.items() if net.wanted[number].entry in keys}
    own = under_failures(outcomes, replace(net.topology, tolerate=level.tolerate))
    own.entries = keys
    own.listed = replace(listed, required=required, sources=sources)
    return own


def under_failures(outcomes: Outcomes, topology: Topology) -> Outcomes:
    """Return the searches of a topology that differs only in ``tolerate`` and its groups. They share their indexes."""
    own = copy.copy(outcomes)
    own.net = replace(outcomes.net, topology=topology)
    own.spread, own.pruner, own.signatures = outcomes.spread, outcomes.pruner, outcomes.signatures
    own.ways = Ways(own.net)  # They depend on the unprotected brokers.
    return own


def only_delivering(requirement: Requirement) -> Requirement:
    """Return a requirement without its ``never``."""
    return requirement._replace(topic=replace(requirement.topic, never=NO_BROKERS), never=(), readers=())


def ends_of(requirements: Sequence[Requirement]) -> set[int]:
    """Return the brokers at which the routes of some requirements begin or end."""
    ends: set[int] = set()
    for requirement in requirements:
        if requirement.subscribers:
            ends.update(requirement.publishers, (subscriber.broker for subscriber in requirement.subscribers))
    return ends
