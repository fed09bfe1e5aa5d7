"""Decides what to report about a design and a folder that ``render`` has written from it.

1. The faults of the design alone come first, because ``render`` refuses such a design.
2. If the design has changed since the last ``render``, the differences are no mistakes. One error says to run it.
3. Otherwise the comparison reports the edits of the files.
"""

from __future__ import annotations

import os
from collections.abc import Callable
from dataclasses import replace
from functools import partial

from momlint.base.phrasing import phrase
from momlint.base.shell_words import path_argument, shell_command
from momlint.checking.merging import merge, verdict_alone
from momlint.checking.options import Options
from momlint.checking.reading import contents_alone
from momlint.checking.results import FileResult, add_problem
from momlint.findings import Problem
from momlint.findings.verdict import Property, Status
from momlint.model.topology.load import Loader, read_without_tables
from momlint.model.topology.named_files import digest_of_design
from momlint.model.units import Deployment, Unit
from momlint.model.written_files import LIST_FILE, FileList, read_list
from momlint.source.reader import read_any
from momlint.source.workspace import attempt


def check_written(unit: Deployment, options: Options, check: Callable[[Unit, Options], FileResult]) -> FileResult:
    """Return the result of a deployment that has a `written_folder`. `check` checks one unit. Raises `OSError`."""
    assert unit.described_by is not None
    assert unit.written_folder is not None
    design, folder = unit.described_by.file, unit.written_folder
    list_file = os.path.join(folder, LIST_FILE)
    listed = read_list(options.workspace().access(list_file).read(list_file))
    access = options.workspace().topology_access(design)
    documents = read_without_tables(read_any(access.read(design), design), access)
    document = documents[unit.described_by.number]

    compared = None
    if not listed.design_digest or listed.design_digest == attempt(lambda: digest_of_design(document.loaded)):
        compared = check(unit, options)
        if verdict_alone(compared, options).status is Status.PROVED:
            return compared
    alone = check(design, replace(options, piped={**options.piped, **contents_alone(design, access)}))
    if merge([alone], options).verdict.status is Status.FAILED:
        return alone
    if compared is not None and not _shows_changed_design(compared, listed, folder, options):
        return compared
    alone.proof.checked |= {Property.DESIGN}
    add_problem(alone, _outdated(document, listed, folder, is_named=len(documents) > 1), design, options)
    return alone


def _shows_changed_design(compared: FileResult, listed: FileList, folder: str, options: Options) -> bool:
    """Return whether unedited files differ from their design. Only a list without `design_digest` needs that."""
    if listed.design_digest or not any(finding.code == "MOM855" for finding in compared.findings):
        return False
    access = options.workspace().access(os.path.join(folder, LIST_FILE))
    for path in listed.files:
        content = attempt(partial(access.read, os.path.join(folder, path)))
        if content is None or not listed.is_unedited(path, content):
            return False
    return True


def _outdated(document: Loader, listed: FileList, folder: str, *, is_named: bool) -> Problem:
    source, tree = document.loaded.documents[0]
    words = ["momlint", "render", path_argument(source.file), "--to", listed.target, "-o", path_argument(folder)]
    if is_named:
        words += "--topology", listed.topology
    relative = os.path.relpath(folder, os.path.dirname(source.file) or os.curdir).replace(os.sep, "/")
    message = phrase("written-files-outdated", folder=relative)
    help_ = f"run `{shell_command(words)}`"
    return Problem("MOM855", tree.locate(("momlint",), "key").span, message, help_, file=source.file)
