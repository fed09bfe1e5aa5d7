"""Report the topics that stop or start reaching a client because a link changed, for ``momlint diff``.

The analyser finds the topics. This module explains one example message in both versions, to find the line to report.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import cached_property
from typing import NamedTuple

from momlint.answers.bridged.difference import VersionComparison
from momlint.answers.records import Explanation
from momlint.findings import Place
from momlint.findings.change_records import ChangedLine, ClientChange, ClientKind
from momlint.findings.verdict import Standing
from momlint.model.facts.clients import ClientHop
from momlint.model.facts.stores import Location
from momlint.tools.diff.edited_lines import EditedLines
from momlint.tools.diff.requirement_changes import RequirementVersion
from momlint.tools.flow.conditions import LinkConditions
from momlint.tools.flow.topology import OpenedTopology

_NO_LINK = "no link forwards the messages"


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
