"""Reports the violated requirements of a `DeliveryVerdict`, and summarises the latency budgets that hold.

A `Lost` message becomes MOM803, after a `RepairSearch` has found its cause. A `Trip` is a copy that arrives but should
not, or arrives too late: it becomes MOM819 for ``never``, MOM601 for ``max_latency_ms`` or MOM602 for ``max_hops``.

A *source* or *broker* is the number of one broker. ``publishers``, ``others`` and ``nearly`` are bit sets of brokers in
a `Lost` message. The *changes* of a lost message are the edits that would deliver it: None means that the search has
found none, and an empty tuple means that the links deliver it already.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import chain, islice

from momlint.base.errors import ReplayError, TooLarge
from momlint.base.phrasing import counted, joined, listed, phrase
from momlint.base.spelling import WORD, is_slip
from momlint.findings import Affected, Draft, Place, RelatedDraft, Witness
from momlint.findings.routes import RouteSet, TopicRoutes
from momlint.model.bridged.filters import Tokens, exactly
from momlint.model.bridged.network import (
    Arc,
    BridgedNetwork,
    exact_time,
    has_times,
    has_unknown_latency,
    lacks_latency,
    path_time,
    time_limit,
    written_time,
)
from momlint.model.bridged.requirements import Requirement, queue_filters, unchanged
from momlint.model.bridged.scenarios import Scenario, colours_of, tolerance_of, tolerated
from momlint.model.bridged.subscriptions import Need
from momlint.model.bridged.topic_sets import TopicSets, whole
from momlint.model.facts.inlets import Inlet
from momlint.model.facts.stores import Location
from momlint.model.topology.resolved import Topic
from momlint.model.topology.resolved_clients import ClientEnd
from momlint.model.topology.validation.nearest import did_you_mean
from momlint.prove.bridged.choices.certainty import RouteTimes
from momlint.prove.bridged.deliveries.obstacles import AlikeCauses, DeliveryChange, RepairSearch
from momlint.prove.bridged.deliveries.paths import classes_on_all_paths, delivering_arcs, followed_classes
from momlint.prove.bridged.deliveries.subscriptions import MAX_CLASSES, UndeliveredMessage
from momlint.prove.bridged.deliveries.violations import DeliveryVerdict, Lost, Trip, refused_reader, routes_by_label
from momlint.prove.bridged.graph.arrivals import Followed, members_of
from momlint.prove.bridged.loops.search import REDUCE_FROM, Outcomes
from momlint.rules.bridged.deliveries import undelivered
from momlint.rules.bridged.deliveries.clients import stopped_client, stopped_client_drafts
from momlint.rules.bridged.deliveries.never import (
    LeakFindings,
    steps_of,
    unnamed_publisher,
    unnamed_publisher_advice,
    without_contradictions,
    witness_of,
)
from momlint.rules.bridged.deliveries.undelivered import unread_name
from momlint.rules.bridged.wording import picked_addresses, within_limit
from momlint.rules.failures import unmeasured_budgets

#: All scenarios are measured if their number, times the arcs and the requirements with a budget, is at most this.
_MAX_MEASURED = 20_000

#: Above this many brokers, the search for a cause takes no detour through an edge broker. Each may rename the topic.
_MAX_DETOUR_BROKERS = 12


def requirement_drafts(verdict: DeliveryVerdict) -> Iterator[Draft]:
    """Yield the findings of a verdict. Raises `ReplayError` if a lost message arrives on replay."""
    if verdict.lost:
        outcomes = Outcomes(verdict.net, engine="graph")
        lost, contradictions = without_contradictions(verdict.net, verdict.lost)
        missing, at_subscriber = causes(lost, outcomes)
        yield from undelivered.report(outcomes, missing)
        yield from within_limit(verdict.net, [*at_subscriber, *contradictions], lambda draft: draft)
    yield from stopped_client_drafts(verdict.stopped.values())
    yield from _leak_drafts(verdict)
    yield from _budget_drafts(verdict)


def _leak_drafts(verdict: DeliveryVerdict) -> Iterator[Draft]:
    """Yield a finding for each link that brings a copy to a forbidden broker, and for each forbidden client."""
    by_link: dict[tuple[str, Place], list[Trip]] = defaultdict(list)
    by_reader: dict[tuple[str, str, bool], list[Trip]] = defaultdict(list)
    for trip in verdict.forbidden:
        label, reader = trip.requirement.label, trip.reader
        if reader is not None:
            by_reader[label, reader.name, reader.hop.readable is None].append(trip)
        elif trip.path:
            last = trip.path[-1]
            by_link[label, (trip.net or verdict.net).arcs[last.arc].entries[last.entry].place].append(trip)
        else:  # The publisher's own cluster has forbidden members.
            by_link[label, trip.requirement.topic.never_place(trip.broker)].append(trip)
    findings = LeakFindings(verdict)
    # The examples are limited, so each finding of a requirement also stands for its routes without one.
    with_example = {trip.route for trip in verdict.forbidden}
    without_example = defaultdict(list)
    for route in verdict.leaked:
        if route not in with_example:
            without_example[route[0]].append(route)

    def draft_of(trips: list[Trip]) -> Draft:
        first = trips[0]
        draft = findings.draft(first) if first.reader is None else _reader_draft(verdict, first, first.reader)
        routes = [*dict.fromkeys(trip.route for trip in trips), *without_example[first.requirement.topic.name]]
        faults: list[TopicRoutes] = [verdict.leaked_routes(route, first.requirement.label) for route in routes]
        faults += (trip.detail.among(verdict.leaked[trip.route]) for trip in trips if trip.detail is not None)
        return replace(draft, faults=faults)

    yield from within_limit(verdict.net, by_link.values(), draft_of)
    yield from within_limit(verdict.net, by_reader.values(), draft_of)


def _budget_drafts(verdict: DeliveryVerdict) -> Iterator[Draft]:
    """Yield a finding for each requirement with too many hops, and then for each that is too slow."""
    late: dict[str, Trip] = {}
    for trip in verdict.late:
        late.setdefault(trip.requirement.label, trip)
    too_far = routes_by_label(verdict, "MOM602", verdict.too_far, verdict.late)
    yield from within_limit(verdict.net, late.values(), partial(_hops_draft, verdict, too_far))
    slowest: dict[str, Trip] = {}
    for trip in verdict.slowest.values():
        slowest.setdefault(trip.requirement.label, trip)
    slow_routes: Counter[str] = Counter()
    for (name, _), publishers in verdict.too_slow.items():
        slow_routes[name] += publishers.bit_count()
    too_slow = routes_by_label(verdict, "MOM601", verdict.too_slow, verdict.slowest.values())
    yield from within_limit(verdict.net, slowest.values(), partial(_latency_draft, verdict, slow_routes, too_slow))


def causes(lost: Sequence[Lost], outcomes: Outcomes) -> tuple[list[UndeliveredMessage], list[Draft]]:
    """Find out why messages are lost.

    Return the messages that a link or a run-time choice blocks, and the findings for those that the subscriber itself
    refuses or gets under the wrong name. The search explains at most `MAX_CLASSES` messages, unless the topology has
    selectors. Further publishers of a topic count as `UndeliveredMessage.others`.
    """
    net, sets = outcomes.net, outcomes.classes.sets
    missing = [_diverted(loss) for loss in lost if loss.diversion is not None]
    drafts: dict[tuple[object, ...], Draft] = {}
    for loss in lost:
        if loss.refusal is not None:
            drafts.setdefault(loss.subscriber, stopped_client(loss.refusal))
    lost = [loss for loss in lost if loss.diversion is None and loss.refusal is None]
    if not lost:
        return missing, [*drafts.values()]
    messages = _sample_messages(lost)
    is_large = outcomes.size > REDUCE_FROM or len(net.names) > _MAX_DETOUR_BROKERS
    search = RepairSearch(net, sets, skips_leaves=is_large)
    searches = AlikeCauses(search)
    for (source, topic), losses in islice(messages.items(), None if net.topology.is_expanded else MAX_CLASSES):
        # A subscriber may accept a message under several names. One search covers them all, and the name that needs the
        # fewest changes explains the loss.
        options = [_needs(net, sets, loss, source) for loss, _ in losses]
        changes = searches.run(source, topic, [need for needs in options for need in needs])
        is_cut_short = not search.is_exhaustive
        for (loss, others), needs in zip(losses, options, strict=True):
            need = min(needs, key=lambda need: _cost(changes.get(need)), default=None)
            # An empty tuple of changes means that the links deliver the message, so the client or queue refuses it.
            if need is not None and changes.get(need) == () and (reader := loss.subscriber.reader) is not None:
                # Behind an endless loop, only the filter of the name on arrival is known.
                entry = loss.requirement.topic
                refusal = refused_reader(net, entry, reader, entry.arrives_as or net.language.text(topic))
                drafts.setdefault(loss.subscriber, stopped_client(refusal))
                continue
            # Without a client or a queue, nothing can refuse the message, so the two searches disagree.
            if need is not None and changes.get(need) == () and loss.subscriber.queue is None:
                subject = f"`{net.language.text(topic)}` from `{net.names[source]}`"
                broker_name = net.names[need.broker]
                raise ReplayError(f"{subject} was reported as undelivered, but reaches `{broker_name}` on replay")
            # A subscriber keeps its first finding, which then stands for all its losses.
            key = loss.subscriber.place, loss.subscriber.broker
            if need is None or changes.get(need) == ():
                drafts[key] = _with_loss(drafts.get(key, _not_taken(net, loss, source)), net, loss)
            elif (draft := _misnamed(net, loss, source, search, changes.get(need))) is not None:
                drafts[key] = _with_loss(drafts.get(key, draft), net, loss)
            else:
                is_unexplained = is_cut_short and need not in changes and search.are_linked(source, need.broker)
                message = UndeliveredMessage(
                    source,
                    topic,
                    need,
                    changes.get(need),
                    others=others,
                    is_unexplained=is_unexplained,
                    details=loss.details(1 << source | others),
                )
                missing.append(message)
    return missing, [*drafts.values()]


@dataclass
class LatencySummary:
    """`slowest_ms` bounds the routes that meet their budget. `drafts` has MOM603, if any."""

    slowest_ms: float = 0.0
    assumed: set[str] = field(default_factory=set)
    drafts: list[Draft] = field(default_factory=list)


def summarise_latencies(net: BridgedNetwork, requirements: Sequence[Requirement]) -> LatencySummary:
    """Return the summary of a topology with latency budgets. Raises `TooLarge`.

    The checks only decide whether a budget holds, and they skip the failures that cannot break it. This function
    measures every scenario of a small topology. In a large one, the highest budget stands for the slowest route.
    """
    keys = {entry.entry for entry in requirements if entry.topic.has_latency_budget and entry.subscribers}
    topics = [topic for topic in net.topology.topics if topic.name in keys]
    normal, colours = Scenario(net, ()), [colour for colour in colours_of(net) if colour.failed]
    count = 1 + len(colours) + tolerance_of(net).failures
    is_small = count * len(net.arcs) * len(topics) <= _MAX_MEASURED and not net.topology.has_address_choices
    highest_budget = max((topic.max_latency_ms or topic.normal_latency_ms or 0.0 for topic in topics), default=0.0)
    summary = LatencySummary(0.0 if is_small else highest_budget)
    may_move = count > 1 and any(topic.max_latency_ms is not None for topic in topics)
    for link in net.topology.links:
        # A link with a wire takes the latency that the file states for its standby.
        if link.alternatives and (may_move or link.address_choices) and not link.wiring.noun:
            summary.assumed.add("standby-latency")
    if is_small:
        for scenario in chain([normal], colours, tolerated(net)):
            for working, _, followed in followed_classes(scenario, requirements, _has_limit):
                summary.slowest_ms = max(summary.slowest_ms, _slowest_ms(working, followed, highest_budget))
    summary.drafts += _without_latencies(net, requirements, topics)
    return summary


def _has_limit(net: BridgedNetwork, requirement: Requirement) -> bool:
    return time_limit(net, requirement.topic) is not None


def _without_latencies(
    net: BridgedNetwork, requirements: Sequence[Requirement], topics: Sequence[Topic]
) -> Iterator[Draft]:
    """Yield MOM603 for the `topics` that may cross a link without a latency. Raises `TooLarge`."""
    if not (topics and any(lacks_latency(net, arc) for arc in net.arcs)):
        return
    tells_discovered = has_times(net)
    discovered: dict[str, Arc] = {}
    unstated: dict[str, set[int]] = defaultdict(set)

    def is_done() -> bool:
        return all(topic.name in discovered or topic.name in unstated for topic in topics)

    for working, requirement, followed in classes_on_all_paths(net, requirements, _has_limit, is_done):
        for arc in delivering_arcs(working, followed):
            if tells_discovered and has_unknown_latency(working, arc):
                discovered.setdefault(requirement.label, arc)
            elif lacks_latency(working, arc):
                unstated[requirement.label].add(arc.link)
    unmeasured = [topic for topic in topics if topic.name in unstated and topic.name not in discovered]
    links = sorted({link for topic in unmeasured for link in unstated[topic.name]})
    yield from unmeasured_budgets(unmeasured, [net.topology.links[link] for link in links])
    if unknown := [topic for topic in topics if topic.name in discovered]:
        yield _unknown_latency(net, unknown, discovered[unknown[0].name])


def _unknown_latency(net: BridgedNetwork, topics: Sequence[Topic], arc: Arc) -> Draft:
    """Return MOM603 for some budgets. The first one depends on `arc`."""
    names, tail, head = tuple(topic.name for topic in topics), net.names[arc.tail], net.names[arc.head]
    wiring = net.topology.links[arc.link].wiring
    link = f"the {wiring.noun} between `{tail}` and `{head}`" if wiring.is_discovered else f"a route to `{head}`"
    return Draft(
        "MOM603",
        topics[0].latency_place,
        phrase("budget-over-discovered-link", topics=listed(names), link=link),
        label="depends on an unknown latency",
        help="add the discovered link to `links`, with its `latency_ms`",
        affected=Affected(names),
        data={"topics": tuple(sorted(names))},
    )


def _slowest_ms(net: BridgedNetwork, followed: Followed, highest_budget: float) -> float:
    times = RouteTimes(net, followed.topic_class, followed.arrivals, followed.accepted)
    try:
        return float(max((time for time, _, _ in times.latencies()), default=0))
    except TooLarge:
        return highest_budget  # The check of the requirement reports that it is undecided.


def _with_loss(draft: Draft, net: BridgedNetwork, loss: Lost) -> Draft:
    """Return a finding whose faults include the routes of a loss."""
    routes = RouteSet(loss.requirement.label, net.names[loss.subscriber.broker], loss.publishers, net.names)
    return replace(draft, faults=(*draft.faults, routes, *loss.details(loss.publishers)))


def _sample_messages(lost: Sequence[Lost]) -> dict[tuple[int, Tokens], list[tuple[Lost, int]]]:
    """Choose the (publisher, topic) pairs to explain. Map each to its losses and the publishers that it stands for.

    Those publishers are a bit set. The distinct losses share `MAX_CLASSES` pairs equally, and each gets at least one.
    """
    listed = max(1, MAX_CLASSES // len({(loss.publishers, loss.topic) for loss in lost}))
    messages: dict[tuple[int, Tokens], list[tuple[Lost, int]]] = {}
    for loss in lost:
        sources = [*islice(members_of(loss.publishers), listed)]
        for source in sources:
            # The last listed publisher stands for all those with a higher number. `-2 << source` has their bits.
            others = loss.publishers & (-2 << source) if source == sources[-1] else 0
            messages.setdefault((source, loss.topic), []).append((loss, others))
    return messages


def _diverted(loss: Lost) -> UndeliveredMessage:
    """Return the message for a loss that a run-time choice causes. Its first publisher stands for the others."""
    source, (broker, place, queue, _) = next(members_of(loss.publishers)), loss.subscriber
    need = Need(broker, None, loss.requirement.label, place, required=True, entry=loss.requirement.entry)
    others = loss.publishers ^ (1 << source)
    return UndeliveredMessage(
        source,
        loss.topic,
        need,
        changes=None,
        is_known=True,
        others=others,
        diversion=loss.diversion,
        queue="" if queue is None else queue.name,
        details=loss.details(loss.publishers),
    )


def _cost(changes: Sequence[DeliveryChange] | None) -> float:
    return float("inf") if changes is None else len(changes)


def _needs(net: BridgedNetwork, sets: TopicSets, loss: Lost, source: int) -> list[Need]:
    """Return the subscriptions that could satisfy a lost message's subscriber, or none if its queue is at fault."""
    requirement, (broker, place, queue, _) = loss.requirement, loss.subscriber
    name = unchanged(net, loss.topic, source, broker)
    arriving = requirement.arriving(net, broker)
    patterns = [arriving or exactly(name)]
    if queue is not None:
        filters = queue_filters(net, queue)
        takes_name = next((not denies for pattern, denies in filters if sets.matches(whole(pattern), name)), False)
        # The queue is at fault if the message already reaches its broker, or if the queue has no filter.
        if not takes_name and (loss.nearly >> source & 1 or not filters):
            return []
        if not takes_name and arriving is None:
            patterns += [pattern for pattern, denies in filters if not denies]
    return [
        Need(broker, pattern, requirement.label, place, required=True, entry=requirement.entry) for pattern in patterns
    ]


