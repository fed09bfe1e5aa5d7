"""Generates small bridged topologies. Each feature is switched on independently of the others.

A file starts as two or three hubs with some edges. Each feature is an edit. The edits of the network come first, and
the others are kept only if the reference finds no fault. A faulty file is a sound one after one more edit.
"""

import copy
import random
from functools import lru_cache
from itertools import combinations

from tests.reference.bridged import Reference, as_list, faults_of
from tests.reference.bridged_flow import TooLarge, connection_of, ends_of
from tests.reference.bridged_topics import MANY_LEVELS, ONE_LEVEL, SEPARATORS, separator_of

#: Filters, with MQTT's wildcards. The clients use `a` and `b`, and the renamings add `p` and `q`.
CLIENT_FILTERS = ["a/#", "a/#", "a/#", "a/x", "a/x", "a/y", "a/+", "b/#", "b/x", "+/x", "#"]
LINK_FILTERS = ["a/#", "a/#", "b/#", "#", "#", "a/x", "a/y", "a/+", "+/x", "p/#", "p/a/#"]
#: An edit that breaks a sound file is tried again this many times.
TRIES = 8


def spelt(document, text, syntax=None):
    """Translate a filter or topic from MQTT to a syntax, by default that of the topology."""
    routing_syntax = document["routing"].get("syntax", "mqtt")
    syntax = syntax or routing_syntax
    wildcards = {"+": ONE_LEVEL[syntax], "#": MANY_LEVELS[syntax]}
    return separator_of(syntax, routing_syntax).join(wildcards.get(level, level) for level in text.split("/"))


def _hubs(document):
    return [name for name in document["brokers"] if name.startswith("hub")]


def _broker(document, rng):
    return rng.choice([*document["brokers"]])


def _some_brokers(document, rng):
    return rng.sample([*document["brokers"]], rng.choice([1, 1, 2]))


def _add_link(document, **keys):
    number = 1 + max((int(link["id"].removeprefix("link")) for link in document["links"]), default=0)
    document["links"].append({"id": f"link{number}", **keys})
    return document["links"][-1]


def _uplinks(document):
    """Return each link of an edge, with that edge and its hub."""
    ends = [(link, *sorted(ends_of(link))) for link in document["links"]]
    return [(link, edge, hub) for link, edge, hub in ends if edge.startswith("edge") and hub.startswith("hub")]


def _other_hub(document, rng, hub):
    return rng.choice([name for name in _hubs(document) if name != hub])


def _skeleton(rng):
    hubs = ["hub1", "hub2", "hub3"][: rng.choice([2, 2, 3])]
    edges = ["edge1", "edge2", "edge3"][: rng.randint(1, 5 - len(hubs))]
    routing = {"protocol": "relay", "guard": {"split_horizon": "connection"}}
    document = {"momlint": 1, "brokers": {name: {} for name in hubs + edges}, "routing": routing, "links": []}
    for pair in combinations(hubs, 2):
        if len(hubs) == 2 or pair != ("hub1", "hub3"):
            _add_link(document, between=[*pair])
    for edge in edges:
        ends = [edge, rng.choice(hubs)]
        if rng.random() < 0.6:
            _add_link(document, between=ends)
        else:
            _add_link(document, **dict(zip(("from", "to"), rng.sample(ends, 2), strict=True)))
    return document


# Edits of the network


def _link_key(key, *values):
    """Return an edit that gives one link a key."""

    def edit(document, rng):
        rng.choice(document["links"])[key] = rng.choice(values)

    return edit


def _broker_key(key, *values):
    def edit(document, rng):
        document["brokers"][_broker(document, rng)][key] = rng.choice(values)

    return edit


def _guard_key(key, *values):
    def edit(document, rng):
        owner = document["routing"] if rng.random() < 0.6 else document["brokers"][_broker(document, rng)]
        owner.setdefault("guard", {})[key] = rng.choice(values)

    return edit


