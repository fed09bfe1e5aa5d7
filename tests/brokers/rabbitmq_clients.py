"""Generates clients and permissions, and asks both momlint and a real RabbitMQ what each client can do.

Each set-up has its own virtual host and users, so one node serves them all.
"""

from __future__ import annotations

import json
import random
import socket
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import closing
from itertools import product
from typing import Any, NamedTuple

from momlint.model.facts.clients import ClientHop, Filters
from momlint.model.network.topics import literal, matches, words_of
from tests.brokers.amqp091 import NOT_ALLOWED, Client, ClosedError
from tests.brokers.rabbitmq import Rabbit
from tests.readers.products.rabbitmq.applications import client_hops, compose_files
from tests.support.repositories import check, write
from tests.support.timing import HANG_SECONDS

PASSWORD = "example-only"
EXCHANGES = {"orders": "topic", "billing": "topic", "audit": "fanout"}
QUEUES = ("orders-in", "billing-in", "audit-log")
MISSPELT = ("biling", "biling-in")
NAMES = {
    "exchange": (*EXCHANGES, *EXCHANGES, "amq.topic", "orders-new", "biling"),
    "queue": (*QUEUES, *QUEUES, "orders-work", "biling-in"),
}
KEYS = ("eu", "eu.new", "us.new", "us.old.x")
BINDING_KEYS = ("#", "eu.#", "*.new", "us.old.x")
#: The keys that a client tries to bind. They reach all that each topic permission allows.
TRIED_KEYS = ("#", "eu.#", "us.#", "eu", "us.new")
PARTS = ("orders$", "orders.*", "billing$", "billing-in$", r"audit-\w+", "audit$", r"amq\.default$", r"amq\.topic$")
KEY_PATTERNS = (".*", r"^eu\..*", r"^(eu|us\.new)$", r"^us\.", "new$")
_WAYS = {"": "", "reads": "CONSUMER_", "writes": "PUBLISHER_"}
_PROBE = "probe"


class Name(NamedTuple):
    kind: str
    name: str
    direction: str


class Application(NamedTuple):
    name: str
    user: str
    vhost: str
    names: tuple[Name, ...]
    has_url: bool


class Setup(NamedTuple):
    vhost: str
    definitions: dict[str, list[dict[str, Any]]]
    applications: tuple[Application, ...]


def _pattern(choose: random.Random) -> str:
    some = "^(" + "|".join(choose.sample(PARTS, choose.randint(1, 4))) + ")"
    return choose.choice([".*", some, some, some, some, "", "^$", "-in", "^orders"])


def random_setup(seed: int) -> Setup:
    choose, vhost = random.Random(seed), f"site{seed}"
    users = [f"{role}{seed}" for role in ("packer", "clerk")]
    definitions: dict[str, list[dict[str, Any]]] = {
        "vhosts": [{"name": vhost}],
        "users": [{"name": user, "password": PASSWORD, "tags": []} for user in users],
        "permissions": [],
    }

    def add(section: str, **fields: object) -> None:
        definitions.setdefault(section, []).append({"vhost": vhost, **fields})

    for name, kind in EXCHANGES.items():
        add("exchanges", name=name, type=kind, durable=True, auto_delete=False, arguments={})
    for name in QUEUES:
        add("queues", name=name, durable=True, auto_delete=False, arguments={})
        key, source = choose.choice(BINDING_KEYS), choose.choice([*EXCHANGES])
        add("bindings", source=source, destination=name, destination_type="queue", routing_key=key, arguments={})
    if choose.random() < 0.3:
        key = choose.choice(BINDING_KEYS)
        add(
            "bindings", source="orders", destination="audit", destination_type="exchange", routing_key=key, arguments={}
        )
    applications = []
    for user in users:
        if choose.random() < 0.92:
            configure = choose.choice(["", "^$", _pattern(choose)])
            add("permissions", user=user, configure=configure, read=_pattern(choose), write=_pattern(choose))
        if choose.random() < 0.35:
            keys = {action: choose.choice(KEY_PATTERNS) for action in ("read", "write")}
            add("topic_permissions", user=user, exchange=choose.choice([*EXCHANGES]), **keys)
        names = tuple(Name(kind, choose.choice(NAMES[kind]), choose.choice([*_WAYS])) for kind in NAMES)
        used = vhost if choose.random() < 0.94 else f"other{seed}"
        applications.append(Application(f"app-{user}", user, used, names, has_url=choose.random() < 0.5))
    return Setup(vhost, definitions, tuple(applications))


def _variables(application: Application) -> dict[str, str]:
    _, user, vhost, names, has_url = application
    variables = {f"RABBITMQ_{_WAYS[name.direction]}{name.kind.upper()}": name.name for name in names}
    if has_url:
        return {"RABBITMQ_URL": f"amqp://{user}:{PASSWORD}@mq:5672/{vhost}", **variables}
    login = {"HOST": "mq", "USERNAME": user, "PASSWORD": PASSWORD, "VHOST": vhost}
    return {**{f"RABBITMQ_{key}": value for key, value in login.items()}, **variables}


