"""Deploys a proved Mosquitto design on real brokers, from its keys and its settings alone.

Each link is a bridge. Its sender opens it, unless the sender has ``alternatives``.
"""

from __future__ import annotations

import getpass
import subprocess
import threading
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import paho.mqtt.client as mqtt

from tests.brokers.processes import program
from tests.brokers.proved_designs import DesignedLink, ProvedDesign
from tests.brokers.rabbitmq_cluster import wait_until
from tests.brokers.switchboard import Switchboard
from tests.support.ports import free_ports
from tests.support.timing import HANG_SECONDS

#: Mosquitto takes this setting in each `topic` line of a bridge.
_BRIDGE_QOS = "qos-level"


def _lines(settings: dict[str, str]) -> str:
    return "".join(f"{name} {value}\n" for name, value in settings.items())


def _dialler(link: DesignedLink) -> str:
    return link.target if link.source in link.keys.get("alternatives", {}) else link.source


class Subscriber:
    """A client with the listed settings. `received` has the payloads in their order."""

    def __init__(self, port: int, client_id: str, filter_: str, settings: dict[str, str]) -> None:
        assert settings.keys() <= {"qos", "clean_session"}
        self.received: list[str] = []
        self._port = port
        self._subscribed = threading.Event()
        is_clean = settings.get("clean_session", "true") == "true"
        self._client = mqtt.Client(mqtt.CallbackAPIVersion.VERSION2, client_id, clean_session=is_clean)
        self._client.on_connect = lambda client, *_: client.subscribe(filter_, int(settings.get("qos", 0)))
        self._client.on_subscribe = lambda *_: self._subscribed.set()
        self._client.on_message = lambda _client, _data, message: self.received.append(message.payload.decode())

    def connect(self) -> None:
        self._subscribed.clear()
        self._client.connect("127.0.0.1", self._port)
        self._client.loop_start()
        assert self._subscribed.wait(HANG_SECONDS)

    def leave(self) -> None:
        self._client.disconnect()
        self._client.loop_stop()


