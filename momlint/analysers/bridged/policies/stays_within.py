"""Checks ``stays-within`` rules: the selected messages must reach only the allowed brokers.

A rule selects topics and brokers, such as the topics with the tag ``personal`` and the brokers at the site ``eu``. Any
other broker is *outside*. It violates the rule if it has a subscriber of a selected entry, or if any message on such a
topic is published there or arrives there. It does not matter whether it forwards the message or subscribes to it.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from momlint.analysers.bridged.deliveries.delivery import DeliveryVerdict, Trip
from momlint.analysers.bridged.deliveries.leaks import witness_of
from momlint.analysers.bridged.fault_tolerance.standby_leaks import standby_leaks
from momlint.analysers.bridged.model.form import BridgedNetwork
from momlint.analysers.bridged.model.requirements import Requirement
from momlint.analysers.bridged.model.scenarios import Scenario
from momlint.analysers.bridged.policies.publishing import (
    UNNAMED,
    Overlaps,
    entry_sources,
    listed_sources,
    selected_entries,
    selects_everything,
)
from momlint.analysers.bridged.policies.searching import MAX_ROUNDS, RuleSearch, in_scenario
from momlint.analysers.bridged.propagation.outcomes import Outcomes
from momlint.analysers.custom_rules.form import CustomRule
from momlint.analysers.ledger import Ledger
from momlint.base.phrasing import phrase
from momlint.findings import Affected, Draft, Place, RelatedDraft, Severity, Witness
from momlint.findings.routes import RoutePart
from momlint.model.topology.forbidden import ForbiddenBrokers
from momlint.model.topology.membership import declared_members
from momlint.model.topology.resolved import Topic


class _Client(NamedTuple):
    """A publisher or subscriber of the entry `topic`, with its location and the words for what it `does`."""

    topic: str
    place: Place
    does: str


def stays_within(policy: CustomRule, outcomes: Outcomes) -> Iterator[Draft]:
    """Yield one finding for each broker outside that violates a rule. Raises `TooLarge` or `ReplayError`."""
    return _Confinement(policy, outcomes).drafts()


class _Confinement:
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
        sources = [*self._sources()]
        search = self._search(sources)
        if self._clients:
            yield from self._client_drafts(search)
            search = self._search(sources)
        for _ in range(MAX_ROUNDS):
            escapes = (self._escapes(search, *state) for state in search.verdicts())
            if (drafts := next(filter(None, escapes), None)) is None:
                yield from self._standby_escapes(search)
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
        origins: dict[int, int] = defaultdict(int)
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
