"""Replicas, host paths, and host scripts that assemble a broker's configuration."""

import pytest
import yaml

from tests.support.repositories import check, codes, mosquitto, verdict, write

CONFIG = "/mosquitto/config/mosquitto.conf"


def checked(**services):
    write({"compose.yaml": yaml.safe_dump({"name": "app", "services": services})})
    return check()


@pytest.mark.parametrize("seed", ["node", "tasks.node", "app-node-2", "n3"])
def test_nats_replicas_form_a_cluster(seed):
    command = f"--cluster nats://0.0.0.0:6222 --routes nats://{seed}:6222"
    report = checked(
        node={"image": "nats", "command": command, "hostname": "n{{.Task.Slot}}", "deploy": {"replicas": 3}}
    )
    assert (codes(report), report.summary.brokers, report.summary.links) == ([], 3, 6)


@pytest.mark.parametrize(
    ("count", "more", "expected"), [(2, "", []), (2, "remote_clientid same\n", ["MOM809"]), (33, "", ["MOM816"])]
)
def test_mosquitto_replicas_are_separate_clients(count, more, expected):
    write({"edge.conf": mosquitto("cloud.example", more=more)})
    report = checked(edge={"image": "eclipse-mosquitto", "scale": count, "volumes": [f"./edge.conf:{CONFIG}"]})
    assert [finding.code for finding in report.findings] == expected


def switched(name, setting):
    file = f"$PARTS/{name}.conf"
    return f'if [ "$(get {setting})" = {name} ]; then envsubst < $APP/{name}.tpl > {file}; else rm -f {file}; fi\n'


@pytest.mark.parametrize(
    ("topic", "setting", "expected"),
    [
        ("other/# in", "second", "Proved"),
        ("t/# in", "second", "Incomplete: no errors"),
        ("t/# in", "first", "Incomplete"),
    ],
)
def test_a_script_switches_config_fragments(topic, setting, expected):
    write({"share/mosquitto.conf.tpl": "listener 1883\ninclude_dir $PARTS\n"})
    for name, line in (("up", "t/# out"), ("down", topic)):
        write({f"share/{name}.tpl": f"connection {name}\naddress cloud.example\ntopic {line}\n"})
    script = "APP=../share STATE=/var/edge\n"
    script += "export PARTS=$STATE/conf.d\nenvsubst < $APP/mosquitto.conf.tpl > $STATE/main.conf\n"
    write(
        {"bin/start.sh": f"{script}{switched('up', 'first')}{switched('down', setting)}mosquitto -c $STATE/main.conf"}
    )
    assert verdict(check()).startswith(expected)


@pytest.mark.parametrize(("flags", "expected"), [("--replicas 1", "Proved"), ("--replicas 3", "Incomplete")])
def test_a_script_creates_swarm_services(flags, expected):
    command = f"docker service create {flags} --network n --name n$i nats -cluster nats://0.0.0.0:6222"
    write({"up.sh": f"for i in 1 2 3; do {command} -routes nats://n1:6222; done"})
    report = check()
    assert (verdict(report).partition(":")[0], report.summary.links) == (expected, 6)


@pytest.mark.parametrize(("folder", "expected"), [("site", "Proved"), ("other", "Incomplete")])
def test_a_windows_path_leads_into_the_project(folder, expected):
    write({"site/.env": f"BASE=c:\\code\\{folder}\n", "site/edge.conf": mosquitto("cloud.example")})
    write(
        {"site/compose.yaml": f"services:\n  edge: {{image: eclipse-mosquitto, volumes: ['$BASE/edge.conf:{CONFIG}']}}"}
    )
    assert verdict(check()).startswith(expected)


@pytest.mark.parametrize(
    ("value", "expected"),
    [
        ("$$HUB_HOST", "Incomplete"),
        ("$$(echo $$OTHER)", "Incomplete"),
        ("x.example$$(for p in $$(echo $$OTHER | tr , ' '); do echo $$p; done)", "Proved"),
        ("x.example$$(for p in $$(echo $$OTHER | sed 's/,/ /g'); do echo $$p; done)", "Proved"),
        ("$${HUB_HOST:-x.example}", "Proved"),
    ],
)
def test_a_blank_address_is_unknown(value, expected):
    script = f'echo "{mosquitto(value)}" > /m.conf; mosquitto -c /m.conf'
    report = checked(edge={"image": "eclipse-mosquitto", "environment": ["HUB_HOST="], "command": ["sh", "-c", script]})
    assert verdict(report).startswith(expected)


def test_projects_that_share_only_a_helper_service_run_together():
    for name, own, other in (("hub", 1884, 1885), ("edge", 1885, 1884)):
        broker = {"image": "eclipse-mosquitto", "ports": [f"{own}:1883"], "volumes": [f"./{name}.conf:{CONFIG}"]}
        write({f"compose.{name}.yaml": yaml.safe_dump({"services": {name: broker, "metrics": {"image": "agent"}}})})
        write({f"{name}.conf": mosquitto(f"host.docker.internal:{other}")})
    assert codes(check()) == ["MOM801 error"]


@pytest.mark.parametrize(
    ("condition", "variables", "expected"),
    [
        ('[ "$DOWN" = 1 ]', {}, "MOM816 warning"),
        ('[ "$DOWN" = 1 ]', {"UP": "1", "DOWN": "1"}, "MOM801 error"),
        ('[ "$OTHERWISE" = 1 ]', {}, "MOM816 warning"),
        ("[ ! -f /conf.d/out.conf ]", {}, "MOM816 note"),
    ],
)
def test_a_loop_through_optional_fragments(condition, variables, expected):
    script = 'if [ "$UP" = 1 ]; then OTHERWISE=0; else OTHERWISE=1; fi\necho include_dir /conf.d > /m.conf\n'
    for test, way in (('[ "$UP" = 1 ]', "out"), (condition, "in")):
        bridge, file = f"connection {way}\naddress far.example\ntopic t/# {way}", f"/conf.d/{way}.conf"
        script += f"if {test}; then echo '{bridge}' > {file}; else rm -f {file}; fi\n"
    write({"start.sh": f"{script}mosquitto -c /m.conf\n"})
    assert {*codes(check(variables=variables))} == {expected}
