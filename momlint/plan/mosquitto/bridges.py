"""Groups the links of a Mosquitto design into bridges, each with its ``topic`` lines, login and client ids.

A bridge belongs to its *local* broker, and dials a *remote* one. Mosquitto applies no access list to its own bridges,
so only the remote broker can block a topic. It knows the topic by its remote name, and blocks it in both directions.
The bridge ``topic pos/# out 1 "" shop/`` may write ``shop/pos/#`` at the brokers that it dials, and may read nothing.

`client_ids` lets each bridge continue the sessions of an earlier run. A link keeps them if it gets another id, a second
direction, another dialling end or another receiver. Each earlier session goes to the bridge that resembles it most, so
an unchanged design keeps every id.

A bridge cancels an old subscription with a line such as ``topic prices/# out 0 $SYS/unsubscribe/ ""``, which forwards
nothing. The line stays, because momlint cannot know whether the brokers have run it.
"""

from __future__ import annotations

import hashlib
import re
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import chain, combinations, count
from typing import Final, Literal, NamedTuple

from momlint.findings import Place
from momlint.model.network.topics import MQTT_FILTERS
from momlint.model.topology.resolution.routing import with_renaming_order
from momlint.model.topology.resolved import Link, LinkFilter
from momlint.plan.design import ASSUME_LINK, OPERATOR, Design, Login, Refusal, entry_of, is_login_name, link_login
from momlint.plan.mosquitto.sessions import Backlogs, Session, SessionLine, Sessions

#: The assumptions that name the program behind a filter that no bridge implements.
MERGES_TOPICS: Final = "connector-merges-topics"
ACCESS_LISTS: Final = "bridge-acls"
_WILDCARD: Final = re.compile(r"[+#]")
_MISPLACED_WILDCARD: Final = re.compile(r"[^/][+#]|\+[^/]|#.")


class Denial(NamedTuple):
    """A filter that the remote broker denies to a bridge, with the ``deny`` entry and the link that need it."""

    remote_filter: str
    place: Place
    link: Link


class TopicLine(NamedTuple):
    """A ``topic`` line for one filter of a `link`. The `pattern` is empty if the prefixes are whole topics."""

    link: Link
    place: Place
    direction: Literal["in", "out"]
    pattern: str
    local_prefix: str
    remote_prefix: str
    #: What the link's earlier ``deny`` entries take from this line.
    denials: tuple[Denial, ...] = ()

    @property
    def remote_filter(self) -> str:
        """Return the topics of the line as the remote broker names them."""
        return self.remote_prefix + self.pattern

    @property
    def sent_filter(self) -> str:
        """Return the topics of the line as their sender names them."""
        return (self.local_prefix if self.direction == "out" else self.remote_prefix) + self.pattern

    @property
    def received_filter(self) -> str:
        """Return the topics of the line as their receiver names them."""
        return (self.remote_prefix if self.direction == "out" else self.local_prefix) + self.pattern


class Bridge(NamedTuple):
    """A ``connection`` of the broker `local`. `remotes` has the broker that it dials, and then its standbys."""

    links: Sequence[Link]
    local: int
    remotes: tuple[int, ...]
    lines: Sequence[TopicLine]

    @property
    def denials(self) -> list[Denial]:
        """Return what each remote broker must deny to the bridge's user."""
        return denials_of(self.lines)

    @property
    def stays_at_standby(self) -> bool:
        """Return whether it needs ``round_robin``, with which it does not return to its first address."""
        return len(self.remotes) > 1 and self.links[0].returns is False


def connections_of(design: Design) -> list[list[Link]]:
    """Return the written links of each connection."""
    connections: dict[Hashable, list[Link]] = defaultdict(list)
    for link in _written_links(design):
        connections[link.connection or link.id, frozenset((link.tail, link.head))].append(link)
    return [*connections.values()]


def bridge_of(design: Design, links: Sequence[Link], opener: int | None = None) -> Bridge:
    """Return the bridge for the links of a connection, at the first end that can open it. Raises `Unbridgeable`.

    `opener` is the end to try first.
    """
    *preferred, last = sorted(_possible_openers(design, links), key=lambda end: end != opener)
    for local in preferred:
        try:
            return _opened_by(design, links, local)
        except Unbridgeable:
            continue  # The other end may open it. If not, its reason is raised.
    return _opened_by(design, links, last)


