"""Reads the flows that a MirrorMaker container or a Kafka Connect worker runs.

MirrorMaker 1 (`read_legacy`) is a consumer and a producer that copy topics under the same names, without loop
prevention.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.facts.backlogs import UNSTATED, Durability
from momlint.model.network.applications import ClientSession
from momlint.model.network.hop_facts import Prerequisite
from momlint.model.network.locations import At, Token
from momlint.readers.formats.allow_lists import resource_lists
from momlint.readers.formats.containers import Container, commands_of
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.container_files import may_change_files
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.kafka import MIRRORMAKER, is_connector
from momlint.readers.products.kafka.mirrors.connect import Worker, add_connectors, apply_requests, properties_table
from momlint.readers.products.kafka.mirrors.flows import DECLARE_LINKS, FlowClients, FlowReader, ListValue, MirrorFlows
from momlint.readers.products.kafka.mirrors.reader import read
from momlint.readers.products.kafka.mirrors.sessions import SERVERS, ClientSettings, session_of
from momlint.readers.products.script_launch import LaunchSignature, ScriptLaunch
from momlint.readers.products.text import read_text
from momlint.source.origin import Sourced
from momlint.source.placeholders import PLACEHOLDER, unknown_names
from momlint.source.values import PackagingFile, folder_of, walk

_PROGRAM: Final = r"(?:\bconnect-mirror-maker(?:\.sh)?|\bconnect\.mirror\.MirrorMaker)(?![\w.])"
#: Captures the properties file in a command such as ``connect-mirror-maker.sh -daemon /etc/mm2/mm2.properties``.
_PROPERTIES_ARGUMENT: Final = _PROGRAM + r"""["']?\s+(?:-daemon\s+)?["']?([^\s"';&|-][^\s"';&|]*)"""
_WORKER: Final = r"\bconnect-(?:distributed|standalone)\b"
_WORKER_SERVERS: Final = ("CONNECT_BOOTSTRAP_SERVERS", "KAFKA_CONNECT_BOOTSTRAP_SERVERS")
_WORKER_VARIABLE: Final = re.compile(r"(?:KAFKA_)?CONNECT_(\w+)")
_STOCK_IMAGE: Final = re.compile(
    r"(?:[^/]*\.[^/]*/)?(?:(?:apache|bitnami|bitnamilegacy|strimzi)/kafka|confluentinc/cp-kafka)"
)

PROGRAM: Final = r"\bkafka-mirror-maker(?:\.sh)?(?=\s)|\bkafka\.tools\.MirrorMaker\b"
#: Starts the variables that hold the fields of a Strimzi resource.
STRIMZI: Final = "STRIMZI_MIRROR_MAKER_"
#: The start script of Strimzi's image passes this variable as ``--message.handler``.
_HANDLER: Final = "KAFKA_MIRRORMAKER_MESSAGE_HANDLER"
#: MirrorMaker 1 as a script or a class: ``bin/kafka-mirror-maker.sh`` or ``kafka.tools.MirrorMaker``.
_COMMAND: Final = re.compile(r"(?:\S*/)?kafka-mirror-maker(?:\.sh)?|kafka\.tools\.MirrorMaker")
#: A program that may run `_COMMAND` from its arguments, such as ``java`` or ``/docker-entrypoint.sh``.
_WRAPPER: Final = re.compile(r"(?:\S*/)?(?:java|kafka-run-class(?:\.sh)?|\S*entrypoint(?:\.sh)?)")
_INTERNAL: Final = ("__consumer_offsets", "__transaction_state")

Settings = Mapping[str, Sourced]
_SIGNATURE: Final = LaunchSignature(
    image=r"mirror-?maker|(?:^|-)mm2(?:$|-)",
    server=f"{_PROGRAM}|{PROGRAM}",
    client=r"\bkafka-(?:server-start|topics|console)",
    config=r"(?:mm2|connect-mirror-maker)\.properties",
    folder=r"/(?:etc|opt)/(?:mm2|mirror-?maker2?)",
)


def launch(container: Container, context: ReaderContext) -> BrokerBuilder | None:
    """Read the flows that a container runs in MirrorMaker 1, in MirrorMaker 2 or as a Connect worker.

    Return None if it runs no flows, or if it is a worker whose connectors are in files.
    """
    startup = ScriptLaunch(MIRRORMAKER, _SIGNATURE, container, context)
    if startup.search(PROGRAM) or startup.variable(f"{STRIMZI}include"):
        if other := startup.search(_PROGRAM):
            startup.gap(other, phrase("both-mirror-makers"))
        return read_legacy(startup)
    if not startup.search(_SIGNATURE.server):
        # No command starts MirrorMaker, so the rest of the container must show what it runs.
        if _is_configured_by_api(startup):
            return _worker(startup)
        if not _implies_mirror_maker(startup):
            return None
    properties_path = startup.search(_PROPERTIES_ARGUMENT)
    for other in _distinct_starts(startup)[1:]:
        startup.gap(
            other, phrase("several-mirror-makers"), "to check the others, pass their properties files as arguments"
        )
    file = startup.config(properties_path, startup.standard_paths())
    if file is None:
        if properties_path is None:
            startup.gap(container.service, phrase("properties-missing"))
        default_broker = startup.stock()
        return startup.finish(default_broker, has_config=False)
    broker = read(file, startup.context)
    if properties_path is not None and _STOCK_IMAGE.fullmatch(container.repository) and not may_change_files(container):
        # A broker is known to start only if it has a prerequisite, so record this one although it is met.
        subject = f"the command loads `{properties_path.value}`"
        broker.prerequisites.append(Prerequisite(broker.at(properties_path), subject, is_met=True))
    targets = startup.search(r"--clusters[ =]([^\n;&|]+)")
    if targets is not None:
        _keep_targets(broker, targets)
    return startup.finish(broker, has_config=True)


def _keep_targets(broker: BrokerBuilder, targets: Sourced) -> None:
    """Apply ``--clusters``. The process runs only the flows and the workers that write to these clusters."""
    aliases = [word.strip("\"'") for word in targets.value.split()]
    if not broker.is_unknown(targets.value, broker.at(targets), "`--clusters` option"):
        broker.routes[:] = [route for route in broker.routes if route.remote.key in aliases]
    if isinstance(broker.settings, MirrorFlows):
        broker.settings.idle_workers = [idle for idle in broker.settings.idle_workers if idle.target in aliases]


def _is_configured_by_api(startup: ScriptLaunch) -> bool:
    """Return whether a container is a Connect worker that gets its connectors from API calls.

    This holds if there are such calls, or if the packaging states the product but provides no properties file.
    """
    container = startup.container
    return bool(container.requests or (container.product and not startup.standard_paths()))


def _implies_mirror_maker(startup: ScriptLaunch) -> bool:
    """Return whether the image or the files of a container show that it runs MirrorMaker 2, and not a worker.

    The connector files of a worker are read as standalone files.
    """
    is_worker = startup.search(_WORKER) or startup.variable(*_WORKER_SERVERS)
    if is_worker or not startup.runs_product():
        return False
    if startup.standard_paths():
        return True
    return not any(is_connector(file.data) for file in startup.candidates())


def _distinct_starts(startup: ScriptLaunch) -> list[Sourced]:
    """Return the commands that start MirrorMaker 2. Commands with the same program and arguments count once."""
    by_text = {
        match[0]: command for command in startup.commands if (match := re.search(f"{_PROGRAM}.+", command.value))
    }
    return [*by_text.values()]


def _worker(startup: ScriptLaunch) -> BrokerBuilder | None:
    """Read the connectors that API calls create. Return None if the calls replicate nothing."""
    broker = startup.stock()
    # A worker's nodes are the clusters that its connectors name. It keeps the default node only if there are none.
    broker.shares_nodes = True
    default_node = broker.nodes.pop()
    connectors = apply_requests(broker, startup.container.requests)
    add_connectors(broker, connectors, startup.context, _worker_settings(startup))
    broker.settings_as(MirrorFlows).are_requested = True
    if startup.container.requests and not broker.nodes and not broker.problems:
        return None
    broker.nodes = broker.nodes or [default_node]
    return broker


def _worker_settings(startup: ScriptLaunch) -> Worker:
    """Return the settings that a worker's image makes from variables such as ``CONNECT_GROUP_ID``."""
    container, settings = startup.container, {}
    for name, variable in container.environment.items():
        if match := _WORKER_VARIABLE.fullmatch(name):
            settings[match[1].lower().replace("_", ".")] = variable
    servers = startup.variable(*_WORKER_SERVERS, "BOOTSTRAP_SERVERS")
    is_complete = servers is not None and container.is_environment_known and bool(container.platform)
    return Worker(servers, settings, is_complete)


def _commands(startup: ScriptLaunch) -> list[Sequence[Sourced]]:
    """Return the MirrorMaker 1 commands of a container, each starting at the program or Java class."""
    commands: list[Sequence[Sourced]] = []
    for words in commands_of(startup.container):
        for index, word in enumerate(words):
            if _COMMAND.fullmatch(word.value) and (index == 0 or _WRAPPER.fullmatch(words[0].value)):
                commands.append(words[index:])
    return commands


def read_legacy(startup: ScriptLaunch) -> BrokerBuilder:
    """Read the MirrorMaker 1 processes of a container or Strimzi resource."""
    broker = startup.stock()
    broker.shares_nodes = True
    stock, reader = broker.nodes.pop(), _Reader(broker, startup)
    if handler := startup.variable(_HANDLER):
        broker.incomplete(broker.at(handler), phrase("message-handler"), DECLARE_LINKS)
    elif topics := startup.variable(f"{STRIMZI}include"):
        reader.add(_section(startup, "consumer"), _section(startup, "producer"), topics)
    elif commands := _commands(startup):
        for command in commands:
            reader.add_command(command)
    else:
        broker.incomplete(stock.at, phrase("mirror-options-unknown"), DECLARE_LINKS)
    broker.nodes = broker.nodes or [stock]
    return startup.finish(broker, has_config=True)


def _section(startup: ScriptLaunch, client: str) -> Settings:
    prefix, environment = f"{STRIMZI}{client}.", startup.container.environment
    return {key.removeprefix(prefix): variable for key, variable in environment.items() if key.startswith(prefix)}


def _options(words: Sequence[Sourced]) -> tuple[dict[str, list[Sourced]], list[Sourced]]:
    """Return the values of each option, and the other arguments."""
    options: dict[str, list[Sourced]] = {}
    others: list[Sourced] = []
    values = others
    for word in words:
        if match := re.fullmatch(r"(?s)--?([a-z][\w.-]*)(?:=(.*))?", word.value):
            values = others if match[1] == "new.consumer" else options.setdefault(match[1], [])
            if match[2] is None:
                continue
        values.append(word._replace(value=match[2]) if match else word)
        values = others
    return options, others


class _Reader(FlowReader):
    def __init__(self, broker: BrokerBuilder, startup: ScriptLaunch) -> None:
        super().__init__(broker, startup.context)
        self.startup = startup
        self.topics: dict[str, ListValue] = {}

    def value(self, flow: str, key: str) -> ListValue | None:
        topics = self.topics[flow]
        return {"topics": topics, "topics.exclude": ListValue("", topics.at)}.get(key)

    def has_own_topics(self, flow: str) -> bool:
        return flow in self.topics

    def renaming(self, flow: str, alias: str) -> tuple[str, None]:
        return "", None

    def durability(self, flow: str, target: str) -> Durability:
        return UNSTATED

    def internal_topics(self, flow: str) -> tuple[str, ...]:
        return _INTERNAL

    def add_command(self, command: Sequence[Sourced]) -> None:
        """Add the flow of one command line, or report why it is unknown."""
        at, (options, others) = self.broker.at(command[0]), _options(command[1:])
        if any(
            self.broker.is_unknown(argument.value, self.broker.at(argument), "MirrorMaker option")
            for argument in others
        ):
            return
        topics = options.get("include") or options.get("whitelist", [])
        required = [options.get("consumer.config", []), options.get("producer.config", []), topics]
        if not options:
            message = phrase("mirror-configs-missing")
            help_ = "add these options and `--include`; to run an `mm2.properties` file, use `connect-mirror-maker`"
            self.broker.report("MOM813", at, message, help_)
        elif "message.handler" in options:
            message = phrase("message-handler")
            self.broker.incomplete(at, message, DECLARE_LINKS)
        elif any(len(values) != 1 for values in required):
            message = phrase("mirror-options-incomplete")
            self.broker.incomplete(at, message, DECLARE_LINKS)
        elif unlisted := resource_lists("momlint.readers.products.kafka.packaging")["kafka-mirror-maker"].gaps(options):
            self.broker.incomplete(at, phrase("unlisted-name", name=f"--{unlisted[0]}"), DECLARE_LINKS)
        else:
            consumer, producer = (self.settings(values[0]) for values in required[:2])
            if consumer is not None and producer is not None:
                self.add(consumer, producer, topics[0])

    def settings(self, path: Sourced) -> Settings | None:
        """Return a client's properties, or None if the repository does not provide the file."""
        file = self.startup.config(path)
        if file is None:
            return None
        source = PackagingFile(file.name, read_text(file.data, file.name, latin1=True)[0], folder_of(file.name))
        return {keys[0]: scalar.sourced() for keys, scalar in walk(properties_table(source))}

    def listed(self, setting: Sourced) -> ListValue:
        text, at = PLACEHOLDER.sub(lambda match: self.resolve(match[0]), setting.value), self.broker.at(setting)
        return ListValue(text, at, [Token(part.strip(), at) for part in text.split(",") if part.strip()])

    def add(self, consumer: Settings, producer: Settings, topics: Sourced) -> None:
        """Add the flow from the consumer's cluster to the producer's."""
        flow, at = f"mirror {len(self.topics) + 1}", self.broker.at(topics)
        self.topics[flow] = self.listed(topics._replace(value=topics.value.replace(" ", "").strip().strip("\"'")))
        source, target = self.cluster(consumer, "source", at), self.cluster(producer, "target", at)
        clients = consumer, producer
        self.check_interceptors((key, self.listed(setting)) for client in clients for key, setting in client.items())
        is_tls = all(
            "security.protocol" in client and "SSL" in client["security.protocol"].value.upper() for client in clients
        )
        if read := self.read_flow(flow, source, target, at, is_tls=is_tls):
            # The members of a consumer group share the work, and each group sends its own copy.
            group = self.listed(consumer["group.id"]).text.strip() if "group.id" in consumer else ""
            connector = f"group {group}" if group and not unknown_names(group) else None
            sessions = FlowClients(self.session(consumer), self.session(producer))
            self.add_flow(read._replace(connector=connector, heartbeats=None, is_legacy=True, creates=()), sessions)

    def session(self, client: Settings) -> ClientSession | None:
        def lookup(key: str) -> ListValue | None:
            return self.listed(client[key]) if key in client else None

        return session_of(ClientSettings(lookup, ("",)), self.namespace)

    def cluster(self, client: Settings, end: str, at: At) -> str:
        """Return the key of a client's cluster, and add the cluster if it is new. A server gives it its name."""
        servers = self.listed(client[SERVERS]) if SERVERS in client else ListValue("", at)
        if not servers.parts:
            self.broker.incomplete(at, phrase("mirror-cluster-unknown", end=end), f"set `{SERVERS}`")
        hosts = self.hosts(servers)
        key = min(hosts, default="") or f"{end}-{len(self.topics)}"
        self.add_cluster(key, servers.at, hosts)
        return key
