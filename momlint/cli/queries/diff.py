"""Implements ``momlint diff``: compares message flow in two versions of a topology or repository.

In a routed topology, a route *holds* in a scenario if its message arrives within its budgets, after any ``takeover``.
It is breaking if a route stops holding, or if a newly required route does not hold. ``diff`` also shows how the latency
or the hops of a route with a budget change.

``diff`` runs ``check`` on the new version, and also on the old one if the new one has a fault. For a topology file,
this decides the exit code at any size:

- 0 if the requirements hold, or fail as they did before.
- 1 if one starts to fail, or a new error stops its proof. Also if it fails another rule, on a further route, or under a
  further failure.
- 3 if ``check`` is undecided.

An old fault can hide a new one. If a requirement fails in both versions and has too many paths to list, ``diff`` is
therefore undecided. It still passes if the requirement is no stricter and the network is unchanged, or has only gained
missing links.

A removed ``takeover`` exempts routes, so ``check`` passes. ``diff`` always names it as a weaker promise. It is also
breaking if ``diff`` lists the paths under that failure.

``diff`` finds the effects of an edit on the running system in the same way as ``check --base``.
"""

from __future__ import annotations

import contextlib
import json
import os
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import cache, partial
from pathlib import Path
from typing import NamedTuple

from momlint.base.access import reason
from momlint.base.drives import relative_path
from momlint.base.errors import UsageError
from momlint.base.old_files import is_old, plain_name
from momlint.checking.base_revision import BaseCopy
from momlint.checking.results import FileResult, add_problem
from momlint.checking.units import files_of
from momlint.cli import exit_codes, topologies
from momlint.cli.console import Progress, refuse_input, write
from momlint.cli.queries.evaluating import reports_on
from momlint.cli.queries.large_tables import PairedSamples, Version
from momlint.deployments.changes.effects.check import ChangeEffects
from momlint.findings import Report, Severity
from momlint.findings.change_records import AppliedEffect, ChangedLine, ComparedClasses, Comparison, Review
from momlint.findings.verdict import State
from momlint.model.network.declared_facts import reading_all_grants
from momlint.model.opened import Opened
from momlint.model.topology import Topology as ResolvedTopology
from momlint.readers.inputs.discovery.discover import STDIN
from momlint.report import changes as routed_report
from momlint.report import review as review_report
from momlint.rules.analysers import complete
from momlint.run import settings
from momlint.run.checking import Opener
from momlint.run.options import ReadingOptions, comparison_arguments_of
from momlint.source.revisions.git import Revision, relative_name
from momlint.source.workspace import ReadTimeout, Workspace, attempt
from momlint.tools.diff.facts import FactLines, FactReview
from momlint.tools.diff.matching import RepositoryVersion, match
from momlint.tools.diff.review import related, review
from momlint.tools.flow.topology import OpenedTopology, topologies_of, unread_input


class DiffArguments(NamedTuple):
    """The arguments of ``momlint diff``."""

    paths: Sequence[str]
    base: str | None
    form: str
    topology: str | None
    output: str | None
    strict: bool
    reading: ReadingOptions
    colour: str | None = None
    message: str | None = None
    allow_empty: bool = False
    force: bool = False


def diff(arguments: DiffArguments) -> int:
    """Write the changes in message flow, and return the exit code."""
    form = settings.choice("--format", arguments.form, ("text", "json", "markdown"))
    refuse_input([("--output", arguments.output)], arguments.paths)
    with Progress() as progress:
        progress("reading both versions")
        old, new = _open_paths(arguments) if arguments.base is None else _open_revision(arguments, arguments.base)
        result, comparison = _compare(old, new, arguments, progress)
    for topology in (*old.topologies, *new.topologies):
        if arguments.topology is None or topology.is_called(arguments.topology):
            topologies.note_errors(topology)
    if comparison is not None:
        routed = {"text": routed_report.text, "json": routed_report.json_text, "markdown": routed_report.markdown}
        write(routed[form](comparison), arguments.output, force=arguments.force)
    else:
        general = {"text": review_report.text, "json": review_report.json_text, "markdown": review_report.markdown}
        write(general[form](result), arguments.output, force=arguments.force)
    if result.breaking:
        return exit_codes.FINDINGS
    strict = arguments.strict or settings.find(arguments.paths[-1] if arguments.paths else os.curdir).strict
    is_unproved = (comparison or result).incomplete or any(section.requirements for section in result.deployments)
    return exit_codes.UNDECIDED if result.undecided or (strict and is_unproved) else exit_codes.OK


class _Input(NamedTuple):
    """The old or new input of a comparison. `missing` describes input that is not available in it."""

    units: list[Opened]
    topologies: list[OpenedTopology]
    root: str
    reports: dict[OpenedTopology, Report]
    missing: Sequence[str] = ()
    #: What applying it does to a system that runs the old input.
    effects: Sequence[AppliedEffect] = ()
    classes: Sequence[ComparedClasses] = ()


