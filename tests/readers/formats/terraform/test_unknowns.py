"""Tests that unknown Terraform input changes the verdict only where it can reach a broker."""

import json
from random import Random

import pytest

from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.terraform.functions import FUNCTIONS
from momlint.readers.formats.terraform.text_functions import TEXT_FUNCTIONS
from tests.readers.formats.terraform.insertions import inserted
from tests.readers.formats.terraform.tofu import tofu
from tests.readers.formats.unlisted import assert_decides, assert_irrelevant, unlisted_name, verdict_of
from tests.support.budget import seeds


def shovel(own, peer, key, meta=""):
    return f"""
provider "rabbitmq" {{
  alias    = "{own}"
  endpoint = "http://{own}.example:15672"
  #path
}}
resource "rabbitmq_shovel" "{own}" {{
  provider = rabbitmq.{own}
  name     = "copy"
  vhost    = "/"
  {meta}
  #path
  info {{
    source_uri           = "amqp://"
    source_exchange      = "amq.topic"
    source_exchange_key  = {key}
    destination_uri      = "amqp://{peer}.example"
    destination_exchange = "amq.topic"
    #path
  }}
}}
"""


#: ``#path`` marks the places that can reach a link, and ``#aside`` those that cannot. The key ``a.#`` makes a loop.
BUS = (
    shovel("east", "west", '"a.#"', "lifecycle {\n#path\n}")
    + shovel("west", "east", "var.key", "count = var.back ? 1 : 0")
    + 'variable "key" {\ndefault = "b.#"\n#path\n}\nvariable "back" { default = true }\n'
    + 'variable "size" {\ndefault = 1\n#aside\n}\n#path\n'
)
MODULES = {
    "bus/main.tf": BUS,
    "names/main.tf": 'output "key" {\nvalue = "b.#"\n#path\n}\noutput "other" {\nvalue = 1\n#aside\n}',
    "storage/main.tf": 'resource "aws_s3_bucket" "logs" {\n#aside\n}\n#aside\n',
    "main.tf": """
        module "bus" {
          source = "./bus"
          key    = module.names.key
          #path
        }
        module "names" { source = "./names" }
        module "storage" {
          source = "./storage"
          #aside
        }
        resource "aws_vpc" "main" {
          #aside
          lifecycle {
            #aside
          }
        }
        #path
        """,
}


FORMS = ["%s = true", "%s {}", '%s = ["x"]']


@pytest.mark.parametrize("seed", seeds(12))
@pytest.mark.slow
def test_an_unlisted_name_on_the_path_to_a_link_decides(seed):
    assert_decides(MODULES, inserted(MODULES, "#path", seed, FORMS))


@pytest.mark.parametrize("seed", seeds(7))
@pytest.mark.slow
def test_an_unlisted_name_elsewhere_is_irrelevant(seed):
    assert_irrelevant(MODULES, inserted(MODULES, "#aside", seed, FORMS))


@pytest.mark.parametrize("seed", seeds(3))
@pytest.mark.slow
def test_an_unlisted_function_matters_only_in_a_link(seed):
    call = f'{Random(seed).choice([unlisted_name(Random(seed)), "strrev", "provider::x::y"])}("b.#")'
    assert_decides({"main.tf": BUS}, {"main.tf": BUS.replace("var.key", call)})
    assert_irrelevant({"main.tf": BUS}, {"other.tf": f'resource "aws_vpc" "main" {{ tags = {call} }}'})


@pytest.mark.slow
def test_the_list_of_functions_matches_opentofu():
    functions = allow_lists("terraform")["function"]
    names = {
        name for name in json.loads(tofu("metadata", "functions", "-json"))["function_signatures"] if ":" not in name
    }
    assert functions.names() - {"list", "map"} <= names
    assert names <= functions.names() or "v1.11." not in tofu("version")
    assert functions.names("modelled") >= {*FUNCTIONS, *TEXT_FUNCTIONS}


def unit(inputs, more="", source="../..//."):
    return f'terraform {{\nsource = "{source}"\n}}\n{more}\ninputs = {inputs}\n'


