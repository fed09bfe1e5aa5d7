"""The records in which a packaging (an operator, chart or script) describes a Kafka cluster, its topics and its users.

A cluster is a `DeclaredCluster` in `Container.declared`. Topics and users reach it as `ApiRequest` records that imitate
a REST API, such as ``PUT topics/orders``. The constants below are the first segments of those paths. A value that the
repository does not show is a placeholder, such as ``${NAME}``.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Final, NamedTuple

from momlint.base.versions import CURRENT, Version
from momlint.model.facts.stores import Coordinator, DataFolder, Racks, Store
from momlint.readers.formats.containers import ApiRequest
from momlint.readers.products.kafka.model.acls import Authoriser
from momlint.readers.products.kafka.model.servers import ManagedService
from momlint.source.placeholders import unknown_names
from momlint.source.values import Scalar, Table, table_of, text_at

#: The first segment of the path of a request for a topic. The second is the topic's name.
TOPICS: Final = "topics"
#: The same for a change of a server's ``configs``. The second segment is its id, and is empty for all servers.
BROKERS: Final = "brokers"
#: A ``KafkaUser``, named by the second segment. The body has its ``authentication`` and all its ``acls``.
USERS: Final = "users"
#: Some ``acls`` of the principal in the second segment.
ACLS: Final = "acls"
#: The same from a ``kafka-acls`` command. A script rarely has all ACLs of a user with a password, so ``check`` reads
#: these only for certificates.
ACL_COMMANDS: Final = "acl-commands"
#: The second segment is the path of the key store with which a command logs in.
KEY_STORES: Final = "key-stores"
#: The second segment is a Secret, which has the login of the body's ``user`` and lies in its ``namespace``.
SECRETS: Final = "secrets"
#: A resource that no operator applies. The body has its ``kind``, and any misspelt ``label`` with its ``cluster``.
STRAYS: Final = "strays"
#: The key that stands for the configs which unread input may give a topic.
UNREAD_CONFIG: Final = "${config}"
_UNKNOWN: Final = "${value}"


class DeclaredMember(NamedTuple):
    """One server of a cluster. `name` is the name of its pod, at the setting that starts it."""

    name: Scalar
    is_broker: bool = True
    is_controller: bool = False
    #: Its ``node.id`` or ``broker.id``, to which a replica assignment refers.
    node_id: int | None = None
    data: DataFolder | None = None


class DeclaredListener(NamedTuple):
    """A listener for clients."""

    name: Scalar
    port: int
    uses_tls: bool | None = None
    #: Strimzi's type, such as ``tls`` or ``scram-sha-512``. It is empty if clients do not log in, and None if unknown.
    authentication: str | None = None
    authentication_at: Scalar | None = None
    #: Whether it advertises names that resolve only in its Kubernetes cluster.
    is_internal: bool = False
    #: The host names and addresses that it states.
    outer_names: frozenset[str] = frozenset()
    #: The first of the names that it adds to its certificate.
    alternative_name: Scalar | None = None
    #: The Secret of the authority that signs its certificates, if the operator generates that authority.
    authority_secret: str = ""


class EntityOperators(NamedTuple):
    """What applies the requests whose body has ``declared_by``, which is ``KafkaTopic`` or ``KafkaUser``."""

    at: Scalar
    #: The fields of ``entityOperator`` that are absent, and that no standalone operator replaces.
    missing: tuple[str, ...]
    refuses_acls: bool
    #: The files that are certainly applied with the cluster, and those that have another cluster of its name.
    own_files: tuple[str, ...]
    namesake_files: tuple[str, ...]


class DeclaredCluster(NamedTuple):
    """A whole cluster. Without a controller among its members, it uses ZooKeeper or controllers elsewhere."""

    name: Scalar
    members: Sequence[DeclaredMember]
    #: The server settings by their names in ``server.properties``, and where a new setting would be added.
    settings: Mapping[str, Scalar] = {}
    settings_at: Scalar | None = None
    #: The defaults of the operator or chart that differ from Kafka's.
    defaults: Mapping[str, str] = {}
    #: False if unread input may set further settings, so that no default is certain.
    has_all_settings: bool = True
    is_size_known: bool = True
    version: Version = CURRENT
    listeners: Sequence[DeclaredListener] = ()
    #: The host names that clients use, besides those of the Services that lead to the container.
    hosts: frozenset[str] = frozenset()
    uses_zookeeper: bool = False
    #: Set if its operator runs a ZooKeeper that does not keep its data.
    volatile_zookeeper: Coordinator | None = None
    #: Set if its operator runs a known number of ZooKeeper servers.
    zookeeper_store: Store | None = None
    #: Whether clients can use no port besides those of `listeners`.
    has_all_listeners: bool = False
    authoriser: Authoriser = Authoriser()
    #: Whether ``KafkaUser`` resources hold its ACLs.
    has_user_resources: bool = False
    #: What the name of a user's Secret starts with, or None if that is unknown.
    secret_prefix: str | None = ""
    #: Pairs of `TOPICS` or `USERS` and a name, for the resources in other files that may belong to the cluster.
    possible: frozenset[tuple[str, str]] = frozenset()
    entity_operators: EntityOperators | None = None
    #: Set if the operator writes ``broker.rack`` itself.
    racks: Racks | None = None
    service: ManagedService | None = None


class DeclaredTopic(NamedTuple):
    """A topic. A missing `replication_factor`, or -1, means the default of the cluster."""

    name: Scalar
    partitions: Scalar | None = None
    replication_factor: Scalar | None = None
    #: The node ids that hold each partition, as ``kafka-topics`` writes them: ``1:2,2:3``.
    replica_assignment: Scalar | None = None
    configs: Mapping[str, Scalar] = {}
    #: The kind of its custom resource, if it has one.
    declared_by: Scalar | None = None
    #: Set if the tool that creates it places its replicas without regard to racks.
    ignores_racks: Scalar | None = None
    #: Set if its resource only remains because removing it would delete the records.
    retired_by: Scalar | None = None
    #: Set if its operator ignores its resource for now.
    paused_by: Scalar | None = None

    @property
    def unread_config(self) -> Scalar | None:
        """Return the input that may give it any config."""
        return next((value for key, value in self.configs.items() if unknown_names(key)), None)


def topic_request(topic: DeclaredTopic, method: str = "POST", *, is_certain: bool = True) -> ApiRequest:
    """Return the request for a topic.

    ``POST`` creates it unless it exists. ``PUT`` replaces it. ``PATCH`` changes the stated values of an existing
    topic, and an empty value removes a config. ``DELETE`` removes the topic.
    """
    fields = {
        "partitions": topic.partitions,
        "replication_factor": topic.replication_factor,
        "replica_assignment": topic.replica_assignment,
        "declared_by": topic.declared_by,
        "ignores_racks": topic.ignores_racks,
        "retired_by": topic.retired_by,
        "paused_by": topic.paused_by,
    }
    body = table_of(**{key: value for key, value in fields.items() if value is not None})
    body.put(topic.name.with_value("configs"), table_of(**topic.configs))
    return ApiRequest(method, (topic.name.with_value(TOPICS), topic.name), body, topic.name, is_certain=is_certain)


def kept_requests(kept: Table | None) -> list[ApiRequest]:
    """Return the requests for the topics of an earlier revision, which exist before any command runs."""
    entries = kept.entries(TOPICS) if kept else ()
    names = ((entry, entry["name"]) for entry in entries if isinstance(entry, Table))
    return [
        ApiRequest("POST", (name.with_value(TOPICS), name), entry, name)
        for entry, name in names
        if isinstance(name, Scalar)
    ]


def declared_topics(requests: Iterable[ApiRequest]) -> dict[str, DeclaredTopic]:
    """Return the topics that exist after the requests, by name. A value that a request may change becomes unknown."""
    topics: dict[str, DeclaredTopic] = {}
    certain: set[str] = set()
    for request in requests:
        if len(request.path) != 2 or request.path[0].value != TOPICS:
            continue
        stated = _topic_of(request)
        name = stated.name.value
        if request.method == "DELETE":
            if request.is_certain:
                topics.pop(name, None)
                certain.discard(name)
        elif request.method == "PATCH":
            topics[name] = _changed(topics.get(name) or _unknown(stated.name), stated, is_certain=request.is_certain)
        elif not request.is_certain:
            topics.setdefault(name, _unknown(stated.name))
        elif request.method == "PUT" or name not in certain:
            topics[name] = stated
            certain.add(name)
    return topics


def retired_topics(requests: Iterable[ApiRequest]) -> set[str]:
    """Return the names of the topics that only retired resources declare."""
    is_retired: dict[str, bool] = {}
    for request in requests:
        if len(request.path) == 2 and request.path[0].value == TOPICS:
            name = request.path[1].value
            is_retired[name] = is_retired.get(name, True) and bool(text_at(request.body, "retired_by"))
    return {name for name in is_retired if is_retired[name]}


def changed_defaults(requests: Iterable[ApiRequest]) -> dict[str, Scalar]:
    """Return the server settings that requests change at run time. A change of only one server makes one unknown."""
    changed: dict[str, Scalar] = {}
    for request in requests:
        if len(request.path) == 2 and request.path[0].value == BROKERS:
            is_general = request.is_certain and not request.path[1].value
            for key, value in _topic_of(request).configs.items():
                changed[key] = value if is_general else value.with_value(_UNKNOWN)
    return {key: value for key, value in changed.items() if value.value}


def unread_configs(placeholder: Scalar) -> dict[str, Scalar]:
    """Return the configs that momlint models, for a topic whose own are unknown."""
    return dict.fromkeys(("min.insync.replicas", "retention.ms", UNREAD_CONFIG), placeholder)


def _unknown(name: Scalar) -> DeclaredTopic:
    unknown = name.with_value(_UNKNOWN)
    return DeclaredTopic(name, replication_factor=unknown, configs=unread_configs(unknown))


def _topic_of(request: ApiRequest) -> DeclaredTopic:
    body = request.body if isinstance(request.body, Table) else Table()
    configs = {key: value for key, value in body.table("configs").items() if isinstance(value, Scalar)}
    numbers = map(body.scalar, ("partitions", "replication_factor", "replica_assignment"))
    partitions, replication_factor, replica_assignment = numbers
    topic = DeclaredTopic(request.path[1], partitions, replication_factor, replica_assignment, configs)
    return topic._replace(ignores_racks=body.scalar("ignores_racks"))


def _changed(topic: DeclaredTopic, change: DeclaredTopic, *, is_certain: bool) -> DeclaredTopic:
    """Apply a change of partitions or configs. If it may not be made, the configs that it sets become unknown."""
    stated = {key: value if is_certain else value.with_value(_UNKNOWN) for key, value in change.configs.items()}
    configs = {key: value for key, value in {**topic.configs, **stated}.items() if value.value}
    return topic._replace(partitions=change.partitions or topic.partitions, configs=configs)
