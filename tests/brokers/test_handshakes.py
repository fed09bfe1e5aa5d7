"""Compares the warnings about refused links with real NATS, RabbitMQ and ActiveMQ brokers."""

import asyncio
import re
import subprocess
import time

import nats
import pytest

from momlint.base.versions import parse_version
from momlint.readers.products.nats.limits import checks_leaf_messages
from tests.brokers.activemq import driver
from tests.brokers.nats import nats_version
from tests.brokers.processes import program, running
from tests.brokers.rabbitmq import server
from tests.readers.products.linked_pairs import (
    HASHED,
    LOGIN,
    RIGHT,
    WRONG,
    activemq_pair,
    named,
    nats_pair,
    nats_project,
    rabbit_project,
    shovel,
)
from tests.readers.products.reported_faults import CERTAINLY_REFUSED, REFUSED, found
from tests.support.ports import free_ports
from tests.support.timing import stretched

pytestmark = pytest.mark.slow
TLS = 'tls {cert_file: "KEYS/cert", key_file: "KEYS/key", ca_file: "KEYS/cert"}'
VERIFY = TLS.replace("}", ", verify: true}")
NONE = "nats://"
KINDS = ("cluster", "gateway", "leafnodes")
USERS = 'authorization {users: [{user: ann, password: "k7right"}]}'
ACCOUNT = 'accounts {A {users: [{user: ann, password: "k7right"}]}}'
DEFAULT_USER = USERS.replace("}]", "}, {user: guest}]") + "\nno_auth_user: guest"
CLIENTS_ONLY = USERS.replace("}]", ", allowed_connection_types: [STANDARD]}]")
URLS = (RIGHT, WRONG, NONE, "nats://ann@", "nats://bob:k7right@", "nats://ann:k7%72ight@")
NATS_CASES = [
    *((kind, LOGIN, url) for kind in KINDS for url in URLS),
    *((kind, "", url) for kind in KINDS for url in (WRONG, "tls://")),
    *((kind, LOGIN, NONE, LOGIN) for kind in KINDS[:2]),
    *((kind, hub, NONE, edge) for kind in KINDS[:2] for hub, edge in ((TLS, ""), ("", TLS), (TLS, TLS))),
    *((kind, hub, NONE, "", TLS) for kind in KINDS[1:] for hub in ("", VERIFY)),
    *(("leafnodes", hub) for hub in (TLS, VERIFY)),
    *(("leafnodes", "", url, "", "", root) for url in (RIGHT, WRONG) for root in (USERS, ACCOUNT)),
    *((kind, HASHED, url) for kind in KINDS for url in (RIGHT, WRONG)),
    *(("leafnodes", "", url, "", "", root) for url in URLS[1:5] for root in (LOGIN, DEFAULT_USER)),
    *(("leafnodes", "", url, "", "", USERS) for url in URLS[2:5]),
    *(("leafnodes", "", url, "", "", CLIENTS_ONLY) for url in (RIGHT, NONE)),
    ("leafnodes", VERIFY, NONE, "", 'tls {ca_file: "KEYS/cert"}'),
    ("gateway", LOGIN, WRONG, LOGIN),
]


@pytest.fixture(autouse=True)
def _folder(tmp_path_factory, monkeypatch):
    monkeypatch.chdir(tmp_path_factory.mktemp("repository"))


@pytest.fixture(scope="module")
def keys(tmp_path_factory):
    folder = tmp_path_factory.mktemp("keys")
    for arguments in (
        "req -x509 -newkey rsa:2048 -nodes -subj /CN=hub -addext subjectAltName=IP:127.0.0.1 -keyout key -out cert",
        "pkcs12 -export -in cert -inkey key -out store -passout pass:testing",
    ):
        subprocess.run([program("openssl"), *arguments.split()], cwd=folder, check=True, capture_output=True)
    return folder


def assert_verdict(files, connects):
    """Compare the findings with `connects(seconds)`. A link that should work gets time for a busy machine."""
    findings = found(files)
    refusal_seconds = 0.3
    seconds = refusal_seconds if findings else stretched(20)
    refused = CERTAINLY_REFUSED if "compose.yaml" in files else REFUSED
    assert findings == ([] if connects(seconds) else refused)


async def delivers(hub, edge, seconds, payload=b""):
    async with await nats.connect(f"{RIGHT}{hub}") as receiver, await nats.connect(f"{NONE}{edge}") as sender:
        subscription, deadline = await receiver.subscribe("a"), time.monotonic() + seconds
        while not subscription.pending_msgs and time.monotonic() < deadline:
            await sender.publish("a", payload)
            await asyncio.sleep(0.02)
        return bool(subscription.pending_msgs)


