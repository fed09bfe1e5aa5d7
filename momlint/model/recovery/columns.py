"""Defines what the CSV and Parquet readers of recovery tables share: the columns, name resolution and problem records.

`why_no_parquet` says whether the optional pyarrow dependency is missing.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from momlint.base.access import Refused
from momlint.base.extras import install_advice
from momlint.base.phrasing import phrase
from momlint.model.topology.validation.nearest import did_you_mean, name_help

#: The advice to show if pyarrow is missing.
INSTALL: Final = install_advice("parquet")

#: The required columns.
COLUMNS = ("broker", "to", "via", "colours")
#: The optional column that lists the colours in which a row does not apply.
EXCEPT = "except"
#: The destination of a default route.
DEFAULT = "*"
#: An empty column states the version of the format. Version 1 has no such column, and version 2 adds default routes.
VERSION_PREFIX = "momlint_tables_"
VERSION_COLUMN = f"{VERSION_PREFIX}2"

#: The maximum number of spelling suggestions, which are slow to compute.
_MAX_HINTS = 20
_NO_PATTERNS = (
    "the only pattern in a table file is `*` under `to`; "
    "name each broker, or write the routes under `failures.recovery`"
)


def is_parquet(path: str) -> bool:
    """Return whether a file or folder has a Parquet extension."""
    return path.lower().endswith((".parquet", ".pq"))


def why_no_parquet() -> str | None:
    """Return the reason why Parquet support is unavailable, or None if it is available."""
    try:
        import pyarrow.parquet  # noqa: F401
    except ModuleNotFoundError as error:
        if (error.name or "").partition(".")[0] == "pyarrow":
            return phrase("pyarrow-missing")
        return phrase("pyarrow-broken", why=error)
    except ImportError as error:
        return phrase("pyarrow-broken", why=error)
    return None


@dataclass(frozen=True, slots=True)
class RecoveryProblem:
    """A problem in a recovery table file.

    `position` is the first affected CSV line or Parquet row (1-based), or None for the whole file. `places` counts the
    affected lines or rows.
    """

    code: str
    message: str
    help: str = ""
    position: int | None = None
    places: int = 1


class Unreadable(Exception):
    """The rest of the file cannot be read."""

    def __init__(self, message: str, help_: str = "", position: int | None = None) -> None:
        super().__init__(message)
        self.message, self.help, self.position = message, help_, position


def problem_of(error: Unreadable | OSError | ValueError, path: str) -> RecoveryProblem:
    """Convert an error from reading `path` to a problem."""
    if isinstance(error, Unreadable):
        return RecoveryProblem("MOM102", error.message, error.help, error.position)
    if isinstance(error, Refused):
        return RecoveryProblem("MOM102", phrase("unreadable-file", file=path, why=error.strerror), error.help)
    if not isinstance(error, OSError):
        return RecoveryProblem(
            "MOM102", phrase("not-a-path", path=path), "the path is relative to the file that names it"
        )
    return RecoveryProblem(
        "MOM102",
        phrase("unreadable-file", file=path, why=(error.strerror or str(error) or type(error).__name__).lower()),
        "the path is relative to the file that names it",
    )


@dataclass(slots=True)
class TableNames:
    """Maps broker and colour names to indices, and collects unknown names."""

    brokers: Sequence[str]
    colours: Sequence[str]
    problems: list[RecoveryProblem] = field(default_factory=list)
    complete: bool = True
    #: (kind, name) → the first position and the number of occurrences.
    unknown: dict[tuple[str, str], list[int]] = field(default_factory=dict)
    broker_ids: Mapping[str, int] = field(init=False)
    colour_ids: Mapping[str, int] = field(init=False)

    def __post_init__(self) -> None:
        self.broker_ids = {name: index for index, name in enumerate(self.brokers)}
        self.colour_ids = {name: index for index, name in enumerate(self.colours)}

    def brokers_in(self, column: str) -> Mapping[str, int]:
        """Return the names that a column of brokers may hold. `DEFAULT` has the index after the last broker."""
        return {DEFAULT: len(self.brokers), **self.broker_ids} if column == "to" else self.broker_ids

    def miss(self, what: str, name: str, position: int, times: int = 1) -> None:
        """Record an unknown broker or colour, or an empty cell if `what` is ``field``."""
        self.complete = False
        seen = self.unknown.setdefault((what, name), [position, 0])
        seen[1] += times

    def found(self, unit: str) -> list[RecoveryProblem]:
        """Return all problems, sorted by position."""
        hints = 0
        for (kind, name), (position, places) in self.unknown.items():
            hint = ""
            if kind in ("broker", "colour") and hints < _MAX_HINTS:
                hint = did_you_mean(name, self.broker_ids if kind == "broker" else self.colour_ids)
                hints += 1
            if kind == "broker":
                code, message = "MOM104", phrase("undeclared-broker", name=name, hint=hint)
                help_ = _NO_PATTERNS if "*" in name else name_help(hint, "declare it under `brokers:`")
            elif kind == "colour":
                code, message = "MOM102", phrase("undeclared-colour", name=name, hint=hint)
                help_ = name_help(hint, "declare it under `failures.colours`")
            else:
                code, message, help_ = "MOM102", phrase("empty-cell", unit=unit, name=name), "fill in the value"
            self.problems.append(RecoveryProblem(code, message, help_, position, places))
        return sorted(self.problems, key=lambda problem: (problem.position or 0, problem.code, problem.message))


def both_given(position: int) -> RecoveryProblem:
    """Return the problem of a row that fills both ``colours`` and ``except``."""
    return RecoveryProblem(
        "MOM102",
        phrase("colours-and-except"),
        "keep one: the failure scenarios in which the row is used, or those in which it is not",
        position,
    )


def check_columns(found: Sequence[str], position: int | None) -> None:
    """Raise `Unreadable` if the header `found` has an unknown version, lacks a column, or has a known one twice."""
    for name in found:
        if name.startswith(VERSION_PREFIX) and name != VERSION_COLUMN:
            version = name.removeprefix(VERSION_PREFIX)
            raise Unreadable(phrase("unknown-table-version", version=version), "upgrade momlint", position)
    lacking = [name for name in COLUMNS if name not in found]
    # A file that uses `except` in every row needs no `colours` column.
    if lacking == ["colours"] and EXCEPT in found:
        lacking = []
    if lacking:
        have = ", ".join(f"`{name}`" for name in found) or "none"
        lacks = ", ".join(f"`{name}`" for name in lacking)
        raise Unreadable(
            phrase("missing-columns", lacks=lacks, have=have),
            "the columns are broker, to, via, colours and, optionally, except",
            position,
        )
    for name in (*COLUMNS, EXCEPT):
        if found.count(name) > 1:
            raise Unreadable(phrase("duplicate-column", name=name), "keep one of them", position)
