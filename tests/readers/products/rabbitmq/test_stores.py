"""Tests the members, data folders and stores that RabbitMQ describes. `tests/brokers` confirms them on real nodes."""

import pytest
import yaml

from tests.readers.products.rabbitmq.clusters import (
    HINT,
    LOAD,
    NODES,
    QUORUM,
    STREAM,
    clusters,
    compose,
    definitions,
    deploy,
    formation,
    parameter,
    policy,
    queue,
    require,
    service,
    stores,
)
from tests.support.repositories import check, write

OLD = "rabbitmq:3.13"
GROUP_SIZE, CLUSTER_SIZE = "x-quorum-initial-group-size", "x-initial-cluster-size"


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def shapes(cluster):
    return {store.name: (store.noun, store.copies, store.needs) for store in cluster.stores}


def names(cluster):
    return [member.name for member in cluster.members]


def codes():
    report = check()
    assert not report.failures
    return sorted(finding.code for finding in report.findings)


@pytest.mark.slow
def test_each_type_has_its_copies():
    deploy(
        definitions(
            queue("classic"),
            queue("typed", type="quorum"),
            queue("transient", durable=False),
            queue("quorum", QUORUM),
            queue("pair", QUORUM | {GROUP_SIZE: 2}),
            queue("stream", STREAM),
            queue("short", STREAM | {CLUSTER_SIZE: 1}),
            queue("ruled", STREAM | {CLUSTER_SIZE: 1}),
            policies=[policy({"initial-cluster-size": 4}, "^ruled$")],
        ),
        HINT.replace("3", "5"),
        nodes=(*NODES, "r4", "r5"),
    )
    (cluster,) = clusters().values()
    assert (cluster.name, cluster.nodes, names(cluster)) == ("r1", ("r1",), [*NODES, "r4", "r5"])
    assert cluster.is_size_known
    assert cluster.assumes == ("persistent-messages",)
    assert shapes(cluster) == {
        "classic": ("classic queue", 1, 1),
        "typed": ("classic queue", 1, 1),
        "transient": ("classic queue", 1, 1),
        "quorum": ("quorum queue", 3, 2),
        "pair": ("quorum queue", 2, 2),
        "stream": ("stream", 5, 3),
        "short": ("stream", 1, 1),
        "ruled": ("stream", 4, 3),
    }
    assert [store.name for store in cluster.stores if store.medium != "disk"] == ["transient"]
    assert "cannot change in place" in stores(cluster)["classic"].copies_setting.help(3)


@pytest.mark.parametrize(
    ("settings", "vhost", "expected"),
    [
        ("default_queue_type = quorum\n", {}, ("quorum queue", 3, 2)),
        ("default_queue_type = quorum\n", {"metadata": {"default_queue_type": "classic"}}, ("classic queue", 1, 1)),
        ("default_queue_type = quorum\n", {"default_queue_type": "undefined"}, ("quorum queue", 3, 2)),
        ("quorum_queue.initial_cluster_size = 1\n", {"default_queue_type": "quorum"}, ("quorum queue", 1, 1)),
        ("default_queue_type = $(TYPE)\n", {}, ("queue", None, None)),
        (
            "default_queue_type = quorum\nquorum_queue.initial_cluster_size = 1\n"
            "quorum_queue.continuous_membership_reconciliation.enabled = true\n"
            "quorum_queue.continuous_membership_reconciliation.target_group_size = 3\n",
            {},
            ("quorum queue", 3, 2),
        ),
    ],
)
@pytest.mark.slow
def test_defaults(settings, vhost, expected):
    deploy(definitions(queue("q"), vhosts=[{"name": "/", **vhost}]), HINT + settings)
    assert shapes(clusters()["r1"])["q"] == expected


