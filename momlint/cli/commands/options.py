"""Defines the arguments and options that several commands share, with their shell completion.

`takes` adds shared options to a command, and collects their values in `Arguments` or `ReadingOptions`. The shell
completes rule codes, rule names and option values.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import wraps
from inspect import Parameter, Signature, signature
from typing import Annotated, Any, Final

import typer

from momlint.base.loading import load
from momlint.run.options import ReadingOptions

#: The options that control reading, and those among them that resolve placeholders.
READING: Final = ReadingOptions._fields
PLACEHOLDERS: Final = ("var", "var_file", "render", "values")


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


def word_completion(of: str | Sequence[str]) -> dict[str, Any]:
    """Return the typer settings for an option with fixed choices, given as ``"text|json"`` or as a sequence."""
    known = of.split("|") if isinstance(of, str) else list(of)

    def complete(incomplete: str) -> list[str]:
        return [word for word in known if word.startswith(incomplete)]

    return {"metavar": "|".join(known), "autocompletion": complete}


Engine = Annotated[
    str | None,
    typer.Option(
        **word_completion("auto|graph|smt|nusmv"),
        help="A graph search, an SMT solver or NuSMV. The default, auto, confirms the first with the second.",
    ),
]


def complete_codes(incomplete: str) -> list[tuple[str, str]]:
    """Complete the last code, prefix or name in a list such as ``MOM3,MOM6``. Each result has a description."""
    from momlint.findings.catalogue import rule_names

    before, comma, last = incomplete.rpartition(",")
    known_rules = [(rule.code, rule.id) for rule in rule_names()]
    families = [(family, "all rules with this prefix") for family in dict.fromkeys(code[:4] for code, _ in known_rules)]
    choices = (*families, *known_rules, *_rule_names(last))
    return [(before + comma + code, words) for code, words in choices if code.startswith(last)]


Select = Annotated[
    list[str] | None,
    typer.Option(
        metavar="CODES",
        autocompletion=complete_codes,
        help="Enable only these codes, prefixes or names, as in MOM3,wrong-port.",
    ),
]
Ignore = Annotated[
    list[str] | None,
    typer.Option(metavar="CODES", autocompletion=complete_codes, help="Disable these codes, prefixes or names."),
]

#: The declaration and the default of each shared option, by its field in `Arguments`.
_SHARED: Final[dict[str, tuple[object, object]]] = {
    "engine": (Engine, None),
    "select": (Select, None),
    "ignore": (Ignore, None),
    "exclude": (Exclude, None),
    "no_respect_gitignore": (NoGitignore, False),
    "timeout": (Timeout, None),
    "jobs": (Jobs, None),
    "config": (ConfigFile, None),
    "coverage": (Coverage, False),
    "quiet": (Quiet, False),
    "root": (Root, None),
    "max_file_mb": (MaxFileMb, None),
    "var": (Var, None),
    "var_file": (VarFile, None),
    "render": (Render, None),
    "values": (Values, None),
}


def takes(
    *names: str, record: str = "momlint.run.options:Arguments"
) -> Callable[[Callable[..., None]], Callable[..., None]]:
    """Return a decorator that adds the named shared options after a command's own.

    The command's first parameter is not an option. It is called `reading` or `arguments`, and receives a
    `ReadingOptions` or a `record` with the value of each option that has the name of a field. A field `reading` gets
    the `ReadingOptions`.
    """

    def decorate(command: Callable[..., None]) -> Callable[..., None]:
        # `Arguments` is slow to import, so only a command that runs loads it.
        first, *own_options = signature(command, locals={"Arguments": Any}, eval_str=True).parameters.values()
        shared = [
            Parameter(name, Parameter.KEYWORD_ONLY, annotation=_SHARED[name][0], default=_SHARED[name][1])
            for name in names
        ]

        @wraps(command)
        def run(**option_values: Any) -> None:
            command(
                _record(first.name, record, option_values),
                *(option_values[parameter.name] for parameter in own_options),
            )

        run.__signature__ = Signature([*own_options, *shared])  # type: ignore[attr-defined]
        run.__annotations__ = {parameter.name: parameter.annotation for parameter in (*own_options, *shared)}
        return run

    return decorate


def _record(name: str, record: str, option_values: Mapping[str, Any]) -> object:
    values = {"paths": (), **{key: value for key, value in option_values.items() if value is not None}}
    values["reading"] = ReadingOptions(**{key: values[key] for key in ReadingOptions._fields if key in values})
    if name == "reading":
        return values["reading"]
    kind = load(record)
    return kind(**{key: values[key] for key in kind._fields if key in values})


TextOrJson = Annotated[str, typer.Option("--format", "-f", **word_completion("text|json"), help="The output format.")]


def complete_rules(incomplete: str) -> list[tuple[str, str]]:
    """Complete a rule code, or the name of a rule or kind."""
    from momlint.findings.catalogue import rule_names

    known_rules = [(rule.code, rule.id) for rule in rule_names()]
    return [pair for pair in known_rules if pair[0].startswith(incomplete)] + _rule_names(incomplete)


def _rule_names(incomplete: str) -> list[tuple[str, str]]:
    from momlint.findings.catalogue import load_kinds, rule_names

    if not incomplete.islower():
        return []
    names = [(rule.id, rule.code) for rule in rule_names()] + [(kind.id, kind.code) for kind in load_kinds()]
    return [(name, code) for name, code in names if name.startswith(incomplete)]
