"""MOM820: reports the durable messages that an outage, a restart or a failover loses."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from momlint.analysers.bridged.context import BridgedContext
from momlint.base.errors import TooLarge
from momlint.base.phrasing import phrase
from momlint.findings import Draft
from momlint.findings.verdict import Limit

if TYPE_CHECKING:
    from momlint.analysers.bridged.model.requirements import Requirement
    from momlint.analysers.bridged.storage.resumed_gateways import RequirementGroup
    from momlint.model.facts.durability import LinkDurability


def find(context: BridgedContext) -> Iterator[Draft]:
    """Yield the findings about the entries with ``durable``."""
    # The check of outages needs the routes to the standbys.
    if context.topology.takeover_places:
        yield from context.run(phrase("empty-standby-check"), check_standbys, context.durable_keys)
    if durable := context.durable_keys:
        yield from context.run(phrase("durability-check"), check_outages, durable)
    if restarting := context.restarting_keys:
        yield from context.run(phrase("restart-check"), check_stores_in_restarts, restarting)


def check_outages(context: BridgedContext) -> list[Draft]:
    """Return the findings about `durable`. The links that may lose messages make the result incomplete."""
    from momlint.analysers.bridged.storage.durability import check_durability
    from momlint.analysers.bridged.storage.failover_paths import may_need_lossy_link, pulled_from_standbys
    from momlint.analysers.bridged.storage.missing_streams import missing_streams
    from momlint.analysers.bridged.storage.moved_backlogs import check_moved_backlogs
    from momlint.analysers.bridged.storage.resumed_gateways import may_move_from_origin

    net, durable, cross_check = context.outcomes.net, context.outcomes.listed.durable, context.outcomes.cross_check
    overflows = check_survivors = None
    # A link with a mistake may have lost its limits. No requirement is proved then.
    if any(requirement.topic.max_outage for requirement in durable) and "links" not in context.topology.incomplete:
        from momlint.analysers.bridged.checks.max_outage import start_overflows

        overflows = start_overflows(context)
        check_survivors = overflows.add
    drafts: list[Draft] = []
    stranded: list[Draft] = []
    may_lose_in_failure = False
    pulled: set[str] = set()
    context.durable_routes = 0
    for group, configured in (*_groups(context, durable), *_timed_standby_groups(context)):
        requirements = group.requirements
        routes, found, assumed = check_durability(
            group.net, requirements, configured, cross_check, context.ledger, check_survivors
        )
        context.durable_routes += routes
        drafts += found
        context.assumed |= group.conditions(assumed)
        found, assumed = check_moved_backlogs(
            group.net, requirements, configured, cross_check, context.ledger, overflows
        )
        stranded += found
        context.assumed |= group.conditions(assumed)
        if context.has_scenarios and not (drafts or stranded):
            # Sources and consumers keep their messages. Only a moved publisher may need a link to its deployed origin.
            publishers = {broker for requirement in requirements for broker in requirement.publishers}
            if not (group.has_streams and net.streams and publishers.isdisjoint(context.topology.takeover_places)):
                may_lose_in_failure |= may_need_lossy_link(group.net, requirements, configured)
            may_lose_in_failure |= group.has_streams and not net.streams and may_move_from_origin(net, requirements)
            pulled |= pulled_from_standbys(group.net, requirements, configured)
    if overflows is not None:
        from momlint.analysers.bridged.checks.max_outage import conclude_overflows

        drafts += conclude_overflows(context, overflows)
    drafts = _with_lossy_settings(context, drafts)
    context.gaps += (context.loaded.problem(draft) for draft in drafts if draft.code == "MOM816")
    for draft in missing_streams(net, durable):
        context.ledger.violate("MOM820", [str(draft.data["topic"])])
        drafts.append(draft)
    if may_lose_in_failure and not (drafts or stranded):
        context.not_covered.add(Limit("outage-during-failure"))
    if pulled and not (drafts or stranded):
        context.not_covered.add(Limit("pulled-from-standby", tuple(sorted(pulled))))
    return [*drafts, *stranded]


def _with_lossy_settings(context: BridgedContext, drafts: list[Draft]) -> list[Draft]:
    """Add the findings of `lossy_stores`, and fill the ledger. A setting gets one finding, and an error wins."""
    if not (context.topology.clusters or any(link.backlogs for link in context.topology.links)):
        return drafts
    from momlint.analysers.bridged.storage.lossy_stores import Loss, LossyStores, draft_of
    from momlint.analysers.bridged.storage.route_ends import RouteFinder

    finder, has_files = RouteFinder(context.outcomes.net), context.loaded.configuration is not None
    stores = LossyStores(finder, context.loaded.link_durability() if has_files else None)
    if not stores.may_exist():
        return drafts
    losses: dict[object, tuple[Loss, list[Requirement]]] = {}
    for ends in finder.ends(context.outcomes.listed.durable):
        for loss in dict.fromkeys(stores.on_route(ends)):
            losses.setdefault(context.where(loss.place), (loss, []))[1].append(ends.requirement)
            if loss.is_certain:
                context.ledger.violate("MOM820", [ends.requirement.topic.name])
            else:
                context.ledger.leave_unchecked(loss.why, [ends.requirement.topic.name])
    certain = {position for position, (loss, _) in losses.items() if loss.is_certain}
    kept = [draft for draft in drafts if draft.code == "MOM820" or context.where(draft.place) not in certain]
    reported = {context.where(draft.place) for draft in kept}
    return kept + [draft_of(*found) for position, found in losses.items() if position not in reported]


def _groups(
    context: BridgedContext, durable: Sequence[Requirement]
) -> Iterator[tuple[RequirementGroup, Mapping[str, LinkDurability]]]:
    """Group some requirements by what the written and the configured links do for them."""
    from momlint.analysers.bridged.storage.resumed_gateways import requirement_groups

    for requirements, configured in _by_expiry(context, durable):
        for group in requirement_groups(context.outcomes.net, requirements):
            yield group, configured


def _timed_standby_groups(context: BridgedContext) -> Iterator[tuple[RequirementGroup, Mapping[str, LinkDurability]]]:
    """Like `_groups`, for the routes to the standbys of the entries with ``max_outage``.

    A standby never gets the messages that its link drops in an outage, so subscribers miss them after a later failover.
    """
    for group in context.standby_routes:
        if timed := [route for route in group.requirements if route.topic.max_outage]:
            for requirements, configured in _by_expiry(context, timed):
                yield group._replace(requirements=requirements), configured


def _by_expiry(
    context: BridgedContext, durable: Sequence[Requirement]
) -> list[tuple[Sequence[Requirement], Mapping[str, LinkDurability]]]:
    """Group some requirements by what the configured links do for them.

    A backlog that expires is lost in an outage of any length. With ``max_outage``, the expiry is a limit instead.
    """
    configured = context.loaded.link_durability()
    if not any(stated.expiry for link in configured.values() for stated in link.filters):
        return [(durable, configured)]
    from momlint.analysers.bridged.storage.backlogs import until_expiry

    timed = [requirement for requirement in durable if requirement.topic.max_outage]
    if not timed:
        return [(durable, configured)]
    groups: list[tuple[Sequence[Requirement], Mapping[str, LinkDurability]]] = [(timed, until_expiry(configured))]
    untimed = [requirement for requirement in durable if not requirement.topic.max_outage]
    return [*groups, (untimed, configured)] if untimed else groups


def check_standbys(context: BridgedContext) -> list[Draft]:
    """Return the findings about the failover targets of a design. Without ``durable``, an empty one is a limit."""
    from momlint.analysers.bridged.storage.resumed_gateways import requirement_groups

    if context.verdict is None or context.topology.incomplete & {"brokers", "links", "failures.takeover"}:
        return []
    outcomes = context.outcomes
    required = [entry for entry in outcomes.listed.required if entry.entry not in outcomes.skipped_keys]
    return [draft for group in requirement_groups(outcomes.net, required) for draft in _empty_standbys(context, group)]


def _empty_standbys(context: BridgedContext, group: RequirementGroup) -> list[Draft]:
    from momlint.analysers.bridged.storage.empty_standbys import StandbySearch, with_subscriptions
    from momlint.analysers.bridged.storage.standby_findings import standby_findings

    assert context.verdict is not None
    outcomes, required = context.outcomes, group.requirements
    search = StandbySearch(group.net, context.loaded.origins.members)
    durable = search.probes([entry for entry in required if entry.topic.durable])
    if not _has_designed_copies(context):
        # The comparison with the design has found the streams of each standby.
        if durable.requirements and not group.has_streams:
            context.not_covered.add(Limit("deployed-standby"))
        return []

    transient = search.probes([entry for entry in required if not entry.topic.durable])
    # No claim depends on this search, and the verdict already omits the messages from before a failure.
    with suppress(TooLarge):
        for failover, loss in search.empty_standbys(transient, outcomes, context.verdict):
            key = loss.requirement.topic.name
            if search.stores.are_streams and context.stream_layout.rereads(key, failover.home, failover.target):
                continue
            copy = f"`{loss.requirement.label}` at `{outcomes.net.names[failover.target]}`"
            context.not_covered.add(Limit("empty-standby", (copy,)))

    if durable.requirements:
        context.assumed |= group.conditions(search.assumptions())
    standbys = search.empty_standbys(durable, outcomes, context.verdict)
    violated = dict.fromkeys(standby.loss.requirement.topic.name for standby in standbys)
    context.ledger.violate("MOM820", violated)
    if filling := [route for route in durable.requirements if route.topic.name not in violated]:
        net = with_subscriptions(group.net, filling)
        context.standby_routes.append(group._replace(net=net, requirements=filling))
    return [*standby_findings(outcomes.net, search.copying, standbys)]


def _has_designed_copies(context: BridgedContext) -> bool:
    """Return whether a message that reaches a standby broker is known to be stored there for its subscribers."""
    if context.loaded.configuration is None:
        return True
    design = context.loaded.design
    if design is None or not design.is_whole or context.with_clients:
        return False
    syntax = context.topology.syntax_facts
    return syntax.has_topic_logs or (syntax.has_exchanges and _has_standby_queues(context))


def _has_standby_queues(context: BridgedContext) -> bool:
    """Return whether the files bind a queue to each ``durable`` topic at each failover target of its subscribers."""
    from momlint.analysers.bridged.storage.route_ends import RouteFinder

    finder = RouteFinder(context.outcomes.net)
    for ends in finder.ends(context.outcomes.listed.durable):
        if not all(finder.stores.bound_queue(ends.requirement, standby) for standby in ends.subscriber_standbys):
            return False
    return True


def check_stores_in_restarts(context: BridgedContext) -> list[Draft]:
    """Return the findings about restarts. The stores that may lose messages make the result incomplete."""
    from momlint.analysers.bridged.storage.restarts import check_restarts

    keys = set(context.restarting_keys)
    durable = [requirement for requirement in context.outcomes.listed.durable if requirement.entry in keys]
    drafts: list[Draft] = []
    for group, configured in _groups(context, durable):
        found, assumed = check_restarts(
            group.net, group.requirements, keys, configured, context.outcomes.cross_check, context.ledger
        )
        drafts += (draft for draft in found if draft not in drafts)
        context.assumed |= group.conditions(assumed)
    context.gaps += (context.loaded.problem(draft) for draft in drafts if draft.code == "MOM816")
    return drafts
