"""Reads and joins the configuration files that a manifest names."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial

from momlint.base.access import Refused
from momlint.base.versions import Version, parse_version
from momlint.findings import Place
from momlint.inputs.brokers import read_loose
from momlint.inputs.model import Workspace
from momlint.inputs.opened import Assumption
from momlint.inputs.packaged_peers import packaged_peers
from momlint.network.addresses import read_address
from momlint.network.locations import TOP
from momlint.products.endpoints import Endpoint, Resolution
from momlint.products.form import NativeFile
from momlint.products.joining import Joined, endpoint_of, join, resolve_among
from momlint.products.network import Queue
from momlint.products.registry import PRODUCTS, kind_of
from momlint.products.wiring import Manifest
from momlint.topology.files import directory, is_address
from momlint.topology.files import join as join_path
from momlint.topology.load import LoadedTopology, Reject, config_place, version_place


def join_manifest(
    loaded: LoadedTopology, reject: Reject, workspace: Workspace, assumption: Assumption | None
) -> Joined | None:
    """Join the files in the brokers' ``config`` keys. Return None if none of them can be read."""
    endpoints: dict[str, Endpoint] = {}
    prefixes: dict[str, str] = {}
    others: list[str] = []
    declared: dict[tuple[str, int | None], str] = {}
    for number, checked in enumerate(loaded.checked):
        for name, entry in ((checked.model and checked.model.brokers) or {}).items():
            addresses = [read_address(host, TOP) for host in (entry.hosts if entry else None) or ()]
            hosts = [(one.host, one.port) for one in addresses]
            if entry is None or not entry.config:
                others.append(name)
                declared.update(dict.fromkeys(hosts, name))
                continue
            place = config_place(number, name)
            file = join_path(directory(loaded.documents[number][0].file), entry.config)
            version = _version(entry.version, version_place(number, name), reject)
            read = partial(read_loose, file, workspace=workspace, widen=assumption == "open-filters", version=version)
            if file in endpoints:
                message = f"`{entry.config}` is the file of `{endpoints[file].name}` too"
                reject(place, message, "give each broker its own file")
            elif native := _read(file, entry.kind, loaded, read, partial(reject, place)):
                if conflict := _routing_conflict(native, next(iter(endpoints.values()), None), loaded):
                    reject(place, *conflict)
                    continue
                endpoints[file] = replace(endpoint_of(native), name=name, hosts=hosts)
                if entry.prefix is not None:
                    prefixes[file] = entry.prefix
    if not endpoints:
        return None
    peers = resolve_among([*endpoints.values()], others)
    for id_, host, port in peers:
        if other := declared.get((host, port)) or declared.get((host, None)):
            peers[id_, host, port] = Resolution("declared", (other,))
    natives = [one.native for one in endpoints.values()]
    return join(
        natives,
        {**peers, **packaged_peers(natives, peers, workspace)},
        {file: one.name or "" for file, one in endpoints.items()},
        _settings(loaded, tuple(others), prefixes),
        join_similar=assumption == "similar-names",
        check_external=assumption == "external-subscribers",
        blocked=assumption == "blocked-links",
    )


def _routing_conflict(native: NativeFile, first: Endpoint | None, loaded: LoadedTopology) -> tuple[str, str] | None:
    """Return a message and advice if a broker routes differently from the manifest or from its `first` broker."""
    if first is not None and first.native.family.routed != native.family.routed:
        return "one manifest cannot list both routers and bridged brokers", "write a separate manifest for the routers"
    stated = (one.model.routing for one in loaded.checked if one.model and "routing.protocol" in one.order)
    if native.family.routed and any(one and one.protocol != "shortest-path" for one in stated):
        return f"`{native.file}` configures a router, which uses shortest paths", "remove `routing.protocol`"
    return None


def _version(text: str | None, place: Place, reject: Reject) -> Version:
    version = parse_version(text or "", "the manifest")
    if text is not None and not version.numbers:
        reject(place, f"`{text}` is not a version number", "write a release such as `3.13`, or remove `version`")
    return version


def _read(
    file: str,
    kind: str | None,
    loaded: LoadedTopology,
    read: Callable[[str], NativeFile],
    reject: Callable[[str, str], None],
) -> NativeFile | None:
    relative = "paths are relative to the manifest"
    if is_address(file):
        reject(f"`{file}` is a URL, but `config` needs a file", relative)
        return None
    try:
        data = loaded.access.read(file)
        kind = kind or kind_of(file, data)
        if kind is not None and kind in PRODUCTS:
            return read(kind)
        message = f"momlint has no reader for `{kind}`" if kind else f"momlint cannot detect the product of `{file}`"
        reject(message, f"set `kind` to one of {', '.join(sorted(PRODUCTS))}")
    except Refused as error:
        reject(f"`{file}` cannot be read: {error.strerror}", error.help)
    except (OSError, ValueError) as error:
        why = (getattr(error, "strerror", None) or "the path is invalid").lower()
        reject(f"`{file}` cannot be read: {why}", relative)
    return None


def _settings(loaded: LoadedTopology, others: tuple[str, ...], prefixes: Mapping[str, str]) -> Manifest:
    models = [checked.model for checked in loaded.checked if checked.model is not None]
    routing = [(one.order, one.model.routing) for one in loaded.checked if one.model and one.model.routing]
    keys = ("protocol", "syntax", "guard")
    return Manifest(
        routing=frozenset(key for key in keys if any(f"routing.{key}" in present for present, _ in routing)),
        syntax=next((one.syntax for present, one in routing if "routing.syntax" in present), None),
        others=others,
        closed=any(model.closed for model in models),
        subscriptions=tuple((one.at, one.filter, one.syntax) for model in models for one in model.subscriptions or ()),
        declares_interest=any(model.subscriptions is not None or model.topics for model in models),
        prefixes=prefixes,
        topics=tuple(name for model in models for name in model.topics or ()),
        declares_links=any(model.links for model in models),
        declares_failures=any(model.failures is not None for model in models),
        queues=tuple(
            Queue(name, tuple(one.producers or ()), tuple(one.consumers or ()))
            for model in models
            for name, one in (model.queues or {}).items()
        ),
    )
