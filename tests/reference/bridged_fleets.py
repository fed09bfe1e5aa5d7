"""Generates small fleets that meet the conditions of the reductions, or just miss them.

A fleet has two hubs, a cloud and four alike edges. Its requirements hold in normal operation, and its failures are
random. Most fleets then get one or two `ODDITIES`, each of which breaks a condition of some reduction. They usually
concern the last edge, because a reduction keeps the first two of a group.
"""

import copy
import json
import random
from itertools import combinations, pairwise

HUBS = ["hub1", "hub2"]
EDGES = ["edge1", "edge2", "edge3", "edge4"]


class Fleet:
    """A topology under construction. `odd` is the edge that the oddities change."""

    def __init__(self, seed):
        self.rng = random.Random(f"reduction fleet {seed}")
        self.brokers = {name: {} for name in [*HUBS, "cloud", *EDGES]}
        self.links = []
        self.topics = {}
        self.failures = {}
        self.guard = {"split_horizon": "connection"}
        self.sections = {}
        self.odd = self.rng.choice([*EDGES[-1:] * 3, EDGES[0], EDGES[2]])
        #: The keys that each entry needs to hold in this network.
        self.entry_keys = {}
        self.has_peer_routes = False
        #: The brokers whose failure the network survives, unless it has an oddity.
        self.spare = EDGES

    def link(self, tail, head, *filters, **keys):
        topics = {"topics": [{"filter": text} for text in filters]} if filters else {}
        self.links.append({"id": f"l{len(self.links)}", "from": tail, "to": head, "latency_ms": 1, **topics, **keys})

    def two_way(self, first, second, **keys):
        self.links.append({"id": f"l{len(self.links)}", "between": [first, second], "latency_ms": 1, **keys})

    def links_at(self, broker):
        return [link for link in self.links if broker in ends_of(link)]

    def some_link(self):
        """Return a link of the odd edge, or less often any link."""
        own = self.links_at(self.odd)
        return self.rng.choice(own if own and self.rng.random() < 0.75 else self.links)

    def some_entry(self):
        """Return an entry, preferably the last one that names the odd edge. Without entries, return a spare dict."""
        entries = [*self.topics.values()] or [{"publishers": [], "subscribers": []}]
        own = [entry for entry in entries if self.odd in entry["publishers"] + entry["subscribers"]]
        return self.rng.choice(own[-2:] or entries)

    def document(self):
        routing = {"protocol": "relay", "guard": self.guard}
        sections = {"brokers": self.brokers, "links": self.links, "topics": self.topics, "failures": self.failures}
        used = {name: section for name, section in (sections | self.sections).items() if section}
        return copy.deepcopy({"momlint": 1, "routing": routing, **used})


def ends_of(link):
    return link.get("between") or [link["from"], link["to"]]


# The networks


def _one_way_core(fleet, **keys):
    for hub in HUBS:
        fleet.link(hub, "cloud", "up/#", connection=f"trunk-{hub}", **keys)
        fleet.link("cloud", hub, "down/#", connection=f"trunk-{hub}")


def tree(fleet):
    fleet.has_peer_routes = True
    for hub in HUBS:
        fleet.two_way(hub, "cloud")
    for edge, hub in zip(EDGES, fleet.rng.choice([["hub1"] * 4, HUBS * 2]), strict=True):
        fleet.two_way(edge, hub)


def standbys(fleet):
    fleet.spare = HUBS
    fleet.has_peer_routes = True
    for hub in HUBS:
        fleet.two_way(hub, "cloud")
    for edge in EDGES:
        fleet.two_way(edge, "hub1", alternatives={"hub1": ["hub2"]})


def filtered_standbys(fleet):
    fleet.spare = HUBS
    _one_way_core(fleet)
    for edge in EDGES:
        keys = {"connection": f"line-{edge}", "alternatives": {"hub1": ["hub2"]}}
        fleet.link(edge, "hub1", "up/#", **keys)
        fleet.link("hub1", edge, "down/all/#", f"down/{edge}/#", **keys)


def two_uplinks(fleet):
    fleet.spare = HUBS
    keys = fleet.rng.choice([{"deduplicated": True}, {}])
    fleet.entry_keys = {} if keys else {"duplicates": "allow"}
    _one_way_core(fleet, **keys)
    for edge in EDGES:
        for hub in HUBS:
            fleet.link(edge, hub, "up/#", connection=f"{edge}-{hub}")
            fleet.link(hub, edge, "down/#", connection=f"{edge}-{hub}", **keys)


