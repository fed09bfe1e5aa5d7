"""MOM409: reports each broker that can fail together with all its ``takeover`` targets."""

from __future__ import annotations

from collections.abc import Iterator, Sequence, Set

from momlint.analysers.empty_scenarios import failed_with_targets
from momlint.base.phrasing import joined, phrase
from momlint.findings import Draft
from momlint.model.topology.resolved import Colour, Topology
from momlint.model.topology.tolerated import ToleratedCase


def failed_targets(topology: Topology, ends: Set[int] | None = None) -> Iterator[Draft]:
    """Yield a finding for each written list of targets that a scenario or a tolerated failure exhausts.

    A broker without clients has nothing to move, so it may fail with its targets. For one service level, `ends` holds
    the brokers of its routes.
    """
    if "failures.takeover" in topology.incomplete:
        return
    search = _FailureSearch(topology)
    with_clients = _brokers_with_clients(topology) if ends is None else _with_hosts(topology, ends)
    for failed in filter(with_clients.__contains__, topology.takeover_places):
        for clients, targets in topology.takeover[failed].by_noun():
            if not targets or failed in targets:  # Resolution rejects a broker that is its own target.
                continue
            down = (failed, *targets)
            colours = [colour.name for colour in topology.colours if set(down).issubset(colour.failed_brokers)]
            if colours:
                when = phrase("in-colour", colour=colours[0])
                yield failed_with_targets(topology, down, clients, when=when, colour=colours[0])
            elif elements := search.tolerated_failure(down):
                when = phrase("when-failed", failed=joined(elements), verb="fails" if len(elements) == 1 else "fail")
                yield failed_with_targets(topology, down, clients, when=when, colour=None)


def _brokers_with_clients(topology: Topology) -> set[int]:
    """Return the brokers that may serve a publisher or a subscriber, themselves or in a virtual host."""
    if any(topic.clients for topic in topology.topics) or (topology.subscriptions and not topology.publications):
        return set(range(len(topology.brokers)))
    ends = {entry.broker for entry in (*(topology.subscriptions or ()), *(topology.publications or ()))}
    for topic in topology.topics:
        ends.update(topic.publishers, topic.subscribers, (queue.broker for queue in topic.queues))
    return _with_hosts(topology, ends)


def _with_hosts(topology: Topology, ends: Set[int]) -> set[int]:
    hosts = {topology.brokers[end].host for end in ends}
    return {*ends} | {number for number, broker in enumerate(topology.brokers) if broker.id in hosts}


def has_failed_targets(topology: Topology, colour: Colour, names: Sequence[str]) -> bool:
    """Return whether `failed_targets` reports one of the named brokers for a colour."""
    down = set(colour.failed_brokers)
    for failed in down.intersection(topology.takeover_places):
        lists = [targets for _, targets in topology.takeover[failed].by_noun() if targets]
        if topology.brokers[failed].id in names and any(map(down.issuperset, lists)):
            return True
    return False


class _FailureSearch:
    """Finds a tolerated failure that stops some brokers."""

    def __init__(self, topology: Topology) -> None:
        self._topology = topology
        self._groups_of: dict[int, list[int]] = {}
        for number, group in enumerate(topology.groups):
            for broker in group.brokers:
                self._groups_of.setdefault(broker, []).append(number)
        # With a cluster, `tolerate` counts members, and one broker may stand for several.
        has_cluster = any(len(cluster.members) > 1 for cluster in topology.clusters)
        self._cases = topology.tolerate.cases if topology.tolerate and not has_cluster else ()

    def tolerated_failure(self, brokers: Sequence[int]) -> list[str]:
        """Return the names of the elements of such a failure, or an empty list if there is none."""
        for case in self._cases:
            if elements := self._extend(case, brokers, (), ()):
                return elements
        return []

    def _extend(
        self, case: ToleratedCase, working: Sequence[int], brokers: tuple[int, ...], groups: tuple[int, ...]
    ) -> list[str]:
        """Add to the failed `brokers` and `groups` until none of the `working` brokers is left."""
        topology = self._topology
        if not (case.brokers.covers(brokers) and case.covers_groups(groups)):
            return []
        if not working:
            names = [f"{topology.groups[group].noun} `{topology.groups[group].name}`" for group in groups]
            return names + [f"broker `{topology.brokers[broker].id}`" for broker in brokers]
        for group in self._groups_of.get(working[0], ()):
            left = [broker for broker in working if group not in self._groups_of.get(broker, ())]
            if elements := self._extend(case, left, brokers, (*groups, group)):
                return elements
        if topology.brokers[working[0]].external:
            return []
        return self._extend(case, working[1:], (*brokers, working[0]), groups)
