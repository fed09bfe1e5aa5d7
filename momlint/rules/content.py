"""Checks the requirements of a topology whose links select messages by their content, instead of by their topic.

The reader of the product has already reported the faults of single links. This analyser checks whole routes: for each
entry of ``topics``, `momlint.prove.content` decides whether a message gets from each publisher to each subscriber, and
to no broker in ``never``.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator
from typing import NamedTuple

from momlint.base.clock import limited
from momlint.base.errors import ReplayError
from momlint.base.phrasing import phrase, reason_of
from momlint.findings import Draft, Place, Problem, Proof, ProvedStatement, RelatedDraft, Summary
from momlint.findings.verdict import Property
from momlint.model.network.content import ContentNetwork, Example, Path, passage_of
from momlint.model.network.locations import At
from momlint.model.network.model import Cause
from momlint.model.network.network import Link
from momlint.model.topology.load import LoadedTopology
from momlint.model.topology.resolved import RequiredMessage, Topic
from momlint.prove.conclusions import Ledger
from momlint.prove.content import (
    Arrives,
    NeedsMessage,
    RouteFault,
    Stopped,
    TooLong,
    Uncertain,
    forbidden_route,
    required_route,
)
from momlint.rules.interface import Outcome, Request, verdicts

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

#: How many other filters a finding names, if the message misses them as narrowly.
_MAX_RIVALS = 5


class ContentAnalysis:
    """Implements `momlint.rules.interface.Analysis`."""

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

        def check_all() -> bool:
            for topic in self._topology.topics:
                findings.extend(self._check(topic))  # A time limit loses no finding that was yielded.
            return True

        if not limited(seconds, check_all):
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


class Breach(NamedTuple):
    """The finding for a route that is violated or undecided. If it is undecided, `unchecked` gives the reason."""

    draft: Draft
    unchecked: str = ""
    #: Whether the input lacks something that would decide it.
    is_gap: bool = False


class RouteCheck:
    """Words the result for the route of `topic` from `source` to `goal`. `place` is where the requirement names it."""

    def __init__(self, network: ContentNetwork, topic: Topic, source: str, goal: str, place: Place) -> None:
        self._network, self._topic, self._source, self._goal, self._place = network, topic, source, goal, place
        self._route = {"key": topic.name, "source": source, "broker": goal}

    def required(self) -> Breach | None:
        """Return why the route may not deliver, or None if it does."""
        return self._breach(required_route(self._network, self._topic, self._source, self._goal))

    def forbidden(self) -> Breach | None:
        """Return why the route may deliver, or None if it does not."""
        return self._breach(forbidden_route(self._network, self._topic, self._source, self._goal))

    def _breach(self, fault: RouteFault | None) -> Breach | None:
        message = self._topic.message
        match fault:
            case None:
                return None
            case Stopped(obstacles):
                return self._nothing_arrives(obstacles) if message is None else self._message_lost(message, obstacles)
            case TooLong(path):
                return self._too_long(path)
            case Arrives(path, example):
                return self._message_arrives(path) if example is None else self._example_arrives(path, example)
            case NeedsMessage(path, example):
                return self._not_stated(path, example)
            case Uncertain(path):
                if message is None:
                    return self._unknown(phrase("arrival-unknown", **self._route), path)
                return self._unknown(phrase("stated-message-unknown", **self._route), path)

    def _example_arrives(self, path: Path, example: Example) -> Breach:
        help_ = f"narrow a filter on the path, so that it stops a message such as {example.message}"
        message = phrase("message-arrives", **self._route)
        return Breach(Draft("MOM819", self._place, message, help_, related=self._steps(path), data=self._route))

    def _message_lost(self, message: RequiredMessage, obstacles: list[tuple[Link, Cause]]) -> Breach:
        """Return MOM803 at the first obstacle to the requirement's `message`."""
        if not obstacles:
            text = phrase("stated-message-lost", **self._route, why=phrase("no-declared-path"))
            return Breach(Draft("MOM803", self._place, text, "add a link, or remove the requirement", data=self._route))
        (link, cause), *others = obstacles
        text = phrase("stated-message-lost", **self._route, why=cause.reason)
        is_filter = reason_of(cause.reason) == "filter-rejects-fields"
        help_ = "widen the filter, or correct the requirement's `message`" if is_filter else "correct this link"
        related = [RelatedDraft(self._place, "required here"), *self._causes(others)]
        if is_filter:
            rivals = self._network.filters_as_close(link, message.value) if link.tail == self._source else []
            related += self._causes(rivals[:_MAX_RIVALS])
        place, label = self._setting(link, cause.at), f"the message stops between {link.tail} and {link.head}"
        return Breach(
            Draft("MOM803", place, text, help_, related=related, label=label, data=self._route, anchor=self._place)
        )

    def _message_arrives(self, path: Path) -> Breach:
        *before, link = path
        if filter_ := passage_of(link).filter:
            at, help_ = filter_, "narrow this filter, or an earlier one on the path"
        else:
            at, help_ = link.route.at, "add a filter on the path, or remove the link"
        text = phrase("stated-message-arrives", **self._route)
        related = [RelatedDraft(self._place, "forbidden here"), *self._steps(tuple(before))]
        place, label = self._setting(link, at), f"{link.tail} forwards the message to {link.head}"
        return Breach(
            Draft("MOM819", place, text, help_, related=related, label=label, data=self._route, anchor=self._place)
        )

    def _nothing_arrives(self, obstacles: list[tuple[Link, Cause]]) -> Breach:
        why = obstacles[0][1].reason if obstacles else phrase("no-declared-path")
        help_ = "correct the link that stops it" if obstacles else "add a link, or remove the requirement"
        message = phrase("no-message-arrives", **self._route, why=why)
        return Breach(Draft("MOM803", self._place, message, help_, related=self._causes(obstacles), data=self._route))

    def _too_long(self, path: Path) -> Breach:
        message = phrase("path-too-long", **self._route, hops=len(path), limit=self._topic.max_hops)
        help_ = "add a direct link, or raise `max_hops`"
        return Breach(Draft("MOM602", self._place, message, help_, steps=self._steps(path), data=self._route))

    def _not_stated(self, path: Path, example: Example) -> Breach:
        """Report that the route delivers only some messages, so the requirement must specify its `message`."""
        filters = [(link, at) for link in path if (at := passage_of(link).filter)]
        related = [RelatedDraft(self._setting(link, at), "the filter") for link, at in filters]
        help_ = f"state the message with your own values, for example `message: {self._suggestion(path, example)}`"
        message = phrase("message-not-stated", **self._route)
        draft = Draft("MOM816", self._topic.place.key, message, help_, related=related, data=self._route)
        return Breach(draft, "a filter lies on its path, and it states no `message`")

    def _suggestion(self, path: Path, example: Example) -> str:
        """Return a message for the requirement. A key that is only a label usually names a value of the filter."""
        selection, key = self._network.selection, self._topic.name
        if selection.has_topics(path[0]):
            return example.message
        named = (sample.message for sample in selection.samples(path[0]) if key in (sample.label, *sample.values))
        return next(named, "") or selection.message_with(path[0], key) or example.message

    def _unknown(self, message: str, path: Path) -> Breach:
        help_ = "`momlint why` shows the links that it depends on"
        draft = Draft("MOM816", self._place, message, help_, related=self._steps(path), data=self._route)
        return Breach(draft, "it is unknown whether a message can pass its links", is_gap=True)

    def _steps(self, path: Path) -> list[RelatedDraft]:
        return [
            RelatedDraft(self._setting(link, link.route.at), f"{link.tail} forwards to {link.head}") for link in path
        ]

    def _causes(self, obstacles: list[tuple[Link, Cause]]) -> list[RelatedDraft]:
        return [RelatedDraft(self._setting(link, cause.at), cause.reason) for link, cause in obstacles]

    def _setting(self, link: Link, at: At) -> Place:
        return self._topic.place.at_setting((link.owner.file_of(at), at.span))
