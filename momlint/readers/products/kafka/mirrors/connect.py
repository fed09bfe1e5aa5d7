"""Turns each ``MirrorSourceConnector`` of Kafka Connect into a link between two clusters.

The connectors come from files (`connectors_in`) and from calls to the REST API (`apply_requests`).

`check_checkpoints` reports a checkpoint connector that names the remote topics differently from its source connector.
In Kafka Connect, each connector has its own replication policy. The checkpoint connector translates the offsets of
consumer groups under the names that its own policy gives.

`check_target_sizes` compares the size limits of a connector's producer and of the clusters at its ends.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from fnmatch import fnmatchcase
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.findings import Problem, Related
from momlint.model.facts.settings import MIRROR_STORAGE
from momlint.model.network.applications import ClientSession
from momlint.model.network.hop_facts import SizeLimit
from momlint.model.network.locations import At, Token
from momlint.model.network.model import NodeId, Route
from momlint.readers.checks.certainty import graded
from momlint.readers.formats.containers import ApiRequest
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.kafka.mirrors.flows import (
    DEFAULT_POLICY,
    FlowClients,
    FlowReader,
    ListValue,
    cluster_identifiers,
    glob_of,
)
from momlint.readers.products.kafka.mirrors.sessions import SERVERS, ClientSettings, session_of, worker_uses
from momlint.readers.products.kafka.model.declared import changed_defaults, declared_topics
from momlint.readers.products.kafka.model.servers import BROKER_LIMIT, KafkaServer, ServerSetting
from momlint.readers.products.properties_syntax import ITEM, read_properties
from momlint.source.decoding import Text
from momlint.source.gaps import as_fault
from momlint.source.json_values import parse_json
from momlint.source.origin import Sourced
from momlint.source.placeholders import PLACEHOLDER, unknown_names
from momlint.source.values import Invalid, PackagingFile, Scalar, Slicer, Table, Value, folder_of, overlaid

#: The largest number of replication connectors that are read from one file or worker.
MAX_CONNECTORS: Final = 1_000
#: Starts the keys under which a packaging adds the worker's settings to those of a connector.
WORKER: Final = "worker."
_SERVERS_OVERRIDE: Final = "producer.override.bootstrap.servers"
#: The settings that name the servers of each end, in order of precedence.
_SERVERS: Final = {
    "source": ("source.consumer.bootstrap.servers", "source.cluster.bootstrap.servers", "consumer.bootstrap.servers"),
    "target": (_SERVERS_OVERRIDE, "target.cluster.bootstrap.servers", "target.admin.bootstrap.servers"),
}

_CLASS: Final = "replication.policy.class"
_SEPARATOR: Final = "replication.policy.separator"

_HALTED: Final = ("PAUSED", "STOPPED")

#: The default of ``message.max.bytes`` before Kafka 2.5.
_FORMER_DEFAULT: Final = 1_000_012

#: The keys under which a packaging adds what it knows to a connector's settings. Neither is a setting of Kafka.
#: The first holds a cluster's ``message.max.bytes``. The second holds the worker's limit, and is empty for the default.
CLUSTER_LIMIT: Final = "{end}.cluster.size.limit"
WORKER_LIMIT: Final = "worker.size.limit"
_SIZE_OVERRIDE: Final = "producer.override.max.request.size"
_PRODUCER_DEFAULT: Final = 1_048_576
BROKER_DEFAULT: Final = 1_048_588


class Worker(NamedTuple):
    """What the variables of a container show about its Connect worker."""

    servers: Sourced | None = None
    #: The other settings, by their keys in Kafka.
    settings: Mapping[str, Sourced] = {}
    #: Whether a missing setting has its default.
    is_complete: bool = False


_UNKNOWN_WORKER: Final = Worker()


def add_connectors(
    broker: BrokerBuilder,
    connectors: Sequence[ConnectConnector],
    context: ReaderContext,
    worker: Worker = _UNKNOWN_WORKER,
) -> None:
    """Add the clusters and links of the replication connectors."""
    reader = _Reader(broker, context, worker)
    for connector in connectors:
        try:
            reader.add(connector, connectors)
        except Invalid as error:
            broker.problems.append(error.problem)
    reader.flows[:] = [flow._replace(emits=flow.emits or reader.emits) for flow in reader.flows]
    unique = {(problem.file, problem.span, problem.message): problem for problem in broker.problems}
    broker.problems[:] = unique.values()


def connectors_in(file: str, text: Text) -> tuple[list[ConnectConnector], list[Problem]]:
    """Return the connectors in a JSON or properties file, and its syntax error, if it has one."""
    source = PackagingFile(file, text, folder_of(file))
    if not text.text.lstrip().startswith(("{", "[")):
        return list(_search(properties_table(source))), []
    try:
        return list(_search(parse_json(source.whole()))), []
    except Invalid as error:
        is_template = unknown_names(text.text) or "{%" in text.text
        return [], [error.problem if is_template else as_fault(error.problem, "MOM101")]


def apply_requests(broker: BrokerBuilder, requests: Sequence[ApiRequest]) -> list[ConnectConnector]:
    """Return the connectors that exist after the calls. Report a body that is unknown in `broker`."""
    connectors: dict[str, ConnectConnector] = {}
    for request in requests:
        body = request.body
        match request.method, [segment.value for segment in request.path if segment.value]:
            case ("POST", ["connectors"]) | ("PUT" | "PATCH", ["connectors", _, "config"]) if _is_unknown(body):
                message = phrase("connector-config-unknown")
                broker.incomplete(
                    broker.at(request.at.sourced()),
                    message,
                    "save the connector's configuration as a JSON file, and check that file",
                )
            case "POST", ["connectors"]:
                for connector in _search(body):
                    connectors.setdefault(connector.name, connector)  # Connect refuses a name that exists.
            case "PUT", ["connectors", name, "config"]:
                running = name not in connectors or connectors[name].running
                connectors.update(
                    (name, ConnectConnector(name, connector.config, running)) for connector in _search(body)
                )
            case "PATCH", ["connectors", name, "config"] if name in connectors and isinstance(body, Table):
                connectors[name] = connectors[name]._replace(config=overlaid(connectors[name].config, body))
            case "PUT", ["connectors", name, "pause" | "stop" | "resume" as action] if name in connectors:
                connectors[name] = connectors[name]._replace(running=action == "resume")
            case "DELETE", ["connectors", name]:
                connectors.pop(name, None)
    return list(connectors.values())


class _Reader(FlowReader):
    def __init__(self, broker: BrokerBuilder, context: ReaderContext, worker: Worker) -> None:
        super().__init__(broker, context)
        self.worker = worker
        self.configs: dict[str, Table] = {}
        self.emits: bool | None = None

    def resolve(self, placeholder: str) -> str:
        # The worker declares the config providers, so any name may be one.
        if provider := re.match(r"\$\{([a-z][\w-]*):(?![-=])", placeholder):
            self.providers.add(provider[1])
        return super().resolve(placeholder)

    def located(self, scalar: Scalar) -> ListValue:
        """Fill the placeholders of a value and locate its items."""
        text = PLACEHOLDER.sub(lambda match: self.resolve(match[0]), scalar.value)
        cut, at = Slicer(scalar).cut, self.broker.at(scalar.sourced())
        parts = [
            Token(match[0], self.broker.at(cut(*match.span()).sourced()) if text == scalar.value else at)
            for match in ITEM.finditer(text)
        ]
        return ListValue(text, at, parts)

    def value(self, flow: str, key: str) -> ListValue | None:
        config = self.configs[flow]
        scalar = config.scalar(key)
        if scalar is None and key in ("source.cluster.alias", "target.cluster.alias"):
            scalar = config.at["connector.class"].with_value(key.partition(".")[0])
        return None if scalar is None else self.located(scalar)

    def kept_settings(self, flow: str) -> Iterator[tuple[str, Token]]:
        """Add the replicas of the worker's own topics, unless it leaves them to the brokers with -1."""
        yield from super().kept_settings(flow)
        for topic in MIRROR_STORAGE:
            value = self.value(flow, WORKER + topic.replicas.name)
            if value is not None and value.text.strip().isdecimal():
                yield topic.replicas.name, Token(value.text.strip(), value.at)

    def has_own_topics(self, flow: str) -> bool:
        return "topics" in self.configs[flow]

    def replicates(self, config: Table, class_: ListValue) -> bool:
        """Return whether a connector is MirrorMaker's. Report others that replicate between clusters."""
        name = class_.text.strip().rpartition(".")[2].removesuffix("Connector")
        if name == "MirrorHeartbeat":
            self.emits = self.emits or config.string("emit.heartbeats.enabled").lower() != "false"
        has_source = "source.cluster.bootstrap.servers" in config or "src.kafka.bootstrap.servers" in config
        if has_source and name not in ("MirrorSource", "MirrorCheckpoint", "MirrorHeartbeat"):
            message = phrase("unknown-connector-class")
            self.broker.incomplete(class_.at, message, "declare equivalent `links` in a topology file")
        return name == "MirrorSource"

    def add(self, connector: ConnectConnector, others: Sequence[ConnectConnector]) -> None:
        """Add the flow of a mirror connector. A stopped or disabled connector adds only its clusters."""
        class_ = connector.config.scalar("connector.class")
        if class_ is None or not self.replicates(connector.config, self.located(class_)):
            return
        if len(self.configs) >= MAX_CONNECTORS:
            first = next(iter(self.configs.values())).at["connector.class"]
            raise Invalid(first, phrase("too-many-connectors", limit=MAX_CONNECTORS))
        name = connector.name or "connector"
        flow = name if name not in self.configs else f"{name} #{len(self.configs) + 1}"
        self.configs[flow] = connector.config
        at = self.broker.at(class_.sourced())
        sources, targets = self.servers(flow, "source", at), self.servers(flow, "target", at)
        source = self.cluster(flow, "source", sources, targets)
        target = self.cluster(flow, "target", targets, sources)
        is_enabled = self.is_true(flow, "enabled") and self.text(flow, "enabled", "") is not None
        if not connector.running or not is_enabled:
            return
        scalars = connector.config.items()
        self.check_interceptors((key, self.located(scalar)) for key, scalar in scalars if isinstance(scalar, Scalar))
        self.check_worker(flow, sources, targets, at)
        check_checkpoints(self.broker, connector.config, others)
        protocols = (self.value(flow, f"{end}.cluster.security.protocol") for end in _SERVERS)
        is_tls = all(protocol is not None and "SSL" in protocol.text.upper() for protocol in protocols)
        if read := self.read_flow(flow, source, target, at, is_tls=is_tls):
            # A route and its filters must be in one file.
            filters = tuple(
                entry if entry.at.text == at.text else entry._replace(at=at) for entry in read.route.filters
            )
            route = read.route._replace(filters=filters, size_limit=producer_limit(self.broker, connector.config, at))
            self.add_flow(read._replace(route=route, connector=connector.name), self.clients(connector.config))

    def clients(self, config: Table) -> FlowClients:
        """Return the clients of a connector. The worker's producer inherits only the servers from the worker."""
        is_declared = WORKER + SERVERS in config

        def lookup(key: str) -> ListValue | None:
            if is_declared or not key.startswith(WORKER):
                scalar = config.scalar(key)
                return None if scalar is None else self.located(scalar)
            name = key.removeprefix(WORKER)
            variable = self.worker.servers if name == SERVERS else self.worker.settings.get(name)
            return None if variable is None else self.located(Scalar.of(variable))

        def client(end: str, role: str) -> ClientSession | None:
            return session_of(ClientSettings(lookup, (f"{end}.{role}.", f"{role}.", f"{end}.cluster.")), self.namespace)

        own = ClientSettings(lookup, (WORKER,), is_complete=is_declared or self.worker.is_complete)
        producer = own._replace(prefixes=("producer.override.", f"{WORKER}producer."))
        if worker := session_of(own, self.namespace):
            worker = worker._replace(uses=worker_uses(own, own, ("", "", "", ""), worker.at))
        return FlowClients(
            consumer=client("source", "consumer"),
            producer=session_of(producer, self.namespace, own.get(SERVERS)),
            worker=worker,
            source_admin=client("source", "admin"),
            target_admin=client("target", "admin"),
        )

    def servers(self, flow: str, end: str, at: At) -> set[str]:
        """Return the bootstrap servers of the ``source`` or ``target`` cluster."""
        settings = (self.value(flow, key) for key in _SERVERS[end])
        servers = next((setting for setting in settings if setting and setting.parts), None)
        if servers is None and end == "target" and self.worker.servers is not None:
            servers = self.located(Scalar.of(self.worker.servers))
        if servers is None:
            message = phrase("connector-cluster-unknown", end=end)
            self.broker.incomplete(at, message, f"set `{end}.cluster.bootstrap.servers`")
            return set()
        return self.hosts(servers)

    def cluster(self, flow: str, end: str, servers: set[str], other_end: set[str]) -> str:
        """Return the key of a connector's cluster, and add the cluster if it is new."""
        alias_setting = self.value(flow, f"{end}.cluster.alias")
        assert alias_setting is not None
        alias = "" if unknown_names(alias_setting.text) else alias_setting.text.strip()
        hosts = cluster_identifiers(alias, servers, other_end)
        known = {node.key: node for node in self.broker.nodes}
        key = alias or end
        if key in known and known[key].hosts != hosts and known[key].hosts.isdisjoint(hosts):
            key = f"{key}-{len(known) + 1}"
        self.add_cluster(key, alias_setting.at, hosts, cluster_limit(self.broker, self.configs[flow], end))
        return key

    def check_worker(self, flow: str, sources: set[str], targets: set[str], at: At) -> None:
        """Report a connector whose worker belongs to the source cluster. The worker's producer writes the records."""
        servers = self.worker.servers
        if servers is None or _SERVERS_OVERRIDE in self.configs[flow] or unknown_names(servers.value):
            return
        worker_hosts = self.hosts(self.located(Scalar.of(servers)))
        has_producer = "CONNECT_PRODUCER_BOOTSTRAP_SERVERS" in self.context.variables
        # The worker uses a source server and no target server, and no variable redirects its producer.
        if worker_hosts & sources and targets and worker_hosts.isdisjoint(targets) and not has_producer:
            self.broker.report(
                "MOM811",
                at,
                phrase("writes-to-source"),
                f"run it on a worker of the target cluster, or set `{_SERVERS_OVERRIDE}`",
                label="writes to the source cluster",
                related=(self.broker.related(self.broker.at(servers), "the worker's cluster"),),
            )


