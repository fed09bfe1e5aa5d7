"""The variables that identify a client, and those that only look as if they did."""

import pytest

from momlint.readers.products.applications.reading import read_applications
from momlint.readers.products.applications.screening import may_describe_application
from tests.readers.products.applications.reading import addresses, names, project_of, sessions_of, variables

KAFKA = "KAFKA_BOOTSTRAP_SERVERS=bus:9092"
ADDRESSES = [
    ("SPRING_KAFKA_BOOTSTRAP_SERVERS=a:9092,b:9093", "kafka", [("a", 9092), ("b", 9093)]),
    ("KAFKA_CLUSTERS_0_BOOTSTRAPSERVERS=PLAINTEXT://bus:9092", "kafka", [("bus", 9092)]),
    ("KAFKA_REST_BOOTSTRAP_SERVERS=bus:9092", "kafka", [("bus", 9092)]),
    ("mas.kafkaHost=bus.streams.svc:9092", "kafka", [("bus.streams.svc", 9092)]),
    ("KAFKA_CLUSTER=bus:9092", "kafka", [("bus", 9092)]),
    ("KAFKA_DEV_HOST=bus", "kafka", [("bus", None)]),
    ("EVENTS=bus-kafka-bootstrap.streams:9092", "kafka", [("bus-kafka-bootstrap.streams", 9092)]),
    ("RabbitMQ__HostName=hutch RabbitMQ__Port=5673", "amqp", [("hutch", 5673)]),
    ("CELERY_BROKER_URL=amqps://hutch", "amqp", [("hutch", 5671)]),
    ("RABBITMQ_HOST=hutch RABBITMQ_URL=amqp://hutch:5672", "amqp", [("hutch", 5672)]),
    ("APP_MQTT_HOST=hub APP_PORT=8080 PORT=8080 MQTT_WS_PORT=9001", "mqtt", [("hub", None)]),
    ("MQTT_BROKER=tcp://hub MQTT_PORT=1884", "mqtt", [("hub", 1884)]),
    ("NATS_URL=nats://a,tls://b:4223", "nats", [("a", 4222), ("b", 4223)]),
    ("URL=amqp://app:a,b@c/d@hutch", "amqp", [("hutch", 5672)]),
]


@pytest.mark.parametrize(("environment", "protocol", "expected"), ADDRESSES)
def test_address(tmp_path, environment, protocol, expected):
    (session,) = sessions_of(tmp_path, variables(environment))
    assert (session.protocol, addresses(session)) == (protocol, expected)
    assert may_describe_application((tmp_path / "compose.yaml").read_bytes())


def test_other_settings_are_no_addresses(tmp_path):
    environment = """
        KAFKA_ZOOKEEPER_HOST=zk KAFKA_SCHEMA_REGISTRY_URL=registry:8081 KAFKA_URL=http://bus:8082 KAFKA_CLUSTER=prod
        KAFKA_JMX_HOSTNAME=bus RABBITMQ_MANAGEMENT_HOST=hutch RABBITMQ_VHOST=shop SPRING_RABBITMQ_STREAM_HOST=hutch
        MQTT_HOST=0.0.0.0 MQTT_BROKER=true ZIGBEE2MQTT_HOST=radio DOCKER_HOST=tcp://docker:2375 DB_HOST=db
        NATS_LEAF_URL=nats://hub:7422 ROUTES=nats://hub:6222 KAFKA_TOPIC=orders KAFKA_BOOTSTRAP_SERVERS=
    """
    assert sessions_of(tmp_path, variables(environment)) == []


@pytest.mark.parametrize("text", [b"image: postgres\nhost: db\n", b"image: rabbitmq:4\nports: [5672]\n", b""])
def test_screen_rejects_files_without_clients(text):
    assert not may_describe_application(text)


def test_unknown_address_leads_to_no_broker(tmp_path):
    (session,) = sessions_of(tmp_path, variables("RABBITMQ_URL=${URL} QUEUE_NAME=orders"))
    assert [connection.address.unknown for connection in session.connections] == [True]


def test_switched_off_settings_do_not_count(tmp_path):
    environment = f"MQTT_ENABLED=false MQTT_HOST=hub {KAFKA} KAFKA_DLQ_ENABLED=0 KAFKA_DLQ_TOPIC=dead KAFKA_TOPIC=a"
    (session,) = sessions_of(tmp_path, variables(environment))
    assert names(session) == [("topic", "a", "")]


