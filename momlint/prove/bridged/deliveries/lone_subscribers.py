"""Checks that each required subscriber gets its messages while no other one is connected.

The delivery check lets all subscribers create demand together. In the chain ``a → b → c``, in which a subscription
travels over one link, a subscriber at ``b`` then draws the messages that ``c`` needs. Without it, ``c`` gets nothing.

A *static* link forwards without a subscriber. The links before it see its subscription one link away.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace

from momlint.model.bridged.network import BridgedNetwork, net_of
from momlint.model.bridged.requirements import Requirement, Subscriber
from momlint.model.topology.resolved import Broker
from momlint.prove.bridged.confirm import CrossCheck
from momlint.prove.bridged.deliveries.requirements import check_requirements
from momlint.prove.bridged.deliveries.violations import DeliveryVerdict


def lone_verdicts(
    net: BridgedNetwork,
    requirements: Sequence[Requirement],
    static_links: Collection[str],
    cross_check: CrossCheck | None = None,
) -> Iterator[DeliveryVerdict]:
    """Yield a verdict for each subscribing broker that alone loses messages or exceeds a latency budget.

    `static_links` holds link ids. The declared ``subscriptions`` still create demand. Raises `TooLarge` or
    `ReplayError`.
    """
    if not _may_limit_demand(net):
        return
    net = _with_static_subscriptions(net, static_links)
    others = [need for need in net.wanted if not need.required]
    # Without its topics, the check adds no demand of the other subscribers.
    without_topics = replace(net.topology, topics=[])
    for own in _by_subscribing_broker(requirements):
        needs = [need for requirement in own for need in requirement.needs(net)]
        wanted = (*others, *(need._replace(required=False) for need in needs))
        alone = replace(net, topology=without_topics, wanted=wanted)
        verdict = check_requirements(alone, cross_check, requirements=own)
        if verdict.undelivered or verdict.too_slow:
            yield replace(verdict, net=replace(net, wanted=(*others, *needs)))


def _may_limit_demand(net: BridgedNetwork) -> bool:
    """Return whether a message may travel further than a subscription."""
    longest = len(net.names) - 1
    shortest_range = min((arc.demand_hops for arc in net.arcs if arc.demand_hops is not None), default=longest)
    return shortest_range < longest and any(arc.max_hops is None or arc.max_hops > shortest_range for arc in net.arcs)


def _with_static_subscriptions(net: BridgedNetwork, static_links: Collection[str]) -> BridgedNetwork:
    """Return the topology in which the subscription of each static link is one link away from its source.

    An extra external broker holds these subscriptions. At the real target, other links would see them too.
    """
    if not static_links:
        return net
    topology = net.topology
    holder = len(topology.brokers)
    brokers = [*topology.brokers, Broker("static subscriptions", topology.place, external=True)]
    links = list(topology.links)
    for number, link in enumerate(topology.links):
        if link.id in static_links:
            links[number] = replace(link, demand_hops=len(brokers))
            to_holder = replace(link, head=holder, alternatives=(), address_choices=())
            links.append(replace(to_holder, id=f"{link.id} subscription", demand_hops=1))
    return net_of(replace(topology, brokers=brokers, links=tuple(links)))


def _by_subscribing_broker(requirements: Sequence[Requirement]) -> Collection[list[Requirement]]:
    """Divide the routes between brokers by the subscriber's broker."""
    divided: dict[int, list[Requirement]] = defaultdict(list)
    for requirement in map(Requirement.with_picks, requirements):
        at_broker: dict[int, list[Subscriber]] = defaultdict(list)
        for subscriber in requirement.subscribers:
            at_broker[subscriber.broker].append(subscriber._replace(client=None))
        for broker, subscribers in at_broker.items():
            divided[broker].append(Requirement(requirement.topic, requirement.publishers, tuple(subscribers), never=()))
    return divided.values()
