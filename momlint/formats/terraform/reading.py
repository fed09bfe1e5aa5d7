"""Reads Terraform files. The HCL parser loads only if a module may configure a broker."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from momlint.base.access import Access
from momlint.formats.known_products import Products
from momlint.formats.model import Project
from momlint.formats.terraform.roots import find_roots


def read(files: Sequence[str], access: Access, variables: Mapping[str, str], products: Products) -> list[Project]:
    """Return a project for each environment of each root module that configures brokers."""
    roots = list(find_roots(files, access, products))
    if not roots:
        return []
    from momlint.formats.terraform.projects import read_roots

    return list(read_roots(roots, access, variables, products))
