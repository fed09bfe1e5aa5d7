"""Edits of a broker's container and volumes. The names of volumes and claims follow the manuals of both platforms."""

from pathlib import Path

import pytest

from tests.deployments.changes.effects.histories import check_change, effects_in, files_in
from tests.deployments.changes.effects.revisions import COMPOSE, importing, queue_entry, resource
from tests.support.verdicts import verdict_lines

pytestmark = pytest.mark.slow

BIKES = files_in(Path(__file__).parents[3] / "journeys/bikes")
MANIFEST = Path("deploy/k8s/rabbitmq.yaml")
RENAMED = BIKES[MANIFEST].replace("name: rabbitmq\nspec:\n  serviceName", "name: broker\nspec:\n  serviceName")


@pytest.fixture(autouse=True)
def _in_folder(tmp_path, monkeypatch):
    (tmp_path / "mill").mkdir()
    monkeypatch.chdir(tmp_path / "mill")


def test_a_renamed_stateful_set_names_the_queues_that_it_leaves():
    finding, *dropped_promises = check_change(BIKES, {MANIFEST: RENAMED, "topology.yaml": None}).findings
    assert {note.code for note in dropped_promises} == {"MOM857"}
    assert (finding.code, finding.severity) == ("MOM843", "error")
    assert RENAMED.splitlines()[finding.span.start.line - 1] == "  name: broker"
    assert "`data-broker-0/mnesia`" in finding.message
    assert "`mailer.receipts`" in finding.message


def test_a_renamed_claim_template_is_refused():
    report = check_change(BIKES, {MANIFEST: BIKES[MANIFEST].replace("name: data", "name: store")})
    assert effects_in(report) == ["MOM842 error"]
    statuses = [(deployment.name, deployment.status) for deployment in report.verdict.deployments]
    assert statuses == [("deploy", "failed"), ("compose.yaml", "proved")]


def test_discard_accepts_the_loss_of_a_broker():
    edits = {MANIFEST: RENAMED, "topology.yaml": "momlint: 1\nchanges:\n  discard: [rabbitmq]\n"}
    # The new topology file has no `deployment`, which gets a note.
    assert [finding.code for finding in check_change(BIKES, edits).findings] == ["MOM857"]


def service(added):
    return COMPOSE.replace("    hostname:", f"    {added}\n    hostname:")


COMPOSE_EDITS = {
    "volume": (COMPOSE.replace("data:", "store:"), "MOM843 error"),
    "volume under its old name": (COMPOSE.replace("data:", "store:").replace("{}", "{name: mill_data}"), ""),
    "external volume": (COMPOSE.replace("{}", "{external: true}"), "MOM843 error"),
    "volume driver": (COMPOSE.replace("{}", "{driver: nfs}"), "MOM848 note"),
    "no volume": (COMPOSE.replace("    - data:/var/lib/rabbitmq\n", ""), "MOM843 error"),
    "mount point": (COMPOSE.replace("/var/lib/rabbitmq", "/var/lib/rabbitmq/mnesia"), "MOM843 error"),
    "no host name": (COMPOSE.replace("    hostname: loom\n", ""), "MOM843 error"),
    "project name": (f"name: shed\n{COMPOSE}", "MOM843 error"),
    "stated project name": (f"name: mill\n{COMPOSE}", ""),
    "service name": (COMPOSE.replace("  loom:", "  frame:"), ""),
    "patch release": (COMPOSE.replace("4.2", "4.2.5"), ""),
    "older release": (COMPOSE.replace("4.2", "3.13"), "MOM848 note"),
    "unknown image": (COMPOSE.replace("rabbitmq:4.2-management", "acme/bus"), "MOM848 note"),
    "restart policy": (service("restart: always"), ""),
}


@pytest.mark.parametrize(("compose", "effect"), COMPOSE_EDITS.values(), ids=COMPOSE_EDITS)
def test_an_edit_of_a_compose_file(compose, effect):
    report = check_change(importing(queues=[queue_entry("warp")]), {"compose.yaml": compose})
    assert {*effects_in(report)} == {effect} - {""}


def test_the_verdict_counts_the_edits():
    edits = importing(service("restart: always"), settings="# A comment\nconsumer_timeout = 9000\n")
    report = check_change(importing(), edits)
    assert [(found.code, found.file, found.span.start.line) for found in report.findings] == [
        ("MOM848", "rabbitmq.conf", 3)
    ]
    assert "  The effect of 1 edit on running brokers and stores is unknown." in verdict_lines(report)


def claim(name="store", size="8Gi", **spec):
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": size}}, **spec}
    return {"claim.yaml": resource("v1", "PersistentVolumeClaim", name, spec)}


