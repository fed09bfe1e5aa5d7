"""Implements ``momlint plan``: generates failure scenarios and recovery tables for the tolerated failures.

`PlanSections` formats a plan as sections of a topology file. Scenarios that the file has at the top level stay there.
With ``--in-place``, `with_plan` writes the sections into the file's text. `ProofGuard` keeps it from replacing a proved
file with one that is not proved.
"""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from functools import cached_property
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.access import read_regular, reason
from momlint.base.drives import relative_path
from momlint.base.errors import UsageError
from momlint.base.jobs import parse_jobs
from momlint.base.name_patterns import VARIABLE
from momlint.base.phrasing import counted
from momlint.base.shell_words import shell_path
from momlint.base.writing import Rewrite, require_unchanged, rewrite_files
from momlint.cli import exit_codes, topologies
from momlint.cli.console import Progress, complain, write
from momlint.cli.output_files import FileKind, require_replaceable
from momlint.cli.report_files import require_writable
from momlint.findings import Severity
from momlint.findings.verdict import Status
from momlint.model.topology.spellings import SCENARIO_KEYS, WRITTEN_SCENARIO_PATHS, scenario_key
from momlint.plan.recovery.write import colour_entries, failures_yaml, recovery_yaml
from momlint.prove.routed.recovery.colours import record_lines
from momlint.readers.inputs.discovery import discover
from momlint.run import settings
from momlint.run.options import ReadingOptions
from momlint.source import Document, MappingNode, read_source
from momlint.source.comments import Comments
from momlint.source.patching import Patches, Unpatchable, put_section
from momlint.source.yaml_nodes import DocumentRegion, MappingEntry, ScalarNode, SequenceNode

if TYPE_CHECKING:
    from momlint.findings import Report
    from momlint.model.routed.recovery_tables import RecoveryTable
    from momlint.model.topology import LoadedTopology, Topology
    from momlint.plan.recovery.tables import RecoveryPlan
    from momlint.plan.recovery.write import Form, View
    from momlint.prove.routed.recovery.colours import PlannedColour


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
        return exit_codes.OK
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
    return exit_codes.OK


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
    code = exit_codes.OK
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
            code = exit_codes.FAULT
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


def with_plan(data: bytes, document: Document, number: int, plan: PlanSections) -> bytes:
    """Return a file's content with a plan in its `document`, which has the index `number`. Raise `UsageError`.

    Only ``recovery``, ``planned`` and the scenarios that ``plan`` has added change. A comment in the tables stays with
    its route, or else moves to its broker or to the start of the tables.
    """
    try:
        patches = Patches(data)
    except Unpatchable as error:
        raise UsageError("only UTF-8 files can be changed in place") from error
    try:
        if _convert_to_block(patches, document):
            data = patches.made()
            patches, document = Patches(data), read_source(data, "plan.yaml").documents[number]
        _put_plan(patches, document, plan)
        return patches.made()
    except Unpatchable as error:
        raise UsageError(f"the plan cannot be written: {error}") from error


def _convert_to_block(patches: Patches, document: Document) -> bool:
    """Give ``failures`` one entry on each line, and at least one entry. Return whether that needs an edit."""
    assert isinstance(document.root, MappingNode)
    failures = document.root.get("failures")
    entries = failures.value.entries if failures and isinstance(failures.value, MappingNode) else []
    if failures and (failures.via or failures.alias is not None or any(entry.via for entry in entries)):
        raise UsageError("`failures` comes from an anchor or a merge key; write it out first")
    if failures and entries and not _is_flow(patches, failures):
        return False
    lines = ["failures:"]
    if failures is not None:
        inside = {line for entry in entries for line in _lines_of(entry)[:-1]}
        comments = _comments(patches, document, failures)
        lines += (f"  {comment.strip()}" for line, comment in comments.items() if line not in inside)
        patches.put(patches.range(failures.span)[1], _line_end(patches, failures), "")
    for entry in entries:
        start, end = patches.range(entry.span)
        lines += (f"  {line}" for line in patches.text.text[start:end].splitlines())
    put_section(patches, document, "failures", "\n".join(lines if entries else [*lines, "  recovery: {}"]))
    return True


