"""Defines the facts about applications, and about what a broker lets them do.

An application is a container or a scaler that uses a broker. It has no nodes and no routes, so it takes no part in
linking. None always means that the repository does not show a value. `momlint.readers.checks.applications` checks the
facts.

momlint checks a failed requirement again between the brokers. A broken bridge then gets one finding, however many
clients it separates.

A client in ``never`` has no link. That requirement concerns what the client may read, whatever it reads today.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from typing import NamedTuple

from momlint.base.loading import load
from momlint.model.facts.clients import ClientGrant, ClientProtocol, Direction, Filters, NameKind
from momlint.model.facts.inlets import Inlet
from momlint.model.facts.settings import ClientOption
from momlint.model.facts.stores import Location
from momlint.model.network.addresses import Address
from momlint.model.network.broker import Broker
from momlint.model.network.hop_facts import Connection
from momlint.model.network.locations import At
from momlint.model.network.peers import PeerKey, Peers, Resolution
from momlint.model.network.rights import Login

#: No service has this in its name.
_CLIENT_SUFFIX = " as a client"


class ApplicationUse(NamedTuple):
    """A name in an application's settings. `direction` is empty unless the key shows it."""

    kind: NameKind
    name: str | None
    at: At
    direction: Direction = ""


class SettingsFault(NamedTuple):
    """Why an application cannot use one of its own files or values. `why` is a phrase."""

    at: At
    why: str
    advice: str
    doubt: str


class ClientSession(NamedTuple):
    """What an application does at one broker. `at` locates its address, or else the setting that implies the broker."""

    protocol: ClientProtocol
    at: At
    #: One for each address that it may use. It is empty if the address is hidden.
    connections: tuple[Connection, ...] = ()
    #: The user name, which is empty for an anonymous client.
    user: str | None = None
    #: The subject of its certificate, such as ``CN=shop``, and whether only the name of its file shows that.
    subject: str = ""
    is_subject_assumed: bool = False
    #: The names of the Kubernetes Secrets that the application reads, and its namespace. They may identify its user.
    secrets: tuple[str, ...] = ()
    namespace: str = ""
    virtual_host: str | None = None
    #: What its framework uses if `virtual_host` is None. Settings in its image may replace it.
    default_virtual_host: str | None = None
    uses: tuple[ApplicationUse, ...] = ()
    #: The port on which the broker gets the connection. Only the copy that an ``accounts`` hook gets states it.
    port: int | None = None
    options: tuple[ClientOption, ...] = ()
    #: The id of an MQTT client, if it is known.
    client_id: str = ""
    client_id_at: At | None = None
    #: The setting that makes it write in transactions, if there is one.
    transaction_at: At | None = None
    #: What may keep the application from using these settings, as a clause that follows "unless".
    doubt: str = ""
    #: Whether its address is no default, and a known precedence shows that nothing overrides it.
    is_final: bool = False
    #: Whether a framework gives the address to a client of `protocol`, so that it serves no other purpose.
    is_bound: bool = False
    #: Like `doubt`, for a user, password or virtual host that is only the framework's default.
    login_doubt: str = ""
    virtual_host_doubt: str = ""
    fault: SettingsFault | None = None
    routing_keys: tuple[ApplicationUse, ...] = ()
    transactional_id: ApplicationUse | None = None


class LinkSession(NamedTuple):
    """A session that the route with the id `route` needs at the node with the key `node`, as a mirror's flow does."""

    #: None if the process ends without the session, so that all its routes need it.
    route: str | None
    node: str
    session: ClientSession
    #: Whether it reads or writes the route's messages. It is empty for a session that only supports the route.
    direction: Direction = ""
    #: Whether it only creates the topics at its node, so that the messages may arrive without it.
    only_creates: bool = False
    #: Why it exists, if no setting shows that. The help of a finding starts with this clause.
    purpose: str = ""
    #: Whether its login also creates the topics at its node, and adds partitions to them.
    administers: bool = False


def link_sessions(broker: Broker) -> list[LinkSession]:
    """Return the sessions of a broker's routes. Only a broker whose nodes run elsewhere has any."""
    hook = broker.family.sessions
    return [*load(hook)(broker)] if hook and broker.shares_nodes else []


