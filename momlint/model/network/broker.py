"""One broker's part of a message network, as its product reads it."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import TypeVar

from momlint.base.faults import Stops, fault_of
from momlint.base.phrasing import fields_of, phrases_in, reason_of
from momlint.findings import Problem, ProvedStatement, Related
from momlint.model.facts.choices import SeparateReplicas
from momlint.model.facts.stores import PlacedPods
from momlint.model.network.addresses import Address
from momlint.model.network.hop_facts import Connection, ContainerNetworks, Feature, Prerequisite
from momlint.model.network.locations import At
from momlint.model.network.model import Client, ClientId, Listener, Node, Route
from momlint.model.network.protocols import Family
from momlint.model.network.rights import Login
from momlint.model.network.users import UserList
from momlint.source.decoding import Text
from momlint.source.gaps import Effect, has_effect, is_unread
from momlint.source.origin import Origin

#: The `Broker.doubt` of a configuration file that nothing in the repository starts.
UNKNOWN_START = "the deployment has settings or a proxy that these files do not show"


class Settings:
    """The base class of what a product reads besides the shared records. Linking must not change it."""

    __slots__ = ()

    @property
    def may_share_state(self) -> bool:
        """Return whether the broker's replicas may share a store or their messages, so that any one serves a link."""
        return False

    @property
    def distribution(self) -> str:
        """Return the name of the server if it only speaks the product's protocol, or else an empty string."""
        return ""

    @property
    def declares_objects(self) -> bool:
        """Return whether the broker's files declare a queue or an exchange of their own."""
        return False

    @property
    def prefixes_topics(self) -> bool:
        """Return whether a listener puts a prefix in front of the topics of its connections."""
        return False


S = TypeVar("S", bound=Settings)


class BrokerView:
    """Read access to a `Broker`, or to the builder of one."""

    __slots__ = ()
    id: str
    kind: str
    texts: Sequence[tuple[str, Text]]
    called: str | None
    settings: Settings
    nodes: Sequence[Node]
    listeners: Sequence[Listener]
    routes: Sequence[Route]
    client_ids: Sequence[ClientId]
    problems: Sequence[Problem]
    peers: Sequence[Address]
    ports_known: bool
    has_own_network: bool
    project: str

    @property
    def file(self) -> str:
        """Return the name of the main file."""
        return self.texts[0][0]

    @property
    def ports(self) -> frozenset[int]:
        """Return the ports of the known listeners."""
        return frozenset(listener.port for listener in self.listeners)

    @property
    def is_fully_read(self) -> bool:
        """Return whether no unread input can add settings to the broker."""
        return not any(
            problem.code in ("MOM101", "MOM813") or (is_unread(problem) and not has_effect(problem, Effect.COUNT))
            for problem in self.problems
        )

    def file_of(self, at: At) -> str:
        """Return the name of the file that contains a location."""
        return self.texts[at.text][0]

    def addresses(self) -> Iterator[Address]:
        """Yield every address that the broker connects to, possibly more than once."""
        for route in self.routes:
            yield from route.local.addresses + route.remote.addresses
        for client in self.client_ids:
            yield client.address
        yield from self.peers

    def related(self, at: At, message: str) -> Related:
        """Create a related location for a problem."""
        return Related(self.file_of(at), at.span, message)

    def stated_port(self, listener: Listener) -> At | None:
        """Return the location of a listener if its line has its port, which a default listener's does not."""
        if (at := listener.at) is None:
            return None
        line = "".join(self.texts[at.text][1].lines[at.line : at.line + 1])
        return at if re.search(rf"\b{listener.port}\b", line) else None

    def settings_as(self, kind: type[S]) -> S:
        """Return the product's own settings."""
        assert isinstance(self.settings, kind)
        return self.settings


