"""Extends the routed reference and its generator to custom rules. It imports nothing of momlint.

A rule is the dict of its file. It covers each message of the entries that it selects, whichever entries list the
publisher and the subscriber. `unprotected` exempts nothing from it.
"""

from fnmatch import fnmatchcase
from itertools import product

from tests.reference.routed import NORMAL, ROLES, Route, Scenario, overlap


def selects(selector, name, attributes):
    """Return whether a selector of a rule selects a topic or a broker."""
    has_tag = "tags" not in selector or not set(selector["tags"]).isdisjoint(attributes.get("tags", ()))
    has_site = "sites" not in selector or attributes.get("site") in selector["sites"]
    return has_tag and has_site and any(fnmatchcase(name, pattern) for pattern in selector.get("names", ["*"]))


def _sharing(network, rule):
    """Map each selected entry to the entries that it overlaps, as pairs of a filter and an entry."""
    entries = {name: (entry.get("topic", name), entry) for name, entry in network.topics.items()}
    sharing = {}
    for name, (own_filter, entry) in entries.items():
        if selects(rule["with"].get("topics", {}), name, entry):
            sharing[name] = [other for other in entries.values() if overlap(own_filter, other[0])]
    return sharing


def routes_of(network, rule):
    """Return the routes that a rule covers."""
    if not network.topics:
        return [] if "topics" in rule["with"] else network.routes()
    routes = []
    for name, entries in _sharing(network, rule).items():
        # Three MQTT filters have a topic in common if each two have one.
        for (first_filter, first), (last_filter, last) in product(entries, repeat=2):
            if overlap(first_filter, last_filter):
                pairs = product(first.get("publishers", ()), last.get("subscribers", ()))
                routes += [Route(name, *pair) for pair in pairs]
    return list(dict.fromkeys(routes))


def _paths(network, scenarios, routes):
    """Yield each route with its servers and each path, and whether only another way to break a tie gives that path."""
    for scenario, route in product(scenarios, routes):
        servers = network.servers(scenario.failed, route)
        if None in servers or (network.recovery and scenario.colour is None):
            continue  # An end is down, or the brokers have no table to follow.
        for closed in network.unused_uplinks(scenario.failed, *servers):
            for position, path in enumerate(network.paths(scenario, *servers, closed)):
                yield route, servers, path, position > 0


def _leaks(network, rule):
    outside = {name for name, broker in network.brokers.items() if not selects(rule["with"]["brokers"], name, broker)}
    for name, entries in _sharing(network, rule).items():
        if any(outside.intersection(entry.get(role, ())) for (_, entry), role in product(entries, ROLES)):
            yield name, False
    # Without topics, only the allowed brokers have clients.
    routes = [route for route in routes_of(network, rule) if outside.isdisjoint(route[1:])]
    for route, servers, path, needs_tie in _paths(network, network.scenarios(), routes):
        if outside.intersection((*servers, *path.brokers)):
            yield route.topic, needs_tie


def _hops(network, rule):
    """Yield each route that ``hops-within`` covers with the hops of each path that arrives, and if that needs a tie."""
    for route, _, path, needs_tie in _paths(network, network.scenarios(), routes_of(network, rule)):
        sites = {network.brokers[home].get("site", (home,)) for home in route[1:]}
        if path.end == "arrived" and (len(sites) > 1 or rule["with"].get("between") != "sites"):
            yield route, len(path.arcs), needs_tie


def _long_paths(network, rule):
    for route, hops, needs_tie in _hops(network, rule):
        if hops > rule["with"]["at_most"]:
            yield route.topic, needs_tie


def _losses(network, rule):
    """Yield the losses in normal operation and in the rule's own failures, which replace those of the file."""
    counts = {key: count for key, count in rule["with"].items() if key != "topics"}
    colour_of = {failed: name for name, failed in network.colours.items()}
    failures = NORMAL.failed, *network.failures_within(counts)
    scenarios = [Scenario(failed, colour_of.get(failed)) for failed in failures]
    routes = routes_of(network, rule)
    for route, _, path, needs_tie in _paths(network, scenarios, routes):
        if path.end != "arrived":
            yield route.topic, needs_tie
    if network.recovery and any(scenario.colour is None for scenario in scenarios):
        yield from ((route.topic, False) for route in routes if route.publisher != route.subscriber)


_FAULTS = {"stays-within": _leaks, "hops-within": _long_paths, "survives": _losses}


def rule_result(network, rule):
    """Return ``holds``, ``fails`` or ``doubted`` if only a tie breaks a rule, and the topics that break it."""
    faults = set(_FAULTS[rule["check"]](network, rule))
    if not faults:
        return "holds", set()
    return "doubted" if all(needs_tie for _, needs_tie in faults) else "fails", {topic for topic, _ in faults}


def new_rule(number, check, parameters):
    """Return the rule with the code ACME and a number."""
    return {"code": f"ACME{number}", "id": f"rule-{number}", "title": "A rule", "check": check, "with": parameters}


def add_tags(rng, topology):
    """Give some topics the tag ``pii``. All but a few brokers get the tag ``eu``."""
    clients = set()
    for entry in topology.get("topics", {}).values():
        if rng.random() < 0.5:
            entry["tags"] = ["pii"]
            clients.update(*(entry.get(role, ()) for role in ROLES))
    others = [name for name in topology["brokers"] if name not in clients] or list(topology["brokers"])
    outside = rng.sample(others, min(len(others), rng.choice([1, 1, 2])))
    for name, broker in topology["brokers"].items():
        broker["tags"] = ["us" if name in outside else "eu"]


def random_rule(rng, network, number):
    """Return a rule for a topology with tags, which often holds and often only just fails."""
    has_tag = any("tags" in entry for entry in network.topics.values())
    parameters = {"topics": {"tags": ["pii"]}} if has_tag and rng.random() < 0.8 else {}
    check = rng.choice(["stays-within", "stays-within", "hops-within", "hops-within", "survives"])
    rule = new_rule(number, check, parameters)
    if check == "stays-within":
        parameters["brokers"] = {"tags": ["eu"]}
    elif check == "survives":
        parameters[rng.choice(["links", "links", "brokers", "groups" if network.groups else "links"])] = 1
    else:
        parameters["between"] = rng.choice(["brokers", "sites"])
        most = max((hops for _, hops, _ in _hops(network, rule)), default=1)
        parameters["at_most"] = max(most - rng.choice([0, 1]), 1)
    return rule
