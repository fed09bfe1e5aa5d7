"""A real nats-server agrees with momlint on seeded random clients and permissions. Pass ``-s`` for the counts."""

from __future__ import annotations

import itertools
import json
import random
import re
import subprocess
from pathlib import Path
from typing import NamedTuple

import pytest

from tests.brokers.comparing_clients import Tally, connects, make_certificate
from tests.brokers.processes import program, running
from tests.brokers.wire import Login, delivered
from tests.readers.products.compose_clients import check_compose
from tests.support.budget import seeds
from tests.support.ports import closed_port, free_ports

pytestmark = pytest.mark.slow

SEEDS = seeds(20)
PASSWORDS = {"ann": "k3-Vw9q", "bob": "z8-Lp2r", "cat": "r6-Hs1d"}
WATCHER_PASSWORD, TOKEN = "m5-Td7x", "t9-Fg3w"
SUBJECTS = [".".join(tokens) for depth in (1, 2, 3) for tokens in itertools.product("abz", repeat=depth)]
PATTERNS = [">", "a.>", "b.>", "*", "a", "a.b", "*.b", "a.*", "b.*.z", "b.z"]
NAMES = ["a", "b", "a.b", "a.a", "b.b", "b.z", "z.b", "b.a.z", "a.>", "*.b", "b.*", ">"]
GROUPS = ["v1", "v2"]


class Client(NamedTuple):
    """A container's variables, and what it really does. Its code adds what the variables omit."""

    environment: dict[str, str]
    login: Login
    group: str


def matches(pattern: str, subject: str) -> bool:
    return bool(re.fullmatch(pattern.replace(".", r"\.").replace("*", "[^.]+").replace(">", ".+"), subject))


def random_rule(choose: random.Random, groups: list[str]) -> object:
    def subjects(most: int) -> list[str]:
        chosen = choose.sample(PATTERNS, choose.randint(0, most))
        return [f"{text} {choose.choice(groups)}" if groups and choose.random() < 0.5 else text for text in chosen]

    return choose.choice([subjects(3), choose.choice(PATTERNS), {"allow": subjects(4), "deny": subjects(2)}])


def random_permissions(choose: random.Random) -> dict[str, object]:
    groups = [*GROUPS, "*"] if choose.random() < 0.3 else []
    rules = {"publish": random_rule(choose, []), "subscribe": random_rule(choose, groups)}
    rules = {action: rule for action, rule in rules.items() if choose.random() < 0.85}
    return rules | ({"allow_responses": True} if choose.random() < 0.1 else {})


def random_block(choose: random.Random, names: list[str], watcher: str) -> dict[str, object]:
    """Return an account or an ``authorization`` block, with a watcher who may do everything."""
    users = [{"user": name, "password": PASSWORDS[name]} for name in names]
    for user in users:
        if choose.random() < 0.7:
            user["permissions"] = random_permissions(choose)
        if choose.random() < 0.1:
            user["allowed_connection_types"] = [choose.choice(["STANDARD", "MQTT", "WEBSOCKET"])]
    users.append({"user": watcher, "password": WATCHER_PASSWORD, "permissions": {"publish": ">", "subscribe": ">"}})
    return {"users": users} | ({"default_permissions": random_permissions(choose)} if choose.random() < 0.5 else {})


def random_server(choose: random.Random, folder: Path) -> tuple[dict[str, object], dict[str, tuple[str, str]]]:
    """Return the settings without the ports, and the login of the watcher of each node."""
    kind = choose.choices(["open", "token", "single user", "users", "accounts"], [1, 1, 1, 6, 8])[0]
    has_mqtt = kind in ("users", "accounts") and choose.random() < 0.2
    settings: dict[str, object] = {"server_name": "broker"}
    watchers = {"broker": ("", "")}
    if kind == "token":
        settings["authorization"], watchers = {"token": TOKEN}, {"broker": (TOKEN, "")}
    elif kind == "single user":
        settings["authorization"] = {"user": "ann", "password": PASSWORDS["ann"]}
        watchers = {"broker": ("ann", PASSWORDS["ann"])}
    elif kind == "users":
        settings["authorization"] = random_block(choose, [*PASSWORDS], "watcher")
        watchers = {"broker": ("watcher", WATCHER_PASSWORD)}
    elif kind == "accounts":
        streams = {"jetstream": "enabled"} if has_mqtt else {}
        members = {"A": ["ann", "cat"], "B": ["bob"]}
        settings["accounts"] = {key: random_block(choose, members[key], f"watcher{key}") | streams for key in members}
        watchers = {f"broker/{key}": (f"watcher{key}", WATCHER_PASSWORD) for key in members}
    if kind in ("users", "accounts") and choose.random() < 0.4:
        settings["no_auth_user"] = choose.choice([*PASSWORDS])
    if choose.random() < 0.15:
        settings["tls"] = {"cert_file": f"{folder}/cert", "key_file": f"{folder}/key", "timeout": 600}
    if has_mqtt:
        settings |= {"jetstream": {"store_dir": f"{folder.parent}/run/{choose.random()}"}, "mqtt": {}}
    return settings, watchers


