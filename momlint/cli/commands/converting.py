"""Declares the commands that create and convert files: init, import, render and fleet inventory."""

from __future__ import annotations

from typing import Annotated

import typer

from momlint.cli.commands.help_pages import help_layout
from momlint.cli.commands.options import (
    PLACEHOLDERS,
    READING,
    FilePaths,
    Force,
    Output,
    Quiet,
    ShardSeconds,
    SparkConf,
    TopologyName,
    TopologyPath,
    takes,
    word_completion,
)
from momlint.cli.drafting.starters import STARTERS
from momlint.run.options import ReadingOptions


@help_layout("product", "force", "requirements", "example", "topology", "render", "var")
@takes("root", *PLACEHOLDERS)
def init(
    reading: ReadingOptions,
    paths: Annotated[
        list[str] | None,
        typer.Argument(
            metavar="PATH...",
            help="The file to write (default: topology.yaml). With --from, the files or folders to list. "
            "With --requirements, the deployment's folder or file (default: the current folder).",
        ),
    ] = None,
    product: Annotated[
        str | None, typer.Option(**word_completion([*STARTERS]), help="Write a typical design for this product.")
    ] = None,
    force: Annotated[bool, typer.Option("--force", help="Overwrite an existing file.")] = False,
    kind: Annotated[
        str | None,
        typer.Option("--from", metavar="KIND", help="Print a topology file that lists this product's files."),
    ] = None,
    requirements: Annotated[
        bool, typer.Option("--requirements", help="Print a topology file that requires the flows that work today.")
    ] = False,
    example: Annotated[
        bool, typer.Option("--example", help="Write the example topology, even if the folder has broker files.")
    ] = False,
    no_schema: Annotated[bool, typer.Option("--no-schema", help="Do not write the JSON Schema for editors.")] = False,
    topology: TopologyName = None,
) -> None:
    """Create a topology file.

    If its folder has broker files, the file requires the flows that work today. Otherwise it is a small example.
    """
    from momlint.base.errors import UsageError
    from momlint.cli.drafting.init import init as run_init
    from momlint.cli.drafting.init import manifest
    from momlint.run.settings import choice

    if product is not None:
        if requirements or kind is not None:
            raise UsageError("--product writes a new design, so it takes neither --from nor --requirements")
        product = choice("--product", product.casefold(), tuple(STARTERS))
    if requirements:
        from momlint.cli.drafting.requirements import requirements as print_requirements

        if kind is not None or force or len(paths or ()) > 1:
            raise UsageError("--requirements takes one folder or file, and neither --from nor --force")
        print_requirements(paths[0] if paths else ".", topology, reading)
        return
    if kind is not None:
        manifest(kind, paths or [], topology, reading)
        return
    if paths is not None and len(paths) > 1:
        raise UsageError("init writes one file; use --from to list several files in a topology file")
    reads_brokers = not example and product is None
    run_init(
        paths[0] if paths else "topology.yaml",
        force,
        topology,
        reading if reads_brokers else None,
        with_schema=not no_schema,
        product=product,
    )


@help_layout("design", "output", "name", "label", "topology", "render")
@takes("root", *PLACEHOLDERS)
def import_(
    reading: ReadingOptions,
    paths: Annotated[
        list[str] | None,
        typer.Argument(
            metavar="PATH...",
            help="Folders, broker configuration files, one GraphML or node-link JSON file, or - for standard input. "
            "Default: the current folder.",
        ),
    ] = None,
    label: Annotated[
        str | None,
        typer.Option(metavar="ATTRIBUTE", help="Name brokers after this node attribute instead of the node id."),
    ] = None,
    name: Annotated[
        str | None,
        typer.Option(metavar="NAME", help="The topology's name. Default: the graph's file name or the broker family."),
    ] = None,
    output: Output = None,
    force: Force = False,
    topology: TopologyName = None,
    design: Annotated[
        bool, typer.Option("--design", help="Write a design, which check compares the broker files with.")
    ] = False,
) -> None:
    """Convert broker configuration or a graph to a topology file.

    Each deployment becomes one topology, whose links refer to their source lines. In a graph,
    nodes become brokers and edges become links. Directed edges become one-way links. The edge attributes cost (or
    weight), latency_ms (or latency) and availability are kept.

    Exit codes: 0 written; 2 invalid usage or unreadable input.
    """
    from momlint.base.errors import UsageError
    from momlint.cli.converting.importing import import_files

    if design:
        from momlint.cli.converting.designs import import_designs

        if label is not None:
            raise UsageError("--label is for graphs, and --design is for broker files")
        raise typer.Exit(
            import_designs(paths or ["."], name=name, output=output, topology=topology, reading=reading, force=force)
        )
    raise typer.Exit(
        import_files(
            paths=paths or ["."], label=label, name=name, output=output, topology=topology, reading=reading, force=force
        )
    )


