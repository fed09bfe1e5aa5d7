"""Small repositories with the layouts and habits of public ones."""

import json

import pytest
import yaml

from tests.support.repositories import check, codes, inspect, mosquitto, verdict, write

pytestmark = pytest.mark.usefixtures("repository")

CONFIG = "/mosquitto/config/mosquitto.conf"
LOOP, UNKNOWN = ["MOM801 error"], ["MOM816 note"]


def checked(files):
    write(files)
    return check()


def compose(**services):
    return yaml.safe_dump({"services": services})


def resource(kind, name, spec, api="v1"):
    return yaml.safe_dump({"apiVersion": api, "kind": kind, "metadata": {"name": name}, "spec": spec})


@pytest.mark.parametrize(
    "block",
    [
        "cluster { port: 6222, routes: ['nats://10.0.0.1:6222', 'nats://10.0.0.2:6222'] }",
        "gateway { name: NAME, port: 7222, gateways: [{name: x, url: 'nats://10.0.0.1:7222'},"
        " {name: y, url: 'nats://10.0.0.2:7222'}] }",
    ],
)
def test_nats_servers_with_the_same_external_peers_form_one_mesh(block):
    report = checked({f"{name}.conf": f"port: 4222\n{block.replace('NAME', name)}\n" for name in ("east", "west")})
    assert (codes(report), report.summary.deployments) == ([], 1)


def test_nats_streaming_loads_its_own_config():
    service = {"image": "nats-streaming", "command": "-sc /s.conf", "volumes": ["./s.conf:/s.conf"]}
    config = "port: 4222\ncluster { port: 6222, routes: ['nats://a:6222'] }\nstreaming { id: x }\n"
    report = checked({"compose.yaml": compose(a=service, b=service), "s.conf": config})
    assert (codes(report), report.summary.links) == ([], 2)


def test_an_rsmb_config_is_not_checked_as_mosquitto():
    config = "listener 1885 INADDR_ANY mqtts\n  ipv6 true\nconnection up\n  address hub:1883\n  topic a out\n"
    report = checked({"broker.cfg": config})
    assert [finding.message for finding in report.findings] == [
        "momlint does not read the RSMB bridge in this config file"
    ]


def test_a_ruby_script_that_sets_up_links_is_reported():
    assert codes(checked({"link.rb": 'system "rabbitmqctl set_parameter shovel #{name} #{body}"\n'})) == UNKNOWN


def test_scenarios_that_reuse_ports_stay_apart():
    files = {"single.conf": mosquitto(port=1884), "ring1a-node.conf": mosquitto("localhost:1884")}
    assert codes(checked({**files, "ring2b-node.conf": mosquitto("localhost:1883", port=1884)})) == LOOP


def test_environments_that_share_only_one_mirror_stay_apart():
    def mirror(name, target):
        clusters = [{"alias": alias, "bootstrapServers": f"{alias}:9092"} for alias in ("a", target)]
        mirrors = [{"sourceCluster": "a", "targetCluster": target, "sourceConnector": {"tasksMax": 1}}]
        return resource("KafkaMirrorMaker2", name, {"clusters": clusters, "mirrors": mirrors}, "kafka.strimzi.io/v1")

    files = {f"{folder}/mirrors.yaml": mirror("near", "b") + "---\n" + mirror("far", folder) for folder in ("x", "y")}
    assert checked(files).summary.deployments == 2


def test_an_idle_container_does_not_claim_a_config():
    def broker(port, peer):
        return (
            '<broker xmlns="http://activemq.apache.org/schema/core"><networkConnectors>'
            f'<networkConnector uri="static:(tcp://localhost:{peer})"/></networkConnectors><transportConnectors>'
            f'<transportConnector uri="tcp://0.0.0.0:{port}"/></transportConnectors></broker>'
        )

    box = {"image": "toolbox", "command": "tail -f /dev/null", "volumes": ["./a:/opt/activemq/conf", "./b:/b"]}
    report = checked({"compose.yaml": compose(box=box), "a/activemq.xml": broker(1, 2), "b/activemq.xml": broker(2, 1)})
    assert (report.summary.deployments, report.summary.brokers) == (1, 2)


@pytest.mark.parametrize(
    ("image", "route", "expected"),
    [
        ("nats", "'nats://a:6222'", "Proved"),
        ("nats", "$SEED", "Incomplete"),
        ("own/nats", "'nats://a:6222'", "Incomplete"),
    ],
)
def test_a_missing_env_file_matters_only_if_routing_can_use_it(image, route, expected):
    service = {"image": image, "env_file": "secret.env", "command": "-c /n.conf", "volumes": ["./n.conf:/n.conf"]}
    config = f"authorization {{ token: $TOKEN }}\ncluster {{ port: 6222, routes: [{route}] }}\n"
    assert verdict(checked({"compose.yaml": compose(a=service, b=service), "n.conf": config})).startswith(expected)


