"""Reads Terraform and OpenTofu modules. `reading.read` is the entry point."""

from __future__ import annotations

from momlint.formats.known_products import Products

MODULE_SUFFIXES = (".tf", ".tofu")
VARIABLE_SUFFIXES = (".tfvars", ".tfvars.json")


def detect(name: str, _data: bytes, _products: Products) -> bool:
    """Return whether a file belongs to a module. Any such file may supply a value that a broker needs."""
    return name.endswith((*MODULE_SUFFIXES, *VARIABLE_SUFFIXES)) and "/.terraform/" not in f"/{name}"
