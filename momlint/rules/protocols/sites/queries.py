"""Runs the bounded failover check on a design, and turns each counterexample into a finding with a trace and a fix.

`FailoverCheck` checks each missing safeguard alone, with all others enabled, so that every violation has one cause. It
then checks together those that are harmless alone, and records how each query was decided.

Suppose that a design lacks ``counters``, ``seen`` and ``retransmit``. It gets three queries, each with one *cause*. If
only the first finds a fault, a fourth query lacks the other two safeguards together. A ``world`` is the model of one
query. The search calls a *tick* regularly, which raises an exception to stop it at a limit.
"""

from __future__ import annotations

import contextlib
from collections.abc import Collection, Iterator
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.base.errors import ReplayError
from momlint.base.phrasing import listed, phrase
from momlint.base.rule_files import codes_with, traits_of
from momlint.findings import Draft, Place, RelatedDraft, Witness
from momlint.model.topology import places
from momlint.prove.bounded import CROSS_CHECK_RLIMIT, EXPLORER, SOLVER, BoundedCheck, BoundedCheckTimeout
from momlint.rules.protocols.sites.explore import explore
from momlint.rules.protocols.sites.model import (
    CLIENT,
    FAULTS,
    Design,
    DesignCase,
    FailoverBound,
    FailoverCounterexample,
    FailoverMember,
    FailoverModel,
    Fault,
    Safeguards,
    SiteTree,
)
from momlint.rules.protocols.sites.replay import ReplayedFailoverStep, replay
from momlint.solvers.sessions import SolverLimits

if TYPE_CHECKING:
    from momlint.rules.interface import Request


_HELP = {
    "counters": "add `counters` to `replicate`",
    "subscriptions": "add `subscriptions` to `replicate`",
    "seen": "add `seen` to `replicate`, so that a standby recognises duplicates by publisher and number",
    "acknowledge": "use `acknowledge: after-forwarding`",
    "retransmit": "use `retransmit: true`",
}
_UNSAFE_SETTINGS = {
    "acknowledge": "with `acknowledge: before-forwarding`",
    "retransmit": "with `retransmit: false`",
}
#: The safeguards that are items of `replicate`. Each other one has its own key in `delivery`.
_ENTRY = {"counters": "replicate", "subscriptions": "replicate", "seen": "replicate"}

#: z3 resource units for a query.
RLIMIT: Final = 400_000_000
#: Only designs with a `size` up to this are cross-checked.
SMALL: Final = 12
#: The tick limit of the optional search for further faults, and the order in which it tries them.
_EXTRA_TICKS: Final = 50
_EXTRA_FAULTS: Final[tuple[Fault, ...]] = ("number", "order", "twice", "lost")
#: The `Safeguards` fields that disable each safeguard.
_MISSING: Final = {
    "counters": {"counters": False},
    "subscriptions": {"subscriptions": False},
    "seen": {"seen": False},
    "acknowledge": {"early": True},
    "retransmit": {"retransmit": False},
}


class FailoverViolation(NamedTuple):
    """A failover fault with its counterexample. `causes` names the delivery settings that allow it."""

    code: str
    causes: tuple[str, ...]
    world: FailoverModel
    trace: FailoverCounterexample
    replayed: tuple[ReplayedFailoverStep, ...]


