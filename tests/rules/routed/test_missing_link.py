"""Test that the path in a MOM304 finding matches the direction in its message."""

from momlint.findings.wording import released
from tests.rules.routed.random_graphs import check

#: Brokers b and c route to each other, but only a is linked to both. The route at b comes first.
TOPOLOGY = """\
momlint: 1
brokers: {a: , c: , b: }
links: [{between: [a, b]}, {between: [a, c]}]
routing:
  tables:
    b: {c: [c]}
    c: {b: [b]}
"""
B_TO_C = "broker `b` sends to `c`, but no link joins them"


def test_path_stops_at_the_reported_broker() -> None:
    (finding,) = check(TOPOLOGY)
    assert finding.message == B_TO_C
    assert (finding.witness.walk, finding.witness.destination) == (("b",), "c")
    assert finding.affected.pairs == 2


def test_message_names_both_directions_if_only_the_reverse_is_used() -> None:
    (finding,) = check(TOPOLOGY + "topics: {t: {publishers: [c], subscribers: [b]}}\n")
    assert finding.message == "brokers `b` and `c` send to each other, but no link joins them"
    assert (finding.witness.walk, finding.witness.destination) == (("c",), "b")
    assert finding.data == {"broker": "b", "via": "c", "rows": 2}
    assert released("MOM304", finding.phrase).message == B_TO_C