@pytest.mark.parametrize(
    ("environment", "expected"),
    [
        (KAFKA, None),
        (f"{KAFKA} SECURITY_PROTOCOL=SASL_SSL", True),
        (f"{KAFKA} KAFKA_SECURITY_PROTOCOL=PLAINTEXT", False),
        (f"{KAFKA} KAFKA_TLS_ENABLED=true DB_SSL=false", True),
        (f"{KAFKA} KAFKA_TLS_ENABLED=true KAFKA_SECURITY_PROTOCOL=PLAINTEXT", None),
        ("MQTT_URL=mqtt://hub", False),
        ("MQTT_URL=ssl://hub", True),
        ("MQTT_URL=mqtt://hub:8883 MQTT_CA_FILE=/ca.pem", None),
    ],
)
def test_tls(tmp_path, environment, expected):
    (session,) = sessions_of(tmp_path, variables(environment))
    assert session.connections[0].uses_tls is expected


@pytest.mark.parametrize(
    ("environment", "user", "password"),
    [
        (f"{KAFKA} KAFKA_SASL_USERNAME=app KAFKA_SASL_PASSWORD=s3 DB_USERNAME=db USERNAME=me", "app", "s3"),
        (f"{KAFKA} KAFKA_SCHEMA_REGISTRY_USERNAME=app", None, None),
        (f"{KAFKA} KAFKA_USERNAME=app KAFKA_SECURITY_PROTOCOL=SSL", None, None),
        (f"{KAFKA} KAFKA_USERNAME=a KAFKA_PRODUCER_USERNAME=b", None, None),
        (f'{KAFKA} KAFKA_SASL_JAAS_CONFIG=username="app";password="s3";', "app", "s3"),
        ("KAFKA_PRODUCER_HOST=bus KAFKA_PRODUCER_USER=a KAFKA_CONSUMER_USER=b KAFKA_USER=c", "a", None),
        ("AMQP_URL=amqp://app:s%403@hutch", "app", "s@3"),
        ("AMQP_URL=amqp://app:${PASSWORD}@hutch", "app", None),
        ("AMQP_URL=amqp://hutch", None, None),
        ("RABBITMQ_HOST=hutch RABBITMQ_DEFAULT_USER=admin", None, None),
        ("MQTT_HOST=hub MQTT_USER=app MQTT_PASSWORD=changeme", "app", None),
        ("MQTT_HOST=hub MQTT_USER=app MQTT_PASSWORD='s3'", "app", None),
    ],
)
def test_login(tmp_path, environment, user, password):
    (session,) = sessions_of(tmp_path, variables(environment))
    (login,) = session.connections[0].logins
    assert (session.user, login.user, login.password) == (user, user, password)


def test_token_is_a_login_but_no_user(tmp_path):
    (session,) = sessions_of(tmp_path, variables("NATS_URL=nats://t0ken@hub"))
    (login,) = session.connections[0].logins
    assert (session.user, login.user, login.password) == (None, "t0ken", "")


@pytest.mark.parametrize(
    ("environment", "expected"),
    [
        ("URL=amqp://hutch", "/"),
        ("URL=amqp://hutch/%2f", "/"),
        ("URL=amqp://hutch/shop?heartbeat=5", "shop"),
        ("URL=amqp://hutch/${VHOST}", None),
        ("RABBITMQ_HOST=hutch", None),
        ("SPRING_RABBITMQ_HOST=hutch SPRING_RABBITMQ_VIRTUAL_HOST=shop", "shop"),
    ],
)
def test_virtual_host(tmp_path, environment, expected):
    (session,) = sessions_of(tmp_path, variables(environment))
    assert session.virtual_host == expected


