"""Selects the inputs and the units that a change can affect."""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence

from momlint.base.read_cache import real_path
from momlint.base.search import reachable
from momlint.model.units import Deployment, Unit
from momlint.readers.formats.terraform import MODULE_SUFFIXES, VARIABLE_SUFFIXES
from momlint.revisions.edited_files import relative_name
from momlint.source.workspace import Workspace
from momlint.units.listing import files_of

#: An input may take values from such a file, even if the file is no input itself.
_DATA_SUFFIXES = (".yaml", ".yml", ".json", ".env", ".properties", ".conf", ".tpl", ".hcl", ".csv", ".tsv", ".txt")
_TERRAFORM_SUFFIXES = (*MODULE_SUFFIXES, *VARIABLE_SUFFIXES)
#: The comparison reads the modules and templates of these formats by themselves.
_UNGROUPED_FORMATS = frozenset(("terraform", "cloudformation", "serverless"))


def is_terraform(file: str) -> bool:
    """Return whether a file belongs to a module. A plan does not."""
    return file.endswith(_TERRAFORM_SUFFIXES)


def may_supply_values(file: str) -> bool:
    """Return whether a file's name suggests that an input reads it."""
    return file.endswith(_DATA_SUFFIXES) or is_terraform(file)


def packaging_files(units: Iterable[Unit]) -> dict[str, str]:
    """Return the kinds of the files that topology files name. They may be outside the paths of the run."""
    described = (unit for unit in units if isinstance(unit, Deployment) and unit.described_by)
    packages = (member for unit in described for package in unit.packages for member in package.members)
    return {file: package.format for package in packages for file in package.files}


def is_grouped(unit: Unit) -> bool:
    """Return whether the comparison needs a unit to find its objects."""
    if isinstance(unit, str) or unit.loose or not unit.packages:
        return True
    return any(package.format not in _UNGROUPED_FORMATS for package in unit.packages)


def grouped_inputs(kinds: Mapping[str, str], new_units: Sequence[Unit]) -> dict[str, str]:
    """Return the inputs of the base from which the comparison builds units."""
    deployments = [unit for unit in new_units if isinstance(unit, Deployment)]
    needed = {file for unit in deployments if is_grouped(unit) for file in unit.files}
    descriptions = {unit.described_by.file for unit in deployments if unit.described_by}
    return {
        file: kind
        for file, kind in kinds.items()
        if file in needed or not (kind in _UNGROUPED_FORMATS or file in descriptions)
    }


def names_in(unit: Unit, workspace: Workspace) -> set[str]:
    """Return the files of a unit and the targets of its links, with the same names in both revisions."""
    names = {*map(relative_name, files_of(unit, workspace))}
    return names if isinstance(unit, str) else names.union(unit.files)


def connected_files(edited: Collection[str], units: Sequence[set[str]]) -> set[str]:
    """Return the edited files, and the files of the old and new units that shared files connect to them."""
    users: dict[str, list[int]] = defaultdict(list)
    for number, files in enumerate(units):
        for file in files:
            users[file].append(number)

    def readers(files: Iterable[str]) -> list[int]:
        return [number for file in files for number in users.pop(file, ())]

    reached = reachable(readers(edited), lambda number: readers(units[number]))
    return {*edited}.union(*(units[number] for number in reached))


def is_within(file: str, paths: Collection[str]) -> bool:
    """Return whether a file is one of some real paths, or is below one."""
    return any(path in paths for path in enclosing_paths(file))


def enclosing_paths(file: str) -> Iterator[str]:
    """Yield the real path of a file, and then that of each folder above it."""
    path = real_path(file)
    yield path
    while (parent := os.path.dirname(path)) != path:
        yield parent
        path = parent
