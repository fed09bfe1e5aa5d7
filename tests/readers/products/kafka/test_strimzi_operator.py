"""The reader's verdict about Strimzi's resources is what its operators do with them.

The expected values come from runs of Strimzi 1.4, and from its source and its list of Kafka versions.
"""

import re
from pathlib import Path

import pytest

from tests.deployments.changes.effects.histories import check_change
from tests.readers.products.kafka.strimzi_clusters import acl
from tests.readers.products.kafka.strimzi_sites import (
    APPLICATION,
    DESIGN,
    EAST,
    FILES,
    SOURCE_USER,
    WEST,
    WORKER,
    cluster,
    edited,
    pool,
    pools,
    topic,
    user,
)
from tests.support.repositories import check, codes, run, verdict, write

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("repository")]
REQUIREMENT = "momlint: 1\ndeployment: .\ntopics:\n  orders: {publishers: [east], subscribers: [east]}\n"
OUTER = "kafka.east.example.com:9094"
OTHER_NAMESPACE = edited("east/kustomization.yaml", "bus", "shop")
READ_ONLY = edited("east/users.yaml", "'Read', 'Write'", "'Read'")


def checked(edits):
    write(FILES | edits)
    return check()


def assert_one(report, code, line):
    assert codes(report) == [code]
    (finding,) = report.findings
    assert line in Path(finding.file).read_text().splitlines()[finding.span.start.line - 1]


def target_user(*acls):
    return {"west/users.yaml": user("pull-target", "west", *WORKER, *acls)}


def application(*acls):
    return {"east/users.yaml": user("shop", "east", *acls) + SOURCE_USER}


NO_ALTER = target_user(acl("east.orders", "Write", "Create"))
UNDECLARED_COPY = {"west/topics.yaml": topic("audit", "west")}
THREE_PARTITIONS = {"east/topics.yaml": topic("orders", "east", 3)}
ACROSS_ZONES = {
    "topology.yaml": DESIGN.replace("subscribers: [east]", "subscribers: [west], arrives_as: east.orders")
    + "failures: {tolerate: {zones: 1}}\n"
}


def workers_in(zones):
    template = pool("any", "west", zones).partition("  template:")[2]
    return {"west/mirror.yaml": f"{WEST['west/mirror.yaml']}  template:{template}"}


def one_worker(files):
    return files | {"west/mirror.yaml": (WEST | files)["west/mirror.yaml"].replace("replicas: 2", "replicas: 1")}


def annotated(file, name, annotation):
    return edited(
        file, f"metadata: {{name: {name}", f"metadata: {{annotations: {{strimzi.io/{annotation}}}, name: {name}"
    )


def paused(file, name, value="true"):
    return MIRRORED | annotated(file, name, f'pause-reconciliation: "{value}"')


def trusting(secret):
    return edited("west/mirror.yaml", "east-cluster-ca-cert", secret)


