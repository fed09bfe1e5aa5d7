"""Defines the message that a requirement states."""

from __future__ import annotations

from dataclasses import dataclass

from momlint.findings import Place


@dataclass(frozen=True, slots=True, eq=False)
class RequiredMessage:
    """The ``message`` of a requirement as a JSON value, and the location of that key's value."""

    value: object
    place: Place
    #: False if it could not be read. `value` is then None.
    is_usable: bool = True
