"""Compares `durable`, colours and failover with real Mosquitto brokers."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import AbstractContextManager, ExitStack
from pathlib import Path
from typing import NamedTuple

import pytest

from tests.brokers import outages
from tests.brokers.mosquitto import installed_version, on_loopback
from tests.brokers.mosquitto_paths import path_of
from tests.brokers.outages import NOTICED, PATIENCE, UNNOTICED, arrivals, proxy_to, survivors
from tests.brokers.processes import program, running
from tests.brokers.verdicts import codes_of, reached_in

pytestmark = pytest.mark.slow

LISTENER = "listener 1883\nallow_anonymous true\n"
BOTH = {UNNOTICED, NOTICED}


def bridge(name: str, addresses: str, *lines: str) -> str:
    return "\n".join((f"connection {name}", f"address {addresses}", "restart_timeout 1", *lines, ""))


def started(
    name: str, files: Mapping[str, str], ports: Mapping[str, int], folder: Path
) -> AbstractContextManager[object]:
    return running([program("mosquitto"), "-c"], {name: files[name]}, {name: ports[name]}, folder, PATIENCE)


class Case(NamedTuple):
    """A bridge from `edge` to `hub`, the general settings of the sending broker, and momlint's finding."""

    lines: tuple[str, ...]
    code: str | None
    sender: str = ""


MQTT5 = "bridge_protocol_version mqttv50"
QUEUE_QOS0 = "queue_qos0_messages true\n"
PER_LISTENER = "per_listener_settings true\n"
CASES = {
    "out-qos-0": Case(("topic t out 0",), "MOM820"),
    "out-default-qos": Case(("topic t out",), "MOM820"),
    "out-qos-1": Case(("topic t out 1",), None),
    "out-qos-2": Case(("topic t out 2",), None),
    "out-mqtt-5": Case(("topic t out 1", MQTT5), None),
    "out-clean": Case(("topic t out 1", "cleansession true"), "MOM820"),
    "out-clean-locally": Case(("topic t out 1", "local_cleansession true"), "MOM820"),
    "out-clean-remotely": Case(("topic t out 1", "cleansession true", "local_cleansession false"), None),
    "out-queued-qos-0": Case(("topic t out 0",), "MOM816", QUEUE_QOS0),
    "in-qos-0": Case(("topic t in 0",), "MOM820"),
    "in-qos-1": Case(("topic t in 1",), None),
    "in-mqtt-5": Case(("topic t in 1", MQTT5), "MOM820"),
    "in-clean": Case(("topic t in 1", "cleansession true"), "MOM820"),
    "in-clean-locally": Case(("topic t in 1", "local_cleansession true"), None),
    "in-clean-remotely": Case(("topic t in 1", "cleansession true", "local_cleansession false"), "MOM820"),
    "in-queued-qos-0": Case(("topic t in 0",), "MOM816", QUEUE_QOS0),
}


@pytest.fixture(scope="module")
def survived(tmp_path_factory: pytest.TempPathFactory) -> dict[str, set[str]]:
    """Run all cases at once. Those with the same general settings share two brokers."""
    paths, proxies = {}, {}
    with ExitStack() as stack:
        for general in dict.fromkeys(case.sender for case in CASES.values()):
            files, ports = on_loopback({"hub": LISTENER + general, "edge": LISTENER + general})
            names = [name for name, case in CASES.items() if case.sender == general]
            for name in names:
                proxies[name] = stack.enter_context(proxy_to(ports["hub"]))
                topic, *lines = CASES[name].lines
                address = f"127.0.0.1:{proxies[name].port}"
                files["edge"] += bridge(name, address, topic.replace(" t ", f" {name} "), *lines)
            folder = tmp_path_factory.mktemp("mosquitto")
            for name in files:
                stack.enter_context(started(name, files, ports, folder))
            for name in names:
                source, target = ends_of(name)
                paths[name] = path_of(stack, ports[source], ports[target], name)
        return survivors(paths, proxies)


def ends_of(name: str) -> tuple[str, str]:
    return ("edge", "hub") if name.startswith("out") else ("hub", "edge")


def write(folder: Path, files: Mapping[str, str], requirements: str) -> Path:
    """Write the brokers and a topology file for them."""
    brokers = ""
    for name, text in files.items():
        (folder / f"{name}.conf").write_text(text)
        brokers += f"  {name}: {{config: {name}.conf, hosts: [{name}.example], version: {installed_version()}}}\n"
    (folder / "topology.yaml").write_text(f"momlint: 1\nbrokers:\n{brokers}{requirements}")
    return folder / "topology.yaml"


@pytest.mark.parametrize("name", CASES)
def test_durable_agrees_with_an_outage(name: str, survived: dict[str, set[str]], tmp_path: Path) -> None:
    case, (source, target) = CASES[name], ends_of(name)
    files = {"edge": LISTENER, "hub": LISTENER}
    files[source] += case.sender
    files["edge"] += bridge("up", "hub.example:1883", *case.lines)
    topics = f"topics:\n  t: {{publishers: [{source}], subscribers: [{target}], durable: true}}\n"
    assert codes_of(write(tmp_path, files, topics)) == {case.code} - {None}
    assert (survived[name] == BOTH) == (case.code is None)
    if case.code == "MOM820":
        assert NOTICED not in survived[name]


