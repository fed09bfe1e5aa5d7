"""Reports the declarations that exceed a limit of the broker's release, or have a key that it lacks (MOM813)."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.base.versions import Version
from momlint.findings import Severity
from momlint.model.facts import rabbitmq_releases as releases
from momlint.model.network.locations import At, Token
from momlint.readers.products.rabbitmq.objects.declarations import RabbitDefinitions
from momlint.readers.products.rabbitmq.objects.settings import assumption
from momlint.readers.products.rabbitmq.objects.store import DefinitionStore
from momlint.readers.products.rabbitmq.objects.users import ACTIONS
from momlint.source.placeholders import unknown_names

#: The keys of each section that hold a regular expression.
_PATTERNS: Final = {
    "permissions": ACTIONS,
    "topic_permissions": ("read", "write"),
    "policies": ("pattern",),
    "operator_policies": ("pattern",),
}
_LINKS: Final = ("shovel", "federation-upstream")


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
