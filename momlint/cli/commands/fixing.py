"""Declares the commands that edit inputs: fix and plan."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated

import typer

from momlint.cli.commands.help_pages import help_layout
from momlint.cli.commands.options import (
    READING,
    Force,
    Paths,
    TopologyName,
    TopologyPath,
    takes,
    word_completion,
)
from momlint.run.options import ReadingOptions

if TYPE_CHECKING:
    from momlint.run.options import Arguments


@help_layout("diff", "safe", "select", "ignore", "exclude", "render")
@takes("select", "ignore", "exclude", "timeout", "config", "quiet", *READING)
def fix(
    arguments: Arguments,
    paths: Paths = None,
    diff: Annotated[bool, typer.Option("--diff", help="Print a unified diff instead of changing files.")] = False,
    safe: Annotated[
        bool,
        typer.Option("--safe", help="Apply only fixes that involve no choice and keep every comment."),
    ] = False,
) -> None:
    """Apply verified fixes to the input files.

    Keeps comments and layout. A fix is applied only if a new check shows fewer problems and no new ones. `momlint
    explain CODE` describes the fix for each rule.

    Exit codes: 0 no errors remain; 1 errors remain, or --diff shows changes; 2 a file cannot be read or written; 3
    undecided.
    """
    from momlint.cli.checking.fix import fix as run_fix

    raise typer.Exit(run_fix(arguments, diff=diff, safe=safe))


@help_layout("in_place", "output", "show", "broker", "topology")
@takes(*READING)
def plan(
    reading: ReadingOptions,
    path: TopologyPath = ".",
    output: Annotated[
        str | None, typer.Option("--output", "-o", metavar="FILE", help="Write to this file: .yaml, .csv or .parquet.")
    ] = None,
    force: Force = False,
    show: Annotated[
        str | None,
        typer.Option(
            **word_completion("slsd|colours|tables|super|lookup"),
            help="Print this table instead of the failures section.",
        ),
    ] = None,
    broker: Annotated[
        str | None, typer.Option(metavar="BROKER", help="With --show, print only this broker's entries.")
    ] = None,
    sets: Annotated[
        str,
        typer.Option(
            **word_completion("auto|listed|except"),
            help="List the failure scenarios that a route applies to, or the exceptions. auto uses the shorter form, "
            "and writes default and wildcard routes in YAML.",
        ),
    ] = "auto",
    topology: TopologyName = None,
    spark: Annotated[
        str | None, typer.Option(metavar="MASTER", help="Run on this Spark master. --output must be a folder.")
    ] = None,
    jobs: Annotated[
        str | None,
        typer.Option("--jobs", "-j", metavar="N|auto", help="Run in N processes. --output must be a folder."),
    ] = None,
    names: Annotated[
        bool,
        typer.Option(
            "--names",
            help="Name new scenarios after their failures (none, 1--2), even if no declared scenario has a name.",
        ),
    ] = False,
    in_place: Annotated[
        bool, typer.Option("--in-place", "-i", help="Write the failures section into each topology file.")
    ] = False,
) -> None:
    """Generate recovery tables for the tolerated failures.

    Prints a `failures` section with a scenario for each failure and the routes of all brokers. With a
    .csv or .parquet output, the routes go to that file and the section refers to it. Bridged topologies and broker
    configuration are not supported.
    """
    from momlint.cli.plan import PlanningArguments
    from momlint.cli.plan import plan as run_plan

    arguments = PlanningArguments(
        path, output, show, broker, sets, topology, spark, jobs, names, in_place, reading, force=force
    )
    raise typer.Exit(run_plan(arguments))