@pytest.mark.parametrize(
    ("image", "sections", "copies", "holders"),
    [
        (OLD, {"policies": [policy({"ha-mode": "all"})]}, 3, None),
        (OLD, {"policies": [policy({"ha-mode": "all"}, "^other$")]}, 1, None),
        (OLD, {"policies": [policy({"ha-mode": "exactly", "ha-params": 2})]}, 2, None),
        (OLD, {"policies": [policy({"ha-mode": "exactly", "ha-params": 7})]}, 3, None),
        (OLD, {"policies": [policy({"ha-mode": "nodes", "ha-params": ["rabbit@r2", "rabbit@r3"]})]}, 2, ("r2", "r3")),
        (OLD, {"policies": [policy({"ha-mode": "nodes", "ha-params": ["rabbit@r2", "rabbit@far"]})]}, None, None),
        (OLD, {"policies": [policy({"ha-mode": "all"}), policy({"max-length": 9}, name="o", priority=1)]}, 1, None),
        (
            OLD,
            {
                "policies": [policy({"ha-mode": "exactly", "ha-params": 1})],
                "operator_policies": [policy({"ha-mode": "exactly", "ha-params": 2})],
            },
            2,
            None,
        ),
        ("rabbitmq", {"policies": [policy({"ha-mode": "all"})]}, None, None),
        ("rabbitmq:4.1", {"policies": [policy({"ha-mode": "all"})]}, 1, None),
    ],
)
@pytest.mark.slow
def test_mirroring(image, sections, copies, holders):
    deploy(definitions(queue("q"), **sections), image=image)
    (store,) = clusters()["r1"].stores
    assert (store.copies, store.needs, store.holders) == (copies, 1, holders)


@pytest.mark.slow
def test_a_size_above_the_members_is_reported_only_in_a_cluster():
    declared = definitions(queue("q", QUORUM | {GROUP_SIZE: 5}), queue("default", QUORUM))
    deploy(declared)
    assert codes() == ["MOM838"]
    deploy(declared, "", nodes=("r1",))
    assert codes() == []


def test_a_node_that_is_listed_and_not_deployed_leaves_the_size_open():
    deploy(
        definitions(queue("q", QUORUM), queue("pair", QUORUM | {GROUP_SIZE: 2})), formation(["far"]), nodes=NODES[:2]
    )
    cluster = clusters()["r1"]
    assert not cluster.is_size_known
    assert "nodes-joined" in cluster.assumes
    assert shapes(cluster) == {"q": ("quorum queue", None, None), "pair": ("quorum queue", 2, 2)}


@pytest.mark.parametrize(("settings", "copies"), [("", 1), (HINT, 3)])
@pytest.mark.slow
def test_a_node_that_boots_alone_gives_its_queues_one_copy(settings, copies):
    write({"cluster/rabbitmq.conf": LOAD + settings, "cluster/definitions.json": definitions(queue("q", QUORUM))})
    joining = {name: service(name, environment={"CLUSTER_WITH": "r1"}) for name in NODES[1:]}
    compose({"r1": service("r1"), **joining})
    (store,) = clusters()["r1"].stores
    assert store.copies == copies
    assert ("target_cluster_size_hint" in store.copies_setting.advice) == (copies == 1)


@pytest.mark.parametrize(
    ("image", "handling", "expected"),
    [
        ("rabbitmq:4.2", "ignore", ("metadata store", 3, 2, None)),
        (OLD, "pause_minority", ("partition handling", 3, 2, None)),
        (OLD, "autoheal", None),
        (
            OLD,
            "pause_if_all_down\ncluster_partition_handling.pause_if_all_down.nodes.1 = rabbit@r2",
            ("partition handling", 1, 1, ("r2",)),
        ),
    ],
)
def test_the_vote_of_the_nodes(image, handling, expected):
    deploy(definitions(), f"cluster_partition_handling = {handling}\n", image=image)
    vote = clusters()["r1"].quorum
    assert (vote and (vote.noun, vote.copies, vote.needs, vote.holders)) == expected


