"""Reads a Terraform plan, which is the output of ``terraform show -json``, and builds its project.

`TerraformPlan` parses the plan and removes its secrets. A plan describes sensitive and unknown values with *marks*: a
structure of the same shape as the value, with ``true`` at each affected position.

`PlannedModule` and `PlannedInstance` present the plan as modules and instances, so that every reader of HCL resources
can read it. The plan decides which instances exist, and gives their values. If the repository has the root module that
the plan comes from, that source locates each value. It also supplies those that are known only after the apply. Without
it, the plan's references stand for such a value.
"""

from __future__ import annotations

import json
import os
import re
from collections import defaultdict
from collections.abc import Callable, Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property, partial
from typing import Any, NamedTuple, Self

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats import unread
from momlint.readers.formats.model import Project
from momlint.readers.formats.strings import LocatedString, concatenate, placeholder
from momlint.readers.formats.terraform.bodies import Body
from momlint.readers.formats.terraform.declarations import Declarations
from momlint.readers.formats.terraform.evaluation import ExpressionScope, RootEvaluation, reference_name
from momlint.readers.formats.terraform.modules import Module, ModuleInvocation, expand_instances
from momlint.readers.formats.terraform.parsing import HclBlock
from momlint.readers.formats.terraform.resources import ResourceInstance
from momlint.readers.formats.terraform.root_reader import TASK, RootReader
from momlint.readers.formats.terraform.values import Lazy, Unknown, members, text
from momlint.readers.formats.terraform.variables import ModuleEnvironment
from momlint.source.credentials import MIN_VALUE, mark, mark_value, passwords
from momlint.source.values import Invalid, PackagingFile, Scalar, folder_of, join

#: An ARN, a queue's URL or an id that AWS assigns, without the number of a broker's instance.
_IDENTIFIER = re.compile(
    r"arn:[\w:/.+=@-]+|https://sqs\.[\w./-]+|\b[a-z]{1,4}-[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}|^\S{12,}$"
)
#: A plan holds a hash or Base64 for these arguments, and no values at all for these blocks.
_FROM_SOURCE = ("user_data", "user_data_base64", "custom_data", "provisioner", "connection")

Key = int | str | None

#: Stands for a value that is known only after the apply.
PENDING = Unknown("a value that is known only after the apply")
URL = re.compile(r"[a-z][\w+]*://\S+")

_STRING = r'"(?:[^"\\]|\\.)*+"'
#: The address of a resource, as in ``"address": "aws_sqs_queue.a", "mode"``. The next key tells it from an attribute
#: named ``address``. Group 1 is the JSON string with its quotes.
_ADDRESS = re.compile(rf'"address"\s*:\s*({_STRING})(?=,\s*"(?:mode|module_address|previous_address|type)")')
_STEP = re.compile(rf"([\w-]+)|\[({_STRING}|[0-9]{{1,9}})\]")
#: A broker's configuration, or the JSON of a task or policy. It is sensitive as a whole if one password in it is.
_DOCUMENT = re.compile(r"\s*[<{\[]|.*\n.")


#: A URL, a region or a role. An argument that refers to nothing else is taken to be this value.
_WHOLE = re.compile(rf"(?=.*(?:\.|:\d)){URL.pattern}|[a-z]{{2}}(?:-[a-z]+)+-\d|arn:[\w-]+:iam::\d{{12}}:role/\S+")


def read_plans(
    files: Sequence[str], roots: Sequence[str], settings: RootEvaluation, declarations_in: Callable[[str], Declarations]
) -> tuple[list[Project], set[str]]:
    """Return a project for each plan, and the folders of the modules that they replace.

    A plan's module is in the plan's own folder, or else it is the only one of `roots` with the same resources.
    """
    projects, replaced = [], set()
    for file in files:
        try:
            plan = _parsed(file, settings)
        except Invalid as error:
            projects.append(
                Project(file, texts={file: settings.files.text(file)}, problems=[error.problem], covers={file})
            )
            continue
        plan_folder = join("", folder_of(file))
        matching = [
            folder
            for folder in dict.fromkeys([plan_folder, *roots])
            if declares(plan.configuration, declarations_in(folder))
        ]
        source = declarations_in(matching[0]) if plan_folder in matching or len(matching) == 1 else None
        run = RootEvaluation(
            source.folder if source else plan_folder, settings.files, settings.overrides, settings.products
        )
        project = _PlanReader(run, declarations_in, plan, source).read(ModuleEnvironment(file))
        assert project is not None
        project.covers.add(file)
        for secret in plan.secrets:
            mark_value(secret, (text for name, text in project.texts.items() if name != file))
        if source:
            replaced.add(source.folder)
            project.variant = os.path.relpath(file, source.folder).replace(os.sep, "/")
        projects.append(project)
    return projects, replaced


def _parsed(file: str, run: RootEvaluation) -> TerraformPlan:
    try:
        return run.files.parsed(file, TerraformPlan)
    except RecursionError as error:
        raise Invalid(Scalar("", run.files.open(file)), phrase("nested-too-deeply")) from error


