"""Matches the values of nats-server's format with the types in ``catalogues/nats.json``.

The catalogue names a setting ``SECTION.KEY``. The type ``{name}`` is a map with the settings of that section, and
``[name]`` is a list of that type. The pattern of any other type sees a string in double quotes, even if the file has
none, because the server distinguishes ``1`` from ``"1"``.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Final

from momlint.readers.products.catalogues import ValueType, catalogue_of
from momlint.readers.products.catalogues.checking import expectation
from momlint.readers.products.config_tree import Items, Map, Value
from momlint.readers.products.nats.subjects import is_valid, is_wild

#: The starts of the names of the types that are maps.
_MAPS: Final = ("{", "map", "accounts")
_NUMBER_OR_BOOLEAN: Final = re.compile(r"(?i)-?[0-9]+(?:[kmgtpe][bi]*|\.[0-9]+)?|true|false|on|off|yes|no")

#: A map needs one key from each group.
REQUIRED: Final = {
    "user": ("user username nkey",),
    "import_source": ("account", "subject"),
    "mapping": ("dest destination", "weight"),
}
#: A map may have keys from only one group.
EXCLUSIVE: Final = {
    "authorization": ("user username", "users", "token"),
    "user": ("nkey", "user username pass password"),
    "export": ("stream", "service"),
    "import": ("stream", "service"),
    "remote": ("creds credentials", "nkey seed"),
}


def types_named(*names: str) -> tuple[ValueType, ...]:
    """Return types of the catalogue."""
    return tuple(map(catalogue_of("nats").value_type, names))


def keys_in(section: str) -> list[str]:
    """Return the keys that a section has in any release."""
    return [name.partition(".")[2] for name in catalogue_of("nats").names() if name.startswith(f"{section}.")]


def fits(value: Value, value_type: ValueType) -> bool:
    """Return whether a value has a type. The content of a map or a list is not checked."""
    name = value_type.name
    if isinstance(value, Items):
        return name.startswith("[")
    if isinstance(value, Map):
        return name.startswith(_MAPS)
    is_string = value.quoted or not _NUMBER_OR_BOOLEAN.fullmatch(value.text)
    if name.startswith(("[", *_MAPS)) or not value_type.accepts(f'"{value.text}"' if is_string else value.text):
        return False
    if name == "subject":
        return is_valid(value.text.partition(" ")[0])  # A queue group may follow.
    return name != "prefix" or not is_wild(value.text)


def expected(types: Iterable[ValueType]) -> str:
    """Describe the valid values, to follow the word "write"."""
    described = []
    for value_type in types:
        structure = "a list in brackets" if value_type.name.startswith("[") else "a map in braces"
        described.append(value_type._replace(expected=value_type.expected or structure))
    return expectation(described)