def nats_connects(configs, folder, seconds, flags="", payload=b""):
    ports = dict(zip("1234", free_ports(4), strict=True))

    def local(text):
        return re.sub(
            r":700(\d)", lambda match: f":{ports[match[1]]}", re.sub(r"(?:hub|0\.0\.0\.0):(?=700)", "127.0.0.1:", text)
        )

    command = program("nats-server")
    with (
        running([command, *local(flags).split(), "-c"], {"hub": local(configs["hub"])}, {"hub": ports["1"]}, folder),
        running([command, "-c"], {"edge": local(configs["edge"])}, {"hub": ports["3"], "edge": ports["4"]}, folder),
    ):
        delay = "gateway" in configs["hub"]  # A server waits one second before it connects to gateways.
        return asyncio.run(delivers(local("hub:7003"), local("hub:7004"), seconds + delay, payload))


@pytest.mark.parametrize("case", NATS_CASES)
def test_nats(case, keys, tmp_path, monkeypatch):
    monkeypatch.setenv("SSL_CERT_FILE", str(keys / "cert"))
    configs = nats_pair(*(template.replace("KEYS", str(keys)) for template in case))
    # momlint knows the version of this image, but not its files, so it may hold the keys.
    project = nats_project(configs, image=f"synadia/nats-server:{nats_version()}")
    assert_verdict(project, lambda seconds: nats_connects(configs, tmp_path, seconds))


def test_nats_gateway_uses_its_own_login_for_a_learnt_address(tmp_path):
    configs = nats_pair("gateway", f'{LOGIN}\ngateways: [{{name: edge, url: "{RIGHT}edge:7002"}}]', WRONG, LOGIN)
    assert found(nats_project(configs)) == []
    # As in a container, the URL has a host name, and the learnt address is an IP address.
    configs["hub"] = configs["hub"].replace("edge:7002", "hub:7002")
    configs["edge"] = configs["edge"].replace("hub:7001", "localhost:7001")
    assert nats_connects(configs, tmp_path, stretched(20))


@pytest.mark.parametrize("url", [NONE, RIGHT, WRONG])
def test_nats_cluster_flag_replaces_the_login(url, tmp_path):
    configs, flags = nats_pair("cluster", LOGIN, WRONG), f"--cluster {url}0.0.0.0:7001"
    assert_verdict(nats_project(configs, flags), lambda seconds: nats_connects(configs, tmp_path, seconds, flags))


@pytest.mark.parametrize(
    ("kind", "limit", "fits"),
    [
        ("leafnodes", "max_payload: 2KB", True),
        ("leafnodes", "max_payload: 2K", False),
        ("leafnodes", ACCOUNT.replace("{users", "{limits {max_payload: 2K}, users"), False),
        ("cluster", "max_payload: 2K", True),
        ("gateway", "max_payload: 2K", True),
    ],
)
def test_nats_checks_the_size_only_of_messages_from_leaf_nodes(kind, limit, fits, tmp_path):
    arrives = fits or not checks_leaf_messages(parse_version(nats_version(), ""))
    configs = nats_pair(kind, "", RIGHT, root=limit)
    assert nats_connects(configs, tmp_path, stretched(20) if arrives else 0.3, payload=b"x" * 2_048) == arrives


@pytest.fixture(scope="module")
def rabbitmq(keys, tmp_path_factory):
    (port,) = free_ports(1)
    settings = f"listeners.ssl.1 = 127.0.0.1:{port}\n"
    settings += f"ssl_options.certfile = {keys}/cert\nssl_options.keyfile = {keys}/key\n"
    with server(tmp_path_factory.mktemp("rabbitmq"), settings=settings) as rabbit:
        yield rabbit, {5671: port, 5672: rabbit.amqp}


@pytest.mark.release
@pytest.mark.parametrize(("scheme", "port"), [("amqp", 5672), ("amqps", 5671), ("amqp", 5671), ("amqps", 5672)])
def test_rabbitmq(scheme, port, rabbitmq):
    rabbit, ports = rabbitmq

    def connects(seconds):
        name, uri = f"{scheme}{port}", f"{scheme}://127.0.0.1:{ports[port]}?verify=verify_none"
        rabbit.ask("PUT", f"parameters/shovel/%2F/{name}", {"value": shovel(uri)})
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            if any((shovel["name"], shovel["state"]) == (name, "running") for shovel in rabbit.ask("GET", "shovels")):
                return True
            time.sleep(0.1)
        return False

    assert_verdict(rabbit_project(f"{scheme}://hub:{port}"), connects)


@pytest.fixture(scope="module")
def activemq(keys, tmp_path_factory):
    values = (f"Store={keys}/store", "StorePassword=testing")
    properties = [f"-Djavax.net.ssl.{kind}{value}" for kind in ("key", "trust") for value in values]
    with driver(tmp_path_factory.mktemp("activemq"), *properties) as started:
        yield started


@pytest.mark.release
@pytest.mark.parametrize(
    ("used", "expected"),
    [
        *(("ssl", scheme) for scheme in ("ssl", "nio+ssl", "tcp", "auto")),
        *(("tcp", scheme) for scheme in ("nio", "auto", "ssl", "auto+ssl", "stomp", "mqtt")),
    ],
)
def test_activemq(used, expected, activemq):
    configs = activemq_pair(used, expected)
    assert_verdict(named(configs, "xml"), lambda seconds: activemq.connects(configs, seconds))
