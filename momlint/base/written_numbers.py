"""Recognises the ways in which spreadsheets and people write a number, and says how to write it plainly.

>>> plain_number_advice("1.209.600.000")
'write `1209600000`, without a thousands separator'
"""

from __future__ import annotations

import re
from decimal import Decimal
from typing import Final

#: A number whose only mark may separate either decimals or thousands. It may have the unit of a duration or a rate.
MAYBE_THOUSANDS: Final = re.compile(r"([+-]?[1-9][0-9]{0,2})([.,])([0-9]{3})(/?[a-z]+)?")
#: The groups are the grouped digits and their separator. A fraction of zero may follow.
_GROUPED: Final = re.compile(r"([+-]?[1-9][0-9]{0,2}([.,_'\u2019\s])[0-9]{3}(?:\2[0-9]{3})*)(?:(?!\2)[.,]0+)?")
_EXPONENT: Final = re.compile(r"[+-]?[0-9](?:[.,][0-9]{1,18})?[eE]\+?[01]?[0-9]")
_FALSE_MINUS: Final = re.compile(r"(?:[\u2010-\u2015\u2212]|'-)([0-9]+)")


def plain_number_advice(text: str) -> str:
    """Return the advice for a text that stands for a whole number, or an empty string for any other text."""
    if number := MAYBE_THOUSANDS.fullmatch(text):
        whole, _, digits, unit = number.groups("")
        decimals = f"{whole}.{digits}".rstrip("0").rstrip(".")
        if MAYBE_THOUSANDS.fullmatch(decimals):
            decimals += "0"
        return f"write `{whole}{digits}{unit}` for thousands, or `{decimals}{unit}` for decimals"
    if number := _GROUPED.fullmatch(text):
        return f"write `{number[1].replace(number[2], '')}`, without a thousands separator"
    if _EXPONENT.fullmatch(text):
        return (
            f"write all digits, without an exponent; a spreadsheet may have rounded the number to "
            f"{Decimal(text.replace(',', '.')):f}, so format its column as a number and export it again"
        )
    if number := _FALSE_MINUS.fullmatch(text):
        return f"write `-{number[1]}`, with only a plain hyphen before the digits"
    return ""
