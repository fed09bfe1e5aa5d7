"""Describes the container images of a Kafka server: their variables, files, defaults and versions."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Final, NamedTuple

from momlint.base.versions import CURRENT, Version, parse_version
from momlint.readers.formats.containers import Container
from momlint.readers.products.data_folders import FolderLayout
from momlint.readers.products.kafka.model.servers import (
    ADVERTISED,
    AUTO_CREATE,
    CONTROLLER_NAMES,
    INTER_BROKER_NAME,
    LISTENERS,
    OFFSETS_FACTOR,
    PROTOCOL_MAP,
    ROLES,
    TRANSACTIONS_FACTOR,
    TRANSACTIONS_IN_SYNC,
    VOTERS,
    ZOOKEEPER,
)

#: The settings of Kafka's sample ``server.properties`` files, from which several images start.
_SAMPLE: Final = {OFFSETS_FACTOR: "1", TRANSACTIONS_FACTOR: "1", TRANSACTIONS_IN_SYNC: "1"}
_SINGLE_NODE: Final = {
    **_SAMPLE,
    ROLES: "broker,controller",
    "node.id": "1",
    VOTERS: "1@localhost:9093",
    LISTENERS: "PLAINTEXT://:9092,CONTROLLER://:9093",
    ADVERTISED: "PLAINTEXT://localhost:9092",
    CONTROLLER_NAMES: "CONTROLLER",
    INTER_BROKER_NAME: "PLAINTEXT",
    "log.dirs": "/tmp/kraft-combined-logs",
}
#: The Kafka release in each Confluent Platform release before 5.0.
_EARLY_CONFLUENT: Final = {(3, 0): (0, 10), (3, 1): (0, 10), (3, 2): (0, 10), (3, 3): (0, 11)}
#: The Kafka release in the first Confluent Platform release of each later series. Their minor numbers rise together.
_CONFLUENT_SERIES: Final = {4: (1, 0), 5: (2, 0), 6: (2, 6), 7: (3, 0), 8: (4, 0)}


class VariableRule(NamedTuple):
    """A test in a start script, which exits unless the value of `variable` matches `pattern`.

    An unset variable counts as empty. The releases `since` and `before` are Kafka's, and not the image's.
    """

    variable: str
    pattern: str = ".+"
    #: The test runs only if each of these variables matches its pattern.
    when: Mapping[str, str] = {}
    since: tuple[int, ...] = ()
    before: tuple[int, ...] = ()
    #: Replaces the advice to set or to remove the variable.
    advice: str = ""


class KafkaImage(NamedTuple):
    """An image whose start script writes each variable with `prefix` to the server's configuration.

    With an empty prefix, it writes only its `templates`.
    """

    repositories: str
    prefix: str = "KAFKA_"
    #: The defaults that differ from Kafka's, or None if they are unknown.
    defaults: Mapping[str, str | None] | None = None
    #: The files that the script starts from instead of its defaults.
    base_files: tuple[str, ...] = ()
    #: A file that the script uses as it is, without the variables.
    final_file: str = ""
    layout: FolderLayout = FolderLayout()
    #: Whether the script binds the advertised ports if no variable sets the listeners.
    derives_listeners: bool = False
    #: The settings if no variable and no file gives any.
    unconfigured: Mapping[str, str] | None = None
    #: Whether its default command starts a server, or tries to, without any variable.
    starts_by_default: bool = False
    #: Whether an empty variable gives an empty setting. Otherwise it counts as unset.
    writes_empty_values: bool = False
    #: The variables that hold the cluster id, and the id without them. That is empty if the script generates one.
    cluster_id_variables: tuple[str, ...] = ("CLUSTER_ID", "KAFKA_KRAFT_CLUSTER_ID", "KAFKA_CLUSTER_ID")
    cluster_id: str | None = None
    #: Whether it formats the storage without initial controllers, so that a controller needs static voters.
    needs_static_voters: bool = False
    #: The tests of its start script, or None if they are unknown.
    rules: tuple[VariableRule, ...] | None = None
    #: The settings that the script builds from other variables, in Compose's syntax. Those with `prefix` override them.
    #: The script also writes settings that are not listed, so Kafka's rules for starting are not applied.
    templates: Mapping[str, str] = {}
    #: Matches the commands that start its server, besides the usual start scripts.
    start_command: str = "(?!)"
    #: Names ``(broker, server, container, context) -> None``, which reads the settings instead of `prefix` and files.
    translate: str = ""
    #: The name of a server that only speaks Kafka's protocol. It has other rules for starting and forming a cluster.
    other_server: str = ""
    #: As in `KafkaServer`.
    extends_kafka: bool = False
    #: The packages that only a commercial edition has, by the name of the image that lacks them.
    lacked_packages: Mapping[str, tuple[str, ...]] = {}
    oldest_version: Version = CURRENT


USE_KRAFT: Final = "configure KRaft, or pin an image of Kafka 3, which still supports ZooKeeper"
_ROLES, _ADVERTISED = "KAFKA_PROCESS_ROLES", "KAFKA_ADVERTISED_LISTENERS"
_WITH_TLS: Final = {_ADVERTISED: ".*SSL://.*"}
_WITH_CERTIFICATES: Final = {"KAFKA_SSL_CLIENT_AUTH": ".*(?:required|requested).*", **_WITH_TLS}
#: Confluent's ``configure`` script has these tests too.
_APACHE_RULES: Final = (
    VariableRule(_ADVERTISED, "", {_ROLES: "controller"}, since=(3, 4)),
    VariableRule("KAFKA_SSL_KEYSTORE_FILENAME", when=_WITH_TLS),
    VariableRule("KAFKA_SSL_KEY_CREDENTIALS", when=_WITH_TLS),
    VariableRule("KAFKA_SSL_KEYSTORE_CREDENTIALS", when=_WITH_TLS),
    VariableRule("KAFKA_SSL_TRUSTSTORE_FILENAME", when=_WITH_CERTIFICATES),
    VariableRule("KAFKA_SSL_TRUSTSTORE_CREDENTIALS", when=_WITH_CERTIFICATES),
    VariableRule(
        "KAFKA_OPTS",
        when={_ADVERTISED: ".*SASL_.*://.*"},
        advice="name the JAAS file in it, or give the listener a name without `SASL_`",
    ),
)
_CONFLUENT_RULES: Final = (
    VariableRule("KAFKA_ZOOKEEPER_CONNECT", before=(3, 4), advice="set it, or use release 7.4 or later for KRaft"),
    VariableRule("KAFKA_ZOOKEEPER_CONNECT", when={_ROLES: ""}, before=(4,), advice=f"set it, or set `{_ROLES}`"),
    VariableRule(_ROLES, since=(4,), advice=USE_KRAFT),
    VariableRule("CLUSTER_ID", when={_ROLES: ".+"}, advice="give all servers one id from `kafka-storage random-uuid`"),
    VariableRule(_ADVERTISED, when={_ROLES: "(?!controller$).*"}),
    *(
        VariableRule(f"KAFKA_{name}", "", advice=f"remove it, and state the address in `{_ADVERTISED}`")
        for name in ("ADVERTISED_PORT", "ADVERTISED_HOST", "HOST", "PORT")
    ),
    *_APACHE_RULES,
)
_BITNAMI_ROLES, _BITNAMI_ZOOKEEPER = "KAFKA_CFG_PROCESS_ROLES", "KAFKA_CFG_ZOOKEEPER_CONNECT"
_BITNAMI_RULES: Final = (
    VariableRule(
        "ALLOW_PLAINTEXT_LISTENER",
        "(?i)yes|true|1",
        dict.fromkeys(("KAFKA_CFG_LISTENERS", "KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP"), "(?!.*(?:SSL|SASL)).*"),
        since=(2,),
        before=(3, 2),
        advice="secure the listeners, or set it to `yes` for development",
    ),
    VariableRule(
        _BITNAMI_ZOOKEEPER,
        "",
        {_BITNAMI_ROLES: ".+", "KAFKA_CFG_ZOOKEEPER_METADATA_MIGRATION_ENABLE": "(?i)(?!yes$|true$|1$).*"},
        since=(3, 6),
        before=(4,),
    ),
    VariableRule("KAFKA_CFG_NODE_ID", when={_BITNAMI_ROLES: ".+"}, since=(3, 6)),
    VariableRule("KAFKA_TLS_TYPE", "JKS|PEM|", since=(3,), advice="write `JKS` or `PEM`"),
    VariableRule(
        "KAFKA_TLS_CLIENT_AUTH",
        "none|requested|required|",
        since=(3,),
        advice="write `none`, `requested` or `required`",
    ),
)

_CONFLUENT_LAYOUT: Final = FolderLayout(
    ("/etc/kafka/secrets", "/var/log/kafka"), image_volumes=("/var/lib/kafka/data",)
)
APACHE: Final = KafkaImage(
    r"apache/kafka(?:-native)?",
    defaults={},
    base_files=("/mnt/shared/config/server.properties",),
    layout=FolderLayout(("/etc/kafka/secrets", "/mnt/shared/config"), image_volumes=("/var/lib/kafka/data",)),
    derives_listeners=True,
    unconfigured=_SINGLE_NODE,
    starts_by_default=True,
    writes_empty_values=True,
    cluster_id_variables=("CLUSTER_ID",),
    cluster_id="5L6g3nShT-eMCtK--X86sw",
    needs_static_voters=True,
    rules=(
        VariableRule(
            _ROLES, when={"KAFKA_ZOOKEEPER_CONNECT": ".+"}, advice="configure KRaft, which is this image's only mode"
        ),
        *_APACHE_RULES,
    ),
    oldest_version=Version((3, 7), "the first release of the image"),
)
CONFLUENT: Final = KafkaImage(
    r"confluentinc/cp-(?:kafka|server|enterprise-kafka)",
    defaults={"log.dirs": "/var/lib/kafka/data"},
    layout=_CONFLUENT_LAYOUT,
    derives_listeners=True,
    starts_by_default=True,
    writes_empty_values=True,
    cluster_id_variables=("CLUSTER_ID",),
    needs_static_voters=True,
    rules=_CONFLUENT_RULES,
    extends_kafka=True,
    lacked_packages={"cp-kafka": ("io.confluent.metrics.reporter.", "io.confluent.kafka.security.authorizer.")},
)
CONFLUENT_LOCAL: Final = KafkaImage(
    r"confluentinc/confluent-local",
    defaults={
        **_SINGLE_NODE,
        VOTERS: "1@localhost:29093",
        LISTENERS: "PLAINTEXT://localhost:29092,CONTROLLER://localhost:29093,PLAINTEXT_HOST://0.0.0.0:9092",
        ADVERTISED: "PLAINTEXT://localhost:29092,PLAINTEXT_HOST://localhost:9092",
        PROTOCOL_MAP: "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT",
    },
    layout=_CONFLUENT_LAYOUT,
    starts_by_default=True,
    cluster_id_variables=("CLUSTER_ID",),
    cluster_id="4L6g3nShT-eMCtK--X86sw",
    extends_kafka=True,
)
BITNAMI: Final = KafkaImage(
    repositories=r"bitnami(?:legacy)?/kafka",
    prefix="KAFKA_CFG_",
    defaults={**_SAMPLE, "log.dirs": "/bitnami/kafka/data"},
    base_files=("/opt/bitnami/kafka/config/server.properties", "/opt/bitnami/kafka/conf/server.properties"),
    final_file="/bitnami/kafka/config/server.properties",
    layout=FolderLayout(("/opt/bitnami/kafka/config", "/opt/bitnami/kafka/logs", "/bitnami/kafka/config")),
    starts_by_default=True,
    cluster_id_variables=("KAFKA_KRAFT_CLUSTER_ID", "KAFKA_CLUSTER_ID"),
    cluster_id="",
    rules=_BITNAMI_RULES,
)
WURSTMEISTER: Final = KafkaImage(
    r"wurstmeister/kafka",
    defaults=_SAMPLE,
    base_files=("/opt/kafka/config/server.properties",),
    layout=FolderLayout(image_volumes=("/kafka",)),
)
#: These images have their own configuration, which differs between their releases.
_OWN_DEFAULTS: Final = dict.fromkeys((*_SAMPLE, LISTENERS, ADVERTISED, PROTOCOL_MAP, AUTO_CREATE, "log.dirs"))
_TEMPLATED: Final = (
    KafkaImage(
        r"debezium/kafka",
        defaults=_OWN_DEFAULTS,
        starts_by_default=True,
        start_command="start$",
        templates={
            LISTENERS: "PLAINTEXT://${KAFKA_HOST_NAME:-${HOST_NAME:-}}:${KAFKA_PORT:-${PORT:-9092}}",
            ADVERTISED: "PLAINTEXT://${KAFKA_ADVERTISED_HOST_NAME:-${ADVERTISED_HOST_NAME}}"
            ":${KAFKA_ADVERTISED_PORT:-${ADVERTISED_PORT:-9092}}",
            ZOOKEEPER: "${ZOOKEEPER_CONNECT}",
        },
    ),
    KafkaImage(
        r"eventuateio/eventuate-kafka",
        prefix="",
        defaults=_OWN_DEFAULTS,
        starts_by_default=True,
        templates={
            LISTENERS: "${KAFKA_LISTENERS}",
            ADVERTISED: "${KAFKA_ADVERTISED_LISTENERS}",
            PROTOCOL_MAP: "${KAFKA_LISTENER_SECURITY_PROTOCOL_MAP}",
            OFFSETS_FACTOR: "${KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR}",
            ZOOKEEPER: "${KAFKA_ZOOKEEPER_CONNECT}",
        },
    ),
    KafkaImage(
        r"spotify/kafka",
        prefix="",
        defaults=_OWN_DEFAULTS,
        starts_by_default=True,
        start_command="supervisord",
        templates={
            LISTENERS: "PLAINTEXT://:9092",
            ADVERTISED: "PLAINTEXT://${ADVERTISED_HOST}:${ADVERTISED_PORT:-9092}",
        },
    ),
    KafkaImage(
        r"(?:lensesio|landoop)/fast-data-dev",
        defaults=_OWN_DEFAULTS,
        starts_by_default=True,
        templates={
            LISTENERS: "PLAINTEXT://:${BROKER_PORT:-9092}${ENABLE_SSL:+,SSL://:${BROKER_SSL_PORT}}",
            ADVERTISED: "PLAINTEXT://${ADV_HOST}:${BROKER_PORT:-9092}",
        },
    ),
)
_REDPANDA: Final = KafkaImage(
    r"redpanda",
    layout=FolderLayout(("/etc/redpanda",), image_volumes=("/var/lib/redpanda/data",)),
    starts_by_default=True,
    start_command=r"(?:\S*/entrypoint\.sh )?(?:\S*rpk )?(?:(?:\S*redpanda )?start\b|\S*redpanda -.*redpanda-cfg)",
    translate="momlint.readers.products.kafka.nodes.redpanda:translate",
    other_server="Redpanda",
    extends_kafka=True,
)
#: Any other image that is named like a server. It may be a copy of one of the above.
OTHER: Final = KafkaImage(r"kafka|kafka-(?:broker|server|kraft|native)|cp-kafka|cp-server", extends_kafka=True)
_IMAGES: Final = (APACHE, CONFLUENT, CONFLUENT_LOCAL, BITNAMI, WURSTMEISTER, *_TEMPLATED, _REDPANDA, OTHER)


def image_of(container: Container) -> KafkaImage | None:
    """Return the server image that a container runs, on any registry."""
    repository = container.repository
    named = next((image for image in _IMAGES if re.search(rf"(?:^|/)(?:{image.repositories})$", repository)), None)
    if (named and named is not OTHER) or "kafka" not in container.image_name:
        return named
    # A custom build or a mirrored image keeps the paths of its base image.
    paths = {*container.paths, *(mount.value for mount in container.opaque)}
    bases = (BITNAMI,) if named else _IMAGES
    for image in bases:
        if not paths.isdisjoint(image.base_files):
            return OTHER._replace(prefix=image.prefix, base_files=image.base_files)
    return named


def version_of(container: Container, image: KafkaImage | None) -> Version:
    """Return the version of Kafka in an image. The result has no numbers if the tag does not show it."""
    tag = container.image.partition("@")[0].rpartition("/")[2].partition(":")[2]
    if image is WURSTMEISTER:
        # The tag starts with the version of Scala. The image has had no release since 2.8.1.
        return parse_version(re.sub(r"^2\.1[0-9]-", "", tag) if tag[:1].isdigit() else "2.8.1", "the image tag")
    version = parse_version(tag, "the image tag")
    if image in (CONFLUENT, CONFLUENT_LOCAL) and version.numbers:
        return version._replace(numbers=_in_confluent(*version.numbers[:2]))
    return version if image in (APACHE, BITNAMI) else CURRENT


def _in_confluent(major: int, minor: int | None = None) -> tuple[int, ...]:
    """Return the version of Kafka in a release of Confluent Platform, or () if it is unknown."""
    if major > max(_CONFLUENT_SERIES):
        return (major - 4,)
    if major not in _CONFLUENT_SERIES:
        return _EARLY_CONFLUENT.get((major, minor or 0), ())
    kafka_major, first_minor = _CONFLUENT_SERIES[major]
    return (kafka_major,) if minor is None else (kafka_major, first_minor + minor)
