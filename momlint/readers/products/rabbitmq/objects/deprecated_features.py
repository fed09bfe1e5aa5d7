"""Decides whether a node denies a deprecated feature. The defaults follow the source of RabbitMQ 4.3.0 and 4.3.5."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.base.versions import Version

PERMIT: Final = "deprecated_features.permit."
TRANSIENT_QUEUES: Final = "transient_nonexcl_queues"
MASTER_LOCATOR: Final = "queue_master_locator"
V1_ADDRESSES: Final = "amqp_address_v1"
#: The release from which a setting can deny each feature.
_DEPRECATED_SINCE: Final = {TRANSIENT_QUEUES: (3, 13), MASTER_LOCATOR: (4, 0), V1_ADDRESSES: (4, 0)}
_DENIED_SINCE: Final = (4, 3)
_REPLACEMENTS: Final = {
    TRANSIENT_QUEUES: "declare the queue as durable",
    MASTER_LOCATOR: "replace `master` with `leader` in the key, and use `client-local` or `balanced`",
    V1_ADDRESSES: "write `/queues/NAME` for a declared queue, or `/exchanges/NAME/KEY` for a destination",
}


class Denial(NamedTuple):
    """Why a node denies a feature. `reason` is a clause, and `doubt` is empty if the denial is certain."""

    reason: str
    advice: str
    doubt: str = ""


class FeatureSettings(NamedTuple):
    """A node's settings. They are `is_exhaustive` if no other input can permit a feature."""

    values: Mapping[str, str] = {}
    is_exhaustive: bool = False

    def denial(self, feature: str, version: Version) -> Denial | None:
        """Return why the node denies a feature. The default applies only if the version states its minor release."""
        key = PERMIT + feature
        if self.values.get(key) == "false" and version.at_least(*_DEPRECATED_SINCE[feature]):
            reason = phrase("denied-by-setting", key=key)
        elif key not in self.values and version.numbers >= _DENIED_SINCE:
            reason = phrase("denied-by-default")
        else:
            return None
        advice = f"{_REPLACEMENTS[feature]}; or set `{key} = true` on every node"
        return Denial(reason, advice, "" if self.is_exhaustive else "a setting that was not read permits the feature")
