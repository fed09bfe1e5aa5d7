"""Prints the plan of a NATS design: a configuration file for each server, the streams, and the jobs of the start.

The first job applies the streams, and the second waits for the links.

A folder of release 0.11 records no plan, so `plan_of_files` reads its streams and domains from the files.

To give a source a new filter, the job pauses the stream, finds its last copied message, and sets ``opt_start_seq``.
``create-streams.sh.j2`` has the details. The new filter still repeats messages if all copies have expired from the
source, or if it replaces several filters in the middle of a backlog.
"""

from __future__ import annotations

import json
import re
import shlex
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final, Literal, NamedTuple

from momlint.base.phrasing import counted, joined, listed
from momlint.deployments.plans.comparison import NEW_FOLDER
from momlint.deployments.plans.nats import NatsItems, server_values, stream_definitions, stream_values
from momlint.model.facts.images import NATS, NATS_BOX
from momlint.model.facts.settings import SYSTEM_ACCOUNT_NAME
from momlint.model.facts.streams import UniqueNames, token_of
from momlint.model.written_files import WAITING_SCRIPT, RecordedPlan, Values
from momlint.plan.design import (
    OPERATOR,
    Design,
    Login,
    Refusal,
    Server,
    application_login,
    is_host_name,
    link_login,
    server_login,
    servers_of,
)
from momlint.plan.nats.connections import Connection, Direction, Grant
from momlint.plan.nats.plan import (
    Cluster,
    NatsPlan,
    Supercluster,
    application_denials,
    client_settings,
    left_out_connections,
    nats_refusals,
    rack_tag,
)
from momlint.plan.nats.streams import DOMAIN, STREAM
from momlint.prove.bridged.stores.streams import Source, Stream
from momlint.tools.compose.project import (
    AUTHORITY_PATH,
    PLACEHOLDER_PASSWORD,
    Certificate,
    Client,
    Mount,
    Port,
    Project,
    Service,
    published_filters,
    start_order,
)
from momlint.tools.compose.text import rendered
from momlint.tools.folders.target import Numbers, Refused
from momlint.tools.folders.text import comment

__all__ = ["plan_of_files", "project"]

CLIENT_PORT, ROUTE_PORT, GATEWAY_PORT, LEAF_PORT = 4222, 6222, 7222, 7422
_CONFIGURATION: Final = "/etc/nats/nats-server.conf"
_OWNER_FILE: Final = Mount("overrides/nats.conf", "/etc/nats/overrides.conf")
_OWNER_VARIABLES: Final = "overrides/brokers.env"
#: Without its option, a server would be unhealthy while its cluster has no leader.
_HEALTH_URL: Final = "http://127.0.0.1:8222/healthz?js-enabled-only=true"
_CONTEXT_FILE: Final = "context.json"

_CREATION_SCRIPT, _STREAM_LIST, _LINK_LIST = "create-streams.sh", "streams.txt", "links.txt"


def project(design: Design, numbers: Numbers) -> Project:
    """Return the services and files of a design. Raises `Refused` and `TooLarge`."""
    plan = NatsPlan(design)
    if refusals := [*dict.fromkeys(nats_refusals(plan))]:
        raise Refused(refusals)
    return _Printer(plan, numbers).project


class _Right(NamedTuple):
    """The ``publish`` or ``subscribe`` permission of a leaf node's user."""

    name: str
    allowed: Sequence[str]
    grants: Sequence[Grant]
    denied: Sequence[str]


class _User(NamedTuple):
    """The login of a leaf connection at its hubs."""

    link: str
    login: Login
    rights: Sequence[_Right]
    is_narrowed: bool


class _Remote(NamedTuple):
    """A leaf connection at its leaf node. It has either a `certificate`, or the URLs of an external hub."""

    name: str
    urls: Sequence[str]
    certificate: Certificate | None
    #: The URLs by variable. Each holds a password, and nats-server expands no variable inside a URL.
    variables: Mapping[str, str]
    is_ordered: bool
    between_origins: Sequence[str]
    deny_exports: Sequence[str]
    deny_imports: Sequence[str]