def chosen_uplinks(fleet):
    fleet.spare = HUBS
    _one_way_core(fleet)
    for edge in EDGES:
        for hub in HUBS:
            fleet.link(edge, hub, "up/#", choice={"group": "hubs"})
        fleet.link("hub1", edge, "down/#", alternatives={"hub1": ["hub2"]})


def crossed_uplinks(fleet):
    """Each edge sends to one hub and receives from the other, so a chain of links passes it."""
    _one_way_core(fleet)
    for edge in EDGES:
        fleet.link(edge, "hub1", "up/#")
        fleet.link("hub2", edge, "down/#")


def _triangle(fleet, **keys):
    fleet.spare = ["hub2", *EDGES[2:]]
    fleet.has_peer_routes = True
    for pair in combinations([*HUBS, "cloud"], 2):
        fleet.two_way(*pair, **keys)
    for edge in EDGES:
        fleet.two_way(edge, "hub1")


def mesh(fleet):
    _triangle(fleet, connection="mesh")


def ring(fleet):
    fleet.guard["visited"] = "broker"
    fleet.entry_keys = {"duplicates": "allow"}
    _triangle(fleet)


def limited_ring(fleet):
    _triangle(fleet, max_hops=1, counter="core")


def ring_with_mesh(fleet):
    """Each of two topic families has a ring that a hop limit ends. The edges form a mesh with one exit."""
    for tail, head in pairwise(["hub1", "cloud", "hub2", "hub1"]):
        fleet.link(tail, head, "up/#", "down/#", max_hops=2, counter="core")
    for pair in combinations(["hub1", *EDGES[1:]], 2):
        fleet.two_way(*pair, connection="mesh", topics=[{"filter": "up/#"}, {"filter": "down/#"}])
    fleet.two_way(EDGES[0], "hub1", topics=[{"filter": "up/#"}, {"filter": "down/#"}])


def nats_clusters(fleet):
    """Each edge picks a server of the hubs' cluster, or tries them in order. A gateway leads on to the cloud."""
    fleet.spare = HUBS
    fleet.has_peer_routes = True
    fleet.two_way(*HUBS, kind="route")
    for hub in HUBS:
        fleet.two_way(hub, "cloud", kind="gateway")
    picks = fleet.rng.random() < 0.6
    for edge in EDGES:
        if picks:
            for hub in HUBS:
                fleet.two_way(edge, hub, kind="leaf")
        else:
            fleet.two_way(edge, "hub1", kind="leaf", alternatives={"hub1": ["hub2"]})


NETWORKS = [
    tree,
    standbys,
    filtered_standbys,
    two_uplinks,
    chosen_uplinks,
    crossed_uplinks,
    mesh,
    ring,
    limited_ring,
    ring_with_mesh,
    nats_clusters,
]


# The requirements


def _add_topics(fleet):
    rng = fleet.rng
    ending = rng.choice(["#", "x"])
    routes = {}
    kinds = rng.sample(["shared", "own", "peers" if fleet.has_peer_routes else "own"], rng.choice([1, 1, 2]))
    if "shared" in kinds:
        routes |= {f"up/all/{ending}": (EDGES, ["cloud"]), f"down/all/{ending}": (["cloud"], EDGES)}
    if "peers" in kinds:
        routes[f"chat/{ending}"] = EDGES, EDGES
    for way in rng.choice([["up"], ["down"], ["up", "down"]]) if "own" in kinds else ():
        for edge in EDGES:
            routes[f"{way}/{edge}/{ending}"] = ([edge], ["cloud"]) if way == "up" else (["cloud"], [edge])
    keys = fleet.entry_keys | rng.choice([{}, {}, {}, {"max_hops": 3}, {"max_latency_ms": 5}])
    for name, (publishers, subscribers) in routes.items():
        fleet.topics[name] = {"publishers": [*publishers], "subscribers": [*subscribers], **keys}


def _as_lists(fleet, roles):
    """Replace the entries with ``subscriptions``, and perhaps with ``publications``."""
    for role, section in roles.items():
        items = fleet.sections.setdefault(section, [])
        for name, entry in fleet.topics.items():
            items += [{"at": broker, "filter": name} for broker in entry[role]]
    fleet.topics = {}


