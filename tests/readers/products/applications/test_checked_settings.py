"""A client is checked wherever it keeps its address, and a wrong address gives a finding at that place."""

import json
import subprocess
from pathlib import Path

import pytest

from momlint.report import FORMATS
from tests.findings.masking.deployments import HALVES, PASSWORD
from tests.readers.products.applications.reading import variables

pytestmark = pytest.mark.slow

BROKER = {
    "image": "rabbitmq:3.13",
    "environment": {"RABBITMQ_DEFAULT_USER": "ferry", "RABBITMQ_DEFAULT_PASS": "oar-71"},
}
PROFILE = "tickets/src/main/resources/application-docker.yml"
DEFAULTS = "tickets/src/main/resources/application.yml"
SPRING = {
    PROFILE: "spring.rabbitmq: {host: <host>, port: <port>, username: ferry, password: <password>, pin: <password>}",
    DEFAULTS: "spring.rabbitmq.host: localhost\n",
    "tickets/pom.xml": "<project/>",
    "tickets/Dockerfile": "FROM eclipse-temurin:21\nCOPY target/*.jar /app.jar\nCMD java $JAVA_OPTS -jar /app.jar\n",
}
DOCKER = {"SPRING_PROFILES_ACTIVE": "docker"}
JOBS = variables("JOBS_HOSTNAME=<host> JOBS_PORT=<port> JOBS_USERNAME=ferry JOBS_PASSWORD=<password>")
JSON = '{"Jobs": {"Host": "<host>", "Port": <port>, "User": "ferry", "Password": "<password>"}, "Pin": "<password>"}'
INI = "[jobs]\nhost = <host>\nport = <port>\nuser = ferry\npassword = <password>\n"


def compose(**client):
    services = {"postbox": BROKER, "db": {"image": "postgres"}, "tickets": {"image": "ferry/tickets", **client}}
    return {"compose.yaml": json.dumps({"services": services}, indent=1)}


