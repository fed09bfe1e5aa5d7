"""Decides which documents, such as a README, contain the commands that set up a deployment's links.

Most commands in documents are only examples. A document therefore counts only if it links nearby brokers that have no
links in their own configuration.
"""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from itertools import product
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.loading import load
from momlint.model.units import Package
from momlint.readers.formats.model import Project
from momlint.readers.formats.registry import DOCUMENT
from momlint.readers.formats.setups import plain_value
from momlint.readers.inputs.addresses.endpoints import BrokerEndpoint
from momlint.readers.inputs.packagings import known_products
from momlint.readers.inputs.reading.packages import read_packages
from momlint.readers.inputs.setups import setup_attachments
from momlint.source.decoding import as_utf8
from momlint.source.placeholders import unknown_names
from momlint.source.workspace import Workspace, attempt, enclosing_folders

if TYPE_CHECKING:
    from momlint.readers.formats.documents import DocumentReader


class Instructions(NamedTuple):
    """The documents that configure brokers. The `unread` ones could not be evaluated."""

    projects: dict[Package, Project]
    unread: set[str]


def instructions(
    documents: Sequence[str],
    projects: Mapping[Package, Project],
    endpoints: Sequence[BrokerEndpoint],
    workspace: Workspace,
) -> Instructions:
    """Select the documents that link nearby brokers which no other file links."""
    result = Instructions({}, set())
    for file, document_kind in product(documents, known_products().documents):
        brokers = [
            endpoint
            for endpoint in endpoints
            if endpoint.broker.kind == document_kind.product and _is_near(file, endpoint)
        ]
        if not brokers:
            continue
        reader: DocumentReader = load(document_kind.reader)
        text = _text(file, workspace)
        # The brokers of the projects that have more than one.
        multi_broker = [
            endpoint
            for endpoint in brokers
            if any(endpoint.slot == other.slot and endpoint.name != other.name for other in brokers)
        ]
        names_broker = not reader.hosts_in(text).isdisjoint(_host_names(multi_broker))
        has_links = any(endpoint.broker.route_ids or endpoint.broker.peers for endpoint in brokers)
        if has_links:  # The document is not applied. It is reported as unread if it would add links.
            settings = [endpoint.packaged.settings for endpoint in multi_broker if endpoint.packaged]
            if names_broker and reader.adds_links(text, settings):
                result.unread.add(file)
            continue
        if not multi_broker and not reader.needs_second_broker(text):
            continue  # A link within one broker is usually a maintenance step.
        for package, project in read_packages({file: DOCUMENT}, workspace).items():
            if project and _configures(package, {**projects, package: project}, brokers, reader, workspace):
                result.projects[package] = project
                break
        else:
            if names_broker:
                result.unread.add(file)
    return result


def _text(file: str, workspace: Workspace) -> str:
    return as_utf8(attempt(lambda: workspace.access(file).read(file)) or b"").decode("utf-8", "replace")


def _is_near(document: str, broker: BrokerEndpoint) -> bool:
    """Return whether a broker's project is in or below the folder that a document describes."""
    folders = enclosing_folders(document)
    is_in_docs = os.path.basename(folders[0]).lower() in ("doc", "docs")
    folder = folders[1] if is_in_docs else folders[0]
    return folder in broker.folders


def _host_names(brokers: Sequence[BrokerEndpoint]) -> set[str]:
    return {name for endpoint in brokers for _, name in endpoint.names}


def _configures(
    document: Package,
    projects: Mapping[Package, Project],
    brokers: Sequence[BrokerEndpoint],
    reader: DocumentReader,
    workspace: Workspace,
) -> bool:
    """Return whether a document makes lasting links only between `brokers`, and sets each of them once."""
    setups = projects[document].setups
    requests = [request for setup in setups for request in setup.requests]
    bodies = repr([plain_value(request.body) for request in requests])
    if not any(setup.defines_links for setup in setups) or not reader.hosts_in(bodies) <= _host_names(brokers):
        return False
    if any(map(reader.is_temporary, requests)):
        return False
    if any(unknown_names(part.value) for request in requests for part in request.path):
        return False
    targets = {
        attachment.number: (package.file, attachment.service)
        for package, attached in setup_attachments(projects, workspace).items()
        for attachment in attached
        if attachment.source == document and not attachment.is_guess
    }
    links = [
        (target, *(part.value for part in request.path))
        for number, target in targets.items()
        for request in filter(setups[number].api.defines_links, setups[number].requests)
    ]
    configures_only_brokers = {*targets.values()} <= {(endpoint.slot, endpoint.name) for endpoint in brokers}
    return configures_only_brokers and len({*links}) == len(links)
