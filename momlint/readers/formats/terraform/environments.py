"""Lists the ways in which the repository may deploy a root module.

Each way is an *environment*: a list of variable files and values. Environments come from Terragrunt units, from
``-var-file`` options in scripts, and from the remaining ``.tfvars`` files. An environment is a *guess* if no file shows
that it is deployed.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterable, Iterator, Sequence
from itertools import islice

from momlint.base.drives import is_within
from momlint.readers.formats.terraform.declarations import Declarations
from momlint.readers.formats.terraform.evaluation import RootEvaluation
from momlint.readers.formats.terraform.terragrunt import units_of
from momlint.readers.formats.terraform.values import Unknown
from momlint.readers.formats.terraform.variables import (
    MAX_ENVIRONMENTS,
    Invocations,
    ModuleEnvironment,
    invocations,
    names_in,
)
from momlint.source.values import folder_of

_AUTOMATIC = re.compile(r"(?:terraform|.*\.auto)\.tfvars(?:\.json)?")
#: Files that are usually passed together with the file of each environment.
_SHARED = re.compile(r"(?:common|global|shared|base|secret|credential)s?\.tfvars(?:\.json)?")
_EXAMPLE = re.compile(r"(?:^|[._-])(?:example|sample|template)[._-]")


def environments(
    run: RootEvaluation, module: Declarations, files: Sequence[str], *, is_called: bool
) -> list[ModuleEnvironment]:
    """Return the environments, with the guesses last. One more than `MAX_ENVIRONMENTS` shows that some are missing.

    Only Terragrunt can deploy a module that `is_called` by another module.
    """
    units = [*units_of(module, run)]
    if is_called and not units:
        return []
    automatic, declared = _automatic(run.folder, run), {block.labels[0] for block in module.all("variable")}
    files = [file for file in files if file not in automatic]
    environment_files = _Files(run, module, automatic, files).own
    calls = invocations(module, {file: file in environment_files for file in files}, run.files)
    deployments = [
        ModuleEnvironment(
            unit.file, (*automatic, *_automatic(folder_of(unit.file), run)), unit.inputs, callers=unit.sources
        )
        for unit in units
    ]
    for passed, is_certain in calls.file_lists.items():
        if _are_for(passed, declared, run):
            named = tuple(file for file in passed if not _SHARED.fullmatch(os.path.basename(file))) or passed
            deployments.append(
                ModuleEnvironment(named[-1], (*automatic, *passed), named=named, is_guess=not is_certain)
            )
    if not is_called:
        used = {file for environment in deployments if not environment.is_guess for file in environment.files}
        # A shared file may also accompany the files that no command names.
        rest = [
            file
            for file in files
            if file not in used or (file not in environment_files and not used.issuperset(environment_files))
        ]
        guessed = _Files(run, module, automatic, rest).environments(has_callers=bool(deployments))
        # A module that Terragrunt deploys does not run with its defaults.
        deployments += islice(
            (environment for environment in guessed if environment.file or not units), MAX_ENVIRONMENTS + 1
        )
    deployments = _with_passed_values(deployments, calls, module, declared)
    return sorted(deployments, key=lambda environment: environment.is_guess)[: MAX_ENVIRONMENTS + 1]


def _with_passed_values(
    deployments: Sequence[ModuleEnvironment], calls: Invocations, module: Declarations, declared: set[str]
) -> list[ModuleEnvironment]:
    """Make the variables unknown that scripts set through ``TF_VAR_NAME`` or ``-var``."""
    passed_values = (*calls.environment.items(), *calls.options.items())
    callers = tuple(dict.fromkeys(file for name, file in passed_values if name in declared))
    from_environment = {
        name: Unknown(f"TF_VAR_{name}", is_reference=True) for name in calls.environment if _has_default(module, name)
    }
    from_options = {name: Unknown(name, is_reference=True) for name in calls.options}
    return [
        environment._replace(
            inputs={**environment.inputs, **from_environment},
            options=from_options,
            callers=(*environment.callers, *callers),
        )
        for environment in deployments
    ]


def _are_for(files: Sequence[str], declared: set[str], run: RootEvaluation) -> bool:
    """Return whether the files of a command may be meant for this module, and not for another one."""
    others = {folder_of(file) for file in files} - {run.folder}
    assigned = [names_in(run, file) for file in files]
    folders = {*map(folder_of, files)}
    is_foreign = all(run.files.find(folder, "*.tf") for folder in others) and len(others) == len(folders)
    return not is_foreign and any(names is None or names & declared for names in assigned)


def _has_default(module: Declarations, name: str) -> bool:
    block = module.blocks.get(("variable", name))
    return block is not None and "default" in block.arguments


def _automatic(folder: str, run: RootEvaluation) -> list[str]:
    files = (file for file in run.files.find(folder, "*.tfvars*") if _AUTOMATIC.fullmatch(os.path.basename(file)))
    return sorted(files, key=lambda file: (".auto." in os.path.basename(file), file))


class _Files:
    """Combines the variable files that no command names. `own` lists those that are not shared or examples."""

    def __init__(
        self, run: RootEvaluation, module: Declarations, automatic: Sequence[str], files: Sequence[str]
    ) -> None:
        self._automatic, self._folder = automatic, run.folder
        declared = {block.labels[0] for block in module.all("variable")}
        self._required = {name for name in declared if not _has_default(module, name)}
        for file in automatic:
            self._required -= names_in(run, file) or set()
        #: The declared variables that each file assigns.
        self._sets: dict[str, set[str]] = {}
        for file in files:
            names, base = names_in(run, file), os.path.basename(file)
            is_backend = "backend" in base and not (names or set()) <= declared
            # Skip backend settings and examples. Keep a file that assigns a declared variable, or that is malformed and
            # may therefore assign any.
            if not is_backend and not _EXAMPLE.search(base) and (names is None or names & declared):
                self._sets[file] = declared if names is None else names & declared
        self._shared = [file for file in self._sets if _SHARED.fullmatch(os.path.basename(file))]
        self.own = [file for file in self._sets if file not in self._shared]

    def environments(self, *, has_callers: bool) -> Iterator[ModuleEnvironment]:
        """Yield each file with the shared files above it, and then the other combinations as guesses."""
        # The shared files alone, unless a required variable needs the file of an environment.
        lacking = self._required - self._set_by(self._shared)
        if not lacking & self._set_by(self.own) and not (has_callers and lacking):
            yield self._environment("", self._shared, is_guess=has_callers)
        for file in self.own:
            yield self._environment(file, [*self._shared_above(file), file])
        # Each file without the shared files, unless it then lacks a required variable that another file sets.
        for file in ("", *self.own):
            shared = self._shared_above(file) if file else self._shared
            environment_files = [file] if file else []
            if shared and not (self._required - self._set_by(environment_files)) & self._set_by(self._sets):
                yield self._environment(file, environment_files, is_guess=True)._replace(
                    named=(*environment_files, f"{self._folder}/alone")
                )
        for files in self._combinations((), self.own):
            above = dict.fromkeys(other for file in files for other in self._shared_above(file))
            yield self._environment(files[-1], [*above, *files], is_guess=True)._replace(named=files)

    def _environment(self, file: str, files: Sequence[str], *, is_guess: bool = False) -> ModuleEnvironment:
        return ModuleEnvironment(file, (*self._automatic, *files), named=(file,) if file else (), is_guess=is_guess)

    def _set_by(self, files: Iterable[str]) -> set[str]:
        return {name for file in files for name in self._sets[file]}

    def _shared_above(self, file: str) -> list[str]:
        return [shared for shared in self._shared if is_within(file, folder_of(shared))]

    def _combinations(self, chosen: tuple[str, ...], rest: Sequence[str]) -> Iterator[tuple[str, ...]]:
        """Yield the sets of two or more files that assign different variables, so that they may be passed together."""
        for index, file in enumerate(rest):
            if chosen:
                yield (*chosen, file)
            others = [other for other in rest[index + 1 :] if self._sets[other].isdisjoint(self._sets[file])]
            yield from self._combinations((*chosen, file), others)
