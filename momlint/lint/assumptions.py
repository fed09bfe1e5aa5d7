"""Count the conditions that a proof needs, and that no check establishes.

For example, the files may not show whether a bridge can log in. The verdict then lists that condition as assumed, with
the number of links that need it.
"""

from __future__ import annotations

import re
from collections import Counter
from typing import TYPE_CHECKING, Final

from momlint.findings.verdict import Assumption, Condition, Standing

if TYPE_CHECKING:
    from momlint.findings import Proof, Summary
    from momlint.model.network.network import Network
    from momlint.model.topology.load import LoadedTopology

#: A link of a topology file states none of these.
_OF_DECLARED_LINKS: Final = (Condition.START, Condition.CONNECT, Condition.LOGIN)
_IP_ADDRESS: Final = r"(?:\S+://)?(?:\d+(?:\.\d+){3}|\[[\da-fA-F:]+\])(?:[:/]|$)"


def assumed_for_delivery(loaded: LoadedTopology, network: Network) -> dict[str, int]:
    """Count the links that need each assumed condition, in a topology with broker configuration."""
    from momlint.model.network.hops import HopOutcomes  # A check of topology files alone does not load the network.

    hops, with_standbys = HopOutcomes(network), network.peers.manifest.declares_failures
    assumed: Counter[str] = Counter()
    for link in network.all_links():
        for condition, outcome in hops.chain(link, with_standbys=with_standbys).items():
            if outcome.standing is Standing.ASSUMED:
                assumed[condition.value] += 1
        for other in link.route.assumes:
            assumed[other] += 1
    if network.peers.manifest.declares_links and (declared := _declared_links(loaded, network)):
        assumed.update({condition.value: declared for condition in _OF_DECLARED_LINKS})
    if Condition.START.value not in assumed and _is_start_of_an_end_assumed(loaded, network):
        assumed["brokers-start"] = 0
    # A failover keeps every link of a pair working, also one that needs no store.
    pairs = (cluster for cluster in network.clusters if cluster.standbys and with_standbys)
    return {condition: 0 for cluster in pairs for condition in cluster.assumes} | dict(assumed)


def _is_start_of_an_end_assumed(loaded: LoadedTopology, network: Network) -> bool:
    """Return whether a required route ends at a broker that may not start. Such a route need not cross any link."""
    from momlint.readers.checks.hops.remote import Remotes
    from momlint.readers.checks.hops.starting import start_of

    assert loaded.topology is not None
    ends: set[int] = set()
    for topic in loaded.topology.topics:
        if topic.routes:
            ends.update(topic.publishers, topic.subscribers, (queue.broker for queue in topic.queues))
    remotes = Remotes(network.peers)
    running = (broker for end in ends for broker in remotes.running(loaded.topology.brokers[end].id))
    start = start_of(running, network.outcomes)
    return start is not None and start.standing is Standing.ASSUMED


def _declared_links(loaded: LoadedTopology, network: Network) -> int:
    """Count the links that a topology file adds to the broker configuration."""
    assert loaded.topology is not None
    configured = {file for broker in network.brokers.values() for file, _ in broker.texts}
    return sum(loaded.file_of(link.place) not in configured for link in loaded.topology.links)


def assumed_for_run(proof: Proof, summary: Summary) -> tuple[Assumption, ...]:
    """Return what the totals of a run assume. A config file rarely states its own IP address, which a peer may use."""
    has_peers = summary.brokers - len(proof.external) > 1
    if has_peers and any(re.match(_IP_ADDRESS, name) for name in proof.external):
        return (Assumption("external-addresses"),)
    return ()
