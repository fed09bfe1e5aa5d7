"""Runs a sample of the series for ``max_outage``, and checks that the reference fills its queues."""

import pytest

from tests.reference.backlog_series import compare
from tests.reference.bridged import faults_of
from tests.support.budget import seeds


def ship(max_messages):
    return {
        "momlint": 1,
        "brokers": {"ship": {}, "shore": {}},
        "routing": {"product": "mosquitto", "guard": {"split_horizon": "connection"}},
        "links": [
            {"id": "up", "from": "ship", "to": "shore", "durable": True, "backlog": {"max_messages": max_messages}}
        ],
        "topics": {
            "log": {
                "publishers": ["ship"],
                "subscribers": ["shore"],
                "durable": True,
                "max_outage": "1h",
                "rate": "2/min",
            }
        },
    }


def test_the_reference_loses_the_message_that_does_not_fit():
    assert [*faults_of(ship(120))] == []
    assert [fault.kind for fault in faults_of(ship(119))] == ["not-durable"]


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(30))
def test_check_agrees_with_the_reference(seed):
    _, _, disagreements = compare(seed)
    assert disagreements == []
