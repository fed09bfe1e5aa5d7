"""Holds what every stage of a bridged analysis may read: the topology, the options and the cached searches.

No stage stores a result here. It returns one, and `stages.pipeline` passes that to the stages that need it.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, replace
from functools import cached_property
from typing import TYPE_CHECKING, Final, TypeVar

from momlint.analysers.bridged import asking
from momlint.analysers.bridged.model.finding_limits import MOST
from momlint.analysers.conclusions import Conclusion, Conclusions, CutShort, gaps_among, set_aside
from momlint.analysers.interface import Request
from momlint.analysers.ledger import Keys
from momlint.analysers.service_levels import merged_findings
from momlint.findings import Draft, Place
from momlint.model.topology.service_levels import service_levels

if TYPE_CHECKING:
    from momlint.analysers.bridged.fault_tolerance.levels import LevelSearch
    from momlint.analysers.bridged.loops.advice import Adviser
    from momlint.analysers.bridged.propagation.outcomes import Outcomes
    from momlint.analysers.bridged.storage.stream_layout import StreamLayout
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.resolved import Topic, Topology

T = TypeVar("T")
#: The default time limit per query, in seconds.
SECONDS: Final = 60.0


@dataclass(frozen=True, eq=False)
class BridgedContext:
    """A topology being checked."""

    loaded: LoadedTopology
    request: Request

    # The inputs

    @cached_property
    def topology(self) -> Topology:
        """Return the resolved topology."""
        assert self.loaded.topology is not None
        return self.loaded.topology

    @property
    def seconds(self) -> float:
        """Return the time limit of each query."""
        return self.request.timeout or SECONDS

    @property
    def has_scenarios(self) -> bool:
        """Return whether the topology declares colours or tolerated failures."""
        return self.topology.colours_declared or self.topology.tolerate is not None

    @cached_property
    def with_clients(self) -> dict[str, Topic]:
        """Return the entries of ``topics`` that name clients, by key."""
        return {topic.name: topic for topic in self.topology.topics if topic.clients}

    @property
    def durable_keys(self) -> list[str]:
        """Return the keys of the entries with ``durable``."""
        return [topic.name for topic in self.topology.topics if topic.durable]

    @property
    def restarting_keys(self) -> list[str]:
        """Return the keys of the entries with ``durable`` whose messages must survive restarts."""
        keys: list[str] = []
        for tolerate, topics, _ in service_levels(self.topology):
            if tolerate is not None and tolerate.restarts:
                keys += (topic.name for topic in topics if topic.durable)
        return keys

    def where(self, place: Place) -> object:
        """Return a key that is equal for the places at one position in a file, as in one ``for_each``."""
        return self.loaded.locate(place)[:2]

    # The caches

    @cached_property
    def outcomes(self) -> Outcomes:
        """Return the searches of the topology, which run on demand. They count their own queries and time limits."""
        from momlint.analysers.bridged.model.form import net_of
        from momlint.analysers.bridged.model.time_limits import RequirementLimits
        from momlint.analysers.bridged.propagation.outcomes import Outcomes
        from momlint.analysers.bridged.requirement_keys import skipped_keys

        request = self.request
        outcomes = Outcomes(net_of(self.topology), request.engine, request.solver, request.timeout, request.spread)
        outcomes.limits = RequirementLimits(self.seconds)
        if request.accepted_loops is not None:
            from momlint.analysers.bridged.propagation.accepted_loops import accepted_loops

            outcomes.accepted_loops = accepted_loops(self.loaded, outcomes.net, request.accepted_loops)
        if request.is_trial:
            outcomes.limit_confirmations()
        outcomes.skipped_keys = skipped_keys(self.loaded, request)
        return outcomes

    @cached_property
    def stream_layout(self) -> StreamLayout:
        """Return the JetStream streams of a NATS design. Raises `TooLarge`."""
        from momlint.analysers.bridged.storage.stream_layout import layout_of

        return layout_of(self.outcomes)

    @cached_property
    def adviser(self) -> Adviser:
        """Return the source of advice about loops and duplicates."""
        from momlint.analysers.bridged.loops.advice import Adviser

        return Adviser(self.loaded, self.outcomes, finds_repairs=not self.request.is_trial)

    # Running a search

    def ask(self, subject: str, query: Callable[[], T]) -> T | asking.NoAnswer:
        """Return the result of a query under the time limit, or why it has none."""
        return asking.ask(subject, query, self.seconds)

    def collect(self, subject: str, search: Iterator[Conclusion], needed_by: Keys = ()) -> Conclusions:
        """Run a generator under the time limit. If it does not finish, the entries `needed_by` stay undecided."""
        return asking.collect(subject, search, self.seconds, needed_by)

    def run(self, subject: str, search: Iterator[Conclusion], needed_by: Keys = ()) -> Conclusions:
        """`collect` the conclusions of a search, and `finish` them."""
        return self.finish(self.collect(subject, search, needed_by))

    def finish(self, search: Iterable[Conclusion]) -> Conclusions:
        """End a search, and prepare its findings for the report.

        If a finding fails the run, the solver confirms only what is quick from now on.
        """
        found = Conclusions(search)
        if any(map(self.request.fails_run, found.drafts)):
            self.outcomes.limit_confirmations()
        reported = (self._for_report(entry) if isinstance(entry, Draft) else entry for entry in found)
        # The rights of a forbidden client may be unknown.
        gaps = gaps_among(draft for draft in found.drafts if self.with_clients and "client" in draft.data)
        return Conclusions(reported, gaps, self._cut_short(found.drafts))

    def in_levels(
        self, search: Callable[[LevelSearch], Iterable[Conclusion]], *, is_listed: bool
    ) -> Iterator[Conclusion]:
        """Yield the conclusions of a search in each service level. The findings come last, because levels share some.

        `is_listed` is false if the requirements are undecided in normal operation.
        """
        from momlint.analysers.bridged.fault_tolerance.levels import level_searches

        drafts_by_level = []
        for level_search in level_searches(self.outcomes, is_listed=is_listed):
            drafts = yield from set_aside(Draft, search(level_search))
            drafts_by_level.append((level_search.level, drafts))
        yield from merged_findings(self.topology, drafts_by_level)

    def _for_report(self, draft: Draft) -> Draft:
        """Return a finding that names its clients, and marks the data that a search without reductions might vary."""
        if self.with_clients:
            from momlint.analysers.bridged.deliveries.client_findings import with_client_names

            draft = with_client_names(draft, self.with_clients, self.topology)
        if not (self.outcomes.reduction or self.outcomes.classes.merges):
            return draft
        from_witness = (key for key in ("topic", "source") if getattr(draft.witness, key, None) is not None)
        return replace(draft, examples=tuple(key for key in from_witness if key in draft.data))

    def _cut_short(self, drafts: list[Draft]) -> list[CutShort]:
        """Return the rules that have so many findings that a limit of their check may have applied."""
        if self.topology.is_expanded:
            return []
        return [CutShort(code) for code, count in Counter(draft.code for draft in drafts).items() if count >= MOST]
