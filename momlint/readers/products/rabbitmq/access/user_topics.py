"""Translates the permissions of a RabbitMQ user into the topics that the user may write and read.

A permission is a regular expression for exchange and queue names. The result is a list of (topic filter, whether it
denies), in which the first match applies.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping, Sequence
from functools import cache
from itertools import chain
from typing import Final, TypeAlias

from momlint.model.facts.clients import Filters
from momlint.model.network.topics import EVERYTHING, Words, literal
from momlint.readers.products.rabbitmq.access.grants import is_all
from momlint.readers.products.rabbitmq.exchanges.topics import topic_filter
from momlint.readers.products.rabbitmq.exchanges.undeclared import is_reserved
from momlint.readers.products.rabbitmq.model import ClusterTopics, What
from momlint.readers.products.rabbitmq.objects.declarations import Vhost
from momlint.readers.products.rabbitmq.syntax.name_index import PermissionNameIndex
from momlint.readers.products.rabbitmq.syntax.patterns import alternatives, example_names, safe_pattern

#: The pattern of each action, as in `objects.users.RabbitUsers.patterns`. An unknown one is None.
Patterns: TypeAlias = Mapping[str, str | None]

DEFAULT_EXCHANGE: Final = "amq.default"
_ALL: Final[Filters] = (("#", False),)
_NOTHING: Final = ("", "^$")
#: Matches the pattern of one routing key, or of all keys that start with some words.
_KEYS: Final = re.compile(r"\^(?P<words>[\w-]+(?:\\\.[\w-]+)*)(?:\$|(?P<more>\\\.(?:\.[*+]\$?)?))")
_GENERATED_QUEUE: Final = "amq.gen-Jx7_qWv0-ZkR3uYh9sLpTg"


class UserTopics:
    """The topics of one virtual host, in AMQP syntax. `named` holds the undeclared objects that may matter.

    Each method returns None if a pattern is unknown, or if filters cannot express it.
    """

    def __init__(self, vhost: Vhost, routes: ClusterTopics, named: Mapping[What, Collection[str]]) -> None:
        self._vhost = vhost
        self._routes = routes
        self._internal = [exchange.name for exchange in vhost.exchanges.values() if exchange.internal]
        bound = (binding.destination.text for binding in vhost.bindings if not binding.to_exchange)
        self._queues = PermissionNameIndex([*vhost.queues, *bound, *named["queue"]])
        self._exchanges = PermissionNameIndex([*vhost.exchanges, *named["exchange"], DEFAULT_EXCHANGE])
        # Many users have the same `read` pattern.
        self._readable = cache(self._find_readable)
        self._readable_objects = cache(self._find_readable_objects)

    def writable(self, patterns: Patterns, only: str | None = None) -> Filters | None:
        """Return the topics that a user may publish, through any exchange or `only` one."""
        write = patterns.get("write", "")
        if write is None:
            return None
        is_everything = is_all(write) and only is None
        if is_everything:
            exchanges = [*self._internal, *(action[6:] for action in patterns if action.startswith("write "))]
        else:
            exchanges = self._matching_exchanges(write, only)
        filters: list[tuple[str, bool]] = []
        for exchange in exchanges:
            label = exchange if exchange == DEFAULT_EXCHANGE else self._routes.label("exchange", exchange)
            keys = [] if exchange in self._internal else self._keys(patterns, "write", exchange)
            if keys is None:
                return None
            filters += ((topic_filter(label, key), False) for key in keys)
            if is_everything:
                filters.append((f"{label}.#", True))
        return (*filters, *(_ALL if is_everything else ()))

    def readable(self, patterns: Patterns, only: str | None = None) -> Filters | None:
        """Return the topics that a user may get from a queue, or by binding one. `only` allows just one exchange."""
        read = patterns.get("read", "")
        if read is None:
            return None
        can_bind = self._can_bind(read, patterns.get("write", ""), patterns.get("configure", ""))
        key_patterns = tuple(key_pattern for key_pattern in patterns.items() if key_pattern[0].startswith("read "))
        # A user who can bind a queue to any exchange, with any key, can read every topic.
        if can_bind and is_all(read) and only is None and not key_patterns:
            return _ALL
        return self._readable(read, key_patterns, only, can_bind=can_bind)

    def _find_readable(
        self, read: str, key_patterns: tuple[tuple[str, str | None], ...], only: str | None, *, can_bind: bool | None
    ) -> Filters | None:
        queues = self._queues.matching(read) if only is None else []
        sinks: list[tuple[What, str, Sequence[Words]]] = [("queue", queue, [EVERYTHING]) for queue in queues]
        if can_bind is False:
            return self._routes.topics(self._vhost.name, sinks)
        for exchange in self._matching_exchanges(read, only):
            if exchange == DEFAULT_EXCHANGE:
                continue  # It accepts no binding.
            keys = self._keys(dict(key_patterns), "read", exchange)
            if keys is None or can_bind is None:
                return None
            sinks.append(("exchange", exchange, keys))
        return self._routes.topics(self._vhost.name, sinks)

    def _matching_exchanges(self, pattern: str, only: str | None) -> list[str]:
        return (self._exchanges if only is None else PermissionNameIndex([only])).matching(pattern)

    def _can_bind(self, read: str, write: str | None, configure: str | None) -> bool | None:
        """Return whether a user may bind a queue that the user may read, or None if that is unknown."""
        if read in _NOTHING or write in _NOTHING:
            return False
        if write is None:
            return None
        if configure is not None and configure not in _NOTHING and _share_a_name(read, write, configure):
            return True
        queues, feeders, exchanges = self._readable_objects(read)
        if not queues.isdisjoint(self._queues.matching(write)):
            return True
        # The user may also bind one exchange to another that leads to such a queue.
        may_chain = any(exchanges != {name} for name in self._exchanges.matching(write) if name in feeders)
        return False if configure in _NOTHING and not may_chain else None

    def _find_readable_objects(self, read: str) -> tuple[set[str], set[str], set[str]]:
        """Return the matching queues, the exchanges that lead to them, and the matching exchanges."""
        queues = self._queues.matching(read)
        feeders = {exchange for queue in queues for exchange in self._routes.sources(self._vhost.name, queue)}
        return set(queues), feeders, set(self._exchanges.matching(read))

    def _keys(self, patterns: Patterns, action: str, name: str) -> list[Words] | None:
        """Return the routing keys that a user's topic permission allows at an exchange."""
        pattern, exchange = patterns.get(f"{action} {name}", ".*"), self._vhost.exchanges.get(name)
        has_known_type = exchange is not None and not exchange.assumed
        # Topic permissions restrict only topic exchanges.
        if (pattern and is_all(pattern)) or (exchange and has_known_type and exchange.kind != "topic"):
            return [EVERYTHING]
        if pattern is None or not has_known_type:
            return None
        if pattern in _NOTHING:
            return [()]
        keys = []
        for text in alternatives(pattern) or [pattern]:
            if (match := _KEYS.fullmatch(text)) is None:
                return None
            more: Words = ()
            if match["more"]:
                # A reader may bind `a.#`, which also matches the key `a`.
                more = ("#",) if action == "read" else ("*", "#")
            keys.append((*literal(match["words"].replace("\\", "")), *more))
        return keys


def _share_a_name(*patterns: str) -> bool:
    """Return whether an example of a queue name matches all the patterns. A result of False proves nothing."""
    compiled = [*filter(None, map(safe_pattern, patterns))]
    names = (name for pattern in compiled for name in example_names(pattern) if not is_reserved(name))
    examples = chain([_GENERATED_QUEUE], names)
    return any(all(pattern.search(name) for pattern in compiled) for name in examples)
