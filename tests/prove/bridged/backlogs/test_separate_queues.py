"""The traffic of one queue says nothing about another."""

import pytest

from tests.prove.bridged.backlogs.designs import checked, design, timed

LIMITED = "{from: a, to: b, durable: true, backlog: {max_messages: 100}}"
OTHER = "{from: c, to: d, durable: true, backlog: {max_messages: 100}}"


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("ends", "is_proved"), [("publishers: [c], subscribers: [d]", True), ("publishers: [a], subscribers: [b]", False)]
)
@pytest.mark.parametrize("step", [1, -1])
def test_traffic_without_a_rate_leaves_open_only_the_queues_that_it_enters(ends, is_proved, step):
    topics = [timed(), f"noise: {{{ends}}}"]
    report = checked(design([LIMITED, OTHER][::step], topics[::step], "[a, b, c, d]"))
    assert (report.verdict.status == "proved") is is_proved


def test_an_overflow_has_the_path_to_its_queue():
    links = ["{from: a, to: b, durable: true, backlog: {max_messages: 100}}"]
    links += ["{from: b, to: c, durable: true, backlog: {max_messages: 99}}"]
    (finding,) = (found for found in checked(design(links, [timed(goal="c")])).findings if found.severity == "error")
    assert list(finding.witness.walk) == ["a", "b", "c"]
