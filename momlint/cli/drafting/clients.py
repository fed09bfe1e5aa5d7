"""Adds client applications to the entries of ``momlint init --requirements``.

A client is added only if its settings show or suggest whether it reads or writes a topic. Remarks in the draft explain
which clients and topics it omits, and which of its directions are inferred.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence

from momlint.answers.bridged.suggestions import (
    ClientFlow,
    ClientUse,
    FlowEnd,
    client_flows,
    direction_of,
    inferred_direction,
)
from momlint.base.errors import TooLarge
from momlint.base.globs import matching_names
from momlint.base.phrasing import joined
from momlint.cli.console import complain
from momlint.cli.drafting.drafts import DraftChecker, Requirements
from momlint.cli.drafting.entries import DraftedTopic, EntryClient, without_repeats
from momlint.findings.verdict import Standing
from momlint.model.facts.clients import ClientHop, ClientName, obstacles
from momlint.model.topology import Topology

_HAS_FAULT = "A fault stops it; `momlint check` shows which."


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


def with_client_remarks(
    draft: Requirements, topologies: Sequence[Topology], proved: Collection[ClientUse], drafted: Collection[ClientUse]
) -> Requirements:
    """Add a sentence for the omitted clients and names, and for each inferred direction.

    `proved` holds the uses whose routes work in normal operation, and `drafted` those that the draft has.
    """
    omitted: dict[str, list[str]] = defaultdict(list)  # The clients and their names, by the reason.
    inferred = []
    hops = [hop for topology in topologies for hop in topology.client_hops if not hop.is_observer]
    placed = {hop.client for hop in hops if hop.node}
    with_entries = {use.client for use in drafted}
    for hop in hops:
        client = _shown([hop.client])
        if reason := _client_reason(hop):
            if hop.node and hop.client in with_entries:
                omitted[reason].append(f"{client} at {_shown([hop.node])}")
            elif hop.node or hop.client not in placed:
                omitted[reason].append(client)
            continue
        unused: dict[str, list[str | None]] = defaultdict(list)
        guessed: dict[tuple[str, str], list[str | None]] = defaultdict(list)
        for name in (name for name in hop.names if name.kind != "group"):
            use = ClientUse(hop.client, hop.node, name.name or "", direction_of(hop, name))
            if use not in drafted:
                unused[_name_reason(hop, name, is_proved=use in proved)].append(name.name)
            elif not name.likely_direction:
                guessed[inferred_direction(hop, name)].append(name.name)
        for reason, names in unused.items():
            omitted[reason].append(f"{client} ({_shown(names)})")
        inferred += [f"{client} {verb} {_shown(names)}, because {why}." for (verb, why), names in guessed.items()]
    return draft._replace(inferred=tuple(dict.fromkeys(inferred))).leaving(*_sentences(omitted))


def _sentences(omitted: dict[str, list[str]]) -> Iterator[str]:
    for reason, clients in omitted.items():
        distinct = [*dict.fromkeys(clients)]
        subject = "The client" if len(distinct) == 1 else "Each of"
        yield f"{subject} {joined(distinct)}. {reason}"


def _client_reason(hop: ClientHop) -> str:
    """Return why no name of a client can be drafted, or an empty string."""
    if obstacles(hop, ""):
        return _HAS_FAULT
    if not hop.node:
        return "Its address leads to no broker that momlint read."
    if all(name.kind == "group" for name in hop.names):
        return "Its settings name no topic or queue. Add it to the entries that its code uses."
    return ""


def _name_reason(hop: ClientHop, name: ClientName, *, is_proved: bool) -> str:
    """Return why the draft lacks a client's use of a name."""
    direction = direction_of(hop, name)
    if not name.name:
        return "The files do not show the value of its setting."
    if name.standing is Standing.BROKEN or obstacles(hop, direction):
        return _HAS_FAULT
    if not direction:
        return "Its settings do not show whether it reads or writes. Add it to `publishers` or `subscribers`."
    if is_proved:
        return "Its route does not survive the failures in `tolerate`."
    return "momlint finds no route for it that it can prove today."


def with_omitted_topics(draft: Requirements, topologies: Sequence[Topology]) -> Requirements:
    """Add a sentence about the declared Kafka topics without an entry. `queues` explains the queues."""
    clusters = (
        cluster for topology in topologies if topology.syntax_facts.has_topic_logs for cluster in topology.clusters
    )
    names = {store.name for cluster in clusters for store in cluster.stores if not store.holds_nothing}
    for entry in draft.entries:
        for pattern in filter(None, (entry.filter, entry.arrives_as)):
            names.difference_update(matching_names(pattern, names))
    if not names:
        return draft
    subject = "The topic" if len(names) == 1 else "Each of"
    return draft.leaving(
        f"{subject} {_shown(sorted(names))}. No drafted route uses it, and it is not proved to survive a failure."
    )


def _shown(names: Iterable[str | None]) -> str:
    """List names for a comment, without those that are unknown or may hold a secret."""
    texts = (
        f"`{name}`"
        if name and name.isprintable() and DraftedTopic(name, ()).is_writable
        else "a name that is not shown"
        for name in names
    )
    return joined([*dict.fromkeys(texts)])
