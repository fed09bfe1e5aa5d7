"""States the settings that a proof may need of RabbitMQ, and what each release accepts in its definitions.

The settings concern nodes, queues and links, and each has its default.

A node that refuses one value in its definitions does not boot. The facts about releases come from the source at each
tag, and the comments name the modules.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, NamedTuple

from momlint.base.versions import Version
from momlint.model.facts.settings import QUEUES_AS_DESIGNED, ProductSetting

#: The condition of the settings without which a link does not do what its keys say.
_LINKS_AS_DESIGNED: Final = "link-settings"
FEDERATION_PLUGIN: Final = "rabbitmq_federation"
#: The values that the user names.
ALL_NODES: Final = "[<the URI of each node>]"
DURABLE_QUEUE: Final = "<a durable queue>"
FILTERING_EXCHANGE: Final = "<an internal exchange>"

QUEUE_TYPE: Final = ProductSetting(
    "rabbitmq", "x-queue-type", "classic", QUEUES_AS_DESIGNED, "a classic queue is on one node, and stops with it"
)
QUEUE_SIZE: Final = ProductSetting(
    "rabbitmq",
    "x-quorum-initial-group-size",
    3,
    QUEUES_AS_DESIGNED,
    "a failure can take the majority of fewer replicas",
    accepts="higher",
)
QUEUE_DURABILITY: Final = ProductSetting(
    "rabbitmq", "durable", "false", "persistent-messages", "a transient queue is deleted when its node restarts"
)
CLUSTER_QUEUE_SIZE: Final = QUEUE_SIZE._replace(
    name="quorum_queue.initial_cluster_size",
    reason="it gives the queues of federation their replicas, and is the default of all other quorum queues",
)
RECONCILIATION: Final = ProductSetting(
    "rabbitmq",
    "quorum_queue.continuous_membership_reconciliation.enabled",
    "false",
    QUEUES_AS_DESIGNED,
    "a federation link can declare its queue before the last node has joined, and that queue then lacks replicas",
)
RECONCILED_SIZE: Final = RECONCILIATION._replace(name="target-group-size", default=None, accepts="higher")
ENABLE_FEDERATION: Final = ProductSetting(
    "rabbitmq",
    f"rabbitmq-plugins enable {FEDERATION_PLUGIN}",
    None,
    _LINKS_AS_DESIGNED,
    "a federation link needs the plugin at its upstream too",
)

UPSTREAM_URIS: Final = ProductSetting(
    "rabbitmq", "uri", None, _LINKS_AS_DESIGNED, "a link that knows only one node stops with that node"
)
UPSTREAM_QUEUE_TYPE: Final = QUEUE_TYPE._replace(
    name="queue-type", reason="otherwise the link's queue at its upstream has one replica, and stops with its node"
)
UPSTREAM_EXCHANGE: Final = ProductSetting(
    "rabbitmq",
    "exchange",
    None,
    _LINKS_AS_DESIGNED,
    "an upstream has no filter, so any binding at the downstream would pull its messages across the link",
)
CLEANUP_MODE: Final = ProductSetting(
    "rabbitmq",
    "resource-cleanup-mode",
    None,
    _LINKS_AS_DESIGNED,
    "otherwise a link deletes its queue at the upstream when its own node stops",
    only_with="restarts",
)

SOURCE_URIS: Final = UPSTREAM_URIS._replace(name="src-uri")
DESTINATION_URIS: Final = UPSTREAM_URIS._replace(name="dest-uri")
SHOVEL_QUEUE: Final = ProductSetting(
    "rabbitmq",
    "src-queue",
    None,
    _LINKS_AS_DESIGNED,
    "with `src-exchange`, a shovel reads a temporary queue, which ends with its connection",
)
SOURCE_PREDECLARED: Final = ProductSetting(
    "rabbitmq",
    "src-predeclared",
    "false",
    QUEUES_AS_DESIGNED,
    "a shovel that starts before its quorum queue exists creates a classic queue of that name",
)
DESTINATION_PREDECLARED: Final = SOURCE_PREDECLARED._replace(name="dest-predeclared")
#: The releases in which a passive declaration needs ``configure``. Later ones accept any permission.
STRICT_RELEASES: Final = ((4, 2, 6), (4, 3, 0))

Release = tuple[int, ...]

#: The first release that accepts each key of a shovel or an upstream (``rabbit_shovel_parameters`` and
#: ``rabbit_federation_parameters``). Earlier ones refuse a key that they do not know.
_KEYS_SINCE: Final[Mapping[str, Release]] = {
    "queue-type": (3, 13, 1),
    "src-predeclared": (4, 0, 0),
    "dest-predeclared": (4, 0, 0),
}


def federation_queue(upstream_exchange: str, downstream: str, exchange: str, other_vhost: str | None = None) -> str:
    """Return the name of the queue that a federation link declares at its upstream.

    `downstream` is a cluster name. `other_vhost` is the virtual host of its `exchange`, unless the upstream's is alike.
    """
    name = f"federation: {upstream_exchange} -> {downstream}"
    if other_vhost is not None:
        return f"{name}:{other_vhost}:{exchange}"
    return name if exchange == upstream_exchange else f"{name}:{exchange}"


class Limit(NamedTuple):
    """A maximum that differs between releases. Each step holds until the next. None means that there is no maximum."""

    steps: Mapping[Release, int | None]

    def of(self, version: Version) -> int | None:
        """Return the maximum of a release."""
        reached = [most for release, most in self.steps.items() if version.at_least(*release)]
        return reached[-1] if reached else None

    def refuses(self, amount: int, version: Version) -> bool:
        """Return whether an amount exceeds the maximum of a release."""
        most = self.of(version)
        return most is not None and amount > most


#: The bytes of a permission, of a topic permission, and of the pattern of a policy (``rabbit_re``).
PATTERN_BYTES: Final = Limit(
    {(4, 2, 8): 1024, (4, 3, 0): None, (4, 3, 2): 1024, (4, 3, 8): 4096, (4, 4, 0): 1024, (4, 4, 1): 4096}
)
#: The words ``#`` in a key that binds to a topic exchange (``rabbit_exchange_type_topic``).
HASH_WILDCARDS: Final = Limit({(4, 3, 5): 2})
#: The ``max-hops`` of an upstream (``rabbit_federation_parameters``).
MAX_HOPS: Final = Limit({(4, 3, 7): 32767})


def release_needed(key: str, version: Version) -> str | None:
    """Return the first release that accepts a key of a shovel or an upstream, if `version` is an earlier one."""
    since = _KEYS_SINCE.get(key)
    return None if since is None or version.at_least(*since) else ".".join(map(str, since))


def pattern_bytes(pattern: str) -> int:
    """Return the size of a regular expression, as `PATTERN_BYTES` counts it."""
    return len(pattern.encode(errors="replace"))


def hash_wildcards(key: str) -> int:
    """Count the words ``#`` in a binding key."""
    return key.split(".").count("#")
