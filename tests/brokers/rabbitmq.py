"""Run RabbitMQ on loopback with federation and shovels, and control it through the management API."""

from __future__ import annotations

import base64
import json
import os
import shutil
import signal
import subprocess
import time
import urllib.error
import urllib.request
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from tests.support.ports import free_ports
from tests.support.timing import HANG_SECONDS, stretched

#: The program in Debian's /usr/sbin switches to the `rabbitmq` user. This one does not.
_DEBIAN = {"/usr/sbin": "/usr/lib/rabbitmq/bin"}
#: An idle Erlang scheduler spins by default, and takes the processor from the other tests.
ERLANG_FLAGS = "+S 1:1 +SDcpu 1:1 +sbwt none +sbwtdcpu none +sbwtdio none -kernel inet_dist_use_interface {127,0,0,1}"


def programs() -> Path | None:
    """Return the folder of the first RabbitMQ on `PATH`, bypassing the wrappers that change the user or `HOME`."""
    found = shutil.which("rabbitmq-server")
    folder = found and os.path.dirname(os.path.realpath(found))
    return Path(_DEBIAN.get(folder, folder)) if folder else None


class Rabbit:
    """A client for the management API at `port`. With `environment`, ``rabbitmqctl`` reaches this server."""

    def __init__(self, port: int, amqp: int, mqtt: int, environment: dict[str, str]) -> None:
        self.port = port
        self.amqp = amqp
        self.environment = environment
        self.mqtt = mqtt
        self._base = f"http://127.0.0.1:{port}/api/"

    def ask(self, method: str, path: str, body: object = None, seconds: float = HANG_SECONDS) -> Any:
        """Send an API request and return the parsed response, or raise `OSError`."""
        user = base64.b64encode(b"guest:guest").decode()
        headers = {"Authorization": f"Basic {user}", "Content-Type": "application/json"}
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(self._base + path, data, headers, method=method)
        with urllib.request.urlopen(request, timeout=seconds) as answer:
            text = answer.read()
        return json.loads(text) if text else None

    def load(self, definitions: dict[str, Any]) -> None:
        """Import definitions and give the guest user full permissions."""
        every = {"user": "guest", "configure": ".*", "write": ".*", "read": ".*"}
        rights = [{**every, "vhost": definition["name"]} for definition in definitions["vhosts"]]
        self.ask("POST", "definitions", {**definitions, "permissions": rights, "policies": []})
        # RabbitMQ 4 is slow to restart federation links, so start them last and with their final policy.
        for policy in sorted(definitions.get("policies", ()), key=lambda candidate: -candidate["priority"]):
            self.ask("POST", "definitions", {"policies": [policy]})

    def publish(self, vhost: str, exchange: str, key: str, text: str) -> None:
        """Publish a message."""
        message = {"properties": {}, "routing_key": key, "payload": text, "payload_encoding": "string"}
        self.ask("POST", f"exchanges/{vhost}/{exchange}/publish", message)

    def taken(self, vhost: str, queue: str, most: int = 10_000) -> Counter[str]:
        """Take up to `most` messages from a queue, and count their payloads."""
        asked = {"count": most, "ackmode": "ack_requeue_false", "encoding": "auto"}
        return Counter(message["payload"] for message in self.ask("POST", f"queues/{vhost}/{queue}/get", asked))

    def federated(self, vhosts: Sequence[str]) -> int:
        """Count the running federation links in the virtual hosts."""
        return sum(
            link["vhost"] in vhosts and link["status"] == "running" for link in self.ask("GET", "federation-links")
        )


@contextmanager
def server(folder: Path, seconds: float = 180.0, advanced: str = "[].", settings: str = "") -> Iterator[Rabbit]:
    """Run RabbitMQ for the duration of a `with` block. `advanced` is the content of ``advanced.config``.

    `settings` extends ``rabbitmq.conf``.
    If RabbitMQ is not installed, skip the test, or fail with ``MOMLINT_TEST_BROKERS=1``.
    """
    installed = programs()
    if installed is None:
        if os.environ.get("MOMLINT_TEST_BROKERS") == "1":
            pytest.fail("rabbitmq-server is not installed")
        pytest.skip("rabbitmq-server is not installed")
    amqp, mqtt, http, between, names = free_ports(5)
    (folder / "plugins").write_text("[rabbitmq_federation_management,rabbitmq_shovel_management,rabbitmq_mqtt].")
    (folder / "rabbitmq.conf").write_text(
        f"listeners.tcp.1 = 127.0.0.1:{amqp}\nmanagement.tcp.port = {http}\nmanagement.tcp.ip = 127.0.0.1\n"
        f"mqtt.listeners.tcp.1 = 127.0.0.1:{mqtt}\nmqtt.allow_anonymous = true\n{settings}"
    )
    (folder / "advanced.config").write_text(advanced)
    program = installed / "rabbitmq-server"
    environment = {
        **os.environ,
        "PATH": f"{installed}{os.pathsep}{os.environ['PATH']}",
        "RABBITMQ_ADVANCED_CONFIG_FILE": str(folder / "advanced.config"),
        "RABBITMQ_CTL_ERL_ARGS": ERLANG_FLAGS,
        "HOME": str(folder),
        "RABBITMQ_NODENAME": "momlint@localhost",
        "RABBITMQ_MNESIA_BASE": str(folder / "data"),
        "RABBITMQ_LOG_BASE": str(folder / "log"),
        "RABBITMQ_DIST_PORT": str(between),
        "ERL_EPMD_PORT": str(names),
        "ERL_EPMD_ADDRESS": "127.0.0.1",
        "RABBITMQ_ENABLED_PLUGINS_FILE": str(folder / "plugins"),
        "RABBITMQ_CONFIG_FILE": str(folder / "rabbitmq.conf"),
        "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": ERLANG_FLAGS,
    }
    with (folder / "out").open("wb") as out:
        process = subprocess.Popen([program], env=environment, stdout=out, stderr=out, start_new_session=True)
        try:
            rabbit = Rabbit(http, amqp, mqtt, environment)
            until = time.monotonic() + stretched(seconds)
            while True:
                try:
                    rabbit.ask("GET", "overview")
                    break
                except OSError as error:
                    if time.monotonic() > until or process.poll() is not None:
                        raise AssertionError(f"it does not start: {(folder / 'out').read_text()[-2000:]}") from error
                    time.sleep(0.3)
            yield rabbit
        finally:
            os.killpg(process.pid, signal.SIGKILL)
            process.wait()
            _end_names(names)


def _end_names(port: int) -> None:
    """Stop the test's epmd once its node has unregistered."""
    for _ in range(50):
        ended = subprocess.run(["epmd", "-port", str(port), "-kill"], check=False, capture_output=True)
        if b"Killed" in ended.stdout or b"Cannot connect" in ended.stderr:
            return
        time.sleep(0.1)
