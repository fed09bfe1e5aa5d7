"""Adds the row that most likely needs the edit to a finding at a requirement, such as ``tolerate`` or a budget."""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Sequence
from dataclasses import replace
from itertools import pairwise

from momlint.findings import Affected, Draft, Place, RelatedDraft, Witness
from momlint.model.topology.resolved import Link, Topology
from momlint.model.topology.short_forms.origins import Origins


class RowEvidence:
    """Finds the rows behind the witnesses of one topology."""

    def __init__(self, topology: Topology, origins: Origins) -> None:
        self._origins = origins
        self._places = {broker.id: broker.place for broker in topology.brokers}
        self._link_counts: Counter[str] = Counter()
        # The latency of each link from one broker to another.
        self._hops: dict[tuple[str, str], list[tuple[float, Link]]] = {}
        for link in topology.links:
            tail, head = topology.brokers[link.tail].id, topology.brokers[link.head].id
            self._link_counts.update((tail, head))
            self._hops.setdefault((tail, head), []).append((link.latency_ms, link))
            if not link.one_way:
                back = link.latency_ms if link.latency_ms_back is None else link.latency_ms_back
                self._hops.setdefault((head, tail), []).append((back, link))

    def merged(self, drafts: Sequence[Draft]) -> list[Draft]:
        """Join the findings that exceed one written latency budget through the same cell. The slowest one stays."""
        groups: dict[Hashable, list[Draft]] = {}
        for position, draft in enumerate(drafts):
            key: Hashable = position
            slowest = self._slowest_cell(draft.witness) if draft.code == "MOM601" and draft.witness else None
            if slowest is not None:
                budget = self._origins.written(draft.place), draft.data["allowed_ms"]
                key = budget, self._origins.cell_of(slowest.place)
            groups.setdefault(key, []).append(draft)
        return [group[0] if len(group) == 1 else _slowest_for_all(group) for group in groups.values()]

    def added_to(self, draft: Draft) -> Draft:
        """Return a finding with the slowest cell of its path, or with the row of the end that has fewer links."""
        if draft.witness is None:
            return draft
        related = None
        if "max_latency_ms" in draft.place.path:
            related = self._slowest_cell(draft.witness)
        elif draft.place.section in ("failures", "topics") and not self._origins.cell_of(draft.place):
            related = self._weaker_end(draft.witness)
        return draft if related is None else replace(draft, related=[*draft.related, related])

    def _slowest_cell(self, witness: Witness) -> RelatedDraft | None:
        slowest, most = None, 0.0
        for hop in pairwise(witness.walk):
            for latency, link in self._hops.get(hop, ()):
                place = Place(link.place.document, (*link.place.path, "latency_ms"), "value")
                if latency > most and link.id not in witness.cut and self._origins.cell_of(place):
                    slowest, most = RelatedDraft(place, f"link `{link.id}` takes {latency:g} ms"), latency
        return slowest

    def _weaker_end(self, witness: Witness) -> RelatedDraft | None:
        ends = [end for end in (witness.destination, witness.source) if end and end in self._places]
        for end in sorted(ends, key=self._link_counts.__getitem__):
            if self._origins.cell_of(self._places[end]):
                return RelatedDraft(self._places[end], f"the row of `{end}`")
        return None


def _slowest_for_all(drafts: Sequence[Draft]) -> Draft:
    slowest = max(drafts, key=lambda draft: float(str(draft.data["takes_ms"])))
    impacts = [draft.affected for draft in drafts if draft.affected]
    topics = dict.fromkeys(topic for impact in impacts for topic in impact.topics)
    routes = [part for impact in impacts for part in impact.routes]
    return replace(slowest, affected=Affected(tuple(topics), sum(impact.pairs for impact in impacts), routes))
