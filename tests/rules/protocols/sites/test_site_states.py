"""Tests that failover ends with one active broker, known to all, and no pending work on other brokers."""

from __future__ import annotations

from random import Random

import pytest

from tests.rules.protocols.sites import site_states
from tests.rules.protocols.sites.site_states import Site, View, back_again, search, start, walk
from tests.support.budget import SCALE


@pytest.mark.slow
@pytest.mark.parametrize(("brokers", "failures", "states"), [(2, 1, 500), (3, 1, 1_500)])
def test_site_converges(brokers: int, failures: int, states: int) -> None:
    """A broker crashes or stalls at any time, and two senders suspect it at any time."""
    wrong, looked_at = search(brokers, failures)
    assert wrong is None
    assert looked_at > states


def wrong_at_random(site: Site, failures: int, walks: int) -> list[str]:
    """Return the violations found in `walks` random runs."""
    random = Random(1)
    ends = [walk(site, failures, random) for _ in range(walks)]
    settled = [end for end in ends if end is not None]
    assert len(settled) > walks / 2
    return [what for end in settled for what in end]


@pytest.mark.slow
@pytest.mark.parametrize(("brokers", "failures"), [(3, 2), (4, 3)])
def test_successors_may_fail_as_well(brokers: int, failures: int) -> None:
    """The state space is too large to search, so this test uses random runs."""
    assert wrong_at_random(start(brokers), failures, 60 * SCALE) == []
    assert wrong_at_random(back_again(brokers), failures, 60 * SCALE) == []


@pytest.mark.slow
def test_recovered_broker_as_first_standby_causes_split_brain(monkeypatch: pytest.MonkeyPatch) -> None:
    """Senders with different views would warn different standbys, and both would take over."""

    def first(view: View) -> int | None:
        return view.states.index("standby") if "standby" in view.states else None

    monkeypatch.setattr(View, "first_standby", first)
    assert "2 brokers are active" in wrong_at_random(back_again(3), 2, 200)


@pytest.mark.slow
def test_state_reduction_hides_no_violation() -> None:
    """The search gives the same result without dropping stale messages or merging senders."""
    wrong, looked_at = search(2, 1, tidy=lambda site: site)
    assert wrong is None
    assert looked_at > 10_000
    before, _ = search(2, 1)
    assert before is None


@pytest.mark.slow
def test_unprobed_earlier_suspect_is_detected(monkeypatch: pytest.MonkeyPatch) -> None:
    """The check fails if a new active broker probes only its direct predecessor."""
    take_over = site_states._take_over

    def forget(site: Site, successor: int) -> Site:
        active = site.views[successor].active
        after = take_over(site, successor)
        probing = frozenset(pair for pair in after.probing if pair == (successor, active) or pair in site.probing)
        probes = {
            message for message in after.messages - site.messages if message.kind == "probe" and message.to != active
        }
        return after._replace(probing=probing, messages=after.messages - probes)

    monkeypatch.setattr(site_states, "_take_over", forget)
    assert "0 is suspected for the others" in wrong_at_random(start(3), 2, 60)


def test_missing_announcement_is_detected(monkeypatch: pytest.MonkeyPatch) -> None:
    """The check fails if the new active broker does not announce the failover."""
    monkeypatch.setattr(site_states, "_announce", lambda site, broker: site)
    wrong, _ = search(2, 1)
    assert wrong is not None


@pytest.mark.slow
def test_undiscarded_work_is_detected(monkeypatch: pytest.MonkeyPatch) -> None:
    """The check fails if a replaced broker keeps its pending work."""
    believe = site_states._believe

    def keep(site: Site, broker: int, view: View) -> Site:
        return believe(site, broker, view)._replace(pending=site.pending)

    monkeypatch.setattr(site_states, "_believe", keep)
    wrong, _ = search(2, 1)
    assert wrong is not None
    assert wrong.what == "a broker that is not active has something pending"