@pytest.mark.parametrize(
    ("fields", "is_lasting", "expected"),
    [
        ({}, True, []),
        ({"hostname": None}, True, ["MOM837"]),
        ({"hostname": None, "environment": {"RABBITMQ_NODENAME": "rabbit@localhost"}}, True, []),
        ({"hostname": None, "environment": {"RABBITMQ_NODENAME": "bunny"}}, True, ["MOM837"]),
        ({"hostname": None, "data": None}, False, []),
        ({"data": "/data"}, False, ["MOM837"]),
        ({"data": "/data", "environment": {"RABBITMQ_MNESIA_BASE": "/data/base"}}, True, []),
        ({"data": "/data", "environment": {"RABBITMQ_MNESIA_DIR": "/data/node"}}, True, []),
        ({"image": "bitnami/rabbitmq:4.1", "hostname": None, "data": "/bitnami"}, True, []),
        ({"image": "bitnami/rabbitmq:4.1"}, False, ["MOM837"]),
        ({"image": "example/rabbitmq", "hostname": None, "data": "/data"}, None, []),
    ],
)
def test_data_folders(fields, is_lasting, expected):
    deploy(definitions(queue("q")), "", nodes=("r1",), **fields)
    assert codes() == expected
    assert clusters()["r1"].members[0].data.is_lasting is is_lasting


def test_the_environment_file_names_the_node_and_its_folder():
    deploy(definitions(queue("q")), "", nodes=("r1",))
    write({"rabbitmq-env.conf": "NODENAME=rabbit@localhost\nMNESIA_BASE=/data\n"})
    node = service("r1", data="/data", hostname=None)
    node["volumes"].append("./rabbitmq-env.conf:/etc/rabbitmq/rabbitmq-env.conf")
    compose({"r1": node})
    (member,) = clusters()["r1"].members
    assert (member.data.path, member.data.is_lasting, member.changing_name) == ("/data", True, None)


def resource(kind, name, spec, api="rabbitmq.com/v1beta1"):
    return {"apiVersion": api, "kind": kind, "metadata": {"name": name}, "spec": spec}


@pytest.mark.parametrize(("storage", "is_lasting"), [("10Gi", True), ("0Gi", False)])
def test_the_cluster_operator(storage, is_lasting):
    owner = {"rabbitmqClusterReference": {"name": "bus"}, "durable": True}
    objects = [
        resource("RabbitmqCluster", "bus", {"replicas": 3, "image": OLD, "persistence": {"storage": storage}}),
        resource("Queue", "a", {"name": "a", **owner}),
        resource("Queue", "b", {"name": "b", "type": "quorum", **owner}),
    ]
    write({"bus.yaml": yaml.safe_dump_all(objects)})
    assert codes() == ["MOM505"]
    cluster = clusters()["bus"]
    assert names(cluster) == ["bus-server-0", "bus-server-1", "bus-server-2"]
    assert cluster.has_shared_address
    assert cluster.is_size_known
    assert cluster.quorum.name == "pause_minority"
    assert {(member.data.is_lasting, member.changing_name) for member in cluster.members} == {(is_lasting, None)}
    assert shapes(cluster) == {"a": ("classic queue", 1, 1), "b": ("quorum queue", 3, 2)}


def workload(kind, replicas, settings, node_name=None):
    mounts = [
        {"name": "config", "mountPath": "/etc/rabbitmq/rabbitmq.conf", "subPath": "rabbitmq.conf"},
        {"name": "data", "mountPath": "/var/lib/rabbitmq"},
    ]
    fields = {"POD": "metadata.name", "POD_IP": "status.podIP"}
    variables = [{"name": name, "valueFrom": {"fieldRef": {"fieldPath": path}}} for name, path in fields.items()]
    variables += [{"name": "RABBITMQ_NODENAME", "value": node_name}] if node_name else []
    pod = {
        "containers": [{"name": "rabbitmq", "image": "rabbitmq:4.2", "env": variables, "volumeMounts": mounts}],
        "volumes": [
            {"name": "config", "configMap": {"name": "bus"}},
            {"name": "data", "persistentVolumeClaim": {"claimName": "data"}},
        ],
    }
    config = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "bus"}, "data": {"rabbitmq.conf": settings}}
    spec = {"replicas": replicas, "serviceName": "bus", "template": {"spec": pod}}
    write({"bus.yaml": yaml.safe_dump_all([config, resource(kind, "bus", spec, "apps/v1")])})


