"""Defines what a routed topology means. It follows each message through every failure, tie and uplink.

The input is the long form of a valid file, as a dict. A failure is the set of the names of its links and brokers. This
program imports nothing of momlint. It prefers clarity to speed, so it suits only small topologies.
"""

import re
from decimal import Decimal
from functools import cache
from itertools import combinations, product
from typing import NamedTuple

ROLES = "publishers", "subscribers"
#: The name of the one requirement of a file without topics.
ALL_PAIRS = ""
#: These faults refute a requirement. The others (`core-cut`, and each with `tie-`) withhold its proof.
REFUTING = frozenset({"cut", "lost", "late", "long"})
#: A message circles in a failure that its entry need not survive. That is a fault of the file, and not of the entry.
LOOPS = frozenset({"loop", "tie-loop"})
SHORT_FORMS = {"none": {}, "single-link": {"links": 1}, "single-broker": {"brokers": 1}}


class Scenario(NamedTuple):
    """The links and brokers that are down, and the colour that declares them, if any."""

    failed: frozenset = frozenset()
    colour: str | None = None


NORMAL = Scenario()


class Arc(NamedTuple):
    """One direction of a link. `cost` is what the shortest paths minimise."""

    link: str
    tail: str
    head: str
    cost: Decimal
    latency: Decimal


class Path(NamedTuple):
    """The way of one message. `end` is ``arrived``, ``looped`` or ``dropped``."""

    brokers: tuple
    arcs: tuple
    end: str


class Route(NamedTuple):
    """A publisher's home broker and a subscriber's home broker, which the entry `topic` requires."""

    topic: str
    publisher: str
    subscriber: str


class Row(NamedTuple):
    """A row of a routing table. `table`, `dest` and `via` may be patterns."""

    table: str
    dest: str
    via: str


def link_name(link):
    """Return the id of a link, or its default."""
    return link.get("id") or ("--".join(link["between"]) if "between" in link else f"{link['from']}->{link['to']}")


def number(value):
    """Return a number of the file exactly, so that 0.1 and 0.2 add up to 0.3."""
    return Decimal(str(value))


@cache
def matches(pattern, name):
    """Return whether a name, or each name that a narrower pattern stands for, matches a pattern."""
    return re.fullmatch(".*".join(map(re.escape, pattern.split("*"))), name) is not None


def overlap(first, second):
    """Return whether some topic matches two MQTT filters."""
    first, second = first.split("/"), second.split("/")
    for first_level, second_level in zip(first, second, strict=False):
        if "#" in (first_level, second_level):
            return True
        if first_level != second_level and "+" not in (first_level, second_level):
            return False
    shorter, longer = sorted((first, second), key=len)
    return longer[len(shorter) :] in ([], ["#"])


def subsets(items, most):
    """Return each choice of at most `most` items."""
    return [chosen for size in range(most + 1) for chosen in combinations(items, size)]


