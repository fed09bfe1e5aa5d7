"""MOM501: notes the single points of failure that ``tolerate`` does not cover. This is advice, and decides no verdict.

See `single_failures` for the method.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace

from momlint.analysers.bridged.deliveries.delivery import DeliveryVerdict
from momlint.analysers.bridged.fault_tolerance.branches import loss_of
from momlint.analysers.bridged.fault_tolerance.exemptions import ScenarioExemptions
from momlint.analysers.bridged.fault_tolerance.single_failures import NormalDeliveries, Shortcuts, loss_finding
from momlint.analysers.bridged.matching.patterns import TooLarge
from momlint.analysers.bridged.model.requirements import Requirement
from momlint.analysers.bridged.model.scenarios import MAX_FAILURES, Scenario, elements, may_fail
from momlint.analysers.bridged.propagation.coverage import Deliveries
from momlint.analysers.bridged.propagation.outcomes import Outcomes
from momlint.analysers.bridged.search.arrivals import members_of
from momlint.findings import Draft
from momlint.model.topology.resolved import Tolerate


def single_points(outcomes: Outcomes, normal: DeliveryVerdict) -> Iterator[Draft]:
    """Yield MOM501, given the verdict of `normal` operation. Raises `TooLarge` if there are too many failures."""
    net = outcomes.net
    cases = (net.topology.tolerate or Tolerate()).cases
    deliveries = NormalDeliveries(net, _advised(outcomes), normal)
    if not any(deliveries.sources.values()):
        return
    if not outcomes.whole:
        raise TooLarge
    singles = [Scenario(net, (unit,)) for unit in elements(net) if unit.size == 1 and not may_fail(unit, cases)]
    shortcuts = Shortcuts(outcomes, deliveries)
    if sum(not shortcuts.is_cheap(scenario) for scenario in singles) > MAX_FAILURES:
        raise TooLarge
    for scenario in map(replace, singles):  # The copy caches the topology, which is then freed.
        counted = _unless_unprotected(scenario)
        is_decided = shortcuts.decides(scenario)
        lost = shortcuts.loss(scenario, counted) if is_decided else None
        if not is_decided or (lost is not None and shortcuts.may_have_other_topics(scenario)):
            interrupted = deliveries.interrupted(scenario, at_most=lost)
            lost = loss_of((interrupted if counted is None else counted(interrupted)).items())
        if lost is not None:
            yield loss_finding("MOM501", scenario, lost)


def _advised(outcomes: Outcomes) -> list[Requirement]:
    """Return the deliveries that get advice. A file with richer entries of ``topics`` states its own failures."""
    topology = outcomes.net.topology
    is_plain = all(topic.is_plain and not topic.allows_duplicates for topic in topology.topics)
    # The servers of a pool are interchangeable only in the failures that the file declares.
    has_choices = topology.has_choices or any(
        link.address_choices for link in topology.links_without_pools or topology.links
    )
    advises_entries = is_plain and not (topology.partial_topics or has_choices)
    advised = []
    for entry in outcomes.listed.required:
        # An external broker may have links that the file does not show.
        publishers = tuple(broker for broker in entry.publishers if not topology.brokers[broker].external)
        if publishers and (entry.subscription is not None or advises_entries):
            advised.append(entry if publishers == entry.publishers else entry._replace(publishers=publishers))
    return advised


def interrupted_deliveries(deliveries: NormalDeliveries, scenario: Scenario) -> list[tuple[int, int]]:
    """Return the publishing broker and the subscription of each delivery that a failure stops. Raises `TooLarge`."""
    lost = deliveries.interrupted(scenario)
    return sorted((source, number) for number, sources in lost.items() for source in members_of(sources))


def _unless_unprotected(scenario: Scenario) -> Callable[[Deliveries], Deliveries] | None:
    """Return a function that removes the lost deliveries which have an unprotected end and no chain of links."""
    if not scenario.normal.topology.unprotected:
        return None
    exemptions, wanted = ScenarioExemptions(scenario), scenario.normal.wanted

    def counted(lost: Deliveries) -> Deliveries:
        return {
            number: sources & ~exemptions.cut_off(sources, wanted[number].broker) for number, sources in lost.items()
        }

    return counted