@help_layout("to", "model", "dest", "topology", "output")
@takes(*READING)
def render(
    reading: ReadingOptions,
    to: Annotated[
        str, typer.Option(**word_completion("compose|strimzi|smv|smt2|graphml|cub|yaml"), help="The output language.")
    ],
    path: TopologyPath = ".",
    allow_loss: Annotated[
        bool,
        typer.Option("--allow-loss", help="For compose and strimzi, accept a change that can discard stored messages."),
    ] = False,
    model: Annotated[
        str | None,
        typer.Option(
            **word_completion("walk|takeover|addresses"),
            help="The smv model: a message's path (walk, the default), client failover (takeover), or a path between "
            "addresses.",
        ),
    ] = None,
    all_pairs: Annotated[
        bool, typer.Option("--all-pairs", help="For smv, specify every broker pair, even if a longer path covers it.")
    ] = False,
    literal: Annotated[
        bool, typer.Option("--literal", help="For smv, use the unoptimised encoding, which is much slower to check.")
    ] = False,
    dest: Annotated[
        str | None, typer.Option("--dest", metavar="BROKER", help="For smt2, include only messages to this broker.")
    ] = None,
    topology: TopologyName = None,
    output: Output = None,
    force: Force = False,
) -> None:
    """Write the brokers' files for a design, or export a topology for a solver or a graph tool.

    compose proves a Kafka, Mosquitto, NATS or RabbitMQ design, and writes a Compose project to the folder of -o.
    strimzi does the same for a Kafka design, and writes Kubernetes resources for the Strimzi operator.

    smv and smt2 encode whether every required message arrives in every failure scenario. smv also includes the
    topology's specifications. graphml lists brokers and links, and `momlint import` can read it back. cub describes
    publish/subscribe clients for Cubicle. yaml is the topology file with its selectors, ranges and includes expanded.
    """
    from momlint.cli.converting.render import RenderArguments
    from momlint.cli.converting.render import render as run_render

    arguments = RenderArguments(
        path, to, dest, model, all_pairs, literal, topology, output, reading, force=force, allow_loss=allow_loss
    )
    raise typer.Exit(run_render(arguments))


@help_layout("output", "spark", "spark_conf", "force")
@takes(*READING)
def inventory(
    reading: ReadingOptions,
    output: Annotated[
        str, typer.Option("--output", "-o", metavar="DIR", help="The output folder, or a URL that Spark can write to.")
    ],
    paths: FilePaths = None,
    spark: Annotated[
        str | None,
        typer.Option(
            metavar="MASTER", help="The Spark master. The default is the active or submitted one, or local[*]."
        ),
    ] = None,
    spark_conf: SparkConf = None,
    shard_seconds: ShardSeconds = None,
    force: Annotated[bool, typer.Option("--force", help="Overwrite existing tables.")] = False,
    quiet: Quiet = False,
) -> None:
    """Export deployments, topologies and findings as Parquet tables.

    The tables list brokers, links, filters, topics, subscriptions, broker pairs, inputs and findings.

    Exit codes: 0 written; 2 invalid usage or unreadable input.
    """
    from momlint.cli.converting.fleet import inventory as run_inventory

    raise typer.Exit(
        run_inventory(
            paths=paths or (),
            output=output,
            master=spark,
            conf=spark_conf or (),
            seconds=shard_seconds,
            force=force,
            quiet=quiet,
            reading=reading,
        )
    )
