"""Words the line that counts what a run has checked, in the terms of the user's files."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Final

from momlint.base.nouns import common_noun
from momlint.base.phrasing import counted, joined, listed
from momlint.findings import Proof, Report
from momlint.findings.guarantees import TopologySize

#: A loopback address is no external broker, although a tunnel may lead from it to one.
_LOCAL_PORT: Final = re.compile(r"(?:\S+://)?(?:localhost|127\.[\d.]+|\[::1\]):")
#: The short verdict only counts more external resources than these.
_RESOURCES_NAMED: Final = 3
#: The title of each ``routing.product``, and its word for one process.
PRODUCT_WORDS: Final = {
    "kafka": ("Kafka", "broker"),
    "mosquitto": ("Mosquitto", "broker"),
    "nats": ("NATS", "server"),
    "qpid": ("Qpid", "router"),
    "rabbitmq": ("RabbitMQ", "node"),
    "zenoh": ("Zenoh", "node"),
}


def checked_line(report: Report, *, verbose: bool) -> str:
    """Count the topology files and then the deployments of a run. Return an empty string if it has no brokers."""
    summary, sizes = report.summary, report.proof.topology_sizes
    counts = []
    brokers = summary.brokers - sum(size.brokers for size in sizes)
    if sizes and summary.brokers:
        has_only_topologies = brokers <= 0
        counts.append(_of_topologies(sizes, report.proof if has_only_topologies else Proof(), verbose=verbose))
    if brokers > 0:
        links = summary.links - sum(size.arcs for size in sizes)
        deployments = max(summary.deployments - len(sizes), 1)
        counts.append(_of_deployments(report.proof, brokers, links, deployments, verbose=verbose))
    return f"Checked {'. Also checked '.join(counts)}." if counts else ""


def _of_topologies(sizes: Sequence[TopologySize], proof: Proof, *, verbose: bool) -> str:
    clusters: Counter[str] = Counter()
    servers: Counter[str] = Counter()
    controllers: Counter[str] = Counter()
    lone: Counter[str] = Counter()
    for size in sizes:
        clusters[size.product] += size.clusters
        servers[size.product] += size.servers - size.controllers
        controllers[size.product] += size.controllers
        lone[size.product] += size.brokers - size.clusters - size.external
    parts = []
    for product in sorted(lone):
        title, noun = PRODUCT_WORDS.get(product, ("", "broker"))
        if clusters[product]:
            members = [counted(servers[product], noun)]
            if controllers[product]:
                members.append(counted(controllers[product], "controller"))
            parts.append(f"{counted(clusters[product], f'{title} cluster'.lstrip())} ({joined(members)})")
        if lone[product]:
            parts.append(counted(lone[product], f"{'other' if clusters[product] else title} {noun}".lstrip()))
    parts += _external(proof, verbose=verbose)
    if links := sum(size.links for size in sizes):
        parts.append(counted(links, "link"))
    scope = f" in {len(sizes):,} topologies" if len(sizes) > 1 else ""
    return f"{joined(parts) or 'no broker'}{scope}"


def _of_deployments(proof: Proof, brokers: int, links: int, deployments: int, *, verbose: bool) -> str:
    """Count applications and clusters by product, and a network by its links."""
    resources = sum(proof.resources.values()) + len(proof.external_resources)
    parts = [counted(number, noun.singular, noun.plural) for noun, number in sorted(proof.resources.items())]
    has_clusters = sum(proof.servers.values()) > proof.server_nodes
    has_lone_brokers = not links and brokers <= deployments
    if proof.servers and (proof.services or has_clusters or has_lone_brokers):
        counts = {
            "other broker": brokers - resources - len(proof.external) - proof.server_nodes,
            "link": links,
            "topic": proof.named_topics,
            "queue": proof.named_queues,
            "service": proof.services,
        }
        products = []
        for title, number in sorted(proof.servers.items()):
            products.append(f"{title} ({counted(number, 'broker') if number else 'brokers not in the files'})")
        if deployments > 1 and not verbose:  # Environments repeat their brokers, topics and queues.
            products = sorted(proof.servers)
            del counts["topic"], counts["queue"]
        others = [counted(number, noun) for noun, number in counts.items() if number > 0]
        scope = f" in {counted(deployments, 'deployment')}" if deployments > 1 else ""
        return joined([*products, *parts, *_external(proof, verbose=verbose), *others]) + scope
    if brokers > resources:
        parts.insert(0, counted(brokers - resources - len(proof.external) - proof.inner_nodes, "broker"))
    parts += [counted(links, "link"), *_external(proof, verbose=verbose)]
    return f"{counted(deployments, 'deployment')}: {', '.join(parts)}"


def _external(proof: Proof, *, verbose: bool) -> Iterator[str]:
    """Count and list the external brokers, and then the other external nodes."""
    ports = {*filter(_LOCAL_PORT.match, proof.external)}
    if names := sorted(set(proof.external) - ports):
        yield f"{counted(len(names), 'external broker')} ({listed(names, plain=True)})"
    if ports:
        yield f"{counted(len(ports), 'unchecked local port')} ({listed(sorted(ports), plain=True)})"
    if names := sorted({name for _, name in proof.external_resources}):
        noun = common_noun(noun for noun, _ in proof.external_resources)
        count = counted(len(names), f"external {noun.singular}", f"external {noun.plural}")
        is_listed = verbose or len(names) <= _RESOURCES_NAMED
        yield f"{count} ({listed(names, plain=True)})" if is_listed else count
