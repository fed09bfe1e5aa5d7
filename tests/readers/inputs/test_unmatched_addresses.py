"""Tests that no proof rests on a guess about an address that matches no broker."""

import json
import re

import pytest
import yaml

from momlint.deployments import unmatched_addresses
from tests.support.evidence import compose, kafka
from tests.support.repositories import check, codes, mosquitto, verdict, write

pytestmark = [pytest.mark.usefixtures("repository"), pytest.mark.every_case]

HOST = "192.168.1.10"
OPEN = ["MOM815 warning"]
DESCRIPTION = {"momlint": 1, "deployment": "."}


def mosquittos(host):
    return {"north.conf": mosquitto("south:1883"), "south.conf": mosquitto(f"{host}:1883")}


def rabbits(host):
    def definitions(peer):
        shovel = {"src-uri": "amqp://", "src-exchange": "events", "src-exchange-key": "#"}
        shovel |= {"dest-uri": f"amqp://{peer}", "dest-exchange": "events"}
        exchange = {"name": "events", "vhost": "/", "type": "topic", "durable": True}
        parameter = {"component": "shovel", "vhost": "/", "name": "out", "value": shovel}
        return json.dumps({"vhosts": [{"name": "/"}], "exchanges": [exchange], "parameters": [parameter]})

    return {"north/definitions.json": definitions("south"), "south/definitions.json": definitions(host)}


def nats_servers(host):
    def server(name, peer):
        return f'server_name: {name}\nleafnodes {{\n  port: 7422\n  remotes: [{{url: "nats-leaf://{peer}:7422"}}]\n}}\n'

    return {"north.conf": server("north", "south"), "south.conf": server("south", host)}


def artemis_brokers(host):
    def broker(name, peer):
        return f"""<configuration xmlns="urn:activemq"><core xmlns="urn:activemq:core">
<name>{name}</name><security-enabled>false</security-enabled>
<acceptors><acceptor name="core">tcp://0.0.0.0:61616</acceptor></acceptors>
<connectors><connector name="peer">tcp://{peer}:61616</connector></connectors>
<addresses><address name="events"><multicast><queue name="out"/></multicast></address></addresses>
<bridges><bridge name="out"><queue-name>out</queue-name><forwarding-address>events</forwarding-address>
<static-connectors><connector-ref>peer</connector-ref></static-connectors></bridge></bridges>
</core></configuration>
"""

    return {"north/broker.xml": broker("north", "south"), "south/broker.xml": broker("south", host)}


def containers(host, ports=("1883:1883",)):
    def service(name, **more):
        return {"image": "eclipse-mosquitto:2", "volumes": [f"./{name}.conf:/mosquitto/config/mosquitto.conf"], **more}

    return mosquittos(host) | {"compose.yaml": compose(north=service("north", ports=[*ports]), south=service("south"))}


def mirrors(host):
    def cluster(name, **more):
        variables = {"KAFKA_ADVERTISED_LISTENERS": f"PLAINTEXT://{name}:9092"}
        return kafka(KAFKA_CONTROLLER_QUORUM_VOTERS=f"1@{name}:9093", **variables) | more

    def worker(name):
        command = ["/opt/kafka/bin/connect-mirror-maker.sh", "/mm2.properties"]
        return {"image": "apache/kafka:3.9.0", "command": command, "volumes": [f"./{name}.properties:/mm2.properties"]}

    def flow(source, target, source_host, target_host):
        return f"""clusters = {source}, {target}
{source}.bootstrap.servers = {source_host}:9092
{target}.bootstrap.servers = {target_host}:9092
{source}->{target}.enabled = true
{source}->{target}.topics = orders
replication.policy.class = org.apache.kafka.connect.mirror.IdentityReplicationPolicy
replication.factor = 1
checkpoints.topic.replication.factor = 1
heartbeats.topic.replication.factor = 1
offset-syncs.topic.replication.factor = 1
offset.storage.replication.factor = 1
status.storage.replication.factor = 1
config.storage.replication.factor = 1
"""

    services = {"north": cluster("north", ports=["9092:9092"]), "south": cluster("south")}
    return {
        "compose.yaml": compose(**services, down=worker("down"), up=worker("up")),
        "down.properties": flow("north", "south", "north", "south"),
        "up.properties": flow("south", "far", "south", host),
    }


