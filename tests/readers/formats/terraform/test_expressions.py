"""Compares the values of expressions with those that OpenTofu computed."""

from __future__ import annotations

import json
from functools import partial
from pathlib import Path

import pytest

from momlint.base.access import Access
from momlint.readers.formats.terraform.declarations import ModuleFiles, load
from momlint.readers.formats.terraform.evaluation import RootEvaluation
from momlint.readers.formats.terraform.modules import Module, ModuleInvocation
from momlint.readers.formats.terraform.values import Unknown
from momlint.readers.inputs.packagings import known_products
from tests.support.repositories import write

HERE = Path(__file__).parent
pytestmark = pytest.mark.usefixtures("repository")


def evaluate(declarations, expression):
    write({"main.tf": f'{declarations}\noutput "result" {{\nvalue = {expression}\n}}\n'})
    files = ModuleFiles(Access("."))
    module = Module(
        RootEvaluation(".", files, {}, known_products()),
        partial(load, files=files),
        load(".", files),
        ModuleInvocation({}),
    )
    assert not module.declared.problems
    return module["result"]


def test_values_match_opentofu():
    expected = json.loads((HERE / "expressions.json").read_text())
    assert evaluate((HERE / "expressions.hcl").read_text(encoding="utf-8"), "local.cases") == expected


@pytest.mark.parametrize(
    ("expression", "expected"),
    [
        ('"amqp://u:${urlencode(var.x)}@hub"', "amqp://u:${x}@hub"),
        ('format("%s@%s", var.x.y, "hub")', "${x.y}@hub"),
        ('replace("amqp://${var.x}@a", "amqp:", "amqps:")', "amqps://${x}@a"),
        ("merge({ a = var.x }, { b = 1 }).b", 1),
        ("var.x && false", False),
        ('"a${var.x}" == "ab"', Unknown("x")),
        ("var.x ? 1 : 2", Unknown("x")),
        ("try(lower(var.x), 1)", Unknown("x")),
        ("length(flatten([var.x]))", Unknown("x")),
        ("uuid()", Unknown("uuid()")),
        (f'regex("(a+)+b", "{"a" * 40}")', Unknown("regex()")),
        ('file("../outside")', Unknown("a file outside the checked folder")),
        ("local.loop", Unknown("a circular reference")),
    ],
)
def test_unknown_values(expression, expected):
    write({"../outside": "text"})
    assert evaluate('variable "x" {}\nlocals { loop = local.loop }', expression) == expected
