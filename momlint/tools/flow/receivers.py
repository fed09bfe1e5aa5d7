"""Find the client applications that receive a message or a set of topics, for ``trace`` and ``why``.

`momlint.tools.flow.replay` decides whether a message is ``refused``. Otherwise a client ``gets`` it if its settings
show that it reads the topic, and else ``may-get`` it. A *hop* is the connection of a client to one broker.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from typing import Literal, NamedTuple

from momlint.findings.change_records import TopicDescription
from momlint.findings.verdict import Standing
from momlint.model.facts.clients import ClientCondition, ClientHop, ClientName
from momlint.model.facts.stores import Location
from momlint.tools.flow.client_topics import ClientInterest, ClientTopics, InterestIndex, only_queues
from momlint.tools.flow.filters import FilterDescriber
from momlint.tools.flow.message import BrokerDelivery
from momlint.tools.flow.spread import TopicSpread

Outcome = Literal["gets", "may-get", "refused"]
_BEST_FIRST: tuple[Outcome, ...] = ("gets", "may-get", "refused")


class Reception(NamedTuple):
    """The outcome for one copy of a message at a client. `reason` is a clause, and `location` is its line."""

    hop: ClientHop
    copy: BrokerDelivery
    outcome: Outcome
    reason: str
    location: Location
    conditions: Sequence[ClientCondition]
    #: Whether the client names the topic or a queue that it enters, or else certainly has the right to read it.
    is_interested: bool
    #: The topic filter or the queue through which the client gets the copy.
    name: ClientName | None = None

    @property
    def fault(self) -> ClientCondition | None:
        """Return the first broken condition, which explains a refusal."""
        return first_broken(self.conditions)


def first_broken(conditions: Iterable[ClientCondition]) -> ClientCondition | None:
    """Return the first of some conditions that is broken, if any is."""
    return next((condition for condition in conditions if condition.standing is Standing.BROKEN), None)


def receptions(topics: ClientTopics, hops: Iterable[ClientHop], copies: Sequence[BrokerDelivery]) -> list[Reception]:
    """Return the most promising copy for each client whose broker has one, best first. Raise `TooLarge`."""
    by_node: dict[str, list[BrokerDelivery]] = defaultdict(list)
    for copy in copies:
        by_node[copy.broker].append(copy)
    best = []
    for hop in hops:
        nodes = dict.fromkeys([hop.node, *(interest.node for interest in topics.named(hop, "reads"))])
        candidates = [_reception(topics, hop, copy) for node in nodes for copy in by_node.get(node, ())]
        if candidates and not hop.is_observer:
            best.append(min(candidates, key=_rank))
    return sorted(best, key=lambda reception: (_rank(reception), reception.hop.client))


def _rank(reception: Reception) -> tuple[int, bool]:
    return _BEST_FIRST.index("refused" if reception.fault else reception.outcome), not reception.is_interested


def _reception(topics: ClientTopics, hop: ClientHop, copy: BrokerDelivery) -> Reception:
    """Return what a client's settings say about one copy of a message."""
    topic = topics.relay.language.tokens(copy.topic)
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


def topics_at_clients(
    topics: ClientTopics, hops: Iterable[ClientHop], spreads: Sequence[TopicSpread]
) -> Iterator[tuple[ClientInterest, TopicDescription]]:
    """Yield the published topics that meet each interest of some clients. Raise `TooLarge`."""
    index = InterestIndex(interest for hop in hops for interest in topics.interests(hop))
    filters = FilterDescriber(topics.relay.language)
    for spread in spreads:
        arrivals = [(broker, rewrite) for broker in spread.copies for rewrite in spread.rewrites(broker)]
        for node, rewrite in arrivals:
            for interest in index.near(node, spread.topics, rewrite):
                if published := topics.published_as(spread.topics, rewrite, interest.topics):
                    yield interest, filters.of_set(published)
