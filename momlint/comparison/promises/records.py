"""Defines the record of a weaker promise."""

from __future__ import annotations

from typing import Final, NamedTuple

from momlint.findings import Place, Span
from momlint.findings.change_records import PromiseKind
from momlint.model.topology import LoadedTopology

#: The remedy of a promise that has no instruction of its own.
RESTORE: Final = "restore it"


class EntrySpan(NamedTuple):
    """A written entry. It is in the old version if the new one has none for it."""

    file: str
    span: Span
    is_old: bool = False


class AllowedRoutes(NamedTuple):
    """The routes of a topic or filter that ``never`` no longer forbids, by the names of brokers and clients."""

    filter: str
    is_filter: bool
    sources: tuple[str, ...]
    dests: tuple[str, ...]


class Weakening(NamedTuple):
    """One promise that is weaker or gone.

    `subject` tells it from the others of its kind, even if the message differs. `size` counts what is lost.
    """

    kind: PromiseKind
    message: str
    location: EntrySpan
    subject: str = ""
    size: int = 1
    #: The instruction that keeps the promise.
    remedy: str = RESTORE
    #: The routes that it no longer forbids, until `leaks` says that one of them delivers.
    allowed: tuple[AllowedRoutes, ...] = ()
    leaks: bool = False
    #: False if its file is gone, so that no comment can accept it.
    is_acceptable: bool = True


class LowerEntry(NamedTuple):
    """An entry of ``topics`` that no longer has to survive some `failures`.

    It `follows_file` if it has no ``tolerate`` of its own in either version.
    """

    key: str
    failures: list[str]
    follows_file: bool


def location_of(loaded: LoadedTopology, place: Place, *, is_old: bool = False) -> EntrySpan:
    """Return the key of the written entry at a place."""
    file, span, _ = loaded.locate_entry(place.key)
    return EntrySpan(file, span, is_old)
