"""Gives deployed brokers the names that their design uses for them."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence

from momlint.model.network.peers import PeerKey, Resolution
from momlint.model.topology.validation.validate import ValidatedDocument
from momlint.readers.inputs.joining import DeploymentPart
from momlint.readers.inputs.topology_files.facts import broker_entries, declared_hosts, declared_name


def designed_names(
    documents: Sequence[ValidatedDocument], parts: Sequence[DeploymentPart], peers: Sequence[tuple[PeerKey, Resolution]]
) -> dict[str, str]:
    """Return the designed name of each broker that only ``hosts`` matches, by broker id.

    A host matches a broker's deployed name, a name that it states, or an address that leads to it.
    """
    entries = {name: entry for _, name, entry in broker_entries(documents)}
    unmatched = {name for name, entry in entries.items() if entry and entry.hosts and not entry.external}
    unmatched.difference_update(*(part.configured for part in parts))
    if not unmatched:
        return {}
    hosts = declared_hosts(documents)
    by_host = {host: name for (host, _), name in hosts.items()}
    matches: dict[str | None, set[str]] = defaultdict(set)
    undesigned: set[str] = set()
    for part in parts:
        for broker in part.brokers:
            deployed_name = part.joined.network.peers.name_of(broker)
            if deployed_name not in entries:
                undesigned.add(broker.id)
            for host in (deployed_name, *(host for node in broker.nodes for host in node.hosts)):
                matches[by_host.get(host.lower())].add(broker.id)
    for (_, host, port), resolution in peers:
        if resolution.kind in ("found", "closed", "foreign"):
            matches[declared_name(hosts, host, port)].update(resolution.targets)
    candidates = {name: matches[name] & undesigned for name in sorted(unmatched)}
    return {ids.pop(): name for name, ids in candidates.items() if len(ids) == 1}