def is_checkpoint_connector(config: Table) -> bool:
    """Return whether some settings are those of a ``MirrorCheckpointConnector``."""
    return config.string("connector.class").strip().removesuffix("Connector").endswith("MirrorCheckpoint")


def check_checkpoints(broker: BrokerBuilder, source: Table, connectors: Sequence[ConnectConnector]) -> None:
    """Report a source connector's checkpoint connector, unless one between the same clusters may have its policy."""
    checkpoints = [connector.config for connector in connectors if _translates_for(connector, source)]
    keys = [_differing_key(source, checkpoint) for checkpoint in checkpoints]
    if not keys or not all(keys):
        return
    checkpoint, key = checkpoints[0], keys[0]
    at, source_at = (
        broker.at((config.scalar(key) or config.at["connector.class"]).sourced()) for config in (checkpoint, source)
    )
    # A change of the source connector would rename the remote topics.
    help_ = f"copy the source connector's `{key}` to the checkpoint connector"
    if key not in source:
        help_ = f"remove `{key}` from the checkpoint connector"
    broker.report(
        "MOM811",
        at,
        phrase("checkpoint-policy-differs", setting=key),
        help_,
        label="uses other topic names",
        related=(broker.related(source_at, "the source connector names the remote topics"),),
    )


def _translates_for(connector: ConnectConnector, source: Table) -> bool:
    """Return whether a connector writes checkpoints between the clusters of a source connector."""
    config = connector.config
    if not connector.running or not is_checkpoint_connector(config):
        return False
    if any(config.string(key).strip().lower() == "false" for key in ("enabled", "emit.checkpoints.enabled")):
        return False
    for end in ("source", "target"):
        aliases = {settings.string(f"{end}.cluster.alias").strip() or end for settings in (config, source)}
        servers, source_servers = _servers(config, end), _servers(source, end)
        if len(aliases) > 1 or (servers and source_servers and servers.isdisjoint(source_servers)):
            return False
    return True


