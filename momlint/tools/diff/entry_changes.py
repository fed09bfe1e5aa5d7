"""Lists what a change does to the entries of a topology file: its brokers, its links and its promises."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Literal

from momlint.comparison.promises.failures import exposed_writes, link_keys
from momlint.comparison.promises.weakening import weaker_promises
from momlint.findings.change_records import ChangedLine, EntryChange, WeakerPromise
from momlint.model.topology.written_entries import broker_entries, written_entries
from momlint.tools.flow.topology import OpenedTopology


def promise_changes(old: OpenedTopology, successors: Sequence[OpenedTopology]) -> Iterator[WeakerPromise]:
    """Yield what the successors of a topology no longer promise."""
    weakenings = [*weaker_promises(old.loaded, [new.loaded for new in successors])]
    if len(successors) == 1 and not successors[0].topology.incomplete:
        weakenings += exposed_writes(old.loaded, successors[0].loaded)
    for weakening in weakenings:
        file, span, is_old = weakening.location
        yield WeakerPromise(weakening.kind, weakening.message[:], ChangedLine(file, span.start.line, is_old))


def entry_changes(old: OpenedTopology, new: OpenedTopology) -> list[EntryChange]:
    """Return the brokers that only one version has. Add the links if the files do not spell them out."""
    changes = [*_only_in(old, new, "removed"), *_only_in(new, old, "added")]
    changes += (*_members_only_in(old, new, "removed"), *_members_only_in(new, old, "added"))
    is_expanded = old.topology.is_expanded or new.topology.is_expanded
    return [change for change in changes if is_expanded or change.noun != "link"]


def entry_labels(*versions: OpenedTopology) -> dict[str, str]:
    """Return the key of the entry that declares each broker. A later version wins."""
    labels: dict[str, str] = {}
    for version in versions:
        for entry in broker_entries(version.loaded):
            labels |= {version.brokers[broker]: entry.label for broker in entry.members}
    return labels


def _members_only_in(
    own: OpenedTopology, other: OpenedTopology, change: Literal["added", "removed"]
) -> Iterator[EntryChange]:
    """Yield the members that one version adds to a broker of both."""
    for cluster, members in own.loaded.origins.members.items():
        known = {member.name for member in other.loaded.origins.members.get(cluster, ())}
        names = tuple(member.name for member in members if member.name not in known)
        if names and cluster in other.brokers:
            yield EntryChange(change, "member", cluster, names)


def _only_in(own: OpenedTopology, other: OpenedTopology, change: Literal["added", "removed"]) -> Iterator[EntryChange]:
    brokers, links, keys = set(other.brokers), set(link_keys(other.topology)), link_keys(own.topology)
    if brokers.issuperset(own.brokers) and links.issuperset(keys):
        return
    entries = written_entries(own.loaded)
    for entry in entries.brokers:
        if names := tuple(own.brokers[index] for index in entry.members if own.brokers[index] not in brokers):
            yield EntryChange(change, "broker", entry.label, names)
    for entry in entries.links:
        if names := tuple(own.topology.links[index].id for index in entry.members if keys[index] not in links):
            yield EntryChange(change, "link", entry.label, names)
