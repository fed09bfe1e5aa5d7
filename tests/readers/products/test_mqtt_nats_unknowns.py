"""Tests placeholders, templates, unmodelled settings and detection in the MQTT and NATS readers."""

from itertools import product

import pytest

from momlint.model.network.addresses import read_address
from momlint.model.network.locations import TOP
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.mqtt.filters import covers, is_filter, overlap
from momlint.readers.products.reading import read_config
from momlint.readers.products.registry import kind_of
from momlint.source.files import File
from momlint.source.gaps import Effect, has_effect
from tests.readers.products.memory_files import MemoryFiles, read_bytes
from tests.reference.bridged_topics import matches
from tests.support.repositories import check, codes, mosquitto, write

BRIDGE = "connection up\naddress hub\ntopic a/# out\n"
VERNEMQ = "vmq_bridge.tcp.b = hub:1883\nvmq_bridge.tcp.b.topic.1 = a/* out 0"
LOOP, INCOMPLETE = ["MOM801 error"], ["MOM816 note"]


def read(kind, text, *, widen=False, **variables):
    return read_config(kind, File("a.conf", text.encode()), ReaderContext("a.conf", MemoryFiles({}), variables, widen))


@pytest.mark.parametrize("password", ["p", "a/b", "a@b", "a#b", "a?b=c", "12/x", "p@SECRET", "${PASSWORD}"])
@pytest.mark.parametrize("query", ["", "?password=x@y"])
def test_an_address_drops_credentials(password, query):
    address = read_address(f"amqp://user:{password}@Hub:5672/v{query}", TOP)
    assert address == ("amqp://Hub:5672/v", "hub", 5672, TOP, "v", False)


@pytest.mark.parametrize(
    "value", ["${HUB}", "$HUB", "{{ HUB }}", "<%= HUB %>", "__HUB__", "@HUB@", "$(HUB)", "${HUB:?unset}"]
)
@pytest.mark.parametrize(
    ("kind", "text"),
    [
        ("mosquitto", BRIDGE),
        ("vernemq", VERNEMQ),
        ("nanomq", 'bridges.mqtt.b { server = "mqtt-tcp://hub:1883", forwards = ["a"] }'),
        ("nats", "cluster { routes: [nats://hub:6222] }"),
        ("nats", "leafnodes { remotes: [{url: hub}] }"),
    ],
)
def test_an_address_placeholder_is_reported_or_filled(kind, text, value):
    text = text.replace("hub", value)
    unknown, filled = read(kind, text), read(kind, text, HUB="core")
    assert [(problem.code, problem.help) for problem in unknown.problems] == [
        ("MOM816", "set it with `--var HUB=VALUE`")
    ]
    assert filled.problems == ()
    assert {(address.host, address.at) for address in filled.addresses()} == {
        ("core", address.at) for address in unknown.addresses()
    }


@pytest.mark.parametrize(
    ("start", "otherwise", "end"),
    [
        ("{% if a %}", "{% else %}", "{% endif %}"),
        ("{{- if .A }}", "{{- else }}", "{{- end }}"),
        ("<% if @a -%>", "<% else -%>", "<% end -%>"),
        ("%{ if a }", "%{ else }", "%{ endif }"),
    ],
)
@pytest.mark.parametrize(
    ("kind", "text", "branch", "expected"),
    [
        ("mosquitto", "connection up\n...\ntopic a out", "address hub", {"MOM816"}),
        ("mosquitto", "...\naddress hub\ntopic a out", "connection up", {"MOM816"}),
        ("mosquitto", BRIDGE + "...", "remote_password {{ secret }}", set()),
        ("nats", "cluster { routes: [\n...\n] }", "nats://a:6222,", {"MOM816"}),
        ("nats", "...\nport: 1\n}", "cluster {", {"MOM816"}),
        ("nats", '...\nleafnodes { remotes: [{url: "nats://h", account: A}] }', "accounts { A {} }", {"MOM816"}),
        ("nats", "port: 1\n...", "tls {\ncert_file: {{ path }}\n}", set()),
        ("emqx", "bridges.mqtt.b {\n...\n}", 'server = "hub"', {"MOM816"}),
        ("vernemq", "...", VERNEMQ, {"MOM816"}),
    ],
)
def test_template_blocks_cause_no_errors(kind, text, branch, expected, start, otherwise, end):
    block = f"{start}\n{branch}\n{otherwise}\n{branch}\n{end}"
    assert {problem.code for problem in read(kind, text.replace("...", block)).problems} == expected


