"""Writes the entries of ``topics`` for ``momlint init``, and folds those of similar brokers into patterns.

For example, ``line1`` and ``line2`` become ``line*``, and entries that differ only in a site's name become one entry
with ``for_each``. The folded entries require exactly what the given ones do. ``min_matches`` makes the check fail if a
pattern later matches fewer brokers.
"""

from __future__ import annotations

import json
import re
from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Sequence
from typing import NamedTuple

from momlint.base.globs import matching_names
from momlint.base.name_patterns import NameIndex, NamePattern
from momlint.findings.masking import mask
from momlint.readers.products.mqtt.samples import SAMPLE
from momlint.source.placeholders import find_placeholders
from momlint.source.quoting import yaml_list, yaml_name
from momlint.source.yaml_nodes import resolve_plain

#: The parts of a broker's name that its topics may repeat, each with the variable for it. The first is preferred.
_PARTS = (("{n}", r"\d+"), ("{site}", r"[^\W_]+"), ("{site}", r"(?<=[-_])[^./]+"), ("{site}", r"[^./]+"))
#: Names that share only a prefix or a suffix form a series if there are at least this many.
_MIN_ALIKE = 3

_MAX_INLINE = 120


def folded(entries: Sequence[DraftedTopic], brokers: Collection[str]) -> list[DraftedTopic]:
    """Return the entries with ``for_each`` and patterns in place of the fleets among `brokers`."""
    templates = _with_templates(without_repeats(entries), brokers)
    return [_with_minimum(with_patterns(entry, brokers), brokers) for entry in templates]


def without_repeats(entries: Sequence[DraftedTopic]) -> list[DraftedTopic]:
    """Remove the entries for queues whose routes another entry has too."""
    alike: dict[tuple[str, tuple[str, str]], list[DraftedTopic]] = defaultdict(list)
    for entry in dict.fromkeys(entries):
        for queue in entry.queues:
            alike[entry.filter, queue].append(entry)

    def is_repeat(entry: DraftedTopic) -> bool:
        # Only an entry whose receivers are all queues, and that names no writers, can be a repeat.
        if not entry.queues or entry.subscribers or entry.writers or entry.readers:
            return False
        return any(
            other != entry
            and {*entry.publishers} <= {*other.publishers}
            and {*entry.queues} <= {*other.queues}
            and (other.is_durable or not entry.is_durable)
            for other in alike[entry.filter, entry.queues[0]]
        )

    return [entry for entry in dict.fromkeys(entries) if not is_repeat(entry)]


def with_patterns(entry: DraftedTopic, brokers: Collection[str]) -> DraftedTopic:
    """Return an entry with a pattern in place of each complete series of brokers."""
    if entry.for_each:
        return entry
    publishers, subscribers = (tuple(_patterns(names, brokers)) for names in (entry.publishers, entry.subscribers))
    by_queue: dict[str, list[str]] = defaultdict(list)
    for broker, queue in entry.queues:
        by_queue[queue].append(broker)
    queues = tuple((pattern, queue) for queue, names in by_queue.items() for pattern in _patterns(names, brokers))
    return entry._replace(publishers=publishers, subscribers=subscribers, queues=queues)


def _with_minimum(entry: DraftedTopic, brokers: Collection[str]) -> DraftedTopic:
    """Set ``min_matches`` to the number of brokers that the patterns of an entry match today."""
    matched = {broker for name in entry.brokers if name not in brokers for broker in matching_names(name, brokers)}
    return entry if entry.for_each else entry._replace(min_matches=len(matched))


def _patterns(names: Sequence[str], brokers: Collection[str]) -> list[str]:
    """Return the names, with a pattern for each series such as ``line1`` and ``line2``, or ``edge-…``."""
    series: dict[str, list[str]] = defaultdict(list)
    for name in sorted(names):
        series[re.sub(r"\d+", "0", name)].append(name)
    candidates = []
    for members in series.values():
        pieces = zip(*(re.split(r"(\d+)", member) for member in members), strict=True)
        candidates.append("".join(piece[0] if len({*piece}) == 1 else "*" for piece in pieces))
    alike = Counter(pattern for name in sorted(names) for pattern in _affixes(name))
    candidates += (pattern for pattern, count in alike.most_common() if count >= _MIN_ALIKE)
    unmatched, patterns = {*names}, []
    for pattern in candidates:
        matched = {*matching_names(pattern, brokers)}
        if len(matched) > 1 and matched <= unmatched:
            unmatched -= matched
            patterns.append(pattern)
    return sorted([*patterns, *unmatched])


