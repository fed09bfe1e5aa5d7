"""Tests faults from public bug reports and their corrected twins. Each test names the source of its expected result."""

import json

import pytest

from tests.brokers.activemq import broker, connector
from tests.readers.products.kafka.strimzi_mirrors import resource
from tests.readers.products.reported_faults import CERTAINLY_REFUSED, REFUSED, compose, found
from tests.support.repositories import check, codes, write

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def mirror(name, source, target, worker=None, config=None, servers=None, override=None):
    hosts = servers or [f"{cluster}.example:9092" for cluster in (source, target)]
    clusters = [{"alias": source, "bootstrapServers": hosts[0]}]
    clusters.append({"alias": target, "bootstrapServers": hosts[1], "config": config or {}})
    mirrors = [{"sourceCluster": source, "targetCluster": target, "sourceConnector": {"config": override or {}}}]
    spec = {"connectCluster": worker or target, "clusters": clusters, "mirrors": mirrors}
    return {f"{name}.yaml": resource("KafkaMirrorMaker2", name, spec)}


def test_strimzi_writes_to_the_connect_cluster():
    """Source: `KafkaMirrorMaker2Connectors` in Strimzi 0.41."""
    assert found(mirror("one", "east", "hub", worker="east")) == ["MOM813 error"]
    assert found(mirror("one", "east", "hub")) == []
    override = {"producer.override.bootstrap.servers": "hub.example:9092"}
    assert found(mirror("one", "east", "hub", worker="east", override=override)) == []


def test_strimzi_resources_need_their_own_groups():
    """Source: `KafkaMirrorMaker2AssemblyOperator` deletes the connectors that its resource does not list."""
    write(mirror("one", "east", "hub"))
    assert found(mirror("two", "west", "hub")) == ["MOM809 warning"]
    assert found(mirror("two", "west", "hub", config={"group.id": "two"})) == []
    assert found(mirror("two", "west", "north")) == []
    assert found(mirror("two", "east", "hub")) == []


@pytest.mark.parametrize(("cluster", "expected"), [("main", ["MOM816 note"] * 2), ("other", [])])
def test_sites_with_role_aliases_are_not_proved(cluster, expected):
    """Source: `MirrorSourceConnector.isCycle` looks only for the target's alias."""
    for site, peer in (("east", "west"), ("west", "east")):
        servers = f"{cluster}-kafka-bootstrap-data.apps.{peer}.example:443", "main-kafka-bootstrap:9092"
        write(mirror("mirror", "remote", "local", servers=servers), site)
    assert codes(check()) == expected


@pytest.mark.parametrize(
    ("more", "expected"),
    [("", "MOM807 error"), ("topics=orders", "MOM816 note"), ("topics.exclude=a.*", "MOM816 note")],
)
def test_mirror_within_one_cluster(more, expected):
    """Source: `MirrorSourceConnector.shouldReplicateTopic`."""
    text = f"clusters=a,b\na.bootstrap.servers=k:9092\nb.bootstrap.servers=k:9092\na->b.enabled=true\n{more}\n"
    assert found({"mm2.properties": text}) == [expected]


@pytest.mark.parametrize("secured", ["east", "hub"])
@pytest.mark.parametrize(
    ("login", "anonymous", "expected"),
    [
        ("", "false", REFUSED),
        ('userName="other"', "false", REFUSED),
        ('userName="link" password="p"', "false", []),
        ('userName="${user}"', "false", []),
        ("", "true", []),
    ],
)
def test_activemq_connector_logs_in_at_both_ends(secured, login, anonymous, expected):
    """The refusals were seen on ActiveMQ 5.17.2."""
    plugins = {"east": "", "hub": ""}
    plugins[secured] = (
        f'<plugins><simpleAuthenticationPlugin anonymousAccessAllowed="{anonymous}"><users>'
        '<authenticationUser username="link" password="p" groups="g"/></users></simpleAuthenticationPlugin></plugins>'
    )
    east = broker("east", connector("hub", login), more=plugins["east"])
    assert found({"east.xml": east, "hub.xml": broker("hub", more=plugins["hub"])}) == expected


def artemis(own, peer, body):
    return f"""<configuration xmlns="urn:activemq"><core xmlns="urn:activemq:core">
<connectors><connector name="own">tcp://{own}</connector><connector name="peer">tcp://{peer}</connector></connectors>
<acceptors><acceptor name="all">tcp://0.0.0.0:{own[-5:]}</acceptor></acceptors>
{body.format("<static-connectors><connector-ref>peer</connector-ref></static-connectors>")}</core></configuration>"""


