"""Defines the data that the SMT templates read: `PathScript` for routing tables, `CutScript` for connectivity.

The solver searches for a set of brokers that a message cannot leave. Its Boolean variables are named by a prefix and an
id: ``b3`` means that broker 3 is in the set, and ``a3`` that it is also up. ``x3`` selects colour 3, and ``d3`` selects
destination 3. ``k0`` and ``m0`` are bits of the selected colour's and destination's number.

The scripts in which the solver derives the paths share three further parts. `ScenarioChoice` lets it choose a failure,
`UplinkChoice` an uplink for each edge, and `CorePaths` decides whether an unprotected end is cut off.

A *colour* is a numbered failure scenario. The *base* holds the next hops of normal operation, and a *delta* is a next
hop that one colour changes. A *term* is SMT-LIB text. `Fragments` serves the witnesses of connectivity.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Sequence, Set
from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING, Literal, NamedTuple

import numpy as np

from momlint.model.failures import Failure
from momlint.model.routed.arrays import distinct, segment_starts
from momlint.model.routed.budgets import Arc, Budget, BudgetModel, Server
from momlint.model.routed.overlay import Packing

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.model.routed.overlay import Overlay
    from momlint.model.topology.takeover import Role


@dataclass(frozen=True)
class PathScript:
    """The template data for the paths to a batch of destinations, in all colours.

    - `dests`: the destinations, ascending.
    - `plain`: for each destination, the colours that use only base hops and have no failed source. They are encoded
      together as "no colour selected".
    - `colours`: the remaining colours of all destinations, ascending.
    - `differs`: bool[destinations, colours], which of those affect which destination.
    - `sources`: the sources to check for each destination.
    - `absent`: the (colour, broker) pairs that are skipped because the broker has failed.
    - `moves`: the hops over existing arcs. A message without a hop stops.
    - `bound`: the hop limit for the layered template.
    """

    dests: tuple[int, ...]
    plain: tuple[tuple[int, ...], ...]
    colours: tuple[int, ...]
    differs: NDArray[np.bool_]
    sources: tuple[tuple[int, ...], ...]
    absent: list[tuple[int, int]]
    moves: ScriptMoves
    bound: int | None = None

    @property
    def dest(self) -> int:
        """Return the destination of a single-destination script."""
        return self.dests[0]

    @property
    def many(self) -> bool:
        """Return whether the solver must choose among several destinations in this script."""
        return len(self.dests) > 1

    @property
    def layers(self) -> range:
        """Return the hop counts from 0 to the hop limit, each of which has its own solver variables."""
        return range((self.bound or 0) + 1)

    @property
    def top(self) -> str:
        """Return the hop limit as a suffix for solver variable names, such as ``_3``.

        The variables of source brokers use it. It is empty if there is no hop limit.
        """
        return "" if self.bound is None else f"_{self.bound}"

    @cached_property
    def colour_symbols(self) -> tuple[str, ...]:
        """Return the solver variables that select a failure scenario, one for each of `colours`."""
        return tuple(f"x{colour}" for colour in self.colours)

    @cached_property
    def dest_symbols(self) -> tuple[str, ...]:
        """Return the solver variables that select a destination, one for each."""
        return tuple(f"d{dest}" for dest in self.dests)

    @property
    def hops(self) -> list[ScriptHop]:
        """Return the hops of the normal routing tables, merging those that several destinations share."""
        place = Packing(self.moves.base.shape[1])  # packs (destination index, broker)
        keys = np.flatnonzero(self.moves.base >= 0)
        heads = self.moves.base.ravel()[keys]
        texts = colour_lists(self.moves.disabled, self.colours, self.moves.base.size)
        if not self.many:
            return [
                ScriptHop(from_broker, to_broker, "", texts[from_broker])
                for from_broker, to_broker in zip(keys.tolist(), heads.tolist(), strict=True)
            ]
        symbols_by_group: dict[tuple[int, int, str], list[str]] = {}
        for key, head in zip(keys.tolist(), heads.tolist(), strict=True):
            row, tail = place.split(key)
            symbols_by_group.setdefault((tail, head, texts[key]), []).append(self.dest_symbols[row])
        return [ScriptHop(tail, head, any_of(dests), but) for (tail, head, but), dests in symbols_by_group.items()]

    @property
    def deltas(self) -> list[ScriptHop]:
        """Return the hops that apply only in particular failure scenarios."""
        moves = self.moves
        colour = [self.colours[index] for index in moves.delta_colour.tolist()]
        hops = list(zip(colour, moves.delta_loc.tolist(), moves.delta_hop.tolist(), strict=True))
        if not self.many:
            return [ScriptHop(tail, head, "", "", colour) for colour, tail, head in hops]
        symbols_by_group: dict[tuple[int, int, int], list[str]] = {}
        for hop, row in zip(hops, moves.delta_dest.tolist(), strict=True):
            symbols_by_group.setdefault(hop, []).append(self.dest_symbols[row])
        return [
            ScriptHop(tail, head, any_of(dests), "", colour) for (colour, tail, head), dests in symbols_by_group.items()
        ]

    @property
    def colour_bits(self) -> BinaryChoice:
        """Return the binary encoding that lets the solver choose at most one colour."""
        return BinaryChoice.of(self.colour_symbols, "k")

    @property
    def dest_bits(self) -> BinaryChoice:
        """Return the binary encoding that lets the solver choose at most one destination."""
        return BinaryChoice.of(self.dest_symbols if self.many else (), "m")

    @property
    def unlike(self) -> list[tuple[str, str]]:
        """Return each colour that affects only some destinations, with an SMT term for those destinations."""
        if not self.many:
            return []
        terms = []
        for index, symbol in enumerate(self.colour_symbols):
            affected = np.flatnonzero(self.differs[:, index]).tolist()
            if len(affected) < len(self.dests):
                terms.append((symbol, any_of([self.dest_symbols[i] for i in affected])))
        return terms

    @property
    def coloured(self) -> list[str]:
        """Return the destinations for which the solver must choose a colour, or ``[""]`` if that is all of them."""
        with_colours = [dest for dest, plain in zip(self.dest_symbols, self.plain, strict=True) if not plain]
        return [""] if len(with_colours) == len(self.dests) else with_colours

    @property
    def asked(self) -> list[tuple[str, str]]:
        """Return the destinations to check and their source brokers, as SMT terms.

        The first is empty if it covers all destinations. A destination may appear among its own sources, because it is
        never in the trap.
        """
        symbols_by_group: dict[tuple[int, ...], list[str]] = {}
        for dest, symbol, sources in zip(self.dests, self.dest_symbols, self.sources, strict=True):
            group = tuple(sorted({*sources, dest})) if self.many else sources
            symbols_by_group.setdefault(group, []).append(symbol)
        return [
            (
                any_of(symbols) if len(symbols_by_group) > 1 else "",
                any_of([f"b{source}{self.top}" for source in sources]),
            )
            for sources, symbols in symbols_by_group.items()
        ]


class ScriptHop(NamedTuple):
    """A hop between two brokers, with the destinations that use it (`guard`) and the colours that do not (`but`).

    Both are SMT-LIB text. `guard` is empty for a single destination. `but` (`` x3 x7``) is empty if the hop always
    applies. `colour` is set for a hop that a failure changes, and None for a normal hop.
    """

    tail: int
    head: int
    guard: str = ""
    but: str = ""
    colour: int | None = None


@dataclass(frozen=True, slots=True)
class SourceNodes:
    """Models each broker that does not forward as two graph nodes: one that receives and one that sends.

    With this split, sets of nodes that no link leaves describe reachability even if some brokers do not forward.

    - `broker`: int64[B], the broker of each node. The first n nodes are the brokers themselves.
    - `start`: int64[n], the node where each broker's messages start, or -1 for a non-transit broker that sends none.
    """

    broker: NDArray[np.int64]
    start: NDArray[np.int64]

    @classmethod
    def of(cls, overlay: Overlay, sources: NDArray[np.integer]) -> SourceNodes:
        """Give each non-transit source broker a second graph node, so that it can send but not forward."""
        all_brokers = np.arange(overlay.n, dtype=np.int64)
        if overlay.transit is None:
            return cls(all_brokers, all_brokers)
        start = np.where(overlay.transit, all_brokers, -1)
        senders = distinct(sources[~overlay.transit[sources]]).astype(np.int64)
        start[senders] = overlay.n + np.arange(senders.size)
        return cls(np.concatenate((all_brokers, senders)), start)

    @property
    def brokers(self) -> int:
        """Return the number of nodes, including the extra source nodes."""
        return len(self.broker)

    @property
    def second(self) -> list[tuple[int, int]]:
        """Return (graph node, broker) for the sending node of each non-transit broker."""
        return list(enumerate(self.broker.tolist()))[len(self.start) :]


@dataclass(frozen=True)
class CutScript:
    """The data for a solver script that searches for network partitions in all failure scenarios.

    It looks for a set of brokers that no working link leaves.

    - `plain`: the colours without failures, encoded as one case.
    - `colours`: the other colours, ascending.
    - `needs`: (sources, destinations). Each source must reach each destination other than itself.
    - `absent`: the failed (colour, broker) pairs. A failed broker is in every set but never counts as a source.
    - `hops`: one for each pair of brokers joined by an arc.
    - `dead`: int64, ascending keys ``hop * K + colour index`` of the failed hops.
    - `mortal`: the colours in which each broker fails, for the brokers that ever do.
    - `starts`: the source nodes of non-transit brokers.
    """

    plain: tuple[int, ...]
    colours: tuple[int, ...]
    needs: list[tuple[tuple[int, ...], tuple[int, ...]]]
    absent: list[tuple[int, int]]
    hops: list[ScriptHop]
    dead: NDArray[np.int64]
    mortal: dict[int, list[int]]
    starts: SourceNodes

    @cached_property
    def colour_symbols(self) -> tuple[str, ...]:
        """Return the solver variables that select a failure scenario, one for each of `colours`."""
        return tuple(f"x{colour}" for colour in self.colours)

    @property
    def colour_bits(self) -> BinaryChoice:
        """Return the binary encoding that lets the solver choose at most one colour."""
        return BinaryChoice.of(self.colour_symbols, "k")

    @property
    def dest(self) -> int:
        """Return the destination of a single-destination script."""
        return self.needs[0][1][0]

    def held(self, broker: int) -> str:
        """Return the variable that is true if the broker is up and on the source's side of a network partition."""
        return f"a{broker}" if broker in self.mortal else f"b{broker}"

    @property
    def wanted(self) -> list[tuple[str, str, str]]:
        """Return the SMT terms that test whether a partition separates each group of sources and destinations.

        Each item is (symbol, "a source is in the set", "all destinations are in the set").

        A single entry gets no symbol.
        """
        is_single = len(self.needs) == 1
        return [
            (
                "" if is_single else f"need{index}",
                any_of([self.held(source) for source in sources]),
                all_of([f"b{dest}" for dest in dests]),
            )
            for index, (sources, dests) in enumerate(self.needs)
        ]


