"""Checks the conditions that every hop needs, such as a connection and a login, for all products.

The readers supply the facts in `momlint.model.network.hop_facts`. Each module here checks one condition and returns a
`ConditionOutcome`: met, broken, or assumed because the input does not show it. Start with `judge`, which groups the
outcomes by the broker, link or address that they concern.

- ``permission`` and ``accept`` are met if no setting restricts them, because brokers allow both by default.
- An outcome belongs to a broker, an address or a link, and not to a line. Brokers that share a file can differ in their
  mounts and networks.
- A fault that only one product can have stays in that product. Its rule names a ``condition``, so ``why`` lists it with
  the others.
- Products choose the wording of a refusal, because the advice needs their own setting names.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator

from momlint.findings import Problem
from momlint.findings.verdict import Standing
from momlint.model.network.broker import Broker
from momlint.model.network.hop_facts import Connection
from momlint.model.network.network import Network
from momlint.model.network.outcomes import ConditionOutcome, LinkTo, Outcomes, Subject
from momlint.readers.checks.hops.access import login_outcome
from momlint.readers.checks.hops.connecting import connect_outcome, unreachable_outcomes
from momlint.readers.checks.hops.remote import Remote, Remotes
from momlint.readers.checks.hops.starting import start_outcomes


def judge(network: Network) -> Outcomes:
    """Return the outcomes of all brokers, links and addresses."""
    outcomes: dict[Subject, list[ConditionOutcome]] = defaultdict(list)
    remotes = Remotes(network.peers)
    for broker in network.brokers.values():
        for subject, outcome in _broker_outcomes(broker, remotes):
            outcomes[subject].append(outcome)
    if any(network.all_links()):
        from momlint.readers.checks.hops.message_sizes import size_outcomes

        for subject, outcome in size_outcomes(network):
            outcomes[subject].append(outcome)
    return dict(outcomes)


def problems_of(outcomes: Outcomes) -> Iterator[Problem]:
    """Yield the problem of each broken condition, possibly more than once."""
    for subject_outcomes in outcomes.values():
        for outcome in subject_outcomes:
            if outcome.problem is not None:
                yield outcome.problem


def _broker_outcomes(broker: Broker, remotes: Remotes) -> Iterator[tuple[Subject, ConditionOutcome]]:
    """Yield the outcomes of one broker, each with its subject: the broker, or one of its links or addresses."""
    yield from start_outcomes(broker, remotes.peers)
    if broker.logins:
        from momlint.readers.checks.hops.access import permission_outcomes

        yield from permission_outcomes(broker, remotes)
    if broker.shares_nodes:
        from momlint.readers.checks.hops.sessions import session_outcomes

        yield from session_outcomes(broker, remotes)
    for connection in broker.connections:
        if connection.peer:
            for outcome in _connection_outcomes(broker, connection, remotes.learnt(broker, connection)):
                yield (broker.id, LinkTo(connection.at, connection.peer)), outcome
            continue
        subjects: list[Subject] = [(broker.id, at) for at in connection.links]
        if connection.address is not None:
            subjects.append((broker.id, connection.address))
        if connection.address is None or connection.at != connection.address.at or not connection.links:
            subjects.append((broker.id, connection.at))
        for outcome in _connection_outcomes(broker, connection, remotes.of(broker, connection.address)):
            for subject in subjects:
                yield subject, outcome
    # A product may record an address without the details of its connection.
    described = {connection.address for connection in broker.connections}
    for address in dict.fromkeys(broker.addresses()):
        if address not in described:
            bare = Connection(address.at, address, "")
            for outcome in _connection_outcomes(broker, bare, remotes.of(broker, address)):
                yield (broker.id, address), outcome


def _connection_outcomes(broker: Broker, connection: Connection, remote: Remote) -> list[ConditionOutcome]:
    """Check a connection. Only its first broken condition is reported, because it hides the later ones."""
    from momlint.readers.checks.hops.connecting import feature_outcomes

    if remote.broker is None:
        return unreachable_outcomes(broker, connection, remote)
    outcomes = [connect_outcome(broker, connection, remote), login_outcome(broker, connection, remote)]
    if connection.needs:
        outcomes += feature_outcomes(broker, connection, remote)
    is_reported = False
    for position, outcome in enumerate(outcomes):
        if outcome.standing is Standing.BROKEN:
            if is_reported:
                outcomes[position] = outcome._replace(problem=None)
            is_reported = True
    return outcomes
