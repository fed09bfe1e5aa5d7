"""Random topologies for the reductions of budgets. They have classes of twin leaves, of which one may differ."""

import networkx as nx


def _random_core(rng):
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


def add_twins(topology, rng, prefix):
    """Add three or four leaves that differ only in name, and return their names."""
    core = [name for name in topology["brokers"] if name.startswith("b")]
    uplinks = [
        (neighbour, {"cost": rng.choice([1, 1, 2, 3]), "latency_ms": rng.choice([0.1, 1, 2])})
        for neighbour in rng.choices(core, k=rng.choice([1, 2, 2, 2]))
    ]
    traits = {"processing_ms": rng.choice([0, 0.5]), "site": rng.choice("xyz"), "transit": rng.random() < 0.15}
    names = [f"{prefix}{number}" for number in range(rng.randint(3, 4))]
    for name in names:
        topology["brokers"][name] = dict(traits)
        for number, (neighbour, lengths) in enumerate(uplinks):
            topology["links"].append({"id": f"{name}u{number}", "between": [name, neighbour], **lengths})
    for topic in topology["topics"].values():
        for role in ("publishers", "subscribers"):
            topic[role] += names if rng.random() < 0.35 else []
    return names


def change_one_leaf(topology, rng, names):
    """Make one leaf differ from its twins in one respect."""
    leaf, other = rng.sample(names, 2)
    link = rng.choice([link for link in topology["links"] if link["id"].startswith(f"{leaf}u")])
    topic, failures = rng.choice([*topology["topics"].values()]), topology["failures"]
    match rng.randrange(12):
        case 0:
            link["cost"] += 2
        case 1:
            link["latency_ms"] += 5
        case 2:
            topology["links"].remove(link)
        case 3:
            link["from"], link["to"] = rng.sample(link.pop("between"), 2)
        case 4:
            topology["brokers"][leaf] |= rng.choice([{"processing_ms": 3}, {"site": "x"}, {"transit": True}])
        case 5:
            role = rng.choice(["publishers", "subscribers"])
            topic[role] = sorted({*topic[role]} ^ {leaf})
        case 6:
            failures["takeover"] = rng.choice([{leaf: ["b0"]}, {"b0": [leaf]}])
        case 7:
            failures["colours"] = {"green": [rng.choice([leaf, link["id"]])]}
        case 8:
            failures["tolerate"] = [{"links": 1}, {"brokers": 1, "among": ["b1", leaf]}]
        case 9:
            topology["links"].append({"id": "direct", "between": [leaf, other], "cost": 1, "latency_ms": 9})
        case 10:
            rng.shuffle(rng.choice([topology["links"], topic["publishers"], topic["subscribers"]]))
        case 11:
            topology["brokers"] = {leaf: topology["brokers"][leaf], **topology["brokers"]}


def random_estate(rng):
    """Return a topology with shortest paths, and usually with one or two classes of twins."""
    topology = _random_core(rng)
    if rng.random() < 0.6:
        topology["failures"].pop("colours", None)
    classes = [add_twins(topology, rng, prefix) for prefix in "pq"[: rng.choice([0, 1, 1, 1, 2])]]
    if not classes and rng.random() < 0.5:
        topology["failures"]["tolerate"] = rng.choice([{"links": 3}, {"brokers": 2}, {"links": 1, "sites": 1}])
    if classes and rng.random() < 0.6:
        change_one_leaf(topology, rng, classes[0])
    return topology


def irregular_estate(rng):
    """Return an estate that combines static routes, colours, failover, one-way links and asymmetric costs."""
    topology = random_estate(rng)
    brokers, links, failures = topology["brokers"], topology["links"], topology["failures"]
    for leaf in ("x", "y")[: rng.randint(1, 2)]:
        for number, neighbour in enumerate(rng.choices([*brokers], k=2)):
            lengths = {"cost": rng.choice([1, 1, 2]), "latency_ms": rng.choice([0.1, 1, 2])}
            links.append({"id": f"{leaf}u{number}", "between": [leaf, neighbour], **lengths})
        brokers[leaf] = {"processing_ms": 0, "site": "x", "transit": False}
        topology["topics"][leaf] = {"publishers": [rng.choice([*brokers])], "subscribers": [leaf]}
    for topic in topology["topics"].values():
        topic.update({role: clients or ["x"] for role, clients in topic.items()})
    names, two_way = [*brokers], [link for link in links if "between" in link]
    for link in rng.sample(two_way, 2):
        directions = "->".join(link["between"]), "->".join(link["between"][::-1])
        link[rng.choice(["cost", "latency_ms"])] = dict(zip(directions, rng.sample([1, 2, 3], 2), strict=True))
    if rng.random() < 0.7:
        tables = {}
        for link in rng.sample(two_way, rng.randint(1, 3)):
            at, via = rng.sample(link["between"], 2)
            dests = rng.choice([names, topology["topics"]["t"]["subscribers"], ["x"]])
            tables[at] = {via: [dest for dest in dests if dest != at] or [via]}
        topology["routing"] |= {"tables": tables, "static_rows": rng.choice(["keep", "withdraw"])}
    if rng.random() < 0.6:
        failures["colours"] = {"red": rng.sample(names, 2), "green": [], "blue": [rng.choice(links)["id"]]}
    if rng.random() < 0.6:
        failed, *targets = rng.sample(names, 3)
        failures["takeover"] = {failed: targets} | {twin: ["b0"] for twin in names if twin.startswith("q")}
    if "tolerate" not in failures or len(links) > 14:  # The reference tries every combination.
        failures["tolerate"] = [{"links": 1}, rng.choice([{"brokers": 1}, {"sites": 1}])]
    return topology
