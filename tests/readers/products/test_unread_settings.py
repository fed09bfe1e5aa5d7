"""Tests placeholders, includes and unmodelled settings in RabbitMQ, ActiveMQ, Artemis and MirrorMaker files."""

from __future__ import annotations

import itertools
import re
from fnmatch import fnmatchcase
from pathlib import Path

import pytest

from momlint.base.regex.globs import enclosing_glob
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.reading import read_config
from momlint.readers.products.registry import kind_of
from momlint.source.files import File
from momlint.source.gaps import Effect, has_effect
from tests.readers.products.activemq import configs as classic
from tests.readers.products.artemis import configs as artemis
from tests.readers.products.kafka import mirror_flows as kafka
from tests.readers.products.linked_configs import CONNECTOR, FEDERATED, FLOW, UPSTREAM, check, codes
from tests.readers.products.memory_files import MemoryFiles, read_bytes
from tests.readers.products.rabbitmq import definitions as rabbit

PLACEHOLDERS = ["${X}", "$X", "{{ X }}", "<%= X %>"]


def read(
    kind: str, text: str, files: dict[str, str] | None = None, *, widen: bool = False, **values: str
) -> BrokerBuilder:
    return read_config(kind, File("main", text.encode()), ReaderContext("id", MemoryFiles(files or {}), values, widen))


def links(native: BrokerBuilder) -> list[object]:
    return [
        (link.max_hops, [address.text for address in link.addresses()], [entry.pattern for entry in link.filters])
        for link in native.routes
    ]


@pytest.mark.parametrize(
    ("kind", "text", "before", "value"),
    [
        ("rabbitmq", FEDERATED, '"', "amqp://user:secret@hub:5672"),
        ("rabbitmq", FEDERATED, "@", "hub"),
        ("rabbitmq", FEDERATED, 'hops": ', "7"),
        ("rabbitmq", FEDERATED, 'source": "', "evt"),
        ("rabbitmq", FEDERATED, 'name": "', "evt"),
        ("rabbitmq", FEDERATED, '"', "^evt$"),
        ("rabbitmq", FEDERATED, 'set": "', "all"),
        ("activemq", CONNECTOR, '"', "static:(tcp://hub.example:61616)"),
        ("activemq", CONNECTOR, "//", "hub.example"),
        ("activemq", CONNECTOR, 'TTL="', "7"),
        ("artemis", UPSTREAM, "//", "hub.example"),
        ("artemis", UPSTREAM, "ref>", "to-hub"),
        ("artemis", UPSTREAM, 'name="', "to-hub"),
        ("artemis", UPSTREAM, 'ref="', "news"),
        ("artemis", UPSTREAM, '"', "news.#"),
        ("mm2", FLOW, "= ", "true"),
        ("mm2", FLOW, "= ", "A, B"),
        ("mm2", FLOW, "= ", "A:9092"),
        ("mm2", FLOW, "->", "B"),
    ],
)
def test_a_placeholder_is_incomplete_until_it_has_a_value(kind: str, text: str, before: str, value: str) -> None:
    for placeholder in PLACEHOLDERS:
        template = text.replace(before + value, before + placeholder)
        assert codes(read(kind, template)) == {"MOM816"}, placeholder
        filled = read(kind, template, None, widen=False, X=value)
        assert (codes(filled), links(filled)) == (set(), links(read(kind, text))), placeholder


@pytest.mark.parametrize("placeholder", [*PLACEHOLDERS, '{{ lookup("env", "X") }}'])
def test_an_unknown_password_is_ignored(placeholder: str) -> None:
    for kind, text in (("rabbitmq", FEDERATED), ("activemq", CONNECTOR), ("mm2", FLOW + "ssl.key.password=secret")):
        native = read(kind, text.replace("secret", placeholder))
        assert (codes(native), len(native.routes)) == (set(), 1)


@pytest.mark.parametrize("block", ["{% if x < 2 %}…{% endif %}", "{{- if .X }}…{{- end }}", "<% if x %>…<% end %>"])
def test_conditional_links_are_not_assumed(block: str) -> None:
    for kind, text in (
        ("activemq", classic.broker("a", block.replace("…", classic.to("hub")))),
        ("mm2", kafka.clusters("A", "B") + "A->B.topics = x\n" + block.replace("…", "\nA->B.enabled = true\n")),
        ("rabbitmq", '{"vhosts": [],' + block.replace("…", '"parameters": []') + "}"),
    ):
        native = read(kind, text)
        assert (codes(native), native.routes) == ({"MOM816"}, ())


