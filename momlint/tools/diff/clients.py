"""Finds each client of an old version in the new version, and collects what it gains and loses, for ``momlint diff``.

`ClientReview` pairs the old and new hops. `HopComparison` and `RightsComparison` compare the connection, the names and
the rights of one pair. A *name* is a topic, queue, exchange or group in the client's settings.

`DeliveryComparison` reports the topics that stop or start reaching a client because a link changed. The analyser finds
those topics. One example message is then explained in both versions, to find the line to report.
"""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from functools import cached_property, partial
from typing import NamedTuple, TypeAlias

from momlint.answers.bridged.clients import Clients
from momlint.answers.bridged.difference import VersionComparison
from momlint.answers.records import Explanation
from momlint.base.phrasing import listed
from momlint.findings import Place
from momlint.findings.change_records import (
    CLIENT_KINDS,
    ChangedLine,
    ClientCause,
    ClientChange,
    ClientKind,
    TopicDescription,
)
from momlint.findings.verdict import Condition, Standing
from momlint.model.facts.clients import (
    VERBS,
    ClientCondition,
    ClientGrant,
    ClientHop,
    ClientName,
    Direction,
    Filters,
    best_grant,
    obstacles,
    user_phrase,
)
from momlint.model.facts.stores import Location
from momlint.model.topology import Topology as ResolvedTopology
from momlint.tools.diff.edited_lines import EditedLines, line_of
from momlint.tools.diff.requirements import RequirementVersion
from momlint.tools.flow.conditions import LinkConditions
from momlint.tools.flow.topology import OpenedTopology

WorkingLinks: TypeAlias = Callable[[OpenedTopology], ResolvedTopology]

_DIRECTIONS: tuple[Direction, ...] = ("reads", "writes")

_NO_LINK = "no link forwards the messages"


class ClientReview:
    """Compares the clients of some old and new topologies that share brokers.

    `requirements` holds the results of ``check`` for the new version.
    """

    def __init__(
        self,
        olds: Sequence[OpenedTopology],
        news: Sequence[OpenedTopology],
        working: WorkingLinks,
        requirements: RequirementVersion,
    ) -> None:
        self._requirements = requirements
        self._olds, self._news, self._working = olds, news, working
        self._pairs: list[_Pair] = []

    def add(
        self,
        old: OpenedTopology,
        new: OpenedTopology,
        renamed: Mapping[str, str],
        comparison: VersionComparison,
    ) -> None:
        """Register two versions of a topology, with their comparison."""
        if hops := _matched_hops(old, new, renamed):
            self._pairs.append(_Pair(old, new, renamed, comparison, hops))

    def added(self) -> list[str]:
        """Return the clients that only the new version has."""
        return _unmatched_names(self._news, [after for pair in self._pairs for _, after in pair.hops])

    def removed(self) -> list[str]:
        """Return the clients that only the old version has."""
        return _unmatched_names(self._olds, [before for pair in self._pairs for before, _ in pair.hops])

    def unchecked(self) -> list[str]:
        """Return the clients of which the new version shows less than the old one."""
        return sorted({new.client for pair in self._pairs for old, new in pair.hops if is_no_longer_checked(old, new)})

    def changes(self) -> Iterator[ClientChange]:
        """Yield the changes of all clients. Raise `TooLarge`."""
        matched = {id(after) for pair in self._pairs for _, after in pair.hops}
        for topology in self._news:
            for hop in topology.topology.client_hops:
                if id(hop) not in matched:
                    yield from arrival(hop, partial(line_of, topology))
        for pair in self._pairs:
            yield from self._changes_in(pair)

    def _changes_in(self, pair: _Pair) -> Iterator[ClientChange]:
        old, new, renamed, declared, hops = pair
        rights, requirements = RightsComparison(declared.clients), self._requirements
        lines = EditedLines(old, new)
        for before, after in hops:
            old_node = renamed.get(before.node, before.node)
            comparison = HopComparison(before, after, old_node, rights, lines)
            yield from map(requirements.attributed, comparison.changes())
        if not (old.topology.links or new.topology.links):
            return
        old_working, new_working = self._working(old), self._working(new)
        working = declared
        if old_working is not old.topology or new_working is not new.topology:
            working = VersionComparison(old_working, new_working, renamed)
        staying = [(before, after) for before, after in hops if renamed.get(before.node) == after.node]
        yield from DeliveryComparison(old, new, declared, requirements).changes(working, staying)


