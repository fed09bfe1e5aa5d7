"""Validates the arguments of a run, and merges them with the settings file into the `Options` of a check.

`Arguments` holds what the command line or the Python API has given, and `options_of` converts it. `ReadingOptions` has
the options that control reading, such as ``--root``, ``--var`` and ``--render``.
"""

from __future__ import annotations

import os
from collections.abc import Sequence
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.access import (
    MAX_MEGABYTES,
    MEGABYTE,
    Access,
    configured_folder,
    read_regular,
    reason,
    within_work_tree,
    work_tree_of,
)
from momlint.base.drives import relative_path
from momlint.base.errors import UsageError
from momlint.base.jobs import parse_jobs
from momlint.base.variable_scopes import MARK
from momlint.readers.inputs.discovery import discover
from momlint.run import settings as config
from momlint.source.workspace import RENDER_SECONDS, RenderSettings, Workspace

if TYPE_CHECKING:
    from collections.abc import Callable

    from momlint.checking import Options
    from momlint.checking.base_revision import ComparisonArguments, GateSettings, ReadingSettings
    from momlint.findings.baseline import Baseline
    from momlint.findings.catalogue import RuleName
    from momlint.model.custom_rules.records import CustomRule
    from momlint.run.settings import Config, EngineName
    from momlint.run.workers.choose import RunnerOptions


#: The smallest memory limit, in MiB, that fits momlint's own imports.
LEAST_MEMORY = 512

#: The allowed range of each ``--bound`` value. Larger searches take too long.
_BOUNDS = {
    "events": (1, 6),
    "publishers": (1, 6),
    "crashes": (0, 6),
    "brokers": (2, 6),
    "failures": (1, 4),
    "losses": (0, 4),
}

#: The upper limit of ``--max-file-mb``. A larger file would not fit in memory once parsed.
LARGEST_FILE = 100_000


class Arguments(NamedTuple):
    """The arguments of ``check``. `None` means that an option was not given."""

    paths: Sequence[str]
    engine: str | None = None
    nusmv: str | None = None
    solver: str | None = None
    select: Sequence[str] = ()
    ignore: Sequence[str] = ()
    exclude: Sequence[str] = ()
    format: str | None = None
    output: str | None = None
    fail_on: str | None = None
    timeout: float | None = None
    bound: str | None = None
    protocol: bool = False
    spark: str | None = None
    spark_conf: Sequence[str] = ()
    table: Sequence[str] = ()
    runner: str | None = None
    shard_seconds: float | None = None
    shard_memory: int | None = None
    jobs: str | None = None
    config: str | None = None
    explain_transients: bool = False
    report: Sequence[str] = ()
    coverage: bool = False
    certificate: str | None = None
    quiet: bool = False
    root: str | None = None
    max_file_mb: int | None = None
    force_exclude: bool = False
    inputs_only: bool = False
    notes: str | None = None
    baseline: str | None = None
    stdin_filename: str | None = None
    statistics: bool = False
    watch: bool = False
    also: Sequence[str] = ()
    strict: bool = False
    var: Sequence[str] = ()
    var_file: Sequence[str] = ()
    render: bool | None = None
    values: Sequence[str] = ()
    changed: bool = False
    no_respect_gitignore: bool = False
    allow_empty: bool = False
    fix: bool = False
    diff: bool = False
    cache_dir: str | None = None
    no_cache: bool = False
    deletions: bool = False
    base: str | None = None
    verbose: bool = False
    force: bool = False


