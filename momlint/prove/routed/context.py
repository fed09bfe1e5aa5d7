"""Starts each search of a routed topology when a rule first needs it, and keeps its result.

A context is built in layers, and each reads only the earlier ones:

    class           module       adds
    SourceMap       places       names and source locations
    EngineResults   deliveries   the deliveries that fail, and their replay
    SearchContext   this one     the searches for failures, budgets and specifications

The rules add the root causes and the wording in `momlint.rules.routed.context`.

`ask` is the `QueryRunner`, and `needs` holds the broker pairs that the topics require. Budgets are measured in one of
three ways:

- If the `overlay` already has the failures and next hops that they need, `budgeted` is this context.
- Otherwise `budget_scope` measures each route in the failures that can change it. The overlay of `budgeted` then holds
  only the paths that a finding may show.
- If the routes are too many for that, `budgeted` gets a new overlay with a colour for each tolerated failure.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import cached_property
from typing import TYPE_CHECKING, Self

from momlint.base.phrasing import listed, phrase
from momlint.model.routed.arcs import first_colours
from momlint.model.topology.uplinks import has_client_edges, needs_each_uplink
from momlint.prove.routed.confirm import MORE_TIME, QUESTION_SECONDS, UndecidedScope
from momlint.prove.routed.deliveries import EngineResults

if TYPE_CHECKING:
    from momlint.model.formulas.vocabulary import SpecVocabulary
    from momlint.model.routed.budgets import BudgetModel, Measure
    from momlint.model.routed.overlay import Overlay
    from momlint.model.routed.queries import DestinationReport
    from momlint.model.routed.required_routes import Needs
    from momlint.model.topology.resolved import Topology
    from momlint.prove.routed.budgets.paths import LongestPaths
    from momlint.prove.routed.confirm import QueryRunner
    from momlint.prove.routed.failure_impact import FailureImpact, RoutedExemptions
    from momlint.prove.routed.recovery.tables import ExpandedTables
    from momlint.prove.routed.timing import BudgetedLatencies, BudgetScope


class SearchContext(EngineResults):
    """A topology with its searches. It holds only inputs and caches."""

    of_all_levels: SearchContext | None

    def __init__(
        self,
        topology: Topology,
        overlay: Overlay,
        ask: QueryRunner,
        entries: ExpandedTables | None = None,
        needs: Needs | None = None,
    ) -> None:
        """Create the context. `entries` holds the expanded recovery tables, and `needs` any precomputed pairs."""
        super().__init__(topology, overlay, ask, needs)
        self.entries = entries
        #: Returns whether a rule is checked.
        self.selects: Callable[[str], bool] = lambda _: True

    @property
    def has_normal_routes(self) -> bool:
        """Return whether the routes for normal operation are fully known."""
        sections = ("brokers", "links", "routing.tables", "failures.colours", "failures.recovery")
        return self.is_whole(*sections) and (not self.rows_are_recovery or bool(self.without_failure.any()))

    @cached_property
    def spec_names(self) -> SpecVocabulary:
        """Return the names that the specifications may use."""
        from momlint.model.formulas.vocabulary import names_of
        from momlint.prove.routed.recovery.colours import with_normal_colour
        from momlint.prove.routed.specifications.tolerated import with_planned_exemptions

        return with_planned_exemptions(names_of(with_normal_colour(self.topology)), self.topology, self.overlay)

    @cached_property
    def spec_overlay(self) -> Overlay:
        """Return the routing model with the colours of the specifications: the declared ones, and normal operation."""
        if not self.topology.specs or len(self.spec_names.colours) == self.named_colours:
            return self.declared_overlay
        return first_colours(self.overlay, len(self.spec_names.colours))

    @cached_property
    def by_destination(self) -> DestinationReport | None:
        """Return what the workers have found on the computed paths, or None if this process must check them."""
        topology, overlay, spread = self.topology, self.spec_overlay, self.ask.spread
        if spread is None or overlay.routed is None or topology.incomplete or has_client_edges(topology):
            return None
        from momlint.model.routed.queries import DestinationQuery
        from momlint.prove.routed.destinations import destinations_of, path_formulas
        from momlint.prove.routed.specifications.tolerated import without_twins
        from momlint.prove.routed.table_scans import few_relays

        names, declared = self.spec_names, self.declared_overlay
        formulas = path_formulas(names, topology.specs) if self.selects("MOM701") else []
        has_colours = self.selects("MOM407") and "failures.colours" in topology.section_places
        # The workers scan these colours for transient loops, unless `subnetworks` can divide that scan.
        loop_colours = declared.colours if has_colours and few_relays(declared) is None else 0
        dests: Sequence[int] = range(overlay.n)
        if not loop_colours:  # That scan reads every destination. The formulas alone may need fewer.
            dests = without_twins(topology, overlay, names, formulas, destinations_of(names, formulas))
        seconds = self.ask.timeout or QUESTION_SECONDS
        return spread.destinations(DestinationQuery(overlay, dests, loop_colours, names, formulas, seconds))

    @cached_property
    def needs_each_uplink(self) -> bool:
        """Return whether some route must hold over several uplinks."""
        return needs_each_uplink(self.topology)

    @cached_property
    def _budgets_need_paths(self) -> bool:
        """Return whether the overlay may lack failures or next hops that the budgets need."""
        if not self._has_budgets or (self.topology.tolerate is None and self.overlay.routed is None):
            return False
        from momlint.prove.routed.recovery.colours import always_computes_paths

        return always_computes_paths(self.topology)

    @cached_property
    def budget_scope(self) -> BudgetScope | None:
        """Return the lengths of the budgeted routes, or None if the rules measure them in the overlay of `budgeted`."""
        if not self._budgets_need_paths:
            return None
        from momlint.prove.routed.budgets.lengths import RouteSearch, has_dense_routes
        from momlint.prove.routed.timing import BudgetScope

        if has_dense_routes(self.model):
            return None
        ask = self.ask
        search = RouteSearch(
            self.model,
            seconds=ask.timeout or QUESTION_SECONDS,
            solver=ask.witness_solver(),
            on_workers=None if ask.spread is None else ask.spread.route_lengths,
        )
        leave_budgets_undecided(ask, self.topology, search.unfinished)
        if names := [self.topology.topics[topic].name for topic in search.incomplete]:
            ask.leave_too_many(phrase("whether-budgets-survive", topics=listed(names)), names)
        return BudgetScope(search)

    @cached_property
    def budgeted(self) -> Self:
        """Return the context that holds the paths over a budget. It shares only the declared colours with this one."""
        if not self._budgets_need_paths:
            return self
        if self.budget_scope is not None:
            return type(self)(self.topology, self.budget_scope.overlay, self.ask)
        from momlint.prove.routed.next_hops.build import build
        from momlint.prove.routed.recovery.colours import implied_failures

        failures = implied_failures(self.topology).failures
        # The workers that measure the latencies heal their own destinations. Hops and failover need all at once.
        is_divided = self.ask.spread is not None and not (self.topology.takeover or self.budget_topics("hops"))
        overlay, _ = build(self.topology, self.needs, failures, routed=() if is_divided else self.model.by_destination)
        return type(self)(self.topology, overlay, self.ask, needs=self.needs)

    def budget_topics(self, *measures: Measure) -> list[str]:
        """Return the names of the topics that have a budget for one of the measures."""
        names = []
        for topic in self.topology.topics:
            has_budget = {"latency": topic.has_latency_budget, "hops": topic.max_hops is not None}
            if any(has_budget[measure] for measure in measures):
                names.append(topic.name)
        return names

    @property
    def _has_budgets(self) -> bool:
        return any(topic.has_latency_budget or topic.max_hops is not None for topic in self.topology.topics)

    @property
    def ties_may_lose(self) -> bool:
        """Return whether computed next hops meet static routes, or stay fixed after a failure."""
        topology = self.topology
        if topology.protocol != "shortest-path" or self.rows_are_recovery or topology.recovery_file is not None:
            return False
        return self.has_rows or self.assumed == "keep"

    @cached_property
    def model(self) -> BudgetModel:
        """Return the routing rules, for the searches that follow every equally short path."""
        from momlint.model.routed.budgets import BudgetModel

        return BudgetModel(self.topology, self.overlay)

    @cached_property
    def cutting(self) -> FailureImpact:
        """Return the analysis of which pairs each failure disconnects."""
        from momlint.prove.routed.failure_impact import FailureImpact

        return FailureImpact(self, None if self.of_all_levels is None else self.of_all_levels.cutting)

    @cached_property
    def exemptions(self) -> RoutedExemptions:
        """Return the counts of the routes that failures exempt."""
        from momlint.prove.routed.failure_impact import RoutedExemptions

        return RoutedExemptions(self)

    @cached_property
    def latencies(self) -> BudgetedLatencies | BudgetScope | None:
        """Return the latencies of the routes that have a budget, or None if there are none or they are unknown."""
        if not self.is_whole("brokers", "links", "routing.tables", "failures.recovery"):
            return None
        if not any(topic.has_latency_budget for topic in self.topology.topics):
            return None
        if self.budget_scope is not None:
            return self.budget_scope
        from momlint.prove.routed.timing import BudgetedLatencies

        self.ask.record_scope(phrase("how-long-messages-take"), self.budget_topics("latency"))
        latencies = BudgetedLatencies(self.budgeted)
        return latencies if latencies.pairs.size else None

    @cached_property
    def longest_paths(self) -> LongestPaths | None:
        """Return the search for the longest paths of the budgets, or None if there are none or they are unknown."""
        if not self.is_whole("brokers", "links", "routing.tables", "failures.recovery"):
            return None
        if not self._has_budgets:
            return None
        if self.budget_scope is not None:
            return self.budget_scope
        from momlint.prove.routed.budgets.paths import OverlayPaths

        ask = self.ask
        return OverlayPaths(
            self.model,
            self.budgeted.overlay,
            self.budgeted.all_colours,
            seconds=ask.timeout or QUESTION_SECONDS,
            solver=ask.witness_solver(),
            on_workers=None if ask.spread is None else ask.spread.longest_paths,
        )


def leave_budgets_undecided(ask: QueryRunner, topology: Topology, reasons: Mapping[int, str]) -> None:
    """Record that the search of some budgets did not finish. `reasons` is keyed by the index of the topic."""
    if reasons:
        names = [topology.topics[topic].name for topic in sorted(reasons)]
        subject = phrase("whether-named-budgets-hold", topics=listed(names))
        ask.leave_undecided(subject, reasons[min(reasons)], UndecidedScope(names, MORE_TIME))
