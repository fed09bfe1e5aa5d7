"""Runs a sample of the series for ``max_outage``, and checks that the reference fills its queues."""

import pytest

from tests.reference.backlog_series import compare
from tests.reference.bridged import faults_of
from tests.reference.bridged_comparison import check, disagreements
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


def test_a_loss_at_the_usual_address_does_not_hide_an_unknown_at_the_standby():
    def kinds(max_messages):
        document = ship(120)
        document["brokers"] |= {"spare": {}, "hq": {}}
        document["routing"] |= {"product": "rabbitmq", "syntax": "mqtt", "guard": {"hops": 2}}
        document["links"][0] |= {"alternatives": {"shore": ["spare"]}, "returns": True}
        document["links"] += [
            {"id": "usual", "from": "shore", "to": "hq", "durable": True, "backlog": {"max_messages": max_messages}},
            {"id": "unsized", "from": "spare", "to": "hq", "durable": True},
        ]
        document["topics"]["log"]["subscribers"] = ["hq"]
        return {fault.kind for fault in faults_of(document)}

    assert kinds(119) == {"not-durable", "unknown-durability"}
    # The unknown is a second mistake, because it remains once the first is repaired.
    assert kinds(120) == {"unknown-durability"}


@pytest.mark.parametrize(("returns", "kind"), [(True, "not-durable"), (False, "loss")])
def test_a_standby_that_leads_nowhere_is_one_fault(returns, kind):
    document = ship(120)
    document["brokers"]["spare"] = {}
    document["routing"] |= {"product": "rabbitmq", "syntax": "mqtt"}
    document["links"][0] |= {"alternatives": {"shore": ["spare"]}, "returns": returns}
    assert {fault.kind for fault in faults_of(document)} == {kind}
    assert disagreements(document, check(document)) == []


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(30))
@pytest.mark.sample(10)
def test_check_agrees_with_the_reference(seed):
    _, _, lines = compare(seed)
    assert lines == []
