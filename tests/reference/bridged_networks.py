"""Generates the brokers and links of small bridged topologies. Each edit changes a document in place."""

import copy
from itertools import combinations

from tests.reference.bridged_flow import connection_of, ends_of
from tests.reference.bridged_topics import MANY_LEVELS, ONE_LEVEL, SEPARATORS, separator_of

#: Filters, with MQTT's wildcards. The clients use `a` and `b`, and the renamings add `p` and `q`.
CLIENT_FILTERS = ["a/#", "a/#", "a/#", "a/x", "a/x", "a/y", "a/+", "b/#", "b/x", "+/x", "#"]
LINK_FILTERS = ["a/#", "a/#", "b/#", "#", "#", "a/x", "a/y", "a/+", "+/x", "p/#", "p/a/#"]


def spelt(document, text, syntax=None):
    """Translate a filter or topic from MQTT to a syntax, by default that of the topology."""
    routing_syntax = document["routing"].get("syntax", "mqtt")
    syntax = syntax or routing_syntax
    wildcards = {"+": ONE_LEVEL[syntax], "#": MANY_LEVELS[syntax]}
    return separator_of(syntax, routing_syntax).join(wildcards.get(level, level) for level in text.split("/"))


def _hubs(document):
    return [name for name in document["brokers"] if name.startswith("hub")]


def any_broker(document, rng):
    return rng.choice([*document["brokers"]])


def some_brokers(document, rng):
    return rng.sample([*document["brokers"]], rng.choice([1, 1, 2]))


def add_link(document, **keys):
    number = 1 + max((int(link["id"].removeprefix("link")) for link in document["links"]), default=0)
    document["links"].append({"id": f"link{number}", **keys})
    return document["links"][-1]


def _uplinks(document):
    """Return each link of an edge, with that edge and its hub."""
    ends = [(link, *sorted(ends_of(link))) for link in document["links"]]
    return [(link, edge, hub) for link, edge, hub in ends if edge.startswith("edge") and hub.startswith("hub")]


def _other_hub(document, rng, hub):
    return rng.choice([name for name in _hubs(document) if name != hub])


def skeleton(rng):
    hubs = ["hub1", "hub2", "hub3"][: rng.choice([2, 2, 3])]
    edges = ["edge1", "edge2", "edge3"][: rng.randint(1, 5 - len(hubs))]
    routing = {"protocol": "relay", "guard": {"split_horizon": "connection"}}
    document = {"momlint": 1, "brokers": {name: {} for name in hubs + edges}, "routing": routing, "links": []}
    for pair in combinations(hubs, 2):
        if len(hubs) == 2 or pair != ("hub1", "hub3"):
            add_link(document, between=[*pair])
    for edge in edges:
        ends = [edge, rng.choice(hubs)]
        if rng.random() < 0.6:
            add_link(document, between=ends)
        else:
            add_link(document, **dict(zip(("from", "to"), rng.sample(ends, 2), strict=True)))
    return document


# Edits of the network


def _link_key(key, *values):
    """Return an edit that gives one link a key."""

    def edit(document, rng):
        rng.choice(document["links"])[key] = rng.choice(values)

    return edit


def _broker_key(key, *values):
    def edit(document, rng):
        document["brokers"][any_broker(document, rng)][key] = rng.choice(values)

    return edit


def _guard_key(key, *values):
    def edit(document, rng):
        owner = document["routing"] if rng.random() < 0.6 else document["brokers"][any_broker(document, rng)]
        owner.setdefault("guard", {})[key] = rng.choice(values)

    return edit


def add_further_link(document, rng):
    ends = rng.sample([*document["brokers"]], 2)
    keys = {"between": ends} if rng.random() < 0.4 else {"from": ends[0], "to": ends[1]}
    add_link(document, **keys)


def add_parallel_link(document, rng):
    link = rng.choice(document["links"])
    add_link(document, **{key: copy.deepcopy(value) for key, value in link.items() if key != "id"})


def _once(document, rng):
    add_parallel_link(document, rng)
    _guard_key("once", True, True, True, False)(document, rng)


