"""Builds a project for each environment of each root module that configures brokers."""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cache, partial

from momlint.base.access import Access
from momlint.base.hosts import is_loopback
from momlint.base.loading import load
from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.formats.known_products import Products
from momlint.formats.leftovers import leftovers
from momlint.formats.model import Project
from momlint.formats.packaging import Adapter, Provider
from momlint.formats.resource_sets import ResourceSet
from momlint.formats.resources import Resource
from momlint.formats.terraform import VARIABLE_SUFFIXES, declarations
from momlint.formats.terraform.blocks import Block
from momlint.formats.terraform.declarations import Declarations
from momlint.formats.terraform.ecs import add_ecs
from momlint.formats.terraform.evaluation import Run
from momlint.formats.terraform.files import ModuleFiles
from momlint.formats.terraform.host_names import dns_names, gives_names
from momlint.formats.terraform.modules import Call, Module
from momlint.formats.terraform.rendered import add_rendered
from momlint.formats.terraform.resources import Instance
from momlint.formats.terraform.roots import Root
from momlint.formats.terraform.variables import environments, read_values
from momlint.source.values import Invalid, Scalar

#: A resource that may hold rendered text.
_RENDERS = re.compile(r"templatefile|\.rendered|<<|\b(?:content|user_data|custom_data|data)\w* *=|\bprovisioner\b")
#: A registry module for another provider than the given one, such as ``terraform-aws-modules/vpc/aws``.
_OTHER_PROVIDER = r"[\w-]+/[\w-]+/(?!%s)\w+(?://.*)?"
_BLOCK = r'(?m)^[ \t]*(?:resource|provider)\s+"?(?:%s)'


def read_roots(
    roots: Sequence[Root], access: Access, variables: Mapping[str, str], products: Products
) -> Iterator[Project]:
    """Yield the projects of the root modules."""
    files = ModuleFiles(access)
    declarations_in = cache(partial(declarations.load, files=files))
    for root in roots:
        module = declarations_in(root.folder)
        if not module.files:
            continue
        new_run = partial(Run, root.folder, files, variables, products)
        own = [name for name in files.find(root.folder, "*.tfvars*") if name.endswith(VARIABLE_SUFFIXES)]
        found = environments(new_run(), module, [*own, *sorted(root.variable_files)])
        projects = {
            file: one for file, names in found.items() if (one := _Reader(new_run(), declarations_in).read(names))
        }
        are_sites = _are_sites(list(projects.values()))
        for file, project in projects.items():
            if are_sites:
                project.file = file or project.file
                project.texts.update({name: files.text(name) for names in found.values() for name in names})
            elif file:
                project.variant = os.path.relpath(file, root.folder).replace(os.sep, "/")
            yield project


def _are_sites(projects: Sequence[Project]) -> bool:
    """Return whether the environments configure different brokers that connect to each other, and so run together."""
    hosts = [{setup.host for setup in project.setups} for project in projects]
    everywhere = {host for own in hosts for host in own}
    return len(everywhere) == sum(map(len, hosts)) and any(
        host in everywhere - own and not is_loopback(host)
        for project, own in zip(projects, hosts, strict=True)
        for setup in project.setups
        for host in setup.api.link_hosts(setup.requests)
    )


