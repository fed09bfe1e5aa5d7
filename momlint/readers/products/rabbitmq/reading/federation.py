"""Creates the federation links that the policies of a RabbitMQ virtual host start.

A policy selects exchanges or queues by name, and names upstreams. All exchanges that one upstream feeds share one
`Federation` record, and so do all queues.
"""

from __future__ import annotations

from collections.abc import Iterator

from momlint.model.facts.durability import worst
from momlint.model.network.addresses import Address
from momlint.model.network.model import End, Route
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.rabbitmq.model import Federation, What, rabbit
from momlint.readers.products.rabbitmq.objects.declarations import RabbitPolicy, Upstream, Vhost
from momlint.readers.products.rabbitmq.reading.definitions import limit_of
from momlint.readers.products.rabbitmq.reading.durability import ack_durability, cleanup_durability, limits_durability
from momlint.readers.products.rabbitmq.reading.guarantees import link_guarantees, policy_guarantees
from momlint.readers.products.rabbitmq.reading.uris import check_vhost_path, register_uris, user_of
from momlint.readers.products.rabbitmq.syntax.json_objects import JsonObject
from momlint.readers.products.rabbitmq.syntax.patterns import compile_pattern, example_names
from momlint.source.placeholders import unknown_names


def federate(broker: BrokerBuilder, vhost: Vhost) -> None:
    """Add one link for the exchanges and one for the queues that each upstream feeds."""
    objects = federable_objects(vhost)
    matches = vhost.matches_of_policies(objects)
    for policy in vhost.policies:
        policy.upstreams = list(_upstreams(broker, vhost, policy))
        if policy.upstreams and not matches[policy]:
            policy.assumed = _run_time_objects(vhost, policy, is_open=rabbit(broker).definitions.open)
    links: dict[tuple[What, Upstream], Federation | None] = {}
    for policy, what, names in _federated(vhost, objects):
        for upstream in policy.upstreams:
            renamed = upstream.exchange if what == "exchange" else upstream.queue
            if renamed and unknown_names(renamed.text) and names != [renamed.text]:
                continue
            if (what, upstream) not in links:
                links[what, upstream] = _link(broker, vhost, what, upstream, policy)
            if federation := links[what, upstream]:
                links[what, upstream] = federation._replace(pairs=(*federation.pairs, *map(federation.pair, names)))
    federations = [*filter(None, links.values())]
    rabbit(broker).federations += federations
    broker.routes += [federation.route for federation in federations]
    used = {upstream.name for _, upstream in links}
    for name, upstream in vhost.upstreams.items():
        if name not in used and rabbit(broker).definitions.open:
            register_uris(broker, upstream.uris)  # Another node of the cluster may have the policy.


def federable_objects(vhost: Vhost) -> list[tuple[str, str]]:
    r"""Return the name and ``apply-to`` type of each exchange and queue that federation can feed.

    A built-in exchange counts if a binding uses it, or if a policy such as ``^amq\.`` names it.
    """
    bound = {binding.source.text for binding in vhost.bindings}
    bound.update(binding.destination.text for binding in vhost.bindings if binding.to_exchange)
    exchanges = [
        (name, "exchanges")
        for name, exchange in vhost.exchanges.items()
        if not exchange.internal and (exchange.declared or name in bound or _named_by_policy(vhost, name))
    ]
    return exchanges + [(name, queue.kind) for name, queue in vhost.queues.items() if queue.kind != "streams"]


def _federated(vhost: Vhost, objects: list[tuple[str, str]]) -> Iterator[tuple[RabbitPolicy, What, list[str]]]:
    """Yield each policy with the exchanges, or the queues, that it applies to."""
    groups: dict[tuple[RabbitPolicy, What], list[str]] = {}
    for name, kind in dict.fromkeys([*objects, *(example for policy in vhost.policies for example in policy.assumed)]):
        if policy := vhost.policy(name, kind):
            groups.setdefault((policy, "exchange" if kind == "exchanges" else "queue"), []).append(name)
    return ((policy, what, names) for (policy, what), names in groups.items())