MIRRORED = {"topology.yaml": ACROSS_ZONES["topology.yaml"].partition("failures:")[0]}
NO_AUTHORITY = edited(
    "west/mirror.yaml", 'trustedCertificates: [{secretName: east-cluster-ca-cert, pattern: "*.crt"}]', ""
)
OWN_CERTIFICATE = "configuration: {brokerCertChainAndKey: {secretName: public, certificate: crt, key: key}, "
NORTH = {
    file.replace("west", "north"): text.replace("west", "north")
    .replace("east.orders", "west.east.orders")
    .replace("kafka.east.", "kafka.west.")
    .replace("east-cluster", "west-cluster")
    .replace("alias: east", "alias: west")
    .replace("Pattern: orders", "Pattern: east[.]orders")
    for file, text in WEST.items()
}
RELAYED = NORTH | {
    "west/users.yaml": WEST["west/users.yaml"] + user("pull-source", "west", acl("east.orders", "Read")),
    "topology.yaml": ACROSS_ZONES["topology.yaml"]
    .replace("[east, west]", "[east, west, north]")
    .replace("[orders]}", "[orders]}, {from: west, to: north, topics: [east.orders]}")
    .replace("[west], arrives_as: ", "[north], arrives_as: west."),
}
MISTAKES = {
    "workers in one zone": (ACROSS_ZONES | workers_in("west-a"), "MOM855 error", "west-a"),
    "one worker": (one_worker(ACROSS_ZONES), "MOM855 error", "replicas: 1"),
    "one worker for two zones": (
        one_worker(ACROSS_ZONES | workers_in("west-a, west-b")),
        "MOM855 error",
        "replicas: 1",
    ),
    "workers of a middle hop in one zone": (RELAYED | workers_in("west-a"), "MOM855 error", "west-a"),
    "authority of the target": (trusting("west-cluster-ca-cert"), "MOM855 error", "west-cluster"),
    "authority of the users": (trusting("east-clients-ca-cert"), "MOM855 error", "east-clients"),
    "no authority": (NO_AUTHORITY, "MOM855 error", "tls: {}"),
    "paused connector": (edited("west/mirror.yaml", "{config:", "{state: paused, config:"), "MOM855 error", "paused"),
    "paused mirror": (paused("west/mirror.yaml", "pull"), "MOM816 note", "pause"),
    "paused cluster": (paused("east/cluster.yaml", "east"), "MOM816 note", "pause"),
    "paused topic": (paused("east/topics.yaml", "orders"), "MOM816 note", "pause"),
    "paused copy": (paused("west/topics.yaml", "east.orders"), "MOM816 note", "pause"),
    "paused application": (paused("east/users.yaml", "shop"), "MOM816 note", "pause"),
    "paused user of a mirror": (paused("east/users.yaml", "pull-source"), "MOM816 note", "pause"),
    "paused without a design": (
        paused("east/cluster.yaml", "east") | {"topology.yaml": REQUIREMENT},
        "MOM816 note",
        "pause",
    ),
    "retired topic": (annotated("east/topics.yaml", "orders", 'managed: "false"'), "MOM816 note", "managed"),
    "no user may write": (READ_ONLY, "MOM803 error", "orders"),
    "no user may write, without a design": (READ_ONLY | {"topology.yaml": REQUIREMENT}, "MOM803 warning", "orders"),
    "writing is denied": (application(*APPLICATION, acl("*", "Write", type="deny")), "MOM803 error", "deny"),
    "misspelt grant": (application(acl("ordres", "Read", "Write")), "MOM803 error", "ordres"),
    "user without a login": (
        {"east/users.yaml": FILES["east/users.yaml"].replace("  authentication: {type: tls}\n", "", 1)},
        "MOM808 warning",
        "shop",
    ),
    "login without a certificate": (
        edited("west/mirror.yaml", ", certificateAndKey: {secretName: pull-target, certificate: crt, key: key}", ""),
        "MOM813 error",
        "authentication",
    ),
    "mirror without Alter": (NO_ALTER, "MOM830 warning", "east.orders"),
    "Alter is denied": (
        target_user(acl("east.", "All", pattern="prefix"), acl("*", "Alter", type="deny")),
        "MOM830 warning",
        "east.",
    ),
    "smaller copy without Alter": (NO_ALTER | THREE_PARTITIONS, "MOM830 error", "east.orders"),
    "nobody creates the copy": (UNDECLARED_COPY, "MOM830 warning", "east.orders"),
    "copied login may not read": (
        OTHER_NAMESPACE | {"east/users.yaml": user("pull-source", "east", acl("orders", "Describe"))},
        "MOM855 error",
        "pull-source",
    ),
    "Service of another site": (
        edited("west/mirror.yaml", OUTER, "east-kafka-bootstrap.bus.svc:9093"),
        "MOM855 error",
        "east-kafka-bootstrap",
    ),
    "Service of the outer listener": (
        edited("west/mirror.yaml", OUTER, "east-kafka-outer-bootstrap:9094"),
        "MOM855 error",
        "east-kafka-outer-bootstrap",
    ),
    "internal listener under the outer name": (edited("west/mirror.yaml", ":9094", ":9093"), "MOM855 error", "example"),
    "zone that the design lacks": (edited("east/pools.yaml", "[east-c]", "[east-d]"), "MOM855 error", "east-d"),
    "other zones in one cluster": (edited("east/pools.yaml", "[east-", "[north-"), "MOM855 error", "north-a"),
}


@pytest.mark.parametrize(("edits", "code", "line"), MISTAKES.values(), ids=MISTAKES)
@pytest.mark.sample(8)
def test_a_mistake_gives_one_finding_at_its_line(edits, code, line):
    report = checked(edits)
    assert_one(report, code, line)
    assert not verdict(report).startswith("Proved")