class _Pair(NamedTuple):
    """Two versions of a bridged topology. `renamed` maps old broker names to new ones."""

    old: OpenedTopology
    new: OpenedTopology
    renamed: Mapping[str, str]
    comparison: VersionComparison
    hops: Sequence[tuple[ClientHop, ClientHop]]


def _matched_hops(
    old: OpenedTopology, new: OpenedTopology, renamed: Mapping[str, str]
) -> list[tuple[ClientHop, ClientHop]]:
    """Pair the old and the new hop of each client.

    Each hop has several keys, the most specific first. Each round pairs the remaining hops by the next key. The last
    key omits the qualifier that a client's name gets if another client has the same name.
    """

    def keys(topology: OpenedTopology, hop: ClientHop, node: str) -> tuple[Hashable, ...]:
        file = os.path.basename(line_of(topology, hop.location).file)
        names = frozenset((name.kind, name.name) for name in hop.names)
        unqualified = re.split(r"[.:]", hop.client.rpartition("/")[2])[0]
        same_broker = (hop.client, node, names), (hop.client, node, hop.user), (hop.client, node)
        return *same_broker, (hop.client, hop.protocol), (unqualified, node, file)

    olds = [(hop, keys(old, hop, renamed.get(hop.node, hop.node))) for hop in old.topology.client_hops]
    news = [(hop, keys(new, hop, hop.node)) for hop in new.topology.client_hops]
    pairs = []
    for rank in range(len(olds[0][1]) if olds else 0):
        waiting: dict[Hashable, list[ClientHop]] = defaultdict(list)
        for hop, hop_keys in reversed(olds):
            waiting[hop_keys[rank]].append(hop)
        pairs += [(waiting[hop_keys[rank]].pop(), hop) for hop, hop_keys in news if waiting[hop_keys[rank]]]
        taken = {id(hop) for pair in pairs for hop in pair}
        olds, news = ([entry for entry in side if id(entry[0]) not in taken] for side in (olds, news))
    return pairs


def _unmatched_names(topologies: Sequence[OpenedTopology], matched: Sequence[ClientHop]) -> list[str]:
    names = {hop.client for topology in topologies for hop in topology.topology.client_hops}
    return sorted(names - {hop.client for hop in matched})


def in_order(changes: Iterable[ClientChange]) -> list[ClientChange]:
    """Merge the changes that differ only in their sources. Put breaking changes first, and sort the rest by client."""
    sources: dict[ClientChange, set[str]] = defaultdict(set)
    for change in changes:
        sources[change._replace(sources=())].update(change.sources)
    # A client that both names a topic and may read it loses the topic once.
    breaking = {_subject(change) for change in sources if change.breaking}
    sources = {
        change: origins for change, origins in sources.items() if change.breaking or _subject(change) not in breaking
    }
    return sorted(
        (change._replace(sources=tuple(sorted(names))) for change, names in sources.items()),
        key=lambda change: (not change.breaking, change.client, CLIENT_KINDS.index(change.kind), change.names or ()),
    )


def _subject(change: ClientChange) -> Hashable:
    return change.kind, change.client, change.broker, change.noun, change.names, change.direction, change.line


