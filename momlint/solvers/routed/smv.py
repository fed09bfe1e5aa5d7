"""Renders a routed network as NuSMV models, and decides arrival queries with NuSMV. jinja2 is imported on first use.

`render_overlay` and `render_addresses` model the path of one message: ``loc`` moves from ``src`` towards ``dest`` in a
fixed ``colour`` (failure scenario). `render_takeover` models the failover of clients. An *end* is a publisher or
subscriber, and its *adopter* is the failover target of its home.

`SmvEngine` runs such a model and replays its counterexamples.

An *overlay* is a routed topology as arrays. A *literal* model writes out every table entry, as ``--literal`` asks.
`SmvPathModel` holds what the models of a path share, and `SmvRules` adds failover, uplinks and ties.
"""

from __future__ import annotations

import dataclasses
import os
import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import combinations
from typing import TYPE_CHECKING, Literal, NamedTuple, TypeAlias

import numpy as np

from momlint.base.clock import cpu_seconds
from momlint.base.errors import InternalError, UsageError
from momlint.base.phrasing import phrase
from momlint.base.rendering import template
from momlint.model.formulas.reading import resolve
from momlint.model.formulas.syntax import BrokerUp, Formula, FormulaError, VariableIn, atoms, parse
from momlint.model.formulas.vocabulary import FailoverClient, SpecVocabulary, ends_of
from momlint.model.routed.failover_properties import takeover_properties
from momlint.model.routed.queries import QueryProved, QueryUndecided, Refuted
from momlint.model.routed.required_routes import ExemptColours
from momlint.model.routed.tables import Moves, moves
from momlint.solvers.nusmv import DEFAULT_MEMORY, CheckedSpec, TimedOut, find_nusmv, run
from momlint.solvers.sessions import GaveUp
from momlint.solvers.smv_formulas import (
    Constants,
    FormulaWriter,
    broker_instances,
    comment,
    constants,
    end_instances,
    one_of,
)

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.model.routed.forwarding_rules import ForwardingRules, RuleCase
    from momlint.model.routed.overlay import Overlay
    from momlint.model.routed.queries import RoutingQuery, Verdict
    from momlint.model.routed.tables import MessagePath
    from momlint.solvers.nusmv import NusmvTrace


#: The maximum number of specifications per NuSMV run.
_BATCH = 20_000

#: The maximum number of branches in the flat `case` of a literal model. A larger model is unusable.
MAX_BRANCHES = 2_000_000
#: Super-paths are computed only if colours × brokers² is at most this value.
MAX_SUPER_PATH_WORK = 4_000_000


#: Follows a message through an overlay, given its colour, source and destination.
Walk: TypeAlias = "Callable[[Overlay, int, int, int], MessagePath]"


class SmvEngine:
    """An engine that decides ``arrive`` queries with NuSMV or nuXmv.

    `walk` replays each counterexample. `program` is the executable; the default comes from MOMLINT_NUSMV or PATH.
    `timeout` is in seconds per query, or None. `memory` is in MiB per process. Raises `UsageError` if the program is
    not found.
    """

    name = "nusmv"

    def __init__(
        self, walk: Walk, program: str | None = None, timeout: float | None = None, memory: int = DEFAULT_MEMORY
    ) -> None:
        self._walk = walk
        self._program = find_nusmv(program)
        self._timeout = timeout
        self._memory = memory

    def decide(self, overlay: Overlay, question: RoutingQuery) -> Verdict:
        """Return the verdict on a query: proved, refuted with all failed deliveries, or undecided.

        Queries other than ``arrive`` are undecided, because the model has no links or path lengths. Raises
        `InternalError` if NuSMV rejects the model or a counterexample does not replay.
        """
        if question.kind != "arrive":
            return QueryUndecided(phrase("not-for-nusmv", kind=question.kind))
        if not question.sources.size or not question.colours.size:
            return QueryProved()
        try:
            return _Session(overlay, question, self._ask, self._walk).verdict()
        except GaveUp as reason:
            return QueryUndecided(str(reason))

    @property
    def _ask(self) -> Callable[[str, bool], list[CheckedSpec]]:
        """Return a function that runs NuSMV on a model. All its calls share one time limit, which starts now."""
        started = _cpu_seconds_with_children()

        def ask(model: str, traces: bool) -> list[CheckedSpec]:
            if self._timeout is None:
                return run(self._program, model, traces=traces, memory=self._memory)
            remaining = self._timeout - (_cpu_seconds_with_children() - started)
            if remaining <= 0:
                raise TimedOut(self._timeout)
            try:
                return run(self._program, model, traces=traces, timeout=remaining, memory=self._memory)
            except TimedOut:
                raise TimedOut(self._timeout) from None

        return ask


