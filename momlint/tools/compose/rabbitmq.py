"""Prints the plan of a RabbitMQ design. The nodes of a broker share a folder, a certificate, a cookie and a job.

The objects of a broker go into its ``definitions.json``.

A folder of release 0.11 has a list of format 1, which records no plan. `plan_of_files` reads the plan from the files.
"""

from __future__ import annotations

import json
import shlex
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import pairwise
from typing import Any, Final

import yaml

from momlint.base.phrasing import counted, listed
from momlint.deployments.plans.comparison import NEW_FOLDER, Item, Kind, next_record
from momlint.deployments.plans.rabbitmq import BrokerItems, DurableRoutes, added_nodes, retired_objects
from momlint.findings import Place
from momlint.model.facts import rabbitmq as facts
from momlint.model.facts.images import RABBITMQ
from momlint.model.network.topics import words_of
from momlint.model.topology.exchanges import DEFAULT_EXCHANGE, Address, Exchanges, exchanges_of
from momlint.model.written_files import COMPOSE_FILE, RecordedPlan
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
from momlint.plan.rabbitmq.definitions import SHOVEL_PLUGIN, Plan, cluster_name, permissions_of, reserved_endings
from momlint.plan.rabbitmq.links import PlannedLink, planned_links
from momlint.plan.rabbitmq.objects import (
    Binding,
    Definitions,
    Exchange,
    Parameter,
    Policy,
    Queue,
    QueueUse,
    Uris,
    free_name,
    unescaped,
)
from momlint.plan.rabbitmq.settings import design_refusals, link_refusals, plan_refusals
from momlint.tools.compose.project import (
    AUTHORITY_PATH,
    OWNER_FOLDER,
    PLACEHOLDER_PASSWORD,
    Certificate,
    Client,
    Mount,
    Port,
    Project,
    Service,
    published_filters,
)
from momlint.tools.compose.text import rendered
from momlint.tools.folders.target import Numbers, Refused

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

_LINK_PLUGINS: Final = (SHOVEL_PLUGIN, facts.FEDERATION_PLUGIN)

TLS_PORT: Final = 5671
#: The user of the links that dial an external broker.
EXTERNAL_USER: Final = "link"
PLAIN_PORT: Final = 5672
_VHOST: Final = "/"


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


def plan_of_files(design: Design, files: Mapping[str, str], _numbers: Numbers) -> RecordedPlan:
    """Return the items of a folder's unedited `files`. Raises `Refused` if one of the definitions is missing."""
    place = design.topology.place
    hosts: dict[str, list[str]] = defaultdict(list)
    for host, service in (yaml.load(files[COMPOSE_FILE], yaml.CSafeLoader)["services"] or {}).items():
        hosts[service["volumes"][0].split("/")[1]].append(host)
    brokers, users = {}, {}
    for name in hosts:
        if (path := f"{name}/definitions.json") not in files:
            reason = f"only the unedited `{path}` of the last run has the names of the queues"
            raise Refused([Refusal(place, reason, f"restore that file, or {NEW_FOLDER}")])
        sections = defaultdict(list, json.loads(files[path]))
        brokers[name], users[name] = _definitions(name, sections, place), [user["name"] for user in sections["users"]]
        enabled = files.get(f"{name}/enabled_plugins")
        brokers[name].plugins = {plugin for plugin in _LINK_PLUGINS if enabled is None or plugin in enabled}
    links = _Links(brokers, _external_brokers(design) | {host: name for name in hosts for host in hosts[name]}, place)
    for definitions in brokers.values():
        links.add_queues_of(definitions)
    source, items = BrokerItems(brokers.values(), {}), list[Item]()
    for name, definitions in brokers.items():
        items += source.of(
            definitions, [f"rabbit@{host.partition('.')[0]}" for host in hosts[name]], users[name], place
        )
    return next_record({}, items)


