"""Encodes the queries about delivery and connectivity as SMT-LIB scripts.

    brokers: [a, b, c]
    links: [[a, b], [b, c], {between: [a, c], cost: 3}]
    topics:
      orders: {publishers: [a], subscribers: [c]}

    >>> (section,) = sections_of(overlay, query)  # Does the message from a to c arrive?
    >>> open_session("z3", bare(overlay.n, section), limits).find() is None  # No entry traps it, so it does.
    True

The encodings are in ``templates/smt/*.smt2.j2``. This module supplies their hops, colours and sources: a `PathScript`
for routing tables, and a `CutScript` for connectivity. A script covers many destinations, because solver start-up
dominates on small networks. Apart from an `EntryGraph`, it has a selector variable for each. The work is proportional
to brokers × destinations + deltas, never to colours × brokers².

For "does every message arrive?", `EntryGraph` turns a `PathScript` into one Boolean for each routing entry.

A *routing entry* is the next hop of one broker towards one destination. Take three brokers, and messages from ``a`` to
``c``. They normally go ``a → b → c``. In the colour ``red``, the link from ``b`` to ``c`` fails, and ``b`` sends them
back to ``a``. In ``blue``, ``a`` sends them straight to ``c``. Such a changed entry is an *override*.

    entry   broker   colour   next hop   successor   clause
    e0      a        normal   b          e1          e0 => e1
    e1      b        normal   c          e2          e1 => e2
    e2      c        normal   arrived    none        not e2
    e3      a        blue     c          e2          e3 => e2
    e4      b        red      a          e4          e4 => e4

The successor of an override is the next override of its colour on the message's path. From ``b`` in ``red``, the
message goes to ``a``, and the normal hop of ``a`` brings it back to e4. If the path meets no further override, the
successor is the normal entry of the next hop. An entry without a working next hop has no successor, and no clause.

A true Boolean means "a message that reaches this entry never arrives". The clauses force each entry that leads to the
destination to be false. Only those that lead into a loop or a dead end can be true.

In each colour, one entry *decides* the fate of a message: the first override on its normal path, or else the normal
entry of its publisher. The script asserts that some entry which may decide is true, here ``e0 or e3 or e4``. If that is
unsatisfiable, every message arrives in every colour. Here the solver sets e4. `EntryDeliveries` lists the messages that
e4 decides: "from ``a`` to ``c`` in ``red``". That list can be empty. momlint then asks again about the other entries,
until none can be true.

No variable selects a colour, because that choice would take most of the solver's time. One script thus covers all
colours of several destinations. ``templates/smt/entries.smt2.j2``, at the root of the repository, prints it, and
`traps.never_arriving` runs it. A query with a hop limit has another script, but its witness uses this graph too.

There can be millions of entries, so the code works on whole arrays. ``Packing(n)`` stores a pair as the integer ``first
* n + second``, and `distinct` sorts an array and drops its repeats.

An *overlay* is a routed topology as arrays. Its *base* holds the next hops of normal operation, and a *delta* is a next
hop that one *colour*, or failure scenario, changes. A *section* is the data of one script. `cuts` builds those for
connectivity, and `walks` those for routing tables.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import chain, pairwise
from typing import TYPE_CHECKING

import numpy as np

from momlint.base.rendering import template
from momlint.model.routed.arrays import ValueIndex, among, distinct, segment_starts
from momlint.model.routed.overlay import NO_HOP, Packing, marked
from momlint.model.routed.subtrees import Subtrees, Upstream
from momlint.solvers.routed.script_data import CutScript, PathScript, ScriptHop, ScriptMoves, SourceNodes, colour_lists

if TYPE_CHECKING:
    from collections.abc import Iterator

    from numpy.typing import NDArray

    from momlint.model.routed.overlay import Overlay
    from momlint.model.routed.queries import RoutingQuery


#: The approximate number of hops and deltas per script. Larger scripts are no faster, because clause learning across
#: destinations costs more than it saves (bench/engines/bench_smt.py).
_BATCH = 400

#: Scripts without destination selectors are limited only by memory. These are their batch size, the assumed maximum of
#: brokers visited per source, and the number of table cells read at once.
_BATCH_OF_ENTRIES = 4000
_BROKERS_MET = 16
_CELLS = 1_000_000

#: Marks a missing entry.
NO_ENTRY = -1


def render(
    overlay: Overlay,
    question: RoutingQuery,
    *,
    brokers: Sequence[str] = (),
    colours: Sequence[str] = (),
    title: str = "",
    cores: bool = True,
) -> str:
    """Render a query as an SMT-LIB 2 script with one check-sat per destination.

    The query holds if all are unsat.

    `brokers` and `colours` give the names by id for the comments, and `title` is a one-line heading. With `cores`,
    assertions are named so that an unsat core lists the routing entries that the proof needs: ``hop_2_to_5``,
    ``hop_2_to_5_in_3`` in colour 3, and ``link_2_4_to_5`` for ``connected``. An empty query has no check-sat. Raises
    `ValueError` for a missing hop bound.
    """
    names = CommentNames(brokers, colours, _comment(title) or "broker network")
    encode = cuts if question.kind == "connected" else walks
    return template(template_of(question, overlay.n)).render(
        sections=list(encode(overlay, question, together=False)), brokers=range(overlay.n), names=names, named=cores
    )


def sections_of(overlay: Overlay, question: RoutingQuery) -> Iterator[EntryGraph | PathScript | CutScript]:
    """Split a query into batches, one per solver script."""
    if question.kind == "connected":
        yield from cuts(overlay, question)
        return
    for section in walks(overlay, question):
        yield EntryGraph(section) if section.bound is None else section


class EntryGraph:
    """The routing entries for a batch of destinations, each with its successor.

    The normal table has a row for each destination, and a column for each broker. A normal entry has the number of its
    *cell* in that table, and the overrides get the numbers after those. A colour is an index into ``script.colours``.
    """

    def __init__(self, script: PathScript) -> None:
        self.script = script
        normal_hops = script.moves.base
        row_count, self.broker_count = normal_hops.shape
        #: Packs (row, broker) into a cell.
        self.cells = Packing(self.broker_count)
        #: Packs (cell, colour) into a key.
        self.keys = Packing(len(script.colours))
        rows = np.arange(row_count, dtype=np.int64)
        self._destination_cells = self.cells.pack(rows, np.array(script.dests, np.int64))

        next_cells = self.cells.pack(rows[:, None], normal_hops)
        #: For each cell, the cell of its normal next hop, or `NO_ENTRY`.
        self.normal_successors = np.where(normal_hops >= 0, next_cells, NO_ENTRY).ravel()
        #: For each cell, whether the query concerns the messages that start there.
        self.is_source = self._mark_sources()
        #: The key of each override, ascending.
        self.override_keys, override_targets = self._list_overrides()
        #: The number of each override's entry.
        self.override_entries, successors, lengths = self._link_overrides(override_targets)

        #: For each entry, its successor or `NO_ENTRY`.
        self.successors = np.concatenate((self.normal_successors, successors))
        #: For each entry, the hops to its successor: 2 for e4, and 0 only at a destination. The script does not use
        #: them. They serve the witness, which gives each entry its distance from the destination.
        self.lengths = np.concatenate((np.ones(normal_hops.size, np.int64), lengths))
        self.lengths[self._destination_cells] = 0

    def _mark_sources(self) -> NDArray[np.bool_]:
        sources_by_row = self.script.sources
        counts = [len(sources) for sources in sources_by_row]
        rows = np.repeat(np.arange(len(counts)), counts)
        brokers = np.fromiter(chain.from_iterable(sources_by_row), np.int64, sum(counts))
        is_source = np.zeros(len(self.normal_successors), np.bool_)
        is_source[self.cells.pack(rows, brokers)] = True
        return is_source

    def _list_overrides(self) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
        """Return the key of each override, and its *target*: the cell of its next hop, or `NO_ENTRY`."""
        moves = self.script.moves
        # The four `delta_` arrays list the new, working hops of the colours, by row, broker, colour and next hop.
        rerouted_cells = self.cells.pack(moves.delta_dest, moves.delta_loc)
        rerouted_keys = self.keys.pack(rerouted_cells, moves.delta_colour)
        # A colour can also disable a normal hop without giving a new one. `disabled` has those keys.
        keys = distinct(np.concatenate((moves.disabled, rerouted_keys)))
        targets = np.full(len(keys), NO_ENTRY)
        targets[np.searchsorted(keys, rerouted_keys)] = self.cells.pack(moves.delta_dest, moves.delta_hop)
        return keys, targets

    def _link_overrides(
        self, targets: NDArray[np.int64]
    ) -> tuple[NDArray[np.int64], NDArray[np.int64], NDArray[np.int64]]:
        """Number the overrides. Return the entry of each override, and the successor and length of each new entry."""
        cell_count = len(self.normal_successors)
        next_overrides, hops = self._next_overrides(targets)
        entries = np.empty(len(targets), np.int64)

        # After the last override on a path, such as e3, the colour no longer matters. All last overrides with the same
        # cell and target therefore share one entry. Adding 1 lets `NO_ENTRY` be packed too.
        is_last = next_overrides == NO_ENTRY
        cell_and_target = Packing(cell_count + 1)
        last_hops = cell_and_target.pack(self.keys.first(self.override_keys[is_last]), targets[is_last] + 1)
        shared_hops = distinct(last_hops)
        entries[is_last] = cell_count + np.searchsorted(shared_hops, last_hops)
        shared_successors = cell_and_target.second(shared_hops) - 1

        # Each other override, such as e4, has an entry of its own.
        is_chained = ~is_last
        entries[is_chained] = cell_count + len(shared_hops) + np.arange(np.count_nonzero(is_chained))
        chained_successors = entries[next_overrides[is_chained]]

        successors = np.concatenate((shared_successors, chained_successors))
        lengths = np.concatenate((np.ones(len(shared_hops), np.int64), hops[is_chained]))
        return entries, successors, lengths

    def _next_overrides(self, targets: NDArray[np.int64]) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
        """Follow the normal hops from the target of each override, up to the next override of the same colour.

        Return its position in `override_keys`, or `NO_ENTRY`, and the hops between the two overrides.
        """
        next_overrides = np.full(len(targets), NO_ENTRY)
        hops = np.ones(len(targets), np.int64)
        if not len(targets):
            return next_overrides, hops
        # Only overrides with the same destination and colour can follow each other. They form a group.
        cells, colours = self.keys.split(self.override_keys)
        groups = Packing(len(self.script.colours)).pack(self.cells.first(cells), colours)
        group_count = len(self.script.dests) * len(self.script.colours)

        # For each group, `upstream` lists the cells whose normal path meets one of its overrides.
        # `Subtrees` needs `NO_HOP` as its only negative value.
        normal_paths = Subtrees(np.maximum(self.script.moves.base, NO_HOP))
        upstream = Upstream(normal_paths, group_count, groups, cells)
        first_override, distance = upstream.next_marks(length=np.ones(upstream.cell.size, np.int64))

        positions = upstream.find(groups, targets)
        meets_override = (targets != NO_ENTRY) & (positions >= 0)
        next_overrides[meets_override] = first_override[positions[meets_override]]
        hops[meets_override] += distance[positions[meets_override]]
        return next_overrides, hops

    # What the template prints

    @cached_property
    def deciding(self) -> NDArray[np.int64]:
        """Return the entries of the sources, and all overrides on their normal paths, ascending.

        That includes an override which an earlier one bypasses. It decides no message, so it may be true in a proof.
        """
        sources = np.flatnonzero(self.is_source)
        is_on_normal_path = _reachable(sources, self.normal_successors)
        override_cells = self.keys.first(self.override_keys)
        overrides = self.override_entries[is_on_normal_path[override_cells]]
        return distinct(np.concatenate((sources, overrides)))

    @cached_property
    def _is_needed(self) -> NDArray[np.bool_]:
        """Return for each entry whether a deciding entry leads to it. The script omits the others."""
        return _reachable(self.deciding, self.successors)

    @property
    def entries(self) -> list[int]:
        """Return the entries that get a Boolean, ascending."""
        return np.flatnonzero(self._is_needed).tolist()

    @property
    def hops(self) -> list[tuple[int, int]]:
        """Return the implications, each as an entry and its successor."""
        entries = np.flatnonzero(self._is_needed & (self.successors != NO_ENTRY))
        return list(zip(entries.tolist(), self.successors[entries].tolist(), strict=True))

    @property
    def arrived(self) -> list[int]:
        """Return the entries of the destinations, which must be false."""
        return [cell for cell in self._destination_cells.tolist() if self._is_needed[cell]]


@dataclass(frozen=True, slots=True)
class CommentNames:
    """The broker and colour names for a script's comments. Numeric ids are used if there are no names."""

    broker_names: Sequence[str] = ()
    colour_names: Sequence[str] = ()
    title: str = ""

    @property
    def brokers(self) -> list[tuple[int, str]]:
        """Return the (id, name) of each named broker."""
        return [(i, _comment(name)) for i, name in enumerate(self.broker_names)]

    def broker(self, broker: int) -> str:
        """Return a broker's name, or its symbol if it has none."""
        return _comment(self.broker_names[broker]) if self.broker_names else f"b{broker}"

    def colour(self, colour: int) -> str:
        """Return a colour's label."""
        return f"colour {_comment(self.colour_names[colour]) if self.colour_names else colour}"

    def plain(self, colours: Sequence[int]) -> str:
        """Return the colours' labels, separated by commas."""
        return ", ".join(self.colour(colour) for colour in colours)