def test_a_script_creates_a_config_map():
    container = {
        "name": "m",
        "image": "eclipse-mosquitto",
        "volumeMounts": [{"name": "c", "mountPath": "/mosquitto/config"}],
    }
    pod = resource("Pod", "edge", {"containers": [container], "volumes": [{"name": "c", "configMap": {"name": "c"}}]})
    script = "kubectl create configmap c --from-file mosquitto.conf\n"
    report = checked({"pod.yaml": pod, "deploy.sh": script, "mosquitto.conf": mosquitto("cloud.example")})
    assert (codes(report), report.summary.deployments, report.summary.links) == ([], 1, 1)


@pytest.mark.parametrize(
    ("file", "text", "expected"),
    [
        ("README.md", "Run `docker build . -t own/mosquitto`.", UNKNOWN),
        ("release.sh", "docker buildx build --push \\\n -f ./Dockerfile --tag=own/mosquitto:latest .", LOOP),
        ("release.sh", "docker build --target other -t own/mosquitto .", UNKNOWN),
        ("release.sh", "# docker build -t own/mosquitto .", UNKNOWN),
    ],
)
def test_an_image_is_built_outside_compose(file, text, expected):
    hub = {"image": "eclipse-mosquitto", "volumes": [f"./hub.conf:{CONFIG}"]}
    write({"compose.yaml": compose(hub=hub, edge={"image": "own/mosquitto"}), "hub.conf": mosquitto("edge")})
    write({"Dockerfile": f"FROM eclipse-mosquitto\nCOPY baked.conf {CONFIG}\n", "baked.conf": mosquitto("hub")})
    assert codes(checked({file: text})) == expected


def artemis(body):
    return f'<configuration xmlns="urn:activemq"><core xmlns="urn:activemq:core">{body}</core></configuration>'


@pytest.mark.parametrize(
    ("value", "expected"), [("<broker_host>", UNKNOWN), ("<HOST>", UNKNOWN), ("<name>", ["MOM101 error"])]
)
def test_a_placeholder_in_angle_brackets_is_not_invalid_xml(value, expected):
    assert codes(checked({"broker.xml": artemis(f"<name>{value}</name>")})) == expected


def discovering(host):
    group = "<jgroups-file>ping.xml</jgroups-file><jgroups-channel>c</jgroups-channel>"
    own = "<connector-ref>own</connector-ref>"
    return artemis(
        f'<connectors><connector name="own">tcp://{host}:61616</connector></connectors>'
        f'<broadcast-groups><broadcast-group name="b">{group}{own}</broadcast-group></broadcast-groups>'
        f'<discovery-groups><discovery-group name="d">{group}</discovery-group></discovery-groups>'
        f'<cluster-connections><cluster-connection name="c">{own}<discovery-group-ref discovery-group-name="d"/>'
        "</cluster-connection></cluster-connections>"
    )


@pytest.mark.parametrize(("namespaces", "links"), [("aa", 2), ("ab", 0)])
def test_discovery_stays_in_a_kubernetes_namespace(namespaces, links):
    write({f"pod{n}.xml": discovering(f"pod{n}.mq.{namespace}.svc") for n, namespace in enumerate(namespaces)})
    assert check().summary.links == links


@pytest.mark.parametrize(("folders", "deployments"), [(("one/orders", "two/orders"), 2), (("node1", "node2"), 1)])
def test_discovery_does_not_join_a_broker_to_its_copy(folders, deployments):
    report = checked({f"{folder}/broker.xml": discovering("${HOST}") for folder in folders})
    assert report.summary.deployments == deployments


@pytest.mark.parametrize(
    ("topic", "expected"), [('/d/# out 0 ""', []), ("/d/# out 0 own", []), ('d/# out 0 ""', ["MOM812 warning"])]
)
def test_a_leading_slash_separates_a_topic_from_its_prefix(topic, expected):
    assert codes(checked({"a.conf": mosquitto("cloud.example", topic=f"{topic} site")})) == expected


def test_the_config_flag_of_another_program_does_not_make_it_nats():
    other = {"image": "own/router", "command": "-c /r.json5", "volumes": ["./r.json5:/r.json5"]}
    write({"r.json5": '{\n"mqtt": {\n"port": 1883\n},\n"rest": {\n"http_port": 8000\n}\n}\n'})
    report = checked({"compose.yaml": compose(other=other, hub={"image": "eclipse-mosquitto"})})
    assert (codes(report), report.summary.brokers) == ([], 1)


@pytest.mark.parametrize("home", ["~", "$HOME", "${HOME}"])
def test_a_checkout_in_the_home_folder_is_mounted(home):
    services = {name: {"image": "eclipse-mosquitto", "volumes": [f"{home}/app/{name}.conf:{CONFIG}"]} for name in "ab"}
    assert (
        codes(checked({"compose.yaml": compose(**services), "a.conf": mosquitto("b"), "b.conf": mosquitto("a")}))
        == LOOP
    )


