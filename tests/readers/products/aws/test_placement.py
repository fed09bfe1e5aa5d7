"""Tests the providers of Terraform resources, and the references to the outputs of remote modules."""

from __future__ import annotations

import json

import pytest

from momlint.readers.formats.resource_sets import ResourceSet
from momlint.readers.products.aws.packaging.catalogue import PlacementSettings, placement_of
from tests.support.repositories import check, write

pytestmark = pytest.mark.usefixtures("repository")

ROLE = "arn:aws:iam::111122223333:role/deploy"
TOPIC = 'resource "aws_sns_topic" "orders" {\n  display_name = %s\n}\n'
QUEUES = """
module "queue" {
  source   = "terraform-aws-modules/sqs/aws"
  for_each = toset(["a", "b"])
  name     = each.key
}
module "spare" {
  source = "terraform-aws-modules/sqs/aws"
  count  = 2
}
module "site" {
  source = "./site"
}
locals {
  arns = { for key, queue in module.queue : key => queue.queue_arn }
}
"""
SITE = 'module "spare" {\n  source = "terraform-aws-modules/sqs/aws"\n}\noutput "queue" {\n  value = module.spare\n}\n'


@pytest.fixture
def read(monkeypatch):
    """Return a function that writes files, and returns the generic resources in them by address."""

    def resources_in(files):
        found = {}
        monkeypatch.setattr(
            ResourceSet, "pass_to", lambda self, _adapter: found.update({own.address: own for own in self.resources})
        )
        write(files)
        check()
        return found

    return resources_in


def test_each_resource_has_the_settings_of_its_provider(read):
    main = f"""
        provider "aws" {{
          region  = "eu-west-1"
          profile = "shop"
        }}
        provider "aws" {{
          alias               = "audit"
          region              = var.region
          allowed_account_ids = ["111122223333"]
          assume_role {{
            role_arn = "{ROLE}"
          }}
        }}
        resource "aws_sns_topic" "plain" {{}}
        resource "aws_sns_topic" "moved" {{
          region = "us-east-1"
        }}
        module "site" {{
          source    = "./site"
          providers = {{ aws = aws.audit }}
        }}
        """
    found = read({"main.tf": main, "site/main.tf": SITE + TOPIC % "null"})
    audit = PlacementSettings("${region}", ROLE, "", ("111122223333",))
    assert {address: placement_of(resource) for address, resource in found.items()} == {
        "aws_sns_topic.plain": PlacementSettings("eu-west-1", "", "shop", ()),
        "aws_sns_topic.moved": PlacementSettings("us-east-1", "", "shop", ()),
        "module.site.aws_sns_topic.orders": audit,
        "module.site.spare": audit,
    }


def test_a_plan_gives_the_settings_of_a_provider(read):
    topic = {"address": "aws_sns_topic.orders", "mode": "managed", "type": "aws_sns_topic", "name": "orders"}
    expressions = {"region": {"references": ["var.region"]}, "assume_role": [{"role_arn": {"constant_value": ROLE}}]}
    plan = {
        "format_version": "1.2",
        "variables": {"region": {"value": "eu-west-1"}},
        "planned_values": {"root_module": {"resources": [{**topic, "values": {"name": "orders"}}]}},
        "configuration": {
            "provider_config": {"aws": {"name": "aws", "expressions": expressions}},
            "root_module": {"resources": [{**topic, "provider_config_key": "aws"}]},
        },
    }
    found = read({"plan.json": json.dumps(plan)})
    assert placement_of(found["aws_sns_topic.orders"]) == PlacementSettings("eu-west-1", ROLE, "", ())


@pytest.mark.parametrize(
    ("expression", "address"),
    [
        ('module.queue["a"].queue_arn', "module.queue.a"),
        ("local.arns.b", "module.queue.b"),
        ("element(module.spare[*].queue_arn, 1)", "module.spare.1"),
        ('lookup(module.spare[0], "queue_arn", "")', "module.spare.0"),
        ("try(module.site.queue.queue_arn, null)", "module.site.spare"),
    ],
)
def test_an_output_of_a_remote_module_starts_with_its_address(read, expression, address):
    found = read({"main.tf": QUEUES + TOPIC % expression, "site/main.tf": SITE})
    assert found["aws_sns_topic.orders"].attributes["display_name"] == f"${{{address}.queue_arn}}"
    assert found[address].type == "module"