def _comment(text: str) -> str:
    """Make text safe for a comment by removing line breaks and unprintable characters."""
    return "".join(character if character.isprintable() else "�" for character in " ".join(text.split()))


def bare(n: int, section: EntryGraph | PathScript | CutScript) -> str:
    """Render one batch for a network of `n` brokers, without comments or names."""
    if isinstance(section, EntryGraph):
        return template("smt/entries.smt2.j2").render(s=section)
    name = "smt/cut.smt2.j2" if isinstance(section, CutScript) else "smt/bounded.smt2.j2"
    return template(name).render(sections=(section,), brokers=range(n), names=None, named=False)


def template_of(question: RoutingQuery, n: int) -> str:
    """Return the name of the readable template for a query.

    A path that arrives visits no broker twice, so a bound of n - 1 hops or more is no restriction. Raises `ValueError`
    if an ``arrive-within`` query has a missing or negative bound.
    """
    if question.kind == "connected":
        return "smt/cut.smt2.j2"
    if question.kind == "arrive":
        return "smt/trap.smt2.j2"
    if question.bound is None or question.bound < 0:
        raise ValueError("a hop limit query needs a bound of at least 0")
    return "smt/trap.smt2.j2" if question.bound >= n - 1 else "smt/bounded.smt2.j2"