class _PlanReader(RootReader):
    def __init__(
        self,
        run: RootEvaluation,
        declarations_in: Callable[[str], Declarations],
        plan: TerraformPlan,
        source: Declarations | None,
    ) -> None:
        super().__init__(run, declarations_in, source or Declarations(run.folder, []), plan.source.file)
        self._plan, self._source = plan, source

    def _may_have_brokers(self, pattern: str, sources: Sequence[str]) -> bool:
        return True

    def _instantiate(self, environment: ModuleEnvironment) -> Iterator[Module]:
        return PlannedModule(
            self.run, self.declarations_in, self._plan, self._source, ModuleInvocation(self._plan.variables)
        ).walk()

    def _unread(self) -> Iterator[Problem]:
        """Search the resources without source that have no reader for signs of links."""
        if self._plan.is_partial and (self.project.broker_services or self.project.setups):
            yield self._plan.at.problem(phrase("partial-plan"), "create a complete plan, without `-target`")
        consumed = {at.start for at in self.run.consumed if at.source is self._plan.source}
        for module in self.modules:
            if not isinstance(module, PlannedModule) or module.source is not None:
                continue
            for block in module.declared.all("resource"):
                configured = module.resources.get((block.type, *block.labels))
                is_read = self._has_reader(block) or block.labels[0] == TASK
                for instance in module.instances(block):
                    values = {} if is_read or instance.block.at.start in consumed else instance.planned
                    lines = [*_lines(values, ""), *_lines(field(configured, "provisioners", list), "")]
                    header = f'resource "{block.labels[0]}" "x" {{' if values else ""
                    data = "\n".join([header, *lines]).encode(errors="replace")
                    signs = (unread.find(name, data, self.run.products) for name in ("plan.tf", "plan.sh", "plan.tpl"))
                    for sign in next(filter(None, signs), [])[:1]:
                        at = instance.block.at
                        yield at.problem(phrase("planned-links-not-read", address=instance.address), sign.help)


def _lines(value: Any, name: str) -> Iterator[str]:
    """Yield each string as an argument and on its own, because a signature may expect either."""
    if isinstance(value, str):
        yield from (f'{name} = "{value}"', value)
    elif isinstance(value, dict):
        for key, item in value.items():
            yield from _lines(item, key)
    elif isinstance(value, list):
        for item in value:
            yield from _lines(item, name)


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
        scopes = self._cache.once(block, partial(expand_instances, block, self.scope, lambda scope, _: scope))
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


class Planned(NamedTuple):
    """One instance. `key` is its index, or None. `values` are its attributes after the apply."""

    key: int | str | None
    at: Scalar
    values: dict[str, Any]


class TerraformPlan:
    """A plan. Raises `Invalid` if the file is not JSON.

    `instances` are listed by the names and keys of their modules, and then by mode, type and name. `calls` has the keys
    of each module call. `secrets` maps each sensitive string to the name of the placeholder that replaces it.
    """

    def __init__(self, source: PackagingFile) -> None:
        self.source, self.at = source, Scalar("", source)
        self._places = _locate_and_mask(source)
        try:
            data = json.loads(source.text.text)
        except (ValueError, RecursionError) as error:
            raise Invalid(self.at, phrase("text-not-json")) from error
        self.is_partial = field(data, "errored", bool) or (isinstance(data, dict) and data.get("complete") is False)
        self.configuration = field(field(data, "configuration"), "root_module")
        self.providers = field(field(data, "configuration"), "provider_config")
        self.instances: dict[tuple[str, ...], dict[tuple[str, ...], list[Planned]]] = defaultdict(dict)
        self.calls: dict[tuple[str, ...], dict[int | str | None, None]] = defaultdict(dict)
        self.secrets: dict[str, str] = {}
        declared = field(self.configuration, "variables")
        variables = [
            (name, field(variable, "value", object), field(declared.get(name), "sensitive", bool))
            for name, variable in field(data, "variables").items()
        ]
        resources = dict(_resources(data))
        for name, value, marks in (*variables, *((address, *parts) for address, parts in resources.items())):
            for path, secret in _sensitive(value, marks, name):
                for part in _secret_parts(secret):
                    self.secrets.setdefault(part, reference_name(".".join(map(str, steps(path)))))
        longest_first = sorted((secret for secret in self.secrets if len(secret) >= MIN_VALUE), key=len, reverse=True)
        self._secret = re.compile("|".join(map(re.escape, longest_first)) or "(?!)")
        self.variables = {name: self._masked(value, marks, name) for name, value, marks in variables}
        for address, (values, marks) in resources.items():
            self._add(address, self._masked(values, marks, address))

    def _masked(self, value: Any, marks: Any, path: str) -> Any:
        """Replace sensitive values with unknown ones. A URL or document keeps its other parts, which routing needs."""
        if isinstance(value, dict):
            return {key: self._masked(item, _below(marks, key), f"{path}.{key}") for key, item in value.items()}
        if isinstance(value, list):
            return [self._masked(item, _below(marks, index), f"{path}[{index}]") for index, item in enumerate(value)]
        if marks is not True or value in (None, "") or value is PENDING:
            return value
        if isinstance(value, str) and (URL.fullmatch(value) or _DOCUMENT.match(value)):
            return self._secret.sub(lambda match: f"${{{self.secrets[match[0]]}}}", value)
        return Unknown(self.secrets.get(value) or reference_name(".".join(map(str, steps(path)))), is_reference=True)

    def _add(self, address: str, values: dict[str, Any]) -> None:
        """Record an instance under the modules, type and name in its address."""
        words, path = steps(address), ()
        module: tuple[str, ...] = path
        while len(words) > 3 and words[0] == "module":
            has_key = not isinstance(words[2], AddressIdentifier)
            self.calls[(*module, str(words[1]))][words[2] if has_key else None] = None
            end = 3 if has_key else 2
            module, words = (*module, *map(str, words[1:end])), words[end:]
        names = [str(word) for word in words if isinstance(word, AddressIdentifier)]
        if len(names) not in (2, 3):
            raise Invalid(self.at, phrase("invalid-plan-address"))
        key = None if isinstance(words[-1], AddressIdentifier) else words[-1]
        resource = ("resource" if len(names) == 2 else names[0], *names[-2:])
        self.instances[module].setdefault(resource, []).append(Planned(key, self._places.get(address, self.at), values))


