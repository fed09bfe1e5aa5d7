"""Tests the owner's overlays, and the check of a folder that `render --to strimzi` has written."""

import shutil
import subprocess
from pathlib import Path

import pytest
import yaml

from tests.support.renderers import require_renderers
from tests.tools.compose.designs import commit, contents
from tests.tools.compose.kafka_files import SAFE
from tests.tools.strimzi.designs import (
    FROM_EXTERNAL,
    MIRROR,
    NEEDED_LINES,
    ONE_CLUSTER,
    OVERLAY,
    TWO_SITES,
    delete_line,
    edited,
    render,
    written,
)

ONE_REPLICA = """\
  - target: {kind: KafkaTopic}
    patch: |
      - {op: replace, path: /spec/replicas, value: 1}
"""
BASE = Path("deploy/base/production/main.yaml")


def edit(path, old, new):
    path.write_text(edited(path.read_text(), old, new))


@pytest.mark.slow
def test_the_namespace_storage_class_and_memory_survive_five_changes(run):
    require_renderers()
    written(run, ONE_CLUSTER)
    edit(OVERLAY, "namespace: kafka", "namespace: orders")
    edit(OVERLAY, "# - {op", "- {op")
    own, design = OVERLAY.read_bytes(), ONE_CLUSTER
    audit = f"  audit: {{publishers: [main], subscribers: [main], {SAFE}}}\n"
    for old, new in (
        ("topics:\n", f"topics:\n{audit}"),
        ("partitions: 4", "partitions: 8"),
        ("partitions: 8", "partitions: 8, config: {retention.ms: 14d}"),
        ("brokers:\n", "brokers:\n  kafka-d: {cluster: main, zone: d}\n"),
        (audit, ""),
    ):
        design = edited(design, old, new)
        written(run, design)
    assert OVERLAY.read_bytes() == own
    built = [*yaml.safe_load_all(subprocess.check_output(["kustomize", "build", OVERLAY.parent]))]
    assert {resource["metadata"]["namespace"] for resource in built} == {"orders"}
    pools = [resource["spec"] for resource in built if resource["kind"] == "KafkaNodePool"]
    assert [(pool["storage"]["class"], pool["resources"]["limits"]["memory"]) for pool in pools] == [
        ("fast", "8Gi")
    ] * 4


@pytest.mark.slow
def test_a_colleague_gets_the_same_bytes(run, monkeypatch):
    subprocess.run(["git", "init", "--quiet", "mine"], check=True)
    monkeypatch.chdir("mine")
    written(run, TWO_SITES)
    commit()
    subprocess.run(["git", "clone", "--quiet", ".", "../theirs"], check=True)
    changed = edited(TWO_SITES, '["orders.*"]', "[orders.new]")
    written(run, changed)
    mine = contents()
    monkeypatch.chdir("../theirs")
    written(run, changed)
    assert contents() == mine
    written(run, changed)
    assert contents() == mine


def test_a_patch_that_breaks_a_promise_is_an_error_at_its_line(run):
    written(run, ONE_CLUSTER)
    assert "The deployment matches its design." in run("check", "topology.yaml").out
    OVERLAY.write_text(OVERLAY.read_text() + ONE_REPLICA)
    line = f"--> {OVERLAY}:{len(OVERLAY.read_text().splitlines())}:"
    for path in ("topology.yaml", ".", "deploy"):
        code, output, _ = run("check", path)
        assert (code, line in output) == (1, True), output
    files = contents()
    code, output, _ = render(run, edited(ONE_CLUSTER, "partitions: 4", "partitions: 8"))
    assert (code, line in output, "your settings in `deploy` break it" in output) == (1, True, True), output
    assert contents() == files


