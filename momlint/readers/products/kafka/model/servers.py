"""Holds the effective settings of a Kafka server, each with its location."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.base.spelling import is_near
from momlint.base.versions import CURRENT, Version
from momlint.model.facts.stores import Coordinator, DataFolder, Location, Placement, Racks, Store, StoreSetting
from momlint.model.network.addresses import Address, read_address
from momlint.model.network.broker import BrokerView, Settings
from momlint.model.network.locations import TOP, At
from momlint.readers.formats.containers import ApiRequest
from momlint.readers.products.kafka.model.acls import Authoriser
from momlint.source.origin import Sourced
from momlint.source.placeholders import unknown_names

if TYPE_CHECKING:
    from momlint.readers.products.certificates import CertificateName

DEFAULT_FACTOR: Final = "default.replication.factor"
OFFSETS_FACTOR: Final = "offsets.topic.replication.factor"
MIN_IN_SYNC: Final = "min.insync.replicas"
AUTO_CREATE: Final = "auto.create.topics.enable"
FLUSH_INTERVAL: Final = "log.flush.interval.messages"
BROKER_LIMIT: Final = "message.max.bytes"
VOTERS: Final = "controller.quorum.voters"
CONTROLLERS: Final = "controller.quorum.bootstrap.servers"
ZOOKEEPER: Final = "zookeeper.connect"
RACK: Final = "broker.rack"
ROLES: Final = "process.roles"
LISTENERS: Final = "listeners"
ADVERTISED: Final = "advertised.listeners"
PROTOCOL_MAP: Final = "listener.security.protocol.map"
CONTROLLER_NAMES: Final = "controller.listener.names"
INTER_BROKER_NAME: Final = "inter.broker.listener.name"
INTER_BROKER_PROTOCOL: Final = "security.inter.broker.protocol"
MECHANISMS: Final = "sasl.enabled.mechanisms"
INTER_BROKER_MECHANISM: Final = "sasl.mechanism.inter.broker.protocol"
CONTROLLER_MECHANISM: Final = "sasl.mechanism.controller.protocol"
TRANSACTIONS_FACTOR: Final = "transaction.state.log.replication.factor"
TRANSACTIONS_IN_SYNC: Final = "transaction.state.log.min.isr"
RETENTION_MS: Final = "log.retention.ms"
RETENTION_MINUTES: Final = "log.retention.minutes"
RETENTION_HOURS: Final = "log.retention.hours"
RETENTION_BYTES: Final = "log.retention.bytes"
OFFSETS_RETENTION: Final = "offsets.retention.minutes"
CLEANUP_POLICY: Final = "log.cleanup.policy"
UNCLEAN_ELECTION: Final = "unclean.leader.election.enable"
#: The user of a connection without a login.
ANONYMOUS: Final = "ANONYMOUS"
#: Kafka's defaults for the settings that momlint models.
DEFAULTS: Final = {
    DEFAULT_FACTOR: "1",
    OFFSETS_FACTOR: "3",
    MIN_IN_SYNC: "1",
    AUTO_CREATE: "true",
    FLUSH_INTERVAL: "",
    BROKER_LIMIT: "",  # It depends on the version.
    VOTERS: "",
    CONTROLLERS: "",
    ZOOKEEPER: "",
    TRANSACTIONS_FACTOR: "3",
    TRANSACTIONS_IN_SYNC: "2",
    RETENTION_MS: "",
    RETENTION_MINUTES: "",
    RETENTION_HOURS: "168",
    RETENTION_BYTES: "",
    OFFSETS_RETENTION: "10080",
    CLEANUP_POLICY: "delete",
    UNCLEAN_ELECTION: "false",
    ROLES: "",
    RACK: "",
    "node.id": "",
    "broker.id": "",
    "log.dirs": "",
    "log.dir": "/tmp/kafka-logs",
    LISTENERS: "PLAINTEXT://:9092",
    INTER_BROKER_PROTOCOL: "PLAINTEXT",
    MECHANISMS: "GSSAPI",
    INTER_BROKER_MECHANISM: "GSSAPI",
    CONTROLLER_MECHANISM: "GSSAPI",
    "authorizer.class.name": "",
    "super.users": "",
    "allow.everyone.if.no.acl.found": "false",
    "principal.builder.class": "",
    "ssl.principal.mapping.rules": "",
}


class ServerSetting(NamedTuple):
    """The value of a setting, or None if it is unknown. `name` spells the setting as it is at `location`."""

    text: str | None
    name: str
    location: Location
    #: The value with its placeholders, if only they make it unknown.
    template: str = ""

    def as_unknown(self) -> ServerSetting:
        """Return the setting after unread input may have replaced its value."""
        return ServerSetting(None, self.name, self.location)

    @property
    def number(self) -> int | None:
        """Return the value as a whole number, or None if it is not one."""
        return int(self.text) if self.text and re.fullmatch(r"[-+]?[0-9]{1,10}", self.text) else None

    @property
    def items(self) -> list[str]:
        """Return the comma-separated items of the value."""
        return [item.strip() for item in (self.text or "").split(",") if item.strip()]


def stated(value: Sourced, name: str) -> ServerSetting:
    """Return the setting `name` with a value from a file."""
    text, location = value.value.strip(), (value.file, value.span)
    # Wurstmeister's image replaces `_{NAME}` with the output of a command.
    if unknown_names(template := text.replace("_{", "${")):
        return ServerSetting(None, name, location, template)
    return ServerSetting(text, name, location)


def is_dynamic_default(key: str) -> bool:
    """Return whether a broker setting is a default of the topics that ``kafka-configs`` can change."""
    is_default = key in (MIN_IN_SYNC, UNCLEAN_ELECTION, BROKER_LIMIT) or key.startswith(("log.", "compression."))
    return is_default and not key.endswith((".hours", ".minutes", ".dir", ".dirs"))


def setting_at(broker: BrokerView, setting: ServerSetting) -> At:
    """Return the location of a setting in the texts of its broker."""
    file, span = setting.location
    number = [name for name, _ in broker.texts].index(file)
    return At(span.start.line - 1, span.start.column - 1, span.end.line - 1, span.end.column - 1, number)


class StartFault(NamedTuple):
    """Why a server does not start. `why` is a phrase, and `setting` is the one to change."""

    setting: ServerSetting
    why: str
    advice: str
    #: The settings that it contradicts.
    others: tuple[ServerSetting, ...] = ()
    #: Why the server may still start, as a clause that follows "unless".
    doubt: str = ""


class ChartServer(NamedTuple):
    """The settings that a chart's values give a server. They lack most of what the server needs to start."""

    settings: Mapping[str, Sourced]
    scram_users: Mapping[str, str]
    has_other_settings: bool