PRODUCTS = [mosquittos, rabbits, nats_servers, artemis_brokers, containers, mirrors]


def serious(report):
    return [code for code in codes(report) if not code.endswith("note")]


def advised(finding):
    """Return the `brokers` section of each piece of advice in a help."""
    entries = [yaml.safe_load(f"{{{line}}}") for line in re.findall(r"`([^`]*hosts: [^`]*)`", finding.help)]
    return [entry.get("brokers", entry) for entry in entries]


def describe(**sections):
    write({"topology.yaml": yaml.safe_dump(DESCRIPTION | sections)})


def gaps(report):
    return [finding for finding in report.findings if finding.code == "MOM815"]


@pytest.mark.parametrize("files", PRODUCTS)
def test_a_candidate_that_would_loop_withholds_the_proof_until_hosts_settles_it(files):
    write(files("north"))
    faults = serious(check())
    assert {"MOM801", "MOM802"} & {code.split()[0] for code in faults}
    write(files(HOST))
    report = check()
    assert serious(report) == OPEN
    assert verdict(report).startswith("Incomplete")
    ours, external = advised(*gaps(report))
    assert [*ours] == ["north"]
    describe(brokers=ours)
    assert serious(check()) == faults
    describe(brokers=external)
    report = check()
    assert serious(report) == []
    assert not report.proof.gaps


@pytest.mark.parametrize("host", ["10.1.2.3", "172.20.0.5", "100.64.0.9", "[fd00::5]", "pi4", "pi4.local", "gw.lan"])
def test_a_private_host_may_be_ours(host):
    write(mosquittos(host))
    assert serious(check()) == OPEN


@pytest.mark.parametrize("host", ["mq.example.net", "8.8.4.4", "172.32.0.1", "[2001:db8::5]"])
def test_a_public_host_is_assumed_to_be_external(host):
    write(mosquittos(host))
    report = check()
    assert codes(report) == []
    assert "No external address in the files belongs to one of the checked brokers" in verdict(report)


@pytest.mark.parametrize(
    "north",
    [
        mosquitto("south:1883", port=1884),
        mosquitto("south:1883", port="1883 127.0.0.1"),
        mosquitto("south:1883", port="1883 192.168.1.11"),
        mosquitto("south:1883", topic="other/# out"),
        mosquitto("south:1883") + f"connection up\naddress {HOST}:8883\ntopic other/# out\n",
    ],
    ids=["other-port", "loopback", "other-interface", "other-topics", "dials-it-too"],
)
def test_a_broker_that_cannot_close_the_loop_leaves_the_proof(north):
    write(mosquittos(HOST) | {"north.conf": north})
    report = check()
    assert codes(report) == []
    assert verdict(report).startswith("Proved")


def test_a_mount_point_can_close_the_loop():
    north = mosquitto("south:1883", port="1883\nmount_point in/", topic='# out 0 in/ ""')
    write(mosquittos("north") | {"north.conf": north})
    assert "MOM801 error" in codes(check())
    write({"south.conf": mosquitto(f"{HOST}:1883")})
    assert serious(check()) == OPEN


@pytest.mark.parametrize(("host", "expected"), [(HOST, []), ("pi4", []), ("172.18.0.2", OPEN)])
def test_a_container_without_a_published_port_has_only_its_own_ip_address(host, expected):
    write(containers(host, ports=()))
    assert serious(check()) == expected


@pytest.mark.parametrize("layout", ["site{}.conf", "site{}/mosquitto.conf"])
@pytest.mark.parametrize("size", [2, 3, 6])
@pytest.mark.sample(2)
def test_brokers_may_dial_each_other_by_private_addresses(layout, size):
    write({layout.format(number): mosquitto(f"10.0.0.{number + 1}:1883") for number in range(size)})
    report = check()
    assert verdict(report).startswith("Incomplete")
    describe(brokers={name: entry for gap in gaps(report) for name, entry in advised(gap)[0].items()})
    assert "MOM801 error" in codes(check())


