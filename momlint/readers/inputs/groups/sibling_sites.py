"""Finds the sites that use one client id and login at one public host.

Such sites are separate deployments, so no check sees two of them. Two brokers are *siblings* if the paths of their
folders differ in one name, as ``leeds/mqtt`` and ``york/mqtt`` do, and name the same environments. A copy or a sample
is no site.
"""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Hashable, Iterator
from typing import Final

from momlint.base.environments import environments_in
from momlint.base.hosts import is_public
from momlint.base.labels import ARCHIVE_WORDS
from momlint.readers.inputs.addresses.endpoints import BrokerEndpoint
from momlint.readers.inputs.groups.edges import Peers
from momlint.readers.inputs.reading.outlines import ClientIdentity
from momlint.source.workspace import Workspace

#: A path with such a word holds a sample, a release, or the step of a tutorial.
_SAMPLE: Final = re.compile(r"(?:example|sample|demo|template|tutorial|doc)s?|(?:v|step|lesson)\d+|0\d")


def with_shared_client_ids(peers: Peers, workspace: Workspace) -> Peers:
    """Record in each resolution the client ids that a sibling site uses at the same public host."""
    users: dict[ClientIdentity, list[BrokerEndpoint]] = defaultdict(list)
    for source, resolutions in peers.items():
        for identity in source.broker.identities:
            if resolutions[source.broker.id, identity.host, identity.port].kind == "external":
                users[identity].append(source)
    marked = dict(peers)
    for identity, sources in users.items():
        if len(sources) < 2 or not is_public(identity.host):
            continue
        for source, sibling in _with_siblings(sources, workspace).items():
            key = source.broker.id, identity.host, identity.port
            shared = (*marked[source][key].shared_ids, (identity.client_id, sibling.broker.file))
            marked[source] = {**marked[source], key: marked[source][key]._replace(shared_ids=shared)}
    return marked


def _with_siblings(sources: list[BrokerEndpoint], workspace: Workspace) -> dict[BrokerEndpoint, BrokerEndpoint]:
    """Return one sibling for each of the brokers that has any."""
    groups: dict[Hashable, list[BrokerEndpoint]] = defaultdict(list)
    for source in sources:
        for pattern in _patterns(source, workspace):
            groups[pattern].append(source)
    siblings = {}
    for group in groups.values():
        # Identical files are copies, so one stands for all.
        originals = {source.broker.digest: source for source in group}.values()
        for source in group:
            for other in originals:
                if other.broker.digest != source.broker.digest and other.folders != source.folders:
                    siblings[source] = other
                    break
    return siblings


def _patterns(source: BrokerEndpoint, workspace: Workspace) -> Iterator[Hashable]:
    """Yield a key for each folder in the path of a site. Its siblings that differ in that folder have the same key."""
    top = workspace.searched_folder(source.slot) or os.curdir
    words = re.findall(r"[^\W_]+", f"{os.path.relpath(source.slot, top)} {source.variant}".lower())
    if not ARCHIVE_WORDS.isdisjoint(words) or any(map(_SAMPLE.fullmatch, words)):
        return
    # The usual name of a Compose file does not name an environment.
    environments = environments_in(words) - {"docker"}
    names = source.folders[0].split(os.sep)
    for position in range(len(names)):
        yield environments, *names[:position], None, *names[position + 1 :]
