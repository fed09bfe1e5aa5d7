"""MOM409: reports each broker that can fail together with all its ``takeover`` targets."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.analysers.bridged.context import BridgedContext
from momlint.base.phrasing import phrase
from momlint.findings import Draft


def find(context: BridgedContext) -> Iterator[Draft]:
    """Yield the findings, if the topology has ``takeover``."""
    if context.topology.takeover_places:
        yield from context.run(phrase("standby-check"), _failed_targets)


def _failed_targets(context: BridgedContext) -> Iterator[Draft]:
    from momlint.analysers.bridged.fault_tolerance.failed_targets import failed_targets

    return failed_targets(context.topology)
