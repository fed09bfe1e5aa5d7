"""Runs every command on every kind of input. Each must answer, or else explain why it cannot and exit with 2."""

from __future__ import annotations

import shutil
from contextlib import nullcontext
from pathlib import Path

import pytest
import typer

from momlint.cli.app import app
from momlint.tools.inventory.export import tables_of
from tests.cli.bridged_sites import PLAIN, bridge, commit
from tests.run.changed_files import write_files
from tests.support.commands import Run
from tests.support.paths import CHECKOUT

PAIR = {"edge.conf": PLAIN + bridge(), "hub.conf": PLAIN}
TOPOLOGY = "momlint: 1\nbrokers: {edge: , hub: }\nlinks: [{between: [edge, hub]}]\nrouting: {protocol: %s}\n"
MANIFEST = "momlint: 1\nbrokers: {edge: {config: edge.conf}, hub: {config: hub.conf}}\n"
DESCRIBED = "momlint: 1\ndeployment: .\ntopics: {alarm/1: {publishers: [edge], subscribers: [hub]}}\n"
SERVICE = "  {0}: {{image: eclipse-mosquitto, volumes: ['./{0}.conf:/mosquitto/config/mosquitto.conf']}}\n"
NATS = {
    "edge.conf": 'port: 4222\nleafnodes { remotes: [{url: "nats-leaf://hub:7422"}] }\n',
    "hub.conf": "port: 4222\nleafnodes { port: 7422 }\n",
}
EMQX = """bridges.mqtt.up {
  server = "hub:1883"
  egress { local { topic = "alarm/#" }, remote { topic = "${topic}" } }
}
"""
VERNEMQ = "vmq_bridge.tcp.up = hub:1883\nvmq_bridge.tcp.up.topic.1 = alarm/* out 1\n"
NANOMQ = """bridges.mqtt.up {
  server = "mqtt-tcp://hub:1883"
  forwards = [{remote_topic = "", local_topic = "alarm/#"}]
}
"""
ALARM = "edge hub alarm/1"

#: Each input has a category, its files or an example to copy, a path, a product, and a message that arrives.
#: The categories are Routed, Bridged topology file, Native configuration, Clients, Sites, Graph and Empty.
INPUTS: dict[str, tuple[str, dict[str, str] | str, str, str, str]] = {
    "routed": (
        "R",
        {"t.yaml": TOPOLOGY % "shortest-path" + "failures: {tolerate: {links: 1}}\n"},
        "in/t.yaml",
        "",
        ALARM,
    ),
    "bridged": ("B", {"t.yaml": TOPOLOGY % "relay"}, "in/t.yaml", "", ALARM),
    "manifest": ("B", {**PAIR, "t.yaml": MANIFEST}, "in/t.yaml", "", ALARM),
    "manifest-folder": ("B", {**PAIR, "t.yaml": MANIFEST}, "in", "", ALARM),
    "mosquitto": ("N", PAIR, "in", "", ALARM),
    "glob": ("N", PAIR, "in/*.conf", "", ALARM),
    "one-file": ("N", PAIR, "in/edge.conf", "", "edge hub:1883 alarm/1"),
    "compose": (
        "N",
        {**PAIR, "compose.yaml": "services:\n" + SERVICE.format("edge") + SERVICE.format("hub")},
        "in",
        "",
        ALARM,
    ),
    "described": ("N", {**PAIR, "t.yaml": DESCRIBED}, "in/t.yaml", "", ALARM),
    "described-folder": ("N", {**PAIR, "t.yaml": DESCRIBED}, "in", "", ALARM),
    "emqx": ("N", {"edge/emqx.conf": EMQX, "hub.conf": PLAIN}, "in", "emqx", ALARM),
    "vernemq": ("N", {"edge/vernemq.conf": VERNEMQ, "hub.conf": PLAIN}, "in", "vernemq", ALARM),
    "nanomq": ("N", {"edge/nanomq.conf": NANOMQ, "hub.conf": PLAIN}, "in", "nanomq", ALARM),
    "nats": ("N", NATS, "in", "nats", "edge hub alarm.1"),
    "rabbitmq": ("N", "products/rabbitmq/*", "in", "rabbitmq", "east hub prices.spot.1"),
    "activemq": ("N", "products/activemq/*", "in", "activemq", "east hub prices.1"),
    "artemis": ("N", "products/artemis/*", "in", "artemis", "east hub prices.1"),
    "mirrormaker": ("N", "products/mirrormaker/*", "in", "mm2", "berlin lisbon prices"),
    "clients": ("C", "protocols/clients/one-worker.yaml", "in", "", ALARM),
    "sites": ("S", "protocols/sites/take-over.yaml", "in", "", ALARM),
    "graph": ("G", {"g.json": '{"nodes": [{"id": "a"}], "links": []}'}, "in/g.json", "", ALARM),
    "empty": ("E", {"notes.txt": "nothing"}, "in", "", ALARM),
}
#: Each command has the categories that it accepts, and a text that its answer contains.
COMMANDS = {
    "check {path} -f json": ("RBNCSG", '"findings"'),
    "inspect {path}": ("RBNCSG", "Deployment "),
    "fix --diff {path}": ("RBNCSG", ""),
    "view --svg {path}": ("RBNS", "<svg"),
    "studio {path}": ("RBNCSG", "http://127.0.0.1"),
    "trace {path} --from {a} --to {b} -f json": ("RBN", '"arrives": true'),
    "trace {path} --from {a} --to {b} --fail {b} -f json": ("RBN", '"arrives": false'),
    "trace {path} --from {a} --to {b} --topic {topic}": ("RBN", "arrive"),
    "trace {path} --from {a}": ("BN", "reaches"),
    "trace {path} --from {a} --to {b} --scenario undeclared": ("", ""),
    "why {path} --from {a} --to {b}": ("R", "arrives:"),
    "why {path} --from {a} --to {b} --topic {topic}": ("RBN", "arrives:"),
    "diff {path} {path}": ("RBN", "No delivery changes"),
    "diff --base HEAD {path}": ("RBN", "No delivery changes"),
    "import {path}": ("NG", "brokers:"),
    "init --from {product} {path}": ("N", "config:"),
    "plan {path}": ("R", "failures:"),
    "simulate {path} --script in/script.txt": ("S", "deliver"),
    "render {path} --to graphml": ("RBN", "<graphml"),
    "render {path} --to smv": ("RBN", "MODULE"),
    "render {path} --to smt2": ("RBN", "check-sat"),
    "render {path} --to cub": ("C", "transition"),
    "config show {path}": ("RBNCSGE", "fail-on"),
    "baseline write {path}": ("RBNCSG", "momlint-baseline.json"),
    "fleet inventory {path} -o tables": ("RBNCSG", "FileTables("),
}
#: These commands take no topology.
OTHER_COMMANDS = {"explain", "rules", "schema", "lsp", "verify", "clean"}


