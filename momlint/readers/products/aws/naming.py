"""Decides what reports call each AWS resource: a noun such as "log group", and its name in AWS if that is known."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from typing import Final

from momlint.base.nouns import Noun
from momlint.readers.products.aws.model import Entity, Kind
from momlint.source.node_names import NodeNames, NodeNaming

#: The singular and plural noun of each kind, in the order in which reports count them.
_WORDS: Final[dict[Kind, tuple[str, str]]] = {
    "topic": ("topic", "topics"),
    "queue": ("queue", "queues"),
    "bus": ("bus", "buses"),
    "function": ("function", "functions"),
    "rule": ("rule", "rules"),
    "alarm": ("alarm", "alarms"),
    "bucket": ("bucket", "buckets"),
    "logs": ("log group", "log groups"),
    "service": ("service", "services"),
    "endpoint": ("endpoint", "endpoints"),
    "role": ("role", "roles"),
    "key": ("key", "keys"),
}
_NOUNS: Final = {kind: Noun(rank, *words) for rank, (kind, words) in enumerate(_WORDS.items(), 2)}
#: The address of an endpoint may be a secret, and AWS names no key or service.
_UNNAMED: Final[tuple[Kind, ...]] = ("endpoint", "key", "service")
#: A name without a symbol that is no ARN or URL. It may end in the qualifier of a function.
_KNOWN_NAME: Final = re.compile(r"[\w.@+=#/-]+(?::[\w-]+)?")


def names_of(ids: Mapping[Entity, str], entities: Iterable[Entity]) -> NodeNames:
    """Return the names of the nodes, which have `ids`, and of the rules, roles and keys that findings also mention."""
    others = (entity for entity in entities if entity.kind in ("rule", "role", "key") and entity not in ids)
    named = (*ids.items(), *((entity, entity.title) for entity in others))
    return NodeNames((id_, naming_of(entity)) for entity, id_ in named)


def naming_of(entity: Entity) -> NodeNaming:
    """Return what reports call an entity."""
    return NodeNaming(_NOUNS[entity.kind], _name_of(entity), tuple(entity.former_titles))


def _name_of(entity: Entity) -> str:
    if entity.is_derived:
        # Its label is the unknown value that its name depends on, and would look like the name itself.
        return f"depends-on:{entity.label.value}"
    return entity.name if entity.kind not in _UNNAMED and _KNOWN_NAME.fullmatch(entity.name) else ""