def _cpu_seconds_with_children() -> float:
    """Return the CPU time of this thread and of the NuSMV runs that have finished."""
    times = os.times()
    return cpu_seconds() + times.children_user + times.children_system


class _Session:
    """The NuSMV runs for one query. Successive runs narrow a failure down to pairs and colours."""

    def __init__(
        self, overlay: Overlay, question: RoutingQuery, ask: Callable[[str, bool], list[CheckedSpec]], walk: Walk
    ) -> None:
        self.overlay = overlay
        self.ask = ask
        self.walk = walk
        self.n = overlay.n
        names = SpecVocabulary(tuple(str(i) for i in range(overlay.n)), tuple(f"c{i}" for i in range(overlay.colours)))
        self.model = SmvPathModel(overlay, names)
        self.pairs = list(zip(question.sources.tolist(), question.dests.tolist(), strict=True))
        self.colours: list[int] = question.colours.tolist()
        self.columns = list(self.model.columns())

    def verdict(self) -> Verdict:
        """Prove the query, or return every failing combination of colour, source and destination."""
        # Tables are usually correct, and one combined specification is much faster than one per pair.
        everything = f"(asked & expected & loc = src{self._colour_condition(self.colours)}) -> AF (loc = dest)"
        (whole,) = self._run([everything], traces=True)
        if whole.holds:
            return QueryProved()
        self._replay(whole)
        # Find the failing pairs, then the failing colours, and then their failing combinations.
        answers = self._run([self._pair_spec(pair, self.colours) for pair in self.pairs], traces=True)
        pairs = []
        for pair, answer in zip(self.pairs, answers, strict=True):
            if not answer.holds and self._replay(answer):
                pairs.append(pair)
        colours = self.colours
        if len(colours) > 1:
            by_colour = [
                f"(asked & expected & loc = src{self._colour_condition([colour])}) -> AF (loc = dest)"
                for colour in self.colours
            ]
            answers = self._run(by_colour, traces=False)
            colours = [colour for colour, answer in zip(self.colours, answers, strict=True) if not answer.holds]
        keys = [(colour, source, dest) for colour in colours for source, dest in pairs]
        # With one failing colour or one failing pair, each combination is already known to fail.
        if len(colours) > 1 and len(pairs) > 1:
            answers = self._run(
                [self._pair_spec((source, dest), [colour]) for colour, source, dest in keys], traces=False
            )
            keys = [key for key, answer in zip(keys, answers, strict=True) if not answer.holds]
        failing = sorted(self.overlay.keys.pack(colour, dest, source) for colour, source, dest in keys)
        if not failing:
            raise InternalError("NuSMV refutes a query but no single pair; please report it with the topology file")
        return Refuted(np.array(failing, np.int64))

    def _colour_condition(self, colours: Sequence[int]) -> str:
        """Return the conjunct that restricts a specification to `colours`, or an empty string for all colours."""
        if not self.model.has_colours or len(colours) == self.overlay.colours:
            return ""
        return f" & {self.model.one_of_colours(colours)}"

    def _pair_spec(self, pair: tuple[int, int], colours: Sequence[int]) -> str:
        source, dest = pair
        in_colours = self._colour_condition(colours)
        return f"(src = {source} & dest = {dest} & loc = {source} & expected{in_colours}) -> AF (loc = {dest})"

    def _run(self, specs: Sequence[str], *, traces: bool) -> list[CheckedSpec]:
        answers: list[CheckedSpec] = []
        for first in range(0, len(specs), _BATCH):
            answers += self.ask(self._text(specs[first : first + _BATCH]), traces)
        return answers

    def _text(self, specs: Sequence[str]) -> str:
        dests: dict[int, list[str]] = {}
        for source, dest in self.pairs:
            dests.setdefault(source, []).append(str(dest))
        return template("smv/arrive.smv.j2").render(
            **self.model.common(),
            columns=self.columns,
            asked=[(f"src = {source}", f"dest in {{{', '.join(dest_names)}}}") for source, dest_names in dests.items()],
            exempt=list(self._exempt()),
            specs=specs,
        )

    def _exempt(self) -> Iterator[tuple[str, str]]:
        """Yield (condition on the colour, set of failed brokers) for each colour in which a broker fails."""
        for colour, down in enumerate(self.overlay.failed_broker):
            if down.any():
                condition = self.model.one_of_colours([colour]) if self.model.has_colours else "TRUE"
                yield condition, f"{{{', '.join(map(str, np.flatnonzero(down).tolist()))}}}"

    def _replay(self, answer: CheckedSpec) -> bool:
        """Replay a counterexample on the routing tables. Raises `InternalError` if the paths differ."""
        counterexample = answer.counterexample
        if counterexample is not None:
            colour, source, dest, path = read_walk(counterexample)
            replayed = self.walk(self.overlay, colour, source, dest)
            # The model represents both a dropped message and a self-loop as staying in place.
            shown = replayed.brokers
            if len(shown) > 1 and shown[-1] == shown[-2]:
                shown = shown[:-1]
            if replayed.end != "arrived" and shown == path:
                return True
        raise InternalError(
            f"NuSMV's counterexample to {answer.text} does not replay; please report it with the topology file"
        )