def _definitions(name: str, sections: Mapping[str, Sequence[Any]], place: Place) -> Definitions:
    """Return the objects of a broker. Each queue with a binding counts as the subscribers', until a shovel reads it."""
    definitions = Definitions(name)
    for exchange in sections["exchanges"]:
        alternate = exchange["arguments"].get("alternate-exchange")
        definitions.exchanges[exchange["name"]] = Exchange(place, exchange["internal"], alternate)
    for queue in sections["queues"]:
        replicas = queue["arguments"].get(facts.QUEUE_SIZE.name, 1)
        definitions.add_queue(queue["name"], Queue(place, replicas, is_quorum=replicas > 1))
    for entry in sections["bindings"]:
        binding = Binding(*(entry[key] for key in Binding._fields))
        definitions.bindings[binding] = None
        if binding.destination_type == "queue":
            topic = Address(binding.source, words_of(binding.routing_key)).topic
            topics = sorted([*definitions.uses[binding.destination].topics, topic])
            definitions.uses[binding.destination] = QueueUse("subscribers", topics, durable=True)
    for policy in sections["policies"]:
        target = unescaped(policy["pattern"][1:-1])
        definitions.policies[policy["name"]] = Policy(policy["apply-to"], target, policy["definition"])
    for parameter in sections["parameters"]:
        if parameter["component"] == "federation-upstream-set":
            definitions.upstream_sets[parameter["name"]] = [member["upstream"] for member in parameter["value"]]
        else:
            links = definitions.shovels if parameter["component"] == "shovel" else definitions.upstreams
            links[parameter["name"]] = Parameter("", OPERATOR, parameter["value"])
    return definitions


def _external_brokers(design: Design) -> dict[str, str]:
    """Return the name of each external broker, by the addresses that a URI may have for it."""
    return {
        address.removesuffix(f":{PLAIN_PORT}"): cluster_name(design, number)
        for number, broker in enumerate(design.topology.brokers)
        if broker.external
        for server in servers_of(design, number)
        for address in server.addresses(PLAIN_PORT)
    }


class _Links:
    """Finds the queues of the links. `names` has the broker at each address."""

    def __init__(self, brokers: Mapping[str, Definitions], names: Mapping[str, str], place: Place) -> None:
        self._brokers, self._names, self._place = brokers, names, place
        #: The exchanges that pass messages to each queue and each exchange of a broker.
        self._sources: dict[tuple[str, str, str], set[str]] = defaultdict(set)
        for name, definitions in brokers.items():
            for binding in definitions.bindings:
                self._sources[name, binding.destination_type, binding.destination].add(binding.source)
            for gate, exchange in definitions.exchanges.items():
                if exchange.alternate is not None:
                    self._sources[name, "exchange", exchange.alternate].add(gate)

    def add_queues_of(self, owner: Definitions) -> None:
        """State the use of the queues that a broker's links read."""
        for shovel in owner.shovels.values():
            self._add_shovel_queue(owner, shovel.value)
        for policy in (policy for policy in owner.policies.values() if policy.apply_to == "exchanges"):
            members = owner.upstream_sets.get(str(policy.definition.get("federation-upstream-set")))
            for name in members or [str(policy.definition["federation-upstream"])]:
                self._add_federation_queues(owner, policy.target, owner.upstreams[name].value)

    def _add_shovel_queue(self, owner: Definitions, keys: Mapping[str, Any]) -> None:
        queue = keys.get("src-queue", "")
        exchanges = sorted({*self._origins(owner, "queue", queue)})
        if not exchanges or keys["src-uri"] != "amqp://":
            return
        destination = [keys[key] for key in ("dest-exchange", "dest-exchange-key") if key in keys]
        if "dest-queue" in keys:
            destination = [DEFAULT_EXCHANGE, keys["dest-queue"]]
        elif len(destination) == 1 and destination == exchanges:
            destination = []
        targets = [*dict.fromkeys([*owner.uses[queue].targets, *self._dialled(keys["dest-uri"])])]
        owner.uses[queue] = QueueUse("shovel", targets=targets, destination=destination, exchanges=exchanges)

    def _add_federation_queues(self, owner: Definitions, local: str, keys: Mapping[str, Any]) -> None:
        remote = keys.get("exchange", local)
        name = facts.federation_queue(remote, owner.name, local)
        for source in filter(None, map(self._brokers.get, self._dialled(keys["uri"]))):
            sizes = (own.definition.get("target-group-size") for own in source.policies.values() if own.target == name)
            replicas = next((size for size in sizes if isinstance(size, int)), 1)
            source.federation_queues[name] = Queue(self._place, replicas, is_quorum=replicas > 1)
            source.uses[name] = QueueUse(
                "federation",
                targets=[owner.name],
                destination=[local],
                exchanges=[*dict.fromkeys(self._origins(source, "exchange", remote))] or [remote],
                upstream_exchange=remote,
            )

    def _origins(self, broker: Definitions, kind: str, name: str) -> Iterator[str]:
        """Yield the exchanges to which the messages of a queue or an internal exchange are published."""
        for source in self._sources[broker.name, kind, name]:
            yield from [*self._origins(broker, "exchange", source)] or [source]

    def _dialled(self, uris: str | list[str]) -> list[str]:
        if isinstance(uris, str):
            uris = [uris]
        addresses = (uri.rpartition("@")[2] for uri in uris)
        return [*dict.fromkeys(self._names.get(address, address) for address in addresses)]


