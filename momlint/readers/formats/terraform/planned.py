"""Presents a plan as modules and instances, so that every reader of HCL resources can read it.

The plan decides which instances exist, and gives their values. The source, if it is available, locates each value and
supplies those that are known only after the apply. Without it, the plan's references stand for such a value.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Container, Iterable, Iterator, Mapping
from dataclasses import replace
from functools import cached_property, partial
from typing import Any, Self

from momlint.readers.formats.strings import LocatedString, concatenate, placeholder
from momlint.readers.formats.terraform.blocks import HclBlock
from momlint.readers.formats.terraform.bodies import Body
from momlint.readers.formats.terraform.declarations import Declarations
from momlint.readers.formats.terraform.evaluation import ExpressionScope, RootEvaluation, reference_name
from momlint.readers.formats.terraform.modules import Module, ModuleInvocation
from momlint.readers.formats.terraform.plans import PENDING, URL, Planned, TerraformPlan, field, steps
from momlint.readers.formats.terraform.repetition import expand
from momlint.readers.formats.terraform.resources import ResourceInstance
from momlint.readers.formats.terraform.values import Lazy, Unknown, members, text
from momlint.source.values import Scalar

#: An ARN, a queue's URL or an id that AWS assigns, without the number of a broker's instance.
_IDENTIFIER = re.compile(
    r"arn:[\w:/.+=@-]+|https://sqs\.[\w./-]+|\b[a-z]{1,4}-[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}|^\S{12,}$"
)
#: A URL, a region or a role. An argument that refers to nothing else is taken to be this value.
_WHOLE = re.compile(rf"(?=.*(?:\.|:\d)){URL.pattern}|[a-z]{{2}}(?:-[a-z]+)+-\d|arn:[\w-]+:iam::\d{{12}}:role/\S+")
#: A plan holds a hash or Base64 for these arguments, and no values at all for these blocks.
_FROM_SOURCE = ("user_data", "user_data_base64", "custom_data", "provisioner", "connection")

Key = int | str | None


def declares(configuration: Any, module: Declarations) -> bool:
    """Return whether a module has exactly the resources and module calls of a plan's configuration."""
    written = {key for key in module.blocks if key[0] in ("resource", "module")}
    calls = {("module", name) for name in field(configuration, "module_calls")}
    return bool(written) and written == {key for key in _configured(configuration) if key[0] == "resource"} | calls


def _configured(configuration: Any) -> dict[tuple[str, ...], Any]:
    return {
        (
            "data" if field(entry, "mode", str) == "data" else "resource",
            field(entry, "type", str),
            field(entry, "name", str),
        ): entry
        for entry in field(configuration, "resources", list)
    }


