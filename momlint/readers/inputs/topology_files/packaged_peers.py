"""Resolves a manifest's remaining addresses through the Compose projects that run its configuration files."""

from __future__ import annotations

import contextlib
import os
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace

from momlint.base.escaping import plain_path
from momlint.base.phrasing import phrase
from momlint.base.read_cache import real_path
from momlint.base.shell_words import shell_path
from momlint.model.network.broker import Broker
from momlint.model.network.locations import TOP
from momlint.model.network.peers import PeerKey, Resolution
from momlint.readers.formats.registry import FORMATS
from momlint.readers.inputs.addresses.resolving import AddressIndex
from momlint.readers.inputs.groups.candidates import collect
from momlint.readers.inputs.kinds import classify
from momlint.source.gaps import gap, is_unread
from momlint.source.workspace import Workspace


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