@pytest.mark.parametrize(
    ("announced", "on_host", "expected"),
    [("localhost", False, REFUSED), ("0.0.0.0", False, REFUSED), ("east", False, []), ("localhost", True, [])],
)
def test_artemis_container_announces_loopback(announced, on_host, expected):
    """Source: `ClusterConnectionImpl.nodeUP` connects to the announced connector."""
    body = '<cluster-connections><cluster-connection name="c"><connector-ref>own</connector-ref>{}'
    body += "</cluster-connection></cluster-connections>"
    east, west = ("localhost:61616", "localhost:61617") if on_host else ("east:61616", "west:61617")
    configs = {"east": artemis(f"{announced}:61616", west, body), "west": artemis(west, east, body)}
    path, more = "/var/lib/artemis-instance/etc-override/broker.xml", {"network_mode": "host"} if on_host else {}
    assert found(compose("apache/activemq-artemis", path, configs, **more)) == expected


@pytest.mark.parametrize(("reference", "expected"), [("", ["MOM805 warning"]), ('<policy ref="p"/>', [])])
def test_artemis_upstream_needs_a_policy(reference, expected):
    """Source: `FederationUpstream.deployPolicyRefs`."""
    body = f'<federations><federation name="f"><upstream name="u">{{}}{reference}</upstream>'
    body += '<address-policy name="p"><include address-match="a"/></address-policy></federation></federations>'
    assert found({"broker.xml": artemis("east:61616", "hub.example:61616", body)}) == expected


def mosquittos(version="2.0", **configs):
    return compose(f"eclipse-mosquitto:{version}", "/mosquitto/config/mosquitto.conf", configs)


@pytest.mark.parametrize(
    ("version", "listener", "expected"),
    [
        ("2.0", "", CERTAINLY_REFUSED),
        ("1.6", "", []),
        ("2.0", "listener 1883 127.0.0.1", CERTAINLY_REFUSED),
        ("2.0", "listener 1883 0.0.0.0", []),
        ("2.0", "listener 1883 127.0.0.1\nlistener 1883 hub", []),
    ],
)
def test_mosquitto_listens_on_loopback(version, listener, expected):
    """Source: `listeners__start_local_only`."""
    edge = "connection up\naddress hub\ntopic a out\n"
    assert found(mosquittos(version, edge=edge, hub=f"{listener}\nallow_anonymous true\n")) == expected


@pytest.mark.parametrize(("user", "client", "expected"), [("one", "b", ["MOM809 error"]), ("two", "a", [])])
def test_mosquitto_user_name_replaces_the_client_id(user, client, expected):
    """Source: `handle_connect.c`."""
    edge = "connection up\naddress hub\ntopic a out\nremote_username {}\nremote_clientid {}\n"
    hub = "listener 1883\nallow_anonymous true\nuse_username_as_clientid true\n"
    assert found(mosquittos(east=edge.format("one", "a"), west=edge.format(user, client), hub=hub)) == expected
    assert not any("`one`" in finding.message for finding in check().findings)


@pytest.mark.parametrize(
    ("replicas", "client", "expected"), [(2, "a", ["MOM809 error"]), (1, "a", []), (2, "${node}", [])]
)
def test_emqx_4_replicas_share_a_client_id(replicas, client, expected):
    """Source: `emqx_bridge_mqtt:feedvar`."""
    settings = "address = hub.example:1883", "start_type = auto", f"clientid = {client}", "forwards = a/#"
    data = {"emqx_bridge_mqtt.conf": "".join(f"bridge.mqtt.up.{setting}\n" for setting in settings)}
    mount = {"name": "c", "mountPath": "/opt/emqx/etc/plugins"}
    pod = {"containers": [{"name": "e", "image": "emqx/emqx:4.3", "volumeMounts": [mount]}]}
    pod["volumes"] = [{"name": "c", "configMap": {"name": "c"}}]
    write({"config.yaml": resource("ConfigMap", "c", data, "v1").replace("spec:", "data:")})
    spec = {"replicas": replicas, "template": {"spec": pod}}
    assert found({"edge.yaml": resource("StatefulSet", "edge", spec, "apps/v1")}) == expected


def definitions(component, uri):
    value = {"src-uri": "amqp://", "src-queue": "q", "dest-uri": uri, "dest-queue": "q"}
    result = {"vhosts": [{"name": "/"}], "exchanges": [{"vhost": "/", "name": "x", "type": "topic"}]}
    if component == "federation-upstream":
        value = {"uri": uri}
        result["policies"] = [{"vhost": "/", "name": "p", "pattern": "^x$", "definition": {component: "up"}}]
    if component:
        result["parameters"] = [{"vhost": "/", "component": component, "name": "up", "value": value}]
    return json.dumps(result)