def _run_time_objects(vhost: Vhost, policy: RabbitPolicy, *, is_open: bool) -> list[tuple[str, str]]:
    """Return examples of the exchanges or queues that applications declare at run time and that a policy matches.

    A full export that lists objects of the policy's type needs no examples.
    """
    has_exchanges = any(exchange.declared for exchange in vhost.exchanges.values())
    listed = {"exchanges": has_exchanges, "classic_queues": bool(vhost.queues), "quorum_queues": bool(vhost.queues)}
    for kind, is_listed in listed.items():
        # Applications may declare objects of this kind if the definitions are open or list none.
        if policy.pattern and kind in policy.kinds and (is_open or not is_listed):
            return [(name, kind) for name in example_names(policy.pattern)]
    return []


def _named_by_policy(vhost: Vhost, built_in: str) -> bool:
    policy = vhost.policy(built_in, "exchanges")
    return policy is not None and policy.pattern is not None and "amq" in policy.pattern.pattern


def _link(
    broker: BrokerBuilder, vhost: Vhost, what: What, upstream: Upstream, first: RabbitPolicy
) -> Federation | None:
    """Return a link without any exchanges or queues yet, or None if the upstream has no usable address.

    `first` is the first policy that selects the upstream.
    """
    address = register_uris(broker, upstream.uris)
    if address is None:
        return None
    check_vhost_path(broker, address)
    guarantees = link_guarantees(upstream.ack_mode, upstream.uris)
    for policy in vhost.policies:
        if policy.pattern is not None and upstream in policy.upstreams:
            guarantees |= policy_guarantees(policy.pattern.pattern)
    route = upstream_route(broker, vhost, what, upstream, address)._replace(guarantees=guarantees)
    return Federation(vhost.name, what, upstream, address, route, user=user_of(upstream.uris), policy=first)


def upstream_route(broker: BrokerBuilder, vhost: Vhost, what: What, upstream: Upstream, address: Address) -> Route:
    """Return the route of a federation link from the upstream at `address`. Linking adds its filters."""
    server = rabbit(broker)
    durability = ack_durability(broker, upstream.ack_mode, publishes_locally=True)
    if what == "exchange":
        durability = worst(durability, upstream.expiry, cleanup_durability(broker, upstream))
    return Route(
        server.unique_id(vhost.name, f"{upstream.name}.queues" if what == "queue" else upstream.name),
        upstream.at,
        outward=False,
        filters=(),
        remote=End(addresses=(address,) if address.host else ()),
        local=End(key=server.keys[vhost.name]),
        max_hops=upstream.hops if what == "exchange" else None,
        durability=durability,
        kind="federation",
    )


def _upstreams(broker: BrokerBuilder, vhost: Vhost, policy: RabbitPolicy) -> Iterator[Upstream]:
    """Yield the declared upstreams that a policy selects."""
    upstream_name = policy.definition.text("federation-upstream")
    set_name = policy.definition.text("federation-upstream-set")
    pattern = policy.definition.text("federation-upstream-pattern")
    if upstream_name is not None and upstream_name.text in vhost.upstreams:
        yield vhost.upstreams[upstream_name.text]
    elif set_name is not None and set_name.text == "all" and "all" not in vhost.sets:
        yield from vhost.upstreams.values()
    elif set_name is not None:
        for member in vhost.sets.get(set_name.text, ()):
            if upstream := vhost.upstreams.get(member.upstream.text):
                yield _overridden(broker, upstream, member.value)
    elif pattern is not None:
        compiled = compile_pattern(broker, pattern)
        policy.definition.document.partial |= compiled is None
        yield from (upstream for name, upstream in vhost.upstreams.items() if compiled and compiled.search(name[:255]))


def _overridden(broker: BrokerBuilder, upstream: Upstream, value: JsonObject) -> Upstream:
    """Return an upstream with the overrides of an upstream set member applied."""
    hops, at = limit_of(broker, value, upstream.hops, upstream.at)
    return upstream._replace(
        uris=tuple(value.uris("uri")) or upstream.uris,
        exchange=value.text("exchange") or upstream.exchange,
        queue=value.text("queue") or upstream.queue,
        hops=hops,
        ack_mode=value.unchecked("ack-mode") or upstream.ack_mode,
        expiry=worst(limits_durability(value), upstream.expiry),
        queue_type=value.unchecked("queue-type") or upstream.queue_type,
        cleanup_mode=value.unchecked("resource-cleanup-mode") or upstream.cleanup_mode,
        at=at,
    )
