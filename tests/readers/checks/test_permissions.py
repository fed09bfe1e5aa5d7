"""A link or user that lacks a right is reported, unless something that momlint does not read may grant it.

`tests/brokers/test_permissions.py` confirms the rules of RabbitMQ, Mosquitto and NATS. Those of Strimzi follow its
manual, and those of Artemis its `SecurityStoreImpl`.
"""

import json

import pytest
import yaml

from tests.support.repositories import check, codes, run, verdict, write

pytestmark = pytest.mark.usefixtures("repository")

REFUSED, DROPPED = ["MOM808 error"], ["MOM830 warning"]


def compose(image, mount, *names):
    services = {name: {"image": image, "volumes": [f"./{name}:{mount}"]} for name in names}
    return {"compose.yaml": yaml.safe_dump({"services": services})}


def faults():
    return [code for code in codes(check()) if not code.endswith("note")]


def advice():
    (finding,) = check().findings
    return finding.help


# -- RabbitMQ ----------------------------------------------------------------------------------------------------------

SHOVEL = {"src-uri": "amqp://mover:pw@/trial", "src-queue": "in", "dest-uri": "amqp://", "dest-queue": "out"}
EVERYTHING = {"configure": ".*", "write": ".*", "read": ".*"}


def write_rabbitmq(trial=None, settings="", version="4.2.5", shovel=SHOVEL, **sections):
    permissions = {"/": EVERYTHING} | ({} if trial is None else {"trial": dict.fromkeys(EVERYTHING, "") | trial})
    definitions = {
        "vhosts": [{"name": "/"}, {"name": "trial"}],
        "users": [{"name": "mover", "password": "pw", "tags": []}],
        "permissions": [{"user": "mover", "vhost": vhost, **rights} for vhost, rights in permissions.items()],
        "queues": [{"name": "in", "vhost": "trial", "durable": True}, {"name": "out", "vhost": "/", "durable": True}],
        "parameters": [{"vhost": "/", "component": "shovel", "name": "s", "value": shovel}],
    }
    write(compose(f"rabbitmq:{version}", "/etc/rabbitmq", "mq"))
    write({"mq/rabbitmq.conf": f"load_definitions = /etc/rabbitmq/definitions.json\n{settings}\n"})
    write({"mq/definitions.json": json.dumps(definitions | sections, indent=1)})


@pytest.mark.slow
def test_a_shovel_needs_its_virtual_host_and_the_advice_suffices():
    write_rabbitmq()
    assert advice() == "give the user a permission entry for `trial`; add `^in$` to the user's `read` pattern"
    assert verdict(check()) == "Failed: 1 configuration error."
    write_rabbitmq({"read": "^in$"})
    assert verdict(check()).startswith("Proved")


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        ("auth_backends.1 = internal", REFUSED),
        ("# auth_backends.1 = ldap", REFUSED),
        ("auth_backends.1 = internal\nauth_backends.2 = oauth2", []),
        ("default_users.mover.vhost_pattern = .*", []),
    ],
)
def test_another_back_end_may_grant_the_right(settings, expected):
    write_rabbitmq(settings=settings)
    assert faults() == expected


@pytest.mark.parametrize(
    "command",
    [
        "docker compose exec mq rabbitmqctl set_permissions -p trial mover '' '' '^in$'",
        "docker compose exec mq rabbitmqctl set_permissions_globally mover '.*' '.*' '.*'",
        "docker compose exec mq rabbitmqctl set_permissions -p trial \"$1\" '.*' '.*' '.*'",
        "docker compose exec mq rabbitmqctl set_permissions -p trial mover $RIGHTS",
        "curl -u admin:pw -X PUT -d @missing.json http://localhost:15672/api/permissions/trial/mover",
    ],
)
@pytest.mark.slow
def test_a_script_may_grant_the_right(command):
    write_rabbitmq()
    write({"grant.sh": f"#!/bin/sh\n{command}\n"})
    assert faults() == []


@pytest.mark.parametrize(
    ("version", "expected"), [("4.2.5", []), ("4.2.6", REFUSED), ("4.2.7", []), ("4.3.0", REFUSED)]
)
def test_two_releases_need_configure_for_an_existing_queue(version, expected):
    write_rabbitmq({"read": "^in$"}, version=version)
    assert codes(check()) == expected


