"""Relates the keys that declare the same section, such as ``scenarios`` and ``colours``.

Paths hold the key as it is written. The name of the section is ``failures.colours`` with any key.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from momlint.model.topology.resolved import Topology

#: The keys of the scenarios under ``failures`` and in a recovery route.
SCENARIO_KEYS: Final = ("colours", "colors", "scenarios")
#: The paths of the section that declares the scenarios.
SCENARIO_PATHS: Final = tuple(("failures", key) for key in SCENARIO_KEYS)
#: The paths at which a file may write that section.
WRITTEN_SCENARIO_PATHS: Final = (*SCENARIO_PATHS, *((key,) for key in SCENARIO_KEYS))
#: The section to which each list of a broker adds.
SECTION_OF_BROKER_KEY: Final = {"neighbours": "links", "publishes": "topics", "subscribes": "topics"}


def section_name(written: str) -> str:
    """Return the name of a section such as ``failures.scenarios``, which does not depend on its spelling."""
    return "failures.colours" if written.removeprefix("failures.") in SCENARIO_KEYS else written


def scenario_key(topology: Topology) -> str:
    """Return the key under which a topology declares its scenarios, or ``colours`` if it declares none."""
    place = topology.section_places.get("failures.colours")
    return "colours" if place is None else str(place.path[-1])