@pytest.mark.parametrize(
    ("kind", "text"),
    [
        ("mosquitto", BRIDGE + "remote_password ${SECRET}\ntopic $SYS/# out ${QOS}"),
        ("mosquitto", f"{BRIDGE}clientid ${{ID}}\n{BRIDGE.replace('up', 'second')}clientid ${{ID}}"),
        ("nats", 'server_name: $NAME\ncluster { routes: ["nats://u:${SECRET}@a:6222"] }\nauthorization { token: $T }'),
        ("vernemq", VERNEMQ + " local remote # comment\nvmq_bridge.tcp.b.password = {{ secret }}"),
    ],
)
def test_unknown_values_without_effect_on_routing_are_ignored(kind, text):
    assert read(kind, text).problems == ()


@pytest.mark.parametrize(
    ("kind", "text"),
    [
        ("mosquitto", "include_dir missing"),
        ("mosquitto", "${BRIDGES}"),
        ("mosquitto", BRIDGE + "topic {{ line }}"),
        ("mosquitto", BRIDGE + "topic # out 0 ${SITE} x/"),
        ("mosquitto", BRIDGE.replace("hub", "HUB_HOST:HUB_PORT")),
        ("vernemq", "listener.tcp.default.mountpoint = site"),
        ("emqx", 'cluster.links = [{server = "hub:1883"}]'),
        ("emqx", "cluster.discovery_strategy = dns"),
        ("emqx", "bridges.mqtt.b = ${other}"),
        ("emqx", "rule_engine.rules.r { sql = \"SELECT * FROM 'a'\", actions = [{function = republish}] }"),
        ("nats", "operator: ./operator.jwt"),
        ("nats", "leafnodes: $LEAF"),
        ("nats", "leafnodes { port: 7422, isolate: true }"),
        ("nats", 'leafnodes { remotes: [{url: "nats://h", account: $ACCOUNT}] }'),
        ("nats", "cluster { name: $NAME }\ngateway { name: east }"),
    ],
)
def test_unread_routing_settings_are_reported(kind, text):
    assert [problem.code for problem in read(kind, text).problems] == ["MOM816"]


def test_an_unknown_filter_passes_a_sample_or_everything_below_its_known_levels():
    text = BRIDGE.replace("a/#", "a/${SITE}/b")
    assert [entry.pattern for entry in read("mosquitto", text).routes[0].filters] == ["a/<SITE>/b"]
    wide = read("mosquitto", text, widen=True)
    assert [entry.pattern for entry in wide.routes[0].filters] == ["a/#"]
    assert [has_effect(problem, Effect.FILTER) for problem in wide.problems] == [True]


def test_a_nats_variable_may_hold_a_list_and_the_file_wins():
    broker = read("nats", "N: own\nserver_name: $N\ncluster { routes: $R }", N="other", R="[nats://a, nats://b]")
    assert (broker.called, [address.host for address in broker.peers]) == ("own", ["a", "b"])


def test_hocon_substitutions_are_limited():
    text = "a0 = xxxxxxxx\n" + "".join(f"a{n + 1} = ${{a{n}}}${{a{n}}}\n" for n in range(22))
    assert [problem.code for problem in read("emqx", text).problems] == ["MOM101"]


@pytest.mark.parametrize("kind", ["mosquitto", "nats"])
def test_latin_1_comments_are_accepted(kind):
    assert read_bytes(kind, b"# Z\xfcrich\nport 1883\n", "a.conf").problems == ()


def test_a_mistyped_setting_is_reported_without_its_value():
    (problem,) = read("mosquitto", "remote_password=planted").problems
    assert "planted" not in problem.message


@pytest.mark.parametrize(
    ("name", "text", "kind"),
    [
        ("a.cfg", "leafnodes\n{ port: 7422 }", "nats"),
        ("a.conf", "server_name: a\ninclude ./base.conf", "nats"),
        ("a.conf", "server_name = $NAME\nport = $PORT", "nats"),
        ("a.conf", "port: 4223\ninclude ./base.conf", "nats"),
        ("cluster.hocon", 'connectors {\n mqtt { c { server = "h" } } }', "emqx"),
        ("nginx.conf", "server_name a.example;\ninclude ssl.conf;\nlisten 80;", None),
        ("haproxy.cfg", "listen nats\n  bind *:4222\n  server a nats:4222", None),
        ("supervisord.conf", "[inet_http_server]\nport=9001\n[include]\nfiles=a", None),
        ("redis.conf", "port 6379\ninclude a.conf\ncluster-enabled yes", None),
        ("application.conf", "akka {\n cluster {\n name = a\n }\n}", None),
        ("application.conf", 'gateway {\n host = "0.0.0.0"\n port = 8080\n}', None),
        ("logstash.conf", "input {\n tcp {\n port => 5000\n }\n}", None),
        ("postgresql.conf", "port = 5432\ninclude_dir 'conf.d'\ninclude_dir = 'more'\ninclude 'a.conf'", None),
    ],
)
def test_detection(name, text, kind):
    assert kind_of(name, text.encode()) == kind


