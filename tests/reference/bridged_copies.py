"""Generates the keys that decide how many copies arrive and count: RabbitMQ's ``kind``, and ``duplicates``.

Each edit changes a finished document in place. The edits have a random stream of their own, so the rest of a seed's
file does not depend on them.
"""

import copy

from tests.reference.bridged_flow import ends_of
from tests.reference.bridged_networks import add_link, spelt

_COMMON_KEYS = {"id", "between", "from", "to", "topics", "latency_ms", "deduplicated"}
#: The keys that a link of each kind may have. A shovel needs no `unguarded`.
_KEYS = {"shovel": _COMMON_KEYS | {"choice", "unguarded"}, "federation": _COMMON_KEYS | {"max_hops"}}


def _subscribed_entries(document):
    return [entry for entry in document.get("topics", {}).values() if entry.get("subscribers")]


def _allow(document, rng):
    entries = _subscribed_entries(document)
    for entry in rng.choice([entries, rng.sample(entries, min(1, len(entries)))]):
        entry["duplicates"] = "allow"


def _second_path(document, rng):
    """Add a link to a subscriber from another broker, and return it with the entry. Return None without an entry."""
    if not (entries := _subscribed_entries(document)):
        return None
    entry = rng.choice(entries)
    target = rng.choice(entry["subscribers"])
    others = [name for name in document["brokers"] if name != target]
    source = rng.choice([name for name in entry.get("publishers", ()) if name != target] * 3 + others)
    return add_link(document, **{"from": source, "to": target}), entry


def _allowed_path(document, rng):
    _second_path(document, rng)
    _allow(document, rng)


def _renamed_path(document, rng):
    """Deliver a further copy under another name, and mostly let the subscriber read both."""
    if (added := _second_path(document, rng)) is None:
        return
    link, entry = added
    filters = [spelt(document, text) for text in rng.choice([["a/#", "b/#"], ["a/x"], ["#"]])]
    link["topics"] = [{"filter": text, "add": spelt(document, "q/")} for text in filters]
    if "publishers" in entry and rng.random() < 0.7:
        entry["arrives_as"] = spelt(document, "#")
    if rng.random() < 0.3:
        entry["duplicates"] = "allow"
    # The two copies may exclude each other.
    rivals = [other for other in document["links"] if other.get("from") == link["from"] and "choice" not in other]
    for rival in rivals if rng.random() < 0.4 else ():
        rival["choice"] = {"group": "renamed"}


def _one_way_links(document, link):
    """Return a link, after replacing a two-way one by a link for each direction."""
    if "between" not in link:
        return [link]
    link["from"], link["to"] = link.pop("between")
    keys = {key: copy.deepcopy(value) for key, value in link.items() if key != "id"}
    links = [link, add_link(document, **keys | {"from": link["to"], "to": link["from"]})]
    for direction in links:
        if isinstance(direction.get("latency_ms"), dict):
            direction["latency_ms"] = direction["latency_ms"]["->".join(ends_of(direction))]
    return links


def _rabbitmq(document, rng):
    """Make most links shovels or federation links. The keys that `routing` already has stay."""
    routing = document["routing"]
    routing.update(product="rabbitmq", syntax=routing.get("syntax", "mqtt"))
    if rng.random() < 0.6:
        routing["guard"].setdefault("hops", rng.choice([2, 3]))
    for link in [*document["links"]]:
        if "alternatives" in link:
            link.setdefault("returns", True)
        if "between" in link and any("add" in item for item in link.get("topics", ())):
            continue  # A hop limit could end its cycle only after the topic has grown by `MAX_GROWTH` levels.
        kinds = [kind for kind, keys in _KEYS.items() if link.keys() <= keys]
        if kinds and rng.random() < 0.85:
            for direction in _one_way_links(document, link):
                _set_kind(document, rng, direction, rng.choice(kinds))


def _set_kind(document, rng, link, kind):
    federated = [ends_of(other) for other in document["links"] if other.get("kind") == "federation"]
    if kind == "federation" and ends_of(link) in federated:
        return  # Parallel federation links must have equal or disjoint filters.
    link["kind"] = kind
    link.pop("unguarded", None)
    if kind == "federation" and rng.random() < 0.4:
        link.setdefault("max_hops", rng.randint(1, 3))
    if kind == "federation" and rng.random() < 0.12:
        add_link(document, **{key: copy.deepcopy(value) for key, value in link.items() if key != "id"})


#: Each edit with the share of the files that get it.
COPY_EDITS = [(_allow, 0.1), (_allowed_path, 0.15), (_renamed_path, 0.15), (_rabbitmq, 0.2)]
