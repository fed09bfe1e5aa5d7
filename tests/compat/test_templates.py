"""Test the template matching that maps current messages to their released wording."""

from __future__ import annotations

import time

import pytest

from momlint.analysers.catalogue import rule_names
from momlint.compat import released_code, released_message
from momlint.compat.tables import CUSTOM, FRAGMENTS, load_sections
from momlint.compat.templates import Translator, parse_template


def translate(message: str, messages: dict[str, str], fragments: dict[str, str]) -> str | None:
    tables = ([parse_template(*entry) for entry in table.items()] for table in (messages, fragments))
    return Translator(*tables).translate(message)


@pytest.mark.parametrize(
    ("messages", "message", "expected"),
    [
        pytest.param({"{a} to {b}": "{b} from {a}"}, "x to y\n{z}", "y\n{z} from x", id="reordered holes"),
        pytest.param({"a{s} {{b}}": "{{c}}{s}"}, "a {b}", "{c}", id="braces and empty hole"),
        pytest.param({"a": "b"}, "a a", None, id="partial match"),
        pytest.param({"ab{x}ba": "b"}, "aba", None, id="overlapping literals"),
        pytest.param({"a {x}": "short", "a b {x}": "long"}, "a b c", "long", id="most literal text"),
        pytest.param({"{a}-{a}": "{a}"}, "x-y-x-y", "x-y", id="repeated hole"),
        pytest.param({"{a}-{a}": "{a}"}, "x-y", None, id="repeated hole differs"),
        pytest.param({"({a})": "[{a}]"}, "((new))", "[[old]]", id="nested"),
        pytest.param({"<{a}: {b}": "{a}; {b}"}, "<x: y: new", "x: y; old", id="best split"),
        pytest.param({"<{a}{b}": "{b}{a}"}, "<xnew", "oldx", id="adjacent holes"),
        pytest.param({"{a}": "{a}"}, "new", "old", id="only a hole"),
        pytest.param({}, "new", None, id="fragment alone"),
    ],
)
def test_translation(messages: dict[str, str], message: str, expected: str | None) -> None:
    assert translate(message, messages, {"new": "old"}) == expected


def test_a_table_prefers_its_own_fragment() -> None:
    fragments = [parse_template("new", table, table) for table in ("first", "second")]
    assert Translator([parse_template("a {x}", "{x}", "second")], fragments).translate("a new") == "second"


def test_a_missing_hole_is_rejected() -> None:
    with pytest.raises(ValueError, match="no hole named 'b'"):
        parse_template("{a}", "{b}")


@pytest.mark.parametrize("repeats", [500, 300_000])
def test_long_ambiguous_text_is_translated_quickly(repeats: int) -> None:
    text = "x, " * repeats
    messages = {"new {a}, {b}, {c}, {d} absent {e}": "", "new {a}, {b}, {c}": "old {a}, {b}, {c}"}
    start = time.process_time()
    assert translate(f"new {text}", messages, {"{a}, {b}": "{a}, {b}"}) == f"old {text}"
    assert time.process_time() - start < 2


def test_an_unlisted_finding_keeps_its_code_and_message() -> None:
    assert (released_code("MOM816", "unlisted"), released_message("MOM816", "unlisted")) == ("MOM816", "unlisted")


def test_every_section_names_a_rule() -> None:
    assert set(load_sections()) <= {CUSTOM, FRAGMENTS, *(name.code for name in rule_names())}


def test_an_imported_finding_is_translated_after_its_location() -> None:
    message = "a.conf:3:1: `recovery` names colours, but the {} declares none"
    assert released_message("MOM102", message.format("topology")) == message.format("estate")