def _servers(config: Table, end: str) -> set[str]:
    return set(config.string(f"{end}.cluster.bootstrap.servers").replace(",", " ").split())


def _differing_key(source: Table, checkpoint: Table) -> str:
    """Return the setting that gives two connectors different topic names, or an empty string if they may agree."""
    policies = {_policy(source), _policy(checkpoint)}
    # A custom policy may keep the names, as the identity policy does.
    if DEFAULT_POLICY not in policies or None in policies:
        return ""
    if len(policies) > 1:
        return _CLASS
    separators = {config.string(_SEPARATOR) if _SEPARATOR in config else "." for config in (source, checkpoint)}
    return _SEPARATOR if len(separators) > 1 and not any(map(PLACEHOLDER.search, separators)) else ""


def _policy(config: Table) -> str | None:
    """Return the name of a connector's policy without its package, or None if it is unknown."""
    text = config.string(_CLASS).strip()
    return None if PLACEHOLDER.search(text) else text.rpartition(".")[2] or DEFAULT_POLICY


class ConnectConnector(NamedTuple):
    """A connector of any class. `name` is empty if only the URL of a request would state it."""

    name: str
    config: Table
    running: bool = True


def properties_table(source: PackagingFile) -> Table:
    """Return the settings of a properties file."""

    def scalar(token: Token) -> Scalar:
        start, end = (source.text.starts[line - 1] + column - 1 for line, column in token.at.span)
        return Scalar(token.text, source, start, end, token.text)

    table = Table()
    for key, value in read_properties(source.text):
        table.put(scalar(key), scalar(Token(value.text, value.at)))
    return table


