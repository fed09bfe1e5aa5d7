"""Turns the ``topics`` of a link into the bindings that select its messages.

The first matching filter applies, whereas an exchange uses every matching binding. So ``[{filter: "sales.test.#",
deny: true}, "sales.#"]`` becomes the key ``#`` of the exchange ``sales``, with ``test.#`` as an exception.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from momlint.model.network.topics import EVERYTHING, Words, covered, has_wildcard, may_meet
from momlint.model.topology.exchanges import DEFAULT_EXCHANGE, Address, Exchanges, renamed
from momlint.model.topology.resolved import LinkFilter


class Destination(NamedTuple):
    """Where a link publishes. Without an `exchange` or a `key`, a message keeps its own."""

    exchange: str | None = None
    key: Words | None = None

    @property
    def parts(self) -> list[str]:
        """Return its exchange and its routing key, as far as it has them."""
        exchange = [] if self.exchange is None else [self.exchange]
        return exchange if self.key is None else [*exchange, ".".join(self.key)]


UNCHANGED: Final = Destination()


@dataclass(slots=True)
class Selection:
    """The messages of an exchange that match one of `keys`, or one of `gated_keys` and none of `exceptions`."""

    exchange: str
    keys: list[Words] = field(default_factory=list)
    gated_keys: list[Words] = field(default_factory=list)
    exceptions: list[Words] = field(default_factory=list)

    @property
    def is_whole(self) -> bool:
        """Return whether it has all messages of the exchange."""
        return EVERYTHING in self.keys


class Feed(NamedTuple):
    """The messages that a link sends to one destination: those of some exchanges, or those of one `queue`."""

    destination: Destination
    selections: tuple[Selection, ...] = ()
    queue: str | None = None


class Feeds(NamedTuple):
    """The feeds of a link. The other fields have the positions of the filters that no feed can follow."""

    feeds: tuple[Feed, ...]
    #: Those that change routing keys in a way that only another program could.
    rewriting: tuple[int, ...]
    #: Those whose exceptions would also block the messages of an earlier filter.
    interleaved: tuple[int, ...]


def feeds_of(filters: Sequence[LinkFilter], exchanges: Exchanges, *, is_shovel: bool) -> Feeds:
    """Return the feeds of a link with some filters. Raises `TooMany`."""
    # The keys that the earlier filters have taken from each exchange. A denied key has no destination.
    taken: dict[str, list[tuple[Words, Destination | None]]] = defaultdict(list)
    selections: dict[Destination, dict[str, Selection]] = defaultdict(dict)
    of_queues, rewriting, interleaved = [], [], []
    for position, entry in enumerate(filters):
        for address in exchanges.matching(entry.filter):
            earlier = taken[address.exchange]
            if covered(address.key, [key for key, _ in earlier]):
                continue
            destination = None if entry.deny else _destination(entry, address, is_shovel=is_shovel)
            exceptions = [key for key, other in earlier if other != destination and may_meet([key], [address.key])]
            earlier.append((address.key, destination))
            if destination is None:
                if not entry.deny:
                    rewriting.append(position)
            elif address.queue is not None:
                of_queues.append(Feed(destination, queue=address.queue))
            else:
                selection = selections[destination].setdefault(address.exchange, Selection(address.exchange))
                if not _add(selection, address.key, exceptions):
                    interleaved.append(position)
    of_exchanges = [Feed(destination, tuple(chosen.values())) for destination, chosen in selections.items()]
    return Feeds((*of_exchanges, *of_queues), tuple(dict.fromkeys(rewriting)), tuple(dict.fromkeys(interleaved)))


def _add(selection: Selection, key: Words, exceptions: Sequence[Words]) -> bool:
    """Add a key to a selection. Return False if its exceptions would block a part of an earlier gated key."""
    if not exceptions:
        selection.keys.append(key)
        return True
    new = [exception for exception in exceptions if exception not in selection.exceptions]
    is_harmless = not may_meet(new, selection.gated_keys)
    selection.gated_keys.append(key)
    selection.exceptions += new
    return is_harmless


def _destination(entry: LinkFilter, address: Address, *, is_shovel: bool) -> Destination | None:
    """Return where a filter sends the messages of an address, or None if the link cannot rename them so.

    Both kinds of link can publish to another exchange. Only a shovel can give all its messages one routing key.
    """
    target = renamed(entry, address)
    if target is None or (target.exchange == DEFAULT_EXCHANGE and target.queue is None):
        return None
    if target.key == address.key and DEFAULT_EXCHANGE not in (address.exchange, target.exchange):
        return UNCHANGED if target == address else Destination(target.exchange)
    if target == address:
        return Destination(*target)
    has_one_name = entry.to is not None or not has_wildcard(address.key)
    return Destination(*target) if is_shovel and has_one_name else None