class CorePaths:
    """The paths between the `unprotected` brokers and the core, on one `side` of a route.

    Each of the `arcs` is (tail, head, the term that it is down), and `relays` has a flag for each broker.

    - `steps`: the symbol of each arc that a path may take, with the term that it is down.
    - `brokers`: for each unprotected broker, the symbols that start or enter there, and those that leave it.

    An end that reaches the core has a path there, and the solver must choose its arcs. It enters or starts at each
    broker at most once, and leaves each broker that it enters. The arcs from a start therefore form no cycle, and end
    in the core.
    """

    def __init__(
        self,
        side: Literal["sends", "receives"],
        arcs: Iterable[tuple[int, int, str]],
        relays: Sequence[bool],
        unprotected: Set[int],
    ) -> None:
        self._side = side
        self._unprotected = unprotected
        self.steps: list[tuple[str, str]] = []
        entering: dict[int, list[str]] = defaultdict(list)
        leaving: dict[int, list[str]] = defaultdict(list)
        for tail, head, is_down in arcs:
            # A subscriber's path is followed backwards.
            near, far = (tail, head) if side == "sends" else (head, tail)
            if near in unprotected and relays[far]:
                symbol = f"{side}_over_{len(self.steps)}"
                self.steps.append((symbol, is_down))
                leaving[near].append(symbol)
                entering[far].append(symbol)
        self.brokers = [([self.joined(broker), *entering[broker]], leaving[broker]) for broker in sorted(unprotected)]

    def joined(self, broker: int) -> str:
        """Return a term that can be true unless a broker is unprotected and cut off."""
        return f"{self._side}_{broker}" if broker in self._unprotected else "true"


