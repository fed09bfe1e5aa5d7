"""Prints the plan of a RabbitMQ design. The nodes of a broker share a folder, a certificate, a cookie and a job."""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import pairwise
from typing import Final

from momlint.base.phrasing import counted, listed
from momlint.deployments.plans.items import Item, Kind
from momlint.deployments.plans.rabbitmq_items import BrokerItems, added_nodes, retired_objects
from momlint.deployments.plans.rabbitmq_routes import DurableRoutes
from momlint.model.facts.images import RABBITMQ
from momlint.model.topology.exchanges import Exchanges, exchanges_of
from momlint.plan.design import (
    OPERATOR,
    Design,
    Login,
    Refusal,
    Server,
    all_servers,
    application_login,
    is_left_out,
    server_login,
    servers_of,
)
from momlint.plan.rabbitmq.definitions import Plan, permissions_of, reserved_endings
from momlint.plan.rabbitmq.links import PlannedLink, planned_links
from momlint.plan.rabbitmq.objects import Definitions, Uris, free_name
from momlint.plan.rabbitmq.settings import design_refusals, link_refusals, plan_refusals
from momlint.tools.compose.numbers import Numbers
from momlint.tools.compose.project import (
    AUTHORITY_PATH,
    OWNER_FOLDER,
    PLACEHOLDER_PASSWORD,
    Certificate,
    Client,
    Mount,
    Port,
    Project,
    Refused,
    Service,
)
from momlint.tools.compose.publish_command import published_filters
from momlint.tools.compose.rabbitmq_definitions import EXTERNAL_USER, TLS_PORT, definitions_text, link_uri
from momlint.tools.compose.rabbitmq_format_1 import plan_of_files
from momlint.tools.compose.text import rendered

__all__ = ["plan_of_files", "project"]

_CONFIG_FOLDER: Final = "/etc/rabbitmq"
_DATA_FOLDER: Final = "/var/lib/rabbitmq"
_TLS_FILE: Final = "inter_node_tls.config"
#: The files in the folder of a broker.
_OWN_FILES: Final = ("rabbitmq.conf", "definitions.json", "retired.json", "enabled_plugins", _TLS_FILE)
#: The files that all jobs share.
_JOB_SCRIPT: Final = Mount("apply-plan.sh", "/setup/apply-plan.sh")
_JOB_PROGRAM: Final = Mount("apply_plan.erl", "/setup/apply_plan.erl")
_JOB_TLS: Final = Mount("operator_tls.config", f"{_CONFIG_FOLDER}/{_TLS_FILE}")
#: The files that all added nodes share.
_JOIN_SCRIPT: Final = Mount("join-cluster.sh", "/setup/join-cluster.sh")
_JOIN_SETTINGS: Final = Mount("join-cluster.conf", f"{_CONFIG_FOLDER}/conf.d/50-join-cluster.conf")
#: A node reads ``conf.d`` after ``rabbitmq.conf``, and the last value of a setting wins.
_OWNER_FILE: Final = Mount(f"{OWNER_FOLDER}/rabbitmq.conf", f"{_CONFIG_FOLDER}/conf.d/90-overrides.conf")
_INTER_NODE_TLS: Final = f"-proto_dist inet_tls -ssl_dist_optfile {_CONFIG_FOLDER}/{_TLS_FILE}"
#: The written file replaces that of the image, which enables the last two.
_PLUGINS: Final = ("rabbitmq_auth_mechanism_ssl", "rabbitmq_management", "rabbitmq_prometheus")
_COOKIE: Final = "RABBITMQ_ERLANG_COOKIE"
_CLIENT_FILE: Final = "connect.py"