class AddressIdentifier(str):
    """An identifier in an address, as opposed to a key in brackets."""


def steps(address: str) -> list[int | str]:
    """Split an address or reference, such as ``module.site["east"].host``."""
    parts: list[int | str] = []
    for name, key in _STEP.findall(address):
        if name:
            parts.append(AddressIdentifier(name))
        else:
            parts.append(int(key) if key.isdigit() else _key(key))
    return parts


def field(parent: Any, name: str, kind: type = dict) -> Any:
    """Return an entry of a JSON object. If it is absent or has another type, return an empty value."""
    value = parent.get(name) if isinstance(parent, dict) else None
    return value if isinstance(value, kind) else kind()


def _key(quoted: str) -> str:
    return re.sub(r"\\(.)", r"\1", quoted[1:-1])


def _locate_and_mask(source: PackagingFile) -> dict[str, Scalar]:
    """Locate the addresses. Mark all other text as secret, because a plan holds the state in clear text."""
    places: dict[str, Scalar] = {}
    position = 0
    for match in _ADDRESS.finditer(source.text.text):
        if (address := _key(match[1])) not in places:
            places[address] = Scalar(address, source, *match.span(1))
            mark(source.text, position, match.start())
            position = match.end()
    mark(source.text, position, len(source.text.text))
    return places


def _resources(data: Any) -> Iterator[tuple[str, tuple[dict[str, Any], Any]]]:
    """Yield each address with its values and their marks of sensitivity. A later entry replaces an earlier one."""
    # The data sources that the plan has already read are only in the prior state.
    prior = _in_module(field(field(field(data, "prior_state"), "values"), "root_module"))
    planned = _in_module(field(field(data, "planned_values"), "root_module"))
    for resource in (*(resource for resource in prior if field(resource, "mode", str) == "data"), *planned):
        yield field(resource, "address", str), (field(resource, "values"), field(resource, "sensitive_values", object))
    for resource in field(data, "resource_changes", list):
        change = field(resource, "change")
        if isinstance(change.get("after"), dict) and "deposed" not in resource:
            values = _with_pending(change["after"], field(change, "after_unknown"))
            yield field(resource, "address", str), (values, change.get("after_sensitive"))


def _in_module(module: Any) -> Iterator[Any]:
    yield from field(module, "resources", list)
    for child in field(module, "child_modules", list):
        yield from _in_module(child)


def _with_pending(value: Any, marks: Any) -> Any:
    if isinstance(value, dict) and isinstance(marks, dict):
        return {key: _with_pending(value.get(key), marks.get(key)) for key in {**value, **marks}}
    if isinstance(value, list) and isinstance(marks, list):
        return [_with_pending(item, _below(marks, index)) for index, item in enumerate(value)]
    return PENDING if marks is True else value


def _below(marks: Any, key: int | str) -> Any:
    if isinstance(marks, list):
        return marks[key] if isinstance(key, int) and key < len(marks) else None
    return marks.get(key) if isinstance(marks, dict) else marks


def _sensitive(value: Any, marks: Any, path: str) -> Iterator[tuple[str, str]]:
    if isinstance(value, str) and marks is True:
        yield path, value
    elif isinstance(value, dict | list) and marks:
        children: Iterable[tuple[int | str, Any]] = value.items() if isinstance(value, dict) else enumerate(value)
        for key, item in children:
            yield from _sensitive(item, _below(marks, key), f"{path}.{key}")


def _secret_parts(value: str) -> list[str]:
    if URL.fullmatch(value) or _DOCUMENT.match(value):
        return [value[start:end] for start, end in passwords(value)]
    return [value] if value else []
