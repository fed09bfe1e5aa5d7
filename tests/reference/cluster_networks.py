"""Rewrites a design in the terms of the bridged reference: a broker for each cluster, and no product's defaults."""

from itertools import combinations

from tests.reference.cluster_stores import supercluster_of

ROUTING = {
    "kafka": {"syntax": "kafka"},
    "nats": {"syntax": "nats", "guard": {"split_horizon": "connection"}},
    "rabbitmq": {"syntax": "amqp", "product": "rabbitmq"},
}
_OF_MEMBERS = "cluster", "zone", "rack", "roles"


def folded(design):
    """Return the network of a design. Its failures and groups still name members."""
    product = design["routing"]["product"]
    brokers = {}
    for name, broker in design["brokers"].items():
        # The members of a cluster agree about the keys that decide how it forwards.
        brokers[broker.get("cluster", name)] = {key: value for key, value in broker.items() if key not in _OF_MEMBERS}
    links = design.get("links", [])
    if product == "kafka":
        links = [*map(_flow, links)]
    elif product == "nats":
        links = [link for link in links if link["kind"] == "leaf"] + _gateways(brokers, links)
    written = {key: value for key, value in design["routing"].items() if key != "product"}
    network = design | {"routing": ROUTING[product] | written, "brokers": brokers, "links": links}
    if "topics" in design:
        network["topics"] = {key: _with_names(entry, design["brokers"]) for key, entry in design["topics"].items()}
    return network


def selected_servers(servers, items):
    """Return the servers that the items ``{site: NAME}`` of a ``never`` forbid. A pure controller holds no messages."""
    sites = {item["site"] for item in items if isinstance(item, dict)}
    in_sites = (name for name, server in servers.items() if server.get("site") in sites)
    return {name for name in in_sites if "broker" in servers[name].get("roles", ["broker"])}


def _with_names(entry, servers):
    """Replace each site in the ``never`` of an entry with its plain brokers and clusters."""
    if "never" not in entry:
        return entry
    names = [item for item in entry["never"] if isinstance(item, str)]
    names += [servers[name].get("cluster", name) for name in sorted(selected_servers(servers, entry["never"]))]
    return entry | {"never": names}


def _flow(link):
    """Spell out MirrorMaker's default policy. It adds the source's name, and skips names that show the target."""
    if link.get("kind") == "identity":
        return link
    filters = [{"filter": pattern, "deny": True} for pattern in (f"{link['to']}.*", f"*.{link['to']}.*")]
    filters += [{"filter": pattern, "add": f"{link['from']}."} for pattern in link.get("topics", ["*"])]
    return link | {"topics": filters}


def _gateways(brokers, links):
    """Return the full mesh that the servers discover. A message crosses at most one gateway."""
    written = {frozenset(link["between"]): link for link in links}
    gateways = []
    for first, second in combinations(brokers, 2):
        if second in supercluster_of(first, links):
            discovered = {"id": f"{first}--{second}", "between": [first, second], "kind": "gateway"}
            link = written.get(frozenset((first, second)), discovered)
            gateways.append(link | {"counter": "gateway", "max_hops": 1})
    return gateways
