"""Instantiates Terraform modules and resolves the references in them.

`conform` converts the value of an input variable to its declared type. A `RemoteModule` stands for a module that is not
in the repository.

`expand_instances` applies ``count``, ``for_each`` and ``enabled``, whose values may be unknown.
`momlint.readers.formats.terraform.choices` defines the entries and samples that then stand for the instances.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Container, Iterable, Iterator, Mapping
from dataclasses import replace
from functools import cached_property, partial
from typing import Any, NamedTuple

from momlint.base.phrasing import phrase
from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.conditions import both, equals, is_possible, opposite
from momlint.readers.formats.resources import Resource
from momlint.readers.formats.terraform.bodies import INSTANCE_STEPS, Body, OnceCache, ReferencePrefix
from momlint.readers.formats.terraform.choices import (
    alternatives_of,
    as_set,
    choice,
    collection,
    entries_of,
    guard_of,
    has_key,
    is_positive,
    merged_entries,
    name_in,
    sample_key,
)
from momlint.readers.formats.terraform.declarations import Declarations
from momlint.readers.formats.terraform.evaluation import ExpressionScope, Premise, RootEvaluation, reference_name
from momlint.readers.formats.terraform.functions import FUNCTIONS
from momlint.readers.formats.terraform.parsing import Expression, HclBlock
from momlint.readers.formats.terraform.partial_functions import PARTIAL_FUNCTIONS
from momlint.readers.formats.terraform.resources import ResourceInstance, resource_of
from momlint.readers.formats.terraform.values import (
    EvaluationFailure,
    GuardedEntry,
    Lazy,
    NotKnown,
    Object,
    Opaque,
    TerraformSet,
    Tuple,
    Unknown,
    entries,
    is_known,
    mapping,
    members,
    number,
    sequence,
    string,
    text,
    unified,
)
from momlint.source.values import Invalid

MAX_MODULE_DEPTH = 16
#: A registry module for another provider than the given one, such as ``terraform-aws-modules/vpc/aws``.
_OTHER_PROVIDER = r"[\w-]+/[\w-]+/(?!%s)\w+(?://.*)?"

Create = Callable[[ExpressionScope, tuple[str, ...]], Any]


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

        instances = self._cache.once(("provider", name), lambda: expand_instances(block, self.scope, create))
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
        return expand_instances(block, self.scope, partial(self._create, block), self.declared.blocks.values())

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


def conform(value: Any, constraint: Expression, scope: ExpressionScope) -> Any:
    """Convert a value, and fill in the defaults of optional attributes.

    Raise `EvaluationFailure` if the type differs.
    """
    scope.run.budget.spend(1, constraint.at)
    # A constraint such as `list(string)` is parsed as a call, with the name `list` and the arguments `inner`.
    name = constraint.operands[0] if constraint.kind in ("name", "call") else ""
    inner = constraint.operands[1] if constraint.kind == "call" else []
    if name == "optional" and inner:
        return conform(scope.value(inner[1]) if value is None and len(inner) > 1 else value, inner[0], scope)
    if value is None:
        return value
    try:
        if isinstance(value, Unknown):
            return _unknown(value, constraint, scope)
        if name in ("string", "number", "bool"):
            return FUNCTIONS[f"to{name}"](value)
        if name in ("list", "set", "map"):
            return _collection(value, name, inner[0] if inner else None, scope)
        if name == "tuple" and inner and inner[0].kind == "tuple":
            pairs = zip(sequence(value), inner[0].operands, strict=False)
            return Tuple(conform(item, item_type, scope) for item, item_type in pairs)
        if name == "object" and inner and inner[0].kind == "object":
            return _object(mapping(value), inner[0], scope)
    except NotKnown as missing:
        return Unknown(missing.name)
    return value


def _collection(value: Any, kind: str, item_type: Expression | None, scope: ExpressionScope) -> Any:
    """Convert a known value to a ``list``, ``set`` or ``map``. Without an `item_type`, any element type is allowed."""
    items = list(mapping(value).values()) if kind == "map" else sequence(value)
    if item_type is not None:
        items = [conform(item, item_type, scope) for item in items]
    if item_type is None or re.search(r"\bany\b", item_type.at.value):
        items = unified(items)
    if kind == "map":
        return dict(zip(value, items, strict=True))
    return TerraformSet(items) if kind == "set" else items


def _unknown(value: Unknown, constraint: Expression, scope: ExpressionScope) -> Any:
    """Convert the alternatives or the entries of an unknown value."""
    if value.alternatives:
        try:
            return choice(value, [(guard, conform(inner, constraint, scope)) for guard, inner in value.alternatives])
        except EvaluationFailure:
            return Unknown(value.name)
    name, inner = constraint.operands[:2] if constraint.kind == "call" else ("", ())
    if name not in ("list", "set", "map"):
        return Unknown(value.name, origin=("convert", value)) if name and value.entries else value
    if value.entries and inner:
        converted = (entry._replace(value=conform(entry.value, inner[0], scope)) for entry in value.entries)
        value = replace(value, entries=tuple(converted))
    if name == "set":
        return as_set(value, value.name)
    if name == "list" and value.shape is TerraformSet:
        return PARTIAL_FUNCTIONS["tolist"](value.name, value)
    return value


def _object(value: Mapping[str, Any], attributes: Expression, scope: ExpressionScope) -> dict[str, Any]:
    constraints = {string(scope.evaluate(key)): constraint for key, constraint in attributes.operands}
    return Object({key: conform(value.get(key), constraint, scope) for key, constraint in constraints.items()})


class RemoteModule(Opaque):
    """One instance. Each output is the reference ``ADDRESS.OUTPUT``. See `ResourceInstance` for the arguments."""

    def __init__(self, block: HclBlock, scope: ExpressionScope, module: tuple[str, ...], key: tuple[str, ...]) -> None:
        self.address = ".".join(("module", *module, block.labels[0], *key))
        self.name = "-".join((*module, block.labels[0], *key))
        self.block, self.uncertain = block, scope.premise.name
        self.inputs = Body(block, scope, self.address)
        self._local_address = ".".join(("module", block.labels[0], *key))

    def __getitem__(self, name: str) -> Any:
        run = self.inputs.scope.run
        # `--var` also accepts the address as the calling module writes it.
        override = run.overrides.get(reference_name(f"{self._local_address}.{name}"))
        return run.reference(f"{self.address}.{name}") if override is None else override

    def names(self) -> Iterable[str]:
        """Raise `NotKnown`, because only the module declares its outputs."""
        raise NotKnown(reference_name(self.address), is_operand=True)

    @cached_property
    def resource(self) -> Resource:
        """Return the call as a generic resource, whose attributes are its inputs."""
        return resource_of(self, "module", self.inputs)


def expand_instances(
    block: HclBlock, scope: ExpressionScope, create: Create, neighbours: Iterable[HclBlock] = ()
) -> Any:
    """Return an instance, a list, a dictionary or None. `create` also receives the key.

    If the number of instances is unknown, so is the result, but it has their `entries` or `alternatives`.
    `neighbours` are the blocks of the same module.
    """
    meta, budget = Body(block, scope, ""), scope.run.budget
    if "count" in block.arguments:
        if not is_known(count := meta.given("count")):
            return _uncertain(block, scope, create, _indices(count, meta, _is_switch(block, neighbours)))
        count = int(number(count))
        budget.spend(max(count, 0) * INSTANCE_STEPS, meta.at("count"))
        return [create(scope.with_names({"count": {"index": index}}), (str(index),)) for index in range(count)]
    if "for_each" not in block.arguments:
        budget.spend(INSTANCE_STEPS, block.at)
        return _if_enabled(block, scope, create)
    value = meta.given("for_each")
    if isinstance(value, Unknown) or (isinstance(value, list) and not is_known(value)):
        return _uncertain(block, scope, create, _keyed(value))
    pairs = entries(value) if isinstance(value, Mapping) else [(string(item), item) for item in sequence(value)]
    budget.spend(len(pairs) * INSTANCE_STEPS, meta.at("for_each"))
    return {key: create(scope.with_names({"each": {"key": key, "value": item}}), (key,)) for key, item in pairs}


def _if_enabled(block: HclBlock, scope: ExpressionScope, create: Create) -> Any:
    for inner in block.blocks:
        if inner.type == "lifecycle" and "enabled" in inner.arguments:
            switch = Body(inner, scope, "").given("enabled")
            guard = guard_of(switch)
            if guard is False:
                return None
            if guard is not True:
                instance = create(scope.for_entry(GuardedEntry(guard, None, None), name_in(switch)), ())
                return choice(Unknown(name_in(switch)), ((guard, instance), (opposite(guard), None)))
    return create(scope, ())


def _indices(count: Any, meta: Body, is_switch: bool) -> Unknown:
    """Return the list of the indices for an unknown count."""
    name, indices = name_in(count), []
    for guard, value in alternatives_of(count):
        if is_known(value):
            meta.scope.run.budget.spend(max(int(number(value)), 0), meta.at("count"))
            indices += [GuardedEntry(guard, index, index) for index in range(int(number(value)))]
        else:
            size = value if isinstance(value, Unknown) else Unknown(name, origin=("tonumber", value))
            key = sample_key(name)
            exists = is_positive(size) if is_switch else has_key(size, key)
            indices.append(GuardedEntry(both(guard, exists), key, key, is_sample=True, is_uniform=is_switch))
    return Unknown(name, entries=tuple(indices), shape=list, size=count if isinstance(count, Unknown) else None)


def _keyed(value: Any) -> Unknown:
    """Return the map for an unknown `for_each`. The key of an element of a list is the element."""
    name = name_in(value)
    return Unknown(name, entries=tuple(_keyed_entries(value)), shape=dict)


def _keyed_entries(value: Any) -> Iterator[GuardedEntry]:
    for guard, inner in alternatives_of(value):
        if inner is None:
            continue
        for entry in entries_of(inner):
            key = entry.value if isinstance(inner, list) or entry.key is None else entry.key
            yield entry._replace(guard=both(guard, entry.guard), key=string(key) if is_known(key) else key)


def _uncertain(block: HclBlock, scope: ExpressionScope, create: Create, keys: Unknown) -> Any:
    """Create each instance that may exist, in a scope that assumes that it does."""
    possible = (entry for entry in keys.entries if is_possible(entry.guard, scope.premise.guard))
    candidates = [*merged_entries(keys.name, possible)]
    scope.run.budget.spend(len(candidates) * INSTANCE_STEPS, block.at)
    instances = []
    for position, entry in enumerate(candidates):
        names = {"count": {"index": entry.key}, "each": {"key": entry.key, "value": entry.value}}
        if len(candidates) == 1 and entry.guard is not True:
            words: tuple[str, ...] = ()
        elif is_known(entry.key):
            words = (string(entry.key),)
        else:
            words = (f"unknown{position}",)
        instances.append(entry._replace(value=create(scope.with_names(names).for_entry(entry, keys.name), words)))
    return collection(keys.name, keys.shape, instances, None if keys.size and keys.size.alternatives else keys.size)


def _is_switch(block: HclBlock, neighbours: Iterable[HclBlock]) -> bool:
    """Return whether a `count` only switches a block on or off: no block with that count uses ``count.index``."""
    alike = (other for other in (block, *neighbours) if other.literal("count") == block.literal("count"))
    return not any("count.index" in other.extent.value for other in alike)
