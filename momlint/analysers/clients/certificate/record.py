"""Writes and verifies the certificate record of a `pubsub` section, which holds one invariant per property."""

from __future__ import annotations

import json
import reprlib
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from momlint.analysers.clients.certificate.check import violation
from momlint.analysers.clients.certificate.invariant import Excluded, Invariant
from momlint.analysers.clients.compiled import compile_question
from momlint.analysers.clients.states import ClientModelTooLarge, ClientQuery

if TYPE_CHECKING:
    from momlint.analysers.clients.form import ClientProperty, PubsubModel
    from momlint.analysers.solving.limits import SolverLimits


class InvalidClientProof(Exception):
    """A certificate record does not prove its claim. The message gives the reason."""


class ProvedProperty(NamedTuple):
    """A proved property's title and a description of its invariant."""

    title: str
    words: tuple[str, ...]


class Verified(NamedTuple):
    """The properties that a record proves. If `exact`, they hold only for the declared numbers of clients."""

    properties: tuple[ProvedProperty, ...]
    exact: bool


def record(head: Mapping[str, Any], proofs: Sequence[tuple[ClientProperty, Invariant, Sequence[str]]]) -> str:
    """Return a section's record as one JSON line. `head` names the files and `proofs` holds the invariants."""
    properties = [
        {
            "never": list(client_property.texts),
            "excluded": [[f"{entry.world:x}", *(f"{mask:x}" for mask in entry.clients)] for entry in invariant],
            "words": list(words),
        }
        for client_property, invariant, words in proofs
    ]
    return json.dumps({"discipline": "pubsub", **head, "properties": properties}, ensure_ascii=True)


def check_record(form: PubsubModel, data: Mapping[str, Any], limits: SolverLimits) -> Verified:
    """Verify a record against the clients.

    Raises `InvalidClientProof` if it is invalid, and `GaveUp` at a solver limit.
    """
    claimed = data.get("properties")
    if not isinstance(claimed, list) or len(claimed) != len(form.properties):
        raise InvalidClientProof("the certificate does not cover every property")
    shown = []
    for client_property, claim in zip(form.properties, claimed, strict=True):
        if not isinstance(claim, dict) or claim.get("never") != list(client_property.texts):
            raise InvalidClientProof(f"the certificate does not cover {client_property.title}")
        try:
            model = compile_question(form, ClientQuery(client_property.never))
        except ClientModelTooLarge as error:
            raise InvalidClientProof(f"{client_property.title}: {error}") from error
        invariant = _invariant(claim.get("excluded"), len(model.worlds), len(model.states))
        fault = violation(model, invariant, limits)
        if fault is not None:
            raise InvalidClientProof(f"{client_property.title}: the invariant is not a proof: {fault}")
        words = claim.get("words")
        if not isinstance(words, list) or not all(isinstance(sentence, str) for sentence in words):
            raise InvalidClientProof(f"{client_property.title}: the `words` field is missing or invalid")
        shown.append(ProvedProperty(client_property.title, tuple(words)))
    return Verified(tuple(shown), form.exact)


def _invariant(data: object, worlds: int, states: int) -> Invariant:
    """Parse an invariant written by `record`. Raises `InvalidClientProof` if it is malformed."""
    if not isinstance(data, list):
        raise InvalidClientProof("the `excluded` field is missing or invalid")
    entries = []
    for entry in data:
        if not isinstance(entry, list) or len(entry) < 2:
            raise InvalidClientProof(f"{reprlib.repr(entry)} excludes nothing")
        clients = tuple(_mask(text, states) for text in entry[1:])
        entries.append(Excluded(_mask(entry[0], worlds), clients))
    return tuple(entries)


def _mask(text: object, size: int) -> int:
    if not isinstance(text, str) or len(text) > size // 4 + 1:
        raise InvalidClientProof(f"{reprlib.repr(text)} is not a set of states")
    try:
        mask = int(text, 16)
    except ValueError:
        raise InvalidClientProof(f"{reprlib.repr(text)} is not a set of states") from None
    if not 0 <= mask < 1 << size:
        raise InvalidClientProof(f"{reprlib.repr(text)} contains unknown states")
    return mask
