"""Turns each ``MirrorSourceConnector`` of Kafka Connect into a link between two clusters."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.model.network.applications import ClientSession
from momlint.model.network.locations import At, Token
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.kafka.mirrors.checkpoints import check_checkpoints
from momlint.readers.products.kafka.mirrors.connect_api import ConnectConnector
from momlint.readers.products.kafka.mirrors.flows import FlowClients, FlowReader, ListValue
from momlint.readers.products.kafka.mirrors.hosts import identifiers
from momlint.readers.products.kafka.mirrors.sessions import SERVERS, ClientSettings, session_of, worker_uses
from momlint.readers.products.kafka.mirrors.sizes import cluster_limit, producer_limit
from momlint.readers.products.properties_syntax import ITEM
from momlint.source.origin import Sourced
from momlint.source.slicing import Slicer
from momlint.source.template_variables import PLACEHOLDER, unknown_names
from momlint.source.values import Invalid, Scalar, Table

#: The largest number of replication connectors that are read from one file or worker.
MAX_CONNECTORS: Final = 1_000
#: Starts the keys under which a packaging adds the worker's settings to those of a connector.
WORKER: Final = "worker."
_OVERRIDE: Final = "producer.override.bootstrap.servers"
#: The settings that name the servers of each end, in order of precedence.
_SERVERS: Final = {
    "source": ("source.consumer.bootstrap.servers", "source.cluster.bootstrap.servers", "consumer.bootstrap.servers"),
    "target": (_OVERRIDE, "target.cluster.bootstrap.servers", "target.admin.bootstrap.servers"),
}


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
        hosts = identifiers(alias, servers, other_end)
        known = {node.key: node for node in self.broker.nodes}
        key = alias or end
        if key in known and known[key].hosts != hosts and known[key].hosts.isdisjoint(hosts):
            key = f"{key}-{len(known) + 1}"
        self.add_cluster(key, alias_setting.at, hosts, cluster_limit(self.broker, self.configs[flow], end))
        return key

    def check_worker(self, flow: str, sources: set[str], targets: set[str], at: At) -> None:
        """Report a connector whose worker belongs to the source cluster. The worker's producer writes the records."""
        servers = self.worker.servers
        if servers is None or _OVERRIDE in self.configs[flow] or unknown_names(servers.value):
            return
        worker_hosts = self.hosts(self.located(Scalar.of(servers)))
        has_producer = "CONNECT_PRODUCER_BOOTSTRAP_SERVERS" in self.context.variables
        # The worker uses a source server and no target server, and no variable redirects its producer.
        if worker_hosts & sources and targets and worker_hosts.isdisjoint(targets) and not has_producer:
            self.broker.report(
                "MOM811",
                at,
                phrase("writes-to-source"),
                f"run it on a worker of the target cluster, or set `{_OVERRIDE}`",
                label="writes to the source cluster",
                related=(self.broker.related(self.broker.at(servers), "the worker's cluster"),),
            )