class RoutedNetwork:
    """The meaning of one routed topology. Start reading at `faults`."""

    def __init__(self, topology):
        self.brokers = {name: attributes or {} for name, attributes in topology["brokers"].items()}
        self.topics = topology.get("topics") or {}
        self.routing = topology.get("routing") or {}
        self.failures = topology.get("failures") or {}
        self.takeover = self.failures.get("takeover") or {}
        self.recovery = self.failures.get("recovery") or {}
        self.unprotected = set(self.failures.get("unprotected") or ())
        self.edges = {name for name, attributes in self.brokers.items() if not attributes.get("transit", True)}
        self.has_only_tables = self.routing.get("protocol") == "tables"
        self.heals = self.routing.get("after_failure", "keep" if self.has_only_tables else "heal") == "heal"
        self.arcs = [arc for link in topology.get("links") or () for arc in self._arcs_of(link)]
        self.groups = {}  # A group cannot contain another one.
        self.groups = {name: self.named(items) for name, items in (topology.get("groups") or {}).items()}
        self.colours = {name: self.named(items) for name, items in (self.failures.get("colours") or {}).items()}
        self.planned = set(self.failures.get("planned", {}).get("added", ()))
        #: The failures of the file, and of each entry of `topics` that has its own.
        self.levels = {ALL_PAIRS: self.failures_within(self.failures.get("tolerate", "none"))}
        for name, entry in self.topics.items():
            if "tolerate" in entry:
                self.levels[name] = self.failures_within(entry["tolerate"])
        self.tolerated = set().union(*self.levels.values())
        # Many messages share a failure and a destination.
        self.working, self.reachable, self.distances = cache(self.working), cache(self.reachable), cache(self.distances)
        self.next_hops, self.paths = cache(self.next_hops), cache(self.paths)
        self.configured_hops, self.faults = cache(self.configured_hops), cache(self.faults)

    # -- Links and failures ------------------------------------------------------------------------------------------

    def _arcs_of(self, link):
        directions = [link["between"], link["between"][::-1]] if "between" in link else [(link["from"], link["to"])]
        for tail, head in directions:
            values = {}
            for key, default in (("cost", 1), ("latency_ms", 0)):
                value = link.get(key, default)
                values[key] = number(value.get(f"{tail}->{head}", default) if isinstance(value, dict) else value)
            cost = values["latency_ms" if self.routing.get("metric") == "latency" else "cost"]
            yield Arc(link_name(link), tail, head, cost, values["latency_ms"])

    def named(self, items):
        """Return the links and brokers that the items of a colour or a group stand for."""
        failed = set()
        for item in items or ():
            # `a--b` names both of two opposite one-way links.
            links = {arc.link for arc in self.arcs if item in (f"{arc.tail}--{arc.head}", f"{arc.head}--{arc.tail}")}
            failed |= self.groups.get(item, links or {item})
        return frozenset(failed)

    def failures_within(self, tolerate):
        """Return each failure that a value of `tolerate` covers. A colour is covered if it equals one of them."""
        # Two opposite one-way links are two links, so they count as two failures.
        links = sorted({arc.link for arc in self.arcs})
        sites = {}
        for name, attributes in self.brokers.items():
            if "site" in attributes:
                sites.setdefault(attributes["site"], set()).add(name)
        covered = set()
        for item in tolerate if isinstance(tolerate, list) else [tolerate]:
            case = SHORT_FORMS[item] if isinstance(item, str) else item
            for some_links, some_brokers, some_groups, some_sites in product(
                subsets(links, case.get("links", 0)),
                subsets(case.get("among", self.brokers), case.get("brokers", 0)),
                subsets(self.groups.values(), case.get("groups", 0)),
                subsets(sites.values(), case.get("sites", 0)),
            ):
                covered.add(frozenset().union(some_links, some_brokers, *some_groups, *some_sites))
        return covered - {NORMAL.failed}

    def tolerated_by(self, topic):
        """Return the failures that an entry tolerates. Its own `tolerate` replaces that of the file."""
        return self.levels.get(topic, self.levels[ALL_PAIRS])

    def binds(self, scenario, topic):
        """Return whether an entry must deliver within its budgets in a scenario. A written colour binds every entry."""
        is_written = scenario.colour is not None and scenario.colour not in self.planned
        return is_written or not scenario.failed or scenario.failed in self.tolerated_by(topic)

    def scenarios(self):
        """Return the declared colours, and normal operation and each tolerated failure unless a colour declares it."""
        declared = [Scenario(failed, name) for name, failed in self.colours.items()]
        others = {NORMAL.failed, *self.tolerated}.difference(self.colours.values())
        return declared + [Scenario(failed) for failed in sorted(others, key=sorted)]

    def declared_scenarios(self):
        """Return normal operation and the colours, without the other tolerated failures."""
        return [scenario for scenario in self.scenarios() if scenario.colour is not None or scenario == NORMAL]

    def working(self, failed, closed=frozenset()):
        """Return the arcs that a failure leaves, without the `closed` ones."""
        return [arc for arc in self.arcs if failed.isdisjoint((arc.link, arc.tail, arc.head)) and arc not in closed]

    def reachable(self, failed, source):
        """Return the brokers to which a path leads from `source`. No path passes through an edge."""
        reached = [source]
        for broker in reached:
            if broker == source or broker not in self.edges:
                reached.extend({arc.head for arc in self.working(failed) if arc.tail == broker}.difference(reached))
        return set(reached)

    def targets(self, home, role):
        """Return the failover targets of the publishers or the subscribers of a broker."""
        targets = self.takeover.get(home, [])
        targets = targets[role] if isinstance(targets, dict) else targets
        return [targets] if isinstance(targets, str) else targets

    def server(self, failed, home, role):
        """Return the broker that serves the clients of `home`, or None. A target's own targets do not count."""
        return next((broker for broker in (home, *self.targets(home, role)) if broker not in failed), None)

    # -- Forwarding --------------------------------------------------------------------------------------------------

    def distances(self, failed, dest):
        """Return the cost of the cheapest path to `dest` from each broker that has one."""
        distances, has_changed = {dest: 0}, True
        while has_changed:
            has_changed = False
            for arc in self.working(failed):
                if arc.head in distances and self._accepts(arc.head, dest):
                    cost = arc.cost + distances[arc.head]
                    if arc.tail not in distances or cost < distances[arc.tail]:
                        distances[arc.tail], has_changed = cost, True
        return distances

    def _accepts(self, broker, dest):
        return broker == dest or broker not in self.edges

    def shortest_hops(self, failed, broker, dest):
        """Return the next hops of all cheapest paths, in the order of `brokers`."""
        distances, hops = self.distances(failed, dest), set()
        for arc in self.working(failed):
            leads_on = arc.tail == broker and arc.head in distances and self._accepts(arc.head, dest)
            if leads_on and distances[broker] == arc.cost + distances[arc.head]:
                hops.add(arc.head)
        return [name for name in self.brokers if name in hops]

    def _rows(self, colour):
        """Yield the rows of the recovery tables in a colour, or else those of `routing.tables`."""
        for table, rows in self.recovery.items():
            for row in rows:
                if colour in row.get("colours", self.colours) and colour not in row.get("except", ()):
                    yield Row(table, row["to"], row["via"])
        if not self.recovery:
            for table, dests_by_hop in self.routing.get("tables", {}).items():
                yield from (Row(table, dest, via) for via, dests in dests_by_hop.items() for dest in dests)

    def configured_hops(self, colour, broker, dest, *, with_default=True):
        """Return the next hops of the rows that match, by the narrowest destination and then the narrowest table."""
        rows = []
        for row in self._rows(colour):
            # In a table for a pattern, a broker skips the rows that lead to itself.
            is_skipped = (row.via == broker and row.table != broker) or (row.dest == "*" and not with_default)
            if matches(row.table, broker) and matches(row.dest, dest) and not is_skipped:
                rows.append(row)

        def breadth(row):
            return sum(matches(row.dest, other.dest) for other in rows), sum(
                matches(row.table, other.table) for other in rows
            )

        return [dest if row.via == row.dest else row.via for row in sorted(rows, key=breadth)]

    def _hops_in_force(self, scenario, broker, hops, closed):
        """Return the first of some configured next hops that applies, in a list. A withdrawn row hides no wider one."""
        if self.has_only_tables and self.heals and scenario.failed and not self.recovery:
            return []  # With `heal`, the tables apply only in normal operation.
        withdraws = self.routing.get("static_rows") == "withdraw" and not self.has_only_tables and not self.recovery
        for via in hops:
            # A row names a neighbour, and not a link. It therefore moves to a parallel link, and stays while one works.
            arcs = [arc for arc in self.arcs if (arc.tail, arc.head) == (broker, via)]
            has_lost_links = arcs and all(arc.link in scenario.failed or arc in closed for arc in arcs)
            if not (withdraws and (via in scenario.failed or has_lost_links)):
                return [via]
        return []

    def next_hops(self, scenario, broker, dest, closed=frozenset()):
        """Return each neighbour to which a broker may send a message. momlint itself takes the first."""
        if self.routing.get("uplinks") == "one" and not self.edges.isdisjoint((broker, dest)):
            return self._next_hops_of_client(scenario, broker, dest, closed)
        failed, configured = scenario.failed, self.configured_hops(scenario.colour, broker, dest)
        if hops := self._hops_in_force(scenario, broker, configured, closed):
            return hops
        if self.recovery or (self.has_only_tables and not (self.heals and failed)):
            return []
        return self.shortest_hops(failed if self.heals else NORMAL.failed, broker, dest)

    def _next_hops_of_client(self, scenario, broker, dest, closed):
        """Return the next hops from or to an edge of `uplinks: one`, which is a client of the hub that it uses."""
        failed, colour = scenario
        if broker in self.edges:
            # An edge has no use for a table. A link to another edge carries their messages, whatever its cost.
            if dest in self.edges and any((arc.tail, arc.head) == (broker, dest) for arc in self.working(failed)):
                return [dest]
            return [arc.head for arc in self.uplinks(failed, broker, "publishers") if arc not in closed]
        hubs = [arc.tail for arc in self.uplinks(failed, dest, "subscribers") if arc not in closed]
        if not hubs:
            return []  # No hub knows an edge that has no working uplink.
        # A static row that names the edge still applies. A default row does not name it.
        named = [] if self.recovery else self.configured_hops(colour, broker, dest, with_default=False)
        if hops := self._hops_in_force(scenario, broker, named, closed):
            return hops
        if broker in hubs:
            return [dest]
        hops = [hop for hub in hubs for hop in self.next_hops(scenario, broker, hub)]
        if self.recovery and not hops and len(self.uplinks(NORMAL.failed, dest, "subscribers")) == 1:
            return self.configured_hops(colour, broker, dest)[:1]  # The edge's row stands in for that of its only hub.
        return hops

    def paths(self, scenario, source, dest, closed=frozenset()):
        """Return the path of a message for each way to break ties. momlint itself follows the first.

        With `uplinks: one`, `closed` must be one of the `unused_uplinks`.
        """
        return list(self._continued(scenario, (source,), (), dest, closed))

    def _continued(self, scenario, brokers, arcs, dest, closed):
        at = brokers[-1]
        if at == dest or at in brokers[:-1]:
            yield Path(brokers, arcs, "arrived" if at == dest else "looped")
            return
        for hop in self.next_hops(scenario, at, dest, closed) or [None]:
            parallel = [arc for arc in self.working(scenario.failed, closed) if (arc.tail, arc.head) == (at, hop)]
            if not parallel or not self._accepts(hop, dest):
                yield Path(brokers, arcs, "dropped")
                continue
            for arc in parallel:
                if arc.cost == min(other.cost for other in parallel):
                    yield from self._continued(scenario, (*brokers, hop), (*arcs, arc), dest, closed)

    def uplinks(self, failed, broker, role):
        """Return the working arcs over which an edge's publishers or subscribers reach a transit broker."""
        # Parallel links are separate uplinks. A link between two edges is none.
        arcs = []
        for arc in self.working(failed) if broker in self.edges else ():
            near, far = (arc.tail, arc.head) if role == "publishers" else (arc.head, arc.tail)
            if near == broker and far not in self.edges:
                arcs.append(arc)
        return arcs

    def unused_uplinks(self, failed, source, dest):
        """Yield the arcs that are closed, for each choice of uplinks that the ends of a route may have made."""
        if self.routing.get("uplinks") != "one":
            yield frozenset()
            return
        outward, inward = self.uplinks(failed, source, "publishers"), self.uplinks(failed, dest, "subscribers")
        for chosen in product(outward or [None], inward or [None]):
            yield frozenset(outward + inward).difference(chosen)

    def first_paths(self, scenario, source, dest):
        """Return the path over each choice of uplinks, if ties are broken as momlint breaks them."""
        choices = self.unused_uplinks(scenario.failed, source, dest)
        return [self.paths(scenario, source, dest, closed)[0] for closed in choices]

    def latency(self, path):
        """Return the milliseconds that a message spends on its links and brokers, including both ends."""
        processing = sum(number(self.brokers[broker].get("processing_ms", 0)) for broker in path.brokers)
        return processing + sum(arc.latency for arc in path.arcs)

    # -- Requirements ------------------------------------------------------------------------------------------------

    def routes(self):
        """Return the required routes. A subscriber needs the publishers of each entry that overlaps its own."""
        if not self.topics:
            return [Route(ALL_PAIRS, *pair) for pair in product(self.brokers, repeat=2)]
        routes = []
        for (name, entry), (other_name, other) in product(self.topics.items(), repeat=2):
            # Sharing is not transitive. `a/1` and `a/2` both overlap `a/+`, but share nothing with each other.
            if overlap(entry.get("topic", name), other.get("topic", other_name)):
                pairs = product(other.get("publishers", ()), entry.get("subscribers", ()))
                routes += [Route(name, *pair) for pair in pairs]
        return list(dict.fromkeys(routes))

    def servers(self, failed, route):
        """Return the brokers that serve the two ends of a route. An end without one is None."""
        return self.server(failed, route.publisher, "publishers"), self.server(failed, route.subscriber, "subscribers")

    def cut_faults(self, failed, route):
        """Return the faults of a route that has no path."""
        is_connected = route.subscriber in self.reachable(NORMAL.failed, route.publisher)
        if failed not in self.tolerated_by(route.topic) or not is_connected:
            return {"cut"}
        ends_reach_core = self.ends_reach_core(failed, route)
        if not ends_reach_core:
            return {"cut"}
        return {"core-cut"} if all(ends_reach_core) else set()

    def ends_reach_core(self, failed, route):
        """Return, for each unprotected end of a route, whether a path joins it to the core."""
        source, dest = self.servers(failed, route)
        core = set(self.brokers) - self.edges - self.unprotected - failed
        ends_reach_core = []
        if {route.publisher, source} <= self.unprotected:
            ends_reach_core.append(not core.isdisjoint(self.reachable(failed, source)))
        if {route.subscriber, dest} <= self.unprotected:
            ends_reach_core.append(any(dest in self.reachable(failed, broker) for broker in core))
        return ends_reach_core

    def path_faults(self, failed, topic, path):
        """Return ``lost``, or ``late`` and ``long`` if a path exceeds the latency and the hops that a topic allows."""
        if path.end != "arrived":
            return {"lost"}
        entry, faults = self.topics.get(topic, {}), set()
        budgets = entry.get("max_latency_ms", {})
        if not isinstance(budgets, dict):
            budgets = {"failure": budgets}
        for key in ("failure",) if failed else ("normal", "failure"):
            if key in budgets and self.latency(path) > number(budgets[key]):
                faults.add("late")
        if "max_hops" in entry and len(path.arcs) > entry["max_hops"]:
            faults.add("long")
        return faults

    def route_faults(self, scenario, route, *, as_if_bound=False):
        """Return what goes wrong with the messages of a route in a scenario. A loss counts if the entry is bound."""
        failed, is_bound = scenario.failed, as_if_bound or self.binds(scenario, route.topic)
        source, dest = self.servers(failed, route)
        if source is None or dest is None:
            return set()
        has_path = dest in self.reachable(failed, source)
        faults = self.cut_faults(failed, route) if is_bound and not has_path else set()
        if self.recovery and scenario.colour is None:
            return faults  # The brokers have no table to follow. See `file_faults`.
        if not has_path and len(self.levels) == 1:
            return faults
        for closed in self.unused_uplinks(failed, source, dest):
            for position, path in enumerate(self.paths(scenario, source, dest, closed)):
                tie = "tie-" if position else ""
                if is_bound and has_path:
                    faults |= {tie + fault for fault in self.path_faults(failed, route.topic, path)}
                elif path.end == "looped":
                    faults.add(f"{tie}loop")  # In the failure of another entry, a message may be dropped or late.
        return faults

    def faults(self):
        """Return the faults of each requirement, in all scenarios. A requirement without any holds."""
        faults = {name: set() for name in self.topics or [ALL_PAIRS]}
        for scenario, route in product(self.scenarios(), self.routes()):
            faults[route.topic] |= self.route_faults(scenario, route)
        return faults

    def file_faults(self):
        """Return the errors that belong to no single requirement."""
        faults, scenarios = set(), self.scenarios()
        needs_colours = self.recovery or (any(self.colours.values()) and not self.heals)
        if needs_colours and any(colour is None and (failed or self.recovery) for failed, colour in scenarios):
            faults.add("no-colour")
        # One entry of `takeover` makes a target compulsory for each broker that has clients and may fail.
        if self.takeover and any(self.brokers_without_target()):
            faults.add("no-target")
        return faults

    def entries_at(self, broker):
        """Return the entries that list a broker, or that require a route from it."""
        listing = {name for name, entry in self.topics.items() for role in ROLES if broker in entry.get(role, ())}
        return listing | {route.topic for route in self.routes() if route.publisher == broker}

    def brokers_without_target(self):
        """Yield each broker whose clients have no working failover target in a scenario that binds its entries."""
        scenarios = self.scenarios()
        for home in self.brokers:
            entries = self.entries_at(home)
            for scenario in scenarios:
                if home not in self.takeover:
                    is_stranded = home in scenario.failed and entries
                else:
                    servers = [self.server(scenario.failed, home, role) for role in ROLES]
                    is_stranded = None in servers and (scenario.colour or not self.recovery)
                # The targets of a broker without clients must outlast the failures of every entry.
                if is_stranded and any(self.binds(scenario, topic) for topic in entries or self.topics or [ALL_PAIRS]):
                    yield home

    def is_sound(self):
        """Return whether `check` must prove the topology."""
        if self.file_faults():
            return False
        return not any(self.route_faults(*case) for case in product(self.scenarios(), self.routes()))
