"""States the settings that a proof may need of each product, with their defaults.

The defaults are those of Kafka 4.4, MirrorMaker 3.9, RabbitMQ 4.2 and Mosquitto 2.0.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from momlint.model.facts.queue_limits import OFFSETS_RETENTION, QUEUE_RULES, Amount
from momlint.model.facts.settings import ProductSetting

#: The conditions under which the product's own topics and queues are replicated like those of the design.
TOPICS_AS_DESIGNED: Final = "topics-as-designed"
QUEUES_AS_DESIGNED: Final = "queues-as-designed"


class InternalTopic(NamedTuple):
    """The settings of a topic that Kafka creates for itself. Without a `minimum`, that of its brokers applies."""

    replicas: ProductSetting
    minimum: ProductSetting | None = None


def _kafka(name: str, default: int, reason: str, only_with: str = "") -> ProductSetting:
    return ProductSetting("kafka", name, default, TOPICS_AS_DESIGNED, reason, only_with=only_with)


def _coordinator_topic(prefix: str, feature: str) -> InternalTopic:
    """Return the settings of a topic that has its own minimum, and that only one feature uses."""
    replicas = f"{feature} stop if their state lacks the brokers to be created, or the replicas to stay writable"
    minimum = f"{feature} stop if a failure leaves their state fewer replicas than this"
    return InternalTopic(
        _kafka(f"{prefix}.replication.factor", 3, replicas, feature), _kafka(f"{prefix}.min.isr", 2, minimum, feature)
    )


KAFKA_OFFSETS: Final = InternalTopic(
    _kafka(
        "offsets.topic.replication.factor",
        3,
        "consumer groups stop if their offsets topic cannot be created, or falls below the brokers' minimum",
    )
)
KAFKA_TRANSACTIONS: Final = _coordinator_topic("transaction.state.log", "transactions")
KAFKA_SHARE_GROUPS: Final = _coordinator_topic("share.coordinator.state.topic", "share groups")
KAFKA_TOPIC_REPLICAS: Final = _kafka(
    "replication.factor", 1, "a client that finds no topic creates it with the brokers' default replicas"
)
KAFKA_TOPIC_MINIMUM: Final = _kafka(
    "min.insync.replicas", 1, "MirrorMaker does not copy this setting, so one replica could acknowledge a record alone"
)
KAFKA_DEFAULT_REPLICAS: Final = _kafka(
    "default.replication.factor", 1, "the topics of a wildcard get these replicas when a client creates them"
)
KAFKA_DEFAULT_MINIMUM: Final = _kafka(
    "min.insync.replicas", 1, "the topics of a wildcard have no minimum of their own, and take this one"
)
#: The seconds for which Kafka keeps records, and the offsets of a group without members.
KAFKA_DEFAULT_RETENTION: Final = 7 * 86_400


def retention_ms(seconds: Amount) -> str:
    """Return the value of Kafka's ``retention.ms`` for a time."""
    return QUEUE_RULES["kafka"].max_age.text(seconds)


KAFKA_TOPIC_RETENTION: Final = ProductSetting(
    "kafka",
    "retention.ms",
    retention_ms(KAFKA_DEFAULT_RETENTION),
    "backlog-limits",
    "the first messages of an outage would expire before its end",
    accepts="higher",
)
KAFKA_BROKER_RETENTION: Final = KAFKA_TOPIC_RETENTION._replace(
    name="log.retention.ms", reason="the topics of a wildcard take this retention, which must outlast an outage"
)
KAFKA_OFFSETS_RETENTION: Final = KAFKA_TOPIC_RETENTION._replace(
    name=OFFSETS_RETENTION.name,
    default=OFFSETS_RETENTION.text(KAFKA_DEFAULT_RETENTION),
    reason="a group that is away for longer loses its offsets, and then skips the records of its outage",
)
KAFKA_ACKS: Final = ProductSetting(
    "kafka",
    "acks",
    "all",
    "acks-all",
    "otherwise a record is acknowledged before the other replicas have it",
    default_since="Kafka 3.0",
)
KAFKA_OFFSET_RESET: Final = ProductSetting(
    "kafka",
    "auto.offset.reset",
    "latest",
    "failover-clients",
    "a group has no offsets in a new partition or at a standby, and would skip the earlier records there",
)
KAFKA_SHARE_OFFSET_RESET: Final = KAFKA_OFFSET_RESET._replace(name="share.auto.offset.reset", only_with="share groups")

