"""Generates small bridged topologies. Each feature is switched on independently of the others.

A file starts as two or three hubs with some edges. Each feature is an edit. The edits of the network come first, and
the others are kept only if the reference finds no fault. A faulty file is a sound one after one more edit.
"""

import copy
import json
import random
from functools import lru_cache

from tests.reference.bridged import Reference, as_list, faults_of
from tests.reference.bridged_copies import COPY_EDITS
from tests.reference.bridged_flow import TooLarge, connection_of, ends_of
from tests.reference.bridged_networks import (
    CLIENT_FILTERS,
    NETWORK_EDITS,
    PROPERTY_EDITS,
    add_connection,
    add_deduplication,
    add_further_link,
    add_latencies,
    add_link,
    add_parallel_link,
    add_standbys,
    any_broker,
    remove_link,
    skeleton,
    some_brokers,
    spelt,
)
from tests.reference.bridged_specs import BODIES
from tests.reference.bridged_topics import SEPARATORS

#: An edit that breaks a sound file is tried again this many times.
TRIES = 8
#: After this many edits that break nothing, a file gets a subscriber that no link reaches.
MAX_HARMLESS_EDITS = 40
TWINS = "edge4", "edge5"


# Edits of the clients


def _add_entry(document, text, **keys):
    topics = document.setdefault("topics", {})
    if text in topics:
        topics[f"entry{len(topics)}"] = {"topic": text, **keys}
    else:
        topics[text] = keys


def _route(document, rng):
    """Return a filter, its publishers, and other brokers. Mostly, links lead there."""
    publishers = some_brokers(document, rng)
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


def add_route(document, rng):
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
    _add_entry(document, spelt(document, rng.choice(CLIENT_FILTERS)), subscribers=some_brokers(document, rng))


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


def _renamed_sites(document, rng):
    """Let some edges publish under one name, rename that on their links, and subscribe to the new name elsewhere."""
    text, renaming = rng.choice(["a/#", "a/x", "b/#"]), rng.choice([{}, {}, {"strip": "a/"}]) | {"add": "q/"}
    uplinks = [link for link in document["links"] if min(ends_of(link)).startswith("edge") and "syntax" not in link]
    for link in rng.sample(uplinks, min(2, len(uplinks))):
        item = {key: spelt(document, value) for key, value in ({"filter": text} | renaming).items()}
        link["topics"] = [item, *link.get("topics", [{"filter": spelt(document, "#")}])]
        _add_interest(document, rng, "publications", min(ends_of(link)), text)
    for broker in some_brokers(document, rng):
        _add_interest(document, rng, "subscriptions", broker, "q/#")


def _twins(document, rng):
    """Give an edge two twins, with the same links and clients. Of three alike leaves, a reduction omits one."""
    edges = [name for name in document["brokers"] if name.startswith("edge")]
    reference = Reference(document)
    with_clients = sorted({client.home for client in reference.publishers + reference.subscribers}.intersection(edges))
    edge = rng.choice(with_clients or edges)
    for twin in TWINS if TWINS[0] not in edges else ():
        add_twin(document, edge, twin)


def add_twin(document, edge, twin):
    def for_twin(item):
        return json.loads(json.dumps(item).replace(edge, twin))

    document["brokers"][twin] = for_twin(document["brokers"][edge])
    for link in [link for link in document["links"] if edge in ends_of(link)]:
        keys = {key: value for key, value in for_twin(link).items() if key != "id"}
        add_link(document, **keys | ({"connection": f"{keys['connection']}-{twin}"} if "connection" in keys else {}))
    for items in (document.get("publications", []), document.get("subscriptions", [])):
        items += [for_twin(item) for item in items if item["at"] == edge]
    lists = [value for entry in document.get("topics", {}).values() for value in entry.values()]
    for names in (*lists, document.get("failures", {}).get("unprotected")):
        if isinstance(names, list) and edge in names:
            names.append(twin)


def _odd_twin(document, rng):
    """Change one property of the last twin or of its links."""
    links = [link for link in document["links"] if TWINS[-1] in ends_of(link)]
    part = {"routing": {**document["routing"], "guard": {}}, "links": links}
    if links:
        rng.choice(PROPERTY_EDITS)(part | {"brokers": {TWINS[-1]: document["brokers"][TWINS[-1]]}}, rng)


