"""Tests step reachability on random models against the oracle."""

from __future__ import annotations

import pytest

from momlint.rules.interface import Request
from momlint.rules.protocols.clients.model import ClientQuery
from momlint.rules.protocols.clients.queries import ClientQueries, decide
from tests.rules.protocols.clients.generator import model
from tests.rules.protocols.clients.oracle import Oracle, TooMany
from tests.rules.protocols.clients.reading import form_of
from tests.support.budget import seeds

BLOCK = 20
MOST = 4_000
#: An unsatisfiable formula makes the oracle visit every configuration.
NEVER = "not true"


@pytest.mark.slow
@pytest.mark.parametrize("block", seeds(1))
def test_step_reachability_matches_the_oracle(block: int) -> None:
    taken_by_more = 0
    for seed in range(30_000 + block * BLOCK, 30_000 + (block + 1) * BLOCK):
        text = model(seed)
        form, oracle = form_of(text), Oracle(text)
        whole = True
        for clients in (1, 2, 3):
            try:
                assert oracle.shortest([NEVER], clients, MOST) is None
            except TooMany:
                whole = False
        queries = ClientQueries(form, Request(lambda _: True))
        for number, role in enumerate(form.roles):
            for step in range(len(role.steps)):
                takes = queries.takes(number, step)
                assert takes is not None
                if (role.name, step) in oracle.taken:
                    assert takes, (seed, role.name, step)
                elif takes and whole:
                    trace = decide(form, ClientQuery(step=(number, step))).trace
                    assert trace is not None
                    assert len(trace.roles) > 3, (seed, role.name, step)
                    taken_by_more += 1
    assert taken_by_more < BLOCK
