"""Random topologies with budgets, and a brute-force walker that shares no code with momlint."""

from fractions import Fraction
from functools import cache
from itertools import combinations, product

import networkx as nx


def random_topology(rng):
    """Return a topology whose few distinct costs make many ties. Its budgets are set later."""
    names = [f"b{number}" for number in range(rng.randint(4, 7))]
    graph = nx.cycle_graph(names) if rng.random() < 0.8 else nx.path_graph(names)
    ends = [*graph.edges, *(rng.sample(names, 2) for _ in range(rng.randint(0, 4)))]
    links = []
    for number, (tail, head) in enumerate(ends):
        link = {"id": f"l{number}", "cost": rng.choice([1, 1, 1, 2, 3]), "latency_ms": rng.choice([0.1, 0.2, 1, 2, 7])}
        is_one_way = number >= len(names) and rng.random() < 0.2
        links.append(link | ({"from": tail, "to": head} if is_one_way else {"between": [tail, head]}))
    brokers = {name: {"processing_ms": rng.choice([0, 0, 0.5]), "site": rng.choice("xyz")} for name in names}
    if rng.random() < 0.2:
        brokers[rng.choice(names)]["transit"] = False
    topics = {
        name: {"publishers": rng.sample(names, rng.randint(1, 2)), "subscribers": rng.sample(names, 2)} for name in "tu"
    }
    routing = {"metric": "latency"} if rng.random() < 0.3 else {}
    if rng.random() < 0.15:
        routing["after_failure"] = "keep"
    if rng.random() < 0.3:
        rows = [rng.sample(rng.choice(ends), 2) for _ in range(2)]
        routing["tables"] = {at: {via: [dest for dest in topics["t"]["subscribers"] if dest != at]} for at, via in rows}
        routing["static_rows"] = rng.choice(["keep", "withdraw"])
    elif rng.random() < 0.15:
        routing |= {"protocol": "tables", "after_failure": rng.choice(["keep", "heal"]), "tables": _along(names)}
    failures = {}
    if rng.random() < 0.4:
        failures["colours"] = {"red": [rng.choice(links)["id"]], "blue": [rng.choice(names), rng.choice(links)["id"]]}
    cases = [{"links": 1}, {"links": 2}, {"brokers": 1}, {"links": 1, "brokers": 1}]
    if rng.random() < 0.7:
        failures["tolerate"] = rng.choice(cases)
        if rng.random() < 0.4:
            other = rng.choice([{"sites": 1}, {"brokers": 1, "among": rng.sample(names, 2)}])
            failures["tolerate"] = [rng.choice(cases[:2]), other]
    if rng.random() < 0.4:
        failed, first, second = rng.sample(names, 3)
        failures["takeover"] = {failed: rng.choice([[first, second], {"publishers": first, "subscribers": second}])}
    return {
        "momlint": 1,
        "brokers": brokers,
        "links": links,
        "topics": topics,
        "routing": routing,
        "failures": failures,
    }


def _along(names):
    """Return tables that forward along the line of brokers."""
    tables = {name: {} for name in names}
    for index in range(len(names) - 1):
        tables[names[index]][names[index + 1]] = names[index + 1 :]
        tables[names[index + 1]][names[index]] = names[: index + 1]
    return tables


def scenarios(topology):
    """Return each set of failed links and brokers."""
    failures, brokers = topology["failures"], topology["brokers"]
    found = {frozenset(), *map(frozenset, failures.get("colours", {}).values())}
    cases = failures.get("tolerate", [])
    for case in cases if isinstance(cases, list) else [cases]:
        links = _subsets([link["id"] for link in topology["links"]], case.get("links", 0))
        stopped = _subsets(case.get("among", [*brokers]), case.get("brokers", 0))
        for some_links, some_brokers, sites in product(links, stopped, _subsets("xyz", case.get("sites", 0))):
            found.add(
                frozenset([*some_links, *some_brokers, *(name for name in brokers if brokers[name]["site"] in sites)])
            )
    return found


def _subsets(items, most):
    return [subset for size in range(most + 1) for subset in combinations(items, size)]


