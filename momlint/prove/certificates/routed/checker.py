"""Checks the claims of one record against a routed topology.

`form` describes the records. A *state* is one set of failed links and brokers, and the *intact* state has none.

Check the path costs in a certificate with exact arithmetic.

The checker computes no paths. It shares no code with the engines, the planner or their overlay. A message for broker d
may use a live arc that leads to d or to a transit broker. In one failure state, let D(v) be the potential (the
remaining cost) of broker v for d, w(v, u) the cost of the cheapest usable arc to u, and f(v) the next hop. For every v
≠ d, the checker tests these claims:

* Delivery: D(d) = 0 and D(v) = w(v, f(v)) + D(f(v)). Costs are positive, so D falls with every hop and the message
  reaches d without a loop. For computed next hops, D(v) = min over u of w(v, u) + D(u).
* Disconnection: v is marked `CUT`, and so is every broker that a usable arc reaches from v. No path leaves the marked
  brokers, and d is not marked.
* Shortest paths, if claimed: D(v) ≤ w(v, u) + D(u) for every usable arc, and every broker has a potential or is
  disconnected.
* The tie-break, if claimed: f(v) is the smallest u with D(v) = w(v, u) + D(u).

Each condition involves only one broker and its neighbours. The base is checked once, without failures. Each state then
rechecks the cells next to a changed potential, a changed next hop or a failed link, and the cells that failed the base
check. Time grows with the differences between states. Memory grows with brokers² and the certificate's size.

Extract the certificate checker's input: links with integer costs, failures, required pairs and next hops.

This module reads only the resolved topology. It uses none of the code that builds overlays or plans routes, so a bug
there cannot mislead the checker.

With N brokers, a *cell* is ``destination * N + broker``: the index of one routing entry. A *state* is one set of failed
links and brokers. Each colour is a state.
"""

from __future__ import annotations

import reprlib
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from fractions import Fraction
from functools import cached_property
from itertools import chain, combinations, compress, product
from math import comb, prod
from typing import TYPE_CHECKING, Any, NamedTuple, NoReturn

import numpy as np
from numpy.typing import NDArray

from momlint.base.progress import announce_step
from momlint.model.topology.uplinks import between_hubs
from momlint.prove.certificates.digests import digest as digest_of
from momlint.prove.certificates.routed.form import (
    CUT,
    HUBS_ONLY,
    LEGACY_CLAIMS,
    MAX_LEVEL,
    NONE,
    ClaimedCosts,
    InvalidCertificate,
    ProvedCounts,
    is_legacy,
    read_record,
)

if TYPE_CHECKING:
    from momlint.model.routed.recovery_tables import RecoveryTable
    from momlint.model.topology.resolved import Tolerate, Topic, Topology


#: The number of cells checked in one batch.
_BLOCK = 1 << 17

Ints = NDArray[np.int64]
Bools = NDArray[np.bool_]
#: The failed links and the failed brokers, each ascending.
Failed = tuple[tuple[int, ...], tuple[int, ...]]
#: No next hop.
NO_HOP = -1
#: The maximum number of tolerated failures to list. The limit rises if the topology declares more colours.
_MAX_TOLERATED = 20_000


def check_record(topology: Topology, data: Mapping[str, Any]) -> ProvedCounts:
    """Check a record's claims against a topology, ignoring file digests. Raise `InvalidCertificate` if a claim fails.

    With recovery tables, the record needs path costs along those tables in every colour. Otherwise it needs:

    * Distances wherever next hops are computed. With ``shortest-path``, that is every state, or only the no-failure
      state under ``after_failure: keep``. With ``tables`` that heal, it is every state with a failure.
    * Path costs wherever messages may leave the shortest paths. With ``tables``, that is every state, or only the
      no-failure state if they heal. With ``shortest-path``, it is every state if there are static routes or next hops
      do not react to failures.
    """
    if data.get("leaves") == HUBS_ONLY:
        topology = between_hubs(topology)
    # A legacy record covers fewer states, but each of them must pass the same checks.
    states = States.of(topology, colours_only=is_legacy(data))
    record = read_record(data, len(topology.brokers), len(states.failed))
    checker_input = CheckerInput.of(topology, states, record.unit, only_required=record.only_required)
    all_states = np.arange(len(states.failed))
    is_intact = np.array([not any(failed) for failed in states.failed])
    intact, failing = all_states[is_intact], all_states[~is_intact]
    levels = np.full(checker_input.n, MAX_LEVEL)
    cut = np.zeros(all_states.size, np.int64)
    # Find the next hops, and the states that need path costs. Verify the distances that computed next hops depend on.
    if topology.recovery_rows is not None:
        from momlint.model.routed.recovery_tables import table_of_rows

        hops = checker_input.recovery_hops(table_of_rows(topology.recovery_rows, all_states.size))
        path_states = all_states
    else:
        hops, is_shortest_path = checker_input.table_hops(), topology.protocol == "shortest-path"
        if is_shortest_path:
            distance_states = all_states if topology.heals else intact
            has_static_routes = (hops.base != NO_HOP).any()
            keeps_hops = failing.size and not topology.heals
            path_states = all_states if has_static_routes or keeps_hops else intact[:0]
        elif topology.heals:
            distance_states, path_states = failing, intact
        else:
            distance_states, path_states = intact[:0], all_states
        if distance_states.size:
            # Without failures the distances must equal the base, because computed next hops come from the base.
            distances = _restricted_to(record.distances, np.intersect1d(distance_states, failing), "distances")
            cut[distance_states], computed = verify(
                checker_input, distances, None, np.ones_like(levels), _announced(distance_states)
            )
            if is_shortest_path and path_states.size:
                hops = checker_input.rows_beside(hops, computed)
    # Verify the path costs along the next hops.
    if path_states.size:
        walks = _restricted_to(record.walks, path_states, "path costs")
        if record.levels is None:
            raise InvalidCertificate("the record has no `levels`")
        levels = record.levels
        cut[path_states], _ = verify(checker_input, walks, hops, levels, _announced(path_states))
    shown = ProvedCounts(
        brokers=checker_input.n,
        colours=states.colours,
        intact=states.intact,
        promised=states.promised,
        unspoken=states.unspoken,
        pairs=int(checker_input.needed.sum()),
        cut_calm=int(cut[intact].sum()),
        cut_failing=int(cut[failing[failing < states.colours]].sum()),
        cut_promised=int(cut[failing[failing >= states.colours]].sum()),
        shortest=int((levels > 0).sum()),
        smallest=int((levels > 1).sum()),
    )
    _check_counts(data, shown)
    return shown


