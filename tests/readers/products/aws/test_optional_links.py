"""A link that may not exist is judged as if it exists."""

import pytest

from tests.support.repositories import check, codes, verdict, write

pytestmark = pytest.mark.usefixtures("repository")
TEMPLATE = """\
Parameters:
  Stage: {Type: String}
Conditions:
  IsLive: !Equals [!Ref Stage, live]
Resources:
  Orders: {Type: AWS::SNS::Topic}
  Shipping: {Type: AWS::SQS::Queue}
  Subscription:
    Type: AWS::SNS::Subscription
    Condition: IsLive
    Properties: {TopicArn: !Ref Orders, Protocol: sqs, Endpoint: !GetAtt Shipping.Arn}
  Grant:
    Type: AWS::SQS::QueuePolicy
    Properties:
      Queues: [!Ref Shipping]
      PolicyDocument:
        Statement:
          - {Effect: Allow, Principal: {Service: %s.amazonaws.com}, Action: "sqs:SendMessage", Resource: "*"}
"""
TOPOLOGY = "momlint: 1\ndeployment: aws\ntopics:\n  '#': {publishers: [topic/Orders], subscribers: [queue/Shipping]}\n"


def test_a_fault_that_occurs_whenever_the_link_exists_is_reported():
    write({"template.yaml": TEMPLATE % "events"})
    assert codes(check()) == ["MOM803 error"]


def test_a_sound_link_is_proved():
    write({"template.yaml": TEMPLATE % "sns"})
    assert verdict(check()).startswith("Proved")


@pytest.mark.parametrize(("variables", "expected"), [({}, ["MOM816 note"]), ({"Stage": "live"}, [])])
def test_a_requirement_depends_on_whether_the_link_exists(variables, expected):
    write({"aws/template.yaml": TEMPLATE % "sns", "topology.yaml": TOPOLOGY})
    assert codes(check(variables=variables)) == expected