def compare(rabbit: Rabbit, seed: int) -> Counter[str]:
    """Assert that momlint and the broker agree on a set-up, and count the outcomes. It writes to the working folder."""
    setup = random_setup(seed)
    services = {application.name: _variables(application) for application in setup.applications}
    write(compose_files(json.dumps(setup.definitions, indent=1), **services))
    faults = {
        (finding.data["client"], finding.data.get("queue") or finding.data.get("exchange")): finding.reason
        for finding in check().findings
        if "client" in finding.data
    }
    hops = {hop.client: hop for hop in client_hops()}
    outcomes: Counter[str] = Counter()
    for application in setup.applications:
        own = {name: reason for (client, name), reason in faults.items() if client == application.name}
        # The warning about a planted typing error is true, whatever the broker permits.
        for name in MISSPELT:
            if own.get(name) == "client-near-miss":
                del own[name]
        with closing(_Site(rabbit, setup)) as site:
            outcomes.update(site.compare(application, own, hops[application.name]))
    return outcomes


class _Site:
    """The virtual host of a set-up on the real broker. `guest` has all rights in it."""

    def __init__(self, rabbit: Rabbit, setup: Setup) -> None:
        self._rabbit, self._setup = rabbit, setup
        everything = {"vhost": setup.vhost, "user": "guest", "configure": ".*", "read": ".*", "write": ".*"}
        permissions = [*setup.definitions["permissions"], everything]
        rabbit.ask("POST", "definitions", {**setup.definitions, "permissions": permissions})
        self._owner = Client(rabbit.amqp, setup.vhost, "guest", "guest")

    def close(self) -> None:
        self._owner.close()
        self._rabbit.ask("DELETE", f"vhosts/{self._setup.vhost}")

    def _log_in(self, user: str, vhost: str) -> Client | None:
        try:
            return Client(self._rabbit.amqp, vhost, user, PASSWORD)
        except ClosedError as error:
            if error.args[0] != NOT_ALLOWED:
                raise
            return None

    def compare(self, application: Application, faults: dict[str | None, str], hop: ClientHop) -> Iterator[str]:
        """Yield the outcome of the connection, of each name and of each set of topics."""
        context = (application, faults, self._setup.definitions)
        client = self._log_in(application.user, application.vhost)
        assert (client is None) == (faults.get(None) == "client-refused"), context
        yield "connection refused" if client is None else "connection accepted"
        if client is None:
            assert len(faults) == 1, context
            return
        with closing(client):
            yield from self._compare_topics(client, hop, context)
            for name in application.names:
                outcome = self._outcome(client, application.user, name)
                expected = {"name missing": "client-names-undeclared", "name refused": "client-lacks-right"}
                assert faults.get(name.name) == expected.get(outcome), (name, outcome, *context)
                standing = next(judged.standing for judged in hop.names if judged.kind == name.kind)
                assert standing.value != "met" or outcome == "name permitted", (name, outcome, *context)
                yield outcome

    def _compare_topics(self, client: Client, hop: ClientHop, context: object) -> Iterator[str]:
        targets = [*product([*EXCHANGES, "amq.topic"], KEYS), *(("", queue) for queue in QUEUES)]
        topics = {(name, key): f"{name}.{key}" if name else f"amq.default.{key}.{key}" for name, key in targets}
        if hop.writable is not None:
            published = {topic for target, topic in topics.items() if client.publish(*target)}
            assert published == {topic for topic in topics.values() if _allows(hop.writable, topic)}, context
        yield "writable unknown" if hop.writable is None else "writable equal"
        if hop.readable is not None:
            queues = [
                *QUEUES,
                *(name for name in ("orders-own", "audit-own", "own-in") if client.declare("queue", name)),
            ]
            queues += (name for name in EXCHANGES if client.declare("queue", name))
            readable = [queue for queue in queues if client.drain(queue) is not None]
            for exchange in (*EXCHANGES, "amq.topic"):
                _bind_widely(client, readable, exchange)
            for target, topic in topics.items():
                self._owner.publish(*target, topic)
            received = {topic for queue in readable for topic in client.drain(queue) or ()}
            assert received == {topic for topic in topics.values() if _allows(hop.readable, topic)}, context
        yield "readable unknown" if hop.readable is None else "readable equal"

    def _outcome(self, client: Client, user: str, name: Name) -> str:
        if not self._owner.declare(name.kind, name.name, is_passive=True) and not self._create(name):
            return "name missing"
        reads, writes = name.direction != "writes", name.direction != "reads"
        if name.kind == "exchange":
            is_permitted = writes and any(client.publish(name.name, key) for key in KEYS)
            is_permitted = is_permitted or (reads and self._may_bind_from(user, name.name))
            return "name permitted" if is_permitted else "name refused"
        if (reads and client.drain(name.name) is not None) or (writes and client.publish("", name.name)):
            return "name permitted"
        return "name unchecked" if writes and self._may_feed(client, user, name) else "name refused"

    def _create(self, name: Name) -> bool:
        """Let each user try to declare an object."""
        for user in self._setup.definitions["users"]:
            if (client := self._log_in(user["name"], self._setup.vhost)) is not None:
                with closing(client):
                    if client.declare(name.kind, name.name):
                        return True
        return False

    def _may_bind_from(self, user: str, exchange: str) -> bool:
        """Bind a spare queue, which the user may write to for this purpose."""
        self._owner.declare("queue", _PROBE)
        with closing(self._widened(user, "write")) as client:
            return any(client.bind(_PROBE, exchange, key) for key in TRIED_KEYS)

    def _may_feed(self, client: Client, user: str, queue: Name) -> bool:
        """Return whether a client can bind a queue, or is a publisher that can reach one of its sources."""
        bindings = self._setup.definitions["bindings"]
        sources = {queue.name}
        for binding in bindings:
            sources.update([binding["source"]] if binding["destination"] in sources else [])
        exchanges = sources - {queue.name} if queue.direction == "writes" else ()
        if any(client.publish(exchange, key) for exchange in exchanges for key in KEYS):
            return True
        with closing(self._widened(user, "read")) as binder:
            return binder.bind(queue.name, "amq.fanout", "")

    def _widened(self, user: str, action: str) -> Client:
        """Log in as a copy of a user that has one of the permissions for every name."""
        entry = next(entry for entry in self._setup.definitions["permissions"] if entry["user"] == user)
        twin = f"{user}-{action}"
        topics = [entry for entry in self._setup.definitions.get("topic_permissions", ()) if entry["user"] == user]
        definitions = {
            "users": [{"name": twin, "password": PASSWORD, "tags": []}],
            "permissions": [{**entry, "user": twin, action: ".*"}],
            "topic_permissions": [{**entry, "user": twin} for entry in topics],
        }
        self._rabbit.ask("POST", "definitions", definitions)
        return Client(self._rabbit.amqp, self._setup.vhost, twin, PASSWORD)


