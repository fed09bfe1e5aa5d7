"""Test the text report."""

import dataclasses
import re

from momlint.findings import Affected, Finding, Related, Summary
from momlint.report.text import render
from tests.report.sample import BLACK_HOLE, ISOLATED, SINGLE_POINT, report, span

EXPECTED = """\
error[MOM303] black-hole: broker `4` sends `5` to `6`, and it ends there
  --> six.mom.yaml:13:7
   |
12 |     4:
13 |       6: [5, 6]
   |       ^^^^^^^^^ `6` is no nearer to `5`
   |
  ::: six.mom.yaml:3:36
   |
 3 | brokers: {1: , 2: , 3: , 4: , 5: , 6: }
   |                                    -- the message stops here
   |
   = path to 5: 1 → 2 → 4 → 6
   = affects: topic A; 1 source-destination pair
   = help: let broker 4 send it to 5
   = see: https://example.org/rules/MOM303/

Found 1 error in 1 file.
Checked 1 deployment: 6 brokers, 5 links.
Failed: 1 black hole.
"""


def test_the_full_report_of_the_six_broker_fault() -> None:
    assert render(report(BLACK_HOLE)) == EXPECTED


def test_the_same_report_gives_the_same_bytes() -> None:
    assert render(report(BLACK_HOLE, ISOLATED)) == render(report(ISOLATED, BLACK_HOLE))


def test_colour_does_not_change_the_text() -> None:
    plain = render(report(BLACK_HOLE, ISOLATED, SINGLE_POINT))
    painted = render(report(BLACK_HOLE, ISOLATED, SINGLE_POINT), colour=True)
    assert "\x1b" not in plain
    assert "\x1b[1;31merror[MOM303]\x1b[0m" in painted
    assert re.sub(r"\x1b\[[0-9;]*m", "", painted) == plain


def test_quiet_leaves_only_the_findings() -> None:
    quiet = render(report(BLACK_HOLE), quiet=True)
    assert quiet == EXPECTED.partition("\nFound")[0]
    assert render(report(), quiet=True) == ""


def test_many_related_locations_are_counted() -> None:
    many = dataclasses.replace(
        BLACK_HOLE, related=tuple(Related("six.mom.yaml", span(5, i, 5, 9), f"place {i}") for i in range(1, 9))
    )
    text = render(report(many))
    assert text.count(":::") == 5
    assert "= related: 3 more locations" in text


def test_only_the_first_location_with_the_same_message_gets_a_snippet() -> None:
    """Check that the other locations are listed by line. A group of two shows both snippets."""
    places = [("six.mom.yaml", 5), ("six.mom.yaml", 6), ("other.yaml", 9)]
    alike = [Related(file, span(line, 5, line, 6), "this row too") for file, line in places]
    twice = [Related("six.mom.yaml", span(line, 5, line, 6), "twice") for line in (7, 8)]
    text = render(report(dataclasses.replace(BLACK_HOLE, related=(alike[0], twice[0], *alike[1:], twice[1]))))
    assert text.count(":::") == 3
    assert "   = this row too: six.mom.yaml:6 and other.yaml:9\n" in text
    many = tuple(Related("six.mom.yaml", span(line, 1, line, 2), "here") for line in range(1, 21))
    text = render(report(dataclasses.replace(BLACK_HOLE, related=many)))
    assert text.count(":::") == 1
    assert "   = here: lines 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13 and 7 more\n" in text


def test_a_related_location_without_source_is_one_line() -> None:
    elsewhere = dataclasses.replace(BLACK_HOLE, related=(Related("gone.yaml", span(4, 2, 4, 3), "declared here"),))
    assert "  ::: gone.yaml:4:2: declared here\n" in render(report(elsewhere))


def test_input_cannot_send_control_codes_to_the_terminal() -> None:
    evil = dataclasses.replace(BLACK_HOLE, message="a\x1b]0;owned\x07\nb\u202e", file="\x1b[2J.yaml")
    text = render(report(evil))
    assert "\x1b" not in text
    assert "\x07" not in text
    assert "\u202e" not in text
    assert "a\\x1b]0;owned\\x07\\nb\\u202e" in text