def arrival(hop: ClientHop, line_of: Callable[[Location], ChangedLine]) -> Iterator[ClientChange]:
    """Yield the names that a new client gains, and those that it cannot use."""
    if broken := obstacles(hop, ""):
        yield from _of_connection("refused", hop, broken[0], line_of(broken[0].location or hop.location))
        return
    if not hop.node:
        return
    for name in _known(hop).values():
        if name.standing is Standing.BROKEN:
            yield _unusable(hop, name, line_of(name.location))
        else:
            yield _of_name(
                kind="gained",
                hop=hop,
                name=name,
                cause="name",
                reason="it is a new client of this broker",
                line=line_of(hop.location),
            )


def is_no_longer_checked(old: ClientHop, new: ClientHop) -> bool:
    """Return whether the new version hides names or rights of a client that the old version showed."""
    hidden_before, hidden_after = (sum(_is_hidden(hop, name) for name in hop.names) for hop in (old, new))
    was_checked = any(name.standing is Standing.MET for name in old.names)
    is_hidden = (was_checked and hidden_after > hidden_before) or (old.readable is not None and new.readable is None)
    return is_hidden and not obstacles(new, "")


def _is_hidden(hop: ClientHop, name: ClientName) -> bool:
    """Return whether a name or its rights are unknown. A filter that is only partly permitted is not."""
    has_known_rights = name.kind == "topic" and name.name is not None and hop.readable is not None
    return name.standing is Standing.ASSUMED and not has_known_rights


