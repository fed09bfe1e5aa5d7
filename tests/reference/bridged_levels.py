"""Gives the entries of a bridged topology their own ``tolerate``, and adds the custom check ``survives``.

The edits have a random stream of their own, and start from the files of `bridged_generator`.
"""

import copy
import random
from functools import lru_cache
from itertools import count

from tests.reference.bridged import Reference
from tests.reference.bridged_generator import (
    CLIENT_EDITS,
    FAILURE_EDITS,
    add_group,
    add_route,
    after_edit,
    generate,
    switched_on,
    tag_entry,
    with_fault,
)
from tests.reference.bridged_networks import (
    add_further_link,
    add_standbys,
    any_broker,
    remove_link,
    some_brokers,
    spelt,
)

#: If no entry of a file can have the key, the seed takes the file of a seed that is this much higher.
_STRIDE = 1_000_000


def subscribed_keys(document):
    """Return the keys of the entries that have subscribers."""
    return [key for key, entry in document.get("topics", {}).items() if entry.get("subscribers")]


def has_levels(document):
    return any("tolerate" in entry for entry in document.get("topics", {}).values())


def _any_subscribed(document, rng):
    return document["topics"][rng.choice(subscribed_keys(document))]


def _random_level(document, rng):
    own_brokers = [name for name, broker in document["brokers"].items() if not broker.get("external")]
    among = {"brokers": 1, "among": rng.sample(own_brokers, min(len(own_brokers), rng.choice([1, 1, 2])))}
    levels = ["single-link", {"links": 1}, {"links": 1}, "single-broker", {"brokers": 1}, among, among, among]
    level = rng.choice([*levels, [{"links": 1}, among], among | {"links": 1}, {"groups": 1}, {"sites": 1}])
    if level == {"groups": 1} and "groups" not in document:
        add_group(document, rng)
    if level == {"sites": 1}:
        document["brokers"][rng.choice(own_brokers)].setdefault("site", "north")
    return level


def _exempt_faulty_entries(document):
    """Write ``tolerate: none`` on each entry that a failure breaks."""
    broken = {fault.entry for fault in Reference(document).faults() if fault.failed}
    for key in broken.intersection(subscribed_keys(document)):
        document["topics"][key]["tolerate"] = "none"


def _own_level(document, rng):
    """Give an entry failures of its own. Sometimes list the edges that they cut off as unprotected."""
    _any_subscribed(document, rng)["tolerate"] = _random_level(document, rng)
    if rng.random() < 0.4:
        cuts = [fault for fault in Reference(document).faults() if fault.kind == "cut"]
        edges = {name for fault in cuts for name in (fault.publisher, fault.broker) if name.startswith("edge")}
        if edges:
            failures = document.setdefault("failures", {})
            failures["unprotected"] = sorted({*failures.get("unprotected", ()), *edges})


def _moved_level(document, rng):
    """Move the failures of the file to one entry."""
    if "tolerate" in document.get("failures", {}):
        _any_subscribed(document, rng)["tolerate"] = document["failures"].pop("tolerate")
        if not document["failures"]:
            del document["failures"]


def _exemptions(document, rng):
    """Give the file failures, and exempt the entries that do not survive them."""
    document.setdefault("failures", {})["tolerate"] = _random_level(document, rng)
    _exempt_faulty_entries(document)


def _exemption(document, rng):
    _any_subscribed(document, rng)["tolerate"] = "none"


def _overlapping_level(document, rng):
    """Require the topics of an entry again, with other failures."""
    key = rng.choice(subscribed_keys(document))
    entry = document["topics"][key]
    text = rng.choice([entry.get("topic", key), entry.get("topic", key), spelt(document, "#")])
    further = {"topic": text, "subscribers": rng.choice([entry["subscribers"][:1], some_brokers(document, rng)])}
    if rng.random() < 0.5:
        further["publishers"] = rng.choice([entry.get("publishers", [])[:1], []]) or [any_broker(document, rng)]
    further["tolerate"] = rng.choice(["none", _random_level(document, rng), _random_level(document, rng)])
    document["topics"][f"level{len(document['topics'])}"] = further


def _moving_level(document, rng):
    """Let one entry tolerate a failure that moves a link to its standby, where the link may stay."""
    # A link with a `kind` takes no standby.
    if "product" not in document["routing"] and not any("alternatives" in link for link in document["links"]):
        add_standbys(document, rng)
    moving = [link for link in document["links"] if "alternatives" in link]
    if not moving:
        return
    link = rng.choice(moving)
    _any_subscribed(document, rng)["tolerate"] = {"brokers": 1, "among": [*link["alternatives"]]}
    if rng.random() < 0.5:
        for other in moving:
            other["returns"] = False


def add_survives(document, rng):
    counts = rng.choice([{"links": 1}, {"links": 1}, {"brokers": 1}, {"brokers": 1}, {"groups": 1}])
    if "groups" in counts and "groups" not in document:
        add_group(document, rng)
    document.setdefault("rules", {})["survives"] = tag_entry(document, rng) | counts


#: Each edit with the share of the files that get it.
LEVEL_EDITS = [
    (add_route, 0.4),
    (_exemptions, 0.3),
    (_moved_level, 0.3),
    (_own_level, 0.6),
    (_moving_level, 0.15),
    (_overlapping_level, 0.25),
    (add_survives, 0.2),
]
#: One of these makes a file faulty.
_BREAKING_EDITS = [
    *[_own_level] * 12,
    *[_moving_level, _overlapping_level, add_survives] * 8,
    *[remove_link, add_further_link] * 3,
    *(edit for edit, _ in CLIENT_EDITS + FAILURE_EDITS * 2),
]


def _sound_start(seed, rng):
    """Return a sound file that declares publishers, and has an entry with subscribers."""
    for number in count(seed, _STRIDE):
        document = generate(number)
        if not Reference(document).declares_publishers:
            continue
        if subscribed_keys(document) or (document := after_edit(document, rng, add_route, sound=True)):
            return document
    raise AssertionError


@lru_cache(maxsize=1)
def _sound_file(number):
    rng = random.Random(f"levels {number}")
    document = _sound_start(2 * number, rng)
    for edit in switched_on(LEVEL_EDITS, rng):
        document = after_edit(document, rng, edit, sound=True) or document
    if not has_levels(document):
        document = after_edit(document, rng, _own_level, sound=True) or copy.deepcopy(document)
    if not has_levels(document):
        _exemption(document, rng)
    return document


def _without_idle_takeover(document):
    """Remove ``takeover`` if a new level has replaced the only failure of a broker. The file would be invalid."""
    reference = Reference(document)
    if frozenset().union(*reference.colours, *reference.tolerated()).isdisjoint(document["brokers"]):
        reference.failures.pop("takeover", None)
    if not reference.failures:
        document.pop("failures", None)
    return document


def with_levels(seed):
    """Return a file in which an entry has ``tolerate``. An even seed gives a sound one, and the next adds one fault."""
    document, rng = copy.deepcopy(_sound_file(seed // 2)), random.Random(f"faulty levels {seed}")
    if seed % 2:
        document = with_fault(document, rng, _BREAKING_EDITS)
    return _without_idle_takeover(document)