def project(design: Design, numbers: Numbers) -> Project:
    """Return the project of a design. Raises `Refused` and `TooLarge`."""
    exchanges = exchanges_of(design.topology)
    links, notes, refusals = [], [], []
    for planned in planned_links(design, exchanges):
        own = link_refusals(design, planned)
        if is_left_out(design, planned.link, own):
            notes.append(_left_out(planned, own))
        else:
            links.append(planned)
            refusals += own
    refusals += design_refusals(design, links)
    if not refusals:
        plan = Plan(design, exchanges, links)
        refusals += plan_refusals(design, plan)
    if refusals:
        raise Refused([*dict.fromkeys(refusals)])
    result = Project("", notes=[*dict.fromkeys([*notes, *_notes(design, plan, links)])], settings_file=_OWNER_FILE.path)
    result.owner_files[_OWNER_FILE.path] = rendered("rabbitmq/overrides.conf.j2")
    result.files |= _job_files()
    brokers = {number: own for number, own in enumerate(plan.brokers) if not design.topology.brokers[number].external}
    routes = DurableRoutes(design, plan, exchanges)
    kinds, result.items = _broker_items(design, brokers)
    retired = retired_objects(design.earlier, result.items)
    result.kinds = [*kinds, routes.kind]
    result.items += routes.items()
    #: The published ports of each written broker, by its name.
    ports: dict[str, list[int]] = {}
    jobs, taken = [], {server.host.lower() for server in all_servers(design)}
    for broker, definitions in brokers.items():
        servers = servers_of(design, broker)
        ports[definitions.name] = [numbers.port(server.host) for server in servers]
        result.files |= _files(design, definitions, servers, retired[definitions.name])
        predecessors = _predecessors(design, definitions, servers)
        for service in _services(design, definitions, servers, numbers):
            after = predecessors.get(service.name)
            result.services.append(_joining(service, after) if after else service)
        if predecessors:
            result.files |= _join_files()
        result.clients += _clients(definitions, servers, ports[definitions.name])
        jobs.append(_job(free_name(f"{definitions.name.lower()}-setup", taken), definitions, servers))
        taken.add(jobs[-1].name)
    result.clients.append(_pika_client(Certificate(OPERATOR), ports))
    result.publish_command = _publish_command(design, plan, exchanges)
    written = {planned.link.id for planned in links if not design.topology.brokers[planned.owner].external}
    result.summary = counted(len(result.services), "RabbitMQ node")
    if written:
        result.summary += f" and {counted(len(written), 'link')}"
    result.services += jobs
    return result


def _broker_items(design: Design, brokers: Mapping[int, Definitions]) -> tuple[list[Kind], list[Item]]:
    is_durable = any(topic.durable for topic in design.topology.topics)
    source, items = BrokerItems(brokers.values(), design.earlier, is_durable=is_durable), list[Item]()
    for broker, definitions in brokers.items():
        servers = servers_of(design, broker)
        users = (login.name for login in permissions_of(definitions))
        items += source.of(definitions, _node_names(servers), users, servers[-1].place.key)
    return source.kinds, items


def _left_out(planned: PlannedLink, refusals: Sequence[Refusal]) -> str:
    because = f": {refusals[0].reason}" if refusals else ""
    return f"The files leave out the link `{planned.link.shown_id}`{because}."


def _notes(design: Design, plan: Plan, links: Sequence[PlannedLink]) -> Iterator[str]:
    """Yield what the user must know about the queues, and what external brokers must have."""
    brokers = design.topology.brokers
    yield f"Each client's `{_CLIENT_FILE}` needs the Python package `pika`."
    if plan.queues.of_subscribers:
        yield "Each subscribed topic has a queue, which fills until a consumer reads it."
    if standbys := sorted({brokers[queue.broker].id for queue in plan.queues.of_subscribers if queue.is_standby}):
        yield f"The queues for a takeover at {listed(standbys)} have no consumer until then, so give them a limit."
    for broker, definitions in zip(brokers, plan.brokers, strict=True):
        if not broker.external and (endings := sorted(reserved_endings(definitions))):
            yield f"At `{broker.id}`, applications cannot use a name that ends like those of links: {listed(endings)}."
    for planned in links:
        link, owner = planned.link.shown_id, brokers[planned.owner]
        if owner.external:
            names = [name for name, upstream in plan.brokers[planned.owner].upstreams.items() if upstream.link == link]
            read = [plan.brokers[planned.owner].upstreams[name].value.get("exchange") for name in names]
            exchanges = f", and must read {listed([str(name) for name in read if name])}" if any(read) else ""
            yield f"The files leave out the link `{link}`: it runs at the external broker `{owner.id}`{exchanges}."
            if not all(brokers[number].external for number in planned.dialled):
                yield f"`{owner.id}` needs the certificates of its links, and the `cluster_name` `{owner.id}`."
        for broker in (brokers[number] for number in planned.dialled if brokers[number].external):
            login = f"`{EXTERNAL_USER}`, with the placeholder password `{PLACEHOLDER_PASSWORD}` and without TLS"
            yield f"Links log in at `{broker.id}` as {login}. It needs that user and their exchanges."


