"""Reads Terraform and OpenTofu modules and plans.

Start with `reading.read`. `values` defines the evaluated values, `evaluation` evaluates expressions, and `plans` reads
the output of ``terraform show -json``.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from momlint.readers.formats.known_products import Products

MODULE_SUFFIXES = (".tf", ".tofu")
VARIABLE_SUFFIXES = (".tfvars", ".tfvars.json")


def is_plan(name: str) -> bool:
    """Return whether a file that `detect` accepts is the output of ``terraform show -json``."""
    return name.endswith(".json") and not name.endswith(VARIABLE_SUFFIXES)


def detect(name: str, data: bytes, _products: Products) -> bool:
    """Return whether a file is a plan, or belongs to a module. Any such file may supply a value that a broker needs."""
    if is_plan(name):
        return (
            b'"format_version"' in data and re.search(rb'"(?:planned_values|resource_changes)"\s*:', data) is not None
        )
    return name.endswith((*MODULE_SUFFIXES, *VARIABLE_SUFFIXES)) and "/.terraform/" not in f"/{name}"
