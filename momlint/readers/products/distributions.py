"""Lists the ways in which brokers ship. Every packaging format identifies products by this table.

For the stock NanoMQ, ActiveMQ and Artemis images, the table has the ports but not what each serves. The latest ActiveMQ
releases open only port 61616, but a client of their former AMQP or MQTT port gets no finding.
"""

from __future__ import annotations

from typing import Final

from momlint.readers.formats.distributions import Distribution, Distributions

_KAFKA: Final = {9092: "kafka"}
_AMQP: Final = {5672: "amqp", 5671: "amqp"}
_MQTT: Final = {1883: "mqtt", 8883: "mqtt"}

_WITH_READERS: Final = (
    Distribution(
        "Kafka",
        reader="kafka",
        images=(
            "apache/kafka",
            "apache/kafka-native",
            "bitnami/kafka",
            "bitnamilegacy/kafka",
            "confluentinc/confluent-local",
            "confluentinc/cp-enterprise-kafka",
            "confluentinc/cp-kafka",
            "confluentinc/cp-server",
            "debezium/kafka",
            "eventuateio/eventuate-kafka",
            "landoop/fast-data-dev",
            "lensesio/fast-data-dev",
            "spotify/kafka",
            "strimzi/kafka",
            "wurstmeister/kafka",
        ),
        names=("kafka", "kafka-kraft", "kafka-native", "cp-kafka", "cp-server"),
        programs=("kafka-server-start", "start-kafka"),
        tools=("cub kafka-ready", "kafka-topics", "kafka-console-producer", "kafka-console-consumer"),
        resources=("kafka.strimzi.io/Kafka", "platform.confluent.io/Kafka", "kafka.banzaicloud.io/KafkaCluster"),
        charts=("kafka", "cp-kafka", "cp-helm-charts"),
        ports=_KAFKA,
        variables=(
            "KAFKA_PROCESS_ROLES",
            "KAFKA_CFG_PROCESS_ROLES",
            "KAFKA_ADVERTISED_LISTENERS",
            "KAFKA_CFG_ADVERTISED_LISTENERS",
        ),
    ),
    Distribution(
        "Redpanda",
        reader="kafka",
        images=("redpandadata/redpanda", "vectorized/redpanda"),
        names=("redpanda",),
        programs=("redpanda", "rpk redpanda start", "rpk start"),
        resources=("cluster.redpanda.com/Redpanda",),
        charts=("redpanda",),
        ports=_KAFKA,
    ),
    Distribution(
        "RabbitMQ",
        reader="rabbitmq",
        images=("rabbitmq", "bitnami/rabbitmq", "bitnamilegacy/rabbitmq"),
        names=("rabbitmq",),
        programs=("rabbitmq-server",),
        tools=("rabbitmqadmin",),
        resources=("rabbitmq.com/RabbitmqCluster",),
        charts=("rabbitmq", "rabbitmq-ha"),
        ports=_AMQP,
        words=("rabbit",),
        paths=("/rabbitmq/",),
        data_folder="/var/lib/rabbitmq/",
    ),
    Distribution(
        "NATS",
        reader="nats",
        images=("nats", "nats-streaming", "bitnami/nats", "bitnamilegacy/nats", "synadia/nats-server"),
        names=("nats", "nats-streaming", "gnatsd"),
        word_starts=("nats", "gnats"),
        programs=("nats-server", "nats-streaming-server", "gnatsd"),
        client_flags=("-ns", "--ns", "-nats_server", "--nats_server"),
        resources=("nats.io/NatsCluster",),
        charts=("nats",),
        ports={4222: "nats"},
    ),
    Distribution(
        "Mosquitto",
        reader="mosquitto",
        data_folder="/mosquitto/data/",
        images=("eclipse-mosquitto",),
        names=("eclipse-mosquitto", "mosquitto", "mosquitto-go-auth"),
        programs=("mosquitto",),
        tools=("mosquitto_pub", "mosquitto_sub"),
        charts=("mosquitto", "eclipse-mosquitto"),
        ports=_MQTT,
    ),
    Distribution(
        "EMQX",
        reader="emqx",
        images=("emqx", "emqx/emqx", "emqx/emqx-enterprise", "emqx/emqx-ee"),
        names=("emqx", "emqx-enterprise", "emqx-ee", "emqx-edge"),
        programs=("emqx start", "emqx foreground", "emqx console"),
        resources=("apps.emqx.io/EMQX", "apps.emqx.io/EmqxBroker", "apps.emqx.io/EmqxEnterprise"),
        charts=("emqx", "emqx-enterprise", "emqx-ee"),
        ports=_MQTT,
    ),
    Distribution(
        "VerneMQ",
        reader="vernemq",
        images=("vernemq/vernemq", "erlio/docker-vernemq"),
        names=("vernemq",),
        programs=("start_vernemq", "vernemq start", "vernemq foreground", "vernemq console"),
        charts=("vernemq",),
        ports=_MQTT,
    ),
    Distribution(
        "NanoMQ",
        reader="nanomq",
        images=("emqx/nanomq", "nanomq/nanomq"),
        names=("nanomq",),
        programs=("nanomq start",),
        charts=("nanomq",),
        ports=_MQTT,
    ),
    Distribution(
        "ActiveMQ Classic",
        reader="activemq",
        images=(
            "apache/activemq",
            "apache/activemq-classic",
            "rmohr/activemq",
            "symptoma/activemq",
            "webcenter/activemq",
        ),
        names=("activemq", "active-mq", "activemq-classic"),
        programs=("activemq start", "activemq foreground", "activemq console"),
        charts=("activemq",),
        ports={61616: "jms", 5672: "amqp", 1883: "mqtt"},
        words=("xbean:",),
    ),
    Distribution(
        "ActiveMQ Artemis",
        reader="artemis",
        images=(
            "apache/artemis",
            "apache/activemq-artemis",
            "artemiscloud/activemq-artemis-broker",
            "vromero/activemq-artemis",
        ),
        # Unrelated projects also publish an image named `artemis`.
        names=(
            "activemq-artemis",
            "activemq-artemis-broker-kubernetes",
            "artemis-broker",
            "amq-broker",
            "arkmq-org-broker",
        ),
        programs=("artemis run", "artemis-service start", "artemis-service restart"),
        resources=("broker.amq.io/ActiveMQArtemis",),
        charts=("activemq-artemis",),
        ports={61616: "jms", 5672: "amqp", 1883: "mqtt"},
        paths=("/broker.xml",),
        variables=("AMQ_CLUSTERED",),
    ),
    Distribution(
        "Qpid Dispatch",
        reader="qpid",
        images=("interconnectedcloud/qdrouterd", "skupper/skupper-router"),
        names=("qdrouterd", "skupper-router", "qpid-dispatch", "qpid-dispatch-router", "amq-interconnect"),
        resources=("interconnectedcloud.github.io/Interconnect",),
        programs=("qdrouterd", "skrouterd"),
        ports=_AMQP,
        words=("qpid", "skupper", "qdrouter", "skrouter"),
        variables=("QDROUTERD_CONF",),
    ),
    Distribution(
        "MirrorMaker",
        reader="mm2",
        names=("mirrormaker", "mirror-maker", "mm2"),
        programs=("connect-mirror-maker", "kafka-mirror-maker"),
        variables=("STRIMZI_MIRROR_MAKER_",),
    ),
    Distribution(
        "Redpanda Connect",
        reader="redpanda-connect",
        images=("redpandadata/connect", "jeffail/benthos", "benthosdev/benthos", "warpstreamlabs/bento"),
        names=("benthos", "bento", "redpanda-connect"),
        words=("redpanda", "rpk"),
    ),
)

