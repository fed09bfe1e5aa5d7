"""Check ``survives`` policies, which require delivery despite a number of link, broker and group failures.

The policy's topics form one more service level, with the policy's numbers as its ``tolerate`` (``promise``). The check
builds the *restricted* context of that level. It then reuses the built-in rules about failures, ties and uplinks, and
rewords their findings.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from momlint.analysers.routed.checks import (
    find_failure_not_tolerated,
    find_failure_without_scenario,
    find_tie_loses_message,
)
from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.analysers.routed.diagnosis.uplinks import UplinkFindings
from momlint.analysers.routed.overlay.ragged import among, distinct, without
from momlint.analysers.routed.policies.alternatives import with_tie
from momlint.analysers.routed.policies.deriving import derive_context, place_of
from momlint.analysers.routed.policies.selection import chosen
from momlint.base.phrasing import counted, phrase
from momlint.findings import Affected, Draft
from momlint.model.topology.resolved import Tolerate
from momlint.model.topology.service_levels import counted_tolerate

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.analysers.custom_rules.form import CustomRule


def find(policy: CustomRule, context: CheckContext) -> Iterator[Draft]:
    """Report disconnecting failures, static routes that fail, failures without a colour, and lost messages.

    A topic that several failures disconnect is reported once, with the first of the smallest failures.
    """
    sections = ("brokers", "links", "groups") if policy.groups_fail else ("brokers", "links")
    if not context.is_whole(*sections):
        return
    topics = chosen(policy, context)
    if topics is None:
        return
    tolerate = counted_tolerate(context.topology, policy.links_fail, policy.brokers_fail, policy.groups_fail)
    restricted = derive_context(policy, context, topics, promise=tolerate)
    if not restricted.cutting.input_complete:
        return
    requirement = find_failure_not_tolerated.describe_tolerance(tolerate)
    yield from _disconnections(policy, restricted, tolerate, requirement)
    for draft in find_failure_not_tolerated.static_route_failures(restricted, tolerate, beyond_promise=False):
        yield _at_first_topic(policy, restricted, draft, requirement)
    if restricted.topology.recovery_rows is not None or restricted.topology.recovery_file is not None:
        yield from _missing_scenarios(policy, restricted, requirement)
    yield from _lost_messages(policy, restricted, tolerate, requirement)
    covered = _with_covered_colours(restricted, tolerate)
    yield from _lost_after_failover(policy, covered, requirement)
    drafts = list(find_tie_loses_message.find(covered))
    if covered.needs_each_uplink and covered.is_whole("routing.tables", "failures.takeover"):
        drafts += UplinkFindings(covered, covered.model).losses()
    for draft in drafts:
        is_tie = draft.warned or draft.code == "MOM307"
        yield with_tie(policy, _at_first_topic(policy, covered, draft, requirement), needs_tie=is_tie)


def _missing_scenarios(policy: CustomRule, restricted: CheckContext, requirement: str) -> Iterator[Draft]:
    """Report the failures that have no recovery table. Each of them affects every route."""
    overlay = restricted.overlay
    pairs = overlay.keys.pair(overlay.pair_source, overlay.pair_dest)
    for draft in find_failure_without_scenario.find(restricted):
        affected = restricted.of_pairs(pairs)
        yield _at_first_topic(policy, restricted, replace(draft, affected=affected), requirement)


def _with_covered_colours(restricted: CheckContext, promise: Tolerate) -> CheckContext:
    """Return a context that skips the declared colours which the requirement does not cover."""
    is_covered, topology = _covered(restricted, promise), restricted.topology
    colours = [
        colour if is_covered[index] else replace(colour, is_binding=False)
        for index, colour in enumerate(topology.colours)
    ]
    if colours == list(topology.colours):
        return restricted
    topology = replace(topology, colours=colours)
    return CheckContext(topology, restricted.overlay, restricted.ask, restricted.entries, restricted.needs)


def _lost_after_failover(policy: CustomRule, covered: CheckContext, requirement: str) -> Iterator[Draft]:
    """Report the first message that does not arrive once its clients have moved."""
    if not covered.topology.takeover or not (lost := covered.causes.after_failover.lost).size:
        return
    colours, home_sources, home_dests, sources, dests = lost
    witness, _ = covered.witness(covered.overlay.keys.pack(colours, dests, sources))
    pairs = distinct(covered.overlay.keys.pair(home_sources, home_dests))
    when = covered.when(int(colours.min()))
    draft = Draft(
        policy.code,
        covered.topology.place,
        phrase("does-not-arrive", source=witness.source, destination=witness.destination, when=when),
        help="choose failover targets that can reach each other",
        data={"promised": requirement, "after": "takeover"},
        witness=witness,
        affected=covered.of_pairs(pairs),
        related=covered.colour_defined(witness),
    )
    yield _at_first_topic(policy, covered, draft, requirement)


def _disconnections(
    policy: CustomRule, restricted: CheckContext, promise: Tolerate, requirement: str
) -> Iterator[Draft]:
    """Report the tolerated failures that leave a topic without any path."""
    cutting, overlay = restricted.cutting, restricted.overlay
    within = frozenset(cutting.elements.within(promise))
    single_failures = [(cut.element,) for cut in cutting.survey if cut.element in within]
    combined_failures = find_failure_not_tolerated.disconnecting_combinations(restricted, promise)
    all_pairs = overlay.keys.pair(overlay.pair_source, overlay.pair_dest)
    reported = np.zeros(len(all_pairs), np.bool_)
    for failed in (*single_failures, *combined_failures):
        cut = cutting.pairs(failed)
        new = find_failure_not_tolerated.pairs_of_unreported_topics(restricted, all_pairs, reported) & cut
        reported |= cut
        if not new.any():
            continue
        witness, affected = cutting.shown(failed, new)
        verb = "fails" if len(failed) == 1 else "fail together"
        yield Draft(
            policy.code,
            place_of(restricted, affected.topics[0] if affected.topics else None),
            phrase(
                "failure-disconnects",
                failed=cutting.words(failed),
                verb=verb,
                source=witness.source,
                destination=witness.destination,
            ),
            label=f"must survive the failure of {requirement}",
            help=policy.rule.remedy or "add a redundant path, or relax the rule",
            data={"promised": requirement, "elements": witness.cut},
            witness=witness,
            affected=affected,
            related=cutting.declared(failed),
        )


def _at_first_topic(policy: CustomRule, restricted: CheckContext, draft: Draft, requirement: str) -> Draft:
    """Convert a built-in finding to a finding of this policy, located at the first affected topic."""
    topics = draft.affected.topics if draft.affected is not None else ()
    first: str | None = None
    if topics:
        first = topics[0]
    elif restricted.topology.topics:
        first = restricted.topology.topics[0].name
    return Draft(
        policy.code,
        place_of(restricted, first),
        draft.message,
        label=f"must survive the failure of {requirement}",
        help=policy.rule.remedy or draft.help,
        data=draft.data,
        witness=draft.witness,
        affected=draft.affected,
        related=draft.related,
    )


def _lost_messages(
    policy: CustomRule, restricted: CheckContext, promise: Tolerate, requirement: str
) -> Iterator[Draft]:
    """Report messages lost to faulty routes under a tolerated failure, or to missing links in normal operation."""
    keys = restricted.overlay.keys
    covered = _covered(restricted, promise)
    missing = restricted.cut_without_failure
    lost = distinct(np.concatenate((without(restricted.broken, restricted.cut), missing)))
    lost = lost[covered[keys.colour_of(lost)]]
    if not lost.size:
        return
    witness, _ = restricted.walk_of(lost)
    affected: Affected = restricted.affected(lost)
    colour, dest, source = keys.split(lost)
    first = lost[np.lexsort((dest, source, colour))[0]]
    if among(np.array([first]), missing)[0]:
        restricted.confirm_cut(int(first))
        message = phrase("never-connected-pair", source=witness.source, destination=witness.destination)
    else:
        witness, _ = restricted.witness(lost)
        when = restricted.when(int(colour.min()))
        message = phrase("does-not-arrive", source=witness.source, destination=witness.destination, when=when)
    yield Draft(
        policy.code,
        place_of(restricted, affected.topics[0] if affected.topics else None),
        message,
        label=f"must survive the failure of {requirement}",
        help=policy.rule.remedy or f"see the other findings for the {counted(affected.pairs, 'affected route')}",
        data={"promised": requirement},
        witness=witness,
        affected=affected,
        related=restricted.colour_defined(witness),
    )


def _covered(restricted: CheckContext, promise: Tolerate) -> NDArray[np.bool_]:
    """Return a mask (bool[C]) of the colours that the requirement covers, including normal operation."""
    elements, overlay = restricted.cutting.elements, restricted.overlay
    return np.array(
        [
            elements.promises(promise, np.flatnonzero(links).tolist(), np.flatnonzero(brokers).tolist())
            for links, brokers in zip(overlay.failed_link, overlay.failed_broker, strict=True)
        ],
        np.bool_,
    )
