"""Describes where the JetStream streams of a design listen.

An *origin* is a stream that listens to a subject. A supercluster has at most one for each subject, and the servers
refuse a second. A *source* is a stream that copies another over a ``durable`` link, and listens to no subject.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final, NamedTuple

#: The servers refuse a replicated stream whose subject overlaps one of these.
API_SUBJECTS: Final = ("$JS.>", "$JSC.>", "$NRG.>", "$SYS.>")


class Origin(NamedTuple):
    """The origin in one supercluster. It may lie at any one of `brokers`, and a proof must hold for each."""

    brokers: tuple[str, ...]
    #: The key of the entry of ``topics`` that states its ``replicas``.
    entry: str
    #: The key of the entry whose ``placement`` decides its cluster, if there is one.
    placed_by: str = ""


@dataclass(frozen=True, eq=False)
class StoredSubject:
    """A subject with its origins. All entries whose subjects overlap share one record."""

    subject: str
    origins: tuple[Origin, ...]


def covering_subject(first: str, second: str) -> str:
    """Return the narrowest subject that contains two overlapping ones, such as ``q.*.*`` for ``q.*.eu``, ``q.a.*``."""
    tokens: list[str] = []
    for token, other in zip(first.split("."), second.split("."), strict=False):
        if ">" in (token, other):
            return ".".join([*tokens, ">"])
        tokens.append(token if token == other else "*")
    return ".".join(tokens)