def _open_both(old: Version, new: Version, arguments: DiffArguments) -> tuple[_Input, _Input]:
    """Open the old and the new version. Of a large table, both get the rows of the same topics."""

    def open_both(old_opener: Opener | None, new_opener: Opener | None) -> tuple[_Input, _Input]:
        after = _open(new, arguments, new_opener)
        with old.entered():
            try:
                return _open(old, arguments, old_opener, after), after
            except UsageError as error:
                if arguments.base is None:
                    raise
                raise UsageError(f"--base: in `{arguments.base}`: {error}") from error

    samples = PairedSamples(old, new)
    before, after = samples.opening(open_both)
    return before, after._replace(classes=samples.classes)


def _open(version: Version, arguments: DiffArguments, opener: Opener | None, new: _Input | None = None) -> _Input:
    """Open the new version, or else the one before `new`. Also check it, which may read the files again."""
    paths, root, reading, _ = version
    if not paths:
        return _Input([], [], root, {})
    run = topologies.run_of(paths, reading)
    with reading_all_grants():
        units = topologies.open_run(run, reading, allow_empty=True, opener=opener)
    if new is None or arguments.base is None:  # The files of a revision are copies.
        refuse_input([("--output", arguments.output)], [*run.inputs.option_files(), *topologies.input_files(units)])
    opened = topologies_of(units)
    for topology in opened:
        complete(topology.loaded)
    if arguments.message is not None or (new is not None and not _has_unproved(new)):
        return _Input(units, opened, root, {})
    # In one colour, the comparison of a routed topology follows every route itself.
    checked = [topology for topology in opened if topology.bridged or arguments.colour is None]
    reports = reports_on(checked, run.options, confirms=new is None)
    return _Input(units, opened, root, {topology: _about_delivery(report) for topology, report in reports.items()})


def _about_delivery(report: Report) -> Report:
    """Return a report in which no requirement fails for a duplicate. ``diff`` compares the duplicates itself."""
    requirements = tuple(entry.apart_from_duplicates() for entry in report.verdict.requirements)
    return replace(report, verdict=report.verdict._replace(requirements=requirements))


def _has_unproved(version: _Input) -> bool:
    """Return whether there is an error or an unproved requirement. Only then does the old version need a check."""
    for report in version.reports.values():
        verdict = report.verdict
        if report.summary.errors or any(entry.state is State.FAILS for entry in verdict.properties):
            return True
        if any(entry.state is not State.HOLDS for entry in verdict.requirements):
            return True
    return False


def _open_paths(arguments: DiffArguments) -> tuple[_Input, _Input]:
    if len(arguments.paths) != 2:
        raise UsageError("name two versions, as in `momlint diff OLD NEW`, or use `momlint diff --base GIT_REF [PATH]`")
    old_path, new_path = arguments.paths
    old_version = Version([old_path], topologies.shown(old_path), arguments.reading)
    new_version = Version([new_path], topologies.shown(new_path), arguments.reading)
    old, new = _open_both(old_version, new_version, arguments)
    for version, other in ((old, new), (new, old)):
        if not version.topologies and (version.units or not (other.topologies or _allows_empty(arguments))):
            raise topologies.nothing_found(version.root)
    if _may_have_effects(old, arguments):
        files = topologies.files_of(old.units)
        new = _with_effects(new, partial(effects_between, old_path, new_path, files, arguments.reading))
    return old, new


def _allows_empty(arguments: DiffArguments) -> bool:
    return arguments.allow_empty or settings.find(arguments.paths[-1] if arguments.paths else os.curdir).allow_empty


def _may_have_effects(old: _Input, arguments: DiffArguments) -> bool:
    return arguments.colour is None and arguments.message is None and any(unit.joined for unit in old.units)


def _with_effects(new: _Input, find: Callable[[], list[AppliedEffect]]) -> _Input:
    try:
        return new._replace(effects=find())
    except ReadTimeout as error:
        raise UsageError(f"{new.root}: {error}") from error


