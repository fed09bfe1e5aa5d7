"""A real Mosquitto agrees with momlint on seeded random clients, listeners and ACLs. Pass ``-s`` for the counts."""

from __future__ import annotations

import itertools
import random
import subprocess
from pathlib import Path
from typing import NamedTuple

import pytest
from paho.mqtt.client import topic_matches_sub

from tests.brokers.comparing_clients import Tally, connects, make_certificate
from tests.brokers.mosquitto import installed_version
from tests.brokers.processes import program, running
from tests.brokers.wire import Login, delivered
from tests.readers.products.compose_clients import check_compose
from tests.support.budget import seeds
from tests.support.ports import closed_port, free_ports

pytestmark = pytest.mark.slow

SEEDS = seeds(20)
PASSWORDS = {"ann": "k3-Vw9q", "bob": "z8-Lp2r", "watcher": "m5-Td7x"}
TOPICS = ["/".join(levels) for depth in (1, 2, 3) for levels in itertools.product(("a", "b", "ann", "z"), repeat=depth)]
FILTERS = ["#", "a/#", "b/#", "+", "a", "b", "a/b", "+/b", "a/+", "ann/#", "m/#", "m/a/+"]
PATTERNS = ["%u/#", "a/%u", "%u/b", "b/%c", "%c/a/#", "b/+", "a/#"]
NAMES = ["a", "b", "a/b", "a/a", "b/b", "ann/b", "a/ann", "b/z", "a/b/z", "a/#", "+/b", "b/+", "#", "$share/g/a/b"]
#: The ports in the container: two for clients, and one for the watcher, who may do everything.
PORTS = (1883, 8883, 1999)


class Listener(NamedTuple):
    port: int
    settings: str
    uses_tls: bool
    mount: str


class Client(NamedTuple):
    """A container's variables, and what it really does. Its code adds what the variables omit."""

    environment: dict[str, str]
    listener: Listener
    login: Login


def random_acl(choose: random.Random) -> str:
    def lines(word: str, filters: list[str], most: int) -> str:
        accesses = choose.choices(["read", "write", "readwrite", "", "deny"], k=choose.randint(0, most))
        return "".join(f"{word} {access} {choose.choice(filters)}\n".replace("  ", " ") for access in accesses)

    users = "".join(f"user {user}\n{lines('topic', FILTERS, 5)}" for user in choose.choices(("ann", "bob", "eve"), k=3))
    return f"{lines('topic', FILTERS, 2)}{users}{lines('pattern', PATTERNS, 2)}user watcher\ntopic #\n"


def random_security(choose: random.Random, folder: Path) -> str:
    settings = f"allow_anonymous {choose.choice(['true', 'false'])}\n"
    settings += f"password_file {folder}/passwd\n" * (choose.random() < 0.8)
    return settings + f"acl_file {folder}/acl{choose.choice('12')}\n" * (choose.random() < 0.85)


def random_broker(choose: random.Random, folder: Path) -> tuple[str, list[Listener]]:
    """Return the general settings, and the listeners. The last one admits the watcher."""
    is_per_listener = choose.random() < 0.4
    general = "per_listener_settings true\n" if is_per_listener else random_security(choose, folder)
    if not is_per_listener and "password_file" not in general:
        general = general.replace("false", "true")
    listeners = []
    for port in PORTS[: choose.randint(1, 2)]:
        uses_tls, mount = port == 8883 and choose.random() < 0.7, "m/" * (choose.random() < 0.15)
        settings = random_security(choose, folder) if is_per_listener else ""
        settings += f"certfile {folder}/cert\nkeyfile {folder}/key\n" * uses_tls
        settings += f"mount_point {mount}\n" * bool(mount)
        settings += "use_username_as_clientid true\n" * (choose.random() < 0.15)
        listeners.append(Listener(port, settings, uses_tls, mount))
    return general, [*listeners, Listener(PORTS[-1], "allow_anonymous true\n" * is_per_listener, False, "")]