def _misnamed(
    net: BridgedNetwork, loss: Lost, source: int, search: RepairSearch, changes: Sequence[DeliveryChange] | None
) -> Draft | None:
    """Return the finding for a message that no change to a link would give the name in ``arrives_as``, or None."""
    topic, broker = loss.requirement.topic, loss.subscriber.broker
    has_mirrors = net.topology.syntax_facts.has_mirrors
    # MirrorMaker never returns a topic to its own cluster, so no link can give it another name there.
    is_at_home = has_mirrors and source == broker
    if (changes is not None and not is_at_home) or topic.arrives_as is None:
        return None
    # Search again for any name. If no change delivers the message even then, its name is not the cause.
    anything = Need(broker, None, topic.name, loss.subscriber.place)
    obstacles = search.run(source, loss.topic, [anything]).get(anything)
    if obstacles is None:
        return None
    sender, broker_name, text = net.names[source], net.names[broker], net.language.text(loss.topic)
    unread = unread_name(net, loss, source) if has_mirrors else None
    draft = Draft(
        "MOM803",
        loss.subscriber.place,
        phrase("not-arriving-as", topic=text, source=sender, broker=broker_name, filter=topic.arrives_as),
        help=unread.advice if unread else "correct the prefixes of the links on the path, or `arrives_as`",
        witness=Witness(source=sender, destination=broker_name, topic=text),
        affected=Affected((topic.name,), loss.publishers.bit_count()),
        related=(RelatedDraft(topic.arrives_as_place, "the required name"),),
        label="subscribed here",
        data={"topic": text, "broker": broker_name, "source": sender},
    )
    return _with_obstacle(draft, net, obstacles[0]) if obstacles else draft


