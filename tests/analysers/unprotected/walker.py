"""Random topologies with unprotected brokers, and a brute-force walker that shares no code with momlint."""

from itertools import product

import networkx as nx

from tests.analysers.routed.budgets import walker as routed

ROLES = "publishers", "subscribers"


def _tolerated(topology):
    return routed.scenarios(topology | {"failures": {"tolerate": topology["failures"]["tolerate"]}})


def _routes(topology, topic, failed):
    """Yield the home brokers and the serving brokers of each route whose ends are served."""
    for homes in product(topic["publishers"], topic["subscribers"]):
        servers = tuple(routed._server(topology, failed, home, role) for home, role in zip(homes, ROLES, strict=True))
        if None not in servers and servers[0] != servers[1]:
            yield homes, servers


def _may_be_cut(topology, homes, servers):
    return any({*end} <= {*topology["failures"]["unprotected"]} for end in zip(homes, servers, strict=True))


def random_routed(rng):
    """Return a routed topology with one or two leaves, and the topics whose budgets it exceeds."""
    topology = routed.random_topology(rng)
    core = [*topology["brokers"]]
    leaves = [] if topology["routing"].get("protocol") else ["x0", "x1"][: rng.randint(1, 2)]
    for leaf in leaves:
        topology["brokers"][leaf] = {"processing_ms": 0, "site": rng.choice("xyz"), "transit": rng.random() < 0.5}
        topology["links"].append({"id": f"to-{leaf}", "between": [leaf, rng.choice(core)], "cost": 1, "latency_ms": 2})
        topology["topics"][rng.choice("tu")][rng.choice(ROLES)].append(leaf)
    failures = topology["failures"]
    failures.setdefault("tolerate", [{"links": 1}, {"brokers": 1}])
    failures["unprotected"] = [leaf for leaf in leaves if rng.random() < 0.9] + rng.sample(core, rng.randint(0, 3))
    return topology, {name for name, _ in routed.set_budgets(topology, rng)}


def routed_losses(topology):
    """Return the topics that may lose a message which is not exempt."""
    tolerated, losing = _tolerated(topology), set()
    for failed, (name, topic) in product(routed.scenarios(topology), topology["topics"].items()):
        for homes, (source, dest) in () if name in losing else _routes(topology, topic, failed):
            working, next_hops = routed._forwarding(topology, failed, dest)
            if nx.has_path(working, source, dest):
                is_lost = routed._may_lose(working, next_hops, [source], dest)
            elif failed in tolerated:
                is_lost = not (failed and _may_be_cut(topology, homes, (source, dest)))
            else:
                is_lost = homes != (source, dest)
            if is_lost:
                losing.add(name)
    return losing


def random_bridged(rng):
    """Return bridges that lead from two senders over three hubs to two receivers. No topic can loop."""
    senders, hubs, receivers = ["s0", "s1"], ["h0", "h1", "h2"], ["r0", "r1"]
    ends = [("h0", "h1"), ("h0", "h2"), ("h1", "h2")]
    ends += [(sender, hub) for sender in senders for hub in rng.sample(hubs[:2], rng.randint(1, 2))]
    ends += [(hub, receiver) for receiver in receivers for hub in rng.sample(hubs[1:], rng.randint(1, 2))]
    links = []
    for number, (tail, head) in enumerate(ends):
        names = "tu" if rng.random() < 0.88 else rng.choice("tu")
        link = {"id": f"l{number}", "from": tail, "to": head, "topics": [{"filter": f"{name}/#"} for name in names]}
        if (tail in senders or head in receivers) and rng.random() < 0.4:
            hub = head if tail in senders else tail
            link["alternatives"] = {hub: [rng.choice([other for other in hubs if other != hub])]}
        links.append(link)
    for link in links:
        link["latency_ms"] = rng.randint(1, 4)
    if rng.random() < 0.3:
        tail, head = rng.choice(ends)
        links.append({"id": "back", "from": head, "to": tail, "latency_ms": 1, "topics": [{"filter": "other/#"}]})
    topics, is_plain = {}, rng.random() < 0.25
    for name in "tu":
        topic = {"publishers": rng.sample([*senders, "h0"], 2), "subscribers": rng.sample([*receivers, "h2"], 2)}
        if not is_plain and rng.random() < 0.4:
            topic["max_hops"] = rng.randint(3, 4)
        if not is_plain and rng.random() < 0.4:
            topic["max_latency_ms"] = rng.randint(8, 13)
        topics[f"{name}/x" if is_plain else f"{name}/#"] = topic
    brokers = {name: {"site": rng.choice("xyz")} for name in (*senders, *hubs, *receivers)}
    cases = [{"links": 1}, {"brokers": 1}, {"brokers": 1}, {"sites": 1}, {"links": 1, "brokers": 1}]
    failures = {
        "tolerate": rng.sample(cases, rng.randint(1, 2)),
        "unprotected": [name for name in brokers if rng.random() < (0.3 if name in hubs else 0.8)],
    }
    if rng.random() < 0.4:
        failures["colours"] = {"red": [rng.choice(links)["id"]], "blue": [rng.choice([*brokers])]}
    if rng.random() < 0.6:
        moves = [rng.sample(group, 2) for group in ([*senders, "h0"], [*receivers, "h2"])]
        failures["takeover"] = {failed: [target] for failed, target in moves}
    sections = {"brokers": brokers, "links": links, "topics": topics, "failures": failures}
    return {"momlint": 1, "routing": {"protocol": "relay"}, **sections}


def _bridges(topology, failed, topic=None):
    """Return the working bridges, or those of them that forward a topic."""
    graph = nx.MultiDiGraph()
    graph.add_nodes_from(topology["brokers"])
    for link in topology["links"]:
        if link["id"] in failed:
            continue
        if topic is not None and not any(topic.startswith(entry["filter"][:-1]) for entry in link["topics"]):
            continue
        ends = []
        for end in (link["from"], link["to"]):
            ends += [broker for broker in (end, *link.get("alternatives", {}).get(end, ())) if broker not in failed][:1]
        if len(ends) == 2:
            graph.add_edge(*ends, latency=link.get("latency_ms", 0))
    return graph


def bridged_violations(topology):
    """Return the topics that lose a message which is not exempt, or that exceed a budget."""
    tolerated, violated = _tolerated(topology), set()
    for failed, (name, topic) in product(routed.scenarios(topology), topology["topics"].items()):
        if name in violated:
            continue
        forwarding = _bridges(topology, failed, name)
        for homes, servers in _routes(topology, topic, failed):
            if nx.has_path(forwarding, *servers):
                is_violated = _exceeds_budget(forwarding, servers, topic)
            elif nx.has_path(_bridges(topology, failed), *servers):
                is_violated = True
            elif failed in tolerated:
                is_violated = not (failed and _may_be_cut(topology, homes, servers))
            else:
                is_violated = nx.has_path(_bridges(topology, failed - {*homes}), *homes)
            if is_violated:
                violated.add(name)
    return violated


def _exceeds_budget(forwarding, servers, topic):
    for key, weight in (("max_hops", None), ("max_latency_ms", "latency")):
        if key in topic and nx.shortest_path_length(forwarding, *servers, weight=weight) > topic[key]:
            return True
    return False
