"""Defines the settings that a proof needs, and what a proof says about acknowledged messages."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Literal, NamedTuple, TypeAlias

#: What a setting belongs to. A ``mirror`` is a flow of MirrorMaker, and a ``link`` is any other product's connection.
ScopeKind: TypeAlias = Literal["producer", "consumer", "mirror", "link", "broker", "topic", "queue", "stream"]
#: The kinds in the order of the verdict.
SCOPE_KINDS: tuple[ScopeKind, ...] = ("producer", "consumer", "mirror", "link", "broker", "topic", "queue", "stream")


class SettingScope(NamedTuple):
    """Where a setting applies: to each of `names`, at each broker or cluster in `at`.

    | `kind`                           | `names`                         | `at`                            |
    |----------------------------------|---------------------------------|---------------------------------|
    | ``producer``, ``consumer``       | The topics of these clients     | Empty                           |
    | ``mirror``, ``link``             | The ids of links                | Empty                           |
    | ``broker``                       | Brokers, or whole clusters      | Empty                           |
    | ``topic``, ``queue``, ``stream`` | Topics, binding keys, subjects  | The brokers or clusters of each |
    """

    kind: ScopeKind
    names: tuple[str, ...] = ()
    at: tuple[str, ...] = ()


class Setting(NamedTuple):
    """A value that the operator of a proved design must set. `name`, `value` and `default` are the product's own text.

    `default` is None if the product has none, or if it is unknown. `condition` names the assumption that needs it.
    """

    where: SettingScope
    name: str
    value: str
    default: str | None
    condition: str
    #: The ``routing.product`` that has the setting.
    product: str = ""
    #: A clause that says what goes wrong without it.
    reason: str = ""
    #: The feature without which it does not matter, such as ``transactions``.
    only_with: str = ""
    #: The first release with this `default`, such as ``Kafka 3.0``, if earlier ones are still in use.
    default_since: str = ""
    #: Whether any higher number will do too.
    is_minimum: bool = False
    #: With ``--base``: whether the base did not need it.
    is_new: bool = False

    @property
    def is_met_by_default(self) -> bool:
        """Return whether it is a minimum that the default meets. Applying it could only lower a limit."""
        if not (self.is_minimum and self.value.isdecimal() and self.default and self.default.isdecimal()):
            return False
        return int(self.value) <= int(self.default)


class Acknowledgement(NamedTuple):
    """Says whether the acknowledged messages of some ``durable`` entries survive inside a cluster.

    `topics` has the keys of the entries. `lost_in` names a covered failure that can take every replica that has
    acknowledged a write, such as "the loss of zone `a`". It is empty if there is no such failure.
    """

    topics: tuple[str, ...]
    cluster: str
    lost_in: str = ""


def merged_settings(settings: Iterable[Setting]) -> tuple[Setting, ...]:
    """Return one record for the settings that differ only in their names, or only in their brokers."""
    names_of: dict[Setting, set[str]] = {}
    for setting in settings:
        where = setting.where
        places: list[tuple[str, ...]] = [(broker,) for broker in where.at]
        for at in places or [()]:
            key = setting._replace(where=SettingScope(where.kind, at=at))
            names_of.setdefault(key, set()).update(where.names)
    brokers_of: dict[Setting, set[str]] = {}
    for setting, names in names_of.items():
        key = setting._replace(where=SettingScope(setting.where.kind, tuple(sorted(names))))
        brokers_of.setdefault(key, set()).update(setting.where.at)
    merged = []
    for setting, brokers in brokers_of.items():
        merged.append(setting._replace(where=setting.where._replace(at=tuple(sorted(brokers)))))
    return tuple(sorted(merged, key=_order))


def _order(setting: Setting) -> tuple[object, ...]:
    """Sort by kind, and put the settings that only some features need after the others."""
    where = setting.where
    place = SCOPE_KINDS.index(where.kind), setting.product, where.at, where.names
    return *place, setting.only_with, setting.name, setting.value, setting.condition, setting.reason, setting.is_new


def with_names(setting: Setting, rename: Callable[[str], str]) -> Setting:
    """Return a setting in which a function has replaced all text that may come from the user's files."""
    where = setting.where
    renamed = SettingScope(where.kind, tuple(map(rename, where.names)), tuple(map(rename, where.at)))
    return setting._replace(where=renamed, value=rename(setting.value))