# The failures


def _random_tolerance(fleet):
    among = fleet.rng.choice([*[fleet.spare] * 4, HUBS[:1], HUBS[1:], [*HUBS, fleet.odd]])
    of_some = {"brokers": 1, "among": [*among]}
    return fleet.rng.choice([*[of_some] * 3, {"links": 1}, {"links": 1}, {"brokers": 1}, [{"links": 1}, of_some]])


def _add_colours(fleet):
    """Add colours that share their failures of the core, and differ in their edges."""
    rng, colours = fleet.rng, []
    spare = [name for name in fleet.spare if name in HUBS]
    for base in rng.sample([[], spare[:1], spare[:1], spare[1:], ["hub1"], [rng.choice(fleet.links)["id"]]], 2):
        colours += [[*base, edge] for edge in rng.sample(EDGES, 2)]
    if rng.random() < 0.4:
        colours.append([fleet.some_link()["id"]])
    fleet.failures["colours"] = {f"c{number}": colour for number, colour in enumerate(colours)}


def _add_failures(fleet):
    rng = fleet.rng
    kinds = rng.choice(["colours", "colours", "tolerate", "tolerate", "tolerate colours", "levels", "levels", ""])
    if "colours" in kinds:
        _add_colours(fleet)
    if "tolerate" in kinds:
        fleet.failures["tolerate"] = _random_tolerance(fleet)
    if kinds == "levels":
        for entry in fleet.topics.values():
            entry["tolerate"] = _random_tolerance(fleet)
    if kinds not in ("", "colours") and rng.random() < 0.5:
        fleet.failures["unprotected"] = [*rng.choice([EDGES, EDGES, EDGES[:3], ["hub1", *EDGES]])]


# The oddities


def narrow_filter(fleet):
    link = fleet.some_link()
    narrow = fleet.rng.choice(["+/+/x", "+/+/y", "+/all/#", "up/#", "down/#"])
    link["topics"] = [{"filter": narrow}]


def exclusion(fleet):
    link = fleet.some_link()
    denied = fleet.rng.choice(["+/+/y", "+/all/x", f"+/{fleet.odd}/#"])
    link["topics"] = [{"filter": denied, "deny": True}, *link.get("topics", [{"filter": "#"}])]


def renaming(fleet):
    link = fleet.some_link()
    if "between" not in link:
        rewrite = fleet.rng.choice([{"add": "site/"}, {"to": "up/all/x"}, {"filter": "up/#", "strip": "up/"}])
        link["topics"] = [{"filter": "#"} | rewrite]
    else:
        fleet.brokers[fleet.odd]["prefix"] = "site/"


def link_setting(fleet):
    settings = [{"max_hops": 1}, {"latency_ms": 9}, {"unguarded": True}, {"echo": True}, {"demand_hops": 1}]
    fleet.some_link().update(fleet.rng.choice(settings))


def broker_setting(fleet):
    settings = [{"processing_ms": 9}, {"transit": False}, {"guard": {"hops": 1}}, {"guard": {"split_horizon": "none"}}]
    fleet.brokers[fleet.rng.choice([fleet.odd, "hub2"])].update(fleet.rng.choice(settings))


def missing_link(fleet):
    link = fleet.some_link()
    named = {name for colour in fleet.failures.get("colours", {}).values() for name in colour}
    if link["id"] not in named and "connection" not in link:
        link["topics"] = [{"filter": "other/#"}]
    link.pop("alternatives", None)


def other_standby(fleet):
    link = fleet.some_link()
    end = fleet.rng.choice([end for end in ends_of(link) if end not in EDGES] or ends_of(link))
    standby = fleet.rng.choice([name for name in [*HUBS, "cloud", EDGES[1]] if name not in ends_of(link)])
    for sibling in fleet.links:
        if sibling is link or (sibling.get("connection") == link.get("connection", "") != "mesh"):
            sibling["alternatives"] = {end: [standby]}


def further_link(fleet):
    ends = fleet.rng.choice([[fleet.odd, "hub2"], [fleet.odd, "cloud"], [fleet.odd, EDGES[1]], [*HUBS]])
    fleet.rng.shuffle(ends)
    fleet.link(*ends, *fleet.rng.choice([[], ["up/#"], ["down/#"], [f"+/{fleet.odd}/#"]]))


