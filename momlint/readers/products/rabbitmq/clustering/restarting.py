"""Reports a cluster that may not start again after all its pods have stopped.

A restarted node waits for its peers before it finishes booting. If the first pod is ready only after that, and the
others start only when it is ready, none of them makes progress.
"""

from __future__ import annotations

import re
from typing import Final

from momlint.base.phrasing import phrase
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.rabbitmq.nodes.node_config import NodeConfig
from momlint.readers.products.rabbitmq.nodes.node_facts import NodeFacts

#: A probe that needs a fully booted node. ``ping`` does not.
_NEEDS_BOOT: Final = re.compile(
    r"rabbitmq(?:ctl|-diagnostics)\b[^;|&]*"
    r"\b(check_(?:running|local_alarms|alarms|virtual_hosts|port_connectivity)|node_health_check|await_startup)\b"
)
#: A script with an alternative or several steps may succeed although the check fails.
_MAY_IGNORE_FAILURE: Final = re.compile(r"[|;]|\n\s*\S")


def report_ordered_restart(broker: BrokerBuilder, config: NodeConfig, facts: NodeFacts) -> None:
    """Warn of a readiness probe that keeps the peers of a waiting node from starting."""
    container = config.container
    probe = " ".join(word.value for word in container.ordering_probe)
    check = _NEEDS_BOOT.search(probe)
    if check is None or _MAY_IGNORE_FAILURE.search(probe) or config.distribution != "official":
        return
    # A node without its old data has no peers to wait for, and a script may force it to boot.
    remembers_peers = len(facts.replicas) > 1 and facts.data.is_lasting and facts.changing_name is None
    if not remembers_peers or not config.has_plain_entrypoint or container.has_helpers:
        return
    broker.report(
        "MOM835",
        broker.at(next(word for word in container.ordering_probe if check[1] in word.value)),
        phrase("ordered-restart-waits", check=check[1]),
        "probe with `rabbitmq-diagnostics ping`, or recreate the StatefulSet with `podManagementPolicy: Parallel`",
        doubt="an administrator starts the other pods manually",
    )