def pod(name, image, environment):
    container = {
        "name": name,
        "image": image,
        "env": [{"name": key, "value": text} for key, text in environment.items()],
    }
    metadata = {"name": name, "labels": {"app": name}}
    return json.dumps(
        {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": {"containers": [container]}}, indent=1
    )


CLUSTER = {
    "k8s/broker.yaml": pod("postbox", **BROKER),
    "k8s/service.yaml": "apiVersion: v1\nkind: Service\nmetadata: {name: postbox}\n"
    "spec: {selector: {app: postbox}, ports: [{port: 5672}]}\n",
}
#: The first file of each holds the address.
PLACES = {
    "variables": compose(environment=JOBS),
    "connection string": compose(environment={"Bus": "host=<host>:<port>;username=ferry;password=<password>"}),
    "flags": compose(command="run --host <host> --port <port> --user ferry --password <password>"),
    "ini": {"a.ini": INI} | compose(volumes=["./a.ini:/a.ini"]),
    "toml": {"a.toml": 'jobs = { host = "<host>", port = <port>, user = "ferry", pw = "<password>" }'}
    | compose(volumes=["./a.toml:/a.toml"]),
    "copied": {"config.json": JSON, "Dockerfile": "FROM node\nCOPY config.json /srv/"} | compose(build="."),
    "spring": SPRING | compose(build="tickets", environment=DOCKER),
    "dotnet": {
        "src/Till/appsettings.Docker.json": JSON,
        "src/Till/appsettings.json": '{"Jobs": {"Host": "localhost"}}',
        "src/Till/Till.csproj": "",
        "src/Other/appsettings.json": '{"RabbitMq": {"Host": "old"}}',
        "src/Other/Other.csproj": "",
        "Dockerfile": 'FROM aspnet\nENV ASPNETCORE_ENVIRONMENT=Docker\nENTRYPOINT ["dotnet", "Till.dll"]',
    }
    | compose(build="."),
    "pod": {"k8s/tickets.yaml": pod("tickets", "ferry/tickets", JOBS)} | CLUSTER,
    "spring pod": SPRING | CLUSTER | {"k8s/tickets.yaml": pod("tickets", "ferry/tickets", DOCKER)},
}


def filled(files, **changes):
    for name, value in ({"host": "postbox", "port": "5672", "password": "oar-71"} | changes).items():
        files = {file: text.replace(f"<{name}>", value) for file, text in files.items()}
    return files


@pytest.mark.parametrize("place", PLACES)
@pytest.mark.sample(4)
def test_a_broken_value_is_an_error_at_its_place(repository, place):
    files = PLACES[place]
    assert repository.faults(filled(files)) == []
    for change in ({"host": "mailroom"}, {"port": "5682"}, {"password": "oar-70"}):
        assert repository.faults(filled(files, **change)) == [("error", next(iter(files)))], change
    assert len(repository.faults(filled(files, host="localhost"))) == 1


def test_the_addresses_of_other_services_make_no_client(repository):
    environment = """
        PANEL_HOST=postbox PANEL_PORT=15672 STATS=postbox:15692 PAGE=http://postbox:81 WAIT_HOSTS=postbox:5672
        STORE=db:5672 CACHE=cache:6379 BROKER=rabbitmq LISTEN_ADDR=localhost:5672 NEEDS=postbox:5672,db:5432
    """
    assert repository.faults(compose(environment=variables(environment))) == []
    assert "tickets" not in repository.run("inspect", ".")


@pytest.mark.parametrize(
    ("files", "doubt"),
    [
        ({DEFAULTS: "spring.config.import: 'configserver:http://config'"}, "the repository does not show"),
        ({DEFAULTS: "a: [{{ b }}"}, "cannot parse"),
        (compose(build="tickets", environment=DOCKER, env_file="absent.env"), "the repository"),
        (compose(build="tickets", environment={"SPRING_PROFILES_ACTIVE": "docker,${MORE}"}), "another profile"),
        (compose(build="tickets", environment=DOCKER, command="/absent.sh"), "start script"),
        (compose(build="tickets"), "overrides this setting"),
        ({DEFAULTS: SPRING[PROFILE]} | compose(), "not built from `tickets`"),
        ({"web/config.ini": INI, "web/Dockerfile": "FROM python\nCOPY . /srv"} | compose(build="web"), "does not use"),
    ],
)
def test_a_fault_in_doubt_is_a_warning_that_names_it(repository, files, doubt):
    faults = repository.faults(filled(PLACES["spring"] | files, port="5682"))
    assert [severity for severity, _ in faults] == ["warning"]
    assert doubt in repository.run("check", ".", "--format", "json")


@pytest.mark.parametrize(
    "variable", ["SPRING_RABBITMQ_PORT=5672", "SPRING_RABBITMQ_ADDRESSES=postbox", "BUS=amqp://postbox"]
)
def test_the_deployment_overrides_the_source(repository, variable):
    files = SPRING | compose(build="tickets", environment=DOCKER | variables(variable))
    assert repository.faults(filled(files, port="5682")) == []


@pytest.mark.parametrize(
    ("address", "count"), [("bus:9092", 0), ("bus:9102", 1), ("van:9092", 1), ("localhost:9092", 1)]
)
def test_a_service_that_creates_topics_is_a_client(repository, address, count):
    environment = """
        KAFKA_NODE_ID=1 KAFKA_PROCESS_ROLES=broker,controller KAFKA_CONTROLLER_QUORUM_VOTERS=1@bus:9093
        KAFKA_LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9093 KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://bus:9092
        KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER
    """
    script = "; ".join(f"kafka-topics.sh --bootstrap-server {address} --create --topic {topic}" for topic in "ab")
    services = {
        "bus": {"image": "apache/kafka:4.0.0", "environment": variables(environment)},
        "topics": {"image": "apache/kafka:4.0.0", "command": ["sh", "-c", script]},
    }
    assert (
        repository.faults({"compose.yaml": json.dumps({"services": services})}) == [("error", "compose.yaml")] * count
    )


ANSIBLE = {
    "templates/telegraf.conf.j2": '[[inputs.mqtt_consumer]]\nservers = ["tcp://{{ hub }}:{{ hub_port }}"]\n',
    "templates/mosquitto.conf.j2": "listener 1883\nallow_anonymous true\n",
    "inventory.ini": "barn\nshed\n",
    "group_vars/all.yml": "hub: <host>\nhub_port: <port>\n",
    "site.yml": """\
- hosts: barn
  tasks:
    - template: {src: mosquitto.conf.j2, dest: /etc/mosquitto/mosquitto.conf}
- hosts: <client>
  tasks:
    - template: {src: telegraf.conf.j2, dest: /etc/telegraf/telegraf.conf}
""",
}


@pytest.mark.parametrize(("client", "host"), [("shed", "barn"), ("barn", "barn"), ("barn", "localhost")])
def test_ansible_renders_the_settings(repository, client, host):
    assert repository.faults(filled(ANSIBLE, client=client, host=host, port="1883")) == []
    assert f"{client}-telegraf" in repository.run("inspect", ".")
    faults = repository.faults(filled(ANSIBLE, client=client, host=host, port="1884"))
    assert [file for _, file in faults] == ["templates/telegraf.conf.j2"]
    faults = repository.faults(filled(ANSIBLE, client=client, host="loft", port="1883"))
    assert [severity for severity, _ in faults] == ["warning"]


@pytest.fixture
def cache(tmp_path, monkeypatch):
    monkeypatch.delenv("MOMLINT_NO_CACHE")
    # A quick run would otherwise store nothing, because its files are too new for a reliable stamp.
    monkeypatch.setattr("momlint.base.recording.TICK_NANOSECONDS", 0)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    return tmp_path / "cache"


def stored(cache):
    """Return the entries of the cache."""
    entries = [path.read_bytes() for path in cache.rglob("*") if path.is_file()]
    assert entries
    return entries


def test_the_cache_notices_a_changed_added_or_deleted_file(repository, cache):
    assert repository.faults(filled(PLACES["spring"])) == []
    assert stored(cache)
    assert repository.faults(filled({PROFILE: SPRING[PROFILE]}, port="5682")) == [("error", PROFILE)]
    added = PROFILE.replace(".yml", ".properties")
    assert repository.faults({added: "spring.rabbitmq.port=5672"}) == []
    Path(added).unlink()
    assert repository.faults({}) == [("error", PROFILE)]


def git(*arguments):
    identity = ["-c", "user.name=test", "-c", "user.email=test@example.com"]
    subprocess.run(["git", *identity, *arguments], check=True, capture_output=True)


def commit_all():
    git("init")
    git("add", ".")
    git("commit", "-m", "Start")


@pytest.mark.parametrize("place", ["toml", "spring", "dotnet", "spring pod"])
def test_diff_and_the_hook_notice_an_edit(repository, place):
    files = PLACES[place]
    edited = next(iter(files))
    repository.write(filled(files))
    commit_all()
    assert repository.faults(filled(files, port="5682"), "--changed", "--deletions", edited) == [("error", edited)]
    assert "5682" in repository.run("diff", "--base", "HEAD")


def test_the_hook_notices_a_deleted_profile(repository):
    repository.write(filled(PLACES["spring"]))
    commit_all()
    git("rm", PROFILE)
    assert repository.faults({}, "--changed", "--deletions") == [("warning", DEFAULTS)]


@pytest.mark.parametrize("place", ["connection string", "flags", "ini", "toml", "spring", "dotnet"])
@pytest.mark.sample(1)
def test_no_output_and_no_cache_entry_has_a_secret(repository, cache, place):
    repository.write(filled(PLACES[place]))
    commit_all()
    assert repository.faults(filled(PLACES[place], password=PASSWORD))
    outputs = [repository.run("check", ".", "--format", name) for name in FORMATS]
    assert repository.faults(filled(PLACES[place], password=PASSWORD, port="5682"))
    commands = ("check .", "inspect .", "inspect . --format json", "view .", "diff --base HEAD")
    outputs += (repository.run(*command.split()) for command in commands)
    outputs += (entry.decode("latin-1") for entry in stored(cache))
    assert [output for output in outputs if any(half in output for half in HALVES)] == []