MIRROR_REPLICAS: Final = _kafka("replication.factor", 2, "MirrorMaker creates each mirrored topic with these replicas")
#: The topics of MirrorMaker's workers. A dedicated MirrorMaker has them at both ends of a flow.
MIRROR_STORAGE: Final = tuple(
    InternalTopic(_kafka(f"{name}.storage.replication.factor", 3, f"MirrorMaker stops without its {name} topic"))
    for name in ("config", "offset", "status")
)
MIRROR_OFFSET_SYNCS: Final = InternalTopic(
    _kafka(
        "offset-syncs.topic.replication.factor",
        3,
        "MirrorMaker cannot translate the offsets of consumers without this topic at the source",
        only_with="offset translation",
    )
)
MIRROR_CHECKPOINTS: Final = InternalTopic(
    _kafka("checkpoints.topic.replication.factor", 3, "the target needs room for the topic of translated offsets")
)
MIRROR_HEARTBEATS: Final = InternalTopic(
    _kafka("heartbeats.topic.replication.factor", 3, "the target needs room for the topic of heartbeats")
)
MIRROR_REFRESH: Final = ProductSetting(
    "kafka",
    "refresh.topics.interval.seconds",
    600,
    "mirror-workers",
    "a worker that starts while its source is down finds no topics, and waits this long before it looks again",
)
MIRROR_SYNC_CONFIGS: Final = ProductSetting(
    "kafka",
    "sync.topic.configs.enabled",
    "true",
    "backlog-limits",
    "otherwise MirrorMaker overwrites the retention of a mirror with that of its source",
)
MIRROR_EXCLUDED_CONFIGS: Final = ProductSetting(
    "kafka",
    "config.properties.exclude",
    None,
    "backlog-limits",
    "otherwise MirrorMaker creates the mirrors of a wildcard with the retention of their sources",
)
#: Covers the default of `MIRROR_EXCLUDED_CONFIGS`, which any value replaces.
MIRROR_UNCOPIED_CONFIGS: Final = (
    ".*[.]replication[.]throttled[.]replicas, message[.]timestamp[.].*, unclean[.]leader[.]election[.]enable, "
    "min[.]insync[.]replicas"
)
MIRROR_TOPICS: Final = ProductSetting(
    "kafka", "topics", None, "link-settings", "MirrorMaker takes regular expressions, in which a dot matches any sign"
)
MIRROR_EXCLUDED_TOPICS: Final = MIRROR_TOPICS._replace(name="topics.exclude")
MIRROR_INTERNAL_REST: Final = ProductSetting(
    "kafka",
    "dedicated.mode.enable.internal.rest",
    "false",
    "mirror-workers",
    "several workers need it to pass the configuration of their tasks to each other",
    only_with="a dedicated MirrorMaker",
)

RABBITMQ_DELIVERY_MODE: Final = ProductSetting(
    "rabbitmq", "delivery_mode", 1, "persistent-messages", "a classic queue drops transient messages when it restarts"
)
RABBITMQ_CONFIRMS: Final = ProductSetting(
    "rabbitmq",
    "confirm.select",
    "off",
    "persistent-messages",
    "without publisher confirms, a producer does not learn that a message was lost, and cannot send it again",
)

MQTT_PUBLISHER_QOS: Final = ProductSetting(
    "", "qos", 0, "durable-sessions", "no broker queues a message with QoS 0", accepts="higher"
)
MQTT_SUBSCRIBER_QOS: Final = MQTT_PUBLISHER_QOS._replace(
    reason="a subscription with QoS 0 gets nothing that arrives while its client is away"
)
MQTT_CLEAN_SESSION: Final = ProductSetting(
    "",
    "clean_session",
    "true",
    "durable-sessions",
    "a backlog may arrive before the subscriber has reconnected, and only a lasting session keeps it",
)
MQTT_SESSION_EXPIRY: Final = ProductSetting(
    "",
    "session_expiry_interval",
    0,
    "durable-sessions",
    "an MQTT 5 session ends with its connection, even without a clean start, and this value means never",
    only_with="MQTT 5",
)
MOSQUITTO_BRIDGE_QOS: Final = ProductSetting(
    "mosquitto",
    "qos-level",
    0,
    "link-settings",
    "a `topic` line of a bridge without it lowers messages to QoS 0, and no bridge queues those",
    accepts="higher",
)
MOSQUITTO_CLEAN_BRIDGE: Final = ProductSetting(
    "mosquitto", "cleansession", "false", "link-settings", "the link is not `durable`, so it must not replay a backlog"
)
MOSQUITTO_DENIAL: Final = ProductSetting(
    "mosquitto", "topic deny", None, "link-settings", "the `topic` lines of a bridge cannot exclude a topic"
)
MOSQUITTO_PERSISTENCE: Final = ProductSetting(
    "mosquitto",
    "persistence",
    "false",
    "durable-sessions",
    "a restart drops all sessions and queued messages that are not saved",
    only_with="restarts",
)
#: The seconds between two saves of a Mosquitto that keeps ``durable`` messages.
MOSQUITTO_SAVE_SECONDS: Final = 10
MOSQUITTO_SAVE_INTERVAL: Final = ProductSetting(
    "mosquitto",
    "autosave_interval",
    1800,
    "durable-sessions",
    "a crash loses the messages of that many seconds",
    accepts="lower",
    only_with="persistence",
)

QPID_DISTRIBUTION: Final = ProductSetting(
    "qpid", "distribution", "balanced", "multicast", "otherwise the subscribers of an address compete for each message"
)
ZENOH_MODE: Final = ProductSetting("zenoh", "mode", "peer", "no-peers", "a router does not forward between two peers")
