"""Finds a wrong host, port or name in a deployment, and the values that could replace it.

`dialled_addresses` lists what the clients, links and servers dial. The ``misspelt_`` functions find the only name that
a misspelt host, queue, topic or broker can mean.

`EditableText` finds the characters to replace. A finding locates a whole value, and a port may have a setting of its
own. So it returns the nearest occurrences, and the caller keeps the one whose edit has the intended effect.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Final, Literal, NamedTuple

import yaml

from momlint.base.faults import FaultTrait, declared_fault, fault_of
from momlint.base.hosts import is_loopback
from momlint.base.phrasing import fields_of, phrases_in, reason_of
from momlint.base.spelling import WORD, is_misspelling, only_misspelt
from momlint.findings import Finding, Severity, Span
from momlint.findings.masking import mask_lines
from momlint.findings.verdict import Condition, Standing
from momlint.model.facts.stores import Location
from momlint.model.network.addresses import Address
from momlint.model.network.broker import Broker
from momlint.model.network.hop_facts import Connection
from momlint.model.network.model import Listener
from momlint.model.network.network import Network
from momlint.model.network.outcomes import ConditionOutcome
from momlint.model.opened import Opened, real_location
from momlint.readers.checks.certainty import doubt_about
from momlint.readers.checks.hops.advertising import path_to, with_advertised
from momlint.readers.checks.hops.clients import judge_client
from momlint.readers.checks.hops.connecting import offered_listeners
from momlint.readers.checks.hops.remote import Remote, Remotes
from momlint.readers.inputs.opened import OpenedDeployment
from momlint.source.patching import Patch, Patches, Unpatchable
from momlint.source.placeholders import PLACEHOLDER

_MAX_OCCURRENCES: Final = 4
#: A top-level key of a Compose file, a Kubernetes object or a kustomization.
_PACKAGING_KEY: Final = re.compile(r"(?m)^ *[\"']?(?:services|apiVersion|configMapGenerator|patches)[\"']? *:")
#: What follows a word in the user information of a URL.
_BEFORE_HOST: Final = re.compile(r"[^\s,;/\"']*@")
_PLAIN_CELL: Final = re.compile(r"\w[\w ./-]*")
_ANCHOR: Final = re.compile(r"&[\w-]+ +[\"']?$")

#: The registered ports of AMQP and MQTT over TLS.
_TLS_PORTS: Final = (5671, 8883)


class HostPort(NamedTuple):
    """The parts of an address that a fix may change."""

    host: str
    port: int | None

    def __str__(self) -> str:
        return self.host if self.port is None else f"{self.host}:{self.port}"


class DialledAddress(NamedTuple):
    """One address of a caller, and the outcome of connecting there. A server dials the address that it advertises."""

    role: Literal["client", "link", "server"]
    caller: str
    address: HostPort
    location: Location
    connection: Connection
    remote: Remote
    connects: bool
    #: The reasons in the message of its fault. The set is empty if nothing refuses the connection.
    faults: frozenset[str]
    fault_location: Location
    is_certain: bool

    @property
    def key(self) -> tuple[str, str, HostPort]:
        """Return what identifies the address before and after an edit elsewhere."""
        return self.role, self.caller, self.address


def dialled_addresses(opened: Opened) -> Iterator[DialledAddress]:
    """Yield the addresses of a deployment."""
    for part in opened.joined.values():
        yield from _of_clients(opened, part.network)
        remotes = Remotes(part.network.peers)
        for broker in part.network.brokers.values():
            yield from _of_links(opened, part.network, broker, remotes)
            yield from _of_server(opened, broker, remotes)


def replacements(opened: Opened, dialled: DialledAddress) -> list[list[HostPort]]:
    """Return the addresses to try, in groups. A group counts only if none before it has an address that connects.

    Raise `Unpatchable` if the address may be right.
    """
    (host, port), remote = dialled.address, dialled.remote
    if not dialled.is_certain:
        raise Unpatchable("the fault is in doubt, so the address may be right")
    traits = {trait for reason in dialled.faults for trait in declared_fault(reason).traits}
    if FaultTrait.WRONG_HOST in traits:
        hosts = _hosts(opened, dialled)
        with_ports = [HostPort(name, other) for name, broker in hosts.items() for other in _ports(broker, dialled)]
        return [[HostPort(name, port) for name in hosts], with_ports if port is not None else []]
    is_other_service = remote.listener is not None and not _may_serve(remote.listener, dialled)
    if remote.broker is None or port is None or not (is_other_service or FaultTrait.WRONG_PORT in traits):
        raise Unpatchable("a setting other than the host or the port may be wrong")
    forwarded = dict(remote.resolution.forwarded)
    if port in forwarded and remote.listener is None:
        raise Unpatchable(f"port {port} is forwarded to a closed port, so the address may be right")
    ports = _ports(remote.broker, dialled)
    if forwarded:
        ports = [outer for outer, inner in forwarded.items() if inner is None or inner in ports]
    return [[HostPort(host, other) for other in ports if other != port]]


def misspelt_client_name(finding: Finding) -> tuple[str, str] | None:
    """Return the name in a client's setting that fails a requirement, and the required name."""
    copies = (copy for copy in (finding, *finding.repeats) if (copy.file, copy.span) == (finding.file, finding.span))
    for part in (part for copy in copies for part in phrases_in(copy.phrase)):
        if FaultTrait.MISSPELT_NAME in fault_of(part).traits:
            written, meant = str(fields_of(part)["name"]), str(fields_of(part)["meant"])
            return (written, meant) if is_misspelling(written, meant) else None
    return None


