"""Redpanda, and the Kafka images with variables of their own. The expectations follow their start code."""

import pytest
import yaml

from tests.support.repositories import check, codes, inspect, verdict, write

pytestmark = [pytest.mark.usefixtures("repository"), pytest.mark.slow]

REDPANDA = "redpandadata/redpanda:v24.2.7"
FLAGS = ["--kafka-addr in://0.0.0.0:29092,out://0.0.0.0", "--advertise-kafka-addr in://bus:29092,out://localhost"]
CONFIG = """redpanda:
  kafka_api:
    - {name: in, address: 0.0.0.0, port: 29092}
    - {name: out, address: 0.0.0.0, port: 9092}
  advertised_kafka_api:
    - {name: in, address: bus, port: 29092}
    - {name: out, address: localhost, port: 9092}
"""
MOUNT = {"volumes": ["./redpanda.yaml:/etc/redpanda/redpanda.yaml"]}
BROKEN = ["MOM808 error"]


def checked(broker, port=29092, settings=(), **others):
    variables = {"KAFKA_BOOTSTRAP_SERVERS": f"bus:{port}", "KAFKA_GROUP_ID": "till", **dict(settings)}
    services = {"bus": {"image": REDPANDA, **broker}, "till": {"image": "till", "environment": variables}, **others}
    write({"compose.yaml": yaml.safe_dump({"services": services})})
    return check()


@pytest.mark.parametrize(
    "broker",
    [
        {"command": ["redpanda start", *FLAGS]},
        {"command": ["start", *(flag.replace(" ", "=") for flag in FLAGS)]},
        {"entrypoint": ["bash", "-c", f"exec /usr/bin/rpk redpanda start {' '.join(FLAGS)}"]},
        {"command": ["redpanda", "start", FLAGS[1]], "environment": {"REDPANDA_KAFKA_ADDRESS": FLAGS[0].split()[1]}},
        {"command": "redpanda start --config /own.yaml", "volumes": ["./redpanda.yaml:/own.yaml"]},
        MOUNT,
    ],
    ids=["flags", "equals signs", "shell", "variable", "named file", "file"],
)
def test_a_client_of_redpanda_dials_twice(broker):
    write({"redpanda.yaml": CONFIG})
    report = checked(broker)
    assert (codes(report), verdict(report).partition(":")[0]) == ([], "Proved")
    for port in (9092, 9000):
        assert [finding.code for finding in checked(broker, port).findings] == ["MOM808"]


@pytest.mark.parametrize(
    ("broker", "port", "expected"),
    [
        ({"command": "redpanda start"}, 9092, BROKEN),
        ({"command": "redpanda start --kafka-addr in://0.0.0.0:9000", **MOUNT}, 29092, BROKEN),
        ({"command": "redpanda start --set redpanda.kafka_api[0].port=9000"}, 9000, []),
        ({"command": "redpanda start ${FLAGS}"}, 9000, []),
        ({"volumes": ["/srv/config:/etc/redpanda"]}, 9000, []),
        ({"environment": {"KAFKA_PROCESS_ROLES": "none", "KAFKA_NUM_PARTITONS": "x"}, **MOUNT}, 29092, []),
    ],
    ids=["no advertised address", "flag above file", "set", "unknown flags", "unknown file", "Kafka's variables"],
)
def test_only_known_settings_of_redpanda_give_a_finding(broker, port, expected):
    write({"redpanda.yaml": CONFIG})
    assert codes(checked(broker, port)) == expected


@pytest.mark.parametrize(("protocol", "expected"), [("SSL", []), ("SASL_SSL", []), ("PLAINTEXT", BROKEN)])
def test_redpanda_shows_its_tls_but_not_its_logins(protocol, expected):
    write({"redpanda.yaml": CONFIG + "  kafka_api_tls: [{name: in, enabled: true}]\n"})
    assert codes(checked(MOUNT, settings={"KAFKA_SECURITY_PROTOCOL": protocol})) == expected


def test_a_malformed_file_of_redpanda_is_reported():
    write({"redpanda.yaml": "redpanda:\n  kafka_api: 9092\n"})
    assert [(finding.file, finding.span.start.line) for finding in checked(MOUNT).findings] == [("redpanda.yaml", 2)]


def test_the_seeds_of_redpanda_form_a_cluster():
    def node(name, seeds=""):
        return {
            "image": REDPANDA,
            "command": f"start --advertise-kafka-addr {name} --advertise-rpc-addr {name} {seeds}",
        }

    tool = {"image": REDPANDA, "command": "topic create start"}
    report = checked(node("bus"), 9092, bus2=node("bus2", "--seeds bus:33145"), bus3=node("bus3", "-s bus"), rpk=tool)
    assert codes(report) == []
    (deployment,) = inspect()
    assert [len(cluster["members"]) for cluster in deployment["clusters"]] == [3]


@pytest.mark.parametrize(
    ("image", "variables"),
    [
        ("debezium/kafka:2.5", "ADVERTISED_HOST_NAME={}"),
        ("debezium/kafka:2.5", "ADVERTISED_HOST_NAME=other KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://{}:9092"),
        ("eventuateio/eventuate-kafka", "KAFKA_LISTENERS=LC://bus:9092 KAFKA_ADVERTISED_LISTENERS=LC://{}:9092"),
        ("spotify/kafka", "ADVERTISED_HOST={} KAFKA_LISTENERS=PLAINTEXT://:9000"),
        ("lensesio/fast-data-dev", "ADV_HOST={}"),
    ],
)
def test_an_image_builds_its_listeners_from_its_own_variables(image, variables):
    def broker(host):
        return {"image": image, "environment": variables.format(host).split()}

    assert codes(checked({"image": image}, 9092)) == codes(checked(broker("bus"), 9092)) == []
    assert codes(checked(broker("bus"), 9000)) == codes(checked(broker("localhost"), 9092)) == BROKEN
