"""Adds client applications to the entries of ``momlint init --requirements``.

A client is added only if its settings show or suggest whether it reads or writes a topic.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence

from momlint.answers.bridged.suggestions import ClientFlow, FlowEnd, client_flows
from momlint.base.errors import TooLarge
from momlint.cli.console import complain
from momlint.cli.drafting.drafts import DraftChecker, Requirements
from momlint.cli.drafting.entries import DraftedTopic, EntryClient
from momlint.cli.drafting.folding import without_repeats
from momlint.cli.drafting.omissions import with_client_remarks
from momlint.model.topology import Topology


def with_clients(draft: Requirements, topologies: Sequence[Topology], trial: DraftChecker) -> Requirements:
    """Return the requirements with the clients for which they still hold.

    A client flow is merged into the entry with the same key and ``arrives_as``, if the merged entry holds. Otherwise it
    becomes an entry of its own.
    """
    writer = _EntryWriter(topologies)
    sources = writer.entries(flow for topology in topologies for flow in _flows(topology))
    working = trial.holding(Requirements([*sources]))
    held = trial.holding(draft._replace(entries=working, restarts=0)) if draft.brokers else working
    proved, drafted = ({use for entry in group for use in sources[entry].uses()} for group in (working, held))
    draft = with_client_remarks(draft, topologies, proved, drafted)
    entries = without_repeats(draft.entries) if held else [*draft.entries]
    # Pair each flow with the first entry that has its key and `arrives_as`. An entry gets at most one flow.
    unpaired_entries = {(entry.key, entry.arrives_as): position for position, entry in reversed([*enumerate(entries)])}
    partners = {
        flow: unpaired_entries.pop((flow.key, flow.arrives_as))
        for flow in held
        if (flow.key, flow.arrives_as) in unpaired_entries
    }
    joined = {flow: _merged(entries[position], flow, sources[flow]) for flow, position in partners.items()}
    holding_merges = {*trial.holding(draft._replace(entries=[*joined.values()]))}
    for flow in held:
        if joined.get(flow) in holding_merges:
            entries[partners[flow]] = joined[flow]
        else:
            entries.append(flow)
    return draft._replace(entries=entries)


class _EntryWriter:
    """Turns flows into entries. It names a client's broker only if the client uses several."""

    def __init__(self, topologies: Sequence[Topology]) -> None:
        self._brokers_of: dict[str, set[str]] = defaultdict(set)
        self._broker_names: set[str] = set()
        for topology in topologies:
            self._broker_names.update((broker.id for broker in topology.brokers), topology.names.aliases)
            for hop in (hop for hop in topology.client_hops if hop.node):
                self._brokers_of[hop.client].add(hop.node)

    def entries(self, flows: Iterable[ClientFlow]) -> dict[DraftedTopic, ClientFlow]:
        """Return the entries that a topology file can hold, each with its flow."""
        entries = {}
        for flow in flows:
            entry = DraftedTopic(flow.key, _brokers(flow.publishers), _brokers(flow.subscribers), flow.arrives_as)
            entry = entry._replace(writers=self._clients(flow.publishers), readers=self._clients(flow.subscribers))
            if entry.is_writable:
                entries[entry] = flow
        return entries

    def _clients(self, ends: Iterable[FlowEnd]) -> tuple[EntryClient, ...]:
        return tuple(dict.fromkeys(self._client(end) for end in ends if end.client))

    def _client(self, end: FlowEnd) -> EntryClient:
        broker = end.broker if len(self._brokers_of[end.client]) > 1 else ""
        return EntryClient(end.client, broker, end.queue, is_shadowed=end.client in self._broker_names)


def _flows(topology: Topology) -> list[ClientFlow]:
    if topology.protocol != "relay" or not topology.client_hops:
        return []
    try:
        return client_flows(topology)
    except TooLarge:
        complain(f"momlint: note: skipped the clients of {topology.name}, because their topics get too many names")
        return []


def _brokers(parties: Iterable[FlowEnd]) -> tuple[str, ...]:
    return tuple(party.broker for party in parties if not party.client)


def _merged(entry: DraftedTopic, flow: DraftedTopic, ends: ClientFlow) -> DraftedTopic:
    """Join the entry of a client flow with another. At one broker, the clients replace the ends that they cover."""
    brokers = entry.brokers | {end.broker for end in (*ends.publishers, *ends.subscribers)}
    if len(brokers) == 1 and not entry.subscribers:
        read = {end.store for end in ends.subscribers}
        queues = tuple((broker, queue) for broker, queue in entry.queues if queue not in read)
        return flow._replace(subscribers=(), queues=queues, is_durable=entry.is_durable)
    return entry._replace(
        publishers=tuple(dict.fromkeys((*entry.publishers, *flow.publishers))),
        subscribers=tuple(dict.fromkeys((*entry.subscribers, *flow.subscribers))),
        writers=flow.writers,
        readers=flow.readers,
    )
