"""Random small estates that combine leaves, static rows, colours, takeover and tolerated failures.

They use only the forms that both `oracle` and the budgets' `walker` read.
"""

from itertools import pairwise


def _link(rng, links, one, other, *, may_be_one_way=False):
    link = {"id": f"l{len(links)}", "cost": rng.choice([1, 1, 2, 3, 5]), "latency_ms": rng.choice([0.1, 1, 2, 7])}
    is_one_way = may_be_one_way and rng.random() < 0.1
    links.append(link | ({"from": one, "to": other} if is_one_way else {"between": [one, other]}))


def _links(rng, hubs, leaves):
    links = []
    for one, other in pairwise([*hubs, hubs[0]]):
        _link(rng, links, one, other)
    for leaf in leaves:
        for hub in rng.sample(hubs, rng.choice([1, *[2] * 12, 3])):
            _link(rng, links, leaf, hub)
    for _ in range(rng.randint(0, 2)):
        _link(rng, links, *rng.sample(hubs + leaves, 2), may_be_one_way=True)
    return links


def _tables(rng, names, links):
    """Return one or two rows. Most lead to a neighbouring hub, and some are default routes."""
    tables = {}
    for at in rng.sample(names, rng.randint(1, 2)):
        others = [name for name in names if name != at]
        near = [end for link in links if at in link.get("between", ()) for end in link["between"] if end != at]
        via = rng.choice(rng.choices([[name for name in near if name.startswith("h")], near, others], [16, 3, 1])[0])
        tables[at] = {via: others if rng.random() < 0.15 else rng.sample(others, rng.randint(1, 3))}
    return tables


def _failures(rng, hubs, names, links):
    failures = {}
    elements = [*names, *(link["id"] for link in links)]
    if rng.random() < 0.75:
        failures["colours"] = {"red": [rng.choice(hubs + elements)], "blue": rng.sample(elements, 2)}
    if rng.random() < 0.75:
        failures["tolerate"] = rng.choices([{"links": 1}, {"brokers": 1}, {"links": 2}], [24, 15, 1])[0]
    if rng.random() < 0.7:
        movers = names if rng.random() < 0.6 else [rng.choice(names)]
        failures["takeover"] = {mover: rng.sample([name for name in names if name != mover], 2) for mover in movers}
    return failures


def mixed_estate(rng):
    """Return a topology without budgets. `walker.set_budgets` adds those."""
    hubs = [f"h{number}" for number in range(rng.randint(3, 4))]
    leaves = [f"e{number}" for number in range(rng.randint(4, 6))]
    names = rng.sample(hubs + leaves, len(hubs + leaves))  # The order breaks ties.
    transit_share = rng.choice([0, 0, 0, 0.3, 1])
    brokers = {}
    for name in names:
        is_transit = name in hubs or rng.random() < transit_share
        brokers[name] = {"processing_ms": rng.choice([0, 0.5]), "site": "x", "transit": is_transit}
    links = _links(rng, hubs, leaves)
    routing = {"after_failure": "keep"} if rng.random() < 0.1 else {}
    if rng.random() < 0.8:
        routing |= {"tables": _tables(rng, names, links), "static_rows": rng.choice(["keep", "withdraw", "withdraw"])}
    topics = {
        "up": {"publishers": rng.sample(leaves, 3), "subscribers": [rng.choice(hubs)]},
        "down": {"publishers": [rng.choice(names)], "subscribers": rng.sample(leaves, 2)},
    }
    failures = _failures(rng, hubs, names, links)
    return {
        "momlint": 1,
        "brokers": brokers,
        "links": links,
        "topics": topics,
        "routing": routing,
        "failures": failures,
    }