LOOP, OFF = 'key = "a.#"', "back = false"
EITHER = 'if [ "$1" ]; then\n  V=-var-file=a.tfvars\nelse\n  V=-var-file=b.tfvars\nfi\nterraform apply $V'
OVERRIDES = [
    ({"apply.sh": "terraform apply -var 'key=a.#'"}, "Incomplete"),
    ({"apply.sh": "terraform apply -var size=2\n# terraform apply -var key=a"}, "Proved"),
    ({"README.md": "terraform apply -var key=a.#"}, "Proved"),
    ({"Makefile": "up:\n\t$(TF) apply \\\n\t  -var=key=$(KEY)"}, "Incomplete"),
    ({".github/workflows/cd.yml": "env:\n  TF_VAR_key: a.#"}, "Incomplete"),
    ({".envrc": "export TF_VAR_key=a.#", "terraform.tfvars": 'key = "c"'}, "Proved"),
    ({"deploy.py": 'run(["tofu", "apply", "-var", f"key={key}"])'}, "Incomplete"),
    ({"other/main.tf": "", "other/apply.sh": "terraform apply -var key=a.#"}, "Proved"),
    ({"go.sh": "tofu apply -var-file prod.vars", "prod.vars": LOOP}, "Failed"),
    ({"go.sh": "tofu apply -var-file=example.tfvars", "example.tfvars": LOOP}, "Failed"),
    ({"go.sh": "tofu apply -var-file=a.tfvars -var-file=b.tfvars", "a.tfvars": LOOP, "b.tfvars": OFF}, "Proved"),
    ({"go.sh": 'tofu plan -var-file=a.tfvars -var-file="e/$E.tfvars"', "a.tfvars": LOOP, "e/x.tfvars": OFF}, "Proved"),
    ({"go.sh": "tofu apply -var-file=$E.tfvars", "example.tfvars": LOOP, "prod.tfvars": OFF}, "Proved"),
    ({"go.sh": EITHER, "a.tfvars": LOOP, "b.tfvars": 'key = "c"'}, "Failed"),
    ({"x/go.sh": "tofu apply -var-file=x/a.tfvars", "x/a.tfvars": LOOP, "x/main.tf": ""}, "Proved"),
    ({"terraform.tfvars": OFF, "a.tfvars": LOOP, "b.tfvars": "back = true"}, "Incomplete"),
    ({"a.tfvars": 'key = "c"', "b.tfvars": OFF}, "Proved"),
    ({"common.tfvars": OFF, "prod.tfvars": LOOP}, "Incomplete"),
    ({"live/prod/terragrunt.hcl": unit(f"{{ {LOOP} }}")}, "Failed"),
    ({"live/prod/terragrunt.hcl": unit("{ key = local.k }", 'locals { k = "c" }')}, "Proved"),
    ({"live/prod/terragrunt.hcl": unit('{ key = get_env("K") }')}, "Incomplete"),
    ({"live/prod/terragrunt.hcl": unit("{}", "include {}"), "live/root.hcl": f"inputs = {{ {LOOP} }}"}, "Incomplete"),
    ({"live/prod/terragrunt.hcl": unit("{}", "include {}"), "live/root.hcl": "inputs = { size = 2 }"}, "Proved"),
    ({"live/prod/terragrunt.hcl": unit(f"{{ {LOOP} }}", source="../../network")}, "Proved"),
    ({"storage.tf": 'module "s" { source = "./s" }', "s/main.tf": "resource {{"}, "Proved"),
    ({"gone.tf": "removed {\nfrom = rabbitmq_shovel.old\nlifecycle { destroy = false }\n}"}, "Incomplete"),
    ({"gone.tf": "removed {\nfrom = aws_vpc.old\nlifecycle { destroy = false }\n}"}, "Proved"),
    ({"gone.tf": "removed {\nfrom = module.a.module.b\nlifecycle { destroy = false }\n}"}, "Incomplete"),
    ({"gone.tf": "removed {\nfrom = rabbitmq_shovel.old # do not destroy\n}"}, "Incomplete"),
    ({"gone.tf": "removed {\nfrom = rabbitmq_shovel.old\nlifecycle { destroy = true } # was false\n}"}, "Proved"),
    ({"versions.tofu": 'language {\ncompatible_with { opentofu = ">= 1.12" }\n}'}, "Proved"),
    ({"override.tf": 'variable "key" { const = true }'}, "Proved"),
    (
        {"run.tf": 'action "local_command" "x" {\nconfig { command = "rabbitmqctl set_parameter shovel" }\n}'},
        "Incomplete",
    ),
]


@pytest.mark.slow
@pytest.mark.parametrize(("files", "expected"), OVERRIDES)
def test_a_default_is_certain_only_if_nothing_overrides_it(files, expected):
    assert verdict_of({"main.tf": BUS, **files}) == expected


@pytest.mark.parametrize(
    "source", ["${get_repo_root()}/modules//bus", "git::https://git.example/x.git//modules/bus?ref=1"]
)
@pytest.mark.slow
def test_terragrunt_can_deploy_a_module_that_another_module_calls(source):
    files = {"modules/bus/main.tf": BUS, "test/main.tf": 'module "bus" { source = "../modules/bus" }'}
    assert verdict_of(files | {"live/terragrunt.hcl": unit(f"{{ {LOOP} }}", source=source)}) == "Failed"


@pytest.mark.parametrize(("enabled", "expected"), [("false", "Proved"), ("true", "Failed"), ("var.x", "Incomplete")])
def test_enabled_decides_whether_a_resource_exists(enabled, expected):
    back = shovel("west", "east", '"a.#"', f"lifecycle {{ enabled = {enabled} }}")
    assert verdict_of({"main.tofu": shovel("east", "west", '"a.#"') + back}) == expected


@pytest.mark.parametrize(("default", "expected"), [("a.#", "Failed"), ("b.#", "Proved")])
def test_the_type_of_an_output_supplies_its_defaults(default, expected):
    output = f'output "link" {{\ntype = object({{ key = optional(string, "{default}") }})\nvalue = {{}}\n}}'
    root = MODULES["main.tf"].replace("names.key", "names.link.key\nignore_nested_deprecations = true")
    assert verdict_of(MODULES | {"main.tf": root, "names/main.tf": output}) == expected


def test_a_module_selects_an_instance_of_a_provider():
    site = shovel("own", "${var.peer}", '"#"').partition("}")[2].replace("provider = rabbitmq.own", "")
    root = """
        locals { peers = { east = "west", west = "east" } }
        provider "rabbitmq" {
          alias    = "site"
          for_each = local.peers
          endpoint = "http://${each.key}.example:15672"
        }
        module "site" {
          source    = "./site"
          for_each  = local.peers
          providers = { rabbitmq = rabbitmq.site[each.key] }
          peer      = each.value
        }"""
    assert verdict_of({"main.tofu": root, "site/main.tf": site + 'variable "peer" {}'}) == "Failed"


@pytest.mark.slow
def test_sites_run_together_although_the_defaults_repeat_one():
    text = shovel("x", "${var.peer}", '"#"').replace("//x.", "//${var.own}.")
    text += 'variable "own" { default = "east" }\nvariable "peer" { default = "west" }'
    sites = {"east.tfvars": 'own = "east"\npeer = "west"', "west.tfvars": 'own = "west"\npeer = "east"'}
    assert verdict_of({"main.tf": text, **sites}) == "Failed"
