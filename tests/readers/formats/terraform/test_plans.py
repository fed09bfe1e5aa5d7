"""Tests of the output of ``terraform show -json``. OpenTofu confirms its shape with the built-in provider."""

from __future__ import annotations

import json
import subprocess
import sys
from functools import partial
from pathlib import Path
from random import Random

import pytest

from momlint.base.access import Access
from momlint.findings import OWN_FAULT
from momlint.readers.formats.resources import Attributes
from momlint.readers.formats.terraform.declarations import ModuleFiles, load
from momlint.readers.formats.terraform.evaluation import RootEvaluation
from momlint.readers.formats.terraform.modules import Module, ModuleInvocation
from momlint.readers.formats.terraform.plans import PlannedModule, TerraformPlan, declares
from momlint.readers.inputs.packagings import known_products
from tests.readers.formats.terraform import tofu
from tests.support.budget import seeds
from tests.support.repositories import check, codes, run, verdict, write

pytestmark = pytest.mark.usefixtures("repository")

SECRET = "Zebra7quartz"
PROGRAM = {
    "main.tf": f"""
        variable "token" {{
          sensitive = true
          default   = "{SECRET}"
        }}
        resource "terraform_data" "queue" {{
          for_each = toset(["a.b", "c"])
          input    = {{ name = each.key, uri = "amqp://app:${{var.token}}@hub", ports = [1, 2] }}
        }}
        resource "terraform_data" "rule" {{
          for_each = toset(["c"])
          input    = terraform_data.queue[each.key].id
        }}
        resource "terraform_data" "unused" {{ count = 0 }}
        module "site" {{
          source = "./site"
          count  = 1
          target = terraform_data.queue["c"].id
        }}
        resource "terraform_data" "last" {{ input = module.site[0].id }}
        """,
    "site/main.tf": """
        variable "target" {}
        resource "terraform_data" "link" { input = var.target }
        output "id" { value = terraform_data.link.id }
        """,
}


def plain(value):
    if isinstance(value, Attributes):
        return {name: plain(value[name]) for name in value}
    return [*map(plain, value)] if isinstance(value, tuple) else value


def records(root):
    resources = (
        instance.resource
        for module in root.walk({"site"})
        for block in module.declared.all("resource")
        for instance in module.instances(block)
    )
    return {
        resource.address: (resource.type, resource.name.value, plain(resource.attributes)) for resource in resources
    }


@pytest.mark.slow
def test_a_real_plan_gives_the_records_of_its_source():
    write(PROGRAM)
    write({"plan.json": tofu.plan()})
    files = ModuleFiles(Access("."))
    arguments = RootEvaluation(".", files, {}, known_products()), partial(load, files=files)
    plan, source = TerraformPlan(files.open("plan.json")), load(".", files)
    assert declares(plan.configuration, source)
    expected = records(Module(*arguments, source, ModuleInvocation({"token": plan.variables["token"]})))
    assert expected["terraform_data.last"][2] == {"input": "${module.site.0.terraform_data.link.id}"}
    assert expected["terraform_data.queue.c"][2]["input"]["uri"] == "amqp://app:${token}@hub"
    assert records(PlannedModule(*arguments, plan, source, ModuleInvocation(plan.variables))) == expected
    # A plan does not name the attribute after a computed key.
    expected["terraform_data.rule.c"][2]["input"] = "${terraform_data.queue.c}"
    assert records(PlannedModule(*arguments, plan, None, ModuleInvocation(plan.variables))) == expected


def planned(*resources, providers=None, **more):
    """Build a plan of a root module. Each resource has an address, its values and further keys of its change."""
    changes, configured = [], []
    for address, after, own in resources:
        type_, name = address.split(".")
        header = {"address": address, "mode": "managed", "type": type_, "name": name}
        change = {key: value for key, value in own.items() if key.startswith("after")}
        changes.append(header | {"change": {"actions": ["create"], "after": after, **change}})
        configured.append(header | {key: value for key, value in own.items() if key not in change})
    configuration = {"provider_config": providers or {}, "root_module": {"resources": configured}}
    return json.dumps({"format_version": "1.2", "resource_changes": changes, "configuration": configuration, **more})