@pytest.mark.parametrize(
    ("host", "expected"), [("hub.__namespace__", "Incomplete"), ("HUB_HOST:1883", "Incomplete"), ("hub_1", "Proved")]
)
def test_a_placeholder_is_not_an_external_host(host, expected):
    assert verdict(checked({"a.conf": mosquitto(host)})).startswith(expected)


def test_a_worker_file_named_like_mirrormaker_is_not_an_error():
    assert codes(checked({"mm2.properties": "bootstrap.servers = a:9092\ngroup.id = mm2\n"})) == UNKNOWN


def test_a_misplaced_plugin_is_reported_once():
    config = "listener 1883\nauth_opt_a 1\nauth_opt_b 2\nplugin /auth.so\n"
    assert codes(checked({"mosquitto.conf": config})) == ["MOM813 error"]


@pytest.mark.parametrize(("first_line", "expected"), [("", UNKNOWN), ("#!/bin/sh\n", ["MOM805 warning"])])
def test_a_command_list_may_be_for_several_machines(first_line, expected):
    section = """rabbitmqctl set_parameter federation-upstream PEER '{"uri":"amqp://PEER.example"}'
rabbitmqctl set_policy federate '^amq.topic$' '{"federation-upstream":"PEER"}'
"""
    text = first_line + section.replace("PEER", "east") + section.replace("PEER", "west")
    assert codes(checked({"commands": text})) == expected


def test_artemis_brokers_with_the_same_external_seeds_form_one_cluster():
    hosts = {"own": "0.0.0.0", "a": "10.0.0.1", "b": "10.0.0.2"}
    connectors = "".join(f'<connector name="{name}">tcp://{host}:61616</connector>' for name, host in hosts.items())
    own, *seeds = (f"<connector-ref>{name}</connector-ref>" for name in hosts)
    config = artemis(
        f'<connectors>{connectors}</connectors><cluster-connections><cluster-connection name="c">{own}'
        f"<static-connectors>{''.join(seeds)}</static-connectors></cluster-connection></cluster-connections>"
    )
    report = checked({"east.xml": config, "west.xml": config})
    assert (codes(report), report.summary.deployments) == ([], 1)


@pytest.mark.parametrize(("folder", "expected"), [("orders-dev", []), ("billing", ["MOM808 warning"])])
def test_a_development_variant_reaches_itself_under_the_name_of_the_original(folder, expected):
    value = {"src-uri": "amqp://orders:5682", "src-queue": "q", "dest-uri": "amqp://far.example", "dest-queue": "q"}
    shovel = {"component": "shovel", "vhost": "/", "name": "out", "value": value}
    for name, parameters in (("orders", []), (folder, [shovel])):
        definitions = {"vhosts": [{"name": "/"}], "queues": [{"name": "q", "vhost": "/"}], "parameters": parameters}
        write({f"{name}/definitions.json": json.dumps(definitions)})
    write({"orders/rabbitmq.conf": "load_definitions = /etc/rabbitmq/definitions.json\n"})
    write({"compose.yaml": compose(orders={"image": "rabbitmq:4", "volumes": ["./orders:/etc/rabbitmq"]})})
    assert codes(check()) == expected


def test_embedded_brokers_with_one_name_are_told_apart_by_their_folders():
    for site, peer in (("east", "west"), ("west", "east")):
        service = {"image": "eclipse-mosquitto", "container_name": site, "configs": [{"source": "c", "target": CONFIG}]}
        shared = {"configs": {"c": {"content": mosquitto(peer)}}, "networks": {"default": {"name": "wan"}}}
        write({f"{site}/compose.yaml": compose(mq=service) + yaml.safe_dump(shared)})
    assert [broker["name"] for broker in inspect()[0]["brokers"]] == ["east/mq", "west/mq"]


@pytest.mark.parametrize(("version", "expected"), [("2.9.10", []), ("2.15.1", ["MOM808 error"])])
def test_an_old_nats_hub_does_not_require_its_single_user_from_leaf_nodes(version, expected):
    """nats-server 2.9.10 accepts this leaf node, and 2.15.1 refuses it."""
    configs = {
        "hub": "authorization {user: app, password: secret}\nleafnodes {port: 7422}\n",
        "edge": 'leafnodes {remotes: [{url: "nats-leaf://hub:7422"}]}\n',
    }
    write({f"{name}.conf": text for name, text in configs.items()})
    base = {"image": f"nats:{version}", "command": "-c /n.conf"}
    services = {name: base | {"volumes": [f"./{name}.conf:/n.conf"]} for name in configs}
    assert codes(checked({"compose.yaml": compose(**services)})) == expected
