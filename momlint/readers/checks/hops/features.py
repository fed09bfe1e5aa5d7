"""Checks what a connection needs from the broker that it reaches, such as a plugin or a protocol version."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.findings.verdict import Standing
from momlint.model.network.broker import Broker
from momlint.model.network.hop_facts import Connection
from momlint.model.network.outcomes import ConditionOutcome
from momlint.readers.checks.hops.remote import Remote, refusal


def feature_outcomes(broker: Broker, connection: Connection, remote: Remote) -> Iterator[ConditionOutcome]:
    """Yield an outcome for each need that the known broker `remote` may not meet."""
    assert remote.broker is not None
    for need in connection.needs:
        feature = remote.listener.features.get(need.name) if remote.listener else None
        feature = feature or remote.broker.features.get(need.name)
        if feature is None or feature.is_offered is None:
            reason = f"the input does not show whether `{remote.name}` offers {need.name}"
            yield ConditionOutcome(need.condition, Standing.ASSUMED, reason)
        elif not feature.is_offered:
            yield refusal(
                broker,
                at=need.at or connection.at,
                remote=remote,
                condition=need.condition,
                wording=need.wording,
                cause=feature.at,
            )
