"""Reports a checkpoint connector that names the remote topics differently from its source connector.

In Kafka Connect, each connector has its own replication policy. The checkpoint connector translates the offsets of
consumer groups under the names that its own policy gives.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from momlint.base.phrasing import phrase
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.kafka.mirrors.connect_api import ConnectConnector
from momlint.readers.products.kafka.mirrors.flows import DEFAULT_POLICY
from momlint.source.template_variables import PLACEHOLDER
from momlint.source.values import Table

_CLASS: Final = "replication.policy.class"
_SEPARATOR: Final = "replication.policy.separator"


def is_checkpoint_connector(config: Table) -> bool:
    """Return whether some settings are those of a ``MirrorCheckpointConnector``."""
    return config.string("connector.class").strip().removesuffix("Connector").endswith("MirrorCheckpoint")


def check_checkpoints(broker: BrokerBuilder, source: Table, connectors: Sequence[ConnectConnector]) -> None:
    """Report a source connector's checkpoint connector, unless one between the same clusters may have its policy."""
    checkpoints = [connector.config for connector in connectors if _translates_for(connector, source)]
    keys = [_differing_key(source, checkpoint) for checkpoint in checkpoints]
    if not keys or not all(keys):
        return
    checkpoint, key = checkpoints[0], keys[0]
    at, source_at = (
        broker.at((config.scalar(key) or config.at["connector.class"]).sourced()) for config in (checkpoint, source)
    )
    # A change of the source connector would rename the remote topics.
    help_ = f"copy the source connector's `{key}` to the checkpoint connector"
    if key not in source:
        help_ = f"remove `{key}` from the checkpoint connector"
    broker.report(
        "MOM811",
        at,
        phrase("checkpoint-policy-differs", setting=key),
        help_,
        label="uses other topic names",
        related=(broker.related(source_at, "the source connector names the remote topics"),),
    )


def _translates_for(connector: ConnectConnector, source: Table) -> bool:
    """Return whether a connector writes checkpoints between the clusters of a source connector."""
    config = connector.config
    if not connector.running or not is_checkpoint_connector(config):
        return False
    if any(config.string(key).strip().lower() == "false" for key in ("enabled", "emit.checkpoints.enabled")):
        return False
    for end in ("source", "target"):
        aliases = {settings.string(f"{end}.cluster.alias").strip() or end for settings in (config, source)}
        servers, source_servers = _servers(config, end), _servers(source, end)
        if len(aliases) > 1 or (servers and source_servers and servers.isdisjoint(source_servers)):
            return False
    return True


def _servers(config: Table, end: str) -> set[str]:
    return set(config.string(f"{end}.cluster.bootstrap.servers").replace(",", " ").split())


def _differing_key(source: Table, checkpoint: Table) -> str:
    """Return the setting that gives two connectors different topic names, or an empty string if they may agree."""
    policies = {_policy(source), _policy(checkpoint)}
    # A custom policy may keep the names, as the identity policy does.
    if DEFAULT_POLICY not in policies or None in policies:
        return ""
    if len(policies) > 1:
        return _CLASS
    separators = {config.string(_SEPARATOR) if _SEPARATOR in config else "." for config in (source, checkpoint)}
    return _SEPARATOR if len(separators) > 1 and not any(map(PLACEHOLDER.search, separators)) else ""


def _policy(config: Table) -> str | None:
    """Return the name of a connector's policy without its package, or None if it is unknown."""
    text = config.string(_CLASS).strip()
    return None if PLACEHOLDER.search(text) else text.rpartition(".")[2] or DEFAULT_POLICY
