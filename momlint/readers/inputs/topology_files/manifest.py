"""Reads and joins the configuration files that a manifest names.

A manifest is a topology file whose brokers have a ``config`` key. If addresses remain unresolved, `packaged_peers`
resolves them through the Compose projects that run those files.
"""

from __future__ import annotations

import contextlib
import os
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, TypeAlias

from momlint.base.access import Refused
from momlint.base.escaping import plain_path
from momlint.base.globs import matching_names
from momlint.base.phrasing import phrase, reworded
from momlint.base.read_cache import real_path
from momlint.base.shell_words import shell_path
from momlint.base.versions import Version, parse_version
from momlint.findings import Place
from momlint.model.facts.clients import ClientHop
from momlint.model.facts.syntaxes import WRITTEN_SYNTAXES, Syntax, has_wildcards
from momlint.model.network.addresses import read_address
from momlint.model.network.broker import Broker
from momlint.model.network.linking import WIDENING, Assumption
from momlint.model.network.locations import TOP
from momlint.model.network.lowering import Lowered
from momlint.model.network.peers import ManifestQueue, ManifestSettings, PeerKey, Resolution
from momlint.model.network.topics import has_wildcard
from momlint.model.topology.files import directory, is_address
from momlint.model.topology.files import join as join_path
from momlint.model.topology.load import LoadedTopology, Reject, config_place, version_place
from momlint.model.topology.requirements.clients import HopIndex, RequirementEnd
from momlint.model.topology.requirements.partial_lists import lists_only_requirements
from momlint.model.topology.takeover import target_names
from momlint.model.topology.validation.validate import ValidatedDocument
from momlint.readers.formats.registry import FORMATS
from momlint.readers.inputs.addresses.clusters import resolve_clusters
from momlint.readers.inputs.addresses.endpoints import BrokerEndpoint, endpoint_of
from momlint.readers.inputs.addresses.resolving import AddressIndex, resolve_among
from momlint.readers.inputs.groups.candidates import collect
from momlint.readers.inputs.joining import join
from momlint.readers.inputs.kinds import classify
from momlint.readers.inputs.reading.brokers import read_loose
from momlint.readers.products.registry import PRODUCTS, is_cluster_server, kind_of
from momlint.source.gaps import gap, is_unread
from momlint.source.workspace import Workspace

if TYPE_CHECKING:
    from momlint.model.topology.model import TopicEntry, TopologyFile


#: The brokers that were read, by file, version, filter mode and product. A hypothesis links them again.
ReadBrokers: TypeAlias = dict[tuple[str, Version, bool, str], Broker]

_MANIFEST = reworded("the topology file", "the manifest")


def join_manifest(
    loaded: LoadedTopology, reject: Reject, workspace: Workspace, known: ReadBrokers, assumption: Assumption | None
) -> Lowered | None:
    """Join the files in the brokers' ``config`` keys. Return None if none of them can be read."""
    # Read each configuration file. `others` are the brokers without one, and `declared` has their addresses.
    endpoints: dict[str, BrokerEndpoint] = {}
    brokers: list[Broker] = []
    prefixes: dict[str, str] = {}
    others: list[str] = []
    declared: dict[tuple[str, int | None], str] = {}
    for number, checked in enumerate(loaded.checked):
        for name, entry in ((checked.model and checked.model.brokers) or {}).items():
            written_hosts = entry.hosts if entry else None
            addresses = [read_address(host, TOP) for host in written_hosts or ()]
            hosts = [(address.host, address.port) for address in addresses]
            if entry is None or not entry.config:
                others.append(name)
                declared.update(dict.fromkeys(hosts, name))
                continue
            place = config_place(number, name)
            file = join_path(directory(loaded.documents[number][0].file), entry.config)
            version = read_version(entry.version, version_place(number, name), reject)
            read = partial(_read_once, known, workspace, file, version, assumption in WIDENING)
            if file in endpoints:
                message = phrase("shared-config", config=entry.config, broker=endpoints[file].name)
                reject(place, message, "give each broker its own file")
            elif broker := _read(file, entry.kind, loaded, read, partial(reject, place)):
                if conflict := _routing_conflict(broker, next(iter(endpoints.values()), None), loaded):
                    reject(place, *conflict)
                    continue
                endpoints[file] = replace(endpoint_of(broker), name=name, hosts=hosts)
                brokers.append(broker)
                if entry.prefix is not None:
                    prefixes[file] = entry.prefix
    if not endpoints:
        return None

    # Resolve the addresses among the listed brokers.
    servers = [endpoint for endpoint in endpoints.values() if is_cluster_server(endpoint.broker.kind)]
    linking = [endpoint for endpoint in endpoints.values() if endpoint not in servers]
    peers = resolve_among(linking, others)
    for id_, host, port in peers:
        if other := declared.get((host, port)) or declared.get((host, None)):
            peers[id_, host, port] = Resolution("declared", (other,))
    brokers, packaged = packaged_peers(brokers, peers, workspace)
    peers.update(entry for resolutions in resolve_clusters(servers, linking).values() for entry in resolutions.items())
    names = {file: endpoint.name or "" for file, endpoint in endpoints.items()}
    settings = settings_of(loaded.checked, tuple(others), prefixes)
    return join(brokers, {**peers, **packaged}, names, settings, assumption)


