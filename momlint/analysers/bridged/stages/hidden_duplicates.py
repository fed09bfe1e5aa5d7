"""The stage that reports the duplicates after a failover that a duplicate of another entry has hidden (MOM804).

    routing: {product: mosquitto}
    brokers: [hq, a, b]
    links:
      - {from: hq, to: a, alternatives: {a: [b]}}
      - {from: hq, to: b}
      - {from: a, to: b, topics: [news]}
    topics:
      news: {publishers: [hq], subscribers: [b]}
      prices: {publishers: [hq], subscribers: [b]}
    failures:
      tolerate: {brokers: 1, among: [a]}

    >>> hidden = check_hidden_duplicates(context, loops, earlier)
    >>> [sorted(draft.duplicated) for draft in hidden.drafts]  # `news` arrives twice even without a failure.
    [['prices']]

The search of the failures skips the connections of each duplicate that has a finding. That finding may be a warning,
or the user may have accepted it. So this stage repeats the search for the entries that have no such finding.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from momlint.analysers.bridged.context import BridgedContext
from momlint.analysers.bridged.model.scenarios import may_reroute
from momlint.analysers.bridged.stages.loops import Loops
from momlint.analysers.conclusions import Conclusions
from momlint.analysers.ledger import Ledger
from momlint.base.phrasing import phrase
from momlint.findings import Draft


def check_hidden_duplicates(context: BridgedContext, loops: Loops, earlier: Conclusions) -> Conclusions:
    """Report the entries that refuse a second copy, and get one over the connections of an `earlier` duplicate."""
    reported = [draft for draft in earlier.drafts if draft.code == "MOM804"]
    net = context.outcomes.net
    if not reported or context.request.is_replay or not context.outcomes.finished:
        return Conclusions()
    if not (context.topology.has_address_choices or (context.has_scenarios and may_reroute(net))):
        return Conclusions()
    refusing = {need.requirement for need in (*net.wanted, *net.entry_subscribers) if not need.allows_duplicates}
    keys = frozenset(key for key in refusing if key is not None).difference(*(draft.duplicated for draft in reported))
    return context.run(phrase("propagation-check"), _duplicates_at(context, loops, keys), keys)


def _duplicates_at(context: BridgedContext, loops: Loops, keys: frozenset[str]) -> Iterator[Draft]:
    """Yield the duplicates at the subscribers of some entries. Each round may hide further ones from itself."""
    from momlint.analysers.bridged.fault_tolerance.failures import Failures

    while keys:
        failures = Failures(
            context.outcomes.of(replace(context.outcomes.net, counted_entries=keys)),
            verdict=None,
            reported=(),
            looping=loops.looping,
            duplicating=frozenset(),
            topology=context.loaded.index,
            ledger=Ledger(),
        )
        failures.find_all_faults(with_single_moves=False)
        found = [draft for draft in failures.drafts if not keys.isdisjoint(draft.duplicated)]
        if not found:
            return
        yield from found
        keys = keys.difference(*(draft.duplicated for draft in found))