def read_walk(found: NusmvTrace) -> tuple[int, int, int, tuple[int, ...]]:
    """Extract (colour, source, destination, path) from a counterexample with numeric brokers and colours c0, c1, …

    As in `MessagePath`, a loop of several brokers ends by repeating its first broker.
    """
    first = found.states[0]
    locs = [int(state["loc"]) for state in found.states]
    start = locs[0]
    walk = [start]
    for loc in locs[1:]:
        if loc == walk[-1]:
            break
        walk.append(loc)
        if loc in walk[:-1]:
            break
    else:
        if found.loop is not None and locs[found.loop] != walk[-1]:
            walk.append(locs[found.loop])
    # A variable with a single value is a constant to NuSMV, which it does not print.
    colour = int(first.get("colour", "c0").removeprefix("c"))
    return colour, int(first.get("src", start)), int(first["dest"]), tuple(walk)


class OwnSpec(NamedTuple):
    """A specification from the topology file: its optional name, logic and text."""

    name: str | None
    logic: Literal["ctl", "ltl"]
    text: str


@dataclass(frozen=True, slots=True, eq=False)
class ArrivalSpec:
    """A pair that must deliver in every colour except those in `exempt`."""

    source: int
    dest: int
    exempt: tuple[int, ...] = ()


def _only_in(budget: RoutingQuery, arrival: ArrivalSpec, colours: int) -> ArrivalSpec:
    """Exempt a pair in those of all `colours` to which a budget does not apply."""
    others = set(range(colours)).difference(budget.colours.tolist())
    return replace(arrival, exempt=tuple(sorted(others.union(arrival.exempt))))


