"""Values, instances and host names that come from the commands that deploy manifests."""

import pytest

from tests.readers.formats.kubernetes.deployed_sites import ENVSUBST, both
from tests.readers.formats.kubernetes.manifests import GAP, LOOP, broker, dump, links, resource, service, workload
from tests.support.repositories import check, codes, inspect, mosquitto, run, verdict, write

pytestmark = pytest.mark.slow
OBJECTS = broker("${SITE}", "${PEER}")
PROCESS = "oc process -f b.yaml -p SITE={0} \\\n  -p PEER={1} | oc apply -f -\n"


def template(**peer):
    return dump(resource("Template", "t", objects=OBJECTS, parameters=[{"name": "SITE"}, {"name": "PEER", **peer}]))


def readme(code):
    return f"Don't panic.\n\n```\nit's output\n```\n\n```sh\ngit clone https://x.example/r\ncd r\n{code}```\n"


@pytest.mark.parametrize(
    "command",
    [
        ENVSUBST,
        PROCESS,
        "env SITE={0} PEER={1} bash -c 'cat ./b.yaml | envsubst | oc -n x apply -f-'\n",
        "export SITE={0} PEER={1}\nenvsubst < b.yaml > /tmp/o.yaml\nkubectl create -f /tmp/o.yaml\n",
        "sed -e 's/${{SITE}}/{0}/g' -e 's/${{PEER}}/{1}/' b.yaml | kubectl apply -f -\n",
        "oc create -f b.yaml\noc new-app --file=b.yaml --param=SITE={0} -p PEER={1}\n",
        "echo PEER={1} > p.env\noc process -f b.yaml --param-file p.env SITE={0} | oc create -f -\n",
    ],
)
def test_each_command_is_an_instance(command):
    is_template = "process" in command or "new-app" in command
    write({"b.yaml": template() if is_template else dump(*OBJECTS), "deploy.sh": both(command)})
    assert codes(check()) == LOOP
    write({"deploy.sh": both(command, "cloud.example")})
    assert verdict(check()).startswith("Proved")


@pytest.mark.parametrize(
    "files",
    [
        {"Makefile": "BACK ?= edge\nall:\n" + both("\t@" + ENVSUBST, "$(BACK)")},
        {"scripts/one.sh": ENVSUBST.format("$1", "$2"), "all.sh": both("scripts/one.sh {} {}\n")},
    ],
)
def test_inspect_lists_the_files_with_the_commands(files):
    write({"b.yaml": dump(*OBJECTS), **files})
    assert codes(check()) == LOOP
    assert {entry["file"] for entry in inspect()[0]["inputs"]} == {"b.yaml", *files}


@pytest.mark.parametrize("address", ["cloud.example", "edge"])
def test_a_readme_supplies_no_values(address):
    write({"b.yaml": dump(*OBJECTS), "README.md": readme(both(ENVSUBST, address))})
    assert codes(check()) == GAP
    assert verdict(check(variables={"PEER": "cloud.example"})).startswith("Proved")


def test_a_readme_does_not_define_a_kafka_cluster():
    config = "clusters=a,b\na.bootstrap.servers=one:9092\nb.bootstrap.servers=${PEER}\na->b.enabled=true\n"
    command = ENVSUBST.format("x", "kafka.example:9092")
    write({"b.yaml": dump(resource("ConfigMap", "m", data={"mm2.properties": config})), "README.md": readme(command)})
    assert codes(check()) == GAP
    write({"deploy.sh": command})
    assert verdict(check()).startswith("Proved")


def test_only_a_script_overrides_a_default():
    write({"b.yaml": template(value="cloud.example"), "README.md": readme(both(PROCESS))})
    assert codes(check()) == []
    write({"deploy.sh": both(PROCESS)})
    assert codes(check()) == LOOP
    assert codes(check(variables={"PEER": "cloud.example"})) == []


@pytest.mark.parametrize(
    "rest",
    [
        "cd elsewhere\n" + ENVSUBST.format("hub", "edge"),
        "SITE=hub PEER=edge envsubst < b.yaml | yq . | kubectl apply -f -\n",
        "if then (\n",
        ENVSUBST.format("edge", "other.example"),
        "for i in {1..33}; do " + ENVSUBST.format("s$i", "hub") + "done\n",
        "#" * 200_000,
    ],
    ids=range(6),
)
def test_lost_instances_are_incomplete(rest):
    write({"b.yaml": dump(*OBJECTS), "deploy.sh": ENVSUBST.format("edge", "hub") + rest})
    assert verdict(check()).startswith("Incomplete")


