"""Tests which address a framework really uses, and what becomes of a file or value that it refuses."""

import json
import random

import pytest

from tests.support.evidence import client, compose, kafka
from tests.support.repositories import check, codes, run, write

pytestmark = pytest.mark.usefixtures("repository")

ERROR, WARNING = ["MOM808 error"], ["MOM808 warning"]
SERVERS = "spring.kafka.bootstrap-servers"
RESOURCES = "till/src/main/resources"
RABBITMQ = {"image": "rabbitmq:4.1"}
YAML = "spring:\n  kafka:\n    bootstrap-servers: bus:9092\n"


def spring(files, variables=None, broker=None, **service):
    dependency = "spring-boot-starter-amqp" if broker else "spring-kafka"
    write(files, RESOURCES)
    write(
        {
            "till/pom.xml": f"<project>org.springframework:{dependency}</project>",
            "till/Dockerfile": 'FROM eclipse-temurin:21\nENTRYPOINT ["java", "-jar", "app.jar"]\n',
            "compose.yaml": compose(
                bus=broker or kafka(), till={"build": "till", "environment": variables or {}, **service}
            ),
        }
    )


def dotnet(variables, sdk="Web"):
    write(
        {
            "till/Till.csproj": f'<Project Sdk="Microsoft.NET.Sdk.{sdk}"/>',
            "till/Dockerfile": 'FROM dotnet/aspnet:8.0\nENTRYPOINT ["dotnet", "Till.dll"]\n',
            "till/appsettings.json": json.dumps({"RabbitMq": {"Host": "localhost"}}),
            "till/appsettings.Docker.json": json.dumps({"RabbitMq": {"Host": "bus"}}),
            "compose.yaml": compose(bus=RABBITMQ, till={"build": "till", "environment": variables}),
        }
    )


def faults():
    """Return the codes of the findings. The client must be in the census, and is proved only without a finding."""
    report = check()
    assert "till" in [entry.name for entry in report.verdict.census]
    assert (report.verdict.status == "proved") == (not report.findings)
    return codes(report)


@pytest.mark.parametrize(
    ("line", "variable", "expected"),
    [
        (f"{SERVERS}=${{KAFKA_BROKERS:localhost:9092}}", "KAFKA_BROKERS", []),
        (f"{SERVERS}=${{KAFKA_BROKERS:localhost:9092}}", "KAFKA_BOOTSTRAP_SERVERS", WARNING),
        (f"{SERVERS}=${{KAFKA_BROKERS}}", "UNUSED", WARNING),
        (f"{SERVERS}=localhost:9092", "SPRING_KAFKA_BOOTSTRAPSERVERS", []),
        (f"{SERVERS}=localhost:9092", "SPRINGKAFKA_BOOTSTRAP_SERVERS", WARNING),
        (f"{SERVERS}=localhost:9092", "SPRING_CLOUD_STREAM_KAFKA_BINDER_BROKERS", []),
        ("server.port=8080", "SPRING_KAFKA_BOOTSTRAP_SERVER", WARNING),
        ("server.port=8080", "KAFKA_BROKERS", []),
        ("spring.kafka.consumer.bootstrap-servers=localhost:9092", "SPRING_KAFKA_BOOTSTRAP_SERVERS", WARNING),
        (f"{SERVERS}=localhost", "SPRING_KAFKA_PRODUCER_BOOTSTRAP_SERVERS", WARNING),
    ],
)
def test_a_variable_counts_only_where_spring_binds_it(line, variable, expected):
    spring({"application.properties": line}, {variable: "bus:9092"})
    assert faults() == expected


@pytest.mark.parametrize(
    ("place", "expected"), [("JAVA_TOOL_OPTIONS", []), ("JAVA_OPTS", WARNING), ("after the jar", WARNING)]
)
def test_java_without_a_shell_reads_only_its_own_options(place, expected):
    files = {"application.properties": f"{SERVERS}=localhost:9092", "application-docker.yml": YAML}
    option = "-Dspring.profiles.active=docker"
    spring(files, **({"variables": {place: option}} if place.isupper() else {"command": [option]}))
    assert faults() == expected


@pytest.mark.parametrize(
    ("variables", "sdk", "expected"),
    [
        ({"RABBITMQ__HOST": "bus"}, "Web", []),
        ({"RabbitMq_Host": "bus"}, "Web", WARNING),
        ({"RabbitMq:Host": "bus"}, "Web", []),
        ({"ASPNETCORE_ENVIRONMENT": "Docker"}, "Web", []),
        ({"ASPNETCOREENVIRONMENT": "Docker"}, "Web", WARNING),
        ({"ASPNETCORE_ENVIRONMENT": "Docker"}, "Worker", WARNING),
        ({"DOTNET_ENVIRONMENT": "Docker"}, "Worker", []),
    ],
)
def test_dotnet_binds_only_its_own_spellings(variables, sdk, expected):
    dotnet(variables, sdk)
    assert faults() == expected


