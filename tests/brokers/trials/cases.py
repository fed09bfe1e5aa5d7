"""Runs several trials side by side, because each spends most of its time waiting."""

from __future__ import annotations

import multiprocessing
import re
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import Future, ProcessPoolExecutor
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from tests.brokers.edits.namespaces import outer_namespace
from tests.brokers.processes import program
from tests.brokers.trials.clients import Clients
from tests.brokers.trials.designs import drawn, write_design, write_starter
from tests.brokers.trials.images import MOSQUITTO_SERVER, NATS_SERVER
from tests.brokers.trials.project import Project
from tests.brokers.trials.promises import Promises
from tests.brokers.trials.trial import PRODUCTS, Fault, run_trial, write_files

#: The costly trials among these also wait for their slots in ``capacity.py``.
_AT_ONCE = 8


class Edit(NamedTuple):
    """Replaces a regular expression in each written file that matches a glob."""

    files: str
    old: str
    new: str | Callable[[re.Match[str]], str]


class Case(NamedTuple):
    """`design` is a topology document, a product for its starter, or a product and the seed of a random design."""

    design: dict[str, Any] | str | tuple[str, int]
    edit: Edit | list[Edit] | None = None
    #: The arguments of `run_trial`.
    most: int | None = None
    every: bool = False
    restarts: bool = False
    client_kind: Callable[[Promises, Project], Clients] | None = None


def omitting(name: str) -> Callable[[Promises, Project], Clients]:
    """Return a `client_kind` whose clients lack one listed setting."""
    return partial(_careless_clients, name)


def _careless_clients(name: str, promises: Promises, project: Project) -> Clients:
    listed = promises.verdict["settings"]
    promises.verdict["settings"] = [setting for setting in listed if setting["name"] != name]
    assert promises.verdict["settings"] != listed, f"the verdict does not list {name}"
    return PRODUCTS[promises.product](promises, project)


def apply_edit(edit: Edit, written: Path) -> None:
    """Edit a written folder. Fail if no file has the text."""
    replacements = 0
    for path in written.glob(edit.files):
        text, count = re.subn(edit.old, edit.new, path.read_text())
        path.write_text(text)
        replacements += count
    assert replacements, f"no written file has {edit.old}"


def outcome(case: Case, folder: Path) -> Fault | None:
    """Write the files of a case, edit them, and return the first promise that they break."""
    if isinstance(case.design, str):
        design = write_starter(case.design, folder)
    else:
        design = write_design(drawn(*case.design) if isinstance(case.design, tuple) else case.design, folder)
    written = folder / "written"
    command = write_files(design, written)
    for edit in [case.edit] if isinstance(case.edit, Edit) else case.edit or []:
        apply_edit(edit, written)
    return run_trial(
        design,
        folder,
        written=written,
        command=command if isinstance(case.design, str) else "",
        most=case.most,
        every=case.every,
        restarts=case.restarts,
        client_kind=case.client_kind,
    )


@contextmanager
def side_by_side(
    request: pytest.FixtureRequest,
    cases: Mapping[str, Any],
    *programs: str,
    run: Callable[[Any, Path], object] = outcome,
) -> Iterator[dict[str, Future]]:
    """Start the cases that the selected tests of a module name in their parameter ``name``.

    `programs` are those that the cases need, besides Mosquitto and NATS. `run` gets a case and a new folder.
    """
    # These skip the tests if something is missing, which another process cannot do.
    outer_namespace()
    for name in ("docker-compose", MOSQUITTO_SERVER, NATS_SERVER, "nats", *programs):
        program(name)
    folders = request.getfixturevalue("tmp_path_factory")
    items = [item for item in request.session.items if item.path == request.path]
    names = [item.callspec.params["name"] for item in items if request.fixturename in item.fixturenames]
    with ProcessPoolExecutor(_AT_ONCE, mp_context=multiprocessing.get_context("spawn")) as pool:
        yield {name: pool.submit(run, cases[name], folders.mktemp(name)) for name in names}