class _ServerFile(NamedTuple):
    name: str
    host: str
    published_port: int
    certificate: Certificate
    tag: str
    routes: Sequence[str]
    users: Sequence[_User]
    remotes: Sequence[_Remote]


class _Printer:
    def __init__(self, plan: NatsPlan, numbers: Numbers) -> None:
        self._plan = plan
        self._numbers = numbers
        self.project = Project("")
        #: The users of each cluster, and the remotes of each server.
        self._users: dict[str, list[_User]] = defaultdict(list)
        self._remotes: dict[str, list[_Remote]] = defaultdict(list)
        #: The clusters that an external leaf node dials.
        self._dialled_from_outside: set[str] = set()
        #: The external hubs that a leaf node dials with TLS, because it also dials one of the project.
        self._tls_peers: set[str] = set()
        #: The hosts of each leaf node with standbys, and of the hub that it tries first.
        self._first_hubs: list[tuple[str, str]] = []
        self._streams: dict[str, list[Stream]] = defaultdict(list)
        for stream in plan.layout.streams:
            self._streams[plan.domains[stream.broker]].append(stream)
        self._awaited = Awaited([], [], [])
        self._logins = UniqueNames()
        self._left_out = set(left_out_connections(plan))
        for connection in plan.connections:
            if connection in self._left_out:
                self.project.notes.append(f"The files leave out the link `{connection.name}`. Another party makes it.")
            else:
                self._add_connection(connection)
        self._started_after = start_order(self._first_hubs)
        for supercluster in plan.superclusters:
            for cluster in supercluster.clusters:
                self._add_cluster(supercluster, cluster)
            self._await_servers(supercluster)
        parts = [counted(len(self.project.services), "NATS server")]
        definitions = stream_definitions(plan)
        items = NatsItems(plan, definitions)
        self.project.items, self.project.kinds = items.items, items.kinds
        self.project.client_settings = [*client_settings(plan)]
        planned = [*self._add_streams(definitions)]
        if self.project.services:
            self._add_operator_and_owner()
            add_jobs(self.project, [*self._retired_streams(), *planned], self._awaited)
        if leaves := len(plan.connections) - len(self._left_out):
            parts.append(counted(leaves, "leaf connection"))
        if planned:
            parts.append(counted(len(planned), "stream"))
        self.project.summary = joined(parts)

    def _add_operator_and_owner(self) -> None:
        self.project.clients.append(_client(Certificate(OPERATOR)))
        self.project.publish_command = self._publish_command()
        self.project.settings_file = _OWNER_FILE.path
        self.project.owner_files[_OWNER_FILE.path] = rendered("nats/overrides.conf.j2")
        self.project.owner_files[_OWNER_VARIABLES] = rendered("nats/brokers.env.j2")

    def _publish_command(self) -> str:
        """Return a command that publishes to the first required topic, or else to a subject of its own."""
        topology = self._plan.design.topology
        uses = [*published_filters(topology)]
        uses += ((broker, ">") for broker in range(len(topology.brokers)))
        clusters = ((self._plan.cluster_of[broker], filter_) for broker, filter_ in uses)
        cluster, filter_ = next(pair for pair in clusters if _own(pair[0].servers))
        context = f"{Client(Certificate(application_login(cluster.name))).folder}/{_CONTEXT_FILE}"
        subject = ".".join("test" if token in ("*", ">") else token for token in filter_.split("."))
        return shlex.join(["nats", "--context", context, "publish", subject, "hello"])

    # Leaf connections

    def _add_connection(self, connection: Connection) -> None:
        plan = self._plan
        stem = self._logins.take("LEAF_" + token_of(token_of(connection.name).replace("-", " ")).upper())
        name = stem.removeprefix("LEAF_").lower().replace("_", "-")
        hubs = {plan.cluster_of[hub].name: plan.cluster_of[hub] for hub in connection.hubs}
        ordered = [server for hub in connection.hubs for server in servers_of(plan.design, hub)]
        ordered += (server for cluster in hubs.values() for server in cluster.servers)
        addresses = dict.fromkeys(address for server in ordered for address in server.addresses(LEAF_PORT))
        between_origins = plan.denials.get(connection, [])
        # An external hub has its own users, so the leaf node must enforce the link's denials.
        has_external_hub = any(server.is_external for server in ordered)
        remote = _Remote(
            name=connection.name,
            urls=[f"nats-leaf://{address}" for address in addresses],
            certificate=Certificate(link_login(name)),
            variables={},
            is_ordered=len(hubs) > 1,
            between_origins=between_origins,
            deny_exports=[*between_origins, *(connection.up.denied if has_external_hub else ())],
            deny_imports=[*between_origins, *(connection.down.denied if has_external_hub else ())],
        )
        leaves = servers_of(plan.design, connection.leaf)
        if _own(ordered):
            is_narrowed = any(plan.design.topology.links[number].is_narrowed for number in connection.links)
            for hub in hubs:
                self._users[hub].append(
                    _User(connection.name, link_login(name), [*self._rights(connection)], is_narrowed)
                )
            if any(server.is_external for server in leaves):
                self._dialled_from_outside.update(hubs)
                self._hand_over(Certificate(link_login(name)), f"The external end of the link `{connection.name}`")
        else:
            login = f"{name}:${{{stem}_PASSWORD:-{PLACEHOLDER_PASSWORD}}}"
            urls = {f"{stem}_URL_{number}": f"nats-leaf://{login}@{each}" for number, each in enumerate(addresses, 1)}
            remote = remote._replace(urls=(), certificate=None, variables=urls)
            needs = f"the user `{name}` with the password in `{stem}_PASSWORD`"
            self.project.notes.append(f"The external end of the link `{connection.name}` needs {needs}.")
        for server in _own(leaves):
            self._remotes[server.name].append(remote)
            if remote.is_ordered and not ordered[0].is_external:
                self._first_hubs.append((server.host, ordered[0].host))
        if remote.certificate is not None:
            self._tls_peers.update(server.name for server in ordered if server.is_external)

    def _hand_over(self, certificate: Certificate, receiver: str) -> None:
        self.project.clients.append(client := Client(certificate))
        self.project.notes.append(f"{receiver} needs the certificate in `{client.folder}`.")

    def _rights(self, connection: Connection) -> Iterator[_Right]:
        for name, direction in (("publish", connection.up), ("subscribe", connection.down)):
            if direction == Direction():
                continue
            if direction.allowed is None:
                yield _Right(name, (), (), direction.denied)
                continue
            grants = self._plan.permissions.grants(connection, is_up=name == "publish")
            # NATS reads an empty allow list as no restriction.
            yield _Right(name, direction.allowed, grants, direction.denied if direction.allowed or grants else [">"])

    # Servers

    def _add_cluster(self, supercluster: Supercluster, cluster: Cluster) -> None:
        others = (other for other in supercluster.clusters if other is not cluster)
        gateways = {other.name: _urls("nats", other.servers, GATEWAY_PORT) for other in others}
        application = Certificate(application_login(cluster.name))
        denials = [*application_denials(supercluster, self._streams[supercluster.domain])]
        account = self._plan.system_account_of(supercluster)
        is_kept = account != SYSTEM_ACCOUNT_NAME
        for server in cluster.servers:
            if server.is_external:
                if server.name in self._tls_peers or _own_in(supercluster):
                    self._hand_over(_certificate_of(server), f"The external server `{server.name}`")
                continue
            peers = [peer for peer in cluster.servers if peer is not server]
            if not peers and gateways and supercluster.has_jetstream:
                peers = [server]
            file = _ServerFile(
                name=server.name,
                host=server.host,
                published_port=self._numbers.port(server.host),
                certificate=_certificate_of(server),
                tag=rack_tag(server) if supercluster.has_racks else "",
                routes=_urls("nats-route", peers, ROUTE_PORT),
                users=self._users.get(cluster.name, ()),
                remotes=self._remotes.get(server.name, ()),
            )
            path = f"servers/{server.host}.conf"
            self.project.files[path] = rendered(
                "nats/nats-server.conf.j2",
                server=file,
                cluster=cluster,
                supercluster=supercluster,
                gateways=gateways,
                system_account=account if supercluster.needs_system_account or is_kept else "",
                authority=AUTHORITY_PATH,
                operator=OPERATOR,
                application=application.login,
                denials=denials,
                owner_file=_OWNER_FILE.path,
            )
            ports = [Port(file.published_port, CLIENT_PORT)]
            if cluster.name in self._dialled_from_outside:
                ports.append(Port(self._numbers.port(f"{server.host}/leafnodes"), LEAF_PORT))
            service = Service(
                name=server.host,
                # The plain image has no program for a health check.
                image=NATS.reference(server.version, "-alpine"),
                aliases=[host for host, _ in server.stated_hosts() if host != server.host and is_host_name(host)],
                command=["--config", _CONFIGURATION],
                # nats-server parses each value.
                environment={name: f'"{url}"' for remote in file.remotes for name, url in remote.variables.items()},
                env_files=[_OWNER_VARIABLES],
                secrets=[file.certificate, *(remote.certificate for remote in file.remotes if remote.certificate)],
                ports=ports,
                mounts=[Mount(path, _CONFIGURATION), _OWNER_FILE],
                data_folder="/data" if supercluster.has_jetstream else None,
                health_check=["wget", "-q", "-O", "/dev/null", _HEALTH_URL],
                depends_on=self._started_after.get(server.host, {}),
            )
            self.project.services.append(service)
        if published := [self._numbers.port(server.host) for server in _own(cluster.servers)]:
            inboxes = filter(None, map(self._plan.permissions.inboxes.get, cluster.brokers))
            self.project.clients.append(_client(application, published, next(inboxes, "")))

    def _await_servers(self, supercluster: Supercluster) -> None:
        servers = _own_in(supercluster)
        leaves = sum(remote.certificate is not None for each in servers for remote in self._remotes.get(each.name, ()))
        self._awaited.servers.extend((server.host, len(servers), leaves) for server in servers)

    # Streams

    def _add_streams(self, definitions: Mapping[Stream, Mapping[str, object]]) -> Iterator[StreamLine]:
        """Add the file of each stream, and yield its line for the job."""
        for stream, definition in definitions.items():
            path = f"streams/{stream.name}.json"
            servers = _own(servers_of(self._plan.design, stream.broker))
            if not servers:
                broker = self._plan.names[stream.broker]
                self.project.notes.append(f"The external `{broker}` needs the stream `{json.dumps(definition)}`.")
                continue
            self.project.files[path] = json.dumps(definition, indent=2, ensure_ascii=False) + "\n"
            urls = _urls("nats", servers, CLIENT_PORT)
            if stream.sources and all(map(self._starts_with_project, stream.sources)):
                self._awaited.sources.append((",".join(urls), stream.name))
            if stream.replicas > 1:
                self._awaited.replicated.append((",".join(urls), stream.name))
            yield StreamLine("copy" if stream.sources else "origin", urls, stream.name, self._purpose(stream))

    def _retired_streams(self) -> Iterator[StreamLine]:
        """Yield a line for each stream of an earlier run that the design has lost, unless its servers are gone too."""
        plan = self._plan
        planned = {stream.name for stream in plan.layout.streams}
        for name, values in sorted(plan.earlier.streams.items()):
            broker = plan.design.net.numbers.get(values["broker"])
            if name not in planned and broker is not None and (servers := _own(servers_of(plan.design, broker))):
                purpose = f"{values['broker']} no longer needs this stream"
                yield StreamLine("retired", _urls("nats", servers, CLIENT_PORT), name, purpose)

    def _starts_with_project(self, source: Source) -> bool:
        """Return whether a source copies in normal operation, without an external broker or an omitted link."""
        brokers = self._plan.design.topology.brokers
        ends = (source.stream.broker, *(end for hop in source.hops for end in (hop.tail, hop.head)))
        is_omitted = any(hop.link in connection.links for connection in self._left_out for hop in source.hops)
        return source.is_usual and not is_omitted and not any(brokers[end].external for end in ends)

    def _purpose(self, stream: Stream) -> str:
        names = self._plan.names
        if not stream.sources:
            return f"{names[stream.broker]} stores `{stream.subject}`"
        sender = names[stream.sources[0].stream.broker]
        return f"{names[stream.broker]} copies {listed(stream.filters)} from {sender}"