def add_connection(document, rng):
    """Split a two-way link into the two links of a connection, or put two links into one."""
    link = rng.choice(document["links"])
    link["connection"] = f"of-{link['id']}"
    if "between" in link and rng.random() < 0.7 and not isinstance(link.get("latency_ms"), dict):
        link["from"], link["to"] = link.pop("between")
        keys = {key: copy.deepcopy(value) for key, value in link.items() if key != "id"}
        add_link(document, **keys | {"from": link["to"], "to": link["from"]})
    else:
        rng.choice(document["links"])["connection"] = link["connection"]


def add_standbys(document, rng):
    for link, _, hub in _uplinks(document):
        if rng.random() < 0.8:
            others = [name for name in _hubs(document) if name != hub]
            link["alternatives"] = {hub: rng.sample(others, rng.choice([1, 1, len(others)]))}


def _returns(document, rng):
    """State whether the links with standbys return. Mostly they do not."""
    if not any("alternatives" in link for link in document["links"]):
        add_standbys(document, rng)
    for link in document["links"]:
        if "alternatives" in link and rng.random() < 0.8:
            link["returns"] = rng.random() < 0.15


def _second_uplink(document, rng, link, hub):
    """Add a link like `link`, but to another hub."""
    other = _other_hub(document, rng, hub)
    ends = [other if end == hub else end for end in ends_of(link)]
    return add_link(document, **({"between": ends} if "between" in link else {"from": ends[0], "to": ends[1]}))


def add_deduplication(document, rng):
    for link, _, hub in _uplinks(document):
        if rng.random() < 0.5 and len(document["links"]) < 7:
            _second_uplink(document, rng, link, hub)
    share = rng.choice([0.5, 0.9, 1, 1])
    for link in document["links"]:
        if rng.random() < share:
            link["deduplicated"] = True


def _choice(document, rng):
    """Let an edge send to either of two hubs, or put any link into a choice."""
    uplinks = [(link, edge, hub) for link, edge, hub in _uplinks(document) if link.get("from", edge) == edge]
    if not uplinks or rng.random() < 0.2:
        sender = rng.choice(ends_of(rng.choice(document["links"])))
        links = [link for link in document["links"] if sender in link.get("between", [link.get("from")])]
        links = rng.sample(links, min(2, len(links)))
    else:
        link, edge, hub = rng.choice(uplinks)
        if "between" in link and rng.random() < 0.7 and not isinstance(link.get("latency_ms"), dict):
            del link["between"]
            link.update({"from": edge, "to": hub})
        links = [link, _second_uplink(document, rng, link, hub)]
    for link in links:
        link["choice"] = {"group": f"of-{links[0]['id']}"}


def _choice_key(key, *values):
    def edit(document, rng):
        if not any("choice" in link for link in document["links"]):
            _choice(document, rng)
        for link in [link for link in document["links"] if "choice" in link][rng.randrange(2) :: rng.randint(1, 2)]:
            link["choice"][key] = rng.choice(values)

    return edit


def _add_filter(document, rng, **keys):
    """Put a filter first in a link. The link mostly keeps forwarding the other topics."""
    link = rng.choice(document["links"])
    syntax = link.get("syntax")
    item = {"filter": spelt(document, rng.choice(LINK_FILTERS), syntax)}
    for key, value in keys.items():
        is_topic = key in ("strip", "add", "to")
        item[key] = spelt(document, value, keys.get("to_syntax", syntax)) if is_topic else value
    rest = [{"filter": spelt(document, "#", syntax)}] * (rng.random() < (0.9 if "deny" in keys else 0.4))
    link["topics"] = [item, *link.get("topics", [filter_ for filter_ in rest if filter_["filter"] != item["filter"]])]


def _filter_with(**options):
    def edit(document, rng):
        _add_filter(document, rng, **{key: rng.choice(values) for key, values in options.items()})

    return edit


def _link_syntax(document, rng):
    link = rng.choice(document["links"])
    link["syntax"] = rng.choice([*SEPARATORS])
    texts = dict.fromkeys([rng.choice(LINK_FILTERS), rng.choice(["a/#", "#"])])
    link["topics"] = [{"filter": spelt(document, text, link["syntax"])} for text in texts]
    if link["syntax"] == "amqp" and rng.random() < 0.3:
        link["topics"].insert(0, {"filter": "#.x", "deny": rng.random() < 0.5})