def test_filter_comparisons_match_enumeration():
    def paths(levels, depth):
        return ["/".join(path) for size in range(1, depth + 1) for path in product(levels, repeat=size)]

    topics = paths(["a", "b", "$s"], 3)
    filters = [filter_ for filter_ in paths(["a", "$s", "+", "#"], 2) if is_filter(filter_) and filter_ != "+/#"]
    matched = {filter_: {topic for topic in topics if matches("mqtt", filter_, topic)} for filter_ in filters}
    for filter_, other in product(filters, repeat=2):
        assert overlap(filter_, other) == bool(matched[filter_] & matched[other]), (filter_, other)
        assert covers(filter_, other) == (matched[filter_] >= matched[other]), (filter_, other)


@pytest.mark.parametrize(
    ("setting", "topic", "acl", "expected"),
    [
        ("mount_point site/", "t/# out", "", []),
        ("mount_point site/", 't/# out 0 site/ ""', "", LOOP),
        ("acl_file acl", "t/# out", "user edge\ntopic write t/#", LOOP),
        ("acl_file acl", "t/# out", "topic #\nuser edge\ntopic read #", ["MOM830 warning"]),
        ("acl_file acl", "u/# out", "user edge\ntopic write t/a", []),
        ("acl_file missing", "u/# out", "", INCOMPLETE),
        ("protocol websockets", "u/# out", "", ["MOM808 warning"]),
    ],
)
@pytest.mark.usefixtures("every_gap")
def test_the_remote_listener_affects_a_bridge(setting, topic, acl, expected, tmp_path):
    edge, hub = mosquitto("hub", more="remote_username edge\n"), mosquitto("edge", topic=topic, more=setting)
    write({"edge.conf": edge, "hub.conf": hub, "acl": acl}, tmp_path)
    assert codes(check(tmp_path)) == expected


@pytest.mark.parametrize(("more", "expected"), [("", ["MOM804 warning"]), ("bridge_protocol_version mqttv50", [])])
def test_a_two_way_bridge_to_emqx_needs_mqtt_5(more, expected, tmp_path):
    write({"edge.conf": mosquitto("hub", topic="t/# both", more=more), "hub/emqx.conf": "node.cookie = x"}, tmp_path)
    assert codes(check(tmp_path)) == expected


@pytest.mark.parametrize(
    ("remote", "expected"),
    [
        ('url: "nats://hub:7422", account: "$G"', []),
        ('url: "nats://hub:4222"', ["MOM808 warning"]),
        ('url: "nats://b:x@hub:7422"', []),
        ('url: "nats://hub:7422", credentials: a.creds', INCOMPLETE),
    ],
)
def test_the_hub_affects_a_leaf_node(remote, expected, tmp_path):
    accounts = "A { users: [{user: a}] }, B { users: [{user: b, permissions: {publish: x}}] }"
    hub = f"leafnodes {{ port: 7422 }}\nno_auth_user: a\naccounts {{ {accounts} }}"
    write({"hub.conf": hub, "edge.conf": f"leafnodes {{ remotes: [{{ {remote} }}] }}"}, tmp_path)
    assert sorted(set(codes(check(tmp_path)))) == expected


@pytest.mark.parametrize("end", ["\r", "\r\n"])
@pytest.mark.parametrize(("kind", "text"), [("vernemq", VERNEMQ), ("nats", "cluster {\nroutes: [nats://hub]\n}")])
def test_any_line_ending_ends_a_comment(kind, text, end):
    assert {address.host for address in read(kind, f"# comment\n{text}".replace("\n", end)).addresses()} == {"hub"}


@pytest.mark.parametrize(
    "password", ["a/b", "a@b", "a#b", "a?b=c", "a b", "a$B", "a%zz", "a@b?c=d", "12?c=d", "a@b;c=d"]
)
def test_a_malformed_password_does_not_hide_a_leaf_node_loop(password, tmp_path):
    text = f'leafnodes {{ port: 7422, remotes: [{{url: "nats://user:{password}@PEER:7422"}}] }}'
    write({"east.conf": text.replace("PEER", "west"), "west.conf": text.replace("PEER", "east")}, tmp_path)
    assert codes(check(tmp_path)) == ["MOM802 warning"]


@pytest.mark.parametrize("url", ['"nats://u:planted"b@hub:7422"', "nats://u:planted,b@hub:7422"])
def test_a_url_that_ends_inside_its_password_is_reported(url):
    broker = read("nats", f"leafnodes {{ remotes: [{{url: {url}}}] }}")
    assert [problem.code for problem in broker.problems] == ["MOM816"]
    assert "planted" not in str((broker.problems, broker.peers))
