"""Replaces unknown values in bridge topics with samples such as ``<SITE>``.

A sample is one possible value, and it differs from every other topic level. Equal samples stand for equal values. A
message path that exists for the samples therefore exists for other values too, except as `mark_uncertain` records.
`momlint.readers.products.mqtt.unknown_topics` rules out the paths that other values could add.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import count
from typing import Final

from momlint.model.network.locations import At
from momlint.model.network.model import Filter, Route
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.linker import Linker
from momlint.readers.products.mqtt.server import server_of
from momlint.source.gaps import Effect, Gap
from momlint.source.placeholders import PLACEHOLDER, unknown_names

SAMPLE: Final = re.compile(r"<[\w-]+>")


def with_samples(broker: BrokerBuilder, text: str, at: At, *, before_level: bool = False) -> str:
    """Replace the placeholders in `text` with samples.

    A sample gets a slash if a wildcard follows it. With `before_level`, so does a sample at the end of the text.
    """
    samples = server_of(broker).samples

    def sample(match: re.Match[str]) -> str:
        rest, name = text[match.end() :], unknown_names(match[0])[0]
        slash = "/" if rest.startswith(("+", "#")) or (before_level and not rest) else ""
        key = match[0] + slash if _is_variable(broker, match, at) else len(samples)
        if key not in samples:
            stem = name.replace(".", "_") if re.fullmatch(r"[\w.-]+", name) else "value"
            samples[key] = f"<{stem}>" if f"<{stem}>" not in samples.values() else f"<{stem}-{len(samples) + 1}>"
        return samples[key] + slash

    return PLACEHOLDER.sub(sample, text)


def _is_variable(broker: BrokerBuilder, match: re.Match[str], at: At) -> bool:
    """Return whether a placeholder has one value. Interpreters also write ``${x}`` for anything computed from ``x``."""
    file, text = broker.texts[at.text]
    is_generated = "#" in file and match["braced"]
    return not is_generated and not match["command"] and match[0] in text.line(at.line)


def has_sample(entry: Filter) -> bool:
    """Return whether a filter or its new topic has an unknown value."""
    return SAMPLE.search(entry.pattern + entry.add + entry.to) is not None


def may_overlap(pattern: str, other: str) -> bool:
    """Return whether a topic may match both filters. A sample may stand for several levels and for wildcards."""
    short, long = sorted((pattern.split("/"), other.split("/")), key=len)
    for pair in zip(short, long, strict=False):
        if "#" in pair:
            return True
        if pair[0] == pair[1]:
            continue
        if SAMPLE.search(pair[0] + pair[1]):
            first, second = (level.partition("<")[0] for level in pair)
            return "+" in pair or first.startswith(second) or second.startswith(first)
        if "+" not in pair:
            return False
    rest = "/".join(long[len(short) :])
    return len(short) == len(long) or rest == "#" or SAMPLE.fullmatch(rest) is not None


def separate_samples(brokers: Sequence[BrokerBuilder]) -> None:
    """Give each broker its own samples, because a variable may have a different value on each."""
    taken: set[str] = set()
    numbers = count(2)
    for broker in brokers:
        if not server_of(broker).has_unknown_topics:
            continue
        names = {}
        for old in server_of(broker).samples.values():
            names[old] = old
            while names[old] in taken:
                names[old] = f"{old[:-1]}-{next(numbers)}>"
            taken.add(names[old])
        broker.routes[:] = [
            route._replace(filters=tuple(_renamed(entry, names) for entry in route.filters)) for route in broker.routes
        ]


def _renamed(entry: Filter, names: dict[str, str]) -> Filter:
    texts = entry.pattern, entry.strip, entry.add, entry.to
    pattern, strip, add, to = (SAMPLE.sub(lambda match: names.get(match[0], match[0]), text) for text in texts)
    return entry._replace(pattern=pattern, strip=strip, add=add, to=to)


def mark_uncertain(brokers: Sequence[BrokerBuilder], linker: Linker) -> None:
    """Record the filters that may carry a message for the samples, but not for other values.

    A value with a slash does not match ``+``. A value may also match an earlier filter that denies or renames it.
    """
    if not any(server_of(broker).has_unknown_topics for broker in brokers):
        return
    is_sensitive = bool(linker.peers.mqtt_bridges) or any(
        any(_shadowed(route)) or any("+" in entry.pattern for entry in route.filters)
        for broker in brokers
        for route in broker.routes
    )
    for broker in brokers:
        for number, route in enumerate(broker.routes):
            if sampled := [entry for entry in route.filters if has_sample(entry)]:
                uncertain = {entry for entry in sampled if is_sensitive or entry.at in server_of(broker).open_patterns}
                if uncertain := uncertain.union(_shadowed(route)):
                    certain = tuple(entry for entry in route.filters if entry not in uncertain)
                    broker.routes[number] = route.may_block(certain)


def _shadowed(route: Route) -> Iterator[Filter]:
    """Yield the filters that may lose messages to an earlier filter with a different effect."""
    earlier: dict[tuple[str, str, str, bool], list[str]] = {}
    for entry in route.filters:
        effect = entry.strip, entry.add, entry.to, entry.denied
        if any(may_overlap(entry.pattern, other) for key, group in earlier.items() if key != effect for other in group):
            yield entry
        earlier.setdefault(effect, []).append(entry.pattern)


def record_topic(broker: BrokerBuilder, at: At, pattern: str, prefixes: Sequence[str]) -> None:
    """Record that the last problem is about a topic that is checked with samples. The texts have placeholders."""
    server = server_of(broker)
    problem = broker.problems.pop()
    assert isinstance(problem, Gap)
    broker.problems.append(replace(problem, effect=problem.effect | Effect.TOPIC))
    server.has_unknown_topics = True
    if unknown_names(pattern):
        server.unknown_patterns.add(at)
    if PLACEHOLDER.match(pattern):
        server.open_patterns.add(at)
    # A prefix that ends with a value is valid only if the value ends with a slash.
    ends = (PLACEHOLDER.sub("\0", prefix + pattern) for prefix in prefixes)
    server.may_be_refused |= any(re.search("\0[+#]", end) for end in ends)