_WITHOUT_READERS: Final = (
    Distribution("Kafka", images=("lensesio/box",), ports=_KAFKA),
    Distribution(
        "HiveMQ",
        images=("hivemq/hivemq4", "hivemq/hivemq3", "hivemq/hivemq-ce", "hivemq/hivemq-edge"),
        names=("hivemq", "hivemq4", "hivemq-ce"),
        resources=("hivemq.com/HiveMQCluster", "hivemq.com/HiveMQPlatform"),
        charts=("hivemq", "hivemq-platform", "hivemq-edge"),
        ports=_MQTT,
    ),
    Distribution("LavinMQ", images=("cloudamqp/lavinmq",), names=("lavinmq",), programs=("lavinmq",), ports=_AMQP),
    Distribution("Qpid Broker-J", images=("apache/qpid-broker-j",), names=("qpid-broker-j",), ports=_AMQP),
    Distribution(
        "Pulsar",
        images=("apachepulsar/pulsar", "apachepulsar/pulsar-all", "apachepulsar/pulsar-standalone"),
        programs=("pulsar standalone", "pulsar broker"),
        charts=("pulsar",),
        ports={6650: "pulsar"},
    ),
    Distribution(
        "RocketMQ",
        images=("apache/rocketmq", "apacherocketmq/rocketmq"),
        programs=("mqbroker",),
        charts=("rocketmq",),
        ports={10911: "rocketmq"},
    ),
    Distribution("NSQ", images=("nsqio/nsq",), programs=("nsqd",), ports={4150: "nsq"}),
    Distribution("IBM MQ", images=("ibmcom/mq", "ibm-messaging/mq"), charts=("ibm-mq",), ports={1414: "ibm-mq"}),
    Distribution(
        "Solace PubSub+",
        images=("solace/solace-pubsub-standard",),
        charts=("pubsubplus", "pubsubplus-dev", "pubsubplus-ha"),
        ports={55555: "smf", **_AMQP, **_MQTT},
    ),
)

DISTRIBUTIONS: Final = Distributions((*_WITH_READERS, *_WITHOUT_READERS))


def is_stock_image(repository: str) -> bool:
    """Return whether an image is a product's published one, as opposed to a private build with a similar name."""
    return DISTRIBUTIONS.is_stock(repository)