class PlannedModule(Module):
    """One instance of a module in a plan. `source` holds its declarations, or is None."""

    def __init__(
        self,
        run: RootEvaluation,
        load: Callable[[str], Declarations],
        plan: TerraformPlan,
        source: Declarations | None,
        call: ModuleInvocation,
        key: Key = None,
    ) -> None:
        super().__init__(run, load, source or Declarations(run.folder, []), call)
        self.plan, self.source, self._key = plan, source, key
        self._parent = call.parent if isinstance(call.parent, PlannedModule) else None
        self.root: PlannedModule = self._parent.root if self._parent else self
        name_position = -1 if key is None else -2  # The key of an instance follows the name of its call.
        self._name = call.path[name_position] if self._parent else ""
        self._call = field(field(self._parent.configuration, "module_calls"), self._name) if self._parent else {}
        self.configuration: Any = field(self._call, "module") if self._parent else plan.configuration
        self.resources = _configured(self.configuration)
        self._planned = plan.instances.get(call.path, {})
        headers = {resource: _header(resource, instances[0]) for resource, instances in self._planned.items()}
        self.declared = replace(self.declared, blocks=headers | self.declared.blocks)

    def walk(self, folders: Container[str | None] = ()) -> Iterator[Module]:
        """Yield this module and all instances below it that have resources."""
        yield self
        for *path, name in self.plan.calls:
            if tuple(path) == self.call.path:
                for module in members(self._find("module", name)):
                    yield from module.walk()

    def provider_of(self, resource: ResourceInstance) -> tuple[str, Body | None]:
        """Return the full name and the configuration of a resource's provider."""
        if self.source is not None:
            return super().provider_of(resource)
        key = field(self.resources.get((resource.block.type, *resource.block.labels)), "provider_config_key", str)
        name = key.rpartition(":")[2] or resource.type.partition("_")[0]
        entry, owner = self.plan.providers.get(key) or self.plan.providers.get(name), self
        while owner._parent and owner.call.depth > len(steps(field(entry, "module_address", str))) // 2:
            owner = owner._parent
        full_name, expressions = ".".join((*owner.call.path, name)), field(entry, "expressions")
        if owner.source is not None or not expressions:
            return owner.provider(name)
        block = HclBlock("provider", (name.partition(".")[0],), resource.block.at, resource.block.at)
        values = {argument: owner._setting(expression) for argument, expression in expressions.items()}
        return full_name, _Nested(block, owner.scope, full_name).filled(owner, values, expressions, None)

    def _setting(self, expression: Any) -> Any:
        """Return a provider's argument. A plan lacks its value, so only a constant or a `_WHOLE` value is known."""
        if isinstance(expression, list):
            return [{name: self._setting(inner) for name, inner in block.items()} for block in _objects(expression)]
        if isinstance(expression, dict) and "constant_value" in expression:
            return expression["constant_value"]
        references = [*self.references(expression, None)]
        is_whole = len(references) == 1 and isinstance(value := references[0][1], str) and _WHOLE.fullmatch(value)
        return str(references[0][1]) if is_whole else PENDING

    def references(self, expression: Any, key: Key) -> Iterator[tuple[str, Any]]:
        """Yield the name and value of what an expression refers to, through variables and outputs."""
        paths = [steps(reference) for reference in field(expression, "references", list) if isinstance(reference, str)]
        own_key = [key] if key is not None and (["each", "key"] in paths or ["count", "index"] in paths) else []
        if isinstance(expression, dict) and "constant_value" in expression:
            yield "a constant", expression["constant_value"]
        # The list has each reference, followed by its prefixes.
        for path, before in zip(paths, [[], *paths], strict=False):
            # Skip those prefixes. Also skip ``each`` and ``count`` if `own_key` already stands for them.
            if len(path) > 1 and path != before[: len(path)] and not (own_key and path[0] in ("each", "count")):
                yield from self._reference(path, own_key)

    def _reference(self, path: list[int | str], own_key: list[Any]) -> Iterator[tuple[str, Any]]:
        """Yield the name and value that one reference leads to.

        `path` holds its steps, such as ``["var", "host"]``. `own_key` holds the key of the referring instance, if the
        expression uses it to select among the instances of another resource.
        """
        if path[0] == "var" and self._parent and len(path) == 2:
            yield from self._parent.references(field(self._call, "expressions").get(path[1]), self._key)
            return
        value: Any = self.plan.variables if path[0] == "var" and not self._parent else self._resolve(str(path[0]))
        name_parts = path[1:] if path[0] == "var" else path
        name, rest = ".".join(map(str, (*self.call.path, *name_parts))), path[1:]
        # Follow the steps. If they end at a collection of instances, take one more step with `own_key`.
        while rest or (
            own_key and any(isinstance(item, Lazy) for item in members(value)) and not isinstance(value, Lazy)
        ):
            step, *rest = rest or own_key
            if isinstance(value, PlannedModule):
                output = field(field(value.configuration, "outputs"), str(step))
                if rest:
                    yield name, None
                else:
                    yield from value.references(output.get("expression"), None)
                return
            if isinstance(value, ResourceInstance):
                name = ".".join(map(str, (value.address, step, *rest)))
            value = _step_into(value, step)
        yield (value.address if isinstance(value, ResourceInstance) else name), value

    def symbolic(self, value: str, at: Scalar) -> LocatedString:
        """Replace the identifiers of existing resources with what the source would give for them."""
        parts, start = [], 0
        is_identifier = value in self.root._identified
        matches = re.finditer("(?s).+", value) if is_identifier else _IDENTIFIER.finditer(value)
        for match in matches:
            if identified := self.root._identified.get(match[0]):
                instance, attribute = identified
                parts += [_located(value[start : match.start()], at), text(instance[attribute], at)]
                start = match.end()
        return concatenate([*parts, _located(value[start:], at)])

    @cached_property
    def _identified(self) -> dict[str, tuple[ResourceInstance, str]]:
        """Return the instance and attribute for each identifier that a provider has assigned."""
        return {
            value: (instance, name)
            for module in self.walk()
            for block in module.declared.all("resource")
            for instance in module.instances(block)
            for name in ("id", "arn")
            if isinstance(value := instance.planned.get(name), str) and _is_assigned(value, instance.planned)
            if not instance.is_argument(value)
        }

    def _compute(self, key: tuple[str, ...]) -> Any:
        """Return the planned instances of a module call, resource or data source.

        A resource without instances gives an empty list for ``count``, an empty map for ``for_each``, or else None.
        Anything else that the plan lacks is evaluated from the source.
        """
        block = self.declared.blocks.get(key)
        if key[0] == "module" and (keys := self.plan.calls.get((*self.call.path, key[1]))):
            return _shaped({index: self._child(key[1], block, index) for index in keys})
        if block is not None and (key[0] == "resource" or key in self._planned):
            if instances := {planned.key: self._instance(block, planned) for planned in self._planned.get(key, ())}:
                return _shaped(instances)
            if "count" in block.arguments:
                return []
            return {} if "for_each" in block.arguments else None
        return super()._compute(key)

    def _scope(self, block: HclBlock | None, key: Key) -> ExpressionScope:
        if key is None or block is None:
            return self.scope
        scopes = self._cache.once(block, partial(expand, block, self.scope, lambda scope, _: scope))
        if isinstance(key, str) and isinstance(scopes, dict) and isinstance(scope := scopes.get(key), ExpressionScope):
            return scope
        return self.scope.with_names({"count": {"index": key}, "each": {"key": key, "value": Unknown("each.value")}})

    def _child(self, name: str, block: HclBlock | None, key: Key) -> PlannedModule:
        path = (*self.call.path, name, *_words(key))
        folder = self.source_of(block) if block else None
        configuration = field(field(field(self.configuration, "module_calls"), name), "module")
        source = self._load(folder) if folder and declares(configuration, self._load(folder)) else None
        inputs: Body | dict[str, Any] = Body(block, self._scope(block, key), ".".join(path)) if block else {}
        return PlannedModule(
            self.run,
            self._load,
            self.plan,
            source,
            call=ModuleInvocation(inputs, self, path, self.call.depth + 1),
            key=key,
        )

    def _instance(self, block: HclBlock, planned: Planned) -> ResourceInstance:
        resource, scope = (block.type, *block.labels), self._scope(block, planned.key)
        declaration = _header(resource, planned) if block.at.source is self.plan.source else block
        expressions = field(self.resources[resource], "expressions") if resource in self.resources else {}
        instance = PlannedInstance(declaration, scope, self.call.path, _words(planned.key))
        return instance.filled(self, planned.values, expressions, planned.key)