def random_client(choose: random.Random, settings: dict[str, object], ports: dict[int, int]) -> Client:
    protocol = "mqtt" if "mqtt" in settings and choose.random() < 0.6 else "nats"
    port = {"nats": 4222, "mqtt": 1883}[protocol] if choose.random() < 0.95 else 4223
    user = choose.choice([*PASSWORDS, *PASSWORDS, "ann", "eve", ""])
    password = user and (PASSWORDS[user] if user in PASSWORDS and choose.random() < 0.9 else "x1-Qn4s")
    is_in_url = choose.random() < 0.4
    if "token" in settings.get("authorization", ()) and choose.random() < 0.8:
        user, password, is_in_url = choose.choice([TOKEN, TOKEN, "x1-Qn4s"]), "", True
    credentials = f"{user}:{password}".removesuffix(":") + "@" if user and is_in_url else ""
    prefix, names = protocol.upper(), choose.sample(NAMES, 3)
    environment = {f"{prefix}_URL": f"{protocol}://{credentials}broker:{port}"}
    if not is_in_url:
        shown = choose.choices([0, 1, 2], [1, 1, 10])[0]
        environment |= dict([(f"{prefix}_USERNAME", user), (f"{prefix}_PASSWORD", password)][:shown])
    environment |= {f"{prefix}_T{number}_TOPIC": spelt(name, protocol) for number, name in enumerate(names)}
    group = choose.choice(["", *GROUPS]) if protocol == "nats" else ""
    environment |= {"NATS_QUEUE": group} if group else {}
    return Client(environment, Login(protocol, ports[port], user, password), group)


def spelt(subject: str, protocol: str) -> str:
    return subject.translate(str.maketrans(".*>", "/+#")) if protocol == "mqtt" else subject


def as_subject(topic: str) -> str:
    return topic.translate(str.maketrans("/+#", ".*>"))


def configuration(settings: dict[str, object], host: str, ports: dict[int, int]) -> str:
    listeners = {"listen": f"{host}:{ports[4222]}"}
    listeners |= {"mqtt": {"listen": f"{host}:{ports[1883]}"}} if "mqtt" in settings else {}
    return "".join(f"{key}: {json.dumps(value, indent=1)}\n" for key, value in (settings | listeners).items())


def compare_rights(hop, client: Client, watcher: Login, tally: Tally) -> None:
    login, protocol = client.login, client.login.protocol
    topics = [spelt(subject, protocol) for subject in SUBJECTS]
    written = {*map(as_subject, delivered(login, topics, watcher, SUBJECTS))}
    tally.filters(hop.writable, matches, SUBJECTS, written)
    tally.filters(hop.readable, matches, SUBJECTS, delivered(watcher, SUBJECTS, login, topics, client.group))
    uses = [use for use in hop.names if use.kind == "topic"]
    assert len(uses) == 3
    for use in uses:
        pattern = as_subject(use.name)
        parent = pattern.removesuffix(".>") if protocol == "mqtt" else None
        tried = [subject for subject in SUBJECTS if matches(pattern, subject) or subject == parent]
        tally.right(use.may_read, tried, delivered(watcher, tried, login, [use.name], client.group), use)
        tally.right(use.may_write, tried, written.intersection(tried), use)


def compare(seed: int, folder: Path, version: str, closed: int, tally: Tally) -> None:
    choose = random.Random(seed)
    settings, watchers = random_server(choose, folder)
    ports = dict(zip((4222, 1883, 4223), (*free_ports(2), closed), strict=True))
    clients = {f"client{number}": random_client(choose, settings, ports) for number in range(4)}
    (folder / "nats.conf").write_text(configuration(settings, "0.0.0.0", {port: port for port in ports}))
    volumes = [f"./{name}:{folder}/{name}" for name in ("cert", "key", "nats.conf")]
    broker = {"image": f"nats:{version}", "command": ["-c", f"{folder}/nats.conf"], "volumes": volumes}
    checked = check_compose(folder, broker, {name: client.environment for name, client in clients.items()})
    files = {"real": configuration(settings, "127.0.0.1", ports)}
    # The server opens its client port last.
    with running([program("nats-server"), "-c"], files, {"real": ports[4222]}, folder.parent / "run"):
        for name, client in clients.items():
            hop, is_admitted = checked.hops[name], connects(client.login)
            tally.connection(checked, hop, is_admitted)
            if is_admitted and hop.node:
                compare_rights(hop, client, Login("nats", ports[4222], *watchers[hop.node]), tally)
            elif is_admitted:
                assert all(use.may_read is use.may_write is None for use in hop.names)
                tally["rights", "unknown"] += 6


def test_random_clients(tmp_path: Path) -> None:
    folder, tally = tmp_path / "repository", Tally()
    for path in (folder, tmp_path / "run"):
        path.mkdir()
    make_certificate(folder)
    banner = subprocess.run([program("nats-server"), "-v"], capture_output=True, text=True, check=True).stdout
    with closed_port() as closed:
        for seed in SEEDS:
            compare(seed, folder, banner.split()[-1].removeprefix("v"), closed, tally)
    tally.finish()
