"""Links that a runbook never starts together, and sample files that do not belong together."""

import json

import pytest

from momlint.base.access import Access
from momlint.readers.formats.runbooks import Declaration, switch_over
from tests.support.repositories import check, codes, mosquitto, verdict, write

pytestmark = pytest.mark.usefixtures("repository")
LINKS = [Declaration("normal/mirror.yaml", "standby"), Declaration("failback/mirror.yaml", "failback")]
START = "kubectl apply -f failback/mirror.yaml"
STOP = "kubectl -n streams delete kafkamirrormaker2 standby"
PLAYBOOK = """\
- hosts: localhost
  tasks:
    - kubernetes.core.k8s:
        definition: {kind: KafkaMirrorMaker2, metadata: {name: standby}, spec: {replicas: %d}}
    - kubernetes.core.k8s: {state: present, src: failback/mirror.yaml}
"""
SWITCHING = [
    {"back.yml": PLAYBOOK % 0},
    {"back.yml": "- k8s: {state: absent, src: normal/mirror.yaml}\n- shell: kubectl apply -f failback/"},
    {"back.sh": f"{STOP}\n{START}"},
    {"back.sh": 'OLD=standby\nkubectl scale kmm2/$OLD --replicas=0 && kubectl apply -f "$DIR/failback/mirror.yaml"'},
    {"back.sh": f"""oc patch kmm2 standby --type merge \\\n -p '{{"spec":{{"replicas":0}}}}'\n{START}"""},
    {"scripts/back.ps1": f"kubectl delete -f normal/mirror.yaml\n{START}"},
    {"Makefile": f"normal:\n\tkubectl apply -f normal\nback:\n\tkubectl delete -f normal\n\t{START}"},
    {"back.sh": "curl -X PUT $URL/connectors/standby/pause\ncurl -X PUT $URL/connectors/failback/resume"},
    {"ci.yml": f"jobs:\n  back:\n    steps:\n    - run: {STOP}\n    - run: {START}"},
]
TOGETHER = [
    {},
    {"back.yml": PLAYBOOK % 1},
    {"back.sh": f"{START}\n{STOP}"},
    {"back.sh": f"{STOP}-2\n{START}"},
    {"back.sh": f'echo "first; {STOP}"\n# {STOP}\n{START}'},
    {"back.sh": f"{STOP}\n{START}\nkubectl apply -f normal/mirror.yaml"},
    {"back.sh": f"{STOP}\n{START}", "all.sh": "kubectl apply -R -f ."},
    {"back.sh": f"{STOP}\n{START}", "kustomization.yaml": "resources: [normal/mirror.yaml, failback]"},
    {"back.sh": f"case $1 in\n down) {STOP} ;;\n up) {START} ;;\nesac"},
    {"Makefile": f"down:\n\t{STOP}\nup:\n\t{START}"},
]


def mirror(name, source, target):
    policy = {"replication.policy.class": "org.apache.kafka.connect.mirror.IdentityReplicationPolicy"}
    flow = {"sourceCluster": source, "targetCluster": target, "topicsPattern": "ledger"}
    spec = {
        "connectCluster": target,
        "clusters": [{"alias": alias, "bootstrapServers": f"{alias}.example:9092"} for alias in (source, target)],
        "mirrors": [{**flow, "sourceConnector": {"config": policy}}],
    }
    resource = {"apiVersion": "kafka.strimzi.io/v1beta2", "kind": "KafkaMirrorMaker2", "metadata": {"name": name}}
    return json.dumps({**resource, "spec": spec}, indent=1)


MIRRORS = {LINKS[0].file: mirror("standby", "live", "spare"), LINKS[1].file: mirror("failback", "spare", "live")}


@pytest.mark.parametrize("files", SWITCHING)
def test_a_switch_over_is_found(files):
    write({**MIRRORS, **files})
    assert switch_over(LINKS, Access.of(LINKS[0].file, ".", 10**6)) is not None


@pytest.mark.parametrize("files", TOGETHER)
def test_links_that_may_run_together_have_no_switch_over(files):
    write({**MIRRORS, **files})
    assert switch_over(LINKS, Access.of(LINKS[0].file, ".", 10**6)) is None


@pytest.mark.parametrize(
    ("replicas", "finding", "start"), [(0, "MOM816 warning", "Incomplete"), (1, "MOM801 error", "Failed")]
)
@pytest.mark.slow
def test_a_switch_over_turns_the_loop_into_a_gap(replicas, finding, start):
    write({**MIRRORS, "back.yml": PLAYBOOK % replicas})
    report = check()
    assert [code for code in codes(report) if "note" not in code] == [finding]
    assert verdict(report).startswith(start)