class FailoverCheck(DesignCase, BoundedCheck):
    """A design with the results of its failover check."""

    def __init__(self, design: Design, tree: SiteTree | None, request: Request) -> None:
        DesignCase.__init__(self, design, tree)
        BoundedCheck.__init__(self, request.timeout)
        self.request = request
        self._violations: list[FailoverViolation] | None = None

    @property
    def bound(self) -> FailoverBound:
        """Return the search bound. The default is three events, two publishers and the crashes in `tolerate`."""
        limits = {name: most for name, most in self.request.bound if name in FailoverBound._fields}
        tolerated = self.design.tolerance.brokers if self.design.tolerance is not None else 0
        default = FailoverBound(crashes=tolerated)
        return default._replace(**limits)

    def world(self, safeguards: Safeguards | None = None) -> FailoverModel | None:
        """Return the model for the bounded check, or None if the design is incomplete or has nothing to check."""
        design, tree, settings = self.design, self.tree, self.design.settings
        starved = self.starved()
        if tree is None or settings is None or design.tolerance is None or starved is None:
            return None
        if not self.publishers or not self.subscribers:
            return None
        starving = {starvation.subscriber.name for starvation in starved}
        bound = self.bound
        members = tuple(
            FailoverMember(client.site, client.publishes, frozenset(client.subscribes), client.name not in starving)
            for client in design.clients or ()
        )
        # MOM825 reports sites that can lose all their brokers, so keep one broker alive here.
        spare = tuple(min(design.tolerance.brokers, bound.crashes, len(site.brokers) - 1) for site in tree.sites)
        parents = tuple(-1 if site.parent is None else site.parent for site in tree.sites)
        sequencer = tree.root if settings.sequencer is None else settings.sequencer
        enabled = (
            settings.safeguards if safeguards is None else replace(safeguards, ordered=settings.safeguards.ordered)
        )
        return FailoverModel(
            parents,
            spare,
            members,
            settings.filtering,
            settings.order,
            settings.numbering,
            sequencer,
            safeguards=enabled,
            bound=bound,
        )

    def missing(self) -> list[str]:
        """Return the replication, acknowledgement and retransmission safeguards that the topology turns off."""
        assert self.design.settings is not None
        safe = self.design.settings.safeguards
        # A safeguard is off if disabling it changes nothing.
        return [name for name, fields in _MISSING.items() if replace(safe, **fields) == safe]

    def violations(self) -> list[FailoverViolation]:
        """Return all violations. The check runs on the first call."""
        if self._violations is None:
            self._violations = []
            with self._timed():
                self._ask(self._violations)
        return self._violations

    def found(self) -> list[FailoverViolation]:
        """Return the violations found so far, without running the check."""
        return self._violations or []

    def subject(self) -> str:
        """Describe the query and its bound for MOM901 and MOM902."""
        return phrase("whether-events-arrive", within=self.within())

    def within(self) -> str:
        """Describe the search bound."""
        events, publishers, crashes = self.bound
        failing = "no crash"
        if crashes == 1:
            failing = "1 crash or false suspicion"
        elif crashes:
            failing = f"{crashes:,} crashes or false suspicions"
        of_publishers = " of 1 publisher" if publishers == 1 else f" of {publishers:,} publishers"
        plural = "" if events == 1 else "s"
        return phrase("failover-bound", events=events, s=plural, of=of_publishers, crashes=failing)

    def _ask(self, violations: list[FailoverViolation]) -> None:
        """Run the queries. They extend `violations` in place, so a time limit keeps those already found."""
        world = self.world()
        if world is None:
            return
        missing = self.missing()
        harmless = []
        for name in missing:
            caused = self._without((name,))
            violations += caused
            if not caused:
                harmless.append(name)
        # If no safeguard is missing, this is the only query, and checks the design as it is.
        if len(harmless) > 1 or not missing:
            violations += self._without(tuple(harmless))

    def _without(self, causes: tuple[str, ...]) -> list[FailoverViolation]:
        """Return the violations that occur when only the safeguards in `causes` are disabled."""
        world = self.world(
            replace(Safeguards(), **{key: value for cause in causes for key, value in _MISSING[cause].items()})
        )
        assert world is not None
        return self._replay_all(causes, world, self._decide(causes, world))

    def _decide(self, causes: tuple[str, ...], world: FailoverModel) -> dict[Fault, FailoverCounterexample]:
        """Find counterexamples with the selected engines. The reported traces do not depend on the engine."""
        self.questions += 1
        if self.request.engine == SOLVER:
            self.engines.add(SOLVER)
            return self._shorten(causes, world, self._solve(world, FAULTS, RLIMIT))
        self.engines.add(EXPLORER)
        counterexamples = self._explore(causes, world)
        if self.request.engine == "auto" and size(world) <= SMALL:
            # The search may have missed further faults, so ask the solver only for those found, if there are any.
            solve = partial(self._solve, world, tuple(counterexamples) or FAULTS, CROSS_CHECK_RLIMIT)
            self._cross_check(counterexamples, solve, partial(replay, world), set)
        return counterexamples

    def _explore(self, causes: tuple[str, ...], world: FailoverModel) -> dict[Fault, FailoverCounterexample]:
        """Search for the first fault, then search briefly for further faults."""
        counterexamples = explore(world, FAULTS, self._tick, first=True)
        if not counterexamples:
            return counterexamples
        # The design has already failed, so further faults get only a small budget.
        for fault in _EXTRA_FAULTS:
            # The rules that have a counterexample. A loss does not count, because `_replay_all` prefers a reused
            # number.
            replayed = {_code(known, causes) for known in counterexamples if known != "lost"}
            if fault not in counterexamples and can_occur(world, fault) and _code(fault, causes) not in replayed:
                left = iter(range(_EXTRA_TICKS))

                def tick(left: Iterator[int] = left) -> None:
                    self._tick()
                    if next(left, None) is None:
                        raise _TickLimitReached

                with contextlib.suppress(_TickLimitReached):
                    counterexamples |= explore(world, (fault,), tick, first=True)
        return counterexamples

    def _shorten(
        self, causes: tuple[str, ...], world: FailoverModel, solved: dict[Fault, FailoverCounterexample]
    ) -> dict[Fault, FailoverCounterexample]:
        """Replace the solver's counterexamples with the shorter ones of the explicit search.

        Keep the solver's counterexample for any fault that the search does not reach.
        """
        if not solved:
            return {}
        try:
            counterexamples = self._explore(causes, world)
        except BoundedCheckTimeout:
            return solved
        if not counterexamples or not counterexamples.keys() <= solved.keys():
            self._differ(counterexamples, solved)
        replayed = {_code(fault, causes) for fault in counterexamples}
        return counterexamples | {
            fault: trace for fault, trace in solved.items() if _code(fault, causes) not in replayed
        }

    def _solve(
        self, world: FailoverModel, wanted: Collection[Fault], rlimit: int
    ) -> dict[Fault, FailoverCounterexample]:
        """Find counterexamples with the SMT solver. Raises `GaveUp` at a time or resource limit."""
        from momlint.rules.protocols.sites.smt import decide

        limits = SolverLimits(rlimit, self._deadline, self.seconds)
        return decide(world, wanted, limits, self.request.solver)

    def _replay_all(
        self, causes: tuple[str, ...], world: FailoverModel, counterexamples: dict[Fault, FailoverCounterexample]
    ) -> list[FailoverViolation]:
        """Replay one counterexample per rule and return the violations. A failed replay becomes a MOM902."""
        violations: dict[str, FailoverViolation] = {}
        for fault in FAULTS:
            code = _code(fault, causes)
            if fault not in counterexamples or code in violations:
                continue
            try:
                replayed = replay(world, counterexamples[fault])
            except ReplayError as error:
                self._disagree(phrase("trace-not-replayed", why=error))
                continue
            violations[code] = FailoverViolation(code, causes, world, counterexamples[fault], tuple(replayed))
        return list(violations.values())


