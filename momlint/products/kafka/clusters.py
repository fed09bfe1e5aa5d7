"""Merges the Kafka clusters of several MirrorMaker files, and sets their loop prevention."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import product

from momlint.network.model import Filter, Route
from momlint.products.builder import BrokerBuilder
from momlint.products.kafka.flows import Flow
from momlint.products.kafka.globs import covers
from momlint.products.kafka.hosts import SITE, is_local, is_route_to
from momlint.products.linker import Linker


def _cluster_names(files: Sequence[BrokerBuilder], names: dict[str, str]) -> dict[tuple[str, str], str]:
    """Map each (file id, alias) to a cluster name. Aliases that share a bootstrap server get the same name.

    `names` holds each file's name, which distinguishes different clusters that have the same alias.
    """
    clusters = [(native.id, broker) for native in files if native.kind == "mm2" for broker in native.brokers]
    parent: dict[object, object] = {}

    def root(one: object) -> object:
        while parent.setdefault(one, one) != one:
            one = parent[one]
        return one

    sites = {(server, is_local(broker.hosts)) for _, broker in clusters for server in broker.hosts}
    for file, broker in clusters:
        own = root((file, broker.key))
        for server in sorted(broker.hosts):
            # An alias only joins a cluster's local address to its external one.
            if not server.startswith(SITE) or {(server, True), (server, False)} <= sites:
                parent[root(("server", server))] = own
    found: dict[tuple[str, str], str] = {}
    called: dict[object, str] = {}
    taken: set[str] = set()
    for file, broker in clusters:
        if not broker.key:
            continue
        cluster = root((file, broker.key))
        if cluster not in called:
            name = broker.key if broker.key not in taken else f"{names[file]}/{broker.key}"
            called[cluster] = name
            taken.add(name)
        found[file, broker.key] = called[cluster]
    return found


def _guard(files: Sequence[BrokerBuilder], names: dict[tuple[str, str], str]) -> dict[str, object]:
    """Return the deployment's loop prevention, and add deny filters to the flows where it depends on topic names.

    If every flow adds a prefix and each cluster has a single alias, a message never returns to a cluster. Otherwise
    each flow blocks only the topics whose names contain its own alias for the target.
    """
    flows = [(native.id, flow) for native in files if isinstance(native.server, list) for flow in native.server]
    separators = {flow.separator for _, flow in flows}
    alone = len(separators) == 1 and None not in separators
    separator = next(iter(separators), None) or ""
    plain = all(name == alias and separator not in alias for (_, alias), name in names.items())
    if alone and plain and not any(flow.overrides_alias for _, flow in flows):
        for _, flow in flows:
            flow.link.passes = flow.passes
            flow.link.max_hops = max(len(set(names.values())) - 1, 1)
        return {"visited": "broker"}
    for _, flow in flows:
        flow.link.passes = [*_returning(flow, flow.separator, "?*"), *flow.passes]
    _add_heartbeats(files, flows, names)
    return {}


def _add_heartbeats(
    files: Sequence[BrokerBuilder], flows: Sequence[tuple[str, Flow]], names: dict[tuple[str, str], str]
) -> None:
    """Add the heartbeat topics to the flows if a cluster has several aliases. Otherwise they cannot loop."""
    prefixes: dict[str, set[str]] = defaultdict(set)
    for file, flow in flows:
        prefixes[names[file, flow.link.broker]].update((flow.heartbeats or ())[:1])
    mismatched = [
        (file, flow)
        for file, flow in flows
        if flow.heartbeats and flow.link.other and prefixes[names[flow.link.other]] - {flow.target + flow.heartbeats[1]}
    ]
    if mismatched and any(flow.emits for _, flow in flows):
        for _, flow in flows:
            if flow.heartbeats and not (flow.separator and any(one.filter == "*" for one in flow.passes)):
                add, separator = flow.heartbeats
                own = [Filter(one, "", add, flow.link.at) for one in ("heartbeats", f"*{separator}heartbeats")]
                others = [one for one in flow.link.passes if not any(covers(each.filter, one.filter) for each in own)]
                flow.link.passes = [*_returning(flow, separator, "*heartbeats"), *own, *others]
        return
    by_id = {native.id: native for native in files}
    for file, flow in mismatched:
        if flow.emits is None and all(one.filter != "*" for one in flow.passes):
            by_id[file].incomplete(
                flow.link.at,
                f"heartbeat topics bypass `topics` and may loop, because `{flow.target}` has another alias elsewhere",
                "use one alias for each cluster in every file; a new alias renames the replicated topics",
            )


def _returning(flow: Flow, separator: str | None, rest: str) -> Iterator[Filter]:
    """Yield deny filters for the topics that end with `rest` and whose names show that they came from the target."""
    if separator is None or separator in flow.target:
        return  # No part of a topic name can equal this alias.
    for start in ("", f"*{separator}"):
        yield Filter(f"{start}{flow.target}{separator}{rest}", "", "", flow.link.at, denied=True)


def _merge_repeats(files: Sequence[BrokerBuilder], names: dict[tuple[str, str], str]) -> bool:
    """Remove exact repeats of a connector, and return whether parallel flows count as one.

    Connectors with one name replace each other, and MirrorMaker processes share the work of a flow. Connectors with
    different names each send a copy. MirrorMaker 1 and 2 are often the two stages of a migration.
    """
    versions: dict[tuple[object, ...], set[tuple[tuple[str, bool], ...]]] = {}
    has_process = False
    generations: set[bool] = set()
    for native in files:
        flows: list[Flow] = native.server if isinstance(native.server, list) else []
        for flow in flows:
            assert flow.link.other is not None
            key = flow.connector, names[native.id, flow.link.broker], names[flow.link.other], flow.add, flow.target
            filters = tuple((one.filter, one.denied) for one in flow.passes)
            has_process |= flow.connector is None
            generations.add(flow.is_legacy)
            if filters in versions.setdefault(key, set()) and flow.connector is not None:
                native.links.remove(flow.link)
            versions[key].add(filters)
    return has_process or len(generations) > 1 or any(len(one) > 1 for one in versions.values())


def _report_merged_connectors(files: Sequence[BrokerBuilder], names: dict[tuple[str, str], str]) -> None:
    """Report independent parallel flows. Their duplicates are not found where parallel flows count as one."""
    first: dict[tuple[str, str, str], object] = {}
    for native in files:
        for flow in native.server if isinstance(native.server, list) else ():
            key = names[native.id, flow.link.broker], names[flow.link.other], flow.add
            sender = id(flow) if flow.is_legacy and flow.connector is None else flow.connector
            if first.setdefault(key, sender) != sender:
                message = "another connector or process joins the same clusters, and duplicates are not checked"
                native.incomplete(flow.link.at, message, "exclude the files that are not deployed together")


def _skip_local_copies(files: Sequence[BrokerBuilder], names: dict[tuple[str, str], str]) -> None:
    """Remove the flows that copy topics to new names within one cluster. They are valid, but a link needs two ends."""
    for native in files:
        for link in list(native.links):
            is_local_copy = link.other is not None and names[link.other] == names[native.id, link.broker]
            if is_local_copy and any(one.add for one in link.passes):
                native.links.remove(link)
                if _copies_its_output(link):
                    message = "both aliases of this flow are one cluster, so it copies its own topics to longer names"
                    help_ = "correct the bootstrap servers, or exclude the renamed topics"
                    native.report("MOM807", link.at, message, help_, label="replicates its own output")
                    continue
                message = "momlint does not check a flow whose source and target are the same cluster"
                native.incomplete(link.at, message, "make sure that `topics` does not match the renamed topics")


def _copies_its_output(link: Route) -> bool:
    """Return whether a flow within one cluster passes every topic, and has no exclusions besides the defaults."""
    add = next((one.add for one in link.passes if one.filter == "*" and not one.denied), "")
    if not add or link.other is None or link.other[1] == link.broker:
        return False
    return all(one.at == link.at and not covers(one.filter, f"{add}{add}x") for one in link.passes if one.denied)


def _report_twin_sites(files: Sequence[BrokerBuilder]) -> None:
    """Report flows with equal aliases whose sources are routes to different copies of their local Strimzi cluster."""
    sites: dict[tuple[str, str, str], dict[str, tuple[BrokerBuilder, Route]]] = defaultdict(dict)
    for native in files:
        hosts = {one.key: sorted(one.hosts) for one in native.brokers}
        for link in native.links:
            target = link.other[1] if link.other else ""
            for route, own in product(hosts.get(link.broker, ()), hosts.get(target, ())):
                if is_route_to(route, own):
                    sites[link.broker, target, own][route] = native, link
    for native, link in (one for routes in sites.values() if len(routes) > 1 for one in routes.values()):
        message = "another site uses the same aliases; if the sites mirror each other, their topics loop"
        help_ = "name each alias after its site; a new alias renames the replicated topics"
        native.incomplete(link.at, message, help_)


def connect(files: Sequence[BrokerBuilder], network: Linker) -> None:
    """Merge the clusters that share a bootstrap server, and set the loop prevention."""
    names = _cluster_names(files, {native.id: network.name_of(native) for native in files})
    network.rename(names)
    once = _merge_repeats(files, names)
    if once:
        _report_merged_connectors(files, names)
    network.set_guard("kafka", {"once": once, **_guard(files, names)})
    _skip_local_copies(files, names)
    _report_twin_sites(files)
