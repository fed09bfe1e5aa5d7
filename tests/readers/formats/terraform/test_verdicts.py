"""Checks small Terraform repositories from end to end."""

from __future__ import annotations

import random
from pathlib import Path

import pytest

from momlint.base.access import Access
from momlint.findings import OWN_FAULT
from momlint.readers.formats.setups import plain_value
from momlint.readers.formats.terraform.reading import read
from momlint.readers.inputs.packagings import known_products
from tests.readers.formats.token_mutation import mutated
from tests.support.budget import seeds
from tests.support.repositories import check, codes, inspect, run, verdict, write

pytestmark = pytest.mark.usefixtures("repository")

SHOVEL = """
variable "peer" {}
variable "password" {}
resource "rabbitmq_exchange" "events" {
  name = "events"
  settings { type = "topic" }
}
resource "rabbitmq_shovel" "copy" {
  name  = "copy"
  vhost = rabbitmq_exchange.events.vhost
  dynamic "info" {
    for_each = ["#"]
    content {
      source_uri           = "amqp://"
      source_exchange      = rabbitmq_exchange.events.name
      source_exchange_key  = info.value
      source_queue         = null
      destination_uri      = "amqp://app:${var.password}@${var.peer}.example"
      destination_exchange = "events"
      destination_queue    = ""
    }
  }
}
"""


def provider(host, alias=""):
    alias = f'alias = "{alias}"' if alias else ""
    return f'provider "rabbitmq" {{\nendpoint = "https://{host}.example:15671"\n{alias}\n}}\n'


def site(name, peer, more=""):
    arguments = f'source = "./site"\nproviders = {{ rabbitmq = rabbitmq.{name} }}\npeer = "{peer}"\n{more}'
    return provider(name, name) + f'module "{name}" {{\n{arguments}\n}}\n'


PAIR = {
    "site/main.tf": SHOVEL,
    "main.tf": site("east", "west") + site("west", "east", "count = var.back ? 1 : 0"),
    "variables.tf": 'variable "back" { type = bool }',
}


def places(report):
    """Return each finding's code, file and the text at its start."""
    return [
        (
            finding.code,
            finding.file,
            Path(finding.file).read_text().split("\n")[finding.span.start.line - 1][finding.span.start.column - 1 :],
        )
        for finding in report.findings
    ]


@pytest.mark.parametrize(
    ("files", "expected"),
    [
        ({}, "Incomplete"),
        ({"terraform.tfvars": "back = true"}, "Failed: 1 message loop"),
        ({"terraform.tfvars": "back = true", "a.auto.tfvars.json": '{"back": false}'}, "Proved"),
        ({"override.tf": 'variable "back" { default = false }'}, "Proved"),
        ({"env/dev.tfvars": "back = false", "env/prod.tfvars": 'back = "true"'}, "Failed: 1 message loop."),
        ({"dev.tfvars": "back = false", "example.tfvars": "back = true"}, "Proved"),
        ({"terraform.tfvars": "back = [false"}, "Incomplete"),
    ],
)
def test_variable_files(files, expected):
    write(PAIR | files)
    assert verdict(check()).startswith(expected)


def test_the_command_line_overrides_variable_files():
    write(PAIR | {"terraform.tfvars": "back = false"})
    assert "MOM801" in run("check", "--var", "back=true", ".")[1]


def test_a_variable_file_stands_for_its_module():
    write(PAIR | {"terraform.tfvars": "back = true"})
    assert codes(check("terraform.tfvars")) == ["MOM801 error"]


def test_each_environment_is_a_deployment():
    write(PAIR | {"dev.tfvars": "back = false", "prod.tfvars": "back = true"})
    assert [(deployment["grouped_by"], len(deployment["links"])) for deployment in inspect(".")] == [
        ("terraform", 1),
        ("terraform", 2),
    ]


def test_variable_files_of_connected_sites_run_together():
    write({"main.tf": SHOVEL + provider("${var.own}") + 'variable "own" {}'})
    write({"east.tfvars": 'own = "east"\npeer = "west"', "west.tfvars": 'own = "west"\npeer = "east"'})
    assert codes(check()) == ["MOM801 error"]


def test_root_modules_join_by_address():
    for own, peer in (("east", "west"), ("west", "east")):
        write({f"{own}/main.tf": SHOVEL + provider(own), f"{own}/terraform.tfvars": f'peer = "{peer}"'})
    assert codes(check()) == ["MOM801 error"]


def test_an_unknown_endpoint_may_be_the_peer():
    write(PAIR | {"main.tf": PAIR["main.tf"].replace("//west", "//${var.host}"), "terraform.tfvars": "back = true"})
    assert "the endpoint of this provider depends on `host`" in " ".join(
        finding.message for finding in check().findings
    )