def _affixes(name: str) -> Iterator[str]:
    """Yield the patterns that keep the beginning or the end of a name, up to a separator."""
    for separator in re.finditer(r"[-_.]", name):
        yield f"{name[: separator.end()]}*"
        yield f"*{name[separator.start() :]}"


def _with_templates(entries: Sequence[DraftedTopic], brokers: Collection[str]) -> list[DraftedTopic]:
    """Replace the entries that differ only in a part of one broker's name by one with ``for_each``."""
    positions = {entry: position for position, entry in enumerate(entries)}
    # Each entry proposes templates. Adopt one if it stands for more brokers than it needs exceptions.
    votes = Counter(template for entry in entries for template in dict.fromkeys(_templates(entry)))
    index = NameIndex(sorted(brokers))
    for template, count in votes.most_common():
        if count < 2:
            break
        variable = "{n}" if "{n}" in template.for_each else "{site}"
        matches = index.matches(NamePattern.parse(template.for_each, {}))
        instances = {
            broker: _substituted(template, variable, values[variable[1:-1]]) for broker, values in matches.items()
        }
        members = [entry for entry in instances.values() if entry in positions]
        others = tuple(broker for broker, entry in instances.items() if entry not in positions)
        if len(members) > max(1, len(others)):
            first = min(positions.pop(entry) for entry in members)
            positions[template._replace(excepted=others, min_matches=len(members))] = first
    return sorted(positions, key=positions.__getitem__)


def _templates(entry: DraftedTopic) -> Iterator[DraftedTopic]:
    """Yield the entry with a variable for each part of a broker's name that its topics or its other end repeat."""
    topics = f"{entry.filter} {entry.arrives_as or ''}"
    if entry.writers or entry.readers or entry.message or "{" in f"{entry.key}{topics}":
        return
    for names in (entry.publishers, (*entry.subscribers, *(broker for broker, _ in entry.queues))):
        if len({*names}) != 1 or "{" in names[0]:
            continue
        for variable, expression in _PARTS:
            for part in re.finditer(expression, names[0]):
                if part[0] in topics or len(entry.brokers) == 1:
                    pattern = names[0][: part.start()] + variable + names[0][part.end() :]
                    yield _template(entry, names[0], pattern, part[0], variable)


def _template(entry: DraftedTopic, broker: str, pattern: str, value: str, variable: str) -> DraftedTopic:
    """Return `entry` with `pattern` in place of `broker`, and `variable` in place of `value` elsewhere."""

    def general(name: str) -> str:
        return pattern if name == broker else name

    return _substituted(entry, value, variable)._replace(
        for_each=pattern,
        publishers=(*map(general, entry.publishers),),
        subscribers=(*map(general, entry.subscribers),),
        queues=tuple((general(name), queue) for name, queue in entry.queues),
    )


def _substituted(entry: DraftedTopic, old: str, new: str) -> DraftedTopic:
    """Return an entry without ``for_each``, and with a text replaced in its topics and brokers."""
    return entry._replace(
        key=entry.key.replace(old, new),
        topic=entry.topic.replace(old, new),
        arrives_as=entry.arrives_as and entry.arrives_as.replace(old, new),
        publishers=tuple(name.replace(old, new) for name in entry.publishers),
        subscribers=tuple(name.replace(old, new) for name in entry.subscribers),
        queues=tuple((name.replace(old, new), queue) for name, queue in entry.queues),
        for_each="",
    )


class EntryClient(NamedTuple):
    """A client in an entry. `broker` and `queue` may be empty."""

    client: str
    broker: str = ""
    queue: str = ""
    #: Whether a broker has the same name, so that the plain name means the broker.
    is_shadowed: bool = False

    @property
    def text(self) -> str:
        """Return the plain name if that is enough, or else a flow mapping."""
        if not (self.broker or self.queue or self.is_shadowed):
            return yaml_name(self.client)
        fields = {"client": self.client, "broker": self.broker, "queue": self.queue}
        pairs = (f"{key}: {yaml_name(value)}" for key, value in fields.items() if value)
        return f"{{{', '.join(pairs)}}}"