class _Arcs:
    """The adjacent broker pairs and their failures in each queried colour.

    Parallel links count as one pair, which is live while any of them is.

    - `pair`: int64, ascending keys ``tail * n + head``.
    - `dead_colour`, `dead_pair`: the pairs without a live arc.
    - `failed_colour`, `failed_broker`: the brokers that are down.
    - `colours`: int64, the queried colours, ascending.
    - `up`: bool[n], the brokers that are up in at least one of them.
    """

    def __init__(self, overlay: Overlay, question: RoutingQuery) -> None:
        self.n = overlay.n
        self.overlay = overlay
        self.colours: NDArray[np.int64] = distinct(question.colours).astype(np.int64)
        self.with_colour = Packing(overlay.colours)
        code = overlay.keys.pair(overlay.arc_tail, overlay.arc_head)
        self.pair = distinct(code)
        self.failed_colour, self.failed_broker = self._queried(overlay.failed_broker)
        self.dead_colour, self.dead_pair = self._dead(np.searchsorted(self.pair, code))
        self.up = np.bincount(self.failed_broker, minlength=self.n) < len(self.colours)

    def _queried(self, failed: NDArray[np.bool_]) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
        """Return the (colour, element) pairs that a mask of `Overlay` marks in the queried colours."""
        colour, element = marked(failed)
        asked = among(colour, self.colours)
        return colour[asked], element[asked]

    def _dead(self, pair_of_arc: NDArray[np.intp]) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
        """Return the neighbouring brokers that have no working link, as sorted (colour, pair) arrays."""
        overlay, in_colour = self.overlay, Packing(len(self.pair))
        colour, link = self._queried(overlay.failed_link)
        which, arc = ValueIndex(overlay.arc_link, overlay.links).members(link)
        hit = np.sort(in_colour.pack(colour[which], pair_of_arc[arc]))
        # A pair is dead if all its parallel links have failed, or if either of its brokers has.
        times = np.searchsorted(hit, hit, "right") - np.searchsorted(hit, hit)
        dead = [hit[times == np.bincount(pair_of_arc)[in_colour.second(hit)]]]
        for end in overlay.keys.split_pair(self.pair):
            which, pair = ValueIndex(end, self.n).members(self.failed_broker)
            dead.append(in_colour.pack(self.failed_colour[which], pair))
        return in_colour.split(distinct(np.concatenate(dead)))

    def pair_of(self, tail: NDArray[np.int64], head: NDArray[np.int64]) -> NDArray[np.int64]:
        """Return the index of each (tail, head) pair, or -1 if the brokers are equal or not adjacent."""
        code = self.overlay.keys.pair(tail, head)
        if not len(self.pair):
            return np.full(code.shape, -1, dtype=np.int64)
        at = np.minimum(np.searchsorted(self.pair, code), len(self.pair) - 1)
        is_adjacent = (self.pair[at] == code) & (head != NO_HOP) & (head != tail)
        return np.where(is_adjacent, at, -1)


