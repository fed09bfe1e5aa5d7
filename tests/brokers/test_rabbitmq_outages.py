"""Compares `durable`, colours and failover with real RabbitMQ nodes.

Each broker is a virtual host of one node. Only the broker that is stopped has a node of its own.
"""

from __future__ import annotations

import json
import re
import time
from collections.abc import Mapping
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple
from urllib.error import HTTPError

import pytest

from tests.brokers import outages
from tests.brokers.outages import NOTICED, UNNOTICED, arrivals, proxy_to, survivors
from tests.brokers.rabbitmq import Rabbit, server
from tests.brokers.rabbitmq_definitions import Json, broker, shovel, upstream
from tests.brokers.verdicts import codes_of, reached_in

pytestmark = pytest.mark.slow

BOTH = {UNNOTICED, NOTICED}


def load(node: Rabbit, definitions: Json, ports: Mapping[str, int]) -> None:
    """Import definitions, with a loopback port in place of each ``name.example``."""
    text = re.sub(r"([\w-]+)\.example", lambda host: f"127.0.0.1:{ports[host[1]]}", json.dumps(definitions))
    node.load(json.loads(text))


def path_of(node: Rabbit, source: str, key: str, target: str, queue: str) -> outages.Path:
    payloads: set[str] = set()

    def received() -> set[str]:
        payloads.update(node.taken(target, queue))
        return payloads

    def publish(text: str, attempts: int = 10) -> None:
        try:
            node.publish(source, "x", key, text)
        except HTTPError as error:
            # The API answers 400 if a publication is not confirmed, as when a link's temporary queue is going away.
            if error.code != 400 or attempts == 1:
                raise
            time.sleep(0.2)
            publish(text, attempts - 1)

    return outages.Path(publish, received)


def write(folder: Path, brokers: Mapping[str, Json], requirements: str) -> Path:
    """Write the brokers and a topology file for them."""
    lines = ""
    for name, definitions in brokers.items():
        (folder / f"{name}.json").write_text(json.dumps(definitions, indent=1))
        lines += f"  {name}: {{config: {name}.json, kind: rabbitmq, hosts: [{name}.example]}}\n"
    (folder / "topology.yaml").write_text(f"momlint: 1\nbrokers:\n{lines}{requirements}")
    return folder / "topology.yaml"


class Case(NamedTuple):
    """A link from `a` to `b`: federation, or a shovel that `a` pushes or `b` pulls. The other settings are at `a`."""

    kind: str
    settings: Json
    is_durable: bool
    queue: Json | None = None
    policy: Json | None = None


QUEUE = {"src-queue": "out"}
CASES = {
    "federation": Case("federation", {}, True),
    "federation-on-publish": Case("federation", {"ack-mode": "on-publish"}, True),
    "federation-no-ack": Case("federation", {"ack-mode": "no-ack"}, False),
    "federation-ttl": Case("federation", {"message-ttl": 500}, False),
    "federation-expires": Case("federation", {"expires": 500}, False),
    "federation-ttl-policy": Case("federation", {}, False, policy={"message-ttl": 500}),
    "push": Case("push", QUEUE, True),
    "push-on-publish": Case("push", {**QUEUE, "ack-mode": "on-publish"}, False),
    "push-exchange": Case("push", {"src-exchange": "x", "src-exchange-key": "#"}, False),
    "push-ttl": Case("push", QUEUE, False, {"arguments": {"x-message-ttl": 500}}),
    "pull-on-publish": Case("pull", {**QUEUE, "ack-mode": "on-publish"}, True),
    "pull-no-ack": Case("pull", {**QUEUE, "ack-mode": "no-ack"}, False),
}


def brokers_of(name: str) -> dict[str, Json]:
    case, a, b = CASES[name], f"{name}-a", f"{name}-b"
    at_a = [shovel("move", f"amqp:///{a}", f"amqp://b.example/{b}", case.settings)] if case.kind == "push" else []
    at_b = {
        "federation": [upstream(f"amqp://a.example/{a}", case.settings)],
        "pull": [shovel("move", f"amqp://a.example/{a}", f"amqp:///{b}", case.settings)],
        "push": [],
    }[case.kind]
    queues = {"out": "#"} if "src-queue" in case.settings else {}
    return {"a": broker(a, queues, *at_a, queue=case.queue, policy=case.policy), "b": broker(b, {"in": "#"}, *at_b)}


