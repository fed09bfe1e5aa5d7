"""Declares the interactive commands: view, studio and lsp."""

from __future__ import annotations

from typing import Annotated

import typer

from momlint.cli.commands.options import (
    ConfigFile,
    Coverage,
    Exclude,
    Ignore,
    MaxFileMb,
    Output,
    Paths,
    Quiet,
    Render,
    Root,
    Select,
    Timeout,
    Values,
    Var,
    VarFile,
)


def view(
    paths: Paths = None,
    output: Output = None,
    svg: Annotated[bool, typer.Option("--svg", help="Write an SVG diagram of one topology instead of HTML.")] = False,
    topology: Annotated[
        str | None,
        typer.Option("--estate", "--deployment", metavar="NAME", help="With --svg, select the topology to draw."),
    ] = None,
    colour: Annotated[
        str | None, typer.Option(metavar="COLOUR", help="With --svg, show this failure scenario.")
    ] = None,
    source: Annotated[
        str | None, typer.Option("--from", metavar="BROKER", help="With --svg, show the path from this broker.")
    ] = None,
    dest: Annotated[
        str | None, typer.Option("--to", metavar="BROKER", help="With --svg, show the path to this broker.")
    ] = None,
    coverage: Coverage = False,
    select: Select = None,
    ignore: Ignore = None,
    exclude: Exclude = None,
    timeout: Timeout = None,
    config: ConfigFile = None,
    quiet: Quiet = False,
    root: Root = None,
    max_file_mb: MaxFileMb = None,
    var: Var = None,
    var_file: VarFile = None,
    render: Render = False,
    values: Values = None,
) -> None:
    """Draw the brokers and findings as an HTML page.

    Select a finding, failure scenario, broker pair or topic to see its message paths and source lines. The page is
    self-contained and makes no network requests.

    Exit codes: 0 written; 2 invalid usage or unreadable input.
    """
    from momlint.cli.view import Drawing
    from momlint.cli.view import view as run_view
    from momlint.run.arguments import Arguments

    arguments = Arguments(
        paths=paths or (),
        select=select or (),
        ignore=ignore or (),
        exclude=exclude or (),
        timeout=timeout,
        config=config,
        output=output,
        coverage=coverage,
        quiet=quiet,
        root=root,
        max_file_mb=max_file_mb,
        var=var or (),
        var_file=var_file or (),
        render=render,
        values=values or (),
    )
    raise typer.Exit(run_view(arguments, Drawing(topology, colour, source, dest) if svg else None))


def studio(
    path: Annotated[str, typer.Argument(metavar="PATH", help="A folder, a file or a new YAML topology.")],
    port: Annotated[
        int, typer.Option(metavar="NUMBER", min=0, max=65535, help="The loopback port. 0 selects a free port.")
    ] = 0,
    opens: Annotated[bool, typer.Option("--open", help="Open the editor in a browser.")] = False,
    select: Select = None,
    ignore: Ignore = None,
    timeout: Timeout = None,
    config: ConfigFile = None,
    quiet: Quiet = False,
    root: Root = None,
    max_file_mb: MaxFileMb = None,
    var: Var = None,
    var_file: VarFile = None,
    render: Render = False,
    values: Values = None,
) -> None:
    """Edit a topology file in the browser.

    Serves the editor on the loopback interface and prints its address with an access token. Files change only when you
    save. Press Ctrl-C to stop.

    To install it, run `pip install '.[studio]'` in the momlint checkout.

    Exit codes: 0 stopped; 2 invalid usage or unreadable input.
    """
    from momlint.cli.studio import studio as run_studio
    from momlint.run.arguments import Arguments

    arguments = Arguments(
        paths=[path],
        select=select or (),
        ignore=ignore or (),
        timeout=timeout,
        config=config,
        quiet=quiet,
        root=root,
        max_file_mb=max_file_mb,
        var=var or (),
        var_file=var_file or (),
        render=render,
        values=values or (),
    )
    raise typer.Exit(run_studio(arguments, port, opens=opens))


def lsp(
    stdio: Annotated[
        bool, typer.Option("--stdio", help="Accepted for editor compatibility. This is always the transport.")
    ] = False,
) -> None:
    """Run the language server for editors.

    Provides diagnostics, hover, renaming, completion and quick fixes over standard input and output.

    To install it, run `pip install '.[lsp]'` in the momlint checkout.
    """
    from momlint.cli.lsp import serve

    raise typer.Exit(serve())
