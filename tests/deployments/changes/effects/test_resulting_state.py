"""The ordinary checks run on the state that a change leaves, and their findings name the old object."""

import json

import pytest

from momlint.base.old_files import is_old
from tests.deployments.changes.effects.custom_resources import binding, cluster, exchange, kafka, queue, topic
from tests.deployments.changes.effects.histories import check_change
from tests.deployments.changes.effects.revisions import (
    COMPOSE,
    binding_entry,
    exchange_entry,
    importing,
    queue_entry,
    resource,
    shovel_entry,
)
from tests.support.repositories import check, run

pytestmark = pytest.mark.slow

QUEUES = [queue_entry("warp"), queue_entry("weft")]
FORWARD = importing(queues=QUEUES, parameters=[shovel_entry("to-weft", "warp", "weft")])
BACKWARD = importing(queues=QUEUES, parameters=[shovel_entry("to-warp", "weft", "warp")])
TOLERATE = "failures:\n  tolerate: {brokers: 1}\n"


@pytest.fixture(autouse=True)
def working_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def requirement(name, broker, queue_name, more=""):
    subscriber = f"{{broker: {broker}, queue: {queue_name}}}" if queue_name else broker
    entry = f'"{name}": {{publishers: [{broker}], subscribers: [{subscriber}]}}'
    return {"topology.yaml": f"momlint: 1\ndeployment: .\ntopics:\n  {entry}\n{more}"}


def assert_caused(report, code, name):
    """Check that only the resulting state has a finding, and that it names and shows the old object."""
    assert code not in {finding.code for finding in check().findings}
    (finding,) = (finding for finding in report.findings if finding.code == code)
    assert name in finding.message.partition("the running system keeps")[2]
    assert not is_old(finding.file)
    assert any(is_old(place.file) for place in finding.related)
    assert all(entry.state == "fails" for entry in report.verdict.requirements)


def test_an_old_shovel_closes_a_loop():
    assert_caused(check_change(FORWARD, BACKWARD), "MOM801", "to-weft")


def test_an_old_shovel_closes_a_loop_between_brokers_and_shows_no_password():
    service = COMPOSE.partition("services:\n")[2].partition("\nvolumes:")[0]
    service = service.replace("loom", "mill").replace("./definitions", "./mill").replace("data:", "mill:")
    compose = COMPOSE.replace("\nvolumes:", f"\n{service}\nvolumes:\n  mill: {{}}")
    users = {
        "users": [{"name": "link", "password": "heddle-41", "tags": ""}],
        "permissions": [{"user": "link", "vhost": "/", "configure": ".*", "read": ".*", "write": ".*"}],
    }

    def node(*hosts):
        shovels = [
            shovel_entry(f"to-{host}", "warp", "warp", target_uri=f"amqp://link:heddle-41@{host}") for host in hosts
        ]
        return importing(compose, queues=QUEUES[:1], parameters=shovels, **users)

    before = node("mill") | {"mill.json": node()["definitions.json"]}
    after = node() | {"mill.json": node("loom")["definitions.json"]}
    assert_caused(check_change(before, after), "MOM801", "to-mill")
    for format_ in ("text", "json", "sarif"):
        output = str(run("check", "--base", "HEAD", "--format", format_))
        assert "MOM801" in output
        assert "heddle" not in output


def test_an_ignored_leftover_counts_as_deleted():
    topology = "momlint: 1\ndeployment: .\nignore:\n- {code: MOM846, about: to-weft}\n"
    assert check_change(FORWARD, BACKWARD | {"topology.yaml": topology}).findings == []


def test_a_queue_that_stays_classic_fails_tolerate():
    others = cluster() + exchange(type="topic", durable=True) + binding("#")
    after = {"all.yaml": others + queue(type="quorum")} | requirement("kiln.#", "pottery", "firings", TOLERATE)
    assert_caused(check_change({"all.yaml": others + queue()}, after), "MOM504", "firings")


def test_a_queue_in_a_config_map_that_stays_classic_fails_tolerate():
    container = {"name": "rabbitmq", "volumeMounts": [{"name": "objects", "mountPath": "/import"}]}
    pod = {"containers": [container], "volumes": [{"name": "objects", "configMap": {"name": "objects"}}]}
    nodes = cluster(
        override={"statefulSet": {"spec": {"template": {"spec": pod}}}},
        rabbitmq={"additionalConfig": "load_definitions = /import/definitions.json\n"},
    )

    def files(kind):
        definitions = {
            "vhosts": [{"name": "/"}],
            "queues": [queue_entry("warp", arguments={"x-queue-type": kind})],
            "exchanges": [exchange_entry("cloth")],
            "bindings": [binding_entry("cloth", "warp", "#")],
        }
        config = resource("v1", "ConfigMap", "objects", {"definitions.json": json.dumps(definitions)})
        return {"all.yaml": nodes + config.replace("spec:", "data:")}

    after = files("quorum") | requirement("cloth.#", "pottery", "warp", TOLERATE)
    assert_caused(check_change(files("classic"), after), "MOM504", "warp")


def test_a_topic_that_keeps_one_replica_fails_tolerate():
    after = {"topic.yaml": topic(replicas=3)} | requirement("orders", "main", "", TOLERATE)
    assert_caused(check_change({"kafka.yaml": kafka(), "topic.yaml": topic()}, after), "MOM504", "orders")


def test_a_binding_that_keeps_its_key_in_an_overlay_does_not_deliver():
    others = cluster() + exchange(type="topic", durable=True) + queue()
    before = {"kustomization.yaml": "namespace: prod\nresources: [all.yaml]\n", "all.yaml": others + binding("a")}
    after = {"all.yaml": others + binding("b")} | requirement("kiln.b", "pottery", "firings")
    assert_caused(check_change(before, after), "MOM803", "firings")


@pytest.mark.parametrize("old_vhost", ["/", "old"])
def test_an_old_virtual_host_does_not_rename_the_broker(old_vhost):
    before, after = (
        importing(vhosts=[{"name": name}], queues=[queue_entry("warp", vhost=name)]) for name in (old_vhost, "new")
    )
    report = check_change(before, after | requirement("amq.default.warp", "loom", "warp"))
    assert [finding.code for finding in report.findings] == ["MOM846"]


def test_an_old_binding_hides_no_mistake_in_the_new_files():
    def files(key):
        bindings = [binding_entry("cloth", "warp", key)]
        return importing(queues=QUEUES[:1], exchanges=[exchange_entry("cloth")], bindings=bindings)

    report = check_change(files("wool") | requirement("cloth.wool", "loom", "warp"), files("silk"))
    assert {finding.code for finding in report.findings} == {"MOM803", "MOM846"}