@pytest.mark.parametrize("uri", ["amqp:///trial", "amqp://other:pw@/trial", "amqps://mq/trial?auth_mechanism=external"])
def test_only_a_declared_user_is_checked(uri):
    write_rabbitmq(shovel=SHOVEL | {"src-uri": uri})
    assert "link-lacks-right" not in [finding.reason for finding in check().findings]


@pytest.mark.slow
@pytest.mark.parametrize(("read", "delivers"), [("^in$", True), ("^other$", False)])
def test_a_refused_shovel_does_not_deliver(read, delivers):
    write_rabbitmq({"read": read}, shovel=SHOVEL | {"dest-queue": "in"})
    assert (run("trace", ".", "--from", "mq/trial", "--to", "mq", "--topic", "amq.default.in.x")[0] == 0) is delivers
    topics = "{amq.default.in.x: {publishers: [mq/trial], subscribers: [mq]}}"
    write({"topology.yaml": f"momlint: 1\nbrokers: {{mq: {{config: mq/definitions.json}}}}\ntopics: {topics}\n"})
    assert ("MOM803 error" not in codes(check("topology.yaml"))) is delivers


def script(creator, vhost):
    curl = f"curl -u {creator}:pw -X PUT http://mq.example:15672/api"
    return {
        "setup.sh": f"""#!/bin/sh
{curl}/vhosts/trial
{curl}/permissions/{vhost}/mover -d '{json.dumps(EVERYTHING)}'
{curl}/parameters/shovel/%2F/s -d '{json.dumps({"value": SHOVEL})}'
"""
    }


def terraform(creator, vhost):
    return {
        "main.tf": f"""provider "rabbitmq" {{
  endpoint = "http://mq.example:15672"
  username = "{creator}"
}}
resource "rabbitmq_vhost" "trial" {{ name = "trial" }}
resource "rabbitmq_permissions" "mover" {{
  user  = "mover"
  vhost = "{vhost.replace("%2F", "/")}"
  permissions {{
    configure = ".*"
    write     = ".*"
    read      = ".*"
  }}
}}
resource "rabbitmq_shovel" "s" {{
  name  = "s"
  vhost = "/"
  info {{
    source_uri        = "amqp://mover:pw@/trial"
    source_queue      = "in"
    destination_uri   = "amqp://"
    destination_queue = "out"
  }}
}}
"""
    }


@pytest.mark.slow
@pytest.mark.parametrize("packaging", [script, terraform])
@pytest.mark.parametrize(
    ("creator", "vhost", "expected"), [("admin", "%2F", REFUSED), ("admin", "trial", []), ("mover", "%2F", [])]
)
def test_the_api_gives_the_creator_of_a_virtual_host_all_rights(packaging, creator, vhost, expected):
    write(packaging(creator, vhost))
    assert faults() == expected


@pytest.mark.parametrize(("rights", "expected"), [({"write": ".*"}, REFUSED), (EVERYTHING, [])])
def test_the_topology_operator_omits_a_pattern_that_allows_nothing(rights, expected):
    def resource(kind, **spec):
        spec["rabbitmqClusterReference"] = {"name": "mq"}
        return {"apiVersion": "rabbitmq.com/v1beta1", "kind": kind, "metadata": {"name": kind.lower()}, "spec": spec}

    uris = {"srcUri": SHOVEL["src-uri"], "destUri": "amqp://"}
    plugins = {"rabbitmq": {"additionalPlugins": ["rabbitmq_shovel"]}}
    documents = [
        {"apiVersion": "rabbitmq.com/v1beta1", "kind": "RabbitmqCluster", "metadata": {"name": "mq"}, "spec": plugins},
        {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "uris"}, "stringData": uris},
        resource("Vhost", name="trial"),
        resource("Permission", vhost="trial", user="mover", permissions=rights),
        resource("Shovel", name="s", uriSecret={"name": "uris"}, srcQueue="in", destQueue="out"),
    ]
    write({"mq.yaml": yaml.safe_dump_all(documents)})
    assert faults() == expected