def _further_link(document, rng):
    ends = rng.sample([*document["brokers"]], 2)
    keys = {"between": ends} if rng.random() < 0.4 else {"from": ends[0], "to": ends[1]}
    _add_link(document, **keys)


def _parallel_link(document, rng):
    link = rng.choice(document["links"])
    _add_link(document, **{key: copy.deepcopy(value) for key, value in link.items() if key != "id"})


def _once(document, rng):
    _parallel_link(document, rng)
    _guard_key("once", True, True, True, False)(document, rng)


def _connection(document, rng):
    """Split a two-way link into the two links of a connection, or put two links into one."""
    link = rng.choice(document["links"])
    link["connection"] = f"of-{link['id']}"
    if "between" in link and rng.random() < 0.7 and not isinstance(link.get("latency_ms"), dict):
        link["from"], link["to"] = link.pop("between")
        keys = {key: copy.deepcopy(value) for key, value in link.items() if key != "id"}
        _add_link(document, **keys | {"from": link["to"], "to": link["from"]})
    else:
        rng.choice(document["links"])["connection"] = link["connection"]


def _alternatives(document, rng):
    for link, _, hub in _uplinks(document):
        if rng.random() < 0.8:
            others = [name for name in _hubs(document) if name != hub]
            link["alternatives"] = {hub: rng.sample(others, rng.choice([1, 1, len(others)]))}


def _returns(document, rng):
    """State whether the links with standbys return. Mostly they do not."""
    if not any("alternatives" in link for link in document["links"]):
        _alternatives(document, rng)
    for link in document["links"]:
        if "alternatives" in link and rng.random() < 0.8:
            link["returns"] = rng.random() < 0.15


def _second_uplink(document, rng, link, hub):
    """Add a link like `link`, but to another hub."""
    other = _other_hub(document, rng, hub)
    ends = [other if end == hub else end for end in ends_of(link)]
    return _add_link(document, **({"between": ends} if "between" in link else {"from": ends[0], "to": ends[1]}))


def _deduplicated(document, rng):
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
    names = rng.choice([[*document["brokers"]], _some_brokers(document, rng)])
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


def _latencies(document, rng):
    latencies = [0, 0.1, 0.2, 1, 1, 3, 20]
    for link in document["links"]:
        link["latency_ms"] = rng.choice(latencies)
        if "between" in link and rng.random() < 0.2:
            directions = [link["between"], link["between"][::-1]]
            link["latency_ms"] = {"->".join(ends): rng.choice(latencies) for ends in directions}


def _site(document, rng):
    for name in _some_brokers(document, rng):
        document["brokers"][name]["site"] = rng.choice(["north", "north", "south"])


def _remove_link(document, rng):
    link = rng.choice(document["links"])
    failures = document.get("failures", {})
    named = [*failures.get("colours", {}).values(), *document.get("groups", {}).values()]
    if len(document["links"]) > 2 and not any({link["id"], connection_of(link)} & {*names} for names in named):
        document["links"].remove(link)


#: Each edit with the share of the files that get it.
NETWORK_EDITS = [
    (_further_link, 0.25),
    (_deduplicated, 0.3),
    (_choice, 0.2),
    (_choice_key("optional", True), 0.08),
    (_choice_key("fallback", True), 0.08),
    (_choice_key("alternative", "first", "first", "second"), 0.08),
    (_alternatives, 0.35),
    (_returns, 0.18),
    (_connection, 0.25),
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
    (_latencies, 0.25),
]


# Edits of the clients


def _add_entry(document, text, **keys):
    topics = document.setdefault("topics", {})
    if text in topics:
        topics[f"entry{len(topics)}"] = {"topic": text, **keys}
    else:
        topics[text] = keys


def _route(document, rng):
    """Return a filter, its publishers, and other brokers. Mostly, links lead there."""
    publishers = _some_brokers(document, rng)
    network = Reference(document).normal.network
    others = [name for name in document["brokers"] if name != publishers[0]]
    reached = [name for name in others if all(name in network.reachable(publisher) for publisher in publishers)]
    if reached and rng.random() < 0.9:
        others = reached
    subscribers = rng.sample(others, min(len(others), rng.choice([1, 1, 2])))
    return rng.choice(CLIENT_FILTERS), publishers, subscribers


