"""Generates routed topologies in the long form. Each feature is switched on independently of the others.

A topology starts with its network. It then takes each further promise only if the reference still finds it sound. Half
of the results get one edit that breaks them.
"""

from copy import deepcopy
from itertools import combinations, permutations, product

from tests.reference.routed import NORMAL, ROLES, RoutedNetwork, link_name

#: The chance of each feature.
FEATURES = {
    "edges": 0.5,
    "twins": 0.3,
    "one uplink": 0.45,
    "one-way links": 0.3,
    "parallel links": 0.3,
    "costs": 0.6,
    "directed values": 0.25,
    "latency metric": 0.2,
    "processing": 0.3,
    "topics": 0.93,
    "shared topics": 0.3,
    "keep": 0.15,
    "tables": 0.15,
    "static rows": 0.35,
    "patterns": 0.4,
    "withdraw": 0.5,
    "recovery": 0.15,
    "groups": 0.3,
    "sites": 0.25,
    "tolerate": 0.8,
    "colours": 0.5,
    "takeover": 0.4,
    "split takeover": 0.3,
    "unprotected": 0.45,
    "hop budgets": 0.4,
    "latency budgets": 0.4,
}
_TRIES = 6
#: The reference follows every message in every scenario, so their number is limited. Recovery tables list them all.
_MAX_SCENARIOS, MAX_COLOURS = 160, 30


def random_topology(rng, **switches):
    """Return a sound topology, or one that is an edit away from sound. See `sound_topology` for the `switches`."""
    topology = sound_topology(rng, **switches)
    if rng.random() < 0.5:
        return topology
    for _ in range(4 * _TRIES):
        changed = edited(rng, topology)
        if not RoutedNetwork(changed).is_sound():
            return changed
    return topology


def add_overridden_keys(rng, topology):
    """Sometimes add keys that others override: costs beside `metric: latency`, and routes beside recovery tables."""
    routing = topology["routing"]
    if "metric" in routing and rng.random() < 0.1:
        rng.choice(topology["links"])["cost"] = rng.choice([2, 9])
    if topology.get("failures", {}).get("recovery") and rng.random() < 0.3:
        arc = rng.choice(RoutedNetwork(topology).arcs)
        set_row(topology, arc.tail, arc.head, arc.head)
        routing |= rng.choice([{}, {"static_rows": "withdraw"}, {"after_failure": "keep"}, {"protocol": "tables"}])


def exposed_topology(rng):
    """Return a topology with random unprotected brokers. One edit of a sound topology seldom cuts only their routes."""
    topology = sound_topology(rng, tolerate=False, recovery=False, tables=False, keep=False, colours=False)
    tolerate_more(rng, topology)
    brokers = list(topology["brokers"])
    listed = [name for name in brokers if rng.random() < (0.9 if name.startswith("s") else 0.3)]
    topology["failures"]["unprotected"] = listed or brokers[:1]
    if rng.random() < 0.5:
        topology["failures"]["takeover"] = {
            home: rng.sample([name for name in brokers if name != home], 2) for home in brokers
        }
    return edited(rng, topology)


def sound_topology(rng, **switches):
    """Return a topology that the reference finds sound. A switch such as ``one_uplink=False`` fixes a feature."""
    features = {name for name, chance in FEATURES.items() if rng.random() < chance}
    for name, is_on in switches.items():
        feature = name.replace("_", " ")
        assert feature in FEATURES
        features = features | {feature} if is_on else features - {feature}
    while True:
        builder = _Builder(rng, features)
        if RoutedNetwork(builder.topology).is_sound():
            return builder.finished()