class HopComparison:
    """Compares the old and the new hop of one client. `old_node` is the new name of its old broker.

    A name or right that is unknown in the new version does not count as lost. `changes` raises `TooLarge`.
    """

    def __init__(
        self, old: ClientHop, new: ClientHop, old_node: str, rights: RightsComparison, lines: EditedLines
    ) -> None:
        self._old, self._new, self._old_node, self._rights, self._lines = old, new, old_node, rights, lines
        self._before, self._after = _known(old), _known(new)

    def changes(self) -> list[ClientChange]:
        """Return what the client gains and loses through its own settings and those of its broker."""
        old, new = self._old, self._new
        was_broken, is_broken = obstacles(old, ""), obstacles(new, "")
        if is_broken:
            if was_broken:
                return []
            old_hop = old._replace(client=new.client, node=self._old_node)
            return _of_connection("lost", old_hop, is_broken[0], self._breaking_line(is_broken[0]))
        if not new.node:
            return []
        if was_broken:
            return [*self._repaired(was_broken[0])]
        if self._old_node not in ("", new.node):
            return [*self._left(), *arrival(new, self._lines.current)]
        changes = [*self._name_changes()]
        changes += self._binding_changes()
        changes += self._topic_changes(changes)
        return [*changes, *self._grant_changes({change.line for change in changes})]

    def _breaking_line(self, condition: ClientCondition) -> ChangedLine:
        """Return the end of a broken connection that was edited, or else the line of the fault."""
        after = [condition.location or self._new.location, self._new.location]
        if condition.fault is not None:
            after += ((related.file, related.span) for related in condition.fault.related)
        before = [entry.location for entry in self._old.conditions if entry.location is not None]
        return self._lines.edited([self._old.location, *before], after) or self._lines.current(after[0])

    def _repaired(self, fault: ClientCondition) -> Iterator[ClientChange]:
        """Yield the changes of a client whose connection works again. `fault` is what broke it before."""
        new = self._new
        before, after = (
            [hop.location, *(entry.location for entry in hop.conditions if entry.location is not None)]
            for hop in (self._old, new)
        )
        line = self._lines.edited(before, after) or self._lines.current(new.location)
        reason = f"its {'login' if fault.condition is Condition.LOGIN else 'connection'} is no longer refused"
        names = _usable(new)
        yield from (
            _of_name(kind="gained", hop=new, name=name, cause="connection", reason=reason, line=line) for name in names
        )
        if not names:
            yield _connection_change("gained", new, reason, line, breaking=False)
        for key, name in self._after.items():
            was_refused = key in self._before and self._before[key].standing is Standing.BROKEN
            if name.standing is Standing.BROKEN and not was_refused:
                yield _unusable(new, name, self._lines.current(name.location))

    def _left(self) -> Iterator[ClientChange]:
        """Yield the names that a client loses at its old broker, because it now connects to another."""
        new = self._new
        old_hop, line = new._replace(node=self._old_node), self._lines.current(new.location)
        for name in _usable(self._old):
            yield _of_name(
                kind="lost",
                hop=old_hop,
                name=name,
                cause="connection",
                reason=f"it now connects to `{new.node}`",
                line=line,
            )

    def _name_changes(self) -> Iterator[ClientChange]:
        """Yield the changes for the names that were added to the client's settings, kept or removed."""
        old, new = self._old, self._new
        were_unknown, are_unknown = ({name.kind for name in hop.names if name.name is None} for hop in (old, new))
        added = [name for key, name in self._after.items() if key not in self._before]
        for name in added:
            if name.standing is Standing.BROKEN:
                yield _unusable(new, name, self._lines.current(name.location))
            elif name.kind not in were_unknown:
                line = self._lines.current(name.location)
                yield _of_name(
                    kind="gained", hop=new, name=name, cause="name", reason="the name is new in its settings", line=line
                )
        for key, old_name in self._before.items():
            if key in self._after:
                yield from self._standing_change(old_name, self._after[key])
            elif old_name.standing is not Standing.BROKEN and old_name.kind not in are_unknown:
                yield self._dropped(old_name, added)

    def _dropped(self, old_name: ClientName, added: Sequence[ClientName]) -> ClientChange:
        """Return the loss of a name. It is located at the name that replaces it, if there is one."""
        alike = [name for name in added if (name.kind, name.direction) == (old_name.kind, old_name.direction)]
        lines = {self._lines.current(name.location): name for name in alike}
        if len(lines) == 1:
            line = next(iter(lines))
        else:
            line = self._lines.former(old_name.location, (name.location for name in alike))
        reason = "its settings no longer have the name" if line.is_old else f"it names `{lines[line].name}` instead"
        return _of_name(kind="lost", hop=self._new, name=old_name, cause="name", reason=reason, line=line)

    def _standing_change(self, old_name: ClientName, name: ClientName) -> Iterator[ClientChange]:
        """Yield a change if a name in both versions becomes unusable, or usable again."""
        new = self._new
        is_lost = name.standing is Standing.BROKEN
        if is_lost == (old_name.standing is Standing.BROKEN):
            return
        if name.is_missing:
            reason, line = "it is not declared", self._lines.current(name.location)
            if old_name.declared_at is not None:
                reason, line = "it is no longer declared", self._lines.former(old_name.declared_at)
            yield _of_name(kind="lost", hop=new, name=name, cause="declaration", reason=reason, line=line)._replace(
                breaking=True
            )
        elif old_name.is_missing:
            if name.declared_at is not None:
                line = self._lines.current(name.declared_at)
                yield _of_name(
                    kind="gained", hop=new, name=name, cause="declaration", reason="it is now declared", line=line
                )
        elif is_lost or name.standing is Standing.MET:
            direction = (old_name if is_lost else name).likely_direction
            reason = self._right_reason(name.kind, direction, is_lost=is_lost)
            line = self._grant_line(name.kind, direction, name.name or "", is_lost=is_lost)
            change = _of_name(
                kind="lost" if is_lost else "gained", hop=new, name=name, cause="grant", reason=reason, line=line
            )
            yield change._replace(breaking=is_lost, direction=direction)

    def _binding_changes(self) -> Iterator[ClientChange]:
        """Yield the topics that no longer enter, or newly enter, a queue that the client reads in both versions."""
        new = self._new
        if new.is_observer:
            return
        for key, name in self._after.items():
            old_name = self._before.get(key, name).inlet
            # Skip a name that the client does not read, or whose bindings are unknown in either version.
            if old_name is None or name.inlet is None or name.direction == "writes" or name.may_read is False:
                continue
            before, after = self._rights.topics.entering(old_name), self._rights.topics.entering(name.inlet)
            kinds: dict[ClientKind, list[TopicDescription]] = {
                "lost": self._rights.topics.only_in(before, after),
                "gained": self._rights.topics.only_in(after, before),
            }
            for kind, sets in kinds.items():
                is_lost = kind == "lost"
                reason = f"the bindings of its queue `{name.name}` changed"
                for topics in sets:
                    binding = self._rights.topics.binding(old_name if is_lost else name.inlet, topics.example)
                    if binding is None:
                        line = self._lines.current(name.declared_at or name.location)
                    elif is_lost:
                        line = self._lines.former(binding, name.inlet.locations)
                    else:
                        line = self._lines.current(binding)
                    yield ClientChange(
                        kind,
                        breaking=is_lost,
                        client=new.client,
                        broker=new.node,
                        noun="topic",
                        names=topics,
                        direction="reads",
                        cause="binding",
                        reason=reason,
                        line=line,
                    )

    def _topic_changes(self, reported: Sequence[ClientChange]) -> list[ClientChange]:
        """Return the topics that the user may newly or no longer read or write, unless `reported` has them."""
        old, new = self._old, self._new
        # An AMQP user has rights on queues and exchanges, whose topics can change while the rights stay.
        has_same_grants = old.user == new.user and not any(self._rights.changed_grants(old.grants, new.grants))
        is_indirect = new.protocol_facts.has_exchanges and has_same_grants
        if new.is_observer or (is_indirect and any(change.cause == "declaration" for change in reported)):
            return []
        known = {
            (change.kind, change.names, direction)
            for change in reported
            for direction in _directions_of(change.direction)
        }
        changes: list[ClientChange] = []
        versions = ((old.readable, new.readable), (old.writable, new.writable))
        for direction, (before, after) in zip(_DIRECTIONS, versions, strict=True):
            if before is None or after is None:
                continue
            kinds: dict[ClientKind, list[TopicDescription]] = {
                "lost": self._rights.only_in(before, after),
                "gained": self._rights.only_in(after, before),
            }
            for kind, sets in kinds.items():
                unreported = (topics for topics in sets if (kind, topics, direction) not in known)
                changes += (self._right_change(kind, direction, topics) for topics in unreported)
        if is_indirect:
            reason = "the objects that its user may use changed"
            return [change._replace(cause="binding", reason=reason) for change in changes]
        return changes

    def _right_change(self, kind: ClientKind, direction: Direction, topics: TopicDescription) -> ClientChange:
        new, is_lost = self._new, kind == "lost"
        reason = self._right_reason("topic", direction, is_lost=is_lost)
        line = self._grant_line("topic", direction, topics.example, is_lost=is_lost)
        is_breaking = is_lost and self._names_part_of(topics, direction)
        return ClientChange(
            kind,
            breaking=is_breaking,
            client=new.client,
            broker=new.node,
            noun="topic",
            names=topics,
            direction=direction,
            cause="grant",
            reason=reason,
            line=line,
        )

    def _names_part_of(self, topics: TopicDescription, direction: Direction) -> bool:
        """Return whether a filter of the client matches some topics, while its other topics still work."""
        clients = self._rights.topics
        for interest in clients.named(self._new, direction):
            name = interest.name
            is_assumed = name is not None and name.kind == "topic" and name.standing is Standing.ASSUMED
            if is_assumed and clients.overlaps(interest, topics):
                return True
        return False

    def _grant_changes(self, explained: set[ChangedLine]) -> Iterator[ClientChange]:
        """Yield the changed grants on groups, queues and exchanges, whose patterns only the product can compare."""
        new = self._new
        if not (self._old.grants and new.grants):
            return
        removed, added = self._rights.changed_grants(self._old.grants, new.grants)
        changed: dict[tuple[str, Direction], tuple[list[str], list[str]]] = defaultdict(lambda: ([], []))
        for side, grants in enumerate((removed, added)):
            for grant in grants:
                if grant.kind != "topic" and not grant.denies:
                    changed[grant.kind, grant.direction][side].append(grant.pattern)
        for (noun, direction), (before, after) in changed.items():
            # A grant that vanishes without a successor may only have become unknown.
            line = self._grant_line(noun, direction, after[0], is_lost=False) if after else None
            if line is None or line in explained:
                continue
            reason = self._right_reason(noun, direction, is_lost=False)
            if before:
                reason = f"{_right_phrase(noun, direction)} was on {listed(before)}"
            kind: ClientKind = "regranted" if before else "gained"
            names = TopicDescription(tuple(after), (), after[0])
            yield ClientChange(
                kind,
                breaking=False,
                client=new.client,
                broker=new.node,
                noun=noun,
                names=names,
                direction=direction,
                cause="grant",
                reason=reason,
                line=line,
            )

    def _right_reason(self, noun: str, direction: Direction, *, is_lost: bool) -> str:
        old, new = self._old, self._new
        right = _right_phrase(noun, direction)
        if old.user and new.user and old.user != new.user:
            return f"it now logs in as `{new.user}`, who {'lacks' if is_lost else 'has'} {right}"
        return f"{user_phrase(new)} {'no longer' if is_lost else 'now'} has {right}"

    def _grant_line(self, noun: str, direction: Direction, name: str, *, is_lost: bool) -> ChangedLine:
        """Return the line that gives or takes a right. It is in the old version if a grant was deleted."""
        old, new = self._old, self._new
        if old.user != new.user:
            return self._lines.current(new.user_at or new.location)
        key = id(old.grants), id(new.grants), noun, direction, name, is_lost
        if key not in self._rights.grant_lines:
            self._rights.grant_lines[key] = self._changed_grant(noun, direction, name, is_lost=is_lost)
        return self._rights.grant_lines[key] or self._indirect_line()

    def _changed_grant(self, noun: str, direction: Direction, name: str, *, is_lost: bool) -> ChangedLine | None:
        """Return the line of the added or removed grant that explains a changed right, or None.

        A new denial or a removed permission explains a lost right. The opposite changes explain a gained right.
        """
        old, new = self._old, self._new
        nouns = ("topic", "queue", "exchange") if noun == "topic" else (noun,)
        removed, added = (
            [grant for grant in grants if grant.kind in nouns and grant.direction in _directions_of(direction)]
            for grants in self._rights.changed_grants(old.grants, new.grants)
        )
        causes = [grant for grant in added if grant.denies == is_lost]
        causes += (grant for grant in removed if grant.denies != is_lost)
        cause = best_grant(causes, name)
        if cause is None:
            return None
        if cause in added:
            return self._lines.current(cause.location)
        successors = [*added, *(grant for grant in new.grants if grant.pattern == cause.pattern)]
        return self._lines.former(cause.location, [grant.location for grant in successors])

    def _indirect_line(self) -> ChangedLine:
        """Return the line behind a right that changed although the user's grants did not, or are not listed."""
        old, new = self._old, self._new
        # Without an old broker or any listed grants, report where the grants or else the client are declared.
        if not old.node or (new.grants_at is not None and not (old.grants or new.grants)):
            return self._lines.current(new.grants_at or new.location)
        edited = self._lines.edited(*([] if hop.grants_at is None else [hop.grants_at] for hop in (old, new)))
        return edited or self._lines.of_broker(old.node, new.node)


