"""Tests stand-alone scripts and the start commands of containers, from the repository to the verdict."""

import json
import subprocess
import sys

import pytest

from tests.readers.products.linked_configs import CONNECTOR, FLOW
from tests.readers.products.shovelling import RABBIT
from tests.support.paths import TESTS
from tests.support.repositories import check, inspect, mosquitto, run, verdict, write

REPOSITORIES = TESTS / "readers/inputs/repositories"
CONFIG = "/mosquitto/config/mosquitto.conf"
START = f"\nexec mosquitto -c {CONFIG}\n"


def shovel(target):
    ends = {"src-uri": "amqp://", "dest-uri": f"amqp://{target}"}
    return json.dumps({**ends, "src-exchange": "amq.topic", "src-exchange-key": "a.#", "dest-exchange": "amq.topic"})


#: Each of these sets up the shovel from `west` to `east`, which closes a loop.
CTL = f"rabbitmqctl set_parameter shovel back '{shovel('east')}'"
BACK = f"docker exec west {CTL}"
BODY = f'{{"value": {shovel("east")}}}'
URL = "http://localhost:15673/api/parameters/shovel/%2F/back"


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def compose(**services):
    write({"compose.yaml": json.dumps({"services": services, "volumes": {"shared": {}}}, indent=1)})


def rabbits(west=(), **others):
    west = {**RABBIT, "ports": ["15673:15672"], **dict(west)}
    compose(east=RABBIT, west=west, **others)
    write({"east.sh": f"docker exec east rabbitmqctl set_parameter shovel out '{shovel('west')}'"})


def mosquittos(script, **others):
    edge = {"image": "eclipse-mosquitto:2", "entrypoint": "/in/start.sh", "volumes": ["./edge:/in"]}
    edge |= {"environment": {"PEER": "hub", "FLAG": "${FLAG}"}, **others.pop("edge", {})}
    compose(edge=edge, hub={"image": "eclipse-mosquitto:2", "volumes": [f"./hub.conf:{CONFIG}"]}, **others)
    write({"edge/start.sh": script, "hub.conf": mosquitto("edge")})
    if "tpl" in f"{script}{others}":
        write({"edge/mosquitto.conf.tpl": mosquitto("${PEER}")})


def found(**options):
    report = check(**options)
    assert not report.failures
    return {finding.code for finding in report.findings if finding.severity != "note" or finding.code == "MOM816"}


@pytest.mark.parametrize(
    ("case", "place"),
    [
        ("mqtt-start-script", "van/start.sh:6:1"),
        ("mqtt-template-unread", "barn/mosquitto.conf.template:6:1"),
        ("rabbitmq-setup-script", "scripts/link-sites.sh:14:17"),
    ],
)
@pytest.mark.slow
def test_a_loop_is_shown_at_the_line_that_the_user_edits(case, place, monkeypatch):
    monkeypatch.chdir(REPOSITORIES / case)
    assert found() == {"MOM801"}
    assert place in run("check", ".", "--engine", "graph")[1]


@pytest.mark.slow
@pytest.mark.parametrize(
    "script",
    [
        f"sudo -u ops docker compose -f compose.yaml exec -T west {CTL}",
        f"kubectl -n mq exec -it pod/west -c rabbitmq -- {CTL}",
        f"ssh -p 22 ops@west <<'END'\nsudo {CTL}\nEND",
        f'docker exec "$(docker compose ps -q west)" sh -c {json.dumps(CTL)}',
        f"curl -fsSu a:b -XPUT {URL} --data '{BODY}'",
        f'curl -X PUT {URL} -d @"$(dirname "$0")/../body.json"',
        f"curl -T body.json {URL}",
        f"curl -X PUT {URL} -d @- <<END\r\n{BODY}\r\nEND\r\n",
        f"if probe; then DC=docker-compose; else DC='docker compose'; fi; $DC exec west {CTL}",
        f'main() {{ docker exec "${{1:-west}}" {CTL}; }}; [[ $BASH_SOURCE == "$0" ]] && main "$@"',
        f"verb=${{1:-}}; case $verb in done) :;; up) {BACK};; *) exit 2;; esac",
        f"put() {{ code=$(curl -XPUT localhost:15673/api/vhosts/x); [ $code = 201 ] || return 1; }}; put && {BACK}",
        f"wget --method=PUT --body-file=body.json {URL}",
        f"docker cp body.json west:/b.json; docker exec west curl -T /b.json {URL.replace('15673', '15672')}",
        f"until nc -z west 1; do sleep 1; done; command -v docker || exit 1; {BACK}",
        f"for i in $(seq 30); do if probe; then {BACK}; exit 0; fi; sleep 1; done; exit 1",
        f"up() {{ while true; do probe && return; sleep 1; done; }}; if up; then {BACK}; fi",
        f"docker exec west rabbitmqctl list_parameters | grep -q back || {BACK}",
        f'case "$1" in up) {BACK};; down) docker exec west rabbitmqctl clear_parameter shovel back;; esac',
        f'[ -z "$NODE" ] && NODE=west; docker exec $NODE {CTL}',
        f'n=west; while [ $# -gt 0 ]; do n=$1; shift; done; docker exec "$n" {CTL}',
    ],
)
def test_a_call_is_read(script):
    rabbits()
    write({"scripts/link.sh": script, "body.json": BODY if "body.json" in script else "{}"})
    assert found() == {"MOM801"}