#: The external cluster lets the proof assume each link that the files lack.
WITH_EXTERNAL = """\
momlint: 1
routing: {product: kafka}
brokers: {shop: {external: true, hosts: [shop.example]}, lake: {}}
links: [{from: shop, to: lake}]
topics: {orders: {publishers: [shop], subscribers: [lake], arrives_as: shop.orders}}
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("file", "line", "message"),
    [
        ("base/production/lake.yaml", "kind: Kafka\n", "`kind` is missing"),
        ("base/production/lake.yaml", "---\n", "the key `apiVersion` appears twice"),
        ("base/production/lake.yaml", "  labels: {strimzi.io/cluster: lake}\n", "do not show the servers of `lake`"),
        ("base/production/mirrors/shop-to-lake.yaml", "apiVersion: kafka.strimzi.io/v1\n", "`apiVersion` is missing"),
        ("base/production/mirrors/shop-to-lake.yaml", "spec:\n", "`spec` is missing"),
        ("base/production/mirrors/shop-to-lake.yaml", "      status.storage.replication.factor: 1\n", "3 by default"),
        ("base/production/kustomization.yaml", "  - lake.yaml\n", "do not show the servers of `lake`"),
        ("overlays/production/kustomization.yaml", "  - ../../base/production\n", "this file is not deployed"),
    ],
    ids=["kind", "separator", "label", "api-version", "spec", "storage", "file", "base"],
)
def test_a_deleted_line_that_stops_a_resource_withholds_the_proof(run, file, line, message):
    written(run, WITH_EXTERNAL)
    path = Path("deploy", file)
    path.write_text(path.read_text().replace(line, "", 1))
    code, output, _ = run("check", "topology.yaml")
    assert (code != 0, message in " ".join(output.split())) == (True, True), output


@pytest.mark.slow
@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("    pod:\n", "has no field `affinity` at this level"),
        ("              - matchExpressions:\n", "has no field `key` at this level"),
        ('                  - {key: topology.kubernetes.io/zone, operator: In, values: ["a"]}\n', "no node accepts"),
    ],
    ids=["pod", "term", "expression"],
)
def test_a_broken_affinity_is_reported_although_no_zone_may_fail(run, line, message):
    written(run, edited(ONE_CLUSTER, "zones: 1", "brokers: 1"))
    assert line in BASE.read_text()
    BASE.write_text(BASE.read_text().replace(line, "", 1))
    assert message in run("check", "topology.yaml").out


@pytest.mark.slow
def test_a_mirror_that_kustomize_or_kubernetes_refuses_has_a_finding_beside_the_deleted_line(run):
    written(run, FROM_EXTERNAL)
    whole = MIRROR.read_text()
    for line, message in NEEDED_LINES.items():
        number = delete_line(MIRROR, line)
        output = run("check", "topology.yaml", "--format", "concise").out
        (finding,) = (row for row in output.splitlines() if row.startswith(str(MIRROR)))
        assert message in finding
        assert number - int(finding.split(":")[1]) in (0, 1), finding
        MIRROR.write_text(whole)


@pytest.mark.slow
def test_one_unknown_field_and_a_repeated_key_of_a_deleted_resource_are_no_faults(run):
    written(run, FROM_EXTERNAL)
    edit(MIRROR, "\n    tls:\n", "\n    tls:\n      type: newer\n")
    topic = "{apiVersion: kafka.strimzi.io/v1, kind: KafkaTopic, metadata: {name: old}, %s}"
    BASE.with_name("old.yaml").write_text(topic % "spec: {replicas: 1, replicas: 3}")
    edit(BASE.with_name("kustomization.yaml"), "resources:\n", "resources:\n  - old.yaml\n")
    assert "the key `replicas` appears twice" in run("check", "topology.yaml").out
    OVERLAY.write_text(OVERLAY.read_text() + f"  - patch: |\n      {topic % '$patch: delete'}\n")
    code, output, _ = run("check", "topology.yaml")
    assert (code, "appears twice" in output, "tls.type" in output) == (0, False, False), output


@pytest.mark.slow
def test_a_further_environment_is_compared_too(run):
    written(run, ONE_CLUSTER)
    overlay = Path(shutil.copytree(OVERLAY.parent, Path("deploy/overlays/staging")), OVERLAY.name)
    edit(overlay, "namespace: kafka", "namespace: staging")
    written(run, ONE_CLUSTER)
    assert run("check", "topology.yaml").code == 0
    overlay.write_text(overlay.read_text() + ONE_REPLICA)
    for code, output, _ in (run("check", "topology.yaml"), render(run)):
        assert (code, f"--> {overlay}:" in output) == (1, True), output


@pytest.mark.slow
def test_the_check_reads_a_component_outside_the_folder(run):
    written(run, ONE_CLUSTER)
    Path("shared").mkdir()
    component = "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\npatches:\n"
    Path("shared/kustomization.yaml").write_text(component + ONE_REPLICA)
    OVERLAY.write_text(OVERLAY.read_text() + "components: [../../../shared]\n")
    code, output, _ = render(run)
    assert (code, "--> shared/kustomization.yaml:6:" in output) == (1, True), output


@pytest.mark.slow
def test_check_asks_for_a_new_render_after_a_change(run):
    written(run, ONE_CLUSTER)
    edit(Path("topology.yaml"), "partitions: 4", "partitions: 8")
    code, output, _ = run("check", "topology.yaml")
    assert (code, "momlint render topology.yaml --to strimzi -o deploy" in output) == (1, True)


@pytest.mark.slow
def test_a_moved_overlay_is_not_written_again(run):
    written(run, ONE_CLUSTER)
    shutil.move(OVERLAY.parent, "deploy/overlays/eu")
    assert "`kubectl apply -k deploy/overlays/eu`" in written(run, ONE_CLUSTER)
    assert not OVERLAY.exists()


@pytest.mark.slow
def test_an_edit_of_the_base_is_never_lost(run):
    written(run, ONE_CLUSTER)
    edit(BASE, "size: 10Gi", "size: 50Gi")
    assert "Kept your edits" in written(run, ONE_CLUSTER)
    code, _, error = render(run, edited(ONE_CLUSTER, "partitions: 4", "partitions: 8"))
    assert (code, "size: 50Gi" in error, f"move your settings to {OVERLAY}" in error) == (2, True, True), error


@pytest.mark.slow
@pytest.mark.parametrize(("first", "second"), [("strimzi", "compose"), ("compose", "strimzi")])
def test_a_folder_has_one_target(run, first, second):
    Path("topology.yaml").write_text(ONE_CLUSTER)
    assert run("render", "topology.yaml", "--to", first, "-o", "deploy").code == 0
    code, _, error = run("render", "topology.yaml", "--to", second, "-o", "deploy")
    assert (code, f"has the files of `--to {first}`" in error) == (2, True)


@pytest.mark.slow
def test_base_accepts_a_rendered_change(run):
    subprocess.run(["git", "init", "--quiet"], check=True)
    written(run, TWO_SITES)
    commit()
    written(run, edited(edited(TWO_SITES, "partitions: 4", "partitions: 8"), '["orders.*"]', "[orders.new]"))
    ran = run("check", "--base", "HEAD")
    assert ran.code == 0, ran.out


@pytest.mark.slow
def test_only_the_chosen_design_of_a_file_is_compared(run):
    broken = "name: draft\n" + edited(ONE_CLUSTER, "replicas: 3", "replicas: 2")
    written(run, f"{broken}---\nname: shop\n{ONE_CLUSTER}", "--topology", "shop")
