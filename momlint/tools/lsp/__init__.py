"""Implement the language server, ``momlint lsp``.

Start with `momlint.tools.lsp.server`, which handles the requests. `momlint.tools.lsp.folder` tracks the open documents.
Only `server`, `editor` and `name_requests` depend on the protocol.

Checks run in the main thread, where a signal can cancel them. The server receives whole documents, because Python and
editors disagree about line ends. It opens at most 200 topologies to find those that include a file.
"""