def _search(value: Value, parent: Table | None = None) -> Iterator[ConnectConnector]:
    """Yield the connectors in a request body, a list of bodies or the response to ``GET /connectors?expand=info``."""
    if isinstance(value, list):
        for item in value:
            yield from _search(item)
    elif isinstance(value, Table) and "connector.class" in value:
        outer = parent or Table()
        name = _text(outer, "name") or _text(value, "name")
        yield ConnectConnector(name, value, _text(outer, "initial_state").upper() not in _HALTED)
    elif isinstance(value, Table):
        for item in value.values():
            yield from _search(item, value)


def _text(table: Table, key: str) -> str:
    value = table.get(key)
    return value.value if isinstance(value, Scalar) else ""


def _is_unknown(body: Value) -> bool:
    return not isinstance(body, Table) or isinstance(body.get("config"), Scalar)


class _ClusterLimit(NamedTuple):
    """The size of the largest record that a cluster takes. The topics in `exceptions` have their own limits."""

    cluster: str
    size: int
    setting: ServerSetting
    exceptions: list[str]

    def has_exception(self, glob: str) -> bool:
        return any(fnmatchcase(topic, glob) for topic in self.exceptions)

    def related(self) -> Related:
        return Related(*self.setting.location, f"`{self.cluster}` allows {self.size:,} bytes")


