"""Builds the project for a plan, and finds the root module that the plan comes from."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats import unread
from momlint.readers.formats.model import Project
from momlint.readers.formats.terraform.declarations import Declarations
from momlint.readers.formats.terraform.evaluation import RootEvaluation
from momlint.readers.formats.terraform.modules import Module, ModuleInvocation
from momlint.readers.formats.terraform.planned import PlannedModule, declares
from momlint.readers.formats.terraform.plans import TerraformPlan, field
from momlint.readers.formats.terraform.root_reader import TASK, RootReader
from momlint.readers.formats.terraform.variables import ModuleEnvironment
from momlint.source.credentials import mark_value
from momlint.source.values import Invalid, Scalar, folder_of, join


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