def features_of(topology):
    """Return the `FEATURES` that a topology really has, in order. The builder drops those that make it faulty."""
    network, links = RoutedNetwork(topology), topology["links"]
    routing, brokers, entries = network.routing, network.brokers.values(), network.topics.values()
    hops = [(arc.tail, arc.head) for arc in network.arcs]
    has = {
        "edges": network.edges,
        "twins": any(name.endswith("t") for name in network.brokers),
        "one uplink": "uplinks" in routing,
        "one-way links": any("from" in link for link in links),
        "parallel links": len(set(hops)) < len(hops),
        "costs": any("cost" in link for link in links),
        "directed values": any(isinstance(value, dict) for link in links for value in link.values()),
        "latency metric": "metric" in routing,
        "processing": any("processing_ms" in broker for broker in brokers),
        "topics": entries,
        "shared topics": any("/" in name for name in network.topics),
        "keep": routing.get("after_failure") == "keep",
        "tables": network.has_only_tables,
        "static rows": routing.get("tables") and not network.has_only_tables,
        "patterns": "*" in str((routing.get("tables"), network.recovery)),
        "withdraw": "static_rows" in routing,
        "recovery": network.recovery,
        "groups": network.groups,
        "sites": any("site" in broker for broker in brokers),
        "tolerate": network.tolerated,
        "colours": network.colours,
        "takeover": network.takeover,
        "split takeover": any(isinstance(targets, dict) for targets in network.takeover.values()),
        "unprotected": network.unprotected,
        "hop budgets": any("max_hops" in entry for entry in entries),
        "latency budgets": any("max_latency_ms" in entry for entry in entries),
    }
    return tuple(name for name in FEATURES if has[name])


def elements_of(topology):
    """Return the names of the links and brokers."""
    return [*map(link_name, topology["links"]), *topology["brokers"]]


def neighbours_of(topology, broker):
    """Return the brokers to which a link leads from a broker."""
    return sorted({arc.head for arc in RoutedNetwork({**topology, "failures": {}}).arcs if arc.tail == broker})


def set_row(topology, table, dest, via):
    """Replace the row for a destination in `routing.tables`. If `via` is None, only remove it."""
    tables = topology["routing"].setdefault("tables", {})
    rows = {hop: [other for other in dests if other != dest] for hop, dests in tables.get(table, {}).items()}
    if via is not None:
        rows.setdefault(via, []).append(dest)
    tables[table] = {hop: dests for hop, dests in rows.items() if dests}
    if not tables[table]:
        del tables[table]


def with_recovery_tables(topology):
    """Return a copy with a colour for each scenario, and with recovery tables of the shortest paths."""
    planned = deepcopy(topology)
    planned["routing"] = {key: value for key, value in topology["routing"].items() if key in ("metric", "uplinks")}
    failures = planned["failures"]
    for position, scenario in enumerate(RoutedNetwork(planned).scenarios()):
        if scenario.colour is None:
            failures.setdefault("colours", {})[f"c{position}"] = sorted(scenario.failed)
    network, colours_by_row = RoutedNetwork(planned), {}
    # With `uplinks: one`, the edges need no rows. Some files have them anyway, as the plans of earlier releases do.
    has_clients = planned["routing"].get("uplinks") == "one" and len(topology["links"]) % 3 > 0
    brokers = [name for name in network.brokers if not (has_clients and name in network.edges)]
    for (colour, failed), (broker, dest) in product(network.colours.items(), permutations(brokers, 2)):
        for via in network.shortest_hops(failed, broker, dest)[:1]:
            colours_by_row.setdefault((broker, dest, via), []).append(colour)
    failures["recovery"] = {}
    for (broker, dest, via), colours in colours_by_row.items():
        others = [colour for colour in network.colours if colour not in colours]
        when = {"except": others} if len(others) < len(colours) else {"colours": colours}
        failures["recovery"].setdefault(broker, []).append({"to": dest, "via": via, **when})
    return planned


def worst_values(network, topic):
    """Return a topic's highest latency in normal operation, its highest in its scenarios, and its most hops."""
    normal, latency, hops = 0, 0, 0
    routes = [route for route in network.routes() if route.topic == topic]
    scenarios = [scenario for scenario in network.scenarios() if network.binds(scenario, topic)]
    for scenario, route in product(scenarios, routes):
        ends = network.servers(scenario.failed, route)
        for closed in network.unused_uplinks(scenario.failed, *ends) if None not in ends else ():
            for path in network.paths(scenario, *ends, closed):
                if path.end == "arrived":
                    latency, hops = max(latency, network.latency(path)), max(hops, len(path.arcs))
                    normal = normal if scenario.failed else max(normal, network.latency(path))
    return float(normal), float(latency), hops