def shovels(key="a.#", marks=None, unknown=None, **more):
    def shovel(own, peer, key, marks, unknown):
        info = {
            "source_uri": "amqp://",
            "source_exchange": "amq.topic",
            "source_exchange_key": key,
            "source_queue": None,
            "source_protocol": "amqp091",
            "destination_uri": f"amqp://app:{SECRET}@{peer}.example",
            "destination_exchange": "amq.topic",
            "destination_add_timestamp_header": False,
            "ack_mode": "on-confirm",
        }
        change = {
            "provider_config_key": f"rabbitmq.{own}",
            "after_unknown": {"id": True, "info": [unknown or {}]},
            "after_sensitive": {"info": [{"destination_uri": True, **(marks or {})}]},
        }
        return f"rabbitmq_shovel.{own}", {"name": "copy", "vhost": "/", "info": [info]}, change

    providers = {
        "rabbitmq.east": {"expressions": {"endpoint": {"constant_value": "http://east.example:15672"}}},
        "rabbitmq.west": {
            "expressions": {"endpoint": {"references": ["var.west"]}, "password": {"constant_value": SECRET}}
        },
    }
    resources = shovel("east", "west", "a.#", None, None), shovel("west", "east", key, marks, unknown)
    return planned(*resources, providers=providers, variables={"west": {"value": "http://west.example:15672"}}, **more)


SOURCE = "".join(
    f"""provider "rabbitmq" {{
  alias    = "{own}"
  endpoint = {endpoint}
}}
resource "rabbitmq_shovel" "{own}" {{
  provider = rabbitmq.{own}
  name     = "copy"
  vhost    = "/"
  info {{
    source_uri           = "amqp://"
    source_exchange      = "amq.topic"
    source_exchange_key  = strrev("#.a")
    destination_uri      = data.vault_generic_secret.{own}.data["uri"]
    destination_exchange = "amq.topic"
  }}
}}
"""
    for own, endpoint in (("east", '"http://east.example:15672"'), ("west", "var.west"))
)


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ({}, "Failed"),
        ({"key": "b.#"}, "Proved"),
        ({"key": None, "unknown": {"source_exchange_key": True}}, "Incomplete"),
        ({"key": "b.#", "marks": {"source_exchange_key": True}}, "Incomplete"),
        ({"key": "b.#", "errored": True}, "Incomplete"),
    ],
)
def test_a_plan_without_source(options, expected):
    write({"out.json": shovels(**options)})
    assert verdict(check()).startswith(expected)


def test_notes_about_unknown_values_name_the_command():
    write({"main.tf": SOURCE})
    assert all("terraform show -json" in finding.help for finding in check().findings)
    assert set(codes(check())) == {"MOM816 note"}


@pytest.mark.parametrize("file", ["infra/plan.json", "build/plan.json"])
def test_a_plan_replaces_its_module_and_points_to_it(file):
    write({"infra/main.tf": SOURCE, file: shovels()})
    (finding,) = check().findings
    assert (finding.code, finding.file) == ("MOM801", "infra/main.tf")
    assert "destination_uri" in SOURCE.split("\n")[finding.span.start.line - 1]


def test_a_plan_of_other_resources_does_not_replace_a_module():
    write({"main.tf": SOURCE + 'resource "rabbitmq_vhost" "new" { name = "v" }', "plan.json": shovels("b.#")})
    assert verdict(check()).startswith("Incomplete")


@pytest.mark.slow
def test_standard_input():
    write({"main.tf": SOURCE})
    command = [sys.executable, "-m", "momlint", "check", "--format", "concise", "-"]
    ran = subprocess.run(command, input=shovels(), capture_output=True, text=True, check=False)
    assert ran.stdout.startswith("main.tf:")
    assert "MOM801" in ran.stdout


