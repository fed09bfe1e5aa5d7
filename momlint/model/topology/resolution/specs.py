"""Resolves the temporal specifications, and reports requirements that no check reads."""

from __future__ import annotations

from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place
from momlint.model.topology.resolution.context import ResolutionContext
from momlint.model.topology.resolved import Spec, Topology
from momlint.model.topology.service_levels import default_tolerate


def resolve_specs(context: ResolutionContext) -> list[Spec]:
    """Return the CTL and LTL specifications of all documents."""
    specs: list[Spec] = []
    for number, model in context.models:
        for position, entry in enumerate(model.specs or ()):
            place = Place(number, ("specs", context.source_index(number, ("specs",), position)))
            if entry.ctl:
                specs.append(Spec(entry.name, place, "ctl", entry.ctl))
            else:
                specs.append(Spec(entry.name, place, "ltl", entry.ltl))
    return specs


def report_unchecked_requirements(context: ResolutionContext, topology: Topology) -> None:
    """Report MOM816 for each requirement of a bridged topology that no check reads, so that nothing is "Proved"."""

    def report(section: str, message: str, help_: str) -> None:
        context.drafts.append(Draft("MOM816", context.section_places[section], message, help_))

    tolerate = topology.tolerate
    has_routes = any(topic.routes or topic.forbids for topic in topology.topics) or "topics" in context.incomplete
    if tolerate is not None and tolerate.domain_counts and not has_routes:
        message = phrase("domains-without-topics", key=next(iter(tolerate.domain_counts)))
        report("failures.tolerate", message, "declare `topics` with their publishers and subscribers")
    # The sites analyser checks `tolerate` against its own clients.
    if tolerate is not None and tolerate.has_failures and "sites" not in context.section_places:
        is_published = topology.publications or any(topic.publishers for topic in topology.topics)
        is_subscribed = any(not entry.local for entry in topology.subscriptions or ())
        is_subscribed = is_subscribed or any(topic.subscribers or topic.queues for topic in topology.topics)
        # Without required deliveries, a failure matters only if it moves a link or a client.
        may_move = topology.takeover or any(link.alternatives for link in topology.links)
        is_forbidden = any(topic.forbids for topic in topology.topics)
        is_checked = is_published if is_subscribed else may_move or is_forbidden
        if not is_checked:
            message = phrase("tolerate-not-checked")
            report("failures.tolerate", message, "declare `publications` and `subscriptions`, or `topics`")


def report_idle_restarts(context: ResolutionContext, topology: Topology) -> None:
    """Report MOM102 for ``restarts`` in a topology without a `durable` requirement, because it then checks nothing."""
    # If `topics` is incomplete, a dropped entry may have had `durable`.
    if "topics" in context.incomplete:
        return
    help_ = "add `durable: true` to the entries of `topics` that must survive a restart, or remove `restarts`"
    tolerances = [(default_tolerate(topology), any(topic.durable for topic in topology.topics))]
    tolerances += ((topic.tolerate, topic.durable) for topic in topology.topics)
    for tolerate, has_durable in tolerances:
        if tolerate is not None and not has_durable and (place := tolerate.place_of("restarts")):
            context.drafts.append(Draft("MOM102", place, phrase("restarts-without-durable"), help_))


def reject_idle_takeover(context: ResolutionContext, topology: Topology) -> None:
    """Report MOM102 for a ``takeover`` in a bridged topology that can move no client."""
    # A takeover needs a failure: a declared scenario, or a tolerated failure that stops brokers.
    may_fail = topology.colours_declared or topology.may_lose_brokers or "failures.tolerate" in context.incomplete
    if topology.takeover and not may_fail:
        help_ = "add `failures.colours` or `failures.tolerate: {brokers: 1}`, or remove `takeover`"
        place = context.section_places["failures.takeover"]
        context.drafts.append(Draft("MOM102", place, phrase("takeover-without-failure"), help_))
    for broker, targets in topology.takeover.items():
        if broker in targets.brokers:
            message = phrase("takeover-by-itself", broker=topology.brokers[broker].id)
            context.drafts.append(Draft("MOM102", topology.takeover_places[broker], message, "name another broker"))