def check_target_sizes(brokers: Sequence[BrokerBuilder], names: Mapping[NodeId, str]) -> None:
    """Report each flow whose target or producer refuses records that its source allows (MOM811).

    MirrorMaker copies a topic's own ``max.message.bytes`` to the remote topic. It copies no limit from a broker's file.
    `names` has the cluster of each server and alias.
    """
    servers: dict[str, list[KafkaServer]] = defaultdict(list)
    for broker in brokers:
        if isinstance(broker.settings, KafkaServer):
            servers[names[NodeId(broker.id)]].append(broker.settings)
    limits = {name: _limit_of(name, members) for name, members in servers.items()}
    for mirror in brokers:
        for route in mirror.routes:
            source, target = (limits.get(names[NodeId(mirror.id, end.key)]) for end in (route.local, route.remote))
            # Only a stated limit shows that the source is meant to have large records.
            if source and target and source.setting.text:
                _check_flow(mirror, route, source, target)


def _limit_of(cluster: str, servers: Sequence[KafkaServer]) -> _ClusterLimit | None:
    """Return the limit that all brokers of a cluster have, or None if it is unknown or changes at run time."""
    brokers = [
        server for server in servers if server.is_declared or any(process.is_broker for process in server.processes)
    ]
    requests = [request for server in servers for request in server.requests]
    if len({server.get(BROKER_LIMIT).text for server in brokers}) != 1 or BROKER_LIMIT in changed_defaults(requests):
        return None
    first = brokers[0]
    setting = first.get(BROKER_LIMIT)
    default = BROKER_DEFAULT if first.version.at_least(2, 5) else _FORMER_DEFAULT
    size = default if setting.text == "" else setting.number
    if size is None or first.other_server:
        return None
    exceptions = [name for name, topic in declared_topics(requests).items() if "max.message.bytes" in topic.configs]
    return _ClusterLimit(cluster, size, setting, exceptions)


