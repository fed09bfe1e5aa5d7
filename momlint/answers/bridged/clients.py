"""Finds the client applications that receive a message or a set of topics.

`Replay` decides whether a message is ``refused``. Otherwise a client ``gets`` it if its settings show that it reads the
topic, and else ``may-get`` it.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from functools import cached_property, partial
from typing import NamedTuple

from momlint.answers.bridged.results import ClientInterest, ClientTopics, InterestIndex
from momlint.answers.bridged.routes import BridgedAnswers
from momlint.answers.bridged.versions import FilterDescriber, intersection, sets_of
from momlint.answers.bridged.walks import published_by
from momlint.answers.records import VIOLATIONS, BrokerDelivery, Outcome, Reception
from momlint.findings.change_records import ClientChange, TopicDescription
from momlint.findings.verdict import Standing
from momlint.model.bridged.clients import ClientNames
from momlint.model.bridged.filters import Language, exactly
from momlint.model.bridged.network import BridgedNetwork
from momlint.model.bridged.topic_sets import Constrained, TopicSets, whole
from momlint.model.facts.clients import ClientCondition, ClientHop, Filters, first_broken, only_queues
from momlint.model.failures import Scenario
from momlint.model.topology import Topology
from momlint.model.topology.resolved import Topic
from momlint.model.topology.resolved_clients import ClientEnd
from momlint.prove.bridged.deliveries.violations import Trip

_BEST_FIRST: tuple[Outcome, ...] = ("gets", "may-get", "refused")


class Clients(ClientTopics):
    """The answers about the clients of a topology in one scenario. The methods raise `TooLarge`."""

    @cached_property
    def filters(self) -> FilterDescriber:
        """Return the converter of sets of topics to filters."""
        return FilterDescriber(self.net.language)

    def receptions(self, hops: Iterable[ClientHop], copies: Sequence[BrokerDelivery]) -> list[Reception]:
        """Return the most promising copy for each client whose broker has one, best first."""
        by_node: dict[str, list[BrokerDelivery]] = defaultdict(list)
        for copy in copies:
            by_node[copy.broker].append(copy)
        best = []
        for hop in hops:
            nodes = dict.fromkeys([hop.node, *(interest.node for interest in self.named(hop, "reads"))])
            candidates = [_reception(self, hop, copy) for node in nodes for copy in by_node.get(node, ())]
            if candidates and not hop.is_observer:
                best.append(min(candidates, key=_rank))
        return sorted(best, key=lambda reception: (_rank(reception), reception.hop.client))

    def sending(self, hop: ClientHop, topic: str) -> list[ClientCondition]:
        """Return the conditions under which a client writes a topic, in order."""
        return self.conditions(hop, "writes", hop.node, self.net.language.tokens(topic))

    def topics_at(
        self, hops: Iterable[ClientHop], origin: int, writable: Filters | None
    ) -> Iterator[tuple[ClientInterest, TopicDescription]]:
        """Yield the `writable` topics of the broker `origin` that meet each interest of some clients."""
        index = InterestIndex(interest for hop in hops for interest in self.interests(hop))
        for spread in published_by(self.net, origin, writable):
            arrivals = [(broker, rewrite) for broker in spread.copies for rewrite in spread.rewrites(broker)]
            for node, rewrite in arrivals:
                for interest in index.near(node, spread.topics, rewrite):
                    if published := self.published_as(spread.topics, rewrite, interest.topics):
                        yield interest, self.filters.of_set(published)

    def only_in(self, first: Filters, second: Filters) -> list[TopicDescription]:
        """Describe the topics that the `first` filters allow and the `second` do not."""
        if first == second:
            return []
        return [*dict.fromkeys(map(self.filters.of_set, self.rights.difference(first, second)))]

    def overlaps(self, interest: ClientInterest, topics: TopicDescription) -> bool:
        """Return whether an interest has any of some topics."""
        shared = (intersection(interest.topics, part) for part in sets_of(self.net.language, topics))
        return any(self.sets.example(part) is not None for part in shared)


def names_topic(topology: Topology, hops: Sequence[ClientHop], topic: str) -> bool:
    """Return whether a requirement has a client publish a topic, or its settings name the topic or its exchange."""
    language, entries = Language(topology.syntax), topology.topics
    filters = [entry.filter for entry in entries if any(end.hop in hops for end in entry.clients_in("publishers"))]
    names = [name for hop in hops for name in hop.names if name.direction != "reads"]
    filters += (name.name for name in names if name.name and name.kind == "topic")
    filters += (f"{name.name}{language.separator}#" for name in names if name.kind == "exchange")
    return any(TopicSets(language).matches(whole(language.filter(text)), language.tokens(topic)) for text in filters)


def _rank(reception: Reception) -> tuple[int, bool]:
    return _BEST_FIRST.index("refused" if reception.fault else reception.outcome), not reception.is_interested


def _reception(topics: ClientTopics, hop: ClientHop, copy: BrokerDelivery) -> Reception:
    """Return what a client's settings say about one copy of a message."""
    topic = topics.net.language.tokens(copy.topic)
    interest = topics.naming(hop, "reads", copy.broker, topic)
    conditions = topics.conditions(hop, "reads", copy.broker, topic)
    reception = partial(Reception, hop, copy, conditions=conditions)
    if interest is None or interest.name is None:
        permission = conditions[-1]
        is_permitted = permission.standing is Standing.MET and first_broken(conditions) is None
        reason = f"{permission.reason}, {'but' if is_permitted else 'and'} its settings do not name it"
        queue = next(iter(only_queues(hop)), None)
        return reception("may-get", reason, permission.location or hop.location, is_interested=is_permitted, name=queue)
    name = interest.name
    reason = f"it reads the {name.kind} `{name.name}`"
    if not interest.is_certain:
        reason = f"it names the topic `{name.name}`, but may only be writing it"
    outcome: Outcome = "gets" if interest.is_certain and copy.certain else "may-get"
    return reception(outcome, reason, name.location, is_interested=True, name=name)


