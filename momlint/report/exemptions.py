"""Words the routes that need not deliver in some failure, for the list ``Exempt``."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from momlint.base.phrasing import counted, joined
from momlint.findings import Report
from momlint.findings.folded import abridged
from momlint.findings.guarantees import UnprotectedEnds
from momlint.findings.verdict import MAX_EXEMPTIONS, ExemptionReason, ExemptRoute
from momlint.report.entries import Names
from momlint.report.worded_verdict import sentence

#: The short verdict has lines for this many scenarios.
_MAX_SCENARIOS: Final = 3
_REASONS: Final[dict[ExemptionReason, str]] = {
    "publisher-down": "the publisher is down",
    "subscriber-down": "the subscriber is down",
    "no-path": "no path is left",
    "tolerated-failure": "the failure stops the publisher or the subscriber",
}


def exempt_sentences(report: Report, names: Names) -> list[str]:
    """Return a sentence for each kind of exemption, with its topics, its brokers and its failure."""
    routes = report.verdict.exemptions
    sentences = [*_unprotected(report, names), *_in_tolerated_failures(report, names)]
    if names.is_full:
        sentences += _each_route(routes, names)
    else:
        sentences += _in_scenarios(routes, names)
    if not any(route.reason == "no-path" for route in routes):
        sentences += map(sentence, report.proof.accepted)
    has_exemptions = report.proof.exempt_routes or any(entry.exempt for entry in abridged(report.verdict.requirements))
    if has_exemptions and not routes:
        sentences.append("Some routes need not deliver in a failure scenario.")
    elif len(routes) >= MAX_EXEMPTIONS and (names.is_full or all(route.colour is not None for route in routes)):
        sentences.append(f"Further routes may be exempt. momlint records only the first {MAX_EXEMPTIONS:,}.")
    return sentences


def _unprotected(report: Report, names: Names) -> Iterator[str]:
    records = [topology.unprotected for topology in report.proof.guarantees if topology.unprotected]
    recorded = {broker for record in records for broker in record.brokers}
    if others := tuple(broker for broker in report.verdict.unprotected if broker not in recorded):
        records.append(UnprotectedEnds(others))
    for brokers, receives, sends, example, stream_holders, stored in records:
        is_one = len(brokers) == 1
        effects = [f"it may miss {names.listed(receives)}"] if receives else []
        if sends:
            effects.append(f"other brokers may miss its {names.listed(sends)}")
        subject = "it or cuts it off" if is_one else "one or cuts it off"
        yield (
            f"{names.brokers(brokers)} {'is' if is_one else 'are'} unprotected. "
            f"If a failure{f' such as {example}' if example else ''} stops {subject}, "
            f"{', and '.join(effects) or 'its routes need not deliver'}."
        )
        if stream_holders:
            yield (
                f"While {names.any_broker(stream_holders)} is down or cut off, no client can use its stream of "
                f"{names.listed(stored)}, even between other brokers."
            )


def _in_tolerated_failures(report: Report, names: Names) -> Iterator[str]:
    """Yield the exemptions of the publishers and subscribers whose own broker a tolerated failure stops."""
    all_routes = report.verdict.exemptions
    routes = [route for route in all_routes if route.colour is None]
    stopped = [*dict.fromkeys(broker for topology in report.proof.guarantees for broker in topology.stopped_ends)]
    if not (routes or stopped):
        return
    topics = _topics(routes, names)
    if len(all_routes) >= MAX_EXEMPTIONS:
        keys = [entry.topic for entry in report.verdict.requirements if entry.exempt]
        topics = names.topics(keys) if keys else "messages"
    unprotected = set(report.verdict.unprotected)
    if not stopped:
        yield f"While the broker of a publisher or a subscriber is down, that client cannot send or receive {topics}."
    elif protected := [broker for broker in stopped if broker not in unprotected]:
        yield f"While {names.any_broker(protected)} is down, its own clients cannot send or receive {topics}."


def _topics(routes: Iterable[ExemptRoute], names: Names) -> str:
    return names.topics(route.topic for route in routes if route.topic is not None) or "messages"


def _in_scenarios(routes: Sequence[ExemptRoute], names: Names) -> Iterator[str]:
    by_scenario: dict[str, list[ExemptRoute]] = {}
    for route in routes:
        if route.colour is not None:
            by_scenario.setdefault(route.colour, []).append(route)
    # A cut between working brokers is the more surprising exemption.
    scenarios = sorted(by_scenario, key=lambda name: all(route.reason != "no-path" for route in by_scenario[name]))
    shown = scenarios if len(scenarios) <= _MAX_SCENARIOS + 1 else scenarios[:_MAX_SCENARIOS]
    for scenario in shown:
        yield from _in_scenario(scenario, by_scenario[scenario], names)
    if others := scenarios[len(shown) :]:
        topics = _topics((route for scenario in others for route in by_scenario[scenario]), names)
        yield (
            f"In {counted(len(others), 'more scenario')} ({names.listed(others)}), some routes of {topics} need not "
            "deliver. `--verbose` lists them."
        )


def _in_scenario(scenario: str, routes: Sequence[ExemptRoute], names: Names) -> Iterator[str]:
    if cut := [route for route in routes if route.reason == "no-path"]:
        yield f"In scenario `{scenario}`, {_described_cut(cut, names)}."
    if stopped := [route for route in routes if route.reason != "no-path"]:
        ends = (route.publisher if route.reason == "publisher-down" else route.subscriber for route in stopped)
        down = [*dict.fromkeys(ends)]
        reasons = {route.reason for route in stopped}
        verbs = [verb for verb, end in (("send", "publisher"), ("receive", "subscriber")) if f"{end}-down" in reasons]
        subject = "is down, so its" if len(down) == 1 else "are down, so their"
        yield (
            f"In scenario `{scenario}`, {names.brokers(down)} {subject} clients cannot {joined(verbs, 'or')} "
            f"{_topics(stopped, names)}."
        )


def _described_cut(routes: Sequence[ExemptRoute], names: Names) -> str:
    """Describe some routes without a path. If one broker both sends and receives on them all, it is cut off."""
    subscribers = [*dict.fromkeys(route.subscriber for route in routes)]
    publishers = [*dict.fromkeys(route.publisher for route in routes)]
    for broker in (routes[0].subscriber, routes[0].publisher):
        received = [route for route in routes if route.subscriber == broker]
        sent = [route for route in routes if route.publisher == broker]
        if received and sent and len(received) + len(sent) == len(routes):
            others = names.brokers([name for name in subscribers if name != broker])
            return (
                f"`{broker}` is cut off. It may miss {_topics(received, names)}, and {others} may miss its "
                f"{_topics(sent, names)}"
            )
    topics = _topics(routes, names)
    return f"{names.brokers(subscribers)} may miss {topics} from {names.brokers(publishers)}, because no path is left"


def _each_route(routes: Sequence[ExemptRoute], names: Names) -> Iterator[str]:
    """Yield a sentence for each group of routes that share a scenario, a reason, a topic and their subscribers."""
    subscribers_of: dict[ExemptRoute, list[str]] = {}
    for route in dict.fromkeys(routes):
        subscribers_of.setdefault(route._replace(subscriber=""), []).append(route.subscriber)
    publishers_of: dict[tuple[ExemptRoute, tuple[str, ...]], list[str]] = {}
    for route, own_subscribers in subscribers_of.items():
        publishers_of.setdefault((route._replace(publisher=""), tuple(own_subscribers)), []).append(route.publisher)
    for (route, subscribers), publishers in publishers_of.items():
        when = "After a tolerated failure" if route.colour is None else f"In scenario `{route.colour}`"
        topic = "messages" if route.topic is None else f"`{route.topic}`"
        ends = f"from {names.listed(publishers)} to {names.listed(subscribers)}"
        yield f"{when}: {topic} {ends}, because {_REASONS[route.reason]}."