def _with_obstacle(draft: Draft, net: BridgedNetwork, obstacle: DeliveryChange) -> Draft:
    """Point to the link that blocks a message under every name, because other prefixes alone would not deliver it."""
    hop = f"from `{net.names[obstacle.tail]}` to `{net.names[obstacle.head]}`"
    slip = undelivered.misspelt_filter(net, obstacle) if obstacle.kind == "filter" else None
    if slip is None:
        help_ = f"{undelivered.advice_on(net, obstacle)}; the prefixes on the path must then give the required name"
        blocking = RelatedDraft(obstacle.setting, f"the topic is blocked {hop}")
        return replace(draft, help=help_, related=(*draft.related, blocking))
    return replace(
        draft,
        place=slip.place,
        anchor=draft.place,
        label=f"does not forward the topic {hop}",
        help=f"if `{slip.written}` means `{slip.meant}`, correct it; otherwise add a filter for the topic",
        related=(RelatedDraft(draft.place, draft.label), *draft.related),
    )


def _not_taken(net: BridgedNetwork, loss: Lost, source: int) -> Draft:
    """Return the finding for a queue that is not declared, or that does not select a topic."""
    queue = loss.subscriber.queue
    assert queue is not None
    sender, broker_name, text = net.names[source], net.names[queue.broker], net.language.text(loss.topic)
    if queue.inlet.declared_instead is None:
        message = phrase("queue-not-bound", queue=queue.name, broker=broker_name, topic=text, source=sender)
        help_ = f"bind the queue so that it gets `{text}`, or narrow the requirement"
    else:
        hint = did_you_mean(queue.name, queue.inlet.declared_instead)
        message = phrase("queue-not-declared", queue=queue.name, broker=broker_name, hint=hint)
        help_ = "declare the queue in the broker's configuration, or correct its name"
    draft = Draft(
        "MOM803",
        queue.place,
        message,
        help=help_,
        witness=Witness(source=sender, destination=broker_name, topic=text),
        affected=Affected((loss.requirement.topic.name,), loss.publishers.bit_count()),
        label="required here",
        data={"topic": text, "broker": broker_name, "source": sender, "queue": queue.name},
    )
    binding = _suspect_binding(queue.inlet, text)
    if binding is None:
        return draft
    return replace(
        draft,
        place=queue.place.at_setting(binding),
        anchor=queue.place,
        label="does not match the topic",
        related=(RelatedDraft(queue.place, draft.label),),
    )


