"""Instantiates modules and resolves the references in them."""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Container, Iterable, Iterator
from functools import partial
from typing import Any, NamedTuple

from momlint.base.phrasing import phrase
from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.conditions import equals
from momlint.readers.formats.terraform.blocks import HclBlock
from momlint.readers.formats.terraform.bodies import Body, OnceCache, ReferencePrefix
from momlint.readers.formats.terraform.constraints import conform
from momlint.readers.formats.terraform.declarations import Declarations
from momlint.readers.formats.terraform.evaluation import ExpressionScope, RootEvaluation
from momlint.readers.formats.terraform.premises import Premise
from momlint.readers.formats.terraform.remote_modules import RemoteModule
from momlint.readers.formats.terraform.repetition import expand
from momlint.readers.formats.terraform.resources import ResourceInstance
from momlint.readers.formats.terraform.tree import Expression
from momlint.readers.formats.terraform.values import GuardedEntry, Lazy, Unknown, members, text
from momlint.source.values import Invalid

MAX_MODULE_DEPTH = 16
#: A registry module for another provider than the given one, such as ``terraform-aws-modules/vpc/aws``.
_OTHER_PROVIDER = r"[\w-]+/[\w-]+/(?!%s)\w+(?://.*)?"


class ModuleInvocation(NamedTuple):
    """How a module is called. `path` holds the names and keys of the calls."""

    inputs: Body | dict[str, Any]
    parent: Module | None = None
    path: tuple[str, ...] = ()
    depth: int = 0


