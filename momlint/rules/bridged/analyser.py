"""Connects the analysis of a bridged topology to the linter.

The linter calls `BridgedAnalyser.analyse`, then `drafts` for the findings, and finally `outcome` for the proof.
`stages` lists the stages that produce both, and `proof` adds up their conclusions.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import replace
from functools import cached_property, partial
from typing import TYPE_CHECKING

from momlint.base.errors import ReplayError
from momlint.base.phrasing import phrase
from momlint.findings import CheckedRequirement, Draft
from momlint.findings.catalogue import Check
from momlint.prove.conclusions import Disagreement, FaultyRoutes
from momlint.rules.bridged.context import BridgedContext
from momlint.rules.bridged.proof import Results, outcome_of
from momlint.rules.conclusions import Conclusion, Conclusions
from momlint.rules.input_errors import stopped_analysis
from momlint.rules.interface import Analysis, FleetServices, Outcome, Request
from momlint.rules.structure import checks_of

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology


class BridgedAnalyser:
    """The analyser for bridged topologies. Implements `momlint.rules.interface.Analyser`."""

    name = "relayed"
    section = "brokers"

    def claims(self, loaded: LoadedTopology) -> bool:
        """Return whether the topology has brokers and ``routing: {protocol: relay}``."""
        topology = loaded.topology
        return topology is not None and bool(topology.brokers) and topology.protocol == "relay" and not loaded.content

    def complete(self, loaded: LoadedTopology, services: FleetServices) -> str | None:
        """Return None, because a bridged topology has no external tables to load."""
        del loaded, services
        return None

    def analyse(self, loaded: LoadedTopology, request: Request) -> Analysis:
        """Return an analysis of the topology. Its queries run when the findings are requested."""
        return stopped_analysis(loaded, request, partial(_refused_cycles, loaded)) or _BridgedAnalysis(loaded, request)


def _refused_cycles(loaded: LoadedTopology) -> list[Draft]:
    from momlint.rules.bridged.loops.leaf_nodes import refused_cycles

    return refused_cycles(loaded)


def check_only_requirements(loaded: LoadedTopology, request: Request) -> tuple[CheckedRequirement, ...]:
    """Check the entries of ``topics`` in normal operation and after failures, without the search for other faults."""
    from momlint.rules.bridged.stages import only_requirements

    return only_requirements(BridgedContext(loaded, request))


class _BridgedAnalysis:
    """One run of the stages. Implements `momlint.rules.interface.Analysis`."""

    def __init__(self, loaded: LoadedTopology, request: Request) -> None:
        self._context = BridgedContext(loaded, request)
        self._late_disagreements: list[Disagreement] = []

    @cached_property
    def _results(self) -> Results:
        """Run the stages. They are imported here, so that a topology without messages loads none."""
        context = self._context
        colours = context.request.only_delivery
        structure = Conclusions(_check_structure(context) if colours is None else ())
        if not _has_messages_to_follow(context):
            return Results(structure)
        if colours is not None:
            from momlint.rules.bridged.stages import only_delivery

            return only_delivery(context, colours)
        from momlint.rules.bridged.stages import run_stages

        return run_stages(context, structure)

    def drafts(self) -> Iterator[Draft]:
        """Return the findings of the built-in and the custom rules. Those of disabled rules affect the verdict too."""
        conclusions = self._results.conclusions
        if not (faulty := conclusions.of(FaultyRoutes)):
            return iter(conclusions.drafts)
        from momlint.rules.bridged.deliveries.omitted_routes import with_omitted_routes

        return iter(with_omitted_routes(conclusions.drafts, faulty))

    def disagreed(self, code: str, error: ReplayError) -> None:
        """Record an engine disagreement for `outcome` to report."""
        self._late_disagreements.append(Disagreement(phrase("rule-result", code=code), str(error)))

    def outcome(self, found: Collection[str]) -> Outcome:
        """Return the summary counts, MOM901 for undecided queries and MOM902 for engine disagreements."""
        del found
        conclusions = self._results.conclusions + self._late_disagreements
        return outcome_of(self._context, replace(self._results, conclusions=conclusions))


def _check_structure(context: BridgedContext) -> Iterator[Conclusion]:
    """Run the selected rules that read only the topology."""

    def search(find: Check) -> Iterator[Draft]:
        yield from find(context.topology)

    for code, find in checks_of(context.topology):
        if context.request.selects(code):
            yield from context.collect(phrase("whether-rule-applies", code=code), search(find))


def _has_messages_to_follow(context: BridgedContext) -> bool:
    """Return whether the topology has a link, or states anything about its messages or failures."""
    topology = context.topology
    has_interest = topology.subscriptions is not None or topology.publications is not None
    has_claims = topology.topics or topology.specs or context.request.policies
    return bool(topology.links or has_interest or has_claims or context.has_scenarios)


BRIDGED = BridgedAnalyser()