INTERNAL = edited("west/mirror.yaml", OUTER, "east-kafka-bootstrap:9093")
RIGHT = {
    "unedited": {},
    "workers in two zones": ACROSS_ZONES | workers_in("west-a, west-b"),
    "two workers in any zone": ACROSS_ZONES,
    "one worker if no zone may fail": one_worker(MIRRORED),
    "one worker that no topic needs": one_worker({"topology.yaml": DESIGN + "failures: {tolerate: {zones: 1}}\n"}),
    "workers in one zone that may not fail": workers_in("west-a"),
    "workers of a middle hop in two zones": RELAYED | workers_in("west-a, west-b"),
    "renamed copy of the authority": trusting("source-authority"),
    "public certificate": NO_AUTHORITY | edited("east/cluster.yaml", "configuration: {", OWN_CERTIFICATE),
    "resumed mirror": paused("west/mirror.yaml", "pull", "false"),
    "paused mirror that no route needs": paused("west/mirror.yaml", "pull") | {"topology.yaml": DESIGN},
    "paused user that no route needs": paused("east/users.yaml", "pull-source") | {"topology.yaml": DESIGN},
    "super user": READ_ONLY | edited("east/cluster.yaml", "type: simple", "type: simple, superUsers: [CN=root]"),
    "prefix grant": application(acl("ord", "All", pattern="prefix")),
    "mirror creates the copy": UNDECLARED_COPY | target_user(acl("east.orders", "Write", "Alter", "Create")),
    "mirror creates any topic": UNDECLARED_COPY
    | target_user(acl("east.orders", "Write", "Alter"), acl("kafka-cluster", "Create", kind="cluster")),
    "mirror enlarges the copy": THREE_PARTITIONS,
    "a namespace for each site": OTHER_NAMESPACE,
    "no sites": INTERNAL | {"topology.yaml": DESIGN.replace(' site: "{site}",', "")},
    "one Kubernetes cluster": INTERNAL | {"kustomization.yaml": "resources: [east, west]\n"},
    "exported Service": edited("west/mirror.yaml", OUTER, "east-kafka-bootstrap.bus.svc.clusterset.local:9094"),
    "a further zone to choose from": edited("east/pools.yaml", "[east-c]", "[east-c, east-d]"),
    "the nodes' own names for all zones": edited("east/pools.yaml", "[east-", "[eu-1")
    | edited("west/pools.yaml", "[west-", "[us-1"),
}


@pytest.mark.parametrize("edits", RIGHT.values(), ids=RIGHT)
@pytest.mark.sample(4)
def test_right_resources_are_proved(edits):
    report = checked(edits)
    assert codes(report) == []
    assert verdict(report).startswith("Proved")


TEMPLATE = user("{{ .Values.name }}", "east", acl("orders", "Write"))
UNSHOWN_USERS = {
    "only the mirror has a user": {"east/users.yaml": SOURCE_USER},
    "a template has a user": READ_ONLY | {"teams/templates/user.yaml": TEMPLATE},
}


@pytest.mark.parametrize("edits", UNSHOWN_USERS.values(), ids=UNSHOWN_USERS)
def test_a_right_is_assumed_unless_the_files_show_all_users(edits):
    report = checked(edits)
    assert "MOM803" not in {finding.code for finding in report.findings}
    assert "other-logins" in report.proof.assumed


def test_a_mirror_between_sites_needs_copied_secrets_and_no_shared_kubernetes_cluster():
    assumed = checked({}).proof.assumed
    assert "copied-secrets" in assumed
    assert "one-kubernetes-cluster" not in assumed


NO_NAME = (
    "patches:\n  - {target: {kind: Kafka}, patch: '[{op: remove, path: /spec/kafka/listeners/1/configuration}]'}\n"
)
WRITTEN = {
    "no name in the certificate": ("overlays/east/kustomization.yaml", "patches:\n", NO_NAME),
    "other name at the listener": ("base/east/east.yaml", "east.east.internal", "other.internal"),
    "other name in the mirror": ("base/west/mirrors/east-to-west.yaml", "east.east.internal", "other.internal"),
    "other authority": ("base/west/mirrors/east-to-west.yaml", "Name: east-cluster-ca-cert", "Name: other"),
    "no user for the mirror": ("base/east/east.yaml", "name: link-east-to-west-at-east", "name: other"),
    "no application may write": ("base/east/east.yaml", "[Read, Write, Create, Describe, ", "[Read, "),
}


@pytest.mark.parametrize(("file", "old", "new"), WRITTEN.values(), ids=WRITTEN)
def test_a_written_folder_has_all_users_and_listeners(file, old, new):
    write({"topology.yaml": DESIGN.replace("deployment: .\ndesign: true\n", "")})
    assert run("render", "topology.yaml", "--to", "strimzi", "-o", "deploy")[0] == 0
    path = Path("deploy", file)
    assert old in path.read_text()
    path.write_text(path.read_text().replace(old, new))
    report = check()
    assert [code.split()[1] for code in codes(report)] == ["error"]
    if new == "other.internal":
        assert_one(report, "MOM855 error", new)