def definitions_text(design: Design, definitions: Definitions) -> dict[str, list[str]]:
    """Return the JSON text of each object, by the name of its section."""
    return {name: [*map(_json, objects)] for name, objects in _sections(design, definitions).items() if objects}


def link_uri(host: str, login: Login) -> str:
    """Return the URI with which a link logs in to a written node, and verifies that node's certificate."""
    path = Certificate(login).path
    return (
        f"amqps://{host}?auth_mechanism=external&certfile={path}&keyfile={path}"
        f"&cacertfile={AUTHORITY_PATH}&verify=verify_peer&server_name_indication={host}&heartbeat=10"
    )


def _json(item: Mapping[str, object]) -> str:
    """Return an object on one line. A shovel or an upstream has a line for each of its keys."""
    value = item.get("value")
    if not isinstance(value, dict):
        return json.dumps(item, ensure_ascii=False)
    start = _json({key: text for key, text in item.items() if key != "value"}).removesuffix("}")
    lines = ",\n".join(f"  {_json({key: text})[1:-1]}" for key, text in value.items())
    return f'{start}, "value": {{\n{lines}\n}}}}'


def _sections(design: Design, definitions: Definitions) -> dict[str, list[dict[str, object]]]:
    users = permissions_of(definitions)
    objects = {
        "exchanges": [*_exchanges(definitions)],
        "queues": [*_queues(definitions)],
        "bindings": [{**binding._asdict(), "arguments": {}} for binding in definitions.bindings],
        "policies": [*_policies(definitions)],
        "parameters": [*_parameters(design, definitions)],
    }
    return {
        "vhosts": [{"name": _VHOST}],
        # An empty hash matches no password.
        "users": [
            {"name": login.name, "password_hash": "", "tags": ["administrator"] if login == OPERATOR else []}
            for login in users
        ],
        "permissions": [
            {"vhost": _VHOST, "user": login.name, **patterns._asdict()} for login, patterns in users.items()
        ],
        **{name: [{"vhost": _VHOST, **item} for item in items] for name, items in objects.items()},
    }


def _exchanges(definitions: Definitions) -> Iterator[dict[str, object]]:
    for name, exchange in definitions.exchanges.items():
        yield {
            "name": name,
            "type": "topic",
            "durable": True,
            "auto_delete": False,
            "internal": exchange.is_internal,
            "arguments": {} if exchange.alternate is None else {"alternate-exchange": exchange.alternate},
        }


def _queues(definitions: Definitions) -> Iterator[dict[str, object]]:
    for name, queue in definitions.queues.items():
        arguments: dict[str, object] = {"x-queue-type": "classic"}
        if queue.is_quorum:
            arguments = {"x-queue-type": "quorum", "x-quorum-initial-group-size": queue.replicas}
        yield {"name": name, "durable": True, "auto_delete": False, "arguments": arguments}


def _policies(definitions: Definitions) -> Iterator[dict[str, object]]:
    for name, policy in definitions.policies.items():
        yield {
            "name": name,
            "apply-to": policy.apply_to,
            "pattern": policy.pattern,
            "priority": 0,
            "definition": policy.definition,
        }


def _parameters(design: Design, definitions: Definitions) -> Iterator[dict[str, object]]:
    for name, upstream in definitions.upstreams.items():
        yield {"component": "federation-upstream", "name": name, "value": _with_uris(design, upstream)}
    for name, members in definitions.upstream_sets.items():
        value = [{"upstream": member} for member in members]
        yield {"component": "federation-upstream-set", "name": name, "value": value}
    for name, shovel in definitions.shovels.items():
        yield {"component": "shovel", "name": name, "value": _with_uris(design, shovel)}


def _with_uris(design: Design, parameter: Parameter) -> dict[str, object]:
    """Return the keys of a link with its URIs. One without a host is the link's own node, and needs no login."""
    value = {**parameter.value}
    for key, item in parameter.value.items():
        if isinstance(item, Uris):
            uris = [*_uris(design, item.brokers, parameter.login)] or ["amqp://"]
            value[key] = uris[0] if len(uris) == 1 else uris
    return value


def _uris(design: Design, brokers: Sequence[int], login: Login) -> Iterator[str]:
    for server in (server for broker in brokers for server in servers_of(design, broker)):
        if not server.is_external:
            yield link_uri(server.host, login)
            continue
        for address in server.addresses(PLAIN_PORT):
            yield f"amqp://{EXTERNAL_USER}:{PLACEHOLDER_PASSWORD}@{address.removesuffix(f':{PLAIN_PORT}')}"