@pytest.mark.parametrize("component", ["shovel", "federation-upstream"])
@pytest.mark.parametrize(
    ("path", "expected"), [("", []), ("/%2F", []), ("/", REFUSED), ("/?heartbeat=5", REFUSED), ("//", ["MOM813 error"])]
)
def test_rabbitmq_uri_path(component, path, expected):
    """Seen on RabbitMQ 4.2.5."""
    assert found({"definitions.json": definitions(component, f"amqp://u:p@hub.example{path}")}) == expected


@pytest.mark.parametrize(
    ("component", "near", "far", "image", "expected"),
    [
        ("shovel", "mqtt", "mqtt", "image: rabbitmq", CERTAINLY_REFUSED),
        ("shovel", "mqtt", "mqtt", "build: .", []),
        ("shovel", "shovel_management", "mqtt", "image: rabbitmq", []),
        ("federation-upstream", "mqtt", "federation", "image: rabbitmq", CERTAINLY_REFUSED),
        ("federation-upstream", "federation", "mqtt", "image: rabbitmq:4.0", CERTAINLY_REFUSED),
        ("federation-upstream", "federation", "mqtt", "image: rabbitmq:3.12", []),
    ],
)
def test_rabbitmq_link_needs_its_plugin(component, near, far, image, expected):
    """Source: `rabbit_runtime_parameters` and `rabbit_federation_exchange_link`."""
    text = "services:\n"
    for name, plugin, link in (("east", near, component), ("hub", far, "")):
        write(
            {"enabled_plugins": f"[rabbitmq_{plugin}].", "definitions.json": definitions(link, "amqp://u:p@hub")}, name
        )
        text += f"  {name}:\n    {image}\n    volumes: ['./{name}:/etc/rabbitmq']\n"
    assert found({"compose.yaml": text, "Dockerfile": "FROM rabbitmq\n"}) == expected


@pytest.mark.parametrize(
    ("mode", "expected"), [("any", ["MOM805 warning"]), ("all", ["MOM805 warning"]), ("any-with-x", [])]
)
def test_rabbitmq_ignores_x_headers(mode, expected):
    """Seen on RabbitMQ 4.2.5."""
    binding = {"vhost": "/", "source": "amq.headers", "destination": "q", "destination_type": "queue"}
    binding["arguments"] = {"x-match": mode, "x-reason": "late"}
    objects = {"exchanges": [], "queues": [{"vhost": "/", "name": "q"}], "bindings": [binding]}
    assert found({"definitions.json": json.dumps(objects)}) == expected


def test_mosquitto_tls_that_a_script_may_add_is_not_reported():
    path = "/mosquitto/config/mosquitto.conf"
    script = f'if [ "$$(date +%u)" = 1 ]; then echo "bridge_cafile /ca" >> {path}; fi; exec mosquitto -c {path}'
    hub = "listener 1883\nallow_anonymous true\nconnection cloud\naddress cloud.example\ntopic a out\n"
    configs = {"edge": "connection up\naddress hub\ntopic a out\n", "hub": hub}
    assert found(compose("eclipse-mosquitto", path, configs, command=["sh", "-c", script])) == []


def nats(version, **configs):
    return compose(f"nats:{version}", "/n.conf", configs, command="-c /n.conf")


@pytest.mark.parametrize(("version", "expected"), [("2.9.10", ["MOM804 warning"]), ("2.15", [])])
def test_nats_stream_and_service_imports_do_not_loop(version, expected):
    """Seen on both versions."""
    imports = ", ".join(f'{{{kind}: {{account: A, subject: "d.>"}}}}' for kind in ("stream", "service"))
    hub = f'accounts {{A: {{exports: [{{stream: "d.>"}}, {{service: "d.>"}}]}}, B: {{imports: [{imports}]}}}}\n'
    assert found(nats(version, hub=hub)) == expected


@pytest.mark.parametrize(("version", "expected"), [("2.9.10", REFUSED), ("2.15", [])])
def test_nats_remotes_share_a_hub_account(version, expected):
    """Seen on both versions."""
    remotes = ", ".join(f'{{url: "nats://hub:7422", account: {account}}}' for account in "AB")
    edge = f"accounts {{A: {{}}, B: {{}}}}\nleafnodes {{remotes: [{remotes}]}}\n"
    assert found(nats(version, edge=edge, hub="leafnodes {port: 7422}\n")) == expected