def test_an_overlay_that_dials_an_unknown_name_is_no_error():
    write({"topology.yaml": DESIGN.replace("deployment: .\ndesign: true\n", "")})
    assert run("render", "topology.yaml", "--to", "strimzi", "-o", "deploy")[0] == 0
    patch = "[{op: replace, path: /spec/mirrors/0/source/bootstrapServers, value: lb.example.com:9094}]"
    overlay = Path("deploy/overlays/west/kustomization.yaml")
    overlay.write_text(f"{overlay.read_text()}  - {{target: {{kind: KafkaMirrorMaker2}}, patch: '{patch}'}}\n")
    assert {code.split()[1] for code in codes(check())} == {"note"}


def test_a_written_folder_has_the_zones_of_its_design():
    write({"topology.yaml": DESIGN.replace("deployment: .\ndesign: true\n", "")})
    assert run("render", "topology.yaml", "--to", "strimzi", "-o", "deploy")[0] == 0
    for path in Path("deploy/base").glob("*/*st.yaml"):
        path.write_text(path.read_text().replace("values: [", "values: [other-"))
    assert codes(check()) == ["MOM855 error", "MOM855 error"]


TWO_PATHS = """\
momlint: 1
routing: {product: kafka}
brokers:
  "{c}-{z}": {for_each: {c: [shop, relay, lake], z: [a, b, c, d, e]}, cluster: "{c}", zone: "{z}"}
links:
  - {from: shop, to: lake, kind: identity, topics: [orders]}
  - {from: shop, to: relay, kind: identity, topics: [orders]}
  - {from: relay, to: lake, kind: identity, topics: [orders]}
topics:
  orders: {publishers: [shop], subscribers: [lake], replicas: 5, duplicates: allow}
failures: {tolerate: {zones: 2}}
"""


@pytest.mark.parametrize(
    ("direct", "relayed", "errors"), [("a", "b", 2), ("a", "a, b", 2), ("a", "b, c", 0), ("a, b", "a, c", 0)]
)
def test_the_tolerated_zones_must_not_hold_a_mirror_of_each_path(direct, relayed, errors):
    write({"topology.yaml": TWO_PATHS})
    assert run("render", "topology.yaml", "--to", "strimzi", "-o", "deploy")[0] == 0
    for name, zones in {"shop-to-lake": direct, "relay-to-lake": relayed}.items():
        path = Path(f"deploy/base/production/mirrors/{name}.yaml")
        text, count = re.subn(r"values: \[.*\]", f"values: [{zones}]", path.read_text())
        assert count == 1
        path.write_text(text)
    report = check()
    assert codes(report) == ["MOM855 error"] * errors
    assert verdict(report).startswith("Proved") == (errors == 0)


@pytest.mark.parametrize(("direct", "relayed", "errors"), [(1, 1, 2), (2, 2, 2), (1, 3, 0), (3, 1, 0)])
def test_one_path_needs_more_workers_than_the_tolerated_zones(direct, relayed, errors):
    write({"topology.yaml": TWO_PATHS})
    assert run("render", "topology.yaml", "--to", "strimzi", "-o", "deploy")[0] == 0
    for name, workers in {"shop-to-lake": direct, "relay-to-lake": relayed}.items():
        path = Path(f"deploy/base/production/mirrors/{name}.yaml")
        assert "replicas: 3" in path.read_text()
        path.write_text(path.read_text().replace("replicas: 3", f"replicas: {workers}"))
    report = check()
    assert codes(report) == ["MOM855 error"] * errors
    assert verdict(report).startswith("Proved") == (errors == 0)


def test_a_mirror_may_share_the_only_zone_of_a_relay():
    """The loss of that zone stops the path in any case. The other path must survive it, and one further zone."""
    brokers = '  "relay-{n}": {for_each: {n: [1, 2, 3, 4, 5]}, cluster: relay, zone: a}\nlinks:'
    write({"topology.yaml": TWO_PATHS.replace("shop, relay, lake", "shop, lake").replace("links:", brokers)})
    assert run("render", "topology.yaml", "--to", "strimzi", "-o", "deploy")[0] == 0
    assert verdict(check()).startswith("Proved")
    path = Path("deploy/base/production/mirrors/shop-to-lake.yaml")
    path.write_text(re.sub(r"values: \[.*\]", "values: [b]", path.read_text()))
    assert_one(check(), "MOM855 error", "[b]")