def _is_flow(patches: Patches, entry: MappingEntry) -> bool:
    """Return whether the value of an entry, a mapping with at least one key, is in braces."""
    assert isinstance(entry.value, MappingNode)
    start, first_key = (patches.place_of(node)[0] for node in (entry.value, entry.value.entries[0].key))
    return "{" in patches.text.text[start:first_key]


def _put_plan(patches: Patches, document: Document, plan: PlanSections) -> None:
    failures = document.find(("failures",))
    assert isinstance(failures, MappingNode)
    path = next((path for path in WRITTEN_SCENARIO_PATHS if document.find(path) is not None), None)
    path = path or ("failures", scenario_key(plan.topology))
    scenarios = document.find(path)
    replacements: dict[tuple[str, ...], list[str]] = {
        ("failures", "recovery"): plan.recovery(),
        ("failures", "planned"): plan.record(),
    }
    if isinstance(scenarios, MappingNode) and scenarios.children:
        kept = {colour.name for colour in plan.colours if colour.place is not None} | {"<<"}
        keys = scenarios.children[::2]
        names = {at: key.text for at, key in enumerate(keys) if isinstance(key, ScalarNode)}
        # A key with a variable stands for scenarios of other names, which `plan` never removes.
        removed = [at for at, name in names.items() if name not in kept and not VARIABLE.search(name)]
        patches.change_items(scenarios, removed, {len(keys) - 1: plan.added_colours()})
    else:
        replacements = {path: [f"{path[-1]}:", *(f"  {entry}" for entry in plan.added_colours())], **replacements}
    appended = []
    for (*parent_path, key), lines in replacements.items():
        parent = document.find(tuple(parent_path))
        assert isinstance(parent, MappingNode)
        if (entry := parent.get(key)) is None:
            appended += lines
        else:
            _replace_entry(patches, document, entry, lines)
    if appended:
        patches.change_items(failures, (), {len(failures.entries) - 1: appended})


def _replace_entry(patches: Patches, document: Document, entry: MappingEntry, lines: Sequence[str]) -> None:
    if comments := _comments(patches, document, entry):
        own_lines = {line for line in comments if patches.text.line(line).lstrip().startswith("#")}
        lines = [*_with_comments(lines, entry, comments, own_lines)]
    separator = patches.line_break + " " * entry.key.start_column
    patches.put(patches.place_of(entry.key)[0], _line_end(patches, entry), separator.join(lines))


def _with_comments(
    lines: Sequence[str], old: MappingEntry, comments: dict[int, str], own_lines: set[int]
) -> Iterator[str]:
    """Yield the new lines of an entry with the comments of the `old` one. `own_lines` hold only a comment."""
    root = read_source("\n".join(lines).encode(), "plan.yaml").documents[0].root
    assert isinstance(root, MappingNode)
    new_line_of = {subject: line for line, subject in _subjects(root.entries[0]).items()}
    subjects = _subjects(old)
    above: dict[int, list[str]] = {}
    beside: dict[int, str] = {}
    for line, comment in comments.items():
        if line in own_lines:
            subject = next((subject for start, subject in subjects.items() if start > line), ())
        else:
            subject = next(subject for start, subject in reversed(subjects.items()) if start <= line)
        target = new_line_of.get(subject, new_line_of.get(subject[:1], 0))
        if line in own_lines or subject not in new_line_of or target in beside:
            above.setdefault(target, []).append(comment.strip())
        else:
            beside[target] = comment
    for number, text in enumerate(lines):
        margin = text.removesuffix(text.lstrip())
        yield from (margin + comment for comment in above.get(number, ()))
        yield text + beside.get(number, "")


def _subjects(tables: MappingEntry) -> dict[int, tuple[str, ...]]:
    """Return what starts on each line of some tables: a broker, or its route with the destination and next hop."""
    subjects: dict[int, tuple[str, ...]] = {tables.key.start_line: ()}
    brokers = tables.value.entries if isinstance(tables.value, MappingNode) else []
    for broker in brokers:
        subjects.setdefault(broker.key.start_line, (broker.key.text,))
        routes = broker.value.items if isinstance(broker.value, SequenceNode) else []
        for route in routes:
            if isinstance(route, MappingNode):
                ends = (route.get("to"), route.get("via"))
                names = (end.value.text for end in ends if end and isinstance(end.value, ScalarNode))
                subjects.setdefault(route.start_line, (broker.key.text, *names))
    return subjects