def _announced(states: Ints) -> Iterator[int]:
    """Yield the states, and show the progress."""
    for index, state in enumerate(states.tolist()):
        announce_step("verifying scenario", index, states.size)
        yield state


def _check_counts(data: Mapping[str, Any], shown: ProvedCounts) -> None:
    """Raise `InvalidCertificate` unless the counts that a record claims equal the proved ones."""
    proved = shown._asdict()
    names: Sequence[str] = ProvedCounts._fields[:-2]  # a record does not claim `shortest` and `smallest`
    if is_legacy(data):
        names = LEGACY_CLAIMS
        proved["colours"] = max(shown.colours, 1)
    for name in names:
        claimed = data["claims"].get(name, "nothing")
        if claimed != proved[name]:
            raise InvalidCertificate(
                f"the record claims {reprlib.repr(claimed)} for `{name}`, but proves {proved[name]}"
            )


def _restricted_to(potentials: ClaimedCosts | None, states: Ints, description: str) -> ClaimedCosts:
    """Return the claimed costs, after checking that they differ from the base costs only in `states`.

    Raise `InvalidCertificate` if they are missing or differ in another state.
    """
    if potentials is None:
        raise InvalidCertificate(f"the record has no {description}")
    others = np.ones(potentials.bounds.size - 1, bool)
    others[states] = False
    if np.diff(potentials.bounds)[others].any():
        raise InvalidCertificate(f"the record has {description} for a state that must not have any")
    return potentials


def digest(file: str) -> str:
    """Return a file's SHA-256 in hexadecimal. Raise `InvalidCertificate` if the file is missing or unreadable."""
    try:
        return digest_of(file)
    except FileNotFoundError as error:
        raise InvalidCertificate(f"there is no file `{file}`") from error
    except (OSError, ValueError) as error:
        raise InvalidCertificate(f"`{file}` cannot be read: {error}") from error