def _open_revision(arguments: DiffArguments, ref: str) -> tuple[_Input, _Input]:
    """Open the paths in a Git revision and in the work tree. A path may be missing from one of them."""
    from momlint.source.revisions.git import copy_of

    paths, reading = arguments.paths or [os.curdir], arguments.reading
    if STDIN in paths:
        raise UsageError("--base: standard input has no Git history; name a file or folder")
    with copy_of(ref, paths[0], reading.max_bytes) as revision:
        # Use the corresponding working folder, so that both versions have the same relative file names.
        root = os.curdir if revision.path_of(os.curdir) else str(revision.work_tree)
        folder = revision.path_of(root) or revision.folder
        folder.mkdir(parents=True, exist_ok=True)
        old_paths = []
        for path in paths:
            copy = revision.path_of(path)
            if copy is None:
                raise UsageError(f"--base: {path} is outside the repository {revision.work_tree}")
            if _exists(str(copy)):
                old_paths.append(relative_path(copy, folder))
            elif not _exists(path):
                raise UsageError(f"{path}: no such file or folder")

        def former(path: str) -> str:
            copy = revision.path_of(path)
            return str(copy) if copy is not None and copy.exists() else os.path.abspath(path)

        old_root = reading.root and str(revision.path_of(reading.root) or revision.folder)
        old_reading = reading._replace(
            root=old_root, var_file=[*map(former, reading.var_file)], values=[*map(former, reading.values)]
        )
        old_version = Version(old_paths, os.curdir, old_reading, folder)
        old, new = _open_both(old_version, Version([*filter(_exists, paths)], root, reading), arguments)
        if _may_have_effects(old, arguments):
            files = [os.path.join(root, file) for file in topologies.files_of(old.units)]
            new = _with_effects(new, partial(effects_since, revision, paths, files, reading))
    if not old.topologies and not new.topologies and not _allows_empty(arguments):
        raise topologies.nothing_found(paths[0])
    folders = {parent for file in topologies.files_of(new.units) for parent in Path(file).resolve().parents}
    missing = [
        f"{relative_path(submodule)}: submodules are not read"
        for submodule in revision.submodules
        if submodule in folders
    ]
    return old._replace(missing=missing), new


def _exists(path: str) -> bool:
    """Return whether a path exists or, as a glob, matches anything."""
    import glob

    return os.path.lexists(path) or any(glob.iglob(path, recursive=True))


def _compare(
    old: _Input, new: _Input, arguments: DiffArguments, progress: Callable[[str], None]
) -> tuple[Review, Comparison | None]:
    """Compare the selected deployments. Two single routed topologies also give a `Comparison`."""
    name, colour = arguments.topology, arguments.colour
    olds, news = old.topologies, new.topologies
    versions = RepositoryVersion(olds, old.root), RepositoryVersion(news, new.root)
    matches = match(*versions)
    if name is not None:
        named = topologies.called([*olds, *news], name, new.root)
        selected = {topology for group in related([*olds, *news], matches) if {*group} & {*named} for topology in group}
        olds, news = (
            [topology for topology in olds if topology in selected],
            [topology for topology in news if topology in selected],
        )
    message = None
    if arguments.message is not None:
        from momlint.cli.queries.content import read_message

        olds, news = ([topology for topology in version if topology.loaded.content] for version in (olds, news))
        if not olds and not news:
            raise UsageError("--message does not apply here, because these brokers do not forward by content")
        message = json.dumps(read_message(arguments.message, arguments.reading.max_bytes), ensure_ascii=False)
    if colour is not None:
        colours = [
            scenario.name
            for topology in news
            if topology.topology.colours_declared
            for scenario in topology.topology.colours
        ]
        if colour not in colours:
            raise UsageError(
                f"--scenario: the new version has no scenario `{colour}`{settings.did_you_mean(colour, colours)}"
            )
    before, after = [*old.missing, *unread_input(old.units, olds)], unread_input(new.units, news)
    incomplete = [*after, *(f"{gap} (old version)" for gap in before if gap not in after)]
    reports = old.reports | new.reports
    if len(olds) == len(news) == 1:
        if olds[0].bridged != news[0].bridged:
            raise UsageError("a bridged topology cannot be compared with a routed one")
        if not olds[0].bridged:
            pair = olds[0], news[0]
            result = review(olds, news, {pair: matches.get(pair, {})}, progress, colour, reports=reports)
            return result, _only_comparison(result, incomplete)
    facts = FactReview(
        old.units, new.units, FactLines(*versions), _unread_line_test(old, new, arguments.reading.max_bytes)
    )
    result = review(
        olds,
        news,
        matches,
        progress,
        colour,
        working=_working,
        message=message,
        reports=reports,
        facts=facts if colour is None and message is None else None,
    )
    for file, number, is_in_old in dict.fromkeys(facts.uncompared):
        if not any(entry.startswith(f"{file}:{number}: ") for entry in incomplete):
            remark = " (old version)" if is_in_old else ""
            incomplete.append(f"{file}:{number}: only one version shows what this input declares{remark}")
    effects = [*new.effects]
    if name is not None:
        files = {*map(os.path.abspath, topologies.files_of([topology.opened for topology in (*olds, *news)]))}
        effects = [effect for effect in effects if os.path.abspath(effect.line.file) in files]
    return replace(result, incomplete=incomplete, effects=effects, classes=[*new.classes]), None


