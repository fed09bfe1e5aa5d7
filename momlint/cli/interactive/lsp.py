"""Implements ``momlint lsp``: runs the language server on standard input and output."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING

from momlint.base.errors import UsageError
from momlint.base.extras import install_advice
from momlint.run.options import Arguments, options_of

if TYPE_CHECKING:
    from momlint.checking import Options


def serve() -> int:
    """Run the language server and return its exit code. Raise `UsageError` if the ``lsp`` extra is missing."""
    if not hasattr(sys.stdout, "buffer"):  # The protocol counts bytes, so a stream of text cannot carry it.
        raise UsageError("the language server needs a standard output that takes bytes")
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
