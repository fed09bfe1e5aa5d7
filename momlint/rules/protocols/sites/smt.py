"""Decides the bounded failover check with an SMT solver, which chooses the events, their order and the failures.

``failover.smt2.j2`` gives every step a timestamp, so each model is a run of the protocol. Unlike `explore`, this
engine uses no state-space reduction. The two engines share only the data model.

The code uses the template's letters, because they form the names of solver variables:

- `e` and `d` are events. `x` and `y` are subscribers.
- `s` is a site, and `u` is a site that forwards to it.
- `k` is a term: the number of failovers at a site, which identifies its broker. `i` and `j` are terms of the sequencer.

For example, ``f_s_k`` is true if that broker fails, at the time ``tf_s_k``. ``dl_ID`` is true if a processing step
delivers its event, at the time ``tu_ID``. ``wants_e_x`` is true if `x` subscribes to the topic of `e`. The other
variables that this module names are:

- ``o_e_I``: event `e` is the `_Option` I. ``same_d_e``: two events have the same publisher.
- ``edge_e_u_s``: the route of `e` leads from `u` to `s`.
- ``own``, ``ln``, ``nm``: the number of an event from its publisher, on a link, and from the sequencer.
- ``giv_e_j``, ``g_e_j``: whether the sequencer's broker `j` numbers `e`, and the number that it gives.
- ``fu_e_u_T``: site `u` processes `e` with the `_NumberTable` T.
- ``snd``, ``tk``, ``nb``, ``tr``, ``ak``: a send, take, number, turn or ack happens. `_possible_steps` gives its time.
- ``c_s_k``: the failure is a crash, and not a false suspicion.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from itertools import combinations
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.rendering import template
from momlint.rules.protocols.sites.model import (
    CLIENT,
    FAULTS,
    FailoverCounterexample,
    FailoverModel,
    FailoverStep,
    Fault,
)
from momlint.solvers.choose import open_session

if TYPE_CHECKING:
    from momlint.solvers.sessions import SolverLimits, SolverModel


class _Option(NamedTuple):
    """An event that may be published. `onward` maps each site to the sites it forwards the event to."""

    number: int
    publisher: int
    topic: str
    home: int
    onward: dict[int, tuple[int, ...]]


class _Source(NamedTuple):
    """A sender of events to a site: a local publisher (named ``c``) or a broker of a neighbouring site."""

    name: str
    site: int
    term: int


class _Item(NamedTuple):
    """A processing step for event `e` at broker `k` of site `s`.

    `tag` names the source with per-link numbering, and the subscriber with per-subscriber numbering.
    """

    id: str
    e: int
    s: int
    k: int
    tag: str


class _Case(NamedTuple):
    """The formula for one instance of a fault, with the events and subscribers involved."""

    formula: str
    events: tuple[int, int]
    subscribers: tuple[int, ...]


class _NumberTable(NamedTuple):
    """The brokers of a site that share one table of sequence numbers."""

    name: str
    terms: tuple[int, ...]


def decide(
    world: FailoverModel, wanted: Collection[Fault], limits: SolverLimits, solver: str = "z3"
) -> dict[Fault, FailoverCounterexample]:
    """Return a counterexample for each requested fault that can occur. Raises `GaveUp` at a solver limit."""
    return _Script(world).counterexamples(wanted, limits, solver)


class _Script:
    """Builds the script for one model, and turns the solver's answers into counterexamples.

    The template calls the methods under "model elements" to name variables and to build parts of formulas.
    """

    def __init__(self, world: FailoverModel) -> None:
        self.world = world
        self.safe = world.safeguards
        self.total = world.order == "total"
        self.events = range(world.bound.events)
        self.sites = range(len(world.parents))
        self.options: list[_Option] = []
        for publisher, member in enumerate(world.members):
            for topic in member.publishes:
                onward = world.onward(member.site, topic)
                self.options.append(_Option(len(self.options), publisher, topic, member.site, onward))
        self.publishers = list(dict.fromkeys(option.publisher for option in self.options))
        self.homes = {option.home for option in self.options}
        self.links = sorted(
            {(u, s) for option in self.options for u, targets in option.onward.items() for s in targets}
        )
        self.subscribers = [subscriber for subscriber, member in enumerate(world.members) if member.subscribes]
        self.checked = [subscriber for subscriber in self.subscribers if world.members[subscriber].checked]
        #: The brokers that may fail.
        self.failures = [(s, k) for s in self.sites for k in range(world.spare[s])]
        self.items = list(self._items())
        #: The processing steps by (event, site, term).
        self.at: dict[tuple[int, int, int], list[_Item]] = {}
        self.of_site: dict[int, list[_Item]] = {s: [] for s in self.sites}
        for item in self.items:
            self.at.setdefault((item.e, item.s, item.k), []).append(item)
            self.of_site[item.s].append(item)
        #: The instances of each fault except a loss, which the template states itself.
        self.order_cases = {fault: list(self._cases(fault)) for fault in ("twice", "number", "order")}
        step_count = len(self.events) * (len(self.sites) * 6 + 4) + world.bound.crashes * 3
        #: The number of bits in a timestamp.
        self.width = max(5, step_count.bit_length())

    # -- model elements -----------------------------------------------------------------------------------------------

    def terms(self, s: int) -> range:
        """Return the terms that a site can reach."""
        return range(self.world.spare[s] + 1)

    def sources(self, s: int) -> list[_Source]:
        """Return the publishers and brokers that can send events to a site."""
        local = [_Source("c", CLIENT, 0)] if s in self.homes else []
        return local + [
            _Source(f"{u}_{k}", u, k)
            for u, targets in self.links
            if targets == s
            for k in self.terms(u)
            # With filtering, a broker that has lost the subscriptions forwards nothing.
            if self.knows(k) or not self.world.filtering
        ]

    def knows(self, k: int) -> bool:
        """Return whether the broker of term `k` knows the subscriptions."""
        return k == 0 or self.safe.subscriptions

    def _items(self) -> Iterator[_Item]:
        for e in self.events:
            for s in self.sites:
                for k in self.terms(s):
                    for tag in self._tags(s):
                        yield _Item(f"{e}_{s}_{k}_{tag}", e, s, k, tag)

    def _tags(self, s: int) -> list[str]:
        if self.world.numbering == "link":
            return [source.name for source in self.sources(s)]
        if self.world.numbering == "subscriber":
            return [str(subscriber) for subscriber in self.subscribers if self.world.members[subscriber].site == s]
        return ["0"]

    def given_terms(self) -> list[int]:
        """Return the terms of the sequencer that start numbering from scratch. Replicated counters start only once."""
        return [0] if self.safe.counters else list(self.terms(self.world.sequencer))

    def by(self, j: int, time: str) -> str:
        """Return the formula that the sequencer's broker `j` assigns the numbers at `time`."""
        if self.safe.counters:
            return "true"
        q, parts = self.world.sequencer, []
        if j:
            parts.append(f"f_{q}_{j - 1} (bvult tf_{q}_{j - 1} {time})")
        if j < self.world.spare[q]:
            parts.append(f"(or (not f_{q}_{j}) (bvult {time} tf_{q}_{j}))")
        return f"(and {' '.join(parts)} true)"

    def continua(self, u: int) -> list[_NumberTable]:
        """Return the tables from which the brokers of a site number their events. Replicated counters share one."""
        knowing = [k for k in self.terms(u) if self.knows(k) or not self.world.filtering]
        if self.safe.counters:
            return [_NumberTable("x", tuple(knowing))]
        return [_NumberTable(str(k), (k,)) for k in knowing]

    def number(self, item: _Item) -> str:
        """Return the solver variable for the sequence number that a processing step waits for."""
        numbering = self.world.numbering
        if numbering == "publisher" or (numbering == "link" and item.tag == "c"):
            return f"own_{item.e}"
        if numbering == "link":
            u, k = item.tag.split("_")
            return f"ln_{item.e}_{u}_{'x' if self.safe.counters else k}_{item.s}"
        who = "all" if numbering == "sequencer" else item.tag
        return f"nm_{item.e}_{item.s}_{item.k}_{who}"

    def kept(self, item: _Item) -> list[_Item]:
        """Return the processing steps that may share a sequence counter with this step.

        `group` gives the exact condition.
        """
        return [
            other
            for other in self.of_site[item.s]
            if (other.k == item.k or (self.safe.counters and other.k < item.k)) and self.group(item, other) != "false"
        ]

    def group(self, one: _Item, other: _Item) -> str:
        """Return the formula that two processing steps at a site use the same counter."""
        numbering = self.world.numbering
        by_publisher = numbering == "publisher"
        if numbering == "link":
            if (one.tag == "c") != (other.tag == "c"):
                return "false"
            if one.tag != "c":
                return "true" if one.tag.split("_")[0] == other.tag.split("_")[0] else "false"
            by_publisher = True
        if by_publisher:
            return "true" if one.e == other.e else f"same_{min(one.e, other.e)}_{max(one.e, other.e)}"
        if numbering == "subscriber":
            return "true" if one.tag == other.tag else "false"
        return "true"

    def known(self, item: _Item) -> list[_Item]:
        """Return the earlier processing steps that would make a broker treat this event as a duplicate."""
        return [
            other
            for k in range(item.k + 1)
            if k == item.k or self.safe.seen
            for other in self.at.get((item.e, item.s, k), [])
            if other.id != item.id and (self.world.numbering != "subscriber" or other.tag == item.tag)
        ]

    def items_for(self, e: int, x: int) -> list[_Item]:
        """Return the processing steps that can deliver event `e` to subscriber `x`."""
        s = self.world.members[x].site
        return [
            item
            for k in self.terms(s)
            for item in self.at.get((e, s, k), [])
            if self.world.numbering != "subscriber" or item.tag == str(x)
        ]

    def labels(self, e: int, s: int, k: int) -> list[str]:
        """Return a variable for each of `given_terms`, which is true if this broker has its numbers for `e`."""
        return [f"lab_{e}_{s}_{k}_{j}" for j in self.given_terms()]

    def chosen(self, e: int, options: Iterable[_Option]) -> list[str]:
        """Return a variable for each of the `options`, which is true if event `e` is that option."""
        return [f"o_{e}_{option.number}" for option in options]

    # -- faults -------------------------------------------------------------------------------------------------------

    def _cases(self, fault: str) -> Iterator[_Case]:
        """Yield a formula for each way in which a fault can occur.

        ``twice`` is a duplicate delivery, and ``number`` is a clash of sequence numbers. ``order`` is a delivery that
        breaks a publisher's order (FIFO), or two subscribers that get two events in opposite orders (total order).
        """
        if fault == "twice":
            for e in self.events:
                for x in self.checked:
                    for first_item, other in combinations(self.items_for(e, x), 2):
                        yield _Case(f"(and wants_{e}_{x} dl_{first_item.id} dl_{other.id})", (e, e), (x,))
        elif fault == "number" and not self.safe.counters:
            for d, e in combinations(self.events, 2):
                yield from self._number_clashes(d, e)
        elif fault == "order" and self.world.order == "fifo":
            for d, e in combinations(self.events, 2):
                for x in self.checked:
                    for item in self.items_for(e, x):
                        before = " ".join(
                            f"(not (and dl_{other.id} (bvult tu_{other.id} tu_{item.id})))"
                            for other in self.items_for(d, x)
                        )
                        subscribes = f"same_{d}_{e} wants_{d}_{x} wants_{e}_{x}"
                        yield _Case(f"(and {subscribes} dl_{item.id} {before})", (d, e), (x,))
        elif fault == "order" and self.total:
            for d, e in combinations(self.events, 2):
                for x, y in combinations(self.checked, 2):
                    for near, far in ((x, y), (y, x)):
                        yield _Case(f"(and {self._first(d, e, near)} {self._first(e, d, far)})", (d, e), (x, y))

    def _first(self, d: int, e: int, x: int) -> str:
        """Return the formula that subscriber `x` receives event `d` and then event `e`."""
        early, late = self.items_for(d, x), self.items_for(e, x)
        orders = []
        for item in early:
            after = " ".join(f"(not (and dl_{other.id} (bvult tu_{other.id} tu_{item.id})))" for other in late)
            orders.append(f"(and dl_{item.id} {after})")
        got = " ".join(f"dl_{other.id}" for other in late)
        return f"(and wants_{d}_{x} wants_{e}_{x} (or {' '.join(orders)} false) (or {got} false))"

    def _number_clashes(self, d: int, e: int) -> Iterator[_Case]:
        """Yield the cases in which two events get the same sequence number and a subscriber is affected."""
        if self.world.numbering == "link":
            for u, s in self.links:
                for table, other in combinations(self.continua(u), 2):
                    for first, second in ((table.name, other.name), (other.name, table.name)):
                        edges = f"edge_{d}_{u}_{s} edge_{e}_{u}_{s} fu_{d}_{u}_{first} fu_{e}_{u}_{second}"
                        same = f"(= ln_{d}_{u}_{first}_{s} ln_{e}_{u}_{second}_{s})"
                        for x in self.checked:
                            if u not in self.world.path(s, self.world.members[x].site):
                                yield _Case(f"(and {edges} {same} (or wants_{d}_{x} wants_{e}_{x}))", (d, e), (x,))
        elif self.total:
            for old, new in combinations(self.given_terms(), 2):
                for i, j in ((old, new), (new, old)):
                    for x in self.checked:
                        per_subscriber = self.world.numbering == "subscriber"
                        who = str(x) if per_subscriber else "all"
                        subscribes = f"({'and' if per_subscriber else 'or'} wants_{d}_{x} wants_{e}_{x})"
                        same = f"(= g_{d}_{i}_{who} g_{e}_{j}_{who})"
                        yield _Case(f"(and giv_{d}_{i} giv_{e}_{j} {same} {subscribes})", (d, e), (x,))

    # -- solving ------------------------------------------------------------------------------------------------------

    def text(self) -> str:
        """Render the SMT-LIB script."""
        world = self.world
        publishers = self.publishers
        crashes = combinations(self.failures, world.bound.crashes + 1)
        return template("smt/failover.smt2.j2").render(
            events=self.events,
            options=self.options,
            sites=self.sites,
            spare=world.spare,
            links=self.links,
            subscribers=self.subscribers,
            checked=self.checked,
            publishers=publishers,
            failures=self.failures,
            too_many_publishers=list(combinations(publishers, world.bound.publishers + 1)),
            too_many_failures=list(crashes),
            items=self.items,
            width=self.width,
            end=f"(bvnot (_ bv0 {self.width}))",
            numbering=world.numbering,
            total=self.total,
            filtering=world.filtering,
            counters=self.safe.counters,
            ordered=self.safe.ordered,
            early=self.safe.early,
            retransmit=self.safe.retransmit,
            given_terms=self.given_terms() if self.total else [],
            counted=["all"] if world.numbering == "sequencer" else [str(subscriber) for subscriber in self.subscribers],
            numberings=[f"{e}_{s}_{k}" for e in self.events for s in sorted(self.homes) for k in self.terms(s)],
            wrong=[*self.order_cases.items()],
            pairs=lambda members: list(combinations(members, 2)),
            chosen=self.chosen,
            at_home=lambda s: [option for option in self.options if option.home == s],
            wanted=lambda x: [option for option in self.options if option.topic in world.members[x].subscribes],
            over_link=lambda u, s: [option for option in self.options if s in option.onward.get(u, ())],
            of=lambda p: [option for option in self.options if option.publisher == p],
            sources=self.sources,
            terms=self.terms,
            has_client=lambda s: s in self.homes,
            knows=self.knows,
            by=self.by,
            continua=self.continua,
            onward=lambda s: [targets for u, targets in self.links if u == s],
            items_at=lambda e, s, k: self.at.get((e, s, k), []),
            items_of=lambda s: self.of_site[s],
            items_for=self.items_for,
            kept=self.kept,
            known=self.known,
            group=self.group,
            number=self.number,
            labels=self.labels,
        )

    def counterexamples(
        self, wanted: Collection[Fault], limits: SolverLimits, solver: str
    ) -> dict[Fault, FailoverCounterexample]:
        """Return a counterexample for each requested fault that can occur."""
        if not self.options or not self.checked:
            return {}
        session = open_session(solver, self.text(), limits)
        traces: dict[Fault, FailoverCounterexample] = {}
        for fault in FAULTS:
            if fault in wanted and (fault == "lost" or self.order_cases[fault]):
                model = session.find(fault)
                if model is not None:
                    traces[fault] = self._counterexample(fault, model)
        return traces

    def _counterexample(self, fault: Fault, model: SolverModel) -> FailoverCounterexample:
        script = []
        for e in self.events:
            chosen = model.true([f"o_{e}_{option.number}" for option in self.options])
            if chosen:
                option = self.options[chosen[0]]
                script.append((option.publisher, option.topic))
        steps = [
            (self._moment(model, time), step) for flag, time, step in self._possible_steps(model) if model.true([flag])
        ]
        steps.sort(key=lambda timed: timed[0])
        events, subscribers = self._about(fault, model)
        return FailoverCounterexample(fault, tuple(script), tuple(step for _, step in steps), events, subscribers)

    def _about(self, fault: Fault, model: SolverModel) -> tuple[tuple[int, ...], tuple[int, ...]]:
        """Return the events and subscribers that a fault affects in a model."""
        if fault == "lost":
            both = [(e, x) for e in self.events for x in self.checked]
            e, x = both[model.true([f"lost_{e}_{x}" for e, x in both])[0]]
            return (e,), (x,)
        cases = self.order_cases[fault]
        case = cases[model.true([f"{fault}_{number}" for number in range(len(cases))])[0]]
        return tuple(dict.fromkeys(case.events)), case.subscribers

    def _moment(self, model: SolverModel, time: str) -> int:
        """Read a timestamp from the Booleans that the template declares for its bits."""
        return sum(1 << bit for bit in model.true([f"{time}_b{bit}" for bit in range(self.width)]))

    def _possible_steps(self, model: SolverModel) -> Iterator[tuple[str, str, FailoverStep]]:
        """Yield each possible protocol step with the solver variables for whether and when it happens."""
        for s, k in self.failures:
            crashed = bool(model.true([f"c_{s}_{k}"]))
            yield f"f_{s}_{k}", f"tf_{s}_{k}", FailoverStep("crash" if crashed else "suspect", site=s, term=k)
        for e in self.events:
            # The publisher of the event, or nothing if the run does not publish it.
            home = [option.publisher for option in self.options if model.true([f"o_{e}_{option.number}"])]
            for s in self.sites:
                for source in self.sources(s):
                    of = home[0] if source.site == CLIENT and home else source.term
                    name = f"{e}_{source.name}_{s}"
                    if source.site == CLIENT:
                        # The publisher sends to the broker that is active at that time.
                        terms = [k for k, _ in enumerate(self.terms(s)) if k and self._failed_before(model, s, k, name)]
                        yield f"snd_{name}", f"ts_{name}", FailoverStep("publish", e, s, len(terms))
                    else:
                        yield f"snd_{name}", f"ts_{name}", FailoverStep("send", e, source.site, source.term, s)
                    for k in self.terms(s):
                        yield (
                            f"tk_{name}_{k}",
                            f"tt_{name}_{k}",
                            FailoverStep(kind="take", event=e, site=s, term=k, other=source.site, other_term=of),
                        )
                for k in self.terms(s):
                    if self.total:
                        yield f"nb_{e}_{s}_{k}", f"tn_{e}_{s}_{k}", FailoverStep("number", e, s, k)
                    yield f"ak_{e}_{s}_{k}", f"ta_{e}_{s}_{k}", FailoverStep("ack", e, s, k)
            for item in self.items:
                if item.e == e:
                    yield f"tr_{item.id}", f"tu_{item.id}", self._turn(item, home)

    def _failed_before(self, model: SolverModel, s: int, k: int, name: str) -> bool:
        """Return whether broker `k` of site `s` has taken over before the copy `name` is sent."""
        failed = bool(model.true([f"f_{s}_{k - 1}"]))
        return failed and self._moment(model, f"tf_{s}_{k - 1}") < self._moment(model, f"ts_{name}")

    def _turn(self, item: _Item, home: list[int]) -> FailoverStep:
        if self.world.numbering == "subscriber":
            return FailoverStep("turn", item.e, item.s, item.k, int(item.tag))
        if self.world.numbering != "link":
            return FailoverStep("turn", item.e, item.s, item.k)
        if item.tag == "c":
            return FailoverStep(
                kind="turn", event=item.e, site=item.s, term=item.k, other=CLIENT, other_term=home[0] if home else 0
            )
        u, k = item.tag.split("_")
        return FailoverStep(kind="turn", event=item.e, site=item.s, term=item.k, other=int(u), other_term=int(k))
