"""Checks custom rules on bridged topologies, with the searches of the requirements.

The published messages that a rule selects become requirements. A `RuleSearch` checks those in normal operation, in each
colour and in each tolerated failure. There are three kinds of rule:

- `stays_within` states a rule as ``never``: the selected messages must reach only the allowed brokers.
- `hops_within` gives each route of the selected topics the rule's limit as its ``max_hops``.
- `survives` makes the selected topics one more service level, whose ``tolerate`` has the rule's failures.

A ``stays-within`` rule selects topics and brokers, such as the topics with the tag ``personal`` and the brokers at the
site ``eu``. Any other broker is *outside*. It violates the rule if it has a subscriber of a selected entry, or if any
message on such a topic is published there or arrives there. It does not matter whether it forwards the message or
subscribes to it.

In this module, a ``policy`` is a custom rule, and a *state* is normal operation or one failure. A *source* is a
`Requirement` without subscribers, which only says who publishes which topics. Its *label* is the name that findings
show.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Container, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import chain, count, filterfalse
from typing import NamedTuple

from momlint.base.errors import TooLarge
from momlint.base.phrasing import counted, phrase
from momlint.base.rule_files import traits_of
from momlint.findings import Affected, Draft, Place, RelatedDraft, Severity, Witness
from momlint.findings.routes import RoutePart
from momlint.model.bridged.filters import Tokens, begins
from momlint.model.bridged.known_faults import Faults
from momlint.model.bridged.link_filters import PrefixIndex, prefix_of
from momlint.model.bridged.network import BridgedNetwork, net_of
from momlint.model.bridged.requirements import Requirement, Subscriber
from momlint.model.bridged.scenarios import MAX_FAILURES, Scenario, colours_of
from momlint.model.bridged.subscriptions import Need, overlapping_filter
from momlint.model.bridged.topic_sets import Constrained, TopicSets, whole
from momlint.model.custom_rules.records import CustomRule, RuleSelector
from momlint.model.topology.forbidden import ForbiddenBrokers
from momlint.model.topology.membership import declared_members
from momlint.model.topology.resolution.failover import with_further_failures
from momlint.model.topology.resolved import Topic
from momlint.model.topology.service_levels import counted_tolerate
from momlint.model.topology.tolerated import describe_cases
from momlint.prove.bridged.deliveries.violations import DeliveryVerdict, Trip, routes_by_label
from momlint.prove.bridged.failures.screening import SuspectCriteria
from momlint.prove.bridged.failures.service_levels import ends_of, only_delivering
from momlint.prove.bridged.failures.solver_goals import violations_of
from momlint.prove.bridged.failures.survival import Survival
from momlint.prove.bridged.failures.tolerated_failures import Suspects, TwinFailures
from momlint.prove.bridged.loops.search import Outcomes
from momlint.prove.bridged.requirements.derived import Ends
from momlint.prove.bridged.requirements.listing import RequirementList
from momlint.prove.conclusions import Assumed, Ledger
from momlint.rules.bridged.context import BridgedContext
from momlint.rules.bridged.deliveries.never import steps_of, witness_of
from momlint.rules.bridged.deliveries.requirements import requirement_drafts
from momlint.rules.bridged.failures.failover import failed_targets, standby_leaks
from momlint.rules.bridged.failures.stage import failure_checks
from momlint.rules.bridged.wording import named
from momlint.rules.conclusions import Conclusion, Conclusions

EVERY_TOPIC = begins(())
#: The label of the messages that no entry or subscription names.
UNNAMED = "any topic"

#: After each state with a finding, a rule is checked again for what has none yet. A further state leaves it undecided.
MAX_ROUNDS = 20


def check_custom_rules(context: BridgedContext, rules: Iterable[CustomRule]) -> Conclusions:
    """Check each of some rules under its own time limit."""
    return Conclusions(*(_check(context, rule) for rule in rules))


def _check(context: BridgedContext, policy: CustomRule) -> Iterator[Conclusion]:
    def search() -> Iterator[Conclusion]:
        yield from _CHECKS[policy.check](policy, context.outcomes)

    yield from context.collect(phrase("whether-rule-holds", code=policy.code, rule=policy.rule.id), search())
    net = context.outcomes.net
    if policy.check == "hops-within" and net.has_choices and net.forks.has_fallback:
        yield Assumed({"idle-fallbacks"})


def hops_within(policy: CustomRule, outcomes: Outcomes) -> Iterator[Draft]:
    """Yield one finding for each entry or subscription with too long a route. Raises `TooLarge` or `ReplayError`."""
    entries = {topic.name: topic for topic in selected_entries(policy, outcomes.net)}
    routes = [_with_limit(route, policy.at_most) for route in _routes(policy, outcomes, entries)]
    if policy.between_sites:
        routes = list(_between_sites(outcomes.net, routes))
    # Each round reports the first state with too long a route. It then drops the routes with a finding, so that the
    # next round can find a state that breaks others.
    measured = _at_each_server(outcomes)
    for reported in count():
        search = RuleSearch(measured, routes)
        states = chain(search.verdicts(), _with_stopped_stores(search))
        state = next((state for state in states if state[1].late), None)
        if state is None:
            break
        if reported == MAX_ROUNDS:
            _stop_early(policy, outcomes)
            return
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


def stays_within(policy: CustomRule, outcomes: Outcomes) -> Iterator[Draft]:
    """Yield one finding for each broker outside that violates a rule. Raises `TooLarge` or `ReplayError`."""
    return _Confinement(policy, outcomes).drafts()


def survives(policy: CustomRule, outcomes: Outcomes) -> Iterator[Draft]:
    """Yield a finding for each loss of the selected topics. Raises `TooLarge` or `ReplayError`."""
    tolerate = counted_tolerate(outcomes.net.topology, policy.links_fail, policy.brokers_fail, policy.groups_fail)
    topology = with_further_failures(outcomes.net.topology, tolerate)
    # `unprotected` exempts nothing from a rule. The rule's `tolerate` has no such brokers, and nor may the clusters.
    clusters = tuple(cluster._replace(is_unprotected=False) for cluster in topology.clusters)
    protected = replace(topology, tolerate=tolerate, colours=(), clusters=clusters, unprotected_external=())
    whole = outcomes.of(net_of(protected))
    entries = {topic.name: topic for topic in selected_entries(policy, whole.net)}
    search = RuleSearch(whole, map(_without_budgets, required_routes(policy, whole, entries)))
    search.outcomes.entries = frozenset(entries)
    subject = phrase("whether-rule-holds", code=policy.code, rule=policy.rule.id)
    if not search.requirements and topology.subscriptions and whole.net.publishes_anything:
        outcomes.queries.undecided.append((subject, phrase("no-publishers-to-survive")))
    for draft in _losses(search, subject):
        if traits_of(draft.code).violates_survives and not (draft.warned or draft.noted):
            yield _of_rule(policy, draft, entries, describe_cases(tolerate.cases))
    if whole.listed.is_partial:
        raise TooLarge


_CHECKS = {"stays-within": stays_within, "hops-within": hops_within, "survives": survives}


def _stop_early(policy: CustomRule, outcomes: Outcomes) -> None:
    """Leave a rule undecided. A comment or a baseline may hide the reported violations, but not the others."""
    subject = phrase("whether-rule-holds", code=policy.code, rule=policy.rule.id)
    outcomes.queries.undecided.append((subject, phrase("rule-broken-too-often", count=MAX_ROUNDS)))


def _check_stream_detours(policy: CustomRule, outcomes: Outcomes, routes: Sequence[Requirement]) -> None:
    """Leave a rule undecided if a route may exceed it on a detour through a JetStream stream."""
    net = outcomes.net
    if not net.topology.clusters:
        return
    from momlint.prove.bridged.stores.streams import stream_detours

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
    from momlint.model.bridged.stores import RequiredStores
    from momlint.prove.bridged.stores.availability import StoreAvailability, situations_of
    from momlint.prove.bridged.stores.stalled_routes import StalledRouteSearch, Stoppers, failure_of, trials_of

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


class _Client(NamedTuple):
    """A publisher or subscriber of the entry `topic`, with its location and the words for what it `does`."""

    topic: str
    place: Place
    does: str


class _Confinement:
    """Checks one ``stays-within`` rule. Call `drafts` only once, because it removes the brokers that it reports.

    Each broker outside gets at most one finding: for a client, or else for a copy or a takeover in some state, or else
    for a copy after a link moves to its standby. Each new search forbids only the brokers that have no finding yet.
    """

    def __init__(self, policy: CustomRule, outcomes: Outcomes) -> None:
        self._policy, self._outcomes, self._net = policy, outcomes, outcomes.net
        self._entries = {topic.name: topic for topic in selected_entries(policy, outcomes.net)}
        #: The brokers outside that have no finding yet. An internal step counts as the broker that it belongs to.
        self._outside = set()
        members = declared_members(outcomes.net.topology)
        for number, declared in enumerate(outcomes.net.topology.brokers):
            # Any member that holds messages may get a copy.
            labels = [(member.tags, member.site) for member in members.get(number, ()) if not member.holds_nothing]
            labels = labels or [(declared.tags, declared.site)]
            if declared.part_of is None and not all(policy.brokers.fits(declared.id, *label) for label in labels):
                self._outside.add(number)
        #: The clients of the selected topics at each broker outside.
        self._clients: dict[int, list[_Client]] = defaultdict(list)
        for name, topic in self._entries.items():
            for broker in self._outside.intersection(topic.publishers):
                self._clients[broker].append(_Client(name, topic.publisher_place(broker), "is published"))
            for broker in self._outside.intersection(topic.subscribers):
                self._clients[broker].append(_Client(name, topic.subscriber_place(broker), "is subscribed to"))

    def drafts(self) -> Iterator[Draft]:
        sources = [*self._sources()]  # This also completes `_clients`.
        search = self._search(sources)
        if self._clients:
            yield from self._client_drafts(search)
            search = self._search(sources)
        for reported in count():
            escapes = (self._escapes(search, *state) for state in search.verdicts())
            if (drafts := next(filter(None, escapes), None)) is None:
                yield from self._standby_escapes(search)
                return
            if reported == MAX_ROUNDS:
                _stop_early(self._policy, self._outcomes)
                return
            yield from drafts
            search = self._search(sources)

    def _sources(self) -> Iterator[Requirement]:
        """Yield the selected messages from inside, labelled with their entries. Add the others to `_clients`."""
        net, overlaps = self._net, Overlaps(self._net, [*self._entries.values()])
        topics = {topic.name: topic for topic in net.topology.topics}
        for source in (*entry_sources(net, topics.values()), *listed_sources(net)):
            outside = self._outside.intersection(source.publishers)
            is_listed, parts = source.label in self._entries, [source]
            if not is_listed:
                # An undeclared publisher need not use the topics of the entries.
                is_declared = source.publication is None or not net.publishes_anything
                overlapping = overlaps.of(source) if is_declared else ()
                parts = [part._replace(declared_as=entry.name) for entry, part in overlapping]
            if parts and not is_listed:
                for broker in outside:
                    place = _publisher_place(net, source, topics, broker)
                    self._clients[broker].append(_Client(parts[0].label, place, "is published"))
            if len(outside) < len(source.publishers):
                selected = [source] if selects_everything(self._policy) else parts
                yield from (part.without(outside) for part in selected)

    def _search(self, sources: list[Requirement]) -> RuleSearch:
        """Return a search in which each source must never reach the brokers that are still in `_outside`."""
        never = ForbiddenBrokers(dict.fromkeys(sorted(self._outside), 0))
        forbidding = (source._replace(topic=replace(source.topic, never=never), never=never) for source in sources)
        return RuleSearch(self._outcomes, forbidding if never else ())

    def _client_drafts(self, search: RuleSearch) -> Iterator[Draft]:
        """Yield a finding for each broker outside that has a client."""
        policy, arriving = self._policy, self._affected(search, search.normal, self._clients)
        for broker, uses in sorted(self._clients.items()):
            self._outside.remove(broker)
            (topic_name, place, does), name = uses[0], self._net.names[broker]
            copies = arriving.get(broker, Affected((), 0))
            topics = {*copies.topics, *(use.topic for use in uses)}
            yield Draft(
                policy.code,
                place,
                phrase("client-outside", topic=topic_name, does=does, name=name, allowed=self._allowed),
                label="outside",
                help=policy.rule.remedy or "move the client, or allow this broker in the rule",
                data={"topic": topic_name, "broker": name},
                affected=Affected(tuple(key for key in self._entries if key in topics), copies.pairs, copies.routes),
                related=[self._declared(broker)],
            )

    def _escapes(self, search: RuleSearch, scenario: Scenario, verdict: DeliveryVerdict) -> list[Draft]:
        """Return a finding for each broker outside that gets a message, or takes over a publisher, in one state."""
        trips: dict[int, Trip] = {}
        for trip in verdict.forbidden:
            trips.setdefault(trip.broker, trip)
        drafts, affected = {}, self._affected(search, verdict, trips)
        for broker, trip in sorted(trips.items()):
            net, last = trip.net or verdict.net, trip.path[-1]
            witness, place = witness_of(net, trip), net.arcs[last.arc].place
            drafts[broker] = self._escape(trip.requirement.label, broker, witness, place, affected[broker])
        for failed, target in scenario.moved.publishers.items():
            if target is not None and target in self._outside and target not in drafts:
                moving = (source for source in search.requirements if failed in source.publishers)
                if (source := next(moving, None)) is not None:
                    drafts[target] = self._takeover(source.label, failed, target)
        self._outside.difference_update(drafts)
        return [*in_scenario(drafts.values(), scenario)]

    def _standby_escapes(self, search: RuleSearch) -> Iterator[Draft]:
        """Yield a warning for each broker outside that gets a message once one connection has moved to a standby."""
        for leak in standby_leaks(search.outcomes, search.requirements, Ledger()):
            broker, label = self._net.numbers[str(leak.data["broker"])], str(leak.data["filter"])
            if broker in self._outside and leak.witness is not None:
                self._outside.remove(broker)
                draft = self._escape(label, broker, leak.witness, leak.place, _of_entries([label], 1))
                link, standby = leak.data["connection"], leak.data["standby"]
                message = phrase("after-failover", link=link, standby=standby, message=draft.message)
                draft = replace(draft, message=message, data={**draft.data, "connection": link, "standby": standby})
                # No checked failure causes the move, so an error becomes a warning that withholds the proof.
                if self._policy.rule.severity is Severity.ERROR:
                    draft = replace(draft, message=phrase("standby-breaks-rule", fault=message), warned=True)
                yield draft

    @staticmethod
    def _affected(search: RuleSearch, verdict: DeliveryVerdict, brokers: Container[int]) -> dict[int, Affected]:
        """Return the entries and the number of publishers whose messages reach each of some brokers."""
        labels: dict[int, dict[str, None]] = defaultdict(dict)
        origins: dict[int, int] = defaultdict(int)  # The bit set of the publishers that reach each broker.
        routes: dict[int, list[RoutePart]] = defaultdict(list)
        for (key, broker), publishers in verdict.leaked.items():
            if isinstance(broker, int) and broker in brokers:
                labels[broker][search.by_key[key].label] = None
                origins[broker] |= publishers
                routes[broker].append(verdict.leaked_routes((key, broker), search.by_key[key].label))
                routes[broker] += verdict.details_of("MOM819", {(key, broker): publishers})
        return {broker: _of_entries(labels[broker], origins[broker].bit_count(), routes[broker]) for broker in labels}

    def _escape(self, label: str, broker: int, witness: Witness, link: Place, affected: Affected) -> Draft:
        """Return the finding for a copy that `link` brings outside."""
        name = self._net.names[broker]
        if label == UNNAMED:
            place, subject = self._net.topology.place, phrase("example-reaches", example=witness.topic)
        else:
            place, subject = self._entries[label].place.key, phrase("topic-reaches", topic=label)
        return Draft(
            self._policy.code,
            place,
            phrase("reaches-outside", what=subject, name=name, allowed=self._allowed),
            label="reaches a broker that the rule does not allow",
            help=self._policy.rule.remedy or "narrow a filter on the path, or allow this broker in the rule",
            data=_data(label, name),
            witness=witness,
            affected=affected,
            related=[self._declared(broker), RelatedDraft(link, f"`{witness.walk[-2]}` forwards it to `{name}` here")],
        )

    def _takeover(self, label: str, failed: int, target: int) -> Draft:
        topology, source, name = self._net.topology, self._net.names[failed], self._net.names[target]
        return Draft(
            self._policy.code,
            topology.takeover_places.get(failed, topology.place),
            phrase("reaches-outside", what=phrase("publishers-move", source=source), name=name, allowed=self._allowed),
            label=f"the publishers move to `{name}`",
            help=self._policy.rule.remedy or "move the clients to another broker, or allow this one in the rule",
            data=_data(label, name),
            witness=Witness(source=source, destination=name),
            affected=_of_entries([label], 1),
            related=[self._declared(target)],
        )

    @property
    def _allowed(self) -> str:
        return self._policy.brokers.words("brokers")

    def _declared(self, broker: int) -> RelatedDraft:
        declared = self._net.topology.brokers[broker]
        return RelatedDraft(declared.place.key, self._policy.declared(declared))


def _publisher_place(net: BridgedNetwork, source: Requirement, topics: Mapping[str, Topic], broker: int) -> Place:
    if source.publication is None:
        return topics[source.label].publisher_place(broker)
    needs = (need for need in net.published_at[broker] if need.entry is None)
    return next(need.place for need in needs if need.pattern == source.publication.pattern)


def _of_entries(labels: Iterable[str], publishers: int, routes: Sequence[RoutePart] = ()) -> Affected:
    return Affected(tuple(label for label in labels if label != UNNAMED), publishers, routes)


def _data(label: str, broker: str) -> dict[str, str]:
    return {"broker": broker} if label == UNNAMED else {"topic": label, "broker": broker}


def _without_budgets(route: Requirement) -> Requirement:
    topic = replace(route.topic, max_hops=None, max_latency_ms=None, normal_latency_ms=None, durable=False)
    return only_delivering(route._replace(topic=topic))


def _losses(search: RuleSearch, subject: str) -> Iterator[Draft]:
    """Yield the findings that an entry with the rule's ``tolerate`` would get."""
    if not search.requirements:
        return
    outcomes, ledger = search.outcomes, Ledger()
    topology = outcomes.net.topology
    yield from requirement_drafts(search.normal)
    failures = failure_checks(outcomes, search.normal, (), Faults(), topology=0, ledger=ledger, finds_faults=False)
    for _, check in failures.checks(None, fails_run=lambda _: False):
        check()
    yield from failures.drafts
    yield from failed_targets(topology, search.requirements, ends_of(search.requirements))
    if topology.clusters:
        from momlint.rules.bridged.stores.availability import StoreCheck

        stores = StoreCheck(outcomes, ledger)
        stores.at_ends()
        stores.on_the_way()
        yield from stores.drafts()
        if any(draft.code == "MOM816" for draft in stores.drafts()):
            outcomes.queries.undecided.append((subject, phrase("copies-of-store-unknown")))
    if search.undecided or ledger.has_undecided:
        raise TooLarge


