"""The reference for ``max_outage``, ``rate`` and ``backlog``: fills each queue with the messages of an outage.

Each direction of a connection has one queue at its sender. It gets every copy of every declared message that crosses it
in normal operation, at any addresses of the links and before any deduplication. A copy that has waited for the
link that is down is part of the backlog. The first queue from there on that cannot hold the whole backlog drops it.

A subscriber at the broker of its publisher may stay away for as long, and Mosquitto's limits then apply to its session.

It does not define the streams of NATS, in which a message takes room although the link filters it out.
"""

import re
from collections import Counter, defaultdict
from fractions import Fraction
from functools import cached_property, partial
from itertools import count, product
from math import inf

from tests.reference.bridged_flow import Network, connection_of, ends_of
from tests.reference.bridged_outages import Outage, faults_in_phases, phases_of

SECONDS = {"s": 1, "min": 60, "h": 3600, "d": 86400}
KEYS = "max_messages", "max_age"
#: The limits of a link without ``backlog``. Those of any other product are unknown.
DEFAULTS = {"mosquitto": {"max_messages": 1000, "max_age": inf}, "kafka": {"max_messages": inf, "max_age": 7 * 86400}}


class Endless(Exception):
    """Only deduplication ends the cycle that feeds a queue."""


def amount_of(value):
    """Return the number, the seconds or the messages per second that a value stands for."""
    if value == "unlimited":
        return inf
    if isinstance(value, int):
        return value
    number, per, unit = re.fullmatch(r"([0-9.]+)(/?)([a-z]+)", value).groups()
    return Fraction(number) / SECONDS[unit] if per else Fraction(number) * SECONDS[unit]


def all_addresses(document):
    """Return every placement of the links. The links of a connection that have the same addresses move together."""
    links_of = defaultdict(list)
    for link in document["links"]:
        for end, standbys in link.get("alternatives", {}).items():
            links_of[connection_of(link), (end, *standbys)].append(link)
    placements = []
    for picks in product(*(addresses for _, addresses in links_of)):
        picked = zip(links_of.items(), picks, strict=True)
        placements.append({(link["id"], key[1][0]): pick for (key, links), pick in picked for link in links})
    return placements


class Queues:
    """The queues of one topology. A queue is a connection and a sender."""

    def __init__(self, reference):
        self._reference = reference
        self._links = reference.document["links"]
        self._product = reference.document["routing"].get("product")
        #: The queues that a cycle feeds.
        self._endless = set()
        self._backlogs = {}

    @cached_property
    def _rates(self):
        """Return each distinct publisher with its rate, which is None if it is unknown."""
        reference = self._reference
        rates = {}
        for publisher in reference.publishers:
            rate = reference.entry_of(publisher).get("rate")
            key = publisher.home, publisher.filter, publisher.key is None
            known = [amount_of(rate)] if rate else []
            known += [rates[key][1]] if key in rates and rates[key][1] is not None else []
            rates[key] = publisher, max(known, default=None)
        return rates

    @cached_property
    def _traffic(self):
        """Map each queue to the rate of each copy that enters it."""
        reference = self._reference
        links = [{key: value for key, value in link.items() if key != "deduplicated"} for link in self._links]
        undeduplicated, subscriptions = reference.document | {"links": links}, reference.normal.network.subscriptions
        networks = [Network(undeduplicated, frozenset(), subscriptions, at) for at in all_addresses(reference.document)]
        traffic = defaultdict(list)
        for publisher, rate in self._rates.values():
            most = Counter()
            for network, topic in product(networks, reference.messages[publisher]):
                for run in reference.normal.with_network(network).runs(publisher, topic):
                    crossings = Counter(self.queue_of(copy.path[-1]) for copy in run.copies if copy.path)
                    most |= crossings
                    if any(copy.loops for copy in run.copies):
                        self._endless.update(crossings)
            for queue, copies in most.items():
                traffic[queue] += [rate] * copies
        return traffic

    def queue_of(self, step):
        return connection_of(self._links[step.number]), step.sender

    def backlog(self, queue, outage):
        """Return the times at which the messages with a rate enter a queue in an outage, and whether others do too."""
        if (queue, outage) not in self._backlogs:
            self._backlogs[queue, outage] = self._filled(queue, outage)
        return self._backlogs[queue, outage]

    def _filled(self, queue, outage):
        rates = self._traffic[queue]
        if queue in self._endless:
            raise Endless
        load, times = sum(filter(None, rates)), []
        for number in count() if load else ():
            if number / load >= outage:
                break
            times.append(number / load)
        return times, None in rates

    def _stated(self, link, sender):
        """Return the ``backlog`` of the direction that leaves a broker, which may be a standby. None is no such one."""
        ends, backlog = ends_of(link), link.get("backlog")
        for tail, head in [ends, ends[::-1]] if "between" in link else [ends]:
            if sender in (tail, *link.get("alternatives", {}).get(tail, ())) and backlog is not None:
                return backlog if backlog.keys() <= {*KEYS} else backlog.get(f"{tail}->{head}")
        return None

    def _lowest_at(self, broker, key):
        backlogs = [self._stated(link, broker) or {} for link in self._links]
        return min((amount_of(backlog[key]) for backlog in backlogs if key in backlog), default=None)

    def limit(self, step, key):
        """Return a limit of the queue of a step, or None if it is unknown."""
        backlog = self._stated(self._links[step.number], step.sender)
        if self._product == "mosquitto" and self._lowest_at(step.sender, key) is not None:
            return self._lowest_at(step.sender, key)
        if backlog is not None and key in backlog:
            return amount_of(backlog[key])
        broker = self._reference.document["brokers"][step.sender]
        if self._product in DEFAULTS and not broker.get("external"):
            is_old = self._product == "mosquitto" and broker.get("version", "2.0") < "2.0"
            return 100 if is_old and key == "max_messages" else DEFAULTS[self._product][key]
        return None if backlog is None else inf

    def holds(self, step, outage):
        """Return whether the queue of a step still has the first and the last message, or None if that is unknown."""
        max_messages, max_age = (self.limit(step, key) for key in KEYS)
        if max_age is not None and outage > max_age:
            return False
        return _both(self._takes(max_messages, step, outage), None if max_age is None else True)

    def subscribers_hold(self, step, outage):
        """Return the same for the subscribers behind a step. Only Mosquitto's limit applies to them too."""
        broker = step.header.broker
        if self._product != "mosquitto" or self._reference.document["brokers"][broker].get("external"):
            return True
        # Without a stated limit, the verdict asks for one that is large enough.
        return self._takes(self._lowest_at(broker, "max_messages") or inf, step, outage)

    def holds_for_subscriber(self, route, outage):
        """Return whether Mosquitto's stated limits keep what waits for a subscriber at the broker of its publisher."""
        reference, broker = self._reference, route.subscriber.home
        # An entry that has publishers speaks of those, and not of the others whose topics its subscribers get too.
        publishers = reference.entry_of(route.subscriber).get("publishers", [route.publisher.home])
        if self._product != "mosquitto" or route.publisher.home != broker or broker not in publishers:
            return True
        max_messages, max_age = (self._lowest_at(broker, key) or inf for key in KEYS)
        if outage > max_age:
            return False
        if max_messages == inf:
            return True
        # One session may have all the subscriptions of the entries at its broker.
        filters = [
            reference.filter_of(key)
            for key, entry in reference.entries.items()
            if broker in entry.get("subscribers", ())
        ]
        rates = []
        for publisher, rate in self._rates.values():
            if any(subscribed.matches(topic) for subscribed in filters for topic in reference.messages[publisher]):
                rates.append(rate)
        return _both(outage * sum(filter(None, rates)) <= max_messages, None if None in rates else True)

    def _takes(self, max_messages, step, outage):
        if max_messages == inf:
            return True
        times, has_others = self.backlog(self.queue_of(step), outage)
        if max_messages is None:
            return None
        kept = times[:max_messages]
        return _both(kept == times, None if has_others else True)