class RightsComparison:
    """Compares the rights of users. The clients of one user share the results. The methods raise `TooLarge`."""

    def __init__(self, topics: Clients) -> None:
        self.topics = topics
        # The keys are identities, because hashing thousands of grants for each client takes quadratic time.
        self.grant_lines: dict[Hashable, ChangedLine | None] = {}
        self._only_in: dict[tuple[int, int], list[TopicDescription]] = {}
        self._changed: dict[tuple[int, int], tuple[list[ClientGrant], list[ClientGrant]]] = {}

    def only_in(self, first: Filters, second: Filters) -> list[TopicDescription]:
        """Return the cached `Clients.only_in`. The cache uses object identity, so the filters must belong to a hop."""
        key = id(first), id(second)
        if key not in self._only_in:
            self._only_in[key] = self.topics.only_in(first, second)
        return self._only_in[key]

    def changed_grants(
        self, old: Sequence[ClientGrant], new: Sequence[ClientGrant]
    ) -> tuple[list[ClientGrant], list[ClientGrant]]:
        """Return the grants that only the old version has, and those that only the new version has."""
        key = id(old), id(new)
        if key not in self._changed:
            self._changed[key] = _without(old, new), _without(new, old)
        return self._changed[key]


def _without(grants: Iterable[ClientGrant], others: Iterable[ClientGrant]) -> list[ClientGrant]:
    rights = {(grant.kind, grant.direction, grant.pattern, grant.denies) for grant in others}
    return [grant for grant in grants if (grant.kind, grant.direction, grant.pattern, grant.denies) not in rights]