def render_overlay(
    overlay: Overlay,
    names: SpecVocabulary,
    *,
    literal: bool = False,
    all_pairs: bool = False,
    super_paths: NDArray[np.bool_] | None = None,
    loops: bool = True,
    specs: Sequence[OwnSpec] = (),
    budgets: Sequence[RoutingQuery] = (),
    spec_colours: int | None = None,
    rules: ForwardingRules | None = None,
    exempt: ExemptColours | None = None,
) -> str:
    """Render the model of a message's path, with a ``colour`` variable if there are colours.

    The model specifies that every required pair delivers. Unless `all_pairs`, it lists only super-paths: paths that are
    not part of a longer one. With `loops`, it specifies that no message revisits a broker. The applicable `specs` are
    appended, for the first `spec_colours` colours if that is set. Each of `budgets` limits the hops of its pairs.

    `super_paths` is an optional precomputed bool[P] mask that must be valid in every colour. `literal` writes all
    tables in full as one flat `case`, and raises `UsageError` above `MAX_BRANCHES` branches.

    `rules` adds failover, uplinks and ties, which a literal model cannot hold. `exempt` replaces the colours in which
    an end of a pair has failed.
    """
    rules = None if rules is None or rules.is_empty else rules
    model = SmvPathModel(overlay, names, exempt, has_rules=rules is not None)
    formulas, spec_lines = _declared_specs(specs, names, "overlay")
    writer = FormulaWriter(model.symbols, model.instances, beside_loc={"src": model.start, "dest": model.goal})
    atomic = [atom for formula in formulas for atom in atoms(formula)]
    mask = None
    if not all_pairs and rules is None:
        mask = super_paths if super_paths is not None else super_paths_in_every_colour(overlay)
    arrivals = model.arrivals(mask)
    note = ""
    if mask is not None and not mask.all():
        note = f": {len(arrivals)} super-paths of {overlay.pair_source.size} pairs; the others are parts of these paths"
    loop_specs: list[str] = []
    if loops and overlay.pair_source.size:
        start = "needed" if literal else f"(needed & loc = {model.start})"
        loop_specs = [
            f"{start} -> AG (loc = {broker} -> AX (loc = {broker} | AG loc != {broker}))"
            for broker in model.symbols.brokers
        ]
    with_topics = any(map(_names_topic, formulas))
    states = sorted({atom.broker for atom in atomic if isinstance(atom, BrokerUp)})
    spec_scope = [] if literal else [f"loc = {model.start}"]
    if spec_colours is not None and spec_colours < overlay.colours:
        spec_scope.append(model.one_of_colours(range(spec_colours)))
    for messages in names.exempt:
        conditions = []
        for variable, values in messages.conditions().items():
            symbols = model.symbols.colours if variable == "colour" else model.symbols.brokers
            conditions.append(one_of(variable, [symbols[value] for value in values]))
        spec_scope.append(f"!({' & '.join(conditions)})")
    return template("smv/overlay.smv.j2").render(
        **model.common(),
        literal=literal,
        rules=None if rules is None else SmvRules(rules, model.symbols, fixes_ties=bool(formulas)),
        topics=_set(model.symbols.topics) if with_topics else "",
        topic_ends=[
            (
                symbol,
                one_of("src", [model.symbols.brokers[i] for i in ends.publishers]) if ends.publishers else "FALSE",
                one_of("dest", [model.symbols.brokers[i] for i in ends.subscribers]) if ends.subscribers else "FALSE",
            )
            for symbol, ends in zip(model.symbols.topics, names.topics, strict=True)
        ],
        broker_states=[(model.instances[broker], model.down(broker)) for broker in states],
        branches=model.branches() if literal else (),
        columns=() if literal else model.columns(),
        needed=model.needed() if loops else (),
        note=note,
        arrivals=[model.arrival(arrival, literal=literal) for arrival in arrivals],
        loops=loop_specs,
        budgets=[
            model.arrival(_only_in(budget, arrival, overlay.colours), literal=literal, hops=budget.bound)
            for budget in budgets
            for arrival in model.arrivals_between(budget.sources, budget.dests)
        ],
        own=[line(writer, spec_scope) for line in spec_lines],
    )


def render_addresses(
    overlay: Overlay, names: SpecVocabulary, *, all_pairs: bool = False, exempt: ExemptColours | None = None
) -> str:
    """Render the NuSMV model of a message's path, with four-part addresses for source and destination.

    Raises `UsageError` if an address is missing, malformed or duplicated.
    """
    model = SmvPathModel(overlay, names, exempt)
    addresses = _addresses(names)
    nowhere = "0" if "0" not in model.symbols.brokers else "nowhere"
    mask = None if all_pairs else super_paths_in_every_colour(overlay)
    arrivals = model.arrivals(mask)

    def spec(arrival: ArrivalSpec) -> str:
        parts = [f"s{i} = {part}" for i, part in enumerate(addresses[arrival.source])]
        parts += [f"d{i} = {part}" for i, part in enumerate(addresses[arrival.dest])]
        return f"({' & '.join(parts)} & loc = loc_src{model.exempt(arrival)}) -> AF (loc = loc_des)"

    return template("smv/addresses.smv.j2").render(
        **model.common(),
        nowhere=nowhere,
        places=_set((*model.symbols.brokers, nowhere)),
        highest=[max(address[i] for address in addresses) for i in range(4)],
        addresses=list(zip(model.symbols.brokers, addresses, strict=True)),
        columns=model.columns(),
        note="" if mask is None or bool(mask.all()) else ": super-paths only",
        arrivals=[spec(arrival) for arrival in arrivals],
    )


class _EndView(NamedTuple):
    """The template data for a publisher or subscriber."""

    name: str
    role: str
    home: str
    adopter: str
    topic: str
    home_instance: str

    def next(self, broker: str) -> str:
        """Return the NuSMV expression for whether a client is at a broker in the next step (``--literal``)."""
        if self.adopter == self.home:
            return "TRUE" if broker == self.home else "FALSE"
        states = {self.home: f"{self.home_instance}.state", self.adopter: f"!{self.home_instance}.state"}
        return states.get(broker, "FALSE")


