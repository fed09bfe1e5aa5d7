"""Declares the commands that explain delivery: trace, why and diff."""

from __future__ import annotations

from typing import Annotated

import typer

from momlint.cli.commands.help_pages import help_layout
from momlint.cli.commands.options import (
    READING,
    Colour,
    Destination,
    Fail,
    Force,
    Output,
    Source,
    TextOrJson,
    TopologyName,
    takes,
    word_completion,
)
from momlint.run.options import ReadingOptions

_Paths = Annotated[
    list[str] | None,
    typer.Argument(
        metavar="PATH...",
        help="A folder, a topology, broker configuration files, or - for standard input. Default: the current folder.",
    ),
]
_Message = Annotated[
    str | None,
    typer.Option(metavar="FILE", help="Follow the JSON event or message in this file (Amazon SNS, SQS, EventBridge)."),
]
_Topic = Annotated[str | None, typer.Option(metavar="NAME", help="The published topic.")]


@help_layout("source", "dest", "topic", "fail", "colour", "topology")
@takes(*READING)
def trace(
    reading: ReadingOptions,
    source: Source,
    paths: _Paths = None,
    dest: Annotated[str | None, typer.Option("--to", metavar="NAME", help="The destination broker or client.")] = None,
    topic: _Topic = None,
    message: _Message = None,
    fail: Fail = None,
    format: TextOrJson = "text",
    colour: Colour = None,
    topology: TopologyName = None,
    verbose: Annotated[
        bool, typer.Option("--verbose", "-v", help="List every subscriber of a routed topic, or every copy.")
    ] = False,
) -> None:
    """Show the path of a message, hop by hop.

    For bridged brokers, lists every copy, the line that forwards it, and where it stops. Without --topic, lists the
    topic patterns that travel. For a routed topology, lists the routing entry of each hop, or with only --topic the
    path to each subscriber.

    Exit codes: 0 the message arrives (bridged, without --to: it does not loop); 1 otherwise; 2 invalid usage or
    unreadable input; 3 undecided.
    """
    from momlint.cli.queries.query import QueryArguments
    from momlint.cli.queries.trace import trace as run_trace

    arguments = QueryArguments(
        paths=paths or ["."],
        source=source,
        dest=dest,
        topic=topic,
        colour=colour,
        topology=topology,
        form=format,
        reading=reading,
        message=message,
        fail=fail or (),
    )
    raise typer.Exit(run_trace(arguments, is_verbose=verbose))


@help_layout("source", "dest", "topic", "fail", "colour", "topology")
@takes(*READING)
def why(
    reading: ReadingOptions,
    source: Source,
    dest: Destination,
    paths: _Paths = None,
    topic: _Topic = None,
    message: _Message = None,
    fail: Fail = None,
    colour: Colour = None,
    topology: TopologyName = None,
    engine: Annotated[
        str | None,
        typer.Option(
            **word_completion("auto|graph|smt"), help="The engine. The default, auto, runs both and compares them."
        ),
    ] = None,
    format: TextOrJson = "text",
) -> None:
    """Show the lines that a delivery depends on.

    If the message does not arrive, shows the lines that block it. Bridged topologies need --topic.

    Exit codes: 0 the message arrives; 1 it does not; 2 invalid usage or unreadable input; 3 undecided.
    """
    from momlint.cli.queries.query import QueryArguments
    from momlint.cli.queries.why import why as run_why

    arguments = QueryArguments(
        paths=paths or ["."],
        source=source,
        dest=dest,
        topic=topic,
        colour=colour,
        topology=topology,
        form=format,
        reading=reading,
        message=message,
        fail=fail or (),
    )
    raise typer.Exit(run_why(arguments, engine))


@help_layout("base", "colour", "strict", "form", "output", "render")
@takes(*READING)
def diff(
    reading: ReadingOptions,
    paths: Annotated[
        list[str] | None,
        typer.Argument(
            metavar="OLD NEW",
            help="Two files or folders, or - for standard input. With --base, the paths to compare (default: .).",
        ),
    ] = None,
    base: Annotated[
        str | None, typer.Option(metavar="GIT_REF", help="Compare the work tree with this Git revision.")
    ] = None,
    colour: Annotated[
        str | None,
        typer.Option(
            "--colour", "--scenario", metavar="NAME", help="Compare only this failure scenario. Default: all."
        ),
    ] = None,
    strict: Annotated[bool, typer.Option("--strict", help="Exit with 3 if some input could not be read.")] = False,
    form: Annotated[
        str, typer.Option("--format", "-f", **word_completion("text|json|markdown"), help="The output format.")
    ] = "text",
    output: Output = None,
    force: Force = False,
    topology: TopologyName = None,
    message: _Message = None,
    allow_empty: Annotated[
        bool, typer.Option("--allow-empty", help="Pass if neither version has a broker or a topology.")
    ] = False,
) -> None:
    """Show how a change affects message flow.

    For bridged brokers, lists the topic patterns that stop or start arriving, are renamed, are duplicated or start to
    loop, and the changes that break something only after a failure. For routed topologies, lists the routes that are
    broken, fixed or rerouted in each failure scenario.

    Exit codes: 0 nothing breaks; 1 a delivery is lost, or a loop or duplicate is new; 2 invalid usage or unreadable
    input; 3 undecided, or incomplete with --strict.
    """
    from momlint.cli.queries.diff import DiffArguments
    from momlint.cli.queries.diff import diff as run_diff

    raise typer.Exit(
        run_diff(
            DiffArguments(
                paths=paths or (),
                base=base,
                form=form,
                topology=topology,
                output=output,
                force=force,
                strict=strict,
                reading=reading,
                colour=colour,
                message=message,
                allow_empty=allow_empty,
            )
        )
    )
