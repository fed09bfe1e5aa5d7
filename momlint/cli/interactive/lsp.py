"""Implements ``momlint lsp``: runs the language server on standard input and output."""

from __future__ import annotations

from typing import TYPE_CHECKING

from momlint.base.errors import UsageError
from momlint.base.extras import install_advice
from momlint.run.arguments import Arguments
from momlint.run.options import options_of

if TYPE_CHECKING:
    from momlint.lint import Options


def serve() -> int:
    """Run the language server and return its exit code. Raise `UsageError` if the ``lsp`` extra is missing."""
    try:
        from momlint.tools.lsp.server import serve as serve_editor
    except ModuleNotFoundError as error:
        if error.name is None or error.name.partition(".")[0] not in ("pygls", "lsprotocol"):
            raise
        raise UsageError(f"the language server needs pygls; {install_advice('lsp')}") from error
    return serve_editor(_options_for)


def _options_for(file: str) -> Options:
    """Return the check options for a file. Use the graph engine unless the configuration selects another."""
    from momlint.tools.lsp.folder import with_graph

    return with_graph(options_of(Arguments([file], quiet=True)))
