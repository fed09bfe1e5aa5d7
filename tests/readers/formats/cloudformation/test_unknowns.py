"""Tests that unknown CloudFormation and ECS input changes the verdict only where it can reach a broker."""

import json
from random import Random

import pytest

from momlint.readers.formats.allow_lists import allow_lists
from tests.readers.formats.terraform.insertions import inserted
from tests.readers.formats.unlisted import assert_decides, assert_irrelevant, unlisted_name, verdict_of
from tests.support.budget import seeds

#: ``#path`` marks the places that can reach a link, and ``#aside`` those that cannot. ``Conduit=false`` duplicates.
TEMPLATE = """
#path
Parameters:
  Conduit:
    Type: String
    Default: "true"
    #path
  Size:
    Type: Number
    Default: 1
    #aside
Resources:
  Logs:
    Type: AWS::S3::Bucket
    #aside
    Properties:
      BucketName: logs
      #aside
  Hub:
    Type: AWS::AmazonMQ::Broker
    #path
  Shop:
    Type: AWS::AmazonMQ::Broker
    Properties:
      Configuration: {Id: !Ref Uplink}
      #path
  Uplink:
    Type: AWS::AmazonMQ::Configuration
    Properties:
      #path
      Data: !Base64
        Fn::Sub:
          - |
            <broker><networkConnectors>
              <networkConnector uri="static:(${Hub})" duplex="true" conduitSubscriptions="${Conduit}"/>
            </networkConnectors></broker>
          - Hub: !Select [0, !GetAtt Hub.OpenWireEndpoints]
"""
STACK = {"stack.yaml": TEMPLATE}
FORMS = ["%s: true", "%s: {a: b}"]


@pytest.mark.parametrize("seed", seeds(5))
def test_an_unlisted_key_on_the_path_to_a_link_decides(seed):
    assert_decides(STACK, inserted(STACK, "#path", seed, FORMS))


@pytest.mark.parametrize("seed", seeds(3))
def test_an_unlisted_key_elsewhere_is_irrelevant(seed):
    assert_irrelevant(STACK, inserted(STACK, "#aside", seed, FORMS))


def appended(text):
    return {"stack.yaml": TEMPLATE + text}


def parameters(name, value):
    return json.dumps([{"ParameterKey": name, "ParameterValue": value}], indent=2)


NESTED = "Resources:\n  Child:\n    Type: AWS::CloudFormation::Stack\n    Properties:\n      TemplateURL: %s\n"
CASES = [
    ({"prod.json": parameters("Conduit", "false")}, "Incomplete"),
    ({"prod.json": parameters("Conduit", "true")}, "Proved"),
    ({"prod.json": parameters("Size", "2")}, "Proved"),
    ({"prod.json": '{"Parameters": {"Conduit": "false"}}'}, "Incomplete"),
    ({"prod.json": '["Size=2", "Conduit=false"]'}, "Incomplete"),
    ({"up.sh": "aws cloudformation deploy --parameter-overrides Size=2 Conduit=$CONDUIT"}, "Incomplete"),
    ({"samconfig.toml": 'parameter_overrides = "Conduit=\\"false\\""'}, "Incomplete"),
    ({"parent.yaml": NESTED % "stack.yaml" + "      Parameters: {Conduit: 'false'}"}, "Incomplete"),
    ({"parent.yaml": NESTED % "other.yaml" + "      Parameters: {Conduit: 'false'}"}, "Proved"),
    (appended("Transform: AWS::Serverless-2016-10-31"), "Proved"),
    (appended("Transform: [AWS::LanguageExtensions, Rewrite]"), "Incomplete"),
    (appended("  Fn::Transform: {Name: AWS::Include}"), "Incomplete"),
    (appended("  Fn::ForEach::B: [X, [a], {'B${X}': {Type: AWS::AmazonMQ::Broker}}]"), "Incomplete"),
    (appended("  Fn::ForEach::B: [X, [a], {'B${X}': {Type: AWS::S3::Bucket}}]"), "Proved"),
    (appended("  Setup: {Type: Custom::Setup, Properties: {Broker: !Ref Hub}}"), "Incomplete"),
    (appended("  Setup: {Type: Custom::Setup, Properties: {Bucket: !Ref Logs}}"), "Proved"),
]


@pytest.mark.slow
@pytest.mark.parametrize(("files", "expected"), CASES)
def test_overrides_and_macros(files, expected):
    assert verdict_of(STACK | files) == expected


def task(syntax, in_task=None, in_broker=None, in_sidecar=None):
    """Return a task with a NATS leaf node and a sidecar, in one of three formats."""
    script = "echo 'leafnodes { remotes [{url: \"nats://hub.example:7422\"}] }' > /n.conf; nats-server -c /n.conf"
    containers = [
        {"name": "nats", "image": "nats", "entryPoint": ["sh", "-c", script], **(in_broker or {})},
        {"name": "logs", "image": "fluent-bit", **(in_sidecar or {})},
    ]
    definition = {"family": "edge", "containerDefinitions": containers, **(in_task or {})}
    if syntax == "tf":
        more = "".join(f"{key} = {json.dumps(value)}\n" for key, value in (in_task or {}).items())
        body = f'family = "edge"\n{more}container_definitions = jsonencode({json.dumps(containers)})'
        return {"main.tf": f'resource "aws_ecs_task_definition" "edge" {{\n{body}\n}}'}
    template = {"Resources": {"Edge": {"Type": "AWS::ECS::TaskDefinition", "Properties": definition}}}
    return {"task.json": json.dumps(definition if syntax == "json" else template)}


@pytest.mark.parametrize("seed", seeds(6))
@pytest.mark.slow
def test_an_unlisted_key_matters_only_in_the_task_or_container_of_a_broker(seed):
    syntaxes = ("json", "tf", "template")
    syntax, key = syntaxes[seed % len(syntaxes)], {unlisted_name(Random(seed)): "x"}
    position = "in_broker" if seed % 2 else "in_task"
    assert_decides(task(syntax), task(syntax, **{position: key}))
    assert_irrelevant(task(syntax), task(syntax, {"cpu": "256"}, {"essential": True}, key))


@pytest.mark.slow
@pytest.mark.parametrize(("section", "shape"), [("task", "TaskDefinition"), ("container", "ContainerDefinition")])
def test_the_lists_classify_every_field_of_the_ecs_api(section, shape):
    members = pytest.importorskip("botocore.session").get_session().get_service_model("ecs").shape_for(shape).members
    assert "cpu" in members
    assert [name for name in members if allow_lists("ecs")[section].find(name.lower()) is None] == []
