"""RabbitMQ 4.3 refuses some old forms, and no release forwards direct replies."""

import json

import pytest
import yaml

from tests.support.repositories import check, write

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("repository")]
URI = "amqp://app:made-up@west"
STATIC_SHOVEL = """[{rabbitmq_shovel, [{shovels, [{move, [
  {source, [{uris, ["%s"]}, {declarations, [{'queue.declare', [{queue, <<"own">>}%s]}]}, {queue, <<"own">>}]},
  {destination, [{uris, ["amqp://"]}, {publish_fields, [{exchange, <<"">>}, {routing_key, <<"jobs">>}]}]}]}]}]}]."""


def queue(**fields):
    return {"queues": [{"vhost": "/", "name": "jobs", "durable": True, "auto_delete": False} | fields]}


def policy(definition):
    return {"policies": [{"vhost": "/", "name": "p", "pattern": ".*", "apply-to": "queues", "definition": definition}]}


def parameter(component, value):
    return {"parameters": [{"vhost": "/", "component": component, "name": "west", "value": value}]}


def shovel(address):
    target = {"dest-uri": URI, "dest-protocol": "amqp10", "dest-address": address}
    return parameter("shovel", {"src-uri": "amqp://", "src-queue": "jobs"} | target)


def faults(objects, tag, setting="", erlang="[]."):
    """Return the reason and the severity of each fault, if `east` has the objects."""
    common = queue() | {
        "vhosts": [{"name": "/"}],
        "users": [{"name": "app", "password": "made-up", "tags": []}],
        "permissions": [{"user": "app", "vhost": "/", "configure": ".*", "read": ".*", "write": ".*"}],
    }
    services = {}
    for name, own in (("east", objects), ("west", {})):
        files = {
            "definitions.json": json.dumps(common | own),
            "rabbitmq.conf": f"load_definitions = /etc/rabbitmq/definitions.json\n{setting}\n",
            "enabled_plugins": "[rabbitmq_shovel,rabbitmq_federation].",
            "advanced.config": erlang if name == "east" else "[].",
        }
        write(files, name)
        volumes = [f"./{name}/{file}:/etc/rabbitmq/{file}" for file in files]
        services[name] = {"image": f"rabbitmq:{tag}", "volumes": volumes}
    write({"compose.yaml": yaml.safe_dump({"services": services})})
    return [(finding.reason, finding.severity) for finding in check().findings if finding.severity != "note"]


@pytest.mark.parametrize(
    ("objects", "feature", "reason"),
    [
        (queue(durable=False), "transient_nonexcl_queues", "feature-denied"),
        (queue(arguments={"x-queue-master-locator": "min-masters"}), "queue_master_locator", "feature-denied"),
        (policy({"queue-master-locator": "min-masters"}), "queue_master_locator", "feature-denied"),
        (shovel("/amq/queue/jobs"), "amqp_address_v1", "link-feature-denied"),
    ],
)
def test_the_release_and_the_setting_decide(objects, feature, reason):
    key = f"deprecated_features.permit.{feature}"
    assert faults(objects, "4.3.5") == faults(objects, "4.2.5", f"{key} = false") == [(reason, "error")]
    assert faults(objects, "4.3.5", f"{key} = true") == []
    for tag in ("4.2.5", "4", "latest"):
        assert faults(objects, tag) == []


@pytest.mark.parametrize(
    "objects", [shovel("/queues/jobs"), queue(arguments={"x-queue-mode": "lazy"}), policy({"queue-version": 1})]
)
def test_the_forms_that_remain(objects):
    assert faults(objects, "4.3") == []


def test_version_1_of_classic_queues():
    objects = queue(arguments={"x-queue-version": 1})
    assert faults(objects, "4.3") == [("declaration-refused", "error")]
    assert faults(objects, "4.2") == []


def test_erlang_configuration_may_permit_a_feature():
    erlang = "[{rabbit, [{permit_deprecated_features, #{transient_nonexcl_queues => true}}]}]."
    assert faults(queue(durable=False), "4.3", erlang=erlang) == [("feature-denied", "warning")]


@pytest.mark.parametrize("flag", ["", ", durable", ", exclusive"])
def test_the_queue_of_a_static_shovel(flag):
    assert faults({}, "4.3", erlang=STATIC_SHOVEL % (URI, flag)) == ([] if flag else [("link-feature-denied", "error")])


@pytest.mark.parametrize(
    ("name", "producer", "arrives"),
    [("amq.rabbitmq.reply-to", "west", False), ("amq.rabbitmq.reply-to", "east", True), ("answers", "west", True)],
)
def test_direct_replies_cross_no_link(name, producer, arrives):
    clients = f"{{producers: [{producer}], consumers: [east]}}"
    write({"topology.yaml": f"momlint: 1\ndeployment: .\nqueues: {{{name}: {clients}}}\n"})
    objects = parameter("federation-upstream", {"uri": URI}) | policy({"federation-upstream-set": "all"})
    assert faults(objects, "4.2") == ([] if arrives else [("direct-reply-stays-local", "error")])
