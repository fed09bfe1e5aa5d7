"""Plans the files of each Mosquitto broker: its bridges, its access list, its persistence and its queue limit."""

from __future__ import annotations

import hashlib
import math
import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from itertools import product
from typing import Final, NamedTuple

from momlint.analysers.bridged.plan.design import Design, Refusal
from momlint.analysers.bridged.plan.foreign_keys import broker_refusals, foreign_keys, is_left_out
from momlint.analysers.bridged.plan.logins import OPERATOR, Login, is_login_name, link_login
from momlint.analysers.bridged.plan.mosquitto.bridges import Bridge, bridge_of, connections_of
from momlint.analysers.bridged.plan.mosquitto.grants import Grant, bridge_grants, unrestricted_grants
from momlint.analysers.bridged.plan.mosquitto.sessions import Sessions, sessions_of
from momlint.analysers.bridged.plan.mosquitto.topic_lines import Unbridgeable
from momlint.analysers.bridged.plan.servers import Server, servers_of
from momlint.analysers.bridged.storage.placements import addresses_of
from momlint.model.facts.queue_limits import QUEUE_RULES, Amount
from momlint.model.network.topics import MQTT_FILTERS
from momlint.model.topology.resolved import Link

#: Mosquitto splits a line at spaces. Release 2.1 also reads quotes, and `%` starts a variable of an access list.
_UNWRITABLE: Final = re.compile(r'\s|^"|^\$[^/]*%')


class NamedBridge(NamedTuple):
    """A bridge with its `name`, which is also its client id. A clean session keeps no backlog."""

    name: str
    bridge: Bridge
    #: The ids of its links that need QoS 1.
    with_qos: frozenset[str]
    #: The session at the remote broker holds the incoming messages, and the local one the outgoing messages.
    has_clean_remote_session: bool
    has_clean_local_session: bool
    #: It is None if the bridge dials only external brokers, and so uses no TLS.
    login: Login | None

    @property
    def grants(self) -> list[Grant]:
        """Return the lines of its login at each broker that it dials."""
        return bridge_grants(self.bridge, self.name)


@dataclass(slots=True)
class PlannedBroker:
    """One broker. `dialled_by` has the bridges of other brokers that log in to it."""

    server: Server
    is_persistent: bool
    bridges: list[NamedBridge] = field(default_factory=list)
    dialled_by: list[NamedBridge] = field(default_factory=list)
    #: Its ``max_queued_messages``, or None for the default.
    queue_limit: str | None = None


@dataclass(slots=True)
class MosquittoPlan:
    """The brokers of a design in its order, including the external ones."""

    brokers: list[PlannedBroker]
    #: The links that another program makes.
    left_out: list[Link] = field(default_factory=list)
    refusals: list[Refusal] = field(default_factory=list)
    #: The lines of the applications and of the operator, which are the same at each broker.
    client_grants: list[Grant] = field(default_factory=list)


def mosquitto_plan(design: Design) -> MosquittoPlan:
    """Return the whole plan of a design. Raises `TooLarge`."""
    sessions = sessions_of(design)
    plan = MosquittoPlan([], refusals=[*broker_refusals(design, implemented=("transit",))])
    for number in range(len(design.topology.brokers)):
        plan.brokers.append(PlannedBroker(servers_of(design, number)[0], number in sessions.persistent))
    names: set[str] = set()
    for links in connections_of(design):
        bridge = _bridge_or_none(design, links, sessions, plan)
        if bridge is None:
            continue
        named = _named(design, bridge, sessions, names)
        plan.brokers[bridge.local].bridges.append(named)
        if named.login is not None:
            for remote in bridge.remotes:
                plan.brokers[remote].dialled_by.append(named)
    plan.client_grants = unrestricted_grants(_used_filters(design, plan))
    plan.refusals += _transit_refusals(design, plan)
    for broker, limit in _queue_limits(design).items():
        plan.brokers[broker].queue_limit = limit
    return plan


def _used_filters(design: Design, plan: MosquittoPlan) -> Iterator[str]:
    for topic in design.topology.topics:
        yield from filter(None, (topic.filter, topic.arrives_as))
    for named in (named for planned in plan.brokers for named in planned.bridges):
        for line in named.bridge.lines:
            yield from (line.sent_filter, line.received_filter)


def _bridge_or_none(design: Design, links: Sequence[Link], sessions: Sessions, plan: MosquittoPlan) -> Bridge | None:
    """Return the bridge of a connection. Add the links that it lacks to the plan's `left_out` or `refusals`."""
    own = []
    for link in links:
        refusals = foreign_keys(design, link)
        if is_left_out(design, link, refusals):
            plan.left_out.append(link)
        elif refusals:
            plan.refusals += refusals
        else:
            own.append(link)
    if not own:
        return None
    try:
        bridge = bridge_of(design, own)
    except Unbridgeable as error:
        if is_left_out(design, own[0], [error.refusal]):
            plan.left_out += own
        else:
            plan.refusals.append(error.refusal)
        return None
    plan.refusals += (*_unwritable_topics(bridge), *_session_clashes(bridge, sessions))
    return bridge


