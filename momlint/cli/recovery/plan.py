"""Implements ``momlint plan``: generates failure scenarios and recovery tables for the tolerated failures."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.access import read_regular, reason
from momlint.base.drives import relative_path
from momlint.base.errors import UsageError
from momlint.base.jobs import parse_jobs
from momlint.base.phrasing import counted
from momlint.base.shell_words import shell_path
from momlint.base.writing import Rewrite, require_unchanged, rewrite_files
from momlint.cli import exits, topologies
from momlint.cli.console import Progress, complain, write
from momlint.cli.output_files import FileKind, require_replaceable
from momlint.cli.outputs import require_writable
from momlint.cli.recovery.proof_guard import ProofGuard
from momlint.readers.inputs.discovery import discover
from momlint.run import settings
from momlint.run.options import ReadingOptions

if TYPE_CHECKING:
    from momlint.cli.recovery.sections import PlanSections
    from momlint.model.routed.recovery_tables import RecoveryTable
    from momlint.model.topology import LoadedTopology, Topology
    from momlint.plan.recovery.tables import RecoveryPlan
    from momlint.plan.recovery.write import Form, View

#: The notations for a route's set of failure scenarios.
FORMS = ("auto", "listed", "except")
#: The sections that must be free of errors before planning.
_NEEDED = ("brokers", "links", "groups", "failures.tolerate", "failures.colours", "failures.takeover")
_YAML = ("yaml", "yml")
_PARQUET = ("parquet", "pq")
_TABLES = ("csv", *_PARQUET)
#: A plan with more lines of YAML than this suggests a separate file.
_MANY_LINES = 1000


@dataclass(frozen=True, slots=True)
class PlanningArguments:
    """The arguments of ``momlint plan``."""

    path: str
    output: str | None = None
    show: str | None = None
    broker: str | None = None
    sets: str = "auto"
    topology: str | None = None
    spark: str | None = None
    jobs: str | None = None
    names: bool = False
    in_place: bool = False
    reading: ReadingOptions = field(default_factory=ReadingOptions)
    force: bool = False


def plan(arguments: PlanningArguments) -> int:
    """Generate and write recovery tables, and return the exit code.

    A YAML output gets the whole ``failures`` section. A CSV or Parquet output gets the routes, and the section that
    refers to it goes to standard output or into the topology. `show` prints a table instead of the section. With
    `spark` or `jobs`, the routes go to a folder of Parquet files.
    """
    form = settings.choice("--sets", arguments.sets, FORMS)
    output, ending = arguments.output, _ending(arguments.output)
    parallel = arguments.spark is not None or arguments.jobs is not None
    _check_options(arguments, ending, parallel=parallel)
    if output is not None and not parallel:
        _check_output(output, ending)
    if output is not None and ending in _PARQUET:
        # Report a missing dependency before the slow planning step.
        from momlint.plan.recovery.write import check_parquet

        check_parquet(output)
    if arguments.in_place:
        return _in_place(arguments, form)
    loaded, topology = _load(arguments.path, arguments)
    if parallel:
        write(_plan_in_parallel(arguments, loaded, topology, form).text(loaded))
        return exits.OK
    view = _view(arguments.show)
    chosen = topologies.broker(topology, arguments.broker, "--broker") if arguments.broker is not None else None
    planned = _make_plan(arguments, topology)
    section = (
        _section(arguments, loaded, topology, planned, form).text(loaded) if output is not None or view is None else ""
    )
    if output is not None and ending in _YAML:
        write(section, output, force=arguments.force, kind=FileKind.PLAN)
        _note_written(output, planned)
    elif view is None:
        write(section)
        _suggest_output(section.count("{to: "), arguments)
    if view is not None:
        from momlint.plan.recovery.write import show as tables

        exact = planned.table if output is None else planned.plan.table()
        write("".join(tables(view, topology, planned.plan, exact, chosen)))
    return exits.OK


class _Planned(NamedTuple):
    """A plan with its condensed tables, which are slow to compute."""

    plan: RecoveryPlan
    table: RecoveryTable


def _make_plan(arguments: PlanningArguments, topology: Topology) -> _Planned:
    from momlint.plan.recovery.tables import plan as make_plan

    with Progress() as progress:
        progress(f"planning routes for {counted(len(topology.brokers), 'broker')}")
        planned = make_plan(topology, named=_uses_names(arguments, topology))
        progress(f"condensing the tables of {counted(len(planned.colours), 'scenario')}")
        # A pattern could be the name of a broker.
        has_patterns = arguments.sets == "auto" and not any("*" in broker.id for broker in topology.brokers)
        is_written = arguments.show is None or arguments.output is not None
        return _Planned(planned, planned.short_table() if has_patterns and is_written else planned.table())


def _uses_names(arguments: PlanningArguments, topology: Topology) -> bool:
    """Return whether new scenarios are named after their failures."""
    from momlint.prove.routed.recovery.colours import has_named_colours

    return arguments.names or has_named_colours(topology)


def _view(show: str | None) -> View | None:
    if show is None:
        return None
    from momlint.plan.recovery.write import VIEWS

    view: View = settings.choice("--show", show, VIEWS)
    return view


def _ending(output: str | None) -> str:
    return output.rpartition(".")[2].lower() if output is not None else ""


def _check_options(arguments: PlanningArguments, ending: str, *, parallel: bool) -> None:
    """Raise `UsageError` if the options conflict."""
    if arguments.broker is not None and arguments.show is None:
        raise UsageError("--broker: name the table with --show")
    if parallel:
        if arguments.show is not None or ending not in _PARQUET:
            raise UsageError("--spark and --jobs: name a folder that ends in .parquet with --output, for the tables")
        if arguments.spark is not None and arguments.jobs is not None:
            raise UsageError("--spark and --jobs do the same thing; choose one")
        assert arguments.output is not None
        if os.path.isfile(arguments.output):
            raise UsageError(
                f"--output: {arguments.output} is a file; with --spark or --jobs the tables are a folder of files"
            )
    if arguments.in_place:
        if arguments.path == discover.STDIN:
            raise UsageError("--in-place: standard input cannot be written to; name a file")
        if arguments.show is not None:
            raise UsageError("--in-place writes and --show prints; choose one")
        if ending in _YAML and arguments.output is not None:
            raise UsageError(
                "--in-place: the section goes into the topology file, so --output must be a .csv or .parquet file"
            )


def _in_place(arguments: PlanningArguments, form: Form) -> int:
    """Write the ``failures`` section into each topology at the path, and return the exit code."""
    inputs = discover.discover([arguments.path], most=arguments.reading.max_bytes, root=arguments.reading.root)
    if inputs.failures:
        raise UsageError(inputs.failures[0])
    if len(inputs.files) > 1 and (arguments.output is not None or arguments.topology is not None):
        raise UsageError(f"{arguments.path}: found several topologies; name one file for --output and --topology")
    code = exits.OK
    for number, file in enumerate(inputs.files, 1):
        file_arguments = replace(arguments, path=file)
        position = f"{number} of {len(inputs.files)}: " if len(inputs.files) > 1 else ""
        try:
            data = _content(file, arguments.reading.max_bytes)
            loaded, topology = _load(file, arguments)
            if len(inputs.files) > 1 and topology.tolerate is None and not topology.colours_declared:
                complain(f"momlint: {position}{file}: skipped: it declares no failures to plan for")
                continue
            guard = ProofGuard(file, data, arguments.reading)
            if arguments.spark is not None or arguments.jobs is not None:
                assert arguments.output is not None
                with _emptied_on_refusal(arguments.output):
                    changed = _with_plan(loaded, data, _plan_in_parallel(file_arguments, loaded, topology, form))
                    guard.require_proof(changed)
                _rewrite(file, data, changed)
                _note_written(position + file)
            else:
                planned = _make_plan(file_arguments, topology)
                with _writing(file):  # `_section` may write the file of routes.
                    require_unchanged(file, data)
                if guard.is_proved:
                    with _trial_section(file_arguments, loaded, topology, planned, form) as trial:
                        guard.require_proof(_with_plan(loaded, data, trial))
                written = _with_plan(loaded, data, _section(file_arguments, loaded, topology, planned, form))
                _rewrite(file, data, written)
                _note_written(position + file, planned if arguments.output is None else None)
                _suggest_output(written.count(b"{to: "), arguments)
        except UsageError as error:
            if len(inputs.files) == 1:
                raise
            complain(f"momlint: error: {position}{error}")
            code = exits.FAULT
    return code


def _content(file: str, most: int) -> bytes:
    try:
        return read_regular(file, most)
    except OSError as error:
        raise UsageError(f"{file}: {reason(error)}") from error


@contextmanager
def _trial_section(
    arguments: PlanningArguments, loaded: LoadedTopology, topology: Topology, planned: _Planned, form: Form
) -> Iterator[PlanSections]:
    """Yield the sections of a plan without replacing ``--output``. Its routes are in a temporary file beside that."""
    if arguments.output is None:
        yield _section(arguments, loaded, topology, planned, form)
        return
    folder, name = os.path.split(arguments.output)
    with _writing(arguments.output), TemporaryDirectory(prefix=".momlint-", dir=folder or ".") as temporary:
        trial = replace(arguments, output=os.path.join(temporary, name))
        yield _section(trial, loaded, topology, planned, form, is_announced=False)


@contextmanager
def _emptied_on_refusal(folder: str) -> Iterator[None]:
    """Remove the files that appear in a folder if the plan is refused, and the folder too if it is new."""
    existed = os.path.isdir(folder)
    earlier = set(os.listdir(folder)) if existed else set()
    try:
        yield
    except UsageError:
        if os.path.isdir(folder):
            for name in set(os.listdir(folder)) - earlier:
                os.remove(os.path.join(folder, name))
            if not existed:
                os.rmdir(folder)
        raise


def _rewrite(file: str, data: bytes, changed: bytes) -> None:
    with _writing(file):
        rewrite_files([Rewrite(os.path.realpath(file), data, changed)])


def _with_plan(loaded: LoadedTopology, data: bytes, sections: PlanSections) -> bytes:
    """Return the content of a topology file that holds `data`, with a plan. Raise `UsageError` if it cannot be read."""
    from momlint.cli.recovery.in_place import with_plan
    from momlint.model.topology import load_source
    from momlint.model.topology.spellings import SCENARIO_KEYS
    from momlint.source import read_source

    file = loaded.source.file
    elsewhere = [
        f"part of `{key}` is in {source.file}"
        for source, document in loaded.documents[1:]
        for key in ("failures", *SCENARIO_KEYS)
        if document.find((key,)) is not None and source.file != file
    ]
    if elsewhere:
        raise UsageError(f"--in-place: {elsewhere[0]}; move it into {file} first")
    _, document = loaded.documents[0]
    try:
        changed = with_plan(data, document, loaded.source.documents.index(document), sections)
    except UsageError as error:
        raise UsageError(f"{file}: {error}") from error
    reloaded = load_source(read_source(changed, file))[loaded.index]
    # Other errors, such as an unknown subscriber, are for `check` to report.
    new_problems = {problem.message for problem in reloaded.problems} - {problem.message for problem in loaded.problems}
    if reloaded.topology is None or new_problems or reloaded.source.problems:
        raise UsageError(
            f"{file}: with the new `failures` it could no longer be read (does the old section hold an anchor?)"
        )
    return changed


def _suggest_output(lines: int, arguments: PlanningArguments) -> None:
    """Suggest a separate file for tables that take many `lines` of the topology file."""
    if arguments.output is None and lines > _MANY_LINES:
        _note(f"the routes take {lines:,} lines; `--output tables.csv` or `.parquet` keeps them in a file of their own")


@contextmanager
def _writing(file: str) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        raise UsageError(f"{file}: the section cannot be written: {error.strerror or error}") from error


def _note_written(target: str, planned: _Planned | None = None) -> None:
    """Print the name of a written file, with the number of routes and colours if it contains the tables."""
    rows = (
        ""
        if planned is None
        else f"{counted(planned.table.rows, 'route')} in {counted(planned.table.colours, 'scenario')}"
    )
    complain(f"momlint: wrote {target}: {rows or '`failures`'}")


def _section(
    arguments: PlanningArguments,
    loaded: LoadedTopology,
    topology: Topology,
    planned: _Planned,
    form: Form,
    *,
    is_announced: bool = True,
) -> PlanSections:
    """Return the sections of a plan. Also write the routes if they go to a separate file."""
    from momlint.cli.recovery.sections import PlanSections
    from momlint.plan.recovery.write import write_recovery

    output = arguments.output
    with Progress() as progress:
        progress(f"writing {counted(planned.table.rows, 'route')}")
        if output is None or _ending(output) in _YAML:
            return PlanSections(topology, planned.plan.colours, planned.table, form=form)
        section = PlanSections(topology, planned.plan.colours, None, _reference(arguments.path, loaded, output))
        colours = [colour.name for colour in planned.plan.colours]
        require_replaceable(output, force=arguments.force)
        write_recovery(output, planned.table, [broker.id for broker in topology.brokers], colours, form)
    if is_announced:
        _note_written(output, planned)
    return section


def _load(path: str, arguments: PlanningArguments) -> tuple[LoadedTopology, Topology]:
    outputs = [("--output", arguments.output)]
    loaded = topologies.load_routed("plan", path, arguments.topology, arguments.reading, tables=False, outputs=outputs)
    topology = _to_plan(loaded)
    _require_valid(topology, loaded.source.file, bool(loaded.source.problems))
    if topology.table_rows and (topology.colours_declared or topology.tolerate is not None):
        complain(
            f"momlint: note: {loaded.source.file}: the plan uses shortest paths, not the routes in `routing.tables`, "
            "which are ignored once there are recovery routes"
        )
    return loaded, topology


def _to_plan(loaded: LoadedTopology) -> Topology:
    """Return the topology without the obsolete colours of an earlier plan, and without their unknown names."""
    from momlint.prove.routed.recovery.colours import with_inferred_record, without_obsolete_colours

    assert loaded.topology is not None
    sections = (checked.model.failures for checked in loaded.checked if checked.model and checked.model.failures)
    written = {
        name: failed for section in sections for name, failed in (section.colours or section.scenarios or {}).items()
    }
    topology = without_obsolete_colours(with_inferred_record(loaded.topology, written))
    has_invalid_entry = any("failures.colours" in checked.incomplete for checked in loaded.checked)
    if topology is loaded.topology or has_invalid_entry or any(colour.incomplete for colour in topology.colours):
        return topology
    return replace(topology, incomplete=topology.incomplete - {"failures.colours"})


def _reference(path: str, loaded: LoadedTopology, output: str) -> str:
    """Return the path of `output` relative to the topology file."""
    folder = os.path.dirname(loaded.source.file) if path != discover.STDIN else ""
    return relative_path(output, folder or ".").replace(os.sep, "/")


def _plan_in_parallel(
    arguments: PlanningArguments, loaded: LoadedTopology, topology: Topology, form: Form
) -> PlanSections:
    """Write the tables to a folder with Spark or worker processes, and return the section that refers to it."""
    from momlint.cli.recovery.sections import PlanSections
    from momlint.run.workers.choose import RunnerOptions, choose
    from momlint.run.workers.recovery_jobs import plan_into

    output = arguments.output
    assert output is not None
    with Progress() as progress:
        jobs = parse_jobs("--jobs", arguments.jobs) if arguments.jobs is not None else None
        runner_options = RunnerOptions("spark" if arguments.spark is not None else "process", arguments.spark, jobs)
        with choose([loaded.source.file], runner_options, progress, note=_note).runner as runner:
            colours = plan_into(topology, output, runner, form, named=_uses_names(arguments, topology))
    complain(f"momlint: wrote {output}: tables in {counted(len(colours), 'scenario')}")
    return PlanSections(topology, colours, None, _reference(arguments.path, loaded, output))


def _note(text: str) -> None:
    complain(f"momlint: note: {text}")


def _check_output(output: str, ending: str) -> None:
    """Raise `UsageError` if `output` has an unsupported extension or an invalid location."""
    if ending not in (*_YAML, *_TABLES):
        raise UsageError(f"--output: {output}: a plan is YAML, CSV or Parquet; name a .yaml, .csv or .parquet file")
    require_writable("--output", output)


def _require_valid(topology: Topology, file: str, unread: bool) -> None:
    """Raise `UsageError` if input errors would silently make the plan wrong."""
    lacking = [section for section in _NEEDED if section in topology.incomplete]
    if lacking or unread:
        where = f" with `{'`, `'.join(lacking)}`" if lacking else ""
        raise UsageError(
            f"{file}: there are errors{where}; `momlint check {shell_path(file)}` shows them, "
            "and they must be fixed first"
        )
