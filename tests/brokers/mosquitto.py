"""Publish messages on real Mosquitto brokers and count the copies that each subscriber receives."""

from __future__ import annotations

import re
import subprocess
import threading
import time
from collections import Counter
from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field
from pathlib import Path

import paho.mqtt.client as mqtt

from tests.brokers.processes import program, running
from tests.support.ports import free_ports
from tests.support.timing import stretched

#: More copies of one message than this indicate a loop.
BEYOND = 80


@dataclass
class Seen:
    """The copy counts by (publisher, published topic, subscriber, received topic)."""

    copies: Counter[tuple[str, str, str, str]] = field(default_factory=Counter)

    def at(self, publisher: str, topic: str) -> dict[tuple[str, str], int]:
        """Return the copies of one message by (subscriber, received topic)."""
        return {key[2:]: count for key, count in self.copies.items() if key[:2] == (publisher, topic)}

    def loops(self, publisher: str, topic: str) -> bool:
        """Return whether the message looped."""
        return sum(self.at(publisher, topic).values()) > BEYOND


def installed_version() -> str:
    """Return the version of the Mosquitto that the tests run."""
    return subprocess.run([program("mosquitto"), "-h"], capture_output=True, text=True, check=False).stdout.split()[2]


def on_loopback(files: Mapping[str, str]) -> tuple[dict[str, str], dict[str, int]]:
    """Replace each ``name.example`` with a loopback port. Return the files and the ports."""
    ports = dict(zip(files, free_ports(len(files)), strict=True))

    def local(match: re.Match[str]) -> str:
        port = ports.get(match[1])
        return match[0] if port is None else f"127.0.0.1:{port}"

    changed = {}
    for name, original in files.items():
        text = re.sub(r"^listener .*$", f"listener {ports[name]} 127.0.0.1", original, flags=re.MULTILINE)
        text = re.sub(r"\b([\w-]+)\.example(?::[0-9]+)?", local, text)
        text = text.replace("notifications false\n", "restart_timeout 1\n")
        changed[name] = f"log_dest stderr\nlog_type all\nmax_queued_messages 100000\n{text}"
    return changed, ports


def observe(
    files: Mapping[str, str],
    ports: Mapping[str, int],
    together: Sequence[tuple[str, str]],
    singly: Sequence[tuple[str, str]],
    folder: Path,
    *,
    bridges: int,
    quiet_seconds: float = 0.4,
    longest: float = 6.0,
    filters: Sequence[str] = ("#",),
) -> Seen:
    """Publish (broker, topic) messages and count their copies.

    `files` and `ports` come from `on_loopback`. The messages in `together` are published at once. Those in `singly` may
    loop and are published one at a time. Counting stops after `quiet_seconds` without a copy, or after `longest`
    seconds. `bridges` is the number of connections to wait for. ``{broker}`` in a filter is the subscriber's broker.
    """
    mosquitto = program("mosquitto")
    seen = Seen()
    with ExitStack() as stack:
        # Brokers without bridges start first. A bridge whose peer is not listening yet moves to its next address.
        logs: dict[str, Path] = {}
        for has_bridge in (False, True):
            group = {name: text for name, text in files.items() if ("\nconnection " in text) == has_bridge}
            logs |= stack.enter_context(
                running([mosquitto, "-c"], group, {member: ports[member] for member in group}, folder)
            )
        _wait_for(list(logs.values()), bridges)
        arrived = threading.Lock()
        latest = [time.monotonic()]
        totals: Counter[tuple[str, str]] = Counter()
        clients: dict[str, mqtt.Client] = {}

        def on_message(client: mqtt.Client, name: str, message: mqtt.MQTTMessage) -> None:
            publisher, topic = message.payload.decode().split(" ", 1)
            with arrived:
                seen.copies[publisher, topic, name, message.topic] += 1
                totals[publisher, topic] += 1
                latest[0] = time.monotonic()

        for name, port in ports.items():
            client = mqtt.Client(mqtt.CallbackAPIVersion.VERSION2, f"watcher-{name}", userdata=name)
            client.username_pw_set("watcher")
            ready = threading.Event()
            client.on_subscribe = lambda *_, ready=ready: ready.set()
            own = [(filter_.replace("{broker}", name), 0) for filter_ in filters]
            client.on_connect = lambda client, *_, own=own: client.subscribe(own)
            client.on_message = on_message
            client.connect("127.0.0.1", port)
            client.loop_start()
            stack.callback(client.loop_stop)
            stack.callback(client.disconnect)
            assert ready.wait(20)
            clients[name] = client

        def publish(messages: Sequence[tuple[str, str]], quiet_seconds: float) -> None:
            with arrived:
                latest[0] = start = time.monotonic()
            for publisher, topic in messages:
                clients[publisher].publish(topic, f"{publisher} {topic}".encode(), 0)
            while time.monotonic() - start < longest:
                time.sleep(0.02)
                with arrived:
                    is_quiet = time.monotonic() - latest[0] > quiet_seconds
                    if any(totals[message] > BEYOND for message in messages) or is_quiet:
                        return

        quiet_seconds = stretched(quiet_seconds)
        publish(together, quiet_seconds)
        for publication in singly:
            publish([publication], 4 * quiet_seconds)
    return seen


def _wait_for(logs: Sequence[Path], bridges: int, seconds: float = 20.0) -> None:
    """Wait until the given number of bridges have connected."""
    until = time.monotonic() + stretched(seconds)
    while True:
        text = "".join(path.read_text(errors="replace") for path in logs)
        if len(re.findall(r"Received CONNACK on connection", text)) >= bridges:
            time.sleep(stretched(0.4))
            return
        if time.monotonic() > until:
            raise AssertionError(f"the bridges do not come up: {text[-3000:]}")
        time.sleep(0.05)
