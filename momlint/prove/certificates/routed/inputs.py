"""Extracts the certificate checker's input: links with integer costs, failures, required pairs and next hops.

This module reads only the resolved topology. It uses none of the code that builds overlays or plans routes, so a bug
there cannot mislead the checker.

With N brokers, a *cell* is ``destination * N + broker``: the index of one routing entry. A *state* is one set of failed
links and brokers. Each colour is a state.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from fractions import Fraction
from functools import cached_property
from itertools import chain, combinations, compress, product
from math import comb, prod
from typing import TYPE_CHECKING, NamedTuple, NoReturn

import numpy as np
from numpy.typing import NDArray

from momlint.prove.certificates.routed.form import CUT, NONE, InvalidCertificate

if TYPE_CHECKING:
    from momlint.model.routed.recovery_tables import RecoveryTable
    from momlint.model.topology.resolved import Topic, Topology
    from momlint.model.topology.tolerated import Tolerate


Ints = NDArray[np.int64]
Bools = NDArray[np.bool_]
#: The failed links and the failed brokers, each ascending.
Failed = tuple[tuple[int, ...], tuple[int, ...]]
#: No next hop.
NO_HOP = -1
#: The maximum number of tolerated failures to list. The limit rises if the topology declares more colours.
_MAX_TOLERATED = 20_000


class NextHops(NamedTuple):
    """The next hops of all brokers, stored as one base table and the changes in each failure state.

    The base table is int64[N * N], indexed by ``destination * N + broker``.

    `key` (int64, sorted, unique) is ``state * N * N + cell``. `next` is the next hop for that key, or `NO_HOP`.
    """

    base: Ints
    key: Ints
    next: Ints

    def at(self, key: Ints) -> Ints:
        """Return the next hop for each packed (failure state, destination, broker)."""
        place = np.searchsorted(self.key, key)
        differs = np.append(self.key, -1)[place] == key
        return np.where(differs, np.append(self.next, NO_HOP)[place], self.base[key % max(self.base.size, 1)])


class States(NamedTuple):
    """The failure states that a certificate covers. `failed` lists the failed links and brokers of each.

    The topology's `colours` come first. Without recovery tables, two more groups follow: the no-failure state if it has
    no colour (`intact`, 0 or 1), and the `promised` tolerated failures that have no colour. A topology without colours
    always starts with the no-failure state. `unspoken` counts the tolerated states that are not covered, and is None if
    there are too many to count.
    """

    failed: list[Failed]
    colours: int
    intact: int
    promised: int
    unspoken: int | None

    @classmethod
    def of(cls, topology: Topology, *, colours_only: bool = False) -> States:
        """List the states of a topology. Tolerated failures are sorted by links, then by brokers.

        `colours_only` omits the states without a colour, as recovery tables do.
        """
        colours_only = colours_only or topology.recovery_rows is not None
        declared = [(tuple(colour.failed_links), tuple(colour.failed_brokers)) for colour in topology.colours]
        nothing: Failed = ((), ())
        tolerated = _tolerated_failures(topology, topology.tolerate)
        lacking = None if tolerated is None else sorted({nothing, *tolerated}.difference(declared))
        if colours_only and declared:
            return cls(declared, len(declared), 0, 0, None if lacking is None else len(lacking))
        intact = int(nothing not in declared)
        failures = [] if lacking is None else [failure for failure in lacking if failure != nothing]
        covered = [] if colours_only else failures
        unspoken = None if lacking is None else len(failures) - len(covered)
        return cls(declared + [nothing] * intact + covered, len(declared), intact, len(covered), unspoken)


def needed_cells(topology: Topology, states: States) -> list[Bools]:
    """Mark the pairs that each state requires (bool[N * N]). States with the same service levels share an array.

    A tolerated failure or a planned colour requires only the topics that tolerate it.
    """
    n = len(topology.brokers)
    if all(topic.tolerate is None for topic in topology.topics):
        return [_required_by(topology.topics, n)] * len(states.failed)
    topics_of: dict[Tolerate | None, list[Topic]] = {}
    for topic in topology.topics:
        topics_of.setdefault(topic.tolerate or topology.file_tolerate, []).append(topic)
    levels = [(topics, _tolerated_failures(topology, tolerate)) for tolerate, topics in topics_of.items()]
    planned = topology.planned.scenarios if topology.planned else frozenset()
    written = {state for state, colour in enumerate(topology.colours) if colour.name not in planned}
    shared: dict[tuple[bool, ...], Bools] = {}
    needed = []
    for state, failed in enumerate(states.failed):
        binds_all = state in written or not any(failed)
        # A level with too many failures to list counts as bound. That can only refuse a record.
        is_bound = tuple(binds_all or failures is None or failed in failures for _, failures in levels)
        if is_bound not in shared:
            topics = [topic for own, _ in compress(levels, is_bound) for topic in own]
            shared[is_bound] = _required_by(topics, n) if topics else np.zeros(n * n, bool)
        needed.append(shared[is_bound])
    return needed


def _required_by(topics: Sequence[Topic], n: int) -> Bools:
    """Mark the cells of the pairs that some topics require. Without topics, these are all pairs."""
    needed = np.full((n, n), not topics)
    for topic in topics:
        needed[np.ix_(topic.subscribers, topic.publishers)] = True
    np.fill_diagonal(needed, False)
    return needed.reshape(-1)


def _tolerated_failures(topology: Topology, tolerate: Tolerate | None) -> set[Failed] | None:
    """Return the failure states that a ``tolerate`` covers, including no failure. Return None if there are too many."""
    if tolerate is None:
        return set()
    singles: dict[str, list[Failed]] = {
        "link": [((link,), ()) for link in range(len(topology.links))],
        "broker": [((), (broker,)) for broker in range(len(topology.brokers))],
        "group": [(tuple(group.links), tuple(group.brokers)) for group in topology.groups],
    }
    failures: set[Failed] = set()
    for case in tolerate.cases:
        # For links, brokers, groups and sites: the single failures, and how many of them may occur at once.
        kinds = [
            ([single for index, single in enumerate(singles[limit.kind]) if limit.allows(index)], limit.most)
            for limit in case
        ]
        number = prod(sum(comb(len(kind), size) for size in range(min(most, len(kind)) + 1)) for kind, most in kinds)
        if number > max(_MAX_TOLERATED, len(topology.colours) + 1):
            return None
        choices_by_kind = [
            [subset for size in range(min(most, len(kind)) + 1) for subset in combinations(kind, size)]
            for kind, most in kinds
        ]
        failures.update(_merge_failures(chain.from_iterable(chosen)) for chosen in product(*choices_by_kind))
    return failures


def _merge_failures(failures: Iterable[Failed]) -> Failed:
    """Merge failures into one set of failed links and brokers."""
    links, brokers = set[int](), set[int]()
    for failed_links, failed_brokers in failures:
        links.update(failed_links)
        brokers.update(failed_brokers)
    return tuple(sorted(links)), tuple(sorted(brokers))


class _ArcIndex:
    """Finds the `chosen` arcs by their `key`, which is below `size`."""

    def __init__(self, chosen: Bools, key: Ints, size: int) -> None:
        self._arcs = np.flatnonzero(chosen)[np.argsort(key[chosen], kind="stable")]
        self._first = np.cumsum(np.bincount(key[chosen] + 1, minlength=size + 1))

    def select(self, keys: Ints) -> tuple[Ints, Ints]:
        """Return the arcs that have some keys, as (position in `keys`, arc) arrays."""
        end = self._first[keys + 1]
        lengths = end - self._first[keys]
        owner = np.repeat(np.arange(keys.size), lengths)
        # Shift the results of each key so that they end where its run in `_arcs` ends.
        return owner, self._arcs[np.arange(owner.size) + (end - np.cumsum(lengths))[owner]]


@dataclass(frozen=True)
class CheckerInput:
    """A topology's directed links (A of them) and failure states, as arrays for the certificate checker.

    `tail`, `head` and `link` are int64[A], sorted by tail. `cost` holds A integers, in cost units. `stub` (bool[N])
    marks the brokers that do not forward messages. `needed` (bool[N * N]) marks the required pairs, by cell.
    `covered` (bool[N * N]) marks the cells to check. They include those pairs and every cell that a message can pass.
    """

    topology: Topology
    n: int
    tail: Ints
    head: Ints
    link: Ints
    cost: list[int]
    stub: Bools
    states: States
    needed: Bools
    covered: Bools

    @classmethod
    def of(cls, topology: Topology, states: States, unit: Fraction, *, only_required: bool = False) -> CheckerInput:
        """Build the arrays of a topology. Self-links are skipped, and each cost is the exact decimal in the file.

        Raise `InvalidCertificate` if `unit` does not divide every cost, or if part of the topology could not be read.
        """
        if topology.incomplete:
            raise InvalidCertificate(f"the topology has errors in `{'`, `'.join(sorted(topology.incomplete))}`")
        arcs = sorted(_directed_links(topology, unit))
        if any(cost <= 0 or cost.denominator != 1 for *_, cost in arcs):
            raise InvalidCertificate(f"the unit of cost, {unit}, does not divide the costs of all links")
        tail, head, link = (np.array([arc[place] for arc in arcs], np.int64) for place in range(3))
        n = len(topology.brokers)
        needed = _required_by(topology.topics, n).reshape(n, n)
        stub = np.array([not broker.transit for broker in topology.brokers], bool)
        integer_costs = [cost.numerator for *_, cost in arcs]
        covered = needed | ~stub if only_required else np.ones((n, n), bool)
        np.fill_diagonal(covered, True)
        return cls(topology, n, tail, head, link, integer_costs, stub, states, needed.reshape(-1), covered.reshape(-1))

    @cached_property
    def needed_in(self) -> list[Bools]:
        """Return the part of `needed` that each state requires."""
        return needed_cells(self.topology, self.states)

    def down(self, state: int) -> tuple[Bools, Bools]:
        """Return the failed brokers (bool[N]) and the unusable directed links (bool[A]) of a state."""
        links, brokers = self.states.failed[state]
        failed_brokers, failed_links = np.zeros(self.n, bool), np.zeros(len(self.topology.links), bool)
        failed_brokers[list(brokers)] = True
        failed_links[list(links)] = True
        return failed_brokers, failed_links[self.link] | failed_brokers[self.tail] | failed_brokers[self.head]

    # A cell may use the arcs from its broker to a transit broker or to its destination. The next three methods read
    # this rule from the cell, from the arc and from the arc's head.

    def arcs_of(self, cells: Ints) -> tuple[Ints, Ints]:
        """Return the arcs that some cells may use, as (position in `cells`, arc) arrays."""
        owner, arc = self._onward_by_tail.select(cells % self.n)
        last_owner, last_arc = self._last_by_cell.select(cells)
        return np.concatenate((owner, last_owner)), np.concatenate((arc, last_arc))

    def cells_using(self, arcs: Bools) -> Ints:
        """Return the cells that may use one of the marked arcs."""
        tail, head = self.tail[arcs], self.head[arcs]
        is_last = self.stub[head]
        onward = np.arange(self.n)[:, None] * self.n + tail[~is_last]
        return np.append(onward, head[is_last] * self.n + tail[is_last])

    def cells_before(self, cells: Ints) -> Ints:
        """Return the cells that may forward to one of `cells`, none of which is a destination's own."""
        owner, arc = self._onward_by_head.select(cells % self.n)
        return (cells - cells % self.n)[owner] + self.tail[arc]

    @cached_property
    def _onward_by_tail(self) -> _ArcIndex:
        return _ArcIndex(~self.stub[self.head], self.tail, self.n)

    @cached_property
    def _onward_by_head(self) -> _ArcIndex:
        return _ArcIndex(~self.stub[self.head], self.head, self.n)

    @cached_property
    def _last_by_cell(self) -> _ArcIndex:
        return _ArcIndex(self.stub[self.head], self.head * self.n + self.tail, self.n**2)

    def refuse(self, state: int, cell: int, grade: int, value: int) -> NoReturn:
        """Raise `InvalidCertificate`, explaining why the path cost claimed for one broker and destination is wrong."""
        at, to = self.topology.brokers[cell % self.n].id, self.topology.brokers[cell // self.n].id
        if grade >= 0:
            reason = f"the path from `{at}` to `{to}` is not as short as claimed, or does not use the smallest next hop"
        elif value == NONE:
            reason = f"there is no proof that messages from `{at}` to `{to}` arrive"
        elif value == CUT:
            reason = f"`{at}` is marked as disconnected from `{to}`, but links to a broker that is not"
        else:
            reason = f"messages from `{at}` to `{to}` do not arrive at the claimed cost"
        raise InvalidCertificate(f"{self._state_prefix(state)}{reason}")

    def _state_prefix(self, state: int) -> str:
        """Return a message prefix that names the state, or an empty string if there are no failure states."""
        if state < self.states.colours:
            return f"in scenario `{self.topology.colours[state].name}` "
        links, brokers = self.states.failed[state]
        down = [self.topology.links[link].id for link in links]
        down += [self.topology.brokers[broker].id for broker in brokers]
        if down:
            return f"while `{'` and `'.join(down)}` {'is' if len(down) == 1 else 'are'} down, "
        return "in normal operation, " if len(self.states.failed) > 1 else ""

    def table_hops(self) -> NextHops:
        """Return the next hops in ``routing.tables``. Raise `InvalidCertificate` if two entries conflict."""
        via_by_cell: dict[int, int] = {}
        for row in self.topology.table_rows:
            for dest in row.destinations:
                cell = dest * self.n + row.location
                if via_by_cell.setdefault(cell, row.via) != row.via:
                    self._refuse_conflict(cell)
        base = np.full(self.n**2, NO_HOP, np.int64)
        base[list(via_by_cell.keys())] = list(via_by_cell.values())
        base[:: self.n + 1] = NO_HOP
        return NextHops(base, base[:0], base[:0])

    def rows_beside(self, rows: NextHops, computed: NextHops) -> NextHops:
        """Return the next hops in every state when the static routes `rows` override the `computed` ones.

        ``static_rows: withdraw`` removes a static route while its next hop, or every link to that hop, is down. The
        next wider route then applies.
        """
        size = self.n**2
        cell = np.flatnonzero(rows.base != NO_HOP)
        is_computed = rows.base[computed.key % size] == NO_HOP
        keys, hops = [computed.key[is_computed]], [computed.next[is_computed]]
        # Number the hops that have a link, as ``tail * N + head``, and look up each static route's hop among them.
        via = rows.base[cell]
        linked_hops, hop_of_arc = np.unique(self.tail * self.n + self.head, return_inverse=True)
        static_hops = cell % self.n * self.n + via
        hop_index = np.searchsorted(linked_hops, static_hops)
        # A next hop without a link gets the extra index ``linked_hops.size``, which never fails.
        is_unlinked = np.append(linked_hops, -1)[hop_index] != static_hops
        hop_index[is_unlinked] = linked_hops.size
        withdrawing_states = len(self.states.failed) if self.topology.withdraws_rows else 0
        wider = self._wider_hops()
        number_of_hop = {hop: number for number, hop in enumerate(linked_hops.tolist())} if wider else {}
        # A withdrawn static route falls back to a wider one, or else to the computed next hop.
        for state in range(withdrawing_states):
            failed_brokers, dead_arcs = self.down(state)
            live = np.arange(linked_hops.size + 1) == linked_hops.size
            live[hop_of_arc[~dead_arcs]] = True
            key = state * size + cell[failed_brokers[via] | ~live[hop_index]]
            instead = computed.at(key)
            for position, withdrawn in enumerate((key % size).tolist() if wider else ()):
                for next_hop in wider.get(withdrawn, ()):
                    number = number_of_hop.get(withdrawn % self.n * self.n + next_hop, linked_hops.size)
                    if live[number] and not failed_brokers[next_hop]:
                        instead[position] = next_hop
                        break
            keys.append(key)
            hops.append(instead)
        key = np.concatenate(keys)
        order = np.argsort(key)
        base = np.where(rows.base == NO_HOP, computed.base, rows.base)
        return NextHops(base, key[order], np.concatenate(hops)[order])

    def _wider_hops(self) -> dict[int, list[int]]:
        """Return the next hops of the static routes that a narrower one hides, by cell and narrowest first."""
        ranked: dict[int, list[tuple[int, int]]] = {}
        for row in self.topology.table_rows:
            for hidden in row.hidden:
                ranked.setdefault(hidden.broker * self.n + row.location, []).append((hidden.depth, row.via))
        return {cell: [via for _, via in sorted(hops)] for cell, hops in ranked.items()}

    def recovery_hops(self, rows: RecoveryTable) -> NextHops:
        """Return the next hops in the recovery tables. Raise `InvalidCertificate` if covered entries overlap.

        A cell's base is the entry that applies in most colours (`RecoveryTable.inverted`), if it has one. The colours
        that this entry excludes, and the colours that other entries list, are stored as differences.
        """
        size = self.n**2
        cell = rows.to.astype(np.int64) * self.n + rows.broker
        useful = (rows.to != rows.broker) & self.covered[cell]
        row_of = np.repeat(np.arange(rows.rows), np.diff(rows.start))
        key = rows.listed * np.int64(size) + cell[row_of]
        # A wide route applies in all colours except those that it lists.
        wide = useful & rows.inverted
        base = np.full(size, NO_HOP, np.int64)
        base[cell[wide]] = rows.via[wide]
        excluded = np.sort(key[wide[row_of]])
        listing = np.flatnonzero((useful & ~rows.inverted)[row_of])
        listing = listing[np.argsort(key[listing], kind="stable")]
        listed, via = key[listing], rows.via[row_of[listing]].astype(np.int64)
        # Routes conflict if two are wide, if two list the same colour, or if a wide one does not exclude a listed one.
        overlapping = listed[(base[listed % size] != NO_HOP) & ~_among(listed, excluded)]
        for conflicts in (_repeated(cell[wide]), _repeated(listed), overlapping):
            if conflicts.size:
                self._refuse_conflict(int(conflicts[0] % size))
        gaps = excluded[~_among(excluded, listed)]
        keys = np.concatenate((listed, gaps))
        order = np.argsort(keys)
        return NextHops(base, keys[order], np.concatenate((via, np.full(gaps.size, NO_HOP, np.int64)))[order])

    def _refuse_conflict(self, cell: int) -> NoReturn:
        at, to = self.topology.brokers[cell % self.n].id, self.topology.brokers[cell // self.n].id
        raise InvalidCertificate(f"two routing entries of broker `{at}` give a next hop for `{to}`")


def _directed_links(topology: Topology, unit: Fraction) -> list[tuple[int, int, int, Fraction]]:
    """Return (tail, head, link index, cost in `unit`) for each direction of each link between two brokers."""
    arcs = []
    for index, link in enumerate(topology.links):
        if link.tail == link.head:
            continue
        arcs.append((link.tail, link.head, index, Fraction(repr(link.cost)) / unit))
        if not link.one_way:
            cost_back = link.cost if link.cost_back is None else link.cost_back
            arcs.append((link.head, link.tail, index, Fraction(repr(cost_back)) / unit))
    return arcs


def _repeated(values: Ints) -> Ints:
    """Return the values that occur more than once."""
    ordered: Ints = np.sort(values)
    again: Ints = ordered[1:][ordered[1:] == ordered[:-1]]
    return again


def _among(values: Ints, ordered: Ints) -> Bools:
    """Return a mask of the values that occur in the sorted array `ordered`."""
    place = np.searchsorted(ordered, values)
    is_present: Bools = np.append(ordered, -1)[place] == values
    return is_present