def render_takeover(names: SpecVocabulary, *, literal: bool = False, specs: Sequence[OwnSpec] = ()) -> str:
    """Render the failover model with the three standard properties for each broker.

    The applicable `specs` are appended. `literal` gives each client one Boolean state variable per broker.
    """
    symbols = Constants.of(names)
    ends = ends_of(names)
    # Topics are compared as constants, and NuSMV cannot compare a number with a word.
    numbers = all(topic.isdecimal() for topic in constants(ends.topics, "topic"))
    topics = constants(ends.topics, "topic", numbers=numbers)
    if names.topics:
        symbols = dataclasses.replace(symbols, topics=topics)
    instances = broker_instances(names, symbols)
    # The constants of brokers and topics may be the same; the instances must differ from both.
    end_names = end_instances(ends, symbols, topics)
    writer = FormulaWriter(symbols, instances, ends, end_names, topics)
    nobody = "none" if "none" not in symbols.brokers else "nobody_has_failed"
    _, spec_lines = _declared_specs(specs, names, "takeover")

    def view(number: int, end: FailoverClient) -> _EndView:
        return _EndView(
            name=end_names[number],
            role=end.role,
            home=symbols.brokers[end.home],
            adopter=symbols.brokers[end.adopter],
            topic=topics[end.topic],
            home_instance=instances[end.home],
        )

    headings = {
        "adopted": "After a failure, the clients of the failed broker connect to its failover target.",
        "matched": "Every publisher has a subscriber, and every subscriber a publisher.",
        "returned": "When the broker recovers, its clients return.",
    }
    properties = takeover_properties(names)
    groups = [
        (heading, [f"LTLSPEC {writer.write(property_.formula)}" for property_ in properties if property_.kind == kind])
        for kind, heading in headings.items()
    ]
    groups.append(("Specifications from the topology file", [line(writer) for line in spec_lines]))
    return template("smv/takeover.smv.j2").render(
        title=comment(names.title or "failover"),
        legend=symbols.legend(names),
        literal=literal,
        roles=sorted({end.role for end in ends.nodes}),
        brokers=symbols.brokers,
        broker_names=list(zip(instances, symbols.brokers, strict=True)),
        ends=[view(number, end) for number, end in enumerate(ends.nodes)],
        topics=_set(topics),
        several_topics=len(topics) > 1,
        places=_set((*symbols.brokers, *_padding(symbols))),
        symbolic_topics=", ".join(
            topic_name for topic_name in topics if not topic_name.isdigit() and topic_name not in symbols.brokers
        ),
        failed=_set((nobody, *symbols.brokers)),
        nobody=nobody,
        couples=list(combinations(instances, 2)) if literal else (),
        groups=[group for group in groups if group[1]],
    )


def super_paths_in_every_colour(overlay: Overlay) -> NDArray[np.bool_] | None:
    """Mark the required broker pairs that need their own proof in some colour, as no other path covers them.

    The result is bool[P].

    Proving these in every colour proves all pairs. Return None, meaning all pairs, if computing the mask would cost
    more than it saves.
    """
    from momlint.model.routed.super_paths import super_paths

    if overlay.colours * overlay.n**2 > MAX_SUPER_PATH_WORK:
        return None
    mask = np.zeros(overlay.pair_source.size, bool)
    for colour in range(overlay.colours):
        mask |= super_paths(overlay, colour)
    return mask


