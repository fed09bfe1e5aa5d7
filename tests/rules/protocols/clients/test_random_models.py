"""Tests on random models that the search, the oracle, the replay and the proof checker agree.

The oracle follows the language reference and visits every configuration of one to four clients.
"""

from __future__ import annotations

import pytest

from momlint.rules.protocols.clients import queries
from momlint.rules.protocols.clients.certificate import violation
from momlint.rules.protocols.clients.model import ClientQuery
from momlint.rules.protocols.clients.queries import decide, invariant_of
from momlint.rules.protocols.clients.replay import ClientReplay
from momlint.solvers.sessions import SolverLimits
from tests.rules.protocols.clients.generator import model
from tests.rules.protocols.clients.oracle import Oracle, TooMany
from tests.rules.protocols.clients.reading import form_of
from tests.support.budget import seeds

MAX_CLIENTS = 4
#: The oracle's configuration limit for each number of clients.
MOST = 3_000


def by_oracle(oracle: Oracle) -> tuple[tuple[int, int] | None, int]:
    """Return the smallest violation as (clients, steps) or None, and the largest client count searched."""
    looked_at = 0
    for clients in range(1, MAX_CLIENTS + 1):
        try:
            steps = oracle.shortest(oracle.properties[0], clients, MOST)
        except TooMany:
            break
        if steps is not None:
            return (clients, steps), clients
        looked_at = clients
    return None, looked_at


@pytest.mark.slow
def test_backward_search_leads_to_shortest_traces(monkeypatch: pytest.MonkeyPatch) -> None:
    """With the initial forward search disabled, the cubes alone determine the client count and guide the trace."""
    monkeypatch.setattr(queries, "_FEW", 0)
    for seed in seeds(12, first=20_000):
        text = model(seed)
        form = form_of(text)
        answer = decide(form, ClientQuery(form.properties[0].never))
        wrong, known = by_oracle(Oracle(text))
        if answer.trace is None:
            assert answer.holds, seed
            assert wrong is None, seed
        else:
            found = len(answer.trace.roles), len(answer.trace.moves)
            assert found == wrong if wrong is not None else found[0] > known, seed


@pytest.mark.slow
def test_all_agree() -> None:
    for seed in seeds(12):
        text = model(seed)
        form = form_of(text)
        never = form.properties[0].never
        answer = decide(form, ClientQuery(never))
        assert answer.reason is None, seed
        wrong, known = by_oracle(Oracle(text))
        if answer.trace is None:
            assert wrong is None, seed
            invariant = invariant_of(answer)
            assert answer.model is not None
            assert invariant is not None, seed
            assert violation(answer.model, invariant, SolverLimits(10**9)) is None, seed
            continue
        found = len(answer.trace.roles), len(answer.trace.moves)
        assert found == wrong if wrong is not None else found[0] > known, seed
        run = ClientReplay(form, answer.trace.roles)
        for move in answer.trace.moves:
            assert not run.violates(never), seed
            run.do(move)
        assert run.violates(never), seed