def misspelt_key(finding: Finding) -> tuple[str, str] | None:
    """Return an unknown key of a topology file, and the valid key that is one typing error away."""
    fields = fields_of(finding.phrase)
    if finding.code != "MOM102" or "near" not in fields:
        return None
    written, meant = str(fields_of(fields.get("message", "")).get("key", "")), str(fields["near"])
    return (written, meant) if is_misspelling(written, meant) else None


def misspelt_broker(finding: Finding, opened: Opened) -> tuple[str, str] | None:
    """Return an undeclared broker that is used once, and the only declared one that is an edit away.

    If the file has the undeclared spelling more often, the declaration is the mistake.
    """
    if FaultTrait.UNDECLARED_BROKER not in fault_of(finding.phrase).traits:
        return None
    written = str(fields_of(finding.phrase)["name"])
    declared = {broker.id for loaded in opened.topologies if loaded.topology for broker in loaded.topology.brokers}
    meant = only_misspelt(written, declared)
    if meant is None:
        return None
    sources = (source for loaded in opened.topologies for source, _ in loaded.documents if source.file == finding.file)
    words = Counter(WORD.findall(next((source.text for source in sources), "")))
    own, others = set(WORD.findall(written)), set(WORD.findall(meant))
    is_usual = sum(words[word] for word in own - others) > sum(words[word] for word in others - own) > 0
    return None if is_usual else (written, meant)