def print_inventory(_runner, files, options, *_):
    tables = [tables_of(file, options) for file in files]
    print(tables)
    return [table.failure for table in tables if table.failure]


def test_the_table_lists_every_command() -> None:
    assert {*vars(typer.main.get_command(app))["commands"]} == {
        command.split()[0] for command in COMMANDS
    } | OTHER_COMMANDS


@pytest.mark.slow
@pytest.mark.parametrize("name", INPUTS)
@pytest.mark.sample(2)
def test_every_command(run: Run, folder: Path, monkeypatch: pytest.MonkeyPatch, name: str) -> None:
    category, files, path, product, message = INPUTS[name]
    (folder / "in").mkdir()
    if isinstance(files, str):
        for file in (CHECKOUT / "examples").glob(files):
            shutil.copy(file, "in")
    else:
        write_files(folder / "in", files)
    Path("in/script.txt").write_text("Publisher publisher1 Publish 1 Ontopic A Interval 500\n")
    commit(folder)
    # The studio would otherwise serve until it is interrupted.
    monkeypatch.setattr("momlint.tools.studio.server.serve", lambda *_: None)
    # The inventory builds its rows in this process. tests/run/workers covers writing them with Spark.
    monkeypatch.setattr("momlint.run.workers.choose.on_spark", lambda *_: nullcontext())
    monkeypatch.setattr("momlint.tools.inventory.export.write_inventory", print_inventory)
    a, b, topic = message.split()
    wrong = []
    for command, (accepted, text) in COMMANDS.items():
        ran = run(*command.format(path=path, product=product or "mosquitto", a=a, b=b, topic=topic).split())
        if category in accepted:
            correct = ran.code in (0, 1) and text in ran.out + ran.err
        else:
            correct = ran.code == 2 and "momlint: error: " in ran.err and "Usage:" not in ran.err
        if not correct or "internal error" in ran.err:
            wrong.append(f"{command}: {ran.code} {(ran.err + ran.out)[:200]!r}")
    assert not wrong, "\n".join(wrong)