def _comments(patches: Patches, document: Document, entry: MappingEntry) -> dict[int, str]:
    """Return the comments on the lines of an entry, with the spaces before them, by their 0-based line."""
    lines = _lines_of(entry)
    finder = Comments(patches.text, [DocumentRegion(0, document.root, sure_until=(lines.stop, 0))])
    comments = {}
    for line in lines:
        if (column := finder.column(line)) is not None:
            text = patches.text.line(line)
            comments[line] = text.removeprefix(text[:column].rstrip())
    return comments


def _lines_of(entry: MappingEntry) -> range:
    return range(entry.key.start_line, entry.span.end.line)


def _line_end(patches: Patches, entry: MappingEntry) -> int:
    """Return the offset at which the last line of an entry ends."""
    line = _lines_of(entry)[-1]
    return patches.index(line, len(patches.text.line(line)))


class PlanSections(NamedTuple):
    """The planned `colours` of a topology, with the routes of `table` or a reference to `file`."""

    topology: Topology
    colours: Sequence[PlannedColour]
    table: RecoveryTable | None
    file: str | None = None
    form: Form = "auto"

    def text(self, loaded: LoadedTopology) -> str:
        """Return the sections that replace those of the `loaded` file."""
        assert loaded.topology is not None
        key = next((key for _, document in loaded.documents for key in SCENARIO_KEYS if document.find((key,))), None)
        lines = [*failures_yaml(*self, with_colours=key is None), *(f"  {line}\n" for line in self.record())]
        is_unchanged = [colour.place for colour in self.colours] == [colour.place for colour in loaded.topology.colours]
        if key is not None and not is_unchanged:
            lines[:0] = [f"{key}:\n", *(f"  {entry}\n" for entry in colour_entries(self.topology, self.colours))]
        return "".join(lines)

    def added_colours(self) -> list[str]:
        """Return the YAML entries of the colours that the file lacks."""
        return colour_entries(self.topology, [colour for colour in self.colours if colour.place is None])

    def recovery(self) -> list[str]:
        """Return the lines of the ``recovery`` entry, without its indentation."""
        return [line.removeprefix("  ") for line in "".join(recovery_yaml(*self)).rstrip("\n").split("\n")]

    def record(self) -> list[str]:
        """Return the lines of the ``planned`` entry, without its indentation."""
        return record_lines(self.topology, self.colours)


class ProofGuard:
    """The checks of one file that holds `data`, with the configuration that ``momlint check`` would use."""

    def __init__(self, file: str, data: bytes, reading: ReadingOptions) -> None:
        self._file = file
        self._data = data
        self._reading = reading

    @cached_property
    def is_proved(self) -> bool:
        """Return whether the file is proved before the plan."""
        return self._report(self._data).verdict.status is Status.PROVED

    def require_proof(self, changed: bytes) -> None:
        """Raise `UsageError` if the file is proved, but would not be with the content `changed`."""
        if not self.is_proved or (report := self._report(changed)).verdict.status is Status.PROVED:
            return
        findings = sorted(report.findings, key=lambda finding: finding.severity is not Severity.ERROR)
        reasons = (
            f": {finding.code} {finding.message}" for finding in findings if finding.severity is not Severity.NOTE
        )
        raise UsageError(
            f"{self._file}: nothing was changed, because the file is proved, and with the plan it would not be"
            f"{next(reasons, '')}; `momlint plan {shell_path(self._file)}` prints that plan"
        )

    def _report(self, data: bytes) -> Report:
        from momlint.run.checking import Run
        from momlint.run.options import Arguments

        # The solver only confirms what the graph engine finds.
        arguments = Arguments(["-"], engine="graph", stdin_filename=self._file, quiet=True, **self._reading._asdict())
        return Run(arguments).check(lambda: data)