def _read_once(known: ReadBrokers, workspace: Workspace, file: str, version: Version, widen: bool, kind: str) -> Broker:
    key = file, version, widen, kind
    if key not in known:
        known[key] = read_loose(file, kind, workspace, widen=widen, version=version)
    return known[key]


def _routing_conflict(broker: Broker, first: BrokerEndpoint | None, loaded: LoadedTopology) -> tuple[str, str] | None:
    """Return a message and advice if a broker routes differently from the manifest or from its `first` broker."""
    if first is not None and first.broker.family.routed != broker.family.routed:
        return phrase("mixed-manifest"), "write a separate topology file for the routers"
    stated = (
        checked.model.routing for checked in loaded.checked if checked.model and "routing.protocol" in checked.order
    )
    if broker.family.routed and any(section and section.protocol != "shortest-path" for section in stated):
        return phrase("router-in-bridged-manifest", file=broker.file), "remove `routing.protocol`"
    return None


def read_version(text: str | None, place: Place, reject: Reject, source: str = _MANIFEST) -> Version:
    """Parse the ``version`` of a broker, and reject it if it is no version number."""
    version = parse_version(text or "", source)
    if text is not None and not version.numbers:
        reject(place, phrase("invalid-version", version=text), "write a release such as `3.13`, or remove `version`")
    return version


def _read(
    file: str,
    kind: str | None,
    loaded: LoadedTopology,
    read: Callable[[str], Broker],
    reject: Callable[[str, str], None],
) -> Broker | None:
    """Detect a file's product unless `kind` states it, and read the broker. On failure, reject it and return None."""
    relative = "paths are relative to the topology file"
    if is_address(file):
        reject(phrase("config-is-url", file=file), relative)
        return None
    try:
        data = loaded.access.read(file)
        kind = kind or kind_of(file, data)
        if kind is not None and kind in PRODUCTS:
            return read(kind)
        message = phrase("no-reader", kind=kind) if kind else phrase("product-not-detected", file=file)
        reject(message, f"set `kind` to one of {', '.join(sorted(PRODUCTS))}")
    except Refused as error:
        reject(phrase("unreadable-file", file=file, why=error.strerror), error.help)
    except (OSError, ValueError) as error:
        why = (getattr(error, "strerror", None) or "").lower() or phrase("invalid-config-path")
        reject(phrase("unreadable-file", file=file, why=why), relative)
    return None


