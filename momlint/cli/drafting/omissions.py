"""Explains which clients and topics a draft omits, and which of its directions are inferred."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence

from momlint.answers.bridged.suggestions import ClientUse, direction_of, inferred_direction
from momlint.base.globs import matching_names
from momlint.base.phrasing import joined
from momlint.cli.drafting.drafts import Requirements
from momlint.cli.drafting.entries import DraftedTopic
from momlint.findings.verdict import Standing
from momlint.model.facts.clients import ClientHop, ClientName
from momlint.model.facts.grants import obstacles
from momlint.model.topology import Topology

_HAS_FAULT = "A fault stops it; `momlint check` shows which."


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
    """Add a sentence about the declared Kafka topics without an entry. `queue_entries` explains the queues."""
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
