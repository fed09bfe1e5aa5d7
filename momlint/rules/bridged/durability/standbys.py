"""Reports the messages that a failover to a standby broker loses.

MOM820 reports a failover target without the earlier messages, and a backlog that is stranded at a standby. The standbys
that need the same edit share a finding.
"""

from __future__ import annotations

import json
from collections import defaultdict
from collections.abc import Iterator, Sequence
from functools import partial
from typing import NamedTuple

from momlint.base.phrasing import listed, phrase
from momlint.findings import Affected, Draft, Place, RelatedDraft, Witness
from momlint.findings.routes import RouteSet
from momlint.model.bridged.filters import Tokens
from momlint.model.bridged.network import Arc, BridgedNetwork
from momlint.model.bridged.topic_sets import TopicSets, whole
from momlint.model.facts.links import LinkSelector
from momlint.prove.bridged.durability.failover_backlogs import StrandedBacklog
from momlint.prove.bridged.durability.standbys import EmptyStandby, lacks_backlogs
from momlint.prove.bridged.graph.arrivals import members_of
from momlint.rules.bridged.deliveries.undelivered import UnreadName, mirrored_names_advice, unread_name
from momlint.rules.bridged.wording import within_limit


def standby_findings(net: BridgedNetwork, copying: BridgedNetwork, standbys: Sequence[EmptyStandby]) -> Iterator[Draft]:
    """Yield one finding for each fault. `copying` has only the links that can fill a standby."""
    faults: dict[_Fault, list[EmptyStandby]] = defaultdict(list)
    explained = set()
    for standby in standbys:
        requirement = standby.loss.requirement
        target = standby.failover.target
        if (requirement.label, target) in explained:
            continue  # A filter has a loss for each class of its topics.
        explained.add((requirement.label, target))
        source = next(members_of(standby.loss.publishers))
        unread = unread_name(copying, standby.loss, source)
        faults[_Fault(source, target, unread, is_forbidden=target in requirement.topic.never)].append(standby)
    return within_limit(net, faults, partial(_draft, net, copying, faults))


def stranded_backlog_finding(net: BridgedNetwork, backlog: StrandedBacklog) -> Draft:
    """Return MOM820 for a backlog that does not reach its subscriber after a move."""
    route, arc_index, standby, at_head, failover = backlog
    arc = net.arcs[arc_index]
    topic, link = route.topic, net.topology.links[arc.link]
    source, subscriber = net.names[route.publishers[0]], net.names[net.owners[route.subscribers[0].broker]]
    target = net.names[standby]
    if at_head:
        why = phrase("backlog-goes-to-standby", standby=target)
        advice = (
            f"forward the topic from `{target}` to `{subscriber}` with a `durable` link; "
            "the backlog moves while the first broker still runs, so `takeover` moves no subscriber"
        )
    else:
        why = phrase("backlog-misses-standby", standby=target)
        advice = f"forward the topic from `{source}` to `{target}`"
    return Draft(
        "MOM820",
        arc.place.at_setting(failover.location),
        phrase("lost-in-outage", topic=topic.name, source=source, subscriber=subscriber, link=link.shown_id, why=why),
        advice,
        related=(RelatedDraft(topic.durable_place, "`durable` is required here"),),
        label="the queued messages may go here" if at_head else "the link may move here",
        data={"topic": topic.name, "link": link.id, "standby": target},
    )


class _Fault(NamedTuple):
    """The messages of `source` do not reach `target`, or else they arrive under an `unread` name."""

    source: int
    target: int
    unread: UnreadName | None
    is_forbidden: bool


class _Edit(NamedTuple):
    """The line to change, with its label and the advice."""

    place: Place
    label: str
    advice: str


def _draft(
    net: BridgedNetwork, copying: BridgedNetwork, faults: dict[_Fault, list[EmptyStandby]], fault: _Fault
) -> Draft:
    standbys = faults[fault]
    failover, loss = standbys[0]
    topic = loss.requirement.label
    source = net.names[fault.source]
    target = net.names[fault.target]
    if fault.unread is None:
        why = phrase("standby-gets-no-copy", source=source)
    else:
        why = phrase("standby-has-other-name", name=fault.unread.name)
    takeover = net.topology.takeover_places[failover.home]
    edit = _edit(net, copying, fault, standbys, takeover)
    related = [RelatedDraft(loss.requirement.topic.durable_place, "`durable` is required here")]
    if edit.place != takeover:
        related.append(RelatedDraft(takeover, f"the subscribers of `{net.names[failover.home]}` move here"))
    keys = tuple(standby.loss.requirement.label for standby in standbys)
    routes = [RouteSet(lost.requirement.label, target, lost.publishers, net.names) for _, lost in standbys]
    return Draft(
        "MOM820",
        edit.place,
        phrase("empty-standby", when=failover.when, topic=topic, standby=target, why=why),
        help=edit.advice,
        witness=Witness(
            source=source, destination=target, topic=net.language.text(loss.topic), whole_cut=failover.failed
        ),
        affected=Affected(keys, sum(standby.loss.publishers.bit_count() for standby in standbys), routes),
        related=tuple(related),
        label=edit.label,
        data={"topic": topic, "standby": target},
    )