class ReadingOptions(NamedTuple):
    """The reading options as given on the command line. The methods raise `UsageError` for invalid values."""

    root: str | None = None
    max_file_mb: int | None = None
    var: Sequence[str] = ()
    var_file: Sequence[str] = ()
    render: bool | None = None
    values: Sequence[str] = ()

    @property
    def max_bytes(self) -> int:
        """Return the size limit of one file, in bytes."""
        if self.max_file_mb is not None and not 1 <= self.max_file_mb <= LARGEST_FILE:
            raise UsageError(f"--max-file-mb must be from 1 to {LARGEST_FILE:,}, not {self.max_file_mb}")
        return (self.max_file_mb or MAX_MEGABYTES) * MEGABYTE

    def root_or(self, otherwise: str | None) -> str | None:
        """Return the ``--root`` folder, or `otherwise` if the option was not given."""
        if self.root is None:
            return otherwise
        if not os.path.isdir(self.root):
            raise UsageError(f"--root: there is no folder {self.root}")
        return self.root

    def access(self, file: str) -> Access:
        """Return the read access of a topology file: ``--root``, its configuration's folder, or else its own folder."""
        folder = configured_folder(file)
        return Access.of(file, self.root_or(folder and within_work_tree(folder, file)), self.max_bytes)


def options_of(arguments: Arguments) -> Options:
    """Return the check options from `arguments` and the configuration file. Raise `UsageError` if either is invalid."""
    from momlint.findings.catalogue import rule_names

    return build_options(arguments, config_of(arguments), rule_names())


def config_of(arguments: Arguments) -> Config:
    """Load the ``--config`` file, or else the configuration nearest to the first path."""
    named, stdin_filename, paths = arguments.config, arguments.stdin_filename, paths_of(arguments)
    if named is not None:
        return config.load(named)
    if arguments.changed:
        # A fragment is not recognised as an input, but needs the same configuration as the file that includes it.
        paths = discover.discover(paths, inputs_only=True, root=arguments.root or os.curdir).files or paths
        return next((settings for settings in map(config.find, paths) if settings.file is not None), config.Config())
    if paths[0] == discover.STDIN:
        return config.find(stdin_filename or ".")
    return config.find(paths[0])


def _configured_root(arguments: Arguments, settings: Config) -> str | None:
    """Return the folder of the settings file. It widens the root no further than the Git work tree of the inputs."""
    if settings.file is None:
        return None
    paths = [
        (arguments.stdin_filename or os.curdir) if path == discover.STDIN else path for path in paths_of(arguments)
    ]
    roots = {within_work_tree(settings.base, path) for path in paths}
    if len(roots) == 1:
        return roots.pop()
    # Without a root, each of several work trees is the root of its own files.
    return settings.base if settings.base in roots else None