# -- cuts -----------------------------------------------------------------------------------------------------------


def cuts(overlay: Overlay, question: RoutingQuery, *, together: bool = True) -> Iterator[CutScript]:
    """Yield the template data for a connectivity query (``cut.smt2.j2``).

    There is one script if `together`, else one per destination. An empty query has none.
    """
    arcs = _Arcs(overlay, question)
    apart = (question.sources != question.dests) & arcs.up[question.dests]
    starts = SourceNodes.of(overlay, question.sources[apart])
    # The required pairs, as groups of (sources, destinations). A source is a node of `starts`.
    needs = products(starts.start[question.sources[apart]], question.dests[apart])
    if not needs or not len(arcs.colours):
        return
    # Number the hops: the adjacent pairs whose first broker can send or forward.
    tail, head = overlay.keys.split_pair(arcs.pair)
    usable_pairs = np.flatnonzero((tail != head) & (starts.start[tail] >= 0))
    tail = starts.start[tail]
    hop_of_pair = np.full(len(arcs.pair), -1, dtype=np.int64)
    hop_of_pair[usable_pairs] = np.arange(len(usable_pairs))
    hop = hop_of_pair[arcs.dead_pair]
    # Find the colours in which a hop or a broker fails, and list the colours in which each hop is dead.
    differs: NDArray[np.int64] = distinct(np.concatenate([arcs.dead_colour[hop >= 0], arcs.failed_colour]))
    packed = Packing(len(differs)).pack(hop, np.searchsorted(differs, arcs.dead_colour))
    dead: NDArray[np.int64] = distinct(packed[hop >= 0])
    but = colour_lists(dead, differs.tolist(), len(usable_pairs))
    # List the colours in which each node fails. A non-transit broker's sending node fails with it.
    failed = list(zip(arcs.failed_colour.tolist(), arcs.failed_broker.tolist(), strict=True))
    sending_node = {broker: start for start, broker in starts.second}
    failed += [(colour, sending_node[broker]) for colour, broker in failed if broker in sending_node]
    mortal: dict[int, list[int]] = {}
    for colour, broker in failed:
        mortal.setdefault(broker, []).append(colour)
    hops = [
        ScriptHop(hop_tail, hop_head, "", text)
        for hop_tail, hop_head, text in zip(tail[usable_pairs].tolist(), head[usable_pairs].tolist(), but, strict=True)
    ]
    plain = tuple(np.setdiff1d(arcs.colours, differs, assume_unique=True).tolist())
    if together:
        split = [needs]
    else:
        split = [
            [(tuple(source for source in sources if source != dest), (dest,))]
            for sources, dests in needs
            for dest in dests
        ]
        split.sort(key=lambda need: need[0][1])
    for script_needs in split:
        yield CutScript(
            plain,
            colours=tuple(differs.tolist()),
            needs=script_needs,
            absent=failed,
            hops=hops,
            dead=dead,
            mortal=mortal,
            starts=starts,
        )