def core_paths(
    arcs: Sequence[tuple[int, int, str]], relays: Sequence[bool], unprotected: Set[int]
) -> tuple[CorePaths, CorePaths]:
    """Return the paths from the unprotected publishers to the core, and those to the unprotected subscribers."""
    return CorePaths("sends", arcs, relays, unprotected), CorePaths("receives", arcs, relays, unprotected)


class Fragments:
    """The fragments of some colours. Each has the number ``colour index * n + its topmost broker``.

    - `of`: int64[colours, n], the fragment of each broker. A failed broker is a fragment without links.
    - `tail`, `head`: int64, the distinct pairs of fragments that a live link joins.

    The links of the forest that work in a colour join its brokers into a few fragments. Only the links between
    different fragments need a clause, so a single failure costs a few lines instead of a copy of the network.
    """

    def __init__(self, overlay: Overlay, colours: NDArray[np.integer]) -> None:
        one_direction = overlay.arc_tail < overlay.arc_head
        tail, head, link = (
            overlay.arc_tail[one_direction],
            overlay.arc_head[one_direction],
            overlay.arc_link[one_direction],
        )
        # These arrays have one column per colour. `top` holds the topmost broker of each broker's fragment.
        down = np.ascontiguousarray(overlay.failed_broker[colours].T)
        dead = np.ascontiguousarray(overlay.failed_link[colours].T)[link] | down[tail] | down[head]
        top = np.repeat(np.arange(overlay.n, dtype=np.int32)[:, None], len(colours), axis=1)
        for parent, child, edge in _forest(overlay.n, tail.tolist(), head.tolist()):
            np.copyto(top[child], top[parent], where=~dead[edge])
        self.of = Packing(overlay.n).pack(np.arange(len(colours))[:, None], top.T)
        edges, index = np.nonzero((top[tail] != top[head]) & ~dead)
        ends = self.of[index, tail[edges]], self.of[index, head[edges]]
        pairs = Packing(self.of.size)
        self.tail, self.head = pairs.split(distinct(pairs.pack(np.minimum(*ends), np.maximum(*ends))))


