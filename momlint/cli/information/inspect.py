"""Implements ``momlint inspect``: shows the deployments that momlint finds, without checking them."""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from itertools import islice
from typing import NamedTuple

from momlint.base.columns import aligned
from momlint.base.escaping import json_printable, printable
from momlint.base.nouns import BROKER
from momlint.base.phrasing import counted
from momlint.cli import exits
from momlint.cli.console import complain, read_stdin, write
from momlint.cli.information.inspected_entries import EntrySummary
from momlint.cli.information.inspected_resources import ManagedResources
from momlint.cli.outputs import note_printer
from momlint.deployments.counts import census_of
from momlint.findings.census import CensusEntry, in_order
from momlint.findings.masking import mask, mask_data
from momlint.findings.verdict import Standing
from momlint.model.opened import Opened
from momlint.model.topology import LoadedTopology
from momlint.report.census import entry_object
from momlint.rules.guarantees import counted_links
from momlint.run import settings
from momlint.run.checking import Run, open_units
from momlint.run.options import Arguments
from momlint.tools.flow.clients import ClientInfo, client_infos
from momlint.tools.flow.clusters import ClusterInfo, cluster_infos
from momlint.tools.flow.conditions import CheckedCondition, LinkConditions
from momlint.tools.overview import InputInfo, LinkInfo, Overview, overviews

VERSION = 1


class _Deployment(NamedTuple):
    overview: Overview
    #: The conditions of each entry of `Overview.links`.
    conditions: Sequence[Sequence[CheckedCondition]]
    resources: ManagedResources
    clusters: Sequence[ClusterInfo] = ()
    clients: Sequence[ClientInfo] = ()
    #: The topology, if its file has entries that stand for many brokers, links or topics.
    expanded: LoadedTopology | None = None


def inspect(arguments: Arguments) -> int:
    """Print the brokers, links, stores, clients and inputs of each deployment, and return the exit code."""
    form = settings.choice("--format", arguments.format or "text", ("text", "json"))
    run = Run(arguments, note_printer(arguments))
    opened = open_units(run, lambda: read_stdin(run.options.max_bytes), remainders=True)
    census = in_order(entry for unit in opened for entry in census_of(unit))
    deployments = [deployment for unit in opened for deployment in _deployments(unit)]
    for failure in run.inputs.failures:
        complain(f"momlint: error: {failure}")
        file, _, failure_reason = failure.partition(": ")
        if file in run.inputs.files:
            overview = Overview(file, "files", (), (), [InputInfo(file, "failed", failure_reason)])
            deployments.append(_Deployment(overview, [], ManagedResources()))
    if form == "json":
        described, workloads = [*map(_as_json, deployments)], [*map(entry_object, census)]
        data = mask_data({"version": VERSION, "deployments": described, "workloads": workloads})
        write(json_printable(json.dumps(data, ensure_ascii=False, indent=2) + "\n"))
    else:
        texts = [_as_text(deployment, verbose=arguments.verbose) for deployment in deployments]
        if census:
            texts.append(_census_lines(census, names_deployments=len(deployments) > 1))
        write("\n".join("".join(printable(mask(line)) + "\n" for line in lines) for lines in texts))
    return exits.FAULT if run.inputs.failures else exits.OK


def _deployments(opened: Opened) -> Iterator[_Deployment]:
    """Yield each overview together with its link conditions, managed resources, clusters and clients."""
    conditions = {loaded.index: LinkConditions(opened, loaded) for loaded in opened.topologies}
    for number, overview in enumerate(overviews(opened)):
        topologies = opened.topologies if opened.deployment is not None else opened.topologies[number : number + 1]
        resources = ManagedResources.of(opened, topologies)
        links = [*overview.links, *resources.self_links]
        link_conditions = [conditions[link.topology].of(link.id) for link in links]
        clusters = [cluster for loaded in topologies for cluster in cluster_infos(opened, loaded)]
        clients = [client for loaded in topologies for client in client_infos(opened, loaded)]
        expanded = topologies[0] if len(topologies) == 1 and _is_short_file(topologies[0]) else None
        yield _Deployment(overview._replace(links=links), link_conditions, resources, clusters, clients, expanded)


def _is_short_file(loaded: LoadedTopology) -> bool:
    """Return whether an entry of a topology file stands for several things, as a product's connection does."""
    topology = loaded.topology
    if loaded.configuration is not None or topology is None:
        return False
    return topology.is_expanded or bool(loaded.origins.members) or len(counted_links(topology)) < len(topology.links)


def _as_json(deployment: _Deployment) -> dict[str, object]:
    """Return the JSON object of a deployment. The keys ``clusters`` and ``clients`` are omitted if empty."""
    overview, conditions, resources, clusters, clients, _ = deployment
    return {
        "name": overview.name,
        "grouped_by": overview.grouped_by,
        "complete": overview.complete,
        "brokers": [broker._asdict() | resources.node_keys(broker.name) for broker in overview.brokers],
        "links": [
            _link_as_json(link, link_conditions) | resources.link_keys(link)
            for link, link_conditions in zip(overview.links, conditions, strict=True)
        ],
        "inputs": [{key: value for key, value in input_._asdict().items() if value} for input_ in overview.inputs],
        **({"clusters": [cluster.plain() for cluster in clusters]} if clusters else {}),
        **({"clients": [client.plain() for client in clients]} if clients else {}),
    }


def _link_as_json(link: LinkInfo, conditions: Sequence[CheckedCondition]) -> dict[str, object]:
    data: dict[str, object] = {"from": link.source, "to": link.target, "file": link.file, "line": link.line}
    if conditions:
        data["conditions"] = [entry.plain() for entry in conditions]
    return data


