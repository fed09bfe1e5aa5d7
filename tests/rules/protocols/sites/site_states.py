"""Models the failover protocol within one site, with each participant's view, in every interleaving.

A broker is active, standby, suspected or dead. A sender that gets no acknowledgement warns the first standby. The
standby becomes active, announces this to all participants, and probes every unresolved suspect. A suspect then becomes
dead or a standby. A broker that learns it was replaced discards its pending work.

The bounded check treats all this as one atomic step. Here, messages arrive one by one in any order, a slow broker can
resume after being suspected, and several senders can suspect it.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterator
from random import Random
from typing import Final, Literal, NamedTuple, TypeAlias

State: TypeAlias = Literal["active", "standby", "suspected", "dead"]

#: The number of outside senders: a client and the parent site.
SENDERS: Final = 2


class View(NamedTuple):
    """A participant's belief about the site's brokers.

    `take_overs` counts the failovers it knows of, and `settled` the resolved suspicions. Higher counts are newer.
    """

    states: tuple[State, ...]
    take_overs: int = 0
    settled: int = 0

    @property
    def active(self) -> int:
        """Return the active broker."""
        return self.states.index("active")

    def first_standby(self) -> int | None:
        """Return the next standby after the active broker in ring order, or None.

        A recovered broker goes to the back of the ring, so the choice does not depend on who knows that it has
        recovered.
        """
        after = self.active + 1
        ring = (*range(after, len(self.states)), *range(after))
        return next((broker for broker in ring if self.states[broker] == "standby"), None)


class Message(NamedTuple):
    """A warning about the active broker, an announced view (`news`), or a liveness probe or its answer."""

    kind: Literal["warning", "news", "probe", "answer"]
    sender: int
    to: int
    view: View


class Site(NamedTuple):
    """The state of a site.

    `views` lists the brokers first, then the senders. `pending` holds the brokers with messages to forward, `probing`
    the open (prober, suspect) pairs, and `slow` the stalled brokers. `failures` counts the failures so far.
    """

    views: tuple[View, ...]
    messages: frozenset[Message]
    crashed: frozenset[int]
    slow: frozenset[int]
    pending: frozenset[int]
    probing: frozenset[tuple[int, int]]
    failures: int


def start(brokers: int) -> Site:
    """Create a site whose first broker is active."""
    view = View(("active", *("standby" for _ in range(brokers - 1))))
    return Site((view,) * (brokers + SENDERS), frozenset(), frozenset(), frozenset(), frozenset((0,)), frozenset(), 0)


def following(site: Site, failures: int) -> Iterator[Site]:
    """Yield the successor states, allowing at most `failures` crashed or slow brokers."""
    brokers = len(site.views[0].states)
    if site.failures < failures:
        for broker in range(brokers):
            # Only the failure of an active broker is observable.
            if site.views[broker].active == broker and broker not in site.crashed and broker not in site.slow:
                failed = site._replace(failures=site.failures + 1)
                yield failed._replace(crashed=site.crashed | {broker}, pending=site.pending - {broker})
                yield failed._replace(slow=site.slow | {broker})
    for broker in site.slow:
        yield site._replace(slow=site.slow - {broker})
    for broker in range(brokers, brokers + SENDERS):
        yield from _warn(site, broker)
    # Sort, because string hashes vary between processes and random runs must be reproducible.
    for message in sorted(site.messages):
        left = site._replace(messages=site.messages - {message})
        if message.to in site.crashed:
            yield left
        elif message.to not in site.slow:
            yield _receive(left, message)
    for prober, suspect in site.probing:
        if prober not in site.crashed and prober not in site.slow:
            # The probe can time out even if an answer is in transit.
            yield _resolve_suspect(site, prober, suspect, "dead")


def _warn(site: Site, broker: int) -> Iterator[Site]:
    """Let a sender warn the first standby if its presumed active broker is silent."""
    view = site.views[broker]
    active, successor = view.active, view.first_standby()
    silent = active in site.crashed or active in site.slow
    if silent and successor is not None:
        warning = Message("warning", broker, successor, view)
        if warning not in site.messages:
            yield site._replace(messages=site.messages | {warning})


def _receive(site: Site, message: Message) -> Site:
    own_view = site.views[message.to]
    if message.kind == "warning":
        # A receiver with a newer view corrects the sender. A receiver with an older view waits.
        if message.view.take_overs < own_view.take_overs:
            return _send(site, Message("news", message.to, message.sender, own_view))
        if message.view.take_overs > own_view.take_overs:
            return site
        return _take_over(site, message.to)
    if message.kind == "probe":
        return _send(
            _believe(site, message.to, message.view), Message("answer", message.to, message.sender, message.view)
        )
    if message.kind == "answer":
        return _resolve_suspect(site, message.to, message.sender, "standby")
    return _believe(site, message.to, message.view)


def _take_over(site: Site, successor: int) -> Site:
    """Make the standby active and mark its predecessor as suspected."""
    view = site.views[successor]
    suspect = view.active
    if suspect == successor:
        return site
    states = list(view.states)
    states[suspect], states[successor] = "suspected", "active"
    after = View(tuple(states), view.take_overs + 1, view.settled)
    # Probe earlier suspects too, because their prober may have failed before they replied.
    suspects = [broker for broker, state in enumerate(states) if state == "suspected"]
    probing = site.probing | {(successor, broker) for broker in suspects}
    site = _announce(
        _set(site, successor, after)._replace(pending=site.pending | {successor}, probing=probing), successor
    )
    for broker in suspects:
        site = _send(site, Message("probe", successor, broker, after))
    return site


def _resolve_suspect(site: Site, prober: int, suspect: int, state: State) -> Site:
    """Mark a suspect as dead or standby and announce the result."""
    view = site.views[prober]
    if view.active != prober or view.states[suspect] not in ("suspected", "dead") or view.states[suspect] == state:
        return site._replace(probing=site.probing - {(prober, suspect)})
    states = list(view.states)
    states[suspect] = state
    site = _set(site, prober, View(tuple(states), view.take_overs, view.settled + 1))
    return _announce(site._replace(probing=site.probing - {(prober, suspect)}), prober)


def _believe(site: Site, broker: int, view: View) -> Site:
    """Adopt a newer view. A broker that is not active in it discards its pending work."""
    own_view = site.views[broker]
    if (view.take_overs, view.settled) <= (own_view.take_overs, own_view.settled):
        return site
    site = _set(site, broker, view)
    brokers = len(view.states)
    if broker < brokers and view.active != broker:
        gone = frozenset(pair for pair in site.probing if pair[0] == broker)
        site = site._replace(pending=site.pending - {broker}, probing=site.probing - gone)
        if view.states[broker] == "dead":
            # A live broker that is considered dead reports that it is alive.
            site = _send(site, Message("answer", broker, view.active, view))
    return site


def _announce(site: Site, broker: int) -> Site:
    view = site.views[broker]
    news = {Message("news", broker, other, view) for other in range(len(site.views)) if other != broker}
    return site._replace(messages=site.messages | news)


def _send(site: Site, message: Message) -> Site:
    return site._replace(messages=site.messages | {message})


def _set(site: Site, broker: int, view: View) -> Site:
    return site._replace(views=(*site.views[:broker], view, *site.views[broker + 1 :]))


class Violation(NamedTuple):
    """A violation in a quiescent site, with the states that lead to it."""

    what: str
    way: tuple[Site, ...]


def faults(site: Site) -> Iterator[str]:
    """Yield the violations in a quiescent site."""
    brokers = len(site.views[0].states)
    living = [broker for broker in range(brokers) if broker not in site.crashed]
    active = [broker for broker in living if site.views[broker].active == broker]
    if len(active) != 1:
        yield f"{len(active)} brokers are active"
        return
    true = site.views[active[0]]
    for broker, view in enumerate(site.views):
        if broker not in site.crashed and view.states != true.states:
            yield f"{broker} has a stale view"
    if site.pending - site.crashed != set(active):
        yield "a broker that is not active has something pending"
    for broker in range(brokers):
        if (true.states[broker] == "dead") != (broker in site.crashed):
            yield f"{broker} is {true.states[broker]} for the others"


def is_settled(site: Site) -> bool:
    """Return whether the site has no pending message, slow broker, open probe or undetected crash."""
    brokers = len(site.views[0].states)
    silent = any(site.views[broker].active in site.crashed for broker in range(brokers, len(site.views)))
    return not (site.messages or site.slow or site.probing or silent)


def tidied(site: Site) -> Site:
    """Reduce a state by dropping stale messages and sorting the interchangeable senders.

    Views only get newer, so a stale announcement can never have an effect.
    """
    brokers = len(site.views[0].states)

    def is_late(message: Message) -> bool:
        known = site.views[message.to]
        is_old = (message.view.take_overs, message.view.settled) <= (known.take_overs, known.settled)
        return message.to in site.crashed or (message.kind == "news" and is_old)

    messages = [message for message in site.messages if not is_late(message)]

    def look(sender: int) -> tuple[object, ...]:
        """Return the sort key of a sender."""
        own = (message for message in messages if sender in (message.sender, message.to))
        return site.views[sender], sorted(
            (message.kind, message.sender == sender, min(message.sender, message.to), message.view) for message in own
        )

    ordered = sorted(range(brokers, brokers + SENDERS), key=look)
    place = {sender: brokers + number for number, sender in enumerate(ordered)}
    views = (*site.views[:brokers], *(site.views[sender] for sender in ordered))
    moved = (
        message._replace(sender=place.get(message.sender, message.sender), to=place.get(message.to, message.to))
        for message in messages
    )
    return site._replace(views=views, messages=frozenset(moved))


def search(
    brokers: int, failures: int, most: int = 1_000_000, tidy: Callable[[Site], Site] = tidied
) -> tuple[Violation | None, int]:
    """Return the first violation and the number of states visited. Raises `OverflowError` above `most` states."""
    first = start(brokers)
    come_from: dict[Site, Site | None] = {first: None}
    waiting = deque([first])
    while waiting:
        site = waiting.popleft()
        if is_settled(site):
            for what in faults(site):
                way: list[Site] = []
                at: Site | None = site
                while at is not None:
                    way.append(at)
                    at = come_from[at]
                return Violation(what, tuple(reversed(way))), len(come_from)
        for after in map(tidy, following(site, failures)):
            if after not in come_from:
                come_from[after] = site
                waiting.append(after)
                if len(come_from) > most:
                    raise OverflowError(f"more than {most:,} states")
    return None, len(come_from)


def back_again(brokers: int) -> Site:
    """Create a site whose first broker was slow and is a standby again, with both announcements in transit."""
    site = _take_over(start(brokers)._replace(slow=frozenset((0,)), failures=1), 1)._replace(slow=frozenset())
    for kind, to in (("probe", 0), ("answer", 1)):
        (message,) = [message for message in site.messages if (message.kind, message.to) == (kind, to)]
        site = _receive(site._replace(messages=site.messages - {message}), message)
    return site


def walk(site: Site, failures: int, random: Random, most: int = 2_000) -> list[str] | None:
    """Return the violations at the end of one random run, or None if it is still active after `most` steps."""
    for _ in range(most):
        if is_settled(site) and site.failures == failures:
            return list(faults(site))
        ways = list(following(site, failures))
        if not ways:
            return list(faults(site))
        site = tidied(random.choice(ways))
    return None