def _transit_refusals(design: Design, plan: MosquittoPlan) -> Iterator[Refusal]:
    """Yield a refusal for each broker without ``transit`` at which one bridge would take what another has brought."""
    brokers = design.topology.brokers
    received: dict[int, list[tuple[str, str]]] = defaultdict(list)
    sent: dict[int, list[tuple[str, str]]] = defaultdict(list)
    for named in (named for planned in plan.brokers for named in planned.bridges):
        local, remotes = (named.bridge.local,), named.bridge.remotes
        for line in named.bridge.lines:
            senders, receivers = (local, remotes) if line.direction == "out" else (remotes, local)
            for sender in senders:
                sent[sender].append((named.name, line.sent_filter))
            for receiver in receivers:
                received[receiver].append((named.name, line.received_filter))
    for number, broker in enumerate(brokers):
        if broker.transit or broker.external:
            continue
        for (inward, arriving), (outward, leaving) in product(received[number], sent[number]):
            if inward != outward and (common := MQTT_FILTERS.intersection(arriving, leaving)):
                reason = f"a bridge of `{broker.id}` would forward `{common}`, which another bridge brings"
                advice = "remove `transit`, or let the links to and from this broker have different topics"
                yield Refusal(broker.place.below("transit").key, reason, advice)
                break


def _unwritable_topics(bridge: Bridge) -> Iterator[Refusal]:
    words = [(denial.remote_filter, denial.place) for denial in bridge.denials]
    for line in bridge.lines:
        words += [(word, line.place) for word in (line.pattern, line.local_prefix, line.remote_prefix)]
    for word, place in words:
        if _UNWRITABLE.search(word) or not word.isprintable():
            advice = "use no space, control character or leading quote in a bridged topic, or match it with a wildcard"
            yield Refusal(place, f"a line of Mosquitto's files cannot hold `{word}`", advice)


def _session_clashes(bridge: Bridge, sessions: Sessions) -> Iterator[Refusal]:
    """Yield a refusal for each link that must keep no backlog, and shares its session with a durable one."""
    keeping = {line.direction for line in bridge.lines if line.link.durable}
    for line in bridge.lines:
        if line.link.shown_id in sessions.clean and line.direction in keeping:
            reason = "this link is not `durable`, and shares the session of a link that is"
            yield Refusal(line.link.place.below("connection"), reason, "give it a `connection` of its own")


def _named(design: Design, bridge: Bridge, sessions: Sessions, taken: set[str]) -> NamedBridge:
    """Name a bridge after its first link, so that it keeps its sessions when other links change."""
    link_id = bridge.links[0].shown_id
    spelt = link_id.replace("->", "-to-").replace("--", "-with-")
    name = re.sub(r"[^A-Za-z0-9_.-]+", "-", spelt)
    if name != spelt or name in taken:
        name = f"{name.strip('-')}-{hashlib.sha256(repr(link_id).encode()).hexdigest()[:6]}"
    taken.add(name)
    clean = {line.direction for line in bridge.lines if line.link.shown_id in sessions.clean}
    keeping = {line.direction for line in bridge.lines if line.link.durable}
    return NamedBridge(
        name,
        bridge,
        with_qos=frozenset(link.shown_id for link in bridge.links if link.shown_id in sessions.with_qos),
        has_clean_remote_session=bool(clean) and "in" not in keeping,
        has_clean_local_session=bool(clean) and "out" not in keeping,
        login=None if all(design.topology.brokers[remote].external for remote in bridge.remotes) else _login(name),
    )


def _login(client_id: str) -> Login:
    """Return the login of a bridge. The dialled broker uses it as the client id, so it is that id if possible."""
    is_free = client_id.lower() != OPERATOR.name and not client_id.lower().startswith(("app-", "server-", "link-"))
    return Login(client_id, "link", client_id) if is_free and is_login_name(client_id) else link_login(client_id)


def _queue_limits(design: Design) -> dict[int, str]:
    """Return the limit of each broker: the highest that its links state or the proof needs."""
    net = design.net
    setting = QUEUE_RULES["mosquitto"].max_messages
    assert setting is not None
    stated: dict[int, Amount] = {}
    for arc in net.arcs:
        backlog = design.topology.links[arc.link].backlog_from(net.names[arc.tail])
        if backlog is not None and (amount := backlog.amount("max_messages")) is not None:
            for sender in addresses_of(net, arc, arc.tail):
                stated[sender] = max(stated.get(sender, 0), amount)
    for listed in design.listed:
        if listed.name == setting.name:
            amount = math.inf if listed.value == setting.unlimited else int(listed.value)
            for name in listed.where.names:
                stated[net.numbers[name]] = max(stated.get(net.numbers[name], 0), amount)
    return {broker: setting.text(amount) for broker, amount in stated.items()}