@pytest.mark.slow
@pytest.mark.parametrize(
    "script",
    [
        f'if [ "$MODE" = both ]; then {BACK}; fi',
        f"grep -q both /etc/mode && {BACK}",
        f'[ "$(date +%u)" = 7 ] && exit 0\n{BACK}',
        f"for site in $(discover); do {BACK}; done",
        f"discover | while read site; do {BACK}; done",
        f"discover | xargs -I% docker exec % {CTL}",
        f"generate | curl -X PUT {URL} -d @-",
        f"curl -X PUT {URL} -d @missing.json",
        f"$RUN set_parameter shovel back '{shovel('east')}'; rabbitmqctl -n rabbit@west add_vhost x",
        f"{BACK}\nif probe; then docker exec west rabbitmqctl clear_parameter shovel back; fi",
        f"docker exec $(pick) {CTL}",
        f"curl -X PUT $API/parameters/shovel/%2F/back -d '{BODY}'",
        f'link() {{ {BACK}; }}; docker exec west rabbitmqctl add_vhost x; "$@"',
        f'[ -z "${{BOTH:-}}" ] || {BACK}',
        f"if true; then\n{BACK}",
    ],
)
def test_an_uncertain_call_is_incomplete_and_no_loop(script):
    rabbits()
    write({"link.sh": script})
    assert found() == {"MOM816"}


@pytest.mark.slow
@pytest.mark.parametrize(
    "script",
    [
        f"MODE=one; if [ $MODE = both ]; then {BACK}; fi",
        f"echo {json.dumps(BACK)}\n# {BACK}",
        f"{BACK}; docker exec west rabbitmqctl clear_parameter shovel back",
        "if probe; then docker exec west rabbitmqctl add_user $(whoami) $PASSWORD; fi",
        f"curl {URL}; curl -d @$1 localhost:8083/connectors",
    ],
)
def test_other_commands_are_ignored(script):
    rabbits()
    write({"link.sh": script})
    assert verdict(check()).startswith("Proved")


@pytest.mark.slow
def test_a_variable_from_the_command_line_decides_a_condition():
    rabbits()
    write({"link": f'test "$MODE" = both || exit 0\n{BACK}'})
    assert [run("check", ".", "--engine=graph", "--strict", f"--var=MODE={mode}")[0] for mode in ("both", "one")] == [
        1,
        0,
    ]


def test_the_command_line_supplies_arguments():
    rabbits()
    write({"link.sh": f'shift; docker exec "$1" {CTL}'})
    assert [run("check", ".", "--engine=graph", "--strict", *more)[0] for more in ([], ["--var=ARG2=west"])] == [3, 1]


def test_a_start_script_selects_the_mirrormaker_file():
    write({"run.sh": "sleep 9 && exec connect-mirror-maker $FILE", "flows": FLOW})
    compose(a={"image": "cp-kafka", "command": "/in/run.sh", "volumes": [".:/in"], "environment": ["FILE=/in/flows"]})
    assert (found(), check().summary.links) == (set(), 1)


def test_a_template_is_installed_in_an_unknown_folder_of_the_image():
    script = "sed s/@HOPS@/2/ /in/activemq.xml.tpl > $ACTIVEMQ_HOME/conf/activemq.xml; exec activemq console"
    write({"run.sh": script, "activemq.xml.tpl": CONNECTOR.replace('"7"', '"@HOPS@"')})
    compose(a={"image": "apache/activemq-classic", "command": "/in/run.sh", "volumes": [".:/in"]})
    assert (found(), check().summary.links) == (set(), 1)


def test_a_called_script_is_read_only_with_its_arguments():
    rabbits()
    write({"lib/add.sh": f"docker exec $1 {CTL}", "all.sh": "./lib/add.sh west"})
    assert found() == {"MOM801"}