class ServerProcess(NamedTuple):
    """One running copy of a server's configuration."""

    name: str
    location: Location
    is_broker: bool = True
    is_controller: bool = False
    node_id: int | None = None
    data: DataFolder | None = None


class ManagedService(NamedTuple):
    """What a cloud service documents about a cluster that it runs."""

    #: These apply even if the other defaults are unknown. None stands for a value that the service does not document.
    defaults: Mapping[str, str | None] = {}
    placement: Placement = Placement()
    #: Set if the service fixes the number of replicas. It is the advice for a topic that needs another number.
    replicas_advice: str = ""
    #: The topic settings that it accepts even if its release of Kafka no longer has them.
    kept_settings: tuple[str, ...] = ()
    #: As in `Cluster`.
    has_stand_ins: bool = False


@dataclass(slots=True)
class KafkaServer(Settings):
    """A server's configuration, or that of a whole cluster that an operator declares.

    `location` is where a new setting would be added. If `variable_prefix` is set, a new setting is an environment
    variable with that prefix.
    """

    location: Location
    values: dict[str, ServerSetting] = field(default_factory=dict, repr=False)
    variable_prefix: str = ""
    #: The defaults that differ from Kafka's, or None if unread input may set anything that `values` lacks.
    defaults: Mapping[str, str | None] | None = None
    version: Version = CURRENT
    #: The first release of its image, which bounds an unknown `version`.
    oldest_version: Version = CURRENT
    #: Whether Kafka's own rules for starting and forming a cluster apply to `values`.
    is_validated: bool = True
    #: Whether its distribution has settings and classes that Apache Kafka lacks.
    extends_kafka: bool = False
    #: The keys that Kafka ignores because they are misspelt.
    misspelt: Mapping[str, Location] = field(default_factory=dict)
    #: The id with which its image formats the storage. The text is empty if the image generates one.
    cluster_id: ServerSetting | None = None
    #: The text of its JAAS file. It is empty if there is none, and None if that is unknown.
    login_file: str | None = field(default=None, repr=False)
    #: The passwords of the SCRAM users that its image creates.
    scram_users: Mapping[str, str] = field(default_factory=dict, repr=False)
    #: It is empty if the repository only creates topics on a cluster that runs elsewhere.
    processes: Sequence[ServerProcess] = ()
    #: Whether the packaging shows how many processes run it.
    has_all_replicas: bool = False
    #: Whether an operator or a chart states the whole cluster.
    is_declared: bool = False
    #: Whether its processes are the replicas of a Kubernetes workload.
    is_workload: bool = False
    #: Whether an init container writes the settings of each replica. `values` are those of the first.
    is_prepared: bool = False
    uses_zookeeper: bool = False
    #: Set if its operator runs a ZooKeeper that does not keep its data.
    volatile_zookeeper: Coordinator | None = None
    #: Set if its operator runs a known number of ZooKeeper servers.
    zookeeper_store: Store | None = None
    #: Set if the name of its data folder changes with its container.
    changing_name: StoreSetting | None = None
    #: Whether its container gets a new host name whenever it is recreated.
    has_random_host_name: bool = False
    requests: Sequence[ApiRequest] = ()
    authoriser: Authoriser = field(default_factory=Authoriser)
    #: How clients log in on each port. See `DeclaredListener.authentication`.
    logins: Mapping[int, str | None] = field(default_factory=dict)
    #: The ports of the listeners that advertise names which resolve only in their Kubernetes cluster.
    internal_ports: frozenset[int] = frozenset()
    #: The host names and addresses that each declared listener states, by its port.
    outer_names: Mapping[int, frozenset[str]] = field(default_factory=dict)
    #: The location of each `DeclaredListener.alternative_name`, by its port.
    alternative_names_at: Mapping[int, Location] = field(default_factory=dict)
    #: The Secret of each generated authority, by the port whose certificates it signs.
    authority_secrets: Mapping[int, str] = field(default_factory=dict)
    #: The ports on which the certificate of a client is its login.
    certificate_ports: frozenset[int] = frozenset()
    #: The name in its own certificate, if all its listeners have one key store.
    certificate: CertificateName | None = None
    #: Whether its settings have a user of that name, even in a value that a variable replaces.
    names_own_certificate: bool = False
    #: As in `DeclaredCluster`.
    has_user_resources: bool = False
    secret_prefix: str | None = ""
    possible: frozenset[tuple[str, str]] = frozenset()
    racks: Racks | None = None
    #: As in `KafkaImage`.
    other_server: str = ""
    service: ManagedService | None = None

    @property
    def distribution(self) -> str:
        """Return the name of a server that is not Kafka, or an empty string."""
        return self.other_server

    def get(self, key: str) -> ServerSetting:
        """Return the value in effect. A default is located at its misspelt key, or where the setting would go."""
        if key in self.values:
            return self.values[key]
        text = None if self.defaults is None else self.defaults.get(key, DEFAULTS.get(key, ""))
        if self.service is not None:
            text = self.service.defaults.get(key, text)
        attempts = (location for written, location in self.misspelt.items() if is_near(written, key, 2))
        return ServerSetting(text, self.spelt(key), next(attempts, self.location))

    def spelt(self, key: str) -> str:
        """Return the name under which the user sets a key."""
        if not self.variable_prefix:
            return key
        return self.variable_prefix + key.upper().replace("_", "__").replace("-", "___").replace(".", "_")

    def for_listener(self, listener: str, key: str) -> ServerSetting:
        """Return a security setting of one listener, which may override the general one."""
        return self.values.get(f"listener.name.{listener.lower()}.{key}") or self.get(key)

    @property
    def roles(self) -> frozenset[str] | None:
        """Return its KRaft roles, or None if they are unknown. A server that uses ZooKeeper has none."""
        roles = self.get(ROLES)
        return None if roles.text is None else frozenset(roles.items)

    @property
    def is_controller_only(self) -> bool:
        """Return whether it is known to be a controller and no broker."""
        return self.get(ROLES).items == ["controller"]

    @property
    def id_setting(self) -> ServerSetting:
        """Return the setting that gives its id. Kafka treats the two keys as synonyms."""
        return self.values.get("node.id") or self.values.get("broker.id") or self.get("node.id")

    @property
    def voters(self) -> dict[int, Address]:
        """Return the address of each static voter whose entry is valid."""
        entries = (re.fullmatch(r"([-+]?[0-9]{1,10})@(.+:[0-9]{1,5})", item) for item in self.get(VOTERS).items)
        return {int(entry[1]): read_address(entry[2], TOP) for entry in entries if entry}

    @property
    def node_id(self) -> int | None:
        """Return the id of a single process, unless it is unknown or generated."""
        numbers = (self.get(key).number for key in ("node.id", "broker.id"))
        return next((number for number in numbers if number is not None and number >= 0), None)

    @property
    def log_folders(self) -> ServerSetting:
        """Return the setting that lists the data folders."""
        log_dirs = self.get("log.dirs")
        if log_dirs.text != "":
            return log_dirs
        return self.values.get("log.dir") or log_dirs._replace(text=self.get("log.dir").text)

    def coordinators(self) -> Iterator[Address]:
        """Yield the known addresses of the controllers, or of ZooKeeper. ZooKeeper's have the cluster's path."""
        for key in (VOTERS, CONTROLLERS):
            yield from (read_address(item.rpartition("@")[2], TOP) for item in self.get(key).items)
        if self.roles:
            return
        servers, _, path = (self.get(ZOOKEEPER).text or "").rpartition("://")[2].partition("/")
        for server in filter(None, servers.split(",")):
            address = read_address(server, TOP)
            yield address._replace(port=address.port or 2181, path=path.strip("/"))
