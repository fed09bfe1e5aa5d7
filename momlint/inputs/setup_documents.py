"""Decides which documents are a deployment's set-up instructions. Most commands in documents are only examples."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from momlint.formats.model import Project
from momlint.formats.request_bodies import plain_value, remote_hosts, uri_hosts
from momlint.inputs.endpoints import Endpoint
from momlint.inputs.kinds import DOCUMENT
from momlint.inputs.model import Package, Workspace, attempt, enclosing_folders
from momlint.inputs.packages import read_packages
from momlint.inputs.setup_targets import attachments
from momlint.inputs.setups import defines_links
from momlint.source.template_variables import unknown_names
from momlint.source.utf8 import as_utf8


class Instructions(NamedTuple):
    """The documents that configure brokers. The `unread` ones could not be evaluated."""

    projects: dict[Package, Project]
    unread: set[str]


def instructions(
    documents: Sequence[str], projects: Mapping[Package, Project], endpoints: Sequence[Endpoint], workspace: Workspace
) -> Instructions:
    """Select the documents that link nearby RabbitMQ brokers which no other file links."""
    found = Instructions({}, set())
    for file in documents:
        brokers = [one for one in endpoints if one.broker.kind == "rabbitmq" and _is_near(file, one)]
        if not brokers or os.path.basename(file).lower().startswith(("changelog", "changes", "history")):
            continue
        text = _text(file, workspace)
        several = [one for one in brokers if any(one.slot == it.slot and one.name != it.name for it in brokers)]
        if any(one.broker.routes or one.broker.peers for one in brokers):
            if _adds_federation(text, several):
                found.unread.add(file)
            continue
        if not several and "federation-upstream" not in text:
            continue  # A shovel within one broker is usually a maintenance step.
        for package, project in read_packages({file: DOCUMENT}, workspace).items():
            if project and _configures(package, {**projects, package: project}, brokers, workspace):
                found.projects[package] = project
                break
        else:
            if uri_hosts(text) & _host_names(several):
                found.unread.add(file)
    return found


def _adds_federation(text: str, brokers: Sequence[Endpoint]) -> bool:
    """Return whether a document federates brokers that other files link only with shovels."""
    if "federation-upstream" not in text or not uri_hosts(text) & _host_names(brokers):
        return False
    from momlint.products.rabbitmq.model import Rabbit

    servers = [one.broker.settings for one in brokers if isinstance(one.broker.settings, Rabbit)]
    return any(one.shovels for one in servers) and not any(one.federations for one in servers)


def _text(file: str, workspace: Workspace) -> str:
    return as_utf8(attempt(lambda: workspace.access(file).read(file), workspace) or b"").decode("utf-8", "replace")


def _is_near(document: str, broker: Endpoint) -> bool:
    """Return whether a broker's project is in or below the folder that a document describes."""
    folders = enclosing_folders(document)
    is_in_docs = os.path.basename(folders[0]).lower() in ("doc", "docs")
    return folders[is_in_docs] in broker.folders


def _host_names(brokers: Sequence[Endpoint]) -> set[str]:
    return {name for one in brokers if one.placement for _, name in one.placement.names}


def _configures(
    document: Package, projects: Mapping[Package, Project], brokers: Sequence[Endpoint], workspace: Workspace
) -> bool:
    """Return whether a document makes lasting links only between `brokers`, and sets each of them once."""
    setups = projects[document].setups
    requests = [request for setup in setups for request in setup.requests]
    bodies = repr([plain_value(one.body) for one in requests])
    if not any(map(defines_links, requests)) or not remote_hosts(requests) <= _host_names(brokers):
        return False
    if "queue-length" in bodies or any(one.method == "DELETE" for one in requests):
        return False
    if any(unknown_names(part.value) for one in requests for part in one.path):
        return False
    targets = {
        one.number: (package.file, one.service)
        for package, own in attachments(projects, workspace).items()
        for one in own
        if one.source == document
    }
    links = [
        (target, *(part.value for part in request.path))
        for number, target in targets.items()
        for request in filter(defines_links, setups[number].requests)
    ]
    return {*targets.values()} <= {(one.slot, one.name) for one in brokers} and len({*links}) == len(links)