def _check_flow(mirror: BrokerBuilder, route: Route, source: _ClusterLimit, target: _ClusterLimit) -> None:
    if route.size_limit is None:
        return
    expected = min(source.size, route.size_limit.size)
    if not _uses_cluster_limit(route, source, target):
        return
    if target.size >= expected:
        _check_default_producer(mirror, route, source, target)
        return
    problem = Problem(
        "MOM811",
        route.at.span,
        phrase("target-size-limit", target=target.cluster, limit=target.size, source=source.cluster, expected=expected),
        f"set `{target.setting.name}` of `{target.cluster}` to at least {expected}",
        related=(source.related(), target.related()),
        file=mirror.file_of(route.at),
        label="a larger record stops this flow",
    )
    mirror.problems.append(problem)


def _check_default_producer(mirror: BrokerBuilder, route: Route, source: _ClusterLimit, target: _ClusterLimit) -> None:
    """Report a source whose limit was raised, while the mirror's producer keeps its default."""
    producer = route.size_limit
    assert producer is not None
    if producer.at != route.at or source.size <= BROKER_DEFAULT:
        return
    limited = {node.key for node in mirror.nodes if node.size_limit}
    if {route.local.key, route.remote.key} <= limited:
        return  # `momlint.readers.checks.hops.message_sizes` compares the producer with both ends.
    advice = f"set `{producer.setting}` to at least {source.size}"
    if target.size < source.size:
        advice += f", and `{target.setting.name}` of `{target.cluster}` too"
    problem = Problem(
        "MOM811",
        route.at.span,
        phrase("producer-size-limit", limit=producer.size, source=source.cluster, expected=source.size),
        advice,
        related=(source.related(),),
        file=mirror.file_of(route.at),
        label="a larger record stops this flow",
    )
    # If the target was not raised either, the large records may belong to topics that stay at the source.
    doubt = "" if target.size > BROKER_DEFAULT else "the mirrored topics have only smaller records"
    mirror.problems.append(graded(problem, doubt))


def _uses_cluster_limit(route: Route, source: _ClusterLimit, target: _ClusterLimit) -> bool:
    """Return whether a flow has a filter that matches no topic with a limit of its own, at either end."""
    for entry in route.filters:
        if entry.denied or entry.is_built_in:
            continue
        glob = glob_of(entry.pattern)
        if not source.has_exception(glob) and not target.has_exception(entry.add + glob):
            return True
    return False


def cluster_limit(broker: BrokerBuilder, config: Table, end: str) -> SizeLimit | None:
    """Return the limit of the ``source`` or ``target`` cluster, unless it is unknown or the default."""
    limit = _limit(broker, config.scalar(CLUSTER_LIMIT.format(end=end)), "message.max.bytes")
    return None if limit is None or limit.size == BROKER_DEFAULT else limit


def producer_limit(broker: BrokerBuilder, config: Table, at: At) -> SizeLimit | None:
    """Return the limit of the producer that writes the records of the connector at `at`, or None if it is unknown."""
    if _SIZE_OVERRIDE in config:
        return _limit(broker, config.scalar(_SIZE_OVERRIDE), _SIZE_OVERRIDE)
    worker = config.scalar(WORKER_LIMIT)
    if worker is not None and not worker.value:
        return default_limit(at, _SIZE_OVERRIDE)
    return _limit(broker, worker, "producer.max.request.size")


def default_limit(at: At, setting: str) -> SizeLimit:
    """Return the limit of a producer that does not state `setting`. `at` locates its flow."""
    return SizeLimit(_PRODUCER_DEFAULT, at, setting)


def _limit(broker: BrokerBuilder, stated: Scalar | None, setting: str) -> SizeLimit | None:
    return None if stated is None else stated_limit(stated.value, broker.at(stated.sourced()), setting)


def stated_limit(text: str, at: At, setting: str) -> SizeLimit | None:
    """Return the limit that a setting states, or None unless its value is a number of at most ten digits."""
    if not (text.isascii() and text.isdigit() and len(text) <= 10):
        return None
    return SizeLimit(int(text), at, setting)