def _as_text(deployment: _Deployment, *, verbose: bool) -> Iterator[str]:
    """Yield a deployment's heading, then the lines for its nodes, links, clusters, stores, clients and inputs."""
    overview, _, _, clusters, clients, expanded = deployment
    yield f"Deployment {overview.name} ({overview.grouped_by}): {'complete' if overview.complete else 'incomplete'}"
    if expanded is None:
        yield from _node_lines(deployment)
        yield from _link_lines(deployment)
    elif verbose:
        yield from _full_lines(deployment, EntrySummary(expanded))
    else:
        yield from EntrySummary(expanded).lines()
    cluster_rows = [(cluster.name, cluster.member_words) for cluster in clusters if cluster.has_several_members]
    if cluster_rows:
        yield from _table("cluster", cluster_rows)
    store_rows = [
        (cluster.name, f"{store.noun} {store.name}", f"{store.file}:{store.line}", store.words)
        for cluster in clusters
        for store in cluster.stores
        if cluster.has_several_members or store.is_topic
    ]
    if store_rows:
        yield from _table("store", store_rows)
    yield from _client_lines(clients)
    yield from _table("input", [(input_.file, str(input_.status), input_.reason) for input_ in overview.inputs])
    if expanded is not None and not verbose:
        yield "  `--verbose` lists every broker, and each direction of every link."


def _full_lines(deployment: _Deployment, summary: EntrySummary) -> Iterator[str]:
    """Yield every broker or cluster of a short file and each direction of its links, under the counts of ``check``."""
    yield f"  {summary.server_count}"
    yield from islice(_node_lines(deployment), 1, None)
    yield f"  {summary.link_count} ({counted(len(deployment.overview.links), 'direction')})"
    yield from islice(_link_lines(deployment), 1, None)


def _census_lines(census: Sequence[CensusEntry], *, names_deployments: bool) -> Iterator[str]:
    yield "Workloads"
    rows = [
        (
            f"{entry.name} in {entry.deployment}" if names_deployments and entry.deployment else entry.name,
            entry.product or entry.role.value,
            f"{entry.file}:{entry.line}",
            f"{entry.outcome}: {entry.reason}" if entry.reason else entry.outcome.value,
        )
        for entry in census
    ]
    yield from (f"  {line}" for line in aligned(rows))


def _table(noun: str, rows: Sequence[Sequence[str]]) -> Iterator[str]:
    yield f"  {counted(len(rows), noun)}"
    yield from (f"    {line}" for line in aligned(rows))


def _node_lines(deployment: _Deployment) -> Iterator[str]:
    """Yield a table for each noun. A node that has a deployed name also shows its id, and a cluster its size."""
    brokers, resources = deployment.overview.brokers, deployment.resources
    sizes = {node: size for cluster in deployment.clusters for node, size in cluster.node_sizes.items()}
    for noun in sorted({resources.noun(broker.name) for broker in brokers} or {BROKER}):
        rows, total = [], 0
        for broker in brokers:
            if resources.noun(broker.name) == noun:
                shown = resources.shown(broker.name)
                kind = "external" if broker.external else broker.kind or ""
                total += sizes.get(broker.name, 1)
                if broker.name in sizes:
                    kind = f"{kind} cluster of {sizes[broker.name]:,}".lstrip()
                rows.append((shown, kind, ", ".join(broker.files), "" if shown == broker.name else f"id {broker.name}"))
        yield f"  {counted(total, noun.singular, noun.plural)}"
        yield from (f"    {line}" for line in aligned(rows))


def _link_lines(deployment: _Deployment) -> Iterator[str]:
    links, resources = deployment.overview.links, deployment.resources
    omitted = sum(number for _, number in resources.coverage.omitted)
    yield f"  {counted(len(links), 'link')}" + (f", {omitted:,} not covered" if omitted else "")
    rows = [
        (
            f"{resources.shown(link.source)} → {resources.shown(link.target)}",
            f"{link.file}:{link.line}",
            "; ".join(filter(None, (resources.omission(link), _unmet(link_conditions)))),
        )
        for link, link_conditions in zip(links, deployment.conditions, strict=True)
    ]
    yield from (f"    {line}" for line in aligned(rows))


def _client_lines(clients: Sequence[ClientInfo]) -> Iterator[str]:
    """Yield a line for each connection of a client, and below it a line for each of its names."""
    if clients:
        yield f"  {counted(len({client.hop.client for client in clients}), 'client')}"
    rows = [
        (
            client.hop.client,
            f"{'watches' if client.hop.is_observer else 'at'} {client.hop.node or '(unknown)'}",
            f"as {client.hop.user}" if client.hop.user else "",
            f"{client.file}:{client.line}",
            client.words,
        )
        for client in clients
    ]
    for client, heading in zip(clients, aligned(rows), strict=True):
        yield f"    {heading}"
        names = [(name.subject, name.name.direction, f"{name.file}:{name.line}", name.words) for name in client.names]
        yield from (f"      {line}" for line in aligned(names))


def _unmet(conditions: Sequence[CheckedCondition]) -> str:
    """List the broken and the assumed conditions of a link, as in ``broken: login; assumed: start, connect``."""
    clauses = []
    for standing in (Standing.BROKEN, Standing.ASSUMED):
        if names := [entry.condition for entry in conditions if entry.standing is standing]:
            clauses.append(f"{standing}: {', '.join(names)}")
    return "; ".join(clauses)