def _renamed(rng, text):
    """Guess the filter that a renamed topic matches."""
    return rng.choice([f"p/{text}", f"q/{text}", "p/#", "q/#", "b/#", "#", "#", text])


def _entry(document, rng):
    text, publishers, subscribers = _route(document, rng)
    _add_entry(document, spelt(document, text), publishers=publishers, subscribers=subscribers)


def _renamed_entry(document, rng):
    text, publishers, subscribers = _route(document, rng)
    arrives_as = spelt(document, _renamed(rng, text))
    _add_entry(document, spelt(document, text), publishers=publishers, subscribers=subscribers, arrives_as=arrives_as)


def _reserved_entry(document, rng):
    """Require topics that start with a dollar. No leading MQTT wildcard matches them."""
    if document["routing"].get("syntax") == "kafka":
        return  # Kafka allows no such name.
    _, publishers, subscribers = _route(document, rng)
    _add_entry(document, spelt(document, "$system/#"), publishers=publishers, subscribers=subscribers)


def _entry_without_publishers(document, rng):
    _add_entry(document, spelt(document, rng.choice(CLIENT_FILTERS)), subscribers=_some_brokers(document, rng))


def _add_interest(document, rng, section, broker, text):
    syntax = rng.choice([*SEPARATORS]) if rng.random() < 0.12 else None
    item = {"at": broker, "filter": spelt(document, text, syntax)} | ({"syntax": syntax} if syntax else {})
    if item not in document.setdefault(section, []):
        document[section].append(item)
    return item


def _lists(document, rng):
    text, publishers, subscribers = _route(document, rng)
    for broker in publishers:
        _add_interest(document, rng, "publications", broker, text)
    for broker in subscribers:
        wanted = rng.choice([text, text, _renamed(rng, text), rng.choice(CLIENT_FILTERS)])
        _add_interest(document, rng, "subscriptions", broker, wanted)


def _publication(document, rng):
    _add_interest(document, rng, "publications", _broker(document, rng), rng.choice(CLIENT_FILTERS))


def _subscription(document, rng):
    text = rng.choice(CLIENT_FILTERS)
    return _add_interest(
        document, rng, "subscriptions", _broker(document, rng), rng.choice([text, _renamed(rng, text)])
    )


def _local_subscription(document, rng):
    _subscription(document, rng)["local"] = True


def _any_entry(document, rng):
    """Return an entry of ``topics`` that has publishers, after adding one if there is none."""
    if not any("publishers" in entry for entry in document.get("topics", {}).values()):
        _entry(document, rng)
    return rng.choice([entry for entry in document["topics"].values() if "publishers" in entry])


def _never(document, rng):
    entry = _any_entry(document, rng)
    clients = [*entry.get("publishers", ()), *entry.get("subscribers", ())]
    others = [name for name in document["brokers"] if name not in clients]
    if others:
        entry["never"] = [rng.choice(others)]


def _secret_entry(document, rng):
    publisher, forbidden = rng.sample([*document["brokers"]], 2)
    _add_entry(document, spelt(document, rng.choice(CLIENT_FILTERS)), publishers=[publisher], never=[forbidden])


def _never_others(document, rng):
    entry = _any_entry(document, rng)
    others = [name for name in document["brokers"] if name not in entry.get("publishers", ())]
    entry["never_others"] = [*dict.fromkeys([*entry.get("subscribers", ()), rng.choice(others)])]


def _hop_budget(document, rng):
    entry = _any_entry(document, rng)
    if entry.get("subscribers"):
        entry["max_hops"] = rng.randint(1, 3)


