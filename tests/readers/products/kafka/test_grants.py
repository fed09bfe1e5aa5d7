"""Tests the grants that match no topic, and the topics and users that belong to no cluster."""

import pytest

from tests.readers.products.kafka.strimzi_clusters import acl, resource, secured, topic, user
from tests.readers.products.kafka.strimzi_mirrors import mirror_maker
from tests.support.repositories import check, write

pytestmark = pytest.mark.usefixtures("repository")

TOPICS = topic("parcels.scanned") + topic("parcels.sorted")
IMPOSSIBLE, RESPELT, IDLE = "grant-impossible", "grant-misses-topic", "grant-without-topic"
MISSING, MISSPELT = "cluster-label-missing", "cluster-misspelt"
CHART = "apiVersion: v2\nname: extra\nversion: 1.0.0\n"


def findings():
    return check(ignore=["MOM505"]).findings


def reasons():
    return sorted(finding.reason for finding in findings() if finding.code in ("MOM805", "MOM808"))


def prefix(name, *operations, **fields):
    return acl(name, *operations, pattern="prefix", **fields)


@pytest.mark.parametrize(
    ("acls", "expected"),
    [
        ([acl("parcels.scanned", "Read"), prefix("parcels.", "Write"), acl("*", "Describe")], []),
        ([acl("parcels.*", "Read"), acl("parcels.*", "Describe")], [IMPOSSIBLE]),
        ([prefix("*", "Read")], [IMPOSSIBLE]),
        ([acl("parcels.scanned, parcels.sorted", "All", type="deny")], [IMPOSSIBLE]),
        ([acl("${TOPIC}", "Read"), acl("$(stage).parcels", "Read"), acl("a b", "Read", kind="group")], []),
        ([prefix("parcels-", "All")], [RESPELT]),
        ([acl("ParcelsScanned", "All")], [RESPELT]),
        ([prefix("parcels-", "All"), prefix("parcels.", "Read")], []),
        ([prefix("parcel-", "All")], []),
        ([acl("invoices", "Read")], [IDLE]),
        ([acl("invoices", "Read", type="deny"), acl("__consumer_offsets", "Read")], []),
        ([acl("invoices", "Read"), prefix("inv", "Create")], []),
        ([prefix("inv", "Read"), acl("invoices", "Create")], []),
        ([acl("invoices", "Read"), acl("", "Create", kind="cluster")], []),
        ([acl("invoices", "Read"), "${MORE}"], []),
        ([acl(name, "Read") for name in ("invoices", "refunds", "returns", "parcels.scaned")], [IDLE]),
    ],
)
def test_a_grant_matches_nothing_in_three_cases(acls, expected):
    write({"all.yaml": secured() + TOPICS + user("tracker", *acls)})
    assert reasons() == expected


def test_an_impossible_name_is_an_error_and_a_near_one_shows_the_topic():
    grants = acl("parcels.*", "Read"), acl("parcels.scaned", "Read")
    write({"kafka.yaml": secured(), "topics.yaml": TOPICS, "user.yaml": user("tracker", *grants)})
    impossible, idle = findings()
    assert (impossible.severity, idle.severity) == ("error", "warning")
    assert (idle.file, [related.file for related in idle.related]) == ("user.yaml", ["topics.yaml"])


@pytest.mark.parametrize(
    ("cluster", "expected"),
    [
        (secured(super_users=["tracker"]), []),
        (secured(authorization={"type": "custom", "supportsAdminApi": True}), []),
        (secured(authorization=None), ["acls-without-authorisation"]),
    ],
    ids=["super user", "custom", "none"],
)
def test_grants_without_effect_are_not_judged(cluster, expected):
    write({"all.yaml": cluster + TOPICS + user("tracker", acl("parcels.*", "Read"), acl("invoices", "Read"))})
    assert reasons() == expected


@pytest.mark.parametrize(("super_users", "expected"), [([], []), (["CN=admin"], [IDLE])])
def test_a_super_user_does_not_count_as_a_creator(super_users, expected):
    users = user("tracker", acl("invoices", "Read")) + user("admin", acl("*", "All"), login="tls")
    write({"all.yaml": secured(super_users=super_users) + TOPICS + users})
    assert reasons() == expected


@pytest.mark.parametrize(
    "files",
    [
        {"chart/Chart.yaml": CHART, "chart/templates/topic.yaml": topic("{{ .Values.name }}")},
        {"chart/Chart.yaml": CHART, "chart/templates/user.yaml": user("{{ .Values.name }}")},
        {"more/kustomization.yaml": "resources: [t.yaml]\nnamePrefix: in\n", "more/t.yaml": topic("voices")},
        {"more/topic.yaml": topic("invoices")},
        {"more/kustomization.yaml": "resources: [t.yaml]\n", "more/t.yaml": topic("invoices")},
        {"mirror.yaml": mirror_maker("live", "bus")},
        {"main/mirror.yaml": mirror_maker("live", "bus")},
    ],
    ids=["topic template", "user template", "renamed", "folder", "kustomization", "mirror", "near mirror"],
)
def test_other_input_may_supply_the_topic(files):
    write({"main/all.yaml": secured() + TOPICS + user("tracker", acl("invoices", "Read")), **files})
    # The mirror has no login, so the cluster refuses it.
    assert reasons() == (["peer-refuses"] if any("mirror" in name for name in files) else [])


def test_environments_are_kept_apart():
    overlay = "resources: [../base{}]\n".format
    write({
        "base/all.yaml": secured() + TOPICS + user("tracker", acl("invoices", "Read")),
        "base/kustomization.yaml": "resources: [all.yaml]\n",
        "dev/kustomization.yaml": overlay(", topic.yaml"),
        "dev/topic.yaml": topic("invoices"),
        "prod/kustomization.yaml": overlay(""),
    })  # fmt: skip
    assert reasons() == [IDLE]