def _bind_widely(client: Client, queues: Sequence[str], exchange: str) -> None:
    """Bind the first queue that a client may bind, with every key that it may use."""
    for queue in queues:
        if client.bind(queue, exchange, "#") or [key for key in TRIED_KEYS[1:] if client.bind(queue, exchange, key)]:
            return


def _allows(filters: Filters, topic: str) -> bool:
    return next((not denies for pattern, denies in filters if matches(words_of(pattern), literal(topic))), False)


def compare_mqtt(rabbit: Rabbit, cases: Sequence[tuple[str, str]]) -> list[bool]:
    """Assert that momlint and the broker agree on pairs of a direction and a topic. Return which ones work."""
    vhost, user = "sensors", "probe"
    rights = {"vhost": vhost, "user": user}
    definitions: dict[str, list[dict[str, Any]]] = {
        "vhosts": [{"name": vhost}],
        "users": [{"name": user, "password": PASSWORD, "tags": []}],
        "permissions": [rights | dict.fromkeys(("configure", "read", "write"), r"^(mqtt-|amq\.topic$)")],
        "topic_permissions": [rights | {"exchange": "amq.topic", "read": r"^us\.\*$", "write": r"^eu\."}],
    }
    login = {"MQTT_HOST": "mq", "MQTT_USERNAME": f"{vhost}:{user}", "MQTT_PASSWORD": PASSWORD}
    services = {
        f"app{number}": {**login, f"MQTT_{_WAYS[way]}TOPIC": topic} for number, (way, topic) in enumerate(cases)
    }
    write(compose_files(json.dumps(definitions, indent=1), **services))
    refused = {finding.data["client"] for finding in check().findings if finding.code == "MOM830"}
    rabbit.ask("POST", "definitions", definitions)
    works = [_mqtt_works(rabbit.mqtt, login["MQTT_USERNAME"], *case) for case in cases]
    assert works == [name not in refused for name in services]
    return works


def _mqtt_works(port: int, user: str, direction: str, topic: str) -> bool:
    """Subscribe or publish with MQTT 3.1.1 and QoS 1. The broker refuses by an error code, or by disconnecting."""

    def text(value: str) -> bytes:
        return len(value).to_bytes(2) + value.encode()

    connect = text("MQTT") + b"\x04\xc2\0\0" + text("client") + text(user) + text(PASSWORD)
    kind, body = (0x82, b"\0\1" + text(topic) + b"\1") if direction == "reads" else (0x32, text(topic) + b"\0\1")
    with socket.create_connection(("127.0.0.1", port), HANG_SECONDS) as connection, connection.makefile("rb") as stream:
        connection.sendall(bytes([0x10, len(connect)]) + connect)
        assert stream.read(4) == b"\x20\2\0\0"
        connection.sendall(bytes([kind, len(body)]) + body)
        accepted = b"\x90\3\0\1\1" if direction == "reads" else b"\x40\2\0\1"
        return stream.read(len(accepted)) == accepted
