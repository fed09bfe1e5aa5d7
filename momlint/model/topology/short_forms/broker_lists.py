"""Reads the ``neighbours``, ``publishes`` and ``subscribes`` of the brokers in all documents of a topology."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from momlint.findings import Place
from momlint.model.topology.short_forms.origins import Origins
from momlint.model.topology.validation.validate import ValidatedDocument
from momlint.source import Document, SequenceNode

#: The key of a broker that mirrors each key of a topic.
KEY_OF_ROLE: Final = {"publishers": "publishes", "subscribers": "subscribes"}


class BrokerList(NamedTuple):
    """One list of a broker. `items` has the places of each name, and `is_whole` is false if an item was invalid."""

    place: Place
    items: dict[str, list[Place]]
    is_whole: bool


def broker_lists(documents: Sequence[ValidatedDocument], key: str) -> dict[str, BrokerList]:
    """Return the list at `key` of each broker that has one."""
    lists: dict[str, BrokerList] = {}
    for number, checked in enumerate(documents):
        for broker, entry in ((checked.model and checked.model.brokers) or {}).items():
            names: list[str] | None = None if entry is None else getattr(entry, key)
            if names is None or broker in lists:
                continue
            path = ("brokers", broker, key)
            items: dict[str, list[Place]] = {}
            for index, name in zip(checked.kept.get(path, range(len(names))), names, strict=True):
                items.setdefault(name, []).append(Place(number, (*path, index)))
            lists[broker] = BrokerList(Place(number, path), items, is_whole=checked.is_whole(path))
    return lists


def broker_names(documents: Sequence[ValidatedDocument]) -> dict[str, None]:
    """Return the names of the declared brokers, in order."""
    return {name: None for checked in documents if checked.model for name in checked.model.brokers or ()}


def declare_section(checked: ValidatedDocument, section: str, item: Place, origins: Origins) -> None:
    """Mark a section as present in a document. If it is not written, locate it at the list that contains `item`."""
    assert checked.model is not None
    checked.model.model_fields_set.add(section)
    if section not in checked.order:
        checked.order[section] = checked.order["brokers"]
        origins.add(Place(item.document, (section,)), Place(item.document, item.path[:-1]))


def first_free_link(checked: ValidatedDocument, tree: Document) -> int:
    """Return an index that follows those of all links in a document, whether written, invalid or generated."""
    written = tree.find(("links",))
    count = len(written.items) if isinstance(written, SequenceNode) else 0
    return max(count, max(checked.kept.get(("links",), ()), default=-1) + 1)