class SmvPathModel:
    """The data shared by the templates that model a message's path."""

    def __init__(
        self, overlay: Overlay, names: SpecVocabulary, exempt: ExemptColours | None = None, *, has_rules: bool = False
    ) -> None:
        self._exempt = exempt or ExemptColours.of_failed_ends(overlay)
        #: The variables of the brokers at which a message starts and arrives.
        self.start, self.goal = ("src_broker", "dest_broker") if has_rules else ("src", "dest")
        self.overlay = overlay
        self.names = names
        self.symbols = Constants.of(names, overlay.colours)
        self.instances = broker_instances(names, self.symbols)
        self.moves: Moves = moves(overlay)
        self.has_colours = overlay.colours > 1 or bool(names.colours)

    def common(self) -> dict[str, object]:
        """Return the variables that every path template uses."""
        return {
            "title": comment(self.names.title or "the path of a message"),
            "legend": self.symbols.legend(self.names),
            "failures": list(self.failures()),
            "brokers": self.places(),
            "colours": _set(self.symbols.colours) if self.has_colours else "",
            "padding": self.padding,
        }

    @property
    def padding(self) -> str:
        """Return the dummy constant that a single-broker model needs, or an empty string."""
        return "".join(_padding(self.symbols))

    def places(self) -> str:
        """Return the broker values that the NuSMV variables `loc`, `src` and `dest` can take."""
        return _set((*self.symbols.brokers, *_padding(self.symbols)))

    def failures(self) -> Iterator[str]:
        """Yield a comment line with each colour's failed links and brokers."""
        if not self.has_colours:
            return
        overlay, brokers = self.overlay, self.symbols.brokers
        # Read the arcs backwards, so that the first arc of each link gives its ends.
        ends = [(0, 0)] * overlay.links
        for link, tail, head in zip(
            overlay.arc_link.tolist()[::-1],
            overlay.arc_tail.tolist()[::-1],
            overlay.arc_head.tolist()[::-1],
            strict=True,
        ):
            ends[link] = (tail, head)
        for colour, symbol in enumerate(self.symbols.colours):
            links = [ends[link] for link in np.flatnonzero(overlay.failed_link[colour]).tolist()]
            description = [f"the link {brokers[near]} - {brokers[far]}" for near, far in links]
            description += [f"broker {brokers[far]}" for far in np.flatnonzero(overlay.failed_broker[colour]).tolist()]
            if description:
                yield f"colour {symbol}: failed: {', '.join(description)}"
            else:
                yield f"colour {symbol}: nothing has failed"

    def down(self, broker: int) -> str:
        """Return the condition on `colour` under which a broker has failed."""
        failed = np.flatnonzero(self.overlay.failed_broker[:, broker]).tolist()
        if not failed:
            return "FALSE"
        return one_of("colour", [self.symbols.colours[colour] for colour in failed]) if self.has_colours else "TRUE"

    def columns(self) -> Iterator[tuple[str, list[tuple[str, str]], list[tuple[str, list[tuple[str, str]], str]]]]:
        """Yield (destination, fixed hops, varying hops) for each destination, as NuSMV text.

        A fixed hop is (condition on ``loc``, next hop). A varying hop depends on the colour, and is (broker, list of
        (condition on ``colour``, next hop), default next hop).
        """
        n, brokers = self.moves.n, self.symbols.brokers
        keys = self.overlay.keys
        # Sort the changed hops by their cell, which is (destination, broker). `firsts` has the start of each cell's
        # hops. A hop from a broker to itself means that the message stays, and needs no branch.
        colours, cell = keys.colour_and_cell(self.moves.key)
        order = np.argsort(cell, kind="stable")
        colour_ids, hop = colours[order].tolist(), self.moves.next[order].tolist()
        firsts = np.searchsorted(cell[order], np.arange(keys.cells + 1)).tolist()
        for dest in range(n):
            base = self.moves.base[dest].tolist()
            groups: dict[int, list[str]] = {}
            places: list[tuple[str, list[tuple[str, str]], str]] = []
            for loc in range(n):
                start, end = firsts[keys.cell(dest, loc)], firsts[keys.cell(dest, loc) + 1]
                if start == end:
                    if base[loc] != loc:
                        groups.setdefault(base[loc], []).append(brokers[loc])
                    continue
                exceptions: dict[int, list[str]] = {}
                for i in range(start, end):
                    exceptions.setdefault(hop[i], []).append(self.symbols.colours[colour_ids[i]])
                listed = [(one_of("colour", colour_symbols), brokers[to]) for to, colour_symbols in exceptions.items()]
                places.append((brokers[loc], listed, brokers[base[loc]]))
            if groups or places:
                yield brokers[dest], [(one_of("loc", locs), brokers[to]) for to, locs in groups.items()], places

    def branches(self) -> Iterator[str]:
        """Yield one NuSMV `case` branch per colour, destination and broker, for ``--literal``."""
        n, symbols = self.moves.n, self.symbols
        colours = self.moves.colours if self.has_colours else 1
        if colours * n * (n - 1) > MAX_BRANCHES:
            raise UsageError(f"the literal model would have {colours * n * (n - 1):,} branches; omit --literal")
        for colour in range(colours):
            colour_condition = f" & colour = {symbols.colours[colour]}" if self.has_colours else ""
            for dest in range(n):
                column = self.moves.column(colour, dest).tolist()
                for loc in range(n):
                    if column[loc] != loc:
                        at, to = symbols.brokers[loc], symbols.brokers[dest]
                        yield f"loc = {at}{colour_condition} & dest = {to} : {symbols.brokers[column[loc]]};"

    def arrivals(self, mask: NDArray[np.bool_] | None) -> list[ArrivalSpec]:
        """Return the broker pairs that must deliver, each with the colours in which it is exempt."""
        overlay = self.overlay
        source, dest = overlay.pair_source, overlay.pair_dest
        if mask is not None:
            source, dest = source[mask], dest[mask]
        return self.arrivals_between(source, dest)

    def arrivals_between(self, source: NDArray[np.int32], dest: NDArray[np.int32]) -> list[ArrivalSpec]:
        """Like `arrivals`, for the pairs in two parallel arrays."""
        return [
            ArrivalSpec(sender, receiver, self._exempt.of(sender, receiver))
            for sender, receiver in zip(source.tolist(), dest.tolist(), strict=True)
        ]

    def exempt(self, spec: ArrivalSpec) -> str:
        """Return the NuSMV condition that skips the exempt colours of a pair, or an empty string."""
        if not spec.exempt:
            return ""
        if not self.has_colours:
            return " & FALSE"
        return f" & !({one_of('colour', [self.symbols.colours[colour] for colour in spec.exempt])})"

    def one_of_colours(self, colours: Sequence[int]) -> str:
        """Return the condition ``colour = c`` or ``colour in {c, …}``."""
        return one_of("colour", [self.symbols.colours[colour] for colour in colours])

    def arrival(self, spec: ArrivalSpec, *, literal: bool = False, hops: int | None = None) -> str:
        """Return the CTL specification that a pair's message arrives, within `hops` if that is set."""
        eventually = "AF" if hops is None else f"ABF 0..{hops}"
        source, dest = self.symbols.brokers[spec.source], self.symbols.brokers[spec.dest]
        first, last = (source, dest) if self.start == "src" else (self.start, self.goal)
        goal = f"src = {source} & dest = {dest} & loc = {dest}" if literal else f"loc = {last}"
        return f"(src = {source} & dest = {dest} & loc = {first}{self.exempt(spec)}) -> {eventually} ({goal})"

    def needed(self) -> list[tuple[str, str]]:
        """Return the required broker pairs as `case` branches: (condition on `src`, condition on `dest`)."""
        n, brokers = self.moves.n, self.symbols.brokers
        source, dest = self.overlay.pair_source, self.overlay.pair_dest
        exemptions = []
        for variable, broker, colours in self._exempt.by_end():
            exemptions.append((f"{variable} = {brokers[broker]} & {self._in_colours(colours)}", "FALSE"))
        for (sender, receiver), colours in self._exempt.cut_off.items():
            pair = f"src = {brokers[sender]} & dest = {brokers[receiver]}"
            exemptions.append((f"{pair} & {self._in_colours(colours)}", "FALSE"))
        if source.size == n * (n - 1) and (source != dest).all():
            return [*exemptions, ("src != dest", "TRUE")]
        dests_of: dict[int, list[str]] = {}
        for sender, receiver in zip(source.tolist(), dest.tolist(), strict=True):
            dests_of.setdefault(sender, []).append(brokers[receiver])
        return exemptions + [(f"src = {brokers[sender]}", one_of("dest", dests)) for sender, dests in dests_of.items()]

    def _in_colours(self, colours: Sequence[int]) -> str:
        return self.one_of_colours(colours) if self.has_colours else "TRUE"