def settings_of(
    documents: Sequence[ValidatedDocument],
    others: tuple[str, ...],
    prefixes: Mapping[str, str],
    hops: Iterable[ClientHop] = (),
) -> ManifestSettings:
    """Return the settings of a topology file that affect linking. A client stands for the broker of its hop.

    See `ManifestSettings` for the other arguments.
    """
    clients = HopIndex(hops)
    models = [checked.model for checked in documents if checked.model is not None]
    lists_brokers = all(model.deployment is None for model in models)
    routing = [
        (checked.order, checked.model.routing) for checked in documents if checked.model and checked.model.routing
    ]
    is_design = any(model.design for model in models)
    # The `guard` of a design is only compared with that of the brokers.
    keys = ("protocol", "syntax") if is_design else ("protocol", "syntax", "guard")
    subscriptions: dict[str, list[tuple[str, Syntax | None]]] = {}
    for entry in (entry for model in models for entry in model.subscriptions or ()):
        subscriptions.setdefault(entry.at, []).append((entry.filter, entry.syntax))
    by_pattern: dict[str, list[tuple[str, Syntax | None]]] = {}
    for broker, filter_ in _required_subscriptions(models, clients, is_partial=not lists_brokers):
        by_broker = by_pattern if "*" in broker else subscriptions
        by_broker.setdefault(broker, []).append((filter_, None))
    lists_clients = any(model.subscriptions is not None or (lists_brokers and model.topics) for model in models)
    replaces_clients = lists_clients or not (lists_brokers or lists_only_requirements(documents))
    topics = [topic for model in models for topic in (model.topics or {}).values() if topic is not None]
    queues = [end for topic in topics for end in clients.ends(topic.subscribers) if end.queue]
    restricts = any(topic.never or topic.never_others for topic in topics) or any(model.specs for model in models)
    return ManifestSettings(
        exists=lists_brokers,
        replaces_clients=replaces_clients,
        restricts_any_subscriber=restricts and not lists_clients,
        routing=frozenset(key for key in keys if any(f"routing.{key}" in present for present, _ in routing)),
        syntax=next((section.syntax for present, section in routing if "routing.syntax" in present), None),
        others=others,
        closed=any(model.closed for model in models),
        subscriptions=subscriptions,
        pattern_subscriptions=by_pattern,
        declares_interest=any(model.subscriptions is not None or model.topics or model.specs for model in models),
        prefixes=prefixes,
        topics=tuple(key for key, _ in _entries(models)),
        fixed_topics=frozenset(_fixed_topics(models)),
        required_queues=_required_queues(models, queues),
        compares_queues=is_design and any(topic.replicas for topic in topics),
        reads_bound_queues=is_design,
        client_queues=_client_queues(queues),
        publications=tuple(_publications(models, clients)),
        forbids=any(topic.never or topic.never_others for topic in topics),
        declares_links=any(model.links for model in models),
        designs_choices=is_design and any(link.choice for model in models for link in model.links or ()),
        assumes_links=any(link.assumed for model in models for link in model.links or ()),
        declares_failures=any(model.failures is not None for model in models),
        queues=tuple(
            ManifestQueue(name, tuple(queue.producers or ()), tuple(queue.consumers or ()))
            for model in models
            for name, queue in (model.queues or {}).items()
        ),
    )


def _fixed_topics(models: Sequence[TopologyFile]) -> Iterator[str]:
    """Yield each name that a written link gives with ``to``, or by renaming a single topic."""
    for link in (link for model in models for link in model.links or ()):
        for entry in link.topics or ():
            if entry.to is not None:
                yield entry.to
            elif (entry.strip or entry.add) and not has_wildcard(entry.filter):
                yield entry.add + entry.filter.removeprefix(entry.strip)


def _entries(models: Sequence[TopologyFile]) -> Iterator[tuple[str, TopicEntry | None]]:
    """Yield each entry of `topics` with its topic or filter."""
    for model in models:
        for key, entry in (model.topics or {}).items():
            yield (entry and entry.topic) or key, entry


def _required_subscriptions(
    models: Sequence[TopologyFile], clients: HopIndex, *, is_partial: bool
) -> Iterator[tuple[str, str]]:
    """Yield the broker and filter of each subscriber in `topics`, except those of a manifest's plain topics."""
    for key, topic in _entries(models):
        if topic is None:
            continue
        # The topic syntax is not known yet.
        is_filter = any(has_wildcards(key, syntax) for syntax in WRITTEN_SYNTAXES)
        # A plain topic has no wildcard, `arrives_as`, `never`, budget or `tolerate`. With `is_partial`, it counts too.
        forbids = topic.never or topic.never_others
        has_budget = topic.max_hops is not None or topic.max_latency_ms is not None
        if is_partial or is_filter or topic.arrives_as or forbids or has_budget or topic.tolerate:
            yield from (
                (end.broker, topic.arrives_as or key) for end in clients.ends(topic.subscribers) if not end.queue
            )


def _publications(models: Sequence[TopologyFile], clients: HopIndex) -> Iterator[tuple[str, str]]:
    """Yield each publisher in `topics` with its key, if the entry requires a delivery."""
    for key, topic in _entries(models):
        if topic is not None and topic.subscribers:
            yield from ((end.broker, key) for end in clients.ends(topic.publishers))


def _client_queues(queues: Sequence[RequirementEnd]) -> dict[str, list[str]]:
    by_client: dict[str, list[str]] = {}
    for end in dict.fromkeys(queues):
        if end.client:
            by_client.setdefault(end.client, []).append(end.queue)
    return by_client