@pytest.mark.slow
@pytest.mark.parametrize(
    "services",
    [
        {"west": {"command": ["bash", "-c", f"(sleep 9; {CTL}) & docker-entrypoint.sh rabbitmq-server"]}},
        {"west": {"post_start": [{"command": CTL}]}},
        {"job": {"image": "rabbitmq:4", "command": ["sh", "-c", f"{CTL} -n rabbit@west; sleep infinity"]}},
        {"job": {"image": "curlimages/curl", "command": ["-XPUT", "-d", BODY, URL.replace("localhost", "west")]}},
    ],
)
def test_a_container_makes_a_call(services):
    rabbits(**services)
    assert (found(), check().summary.brokers) == ({"MOM801"}, 2)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("script", "expected"),
    [
        (f"sed 's/${{PEER}}/hub/' /in/*.tpl > {CONFIG}", {"MOM801"}),
        (f"cp /in/*.tpl {CONFIG}; sed -i /^topic/s/t.#/other/ {CONFIG}", set()),
        (f"echo include_dir /d > {CONFIG}; envsubst < /in/mosquitto.conf.tpl > /d/a.conf", {"MOM801"}),
        (f'cat /in/*.tpl > {CONFIG}; [ -f /key ] && echo "remote_password $(cat /key)" >> {CONFIG}', {"MOM801"}),
        (f"[ -f /a.conf ] || cp /in/*.tpl /a.conf; mv /a.conf {CONFIG}", {"MOM801"}),
        (f'echo listener 1883 > {CONFIG}; [ -n "$UNSET" ] && echo "{mosquitto("hub")}" > {CONFIG}', set()),
        (f'echo listener 1883 > {CONFIG}; [ -n "$FLAG" ] && echo "{mosquitto("hub")}" > {CONFIG}', {"MOM816"}),
        (f'echo "{mosquitto("hub")}" > {CONFIG}; perl -pi -e y/a/b/ {CONFIG}', {"MOM816"}),
        ("python3 /generate.py", {"MOM816"}),
    ],
)
def test_an_entrypoint_writes_the_config(script, expected):
    mosquittos(script + START)
    assert found() == expected


@pytest.mark.slow
@pytest.mark.parametrize(
    ("line", "variables", "expected"),
    [
        ("topic ${T:=other} out", {}, {"MOM816"}),
        ("topic ${T:-t/#} out", {}, {"MOM816"}),
        ("topic ${PEER:-t/#} out", {}, {"MOM816"}),
        ("topic ${PEER:+t/#} out", {}, {"MOM816"}),
        ("topic ${T-${PEER}} out", {}, {"MOM816"}),
        ("topic $$PEER out", {}, {"MOM816"}),
        ("topic ${T:=other} out", {"T": "t/#"}, {"MOM801"}),
        ("topic other out\nremote_password ${P:-x}\nlog_type ${LOG:=all}", {}, set()),
        ("topic t/# out\nkeepalive_interval ${K:-60}", {}, {"MOM801"}),
    ],
)
def test_syntax_on_which_envsubst_programs_disagree_is_unknown(line, variables, expected):
    mosquittos(f"envsubst < /in/bridge.in > {CONFIG}" + START)
    write({"edge/bridge.in": f"listener 1883\nconnection up\naddress $PEER\n{line}\n"})
    assert found(variables=variables) == expected


def test_an_init_service_fills_a_volume():
    command = "sh -c 'PEER=hub envsubst < /in/mosquitto.conf.tpl > /out/mosquitto.conf'"
    init = {"image": "alpine", "command": command, "volumes": ["./edge:/in", "shared:/out"]}
    after = {"init": {"condition": "service_completed_successfully"}}
    mosquittos("", init=init, edge={"entrypoint": None, "volumes": ["shared:/mosquitto/config"], "depends_on": after})
    assert found() == {"MOM801"}


def test_an_image_that_a_makefile_builds_replaces_the_stock_entrypoint():
    edge = {"image": "acme/mosquitto:1", "entrypoint": None, "volumes": []}
    mosquittos(f'echo "{mosquitto("$PEER")}" > {CONFIG}; exec "$@"', edge=edge)
    write({"edge/Dockerfile": "FROM eclipse-mosquitto:2\nCOPY start.sh /docker-entrypoint.sh\n"})
    write({"Makefile": "image:\n\tdocker build -t acme/mosquitto:$(TAG) edge\n"})
    assert found() == {"MOM801"}