@pytest.mark.parametrize(
    ("settings", "expected"),
    [("cluster_formation.peer_discovery_backend = k8s\n", ["bus-0", "bus-1", "bus-2"]), ("heartbeat = 9\n", ["bus"])],
)
def test_replicas_are_members_only_with_peer_discovery(settings, expected):
    workload("StatefulSet", 3, settings)
    cluster = clusters()["bus"]
    assert (names(cluster), cluster.is_size_known) == (expected, len(expected) == 3)


@pytest.mark.parametrize(
    ("kind", "node_name", "is_lasting", "changes"),
    [
        ("Deployment", None, True, True),
        ("Deployment", "rabbit@$(POD).bus", True, True),
        ("Deployment", "rabbit@bus", True, False),
        ("StatefulSet", "rabbit@$(POD).bus", True, False),
        ("StatefulSet", "rabbit@$(POD_IP)", None, False),
    ],
)
def test_node_names_in_kubernetes(kind, node_name, is_lasting, changes):
    workload(kind, 1, "heartbeat = 9\n", node_name)
    (member,) = clusters()["bus"].members
    assert (member.data.is_lasting, member.changing_name is not None) == (is_lasting, changes)


@pytest.mark.parametrize(("arguments", "copies"), [({}, 1), ({GROUP_SIZE: 3}, None)])
def test_an_export_is_one_node_unless_it_asks_for_copies(arguments, copies):
    write({"bus.json": definitions(queue("a"), queue("b", arguments, type="quorum"), rabbit_version="4.2.0")})
    (cluster,) = clusters("momlint: 1\nbrokers: {bus: {config: bus.json}}\n").values()
    assert cluster.is_size_known == (copies is not None)
    assert cluster.members[0].data is None
    assert shapes(cluster) == {"a": ("classic queue", 1, 1), "b": ("quorum queue", copies, copies)}


def linked(cluster):
    return {store.name: (store.noun, store.holders, store.links) for store in cluster.stores if store.links}


def shovel(uri, **settings):
    ends = {"src-uri": uri, "src-queue": "q", "dest-uri": "amqp://", "dest-queue": "in"}
    return parameter("shovel", "pull", ends | settings)


@pytest.mark.parametrize("hosts", [("r2",), ("r2", "r3"), NODES])
@pytest.mark.slow
def test_a_shovel_needs_its_queues_and_the_members_that_it_names(hosts):
    uris = [f"amqp://{host}" for host in hosts]
    deploy(definitions(queue("q", QUORUM)), edge=definitions(parameters=[shovel(uris)]))
    found = clusters()
    address = {", ".join(hosts): ("address", hosts, ("edge.pull",))} if hosts != NODES else {}
    assert linked(found["r1"]) == {"q": ("quorum queue", None, ("edge.pull",)), **address}
    assert linked(found["edge"]) == {"in": ("classic queue", None, ("edge.pull",))}


@pytest.mark.parametrize(("settings", "noun"), [({}, "classic queue"), ({"queue-type": "quorum"}, "quorum queue")])
@pytest.mark.slow
def test_a_federated_exchange_has_a_queue_at_its_upstream(settings, noun):
    upstream = parameter("federation-upstream", "up", {"uri": [f"amqp://{node}" for node in NODES], **settings})
    federating = policy({"federation-upstream": "up"}, r"^amq\.topic$", **{"apply-to": "exchanges"})
    deploy(
        definitions(),
        HINT + "default_queue_type = quorum\n",
        edge=definitions(policies=[federating], parameters=[upstream]),
    )
    assert linked(clusters()["r1"]) == {"federation: amq.topic -> edge": (noun, None, ("edge.up",))}