class _Builder:
    """Builds one topology with some `features`. Its hubs are h0, h1 and so on, and its sites are s0, s1 and so on."""

    def __init__(self, rng, features):
        self.rng, self.features = rng, features
        self.hubs = [f"h{number}" for number in range(rng.randint(3, 4))]
        self.sites = [f"s{number}" for number in range(rng.randint(1, 4))]
        self.names = rng.sample(self.hubs + self.sites, len(self.hubs + self.sites))  # The order breaks ties.
        self.topology = {"momlint": 1, "brokers": {}, "links": [], "routing": {}, "failures": {}}
        self._add_brokers()
        self._add_links()
        if "topics" in features:
            self._add_topics()
        self._add_routing()

    def _has(self, feature, chance=1.0):
        return feature in self.features and self.rng.random() < chance

    def _add_brokers(self):
        for name in self.names:
            attributes = self.topology["brokers"][name] = {}
            if name in self.sites and self._has("edges", 0.8):
                attributes["transit"] = False
            if self._has("processing", 0.5):
                attributes["processing_ms"] = self.rng.choice([0.1, 0.5, 2])
            if self._has("sites", 0.7) or (self._has("sites") and name == "h0"):
                attributes["site"] = self.rng.choice("wxyz")

    def _add_links(self):
        rng, hubs = self.rng, self.hubs
        pairs = [(rng.choice(hubs[:position]), hubs[position]) for position in range(1, len(hubs))]
        pairs += [pair for pair in combinations(hubs, 2) if pair not in pairs and rng.random() < 0.8]
        for position, site in enumerate(self.sites):
            uplinks = rng.choice([1, 1, 2, 3]) if self._has("unprotected") else rng.choice([2, 2, 2, 3])
            pairs += [(site, other) for other in rng.sample(hubs + hubs + self.sites[:position], uplinks)]
        for pair in dict.fromkeys(pairs):
            for _ in range(1 + self._has("parallel links", 0.5)):
                if self._has("one-way links", 0.25):
                    for tail, head in rng.sample([pair, pair[::-1]], rng.choice([1, 2, 2])):
                        self._add_link({"from": tail, "to": head})
                else:
                    self._add_link({"between": list(pair)})
        if self._has("twins"):
            self._add_twin(self.sites[-1])

    def _add_link(self, ends):
        rng, links = self.rng, self.topology["links"]
        link = {"id": f"l{len(links)}", **ends, "latency_ms": rng.choice([0.1, 0.2, 0.3, 1, 2, 7])}
        if self._has("costs") and not self._has("latency metric"):
            link["cost"] = rng.choice([1, 1, 2, 3, 1.5])
        if "between" in ends and self._has("directed values", 0.4):
            directions = "->".join(ends["between"]), "->".join(ends["between"][::-1])
            key = rng.choice([key for key in ("cost", "latency_ms") if key in link])
            link[key] = dict(zip(directions, rng.sample([1, 2, 3], 2), strict=True))
        links.append(link)

    def _add_twin(self, site):
        """Add a site that differs from another one only in its name."""
        twin, links = f"{site}t", self.topology["links"]
        self.topology["brokers"][twin] = dict(self.topology["brokers"][site])
        for link in [link for link in links if site in (*link.get("between", ()), link.get("from"), link.get("to"))]:
            links.append(renamed(link, {site: twin, link["id"]: f"l{len(links)}"}))
        self.sites.append(twin)
        self.names.append(twin)

    def _add_topics(self):
        rng, topics = self.rng, {}
        keys = rng.sample(["a/1", "a/2", "a/+", "a/#", "b"], 3) if self._has("shared topics") else "tuv"
        for key in keys[: rng.randint(2, 3)]:
            ends = rng.sample(self.names, 2)
            topics[key] = {role: [end] for role, end in zip(ROLES, ends, strict=True)}
            for role in ROLES:
                further = rng.choice([[], [], rng.sample(self.names, 1), self.sites[-2:]])
                topics[key][role] = list(dict.fromkeys(topics[key][role] + further))
        if self._has("shared topics", 0.5):
            topics["again"] = {"topic": keys[0], rng.choice(ROLES): rng.sample(self.names, 1)}
        self.topology["topics"] = topics

    def _add_routing(self):
        routing = self.topology["routing"]
        if self._has("latency metric"):
            routing["metric"] = "latency"
        if self._has("one uplink") and any("transit" in broker for broker in self.topology["brokers"].values()):
            routing["uplinks"] = "one"
        if self._has("recovery"):
            return
        if self._has("tables"):
            network = RoutedNetwork(self.topology)
            routed = [name for name in self.names if "uplinks" not in routing or name not in network.edges]
            for broker, dest in permutations(routed, 2):
                for via in network.shortest_hops(NORMAL.failed, broker, dest)[:1]:
                    set_row(self.topology, broker, dest, via)
            routing["protocol"] = "tables"
            routing["after_failure"] = self.rng.choice(["heal", "keep"])
        if self._has("keep"):
            routing["after_failure"] = "keep"

    def finished(self):
        """Add the further promises and rows, and return the topology."""
        if self._has("groups"):
            elements = elements_of(self.topology)
            groups = {f"g{number}": self.rng.sample(elements, self.rng.randint(2, 3)) for number in range(2)}
            self.topology["groups"] = groups
        if self._has("tolerate"):
            self._attempt(self._add_tolerance, tries=2 * _TRIES)
        for _ in range(2 if self._has("colours") else 0):
            self._attempt(self._add_colour)
        self._remove_idle_entries()
        if self._has("recovery"):
            self.topology = with_recovery_tables(self.topology)
        if self._has("static rows") or (self._has("patterns") and (self._has("tables") or self._has("recovery"))):
            for _ in range(2):
                self._attempt(self._add_row)
        network = RoutedNetwork(self.topology)
        for name, entry in network.topics.items():
            if "subscribers" in entry:
                self._add_budgets(network, name, entry)
        return self.topology

    def _attempt(self, change, tries=_TRIES):
        """Apply a random change to the topology, unless all tries leave it faulty."""
        for _ in range(tries):
            changed = deepcopy(self.topology)
            change(changed)
            network = RoutedNetwork(changed)
            most = MAX_COLOURS if "recovery" in self.features else _MAX_SCENARIOS
            if len(network.tolerated) <= most and network.is_sound():
                self.topology = changed
                return

    def _add_tolerance(self, topology):
        rng, failures = self.rng, topology["failures"]
        among = {"brokers": 1, "among": rng.sample(self.names, 2)}
        cases = [{"links": 1}, {"links": 1}, {"brokers": 1}, among, among | {"links": 1}, {"links": 2}, {"brokers": 2}]
        if self._has("groups"):
            cases += [{"groups": 1}, {"groups": 1}, {"groups": 2}, {"groups": 1, "links": 1}]
        if self._has("sites"):
            cases += [{"sites": 1}, {"sites": 1}, {"sites": 1, "links": 1}]
        failures["tolerate"] = deepcopy(rng.choice([rng.choice(cases), rng.sample(cases, 2)]))
        if self._has("unprotected"):
            failures["unprotected"] = self.sites + rng.sample(self.hubs, rng.choice([0, 1, 1, 2]))
        self._add_targets(topology)

    def _add_colour(self, topology):
        items = self.rng.sample(elements_of(topology) + list(topology.get("groups", ())), self.rng.choice([1, 1, 2]))
        network = RoutedNetwork(topology)
        if network.named(items) not in network.colours.values():
            colours = topology["failures"].setdefault("colours", {})
            colours["blue" if "red" in colours else "red"] = items
            self._add_targets(topology)

    def _add_targets(self, topology):
        """Give a failover target to each broker that may fail."""
        if not self._has("takeover"):
            return
        failing = frozenset().union(*(failed for failed, _ in RoutedNetwork(topology).scenarios()))
        for home in sorted(failing.intersection(self.names)):
            # A site's clients often move to another site, so that the end stays unprotected.
            others = [name for name in self.rng.choice([self.names, self.sites]) if name != home] or self.hubs
            first, second = (self.rng.sample(others, min(self.rng.randint(1, 3), len(others))) for _ in ROLES)
            targets = {"publishers": first, "subscribers": second} if self._has("split takeover", 0.5) else first
            topology["failures"].setdefault("takeover", {}).setdefault(home, targets)

    def _remove_idle_entries(self):
        """Keep only the unprotected brokers that the topology needs."""
        failures = self.topology["failures"]
        for broker in list(failures.get("unprotected", ())):
            before = failures["unprotected"]
            failures["unprotected"] = [other for other in before if other != broker]
            if not RoutedNetwork(self.topology).is_sound():
                failures["unprotected"] = before
        if not failures.get("unprotected"):
            failures.pop("unprotected", None)

    def _add_row(self, topology):
        if self._has("withdraw") and not self._has("recovery"):
            topology["routing"]["static_rows"] = "withdraw"
        add_random_row(self.rng, topology, has_patterns=self._has("patterns"))
        if "static_rows" in topology["routing"] and self._has("patterns", 0.6):
            _add_wider_row(self.rng, topology)

    def _add_budgets(self, network, name, entry):
        """Give a topic budgets that it only just meets."""
        has_hops, has_latency = self._has("hop budgets", 0.7), self._has("latency budgets", 0.7)
        normal, worst, hops = worst_values(network, name) if has_hops or has_latency else (0, 0, 0)
        if has_hops and hops:
            entry["max_hops"] = hops
        if has_latency and normal:
            entry["max_latency_ms"] = self.rng.choice([worst, {"normal": normal}, {"normal": normal, "failure": worst}])


