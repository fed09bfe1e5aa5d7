"""Tests the values that depend on unknown conditions, against their values when the conditions are known."""

from __future__ import annotations

from functools import cache, partial
from itertools import product
from random import Random

import pytest

from momlint.base.access import Access
from momlint.readers.formats.conditions import both, either, equals, implies, opposite
from momlint.readers.formats.terraform.choices import narrowed
from momlint.readers.formats.terraform.declarations import ModuleFiles, load
from momlint.readers.formats.terraform.evaluation import RootEvaluation
from momlint.readers.formats.terraform.modules import Module, ModuleInvocation
from momlint.readers.formats.terraform.values import Unknown, is_known
from momlint.readers.inputs.packagings import known_products
from tests.support.budget import seeds
from tests.support.repositories import write

pytestmark = pytest.mark.usefixtures("repository")

DECLARATIONS = """
variable "a" { type = bool }
variable "b" { type = bool }
variable "env" { type = string }
resource "thing" "optional" {
  count = var.a ? 1 : 0
  label = "optional"
}
resource "thing" "several" {
  count = var.b ? 2 : var.env == "dev" ? 1 : 0
  label = "several-${count.index}"
}
resource "thing" "keyed" {
  for_each = { for key, on in { x = var.a, y = var.b, z = true } : key => upper(key) if on }
  label    = each.value
}
"""
#: The forms of booleans, strings, lists and maps. A capital letter in angle brackets stands for an operand.
FORMS = {
    "B": (
        ["var.a", "var.b", 'var.env == "dev"', 'var.env != "prod"', 'contains(["dev", "test"], var.env)', "true"],
        ["!(<B>)", "(<B>) && (<B>)", "(<B>) || (<B>)", "(<S>) == (<S>)", "length(<L>) > 0", "can((<L>)[1])"],
    ),
    "S": (
        ['"x"', '"y"', '""', 'join("", thing.optional[*].label)', 'lookup({ dev = "x", prod = "z" }, var.env, "y")'],
        [
            "(<B>) ? (<S>) : (<S>)",
            '"${<S>}-${<S>}"',
            "try((<L>)[0], <S>)",
            "try((<M>)[<S>], <S>)",
            "try(thing.several[1].label, <S>)",
            'coalesce(<S>, <S>, "z")',
            "lookup(<M>, <S>, <S>)",
            "element(concat(<L>, [<S>]), 0)",
            'join(",", <L>)',
            "upper(<S>)",
            "jsonencode([<S>, <L>])",
        ],
    ),
    "L": (
        ["[]", '["y", "x"]', "thing.optional[*].label", "thing.several.*.label", "keys(thing.keyed)"],
        [
            "(<B>) ? (<L>) : (<L>)",
            "[<S>, <S>]",
            "concat(<L>, <L>)",
            "compact(<L>)",
            "flatten([<L>, <S>])",
            "distinct(<L>)",
            "sort(<L>)",
            "tolist(toset(<L>))",
            "values(<M>)",
            "[for item in (<L>) : item if (<B>)]",
            '[for index, item in (<L>) : "${index}${item}"]',
            "[for key, item in (<M>) : key]",
        ],
    ),
    "M": (
        ['{ y = "1", x = "2" }', "{ for key, own in thing.keyed : key => own.label }"],
        ["(<B>) ? (<M>) : (<M>)", "merge(<M>, <M>)", "{ z = <S> }", "{ for item in toset(<L>) : item => (<S>) }"],
    ),
}


def module_with(inputs):
    files = ModuleFiles(Access("."))
    run = RootEvaluation(".", files, {}, known_products())
    return Module(run, cache(partial(load, files=files)), load(".", files), ModuleInvocation(inputs))


def expression(random, kind, depth):
    leaves, forms = FORMS[kind]
    if depth == 0 or random.random() < 0.15:
        return random.choice(leaves)
    first, *rest = random.choice(forms).split("<")
    return first + "".join(expression(random, part[0], depth - 1) + part[2:] for part in rest)


@pytest.mark.parametrize("batch", seeds(1))
@pytest.mark.slow
def test_each_alternative_is_the_value_under_its_guard(batch):
    random = Random(batch)
    programs = [expression(random, random.choice("BSLM"), 3) for _ in range(12)]
    outputs = (f'output "p{number}" {{\nvalue = {program}\n}}\n' for number, program in enumerate(programs))
    write({"main.tf": DECLARATIONS + "".join(outputs)})
    symbolic, decided = module_with({}), 0
    for a, b, env in product((True, False), (True, False), ("dev", "prod", "test")):
        concrete = module_with({"a": a, "b": b, "env": env})
        switches = [equals(name) if on else opposite(equals(name)) for name, on in (("a", a), ("b", b))]
        given = both(both(*switches), equals("env", env))
        for number, program in enumerate(programs):
            expected, value = concrete[f"p{number}"], narrowed(symbolic[f"p{number}"], given)
            if is_known(expected) and is_known(value):
                decided += 1
                assert value == expected, f"{program} for {a=}, {b=}, {env=}"
    assert decided > 12 * len(programs) * 0.6


def test_guards_agree_with_their_truth_tables():
    random, cases = Random(0), [*product("xyz", "xyz")]
    pool = [
        (equals(subject, value), {case for case in cases if case[index] == value})
        for index, subject in enumerate("ab")
        for value in "xy"
    ]
    for _ in range(200):
        (left, left_cases), (right, right_cases) = random.choices(pool, k=2)
        assert implies(left, right) == (left_cases <= right_cases)
        assert (left == right) == (left_cases == right_cases)
        pool += [
            (both(left, opposite(right)), left_cases - right_cases),
            (either((left, right)), left_cases | right_cases),
        ]


def test_a_resource_that_no_branch_creates_has_no_instance():
    write({"main.tf": 'resource "thing" "none" { count = var.a ? 0 : -1 }\noutput "all" { value = thing.none }'})
    assert not module_with({})["all"]


@pytest.mark.slow
def test_many_independent_conditions_give_an_unknown_value():
    parts = "".join(f'${{var.v{number} ? "a" : "b"}}' for number in range(40))
    switch = " || ".join(f"(var.a{number} && var.z{number})" for number in range(30))
    write({"main.tf": f'output "text" {{ value = "{parts}" }}\noutput "switch" {{ value = {switch} }}'})
    module = module_with({})
    assert module["text"].unknown == "v0"
    assert module["switch"] == Unknown("a0")