@pytest.mark.parametrize(
    ("kind", "text", "widest"),
    [
        ("mm2", FLOW + "topics = eu-[0-9]++", "eu-*"),
        ("mm2", FLOW + "topics = ${env:TOPICS}", "*"),
        ("mm2", FLOW + "topics.exclude = ${X}", "*"),
        ("activemq", classic.broker("a", classic.to("b", "", classic.listed("excludedDestinations", "${X}"))), ">"),
        ("artemis", UPSTREAM.replace("news.#", "${X}"), "#"),
    ],
)
def test_an_unknown_filter_passes_topics_only_when_widened(kind: str, text: str, widest: str) -> None:
    narrow, wide = read(kind, text), read(kind, text, widen=True)
    assert (
        [route for route in narrow.routes if route.filters],
        sum(has_effect(problem, Effect.FILTER) for problem in narrow.problems),
    ) == ([], 1)
    assert [entry.pattern for link in wide.routes for entry in link.filters if not entry.denied] == [widest]


@pytest.mark.slow
def test_the_enclosing_glob_matches_every_name_of_its_expression() -> None:
    names = ["".join(letters) for size in range(5) for letters in itertools.product("ab.1", repeat=size)]
    for parts in itertools.product(("a", "b?", "a*", "b+", r"\.", r"\.?", r"\d+", "a{0}", "|b"), repeat=3):
        expression = "".join(parts)
        glob = enclosing_glob(expression)
        assert all(fnmatchcase(name, glob) for name in filter(re.compile(expression).fullmatch, names)), expression


def test_spring_property_files_and_imports() -> None:
    text = (
        '<beans><bean class="x.PropertyPlaceholderConfigurer"><property name="locations">'
        "<value>file:${activemq.conf}/site.properties</value></property></bean>"
        '<import resource="jetty.xml"/><import resource="classpath:more.xml"/></beans>'
    )
    files = {
        "site.properties": "peer ${name}.example\nname=hub",
        "more.xml": CONNECTOR.replace("hub.example", "${peer}"),
    }
    native = read("activemq", text, files)
    assert (codes(native), links(native)) == (set(), links(read("activemq", CONNECTOR)))
    assert codes(read("activemq", text)) == {"MOM816"}


def test_artemis_includes() -> None:
    connectors = re.findall("<connectors>.*</connectors>", UPSTREAM)[0]
    text = UPSTREAM.replace(connectors, '<xi:include href="${artemis.instance}/etc/c.xml"/>')
    native = read("artemis", text, {"c.xml": connectors})
    assert (codes(native), links(native)) == (set(), links(read("artemis", UPSTREAM)))
    assert codes(read("artemis", text)) == {"MOM816"}
    for cycle in ('<a><xi:include href="c.xml"/></a>', '<xi:include href="c.xml"/>'):
        assert codes(read("artemis", text, {"c.xml": cycle})) == {"MOM816"}


def test_kafka_file_provider() -> None:
    text = FLOW + "topics = ${file:/site.properties:list}"
    assert kafka.accepted(read("mm2", text, {"/site.properties": "list=x,y"})) == [("A->B", [("x", "A."), ("y", "A.")])]
    assert codes(read("mm2", text)) == {"MOM816"}


@pytest.mark.parametrize("content", ["<camelContext/>", "<jmsTopicConnector/>", "${MORE}"])
def test_other_activemq_forwarding_is_incomplete(content: str) -> None:
    assert codes(read("activemq", CONNECTOR.replace("</broker>", f"{content}</broker>"))) == {"MOM816"}


def test_an_artemis_uri_needs_a_host(tmp_path: Path) -> None:
    text = artemis.broker("a", artemis.over_amqp("hub").replace("hub.example", ""))
    assert check(tmp_path, {"broker.xml": text}) == {"MOM813"}


def test_activemq_skips_its_own_address(tmp_path: Path) -> None:
    mesh = classic.to("static:(tcp://a:61616,tcp://b:61616)", name="mesh")
    assert check(tmp_path, {f"{name}.xml": classic.broker(name, mesh) for name in "ab"}) == set()


def test_activemq_needs_advisories_from_the_remote_broker(tmp_path: Path) -> None:
    hub = classic.broker("hub", "").replace("brokerName", 'advisorySupport="false" brokerName')
    assert check(tmp_path, {"a.xml": CONNECTOR, "hub.xml": hub}) == {"MOM805"}


