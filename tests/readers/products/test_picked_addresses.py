"""Address choices of ActiveMQ, Artemis and RabbitMQ. Brokers that may act as one give no choice."""

import pytest

from tests.readers.products.rabbitmq import choices as rabbit_choices
from tests.readers.products.replicated_brokers import ACTIVEMQ, ARTEMIS, CLAIM, activemq, artemis, connector, workload
from tests.support.repositories import check, codes, run, verdict, write

pytestmark = pytest.mark.slow
JDBC = '<persistenceAdapter><jdbcPersistenceAdapter dataSource="#db"/></persistenceAdapter>'
FEDERATION = """<connectors><connector name="mq">tcp://mq:61616</connector></connectors>
<federations><federation name="f"><upstream name="u"><static-connectors><connector-ref>mq</connector-ref>
</static-connectors><policy ref="p"/></upstream>
<address-policy name="p" max-hops="1"><include address-match="t.#"/></address-policy></federation></federations>"""
BRIDGE = """<connectors><connector name="mq">tcp://mq:61616</connector></connectors>
<addresses><address name="t.x"><multicast><queue name="out"/></multicast></address></addresses>
<bridges><bridge name="b"><queue-name>out</queue-name>
<static-connectors><connector-ref>mq</connector-ref></static-connectors></bridge></bridges>"""
CLUSTER = """<connectors><connector name="self">tcp://${POD_IP}:61616</connector>
<connector name="first">tcp://mq-0.mq:61616</connector></connectors>
<cluster-connections><cluster-connection name="c"><connector-ref>self</connector-ref><max-hops>1</max-hops>
<static-connectors><connector-ref>first</connector-ref></static-connectors></cluster-connection></cluster-connections>"""


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def losses(publisher, subscriber):
    topics = f"topics: {{t.x: {{publishers: [{publisher}], subscribers: [{subscriber}]}}}}\n"
    write({"topology.yaml": f"momlint: 1\ndeployment: .\n{topics}"})
    report = check()
    assert not verdict(report).startswith("Incomplete"), [finding.message for finding in report.findings]
    return [code for code in codes(report) if code.endswith("error")]


@pytest.mark.parametrize(
    ("body", "store", "is_independent"),
    [("", None, True), ("", CLAIM, False), (JDBC, None, False)],
    ids=["no-volume", "claim", "database"],
)
def test_activemq_replicas(body, store, is_independent):
    workload("mq", ACTIVEMQ, activemq(body), 2, store)
    for name in ("pump", "store"):
        workload(name, ACTIVEMQ, connector("static:(tcp://mq:61616)"))
    assert losses("pump", "store") == ["MOM803 error"] * is_independent


@pytest.mark.parametrize(
    ("body", "store", "is_independent"),
    [
        ("", None, True),
        ("", CLAIM, False),
        ("<ha-policy><shared-store><primary/></shared-store></ha-policy>", None, False),
        ("<ha-policy><replication><primary/></replication></ha-policy>", None, False),
        (CLUSTER, None, False),
    ],
    ids=["no-volume", "claim", "shared-store", "replication", "cluster"],
)
def test_artemis_replicas(body, store, is_independent):
    workload("mq", ARTEMIS, artemis(body), 2, store)
    workload("pump", ARTEMIS, artemis(BRIDGE))
    workload("store", ARTEMIS, artemis(FEDERATION))
    assert losses("pump", "store") == ["MOM803 error"] * is_independent


@pytest.mark.parametrize(
    ("uri", "store", "is_picked"),
    [
        ("static:(failover:(%s))", None, True),
        ("static:(failover:(%s))", CLAIM, False),
        ("static:(failover:(%s)?randomize=false)", None, False),
        ("masterslave:(%s)", None, False),
    ],
)
def test_failover_is_shuffled(uri, store, is_picked):
    for name in ("main", "spare"):
        workload(name, ACTIVEMQ, activemq(), store=store)
    workload("pump", ACTIVEMQ, connector(uri % "tcp://main:61616,tcp://spare:61616"))
    # A failover inside a static connector also gets MOM811, whichever address it picks.
    assert [code for code in losses("pump", "main") if code != "MOM811 error"] == ["MOM803 error"] * is_picked


@pytest.mark.parametrize("is_cluster", [False, True])
def test_a_shovel_picks_one_of_its_uris(tmp_path, is_cluster):
    uris = ["amqp://a.example/a", "amqp://a2.example/a" if is_cluster else "amqp://b.example/b"]
    shovel = rabbit_choices.shovel("edge", "out", "a", **{"dest-uri": uris})
    brokers = [rabbit_choices.broker("edge", {"out": ("x", {})}, shovel), *map(rabbit_choices.receiver, "ab")]
    path = rabbit_choices.write(tmp_path, brokers, rabbit_choices.audited("edge", "a"))
    path.write_text(path.read_text().replace("[a.example]", "[a.example, a2.example]"))
    assert verdict(check()).startswith("Proved" if is_cluster else "Failed")
    answer = run("why", "topology.yaml", "--from", "edge", "--to", "a", "--topic", "x.k.1")[1]
    assert ("may arrive" in answer) != is_cluster
