"""Marks the settings that the base did not need. The operator must apply them with the change."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator

from momlint.findings.settings import Setting, SettingScope


def with_new_marked(settings: Iterable[Setting], former: Iterable[Setting]) -> frozenset[Setting]:
    """Return the settings of the work tree. One that is new for only some of its names becomes two records."""
    known: dict[Hashable, dict[str, set[str]]] = defaultdict(lambda: defaultdict(set))
    for setting in former:
        for at in setting.where.at or ("",):
            known[_identity(setting, at)][setting.value].update(setting.where.names)
    marked: set[Setting] = set()
    for setting in settings:
        for at in setting.where.at or ("",):
            applied: set[str] = set()
            for value, names in known[_identity(setting, at)].items():
                if value == setting.value or (setting.is_minimum and _is_higher(value, setting.value)):
                    applied |= names
            marked.update(_divided(setting, at, applied))
    return frozenset(marked)


def _identity(setting: Setting, at: str) -> Hashable:
    return setting.product, setting.where.kind, setting.name, at


def _is_higher(value: str, other: str) -> bool:
    return value.isdigit() and other.isdigit() and int(value) > int(other)


def _divided(setting: Setting, at: str, applied: set[str]) -> Iterator[Setting]:
    """Yield a setting at one broker for the names that have it already, and for the others."""
    where = setting.where
    for is_new in (False, True):
        names = tuple(name for name in where.names if (name not in applied) == is_new)
        if names:
            yield setting._replace(where=SettingScope(where.kind, names, (at,) if at else ()), is_new=is_new)
