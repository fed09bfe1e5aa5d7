"""Checks ``hops-within`` rules: each route of the selected topics gets the rule's limit as its ``max_hops``."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import chain

from momlint.analysers.bridged.deliveries.delivery import DeliveryVerdict, Trip
from momlint.analysers.bridged.deliveries.leaks import steps_of, witness_of
from momlint.analysers.bridged.deliveries.violations import routes_by_label
from momlint.analysers.bridged.fault_tolerance.levels import only_delivering
from momlint.analysers.bridged.lowering.ends import Ends
from momlint.analysers.bridged.matching.patterns import TooLarge
from momlint.analysers.bridged.model.form import BridgedNetwork, Need, net_of
from momlint.analysers.bridged.model.requirements import Requirement, Subscriber
from momlint.analysers.bridged.model.scenarios import MAX_FAILURES, Scenario
from momlint.analysers.bridged.policies.publishing import (
    EVERY_TOPIC,
    UNNAMED,
    listed_sources,
    required_routes,
    selected_entries,
    selects_everything,
)
from momlint.analysers.bridged.policies.searching import MAX_ROUNDS, RuleSearch, in_scenario
from momlint.analysers.bridged.propagation.outcomes import Outcomes
from momlint.analysers.custom_rules.form import CustomRule
from momlint.base.phrasing import counted, phrase
from momlint.findings import Affected, Draft
from momlint.model.topology.resolved import Topic


def hops_within(policy: CustomRule, outcomes: Outcomes) -> Iterator[Draft]:
    """Yield one finding for each entry or subscription with too long a route. Raises `TooLarge` or `ReplayError`."""
    entries = {topic.name: topic for topic in selected_entries(policy, outcomes.net)}
    routes = [_with_limit(route, policy.at_most) for route in _routes(policy, outcomes, entries)]
    if policy.between_sites:
        routes = list(_between_sites(outcomes.net, routes))
    measured = _at_each_server(outcomes)
    for _ in range(MAX_ROUNDS):
        search = RuleSearch(measured, routes)
        states = chain(search.verdicts(), _with_stopped_stores(search))
        state = next((state for state in states if state[1].late), None)
        if state is None:
            break
        scenario, verdict = state
        trips: dict[str, Trip] = {}
        for trip in verdict.late:
            trips.setdefault(trip.requirement.label, trip)
        too_far = routes_by_label(verdict, "MOM602", verdict.too_far, verdict.late)
        drafts = [replace(_too_long(policy, verdict, trips[label], entries), faults=too_far[label]) for label in trips]
        yield from in_scenario(drafts, scenario)
        routes = [route for route in routes if route.label not in trips]
    _check_stream_detours(policy, outcomes, routes)
    if outcomes.listed.is_partial:
        raise TooLarge


def _check_stream_detours(policy: CustomRule, outcomes: Outcomes, routes: Sequence[Requirement]) -> None:
    """Leave a rule undecided if a route may exceed it on a detour through a JetStream stream."""
    net = outcomes.net
    if not net.topology.clusters:
        return
    from momlint.analysers.bridged.storage.stream_check import stream_detours

    for route, broker, hops in stream_detours(net, routes):
        if hops > policy.at_most:
            subject = phrase("whether-rule-holds", code=policy.code, rule=policy.rule.id)
            reason = phrase("hops-through-origin", topic=route.requirement.label, hops=hops, cluster=net.names[broker])
            outcomes.queries.undecided.append((subject, reason))
            return


def _with_stopped_stores(search: RuleSearch) -> Iterator[tuple[Scenario, DeliveryVerdict]]:
    """Like `RuleSearch.verdicts`, for the failures in which a cluster or topic on the way forwards nothing."""
    outcomes, net = search.outcomes, search.outcomes.net
    if not (net.topology.clusters and search.requirements):
        return
    from momlint.analysers.bridged.model.required_stores import RequiredStores
    from momlint.analysers.bridged.storage.stalling import failure_of
    from momlint.analysers.bridged.storage.store_detours import StalledRouteSearch
    from momlint.analysers.bridged.storage.store_outages import StoreAvailability, situations_of
    from momlint.analysers.bridged.storage.store_trials import Stoppers, trials_of

    judge = StoreAvailability(net.topology, outcomes.cross_check.engines, outcomes.queries)
    stoppers = Stoppers(net, judge, situations_of(net))
    stoppers.collect(search.requirements, RequiredStores(net))
    if not stoppers.may_stop:
        return
    routes = StalledRouteSearch(outcomes)
    for number, trial in enumerate(trials_of(outcomes, stoppers)):
        for stalled, requirements in routes.stalled_batches(trial.scenario, trial.stopped):
            verdict = routes.after_tolerated(stalled, requirements)
            is_unknown = verdict.late and any(stopper.unknown for stopper in trial.stopped)
            if is_unknown or routes.undecided or number >= MAX_FAILURES:
                raise TooLarge
            yield failure_of(trial), verdict


def _at_each_server(outcomes: Outcomes) -> Outcomes:
    """Return the outcomes in which no servers are interchangeable, because a link's server decides its hops."""
    topology = outcomes.net.topology
    if topology.links_without_pools is None:
        return outcomes
    return outcomes.of(net_of(replace(topology, links=topology.links_without_pools)))