def _edit(
    net: BridgedNetwork, copying: BridgedNetwork, fault: _Fault, standbys: Sequence[EmptyStandby], takeover: Place
) -> _Edit:
    """Choose the edit that gives a standby its copy.

    An existing link from the source is corrected. Without one, the advice is to add a link, or to reverse an opposite
    link that carries no declared message.
    """
    source = net.names[fault.source]
    target = net.names[fault.target]
    if fault.is_forbidden:
        return _Edit(takeover, "may not have the topic", f"choose another target, because `never` names `{target}`")
    if fault.unread is not None:
        return _Edit(fault.unread.stated.place, fault.unread.stated.message, fault.unread.advice)
    filters = [*dict.fromkeys(standby.loss.requirement.topic.filter for standby in standbys)]
    direct = _arc_between(copying, fault.source, fault.target)
    if direct is not None:
        if (denial := _own_denial(copying, direct, standbys[0].loss.topic)) is not None:
            return _Edit(direct.place, denial.reason, denial.advice)
        advice = f"let this link forward {listed(filters)}"
        if net.topology.links[direct.link].kind != "identity":
            advice += _renaming_advice(net, fault, standbys)
        return _Edit(direct.place, "does not forward the topic", advice)
    if lacks_backlogs(net.topology):
        advice = (
            f"give `{target}` a JetStream source of the stream at `{source}`, and state that with `durable: true` on "
            "the leaf links between them"
        )
        core_link = _arc_between(net, fault.source, fault.target)
        return _Edit(takeover if core_link is None else core_link.place, "core NATS stores no messages", advice)
    advice = f"add the link `{{from: {source}, to: {target}, topics: {json.dumps(filters)}}}`"
    opposite = _arc_between(net, fault.target, fault.source)
    renaming = _renaming_advice(net, fault, standbys)
    if opposite is None or not _is_idle(net, opposite):
        return _Edit(takeover, "gets no copy", advice + renaming)
    if net.topology.links[opposite.link].kind == "identity":
        renaming = ""
    advice = f"reverse this link, so that it forwards {listed(filters)} from `{source}` to `{target}`"
    return _Edit(opposite.place, f"copies only from `{target}` to `{source}`", advice + renaming)


def _own_denial(net: BridgedNetwork, arc: Arc, topic: Tokens) -> LinkSelector | None:
    """Return the explanation if the product itself keeps a topic off an arc. Another filter would not help."""
    sets = TopicSets(net.language)
    for entry in arc.entries:
        if entry.pattern is None or sets.matches(whole(entry.pattern), topic):
            return net.own_denial(arc, entry)
    return None


def _arc_between(net: BridgedNetwork, tail: int, head: int) -> Arc | None:
    for number in net.outs[tail]:
        if net.arcs[number].head == head:
            return net.arcs[number]
    return None


def _is_idle(net: BridgedNetwork, arc: Arc) -> bool:
    """Return whether no declared message reaches the start of an arc in normal operation."""
    if any(arc.tail in topic.publishers for topic in net.topology.topics):
        return False
    if any(publication.broker == arc.tail for publication in net.topology.publications or ()):
        return False
    return all(other.head != arc.tail for other in net.arcs)


def _renaming_advice(net: BridgedNetwork, fault: _Fault, standbys: Sequence[EmptyStandby]) -> str:
    """Return a further step for each topic whose copy MirrorMaker gives a name that the subscribers do not read."""
    if not net.topology.syntax_facts.has_mirrors:
        return ""
    sets = TopicSets(net.language)
    steps: dict[str, None] = {}
    for _, loss in standbys:
        mirrored = net.language.tokens(f"{net.names[fault.source]}.{net.language.text(loss.topic)}")
        read = loss.requirement.arriving(net, fault.target)
        if read is None or not sets.matches(whole(read), mirrored):
            steps[mirrored_names_advice(loss.requirement.topic)] = None
    return f"; MirrorMaker renames the copy, so also {'; likewise, '.join(steps)}" if steps else ""
