"""Tests which literals are mentions, and which edits replace one."""

import pytest

from momlint.deployments.changes.renames.files import is_scanned
from momlint.deployments.changes.renames.mentions import mentions_in, replacements_in
from momlint.deployments.changes.renames.rule import may_mention, names_meet

pytestmark = pytest.mark.every_case


@pytest.mark.parametrize(
    ("file", "text"),
    [
        ("a.py", 'channel.basic_publish(exchange="", routing_key="orders", body="hello")'),
        ("a.py", 'TOPIC = os.getenv("KAFKA_TOPIC", "orders")  # was "sales"'),
        ("a.py", 'name = os.environ.get("KAFKA_TOPIC", "orders")'),
        ("a.py", 'consumer = KafkaConsumer(\n    "orders",\n    group_id="billing",\n)'),
        ("a.py", 'OPTIONS = {\n    "topic": "orders",\n    "mode": "fast",\n}'),
        ("a.ts", "const TOPICS = {\n  Placed: 'orders',\n}"),
        ("a.ts", "await bus.publish(`orders`, {state: 'placed'})"),
        ("a.ts", "@MessagePattern({ cmd: 'orders' })"),
        ("a.ts", "class Login {\n  user = this.tokenClient.send('orders')\n}"),
        ("a.java", '@KafkaListener(topics = {"orders"}, groupId = "billing")'),
        ("a.java", 'static final String ORDER_QUEUE =\n    "orders";'),
        ("a.java", '@Value("${shop.topic:orders}") String name;'),
        ("a.cs", 'static class Topics\n{\n    const string Placed = "orders";\n}'),
        ("a.go", 'var in = consumer.New(\n\tconsumer.Key("orders"),\n)'),
        ("a.rs", "const TOPIC: &'static str = \"orders\"; // it's read"),
        ("a.ino", '#define MQTT_TOPIC "orders"'),
        (".env", "export KAFKA_TOPIC='orders' # comment\nQUEUE_PASSWORD=hunter"),
        ("a.properties", "spring.cloud.stream.bindings.bill-in-0.destination=orders"),
        ("a.toml", '[topics]\nplaced = "orders"\n[log]\nname = "shop"'),
        ("a.json", '{"Bus": {"QueueName":"orders", "Host": "bus"}, "App": "shop"}'),
        ("a.yaml", "kafka:\n  topics:\n  - orders\n  reset: earliest"),
        ("a.yaml", "env:\n{{- if .Values.on }}\n- name: WORK_QUEUE\n  value: orders\n{{- end }}"),
        ("a.yaml", "env:\n- {name: WORK_QUEUE, value: orders}"),
        ("compose.yaml", 'services:\n  queue:\n    restart: always\n    environment:\n    - "TOPIC=${TOPIC:-orders}"'),
    ],
)
def test_a_mention_and_its_place(file, text):
    lines = text.split("\n")
    (mention,) = mentions_in(file, lines)
    start, end = mention.span
    assert mention.name == lines[start.line - 1][start.column - 1 : end.column - 1] == "orders"


@pytest.mark.parametrize(
    ("file", "text"),
    [
        ("a.py", '# publish("orders")\n"""\npublish("orders")\n"""'),
        ("a.js", '/* publish("orders") */ // publish("orders")'),
        ("a.js", 'import Queue from "bull"\nconst queue = require("bull")'),
        ("a.js", 'response.send("done")'),
        ("a.js", 'function publishToQueue() {\n  state = "done"\n}'),
        ("a.java", 'class Queues {\n  @Path("all")\n  String GROUP_OF_BILLING = "billing";\n}'),
        ("a.go", 'log.Info("sent", zap.String("topic", "orders"))'),
        ("a.py", 'publish("orders" + suffix)\npublish(prefix + "orders")\npublish(f"orders.{kind}")'),
        ("a.py", 'topic = settings["orders"]'),
        ("a.py", 'JWT_SUBJECT = "worker"\nsend_mail(subject="Welcome")'),
        ("a.py", 'publish(topic, content_type="text/plain")'),
        ("a.py", 'QUEUE_API_KEY = "hunter"\nqueue.login("shop", "hunter")'),
        ("a.py", 'queue = QueueClient("bus:5672", user, "hunter")'),
        (".env", "CONNECT_OFFSET_STORAGE_TOPIC=connect-offsets"),
        (".env", "NATS_QUEUE_GROUP=billing\nTOPIC_PREFIX=shop\nQUEUE_SIZE=10"),
        ("a.yaml", "apiVersion: kafka.strimzi.io/v1\nkind: KafkaTopic\nspec:\n  topicName: orders"),
        ("a.yaml", "topic: {{ .Values.stage }}-orders\nqueue: orders.{id}"),
    ],
)
def test_no_mention(file, text):
    assert [mention.name for mention in mentions_in(file, text.split("\n"))] == []


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ('subscribe(["aa", "bb"])', 'subscribe(["aa", "cc"])', [("bb", "cc")]),
        ('publish("aa", "bb")', 'publish("cc", "dd")', [("aa", "cc"), ("bb", "dd")]),
        ('subscribe(["aa"])', 'subscribe(["bb", "aa"])', []),
        ('publish("aa")\npublish("bb")', 'publish("bb")\npublish("aa")', []),
        ('publish("aa")', 'TOPIC = "aa"\npublish(TOPIC)', []),
        ('publish("aa")\nwork()', 'work()\npublish("bb")', []),
        ('IN_TOPIC = "aa"', 'OUT_TOPIC = "bb"', []),
    ],
)
def test_only_an_edit_in_place_replaces_a_name(old, new, expected):
    replacements = replacements_in("a.py", old.split("\n"), new.split("\n"))
    assert [(name, mention.name) for name, mention in replacements] == expected


def test_tests_and_copies_are_not_scanned():
    skipped = ["a/src/test/A.java", "a/main_test.go", "a/b.spec.ts", "Shop.Tests/A.cs", "vendor/a.go", ".env.example"]
    assert [*filter(is_scanned, [*skipped, "latest/main.go", "README.md", ".env"])] == ["latest/main.go", ".env"]


@pytest.mark.parametrize(
    ("pattern", "inside", "outside"),
    [
        ("aa/+/cc", "aa/b/cc", "aa/b/b/cc"),
        ("+/bb/#", "a/bb", "bb"),
        ("aa.>", "aa.b.c", "aa"),
        ("#.cc", "a.b.cc", "cc.a"),
    ],
)
def test_wildcards(pattern, inside, outside):
    assert names_meet(pattern, inside)
    assert not names_meet(pattern, outside)
    assert may_mention("a.py", f'subscribe("{pattern}")', [inside])
    assert may_mention("a.py", f'publish("{inside}")', [pattern])