def _forest(n: int, tails: list[int], heads: list[int]) -> list[tuple[int, int, int]]:
    """Return the (parent, child, edge) triples of a breadth-first forest, parents first."""
    neighbours: list[list[tuple[int, int]]] = [[] for _ in range(n)]
    for edge, (tail, head) in enumerate(zip(tails, heads, strict=True)):
        neighbours[tail].append((head, edge))
        neighbours[head].append((tail, edge))
    seen, triples = [False] * n, []
    for root in range(n):
        if seen[root]:
            continue
        seen[root] = True
        queue = [root]
        for parent in queue:
            for child, edge in neighbours[parent]:
                if not seen[child]:
                    seen[child] = True
                    queue.append(child)
                    triples.append((parent, child, edge))
    return triples


@dataclass(frozen=True, slots=True)
class ScriptMoves:
    """The next hops of a solver script, as int64 arrays.

    Colours index `PathScript.colours`, and destinations index `PathScript.dests`. There are K colours and n brokers.

    - `base`: [destinations, n], the next hop over an existing arc, or -1.
    - `disabled`: ascending keys ``(j * n + u) * K + colour`` that disable the base hop from u to destination j.
    - `delta_*`: the colour-specific hops over live arcs, sorted by destination.
    """

    base: NDArray[np.int64]
    disabled: NDArray[np.int64]
    delta_dest: NDArray[np.int64]
    delta_colour: NDArray[np.int64]
    delta_loc: NDArray[np.int64]
    delta_hop: NDArray[np.int64]


@dataclass(frozen=True, slots=True)
class BinaryChoice:
    """A binary encoding that lets the solver choose at most one symbol. `literals` holds each symbol's bit pattern.

    Each symbol implies its own pattern, and no two patterns hold together. With three symbols, the second implies
    ``(and k0 (not k1))``.
    """

    bits: tuple[str, ...]
    literals: tuple[tuple[str, str], ...]

    @classmethod
    def of(cls, symbols: Sequence[str], bit: str) -> BinaryChoice:
        """Number the symbols, using bit variables with the prefix `bit`."""
        count = max(0, len(symbols) - 1).bit_length()
        bits = tuple(f"{bit}{i}" for i in range(count))
        if not count:
            return cls(bits, ())
        negations = [f"(not {name})" for name in bits]
        literals = []
        for number, symbol in enumerate(symbols):
            pattern = [bits[i] if number >> i & 1 else negations[i] for i in range(count)]
            literals.append((symbol, all_of(pattern)))
        return cls(bits, tuple(literals))


