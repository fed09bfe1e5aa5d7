"""The severity of a missing grant, and the condition keys that AWS's guides settle."""

import pytest

from momlint.readers.products.aws.model import AwsService, Entity
from momlint.readers.products.aws.policies import IamRequest, condition_holds
from tests.readers.products.aws.deployments import Deployment
from tests.support.repositories import check, codes, write

ERROR, WARNING = ["MOM803 error"], ["MOM803 warning"]
OUTPUT = 'output "target" {\n  value = %s.ledger.arn\n}\n'
PROVIDER = 'provider "aws" {\n  region = "eu-west-2"\n}\n'
QUEUE_CALL = "sqs set-queue-attributes --queue-url $URL --attributes"


def unadmitted(kind, form="terraform"):
    deployment = Deployment()
    deployment.subscribe(deployment.store("topic", "orders"), deployment.add(kind, "ledger"))
    return deployment.files(form)


@pytest.mark.usefixtures("repository")
@pytest.mark.parametrize(
    ("kind", "files", "expected"),
    [
        ("queue", {"deploy.sh": f"aws {QUEUE_CALL} Policy=$POLICY\n"}, WARNING),
        ("queue", {"deploy.sh": f"aws {QUEUE_CALL} VisibilityTimeout=60\n"}, ERROR),
        ("queue", {"local.sh": f"awslocal {QUEUE_CALL} Policy=$POLICY\n"}, ERROR),
        ("queue", {"deploy.sh": "aws lambda add-permission --function-name ledger\n"}, ERROR),
        ("function", {"ci.yml": "script:\n  - aws lambda \\\n    add-permission --function-name ledger\n"}, WARNING),
        ("function", {"grant.py": "client.add_permission(FunctionName=name)\n"}, WARNING),
        ("function", {"grant.ts": "await client.send(new AddPermissionCommand(input));\n"}, WARNING),
        ("function", {"stack.ts": "other.addPermission('Invoke', {principal});\n"}, ERROR),
        ("function", {"deployer.json": '{"Action": ["lambda:AddPermission"]}'}, ERROR),
        ("function", {"README.md": "Run `aws lambda add-permission`.\n"}, ERROR),
        ("queue", {"outputs.tf": OUTPUT % "aws_sqs_queue"}, WARNING),
        ("queue", {"outputs.tf": OUTPUT % "aws_sqs_queue" + PROVIDER}, ERROR),
        ("queue", {"outputs.tf": 'output "topic" {\n  value = aws_sns_topic.orders.arn\n}\n'}, ERROR),
    ],
)
def test_a_missing_grant_is_a_warning_only_if_something_unread_could_give_it(kind, files, expected):
    write(unadmitted(kind) | files)
    report = check()
    assert codes(report) == expected
    assert report.findings[0].help.startswith("unless ") == (expected == WARNING)


@pytest.mark.usefixtures("repository")
@pytest.mark.parametrize(("transform", "expected"), [("AWS::LanguageExtensions", ERROR), ("AddGrants", WARNING)])
def test_a_macro_may_give_a_grant(transform, expected):
    write({"template.yaml": f"Transform: {transform}\n{unadmitted('queue', 'yaml')['template.yaml']}"})
    assert [code for code in codes(check()) if code.startswith("MOM803")] == expected


@pytest.mark.usefixtures("repository")
@pytest.mark.parametrize(("export", "expected"), [("", ERROR), (", Export: {Name: sender}", WARNING)])
def test_others_may_attach_a_policy_to_an_exported_role(export, expected):
    deployment = Deployment()
    deployment.rule("till", None, {"source": ["till"]}, deployment.store("queue", "ledger"), deployment.role("sender"))
    outputs = f"Outputs:\n  Role: {{Value: !Ref sender{export}}}\n"
    write({"template.yaml": deployment.files("yaml")["template.yaml"] + outputs})
    assert codes(check()) == expected


ACCOUNT = "${account}"
QUEUE = Entity("queue", None, "ledger", "ledger", f"arn:aws:sqs:eu-west-2:{ACCOUNT}:ledger")
ROLE, TOPIC = f"arn:aws:iam::{ACCOUNT}:role/worker", f"arn:aws:sns:eu-west-2:{ACCOUNT}:orders"
BY_SERVICE = IamRequest(
    "sns.amazonaws.com", "kms:Decrypt", "", ACCOUNT, AwsService("sns.amazonaws.com"), TOPIC, "", QUEUE
)
BY_ROLE = IamRequest(ROLE, "kms:Decrypt", "", ACCOUNT, role=ROLE, encrypted=QUEUE)


@pytest.mark.parametrize(
    ("operator", "key", "value", "of_service", "of_role"),
    [
        ("Bool", "aws:SecureTransport", False, False, False),
        ("Bool", "aws:PrincipalIsAWSService", "true", True, False),
        ("StringEquals", "aws:PrincipalServiceName", "sns.amazonaws.com", True, False),
        ("StringEquals", "aws:PrincipalOrgID", "o-1", False, None),
        ("StringEquals", "aws:PrincipalOrgID", "${var.organisation}", False, True),
        ("StringNotEqualsIfExists", "aws:PrincipalOrgID", "o-1", True, None),
        ("ForAnyValue:StringNotLike", "aws:PrincipalOrgPaths", "o-1/*", False, None),
        ("StringEquals", "aws:SourceOrgID", "${var.organisation}", True, None),
        ("StringNotEquals", "aws:sourceVpce", "vpce-1", True, None),
        ("Null", "aws:SourceAccount", "false", True, None),
        ("StringEquals", "aws:SourceOwner", ACCOUNT, None, None),
        ("StringEqualsIfExists", "aws:SourceOwner", ACCOUNT, True, None),
        ("ArnLike", "aws:PrincipalArn", "arn:aws:iam::*:role/work*", None, True),
        ("StringEquals", "kms:CallerAccount", ACCOUNT, False, True),
        ("StringEquals", "kms:ViaService", "sqs.${region}.amazonaws.com", True, True),
        ("StringLike", "kms:ViaService", "sqs.*.amazonaws.com", True, True),
        ("StringEquals", "kms:ViaService", "sns.eu-west-2.amazonaws.com", None, False),
        ("StringEquals", "kms:ViaService", "s3.eu-west-2.amazonaws.com", False, False),
        ("ArnEquals", "kms:EncryptionContext:aws:sqs:arn", QUEUE.arn, True, True),
        ("StringEquals", "aws:ResourceTag/team", "shop", None, None),
        ("DateGreaterThan", "aws:CurrentTime", "2020-01-01", None, None),
    ],
)
def test_a_condition_key(operator, key, value, of_service, of_role):
    conditions = {operator: {key: value}}
    assert (condition_holds(conditions, BY_SERVICE), condition_holds(conditions, BY_ROLE)) == (of_service, of_role)
