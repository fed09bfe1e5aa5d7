"""Check ``hops-within`` policies, which limit hop counts in every failure scenario and tolerated failure.

The check gives each selected topic the policy's limit as its ``max_hops``, runs the built-in rule MOM602, and rewords
the findings.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from momlint.analysers.routed.checks import find_hop_budget_exceeded
from momlint.analysers.routed.overlay.needs import Needs
from momlint.analysers.routed.policies.deriving import chosen, derived, place_of
from momlint.base.phrasing import counted, fields_of, phrase
from momlint.findings import Affected, Draft
from momlint.model.topology.resolved import Topic

if TYPE_CHECKING:
    from momlint.analysers.custom_rules.form import CustomRule
    from momlint.analysers.routed.diagnosis.context import CheckContext


def find(policy: CustomRule, context: CheckContext) -> Iterator[Draft]:
    """Yield one finding per topic over the hop limit, with its longest path. Without topics, check all pairs."""
    topics = chosen(policy, context)
    if topics is None:
        return
    topology = context.topology
    if not topics:
        # An unnamed topic between all brokers stands for all pairs.
        all_brokers = tuple(range(len(topology.brokers)))
        topics = [Topic("", topology.place, all_brokers, all_brokers)]
    bounded = [replace(topic, max_hops=policy.at_most) for topic in topics]
    needed = _between_sites(context) if policy.between_sites else None
    restricted = derived(policy, context, bounded, walks=True, needed=needed)
    for draft in find_hop_budget_exceeded.find(restricted):
        assert draft.witness is not None
        assert draft.affected is not None
        name = str(draft.data["topic"])
        source, dest = draft.witness.source, draft.witness.destination
        subject = phrase("topic-takes", name=name) if name else phrase("message-takes")
        yield replace(
            draft,
            code=policy.code,
            place=place_of(restricted, name) if name else topology.place,
            message=phrase(
                "hop-rule-exceeded",
                subject=subject,
                hops=draft.data["takes_hops"],
                source=source,
                dest=dest,
                rule=policy.rule.id,
                at_most=policy.at_most,
            ),
            label=f"at most {counted(policy.at_most, 'hop')}{fields_of(draft.label)['when']}",
            help=policy.rule.remedy or "shorten the path",
            data={key: value for key, value in draft.data.items() if key != "topic" or name},
            affected=draft.affected if name else Affected((), draft.affected.pairs),
        )


def _between_sites(context: CheckContext) -> Callable[[Needs], Needs]:
    """Return a filter that keeps only pairs in different sites. A broker without a site counts as its own site."""
    names = {site: index for index, site in enumerate({broker.site for broker in context.topology.brokers} - {None})}
    site_numbers = [
        names[broker.site] if broker.site is not None else len(names) + index
        for index, broker in enumerate(context.topology.brokers)
    ]
    site = np.array(site_numbers, np.int64)

    def keep_between_sites(needs: Needs) -> Needs:
        source, dest = context.overlay.keys.split_pair(needs.pair)
        apart = site[source] != site[dest]
        return Needs(needs.n, needs.pair[apart], needs.topic[apart], needs.publishers, needs.subscribers)

    return keep_between_sites
