"""States what each release of RabbitMQ accepts in its definitions. A node that refuses one value does not boot.

The facts come from the source at each tag. The comments name the modules.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, NamedTuple

from momlint.base.versions import Version

Release = tuple[int, ...]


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

#: The first release that accepts each key of a shovel or an upstream (``rabbit_shovel_parameters`` and
#: ``rabbit_federation_parameters``). Earlier ones refuse a key that they do not know.
_KEYS_SINCE: Final[Mapping[str, Release]] = {
    "queue-type": (3, 13, 1),
    "src-predeclared": (4, 0, 0),
    "dest-predeclared": (4, 0, 0),
}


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
