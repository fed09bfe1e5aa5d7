"""Finds the hops that a client in ``topics`` refers to.

``publishers``, ``subscribers`` and ``never`` name a client as ``{client: NAME}``. `with_client_items` reads the plain
name of a client in the same way.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator
from dataclasses import replace
from types import SimpleNamespace
from typing import TYPE_CHECKING, NamedTuple, TypeGuard, get_args

from momlint.base.globs import matching_names
from momlint.findings.verdict import ClientRole
from momlint.model.facts.clients import ClientHop
from momlint.model.topology.validation.validate import ValidatedDocument, changed

if TYPE_CHECKING:
    from momlint.model.topology.model import ClientEndEntry, QueueSubscriberEntry, TopicEntry


class RequirementEnd(NamedTuple):
    """The name or pattern of a broker, and the queue or client there that an item names."""

    broker: str
    queue: str = ""
    client: str = ""


def is_client(item: object) -> TypeGuard[ClientEndEntry]:
    """Return whether an item of ``publishers``, ``subscribers`` or ``never`` names a client."""
    return hasattr(item, "client")


def is_queue(item: object) -> TypeGuard[QueueSubscriberEntry]:
    """Return whether an item of ``subscribers`` names a queue of a broker, without a client."""
    return not (isinstance(item, str) or is_client(item))


def client_items(topic: TopicEntry) -> Iterator[ClientEndEntry]:
    """Yield the items of an entry that name clients."""
    items = (*(topic.publishers or ()), *(topic.subscribers or ()), *(topic.never or ()), *(topic.never_others or ()))
    return (item for item in items if is_client(item))


def named_queues(hop: ClientHop) -> list[str]:
    """Return the declared queues that a subscriber's settings name, unless it may bind a queue of its own instead."""
    names = [name for name in hop.names if name.kind in ("queue", "exchange") and name.direction != "writes"]
    if any(name.inlet is None or name.inlet.unknown or name.inlet.declared_instead is not None for name in names):
        return []
    return [*dict.fromkeys(name.name for name in names if name.name)]


class HopIndex:
    """The hops of each client, by its name."""

    def __init__(self, hops: Iterable[ClientHop]) -> None:
        self.by_name: dict[str, list[ClientHop]] = defaultdict(list)
        for hop in hops:
            self.by_name[hop.client].append(hop)

    def names(self, pattern: str) -> list[str]:
        """Return the clients that a name or a pattern with ``*`` matches. A pattern matches no observer."""
        matching = matching_names(pattern, self.by_name)
        return [name for name in matching if name == pattern or not self.by_name[name][0].is_observer]

    def placed(self, name: str, broker: str | None) -> list[ClientHop]:
        """Return the hops of a client whose broker is known. `broker` selects those at one node."""
        return [hop for hop in self.by_name[name] if hop.node and broker in (None, hop.node)]

    def hops(self, item: ClientEndEntry) -> Iterator[ClientHop]:
        """Yield the hops of all clients that an item names, if their brokers are known."""
        for name in self.names(item.client):
            yield from self.placed(name, getattr(item, "broker", None))

    def ends(self, items: Iterable[str | QueueSubscriberEntry | ClientEndEntry] | None) -> Iterator[RequirementEnd]:
        """Yield what the items of a list stand for. A client of which no broker is known yields nothing."""
        for item in items or ():
            if isinstance(item, str):
                yield RequirementEnd(item)
            elif is_client(item):
                for hop in self.hops(item):
                    yield RequirementEnd(hop.node, next(iter(self.queues(item, hop)), ""), hop.client)
            elif is_queue(item):
                yield RequirementEnd(item.broker, item.queue)

    def queues(self, item: ClientEndEntry, hop: ClientHop) -> list[str]:
        """Return the queue that a subscriber's item states, or else those that its settings name."""
        stated = getattr(item, "queue", None)
        return [stated] if stated else named_queues(hop)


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