def _urls(scheme: str, servers: Sequence[Server], port: int) -> list[str]:
    return [f"{scheme}://{address}" for server in servers for address in server.addresses(port)]


def _own(servers: Sequence[Server]) -> list[Server]:
    return [server for server in servers if not server.is_external]


def _own_in(supercluster: Supercluster) -> list[Server]:
    return [server for cluster in supercluster.clusters for server in _own(cluster.servers)]


def _certificate_of(server: Server) -> Certificate:
    hosts = dict.fromkeys((server.host, *(host for host, _ in server.stated_hosts())))
    return Certificate(server_login(server.host), tuple(hosts))


def _client(certificate: Certificate, ports: Sequence[int] = (), inbox_prefix: str = "") -> Client:
    """Return a login with a context of the ``nats`` command. Its paths start at the project's folder."""
    client = Client(certificate)
    context = {
        "url": ",".join(f"tls://127.0.0.1:{port}" for port in ports),
        "ca": client.authority_file,
        "cert": client.certificate_file,
        "key": client.certificate_file,
        "inbox_prefix": inbox_prefix,
    }
    text = json.dumps({key: value for key, value in context.items() if value}, indent=2)
    return Client(certificate, {_CONTEXT_FILE: text + "\n"})


class StreamLine(NamedTuple):
    """A stream in the list of the first job. The job's program describes each `kind`."""

    kind: Literal["origin", "copy", "retired"]
    urls: Sequence[str]
    name: str
    purpose: str


