"""Tests parsing failure scripts, including the line and column of each error."""

from __future__ import annotations

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from momlint.tools.simulation.scripts import FailingElement, read_faults
from tests.support.budget import SCALE

ELEMENTS = {
    "1--2": FailingElement(True, 0),
    "2--1": FailingElement(True, 0),
    "2--3": FailingElement(True, 1),
    "4": FailingElement(False, 3),
}


def test_faults_are_in_order_of_time() -> None:
    text = "# two\nat 100 heal 2--1\n\nat 50.5 fail 1--2 # first\r\nat 50.5 fail 4\n"
    faults, problems = read_faults(text, ELEMENTS)
    assert problems == ()
    assert [(fault.at, fault.fails, fault.element, fault.name, fault.line) for fault in faults] == [
        (50.5, True, FailingElement(True, 0), "1--2", 4),
        (50.5, True, FailingElement(False, 3), "4", 5),
        (100.0, False, FailingElement(True, 0), "2--1", 2),
    ]


@pytest.mark.parametrize(
    ("line", "columns", "message"),
    [
        ("At 5 fail 1--2", (1, 3), "a line must begin with `at`, not `At`"),
        ("at 5 fail", (6, 10), "the line ends after `fail`"),
        ("at -5 fail 1--2", (4, 6), "`at` takes a time, 0 or more, not `-5`"),
        ("at 1e3 fail 1--2", (4, 7), "`at` takes a time, 0 or more, not `1e3`"),
        ("at 9999999999 fail 1--2", (4, 14), "`at` takes a time, 0 or more, not `9999999999`"),
        ("at 5 break 1--2", (6, 11), "expected `fail` or `heal`, not `break`"),
        ("at 5 fail 1--3", (11, 15), "there is no link or broker `1--3`; did you mean `1--2`?"),
        ("at 5 fail 1--2 now", (16, 19), "unexpected extra word `now`"),
        ("at 5 heal 1--2", (11, 15), "`1--2` has not failed at 5"),
    ],
)
def test_invalid_line(line: str, columns: tuple[int, int], message: str) -> None:
    (problem,) = read_faults(f"\n  {line}\n", ELEMENTS).problems
    assert problem.message == message
    assert [tuple(place) for place in problem.span] == [(2, columns[0] + 2), (2, columns[1] + 2)]


def test_failed_element_cannot_fail_again() -> None:
    """The error points to the later line, even if it uses the link's other name."""
    (problem,) = read_faults("at 5 fail 1--2\nat 9 fail 2--1\n", ELEMENTS).problems
    assert (problem.span.start.line, problem.message) == (2, "`2--1` has failed already at 9")


@settings(max_examples=30 * SCALE)
@given(st.one_of(st.text(), st.lists(st.sampled_from(["at", "5", "fail", "heal", "4", "#", "\n"])).map(" ".join)))
def test_arbitrary_text_gives_incidents_or_problems(text: str) -> None:
    script = read_faults(text, ELEMENTS)
    nonempty = [
        line for line in text.replace("\r", "\n").split("\n") if line.split() and not line.split()[0].startswith("#")
    ]
    # Each line gives an incident or a problem, or both if its timing is inconsistent.
    assert max(len(script.faults), len(script.problems)) <= len(nonempty) <= len(script.faults) + len(script.problems)