def verify(
    given: CheckerInput, claim: ClaimedCosts, hops: NextHops | None, levels: Ints, states: Iterable[int]
) -> tuple[Ints, NextHops]:
    """Check the claimed path costs in the given failure states (ascending). Raise `InvalidCertificate` if one is wrong.

    The potentials are path costs along `hops`, or shortest distances if `hops` is None. `levels` gives the claim for
    each destination (see `Record`).

    Return the number of disconnected required pairs in each state (int64, ignoring pairs with a failed end), and the
    smallest next hops on shortest paths. These next hops are verified only for the given states and covered cells.
    """
    n, cells = given.n, np.flatnonzero(given.covered)
    if (claim.base[:: n + 1] != 0).any() or (claim.cells % (n + 1) == 0).any():
        raise InvalidCertificate("the path cost from a destination to itself is not 0")
    if (claim.base[~given.covered] != NONE).any() or not given.covered[claim.cells].all():
        raise InvalidCertificate("the record has a path cost for a broker pair that it does not cover")
    # This exceeds every claimed cost plus one arc, and so represents infinity.
    never = 1 + int(max(claim.base.max(), claim.values.max(initial=0))) + max(given.cost, default=0)
    dtype: Any = np.int64 if never < 2**62 else np.object_
    base, values = claim.base.astype(dtype, copy=False), claim.values.astype(dtype, copy=False)
    base_hops = None if hops is None else hops.base.copy()
    checker = _CellChecker(given, base.copy(), base_hops, np.array(given.cost, dtype), never)
    # Check every cell once without failures. Cells that prove too little there are rechecked in every state.
    nearest = np.full(n * n, NO_HOP)
    grade, nearest[cells] = checker(cells, np.zeros(given.tail.size, bool))
    always_checked = cells[(grade < levels[cells // n]) | (given.needed & (base == CUT))[cells]]
    cut = []
    keys, changed_hops = [cells[:0]], [nearest[:0]]
    for state in states:
        # Apply the state's path costs and next hops to the checker.
        part = slice(*claim.bounds[state : state + 2])
        changed = rerouted = claim.cells[part]
        checker.value[changed], checker.needed = values[part], given.needed_in[state]
        if hops is not None and checker.hop is not None:
            state_hops = slice(*np.searchsorted(hops.key, (state * n * n, (state + 1) * n * n)))
            rerouted = hops.key[state_hops] - state * n * n
            checker.hop[rerouted] = hops.next[state_hops]
        # Recheck the cells that changed, the cells that lead to them and the cells that lost an arc.
        failed_brokers, dead = given.down(state)
        upstream, lost_arc = given.cells_before(changed), given.cells_using(dead)
        recheck = np.concatenate((changed, rerouted, upstream, lost_arc, always_checked))
        recheck = np.sort(recheck[given.covered[recheck]])
        is_first = np.diff(recheck, prepend=-1) > 0
        ends_are_up = ~failed_brokers[recheck // n] & ~failed_brokers[recheck % n]
        recheck = recheck[is_first & ends_are_up & (recheck % (n + 1) != 0)]  # a destination's own cell needs no check
        grade, hop = checker(recheck, dead)
        if (is_unproved := grade < levels[recheck // n]).any():
            wrong = np.argmax(is_unproved)
            given.refuse(state, int(recheck[wrong]), int(grade[wrong]), int(checker.value[recheck[wrong]]))
        cut.append(np.count_nonzero(checker.needed[recheck] & (checker.value[recheck] == CUT)))
        differs = hop != nearest[recheck]
        keys.append(state * n * n + recheck[differs])
        changed_hops.append(hop[differs])
        # Restore the base for the next state.
        checker.value[changed] = base[changed]
        if hops is not None and checker.hop is not None:
            checker.hop[rerouted] = hops.base[rerouted]
    return np.array(cut, np.int64), NextHops(nearest, np.concatenate(keys), np.concatenate(changed_hops))


class _CellChecker:
    """Checks each broker's claimed path cost against those of its neighbours, in one failure state.

    `value` and `hop` hold the claimed cost and the next hop of each cell. `hop` is None if next hops are computed.
    """

    def __init__(
        self, given: CheckerInput, value: NDArray[Any], hop: Ints | None, cost: NDArray[Any], never: int
    ) -> None:
        self.given, self.value, self.hop, self.cost, self.never = given, value, hop, cost, never
        #: The pairs that the state requires.
        self.needed = given.needed

    def __call__(self, cells: Ints, dead: Bools) -> tuple[Ints, Ints]:
        """Check the claimed path costs, and return what they prove and the best next hop for each routing entry.

        See `Record` for the claim levels. -1 and `NO_HOP` mean that there is none.
        """
        parts = [self._check_batch(part, dead) for part in np.split(cells, range(_BLOCK, cells.size, _BLOCK))]
        return np.concatenate([grade for grade, _ in parts]), np.concatenate([nearest for _, nearest in parts])

    def _check_batch(self, cells: Ints, dead: Bools) -> tuple[Ints, Ints]:
        # List the usable arcs out of each cell's broker. `owner` is the position in `cells` that an arc belongs to.
        owner, arc = self.given.arcs_of(cells)
        is_live = ~dead[arc]
        owner, arc = owner[is_live], arc[is_live]
        head = self.given.head[arc]
        # Compute the cost through each arc, and take the minimum over all arcs and over those to the next hop.
        claimed, head_cost = self.value[cells], self.value[(cells - cells % self.given.n)[owner] + head]
        through = np.where(head_cost >= 0, head_cost + self.cost[arc], self.never)
        best = via_hop = _group_minimum(cells.size, owner, through, self.never)
        tight = through == claimed[owner]
        nearest = hop = _group_minimum(cells.size, owner[tight], head[tight], self.given.n)
        if self.hop is not None:
            hop = self.hop[cells]
            along = head == hop[owner]
            via_hop = _group_minimum(cells.size, owner[along], through[along], self.never)
        # Test the claims, weakest first. Each one that holds raises the level by one, starting from -1.
        is_cut = (claimed == CUT) & (np.bincount(owner[head_cost != CUT], minlength=cells.size) == 0)
        holds = np.where(claimed >= 0, via_hop == claimed, is_cut | ((claimed == NONE) & ~self.needed[cells]))
        shortest = holds & np.where(claimed >= 0, best == claimed, is_cut)
        smallest = shortest & (is_cut | (nearest == hop))
        nearest[nearest == self.given.n] = NO_HOP
        return holds.astype(np.int64) + shortest + smallest - 1, nearest


def _group_minimum(size: int, item: Ints, values: NDArray[Any], never: int) -> NDArray[Any]:
    """Group values by item and return each group's minimum, or `never` for an empty group."""
    least = np.full(size, never, values.dtype)
    np.minimum.at(least, item, values)
    return least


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
        # A next hop without a link gets the extra index ``hop.size``, which never fails.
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
