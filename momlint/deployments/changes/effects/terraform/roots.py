"""Reads the stores of root modules. Each environment of a root module is one scope."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cache, partial

from momlint.base.access import Access
from momlint.base.variable_scopes import variables_for
from momlint.deployments.changes.effects.addresses import ParsedMove, steps_of
from momlint.deployments.changes.effects.records import ManagedObjects, Unread
from momlint.deployments.changes.effects.terraform.instances import InstanceReader
from momlint.deployments.changes.effects.terraform.statements import StatementReader
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.terraform import VARIABLE_SUFFIXES, declarations
from momlint.readers.formats.terraform.declarations import Declarations, ModuleFiles
from momlint.readers.formats.terraform.environments import environments
from momlint.readers.formats.terraform.evaluation import RootEvaluation
from momlint.readers.formats.terraform.modules import Module, ModuleInvocation
from momlint.readers.formats.terraform.roots import Root, find_roots
from momlint.readers.formats.terraform.states import state_of
from momlint.readers.formats.terraform.terragrunt import UNIT
from momlint.readers.formats.terraform.variables import ModuleEnvironment, read_values
from momlint.source.garbage_collector import collector_paused
from momlint.source.values import Invalid


def read_objects(
    files: Sequence[str], access: Access, variables: Mapping[str, str], products: Products, folders: Iterable[str] = ()
) -> ManagedObjects:
    """Read the root modules among the module and variable `files`.

    `folders` are the root modules of the base. They are read even if they no longer seem to configure a broker.
    """
    roots = {folder: Root(folder, (), []) for folder in folders}
    roots |= {root.folder: root for root in find_roots(files, access, products)}
    result = ManagedObjects()
    for root in roots.values():
        with collector_paused():
            result.extend(_read_root(root, access, variables, products))
    return result


def _read_root(root: Root, access: Access, variables: Mapping[str, str], products: Products) -> ManagedObjects:
    files = ModuleFiles(access)
    declarations_in = cache(partial(declarations.load, files=files))
    result, module = ManagedObjects(), declarations_in(root.folder)
    if not module.files:
        return result

    def new_run(*environment_files: str) -> RootEvaluation:
        values = variables_for(variables, *module.files, *filter(None, environment_files))
        return RootEvaluation(root.folder, files, values, products)

    variable_files = [name for name in files.find(root.folder, "*.tfvars*") if name.endswith(VARIABLE_SUFFIXES)]
    found = environments(new_run(), module, [*variable_files, *sorted(root.variable_files)], is_called=root.is_called)
    for environment in [environment for environment in found if not environment.is_guess] or found:
        result.extend(_read_environment(new_run(environment.file), declarations_in, environment))
    return result


def _read_environment(
    run: RootEvaluation, declarations_in: Callable[[str], Declarations], environment: ModuleEnvironment
) -> ManagedObjects:
    # A Terragrunt unit keeps its state when it changes its module.
    is_unit = os.path.basename(environment.file) == UNIT
    paths = (environment.file,) if is_unit else (run.folder, *environment.named)
    scope = "terraform:" + "+".join(paths)
    result = ManagedObjects(scopes={scope}, root_modules={run.folder})
    declared = declarations_in(run.folder)
    try:
        statements = StatementReader(scope, result, run.files, declarations_in)
        statements.read(declared)
        # A malformed variable file makes the values unknown, and the check itself reports it.
        values = read_values(run, declared, environment, [])
        root = Module(run, declarations_in, declared, ModuleInvocation(values))
        InstanceReader(scope, result, environment, statements.store_modules).read(root)
        if state := state_of(root, environment):
            result.backends[scope] = state
    except (Invalid, RecursionError):
        result.unread.append(Unread(scope))  # The evaluation has reached a limit.
    # Terraform rejects a move from an address that is still declared.
    moves = map(ParsedMove.of, result.moves)
    addresses = [steps_of(managed.address) for managed in result.objects]
    if any(move.applied(steps) for move in moves for steps in addresses):
        result.invalid_scopes.add(scope)
    return result