def build_options(arguments: Arguments, settings: Config, rules: Sequence[RuleName]) -> Options:
    """Validate and merge the arguments and the configuration. The arguments take precedence."""
    from momlint.checking import Options

    if arguments.timeout is not None and not 0 < arguments.timeout < float("inf"):
        raise UsageError(f"--timeout must be a number of seconds above 0, not {arguments.timeout}")
    policies = policies_of(settings)
    codes = [*(rule.code for rule in rules), *(policy.code for policy in policies)]
    ids = {**{rule.id: rule.code for rule in rules}, **{policy.rule.id: policy.code for policy in policies}}

    def selectors(words: Sequence[str] | None, source: str) -> tuple[str, ...]:
        return tuple(config.selector_for(word, codes, ids, source) for word in words or ())

    where = settings.file or "configuration"
    select = selectors(config.split_codes(arguments.select), "--select")
    ignore = selectors(config.split_codes(arguments.ignore), "--ignore")
    configured_select = selectors(settings.select, f"{where}: select")
    configured_ignore = selectors(settings.ignore, f"{where}: ignore")
    extend_select = selectors(settings.extend_select, f"{where}: extend-select")
    extend_ignore = selectors(settings.extend_ignore, f"{where}: extend-ignore")
    severities = tuple(
        (config.selector_for(word, codes, ids, f"{where}: severity"), severity) for word, severity in settings.severity
    )
    per_file_ignores = {
        pattern: selectors(ignored, f"{where}: per-file-ignores: {pattern}")
        for pattern, ignored in settings.per_file_ignores
    }
    reading = ReadingOptions(arguments.root, arguments.max_file_mb)
    engine: EngineName = config.choice("--engine", arguments.engine or settings.engine or "auto", config.ENGINES)
    timeout = arguments.timeout if arguments.timeout is not None else settings.timeout
    render = _render_settings(arguments, settings, timeout)
    return Options(
        engine=engine,
        nusmv=_nusmv(engine, arguments.nusmv),
        solver=_solver(engine, arguments.solver, settings),
        select=config.selected(select or configured_select, extend_select, codes),
        ignore=(*(ignore or configured_ignore), *extend_ignore),
        timeout=timeout,
        bound=_bound(arguments.bound if arguments.bound is not None else settings.bound),
        protocol=arguments.protocol or bool(settings.protocol),
        jobs=parse_jobs("--jobs", arguments.jobs) if arguments.jobs is not None else _at_most_auto(settings.jobs or 1),
        per_file_ignores=per_file_ignores,
        base=settings.base,
        root=reading.root_or(_configured_root(arguments, settings)),
        max_bytes=reading.max_bytes,
        sections=_sections(arguments),
        certificate_folder=os.path.dirname(arguments.certificate) if arguments.certificate is not None else None,
        baseline=_baseline(arguments, settings),
        severities=severities,
        stdin_name=_stdin_name(arguments),
        policies=policies,
        folders=(os.curdir,) if arguments.changed else tuple(filter(os.path.isdir, paths_of(arguments))),
        variables=variables_of(settings, arguments.var_file, arguments.var),
        exclude=_exclusion_patterns(arguments.exclude, settings),
        gitignore=settings.respect_gitignore and not arguments.no_respect_gitignore,
        images=settings.images,
        named=_named_beside_folders(arguments),
        render=render,
        values=_values_files(arguments, render),
        strict=arguments.strict or bool(settings.strict),
    )


def _named_beside_folders(arguments: Arguments) -> tuple[str, ...]:
    """Return the files that a run names although it also searches a folder."""
    paths = paths_of(arguments)
    if arguments.changed or not any(map(os.path.isdir, paths)):
        return ()
    return tuple(os.path.normpath(path) for path in paths if os.path.isfile(path))


def comparison_arguments_of(arguments: Arguments) -> ComparisonArguments:
    """Return the arguments that a comparison with another revision uses."""
    from momlint.checking.base_revision import ComparisonArguments

    return ComparisonArguments(
        paths=paths_of(arguments),
        base=arguments.base,
        changed=arguments.changed,
        inputs_only=arguments.inputs_only,
        force_exclude=arguments.force_exclude,
        values=arguments.values,
        var=arguments.var,
        var_file=arguments.var_file,
        read_variables=lambda files: variables_of(config.Config(), files, ()),
        config=arguments.config,
        read_settings=partial(_reading_settings, arguments),
        read_gate=partial(_gate_settings, arguments),
    )


def _reading_settings(arguments: Arguments, paths: Sequence[str], path_of: Callable[[str], str]) -> ReadingSettings:
    from momlint.checking.base_revision import ReadingSettings

    settings = config_of(arguments._replace(paths=paths, config=arguments.config and path_of(arguments.config)))
    variables = variables_of(settings, [*map(path_of, arguments.var_file)], arguments.var)
    return ReadingSettings(variables, settings.images, _exclusion_patterns(arguments.exclude, settings))