def test_a_patch_makes_the_grants_unknown():
    patch = "patches: [{path: patch.yaml}]\nresources: [all.yaml]\n"
    text = secured() + TOPICS + user("tracker", acl("parcels.*", "Read"), cluster="")
    write({"kustomization.yaml": patch, "all.yaml": text, "patch.yaml": user("tracker")})
    assert reasons() == []


def test_without_the_cluster_only_near_names_count():
    names = "invoices", "parcels.scaned", "parcels-sorted", "parcels.*"
    write({"all.yaml": TOPICS + user("tracker", *(acl(name, "Read") for name in names))})
    assert reasons() == [IMPOSSIBLE, RESPELT, IDLE]


def test_terraform_roots_share_topics_and_grants():
    provider = 'provider "kafka" {\n  bootstrap_servers = ["b1.bus.example:9094"]\n}\n'
    module = """variable "topics" {}
resource "kafka_acl" "read" {
  for_each                     = toset(var.topics)
  resource_name                = each.value
  resource_type                = "Topic"
  resource_pattern_type_filter = "Prefixed"
  acl_principal                = "User:CN=tracker"
  acl_host                     = "*"
  acl_operation                = "Read"
  acl_permission_type          = "Allow"
}
"""
    declared = 'resource "kafka_topic" "{0}" {{\n  name = "{0}.new"\n  replication_factor = 3\n}}\n'.format
    call = 'module "tracker" {\n  source = "../reader"\n  topics = ["parcels-", "invoices."]\n}\n'
    write({
        "reader/main.tf": module,
        "topics/main.tf": provider + declared("parcels") + declared("invoices"),
        "users/main.tf": provider + call,
    })  # fmt: skip
    (finding,) = findings()
    assert (finding.reason, finding.file, finding.data["user"]) == (RESPELT, "users/main.tf", "tracker")


def hosted(*granted):
    """Return a root module with four topics and their grants, and further grants."""
    names = [f"parcels.{word}" for word in ("scanned", "sorted", "loaded", "lost")]
    blocks = ['provider "kafka" {\n  bootstrap_servers = ["b1.bus.example:9094"]\n}\n']
    blocks += [f'resource "kafka_topic" "t{number}" {{\n  name = "{name}"\n}}\n' for number, name in enumerate(names)]
    blocks += [
        f'resource "kafka_acl" "a{number}" {{\n  resource_name = "{name}"\n  resource_type = "Topic"\n'
        '  acl_host = "*"\n'
        '  acl_principal = "User:tracker"\n  acl_operation = "Read"\n  acl_permission_type = "Allow"\n}\n'
        for number, name in enumerate([*names, *granted])
    ]
    return "".join(blocks)


REMOTE = 'module "more" {\n  source = "git::https://git.example/topics.git"\n}\n'


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "doubts"),
    [
        (hosted("kafka_topic.t0.name"), ["the topic is created outside this repository"]),
        (hosted("var.topic") + REMOTE, ["the topic is created outside this repository"]),
        (hosted("parcels.returned"), ["the topic is created outside this repository"]),
        (hosted("parcels.scaned") + REMOTE, ["a module or file that was not read declares the topic"]),
        (hosted("parcels.returned") + REMOTE, []),
        (hosted("parcels.returned", "parcels.weighed"), []),
        (hosted("billing.invoices"), []),
    ],
    ids=["reference", "variable", "own prefix", "slip", "module", "shared prefix", "other prefix"],
)
def test_a_grant_on_a_hosted_cluster_names_its_doubt(text, doubts):
    write({"main.tf": text})
    warnings = [finding for finding in findings() if finding.severity != "note"]
    assert [(finding.severity, finding.help.partition("unless ")[2]) for finding in warnings] == [
        ("warning", doubt) for doubt in doubts
    ]


@pytest.mark.parametrize(
    ("label", "expected"),
    [
        ("", [MISSING]),
        ("main-buss", [MISSPELT]),
        ("mainbus", [MISSPELT]),
        ("main-bus", []),
        ("main-bus2", []),
        ("main-bug", []),
        ("archive", []),
        ("${CLUSTER}", []),
    ],
)
def test_a_label_must_name_a_cluster(label, expected):
    write({"cluster/kafka.yaml": secured("main-bus"), "app/all.yaml": user("a", cluster=label) + topic("t", label)})
    assert reasons() == expected * 2


def test_a_stray_topic_gives_one_finding():
    write({"all.yaml": secured() + TOPICS + topic("invoices", "bsu") + user("tracker", acl("invoices", "Read"))})
    assert reasons() == [MISSPELT]


@pytest.mark.parametrize(
    ("label", "files"),
    [
        ("", {"kustomization.yaml": "resources: [all.yaml]\ncommonLabels: {strimzi.io/cluster: bus}\n"}),
        ("", {"kustomization.yaml": "resources: [all.yaml]\nlabels: [{pairs: {strimzi.io/cluster: bus}}]\n"}),
        ("", {"operator.yaml": "env:\n- name: STRIMZI_LABELS\n  value: team=parcels\n"}),
        ("", {"sync.yaml": "spec:\n  commonMetadata:\n    labels: {strimzi.io/cluster: bus}\n"}),
        ("buss", {"other/kafka.yaml": secured("buss")}),
        ("buss", {"chart/Chart.yaml": CHART, "chart/templates/k.yaml": resource("Kafka", "{{ .Values.name }}", {})}),
    ],
)
@pytest.mark.slow
def test_other_input_may_make_a_label_right(label, files):
    write({"all.yaml": secured() + user("tracker", cluster=label), **files})
    assert reasons() == []
