"""Classifies each product's settings as modelled, irrelevant to routing or not modelled.

``KIND.toml`` in this folder holds the data for one product, and the support tables in the manual come from it::

    current = "2.1"                   # the release that applies if a broker states none
    reference = "mosquitto.conf(5)"   # where the list of settings comes from
    tested = ["2.0.11"]               # the releases that tests run

    [sections.bridge]
    modelled = ["topic"]
    irrelevant = ["bridge_tls_*"]     # `*` matches any text; an exact name wins, and then the longest pattern
    not_modelled = { plugin = "can drop or rewrite messages" }
"""

from __future__ import annotations

import pkgutil
import tomllib
from collections.abc import Mapping
from fnmatch import fnmatchcase
from functools import cache
from typing import TYPE_CHECKING, Any, Literal, NamedTuple, TypeAlias

from momlint.base.phrasing import phrase

if TYPE_CHECKING:
    from momlint.model.network.locations import At
    from momlint.readers.products.builder import BrokerBuilder

Status: TypeAlias = Literal["modelled", "irrelevant", "not_modelled"]
STATUSES: tuple[Status, ...] = ("modelled", "irrelevant", "not_modelled")
_HELP = "review its effect on routing, and then suppress this note"


class SettingSupport(NamedTuple):
    """How momlint treats a setting. `effect` describes a setting that is not modelled, and starts with a verb."""

    status: Status
    effect: str = ""


class Support(NamedTuple):
    """The classified settings of one product, by section and name."""

    current: str
    reference: str
    tested: tuple[str, ...]
    sections: Mapping[str, Mapping[str, SettingSupport]]

    def find(self, section: str, name: str) -> SettingSupport | None:
        """Return the entry for a setting, or None if the product's reference does not list it."""
        settings = self.sections[section]
        if name in settings:
            return settings[name]
        patterns = [pattern for pattern in settings if "*" in pattern and fnmatchcase(name, pattern)]
        return settings[max(patterns, key=len)] if patterns else None

    def check(self, native: BrokerBuilder, section: str, name: str, at: At) -> Status | None:
        """Return the status of a setting that is in use, and report MOM816 if it is not modelled."""
        setting = self.find(section, name)
        if setting is not None and setting.status == "not_modelled":
            native.incomplete(at, phrase("unmodelled-setting", name=name, effect=setting.effect), _HELP)
        return setting.status if setting else None


def _settings_in(lists: Mapping[str, Any]) -> dict[str, SettingSupport]:
    """Return the settings of one section by name. `lists` holds their names by status."""
    settings = {}
    for status in STATUSES:
        for name in lists.get(status, ()):
            effect = lists[status][name] if status == "not_modelled" else ""
            settings[name] = SettingSupport(status, effect)
    return settings


@cache
def support_of(kind: str) -> Support:
    """Return the classified settings of a product."""
    data = tomllib.loads((pkgutil.get_data(__name__, f"{kind}.toml") or b"").decode())
    sections = {section: _settings_in(lists) for section, lists in data["sections"].items()}
    return Support(data["current"], data["reference"], tuple(data.get("tested", ())), sections)