@pytest.mark.parametrize(
    ("first", "second", "host"),
    [
        ("staging/mosquitto.conf", "prod/mosquitto.conf", "10.0.0.2"),
        ("hub.dev.conf", "hub.prod.conf", "10.0.0.2"),
        ("leeds/mosquitto.conf", "york/mosquitto.conf", "10.0.1.1"),
        ("plant/edge.conf", "lab/gateway.conf", "10.0.0.2"),
    ],
    ids=["environments", "variants", "other-subnet", "other-folder"],
)
def test_an_alternative_or_another_deployment_is_no_candidate(first, second, host):
    write({first: mosquitto("10.0.0.1:1883"), second: mosquitto(f"{host}:1883")})
    report = check()
    assert codes(report) == []
    assert report.summary.deployments == 2


def test_bridges_without_a_listener_do_not_dial_each_other():
    write({f"up{number}.conf": f"connection up\naddress 10.0.0.{number}:1883\ntopic t out\n" for number in (1, 2)})
    assert codes(check()) == []


@pytest.mark.parametrize("files", [rabbits, nats_servers, artemis_brokers])
def test_brokers_of_other_products_may_dial_each_other_too(files):
    texts = files(HOST).items()
    write({name: re.sub("(?<=//)south", "192.168.1.11", text) for name, text in texts})
    assert serious(check()) == OPEN * 2


@pytest.mark.parametrize(("topic", "expected"), [("t/secret", OPEN), ("other/secret", [])])
def test_a_candidate_that_would_break_never_withholds_the_proof(topic, expected):
    write({"north.conf": mosquitto("south:1883", topic="up/# out"), "south.conf": mosquitto(f"{HOST}:1883")})
    topics = {topic: {"publishers": ["south"], "never": ["north"]}}
    describe(topics=topics)
    report = check()
    assert serious(report) == expected
    assert verdict(report).startswith("Incomplete" if expected else "Proved")
    for gap in gaps(report):
        describe(topics=topics, brokers=advised(gap)[0])
        assert serious(check()) == ["MOM819 error"]


def test_the_help_fits_a_topology_file_that_lists_the_brokers():
    def check_with(**more):
        write({"topology.yaml": yaml.safe_dump({"momlint": 1, "brokers": brokers | more})})
        return check()

    write(mosquittos(HOST))
    brokers = {name: {"config": f"{name}.conf"} for name in ("north", "south")}
    ours, external = advised(*gaps(check_with()))
    assert serious(check_with(north=brokers["north"] | ours)) == ["MOM801 error"]
    assert serious(check_with(**external)) == []


def fleet(size, hub_topic):
    shops = {f"shop{number}.conf": mosquitto("hub:1883", topic=f"shop/{number}/# out") for number in range(size)}
    return shops | {"hub.conf": mosquitto(f"{HOST}:1883", topic=hub_topic)}


@pytest.mark.parametrize(("topic", "expected"), [("alarm/# out", []), ("shop/37/# out", OPEN), ("shop/# out", OPEN)])
def test_a_fleet_needs_no_trial_for_each_broker(monkeypatch, topic, expected):
    monkeypatch.setattr(unmatched_addresses, "MAX_WORK", 0)
    write(fleet(40, topic))
    report = check()
    assert serious(report) == expected
    assert all("would cause MOM801" in gap.message for gap in gaps(report))


def test_an_untried_candidate_withholds_the_proof(monkeypatch):
    files = fleet(3, "shop/# out")
    write({name: text.replace("hub:1883", "mq.example.net:1883") for name, text in files.items()})
    write({"hub.conf": mosquitto(f"{HOST}:1883", "mq.example.net:1883", topic="shop/# out")})
    assert not gaps(check())
    monkeypatch.setattr(unmatched_addresses, "MAX_WORK", 0)
    assert [gap.reason for gap in gaps(check())] == ["unchecked-address"]


def local_brokers(bind="127.0.0.1", port=1894):
    return {
        "north.conf": mosquitto(f"127.0.0.1:{port}", port=f"1883 {bind}"),
        "south.conf": mosquitto(port=f"1884 {bind}"),
    }


