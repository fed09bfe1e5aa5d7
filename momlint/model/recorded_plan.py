"""Defines what the list of a written folder records about the running brokers.

An item is one thing that outlasts a run of ``render``, such as a volume, a stream or a login:

    {"stream": {"hub/ORDERS": {"replicas": 3}, "hub/AUDIT": {"replicas": 1, "retired": true}}}

An owner may render five times and deploy once, so the brokers may have the items of any earlier run. An item that the
design has lost therefore stays in the record with its last values, and is marked as retired.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, TypeAlias

#: The fields of an item. Each value is one of JSON, so write a list and not a tuple.
Values: TypeAlias = Mapping[str, Any]
#: The items by their kind and name.
RecordedPlan: TypeAlias = Mapping[str, Mapping[str, Values]]
RETIRED: Final = "retired"


def is_retired(values: Values) -> bool:
    """Return whether the last run's design no longer had an item."""
    return bool(values.get(RETIRED))
