"""Knows the common AWS managed policies of senders' roles by name."""

from __future__ import annotations

from momlint.readers.products.aws.model import ANY_GRANT, UNKNOWN_STATEMENT, Statement

_OWN_POLICIES = ":iam::aws:policy/"
#: What each policy allows on every resource, among the actions that a link needs.
_ACTIONS: dict[str, tuple[str, ...]] = {
    "AdministratorAccess": ("*",),
    "AmazonDynamoDBFullAccess": (),
    "AmazonDynamoDBReadOnlyAccess": (),
    "AmazonEventBridgeFullAccess": ("events:PutEvents",),
    "AmazonS3FullAccess": (),
    "AmazonS3ReadOnlyAccess": (),
    "AmazonSESFullAccess": (),
    "AmazonSNSFullAccess": ("sns:Publish",),
    "AmazonSQSFullAccess": ("sqs:*",),
    "AmazonSSMReadOnlyAccess": (),
    "AutoScalingNotificationAccessRole": ("sqs:SendMessage", "sns:Publish"),
    "AWSCodeDeployRole": ("sns:Publish",),
    "AWSCodeDeployRoleForECS": ("sns:Publish", "lambda:InvokeFunction"),
    "AWSLambda_FullAccess": ("lambda:InvokeFunction",),
    "AWSLambdaBasicExecutionRole": (),
    "AWSLambdaDynamoDBExecutionRole": (),
    "AWSLambdaENIManagementAccess": (),
    "AWSLambdaExecute": (),
    "AWSLambdaKinesisExecutionRole": (),
    "AWSLambdaRole": ("lambda:InvokeFunction",),
    "AWSLambdaSQSQueueExecutionRole": ("sqs:ReceiveMessage", "sqs:DeleteMessage", "sqs:GetQueueAttributes"),
    "AWSLambdaVPCAccessExecutionRole": (),
    "AWSXRayDaemonWriteAccess": (),
    "AWSXrayWriteOnlyAccess": (),
    "CloudWatchEventsFullAccess": ("events:PutEvents",),
    "CloudWatchFullAccess": ("sns:Publish",),
    "CloudWatchLambdaInsightsExecutionRolePolicy": (),
    "CloudWatchLogsFullAccess": (),
}


def managed_statement(arn: str) -> Statement:
    """Return a statement for a policy that is declared elsewhere. One of AWS's own is taken to deny nothing."""
    if _OWN_POLICIES not in arn:
        return UNKNOWN_STATEMENT
    actions = _ACTIONS.get(arn.rpartition("/")[2])
    if actions is None:
        return ANY_GRANT
    return {"Effect": "Allow", "Action": [*actions], "Resource": "*"}
