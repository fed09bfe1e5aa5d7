"""Stack updates have the effects that CloudFormation's resource schemas and its manual give them."""

import pytest

from tests.deployments.changes.effects.histories import check_change, effects_in

pytestmark = pytest.mark.slow

HEAD = """\
Parameters:
  Stage: {Type: String}
Conditions:
  Never: !Equals [a, b]
  Live: !Equals [!Ref Stage, live]
Resources:
  Bucket: {Type: AWS::S3::Bucket}
"""
RETAIN, KEEP_OLD = "DeletionPolicy: Retain", "UpdateReplacePolicy: Retain"


def queue(properties="", attribute="", logical_id="Jobs"):
    return f"  {logical_id}:\n    Type: AWS::SQS::Queue\n    Properties: {{{properties}}}\n    {attribute}\n"


def broker(mode):
    properties = f"BrokerName: bus, EngineType: RABBITMQ, DeploymentMode: {mode}"
    return queue(properties).replace("SQS::Queue", "AmazonMQ::Broker")


def staged(name):
    return f"QueueName: !Sub '${{Stage}}-{name}'"


CASES = {
    "name": (queue("QueueName: a"), queue("QueueName: b"), "MOM843 error"),
    "name with a parameter": (queue(staged("a")), queue(staged("b")), "MOM843 error"),
    "first name": (queue(), queue(staged("a")), "MOM843 error"),
    "name that may be equal": (queue("QueueName: live-a"), queue(staged("a")), "MOM848 note"),
    "other function": (queue(staged("a")), queue("QueueName: !Join ['-', [!Ref Stage, a]]"), ""),
    "retained replacement": (queue(), queue("FifoQueue: true", KEEP_OLD), "MOM846 note"),
    "replacement despite DeletionPolicy": (queue("", RETAIN), queue("FifoQueue: true", RETAIN), "MOM843 error"),
    "base that AWS refused": (queue("QueueName: a.fifo"), queue("QueueName: a.fifo, FifoQueue: true"), ""),
    "replacement under one name": (broker("SINGLE_INSTANCE"), broker("CLUSTER_MULTI_AZ"), "MOM842 error"),
    "logical id": (queue(), queue(logical_id="Work"), "MOM843 error"),
    "logical id under one name": (queue(staged("a")), queue(staged("a"), "", "Work"), "MOM842 error"),
    "retained logical id": (queue("", RETAIN), queue("", RETAIN, "Work"), "MOM846 note"),
    "policy that comes too late": (queue(), queue("", RETAIN, "Work"), "MOM843 error"),
    "removal": (queue(), "", "MOM844 error"),
    "removal despite UpdateReplacePolicy": (queue("", KEEP_OLD), "", "MOM844 error"),
    "unknown policy": (queue("", "DeletionPolicy: !If [Live, Retain, Delete]"), "", "MOM848 note"),
    "false condition": (queue(), queue("", "Condition: Never"), "MOM844 error"),
    "open condition": (queue(), queue("", "Condition: Live"), "MOM848 note"),
    "retention": (queue(), queue("MessageRetentionPeriod: 60"), "MOM847 error"),
    "timeout": (queue(), queue("VisibilityTimeout: 90"), ""),
    "key": (queue(), queue("KmsMasterKeyId: alias/jobs"), "MOM848 note"),
    "broken file": (queue(), queue("["), "MOM848 note"),
}


@pytest.fixture(autouse=True)
def _in_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize(("old", "new", "effect"), CASES.values(), ids=CASES)
@pytest.mark.sample(8)
def test_the_effect_of_an_edit(old, new, effect):
    assert ", ".join(effects_in(check_change({"stack.yaml": HEAD + old}, {"stack.yaml": HEAD + new}))) == effect


def test_a_renamed_template_keeps_its_stack():
    assert effects_in(check_change({"a.yaml": HEAD + queue()}, {"a.yaml": None, "b.yaml": HEAD + queue()})) == []


def test_a_parent_renames_the_queue_of_a_nested_stack():
    parent = (
        "Resources:\n  Inner:\n    Type: AWS::CloudFormation::Stack\n"
        "    Properties: {TemplateURL: inner.yaml, Parameters: {Stage: test}}\n"
    )
    before = {"outer.yaml": parent, "inner.yaml": HEAD + queue(staged("a"))}
    (finding,) = check_change(before, {"outer.yaml": parent.replace("test", "live")}).findings
    assert "from `test-a` to `live-a`" in finding.message


def test_a_serverless_service_is_a_stack():
    service = (
        "service: shop\nprovider: {name: aws}\ncustom: {queue: jobs}\nresources:\n  Resources:\n    Jobs:\n"
        "      Type: AWS::SQS::Queue\n      Properties:\n        QueueName: ${self:custom.queue}\n"
    )
    report = check_change({"serverless.yml": service}, {"serverless.yml": service.replace("jobs", "work")})
    assert effects_in(report) == ["MOM843 error"]


def test_discard_accepts_a_replacement():
    edits = {"stack.yaml": HEAD + queue("FifoQueue: true"), "topology.yaml": "momlint: 1\nchanges: {discard: [Jobs]}\n"}
    assert check_change({"stack.yaml": HEAD + queue()}, edits).findings == []