def _gate_settings(arguments: Arguments, paths: Sequence[str], path_of: Callable[[str], str]) -> GateSettings:
    from momlint.checking.base_revision import GateSettings
    from momlint.findings import Severity
    from momlint.findings.catalogue import rule_names

    settings = config_of(arguments._replace(paths=paths, config=arguments.config and path_of(arguments.config)))
    own = Arguments(paths, select=arguments.select, ignore=arguments.ignore, render=False)
    if arguments.baseline is not None and os.path.isfile(arguments.baseline):
        own = own._replace(baseline=arguments.baseline)
    options = build_options(own, settings._replace(engine=None, solver=None), rule_names())
    return GateSettings(
        file=settings.file,
        fail_on=arguments.fail_on or settings.fail_on or "error",
        select=options.select,
        ignore=options.ignore,
        per_file_ignores=options.per_file_ignores,
        severities=options.severities,
        baseline=options.baseline,
        baseline_file=baseline_path(own, settings),
        custom_rules=frozenset(policy.code for policy in options.policies if policy.rule.severity is Severity.ERROR),
    )


def runner_options_of(arguments: Arguments, jobs: int) -> RunnerOptions | None:
    """Return the options for parallel workers, or None if the check runs in this process."""
    seconds, memory = arguments.shard_seconds, arguments.shard_memory
    if seconds is not None and not 0 < seconds < float("inf"):
        raise UsageError(f"--shard-seconds must be a number of seconds above 0, not {seconds}")
    if memory is not None and memory < LEAST_MEMORY:
        raise UsageError(f"--shard-memory must be at least {LEAST_MEMORY} (MiB), not {memory}")
    runner = (
        None if arguments.runner is None else config.choice("--runner", arguments.runner, ("auto", "process", "spark"))
    )
    if arguments.table:
        if runner == "process":
            raise UsageError("--table needs Spark; remove `--runner process`")
        runner = "spark"
    if arguments.spark is not None and runner == "process":
        raise UsageError("--spark needs --runner auto or spark, not process")

    conf = settings_of(arguments.spark_conf)
    if conf and arguments.spark is None and runner != "spark":
        raise UsageError("--spark-conf needs --spark or --runner spark")
    if runner is None and arguments.spark is None and seconds is None and memory is None and jobs == 1:
        return None
    from momlint.run.workers.choose import RunnerOptions

    requested_jobs = jobs if jobs > 1 or arguments.jobs is not None else None
    if runner is None and arguments.spark is None:
        requested_jobs = jobs
    return RunnerOptions(
        runner,
        master=arguments.spark,
        jobs=requested_jobs,
        seconds=seconds,
        memory=None if memory is None else memory << 20,
        conf=conf,
    )


def settings_of(conf: Sequence[str]) -> dict[str, str]:
    """Parse the ``--spark-conf KEY=VALUE`` arguments. Raise `UsageError` if one is malformed."""
    properties = {}
    for setting in conf:
        key, equals, value = setting.partition("=")
        if not equals or not key:
            raise UsageError(f"--spark-conf: `{setting}` is not KEY=VALUE")
        properties[key] = value
    return properties


def tables_of(assignments: Sequence[str]) -> dict[str, str]:
    """Parse the ``--table FILE=TABLE`` arguments. Raise `UsageError` if one is malformed."""
    tables = {}
    for assignment in assignments:
        file, _, table = assignment.rpartition("=")  # The path of a partition has `=` too.
        if not file or not table:
            raise UsageError("--table takes FILE=TABLE, as in `--table topics.csv=registry.topics`")
        if file in tables:
            raise UsageError(f"the table `{file}` is replaced twice")
        tables[file] = table
    return tables


def require_no_file(arguments: Arguments) -> None:
    """Raise `UsageError` if a run whose tables come from Spark has an option that needs their files."""
    if arguments.base is not None or arguments.certificate or arguments.fix or arguments.diff:
        raise UsageError("a table of Spark cannot be used with --base, --certificate or --fix, which need its file")


def policies_of(settings: Config) -> tuple[CustomRule, ...]:
    """Load the custom rules that the configuration names. Raise `UsageError` if one is invalid."""
    if not settings.rules:
        return ()
    from momlint.model.custom_rules.read import read_policies

    return read_policies(settings.rules, settings.base, settings.file or "configuration")