def _suspect_binding(inlet: Inlet, topic: str) -> Location | None:
    """Return the binding that is most like a topic, unless another is equally like it."""
    words = set(WORD.findall(topic))
    scores: dict[Location, int] = {}
    for (text, denies), location in zip(inlet.filters, inlet.locations, strict=False):
        alike = [word for word in WORD.findall(text) if word in words or any(is_slip(word, known) for known in words)]
        if alike and not denies:
            scores[location] = max(len(alike), scores.get(location, 0))
    best = [location for location, score in scores.items() if score == max(scores.values())]
    return best[0] if len(best) == 1 else None


def _reader_draft(verdict: DeliveryVerdict, trip: Trip, reader: ClientEnd) -> Draft:
    """Return MOM819 for a copy that a forbidden client may read, or MOM816 if its rights are unknown."""
    net, hop = trip.net or verdict.net, reader.hop
    text, name = net.language.text(trip.topic), net.language.text(trip.name)
    route = {
        "topic": text,
        "broker": net.names[trip.broker],
        "source": net.names[trip.source],
        "client": hop.client,
    }
    renamed = "" if name == text else phrase("under-name", name=name)
    data = {**route, "filter": trip.requirement.label}
    if hop.readable is None:
        help_ = "keep the topic away from that broker, or declare the client's user and grants in the deployment"
        message = phrase("forbidden-reader-unknown", **route, renamed=renamed)
        return Draft("MOM816", reader.place, message, help_, steps=steps_of(net, trip), data=data)
    links = ", or stop the links from forwarding it" if trip.path else ""
    help_ = f"take the right to read `{name}` from the client's user{links}"
    related = [RelatedDraft(reader.place, "forbidden here")]
    publication = unnamed_publisher(net, trip)
    if publication is not None:
        related.append(publication)
        help_ += f"; {unnamed_publisher_advice(net, trip)}"
    return Draft(
        "MOM819",
        reader.place.at_setting(_granting_line(net, reader, trip.name)),
        phrase("forbidden-reader", **route, renamed=renamed, filter=trip.requirement.label),
        help=help_,
        witness=witness_of(net, trip),
        affected=Affected((trip.requirement.label,), verdict.leaked[trip.route].bit_count()),
        related=(*related, *picked_addresses(net, (step.arc for step in trip.path))),
        steps=steps_of(net, trip),
        label=f"lets `{hop.client}` read the topic",
        data=data,
    )


