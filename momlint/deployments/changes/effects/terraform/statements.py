"""Reads what Terraform decides without evaluation: moves, removals, imports, protections and validity."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator

from momlint.base.faults import FaultTrait, fault_of
from momlint.deployments.changes.effects.addresses import steps_of
from momlint.deployments.changes.effects.records import ManagedObjects, Move, ScopedAddress, Unread
from momlint.deployments.changes.effects.table import kinds
from momlint.deployments.changes.effects.terraform.sqs_module import is_sqs_module
from momlint.readers.formats.conditions import digest
from momlint.readers.formats.terraform.declarations import Declarations, ModuleFiles
from momlint.readers.formats.terraform.modules import MAX_MODULE_DEPTH
from momlint.readers.formats.terraform.parsing import Expression, HclBlock

_IDENTIFIER = re.compile(r"[^\W\d][\w-]*")
#: Text that may refer to a resource, such as ``kafka_topic.orders``.
_REFERENCE = re.compile(r"(?<![\w.])(\w+)\.([\w-]+)")
#: The source of a remote module that probably declares stores.
_STORE_SOURCE = re.compile(r"(?i)sqs|queue|topic|stream|kafka|mq\b")
#: The most module calls that are followed in one root module.
_MAX_CALLS = 20_000


def lifecycle_setting(block: HclBlock, name: str) -> str:
    """Return the text of an argument in a block's ``lifecycle``, or an empty string."""
    return next((inner.literal(name) for inner in block.blocks if inner.type == "lifecycle"), "")


class StatementReader:
    """Adds the statements of a root module, and of the modules that it calls, to `result`.

    `store_modules` has the address of each call that may declare stores, with a digest of the text below it.
    """

    def __init__(
        self, scope: str, result: ManagedObjects, files: ModuleFiles, declarations_in: Callable[[str], Declarations]
    ) -> None:
        self._scope, self._result, self._files, self._declarations_in = scope, result, files, declarations_in
        self.store_modules: dict[str, str] = {}
        self._validated: set[str] = set()
        self._calls = 0

    def read(self, module: Declarations, path: tuple[str, ...] = ()) -> str:
        """Read a module. Return a digest of its text if it may declare stores, or else an empty string."""
        scope, result = self._scope, self._result
        if module.folder not in self._validated and _is_invalid(module):
            result.invalid_scopes.add(scope)
        self._validated.add(module.folder)
        if module.problems:
            result.unread.append(Unread(scope, ".".join(path)))
        for statement in module.refactorings:
            self._add(statement, path)
        stores = [block for block in module.all("resource") if block.labels[0] in kinds()]
        for block in stores:
            if lifecycle_setting(block, "prevent_destroy") == "true":
                result.indestructible.append(ScopedAddress(scope, ".".join((*path, *block.labels))))
        below = [self._read_call(module, call, (*path, f"module.{call.labels[0]}")) for call in module.all("module")]
        if not stores and not any(below):
            return ""
        return digest("".join((*below, *(self._files.text(file).text for file in module.files))))

    def _read_call(self, module: Declarations, call: HclBlock, path: tuple[str, ...]) -> str:
        self._calls += 1
        folder, address = module.local_source(call), ".".join(path)
        is_in_limits = len(path) <= MAX_MODULE_DEPTH and self._calls <= _MAX_CALLS
        if folder and is_in_limits and self._declarations_in(folder).files:
            content = self.read(self._declarations_in(folder), path)
        elif is_sqs_module(call):
            content = digest(call.literal("source"))
        else:
            self._result.unread.append(Unread(self._scope, address))
            content = digest(call.literal("source")) if _STORE_SOURCE.search(call.literal("source")) else ""
        if content:
            self.store_modules[address] = content
        return content

    def _add(self, statement: HclBlock, path: tuple[str, ...]) -> None:
        scope, result = self._scope, self._result
        source, target = statement.literal("from"), statement.literal("to")
        if statement.type == "moved" and steps_of(source) and steps_of(target):
            result.moves.append(Move(scope, ".".join(path), source, target))
        elif statement.type == "import" and steps_of(target):
            # A computed key, as in ``kafka_topic.all[each.key]``, may select any instance.
            result.imported.append(ScopedAddress(scope, re.sub(r'\[[^\d"][^\]]*\]', "", target)))
        elif statement.type == "removed" and steps_of(source):
            address, destroy = ".".join((*path, source)), lifecycle_setting(statement, "destroy")
            if destroy == "false":
                result.forgotten.append(ScopedAddress(scope, address))
            elif destroy != "true":  # By default, OpenTofu keeps the object and Terraform destroys it.
                result.unread.append(Unread(scope, address))


def _is_invalid(module: Declarations) -> bool:
    """Return whether Terraform rejects a module for its syntax, a label or a reference to an undeclared store."""
    if module.problems:
        return any(FaultTrait.INVALID_SYNTAX in fault_of(problem.message).traits for problem in module.problems)
    blocks = module.blocks.values()
    if not all(_IDENTIFIER.fullmatch(label) for block in blocks for label in block.labels):
        return True
    for argument in (argument for block in blocks for argument in block.arguments.values()):
        undeclared = {
            (type_, name)
            for type_, name in _REFERENCE.findall(argument.at.value)
            if type_ in kinds() and ("resource", type_, name) not in module.blocks
        }
        # The text may be in a comment or a string.
        if undeclared and not undeclared.isdisjoint(_references(argument.expression)):
            return True
    return False


def _references(node: object) -> Iterator[tuple[str, str]]:
    """Yield the first two names of each reference in an expression."""
    if isinstance(node, Expression):
        if node.kind == "traversal" and (match := _REFERENCE.match(node.at.value)):
            yield match[1], match[2]
        yield from _references(node.operands)
    elif isinstance(node, tuple | list):
        for operand in node:
            yield from _references(operand)
