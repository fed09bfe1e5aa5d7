"""Decide arrival queries with NuSMV and replay its counterexamples."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Sequence
from typing import TYPE_CHECKING

import numpy as np

from momlint.analysers.routed.questions.question import QueryProved, QueryUndecided, Refuted
from momlint.analysers.routed.smv.models import SmvPathModel
from momlint.analysers.solving.limits import GaveUp
from momlint.analysers.solving.nusmv import DEFAULT_MEMORY, CheckedSpec, TimedOut, find_nusmv, run
from momlint.analysers.temporal.vocabulary import SpecVocabulary
from momlint.base.clock import cpu_seconds
from momlint.base.errors import InternalError
from momlint.base.phrasing import phrase
from momlint.base.rendering import template

if TYPE_CHECKING:
    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.analysers.routed.questions.question import RoutingQuery, Verdict
    from momlint.analysers.solving.nusmv import NusmvTrace, TimedOut

#: The maximum number of specifications per NuSMV run.
_BATCH = 20_000


class SmvEngine:
    """An engine that decides ``arrive`` queries with NuSMV or nuXmv.

    `program` is the executable; the default comes from MOMLINT_NUSMV or PATH. `timeout` is in seconds per query, or
    None. `memory` is in MiB per process. Raises `UsageError` if the program is not found.
    """

    name = "nusmv"

    def __init__(self, program: str | None = None, timeout: float | None = None, memory: int = DEFAULT_MEMORY) -> None:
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
            return _Session(overlay, question, self._ask).verdict()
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

    def __init__(self, overlay: Overlay, question: RoutingQuery, ask: Callable[[str, bool], list[CheckedSpec]]) -> None:
        self.overlay = overlay
        self.ask = ask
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
        from momlint.analysers.routed.overlay.following import walk

        counterexample = answer.counterexample
        if counterexample is not None:
            colour, source, dest, path = read_walk(counterexample)
            replayed = walk(self.overlay, colour, source, dest)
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
