"""Implements ``momlint import``: converts broker configuration or a graph file to a topology file."""

from __future__ import annotations

import os
from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from momlint.base.access import read_regular, reason
from momlint.base.errors import UsageError
from momlint.cli import exits, topologies
from momlint.cli.console import complain, read_stdin, refuse_input, write
from momlint.findings.masking import mask_problem
from momlint.findings.masking.lengths import before_masks
from momlint.findings.masking.understood import excerpt_lines
from momlint.findings.masking.unread import texts_of
from momlint.model.opened import real_location
from momlint.readers.inputs.discovery import discover
from momlint.readers.inputs.kinds import classify
from momlint.readers.inputs.opened import OpenedDeployment
from momlint.readers.products.registry import kind_of
from momlint.run.options import ReadingOptions
from momlint.source.quoting import masked_yaml_name
from momlint.tools.flow.topology import OpenedTopology, topologies_of, unread_input

if TYPE_CHECKING:
    from momlint.findings import Problem
    from momlint.model.opened import Opened


#: The maximum number of problems printed to standard error.
_MAX_NOTES = 20


def import_files(
    paths: Sequence[str],
    label: str | None,
    name: str | None,
    output: str | None,
    topology: str | None = None,
    reading: ReadingOptions | None = None,
    *,
    force: bool = False,
) -> int:
    """Write a topology for each deployment, or for one graph file. Raise `UsageError` for invalid input."""
    outputs = [("--output", output)]
    refuse_input(outputs, paths)
    path, data = paths[0], None
    # A single file, or standard input, is read as a graph unless momlint recognises it as another input.
    if len(paths) == 1 and (path == discover.STDIN or (os.path.lexists(path) and not os.path.isdir(path))):
        data = _read(path)
        if not (kind_of(topologies.shown(path), data) or classify(path, data)):
            if topology is not None:
                raise UsageError("--topology does not apply to a graph; --name sets the topology's name")
            write(_graph(path, data, label, name), output, force=force)
            return exits.OK
    reading = reading or ReadingOptions()
    run = topologies.run_of(paths, reading)
    units = topologies.open_run(run, reading, stdin=data)
    # A topology file without broker files is skipped, so `force` may replace the result of an earlier import.
    converted = [unit for unit in units if unit.deployment or unit.joined]
    refuse_input(outputs, [*run.inputs.option_files(), *topologies.input_files(converted)])
    selected = deployments(units, paths, topology)
    if label is not None:
        raise UsageError("--label is for graphs; these are broker configuration files")
    from momlint.checking import Options
    from momlint.cli.converting.link_kinds import kind_lines
    from momlint.model.network.export import topology_lines

    codes = {rule: code for code, rule in Options().names()}
    documents: list[str] = []
    problems: list[Problem] = []
    for deployment in selected:
        joined = deployment.opened.joined[deployment.loaded.index]
        joined = joined._replace(network=replace(joined.network, problems=tuple(_problems(deployment))))
        title = document_name(deployment, name, is_alone=len(selected) == 1)
        kinds = kind_lines(joined, masked_yaml_name)
        documents.append("".join(topology_lines(joined, title, masked_yaml_name, codes, kinds)))
        problems += joined.problems
    write("---\n".join(documents), output, force=force)
    for problem in problems[:_MAX_NOTES]:
        start = problem.span.start
        complain(f"momlint: note: {problem.file}:{start.line}:{start.column}: {problem.code} {problem.message}")
    if len(problems) > _MAX_NOTES:
        complain(f"momlint: note: {len(problems) - _MAX_NOTES} more are listed in the output under `findings`")
    return exits.OK


def document_name(topology: OpenedTopology, name: str | None, *, is_alone: bool) -> str:
    """Return the ``name`` of an imported topology. `name` is the value of ``--name``."""
    if is_alone:
        return name or min(topology.opened.joined[topology.loaded.index].network.guards)
    return f"{name}/{topology.topology.name}" if name else topology.topology.name


def deployments(units: Sequence[Opened], paths: Sequence[str], name: str | None) -> list[OpenedTopology]:
    """Return the topologies that consist of broker configuration, and print a note for each skipped input.

    Raise `UsageError` if there are none, or if `paths` names another kind of file.
    """
    named = {os.path.normpath(path) for path in paths}
    for file in (unit.source.file for unit in units if unit.deployment is None):
        if os.path.normpath(file) in named:
            raise UsageError(f"{file}: not a supported broker configuration file")
        complain(f"momlint: note: {file}: skipped: it is already a topology file")
    deployments = [unit for unit in units if isinstance(unit, OpenedDeployment) and unit.deployment is not None]
    for file in dict.fromkeys(unit.source.file for unit in deployments if unit.undescribed is not None):
        complain(f"momlint: note: {file}: its requirements are not part of the output")
    units = [unit.undescribed() if unit.undescribed else unit for unit in deployments]
    everything = topologies_of(units)
    convertible = [topology for topology in everything if not topology.loaded.content]
    for skipped in (topology.topology.name for topology in everything if topology not in convertible):
        why = "a topology file cannot hold links that select by content; --design writes their ends"
        complain(f"momlint: note: {skipped}: skipped: {why}")
    if not convertible:
        raise topologies.nothing_found(paths[0], "broker configuration to convert")
    complain(*(f"momlint: note: skipped: {gap}" for gap in unread_input(units, ())))
    return convertible if name is None else topologies.called(convertible, name, paths[0])


def _problems(topology: OpenedTopology) -> list[Problem]:
    """Return the problems in the configuration and packaging files, at their real locations and with secrets masked."""
    from momlint.findings.catalogue import kind_of

    opened = topology.opened
    packaging = [
        problem for loaded in opened.topologies if loaded.index not in opened.joined for problem in loaded.problems
    ]
    understanding = opened.understanding()
    lines = {file: understanding.masked(file, original) for file, original in opened.file_lines().items()}
    problems = []
    for problem in (*opened.joined[topology.loaded.index].problems, *packaging):
        file, span = real_location(opened, problem.file or opened.source.file, problem.span)
        masked = mask_problem(problem, lines.get(problem.file or "", ()))
        span = before_masks(excerpt_lines(lines.get(file, ()), [*texts_of(masked)]), span)
        problems.append(replace(masked, file=file, span=span, kind=kind_of(problem)))
    return problems


def _read(path: str) -> bytes:
    try:
        return read_stdin() if path == discover.STDIN else read_regular(path)
    except OSError as error:
        raise UsageError(f"{path}: {reason(error)}") from error


def _graph(path: str, data: bytes, label: str | None, name: str | None) -> str:
    """Convert a graph file to topology YAML. Raise `UsageError` if it is invalid."""
    from momlint.cli.converting.exchange import read_topology, topology_text

    try:
        topology = read_topology(data, label)
    except UsageError as error:
        raise UsageError(f"{path}: {error}") from error
    stem = "imported" if path == discover.STDIN else os.path.basename(path).partition(".")[0]
    return "".join(topology_text(topology, name or stem or "imported"))