def _both(first, second):
    return False if False in (first, second) else first and second


class LimitedOutage(Outage):
    """One phase of an outage of some `seconds`, in which queues have limits."""

    def __init__(self, queues, seconds, *phase, **keywords):
        super().__init__(*phase, **keywords)
        self._queues, self._seconds = queues, seconds

    def _has_waited(self, copy):
        return any(connection_of(self.links[step.number]) == self.connection for step in copy.path)

    def _is_kept(self, answer):
        return self._trusts_unknown if answer is None else answer

    def _picks(self, copy, published_topic):
        for sent, deprives in super()._picks(copy, published_topic):
            waited = filter(self._has_waited, sent)
            yield (
                sent - {c for c in waited if not self._is_kept(self._queues.holds(c.path[-1], self._seconds))},
                deprives,
            )

    def runs(self, broker, topic, order=None):
        """Return the runs without the copies that subscribers have no room for. The backlog arrives last."""
        runs = []
        for run in super().runs(broker, topic, self._has_waited):
            waited = filter(self._has_waited, run.copies)
            lost = {c for c in waited if not self._is_kept(self._queues.subscribers_hold(c.path[-1], self._seconds))}
            runs.append(run._replace(copies=run.copies - lost))
        return runs


def floods(normal, routes, queues):
    """Yield each of some routes that shares a bounded queue with the copies of a loop, and that queue's connection."""
    reference, network, flooded = normal.reference, normal.network, set()
    for publisher in reference.checked_publishers if routes else ():
        for run in (run for topic in reference.messages[publisher] for run in normal.runs(publisher, topic)):
            for copy in network.endless(run) | network.from_later_rounds(run):
                if queues.limit(copy.path[-1], "max_messages") != inf:
                    flooded.add(queues.queue_of(copy.path[-1]))
    for route in routes if flooded else ():
        crossed = {queues.queue_of(step) for copy in normal.copies_for(route) for step in copy.path}
        for connection, _ in sorted(crossed & flooded):
            yield route, connection


def overflows(normal, routes, queues):
    """Yield the kind of fault, the route and the connection for each outage that fills a queue of a route, or may.

    `normal` is a `Scenario` without failures. The `routes` survive every outage with unlimited queues.
    """
    reference = normal.reference
    by_length = defaultdict(list)
    for route in routes:
        entry = reference.entry_of(route.subscriber)
        if "max_outage" in entry and normal.delivers(route):
            by_length[amount_of(entry["max_outage"])].append(route)
    for seconds, timed in by_length.items():
        for route in timed:
            is_held = queues.holds_for_subscriber(route, seconds)
            if not is_held:
                yield "unknown-durability" if is_held is None else "not-durable", route, "subscriber"
    connections = sorted({connection_of(link) for link in reference.document["links"]})
    for seconds, connection in product(by_length, connections):
        phases = partial(_limited_phases, normal, queues, seconds, connection)
        for kind, route in faults_in_phases(normal, by_length[seconds], phases):
            yield kind, route, connection


def _limited_phases(normal, queues, seconds, connection, *, trusts_unknown):
    phase = normal.reference.document, normal.network, connection
    for position, (_, standby) in enumerate(phases_of(*phase, trusts_unknown=trusts_unknown)):
        keywords = {"trusts_unknown": trusts_unknown, "is_noticed": position > 0, "standby": standby}
        yield LimitedOutage(queues, seconds, *phase, **keywords), standby
