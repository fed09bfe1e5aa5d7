"""Checks Amazon MQ networks in CloudFormation templates."""

import base64
import json
import random
from pathlib import Path

import pytest

from momlint.findings import OWN_FAULT
from tests.readers.formats.token_mutation import mutated
from tests.support.budget import seeds
from tests.support.paths import CHECKOUT
from tests.support.repositories import check, codes, inspect, run, verdict, write

pytestmark = pytest.mark.usefixtures("repository")
EXAMPLE = (CHECKOUT / "examples/formats/cloudformation/network.yaml").read_text()
CLEAN = EXAMPLE.replace('Default: "false"', 'Default: "true"')
ENDPOINT = "!Select [0, !GetAtt Hub.OpenWireEndpoints]"
SECTIONS = """Conditions:
  Merged: !And [!Equals [!Ref Conduit, "true"], !Not [!Equals [a, b]]]
  Never: !Not [!Condition Merged]
  Maybe: !Equals [!Ref Password, ""]
  Loop: !Not [!Condition Loop]
Mappings: {Ports: {wire: {tls: 61617}}}
"""


def text_at(finding):
    start = finding.span.start
    return Path(finding.file).read_text().split("\n")[start.line - 1][start.column - 1 :]


def test_a_finding_points_into_the_xml():
    write({"stack.yaml": EXAMPLE})
    assert [(finding.code, text_at(finding)) for finding in check().findings] == [("MOM804", '${Conduit}"/>')]
    assert "No faults found" in run("check", "--var", "Conduit=true", ".")[1]


@pytest.mark.parametrize(
    "endpoint",
    [
        ENDPOINT,
        '!Sub "ssl://${Hub}-1.mq.${AWS::Region}.amazonaws.com:61617"',
        '!Join ["", ["failover:(", !Join [",", !GetAtt [Hub, OpenWireEndpoints]], ")"]]',
        f"!If [Merged, {ENDPOINT}, other]",
        f'!Join [":", [ssl, !Select [1, !Split [":", {ENDPOINT}]], !FindInMap [Ports, wire, tls]]]',
    ],
)
def test_functions(endpoint):
    write({"stack.template": CLEAN.replace(ENDPOINT, endpoint) + SECTIONS})
    (deployment,) = inspect(".")
    assert deployment["complete"]
    assert [(link["from"], link["to"]) for link in deployment["links"]] == [("Shop", "Hub"), ("Hub", "Shop")]


@pytest.mark.parametrize(
    ("old", "new", "reason"),
    [
        (ENDPOINT, "!ImportValue hub-uri", "`hub-uri`"),
        (ENDPOINT, "ssl://b-12ab-1.mq.eu-west-1.amazonaws.com:61617", "assigned this host name"),
        (ENDPOINT, "!If [Loop, a, b]", "64 levels"),
        (ENDPOINT, "!Select [9, [a]]", "`Fn::Select`"),
        (ENDPOINT, "[", "not valid YAML"),
        ("Id: !Ref Uplink", "Id: c-1234", "a resource outside this template"),
        ("  ShopUplink:\n", "  ShopUplink:\n    Condition: Maybe\n", "`Password`"),
    ],
)
def test_unknown_input(old, new, reason):
    write({"stack.yaml": CLEAN.replace(old, new) + SECTIONS})
    report = check()
    assert verdict(report).startswith("Incomplete")
    assert any(reason in finding.message for finding in report.findings)


def test_a_false_condition_removes_an_association():
    write({"stack.yaml": CLEAN.replace("  ShopUplink:\n", "  ShopUplink:\n    Condition: Never\n") + SECTIONS})
    assert verdict(check()).startswith("Nothing to prove")


XML = '<broker>\n<networkConnector password="hunter2x" uri="static:(ssl://hub:1)" networkTTL="many"/></broker>'
ENCODED = base64.b64encode(XML.encode()).decode()


def as_json(data):
    return json.dumps(
        {"Resources": {"C": {"Type": "AWS::AmazonMQ::Configuration", "Properties": {"Data": data}}}}, indent=1
    )


@pytest.mark.parametrize(("data", "start"), [({"Fn::Base64": XML}, "many"), (ENCODED, '"C"')])
def test_json_and_its_secrets(data, start):
    write({"stack.json": as_json(data)})
    report, output = check(), run("check", ".")[1]
    assert codes(report) == ["MOM813 error"]
    assert text_at(report.findings[0]).startswith(start)
    assert "hunter2x" not in output
    assert ENCODED[:20] not in output


@pytest.mark.slow
@pytest.mark.parametrize("files", [{"stack.yaml": EXAMPLE}, {"stack.json": as_json({"Fn::Base64": {"Fn::Sub": XML}})}])
def test_mutations_cause_no_internal_error(files):
    for seed in seeds(25):
        write(mutated(files, random.Random(seed)))
        report = check()
        assert all("no topology or broker" in failure for failure in report.failures), seed
        assert all(finding.code != OWN_FAULT for finding in report.findings), seed