def any_of(terms: Sequence[str]) -> str:
    """Return the disjunction of the terms. A single term stays bare, because ``or`` needs two operands."""
    return f"(or {' '.join(terms)})" if len(terms) > 1 else "".join(terms)


def all_of(terms: Sequence[str]) -> str:
    """Return the conjunction of the terms."""
    return f"(and {' '.join(terms)})" if len(terms) > 1 else "".join(terms)


def colour_lists(keys: NDArray[np.int64], colours: Sequence[int], count: int) -> list[str]:
    """Format lists of colours as solver symbols, such as `` x3 x7``.

    A key is ``owner * len(colours) + index``, where the owner is the number of the list.
    """
    texts = [""] * count
    if not len(keys):
        return texts
    owner, index = Packing(len(colours)).split(keys)
    starts = segment_starts(owner)
    bounds = [*starts.tolist(), len(keys)]
    symbols = [f" x{colour}" for colour in colours]
    terms = [symbols[i] for i in index.tolist()]
    for number, begin, end in zip(owner[starts].tolist(), bounds[:-1], bounds[1:], strict=True):
        texts[number] = "".join(terms[begin:end])
    return texts


class UplinkChoice:
    """The uplinks of some edges. Without `any_uplink`, an edge uses all links to the hub of its first working one.

    An edge passes over its uplinks in order. It keeps the first that works and that it prefers, or else the last that
    works. The solver chooses the preferences, so it can select any working uplink.
    """

    def __init__(self, model: BudgetModel, scenarios: ScenarioChoice, *, any_uplink: bool) -> None:
        self._model = model
        self._scenarios = scenarios
        self._any_uplink = any_uplink
        self._is_used: dict[Arc, str] = {}
        #: The symbols that the script must declare.
        self.preferences: list[str] = []

    def add(self, broker: int, role: Role) -> None:
        """Let a broker choose an uplink for one role, if it is an edge."""
        if not self._model.is_edge[broker]:
            return
        arcs = [arc for _, arc in self._model.uplinks(broker, role)]
        # The terms that the edge has passed over each earlier uplink.
        passed: list[str] = []
        for position, arc in enumerate(arcs):
            is_eligible = f"(not {self._scenarios.arc_down(arc)})"
            if self._any_uplink and (later := arcs[position + 1 :]):
                self.preferences.append(f"keeps_{arc.tail}_{arc.head}_{arc.link}")
                is_last = conjunction([self._scenarios.arc_down(other) for other in later])
                is_eligible = conjunction([is_eligible, disjunction([self.preferences[-1], is_last])])
            self._is_used[arc] = conjunction([*passed, is_eligible])
            passed.append(f"(not {is_eligible})")
        if not self._any_uplink:
            hubs = self.hubs(broker, role)
            self._is_used.update((arc, hubs[hub]) for hub, arc in self._model.uplinks(broker, role))

    def hubs(self, edge: int, role: Role) -> dict[int, str]:
        """Return the term that an edge uses each of its hubs."""
        terms: dict[int, dict[str, None]] = {}
        for hub, arc in self._model.uplinks(edge, role):
            terms.setdefault(hub, {})[self._is_used[arc]] = None
        return {hub: disjunction(conditions) for hub, conditions in terms.items()}

    def unused(self, arc: Arc) -> str:
        """Return the term that an arc is an uplink which its edge does not use."""
        return f"(not {self._is_used[arc]})" if arc in self._is_used else "false"


def conjunction(terms: Collection[str]) -> str:
    """Return the conjunction of some terms."""
    return f"(and {' '.join(terms)})" if len(terms) > 1 else "".join(terms) or "true"


def disjunction(terms: Collection[str]) -> str:
    """Return the disjunction of some terms."""
    return f"(or {' '.join(terms)})" if len(terms) > 1 else "".join(terms) or "false"