def deployment(name="bus", claim_name="store", label="bus", replicas=1):
    mounts = [{"name": "data", "mountPath": "/data"}]
    pod = {
        "containers": [{"name": "nats", "image": "nats:2.10", "args": ["-js", "-sd", "/data"], "volumeMounts": mounts}],
        "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": claim_name}}],
    }
    template = {"metadata": {"labels": {"app": label}}, "spec": pod}
    spec = {"replicas": replicas, "selector": {"matchLabels": {"app": label}}, "template": template}
    return {"bus.yaml": resource("apps/v1", "Deployment", name, spec)}


CLAIM_EDITS = {
    "workload name": (deployment("hub"), ""),
    "selector": (deployment(label="hub"), "MOM842 error"),
    "namespace": ({"bus.yaml": deployment()["bus.yaml"].replace("works", "shop")}, "MOM843 error"),
    "no replicas": (deployment(replicas=0), "MOM848 note"),
    "removed workload": ({"bus.yaml": None}, "MOM844 error"),
    "claim name": (deployment(claim_name="disk") | claim("disk"), "MOM843 error"),
    "removed claim": ({"claim.yaml": None}, "MOM844 error"),
    "moved claim": ({"claim.yaml": None, "disk.yaml": claim()["claim.yaml"]}, ""),
    "smaller claim": (claim(size="1Gi"), "MOM842 error"),
    "equal claim": (claim(size="8192Mi"), ""),
    "larger claim": (claim(size="9Gi"), "MOM848 note"),
    "access mode": (claim(accessModes=["ReadWriteMany"]), "MOM842 error"),
}


@pytest.mark.parametrize(("edits", "effect"), CLAIM_EDITS.values(), ids=CLAIM_EDITS)
def test_an_edit_of_a_deployment_or_its_claim(edits, effect):
    assert ", ".join(effects_in(check_change(deployment() | claim(), edits))) == effect


def test_the_claim_of_another_workload_is_no_broker_storage():
    assert effects_in(check_change(deployment() | claim("db"), claim("db", "1Gi"))) == []


def test_a_first_overlay_may_be_another_environment():
    base = {"base/bus.yaml": deployment()["bus.yaml"], "base/kustomization.yaml": "resources: [bus.yaml]\n"}
    overlay = {"test/kustomization.yaml": "resources: [../base]\ncommonLabels: {stage: test}\n"}
    assert effects_in(check_change(base, overlay)) == ["MOM848 note"]


def test_a_common_label_changes_the_selector():
    base = deployment() | {"kustomization.yaml": "resources: [bus.yaml]\n"}
    labelled = {"kustomization.yaml": "resources: [bus.yaml]\ncommonLabels: {stage: test}\n"}
    assert effects_in(check_change(base, labelled)) == ["MOM842 error"]


def test_a_note_does_not_quote_the_supplier_of_a_password():
    module = (
        'locals { word = "first" }\n\n\nresource "aws_mq_broker" "bus" {\n  broker_name = "bus"\n'
        '  engine_type = "RabbitMQ"\n  user {\n    username = "app"\n    password = local.word\n  }\n}\n'
    )
    (note,) = (found for found in check_change(module, module.replace("first", "second")).findings if found.related)
    assert (note.span.start.line, note.related[0].span.start.line) == (4, 4)


@pytest.mark.parametrize(
    ("folder", "claim_name", "effects"),
    [(".", "", ["MOM848 note"]), ("disks", "store", ["MOM848 note"]), ("disks", "ledger", [])],
)
def test_an_edit_of_a_brokers_persistent_volume_is_named(folder, claim_name, effects):
    def volume(path):
        spec = {"hostPath": {"path": path}, "claimRef": {"name": claim_name}}
        return {f"{folder}/volume.yaml": resource("v1", "PersistentVolume", "disk-1", spec)}

    assert effects_in(check_change(deployment() | claim() | volume("/old"), volume("/new"))) == effects


@pytest.mark.parametrize(
    ("old", "new", "effects"),
    [
        ("./zoo:", "./other:", ["MOM848 note"]),
        (", volumes: ['./zoo:/bitnami']", "", ["MOM848 note"]),
        ("always", "'no'", []),
    ],
)
def test_an_edit_of_zookeeper_is_judged_or_named(old, new, effects):
    compose = (
        "services:\n  zoo: {image: 'bitnami/zookeeper:3.9', restart: always, volumes: ['./zoo:/bitnami']}\n"
        "  log: {image: 'bitnami/kafka:3.6', environment: {KAFKA_CFG_ZOOKEEPER_CONNECT: 'zoo:2181'}}\n"
    )
    report = check_change({"compose.yaml": compose}, {"compose.yaml": compose.replace(old, new)})
    assert effects_in(report) == effects
    assert report.proof.judged_edits + report.proof.unchecked_edits == 1


def test_an_edit_of_a_container_in_terraform_is_named():
    module = (Path(__file__).parents[4] / "examples/formats/ecs/main.tf").read_text()
    report = check_change(module, module.replace("mosquitto:2", "mosquitto:2.1"))
    assert {*effects_in(report)} == {"MOM848 note"}
