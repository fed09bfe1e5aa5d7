"""Finds the text that supplies a value, so that a finding can point at the edited line.

``partitions = each.value.size`` with ``for_each = var.topics`` has three suppliers: these two expressions, and the
entry ``size`` under the instance's key in the variable file.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Sequence
from typing import NamedTuple

from momlint.deployments.changes.effects.records import Supplier, location_of
from momlint.readers.formats.conditions import digest
from momlint.readers.formats.terraform.bodies import Body
from momlint.readers.formats.terraform.modules import Module
from momlint.readers.formats.terraform.parsing import Argument, Expression, HclBlock, parse
from momlint.readers.formats.terraform.terragrunt import UNIT
from momlint.readers.formats.terraform.variables import ModuleEnvironment
from momlint.source.values import Invalid, Scalar

#: A reference and its attributes, such as ``var.topics.orders``.
_REFERENCE = re.compile(r"\b(var|local|each)\.([\w-]+)((?:\.[\w-]+)*)")


class _Definition(NamedTuple):
    """An argument of `block`, which `module` evaluates."""

    argument: Argument
    module: Module
    block: HclBlock


class SupplierSearch(NamedTuple):
    """Searches from one instance of `block`. `keys` are those of the instance and of its modules."""

    module: Module
    block: HclBlock
    environment: ModuleEnvironment
    keys: Sequence[str]

    def of_argument(self, argument: Argument, keys: Sequence[str] = ()) -> tuple[Supplier, ...]:
        """Return the suppliers of the entry `keys` in an argument, starting with the argument itself."""
        wanted = {*keys, *self.keys}
        pending, seen = [_Definition(argument, self.module, self.block)], {argument}
        suppliers = []
        for definition in pending:
            at = _narrowed(definition.argument.expression, wanted)
            suppliers.append(Supplier(location_of(at), digest("".join(at.value.split()))))
            for prefix, name, attributes in _REFERENCE.findall(at.value):
                wanted.update((name, *attributes.split(".")))
                earlier = self._definition(prefix, name, definition)
                if earlier is not None and earlier.argument not in seen:
                    seen.add(earlier.argument)
                    pending.append(earlier)
        return tuple(suppliers)

    def of_block(self) -> tuple[Supplier, ...]:
        """Return the suppliers of all arguments of the block."""
        return tuple(supplier for argument in _arguments(self.block) for supplier in self.of_argument(argument))

    def _definition(self, prefix: str, name: str, user: _Definition) -> _Definition | None:
        module, call = user.module, user.module.call
        if prefix == "each":
            argument = user.block.arguments.get("for_each")
        elif prefix == "local":
            argument = module.declared.locals.get(name)
        elif call.parent is not None and isinstance(call.inputs, Body) and name in call.inputs.block.arguments:
            return _Definition(call.inputs.block.arguments[name], call.parent, call.inputs.block)
        else:
            argument = self._assignment(name) if call.parent is None else None
            if argument is None and (variable := module.declared.blocks.get(("variable", name))):
                argument = variable.arguments.get("default")
        return None if argument is None else user._replace(argument=argument)

    def _assignment(self, name: str) -> Argument | None:
        """Return the argument of a variable file or Terragrunt unit that sets a variable of the root module."""
        candidates = [(file, name) for file in reversed(self.environment.files) if not file.endswith(".json")]
        if self.environment.file.endswith(UNIT) and name in self.environment.inputs:
            candidates.append((self.environment.file, "inputs"))
        for file, key in candidates:
            try:
                arguments = self.module.run.files.parsed(file, parse).arguments
            except Invalid:
                return None  # A malformed file makes the variable unknown.
            if key in arguments:
                return arguments[key]
        return None


def _arguments(block: HclBlock) -> Iterator[Argument]:
    yield from (argument for _, argument in sorted(block.arguments.items()))
    for inner in block.blocks:
        yield from _arguments(inner)


def _narrowed(expression: Expression, keys: Collection[str]) -> Scalar:
    """Return the innermost entry of an object that the `keys` select, or else the whole expression."""
    if expression.kind == "call" and expression.operands[0] in ("jsonencode", "tomap", "merge"):
        for operand in reversed(expression.operands[1]):
            if (entry := _narrowed(operand, keys)) is not operand.at:
                return entry
    if expression.kind == "object":
        entries = [value for key, value in expression.operands if key.at.value.strip('" ') in keys]
        if len(entries) == 1:
            return _narrowed(entries[0], keys)
    return expression.at
