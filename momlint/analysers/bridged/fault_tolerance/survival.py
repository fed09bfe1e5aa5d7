"""Checks that the required deliveries of a bridged topology survive failures.

A *scenario* is a declared colour, or a failure that ``tolerate`` covers. Take this topology:

    links:
      - {from: shop, to: hub-a, alternatives: {hub-a: [hub-b]}}
      - {from: hub-a, to: cloud}
      - {from: hub-b, to: cloud, topics: [stock]}
    topics:
      sales: {publishers: [shop], subscribers: [cloud]}
    colours: {red: [hub-a], blue: [shop]}

`Survival.in_colour` takes three steps in each colour:

1. A `ViolationSearch` follows the messages over what is left. In ``red``, the shop's link moves to ``hub-b``, whose
   filter drops ``sales``. The `Ledger` records that violation for the verdict.
2. The violation becomes a finding at that filter. The filter is its *cause*, and a later scenario with the same cause
   gets no second finding.
3. A `RouteCensus` counts the exempt routes. ``blue`` stops the only publisher, so it leaves no route to check (MOM503).

A tolerated failure differs in two ways. It may disconnect only the routes with an unprotected end, whereas a colour
exempts any. And `LostRoutes` reports its losses at ``tolerate``, because the user did not name that failure.

Methods raise `TooLarge` if a limit ends a search, and `ReplayError` if the engines disagree.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cached_property

from momlint.analysers.bridged.deliveries import reach
from momlint.analysers.bridged.deliveries.client_findings import stopped_client
from momlint.analysers.bridged.deliveries.delivery import DeliveryVerdict
from momlint.analysers.bridged.deliveries.omitted_routes import in_scenario
from momlint.analysers.bridged.deliveries.requirement_findings import forbidden_takeover, requirement_drafts
from momlint.analysers.bridged.fault_tolerance.exemptions import (
    Exempt,
    RouteGroup,
    ScenarioExemptions,
    explain_takeover,
    named_in_colour,
)
from momlint.analysers.bridged.fault_tolerance.lost_routes import LostRoutes
from momlint.analysers.bridged.fault_tolerance.open_subscriptions import OpenSubscriptions
from momlint.analysers.bridged.fault_tolerance.required_publishers import RequiredPublishers
from momlint.analysers.bridged.fault_tolerance.route_census import RouteCensus
from momlint.analysers.bridged.fault_tolerance.violation_search import ViolationSearch
from momlint.analysers.bridged.model.requirements import Requirement
from momlint.analysers.bridged.model.scenarios import (
    Scenario,
    is_tolerated,
    named,
)
from momlint.analysers.bridged.propagation.outcomes import Outcomes
from momlint.analysers.bridged.propagation.pruning import Pruner
from momlint.analysers.ledger import FaultyRoutes, Ledger
from momlint.findings import Draft
from momlint.model.topology.resolved_clients import ClientEnd


class Survival:
    """Reports the deliveries that only a failure breaks, once for each cause."""

    def __init__(
        self,
        outcomes: Outcomes,
        pruner: Pruner,
        verdict: DeliveryVerdict | None,
        reported: Iterable[Draft],
        ledger: Ledger | None = None,
    ) -> None:
        """Start from the `verdict` and the `reported` findings of normal operation. None checks no requirement."""
        self.requirements: list[Requirement] = []
        if verdict is not None:
            self.requirements += (
                entry for entry in outcomes.listed.required if entry.entry not in outcomes.skipped_keys
            )
        #: The violations of normal operation.
        self.normal = verdict or DeliveryVerdict(outcomes.net)
        #: Records every violation and exempt route, also those without a finding.
        self.ledger = ledger or Ledger()
        #: The causes of the findings that are already reported.
        self.causes = frozenset(_cause(draft) for draft in reported if not draft.warned)
        #: Whether the last colour left no links between two brokers that serve a route. ``tolerate`` forbids that.
        self.has_disconnected = False
        self._outcomes = outcomes
        self._net = outcomes.net
        self._search = ViolationSearch(outcomes, pruner, self.requirements, self.normal)
        self._census = RouteCensus(outcomes, self.requirements)
        self._lost_routes = LostRoutes(self.requirements, self.normal)
        self._open_subscriptions = OpenSubscriptions(outcomes)

    @property
    def undecided(self) -> list[str]:
        """Return or replace the list that collects the keys of the requirements that were too large in a scenario."""
        return self._search.undecided

    @undecided.setter
    def undecided(self, keys: list[str]) -> None:
        self._search.undecided = keys

    @property
    def prunes(self) -> bool:
        """Return whether the topology is so large that the search reduces it."""
        return self._search.prunes

    @property
    def all_routes(self) -> list[RouteGroup]:
        """Return the routes of the entries of ``topics``, and then those of the subscriptions."""
        return self._census.all_routes

    def normally(self, into: DeliveryVerdict | None = None) -> DeliveryVerdict:
        """Record and return the verdict of normal operation. The empty verdict `into` keeps a partial result."""
        verdict = self._search.normally(into)
        self._record(verdict, "MOM803")
        self._record_details(verdict, "", with_losses=True)
        return verdict

    # Colours

    def in_colour(self, scenario: Scenario, at_risk: Sequence[Requirement] | None = None) -> list[Draft]:
        """Return the findings of a colour. If the solver has cleared some requirements, `at_risk` has the others."""
        if not self._has_routes:
            return []
        connected = RequiredPublishers(scenario, self.requirements)
        exempt = connected.exemptions.count(self.all_routes)
        verdict = self._violations(scenario, self.requirements if at_risk is None else at_risk, connected)
        assert scenario.colour is not None
        name = scenario.colour.name
        self._record_details(verdict, name, with_losses=True)
        drafts = (in_scenario(draft, name) for draft in requirement_drafts(verdict))
        return self._colour_findings(scenario, drafts, connected.exemptions, exempt)

    def in_harmless_colour(self, scenario: Scenario, exemptions: ScenarioExemptions, exempt: Exempt) -> list[Draft]:
        """Like `in_colour`, for a colour that is known to violate no requirement."""
        if not self._has_routes:
            return []
        return self._colour_findings(scenario, [], exemptions, exempt)

    def record_colour(self, scenario: Scenario) -> None:
        """Like `in_colour`, but only fill the ledger, and only for the entries of ``topics``."""
        connected = RequiredPublishers(scenario, self.requirements)
        self._violations(scenario, self.requirements, connected)
        self._record_exempt(scenario, connected.exemptions.count(self._census.entry_routes))

    def may_violate(self, connected: RequiredPublishers) -> bool:
        """Return False if each requirement is known to gain no violation in a colour. This records nothing."""
        earlier = self.undecided
        self.undecided = []
        try:
            verdict = self._search.in_scenario(connected.scenario, self.requirements, connected)
            return bool(verdict.violated or self.undecided or self.moves_to_forbidden(connected.scenario))
        finally:
            self.undecided = earlier

    @property
    def _has_routes(self) -> bool:
        return bool(self.requirements or self._census.subscription_routes)

    def _colour_findings(
        self, scenario: Scenario, violations: Iterable[Draft], exemptions: ScenarioExemptions, exempt: Exempt
    ) -> list[Draft]:
        """Return the findings for the violations and the exempt routes of a colour."""
        drafts = [*violations, *self._forbidden_takeovers(scenario)]
        drafts += self._missed_subscriptions(scenario, exemptions, exempt)
        drafts = self._with_new_causes([explain_takeover(draft, scenario, exempt) for draft in drafts], scenario)
        self._record_exempt(scenario, exempt)
        return [*drafts, *self._census.colour_findings(scenario, exemptions, exempt)]

    def _missed_subscriptions(self, scenario: Scenario, exemptions: ScenarioExemptions, exempt: Exempt) -> list[Draft]:
        """Report the subscriptions that get nothing. If no publisher is declared, they are no requirements."""
        if not (self._census.subscription_routes and self._net.publishes_anything):
            return []
        after = self._outcomes.of(scenario.working)
        after.find_faults()
        missed = [*self._open_subscriptions.missed(scenario, after, exemptions, exempt)]
        self.ledger.violate("MOM803", {message.need.entry for message in missed if message.need.entry is not None})
        return [*reach.report(after, missed)]

    # Tolerated failures

    def count_tolerated(self, *, with_subscriptions: bool) -> list[Draft]:
        """Record the routes that the tolerated failures exempt. Return MOM503 if none is left."""
        routes = self.all_routes if with_subscriptions else self._census.entry_routes
        return self._census.count_tolerated(routes, self.ledger)

    def after_tolerated(self, scenario: Scenario, requirements: Sequence[Requirement]) -> DeliveryVerdict:
        """Return the violations of some requirements after a tolerated failure, and record them."""
        return self._violations(scenario, requirements, RequiredPublishers.of(scenario, self.requirements))

    def tolerating(self, scenario: Scenario, verdict: DeliveryVerdict) -> list[Draft]:
        """Return the findings of a tolerated failure, given the `verdict` that `after_tolerated` has returned."""
        # The budgets and ``never`` get the same findings as in a colour.
        self._record_details(verdict, "", with_losses=False)
        drafts = [*requirement_drafts(replace(verdict, lost=[], stopped={}))]
        drafts += (replace(stopped_client(client), code="MOM502") for client in verdict.stopped.values())
        drafts += self._forbidden_takeovers(scenario)
        return [*self._with_new_causes(drafts, scenario), *self._lost_routes.findings(scenario, verdict)]

    # Publishers that `takeover` moves to a forbidden broker. They cross no link, so the search does not see them.

    def moves_to_forbidden(self, scenario: Scenario) -> bool:
        """Return whether ``takeover`` moves a publisher to a forbidden broker."""
        return any(self._forbidden_moves(scenario))

    def _forbidden_takeovers(self, scenario: Scenario) -> Iterator[Draft]:
        """Yield MOM819 for each publisher that ``takeover`` moves to a forbidden broker."""
        return (forbidden_takeover(self._net, *move) for move in self._forbidden_moves(scenario))

    def _forbidden_moves(self, scenario: Scenario) -> Iterator[tuple[Requirement, int, int]]:
        for failed, target in scenario.moved.publishers.items():
            for requirement in self._forbidding_from.get(failed, ()):
                if target is not None and target in requirement.never:
                    yield requirement, failed, target

    @cached_property
    def _forbidding_from(self) -> dict[int, list[Requirement]]:
        """Return the requirements with ``never`` that each broker publishes."""
        forbidding = defaultdict(list)
        for requirement in self.requirements:
            if not requirement.never:
                continue
            for publisher in dict.fromkeys(requirement.publishers):
                forbidding[publisher].append(requirement)
        return forbidding

    # The ledger

    def _violations(
        self,
        scenario: Scenario,
        requirements: Sequence[Requirement],
        connected: RequiredPublishers | None,
        unsampled: Collection[str] = (),
    ) -> DeliveryVerdict:
        """Return the violations of a scenario that normal operation lacks, and record them in the ledger."""
        verdict = self._search.in_scenario(scenario, requirements, connected, unsampled)
        self._record(verdict, "MOM502" if scenario.colour is None else "MOM803")
        self.ledger.violate("MOM819", (requirement.topic.name for requirement, _, _ in self._forbidden_moves(scenario)))
        return verdict

    def _record(self, verdict: DeliveryVerdict, undelivered_code: str) -> None:
        self.ledger.violate(undelivered_code, {key for key, _ in verdict.undelivered})
        self.ledger.violate(undelivered_code, {key for key, _, _ in verdict.stopped})
        self.ledger.violate("MOM601", {key for key, _ in verdict.too_slow})
        self.ledger.violate("MOM602", {key for key, _ in verdict.too_far})
        for key, target in verdict.leaked:
            if isinstance(target, ClientEnd) and target.hop.readable is None:
                self.ledger.leave_unchecked(f"the rights of the service `{target.name}` are unknown", [key])
            else:
                self.ledger.violate("MOM819", [key])

    def _record_details(self, verdict: DeliveryVerdict, scenario: str, *, with_losses: bool) -> None:
        """Record the violations for a baseline. Some get no finding, because their cause has one already."""
        by_code = {
            "MOM803": verdict.details_of("MOM803", verdict.undelivered) if with_losses else [],
            "MOM819": verdict.details_of("MOM819", verdict.leaked),
            "MOM601": verdict.details_of("MOM601", verdict.too_slow),
            "MOM602": verdict.details_of("MOM602", verdict.too_far),
        }
        for code, details in by_code.items():
            if details:
                self.ledger.add([FaultyRoutes(code, [detail._replace(scenario=scenario) for detail in details])])

    def _record_exempt(self, scenario: Scenario, exempt: Exempt) -> None:
        self.has_disconnected = exempt.routes.total() > exempt.stranded or bool(exempt.moved)
        if exempt.routes and not is_tolerated(scenario):
            self.ledger.exempt.update(exempt.routes)
            self.ledger.name_exempt(named_in_colour(scenario, exempt))

    # Causes

    def _with_new_causes(self, drafts: Iterable[Draft], scenario: Scenario) -> list[Draft]:
        """Keep the findings whose cause is new, and name the scenario in them."""
        new = [draft for draft in drafts if _cause(draft) not in self.causes]
        self.causes |= {*map(_cause, new)}
        return [named(draft, scenario) for draft in new]

    def still_new(self, drafts: Iterable[Draft], causes: frozenset[tuple[object, ...]]) -> list[Draft]:
        """Record the `causes` of a worker's findings, and drop the findings whose cause has been reported since."""
        repeated = causes & self.causes
        self.causes |= causes
        return [draft for draft in drafts if _cause(draft) not in repeated]

    @property
    def shared(self) -> set[str]:
        """Return the names of the cached results that needed queries, and that all scenarios share."""
        return {"missed_normally", "_recomputed"} & {*vars(self._open_subscriptions), *vars(self._outcomes)}


def _cause(draft: Draft) -> tuple[object, ...]:
    """Identify the cause of a finding. A pattern gives many subscribers one location."""
    return draft.code, draft.place, draft.data.get("filter"), draft.data.get("client")