@pytest.mark.parametrize(("virtual_host", "expected"), [("/", []), ("depot", WARNING)])
def test_spring_uses_the_default_virtual_host(virtual_host, expected):
    broker = RABBITMQ | {"environment": {"RABBITMQ_DEFAULT_VHOST": virtual_host}}
    spring({"application.properties": "spring.rabbitmq.host=bus"}, broker=broker)
    assert faults() == expected


@pytest.mark.parametrize(("option", "expected"), [("", WARNING), ("enableServiceLinks: false,", [])])
def test_a_service_fills_a_port_with_a_url(option, expected):
    spring({"application-a.properties": "spring.rabbitmq.host=bus\nspring.rabbitmq.port=${BUS_PORT:5672}"})
    container = "{name: till, image: acme/till, env: [{name: SPRING_PROFILES_ACTIVE, value: a}]}"
    pod = f"apiVersion: v1\nkind: Pod\nmetadata: {{name: till}}\nspec: {{{option} containers: [{container}]}}\n"
    broker = "apiVersion: rabbitmq.com/v1beta1\nkind: RabbitmqCluster\nmetadata: {name: bus}\nspec: {replicas: 1}\n"
    write({"compose.yaml": "", "deploy/all.yaml": f"{broker}---\n{pod}"})
    assert faults() == expected


@pytest.mark.parametrize(
    ("value", "expected"),
    [
        ('"bus:9092"', ERROR),
        ("http://bus:9092", []),
        ("bus:9092 # inside Docker", ERROR),
        ("bus", ERROR),
        ("bus:9092, bus:9092,", []),
        ("http://bus:9099", ERROR),
    ],
)
def test_an_address_needs_the_grammar_of_kafka(value, expected):
    spring({"application.properties": f"{SERVERS}={value}"})
    assert faults() == expected


@pytest.mark.parametrize(
    ("files", "line"),
    [
        ({"application.yml": YAML + "spring:\n  main: {}\n"}, 4),
        ({"application.yml": YAML, "application-docker.yml": "a:\n  b: 1\n   key: hunter2\n"}, 3),
        ({"application.yml": YAML, "application-old.yml": "a: ["}, None),
    ],
)
def test_a_file_that_spring_loads_must_be_valid(files, line):
    spring(files, {"SPRING_PROFILES_ACTIVE": "docker"})
    assert faults() == (ERROR if line else [])
    assert [finding.span.start.line for finding in check().findings] == ([line] if line else [])
    assert "hunter2" not in run("check")[1]


def test_dotnet_refuses_a_repeated_key():
    dotnet({})
    write({"till/appsettings.json": '{"RabbitMq": {"Host": "bus",\n"host": "bus"}}'})
    assert faults() == ERROR


@pytest.mark.parametrize("value", ["amqp:/ann:hunter2@bus", "amqp://ann:hunter2@bus:5672shop"])
def test_a_damaged_url_is_a_warning_without_its_password(value):
    write({"compose.yaml": compose(bus=RABBITMQ, till=client(value, "BROKER"))})
    assert faults() == WARNING
    assert "hunter2" not in run("check")[1]


MOUNTED = {
    "config.yaml": "name: till\nkafka:\n  bootstrap_servers: bus:9099\n",
    "config.json": '{\n"name": "till",\n"kafka": {"bootstrap_servers": "bus:9099"}\n}\n',
    "config.toml": 'name = "till"\n[kafka]\nbootstrap_servers = "bus:9099"\n',
    "config.ini": "[kafka]\nname = till\nbootstrap_servers =\n  bus:9099\n",
    "config.properties": "name=till\nkafka.bootstrap.servers=bus:9099\n",
    ".env": "NAME=till\nKAFKA_BOOTSTRAP_SERVERS=bus:9099\n",
}


@pytest.mark.slow
@pytest.mark.parametrize("name", MOUNTED)
@pytest.mark.sample(2)
def test_damage_neither_removes_a_client_nor_proves_it(name):
    chance, text = random.Random(name), MOUNTED[name]
    till = {"image": "acme/till", "volumes": [f"./{name}:/app/{name}"]}
    write({"compose.yaml": compose(bus=kafka(), till=till), name: text})
    assert faults() == ERROR
    places = [index for index, character in enumerate(text) if character in '\n "{}[]=:,']
    for _ in range(20):
        place = chance.choice(places)
        damaged = text[:place] + chance.choice(["", '"', "{", "]", "\t", text[place] * 2]) + text[place + 1 :]
        write({name: damaged})
        report = check()
        assert "till" in [entry.name for entry in report.verdict.census], damaged
        assert report.verdict.status != "proved", damaged


