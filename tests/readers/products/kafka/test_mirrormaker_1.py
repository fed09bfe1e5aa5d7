"""Tests MirrorMaker 1. The expected results follow `MirrorMaker.scala` and `TopicFilter.scala` in Kafka."""

import shlex

import pytest

from tests.readers.products.kafka.legacy_mirrors import compose, one_container
from tests.readers.products.kafka.strimzi_mirrors import resource
from tests.support.repositories import check, codes, run, write

pytestmark = pytest.mark.usefixtures("repository")

LOOP, UNKNOWN = ["MOM801 error"], ["MOM816 note"]
CLIENTS = {
    f"{cluster}.cfg": f"bootstrap.servers={cluster}:9092\ngroup.id=g\nssl.key.password=hunter2\n" for cluster in "ab"
}


def command(source, target, options="--whitelist orders", program="kafka-mirror-maker.sh"):
    return f"{program} --consumer.config {source}.cfg --producer.config={target}.cfg {options}"


def pod(*commands):
    base = {"image": "apache/kafka", "workingDir": "/c", "volumeMounts": [{"name": "c", "mountPath": "/c"}]}
    containers = [
        {**base, "name": f"m{number}", "command": shlex.split(command)} for number, command in enumerate(commands)
    ]
    spec = {"containers": containers, "volumes": [{"name": "c", "configMap": {"name": "c"}}]}
    store = resource("ConfigMap", "c", CLIENTS, "v1").replace("spec:", "data:")
    return {"pod.yaml": resource("Pod", "mirror", spec, "v1"), "clients.yaml": store}


def script(*commands):
    return {"run.sh": " &\n".join(commands)}


@pytest.mark.slow
@pytest.mark.parametrize("package", [compose, one_container, script, pod])
@pytest.mark.parametrize("program", ["bin/kafka-mirror-maker.sh", "kafka-run-class.sh kafka.tools.MirrorMaker"])
@pytest.mark.parametrize(("topics", "expected"), [("bills", []), ("'bills, ord.*'", LOOP)])
def test_opposite_processes(package, program, topics, expected):
    write(CLIENTS | package(command("a", "b"), command("b", "a", f"--include={topics}", program)))
    report = check()
    assert (codes(report), report.summary.links, report.summary.complete) == (expected, 2, True)


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        (command("b", "a", "--whitelist orders --message.handler Rename"), UNKNOWN),
        (command("b", "a", "--whitelist bills ${MORE}"), UNKNOWN),
        (command("b", "a", "--whitelist ${TOPICS}"), UNKNOWN),
        (command("b", "a", "--blacklist bills"), UNKNOWN),
        (command("b", "a", "--whitelist bills --blacklist orders"), UNKNOWN),
        (command("b", "a", "--whitelist bills --topic-map bills=orders"), UNKNOWN),
        (command("b", "a", "--whitelist bills --new.consumer --num.streams 2 --abort.on.send.failure=false"), []),
        (command("b", "missing"), UNKNOWN),
        (command("zookeeper", "a"), UNKNOWN),
        (command("a", "b"), []),
        (command("other-group", "b"), ["MOM804 warning"]),
        (command("b", "a", "--whitelist '*'"), ["MOM813 error"]),
        ("kafka-mirror-maker mm2.properties", ["MOM813 error"]),
    ],
)
def test_second_process(line, expected):
    write({"zookeeper.cfg": "zookeeper.connect=b:2181", "other-group.cfg": "bootstrap.servers=a:9092\ngroup.id=h"})
    write(CLIENTS | compose(command("a", "b"), line))
    assert codes(check()) == expected


def test_alternative_directions_are_not_a_loop():
    write(CLIENTS | one_container(f"if nc -z a 9092; then {command('a', 'b')}; else {command('b', 'a')}; fi"))
    assert codes(check()) == UNKNOWN


def test_passwords_are_masked():
    write(CLIENTS | compose(command("a", "b"), command("b", "a")))
    write({"a.cfg": "ssl.key.password=hunter2\nbootstrap.servers=me:hunter2@a:9092,${MORE}"})
    output = run("check", "--engine", "graph", ".")[1] + run("inspect", ".")[1]
    assert "MOM801" in output
    assert "hunter2" not in output


def with_variable(name):
    return {"include": "bills", "template": {"mirrorMakerContainer": {"env": [{"name": name, "value": "Rename"}]}}}


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({"whitelist": ".*"}, LOOP),
        ({"include": "bills"}, []),
        ({"include": ".*", "replicas": 0}, []),
        ({}, UNKNOWN),
        (with_variable("KAFKA_MIRRORMAKER_MESSAGE_HANDLER"), UNKNOWN),
        (with_variable("OTEL_SERVICE_NAME"), []),
        ({"include": "bills", "producer": {"bootstrapServers": "a", "abortOnSendFailure": False}}, []),
        ({"include": "bills", "producer": {"bootstrapServers": "a", "topicPrefix": "x"}}, UNKNOWN),
    ],
)
def test_strimzi(fields, expected):
    for source, target, own in (("a", "b", {"include": "orders"}), ("b", "a", fields)):
        ends = {"consumer": {"bootstrapServers": source, "groupId": "g"}, "producer": {"bootstrapServers": target}}
        write({f"{source}.yaml": resource("KafkaMirrorMaker", source, {"replicas": 1} | ends | own)})
    assert codes(check()) == expected


@pytest.mark.parametrize("server", ["<source host:port>", "SOURCE_SERVERS"])
def test_server_to_fill_in_is_unknown(server):
    write(CLIENTS | {"a.cfg": f"bootstrap.servers={server}"} | compose(command("a", "b")))
    assert codes(check()) == UNKNOWN
