"""States the limits of NATS accounts and leaf node links: the largest message, and the leaf nodes that a hub admits.

Since 2.11.16 and 2.12.7, a server closes a leaf node connection that sends more than its own ``max_payload``, or than
that of the account. No version checks the messages from routes and gateways.

A hub limits its leaf nodes with ``min_version``, and with ``max_leafnodes: 0`` in an account. Each limit becomes a
named `Feature` of the hub, and each remote needs the features that apply to it. The checks that all products share
report a connection whose need is not met.

The comparison of ``max_payload`` between leaf nodes ignores subject filters.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from momlint.base.phrasing import phrase
from momlint.base.versions import Version, parse_version
from momlint.findings.verdict import Condition
from momlint.model.network.hop_facts import Feature, FeatureNeed, RefusalWording, SizeLimit
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.config_tree import ConfigEntry, Map
from momlint.readers.products.linker import Linker
from momlint.readers.products.nats.listeners import listener_block
from momlint.readers.products.nats.server import LEAF, LeafRemote, server_of
from momlint.readers.products.nats.stated_values import StatedValues
from momlint.readers.products.nats.syntax import block_of, known_text, text_of

DEFAULT_PAYLOAD: Final = 1024 * 1024
_SETTING: Final = "max_payload"
#: ``1K`` is 1000, and ``1KB`` and ``1Ki`` are 1024.
_SIZE: Final = re.compile(r"(?i)([0-9]{1,10})(?:([kmg])(b|i|ib)?)?")


def state_size_limits(linker: Linker, values: dict[str, StatedValues]) -> None:
    """Give a limit to each node that states one, and to each leaf node link whose receiver's limit is known."""
    sizes: dict[tuple[str, str], int] = {}
    for broker in linker.brokers:
        for position, node in enumerate(broker.nodes):
            limit = _limit(broker, node.key, values[broker.id])
            if isinstance(limit, SizeLimit):
                broker.nodes[position] = node._replace(size_limit=limit)
            if limit is not None and checks_leaf_messages(server_of(broker).version):
                sizes[broker.id, node.key] = limit.size if isinstance(limit, SizeLimit) else limit
    for broker in linker.brokers:
        remotes = {leaf.at for leaf in server_of(broker).leaves}
        for position, route in enumerate(broker.routes):
            receiver = (route.target.broker or ("" if route.outward else broker.id)), route.target.key
            if route.at in remotes and receiver in sizes:
                broker.routes[position] = route._replace(size_limit=SizeLimit(sizes[receiver], route.at, _SETTING))


def state_admission(linker: Linker) -> None:
    """Give each hub a feature for each of its limits."""
    versions = {server_of(broker).version.numbers for broker in linker.brokers}
    for broker in linker.brokers:
        root = server_of(broker).settings
        for account in block_of(root, "accounts").entries:
            limits = block_of(account.value, "limits") if isinstance(account.value, Map) else Map(account.at)
            limit = known_text(limits.get("max_leafnodes", "max_leafs"))
            if limit is not None and limit.text == "0":
                broker.features[_of_account(account.key)] = Feature(is_offered=False, at=limit.at)
        if oldest := known_text(listener_block(root, LEAF).get("min_version", "minimum_version")):
            needed = parse_version(oldest.text, "").numbers
            for numbers in versions:
                is_offered = not numbers or numbers >= needed[: len(numbers)]
                broker.features[_of_version(numbers)] = Feature(is_offered, oldest.at)


def checks_leaf_messages(version: Version) -> bool:
    """Return whether a release applies its size limit to the messages from leaf nodes."""
    return version.at_least(2, 12, 7) or (version.at_least(2, 11, 16) and not version.at_least(2, 12))


def _limit(broker: BrokerBuilder, account: str, values: StatedValues) -> SizeLimit | int | None:
    """Return the setting that limits an account, or else the default size, or None if the limit is unknown."""
    server = server_of(broker)
    root = server.settings
    # An unread setting may set a limit. So may the JWT or the unread declaration of a named account.
    if not values.is_whole or (account and (server.operator or account not in server.accounts)):
        return None
    declared = next((entry.value for entry in block_of(root, "accounts").entries if entry.key == account), None)
    account_setting = block_of(declared, "limits").get(_SETTING, "max_pay") if isinstance(declared, Map) else None
    entries = [entry for entry in (root.get(_SETTING), account_setting) if entry is not None]
    limits = [SizeLimit(size, entry.key_at, _SETTING) for entry in entries if (size := stated_size(entry, values))]
    if len(limits) < len(entries):
        return None
    smallest = min(limits, default=None)
    if smallest is None or (smallest.size > DEFAULT_PAYLOAD and not root.get(_SETTING)):
        return DEFAULT_PAYLOAD
    return smallest


def stated_size(entry: ConfigEntry, values: StatedValues) -> int | None:
    """Return the bytes of a size setting, or None if they are unknown or zero."""
    value = text_of(entry)
    match = _SIZE.fullmatch(value.text) if value and values.is_stated(*value) else None
    if match is None or not int(match[1]):
        return None
    exponent = "kmg".index(match[2].lower()) + 1 if match[2] else 0
    return int(int(match[1]) * (1024 if match[3] else 1000) ** exponent)


def admission_needs(broker: BrokerBuilder, leaf: LeafRemote, hub: BrokerBuilder) -> Iterator[FeatureNeed]:
    """Yield what a remote needs from a hub that has limits."""
    version = _of_version(server_of(broker).version.numbers)
    if version in hub.features:
        wording = RefusalWording(phrase("leaf-too-old"), "upgrade this server, or lower the hub's `min_version`")
        yield FeatureNeed(version, Condition.CONNECT, wording)
    if not hub.features:
        return
    for account in {route.remote.key for route in broker.routes if route.at == leaf.at}:
        if _of_account(account) in hub.features:
            wording = RefusalWording(phrase("account-without-leaves", account=account), "raise its `max_leafnodes`")
            yield FeatureNeed(_of_account(account), Condition.LOGIN, wording)


def _of_account(account: str) -> str:
    return f"leaf node connections in the account `{account}`"


def _of_version(numbers: tuple[int, ...]) -> str:
    return f"leaf node connections to version {'.'.join(map(str, numbers)) or 'latest'}"
