"""Detects selectors, so that a topology without any imports no expander, and names that were meant as ranges."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, Any

from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place
from momlint.model.topology.sections.failures import selects_among
from momlint.model.topology.sections.field_types import is_table
from momlint.model.topology.sections.selector_text import has_selector_syntax
from momlint.model.topology.spellings import SCENARIO_KEYS
from momlint.model.topology.takeover import ROLES, target_names
from momlint.model.topology.validation.validate import Path, ValidatedDocument

if TYPE_CHECKING:
    from momlint.model.topology.model import LinkEntry, TopologyFile

_BACKLOG_OVERRIDE = frozenset({"source", "target", "backlog", "for_each", "where", "group_by"})
#: The ranges of shells and of Ansible inventories.
_FOREIGN_RANGE = re.compile(r"\{(\d+)\.\.(\d+)\}|\[(\d+):(\d+)\]")


def has_selectors(model: TopologyFile) -> bool:
    """Return whether a document may have something for `selecting` to expand."""
    for topic in filter(None, (model.topics or {}).values()):
        if topic.for_each or topic.excepted or topic.min_matches or selects_among(topic.tolerate):
            return True
        for items in (topic.publishers, topic.subscribers, topic.never, topic.never_others):
            if any(isinstance(item, str) and "{" in item for item in items or ()):
                return True
    if any(link.for_each or is_backlog_override(link) for link in model.links or ()):
        return True
    return any(map(has_selector_syntax, references(model)))


def is_backlog_override(link: LinkEntry) -> bool:
    """Return whether a one-way entry states nothing but its ``backlog``, so that it may belong to a two-way link."""
    return link.backlog is not None and link.model_fields_set <= _BACKLOG_OVERRIDE


def entries_with_tables(checked: ValidatedDocument) -> Iterator[tuple[Path, Any]]:
    """Yield the path and model of each broker, link and topic whose ``for_each`` is a table."""
    model = checked.model
    if model is None:
        return
    for name, broker in (model.brokers or {}).items():
        if broker and broker.for_each:
            yield ("brokers", name), broker
    links = model.links or ()
    for index, link in zip(checked.kept.get(("links",), range(len(links))), links, strict=False):
        if link.for_each:
            yield ("links", index), link
    for name, topic in (model.topics or {}).items():
        if topic and topic.for_each and is_table(topic.for_each):
            yield ("topics", name), topic


def keys_without_table(checked: ValidatedDocument, number: int) -> Iterator[Draft]:
    """Report each ``where`` and ``group_by`` in an entry whose ``for_each`` is not a table."""
    model = checked.model
    assert model is not None
    links = model.links or ()
    sections: dict[str, Iterable[tuple[str | int, Any]]] = {
        "brokers": (model.brokers or {}).items(),
        "links": zip(checked.kept.get(("links",), range(len(links))), links, strict=False),
        "topics": (model.topics or {}).items(),
    }
    for section, entries in sections.items():
        for name, entry in entries:
            if entry is None or not (entry.where or (section == "links" and entry.group_by)):
                continue
            has_table = entry.for_each and (section != "topics" or is_table(entry.for_each))
            if not has_table and section not in checked.lost:
                key = "where" if entry.where else "group_by"
                help_ = f"add a table such as `for_each: topics.csv`, or remove `{key}`"
                place = Place(number, (section, name, key), "key")
                yield Draft("MOM102", place, phrase("key-without-table", key=key), help_)


def references(model: TopologyFile) -> Iterator[str]:
    """Yield the names and selectors outside ``topics``."""
    for link in model.links or ():
        yield from link.between or (link.source, link.target)
        for end, targets in (link.alternatives or {}).items():
            yield from (end, *targets)
    for broker in filter(None, (model.brokers or {}).values()):
        yield from broker.neighbours or ()
    for section in (model.groups, *(getattr(model.failures, key, None) for key in SCENARIO_KEYS)):
        for items in (section or {}).values():
            yield from items or ()
    for key, entry in ((model.failures and model.failures.takeover) or {}).items():
        yield from (key, *target_names(entry, *ROLES))
    if model.failures is not None:
        yield from model.failures.unprotected or ()
        for _, case in model.failures.tolerated_cases():
            yield from target_names(case.among or [])


def ranges_in_names(model: TopologyFile, number: int) -> Iterator[Draft]:
    """Warn of each broker with a name such as ``store-{001..200}``, which is one broker."""
    for name in model.brokers or ():
        ranges = list(_FOREIGN_RANGE.finditer(name))
        if not ranges:
            continue
        key, variables = name, []
        for position, found in enumerate(ranges, 1):
            variable = "n" if len(ranges) == 1 else f"n{position}"
            key = key.replace(found[0], f"{{{variable}}}", 1)
            variables.append(f"{variable}: {'..'.join(filter(None, found.groups()))}")
        help_ = f'write `"{key}": {{for_each: {{{", ".join(variables)}}}}}` under `brokers:`'
        place = Place(number, ("brokers", name), "key")
        yield Draft("MOM102", place, phrase("range-in-name", name=name), help_, warned=True)
