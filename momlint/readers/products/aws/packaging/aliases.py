"""Resolves the aliases and versions of functions. Each has its own permissions, so each is an entity of its own."""

from __future__ import annotations

from momlint.readers.formats.resources import Resource
from momlint.readers.formats.strings import Derived, LocatedString
from momlint.readers.products.aws.packaging.catalogue import EntityCatalogue


def qualified(catalogue: EntityCatalogue, function: LocatedString, qualifier: str, near: Resource) -> LocatedString:
    """Return a value for an alias or version of a function. `function` may already end with the qualifier."""
    if not qualifier or isinstance(function, Derived):
        return function
    suffix = f":{catalogue.expand(qualifier)}"
    declared = catalogue.find(function, ("function",), near)
    unqualified = (declared.arn if declared else catalogue.expand(function)).removesuffix(suffix)
    return LocatedString([near.name.with_value(unqualified + suffix)], function.unknown)


def declare_alias(catalogue: EntityCatalogue, alias: Resource, function: LocatedString, qualifier: str) -> None:
    """Declare an alias or version. It is external if its function is, as another deployment may add permissions."""
    declared = catalogue.find(function, ("function",), alias)
    if declared is None:
        catalogue.look_up("function", alias, qualified(catalogue, function, qualifier, alias))
    else:
        catalogue.declare("function", alias, f"{declared.name}:{qualifier}").function = declared
