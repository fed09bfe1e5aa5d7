"""Generates small designs with clusters. An even seed gives a sound one, and the next gives it after one edit."""

import copy
import random
from functools import lru_cache
from itertools import combinations

from tests.reference.clusters import ClusterReference, faults_of

PRODUCTS = "kafka", "rabbitmq", "nats"
SUBJECTS = "any", "any", "relays", "standby", "overlap", "overlap"
NAMES = "east", "north", "south", "west"
#: A topic, a filter that overlaps it, and an unrelated topic. MirrorMaker would skip some names under `order*`.
TOPICS = {
    "kafka": ("orders", "order?", "clicks"),
    "rabbitmq": ("shop.orders", "shop.*", "web.#"),
    "nats": ("shop.orders", "shop.*", "web.>"),
}
#: The zone of each member of a cluster.
LAYOUTS = "abc", "abc", "abc", "aabbcc", "aabbc", "abcd", "abcde", "aabc", "aaabc", "aabb", "aaa", "ab", "a"
#: Most edits break nothing, so the generator tries several.
EDIT_ATTEMPTS = 4
LIMITS = (
    *[{"zones": 1}] * 4,
    *[{"sites": 1}] * 3,
    *[{"brokers": 1}, {"groups": 1}] * 2,
    *[{"clusters": 1}] * 3,
    {"clusters": 2},
    {"brokers": 2},
    {"zones": 2},
    {"links": 1},
    {"zones": 1, "brokers": 1},
    {"sites": 1, "brokers": 1},
    {"groups": 1, "brokers": 1},
    {"zones": 1, "links": 1},
    {"brokers": 1, "links": 1},
)