@pytest.mark.slow
@pytest.mark.parametrize(("read", "expected"), [("^other$", REFUSED), ("^in$", [])])
def test_ansible_sets_the_permissions_of_a_user(read, expected):
    tasks = [
        {"rabbitmq_vhost": {"name": "trial"}},
        {"community.rabbitmq.rabbitmq_user": {"user": "mover", "vhost": "trial", "read_priv": read}},
        {"rabbitmq_parameter": {"component": "shovel", "name": "s", "value": json.dumps(SHOVEL)}},
    ]
    write({"site.yml": yaml.safe_dump([{"hosts": "mq", "tasks": tasks}]), "inventory": "mq\n"})
    assert faults() == expected


# -- Mosquitto ---------------------------------------------------------------------------------------------------------

HUB = "listener 1883\npassword_file /mosquitto/config/passwd\nacl_file /mosquitto/config/acl\n"
BRIDGE = "listener 1883\nconnection up\naddress hub:1883\nremote_username edge\nremote_password pw\n"


def write_mosquitto(lines, acl="topic write a/#", users=("edge",), hub=HUB):
    write(compose("eclipse-mosquitto:2.1.2", "/mosquitto/config", "hub", "edge"))
    write({"hub/mosquitto.conf": hub, "hub/acl": f"user edge\n{acl}\n", "edge/mosquitto.conf": f"{BRIDGE}{lines}\n"})
    write({"hub/passwd": "".join(f"{user}:$7$101$c2FsdA==$aGFzaA==\n" for user in users)})


@pytest.mark.parametrize(
    ("lines", "expected"),
    [
        ("topic # out", []),
        ("topic a/# both", DROPPED),
        ('topic x out 0 "" a/', []),
        ("topic a/# out\nnotification_topic state/edge", DROPPED),
        ("topic a/# out\nnotification_topic a/state", []),
        ("topic a/# out\nnotification_topic state/edge\nnotifications_local_only true", []),
    ],
)
def test_a_bridge_needs_some_topics_of_each_line_and_its_will(lines, expected):
    write_mosquitto(lines)
    assert codes(check()) == expected


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("topic uptime out 0 $SYS/broker/ $SYS/edge/", DROPPED),
        ("topic $SYS/# out", DROPPED),
        ("topic uptime out 0 $SYS/broker/ edge/", []),
        ("topic uptime in 0 $SYS/hub/ $SYS/broker/", []),
        ("topic $SYS/broker/connection/+/state out", []),
    ],
)
def test_mosquitto_reserves_its_system_topics(line, expected):
    write_mosquitto(line, hub="listener 1883\nallow_anonymous true\n")
    assert codes(check()) == expected


@pytest.mark.parametrize(
    ("acl", "more", "expected"),
    [
        ("", "", DROPPED),
        ("pattern write $SYS/broker/connection/%c/state", "", DROPPED),
        ("user app\ntopic read $SYS/#", "", []),
        ("pattern read devices/%u/#", "", []),
        ("", "plugin /usr/lib/mosquitto_dynamic_security.so\n", []),
    ],
)
def test_each_user_needs_an_acl_line(acl, more, expected):
    write_mosquitto("topic a/# out", f"topic a/#\n{acl}", ("edge", "app"), HUB + more)
    assert faults() == expected
    assert "aGFzaA" not in run("check", "--format", "json")[1]


@pytest.mark.parametrize(
    ("lines", "expected"),
    [
        ("cleansession false\ntopic a/# in 2", ["MOM831 warning"]),
        ("cleansession false\ntopic a/# in 2\nbridge_session_expiry_interval 600", []),
        ("topic a/# in 1", ["MOM831 warning"]),
        ("topic a/# out 1", []),
        ("cleansession false\ntopic a/# out 2", []),
        ("cleansession false\ntopic a/# in 0", []),
        ("cleansession true\ntopic a/# in 2", []),
    ],
)
def test_an_mqtt_5_session_needs_an_expiry(lines, expected):
    write_mosquitto(f"bridge_protocol_version mqttv50\n{lines}", "topic a/#")
    assert codes(check()) == expected