def test_the_workers_beside_a_target_without_zones_stay_up_with_it():
    write(
        {"topology.yaml": TWO_PATHS.replace("shop, relay, lake", "shop, relay").replace("links:", "  lake: {}\nlinks:")}
    )
    assert run("render", "topology.yaml", "--to", "strimzi", "-o", "deploy")[0] == 0
    assert verdict(check()).startswith("Proved")


def test_a_retired_topic_does_not_make_durable_idle():
    design = DESIGN.replace("replicas: 3", "replicas: 3, durable: true") + "failures: {tolerate: {zones: 1}}\n"
    report = checked(annotated("east/topics.yaml", "orders", 'managed: "false"') | {"topology.yaml": design})
    assert {finding.code for finding in report.findings} == {"MOM816"}
    assert any("strimzi.io/managed" in finding.help for finding in report.findings)


# -- The operator's release --------------------------------------------------------------------------------------------

INSTALLERS = {
    "Flux": """\
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: operator}
spec: {chart: {spec: {chart: strimzi-kafka-operator, version: "RELEASE"}}}
""",
    "Argo CD": """\
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: operator}
spec: {source: {repoURL: "https://strimzi.io/charts/", chart: strimzi-kafka-operator, targetRevision: "RELEASE"}}
""",
    "Deployment": """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: operator}
spec:
  template:
    spec:
      containers:
        - {name: operator, image: "quay.io/strimzi/operator:RELEASE", args: [/opt/strimzi/bin/cluster_operator_run.sh]}
""",
}
SCRIPT = "helm install operator strimzi/strimzi-kafka-operator \\\n  --version 1.4.0\n"


def refusals(version, files):
    write({"bus/cluster.yaml": cluster("east").replace("4.4.0", version) + pools("east")} | files)
    return [code for code in codes(check()) if code.startswith("MOM813")]


def installing(release, installer="Flux", file="operators/strimzi.yaml"):
    return {file: INSTALLERS[installer].replace("RELEASE", release)}


VERSIONS = {
    **{name: ("4.2.0", installing("1.4.0", name), ["MOM813 error"]) for name in INSTALLERS},
    "too new": ("4.4.0", installing("1.3.1"), ["MOM813 error"]),
    "supported": ("4.2.0", installing("1.3.1"), []),
    "script": ("4.2.0", {"install.sh": SCRIPT}, ["MOM813 warning"]),
    "no operator": ("4.2.0", {}, []),
    "range of releases": ("4.2.0", installing("1.x"), []),
    "later release": ("4.2.0", installing("9.0.0"), []),
    "second operator": ("4.2.0", installing("1.4.0") | installing("1.3.1", file="operators/old.yaml"), []),
    "operator of another cluster": ("4.2.0", installing("1.4.0") | {"operators/trial.yaml": cluster("trial")}, []),
    "older than the API version": ("3.9.1", {}, ["MOM813 error"]),
}


@pytest.mark.parametrize(("version", "files", "expected"), VERSIONS.values(), ids=VERSIONS)
@pytest.mark.sample(6)
def test_a_known_operator_refuses_other_versions_of_kafka(version, files, expected):
    assert refusals(version, files) == expected


@pytest.mark.parametrize(("fields", "expected"), [("", ["MOM813 error"]), ("\n  image: shop/mirror:7", [])])
def test_the_version_of_a_mirror_only_selects_its_image(fields, expected):
    mirror = WEST["west/mirror.yaml"].replace("replicas: 2", f"replicas: 2\n  version: 4.2.0{fields}")
    assert refusals("4.4.0", installing("1.4.0") | {"bus/mirror.yaml": mirror}) == expected


# -- Changes -----------------------------------------------------------------------------------------------------------

ONE_SITE = EAST | {"east/users.yaml": user("shop", "east", acl("*", "All"))}
UNGUARDED = edited("east/cluster.yaml", ", delete.topic.enable: false", "")
NO_TOPIC = {"east/topics.yaml": topic("audit", "east")}
RETIRED = edited("east/topics.yaml", "name: orders,", 'name: orders, annotations: {strimzi.io/managed: "false"},')
RENAMED = {"east/topics.yaml": topic("sales", "east").replace("spec: {", "spec: {topicName: orders, ")}
SHORT_LIVED = edited("east/topics.yaml", "spec: {", "spec: {config: {retention.ms: 9}, ")