def test_a_kubernetes_init_container_writes_the_config():
    for name, peer in ("ab", "ba"):
        write({f"{name}.yaml": POD.replace("NAME", name).replace("PEER", peer)})
    assert found() == {"MOM801"}
    assert "a.yaml:17:11" in run("check", ".", "--engine", "graph")[1]


POD = """apiVersion: v1
kind: Pod
metadata: {name: NAME, labels: {app: NAME}}
spec:
  initContainers:
    - name: init
      image: busybox
      volumeMounts: [{name: config, mountPath: /out}]
      command: [sh, -c]
      args:
        - |
          cat > /out/mosquitto.conf <<END
          listener 1883
          allow_anonymous true
          connection up
          address PEER:1883
          topic t/# out
          END
  containers:
    - {name: mqtt, image: eclipse-mosquitto, volumeMounts: [{name: config, mountPath: /mosquitto/config}]}
  volumes: [{name: config, emptyDir: {}}]
---
apiVersion: v1
kind: Service
metadata: {name: NAME}
spec: {selector: {app: NAME}, ports: [{port: 1883}]}
"""


def test_definitions_from_an_unknown_template_are_incomplete():
    rabbits({"command": "sh -c 'envsubst < /t > /etc/rabbitmq/definitions.json; rabbitmq-server'"})
    assert found() == {"MOM816"}


@pytest.mark.slow
@pytest.mark.parametrize(
    "start",
    [
        f'echo "{mosquitto("localhost:188$2", port="188$1")}" > $1.conf; mosquitto -d -c $1.conf',
        f'echo "{mosquitto("n$2")}" > $1.conf; docker run -d --net n '
        f"--name n$1 -v $PWD/$1.conf:{CONFIG} eclipse-mosquitto",
        "curl -XPUT c$1:8083/connectors/m/config -d @- <<END\n"
        '{"connector.class": "org.apache.kafka.connect.mirror.MirrorSourceConnector", "topics": "t",\n'
        '"source.cluster.alias": "k$1", "source.cluster.bootstrap.servers": "k$1:9092",\n'
        '"target.cluster.alias": "k$2", "target.cluster.bootstrap.servers": "k$2:9092",\n'
        '"replication.policy.class": "org.apache.kafka.connect.mirror.IdentityReplicationPolicy"}\nEND',
    ],
)
def test_a_script_starts_both_sides_of_a_loop(start):
    write({"start.sh": f"start() {{\n{start}\n}}\nstart 1 2; start 2 1\n"})
    assert found() == {"MOM801"}


def test_nats_flags_form_a_cluster():
    line = "nats-server -n n$i -p 422$i --cluster=nats://127.0.0.1:622$i --cluster_name c -routes nats://127.0.0.1:6221"
    write({"start.sh": f"for i in 1 2 3; do {line} & done"})
    (deployment,) = inspect(".")
    assert ([broker["name"] for broker in deployment["brokers"]], len(deployment["links"])) == (["n1", "n2", "n3"], 6)


def test_a_comment_suppresses_a_finding():
    rabbits()
    write({"link.sh": f"if probe; then\n{BACK} # momlint: ignore[MOM816]\nfi"})
    assert found() == set()


@pytest.mark.slow
@pytest.mark.parametrize(
    "script",
    [
        f"curl -u admin:hunter2 -T missing {URL}",
        f"curl -fsSu 'admin:hunter2' -T missing {URL}",
        f"curl --user=admin:hunter2 -H 'Authorization: Basic hunter2' -T missing {URL}",
        f"curl -T missing {URL.replace('//', '//admin:hunter2@')}",
        "rabbitmqadmin -H west -u admin -p hunter2 import missing",
        "rabbitmqctl add_user a hunter2; rabbitmqctl import_definitions missing",
        "sshpass -p hunter2 ssh west rabbitmqctl import_definitions missing",
        f'CREDS=admin:hunter2; curl -u "$CREDS" -T missing {URL}',
    ],
)
def test_credentials_are_masked(script):
    write({"link.sh": script})
    output = run("check", ".", "--engine", "graph")[1]
    assert "link.sh:1" in output
    assert "hunter2" not in output


@pytest.mark.slow
def test_a_plain_command_loads_no_parser():
    compose(hub={"image": "nats", "command": "nats-server -js"}, app={"image": "python", "command": "python a.py"})
    code = "import sys, momlint; momlint.check('.', engine='graph'); print('tree_sitter' in sys.modules)"
    assert subprocess.run([sys.executable, "-c", code], capture_output=True, check=True).stdout.strip() == b"False"
