"""Tests the examples of the rules about changes, and what accepts or raises their findings."""

import pytest

from momlint.findings.catalogue import load_rules
from tests.deployments.changes.effects.histories import check_change, edit, removed, topic
from tests.support.repositories import check, codes

pytestmark = pytest.mark.slow

PROVIDER = 'provider "kafka" { bootstrap_servers = ["log.shop.example:9092"] }\n'
OTHER = topic("other", '"other"')


@pytest.fixture(autouse=True)
def working_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def discard(name="orders", deployment="."):
    return f"momlint: 1\ndeployment: {deployment}\nchanges:\n  discard: [{name}]\n"


@pytest.mark.parametrize(
    "rule", [rule for rule in load_rules() if rule.family == "changes"], ids=lambda rule: rule.code
)
@pytest.mark.every_case
def test_the_wrong_example_has_the_finding_and_the_corrected_one_has_none(rule):
    assert codes(check_change(rule.files(rule.base), rule.files(rule.bad))) == [f"{rule.code} {rule.severity}"]
    edit(rule.files(rule.good))
    assert codes(check(base="HEAD")) == []


@pytest.mark.parametrize(
    "edits", [{}, {"topology.yaml": "\n" + discard()}, {"topology.yaml": None, "shop.mom.yaml": discard()}]
)
def test_an_entry_of_the_base_accepts_no_later_loss(edits):
    report = check_change({"main.tf": topic(), "topology.yaml": discard()}, {"main.tf": topic("b"), **edits})
    assert codes(report) == ["MOM841 error"]


def test_a_misspelt_entry_is_unused_only_with_a_base():
    report = check_change(topic(), {"main.tf": topic("b"), "topology.yaml": discard("ordres")})
    assert [finding.code for finding in report.findings] == ["MOM841", "MOM109"]
    assert codes(check()) == []


def test_an_entry_accepts_no_refusal():
    protected = topic(partitions=1, more="lifecycle { prevent_destroy = true }")
    assert codes(check_change(topic(), {"main.tf": protected, "topology.yaml": discard()})) == ["MOM842 error"]


def test_an_entry_covers_only_its_own_deployment():
    files = ("dev/main.tf", "prod/main.tf")
    edits = dict.fromkeys(files, topic("b")) | {"topology.yaml": discard(deployment="dev")}
    assert [finding.file for finding in check_change(dict.fromkeys(files, topic()), edits).findings] == ["prod/main.tf"]


def test_an_entry_covers_only_its_own_variant():
    files = ("dev.tfvars", "prod.tfvars")
    before = dict.fromkeys(files, "n = 6\n") | {"main.tf": 'variable "n" {}\n' + topic(partitions="var.n")}
    edits = dict.fromkeys(files, "n = 1\n") | {"topology.yaml": discard(deployment="{path: ., name: dev.tfvars}")}
    assert [finding.file for finding in check_change(before, edits).findings] == ["prod.tfvars"]


def test_a_comment_counts_only_in_the_change_that_adds_it():
    comment = "  # momlint: ignore[MOM841]"
    assert codes(check_change(topic(), topic(partitions=f"4{comment}"))) == []
    assert codes(check()) == []
    assert codes(check_change({}, topic(partitions=f"2{comment}"))) == ["MOM841 error"]


def test_the_advised_removed_block_has_no_finding():
    assert codes(check_change(topic() + OTHER, OTHER + removed("kafka_topic.a"))) == []


USERS = {
    "topology.yaml": 'momlint: 1\ndeployment: .\ntopics:\n  orders: {publishers: ["*"], subscribers: ["*"]}\n',
    "compose.yaml": "services:\n  shop:\n    image: shop\n    environment:\n"
    "      KAFKA_BOOTSTRAP_SERVERS: log.shop.example:9092\n      KAFKA_TOPIC: orders\n",
}


@pytest.mark.parametrize("rest", [OTHER, ""], ids=["one of two", "the last"])
@pytest.mark.parametrize("file", USERS)
def test_removing_a_store_that_is_still_named_is_an_error(file, rest):
    report = check_change({"main.tf": PROVIDER + topic() + rest, file: USERS[file]}, PROVIDER + rest)
    (finding,) = (finding for finding in report.findings if finding.code == "MOM844")
    assert finding.severity == "error"
    assert file in [place.file for place in finding.related]


def still_named(report):
    (finding,) = (finding for finding in report.findings if finding.code == "MOM844")
    return "still names it" in finding.message


def test_a_use_that_goes_with_the_last_store_does_not_count():
    before = {"main.tf": PROVIDER + topic(), "compose.yaml": USERS["compose.yaml"]}
    report = check_change(before, {"main.tf": PROVIDER, "compose.yaml": USERS["compose.yaml"].replace("orders", "x")})
    assert not still_named(report)


def test_a_client_that_has_left_the_broker_uses_none_of_its_stores():
    before = {"main.tf": PROVIDER + topic(), "compose.yaml": USERS["compose.yaml"]}
    moved = USERS["compose.yaml"].replace("KAFKA_BOOTSTRAP_SERVERS: log.shop.example:9092", "RABBITMQ_HOST: mq.example")
    assert not still_named(check_change(before, {"main.tf": PROVIDER, "compose.yaml": moved}))


def test_a_file_with_only_discards_covers_its_folder():
    before = {"eu/main.tf": PROVIDER + topic(), "us/main.tf": PROVIDER + topic()}
    edits = dict.fromkeys(before, PROVIDER) | {"eu/topology.yaml": "momlint: 1\nchanges: {discard: [orders]}\n"}
    report = check_change(before, edits)
    assert [(finding.code, finding.file) for finding in report.findings] == [("MOM844", "us/main.tf")]
    assert report.summary.complete


def test_a_variable_with_a_scope_decides_an_unchecked_edit():
    edits = {"shop/main.tf": 'variable "n" {}\n' + topic(partitions="var.n")}
    assert codes(check_change({"shop/main.tf": topic()}, edits)) == ["MOM848 note"]
    assert codes(check(base="HEAD", variables={"n@shop": "1"})) == ["MOM841 error"]
