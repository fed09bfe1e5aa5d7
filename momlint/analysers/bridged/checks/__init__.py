"""The built-in rules for bridged topologies.

Each ``find_*`` module implements a rule as ``find(context) -> Iterator[Draft]``. Start with `find_dead_filter`. A check
passes its search to `BridgedContext.run`, which applies the time limit. It imports a search that few topologies need
only for those.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from momlint.analysers.bridged.checks import (
    contradictions,
    idle_requirements,
    needed_settings,
    planned_streams,
    undeclared_loops,
)
from momlint.analysers.catalogue import Check, rule_name, rule_names

FAMILY: Final = "relayed"
#: These rules run first, in this order, because a check uses what the earlier ones have recorded in the context. Those
#: of other categories have a routed check too, or concern stores.
ORDER: Final = (
    *("MOM801", "MOM804", "MOM802"),  # Loops and duplicates.
    *("MOM805", "MOM812", "MOM806"),  # Filters.
    *("MOM803", "MOM501", "MOM603", "MOM839", "MOM820"),  # Requirements.
    *("MOM502", "MOM511", "MOM409", "MOM205", "MOM504"),  # Failures.
    *("MOM834", "MOM701"),
)
#: The search of another rule finds these.
WITHOUT_CHECK: Final = frozenset({"MOM807", "MOM819"})


def checked_codes() -> list[str]:
    """Return the rules that have a module here: those in `ORDER`, and then the others of the category."""
    own = (name.code for name in rule_names() if name.family == FAMILY and name.code not in WITHOUT_CHECK)
    return [*dict.fromkeys((*ORDER, *own))]


def checks() -> Iterator[Check]:
    """Yield the checks in order. A disabled rule still runs, because its findings count for the verdict."""
    for code in checked_codes():
        yield rule_name(code).check(__name__)
    yield planned_streams.find
    yield contradictions.find
    yield idle_requirements.find
    yield needed_settings.find
    # This comes last, because it skips the loops that a declared message enters in any failure.
    yield undeclared_loops.find
