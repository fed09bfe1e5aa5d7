"""Reports MOM826: a standby lacks replicated state, so it reuses a sequence number or forgets a subscriber."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from momlint.analysers.sites.reporting import drafts

if TYPE_CHECKING:
    from momlint.analysers.sites.queries import FailoverCheck
    from momlint.findings import Draft


def find(case: FailoverCheck) -> Iterator[Draft]:
    """Yield a finding with a replayed trace for each kind of state that must be replicated but is not."""
    yield from drafts(case, "MOM826")