class EditableText:
    """The content of one file. Raises `Unpatchable` if it is not UTF-8."""

    def __init__(self, file: str, data: bytes) -> None:
        self.file = file
        self._data = data
        self._offsets = Patches(data)
        self._text = self._offsets.text.text
        self._masked = "\n".join(mask_lines(self._text.split("\n")))

    @property
    def is_packaging(self) -> bool:
        """Return whether it is a Compose or Kubernetes file. An application's own file may also be used elsewhere."""
        return self.file.endswith((".yaml", ".yml", ".json")) and _PACKAGING_KEY.search(self._text) is not None

    def patched(self, edits: Iterable[Patch]) -> bytes:
        """Return the content after some edits."""
        patches = Patches(self._data)
        for edit in dict.fromkeys(edits):
            patches.replace(patches.text.span(edit.start, edit.end), edit.text)
        return patches.made()

    def address_edits(self, span: Span, old: HostPort, new: HostPort) -> list[list[Patch]]:
        """Return the alternative groups of edits that may turn the address at `span` into another."""
        start, end = self._offsets.range(span)
        whole = self._edits(span, str(old), str(new)) if old.port is not None else []
        if inside := [edit for edit in whole if start <= edit.start < end]:
            return [inside]
        alternatives = [[edit] for edit in whole[:_MAX_OCCURRENCES]]
        hosts = [edit for edit in self._unanchored(span, old.host, new.host) if start <= edit.start < end]
        if old.port == new.port:
            return [*([edit] for edit in hosts), *alternatives]
        ports = self._unanchored(span, str(old.port), str(new.port))
        return [*([*hosts[:1], edit] for edit in ports), *alternatives]

    def value_edit(self, span: Span, old: str, new: str) -> Patch:
        """Return the edit that replaces a word inside `span`, or raise `Unpatchable`."""
        start, end = self._offsets.range(span)
        for edit in self._unanchored(span, old, new):
            if start <= edit.start < end:
                return edit
        raise Unpatchable(f"a variable, an anchor or another file supplies `{old}`")

    def cell_edit(self, span: Span, old: str, new: str) -> Patch:
        """Return the edit that replaces the value of a cell and keeps its quotes, or raise `Unpatchable`."""
        start = self._text.find(old, *self._offsets.range(span))
        if start < 0 or not _PLAIN_CELL.fullmatch(new):
            raise Unpatchable(f"`{new}` needs other quotes than its cell has")
        return Patch(start, start + len(old), new)

    def part_in_cell(self, span: Span, old: str, new: str) -> tuple[str, str]:
        """Return the parts of two names that the cell at `span` supplies, or raise `Unpatchable`."""
        start, end = self._offsets.range(span)
        cell = self._text[start:end].strip(" \"'")
        if cell and old.count(cell) == 1:
            before, _, after = old.partition(cell)
            corrected = re.fullmatch(rf"{re.escape(before)}(\w[\w .-]*){re.escape(after)}", new)
            if corrected:
                return cell, corrected[1]
        raise Unpatchable(f"no single cell holds the mistake in `{old}`")

    def name_edit(self, span: Span, old: str, new: str) -> Patch:
        """Return the edit that renames the setting whose name or value is at `span`, or raise `Unpatchable`."""
        try:
            documents = [*yaml.compose_all(self._text, yaml.SafeLoader)]
        except yaml.YAMLError as error:
            raise Unpatchable("the file is a template") from error
        for edit in self._edits(span, old, new):
            path = _nodes_at(documents, edit.start)
            if len(path) > 1 and isinstance(path[-1], yaml.ScalarNode):
                if any(_word(new, re.NOFLAG).match(name) for name in _names_beside(path)):
                    raise Unpatchable(f"`{new}` is set too; remove one of the two")
                return edit
        raise Unpatchable(f"the file does not have `{old}` as plain text")

    def _unanchored(self, span: Span, old: str, new: str) -> list[Patch]:
        """Return the edits of a lone host or port. With an anchor, it may also be a user name or a published port."""
        edits = self._edits(span, old, new)[:_MAX_OCCURRENCES]
        return [edit for edit in edits if not _ANCHOR.search(self._text, max(edit.start - 100, 0), edit.start)]

    def _edits(self, span: Span, old: str, new: str) -> list[Patch]:
        """Return an edit for each occurrence outside credentials and placeholders, nearest first."""
        placeholders = [range(*match.span()) for match in PLACEHOLDER.finditer(self._text) if not match["angled"]]
        edits = [
            Patch(*match.span(), new)
            for match in _word(old, re.IGNORECASE if old.islower() else re.NOFLAG).finditer(self._text)
            if self._masked[match.start() : match.end()] == match[0]
            and not _BEFORE_HOST.match(self._text, match.end())
            and not any(match.start() in placeholder for placeholder in placeholders)
        ]
        start, end = self._offsets.range(span)
        return sorted(edits, key=lambda edit: max(start - edit.end, edit.start - end, 0))


