"""Reports MOM829: a failover breaks the required event order."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from momlint.analysers.sites.reporting import drafts

if TYPE_CHECKING:
    from momlint.analysers.sites.queries import FailoverCheck
    from momlint.findings import Draft


def find(case: FailoverCheck) -> Iterator[Draft]:
    """Yield a finding with a trace for each delivery setting that lets a failover reorder events."""
    yield from drafts(case, "MOM829")