class ViolatedEnd(NamedTuple):
    """A client at a violated route of a requirement. `leaks` has the forbidden copies that it gets."""

    net: BridgedNetwork
    topic: Topic
    client: ClientEnd
    leaks: Sequence[Trip]

    def is_harmed_by(self, change: ClientChange, published: TopicDescription | None) -> bool:
        """Return whether a change concerns the messages of the requirement.

        If a link is the cause, `published` holds the topics under the names that their publishers use.
        """
        net, client, names = self.net, self.client, ClientNames(self.net)
        harm = "gained" if client.role == "never" else "lost"
        is_alike = change.kind == harm and change.direction in ("", client.direction)
        if not is_alike or change.names is None or change.broker != net.names[client.broker]:
            return False
        if published is None:
            leaked = (whole(exactly(trip.name)) for trip in self.leaks)
            required = [names.required(self.topic, client), *leaked]
        else:
            sources = (net.topology.brokers[origin] for origin in self.topic.publishers)
            prefixes = {broker.prefix for broker in sources if broker.id in change.sources}
            required = [whole(net.language.filter(prefix + self.topic.filter)) for prefix in prefixes]
        return any(
            names.sets.example(Constrained((*inside, constraint), outside)) is not None
            for inside, outside in sets_of(net.language, published or change.names)
            for constraint in required
        )


def violated_ends(answers: BridgedAnswers, scenario: Scenario) -> Iterator[ViolatedEnd]:
    """Yield the clients of the routes that a scenario violates or leaves in doubt."""
    checked = answers.prepare(scenario)
    verdict = checked.results.verdict
    faulty = (group for group, status, _ in checked.statuses() if status in VIOLATIONS or status == "in doubt")
    for group in dict.fromkeys(faulty):
        routes = answers.required.checker.sets[group]
        topic = routes.requirement.topic
        for client in filter(None, (routes.client, routes.subscriber.client)):
            leaks = [trip for trip in verdict.forbidden if trip.route == (topic.name, client)]
            yield ViolatedEnd(verdict.net, topic, client, leaks)