def test_per_listener_settings_agree_with_an_outage(tmp_path: Path) -> None:
    """The result depends on the installed release: 2.0.12 to 2.0.22 lose the incoming messages."""
    files, ports = on_loopback(dict.fromkeys(("hub", "edge"), PER_LISTENER + LISTENER))
    paths, proxies = {}, {}
    (tmp_path / "run").mkdir()
    with ExitStack() as stack:
        for name in ("in", "out"):
            proxies[name] = stack.enter_context(proxy_to(ports["hub"]))
            files["edge"] += bridge(name, f"127.0.0.1:{proxies[name].port}", f"topic {name} {name} 1")
        for name in files:
            stack.enter_context(started(name, files, ports, tmp_path / "run"))
        for name in proxies:
            source, target = ends_of(name)
            paths[name] = path_of(stack, ports[source], ports[target], name)
        survived = survivors(paths, proxies)
    for name in proxies:
        files = dict.fromkeys(("hub", "edge"), PER_LISTENER + LISTENER)
        files["edge"] += bridge("up", "hub.example:1883", f"topic t {name} 1")
        source, target = ends_of(name)
        topics = f"topics:\n  t: {{publishers: [{source}], subscribers: [{target}], durable: true}}\n"
        assert codes_of(write(tmp_path, files, topics)) == (set() if survived[name] == BOTH else {"MOM820"})


#: `alarm` fails over to the standby, which does not forward `log`. `meter` has no standby, and `status` avoids the hub.
SITE = {
    "cloud": LISTENER,
    "hub": LISTENER + bridge("hub-up", "cloud.example:1883", "topic # out 1"),
    "standby": LISTENER + bridge("standby-up", "cloud.example:1883", "topic alarm out 1", "topic meter out 1"),
    "edge": LISTENER
    + bridge("either", "hub.example:1883 standby.example:1883", "topic alarm out 1", "topic log out 1")
    + bridge("hub-only", "hub.example:1883", "topic meter out 1")
    + bridge("direct", "cloud.example:1883", "topic status out 1"),
}
TOPICS = ("log", "meter", "alarm", "status")


def test_colours_agree_with_a_stopped_broker_and_failover(tmp_path: Path) -> None:
    topology = write(tmp_path, SITE, "failures:\n  colours: {normal: [], hub-down: [hub]}\n")
    files, ports = on_loopback(SITE)
    (tmp_path / "run").mkdir()
    with ExitStack() as stack, ExitStack() as hub:
        for name in files:  # The edge starts last, so that its first address is up.
            (hub if name == "hub" else stack).enter_context(started(name, files, ports, tmp_path / "run"))
        paths = {
            f"{topic} {name}": path_of(stack, ports["edge"], ports[name], topic)
            for topic in TOPICS
            for name in ("standby", "cloud")
        }
        seen = {"normal": arrivals(paths, "normal", tuple(f"{topic} cloud" for topic in TOPICS))}
        hub.close()
        seen["hub-down"] = arrivals(paths, "hub-down", ("log standby", "alarm standby", "alarm cloud", "status cloud"))
    assert seen["hub-down"] == {"log standby", "alarm standby", "alarm cloud", "status cloud"}
    for colour, observed in seen.items():
        predicted = {f"{topic} {name}" for topic in TOPICS for name in reached_in(topology, colour, "edge", topic)}
        assert observed == predicted & paths.keys()


def test_a_failover_moves_the_outgoing_backlog_and_leaves_the_incoming_one(tmp_path: Path) -> None:
    files, ports = on_loopback({"hub": LISTENER, "standby": LISTENER, "edge": LISTENER})
    with ExitStack() as stack:
        first, second = (stack.enter_context(proxy_to(ports[name])) for name in ("hub", "standby"))
        addresses = f"127.0.0.1:{first.port} 127.0.0.1:{second.port}"
        files["edge"] += bridge("up", addresses, "topic up out 1", "topic down in 1")
        for name in files:
            stack.enter_context(started(name, files, ports, tmp_path))
        to_hub, to_standby = (path_of(stack, ports["edge"], ports[name], "up") for name in ("hub", "standby"))
        from_hub = path_of(stack, ports["hub"], ports["edge"], "down")
        outages.flush({"up": to_hub, "down": from_hub}, "connected")
        first.state = second.state = "cut"
        outages.wait_until(lambda: first.refused and second.refused, "the bridge has tried both addresses")
        to_hub.publish("queued")
        from_hub.publish("queued")
        second.state = "up"
        outages.flush({"up": to_standby}, "moved")
        first.state = "up"
        outages.flush({"up": to_hub, "down": from_hub}, "returned")
        assert "queued" in to_standby.received()
        assert "queued" not in to_hub.received()
        assert "queued" in from_hub.received()
