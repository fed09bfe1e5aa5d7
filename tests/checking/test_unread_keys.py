"""An edit that only makes a setting unread is no correction."""

from pathlib import Path

import pytest
import yaml

from tests.readers.products.kafka.mirror_sites import Dialling, dedicated_mirror
from tests.support.repositories import check, write

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("repository")]
TOPOLOGY = """momlint: 1
deployment: .
topics: {grain: {publishers: [east], subscribers: [west], arrives_as: east.grain}}
"""
GRANT = """terraform {
  required_providers {
    kafka = { source = "Mongey/kafka" }
  }
}
provider "kafka" { bootstrap_servers = ["east:9092"] }
resource "kafka_acl" "read" {
  resource_name = "other"
  resource_type = "Topic"
  acl_principal = "User:copier"
  acl_host = "*"
  acl_operation = "All"
  acl_permission_type = "Allow"
}
"""


@pytest.mark.parametrize("similar_word", ["JAAS_FILE", "saas"])
def test_a_missing_right_is_not_blamed_on_the_key_of_the_login(similar_word):
    write(dedicated_mirror(Dialling("east:9094", "SASL_PLAINTEXT"), {"east->west.topics": "grain"}))
    write({"main.tf": GRANT, "topology.yaml": TOPOLOGY})
    project = yaml.safe_load(Path("compose.yaml").read_text())
    project["services"]["east"]["environment"] |= {
        "KAFKA_AUTHORIZER_CLASS_NAME": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "KAFKA_SUPER_USERS": "User:ANONYMOUS",
        "NOTE": similar_word,
    }
    write({"compose.yaml": yaml.safe_dump(project)})
    findings = check().findings
    assert any("may not read" in finding.message for finding in findings)
    assert [finding.file for finding in findings if finding.code == "MOM803"] == ["topology.yaml"]
