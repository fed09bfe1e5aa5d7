"""Test that a finding's location, its help line and ``momlint fix`` agree on a safe repair."""

from __future__ import annotations

import json
import os
from pathlib import Path

import pytest

import momlint
from momlint.findings import Finding
from tests.support.commands import Run

LISTENER = "listener 1883\n"


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def write(files: dict[str, str]) -> dict[str, str]:
    for name, text in files.items():
        Path(name).parent.mkdir(exist_ok=True)
        Path(name).write_text(text)
    return files


def changed(files: dict[str, str]) -> dict[str, str]:
    return {name: Path(name).read_text() for name, text in files.items() if Path(name).read_text() != text}


def faults() -> list[Finding]:
    return [
        finding
        for finding in momlint.check(["."], engine="graph", jobs=1).findings
        if finding.code in ("MOM801", "MOM804")
    ]


def bridge(remote: str, *lines: str) -> str:
    return "\n".join([f"connection to-{remote.split(maxsplit=1)[0]}", f"address {remote}", *lines, ""])


def pair(north: str, south: str) -> dict[str, str]:
    return write({"north.conf": LISTENER + bridge("south", north), "south.conf": LISTENER + bridge("north", south)})


UPLINK = "topic site/# out 1", "topic alarm/# both 1"
FLEET = {
    "core.conf": LISTENER,
    "edge.conf": LISTENER + bridge("hub", *UPLINK) + bridge("core", "topic alarm/# both 1"),
    "hub.conf": LISTENER + bridge("core", *UPLINK),
}


def test_the_stray_bridge_is_removed_and_the_uplink_stays(run: Run) -> None:
    write(FLEET)
    (finding,) = faults()
    assert (finding.file, finding.span.start.line) == ("edge.conf", 8)
    assert finding.help.startswith("remove the connection `edge.to-core`;")
    assert "edge.conf: applied: remove the connection `edge.to-core`" in run("fix", ".").out
    assert changed(FLEET) == {"edge.conf": LISTENER + bridge("hub", *UPLINK)}


@pytest.mark.parametrize("file", ["hub.conf", "edge.conf"])
def test_suppressions_apply_at_the_anchor_and_at_the_repair(file: str) -> None:
    write(FLEET | {file: FLEET[file].rstrip() + " # momlint: ignore[MOM801]\n"})
    assert momlint.check(["."], engine="graph", jobs=1).findings == []
    brokers = ", ".join(f"{name[:-5]}: {{config: {name}}}" for name in FLEET)
    write(FLEET | {"t.yaml": f"momlint: 1\nbrokers: {{{brokers}}}\nignore: [{{code: MOM801, file: {file}}}]\n"})
    assert momlint.check(["t.yaml"], engine="graph", jobs=1).findings == []


def test_a_baseline_entry_applies_at_the_anchor() -> None:
    entry = {"file": "hub.conf", "code": "MOM801", "about": {"broker": "hub", "to": "core", "topic": "alarm"}}
    write(FLEET | {"known.json": json.dumps({"version": 1, "findings": [entry]})})
    report = momlint.check([*FLEET], baseline="known.json", engine="graph", jobs=1)
    assert (report.findings, [finding.file for finding in report.known], report.outdated) == ([], ["edge.conf"], 0)


@pytest.mark.parametrize(
    ("weak", "strong"),
    [
        ("topic # both 1", "topic # both 2"),
        ("topic # both\ncleansession true", "topic # both"),
        ("topic # both\nstart_type once", "topic # both"),
    ],
)
def test_the_weaker_bridge_is_removed(weak: str, strong: str, run: Run) -> None:
    files = pair(weak, strong)
    run("fix", ".")
    assert changed(files) == {"north.conf": LISTENER}


