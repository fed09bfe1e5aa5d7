"""Applies policies to the exchanges and queues that a virtual host does not declare, but that its links use.

No policy is applied to the exchange that a federation link creates upstream.
"""

from __future__ import annotations

from collections import defaultdict
from operator import itemgetter

from momlint.readers.products.rabbitmq.exchanges.topics import is_direct_reply
from momlint.readers.products.rabbitmq.linking.peers import ResolvedFederation, VhostId, Wiring
from momlint.readers.products.rabbitmq.objects.declarations import BUILT_IN, RabbitQueue, Vhost
from momlint.readers.products.rabbitmq.reading.definitions import with_policies


def federate_run_time_objects(wiring: Wiring) -> None:
    """Add to each federation link the undeclared names that its policy matches and that other links use."""
    # Both are keyed by (virtual host, `exchange` or `queue`): the links that end there, and the names used there.
    links_at: dict[tuple[VhostId, str], list[ResolvedFederation]] = defaultdict(list)
    names: dict[tuple[VhostId, str], dict[str, None]] = defaultdict(dict)
    for pull in wiring.pulls:
        for side, vhost_id in enumerate((pull.target, pull.source)):
            links_at[vhost_id, pull.federation.what].append(pull)
            names[vhost_id, pull.federation.what].update(dict.fromkeys(map(itemgetter(side), pull.pairs)))
        if upstream := wiring.vhost(pull.source):
            declared = upstream.exchanges if pull.federation.what == "exchange" else upstream.queues
            names[pull.source, pull.federation.what].update({name: None for name in declared if name not in BUILT_IN})
    for vhost_id, end, _ in wiring.uses():
        names[vhost_id, end.what][end.name.text] = None
    for queue, vhost_ids in wiring.declared_queues():
        for vhost_id in vhost_ids.values():
            names[vhost_id, "queue"][queue.name] = None

    # Offer each name to the links at its virtual host. A link that federates it brings it to its other end.
    federated = {pull: {local for local, _ in pull.pairs} for pull in wiring.pulls}
    waiting = [(vhost_id, kind, name) for (vhost_id, kind), object_names in names.items() for name in object_names]
    for vhost_id, kind, name in waiting:
        for pull in links_at[vhost_id, kind]:
            if name in federated[pull]:
                continue
            pair = pull.federation.pair(name)
            if (vhost_id == pull.target or pair[1] == name) and _federates(
                wiring, pull, name, is_used=vhost_id == pull.target
            ):
                federated[pull].add(name)
                pull.pairs.append(pair)
                waiting += [(pull.target, kind, name), (pull.source, kind, pair[1])]


def dead_letter_shovel_queues(wiring: Wiring) -> None:
    """Add the queues that shovels and clients declare to each virtual host whose policies dead-letter one of them."""
    names: dict[VhostId, set[str]] = defaultdict(set)
    for vhost_id, end, _ in wiring.uses():
        if end.what == "queue":
            names[vhost_id].add(end.name.text)
    for vhost_id, used in names.items():
        if vhost := wiring.vhost(vhost_id):
            queues = [
                with_policies(vhost, vhost.queues.get(name) or RabbitQueue(name, vhost.at)) for name in sorted(used)
            ]
            dead_letters = any(
                queue.dead is not None and (queue.expires or queue.limits.deliveries) for queue in queues
            )
            vhost.queues.update({queue.name: queue for queue in queues if dead_letters or queue.name in vhost.queues})


def _federates(wiring: Wiring, pull: ResolvedFederation, name: str, *, is_used: bool) -> bool:
    """Return whether a link federates an undeclared name. `is_used` is true if the name occurs at its local end."""
    vhost = wiring.vhost(pull.target)
    assert vhost is not None
    for kind in _possible_kinds(vhost, pull.federation.what, name):
        policy = vhost.policy(name, kind)
        if policy and pull.federation.upstream in policy.upstreams:
            # A link declares the queues that it uses.
            exists = name in BUILT_IN or (is_used and pull.federation.what == "queue")
            return exists or bool(policy.assumed) or wiring.is_partial(pull.target)
    return False


def _possible_kinds(vhost: Vhost, kind: str, name: str) -> tuple[str, ...]:
    """Return the ``apply-to`` types that an object may have, or nothing if it is declared or is no object."""
    if kind == "queue":
        return () if name in vhost.queues or is_direct_reply(name) else ("classic_queues", "quorum_queues")
    return () if name in vhost.exchanges and vhost.exchanges[name].declared else ("exchanges",)
