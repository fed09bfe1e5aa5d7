"""Reads the size limits of a connector's producer and of the clusters at its ends."""

from __future__ import annotations

from typing import Final

from momlint.model.network.hop_facts import SizeLimit
from momlint.model.network.locations import At
from momlint.readers.products.builder import BrokerBuilder
from momlint.source.values import Scalar, Table

#: The keys under which a packaging adds what it knows to a connector's settings. Neither is a setting of Kafka.
#: The first holds a cluster's ``message.max.bytes``. The second holds the worker's limit, and is empty for the default.
CLUSTER_LIMIT: Final = "{end}.cluster.size.limit"
WORKER_LIMIT: Final = "worker.size.limit"
_OVERRIDE: Final = "producer.override.max.request.size"
_PRODUCER_DEFAULT: Final = 1_048_576
BROKER_DEFAULT: Final = 1_048_588


def cluster_limit(broker: BrokerBuilder, config: Table, end: str) -> SizeLimit | None:
    """Return the limit of the ``source`` or ``target`` cluster, unless it is unknown or the default."""
    limit = _limit(broker, config.scalar(CLUSTER_LIMIT.format(end=end)), "message.max.bytes")
    return None if limit is None or limit.size == BROKER_DEFAULT else limit


def producer_limit(broker: BrokerBuilder, config: Table, at: At) -> SizeLimit | None:
    """Return the limit of the producer that writes the records of the connector at `at`, or None if it is unknown."""
    if _OVERRIDE in config:
        return _limit(broker, config.scalar(_OVERRIDE), _OVERRIDE)
    worker = config.scalar(WORKER_LIMIT)
    if worker is not None and not worker.value:
        return default_limit(at, _OVERRIDE)
    return _limit(broker, worker, "producer.max.request.size")


def default_limit(at: At, setting: str) -> SizeLimit:
    """Return the limit of a producer that does not state `setting`. `at` locates its flow."""
    return SizeLimit(_PRODUCER_DEFAULT, at, setting)


def _limit(broker: BrokerBuilder, stated: Scalar | None, setting: str) -> SizeLimit | None:
    return None if stated is None else stated_limit(stated.value, broker.at(stated.sourced()), setting)


def stated_limit(text: str, at: At, setting: str) -> SizeLimit | None:
    """Return the limit that a setting states, or None unless its value is a number of at most ten digits."""
    if not (text.isascii() and text.isdigit() and len(text) <= 10):
        return None
    return SizeLimit(int(text), at, setting)