class NamedBridge(NamedTuple):
    """A bridge with its `name`, which is also its client id. A clean session keeps no backlog."""

    name: str
    local_id: str
    #: See `Session.link`.
    link: str
    bridge: Bridge
    #: The ids of its links that need QoS 1.
    with_qos: frozenset[str]
    #: The session at the remote broker holds the incoming messages, and the local one the outgoing messages.
    has_clean_remote_session: bool
    has_clean_local_session: bool
    #: A bridge that dials only external brokers has no login, and uses no TLS.
    has_login: bool
    #: The filters of earlier runs that a remote session may still have.
    stale_filters: Sequence[str] = ()

    @property
    def login(self) -> Login | None:
        """Return its login, which the dialled broker uses as the client id."""
        return Login(self.name, "link", self.name) if self.has_login else None

    @property
    def grants(self) -> list[Grant]:
        """Return the lines of its login at each broker that it dials."""
        return bridge_grants(self.bridge, self.name)

    def lines_of(self, direction: str) -> tuple[SessionLine, ...]:
        """Return the lines of the session for one direction."""
        lines = []
        for line in self.bridge.lines:
            if line.direction == direction:
                prefixes = line.local_prefix, line.remote_prefix
                strip, add = prefixes if direction == "out" else prefixes[::-1]
                lines.append(SessionLine(int(line.link.shown_id in self.with_qos), line.sent_filter, strip, add))
        return tuple(dict.fromkeys(lines))


def link_name(link: Link, taken: Collection[str] = ()) -> str:
    """Return a name for the bridge whose first link this is."""
    spelt = link.shown_id.replace("->", "-to-").replace("--", "-with-")
    name = re.sub(r"[^A-Za-z0-9_.-]+", "-", spelt)
    if name != spelt or name in taken:
        return f"{name.strip('-')}-{hashlib.sha256(repr(link.shown_id).encode()).hexdigest()[:6]}"
    return name


def named_bridge(bridge: Bridge, link: str, sessions: Sessions, *, has_login: bool) -> NamedBridge:
    """Return a bridge with the client ids that it has in a new folder."""
    is_free = link.lower() != OPERATOR.name and not link.lower().startswith(("app-", "server-", "link-"))
    name = link if not has_login or (is_free and is_login_name(link)) else link_login(link).name
    clean = {line.direction for line in bridge.lines if line.link.shown_id in sessions.clean}
    keeping = {line.direction for line in bridge.lines if line.link.durable}
    return NamedBridge(
        name=name,
        local_id=default_local_id(name),
        link=link,
        bridge=bridge,
        with_qos=frozenset(own.shown_id for own in bridge.links if own.shown_id in sessions.with_qos),
        has_clean_remote_session=bool(clean) and "in" not in keeping,
        has_clean_local_session=bool(clean) and "out" not in keeping,
        has_login=has_login,
    )


def sessions_of_bridge(
    named: NamedBridge, hosts: Sequence[str], saving: Collection[int], earlier: Mapping[str, Session]
) -> Iterator[Session]:
    """Yield the local session of a bridge, and then its remote ones. The brokers in `saving` save their sessions."""
    bridge = named.bridge
    denials = tuple(denial.remote_filter for denial in bridge.denials)
    for sender in (bridge.local, *bridge.remotes):
        is_local = sender == bridge.local
        is_clean = named.has_clean_local_session if is_local else named.has_clean_remote_session
        receivers = bridge.remotes if is_local else [bridge.local]
        session = Session(
            host=hosts[sender],
            client_id=named.local_id if is_local else named.name,
            link=named.link,
            is_local=is_local,
            receivers=tuple(hosts[receiver] for receiver in receivers),
            lines=named.lines_of("out" if is_local else "in"),
            denials=denials,
            is_saved=sender in saving and not is_clean,
        )
        saved = {line.filter for line in session.lines if session.is_saved}
        if session.name in earlier:
            saved.update(earlier[session.name].subscriptions)
        yield session._replace(subscriptions=tuple(sorted(saved)))


class ClientIds(NamedTuple):
    """The ids of a bridge at the brokers that it dials, and at its own."""

    remote: str
    local: str


def default_local_id(remote_id: str) -> str:
    """Return the id that Mosquitto gives to the local session of a bridge."""
    return f"local.{remote_id}"


