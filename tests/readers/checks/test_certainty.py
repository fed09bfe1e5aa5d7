"""Tests that all products grade a fault by the same evidence."""

import subprocess

import pytest

from tests.support.evidence import client, compose, kafka
from tests.support.repositories import check, codes, run, verdict, write

pytestmark = pytest.mark.usefixtures("repository")

#: The stock image, the path of its configuration, and a setting with which the real broker exits.
REFUSED = {
    "kafka": ("apache/kafka:3.9.0", "/mnt/shared/config/server.properties", "num.io.threads=many\n"),
    "rabbitmq": ("rabbitmq:4.1", "/etc/rabbitmq/rabbitmq.conf", "heartbeat = often\n"),
    "nats": ("nats:2.10", "/etc/nats/nats-server.conf", "port: 4222\nsystem_account: SYS\n"),
    "mosquitto": ("eclipse-mosquitto:2.0", "/mosquitto/config/mosquitto.conf", "listener 1883\npersistence maybe\n"),
}


@pytest.mark.parametrize("product", REFUSED)
@pytest.mark.parametrize(
    ("image", "severity"),
    [("stock", "error"), ("custom", "warning"), ("stated", "error"), ("plain-build", "error"), ("build", "warning")],
)
def test_a_refused_setting_is_certain_only_in_a_known_image(product, image, severity):
    stock, path, text = REFUSED[product]
    name = path.rpartition("/")[2]
    broker = {"image": stock, "volumes": [f"./{name}:{path}"]}
    if product == "kafka":
        broker = kafka(KAFKA_NUM_IO_THREADS="many")
    else:
        write({name: text})
    if product == "nats":
        broker["command"] = ["-c", path]
    if image in ("custom", "stated"):
        broker["image"] = f"acme/{product}:{stock.partition(':')[2]}"
    if image == "stated":
        write({"momlint.toml": f'images."acme/*" = "{stock}"\n'})
    if "build" in image:
        step = "apk add curl && mkdir /data" if image == "plain-build" else "/opt/harden"
        write({"Dockerfile": f"FROM {stock}\nRUN {step}\n"})
        broker |= {"image": "local", "build": "."}
    write({"compose.yaml": compose(bus=broker)})
    (finding,) = check(ignore=["MOM816"]).findings
    assert finding.severity == severity
    assert finding.help.count("unless the custom image") == (severity == "warning")


def test_why_agrees_that_a_server_does_not_start():
    hub = "leafnodes { port: 7422 }\nsystem_account: SYS\n"
    edge = 'leafnodes { remotes: [{url: "nats-leaf://hub:7422"}] }\n'
    servers = {
        name: {"image": "nats:2.10", "command": ["-c", "/nats.conf"], "volumes": [f"./{name}.conf:/nats.conf"]}
        for name in ("hub", "edge")
    }
    write({"hub.conf": hub, "edge.conf": edge, "compose.yaml": compose(**servers)})
    assert codes(check()) == ["MOM808 error"]
    exit_code, output = run("why", ".", "--from", "edge", "--to", "hub", "--topic", "t")
    assert "start broken" in " ".join(output.split())
    assert exit_code == 1
    assert output.splitlines()[1].startswith("does not arrive")


def test_a_wrong_port_names_only_the_ports_that_the_client_can_use():
    write({"compose.yaml": compose(bus={"image": "rabbitmq:4"}, app=client("amqp://bus:5673", "AMQP_URL"))})
    assert [finding.label for finding in check().findings] == ["the broker listens on 5672"]


@pytest.mark.parametrize(
    ("start", "severity"),
    [
        ({}, "warning"),
        ({"Makefile": "a:\n\tdocker compose -f bus.yaml up\nb:\n\tdocker compose -f app.yaml up\n"}, "warning"),
        ({"Makefile": "up:\n\tdocker compose -f bus.yaml -f app.yaml up\n"}, "error"),
        ({"up.sh": "docker compose -f bus.yaml up -d\ndocker compose -f app.yaml up -d\n"}, "error"),
    ],
)
def test_files_that_only_share_a_folder_may_never_run_together(start, severity):
    write({"bus.yaml": compose(bus=kafka()), "app.yaml": compose(orders=client("bus:9099")), **start})
    assert codes(check()) == [f"MOM808 {severity}"]


def test_a_proof_names_a_guessed_pairing():
    write({"bus.yaml": compose(bus=kafka()), "app.yaml": compose(orders=client())})
    assert "Assumed:\n  Compose files in one folder run together." in verdict(check())


@pytest.mark.parametrize(("environment", "expected"), [("production", []), ("development", ["MOM808 warning"])])
def test_the_section_of_another_environment_is_unused(environment, expected):
    app = client(environment, "RAILS_ENV") | {"volumes": ["./config.yml:/app/config.yml"]}
    settings = "development:\n  kafka: {brokers: 'localhost:9092'}\nproduction:\n  kafka: {brokers: 'bus:9092'}\n"
    write({"compose.yaml": compose(bus=kafka(), app=app), "config.yml": settings})
    assert codes(check()) == expected


@pytest.mark.parametrize(
    ("old_address", "new_broker", "exit_code"),
    [
        ("bus:9092", kafka("acme/kafka:1"), 1),
        ("bus:9092", kafka("acme/kafka:2"), 0),
        ("bus:9092", kafka("acme/kafka:1", EXTRA_PORT="9099"), 0),
        ("bus:9098", kafka("acme/kafka:1"), 0),
    ],
)
def test_a_change_that_breaks_a_connection_to_an_untouched_image_fails(old_address, new_broker, exit_code):
    write({"compose.yaml": compose(bus=kafka("acme/kafka:1"), orders=client(old_address))})
    for command in ("init -q", "add .", "-c user.name=test -c user.email=test@example.org commit -qm base"):
        subprocess.run(["git", *command.split()], check=True)
    write({"compose.yaml": compose(bus=new_broker, orders=client("bus:9099"))})
    assert codes(check()) == ["MOM808 warning"]
    assert run("check", "--base", "HEAD")[0] == exit_code
