"""Requirements whose topics get another name on their way, or that a product treats by their name."""

import json

import pytest
import yaml

from tests.support.repositories import check, codes, mosquitto, write

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("repository")]


@pytest.mark.parametrize(
    ("key", "arrives_as"), [("wind/#", "roof/wind/#"), ("wind/#", "roof/#"), ("wind/speed", "roof/#")]
)
@pytest.mark.parametrize(
    ("subscribed", "expected"),
    [("roof/wind/speed", []), ("roof/+/speed", []), ("roof/wind/gusts", ["MOM839 error"])],
)
def test_a_subscriber_must_name_the_topic_that_arrives(key, arrives_as, subscribed, expected):
    services = {
        name: {"image": "eclipse-mosquitto:2.0", "volumes": [f"./{name}.conf:/mosquitto/config/mosquitto.conf"]}
        for name in ("roof", "office")
    }
    services["vane"] = {"image": "vane", "environment": ["MQTT_URL=mqtt://roof:1883", "MQTT_PUBLISH_TOPIC=wind/speed"]}
    reading = ["MQTT_URL=mqtt://office:1883", f"MQTT_SUBSCRIBE_TOPIC={subscribed}"]
    services["chart"] = {"image": "chart", "environment": reading}
    entry = {"publishers": [{"client": "vane"}], "subscribers": [{"client": "chart"}], "arrives_as": arrives_as}
    write(
        {
            "compose.yaml": yaml.safe_dump({"services": services}),
            "roof.conf": mosquitto("office:1883", topic='wind/# out 1 "" roof/'),
            "office.conf": mosquitto(),
            "topology.yaml": yaml.safe_dump({"momlint": 1, "deployment": ".", "topics": {key: entry}}),
        }
    )
    assert codes(check()) == expected


@pytest.mark.parametrize(
    ("topic", "denied", "advice"),
    [
        ("stock.south.low", [], "rename the topic"),
        ("__stock", [], "rename the topic"),
        ("stock", ["stock"], "remove or narrow the entry"),
    ],
)
def test_the_help_names_a_filter_only_if_the_file_has_one(topic, denied, advice):
    design = {
        "momlint": 1,
        "routing": {"product": "kafka"},
        "brokers": ["north", "south"],
        "links": [
            {"from": "north", "to": "south", "topics": [*({"filter": name, "deny": True} for name in denied), "*"]}
        ],
        "topics": {topic: {"publishers": ["north"], "subscribers": ["south"], "arrives_as": f"north.{topic}"}},
    }
    write({"topology.yaml": yaml.safe_dump(design)})
    (finding,) = [finding for finding in check().findings if finding.code == "MOM803"]
    assert finding.help.startswith(advice)


@pytest.mark.parametrize("queue", ["mail", "mail.out"])
@pytest.mark.parametrize("target", [{"dest-queue": "sorted"}, {"dest-exchange": "amq.fanout"}])
@pytest.mark.parametrize("is_shovelled", [True, False])
def test_the_topic_of_a_queue_may_omit_the_routing_key(queue, target, is_shovelled):
    source = {"src-uri": "amqp://", "src-queue": queue if is_shovelled else "spare", "dest-uri": "amqp://town"}
    village = {
        "queues": [{"name": queue}, {"name": "spare"}],
        "parameters": [{"component": "shovel", "name": "van", "value": source | target}],
    }
    binding = {"source": "amq.fanout", "destination": "sorted", "destination_type": "queue", "routing_key": ""}
    town = {"queues": [{"name": "sorted"}], "bindings": [binding]}
    for name, objects in {"village": village, "town": town}.items():
        definitions = {key: [{"vhost": "/", **item} for item in items] for key, items in objects.items()}
        write({f"{name}/definitions.json": json.dumps({"vhosts": [{"name": "/"}], **definitions})})
    entry = {"publishers": ["village"], "subscribers": [{"broker": "town", "queue": "sorted"}]}
    write(
        {"topology.yaml": yaml.safe_dump({"momlint": 1, "deployment": ".", "topics": {f"amq.default.{queue}": entry}})}
    )
    assert check().verdict.status == ("proved" if is_shovelled else "failed")
