"""Checks the requirements of a topology whose links select messages by their content, instead of by their topic.

The reader of the product has already reported the faults of single links. This analyser checks whole routes: for each
entry of ``topics``, `content_routes` decides whether a message gets from each publisher to each subscriber, and to no
broker in ``never``.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator

from momlint.analysers.content_routes import Breach, RouteCheck
from momlint.analysers.interface import Outcome, Request, verdicts
from momlint.analysers.ledger import Ledger
from momlint.base.clock import limited
from momlint.base.errors import ReplayError
from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place, Problem, Proof, ProvedStatement, Summary
from momlint.findings.verdict import Property
from momlint.model.topology.load import LoadedTopology
from momlint.model.topology.resolved import Topic

_SECONDS = 60.0
_REQUIRED = ProvedStatement("required route can deliver a message", "required routes can deliver a message")
_FORBIDDEN = ProvedStatement("forbidden route carries no message", "forbidden routes carry no message")
_DELIVERED = ProvedStatement("required route delivers its message", "required routes deliver their messages")
_WITHHELD = ProvedStatement("forbidden route stops its message", "forbidden routes stop their messages")
_PROPERTIES = {
    _REQUIRED: Property.DELIVERY,
    _DELIVERED: Property.DELIVERY,
    _FORBIDDEN: Property.FORBIDDEN_DELIVERY,
    _WITHHELD: Property.FORBIDDEN_DELIVERY,
}
_UNSUPPORTED_SECTIONS = ("specs", "failures", "subscriptions", "publications")


class ContentAnalysis:
    """Implements `momlint.analysers.interface.Analysis`."""

    def __init__(self, loaded: LoadedTopology, request: Request) -> None:
        network = loaded.content
        assert loaded.topology is not None
        assert network is not None
        self._loaded, self._topology, self._request, self._network = loaded, loaded.topology, request, network
        self._names = [broker.id for broker in self._topology.brokers]
        self._ledger = Ledger()
        self._claims: Counter[ProvedStatement] = Counter()
        self._gaps: list[Problem] = []
        self._undecided: list[tuple[str, str]] = []
        self._disagreements: list[tuple[str, str]] = []

    def drafts(self) -> Iterator[Draft]:
        """Yield the findings of the selected rules."""
        seconds = self._request.timeout or _SECONDS
        findings: list[Draft] = []
        if not limited(seconds, lambda: self._check_all(findings)):
            self._undecided.append((phrase("requirement-check"), phrase("search-timeout", seconds=seconds)))
            self._ledger.leave_undecided(phrase("search-timeout", seconds=seconds))
        for policy in self._request.policies:
            if self._request.selects(policy.code) and policy.speaks_of(self._topology.topics):
                subject = phrase("whether-rule-holds", code=policy.code, rule=policy.rule.id)
                self._undecided.append((subject, phrase("routes-by-content")))
        for draft in self._unsupported():
            self._gaps.append(self._loaded.problem(draft))
            yield draft
        yield from findings

    def disagreed(self, code: str, error: ReplayError) -> None:
        """Record an engine disagreement for `outcome` to report."""
        self._disagreements.append((phrase("rule-result", code=code), str(error)))

    def outcome(self, found: Collection[str]) -> Outcome:
        """Return the summary counts and the claims."""
        del found
        topology = self._topology
        self_links = len(self._network.declared_links) - len(self._network.links)
        summary = Summary(
            brokers=len(topology.brokers),
            links=len(topology.links) + self_links,
            topics=len(topology.topics),
            undecided=len(self._undecided),
        )
        proof = Proof(
            claims=self._claims,
            checked=frozenset(_PROPERTIES[claim] for claim in self._claims),
            gaps=tuple(self._gaps),
            requirements=self._ledger.records(self._loaded),
        )
        advice = "raise the time limit with `--timeout`, or narrow the requirement"
        return Outcome(summary, proof, verdicts(topology.place, self._undecided, self._disagreements, advice))

    def _unsupported(self) -> Iterator[Draft]:
        """Yield MOM102 for each section or key that does not apply to such links."""
        sections = self._topology.section_places
        keys = [(key, sections[key]) for key in _UNSUPPORTED_SECTIONS if key in sections]
        if "failures" in sections:
            self._ledger.leave_unchecked("`failures` does not apply to links that select by content")
        for topic in self._topology.topics:
            stated = {
                "arrives_as": topic.arrives_as,
                "durable": topic.durable,
                "duplicates": topic.allows_duplicates,
                "queue": topic.queues,
                "max_latency_ms": topic.has_latency_budget,
                "tolerate": topic.tolerate,
            }
            stated["topic"] = topic.stated_filter
            for key in (key for key, value in stated.items() if value):
                keys.append((key, topic.place.key))
                self._ledger.leave_unchecked(f"`{key}` does not apply to links that select by content", [topic.name])
        for key, place in keys:
            message = phrase("idle-key", key=key, why=phrase("routes-by-content"))
            yield Draft("MOM102", place, message, f"remove `{key}`")

    def _check_all(self, findings: list[Draft]) -> bool:
        """Add each finding to `findings` at once, so that a time limit does not lose it. Return True."""
        for topic in self._topology.topics:
            findings.extend(self._check(topic))
        return True

    def _check(self, topic: Topic) -> Iterator[Draft]:
        """Yield the findings for one requirement, and record each as violated or unchecked in the ledger."""
        if len(topic.publishers) == 1 and topic.subscribers == topic.publishers:
            self._ledger.leave_unchecked("its publisher is its only subscriber", [topic.name])
        if topic.message is not None and not topic.message.is_usable:
            return
        stops: set[tuple[str, Place]] = set()
        for breach in self._breaches(topic):
            # One filter can keep a message from many subscribers.
            if breach.draft.anchor is not None and (breach.draft.code, breach.draft.place) in stops:
                continue
            stops.add((breach.draft.code, breach.draft.place))
            if breach.unchecked:
                self._ledger.leave_unchecked(breach.unchecked, [topic.name])
            else:
                self._ledger.violate(breach.draft.code, [topic.name])
            if breach.is_gap:
                self._gaps.append(self._loaded.problem(breach.draft))
            yield breach.draft

    def _breaches(self, topic: Topic) -> Iterator[Breach]:
        """Yield the routes of a requirement that do not hold, and count the others as proved."""
        for source in (self._names[publisher] for publisher in topic.publishers):
            if breach := self._unpublishable(topic, source):
                yield breach
                continue
            routes = [(broker, place, _REQUIRED) for broker, place in topic.subscriber_places()]
            routes += ((broker, topic.place.key, _FORBIDDEN) for broker in topic.never)
            for broker, place, claim in routes:
                if self._names[broker] == source:
                    continue
                check = RouteCheck(self._network, topic, source, self._names[broker], place)
                breach = check.required() if claim is _REQUIRED else check.forbidden()
                if breach:
                    yield breach
                elif claim is _REQUIRED and topic.message is not None:
                    self._claims[_DELIVERED] += 1
                elif topic.message is not None:
                    self._claims[_WITHHELD] += 1
                else:
                    self._claims[claim] += 1

    def _unpublishable(self, topic: Topic, source: str) -> Breach | None:
        """Return the error if the `message` of a requirement cannot be published at `source`, or None."""
        links = self._network.outgoing.get(source)
        if topic.message is None or not links:
            return None
        reason = self._network.selection.mistake(links[0], topic.message.value)
        if not reason:
            return None
        message = phrase("message-not-publishable", key=topic.name, source=source, why=reason)
        draft = Draft("MOM102", topic.message.place, message, "write the message as `momlint trace --message` reads it")
        return Breach(draft, "its message cannot be published", is_gap=True)