def renamed(value, names):
    """Return a copy of some data in which the `names` are replaced, also in directions such as ``a->b``."""
    if isinstance(value, dict):
        return {renamed(key, names): renamed(item, names) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return type(value)(renamed(item, names) for item in value)
    if isinstance(value, str):
        return "->".join(names.get(part, part) for part in value.split("->"))
    return value


def with_other_names(rng, topology):
    """Return a copy whose brokers have other names. They are awkward in YAML, unless a pattern needs their prefix."""
    brokers = list(topology["brokers"])
    # A formula cannot quote the name in `broker.state`.
    if "s*" in str(topology) or "h*" in str(topology) or "'up'" in str(topology.get("specs")):
        names = [
            f"{name[0]}-{position}" for name, position in zip(brokers, rng.sample(range(99), len(brokers)), strict=True)
        ]
    else:
        names = rng.sample(["no", "on", "010", "10", "2", "yes", "~x", "a b", "ü", "Z", "off", "0x1"], len(brokers))
    return renamed(topology, dict(zip(brokers, names, strict=True)))


def add_random_row(rng, topology, *, has_patterns=True):
    """Add or replace a row of the routing tables, or of the recovery tables. Its next hop is a neighbour."""
    network = RoutedNetwork(topology)
    table, dest = rng.sample(list(network.brokers), 2)
    if rng.random() < 0.7:
        dest = rng.choice([route.subscriber for route in network.routes() if route.subscriber != table] or [dest])
    if network.routing.get("uplinks") == "one" and rng.random() < 0.6:
        hubs = [arc.tail for arc in network.uplinks(NORMAL.failed, dest, "subscribers") if arc.tail != table]
        dest = rng.choice(hubs or [dest])
    via = rng.choice(
        [name for name in neighbours_of(topology, table) if name not in network.edges or name == dest] or [None]
    )
    if via is None:
        return
    if has_patterns and via not in network.edges and rng.random() < 0.6:
        dest = rng.choice(["*", "s*", "h*"])
        sites = [name for name in network.brokers if name.startswith("s") and name != via]
        if rng.random() < 0.5 and all(via in neighbours_of(topology, site) for site in sites):
            table = "s*"
    if not network.recovery:
        set_row(topology, table, dest, via)
        return
    colour, rows = rng.choice(list(network.colours)), topology["failures"]["recovery"].setdefault(table, [])
    if via not in network.colours[colour]:
        _remove_recovery_route(rows, dest, colour)
        rows.append({"to": dest, "via": via, "colours": [colour]})
    if not rows:
        del topology["failures"]["recovery"][table]


def _add_wider_row(rng, topology):
    """Give a table another row, which applies to more destinations."""
    network = RoutedNetwork(topology)
    tables = [table for table in network.routing.get("tables", ()) if table in network.brokers]
    for table in rng.sample(tables, min(len(tables), 1)):
        hops = [name for name in neighbours_of(topology, table) if name not in network.edges]
        set_row(topology, table, rng.choice(["*", "*", "s*", "h*"]), rng.choice(hops or [None]))


def _remove_recovery_route(rows, dest, colour):
    for row in [row for row in rows if row["to"] == dest]:
        if "except" in row:
            row["except"] = list(dict.fromkeys([*row["except"], colour]))
        elif row["colours"] == [colour]:
            rows.remove(row)
        else:
            row["colours"] = [other for other in row["colours"] if other != colour]


def edited(rng, original):
    """Return a copy of a topology with one random edit, which may or may not break it."""
    topology = deepcopy(original)
    while topology == original:
        rng.choice(_EDITS)(rng, topology)
    return topology


def _remove_link(rng, topology):
    link = rng.choice(topology["links"])
    lists = [*topology["failures"].get("colours", {}).values(), *topology.get("groups", {}).values()]
    if not any(link["id"] in items for items in lists):
        topology["links"].remove(link)


def _change_link(rng, topology):
    link, change = rng.choice(topology["links"]), rng.choice(["latency_ms", "cost", "direction"])
    if change != "direction":
        if change in link or topology["routing"].get("metric") is None:
            link[change] = rng.choice([1, 2, 9])
    elif "between" in link and not any(isinstance(value, dict) for value in link.values()):
        link["from"], link["to"] = rng.sample(link.pop("between"), 2)


def _stop_relaying(rng, topology):
    topology["brokers"][rng.choice(list(topology["brokers"]))]["transit"] = False


def _change_routing(rng, topology):
    routing = topology["routing"]
    if "recovery" in topology["failures"]:
        return
    if "static_rows" in routing and rng.random() < 0.5:
        del routing["static_rows"]
    elif rng.random() < 0.5 and any("transit" in broker for broker in topology["brokers"].values()):
        routing["uplinks"] = "one"
    else:
        routing["after_failure"] = "keep"


def remove_random_row(rng, topology):
    """Remove a route from the recovery tables or from complete routing tables, if there are any."""
    network = RoutedNetwork(topology)
    broker, dest = rng.sample(list(network.brokers), 2)
    if len(network.recovery.get(broker, ())) > 1:
        _remove_recovery_route(topology["failures"]["recovery"][broker], dest, rng.choice(list(network.colours)))
    elif network.has_only_tables:
        set_row(topology, broker, dest, None)


def _add_client(rng, topology):
    if "topics" in topology:
        entry, role = rng.choice(list(topology["topics"].values())), rng.choice(ROLES)
        entry[role] = list(dict.fromkeys([*entry.get(role, ()), rng.choice(list(topology["brokers"]))]))


def _lower_budget(rng, topology):
    entry = rng.choice(list(topology.get("topics", {"": {}}).values()))
    budget = entry.get("max_latency_ms")
    if entry.get("max_hops", 0) > 1 and rng.random() < 0.5:
        entry["max_hops"] -= 1
    elif isinstance(budget, dict):
        budget["normal"] = round(budget["normal"] - 0.05, 2)
    elif budget is not None:
        entry["max_latency_ms"] = round(budget - 0.05, 2)


def add_random_colour(rng, topology):
    """Add a colour, unless the topology has recovery tables or already declares its failure."""
    network, items = RoutedNetwork(topology), rng.sample(elements_of(topology), rng.randint(1, 3))
    if not network.recovery and network.named(items) not in network.colours.values():
        topology["failures"].setdefault("colours", {})[f"amber{len(network.colours)}"] = items


def tolerate_more(rng, topology):
    """Add an item to `tolerate`."""
    tolerate = topology["failures"].get("tolerate", [])
    case = rng.choice([{"links": 1}, {"brokers": 1}, {"links": 2}, {"brokers": 2}])
    cases = tolerate if isinstance(tolerate, list) else [tolerate]
    if case not in cases:
        topology["failures"]["tolerate"] = [*cases, case]


def _change_unprotected(rng, topology):
    listed = topology["failures"].get("unprotected", [])
    if len(listed) > 1:
        listed.remove(rng.choice(listed))


def _change_target(rng, topology):
    takeover = topology["failures"].get("takeover", {})
    if takeover:
        home = rng.choice(list(takeover))
        takeover[home] = [rng.choice([name for name in topology["brokers"] if name != home])]
        if len(takeover) > 1 and rng.random() < 0.15:
            del takeover[home]


_EDITS = (
    *[_remove_link] * 3,
    *[_change_link] * 3,
    *[add_random_row] * 2,
    *[_lower_budget] * 2,
    *[_change_target] * 3,
    *[_change_unprotected] * 2,
    *[remove_random_row] * 2,
    _add_wider_row,
    _stop_relaying,
    _change_routing,
    _add_client,
    add_random_colour,
    tolerate_more,
)