def baseline_path(arguments: Arguments, settings: Config) -> str | None:
    """Return the path of the baseline file, or None if no baseline is used."""
    if arguments.baseline is not None or settings.baseline is None:
        return arguments.baseline
    return os.path.normpath(os.path.join(relative_path(settings.base), settings.baseline))


def exclusion(patterns: Sequence[str], settings: Config) -> Callable[[str], bool]:
    """Return a function that tests whether ``--exclude`` or the configuration excludes a path."""
    return Workspace(exclude=_exclusion_patterns(patterns, settings)).excludes


def _exclusion_patterns(patterns: Sequence[str], settings: Config) -> tuple[tuple[str, str], ...]:
    from_options = [(pattern, os.curdir) for word in patterns for pattern in word.split(",") if pattern]
    return (*from_options, *((pattern, settings.base) for pattern in settings.exclude))


def _bound(text: str | None) -> tuple[tuple[str, int], ...]:
    """Parse search bounds such as ``events=4,crashes=2``. Raise `UsageError` if they are invalid."""
    if text is None:
        return ()
    bounds: dict[str, int] = {}
    for part in text.split(","):
        name, equals, number = (word.strip() for word in part.partition("="))
        if name not in _BOUNDS or not equals:
            names = ", ".join(f"{name}=N" for name in _BOUNDS)
            raise UsageError(f"--bound takes {names}, joined by commas, not {part.strip()!r}")
        least, most = _BOUNDS[name]
        # `isdigit` alone accepts characters such as "²", and `int` refuses these and very long numbers.
        if not (number.isascii() and number.isdigit() and len(number) < 9 and least <= int(number) <= most):
            raise UsageError(f"--bound: {name} must be a number from {least} to {most}, not {number!r}")
        bounds[name] = int(number)
    return tuple(bounds.items())


def _stdin_name(arguments: Arguments) -> str:
    from momlint.checking import STDIN

    name = arguments.stdin_filename
    return STDIN if name is None else name.replace(os.sep, "/")


def _baseline(arguments: Arguments, settings: Config) -> Baseline:
    """Load the baseline. A configuration file is untrusted, so it may only name a baseline below its own folder."""
    from momlint.findings import baseline

    path = baseline_path(arguments, settings)
    if path is None:
        return baseline.Baseline()
    if arguments.baseline is not None:
        return baseline.read(path)
    return baseline.read(path, Access(settings.base), f"{settings.file}: baseline")


def _at_most_auto(jobs: int) -> int:
    """Limit the number of processes that an untrusted configuration file requests to the number of CPUs."""
    return min(jobs, parse_jobs("jobs", "auto"))


def _nusmv(engine: EngineName, named: str | None) -> str | None:
    """Return the NuSMV executable if the engine needs it. Raise `UsageError` if it is missing."""
    if engine != "nusmv":
        if named is not None:
            raise UsageError(f"--nusmv names a program that --engine {engine} does not use; use --engine nusmv")
        return None
    from momlint.solvers.nusmv import find_nusmv

    return find_nusmv(named)


def _solver(engine: EngineName, named: str | None, settings: Config) -> str:
    """Return the name of the SMT solver. Raise `UsageError` if it is not installed."""
    if named is not None and engine == "graph":
        raise UsageError("--solver names a solver that --engine graph does not use; use --engine smt or auto")
    name = named or settings.solver or "z3"
    if name != "z3" and engine != "graph":
        from momlint.solvers.choose import require_installed

        where = "--solver" if named is not None else f"{settings.file}: solver"
        require_installed(name, where)
    return name


def _sections(arguments: Arguments) -> tuple[str, ...]:
    """Return the requested report sections without duplicates."""
    words = [word for words in arguments.report for word in words.split(",")]
    tables = [config.choice("--report", word, ("availability", "invariants")) for word in words]
    flags = {"transients": arguments.explain_transients, "coverage": arguments.coverage}
    return tuple(dict.fromkeys([*(name for name, asked in flags.items() if asked), *tables]))