def drafts(case: FailoverCheck, code: str) -> Iterator[Draft]:
    """Yield the findings of the bounded check for one rule."""
    for violation in case.violations():
        if violation.code == code:
            yield _FindingBuilder(case, violation).draft()


def describe_causes(causes: tuple[str, ...]) -> str:
    """Describe the settings that cause a fault, with a leading space. Return an empty string if there are none."""
    unreplicated = [cause for cause in causes if cause in _ENTRY]
    clauses = [f" {_UNSAFE_SETTINGS[cause]}" for cause in causes if cause in _UNSAFE_SETTINGS]
    if not unreplicated:
        return " and".join(clauses)
    others = "".join(" and" + clause for clause in clauses)
    return phrase(
        "not-replicated",
        names=listed(unreplicated),
        others=others,
        count=len(unreplicated),
        entries=tuple(unreplicated),
    )


class _FindingBuilder:
    """Describes one violation. It translates the indices of sites, terms, clients and events back to names."""

    def __init__(self, case: FailoverCheck, violation: FailoverViolation) -> None:
        design = case.design
        assert design.sites is not None
        assert design.settings is not None
        self.case, self.violation, self.settings = case, violation, design.settings
        self.sites = design.sites
        self.clients = design.clients or ()
        self.trace = violation.trace
        self.publishers = list(dict.fromkeys(publisher for publisher, _ in self.trace.script))

    def draft(self) -> Draft:
        """Build the finding, located at the setting that causes the fault or else in the `delivery` section."""
        violation = self.violation
        causes = violation.causes
        place = self._place(causes[0]) if causes else places.value(self.settings.place, "order")
        names = [self.event(event) for event in self.trace.events]
        affected = [self.clients[subscriber] for subscriber in self.trace.subscribers]
        return Draft(
            violation.code,
            place,
            phrase("failover-fault", summary=self._summary(), causes=describe_causes(causes)),
            help=", and ".join(_HELP[cause] for cause in causes),
            witness=Witness(trace=(*self._lines(), self._end())),
            label=self.case.within(),
            related=self._related(affected[0].place),
            data={
                "events": tuple(names),
                "subscribers": tuple(client.name for client in affected),
                "causes": causes,
                "fault": self.trace.fault,
                **{f"bound_{name}": most for name, most in self.case.bound._asdict().items()},
            },
            about=[frozenset({("safeguard", cause)}) for cause in causes],
        )

    def _place(self, cause: str) -> Place:
        return places.entry(self.settings.place, _ENTRY.get(cause, cause))

    def _related(self, subscriber: Place) -> list[RelatedDraft]:
        tolerance = self.case.design.tolerance
        related = [RelatedDraft(subscriber.key, "the affected subscriber")]
        if tolerance is not None and tolerance.place is not None:
            related.append(RelatedDraft(tolerance.place, "the failures to tolerate"))
        return related

    def event(self, event: int) -> str:
        """Name an event by topic and number, such as ``A1``. Add the publisher if there are several."""
        publisher, topic = self.trace.script[event]
        number = sum(other == publisher for other, _ in self.trace.script[: event + 1])
        of = f" of {self.clients[publisher].name}" if len(self.publishers) > 1 else ""
        return f"{topic}{number}{of}"

    def _broker(self, site: int, term: int) -> str:
        return self.sites[site].brokers[term]

    def _sender(self, event: int, site: int, term: int) -> str:
        return self.clients[self.trace.script[event][0]].name if site == CLIENT else self._broker(site, term)

    def _summary(self) -> str:
        names = listed([self.event(event) for event in self.trace.events])
        affected = listed([self.clients[subscriber].name for subscriber in self.trace.subscribers])
        if self.trace.fault == "number":
            return phrase("same-sequence-number", names=names)
        if self.trace.fault == "lost":
            return phrase("event-lost", who=affected)
        if self.trace.fault == "twice":
            return phrase("event-repeated", who=affected)
        if self.settings.order == "fifo":
            return phrase("events-reordered", who=affected)
        return phrase("orders-differ", who=affected)

    def _end(self) -> str:
        """Return the last trace line, which states the violation."""
        names = [self.event(event) for event in self.trace.events]
        affected = [self.clients[subscriber].name for subscriber in self.trace.subscribers]
        if self.trace.fault == "number":
            return f"{names[0]} and {names[1]} have the same number"
        if self.trace.fault == "lost":
            return f"no transmissions remain: {affected[0]} never receives {names[0]}"
        if self.trace.fault == "twice":
            return f"{affected[0]} has received {names[0]} twice"
        if self.settings.order == "fifo":
            return f"{affected[0]} has received {names[1]} and not {names[0]}, which was published first"
        return f"{affected[0]} and {affected[1]} have received {names[0]} and {names[1]} in different orders"

    def _lines(self) -> Iterator[str]:
        """Yield a trace line for each arrival, acknowledgement and failure."""
        failed: set[tuple[int, int]] = set()
        for replayed in self.violation.replayed:
            step = replayed.step
            if step.kind in ("crash", "suspect"):
                failed.add((step.site, step.term))
                broker, successor = self._broker(step.site, step.term), self._broker(step.site, step.term + 1)
                failure = "crashes" if step.kind == "crash" else "is slow and suspected"
                yield f"{broker} {failure}; {successor} takes over"
                for event, source, source_term in replayed.lost:
                    sender = self._sender(event, source, source_term)
                    yield f"{self.event(event)} from {sender} to {broker} is lost in transit"
                continue
            broker = self._broker(step.site, step.term)
            if step.kind == "take":
                has_link_number = replayed.number and self.settings.numbering == "link"
                number = f", number {replayed.number} on this link" if has_link_number else ""
                before = ", sent by the replaced broker" if (step.other, step.other_term) in failed else ""
                sender = self._sender(step.event, step.other, step.other_term)
                yield f"{sender} → {broker}: {self.event(step.event)}{number}{before}"
            elif step.kind == "number":
                sequencer = self.violation.world.sequencer
                term = sum(site == sequencer for site, _ in failed)
                numbers = f"number {replayed.number}" if replayed.number else "its numbers"
                giver, name = self._broker(sequencer, term), self.event(step.event)
                yield (
                    f"{giver} gives {name} {numbers}"
                    if giver == broker
                    else f"{giver} → {broker}: {numbers} for {name}"
                )
            elif step.kind == "turn":
                for subscriber, event in replayed.delivered:
                    yield f"{broker} → {self.clients[subscriber].name}: {self.event(event)}"
            elif step.kind == "ack":
                yield f"{broker} acknowledges {self.event(step.event)}"


class _TickLimitReached(Exception):
    """The optional search for further faults reached its work limit."""


def size(world: FailoverModel) -> int:
    """Estimate the size of the SMT query as the number of possible active brokers times the number of events."""
    return sum(spare + 1 for spare in world.spare) * world.bound.events


def can_occur(world: FailoverModel, fault: Fault) -> bool:
    """Return whether it pays to search for this kind of fault, once the design has failed with another.

    This is a heuristic. With `fifo`, lost counters delay or lose events, and random designs have shown no wrong order.
    """
    safe = world.safeguards
    if fault == "number":
        return not safe.counters and world.numbering not in (None, "publisher")
    if fault == "order":
        return not safe.counters and world.order == "total"
    return not safe.seen if fault == "twice" else True


def _code(fault: Fault, causes: tuple[str, ...]) -> str:
    """Return the rule for a fault. A loss or a reused number with a single cause gets the rule of that cause."""
    codes = codes_with("failover_fault")
    if fault in ("lost", "number") and len(causes) == 1:
        for code in codes:
            if causes[0] in traits_of(code).failover_safeguards:
                return code
    return next(code for code in codes if traits_of(code).failover_fault == fault)