@pytest.mark.parametrize(
    ("environment", "expected"),
    [
        ("KAFKA_INPUT_TOPICS=a,b", [("topic", "a", "reads"), ("topic", "b", "reads")]),
        ("PRODUCER_TOPIC_NAME=a kafka.consumer.group=g", [("topic", "a", "writes"), ("group", "g", "reads")]),
        ("KAFKA_CONSUMER_DLQ_TOPIC=a", [("topic", "a", "")]),
        ("CONSUMER_OUTPUT_TOPIC=a", [("topic", "a", "")]),
        ("KAFKA_TOPIC=${TOPIC} INPUT_TOPIC=orders.*", [("topic", None, ""), ("topic", None, "reads")]),
        ("KAFKA_TOPIC_PREFIX=shop KAFKA_TOPIC=orders", [("topic", None, ""), ("topic", None, "")]),
        ("GROUP_ID=1000 SNS_TOPIC=a MQTT_TOPIC=a EXCLUDED_TOPICS=a AUTO_CREATE_TOPICS=true QUEUE=a", []),
    ],
)
def test_names(tmp_path, environment, expected):
    (session,) = sessions_of(tmp_path, variables(f"{KAFKA} {environment}"))
    assert names(session) == expected


def test_key_without_marker_is_ambiguous_between_protocols(tmp_path):
    environment = f"{KAFKA} MQTT_HOST=hub TOPIC=a MQTT_TOPIC=plant/+/flow GROUP_ID=g"
    kafka, mqtt = sessions_of(tmp_path, variables(environment))
    assert (names(kafka), names(mqtt)) == ([("group", "g", "reads")], [("topic", "plant/+/flow", "")])


def test_names_need_exactly_one_broker(tmp_path):
    environment = "A_KAFKA_HOST=a:9092 A_KAFKA_USER=x B_KAFKA_HOST=b:9092 B_KAFKA_USER=y KAFKA_TOPIC=orders"
    first, second = sessions_of(tmp_path, variables(environment))
    assert (first.user, second.user) == ("x", "y")
    assert names(first) == names(second) == [("topic", None, "")]


def test_shared_environment_file_does_not_show_who_uses_a_name(tmp_path):
    services = {
        name: {"image": f"example/{name}", "env_file": "all.env", "environment": {"KAFKA_USER": name}}
        for name in ("sorter", "tracker")
    }
    services["db"] = {"image": "postgres:17", "env_file": "all.env"}
    project = project_of(tmp_path, services, {"all.env": f"{KAFKA}\nA_TOPIC=a\nB_TOPIC=b\nGROUP_ID=g\n"})
    sorter, tracker = read_applications(project, {})
    assert (sorter.name, tracker.name) == ("sorter", "tracker")
    assert [use.name for use in sorter.sessions[0].uses] == [None, None, "g"]


def test_replicas_are_one_application(tmp_path):
    service = {"image": "example/mosquitto-probe", "environment": {"MQTT_HOST": "hub"}, "deploy": {"replicas": 3}}
    project = project_of(tmp_path, {"probe": service})
    assert len(project.services) == 3
    assert [application.name for application in read_applications(project, {})] == ["probe"]


@pytest.mark.parametrize(
    ("environment", "expected"),
    [
        ("KAFKA_SASL_MECHANISM=PLAIN", None),
        ("KAFKA_SECURITY_PROTOCOL=SSL KAFKA_SASL_MECHANISM=PLAIN", ""),
        ("KAFKA_SECURITY_PROTOCOL=SASL_SSL", "*"),
        ("KAFKA_SECURITY_PROTOCOL=SASL_SSL KAFKA_SASL_MECHANISM=scram512", "*"),
        ("SECURITY_PROTOCOL=sasl_plaintext SASL_MECHANISM=scram-sha-512", "SCRAM-SHA-512"),
    ],
)
def test_sasl_mechanism(tmp_path, environment, expected):
    (session,) = sessions_of(tmp_path, variables(f"{KAFKA} {environment}"))
    assert session.connections[0].mechanism == expected


@pytest.mark.parametrize(
    ("environment", "expected"),
    [
        ("KAFKA_TRANSACTIONAL_ID=till", True),
        ("SPRING_KAFKA_PRODUCER_TRANSACTION_ID_PREFIX=till-", True),
        ("PROCESSING_GUARANTEE=exactly_once_v2", True),
        ("PROCESSING_GUARANTEE=at_least_once PAYMENT_TRANSACTION_ID_PREFIX=pay KAFKA_TRANSACTIONAL_ID=", False),
    ],
)
def test_transactions(tmp_path, environment, expected):
    (session,) = sessions_of(tmp_path, variables(f"{KAFKA} {environment}"))
    assert (session.transaction_at is not None) is expected
