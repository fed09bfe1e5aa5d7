"""MOM801 and MOM807: reports the loops that no declared message enters.

A list of topics is rarely complete. This check repeats the search for loops as for a deployment, in which any broker
may publish and subscribe to any topic. It needs only the links that may lie on a cycle, and most topologies have none.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from functools import partial

from momlint.analysers.bridged.context import BridgedContext
from momlint.analysers.bridged.matching.patterns import TooLarge
from momlint.analysers.bridged.model.form import Need, Relay
from momlint.analysers.bridged.model.picks import with_every_end
from momlint.analysers.bridged.model.ports import Channel, broker_channels, cyclic_channels, renames, topic_channels
from momlint.analysers.bridged.propagation.outcomes import Outcomes
from momlint.analysers.bridged.solver.cross_check import CrossCheck, Queries
from momlint.analysers.ledger import Ledger
from momlint.analysers.scopes import WIDER_SEARCH_SHARE
from momlint.base.clock import limited
from momlint.base.phrasing import phrase
from momlint.findings import Draft
from momlint.findings.verdict import Limit, Property, add_credit

_HELP = (
    "narrow a filter of the loop, or remove one of its links; if no client ever publishes such a topic, suppress this "
    "finding"
)


def find(context: BridgedContext) -> Iterator[Draft]:
    """Yield a warning for each loop that has no finding yet. Beyond its limit, the search only narrows the claim."""
    outcomes = context.outcomes
    if not (outcomes.relay.omits_topics and outcomes.finished) or context.topology.publications is not None:
        return
    search = _WiderSearch(context)
    if not context.ask(phrase("propagation-check"), search.run):
        context.not_covered.add(Limit("undeclared-loops"))
    warnings = []
    for draft in search.drafts:
        if draft.code in ("MOM801", "MOM807"):
            message = phrase("undeclared-loop", message=draft.message)
            warnings.append(replace(draft, message=message, help=_HELP, warned=True))
    yield from context.selected(warnings)


class _WiderSearch:
    """The search among all topics. `drafts` keeps the findings if a limit ends it."""

    def __init__(self, context: BridgedContext) -> None:
        self.drafts: list[Draft] = []
        self._context = context
        self._declared = context.outcomes
        # These queries stay apart, because they concern no other property, and leave nothing undecided.
        self._queries = Queries()

    def run(self) -> bool:
        """Search, and return whether the search has finished. Raises `ReplayError`."""
        with suppress(TooLarge):
            if limited(self._context.seconds * WIDER_SEARCH_SHARE, self._search):
                self._credit_engines()
                return True
        return False

    def _search(self) -> bool:
        links = self._suspect_links()
        if not links:
            return True
        from momlint.analysers.bridged.fault_tolerance.failures import Failures

        context = self._context
        outcomes = self._outcomes_of(_with_any_topic(self._declared.relay, links))
        failures = Failures(
            outcomes,
            verdict=None,
            reported=(),
            looping=context.looping,
            # Duplicates remain a claim about the declared topics.
            duplicating={arc.connection for arc in outcomes.relay.arcs},
            topology=context.loaded.index,
            ledger=Ledger(),
        )
        self.drafts = failures.drafts
        failures.find_all_faults(with_single_moves=not context.request.is_replay)
        return not self._queries.undecided

    def _outcomes_of(self, relay: Relay) -> Outcomes:
        outcomes = self._declared.of(relay)
        outcomes.queries = self._queries
        outcomes.cross_check.queries = self._queries
        return outcomes

    def _suspect_links(self) -> set[int]:
        """Return the links that a loop may need, in any failure and at any of their addresses."""
        relay = with_every_end(self._declared.relay, with_standbys=True)
        # One port for each broker is cheap to check, and usually leaves nothing.
        relay = self._cyclic_part(relay, broker_channels(relay))
        if relay.arcs:
            relay = self._cyclic_part(relay, topic_channels(relay))
        channels = broker_channels(relay)
        if relay.has_deduplication and not (renames(relay, channels) or any(arc.forgets for arc in relay.arcs)):
            # A copy that keeps its name crosses a deduplicated link only once.
            plain = [channel for channel in channels if not relay.arcs[channel.arc].deduplicated]
            relay = self._cyclic_part(relay, plain)
        # A broker on a loop could publish the message itself, so the way into the loop does not matter. That is untrue
        # of an external broker, and of one at which another link may displace the link of the loop.
        for arc in relay.arcs:
            if relay.topology.brokers[arc.tail].external or relay.guards[arc.tail].once:
                return set(range(len(relay.topology.links)))
        return {arc.link for arc in relay.arcs}

    def _cyclic_part(self, relay: Relay, channels: list[Channel]) -> Relay:
        """Return a topology with only the arcs that may be on a loop over some channels."""
        cyclic = cyclic_channels(relay, channels)
        # The verdict about a large topology already says that the solver relied on a reduced network.
        if len(cyclic) < len(channels) and self._declared.reduction is None:
            CrossCheck(self._declared.cross_check.engines, self._queries).cycles(relay, channels, cyclic)
        return relay.with_arcs([relay.arcs[number] for number in sorted({channel.arc for channel in cyclic})])

    def _credit_engines(self) -> None:
        total = self._declared.queries
        total.left_out += self._queries.left_out
        total.trusted.update((name, work) for name, work in self._queries.trusted if name is Property.LOOP_FREEDOM)
        if Property.LOOP_FREEDOM in self._queries.credits:
            add_credit(total.credits, [Property.LOOP_FREEDOM], self._queries.credits[Property.LOOP_FREEDOM])


def _with_any_topic(relay: Relay, links: set[int]) -> Relay:
    """Return a topology without declared clients. It keeps some links, and those whose failure stops one of them."""
    wires = set()
    for arc in relay.arcs:
        if arc.link in links:
            wires.add(arc.wire)
            wires.update(wire for wire, _ in arc.needs)
    kept = relay.with_arcs([arc for arc in relay.arcs if arc.wire in wires])
    topology = replace(relay.topology, topics=(), subscriptions=None, takeover={})
    senders = sorted({arc.tail for arc in with_every_end(kept, with_standbys=True).arcs})
    return replace(
        kept,
        topology=topology,
        published=tuple(Need(broker, None, "", topology.place) for broker in senders),
        wanted=(),
        declared=False,
        entry_subscribers=(),
        joined_prefixes=(),
    )