class ScenarioChoice:
    """The scenarios of a model, as far as they concern some `links` and `brokers`.

    - `causes`: for each of ``link_7`` and ``broker_3`` that can fail, the selectors and picks that fail it.
    - `cases`: the selectors of ``tolerate``.
    - `excluded`: the selectors of the planned colours that only other service levels tolerate.
    - `failing`: the selectors and picks that fail anything. `stops` holds what each of them fails.
    - `counters`: lists of symbols, each with the most that may be true.

    The solver sets at most one *selector*: ``colour_2`` for a declared colour, or ``case_0`` for a case of
    ``tolerate``. Within a case it sets *picks* such as ``pick_0_link_7``. Without a selector, nothing has failed.
    """

    def __init__(self, model: BudgetModel, links: Collection[int], brokers: Collection[int]) -> None:
        topology = model.topology
        self._links, self._brokers = links, brokers
        self.selectors: list[str] = []
        self.cases: list[str] = []
        #: Each pick, with the selector of its case.
        self.picks: list[tuple[str, str]] = []
        self.causes: dict[str, list[str]] = {}
        self.failing: list[str] = []
        self.stops: dict[str, Failure] = {}
        self.counters: list[tuple[list[str], int]] = []
        #: Recovery tables have routes only for the declared colours.
        self.is_required = model.has_recovery and bool(topology.colours)
        for index, colour in enumerate(topology.colours):
            self.selectors.append(f"colour_{index}")
            self._fail(f"colour_{index}", colour.failed_links, colour.failed_brokers)
        self.excluded = [f"colour_{index}" for index, colour in enumerate(topology.colours) if not colour.is_binding]
        if topology.tolerate is not None and not model.has_recovery:
            self._add_cases(model)
        self._limit(self.selectors, 1)

    def _add_cases(self, model: BudgetModel) -> None:
        topology = model.topology
        assert topology.tolerate is not None
        totals = {"link": len(topology.links), "broker": len(topology.brokers), "group": len(topology.groups)}
        for number, case in enumerate(topology.tolerate.cases):
            self.selectors.append(f"case_{number}")
            self.cases.append(f"case_{number}")
            for limit in case:
                picks = []
                for element in limit.pool(totals[limit.kind]):
                    symbol = f"pick_{number}_{limit.noun}_{element}"
                    if limit.kind == "group":
                        self._fail(symbol, topology.groups[element].links, topology.groups[element].brokers)
                    elif limit.kind == "link" and element in self._links:
                        self._fail(symbol, [element], [])
                    elif limit.kind == "broker" and element in self._brokers:
                        self._fail(symbol, [], [element])
                    else:
                        continue
                    picks.append(symbol)
                self.picks += ((symbol, f"case_{number}") for symbol in picks)
                self._limit(picks, limit.most)

    def _fail(self, cause: str, links: Collection[int], brokers: Collection[int]) -> None:
        if links or brokers:
            self.failing.append(cause)
            self.stops[cause] = Failure.of(links, brokers)
        for link in links:
            if link in self._links:
                self.causes.setdefault(f"link_{link}", []).append(cause)
        for broker in brokers:
            if broker in self._brokers:
                self.causes.setdefault(f"broker_{broker}", []).append(cause)

    def _limit(self, symbols: list[str], most: int) -> None:
        if len(symbols) > most:
            self.counters.append((symbols, most))

    def any_down(self, links: Iterable[int] = (), brokers: Iterable[int] = ()) -> str:
        """Return the term that one of some links and brokers is down."""
        symbols = [*(f"link_{link}" for link in links), *(f"broker_{broker}" for broker in brokers)]
        return disjunction([symbol for symbol in symbols if symbol in self.causes])

    def arc_down(self, arc: Arc) -> str:
        """Return the term that an arc is down."""
        return self.any_down([arc.link], [arc.tail, arc.head])

    def serves(self, server: Server) -> str:
        """Return the term that a broker serves the clients of its `home`."""
        preferred_down = [self.any_down(brokers=[broker]) for broker in server.after]
        return conjunction([f"(not {self.any_down(brokers=[server.broker])})", *preferred_down])

    def limits(self, budget: Budget, publisher: Server) -> dict[str, int]:
        """Return each limit of a budget, under the term that it applies to the messages from a broker."""
        serves = self.serves(publisher)
        limits = {} if budget.failure is None else {serves: budget.failure}
        if budget.normal is not None and budget.normal != budget.failure:
            limits[conjunction([serves, "(not failure)"])] = budget.normal
        return limits
