"""Declares the commands that check inputs: check, clean, inspect, baseline write and verify."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated

import typer

from momlint.cli.commands.help_pages import help_layout
from momlint.cli.commands.options import (
    PLACEHOLDERS,
    READING,
    ConfigFile,
    Coverage,
    Engine,
    Exclude,
    FilePaths,
    Force,
    Ignore,
    Jobs,
    MaxFileMb,
    NoGitignore,
    Output,
    Paths,
    Render,
    Root,
    Select,
    ShardSeconds,
    SparkConf,
    TextOrJson,
    Timeout,
    Values,
    Var,
    VarFile,
    takes,
    word_completion,
)
from momlint.run.settings import FORMATS

if TYPE_CHECKING:
    from momlint.run.options import Arguments


CacheDir = Annotated[
    str | None, typer.Option(metavar="FOLDER", help="The cache folder. Default: momlint in XDG_CACHE_HOME or ~/.cache.")
]

#: Every parameter of `check`, under its heading in ``--help``.
CHECK_SECTIONS = {
    "Arguments": ("paths",),
    "Everyday options": (
        "base",
        "fix",
        "diff",
        "select",
        "ignore",
        "strict",
        "format",
        "watch",
        "quiet",
        "config",
        "brief_help",
        "help",
    ),
    "Inputs": (
        "render",
        "values",
        "var",
        "var_file",
        "exclude",
        "no_respect_gitignore",
        "root",
        "max_file_mb",
        "stdin_filename",
    ),
    "Reports": (
        "output",
        "force",
        "also",
        "notes",
        "verbose",
        "statistics",
        "coverage",
        "report",
        "explain_transients",
        "certificate",
    ),
    "Hooks and CI": ("fail_on", "baseline", "allow_empty", "changed", "deletions", "force_exclude", "inputs_only"),
    "Engines": ("timeout", "engine", "solver", "nusmv", "bound", "protocol"),
    "Cache and workers": (
        "no_cache",
        "cache_dir",
        "jobs",
        "runner",
        "spark",
        "spark_conf",
        "table",
        "shard_seconds",
        "shard_memory",
    ),
}


@help_layout("base", "fix", "select", "ignore", "strict", "render", "format", sections=CHECK_SECTIONS)
@takes()
def check(
    arguments: Arguments,
    paths: Paths = None,
    engine: Engine = None,
    nusmv: Annotated[
        str | None,
        typer.Option(metavar="PROGRAM", help="The NuSMV or nuXmv executable. Default: MOMLINT_NUSMV, then PATH."),
    ] = None,
    solver: Annotated[
        str | None,
        typer.Option(metavar="NAME", help="The SMT solver: z3, bitwuzla, cvc5 or another pysmt solver."),
    ] = None,
    select: Select = None,
    ignore: Ignore = None,
    exclude: Exclude = None,
    no_respect_gitignore: NoGitignore = False,
    force_exclude: Annotated[
        bool, typer.Option("--force-exclude", help="Skip excluded files even if they are named explicitly.")
    ] = False,
    inputs_only: Annotated[
        bool,
        typer.Option("--inputs-only", help="Skip named files that are neither topologies nor broker configuration."),
    ] = False,
    root: Root = None,
    max_file_mb: MaxFileMb = None,
    format: Annotated[
        str | None, typer.Option("--format", "-f", **word_completion(FORMATS), help="The output format. Default: text.")
    ] = None,
    output: Output = None,
    force: Force = False,
    fail_on: Annotated[
        str | None,
        typer.Option(
            **word_completion("error|warning|note|never"),
            help="The lowest severity that exits with 1. Default: error. With never, exit 3 also becomes 0.",
        ),
    ] = None,
    timeout: Timeout = None,
    bound: Annotated[
        str | None,
        typer.Option(
            metavar="NAME=NUMBER,…",
            help="Limit the bounded checks: events, publishers and crashes for failover (MOM826 to MOM829); brokers, "
            "failures and losses for the recovery protocol (MOM410).",
        ),
    ] = None,
    protocol: Annotated[
        bool, typer.Option("--protocol", help="Also check that the recovery protocol converges (MOM410).")
    ] = False,
    spark: Annotated[
        str | None,
        typer.Option(
            metavar="MASTER", help="Run large checks on this Spark master, such as local[2] or spark://host:7077."
        ),
    ] = None,
    spark_conf: SparkConf = None,
    table: Annotated[
        list[str] | None,
        typer.Option(
            "--table",
            metavar="FILE=TABLE",
            help="Read a table of Spark's catalogue in place of the file that a for_each names. Repeatable.",
        ),
    ] = None,
    runner: Annotated[
        str | None,
        typer.Option(
            **word_completion("auto|process|spark"), help="Where to run the check. auto chooses by input size."
        ),
    ] = None,
    shard_seconds: ShardSeconds = None,
    shard_memory: Annotated[
        int | None,
        typer.Option("--shard-memory", metavar="MIB", help="Stop a worker task that exceeds this much memory."),
    ] = None,
    jobs: Jobs = None,
    config: ConfigFile = None,
    explain_transients: Annotated[
        bool,
        typer.Option(
            "--explain-transients",
            help="Also list loops that can occur while brokers switch routing tables, and safe switching orders.",
        ),
    ] = False,
    coverage: Coverage = False,
    report: Annotated[
        list[str] | None,
        typer.Option(metavar="NAME", help="Add a section: availability (of subscriptions) or invariants (of clients)."),
    ] = None,
    certificate: Annotated[
        str | None,
        typer.Option(metavar="FILE", help="If there are no errors, write a proof for `momlint verify` to this file."),
    ] = None,
    quiet: Annotated[
        bool, typer.Option("--quiet", "-q", help="Print only findings, without summary, remarks or progress.")
    ] = False,
    verbose: Annotated[
        bool, typer.Option("--verbose", "-v", help="Show the full verdict, and the notes that it sums up.")
    ] = False,
    notes: Annotated[
        str | None,
        typer.Option(
            **word_completion("full|brief"),
            help="Show the five most important notes (brief, the default), or all in full.",
        ),
    ] = None,
    base: Annotated[
        str | None,
        typer.Option(
            metavar="GIT_REF", help="Compare with a Git revision. Fail if the change loses a proof or messages."
        ),
    ] = None,
    baseline: Annotated[
        str | None,
        typer.Option(metavar="FILE", help="Hide the findings that `momlint baseline write` recorded in this file."),
    ] = None,
    stdin_filename: Annotated[
        str | None, typer.Option("--stdin-filename", metavar="FILE", help="The file name to use for standard input.")
    ] = None,
    fix: Annotated[
        bool, typer.Option("--fix", help="Apply the fixes of `momlint fix`, then report the findings that remain.")
    ] = False,
    diff: Annotated[
        bool, typer.Option("--diff", help="Only print the fixes as a unified diff. Exit with 1 if there are any.")
    ] = False,
    statistics: Annotated[
        bool, typer.Option("--statistics", help="Print only the number of findings per rule.")
    ] = False,
    watch: Annotated[
        bool, typer.Option("--watch", "-w", help="Check again whenever an input or the configuration changes.")
    ] = False,
    also: Annotated[
        list[str] | None,
        typer.Option(metavar="FORMAT=FILE", help="Also write the report in FORMAT to FILE. Repeatable."),
    ] = None,
    strict: Annotated[
        bool,
        typer.Option("--strict", help="Exit with 3 if any input is incomplete, even if no requirement depends on it."),
    ] = False,
    allow_empty: Annotated[
        bool, typer.Option("--allow-empty", help="Exit with 0, not 2, if a folder has no broker or topology.")
    ] = False,
    var: Var = None,
    var_file: VarFile = None,
    render: Render = None,
    values: Values = None,
    changed: Annotated[
        bool,
        typer.Option("--changed", help="Check each deployment or topology that the given files belong to (for hooks)."),
    ] = False,
    deletions: Annotated[
        bool,
        typer.Option("--deletions", help="With --changed, check everything if the staged changes delete a file."),
    ] = False,
    cache_dir: CacheDir = None,
    no_cache: Annotated[
        bool, typer.Option("--no-cache", help="Neither read nor write the cache. MOMLINT_NO_CACHE=1 does the same.")
    ] = False,
) -> None:
    """Check broker configuration and topology files.

    Reports each problem at its source line, then states what was proved.

    Exit codes: 0 every requirement is proved, and no finding reaches --fail-on; 1 findings; 2 invalid usage, unreadable
    input or an internal error; 3 undecided, or a requirement depends on a guess or on incomplete input.
    """
    from momlint.cli.checking.check import check as run_check

    raise typer.Exit(run_check(arguments))


def clean(cache_dir: CacheDir = None) -> None:
    """Remove the cached results of check."""
    from momlint.base.phrasing import counted
    from momlint.cli.console import write
    from momlint.run.cache.store import default_folder, remove_entries

    folder = cache_dir or default_folder()
    write(f"Removed {counted(remove_entries(folder) if folder else 0, 'cache entry', 'cache entries')}.\n")


@help_layout("format", "verbose", "exclude", "render", "values", "var")
@takes("exclude", "no_respect_gitignore", "config", *PLACEHOLDERS, "root", "max_file_mb")
def inspect(
    arguments: Arguments,
    paths: Paths = None,
    format: TextOrJson = "text",
    verbose: Annotated[
        bool, typer.Option("--verbose", "-v", help="List every broker and link, instead of a summary of each entry.")
    ] = False,
) -> None:
    """Show the deployments, brokers and links that momlint finds.

    Also lists each input file and whether it was fully read. Runs no checks.

    Exit codes: 0 success; 2 invalid usage or unreadable input.
    """
    from momlint.cli.information.inspect import inspect as run_inspect

    raise typer.Exit(run_inspect(arguments))


@help_layout("output", "select", "ignore", "exclude", "render", "var")
@takes("engine", "select", "ignore", "exclude", "no_respect_gitignore", "jobs", "config", "quiet", *READING)
def write(
    arguments: Arguments,
    paths: FilePaths = None,
    output: Annotated[
        str | None,
        typer.Option(
            "--output",
            "-o",
            metavar="FILE",
            help="The file to write. Defaults to the configured `baseline`, or else to momlint-baseline.json.",
        ),
    ] = None,
    force: Force = False,
) -> None:
    """Record the current findings in a baseline file.

    `momlint check --baseline` then reports only new findings. An entry matches by file, rule and subject, so it still
    applies when lines move.

    Exit codes: 0 written; 2 invalid usage or unreadable input.
    """
    from momlint.cli.checking.baseline import write_baseline

    raise typer.Exit(write_baseline(arguments._replace(output=None), output))


def verify(
    path: Annotated[str, typer.Argument(metavar="FILE", help="A certificate that `check --certificate` wrote.")],
) -> None:
    """Verify a proof certificate.

    Checks every claim against the topology files, independently of `momlint check`.

    Exit codes: 0 accepted; 1 refused; 2 invalid usage or unreadable input.
    """
    from momlint.cli.checking.verify import verify as run_verify

    raise typer.Exit(run_verify(path))
