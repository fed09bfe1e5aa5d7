"""Checks whether RabbitMQ accepts each value in the definitions that it imports at boot.

One refused value fails the whole import. The tables list the values that are known to be safe. `check_import` records
every other value as unchecked, and also as refused if it is certainly invalid. The keys and types follow the validation
in RabbitMQ 4.2.5.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Final, NamedTuple

from momlint.readers.products.rabbitmq.objects.declarations import RabbitDefinitions
from momlint.readers.products.rabbitmq.syntax.json_objects import JsonObject
from momlint.source.values import Scalar


class _Rule(NamedTuple):
    """The JSON type of a value, and a regular expression for its safe values. An empty `kind` allows any type."""

    kind: str
    safe: str = ".*"
    #: Whether every release refuses the other values.
    is_exact: bool = False


_Rules = Mapping[str, _Rule]

_STRING: Final = _Rule("string")
_BOOLEAN: Final = _Rule("boolean")
_INTEGER: Final = _Rule("number", "-?[0-9]{1,15}")
_COUNT: Final = _Rule("number", "[0-9]{1,15}")
_POSITIVE: Final = _Rule("number", "[1-9][0-9]{0,14}")
_PREFETCH: Final = _Rule("number", "[0-9]{1,4}")
_ACK_MODE: Final = _Rule("string", "on-confirm|on-publish|no-ack", is_exact=True)
#: A negative limit is no limit, and 0 is reported separately. A small limit is unsafe: links may exhaust it.
_CONNECTION_LIMIT: Final = _Rule("number", "-[0-9]+|0|[1-9][0-9]+")
_SAFE_QUERY: Final = (
    "(?:heartbeat|connection_timeout)=[0-9]+|verify=verify_(?:peer|none)"
    "|(?:cacertfile|certfile|keyfile|server_name_indication|auth_mechanism|sasl|hostname)=[^&]+"
)
_URI: Final = _Rule("string", rf"[^?\s]*(?:\?(?:(?:{_SAFE_QUERY})(?:&|$))*)?")

_LIMITS: Final = {
    **dict.fromkeys(("message-ttl", "max-length", "max-length-bytes"), _COUNT),
    **dict.fromkeys(("max-in-memory-length", "max-in-memory-bytes"), _COUNT),
    "expires": _POSITIVE,
    "delivery-limit": _COUNT,
}
_QUEUE_SETTINGS: Final = {
    **_LIMITS,
    **dict.fromkeys(("dead-letter-exchange", "dead-letter-routing-key"), _STRING),
    "dead-letter-strategy": _Rule("string", "at-most-once|at-least-once"),
    "overflow": _Rule("string", "drop-head|reject-publish|reject-publish-dlx"),
    "queue-mode": _Rule("string", "default|lazy"),
    "queue-version": _Rule("number", "1|2"),
    "queue-leader-locator": _Rule("string", "client-local|balanced"),
    "max-age": _Rule("string", "[1-9][0-9]*[YMDhms]"),
    "consumer-timeout": _POSITIVE,
}
_POLICY: Final = {
    **_QUEUE_SETTINGS,
    **dict.fromkeys(("federation-upstream", "federation-upstream-set", "federation-upstream-pattern"), _STRING),
    "alternate-exchange": _STRING,
}
_MIRRORING: Final = {"ha-mode": _Rule("string", "all"), "ha-sync-mode": _Rule("string", "manual|automatic")}
_QUEUE_ARGUMENTS: Final = {
    **{f"x-{key}": rule for key, rule in _QUEUE_SETTINGS.items()},
    "x-queue-type": _Rule("string", "classic|quorum|stream"),
    "x-max-priority": _Rule("number", "[0-9]{1,2}|255"),
    "x-quorum-initial-group-size": _POSITIVE,
    "x-single-active-consumer": _BOOLEAN,
}
_UPSTREAM: Final = {
    **dict.fromkeys(("exchange", "queue", "consumer-tag"), _STRING),
    **dict.fromkeys(("max-hops", "expires", "message-ttl", "reconnect-delay"), _COUNT),
    **dict.fromkeys(("trust-user-id", "bind-nowait"), _BOOLEAN),
    "prefetch-count": _PREFETCH,
    "ack-mode": _ACK_MODE,
    "resource-cleanup-mode": _Rule("string", "default|never"),
    "queue-type": _Rule("string", "classic|quorum"),
    "channel-use-mode": _Rule("string", "single|multiple"),
}
_SHOVEL: Final = {
    **dict.fromkeys(("src-uri", "dest-uri"), _URI),
    **dict.fromkeys(("src-protocol", "dest-protocol"), _Rule("string", "amqp091|amqp10|local")),
    "src-delete-after": _Rule("", "never"),
    "reconnect-delay": _POSITIVE,
    "ack-mode": _ACK_MODE,
}
_NAMED_SOURCE: Final = dict.fromkeys(("src-queue", "src-exchange", "src-exchange-key"), _STRING)
_NAMED_TARGET: Final = dict.fromkeys(("dest-queue", "dest-exchange", "dest-exchange-key"), _STRING)
_HEADERS: Final = dict.fromkeys(("dest-add-forward-headers", "dest-add-timestamp-header"), _BOOLEAN)
#: The other keys of a shovel, by the protocol of each end.
_SOURCES: Final[Mapping[str, _Rules]] = {
    "amqp091": {
        **_NAMED_SOURCE,
        **dict.fromkeys(("prefetch-count", "src-prefetch-count"), _PREFETCH),
        "delete-after": _Rule("", "never"),
        "src-predeclared": _BOOLEAN,
    },
    "amqp10": {"src-address": _STRING, "src-prefetch-count": _POSITIVE},
    "local": _NAMED_SOURCE,
}
_TARGETS: Final[Mapping[str, _Rules]] = {
    "amqp091": {**_NAMED_TARGET, **_HEADERS, "add-forward-headers": _BOOLEAN, "dest-predeclared": _BOOLEAN},
    "amqp10": {"dest-address": _STRING, **_HEADERS},
    "local": _NAMED_TARGET,
}
#: Some releases before 4.0 refuse these keys.
_RECENT: Final = frozenset(
    (
        "bind-nowait", "channel-use-mode", "consumer-timeout", "dead-letter-strategy", "dest-predeclared", "max-age",
        "queue-leader-locator", "queue-type", "queue-version", "resource-cleanup-mode", "src-predeclared",
    )
)  # fmt: skip
#: The keys of an entry. An import ignores the keys that it does not know.
_ENTRY: Final = {
    **dict.fromkeys(("name", "vhost", "user", "source", "destination", "routing_key", "pattern"), _STRING),
    **dict.fromkeys(("configure", "read", "write"), _STRING),
    **dict.fromkeys(("durable", "auto_delete", "internal"), _BOOLEAN),
    "priority": _INTEGER,
}
_SECTIONS: Final = (
    "users", "vhosts", "permissions", "topic_permissions", "exchanges", "queues", "bindings", "policies", "parameters",
)  # fmt: skip
#: The arguments of each section. Only a name with ``x-`` can have a meaning that is not listed.
_ARGUMENTS: Final[Mapping[str, _Rules]] = {
    "queues": _QUEUE_ARGUMENTS,
    "exchanges": {"alternate-exchange": _STRING},
    "bindings": {"x-match": _Rule("string", "all|any")},
}
_OTHER_KEYS: Final[Mapping[str, _Rules]] = {
    "exchanges": {"type": _Rule("string", "direct|fanout|headers|topic")},
    "parameters": {"component": _Rule("string", "shovel|federation-upstream(?:-set)?|operator_policy|vhost-limits")},
}


def check_import(root: JsonObject, definitions: RabbitDefinitions) -> None:
    """Add the keys of an import to `definitions.unchecked` and `definitions.refused`."""
    checks = _Checks(definitions)
    for section in _SECTIONS:
        rules = {**_ENTRY, **_OTHER_KEYS.get(section, {})}
        for entry in root.unchecked_children(section):
            checks.listed_keys(entry, rules)
            checks.contents(section, entry)


class _Checks:
    """Compares the keys of imported objects with the rules, and records the results in the definitions."""

    def __init__(self, definitions: RabbitDefinitions) -> None:
        self._definitions = definitions
        self._is_current = definitions.version.at_least(4)

    def listed_keys(self, entry: JsonObject, rules: _Rules) -> None:
        """Check the keys that have a rule."""
        for key in entry.table:
            if key in rules and not _is_safe(entry, key, rules[key]):
                self._definitions.unchecked.append(entry.key(key))

    def contents(self, section: str, entry: JsonObject) -> None:
        """Check the objects inside an entry."""
        if section == "parameters":
            self._parameter(entry)
        elif section == "policies":
            self._all_keys(entry.unchecked_child("definition"), _POLICY if self._is_current else _POLICY | _MIRRORING)
        elif section == "users" and (limits := entry.unchecked_child("limits")):
            self.listed_keys(limits, dict.fromkeys(limits.table, _CONNECTION_LIMIT))
        elif section in _ARGUMENTS and (arguments := entry.unchecked_child("arguments")):
            rules = _ARGUMENTS[section]
            self.listed_keys(arguments, rules)
            unlisted = (key for key in arguments.table if key.startswith("x-") and key not in rules)
            self._definitions.unchecked += map(arguments.key, unlisted)

    def _parameter(self, entry: JsonObject) -> None:
        value = entry.unchecked_child("value")
        match entry.string("component"):
            case "shovel" if value:
                source = _SOURCES.get(value.string("src-protocol") or "amqp091", {})
                target = _TARGETS.get(value.string("dest-protocol") or "amqp091", {})
                self._all_keys(value, {**_SHOVEL, **source, **target})
            case "federation-upstream":
                self._all_keys(value, {**_UPSTREAM, "uri": _URI})
            case "federation-upstream-set":
                for member in entry.unchecked_children("value"):
                    self._all_keys(member, {**_UPSTREAM, "upstream": _STRING, "expires": _POSITIVE})
            case "operator_policy" if value:
                self.listed_keys(value, _ENTRY)
                self._all_keys(value.unchecked_child("definition"), _LIMITS)
            case "vhost-limits":
                # Links declare queues of their own, at both ends.
                self._all_keys(value, {"max-connections": _CONNECTION_LIMIT, "max-queues": _Rule("number", "-[0-9]+")})

    def _all_keys(self, value: JsonObject | None, rules: _Rules) -> None:
        """Check an object whose every key and type the broker validates."""
        if value is None:
            return
        for key in value.table:
            rule = rules.get(key)
            # A known key with a safe value passes, unless a release before 4.0 may refuse the key.
            if rule and _is_safe(value, key, rule) and (self._is_current or key not in _RECENT):
                continue
            self._definitions.unchecked.append(value.key(key))
            if rule and _is_refused(value, key, rule):
                self._definitions.refused.append(value.key(key))


def _is_safe(entry: JsonObject, key: str, rule: _Rule) -> bool:
    if rule is _URI:
        uris = entry.uris(key)
        return bool(uris) and all(re.fullmatch(rule.safe, uri.text) for uri in uris)
    return rule.kind in ("", _kind(entry, key)) and re.fullmatch(rule.safe, entry.string(key)) is not None


def _is_refused(entry: JsonObject, key: str, rule: _Rule) -> bool:
    """Return whether a value is certainly invalid. A value that a script or a template may replace is not."""
    value = entry.table.get(key)
    if not isinstance(value, Scalar) or not re.fullmatch(r"[a-z0-9][\w.-]*", value.value):
        return False
    kind = _kind(entry, key)
    if not kind or not rule.kind or value.value != entry.string(key):
        return False
    return kind != rule.kind or (rule.is_exact and not re.fullmatch(rule.safe, value.value))


def _kind(entry: JsonObject, key: str) -> str:
    """Return the JSON type of a scalar, or an empty string for any other value."""
    value = entry.table.get(key)
    if not isinstance(value, Scalar):
        return ""
    if not value.plain:
        return "string"
    text = entry.string(key)
    if text in ("true", "false"):
        return "boolean"
    return "number" if re.fullmatch(r"-?[0-9][0-9.]*", text) else ""