def test_the_bridge_without_tls_is_removed(run: Run) -> None:
    tls_listener = LISTENER + "certfile server.pem\nkeyfile server.key\n"
    north = tls_listener + bridge("south", "topic # both")
    south = LISTENER + bridge("north", "topic # both", "bridge_cafile ca.pem")
    files = write({"north.conf": north, "south.conf": south})
    run("fix", ".")
    assert changed(files) == {"north.conf": tls_listener}


@pytest.mark.parametrize(
    ("north", "south", "reason"),
    [
        ("topic # both", "topic # both\nbridge_cafile ca.pem", "their only path without MOM808"),
        ("topic # both 2", "topic # both 0\nbridge_cafile ca.pem", "would lose TLS"),
        ("topic a/# both", "topic a/# both\ntopic ${EXTRA}/# out", "placeholder `EXTRA`"),
        ("topic a/# both", "topic ${SITE:-a}/# both", "placeholder `SITE`"),
        ("topic a/# out", "topic a/# out", "`north` would no longer receive `a` from `south`"),
    ],
)
def test_choices_are_listed_if_no_repair_is_safe(north: str, south: str, reason: str, run: Run) -> None:
    files = pair(north, south)
    result = run("fix", ".")
    assert (result.code, changed(files)) == (1, {})
    assert all(text in result.err for text in (reason, "`north.to-south`", "`south.to-north`"))


def test_messages_from_an_external_broker_are_preserved() -> None:
    cloud = bridge("cloud.example", "topic a/# out") + bridge("cloud.example:1883", "topic # in")
    write({"a.conf": LISTENER + cloud})
    assert "`a` would no longer receive" in faults()[0].help


def compose(**configs: str) -> str:
    return "services:\n" + "".join(
        f"  {name}:\n    image: eclipse-mosquitto\n    volumes: ['{file}:/mosquitto/config/mosquitto.conf']\n"
        for name, file in configs.items()
    )


def test_a_bridge_that_another_service_needs_stays(run: Run) -> None:
    files = pair("topic # both", "topic # both")
    write({"compose.yaml": compose(north="./north.conf", south="./south.conf", west="./south.conf")})
    run("fix", ".")
    assert changed(files) == {"north.conf": LISTENER}


@pytest.mark.parametrize("north", ["plain", "north"])
@pytest.mark.slow
def test_a_shared_file_changes_only_if_every_deployment_needs_it(north: str, run: Run) -> None:
    files = pair("topic # both", "topic # both")
    write({"plain.conf": LISTENER, "one/compose.yaml": compose(north="../north.conf", south="../south.conf")})
    write({"two/compose.yaml": compose(north=f"../{north}.conf", south="../south.conf")})
    result = run("fix", ".")
    assert changed(files) == ({} if north == "plain" else {"south.conf": LISTENER})
    assert ("south.conf is shared with" in result.err) == (north == "plain")


def activemq(name: str, remotes: str, inside: str = "", ttl: str = "2") -> str:
    connectors = "".join(
        f'<networkConnector name="{remote}" uri="static:(tcp://{remote}:61616)" networkTTL="{ttl}">'
        f"{inside}</networkConnector>"
        for remote in remotes
    )
    return (
        f'<beans><broker brokerName="{name}"><networkConnectors>{connectors}</networkConnectors><transportConnectors>'
        '<transportConnector uri="tcp://0.0.0.0:61616"/></transportConnectors></broker></beans>'
    )


ONLY = '<dynamicallyIncludedDestinations><topic physicalName="p"/>{}</dynamicallyIncludedDestinations>'
TRIANGLE = {"a.xml": activemq("a", "bc"), "c.xml": activemq("c", "")}
MIRRORS = (
    "clusters = a, b, c\nreplication.policy.class = org.apache.kafka.connect.mirror.IdentityReplicationPolicy\n"
    + "".join(f"{cluster}.bootstrap.servers = {cluster}.example:9092\n" for cluster in "abc")
    + "".join(f"{flow}.enabled = true\n{flow}.topics = orders\n" for flow in ("a->b", "b->c", "a->c"))
)