def _of_rule(policy: CustomRule, draft: Draft, entries: Mapping[str, Topic], failures: str) -> Draft:
    """Convert a built-in finding to one of the rule, at the first selected entry that it affects."""
    names = draft.affected.topics if draft.affected else ()
    affected = [entries[name] for name in names if name in entries]
    return Draft(
        policy.code,
        affected[0].place.key if affected else draft.place,
        draft.message,
        label=f"must survive the failure of {failures}",
        help=policy.rule.remedy or traits_of(draft.code).survives_help or draft.help,
        data={**draft.data, "promised": failures},
        witness=draft.witness,
        affected=draft.affected,
        related=draft.related,
        steps=draft.steps,
    )


def selects_everything(policy: CustomRule) -> bool:
    """Return whether a rule has no selector of topics."""
    return policy.topics == RuleSelector()


def selected_entries(policy: CustomRule, net: BridgedNetwork) -> list[Topic]:
    """Return the entries of ``topics`` that a rule selects. An entry for an overlap also has its subscribers' name."""
    selected = []
    for topic in net.topology.topics:
        names = topic.name, overlapping_filter(net.topology, topic.name) or topic.name
        if any(policy.topics.fits(name, topic.tags) for name in names):
            selected.append(topic)
    return selected


def required_routes(policy: CustomRule, outcomes: Outcomes, entries: Mapping[str, Topic]) -> Iterator[Requirement]:
    """Yield the required deliveries of the selected `entries`, and those of their topics to any other subscriber."""
    overlaps, has_all = Overlaps(outcomes.net, [*entries.values()]), selects_everything(policy)
    for requirement in outcomes.listed.required:
        if not requirement.subscribers:
            continue
        if has_all or requirement.entry in entries:
            yield requirement
        else:
            yield from (part._replace(declared_as=entry.name) for entry, part in overlaps.of(requirement))