def client_ids(
    wanted: Sequence[Session], earlier: Sequence[Session], backlogs: Backlogs, can_have: Callable[[Session, str], bool]
) -> dict[str, ClientIds]:
    """Return the ids of each bridge by its `Session.link`. The `wanted` sessions have the ids of a new folder."""
    choice = _Choice(can_have)
    choice.continue_best(_similar_pairs(wanted, earlier))
    unclaimed = (old for old in earlier if not old.is_retired and old.client_id not in choice.taken)
    if any(old.queued_filters for old in unclaimed):
        choice.continue_best(_moved_pairs([new for new in wanted if not choice.has(new)], backlogs))

    recorded = {(old.host, old.client_id) for old in earlier}
    by_link: dict[str, list[Session]] = defaultdict(list)
    for new in wanted:
        by_link[new.link].append(new)
    ids = {}
    for link, sessions in by_link.items():
        remotes = [new for new in sessions if not new.is_local]
        remote = choice.id_of(remotes, remotes[0].client_id, recorded)
        local = choice.id_of([new for new in sessions if new.is_local], default_local_id(remote), recorded)
        ids[link] = ClientIds(remote, local)
    return ids


class _Choice:
    """The ids that are given so far. A remote id is also a login, so each is unique in the whole project."""

    def __init__(self, can_have: Callable[[Session, str], bool]) -> None:
        self._can_have = can_have
        self._ids: dict[tuple[str, bool], str] = {}
        self.taken: set[str] = set()

    def has(self, new: Session) -> bool:
        return (new.link, new.is_local) in self._ids

    def continue_best(self, pairs: Iterable[tuple[Session, Session]]) -> None:
        """Give new sessions the ids of old ones, starting with the most similar pair."""
        for new, old in sorted(pairs, key=lambda pair: _similarity(*pair), reverse=True):
            if not self.has(new) and old.client_id not in self.taken and self._can_have(new, old.client_id):
                self._give(new, old.client_id)

    def id_of(self, sessions: Sequence[Session], wanted: str, recorded: set[tuple[str, str]]) -> str:
        """Return the id of one side of a bridge. A new id takes over no session of another link."""
        first = sessions[0]
        candidates = chain([wanted], (f"{wanted[:56]}-{number}" for number in count(2)))
        while not self.has(first):
            candidate = next(candidates)
            if candidate not in self.taken and not any((new.host, candidate) in recorded for new in sessions):
                self._give(first, candidate)
        return self._ids[first.link, first.is_local]

    def _give(self, new: Session, client_id: str) -> None:
        self._ids[new.link, new.is_local] = client_id
        self.taken.add(client_id)


def _similarity(new: Session, old: Session) -> tuple[bool, ...]:
    is_same_side, is_same_link = new.is_local == old.is_local, new.link == old.link
    is_unchanged = is_same_side and is_same_link and new.lines == old.lines
    return not old.is_retired, is_unchanged, old.queues_topics_of(new), is_same_link, is_same_side


def _similar_pairs(wanted: Sequence[Session], earlier: Sequence[Session]) -> Iterator[tuple[Session, Session]]:
    """Yield each new session with the old ones at its broker that have its link or one of its receivers."""
    index: dict[tuple[str, ...], list[Session]] = defaultdict(list)
    for old in earlier:
        for key in _keys(old):
            index[key].append(old)
    for new in wanted:
        for old in (old for key in _keys(new) for old in index[key]):
            if new.is_local == old.is_local or old.queues_topics_of(new):
                yield new, old


def _keys(session: Session) -> list[tuple[str, ...]]:
    return [(session.host, "link", session.link), *((session.host, "to", host) for host in session.receivers)]


def _moved_pairs(wanted: Sequence[Session], backlogs: Backlogs) -> Iterator[tuple[Session, Session]]:
    """Yield each new session with the old ones whose backlog it may deliver through another receiver."""
    by_host: dict[str, list[Session]] = defaultdict(list)
    for new in wanted:
        by_host[new.host].append(new)
    if not by_host:
        return
    for old in dict.fromkeys(backlog.session for backlog in backlogs.waiting):
        yield from ((new, old) for new in by_host[old.host] if old.queues_topics_of(new))


class Grant(NamedTuple):
    """A ``topic`` line of an access list."""

    access: Literal["read", "write", "readwrite", "deny"]
    filter: str


def bridge_grants(bridge: Bridge, client_id: str) -> list[Grant]:
    """Return what a bridge may do at each broker that it dials. It also reports its state there."""
    grants = [Grant("deny", denial.remote_filter) for denial in bridge.denials]
    grants += (Grant("write" if line.direction == "out" else "read", line.remote_filter) for line in bridge.lines)
    grants.append(Grant("write", f"$SYS/broker/connection/{client_id}/state"))
    return [*dict.fromkeys(grants)]


