"""Finds the clusters whose servers differ in their JetStream domain.

NATS starts such a cluster. But a server answers ``$JS.DOMAIN.API`` only for its own domain, so the fate of a request
from a leaf node depends on the server that it reaches.
"""

from __future__ import annotations

from collections import Counter, defaultdict

from momlint.base.phrasing import phrase
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.nats.meshes import Meshes
from momlint.readers.products.nats.server import server_of
from momlint.source.placeholders import unknown_names


def report_mixed_domains(meshes: Meshes) -> None:
    """Report a gap at each server whose domain is not the commonest one of its cluster."""
    clusters: dict[str, list[BrokerBuilder]] = defaultdict(list)
    for broker in meshes.brokers:
        server = server_of(broker)
        if server.has_jetstream and not broker.problems and not unknown_names(server.domain):
            clusters[meshes.clusters.of[broker.id]].append(broker)
    for members in clusters.values():
        counts = Counter(server_of(broker).domain for broker in members)
        # In a tie, a stated domain wins over an omitted one.
        usual = max(counts, key=lambda domain: (counts[domain], domain))
        for broker in members:
            server = server_of(broker)
            if server.domain != usual:
                setting = server.settings.get("jetstream")
                at = setting.key_at if setting else broker.nodes[0].at
                help_ = f"set `domain: {usual}` in its `jetstream` block" if usual else "remove its `domain`"
                broker.incomplete(at, phrase("mixed-domains"), help_)
