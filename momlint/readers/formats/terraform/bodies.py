"""Evaluates the arguments and nested blocks of a block on first use."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable
from typing import Any

from momlint.readers.formats.terraform.choices import collection, entries_of
from momlint.readers.formats.terraform.evaluation import ExpressionScope
from momlint.readers.formats.terraform.parsing import HclBlock
from momlint.readers.formats.terraform.values import EvaluationFailure, GuardedEntry, Lazy, NotKnown, Unknown
from momlint.source.values import Scalar

#: The cost of one instance of a resource or module, in evaluation steps.
INSTANCE_STEPS = 20
_META = ("count", "for_each", "depends_on", "provider", "providers", "lifecycle")


class OnceCache(dict[Hashable, Any]):
    """Computes each value once. A value that depends on itself is unknown."""

    def once(self, key: Hashable, compute: Callable[[], Any]) -> Any:
        """Return the value under `key`."""
        if key not in self:
            self[key] = Unknown("a circular reference")
            try:
                self[key] = compute()
            except NotKnown as missing:
                self[key] = Unknown(missing.name)
            except EvaluationFailure as failure:
                self[key] = Unknown(f"an invalid value ({failure})")
        return self[key]


class ReferencePrefix(Lazy):
    """A prefix of references, such as ``var``."""

    def __init__(self, find: Callable[[str], Any]) -> None:
        self._find = find

    def __getitem__(self, name: str) -> Any:
        return self._find(name)

    def names(self) -> Iterable[str]:
        """Return no names, because Terraform cannot iterate over a prefix."""
        return ()


class Body(Lazy):
    """A block in a scope. `address` names it. An attribute that the block does not set is unknown."""

    def __init__(self, block: HclBlock, scope: ExpressionScope, address: str) -> None:
        self.block, self.scope, self.address = block, scope, address
        self._cache = OnceCache()

    def __getitem__(self, name: str) -> Any:
        return self.given(name) if name in self.names() else self.scope.run.reference(f"{self.address}.{name}")

    def names(self) -> Iterable[str]:
        """Return the names of the arguments and nested blocks."""
        return [name for name in self.block.names() if name not in _META]

    def given(self, name: str) -> Any:
        """Return the value of an argument, a list of nested blocks, or None."""
        if name in self.block.arguments:
            self.scope.run.used.add(self.at(name))
            return self._cache.once(name, lambda: self.scope.value(self.block.arguments[name].expression))
        return self._cache.once(name, lambda: self._nested(name) or None)

    def blocks(self, name: str) -> list[Body]:
        """Return the nested blocks of one type that are known."""
        value = self.given(name)
        return [block for block in value if isinstance(block, Body)] if isinstance(value, list) else []

    def string(self, name: str) -> str:
        """Return an argument if it is a known string, or else an empty string."""
        value = self.given(name)
        return str(value) if isinstance(value, str) and "${" not in value else ""

    def at(self, name: str) -> Scalar:
        """Locate an argument's value, or else the block."""
        return self.block.arguments[name].at if name in self.block.arguments else self.block.at

    def _nested(self, name: str) -> Any:
        """Return the nested blocks of one type. The list is unknown if the `for_each` of a dynamic block is."""
        entries, address, unknown = [], f"{self.address}.{name}", ""
        for block in (block for block in self.block.blocks if block.given_type == name):
            if block.type != "dynamic":
                entries.append(GuardedEntry(guard=True, key=None, value=Body(block, self.scope, address)))
                continue
            items = Body(block, self.scope, address).given("for_each")
            unknown = unknown or (items.name if isinstance(items, Unknown) else "")
            for entry in entries_of(items):
                self.scope.run.budget.spend(INSTANCE_STEPS, block.at)
                key = Unknown(unknown) if entry.key is None else entry.key
                scope = self.scope.with_names({block.literal("iterator") or name: {"key": key, "value": entry.value}})
                scope = scope.for_entry(entry, unknown)
                entries += [entry._replace(key=None, value=Body(content, scope, address)) for content in block.blocks]
        return collection(unknown, list, entries)