def _prefix(document, rng):
    """Give some brokers a prefix. Without a renaming, only brokers with the same prefix understand each other."""
    names = rng.choice([[*document["brokers"]], some_brokers(document, rng)])
    for name in names:
        document["brokers"][name]["prefix"] = spelt(document, "p/")


def _counter(document, rng):
    for link in rng.sample(document["links"], 2):
        link["counter"] = rng.choice(["red", "red", "blue"])
        if rng.random() < 0.6:
            link["max_hops"] = rng.randint(1, 2)


def _demand(document, rng):
    for link in document["links"]:
        if rng.random() < 0.7:
            link["demand_hops"] = rng.choice([1, 2, 3, 3])


def add_latencies(document, rng):
    latencies = [0, 0.1, 0.2, 1, 1, 3, 20]
    for link in document["links"]:
        link["latency_ms"] = rng.choice(latencies)
        if "between" in link and rng.random() < 0.2:
            directions = [link["between"], link["between"][::-1]]
            link["latency_ms"] = {"->".join(ends): rng.choice(latencies) for ends in directions}


def _site(document, rng):
    for name in some_brokers(document, rng):
        document["brokers"][name]["site"] = rng.choice(["north", "north", "south"])


def remove_link(document, rng):
    link = rng.choice(document["links"])
    failures = document.get("failures", {})
    named = [*failures.get("colours", {}).values(), *document.get("groups", {}).values()]
    if len(document["links"]) > 2 and not any({link["id"], connection_of(link)} & {*names} for names in named):
        document["links"].remove(link)


#: The edits that change one property of one link or broker.
PROPERTY_EDITS = [
    _filter_with(),
    _filter_with(deny=[True]),
    _filter_with(add=["p/"]),
    _filter_with(strip=["a/"]),
    _guard_key("hops", 1, 2),
    _link_key("max_hops", 1, 2),
    _link_key("latency_ms", 50),
    _link_key("unguarded", True),
    _link_key("forgets", True),
    _link_key("echo", True),
    _broker_key("processing_ms", 50),
]

#: Each edit with the share of the files that get it.
NETWORK_EDITS = [
    (add_further_link, 0.25),
    (add_deduplication, 0.3),
    (_choice, 0.2),
    (_choice_key("optional", True), 0.08),
    (_choice_key("fallback", True), 0.08),
    (_choice_key("alternative", "first", "first", "second"), 0.08),
    (add_standbys, 0.35),
    (_returns, 0.18),
    (add_connection, 0.25),
    (_link_syntax, 0.15),
    (_filter_with(), 0.35),
    (_filter_with(deny=[True]), 0.15),
    (_filter_with(add=["p/", "p/", "q/"]), 0.2),
    (_filter_with(strip=["a/", "p/"]), 0.1),
    (_filter_with(strip=["a/", "p/"], add=["b/", "q/"]), 0.06),
    (_filter_with(to=["a/x", "b/x", "q"]), 0.08),
    (_filter_with(to=["a/x", "b/x"], to_syntax=["mqtt", "amqp"]), 0.06),
    (_once, 0.12),
    (_prefix, 0.12),
    (_site, 0.2),
    (_broker_key("transit", False), 0.15),
    (_broker_key("external", True), 0.1),
    (_broker_key("processing_ms", 0.1, 2), 0.12),
    (_guard_key("split_horizon", "none", "link", "link", "connection"), 0.2),
    (_guard_key("hops", 1, 2, 3, 3), 0.2),
    (_guard_key("visited", "broker", "broker", "site", "none"), 0.25),
    (_link_key("max_hops", 1, 2, 3), 0.15),
    (_link_key("unguarded", True), 0.12),
    (_link_key("forgets", True), 0.12),
    (_link_key("echo", True), 0.12),
    (_counter, 0.12),
    (_demand, 0.15),
    (add_latencies, 0.25),
]
