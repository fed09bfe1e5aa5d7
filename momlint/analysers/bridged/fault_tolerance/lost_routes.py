"""Turns the routes that a tolerated failure loses into findings: MOM502, or MOM510 beyond an unprotected uplink.

One failure gets one finding, which names the first route and counts the others. A route that is already broken in
normal operation has its own finding, so it does not count here, even if ``takeover`` has moved its ends.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from typing import TypeAlias

from momlint.analysers.bridged.deliveries.client_findings import with_refusal
from momlint.analysers.bridged.deliveries.delivery import DeliveryVerdict
from momlint.analysers.bridged.deliveries.unread_names import name_after_failover
from momlint.analysers.bridged.deliveries.violations import route_sets
from momlint.analysers.bridged.fault_tolerance.interruptions import cut_beyond_uplink, interruption, with_unread_name
from momlint.analysers.bridged.model.requirements import Requirement, Subscriber
from momlint.analysers.bridged.model.scenarios import (
    Scenario,
)
from momlint.analysers.bridged.search.arrivals import bit_set, members_of
from momlint.findings import Affected, Draft

#: The publishers of some routes, by the key of the requirement and the subscriber.
_Routes: TypeAlias = dict[tuple[str, Subscriber], int]


class LostRoutes:
    """Reports the losses of some `requirements`. `normal` has their violations in normal operation."""

    def __init__(self, requirements: Sequence[Requirement], normal: DeliveryVerdict) -> None:
        self._requirements = requirements
        self._normal = normal

    def findings(self, scenario: Scenario, verdict: DeliveryVerdict) -> list[Draft]:
        """Return at most one finding of each rule for the undelivered routes of a tolerated failure."""
        drafts = []
        interrupted = self._interrupted(scenario, verdict.undelivered)
        if interrupted:
            drafts.append(self._interruption(scenario, verdict, interrupted))
        interrupted_owners = {self._owner_of(key) for key, _ in interrupted}
        cut: _Routes = {}
        covered: _Routes = {}
        for (key, subscriber), publishers in self._interrupted(scenario, verdict.cut_beyond).items():
            if self._owner_of(key) not in interrupted_owners:
                cut[key, subscriber] = publishers
            else:
                covered[key, subscriber] = publishers
        if covered:  # MOM502 stands for these routes too.
            drafts[0] = replace(drafts[0], faults=[*drafts[0].faults, *verdict.details_of("MOM803", covered)])
        if cut:
            (_, subscriber), publishers = next(iter(cut.items()))
            draft = cut_beyond_uplink(scenario, next(members_of(publishers)), scenario.net.owners[subscriber.broker])
            drafts.append(replace(draft, faults=route_sets(scenario.net, self._by_label(cut))))
        return drafts

    def _by_label(self, routes: _Routes) -> _Routes:
        """Join the routes of the derived requirements that have one label."""
        joined: _Routes = defaultdict(int)
        for (key, subscriber), publishers in routes.items():
            joined[self._by_key[key].label, subscriber] |= publishers
        return joined

    def _interruption(self, scenario: Scenario, verdict: DeliveryVerdict, interrupted: _Routes) -> Draft:
        """Return MOM502 for the first of some `interrupted` routes."""
        (key, subscriber), publishers = next(iter(interrupted.items()))
        routes = self._by_label(interrupted)
        topics = dict.fromkeys(filter(None, (self._by_key[other_key].entry for other_key, _ in interrupted)))
        draft = interruption(
            code="MOM502",
            scenario=scenario,
            source=next(members_of(publishers)),
            broker=scenario.net.owners[subscriber.broker],
            filter_=self._by_key[key].label,
            affected=Affected(
                tuple(topics), sum(map(int.bit_count, routes.values())), route_sets(scenario.net, routes)
            ),
        )
        draft = replace(draft, faults=verdict.details_of("MOM803", interrupted))
        unread = name_after_failover(scenario, verdict.lost, key, next(members_of(publishers)), subscriber)
        if unread is not None:
            return with_unread_name(draft, unread)
        refusal = next((loss.refusal for loss in verdict.lost if loss.subscriber == subscriber), None)
        return draft if refusal is None else with_refusal(draft, refusal)

    @cached_property
    def _by_key(self) -> dict[str, Requirement]:
        return {requirement.topic.name: requirement for requirement in self._requirements}

    def _owner_of(self, key: str) -> tuple[str | None, str]:
        """Identify the entry or subscription of a requirement. The filter of a subscription may equal a key."""
        return self._by_key[key].entry, self._by_key[key].label

    def _interrupted(self, scenario: Scenario, undelivered: _Routes) -> _Routes:
        """Return the undelivered routes of a failure, without those that were broken before their ends moved."""
        broken_keys = {key for key, _ in self._normal.undelivered}
        if not (undelivered and broken_keys):
            return undelivered
        if not scenario.moved.has_takeover:
            return self._without_broken_subscriptions(undelivered)
        # For these requirements, `working` has the publishers that each subscriber had, with both at their new brokers.
        working: dict[str, dict[object, int]] = {}
        for requirement in self._requirements:
            key = requirement.topic.name
            # A client can move to an address of its own, which `Moves` does not list.
            if key not in broken_keys or requirement.topic.clients:
                continue
            working[key] = defaultdict(int)
            publishers = bit_set(set(requirement.publishers))
            for subscriber in requirement.subscribers:
                if moved := subscriber.moved(scenario.moved.subscribers):
                    delivering = publishers & ~self._normal.undelivered.get((key, subscriber), 0)
                    working[key][moved.destination] |= _after_moves(delivering, scenario.moved.publishers)
        interrupted = {}
        for (key, subscriber), publishers in undelivered.items():
            new = publishers & working[key][subscriber.destination] if key in working else publishers
            if new:
                interrupted[key, subscriber] = new
        return interrupted

    def _without_broken_subscriptions(self, undelivered: _Routes) -> _Routes:
        """Remove the publishers of which a subscription already misses another topic in normal operation."""
        broken: dict[tuple[str, Subscriber], int] = defaultdict(int)
        for (key, subscriber), publishers in self._normal.undelivered.items():
            if key in self._by_key and self._by_key[key].subscription is not None:
                broken[self._by_key[key].label, subscriber] |= publishers
        remaining = {}
        for (key, subscriber), publishers in undelivered.items():
            if new := publishers & ~broken.get((self._by_key[key].label, subscriber), 0):
                remaining[key, subscriber] = new
        return remaining


def _after_moves(publishers: int, moves: Mapping[int, int | None]) -> int:
    """Return a set of publishers with each failed broker replaced by its standby."""
    standbys = {standby for failed, standby in moves.items() if standby is not None and publishers >> failed & 1}
    return publishers & ~bit_set(moves) | bit_set(standbys)