def _known(hop: ClientHop) -> dict[tuple[str, str, Direction], ClientName]:
    """Return the names whose values are known, by kind, value and direction."""
    return {(name.kind, name.name, name.direction): name for name in reversed(hop.names) if name.name is not None}


def _usable(hop: ClientHop) -> list[ClientName]:
    """Return the topics, queues and exchanges that a client has if it connects."""
    return [name for name in _known(hop).values() if name.kind != "group" and name.standing is not Standing.BROKEN]


def _directions_of(direction: str) -> Sequence[str]:
    return [direction] if direction else _DIRECTIONS


def _right_phrase(noun: str, direction: Direction) -> str:
    if noun == "group":
        return "the right to join"
    return f"the right to {VERBS[direction] if direction else 'read or write'}"


def _of_name(
    kind: ClientKind, hop: ClientHop, name: ClientName, cause: ClientCause, reason: str, line: ChangedLine
) -> ClientChange:
    names = TopicDescription((name.name or "",), (), name.name or "")
    return ClientChange(
        kind,
        breaking=False,
        client=hop.client,
        broker=hop.node,
        noun=name.kind,
        names=names,
        direction=name.likely_direction,
        cause=cause,
        reason=reason,
        line=line,
    )


def _unusable(hop: ClientHop, name: ClientName, line: ChangedLine) -> ClientChange:
    """Return the change for a name that a client newly has, but cannot use."""
    why = f"{user_phrase(hop)} lacks {_right_phrase(name.kind, name.direction)}"
    reason = f"the name is new, and {'nothing declares it' if name.is_missing else why}"
    change = _of_name(kind="refused", hop=hop, name=name, cause="name", reason=reason, line=line)
    return change._replace(breaking=True)


