"""Distribute the expensive queries about one large topology over a runner.

Each method of `Parts` estimates the CPU time of its query, splits the query into a job (see `parts` and `topics`), runs
the job and merges the results. A *colour* is a failure scenario, and an *overlay* is a routed topology as arrays.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

import numpy as np

from momlint.analysers.routed.overlay.arcs import is_two_way, known_connected
from momlint.analysers.routed.overlay.columns import blocks
from momlint.analysers.routed.questions.question import RoutingQuery
from momlint.analysers.routed.questions.spread import InParts
from momlint.topology.takeover import Takeovers
from momlint.workers.parts import (
    DecideParts,
    SharedOverlay,
    SurveyParts,
    SweepParts,
    TimeParts,
    blocks_of_pairs,
    whole_survey,
    whole_timings,
    whole_verdict,
)
from momlint.workers.shards import TARGET
from momlint.workers.work import Runner, new_key

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.analysers.bridged.failure_search.screening import Risks, Screening
    from momlint.analysers.bridged.fault_tolerance.failures import ColourResult, Failures
    from momlint.analysers.bridged.propagation.shards import Searcher, Shard, ShardResult
    from momlint.analysers.bridged.storage.store_detours import Previews, StoreTrialResult
    from momlint.analysers.routed.overlay.elements import Elements
    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.analysers.routed.overlay.latency import Timings
    from momlint.analysers.routed.overlay.sweeps import SweepKind, SweepResult
    from momlint.analysers.routed.questions.failures import Survey
    from momlint.analysers.routed.questions.question import Verdict

#: CPU seconds of the graph engine per routing entry (bench/bench_fleet.py).
GRAPH_ENTRY = 0.4e-6
#: CPU seconds of a path search per arc and colour.
GRAPH_ARC = 0.1e-6
#: CPU seconds of a failure survey per broker or arc, and of a latency per pair and colour.
GRAPH_SURVEY = 1e-9
PAIR_AND_COLOUR = 0.05e-6
#: CPU seconds of a table sweep per routing entry.
SWEEP_ENTRY = 0.6e-6
#: Queries below this many CPU seconds run locally, because sending the overlay would cost more.
FROM = 3.0


class Parts:
    """Distributes queries over a runner. Each method returns None if its query should run locally.

    `least` is the minimum CPU seconds of a distributed query. `target` is the target seconds per part. A query
    about delivery or connectivity has at least `colour_parts` blocks of colours.
    """

    def __init__(self, runner: Runner, least: float = FROM, target: float = TARGET, colour_parts: int = 1) -> None:
        self._runner = runner
        self._least = least
        self._target = target
        self._colour_parts = colour_parts
        self._shared: list[SharedOverlay] = []

    def search(self, searcher: Searcher, shards: Sequence[Shard], seconds: float) -> Sequence[ShardResult] | None:
        """Search the topic classes of a bridged topology in parallel."""
        from momlint.workers.topics import search_shards

        if seconds < self._least or len(shards) < 2:
            return None
        return search_shards(self._runner, searcher, shards, seconds)

    def colours(self, failures: Failures, first: int, seconds: float) -> Sequence[ColourResult] | None:
        """Check the colours of a bridged topology from number `first` in parallel."""
        from momlint.workers.topics import CheckColours

        work = CheckColours(failures, first)
        if seconds < self._least or work.units < 2:
            return None
        return [*self._runner.run(work, [seconds / work.units] * work.units)]

    def risks(self, screening: Screening, seconds: float) -> Sequence[Risks] | None:
        """Ask the solver in parallel which requirements of a bridged topology the tolerated failures put at risk."""
        from momlint.workers.topics import ScreenFailures

        if seconds < self._least:
            return None
        work = ScreenFailures(screening, screening.tasks(self._part_count(seconds)))
        if work.units < 2:
            return None
        answers = [*self._runner.run(work, [seconds / work.units] * work.units)]
        return [answer.risks or screening.answer(task) for task, answer in zip(work.tasks, answers, strict=True)]

    def trials(self, previews: Previews, seconds: float) -> Sequence[StoreTrialResult] | None:
        """Check the failures that stop stores of a bridged topology in parallel."""
        from momlint.workers.topics import CheckTrials

        work = CheckTrials(previews)
        if seconds < self._least or work.units < 2:
            return None
        return [*self._runner.run(work, [seconds / work.units] * work.units)]

    def decide(
        self, engine: str, timeout: float | None, overlay: Overlay, question: RoutingQuery
    ) -> InParts[Verdict] | None:
        """Decide a delivery or connectivity query in parallel, split by destination and colour."""
        if engine == "nusmv" or not len(question.dests) or not len(question.colours):
            return None
        dests = len(np.unique(question.dests))
        seconds = _seconds(engine, overlay, question)
        if seconds < self._least:
            return None
        parts = self._part_count(seconds)
        if engine == "graph" and question.kind == "connected":
            # One search covers all pairs, so split only by colour.
            pairs = [np.arange(len(question.dests))]
        else:
            pairs = blocks_of_pairs(question.dests, dests / parts)
        colour_parts = max(self._colour_parts, round(parts / len(pairs)))
        colours = np.array_split(question.colours, min(len(question.colours), colour_parts))
        work = DecideParts(
            self._shared_overlay(overlay),
            engine,
            timeout,
            question.kind,
            question.bound,
            question.sources,
            question.dests,
            pairs,
            colours,
        )
        answers = list(self._runner.run(work, [seconds / work.units] * work.units))
        reasons = tuple(answer.undecided for answer in answers if answer.undecided is not None)
        return InParts(whole_verdict(answers), reasons)

    def survey(
        self, engine: str, timeout: float | None, overlay: Overlay, elements: Elements, asked: Sequence[int]
    ) -> InParts[Survey] | None:
        """Find the single points of failure in parallel."""
        from momlint.analysers.routed.smt import expected_survey_seconds

        if engine != "graph":
            seconds = expected_survey_seconds(overlay, elements, asked, ())
        else:
            seconds = len(asked) * (overlay.n + len(overlay.arc_tail)) * GRAPH_SURVEY
        if seconds < self._least or len(asked) < 2:
            return None
        count = min(len(asked), self._part_count(seconds))
        blocks = [block.tolist() for block in np.array_split(np.asarray(asked), count)]
        work = SurveyParts(self._shared_overlay(overlay), engine, timeout, elements, blocks)
        parts = list(self._runner.run(work, [seconds / count] * count))
        return InParts(whole_survey(parts), tuple(part.undecided for part in parts if part.undecided is not None))

    def timings(
        self,
        overlay: Overlay,
        processing: Sequence[float],
        sources: NDArray[np.integer],
        dests: NDArray[np.integer],
        takeover: Takeovers,
        unknown: NDArray[np.integer],
    ) -> InParts[Timings] | None:
        """Compute latencies in blocks of broker pairs."""
        seconds = len(sources) * overlay.colours * PAIR_AND_COLOUR
        if seconds < self._least or len(sources) < 2:
            return None
        count = min(len(sources), self._part_count(seconds))
        bounds = np.linspace(0, len(sources), count + 1).astype(int).tolist()
        work = TimeParts(
            self._shared_overlay(overlay),
            list(processing),
            sources.astype(np.int32),
            dests.astype(np.int32),
            dict(takeover),
            unknown,
            bounds,
        )
        parts = list(self._runner.run(work, [seconds / count] * count))
        reasons = tuple(part.undecided for part in parts if part.undecided is not None)
        return InParts(whole_timings(work, parts), reasons)

    def sweep(self, kind: SweepKind, timeout: float | None, overlay: Overlay) -> list[SweepResult] | None:
        """Scan the routing tables in blocks of destinations."""
        size = overlay.base.size + overlay.delta_key.size
        seconds = size * SWEEP_ENTRY
        if seconds < self._least:
            return None
        block_size = max(1, -(-size // self._part_count(seconds)))
        dest_blocks = list(blocks(overlay, block_size))
        work = SweepParts(self._shared_overlay(overlay), kind, timeout, dest_blocks)
        return list(self._runner.run(work, [seconds / len(dest_blocks)] * len(dest_blocks)))

    def _part_count(self, seconds: float) -> int:
        """Return the number of parts for a query of `seconds`: at least two, and at least one per worker."""
        return max(self._runner.workers, round(seconds / self._target), 2)

    def _shared_overlay(self, overlay: Overlay) -> SharedOverlay:
        """Return the overlay's wrapper. All queries about one overlay share it, so each worker receives it once."""
        for shared in self._shared:
            if shared.overlay is overlay:
                return shared
        self._shared.append(SharedOverlay(new_key(), overlay))
        return self._shared[-1]


def _seconds(engine: str, overlay: Overlay, question: RoutingQuery) -> float:
    """Estimate the CPU seconds of a query."""
    if engine == "graph":
        if question.kind == "connected":
            # Colours that are known to be connected need no search.
            plain = known_connected(overlay, question.colours) if is_two_way(overlay) else np.zeros(1, np.bool_)
            return (len(question.colours) - int(plain.sum())) * len(overlay.arc_tail) * GRAPH_ARC
        part = len(question.colours) / overlay.colours * len(np.unique(question.dests)) / overlay.n
        return (overlay.base_entries + part * overlay.delta_key.size) * GRAPH_ENTRY
    from momlint.analysers.routed.smt import expected_seconds

    # The estimator stops at ten seconds, so extrapolate from one destination.
    dests, first = np.unique(question.dests, return_index=True)
    sample = np.flatnonzero(question.dests == question.dests[first[len(first) // 2]])
    sample_query = RoutingQuery(
        question.kind, question.sources[sample], question.dests[sample], question.colours, question.bound
    )
    return len(dests) * expected_seconds(overlay, sample_query)