def entry_sources(net: BridgedNetwork, topics: Iterable[Topic]) -> Iterator[Requirement]:
    """Yield the topics of some entries, once for each prefix that their publishers have."""
    for topic in topics:
        by_prefix: dict[Tokens, list[int]] = defaultdict(list)
        for broker in topic.publishers:
            by_prefix[net.prefixes[broker]].append(broker)
        for brokers in map(tuple, by_prefix.values()):
            plain = Topic(topic.name, topic.place, brokers, (), is_filter=topic.is_filter, stated_filter=topic.filter)
            yield Requirement(plain, brokers, (), ())


def listed_sources(net: BridgedNetwork) -> Iterator[Requirement]:
    """Yield the topics of ``publications``, or every topic of every broker if the file has no publishers."""
    topology = net.topology
    if net.publishes_anything and any(topic.publishers for topic in topology.topics):
        return  # The entries of a file with `deployment` are not in `published`.
    groups: dict[Hashable, list[Need]] = defaultdict(list)
    for need in net.published:
        if need.entry is None and net.may_publish(need.broker):
            groups[need.pattern, need.elsewhere, net.prefixes[need.broker]].append(need)
    for first, *others in groups.values():
        brokers = tuple(dict.fromkeys(need.broker for need in (first, *others)))
        publication = first._replace(pattern=first.pattern or EVERY_TOPIC)
        yield Requirement(
            Topic(UNNAMED, topology.place, brokers, (), is_filter=True), brokers, (), (), publication=publication
        )