class _Line(NamedTuple):
    """A specification from the topology file, or the reason why it cannot be rendered."""

    heading: str
    keyword: str
    formula: Formula | None
    why: str = ""

    def __call__(self, writer: FormulaWriter, start: Sequence[str] = ()) -> str:
        if self.formula is None:
            return f"-- {self.heading} is not rendered: {comment(self.why)}"
        text = writer.write(self.formula)
        # Only a formula that names `topic` is limited to the routes of the topics.
        scope = [*start, "has_topic"] if _names_topic(self.formula) else start
        if scope:
            text = f"{' & '.join(scope)} -> ({text})"
        return f"-- {self.heading}\n{self.keyword} {text}"


def _names_topic(formula: Formula) -> bool:
    return any(isinstance(atom, VariableIn) and atom.variable == "topic" for atom in atoms(formula))


def _declared_specs(
    specs: Sequence[OwnSpec], names: SpecVocabulary, model: Literal["overlay", "takeover"]
) -> tuple[list[Formula], list[_Line]]:
    """Parse the topology file's specifications, and return the formulas and output lines that belong to `model`."""
    formulas, lines = [], []
    for number, spec in enumerate(specs, 1):
        heading = comment(spec.name) if spec.name else f"specification {number}"
        try:
            formula, where = resolve(parse(spec.text, spec.logic), names)
        except FormulaError as error:
            # An invalid formula belongs to neither model, so mention it in the path model only.
            if model == "overlay":
                lines.append(_Line(heading, "", None, error.message))
            continue
        if where == model:
            formulas.append(formula)
            lines.append(_Line(heading, "SPEC" if spec.logic == "ctl" else "LTLSPEC", formula))
        else:
            lines.append(_Line(heading, "", None, f"it needs --model {'walk' if where == 'overlay' else where}"))
    return formulas, lines


