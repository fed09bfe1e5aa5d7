"""Tests a client that logs in as a user whom its stock broker does not have."""

import pytest

from tests.support.repositories import check, codes, write

pytestmark = pytest.mark.slow

DECK = "environment: {RABBITMQ_DEFAULT_USER: deck, RABBITMQ_DEFAULT_PASS: made-up}"
RABBITMQ = f"image: 'rabbitmq:4.2', {DECK}"
GUEST = "AMQP_URL: 'amqp://guest:guest@bus:5672'"
NATS = "NATS_URL: 'nats://USER!:made-up@bus:4222'"
FILES = {
    "rabbitmq.conf": "default_user = deck\ndefault_pass = made-up\n",
    "nats.conf": 'authorization {users: [{user: deck, password: "made-up"}]}\n',
    "hub/mosquitto.conf": "listener 1883\nallow_anonymous false\npassword_file /mosquitto/config/passwd\n",
    "hub/passwd": (
        "deck:$7$101$k62WlhBQsRPZb5hR$ZyrgXZUj5uIGi0uxkl0ndETXXFkc2lv"
        "vsxRpp9XBsB1tcRUm66lkwKcm//8nZTHLb6DPBfb/H6cHxaJElbd0gQ==\n"
    ),
}


def deploy(broker, client):
    services = f"services:\n  bus: {{{broker}}}\n  till: {{image: app, environment: {{{client}}}}}\n"
    write({"compose.yaml": services + "volumes: {data: {}}\n"})
    write({name: text for name, text in FILES.items() if f"./{name.partition('/')[0]}" in broker})


@pytest.mark.parametrize(
    ("broker", "client"),
    [
        (RABBITMQ, "AMQP_URL: 'amqp://USER!:made-up@bus:5672'"),
        (
            "image: 'rabbitmq:3.13', volumes: ['./rabbitmq.conf:/etc/rabbitmq/rabbitmq.conf']",
            "RABBITMQ_HOST: bus, RABBITMQ_USER: USER!, RABBITMQ_PASSWORD: made-up",
        ),
        ("image: 'nats:2.10', command: '--user deck --pass made-up'", NATS),
        ("image: 'nats:2.10', command: '-c /nats.conf', volumes: ['./nats.conf:/nats.conf']", NATS),
        (
            "image: 'eclipse-mosquitto:2.0.20', volumes: ['./hub:/mosquitto/config']",
            "MQTT_URL: 'mqtt://USER!:made-up@bus:1883'",
        ),
    ],
)
def test_only_the_configured_user_logs_in(broker, client):
    deploy(broker, client.replace("USER!", "deck"))
    assert codes(check()) == []
    deploy(broker, client.replace("USER!", "guest"))
    assert codes(check()) == ["MOM808 error"]


def test_a_pod_has_only_its_default_user():
    pod = "---\napiVersion: v1\nkind: Pod\nmetadata: {name: %s, labels: {app: %s}}\n"
    pod += "spec: {containers: [{name: main, %s}]}\n"
    service = (
        "apiVersion: v1\nkind: Service\nmetadata: {name: bus}\nspec: {selector: {app: bus}, ports: [{port: 5672}]}\n"
    )
    broker = pod % ("bus", "bus", "image: 'rabbitmq:4.2'")
    client = pod % ("till", "till", "image: app, env: [{name: AMQP_URL, value: 'amqp://deck:made-up@bus:5672'}]")
    write({"all.yaml": service + broker + client})
    assert codes(check()) == ["MOM808 error"]


@pytest.mark.parametrize(
    "files",
    [
        {"README.md": "Then run `rabbitmqctl add_user guest guest`.\n"},
        {"tools/users.py": 'put(f"http://{host}:15672/api/users/{name}")\n'},
    ],
)
def test_another_file_may_add_the_user(files):
    deploy(RABBITMQ, GUEST)
    write(files)
    assert codes(check()) == []


def test_a_data_volume_may_hold_the_user():
    deploy(f"{RABBITMQ}, volumes: ['data:/var/lib/rabbitmq']", GUEST)
    (finding,) = (finding for finding in check().findings if finding.code == "MOM808")
    assert finding.severity == "warning"
    assert "unless the data volume of `bus` already has that user" in finding.help
