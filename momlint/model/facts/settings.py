"""Defines how a product states a setting, and compares that with the value that a proof needs.

Each product lists its settings as `ProductSetting` records. A check that needs a value calls `ProductSetting.needed`.
"""

from __future__ import annotations

from typing import Literal, NamedTuple

from momlint.findings.settings import Setting, SettingScope


class ProductSetting(NamedTuple):
    """A setting of a product, with its default. The other fields are those of `Setting`.

    `accepts` says which values are as good as the needed one: only that ``value``, or any ``higher`` or ``lower``
    number too.
    """

    product: str
    name: str
    default: str | int | None
    condition: str
    reason: str
    accepts: Literal["value", "higher", "lower"] = "value"
    only_with: str = ""
    #: If it is set, the verdict lists the setting even at its default, because older releases have another one.
    default_since: str = ""

    def needed(self, where: SettingScope, value: str | int, stated: str | int | None = None) -> list[Setting]:
        """Return the setting if the user must make it, and otherwise nothing.

        `stated` is the value in the brokers' files, if they have one. Without it, the default applies.
        """
        if stated is not None:
            is_settled = self._suffices(stated, value)
        else:
            is_settled = self.default is not None and not self.default_since and self._suffices(self.default, value)
        if is_settled:
            return []
        setting = Setting(
            where=where,
            name=self.name,
            value=str(value),
            default=None if self.default is None else str(self.default),
            condition=self.condition,
            product=self.product,
            reason=self.reason,
            only_with=self.only_with,
            default_since=self.default_since,
            is_minimum=self.accepts == "higher",
        )
        return [setting]

    def _suffices(self, present: str | int, value: str | int) -> bool:
        if self.accepts == "value" or isinstance(present, str) or isinstance(value, str):
            return str(present) == str(value)
        return present >= value if self.accepts == "higher" else present <= value
