"""Shows that slices change no result.

Run `python -m tests.checking.large_tables.series {random,registries} FIRST COUNT [SECONDS]`.

`random` rewrites each file of the reference's generator as tables. Each entry of `topics` gets a row for several names
that its filter matches, and each link lists the names that its filters match. A few rows are dropped, so that the
units differ. `registries` checks generated registries of 3,000 topics with mistakes.

A few random files take minutes. `SECONDS` limits the CPU time of one seed, and the series names those that exceed it.
"""

import contextlib
import copy
import random
import signal
import sys
import tempfile
from collections import Counter
from pathlib import Path

from bench.topologies.registries import MISTAKES, SHAPES, as_yaml, write_registry
from momlint.model.bridged.filters import Language
from tests.checking.large_tables.comparing import differences
from tests.reference.bridged_generator import generate

_LAST_LEVELS = "x", "y", "n1", "n2", "n3", "n4", "n5"
_PREFIXES = (), ("p",), ("q",)
#: These would make most files fall back.
_WITHOUT_CLASSES = "publications", "subscriptions", "specs", "rules"


def _matches(language, text, name):
    pattern = language.filter(text)
    places = pattern.start()
    for token in language.tokens(name):
        places = pattern.step(places, token, language.separator)
    return pattern.accepts(places)


def write_as_tables(seed, folder):
    """Write the file of a seed with tables. Return False if none of its entries can have rows."""
    document, rng = copy.deepcopy(generate(seed)), random.Random(f"tables {seed}")
    for key in _WITHOUT_CLASSES:
        document.pop(key, None)
    for broker in document["brokers"].values():
        broker.pop("prefix", None)
    language = Language(document["routing"].get("syntax", "mqtt"))
    names = [language.separator.join([first, last]) for first in "ab" for last in _LAST_LEVELS]
    keeps_row = (lambda: True) if rng.random() < 0.6 else (lambda: rng.random() > 0.04)
    topic_rows = list(_topic_rows(document, language, names, rng, keeps_row))
    listed = [language.separator.join([*prefix, name]) for prefix in _PREFIXES for name in names]
    allow_rows = list(_allow_rows(document, language, listed, rng, keeps_row))
    if rng.random() < 0.5:
        rng.shuffle(topic_rows)
        rng.shuffle(allow_rows)
    Path(folder, "topics.csv").write_text("\n".join(["entry,name,head,publishers,subscribers", *topic_rows]) + "\n")
    Path(folder, "allow.csv").write_text("\n".join(["link,name", *allow_rows]) + "\n")
    Path(folder, "topology.yaml").write_text(as_yaml(document))
    return bool(topic_rows or allow_rows)


def _topic_rows(document, language, names, rng, keeps_row):
    topics = document.get("topics", {})
    for number, (key, entry) in enumerate(list(topics.items())):
        text = entry.get("topic", key)
        if text.startswith("$"):
            del topics[key]
            continue
        own = [name for name in names if _matches(language, text, name) and keeps_row()]
        if not own or rng.random() < 0.15:
            continue
        head = ""
        if "arrives_as" in entry:
            first = entry["arrives_as"].split(language.separator)[0]
            wildcard = "+" if language.syntax == "mqtt" else "*"
            head = (first if first in "pq" else rng.choice(["", wildcard])) + language.separator
            head = head.lstrip(language.separator)
            entry["arrives_as"] = "{head}{name}"
        cells = [" ".join(entry.get(role, ())) for role in ("publishers", "subscribers")]
        entry.update({role: [f"{{{role}}}"] for role in ("publishers", "subscribers") if role in entry})
        del topics[key]
        topics[f"entry-{number}"] = entry | {
            "for_each": "topics.csv",
            "where": {"entry": f"e{number}"},
            "topic": "{name}",
        }
        yield from (",".join([f"e{number}", name, head, *cells]) for name in own)


def _allow_rows(document, language, names, rng, keeps_row):
    for number, link in enumerate(document["links"]):
        link.pop("syntax", None)
        for item in link.get("topics", ()):
            if isinstance(item, dict):
                item.pop("to", None)
                item.pop("to_syntax", None)
        filters = link.get("topics", [{"filter": None}])
        position = rng.randrange(len(filters)) if filters else None
        if position is None or rng.random() < 0.3:
            continue
        item = filters[position] if isinstance(filters[position], dict) else {"filter": filters[position]}
        own = [name for name in names if item["filter"] is None or _matches(language, item["filter"], name)]
        own = [name for name in own if keeps_row()]
        if own and not item.get("deny"):
            filters[position] = item | {"filter": "{name}"}
            link.update(for_each="allow.csv", where={"link": f"l{number}"}, group_by=["link"], topics=filters)
            yield from (f"l{number},{name}" for name in own)


def compare_random(seed, folder):
    """Return the differences for the file of a seed, and its report by class, or None if it has no tables."""
    if not write_as_tables(seed, folder):
        return None
    with contextlib.chdir(folder):
        return differences(units_per_slice=random.Random(seed).choice([2, 5, 100]), engine="graph")


def compare_registry(seed, folder, shape, topics=3_000, sites=28):
    """Return the differences for a registry, and its report by class. Two of three have mistakes."""
    rng = random.Random(seed)
    mistakes = rng.choices(MISTAKES, k=rng.choice([0, 2, 30]))
    write_registry(folder, shape, topics, sites=sites, teams=topics // 30, mistakes=mistakes, seed=seed)
    with contextlib.chdir(folder):
        return differences(units_per_slice=max(topics // 40, 5), engine="graph")


class _TooSlow(BaseException):
    """A seed has used its CPU seconds. The check must not report this as an internal error."""


def _compare_within(seconds, kind, seed):
    def stop(*_):
        raise _TooSlow

    signal.signal(signal.SIGPROF, stop)
    signal.setitimer(signal.ITIMER_PROF, seconds)
    try:
        with tempfile.TemporaryDirectory() as folder:
            if kind == "random":
                return compare_random(seed, folder)
            return compare_registry(seed, folder, [*SHAPES][seed % len(SHAPES)])
    finally:
        signal.setitimer(signal.ITIMER_PROF, 0)


def main(kind, first, count, seconds=0):
    """Print each seed with a difference, and count the files by their status or by their reason to fall back."""
    outcomes = Counter()
    for seed in range(int(first), int(first) + int(count)):
        try:
            compared = _compare_within(float(seconds), kind, seed)
        except _TooSlow:
            outcomes["over the limit"] += 1
            print(seed, "is over the limit", flush=True)
            continue
        if compared is None:
            outcomes["without tables"] += 1
            continue
        different, report = compared
        fallback = "".join(report.proof.without_classes).partition("because ")[2][:40]
        outcomes[f"fell back: {fallback}" if fallback else report.verdict.status.value] += 1
        if different:
            outcomes["DIFFERENT"] += 1
            print(seed, str(different)[:600], flush=True)
    for outcome, number in outcomes.most_common():
        print(f"{number:5} {outcome}")
    return int("DIFFERENT" in outcomes)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
