"""Reads Terraform files. The HCL parser loads only if a module may configure a broker."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from momlint.base.access import Access
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.model import Project
from momlint.readers.formats.terraform import is_plan
from momlint.readers.formats.terraform.roots import Root, find_roots


class RootGroup(NamedTuple):
    """One root module, or all plans with the root modules that they may replace."""

    roots: tuple[Root, ...]
    plans: tuple[str, ...] = ()

    @property
    def files(self) -> tuple[str, ...]:
        """Return the input files of the piece, with the main file first."""
        return *self.plans, *(file for root in self.roots for file in root.files)


def read(files: Sequence[str], access: Access, variables: Mapping[str, str], products: Products) -> list[Project]:
    """Return a project for each plan, and for each environment of each root module that configures brokers."""
    found = pieces(files, access, variables, products)
    return [project for piece in found for project in read_piece(piece, access, variables, products)]


def pieces(files: Sequence[str], access: Access, _variables: Mapping[str, str], products: Products) -> list[RootGroup]:
    """Return the parts of the `files` that can be read on their own."""
    plans = tuple(file for file in files if is_plan(file))
    roots = tuple(find_roots([file for file in files if not is_plan(file)], access, products))
    return [RootGroup(roots, plans)] if plans else [RootGroup((root,)) for root in roots]


def read_piece(
    piece: RootGroup, access: Access, variables: Mapping[str, str], products: Products, variant: str | None = None
) -> list[Project]:
    """Return the projects of one piece. With a `variant`, the others may be omitted."""
    from momlint.readers.formats.terraform.projects import read_roots

    return list(read_roots(piece.roots, piece.plans, access, variables, products, variant))