def _render_settings(arguments: Arguments, settings: Config, timeout: float | None) -> RenderSettings | None:
    """Return None if rendering is off. Only the command line can allow the programs of the checked repository."""
    if not (settings.render if arguments.render is None else arguments.render):
        return None
    untrusted = () if arguments.render else _checked_folders(arguments, settings)
    return RenderSettings(untrusted, timeout or RENDER_SECONDS)


def _checked_folders(arguments: Arguments, settings: Config) -> tuple[str, ...]:
    """Return the real paths of the repositories that a run reads. Outside Git, those are the folders that it names."""
    paths = [os.curdir] if arguments.changed else [path for path in paths_of(arguments) if "\0" not in path]
    named = {path if os.path.isdir(path) else os.path.dirname(path) or os.curdir for path in paths}
    named.update(filter(None, (arguments.root, settings.file and settings.base)))
    folders = {os.path.realpath(folder) for folder in named if "\0" not in folder}
    return tuple(sorted({work_tree_of(folder) or folder for folder in folders}))


def _values_files(arguments: Arguments, render: RenderSettings | None) -> tuple[str, ...]:
    if arguments.values and render is None:
        raise UsageError("--values needs rendering, which is off; pass --render")
    for file in arguments.values:
        if not os.path.isfile(file):
            raise UsageError(f"--values: there is no file {file}")
    return tuple(arguments.values)


def variables_of(settings: Config, files: Sequence[str], assignments: Sequence[str]) -> dict[str, str]:
    """Merge ``vars`` of the configuration, ``--var-file`` and ``--var``. Later values win."""
    where = f"{settings.file}: vars"
    values = {_variable_key(name, settings.base, where): value for name, value in settings.vars}
    for file in files:
        from momlint.source.env_files import parse_env

        try:
            parsed, invalid = parse_env(read_regular(file))
        except OSError as error:
            raise UsageError(f"--var-file: {file}: {reason(error)}") from error
        if invalid:
            raise UsageError(f"--var-file: {file}:{invalid[0]}: expected NAME=VALUE")
        values.update(parsed)
    for assignment in assignments:
        name, equals, value = assignment.partition("=")
        if not name or not equals:
            raise UsageError("--var takes NAME=VALUE, as in `--var HUB=hub.example`")
        values[_variable_key(name, os.curdir, "--var")] = value
    return values


def _variable_key(written: str, base: str, where: str) -> str:
    """Return ``NAME`` or ``NAME@PATH``, with the path from the current folder. `written` has it from `base`."""
    name, mark, scope = written.partition(MARK)
    if not mark:
        return name
    if not name or not scope or "\0" in scope:
        raise UsageError(f"{where}: write NAME@PATH, as in `HUB@overlays/eu`")
    path = relative_path(os.path.join(base, scope))
    if not os.path.exists(path):
        raise UsageError(f"{where}: `{name}` is set for `{scope}`, but there is no such file or folder")
    if os.path.isdir(path) and not discover.discover([path]).files:
        raise UsageError(f"{where}: `{name}` is set for `{scope}`, but that folder has no input")
    return f"{name}{MARK}{path}"


def paths_of(arguments: Arguments) -> list[str]:
    """Return the paths to check, with defaults applied. Raise `UsageError` for an invalid ``--stdin-filename``."""
    name = arguments.stdin_filename
    if name is None:
        return list(arguments.paths) or ["."]
    paths = list(arguments.paths) or [discover.STDIN]
    if discover.STDIN not in paths:
        raise UsageError(f"--stdin-filename names standard input, which is not checked; add {discover.STDIN}")
    if not os.path.basename(name) or os.path.isdir(name):
        raise UsageError(f"--stdin-filename must be the name of a file, not {name!r}")
    return paths
