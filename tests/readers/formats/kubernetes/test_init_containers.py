"""Init containers that prepare a broker's files, in the shapes that Bitnami's charts render."""

import base64

import pytest

from tests.readers.formats.kubernetes.manifests import dump, resource
from tests.readers.formats.kubernetes.placement.manifests import workload
from tests.support.repositories import check, codes, run, write

pytestmark = [pytest.mark.usefixtures("repository"), pytest.mark.slow]

PASSWORD = "Zq7-tulip-81"
PROPERTIES = """\
process.roles=controller,broker
listeners=PLAINTEXT://:9092,CONTROLLER://:9093
advertised.listeners=PLAINTEXT://own-host:9092
controller.listener.names=CONTROLLER
controller.quorum.voters=0@bus-0.bus:9093,1@bus-1.bus:9093,2@bus-2.bus:9093
"""
START = """\
. /opt/bitnami/scripts/libkafka.sh
cp /in/server.properties "$KAFKA_CONF_FILE"
replace_in_file "$KAFKA_CONF_FILE" own-host "$HOSTNAME.bus"
"""
SET_ID = 'kafka_server_conf_set node.id "${HOSTNAME##*-}"'
NO_ID = ["MOM835 error"]


def variables(**values):
    return [{"name": name, "value": value} for name, value in values.items()]


def mounts(**paths):
    return [{"name": name, "mountPath": path} for name, path in paths.items()]


def deploy(broker, stores, **client):
    service = resource(
        "Service", "bus", spec={"clusterIP": "None", "publishNotReadyAddresses": True, "selector": {"app": "bus"}}
    )
    till = workload("till", {"app": "till"}, image="example/till:1", env=variables(**client))
    write({"bus.yaml": dump(broker, service, *stores, till, namespace="works")})


def kafka(script, earlier=(), port=9092, image="bitnamilegacy/kafka:4.0.0", **environment):
    init = {
        "name": "prepare",
        "image": image,
        "command": ["bash", "-ec", START + script],
        "env": variables(KAFKA_CONF_FILE="/out/server.properties"),
        "volumeMounts": mounts(given="/in", ready="/out", extra="/extra"),
    }
    volumes = [
        {"name": "given", "configMap": {"name": "bus"}},
        *({"name": name, "emptyDir": {}} for name in ("ready", "extra")),
    ]
    config = {
        "name": "ready",
        "mountPath": "/opt/bitnami/kafka/config/server.properties",
        "subPath": "server.properties",
    }
    pod = {"initContainers": [*earlier, init], "volumes": volumes}
    settings = variables(KAFKA_CLUSTER_ID="q1Sh9ISiaRzwGINzRvyQ2A", **environment)
    broker = workload("bus", {"app": "bus"}, pod, replicas=3, image=image, env=settings, volumeMounts=[config])
    store = resource("ConfigMap", "bus", data={"server.properties": PROPERTIES})
    deploy(broker, [store], KAFKA_BOOTSTRAP_SERVERS=f"bus:{port}")
    return codes(check())


@pytest.mark.parametrize(
    ("script", "expected"),
    [
        (SET_ID, []),
        ("", NO_ID),
        ("kafka_configure_from_environment_variables", []),
        ("find /out | xargs -r chown 1001", NO_ID),
        ("find /extra -name 'x*' -exec rm {} +", NO_ID),
        ("find /out -type f -exec complete-config {} +", []),
        (f"if [ -f /data/meta.properties ]; then {SET_ID}; fi", NO_ID),
        (f"if [ -f /data/other ]; then {SET_ID}; fi", []),
    ],
)
def test_a_setting_is_missing_only_if_no_command_may_add_it(script, expected):
    assert kafka(script) == expected


def test_a_client_is_checked_against_the_prepared_file():
    assert kafka(SET_ID, port=9099) == ["MOM808 error"]


def test_a_mirrored_image_reads_the_prepared_file():
    assert kafka(SET_ID, image="registry.example.com/mirror/kafka:4.0.0") == []


def test_a_variable_may_override_the_prepared_file():
    assert kafka("", KAFKA_CFG_NODE_ID="1") == []


def test_a_service_may_lead_to_two_pools_of_a_rendered_chart():
    labels = {f"app.kubernetes.io/{key}": "bus" for key in ("instance", "name", "part-of")}
    labels |= {"app": "bus", "helm.sh/chart": "bus-1.0.0"}
    settings = variables(KAFKA_CFG_LISTENERS="PLAINTEXT://:9092", KAFKA_CFG_ZOOKEEPER_CONNECT="zk.example.com:2181")
    first, second = (workload(name, labels | {"pool": name}, image="bitnami/kafka:3.9", env=settings) for name in "ab")
    deploy(first, [second], KAFKA_BOOTSTRAP_SERVERS="bus:9092")
    assert [entry.outcome for entry in check().verdict.census if entry.name == "till"] == ["checked"]


def test_an_empty_volume_has_no_file_unless_another_container_may_fill_it():
    script = 'if [ -f /extra/more ]; then cat /extra/more >> "$KAFKA_CONF_FILE"; fi'
    agent = {"name": "agent", "image": "example/agent:1", "volumeMounts": mounts(extra="/files")}
    assert kafka(script) == NO_ID
    assert kafka(script, [agent]) == []
    assert kafka(script, [agent | {"restartPolicy": "Always"}]) == []


@pytest.mark.parametrize(
    ("password", "script", "switch", "expected"),
    [
        (PASSWORD, "", "yes", []),
        ("other-81", "", "yes", ["MOM808 error"]),
        ("other-81", "", "no", []),
        ("other-81", "install-users", "yes", []),
    ],
)
def test_bitnamis_rabbitmq_image_sets_the_password_from_a_secret(password, script, switch, expected):
    image, encoded = "bitnami/rabbitmq:4.1.3", base64.b64encode(PASSWORD.encode()).decode()
    code = (
        f". /opt/bitnami/scripts/liblog.sh; info copying; cp -r /opt/bitnami/rabbitmq/plugins/ /all/plugins; {script}"
    )
    init = {"name": "prepare", "image": image, "command": ["bash", "-ec", code], "volumeMounts": mounts(all="/all")}
    volumes = [
        {"name": "all", "emptyDir": {}},
        {"name": "config", "configMap": {"name": "bus"}},
        {"name": "secret", "secret": {"secretName": "bus"}},
    ]
    parts = [
        {"name": "all", "mountPath": f"/opt/bitnami/rabbitmq/{part}", "subPath": part}
        for part in ("plugins", "etc/rabbitmq")
    ]
    broker = workload(
        "bus",
        {"app": "bus"},
        {"initContainers": [init], "volumes": volumes},
        replicas=1,
        image=image,
        env=variables(
            RABBITMQ_USERNAME="till",
            RABBITMQ_PASSWORD_FILE="/secret/password",
            RABBITMQ_SECURE_PASSWORD=switch,
            RABBITMQ_LDAP_ENABLE="no",
        ),
        volumeMounts=[*parts, *mounts(config="/bitnami/rabbitmq/conf", secret="/secret")],
    )
    config = resource("ConfigMap", "bus", data={"rabbitmq.conf": "default_user = till\nloopback_users.till = false\n"})
    deploy(
        broker,
        [config, resource("Secret", "bus", data={"password": encoded})],
        AMQP_URL=f"amqp://till:{password}@bus:5672",
    )
    assert codes(check()) == expected
    _, output = run("check")
    assert PASSWORD not in output
    assert encoded not in output