@dataclass(frozen=True, slots=True, eq=False)
class Broker(BrokerView):
    """A broker's configuration. `texts` holds the name and text of its main file and its includes."""

    #: Identifies the broker. Several brokers may run the same file.
    id: str
    kind: str
    family: Family
    texts: tuple[tuple[str, Text], ...]
    #: The signs that start a comment in `texts`.
    comments: tuple[str, ...] = ()
    #: The name that the configuration gives the broker.
    called: str | None = None
    settings: Settings = field(default_factory=Settings)
    nodes: tuple[Node, ...] = ()
    listeners: tuple[Listener, ...] = ()
    routes: tuple[Route, ...] = ()
    clients: tuple[Client, ...] = ()
    client_ids: tuple[ClientId, ...] = ()
    logins: tuple[Login, ...] = ()
    #: The faults and the gaps, in reading order.
    problems: tuple[Problem, ...] = ()
    #: The addresses that linking needs, besides those of `routes`.
    peers: tuple[Address, ...] = ()
    #: Whether `listeners` is complete. If not, any port is accepted.
    ports_known: bool = True
    #: Whether the file can only be part of another broker's configuration.
    fragment: bool = False
    #: Whether the nodes run elsewhere, and are the same as those of other files that have a host in common.
    shares_nodes: bool = False
    #: The real locations of the `texts` that the reader generated.
    origins: Mapping[str, Origin] = field(default_factory=dict)
    #: Whether `file` is a configuration file, and not the packaging file of a broker without one.
    has_config: bool = True
    #: Whether the broker is known to have its own network stack. Other services may join that stack.
    has_own_network: bool = False
    #: The ports of its container that Docker publishes. It is empty if other containers share the network stack.
    published_ports: frozenset[int] = frozenset()
    #: Other files that reading depended on, such as ACLs, property files and ``.env``.
    consulted: tuple[str, ...] = ()
    #: The packaging file that starts the broker, or an empty string.
    project: str = ""
    #: The number of processes that the broker stands for, or None if it is unknown.
    replicas: int | None = 1
    #: The names through which those processes join a cluster that shares its topics.
    seeds: frozenset[str] = frozenset()
    #: The number of routing settings that linking checked inside the broker, by their singular and plural name.
    checked: Mapping[ProvedStatement, int] = field(default_factory=dict)
    #: The undeclared objects that its bindings need, such as "the queue `jobs`". Applications may declare them.
    assumed_objects: tuple[str, ...] = ()
    #: The conditions that its reader has assumed. `momlint.report.assumptions` words them.
    assumed: frozenset[str] = frozenset()
    #: The routes with a `Passage` that lead from a node to itself. `routes` omits them.
    self_routes: tuple[Route, ...] = ()

    # The facts about hops; see `momlint.model.network.hop_facts`.
    prerequisites: tuple[Prerequisite, ...] = ()
    connections: tuple[Connection, ...] = ()
    #: Who may log in, or None if that is unknown or depends on the listener.
    users: UserList | None = None
    #: What it offers to connections, by a noun phrase such as "retained messages".
    features: Mapping[str, Feature] = field(default_factory=dict)
    #: What may make the running broker differ from its files. See `momlint.readers.checks.certainty`.
    doubt: str = UNKNOWN_START
    #: Set if Kubernetes runs it.
    placed: PlacedPods | None = None
    separate_replicas: SeparateReplicas | None = None
    #: The kind and name of the Kubernetes object that starts it.
    started_by: tuple[str, str] | None = None
    #: Set for a Compose service whose networks are all known.
    networks: ContainerNetworks | None = None

    def with_problems(self, *problems: Problem) -> Broker:
        """Return the broker with further problems."""
        return replace(self, problems=(*self.problems, *problems)) if problems else self

    def is_stopped_by(self, problem: Problem) -> bool:
        """Return whether the broker refuses its own files, or Kubernetes refuses the object that starts it."""
        refusals = (fields_of(part) for part in phrases_in(problem.message) if reason_of(part) == "resource-refused")
        return stops_broker(problem) or any((fields["kind"], fields["name"]) == self.started_by for fields in refusals)


def stops_broker(problem: Problem) -> bool:
    """Return whether a reader's problem keeps the whole broker from starting, unless one of its doubts is true."""
    return problem.may_be_error and fault_of(problem.message).stops is Stops.BROKER