FIRST, SECOND = ENVSUBST.format("edge", "hub"), ENVSUBST.format("hub", "edge")
FUNCTION = f"put() {{\n{ENVSUBST.format('$1', '$2').replace('b.yaml', '$3')}}}\n"
UNCERTAIN = {
    "branches": {"up.sh": f"if grep -q a /etc/site; then\n{FIRST}else\n{SECOND}fi\n"},
    "unknown program": {"up.sh": FIRST + SECOND.replace("kubectl", "$TOOL")},
    "unknown file": {"up.sh": f"{FUNCTION}put edge hub b.yaml\nput hub edge $(find .)\n"},
    "second script": {"up.sh": FIRST, "hub.sh": SECOND.replace("|", "| sed s/1883/1884/ |")},
    "workflow": {"up.sh": FIRST, ".github/workflows/up.yml": f"jobs:\n  a:\n    steps:\n    - run: {SECOND}"},
    "make include": {"Makefile": "PEER_HOST ?= far.example\ninclude a.mk\n" + both("\t" + ENVSUBST, "$(PEER_HOST)")},
    "make branches": {"Makefile": f"all:\nifdef EDGE\n\t{FIRST}else\n\t{SECOND}endif\n"},
    "literal edit": {
        "b.yaml": dump(*broker("edge", "hub"), *broker("hub", "far.example")),
        "up.sh": "sed s/far.example/edge/ b.yaml | kubectl apply -f -\n",
    },
}


@pytest.mark.parametrize("files", UNCERTAIN.values(), ids=UNCERTAIN)
def test_uncertain_instances_give_no_proof_and_no_error(files):
    write({"b.yaml": dump(*OBJECTS), **files})
    assert {*codes(check())} == {*GAP}


def test_supplied_secrets_are_not_shown():
    config = 'port: 4222\nleafnodes { remotes: [{url: "${PEER}"}] }\n'
    command = ENVSUBST.format("x", "nats://me:hunter2x@cloud.example:7422")
    write({"b.yaml": dump(resource("ConfigMap", "n", data={"nats.conf": config})), "deploy.sh": command})
    for arguments in (["check"], ["inspect"], ["inspect", "--format", "json"]):
        output = str(run(*arguments, "."))
        assert "cloud.example" in output
        assert "hunter2x" not in output
    assert "hunter2x" not in run("check", "--format", "json", ".")[1]


def test_config_maps_in_a_loop_over_namespaces():
    create = "oc create configmap mq-config --from-file=mosquitto.conf=$n.txt --dry-run -o yaml | oc apply -f -"
    write({"setup": f"for n in a b; do oc new-project $n; {create}; oc apply -f mq.yaml; done"})
    write({"mq.yaml": dump(workload("mq"), service("mq")), "a.txt": mosquitto("mq.b"), "b.txt": mosquitto("mq.a")})
    assert codes(check()) == LOOP


@pytest.mark.parametrize(
    "command",
    [
        "skupper expose deployment/hub --address far",
        "oc annotate service hub skupper.io/proxy=tcp skupper.io/address=far",
    ],
)
def test_skupper_addresses(command):
    write({"a/e.yaml": dump(*broker("edge", "far"), namespace="a"), "b/h.yaml": dump(*broker("hub", "edge.a"))})
    write({"deploy.sh": f"oc project b\noc apply -f b/\n{command}\n"})
    assert codes(check()) == LOOP
    write({"deploy.sh": f"oc project b\noc apply -f b/\n{command} -n c\n"})
    assert codes(check()) == []


def test_generated_route_hosts():
    route = resource("Route", "in", spec={"to": {"name": "mq"}})
    for site, peer in ("ab", "ba"):
        write({f"{site}/x.yaml": dump(*broker("mq", f"in-{peer}.apps.example:443"), route, namespace=site)})
    assert codes(check()) == LOOP
    for site, peer in ("ab", "ba"):
        write({f"{site}/x.yaml": dump(*broker("mq", f"in-x.{peer}.example:443"), route, namespace="x")})
    assert {finding.code for finding in check().findings} == {"MOM815"}