class MosquittoSite:
    """The running brokers of a design. All bridges pass a switchboard, so that a test can cut them."""

    def __init__(self, design: ProvedDesign, folder: Path, stack: ExitStack) -> None:
        self.design = design
        self._folder = folder
        self._stack = stack
        self._processes: dict[str, subprocess.Popen[bytes]] = {}
        self._probes = 0
        ports = iter(free_ports(2 * len(design.servers)))
        #: The port at which bridges dial each broker, and its own.
        self._ports = {name: (next(ports), next(ports)) for name in design.servers}
        lines = {(name, "bridge"): pair for name, pair in self._ports.items()}
        self._switchboard = stack.enter_context(Switchboard(lines, lambda: dict(self._processes)))
        stack.callback(lambda: self.kill(*self._processes))

    def start(self, *names: str) -> None:
        """Start brokers in turn. Each finds what it has saved."""
        for name in names:
            config = self._folder / f"{name}.conf"
            config.write_text(self._config(name))
            log = self._folder / f"{name}.log"
            with log.open("wb") as out:
                self._processes[name] = subprocess.Popen([program("mosquitto"), "-c", config], stdout=out, stderr=out)
            wait_until(lambda: self._has_started(name, log), f"the broker {name}")  # noqa: B023 - used at once

    def restart(self, name: str) -> None:
        """Stop a broker in an orderly way, and start it again."""
        process = self._processes.pop(name)
        process.terminate()
        process.wait()
        self.start(name)

    def kill(self, *names: str) -> None:
        for name in names:
            process = self._processes.pop(name)
            process.kill()
            process.wait()

    def cut(self, *ends: tuple[str, str]) -> None:
        """Interrupt the bridges between some pairs of brokers, and repair all others."""
        pairs = [{*pair} for pair in ends]
        self._switchboard.cut(lambda call: {call.caller, call.callee} in pairs)

    def subscribe(self, broker: str, topic: str, name: str = "subscriber") -> Subscriber:
        """Connect a subscriber of an entry."""
        filter_ = self.design.subscribed(topic)
        client = Subscriber(self._ports[broker][1], name, filter_, self.design.values("consumer", filter_))
        client.connect()
        self._stack.callback(client.leave)
        return client

    def publish(self, broker: str, topic: str, payloads: Iterable[str]) -> None:
        """Publish messages of an entry, and wait until the broker has them."""
        settings = self.design.values("producer", topic)
        assert settings.keys() <= {"qos"}
        client = mqtt.Client(mqtt.CallbackAPIVersion.VERSION2)
        client.connect("127.0.0.1", self._ports[broker][1])
        client.loop_start()
        name = topic.replace("#", "any").replace("+", "any")
        for sent in [client.publish(name, payload, int(settings.get("qos", 0))) for payload in payloads]:
            sent.wait_for_publish(HANG_SECONDS)
        # The broker confirms no message with QoS 0, but it handles the packets of one client in order.
        answered = threading.Event()
        client.on_unsubscribe = lambda *_: answered.set()
        client.unsubscribe("nothing")
        assert answered.wait(HANG_SECONDS)
        client.disconnect()
        client.loop_stop()

    def flush(self, broker: str, topic: str, subscriber: Subscriber) -> set[str]:
        """Publish probes until one arrives. Return the other payloads, which include all that were queued before."""
        self._probes += 1
        probe = f"probe-{self._probes}"

        def has_arrived() -> bool:
            self.publish(broker, topic, [probe])
            return probe in subscriber.received

        wait_until(has_arrived, f"{topic} from {broker}")
        return {payload for payload in subscriber.received if not payload.startswith("probe-")}

    def wait_for_bridges(self) -> None:
        """Wait until every bridge is connected, and has subscribed."""
        wait_until(lambda: len(self._switchboard.calls()) == len(self.design.links), "the bridges")
        self.wait_until_idle()

    def wait_until_idle(self) -> None:
        """Wait until no bridge has sent anything for a moment."""
        self._switchboard.wait_until_idle()

    def _has_started(self, name: str, log: Path) -> bool:
        assert self._processes[name].poll() is None, log.read_text()
        return " running" in log.read_text()

    def _config(self, name: str) -> str:
        text = (
            f"user {getpass.getuser()}\nlistener {self._ports[name][1]} 127.0.0.1\nallow_anonymous true\n"
            f"persistence_location {self._folder}/\npersistence_file {name}.db\n"
        )
        text += _lines(self.design.values("broker", name))
        for number, link in enumerate(self.design.links):
            if _dialler(link) == name:
                text += f"connection link-{number}\n{self._bridge(link)}"
        return text

    def _bridge(self, link: DesignedLink) -> str:
        direction, remote = ("out", link.target) if _dialler(link) == link.source else ("in", link.source)
        remotes = [remote, *link.keys.get("alternatives", {}).get(remote, ())]
        addresses = " ".join(f"127.0.0.1:{self._ports[name][0]}" for name in remotes)
        settings = self.design.values("link", link.id)
        qos = settings.pop(_BRIDGE_QOS, "")
        topics = "".join(f"topic {filter_} {direction} {qos}\n" for filter_ in link.keys.get("topics", ["#"]))
        return f"addresses {addresses}\nrestart_timeout 1\n{topics}{_lines(settings)}"


@contextmanager
def deployed(design: ProvedDesign, folder: Path) -> Iterator[MosquittoSite]:
    """Run the brokers of a design, and wait for their bridges."""
    with ExitStack() as stack:
        site = MosquittoSite(design, folder, stack)
        # A bridge whose first address does not answer would start at its standby.
        diallers = {_dialler(link) for link in design.links if "alternatives" in link.keys}
        site.start(*sorted(design.servers, key=lambda name: name in diallers))
        site.wait_for_bridges()
        yield site
