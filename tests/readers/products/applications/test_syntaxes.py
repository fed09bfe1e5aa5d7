"""The same settings in every syntax, as people and editors write them."""

import codecs
import json

import pytest

from tests.readers.products.applications.reading import addresses, names, sessions_of

FILES = {
    "block.yaml": "# Küche\nmqtt:\n  host: hub # near\n  port: 1884\n  user: 'pump'\n",
    "anchors.yml": "---\nx: &x {user: pump}\nversion: @project.version@\nmqtt: {<<: *x, host: hub, port: '1884'}\n",
    "a.properties": "! Küche\nmqtt.host : hub\nmqtt.port=18\\\n  84\nmqtt.user pump\n",
    "config.json": '{"Mqtt":{"Host":"h\\u0075b","Port":1884,"User":"pump"}}\n',
    "settings.json": '// "Küche\n{"a": "//,}", /* "b":\n1 */ '
    '"Mqtt": {"Host": "hub", // c\n"Port": 1884, "User": "pump",},}\n',
    "table.toml": '# Küche\n[mqtt] # c\nhost = \'hub\'\nport = 1_884\n"user" = """pump"""\nsize = ${SIZE}\n',
    "inline.toml": 'a = "ü"\nsite.mqtt = { host = "hub", port = 1884, user = "pump" }\n',
    "a.ini": '; Küche\n[MQTT]\nHost = hub ; near\n#port = 1\nport: 1884\nuser="pump"\nflag\n[web]\nport = 80\n',
    "a.cfg": "[mqtt]\n\thost=hub\n\tport=1884\n\tuser=pump\n",
    "blocks.conf": 'mqtt {\n  host = "hub"\n  host = ${?HUB}\n  port = 1884\n  user = pump\n}\nport = 80\n',
    "a.env": "export MQTT_HOST=hub\nMQTT_PORT='1884'\nMQTT_USER=pump # near\n",
}
SAVED = {
    "plain": str.encode,
    "byte-order mark": lambda text: codecs.BOM_UTF8 + text.encode(),
    "crlf": lambda text: text.replace("\n", "\r\n").encode(),
    "utf-16": lambda text: text.encode("utf-16"),
    "windows-1252": lambda text: text.encode("cp1252"),
    "no final newline": lambda text: text.rstrip().encode(),
    "blank lines": lambda text: f"\n\n{text}\n \n".encode(),
}


@pytest.mark.parametrize("name", FILES)
def test_ordinary_variants_give_the_same_client(tmp_path, name):
    for variant, save in SAVED.items():
        sessions = sessions_of(tmp_path, {}, {name: save(FILES[name])})
        assert [(addresses(session), session.user) for session in sessions] == [([("hub", 1884)], "pump")], variant


@pytest.mark.parametrize("name", FILES)
def test_the_address_is_located_at_its_value(tmp_path, name):
    (session,) = sessions_of(tmp_path, {}, {name: FILES[name]})
    written = FILES[name].splitlines()[session.at.line][session.at.column : session.at.end_column]
    assert written.strip("\"'") in ("hub", "h\\u0075b", "export MQTT_HOST=hub")


@pytest.mark.slow
@pytest.mark.parametrize("name", FILES)
def test_a_damaged_file_leaves_the_variables(tmp_path, name):
    text = FILES[name]
    nested = ["a = " + "[" * 3000, "a." * 3000 + "a = 1", "a {\n" * 3000, '{"a":' * 3000, "a = " + "9" * 5000]
    for damaged in (*(text[:end] for end in range(0, len(text), 7)), *nested):
        sessions = sessions_of(tmp_path, {"KAFKA_HOST": "bus"}, {name: damaged})
        assert addresses(sessions[0]) == [("bus", None)]


@pytest.mark.parametrize(
    "command",
    [
        "run --mqtt-host hub --verbose --mqtt-port=1884 --port 80",
        "-mqtt.broker=hub:1884 -listen.mqtt.addr=app:1",
        "run mqtt://hub:1884",
        "java -Dmqtt.host=hub:1884 -jar app.jar",
        "sh -c 'sleep 5 && mosquitto_sub -h hub -p 1884'",
    ],
)
def test_flags(tmp_path, command):
    (session,) = sessions_of(tmp_path, command=command)
    assert addresses(session) == [("hub", 1884)]


def test_the_flags_of_a_remote_command_are_no_settings(tmp_path):
    assert sessions_of(tmp_path, command="ssh bus consume --bootstrap-server localhost:9092") == []


def test_telegraf_has_a_connection_for_each_plugin(tmp_path):
    text = '[[inputs.mqtt_consumer]]\nservers = ["tcp://$HUB:1883"]\ntopics = [\n"a/#", # all\n]\n'
    text += '[[outputs.kafka]]\nbrokers = ["bus:9092"]'
    reader, writer = sessions_of(tmp_path, {"HUB": "hub"}, {"telegraf.conf": text})
    assert (addresses(reader), names(reader)) == ([("hub", 1883)], [("topic", "a/#", "reads")])
    assert addresses(writer) == [("bus", 9092)]


def test_only_the_used_brokers_of_node_red_count(tmp_path):
    nodes = [{"id": host, "type": "mqtt-broker", "broker": host, "port": "1883"} for host in ("old", "hub")]
    flows = json.dumps([*nodes, {"id": "in", "type": "mqtt in", "broker": "hub"}])
    assert [*map(addresses, sessions_of(tmp_path, {}, {"flows.json": flows}))] == [[("hub", 1883)]]


def test_dapr_component(tmp_path):
    text = "apiVersion: dapr.io/v1alpha1\nspec: {type: pubsub.kafka, metadata: [{name: brokers, value: 'bus:9092'}]}"
    assert [*map(addresses, sessions_of(tmp_path, {}, {"pubsub.yaml": text}))] == [[("bus", 9092)]]


def test_secret_tags(tmp_path):
    files = {"configuration.yaml": "mqtt:\n  broker: !secret host\n  user: !secret absent", "secrets.yaml": "host: hub"}
    (session,) = sessions_of(tmp_path, {}, files)
    assert (addresses(session), session.user) == ([("hub", None)], None)


def test_the_client_of_an_invalid_file_has_an_unknown_address(tmp_path):
    (session,) = sessions_of(tmp_path, {}, {"a.toml": "[mqtt]\nhost = {{ hub }}"})
    assert (session.protocol, session.connections[0].address.unknown) == ("mqtt", True)