def _word(text: str, flags: re.RegexFlag) -> re.Pattern[str]:
    """Return the pattern of a whole word that is not the scheme of a URL."""
    return re.compile(rf"(?<![\w.-]){re.escape(text)}(?![\w.-]|://)", flags)


def _nodes_at(nodes: Sequence[yaml.Node], offset: int) -> list[yaml.Node]:
    """Return the nodes that contain an offset, outermost first."""
    path: list[yaml.Node] = []
    while inner := [node for node in nodes if node.start_mark.index <= offset < node.end_mark.index]:
        if inner[0] in path:
            break  # An alias refers to its own parent.
        path.append(inner[0])
        nodes = _children(inner[0])
    return path


def _children(node: yaml.Node) -> list[yaml.Node]:
    if isinstance(node, yaml.MappingNode):
        return [child for entry in node.value for child in entry]
    return [*node.value] if isinstance(node, yaml.SequenceNode) else []


def _names_beside(path: Sequence[yaml.Node]) -> list[str]:
    """Return a text that starts with the name of each setting beside the one at the end of `path`."""
    *outer, parent, scalar = path
    if "\n" in scalar.value:  # An embedded file.
        return [line.strip() for line in scalar.value.splitlines()]
    siblings = _children(parent)
    if isinstance(parent, yaml.MappingNode):
        siblings = siblings[::2]
        if scalar not in siblings and outer:  # The `name` of an item of `env`.
            siblings = [child for item in _children(outer[-1]) for child in _children(item)]
    return [node.value for node in siblings if isinstance(node, yaml.ScalarNode)]


def _of_clients(opened: Opened, network: Network) -> Iterator[DialledAddress]:
    """Yield every address of each client. Its hop keeps only the best one."""
    applications, resolutions = network.attached
    peers, names = network.peers, {application.owner.id: application.name for application in applications}
    remotes = Remotes(replace(peers, resolutions={**peers.resolutions, **resolutions}, names={**names, **peers.names}))
    doubted = {
        real_location(opened, problem.file or "", problem.span)
        for problem in network.problems
        if problem.severity is Severity.WARNING and reason_of(problem.message) == "client-refused"
    }
    for application in applications:
        owner = application.owner
        for session in application.sessions:
            for connection in (connection for connection in session.connections if connection.address):
                remote = remotes.of(owner, connection.address)._replace(party="client")
                first = judge_client(owner, session.protocol, connection, remote)
                outcomes = with_advertised(first, owner, connection, remote, remotes)
                dialled = _judged(opened, owner, connection, remote, outcomes)
                is_certain = dialled.is_certain and not session.doubt and dialled.fault_location not in doubted
                yield dialled._replace(is_certain=is_certain)


def _of_links(opened: Opened, network: Network, broker: Broker, remotes: Remotes) -> Iterator[DialledAddress]:
    connections = {address: Connection(address.at, address, "") for address in broker.addresses()}
    connections |= {connection.address: connection for connection in broker.connections if connection.address}
    for address, connection in connections.items():
        if outcomes := network.outcomes.get((broker.id, address)):
            yield _judged(opened, broker, connection, remotes.of(broker, address), outcomes)