class _Nested(Body):
    """A block with the values of a plan. `expressions` is its part of the configuration, which lacks dynamic blocks."""

    def filled(self, module: PlannedModule, planned: dict[str, Any], expressions: Any, key: Key) -> Self:
        """Set the planned values, and return the block."""
        self._module, self.planned, self._expressions, self._key = module, planned, expressions, key
        return self

    def names(self) -> Iterable[str]:
        """Return the attributes that have a value. One that the provider has yet to compute has none."""
        written = [*super().names()]
        stated = {*written, *(self.planned if self._expressions is None else self._expressions)}
        assigned = ("id", "arn") if self.block.type == "resource" else ()
        planned = (
            name
            for name, value in self.planned.items()
            if value not in (None, []) and (name in stated or (value and value is not PENDING and name not in assigned))
        )
        return list(dict.fromkeys([*planned, *(name for name in written if name in _FROM_SOURCE)]))

    def given(self, name: str) -> Any:
        """Return the value of an argument, a list of nested blocks, or None."""
        if name not in self.names():
            return None
        written = super().given(name) if name in self.block.names() else None
        if name in _FROM_SOURCE and written is not None:
            return written
        return self._cache.once(("planned", name), lambda: self._merged(name, self.planned[name], written))

    def _merged(self, name: str, value: Any, written: Any) -> Any:
        """Combine the planned `value` of an argument with the value that is `written` in the source, if any."""
        at, expression = self.at(name), (self._expressions or {}).get(name)
        if value is PENDING:
            return self._pending(name, expression) if written is None else written
        if isinstance(value, dict):
            source_map = written if isinstance(written, dict) else {}
            keys = {str(key): key for key in source_map}
            return {
                keys.get(key) or text(key, at): self._merged(name, item, source_map.get(key))
                for key, item in value.items()
            }
        if isinstance(value, list):
            # The plan sorts a set, so only a single element is sure to match the source.
            is_single = isinstance(written, list) and len(written) == len(value) == 1
            if written is not None and not is_single and _is_pending(value):
                return written
            return [self._element(name, item, written[0] if is_single else None, len(value)) for item in value]
        if isinstance(value, str):
            symbolic = self._module.symbolic(value, at)
            return written if isinstance(written, str) and written == symbolic else symbolic
        return self.scope.run.reference(value.name) if isinstance(value, Unknown) else value

    def _element(self, name: str, value: Any, written: Any, count: int) -> Any:
        """Convert one of the `count` elements of a planned list. An object becomes a nested block."""
        if not isinstance(value, dict) or isinstance(written, dict):
            return self._merged(name, value, written)
        at, configured = self.block.name_at(name), field(self._expressions, name, list)
        block, scope = (
            (written.block, written.scope) if isinstance(written, Body) else (HclBlock(name, (), at, at), self.scope)
        )
        expressions = configured[0] if len(configured) == count == 1 and isinstance(configured[0], dict) else None
        return _Nested(block, scope, f"{self.address}.{name}").filled(self._module, value, expressions, self._key)

    def _pending(self, name: str, expression: Any) -> Any:
        """Return placeholders for the references of an expression. The plan does not show how it combines them."""
        references = dict(self._module.references(expression, self._key))
        if name == "id" and len(references) == 1:
            ((reference, value),) = references.items()
            if isinstance(value, ResourceInstance) or (reference.endswith(".id") and value is not None):
                return value["id"] if isinstance(value, ResourceInstance) else value
        names = [reference_name(reference) for reference in references if " " not in reference or "." in reference]
        if len(names) > 1:
            return concatenate(placeholder(reference, self.at(name)) for reference in names)
        return Unknown(names[0]) if names else self.scope.run.reference(f"{self.address}.{name}")