def _latency_budget(document, rng):
    if not all("latency_ms" in link for link in document["links"]):
        _latencies(document, rng)
    normal, failure = sorted(rng.choices([0.3, 1, 2, 3, 4, 6, 21, 24, 45], k=2))
    entry = _any_entry(document, rng)
    if entry.get("subscribers"):
        entry["max_latency_ms"] = rng.choice(
            [normal, failure, {"normal": normal, "failure": failure}, {"normal": normal}]
        )


CLIENT_EDITS = [
    (_entry, 0.35),
    (_renamed_entry, 0.15),
    (_reserved_entry, 0.06),
    (_lists, 0.2),
    (_publication, 0.2),
    (_subscription, 0.2),
    (_local_subscription, 0.1),
    (_entry_without_publishers, 0.2),
    (_never, 0.2),
    (_secret_entry, 0.1),
    (_never_others, 0.15),
    (_hop_budget, 0.2),
    (_latency_budget, 0.2),
]


# Edits of the failures


def _failures(document):
    return document.setdefault("failures", {})


def _elements(document, rng):
    names = [*document["brokers"], *(rng.choice([link["id"], connection_of(link)]) for link in document["links"])]
    return [*dict.fromkeys(rng.sample(names, rng.choice([1, 1, 2])))]


def _group(document, rng):
    groups = document.setdefault("groups", {})
    groups[f"rack{len(groups)}"] = _elements(document, rng)
    return [*groups][-1]


def _colour(document, rng):
    colours = _failures(document).setdefault("colours", {})
    colours[f"colour{len(colours)}"] = [_group(document, rng)] if rng.random() < 0.25 else _elements(document, rng)


def _tolerate(document, rng):
    """Add a case. Sometimes list the ends of the routes that it cuts as unprotected."""
    case = rng.choice(
        [{"links": 1}] * 4 + [{"brokers": 1}] * 4 + [{"groups": 1}, {"sites": 1}, {"links": 1, "groups": 1}]
        + [{"links": 1, "brokers": 1, "among": [_broker(document, rng)]}]
    )  # fmt: skip
    own_brokers = [name for name, broker in document["brokers"].items() if not broker.get("external")]
    if "brokers" in case and ("among" in case or rng.random() < 0.5):
        case["among"] = rng.sample(own_brokers, rng.randint(1, 2) if len(case) == 1 else 1)
    if "groups" in case and "groups" not in document:
        _group(document, rng)
    if "sites" in case:
        document["brokers"][rng.choice(own_brokers)].setdefault("site", "north")
    failures = _failures(document)
    cases = as_list(failures.get("tolerate", []))
    if case not in cases:
        failures["tolerate"] = [*cases, case] if cases else case
    if rng.random() < 0.5:
        cuts = [fault for fault in faults_of(document) if fault.kind == "cut"]
        edges = {name for fault in cuts for name in (fault.publisher, fault.broker) if name.startswith("edge")}
        if edges:
            failures["unprotected"] = sorted({*failures.get("unprotected", ()), *edges})


def _unprotected(document, rng):
    failures = _failures(document)
    if "tolerate" not in failures:
        _tolerate(document, rng)
    listed = {*failures.get("unprotected", ())} ^ {*_some_brokers(document, rng)}
    failures["unprotected"] = sorted(listed or {_broker(document, rng)})


def _takeover(document, rng):
    """Move the clients of a broker, and make sure that something fails it."""
    reference = Reference(document)
    broker = rng.choice([client.home for client in reference.publishers + reference.subscribers])
    others = [name for name in document["brokers"] if name != broker]
    publishers, subscribers = (rng.sample(others, rng.choice([1, 1, 2])) for _ in range(2))
    targets = {"publishers": publishers, "subscribers": subscribers} if rng.random() < 0.35 else publishers
    _failures(document).setdefault("takeover", {})[broker] = targets
    if not any(broker in failed for failed in reference.tolerated()):
        _failures(document).setdefault("colours", {})[f"{broker}-down"] = [broker]


FAILURE_EDITS = [
    (_tolerate, 0.45),
    (_tolerate, 0.12),
    (_colour, 0.3),
    (_colour, 0.1),
    (_takeover, 0.3),
    (_unprotected, 0.15),
]


