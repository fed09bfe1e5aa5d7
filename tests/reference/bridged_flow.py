"""The reference for links: follows one message through every pick and every order of arrival."""

import copy as copying
import json
from collections import Counter, defaultdict
from dataclasses import dataclass
from fractions import Fraction
from functools import lru_cache
from itertools import islice, product, takewhile
from operator import attrgetter
from typing import NamedTuple

from tests.reference.bridged_topics import SEPARATORS, Renaming, link_filters, renaming_of

#: A topic that has gained this many levels grows for ever. The files have too few brokers and hops to stop it later.
#: Likewise, if a copy has lost a prefix this often, the rounds of its loop depend only on the length of its topic.
MAX_GROWTH = 7
#: In RabbitMQ, `max-hops` is 1 by default, and federation never returns a message to a broker that it has left.
RABBITMQ_GUARD = {"visited": "broker", "hops": 1}
#: The search of one message gives up after this many steps.
MAX_STEPS = 400


class TooLarge(Exception):
    """A message has too many copies, picks and orders."""


class Arc(NamedTuple):
    """One working direction of a link. `number` is the position of the link in the file."""

    number: int
    link: dict
    sender: str
    receiver: str
    filters: tuple | None
    latency: Fraction


class Header(NamedTuple):
    """All that decides where a copy goes next."""

    broker: str
    topic: str
    #: The number of the link that brought the copy, if split horizon remembers it.
    came_by: int | None = None
    #: The counter of each guarded link that the copy has crossed, as far as a limit can notice.
    counted: tuple = ()
    visited: frozenset = frozenset()


class Step(NamedTuple):
    """One link on the path of a copy."""

    number: int
    header: Header
    #: What the link did to the topic. It has `strip` only if the topic had that prefix.
    renaming: Renaming
    sender: str
    #: Numbers the copies of a link that sends a message more than once.
    nth: int = 0


@dataclass(eq=False)
class Copy:
    """A copy that arrives at `header.broker`. There is one object for each path."""

    header: Header
    path: tuple = ()
    #: The time at which the broker has processed it.
    time: Fraction = 0
    #: The path up to the last link that forgets. Copies with equal values are one message for deduplication.
    message: tuple = ()
    is_deduplicated: bool = False
    #: The copy has closed a cycle that it can repeat for ever. It is not followed further.
    loops: bool = False
    #: What its broker may send next, once that is known.
    picks: list | None = None

    def __post_init__(self):
        #: What a receiver compares to recognise a copy, and a key that sorts copies in a fixed order.
        self.identity = self.message, self.header.broker, self.header.topic
        self.rank = [step.number for step in self.path]


class Run(NamedTuple):
    """The copies that brokers accept under one combination of picks and one order, including the published one."""

    copies: frozenset
    #: A fallback took a message from a working link. Delivery assumes that this does not happen.
    deprives: bool


def exact(number):
    return number if isinstance(number, int) else Fraction(str(number))


def connection_of(link):
    return link.get("connection", link["id"])


def ends_of(link):
    return link.get("between") or [link["from"], link["to"]]


def first_up(brokers, failed):
    return next((broker for broker in brokers if broker not in failed), None)


def networks_of(document):
    """Return a function that builds a `Network`. The generator tries many files on one network, and those share it."""
    brokers = {name: broker | {"tags": []} for name, broker in document["brokers"].items()}
    text = json.dumps({"brokers": brokers, "links": document["links"], "routing": document["routing"]})
    has_demand = any("demand_hops" in link for link in document["links"])

    def network(failed, subscriptions, placed):
        demand = tuple(subscriptions) if has_demand and subscriptions is not None else None
        return _shared_network(text, failed, demand, tuple((placed or {}).items()))

    return network


@lru_cache(maxsize=200)
def _shared_network(text, failed, subscriptions, placed):
    return Network(json.loads(text), failed, subscriptions, dict(placed))


