"""Reports a required delivery whose publisher cannot publish the topics (MOM803)."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.model.network.network import Network


def find(network: Network) -> Iterator[Problem]:
    """Yield one problem for each key of ``topics`` and each setting that refuses it."""
    if not (publications := network.peers.manifest.publications):
        return
    from momlint.model.network.publishing import ReservedTopics

    refused = ReservedTopics(network.peers)
    refusals = ((key, *refusal) for name, key in publications for refusal in refused.of(name, key))
    for key, broker, (at, reason) in dict.fromkeys(refusals):
        message = phrase("publisher-refused", key=key, why=reason)
        help_ = "require the topics that the clients publish, or let clients publish here"
        yield Problem("MOM803", at.span, message, help_, file=broker.file_of(at), label="closed to publishers")