@pytest.fixture(scope="module")
def survived(rabbit: Rabbit) -> dict[str, set[str]]:
    """Run all cases at once."""
    with ExitStack() as stack:
        proxies = {name: stack.enter_context(proxy_to(rabbit.amqp)) for name in CASES}
        for name, case in CASES.items():
            load_order = "ba" if case.kind == "push" else "ab"
            for end in load_order:
                load(rabbit, brokers_of(name)[end], dict.fromkeys("ab", proxies[name].port))
        paths = {name: path_of(rabbit, f"{name}-a", "k", f"{name}-b", "in") for name in CASES}
        found = survivors(paths, proxies, retries=2)  # Retries are a second apart, so each expiry time passes.
        for name, case in CASES.items():  # Otherwise the links retry for as long as the node runs.
            kind, link = ("federation-upstream", "up") if case.kind == "federation" else ("shovel", "move")
            rabbit.ask("DELETE", f"parameters/{kind}/{name}-{'a' if case.kind == 'push' else 'b'}/{link}")
        return found


@pytest.mark.parametrize("name", CASES)
def test_durable_agrees_with_an_outage(name: str, survived: dict[str, set[str]], tmp_path: Path) -> None:
    topics = "topics:\n  x.k: {publishers: [a], subscribers: [b], durable: true}\n"
    is_durable = CASES[name].is_durable
    assert (survived[name] == BOTH) == is_durable
    assert codes_of(write(tmp_path, brokers_of(name), topics)) == (set() if is_durable else {"MOM820"})


def _moving(vhost: str, key: str, *targets: str) -> Json:
    uris = [f"amqp://{target}.example/{target}" for target in targets]
    return shovel(key, f"amqp:///{vhost}", uris, {"src-queue": key})


#: `alarm` and `log` fail over to the standby, which does not forward `log`. `meter` has no standby, and `status` avoids
#: the hub.
KEYS = ("log", "meter", "alarm", "status")
SITE = {
    "cloud": broker("cloud", {"seen": "#"}),
    "hub": broker("hub", {"all": "#"}, _moving("hub", "all", "cloud")),
    "standby": broker("standby", {"seen": "#", "alarm": "alarm"}, _moving("standby", "alarm", "cloud")),
    "edge": broker(
        "edge",
        {key: key for key in KEYS},
        _moving("edge", "alarm", "hub", "standby"),
        _moving("edge", "log", "hub", "standby"),
        _moving("edge", "meter", "hub"),
        _moving("edge", "status", "cloud"),
    ),
}


def test_colours_agree_with_a_stopped_broker_and_failover(rabbit: Rabbit, tmp_path: Path) -> None:
    topology = write(tmp_path, SITE, "failures:\n  colours: {normal: [], hub-down: [hub]}\n")
    (tmp_path / "hub").mkdir()
    arrived: dict[str, set[str]] = {"standby": set(), "cloud": set()}

    def path(key: str, name: str) -> outages.Path:
        def received() -> set[str]:
            arrived[name].update(rabbit.taken(name, "seen"))
            return {text.removeprefix(f"{key} ") for text in arrived[name] if text.startswith(f"{key} ")}

        return outages.Path(lambda text: rabbit.publish("edge", "x", key, f"{key} {text}"), received)

    paths = {f"{key} {name}": path(key, name) for key in KEYS for name in arrived}
    with ExitStack() as stack:
        # RabbitMQ picks one of a link's URIs at random, so the standby is unreachable for as long as the hub is up.
        standby = stack.enter_context(proxy_to(rabbit.amqp))
        standby.state = "cut"
        with server(tmp_path / "hub") as hub:
            ports = {"cloud": rabbit.amqp, "standby": standby.port, "hub": hub.amqp}
            for name, definitions in SITE.items():
                load(hub if name == "hub" else rabbit, definitions, ports)
            seen = {"normal": arrivals(paths, "normal", [f"{key} cloud" for key in KEYS])}
        standby.state = "up"
        seen["hub-down"] = arrivals(paths, "hub-down", ["log standby", "alarm standby", "alarm cloud", "status cloud"])
    assert seen["hub-down"] == {"log standby", "alarm standby", "alarm cloud", "status cloud"}
    for colour, observed in seen.items():
        predicted = {f"{key} {name}" for key in KEYS for name in reached_in(topology, colour, "edge", f"x.{key}")}
        assert observed == predicted & paths.keys()
