"""Turns a counterexample of the bounded check into a finding with a trace and a suggested fix."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from momlint.analysers.sites.world import CLIENT
from momlint.base.phrasing import listed, phrase
from momlint.findings import Draft, Place, RelatedDraft, Witness
from momlint.model.topology.places import delivery_places

if TYPE_CHECKING:
    from momlint.analysers.sites.queries import FailoverCheck, FailoverViolation

_HELP = {
    "counters": "add `counters` to `replicate`",
    "subscriptions": "add `subscriptions` to `replicate`",
    "seen": "add `seen` to `replicate`, so that a standby recognises duplicates by publisher and number",
    "acknowledge": "use `acknowledge: after-forwarding`",
    "retransmit": "use `retransmit: true`",
}
_UNSAFE_SETTINGS = {
    "acknowledge": "with `acknowledge: before-forwarding`",
    "retransmit": "with `retransmit: false`",
}
_ENTRY = {"counters": "replicate", "subscriptions": "replicate", "seen": "replicate"}


def drafts(case: FailoverCheck, code: str) -> Iterator[Draft]:
    """Yield the findings of the bounded check for one rule."""
    for violation in case.violations():
        if violation.code == code:
            yield _FindingBuilder(case, violation).draft()


def describe_causes(causes: tuple[str, ...]) -> str:
    """Describe the settings that cause a fault, with a leading space. Return an empty string if there are none."""
    unreplicated = [cause for cause in causes if cause in _ENTRY]
    clauses = [f" {_UNSAFE_SETTINGS[cause]}" for cause in causes if cause in _UNSAFE_SETTINGS]
    if not unreplicated:
        return " and".join(clauses)
    others = "".join(" and" + clause for clause in clauses)
    return phrase(
        "not-replicated",
        names=listed(unreplicated),
        others=others,
        count=len(unreplicated),
        entries=tuple(unreplicated),
    )


class _FindingBuilder:
    def __init__(self, case: FailoverCheck, violation: FailoverViolation) -> None:
        design = case.design
        assert design.sites is not None
        assert design.settings is not None
        self.case, self.violation, self.settings = case, violation, design.settings
        self.sites = design.sites
        self.clients = design.clients or ()
        self.trace = violation.trace
        self.publishers = list(dict.fromkeys(publisher for publisher, _ in self.trace.script))

    def draft(self) -> Draft:
        """Build the finding, located at the setting that causes the fault or else in the `delivery` section."""
        violation = self.violation
        causes = violation.causes
        place = self._place(causes[0]) if causes else delivery_places.value(self.settings.place, "order")
        names = [self.event(event) for event in self.trace.events]
        affected = [self.clients[subscriber] for subscriber in self.trace.subscribers]
        return Draft(
            violation.code,
            place,
            phrase("failover-fault", summary=self._summary(), causes=describe_causes(causes)),
            help=", and ".join(_HELP[cause] for cause in causes),
            witness=Witness(trace=(*self._lines(), self._end())),
            label=self.case.within(),
            related=self._related(affected[0].place),
            data={
                "events": tuple(names),
                "subscribers": tuple(client.name for client in affected),
                "causes": causes,
                "fault": self.trace.fault,
                **{f"bound_{name}": most for name, most in self.case.bound._asdict().items()},
            },
            about=[frozenset({("safeguard", cause)}) for cause in causes],
        )

    def _place(self, cause: str) -> Place:
        return delivery_places.entry(self.settings.place, _ENTRY.get(cause, cause))

    def _related(self, subscriber: Place) -> list[RelatedDraft]:
        tolerance = self.case.design.tolerance
        related = [RelatedDraft(subscriber.key, "the affected subscriber")]
        if tolerance is not None and tolerance.place is not None:
            related.append(RelatedDraft(tolerance.place, "the failures to tolerate"))
        return related

    def event(self, event: int) -> str:
        """Name an event by topic and number, such as ``A1``. Add the publisher if there are several."""
        publisher, topic = self.trace.script[event]
        number = sum(other == publisher for other, _ in self.trace.script[: event + 1])
        of = f" of {self.clients[publisher].name}" if len(self.publishers) > 1 else ""
        return f"{topic}{number}{of}"

    def _broker(self, site: int, term: int) -> str:
        return self.sites[site].brokers[term]

    def _sender(self, event: int, site: int, term: int) -> str:
        return self.clients[self.trace.script[event][0]].name if site == CLIENT else self._broker(site, term)

    def _summary(self) -> str:
        names = listed([self.event(event) for event in self.trace.events])
        affected = listed([self.clients[subscriber].name for subscriber in self.trace.subscribers])
        if self.trace.fault == "number":
            return phrase("same-sequence-number", names=names)
        if self.trace.fault == "lost":
            return phrase("event-lost", who=affected)
        if self.trace.fault == "twice":
            return phrase("event-repeated", who=affected)
        if self.settings.order == "fifo":
            return phrase("events-reordered", who=affected)
        return phrase("orders-differ", who=affected)

    def _end(self) -> str:
        """Return the last trace line, which states the violation."""
        names = [self.event(event) for event in self.trace.events]
        affected = [self.clients[subscriber].name for subscriber in self.trace.subscribers]
        if self.trace.fault == "number":
            return f"{names[0]} and {names[1]} have the same number"
        if self.trace.fault == "lost":
            return f"no transmissions remain: {affected[0]} never receives {names[0]}"
        if self.trace.fault == "twice":
            return f"{affected[0]} has received {names[0]} twice"
        if self.settings.order == "fifo":
            return f"{affected[0]} has received {names[1]} and not {names[0]}, which was published first"
        return f"{affected[0]} and {affected[1]} have received {names[0]} and {names[1]} in different orders"

    def _lines(self) -> Iterator[str]:
        """Yield a trace line for each arrival, acknowledgement and failure."""
        failed: set[tuple[int, int]] = set()
        for replayed in self.violation.replayed:
            step = replayed.step
            if step.kind in ("crash", "suspect"):
                failed.add((step.site, step.term))
                broker, successor = self._broker(step.site, step.term), self._broker(step.site, step.term + 1)
                failure = "crashes" if step.kind == "crash" else "is slow and suspected"
                yield f"{broker} {failure}; {successor} takes over"
                for event, source, source_term in replayed.lost:
                    sender = self._sender(event, source, source_term)
                    yield f"{self.event(event)} from {sender} to {broker} is lost in transit"
                continue
            broker = self._broker(step.site, step.term)
            if step.kind == "take":
                has_link_number = replayed.number and self.settings.numbering == "link"
                number = f", number {replayed.number} on this link" if has_link_number else ""
                before = ", sent by the replaced broker" if (step.other, step.other_term) in failed else ""
                sender = self._sender(step.event, step.other, step.other_term)
                yield f"{sender} → {broker}: {self.event(step.event)}{number}{before}"
            elif step.kind == "number":
                sequencer = self.violation.world.sequencer
                term = sum(site == sequencer for site, _ in failed)
                numbers = f"number {replayed.number}" if replayed.number else "its numbers"
                giver, name = self._broker(sequencer, term), self.event(step.event)
                yield (
                    f"{giver} gives {name} {numbers}"
                    if giver == broker
                    else f"{giver} → {broker}: {numbers} for {name}"
                )
            elif step.kind == "turn":
                for subscriber, event in replayed.delivered:
                    yield f"{broker} → {self.clients[subscriber].name}: {self.event(event)}"
            elif step.kind == "ack":
                yield f"{broker} acknowledges {self.event(step.event)}"