def with_pool(roles, replicas=1):
    return {"east/pools.yaml": pools("east") + pool("more", "east", "east-d", roles, replicas)}


CHANGES = {
    "removed topic": (UNGUARDED, NO_TOPIC, "MOM844 error"),
    "removed topic under the guard": ({}, NO_TOPIC, "MOM846 warning"),
    "removed topic with a new guard": (UNGUARDED, NO_TOPIC | {"east/cluster.yaml": cluster("east")}, "MOM844 error"),
    "removed guard": ({}, UNGUARDED, "MOM847 error"),
    "removed guard and topic": ({}, UNGUARDED | NO_TOPIC, "MOM844 error, MOM847 error"),
    "new guard": (UNGUARDED, {"east/cluster.yaml": cluster("east")}, ""),
    "renamed resource": (UNGUARDED, RENAMED, "MOM843 error"),
    "renamed resource under the guard": ({}, RENAMED, "MOM842 error"),
    "retired topic": (UNGUARDED, RETIRED, ""),
    "removed after its retirement": (UNGUARDED | RETIRED, NO_TOPIC, ""),
    "renamed after its retirement": (RETIRED, RENAMED, ""),
    "managed again with a shorter retention": (RETIRED, SHORT_LIVED, "MOM847 error"),
    "adopted with a shorter retention": (
        RETIRED,
        edited("east/topics.yaml", "spec: {", "spec: {config: {retention.ms: 9}, ", RENAMED),
        "MOM847 error",
    ),
    "other zone": ({}, edited("east/pools.yaml", "[east-c]", "[east-d]"), "MOM843 error"),
    "further zone": ({}, edited("east/pools.yaml", "[east-c]", "[east-d, east-c]"), ""),
    "fewer zones": (
        edited("east/pools.yaml", "[east-c]", "[east-c, east-d]"),
        {"east/pools.yaml": pools("east")},
        "MOM848 note",
    ),
    "new brokers": ({}, with_pool("broker"), ""),
    "new controller": ({}, with_pool("controller"), "MOM842 error"),
    "broker becomes a controller": (with_pool("broker"), with_pool("broker, controller"), "MOM842 error"),
    "more controllers in a pool": (with_pool("controller", 2), with_pool("controller", 4), "MOM842 error"),
    "removed pool": (with_pool("broker"), {"east/pools.yaml": pools("east")}, "MOM844 error"),
    "removed pool without nodes": (with_pool("broker", 0), {"east/pools.yaml": pools("east")}, ""),
    "renamed pool": ({}, edited("east/pools.yaml", "name: east-c", "name: third"), "MOM843 error"),
    "renamed controllers, with the loss accepted": (
        {},
        edited("east/pools.yaml", "name: east-c", "name: third")
        | {"topology.yaml": "momlint: 1\nchanges: {discard: [east-c]}\n"},
        "MOM842 error",
    ),
    "renamed cluster": (
        {},
        {file: text.replace(": east}", ": main}") for file, text in ONE_SITE.items()},
        "MOM843 error",
    ),
}


@pytest.mark.parametrize(("before", "edits", "expected"), CHANGES.values(), ids=CHANGES)
@pytest.mark.sample(10)
def test_the_findings_of_a_change(before, edits, expected):
    assert ", ".join(codes(check_change(ONE_SITE | before, edits))) == expected


def test_a_new_controller_is_reported_at_its_role():
    assert_one(check_change(ONE_SITE, with_pool("controller")), "MOM842 error", "[controller]")


PARTITIONS = {
    "only at the source": (UNDECLARED_COPY, THREE_PARTITIONS, "MOM830 error"),
    "at both ends": ({}, THREE_PARTITIONS | {"west/topics.yaml": topic("east.orders", "west", 3)}, "MOM830 warning"),
    "of another topic": (
        UNDECLARED_COPY | {"east/topics.yaml": topic("orders", "east") + topic("audit", "east")},
        {"east/topics.yaml": topic("orders", "east") + topic("audit", "east", 3)},
        "MOM830 warning",
    ),
}


@pytest.mark.parametrize(("before", "edits", "expected"), PARTITIONS.values(), ids=PARTITIONS)
def test_further_partitions_stall_a_mirror_without_alter(before, edits, expected):
    found = codes(check_change(EAST | WEST | NO_ALTER | before, edits))
    assert [code for code in found if not code.endswith("note")] == [expected]
