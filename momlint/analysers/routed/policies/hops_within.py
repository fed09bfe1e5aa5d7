"""Check ``hops-within`` policies, which limit hop counts in every failure scenario and tolerated failure.

The check gives each selected topic the policy's limit as its ``max_hops``, runs the built-in rule MOM602, and rewords
the findings. `alternatives` adds the other uplinks and ties.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

import numpy as np

from momlint.analysers.routed.checks import find_hop_budget_exceeded
from momlint.analysers.routed.overlay.needs import Needs
from momlint.analysers.routed.policies.alternatives import OtherPath, other_paths, with_tie
from momlint.analysers.routed.policies.deriving import chosen, derived, place_of
from momlint.analysers.routed.uplinks.network import first_path
from momlint.analysers.routed.uplinks.walks import brokers_of
from momlint.base.phrasing import counted, fields_of, phrase
from momlint.findings import Affected, Draft, Witness
from momlint.model.topology.resolved import Topic

if TYPE_CHECKING:
    from momlint.analysers.custom_rules.form import CustomRule
    from momlint.analysers.routed.budgets.longest import Choices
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
    reported = set()
    for draft in find_hop_budget_exceeded.find(restricted):
        assert draft.witness is not None
        assert draft.affected is not None
        name = str(draft.data["topic"])
        reported.add(name)
        yield replace(
            draft,
            code=policy.code,
            place=place_of(restricted, name) if name else topology.place,
            message=_message(policy, name, draft.witness),
            label=f"at most {counted(policy.at_most, 'hop')}{fields_of(draft.label)['when']}",
            help=policy.rule.remedy or "shorten the path",
            data={key: value for key, value in draft.data.items() if key != "topic" or name},
            affected=draft.affected if name else Affected((), draft.affected.pairs),
        )
    if restricted.is_whole("brokers", "links", "routing.tables") and len(reported) < len(topics):
        yield from _over_other_paths(policy, restricted, reported)


def _over_other_paths(policy: CustomRule, restricted: CheckContext, reported: set[str]) -> Iterator[Draft]:
    """Yield a finding for each further topic that exceeds the limit over some uplink or tie."""
    sites = _site_numbers(restricted) if policy.between_sites else None
    paths_of: dict[str, list[OtherPath]] = {}
    for path in other_paths(
        restricted,
        trait=lambda broker: None if sites is None else restricted.topology.brokers[broker].site,
        is_checked=lambda source, dest: sites is None or sites[source] != sites[dest],
        faulty=partial(_long_paths, most=policy.at_most),
        with_ties=restricted.model.may_tie("hops"),
    ):
        if path.topic not in reported:
            paths_of.setdefault(path.topic, []).append(path)
    for name, paths in paths_of.items():
        path = min(paths, key=lambda path: (path.needs_tie, -len(path.brokers), path.colour))
        witness = path.witness(restricted)
        draft = Draft(
            policy.code,
            place_of(restricted, name or None),
            _message(policy, name, witness),
            label=path.label(f"exceeds {counted(policy.at_most, 'hop')}", restricted),
            help=policy.rule.remedy or "shorten the path",
            data={**({"topic": name} if name else {}), "takes_hops": len(path.brokers) - 1},
            witness=witness,
            affected=Affected((name,) if name else ()),
            related=restricted.colour_defined(witness),
        )
        yield with_tie(policy, draft, needs_tie=path.needs_tie)


def _long_paths(choices: Choices, most: int) -> list[tuple[int, ...]]:
    """Return a path that arrives after more than `most` hops, if there is one. Prefer the path of the overlay."""
    for arcs in (first_path(choices), choices.longest_path("hops")):
        if arcs is not None and len(arcs) > most:
            return [brokers_of(choices.source, arcs)]
    return []


def _message(policy: CustomRule, topic: str, witness: Witness) -> str:
    return phrase(
        "hop-rule-exceeded",
        subject=phrase("topic-takes", name=topic) if topic else phrase("message-takes"),
        hops=len(witness.walk) - 1,
        source=witness.source,
        dest=witness.destination,
        rule=policy.rule.id,
        at_most=policy.at_most,
    )


def _site_numbers(context: CheckContext) -> list[int]:
    """Number the site of each broker. A broker without a site counts as its own site."""
    names = {site: index for index, site in enumerate({broker.site for broker in context.topology.brokers} - {None})}
    return [
        names[broker.site] if broker.site is not None else len(names) + index
        for index, broker in enumerate(context.topology.brokers)
    ]


def _between_sites(context: CheckContext) -> Callable[[Needs], Needs]:
    """Return a filter that keeps only pairs in different sites."""
    site = np.array(_site_numbers(context), np.int64)

    def keep_between_sites(needs: Needs) -> Needs:
        source, dest = context.overlay.keys.split_pair(needs.pair)
        apart = site[source] != site[dest]
        return Needs(needs.n, needs.pair[apart], needs.topic[apart], needs.publishers, needs.subscribers)

    return keep_between_sites