class Awaited(NamedTuple):
    """What must work before the clients start."""

    #: Each host, with the numbers of the servers in its supercluster and of the leaf connections that those open.
    servers: list[tuple[str, int, int]]
    #: The URLs and the name of each stream whose sources must be active.
    sources: list[tuple[str, str]]
    #: The URLs and the name of each stream whose replicas must have its messages.
    replicated: list[tuple[str, str]]


def add_jobs(project: Project, streams: Sequence[StreamLine], awaited: Awaited) -> None:
    """Add the jobs and their files to a project that has all its servers."""
    names = UniqueNames()
    for service in project.services:
        names.take(service.name)
    operator = Certificate(OPERATOR)
    lines = [f"server {host} {servers} {leaves}\n" for host, servers, leaves in awaited.servers]
    lines += (f"source {urls} {stream}\n" for urls, stream in awaited.sources)
    lines += (f"replicas {urls} {stream}\n" for urls, stream in awaited.replicated)
    project.files[_LINK_LIST] = "".join(lines)
    project.files[WAITING_SCRIPT] = rendered("nats/wait-for-links.sh.j2", links=_LINK_LIST)
    waiting = Service(
        name=names.take("wait-for-links"),
        image=NATS_BOX.reference(),
        comment="Ends once the servers and their links have connected, and the sources copy.",
        working_dir="/setup",
        command=["sh", f"/setup/{WAITING_SCRIPT}"],
        environment={"NATS_CA": AUTHORITY_PATH, "NATS_CERT": operator.path, "NATS_KEY": operator.path},
        secrets=[operator],
        mounts=_mounts(WAITING_SCRIPT, _LINK_LIST),
        depends_on=dict.fromkeys((service.name for service in project.services), "service_started"),
        runs_once=True,
    )
    if streams:
        project.files[_CREATION_SCRIPT] = rendered("nats/create-streams.sh.j2")
        project.files[_STREAM_LIST] = "".join(
            f"# {comment(line.purpose)}.\n{line.kind} {','.join(line.urls)} {line.name}\n" for line in streams
        )
        definitions = ["streams"] if any(line.kind != "retired" for line in streams) else []
        creating = replace(
            waiting,
            name=names.take("create-streams"),
            comment="Brings the streams to their plan, and ends.",
            command=["sh", f"/setup/{_CREATION_SCRIPT}"],
            mounts=_mounts(_CREATION_SCRIPT, _STREAM_LIST, *definitions),
        )
        project.services.append(creating)
        waiting = replace(waiting, depends_on={creating.name: "service_completed_successfully"})
    project.services.append(waiting)


