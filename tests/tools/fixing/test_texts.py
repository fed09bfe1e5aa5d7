"""Check the exact text that `fix` produces in topology files."""

from __future__ import annotations

from pathlib import Path

import pytest

from momlint.checking import Options
from momlint.source.patching import comments
from momlint.tools.fixing.fixer import Fixer, FixResult
from tests.tools.fixing.damaged_tables import FILE, fix

HEAD = """\
momlint: 1  # a triangle
brokers: {1: , 2: , 3: }
links:
  - {between: [1, 2]}
  - {between: [1, 3]}
  - {between: [2, 3]}
"""
COLOURS = """\
failures:
  colours: {1: [], 2: [1--2], 3: [1--3], 4: [2--3]}
  recovery:
"""
#: Correct routes in several layouts, with comments.
RIGHT = """\
    1:   # the first
      - {to: 2, via: 2, colours: [1, 3, 4]}   # straight on
      - {to: 3,   via: "3", colours: [ 1, 2,4 ]}
      - to: 2        # around
        via: 3
        colours:
          - 2  # only then

      # the last of broker 1
      - {to: 3, via: 2, colours: [3]}
    2: [{to: 1, via: 1, except: [2]}, {to: 1, via: 3, colours: [2]},
        {to: 3, via: 3, except: [4]}, {to: 3, via: 1, colours: [4]}]
    3:
      - to: 1
        via: 1
        except: [3]
      - {to: 1, via: 2, colours: [3]}
      - {to: 2, via: 2, except: [4]}
      - {to: 2, via: 1, colours: [4]}
"""
#: Each case is (correct text, damaged text, fixed text or None if it equals the correct text).
DAMAGES: dict[str, tuple[str, str, str | None]] = {
    "a wrong next hop": ("via: 2, colours: [1, 3, 4]}", "via: 3, colours: [1, 3, 4]}", None),
    "a wrong next hop in a row of several lines": ("        via: 3\n", "        via: 2\n", None),
    "a wrong next hop in quotes": ('via: "3", colours: [ 1', 'via: "2", colours: [ 1', "via: 3, colours: [ 1"),
    "a colour is missing": ("colours: [1, 3, 4]", "colours: [1, 4]", None),
    "the first colour is missing": ("colours: [1, 3, 4]", "colours: [3, 4]", None),
    "the last colour is missing": ("[ 1, 2,4 ]", "[ 1, 2 ]", "[ 1, 2, 4 ]"),
    "a colour too many": ("to: 3, via: 2, colours: [3]}", "to: 3, via: 2, colours: [3, 4]}", None),
    "a colour too many in several lines": (
        "          - 2  # only then\n",
        "          - 1\n          - 2  # only then\n",
        None,
    ),
    "an exception is missing": ("via: 1, except: [2]}", "via: 1, except: []}", None),
    "an exception too many": ("via: 3, except: [4]}, {to: 3, via: 1", "via: 3, except: [1, 4]}, {to: 3, via: 1", None),
    "a row is missing": (
        "      - {to: 2, via: 1, colours: [4]}\n",
        "",
        "      - {to: 2, via: 1, colours: [4]}\n",
    ),
    "a row is missing in brackets": (", {to: 1, via: 3, colours: [2]},\n", ",\n", ", {to: 1, via: 3, colours: [2]},\n"),
    "a row too many": (
        "      # the last of broker 1\n",
        "      # the last of broker 1\n      - {to: 2, via: 1, colours: [1]}   # nonsense\n",
        None,
    ),
    "a row too many in brackets": ("    2: [{to: 1", "    2: [{to: 1, via: 3, colours: [1]}, {to: 1", None),
}


@pytest.mark.parametrize("name", DAMAGES)
@pytest.mark.parametrize("line_end", ["\n", "\r\n"])
@pytest.mark.slow
@pytest.mark.sample(12)
def test_recovery_routes_are_fixed(name: str, line_end: str) -> None:
    old, new, fixed_text = DAMAGES[name]
    whole = HEAD + COLOURS + RIGHT
    assert whole.count(old) == 1
    text = whole.replace(old, new).replace("\n", line_end)
    fixed, after = fix(text)
    assert after == whole.replace(old, old if fixed_text is None else fixed_text).replace("\n", line_end)
    assert fixed.rows == 1
    assert fixed.left == [finding for finding in fixed.left if finding.severity == "note"]


def test_correct_routes_are_unchanged() -> None:
    fixed, after = fix(HEAD + COLOURS + RIGHT)
    assert not fixed.contents
    assert after == HEAD + COLOURS + RIGHT
    assert fixed.gone == []