def random_client(choose: random.Random, listeners: list[Listener], ports: dict[int, int]) -> Client:
    listener = choose.choice(listeners[:-1])
    port = listener.port if choose.random() < 0.95 else 1884
    user = choose.choice(["ann", "ann", "ann", "bob", "bob", "bob", "eve", ""])
    password = user and (PASSWORDS[user] if user in PASSWORDS and choose.random() < 0.9 else "x1-Qn4s")
    uses_tls, scheme = listener.uses_tls, choose.choice(["url", "url", "login in url", "host and port", "host"])
    environment = {f"MQTT_T{number}_TOPIC": name for number, name in enumerate(choose.sample(NAMES, 3))}
    if "url" in scheme:
        uses_tls ^= choose.random() < 0.1
        credentials = f"{user}:{password}@" if user and scheme == "login in url" else ""
        environment["MQTT_URL"] = f"mqtt{'s' * uses_tls}://{credentials}broker:{port}"
    else:
        environment |= {"MQTT_HOST": "broker"} | ({} if scheme == "host" else {"MQTT_PORT": str(port)})
        port = listener.port if scheme == "host" else port
    if scheme != "login in url":
        shown = choose.choices([0, 1, 2], [1, 1, 10])[0]
        environment |= dict([("MQTT_USERNAME", user), ("MQTT_PASSWORD", password)][:shown])
    environment = {key: value.replace("$", "$$") for key, value in environment.items()}
    return Client(environment, listener, Login("mqtt", ports[port], user, password, uses_tls, choose.choice("abz")))


def compare(seed: int, folder: Path, version: str, closed: int, tally: Tally) -> None:
    choose = random.Random(seed)
    for name in ("acl1", "acl2"):
        (folder / name).write_text(random_acl(choose))
    general, listeners = random_broker(choose, folder)
    ports = dict(zip((*PORTS, 1884), (*free_ports(3), closed), strict=True))
    clients = {f"client{number}": random_client(choose, listeners, ports) for number in range(4)}
    (folder / "mosquitto.conf").write_text(
        general + "".join(f"listener {listener.port}\n{listener.settings}" for listener in listeners)
    )
    volumes = [f"./{name}:{folder}/{name}" for name in ("acl1", "acl2", "passwd", "cert", "key")]
    broker = {
        "image": f"eclipse-mosquitto:{version}",
        "volumes": [*volumes, "./mosquitto.conf:/mosquitto/config/mosquitto.conf"],
    }
    checked = check_compose(folder, broker, {name: client.environment for name, client in clients.items()})
    on_loopback = "".join(f"listener {ports[own.port]} 127.0.0.1\n{own.settings}" for own in listeners)
    config = f"{general}user root\nset_tcp_nodelay true\n{on_loopback}"
    watcher = Login("mqtt", ports[PORTS[-1]], "watcher", PASSWORDS["watcher"], client_id="watcher")
    (folder.parent / "run").mkdir(exist_ok=True)
    with running([program("mosquitto"), "-c"], {"real": config}, {"real": watcher.port}, folder.parent / "run"):
        for name, (_, listener, login) in clients.items():
            hop, is_admitted, mount = checked.hops[name], connects(login), listener.mount
            tally.connection(checked, hop, is_admitted)
            if not is_admitted:
                continue
            mounted = [mount + topic for topic in TOPICS]
            written = {mount + topic for topic in delivered(login, TOPICS, watcher, ["#"])}
            tally.filters(hop.writable, topic_matches_sub, mounted, written)
            tally.filters(hop.readable, topic_matches_sub, mounted, delivered(watcher, mounted, login, ["#"]))
            assert len(hop.names) == 3
            for use in hop.names:
                filter_ = mount + use.name.removeprefix("$share/g/")
                tried = [topic for topic in mounted if topic_matches_sub(filter_, topic) and topic != mount[:-1]]
                tally.right(use.may_read, tried, delivered(watcher, tried, login, [use.name]), (seed, use))
                tally.right(use.may_write, tried, written.intersection(tried), (seed, use))


def test_random_clients(tmp_path: Path) -> None:
    folder, tally, version = tmp_path / "repository", Tally(), installed_version()
    folder.mkdir()
    make_certificate(folder)
    (folder / "passwd").write_text("".join(f"{user}:{password}\n" for user, password in PASSWORDS.items()))
    subprocess.run([program("mosquitto_passwd"), "-U", "passwd"], cwd=folder, check=True)
    with closed_port() as closed:
        for seed in SEEDS:
            compare(seed, folder, version, closed, tally)
    tally.finish()