@pytest.mark.parametrize(("acl", "expected"), [("user edge\ntopic a/#", DROPPED), ("pattern %u/#", [])])
def test_the_users_of_a_kubernetes_secret(acl, expected):
    sources = [{"configMap": {"name": "config"}}, {"secret": {"name": "users"}}]
    mount = {"name": "config", "mountPath": "/mosquitto/config"}
    pod = {
        "containers": [{"name": "hub", "image": "eclipse-mosquitto:2", "volumeMounts": [mount]}],
        "volumes": [{"name": "config", "projected": {"sources": sources}}],
    }
    documents = [
        {"kind": "Pod", "metadata": {"name": "hub"}, "spec": pod},
        {"kind": "ConfigMap", "metadata": {"name": "config"}, "data": {"mosquitto.conf": HUB, "acl": acl}},
        {"kind": "Secret", "metadata": {"name": "users"}, "stringData": {"passwd": "app:$7$101$c2FsdA==$aGFzaA=="}},
    ]
    write({"hub.yaml": yaml.safe_dump_all({"apiVersion": "v1", **document} for document in documents)})
    assert codes(check()) == expected


# -- NATS --------------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("user", "permissions", "expected"),
    [
        ("kiosk", "allow_responses: true", DROPPED),
        ("kiosk", 'publish: ["events.>"], allow_responses: {max: 1}', DROPPED),
        ("kiosk", 'publish: ["_INBOX.>"], allow_responses: true', []),
        ("kiosk", 'publish: ["_INBOX_desk.>"], allow_responses: true', []),
        ("kiosk", 'publish: ["events.>"]', []),
        ("desk", "allow_responses: true", []),
    ],
)
def test_a_leaf_node_cannot_rely_on_allow_responses(user, permissions, expected):
    users = f"{{user: desk, password: p}}\n{{user: kiosk, password: p, permissions: {{{permissions}}}}}"
    write({"hub.conf": f"server_name: hub\nleafnodes {{port: 7422}}\naccounts {{APP {{users: [\n{users}\n]}}}}\n"})
    write({"kiosk.conf": f'leafnodes {{remotes: [{{url: "nats-leaf://{user}:p@hub:7422"}}]}}\n'})
    assert codes(check()) == expected


# -- Strimzi -----------------------------------------------------------------------------------------------------------


def acl(kind, name, *operations, pattern="literal", **more):
    return {"resource": {"type": kind, "name": name, "patternType": pattern}, "operations": [*operations], **more}


WORKER = [acl("group", "mirrormaker2-cluster", "Read"), acl("topic", "mirrormaker2-", "All", pattern="prefix")]
COPIES = acl("topic", "live.", "Write", "Alter", pattern="prefix")


def write_strimzi(acls, authorization=None, config=None):
    def resource(kind, name, labels=None, **spec):
        metadata = {"name": name, "labels": labels or {}}
        return yaml.safe_dump(
            {"apiVersion": "kafka.strimzi.io/v1beta2", "kind": kind, "metadata": metadata, "spec": spec}
        )

    login = {"type": "scram-sha-512"}
    listener = {"name": "plain", "port": 9092, "type": "internal", "tls": False, "authentication": login}
    credentials = {"username": "copier", "passwordSecret": {"secretName": "copier", "password": "password"}}
    target = {"bootstrapServers": "vault-kafka-bootstrap:9092", "authentication": login | credentials}
    clusters = [{"alias": "live", "bootstrapServers": "live.example.net:9092"}, {"alias": "vault", **target}]
    clusters[1]["config"] = config or {}
    mirror = {"sourceCluster": "live", "targetCluster": "vault", "sourceConnector": {}, "topicsPattern": "trips.*,cabs"}
    mirrors = {"connectCluster": "vault", "clusters": clusters, "mirrors": [mirror]}
    kafka = {"listeners": [listener], "authorization": authorization or {"type": "simple"}}
    rights = {"authentication": login, "authorization": {"type": "simple", "acls": acls}}
    write({
        "mirror/mm2.yaml": resource("KafkaMirrorMaker2", "m", **mirrors),
        "cluster/kafka.yaml": resource("Kafka", "vault", kafka=kafka, entityOperator={"userOperator": {}}),
        "users/copier.yaml": resource("KafkaUser", "copier", {"strimzi.io/cluster": "vault"}, **rights),
    })  # fmt: skip


