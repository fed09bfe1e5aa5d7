"""Test MOM407 and ``--explain-transients`` on worked examples."""

from __future__ import annotations

import pytest

from momlint.checking import Options, lint_bytes, merge
from momlint.prove.routed import table_scans
from momlint.rules.routed import recovery
from momlint.rules.routed.recovery import find_mixed_scenario_loop
from momlint.rules.routed.reports import explain_transients
from tests.rules.routed.timed_topologies import context_of


def ring(colours: str, size: int = 4) -> str:
    links = ", ".join(f"{{between: [{at}, {at % size + 1}]}}" for at in range(1, size + 1))
    brokers = ", ".join(f"{at}: " for at in range(1, size + 1))
    return f"momlint: 1\nbrokers: {{{brokers}}}\nlinks: [{links}]\nfailures:\n  colours: {colours}\n"


def test_ring_of_four() -> None:
    """Normal, towards 1: 2 → 1, 3 → 2 (the lower of two equal next hops), 4 → 1; without 1--2: 2 → 3 → 4 → 1.

    So 2 may send to 3, which still sends to 2. Towards 2: 4 → 1 → 2 normally, 1 → 4 → 3 → 2 without the link.
    """
    (draft,) = find_mixed_scenario_loop(context_of(ring("{a: [], b: [1--2]}")))
    assert draft.witness is not None
    assert (draft.witness.colour, draft.witness.destination, draft.witness.walk) == ("b", "1", ("2", "3", "2"))
    assert [related.message for related in draft.related] == [
        "scenario `b`: 2 → 3 → 2, for `1`, and 1 other destination"
    ]
    assert list(explain_transients(context_of(ring("{a: [], b: [1--2]}")))) == [
        "scenario b (1--2 failed): loops are possible for 2 destinations",
        "  towards 1: 2 → 3 → 2",
        "  towards 2: 1 → 4 → 1",
        "  order without loops: 4 → 1 → 3 → 2; back to normal: 2 → 3 → 1 → 4; others switch any time",
    ]


def test_one_note_for_many_colours() -> None:
    """A ring of 24 with a colour for every link: each has loops; twenty are shown, all are counted."""
    colours = ", ".join(f"c{at}: [{at}--{at % 24 + 1}]" for at in range(1, 25))
    (draft,) = find_mixed_scenario_loop(context_of(ring(f"{{ok: [], {colours}}}", 24)))
    assert len(draft.related) == recovery.SHOWN_LOOPS
    assert draft.label.startswith("loops are possible in 24 of 25 failure scenarios")
    assert draft.data["colours"] == 24


def test_single_colour_has_no_transient_loops() -> None:
    assert list(find_mixed_scenario_loop(context_of(ring("{a: []}")))) == []
    assert list(explain_transients(context_of(ring("{a: []}")))) == [
        "no loop is possible while brokers change between 1 scenario"
    ]
    bare = "momlint: 1\nbrokers: {1: , 2: }\nlinks: [{between: [1, 2]}]\n"
    assert list(explain_transients(context_of(bare))) == [
        "no failure scenarios are declared, so brokers never switch tables"
    ]


CONFLICT = """\
momlint: 1
brokers: {1: , 2: , 3: , 4: }
links:
  - {between: [1, 2]}
  - {between: [1, 3]}
  - {between: [2, 3]}
  - {between: [1, 4]}
  - {between: [2, 4]}
  - {between: [3, 4]}
failures:
  colours: {normal: [], other: [3--4]}
  recovery:
    1:
      - {to: 2, via: 2, colours: [normal, other]}
      - {to: 3, via: 3, colours: [normal]}
      - {to: 3, via: 2, colours: [other]}
      - {to: 4, via: 2, colours: [normal]}
      - {to: 4, via: 4, colours: [other]}
    2:
      - {to: 1, via: 1, colours: [normal, other]}
      - {to: 3, via: 1, colours: [normal]}
      - {to: 3, via: 3, colours: [other]}
      - {to: 4, via: 4, colours: [normal]}
      - {to: 4, via: 1, colours: [other]}
"""


def test_conflicting_constraints_leave_no_update_order() -> None:
    """Destination 3 needs broker 2 to switch before broker 1, and destination 4 needs the opposite."""
    lines = list(explain_transients(context_of(CONFLICT)))
    assert lines == [
        "scenario other (3--4 failed): loops are possible for 2 destinations",
        "  towards 3: 1 → 2 → 1",
        "  towards 4: 1 → 2 → 1",
        "  order without loops: none: 1 must change before 2 (towards 4), 2 must change before 1 (towards 3)",
    ]


def test_loop_occurs_only_when_returning_to_normal() -> None:
    """Normal 1 → 2 → 4; without 1--2, 1 → 4 and 2 → 3 → 1: the loop 1 → 2 → 3 → 1 needs the link that has failed."""
    text = """\
momlint: 1
brokers: {1: , 2: , 3: , 4: }
links: [{between: [1, 2]}, {between: [2, 4]}, {between: [2, 3]}, {between: [3, 1]}, {between: [1, 4]}]
failures:
  colours: {normal: [], cut: [1--2]}
  recovery:
    1: [{to: 4, via: 2, colours: [normal]}, {to: 4, via: 4, colours: [cut]}]
    2: [{to: 4, via: 4, colours: [normal]}, {to: 4, via: 3, colours: [cut]}]
    3: [{to: 4, via: 1, colours: [normal, cut]}]
"""
    assert list(explain_transients(context_of(text))) == [
        "scenario cut (1--2 failed): loops are possible for 1 destination",
        "  towards 4: 1 → 2 → 3 → 1 (only when returning to normal)",
        "  order without loops: 1 → 2; back to normal: 2 → 1; others switch any time",
    ]


def test_no_finding_without_a_normal_colour() -> None:
    text = CONFLICT.replace("{normal: [], other: [3--4]}", "{normal: [1--2], other: [3--4]}")
    assert list(find_mixed_scenario_loop(context_of(text))) == []
    assert list(explain_transients(context_of(text))) == [
        "unknown: part of the topology could not be read, or no failure scenario covers normal operation"
    ]


def test_cycle_that_fails_replay_is_an_internal_error(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(table_scans, "closes", lambda *_: False)
    options = Options(select=("MOM407", "MOM902"), sections=("transients",))
    report = merge([lint_bytes(ring("{a: [], b: [1--2]}").encode(), "x.yaml", options)], options)
    assert {finding.code for finding in report.findings} == {"MOM902"}


def test_ignored_rule_does_not_run(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(recovery, "loops_of", lambda *_: pytest.fail("looked for loops"))
    options = Options(ignore=("MOM407",))
    lint_bytes(ring("{a: [], b: [1--2]}").encode(), "x.yaml", options)