def _edited(document, rng, edit, *, sound):
    """Return a copy after an edit, if the edit can make it `sound` or faulty as asked. Otherwise return None."""
    for _ in range(TRIES if sound else 2):
        edited = copy.deepcopy(document)
        try:
            edit(edited, rng)
            # A faulty file is judged in full, so that it is not too large for the reference.
            is_sound = next(faults_of(edited), None) is None if sound else not [*faults_of(edited)]
        except TooLarge:
            continue
        if is_sound == sound:
            return edited
    return None


def _switched_on(edits, rng):
    return [edit for edit, share in edits if rng.random() < share]


@lru_cache(maxsize=1)
def _sound_file(number):
    rng = random.Random(f"sound {number}")
    network_edits, later_edits = _switched_on(NETWORK_EDITS, rng), _switched_on(CLIENT_EDITS, rng)
    syntax = rng.choice(["mqtt"] * 6 + [*SEPARATORS])
    first_edit = rng.choice([_entry] * 10 + [_renamed_entry] * 2 + [_lists] * 7 + [_subscription])
    if first_edit is _subscription and rng.random() < 0.7:
        # Only subscriptions: any broker may publish, and no failure can be checked.
        later_edits = [_subscription, _local_subscription]
    else:
        first_edit = _lists if first_edit is _subscription else first_edit
        later_edits += _switched_on(FAILURE_EDITS, rng)
    document = None
    while document is None:
        network = _skeleton(rng)
        if syntax != "mqtt":
            network["routing"]["syntax"] = syntax
        for edit in network_edits:
            edit(network, rng)
        document = _edited(network, rng, first_edit, sound=True)
        if document is None and network_edits and rng.random() < 0.2:
            network_edits.remove(rng.choice(network_edits))
    for edit in later_edits:
        document = _edited(document, rng, edit, sound=True) or document
    return document


def generate(seed):
    """Return the file of a seed. That of an even seed is sound, and the next is the same file after one edit."""
    document = copy.deepcopy(_sound_file(seed // 2))
    if seed % 2 == 0:
        return document
    rng = random.Random(f"faulty {seed}")
    # An edit of the network could rename a connection that a colour names.
    edits = [edit for edit, _ in NETWORK_EDITS if edit is not _connection]
    # Most edits lose a message, so the edits that cause other faults get more weight.
    edits += [_remove_link] * 2 + [_further_link] * 8 + [_parallel_link] * 3
    if Reference(document).declares_publishers:
        edits += [edit for edit, _ in CLIENT_EDITS * 2 + FAILURE_EDITS * 2] + [_hop_budget, _latency_budget] * 5
    else:
        edits += [_subscription] * 10
    while True:
        if faulty := _edited(document, rng, rng.choice(edits), sound=False):
            return faulty


def features_of(document):
    """Return the keys that a file uses, each with the section that holds it."""
    features = set(document) & {"topics", "publications", "subscriptions", "groups"}
    owners = {
        "routing": [document["routing"]],
        "broker": document["brokers"].values(),
        "link": document["links"],
        "entry": document.get("topics", {}).values(),
        "interest": [*document.get("publications", ()), *document.get("subscriptions", ())],
        "failures": [document.get("failures", {})],
    }
    inner = {"guard": "guard", "choice": "choice", "topics": "filter", "tolerate": "tolerate"}
    for section, items in owners.items():
        for key, value in (pair for item in items for pair in item.items()):
            features.add(f"{section}.{key}")
            if key in inner:
                features |= {f"{inner[key]}.{name}" for part in as_list(value) for name in part}
    failures = document.get("failures", {})
    if isinstance(failures.get("tolerate"), list):
        features.add("tolerate.list")
    if any(isinstance(targets, dict) for targets in failures.get("takeover", {}).values()):
        features.add("takeover.split")
    if any("publishers" not in entry for entry in owners["entry"]):
        features.add("entry.without-publishers")
    return features
