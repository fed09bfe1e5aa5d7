"""Implements ``momlint import --design``: writes the deployments at a path as designs of their broker files."""

from __future__ import annotations

import os
import textwrap
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final, NamedTuple

from momlint.base.access import reason
from momlint.base.errors import UsageError
from momlint.base.read_cache import caching
from momlint.base.shell_words import shell_path
from momlint.checking import report_on
from momlint.checking.reading import open_unit
from momlint.cli import exit_codes, topologies
from momlint.cli.console import complain, refuse_input, write
from momlint.cli.converting.deployment_key import pinned_deployment_key
from momlint.cli.converting.importing import document_name, kind_lines
from momlint.findings import Report
from momlint.findings.verdict import Property, State
from momlint.model.network.export import design_lines
from momlint.model.units import Deployment
from momlint.readers.inputs.discovery.discover import STDIN
from momlint.readers.inputs.lookup import deployments_at, named_by
from momlint.run.checking import Run
from momlint.run.options import ReadingOptions
from momlint.source.quoting import commented, masked_yaml_name
from momlint.tools.flow.topology import topologies_of, unread_input

_WIDTH: Final = 118
_UNSAVED: Final = "momlint-import.yaml"
_UNPROVED: Final = (
    "the design is a comment, because momlint cannot prove yet that the files match it; "
    "use it in place of the active lines, and `momlint check` shows what prevents the proof"
)


class _Design(NamedTuple):
    """The ``deployment`` key of a deployment, and a document for each of its topologies."""

    deployment_key: str
    documents: list[str]


def import_designs(
    paths: Sequence[str],
    name: str | None,
    output: str | None,
    topology: str | None,
    reading: ReadingOptions,
    *,
    force: bool = False,
) -> int:
    """Write a document for each topology of each deployment. Raise `UsageError` for invalid input.

    The deployments are found as for a ``deployment`` key, so other topology files have no effect.
    """
    path = paths[0]
    if len(paths) > 1 or path == STDIN:
        raise UsageError("--design takes one folder or file, which the design names as its `deployment`")
    if not force and output is not None and os.path.isfile(output) and os.path.getsize(output):
        raise UsageError(f"{output} already exists, and was not replaced; choose another file, or pass --force")
    run = topologies.run_of(paths, reading)
    if run.inputs.failures:
        raise UsageError(*run.inputs.failures)
    workspace, home = run.options.workspace(), os.path.dirname(output or "") or os.curdir
    if not workspace.topology_access(os.path.join(home, "design.yaml")).has(path):
        example = shell_path(os.path.join(path if os.path.isdir(path) else os.path.dirname(path), "design.yaml"))
        raise UsageError(f"a design reads only the files below its folder; pass `--output {example}`, or use --root")
    with run.inputs.reading():
        try:
            deployments = deployments_at(path, workspace)
            wanted = deployments if topology else _running(deployments)
            units = [open_unit(deployment, workspace) for deployment in wanted]
        except OSError as error:
            raise UsageError(f"{error.filename or path}: {reason(error)}") from error
        refuse_input([("--output", output)], [*run.inputs.option_files(), *topologies.input_files(units)])
        selected = [part for part in topologies_of(units) if part.brokers]
        if not selected:
            raise topologies.nothing_found(path, "broker configuration to convert")
        if topology is not None:
            # A design is the whole deployment, so it needs each of its topologies.
            units = [part.opened for part in topologies.called(selected, topology, path)]
            selected = [part for part in selected if any(part.opened is unit for unit in units)]
        complain(*(f"momlint: note: skipped: {gap}" for gap in unread_input(units, ())))
        documents: dict[int, _Design] = {}
        for part in selected:
            assert part.opened.deployment is not None
            key = pinned_deployment_key(part.opened.deployment, deployments, path, home, workspace)
            title = document_name(part, name, is_alone=len(selected) == 1)
            joined = part.opened.joined[part.loaded.index]
            kinds = kind_lines(joined, masked_yaml_name)
            text = "".join(design_lines(joined, title, key, masked_yaml_name, kinds))
            documents.setdefault(id(part.opened), _Design(key, [])).documents.append(text)
        texts = [*_checked_texts([*documents.values()], run, os.path.join(home, _UNSAVED))]
    write("---\n".join(texts), output, force=force)
    return exit_codes.OK


def _is_matched(report: Report) -> bool:
    """Return whether a design holds, and fails its check for nothing that the broker files alone would pass."""
    states = {entry.state for entry in report.verdict.properties if entry.name is Property.DESIGN}
    has_new_error = any(finding.is_enforced for finding in report.findings)
    return states <= {State.HOLDS} and not (has_new_error or report.has_open_requirement)


def _checked_texts(designs: Sequence[_Design], run: Run, file: str) -> Iterator[str]:
    """Yield the documents of each deployment. They are comments if a check does not prove that its files match them."""
    text = "---\n".join(document for design in designs for document in design.documents)
    options = replace(run.options, engine="graph", finds_corrections=False)
    options = replace(options, piped={**options.piped, file: text.encode()})
    with caching():
        units = named_by(file, options.workspace())  # One for each document, or none.
        matched = [_is_matched(report_on(open_unit(unit, options.workspace()), options)) for unit in units]
    for design in designs:
        own, matched = matched[: len(design.documents)], matched[len(design.documents) :]
        text = "---\n".join(design.documents)
        if own and all(own):
            yield text
        else:
            complain(f"momlint: note: {_UNPROVED}")
            remark = textwrap.fill(f"{_UNPROVED[0].upper()}{_UNPROVED[1:]}.", _WIDTH)
            yield f"momlint: 1\n{design.deployment_key}{commented(remark)}{commented(text)}"


def _running(deployments: Sequence[Deployment]) -> list[Deployment]:
    """Leave out test data and lone leftovers, with a note for each, unless there is nothing else."""
    running, notes = [], []
    for deployment in deployments:
        if deployment.is_test_data:
            notes.append(f"momlint: note: {deployment.name}: skipped: it is test data")
        elif deployment.is_leftover and len(deployment.loose) == 1:
            notes.append(f"momlint: note: {deployment.loose[0].file}: skipped: the project beside it does not run it")
        else:
            running.append(deployment)
    if not running:
        return [*deployments]
    complain(*notes)
    return running