def generate(product, seed):
    """Return a design in the long form."""
    sound = _sound(product, seed // 2)
    if seed % 2 == 0:
        return copy.deepcopy(sound)
    draw = random.Random(f"edit {product} {seed}")
    for _ in range(EDIT_ATTEMPTS):
        design = copy.deepcopy(sound)
        while design == sound:
            draw.choice(EDITS)(design, draw)
        if any(faults_of(design)):
            break
    return design


@lru_cache(maxsize=len(PRODUCTS))
def _sound(product, number):
    draw = random.Random(f"{product} {number}")
    # The subject stays fixed between the attempts. Otherwise most sound designs would be the simplest ones.
    subject = draw.choice(SUBJECTS)
    size = len(NAMES) if subject == "relays" else draw.randint(1 if subject == "any" else 2, len(NAMES))
    topics = TOPICS[product][:2] if subject == "overlap" else draw.sample(TOPICS[product], draw.choice((1, 1, 2)))
    while True:
        design = {"momlint": 1, "routing": {"product": product}, "brokers": _brokers(product, NAMES[:size], draw)}
        if size > 1:
            design["links"] = _nats_links(design, draw) if product == "nats" else _one_way_links(design, draw)
        design["topics"] = {topic: _entry(design, topic, draw) for topic in topics}
        first_entry = design["topics"][topics[0]]
        if subject == "relays":
            first_entry.update(publishers=["east"], subscribers=["west"])
        elif subject == "standby":
            first_entry["durable"] = True
        elif subject == "overlap" and product == "kafka":
            _add_entries_with_numbers(design, draw)
        if product == "nats":
            _add_stream_keys(design, draw)
        design["failures"] = _failures(design, draw)
        _provide_for_lost_clients(design, draw)
        if subject == "standby" and first_entry["subscribers"][0] not in design["failures"].get("takeover", ()):
            continue
        if not any(faults_of(design)):
            return design


def _names_of(design):
    return [*dict.fromkeys(server.get("cluster", name) for name, server in design["brokers"].items())]


def _cluster_names(design):
    return [name for name in _names_of(design) if name not in design["brokers"]]


def _brokers(product, names, draw):
    shares_zones = draw.random() < 0.35
    surely_clustered = draw.choice(names)
    brokers = {}
    for name in names:
        region = "az" if shares_zones else f"az-{name}"
        if name == surely_clustered or draw.random() < 0.75:
            brokers |= _members(product, name, region, draw)
        else:
            labels = {"zone": f"{region}-a", "site": f"dc-{name}"}
            brokers[name] = {key: value for key, value in labels.items() if draw.random() < 0.5}
    return brokers


def _members(product, cluster, region, draw):
    is_stretched = draw.random() < 0.35
    has_racks = product != "rabbitmq" and draw.random() < 0.6
    racks_are_zones = draw.random() < 0.8

    def member_in(zone):
        return {"cluster": cluster, "zone": f"{region}-{zone}", "site": f"dc-{zone if is_stretched else cluster}"}

    members = []
    for zone in draw.choice(LAYOUTS):
        members.append(member_in(zone))
        if has_racks:
            members[-1]["rack"] = zone if racks_are_zones else draw.choice("abc")
    if product == "kafka" and draw.random() < 0.35:
        for member in members:
            member["roles"] = ["broker", "controller"] if draw.random() < 0.2 else ["broker"]
        members += [member_in(zone) | {"roles": ["controller"]} for zone in draw.choice(("abc", "abc", "c", "cde"))]
    return {f"{cluster}-{number}": member for number, member in enumerate(members, 1)}


def _one_way_links(design, draw):
    """Return flows, shovels or federation links. Only those that prevent loops may form a cycle."""
    product = design["routing"]["product"]
    names = _names_of(design)
    pairs = [pair for pair in combinations(names, 2) if draw.random() < 0.6]
    if len(names) == len(NAMES) and draw.random() < 0.6:
        pairs = [("east", "north"), ("east", "south"), ("north", "west"), ("south", "west")]
    for position, name in enumerate(names[1:]):
        if not any(target == name for _, target in pairs):
            pairs.append((names[position], name))
    unguarded_share = draw.choice((0, 0, 0.5, 1))
    if not unguarded_share:
        pairs += [pair[::-1] for pair in pairs if draw.random() < 0.4]
    links = []
    for source, target in pairs:
        link = {"id": f"{source}-to-{target}", "from": source, "to": target, "durable": True}
        if draw.random() < unguarded_share:
            link["kind"] = "identity" if product == "kafka" else "shovel"
        elif product == "rabbitmq":
            link |= {"kind": "federation", "max_hops": draw.choice((1, 2, 2, 3))}
        if draw.random() < 0.15:
            link["topics"] = draw.sample(TOPICS[product][1:], draw.randint(1, 2))
        links.append(link)
    return links


def _nats_links(design, draw):
    """Return one supercluster with a tree of leaf nodes."""
    clusters = _cluster_names(design)
    joined = draw.sample(clusters, draw.randint(1, len(clusters)))
    links = []
    for position, name in enumerate(joined[1:]):
        links.append({"id": f"gateway-{name}", "between": [joined[position], name], "kind": "gateway"})
    for name in _names_of(design):
        if name not in joined:
            links.append({"id": f"leaf-{name}", "between": [name, draw.choice(joined)], "kind": "leaf"})
            joined.append(name)
    for link in links:
        if draw.random() < (0.5 if link["kind"] == "leaf" else 0.25):
            link["durable"] = True  # A JetStream source carries the topics.
    return links


def _entry(design, topic, draw):
    names = _names_of(design)
    entry = {"duplicates": "allow"}
    for role, usual in (("publishers", names[0]), ("subscribers", draw.choice((names[0], names[-1], names[-1])))):
        entry[role] = sorted({draw.choice((usual, usual, draw.choice(names))) for _ in range(2)})
    if {*entry["publishers"], *entry["subscribers"]}.isdisjoint(_cluster_names(design)):
        entry["subscribers"].append(draw.choice(_cluster_names(design)))
    entry |= _numbers(design, draw)
    has_prefixes = any("kind" not in link for link in design.get("links", ()))
    if has_prefixes and draw.random() < 0.85:
        entry["arrives_as"] = f"*{topic}"
    if draw.random() < 0.4:
        entry["durable"] = True
    if draw.random() < 0.15:
        entry["tolerate"] = _limits(design, draw)
    return entry


def _add_entries_with_numbers(design, draw):
    """Leave some keys of a Kafka topic to other entries: a wider one, a crossing one, or one about a mirrored name."""
    topics = design["topics"]
    first, _, _ = TOPICS["kafka"]
    for entry in topics.values():
        entry.pop(draw.choice(("replicas", "min_insync_replicas", "none")), None)
    if draw.random() < 0.3:
        crossing = "o?ders"
        topics[crossing] = topics.pop(first) | _numbers(design, draw)
        if "arrives_as" in topics[crossing]:
            topics[crossing]["arrives_as"] = f"*{crossing}"
    for link in design["links"]:
        is_mirrored = "kind" not in link and "topics" not in link
        if is_mirrored and link["from"] in topics["order?"]["publishers"] and draw.random() < 0.6:
            entry = {"subscribers": [link["to"]], "duplicates": "allow", "tolerate": "none"}
            topics[f"{link['from']}.{first}"] = entry | _numbers(design, draw)


def _add_stream_keys(design, draw):
    """Place some JetStream origins, and let overlapping entries share one: inside it, across it, or as its readers."""
    topics = design["topics"]
    narrow, wide, _ = TOPICS["nats"]
    if narrow in topics and wide in topics:
        form = draw.choice(("inside", "inside", "equal", "reader", "crossing", "any"))
        if form != "any":
            topics[narrow].pop("replicas", None)
        if form in ("equal", "crossing") and "replicas" in topics[wide]:
            topics[narrow]["replicas"] = topics[wide]["replicas"]
        if form == "reader":
            reader = topics[draw.choice((narrow, wide))]
            other = topics[wide if reader is topics[narrow] else narrow]
            other["replicas"] = other.get("replicas", 3)
            del reader["publishers"]
            if len({*other["publishers"], *reader["subscribers"]}) == 1:
                reader.pop("durable", None)  # The entry is then a subscription, which cannot have this key.
        elif form == "crossing":
            topics["shop.*.eu"], topics["shop.paid.*"] = topics.pop(wide), topics.pop(narrow)
    for entry in topics.values():
        if "replicas" in entry and "publishers" in entry and draw.random() < 0.3:
            entry["placement"] = draw.choice(_cluster_names(design))


def _numbers(design, draw):
    if draw.random() < 0.07:
        return {}
    numbers = {"replicas": draw.choice((1, 2, 3, 3, 3, 3, 3, 4, 4, 5, 5, 6))}
    if design["routing"]["product"] == "kafka" and draw.random() < 0.8:
        numbers["min_insync_replicas"] = min(draw.choice((1, 2, 2, 2, 3)), numbers["replicas"])
    return numbers


def _elements(design, draw):
    """Return some members, brokers or links, or a whole cluster."""
    if draw.random() < 0.25:
        return [draw.choice(_names_of(design))]
    elements = [*design["brokers"], *(link["id"] for link in design.get("links", ()))]
    return draw.sample(elements, min(len(elements), draw.randint(1, 3)))


def _limits(design, draw):
    """Return an item of ``tolerate``. Add groups to the design if it counts them."""
    limits = dict(draw.choice([item for item in LIMITS if "links" in design or "links" not in item]))
    if "groups" in limits:
        design.setdefault("groups", {name: _elements(design, draw) for name in ("feed-a", "feed-b")})
    if "brokers" in limits and draw.random() < 0.4:
        plain = [name for name in _names_of(design) if name in design["brokers"]][:1]
        limits["among"] = draw.choice((_cluster_names(design), plain or _cluster_names(design)))
    if "clusters" in limits and draw.random() < 0.5:
        clusters = _cluster_names(design)
        limits["among"] = sorted(draw.sample(clusters, draw.randint(1, len(clusters))))
    return limits


def _failures(design, draw):
    failures = {}
    if not all("tolerate" in entry for entry in design["topics"].values()):
        failures["tolerate"] = [_limits(design, draw) for _ in range(draw.choice((1, 1, 2)))]
    if not failures or draw.random() < 0.2:
        failures["colours"] = {"red": _elements(design, draw)}
    return failures


def _provide_for_lost_clients(design, draw):
    """Give failover targets to the brokers with clients that can be lost, or accept their loss."""
    reference = ClusterReference(design)
    lost = set()
    for key, entry in design["topics"].items():
        for outage in reference.outages_of(key):
            lost |= reference.lost_in(outage.down) & {*entry.get("publishers", ()), *entry["subscribers"]}
    failures = design["failures"]
    for name in sorted(lost):
        others = [other for other in _names_of(design) if other != name]
        if others and draw.random() < 0.75:
            failures.setdefault("takeover", {})[name] = draw.sample(others, min(len(others), draw.choice((1, 1, 2))))
        elif others and (name in reference.clusters or draw.random() < 0.5):
            failures.setdefault("unprotected", []).append(name)


def _change_numbers(design, draw):
    entry = draw.choice([*design["topics"].values()])
    entry.pop("replicas", None)
    entry.pop("min_insync_replicas", None)
    entry |= _numbers(design, draw)
    if "replicas" not in entry:
        entry.pop("placement", None)


def _change_placement(design, draw):
    entry = draw.choice([*design["topics"].values()])
    may_be_placed = design["routing"]["product"] == "nats" and {"publishers", "replicas"} <= entry.keys()
    if may_be_placed and entry.pop("placement", None) is None:
        entry["placement"] = draw.choice(_cluster_names(design))


def _move_member(design, draw):
    members = [server for server in design["brokers"].values() if "cluster" in server]
    moved = draw.choice(members)
    neighbour = draw.choice([member for member in members if member["cluster"] == moved["cluster"]])
    for label in draw.choice((["zone", "site"], ["rack"], ["zone", "site", "rack"])):
        if label in moved and label in neighbour:
            moved[label] = neighbour[label]


def _add_member(design, draw):
    name, server = draw.choice([*design["brokers"].items()])
    if "cluster" in server:
        design["brokers"][f"{name}b"] = dict(server)


def _remove_racks(design, _draw):
    for server in design["brokers"].values():
        server.pop("rack", None)


def _tolerate_more(design, draw):
    if "tolerate" in design["failures"]:
        design["failures"]["tolerate"].append(_limits(design, draw))


def _add_colour(design, draw):
    design["failures"].setdefault("colours", {})["amber"] = _elements(design, draw)


def _remove_provision(design, draw):
    design["failures"].pop(draw.choice(("takeover", "unprotected")), None)


def _narrow_link(design, draw):
    product = design["routing"]["product"]
    if product != "nats" and "links" in design:
        draw.choice(design["links"])["topics"] = [draw.choice(TOPICS[product])]


def _change_target(design, draw):
    """Send the publishers of a broker to another target, or its subscribers, or both."""
    takeover = design["failures"].get("takeover")
    if takeover:
        name, targets = draw.choice([*takeover.items()])
        others = [draw.choice([other for other in _names_of(design) if other != name])]
        splits = {"publishers": targets, "subscribers": others}, {"publishers": others, "subscribers": targets}
        takeover[name] = draw.choice((others, *splits))


def _require_earlier_messages(design, draw):
    entry = draw.choice([*design["topics"].values()])
    if "takeover" in design["failures"] and "publishers" in entry:
        if entry.get("durable"):
            entry.pop("arrives_as", None)
        entry["durable"] = True


EDITS = (
    _change_numbers,
    _change_placement,
    _move_member,
    _add_member,
    _remove_racks,
    _tolerate_more,
    _add_colour,
    _remove_provision,
    _narrow_link,
    _change_target,
    *[_require_earlier_messages] * 2,
)
