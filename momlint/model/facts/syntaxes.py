"""States the facts about each topic syntax, and about the brokers whose topics have it.

A product treats some topics specially, whatever the filters of its links say. The checks apply these facts, and
`momlint.checking.large_tables.classes` reads them to keep such a topic out of the class of others.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Final, Literal, NamedTuple, TypeAlias, get_args

Syntax: TypeAlias = Literal["mqtt", "amqp", "nats", "jms", "kafka"]
#: The syntax of the keys of ``topics``. Only a product selects ``zenoh``, which extends ``mqtt`` in a routed topology.
KeySyntax: TypeAlias = Syntax | Literal["zenoh"]
#: The values of ``routing.syntax``.
WRITTEN_SYNTAXES: Final[tuple[Syntax, ...]] = get_args(Syntax)

#: MirrorMaker copies a topic with this last level past its lists, and renames it even under the identity policy.
HEARTBEATS: Final = "heartbeats"
#: The beginning of the topics in RabbitMQ's default exchange. Every queue is bound to it, and no link federates it.
DEFAULT_EXCHANGE: Final = "amq.default."


class TopicSyntax(NamedTuple):
    """How topics and filters are written, and what a topic stands for at a broker."""

    #: The name in messages.
    title: str
    separator: str
    #: The wildcard for one level, and the wildcard for all remaining levels.
    single: str
    rest: str
    #: Without levels, wildcards match characters: Kafka's ``orders*`` matches ``orders2`` and ``orders.eu``.
    has_levels: bool = True
    #: Whether ``a//b`` is a topic.
    has_empty_levels: bool = True
    #: Whether a client can publish the empty string, like an empty routing key.
    has_empty_topic: bool = False
    #: Whether ``a/#`` also matches ``a``.
    rest_matches_parent: bool = False
    #: The meaning of `rest` before the last level. It is a wildcard in AMQP's ``a.#.b``, and text in JMS's ``a.>.b``.
    inner_rest: Literal["wildcard", "text", "invalid"] = "invalid"
    #: Whether no topic has a wildcard's sign, even inside a level. MQTT refuses ``a+b``, and NATS accepts ``a*b``.
    reserves_signs: bool = False
    #: Whether a subject such as ``a b`` or ``a..b`` is refused when a client publishes it.
    refuses_blanks: bool = False
    #: Whether a leading wildcard skips the topics that start with ``$``, such as ``$SYS/load``.
    has_dollar_topics: bool = False
    #: Whether ``$share/group/a`` subscribes to ``a``.
    has_share_prefix: bool = False
    #: Whether a filter may be a regular expression between slashes, such as ``/orders-[0-9]+/``.
    has_regex: bool = False
    #: Whether filters are Zenoh's key expressions, such as ``a/**/b$*``.
    has_key_expressions: bool = False
    #: Whether a topic is itself a log. It keeps its records without any queue or subscriber, until retention ends.
    has_topic_logs: bool = False
    #: Whether links are flows of MirrorMaker, which copies ``orders`` from ``east`` as ``east.orders`` by default.
    has_mirrors: bool = False
    #: Whether the first level names an exchange, whose bindings fill queues. ``sales.eu`` has the routing key ``eu``.
    has_exchanges: bool = False
    #: Whether JetStream streams can store a subject.
    has_streams: bool = False
    #: Whether one session holds all subscriptions of a client, so that ``a/#`` and ``b/#`` share its backlog.
    has_sessions: bool = False
    #: Whether a broker may send a link one copy for each matching filter, so two for ``a/#`` and ``a/b``.
    may_copy_per_filter: bool = False
    #: Whether the readers expand a link's permissions and mappings to filters, and end them with ``>``.
    expands_permissions: bool = False

    @property
    def wildcards(self) -> frozenset[str]:
        """Return `single` and `rest`."""
        return frozenset((self.single, self.rest))

    @property
    def any_level(self) -> str:
        """Return the wildcard that replaces the text between two separators, as in ``a/+/c`` or Kafka's ``a.*.c``."""
        return self.single if self.has_levels else self.rest

    @property
    def below_parent(self) -> str:
        """Return the filter that follows ``a/`` to match all topics below ``a``, but not ``a``, such as ``+/#``."""
        return f"{self.single}{self.separator}{self.rest}" if self.rest_matches_parent else self.rest

    def split(self, text: str) -> list[str]:
        """Return the parts that a wildcard can replace: the levels, or else the characters."""
        return text.split(self.separator) if self.has_levels else list(text)

    def join(self, parts: Iterable[str]) -> str:
        """Undo `split`."""
        return (self.separator if self.has_levels else "").join(parts)


_MQTT: Final = TopicSyntax(
    "MQTT",
    separator="/",
    single="+",
    rest="#",
    rest_matches_parent=True,
    reserves_signs=True,
    has_dollar_topics=True,
    has_share_prefix=True,
    has_sessions=True,
    may_copy_per_filter=True,
)
SYNTAXES: Final[Mapping[KeySyntax, TopicSyntax]] = {
    "mqtt": _MQTT,
    "amqp": TopicSyntax(
        "AMQP",
        separator=".",
        single="*",
        rest="#",
        has_empty_topic=True,
        rest_matches_parent=True,
        inner_rest="wildcard",
        has_exchanges=True,
    ),
    "nats": TopicSyntax(
        "NATS",
        separator=".",
        single="*",
        rest=">",
        has_empty_levels=False,
        refuses_blanks=True,
        has_streams=True,
        expands_permissions=True,
    ),
    "jms": TopicSyntax(
        "JMS",
        separator=".",
        single="*",
        rest=">",
        has_empty_levels=False,
        rest_matches_parent=True,
        inner_rest="text",
    ),
    "kafka": TopicSyntax(
        "Kafka",
        separator=".",
        single="?",
        rest="*",
        has_levels=False,
        inner_rest="wildcard",
        reserves_signs=True,
        has_regex=True,
        has_topic_logs=True,
        has_mirrors=True,
    ),
    "zenoh": _MQTT._replace(title="Zenoh", has_key_expressions=True),
}


def has_wildcards(text: str, syntax: KeySyntax) -> bool:
    """Return whether a filter has a wildcard, or is a regular expression."""
    facts = SYNTAXES[syntax]
    parts = text.split(facts.separator) if facts.has_levels else text
    if facts.single in parts or facts.rest in parts or (facts.has_key_expressions and "*" in text):
        return True
    return facts.has_regex and regex_in(text, syntax) is not None


def regex_in(text: str, syntax: KeySyntax) -> str | None:
    """Return the regular expression that a filter has between slashes, if its syntax allows one."""
    from momlint.base.regex import expression_in

    return expression_in(text) if SYNTAXES[syntax].has_regex else None


def misplaced_wildcard(text: str, syntax: KeySyntax) -> str | None:
    """Return the multi-level wildcard of an MQTT or NATS filter if it appears before the last level."""
    facts = SYNTAXES[syntax]
    return facts.rest if facts.inner_rest == "invalid" and facts.rest in facts.split(text)[:-1] else None


def is_heartbeat(topic: str, separator: str) -> bool:
    """Return whether MirrorMaker takes a topic for its heartbeats."""
    return topic.rpartition(separator)[2] == HEARTBEATS


def alias_levels(topic: str, separator: str) -> list[str]:
    """Return the levels that MirrorMaker takes for aliases. It skips a topic that has the alias of its target."""
    return topic.split(separator)[:-1]