def products(sources: NDArray[np.integer], dests: NDArray[np.integer]) -> list[tuple[tuple[int, ...], tuple[int, ...]]]:
    """Group broker pairs into (sources, destinations) sets in which every source needs every destination.

    All pairs of a network form a single product. A destination may appear among its own sources.
    """
    order = np.argsort(dests, kind="stable")
    starts = segment_starts(dests[order])
    dests_by_group: dict[tuple[int, ...], list[int]] = {}
    for dest, dest_sources in zip(dests[order[starts]].tolist(), np.split(sources[order], starts[1:]), strict=False):
        dests_by_group.setdefault(tuple(sorted((*dest_sources.tolist(), dest))), []).append(dest)
    groups = []
    for group_sources, group_dests in dests_by_group.items():
        if len(group_dests) == 1:
            others = tuple(source for source in group_sources if source != group_dests[0])
            groups.append((others, tuple(group_dests)))
        else:
            groups.append((group_sources, tuple(group_dests)))
    return groups


# -- paths ----------------------------------------------------------------------------------------------------------


def walks(
    overlay: Overlay, question: RoutingQuery, *, together: bool = True, batch: int = _BATCH_OF_ENTRIES
) -> Iterator[PathScript]:
    """Yield the template data for a path query by ascending destination, batched if `together`.

    A batch without a hop bound has about `batch` routing entries. Destinations that are down in every queried colour
    are skipped. Raises `ValueError` for an invalid hop bound.
    """
    return _Encoder(overlay, question).scripts(batch, together=together)