def test_requests_follow_the_provider():
    """The names and conversions come from the source of cyrilgdn/rabbitmq."""
    write(
        {
            "main.tf": """
        resource "rabbitmq_queue" "q" {
          for_each = toset(["a"])
          name = each.key
          settings { arguments_json = jsonencode({ x-message-ttl = 5 }) }
        }
        resource "rabbitmq_binding" "b" {
          source = "amq.topic"
          vhost = "/"
          destination = rabbitmq_queue.q["a"].id
          destination_type = "queue"
        }
        resource "rabbitmq_federation_upstream" "u" {
          name = "u"
          vhost = "v"
          definition {
            uri = "amqp://hub"
            max_hops = "2"
            exchange = ""
          }
        }"""
        }
    )
    requests = read(["main.tf"], Access("."), {}, known_products())[0].setups[0].requests
    assert [
        (request.method, " ".join(part.value for part in request.path), plain_value(request.body))
        for request in requests
    ] == [
        ("PUT", "queues / a", {"arguments": {"x-message-ttl": "5"}, "durable": "false", "auto_delete": "false"}),
        ("POST", "bindings / e amq.topic q a@/", {"routing_key": ""}),
        ("PUT", "parameters federation-upstream v u", {"value": {"uri": "amqp://hub", "max-hops": "2"}}),
    ]
    assert requests[2].body["value"]["max-hops"].plain


POLICY = (
    provider("east")
    + """
resource "rabbitmq_federation_upstream" "hub" {
  name = "hub"
  vhost = "/"
  definition { uri = "amqp://hub.example" }
}
resource "rabbitmq_policy" "p" {
  name = "p"
  vhost = "/"
  policy {
    pattern = "^amq.topic$"
    priority = 0
    apply_to = "exchanges"
    /* café ☕ */ definition = { federation-upstream = "missing" }
  }
}
"""
)


def test_columns_count_characters():
    write({"main.tf": POLICY})
    assert places(check()) == [("MOM808", "main.tf", 'missing" }')]


@pytest.mark.parametrize("sign", ["#", "//"])
def test_suppression_comments(sign):
    write({"main.tf": POLICY.replace('"missing" }', f'"missing" }} {sign} momlint: ignore[MOM808]')})
    assert not check().findings


@pytest.mark.parametrize(
    "text",
    [
        'resource "rabbitmq_federation_upstream" "u" { for_each = var.peers }',
        'resource "rabbitmq_federation_upstream" "u" {',
        'module "m" { source = "git::https://example.com/messaging.git" }',
    ],
)
def test_unread_input_may_declare_a_missing_name(text):
    write({"main.tf": POLICY, "more.tf": text})
    findings = check().findings
    assert {finding.code for finding in findings} == {"MOM816"}
    assert sum(finding.file == "more.tf" for finding in findings) == 1


def test_a_malformed_file_does_not_hide_a_loop():
    write(PAIR | {"terraform.tfvars": "back = true", "bad.tf": "locals {\n  a = = 1\n}"})
    report = check()
    assert codes(report) == ["MOM801 error", "MOM816 note"]
    assert [finding.span.start.line for finding in report.findings if finding.file == "bad.tf"] == [2]


def test_unrelated_modules_are_ignored():
    write({"main.tf": 'resource "aws_s3_bucket" "mq" { a = templatefile("x", {}) }', "bad.tf": "{{"})
    assert not check().findings


def test_commands_in_provisioners_are_reported():
    command = 'provisioner "local-exec" { command = "rabbitmqctl set_parameter shovel s @s.json" }'
    write(PAIR | {"terraform.tfvars": "back = false", "x.tf": f'resource "null_resource" "x" {{\n{command}\n}}'})
    assert codes(check()) == ["MOM816 note"]


@pytest.mark.parametrize("format_", ["text", "json", "sarif"])
@pytest.mark.slow
def test_secrets_are_masked(format_):
    write({"main.tf": SHOVEL + provider("east"), "terraform.tfvars": 'peer = "east"\npassword = "hunter2x"'})
    write({"b/main.tf": POLICY, "b/terraform.tfvars": 'admin_password = "hunter2x" "'})
    write({"c/main.tf": POLICY, "c/x.tf": 'variable "password" {\n  default = "hunter2x" = 1\n}'})
    output = run("check", "--format", format_, ".")[1]
    assert "MOM801" in output
    assert "hunter2x" not in output