@pytest.mark.parametrize("damage", ["\N{NO-BREAK SPACE}bus:9092", ""])
def test_a_damaged_line_in_a_module_keeps_its_client(damage):
    spring({"application.yml": YAML.replace(" bus:9092", damage)})
    write({"till/pom.xml": "<project/>"})
    assert ("till", "unread") in [(entry.name, entry.outcome) for entry in check().verdict.census]


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("spring.rabbitmq.template.routingKey=sold", []),
        ("spring.rabbitmq.template.rduting-key=sold", WARNING),
        ("springrabbitmq.template.exchange=sales", WARNING),
        ("spring.rabbitmq.template.exchange='sales'", WARNING),
        ("spring.rabbitmq.pasword=hunter2", WARNING),
        ("spring.rabbitmq.template.exchanges=sales\nshop.all=${spring.rabbitmq.template.exchanges}", []),
    ],
)
def test_a_slip_in_a_key_of_spring_is_a_warning(line, expected):
    spring({"application.properties": f"spring.rabbitmq.host=bus\n{line}"}, broker=RABBITMQ)
    assert faults() == expected
    assert "hunter2" not in run("check")[1]


def test_dotnet_refuses_an_empty_file():
    dotnet({"RabbitMq__Host": "bus"})
    write({"till/appsettings.json": "\n"})
    assert faults() == ERROR


@pytest.mark.parametrize(
    ("brokers", "variable", "expected"),
    [
        ("localhost:29092", "SPRING_KAFKA_BOOTSTRAP_SERVERS", WARNING),
        ("localhost:9092", "SPRING_KAFKA_BOOTSTRAP_SERVERS", []),
        ("localhost:29092", "SPRING_CLOUD_STREAM_KAFKA_BINDER_BROKERS", []),
        ("localhost:29092", "SPRING_CLOUD_STREAM_KAFKA_STREAMS_BINDER_BROKERS", []),
    ],
)
def test_the_brokers_of_the_kafka_binder_win_unless_they_are_its_default(brokers, variable, expected):
    spring({"application.properties": f"spring.cloud.stream.kafka.binder.brokers={brokers}"}, {variable: "bus:9092"})
    assert faults() == expected


@pytest.mark.parametrize(("port", "expected"), [(9192, ERROR), (9092, [])])
def test_spring_loads_a_key_in_brackets(port, expected):
    spring({"application.yml": YAML.replace("9092", str(port)) + "    properties:\n      [linger.ms]: 5\n"})
    assert faults() == expected


@pytest.mark.parametrize(
    ("name", "line", "expected"),
    [
        ("application.properties", 'spring.rabbitmq.password="oar-71"', ERROR),
        ("application.properties", "spring.rabbitmq.password=oar-71", []),
        ("application.yml", 'spring.rabbitmq.password: "oar-71"', []),
    ],
)
def test_a_properties_file_keeps_the_quotes_of_a_password(name, line, expected):
    broker = RABBITMQ | {"environment": {"RABBITMQ_DEFAULT_USER": "till", "RABBITMQ_DEFAULT_PASS": "oar-71"}}
    spring({name: line}, {"SPRING_RABBITMQ_HOST": "bus", "SPRING_RABBITMQ_USERNAME": "till"}, broker=broker)
    assert faults() == expected
    assert "oar-71" not in run("check", ".")[1]


@pytest.mark.parametrize(
    ("name", "text", "is_wrong"),
    [
        ("a.ini", "[rabbitmq]\nhost = bus\nuser = till\npassword = oar%%71\n", False),
        ("a.ini", "[rabbitmq]\nurl = amqp://till:oar%%2571@bus/%%2F\n", False),
        ("a.ini", "[rabbitmq]\nhost = bus\nuser = till\npassword = oar-71\n", True),
        ("a.conf", 'rabbitmq {\n  host = "bus"\n  port = 5673 // plain\n}\n', True),
        ("a.conf", 'rabbitmq {\n  host = "bus"\n  port = 5672 // plain\n}\n', False),
    ],
)
def test_comments_and_escapes_of_ini_dialects(name, text, is_wrong):
    broker = RABBITMQ | {"environment": {"RABBITMQ_DEFAULT_USER": "till", "RABBITMQ_DEFAULT_PASS": "oar%71"}}
    till = {"image": "acme/till", "volumes": [f"./{name}:/app/{name}"]}
    write({name: text, "compose.yaml": compose(bus=broker, till=till)})
    assert [code.split()[0] for code in faults()] == ["MOM808"] * is_wrong


@pytest.mark.parametrize("address", ["bus:290922", "bus:290922,bus:290923"])
def test_a_port_with_six_digits_is_reported(address):
    till = {"image": "acme/till", "environment": {"KAFKA_BOOTSTRAP_SERVERS": address}}
    write({"compose.yaml": compose(bus=kafka(), till=till)})
    assert faults() == WARNING


def test_an_image_runs_the_module_whose_bootstrap_servers_it_replaces():
    settings = "kafka.bootstrap.servers=localhost:9092\nmp.messaging.incoming.sales.connector=smallrye-kafka\n"
    till = {"image": "acme/till", "environment": {"KAFKA_BOOTSTRAP_SERVERS": "bus:9092"}}
    write({f"{RESOURCES}/application.properties": settings, "till/pom.xml": "<project>io.quarkus</project>"})
    write({"compose.yaml": compose(bus=kafka(), till=till)})
    assert "topic sales" in run("inspect", ".")[1]
