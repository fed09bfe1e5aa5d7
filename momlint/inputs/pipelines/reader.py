"""Reads the topics that a pipeline consumes and publishes. An unknown topic or host stands for any."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Mapping
from functools import reduce
from operator import add, or_
from typing import Final, NamedTuple

from momlint.base.hosts import is_loopback
from momlint.base.phrasing import phrase
from momlint.network.addresses import read_address
from momlint.network.locations import TOP
from momlint.source.template_variables import unknown_names
from momlint.source.value_parsing import parse
from momlint.source.values import Invalid, Scalar, Source, Table, walk

ANY: Final = "#"
#: The largest number of inputs, outputs and wrappers in one pipeline, after resources are resolved.
MAX_COMPONENTS: Final = 100
_PROTOCOLS: Final = {
    "mqtt": "mqtt",
    **dict.fromkeys(("nats", "nats_jetstream"), "nats"),
    **dict.fromkeys(("kafka", "kafka_franz", "redpanda"), "kafka"),
    **dict.fromkeys(("amqp_0_9", "amqp_1"), "amqp"),
}
#: Components that exchange no messages with a broker.
_TERMINAL: Final = re.compile(r"generate|std(?:in|out)|drop|reject|file|csv|aws_s3|sql_\w+|(?:elastic|open)search\w*")
#: Processors that can publish messages themselves.
_PUBLISHING: Final = frozenset(("nats_request_reply", "nats_kv", "command", "subprocess"))
_ONE_OUTPUT: Final = ("round_robin", "greedy")
_VARIABLE: Final = re.compile(r"\$\{([\w.]+)(?::[^{}]*)?\}")


class End(NamedTuple):
    """An input or output. `topic` is an MQTT filter that covers its topics. `hosts` is empty if they are unknown."""

    protocol: str
    topic: str
    hosts: frozenset[str]


class Pipeline(NamedTuple):
    """A process that may publish each message from its `inputs` to all of its `outputs`."""

    inputs: tuple[End, ...]
    outputs: tuple[End, ...]


def read_pipeline(source: Source, environment: Mapping[str, str]) -> Pipeline:
    """Read a pipeline with its `environment`. Raise `Invalid` if any part is not understood."""
    documents = parse(source)
    if len(documents) != 1 or re.search(r"(?m)^[ #]*\{[{%]", source.text.text):
        raise Invalid(source.whole(), phrase("not-one-pipeline"))
    if any(_PUBLISHING.intersection(keys) for keys, _ in walk(documents[0])):
        raise Invalid(source.whole(), phrase("processor-publishes"))
    reader = _Reader(documents[0], source.whole(), environment)
    inputs, outputs = (tuple(reader.ends(documents[0].table(side), side).elements()) for side in ("input", "output"))
    return Pipeline(inputs, outputs)


class _Reader:
    def __init__(self, root: Table, at: Scalar, environment: Mapping[str, str]) -> None:
        self.root = root
        self.at = at
        self.environment = environment
        self.components = 0

    def ends(self, component: Table, side: str) -> Counter[End]:
        """Return the ends of an ``input`` or ``output``, each with its largest number of copies of one message."""
        self.components += 1
        kinds = component.keys() - {"label", "processors"}
        if len(kinds) != 1 or self.components > MAX_COMPONENTS:
            raise Invalid(self.at, phrase("pipeline-end-ambiguous", side=side))
        kind = kinds.pop()
        if kind in _PROTOCOLS:
            return Counter(self.broker_ends(_PROTOCOLS[kind], component.table(kind), side))
        if _TERMINAL.fullmatch(kind):
            return Counter()
        children, is_exclusive = self.children(component, kind, side)
        if not children:
            raise Invalid(self.at, phrase("pipeline-end-unknown", side=side))
        return reduce(or_ if is_exclusive else add, [self.ends(one, side) for one in children])

    def children(self, component: Table, kind: str, side: str) -> tuple[list[Table], bool]:
        """Return the components inside a wrapper, and whether each message uses only one of them."""
        if kind == "resource":
            resources = self.tables(self.root, f"{side}_resources")
            return [one for one in resources if one.string("label") == component.string(kind)], False
        if kind == "fallback":
            return self.tables(component, kind), True
        body = component.table(kind)
        if kind in ("broker", "sequence"):
            copies = 1 if body.string("copies") in ("", "1") else 2
            return self.tables(body, f"{side}s") * copies, body.string("pattern") in _ONE_OUTPUT
        if kind == "switch":
            cases = self.tables(body, "cases")
            return [one.table(side) for one in cases], all(one.string("continue") in ("", "false") for one in cases)
        if kind in ("retry", "drop_on", "read_until", "batched"):
            return [body.table("child" if kind == "batched" else side)], False
        return [body] if kind == "reject_errored" else [], False

    def tables(self, parent: Table, key: str) -> list[Table]:
        """Return a list of mappings. Any other entry becomes an empty mapping, which `ends` rejects."""
        return [one if isinstance(one, Table) else Table() for one in parent.entries(key)]

    def broker_ends(self, protocol: str, settings: Table, side: str) -> Iterator[End]:
        urls = ",".join(self.values(settings, "urls", "url", "addresses", "seed_brokers"))
        hosts = [] if _is_unknown(urls) else [read_address(one, TOP).host for one in urls.split(",")]
        # A local port may lead to any container.
        known = frozenset(() if any(is_loopback(one) or one.endswith(".internal") for one in hosts) else hosts)
        topics = self.values(settings, "topics", "topic", "subject")
        is_pattern = settings.string("regexp_topics") not in ("", "false") or "regexp_topics_include" in settings
        # An existing JetStream consumer has its own filter.
        if not topics or is_pattern or protocol == "amqp" or settings.string("bind") not in ("", "false"):
            topics = [""]
        for topic in topics:
            yield from (End(protocol, one, known) for one in _filters(protocol, topic, side))

    def values(self, settings: Table, *keys: str) -> list[str]:
        return [_VARIABLE.sub(self.variable, one.value) for key in keys for one in settings.scalars(key)]

    def variable(self, match: re.Match[str]) -> str:
        """Return a variable's value. Its default does not count, because an unseen file may override it."""
        return self.environment.get(match[1]) or match[0]


def _is_unknown(text: str) -> bool:
    return not text or "$" in text or bool(unknown_names(text))


def _filters(protocol: str, topic: str, side: str) -> Iterator[str]:
    """Yield filters that cover a topic. A Kafka input may list several topics, each with its partitions."""
    if protocol == "kafka":
        yield from [ANY] if _is_unknown(topic) else sorted({one.partition(":")[0].strip() for one in topic.split(",")})
        return
    if protocol == "mqtt" and side == "input":
        topic = re.sub(r"^\$(?:share/[^/$]+|queue)/", "", topic)
    levels = []
    for level in topic.split("." if protocol == "nats" else "/"):
        # Other characters start a placeholder, or change between MQTT and NATS.
        if not re.fullmatch(r"[\w-]+|[+*]", level) or _is_unknown(level):
            levels.append(ANY)
            break
        levels.append(level.replace("*", "+"))
    yield "/".join(levels)