def _server_certificate(name: str, servers: Sequence[Server]) -> Certificate:
    hosts = [server.host for server in servers]
    if not _has_long_names(servers):
        hosts += (server.host.partition(".")[0] for server in servers if "." in server.host)
    return Certificate(server_login(name), hosts)


def _has_long_names(servers: Sequence[Server]) -> bool:
    """Return whether the nodes need their whole host names to find each other. A single node keeps its short name."""
    return len(servers) > 1 and "." in servers[0].host


def _node_names(servers: Sequence[Server]) -> list[str]:
    """Return the name of each node. Its data folder has that name too."""
    is_long = _has_long_names(servers)
    return [f"rabbit@{server.host if is_long else server.host.partition('.')[0]}" for server in servers]


def _image(server: Server) -> str:
    return RABBITMQ.reference(server.version and server.version.removeprefix("v"), "-management")


def _tool_variables(servers: Sequence[Server]) -> dict[str, str]:
    """Return the variables with which ``rabbitmqctl`` reaches the nodes of a broker."""
    long_names = {"RABBITMQ_USE_LONGNAME": "true"} if _has_long_names(servers) else {}
    return {"RABBITMQ_CTL_ERL_ARGS": _INTER_NODE_TLS, **long_names}


def _services(
    design: Design, definitions: Definitions, servers: Sequence[Server], numbers: Numbers
) -> Iterator[Service]:
    environment = {"RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": _INTER_NODE_TLS, **_tool_variables(servers)}
    mounts = [*(Mount(f"{definitions.name}/{name}", f"{_CONFIG_FOLDER}/{name}") for name in _OWN_FILES), _OWNER_FILE]
    certificates = [_server_certificate(definitions.name, servers), *_link_certificates(design, definitions)]
    for server in servers:
        labels = [] if server.entry is None else [("zone", server.entry.zone), ("site", server.entry.site)]
        placement = " and ".join(f"the {key} {value}" for key, value in labels if value)
        yield Service(
            name=server.host,
            image=_image(server),
            comment=f"Run it in {placement}." if placement else "",
            # The node's name, and so its data folder, has the host name.
            hostname=server.host,
            environment=environment,
            secrets=certificates,
            random_variables={_COOKIE: definitions.name},
            ports=[Port(numbers.port(server.host), TLS_PORT)],
            mounts=mounts,
            data_folder=_DATA_FOLDER,
            # A node opens its port last. `rabbitmq-diagnostics` would start an Erlang VM for each check.
            health_check=["bash", "-c", f": <>/dev/tcp/localhost/{TLS_PORT}"],
        )


def _predecessors(design: Design, definitions: Definitions, servers: Sequence[Server]) -> dict[str, str]:
    """Return the host for which each added node waits. They join one at a time, so that no two new ones meet."""
    hosts = dict(zip(_node_names(servers), (server.host for server in servers), strict=True))
    added = added_nodes(design.earlier, definitions.name, [*hosts])
    founders = [node for node in hosts if node not in added]
    return {hosts[node]: hosts[before] for before, node in pairwise([*founders[:1], *added])}


def _joining(service: Service, after: str) -> Service:
    """Return a node that starts for the first time only when another runs. ``depends_on`` would delay every start."""
    return replace(
        service,
        entrypoint=["sh", _JOIN_SCRIPT.target],
        command=["rabbitmq-server"],
        environment={**service.environment, "JOIN_AFTER": after},
        mounts=[*service.mounts, _JOIN_SCRIPT, _JOIN_SETTINGS],
    )


def _join_files() -> dict[str, str]:
    paths = (_JOIN_SCRIPT.path, _JOIN_SETTINGS.path)
    return {path: rendered(f"rabbitmq/{path}.j2", port=TLS_PORT, data_folder=_DATA_FOLDER) for path in paths}


