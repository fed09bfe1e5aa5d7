"""Reduces brokers and projects to the plain data that grouping needs.

A broker becomes a `BrokerOutline`, so that other processes can read its files.

A project without a broker of its own, such as an AWS root module, joins others only through its `Joinable`. Grouping
can therefore use a *seal*: a small record without any text, which the cache may keep. *Unsealing* returns the whole
project, and may read its files again.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, replace
from hashlib import blake2b
from typing import TYPE_CHECKING, NamedTuple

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
from momlint.model.units import Package
from momlint.readers.formats.model import Project, UnreadWorkload
from momlint.readers.inputs.reading.brokers import BROKERS, PROJECTS, read_loose, read_service
from momlint.readers.products.discovery import DiscoveryMember
from momlint.readers.products.distributions import DISTRIBUTIONS
from momlint.readers.products.registry import FAMILIES, MANAGED_SERVICES
from momlint.source.decoding import Text
from momlint.source.workspace import Workspace, attempt, attempt_files

if TYPE_CHECKING:
    from momlint.readers.formats.stack_outputs import Joinable


_NO_TEXT = Text("")


class Whole(NamedTuple):
    """A project, and the broker that stands for its managed service."""

    project: Project
    broker: Broker | None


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


class Seal(NamedTuple):
    """The plain facts about a project. The fields without a comment are those of `Project`."""

    file: str
    variant: str
    texts: tuple[str, ...]
    covers: frozenset[str]
    environment_file: str
    has_problems: bool
    has_clients: bool
    unread: tuple[UnreadWorkload, ...]
    #: The project's `Joinable`, with `member` set to None.
    joinable: Joinable | None
    #: The name and the outline of the managed service, if the project has one.
    service: str = ""
    outline: BrokerOutline | None = None


@dataclass(slots=True, kw_only=True)
class SealedProject(Project):
    """Stands for a project during grouping. It has no services, and its texts are empty."""

    seal: Seal
    #: Returns the real project, and may read it again for that. Raises `OSError` if it no longer exists.
    unseal: Callable[[], Whole]

    def without_service(self) -> SealedProject:
        """Return what remains of the project when its service moves to a joined project."""
        return replace(self, seal=self.seal._replace(service="", outline=None, has_problems=False))


def with_broker(project: Project, workspace: Workspace) -> Whole | None:
    """Read the managed service of a project. Return None if grouping needs more of the project than a `Seal`."""
    # A `Seal` has no fields for these parts of a project, and describes at most one service.
    is_linked = project.setups or project.claims or project.policies or project.omitted_from
    if is_linked or project.origins or project.stopped or project.scalers or len(project.broker_services) > 1:
        return None
    if any(DISTRIBUTIONS.of_image(service.container.image) for service in project.services):
        return None  # The census needs the service.
    if not project.broker_services:
        return Whole(project, None)
    (service,) = project.broker_services
    if service.container.product not in MANAGED_SERVICES:
        return None
    broker = attempt(lambda: read_service(project, service, workspace))
    return None if broker is None else Whole(project, broker)


def seal_of(whole: Whole) -> Seal:
    """Return the facts about a result of `with_broker`."""
    project, broker = whole
    seal = Seal(
        file=project.file,
        variant=project.variant,
        texts=tuple(project.texts),
        covers=frozenset(project.covers),
        environment_file=project.environment_file,
        has_problems=bool(project.link_problems),
        has_clients=any(service.is_application for service in project.services),
        unread=tuple(project.unread),
        joinable=project.joinable and project.joinable._replace(member=None),
    )
    if broker is None:
        return seal
    # The ids of routes can hold the address of a subscriber, and no other broker shares a route.
    return seal._replace(service=project.broker_services[0].name, outline=replace(outline_of(broker), route_ids=()))


def stand_in(seal: Seal, unseal: Callable[[], Whole]) -> SealedProject:
    """Return the project that grouping uses."""
    return SealedProject(
        seal.file,
        seal.variant,
        texts=dict.fromkeys(seal.texts, _NO_TEXT),
        covers=set(seal.covers),
        environment_file=seal.environment_file,
        unread=[*seal.unread],
        joinable=seal.joinable,
        seal=seal,
        unseal=unseal,
    )


def unsealed(project: Project) -> Project:
    """Return the real project behind a project of grouping. May raise `OSError`."""
    return project.unseal().project if isinstance(project, SealedProject) else project


def with_clients_unsealed(project: Project) -> Project:
    """Return a project with its containers that may be clients. Its own check reports a failure to read it again."""
    if not (isinstance(project, SealedProject) and project.seal.has_clients):
        return project
    whole = attempt(lambda: unsealed(project))
    if whole is None:
        return project
    return replace(whole, services=[service for service in whole.services if service.is_application])


def keep_for_check(package: Package, project: Project, workspace: Workspace) -> None:
    """Let the check of the same run use a project."""
    if not isinstance(project, SealedProject):
        PROJECTS.put(package, workspace, project)
        return
    unseal = project.unseal
    PROJECTS.defer(package, workspace, lambda: unseal().project)
    if project.seal.outline is not None:
        BROKERS.defer((package, project.seal.service), workspace, lambda: unseal().broker)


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