def _required_queues(models: Sequence[TopologyFile], queues: Sequence[RequirementEnd]) -> tuple[tuple[str, str], ...]:
    """Return the queues among the subscribers of `topics`, and the same queues at their failover targets."""
    pairs = [(end.broker, end.queue) for end in queues]
    for takeover in (model.failures.takeover for model in models if model.failures and model.failures.takeover):
        for end in queues:
            for standbys in (takeover[name] for name in matching_names(end.broker, takeover)):
                pairs += [(name, end.queue) for name in target_names(standbys, "subscribers")]
    return tuple(dict.fromkeys(pairs))


def config_paths(loaded: LoadedTopology) -> dict[str, str]:
    """Return the real path of each ``config`` file of a manifest, by broker name."""
    return {
        name: real_path(join_path(directory(source.file), entry.config))
        for (source, _), checked in zip(loaded.documents, loaded.checked, strict=True)
        for name, entry in ((checked.model and checked.model.brokers) or {}).items()
        if entry is not None and entry.config and "\0" not in entry.config
    }


def packaged_peers(
    brokers: Sequence[Broker], peers: Mapping[PeerKey, Resolution], workspace: Workspace
) -> tuple[list[Broker], dict[PeerKey, Resolution]]:
    """Return the brokers, and better resolutions for the unresolved `peers`.

    Each returned broker records the packaging files that were consulted. A manifest reads configuration files without
    their containers, so links that only a container adds are reported as MOM816.
    """
    unresolved = {key for key, resolution in peers.items() if resolution.kind in ("external", "similar", "ambiguous")}
    candidates, _, claims, _ = collect(packaging_files([broker.file for broker in brokers], workspace), (), workspace)
    index = AddressIndex([endpoint for candidate in candidates for endpoint in candidate.endpoints], claims=claims)
    packaged = {endpoint: index.peers(endpoint) for endpoint in index.brokers}
    by_path = {real_path(broker.file): broker for broker in brokers}
    # The manifest's broker for each container that runs one of its files.
    listed = {endpoint: by_path[path] for endpoint in packaged if (path := real_path(endpoint.broker.file)) in by_path}
    ids: dict[str, set[str]] = defaultdict(set)
    for endpoint, broker in listed.items():
        ids[endpoint.broker.id].add(broker.id)
    improved: dict[PeerKey, Resolution] = {}
    updated = {broker.id: broker for broker in brokers}
    for endpoint, original in listed.items():
        broker = updated[original.id]
        added = any((broker.id, *address) not in peers for address in endpoint.addresses)
        if added and not any(map(is_unread, broker.problems)):
            message = phrase("links-outside-manifest", service=endpoint.name)
            help_ = f"run `momlint check {shell_path(endpoint.slot)}`, or move the links to this file"
            broker = broker.with_problems(gap(TOP.span, message, help_, file=broker.file))
        updated[broker.id] = replace(broker, consulted=(*broker.consulted, endpoint.slot))
        for (_, host, port), (kind, services, *_) in packaged[endpoint].items():
            key = broker.id, host, port
            targets = {id_ for service in services for id_ in ids[service]} - {broker.id}
            if key in unresolved and targets and kind in ("found", "closed", "foreign"):
                targets.update(improved[key].targets if key in improved else ())
                improved[key] = Resolution(kind if len(targets) == 1 else "ambiguous", tuple(sorted(targets)))
    return [*updated.values()], improved


def packaging_files(files: Sequence[str], workspace: Workspace) -> dict[str, str]:
    """Return the kind of each packaging file in a folder between one of `files` and its root.

    Only files that are named after their format are opened, because a folder may hold thousands of manifests.
    """
    folders: set[str] = set()
    for file in files:
        root = workspace.root_of(file)
        parts = os.path.relpath(file, root).split(os.sep)
        folders.update(os.path.join(root, *parts[:depth]) for depth in range(len(parts)))
    suffixes = tuple(suffix for format_ in FORMATS.values() for suffix in format_.suffixes)
    kinds = {}
    for folder in sorted(folders):
        _, _, names = next(os.walk(folder), (folder, [], []))
        packaging = (name for name in names if name.endswith(suffixes) and any(format_ in name for format_ in FORMATS))
        for name in sorted(packaging):
            file = plain_path(os.path.normpath(os.path.join(folder, name)).replace(os.sep, "/"))
            with contextlib.suppress(OSError):  # Discovery reports an unreadable file.
                if (kind := classify(file, workspace.access(file).read(file))) in FORMATS:
                    kinds[file] = kind
    return kinds