def _job(name: str, definitions: Definitions, servers: Sequence[Server]) -> Service:
    hosts = [server.host for server in servers]
    return Service(
        name=name,
        image=_image(servers[0]),
        comment=f"Brings {definitions.name} to its definitions, and ends once its links have connected.",
        user="rabbitmq",
        command=["bash", _JOB_SCRIPT.target, _node_names(servers)[0], *hosts],
        environment=_tool_variables(servers),
        secrets=[Certificate(OPERATOR)],
        random_variables={_COOKIE: definitions.name},
        mounts=[_JOB_SCRIPT, _JOB_PROGRAM, _JOB_TLS],
        image_volumes=[_DATA_FOLDER],
        depends_on=dict.fromkeys(hosts, "service_started"),
        runs_once=True,
    )


def _job_files() -> dict[str, str]:
    certificate = Certificate(OPERATOR).path
    return {
        _JOB_SCRIPT.path: rendered(f"rabbitmq/{_JOB_SCRIPT.path}.j2", port=TLS_PORT, program=_JOB_PROGRAM.target),
        _JOB_PROGRAM.path: rendered(f"rabbitmq/{_JOB_PROGRAM.path}.j2", folder=_CONFIG_FOLDER),
        _JOB_TLS.path: rendered(f"rabbitmq/{_TLS_FILE}.j2", authority=AUTHORITY_PATH, certificate=certificate),
    }


def _link_certificates(design: Design, definitions: Definitions) -> list[Certificate]:
    """Return the certificates of a broker's links. A link that dials only external brokers has none."""
    logins: dict[Login, None] = {}
    for parameter in (*definitions.upstreams.values(), *definitions.shovels.values()):
        dialled = (broker for item in parameter.value.values() if isinstance(item, Uris) for broker in item.brokers)
        if not all(design.topology.brokers[broker].external for broker in dialled):
            logins[parameter.login] = None
    return [*map(Certificate, logins)]


def _files(
    design: Design, definitions: Definitions, servers: Sequence[Server], retired: Sequence[str]
) -> dict[str, str]:
    values = {
        "name": definitions.name,
        "hosts": [server.host for server in servers],
        "port": TLS_PORT,
        "authority": AUTHORITY_PATH,
        "certificate": _server_certificate(definitions.name, servers).path,
        "owner_file": _OWNER_FILE.path,
        "definitions_path": f"{_CONFIG_FOLDER}/definitions.json",
        "federation_replicas": definitions.federation_replicas,
        "plugins": _plugins(definitions),
        "sections": definitions_text(design, definitions),
        "retired": retired,
    }
    return {f"{definitions.name}/{name}": rendered(f"rabbitmq/{name}.j2", **values) for name in _OWN_FILES}


def _plugins(definitions: Definitions) -> list[str]:
    """Return the plugins of a broker. That of each kind of link has a page in the management UI."""
    of_links = [name for plugin in definitions.plugins for name in (plugin, f"{plugin}_management")]
    return sorted([*_PLUGINS, *of_links])


def _clients(definitions: Definitions, servers: Sequence[Server], ports: list[int]) -> Iterator[Client]:
    """Yield the applications of a broker, and the links that external brokers open to it."""
    yield _pika_client(Certificate(application_login(definitions.name)), {definitions.name: ports})
    for login, rights in definitions.link_rights.items():
        if rights.is_handed_over:
            uris = "".join(f"{link_uri(server.host, login)}\n" for server in servers)
            yield Client(Certificate(login), {f"uris-of-{definitions.name}.txt": uris})


def _pika_client(certificate: Certificate, ports: dict[str, list[int]]) -> Client:
    settings = rendered("rabbitmq/connect.py.j2", login=certificate.login.name, file=certificate.file, ports=ports)
    return Client(certificate, {_CLIENT_FILE: settings})


def _publish_command(design: Design, plan: Plan, exchanges: Exchanges) -> str:
    """Return a command that publishes a message of the first entry with a publisher at a written broker."""
    topology = design.topology
    for broker, filter_ in published_filters(topology):
        if not topology.brokers[broker].external:
            for address in exchanges.matching(filter_):
                name = plan.brokers[broker].name
                script = f"{Client(Certificate(application_login(name))).folder}/{_CLIENT_FILE}"
                key = ".".join("test" if word in ("*", "#") else word for word in address.key)
                exchange = address.exchange if address.queue is None else ""
                return shlex.join(["python3", script, name, exchange, key, "hello"])
    return ""