class PlannedInstance(_Nested, ResourceInstance):
    """A resource or data source in a plan."""

    def is_argument(self, value: str) -> bool:
        """Return whether the configuration supplies a value. A policy, for example, repeats the id of its queue."""
        return any(self.planned.get(name) == value for name in self._expressions or ())


def _step_into(value: Any, step: int | str) -> Any:
    """Return an element or an attribute of a value, or None if it has no such part."""
    if isinstance(value, list):
        return value[int(step)] if step in range(len(value)) else None
    if isinstance(value, dict) and step in value:
        return value[step]
    return value[str(step)] if isinstance(value, Lazy) else None


def _header(resource: tuple[str, ...], planned: Planned) -> HclBlock:
    """Return a block for an instance without source. Its text lists the attributes, for searches by pattern."""
    return HclBlock(resource[0], resource[1:], planned.at, planned.at.with_value(" = ".join([*planned.values, ""])))


def _objects(values: list[Any]) -> Iterator[dict[str, Any]]:
    return (value for value in values if isinstance(value, dict))


def _located(value: str, at: Scalar) -> LocatedString:
    return LocatedString([at.with_value(value)])


def _is_assigned(value: str, attributes: Mapping[str, Any]) -> bool:
    """Return whether an id is opaque. Other ids repeat a name, which may also occur for other reasons."""
    named = (item for name, item in attributes.items() if name.endswith(("name", "bucket")) and isinstance(item, str))
    return bool(_IDENTIFIER.fullmatch(value)) and (
        value.startswith(("arn:", "https:")) or not any(name and name in value for name in named)
    )


def _is_pending(value: Any) -> bool:
    return value is PENDING or (isinstance(value, list | dict) and any(map(_is_pending, members(value))))


def _shaped(instances: dict[Key, Any]) -> Any:
    """Return the value of a block: its only instance, a dictionary for ``for_each``, or a list for ``count``."""
    if None in instances:
        return instances[None]
    if any(isinstance(key, str) for key in instances):
        return instances
    return [instances[key] for key in sorted(instances, key=lambda key: int(key or 0))]


def _words(key: Key) -> tuple[str, ...]:
    return () if key is None else (str(key),)
