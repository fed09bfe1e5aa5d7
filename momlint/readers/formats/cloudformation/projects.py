"""Builds a project for each CloudFormation template with ECS tasks, or with resources that have an adapter.

An adapter converts the resources of one product to its configuration. A tree is a list of stacks: the outermost one
first, and then its nested stacks. A piece is a `TemplateGroup`.

`add_ecs` converts ``AWS::ECS::TaskDefinition`` and the resources around it for the ECS reader. `unlisted_parts` reports
the parts of a template that can reach a broker and that no allow-list accepts.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import NamedTuple

from momlint.base.access import Access
from momlint.base.components import DisjointSets
from momlint.base.phrasing import phrase
from momlint.base.read_cache import real_path
from momlint.base.search import reachable
from momlint.findings import Problem
from momlint.readers.formats.allow_lists import AllowList, allow_lists, not_read, resource_lists
from momlint.readers.formats.cloudformation import CUSTOM, HAS_NESTED_STACK, NESTING, TASK, adapted_types
from momlint.readers.formats.cloudformation.intrinsics import MAX_DEPTH, Result, TemplateStack
from momlint.readers.formats.cloudformation.templates import (
    StackInstance,
    Templates,
    instantiate,
    overridden,
    resources_for,
    ssm_names,
    types_in,
)
from momlint.readers.formats.ecs import has_broker_image
from momlint.readers.formats.ecs.resources import AwsResource, keep_unread, property_name, scalar_of
from momlint.readers.formats.ecs.tasks import add_tasks, is_evaluated
from momlint.readers.formats.filesystem import open_source
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.model import Project
from momlint.readers.formats.packaging import Adapter
from momlint.readers.formats.resource_sets import ResourceSet
from momlint.readers.formats.strings import unknown_value
from momlint.readers.formats.unread import leftovers
from momlint.source.garbage_collector import collector_paused
from momlint.source.values import Invalid, PackagingFile, Scalar, Table, Value, walk

_KINDS = {
    "AWS::ECS::TaskDefinition": "task",
    "AWS::ECS::Service": "service",
    "AWS::ServiceDiscovery::Service": "registry",
    "AWS::ServiceDiscovery::PrivateDnsNamespace": "namespace",
    "AWS::ServiceDiscovery::PublicDnsNamespace": "namespace",
    "AWS::ServiceDiscovery::HttpNamespace": "namespace",
    "AWS::ElasticLoadBalancingV2::LoadBalancer": "balancer",
    "AWS::ElasticLoadBalancingV2::Listener": "listener",
    "AWS::ElasticLoadBalancingV2::TargetGroup": "group",
    "AWS::Route53::RecordSet": "record",
    "AWS::Route53::RecordSetGroup": "record",
    "AWS::ECR::Repository": "repository",
}

#: Resources that run another template or a program.
_OPAQUE = re.compile(r"Custom::.*|AWS::CloudFormation::(?:CustomResource|Stack|StackSet)|.*::MODULE")


class TemplateGroup(NamedTuple):
    """Templates that are read together: a single one, or the `files` that share nested stacks.

    `parents` are the outermost templates among those stacks.
    """

    files: tuple[str, ...]
    parents: tuple[str, ...] = ()


def read(files: Sequence[str], access: Access, variables: Mapping[str, str], products: Products) -> list[Project]:
    """Return a project for each template.

    The project of a parent includes its nested stacks, even if the parent is not among the `files`.
    """
    found = pieces(files, access, variables, products)
    return [project for piece in found for project in read_piece(piece, access, variables, products)]


def pieces(
    files: Sequence[str], access: Access, variables: Mapping[str, str], products: Products
) -> list[TemplateGroup]:
    """Return the parts of the `files` that can be read on their own. Parse only the templates that nest."""
    trees = _Reader(Templates(access), variables, products).trees_with(files)
    parents = {real_path(tree[0].source.file): tree[0].source.file for tree in trees}
    groups: DisjointSets[str] = DisjointSets()
    for top, *nested in trees:
        for instance in nested:
            groups.join(real_path(top.source.file), real_path(instance.source.file))
    grouped_parents: dict[str, list[str]] = defaultdict(list)
    for path, parent in parents.items():
        grouped_parents[groups.root(path)].append(parent)
    grouped_files: dict[str, list[str]] = {group: [] for group in grouped_parents}
    for file in files:
        grouped_files.setdefault(groups.root(real_path(file)), []).append(file)
    return [TemplateGroup(tuple(members), tuple(grouped_parents[group])) for group, members in grouped_files.items()]


def read_piece(
    piece: TemplateGroup, access: Access, variables: Mapping[str, str], products: Products, _variant: str | None = None
) -> list[Project]:
    """Return the projects of one piece."""
    reader = _Reader(Templates(access), variables, products)
    trees = [tree for parent in piece.parents if (tree := reader.tree_of(parent))]
    projects = [reader.read_tree(tree) for tree in trees]
    tops = {real_path(tree[0].source.file) for tree in trees}
    return [*projects, *(reader.read_alone(file) for file in piece.files if real_path(file) not in tops)]


def stacks_with(
    file: str, access: Access, variables: Mapping[str, str], products: Products
) -> list[list[StackInstance]]:
    """Return the trees that contain a template, or else the template alone. May raise `Invalid` and `OSError`."""
    reader = _Reader(Templates(access), variables, products)
    return reader.trees_with([file]) or [[reader.top(file)]]


def read_template(project: Project, stack: TemplateStack, access: Access) -> None:
    """Add a template that another format has built, and its nested stacks, to a project. May raise `Invalid`."""
    instances = instantiate(stack, open_source(project.file, access), Templates(access))
    _read(project, instances, stack.products.aws.adapters, access)


class _Reader:
    def __init__(self, templates: Templates, variables: Mapping[str, str], products: Products) -> None:
        self._templates, self._access = templates, templates.access
        self._variables, self._products = variables, products
        #: By template, the files that give its parameters values.
        self._callers: dict[str, list[str]] = {}
        #: By the real path of a nested template, the text that its parents have accounted for.
        self._nested: dict[str, list[Scalar]] = defaultdict(list)

    def trees_with(self, files: Sequence[str]) -> list[list[StackInstance]]:
        """Return the outermost templates with nested stacks that contain any of the `files`."""
        parents: dict[str, str] = {}
        for file in (*files, *reachable(files, self._templates.possible_parents)):
            parents.setdefault(real_path(file), file)
        trees = {path: tree for path, file in parents.items() if (tree := self.tree_of(file))}
        members = {path: {real_path(instance.source.file) for instance in tree} for path, tree in trees.items()}
        # Of templates that include each other, each counts as outermost.
        inner = {member for top in trees for member in members[top] if top not in members.get(member, ())}
        wanted = {*map(real_path, files)}
        return [tree for top, tree in trees.items() if top not in inner and not wanted.isdisjoint(members[top])]

    def read_tree(self, instances: Sequence[StackInstance]) -> Project:
        """Read a parent with its nested stacks."""
        project = self._project(instances[0].source)
        with self._reporting(project, instances):
            _read(project, instances, self._products.aws.adapters, self._access)
        for instance in instances[1:]:
            self._nested[real_path(instance.source.file)] += instance.stack.used
        self._add_callers(project)
        return project

    def read_alone(self, file: str) -> Project:
        """Read a template by itself. For a nested template, skip the adapters that have read it in its parent."""
        project = self._project(open_source(file, self._access))
        is_nested = real_path(file) in self._nested
        adapters = [adapter for adapter in self._products.aws.adapters if not (is_nested and _nests(adapter))]
        with self._reporting(project, ()):
            top = self.top(file)
            top.stack.used += self._nested.get(real_path(file), ())
            instances = [top] if is_nested else instantiate(top.stack, top.source, self._templates)
            _read(project, instances, adapters, self._access)
        self._add_callers(project)
        self._templates.release(file)
        return project

    def _project(self, source: PackagingFile) -> Project:
        return Project(source.file, texts={source.file: source.text}, covers={source.file})

    def _add_callers(self, project: Project) -> None:
        for caller in self._callers.get(project.file, ()):
            project.texts.setdefault(caller, open_source(caller, self._access).text)

    def top(self, file: str) -> StackInstance:
        """Return a template as an outermost stack, and record the files that give its parameters values."""
        source, template = self._templates.open(file)
        callers = overridden(template, file, self._access)
        stack = TemplateStack(template, self._variables, self._products, callers)
        stated = ssm_names(template, file, self._access)
        stack.ssm_names = {parameter: name for parameter, (name, _) in stated.items()}
        self._callers[file] = [*callers.values(), *(caller for _, caller in stated.values())]
        return StackInstance(stack, source, (file,))

    def tree_of(self, file: str) -> list[StackInstance] | None:
        """Return the stacks of a template that has a known nested stack."""
        if not re.search(HAS_NESTED_STACK, open_source(file, self._access).text.text):
            return None
        try:
            top = self.top(file)
            instances = instantiate(top.stack, top.source, self._templates)
        except Invalid:
            return None  # `read_alone` reports it.
        return instances if len(instances) > 1 else None

    @contextmanager
    def _reporting(self, project: Project, instances: Sequence[StackInstance]) -> Iterator[None]:
        """Report a malformed template, if the project may have a broker."""
        try:
            yield
        except Invalid as error:
            top_text = project.texts[project.file]
            text = "\n".join([top_text.text, *(instance.source.text.text for instance in instances[1:])])
            types = adapted_types(self._products, text.encode(errors="replace"))
            is_broker = any(type_ in text for type_ in types) or has_broker_image(text, self._products)
            project.problems += [error.problem] if is_broker else leftovers(project.file, top_text, [], self._products)


def _nests(adapter: Adapter) -> bool:
    """Return whether an adapter reads a stack together with its nested stacks."""
    return any(map(adapter.receives, NESTING))


def _is_for(adapter: Adapter, instance: StackInstance) -> bool:
    """Return whether a stack has a resource that makes an adapter read it."""
    if any(type_ in adapter.types for type_ in types_in(instance.stack.template).values()):
        return True
    return adapter.is_shared(instance.source.text.text.encode(errors="replace"))


@collector_paused()
def _read(project: Project, instances: Sequence[StackInstance], adapters: Sequence[Adapter], access: Access) -> None:
    """Add a tree of stacks to a project: the resources that have an adapter, and the ECS tasks."""
    stack, text = instances[0].stack, project.texts[project.file]
    entries, types = stack.template.table("Resources"), types_in(stack.template)
    for instance in instances[1:]:
        project.texts.setdefault(instance.source.file, instance.source.text)
    variables = {"AWS.Region": stack.region, **stack.variables} if stack.region else stack.variables
    read: list[Scalar] = []
    guarded: list[str] = []
    for adapter in adapters:
        stacks = instances if _nests(adapter) else instances[:1]
        if any(_is_for(adapter, member) for member in stacks):
            resources = [*resources_for(adapter, stacks)]
            ResourceSet(
                resources,
                project,
                access,
                variables=variables,
                exchange=stack.exchange,
                assumptions=stack.assumptions,
            ).pass_to(adapter)
        # An adapter that takes custom resources decides itself what they may do.
        if not adapter.receives(CUSTOM):
            adapted = [name for name, type_ in types.items() if type_ in adapter.types]
            read += (value for name in adapted for _, value in walk(entries[name]))
            guarded += adapted
    # Collect the spans that have been read. The remaining text is searched for links at the end.
    used = [(value.start, value.end) for value in (*read, *stack.used) if value.source.file == project.file]
    if TASK in text.text:
        used += add_ecs(project, entries, stack, access)
    if project.broker_services or guarded or any(name.startswith("Fn::") for name in entries):
        _add_unlisted(project, stack, guarded, [*adapted_types(stack.products), TASK])
        nesting_types = [type_ for adapter in filter(_nests, adapters) for type_ in adapter.types]
        for nested in {instance.source.file: instance.stack for instance in instances[1:]}.values():
            if any(type_ in nesting_types for type_ in types_in(nested.template).values()):
                _add_unlisted(project, nested, (), nesting_types)
    project.problems += leftovers(project.file, text, used, stack.products)


def _add_unlisted(project: Project, stack: TemplateStack, guarded: Sequence[str], types: Sequence[str]) -> None:
    """Report what the allow lists do not cover, around the resources of these `types`."""
    brokers = {name for name, type_ in types_in(stack.template).items() if type_ in types}
    lists = resource_lists(*stack.products.aws.allow_lists)
    project.problems += unlisted_parts(stack.template, brokers, guarded, types, lists)


def add_ecs(project: Project, resources: Table, stack: TemplateStack, access: Access) -> list[tuple[int, int]]:
    """Add the containers of a template. Return the ranges of offsets that they account for."""
    declared = list(_declared(resources, stack, project))
    if not add_tasks(project, declared, access, stack.products):
        return []
    tasks = (resources[resource.address] for resource in declared if is_evaluated(resource))
    return [(scalar.start, scalar.end) for task in tasks for _, scalar in walk(task)]


def _declared(resources: Table, stack: TemplateStack, project: Project) -> Iterator[AwsResource]:
    """Yield the resources that the ECS reader uses.

    If its condition is false, a task definition or service gets a count of 0, and any other resource is left out.
    """
    for name, entry in resources.items():
        type_ = entry.get("Type") if isinstance(entry, Table) else None
        if not (isinstance(entry, Table) and isinstance(type_, Scalar) and type_.value in _KINDS):
            continue
        at, condition = resources.at[name], entry.scalar("Condition")
        truth = stack.condition(condition) if condition else None
        resource = AwsResource(_KINDS[type_.value], name, at, _table(entry.table("Properties"), stack, project, 0))
        if truth == "false":
            if resource.kind not in ("task", "service"):
                continue
            # A task definition without a service would count as running.
            resource.properties.put(at.with_value("desiredcount"), at.with_value("0"))
        if condition and truth and truth.unknown:
            resource.problems.append(unknown_value(condition, "this condition", truth.unknown))
        yield resource


def _table(written: Table, stack: TemplateStack, project: Project, depth: int) -> Table:
    table = Table()
    for key in filter(property_name, written):
        at = written.at[key]
        stack.spend(1, at)
        if depth > MAX_DEPTH:
            raise Invalid(at, phrase("too-deep", limit=MAX_DEPTH))
        table.put(
            at.with_value(property_name(key)), _value(stack.evaluate(written[key]), at, stack, project, depth + 1)
        )
    for key in (key for key in written if written[key] and not property_name(key)):
        keep_unread(table, written.at[key])
    return table


def _value(result: Result, at: Scalar, stack: TemplateStack, project: Project, depth: int) -> Value:
    if isinstance(result, Table):
        return _table(result, stack, project, depth)
    if isinstance(result, list):
        return [_value(member, at, stack, project, depth + 1) for member in result]
    if result is None:
        return None
    return scalar_of(result, project) if result else at.with_value("")


def unlisted_parts(
    template: Table,
    read: Collection[str],
    guarded: Collection[str],
    types: Collection[str],
    lists: Mapping[str, AllowList],
) -> Iterator[Problem]:
    """Report a template with brokers. `read` names their resources, and `types` are the types that have a reader.

    A nested stack or custom resource that receives one of the `guarded` resources is a gap.
    """
    sections, resources = allow_lists("cloudformation"), template.table("Resources")
    yield from (not_read(template.at[name], name) for name in sections["section"].gaps(template))
    for transform in template.entries("Transform"):
        macro = transform.scalar("Name") if isinstance(transform, Table) else transform
        if macro and sections["transform"].status(macro.value) == "gap":
            yield not_read(macro, macro.value)
    for section in ("Parameters", "Mappings", "Conditions"):
        yield from _macros(template.get(section))
    for name, entry in resources.items():
        if name in read and isinstance(entry, Table):
            properties, keys = entry.table("Properties"), lists.get(entry.string("Type"))
            yield from (not_read(entry.at[key], key) for key in sections["attribute"].gaps(entry))
            if keys:
                yield from (not_read(properties.at[key], key) for key in keys.gaps(properties))
            yield from _macros(properties)
        elif name.startswith("Fn::"):
            if not name.startswith("Fn::ForEach::") or any(value.value in types for _, value in walk(entry)):
                yield not_read(resources.at[name], name)
        elif isinstance(entry, Table) and "Fn::Transform" in entry:
            yield not_read(entry.at["Fn::Transform"], "Fn::Transform")
        elif isinstance(entry, Table) and _OPAQUE.fullmatch(entry.string("Type")) and _receives(entry, guarded):
            yield resources.at[name].problem(
                phrase("broker-passed-on"), "review its effect on routing, and then suppress this note"
            )


def _macros(value: Value) -> Iterator[Problem]:
    pending = [value]
    for current in pending:
        if isinstance(current, Table) and "Fn::Transform" in current:
            yield not_read(current.at["Fn::Transform"], "Fn::Transform")
        if isinstance(current, Table):
            pending += current.values()
        elif isinstance(current, list):
            pending += current


def _receives(entry: Table, resources: Collection[str]) -> bool:
    """Return whether a resource gets the id of another one. An endpoint only lets a client connect."""
    references = (value.value for path, value in walk(entry.get("Properties")) if path[-1:] in (("Ref",), ("Fn::Sub",)))
    return any(text in resources or any(f"${{{name}}}" == text for name in resources) for text in references)