def _mounts(*paths: str) -> list[Mount]:
    return [Mount(path, f"/setup/{path}") for path in paths]


def plan_of_files(design: Design, files: Mapping[str, str], _: Numbers) -> RecordedPlan:
    """Return the items of a folder's unedited `files`. Raises `Refused` and `TooLarge`."""
    brokers = range(len(design.topology.brokers))
    broker_of = {server.host: broker for broker in brokers for server in servers_of(design, broker)}
    compose = files["compose.yaml"]
    with_volume = re.findall(r"(?m)^      - \"?(\S+)-data:/data", compose)
    creations = re.findall(r"nats://([^:,]+):\S+ stream add --config (\S+)", files.get("create-streams.sh", ""))
    needed = [*(f"servers/{host}.conf" for host in with_volume), *(path for _, path in creations)]
    if "./create-streams.sh:" in compose:
        needed.append("create-streams.sh")
    if missing := [path for path in needed if path not in files]:
        reason = f"only the unedited {listed(missing)} of the last run can show what the servers store"
        raise Refused([Refusal(design.topology.place, reason, f"restore what you have changed, or {NEW_FOLDER}")])
    streams = {}
    for host, path in creations:
        definition = json.loads(files[path])
        streams[definition["name"]] = stream_values(design.net.names[broker_of[host]], definition)
    configurations = {host: files[f"servers/{host}.conf"] for host in sorted(with_volume)}
    record = {STREAM: streams, DOMAIN: dict(_domains(NatsPlan(design), configurations, broker_of))}
    _require_all_streams(NatsPlan(design.after(record)))
    return record


