"""Open a design without the deployment that it describes, so that an edit sees only what the file writes."""

from __future__ import annotations

from typing import TYPE_CHECKING

from momlint.model.opened import Opened
from momlint.model.topology.load import read_documents
from momlint.model.topology.short_forms.products import expand_product
from momlint.source.reader import read_any

if TYPE_CHECKING:
    from momlint.source.workspace import Workspace


def open_design(file: str, workspace: Workspace) -> Opened:
    """Load each document of a topology file as if it had no ``deployment``. Raise `OSError` if it is unreadable."""
    access = workspace.topology_access(file)
    source = read_any(access.read(file), file)
    designs = []
    for loader in read_documents(source, access):
        # `read_documents` leaves these two steps until the deployed brokers are known.
        if loader.is_manifest():
            loader.checked[:] = loader.without_selectors(loader.checked)
            expand_product(loader.checked)
        designs.append(loader.resolve("design", None))
    return Opened(source, designs)
