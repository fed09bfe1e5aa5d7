"""Builds a project for each CloudFormation template with ECS tasks, or with resources that have an adapter.

An adapter converts the resources of one product to its configuration. A tree is a list of stacks: the outermost one
first, and then its nested stacks. A piece is a `TemplateGroup`.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import NamedTuple

from momlint.base.access import Access
from momlint.base.components import DisjointSets
from momlint.base.read_cache import real_path
from momlint.base.search import reachable
from momlint.readers.formats.allow_lists import resource_lists
from momlint.readers.formats.cloudformation import CUSTOM, HAS_NESTED_STACK, NESTING, TASK, adapted_types
from momlint.readers.formats.cloudformation.ecs import add_ecs
from momlint.readers.formats.cloudformation.intrinsics import TemplateStack
from momlint.readers.formats.cloudformation.nesting import StackInstance, instantiate, resources_for, types_in
from momlint.readers.formats.cloudformation.parameters import overridden, ssm_names
from momlint.readers.formats.cloudformation.templates import Templates
from momlint.readers.formats.cloudformation.unlisted import unlisted
from momlint.readers.formats.ecs import has_broker_image
from momlint.readers.formats.filesystem import open_source
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.model import Project
from momlint.readers.formats.packaging import Adapter
from momlint.readers.formats.resource_sets import ResourceSet
from momlint.readers.formats.unread import leftovers
from momlint.source.garbage_collector import collector_paused
from momlint.source.values import Invalid, PackagingFile, Scalar, walk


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
    project.problems += unlisted(stack.template, brokers, guarded, types, lists)
