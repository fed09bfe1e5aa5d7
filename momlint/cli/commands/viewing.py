"""Declares the interactive commands: view, studio and lsp."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated

import typer

from momlint.cli.commands.help_pages import help_layout
from momlint.cli.commands.options import (
    READING,
    Fail,
    Force,
    Output,
    Paths,
    takes,
)

if TYPE_CHECKING:
    from momlint.run.options import Arguments


@help_layout("output", "svg", "fail", "topology", "colour", "source", "dest", "render")
@takes("coverage", "select", "ignore", "exclude", "timeout", "config", "quiet", *READING)
def view(
    arguments: Arguments,
    paths: Paths = None,
    output: Output = None,
    force: Force = False,
    svg: Annotated[bool, typer.Option("--svg", help="Write an SVG diagram of one topology instead of HTML.")] = False,
    fail: Fail = None,
    topology: Annotated[
        str | None,
        typer.Option("--topology", "--deployment", metavar="NAME", help="With --svg, select the topology to draw."),
    ] = None,
    colour: Annotated[
        str | None,
        typer.Option("--colour", "--scenario", metavar="NAME", help="With --svg, show this failure scenario."),
    ] = None,
    source: Annotated[
        str | None, typer.Option("--from", metavar="BROKER", help="With --svg, show the path from this broker.")
    ] = None,
    dest: Annotated[
        str | None, typer.Option("--to", metavar="BROKER", help="With --svg, show the path to this broker.")
    ] = None,
) -> None:
    """Draw the brokers and findings as an HTML page.

    Select a finding, failure scenario, broker pair or topic to see its message paths and source lines. The page is
    self-contained and makes no network requests. In a terminal, it goes to a temporary file unless you pass --output.

    Exit codes: 0 written; 2 invalid usage or unreadable input.
    """
    from momlint.cli.console import complain
    from momlint.cli.interactive.view import Drawing
    from momlint.cli.interactive.view import view as run_view

    drawing = Drawing(topology, colour, source, dest)
    if not svg and drawing != Drawing():
        complain("momlint: warning: --topology, --scenario, --from and --to need --svg; the page has controls for them")
    raise typer.Exit(run_view(arguments, drawing if svg else None, fail or ()))


@help_layout("port", "opens", "select", "ignore")
@takes("select", "ignore", "timeout", "config", "quiet", *READING)
def studio(
    arguments: Arguments,
    path: Annotated[str, typer.Argument(metavar="PATH", help="A folder, a file or a new YAML topology.")] = ".",
    port: Annotated[
        int, typer.Option(metavar="NUMBER", min=0, max=65535, help="The loopback port. 0 selects a free port.")
    ] = 0,
    opens: Annotated[bool, typer.Option("--open", help="Open the editor in a browser.")] = False,
) -> None:
    """Edit a topology file in the browser.

    Serves the editor on the loopback interface and prints its address with an access token. Files change only when you
    save. Press Ctrl-C to stop.

    Broker configuration is read-only. A topology file with `deployment` has forms only if it has `design: true`.

    It needs the packages starlette and uvicorn.

    Exit codes: 0 stopped; 2 invalid usage or unreadable input.
    """
    from momlint.cli.interactive.studio import studio as run_studio

    raise typer.Exit(run_studio(arguments._replace(paths=[path]), port, opens=opens))


def lsp(
    stdio: Annotated[
        bool, typer.Option("--stdio", help="Accepted for editor compatibility. This is always the transport.")
    ] = False,
) -> None:
    """Run the language server for editors.

    Provides diagnostics, hover, renaming, completion and quick fixes over standard input and output.

    It needs the package pygls.
    """
    from momlint.cli.interactive.lsp import serve

    raise typer.Exit(serve())
