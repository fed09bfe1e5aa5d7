"""Ends the check of a topology with an input error before any long search, because its author must edit it anyway."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator

from momlint.base.errors import InternalError, ReplayError
from momlint.findings import Draft, Proof, Summary
from momlint.model.topology.load import LoadedTopology
from momlint.prove.conclusions import Ledger
from momlint.prove.options import is_long_search
from momlint.rules.interface import Analysis, Outcome, Request


def stopped_analysis(
    loaded: LoadedTopology, request: Request, refusals: Callable[[], Iterable[Draft]] = tuple
) -> Analysis | None:
    """Return an analysis without a search, if an input error fails the run and the search would be long.

    `refusals` returns the findings about a network that its product would not run.
    """
    topology = loaded.topology
    assert topology is not None
    if not is_long_search(topology):
        return None
    drafts = [*refusals()]
    if topology.specs:
        from momlint.model.formulas.reading import unreadable

        drafts += unreadable(topology)
    if request.has_input_error or any(map(request.fails_run, drafts)):
        return _StoppedAnalysis(loaded, request, drafts)
    return None


class _StoppedAnalysis:
    """An analysis that has only the findings which need no search."""

    def __init__(self, loaded: LoadedTopology, request: Request, drafts: list[Draft]) -> None:
        self._loaded = loaded
        self._request = request
        self._drafts = drafts

    def drafts(self) -> Iterator[Draft]:
        """Yield the findings."""
        return iter(self._drafts)

    def disagreed(self, code: str, error: ReplayError) -> None:
        """Raise `InternalError`, because none of the findings has a counterexample to replay."""
        raise InternalError(f"{code} was replayed without a search") from error

    def outcome(self, found: Collection[str]) -> Outcome:
        """Return the counts of the topology, and no claim."""
        topology = self._loaded.topology
        assert topology is not None
        ledger = Ledger()
        ledger.leave_unchecked("the topology has an input error")
        summary = Summary(
            brokers=len(topology.brokers),
            links=len(topology.links),
            colours=len(topology.colours) if topology.colours_declared else 0,
            topics=len(topology.topics),
        )
        outcome = Outcome(summary, Proof(requirements=ledger.records(self._loaded)), is_stopped=True)
        if self._request.certificate_folder is not None:
            outcome.uncertified.append(f"{self._loaded.source.file}: the topology has an input error")
        return outcome