def _routes(policy: CustomRule, outcomes: Outcomes, entries: Mapping[str, Topic]) -> Iterator[Requirement]:
    """Yield the deliveries of the selected entries, and those of their topics to any other subscriber."""
    net, has_all = outcomes.net, selects_everything(policy)
    yield from required_routes(policy, outcomes, entries)
    if net.publishes_anything:
        for subscription, subscribers in _subscriptions(net):
            if has_all or subscription.entry in entries:
                label = subscription.entry or subscription.name
                for source in listed_sources(net):
                    yield source._replace(subscribers=subscribers, subscription=subscription, declared_as=label)


def _subscriptions(net: BridgedNetwork) -> Iterator[tuple[Need, tuple[Subscriber, ...]]]:
    """Yield each subscribed filter with its subscribers. Without any, each broker subscribes to every topic."""
    place = net.topology.place
    if net.wanted:
        yield from ((sink.need, sink.subscribers) for sink in Ends(net).sinks)
    else:
        brokers = (number for number, owner in enumerate(net.owners) if number == owner)
        yield Need(0, EVERY_TOPIC, UNNAMED, place), tuple(Subscriber(broker, place) for broker in brokers)


def _with_limit(route: Requirement, limit: int) -> Requirement:
    """Return a delivery that has a hop limit, and asks for nothing else."""
    topic = replace(route.topic, max_hops=limit, max_latency_ms=None, normal_latency_ms=None)
    return only_delivering(route._replace(topic=topic))


def _between_sites(net: BridgedNetwork, routes: Iterable[Requirement]) -> Iterator[Requirement]:
    """Yield the routes whose ends are at different sites. A broker without a site counts as a site of its own."""
    brokers = net.topology.brokers
    # Only a renamed message takes hops to its own broker. Otherwise the publishers without a site can share a route.
    has_renames = any(entry.add or entry.strip for arc in net.arcs for entry in arc.entries)

    def site_of(broker: int) -> str | int | None:
        owner = net.owners[broker]
        site = brokers[owner].site
        return owner if site is None and has_renames else site

    for route in routes:
        by_site: dict[str | int | None, list[int]] = defaultdict(list)
        for publisher in route.publishers:
            by_site[site_of(publisher)].append(publisher)
        for site, publishers in by_site.items():
            remote = tuple(end for end in route.subscribers if site is None or site_of(end.broker) != site)
            writers = tuple(writer for writer in route.writers if site_of(writer.broker) == site)
            if remote:
                yield route._replace(publishers=tuple(publishers), subscribers=remote, writers=writers)


def _too_long(policy: CustomRule, verdict: DeliveryVerdict, trip: Trip, entries: Mapping[str, Topic]) -> Draft:
    net, requirement = trip.net or verdict.net, trip.requirement
    name, hops = requirement.label, sum(net.hops_of(net.arcs[step.arc]) for step in trip.path)
    pairs = sum(sources.bit_count() for (key, _), sources in verdict.too_far.items() if key == requirement.topic.name)
    return Draft(
        policy.code,
        entries[name].place.key if name in entries else requirement.subscribers[0].place,
        phrase(
            "hop-rule-exceeded",
            subject=phrase("topic-takes", name=name) if name != UNNAMED else phrase("message-takes"),
            hops=hops,
            source=net.names[trip.source],
            dest=net.names[trip.broker],
            rule=policy.rule.id,
            at_most=policy.at_most,
        ),
        label=f"at most {counted(policy.at_most, 'hop')}",
        help=policy.rule.remedy or "add a shorter path",
        data={**({"topic": name} if name != UNNAMED else {}), "takes_hops": hops},
        witness=witness_of(net, trip),
        affected=Affected((name,) if name in entries else (), pairs),
        steps=steps_of(net, trip),
    )