@pytest.mark.parametrize(
    ("files", "reason"),
    [
        (TRIANGLE | {"b.xml": activemq("b", "c", ONLY.format('<queue physicalName="q"/>'))}, "does not model"),
        (TRIANGLE | {"b.xml": activemq("b", "c", ttl="${ttl:2}")}, "placeholder `ttl`"),
        ({"mm2.properties": MIRRORS.rstrip() + ", audit-.*(?<!x)\n"}, "does not model"),
        ({"mm2.properties": MIRRORS + "a.security.protocol = SSL\nc.security.protocol = SSL\n"}, "would lose TLS"),
        ({"mm2.properties": MIRRORS + "a->c.sync.group.offsets.enabled = true\n"}, "offsets"),
    ],
)
def test_unmodelled_traffic_and_settings_are_kept(files: dict[str, str], reason: str, run: Run) -> None:
    write(files)
    assert reason in run("fix", ".").err
    assert changed(files) == {}


@pytest.mark.parametrize(
    ("weak", "strong"),
    [({}, {"scheme": "amqps"}), ({"mode": "no-ack"}, {}), ({}, {"spare": "amqp://spare"})],
)
def test_the_weaker_upstream_is_removed(weak: dict[str, str], strong: dict[str, str]) -> None:
    """With equal upstreams, a lower hop limit would move the traffic to the direct link."""

    def upstream(name: str, scheme: str = "amqp", mode: str = "on-confirm", spare: str = "") -> dict[str, object]:
        value = {"uri": [f"{scheme}://{name}", *spare.split()], "ack-mode": mode, "max-hops": 2}
        return {"component": "federation-upstream", "vhost": "/", "name": name, "value": value}

    base = {
        "vhosts": [{"name": "/"}],
        "exchanges": [{"name": "e", "vhost": "/", "type": "topic"}],
        "queues": [{"name": "q", "vhost": "/"}],
        "bindings": [
            {"vhost": "/", "source": "e", "destination": "q", "destination_type": "queue", "routing_key": "#"}
        ],
        "policies": [{"vhost": "/", "name": "p", "pattern": "^e$", "definition": {"federation-upstream-set": "all"}}],
    }
    brokers = {"a": [], "b": [upstream("a", **strong)], "c": [upstream("a", **weak), upstream("b", **strong)]}
    write(
        {
            f"{name}.definitions.json": json.dumps({**base, "parameters": parameters})
            for name, parameters in brokers.items()
        }
    )
    assert faults()[0].help.startswith("remove the connection `c.a`;")


@pytest.mark.parametrize("strong", ["ssl { enable = true }", "clean_start = false"])
def test_the_weaker_hocon_bridge_is_removed(strong: str) -> None:
    text = "".join(
        f'bridges.mqtt.{name} {{\n  server = "mqtt-tcp://hub:1883"\n  forwards = ["a/#"]\n  {setting}\n}}\n'
        for name, setting in (("weak", ""), ("strong", strong))
    )
    write({"hub.conf": LISTENER, "nanomq.conf": text})
    assert faults()[0].help.partition(";")[0].endswith(".weak`")


@pytest.mark.skipif(os.name != "posix" or os.geteuid() != 0, reason="only root can change a file's owner")
@pytest.mark.parametrize("permitted", [True, False])
def test_owner_group_and_mode_are_kept(permitted: bool, run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(*_: object) -> None:
        raise PermissionError(1, "Operation not permitted")

    files = pair("topic # both", "topic # both")
    os.chown("south.conf", 1883, 1884)
    os.chmod("south.conf", 0o640)
    if not permitted:
        monkeypatch.setattr(os, "chown", refuse)
    result, status = run("fix", "."), os.stat("south.conf")
    assert (status.st_uid, status.st_gid, status.st_mode & 0o777) == (1883, 1884, 0o640)
    assert bool(changed(files)) == permitted != ("cannot be kept" in result.err)
    assert sorted(os.listdir()) == [*files]