MACHINES = {
    "bridge.conf.tftpl": "listener 1883\nconnection ${name}\naddress ${peer}:1883\n%{ for t in topics ~}\n"
    "topic ${t} out\n%{ endfor ~}\n",
    "main.tf": """
        resource "aws_instance" "node" { count = 3 }
        resource "null_resource" "upload" {
          count = 3
          connection { host = aws_instance.node[count.index].public_ip }
          provisioner "file" {
            destination = "/etc/mosquitto/mosquitto.conf"
            content = templatefile("${path.module}/bridge.conf.tftpl", {
              name = "c${count.index}", topics = ["a/#"]
              peer = element(aws_instance.node[*].private_ip, count.index + 1)
            })
          }
        }""",
}


def test_rendered_configs_join_by_computed_addresses():
    write(MACHINES)
    assert places(check()) == [("MOM801", "bridge.conf.tftpl", "topic ${t} out")]


def test_config_maps_join_through_their_services():
    text = """
        resource "kubernetes_config_map" "c" {
          count = 3
          metadata { name = "config${count.index}" }
          data = { "mosquitto.conf" = templatefile("bridge.conf.tftpl", {
            name = "c", topics = ["a/#"], peer = "${["y", "z", "x"][count.index]}.default.svc"
          }) }
        }
        resource "kubernetes_pod_v1" "p" {
          count = 3
          metadata { labels = { site = count.index, app = "mqtt" } }
          spec {
            volume {
              config_map { name = kubernetes_config_map.c[count.index].metadata[0].name }
            }
          }
        }
        resource "kubernetes_service" "s" {
          count = 3
          metadata { name = ["x", "y", "z"][count.index] }
          spec { selector = { site = count.index } }
        }"""
    write(MACHINES | {"main.tf": text})
    assert codes(check()) == ["MOM801 error"]


AMAZON_MQ = {
    "main.tf": """
        locals { names = toset(["a", "b", "c"]) }
        data "aws_mq_broker" "peer" {
          for_each = local.names
          broker_name = each.key
        }
        resource "aws_mq_broker" "b" {
          for_each = local.names
          broker_name = each.key
          configuration { id = aws_mq_configuration.c[each.key].id }
        }
        resource "aws_mq_configuration" "c" {
          for_each = local.names
          engine_type = "ActiveMQ"
          data = <<-XML
            <?xml version="1.0"?>
            <broker><networkConnectors>
            %{ for name in setsubtract(local.names, [each.key]) }
              <networkConnector networkTTL="2"
                name="${name}" uri="static:(${data.aws_mq_broker.peer[name].instances[0].endpoints[0]})"/>
            %{ endfor }
            </networkConnectors></broker>
          XML
        }"""
}


@pytest.mark.slow
def test_amazon_mq():
    write(AMAZON_MQ)
    assert places(check()) == [("MOM804", "main.tf", '<networkConnector networkTTL="2"')]
    write({"main.tf": AMAZON_MQ["main.tf"].replace('TTL="2"', 'TTL="1"')})
    assert verdict(check()).startswith("Proved")


def chain(expression, length):
    lines = (f"v{n} = {expression.replace('@', f'local.v{n + 1}')}\n" for n in range(length))
    return f'locals {{\n{"".join(lines)}v{length} = "abcdefgh"\n}}'


LIMITS = {
    "nesting": ("locals { v0 = " + "[" * 500 + "]" * 500 + " }", "64 levels"),
    "nested strings": ("locals { v0 = " + '"${' * 500 + "1" + '}"' * 500 + " }", "not read"),
    "references": (chain("@", 500), "100 levels"),
    "lists": (chain("[@, @, @, @]", 20), "1,000,000 steps"),
    "strings": (chain('"${@}${@}${@}${@}"', 20), "10,000,000 characters"),
    "count": ('resource "rabbitmq_vhost" "w" { count = 1000000000 }', "1,000,000 steps"),
    "modules": ('module "m" { source = "./" }', "16 levels"),
    "lines": ("\n" * 50_001, "50,000 lines"),
    "nodes": ("locals { v0 = [" + '"a",' * 80_000 + "] }", "500,000 syntax nodes"),
    "size": ("#" * 2_000_001, "2,000,000 characters"),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", LIMITS)
@pytest.mark.sample(4)
def test_limits(name):
    text, reason = LIMITS[name]
    write({"main.tf": 'resource "rabbitmq_vhost" "v" { name = local.v0 }', "large.tf": text})
    assert any(finding.code == "MOM816" and reason in finding.message for finding in check().findings)


@pytest.mark.slow
@pytest.mark.parametrize(
    "files", [PAIR | {"terraform.tfvars": "back = true"}, MACHINES, AMAZON_MQ, {"main.tf": POLICY}]
)
def test_mutations_cause_no_internal_error(files):
    for seed in seeds(25):
        write(mutated(files, random.Random(seed)))
        report = check()
        assert all("no topology or broker" in failure for failure in report.failures), seed
        assert all(finding.code != OWN_FAULT for finding in report.findings), seed
