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
from contextlib import suppress
from dataclasses import replace

from momlint.analysers.bridged.context import BridgedContext
from momlint.analysers.bridged.model.form import BridgedNetwork
from momlint.analysers.bridged.model.scenarios import may_reroute, tolerance_of
from momlint.analysers.bridged.solver.cross_check import Queries
from momlint.analysers.bridged.stages.loops import Loops
from momlint.analysers.conclusions import Conclusions
from momlint.analysers.interface import EngineChoice
from momlint.analysers.ledger import Ledger
from momlint.base.errors import TooLarge
from momlint.base.phrasing import phrase
from momlint.findings import Draft

#: The graph engine lists at most this many tolerated failures. It searches only those that move something.
_MAX_LISTED_FAILURES = 20_000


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
    """Yield the duplicates at the subscribers of some entries. Those of one round may hide further ones."""
    while keys:
        net = replace(context.outcomes.net, counted_entries=keys)
        found = [draft for draft in _faults(context, loops, net) if not keys.isdisjoint(draft.duplicated)]
        if not found:
            return
        yield from found
        keys = keys.difference(*(draft.duplicated for draft in found))


def _faults(context: BridgedContext, loops: Loops, net: BridgedNetwork) -> list[Draft]:
    """Return the faults of a network in all its scenarios. Raises `TooLarge` or `ReplayError`.

    The solver's cheap query ignores subscribers, and so finds the reported duplicate again. Its exact query takes much
    longer than the graph engine, which therefore goes first.
    """
    engine = context.outcomes.engine
    if engine == "auto" and tolerance_of(net).failures <= _MAX_LISTED_FAILURES:
        with suppress(TooLarge):
            return _faults_with("graph", context, loops, net)
    return _faults_with(engine, context, loops, net)


def _faults_with(engine: EngineChoice, context: BridgedContext, loops: Loops, net: BridgedNetwork) -> list[Draft]:
    from momlint.analysers.bridged.fault_tolerance.failures import Failures

    # The queries stay apart, because duplicate freedom has failed already, and they concern no other property.
    outcomes = replace(context.outcomes.of(net), engine=engine, queries=Queries())
    failures = Failures(
        outcomes,
        verdict=None,
        reported=(),
        looping=loops.looping,
        duplicating=frozenset(),
        topology=context.loaded.index,
        ledger=Ledger(),
    )
    failures.find_all_faults(with_single_moves=False)
    if outcomes.queries.undecided:
        raise TooLarge
    return failures.drafts
