"""Reads the plain name of a client in ``publishers``, ``subscribers`` or ``never`` as ``{client: NAME}``."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace
from types import SimpleNamespace
from typing import TYPE_CHECKING, get_args

from momlint.findings.verdict import ClientRole
from momlint.model.topology.validation.validate import ValidatedDocument, changed

if TYPE_CHECKING:
    from momlint.model.topology.model import TopicEntry


def with_client_items(checked: ValidatedDocument, clients: Collection[str]) -> ValidatedDocument:
    """Return a document with an item for each plain name among `clients`, which must hold no name of a broker."""
    if not (clients and checked.model and checked.model.topics):
        return checked
    topics = {key: entry and _entry_with_items(entry, clients) for key, entry in checked.model.topics.items()}
    return replace(checked, model=changed(checked.model, topics=topics))


def _entry_with_items(entry: TopicEntry, clients: Collection[str]) -> TopicEntry:
    lists = {}
    for role in (*get_args(ClientRole), "never_others"):
        if items := getattr(entry, role):
            # The namespace stands in for `ClientEndEntry`, whose module is slow to import.
            lists[role] = [
                SimpleNamespace(client=item) if isinstance(item, str) and item in clients else item for item in items
            ]
    return changed(entry, **lists)