class _Encoder:
    """A builder for the scripts of one path query.

    The sources and the deltas are sorted by destination. Those of `_dests[i]` run from `bounds[i]` to `bounds[i + 1]`,
    in `_source_bounds` and `_delta_bounds`.
    """

    def __init__(self, overlay: Overlay, question: RoutingQuery) -> None:
        n = overlay.n
        self._bound = question.bound if template_of(question, n) == "smt/bounded.smt2.j2" else None
        self._overlay = overlay
        self._n = n
        self._arcs = _Arcs(overlay, question)
        colours = self._arcs.colours
        self._asked_colour = np.zeros(overlay.colours, dtype=bool)
        self._asked_colour[colours] = True

        apart = (question.sources != question.dests) & self._arcs.up[question.dests]
        order = np.lexsort((question.sources[apart], question.dests[apart]))
        self._sources = question.sources[apart][order].astype(np.int64)
        dests = question.dests[apart][order].astype(np.int64)
        starts = segment_starts(dests)
        self._dests = dests[starts]
        self._source_bounds = np.append(starts, len(dests))
        self._delta_columns()

    def _delta_columns(self) -> None:
        """Sort the relevant route changes by destination, and note which of them use a working link."""
        overlay, n, arcs = self._overlay, self._n, self._arcs
        colour, dest, loc = overlay.keys.split(overlay.delta_key)
        asked_dest = np.zeros(n, dtype=bool)
        asked_dest[self._dests] = True
        keep = np.flatnonzero(self._asked_colour[colour] & asked_dest[dest] & (loc != dest))
        colour, dest, loc, hop = colour[keep], dest[keep], loc[keep], overlay.delta_next[keep].astype(np.int64)
        # The searches are fastest while the deltas are still sorted by colour.
        pair, in_colour = arcs.pair_of(loc, hop), Packing(len(arcs.pair))
        live = (pair >= 0) & ~among(in_colour.pack(colour, pair), in_colour.pack(arcs.dead_colour, arcs.dead_pair))
        order = np.argsort(dest.astype(np.min_scalar_type(n)), kind="stable")  # numpy radix-sorts narrow integers
        self._delta_colour, self._delta_loc = colour[order], loc[order]
        self._delta_hop, self._delta_live = hop[order], live[order]
        self._delta_bounds = np.append(np.searchsorted(dest[order], self._dests), len(dest))

    def scripts(self, batch: int, *, together: bool) -> Iterator[PathScript]:
        """Yield the template data for each batch of destinations."""
        if not len(self._arcs.colours):
            return
        if self._bound is None:
            most, cells = batch, _CELLS
            cost_per_dest = np.minimum(self._n, _BROKERS_MET * np.diff(self._source_bounds))
        else:
            most, cells = _BATCH, _BATCH
            cost_per_dest = np.full(len(self._dests), self._n)
        # A batch takes destinations until it has `most` entries or `cells` table cells, but at least one.
        size = np.cumsum(np.diff(self._delta_bounds) + cost_per_dest)
        first = 0
        while first < len(self._dests):
            last = first + 1
            if together:
                done = size[first - 1] if first else 0
                last = max(last, int(np.searchsorted(size, done + most, side="right")))
                last = min(last, first + max(1, cells // self._n))
            yield self._script(first, last)
            first = last

    def _script(self, first: int, last: int) -> PathScript:
        """Build the template data for the destinations with indices from `first` to `last` (exclusive)."""
        n, arcs, overlay = self._n, self._arcs, self._overlay
        dests, colour_count = self._dests[first:last], overlay.colours
        count, place = len(dests), Packing(n)
        # Each array has a row for each destination. `alive` marks the queried colours in which it is up. `pair` has the
        # index of each broker's normal hop in `arcs.pair`, or -1. `place` packs (row, broker).
        alive = ~overlay.failed_broker[:, dests].T & self._asked_colour

        base = overlay.base[dests].astype(np.int64)
        pair = arcs.pair_of(np.broadcast_to(np.arange(n, dtype=np.int64), base.shape), base)
        pair[np.arange(count), dests] = -1

        # Select the deltas of these destinations. A delta matters only in a colour in which its destination is up.
        part = slice(self._delta_bounds[first], self._delta_bounds[last])
        delta_dest = np.repeat(np.arange(count), np.diff(self._delta_bounds[first : last + 1]))
        delta_colour, delta_loc = self._delta_colour[part], self._delta_loc[part]
        asked = alive[delta_dest, delta_colour]
        # A base hop applies unless its arc is dead or a delta (even a dead one) replaces it.
        dead_tail = overlay.keys.split_pair(arcs.pair[arcs.dead_pair])[0]
        row, dead = np.nonzero((pair[:, dead_tail] == arcs.dead_pair) & alive[:, arcs.dead_colour])
        replaced = asked & (pair[delta_dest, delta_loc] >= 0)
        # The (place, colour) of each base hop that does not apply.
        but = distinct(
            np.concatenate(
                (
                    arcs.with_colour.pack(place.pack(row, dead_tail[dead]), arcs.dead_colour[dead]),
                    arcs.with_colour.pack(place.pack(delta_dest, delta_loc), delta_colour)[replaced],
                )
            )
        )
        # Only a delta over a live arc becomes a hop.
        use = asked & self._delta_live[part]
        delta_dest, delta_colour, delta_loc = delta_dest[use], delta_colour[use], delta_loc[use]
        delta_hop = self._delta_hop[part][use]

        # Find the colours in which a queried source has failed.
        begin, end = self._source_bounds[first], self._source_bounds[last]
        lengths = np.diff(self._source_bounds[first : last + 1])
        wanted = np.zeros((count, n), dtype=bool)
        wanted[np.repeat(np.arange(count), lengths), self._sources[begin:end]] = True
        row, failure = np.nonzero(wanted[:, arcs.failed_broker] & alive[:, arcs.failed_colour])

        # The script needs only the colours that change a hop or fail a source. Number those from 0.
        differs = np.zeros((count, colour_count), dtype=bool)
        but_place, but_colour = arcs.with_colour.split(but)
        differs[place.first(but_place), but_colour] = True
        differs[delta_dest, delta_colour] = True
        differs[row, arcs.failed_colour[failure]] = True
        colours = np.flatnonzero(differs.any(axis=0))
        index_of = np.zeros(colour_count, dtype=np.int64)
        index_of[colours] = np.arange(len(colours))
        moves = ScriptMoves(
            base=np.where(pair >= 0, base, -1),
            disabled=Packing(len(colours)).pack(but_place, index_of[but_colour]),
            delta_dest=delta_dest,
            delta_colour=index_of[delta_colour],
            delta_loc=delta_loc,
            delta_hop=delta_hop,
        )
        absent = distinct(place.pack(arcs.failed_colour[failure], arcs.failed_broker[failure]))
        plain = alive & ~differs
        bounds = (self._source_bounds[first : last + 1] - begin).tolist()
        sources = self._sources[begin:end].tolist()
        return PathScript(
            dests=tuple(dests.tolist()),
            plain=tuple(tuple(np.flatnonzero(row).tolist()) for row in plain),
            colours=tuple(colours.tolist()),
            differs=differs[:, colours],
            sources=tuple(tuple(sources[start:stop]) for start, stop in pairwise(bounds)),
            absent=[place.split(key) for key in absent.tolist()],
            moves=moves,
            bound=self._bound,
        )


def _reachable(starts: NDArray[np.int64], successors: NDArray[np.int64]) -> NDArray[np.bool_]:
    """Return for each entry whether it is one of `starts`, or follows one. This is a breadth-first search."""
    is_reached = np.zeros(len(successors), np.bool_)
    frontier = starts
    while len(frontier):
        is_reached[frontier] = True
        following = successors[frontier]
        following = distinct(following[following != NO_ENTRY])
        frontier = following[~is_reached[following]]
    return is_reached
