"""Applies policies to the exchanges and queues that a virtual host does not declare, but that its links use."""

from __future__ import annotations

from collections import defaultdict
from operator import itemgetter

from momlint.products.rabbitmq.declarations import BUILT_IN, Queue, Vhost
from momlint.products.rabbitmq.definitions import apply_queue_policies
from momlint.products.rabbitmq.peers import Peers, Pull, VhostId


def federate_run_time_objects(peers: Peers) -> None:
    """Add to each federation link the undeclared names that its policy matches and that other links use."""
    touching: dict[tuple[VhostId, str], list[Pull]] = defaultdict(list)
    names: dict[tuple[VhostId, str], dict[str, None]] = defaultdict(dict)
    for pull in peers.pulls:
        for side, spot in enumerate((pull.target, pull.source)):
            touching[spot, pull.one.what].append(pull)
            names[spot, pull.one.what].update(dict.fromkeys(map(itemgetter(side), pull.one.pairs)))
        if there := peers.vhost(pull.source):
            declared = there.exchanges if pull.one.what == "exchange" else there.queues
            names[pull.source, pull.one.what].update({name: None for name in declared if name not in BUILT_IN})
    for _, shovel, source, target in peers.shovels:
        for spot, end in ((source, shovel.source), (target, shovel.target)):
            names[spot, end.what][end.name.text] = None
    for queue, spots in peers.declared_queues():
        for spot in spots.values():
            names[spot, "queue"][queue.name] = None
    federated = {id(pull): {local for local, _ in pull.one.pairs} for pull in peers.pulls}
    waiting = [(spot, what, name) for (spot, what), some in names.items() for name in some]
    for spot, what, name in waiting:
        for pull in touching[spot, what]:
            if name in federated[id(pull)]:
                continue
            pair = pull.one.pair(name)
            if (spot == pull.target or pair[1] == name) and _federates(peers, pull, name, is_used=spot == pull.target):
                federated[id(pull)].add(name)
                pull.one.pairs.append(pair)
                waiting += [(pull.target, what, name), (pull.source, what, pair[1])]


def dead_letter_shovel_queues(peers: Peers) -> None:
    """Add the queues that shovels declare to each virtual host whose policies dead-letter one of them."""
    names: dict[VhostId, set[str]] = defaultdict(set)
    for _, shovel, source, target in peers.shovels:
        for spot, end in ((source, shovel.source), (target, shovel.target)):
            if end.what == "queue":
                names[spot].add(end.name.text)
    for spot, used in names.items():
        if vhost := peers.vhost(spot):
            queues = {name: vhost.queues.get(name) or Queue(name, vhost.at) for name in sorted(used)}
            for queue in queues.values():
                apply_queue_policies(vhost, queue)
            if any(one.dead is not None and one.expires for one in queues.values()):
                vhost.queues.update(queues)


def _federates(peers: Peers, pull: Pull, name: str, *, is_used: bool) -> bool:
    """Return whether a link federates an undeclared name. `is_used` says that the name occurs at its local end."""
    vhost = peers.vhost(pull.target)
    assert vhost is not None
    for kind in _possible_kinds(vhost, pull.one.what, name):
        policy = vhost.policy(name, kind)
        if policy and pull.one.upstream in policy.upstreams:
            # A link declares the queues that it uses.
            exists = name in BUILT_IN or (is_used and pull.one.what == "queue")
            return exists or bool(policy.assumed) or peers.is_partial(pull.target)
    return False


def _possible_kinds(vhost: Vhost, what: str, name: str) -> tuple[str, ...]:
    """Return the ``apply-to`` types that an object may have, or nothing if the virtual host declares it."""
    if what == "queue":
        return () if name in vhost.queues else ("classic_queues", "quorum_queues")
    return () if name in vhost.exchanges and vhost.exchanges[name].declared else ("exchanges",)
