"""Works out how long a Kafka topic keeps its records, from its own configs or else from those of the brokers."""

from __future__ import annotations

import math
import re
from collections.abc import Callable, Mapping
from fractions import Fraction
from typing import Final

from momlint.model.facts.queue_limits import ConfiguredLimit, LimitSetting, QueueLimits
from momlint.readers.products.kafka.model.servers import (
    CLEANUP_POLICY,
    RETENTION_BYTES,
    RETENTION_HOURS,
    RETENTION_MINUTES,
    RETENTION_MS,
    ServerSetting,
    stated,
)
from momlint.source.values import Scalar

#: The brokers' settings in their order of precedence, each with its unit as a fraction of seconds.
_UNITS: Final = {RETENTION_MS: (1, 1000), RETENTION_MINUTES: (60, 1), RETENTION_HOURS: (3600, 1)}
RETENTION_KEYS: Final = (*_UNITS, RETENTION_BYTES, CLEANUP_POLICY)


def retention_of(configs: Mapping[str, Scalar], of_brokers: Callable[[str], ServerSetting]) -> QueueLimits:
    """Return the limits of a topic with some `configs`. `of_brokers` returns a setting that all brokers have."""

    def value(broker_key: str) -> ServerSetting:
        key = broker_key.removeprefix("log.")
        return stated(configs[key].sourced(), key) if key in configs else of_brokers(broker_key)

    policy, size = value(CLEANUP_POLICY), value(RETENTION_BYTES)
    if "retention.ms" in configs:
        max_age = _age(value(RETENTION_MS), _UNITS[RETENTION_MS])._replace(is_per_topic=True)
    else:
        key = next((key for key in _UNITS if of_brokers(key).text != ""), RETENTION_HOURS)
        max_age = _age(of_brokers(key), _UNITS[key])
    if "compact" in policy.items:  # Compaction may delete a record as soon as a later one has its key.
        max_age = ConfiguredLimit(None, policy.name, policy.location)
    has_size = size.text is not None and size.text[:1] not in ("", "-")
    max_bytes = ConfiguredLimit(_bytes(size), size.name, size.location) if has_size else None
    return QueueLimits("kafka", max_age=max_age, max_bytes=max_bytes)


def offsets_retention(value: ServerSetting) -> QueueLimits:
    """Return the limits of the offsets of a consumer group without members."""
    return QueueLimits("kafka", max_age=_age(value, _UNITS[RETENTION_MINUTES]))


def _bytes(value: ServerSetting) -> int | None:
    return int(value.text) if value.text and re.fullmatch(r"\+?[0-9]{1,19}", value.text) else None


def _age(value: ServerSetting, unit: tuple[int, int]) -> ConfiguredLimit:
    seconds: Fraction | float | None = None
    if value.text and re.fullmatch(r"[-+]?[0-9]{1,19}", value.text):
        seconds = math.inf if int(value.text) < 0 else int(value.text) * Fraction(*unit)
    return ConfiguredLimit(seconds, value.name, value.location, setting=LimitSetting(value.name, None, "-1", unit))
