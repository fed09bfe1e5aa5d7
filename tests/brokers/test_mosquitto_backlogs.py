"""Compares the verdicts about backlogs with numbered messages on real Mosquitto brokers."""

from __future__ import annotations

import socket
import subprocess
from contextlib import ExitStack

import paho.mqtt.client as mqtt
import pytest
import yaml

from tests.brokers.numbered import WINDOW, Link, Network, Running, claims_about, confirm, expected_claims
from tests.brokers.outages import proxy_to, wait_until
from tests.brokers.processes import program
from tests.support.ports import free_ports
from tests.support.timing import HANG_SECONDS

pytestmark = pytest.mark.slow

#: The lines of each kind of bridge. Only ``out`` and ``in`` keep messages.
KINDS = {
    "out": "topic t out 1",
    "out-qos-0": "topic t out 0",
    "in": "topic t in 1",
    "in-qos-0": "topic t in 0",
    "in-clean": "topic t in 1\ncleansession true",
}
TO_SINK = [Link("a", "sink", "out"), Link("b", "sink", "out")]
TO_HUBS = [Link("source", "a", "in"), Link("source", "b", "in")]
UPLINK = Link("source", "a|b", "out")
DOWNLINK = Link("a|b", "sink", "in")
NETWORKS = {
    "moved": Network([UPLINK, *TO_SINK], "a"),
    "replayed": Network([DOWNLINK, *TO_HUBS], "sink", replays=True),
    "moved-and-pulled": Network([UPLINK, Link("a", "sink", "in"), Link("b", "sink", "in")], "sink"),
    "moved-through-first-hub": Network([UPLINK, Link("b", "a", "out"), TO_SINK[0]], "a"),
    "moved-by-gateway": Network([Link("gate", "a|b", "out"), Link("source", "gate", "out"), *TO_SINK], "gate"),
    "stranded": Network([UPLINK, TO_SINK[0]], "sink", "failed", delivers_at_standby=False),
    "sent-at-qos-0": Network([UPLINK._replace(kind="out-qos-0"), *TO_SINK], "a", "failed"),
    "waiting": Network([DOWNLINK, TO_HUBS[0]], "a", delivers_at_standby=False),
    "pulled-at-qos-0": Network([DOWNLINK._replace(kind="in-qos-0"), *TO_HUBS], "a", "failed"),
    "clean-session": Network([DOWNLINK._replace(kind="in-clean"), *TO_HUBS], "a", "failed"),
}


def ends_of(link):
    """Return the broker that has a bridge, and those that it dials."""
    owner, remote = (link.source, link.target) if link.kind.startswith("out") else (link.target, link.source)
    return owner, remote.split("|")


def configuration(network, broker, listener, data, addresses):
    """Return the file of a broker. `addresses` has those of each link."""
    lines = [f"listener {listener}", "allow_anonymous true", "persistence true", f"persistence_location {data}/"]
    lines += [f"max_inflight_messages {WINDOW}", "max_queued_messages 100000"]
    for number, link in enumerate(network.links):
        if ends_of(link)[0] == broker:
            lines += [f"connection link-{number}", f"addresses {' '.join(addresses[number])}"]
            lines += [f"remote_clientid link-{number}", "restart_timeout 1 2", KINDS[link.kind]]
    return "\n".join(lines) + "\n"


@pytest.mark.parametrize("name", NETWORKS)
def test_the_design_and_the_files_get_the_verdict(name, tmp_path):
    network = NETWORKS[name]
    addresses = [[f"{remote}:1883" for remote in ends_of(link)[1]] for link in network.links]
    files = {}
    services = {}
    for broker in network.brokers:
        files[f"{broker}.conf"] = configuration(network, broker, 1883, "/mosquitto/data", addresses)
        volumes = [f"./{broker}.conf:/mosquitto/config/mosquitto.conf", f"{broker}:/mosquitto/data"]
        services[broker] = {"image": "eclipse-mosquitto:2.0.20", "volumes": volumes}
    files["compose.yaml"] = yaml.safe_dump({"services": services, "volumes": dict.fromkeys(services)})
    links = [link.designed(durable=link.kind in ("in", "out")) for link in network.links]
    design = {"routing": {"product": "mosquitto"}, "brokers": network.brokers, "links": links}
    assert claims_about(tmp_path, files, design, "t") == expected_claims(network)


class Broker:
    """A broker that keeps its data in `folder`."""

    def __init__(self, folder, port, text):
        folder.mkdir(parents=True)
        self._port = port
        self._file = folder / "mosquitto.conf"
        # A broker that root starts would otherwise change its user, and lose access to the folder.
        self._file.write_text(f"user root\nset_tcp_nodelay true\n{text}")
        self.start()

    def start(self):
        self._process = subprocess.Popen([program("mosquitto"), "-c", self._file], stderr=subprocess.DEVNULL)

    def listens(self):
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self._port)) == 0

    def stop(self):
        self._process.terminate()
        self._process.wait()


def connect(stack, client, port):
    client.reconnect_delay_set(1, 1)
    client.connect("127.0.0.1", port)
    client.loop_start()
    stack.callback(client.loop_stop)
    stack.callback(client.disconnect)


def start(stack, network, folder):
    """Return a running network, and its broker that restarts."""
    ports = dict(zip(network.brokers, free_ports(len(network.brokers)), strict=True))
    proxies = [[stack.enter_context(proxy_to(ports[remote])) for remote in ends_of(link)[1]] for link in network.links]
    addresses = [[f"127.0.0.1:{proxy.port}" for proxy in of_link] for of_link in proxies]
    brokers = {}
    for name, port in ports.items():
        text = configuration(network, name, f"{port} 127.0.0.1", folder / name, addresses)
        brokers[name] = Broker(folder / name, port, text)
        stack.callback(brokers[name].stop)
    wait_until(lambda: all(broker.listens() for broker in brokers.values()), "the brokers listen")
    numbers = []
    subscriber = mqtt.Client(mqtt.CallbackAPIVersion.VERSION2, "subscriber", clean_session=False)
    subscriber.on_connect = lambda client, *_: client.subscribe("t", qos=1)
    subscriber.on_message = lambda _client, _data, message: numbers.append(int(message.payload))
    connect(stack, subscriber, ports["sink"])
    publisher = mqtt.Client(mqtt.CallbackAPIVersion.VERSION2)
    connect(stack, publisher, ports["source"])

    def publish(number):
        publisher.publish("t", str(number), qos=1).wait_for_publish(HANG_SECONDS)

    return Running(network, proxies, publish, numbers.copy), brokers[network.restarted]


@pytest.mark.parametrize(
    "names",
    [pytest.param([*NETWORKS][:2], id="pair"), pytest.param([*NETWORKS][2:], id="others", marks=pytest.mark.release)],
)
def test_numbered_messages_confirm_the_verdicts(names, tmp_path):
    networks = {}
    restarted = []

    def restart(wait):
        for broker in restarted:
            broker.stop()
        wait()
        for broker in restarted:
            broker.start()

    with ExitStack() as stack:
        for name in names:
            networks[name], broker = start(stack, NETWORKS[name], tmp_path / name)
            restarted.append(broker)
        confirm(networks, restart, links_return=True)