def _only_comparison(result: Review, incomplete: Sequence[str]) -> Comparison:
    """Return the comparison of a review's one routed topology, with the rest of that review."""
    (section,) = result.deployments
    (compared,) = section.routed
    return replace(
        compared,
        incomplete=tuple(incomplete),
        requirements=section.requirements,
        promises=section.promises,
        entries=section.entries,
        undecided=result.undecided,
    )


def _unread_line_test(old: _Input, new: _Input, max_bytes: int) -> Callable[[ChangedLine], bool]:
    """Return a test for whether a line of the old version is now in a file that no deployment reads."""
    read = {os.path.abspath(file) for file in topologies.files_of(new.units)}

    @cache
    def unread_lines(file: str) -> set[str]:
        path = Path(os.path.abspath(os.path.join(new.root, relative_path(file, old.root))))
        if str(path) in read or not path.is_file():
            return set()
        try:
            with path.open(encoding="utf-8", errors="replace") as stream:
                return {line.strip() for line in stream.read(max_bytes).splitlines()}
        except OSError as error:
            raise UsageError(f"{file}: {reason(error)}") from error

    def is_unread(line: ChangedLine) -> bool:
        lines = unread_lines(line.file)
        texts = (topology.lines_of(line.file)[line.number - 1 : line.number] for topology in old.topologies)
        return bool(lines) and any(text[0].strip() in lines for text in texts if text)

    return is_unread


def _working(topology: OpenedTopology) -> ResolvedTopology:
    from momlint.checking.broken_links import without_broken_links

    return without_broken_links(topology.loaded)[0]


def effects_between(old: str, new: str, old_files: Sequence[str], reading: ReadingOptions) -> list[AppliedEffect]:
    """Return the effects of replacing a folder, or a file with one of the same name. Other paths have none."""
    if os.path.isdir(old) and os.path.isdir(new):
        path = os.curdir
    elif os.path.isfile(old) and os.path.isfile(new) and os.path.basename(old) == os.path.basename(new):
        path, old, new = os.path.basename(new), os.path.dirname(old) or os.curdir, os.path.dirname(new) or os.curdir
    else:
        return []
    revision = Revision(work_tree=Path(new).resolve(), folder=Path(old).resolve(), submodules=[])
    names = [os.path.relpath(file, old) for file in old_files]
    reading = reading._replace(
        root=reading.root and os.path.abspath(reading.root),
        var_file=[*map(os.path.abspath, reading.var_file)],
        values=[*map(os.path.abspath, reading.values)],
    )
    with contextlib.chdir(new):
        effects = effects_since(revision, [path], names, reading)
    return [_in_folder(effect, old if effect.line.is_old else new) for effect in effects]


def effects_since(
    revision: Revision, paths: Sequence[str], old_files: Sequence[str], reading: ReadingOptions
) -> list[AppliedEffect]:
    """Return the effects of the edits at some paths. `old_files` are those that the revision's deployments read.

    Raise `ReadTimeout`.
    """
    paths = [*map(relative_name, paths)]
    run = topologies.run_of(paths, reading)
    with run.inputs.reading():
        units, workspace = run.inputs.units(), run.options.workspace()
        arguments = comparison_arguments_of(run.arguments)
        base = BaseCopy(revision, arguments, workspace)
        base.search(paths, (), arguments)
        used = (file for unit in units for file in files_of(unit, workspace))
        files = {*map(relative_name, (*old_files, *used, *base.kinds, *run.inputs.kinds))}
        with base.entered():
            former = {file: _content(file, base.workspace) for file in files}
        edited = {file for file in files if _content(file, workspace) != former[file]}
        if not edited:
            return []
        effects = ChangeEffects(base, edited, run.inputs.kinds, units, workspace)
        workspace.in_time(effects.compare, len(files) * 10)
        problems = workspace.in_time(partial(effects.problems, designs=()), len(files) * 10)
        result = FileResult()
        for problem in problems:
            add_problem(result, problem, min(edited), run.options)
    return [
        AppliedEffect(
            effect=str(problem.data["effect"]),
            breaking=finding.severity is Severity.ERROR,
            code=finding.code,
            name=str(problem.data["name"]),
            address=str(problem.data["address"]),
            message=str(finding.message),
            help=str(finding.help),
            line=ChangedLine(plain_name(finding.file), finding.span.start.line, is_old(finding.file)),
        )
        for problem, finding in zip(problems, result.findings, strict=True)
        if "effect" in problem.data and "fields" not in problem.data  # A field without a rule has no effect to list.
    ]


def _content(file: str, workspace: Workspace) -> bytes | None:
    return attempt(partial(workspace.access(file).read, file))


def _in_folder(effect: AppliedEffect, folder: str) -> AppliedEffect:
    return effect._replace(line=effect.line._replace(file=os.path.normpath(os.path.join(folder, effect.line.file))))