class _Reader:
    """Reads one environment of a root module."""

    def __init__(self, run: Run, declarations_in: Callable[[str], Declarations]) -> None:
        self.run, self.declarations_in = run, declarations_in
        self.root = declarations_in(run.folder)
        self.project = Project(min(self.root.files, key=lambda name: (os.path.basename(name) != "main.tf", name)))
        self.declared = self._declarations()
        self.modules: list[Module] = []
        self.providers, self.adapters = run.products.terraform.providers, run.products.terraform.adapters
        self.types = [type_ for adapter in self.adapters for type_ in adapter.types]

    def read(self, variable_files: Sequence[str]) -> Project | None:
        """Return the project, or None if it has nothing to do with brokers."""
        project, run = self.project, self.run
        sources = [file for module in self.declared for file in module.files]
        project.problems += [problem for module in self.declared for problem in module.problems]
        try:
            self._evaluate(variable_files)
        except Invalid as error:
            project.problems.append(error.problem)
        except RecursionError:
            project.problems.append(
                Invalid(Scalar("", run.files.open(project.file)), phrase("nested-too-deeply")).problem
            )
        project.texts = {file: run.files.text(file) for file in (*sources, *variable_files, *sorted(run.opened))}
        broker_block = _BLOCK % ("|".join([*self.types, *(provider.name for provider in self.providers)]) or "(?!)")
        if not project.services and not any(re.search(broker_block, project.texts[file].text) for file in sources):
            return None
        failed = {problem.file for module in self.declared for problem in module.problems}
        project.covers |= {*sources, *variable_files, *(one.source.file for one in run.consumed)}
        for file in (one for one in sources if one not in failed):
            used = [(one.start, one.end) for one in run.consumed if one.source.file == file]
            project.problems += leftovers(file, project.texts[file], used, run.products)
        project.problems[:] = {(one.file, one.span, one.message): one for one in project.problems}.values()
        # Unread input may declare a name that a broker's other resources refer to.
        for setup in project.setups:
            setup.problems += project.problems
        if project.setups:
            project.problems.clear()
        return project

    def _declarations(self) -> list[Declarations]:
        """Return the root module and the local modules below it, even those without an instance."""
        folders = [self.run.folder]
        for module in map(self.declarations_in, folders):
            sources = dict.fromkeys(map(module.local_source, module.all("module")))
            folders += [folder for folder in sources if folder and folder not in folders]
        return [self.declarations_in(folder) for folder in folders]

    def _evaluate(self, variable_files: Sequence[str]) -> None:
        project, run = self.project, self.run
        for block in (block for module in self.declared for block in filter(self._has_reader, _blocks(module))):
            run.consumed.update((block.at, *(one.at for one in block.arguments.values())))
            run.consumed.update(one.extent for one in block.blocks if one.type != "provisioner")
        values = read_values(run, self.root, variable_files, project.problems)
        self.modules = list(Module(run, self.declarations_in, run.folder, Call(values)).walk())
        records = self._resources(gives_names)
        project.setups = [setup for provider in self.providers for setup in load(provider.read)(self.modules, records)]
        for adapter in self.adapters:
            resources = [*self._generic_resources(adapter)]
            ResourceSet(resources, project, run.files.access, partial(dns_names, resources=records)).pass_to(adapter)
        run.consumed |= run.used
        project.covers |= run.opened
        for provider in self.providers:
            project.problems += self._unread_modules(provider)
        if tasks := self._resources(_is_task):
            add_ecs(project, run, tasks, self.modules)
        others = self._resources(
            lambda block: not (self._has_reader(block) or _is_task(block)) and bool(_RENDERS.search(block.extent.value))
        )
        add_rendered(project, run, others, records)

    def _resources(self, wanted: Callable[[Block], bool]) -> list[Instance]:
        return [
            one
            for module in self.modules
            for block in filter(wanted, module.declared.all("resource"))
            for one in module.instances(block)
        ]

    def _generic_resources(self, adapter: Adapter) -> Iterator[Resource]:
        for module in self.modules:
            for block in _blocks(module.declared):
                if _type(block) in adapter.types:
                    yield from (instance.resource for instance in module.instances(block))

    def _has_reader(self, block: Block) -> bool:
        type_ = _type(block)
        return type_ in self.types or any(type_.startswith(f"{provider.name}_") for provider in self.providers)

    def _unread_modules(self, provider: Provider) -> Iterator[Problem]:
        """Report the modules that are not in the repository and can use a provider."""
        for module in self.modules:
            # Resources without a provider block use a provider that the environment configures.
            is_implicit = any(
                one.labels[0].startswith(f"{provider.name}_") and "provider" not in one.arguments
                for one in module.declared.all("resource")
            )
            inherits = is_implicit or module.provider(provider.name)[1] is not None
            for call in module.declared.all("module"):
                passed = call.literal("providers")
                can_use = (
                    provider.name in passed
                    if passed
                    else inherits and not re.fullmatch(_OTHER_PROVIDER % provider.name, call.literal("source"))
                )
                if can_use and not module.source_of(call):
                    message = phrase("module-missing", title=provider.title)
                    yield call.at.problem(message, "use a local copy, or widen the folder with `--root`")


def _is_task(block: Block) -> bool:
    return block.labels[0] == "aws_ecs_task_definition"


def _blocks(module: Declarations) -> list[Block]:
    return [*module.all("resource"), *module.all("data")]


def _type(block: Block) -> str:
    return "data." * (block.type == "data") + block.labels[0]
