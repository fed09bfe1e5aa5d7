"""Determine which broker pairs each failure disconnects, and verify the results before they are reported.

MOM501, MOM502 and the ``survives`` policy use this as ``context.cutting``. A failure is a sequence of elements. A
bool[P] mask has one value for each required pair. Only `lacking_path` and `beyond_uplinks` include pairs with an end in
``failures.unprotected``.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING

import numpy as np

from momlint.analysers.routed.cases.proofs import CutClaim
from momlint.analysers.routed.overlay.cuts import AdjacencyLists
from momlint.analysers.routed.overlay.dead_ends import pairs_by_only_link, with_dead_ends_as_leaves
from momlint.analysers.routed.overlay.elements import Elements, connected_pairs, cut_alone, cut_pairs
from momlint.analysers.routed.overlay.ragged import among
from momlint.analysers.routed.overlay.unprotected import UnprotectedEnds, pairs_at
from momlint.analysers.routed.questions.failures import Cut, Survey
from momlint.base.errors import ReplayError
from momlint.base.phrasing import joined, phrase
from momlint.base.search import reachable
from momlint.findings import Affected, Place, RelatedDraft, Witness
from momlint.model.topology.resolved import Tolerate
from momlint.model.topology.tolerated import FailureLimit, ToleratedCase

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.analysers.routed.diagnosis.evidence import EngineResults
    from momlint.analysers.routed.overlay.form import Overlay

#: A batch caches one mask over the required pairs for each element. It has at least so many elements and values.
_TOGETHER, _CACHED_PAIRS = 64, 1 << 24
#: From this many transit brokers, and so many for each route, a proof by cases is faster than the test of each element.
CASES_FROM, _BROKERS_PER_ROUTE = 1_000, 4


class FailureImpact:
    """Computes and caches the pairs that each failed link, broker or group disconnects.

    For a service level, `whole` may be the impact on the pairs of all levels, with the same unprotected brokers.
    """

    def __init__(self, context: EngineResults, whole: FailureImpact | None = None) -> None:
        self.context = context
        self._whole = whole
        self.elements = Elements.of(context.topology)
        self._alone: dict[int, NDArray[np.bool_]] = {}

    @property
    def input_complete(self) -> bool:
        """Return whether links, brokers and topics are known. An unreadable link might provide a redundant path."""
        context = self.context
        return context.is_whole("brokers", "links") and (bool(context.topology.topics) or context.is_whole("topics"))

    @cached_property
    def survey(self) -> Survey:
        """Return the single points of failure; empty if the query is undecided."""
        asked: Sequence[int] = range(len(self.elements))
        if self._whole is not None:
            asked = self._whole.cutting_any(self.context.needs.pairs)
            if not asked:
                return ()
        overlay = with_dead_ends_as_leaves(self.context.overlay)
        if not self.protected.all():
            sources, dests = overlay.pair_source[self.protected], overlay.pair_dest[self.protected]
            overlay = replace(overlay, pair_source=sources, pair_dest=dests)
        subject = phrase("which-failures-disconnect")
        if self._survives_each_element(overlay, subject):
            return ()
        return self.context.ask.survey(overlay, self.elements, asked, subject)

    def _survives_each_element(self, overlay: Overlay, subject: str) -> bool:
        """Return whether a proof by cases shows that a large network with few routes has no single point of failure."""
        ask, routes = self.context.ask, overlay.pair_source.size
        relays = overlay.n if overlay.transit is None else int(np.count_nonzero(overlay.transit))
        if ask.engine == "smt" or not routes or relays < CASES_FROM or relays < _BROKERS_PER_ROUTE * routes:
            return False
        from momlint.analysers.routed.cases.cuts import CutQuery

        limits = ({f"{kind}s": FailureLimit(kind, 1)} for kind in ("link", "broker", "group"))
        any_one = Tolerate(1, 1, 1, alternatives=tuple(ToleratedCase(**limit) for limit in limits))
        finder = ask.cut_finder(CutQuery(overlay, self.elements, any_one, takeover={}))
        if finder.has_cut(np.ones(routes, np.bool_)):
            return False
        topology = replace(self.context.topology, tolerate=any_one)
        ask.confirm_cases(CutClaim(topology, "nobody", overlay.pair_source, overlay.pair_dest, finder.proof), subject)
        return True

    @cached_property
    def cutting(self) -> dict[int, Cut]:
        """Return the single points of failure, keyed by element."""
        return {cut.element: cut for cut in self.survey}

    def cutting_any(self, pairs: NDArray[np.int64]) -> list[int]:
        """Return the single points of failure of some required pairs, given as sorted keys."""
        overlay = self.context.overlay
        positions = np.flatnonzero(among(overlay.keys.pair(overlay.pair_source, overlay.pair_dest), pairs))
        return [element for element in self.cutting if self.pairs((element,))[positions].any()]

    # -- names and source locations ----------------------------------------------------------------------------------

    def name(self, element: int) -> str:
        """Return the link's, broker's or group's id."""
        topology, index = self.context.topology, self.elements.index(element)
        match self.elements.kind(element):
            case "link":
                return topology.links[index].id
            case "broker":
                return topology.brokers[index].id
            case "group":
                return topology.groups[index].name

    def noun(self, element: int) -> str:
        """Return what messages call an element: link, broker, group or site."""
        kind = self.elements.kind(element)
        return self.context.topology.groups[self.elements.index(element)].noun if kind == "group" else kind

    def words(self, elements: Sequence[int]) -> str:
        """Describe links, brokers and groups for a message, such as ``link `1--2` and broker `4```."""
        parts = [f"{self.noun(element)} `{self.name(element)}`" for element in elements]
        return joined(parts)

    def place(self, element: int) -> Place:
        """Return the source location of a link, broker or group."""
        topology, index = self.context.topology, self.elements.index(element)
        match self.elements.kind(element):
            case "link":
                return topology.links[index].place
            case "broker":
                return self.context.broker_place(index)
            case "group":
                return topology.groups[index].place.key

    def declared(self, elements: Iterable[int]) -> list[RelatedDraft]:
        """Return a related location for the declaration of each link, broker or group."""
        return [
            RelatedDraft(
                self.place(element), f"{self.noun(element)} `{self.name(element)}` is declared here", is_critical=True
            )
            for element in elements
        ]

    # -- pairs --------------------------------------------------------------------------------------------------

    @cached_property
    def connected(self) -> NDArray[np.bool_]:
        """Return a mask (bool[P]) of the required broker pairs that are connected in normal operation."""
        return connected_pairs(self.context.overlay)

    @cached_property
    def protected(self) -> NDArray[np.bool_]:
        """Return a mask (bool[P]) of the required broker pairs that have no unprotected end."""
        return ~pairs_at(self.context.overlay, self.context.topology.unprotected)

    def lacking_path(self, failed: Sequence[int]) -> NDArray[np.bool_]:
        """Mark the required broker pairs that a failure disconnects, including the exempt ones (bool[P])."""
        return cut_pairs(self.context.overlay, self.elements, failed, self.connected)

    def beyond_uplinks(self, failed: Sequence[int]) -> NDArray[np.bool_]:
        """Mark the pairs with an unprotected end that a failure disconnects, and that are not exempt (bool[P])."""
        overlay = self.context.overlay
        ends = UnprotectedEnds.of(overlay, self.context.topology.unprotected)
        return self.lacking_path(failed) & ~self.protected & ~ends.exempt_pairs(overlay, self.elements, failed)

    def exempts_every_route(self) -> bool:
        """Return whether each tolerated failure stops an end of every route, or cuts an unprotected end off.

        Further failures restore no route, so the single ones decide.
        """
        topology, overlay = self.context.topology, self.context.overlay
        if topology.tolerate is None or not self.connected.all():
            return False
        ends = UnprotectedEnds.of(overlay, topology.unprotected)
        has_failures = False
        for element in range(len(self.elements)):
            links, brokers = self.elements.kills([element])
            if not (links or brokers) or not self.elements.promises(topology.tolerate, links, brokers):
                continue
            if not brokers.isdisjoint(topology.takeover):
                return False
            is_cut_off = self.lacking_path([element]) & ends.exempt_pairs(overlay, self.elements, [element])
            if not (is_cut_off | pairs_at(overlay, brokers)).all():
                return False
            has_failures = True
        return has_failures

    def isolated_ends(self, failed: Sequence[int], witness: Witness) -> list[str]:
        """Name the ends of a disconnected pair that a failure leaves without a link in the needed direction."""
        links, brokers = self.elements.kills(failed)
        isolated = []
        for name, arcs in ((witness.source, self._graph.out), (witness.destination, self._graph.into)):
            if name and all(link in links or other in brokers for other, link in arcs[self._numbers[name]]):
                isolated.append(name)
        return isolated

    @cached_property
    def _numbers(self) -> dict[str, int]:
        return {self.context.name(broker): broker for broker in range(self.context.overlay.n)}

    def pairs(self, failed: Sequence[int]) -> NDArray[np.bool_]:
        """Mark the required broker pairs that a failure disconnects (bool[P]), without using the engines."""
        if len(failed) != 1 or failed[0] not in self.cutting:
            return self.lacking_path(failed) & self.protected
        if failed[0] in self._by_only_link:
            is_cut = np.zeros_like(self.connected)
            is_cut[self._by_only_link[failed[0]]] = True
            return is_cut
        if failed[0] not in self._alone:
            # Checks request elements in ascending order, and a batch costs little more than one search, so prefetch.
            overlay = self.context.overlay
            size = max(_TOGETHER, _CACHED_PAIRS // len(overlay.pair_source))
            batch = [element for element in self.cutting if element >= failed[0] and element not in self._by_only_link]
            del batch[size:]
            cuts = cut_alone(overlay, self.elements, batch, self.connected & self.protected)
            self._alone = dict(zip(batch, cuts, strict=True))
        return self._alone[failed[0]]

    @cached_property
    def _by_only_link(self) -> dict[int, NDArray[np.intp]]:
        return pairs_by_only_link(self.context.overlay, self.connected & self.protected)

    def beyond_members(self, group: int, members_count: Iterable[int]) -> NDArray[np.bool_]:
        """Mark the broker pairs that a shared-risk group disconnects but no single member does.

        `members_count` selects the members to compare with.
        """
        links, brokers = self.elements.groups[self.elements.index(group)]
        members = {*links, *(self.elements.links + broker for broker in brokers)}
        cut = self.pairs((group,))
        for member in sorted(members.intersection(members_count)):
            if member in self.cutting:
                cut = cut & ~self.pairs((member,))  # not in place: `pairs` caches the array
        return cut

    def shown(self, failed: Sequence[int], cut: NDArray[np.bool_]) -> tuple[Witness, Affected]:
        """Return an example of the disconnected pairs and the affected topics. Raise `ReplayError` if none exists."""
        return self._shown(failed, np.flatnonzero(cut))

    def _shown(self, failed: Sequence[int], positions: NDArray[np.intp]) -> tuple[Witness, Affected]:
        if not positions.size:
            raise ReplayError(phrase("failure-not-replayed", failed=self.words(failed)))
        overlay, context = self.context.overlay, self.context
        pairs = overlay.keys.pair(overlay.pair_source[positions], overlay.pair_dest[positions])
        source, dest = overlay.keys.split_pair(int(pairs[0]))
        return self._witness(failed, source, dest), context.of_pairs(pairs)

    def shown_alone(self, cut: Cut) -> tuple[Witness, Affected]:
        """Return an example and the affected topics for a single point of failure.

        Raise `ReplayError` if an independent search contradicts the engine's result.
        """
        failed = (cut.element,)
        if self.context.topology.topics:
            positions = self._by_only_link.get(cut.element)
            if positions is None:
                positions = np.flatnonzero(self.pairs(failed))
            witness, affected = self._shown(failed, positions)
            if affected.pairs != cut.pairs or witness != self._witness(failed, cut.source, cut.dest):
                raise ReplayError(f"{self.words(failed)} cuts {affected.pairs} pairs, and not {cut.pairs}")
            return witness, affected
        # Without topics, all pairs are required. There may be a million, so verify only the witness.
        if self._is_joined(cut):
            raise ReplayError(phrase("path-remains", failed=self.words(failed)))
        return self._witness(failed, cut.source, cut.dest), Affected((), cut.pairs)

    def _witness(self, failed: Sequence[int], source: int, dest: int) -> Witness:
        name = self.context.name
        return Witness(source=name(source), destination=name(dest), cut=tuple(self.name(element) for element in failed))

    @cached_property
    def _graph(self) -> AdjacencyLists:
        return AdjacencyLists(self.context.overlay)

    def _is_joined(self, cut: Cut) -> bool:
        """Return whether the two brokers that an engine reported as disconnected still have a path."""
        links, brokers = self.elements.kills((cut.element,))
        transit = self.context.overlay.transit

        def successors(at: int) -> list[int]:
            forwards = at == cut.source or (at not in brokers and (transit is None or transit[at]))
            return [to for to, link in self._graph.out[at] if forwards and link not in links]

        return cut.dest in brokers or cut.dest in reachable([cut.source], successors)
