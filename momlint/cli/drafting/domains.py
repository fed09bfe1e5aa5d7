"""Finds whether a deployment survives a machine, a zone and a drain today, for ``momlint init --requirements``."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from momlint.cli.drafting.drafts import DraftChecker, Requirements
from momlint.model.topology import Topology

#: Most regions have this many zones. No file shows that, so a draft only suggests it.
_USUAL_ZONES: Final = 3


def with_domains(draft: Requirements, topologies: Sequence[Topology], trial: DraftChecker) -> Requirements:
    """Add those of ``machines``, ``zones`` and ``drains`` under which every proved entry stays proved."""
    clusters = (cluster for topology in topologies for cluster in topology.clusters)
    if not any(cluster.placement is not None and len(cluster.members) > 1 for cluster in clusters):
        return draft
    # Each key is checked on its own, so the trials need no other failures.
    plain = Requirements(draft.entries, colours=draft.colours, takeover=draft.takeover)
    proved = {*trial.holding(plain)}
    if not proved:
        return draft

    def holds(key: str, fewest_zones: int = 0) -> bool:
        candidate = plain._replace(domains=(key,), fewest_zones=fewest_zones)
        return proved <= {*trial.holding(candidate)} and not trial.adds_findings(plain, candidate)

    draft = draft._replace(domains=tuple(filter(holds, ("machines", "zones", "drains"))))
    if "zones" in draft.domains or not holds("zones", _USUAL_ZONES):
        return draft
    return draft.leaving(
        f"The loss of a zone. If the nodes lie in at least {_USUAL_ZONES} zones, add `zones: 1` to `tolerate` and "
        f"`domains: {{zones: {_USUAL_ZONES}}}` to `failures`."
    )