class Overlaps:
    """Finds the topics that a source has in common with some `entries`."""

    def __init__(self, net: BridgedNetwork, entries: Sequence[Topic]) -> None:
        self._net, self._sets = net, TopicSets(net.language)
        self._entries = [Requirement(entry, (), (), ()) for entry in entries]
        #: An index of the entries for each prefix of a publishing broker, because that prefix is part of their topics.
        self._indexes: dict[Tokens, PrefixIndex] = {}

    def of(self, source: Requirement) -> Iterator[tuple[Topic, Requirement]]:
        """Yield each overlapping entry with its part of a source. Raises `TooLarge`."""
        net, first = self._net, source.publishers[0]
        own_prefix = net.prefixes[first]
        if own_prefix not in self._indexes:
            self._indexes[own_prefix] = PrefixIndex(prefix_of(entry.published(net, first)) for entry in self._entries)
        for number in self._indexes[own_prefix].along(prefix_of(source.published(net, first))):
            entry = self._entries[number]
            if part := source.narrowed(net, self._sets, Constrained((whole(entry.published(net, first)),), ())):
                yield entry.topic, part


class RuleSearch:
    """One search for some `requirements`. The methods raise `TooLarge` or `ReplayError`."""

    def __init__(self, outcomes: Outcomes, requirements: Iterable[Requirement]) -> None:
        #: The requirements, each with a key of its own. They keep their labels.
        self.requirements = [_with_key(requirement, number) for number, requirement in enumerate(requirements)]
        self.by_key = {requirement.topic.name: requirement for requirement in self.requirements}
        self.outcomes = outcomes.of(outcomes.net)
        self.outcomes.listed = RequirementList(self.requirements)
        self.outcomes.pruner, self.outcomes.ways = outcomes.pruner, outcomes.ways
        #: The keys of the requirements that were too large.
        self.undecided: list[str] = []

    @cached_property
    def normal(self) -> DeliveryVerdict:
        """Return the verdict of normal operation."""
        return self._survival(DeliveryVerdict(self.outcomes.net)).normally()

    def verdicts(self) -> Iterator[tuple[Scenario, DeliveryVerdict]]:
        """Yield normal operation, and then each failure that may add a violation, with the violations that it adds.

        At the end, raise `TooLarge` if a requirement was undecided in any of them.
        """
        net = self.outcomes.net
        if not self.requirements:
            return
        yield Scenario(net, ()), self.normal
        survival = self._survival(self.normal)
        for scenario in colours_of(net):
            if scenario.failed:
                yield scenario, survival.after_tolerated(scenario, self.requirements)
        if net.topology.tolerate is not None:
            suspects = Suspects(self.outcomes, SuspectCriteria(self.requirements, self.normal, with_cuts=False))
            twins = TwinFailures(self.outcomes, self.requirements)
            for number, scenario in enumerate(filterfalse(twins.try_to_skip, suspects)):
                if number >= MAX_FAILURES:
                    raise TooLarge
                verdict = survival.after_tolerated(scenario, self.requirements)
                suspects.confirm(scenario, violations_of(verdict), self.undecided)
                if not (verdict.violated or self.undecided or scenario.moved.has_takeover):
                    twins.add(scenario)
                yield scenario, verdict
        if self.undecided:
            raise TooLarge

    def _survival(self, normal: DeliveryVerdict) -> Survival:
        survival = Survival(self.outcomes, self.outcomes.pruner, normal)
        survival.undecided = self.undecided
        return survival


def in_scenario(drafts: Iterable[Draft], scenario: Scenario) -> Sequence[Draft]:
    """Name the failure in some findings, unless they are about normal operation."""
    return [named(draft, scenario) if scenario.failed else draft for draft in drafts]


def _with_key(requirement: Requirement, number: int) -> Requirement:
    """Give a requirement a unique key. A verdict holds its results by key, and several requirements share a label."""
    topic = replace(requirement.topic, name=f"{requirement.label} ({number})", stated_filter=requirement.topic.filter)
    return requirement._replace(topic=topic, declared_as=requirement.label)
