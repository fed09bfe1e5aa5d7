"""Find the topics that stop or start reaching a client because a link changed, for ``momlint diff``.

`momlint.tools.diff.difference` finds the topics whose delivery to a broker differs. This module intersects them with
each client's *interests*: the topics that its settings name, or that its user may read. It then traces one example
message in both versions to find the line to report.

A *rewrite* is the renaming of a topic between two brokers. *Twins* are publishers with equivalent settings.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property
from typing import NamedTuple

from momlint.analysers.bridged.matching.patterns import Constrained
from momlint.analysers.bridged.model.form import Relay
from momlint.analysers.bridged.search.classes import Rewritten
from momlint.findings import Place
from momlint.findings.change_records import ChangedLine, ClientChange, ClientKind, TopicDescription
from momlint.findings.verdict import Standing
from momlint.model.facts.clients import ClientHop
from momlint.model.facts.stores import Location
from momlint.tools.diff.difference import Difference, SpreadChange
from momlint.tools.diff.edited_lines import EditedLines
from momlint.tools.diff.requirement_changes import RequirementVersion
from momlint.tools.flow.causes import explain
from momlint.tools.flow.client_topics import ClientInterest, ClientTopics, InterestIndex
from momlint.tools.flow.conditions import LinkConditions
from momlint.tools.flow.filters import FilterDescriber
from momlint.tools.flow.message import TracedMessage
from momlint.tools.flow.spread import TopicSpread
from momlint.tools.flow.topology import OpenedTopology

_NO_LINK = "no link forwards the messages"


class _Route(NamedTuple):
    """The lines that forward a message, or else the reason and the lines that stop it."""

    lines: Sequence[Location] = ()
    obstacle: str = ""
    #: The fault of a link on the route. It replaces `lines`.
    fault: ChangedLine | None = None


class Side:
    """One version of a topology. `renamed` maps the names of its brokers to their names in the new version."""

    def __init__(self, topology: OpenedTopology, relay: Relay, renamed: Mapping[str, str]) -> None:
        self.topology = topology
        self.relay = relay
        self.numbers = {renamed.get(name, name): number for number, name in enumerate(relay.names)}

    def location(self, place: Place) -> Location:
        """Return the location of an entry of the topology."""
        return self.topology.loaded.locate(place)[:2]

    def route(self, origin: str, node: str, topic: str) -> _Route:
        """Follow a message between two brokers, which this version may lack."""
        if origin not in self.numbers or node not in self.numbers:
            return _Route(obstacle=_NO_LINK)
        explanation = explain(TracedMessage(self.relay, self.numbers[origin], topic), self.numbers[node])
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
    """Compares the messages from other brokers that reach the clients of both versions. `changes` raises `TooLarge`."""

    def __init__(
        self,
        old: Side,
        new: Side,
        topics: ClientTopics,
        requirements: RequirementVersion,
        pairs: Sequence[tuple[ClientHop, ClientHop]],
    ) -> None:
        self._old, self._new, self._topics, self._requirements = old, new, topics, requirements
        self._lines = EditedLines(old.topology, new.topology)
        self._filters = FilterDescriber(new.relay.language)
        old_topics = ClientTopics(old.relay)
        current: list[ClientInterest] = []
        kept: list[ClientInterest] = []
        required = {end.name for topic in new.relay.topology.topics for end in topic.clients}
        for before, after in pairs:
            interests, former = topics.interests(after), old_topics.interests(before)
            if after.client in required:
                interests, former = [*interests, *topics.readable(after)], [*former, *old_topics.readable(before)]
            former_topics = {interest.topics for interest in former}
            current += interests
            kept += (interest for interest in interests if interest.topics in former_topics)
        self._current, self._kept = InterestIndex(current), InterestIndex(kept)
        self._has_interests = bool(current)
        self._causes: dict[tuple[str, str, str, ClientKind], tuple[str, ChangedLine]] = {}

    def changes(self, difference: Difference) -> Iterator[ClientChange]:
        """Yield the topics that each client no longer gets or newly gets, with the brokers that publish them."""
        if not self._has_interests:
            return
        for change in difference.spread_changes():
            for node in dict.fromkeys([*change.old.copies, *change.new.copies]):
                if change.old.copies.get(node, {}).keys() != change.new.copies.get(node, {}).keys():
                    yield from self._at_node(change, node)

    def _at_node(self, change: SpreadChange, destination: str) -> Iterator[ClientChange]:
        """Yield the topics that the clients at `destination` lose or gain through one `SpreadChange`."""
        first, *twins = change.origins
        if destination == first:
            return  # The original message is not a delivery that can be lost or gained.
        nodes = [destination]
        if twins and destination == twins[0]:
            # Twins are interchangeable, so the first origin gets the same messages from its twin.
            nodes.append(first)
        for node in nodes:
            sources = tuple(origin for origin in change.origins if origin != node)
            kinds: dict[ClientKind, tuple[InterestIndex, TopicSpread, TopicSpread]] = {
                "lost": (self._kept, change.old, change.new),
                "gained": (self._current, change.new, change.old),
            }
            for kind, (index, having, lacking) in kinds.items():
                for rewrite in having.rewrites(destination):
                    for interest in index.near(node, change.topics, rewrite):
                        for topics in self._only_by(change.topics, rewrite, lacking.rewrites(destination), interest):
                            yield self._change(kind, interest, self._filters.of_set(topics), rewrite, sources)

    def _only_by(
        self, published: Constrained, rewrite: Rewritten, others: Sequence[Rewritten], interest: ClientInterest
    ) -> list[Constrained]:
        """Return the published topics that meet an interest after `rewrite`, but after none of the `others`."""
        topics = None if rewrite in others else self._topics.published_as(published, rewrite, interest.topics)
        parts = [] if topics is None else [topics]
        for other in others:
            remaining: list[Constrained] = []
            for part in parts:
                remaining += self._without(part, self._topics.published_as(part, other, interest.topics))
            parts = remaining
        return parts

    def _without(self, topics: Constrained, subset: Constrained | None) -> list[Constrained]:
        if subset is None:
            return [topics]
        inside, outside = topics
        parts = [
            Constrained(inside, (*outside, constraint)) for constraint in subset.inside if constraint not in inside
        ]
        parts += (
            Constrained((*inside, constraint), outside) for constraint in subset.outside if constraint not in outside
        )
        return [part for part in parts if self._topics.sets.example(part) is not None]

    def _change(
        self,
        kind: ClientKind,
        interest: ClientInterest,
        published: TopicDescription,
        rewrite: Rewritten,
        sources: tuple[str, ...],
    ) -> ClientChange:
        language, hop = self._new.relay.language, interest.hop
        example = language.text((*rewrite.add, *language.tokens(published.example)[rewrite.cut :]))
        excluded = self._filters.renamed(TopicDescription(published.excluded, (), ""), rewrite)
        names = TopicDescription(
            self._filters.renamed(published, rewrite) if published.filters else (),
            excluded if published.excluded and not rewrite.is_fixed else (),
            example,
        )
        key = sources[0], interest.node, published.example, kind
        if key not in self._causes:
            self._causes[key] = self._cause(*key)
        reason, line = self._causes[key]
        is_breaking = kind == "lost" and interest.name is not None
        change = ClientChange(
            kind,
            breaking=is_breaking,
            client=hop.client,
            broker=hop.node,
            noun="topic",
            names=names,
            direction="reads",
            cause="link",
            reason=reason,
            line=line,
        )
        return self._requirements.attributed(change._replace(sources=sources), published)

    def _cause(self, origin: str, node: str, topic: str, kind: ClientKind) -> tuple[str, ChangedLine]:
        """Return the reason and the line of a changed delivery."""
        before, after = self._old.route(origin, node, topic), self._new.route(origin, node, topic)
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
        broker = self._new.relay.topology.brokers[self._new.numbers[node]]
        return self._lines.current(after.lines[0] if after.lines else self._new.location(broker.place))
