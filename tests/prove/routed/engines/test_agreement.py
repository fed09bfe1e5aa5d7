"""Tests that the graph engine, the SMT engine and brute force agree on every pair in every colour."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from momlint.model.routed.overlay import Overlay
from momlint.model.routed.queries import RoutingQuery
from momlint.prove.routed.graph.engine import GraphEngine
from momlint.solvers.routed import SmtEngine
from tests.prove.routed.engines.answers import failing
from tests.support.budget import SCALE
from tests.support.oracles import Oracle
from tests.support.strategies import any_overlays, question


def by_oracle(overlay: Overlay, asked: RoutingQuery) -> list[int]:
    return Oracle(overlay).failing(asked)


@pytest.mark.slow
@settings(max_examples=220 * SCALE, deadline=None, suppress_health_check=list(HealthCheck))
@given(any_overlays(), st.sampled_from(["arrive", "connected"]), st.sets(st.integers(0, 11), max_size=4))
def test_engines_agree_with_brute_force(overlay: Overlay, kind: str, stubs: set[int]) -> None:
    """Networks have up to 12 brokers, with any mix of loops, black holes, missing routes and invalid next hops."""
    if kind == "connected" and stubs:
        # Connectivity ignores next hops, so they need not respect the non-transit brokers (see `Overlay`).
        overlay = replace(overlay, transit=~np.isin(np.arange(overlay.n), sorted(stubs)))
    asked = question(kind, overlay)  # type: ignore[arg-type]
    expected = by_oracle(overlay, asked)
    assert failing(GraphEngine().decide(overlay, asked)) == expected
    assert failing(SmtEngine().decide(overlay, asked)) == expected
