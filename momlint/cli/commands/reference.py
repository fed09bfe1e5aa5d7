"""Declares the commands that print reference information: explain, rules, config show and schema."""

from __future__ import annotations

from typing import Annotated

import typer

from momlint.cli.commands.options import (
    ConfigFile,
    Force,
    Output,
    TextOrJson,
    word_completion,
)
from momlint.cli.commands.options import complete_rules as rules_like
from momlint.cli.information.schema import KINDS


def explain(
    name: Annotated[
        str,
        typer.Argument(
            metavar="NAME",
            autocompletion=rules_like,
            help="A rule's code, name or kind, or a key of the topology file, such as takeover or links.kind.",
        ),
    ],
) -> None:
    """Explain a rule or a key, with examples."""
    import shutil

    from momlint.cli.console import write
    from momlint.cli.information.explain import explain as explanation
    from momlint.findings.catalogue import load_rules

    write(explanation(name, load_rules(), shutil.get_terminal_size().columns))


def rules(
    format: Annotated[
        str, typer.Option("--format", "-f", **word_completion("text|json|markdown"), help="The output format.")
    ] = "text",
) -> None:
    """List the rules."""
    from momlint.cli.console import write
    from momlint.cli.information.explain import own_rules, table
    from momlint.findings.catalogue import load_rules
    from momlint.run.settings import choice

    write(table([*load_rules(), *own_rules()], choice("--format", format, ("text", "json", "markdown"))))


def show_settings(
    path: Annotated[str, typer.Argument(metavar="PATH", help="The file or folder whose settings to show.")] = ".",
    config: ConfigFile = None,
    form: TextOrJson = "text",
) -> None:
    """Show each setting with its value and source."""
    from momlint.cli.information.config import show

    raise typer.Exit(show(path, config, form))


def schema(
    output: Output = None,
    force: Force = False,
    of: Annotated[str, typer.Option(**word_completion(KINDS), help="The format to describe.")] = "topology",
) -> None:
    """Print the JSON Schema of an input or output format."""
    import json

    from momlint.cli.console import write
    from momlint.cli.information.schema import schema_of

    write(json.dumps(schema_of(of), ensure_ascii=False, indent=2) + "\n", output, force=force)
