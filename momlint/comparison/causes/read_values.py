"""Decides what a report may show of a changed line, from what the readers made of its value.

The syntax of a topology file, a broker's configuration or a manifest says what a value means, so patterns find their
secrets. A *variable* has no such meaning, whatever its name. Every line of any other file counts as a variable. Its
value is shown only if a reader has taken it for a host, a port, a topic or the name of an object.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, Final

from momlint.base.credentials import FileCredentials, SourceLines, credentials_of
from momlint.findings.masking import mask_lines
from momlint.findings.masking.comparisons import unread_words
from momlint.model.network.passwords import PlainPassword
from momlint.source.credentials import MIN_VALUE

if TYPE_CHECKING:
    from momlint.model.network.broker import Broker
    from momlint.model.network.network import Network
    from momlint.model.opened import Opened
    from momlint.model.topology import Topology

_SHEETS: Final = (".csv", ".tsv", ".txt")
#: The further files of a broker that have its syntax. Others may be lists of passwords.
_INCLUDES: Final = (".conf", ".config", ".json", ".xml", "acl")
#: A line that shows its file to be a Compose file, a manifest, a template of CloudFormation or a Terraform module.
_PACKAGING: Final = re.compile(r'services:|apiVersion:|Resources:|resource "')
#: The start of a block of variables in such a file.
_VARIABLES: Final = re.compile(
    r"(?i)(?<![\w.-])(?:env|environment|stringData|literals|values|parameters|args|command|secrets)[\"']?\s*[:={]"
    r"|^(?:x-|variable |locals )|^[\s\"'-]*(?:value|default)[\"']?\s*[:=]"
)
_CAPITAL_NAME: Final = re.compile(r"""[\s"'-]*(?:export )?[A-Z][A-Z0-9_]*["']?\s*[:=]""")


class ReadValues:
    """What the readers have found in some versions of one topology file or deployment."""

    def __init__(self, versions: Iterable[Opened]) -> None:
        self._names: set[str] = set()
        self._passwords: set[str] = set()
        self._topology_files: set[str] = set()
        self._configurations: set[str] = set()
        for opened in versions:
            self._add(opened)

    def _add(self, opened: Opened) -> None:
        if opened.deployment is None:
            self._topology_files.add(opened.source.file)
        for loaded in filter(None, (*opened.topologies, opened.description)):
            self._topology_files.update(
                source.file for source, _ in loaded.documents if source.file not in loaded.kinds
            )
            if loaded.topology is not None:
                self._names.update(_names_in_topology(loaded.topology))
        for part in opened.joined.values():
            self._names.update(_addresses_in(part.network))
            self._passwords.update(password for password in _passwords_in(part.network) if len(password) >= MIN_VALUE)
            for broker in part.network.brokers.values():
                self._configurations.update(_configurations_of(broker, opened))

    def masked(self, file: str, lines: Sequence[str], numbers: Iterable[int]) -> SourceLines:
        """Return the lines of a file with the passwords marked, and the unread values in some lines, counted from 0."""
        # A password that is also the name of a host would hide that host in every line.
        credentials = credentials_of(lines) | FileCredentials(values=self._passwords - self._names)
        # The reader of a sheet has marked the cells that it does not use.
        is_read_sheet = file.lower().endswith(_SHEETS) and bool(credentials.ranges)
        if is_read_sheet or file in self._topology_files:
            return SourceLines(lines, credentials)
        has_syntax = file in self._configurations or any(map(_PACKAGING.match, lines))
        harmless = self._names - self._passwords
        starts = mask_lines(lines).starts
        for number in numbers:
            if 0 <= number < len(lines) and (not has_syntax or _is_variable(lines, number)):
                for start, end in unread_words(lines[number], harmless):
                    credentials.ranges.add((starts[number] + start, starts[number] + end))
        return SourceLines(lines, credentials)


def _is_variable(lines: Sequence[str], number: int) -> bool:
    """Return whether a line assigns a name in capitals, or is in a block of variables."""
    if _CAPITAL_NAME.match(lines[number]):
        return True
    depth = len(lines[number]) + 1
    for line in reversed(lines[: number + 1]):
        content = line.lstrip(" \t-")
        indent = len(line) - len(content)
        if content and not content.startswith("#") and indent < depth:
            if _VARIABLES.search(line):
                return True
            depth = indent
    return False


def _configurations_of(broker: Broker, opened: Opened) -> Iterator[str]:
    """Yield the files that have the syntax of a broker, and their templates."""
    for file, _ in broker.texts:
        if file.endswith(_INCLUDES) or (file == broker.file and broker.has_config):
            yield file
            if file in opened.origins and opened.origins[file].file.endswith((".j2", ".tpl", ".tftpl", ".template")):
                yield opened.origins[file].file


def _names_in_topology(topology: Topology) -> Iterator[str]:
    for broker in topology.brokers:
        yield from filter(None, (broker.id, broker.site, broker.prefix, *broker.tags))
    for link in topology.links:
        for entry in link.filters or ():
            yield from (entry.filter, entry.filter.removeprefix(entry.strip), entry.strip, entry.add)
    for topic in topology.topics:
        yield topic.filter
        yield from (queue.name for queue in topic.queues)
    for cluster in topology.clusters:
        yield from (member.name for member in cluster.members)
        yield from (store.name for store in cluster.stores)
    for hop in topology.client_hops:
        yield hop.client
        yield from (use.name for use in hop.names if use.name)


def _addresses_in(network: Network) -> Iterator[str]:
    """Yield the hosts, ports and virtual hosts that the brokers offer, and that links and clients connect to."""
    addresses = []
    for broker in network.brokers.values():
        addresses += [*broker.addresses()]
        yield from (host for node in broker.nodes for host in node.hosts)
        for listener in broker.listeners:
            yield from (str(listener.port), listener.name, listener.bind or "")
            if listener.advertised is not None:
                addresses.append(listener.advertised)
    for application in network.attached.applications:
        for session in application.sessions:
            addresses += [connection.address for connection in session.connections if connection.address]
    for address in addresses:
        yield from (address.host, str(address.port or ""), address.path)


def _passwords_in(network: Network) -> Iterator[str]:
    """Yield the passwords that links and clients send, and those that brokers keep in clear text."""
    connections = [connection for broker in network.brokers.values() for connection in broker.connections]
    for application in network.attached.applications:
        for session in application.sessions:
            yield from session.secrets
            connections += session.connections
    for connection in connections:
        yield from (login.password for login in connection.logins if login.password)
    for broker in network.brokers.values():
        user_lists = [broker.users]
        for listener in broker.listeners:
            user_lists += [listener.users, *(listener.mechanisms or {}).values()]
        for user_list in filter(None, user_lists):
            for name, user in user_list.users.items():
                if isinstance(user.password, PlainPassword):
                    yield user.password.text or name  # A token is a user without a password.
