"""Finds the values in definitions that RabbitMQ refuses (MOM813).

`check_import` checks each value in the definitions that a node imports at boot. One refused value fails the whole
import. The tables list the values that are known to be safe. `check_import` records every other value as unchecked, and
also as refused if it is certainly invalid. The keys and types follow the validation in RabbitMQ 4.2.5.

The other checks report refused types, queue arguments and operator policy keys (confirmed on 4.2.5). They also report
the declarations that exceed a limit of the broker's release, or have a key that it lacks.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.base.versions import Version
from momlint.findings import Severity
from momlint.model.facts import rabbitmq as releases
from momlint.model.network.locations import At, Token
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.rabbitmq.objects.declarations import EXPORT, RabbitDefinitions
from momlint.readers.products.rabbitmq.objects.settings import assumption, refuse
from momlint.readers.products.rabbitmq.objects.store import DefinitionStore
from momlint.readers.products.rabbitmq.objects.users import ACTIONS
from momlint.readers.products.rabbitmq.syntax.json_objects import JsonObject
from momlint.source.placeholders import unknown_names
from momlint.source.values import Scalar

_SAFE_QUERY: Final = (
    "(?:heartbeat|connection_timeout)=[0-9]+|verify=verify_(?:peer|none)"
    "|(?:cacertfile|certfile|keyfile|server_name_indication|auth_mechanism|sasl|hostname)=[^&]+"
)
#: Some releases before 4.0 refuse these keys.
_RECENT: Final = frozenset(
    (
        "bind-nowait", "channel-use-mode", "consumer-timeout", "dead-letter-strategy", "dest-predeclared", "max-age",
        "queue-leader-locator", "queue-type", "queue-version", "resource-cleanup-mode", "src-predeclared",
    )
)  # fmt: skip
_SECTIONS: Final = (
    "users", "vhosts", "permissions", "topic_permissions", "exchanges", "queues", "bindings", "policies", "parameters",
)  # fmt: skip

_EXCHANGE_TYPES: Final = ("direct", "fanout", "headers", "topic")
#: The built-in types, those of commercial editions, the names of modules, and what some exports write for the default.
_QUEUE_TYPE: Final = re.compile(r"classic|quorum|stream|delayed|jms|rabbit_\w+|undefined|")
#: The queue types that support each argument. The other types refuse it. An argument that no type knows is ignored.
_SUPPORTED_BY: Final = {
    **dict.fromkeys(
        (
            "x-expires", "x-message-ttl", "x-dead-letter-exchange", "x-dead-letter-routing-key", "x-max-length",
            "x-overflow", "x-single-active-consumer",
        ),
        ("classic", "quorum"),
    ),
    **dict.fromkeys(("x-max-priority", "x-queue-mode", "x-queue-version", "x-queue-master-locator"), ("classic",)),
    **dict.fromkeys(
        (
            "x-dead-letter-strategy", "x-max-in-memory-length", "x-max-in-memory-bytes", "x-quorum-initial-group-size",
            "x-delivery-limit",
        ),
        ("quorum",),
    ),
    **dict.fromkeys(("x-max-age", "x-stream-max-segment-size-bytes", "x-initial-cluster-size"), ("stream",)),
}  # fmt: skip
#: The beginnings of the policy keys that an operator policy cannot have.
_ONLY_IN_POLICIES: Final = (
    "alternate-exchange", "dead-letter-", "federation-upstream", "queue-mode", "queue-leader-locator",
    "queue-master-locator", "max-age", "stream-", "initial-cluster-size",
)  # fmt: skip

#: The keys of each section that hold a regular expression.
_PATTERNS: Final = {
    "permissions": ACTIONS,
    "topic_permissions": ("read", "write"),
    "policies": ("pattern",),
    "operator_policies": ("pattern",),
}
_LINKS: Final = ("shovel", "federation-upstream")


def check_import(root: JsonObject, definitions: RabbitDefinitions) -> None:
    """Add the keys of an import to `definitions.unchecked` and `definitions.refused`."""
    checks = _Checks(definitions)
    for section in _SECTIONS:
        rules = {**_ENTRY, **_OTHER_KEYS.get(section, {})}
        for entry in root.unchecked_children(section):
            checks.listed_keys(entry, rules)
            checks.contents(section, entry)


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
#: The keys of an entry. An import ignores the keys that it does not know.
_ENTRY: Final = {
    **dict.fromkeys(("name", "vhost", "user", "source", "destination", "routing_key", "pattern"), _STRING),
    **dict.fromkeys(("configure", "read", "write"), _STRING),
    **dict.fromkeys(("durable", "auto_delete", "internal"), _BOOLEAN),
    "priority": _INTEGER,
}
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


def check_queue_arguments(arguments: JsonObject, queue_type: str, version: Version) -> None:
    """Report the first argument that makes a declaration fail. `queue_type` is empty if it is unknown."""
    broker = arguments.document.broker
    if "x-dead-letter-routing-key" in arguments and "x-dead-letter-exchange" not in arguments:
        at = arguments.key("x-dead-letter-routing-key").at
        refuse(broker, at, phrase("dead-letter-key-alone"), "add `x-dead-letter-exchange`, or set both in a policy")
    elif arguments.string("x-expires") == "0":
        refuse(broker, arguments.key("x-expires").at, phrase("zero-expires"), "remove it to keep the queue")
    elif arguments.string("x-queue-version") == "1" and version.numbers >= (4, 3) and version.source != EXPORT:
        # The release notes also list `x-queue-mode`, but the source of 4.3.0 and 4.3.5 accepts it.
        refuse(broker, arguments.key("x-queue-version").at, phrase("removed-queue-version"), "remove the argument")
    elif (stated := arguments.unchecked("x-queue-type")) and _is_unknown_type(stated.text):
        message = phrase("unknown-type", kind="queue", name=stated.text[:80])
        refuse(broker, stated.at, message, "write `classic`, `quorum` or `stream`")
    elif queue_type in ("classic", "quorum", "stream") and _is_confirmed(version):
        for name in arguments.table:
            if queue_type not in _SUPPORTED_BY.get(name, (queue_type,)):
                message = phrase("argument-of-other-type", kind=queue_type, name=name)
                refuse(broker, arguments.key(name).at, message, "remove the argument, or change `x-queue-type`")
                return


def check_exchange_type(broker: BrokerBuilder, kind: Token) -> None:
    """Report an exchange type that is not built in. The types of plugins start with ``x-``."""
    if kind.text not in _EXCHANGE_TYPES and not kind.text.startswith("x-") and not unknown_names(kind.text):
        message = phrase("unknown-type", kind="exchange", name=kind.text[:80])
        refuse(broker, kind.at, message, "write `direct`, `fanout`, `headers` or `topic`")


def check_operator_policy(definition: JsonObject) -> None:
    """Report the first key that only an ordinary policy can have."""
    if key := next((key for key in definition.table if key.startswith(_ONLY_IN_POLICIES)), None):
        message = phrase("key-of-ordinary-policy", key=key)
        refuse(definition.document.broker, definition.key(key).at, message, "move the key to an ordinary policy")


def _is_unknown_type(name: str) -> bool:
    return not (_QUEUE_TYPE.fullmatch(name) or unknown_names(name))


def _is_confirmed(version: Version) -> bool:
    """Return whether the table of arguments holds for a release. Other releases support other arguments."""
    return version.at_least(4) and version.numbers[:2] <= (4, 2)


class _Excess(NamedTuple):
    at: At
    what: str
    advice: str


def check_release_limits(store: DefinitionStore, definitions: RabbitDefinitions) -> None:
    """Report each refused value. Without a known release, the finding is a warning about the current one."""
    version = definitions.version
    severity = None if version.numbers else Severity.WARNING
    for at, what, advice in (*_long_patterns(store, version), *_binding_keys(definitions), *_links(store, version)):
        message = phrase("refused-by-release", what=what, assumption=assumption(definitions))
        store.document.broker.report("MOM813", at, message, advice, severity=severity)


def _long_patterns(store: DefinitionStore, version: Version) -> Iterator[_Excess]:
    for section, keys in _PATTERNS.items():
        for _, entry in store.objects(section):
            for key in keys:
                size = releases.pattern_bytes(entry.string(key))
                if releases.PATTERN_BYTES.refuses(size, version) and not unknown_names(entry.string(key)):
                    most = releases.PATTERN_BYTES.of(version)
                    what = phrase("pattern-too-long", key=key, size=f"{size:,}", most=f"{most:,}")
                    yield _Excess(
                        entry.key(key).at, what, "write the parts that names share only once: `^shop-(eu|us)$`"
                    )


def _binding_keys(definitions: RabbitDefinitions) -> Iterator[_Excess]:
    limit, version = releases.HASH_WILDCARDS, definitions.version
    for vhost in definitions.vhosts.values():
        for binding in vhost.bindings:
            source, count = vhost.exchanges.get(binding.source.text), releases.hash_wildcards(binding.key.text)
            if limit.refuses(count, version) and source and source.kind == "topic" and not source.assumed:
                what = phrase("too-many-hashes", count=count, most=limit.of(version))
                yield _Excess(binding.key.at, what, "bind several keys with fewer `#`, or write `*` for one word")


def _links(store: DefinitionStore, version: Version) -> Iterator[_Excess]:
    for _, entry in store.objects("parameters"):
        value = entry.unchecked_child("value") if entry.string("component") in _LINKS else None
        if value is None:
            continue
        for key in value.table:
            if needed := releases.release_needed(key, version):
                what = phrase("key-of-later-release", key=key, release=needed)
                yield _Excess(value.key(key).at, what, f"run RabbitMQ {needed} or later, or remove the key")
        if (hops := value.unchecked("max-hops")) and _has_too_many_hops(hops, version):
            what = phrase("too-many-hops", most=f"{releases.MAX_HOPS.of(version):,}")
            yield _Excess(hops.at, what, "write the number of links in the longest route")


def _has_too_many_hops(hops: Token, version: Version) -> bool:
    return hops.text.isdecimal() and releases.MAX_HOPS.refuses(int(hops.text[:20]), version)
