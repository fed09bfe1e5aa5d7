"""Implements ``momlint render --to compose``: proves a design, and writes its brokers' files to a folder."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import Final

from momlint.base.access import reason
from momlint.base.errors import TooLarge, UsageError
from momlint.base.phrasing import joined, phrase
from momlint.checking.pipeline import report_on
from momlint.cli import exits, topologies
from momlint.cli.console import Progress, write
from momlint.cli.converting import compose_output
from momlint.cli.outputs import ReportStyle, render_report
from momlint.findings import Severity
from momlint.findings.verdict import Status
from momlint.model.facts.forwarding import PLANNED_PRODUCTS
from momlint.model.opened import Opened, without_included
from momlint.model.topology.load import LoadedTopology
from momlint.plan.design import design_of
from momlint.readers.inputs.discovery import discover
from momlint.readers.inputs.kinds import TOPOLOGY
from momlint.run.checking import Run
from momlint.run.options import ReadingOptions
from momlint.tools.compose import alone
from momlint.tools.compose.blame import blamed_line
from momlint.tools.compose.confirming import check_files
from momlint.tools.compose.folder import Folder
from momlint.tools.compose.owner import mounted_owner_files, require_own_folder
from momlint.tools.compose.project import Refused
from momlint.tools.compose.rendering import Edited, Rendering, rendering_of
from momlint.tools.compose.secret_files import SecretsUpdate, secrets_update, write_secrets

_STYLE: Final = ReportStyle("text", fail_on="error", notes="brief", shows_advice=True, policies=())


def render_compose(
    path: str, name: str | None, output: str | None, reading: ReadingOptions, *, allows_loss: bool
) -> int:
    """Write the files of the design at `path` to the folder `output`, and return the exit code."""
    if not output:
        raise UsageError("--to compose writes several files; name their folder with `-o`, such as `-o deploy`")
    if path == discover.STDIN:
        raise UsageError("--to compose records the path of its design, so it cannot read standard input")
    try:
        with Progress() as progress:
            return _render(topologies.run_of([path], reading), path, name, output, progress, allows_loss=allows_loss)
    except TooLarge:
        raise UsageError(f"{path}: this design has too many topic classes or paths; render a part of it") from None
    except OSError as error:
        problem = f"{error.filename or output}: {reason(error)}"
        raise UsageError(problem, "no edit was lost; correct this, and run the command again") from error


def _render(run: Run, path: str, name: str | None, output: str, progress: Progress, *, allows_loss: bool) -> int:
    folder = Folder(output)
    progress("checking the design")
    opened = _chosen_design(run, path, name)
    _require_writable_size(opened)
    with run.on_all_cores():
        report = report_on(opened, replace(run.options, finds_root_causes=True))
    if report.verdict.status is not Status.PROVED:
        write(render_report(report, run.arguments, _STYLE).text)
        write(compose_output.not_proved())
        return exits.FINDINGS

    progress("planning the files")
    require_own_folder(folder, opened.topologies[0], run.options)
    design = design_of(opened.topologies[0], report.verdict.settings)
    try:
        rendering = rendering_of(design, folder, run.options.max_bytes, allows_loss=allows_loss)
    except Refused as refused:
        write(compose_output.refusal_text(design.loaded, refused.refusals))
        return exits.FINDINGS
    except Edited as edited:
        raise compose_output.conflict_error(edited.conflicts, folder, edited.project) from None
    if text := compose_output.refused_changes_text(design.loaded, rendering.changes, allows_loss=allows_loss):
        write(text)
        return exits.FINDINGS

    progress("checking the files")
    unedited, future = rendering.unedited, rendering.future
    check = partial(check_files, design.loaded, output, progress=progress, max_file_mb=run.arguments.max_file_mb)
    confirmation = check(future)
    if confirmation.has_failed:
        without_owner = confirmation if future == unedited else check(unedited)
        if without_owner.has_failed and rendering.project.refusals_if_failed:
            write(compose_output.refusal_text(design.loaded, rendering.project.refusals_if_failed))
            return exits.FINDINGS
        if without_owner.has_failed:
            raise compose_output.own_fault(without_owner)
        write(confirmation.with_real_paths(render_report(confirmation.report, run.arguments, _STYLE).text))
        if (line := blamed_line(unedited, future, confirmation, check)) is not None:
            write(compose_output.blame_text(folder.located(line.path), future[line.path], line.position))
        write(compose_output.broken_by_owner(output))
        return exits.FINDINGS

    progress("writing the files")
    secrets = secrets_update(folder, rendering.project)
    written = compose_output.Written(design, rendering, output, secrets, earlier_list=folder.list)
    _write_folder(folder, rendering, secrets)
    write(compose_output.summary(written, report, confirmation))
    return exits.OK


def _write_folder(folder: Folder, rendering: Rendering, secrets: SecretsUpdate) -> None:
    """Write the secrets and the owner's missing files before the files that refer to them."""
    # With CRLF, a shell refuses a script, and some brokers read the CR as a part of a value.
    folder.add_line(".gitattributes", "* text=auto eol=lf")
    write_secrets(folder, secrets)
    for file, text in rendering.project.owner_files.items():
        folder.create(file, text.encode())
    folder.write(rendering.contents, rendering.update, rendering.new_list)
    mounted = {mount.path for service in rendering.project.services for mount in service.mounts}
    folder.open_to_containers([*rendering.contents, *mounted_owner_files(folder, mounted)])


def _chosen_design(run: Run, path: str, name: str | None) -> Opened:
    """Return the only design among the inputs, or the one called `name`. Broker files are no candidates."""
    if failures := [failure for failure in run.inputs.failures if not discover.is_nothing_found(failure)]:
        raise UsageError(*failures)
    files = [file for file in run.inputs.files if run.inputs.kinds.get(file) == TOPOLOGY]
    units = []
    for file in files:
        try:
            units.append(alone.open_alone(file, run.options))
        except OSError as error:
            raise UsageError(phrase("input-failed", file=file, why=reason(error))) from error
    units = without_included(units)
    designs: list[LoadedTopology] = []
    for opened in units:
        designs += filter(_is_design, opened.topologies)
    if designs:
        loaded = topologies.choose(designs, name, path)
        return Opened(loaded.source, [loaded])
    # A mistake may have hidden the product, so show its finding.
    for opened in units:
        if opened.source.problems or _has_error(opened.topologies):
            return opened
    products = joined([f"`{product}`" for product in PLANNED_PRODUCTS], "or")
    raise UsageError(f"{path}: --to compose needs a topology file whose `routing.product` is {products}")


def _is_design(loaded: LoadedTopology) -> bool:
    topology = loaded.topology
    return topology is not None and topology.product in PLANNED_PRODUCTS and bool(topology.brokers)


def _has_error(candidates: Sequence[LoadedTopology]) -> bool:
    problems = [problem for loaded in candidates for problem in loaded.problems]
    return any(problem.code == "MOM102" and problem.severity is not Severity.WARNING for problem in problems)


def _require_writable_size(opened: Opened) -> None:
    for loaded in opened.topologies:
        if loaded.topology is None:
            continue
        members = loaded.origins.members
        servers = len(loaded.topology.brokers) - len(members) + sum(map(len, members.values()))
        if servers > alone.MAX_SERVERS:
            raise alone.too_large(loaded.source.file, f"{alone.MAX_SERVERS:,} servers")
        if len(loaded.topology.topics) > alone.MAX_TOPICS:
            raise alone.too_large(loaded.source.file, f"{alone.MAX_TOPICS:,} topics")