@pytest.mark.parametrize(
    ("acceptor", "host"),
    [
        ({}, "b-tls-0-svc-rte-x.apps.example"),
        ({"ingressHost": "$(ITEM_NAME)$(BROKER_ORDINAL).example"}, "tls0.example"),
    ],
)
def test_routes_of_the_artemis_operator(acceptor, host):
    mirror = [f"AMQPConnections.m.uri=tcp://{host}:443", "AMQPConnections.m.connectionElements.m.type=MIRROR"]
    specs = {"a": {"brokerProperties": mirror}, "b": {"acceptors": [{"name": "tls", "expose": True, **acceptor}]}}
    objects = [
        resource("ActiveMQArtemis", key, apiVersion="broker.amq.io/v1", spec=spec) for key, spec in specs.items()
    ]
    write({"x.yaml": dump(*objects, namespace="x")})
    assert links() == [["a>b"]]


def test_broker_xml_variable():
    mirror = '<amqp-connection name="m" uri="tcp://far.example:5672"><mirror/></amqp-connection>'
    connections = f"<broker-connections>{mirror}</broker-connections>"
    xml = f'<configuration><core xmlns="urn:activemq:core">{connections}</core></configuration>'
    for tag, expected in (("", "Proved"), ("<!-- Remove this tag to enable custom configuration -->", "Nothing")):
        container = {
            "image": "amq7/amq-broker",
            "env": [{"name": "BROKER_XML", "value": xml + tag}],
            "volumeMounts": [],
        }
        write({"x.yaml": dump(workload("a", container=container))})
        assert verdict(check()).startswith(expected)


HERE_DOCUMENT = f"cat > mosquitto.conf <<EOF\n{mosquitto('$PEER')}remote_username u\nremote_password hunter2x\nEOF\n"
CREATE = "kubectl create configmap edge-config --from-file=mosquitto.conf\n"


def with_script(script):
    write({"deploy.sh": script, "all.yaml": dump(workload("edge"), service("edge"), *broker("hub", "edge"))})


@pytest.mark.parametrize("start", ["", "PEER=$(kubectl get cm site -o name)\n", "PEER=$(echo $PEER)\n"])
@pytest.mark.parametrize("tool", ["", "microk8s "])
def test_a_here_document_becomes_a_config_map(start, tool):
    with_script(start + HERE_DOCUMENT + tool + CREATE)
    for value, expected in (("A=1", "--var PEER="), ("PEER=hub", "MOM801"), ("PEER=cloud.example", "No faults")):
        output = run("check", ".", "--engine=graph", "--var", value)[1]
        assert expected in output
        assert "hunter2x" not in output


@pytest.mark.parametrize(
    "script",
    [
        HERE_DOCUMENT + "edit-config >> mosquitto.conf\n" + CREATE,
        HERE_DOCUMENT + CREATE + HERE_DOCUMENT.replace("$PEER", "hub"),
        f"put() {{\n{HERE_DOCUMENT}}}\nput\n{CREATE}PEER=hub\nput\n",
        f"put() {{\n{HERE_DOCUMENT}}}\nput\n{CREATE}PEER=hub\nput\n{CREATE.replace('edge', 'other')}",
        f'if [ -n "$(site)" ]; then PEER=hub; fi\n{HERE_DOCUMENT}{CREATE}',
        HERE_DOCUMENT + "mv mosquitto.conf x\necho listener 1883 > mosquitto.conf\n" + CREATE[:-1] + " --from-file=x",
    ],
)
def test_an_unread_here_document_is_reported(script):
    with_script(f"PEER=cloud.example\n{script}")
    assert verdict(check()).startswith("Incomplete")


@pytest.mark.parametrize(("state", "expected"), [("running", GAP), ("stopped", [])])
def test_a_patch_that_starts_a_mirror_is_reported(state, expected):
    patch = f'[{{"op": "replace", "path": "/spec/mirrors/0/sourceConnector/state", "value": "{state}"}}]'
    write({"b.yaml": dump(*broker("edge", "cloud.example")), "back.sh": f"kubectl patch kmm2 m \\\n -p '{patch}'"})
    assert codes(check()) == expected
