"""Checks custom ``stays-within`` rules on bridged topologies: messages must reach only the allowed brokers.

The analyser calls `check_policy` for each rule. A rule selects topics and brokers, such as the topics with the tag
``personal`` and the brokers at the site ``eu``. Any other broker violates it if a selected topic is published there, is
subscribed to there, or arrives there.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from momlint.analysers.bridged.choices.ways import TrafficEnds
from momlint.analysers.bridged.matching.patterns import TooLarge, whole
from momlint.analysers.bridged.model.form import ids_on_path, relay_of
from momlint.analysers.bridged.model.scenarios import Scenario
from momlint.analysers.bridged.propagation.outcomes import Outcomes
from momlint.analysers.bridged.search.classes import Passed, Rewritten
from momlint.analysers.bridged.search.graph import Copy, Guards, sends
from momlint.base.errors import ReplayError
from momlint.base.phrasing import phrase
from momlint.findings import Affected, Draft, Place, RelatedDraft, Witness

if TYPE_CHECKING:
    from momlint.analysers.bridged.propagation.outcomes import AnalysedClass
    from momlint.analysers.bridged.specifications.spec_checks import Ask
    from momlint.analysers.custom_rules.form import CustomRule
    from momlint.model.topology.resolved import Topic


class _Client(NamedTuple):
    """A publisher or subscriber at a disallowed broker, with its source location."""

    topic: Topic
    broker: int
    place: Place
    does: str


class _Copy(NamedTuple):
    """A message that reaches a disallowed broker. `topic` is None if the topology declares no topics."""

    topic: Topic | None
    result: AnalysedClass
    called: Rewritten


def stays_within(policy: CustomRule, outcomes: Outcomes) -> Iterator[Draft]:
    """Yield one finding for each disallowed broker that messages reach in normal operation, at the first such topic.

    A publisher or subscriber at that broker also violates the rule. It does not matter whether the broker forwards the
    message or has a subscriber for it.
    """
    relay = outcomes.relay
    brokers = relay.topology.brokers
    outside = {
        number
        for number, declared in enumerate(brokers)
        if not policy.brokers.fits(declared.id, declared.tags, declared.site)
    }
    topics = [topic for topic in relay.topology.topics if policy.topics.fits(topic.name, topic.tags)]
    clients: dict[int, _Client] = {}
    for topic in topics:
        ends = [
            _Client(topic, publisher, topic.publisher_place(publisher), "is published")
            for publisher in topic.publishers
        ]
        ends += [
            _Client(topic, subscriber, topic.subscriber_place(subscriber), "is subscribed to")
            for subscriber in topic.subscribers
        ]
        for client in ends:
            if client.broker in outside:
                clients.setdefault(client.broker, client)
    copies: dict[int, list[_Copy]] = {}
    for published_topic, result in _published(outcomes, topics):
        if result.topic_class.origin in outside:
            continue
        for broker, called in sorted({*result.class_outcome.arrivals, *result.class_outcome.endless}):
            if broker in outside:
                copies.setdefault(broker, []).append(_Copy(published_topic, result, called))
    for broker in sorted({*clients, *copies}):
        arriving = copies.get(broker, [])
        if broker in clients:
            yield _of_client(policy, outcomes, clients[broker], topics, arriving)
        else:
            yield _of_copies(policy, outcomes, broker, arriving)


def violations_in_every_way(policy: CustomRule, outcomes: Outcomes) -> list[Draft]:
    """Return the findings of `stays_within` under any picks of addresses, one for each broker. Raises `TooLarge`."""
    drafts = {draft.data["broker"]: draft for draft in stays_within(policy, outcomes)}
    for way in outcomes.ways.covering([TrafficEnds(outcomes.origins, range(len(outcomes.relay.names)))]):
        picked = outcomes.of(Scenario(outcomes.relay, (), way=way).relay)
        picked.compute()
        if outcomes.whole and not picked.whole:
            raise TooLarge
        for draft in stays_within(policy, picked):
            drafts.setdefault(draft.data["broker"], draft)
    return [*drafts.values()]


def analysed_topics(outcomes: Outcomes) -> Outcomes:
    """Return the outcomes of all classes that the entries of ``topics`` publish. Raises `TooLarge`."""
    topology = outcomes.relay.topology
    if not topology.partial_topics or not topology.topics:
        return outcomes.unreduced
    # Without subscriptions, the links that forward on demand assume a subscriber.
    relay = replace(relay_of(replace(topology, partial_topics=False)), wanted=())
    listed = Outcomes(relay, outcomes.engine, outcomes.solver, outcomes.timeout)
    listed.compute()
    outcomes.queries.add(listed.queries)
    return listed


def is_unsure(policy: CustomRule, outcomes: Outcomes) -> bool:
    """Return whether a topic of the rule grows without limit, so that some of its destinations are unknown."""
    topics = [topic for topic in outcomes.relay.topology.topics if policy.topics.fits(topic.name, topic.tags)]
    return any(result.class_outcome.growth for _, result in _published(outcomes, topics))


def _published(outcomes: Outcomes, topics: list[Topic]) -> Iterator[tuple[Topic | None, AnalysedClass]]:
    """Yield each topic with its classes at its publishers, or all classes if the topology declares no topics."""
    relay = outcomes.relay
    if not relay.topology.topics:
        yield from ((None, result) for result in outcomes.analysed)
        return
    for topic in topics:
        needs = [need for need in relay.published if need.place == topic.place and need.name == topic.name]
        for result in outcomes.analysed:
            if any(
                need.broker == result.topic_class.origin
                and need.pattern is not None
                and outcomes.classes.sets.example(result.topic_class.topics.part(whole(need.pattern))) is not None
                for need in needs
            ):
                yield topic, result


def _of_client(
    policy: CustomRule, outcomes: Outcomes, client: _Client, topics: list[Topic], copies: list[_Copy]
) -> Draft:
    """Return the finding for a client at a disallowed broker."""
    topic, broker = client.topic, client.broker
    name = outcomes.relay.names[broker]
    others = {copy.topic.name for copy in copies if copy.topic is not None}
    affected_topics = [
        other.name for other in topics if other.name in others or broker in (*other.publishers, *other.subscribers)
    ]
    return Draft(
        policy.code,
        client.place,
        phrase(
            "client-outside", topic=topic.name, does=client.does, name=name, allowed=policy.brokers.words("brokers")
        ),
        label="outside",
        help=policy.rule.remedy or "move the client, or allow this broker in the rule",
        data={"topic": topic.name, "broker": name},
        affected=Affected(tuple(affected_topics), len({copy.result.topic_class.origin for copy in copies})),
        related=[_declared(policy, outcomes, broker)],
    )


def _of_copies(policy: CustomRule, outcomes: Outcomes, broker: int, copies: list[_Copy]) -> Draft:
    """Return the finding for messages that links forward to a disallowed broker."""
    relay, first = outcomes.relay, copies[0]
    name, origin = relay.names[broker], first.result.topic_class.origin
    arcs = [relay.arcs[passed.arc] for passed in _shortest_path(policy, outcomes, broker, first)]
    walk = [origin, *(arc.head for arc in arcs)]
    related = [_declared(policy, outcomes, broker)]
    tail = relay.names[arcs[-1].tail]
    related.append(RelatedDraft(arcs[-1].place, f"`{tail}` forwards it to `{name}` here"))
    topics = dict.fromkeys(copy.topic.name for copy in copies if copy.topic is not None)
    example = outcomes.name(first.result.topic_class)
    subject = (
        phrase("topic-reaches", topic=first.topic.name)
        if first.topic is not None
        else phrase("example-reaches", example=example)
    )
    return Draft(
        policy.code,
        first.topic.place.key if first.topic is not None else relay.topology.place,
        phrase("reaches-outside", what=subject, name=name, allowed=policy.brokers.words("brokers")),
        label="reaches a broker that the rule does not allow",
        help=policy.rule.remedy or "narrow a filter on the path, or allow this broker in the rule",
        data={**({"topic": first.topic.name} if first.topic is not None else {}), "broker": name},
        witness=Witness(source=relay.names[origin], destination=name, walk=ids_on_path(relay, walk), topic=example),
        affected=Affected(tuple(topics), len({copy.result.topic_class.origin for copy in copies})),
        related=related,
    )


def _shortest_path(policy: CustomRule, outcomes: Outcomes, broker: int, copy: _Copy) -> list[Passed]:
    """Find the shortest path of a message with a separate search. Raises `ReplayError` if there is none."""
    start = Copy.published_at(copy.result.topic_class.origin)
    predecessors: dict[Copy, tuple[Passed, Copy]] = {}
    waiting = deque([start])
    while waiting:
        state = waiting.popleft()
        if state != start and (state.broker, state.topic) == (broker, copy.called):
            path = []
            while state != start:
                passed, state = predecessors[state]
                path.append(passed)
            return path[::-1]
        for passed, after in sends(outcomes.relay, copy.result.topic_class, state, Guards()):
            if after not in predecessors and after != start:
                predecessors[after] = passed, state
                waiting.append(after)
    raise ReplayError(f"{policy.code}: the replayed message does not reach {outcomes.relay.names[broker]}")


def _declared(policy: CustomRule, outcomes: Outcomes, broker: int) -> RelatedDraft:
    declared = outcomes.relay.topology.brokers[broker]
    return RelatedDraft(declared.place.key, policy.declared(declared))


def check_policy(policy: CustomRule, outcomes: Outcomes, ask: Ask, undecided: list[tuple[str, str]]) -> list[Draft]:
    """Return the violations of a custom rule. Add the rule to `undecided` if it cannot be checked."""
    subject = phrase("whether-rule-holds", code=policy.code, rule=policy.rule.id)
    if policy.check != "stays-within":
        undecided.append((subject, phrase("routed-only-check", check=policy.check)))
        return []
    unreduced = ask(subject, lambda: analysed_topics(outcomes))
    if unreduced is None:
        return []
    outcomes = unreduced
    if not outcomes.whole:
        undecided.append((subject, phrase("topics-not-analysed")))
    elif is_unsure(policy, outcomes):
        undecided.append((subject, phrase("topic-grows")))
    return ask(subject, lambda: violations_in_every_way(policy, outcomes)) or []
