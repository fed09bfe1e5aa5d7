"""Declares the simulate command."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated

import typer

from momlint.cli.commands.help_pages import help_layout
from momlint.cli.commands.options import (
    READING,
    Force,
    Jobs,
    Output,
    TopologyName,
    TopologyPath,
    takes,
    word_completion,
)

if TYPE_CHECKING:
    from momlint.cli.simulate import Arguments


@help_layout("script", "failures", "policy", "all_policies", "runs", "form", "plot")
@takes(*READING, record="momlint.cli.simulate:Arguments")
def simulate(
    arguments: Arguments,
    path: TopologyPath = ".",
    script: Annotated[
        str | None, typer.Option(metavar="FILE", help="A script of client actions and broker crashes.")
    ] = None,
    failures: Annotated[
        str | None, typer.Option(metavar="FILE", help="A schedule of link and broker failures and repairs.")
    ] = None,
    protocol: Annotated[
        str | None,
        typer.Option(metavar="NAMES", help="With --failures, the recovery protocols to run. Default: pcrt,ospf,rrl."),
    ] = None,
    until: Annotated[
        float | None,
        typer.Option(metavar="TIME", help="With --failures, the end time. Default: twice the time of the last event."),
    ] = None,
    policy: Annotated[
        str | None,
        typer.Option(
            metavar="ROUTING/ORDER", help="The policy, such as flooding/fifo. Default: the topology's policy."
        ),
    ] = None,
    all_policies: Annotated[bool, typer.Option("--all", help="Compare all six policies.")] = False,
    seed: Annotated[int, typer.Option(metavar="NUMBER", help="The seed for random delays.")] = 0,
    runs: Annotated[int, typer.Option(metavar="NUMBER", help="The number of runs, with consecutive seeds.")] = 1,
    form: Annotated[
        str, typer.Option("--format", "-f", **word_completion("text|json|csv"), help="The output format.")
    ] = "text",
    log: Annotated[bool, typer.Option("--log", help="List every message that is sent.")] = False,
    output: Output = None,
    force: Force = False,
    plot: Annotated[str | None, typer.Option(metavar="FILE", help="Write an SVG chart to this file.")] = None,
    jobs: Jobs = None,
    spark: Annotated[str | None, typer.Option(metavar="MASTER", help="Run on this Spark master.")] = None,
    topology: TopologyName = None,
) -> None:
    """Simulate clients or failures on a topology.

    Reports deliveries, latency, losses, duplicates, ordering and message counts. A run is one example; use `momlint
    check` for a proof.

    Exit codes: 0 success; 1 errors in the script; 2 invalid usage or a topology that cannot be simulated.
    """
    from momlint.cli.simulate import simulate as run_simulate

    raise typer.Exit(run_simulate(arguments))