@pytest.mark.parametrize(
    ("acls", "expected"),
    [
        ([*WORKER, COPIES], []),
        ([acl("topic", "*", "All")], REFUSED),
        ([WORKER[0], COPIES], REFUSED),
        ([*WORKER, acl("topic", "trips", "Write", pattern="prefix")], REFUSED),
        ([*WORKER, acl("topic", "live.trips.eu", "All"), acl("topic", "live.cabs", "All")], []),
        ([*WORKER, COPIES, acl("topic", "live.cabs", "Write", type="deny")], DROPPED),
        ([*WORKER, COPIES, acl("topic", "*", "All", type="deny", host="10.0.0.1")], []),
    ],
)
@pytest.mark.slow
def test_a_mirror_needs_its_group_its_storage_and_its_topics(acls, expected):
    write_strimzi(acls)
    assert codes(check()) == expected


@pytest.mark.slow
def test_the_advice_names_the_configured_group():
    write_strimzi([*WORKER, COPIES], config={"group.id": "own"})
    assert advice() == "allow `Read` on the group `own`"


@pytest.mark.parametrize("authorization", [{"type": "simple", "superUsers": ["copier"]}, {"type": "custom"}])
def test_the_cluster_may_grant_more_than_the_acls(authorization):
    write_strimzi([], authorization)
    assert codes(check()) == []


@pytest.mark.parametrize(("group", "expected"), [("connect-cluster", []), ("mirrormaker2-cluster", REFUSED)])
def test_a_connector_needs_the_group_of_its_worker(group, expected):
    write_strimzi([acl("group", group, "Read"), acl("topic", "*", "All")])
    login = {"type": "scram-sha-512", "username": "copier"}
    worker = {"bootstrapServers": "vault-kafka-bootstrap:9092", "authentication": login}
    connector = {"class": "MirrorSourceConnector", "config": {"source.cluster.bootstrap.servers": "live.example:9092"}}
    documents = [
        {"kind": "KafkaConnect", "metadata": {"name": "w"}, "spec": worker},
        {"kind": "KafkaConnector", "metadata": {"name": "c", "labels": {"strimzi.io/cluster": "w"}}, "spec": connector},
    ]
    write({"mirror/mm2.yaml": yaml.safe_dump_all({"apiVersion": "kafka.strimzi.io/v1beta2", **d} for d in documents)})
    assert codes(check()) == expected


# -- Artemis -----------------------------------------------------------------------------------------------------------


def write_artemis(name, other, settings):
    write({f"{name}/broker.xml": f"""<configuration xmlns="urn:activemq"><core xmlns="urn:activemq:core">
<name>{name}</name>
{settings}
<connectors><connector name="own">tcp://{name}:61616</connector>
<connector name="other">tcp://{other}:61616</connector></connectors>
<acceptors><acceptor name="all">tcp://0.0.0.0:61616</acceptor></acceptors>
<cluster-connections><cluster-connection name="c"><connector-ref>own</connector-ref>
<static-connectors><connector-ref>other</connector-ref></static-connectors></cluster-connection></cluster-connections>
</core></configuration>
"""})  # fmt: skip


@pytest.mark.parametrize(
    ("settings", "refusals"),
    [
        ("<cluster-password>first-pw</cluster-password>", 0),
        ("<cluster-password>second-pw</cluster-password>", 2),
        ("<cluster-password>second-pw</cluster-password><security-enabled>false</security-enabled>", 1),
        ("<cluster-password>second-pw</cluster-password><cluster-user>other</cluster-user>", 0),
        ("<cluster-password>ENC(1a2b)</cluster-password>", 0),
        ("<cluster-password>${password:second-pw}</cluster-password>", 0),
    ],
)
def test_cluster_members_need_the_same_password(settings, refusals):
    write_artemis("a", "b", "<cluster-password>first-pw</cluster-password>")
    write_artemis("b", "a", settings)
    report = check()
    assert (codes(report), report.summary.links) == (["MOM808 warning"] * refusals, 2 - refusals)
    assert "-pw" not in run("check")[1]


def test_a_property_overrides_the_cluster_password():
    write_artemis("a", "b", "<cluster-password>first-pw</cluster-password>")
    write_artemis("b", "a", "<cluster-password>second-pw</cluster-password>")
    write({"b/broker.properties": "clusterPassword=first-pw\n"})
    assert codes(check()) == []