def unrestricted_grants(filters: Iterable[str]) -> list[Grant]:
    """Return the lines that allow every topic. ``#`` matches no first level with ``$``, so `filters` supply those."""
    levels = {text.partition("/")[0] for text in filters if text.startswith("$")}
    reserved = sorted(level for level in levels if level.isprintable() and level != "$SYS")
    return [Grant("readwrite", "#"), *(Grant("readwrite", f"{level}/#") for level in reserved), Grant("read", "$SYS/#")]


def _written_links(design: Design) -> Iterator[Link]:
    """Yield each link with its written filters. A check splits a link whose sender copies a message for each filter."""
    links = design.topology.links
    parts = Counter(link.place for link in links)
    for link in links:
        count = parts.pop(link.place, 0)
        entry = entry_of(design, link) if count > 1 else None
        if entry is not None and entry.topics is not None:
            filters = []
            for position, item in enumerate(entry.topics):
                place = link.place.below("topics").below(position)
                filters.append(LinkFilter(place, item.filter, item.strip, item.add, item.deny, to=item.to))
            yield with_renaming_order(replace(link, filters=tuple(filters), one_way=not entry.between), "mosquitto")
        elif count:
            yield link


def _possible_openers(design: Design, links: Sequence[Link]) -> list[int]:
    """Return the ends that can open a bridge, best first. The order never depends on other links."""
    first, brokers = links[0], design.topology.brokers
    standbys = _standbys(first)
    for link in links[1:]:
        if _standbys(link) != standbys or (standbys and (link.returns is False) != (first.returns is False)):
            reason = f"this link shares a bridge with `{first.shown_id}`, but not its standby addresses"
            advice = "give both the same `alternatives` and `returns`, or each its own `connection`"
            raise Unbridgeable(link.place.below("connection"), reason, advice)
    ends = [end for end in (first.tail, first.head) if end not in standbys and not brokers[end].external]
    if not ends:
        reason = "a bridge has standby addresses only for the broker that it dials"
        raise Unbridgeable(first.place.below("alternatives"), reason, f"keep those of one end; {ASSUME_LINK}")
    if any(entry.deny for entry in first.filters or ()):
        # If the receiver dials, the denied messages stay at their sender.
        return sorted(ends, key=lambda end: end != first.head)
    # The brokers of a fleet dial their hub, which may be unable to reach them.
    return sorted(ends, key=lambda end: design.loaded.origins.match_at(brokers[end].place) is None)


def _standbys(link: Link) -> dict[int, tuple[int, ...]]:
    return {end: standbys for end, standbys in link.alternatives if standbys}


def _opened_by(design: Design, links: Sequence[Link], local: int) -> Bridge:
    first = links[0]
    remote = first.head if local == first.tail else first.tail
    standbys = [standby for standby in _standbys(first).get(remote, ()) if standby != local]
    bridge = Bridge(links, local, (remote, *standbys), topic_lines(links, local))
    for line in bridge.lines:
        if line.denials:
            _require_access_list(design, bridge, line)
    return bridge


def _require_access_list(design: Design, bridge: Bridge, line: TopicLine) -> None:
    """Raise `Unbridgeable` if the remote brokers cannot apply the denials of a line."""
    topology, place = design.topology, line.denials[0].place
    advice = "list the forwarded topics in place of `deny`"
    for remote in bridge.remotes:
        name = topology.brokers[remote].id
        if topology.brokers[remote].external:
            raise Unbridgeable(place, f"only the access list of `{name}` can deny a topic", advice, ACCESS_LISTS)
        if (topology.releases.get(remote) or (2,)) < (2,):
            raise Unbridgeable(place, f"`{name}` needs Mosquitto 2.0 to deny a topic", advice, ACCESS_LISTS)
    if line.direction == "out" and line.link.durable and design.has_max_outage:
        reason = "only the receiver can deny these topics, so they would fill the sender's queue in an outage"
        raise Unbridgeable(place, reason, advice, ACCESS_LISTS)


class Unbridgeable(Exception):
    """No bridge implements a key. `condition` is the assumption that names another program for it, if any."""

    def __init__(self, place: Place, reason: str, advice: str, condition: str = "") -> None:
        super().__init__(reason)
        self.refusal = Refusal(place, reason, advice)
        self.condition = condition