def _domains(
    plan: NatsPlan, configurations: Mapping[str, str], broker_of: Mapping[str, int]
) -> Iterator[tuple[str, Values]]:
    """Yield the domain of each supercluster. One without a leaf connection had none, and gets that of a new folder."""
    groups: dict[frozenset[str], dict[str, Values]] = defaultdict(dict)
    for host, text in configurations.items():
        cluster = _string(r"^cluster \{\n  name: ", text)
        # Each server has the name of its own cluster, and of every other in its supercluster.
        clusters = frozenset(re.findall(r'(?m)^ +\{?name: ("(?:[^"\\]|\\.)*")', text) or [host])
        groups[clusters][host] = server_values(_string("^server_name: ", text), cluster, _string(r"_tags: \[", text))
    for servers in groups.values():
        first = next(iter(servers))
        brokers = sorted({plan.names[broker_of[host]] for host in servers})
        name = _string("^  domain: ", configurations[first]) or plan.domains[broker_of[first]]
        account = "SYS" if "\nsystem_account: SYS\n" in configurations[first] else SYSTEM_ACCOUNT_NAME
        yield name, {"brokers": brokers, "servers": servers, "founders": len(servers), "system_account": account}


def _string(before: str, text: str) -> str:
    """Return the quoted text that follows a pattern, or an empty one."""
    match = re.search(rf'(?m){before}("(?:[^"\\]|\\.)*")', text)
    return json.loads(match[1]) if match else ""


def _require_all_streams(plan: NatsPlan) -> None:
    """Refuse a design that has lost a stream. The files do not say whether a durable route needs its messages."""
    planned = {stream.name for stream in plan.layout.streams}
    if lost := [name for name in plan.earlier.streams if name not in planned]:
        topology = plan.design.topology
        reason = f"the design has lost the stream `{lost[0]}`, and the list of 0.11 does not say who reads it"
        advice = "render the design that wrote these files first, and change it afterwards"
        raise Refused([Refusal(topology.section_places.get("topics", topology.place).key, reason, advice)])