@pytest.mark.parametrize(
    ("lines", "expected"),
    [
        ("enabled = true\n" + kafka.IDENTITY, {"MOM801"}),
        ("enabled = true\nsource.cluster.alias =\nreplication.policy.separator =", {"MOM801"}),
        ("B->A.emit.heartbeats.enabled = false", set()),
        ("topics = *", {"MOM813"}),
        ("A->B.transforms = rename", {"MOM816"}),
    ],
)
@pytest.mark.usefixtures("every_gap")
def test_mirrormaker_settings(lines: str, expected: set[str], tmp_path: Path) -> None:
    assert check(tmp_path, {"mm2.properties": FLOW + lines}) == expected


@pytest.mark.parametrize(
    ("policies", "expected"),
    [
        ([], {"MOM805"}),
        ([rabbit.policy({"federation-upstream": "u"}, "^undeclared$")], {"MOM816"}),
        ([rabbit.ALL, rabbit.policy({"max-length": 1}, ".*", 9)], {"MOM805"}),
        ([rabbit.ALL, rabbit.policy({"max-length": 1}, ".*", name="tie")], {"MOM817"}),
        ([rabbit.policy({"federation-upstream-pattern": "^u"})], set()),
        ([rabbit.policy({"federation-upstream": "u"}, r"^amq\.")], set()),
    ],
)
def test_every_upstream_is_a_link_or_is_reported(policies: list[object], expected: set[str], tmp_path: Path) -> None:
    text = rabbit.evt("a", rabbit.upstream("u", "amqp://hub"), policies=policies)
    assert check(tmp_path, {"a.json": text}) == expected
    assert expected or len(read("rabbitmq", text).routes) == 1


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        ({}, {"MOM801"}),
        ({"src_protocol": "local"}, {"MOM801"}),
        ({"src_delete_after": "queue-length"}, {"MOM816"}),
        ({"dest_uri": "amqp://"}, {"MOM801"}),
        ({"src_queue": "q"}, {"MOM813"}),
    ],
)
def test_opposite_shovels_without_a_destination(settings: dict[str, str], expected: set[str], tmp_path: Path) -> None:
    source = {"src_uri": "amqp://", "src_exchange": "evt", "src_exchange_key": "#"}
    files = {
        f"{name}.json": rabbit.evt(name, rabbit.shovel("s", **{**source, "dest_uri": f"amqp://{peer}", **settings}))
        for name, peer in ("ab", "ba")
    }
    assert check(tmp_path, files) == expected


@pytest.mark.parametrize(
    ("kind", "name", "data"),
    [
        ("rabbitmq", "site.json", FEDERATED.encode("utf-16")),
        ("activemq", "site.xml", CONNECTOR.replace("UTF-8", "UTF-16").encode("utf-16")),
        ("artemis", "site.xml", UPSTREAM.encode("utf-16")),
        ("mm2", "site.properties", ("# Flows\n" + FLOW).replace("\n", "\r").encode()),
        ("mm2", "site.properties", ("# Zürich\n" + FLOW.replace(" = ", " ")).encode("latin-1")),
    ],
)
def test_other_encodings_are_detected_and_read(kind: str, name: str, data: bytes) -> None:
    native = read_bytes(kind, data, name)
    assert (kind_of(name, data), codes(native), len(native.routes)) == (kind, set(), 1)


def test_a_carriage_return_ends_a_line_of_a_nats_config() -> None:
    data = b'port: 4222\rleafnodes {\r  remotes = [{url: "nats://hub:7422"}]\r}\r'
    assert kind_of("site.conf", data) == "nats"
    assert [address.host for address in read_bytes("nats", data, "site.conf").peers] == ["hub"]


@pytest.mark.parametrize(
    ("name", "data"),
    [
        ("bootstrap.xml", b'<broker xmlns="http://activemq.apache.org/schema"><server/></broker>'),
        ("schema.xml", b'<xsd:schema xmlns="urn:activemq:core"><xsd:element name="core"/></xsd:schema>'),
        ("app.xml", b"<beans><!-- <networkConnector/> --></beans>"),
        ("schema.json", b'{"properties": {"rabbit_version": {}, "exchanges": {}, "queues": {}}}'),
        ("app.properties", b"clusters = 3\narrow = a->b c\n"),
    ],
)
def test_unrelated_files_are_not_detected(name: str, data: bytes) -> None:
    assert kind_of(name, data) is None


def test_an_upper_case_word_in_place_of_a_uri_is_a_placeholder() -> None:
    text = rabbit.evt("a", rabbit.upstream("u", "HUB_URI"))
    assert codes(read("rabbitmq", text)) == {"MOM816"}
    assert links(read("rabbitmq", text, HUB_URI="amqp://hub")) == [(1, ["amqp://hub"], [])]
