"""Opens an input again after a trial edit, which applies a fix in memory to test it."""

from __future__ import annotations

from momlint.readers.inputs.model import Unit, Workspace
from momlint.readers.inputs.opened import Opened
from momlint.readers.inputs.opening import Complete, open_unit
from momlint.readers.inputs.units import units_of


def open_edited(unit: Unit, workspace: Workspace, complete: Complete | None = None) -> Opened:
    """Open a unit with the contents of `workspace`. Raise `OSError` if a main file cannot be read.

    A deployment stores what its addresses lead to. If the edit starts a link to another address, it is found again.
    """
    opened = open_unit(unit, workspace, complete)
    if isinstance(unit, str):
        return opened
    brokers = (broker for part in opened.joined.values() for broker in part.network.brokers.values())
    resolved = dict(unit.peers)
    if all(
        (broker.id, address.host, address.port) in resolved
        for broker in brokers
        for address in broker.addresses()
        if address.host
    ):
        return opened
    files = [unit.described_by.file] if unit.described_by is not None else unit.files
    regrouped = [
        other for other in units_of(files, workspace) if not isinstance(other, str) and other.files == unit.files
    ]
    return open_unit(regrouped[0], workspace, complete) if len(regrouped) == 1 else opened