def _granting_line(net: BridgedNetwork, reader: ClientEnd, name: Tokens) -> Location:
    """Return the grant that lets a client read a topic, or else the nearest location that is known."""
    sets, hop = TopicSets(net.language), reader.hop
    grants = (grant for grant in hop.grants if (grant.kind, grant.direction, grant.denies) == ("topic", "reads", False))
    matching = (
        grant for grant in grants if sets.matches(whole(net.language.filter(grant.pattern, hop.protocol)), name)
    )
    return next((grant.location for grant in matching), hop.grants_at or hop.location)


def forbidden_takeover(net: BridgedNetwork, requirement: Requirement, failed: int, target: int) -> Draft:
    """Return the finding for publishers that move from a failed broker to a forbidden one."""
    topic, source, broker = requirement.topic, net.names[failed], net.names[target]
    forbidden = topic.never_place(target)
    return Draft(
        "MOM819",
        net.topology.takeover_places.get(failed, forbidden),
        phrase("forbidden-takeover", source=source, broker=broker, filter=requirement.label),
        help="move the clients to another broker",
        witness=Witness(source=source, destination=broker),
        affected=Affected((requirement.label,), 1),
        related=(RelatedDraft(forbidden, "forbidden here"),) if failed in net.topology.takeover_places else (),
        label=f"the publishers move to `{broker}`",
        data={"broker": broker, "source": source, "filter": requirement.label},
    )