@pytest.mark.slow
def test_a_switch_over_does_not_hide_a_loop_between_other_links():
    third = {"third/out.yaml": mirror("out", "live", "third"), "third/in.yaml": mirror("in", "third", "live")}
    write({**MIRRORS, **third, "back.yml": PLAYBOOK % 0})
    loops = [finding for finding in check().findings if finding.code == "MOM801"]
    assert [finding.file.partition("/")[0] for finding in loops] == ["third"]


def connector(name, source, target):
    config = {
        "connector.class": "org.apache.kafka.connect.mirror.MirrorSourceConnector",
        "source.cluster.alias": source,
        "target.cluster.alias": target,
        "source.cluster.bootstrap.servers": f"{source}.example:9092",
        "target.cluster.bootstrap.servers": f"{target}.example:9092",
        "replication.policy.class": "org.apache.kafka.connect.mirror.IdentityReplicationPolicy",
        "topics": "ledger",
    }
    return json.dumps({"name": name, "config": config}, indent=1)


@pytest.mark.slow
@pytest.mark.parametrize(("action", "expected"), [("pause", False), ("resume", True)])
def test_a_paused_connector_forms_no_loop(action, expected):
    files = {"up.json": connector("standby", "live", "spare"), "down.json": connector("failback", "spare", "live")}
    script = (
        f"curl -X PUT http://a:8083/connectors/standby/{action}\ncurl -X POST -d @down.json http://b:8083/connectors"
    )
    write({**files, "back.sh": script})
    assert ("MOM801 error" in codes(check())) == expected


@pytest.mark.slow
@pytest.mark.parametrize(
    ("profiles", "start", "expected"),
    [
        (["failback"], "docker compose up -d", False),
        ([], "docker compose up -d standby", False),
        (["failback"], "docker compose --profile failback up -d", True),
        ([], "docker compose up -d", True),
        ([], "true", True),
    ],
)
def test_compose_services_loop_only_if_they_may_start_together(profiles, start, expected):
    files, services = {}, {}
    for name, flow in (("standby", "live->spare"), ("failback", "spare->live")):
        files[f"{name}.properties"] = (
            "clusters = live, spare\nlive.bootstrap.servers = live.example:9092\n"
            f"spare.bootstrap.servers = spare.example:9092\n{flow}.enabled = true\n"
            "replication.policy.class = org.apache.kafka.connect.mirror.IdentityReplicationPolicy\n"
        )
        services[name] = {
            "image": "apache/kafka:3.8.0",
            "command": "/opt/kafka/bin/connect-mirror-maker.sh /c/mm2.properties",
            "volumes": [f"./{name}.properties:/c/mm2.properties"],
        }
    services["failback"]["profiles"] = profiles
    files["back.sh"] = "docker compose stop standby\ndocker compose up -d failback\n"
    write({**files, "compose.yaml": json.dumps({"services": services}, indent=1), "start.sh": start})
    assert ("MOM801 error" in codes(check())) == expected


def activemq(port, more="", attributes=""):
    listener = f'<transportConnectors><transportConnector uri="tcp://0.0.0.0:{port}"/></transportConnectors>'
    return f'<broker xmlns="http://activemq.apache.org/schema/core" {attributes}>{more}{listener}</broker>'


@pytest.mark.parametrize(
    ("client", "server", "other", "expected"),
    [
        ("pair-two", "pair-one", "benchmark", []),
        ("network-static-b", "network-static-a", "network-benchmark", []),
        ("staticSpoke", "staticHub", "benchmark", []),
        ("pair-two", "benchmark", "pair-one", ["MOM805 warning"]),
        ("spoke", "hub", "benchmark", ["MOM805 warning"]),
    ],
)
def test_a_sample_is_paired_with_the_file_that_is_named_like_it(client, server, other, expected):
    connector = '<networkConnectors><networkConnector uri="static:(tcp://localhost:61616)"/></networkConnectors>'
    files = {client: activemq(61618, connector), server: activemq(61616)}
    files[other] = activemq(61616, attributes='advisorySupport="false"')
    write({f"{name}.xml": text for name, text in files.items()})
    assert codes(check()) == expected


def test_a_sample_that_connects_back_is_paired_whatever_its_name():
    files = {"pair-two.conf": mosquitto("localhost:1883", port=1884), "pair-one.conf": mosquitto()}
    write({**files, "other.conf": mosquitto("localhost:1884")})
    assert "MOM801 error" in codes(check())
