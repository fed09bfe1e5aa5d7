"""Sets aside each value such as ``latency_ms: "{ms}"``, which can be validated only with a row of its entry."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from momlint.base.name_patterns import VARIABLE
from momlint.base.spelling import nearest
from momlint.model.topology.sections.forms import is_table
from momlint.model.topology.validation.mistakes import Path, route_of

if TYPE_CHECKING:
    from pydantic_core import ErrorDetails

#: The errors of a text in the place of a number, a boolean, a keyword or an amount with a unit.
_NOT_TEXT = ("momlint_number", "momlint_flag", "momlint_amount", "literal_error")


class TypedVariable(NamedTuple):
    """The variable `name` at `path`, and at pydantic's `location`.

    `entry` is the plain data of its broker, link or topic. `parent` is the mapping in it that had the value.
    """

    name: str
    path: Path
    location: Path
    entry: dict[Any, Any]
    parent: dict[Any, Any]


def set_aside(plain: dict[Any, Any], details: Sequence[ErrorDetails]) -> dict[Path, list[TypedVariable]]:
    """Remove the typed variables among the errors from `plain`, and return them by the path of their entry."""
    by_entry: dict[Path, list[TypedVariable]] = {}
    for detail in details:
        path, _ = route_of(plain, detail["loc"])
        if detail["type"] not in _NOT_TEXT or len(path) < 3 or path[0] not in ("brokers", "links", "topics"):
            continue
        values: list[Any] = [plain]
        for segment in path:
            # The path of a null key is not in the data.
            values.append(values[-1][segment] if isinstance(segment, int) else values[-1].get(segment, {}))
        entry, parent, value = values[2], values[-2], values[-1]
        variable = VARIABLE.fullmatch(value) if isinstance(value, str) else None
        # A misspelt `for_each` has its own finding.
        for_each = entry.get(nearest("for_each", list(map(str, entry))))
        if variable and for_each is not None and (path[0] != "topics" or is_table(for_each)):
            del parent[path[-1]]
            by_entry.setdefault(path[:2], []).append(TypedVariable(variable[1], path, detail["loc"], entry, parent))
    return by_entry