def test_counts_have_separators_and_long_lists_are_cut() -> None:
    big = report(summary=Summary(files=1, brokers=1000, links=2, colours=1, topics=100000, pairs=50000))
    assert "50,000 required routes deliver" in render(big)
    affected = dataclasses.replace(
        BLACK_HOLE, affected=dataclasses.replace(BLACK_HOLE.affected, topics=tuple("abcdefgh"), pairs=1200)
    )
    assert "= affects: topics a, b, c, d, e and 3 more; 1,200 source-destination pairs" in render(report(affected))


def test_a_set_of_failures_as_witness() -> None:
    """Check that only the colour is added, because the message already names the failures."""
    text = render(report(SINGLE_POINT))
    assert text.count("1--2") == 1
    assert "  = failure scenario: normal\n" in text


def test_the_path_does_not_depend_on_the_message() -> None:
    with_path = dataclasses.replace(BLACK_HOLE, message="it ends at 6: 1 → 2 → 4 → 6")
    assert "= path to 5: 1 → 2 → 4 → 6" in render(report(with_path))


def test_the_middle_of_a_long_path_is_omitted() -> None:
    walk = tuple(f"b{i}" for i in range(100))
    long = dataclasses.replace(BLACK_HOLE, witness=dataclasses.replace(BLACK_HOLE.witness, walk=walk))
    (line,) = (line for line in render(report(long)).splitlines() if "path to" in line)
    assert "b19 → … 60 more … → b80" in line


def test_errors_come_first_and_notes_last() -> None:
    text = render(report(SINGLE_POINT, ISOLATED, BLACK_HOLE))
    assert [line.split("[")[0] for line in text.splitlines() if "[MOM" in line] == ["error", "warning", "note"]


def notes(*pairs: int) -> list[Finding]:
    """Build one note per line for the links l0, l1, …, with the given numbers of affected pairs."""
    return [
        dataclasses.replace(
            SINGLE_POINT,
            span=span(1, i + 1, 1, i + 2),
            affected=Affected((), number),
            data={"kind": "link", "element": f"l{i}"},
        )
        for i, number in enumerate(pairs)
    ]


def test_the_five_notes_with_the_largest_impact_are_shown_and_the_rest_counted() -> None:
    many = notes(2, 30, 7, 1, 9, 8, 3)
    text = render(report(BLACK_HOLE, *many))
    packed = text[text.index("note[MOM501]") :]
    assert re.findall(r"affects: (\d+) source", packed) == ["30", "9", "8", "7", "3"]
    assert packed.count(SINGLE_POINT.message) == 5
    assert "Not shown: 2 more notes (MOM501 single-point-of-failure). `--notes full` shows every note." in packed
    assert render(report(*many), notes="full").count("note[MOM501]") == 7


def test_a_frequent_rule_hides_neither_a_gap_nor_a_rare_rule() -> None:
    gap, rare = (dataclasses.replace(SINGLE_POINT, code=code, affected=None) for code in ("MOM816", "MOM408"))
    text = render(report(*notes(*range(1, 9)), rare, gap))
    assert re.findall(r"note\[(MOM\d+)", text) == ["MOM816", "MOM501", "MOM501", "MOM501", "MOM408"]


def test_a_label_without_room_moves_below_its_carets() -> None:
    text = render(report(dataclasses.replace(BLACK_HOLE, label="x" * 40)), width=50)
    lines = text.splitlines()
    # The carets start in column 12. The label starts one column earlier to end within 50 columns.
    below = lines.index("   |" + " " * 6 + "x" * 40)
    assert lines[below - 1] == "   |       ^^^^^^^^^"


def test_a_trace_is_shown_state_by_state() -> None:
    witness = dataclasses.replace(BLACK_HOLE.witness, trace=("1: loc = 1", "2: loc = 4", "and there it stays"))
    text = render(report(dataclasses.replace(BLACK_HOLE, message="it is false", witness=witness)))
    assert "= trace: 1: loc = 1\n" in text
    first, second, third = (line for line in text.splitlines() if "loc = " in line or "it stays" in line)
    assert first.index("1: loc") == second.index("2: loc") == third.index("and there")
    # The trace already contains the path.
    assert "path to" not in text
    many = dataclasses.replace(witness, trace=tuple(f"{i}: loc = {i}" for i in range(1, 101)))
    text = render(report(dataclasses.replace(BLACK_HOLE, witness=many)))
    assert "39: loc = 39" in text
    assert "… 61 more lines" in text
    assert "40: loc = 40" not in text
