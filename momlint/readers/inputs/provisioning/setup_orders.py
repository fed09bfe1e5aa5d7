"""Treats set-up scripts that overwrite each other's links as alternatives, because any of them may run last.

For example, two scripts may define the same RabbitMQ shovel with different destinations. The deployment is then checked
once with each script applied last. A script that joins brokers into a cluster is also an alternative to a script that
configures them one by one and links them.
"""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence

from momlint.model.units import Package, SetupAttachment
from momlint.readers.formats.model import Project
from momlint.readers.formats.request_bodies import plain_value
from momlint.readers.formats.setups import Setup

#: The links that one file sets or deletes (None), by service and API path.
_Effects = dict[tuple[str, ...], object]


def orders(
    attachments: Sequence[SetupAttachment], projects: Mapping[Package, Project]
) -> dict[str, list[SetupAttachment]]:
    """Return each order of set-ups to check, by the name of the script that runs last.

    The name is empty if the order does not matter. Numbered scripts run in the order of their names.
    """
    joining, linking = _rival_layouts(attachments, projects)
    if not joining:
        return _by_last_script(attachments, projects)
    separate = _by_last_script([entry for entry in attachments if entry.source not in joining], projects)
    clustered = _by_last_script([entry for entry in attachments if entry.source not in linking], projects)
    script = os.path.basename(min(package.file for package in joining))
    return separate | {"+".join(filter(None, (script, name))): order for name, order in clustered.items()}


def _unordered(
    attachments: Sequence[SetupAttachment], projects: Mapping[Package, Project]
) -> Iterator[tuple[SetupAttachment, Setup]]:
    """Yield the set-ups that neither a service nor the number of their script puts in an order."""
    for attachment in attachments:
        setup = projects[attachment.source].setups[attachment.number]
        if not (setup.caller or os.path.basename(attachment.source.file)[:1].isdigit()):
            yield attachment, setup


def _rival_layouts(
    attachments: Sequence[SetupAttachment], projects: Mapping[Package, Project]
) -> tuple[set[Package], set[Package]]:
    """Return the scripts that form a cluster, and the other scripts that link its members as separate brokers."""
    clusters: dict[tuple[Package, str], set[str]] = defaultdict(set)
    configured: dict[Package, set[str]] = defaultdict(set)
    links: set[tuple[Package, str, str]] = set()
    for attachment, setup in _unordered(attachments, projects):
        script, service = attachment.source, attachment.service
        configured[script].add(service)
        links.update((script, service, host) for host in setup.api.link_hosts(setup.requests) if host != service)
        for seed in filter(None, map(setup.api.joined_host, setup.requests)):
            clusters[script, seed] |= {service, seed}
    joining = {script for script, _ in clusters}
    rivals = [
        (joiner, script)
        for (joiner, _), members in clusters.items()
        for script, service, host in links
        if script not in joining and {service, host} <= members & configured[script]
    ]
    return {joiner for joiner, _ in rivals}, {script for _, script in rivals}


def _by_last_script(
    attachments: Sequence[SetupAttachment], projects: Mapping[Package, Project]
) -> dict[str, list[SetupAttachment]]:
    effects: dict[Package, _Effects] = defaultdict(dict)
    for attachment, setup in _unordered(attachments, projects):
        for request in setup.requests:
            if request.method == "DELETE" or (request.method == "PUT" and setup.api.defines_links(request)):
                key = attachment.service, *(part.value for part in request.path)
                effects[attachment.source][key] = plain_value(request.body) if request.method == "PUT" else None
    by_last = {}
    for last, last_effects in effects.items():
        if rivals := [other for other in effects if _conflicts(last_effects, effects[other])]:
            # A script that this one does not undo, such as a failover script, has not run yet.
            later = [other for other in rivals if not _overwrites(last_effects, effects[other])]
            kept = [attachment for attachment in attachments if attachment.source not in later]
            name = os.path.basename(last.file)
            if name in by_last:
                name = last.file
            by_last[name] = sorted(kept, key=lambda attachment: attachment.source == last)
    return by_last or {"": [*attachments]}


def _conflicts(own: _Effects, other: _Effects) -> bool:
    """Return whether two scripts leave any link in different states."""
    return any(own.get(key, value) != value for key, value in other.items())


def _overwrites(own: _Effects, other: _Effects) -> bool:
    """Return whether a script changes or deletes a link that the `other` one sets."""
    return any(value is not None and own.get(key, value) != value for key, value in other.items())