def unmatched_servers(mirror: Broker, peers: Peers) -> Iterator[Address]:
    """Yield the bootstrap servers of a mirror, except those of a cluster that one of its addresses may reach."""
    for own in link_sessions(mirror):
        addresses = [connection.address for connection in own.session.connections if connection.address]
        if all(peers.resolution(mirror, address).kind == "external" for address in addresses):
            yield from addresses


def as_client(broker: Broker) -> Broker:
    """Return the owner of a broker's sessions. It has its own id, because other rules resolve its addresses."""
    return replace(broker, id=client_id_of(broker.id))


def client_id_of(broker: str) -> str:
    """Return the id under which the addresses of a broker's sessions are resolved."""
    return broker + _CLIENT_SUFFIX


def is_client_id(id_: str) -> bool:
    """Return whether an id is the `client_id_of` a broker."""
    return id_.endswith(_CLIENT_SUFFIX)


class Application(NamedTuple):
    """A client, under the `name` that reports and requirements use.

    `owner` is a placeholder `Broker` that holds the files which the application's locations refer to. It has no nodes,
    and is not among the brokers of a network.
    """

    name: str
    owner: Broker
    at: At
    sessions: tuple[ClientSession, ...]
    #: Whether it only watches its names, as a scaler does. It then declares nothing, and gets no messages.
    is_observer: bool = False
    #: The faults in its settings that need not stop a connection.
    slips: tuple[SettingsFault, ...] = ()
    #: The limit that keeps one of its settings files unread, as a clause that follows "because".
    exceeded_limit: str = ""


class AttachedApplications(NamedTuple):
    """The applications that may use the brokers of a topology, and what their addresses lead to."""

    applications: tuple[Application, ...] = ()
    resolutions: Mapping[PeerKey, Resolution] = {}


class SessionRefusal(NamedTuple):
    """Why a broker closes a connection whose password is right. `why` is a phrase."""

    why: str
    advice: str
    doubt: str = ""


class Account(NamedTuple):
    """What a broker lets one `ClientSession` do. Its family's ``accounts`` hook describes it."""

    #: The broker of the topology that the session uses: the cluster, the virtual host or the account.
    node: str
    #: The user as findings may name it. It is empty if the user is unknown, or if the name may be a secret.
    user: str = ""
    #: Returns the right that a use needs to read or to write, with the user's grants. None means that they are unknown.
    right: Callable[[ApplicationUse, Direction], Login | None] | None = None
    #: Where the user's grants are declared.
    grants_at: Location | None = None
    #: Set if the session cannot open `node`. Its names are then not checked.
    refusal: SessionRefusal | None = None
    #: The topics of `node` that the user may read and write, in the topology's syntax.
    readable: Filters | None = None
    writable: Filters | None = None
    #: The declared names of each kind, with their locations.
    declared: Mapping[NameKind, Mapping[str, Location]] = {}
    #: Returns whether an undeclared name certainly never exists. Its second argument is `Application.is_observer`.
    is_missing: Callable[[ApplicationUse, bool], bool] | None = None
    #: Returns whether no user in the files may create an undeclared name. An operator may still have created it.
    lacks_creator: Callable[[ApplicationUse], bool] | None = None
    #: Whether the files show every user who could declare a name.
    has_all_declarers: bool = False
    #: Returns whether a binding of an exchange matches a key, or None if the key does not decide that.
    is_routed: Callable[[str, str], bool | None] | None = None
    #: The user's rights to read and to write, each with its own line. Share the tuple between the user's sessions.
    grants: tuple[ClientGrant, ...] = ()
    #: Returns the topics that enter a queue, or None if they are unknown.
    inlet: Callable[[str], Inlet | None] | None = None
    #: The prefix that the listener adds to the session's topics.
    mount: str = ""
    #: The options that the broker imposes on the session.
    options: tuple[ClientOption, ...] = ()
    #: Why the user may have a right that `right` refuses, as a clause that follows "unless".
    doubt: str = ""
    #: How to give the user a right, if it has none at all. Otherwise it is empty.
    first_right: str = ""