def _publication(document, rng):
    _add_interest(document, rng, "publications", any_broker(document, rng), rng.choice(CLIENT_FILTERS))


def _subscription(document, rng):
    text = rng.choice(CLIENT_FILTERS)
    return _add_interest(
        document, rng, "subscriptions", any_broker(document, rng), rng.choice([text, _renamed(rng, text)])
    )


def _local_subscription(document, rng):
    _subscription(document, rng)["local"] = True


def _any_entry(document, rng):
    """Return an entry of ``topics`` that has publishers, after adding one if there is none."""
    if not any("publishers" in entry for entry in document.get("topics", {}).values()):
        add_route(document, rng)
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


def _forged_entry(document, rng):
    """Forbid that another broker's messages arrive on the topics of an entry."""
    entry = _any_entry(document, rng)
    key = next(key for key, other in document["topics"].items() if other is entry)
    publisher, forbidden = rng.sample([*document["brokers"]], 2)
    _add_entry(document, entry.get("topic", key), publishers=[publisher], never=[forbidden])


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
        add_latencies(document, rng)
    normal, failure = sorted(rng.choices([0.3, 1, 2, 3, 4, 6, 21, 24, 45], k=2))
    entry = _any_entry(document, rng)
    if entry.get("subscribers"):
        entry["max_latency_ms"] = rng.choice(
            [normal, failure, {"normal": normal, "failure": failure}, {"normal": normal}]
        )


