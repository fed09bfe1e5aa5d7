"""Rewrites a bridged topology so that tables hold its topics and the names in its filters.

Each name becomes four, so that it has a class of several topics. A key with a wildcard becomes names that it matches.
"""

import csv
import json
import re
from pathlib import Path

import yaml

_WILDCARD = re.compile(r"[#*>+]")
_ENDINGS = "", "1", "2", "3"


def _names_for(key):
    return [_WILDCARD.sub("t", key) + ending for ending in _ENDINGS]


def _is_plain(text):
    return isinstance(text, str) and re.fullmatch(r"[\w./#*>+-]+", text) is not None


def _topic_rows(document):
    """Let each entry that can take its name from a table do so, and yield its rows."""
    topics = document.get("topics") or {}
    for number, (key, entry) in enumerate([*topics.items()]):
        name = (entry or {}).get("topic", key)
        if not entry or "for_each" in entry or not _is_plain(name) or not entry.get("arrives_as", name).endswith(name):
            continue
        del topics[key]
        entry.update({"for_each": "topics.csv", "where": {"entry": f"e{number}"}, "topic": "{name}"})
        if "arrives_as" in entry:
            entry["arrives_as"] = entry["arrives_as"].removesuffix(name) + "{name}"
        topics[f"entry-{number}"] = entry
        yield from ((f"e{number}", copy) for copy in _names_for(name))


def _filter_rows(document):
    """Replace the names in the filters of each link by one filter with a variable, and yield its rows."""
    for number, link in enumerate(document.get("links") or ()):
        if not isinstance(link, dict) or "for_each" in link or not isinstance(link.get("topics"), list):
            continue
        names = [item for item in link["topics"] if _is_plain(item) and not _WILDCARD.search(item)]
        if names:
            items = ["{name}" if item == names[0] else item for item in link["topics"] if item not in names[1:]]
            link |= {"for_each": "allow.csv", "where": {"entry": f"e{number}"}, "group_by": ["entry"], "topics": items}
            yield from ((f"e{number}", copy) for name in names for copy in _names_for(name))


def write_as_tables(document, file="topology.yaml"):
    """Write a topology and its tables. A file without a plain topic gets some that stay at its first broker."""
    document = json.loads(json.dumps(document))
    tables = {"topics.csv": [*_topic_rows(document)], "allow.csv": [*_filter_rows(document)]}
    if not tables["topics.csv"]:
        broker = next(iter(document["brokers"]))
        entry = {"for_each": "topics.csv", "topic": "{name}", "publishers": [broker], "subscribers": [broker]}
        document["topics"] = (document.get("topics") or {}) | {"local": entry}
        tables["topics.csv"] = [("local", name) for name in _names_for("local")]
    for name, rows in tables.items():
        with Path(name).open("w", newline="") as stream:
            csv.writer(stream).writerows([("entry", "name"), *rows])
    Path(file).write_text(yaml.safe_dump(document, sort_keys=False))