def topic_lines(links: Sequence[Link], local: int) -> list[TopicLine]:
    """Return the lines of a bridge that the broker `local` opens for some links. Raises `Unbridgeable`."""
    lines: list[TopicLine] = []
    for link in links:
        senders = (link.tail,) if link.one_way else (link.tail, link.head)
        for sender in senders:
            lines += _lines_of_direction(link, "out" if sender == local else "in")
    _require_exact_denials(lines)
    if len(links) > 1:
        _require_one_name(lines)
    return lines


def _lines_of_direction(link: Link, direction: Literal["in", "out"]) -> Iterator[TopicLine]:
    filters = (LinkFilter(link.place, "#"),) if link.filters is None else link.filters
    denied: list[LinkFilter] = []
    for entry in filters:
        if entry.deny:
            denied.append(entry)
            continue
        if any(MQTT_FILTERS.covers(earlier.filter, entry.filter) for earlier in denied):
            continue
        strip, add = _prefixes(entry)
        local_prefix, remote_prefix = (strip, add) if direction == "out" else (add, strip)
        denials = []
        for earlier in denied:
            common = MQTT_FILTERS.intersection(earlier.filter, entry.filter)
            if common is None:
                continue
            if direction == "in" or strip == add:
                denials.append(Denial(common, earlier.place, link))
            else:
                denials.append(Denial(add + common.removeprefix(strip), earlier.place, link))
        pattern = entry.filter.removeprefix(strip)
        yield TopicLine(link, entry.place, direction, pattern, local_prefix, remote_prefix, tuple(denials))


def _prefixes(entry: LinkFilter) -> tuple[str, str]:
    """Return the prefix that a line removes from a topic, and the one that it adds. Raises `Unbridgeable`."""
    if entry.to is not None:
        if _WILDCARD.search(entry.filter):
            reason = "a bridge cannot give one name to all the topics of a wildcard"
            raise Unbridgeable(entry.place.below("to"), reason, "rename with `strip` and `add`", MERGES_TOPICS)
        return entry.filter, entry.to
    strip, add = entry.strip, entry.add
    if _WILDCARD.search(strip) or not entry.filter.startswith(strip):
        reason = "a bridge removes only a prefix that its filter spells out"
        raise Unbridgeable(entry.place.below("strip"), reason, "start the filter with that prefix, or remove `strip`")
    if strip == entry.filter and not add:
        return "", ""  # A topic cannot be empty, so the prefix stays.
    if _WILDCARD.search(add) or _MISPLACED_WILDCARD.search(add + entry.filter.removeprefix(strip)):
        reason = "a bridge needs a valid filter at both brokers, and this prefix gives none"
        raise Unbridgeable(entry.place.below("add"), reason, "end the prefix with `/`, and put no wildcard in it")
    return strip, add


def _require_exact_denials(lines: Sequence[TopicLine]) -> None:
    """Raise `Unbridgeable` if a denial would also block a topic that one of the lines must forward."""
    for denial in denials_of(lines):
        for line in lines:
            common = MQTT_FILTERS.intersection(denial.remote_filter, line.remote_filter)
            if common is None or any(MQTT_FILTERS.covers(own.remote_filter, common) for own in line.denials):
                continue
            reason = f"an access list that denies these topics would also block `{line.sent_filter}` on this bridge"
            advice = "list the forwarded topics in place of `deny`"
            raise Unbridgeable(denial.place, reason, advice, ACCESS_LISTS)


def _require_one_name(lines: Sequence[TopicLine]) -> None:
    """Raise `Unbridgeable` if two links give one message different names. A bridge applies only its first prefix."""
    if not any(line.local_prefix or line.remote_prefix for line in lines):
        return
    for first, second in combinations(lines, 2):
        if first.link is second.link or first.direction != second.direction:
            continue
        renames_alike = (first.local_prefix, first.remote_prefix) == (second.local_prefix, second.remote_prefix)
        if not renames_alike and MQTT_FILTERS.overlap(first.sent_filter, second.sent_filter):
            reason = f"one bridge cannot forward these topics under two names, and `{first.link.shown_id}` has them too"
            raise Unbridgeable(second.place, reason, "give each of the two links its own `connection`")


def denials_of(lines: Sequence[TopicLine]) -> list[Denial]:
    """Return the denials of a bridge, without those that an earlier one covers."""
    denials: list[Denial] = []
    for line in lines:
        for denial in line.denials:
            if not any(MQTT_FILTERS.covers(earlier.remote_filter, denial.remote_filter) for earlier in denials):
                denials.append(denial)
    return denials