@cache
def _tenths(value):
    """Return a cost or a time as a whole number of tenths."""
    tenths = Fraction(str(value)) * 10
    assert tenths.denominator == 1
    return int(tenths)


def _directed(value, tail, head):
    """Return the tenths of a cost or a time that may depend on the direction."""
    return _tenths(value[f"{tail}->{head}"] if isinstance(value, dict) else value)


def _working(topology, failed, dest):
    """Return the working links on which a message for `dest` may travel."""
    graph = nx.MultiDiGraph()
    graph.add_nodes_from(topology["brokers"])
    metric = "latency_ms" if topology["routing"].get("metric") else "cost"
    for link in topology["links"]:
        for tail, head in (
            [link["between"], link["between"][::-1]] if "between" in link else [(link["from"], link["to"])]
        ):
            accepts = head == dest or topology["brokers"][head].get("transit", True)
            if accepts and failed.isdisjoint([link["id"], tail, head]):
                cost, latency = (_directed(link[key], tail, head) for key in (metric, "latency_ms"))
                graph.add_edge(tail, head, cost=cost, latency=latency)
    return graph


def _has_lost_hop(topology, failed, at, via):
    ids = [
        link["id"]
        for link in topology["links"]
        if {*link.get("between", ())} == {at, via} or (link.get("from"), link.get("to")) == (at, via)
    ]
    return via in failed or bool(ids and failed.issuperset(ids))


def _forwarding(topology, failed, dest):
    """Return the working links, and a function that gives the possible next hops of a broker."""
    routing = topology["routing"]
    has_tables = routing.get("protocol") == "tables"
    heals = routing.get("after_failure", "heal") == "heal"
    working = _working(topology, failed, dest)
    known = working if heals else _working(topology, frozenset(), dest)
    distance = nx.shortest_path_length(known, target=dest, weight="cost")

    def next_hops(at):
        static = [via for via, dests in routing.get("tables", {}).get(at, {}).items() if dest in dests]
        if has_tables and not (heals and failed):
            return static
        is_withdrawn = (
            static and routing.get("static_rows") == "withdraw" and _has_lost_hop(topology, failed, at, *static)
        )
        if static and not has_tables and not is_withdrawn:
            return static
        arcs = known.out_edges(at, data="cost")
        return {head for _, head, cost in arcs if head in distance and distance[at] == distance[head] + cost}

    return working, next_hops


def paths(topology, failed, sources, dest):
    """Yield the latency in tenths and the hops of every path that arrives, for every way to break ties."""
    return _walks(topology, _forwarding(topology, failed, dest), sources, dest, any_tie=True)


def _walks(topology, forwarding, sources, dest, *, any_tie):
    """Like `paths`. Without `any_tie`, the first broker and link of the file win each tie."""
    working, next_hops = forwarding
    taken = slice(None if any_tie else 1)
    position = [*topology["brokers"]].index

    def walk(visited, latency):
        at = visited[-1]
        latency += _tenths(topology["brokers"][at]["processing_ms"])
        if at == dest:
            yield latency, len(visited) - 1
            return
        for head in sorted(next_hops(at), key=position)[taken]:
            if head not in visited and working.has_edge(at, head):
                parallel = working[at][head].values()
                least = min(link["cost"] for link in parallel)
                cheapest = [link for link in parallel if link["cost"] == least]
                for link in cheapest[taken]:
                    yield from walk([*visited, head], latency + link["latency"])

    for source in sources:
        yield from walk([source], 0)


def _server(topology, failed, home, role):
    targets = topology["failures"].get("takeover", {}).get(home, [])
    candidates = [home, targets[role]] if isinstance(targets, dict) else [home, *targets]
    return next((broker for broker in candidates if broker not in failed), None)


def _may_lose(working, next_hops, visited, dest):
    at = visited[-1]
    if at == dest:
        return False
    for head in next_hops(at):
        if head in visited or not working.has_edge(at, head) or _may_lose(working, next_hops, [*visited, head], dest):
            return True
    return not next_hops(at)


