"""Defines the arguments and options that several commands share."""

from __future__ import annotations

from typing import Annotated

import typer

from momlint.cli.completing import codes, words

Paths = Annotated[
    list[str] | None,
    typer.Argument(
        metavar="PATH...", help="Files, folders, globs, or - for standard input. Default: the current folder."
    ),
]
FilePaths = Annotated[
    list[str] | None, typer.Argument(metavar="PATH...", help="Files, folders or globs. Default: the current folder.")
]
TopologyPath = Annotated[str, typer.Argument(metavar="PATH", help="A file, a folder, or - for standard input.")]
Engine = Annotated[
    str | None,
    typer.Option(
        **words("auto|graph|smt|nusmv"),
        help="A graph search, an SMT solver or NuSMV. The default, auto, confirms the first with the second.",
    ),
]
Select = Annotated[
    list[str] | None,
    typer.Option(
        metavar="CODES", autocompletion=codes, help="Enable only these codes, prefixes or names, as in MOM3,wrong-port."
    ),
]
Ignore = Annotated[
    list[str] | None,
    typer.Option(metavar="CODES", autocompletion=codes, help="Disable these codes, prefixes or names."),
]
NoGitignore = Annotated[bool, typer.Option("--no-respect-gitignore", help="Also search files that Git ignores.")]
Exclude = Annotated[
    list[str] | None, typer.Option(metavar="PATTERNS", help="Skip matching paths when searching folders.")
]
ConfigFile = Annotated[
    str | None,
    typer.Option(metavar="FILE", help="Use this file instead of the nearest momlint.toml or pyproject.toml."),
]
Timeout = Annotated[
    float | None,
    typer.Option(metavar="SECONDS", help="The time limit for each query and for reading each input. Default: 60."),
]
Output = Annotated[
    str | None, typer.Option("--output", "-o", metavar="FILE", help="Write to this file instead of standard output.")
]
Force = Annotated[
    bool,
    typer.Option("--force", help="Let the output replace a topology file, a broker's file or a file of another kind."),
]
TextOrJson = Annotated[str, typer.Option("--format", "-f", **words("text|json"), help="The output format.")]
Jobs = Annotated[
    str | None, typer.Option("--jobs", "-j", metavar="N|auto", help="The number of processes, or auto for one per CPU.")
]
SparkConf = Annotated[
    list[str] | None, typer.Option("--spark-conf", metavar="KEY=VALUE", help="Set a Spark property. Repeatable.")
]
ShardSeconds = Annotated[
    float | None,
    typer.Option("--shard-seconds", metavar="SECONDS", help="Stop a worker task after this time and report MOM901."),
]
Coverage = Annotated[
    bool, typer.Option("--coverage", help="Also list the routes, links and failure scenarios that no proof depends on.")
]
Quiet = Annotated[bool, typer.Option("--quiet", "-q", help="Hide progress and status messages.")]
TopologyName = Annotated[
    str | None,
    typer.Option("--topology", "--deployment", metavar="NAME", help="Select one of several topologies or deployments."),
]
Source = Annotated[str, typer.Option("--from", metavar="NAME", help="The broker or client that publishes the message.")]
Destination = Annotated[str, typer.Option("--to", metavar="NAME", help="The destination broker or client.")]
Colour = Annotated[
    str | None,
    typer.Option(
        "--colour",
        "--scenario",
        metavar="NAME",
        help="The failure scenario. Default: no failure if bridged, else the first.",
    ),
]
Root = Annotated[
    str | None,
    typer.Option(metavar="FOLDER", help="Allow inputs to refer to any file below this folder."),
]
MaxFileMb = Annotated[
    int | None, typer.Option("--max-file-mb", metavar="MB", help="The size limit for each file. Default: 100.")
]

Var = Annotated[
    list[str] | None,
    typer.Option(
        "--var",
        metavar="NAME=VALUE",
        help="Set the value of a placeholder. NAME@PATH=VALUE sets it for one overlay or folder. Repeatable.",
    ),
]
Render = Annotated[
    bool | None, typer.Option("--render/--no-render", help="Run Helm and Kustomize where needed. On by default.")
]
Values = Annotated[
    list[str] | None, typer.Option("--values", metavar="FILE", help="A values file for Helm charts. Repeatable.")
]
VarFile = Annotated[
    list[str] | None, typer.Option("--var-file", metavar="FILE", help="Read NAME=VALUE lines from a file. Repeatable.")
]
Fail = Annotated[
    list[str] | None,
    typer.Option(
        "--fail", metavar="NAME", help="Assume that this broker, member, link, group, zone or site is down. Repeatable."
    ),
]