CLIENT_EDITS = [
    (add_route, 0.35),
    (_renamed_entry, 0.15),
    (_reserved_entry, 0.06),
    (_lists, 0.2),
    (_renamed_sites, 0.12),
    (_publication, 0.2),
    (_subscription, 0.2),
    (_local_subscription, 0.1),
    (_entry_without_publishers, 0.2),
    (_never, 0.2),
    (_secret_entry, 0.1),
    (_forged_entry, 0.12),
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


def add_group(document, rng):
    groups = document.setdefault("groups", {})
    groups[f"rack{len(groups)}"] = _elements(document, rng)
    return [*groups][-1]


def _colour(document, rng):
    colours = _failures(document).setdefault("colours", {})
    colours[f"colour{len(colours)}"] = [add_group(document, rng)] if rng.random() < 0.25 else _elements(document, rng)


def _tolerate(document, rng):
    """Add a case. Sometimes list the ends of the routes that it cuts as unprotected."""
    case = rng.choice(
        [{"links": 1}] * 4 + [{"brokers": 1}] * 4 + [{"groups": 1}, {"sites": 1}, {"links": 1, "groups": 1}]
        + [{"links": 1, "brokers": 1, "among": [any_broker(document, rng)]}]
    )  # fmt: skip
    own_brokers = [name for name, broker in document["brokers"].items() if not broker.get("external")]
    if "brokers" in case and ("among" in case or rng.random() < 0.5):
        case["among"] = rng.sample(own_brokers, rng.randint(1, 2) if len(case) == 1 else 1)
    if "groups" in case and "groups" not in document:
        add_group(document, rng)
    if "sites" in case:
        document["brokers"][rng.choice(own_brokers)].setdefault("site", "north")
    failures = _failures(document)
    cases = as_list(failures.get("tolerate", []))
    if case not in cases:
        failures["tolerate"] = [*cases, case] if cases else case
    if rng.random() < 0.5:
        cuts = [fault for fault in Reference(document).faults() if fault.kind == "cut"]
        edges = {name for fault in cuts for name in (fault.publisher, fault.broker) if name.startswith("edge")}
        if edges:
            failures["unprotected"] = sorted({*failures.get("unprotected", ()), *edges})


def _unprotected(document, rng):
    failures = _failures(document)
    if "tolerate" not in failures:
        _tolerate(document, rng)
    listed = {*failures.get("unprotected", ())} ^ {*some_brokers(document, rng)}
    failures["unprotected"] = sorted(listed or {any_broker(document, rng)})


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


# Edits of the specifications and custom rules


def add_specification(document, rng):
    """Add a formula about the messages of a publisher."""
    reference = Reference(document)
    publisher = rng.choice(reference.checked_publishers)
    conditions = [f"src = {publisher.home}"]
    if publisher.filter and publisher.has_prefix and rng.random() < 0.7:
        conditions.append(f'topic = "{publisher.filter.text}"')
    colours = [*reference.failures.get("colours", ())]
    if rng.random() < 0.3:
        conditions.append(rng.choice(["colour = normal", *(f"colour != {name}" for name in colours)]))
    body = rng.choice([*BODIES]).format(any_broker(document, rng))
    logic = "ltl" if body[0] in "FG" else "ctl"
    document.setdefault("specs", []).append({logic: f"{' & '.join(conditions)} -> {body}"})


def tag_entry(document, rng):
    """Tag an entry and return the parameter that selects it, or sometimes nothing."""
    if not document.get("topics") or rng.random() < 0.25:
        return {}
    rng.choice([*document["topics"].values()])["tags"] = ["pii"]
    return {"topics": {"tags": ["pii"]}}


def add_stays_within(document, rng):
    outside = any_broker(document, rng)
    for name, broker in document["brokers"].items():
        broker["tags"] = ["overseas" if name == outside else "home"]
    document.setdefault("rules", {})["stays-within"] = tag_entry(document, rng) | {"brokers": {"tags": ["home"]}}


def add_hops_within(document, rng):
    between = {"between": "sites"} if rng.random() < 0.3 else {}
    limit = {"at_most": rng.choice([1, 1, 2, 2, 3])}
    document.setdefault("rules", {})["hops-within"] = tag_entry(document, rng) | limit | between


PROMISE_EDITS = [(add_specification, 0.25), (add_stays_within, 0.2), (add_hops_within, 0.2)]


def after_edit(document, rng, edit, *, sound, reference_of=Reference):
    """Return a copy after an edit, if the edit can make it `sound` or faulty as asked. Otherwise return None.

    If `sound` is None, either will do.
    """
    for _ in range(TRIES if sound else 2):
        edited = copy.deepcopy(document)
        try:
            edit(edited, rng)
            # A faulty file is judged in full, so that it is not too large for the reference.
            faults = reference_of(edited).faults()
            is_sound = next(faults, None) is None if sound else not [*faults]
        except TooLarge:
            continue
        if sound in (is_sound, None):
            return edited
    return None


def switched_on(edits, rng):
    return [edit for edit, share in edits if rng.random() < share]


def is_reduced(seed):
    """Return whether a seed runs with the reductions forced on. That is one in four sound and faulty files."""
    return seed // 2 % 4 == 3


@lru_cache(maxsize=4)
def _sound_file(number):
    rng = random.Random(f"sound {number}")
    network_edits, later_edits = switched_on(NETWORK_EDITS, rng), switched_on(CLIENT_EDITS, rng)
    syntax = rng.choice(["mqtt"] * 6 + [*SEPARATORS])
    first_edit = rng.choice([add_route] * 10 + [_renamed_entry] * 2 + [_lists] * 7 + [_subscription])
    if first_edit is _subscription and rng.random() < 0.7:
        # Only subscriptions: any broker may publish, and no failure can be checked.
        later_edits = [_subscription, _local_subscription]
    else:
        first_edit = _lists if first_edit is _subscription else first_edit
        later_edits += switched_on(FAILURE_EDITS, rng)
    later_edits += switched_on([*PROMISE_EDITS, (_twins, 0.7 if is_reduced(2 * number) else 0.03)], rng)
    document = None
    while document is None:
        network = skeleton(rng)
        if syntax != "mqtt":
            network["routing"]["syntax"] = syntax
        for edit in network_edits:
            edit(network, rng)
        document = after_edit(network, rng, first_edit, sound=True)
        if document is None and network_edits and rng.random() < 0.2:
            network_edits.remove(rng.choice(network_edits))
    for edit in later_edits:
        document = after_edit(document, rng, edit, sound=True) or document
    return document


def generate(seed):
    """Return the file of a seed. That of an even seed is sound, and the next is the same file after one edit.

    Both may then get some `COPY_EDITS`, which leave a sound file sound and a faulty one faulty.
    """
    document, rng, is_sound = _first_file(seed), random.Random(f"copies {seed}"), seed % 2 == 0
    for edit in switched_on(COPY_EDITS, rng):
        # A fault of these edits would hide behind an earlier one, so half of them start from the sound file.
        is_only_fault = not is_sound and rng.random() < 0.5
        start = _sound_file(seed // 2) if is_only_fault else document
        document = after_edit(start, rng, edit, sound=is_sound) or document
    return document


def _first_file(seed):
    document = copy.deepcopy(_sound_file(seed // 2))
    if seed % 2 == 0:
        return document
    rng = random.Random(f"faulty {seed}")
    # An edit of the network could rename a connection that a colour names.
    edits = [edit for edit, _ in NETWORK_EDITS if edit is not add_connection]
    # Most edits lose a message, so the edits that cause other faults get more weight.
    edits += [remove_link] * 2 + [add_further_link] * 8 + [add_parallel_link] * 3
    if Reference(document).declares_publishers:
        edits += [edit for edit, _ in CLIENT_EDITS * 2 + FAILURE_EDITS * 2] + [_hop_budget, _latency_budget] * 5
    else:
        edits += [_subscription] * 10
    edits += [edit for edit, _ in PROMISE_EDITS] * 4
    if TWINS[-1] in document["brokers"]:
        edits += [_odd_twin] * 10 * len(edits)
    return with_fault(document, rng, edits)


def with_fault(document, rng, edits):
    """Return a sound file after one of some edits has made it faulty. A file near the reference's limit takes none."""
    for _ in range(MAX_HARMLESS_EDITS):
        if faulty := after_edit(document, rng, rng.choice(edits), sound=False):
            return faulty
    document = copy.deepcopy(document)
    document["brokers"]["island"] = {}
    document.setdefault("subscriptions", []).append({"at": "island", "filter": spelt(document, "#")})
    return document


def _narrowed_core(document, rng):
    """Give a link that renames nothing a filter that only the published names match."""
    links = [link for link in document["links"] if "topics" not in link] or document["links"]
    link = rng.choice([link for link in links if all(end.startswith("hub") for end in ends_of(link))] or links)
    link["topics"] = [{"filter": spelt(document, text, link.get("syntax"))} for text in ("a/#", "b/#")]


def _any_failure(document, rng):
    cases, case = as_list(_failures(document).get("tolerate", [])), rng.choice([{"links": 1}, {"brokers": 1}])
    document["failures"]["tolerate"] = cases if case in cases else [*cases, case]


#: The features that seldom meet in a file with one fault.
COMBINATIONS = [
    [_renamed_sites, _narrowed_core],
    [_renamed_sites, remove_link],
    [add_standbys, _any_failure, add_stays_within],
    [add_deduplication, _any_failure, add_hops_within],
    [add_deduplication, add_further_link, _hop_budget],
    [_forged_entry, _subscription, _entry_without_publishers],
    [_renamed_entry, _secret_entry, _never],
    [_colour, add_specification],
]


def combined(seed):
    """Return a sound file after the edits of one of `COMBINATIONS`. It may have any number of faults."""
    number, rng = seed // len(COMBINATIONS), random.Random(f"combined {seed}")
    while True:
        document = copy.deepcopy(_sound_file(number))
        if Reference(document).declares_publishers:
            try:
                for edit in COMBINATIONS[seed % len(COMBINATIONS)]:
                    edit(document, rng)
                list(faults_of(document))
            except TooLarge:
                pass
            else:
                return document
        number += 1


def features_of(document):
    """Return the keys that a file uses, each with the section that holds it."""
    features = set(document) & {"topics", "publications", "subscriptions", "groups", "specs"}
    features.update(document.get("rules", ()))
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
                mappings = [part for part in as_list(value) if isinstance(part, dict)]
                features |= {f"{inner[key]}.{name}" for part in mappings for name in part}
    failures = document.get("failures", {})
    if isinstance(failures.get("tolerate"), list):
        features.add("tolerate.list")
    if any(isinstance(targets, dict) for targets in failures.get("takeover", {}).values()):
        features.add("takeover.split")
    if any("publishers" not in entry for entry in owners["entry"]):
        features.add("entry.without-publishers")
    return features