class DraftedTopic(NamedTuple):
    """A requirement. The brokers are names or patterns, and `queues` holds pairs of a broker and a queue."""

    key: str
    publishers: tuple[str, ...]
    subscribers: tuple[str, ...] = ()
    arrives_as: str | None = None
    queues: tuple[tuple[str, str], ...] = ()
    is_durable: bool = False
    #: The clients among the publishers and among the subscribers.
    writers: tuple[EntryClient, ...] = ()
    readers: tuple[EntryClient, ...] = ()
    #: The message in JSON, if the requirement states one.
    message: str = ""
    #: The filter, if `key` is a label.
    topic: str = ""
    for_each: str = ""
    excepted: tuple[str, ...] = ()
    min_matches: int = 0

    @property
    def filter(self) -> str:
        """Return the filter of the topics."""
        return self.topic or self.key

    @property
    def brokers(self) -> set[str]:
        """Return the names and patterns of all brokers in the entry, except those of its clients."""
        return {*self.publishers, *self.subscribers, *(broker for broker, _ in self.queues)}

    @property
    def text(self) -> str:
        """Return the lines of the entry. A short one has a single line."""
        queues = (f"{{broker: {yaml_name(broker)}, queue: {yaml_name(queue)}}}" for broker, queue in self.queues)
        publishers = [*map(yaml_name, self.publishers), *(client.text for client in self.writers)]
        subscribers = [*map(yaml_name, self.subscribers), *queues, *(client.text for client in self.readers)]
        pairs = [f"for_each: {yaml_name(self.for_each)}"] if self.for_each else []
        if self.excepted:
            pairs.append(f"except: {yaml_list(self.excepted)}")
        if self.topic:
            pairs.append(f"topic: {yaml_name(self.topic)}")
        pairs += [f"publishers: [{', '.join(publishers)}]", f"subscribers: [{', '.join(subscribers)}]"]
        if self.arrives_as is not None:
            pairs.append(f"arrives_as: {yaml_name(self.arrives_as)}")
        if self.is_durable:
            pairs.append("durable: true")
        if self.message:
            pairs.append(f"message: {_flow_value(json.loads(self.message))}")
        if self.min_matches:
            pairs.append(f"min_matches: {self.min_matches}")
        inline = f"  {yaml_name(self.key)}: {{{', '.join(pairs)}}}\n"
        if len(inline) - 1 <= _MAX_INLINE:
            return inline
        return f"  {yaml_name(self.key)}:\n" + "".join(f"    {pair}\n" for pair in pairs)

    @property
    def is_writable(self) -> bool:
        """Return whether a topology file can hold the entry, without a secret or a placeholder."""
        text = self.text
        return not (SAMPLE.search(text) or mask(text) != text or any(find_placeholders(text)))

    def commented(self, remark: str) -> Iterator[str]:
        """Yield the entry as a comment, below a remark."""
        yield f"  # {remark}:\n"
        yield from (f"  # {line.removeprefix('  ')}\n" for line in self.text.splitlines())


def labelled(entries: Sequence[DraftedTopic]) -> list[DraftedTopic]:
    """Return the entries with distinct keys. One that repeats a key gets a label, and states its ``topic``."""
    taken, seen = {entry.key for entry in entries}, set[str]()
    distinct = []
    for entry in entries:
        if entry.key not in seen:
            seen.add(entry.key)
            distinct.append(entry)
            continue
        sources = [*entry.publishers, *(client.client for client in entry.writers)]
        goals = [*entry.subscribers, *(queue for _, queue in entry.queues), *(end.client for end in entry.readers)]
        label = stem = f"{entry.key} from {sources[0]} to {goals[0]}"
        if sources[0] in (*entry.subscribers, *(broker for broker, _ in entry.queues)):
            label = stem = f"{entry.key} at {sources[0]}"
        number = 1
        while label in taken:
            number += 1
            label = f"{stem} ({number})"
        taken.add(label)
        distinct.append(entry._replace(key=label, topic=entry.filter))
    return distinct


def _flow_value(value: object) -> str:
    """Return a JSON value in YAML's flow style."""
    if isinstance(value, dict):
        return f"{{{', '.join(f'{_flow_value(key)}: {_flow_value(item)}' for key, item in value.items())}}}"
    if isinstance(value, list):
        return f"[{', '.join(map(_flow_value, value))}]"
    if not isinstance(value, str):
        return json.dumps(value)
    text = yaml_name(value)
    return f'"{text}"' if text == value and not isinstance(resolve_plain(text), str) else text