def _addresses(names: SpecVocabulary) -> list[tuple[int, ...]]:
    addresses: list[tuple[int, ...]] = []
    for broker, address in zip(names.brokers, names.addresses, strict=True):
        parts = re.fullmatch(r"(\d{1,9})\.(\d{1,9})\.(\d{1,9})\.(\d{1,9})", address or "")
        if parts is None:
            description = f"has `{address}`" if address else "has none"
            raise UsageError(
                "a model with addresses needs an address of four numbers for each broker; "
                f"broker `{broker}` {description}"
            )
        numbers = tuple(map(int, parts.groups()))
        if numbers in addresses:
            other = names.brokers[addresses.index(numbers)]
            raise UsageError(
                f"a model with addresses needs unique addresses: brokers `{other}` and `{broker}` have {address}"
            )
        addresses.append(numbers)
    return addresses


def _padding(symbols: Constants) -> tuple[str, ...]:
    """Return a dummy constant if there is only one broker.

    NuSMV turns a single-valued variable into a constant and then rejects assignments to it.
    """
    return constants(["elsewhere"], "no", symbols.brokers) if len(symbols.brokers) == 1 else ()


def _set(symbols: Sequence[str]) -> str:
    return "{" + ", ".join(symbols) + "}"


class SmvRules:
    """The data of ``overlay.smv.j2`` for failover, uplinks and ties. A branch is a condition and a result.

    With `fixes_ties`, a frozen variable of each broker breaks its ties, so that a CTL formula must hold on each path by
    itself. Otherwise a broker chooses at each step, which is faster and enough for the built-in specifications.
    """

    def __init__(self, rules: ForwardingRules, symbols: Constants, *, fixes_ties: bool) -> None:
        self._symbols = symbols
        #: The branches of the variables that follow from others, and of those that an edge chooses.
        self.defined: dict[str, list[tuple[str, str]]] = {}
        self.chosen: dict[str, list[tuple[str, str]]] = {}
        for variable, cases in rules.variables.items():
            has_choice = any(len(case.values) > 1 for case in cases)
            (self.chosen if has_choice else self.defined)[variable] = [self._branch(case) for case in cases]
        taken = {*symbols.brokers, *symbols.colours, *symbols.topics}
        self._tie_breaks = (
            constants([f"tie_{broker}" for broker in symbols.brokers], "tie", taken) if fixes_ties else ()
        )
        #: The highest value of each variable that breaks ties.
        self.highest: dict[str, int] = {}
        self.edge_hops = [self._hop_branch(case) for case in rules.edge_hops]
        self.ties = [self._hop_branch(case) for case in rules.ties]

    def _branch(self, case: RuleCase) -> tuple[str, str]:
        conditions = []
        for variable, values in case.conditions.items():
            names = self._symbols.colours if variable == "colour" else self._symbols.brokers
            if len(values) < len(names):
                conditions.append(one_of(variable, [names[value] for value in values]))
        return " & ".join(conditions) or "TRUE", case.copy or self._any_of(case.values)

    def _any_of(self, brokers: Sequence[int]) -> str:
        names = [self._symbols.brokers[broker] for broker in brokers]
        return names[0] if len(names) == 1 else f"{{{', '.join(names)}}}"

    def _hop_branch(self, case: RuleCase) -> tuple[str, str]:
        condition, result = self._branch(case)
        if not self._tie_breaks or len(case.values) < 2:
            return condition, result
        (broker,) = case.conditions["loc"]
        variable = self._tie_breaks[broker]
        *others, last = (self._symbols.brokers[hop] for hop in case.values)
        self.highest[variable] = max(self.highest.get(variable, 0), len(others))
        branches = "".join(f"{variable} = {number} : {hop}; " for number, hop in enumerate(others))
        return condition, f"case {branches}TRUE : {last}; esac"