class Network:
    """The links of a topology while the brokers and connections in `failed` are down.

    `subscriptions` holds pairs of a broker and a filter. It is None if the file declares no subscriber. `placed` maps
    the id and an end of a link to the standby at which that end was before the failure.
    """

    def __init__(self, document, failed=frozenset(), subscriptions=None, placed=None):
        self.placed = placed or {}
        self.brokers, self.links = document["brokers"], document["links"]
        self.routing = document["routing"]
        self.syntax = self.routing.get("syntax", "mqtt")
        self.subscriptions = subscriptions
        # A broker's guard overrides single keys of `routing.guard`, and keeps the others.
        shared = (RABBITMQ_GUARD if self.routing.get("product") == "rabbitmq" else {}) | self.routing.get("guard", {})
        self.guards = {name: shared | broker.get("guard", {}) for name, broker in self.brokers.items()}
        limits = [guard.get("hops", 0) for guard in self.guards.values()]
        self._highest_limit = max(limits + [link.get("max_hops", 0) for link in self.links])
        self.leaving = defaultdict(list)
        for number, link in enumerate(self.links):
            if connection_of(link) not in failed:
                self._add_link(number, link, failed)
        self.use_arcs(self.leaving)

    def use_arcs(self, leaving):
        self.leaving = leaving
        arcs = [arc for arcs in self.leaving.values() for arc in arcs]
        self._deduplicating = {arc.receiver for arc in arcs if arc.link.get("deduplicated")}
        self._combinations = {broker: [*combinations_of(self.leaving[broker])] for broker in self.brokers}
        self._runs, self._repeats, self._names = {}, {}, {}

    def _add_link(self, number, link, failed):
        # `between` applies every key in both directions: also `add`, `strip` and `choice`. It does not undo a renaming.
        ends = ends_of(link)
        directions = [ends, ends[::-1]] if "between" in link else [ends]
        for tail, head in directions:
            latency = link.get("latency_ms", 0)
            if isinstance(latency, dict):
                latency = latency[f"{tail}->{head}"]
            sender, receiver = (first_up(self._addresses(link, end), failed) for end in (tail, head))
            if sender and receiver and sender != receiver:
                arc = Arc(number, link, sender, receiver, link_filters(link, self.syntax), exact(latency))
                self.leaving[sender].append(arc)

    def _addresses(self, link, end):
        return [self.placed.get((link["id"], end), end), end, *link.get("alternatives", {}).get(end, ())]

    def without_arcs(self, *, senders=(), receivers=(), pairs=()):
        """Return the network in which some brokers forward nothing, or take nothing. No link moves to a standby.

        Nothing goes from the first broker to the second in each of `pairs`.
        """
        leaving = defaultdict(list)
        for broker in self.brokers.keys() - senders:
            arcs = (arc for arc in self.leaving[broker] if (broker, arc.receiver) not in pairs)
            leaving[broker] = [arc for arc in arcs if arc.receiver not in receivers]
        network = copying.copy(self)
        network.use_arcs(leaving)
        return network

    def relays(self, broker):
        return self.brokers[broker].get("transit", True)

    def reachable(self, start, *, through_any=True):
        """Return the brokers to which a chain of links leads, whatever their filters and limits.

        A chain also passes a broker with ``transit: false``, unless `through_any` is false.
        """
        reached = [start]
        for broker in reached:
            if through_any or broker == start or self.relays(broker):
                reached += {arc.receiver for arc in self.leaving[broker]}.difference(reached)
        return set(reached)

    def onward(self, step):
        """Return the brokers to which later links could take a copy under the name that a step has given it.

        They do not lead back through the sender. Nor do they include a link that renames all that it forwards.
        """
        reached = [step.header.broker]
        for broker in reached:
            keeping = (arc for arc in self.leaving[broker] if not _always_renames(arc))
            reached += {arc.receiver for arc in keeping}.difference(reached, [step.sender])
        return set(reached)

    def picks_of(self, broker):
        """Return the links that a broker uses under each combination of picks."""
        return [picked for picked, _ in self._combinations[broker]]

    def runs(self, broker, topic, order=None):
        """Return every run of one message. Copies arrive in any order, or sorted by the key `order` with any ties."""
        order = order if self._deduplicating else None
        if (broker, topic, order) not in self._runs:
            published = Copy(Header(broker, topic), time=self._processing(broker))
            self._runs[broker, topic, order] = None  # A search that gives up does so at once the next time.
            self._runs[broker, topic, order] = self._search(published, order)
        if self._runs[broker, topic, order] is None:
            raise TooLarge
        return self._runs[broker, topic, order]

    def repeats(self, broker, topic):
        """Return whether a message loops, and each broker and name that gets two copies of it in one run."""
        if (broker, topic) not in self._repeats:
            runs, repeated = self.runs(broker, topic), set()
            for run in runs:
                counts = Counter((copy.header.broker, copy.header.topic) for copy in run.copies if not copy.loops)
                repeated |= {arrival for arrival, count in counts.items() if count > 1}
            self._repeats[broker, topic] = any(copy.loops for run in runs for copy in run.copies), sorted(repeated)
        return self._repeats[broker, topic]

    def endless(self, run):
        """Return the copies of a run that arrive again in each round of a loop that keeps the topic."""
        copies = set()
        for looping in (copy for copy in run.copies if copy.loops and copy.path[-1] in copy.path[:-1]):
            start = looping.path.index(looping.path[-1]) + 1
            renews = any(self.links[step.number].get("forgets") for step in looping.path[start:])
            for copy in run.copies:
                if copy.path[:start] == looping.path[:start] and self._passes_repeats(copy.path[start:], renews):
                    copies.add(copy)
        return copies

    def _passes_repeats(self, steps, is_new_message):
        """Return whether no receiver on some steps drops the copies of the later rounds."""
        for link in (self.links[step.number] for step in steps):
            is_new_message = is_new_message or link.get("forgets")
            if link.get("deduplicated") and not is_new_message:
                return False
        return True

    def from_later_rounds(self, run):
        """Return the copies of a run that have crossed a link twice, if a loop renames the message in each round.

        A copy with a name that its broker also gets in the first round is an ordinary duplicate.
        """
        if all(copy.path[-1] in copy.path[:-1] for copy in run.copies if copy.loops):
            return set()
        later = {copy for copy in run.copies if len({(hop.number, hop.sender) for hop in copy.path}) < len(copy.path)}
        early = {(copy.header.broker, copy.header.topic) for copy in run.copies if copy not in later}
        return {copy for copy in later if (copy.header.broker, copy.header.topic) not in early}

    def may_loop(self, broker, topic):
        """Return whether a message loops in some run. Each path is tried as if its copies won every race."""
        waiting = [(Copy(Header(broker, topic)), frozenset())]
        while waiting:
            copy, seen = waiting.pop()
            if copy.is_deduplicated and copy.identity in seen:
                continue
            if copy.loops:
                return True
            onward = set().union(*(sent for sent, _ in self._picks(copy, topic)))
            waiting += [(sent, seen | {copy.identity}) for sent in onward]
        return False

    def names_together(self, broker, topic):
        """Return each broker that gets a message under several names in one run, with those names."""
        if (broker, topic) not in self._names:
            together = set()
            for run in self.runs(broker, topic):
                names = defaultdict(set)
                for copy in (copy for copy in run.copies if not copy.loops):
                    names[copy.header.broker].add(copy.header.topic)
                together |= {(receiver, tuple(sorted(own))) for receiver, own in names.items() if len(own) > 1}
            self._names[broker, topic] = sorted(together)
        return self._names[broker, topic]

    def _processing(self, broker):
        return exact(self.brokers[broker].get("processing_ms", 0))

    def _search(self, published, order):
        # The published copy is accepted like any other, so the publisher's broker has seen its own message.
        waiting = [(frozenset(), frozenset([published]), False)]
        tried, runs = set(waiting), []
        while waiting:
            if len(tried) > MAX_STEPS:
                raise TooLarge
            accepted, in_flight, deprives = waiting.pop()
            # A record matters only to a broker that drops copies.
            seen = {copy.identity for copy in accepted} if self._deduplicating else ()
            in_flight = {copy for copy in in_flight if not (copy.is_deduplicated and copy.identity in seen)}
            if not in_flight:
                runs.append(Run(accepted, deprives))
            for copy in self._next_arrivals(in_flight, seen, order):
                copy.picks = copy.picks or [*self._picks(copy, published.header.topic)]
                for sent, is_deprived in copy.picks:
                    state = accepted | {copy}, frozenset(in_flight - {copy} | sent), deprives or is_deprived
                    if state not in tried:
                        tried.add(state)
                        waiting.append(state)
        return runs

    def _next_arrivals(self, in_flight, seen, order):
        """Return the copies that may arrive next. It does not matter when a copy arrives that can displace no other."""
        for copy in sorted(in_flight, key=attrgetter("rank")):
            if copy.header.broker not in self._deduplicating or copy.identity in seen:
                return [copy]
        if order and in_flight:
            first = min(map(order, in_flight))
            return [copy for copy in in_flight if order(copy) == first]
        return in_flight

    def _picks(self, copy, published_topic):
        """Yield the copies that a broker sends under each combination of picks, and whether a link is deprived."""
        if copy.loops or (copy.path and not self.relays(copy.header.broker)):
            yield set(), False
            return
        copies = {}
        for picked, deprives in self._combinations[copy.header.broker]:
            sending = self.forwarded(copy.header, picked)
            for arc, step in sending:
                if step not in copies:
                    copies[step] = self._crossed(copy, arc, step, published_topic)
            yield {copies[step] for _, step in sending}, deprives

    def forwarded(self, header, arcs):
        """Apply the filters and the loop prevention of the picked links."""
        guard, sending, served = self.guards[header.broker], [], set()
        for arc in arcs:
            renaming = renaming_of(arc.filters, header.topic)
            if renaming is None or self._exceeds_hop_limit(header, arc):
                continue
            topic = renaming.apply(header.topic)
            if not self._has_demand(arc, topic):
                continue
            if guard.get("once") and not arc.link.get("forgets"):
                if (arc.receiver, topic) in served:
                    continue
                served.add((arc.receiver, topic))
            if self._goes_back(header, arc) or self._revisits(header, arc):
                continue
            step = Step(arc.number, self._header_after(header, arc, topic), renaming, arc.sender)
            sending.append((arc, step))
            sending += [(arc, step._replace(nth=nth)) for nth in range(1, self._copies(arc, header.topic, topic))]
        return sending

    def _copies(self, arc, topic, renamed):
        """Return how many copies a link sends of a message that it forwards."""
        if arc.link.get("per_subscription") and self.subscriptions is not None:
            return sum(1 for _ in self._demand(arc, renamed))
        version = self.brokers[arc.sender].get("version", "2.0")
        if self.routing.get("product") == "mosquitto" and arc.filters and [*map(int, version.split("."))] >= [2, 1]:
            return sum(item.filter.matches(topic) for item in arc.filters)
        return 1

    def _exceeds_hop_limit(self, header, arc):
        limit = self._hop_limit(arc.link, arc.sender)
        return limit is not None and header.counted.count(arc.link.get("counter", "")) >= limit

    def _hop_limit(self, link, sender):
        # An unguarded link has no limit. A link with a `counter` has only its own, and others do not count that link.
        if _is_unguarded(link):
            return None
        return link.get("max_hops", None if link.get("counter") else self.guards[sender].get("hops"))

    def _goes_back(self, header, arc):
        # The `split_horizon` of the sender counts. It also keeps a message from leaving over an unguarded link.
        if header.came_by is None:
            return False
        split_horizon = self.guards[arc.sender].get("split_horizon", "none")
        if split_horizon == "connection":
            return connection_of(arc.link) == connection_of(self.links[header.came_by])
        return split_horizon == "link" and arc.number == header.came_by

    def _marks(self, broker):
        """Return what a broker records of itself in a message. Each broker follows its own `visited`."""
        attribute = self.guards[broker].get("visited", "none")
        return set() if attribute == "none" else {self.brokers[broker].get(attribute, broker)}

    def _revisits(self, header, arc):
        # The receiver looks for its own mark, so a broker without `visited` accepts a message again.
        return not _is_unguarded(arc.link) and self._marks(arc.receiver) & (header.visited | self._marks(arc.sender))

    def _header_after(self, header, arc, topic):
        link, counted, visited = arc.link, header.counted, header.visited
        if link.get("forgets"):
            counted, visited = (), frozenset()
        elif not _is_unguarded(link):
            visited |= self._marks(arc.sender)
            if counted.count(link.get("counter", "")) < self._highest_limit:
                counted = tuple(sorted([*counted, link.get("counter", "")]))
        # Split horizon does not remember an unguarded link, unless that link forgets.
        may_go_back = link.get("echo") or (_is_unguarded(link) and not link.get("forgets"))
        return Header(arc.receiver, topic, None if may_go_back else arc.number, counted, visited)

    def _has_demand(self, arc, topic):
        return any(self._demand(arc, topic))

    def _demand(self, arc, topic, passed=(), hops_left=None):
        """Yield the broker of each subscription that has travelled up a link that would deliver `topic`.

        Each link on its way limits the distance from that link, so the tightest ``demand_hops`` counts. A later link
        merges its subscriptions into one, unless it has ``per_subscription``.
        """
        if "demand_hops" not in arc.link or self.subscriptions is None:
            yield arc.receiver
            return
        hops_left = arc.link["demand_hops"] if hops_left is None else min(hops_left, arc.link["demand_hops"])
        passed = (*passed, arc.sender)
        if hops_left == 0 or arc.receiver in passed:
            return
        # The subscriptions of an external broker are unknown, so it may ask for any topic.
        if self.brokers[arc.receiver].get("external"):
            yield arc.receiver
            return
        for broker, pattern in self.subscriptions:
            if broker == arc.receiver and pattern.matches(topic):
                yield broker
        for onward in self.leaving[arc.receiver]:
            renaming = renaming_of(onward.filters, topic)
            if renaming is not None:
                brokers = self._demand(onward, renaming.apply(topic), passed, hops_left - 1)
                yield from islice(brokers, None if onward.link.get("per_subscription") else 1)

    def _crossed(self, copy, arc, step, published_topic):
        path = (*copy.path, step)
        separator = SEPARATORS[self.syntax]
        grows = step.header.topic.count(separator) >= published_topic.count(separator) + MAX_GROWTH
        shrinks = sum(bool(earlier.renaming.strip) for earlier in path) >= MAX_GROWTH
        return Copy(
            header=step.header,
            path=path,
            time=copy.time + arc.latency + self._processing(arc.receiver),
            message=path if arc.link.get("forgets") else copy.message,
            is_deduplicated=bool(arc.link.get("deduplicated")),
            loops=((grows or shrinks) and not self._ends_at_hop_limit(path)) or self._closes_cycle(path),
        )

    def _ends_at_hop_limit(self, path):
        """Return whether the latest round of a path has a hop limit, and no link that resets its count."""
        *earlier, last = path
        latest_round = [last, *takewhile(lambda step: step.header.broker != last.header.broker, reversed(earlier))]
        if any(self.links[step.number].get("forgets") for step in latest_round):
            return False
        return any(self._hop_limit(self.links[step.number], step.sender) is not None for step in latest_round)

    def _closes_cycle(self, path):
        """Return whether the last step repeats an earlier one, and can do so for ever."""
        *earlier, last = path
        if last not in earlier:
            return False
        if self.links[last.number].get("forgets"):
            return True
        cycle = [self.links[step.number] for step in earlier[earlier.index(last) :]]
        return not any(link.get("deduplicated") for link in cycle)