class Module(Lazy):
    """One instance of a module. Its attributes are its outputs. `load` returns the declarations in a folder."""

    def __init__(
        self, run: RootEvaluation, load: Callable[[str], Declarations], declared: Declarations, call: ModuleInvocation
    ) -> None:
        self.run, self._load, self.call = run, load, call
        self.declared = declared
        self.address = ".".join(("module", *call.path))
        premise = call.inputs.scope.premise if isinstance(call.inputs, Body) else Premise()
        self.scope = ExpressionScope(run, self._resolve, {"#module": self.address}, premise)
        self._cache = OnceCache()

    def __getitem__(self, name: str) -> Any:
        self.run.called.add(self.declared.folder)
        return self._find("output", name)

    def names(self) -> Iterable[str]:
        """Return the names of the outputs."""
        return [block.labels[0] for block in self.declared.all("output")]

    def walk(self, folders: Container[str | None]) -> Iterator[Module]:
        """Yield this module, and the instances below it of the local modules in `folders`."""
        yield self
        for block in self.declared.all("module"):
            if self.source_of(block) in folders:
                for module in self.instances(block):
                    yield from module.walk(folders)

    def expansion(self, block: HclBlock) -> Any:
        """Return the instances of a resource or module with their keys, as `expand` does."""
        return self._find(block.type, *block.labels)

    def instances(self, block: HclBlock) -> list[Any]:
        """Return the instances of a resource or module. If their number is unknown, return those that may exist."""
        value = self.expansion(block)
        if not isinstance(value, Unknown):
            return [] if value is None else members(value)
        if value.entries:
            return [entry.value for entry in value.entries]
        if value.alternatives:
            return [instance for _, instance in value.alternatives if instance is not None]
        scope = self.scope.with_names({"each": value, "count": value})
        sample = GuardedEntry(equals(value.symbol), None, None, is_sample=True)
        return [self._create(block, scope.for_entry(sample, value.name), ())]

    def remote_modules(self) -> Iterator[RemoteModule]:
        """Yield the instances of the called modules that neither the repository nor a plan shows."""
        for call in self.declared.all("module"):
            if not self.source_of(call):
                yield from (instance for instance in self.instances(call) if isinstance(instance, RemoteModule))

    def source_of(self, call: HclBlock) -> str | None:
        """Return the folder of a called module if it can be read."""
        folder = self.declared.local_source(call)
        return folder if folder and self._load(folder).files else None

    def provider(self, name: str, key: Any = None) -> tuple[str, Body | None]:
        """Return the full name and the configuration of the provider that is called `name` in this module.

        `key` selects an instance of a provider that has `for_each`.
        """
        block = self.declared.blocks.get(("provider", name))
        full_name = ".".join((*self.call.path, name))
        if block is not None and "for_each" in block.arguments:
            return self._provider_instance(block, full_name, key)
        # A block with only an alias stands for a provider that the caller passes in.
        if block is not None and set(block.names()) - {"alias", "version"}:
            return full_name, self._cache.once(("provider", name), lambda: Body(block, self.scope, full_name))
        if self.call.parent is None or not isinstance(self.call.inputs, Body):
            return full_name, None
        return self.call.parent.provider_passed(self.call.inputs, name)

    def provider_passed(self, call: Body, name: str) -> tuple[str, Body | None]:
        """Return the provider of this module that a module which it calls knows as `name`."""
        passed = call.block.arguments.get("providers")
        pairs = passed.expression.operands if passed and passed.expression.kind == "object" else ()
        outer = {inner.at.value.strip('" '): value for inner, value in pairs}.get(name)
        return self.provider(*(_selected(outer, call.scope) if outer else (name,)))

    def missing_calls(self, provider: str) -> Iterator[HclBlock]:
        """Yield the calls of modules that are not in the repository and can use a provider."""
        # Resources without a provider block use a provider that the environment configures.
        is_implicit = any(
            block.labels[0].startswith(f"{provider}_") and "provider" not in block.arguments
            for block in self.declared.all("resource")
        )
        inherits = is_implicit or self.provider(provider)[1] is not None
        for call in self.declared.all("module"):
            passed = call.literal("providers")
            is_for_other = re.fullmatch(_OTHER_PROVIDER % provider, call.literal("source"))
            if (provider in passed if passed else inherits and not is_for_other) and not self.source_of(call):
                yield call

    def provider_of(self, resource: ResourceInstance) -> tuple[str, Body | None]:
        """Return the full name and the configuration of a resource's provider."""
        if argument := resource.block.arguments.get("provider"):
            return self.provider(*_selected(argument.expression, resource.scope))
        return self.provider(resource.type.partition("_")[0])

    def _provider_instance(self, block: HclBlock, name: str, key: Any) -> tuple[str, Body | None]:
        def create(scope: ExpressionScope, keys: tuple[str, ...]) -> Body:
            return Body(block, scope, ".".join((name, *keys)))

        instances = self._cache.once(("provider", name), lambda: expand(block, self.scope, create))
        body = instances.get(key) if isinstance(instances, dict) else None
        return (name, None) if body is None else (body.address, body)

    def _resolve(self, name: str) -> Any:
        """Return what the first name of a reference stands for, such as ``var``, ``local`` or a resource type."""
        if name == "path":
            folder = os.path.relpath(self.declared.folder, self.run.folder).replace(os.sep, "/")
            return {"module": folder, "root": ".", "cwd": "."}
        if name in ("terraform", "tofu", "ephemeral"):
            return Unknown(name, is_reference=True)
        if name == "data":
            return ReferencePrefix(lambda kind: ReferencePrefix(partial(self._find, "data", kind)))
        prefix = {"var": ("variable",), "local": ("local",), "module": ("module",)}.get(name, ("resource", name))
        return ReferencePrefix(partial(self._find, *prefix))

    def _find(self, *key: str) -> Any:
        return self._cache.once(key, partial(self._compute, key))

    def _compute(self, key: tuple[str, ...]) -> Any:
        """Evaluate a declaration. `key` is its block type and labels, such as ``("variable", "region")``."""
        block = self.declared.blocks.get(key)
        if (
            block is not None
            and key[0] in ("variable", "output")
            and allow_lists("terraform")[key[0]].gaps(block.names())
        ):
            return Unknown(f"an unknown setting of the {key[0]} {key[1]}")
        if key[0] == "variable":
            return self._variable(key[1], block)
        if key[0] == "local" and (argument := self.declared.locals.get(key[1])):
            self.run.used.add(argument.at)
            return self.scope.value(argument.expression)
        if block is None:
            return self.run.reference(".".join(key).removeprefix("resource."))
        if key[0] == "output":
            return self._typed(Body(block, self.scope, key[1]).given("value"), block)
        return expand(block, self.scope, partial(self._create, block), self.declared.blocks.values())

    def _create(self, block: HclBlock, scope: ExpressionScope, key: tuple[str, ...]) -> Lazy:
        if block.type != "module":
            return ResourceInstance(block, scope, self.call.path, key)
        if not self.source_of(block):
            return RemoteModule(block, scope, self.call.path, key)
        if self.call.depth >= MAX_MODULE_DEPTH:
            raise Invalid(block.at, phrase("modules-too-deep", limit=MAX_MODULE_DEPTH))
        path = (*self.call.path, block.labels[0], *key)
        call = ModuleInvocation(Body(block, scope, ".".join(path)), self, path, self.call.depth + 1)
        return Module(self.run, self._load, self._load(self.source_of(block) or ""), call)

    def _variable(self, name: str, block: HclBlock | None) -> Any:
        is_given = name in list(self.call.inputs)
        value = self.call.inputs[name] if is_given else self.run.reference(".".join((*self.call.path, name)))
        if block is None:
            return value
        self.run.used.add(block.extent)
        # The default applies if the caller passes nothing, or passes null to a variable with ``nullable = false``.
        if "default" in block.arguments and (not is_given or (value is None and block.literal("nullable") == "false")):
            value = self.scope.value(block.arguments["default"].expression)
        return self._typed(value, block)

    def _typed(self, value: Any, block: HclBlock) -> Any:
        return conform(value, block.arguments["type"].expression, self.scope) if "type" in block.arguments else value


def _selected(reference: Expression, scope: ExpressionScope) -> tuple[str, str | None]:
    """Split ``NAME.ALIAS[KEY]`` into the provider's name and the key."""
    name, bracket, _ = reference.at.value.partition("[")
    key = scope.value(reference.operands[1][-1]) if bracket and reference.kind == "traversal" else None
    return name.strip('" '), str(text(key, reference.at)) if isinstance(key, str | int) else None