@pytest.mark.parametrize(
    ("table", "fixed_text"),
    [
        # A destination moves to the entry of its next hop. An entry with one destination is edited in place.
        ("{2: [2, 3]}", "{2: [2], 3: [3]}"),
        ("{2: [2], 3: [3, 2]}", "{2: [2], 3: [3]}"),
        ("{2: [2]}", "{2: [2], 3: [3]}"),
        ("{3: [2, 3]}  # turned", "{3: [3], 2: [2]}  # turned"),
        ("\n      2: [2]  # right\n      1: [3]", "\n      2: [2]  # right\n      3: [3]"),
        ("\n      2:\n        - 2\n        - 3  # wrong\n      3: []", "\n      2:\n        - 2\n      3: [3]"),
    ],
)
def test_routing_tables_are_fixed(table: str, fixed_text: str) -> None:
    text = HEAD + "routing:\n  protocol: tables\n  tables:\n"
    text += "    1: {}\n    2: {1: [1], 3: [3]}\n    3: {1: [1], 2: [2]}\n"
    damaged, right = (text.replace("1: {}", f"1: {rows}") for rows in (table, fixed_text))
    _, after = fix(damaged)
    assert after == right


def test_looping_static_routes_are_redirected() -> None:
    text = HEAD + "routing:\n  tables:\n    1: {2: [3]}  # the long way\n    2: {1: [3]}\n"
    _, after = fix(text)
    assert after == HEAD + "routing:\n  tables:\n    1: {3: [3]}  # the long way\n    2: {3: [3]}\n"


STATIC = HEAD + "topics: {t: {publishers: [1], subscribers: [3]}}\n"
TOLERATE = "failures: {tolerate: single-link}\n"
#: A static route applies under every failure, including one that breaks its path, so the fix removes it.
EMPTIED = {
    "the tables": (
        "routing:\n  protocol: shortest-path\n  tables:\n    1:\n      2: [3]\n",
        "routing:\n  protocol: shortest-path\n",
    ),
    "the whole section": ("routing:\n  tables:\n    1:\n      2: [3]\n    2:\n      1:\n        - 3\n", ""),
    "in braces": (
        "routing: {protocol: shortest-path, tables: {1: {2: [3]}}}\n",
        "routing: {protocol: shortest-path}\n",
    ),
    "the table of one broker": (
        "routing:\n  tables:\n    1:  # of 1\n      2: [3]\n    3: {}  # of 3\n",
        "routing:\n  tables:\n    3: {}  # of 3\n",
    ),
}


@pytest.mark.parametrize("name", EMPTIED)
def test_emptied_sections_are_removed(name: str) -> None:
    """Removing the last route removes its table, and removing the last table removes the section."""
    wrong, right = EMPTIED[name]
    fixed, after = fix(STATIC + wrong + TOLERATE)
    assert after == STATIC + right + TOLERATE
    assert fixed.gone


def test_a_duplicate_link_is_removed() -> None:
    double = HEAD.replace(
        "  - {between: [2, 3]}\n", "  - {between: [2, 3]}  # kept\n  - { between: [3, 2] }  # again\n"
    )
    fixed, after = fix(double)
    assert after == HEAD.replace("  - {between: [2, 3]}\n", "  - {between: [2, 3]}  # kept\n")
    assert [finding.code for finding in fixed.gone] == ["MOM105"]


def test_different_links_with_one_name_are_kept() -> None:
    text = HEAD + "  - {between: [3, 2], cost: 5}\n"
    fixed, after = fix(text)
    assert after == text
    assert "MOM105" in {finding.code for finding in fixed.left}


@pytest.mark.parametrize(
    ("comment", "fixed_text"),
    [
        ("  # momlint: ignore[MOM302] once it looped", ""),
        ("  # momlint: ignore[MOM105, MOM302]", "  # momlint: ignore[MOM105]"),
        # An unknown code may be a typo, so it stays.
        ("  # momlint: ignore[MOM105, MOM999]", "  # momlint: ignore[MOM105, MOM999]"),
    ],
)
def test_unused_comments(comment: str, fixed_text: str) -> None:
    text = HEAD + "  - {between: [3, 2], cost: 5}" + comment + "\n"
    if "MOM105" not in comment:
        text = HEAD + "topics: {}" + comment + "\n"
    _, after = fix(text)
    assert after == text.replace(comment, fixed_text)


def test_a_comment_on_a_line_of_its_own() -> None:
    _, after = fix(HEAD + "# momlint: ignore[forwarding-loop]\ntopics: {}\n")
    assert after == HEAD + "topics: {}\n"


def test_suppressed_routes_are_unchanged() -> None:
    broken = RIGHT.replace(
        "via: 2, colours: [1, 3, 4]}   #", "via: 3, colours: [1, 3, 4]}  # momlint: ignore[MOM3, MOM4]"
    )
    fixed, after = fix(HEAD + COLOURS + broken)
    assert after == HEAD + COLOURS + broken
    assert fixed.gone == []


