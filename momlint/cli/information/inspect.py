"""Implements ``momlint inspect``: shows the deployments that momlint finds, without checking them.

For a topology file, it sums up each written entry. For a managed service, it adds the kind and the deployed name of
each node, and whether the check covers each link.
"""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from itertools import islice
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.columns import aligned
from momlint.base.escaping import json_printable, printable
from momlint.base.nouns import BROKER, Noun
from momlint.base.phrasing import counted, joined, listed
from momlint.cli import exit_codes
from momlint.cli.console import complain, read_stdin, write
from momlint.cli.report_files import note_printer
from momlint.deployments.claims import census_of
from momlint.findings import Place
from momlint.findings.census import CensusEntry, in_order
from momlint.findings.masking import mask, mask_data
from momlint.findings.verdict import Coverage, Standing, total_coverage
from momlint.model.network.content import passage_of
from momlint.model.network.managed_services import coverage_of, self_links
from momlint.model.opened import Opened, real_location
from momlint.model.topology import LoadedTopology, Topic
from momlint.model.topology.written_entries import WrittenEntry, server_entries, topic_label, written_entries
from momlint.report.counts import PRODUCT_WORDS
from momlint.report.not_covered import OMISSIONS, entry_object
from momlint.rules.guarantees import counted_links
from momlint.run import settings
from momlint.run.checking import Run, open_units
from momlint.run.options import Arguments
from momlint.tools.flow.clients import ClientInfo, client_infos
from momlint.tools.flow.clusters import ClusterInfo, cluster_infos
from momlint.tools.flow.conditions import CheckedCondition, LinkConditions
from momlint.tools.overview import InputInfo, LinkInfo, Overview, overviews

if TYPE_CHECKING:
    from momlint.model.network.model import Passage
    from momlint.source.node_names import NodeNames


VERSION = 1

_VALUES_SHOWN = 6
#: Up to this many brokers with the fewest links are named.
_OUTLIERS_SHOWN = 3


def inspect(arguments: Arguments) -> int:
    """Print the brokers, links, stores, clients and inputs of each deployment, and return the exit code."""
    form = settings.choice("--format", arguments.format or "text", ("text", "json"))
    run = Run(arguments, note_printer(arguments))
    opened = open_units(run, lambda: read_stdin(run.options.max_bytes), remainders=True)
    census = in_order(entry for unit in opened for entry in census_of(unit))
    # A file that only accepts a loss is listed only if there is nothing else.
    described_units = [unit for unit in opened if unit.deployment_count] or opened
    deployments = [deployment for unit in described_units for deployment in _deployments(unit)]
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
    return exit_codes.FAULT if run.inputs.failures else exit_codes.OK


class ManagedResources:
    """The nodes and links of one deployment that belong to a managed service."""

    def __init__(self) -> None:
        #: The links from a node to itself, which no topology has.
        self.self_links: list[LinkInfo] = []
        self._names: dict[str, NodeNames] = {}
        self._passages: dict[tuple[int, str], Passage] = {}

    @classmethod
    def of(cls, opened: Opened, topologies: Sequence[LoadedTopology]) -> ManagedResources:
        """Collect the resources from the topologies of a deployment."""
        resources = cls()
        for loaded in topologies:
            if loaded.index in opened.joined and loaded.topology is not None:
                resources._names.update((broker.id, loaded.topology.names) for broker in loaded.topology.brokers)
                resources._add_links(opened, loaded.index)
        return resources

    def _add_links(self, opened: Opened, index: int) -> None:
        network = opened.joined[index].network
        for link in (*network.all_links(), *self_links(network)):
            if link.route.passage is None:
                continue
            id_ = f"{network.peers.name_of(link.owner)}.{link.route.id}"
            self._passages[index, id_] = passage_of(link)
            if link.tail == link.head:
                file, span = real_location(opened, link.owner.file_of(link.route.at), link.route.at.span)
                self.self_links.append(
                    LinkInfo(
                        source=link.tail, target=link.head, file=file, line=span.start.line, topology=index, id=id_
                    )
                )

    @property
    def coverage(self) -> Coverage:
        """Return the counts of the links."""
        return total_coverage(map(coverage_of, self._passages.values()))

    def noun(self, id_: str) -> Noun:
        """Return the noun for a node's kind, such as ``queue``."""
        return self._names[id_].noun(id_) if id_ in self._names else BROKER

    def shown(self, id_: str) -> str:
        """Return the name of a node in text."""
        return self._names[id_].shown(id_) if id_ in self._names else id_

    def node_keys(self, id_: str) -> dict[str, object]:
        """Return the further JSON keys of a node."""
        noun = self.noun(id_)
        return {} if noun == BROKER else {"noun": noun.singular, "shown": self.shown(id_)}

    def link_keys(self, link: LinkInfo) -> dict[str, object]:
        """Return the further JSON keys of a link."""
        passage = self._passages.get((link.topology, link.id))
        if passage is None:
            return {}
        keys: dict[str, object] = {"covered": passage.omission is None, "internal": passage.is_internal}
        return keys if passage.omission is None else keys | {"omission": passage.omission.value}

    def omission(self, link: LinkInfo) -> str:
        """Return the reason why a link is not covered, or an empty string."""
        passage = self._passages.get((link.topology, link.id))
        if passage is None or passage.omission is None:
            return ""
        return f"not covered: {OMISSIONS[passage.omission]}"