def _of_connection(
    kind: ClientKind, old_hop: ClientHop, fault: ClientCondition, line: ChangedLine
) -> list[ClientChange]:
    """Return a change for each name of `old_hop` that a broken connection makes unusable.

    If the hop has no usable names, return one change for the connection itself.
    """
    reason = f"it cannot {'log in' if fault.condition is Condition.LOGIN else 'connect'}, as {fault.reason}"
    changes = [
        _of_name(kind, hop=old_hop, name=name, cause="connection", reason=reason, line=line)._replace(breaking=True)
        for name in _usable(old_hop)
    ]
    return changes or [_connection_change(kind, old_hop, reason, line, breaking=True)]


def _connection_change(
    kind: ClientKind, hop: ClientHop, reason: str, line: ChangedLine, *, breaking: bool
) -> ClientChange:
    return ClientChange(
        kind,
        breaking,
        hop.client,
        hop.node,
        noun="connection",
        names=None,
        direction="",
        cause="connection",
        reason=reason,
        line=line,
    )


class _Route(NamedTuple):
    """The lines that forward a message, or else the reason and the lines that stop it."""

    lines: Sequence[Location] = ()
    obstacle: str = ""
    #: The fault of a link on the route. It replaces `lines`.
    fault: ChangedLine | None = None