def test_included_files_are_fixed_in_place(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    main = HEAD + "include: [parts/*.yaml]\n"
    broken = RIGHT.replace("via: 2, colours: [1, 3, 4]}", "via: 3, colours: [1, 3, 4]}")
    (tmp_path / "parts").mkdir()
    (tmp_path / "main.mom.yaml").write_text(main)
    (tmp_path / "parts" / "rows.yaml").write_text("# rows\n" + COLOURS + broken)
    fixer = Fixer(Options())
    results = fixer.fix(["main.mom.yaml", "parts/rows.yaml"])
    assert [result.file for result in results] == ["main.mom.yaml"]
    assert results[0].contents == {"parts/rows.yaml": ("# rows\n" + COLOURS + RIGHT).encode()}


@pytest.mark.slow
def test_a_fix_does_not_break_a_topology_that_shares_the_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The route is a detour in one topology, but the other has no direct link."""
    monkeypatch.chdir(tmp_path)
    rows = "routing:\n  protocol: tables\n  tables:\n"
    rows += "    1: {2: [2], 3: [3]}\n    2: {1: [1], 3: [3]}\n    3: {1: [1, 2]}\n"
    (tmp_path / "rows.yaml").write_text(rows)
    (tmp_path / "one.mom.yaml").write_text(HEAD + "include: [rows.yaml]\n")
    line = HEAD.replace("  - {between: [2, 3]}\n", "")
    (tmp_path / "two.mom.yaml").write_text(
        line + "include: [rows.yaml]\ntopics: {t: {publishers: [3], subscribers: [2]}}\n"
    )
    alone = Fixer(Options()).fix(["one.mom.yaml"])[0]
    assert b"2: [2]" in alone.contents["rows.yaml"], "the topology is fixed when checked alone"
    both = Fixer(Options()).fix(["one.mom.yaml", "two.mom.yaml"])
    assert [result.contents for result in both] == [{}, {}]


@pytest.mark.slow
def test_byte_order_mark_and_missing_final_newline_are_preserved() -> None:
    whole = "\ufeff" + (HEAD + COLOURS + RIGHT).rstrip("\n")
    _, after = fix(whole.replace("via: 2, colours: [1, 3, 4]}", "via: 3, colours: [1, 3, 4]}"))
    assert after == whole


def test_routes_from_an_anchor_are_unchanged() -> None:
    text = HEAD + COLOURS + RIGHT.replace("{to: 2, via: 2, colours: [1, 3, 4]}", "{to: 2, via: 3, <<: *c}")
    text = text.replace("momlint: 1", "x-common: &c {colours: [1, 3, 4]}\nmomlint: 1")
    fixed, after = fix(text)
    assert after == text
    assert fixed.left != []
    assert fixed.notes == ["estate.yaml: cannot write a fix: part of the route comes from an anchor or a merge key"]


def test_a_rejected_fix_is_explained() -> None:
    """The fix would end the loop but exceed the hop budget."""
    text = HEAD.replace("  - {between: [1, 3]}\n", "") + (
        "topics: {t: {publishers: [1], subscribers: [3], max_hops: 1}}\n"
        "routing:\n  protocol: tables\n  tables: {1: {2: [2, 3]}, 2: {1: [1, 3]}, 3: {2: [1, 2]}}\n"
    )
    fixed, after = fix(text)
    assert after == text
    assert fixed.notes == [
        "estate.yaml: a fix was rejected because it would cause MOM602: topic `t` allows 1 hop, and `1` to `3` takes 2"
    ]


def safely(text: str) -> tuple[FixResult, str]:
    fixer = Fixer(Options(), {FILE: text.encode()}, safe=True)
    (fixed,) = fixer.fix([FILE])
    return fixed, fixer.contents[FILE].decode()


@pytest.mark.parametrize("name", DAMAGES)
@pytest.mark.slow
@pytest.mark.sample(6)
def test_safe_mode_keeps_comments(name: str) -> None:
    """`--safe` rejects only the fix that would remove a commented route."""
    old, new, _ = DAMAGES[name]
    text = (HEAD + COLOURS + RIGHT).replace(old, new)
    fixed, after = safely(text)
    if "nonsense" not in text:
        assert after == fix(text)[1] != text
        return
    assert after == text
    assert fixed.notes == ["estate.yaml: cannot write a fix: it would remove a comment; run without --safe to apply it"]


@pytest.mark.slow
def test_safe_mode_removes_no_links() -> None:
    loop = (
        "momlint: 1\nbrokers: {a: , b: }\nrouting: {protocol: relay, guard: {split_horizon: connection}}\n"
        "links: [{id: x, between: [a, b]}, {id: y, between: [b, a]}]\n"
    )
    assert fix(loop)[1] != loop
    fixed, after = safely(loop)
    assert after == loop
    assert [note.partition(": --safe")[0] for note in fixed.notes] == ["estate.yaml:4: MOM801 was not fixed"]
    wildcard = (
        "momlint: 1\nbrokers: {a: , b: }\nrouting: {protocol: relay}\n"
        'links: [{from: a, to: b, topics: [{filter: "x/*"}]}]  # of a\n'
    )
    assert safely(wildcard)[1] == wildcard.replace("x/*", "x/+")
    idle = HEAD + "topics: {}  # momlint: ignore[MOM302]\n"
    assert safely(idle)[1] == HEAD + "topics: {}\n"


def test_comments_are_extracted() -> None:
    text = 'a: \'#no\' # one\n# two\nb: "\\" # no"\nc: x#no\nd: [1,   #three \n 2]\n'
    assert comments(text) == ["# one", "# two", "#three"]