def _of_server(opened: Opened, broker: Broker, remotes: Remotes) -> Iterator[DialledAddress]:
    """Yield the advertised addresses. One on loopback may serve clients that the files do not show."""
    for listener in broker.listeners:
        address = listener.advertised
        if address is not None and address.host and not is_loopback(address.host):
            path = path_to(remotes.peers, broker, address, broker, listener.name)
            remote = remotes.of(broker, address)._replace(broker=broker)
            yield _judged(opened, broker, Connection(address.at, address, ""), remote, ())._replace(
                role="server",
                connects=path.is_open is True,
                faults=frozenset([reason_of(path.reason)] if path.is_open is False else []),
                is_certain=not path.doubt and not doubt_about([broker]),
            )


def _judged(
    opened: Opened, caller: Broker, connection: Connection, remote: Remote, outcomes: Sequence[ConditionOutcome]
) -> DialledAddress:
    address: Address | None = connection.address
    assert address is not None
    location = real_location(opened, caller.file_of(address.at), address.at.span)
    connecting = (outcome for outcome in outcomes if outcome.condition is Condition.CONNECT)
    broken = [outcome for outcome in connecting if outcome.standing is Standing.BROKEN]
    problem = next((outcome.problem for outcome in broken if outcome.problem), None)
    own_spans = address.at.span, connection.at.span
    if problem is not None and (problem.span not in own_spans or problem.file != caller.file_of(address.at)):
        problem = None  # The fault lies in a setting of the broker.
    return DialledAddress(
        role=remote.party,
        caller=remote.peers.name_of(caller),
        address=HostPort(address.host, address.port),
        location=location,
        connection=connection,
        remote=remote,
        connects=remote.broker is not None and not broken,
        faults=frozenset(map(reason_of, phrases_in(problem.message)) if problem else ()),
        fault_location=real_location(opened, problem.file or "", problem.span) if problem else location,
        is_certain=problem is not None and problem.severity is Severity.ERROR,
    )


def _ports(broker: Broker, dialled: DialledAddress) -> list[int]:
    """Return the ports that may serve a caller. A caller that may expect TLS gets no port without it."""
    listeners = [listener for listener in offered_listeners(broker) if _may_serve(listener, dialled)]
    if dialled.address.port in _TLS_PORTS and dialled.connection.uses_tls is not False:
        listeners = [listener for listener in listeners if listener.uses_tls]
    return sorted({listener.port for listener in listeners})


def _may_serve(listener: Listener, dialled: DialledAddress) -> bool:
    """Return whether a listener may speak the caller's protocol. A client's ``amqp`` covers ``amqp091``."""
    offered = listener.services or listener.protocols
    return not offered or any(name.startswith(dialled.connection.service) for name in offered)


def _hosts(opened: Opened, dialled: DialledAddress) -> dict[str, Broker]:
    """Return the names that are one typing error from the host. For loopback, return those of all brokers."""
    host = dialled.address.host
    _, dot, domain = ("" if is_loopback(host) else host).partition(".")
    near: dict[str, Broker] = {}
    usual: dict[str, Broker] = {}
    workloads = opened.workloads if isinstance(opened, OpenedDeployment) else {}
    for broker in (broker for part in opened.joined.values() for broker in part.network.brokers.values()):
        service = workloads.get(broker.id)
        may_serve = not broker.ports_known or any(_may_serve(listener, dialled) for listener in broker.listeners)
        if service is None or not may_serve:
            continue
        names = sorted({name for aliases in service.networks.values() for name in aliases if "/" not in name})
        if host in names:
            raise Unpatchable(f"a broker has the name `{host}`, but on another network or in another namespace")
        labels = [name for name in names if "." not in name]
        qualified = [f"{label}{dot}{domain}" for label in labels]
        near |= {name: broker for name in (*names, *qualified) if is_misspelling(host, name)}
        # The aliases of a service lead to the same broker, so they are no further choice.
        own = service.replica_of or service.name
        usual |= dict.fromkeys([f"{own}{dot}{domain}"] if own in labels else qualified, broker)
    if is_loopback(host):
        return usual
    if not near:
        raise Unpatchable(f"`{host}` is no misspelling of a broker's name, so it may mean another broker")
    return near