def _latency_draft(
    verdict: DeliveryVerdict, slow_routes: Counter[str], routes: Mapping[str, list[TopicRoutes]], trip: Trip
) -> Draft:
    """Return MOM601 for a copy. `slow_routes` counts the slow routes by key, and `routes` lists them by label."""
    net, topic = trip.net or verdict.net, trip.requirement.topic
    arcs = [net.arcs[step.arc] for step in trip.path]
    time, on_links = path_time(net, trip.source, arcs), sum(exact_time(arc.latency_ms) for arc in arcs)
    budget, total = written_time(time_limit(net, topic) or 0), written_time(time)
    key = trip.requirement.label
    route = {"topic": key, "source": net.names[trip.source], "destination": net.names[trip.broker]}
    data = {"topic": key, "allowed_ms": budget, "takes_ms": total}
    if topic.normal_latency_ms is None or net.has_failure:
        message = phrase("latency-budget", **route, budget=budget, total=total)
    else:
        message = phrase("normal-latency-budget", **route, budget=budget, total=total)
        data["budget"] = "normal"
    shares = f"links take {written_time(on_links)} ms, brokers {written_time(time - on_links)} ms"
    return Draft(
        "MOM601",
        topic.latency_place,
        message,
        help=f"allow more time or shorten the path: {shares}",
        witness=witness_of(net, trip),
        affected=Affected((key,), slow_routes[topic.name], routes[key]),
        related=_causes_of_length(net, trip),
        steps=steps_of(net, trip),
        label="exceeded",
        label_place=topic.latency_budget_place(has_failure=net.has_failure),
        data=data,
    )


