"""Finds the topics, groups, queues and exchanges in the settings of a client."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator
from typing import Final, NamedTuple

from momlint.model.facts.clients import ClientProtocol, Direction, NameKind
from momlint.readers.products.applications.keys import SettingKey, directions_in
from momlint.readers.products.applications.settings import ClientSetting
from momlint.readers.products.applications.table import key_table
from momlint.source.origin import Sourced
from momlint.source.template_variables import unknown_names

#: A switch, a number such as a Unix group, or the address of a name in another system.
_NO_NAME: Final = re.compile(r"(?i)true|false|yes|no|on|off|none|null|-?[0-9]+|arn:.*|\w+://.*|projects/.*/topics/.*")
#: A whole name. One that ends with a separator is a prefix, and other signs show a pattern or a template.
_WHOLE_NAME: Final[dict[ClientProtocol, re.Pattern[str]]] = {
    "kafka": re.compile(r"[\w.-]+(?<![._-])"),
    "amqp": re.compile(r"[\w.:/@-]+(?<![._:/-])"),
    "mqtt": re.compile(r"\$?[\w.:/@+#-]+(?<![._/-])"),
    "nats": re.compile(r"\$?[\w.*>-]+(?<![._-])"),
}


class UsedName(NamedTuple):
    """A topic, group, queue or exchange that a client uses. `name` is None if it is unknown or a pattern."""

    kind: NameKind
    name: str | None
    at: Sourced
    direction: Direction = ""


def names_in(
    settings: Iterable[ClientSetting], protocol: ClientProtocol, protocols: Collection[ClientProtocol]
) -> list[UsedName]:
    """Return the names that a client of `protocols` uses with `protocol`."""
    kinds = key_table().names[protocol]
    name_settings = [
        setting
        for setting in settings
        if setting.text and not _NO_NAME.fullmatch(setting.text) and _belongs_to(setting.key, protocol, protocols)
    ]
    # The application may put a prefix or a suffix around every other name of the kind.
    partial = {kinds[setting.key.role] for setting in name_settings if setting.key.is_partial}
    names: dict[tuple[object, ...], UsedName] = {}
    for setting in name_settings:
        kind = kinds[setting.key.role]
        direction = "reads" if kind == "group" else setting.key.direction or _direction(setting.key)
        listed: Iterable[str | None] = [None] if kind in partial else split_names(setting.text, protocol)
        for name in listed:
            names.setdefault((kind, name or setting.value, direction), UsedName(kind, name, setting.value, direction))
    return [*names.values()]


def split_names(text: str, protocol: ClientProtocol) -> Iterator[str | None]:
    """Yield each name in a list with commas, or None for one that is unknown or a pattern."""
    if unknown_names(text):
        yield None
        return
    if text.startswith('["') and text.endswith('"]'):
        text = text[1:-1].replace('"', "")
    for item in filter(None, map(str.strip, text.split(","))):
        yield item if _WHOLE_NAME[protocol].fullmatch(item) else None


def _belongs_to(key: SettingKey, protocol: ClientProtocol, protocols: Collection[ClientProtocol]) -> bool:
    table = key_table()
    if key.role not in table.names[protocol] or not table.words["other_names"].isdisjoint(key.details):
        return False
    if key.protocol is not None:
        return key.protocol == protocol
    # E-mails and certificates have subjects too.
    return key.role != "subject" and all(key.role not in table.names[other] for other in protocols if other != protocol)


def _direction(key: SettingKey) -> Direction:
    """Return the direction that the last distinctive word shows, unless another word casts doubt on it."""
    table = key_table()
    words = [word for word in key.scope if word not in table.words["neutral"] and word not in table.markers]
    words = [word for word in words if not word.isdecimal()]
    directions = directions_in(key)
    if len(directions) != 1 or not table.words["indirect"].isdisjoint(words):
        return ""
    (direction,) = directions
    return direction if words[-1] in table.words[direction] else ""
