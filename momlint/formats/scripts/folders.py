"""Chooses values for the unset variables that only name the folders of a script's templates and output."""

from __future__ import annotations

import posixpath
import re
from collections import defaultdict
from collections.abc import Iterable

from momlint.findings import Problem
from momlint.formats.filesystem import Paths
from momlint.formats.scripts.leftovers import TEMPLATE_SUFFIXES
from momlint.formats.scripts.reduction import broker_starts
from momlint.formats.scripts.runs import Run
from momlint.formats.scripts.shell.strings import MARKER

_IN_FOLDER = re.compile(rf"{MARKER.pattern}(/.+)")


def assumed_folders(run: Run) -> dict[str, str]:
    """Return a folder for each such variable of a script that starts a broker.

    A template folder is the only one in the repository that has all the templates. An output folder can be anywhere.
    """
    shell = run.shell
    if not broker_starts(run):
        return {}
    read = _by_variable(shell.disk.missing() - shell.writers.keys(), shell.disk.search[0])
    # The broker is named after its folder.
    script = shell.products.stem_of(shell.scripts[0].pieces[0].source.file)
    folders = {
        name: f"/{name}/{script}" for name in _by_variable(shell.writers, shell.disk.search[0]).keys() - read.keys()
    }
    for name, tails in read.items():
        templates = [one for one in tails if one.endswith(TEMPLATE_SUFFIXES)]
        if templates and len(found := _folders_with(templates, run)) == 1:
            folders[name] = found[0]
    code = "\n".join(one.value for one in shell.scripts)
    # A variable with any other use, such as a site name, may affect routing.
    return {name: folder for name, folder in folders.items() if _is_only_folder(name, code)}


def affects_routing(names: Iterable[str], run: Run) -> bool:
    """Return whether a script or template also uses one of the variables in a topic or an address."""
    use = re.compile(rf"\b(?:topic|address(?:es)?|subject|urls?|routes)\b[^>\n]{{0,200}}\$\{{?(?:{'|'.join(names)})\b")
    return any(use.search(one.text) for one in run.shell.disk.texts.values())


def _by_variable(paths: Iterable[str], start: str) -> dict[str, list[str]]:
    """Return the rest of each path that starts with an unknown value. Such a path was resolved in `start`."""
    tails = defaultdict(list)
    for path in paths:
        if match := _IN_FOLDER.fullmatch(posixpath.relpath(path, start)):
            tails[match[1]].append(match[2])
    return tails


def _folders_with(tails: list[str], run: Run) -> list[str]:
    problems: list[Problem] = []
    paths = Paths(run.shell.disk.files, problems)
    folders = [path.removesuffix(tails[0]) for path in paths if path.endswith(tails[0])]
    return [] if problems else [one for one in folders if all(one + tail in paths for tail in tails)]


def _is_only_folder(name: str, code: str) -> bool:
    uses = re.findall(rf'\$\{{?{name}\b\}}?"?(/?)', code)
    return bool(uses) and all(uses)