def loses_messages(topology, topic):
    """Return whether some scenario and some way to break ties lose a message that is not exempt."""
    tolerated = scenarios(topology | {"failures": {"tolerate": topology["failures"].get("tolerate", [])}})
    for failed, subscriber in product(scenarios(topology), topic["subscribers"]):
        dest = _server(topology, failed, subscriber, "subscribers")
        if dest is None:
            continue
        working, next_hops = _forwarding(topology, failed, dest)
        for publisher in topic["publishers"]:
            source = _server(topology, failed, publisher, "publishers")
            if source is None or not _may_lose(working, next_hops, [source], dest):
                continue
            if failed in tolerated or (source, dest) != (publisher, subscriber) or nx.has_path(working, source, dest):
                return True
    return False


def worst_values(topology, topic):
    """Return the highest latency in normal operation, the highest in any scenario, and the most hops."""
    normal = latency = hops = -1
    for failed in scenarios(topology):
        sources, dests = (
            {_server(topology, failed, home, role) for home in topic[role]} - {None}
            for role in ("publishers", "subscribers")
        )
        for dest in dests:
            for path_latency, path_hops in paths(topology, failed, sources, dest):
                latency, hops = max(latency, path_latency), max(hops, path_hops)
                normal = normal if failed else max(normal, path_latency)
    return Fraction(normal, 10), Fraction(latency, 10), hops


def route_lengths(topology):
    """Return the highest length of each route, by measure, whether something fails, and whether any tie counts."""
    lengths = {}
    for topic in topology["topics"].values():
        lengths |= {route: {} for route in product(topic["publishers"], topic["subscribers"])}
    for failed in scenarios(topology):
        forwarding = {}
        for (publisher, subscriber), peaks in lengths.items():
            source = _server(topology, failed, publisher, "publishers")
            dest = _server(topology, failed, subscriber, "subscribers")
            if source is None or dest is None:
                continue
            if dest not in forwarding:
                forwarding[dest] = _forwarding(topology, failed, dest)
            for any_tie in (False, True):
                for values in _walks(topology, forwarding[dest], [source], dest, any_tie=any_tie):
                    for measure, length in zip(("latency", "hops"), values, strict=True):
                        aspect = measure, bool(failed), any_tie
                        peaks[aspect] = max(peaks.get(aspect, 0), length)
    return lengths


def disconnected_topics(topology):
    """Return the topics that have a route which a tolerated failure disconnects while both its ends stay up."""
    tolerated = scenarios(topology | {"failures": {"tolerate": topology["failures"].get("tolerate", [])}})
    disconnected = set()
    for name, topic in topology["topics"].items():
        for dest in topic["subscribers"]:
            sources = nx.ancestors(_working(topology, frozenset(), dest), dest).intersection(topic["publishers"])
            for failed in tolerated:
                if name not in disconnected and dest not in failed and sources - failed:
                    reaching = nx.ancestors(_working(topology, failed, dest), dest)
                    disconnected |= {name} if sources - failed - reaching else set()
    return disconnected


def set_budgets(topology, rng):
    """Give each topic budgets at or just below its worst values. Return the (topic, measure) that are exceeded."""
    exceeded = set()
    for name, topic in topology["topics"].items():
        worst_normal, worst_latency, worst_hops = worst_values(topology, topic)
        normal, failure = (max(worst - Fraction(rng.random() < 0.2, 20), 0) for worst in (worst_normal, worst_latency))
        form = rng.choice(["number", "both", "both", "normal"])
        if form == "number":
            normal, topic["max_latency_ms"] = failure, float(failure)
        elif form == "both":
            normal = min(normal, failure)
            topic["max_latency_ms"] = {"normal": float(normal), "failure": float(failure)}
        else:
            failure, topic["max_latency_ms"] = worst_latency, {"normal": float(normal)}
        if worst_normal > normal or worst_latency > failure:
            exceeded.add((name, "latency"))
        if rng.random() < 0.6:
            topic["max_hops"] = max(worst_hops - (rng.random() < 0.25), 1)
            if worst_hops > topic["max_hops"]:
                exceeded.add((name, "hops"))
    return exceeded
