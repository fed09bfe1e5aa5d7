"""Decides which routes ``failures.unprotected`` exempts, and reports the items that exempt none.

An end of a route is *unprotected* if the key lists both its home broker and the broker that serves it. A tolerated
failure exempts a route with such an end if it leaves no chain of working links. A set of brokers is an integer with one
bit per broker.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cached_property

from momlint.analysers.bridged.fault_tolerance.exemptions import ScenarioExemptions
from momlint.analysers.bridged.model.form import Relay
from momlint.analysers.bridged.model.picks import Way
from momlint.analysers.bridged.model.requirements import Requirement, requirements_of
from momlint.analysers.bridged.model.scenarios import Scenario, failover_targets_of, tolerance_of, tolerated
from momlint.analysers.bridged.search.arrivals import bit_set, members_of
from momlint.analysers.unprotected import idle_entry, separate_entries
from momlint.findings import Draft
from momlint.model.topology.takeover import ROLES

#: The search for idle items visits at most this many brokers and arcs.
_MAX_WORK = 300_000


class RequiredPublishers:
    """The argument `connected` of `check_requirements` for a tolerated failure."""

    def __init__(self, scenario: Scenario, requirements: Sequence[Requirement]) -> None:
        self._scenario = scenario
        self._unprotected = scenario.normal.topology.unprotected
        self._protected = ~bit_set(self._unprotected)
        self._requirements = {requirement.topic.name: requirement for requirement in requirements}
        self._protected_by_key: dict[str, tuple[int, int]] = {}

    def __call__(self, key: str, broker: int) -> int:
        """Return the set of brokers whose publishers of a requirement must reach a broker."""
        publishers, subscribers = self._protected_ends(key)
        return self._sources[broker] | (publishers if subscribers >> broker & 1 else 0)

    def under(self, way: Way) -> RequiredPublishers:
        """Return the same for other picks of the address choices."""
        return RequiredPublishers(replace(self._scenario, way=way), [*self._requirements.values()])

    @cached_property
    def _sources(self) -> Sequence[int]:
        return ScenarioExemptions(self._scenario).sources

    def _protected_ends(self, key: str) -> tuple[int, int]:
        """Return the brokers that count as protected for the publishers and for the subscribers of a requirement."""
        requirement, moves = self._requirements[key], self._scenario.moved
        if not (moves.has_takeover or requirement.topic.clients):
            return self._protected, self._protected
        if key not in self._protected_by_key:
            moved = requirement.without(self._unprotected).moved(moves).with_picks()
            subscribers = bit_set({subscriber.broker for subscriber in moved.subscribers})
            self._protected_by_key[key] = self._protected | bit_set(moved.publishers), self._protected | subscribers
        return self._protected_by_key[key]


def idle_entries(relay: Relay) -> Iterator[Draft]:
    """Yield MOM205 for each item that exempts no route. If the failures are too many, any route counts as exempt."""
    topology, tolerate = relay.topology, relay.topology.tolerate
    if tolerate is None or topology.incomplete:
        return
    idle = {place: bit_set(topology.with_hosted(brokers)) for place, brokers in separate_entries(topology).items()}
    for ends in _exempt_ends(relay):
        idle = {place: brokers for place, brokers in idle.items() if not brokers & ends}
        if not idle:
            return
    for place in idle:
        yield idle_entry(topology, place, tolerate.unprotected_entries[place])


def _exempt_ends(relay: Relay) -> Iterator[int]:
    """Yield sets of brokers at which an exempt route may have an end."""
    topology, publishers_of = relay.topology, _publishers_by_subscriber(relay)
    assert topology.tolerate is not None
    is_large = tolerance_of(relay).failures * (len(relay.outs) + len(relay.arcs)) > _MAX_WORK
    has_choices = topology.has_address_choices or any(topic.clients for topic in topology.topics)
    if is_large or has_choices or topology.tolerate.domain_counts:
        ends = bit_set(publishers_of)
        for publishers in publishers_of.values():
            ends |= publishers
        yield _with_targets(relay, ends)
        return
    for scenario in tolerated(relay):
        exemptions, ends = ScenarioExemptions(scenario), 0
        for subscriber, publishers in publishers_of.items():
            if exempt := exemptions.cut_off(publishers, subscriber):
                ends |= exempt | 1 << subscriber
        yield ends | _with_targets(relay, ends & bit_set(scenario.down))


def _with_targets(relay: Relay, brokers: int) -> int:
    """Add their failover targets to a set of brokers."""
    targets: set[int] = set()
    for broker in members_of(brokers):
        for role in ROLES:
            targets.update(failover_targets_of(relay, broker, role))
    return brokers | bit_set(targets)


def _publishers_by_subscriber(relay: Relay) -> dict[int, int]:
    """Return the publishers that each broker may need. A subscription counts every publication."""
    publishers_of: dict[int, int] = defaultdict(int)
    for requirement in map(Requirement.with_picks, requirements_of(relay)):
        publishers = bit_set(set(requirement.publishers))
        for subscriber in requirement.subscribers:
            publishers_of[subscriber.broker] |= publishers
    published = bit_set({need.broker for need in relay.published})
    for need in relay.wanted:
        if not need.required and (need.place.section != "topics" or relay.topology.publications):
            publishers_of[need.broker] |= published
    return publishers_of