class _Deployment(NamedTuple):
    overview: Overview
    #: The conditions of each entry of `Overview.links`.
    conditions: Sequence[Sequence[CheckedCondition]]
    resources: ManagedResources
    clusters: Sequence[ClusterInfo] = ()
    clients: Sequence[ClientInfo] = ()
    #: The topology, if its file has entries that stand for many brokers, links or topics.
    expanded: LoadedTopology | None = None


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


class EntrySummary:
    """The entries of one topology."""

    def __init__(self, loaded: LoadedTopology) -> None:
        assert loaded.topology is not None
        self._loaded, self._topology = loaded, loaded.topology
        self._entries, self._servers = server_entries(loaded)
        self._links = counted_links(self._topology)
        members = (member for cluster in self._topology.clusters for member in cluster.members)
        self._controllers = {member.name for member in members if member.holds_nothing}
        #: The first entry that has a server of each broker. A cluster is one broker, which has the links.
        self._entry_of: dict[int, WrittenEntry] = {}
        for entry in self._entries:
            for broker in self._brokers_of(entry):
                self._entry_of.setdefault(broker, entry)

    @property
    def server_count(self) -> str:
        """Count all servers, in the words of ``check``."""
        return self._counted(range(len(self._servers)))

    @property
    def link_count(self) -> str:
        """Count all links as ``check`` does."""
        return counted(len(self._links), "link")

    def lines(self) -> Iterator[str]:
        """Yield a table each for the brokers, the links and the topics."""
        yield from self._broker_lines()
        yield from self._link_lines()
        if self._topology.topics:
            yield from self._topic_lines()

    def _broker_lines(self) -> Iterator[str]:
        yield f"  {self.server_count}"
        degrees = self._degrees(self._links)
        rows = []
        for entry in self._entries:
            size = self._counted(entry.members)
            rows.append((entry.label, self._location(entry.place), size, self._links_each(entry, degrees)))
        for entry, heading in zip(self._entries, aligned(rows), strict=True):
            yield f"    {heading}"
            if variables := entry.variables():
                yield "      " + "; ".join(f"{name}: {_values(values)}" for name, values in variables.items())

    def _counted(self, servers: Iterable[int]) -> str:
        """Count some servers by their nouns, as in "6 brokers and 3 controllers"."""
        product_noun = PRODUCT_WORDS.get(self._topology.product or "", ("", "broker"))[1]
        nouns: Counter[str] = Counter()
        for server in servers:
            name, broker = self._servers[server]
            if self._topology.brokers[broker].external:
                nouns["external broker"] += 1
            else:
                nouns["controller" if name in self._controllers else product_noun] += 1
        return joined([counted(number, noun) for noun, number in nouns.items()]) or counted(0, product_noun)

    def _brokers_of(self, entry: WrittenEntry) -> list[int]:
        return [*dict.fromkeys(self._servers[server][1] for server in entry.members)]

    def _link_lines(self) -> Iterator[str]:
        yield f"  {self.link_count}"
        entries = written_entries(self._loaded).links
        links = [[link for link in entry.members if link in self._links] for entry in entries]
        rows = []
        for entry, members in zip(entries, links, strict=True):
            rows.append((entry.label, self._location(entry.place), counted(len(members), "link")))
        for members, heading in zip(links, aligned(rows), strict=True):
            yield f"    {heading}"
            if len(members) > 1:
                degrees = self._degrees(members)
                ends = {self._entry_of[broker].place: self._entry_of[broker] for broker in degrees}
                clauses = [f"{end.label}: {self._links_each(end, degrees)}" for end in ends.values()]
                if len(clauses) > _VALUES_SHOWN:
                    clauses[_VALUES_SHOWN:] = [f"and {len(clauses) - _VALUES_SHOWN:,} more"]
                yield "      " + "; ".join(clauses)

    def _topic_lines(self) -> Iterator[str]:
        yield f"  {counted(len(self._topology.topics), 'requirement')}"
        by_entry: dict[Place, list[Topic]] = {}
        for topic in self._topology.topics:
            by_entry.setdefault(self._loaded.origins.written(topic.place), []).append(topic)
        rows = []
        for place, topics in by_entry.items():
            label = topic_label(place, topics[0].name)
            counts = [counted(sum(topic.routes for topic in topics), "route")]
            if len(topics) > 1:
                counts.insert(0, counted(len(topics), "requirement"))
            if forbidden := sum(topic.forbidden_routes for topic in topics):
                counts.append(counted(forbidden, "forbidden route"))
            rows.append((label, self._location(place), ", ".join(counts)))
        yield from (f"    {line}" for line in aligned(rows))

    def _degrees(self, links: Iterable[int]) -> Counter[int]:
        """Count those of some links that end at each broker."""
        degrees: Counter[int] = Counter()
        for index in links:
            link = self._topology.links[index]
            degrees.update((link.tail, link.head))
        return degrees

    def _links_each(self, entry: WrittenEntry, degrees: Counter[int]) -> str:
        """Say how many links the brokers of an entry have, and name the few that have fewer than the rest."""
        brokers = {self._topology.brokers[broker].id: degrees[broker] for broker in self._brokers_of(entry)}
        noun, scope = "broker", " each" if len(brokers) > 1 else ""
        if all(name in self._loaded.origins.members for name in brokers):
            noun, scope = "cluster", " at each cluster" if len(brokers) > 1 else " at the cluster"
        fewest, most = min(brokers.values()), max(brokers.values())
        if not most and noun == "cluster":
            return ""
        if fewest == most:
            return counted(most, "link") + scope
        outliers = [name for name, degree in brokers.items() if degree == fewest]
        named = listed(outliers, plain=True) if len(outliers) <= _OUTLIERS_SHOWN else counted(len(outliers), noun)
        return f"{fewest:,} to {counted(most, 'link')}{scope} ({fewest:,} at {named})"

    def _location(self, place: Place) -> str:
        file, span, _ = self._loaded.locate_entry(place.key)
        return f"{file}:{span.start.line}"


def _values(values: Sequence[str]) -> str:
    """List the values of a variable, with a range for three or more consecutive numbers."""
    runs: list[list[str]] = []
    for value in values:
        if runs and _follows(value, runs[-1][-1]):
            runs[-1].append(value)
        else:
            runs.append([value])
    words: list[str] = []
    for run in runs:
        words += [f"{run[0]}..{run[-1]}"] if len(run) > 2 else run
    if len(words) > _VALUES_SHOWN:
        return f"{', '.join(words[:_VALUES_SHOWN])}, … ({len(values):,} values)"
    return ", ".join(words)


def _follows(value: str, previous: str) -> bool:
    is_number = previous.isdecimal() and len(previous) < 20  # `int` refuses a very long text.
    return is_number and value == str(int(previous) + 1).zfill(len(previous))
