"""Runs one check: validates the arguments, finds the inputs, and passes their units to `momlint.checking`.

Start with `Run`. A command that needs only the topologies, such as ``inspect``, passes it to `open_units` instead.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from contextlib import AbstractContextManager, contextmanager
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, TypeAlias

from momlint.base.access import reason
from momlint.base.errors import UsageError
from momlint.base.phrasing import phrase
from momlint.base.spreading import workers_allowed
from momlint.base.tracing import STORE
from momlint.findings import OWN_FAULT
from momlint.findings.baseline import NEVER, Baseline, of_findings
from momlint.findings.verdict import Status
from momlint.model.units import file_count, first_file
from momlint.readers.inputs.discovery import discover
from momlint.readers.inputs.discovery.discover import STDIN
from momlint.run.inputs import Inputs, closed_link_results, uncompared_results
from momlint.run.options import (
    Arguments,
    build_options,
    comparison_arguments_of,
    config_of,
    require_no_file,
    runner_options_of,
    tables_of,
)
from momlint.source.workspace import ReadTimeout

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from pyspark.sql import DataFrame, SparkSession

    from momlint.checking import FileResult, Options, Unit
    from momlint.checking.pipeline import Finish
    from momlint.comparison.comparing import BaseComparison
    from momlint.findings import Finding, Report
    from momlint.findings.settings import Setting
    from momlint.model.opened import Opened
    from momlint.run.cache.results import RunCache, UnitCache
    from momlint.run.settings import Config


#: Opens a topology file. The second argument opens all of it, within the time limit.
Opener: TypeAlias = "Callable[[str, Callable[[], Opened]], Opened]"


def _discard(_: str) -> None:
    """Ignore a note or a progress message."""


class Run:
    """The validated `settings` of one run, and its `inputs`. The constructor raises `UsageError` for bad arguments.

    `note` receives remarks for the user. `spark` is the session for ``--runner spark``, and `tables` has its
    DataFrames. For `owns`, see `Inputs`.
    """

    def __init__(
        self,
        arguments: Arguments,
        note: Callable[[str], None] = _discard,
        settings: Config | None = None,
        cache: RunCache | None = None,
        spark: SparkSession | None = None,
        owns: Callable[[str], bool] = lambda _: True,
        tables: Mapping[str, DataFrame | str] | None = None,
    ) -> None:
        from momlint.findings.catalogue import rule_names

        self._tables = tables or tables_of(arguments.table)
        if self._tables:
            require_no_file(arguments)
        self._base: BaseComparison | None = None
        if arguments.base is not None:
            from momlint.comparison import comparing

            self._base = comparing.BaseComparison(comparison_arguments_of(arguments), arguments.base, note, owns)
            arguments = arguments._replace(paths=self._base.arguments.paths)
        self.arguments = arguments
        self.settings = settings or config_of(arguments)
        options = build_options(arguments, self.settings, rule_names())
        self._runner = runner_options_of(arguments, options.jobs)
        if self._runner is not None:
            self._runner = replace(self._runner, session=spark)
        self._note = note
        self._cache = cache
        self.inputs = Inputs(arguments, self.settings, options, note=note, cache=cache, base=self._base, owns=owns)

    @property
    def options(self) -> Options:
        """Return the options for reading and checking the inputs."""
        return self.inputs.options

    def check(
        self,
        read_stdin: Callable[[], bytes] | None = None,
        progress: Callable[[str], None] = _discard,
        *,
        finds_root_causes: bool = True,
        baseline: Baseline | None = None,
        design_settings: Collection[Setting] | None = None,
    ) -> Report:
        """Check the inputs, in this process or with the requested workers. The keywords replace those of `options`."""
        from momlint.checking import lint_units

        inputs = self.inputs
        read_stdin = read_stdin and inputs.take_piped_packaging(read_stdin)
        prepare = partial(
            self._prepared,
            progress=progress,
            finds_root_causes=finds_root_causes,
            baseline=baseline,
            design_settings=design_settings,
        )
        with inputs.reading(), self._reusing_steps():
            if self._runner is None:
                units = inputs.units(supplements=True, compares_written_folders=True)
                with prepare(units) as (options, finish):
                    stored = self._stored_results(units, options)
                    report = lint_units(units, options, read_stdin, progress, stored, finish)
            else:
                from momlint.run.parallel import lint_on_workers

                report = lint_on_workers(
                    inputs,
                    self._runner,
                    tables=self._tables,
                    prepare=prepare,
                    read_stdin=read_stdin,
                    progress=progress,
                    note=self._note,
                )
        _add_failures(report, inputs.failures)
        return report

    @contextmanager
    def _prepared(
        self,
        units: Sequence[Unit],
        *,
        progress: Callable[[str], None],
        finds_root_causes: bool,
        baseline: Baseline | None,
        design_settings: Collection[Setting] | None,
    ) -> Iterator[tuple[Options, Finish]]:
        """Yield the options of one check, and the function that builds its report. ``--base`` affects both."""
        from momlint.checking import merge

        inputs, base = self.inputs, self._base
        options = replace(
            inputs.options,
            finds_root_causes=finds_root_causes,
            compares_written_folders=True,
            design_settings=design_settings,
        )
        if baseline is not None:
            options = replace(options, baseline=baseline)
        unchecked = [
            *closed_link_results(inputs.closed_links, inputs.kinds, options),
            *uncompared_results(inputs.kinds, inputs.all_units, units, options),
        ]
        has_topologies = any(isinstance(unit, str) or unit.described_by for unit in units)

        def completed(results: Iterable[FileResult]) -> list[FileResult]:
            if has_topologies:
                from momlint.run.joined_designs import missing_entries, with_missing_entries

                results = with_missing_entries(results, missing_entries(units, options), options)
            return [*results, *unchecked]

        if base is None or inputs.timed_out is not None:
            yield options, lambda results, options: merge(completed(results), options)
            return
        progress("comparing with the base")
        with base.comparing(inputs.kinds, inputs.all_units, options):
            inputs.failures = [failure for failure in inputs.failures if not base.explains(failure)]
            options = replace(options, edited_topologies=base.edited_topologies(options))
            yield options, lambda results, options: base.merge(completed(results), options)

    @contextmanager
    def _reusing_steps(self) -> Iterator[None]:
        """Let the block use the stored results of reading steps, if the run has a cache."""
        token = STORE.set(partial(self._cache.table, self.options.workspace()) if self._cache else None)
        try:
            yield
        finally:
            STORE.reset(token)

    def _stored_results(self, units: Sequence[Unit], options: Options) -> UnitCache | None:
        """Return the stored results of the units. The stored output of the whole run already covers a single one."""
        if self._cache is None or len(units) < (2 if self._base is None else 1):
            return None
        from momlint.run.cache.results import UnitCache

        return UnitCache(self._cache.table(options.workspace()), options)

    def on_all_cores(self) -> AbstractContextManager[None]:
        """Return a context in which long work moves to copies of this process, as far as ``jobs`` allows."""
        if self.options.certificate_folder is not None:
            return workers_allowed(1)  # The checks write to one folder.
        is_stated = self.arguments.jobs is not None or self.settings.jobs is not None
        return workers_allowed(self.options.jobs if is_stated else None)


def open_units(
    run: Run, read_stdin: Callable[[], bytes], *, remainders: bool = False, opener: Opener | None = None
) -> list[Opened]:
    """Open each deployment or topology that is not included in another one.

    Add those that cannot be read to `Inputs.failures`. See `momlint.readers.inputs.census` for `remainders`.
    """
    from momlint.model.opened import without_included

    with run.inputs.reading():
        return without_included(_open_each(run, read_stdin, opener, remainders=remainders))


def _open_each(run: Run, read_stdin: Callable[[], bytes], opener: Opener | None, *, remainders: bool) -> list[Opened]:
    from momlint.checking.reading import open_unit  # The hook loads no parser if no changed file matters.

    read_stdin = run.inputs.take_piped_packaging(read_stdin)
    options, opened = run.options, []
    for unit in run.inputs.units(supplements=remainders):
        if not isinstance(unit, str) and unit.is_supplement:
            continue
        workspace = options.workspace({options.stdin_name: read_stdin()} if unit == STDIN else None)
        try:
            read = partial(open_unit, options.stdin_name if unit == STDIN else unit, workspace)
            in_time = partial(workspace.in_time, read, file_count(unit))
            opened.append(opener(unit, in_time) if opener and isinstance(unit, str) and unit != STDIN else in_time())
        except OSError as error:
            run.inputs.failures.append(phrase("input-failed", file=first_file(unit), why=reason(error)))
        except ReadTimeout as error:
            run.inputs.failures.append(f"{first_file(unit)}: {error}")
    return opened


def _add_failures(report: Report, failures: Sequence[str]) -> None:
    """Add the paths that could not be found or read. A verdict that omits some files is incomplete."""
    report.failures[:0] = failures
    report.summary.complete &= all(map(discover.is_nothing_found, failures))
    if not report.summary.complete and report.verdict.status in (Status.PROVED, Status.NOTHING_TO_PROVE):
        report.verdict = report.verdict._replace(status=Status.INCOMPLETE)


def inventory_run(arguments: Arguments, note: Callable[[str], None] = _discard) -> Run:
    """Return the run for an inventory, which lists every finding, also those that a baseline hides."""
    return Run(arguments, note, config_of(arguments)._replace(baseline=None, jobs=None))


def baseline_run(arguments: Arguments, note: Callable[[str], None]) -> Run:
    """Return the run for a new baseline, which ignores the configured one."""
    return Run(arguments, note, config_of(arguments)._replace(baseline=None))


def all_findings(run: Run, folder: str, progress: Callable[[str], None]) -> Report:
    """Return a report whose `known` list has everything that a baseline in `folder` needs.

    A finding can supersede others, which appear once it is in the baseline, so this repeats the check until nothing is
    new. Raise `UsageError` if an input cannot be read.
    """
    if discover.STDIN in run.inputs.files:
        raise UsageError("a baseline cannot refer to standard input; name files or folders")
    findings: list[Finding] = []
    baseline = None
    while True:
        report = run.check(progress=progress, finds_root_causes=False, baseline=baseline)
        if report.failures:
            raise UsageError(*report.failures)
        for finding in report.findings:
            if finding.code == OWN_FAULT:
                raise UsageError(f"{finding.file}: {finding.message}", finding.help)
        if all(finding.code in NEVER for finding in report.findings):
            return report
        findings += (repeat for finding in report.findings for repeat in (finding, *finding.repeats))
        baseline = of_findings(findings, folder)