def _causes_of_length(net: BridgedNetwork, trip: Trip) -> tuple[RelatedDraft, ...]:
    """Locate the picks that the path of a trip needs, and the links that may take one more hop."""
    related = [*picked_addresses(net, (step.arc for step in trip.path))]
    for arc in (net.arcs[step.arc] for step in trip.path):
        if entries := net.topology.links[arc.link].wiring.entries:
            servers, head = joined([f"`{name}`" for name in entries], "or"), net.names[arc.head]
            related.append(RelatedDraft(arc.place, f"this may lead to {servers}, and then over a route to `{head}`"))
    return tuple(related)


def _hops_draft(verdict: DeliveryVerdict, routes: Mapping[str, list[TopicRoutes]], trip: Trip) -> Draft:
    net, topic = trip.net or verdict.net, trip.requirement.topic
    source, broker, text = net.names[trip.source], net.names[trip.broker], net.language.text(trip.topic)
    hops = sum(net.hops_of(net.arcs[step.arc]) for step in trip.path)
    pairs = sum(sources.bit_count() for (name, _), sources in verdict.too_far.items() if name == topic.name)
    limit = topic.max_hops or 0
    return Draft(
        "MOM602",
        topic.hops_place,
        phrase("too-many-links", topic=text, source=source, broker=broker, hops=counted(hops, "hop"), limit=limit),
        help=f"add a shorter path, or raise `max_hops` to {hops}",
        witness=witness_of(net, trip),
        affected=Affected((trip.requirement.label,), pairs, routes[trip.requirement.label]),
        related=_causes_of_length(net, trip),
        steps=steps_of(net, trip),
        label=f"at most {counted(limit, 'hop')}",
        data={"topic": trip.requirement.label, "broker": broker, "source": source, "hops": hops, "max_hops": limit},
    )
