"""Reduces a broker to the plain data that grouping needs, so that other processes can read the files."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from hashlib import blake2b
from typing import NamedTuple

from momlint.base.fingerprints import traced
from momlint.base.hosts import ANY_HOST, is_loopback
from momlint.base.loading import load
from momlint.base.progress import counting
from momlint.base.read_cache import Parsed
from momlint.base.tracing import Query, note_queries
from momlint.model.network.addresses import Address
from momlint.model.network.applications import link_sessions
from momlint.model.network.broker import Broker
from momlint.model.network.model import Node
from momlint.model.network.protocols import Family, RouterLinks
from momlint.readers.inputs.reading.brokers import BROKERS, read_loose
from momlint.readers.products.discovery import DiscoveryMember
from momlint.readers.products.registry import FAMILIES
from momlint.source.workspace import Workspace, attempt_files


class ListenerBinding(NamedTuple):
    """The port and the host of a `momlint.model.network.model.Listener`."""

    port: int
    bind: str | None

    @property
    def is_on_loopback(self) -> bool:
        """Return whether the configuration binds the port to a loopback address."""
        return self.bind is not None and self.bind not in ANY_HOST and is_loopback(self.bind)


class ClientIdentity(NamedTuple):
    """A client id that a broker states for the host and port. `login` is a digest of its user name and password."""

    host: str
    port: int | None
    client_id: str
    login: str


@dataclass(frozen=True, slots=True, eq=False)
class BrokerOutline:
    """What grouping knows about a broker. The fields without a comment are those of `Broker`."""

    id: str
    kind: str
    family_name: str
    called: str | None
    #: The names of the main file and its includes, and a digest of their content.
    files: tuple[str, ...]
    digest: str
    #: The files in the repository that reading depended on.
    inputs: tuple[str, ...]
    #: The nodes that state host names or may be shared.
    nodes: tuple[Node, ...]
    listeners: tuple[ListenerBinding, ...]
    route_ids: tuple[str, ...]
    #: One address for each host and port that the broker connects to.
    addresses: tuple[Address, ...]
    peers: tuple[Address, ...]
    #: The addresses at which a client or a mirror uses a Kafka cluster.
    clusters: tuple[Address, ...]
    #: The keys of the local and the remote node of each route between shared nodes.
    flows: tuple[tuple[str, str], ...]
    #: The settings for discovery, if the product has any.
    settings: DiscoveryMember | None
    router: RouterLinks | None
    ports_known: bool
    fragment: bool
    shares_nodes: bool
    has_config: bool
    seeds: frozenset[str]
    identities: tuple[ClientIdentity, ...]

    @property
    def file(self) -> str:
        """Return the name of the main file."""
        return self.files[0]

    @property
    def family(self) -> Family:
        """Return the family of the broker's product."""
        return FAMILIES[self.family_name]

    @property
    def ports(self) -> frozenset[int]:
        """Return the ports of the known listeners."""
        return frozenset([listener.port for listener in self.listeners])


def outline_of(broker: Broker) -> BrokerOutline:
    """Return the outline of a broker."""
    family, member, is_shared = broker.family, broker.settings, broker.shares_nodes
    files = tuple([name for name, _ in broker.texts])
    content = "\0".join([text.text for _, text in broker.texts]).encode(errors="surrogatepass")
    ends = [end for route in broker.routes for end in (route.local, route.remote)] if family.is_client else ()
    clusters = [address for end in ends if end.protocol == "kafka" for address in end.addresses]
    for link_session in link_sessions(broker):
        clusters += (connection.address for connection in link_session.session.connections if connection.address)
    discovery = None
    if isinstance(member, DiscoveryMember):
        discovery = DiscoveryMember(member.broadcasts, member.discovers, member.advertised, member.backup)
    return BrokerOutline(
        broker.id,
        broker.kind,
        family_name=family.name,
        called=broker.called,
        files=files,
        digest=blake2b(content, digest_size=16).hexdigest(),
        inputs=(*[name for name in files if name not in broker.origins], *broker.consulted),
        nodes=tuple([node for node in broker.nodes if node.hosts or is_shared]),
        listeners=tuple([ListenerBinding(listener.port, listener.bind) for listener in broker.listeners]),
        route_ids=tuple([route.id for route in broker.routes]),
        addresses=tuple({(address.host, address.port): address for address in broker.addresses()}.values()),
        peers=broker.peers,
        clusters=tuple(dict.fromkeys(clusters)),
        flows=tuple(
            [(route.local.key, route.remote.key) for route in broker.routes if is_shared and route.remote.broker]
        ),
        settings=discovery,
        router=family.routing and load(family.routing.links)(broker),
        ports_known=broker.ports_known,
        fragment=broker.fragment,
        shares_nodes=is_shared,
        has_config=broker.has_config,
        seeds=broker.seeds,
        identities=tuple(_identities(broker)),
    )


def _identities(broker: Broker) -> Iterator[ClientIdentity]:
    """Yield the client ids that a broker states, except those of connections whose user name is unknown."""
    logins = {connection.address: connection.logins for connection in broker.connections}
    for client in broker.client_ids:
        stated = [(login.user, login.password) for login in logins.get(client.address, ()) if login.user is not None]
        if client.explicit and stated:
            digest = blake2b(ascii(stated).encode(), digest_size=16).hexdigest()
            yield ClientIdentity(client.address.host, client.address.port, client.name, digest)


#: A run with workers stores a function here that reads standalone files in parallel. It takes the kind of each file,
#: and may skip any of them. It is the only entry, so its key and settings are None.
READ_STAGE: Parsed[Callable[[Mapping[str, str], Workspace], Mapping[str, BrokerOutline]]] = Parsed()


def read_outlines(kinds: Mapping[str, str], workspace: Workspace) -> dict[str, BrokerOutline | None]:
    """Return the outline of each standalone file, or None if reading it fails."""
    stage = READ_STAGE.get(None, None)
    known = stage(kinds, workspace) if stage else {}
    return {
        file: known.get(file) or read_outline(file, kind, workspace)
        for file, kind in counting("reading file", kinds.items(), lambda entry: entry[0])
    }


def read_outline(file: str, kind: str, workspace: Workspace, siblings: tuple[str, ...] = ()) -> BrokerOutline | None:
    """Read a standalone file, and keep the whole broker for a check in the same process."""
    # A topology file often names a folder that the run searches too.
    if (known := BROKERS.get((file, siblings), workspace)) is not None and known.kind == kind:
        return outline_of(known)
    queries: set[Query] = set()
    with traced(queries):
        broker = attempt_files(lambda: workspace.in_time(lambda: read_loose(file, kind, workspace, siblings)), [file])
    note_queries(queries)
    if broker is None:
        return None
    BROKERS.put((file, siblings), workspace, broker, queries)
    return outline_of(broker)