@pytest.mark.parametrize(("topic", "expected"), [("amq.topic.delay", {"q", "delay"}), ("other.key", {"q"})])
@pytest.mark.slow
def test_a_delay_queue_counts_for_a_link_if_a_required_message_enters_it(topic, expected):
    delay = queue("delay", {"x-message-ttl": 9, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "q"})
    pulling = shovel([f"amqp://{node}" for node in NODES])
    deploy(definitions(queue("q", QUORUM), delay), edge=definitions(parameters=[pulling]))
    topology = f"momlint: 1\ndeployment: .\ntopics: {{{topic}: {{publishers: [r1], subscribers: [edge]}}}}\n"
    assert linked(clusters(topology)["r1"]).keys() == expected


@pytest.mark.slow
def test_a_static_shovel_runs_only_on_the_nodes_that_configure_it():
    deploy(definitions(queue("q", QUORUM)), edge=definitions(queue("in")))
    source = '{source, [{protocol, amqp091}, {uris, ["amqp://"]}, {queue, <<"q">>}]}'
    target = (
        '{destination, [{protocol, amqp091}, {uris, ["amqp://edge"]}, {publish_fields, [{exchange, <<"amq.topic">>}]}]}'
    )
    write({"advanced.config": f"[{{rabbitmq_shovel, [{{shovels, [{{push, [{source}, {target}]}}]}}]}}]."})
    services = {name: service(name) for name in NODES} | {"edge": service("edge", "edge")}
    services["r2"]["volumes"].append("./advanced.config:/etc/rabbitmq/advanced.config")
    compose(services)
    (cluster,) = (cluster for cluster in clusters().values() if len(cluster.members) == 3)
    assert linked(cluster)["push"] == ("static shovel", ("r2",), (f"{cluster.name}.push",))


@pytest.mark.slow
def test_ansible_hosts_are_members():
    files = {"rabbitmq.conf": LOAD + formation() + HINT, "definitions.json": definitions(queue("q", QUORUM))}
    tasks = [{"ansible.builtin.copy": {"src": name, "dest": f"/etc/rabbitmq/{name}"}} for name in files]
    write({f"files/{name}": text for name, text in files.items()})
    write({"inventory.ini": "[bus]\nr1\nr2\nr3\n", "site.yml": yaml.safe_dump([{"hosts": "bus", "tasks": tasks}])})
    (cluster,) = clusters().values()
    assert (names(cluster), shapes(cluster)) == ([*NODES], {"q": ("quorum queue", 3, 2)})
    assert {(member.data.is_lasting, member.changing_name) for member in cluster.members} == {(True, None)}


def test_a_cluster_outside_the_repository_has_no_size():
    spec = {"name": "q", "type": "quorum", "durable": True, "rabbitmqClusterReference": {"name": "bus"}}
    write({"bus.yaml": yaml.safe_dump(resource("Queue", "q", spec))})
    (cluster,) = clusters().values()
    assert (cluster.is_size_known, cluster.members[0].data.is_lasting) == (False, None)
    assert shapes(cluster) == {"q": ("quorum queue", None, None)}


@pytest.mark.parametrize(
    ("uri", "failures", "expected"),
    [
        ("amqp://r2", {"tolerate": {"brokers": 1}}, ["MOM504"]),
        ("amqp://r2", {"colours": {"down": ["r3"]}}, ["MOM505"]),
        ([f"amqp://{node}" for node in NODES], {"tolerate": {"brokers": 1}}, []),
    ],
)
@pytest.mark.slow
def test_a_link_survives_the_members_that_it_does_not_need(uri, failures, expected):
    pulling = parameter("shovel", "pull", {"src-uri": uri, "src-queue": "q", "dest-uri": "amqp://"})
    deploy(definitions(queue("q", QUORUM)), edge=definitions(parameters=[pulling]))
    require({"amq.topic.q": {"publishers": ["r1"], "subscribers": ["edge"]}}, failures)
    assert codes() == expected