def test_a_loopback_port_that_no_broker_opens_gets_a_warning_until_hosts_settles_it():
    write(local_brokers())
    report = check()
    assert codes(report) == ["MOM808 warning"]
    assert verdict(report).startswith("Not proved")
    (external,) = advised(*report.findings)
    describe(brokers=external)
    assert codes(check()) == []
    describe(brokers={"south": {"hosts": ["127.0.0.1:1894"]}})
    assert serious(check()) == []


def local_servers():
    def server(number):
        routes = "routes: [nats://127.0.0.1:6232]"
        return f"port: 422{number}\ncluster {{\n  name: main\n  listen: 127.0.0.1:622{number}\n  {routes}\n}}\n"

    return {"n1.conf": server(1), "n2.conf": server(2)}


def local_mirror():
    server = """process.roles=broker,controller
node.id=1
controller.quorum.voters=1@localhost:9093
listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093
controller.listener.names=CONTROLLER
offsets.topic.replication.factor=1
log.dirs=/var/lib/kafka
"""
    mirror = mirrors("localhost")["up.properties"].replace("localhost:9092", "localhost:9192")
    return {"server.properties": server, "mm2.properties": mirror.replace("south:9092", "localhost:9092")}


@pytest.mark.parametrize("files", [local_servers(), local_mirror()], ids=["nats", "mirrormaker"])
def test_other_products_get_the_warning_about_a_loopback_port_too(files):
    write(files)
    report = check()
    assert {*serious(report)} == {"MOM808 warning"}
    assert "external broker" not in verdict(report)
    describe(brokers=advised(next(finding for finding in report.findings if finding.code == "MOM808"))[0])
    assert serious(check()) == []


@pytest.mark.parametrize(
    "files",
    [local_brokers(port=1884), local_brokers(bind="0.0.0.0"), {"north.conf": local_brokers()["north.conf"]}],
    ids=["open", "separate-machines", "alone"],
)
def test_another_loopback_port_gets_no_warning(files):
    write(files)
    assert codes(check()) == []


def site(name, host="mq.example.net", more="remote_clientid shop\n"):
    return mosquitto(f"{host}:1883", topic=f"{name}/# out", more=more)


@pytest.mark.parametrize("layout", ["{}/mosquitto.conf", "sites/{}/mqtt/bridge.conf", "prod-{}/mosquitto.conf"])
def test_sibling_sites_with_one_client_id_get_a_warning(layout):
    write({layout.format(name): site(name) for name in ("leeds", "york")})
    assert codes(check()) == ["MOM809 warning"] * 2
    write({layout.format("york"): site("york", more="remote_clientid york\n")})
    assert codes(check()) == []


def test_sibling_projects_with_one_client_id_get_a_warning():
    service = {"image": "eclipse-mosquitto:2", "volumes": ["./mosquitto.conf:/mosquitto/config/mosquitto.conf"]}
    for name in ("leeds", "york"):
        write({"compose.yaml": compose(mqtt=service), "mosquitto.conf": site(name)}, name)
    assert codes(check()) == ["MOM809 warning"] * 2


LOGIN = "remote_clientid shop\nremote_username {}\nremote_password sesame\n"


@pytest.mark.parametrize(
    "sites",
    [
        {"staging": site("a"), "production": site("b")},
        {"leeds": site("a"), "leeds-old": site("b")},
        {"leeds": site("a"), "york": site("a")},
        {"examples/basic": site("a"), "examples/retained": site("b")},
        {"leeds": site("a", HOST), "york": site("b", HOST)},
        {"leeds": site("a", more=LOGIN.format("leeds")), "york": site("b", more=LOGIN.format("york"))},
        {"leeds": site("a", more=""), "york": site("b", more="")},
    ],
    ids=["environments", "backup", "copies", "samples", "private-host", "logins", "default-id"],
)
def test_other_brokers_with_one_client_id_get_none(sites):
    write({f"{folder}/mosquitto.conf": text for folder, text in sites.items()})
    assert serious(check()) == []
