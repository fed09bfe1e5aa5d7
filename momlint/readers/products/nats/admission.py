"""Models the limits that a hub sets on leaf nodes: ``min_version``, and ``max_leafnodes: 0`` in an account.

Each limit becomes a named `Feature` of the hub, and each remote needs the features that apply to it. The checks that
all products share report a connection whose need is not met.
"""

from __future__ import annotations

from collections.abc import Iterator

from momlint.base.phrasing import phrase
from momlint.base.versions import parse_version
from momlint.findings.verdict import Condition
from momlint.model.network.hop_facts import Feature, FeatureNeed, RefusalWording
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.config_tree import Map
from momlint.readers.products.linker import Linker
from momlint.readers.products.nats.listeners import listener_block
from momlint.readers.products.nats.server import LEAF, LeafRemote, server_of
from momlint.readers.products.nats.values import block_of, known_text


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
