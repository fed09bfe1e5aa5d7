"""Search for combined failures in an overlay with non-transit brokers (*leaves*), with few failure variables.

A path uses the links of no leaf but its own two ends. All leaves can therefore share their variables: ``out_0`` means
that the first uplink of the source has failed, and ``in_0`` says so of the destination. The set of brokers in
``failures.smt2.j2`` then holds only transit brokers, and a leaf is a condition on its neighbours.

The encoding is exact, and takes nothing from the graph engine.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from typing import TYPE_CHECKING, Final, Literal, TypeAlias

import numpy as np

from momlint.analysers.routed.overlay.ragged import distinct, segment_starts
from momlint.analysers.routed.smt.cutsets import FailureScript, ScriptOpener, failure_symbols, symbol
from momlint.analysers.routed.smt.scenarios import all_of, any_of
from momlint.analysers.routed.smt.script_data import SourceNodes
from momlint.analysers.solving.session import Some

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.analysers.routed.overlay.elements import Elements, Split
    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.analysers.solving.session import SolverSession

#: ``out`` stands for the source of a pair, and ``in`` for its destination.
_Side: TypeAlias = Literal["out", "in"]
_OTHER: Final[dict[_Side, _Side]] = {"out": "in", "in": "out"}


def first_failure(
    overlay: Overlay,
    elements: Elements,
    split: Split,
    connected: NDArray[np.bool_],
    open_script: ScriptOpener,
    guess: Sequence[int],
) -> tuple[int, ...] | None:
    """Return the first failure of a split that disconnects a `connected` pair. No smaller failure may do so."""
    if not guess and open_script(_Encoding(overlay, elements, split, connected, ()).script()).find() is None:
        return None
    failed: list[int] = []
    for _ in range(sum(draw.number for draw in split)):
        encoding = _Encoding(overlay, elements, split, connected, failed)
        last = max(failed, default=-1)
        signs = {element: names for element, names in sorted(encoding.signs().items()) if element > last}
        session = open_script(encoding.script())
        for element in failed:
            session.require(symbol(elements, element))
        lowest = _lowest(session, signs, next((element for element in guess if element in signs), None))
        if lowest is None:
            break
        failed.append(lowest)
        if (leaf := encoding.leaf_of.get(lowest)) is not None:
            connected = connected & ((overlay.pair_source == leaf) | (overlay.pair_dest == leaf))
    return tuple(failed) or None


def _lowest(session: SolverSession, signs: dict[int, list[str]], guess: int | None) -> int | None:
    """Return the first element of `signs` for which some symbol can be true, by bisection."""

    def has_any(elements: Sequence[int]) -> bool:
        names = list(dict.fromkeys(name for element in elements for name in signs[element]))
        return bool(names) and session.find(Some(names)) is not None

    suspects = list(signs)
    if guess is not None and has_any([guess]) and not has_any(suspects[: suspects.index(guess)]):
        return guess
    if not has_any(suspects):
        return None
    while half := len(suspects) // 2:
        suspects = suspects[:half] if has_any(suspects[:half]) else suspects[half:]
    return suspects[0]


class _Encoding:
    """The script for the `asked` pairs. The `named` elements have their own variables, even if they are uplinks."""

    def __init__(
        self, overlay: Overlay, elements: Elements, split: Split, asked: NDArray[np.bool_], named: Sequence[int]
    ) -> None:
        assert overlay.transit is not None
        self._overlay, self._elements, self._split = overlay, elements, split
        self._node = {broker: node for node, broker in enumerate(np.flatnonzero(overlay.transit).tolist())}
        self._link_failures, self._broker_failures = failure_symbols(elements, split)
        self._ends = {"out": overlay.pair_source[asked], "in": overlay.pair_dest[asked]}
        self._arcs: list[tuple[str, int, list[str]]] = []
        #: The neighbours of each leaf on one side, as (broker, link): first the transit brokers, then the leaves.
        self._uplinks: dict[tuple[_Side, int], list[tuple[int, int]]] = defaultdict(list)
        self._direct: dict[tuple[_Side, int], list[tuple[int, int]]] = defaultdict(list)
        #: The leaf of each link that has no variable of its own.
        self.leaf_of: dict[int, int] = {}
        self._read_arcs()
        for element in named:
            self.leaf_of.pop(element, None)
        #: The symbol of each condition, by its term.
        self._conditions: dict[str, str] = {}
        #: The links that shared variables stand for, as (link, variable, side, leaf).
        self._shared: list[tuple[int, str, _Side, int]] = []
        self._cut_off: dict[_Side, dict[int, str]] = {}
        for side in _OTHER:
            self._cut_off[side] = {end: self._is_cut_off(side, end) for end in distinct(self._ends[side]).tolist()}
        self._lost_dests = self._lost_partners("out")

    def _read_arcs(self) -> None:
        overlay = self._overlay
        for tail, head, link in np.column_stack((overlay.arc_tail, overlay.arc_head, overlay.arc_link)).tolist():
            if tail in self._node and head in self._node:
                self._arcs.append((self._holds(tail), self._node[head], self._link_failures[link]))
            elif head in self._node:
                self._uplinks["out", tail].append((head, link))
                self.leaf_of[link] = tail
            elif tail in self._node:
                self._uplinks["in", head].append((tail, link))
                self.leaf_of[link] = head
            else:
                self._direct["out", tail].append((head, link))
                self._direct["in", head].append((tail, link))

    def _holds(self, broker: int) -> str:
        """Return the symbol that a transit broker is up and in the set."""
        return f"{'a' if self._broker_failures[broker] else 'b'}{self._node[broker]}"

    def _condition(self, term: str) -> str:
        """Return a symbol that implies a term."""
        return self._conditions.setdefault(term, f"c{len(self._conditions)}")

    def _is_cut_off(self, side: _Side, end: int) -> str:
        """Return the condition that a source is up and sends only into the set, or a destination gets nothing of it."""
        if end in self._node:
            return self._holds(end) if side == "out" else f"(not b{self._node[end]})"
        itself = symbol(self._elements, self._elements.links + end)
        terms = [f"(not {group})" for group in self._broker_failures[end] if group != itself]
        for position, (hub, link) in enumerate(self._uplinks[side, end]):
            failures = list(self._link_failures[link])
            if link in self.leaf_of and (own := symbol(self._elements, link)) in failures:
                failures[failures.index(own)] = shared = f"{side}_{position}"
                self._shared.append((link, shared, side, end))
            is_useless = f"b{self._node[hub]}" if side == "out" else f"(not {self._holds(hub)})"
            terms.append(any_of([is_useless, *failures]))
        return self._condition(all_of(terms))

    def _lost_partners(self, side: _Side) -> dict[int, str]:
        """Return, for each end of one side, the condition that a partner is cut off and has no direct link to it."""
        order = np.argsort(self._ends[side], kind="stable")
        ends, others = self._ends[side][order], self._ends[_OTHER[side]][order]
        starts, cut_off = segment_starts(ends), self._cut_off[_OTHER[side]]
        conditions = {}
        for end, partners in zip(ends[starts].tolist(), np.split(others, starts[1:]), strict=True):
            terms = {partner: cut_off[partner] for partner in partners.tolist()}
            for partner, link in self._direct[side, end]:
                if partner in terms:
                    terms[partner] = all_of([terms[partner], any_of(self._link_failures[link])])
            conditions[end] = self._condition(any_of(sorted(set(terms.values()))))
        return conditions

    def _has_variable(self, element: int) -> bool:
        """Return whether an element has its own variable. A leaf has none, because its failure disconnects nothing."""
        if self._elements.kind(element) == "broker":
            return self._elements.index(element) in self._node
        return element not in self.leaf_of

    def signs(self) -> dict[int, list[str]]:
        """Add and return the symbols that each imply that an element is part of a disconnecting failure."""
        signs: dict[int, list[str]] = defaultdict(list)
        for draw in self._split:
            for element in filter(self._has_variable, draw.pool):
                signs[element].append(symbol(self._elements, element))
        lost = {"out": self._lost_dests, "in": self._lost_partners("in")}
        for link, shared, side, leaf in self._shared:
            signs[link].append(self._condition(all_of([shared, self._cut_off[side][leaf], lost[side][leaf]])))
        return signs

    def script(self) -> FailureScript:
        """Return the data of the template."""
        counters: list[tuple[str, list[str], int]] = []
        for draw in self._split:
            symbols = [symbol(self._elements, element) for element in filter(self._has_variable, draw.pool)]
            if draw.noun == "link":
                symbols += sorted({shared for _, shared, _, _ in self._shared})
            if draw.number:
                counters.append((draw.noun, symbols, draw.number))
        sources_of: dict[str, set[str]] = defaultdict(set)
        for source, lost in self._lost_dests.items():
            sources_of[lost].add(self._cut_off["out"][source])
        stopping = [self._broker_failures[broker] for broker in self._node]
        nodes = np.arange(len(self._node))
        return FailureScript(
            brokers=nodes.size,
            mortal=[(node, failures) for node, failures in enumerate(stopping) if failures],
            arcs=self._arcs,
            needs=[(sorted(sources), [f"(not {lost})"]) for lost, sources in sources_of.items()],
            counters=counters,
            starts=SourceNodes(nodes, nodes),
            conditions=[(name, term) for term, name in self._conditions.items()],
        )