@pytest.mark.slow
@pytest.mark.parametrize("indent", [None, 2])
def test_no_output_shows_a_sensitive_value_or_the_state(indent):
    text = shovels(SECRET, {"source_exchange_key": True}, output_changes={"x": {"after": "Other9value"}})
    write(
        {
            "a/plan.json": json.dumps(json.loads(text), indent=indent),
            "b/plan.json": shovels().replace(".example", ".test"),
        }
    )
    commands = [("check", "--format", name) for name in ("text", "json", "sarif", "markdown")]
    outputs = "".join(run(*command, ".")[1] for command in (*commands, ("inspect",), ("view",), ("import",)))
    assert "MOM801" in outputs
    assert SECRET not in outputs
    assert "Other9value" not in outputs


def amazon_mq(exists):
    """Return a plan in which the broker `shop` has a connector to `hub` that duplicates messages."""
    hub, config = (f"{prefix}-12345678-1234-1234-1234-123456789abc" for prefix in "bc")
    host = f"{hub}-1.mq.eu-west-1.amazonaws.com" if exists else "hub.computed"
    connector = f'<networkConnector uri="static:(ssl://{host}:61617)" duplex="true" conduitSubscriptions="false"/>'
    data = f"<broker><networkConnectors>{connector}</networkConnectors></broker>"
    references = {"references": ["aws_mq_configuration.uplink.id", "aws_mq_configuration.uplink"]}
    shop = {
        "expressions": {"configuration": [{"id": references}]},
        "after_unknown": {} if exists else {"configuration": [{"id": True, "revision": True}], "instances": True},
    }
    return planned(
        ("aws_mq_broker.hub", {"broker_name": "hub", "id": hub if exists else None}, {}),
        ("aws_mq_broker.shop", {"broker_name": "shop", "configuration": [{"id": config if exists else None}]}, shop),
        ("aws_mq_configuration.uplink", {"data": data, "id": config if exists else None}, {}),
    )


@pytest.mark.parametrize("exists", [False, True])
def test_adapters_follow_references_and_assigned_ids(exists):
    write({"plan.json": amazon_mq(exists)})
    assert codes(check()) == ["MOM804 warning"]


def test_tasks_are_read():
    script = "printf 'listener 1883\\nconnection c\\naddress %s\\ntopic # out\\n' > /m.conf; mosquitto -c /m.conf"

    def task(own, peer):
        containers = [{"name": own, "image": "eclipse-mosquitto", "entryPoint": ["sh", "-c", script % f"{peer}.local"]}]
        values = {"family": own, "container_definitions": json.dumps(containers), "proxy_configuration": []}
        return f"aws_ecs_task_definition.{own}", values, {"after_unknown": {"arn": True, "network_mode": True}}

    write({"plan.json": planned(task("aa", "bb"), task("bb", "cc"), task("cc", "aa"))})
    assert "MOM801 error" in codes(check())


def test_a_command_in_a_provisioner_is_a_gap():
    command = {"constant_value": "rabbitmqctl set_parameter shovel s @s.json"}
    provisioners = [{"type": "local-exec", "expressions": {"command": command}}]
    write({"plan.json": planned(("terraform_data.setup", {}, {"provisioners": provisioners}))})
    assert codes(check()) == ["MOM816 note"]


def test_a_truncated_plan_is_a_gap():
    write({"plan.json": shovels()[:-50]})
    assert codes(check()) == ["MOM816 note"]


@pytest.mark.slow
def test_values_of_other_types_cause_no_internal_error():
    for seed in seeds(40):
        random = Random(seed)
        plan = json.loads(random.choice([shovels(), amazon_mq(False), amazon_mq(True)]))
        parents = [plan]
        for parent in parents:
            children = parent.values() if isinstance(parent, dict) else parent
            parents += [child for child in children if child and isinstance(child, dict | list)]
        parent = random.choice(parents)
        parent[random.choice([*parent] if isinstance(parent, dict) else range(len(parent)))] = random.choice(
            [None, 1, True, "x", [], {}, [[1]], [{"a": 1}]]
        )
        Path("plan.json").write_text(json.dumps(plan))
        report = check()
        assert not report.failures or "no " in report.failures[0], seed
        assert all(finding.code != OWN_FAULT for finding in report.findings), seed