def looping_standby(fleet):
    """Add a link to a broker without clients. At its standby address, it leads back into the network."""
    fleet.brokers["lab"] = {}
    fleet.link(fleet.rng.choice(["cloud", fleet.odd]), "lab", alternatives={"lab": [fleet.rng.choice(HUBS)]})
    _let_fail(fleet, "lab")


def _let_fail(fleet, broker):
    if "colours" in fleet.failures:
        fleet.failures["colours"] |= {f"{broker}-{edge}": [broker, edge] for edge in EDGES[:2] if edge != broker}
    elif fleet.failures or not fleet.topics:
        fleet.failures["tolerate"] = {"brokers": 1}


def takeover(fleet):
    moves = [(fleet.odd, EDGES[1]), (fleet.odd, "hub2"), ("cloud", "hub2"), ("cloud", fleet.odd), (EDGES[1], fleet.odd)]
    home, target = fleet.rng.choice(moves)
    fleet.failures["takeover"] = {home: [target]}
    _let_fail(fleet, home)


def forbidden_broker(fleet):
    """Forbid a broker that gets the messages only at a standby address, or one of the network."""
    entry = fleet.some_entry()
    if fleet.rng.random() < 0.5:
        fleet.brokers |= {"archive": {}, "vault": {}}
        fleet.link("cloud", "archive", alternatives={"archive": ["vault"]})
        entry["never"] = ["vault"]
        _let_fail(fleet, "archive")
    else:
        others = [name for name in ["hub2", *EDGES] if name not in entry["publishers"] + entry["subscribers"]]
        entry["never"] = others[-1:]


def tight_budget(fleet):
    fleet.some_entry().update(fleet.rng.choice([{"max_hops": 2}, {"max_hops": 1}, {"max_latency_ms": 2}]))


def further_client(fleet):
    clients = fleet.some_entry()[fleet.rng.choice(["publishers", "subscribers"])]
    broker = fleet.rng.choice([*HUBS, fleet.odd, EDGES[1]])
    if broker not in clients:
        clients.append(broker)


def shared_risk(fleet):
    fleet.sections["groups"] = {"duct": [fleet.some_link()["id"]], "rack": [EDGES[0], "hub2"]}
    fleet.failures["tolerate"] = [{"groups": 1}, {"brokers": 1, "among": [*EDGES]}]


def two_failures(fleet):
    fleet.failures["tolerate"] = {"brokers": 2, "among": [*HUBS, *EDGES[2:]]}


ODDITIES = [
    narrow_filter,
    exclusion,
    renaming,
    link_setting,
    broker_setting,
    missing_link,
    other_standby,
    further_link,
    looping_standby,
    takeover,
    forbidden_broker,
    tight_budget,
    further_client,
    shared_risk,
    two_failures,
]


def refused_subject(fleet):
    for link in fleet.links_at(fleet.odd):
        link["topics"] = [{"filter": "+/+/x", "deny": True}]


def slow_address(fleet):
    fleet.links_at(fleet.odd)[-1]["latency_ms"] = 9


#: The product decides most settings of a NATS link.
NATS_ODDITIES = [refused_subject, slow_address, takeover, tight_budget, further_client, two_failures]


def _with_nats_subjects(document):
    text = json.dumps(document | {"routing": {"product": "nats"}})
    return json.loads(text.translate(str.maketrans("/+#", ".*>")))


def generate(network, seed):
    """Return a file with one of the `NETWORKS`."""
    fleet = Fleet(f"{network.__name__} {seed}")
    rng = fleet.rng
    network(fleet)
    _add_topics(fleet)
    spelling = rng.random()
    if spelling < 0.06:
        _as_lists(fleet, {"subscribers": "subscriptions"})
    elif spelling < 0.15:
        _as_lists(fleet, {"publishers": "publications", "subscribers": "subscriptions"})
    _add_failures(fleet)
    is_nats = network is nats_clusters
    for oddity in rng.sample(NATS_ODDITIES if is_nats else ODDITIES, rng.choice([0, 1, 1, 1, 2, 2])):
        oddity(fleet)
    return _with_nats_subjects(fleet.document()) if is_nats else fleet.document()