class _Side:
    """One version of a topology."""

    def __init__(self, topology: OpenedTopology) -> None:
        self.topology = topology

    def location(self, place: Place) -> Location:
        """Return the location of an entry of the topology."""
        return self.topology.loaded.locate(place)[:2]

    def route(self, explanation: Explanation | None) -> _Route:
        """Locate the explanation of a delivery. There is none if this version lacks one of the two brokers."""
        if explanation is None:
            return _Route(obstacle=_NO_LINK)
        lines = [self.location(crossing.place) for crossing in explanation.crossings]
        for crossing in explanation.crossings:
            for entry in self._conditions.of(crossing.link):
                if entry.standing is Standing.BROKEN:
                    fault = ChangedLine(entry.file, entry.line) if entry.file else None
                    return _Route(lines, f"a link does not work, because {entry.reason}", fault)
        if explanation.path:
            return _Route(lines)
        causes = explanation.lines
        return _Route([self.location(cause.place) for cause in causes], causes[0].reason if causes else _NO_LINK)

    @cached_property
    def _conditions(self) -> LinkConditions:
        return LinkConditions(self.topology.opened, self.topology.loaded)


class DeliveryComparison:
    """Explains the changed deliveries with the links that two versions declare. `changes` raises `TooLarge`."""

    def __init__(
        self, old: OpenedTopology, new: OpenedTopology, declared: VersionComparison, requirements: RequirementVersion
    ) -> None:
        self._old, self._new, self._declared, self._requirements = _Side(old), _Side(new), declared, requirements
        self._lines = EditedLines(old, new)
        self._causes: dict[tuple[str, str, str, ClientKind], tuple[str, ChangedLine]] = {}

    def changes(
        self, working: VersionComparison, pairs: Sequence[tuple[ClientHop, ClientHop]]
    ) -> Iterator[ClientChange]:
        """Yield the topics that each client no longer gets or newly gets over the `working` links."""
        for kind, hop, node, is_named, published, names, sources in working.at_clients(pairs):
            key = sources[0], node, published.example, kind
            if key not in self._causes:
                self._causes[key] = self._cause(*key)
            reason, line = self._causes[key]
            change = ClientChange(
                kind,
                breaking=kind == "lost" and is_named,
                client=hop.client,
                broker=hop.node,
                noun="topic",
                names=names,
                direction="reads",
                cause="link",
                reason=reason,
                line=line,
            )
            yield self._requirements.attributed(change._replace(sources=sources), published)

    def _cause(self, origin: str, node: str, topic: str, kind: ClientKind) -> tuple[str, ChangedLine]:
        """Return the reason and the line of a changed delivery."""
        before = self._old.route(self._declared.explained(origin, node, topic, is_old=True))
        after = self._new.route(self._declared.explained(origin, node, topic, is_old=False))
        if kind == "gained":
            return "a link now forwards the messages", self._edited_line(before, after, node)
        reason = after.obstacle or "the messages arrive under another name"
        if after.fault is not None:
            return reason, self._lines.only_edit or after.fault
        return self._lines.new_fault(before.lines) or (reason, self._edited_line(before, after, node))

    def _edited_line(self, before: _Route, after: _Route, node: str) -> ChangedLine:
        """Return a line of either route that the other version lacks, or else any line that decides the delivery."""
        if edited := self._lines.edited(before.lines, after.lines) or self._lines.only_edit:
            return edited
        if before.lines and not after.lines:
            return self._lines.former(before.lines[0])
        broker = self._new.topology.topology.brokers[self._new.topology.brokers.index(node)]
        return self._lines.current(after.lines[0] if after.lines else self._new.location(broker.place))