def _always_renames(arc):
    renamings = {item.renaming for item in arc.filters or ()} - {None}
    return bool(renamings) and Renaming() not in renamings


def _is_unguarded(link):
    # A shovel consumes and publishes like a client. It keeps the headers in which federation records its hops.
    return link.get("unguarded") or link.get("forgets") or link.get("kind") == "shovel"


def group_of(arc):
    """Return a value that the links share which compete for a message."""
    # The federation links of one exchange consume one queue at the upstream, which is named after the downstream.
    if arc.link.get("kind") == "federation":
        return arc.receiver, arc.filters
    return arc.link["choice"]["group"] if "choice" in arc.link else arc.number


def combinations_of(arcs):
    """Yield the links that a broker uses under each combination of picks, and whether one of the picks deprives."""
    groups = defaultdict(list)
    for arc in arcs:
        groups[group_of(arc)].append(arc)
    for picks in product(*map(_alternatives, groups.values())):
        picked = sorted((arc for alternative, _ in picks for arc in alternative), key=lambda arc: arc.number)
        yield picked, any(deprives for _, deprives in picks)


def _alternatives(arcs):
    """Return what a broker may pick among the working links of a group, and whether that deprives a link."""
    regular = [arc for arc in arcs if not arc.link.get("choice", {}).get("fallback")] or arcs
    picks = []
    for candidates, deprives in [(regular, False)] + [(arcs, True)] * (len(regular) < len(arcs)):
        alternatives = defaultdict(list)
        for arc in candidates:
            choice = arc.link.get("choice", {})
            alternatives[choice.get("alternative", arc.link["id"])].append(arc)
            if choice.get("optional"):
                alternatives[None] = []
        picks += [(picked, deprives) for picked in alternatives.values()]
    return picks
