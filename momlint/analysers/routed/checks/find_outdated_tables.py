"""MOM411: report planned recovery tables whose network has changed."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.base.phrasing import phrase
from momlint.findings import Draft


def find(context: CheckContext) -> Iterator[Draft]:
    """Yield at most one finding. `momlint.lint.outdated_tables` lets it stand for the faults of the tables."""
    topology = context.topology
    # An input error also changes the digest, but planning again would not correct it.
    if topology.planned is None or not context.is_whole("brokers", "links", "groups", "failures.tolerate"):
        return
    if any(colour.incomplete and colour.name not in topology.planned.scenarios for colour in topology.colours):
        return
    from momlint.analysers.routed.recovery.record import is_outdated

    if is_outdated(topology):
        yield Draft("MOM411", topology.section_places["failures.recovery"], phrase("outdated-tables"))
