"""Fixes the routes, colours and failover targets of routed topologies. Start with `fix_routed`.

It adds the colours and failover targets that a fault-tolerance requirement needs. `Proposals` collects the destinations
that the findings name, and asks `momlint.tools.fixing.tables` for the fewest changes to each. `write_routes` writes
them into routing tables, recovery tables and CSV files.

A row tells the broker `location` to forward to `via`. A *column* holds the distances and shortest paths to one
destination in one colour.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from itertools import product
from operator import attrgetter
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from momlint.answers.routed.walks import RouteOutcomes, required_routes
from momlint.base.clock import cpu_seconds
from momlint.base.errors import UsageError
from momlint.base.rule_files import codes_with, traits_of
from momlint.findings import Finding, Place
from momlint.model.routed.recovery_tables import FileRows
from momlint.model.topology.rewriting import NewRow, Rewriting, route_of
from momlint.model.topology.spellings import WRITTEN_SCENARIO_PATHS
from momlint.model.topology.takeover import ROLES, Role, targets_of
from momlint.prove.routed.confirm import QUESTION_SECONDS
from momlint.prove.routed.next_hops.routing import DestinationPaths, Towards
from momlint.prove.routed.recovery.colours import has_named_colours, implied_failures, planned_colours
from momlint.solvers.sessions import GaveUp, SolverLimits
from momlint.source.patching import Unpatchable
from momlint.source.quoting import yaml_list, yaml_name
from momlint.source.yaml_nodes import MappingNode, Node, ScalarNode, SequenceNode
from momlint.tools.fixing.tables import ExistingRoute, RouteChange, RouteSolver, Tables
from momlint.tools.fixing.trials import (
    MAX_PASSES,
    UNUSED_SUPPRESSIONS,
    FixTrials,
    Snapshot,
    first_regression,
    is_better,
)
from momlint.tools.fixing.writers import CsvRows

if TYPE_CHECKING:
    from momlint.model.routed.overlay import Overlay
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.resolved import RecoveryRow, Topology


#: The maximum number of colours to add. Beyond that, use `momlint plan` to regenerate the tables.
_MAX_COLOURS = 200
#: The maximum number of failover targets to try per broker.
_MAX_TARGETS = 8

#: These sections must be read completely, because unread input could invalidate a fix.
_NEEDED = frozenset(("brokers", "links", "topics", "routing.tables", "failures.colours", "failures.recovery", "groups"))
#: The z3 resource limit per destination.
_RLIMIT = 200_000_000


def fix_routed(trials: FixTrials, state: Snapshot) -> Snapshot:
    """Fix routes, then add missing colours and failover targets."""
    return _fix_failovers(trials, _add_colours(trials, _fix_routes(trials, state)))


def _fix_routes(trials: FixTrials, state: Snapshot) -> Snapshot:
    for _ in range(MAX_PASSES):
        # A rejected fix may pass now that other fixes are applied.
        trials.rejections.clear()
        if not any(map(is_about_routes, state.findings)):
            break
        after = _round(trials, state)
        if after is state and trials.revealed:
            # Fix each hidden fault together with the fault that hid it.
            trials.rejections.clear()
            after = _round(trials, state, tuple(trials.revealed))
        if after is state and trials.rejections:
            # A detour may serve a purpose after a failure. Fix the other faults, and leave it in place.
            after = _round(trials, state, keeps_detours=True)
        if after is state:
            break
        state = after
    return state


def _round(
    trials: FixTrials, state: Snapshot, also: Sequence[Finding] = (), *, keeps_detours: bool = False
) -> Snapshot:
    """Apply the route fixes of the first topology that they improve. `also` holds further findings to fix."""
    skipped = codes_with("reports_detour") if keeps_detours else ()
    findings = [finding for finding in (*state.findings, *also) if finding.code not in skipped]
    trials.revealed.clear()
    for loaded in state.opened.topologies:
        if loaded.topology is None or loaded.problems:
            continue
        proposals = Proposals(
            loaded,
            findings,
            lambda code: code not in skipped and trials.checker.options.selects(code),
            _silenced(loaded, trials.codes),
            trials.checker.options.timeout or QUESTION_SECONDS,
        )
        fixes = list(proposals.fixes())
        trials.notes += [note for note in proposals.notes if note not in trials.notes]
        taken, after = trials.apply_improving(
            state, loaded, fixes, write_routes, UNUSED_SUPPRESSIONS, attrgetter("name")
        )
        if after is not state:
            trials.rows += sum(len(fix.changes) for fix in taken)
            return after
    return state


def _add_colours(trials: FixTrials, state: Snapshot) -> Snapshot:
    """Add a colour and its routes for each tolerated failure that has no colour."""
    for loaded in state.opened.topologies:
        files = {source.file for source in loaded.sources}
        if loaded.topology is None or not any(
            finding.code == "MOM402" and finding.file in files for finding in state.findings
        ):
            continue
        lacking = missing_scenarios(loaded.topology)
        rows, notes, refusals = trials.rows, list(trials.notes), dict(trials.rejections)
        after = trials.apply(state, loaded, [lacking], add_scenarios)
        if after is None or not lacking:
            continue
        after = _fix_routes(trials, after)
        if is_better(state.findings, after.findings, UNUSED_SUPPRESSIONS):
            return after
        worse = first_regression(state.findings, after.findings, UNUSED_SUPPRESSIONS)
        trials.rows, trials.notes, trials.rejections = rows, notes, refusals
        if worse is not None:
            why = f"they would cause {worse.code}: {worse.message}"
            trials.notes.append(f"{trials.file}: the missing failure scenarios were not added because {why}")
    return state


def _fix_failovers(trials: FixTrials, state: Snapshot) -> Snapshot:
    """Give each broker without a working failover target the nearest target that passes verification."""
    if trials.safe:
        return state
    for _ in range(MAX_PASSES):
        after = _fix_failover(trials, state)
        if after is state:
            break
        state = after
    return state


def _fix_failover(trials: FixTrials, state: Snapshot) -> Snapshot:
    """Apply the first change of failover targets for MOM409 that improves the findings. Return `state` if none does."""
    for loaded in state.opened.topologies:
        files = {source.file for source in loaded.sources}
        for finding in state.findings:
            if finding.code != "MOM409" or finding.file not in files or loaded.topology is None:
                continue
            for targets in takeovers(loaded.topology, finding):
                after = trials.apply(state, loaded, [targets], partial(write_takeovers, roles=faulty_roles(finding)))
                if after is not None and is_better(state.findings, after.findings, UNUSED_SUPPRESSIONS):
                    return after
    return state


def _silenced(loaded: LoadedTopology, codes: Mapping[str, str]) -> Callable[[str, int], bool]:
    """Return a predicate for whether a comment suppresses routing rules at (file, line).

    `codes` maps rule names to codes.
    """
    lines = {
        (source.file, comment.target)
        for source in loaded.sources
        for comment in source.suppressions
        for code in comment.codes
        if any(row.startswith(codes.get(code, code)) for row in codes_with("has_route_fix"))
    }
    return lambda file, line: (file, line) in lines


def missing_scenarios(topology: Topology) -> list[tuple[str, list[str]]]:
    """Return (name, failed ids) for each tolerated failure that has no colour. The names match those of `plan`."""
    named = has_named_colours(topology)
    try:
        planned = planned_colours(topology, len(topology.colours) + _MAX_COLOURS, named=named)
    except UsageError:
        return []
    return [
        (
            colour.name,
            [topology.links[link].id for link in colour.failure.links]
            + [topology.brokers[broker].id for broker in colour.failure.brokers],
        )
        for colour in planned[len(topology.colours) :]
    ]


def add_scenarios(rewriting: Rewriting, colours: Sequence[tuple[str, list[str]]]) -> None:
    """Append colours in the style of the existing ones, or raise `Unpatchable`."""
    file, node = _section(rewriting, *WRITTEN_SCENARIO_PATHS)
    texts = [f"{yaml_name(name)}: {yaml_list(failed)}" for name, failed in colours]
    rewriting.patches(file).change_items(node, (), {len(node.children) // 2 - 1: texts})


def takeovers(topology: Topology, finding: Finding) -> Iterator[dict[str, list[str]]]:
    """Yield candidate ``takeover`` entries for the brokers in a finding. Each maps a broker to its failover targets.

    A broker keeps its current targets. Each further candidate adds the next other broker, neighbours first.
    """
    names = [broker.id for broker in topology.brokers]
    lost = finding.data.get("brokers")
    failed = finding.data.get("broker")
    if isinstance(lost, tuple):
        faulty_brokers, current = [str(broker) for broker in lost], {}
    elif isinstance(failed, str) and failed in names:
        targets = targets_of(topology.takeover, names.index(failed), faulty_roles(finding)[0])
        current = {failed: [names[target] for target in targets if names[target] != failed]}
        faulty_brokers = [failed]
    else:
        return
    possible_targets = {
        broker: [other for other in _near(topology, names.index(broker)) if other != broker]
        for broker in faulty_brokers
        if broker in names
    }
    for number in range(_MAX_TARGETS):
        chosen = {}
        for broker, others in possible_targets.items():
            free = [other for other in others if other not in current.get(broker, ())]
            if number == 0 and current.get(broker):
                chosen[broker] = current[broker]  # removing the broker from its own targets may be enough
            elif free:
                position = number - 1 if current.get(broker) else number
                chosen[broker] = [*current.get(broker, ()), free[position % len(free)]]
        if len(chosen) == len(faulty_brokers):
            yield chosen


def faulty_roles(finding: Finding) -> Sequence[Role]:
    """Return the roles whose failover targets an MOM409 finding concerns."""
    return [role for role in ROLES if finding.data.get("role", role) == role]


def _near(topology: Topology, broker: int) -> list[str]:
    """Return all broker names, with the neighbours of `broker` first."""
    near = {
        link.head if link.tail == broker else link.tail for link in topology.links if broker in (link.tail, link.head)
    }
    order = [*sorted(near), *(other for other in range(len(topology.brokers)) if other not in near)]
    return [topology.brokers[index].id for index in order]


def write_takeovers(rewriting: Rewriting, targets: dict[str, list[str]], roles: Sequence[Role] = ROLES) -> None:
    """Replace the failover targets of the given brokers, or raise `Unpatchable`.

    An entry with targets by role changes only for `roles`.
    """
    file, node = _section(rewriting, ("failures", "takeover"))
    patches = rewriting.patches(file)
    new = []
    for broker, others in targets.items():
        text = yaml_name(others[0]) if len(others) == 1 else yaml_list(others)
        entry = node.get(broker)
        if entry is None:
            new.append(f"{yaml_name(broker)}: {text}")
            continue
        edited = [entry]
        if isinstance(entry.value, MappingNode):
            edited = [of_role for of_role in entry.value.entries if of_role.key.text in roles]
        if any(part.via or part.alias is not None for part in (entry, *edited)):
            raise Unpatchable("the entry comes from a YAML anchor or merge key")
        for part in edited:
            _write(rewriting, file, part.value, text)
    if new:
        patches.change_items(node, (), {len(node.children) // 2 - 1: new})


def _write(rewriting: Rewriting, file: str, value: Node, text: str) -> None:
    patches = rewriting.patches(file)
    if isinstance(value, ScalarNode):
        patches.replace_scalar(value, text)
        return
    start, end = patches.place_of(value)
    if (
        not isinstance(value, SequenceNode)
        or patches.text.text[start : start + 1] != "["
        or value.start_line != value.end_line
    ):
        raise Unpatchable("the failover targets span several lines")
    patches.put(start, end, text if text.startswith("[") else f"[{text}]")


def _section(rewriting: Rewriting, *paths: tuple[str, ...]) -> tuple[str, MappingNode]:
    for (source, document), path in product(rewriting.loaded.documents, paths):
        node = document.find(path)
        if isinstance(node, MappingNode) and node.children:
            if document.locate(path).via:
                raise Unpatchable("the section comes from a YAML anchor or merge key")
            return source.file, node
    raise Unpatchable(f"there is no section for `{paths[0][-1]}`")


def write_routes(rewriting: Rewriting, fix: RouteFix) -> None:
    """Add the patches for the route changes to one destination."""
    topology = rewriting.loaded.topology
    assert topology is not None
    if topology.recovery_rows is None:
        for change in _renamed(rewriting, topology, fix):
            _rewrite_given(rewriting, topology, fix.dest, change)
    else:
        for change in fix.changes:
            _rewrite_recovery(rewriting, topology, fix.dest, change)


def _rewrite_recovery(rewriting: Rewriting, topology: Topology, dest: int, change: RouteChange) -> None:
    """Add, remove or change one recovery route to `dest`, in the topology file or in its CSV file."""
    brokers, order = topology.brokers, [colour.name for colour in topology.colours]
    rows = topology.recovery_rows
    assert rows is not None
    file = rewriting.loaded.documents[rows.document][0].file if isinstance(rows, FileRows) else None
    in_file = CsvRows(rewriting.patches(file)) if file is not None else None
    if change.number is None:
        assert change.via is not None
        new = NewRow(
            brokers[change.location].id,
            brokers[dest].id,
            brokers[change.via].id,
            [order[colour] for colour in change.colours],
        )
        own = (route for route in reversed(rows) if route.location == change.location and not route.is_shared)
        same = (route for route in own if route.destination == dest)
        if in_file is None:
            rewriting.add_row(new, next(same, None))
            return
        previous = next(same, None) or next(
            (route for route in reversed(rows) if route.location == change.location), None
        )
        in_file.add(new, _line(previous) if previous is not None else len(in_file.patches.text.lines))
        return
    row = rows[change.number]
    current = {colour for colour in range(len(order)) if (colour in row.colours) != row.inverted}
    if row.is_shared:
        # A pattern stays, because an exact route overrides it.
        overridden = [colour for colour in change.colours if change.via != row.via or colour not in current]
        if change.via is not None and overridden:
            _rewrite_recovery(rewriting, topology, dest, change._replace(number=None, colours=tuple(overridden)))
        return
    if change.via is None:
        if in_file is None:
            rewriting.remove_row(row)
        else:
            in_file.remove(_line(row))
        return
    colours = {order[colour]: colour in change.colours for colour in sorted(current ^ set(change.colours))}
    via = None if change.via == row.via else brokers[change.via].id
    if in_file is None:
        rewriting.change_row(row, via, colours, order)
        return
    in_file.change(_line(row), via, colours, order)


def _line(row: RecoveryRow) -> int:
    """Return the line number of a route in its CSV file."""
    _, (line, *_) = route_of(row.place)
    return int(line)


def _renamed(rewriting: Rewriting, topology: Topology, fix: RouteFix) -> tuple[RouteChange, ...]:
    """Change the next hop in place for routes that serve only this destination. Return the remaining changes."""
    rows = {(row.location, row.via) for row in topology.table_rows if not row.is_shared}
    left = []
    for change in fix.changes:
        row = topology.table_rows[change.number] if change.number is not None else None
        alone = row is not None and set(row.destinations) == {fix.dest} and not (row.is_shared or row.pattern_index)
        # Rename a route only if its broker has no route to the new next hop yet.
        if row is not None and alone and change.via is not None and (change.location, change.via) not in rows:
            rewriting.rename_row(row, topology.brokers[change.via].id)
            rows.add((change.location, change.via))
        else:
            left.append(change)
    return tuple(left)


def _rewrite_given(rewriting: Rewriting, topology: Topology, dest: int, change: RouteChange) -> None:
    """Move `dest` in ``routing.tables``: remove it from its old route, and add it to the route of its new next hop."""
    # A pattern stays, because the exact destination overrides it.
    if change.number is not None and topology.table_rows[change.number].spells_out(dest):
        rewriting.remove_destination(topology.table_rows[change.number], dest)
    if change.via is not None:
        own_rows = (route for route in topology.table_rows if route.location == change.location and not route.is_shared)
        row = next((route for route in own_rows if route.via == change.via), None)
        brokers = topology.brokers
        rewriting.add_destination(brokers[change.location].id, brokers[change.via].id, row, brokers[dest].id)


class RouteFix(NamedTuple):
    """The route changes for one destination (a broker index), which has a `name`."""

    dest: int
    changes: tuple[RouteChange, ...]
    name: str


def is_about_routes(finding: Finding) -> bool:
    """Return whether a change of routes may fix a finding. MOM409 has a path if routes lose a moved message."""
    if finding.code == "MOM409":
        return finding.witness is not None and bool(finding.witness.walk)
    return traits_of(finding.code).has_route_fix


class Proposals:
    """Proposes route fixes for one topology. `notes` lists the destinations on which the solver gave up."""

    def __init__(
        self,
        loaded: LoadedTopology,
        findings: Sequence[Finding],
        selects: Callable[[str], bool],
        is_silenced: Callable[[str, int], bool],
        seconds: float,
    ) -> None:
        """Prepare fixes for the reported `findings`.

        `is_silenced` returns whether a comment suppresses routing rules on a line. `seconds` is the time limit per
        destination.
        """
        self.loaded = loaded
        self.notes: list[str] = []
        self._findings = [*filter(is_about_routes, findings)]
        self._shortest = all(map(selects, codes_with("reports_detour")))
        self._is_silenced = is_silenced
        self._seconds = seconds

    def fixes(self) -> Iterator[RouteFix]:
        """Yield a fix for each destination in the findings that route changes can repair."""
        topology = self.loaded.topology
        if topology is None or not self._findings or not _is_whole(topology):
            return
        dests = sorted(self._destinations(topology))
        if not dests:
            return
        overlay = _overlay(topology)
        rows = _Rows(self.loaded, topology, self._findings, self._is_silenced)
        sources = _sources(topology, overlay, dests)
        towards = Towards(overlay)
        columns: dict[int, dict[int, DestinationPaths]] = {dest: {} for dest in dests}
        for colour in range(overlay.colours):
            for dest in dests:
                columns[dest][colour] = towards.column(colour, dest)
        attempts = (True, False) if self._shortest else (False,)  # Prefer shortest paths if the rules require them.
        for dest in dests:
            for only_shortest in attempts:
                changes = self._solve(
                    topology, overlay, rows, columns[dest], dest, sources[dest], only_shortest=only_shortest
                )
                if changes is not None:
                    if changes:
                        yield RouteFix(dest, tuple(changes), topology.brokers[dest].id)
                    break

    def _destinations(self, topology: Topology) -> set[int]:
        """Return the indices of the destinations whose routes the findings concern."""
        ids = {broker.id: number for number, broker in enumerate(topology.brokers)}
        names: set[str] = set()
        hops: set[tuple[object, object]] = set()
        for finding in self._findings:
            destinations = finding.data.get("destinations")
            names.update(destinations if isinstance(destinations, tuple) else ())
            if finding.witness is not None and finding.witness.destination is not None:
                names.add(finding.witness.destination)
            if not destinations and "broker" not in finding.data:
                # The finding covers all tables: no broker has a route in this colour.
                ends = {broker for topic in topology.topics for broker in topic.subscribers}
                names.update(broker.id for number, broker in enumerate(topology.brokers) if not ends or number in ends)
            elif not destinations:
                # The finding covers one hop, for every destination.
                hops.add((finding.data.get("broker"), finding.data.get("via")))
        indices = {ids[name] for name in names if name in ids}
        if not hops:
            return indices
        brokers = topology.brokers
        for row in topology.table_rows:
            if (brokers[row.location].id, brokers[row.via].id) in hops:
                indices.update(row.destinations)
        for recovery_row in topology.recovery_rows or ():
            if (brokers[recovery_row.location].id, brokers[recovery_row.via].id) in hops:
                indices.add(recovery_row.destination)
        return indices

    def _solve(
        self,
        topology: Topology,
        overlay: Overlay,
        rows: _Rows,
        columns: dict[int, DestinationPaths],
        dest: int,
        sources: set[int],
        *,
        only_shortest: bool,
    ) -> list[RouteChange] | None:
        """Return the fewest changes to the routes to `dest`, or None if there is no solution or the solver gives up."""
        computed = topology.recovery_rows is None and topology.protocol == "shortest-path"
        besides: list[DestinationPaths] = []
        if topology.recovery_rows is None:
            # These routes have no colours. Check them in normal operation, and static routes under every failure too.
            failed = np.logical_or(overlay.failed_link.any(axis=1), overlay.failed_broker.any(axis=1))
            normal = int(failed.argmin())
            if failed.all():
                return None
            besides = [column for colour, column in columns.items() if colour != normal] if topology.heals else []
            columns = {normal: columns[normal]}
        routes = rows.of(dest, tuple(columns))
        if computed:
            # Keep a static route that has no finding, unless another fault hides its detour.
            (column,) = columns.values()
            routes = [
                row._replace(fixed=row.fixed or (not row.is_blamed and column.is_shortest(row.location, row.via)))
                for row in routes
            ]
        tables = Tables(
            dest,
            rows=routes,
            columns=columns,
            down={colour: frozenset(overlay.failed_broker[colour].nonzero()[0].tolist()) for colour in columns},
            sources=frozenset(sources),
            only_shortest=only_shortest or computed,
            computed=computed,
            besides=besides if computed else (),
            withdrawn=topology.withdraws_rows,
        )
        limits = SolverLimits(_RLIMIT, cpu_seconds() + self._seconds, self._seconds)
        try:
            changes = RouteSolver(tables).changes(limits)
        except GaveUp as reason:
            name = topology.brokers[dest].id
            self.notes.append(f"{self.loaded.source.file}: no fix was found for messages to `{name}`: {reason}")
            return None
        if changes is None or topology.recovery_rows is not None:
            return changes
        (column,) = columns.values()
        return [_overriding_patterns(change, topology, column) for change in changes]


def _sources(topology: Topology, overlay: Overlay, dests: Sequence[int]) -> dict[int, set[int]]:
    """Return the brokers that must reach each destination. Tables that never change also serve the moved routes."""
    sources = {dest: set(overlay.pair_source[overlay.pair_dest == dest].tolist()) for dest in dests}
    if topology.takeover and topology.topics and topology.recovery_rows is None and not topology.heals:
        outcomes = RouteOutcomes(topology, overlay, required_routes(topology).pairs)
        for colour in np.flatnonzero(overlay.failed_broker.any(axis=1)).tolist():
            measured = outcomes.measure(colour)
            is_apart = ~measured.is_down & (measured.source != measured.dest)
            for dest in dests:
                sources[dest].update(measured.source[is_apart & (measured.dest == dest)].tolist())
    return sources


def _overriding_patterns(change: RouteChange, topology: Topology, column: DestinationPaths) -> RouteChange:
    """Replace a removal by the shortest route in a table with patterns, because a pattern would fill the gap."""
    rows = (row for row in topology.table_rows if row.location == change.location)
    if change.via is not None or not any(row.is_shared or row.pattern_index for row in rows):
        return change
    hop = column.nearest[change.location]
    return change._replace(via=hop) if hop >= 0 else change


class _Rows:
    """Looks up the declared routes and their indices by destination."""

    def __init__(
        self,
        loaded: LoadedTopology,
        topology: Topology,
        findings: Iterable[Finding],
        is_silenced: Callable[[str, int], bool],
    ) -> None:
        self._loaded = loaded
        self._topology = topology
        self._blamed = {(finding.file, finding.span) for finding in findings}
        self._silenced = is_silenced

    def of(self, dest: int, colours: tuple[int, ...]) -> list[ExistingRoute]:
        """Return the routes to `dest` in the given colours. A route without colours applies to all of them."""
        topology = self._topology
        if topology.recovery_rows is None:
            return [
                self._row(index, row.place, row.location, row.via, colours)
                for index, row in enumerate(topology.table_rows)
                if dest in row.destinations and row.location != dest
            ]
        rows = []
        for index, row in enumerate(topology.recovery_rows):
            if row.destination == dest and row.location != dest:
                active = tuple(colour for colour in colours if (colour in row.colours) != row.inverted)
                rows.append(self._row(index, row.place, row.location, row.via, active))
        return rows

    def _row(self, index: int, place: Place, location: int, via: int, colours: tuple[int, ...]) -> ExistingRoute:
        file, span, _ = self._loaded.locate(place)
        fixed = self._silenced(file, span.start.line)
        return ExistingRoute(
            number=index,
            location=location,
            via=via,
            colours=colours,
            fixed=fixed,
            is_blamed=(file, span) in self._blamed,
        )


def _is_whole(topology: Topology) -> bool:
    """Return whether all input that affects the routes was read, and the routes are in a file that can be edited."""
    if topology.recovery_file is not None and not topology.recovery_file.lower().endswith(".csv"):
        return False
    return not (topology.incomplete & _NEEDED) and not any(colour.incomplete for colour in topology.colours)


def _overlay(topology: Topology) -> Overlay:
    from momlint.prove.routed.next_hops.build import build

    beyond = implied_failures(topology)[0] if topology.colours_declared or topology.tolerate is not None else ()
    return build(topology, None, beyond, routed=())[0]
